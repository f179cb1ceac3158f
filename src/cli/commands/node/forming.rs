//! `node --secret`: gets this node its data, by joining the cluster of its peers or by creating it, and then runs it.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raftctl_cluster::failures::unusable;
use raftctl_cluster::{place, process};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_formation::{Decision, Formation, Presence};
use raftctl_kv::codec::token::Token;
use raftctl_node::{Supervision, wall_ms};
use raftctl_raft::{ClusterId, NodeId};
use raftctl_storage::layout::{self, NodeFile};
use rustix::process::Signal;

use super::group::{Group, Question, Reply, Request, ask};
use super::{Args, admin, duties, secret};
use crate::Context;
use crate::base::files::{Temporary, refuse_used};
use crate::base::threads;
use crate::connection::new_member::{self, Place, has_joined};
use crate::connection::remote;
use crate::local::file_access::access_advice;
use crate::local::node_process::{self, remember_in, save_other_hosts};
use crate::processes::signals::Signals;
use crate::targets::new_cluster::{SingleNode, make_single_node};
use crate::targets::node_settings::{self, NodeFlags};
use crate::targets::waiting::{CONFLICT_FIX, DAMAGE_FIX, Waiting};
use crate::targets::{disk_status, joined, selection};

/// Time for the cluster to admit the node.
const JOIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Pause between two rounds: a tenth of the time that the node has waited, within these limits.
const PAUSE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(2));

/// Interval at which a node repeats why it waits.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// The presence of this node while its directory has no member.
type Idle = Arc<Mutex<Presence>>;

pub(super) fn run(context: &Context, arguments: &Args, group: Group, speaks: u16) -> Result<Exit, Failure> {
    let (group, idle) = (Arc::new(group), Arc::new(Mutex::new(Presence::Joining)));
    let fingerprint = secret::watch(context, &group)?;
    // A file that cannot be examined must count neither as missing nor as damaged.
    layout::node_file(&group.directory).try_exists().map_err(|error| inaccessible(&group.directory, &error))?;
    let other_hosts = node_settings::other_hosts(&group.flags, &NodeFlags::in_environment(&context.environment))?;
    if let Some(why) = why_unusable(&group, &group.directory) {
        set_aside(&group.directory).map_err(|error| unusable(&group.directory, &error))?;
        context.printer.warning(format_args!("the data of {} {why}, so it is set aside", group.name));
    }
    answer_peers(context, &group, &idle)?;
    let damaged = |failure| if group.is_in_container() { stay_damaged(context, &group, failure) } else { failure };
    if !has_joined(&group.directory) {
        // Files of a damaged node must not count as emptiness.
        place::blocking_files(&group.directory, place::NODE_FILE)
            .map_err(|error| inaccessible(&group.directory, &error))?;
        refuse_used(&group.directory).map_err(damaged)?;
    }
    if !is_member(&group.directory) && (group.set.is_some() || !layout::is_removed(&group.directory)) {
        forget_cluster(context, &group)?;
        get_data(context, &group, &idle, !arguments.no_create, speaks)?;
    }
    let directory = &group.directory;
    if is_member(directory)
        && let Some(kept) = clear_former(directory).map_err(|error| unusable(&former(directory), &error))?
    {
        context.printer.warning(format_args!("{} is kept: it may have writes that the cluster lacks", kept.display()));
    }
    restrict_keys(directory).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => damaged(unusable(&layout::identity_dir(directory), &error)),
        _ => inaccessible(directory, &error).also("the node could not make its keys private"),
    })?;
    remember_in(context, directory, group.file.as_ref(), Some(&group.name), &group.flags)?;
    save_other_hosts(directory, other_hosts)?;
    if let Err(failure) = record(context, &group) {
        context.printer.warning(format_args!("commands here will not find this node: {}", failure.what));
    }
    duties::begin(context, &group)?;
    let mut options = node_process::options(context, directory.clone(), Supervision::None, speaks)?;
    options.secret = Some(fingerprint);
    options.shared_port = Some(group.secret.shared_port());
    node_process::run_with(context, &options).map_err(|error| {
        let failure = node_process::failure(&error, &options);
        if error.is_damage() { damaged(failure) } else { failure }
    })
}

fn inaccessible(directory: &Path, error: &std::io::Error) -> Failure {
    unusable(directory, error).fix(access_advice(directory))
}

