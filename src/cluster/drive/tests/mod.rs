//! A seeded model of operators and their clusters, which drives the real planner, the real loop and the real stop permit.
//! The seed chooses the placement: hosts, this machine, or pods.
//!
//! `search` tries seeds, and `scenarios` keeps what it has found. `mistakes` shows that each rule can fail.

mod archive;
mod command;
mod damage;
mod halts;
mod local;
mod mistakes;
mod operator;
mod permit;
mod pods;
mod scenarios;
mod search;
mod world;

use std::cell::{Cell, RefCell};
use std::sync::LazyLock;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use self::command::{Command, Typed};
pub(super) use self::mistakes::with_planted_mistake;
use crate::inventory::Placement;
use crate::plan::pods::PodGoal;
use raftctl_inspect::outline::Outline;
use raftctl_raft::LogId;

use self::permit::Reboot;
use self::world::{BAD, HOSTS, Machine, NEW, OLD, World, cluster_id, host_of};
use super::{Driver, Halt};
use crate::local::LocalCluster;
use crate::plan::action::{Action, SiteAction, WorkstationAction};
use crate::plan::finding::{Refusal, Warning};
use crate::plan::observed::Observed;
use crate::plan::site::{Route, Site};
use crate::plan::steps::Description;
use crate::plan::witness::{NamedWitness, voter_sets};
use crate::plan::{BackupFacts, FileGoal, Goal};
use crate::spec::{self, HostSpec, MemberRole, NodeSpec, Spec};

/// Number of commands after the creation of the cluster.
const COMMANDS: usize = 5;

/// The last two choices of a command: `cluster up --fresh --restore`, and a recovery of hosts that are already lost.
const RESTORE: usize = 22;
const RECOVER: usize = 23;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    /// No second cluster is created unasked.
    SecondCluster,
    /// Silence never counts as emptiness.
    Silence,
    /// No action costs the majority without consent.
    Majority,
    /// No action deletes data without consent.
    Deletion,
    /// Once the faults end, the same command finishes, or stops for a reason that is true.
    Finishes,
    /// A finished command has reached its goal, and its next plan is empty.
    EmptyPlan,
    /// Without faults, the preview equals the run.
    Preview,
    /// A rollback works until `--finish` begins.
    Rollback,
    /// After `cluster up`, a member of the recovered cluster's predecessor is stopped, or else the cluster names it.
    OldNodes,
    /// No acknowledged write is given up without a question that names it.
    LostWrites,
    /// No node of a replaced cluster continues alone, unless a question has said that its witness stays open.
    Witness,
    /// No cluster is recovered twice from data that the first recovery has retired, unless a question names that.
    Retired,
    /// A permit leaves a majority, and no two callers hold one at the same time.
    Permit,
    /// A node is set aside only if it is damaged, the user has agreed, and the others work and have a good state.
    Damage,
}

/// Files without nodes. They differ in settings of the cluster, and in one that needs a restart.
static TEMPLATES: LazyLock<Vec<Spec>> = LazyLock::new(|| {
    let settings = [
        "",
        "http: off\nbackup: {to: /srv/archive, key_file: /srv/key}",
        "raft: {election_timeout: 2s}",
        "witness: /srv/witness",
        "witness: /srv/witness\nraft: {election_timeout: 2s}",
        "etcd: 0.0.0.0:2379\nraft: {election_timeout: 3s}",
    ];
    settings
        .map(|lines| {
            spec::parse("model", &format!("cluster: prod\nnodes: [{{name: n1}}]\n{lines}\n"), None, &[]).unwrap()
        })
        .into()
});

thread_local! {
    static DIRECTORY: tempfile::TempDir = tempfile::tempdir().unwrap();
}

/// A cluster file: its template, and for each node its number, host and role.
#[derive(Clone)]
struct File {
    template: usize,
    nodes: Vec<(usize, usize, MemberRole)>,
}

/// The id of a cluster, and its hosts.
type SavedContext = (String, Vec<(Route, Option<String>)>);

