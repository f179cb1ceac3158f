//! `raftctl cluster upgrade`: changes the binary of the nodes on hosts, one node at a time.
//!
//! A cluster raises its entry version once all members offer a higher one, and the former binary then refuses the log.
//! So until `--finish`, the upgraded nodes offer only the version in force. The records on the hosts say how far an
//! upgrade has come, and each run restarts the nodes whose process differs from what it is to be.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::on_hosts::plan::{refuse_misplaced, takeovers};
use super::on_hosts::releases;
use super::on_hosts::warnings::warn_of_held_format;
use crate::Context;
use crate::api::advice::raftctl;
use crate::base::facts;
use crate::base::failure::{Exit, Failure};
use crate::base::files::{Temporary, check_output_file, publish_new, unwritable};
use crate::client::view::ClusterReport;
use crate::cluster::carry_out::needs_every_voter;
use crate::cluster::spec::{self, Source, Spec};
use crate::connection::{backup, leadership, members, remote};
use crate::hosts::access::Access;
use crate::hosts::binaries::Binaries;
use crate::hosts::fleet::{Fleet, Machine, Use, on_all};
use crate::hosts::protocol::{Process, Request};
use crate::hosts::record::{Binary, HostRecord, Release};
use crate::hosts::restart::{self, Halted, Start};
use crate::hosts::session::Agent;
use crate::processes::interrupt::Interrupt;
use crate::raft::Config;
use crate::targets::selection;
use crate::terminal::confirm::confirm;
use crate::terminal::output::object;
use crate::terminal::plan::{self, Plan};

/// The newest entry version of a binary that does not report one, which is version 0.1.0.
const ENTRY_VERSION_UNREPORTED: u16 = 12;

/// Time to wait for a leader before a rollback restarts all nodes at once.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);

const UPGRADE: &str = "the upgrade";

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes()
    .guess(&["upgrade", "cluster rollback"], "`cluster upgrade` changes the binary on hosts", "--dry-run"))]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl cluster upgrade prod.yaml --dry-run
  raftctl cluster upgrade prod.yaml                      to the binary that you run
  raftctl cluster upgrade prod.yaml --binary ./raftctl   to another one
  raftctl cluster upgrade prod.yaml --rollback
  raftctl cluster upgrade prod.yaml --finish

For clusters whose nodes have a `host`; for a local one, use `cluster restart --rolling`. It saves a backup, and restarts
one node at a time, the leader last. If a node fails, all return to their former binary. Features that need a newer log
format wait until --finish, which may restart the nodes once more. If this is interrupted, run the same command again.")]
#[group(id = "ClusterUpgradeArgs")]
pub struct Args {
    /// Cluster file, of which only the hosts are used [default: the hosts of the selected cluster]
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Binary to install; repeat it for hosts with different architectures [default: this one]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["rollback", "finish"])]
    pub binary: Vec<PathBuf>,

    /// File for the backup [default: CLUSTER-before-upgrade-TIME.snap]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["rollback", "finish"])]
    pub backup: Option<PathBuf>,

    /// Return to the former binary, keeping all data
    #[arg(long, conflicts_with = "finish")]
    pub rollback: bool,

    /// Make the upgrade final; it cannot be rolled back afterwards
    #[arg(long)]
    pub finish: bool,

    /// Show the plan without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Skip the confirmation, which is needed if writes wait during a restart
    #[arg(long)]
    pub yes: bool,
}