/// Keeps a container with damaged data running: `exec` is the way to its files.
fn stay_damaged(context: &Context, group: &Group, failure: Failure) -> ! {
    let mut note = WaitingNote { context, group, file: None, has_warned: false, is_damaged: true };
    note.write(failure.cause.as_deref().unwrap_or(&failure.what), false, 0);
    let failure = failure.also("the container waits, so that you can inspect its data, and save it").fix(DAMAGE_FIX);
    loop {
        context.printer.failure(&failure);
        std::thread::sleep(REMINDER_INTERVAL);
    }
}

/// Deletes what the state directory of a pod has of its former node. That directory outlives a restart of the
/// container, and the next node may be in another cluster.
fn forget_cluster(context: &Context, group: &Group) -> Result<(), Failure> {
    let place = selection::home(&context.environment).ok().map(|home| home.join(&group.cluster));
    let place = place.filter(|place| group.set.is_some() && place.exists() && !group.directory.starts_with(place));
    place.map_or(Ok(()), |place| fs::remove_dir_all(&place).map_err(|error| unusable(&place, &error)))
}

fn is_member(directory: &Path) -> bool {
    has_joined(directory) && !layout::is_removed(directory)
}

/// Why a pod must not run the node in this directory. It waits instead: `kubectl exec` needs a pod that runs.
fn why_unusable(group: &Group, directory: &Path) -> Option<String> {
    let (set, file) = (group.set.as_ref()?, NodeFile::read(directory).ok()?);
    if let Some(namespace) = set.other_namespace(&file.advertise) {
        return Some(format!("comes from the namespace {namespace}, and would lead clients to the cluster there"));
    }
    layout::outdated_file(directory).exists().then(|| "is an outdated copy (E0611)".to_owned())
}

/// Where the directory of a former member waits until its successor has joined.
fn former(directory: &Path) -> PathBuf {
    directory.with_added_extension("removed")
}

fn cluster_in(directory: &Path) -> Option<ClusterId> {
    NodeFile::read(directory).ok().map(|file| file.cluster_id)
}

/// Moves the directory of a former member to `former`.
fn set_aside(directory: &Path) -> std::io::Result<()> {
    clear_former(directory)?;
    fs::rename(directory, former(directory))?;
    place::sync_parent(directory)
}

/// Empties `former`, so that a recovery never takes it for the newest data. Returns the new name of data that
/// is kept.
fn clear_former(directory: &Path) -> std::io::Result<Option<PathBuf>> {
    let aside = former(directory);
    match cluster_in(&aside) {
        _ if !aside.exists() => Ok(None),
        own if own.is_some() && own == cluster_in(directory) && has_logged_removal(&aside) => {
            place::remove_directory(&aside).map(|()| None)
        }
        // It may have writes that the cluster lacks, as after a restore.
        _ => {
            let kept = aside.with_added_extension(format!("{:08x}", rand::random::<u32>()));
            fs::rename(&aside, &kept).map(|()| Some(kept))
        }
    }
}

/// Whether the log of a former member reaches its removal. One that only heard of it may be an old copy, which has
/// accepted writes in the meantime.
fn has_logged_removal(directory: &Path) -> bool {
    let Some(file) = NodeFile::read(directory).ok().filter(|_| layout::is_removed(directory)) else { return false };
    disk_status::read_config(directory, &file).1.is_some_and(|config| !config.is_member(file.id))
}

/// Starts the thread that answers peers. It also ends the process on a signal until the node handles signals itself:
/// the first process of a container has no default handlers.
fn answer_peers(context: &Context, group: &Arc<Group>, idle: &Idle) -> Result<(), Failure> {
    let runtime = remote::runtime()?;
    let entered = runtime.enter();
    let listener = raftctl_peers::channel::bind(group.listen).map_err(|error| {
        Failure::new(Code::ListenFailed, format!("cannot answer peers on TCP port {}", group.listen))
            .because(&error)
            .fix("free the port, or give this node another one in the list of peers")
    })?;
    let mut signals = Signals::of(&[Signal::INT, Signal::TERM])?;
    drop(entered);
    let (group, idle, context) = (Arc::clone(group), Arc::clone(idle), admin::context_of(context, group));
    let asked = Arc::clone(&group);
    let answer = move |request: Vec<u8>| {
        let (group, idle, context) = (Arc::clone(&asked), Arc::clone(&idle), context.clone());
        async move {
            let reply = tokio::task::spawn_blocking(move || reply(&context(), &group, &idle, &request)).await;
            let reply = reply.unwrap_or_else(|error| Reply::Refused(error.to_string()));
            serde_json::to_vec(&reply).expect("a reply is plain data")
        }
    };
    let serve = move || {
        let end = async {
            loop {
                signals.end().await;
                if process::running(&group.directory).is_none_or(|run| run.pid != std::process::id()) {
                    std::process::exit(0);
                }
            }
        };
        runtime.block_on(async { tokio::join!(group.secret.serve(listener, answer), end) });
    };
    threads::start(serve).map(drop)
}