struct Run {
    placement: Placement,
    /// Whether a script competes for the stop permit, and the reboot that it has begun.
    has_rival: bool,
    reboot: Cell<Option<Reboot>>,
    /// Whether nodes get damage that they cannot repair.
    has_damage: bool,
    random: RefCell<SmallRng>,
    world: RefCell<World>,
    contexts: RefCell<[Option<SavedContext>; 2]>,
    /// The backups that were saved between the commands.
    backups: RefCell<Vec<BackupFacts>>,
    /// Where the lock for restarts is.
    directory: LocalCluster,
    broken: Cell<Option<Rule>>,
    story: Option<RefCell<Vec<String>>>,
    /// The goals that commands have reached with at least one action.
    reached: RefCell<Vec<&'static str>>,
}

/// What a user would see of an action in a preview.
fn effect(action: &Action) -> Option<String> {
    let names = |routes: Vec<&Route>| routes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    // The order of restarts depends on who leads at that moment.
    let started = || {
        let mut routes: Vec<&Route> = action.starts().iter().map(|start| &start.route).collect();
        routes.sort_by_key(|route| &route.destination);
        names(routes)
    };
    match action {
        Action::Site(SiteAction::Start(_)) | Action::Site(SiteAction::TryStart(_)) => {
            Some(format!("start {}", started()))
        }
        Action::Site(SiteAction::Restart(_)) | Action::Roll { .. } => Some(format!("restart {}", started())),
        Action::Site(SiteAction::Stop(routes) | SiteAction::StopAll(routes)) => {
            Some(format!("stop {}", names(routes.iter().collect())))
        }
        Action::Site(SiteAction::Disable(routes)) => Some(format!("disable {}", names(routes.iter().collect()))),
        Action::Site(SiteAction::Retire { routes, purge }) => {
            Some(format!("retire {} (purge: {purge})", names(routes.iter().collect())))
        }
        Action::Change { change, .. } => Some(change.step().text()),
        Action::Site(SiteAction::SetAside { route, .. }) => Some(format!("set {route} aside")),
        Action::HandOver => Some("hand over".to_owned()),
        Action::Site(SiteAction::Create(new)) => Some(format!("create {} with {}", new.route, new.release.binary.hash)),
        Action::Site(SiteAction::SaveReleases(releases)) => {
            Some(format!("set the binary of {}", names(releases.iter().map(|(route, _)| route).collect())))
        }
        Action::Site(SiteAction::SaveSurvivor { route, .. }) => Some(format!("save {route}")),
        Action::CloseWitness { witness, .. } => Some(format!("close {}", witness.address)),
        Action::Workstation(WorkstationAction::SaveBackup) | Action::Workstation(WorkstationAction::DeleteContext) => {
            Some(format!("{action:?}"))
        }
        _ => None,
    }
}

fn effects(actions: &[Action]) -> Vec<String> {
    actions.iter().filter_map(effect).collect()
}

fn word(goal: &Goal) -> &'static str {
    match goal {
        Goal::File(goal) if goal.backup.is_some() => "up --fresh --restore",
        Goal::File(goal) if goal.description.is_fresh => "up --fresh",
        Goal::File(_) => "up",
        Goal::Voters { .. } => "scale",
        Goal::Pods(PodGoal::Settings { .. }) => "settings",
        Goal::Pods(PodGoal::Roles(_)) => "roles",
        Goal::Pods(PodGoal::Replicas(_)) => "replicas",
        Goal::Running(_) => "start",
        Goal::Stopped(_) => "stop",
        Goal::Restarted { .. } => "restart",
        Goal::Purged => "down --purge",
        Goal::Upgraded => "upgrade",
        Goal::RolledBack { .. } => "upgrade --rollback",
        Goal::Finished => "upgrade --finish",
        Goal::Recovered(_) => "recover",
    }
}

