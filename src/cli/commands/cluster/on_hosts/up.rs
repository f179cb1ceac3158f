//! `cluster up` and `cluster diff` for a file with hosts.
//!
//! A new cluster begins with one node, and the others join it as in any later change. So there is never more than one
//! cluster, and after an interruption the same steps are found again.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::super::check::refuse_source_inside;
use super::super::create::{describe_backup, note_changed_settings};
use super::super::desired_state::Request as UpRequest;
use super::super::show;
use super::addresses::{warn_of_moves, with_address};
use super::change::{self, CHANGE, Change};
use super::checks::{self, Future};
use super::leader::{ask_leader, in_force, wait_until_heard};
use super::plan::{self, InForce, data_dir, first_node, joining, service_steps};
use super::warnings::{
    note_binaries, warn_of_fragile_nodes, warn_of_joining, warn_of_lost_settings, warn_of_other_binary, warn_of_upgrade,
};
use super::{purge, releases};
use crate::Context;
use crate::api::advice::raftctl;
use crate::api::problems::Severity;
use crate::base::failure::{Exit, Failure};
use crate::client::view::ClusterReport;
use crate::cluster::differences::Cost;
use crate::cluster::spec::{NodeSpec, Spec};
use crate::cluster::steps::{Description, Step, Steps};
use crate::hosts::access::{Access, saved_context};
use crate::hosts::binaries::Binaries;
use crate::hosts::fleet::{Fleet, Machine, Use, on_all};
use crate::hosts::members::warn_of_others;
use crate::hosts::protocol::{NewNode, Origin, Request};
use crate::hosts::record::{AppliedFiles, HostRecord, Release};
use crate::hosts::restart::{self, HEALTHY_TIMEOUT, Start};
use crate::hosts::session::Agent;
use crate::processes::interrupt::Interrupt;
use crate::raft::Config;
use crate::terminal::confirm::confirm;
use crate::terminal::output::object;
use crate::terminal::plan::{Plan, show as show_plan};
use crate::text::setting::settings_of;
use crate::text::words::quoted_path;

/// One run of `cluster up`.
struct Up<'a> {
    context: &'a Context,
    request: &'a UpRequest,
    description: Description,
    binaries: &'a Binaries,
    /// The questions that the user has confirmed.
    confirmed: Vec<String>,
}

pub(in crate::commands::cluster) fn run(
    context: &Context,
    request: &UpRequest,
    described: &Description,
) -> Result<Exit, Failure> {
    let arguments = &request.arguments;
    refuse_options(request)?;
    saved_context(context, &described.spec.cluster)?;
    let binaries = Binaries::new(&arguments.binary)?;
    let how = Use { binaries: &binaries, agent: Agent::Installed, locks: !arguments.dry_run };
    let mut fleet = Fleet::of_file(context, &described.spec, how)?;
    let mut up =
        Up { context, request, description: for_hosts(described, &fleet), binaries: &binaries, confirmed: Vec::new() };
    // Clients may have written to the new cluster since, so a repeated `--fresh` must not delete it.
    let files = fleet.files();
    let is_resumed =
        fleet.cluster_id().is_ok_and(|id| id.is_some()) && files.is_creating && files.restored == up.backup_digest();
    if is_resumed {
        up.warn_of_resumption();
    }
    let is_new = !is_resumed && (arguments.fresh || fleet.cluster_id()?.is_none());
    if !is_new && !is_resumed {
        up.refuse_backup(&fleet)?;
    }
    match (arguments.dry_run, is_new) {
        (true, true) => return up.show_creation(&fleet),
        (true, false) => {
            let (access, steps, refused) = preview(context, &fleet, &up.description, (&binaries, arguments.purge))?;
            let start = steps.start.iter().map(|name| format!("start {name}"));
            let plan = Plan {
                cluster: fleet.cluster.clone(),
                refused: refused.as_ref().map(show::refusal),
                ..Plan::default()
            };
            let plan = Plan { steps: service_steps(&fleet).chain(start).collect(), ..plan };
            return show::show_change(&access.context, &access.cluster, plan, &steps, false);
        }
        (false, true) => up.create(&mut fleet)?,
        (false, false) => {}
    }
    let before: Vec<(String, bool)> = fleet
        .machines
        .iter()
        .filter(|one| one.node().is_some() && !is_new)
        .map(|one| (one.place.node.clone(), one.is_running()))
        .collect();
    service_steps(&fleet).filter(|_| !is_new).for_each(|step| context.printer.note(format_args!("about to {step}")));
    let report = up.apply(&mut fleet)?;

    print_result(context, &fleet, &report, (is_new, &before)).map(|()| Exit::Done)
}

