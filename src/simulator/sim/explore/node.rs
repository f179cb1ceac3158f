//! One node of a small world, and its reaction to an input, which depends on the node and the input alone.
//!
//! A node is the real core with its disk and its clock. Its messages go into a list; `state` decides where they arrive.
//! Two nodes with the same fingerprint behave alike, so each reaction is computed only once.

use core::hash::Hash;
use core::time::Duration;
use std::sync::Arc;

use raftctl_raft::{
    Change, Config, Core, Created, Effects, EntriesMeta, Envelope, HardState, Index, LogId, Member, Message,
    NOOP_LENGTH_BYTES, NodeId, Options, ReadOutcome, Recovered, Role, Setup, StorageId, Term, Time, WitnessAnswer,
    WitnessRequest, WitnessSeen, Write, WriteSeq,
};

use super::Bounds;
use super::bounds::ELECTION_TIMEOUT;
use super::fingerprint::Fingerprinter;
use super::witness::{ADDRESS, SHARED_ID};
use crate::sim::script::checks::{CoreView, View, Violation};
use crate::sim::script::disk::{Disk, PendingWrite};
use crate::sim::script::show::{self, TraceLine};

/// Time that every clock shows at first. The cores start at time zero, so by then no promise of an earlier start keeps
/// them from voting.
const CLOCK_START: Time = Time::from_millis(1_000_000);

/// Longer than a node ever waits before its next request to the witness.
const PAUSE: Duration = Duration::from_secs(60);

/// Maximum number of times that a core is drained after one input.
const DRAINS_MAX: usize = 16;

/// Facts that all nodes of a world share.
pub(super) struct ExploredCluster {
    pub bounds: Bounds,
    pub options: Options,
    /// The configuration in the bootstrap entry.
    pub config: Arc<Config>,
    /// Changes that operators may ask for.
    pub changes: Vec<Change>,
}

/// One node: its disk, its clock, and its core.
#[derive(Clone)]
pub(super) struct ExploredNode {
    pub id: NodeId,
    pub core: Core,
    pub disk: Disk,
    /// Number of this start.
    pub incarnation: u64,
    pub clock: Time,
    /// What its disk says about the witness.
    pub seen: WitnessSeen,
    /// It was restored from a copy.
    pub is_restored: bool,
    /// The configurations among the entries of its log, in memory and on disk.
    configs: Vec<(LogId, Arc<Config>)>,
}

/// What can happen to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Input {
    /// An election timeout passes.
    Timeout,
    Propose,
    /// The heartbeat interval of a leader passes.
    Beat,
    Read {
        ticket: u8,
    },
    /// An operator asks for one of the world's changes.
    Change {
        choice: u8,
    },
    /// An operator asks for a transfer of leadership to this member.
    Transfer {
        to: u8,
    },
    /// All writes under way become durable.
    Persist,
    /// Power is lost after this many parts of the pending writes, and the node starts again.
    Crash {
        parts: u8,
    },
    /// Power is lost, and the log cannot be read from this entry on: the node starts to recover (R64).
    Damage {
        from: u8,
    },
    /// A moment passes by its clock.
    Pass,
    /// The message of this number arrives.
    Deliver {
        message: u32,
    },
    /// The witness answers this node, or the node gives up its request.
    Witness {
        is_answered: bool,
    },
    /// The witness carries out a swap that its node has given up.
    LateSwap {
        place: u8,
    },
    /// A leader learns that the process of the next node has ended, whether or not that is so.
    Silence,
    /// Much time passes for a leader.
    Stall,
    /// The node starts again from a copy of its disk that lacks the entries from this one on.
    RestoreNode {
        from: u8,
    },
    RestoreWitness,
    /// The share of the witness is mounted or unmounted for this node.
    Remount,
}

/// A node after an input, and what it has sent.
pub(super) struct TurnResult {
    pub node: ExploredNode,
    pub sent: Vec<Envelope>,
    /// Entries that the node made as leader.
    pub created: Vec<LogId>,
    pub reads: Vec<ReadOutcome>,
    /// A write that could have been durable at once was left under way.
    pub used_slow: bool,
}

/// Facts about a node that are needed often, stored beside it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Brief {
    pub role: Role,
    pub term: Term,
    pub durable_term: Term,
    pub pending_parts: u8,
    pub durable_length: u8,
    /// The node has started again or left its first term.
    pub is_touched: bool,
    pub is_recovering: bool,
    /// Index at which the node would now answer a read from its lease.
    pub lease: Option<Index>,
    pub witness_request: Option<WitnessRequest>,
}