/// What a story must say about a goal, so that a scenario can repeat it.
fn arguments(goal: &Goal) -> String {
    let of_file = |spec: &Spec| {
        let template = TEMPLATES.iter().position(|template| template.given == spec.given).unwrap();
        let nodes: Vec<String> = spec.nodes.iter().map(|node| format!("{} {}", node.role.word(), node.name)).collect();
        format!("(template {template}: {})", nodes.join(", "))
    };
    match goal {
        Goal::File(goal) => of_file(&goal.description.spec),
        Goal::Recovered(description) => of_file(&description.spec),
        Goal::Pods(PodGoal::Settings { file, .. } | PodGoal::Roles(file)) => of_file(file),
        other => format!("({other:?})"),
    }
}

fn summary(halt: &Halt) -> String {
    match halt {
        Halt::Failed { error, .. } => format!("{error:?}").chars().take(90).collect(),
        Halt::RolledBack { rollback, .. } => format!("rolled back: {:?}", rollback.as_deref().map(summary)),
        _ => format!("{halt:?}"),
    }
}

impl Run {
    fn below(&self, end: usize) -> usize {
        self.random.borrow_mut().random_range(0..end)
    }

    fn note(&self, line: impl FnOnce() -> String) {
        if let Some(story) = self.story.as_ref().filter(|_| self.broken.get().is_none()) {
            story.borrow_mut().push(line());
        }
    }

    fn expect(&self, holds: bool, rule: Rule) {
        if !holds && self.broken.get().is_none() {
            self.note(|| format!("this breaks the rule {rule:?}"));
            self.broken.set(Some(rule));
        }
    }

    fn break_a_host(&self) {
        if self.placement != Placement::Hosts {
            return self.break_a_directory();
        }
        let (host, other, mut world) = (self.below(HOSTS), self.below(HOSTS), self.world.borrow_mut());
        let can_clone = world.machines[other].disk.is_some();
        let machine = &mut world.machines[host];
        let fault =
            ["silenced", "silenced", "off", "off", "crashed", "wiped", "wiped", "diskless", "renamed", "cloned"]
                [self.below(10)];
        match fault {
            "silenced" => machine.is_silent = true,
            "off" => (machine.is_off, machine.process) = (true, None),
            "crashed" => machine.process = None,
            "wiped" => *machine = Machine { is_renamed: machine.is_renamed, ..Machine::default() },
            "diskless" => (machine.disk, machine.process) = (None, None),
            "renamed" => machine.is_renamed = true,
            _ if machine.disk.is_none() && machine.record.is_none() && can_clone => world.clone_machine(other, host),
            _ => return,
        }
        self.note(|| format!("host {host} is {fault}"));
        world.settle();
    }

    fn end_faults(&self) {
        self.note(|| "all hosts are back".to_owned());
        let mut world = self.world.borrow_mut();
        world.are_witnesses_hidden = false;
        for host in 0..world.machines.len() {
            world.machines[host].is_silent = false;
            if std::mem::take(&mut world.machines[host].is_off) {
                world.start(host);
            }
        }
        world.settle();
    }

    fn edit(&self, file: &mut File) {
        let (mut next, at) = (file.clone(), self.below(file.nodes.len()));
        let (number, host) = (1 + self.below(HOSTS), self.below(HOSTS));
        let is_host_free = file.nodes.iter().all(|node| node.1 != host);
        let is_free = is_host_free && file.nodes.iter().all(|node| node.0 != number);
        match self.below(7) {
            0 | 1 if is_free => next.nodes.push((number, host, MemberRole::Voter)),
            2 if is_free => next.nodes[at] = (number, host, MemberRole::Voter),
            2 | 3 if is_host_free => next.nodes[at].1 = host,
            4 => _ = next.nodes.remove(at),
            5 => next.nodes[at].2 = [MemberRole::Voter, MemberRole::Learner][self.below(2)],
            _ => next.template = self.below(TEMPLATES.len()),
        }
        if next.nodes.iter().any(|node| node.2 == MemberRole::Voter) {
            *file = next;
        }
    }