/// `cluster diff`.
pub(in crate::commands::cluster) fn diff(context: &Context, described: &Description) -> Result<Exit, Failure> {
    let binaries = Binaries::new(&[])?;
    let fleet =
        Fleet::of_file(context, &described.spec, Use { binaries: &binaries, agent: Agent::Installed, locks: false })?;
    let (access, steps, refused) = preview(context, &fleet, &for_hosts(described, &fleet), (&binaries, false))?;
    steps.start.iter().for_each(|name| context.printer.alert(format_args!("`cluster up` would start {name}")));
    warn_of_upgrade(context, &fleet);
    let services: Vec<String> = service_steps(&fleet).collect();
    show::show_diff(&access.context, &access.cluster, described.file.as_deref(), (&steps, &services), refused.as_ref())
}

/// A host does not have the directory of this command. So a program runs where the nodes run it already, or else in `/`.
fn for_hosts(described: &Description, fleet: &Fleet) -> Description {
    let mut description = Description { is_fresh: false, ..described.clone() };
    let programs = description.spec.nodes.iter_mut().filter_map(|node| node.own.program.as_mut());
    for program in programs {
        let mut running = fleet.machines.iter().filter_map(|one| one.node()?.0.config.program.as_ref());
        let same = running.find(|one| one.command == program.command);
        program.directory = same.map_or_else(|| PathBuf::from("/"), |one| one.directory.clone());
    }
    description
}

fn refuse_options(UpRequest { arguments, .. }: &UpRequest) -> Result<(), Failure> {
    if arguments.external_ca {
        return Err(Failure::new("E0103", "--external-ca cannot be used with hosts")
            .fix("create that cluster by hand; this command can then take it over, but cannot add nodes without you"));
    }
    if arguments.earlier.is_used() || arguments.restore.as_ref().is_some_and(|place| !place.is_file()) {
        let save = raftctl("snapshot save").with("FILE --from DIR --at TIME");
        return Err(Failure::new("E0103", "a cluster on hosts can only be restored from a whole backup file")
            .fix(("save that state as a file first: ", save)));
    }
    Ok(())
}

/// The steps for an existing cluster, and the reason why they would be refused.
fn preview(
    context: &Context,
    fleet: &Fleet,
    description: &Description,
    (binaries, purge): (&Binaries, bool),
) -> Result<(Access, Steps, Option<Failure>), Failure> {
    let access = Access::open(context, fleet, false)?;
    let leader = ask_leader(&access, fleet)?;
    if leader.is_none() {
        let name = &fleet.cluster;
        context
            .printer
            .alert(format_args!("{name} has no leader: its members, their roles and its settings were not checked"));
    }
    let steps = plan::plan(fleet, description, leader.as_ref(), purge)?;
    warn_of_joining(context, fleet, &steps);
    warn_of_fragile_nodes(context, fleet);
    let refused = check(fleet, &description.spec, &steps, leader.as_ref().map(|leader| &leader.config), binaries).err();
    Ok((access, steps, refused))
}

/// The machines whose nodes are members. Without a configuration, each node counts.
fn members<'a>(fleet: &'a Fleet, config: Option<&Config>) -> Vec<&'a Machine> {
    let is_member = |one: &&Machine| config.map_or(one.node().is_some(), |config| one.member_of(config).is_some());
    fleet.machines.iter().filter(is_member).collect()
}

