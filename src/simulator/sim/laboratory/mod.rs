//! A cluster that a learner breaks: real replicas and journals, whose time goes on only as far as the caller says.
//!
//! Nothing fails here by chance. Orders are noted with their times, so the same cluster can begin again and go the same
//! way up to any moment, also without one of Raft's rules.

mod orders;
mod past;

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use serde::{Deserialize, Serialize};

pub use self::orders::{InjectedFault, LoggedEntry, Order, Outcome, rules_without};
use raftctl_kv::api::{Consistency, Query, RequestBody};
use raftctl_kv::codec::entry::encode_command;
use raftctl_kv::codec::{RecordHeader, Settings};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::{Change, ENTRY_VERSION_NEWEST, Goal, Index, NodeId, Rules, Time};
use raftctl_replica::{Input, Limits};
use raftctl_story::{Header, NodeEvent, RECORDS_MAX, Record, Recorder, State, Story};

use self::orders::{describe, outcome};
use self::past::Past;
use super::checkers::Checked;
use super::network::Link;
use super::plan::{Plan, RunOptions, Workload};
use super::process::endpoint_of;
use super::stories::{broken, names};
use super::world::{MORE_AFTER, SimEvent, SimulatedCluster, TransportReport};

/// Maximum number of nodes of a laboratory.
pub const LABORATORY_NODES_MAX: usize = 9;

/// Time for which links or a disk are slow.
const FAULT_SPAN: Duration = Duration::from_secs(30);

const LATE: Duration = Duration::from_millis(80);
const LOSS_PER_MILLION: u32 = 200_000;

/// Factor by which a slow disk takes longer than `DISK_LATENCY`.
const SLOWNESS: u32 = 80;
const DISK_LATENCY: Duration = Duration::from_millis(1);

/// Time for which a client waits for an answer.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// Time in which restored nodes start.
const RESTART_SPAN: Duration = Duration::from_millis(20);

/// Longest time that `elect` lets pass, and its steps.
const ELECTION_MAX: Duration = Duration::from_secs(20);
const ELECTION_STEP: Duration = Duration::from_millis(500);

/// Number of the newest records that a new page gets with all messages.
const RECENT_RECORDS: usize = 8_000;

/// Delay until other nodes learn from the operating system that a process has ended.
const END_REPORT_DELAY: Duration = Duration::from_millis(1);

/// How a laboratory begins.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Beginning {
    pub seed: u64,
    pub nodes: u64,
    #[serde(default)]
    pub options: Options,
}

/// Settings of the nodes, as lessons need them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    pub election_timeout_ms: u64,
    pub pre_vote: bool,
    pub check_quorum: bool,
    /// Number of entries after which nodes take a snapshot, and that they keep before it.
    pub snapshot_every: u64,
    pub retain_entries: u64,
}

impl Default for Options {
    fn default() -> Options {
        let (settings, limits) = (Settings::default(), Limits::default());
        Options {
            election_timeout_ms: settings.election_timeout.as_millis() as u64,
            pre_vote: settings.pre_vote,
            check_quorum: settings.check_quorum,
            snapshot_every: limits.snapshot_every_entries,
            retain_entries: limits.retain_entries,
        }
    }
}

impl Beginning {
    pub fn new(seed: u64, nodes: u64) -> Beginning {
        Beginning { seed, nodes, options: Options::default() }
    }

    /// A world in which nothing fails by itself, and in which only the learner's clients ask.
    fn plan(&self, rules: Rules) -> Plan {
        let nodes = self.nodes.clamp(1, LABORATORY_NODES_MAX as u64);
        let run = RunOptions { nodes: Some(nodes), rules, ..RunOptions::default() };
        let mut plan = Plan::of(self.seed, &run);
        plan.faults.clear();
        (plan.workload, plan.lag_max) = (Workload::default(), Duration::ZERO);
        (plan.has_program, plan.has_wrong_copies) = (false, false);
        plan.entry_version = ENTRY_VERSION_NEWEST;
        let Options { pre_vote, check_quorum, .. } = self.options;
        let election_timeout = Duration::from_millis(self.options.election_timeout_ms.clamp(100, 10_000));
        let heartbeat_interval = election_timeout / 10;
        plan.settings =
            Settings { election_timeout, heartbeat_interval, pre_vote, check_quorum, ..Settings::default() };
        let usual = Limits::default();
        let is_usual = self.options.retain_entries == usual.retain_entries;
        let retain_entries_max = if is_usual { usual.retain_entries_max } else { self.options.retain_entries };
        plan.limits = Limits {
            snapshot_every_entries: self.options.snapshot_every,
            retain_entries: self.options.retain_entries,
            retain_entries_max,
            ..usual
        };
        let network = &mut plan.network;
        (network.latency_min, network.latency_max) = (Duration::from_micros(400), Duration::from_millis(2));
        (network.loss_per_million, network.duplicate_per_million) = (0, 0);
        (network.late_per_million, network.corrupt_per_million, network.is_ordered) = (0, 0, true);
        (plan.disk.latency_min, plan.disk.latency_max) = (DISK_LATENCY, DISK_LATENCY);
        (plan.disk.torn_per_million, plan.disk.segment_size_bytes) = (0, 1 << 20);
        plan
    }
}