/// One run of the command.
struct Upgrade<'a> {
    context: &'a Context,
    arguments: &'a Args,
    access: Access,
    interrupt: Interrupt,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let binaries = Binaries::new(&arguments.binary)?;
    let agent = if arguments.rollback || arguments.finish { Agent::Installed } else { Agent::New };
    let (mut fleet, spec) = connect(context, arguments, Use { binaries: &binaries, agent, locks: !arguments.dry_run })?;
    let access = Access::open(context, &fleet, !arguments.dry_run)?;
    if arguments.dry_run {
        // The plan has the order of the restarts. Each operation says itself what a missing leader means for it.
        let leader = leadership::find(&access.context, None).ok().flatten().map(|said| said.leader);
        fleet.machines.sort_by_key(|one| (leader.as_ref() == Some(&one.place.node), one.is_running()));
    }
    let upgrade = Upgrade { context, arguments, access, interrupt: Interrupt::listen()? };
    let (outcome, backup) = match (arguments.rollback, arguments.finish) {
        (true, _) => upgrade.roll_back(&mut fleet)?,
        (_, true) => upgrade.finish(&mut fleet)?,
        _ => upgrade.forward(&mut fleet, &binaries)?,
    };
    if arguments.dry_run {
        return Ok(Exit::Done);
    }
    // Later commands find the hosts of a cluster that was taken over in its records.
    let is_taken_over = backup.is_some() || records(&fleet).all(|(one, _)| one.state.is_saved);
    if let Some(spec) = spec.filter(|_| is_taken_over && fleet.files().hosts().next().is_none()) {
        let hosts = spec.facts().into_iter().filter(|(key, _)| key == "nodes" || key.ends_with(".host")).collect();
        fleet.set_files(&fleet.files().finished(&hosts))?;
    }
    if !context.printer.is_table() {
        let is_open = is_open(&fleet);
        let config = is_open.then(|| members::look(&upgrade.access.context)).transpose()?.map(|view| view.config);
        let node = |(name, Release { binary, former, .. }): (String, Release)| {
            let reversible = former.is_some() && why_final(&fleet, config.as_ref()).is_none();
            object! { name, version: binary.version, build: binary.build, reversible }
        };
        let nodes: Vec<_> = records(&fleet).map(|(_, one)| node((one.node.clone(), one.release.clone()))).collect();
        let backup = backup.map(|path| path.display().to_string());
        context.printer.document("raftctl.upgrade/v1", &object! { cluster: &fleet.cluster, outcome, backup, nodes })?;
    }
    Ok(Exit::Done)
}

fn connect(context: &Context, arguments: &Args, how: Use<'_>) -> Result<(Fleet, Option<Spec>), Failure> {
    let not_on_hosts = |what: &str| {
        Failure::new("E0101", what.to_owned()).fix((
            "name a cluster file whose nodes have a `host`; for a local cluster, run the new binary with: ",
            raftctl("cluster restart").with("--rolling"),
        ))
    };
    let Some(path) = &arguments.file else {
        let saved = selection::on_hosts(context)?.ok_or_else(|| not_on_hosts("no cluster on hosts is selected"))?;
        let fleet = Fleet::of_context(context, &saved, how)?;
        let with_file = |failure: Failure| {
            let fix = format!(
                "{}\nif that host is gone for good, first replace it in the cluster file, and apply that",
                failure.fix_text()
            );
            if failure.code == "E0240" && arguments.rollback { failure.fix(fix) } else { failure }
        };
        return fleet.require_all().map_err(with_file).map(|()| (fleet, None));
    };
    let source = if path.as_os_str() == "-" { Source::Stdin } else { Source::File(path.clone()) };
    let spec = spec::read(&source, context.global.cluster.as_deref(), &[]).map_err(|error| Failure::from(&error))?;
    if !spec.has_hosts() {
        return Err(not_on_hosts(&format!("the nodes in {} have no hosts", path.display())));
    }
    let fleet = Fleet::of_file(context, &spec, how)?;
    fleet.machines.iter().try_for_each(refuse_misplaced)?;
    if records(&fleet).all(|(one, _)| !one.place.is_listed)
        && let Some((other, _)) = records(&fleet).next()
    {
        return Err(Failure::new("E0242", format!("no host in {} has a node of {}", path.display(), spec.cluster))
            .cause(format!("it runs on other hosts, such as {}", other.place.destination))
            .fix("name the file of that cluster, or leave out the file or --cluster"));
    }
    Ok((fleet, Some(spec)))
}

fn records(fleet: &Fleet) -> impl Iterator<Item = (&Machine, &HostRecord)> {
    fleet.nodes().map(|(machine, _, record)| (machine, record))
}

fn is_open(fleet: &Fleet) -> bool {
    fleet.former_binary().is_some()
}

/// Whether an open upgrade has yet to give this node its binary. Across platforms, only versions can be compared.
fn is_behind(fleet: &Fleet, machine: &Machine, HostRecord { release, .. }: &HostRecord) -> bool {
    let process = machine.node().and_then(|(node, _)| node.process.as_ref());
    records(fleet).filter(|(_, other)| other.release.former.is_some()).any(|(upgraded, other)| {
        let (own, new) = (&release.binary, &other.release.binary);
        let is_other =
            if upgraded.session.platform == machine.session.platform { own != new } else { own.version != new.version };
        release.former.is_none() && is_other || process.is_none_or(|one| one.hash != own.hash)
    })
}