/// What an input brings to a node from outside.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Brought<'a> {
    pub message: Option<&'a Envelope>,
    pub answer: Option<WitnessAnswer>,
}

impl ExploredCluster {
    pub(super) fn new(bounds: &Bounds) -> ExploredCluster {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("n{id}"),
            address: String::new(),
            storage: StorageId(u128::from(id)),
        };
        let voters = u64::from(bounds.nodes - bounds.learners);
        let learners = (voters + 1..=u64::from(bounds.nodes)).map(NodeId).collect();
        let mut config = Config::of((1..=u64::from(bounds.nodes)).map(member).collect(), learners);
        if bounds.witness > 0 {
            config.set_witness(ADDRESS, SHARED_ID);
        }
        let config = Arc::new(config);
        let changes = bounds.change.choices(&config);
        let options = Options {
            pre_vote: bounds.pre_vote,
            check_quorum: bounds.check_quorum || bounds.lease_reads,
            lease_reads: bounds.lease_reads,
            election_timeout: ELECTION_TIMEOUT,
            heartbeat_interval: Duration::ZERO,
            idle_heartbeat_interval: Duration::ZERO,
            clock_drift_ppm: bounds.drift_percent * 10_000,
            ..Options::default()
        };
        ExploredCluster { bounds: *bounds, options, config, changes }
    }
}

impl ExploredNode {
    /// A node that holds the bootstrap entry and nothing else.
    pub(super) fn new(world: &ExploredCluster, id: NodeId) -> Result<ExploredNode, Violation> {
        let bootstrap = LogId::new(1, 1);
        let disk = Disk::new(HardState { term: Term(1), vote: None }, vec![bootstrap]);
        let configs = vec![(bootstrap, Arc::clone(&world.config))];
        let started = Time::from_millis(0);
        let core = boot(world, id, 1, &disk, &configs, started)?;
        let (seen, is_restored) = (WitnessSeen::default(), false);
        Ok(ExploredNode { id, core, disk, incarnation: 1, clock: CLOCK_START, seen, is_restored, configs })
    }

    pub(super) fn brief(&self) -> Brief {
        let small = |count: usize| u8::try_from(count).expect("a small world has few entries");
        Brief {
            role: self.core.role(),
            term: self.core.term(),
            durable_term: self.disk.hard_state.term,
            pending_parts: small(self.disk.pending_parts()),
            durable_length: small(self.disk.log.len()),
            is_touched: self.incarnation > 1 || self.core.term() > Term(1),
            is_recovering: self.core.is_recovering(),
            lease: self.core.read_lease(self.clock),
            witness_request: self.core.witness_request(),
        }
    }

    pub(super) fn fingerprint(&self, world: &ExploredCluster) -> u128 {
        let mut hasher = Fingerprinter::new();
        self.core.hash_behaviour(&mut hasher);
        if world.bounds.depends_on_time() {
            self.core.hash_instants(self.clock, &mut hasher);
        }
        self.disk.hash_behaviour(&mut hasher);
        (self.id, self.incarnation, &self.seen, self.is_restored).hash(&mut hasher);
        self.configs.hash(&mut hasher);
        hasher.fingerprint()
    }

    /// The node after `input`, and what it brings. With `slow`, the first write that could be durable at once is left
    /// under way.
    ///
    /// # Errors
    /// The node stops itself, or does not start again.
    pub(super) fn react(
        &self,
        world: &ExploredCluster,
        input: Input,
        brought: Brought<'_>,
        slow: bool,
        story: Option<&mut Vec<TraceLine>>,
    ) -> Result<TurnResult, Violation> {
        let result = TurnResult {
            node: self.clone(),
            sent: Vec::new(),
            created: Vec::new(),
            reads: Vec::new(),
            used_slow: false,
        };
        let mut turn = NodeTurn { result, slow, story };
        turn.feed(world, input, brought)?;
        turn.drain()?;
        turn.result.node.tidy();
        Ok(turn.result)
    }

    /// The node as the checks see it.
    pub(super) fn view(&self) -> View {
        let core = &self.core;
        let entry =
            |index: u64| LogId { index: Index(index), term: core.term_at(Index(index)).expect("logs have no holes") };
        let log: Vec<LogId> = (core.first().0..=core.last().index.0).map(entry).collect();
        View {
            id: self.id,
            durable: self.disk.hard_state,
            durable_log: self.disk.log.clone(),
            disk_lost: self.disk.is_recovering || self.is_restored,
            lost: self.disk.lost.clone(),
            core: Some(CoreView {
                incarnation: self.incarnation,
                role: core.role(),
                term: core.term(),
                commit: core.commit(),
                applied: core.applied_index(),
                durable: core.durable(),
                config: Arc::clone(core.config()),
                configs: self.configs.iter().filter(|(at, _)| log.contains(at)).cloned().collect(),
                log,
                matched: core.peers().map(|peer| (peer.id, peer.matched)).collect(),
            }),
        }
    }