    fn description(&self, file: &File) -> Description {
        let mut spec = TEMPLATES[file.template].clone();
        let node = |(number, host, role): &(usize, usize, MemberRole)| {
            let on_host = || HostSpec { destination: self.world.borrow().destination(*host), data_dir: None };
            let host = (self.placement == Placement::Hosts).then(on_host);
            NodeSpec { name: format!("n{number}"), role: *role, own: TEMPLATES[file.template].common.clone(), host }
        };
        spec.nodes = file.nodes.iter().map(node).collect();
        Description { spec, file: None, is_fresh: false }
    }

    /// Hosts fail one after the other, so that their logs differ, and one of a pair may continue alone for a while.
    fn lose_hosts(&self, routes: &[Route]) {
        let mut world = self.world.borrow_mut();
        let mut lost: Vec<usize> = routes.iter().filter(|_| self.below(5) < 3).map(host_of).collect();
        let returning = (self.below(2) == 0).then(|| host_of(&routes[self.below(routes.len())]));
        lost.retain(|host| Some(*host) != returning);
        for host in returning.into_iter().chain(lost) {
            self.note(|| format!("host {host} is off"));
            world.machines[host].is_off = true;
            world.machines[host].process = None;
            world.settle();
        }
        if let Some(host) = returning {
            self.note(|| format!("host {host} is on"));
            world.machines[host].is_off = false;
            world.start(host);
            world.settle();
        }
        world.are_witnesses_hidden = self.below(5) == 0;
    }

    /// Saves a backup of the newest cluster, if that works.
    fn save_backup(&self) {
        let world = self.world.borrow();
        let Some(at) = world.clusters.len().checked_sub(1).filter(|at| world.works(*at)) else { return };
        let cluster = &world.clusters[at];
        self.backups.borrow_mut().push(BackupFacts {
            predecessors: Vec::new(),
            cluster_id: cluster_id(at),
            outline: Outline::ending_at(LogId::new(cluster.index, 1)),
            voter_sets: voter_sets(&cluster.config),
            witness: NamedWitness::in_config(cluster_id(at), &cluster.config),
            digest: format!("{at}-{}", cluster.index),
            settings: cluster.settings.clone(),
        });
    }

    /// `choice` 0 is `cluster up`.
    fn typed(&self, operator: usize, description: Description, choice: usize) -> Typed {
        let routes = Route::of_file(&description.spec);
        let names: Vec<String> = (0..self.below(3)).map(|_| routes[self.below(routes.len())].node.clone()).collect();
        let goal = match choice {
            0..=7 => {
                let description = Description { is_fresh: choice == 7, ..description };
                Goal::File(Box::new(FileGoal { description, purge: choice == 6, adopts: false, backup: None }))
            }
            8..=11 => Goal::Upgraded,
            12 => Goal::RolledBack { is_automatic: false },
            13 | 14 => Goal::Finished,
            15 | 16 => {
                self.lose_hosts(&routes);
                Goal::Recovered(Box::new(description))
            }
            RECOVER => Goal::Recovered(Box::new(description)),
            RESTORE => {
                let backups = self.backups.borrow();
                let backup = backups.iter().rev().nth(self.below(2)).cloned();
                let description = Description { is_fresh: true, ..description };
                Goal::File(Box::new(FileGoal { description, purge: false, adopts: false, backup }))
            }
            17 => Goal::Running(names),
            18 => Goal::Stopped(names),
            19 | 20 => Goal::Restarted { names, is_rolling: choice == 19 },
            _ => Goal::Purged,
        };
        let binary = match choice {
            8..=10 => NEW,
            11 => BAD,
            _ => OLD,
        };
        Typed { operator, goal, file: (!(17..RESTORE).contains(&choice)).then_some(routes), binary }
    }

