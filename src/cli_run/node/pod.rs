//! `node --secret`: starts what `raftctl_pods` does for a node, prints its events, and runs the node.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftctl_admin::LocalFacts;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};
use raftctl_cli_shared::base::files::refuse_used;
use raftctl_cli_shared::connection::new_member::{self, Place};
use raftctl_cli_shared::connection::{admin, admin_events, remote};
use raftctl_cli_shared::local::clusters::findings::print_verdict;
use raftctl_cli_shared::local::clusters::losses::{warn_of_open_witness, warn_of_witnesses};
use raftctl_cli_shared::local::file_access::access_advice;
use raftctl_cli_shared::local::node_process::{self, remember_in, save_deployment, save_other_hosts};
use raftctl_cli_shared::processes::signals::Signals;
use raftctl_cli_shared::targets::new_cluster::{SingleNode, make_single_node};
use raftctl_cli_shared::targets::node_settings::{self, NodeFlags};
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::lines::Lines;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::joined::has_joined;
use raftctl_cluster::make::Backup;
use raftctl_cluster::place;
use raftctl_cluster::takeover::Takeover;
use raftctl_cluster::waiting::damage_fix;
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::codec::token::Token;
use raftctl_node::Supervision;
use raftctl_pods::directory::{restrict_keys, set_aside_if_unusable};
use raftctl_pods::duties::Duties;
use raftctl_pods::forming::{self, DataSource, REMINDER_INTERVAL, WaitingNote};
use raftctl_pods::group::Group;
use raftctl_pods::{Event, Pod, Process, answers, describe, pre_stop, release_test};
use raftctl_recovery::Frontend;
use raftctl_storage::layout::{self, FatalEntry, NodeFile};
use rustix::process::Signal;

use super::{Args, group};

/// Time for the cluster to admit the node.
const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) fn run(context: &Context, arguments: &Args, secret: &Path, speaks: u16) -> Result<Exit, Failure> {
    let (group, flags) = group::parse(context, arguments, secret)?;
    let global = context.global.for_cluster(&group.cluster, &context.environment);
    let process =
        CommandProcess { global, environment: context.environment.clone(), lines: context.printer.lines().clone() };
    let selected = process.context();
    let home = selection::home(&context.environment);
    let client_secrets = arguments.client_secrets.resolve()?;
    let pod =
        Arc::new(Pod { group, client_secrets, home, timeout: context.global.timeout, process: Box::new(process) });
    if arguments.test {
        let (replicas, warnings) = release_test::run(&pod)?;
        warnings.iter().for_each(|warning| context.printer.alert(warning));
        let pods = counted(replicas, "pod");
        context.printer.note(format_args!("{} is healthy, with {pods}", pod.group.cluster));
        return Ok(Exit::Done);
    }
    if arguments.pre_stop {
        pre_stop::wait(&pod, async || remote::open(&selected, None).await);
        return Ok(Exit::Done);
    }
    let node = NewNode { context, group: &pod.group, flags: &flags, speaks };
    run_node(&pod, &node, !arguments.no_create)
}