fn reply(context: &Context, group: &Group, idle: &Idle, request: &[u8]) -> Reply {
    let request: Request = match serde_json::from_slice(request) {
        Ok(request) => request,
        Err(error) => return Reply::Refused(format!("it does not understand the request: {error}")),
    };
    if request.to != group.name {
        return Reply::Refused(format!("{} answers at its address", group.name));
    }
    match request.question {
        Question::Presence => {}
        Question::Token(role) => return admin::token_for(context, group, &request.from, role),
        Question::IsAlive => {
            let home = selection::home(&context.environment);
            let is_damaged = home.is_ok_and(|home| Waiting::refuse_damaged(&home, &group.cluster).is_err());
            return Reply::IsAlive(!is_damaged && admin::is_alive(group));
        }
        Question::WasRemoved { cluster, id } => {
            let is_own = NodeFile::read(&group.directory).is_ok_and(|file| file.cluster_id.to_string() == cluster);
            return Reply::WasRemoved(is_own && admin::was_removed(context, group, NodeId(id)));
        }
    }
    // The directory is read under the lock, so that data that appears meanwhile is never reported as emptiness.
    let idle = idle.lock().unwrap_or_else(PoisonError::into_inner);
    if !has_joined(&group.directory) {
        return Reply::Presence(idle.clone());
    }
    match NodeFile::read(&group.directory) {
        Ok(_) if layout::is_removed(&group.directory) => Reply::Presence(Presence::Former),
        Ok(file) => Reply::Presence(Presence::Member { cluster: file.cluster_id.to_string() }),
        Err(error) => Reply::Refused(error.to_string()),
    }
}

/// Returns when the directory has a member. An operator may also restore a backup there meanwhile.
fn get_data(context: &Context, group: &Group, idle: &Idle, may_create: bool, speaks: u16) -> Result<(), Failure> {
    let set = |presence| *idle.lock().unwrap_or_else(PoisonError::into_inner) = presence;
    let aside = former(&group.directory);
    if layout::is_removed(&group.directory) {
        set_aside(&group.directory).map_err(|error| unusable(&group.directory, &error))?;
    }
    let without_data = || if aside.exists() { Presence::Former } else { Presence::Empty { nonce: rand::random() } };
    let is_founder = may_create && !aside.exists() && group.founder().as_ref() == Some(&group.name);
    set(without_data());
    let (mut formation, began, mut said) = (Formation::default(), Instant::now(), None::<(String, Instant)>);
    let mut note = WaitingNote::new(context, group);
    while !has_joined(&group.directory) {
        let (mut has_other_cluster, mut asked_ms) = (true, wall_ms());
        let reason = match next_step(group, &mut formation, is_founder)? {
            Step::Again => continue,
            Step::Create => {
                drop(note);
                return create(context, group, speaks);
            }
            Step::Join(token) => {
                set(Presence::Joining);
                note.write("A peer has admitted it", true, asked_ms);
                let Err(failure) = join(context, group, &token) else { break };
                set(without_data());
                failure
            }
            Step::Wait(reason) => {
                has_other_cluster = false;
                reason
            }
            Step::WaitBesideCluster(reason) => reason,
            Step::WaitForPeerList(reason) => {
                asked_ms = 0;
                reason
            }
        };
        let mut text = format!("{}: {}", reason.what, reason.cause.as_deref().unwrap_or_default());
        if let Some(why) = why_unusable(group, &aside) {
            text.push_str(&format!(". Its data in {} {why}", aside.display()));
        } else if aside.exists() {
            text.push_str(&format!(". Its data as a former member is in {}, and may be the newest", aside.display()));
        }
        note.write(&text, has_other_cluster, asked_ms);
        if said.as_ref().is_none_or(|(before, at)| *before != text || at.elapsed() > REMINDER_INTERVAL) {
            context.printer.note(format_args!(
                "{} has no data, and waits. {}",
                group.name,
                text.trim_end_matches(": ")
            ));
            reason.fix.into_iter().for_each(|advice| context.printer.next_step(advice));
            said = Some((text, Instant::now()));
        }
        std::thread::sleep((began.elapsed() / 10).clamp(PAUSE.0, PAUSE.1));
    }
    Ok(())
}