    fn command(&self, typed: &Typed, has_faults: bool) -> Result<(), Halt> {
        self.note(|| {
            let file: Vec<String> = typed.file.iter().flatten().map(ToString::to_string).collect();
            let goal = format!("{} {}", word(&typed.goal), arguments(&typed.goal));
            format!("operator {}: {goal} [{}] with {}", typed.operator, file.join(", "), typed.binary)
        });
        let (command, mut driver) = (Command::new(self, typed, has_faults), Driver::new(typed.goal.clone()));
        let retired = self.retired_hosts();
        // A host that only an outdated record names may not be found again, which is harmless if its node is retired.
        let effects = |actions: &[Action]| {
            let has_effect = |action: &&Action| match action {
                Action::Site(SiteAction::Retire { routes, purge: false }) if self.placement == Placement::Hosts => {
                    routes.iter().any(|route| route.is_listed || !retired.contains(&host_of(route)))
                }
                _ => true,
            };
            actions.iter().filter(has_effect).filter_map(effect).collect::<Vec<_>>()
        };
        let result = driver.look(&command).and_then(|round| {
            let is_open = |unknown: &Warning| {
                matches!(unknown, Warning::NotCompared | Warning::SettingsUnknown | Warning::OldNodesUnvisited)
            };
            let preview = (!round.plan.unknowns.iter().any(is_open)).then(|| effects(&round.plan.actions));
            driver.run(&command, round)?.plan.shortfall.map_or(Ok(preview), |refusal| Err(refusal.into()))
        });
        match &result {
            Ok(preview) => {
                let done = effects(&driver.done);
                self.reached.borrow_mut().extend((!done.is_empty()).then(|| word(&typed.goal)));
                if let Some(preview) = preview.as_ref().filter(|preview| !has_faults && **preview != done) {
                    self.note(|| format!("  but the preview was {preview:?}"));
                    self.expect(false, Rule::Preview);
                }
                self.expect(has_faults || self.is_reached(typed), Rule::EmptyPlan);
            }
            Err(halt) => {
                self.note(|| format!("  {}", summary(halt)));
                self.expect(has_faults || halts::is_justified(&command, halt), Rule::Finishes);
            }
        }
        self.end_rival();
        self.expect(!self.world.borrow().has_split, Rule::Witness);
        result.map(drop)
    }

    fn retired_hosts(&self) -> Vec<usize> {
        let machines = &self.world.borrow().machines;
        let is_retired =
            |machine: &Machine| machine.record.is_none() && machine.disk.as_ref().is_some_and(|disk| disk.is_removed);
        (0..machines.len()).filter(|host| is_retired(&machines[*host])).collect()
    }

    fn is_reached(&self, typed: &Typed) -> bool {
        let mut goal = typed.goal.clone();
        match &mut goal {
            Goal::File(goal) => {
                goal.description.is_fresh = false;
                goal.backup = None;
            }
            // These are requests for an action, not for a state.
            Goal::Restarted { .. } | Goal::Stopped(_) | Goal::Pods(PodGoal::Replicas(_)) => return true,
            Goal::Pods(goal) if !self.do_pods_match(goal) => return false,
            _ => {}
        }
        let is_left =
            |action: &Action| effect(action).is_some() || matches!(action, Action::Site(SiteAction::SaveFiles { .. }));
        let command = Command::new(self, typed, false);
        match Driver::new(goal).look(&command) {
            Err(halt) if !halts::is_justified(&command, &halt) => {
                self.note(|| format!("  a new plan: {}", summary(&halt)));
                false
            }
            Ok(round) => {
                self.note(|| format!("  left: {:?} {:?}", effects(&round.plan.actions), round.plan.steps.differences));
                !round.plan.actions.iter().any(is_left) && self.has_file(typed, &round)
            }
            // The start of a local node may complete a replacement, and then another node of the command has left.
            Err(Halt::Refused(refusal)) if self.placement == Placement::Local => {
                matches!((&typed.goal, *refusal), (Goal::Running(_), Refusal::NoNode(_)))
            }
            Err(Halt::Refused(refusal)) => {
                matches!(*refusal, Refusal::NoUpgrade | Refusal::HasMajority | Refusal::FileOfOtherHosts(_))
            }
            Err(_) => false,
        }
    }