    /// Forgets configurations whose entries are neither in memory nor on disk.
    fn tidy(&mut self) {
        let ExploredNode { core, disk, configs, .. } = self;
        configs.retain(|(at, _)| core.term_at(at.index) == Some(at.term) || disk.mentions(*at));
    }

    fn learn(&mut self, at: LogId, config: &Arc<Config>) {
        if !self.configs.iter().any(|(known, _)| *known == at) {
            self.configs.push((at, Arc::clone(config)));
            self.configs.sort_by_key(|(at, _)| (at.index, at.term));
        }
    }

    fn restart(&mut self, world: &ExploredCluster) -> Result<(), Violation> {
        self.incarnation += 1;
        self.core = boot(world, self.id, self.incarnation, &self.disk, &self.configs, self.clock)?;
        self.core.witness_was_seen(self.seen.clone());
        if self.disk.is_recovering {
            self.core.begin_recovering();
        }
        Ok(())
    }

    fn take_witness_answer(&mut self, answer: WitnessAnswer) {
        let state = self.core.witness_request().and_then(|request| request.state_after(answer));
        if let Some(seen) = state.and_then(|state| self.seen.after(ADDRESS, self.core.config().witness_id(), &state)) {
            self.seen = seen;
        }
        self.core.witness_answered(self.clock, answer);
        // The pause after a failure is over before anything else happens.
        if answer == WitnessAnswer::Failed {
            self.clock += PAUSE;
        }
    }

    /// Starts again without the entries from `from` on.
    fn restart_without(&mut self, world: &ExploredCluster, from: u8) -> Result<(), Violation> {
        self.disk.lose_pending();
        self.disk.lose_from(Index(u64::from(from)));
        self.restart(world)
    }

    /// Seed of everything random. It depends only on the node, its start and its term.
    fn seed(&self) -> u64 {
        self.id.0 << 32 | self.incarnation << 16 | self.core.term().0
    }
}

/// A node that processes one input.
struct NodeTurn<'a> {
    result: TurnResult,
    slow: bool,
    story: Option<&'a mut Vec<TraceLine>>,
}