/// Tells commands in this container why the node waits.
struct WaitingNote<'a> {
    context: &'a Context,
    group: &'a Group,
    file: Option<Temporary>,
    has_warned: bool,
    is_damaged: bool,
}

impl<'a> WaitingNote<'a> {
    fn new(context: &'a Context, group: &'a Group) -> WaitingNote<'a> {
        let mut note = WaitingNote { context, group, file: None, has_warned: false, is_damaged: false };
        note.write("It is asking its peers", false, 0);
        note
    }

    fn write(&mut self, reason: &str, has_other_cluster: bool, asked_ms: u64) {
        let (cluster, name, directory) =
            (self.group.cluster.clone(), self.group.name.clone(), self.group.directory.clone());
        let (reason, is_damaged) = (reason.to_owned(), self.is_damaged);
        let waiting = Waiting { cluster, name, directory, reason, has_other_cluster, asked_ms, is_damaged };
        let written = selection::home(&self.context.environment).and_then(|home| waiting.note(&home, &mut self.file));
        if let Err(failure) = written
            && !std::mem::replace(&mut self.has_warned, true)
        {
            self.context.printer.warning(&failure.what);
        }
    }
}

enum Step {
    Again,
    Create,
    Join(Token),
    Wait(Failure),
    /// It waits, but a peer has a cluster that works or was restored. A restore here would add another one.
    WaitBesideCluster(Failure),
    /// It could not ask anyone.
    WaitForPeerList(Failure),
}

fn waiting(what: &str, cause: String) -> Failure {
    Failure::new(Code::WaitsForPeers, what).cause(cause)
}

fn next_step(group: &Group, formation: &mut Formation, is_founder: bool) -> Result<Step, Failure> {
    let others = match group.others() {
        Ok(others) => others,
        Err(error) => return Ok(Step::WaitForPeerList(waiting("It does not know its peers", error.to_string()))),
    };
    let replies = ask(group, &others, &Question::Presence)?;
    let presence = |reply: &Reply| if let Reply::Presence(presence) = reply { Some(presence.clone()) } else { None };
    let answers: Vec<Option<Presence>> = replies.iter().map(presence).collect();
    let described = |those: &[usize]| {
        let one = |at: &usize| match (&others[*at].0, &replies[*at]) {
            (name, Reply::Refused(because)) => format!("{name}: {because}"),
            (name, Reply::Presence(Presence::Member { cluster })) => format!("{name} is in the cluster {cluster}"),
            (name, Reply::Presence(Presence::Joining)) => format!("{name} is joining"),
            (name, _) => format!("{name} has the data of a former member, in its directory or in DIR.removed"),
        };
        those.iter().map(one).collect::<Vec<_>>().join("; ")
    };
    let explained =
        |failure: Failure| Step::Wait(failure.fix(("if this lasts: ", raftctl("explain").with(Code::WaitsForPeers))));
    Ok(match formation.decide(is_founder, &answers) {
        Decision::Create => Step::Create,
        Decision::Confirm => Step::Again,
        Decision::Join(members) => token_of(group, &members.iter().map(|at| others[*at].clone()).collect::<Vec<_>>())?,
        Decision::WaitForSilent(those) => {
            explained(waiting("A peer that may have data does not answer", described(&those)))
        }
        Decision::WaitForMember(those) => {
            explained(waiting("A cluster has existed, but no member answers", described(&those)))
        }
        Decision::Conflict(those) => {
            Step::WaitBesideCluster(waiting("Its peers are in different clusters", described(&those)).fix(CONFLICT_FIX))
        }
        _ => {
            let cause = match group.founder().filter(|founder| *founder != group.name) {
                Some(founder) => format!("only {founder} creates it, or gets a backup"),
                None if former(&group.directory).exists() => "it was removed from one, so it creates none".to_owned(),
                None => "with --no-create, it needs a backup".to_owned(),
            };
            explained(waiting("No peer has a cluster", cause))
        }
    })
}