/// Nodes that one node does not reach, and those that it does not hear.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct CutLinks {
    to: BTreeSet<usize>,
    from: BTreeSet<usize>,
}

/// A request of a learner's client that waits for its answer.
#[derive(Debug)]
struct OpenRequest {
    ticket: u64,
    /// The value that it writes; none for a read.
    written: Option<String>,
}

/// A running laboratory.
pub struct Laboratory {
    beginning: Beginning,
    rules: Rules,
    /// What the nodes had on their disks when they began, if they go on from a saved story.
    past: Option<Past>,
    world: SimulatedCluster,
    /// Everything that was ordered so far, with its time.
    orders: Vec<(Time, Order)>,
    cuts: Vec<CutLinks>,
    /// The ends of slow links and disks, by node.
    slow_until: BTreeMap<usize, Time>,
    open: BTreeMap<usize, OpenRequest>,
    outcomes: Vec<(u64, Outcome)>,
    /// Whether a promise of Raft was broken. The nodes stand still from then on.
    is_broken: bool,
}

impl Laboratory {
    pub fn new(beginning: Beginning) -> Laboratory {
        Laboratory::with(beginning, Rules::sound(), None)
    }

    /// Goes on from a moment of a saved story, as far as that says how it was.
    ///
    /// # Errors
    /// The story does not have the logs of the nodes, or too many nodes.
    pub fn continued(story: &Story, at_us: u64, seed: u64) -> Result<Laboratory, String> {
        let past = Past::of(story, at_us)?;
        let beginning = Beginning::new(seed, past.nodes.len() as u64);
        Ok(Laboratory::with(beginning, Rules::sound(), Some(past)))
    }

    fn with(beginning: Beginning, rules: Rules, past: Option<Past>) -> Laboratory {
        let mut world = SimulatedCluster::new(beginning.plan(rules), false);
        world.learner = Some(Vec::new());
        let title = if past.is_some() { "Going on" } else { "A new cluster" };
        let mut header = Header::new(title, "simulation", "us");
        (header.without, header.nodes) = (names(rules), world.names());
        world.trace.story = Some(Box::new(Recorder::new(header)));
        let mut laboratory = Laboratory {
            cuts: vec![CutLinks::default(); world.machines.len()],
            beginning,
            rules,
            past,
            world,
            orders: Vec::new(),
            slow_until: BTreeMap::new(),
            open: BTreeMap::new(),
            outcomes: Vec::new(),
            is_broken: false,
        };
        if let Some(past) = laboratory.past.clone() {
            past.restore(&mut laboratory.world);
            for (at, node) in past.nodes.iter().enumerate() {
                if let Some(state) = node.shown(laboratory.world.name(at)) {
                    laboratory.recorder().look(0, state);
                }
                laboratory.cuts[at] = CutLinks { to: node.cut.clone(), from: node.deaf.clone() };
                if laboratory.cuts[at] != CutLinks::default() {
                    laboratory.note_cuts(at);
                }
            }
            laboratory.update_links();
        }
        laboratory.world.note_states();
        laboratory
    }

    /// The same cluster with the same orders up to a moment, with these rules.
    #[must_use]
    pub fn again(&self, until: Time, rules: Rules) -> Laboratory {
        Laboratory::with(self.beginning.clone(), rules, self.past.clone()).after(&self.orders, until)
    }

    /// A new cluster that has got these orders at their times, up to a moment.
    pub fn replayed(beginning: Beginning, rules: Rules, orders: &[(Time, Order)], until: Time) -> Laboratory {
        Laboratory::with(beginning, rules, None).after(orders, until)
    }