    /// Whether the nodes of the file run, and their hosts know that it was applied.
    fn has_file(&self, typed: &Typed, round: &super::Round) -> bool {
        let Goal::File(goal) = &typed.goal else { return true };
        let hosts = &round.observed;
        self.expect(self.accounts_for_old_nodes(hosts), Rule::OldNodes);
        let has_node = |node: &NodeSpec| match hosts.site(&node.name) {
            // A local node may be damaged, or `cluster scale` has removed it.
            site if self.placement == Placement::Local => !site.is_ok_and(Site::is_startable),
            site => site.is_ok_and(|site| site.is_running() && site.is_member(hosts.config())),
        };
        goal.description.spec.nodes.iter().all(has_node) && hosts.files().applied == goal.description.spec.facts()
    }

    fn accounts_for_old_nodes(&self, hosts: &Observed) -> bool {
        let (world, listed) = (self.world.borrow(), hosts.files().old_nodes);
        let at = (0..world.clusters.len()).find(|at| hosts.cluster_id() == Some(cluster_id(*at)));
        let Some(source) = at.and_then(|at| world.clusters[at].source.as_ref()) else { return true };
        let id = cluster_id(source.cluster);
        let next_id = at.and_then(|at| world.clusters[at].next_id_of_source);
        let has_joined_before = |machine: &&Machine| machine.disk.as_ref().map(|disk| disk.id) < next_id;
        source.members.iter().all(|(_, address)| {
            // The recovery cannot know of a node that has joined the old cluster since.
            let Some(machine) = world.runs_at(id, address).filter(has_joined_before) else { return true };
            let mut named = listed.iter().filter(|old| old.cluster_id == id && old.address == *address);
            named.any(|old| machine.is_silent || machine.is_renamed || old.host.is_none())
        })
    }

    /// Rolls back each cluster that has an open upgrade, and all its members.
    fn roll_back(&self) {
        let count = self.world.borrow().clusters.len();
        for at in 0..count {
            let world = self.world.borrow();
            let route = |member: &raftctl_raft::Member| {
                let holder = world.holder(at, member.id)?;
                let host = world.machines.iter().position(|machine| std::ptr::eq(machine, holder))?;
                Some(Route::new(&holder.disk.as_ref()?.name, &world.destination(host), true))
            };
            let Some(routes) = world.clusters[at].config.members.iter().map(route).collect::<Option<Vec<_>>>() else {
                continue;
            };
            let is_open = |route: &Route| {
                world.machines[host_of(route)].record.as_ref().is_some_and(|record| record.release.former.is_some())
            };
            if routes
                .iter()
                .any(|route| world.machines[host_of(route)].disk.as_ref().is_some_and(|disk| disk.damage.is_some()))
            {
                continue;
            }
            // A replaced pair cannot spare a voter for a restart, although its configuration has a witness.
            if world.has_finish_begun || world.clusters[at].witness.is_closed || !routes.iter().any(is_open) {
                continue;
            }
            drop(world);
            self.contexts.take();
            let typed = Typed {
                operator: 0,
                goal: Goal::RolledBack { is_automatic: false },
                file: Some(routes.clone()),
                binary: OLD,
            };
            let is_contradictory = |halt| matches!(halt, Halt::Refused(refusal) if matches!(*refusal, Refusal::CopiedNode(_) | Refusal::FileOfOtherHosts(_)));
            let is_excused = self.command(&typed, false).is_err_and(is_contradictory);
            let world = self.world.borrow();
            let is_back = |route: &Route| {
                let machine = &world.machines[host_of(route)];
                machine
                    .process
                    .as_ref()
                    .map_or(machine.disk.as_ref().is_some_and(|disk| disk.is_removed), |process| process.hash == OLD)
            };
            self.expect(is_excused || routes.iter().all(is_back), Rule::Rollback);
        }
    }

    /// The operator deletes the lines of the hosts that are off, unless no voter would be left. Returns whether one is.
    fn drop_lost_hosts(&self, file: &mut File) -> bool {
        let is_on = |node: &(usize, usize, MemberRole)| !self.world.borrow().machines[node.1].is_off;
        let has_voter = file.nodes.iter().any(|node| is_on(node) && node.2 == MemberRole::Voter);
        if has_voter {
            file.nodes.retain(is_on);
        }
        has_voter
    }