/// Whether the node of this machine runs this release now.
fn runs(machine: &Machine, release: &Release) -> bool {
    let wanted = Process { hash: release.binary.hash.clone(), hold: release.hold };
    machine.node().is_some_and(|(node, _)| node.process.as_ref() == Some(&wanted))
}

fn runs_another_binary(machine: &Machine, release: &Release) -> bool {
    machine.node().and_then(|(node, _)| node.process.as_ref()).is_some_and(|one| one.hash != release.binary.hash)
}

/// The starts that give each node the release that `next` chooses.
fn starts(fleet: &Fleet, next: impl Fn(&HostRecord) -> Release) -> Vec<Start<'_>> {
    let all = records(fleet).map(|(machine, record)| Start {
        machine,
        record: record.with_release(next(record)),
        config: None,
    });
    all.filter(|start| !runs(start.machine, &start.record.release)).collect()
}

fn before_upgrade(record: &HostRecord) -> Release {
    record.release.former.clone().map_or_else(|| record.release.clone(), Release::of)
}

/// Fails if a member is on none of the hosts that answer. Without a configuration, each absent host may have one.
fn refuse_left_out(fleet: &Fleet, config: Option<&Config>) -> Result<(), Failure> {
    let names: Vec<&str> = match config {
        Some(config) => {
            config.members.iter().filter(|one| !fleet.has_member(one.id)).map(|one| one.name.as_str()).collect()
        }
        None => fleet.absent.iter().map(|(place, _)| place.node.as_str()).collect(),
    };
    if names.is_empty() {
        return Ok(());
    }
    Err(Failure::new("E0246", format!("the rollback leaves out {}, which may run the new binary", names.join(" ")))
        .cause("no host that answers has that node")
        .fix((
            "once its host is in the file and answers, run the same command again; if it is gone or wiped: ",
            raftctl("cluster up").with("FILE"),
        )))
}

/// Why the upgrade cannot be rolled back. Without `config`, the entry version is not checked.
fn why_final(fleet: &Fleet, config: Option<&Config>) -> Option<String> {
    let releases = || records(fleet).map(|(machine, record)| (machine, &record.release));
    let is_new = |binary: &Binary| releases().any(|(_, one)| one.former.is_some() && one.binary == *binary);
    if let Some((machine, _)) = releases().find(|(_, one)| one.former.is_none() && is_new(&one.binary)) {
        let name = &machine.session.name;
        return Some(format!(
            "{name} has no former binary: --finish has begun, it was upgraded by hand, or its record was deleted"
        ));
    }
    let is_held = |machine: &Machine, release: &Release| {
        let process = machine.node().and_then(|(node, _)| node.process.as_ref());
        release.hold.is_some() || process.is_some_and(|one| one.hold.is_some() && one.hash == release.binary.hash)
    };
    if releases().any(|(machine, release)| release.former.is_none() && is_held(machine, release)) {
        return Some("--finish has begun".to_owned());
    }
    let in_force = config?.entry_version;
    let mut binaries = releases().map(|(_, one)| one.former.as_ref().unwrap_or(&one.binary));
    let binary = binaries.find(|one| one.entry_version.unwrap_or(ENTRY_VERSION_UNREPORTED) < in_force)?;
    Some(format!("the log has entry version {in_force}, which {binary} does not understand"))
}

fn refused(what: &str, cause: String) -> Failure {
    Failure::new("E0244", what.to_owned()).cause(cause)
}

/// The binaries of the nodes, such as `n1 n2: 0.2.0 (build 1f0c); n3: 0.1.0 (build unknown)`.
fn who_runs_what(fleet: &Fleet) -> String {
    let mut groups: Vec<(String, String)> = Vec::new();
    for (_, record) in records(fleet) {
        let binary = record.release.binary.to_string();
        match groups.iter_mut().find(|(_, known)| *known == binary) {
            Some((names, _)) => names.push_str(&format!(" {}", record.node)),
            None => groups.push((record.node.clone(), binary)),
        }
    }
    groups.iter().map(|(names, binary)| format!("{names}: {binary}")).collect::<Vec<_>>().join("; ")
}

