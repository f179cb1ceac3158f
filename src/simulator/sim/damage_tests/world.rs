//! A simulated cluster whose nodes check their states, and the state that its committed log gives.
//!
//! A node answers wrongly between a damage and its next check. So the damage hits only a key, a lease, a session and a
//! user that no judged client uses, and all answers to those clients must stay right.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_kv::api::{ClientId, RequestBody};
use raftctl_kv::codec::checks::{CheckRecord, CheckReport};
use raftctl_kv::codec::entry::{append_session, encode_command, encode_store_request};
use raftctl_kv::codec::{Loaded, apply_entry};
use raftctl_kv::state_machine::{
    Command, InjectedDamage, LeaseId, Operation, SessionId, SessionTag, StateMachine, StoreRequest, UserChange,
};
use raftctl_raft::Time;
use raftctl_replica::{CheckInput, CheckJob, CheckSetup, Replica, StateFetch, StateRoom};
use raftctl_storage::{check_record, layout, snapshot_file};

use super::faulty_files::{FaultyFiles, Files};
use crate::sim::plan::Plan;
use crate::sim::process::DIRECTORY;
use crate::sim::program_fetches::FIRST;
use crate::sim::recover::Phase;
use crate::sim::rng::SeededRng;
use crate::sim::world::SimulatedCluster;

/// It comes before the keys of all other clients, as the ids of the lease and the session do.
const COUNTER: &[u8] = b"!counter";
const ROUND: Duration = Duration::from_millis(40);
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);

/// What a real node has on other threads. It ends with the process.
#[derive(Default)]
struct Threads {
    incarnation: u64,
    jobs: VecDeque<CheckJob>,
    fetch: Option<(StateFetch, Time)>,
    fetched: Option<Loaded>,
    report: Option<CheckReport>,
    heard: BTreeMap<raftctl_raft::NodeId, Option<CheckReport>>,
}

#[derive(Default)]
pub(super) struct Node {
    threads: Threads,
    pub files: Files,
    pub forbids_repairs: bool,
    /// Whether two states do not fit into its memory.
    pub lacks_room: bool,
    /// Whether its checker stops before a job that needs the state dropped.
    pub pauses_after_drop: bool,
    pub version: String,
    /// Whether its state was ever damaged, or has ever differed from the one that the log gives.
    pub was_damaged: bool,
    pub fetches: u32,
}

pub(super) struct World {
    pub cluster: SimulatedCluster,
    pub nodes: Vec<Node>,
    pub rng: SeededRng,
    reference: StateMachine,
    /// The digest of `reference` at each index.
    digests: Vec<u64>,
    connections: Vec<Arc<ClientId>>,
}

impl World {
    pub fn new(plan: Plan) -> World {
        let reference = StateMachine::new(0, plan.limits.sessions).with_history(plan.limits.history);
        let rng = SeededRng::stream(plan.seed, 99);
        let nodes =
            (0..plan.nodes).map(|_| Node { lacks_room: plan.seed.is_multiple_of(2), ..Node::default() }).collect();
        let mut cluster = SimulatedCluster::new(plan, false);
        cluster.checkers.tolerates_wrong_states = true;
        cluster.plan_recovery();
        World { cluster, nodes, rng, digests: vec![reference.present_digest()], reference, connections: Vec::new() }
    }

    pub fn replica(&self, at: usize) -> Option<&Replica> {
        self.cluster.machines[at].process.as_ref().map(|process| &process.replica)
    }

    pub fn pass(&mut self, seconds: u64) {
        let end = self.cluster.now + Duration::from_secs(seconds);
        while self.cluster.now < end {
            self.round();
        }
    }

    #[track_caller]
    pub fn until(&mut self, what: &str, is_reached: impl Fn(&World) -> bool) {
        let end = self.cluster.now + Duration::from_secs(900);
        while !is_reached(self) {
            assert!(self.cluster.now < end, "never: {what}; {}", self.describe());
            self.round();
        }
    }

    fn round(&mut self) {
        let end = self.cluster.now + ROUND;
        while self.cluster.now < end {
            self.cluster.step().unwrap_or_else(|violation| panic!("{violation}; {}", self.describe()));
            self.nodes.resize_with(self.cluster.machines.len(), Node::default);
            (0..self.nodes.len()).for_each(|at| self.start_checks(at));
        }
        for at in 0..self.nodes.len() {
            self.follow_log();
            let is_wrong = |one: &Replica| !one.has_dropped_state() && !self.is_right(one.machine());
            self.nodes[at].was_damaged |= self.replica(at).is_some_and(is_wrong);
            let is_accused = self.replica(at).is_some_and(Replica::has_wrong_state);
            assert!(!is_accused || self.nodes[at].was_damaged, "a healthy node is repaired; {}", self.describe());
            self.work(at);
        }
        self.follow_log();
        if self.core_needs_distrusted_snapshot() {
            self.cluster.clients.are_quiet = true;
            self.cluster.clients.stop_probing();
            self.cluster.begin_whole().unwrap();
        }
    }