    fn after(mut self, orders: &[(Time, Order)], until: Time) -> Laboratory {
        for (at, order) in orders.iter().take_while(|(at, _)| *at <= until) {
            self.run_until(*at);
            self.order(order.clone());
        }
        self.run_until(until);
        self
    }

    /// What `replayed` needs to make this cluster; none if it goes on from a saved story.
    pub fn origin(&self) -> Option<(&Beginning, &[(Time, Order)])> {
        self.past.is_none().then_some((&self.beginning, &self.orders))
    }

    /// Lets the node that led in the saved story ask for votes, since a restart has ended its leadership.
    fn campaign_as_before(&mut self) {
        let Some(leader) = self.past.as_ref().and_then(|past| past.leader) else { return };
        let node = self.world.name(leader);
        self.run_until(self.world.now + RESTART_SPAN);
        self.order(Order::Fault { node, fault: InjectedFault::Campaign });
    }

    pub fn now(&self) -> Time {
        self.world.now
    }

    pub fn rules(&self) -> Rules {
        self.rules
    }

    /// Lets time go on until a node leads, and for a moment more.
    pub fn elect(&mut self) {
        self.campaign_as_before();
        let start = self.world.now;
        while self.world.leader().is_none() && self.world.now < start + ELECTION_MAX {
            self.run_until(self.world.now + ELECTION_STEP);
        }
        self.run_until(self.world.now + 2 * ELECTION_STEP);
    }

    pub fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Lets time go on.
    pub fn run_until(&mut self, until: Time) {
        while !self.is_broken {
            let next = self.world.queue.next_time().filter(|next| *next <= until);
            let now = next.unwrap_or(until);
            self.end_faults(now);
            if next.is_none() {
                break;
            }
            let done = self.world.step();
            self.take(done);
            self.take_answers();
        }
        self.world.now = self.world.now.max(until);
    }

    /// Carries out an order now. Returns its number, under which `take_outcomes` has its outcome later.
    pub fn order(&mut self, order: Order) -> u64 {
        self.orders.push((self.world.now, order.clone()));
        let ticket = self.orders.len() as u64;
        if let Some(outcome) = self.carry_out(order, ticket) {
            self.outcomes.push((ticket, outcome));
        }
        self.take_answers();
        self.world.note_states();
        ticket
    }

    /// The outcomes of orders since the last call.
    pub fn take_outcomes(&mut self) -> Vec<(u64, Outcome)> {
        core::mem::take(&mut self.outcomes)
    }

    fn recorder(&mut self) -> &mut Recorder {
        self.world.trace.story.as_mut().expect("a laboratory always records")
    }

    pub fn header(&mut self) -> &Header {
        &self.recorder().header
    }

    /// The known states of all nodes.
    pub fn states(&mut self) -> Vec<State> {
        let names = self.world.names();
        names.iter().filter_map(|name| self.recorder().state(name).cloned()).collect()
    }