type Outcome = (&'static str, Option<PathBuf>);

impl Upgrade<'_> {
    fn show(&self, fleet: &Fleet, mut steps: Vec<String>) -> Result<Outcome, Failure> {
        if steps.is_empty() {
            steps.push(format!("nothing to do: {}", who_runs_what(fleet)));
        }
        plan::show(self.context, &Plan { cluster: fleet.cluster.clone(), steps, ..Plan::default() })
            .map(|_| ("planned", None))
    }

    /// The configuration in force. Each member must be on one of the hosts, and each of their nodes be a member.
    fn config(&self, fleet: &Fleet) -> Result<Config, Failure> {
        let config = members::look(&self.access.context)?.config;
        let missing = config
            .members
            .iter()
            .find(|member| !fleet.has_member(member.id))
            .map(|member| format!("no host has the member {}", member.name));
        let former = records(fleet).find(|(one, _)| one.member_of(&config).is_none());
        match missing.or(former.map(|(one, _)| format!("{} has a node that is no member", one.session.name))) {
            None => Ok(config),
            Some(cause) => {
                Err(Failure::new("E0242", format!("the hosts do not match the members of {}", fleet.cluster))
                    .cause(cause)
                    .fix((
                        "apply a file that lists the host of each member; it also replaces a wiped one: ",
                        raftctl("cluster up").with("FILE"),
                    )))
            }
        }
    }

    fn confirm_outage(&self, fleet: &Fleet, config: &Config) -> Result<(), Failure> {
        let question = format!("{}: restart its voters, while it accepts no writes", fleet.cluster);
        if needs_every_voter(config) { confirm(self.context, self.arguments.yes, &question) } else { Ok(()) }
    }

    fn forward(&self, fleet: &mut Fleet, binaries: &Binaries) -> Result<Outcome, Failure> {
        let (mut steps, config) = (Vec::new(), self.config(fleet)?);
        let (mut has_new, mut ahead) = (false, None);
        for (machine, record) in records(fleet) {
            let (name, release) = (&machine.session.name, &record.release);
            let local = binaries.for_node(name, &machine.session.platform)?;
            let is_new = local.hash()? != release.binary.hash;
            if let Some(former) = release.former.as_ref().filter(|_| is_new) {
                let cause = format!("{name} was upgraded from {former} to {}, not to {}", release.binary, local.shown);
                let (failure, finish) =
                    (refused("another upgrade is open", cause), "complete it with its own binary, then --finish");
                return Err(match why_final(fleet, Some(&config)) {
                    None => failure.fix((raftctl("cluster upgrade").with("--rollback"), format!("; or {finish}"))),
                    Some(_) => failure.fix(finish),
                });
            }
            has_new |= is_new;
            ahead = ahead.or((!is_new && release.former.is_none()).then_some(name));
            if is_new || release.former.is_some() && !runs(machine, release) {
                steps.push(format!(
                    "restart {name} with {}, in place of {}",
                    local.shown,
                    before_upgrade(record).binary
                ));
            } else if runs_another_binary(machine, release) {
                steps.push(format!("restart {name} with {}: its process runs another binary", local.shown));
            }
        }
        if let Some(name) = ahead.filter(|_| has_new) {
            self.context
                .printer
                .alert(format_args!("{name} already has this binary, so --rollback will not be possible"));
        }
        if !steps.is_empty() {
            self.refuse_unhealthy(fleet)?;
        } else {
            warn_of_held_format(self.context, fleet);
        }
        let taken: Vec<String> = takeovers(&fleet.machines).filter(|_| !steps.is_empty() || is_open(fleet)).collect();
        if self.arguments.dry_run {
            self.context.printer.note("not checked: whether the binary runs on the hosts, and understands the log");
            let backup = steps.first().map(|_| "save a backup on this machine".to_owned());
            return self.show(fleet, backup.into_iter().chain(taken).chain(steps).collect());
        }
        taken.iter().for_each(|step| self.context.printer.note(format_args!("about to {step}")));
        let backup = if steps.is_empty() { None } else { Some(self.restart_all(fleet, binaries, &config)?) };
        let is_open = is_open(fleet);
        if is_open {
            // A service may have lost the drop-in file that holds its entry version.
            fleet.set_files(&fleet.files())?;
        }
        self.context.printer.note(format_args!("{}: {}", fleet.cluster, who_runs_what(fleet)));
        if is_open && let Some(cause) = why_final(fleet, Some(&members::look(&self.access.context)?.config)) {
            self.context.printer.alert(format_args!("the upgrade cannot be rolled back: {cause}"));
            self.context.printer.next_step(("to make it final: ", raftctl("cluster upgrade").with("--finish")));
        } else if is_open {
            let (upgrade, open) = (|| raftctl("cluster upgrade"), "the upgrade is reversible; to go back: ");
            self.context.printer.next_step((
                open,
                upgrade().with("--rollback"),
                "\nto make it final: ",
                upgrade().with("--finish"),
            ));
        }
        Ok((if is_open { "upgraded" } else { "unchanged" }, backup))
    }

    /// A node that is down for another reason would count as a failure of the new binary.
    fn refuse_unhealthy(&self, fleet: &Fleet) -> Result<(), Failure> {
        let is_begun =
            |name: &str| records(fleet).any(|(_, record)| record.node == name && record.release.former.is_some());
        let silent =
            |report: &ClusterReport| report.members.iter().find(|one| !one.reachable && !is_begun(&one.name)).cloned();
        let report = self.access.watch(LEADER_TIMEOUT, |report| report.writable && silent(report).is_none())?;
        // A node with a full disk would not catch up after its restart.
        let full = report.problems.iter().find(|one| one.code == "E0713" && !one.node.as_deref().is_some_and(is_begun));
        let (cause, fix) = match (silent(&report), full) {
            (Some(one), _) => (format!("{} does not answer", one.name), raftctl("cluster start").with(one.name)),
            (None, Some(full)) => (full.message.clone(), raftctl("status")),
            _ if report.writable => return Ok(()),
            _ => ("it is not writable".to_owned(), raftctl("status")),
        };
        Err(refused(&format!("{} is not healthy, so nothing was changed", fleet.cluster), cause).fix(fix))
    }

    /// Returns the path of the backup.
    fn restart_all(&self, fleet: &mut Fleet, binaries: &Binaries, config: &Config) -> Result<PathBuf, Failure> {
        let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%S%.3fZ");
        let usual = || PathBuf::from(format!("{}-before-upgrade-{time}.snap", fleet.cluster));
        // The backup of an interrupted run stays.
        let path =
            self.arguments.backup.clone().filter(|path| !(is_open(fleet) && path.exists())).unwrap_or_else(usual);
        check_output_file(&path, false).map_err(|failure| failure.fix("choose another file with --backup"))?;
        self.confirm_outage(fleet, config)?;
        let machines: Vec<&Machine> = records(fleet).map(|(machine, _)| machine).collect();
        let staged = releases::stage(self.context, binaries, &machines)?;
        let version = |binary: &Binary| binary.entry_version.unwrap_or(ENTRY_VERSION_UNREPORTED);
        if let Some(binary) = staged.iter().find(|binary| version(binary) < config.entry_version) {
            releases::clean(self.context, &machines);
            let cause =
                format!("it understands entry version {}, and the log has {}", version(binary), config.entry_version);
            return Err(refused(&format!("{binary} is too old for {}", fleet.cluster), cause).fix((
                "to downgrade, stop the clients, save a new backup, and restore it: ",
                raftctl("cluster up").with("FILE --fresh --restore BACKUP --binary OLD"),
            )));
        }
        self.save_backup(&path)?;
        let next = |record: &HostRecord| {
            let (_, binary) =
                records(fleet).zip(&staged).find(|((_, one), _)| one.node == record.node).expect("it is staged");
            let hold = Some(config.entry_version).filter(|in_force| version(binary) > *in_force);
            match *binary == record.release.binary {
                true => Release {
                    hold: record.release.hold.map(|held| held.max(config.entry_version)),
                    ..record.release.clone()
                },
                false => Release { binary: binary.clone(), former: Some(record.release.binary.clone()), hold },
            }
        };
        // A node that a user has started with the new binary needs no restart, but its service needs that binary.
        let ahead = records(fleet).map(|(machine, record)| (machine, record, record.with_release(next(record))));
        let ahead = ahead.filter(|(machine, present, next)| runs(machine, &next.release) && *present != next);
        on_all(ahead, |(machine, _, next)| machine.session.ask::<()>(&Request::Save(next)))?;
        let starts = starts(fleet, next);
        // If all nodes have had the binary for a while, a stopped one may fail for any reason.
        let is_repeated = starts
            .iter()
            .all(|start| !start.machine.is_running() && start.machine.record().ok() == Some(&start.record));
        let restarted = restart::one_by_one(&self.access, &starts, &self.interrupt, (UPGRADE, true));
        match restarted.map_err(|halted| *halted) {
            Ok(()) => self.verify(fleet).map(|()| path),
            Err(Halted { failure, has_node_failed: true }) if is_repeated => {
                Err(failure.also("it was stopped before; all nodes have the new binary, and the upgrade stays open"))
            }
            Err(Halted { failure, has_node_failed: true }) => Err(self.undo(fleet, &failure)),
            Err(Halted { failure, .. }) => {
                let first = if failure.code == "E1009" { failure.fix_text() } else { "fix the cause".to_owned() };
                if fleet.refresh().is_ok() && !is_open(fleet) {
                    let again = format!("{first}\nthen run the same command again");
                    return Err(failure.also("no node was upgraded").fix(again));
                }
                let again = format!("{first}\nthen run the same command again; or go back: ");
                Err(failure
                    .also("the upgrade is incomplete")
                    .fix((again, raftctl("cluster upgrade").with("--rollback"))))
            }
        }
    }

    fn save_backup(&self, path: &Path) -> Result<(), Failure> {
        let temporary = Temporary::beside(path);
        let advice = ("no node was upgraded; fix the cause, which this may show: ", raftctl("status"));
        remote::block_on_read("the backup", backup::fetch(&self.access.context, None, temporary.path()))
            .map_err(|failure| if failure.fix_text().contains("--node") { failure.fix(advice) } else { failure })?;
        publish_new(temporary.path(), path).map_err(|error| unwritable(path, &error))?;
        self.context.printer.note(format_args!("saved a backup in {}", path.display()));
        self.interrupt.check(UPGRADE)
    }

    /// Checks that each process is the one in its record, and reports that build itself.
    fn verify(&self, fleet: &mut Fleet) -> Result<(), Failure> {
        let report = restart::wait_until_healthy(&self.access, &self.interrupt)?;
        fleet.refresh()?;
        for (machine, HostRecord { node, release, .. }) in records(fleet) {
            let member = report.members.iter().find(|member| member.name == *node);
            let reported = member.map(|one| (one.version.as_ref(), report.builds.get(&one.id)));
            if !runs(machine, release)
                || reported != Some((Some(&release.binary.version), release.binary.build.as_ref()))
            {
                return Err(Failure::new("E0246", format!("{} does not run {}", machine.session.name, release.binary))
                    .cause("another file of its service may set `ExecStart=`")
                    .fix("check `systemctl cat` for the service on that host, then run the same command again"));
            }
        }
        Ok(())
    }

    /// Returns to the former binary after a node has failed with the new one.
    fn undo(&self, fleet: &mut Fleet, failure: &Failure) -> Failure {
        let reason =
            [Some(&failure.what), failure.cause.as_ref()].into_iter().flatten().cloned().collect::<Vec<_>>().join(": ");
        self.context.printer.note(format_args!("{}; returning to the former binary", failure.what));
        let undone = fleet.refresh().and_then(|()| self.go_back(fleet));
        let mut is_back = || {
            let is_whole = fleet.refresh().is_ok() && fleet.absent.is_empty();
            is_whole && !is_open(fleet) && starts(fleet, before_upgrade).is_empty()
        };
        match undone {
            Ok(()) => Failure::new("E0246", "the upgrade failed, and was rolled back")
                .cause(format!("{reason}\n{}", who_runs_what(fleet)))
                .fix((raftctl("cluster logs"), " may show why")),
            Err(second) if is_back() => {
                Failure::new("E0246", "the upgrade failed, and was rolled back, but the cluster is not healthy")
                    .cause(format!("{reason}\n{}\n{}", second.cause.unwrap_or(second.what), who_runs_what(fleet)))
                    .fix(raftctl("status"))
            }
            Err(second) => Failure::new("E0246", "the upgrade failed, and so did the rollback")
                .cause(format!("{reason}\n{}: {}", second.what, second.cause.unwrap_or_default()))
                .fix((
                    "fix the cause, then: ",
                    raftctl("cluster upgrade").with("--rollback"),
                    "\nif a host is gone for good, first take it out of the file, and apply that",
                )),
        }
    }

    fn roll_back(&self, fleet: &mut Fleet) -> Result<Outcome, Failure> {
        let config = members::look(&self.access.context).ok().map(|view| view.config);
        if let Some(cause) = why_final(fleet, config.as_ref()) {
            return Err(
                refused("the upgrade cannot be rolled back", cause).fix(raftctl("cluster upgrade").with("--finish"))
            );
        }
        let (pending, left_out) = (starts(fleet, before_upgrade), refuse_left_out(fleet, config.as_ref()));
        // A node that only is stopped has nothing to roll back.
        if !is_open(fleet) && pending.iter().all(|start| !start.machine.is_running()) {
            left_out?;
            return Err(refused("no upgrade is open", who_runs_what(fleet)).fix((
                "if these are the binaries that you want, all is done; for another one that understands the log: ",
                raftctl("cluster upgrade").with("--binary FILE"),
                "\nonce the log has a newer format: ",
                raftctl("explain").with("E0244"),
            )));
        }
        if config.is_none() {
            self.context
                .printer
                .alert("no leader could be asked, so it was not checked that the former binary can open the log");
        }
        if self.arguments.dry_run {
            let step = |start: &Start<'_>| {
                format!("restart {} with {}", start.machine.session.name, start.record.release.binary)
            };
            let left = left_out.err().map(|failure| failure.what);
            return self.show(fleet, pending.iter().map(step).chain(left).collect());
        }
        config.map_or(Ok(()), |config| self.confirm_outage(fleet, &config))?;
        if let Err(mut failure) = self.go_back(fleet) {
            // A member on no host is the likely reason why no majority would remain.
            if let Some(left_out) = left_out.err().filter(|_| failure.code == "E1001") {
                failure.fix = left_out.fix;
            }
            return Err(match fleet.refresh() {
                Ok(()) => failure.also(&format!("the services now have these binaries: {}", who_runs_what(fleet))),
                Err(_) => failure,
            });
        }
        left_out.map_err(|failure| failure.also(&format!("the others are rolled back; {}", who_runs_what(fleet))))?;
        self.context.printer.note(format_args!("{}: rolled back; {}", fleet.cluster, who_runs_what(fleet)));
        for empty in fleet.machines.iter().filter(|one| one.place.is_listed && one.node().is_none()) {
            self.context.printer.alert(format_args!("{} has no node: {}", empty.session.name, empty.why_empty()));
        }
        Ok(("rolled-back", None))
    }

    /// Gives each node its former binary. It needs no leader: the new binary may have failed everywhere.
    fn go_back(&self, fleet: &mut Fleet) -> Result<(), Failure> {
        let at_once = |starts: &[Start<'_>]| {
            restart::together(self.context, starts, true)?.into_iter().collect::<Result<(), _>>()
        };
        let (running, stopped): (Vec<_>, Vec<_>) =
            starts(fleet, before_upgrade).into_iter().partition(|start| start.machine.is_running());
        at_once(&stopped)?;
        let has_leader = match leadership::find(&self.access.context, Some(LEADER_TIMEOUT)) {
            Ok(Some(_)) => true,
            // A leader that only this command cannot reach still leads.
            Ok(None) => {
                self.access.watch(Duration::ZERO, |_| true)?.any_reachable()
                    && !leadership::is_missing(&self.access.context)?
            }
            Err(failure) if failure.exit != Exit::Unavailable => return Err(failure),
            Err(_) => false,
        };
        if has_leader {
            restart::one_by_one(&self.access, &running, &self.interrupt, ("the rollback", true))
                .map_err(|halted| halted.failure)?;
        } else if !running.is_empty() {
            self.context.printer.alert("no leader answers, so the nodes restart at once");
            at_once(&running)?;
        }
        // An interrupted upgrade may have written a record without restarting its node.
        fleet.refresh()?;
        self.save_releases(fleet, before_upgrade)?;
        // A cluster with a wiped host does not become healthy, whatever its binaries are.
        let is_wiped = fleet.machines.iter().any(|one| one.place.is_listed && one.node().is_none());
        if !is_wiped || !starts(fleet, before_upgrade).is_empty() {
            self.verify(fleet)
                .map_err(|failure| failure.also("the services of all nodes that answer have the former binary"))?;
        }
        releases::clean(self.context, &fleet.machines.iter().collect::<Vec<_>>());
        Ok(())
    }

    fn save_releases(&self, fleet: &mut Fleet, next: impl Fn(&HostRecord) -> Release) -> Result<(), Failure> {
        let all = records(fleet).map(|(machine, record)| (machine, record, record.with_release(next(record))));
        let changed: Vec<_> = all.filter(|(_, present, next)| *present != next).collect();
        on_all(changed, |(machine, _, next)| machine.session.ask::<()>(&Request::Save(next)))?;
        fleet.refresh()
    }

    fn finish(&self, fleet: &mut Fleet) -> Result<Outcome, Failure> {
        let config = self.config(fleet)?;
        let is_other = |(machine, record): &(&Machine, &HostRecord)| {
            is_behind(fleet, machine, record) || runs_another_binary(machine, &record.release)
        };
        if let Some((machine, record)) = records(fleet).find(is_other) {
            if !machine.is_running() {
                return Err(refused("the upgrade cannot be finished", format!("{} is stopped", machine.session.name))
                    .fix(raftctl("cluster start").with(&record.node)));
            }
            let binary = if is_open(fleet) { "the new binary" } else { "the binary of its service" };
            let cause = format!("{} does not run {binary}", machine.session.name);
            return Err(refused("the upgrade is incomplete", cause)
                .fix("run the same command without --finish, or with --rollback"));
        }
        let (is_open, finished) = (is_open(fleet), |record: &HostRecord| Release::of(record.release.binary.clone()));
        let pending = starts(fleet, finished);
        // A node that only is stopped is no sign of an upgrade.
        let is_begun = is_open
            || records(fleet).any(|(_, record)| record.release.hold.is_some())
            || pending.iter().any(|start| start.machine.is_running());
        let pending: Vec<String> = pending.iter().map(|start| start.machine.session.name.clone()).collect();
        if !is_begun {
            return self.leave_finished(fleet, &pending);
        }
        if self.arguments.dry_run {
            let forget = is_open.then(|| "delete the former binary".to_owned());
            let restarts =
                pending.iter().map(|name| format!("restart {name}, so that it offers its newest entry version"));
            return self.show(fleet, forget.into_iter().chain(restarts).collect());
        }
        if !pending.is_empty() {
            self.confirm_outage(fleet, &config)?;
        }
        // No node offers the new version while a record still promises a way back.
        let begun = |failure: Failure| failure.also("--finish has begun, and the same command completes it");
        self.save_releases(fleet, |record| Release { former: None, ..record.release.clone() }).map_err(begun)?;
        self.save_releases(fleet, finished).map_err(begun)?;
        restart::one_by_one(&self.access, &starts(fleet, finished), &self.interrupt, (UPGRADE, true))
            .map_err(|halted| begun(halted.failure))?;
        self.verify(fleet)?;
        releases::clean(self.context, &fleet.machines.iter().collect::<Vec<_>>());
        self.context.printer.note(format_args!("{}: the upgrade is final; {}", fleet.cluster, who_runs_what(fleet)));
        Ok(("finished", None))
    }

    /// `--finish` without an open upgrade.
    fn leave_finished(&self, fleet: &Fleet, stopped: &[String]) -> Result<Outcome, Failure> {
        if self.arguments.dry_run {
            return self.show(fleet, Vec::new());
        }
        // An interrupted run may have left the former binary.
        releases::clean(self.context, &fleet.machines.iter().collect::<Vec<_>>());
        self.context.printer.note(format_args!("{}: no upgrade is open; {}", fleet.cluster, who_runs_what(fleet)));
        if !stopped.is_empty() {
            let text = format!("not running: {}; to start all nodes: ", stopped.join(", "));
            self.context.printer.next_step((text, raftctl("cluster start")));
        }
        Ok(("unchanged", None))
    }
}