fn check(
    fleet: &Fleet,
    spec: &Spec,
    steps: &Steps,
    config: Option<&Config>,
    binaries: &Binaries,
) -> Result<(), Failure> {
    let (members, mut futures) = (members(fleet, config), Vec::new());
    for node in joining(steps) {
        let machine = fleet.machine(&node.name)?;
        if members.iter().all(|one| !std::ptr::eq(*one, machine)) {
            if releases::model_for(machine, &members).is_none() {
                binaries.for_node(&machine.session.name, &machine.session.platform)?;
            }
            futures.push(Future { machine, config: with_address(machine, &node.config)?, is_new: true });
        }
    }
    for step in &steps.changes {
        for update in if let Step::Restart(updates) = step { &updates[..] } else { &[] } {
            futures.push(Future {
                machine: fleet.machine(&update.name)?,
                config: update.config.clone(),
                is_new: false,
            });
        }
    }
    let staying: Vec<&Machine> = members.into_iter().filter(|one| one.place.is_listed).collect();
    checks::check(fleet, spec, &futures, &staying)
}

/// Fails if a node still needs a restart after the change. `left`: the steps that are found then.
fn refuse_overridden(left: &Steps) -> Result<(), Failure> {
    let mut restarts =
        left.changes.iter().filter_map(|step| if let Step::Restart(all) = step { all.first() } else { None });
    let Some(update) = restarts.next() else { return Ok(()) };
    Err(Failure::new("E0242", format!("{} has restarted with other settings than those in the file", update.name))
        .cause("its service probably sets RAFTCTL_NODE_ variables, which override them")
        .fix("remove those from the service (`systemctl cat` shows them), then run the same command again"))
}