    /// Everything so far, but without the messages of long ago, and the place after it.
    pub fn beginning(&mut self) -> (Vec<String>, u64) {
        let recent = self.recorder().place_for_new_reader(RECENT_RECORDS);
        let (mut past, after) = self.lines_from(0, usize::try_from(recent).unwrap_or(RECORDS_MAX));
        // The oldest records may be gone, and then later ones come in their place.
        past.truncate(past.len().saturating_sub(usize::try_from(after.saturating_sub(recent)).unwrap_or(RECORDS_MAX)));
        let is_message =
            |line: &String| ["sent", "got", "lost"].iter().any(|is| line.contains(&format!(r#""is":"{is}""#)));
        let mut lines: Vec<String> = past.into_iter().filter(|line| !is_message(line)).collect();
        let (newest, next) = self.lines_from(recent, RECORDS_MAX);
        lines.extend(newest);
        (lines, next)
    }

    /// Records from `place` on, at most `most`, and the place after them.
    pub fn lines_from(&mut self, place: u64, most: usize) -> (Vec<String>, u64) {
        let (lines, next) = self.recorder().lines_from(place, most);
        (lines.map(str::to_owned).collect(), next)
    }

    /// The story so far.
    pub fn story(&mut self) -> Story {
        self.recorder().clone().finish()
    }

    /// An entry in the log of a node.
    ///
    /// # Errors
    /// Why there is none, as a sentence.
    pub fn entry(&self, node: &str, index: u64) -> Result<LoggedEntry, String> {
        let missing = || format!("The log of {node} does not have entry {index} on its disk.");
        let at = self.place(node)?;
        let process = self.world.machines[at].process.as_ref().ok_or_else(|| format!("{node} is down."))?;
        let records = process.reader.read(Index(index), Index(index), 1).map_err(|_| missing())?;
        let header = RecordHeader::read(&records, Index(index)).map_err(|_| missing())?;
        let payload = &records[header.total_bytes() - header.length_bytes as usize..header.total_bytes()];
        Ok(LoggedEntry {
            index,
            term: header.id.term.0,
            kind: header.kind.word(),
            says: describe(header.kind, payload),
            payload_bytes: header.length_bytes,
        })
    }

    fn place(&self, node: &str) -> Result<usize, String> {
        let found = (0..self.world.machines.len()).find(|at| self.world.name(*at) == node);
        found.ok_or_else(|| format!("There is no node called {node:?}."))
    }

    fn places(&self, nodes: &[String]) -> Result<Vec<usize>, String> {
        nodes.iter().map(|node| self.place(node)).collect()
    }

    /// Notes a broken promise, after which the nodes stand still.
    fn take(&mut self, done: Checked) {
        if let Err(violation) = done {
            self.is_broken = true;
            let now = self.world.now;
            self.world.trace.note(now, || broken(&violation));
        }
    }

    /// Carries out an order. None if its outcome comes later.
    fn carry_out(&mut self, order: Order, ticket: u64) -> Option<Outcome> {
        if self.is_broken {
            return Some(Outcome::refused("the nodes stand still, because they have violated an invariant"));
        }
        let is_request = matches!(order, Order::Write { .. } | Order::Read { .. });
        let done = if is_request { self.request(order, ticket) } else { self.change(order) };
        match done {
            Ok(()) => (!is_request).then(Outcome::done),
            Err(says) => Some(Outcome::refused(says)),
        }
    }

    /// Carries out an order that needs no answer of a node.
    fn change(&mut self, order: Order) -> Result<(), String> {
        match order {
            Order::Write { .. } | Order::Read { .. } => unreachable!("`request` handles them"),
            Order::Join => self.join()?,
            Order::Transfer { node } => {
                let to = self.world.machines[self.running(&node)?].id;
                let leader = self.world.leader().ok_or("nobody leads")?;
                self.world.ask_transfer(leader, Some(to));
            }
            Order::Kill { node } => self.kill(&node)?,
            Order::Start { node } => {
                let at = self.place(&node)?;
                if self.world.machines[at].is_up() {
                    return Err(format!("{node} runs already"));
                }
                self.world.plan_start(at, MORE_AFTER);
            }
            Order::Pause { node } => {
                let at = self.running(&node)?;
                self.world.machines[at].paused_until = Time(u64::MAX);
                self.world.note_fault("pause", Some(at), "was paused");
            }
            Order::Resume { node } => {
                let at = self.running(&node)?;
                self.world.machines[at].paused_until = self.world.now;
                self.world.queue.push(self.world.now, SimEvent::Resume { at });
            }
            Order::Restart { node } => {
                let at = self.running(&node)?;
                let done = self.world.strike_restart(at);
                self.take(done);
            }
            Order::Isolate { node } => {
                let at = self.place(&node)?;
                let others = (0..self.cuts.len()).filter(|other| *other != at).collect();
                self.cut(&[at], &others, false);
            }
            Order::Cut { node, from, one_way } => {
                let (at, from) = (self.place(&node)?, self.place(&from)?);
                self.cut(&[at], &BTreeSet::from([from]), one_way);
            }
            Order::Split { nodes, from } => {
                let (nodes, from) = (self.places(&nodes)?, self.places(&from)?);
                self.cut(&nodes, &from.into_iter().collect(), false);
            }
            Order::Fault { node, fault } => self.fault(&node, fault)?,
            Order::Heal { node } => {
                let places = match node {
                    Some(node) => vec![self.place(&node)?],
                    None => (0..self.cuts.len()).collect(),
                };
                places.into_iter().for_each(|at| self.heal(at));
            }
        }
        Ok(())
    }

    /// Lets a client write or read. The outcome comes later.
    fn request(&mut self, order: Order, ticket: u64) -> Result<(), String> {
        match order {
            Order::Write { node, key, value, timeout_ms } => {
                let mut bytes = BytesMut::new();
                let operation = match &value {
                    Some(value) => Operation::Put { value: value.clone().into_bytes() },
                    None => Operation::Incr { by: 1 },
                };
                encode_command(&Command { key: key.into_bytes(), operation }, &mut bytes);
                let written = Some(value.unwrap_or_default());
                self.ask(
                    node.as_deref(),
                    RequestBody::Write(bytes.freeze()),
                    OpenRequest { ticket, written },
                    timeout_ms,
                )
            }
            Order::Read { node, key, stale, timeout_ms } => {
                let query = Query::Get { key: key.into_bytes() };
                let consistency = if stale { Consistency::Stale } else { Consistency::Linearizable };
                let ask = RequestBody::Read { query, consistency, at_least: Index(0) };
                self.ask(node.as_deref(), ask, OpenRequest { ticket, written: None }, timeout_ms)
            }
            _ => unreachable!("`change` handles it"),
        }
    }

    fn running(&self, node: &str) -> Result<usize, String> {
        let at = self.place(node)?;
        if self.world.machines[at].is_up() { Ok(at) } else { Err(format!("{node} is down")) }
    }

    fn kill(&mut self, node: &str) -> Result<(), String> {
        let at = self.running(node)?;
        let world = &mut self.world;
        world.note_fault("kill", Some(at), "was killed");
        world.kill(at);
        world.machines[at].paused_until = world.now;
        let id = world.machines[at].id;
        for other in 0..world.machines.len() {
            if world.machines[other].is_up() && world.network.is_open((at, other)) {
                let report = TransportReport::ProcessEnded(id);
                let incarnation = world.machines[other].incarnation;
                let due = world.now + END_REPORT_DELAY + world.plan.network.latency_max;
                world.queue.push(due, SimEvent::TransportReport { at: other, incarnation, report });
            }
        }
        Ok(())
    }

    /// Cuts what these nodes say to others, and unless `one_way`, also what they hear from them.
    fn cut(&mut self, nodes: &[usize], others: &BTreeSet<usize>, one_way: bool) {
        for at in nodes {
            let others = others.iter().copied().filter(|other| other != at);
            self.cuts[*at].to.extend(others.clone());
            if !one_way {
                self.cuts[*at].from.extend(others);
            }
            self.note_cuts(*at);
        }
        self.update_links();
    }

    fn note_cuts(&mut self, at: usize) {
        let names = |places: &BTreeSet<usize>| places.iter().map(|one| self.world.name(*one)).collect::<Vec<_>>();
        let (to, from) = (names(&self.cuts[at].to), names(&self.cuts[at].from));
        let event = NodeEvent::links(from, to, self.cuts.len() - 1);
        self.note_change(at, event);
    }

    /// Records an event of a node, and the change of its state that follows from it.
    fn note_change(&mut self, at: usize, event: NodeEvent) {
        let (now_us, name) = (self.world.now.0 / 1_000, self.world.name(at));
        let record = Record::of(now_us, &name, event);
        if let Some(mut state) = State::changes_by(&record) {
            state.up = None;
            self.recorder().look(now_us, state);
        }
        self.recorder().add(record);
    }

    /// Opens and closes the links of the network as `cuts` says.
    fn update_links(&mut self) {
        let all = (0..self.cuts.len()).flat_map(|from| (0..self.cuts.len()).map(move |to| (from, to)));
        for link in all.filter(|(from, to)| from != to) {
            let (from, to): Link = link;
            let is_cut = self.cuts[from].to.contains(&to) || self.cuts[to].from.contains(&from);
            match (is_cut, self.world.network.is_open(link)) {
                (true, true) => self.world.network.cut(&[link]),
                (false, false) => self.world.network.mend(&[link]),
                _ => {}
            }
        }
    }

    fn heal(&mut self, at: usize) {
        if self.cuts[at] != CutLinks::default() {
            self.cuts[at] = CutLinks::default();
            self.note_cuts(at);
            self.update_links();
        }
        if self.slow_until.remove(&at).is_some() {
            self.end_fault(at);
        }
    }

    fn fault(&mut self, node: &str, fault: InjectedFault) -> Result<(), String> {
        let at = self.running(node)?;
        let peers: Vec<String> = self.world.names().into_iter().filter(|name| name != node).collect();
        let event = match fault {
            InjectedFault::Campaign => {
                let done = self.world.input(at, Input::Campaign);
                self.take(done);
                return Ok(());
            }
            InjectedFault::Late => {
                self.world.network.disturb(at, Some(LATE), None);
                NodeEvent::Late { ms: LATE.as_millis() as u64, peers, are_all: true }
            }
            InjectedFault::Loss => {
                self.world.network.disturb(at, None, Some(LOSS_PER_MILLION));
                NodeEvent::Loss { per_million: LOSS_PER_MILLION, peers, are_all: true }
            }
            InjectedFault::SlowDisk => {
                self.world.machines[at].slowness = SLOWNESS;
                NodeEvent::SlowDisk { ms: (DISK_LATENCY * SLOWNESS).as_millis() as u64 }
            }
        };
        self.slow_until.insert(at, self.world.now + FAULT_SPAN);
        self.note_change(at, event);
        Ok(())
    }

    fn end_faults(&mut self, now: Time) {
        let ended: Vec<usize> = self.slow_until.iter().filter(|(_, end)| **end <= now).map(|(at, _)| *at).collect();
        for at in ended {
            let end = self.slow_until.remove(&at).expect("it was just found");
            self.world.now = self.world.now.max(end);
            self.end_fault(at);
        }
    }

    fn end_fault(&mut self, at: usize) {
        self.world.machines[at].slowness = 1;
        self.world.network.disturb(at, Some(Duration::ZERO), Some(0));
        self.note_change(at, NodeEvent::FullSpeed);
    }

    /// Adds a machine, and asks the leader to make it a member.
    fn join(&mut self) -> Result<(), String> {
        let leader = self.world.leader().ok_or("nobody leads, so no node can join")?;
        if self.world.machines.len() >= LABORATORY_NODES_MAX {
            return Err(format!("there are {LABORATORY_NODES_MAX} nodes already"));
        }
        let at = self.world.add_machine();
        self.world.plan_start(at, MORE_AFTER);
        self.cuts.push(CutLinks::default());
        let names = self.world.names();
        self.recorder().header.nodes = names;
        let member = self.world.machines[at].member();
        let done =
            self.world.ask_change(leader, Change::AddLearner { member, goal: Goal::Voter, invitation: None }, None);
        self.take(done);
        Ok(())
    }

    /// Sends a request from a new client, as each command of raftctl does.
    fn ask(
        &mut self,
        node: Option<&str>,
        ask: RequestBody,
        open: OpenRequest,
        timeout_ms: Option<u64>,
    ) -> Result<(), String> {
        let pinned = node.map(|node| self.place(node)).transpose()?;
        let client = usize::try_from(open.ticket).expect("orders are few");
        self.open.insert(client, open);
        let timeout = timeout_ms.map_or(ANSWER_TIMEOUT, Duration::from_millis);
        let done = self.world.ask_as_learner(client, pinned, ask, timeout);
        self.take(done);
        Ok(())
    }

    fn take_answers(&mut self) {
        let heard = self.world.learner.as_mut().map(core::mem::take).unwrap_or_default();
        for (client, completion) in heard {
            if let Some(OpenRequest { ticket, written }) = self.open.remove(&client) {
                self.outcomes.push((ticket, outcome(completion, written)));
            }
        }
    }
}

impl SimulatedCluster {
    /// A new client makes one call: to any node, or only to this one.
    fn ask_as_learner(&mut self, client: usize, pinned: Option<usize>, ask: RequestBody, timeout: Duration) -> Checked {
        let pinned: Option<NodeId> = pinned.map(|at| self.machines[at].id);
        let known = self.machines.iter().filter(|machine| pinned.is_none_or(|id| machine.id == id));
        let endpoints = known.map(|machine| endpoint_of(machine.member())).collect();
        self.client_links.start(client, endpoints, pinned, self.now, &mut self.client_rng);
        // Writes have a session, so that a repeated one counts once.
        if matches!(ask, RequestBody::Write(_)) {
            self.client_links.router(client).open_session();
        }
        self.call(client, 1, ask, None, timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(nodes: u64) -> (Laboratory, String) {
        let mut laboratory = Laboratory::new(Beginning::new(7, nodes));
        laboratory.run_until(Time::from_millis(5_000));
        let leader = leader(&mut laboratory).expect("nothing is broken");
        (laboratory, leader)
    }

    fn leader(laboratory: &mut Laboratory) -> Option<String> {
        let states = laboratory.story().states_at(u64::MAX);
        let leads = |state: &&State| state.up == Some(true) && state.role.as_deref() == Some("leader");
        states.values().filter(leads).max_by_key(|state| state.term).map(|state| state.node.clone())
    }

    fn run(laboratory: &mut Laboratory, order: Order) -> Outcome {
        let ticket = laboratory.order(order);
        let until = laboratory.now() + ANSWER_TIMEOUT + ANSWER_TIMEOUT;
        while laboratory.now() < until {
            let next = laboratory.now() + Duration::from_millis(100);
            laboratory.run_until(next);
            if let Some((_, outcome)) = laboratory.take_outcomes().into_iter().find(|(one, _)| *one == ticket) {
                return outcome;
            }
        }
        panic!("order {ticket} has no outcome")
    }

    fn write(value: &str) -> Order {
        Order::Write { node: None, key: "colour".to_owned(), value: Some(value.to_owned()), timeout_ms: None }
    }

    fn read(node: &str) -> Order {
        Order::Read { node: Some(node.to_owned()), key: "colour".to_owned(), stale: false, timeout_ms: None }
    }

    #[test]
    fn a_write_survives_its_leader_and_is_read_from_the_next_one() {
        let (mut laboratory, first) = started(3);
        let written = run(&mut laboratory, write("green"));
        assert!(written.ok, "{written:?}");
        assert_eq!(laboratory.entry(&first, written.revision.unwrap()).unwrap().says, "put colour = green");
        assert!(run(&mut laboratory, Order::Kill { node: first.clone() }).ok);
        let later = laboratory.now() + Duration::from_secs(5);
        laboratory.run_until(later);
        let second = leader(&mut laboratory).expect("two of three nodes run");
        assert_ne!(second, first);
        assert_eq!(run(&mut laboratory, read(&second)).value.as_deref(), Some("green"));
    }

    #[test]
    fn a_leader_that_is_cut_off_takes_no_writes_until_it_is_healed() {
        let (mut laboratory, first) = started(3);
        assert!(run(&mut laboratory, Order::Isolate { node: first.clone() }).ok);
        assert!(run(&mut laboratory, write("blue")).ok, "two of three nodes are a majority");
        let refused = run(&mut laboratory, read(&first));
        assert!(refused.says.contains("no effect"), "{refused:?}");
        run(&mut laboratory, Order::Heal { node: None });
        assert_eq!(run(&mut laboratory, read(&first)).value.as_deref(), Some("blue"));
    }

    #[test]
    fn the_same_happens_again_and_a_node_can_join_or_lead_on_request() {
        let (mut laboratory, first) = started(3);
        assert!(run(&mut laboratory, Order::Join).ok);
        let other = ["n1", "n2", "n3"].into_iter().find(|name| *name != first).unwrap().to_owned();
        assert!(run(&mut laboratory, Order::Transfer { node: other.clone() }).ok);
        let later = laboratory.now() + Duration::from_secs(5);
        laboratory.run_until(later);
        assert_eq!(leader(&mut laboratory), Some(other));
        assert!(laboratory.story().to_string().contains("voters (n1 n2 n3 n4)"), "n4 has joined");
        let mut again = laboratory.again(laboratory.now(), Rules::sound());
        assert_eq!(again.story().to_string(), laboratory.story().to_string());
    }

    #[test]
    fn nodes_go_on_from_a_saved_story_with_their_logs() {
        let (mut laboratory, first) = started(5);
        for value in ["green", "blue"] {
            assert!(run(&mut laboratory, write(value)).ok);
        }
        run(&mut laboratory, Order::Kill { node: first.clone() });
        let later = laboratory.now() + Duration::from_secs(5);
        laboratory.run_until(later);
        let second = leader(&mut laboratory);
        let saved = Story::read(&laboratory.story().to_string()).unwrap();
        let mut continued = Laboratory::continued(&saved, u64::MAX, 3).unwrap();
        continued.elect();
        assert_eq!(leader(&mut continued), second, "it led before");
        let (before, now) = (saved.states_at(u64::MAX), continued.story().states_at(u64::MAX));
        assert_eq!((now[&first].up, &now[&first].runs), (Some(false), &before[&first].runs));
        let second = second.unwrap();
        assert!(now[&second].runs.as_ref().unwrap().starts_with(before[&second].runs.as_ref().unwrap()));
        assert!(run(&mut continued, write("red")).ok);
        assert!(!continued.is_broken());
    }
}