fn run_node(pod: &Arc<Pod>, node: &NewNode<'_>, may_create: bool) -> Result<Exit, Failure> {
    let NewNode { context, group, flags, speaks } = *node;
    let directory = &group.directory;
    let duties = Duties::start(pod)?;
    // A file that cannot be examined must count neither as missing nor as damaged.
    layout::node_file(directory).try_exists().map_err(|error| inaccessible(directory, &error))?;
    let other_hosts = node_settings::other_hosts(flags, &NodeFlags::in_environment(&context.environment))?;
    set_aside_if_unusable(pod)?;
    let idle = answers::start(pod, || {
        let mut signals = Signals::of(&[Signal::INT, Signal::TERM])?;
        Ok(async move || signals.end().await)
    })?;
    let damaged =
        |failure| if group.is_in_container() { stay_damaged(context, pod, failure, damage_fix()) } else { failure };
    if !has_joined(directory) {
        // Files of a damaged node must not count as emptiness.
        place::blocking_files(directory, place::NODE_FILE).map_err(|error| inaccessible(directory, &error))?;
        refuse_used(directory).map_err(damaged)?;
    }
    forming::form(pod, &idle, may_create, node)?;
    restrict_keys(directory).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => damaged(unusable(&layout::identity_dir(directory), &error)),
        _ => inaccessible(directory, &error).also("the node could not make its keys private"),
    })?;
    remember_in(context, directory, group.file.as_ref(), Some(&group.name), flags)?;
    save_other_hosts(directory, other_hosts)?;
    save_deployment(context, directory, group.deployment().as_deref());
    if let Err(failure) = record(context, group) {
        context.printer.warning(format_args!("commands here will not find this node: {}", failure.what));
    }
    if let Some(entry) = FatalEntry::read(directory).filter(|entry| group.is_in_container() && crashes_again(entry)) {
        let failure = Failure::new(Code::FatalEntry, "the node is not started again with this binary");
        stay_damaged(context, pod, failure.cause(entry.message(&group.name)), FatalEntry::FIX.into());
    }
    let fingerprint = duties.begin()?;
    let mut options = node_process::options(context, directory.clone(), Supervision::None, speaks)?;
    options.secret = Some(fingerprint);
    options.shared_port = Some(group.secret.shared_port());
    node_process::run_with(context, &options).map_err(|error| {
        let failure = node_process::failure(&error, &options);
        if error.is_damage() || error.needs_replacement() { damaged(failure) } else { failure }
    })
}

/// One crash may come from bad memory, and another binary may have the fix.
fn crashes_again(entry: &FatalEntry) -> bool {
    const CRASHES_MAX: u32 = 3;
    entry.count >= CRASHES_MAX && entry.build.is_some() && entry.build.as_deref() == raftctl_system::build_id::own()
}

fn inaccessible(directory: &Path, error: &std::io::Error) -> Failure {
    unusable(directory, error).fix(access_advice(directory))
}

/// Keeps a container with damaged data running: `exec` is the way to its files.
fn stay_damaged(context: &Context, pod: &Pod, failure: Failure, fix: Advice) -> ! {
    let failure = failure.fix(fix);
    let _note = WaitingNote::of_damage(pod, &failure);
    let failure = failure.also("the container waits, so that you can inspect its data, and save it");
    loop {
        context.printer.failure(&failure);
        std::thread::sleep(REMINDER_INTERVAL);
    }
}

/// Lets commands in the container find the node. Its state directory may be new at each start.
fn record(context: &Context, group: &Group) -> Result<(), Failure> {
    let home = selection::home(&context.environment)?;
    // If the file is damaged, the start of the node reports that.
    let Ok(file) = NodeFile::read(&group.directory) else { return Ok(()) };
    match raftctl_cluster::joined::record(&home, &group.cluster, file.cluster_id, &group.name, &group.directory) {
        Ok(true) => Ok(()),
        Ok(false) => Err(Failure::new(Code::NameTaken, format!("{} has another cluster of that name", home.display()))),
        Err(error) => Err(unusable(&home, &error)),
    }
}

struct NewNode<'a> {
    context: &'a Context,
    group: &'a Group,
    flags: &'a NodeFlags,
    /// The newest version of log entries that the node supports.
    speaks: u16,
}

impl DataSource for NewNode<'_> {
    fn create(&self, backup: Option<&Backup>, takeover: &Takeover) -> Result<(), Failure> {
        let Group { cluster, name, directory, file, .. } = self.group;
        let settings = &node_settings::of_node_in(self.context, self.flags, file.as_ref(), Some(name), None)?;
        // The values that the file sets are applied once the node runs.
        let of_backup = backup.map(|backup| backup.loaded.settings.clone());
        let shared = of_backup.or_else(|| file.as_ref().map(|file| file.settings.clone())).unwrap_or_default();
        let entry_version = self.speaks;
        let declarations = file.as_ref().and_then(|file| file.declarations.clone());
        let first = SingleNode {
            cluster,
            name,
            settings,
            shared,
            declarations,
            directory,
            external_ca: false,
            backup,
            takeover,
            entry_version,
        };
        make_single_node(self.context, &first).map(drop)
    }

    fn join(&self, token: &Token) -> Result<(), Failure> {
        let group = self.group;
        let place = Place {
            name: Some(group.name.clone()),
            listen: Some(group.listen),
            advertise: Some(group.advertise.clone()),
            directory: Some(group.directory.clone()),
            stays_learner: false,
        };
        new_member::prepare(self.context, token, &place, JOIN_TIMEOUT)?;
        self.context.printer.note(format_args!("{} has joined {}", group.name, group.cluster));
        Ok(())
    }

    fn report_wait(&self, reason: &str, advice: Option<Advice>) {
        self.context.printer.note(format_args!("{} has no data, and waits. {reason}", self.group.name));
        if let Some(advice) = advice {
            self.context.printer.next_step(advice);
        }
    }
}