impl Up<'_> {
    fn ask(&mut self, mut questions: Vec<String>) -> Result<(), Failure> {
        questions.retain(|one| !self.confirmed.contains(one));
        if !questions.is_empty() {
            let question = format!("{}: {}", self.description.spec.cluster, questions.join("; "));
            confirm(self.context, self.request.arguments.yes, &question)?;
        }
        self.confirmed.extend(questions);
        Ok(())
    }

    /// Says which options an interrupted creation does not carry out again. It may have been interrupted long ago.
    fn warn_of_resumption(&self) {
        let (printer, arguments) = (&self.context.printer, &self.request.arguments);
        if !arguments.fresh && arguments.restore.is_none() {
            return;
        }
        let name = &self.description.spec.cluster;
        let backup = if arguments.restore.is_some() { ", and the backup is not restored again" } else { "" };
        printer.alert(format_args!(
            "continuing the interrupted creation of {name}: its data stays as it is{backup}; \
             once this has succeeded, --fresh deletes the data"
        ));
        if self.binaries.are_given() {
            printer.alert("the nodes get the binary of the first attempt, whatever --binary names");
        }
    }

    fn backup_digest(&self) -> Option<String> {
        self.request.backup.as_ref().map(|backup| format!("{:016x}", backup.loaded.meta.digest))
    }

    /// The step that restores the backup. One of another cluster may be older than the user thinks.
    fn restoration(&self, fleet: &Fleet) -> Option<String> {
        let backup = self.request.backup.as_ref()?;
        let origin = match fleet.cluster_id() {
            Ok(Some(id)) if id != backup.cluster_id => ", which is not the cluster that is deleted",
            Ok(Some(_)) => ", and lose all later entries on these hosts, which were not checked for any",
            _ => "",
        };
        Some(format!("restore {}{origin}", describe_backup(backup)))
    }

    /// Refuses a backup for an existing cluster.
    fn refuse_backup(&self, fleet: &Fleet) -> Result<(), Failure> {
        if self.request.backup.is_none() {
            return Ok(());
        }
        let name = &fleet.cluster;
        Err(Failure::new("E0219", format!("{name} already exists, and a backup can only be restored to a new cluster"))
            .fix((
                "to restore keys in it: ",
                raftctl("restore").with("--help"),
                format!(
                    "\nfor a second cluster, use a file with another name and other ports\nwith --fresh, the backup replaces all data of {name}"
                ),
            )))
    }

    /// Refuses a new cluster where there are signs of an old one, then checks the hosts.
    fn check_creation(&self, fleet: &Fleet) -> Result<(), Failure> {
        let spec = &self.description.spec;
        if !self.request.arguments.fresh {
            refuse_lost_cluster(self.context, fleet)?;
        } else if let (Some(saved), Ok(id)) = (saved_context(self.context, &fleet.cluster)?, fleet.cluster_id()) {
            // The cluster of the context would keep running, and lose its context.
            crate::hosts::fleet::refuse_other_cluster(&saved, id)?;
        }
        let arguments = &self.request.arguments;
        if let Some(backup) = arguments.restore.as_deref().filter(|_| arguments.fresh) {
            // This command may run on one of the hosts.
            let context = saved_context(self.context, &fleet.cluster)?.map(|saved| saved.directory());
            for directory in fleet.machines.iter().flat_map(purge::directories).chain(&context) {
                refuse_source_inside(&[backup], &arguments.earlier.moment, directory)?;
            }
        }
        plan::refuse_unlisted_directories(fleet)?;
        let future = |node: &NodeSpec| {
            let machine = fleet.machine(&node.name)?;
            self.binaries.for_node(&machine.session.name, &machine.session.platform)?;
            Ok(Future { machine, config: with_address(machine, &node.own)?, is_new: true })
        };
        checks::check(fleet, spec, &spec.nodes.iter().map(future).collect::<Result<Vec<_>, Failure>>()?, &[])
    }

    /// Says what the new cluster of `--fresh` does not get from the old one.
    fn warn_of_losses(&self, fleet: &Fleet) -> Result<(), Failure> {
        warn_of_others(self.context, fleet);
        warn_of_other_binary(self.context, fleet, self.binaries)?;
        for node in &self.description.spec.nodes {
            warn_of_lost_settings(self.context, (&node.name, &node.own), fleet.machine(&node.name)?);
        }
        warn_of_moves(self.context, fleet, &self.description.spec)
    }

    fn show_creation(&self, fleet: &Fleet) -> Result<Exit, Failure> {
        let spec = &self.description.spec;
        let mut steps = Vec::new();
        if self.request.arguments.fresh {
            self.warn_of_losses(fleet)?;
            steps = purge::deletions(self.context, fleet)?;
        }
        steps.push(format!("create a certificate authority for {}", spec.cluster));
        steps.extend(self.restoration(fleet));
        for node in &spec.nodes {
            let machine = fleet.machine(&node.name)?;
            let listen = with_address(machine, &node.own)?.listen.map(|listen| listen.to_string()).unwrap_or_default();
            let (role, directory) = (node.role.word(), data_dir(&spec.cluster, machine));
            let (name, host) = (&node.name, &machine.place.destination);
            steps.push(format!("create and start {name} ({role}) on {host}, at {listen}, in {}", directory.display()));
        }
        let refused = self.check_creation(fleet).err().as_ref().map(show::refusal);
        let mut placed = spec.clone();
        for node in &mut placed.nodes {
            node.own = with_address(fleet.machine(&node.name)?, &node.own)?;
        }
        let settings = settings_of(&placed);
        let plan = Plan { cluster: spec.cluster.clone(), steps, settings, refused, ..Plan::default() };
        show_plan(self.context, &plan)
    }

    /// Creates the first node.
    fn create(&mut self, fleet: &mut Fleet) -> Result<(), Failure> {
        let (context, arguments) = (self.context, &self.request.arguments);
        self.check_creation(fleet)?;
        self.request.backup.iter().for_each(|backup| note_changed_settings(context, &self.description.spec, backup));
        if arguments.fresh {
            self.warn_of_losses(fleet)?;
            let mut questions = purge::deletions(context, fleet)?;
            let empty = || "create an empty cluster".to_owned();
            questions.extend(self.restoration(fleet).or((!questions.is_empty()).then(empty)));
            self.ask(questions)?;
        }
        let interrupt = Interrupt::listen()?;
        let spec = &self.description.spec;
        let machines = spec.nodes.iter().map(|node| fleet.machine(&node.name)).collect::<Result<Vec<_>, _>>()?;
        let staged = releases::stage(context, self.binaries, &machines)?;
        machines.iter().for_each(|one| context.printer.note(format_args!("{}: is ready", one.session.name)));
        let node = first_node(spec);
        let (machine, binary) =
            machines.into_iter().zip(staged).find(|(one, _)| one.place.node == node.name).expect("it is listed");
        let files = AppliedFiles { is_creating: true, restored: self.backup_digest(), ..AppliedFiles::default() }
            .begun(&spec.facts());
        let record = HostRecord::new(&spec.cluster, &node.name, data_dir(&spec.cluster, machine), Release::of(binary));
        let backup: Option<&Path> = arguments.restore.as_deref();
        let origin = if backup.is_some() { Origin::Backup } else { Origin::Bootstrap };
        let new = NewNode { record: HostRecord { files, ..record }, config: with_address(machine, &node.own)?, origin };
        if arguments.fresh {
            // This command has read the backup, but the host may have no room for it, or get an older binary.
            if backup.is_some() {
                let request = Request::ReadBackup { hash: new.record.release.binary.hash.clone() };
                let read = machine.session.exchange::<()>(&request, backup, &mut |_, _| Ok(()));
                read.map_err(|failure| failure.also("nothing was deleted"))?;
            }
            self.try_programs(fleet)?;
            purge::purge(context, fleet, &interrupt)?;
            releases::clean(context, &fleet.machines.iter().filter(|one| !one.place.is_listed).collect::<Vec<_>>());
            context.printer.note(format_args!("{}: the old cluster is deleted on the hosts that answer", spec.cluster));
        }
        interrupt.check(CHANGE)?;
        machine.session.exchange::<HostRecord>(&Request::Prepare(Box::new(new)), backup, &mut |_, _| Ok(()))?;
        context.printer.note(format_args!("{}: created on {}", spec.cluster, machine.session.name));
        fleet.machines.retain(|one| one.place.is_listed);
        fleet.absent.clear();
        fleet.refresh()?;
        interrupt.check(CHANGE)
    }

    /// Keeps `--fresh` from deleting a cluster for one whose program does not start.
    fn try_programs(&self, fleet: &Fleet) -> Result<(), Failure> {
        let nodes =
            self.description.spec.nodes.iter().filter(|_| fleet.machines.iter().any(|one| one.node().is_some()));
        let try_one = |(node, program): (&NodeSpec, _)| {
            change::try_program(
                fleet.machine(&node.name)?,
                program,
                "first remove the old cluster with `cluster down --purge`",
            )
        };
        let programs = nodes.filter_map(|node| Some((node, *node.own.program.clone()?)));
        on_all(programs, try_one).map(drop).map_err(|failure| failure.also("nothing was deleted"))
    }

    /// Makes an existing cluster match the file.
    fn apply(&mut self, fleet: &mut Fleet) -> Result<ClusterReport, Failure> {
        let (context, purge, facts) = (self.context, self.request.arguments.purge, self.description.spec.facts());
        let access = Access::open(context, fleet, true)?;
        let interrupt = Interrupt::listen()?;
        let leader = match ask_leader(&access, fleet)? {
            Some(leader) => leader,
            None => self.revive(fleet, &access, &interrupt)?,
        };
        let steps = plan::plan(fleet, &self.description, Some(&leader), purge)?;
        // The differences of a cluster that is being created are all that its file says.
        if !fleet.files().is_creating {
            steps.differences.iter().for_each(|one| context.printer.note(show::line(one)));
            warn_of_joining(context, fleet, &steps);
        }
        check(fleet, &self.description.spec, &steps, Some(&leader.config), self.binaries)?;
        self.ask(steps.questions(false))?;
        let (members, mut releases) = (members(fleet, Some(&leader.config)), BTreeMap::new());
        for node in joining(&steps) {
            let release = releases::like_members(context, self.binaries, fleet.machine(&node.name)?, &members)?;
            releases.insert(node.name.clone(), release);
        }
        interrupt.check(CHANGE)?;

        fleet.set_files(&fleet.files().begun(&facts).with_witness(&leader.settings))?;
        start_stopped(&access, fleet, &steps, false)?;
        if !steps.start.is_empty() && !steps.changes.is_empty() {
            wait_until_heard(&access, &steps.start, &interrupt)?;
        }
        Change { fleet, access: &access, steps: &steps, releases, purge, interrupt: &interrupt }.run()?;
        fleet.refresh()?;
        let leader = in_force(&access.context)?;
        change::retire(context, fleet, &leader.config, purge)?;
        access.remember(fleet)?;
        refuse_overridden(&plan::plan(fleet, &self.description, Some(&leader), purge)?)?;
        fleet.set_files(&fleet.files().finished(&facts).with_witness(&leader.settings))?;
        note_binaries(context, fleet, self.binaries)?;
        warn_of_fragile_nodes(context, fleet);
        restart::wait_until_healthy(&access, &interrupt)
    }

    /// Starts the nodes of a cluster without a leader, and waits for one.
    fn revive(&mut self, fleet: &mut Fleet, access: &Access, interrupt: &Interrupt) -> Result<InForce, Failure> {
        let steps = plan::plan(fleet, &self.description, None, false)?;
        if !steps.settings_before_start.is_empty() {
            let mut only_settings = steps.clone();
            only_settings.changes.retain(|step| matches!(step, Step::Restart(_)));
            only_settings.more_questions.clear();
            let is_applied = |name: &String| steps.settings_before_start.iter().any(|one| one.name == *name);
            let applied = steps.differences.iter().filter(|one| one.edited && one.cost != Cost::Members);
            applied
                .filter(|one| one.nodes.iter().any(is_applied))
                .for_each(|one| self.context.printer.note(show::line(one)));
            check(fleet, &self.description.spec, &only_settings, None, self.binaries)?;
            self.ask(only_settings.questions(false))?;
            fleet.set_files(&fleet.files().begun(&self.description.spec.facts()))?;
        }
        let failure = start_stopped(access, fleet, &steps, true).err();
        fleet.refresh()?;
        access.learn(fleet.saved_hosts().into_iter().filter_map(|host| host.address).collect())?;
        let running = fleet.machines.iter().filter(|one| one.is_running()).count();
        let is_lost =
            |report: &ClusterReport| report.quorum.is_some_and(|quorum| running < quorum) && report.witness.is_none();
        let timeout = access.context.timeout_or(HEALTHY_TIMEOUT);
        let watched = match (running, &failure) {
            (0, Some(failure)) => return Err(failure.clone()),
            _ => access.watch(timeout, |report| interrupt.is_over() || report.leader.is_some() || is_lost(report))?,
        };
        interrupt.check(CHANGE)?;
        if watched.leader.is_some() {
            return in_force(&access.context);
        }
        Err(failure.unwrap_or_else(|| no_leader(fleet, &watched)))
    }
}