    /// Whether a node of the core lacks entries that its leader has only in a snapshot of a wrong state. The leader must
    /// not send that, so the core cannot work before the other nodes are back.
    fn core_needs_distrusted_snapshot(&self) -> bool {
        let (Phase::Core { core, .. } | Phase::Converging { core, .. }) = &self.cluster.phase else { return false };
        let Some(at) = self.cluster.leader() else { return false };
        let Some(leader) = self.replica(at).filter(|one| one.has_wrong_state()).map(Replica::core) else {
            return false;
        };
        let mut replicas = core.iter().filter_map(|at| self.replica(*at));
        replicas.any(|one| one.core().commit().next() < leader.first())
            && leader.snapshot().is_some_and(|snapshot| self.record(at).distrusts(snapshot.last.index))
    }

    fn follow_log(&mut self) {
        for (id, kind, payload) in self.cluster.checkers.committed_entries().skip(self.digests.len() - 1) {
            apply_entry(&mut self.reference, id, kind, payload).unwrap();
            self.digests.push(self.reference.present_digest());
        }
    }

    pub fn is_right(&self, machine: &StateMachine) -> bool {
        self.digests.get(machine.applied() as usize) == Some(&machine.present_digest())
    }

    pub fn is_healthy(&self, at: usize) -> bool {
        let is_intact = |machine: &StateMachine| self.is_right(machine) && machine.verify().is_ok();
        self.replica(at).is_some_and(|one| !one.has_wrong_state() && is_intact(one.machine()))
            && !self.record(at).outvoted
    }

    pub fn are_all_healthy(&self) -> bool {
        (0..self.nodes.len()).all(|at| self.is_healthy(at))
    }

    fn start_checks(&mut self, at: usize) {
        let incarnation = self.cluster.machines[at].incarnation;
        if self.nodes[at].threads.incarnation == incarnation {
            return;
        }
        self.nodes[at].threads = Threads { incarnation, ..Threads::default() };
        let mut setup = CheckSetup::new(self.record(at), !self.nodes[at].forbids_repairs);
        setup.interval = Duration::from_millis(400);
        setup.long_replay = 1;
        setup.version.clone_from(&self.nodes[at].version);
        let machine = &mut self.cluster.machines[at];
        if let Some(process) = &mut machine.process {
            process.replica.start_checks(machine.clock.local(self.cluster.now), setup);
        }
    }

    /// Does a random part of the work of a node's other threads, so that a crash can come between any two steps.
    fn work(&mut self, at: usize) {
        let Some(process) = &mut self.cluster.machines[at].process else { return };
        let work = process.replica.take_check_work().unwrap_or_default();
        let node = &mut self.nodes[at];
        if node.lacks_room {
            process.replica.set_state_room(StateRoom { beside_bytes: 0, ..StateRoom::UNLIMITED });
        }
        node.threads.jobs.extend(work.jobs);
        node.threads.report = work.report.or(node.threads.report.take());
        if self.rng.below(3) > 0
            && !(node.pauses_after_drop && process.replica.has_dropped_state())
            && let Some(job) = node.threads.jobs.pop_front()
        {
            let read_log = |first, last| match node.files {
                Files::Unreadable => Err("the log is damaged".to_owned()),
                _ => process.reader.read(first, last, 500).map_err(|error| error.to_string()),
            };
            let answer =
                job.carry_out(&mut FaultyFiles(&mut process.worker, node.files, &mut node.threads.fetched), &read_log);
            self.cluster.input(at, answer).unwrap();
        }
        if let Some(wanted) = work.fetch {
            self.nodes[at].fetches += 1;
            self.nodes[at].threads.fetch = Some((wanted, self.cluster.now + FETCH_TIMEOUT));
            self.ask(self.cluster.peer_machine(at, wanted.from), RequestBody::Snapshot { at_least: wanted.at_least });
        }
        self.end_fetch(at);
        if self.rng.coin() {
            self.deliver_reports(at);
        }
    }

    fn are_connected(&self, one: usize, other: usize) -> bool {
        let network = &self.cluster.network;
        one != other && self.replica(other).is_some() && network.is_open((one, other)) && network.is_open((other, one))
    }

    fn end_fetch(&mut self, at: usize) {
        let Some((wanted, deadline)) = self.nodes[at].threads.fetch else { return };
        let from = self.cluster.peer_machine(at, wanted.from);
        let newest = self.snapshots(from, "snapshots").pop().filter(|loaded| loaded.meta.last.index >= wanted.at_least);
        let newest = newest.filter(|_| self.are_connected(at, from));
        if newest.is_some() || self.cluster.now >= deadline {
            self.nodes[at].threads.fetch = None;
            let meta = newest.as_ref().map(|loaded| loaded.meta.clone());
            self.nodes[at].threads.fetched = newest;
            self.cluster.input(at, wanted.answer(meta.ok_or("no answer".to_owned()))).unwrap();
        }
    }