impl NodeTurn<'_> {
    fn feed(&mut self, world: &ExploredCluster, input: Input, brought: Brought<'_>) -> Result<(), Violation> {
        let node = &mut self.result.node;
        let (now, seed) = (node.clock, node.seed());
        node.core.reseed_random(seed);
        match input {
            Input::Timeout => {
                node.core.reseed(seed);
                node.core.campaign(now);
            }
            // A core may refuse a request, which is a valid answer.
            Input::Propose => self.result.created.extend(node.core.propose(&[NOOP_LENGTH_BYTES]).ok()),
            Input::Read { ticket } => _ = node.core.read(u64::from(ticket)),
            Input::Change { choice } => {
                _ = node.core.change(now, world.changes[usize::from(choice)].clone(), None);
            }
            Input::Transfer { to } => _ = node.core.transfer(now, Some(NodeId(u64::from(to) + 1))),
            Input::Beat => node.core.tick(now),
            Input::Persist => {
                if let Some(seq) = node.disk.newest_pending() {
                    node.disk.complete(seq);
                    node.core.persisted(now, seq);
                }
            }
            Input::Crash { parts } => {
                node.disk.crash_after(usize::from(parts), world.bounds.rules);
                node.restart(world)?;
            }
            Input::Damage { from } => {
                node.disk.is_recovering = true;
                node.restart_without(world, from)?;
            }
            Input::RestoreNode { from } => {
                (node.seen, node.is_restored) = (WitnessSeen::default(), true);
                node.restart_without(world, from)?;
            }
            Input::Stall => node.clock += PAUSE,
            Input::Pass => node.clock += world.bounds.moment(node.id),
            Input::Witness { .. } => node.take_witness_answer(brought.answer.expect("each request has an answer")),
            Input::LateSwap { .. } | Input::RestoreWitness | Input::Remount => unreachable!("it changes no node"),
            Input::Silence => {
                let others = usize::from(world.bounds.nodes);
                let other = NodeId(node.id.0 % others as u64 + 1);
                // An answer after this one shows that the process has not ended.
                node.core.peer_ended(now + Duration::from_nanos(1), other);
                node.clock += Duration::from_nanos(2);
            }
            Input::Deliver { .. } => {
                let envelope = brought.message.expect("each delivery has a message").clone();
                if let Message::Append(append) = &envelope.message {
                    for (index, config) in &append.entries.configs {
                        let term = append.entries.term_at(*index).expect("a configuration is one of the entries");
                        node.learn(LogId { index: *index, term }, config);
                    }
                }
                if matches!(envelope.message, Message::TimeoutNow(_)) {
                    node.core.reseed(seed);
                }
                node.core.receive(now, envelope);
            }
        }
        Ok(())
    }

    fn drain(&mut self) -> Result<(), Violation> {
        let mut effects = Effects::default();
        for _ in 0..DRAINS_MAX {
            let node = &mut self.result.node;
            node.core.take_effects(node.clock, &mut effects);
            // It stays with the core until the witness answers.
            effects.witness = None;
            if effects == Effects::default() {
                node.disk.is_recovering = node.core.is_recovering();
                return Ok(());
            }
            self.carry_out(&mut effects)?;
        }
        panic!("a core comes to rest without new inputs");
    }

    fn carry_out(&mut self, effects: &mut Effects) -> Result<(), Violation> {
        let id = self.result.node.id;
        for event in effects.events.drain(..) {
            self.add_line(|| show::event(id, &event));
        }
        for created in effects.created.drain(..) {
            let (Created::Noop { index, term } | Created::Config { index, term, .. }) = created;
            self.result.created.push(LogId { index, term });
            if let Created::Config { config, .. } = created {
                self.result.node.learn(LogId { index, term }, &config);
            }
        }
        if let Some(write) = effects.write.take() {
            self.write(write);
        }
        if let Some(upto) = effects.apply_to.take() {
            self.result.node.core.applied(upto);
        }
        for outcome in effects.reads.drain(..) {
            self.add_line(|| show::read_outcome(id, outcome));
            self.result.reads.push(outcome);
        }
        for mut envelope in effects.send.drain(..) {
            self.add_line(|| TraceLine::message(&envelope));
            self.attach_configs(&mut envelope);
            self.result.sent.push(envelope);
        }
        let fault = effects.fatal.take();
        fault.map_or(Ok(()), |fault| {
            Err(Violation { rule: "R6 a sound node never stops", what: format!("{id}: {fault}") })
        })
    }

    fn write(&mut self, write: Write) {
        let node = &self.result.node;
        let (id, now) = (node.id, node.clock);
        let (seq, write) = (write.seq, PendingWrite::of(write, &node.core));
        self.add_line(|| show::write(id, &write));
        let node = &mut self.result.node;
        let waits = node.disk.newest_pending().is_some();
        node.disk.accept(write);
        if waits {
            return;
        }
        if self.slow && !self.result.used_slow {
            self.result.used_slow = true;
        } else {
            complete(node, now, seq);
        }
    }

    /// Attaches the configurations among the entries. In a real node, codec and transport read them from the records.
    fn attach_configs(&self, envelope: &mut Envelope) {
        let Message::Append(append) = &mut envelope.message else { return };
        let entries = &append.entries;
        let is_sent = |at: &LogId| entries.term_at(at.index) == Some(at.term);
        let sent = self.result.node.configs.iter().filter(|(at, _)| is_sent(at));
        append.entries.configs = sent.map(|(at, config)| (at.index, Arc::clone(config))).collect();
    }

    fn add_line(&mut self, line: impl FnOnce() -> TraceLine) {
        if let Some(story) = &mut self.story {
            story.push(line());
        }
    }
}

fn complete(node: &mut ExploredNode, now: Time, seq: WriteSeq) {
    node.disk.complete(seq);
    node.core.persisted(now, seq);
}

fn boot(
    world: &ExploredCluster,
    id: NodeId,
    incarnation: u64,
    disk: &Disk,
    configs: &[(LogId, Arc<Config>)],
    now: Time,
) -> Result<Core, Violation> {
    let mut log = EntriesMeta::empty(Index(1));
    for entry in &disk.log {
        let config = configs.iter().find(|(at, _)| at == entry).map(|(_, config)| Arc::clone(config));
        log.push(entry.term, NOOP_LENGTH_BYTES, config);
    }
    let setup = Setup {
        id,
        storage: StorageId(u128::from(id.0)),
        options: world.options.clone(),
        seed: id.0 << 32 | incarnation,
        rules: world.bounds.rules,
    };
    let found = Recovered { hard_state: disk.hard_state, snapshot: None, log, commit_hint: disk.commit_hint };
    Core::boot(setup, found, now)
        .map_err(|fault| Violation { rule: "R4 a sound node starts again", what: format!("{id}: {fault}") })
}