/// Starts the stopped members, with their new settings. `with_leaving`: also those that the file no longer lists, which
/// the cluster may need for a majority.
fn start_stopped(access: &Access, fleet: &Fleet, steps: &Steps, with_leaving: bool) -> Result<(), Failure> {
    let is_wanted = |one: &&Machine| match one.place.is_listed {
        true => steps.start.contains(&one.place.node),
        false => with_leaving && one.node().is_some() && !one.is_running(),
    };
    let start = |machine| {
        let start = Start::of(machine)?;
        let update =
            steps.settings_before_start.iter().find(|one| one.name == start.record.node && machine.place.is_listed);
        Ok(Start { config: update.map(|one| one.config.clone()), ..start })
    };
    let starts = fleet.machines.iter().filter(is_wanted).map(start).collect::<Result<Vec<_>, Failure>>()?;
    let results = restart::together(&access.context, &starts, false)?;
    starts.iter().flat_map(|start| &start.config).try_for_each(|config| access.follow(config))?;
    starts.iter().zip(results).filter(|(start, _)| start.machine.place.is_listed).try_for_each(|(_, result)| result)
}

fn no_leader(fleet: &Fleet, report: &ClusterReport) -> Failure {
    let empty = fleet.machines.iter().filter(|one| one.place.is_listed && one.node().is_none());
    let empty = empty.map(|one| format!("{} has no node: {}", one.session.name, one.why_empty()));
    let absent = fleet.absent.iter().map(|(place, _)| format!("{} does not answer", place.name()));
    let causes: Vec<String> = report.judgement.because.clone().into_iter().chain(empty).chain(absent).collect();
    Failure::new("E0502", format!("{} has no leader, so its members were not changed", fleet.cluster))
        .cause(causes.join("\n"))
        .fix((
            "mount any missing disks, and see ",
            raftctl("status"),
            "; if a majority of the nodes is lost for good: ",
            raftctl("recover").with("--help"),
        ))
}