/// Asks one member after the other for a token.
fn token_of(group: &Group, members: &[(String, String)]) -> Result<Step, Failure> {
    let (mut refusals, mut lacks_leader) = (Vec::new(), false);
    for member in members {
        let because = match ask(group, std::slice::from_ref(member), &Question::Token(group.role(&group.name)))?.pop() {
            Some(Reply::Token(token)) => match token.parse::<Token>() {
                Ok(token) => return Ok(Step::Join(token)),
                Err(error) => error.to_string(),
            },
            Some(Reply::Refused(because)) => because,
            _ => {
                lacks_leader = true;
                "it reaches no leader".to_owned()
            }
        };
        refusals.push(format!("{}: {because}", member.0));
    }
    let failure = waiting("The cluster cannot admit it", refusals.join("; "));
    let explanation = raftctl("explain").with(Code::WaitsForPeers);
    if ask(group, members, &Question::IsAlive)?.iter().any(|reply| matches!(reply, Reply::IsAlive(true))) {
        return Ok(Step::WaitBesideCluster(failure.fix(("if this lasts: ", explanation))));
    }
    let when =
        if lacks_leader { "if a majority of the voters has lost its data for good: " } else { "if this lasts: " };
    Ok(Step::Wait(failure.fix((when, explanation))))
}

fn create(context: &Context, group: &Group, entry_version: u16) -> Result<(), Failure> {
    let Group { cluster, name, directory, file, flags, .. } = group;
    let settings = &node_settings::of_node_in(context, flags, file.as_ref(), Some(name), None)?;
    let shared = file.as_ref().map(|file| file.settings.clone()).unwrap_or_default();
    let first =
        SingleNode { cluster, name, settings, shared, directory, external_ca: false, backup: None, entry_version };
    make_single_node(context, &first)?;
    context.printer.note(format_args!("no peer has a cluster, so {name} has created {cluster}"));
    Ok(())
}

fn join(context: &Context, group: &Group, token: &Token) -> Result<(), Failure> {
    let place = Place {
        name: Some(group.name.clone()),
        listen: Some(group.listen),
        advertise: Some(group.advertise.clone()),
        directory: Some(group.directory.clone()),
        stays_learner: false,
    };
    // The advice of `join` is about tokens, which nobody handles here.
    let failed = |failure: Failure| {
        waiting("It could not join", format!("{}; {}", failure.what, failure.cause.unwrap_or_default()))
    };
    new_member::prepare(context, token, &place, JOIN_TIMEOUT).map_err(failed)?;
    context.printer.note(format_args!("{} has joined {}", group.name, group.cluster));
    Ok(())
}

/// Kubernetes may make the files of a volume accessible to a group when it mounts it, and a node refuses such keys.
fn restrict_keys(directory: &Path) -> std::io::Result<()> {
    let mut paths = vec![layout::identity_dir(directory)];
    while let Some(path) = paths.pop() {
        let facts = fs::symlink_metadata(&path)?;
        if facts.is_dir() {
            paths.extend(
                fs::read_dir(&path)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<Vec<_>, _>>()?,
            );
        }
        let mode = facts.permissions().mode();
        if !facts.is_symlink() && mode & 0o070 != 0 {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode & 0o700))?;
        }
    }
    Ok(())
}

/// Lets commands in the container find the node. Its state directory may be new at each start.
fn record(context: &Context, group: &Group) -> Result<(), Failure> {
    let home = selection::home(&context.environment)?;
    // If the file is damaged, the start of the node reports that.
    let Ok(file) = NodeFile::read(&group.directory) else { return Ok(()) };
    match joined::record(&home, &group.cluster, file.cluster_id, &group.name, &group.directory) {
        Ok(true) => Ok(()),
        Ok(false) => Err(Failure::new(Code::NameTaken, format!("{} has another cluster of that name", home.display()))),
        Err(error) => Err(unusable(&home, &error)),
    }
}