    fn deliver_reports(&mut self, at: usize) {
        let peers = (0..self.nodes.len()).filter(|other| self.are_connected(at, *other));
        let report =
            |peer: usize| Some((self.cluster.machines[peer].id, Some(self.nodes[peer].threads.report.clone()?)));
        let reports: BTreeMap<_, _> = peers.filter_map(report).collect();
        if reports != self.nodes[at].threads.heard {
            self.nodes[at].threads.heard.clone_from(&reports);
            self.cluster.input(at, CheckInput::reports(reports)).unwrap();
        }
    }

    /// Sends a request, and ignores its answer.
    pub fn ask(&mut self, at: usize, ask: RequestBody) {
        self.connections.push(self.cluster.send_single(FIRST + at, at, ask));
    }

    fn write(&mut self, encode: impl Fn(&mut BytesMut)) {
        let mut command = BytesMut::new();
        encode(&mut command);
        self.ask(self.cluster.leader().unwrap_or(0), RequestBody::Write(command.freeze()));
    }

    pub fn incr(&mut self) {
        self.write(|out| encode_command(&Command { key: COUNTER.to_vec(), operation: Operation::Incr { by: 2 } }, out));
    }

    /// Writes what will be damaged, and waits until all nodes have it in a snapshot.
    pub fn prepare(&mut self) {
        self.until("a leader", |world| world.cluster.leader().is_some() && world.reference.applied() > 1);
        self.incr();
        let user = StoreRequest::ChangeUsers(UserChange::AddUser { name: "reader".to_owned(), hash: None });
        self.write(|out| encode_store_request(&user, out));
        self.write(|out| {
            encode_store_request(&StoreRequest::GrantLease { id: LeaseId(1), ttl_ms: 15_000 }, out);
            append_session(SessionTag { session: SessionId(1), serial: 1, awaited_from: 1, opened_ms: 0 }, out);
        });
        self.pass(1);
        let at_least = self.cluster.checkers.committed();
        (0..self.nodes.len()).for_each(|at| self.ask(at, RequestBody::Snapshot { at_least }));
        self.pass(2);
    }

    /// Returns false if the node is down, or has nothing of this kind.
    pub fn damage(&mut self, at: usize, damage: InjectedDamage) -> bool {
        let Some(process) = &mut self.cluster.machines[at].process else { return false };
        let machine = process.replica.machine();
        let is_prepared = machine.map().get(COUNTER).is_some() && machine.sessions().get(SessionId(1)).is_some();
        let is_damaged = is_prepared && process.replica.inject(damage, 0);
        self.nodes[at].was_damaged |= is_damaged;
        is_damaged
    }

    pub fn restart(&mut self, at: usize) {
        self.cluster.kill(at);
        self.cluster.plan_start(at, ROUND);
        self.until("a start", |world| world.replica(at).is_some());
    }

    pub fn record(&self, at: usize) -> CheckRecord {
        check_record::read(&self.cluster.machines[at].disk, &data_dir()).unwrap_or_default()
    }

    /// The snapshots in a folder of the data directory, the oldest first. All must be readable.
    pub fn snapshots(&self, at: usize, folder: &str) -> Vec<Loaded> {
        let disk = &self.cluster.machines[at].disk;
        let is_wanted = |path: &String| path.ends_with(".snap") && Path::new(path).starts_with(data_dir().join(folder));
        let read = |path: String| snapshot_file::inspect_on(disk, Path::new(&path)).unwrap().1;
        let mut all: Vec<Loaded> = disk.files().into_iter().filter(is_wanted).map(read).collect();
        all.sort_by_key(|loaded| loaded.meta.last.index);
        all
    }

    fn problems(&self, at: usize) -> Vec<raftctl_kv::api::problems::Problem> {
        let now = self.cluster.machines[at].clock.local(self.cluster.now);
        self.replica(at).map(|replica| replica.check_problems(now)).unwrap_or_default()
    }

    pub fn reports(&self, at: usize, code: &str) -> bool {
        self.problems(at).iter().any(|problem| problem.code.as_str() == code)
    }

    pub fn facts(&self, at: usize) -> raftctl_kv::api::CheckFacts {
        let now = self.cluster.machines[at].clock.local(self.cluster.now);
        self.replica(at).and_then(|replica| replica.status(now).checks).unwrap_or_default()
    }

    pub fn describe(&self) -> String {
        let problems = (0..self.nodes.len()).flat_map(|at| self.problems(at)).map(|problem| problem.message);
        let right: Vec<_> = (0..self.nodes.len()).map(|at| Some(self.is_right(self.replica(at)?.machine()))).collect();
        format!(
            "seed {} at {:?}, right states {right:?}: {:?}",
            self.cluster.plan.seed,
            self.cluster.now,
            problems.collect::<Vec<_>>()
        )
    }
}

fn data_dir() -> PathBuf {
    layout::data_dir(Path::new(DIRECTORY))
}