/// Refuses to create an empty cluster in place of one whose nodes are missing.
fn refuse_lost_cluster(context: &Context, fleet: &Fleet) -> Result<(), Failure> {
    let name = &fleet.cluster;
    let refused =
        |cause: String| Failure::new("E0242", format!("no host has a node of {name}, but it has existed")).cause(cause);
    let fix = "to give it up and create a new one, add --fresh, and --restore BACKUP if you have one";
    let former =
        fleet.machines.iter().find_map(|one| Some((one, one.state.node.as_ref().and(one.state.record.as_ref())?)));
    let fix = former.map_or_else(
        || fix.to_owned(),
        |(machine, record)| {
            let (host, directory) = (&machine.place.destination, quoted_path(&record.data_dir));
            format!(
                "{fix}\n--fresh also deletes the data of former members, as it was at their removal; to save it, \
                 copy raftctl to {host}, and run there as root: raftctl snapshot save FILE --from {directory}"
            )
        },
    );
    if let Some(machine) = fleet.machines.iter().find(|one| one.state.node.is_some() || one.state.missing.is_some()) {
        let cause = format!("{}: {}", machine.session.name, machine.why_empty());
        return Err(refused(cause).fix(format!("check the hosts in the file, and their disks; {fix}")));
    }
    match saved_context(context, name)? {
        None => Ok(()),
        Some(saved) => Err(refused(format!("this machine has a context for it, at {}", saved.endpoints.join(" ")))
            .fix(format!("check the hosts in the file, or choose another name; {fix}"))),
    }
}