/// Makes contexts for any thread, in which the pod's cluster is selected.
struct CommandProcess {
    global: GlobalArguments,
    environment: Environment,
    lines: Lines,
}

impl CommandProcess {
    fn context(&self) -> Context {
        Context::advising(self.global.clone(), self.environment.clone(), self.lines.detached())
    }
}

impl Process for CommandProcess {
    fn report(&self, event: Event<'_>) {
        let context = self.context();
        let printer = &context.printer;
        match event {
            Event::Admin(event) => admin_events::print(&context, event),
            Event::DutyFailed(failure) => printer.warning(describe(failure)),
            Event::NoteNotWritten(failure) => printer.warning(&failure.what),
            Event::DataSetAside { node, why } => {
                printer.warning(format_args!("the data of {node} {why}, so it is set aside"))
            }
            Event::FormerDataKept(path) => {
                printer.warning(format_args!("{} is kept: it may have writes that the cluster lacks", path.display()))
            }
            Event::SettingKept(kept) => printer
                .warning(format_args!("{} stays {}, because the cluster file does not set it", kept.key, kept.from)),
            Event::SettingApplied(change) => printer.note(format_args!("from the cluster file: {change}")),
            Event::SettingReset(reset) => {
                printer.warning(format_args!("reset, because it conflicts with the cluster file: {reset}"))
            }
            Event::RoleApplied { node, role } => {
                printer.note(format_args!("from the cluster file: {node} is a {}", role.word()))
            }
            Event::MemberRemoved { node, replicas } => {
                printer.note(format_args!("removed {node}: the StatefulSet has {replicas} replicas"))
            }
            Event::StopsForRecovery { plan } => {
                printer.warning(format_args!("the recovery {plan} is approved, so this node stops for good"))
            }
            Event::RestartsForSettings => {
                printer.note("the cluster file has changed; the container restarts to read it")
            }
            Event::Decided(verdict) => print_verdict(&context, verdict),
            Event::ClosesWitnesses(questions) => {
                warn_of_witnesses(&context, questions).iter().for_each(|step| printer.note(step))
            }
            Event::WitnessLeftOpen { witness, cause } => warn_of_open_witness(&context, witness, cause),
            Event::Founded { group: Group { cluster, name, .. }, is_restored } => {
                let verb = if is_restored { "restored" } else { "created" };
                printer.note(format_args!("no peer has a cluster, so {name} has {verb} {cluster}"));
            }
            Event::Recovered { group: Group { cluster, name, .. }, backup, is_from_archive } => {
                let source = if is_from_archive { "the continuous backup" } else { "its own data" };
                let keys = counted(backup.loaded.image.map().len(), "key");
                let last = backup.loaded.meta.last.index;
                printer
                    .note(format_args!("{name} has recovered {cluster} from {source}, with {keys} as of entry {last}"));
            }
            Event::Kept { approval } => {
                printer.note(format_args!("{approval} is approved, so a restore now chooses this cluster"))
            }
            Event::SecretFilled { name, reason } => printer.note(format_args!("filling the Secret {name}: {reason}")),
            Event::RemovalLearned => {
                printer.warning("a peer reports that this node was removed from the cluster, so it stops")
            }
        }
    }

    fn frontend(&self) -> Box<dyn Frontend> {
        Box::new(self.context())
    }

    fn local_facts(&self) -> LocalFacts {
        let context = self.context();
        let cluster = selection::target(&context).ok().and_then(|target| target.cluster);
        admin::local_facts(cluster.as_ref(), context.printer.lines().wording())
    }
}