    /// The operator deletes the lines of the hosts that are off, and then those hosts return.
    fn give_up_lost_hosts(&self, file: &mut File) {
        if self.drop_lost_hosts(file) {
            self.end_faults();
            let _ = self.command(&self.typed(0, self.description(file), self.below(7)), false);
        }
    }

    fn new(seed: u64, tells: bool) -> Run {
        Run {
            placement: placement_of(seed),
            has_rival: seed / 4 % 3 == 2,
            reboot: Cell::new(None),
            has_damage: seed / 12 % 3 == 1,
            random: RefCell::new(SmallRng::seed_from_u64(seed)),
            world: RefCell::default(),
            contexts: RefCell::default(),
            backups: RefCell::default(),
            directory: LocalCluster {
                name: "prod".to_owned(),
                directory: DIRECTORY.with(|directory| directory.path().to_path_buf()),
            },
            broken: Cell::new(None),
            story: tells.then(RefCell::default),
            reached: RefCell::default(),
        }
    }

    fn play(seed: u64, tells: bool) -> Run {
        let run = Run::new(seed, tells);
        let nodes = (0..[1, 2, 2, 3, 3, 3, 5][run.below(7)]).map(|host| (host + 1, host, MemberRole::Voter)).collect();
        let file = File { template: run.below(TEMPLATES.len()), nodes };
        match run.placement {
            Placement::Hosts => run.play_hosts(file),
            Placement::Local => run.play_local(file),
            Placement::Pods => run.play_pods(file.nodes.len()),
        }
        run
    }

    fn play_hosts(&self, mut file: File) {
        self.world.borrow_mut().machines = vec![Machine::default(); HOSTS];
        let mut versions = Vec::new();
        for turn in 0..=COMMANDS {
            let choice = if turn == 0 { 0 } else { self.below(RECOVER + 1) };
            self.save_backup();
            if choice == RESTORE && self.below(2) == 0 {
                self.lose_hosts(&Route::of_file(&self.description(&file).spec));
                self.drop_lost_hosts(&mut file);
            } else if choice == RECOVER {
                self.lose_hosts(&Route::of_file(&self.description(&file).spec));
                let free = (0..HOSTS).find(|host| file.nodes.iter().all(|node| node.1 != *host));
                file.nodes = free.map_or(file.nodes, |host| vec![(1, host, MemberRole::Voter)]);
            }
            if (1..=7).contains(&choice) || choice == 15 {
                (0..=self.below(2)).for_each(|_| self.edit(&mut file));
            }
            (0..self.below(5).saturating_sub(2)).filter(|_| turn > 0).for_each(|_| self.break_a_host());
            self.maybe_damage_a_node();
            versions.push(self.description(&file));
            // The second operator has any earlier version of the file.
            let operator = usize::from(self.below(5) == 0);
            let version = if operator == 0 { turn } else { self.below(versions.len()) };
            let typed = self.typed(operator, versions[version].clone(), choice);
            if self.command(&typed, self.below(2) == 0).is_err() && self.below(4) > 0 {
                if !matches!(typed.goal, Goal::Recovered(_)) || self.below(2) == 0 {
                    self.end_faults();
                }
                // `command` has judged the result.
                let _ = self.command(&typed, false);
            }
            if matches!(typed.goal, Goal::Recovered(_)) && self.below(2) == 0 {
                self.give_up_lost_hosts(&mut file);
            } else if matches!(typed.goal, Goal::Recovered(_)) && self.below(2) == 0 {
                // The second operator's commands fail, so they recover too, with the file before.
                let _ = self.command(&self.typed(1, versions[turn - 1].clone(), RECOVER), false);
            }
        }
        self.end_faults();
        self.expect(!self.world.borrow().has_split, Rule::Witness);
        self.roll_back();
    }
}

/// Hosts have the most goals, so they get half of the seeds.
fn placement_of(seed: u64) -> Placement {
    match seed % 4 {
        0 => Placement::Local,
        2 => Placement::Pods,
        _ => Placement::Hosts,
    }
}