/// `before`: the nodes that existed before, each with whether it ran.
fn print_result(
    context: &Context,
    fleet: &Fleet,
    report: &ClusterReport,
    (created, before): (bool, &[(String, bool)]),
) -> Result<(), Failure> {
    let (cluster, leader) = (&fleet.cluster, &report.leader);
    for problem in report.problems.iter().filter(|problem| problem.severity == Severity::Warning) {
        context.printer.alert(format_args!("{} ({})", problem.message, problem.code));
    }
    if context.printer.is_table() {
        context
            .printer
            .note(format_args!("{cluster}: is healthy, and {} is the leader", leader.as_deref().unwrap_or("nobody")));
        context.printer.next_step(("to see it: ", raftctl("status")));
        return Ok(());
    }
    let node = |one: &Machine| {
        let (node, record) = one.node()?;
        let ran = before.iter().find(|(name, _)| *name == record.node).map(|(_, ran)| *ran);
        Some(object! {
            name: record.node.clone(),
            outcome: match ran { Some(true) => "running", None if !created => "joined", _ => "started" },
            address: node.file.advertise.clone(),
            etcd: node.file.etcd_endpoint(),
            host: one.place.destination.clone(),
            data_dir: record.data_dir.display().to_string(),
        })
    };
    let nodes: Vec<_> = fleet.machines.iter().filter_map(node).collect();
    let directory = saved_context(context, cluster)?.map(|saved| saved.directory().display().to_string());
    context.printer.document("raftctl.cluster-up/v1", &object! { cluster, directory, made: created, leader, nodes })
}
