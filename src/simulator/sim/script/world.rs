//! The world of a script: cores in one thread, their disks, the network between them, and a clock for each node.
//!
//! Every input goes through `ScriptedCluster::input`, which drains the core, carries out its effects, records them in
//! the trace, and then checks the invariants. The world decides nothing by itself: no time passes and no message is
//! delivered unless a command says so. Only writes complete by themselves, unless the script has said `persist off`.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use raftctl_raft::{
    Config, Core, Created, Effects, EntriesMeta, Envelope, Event, Fault, HardState, Index, LogId, Member, Message,
    NOOP_LENGTH_BYTES, NodeId, Options, ReadOutcome, ReadTicket, Recovered, Role, Rule, Rules, Setup, StorageId, Term,
    Time, Write, WriteSeq,
};

use super::CommandFault;
use super::checks::{CoreView, History, View, Violation};
use super::clients::ScriptedClients;
use super::disk::{Disk, PendingWrite};
use super::network::{Link, ScriptedNetwork};
use super::show::{self, TraceLine};
use super::snapshots::Worker;
use super::story::StoryWriter;
use super::witness::ScriptedWitness;

/// Maximum number of times that a core is drained for one input. After that it must have no more effects.
const DRAINS_MAX: usize = 100;

/// Time that all clocks show at the start. It is far above zero, so that earlier times can be represented.
const CLOCK_START: Time = Time::from_millis(1_000_000);

/// Encoded length of the entries that a script puts into logs before the start, in bytes.
const ENTRY_LENGTH: u32 = 100;

/// A node: its core, its disk and its clock.
pub(super) struct ScriptedNode {
    pub id: NodeId,
    pub storage: StorageId,
    pub clock: Time,
    /// Rate of the clock, in percent of real time.
    pub rate_percent: u32,
    pub disk: Disk,
    /// None while the node is down.
    pub core: Option<Core>,
    /// Writes complete at once.
    pub auto_persist: bool,
    pub worker: Worker,
    pub fault: Option<Fault>,
    /// The disk is not the one in the configuration.
    pub disk_replaced: bool,
    /// The log has lost its end without notice, which no rule allows.
    pub is_log_cut: bool,
    incarnation: u64,
}

impl ScriptedNode {
    /// Time that passes by the node's clock during a span of real time.
    pub(super) fn elapsed_by_clock(&self, span: Duration) -> Duration {
        span * self.rate_percent / 100
    }

    /// Real time until the node's clock shows `due`, rounded up to the next nanosecond.
    pub(super) fn until(&self, due: Time) -> Duration {
        let left = due.since(self.clock);
        match self.rate_percent {
            100 => left,
            rate => left * 100 / rate + Duration::from_nanos(u64::from(!left.is_zero())),
        }
    }
}

/// An entry, which is the same in every log that has it.
struct Entry {
    length: u32,
    config: Option<Arc<Config>>,
}

pub(super) struct ScriptedCluster {
    pub options: Options,
    pub nodes: BTreeMap<NodeId, ScriptedNode>,
    pub network: ScriptedNetwork,
    pub trace: Vec<TraceLine>,
    /// Messages that a script has stored by name.
    pub copies: BTreeMap<String, Envelope>,
    pub clients: ScriptedClients,
    pub witness: ScriptedWitness,
    /// Present while a command is carried out, if the caller wants the story.
    pub writer: Option<Box<StoryWriter>>,
    rules: Rules,
    seed: u64,
    started: bool,
    entries: BTreeMap<LogId, Entry>,
    /// The configurations among the entries.
    configs: BTreeMap<LogId, Arc<Config>>,
    /// First violation during an input. The check after the input reports it.
    broken: Option<Violation>,
    /// By node and ticket of each read: the end of the committed log when a client asked.
    asked: BTreeMap<(NodeId, ReadTicket), Index>,
    history: History,
    effects: Effects,
}

/// Set-up and start.
impl ScriptedNode {
    fn down(member: &Member, disk: Disk) -> ScriptedNode {
        ScriptedNode {
            id: member.id,
            storage: member.storage,
            clock: CLOCK_START,
            rate_percent: 100,
            disk,
            core: None,
            auto_persist: true,
            worker: Worker::default(),
            fault: None,
            disk_replaced: false,
            is_log_cut: false,
            incarnation: 0,
        }
    }
}

impl ScriptedCluster {
    /// `config` names the members. Every node's disk holds only the bootstrap entry, `1@1`: index 1 of term 1.
    pub(super) fn new(config: Config, options: Options, rules: Rules, seed: u64) -> ScriptedCluster {
        let bootstrap = LogId::new(1, 1);
        let node = |member: &Member| {
            let disk = Disk::new(HardState { term: Term(1), vote: None }, vec![bootstrap]);
            (member.id, ScriptedNode::down(member, disk))
        };
        let nodes = config.members.iter().map(node).collect();
        let config = Arc::new(config);
        let entry = Entry { length: ENTRY_LENGTH, config: Some(Arc::clone(&config)) };
        ScriptedCluster {
            options,
            nodes,
            network: ScriptedNetwork::default(),
            trace: Vec::new(),
            copies: BTreeMap::new(),
            clients: ScriptedClients::default(),
            witness: ScriptedWitness::new(config.witness().is_some()),
            writer: None,
            rules,
            seed,
            started: false,
            entries: BTreeMap::from([(bootstrap, entry)]),
            configs: BTreeMap::from([(bootstrap, config)]),
            broken: None,
            asked: BTreeMap::new(),
            history: History::default(),
            effects: Effects::default(),
        }
    }

    /// Adds a node with an empty disk that is in no configuration yet.
    pub(super) fn add_spare(&mut self, member: &Member) {
        let node = ScriptedNode::down(member, Disk::new(HardState::default(), Vec::new()));
        self.nodes.entry(member.id).or_insert(node);
    }

    pub(super) fn node(&self, id: NodeId) -> Result<&ScriptedNode, CommandFault> {
        self.nodes.get(&id).ok_or(CommandFault::UnknownNode { node: id })
    }

    pub(super) fn node_mut(&mut self, id: NodeId) -> Result<&mut ScriptedNode, CommandFault> {
        self.nodes.get_mut(&id).ok_or(CommandFault::UnknownNode { node: id })
    }

    pub(super) fn core(&self, id: NodeId) -> Result<&Core, CommandFault> {
        self.node(id)?.core.as_ref().ok_or(CommandFault::Down { node: id })
    }

    /// The disk of a node, which a script may prepare before the start.
    pub(super) fn disk_before_start(&mut self, id: NodeId) -> Result<&mut Disk, CommandFault> {
        if self.started { Err(CommandFault::Started) } else { Ok(&mut self.node_mut(id)?.disk) }
    }

    /// Puts entries of these terms after the bootstrap entry, and raises the durable term to that of the last one.
    pub(super) fn prepare_log(&mut self, id: NodeId, terms: &[u64]) -> Result<(), CommandFault> {
        let ids: Vec<LogId> = (2..).zip(terms).map(|(index, term)| LogId::new(index, *term)).collect();
        let disk = self.disk_before_start(id)?;
        disk.log.truncate(1);
        disk.log.extend(&ids);
        disk.hard_state.term = disk.hard_state.term.max(Term(terms.last().copied().unwrap_or(1)));
        ids.into_iter().for_each(|entry| self.record_entry(entry, ENTRY_LENGTH));
        Ok(())
    }

    /// Records an entry that a leader has made. Its log id must be new.
    pub(super) fn create(&mut self, entry: LogId, length: u32, config: Option<Arc<Config>>) {
        if let Some(config) = &config {
            self.configs.insert(entry, Arc::clone(config));
        }
        if self.entries.insert(entry, Entry { length, config }).is_some() {
            self.broken.get_or_insert_with(|| Violation::reused(entry));
        }
    }

    /// Records an entry that no core has made, unless it is known already. It is never a configuration.
    pub(super) fn record_entry(&mut self, entry: LogId, length: u32) {
        self.entries.entry(entry).or_insert(Entry { length, config: None });
    }

    /// The configuration in an entry, if it has one.
    pub(super) fn config_of(&self, entry: LogId) -> Option<Arc<Config>> {
        self.entries.get(&entry)?.config.clone()
    }

    pub(super) fn is_started(&self) -> bool {
        self.started
    }

    /// Starts every node once; later calls do nothing.
    pub(super) fn start_all(&mut self) -> Result<(), CommandFault> {
        if !std::mem::replace(&mut self.started, true) {
            for id in self.nodes.keys().copied().collect::<Vec<_>>() {
                self.start(id)?;
            }
        }
        Ok(())
    }

    /// Starts a node that is down, from the content of its disk.
    pub(super) fn start(&mut self, id: NodeId) -> Result<(), CommandFault> {
        let (seed, rules) = (self.seed, self.rules);
        let options = self.options.clone();
        let node = self.node_mut(id)?;
        if node.core.is_some() {
            return Err(CommandFault::Up { node: id });
        }
        node.disk.recover();
        let node = self.node(id)?;
        let mut log = EntriesMeta::empty(node.disk.base.index.next());
        for entry in &node.disk.log {
            let known = &self.entries[entry];
            log.push(entry.term, known.length, known.config.clone());
        }
        let node = self.node_mut(id)?;
        node.incarnation += 1;
        node.fault = None;
        let seed = seed.wrapping_mul(1_000_003) + id.0 * 1_009 + node.incarnation;
        let setup = Setup { id, storage: node.storage, options, seed, rules };
        let found = Recovered {
            hard_state: node.disk.hard_state,
            snapshot: node.disk.snapshot.clone(),
            log,
            commit_hint: node.disk.commit_hint,
        };
        let boot = Core::boot(setup, found, node.clock);
        let mut core = boot.map_err(|source| CommandFault::Boot { node: id, source })?;
        if node.disk.is_recovering {
            core.begin_recovering();
        }
        node.core = Some(core);
        self.input(id, |_, _| ())
    }

    /// Ends a node at once. Writes that its disk had not completed are lost.
    pub(super) fn crash(&mut self, id: NodeId) -> Result<(), CommandFault> {
        let node = self.node_mut(id)?;
        node.core.take().ok_or(CommandFault::Down { node: id })?;
        node.disk.lose_pending();
        node.worker.crash();
        self.clients.crashed(id);
        Ok(())
    }

    /// Replaces the disk by one in its initial state, with another storage id.
    pub(super) fn replace_disk(&mut self, id: NodeId) -> Result<(), CommandFault> {
        let node = self.node_mut(id)?;
        node.disk = Disk::new(HardState { term: Term(1), vote: None }, vec![LogId::new(1, 1)]);
        node.storage = StorageId(node.storage.0 + 1_000);
        node.disk_replaced = true;
        self.history.forget(id);
        Ok(())
    }
}

/// Inputs and their effects.
impl ScriptedCluster {
    /// Feeds one input to a running core, carries out the effects, and checks the world.
    pub(super) fn input<T>(&mut self, id: NodeId, feed: impl FnOnce(&mut Core, Time) -> T) -> Result<T, CommandFault> {
        let node = self.node_mut(id)?;
        let now = node.clock;
        let answer = feed(node.core.as_mut().ok_or(CommandFault::Down { node: id })?, now);
        self.drain(id)?;
        Ok(answer)
    }

    pub(super) fn drain(&mut self, id: NodeId) -> Result<(), CommandFault> {
        let mut effects = std::mem::take(&mut self.effects);
        for _ in 0..DRAINS_MAX {
            let node = self.nodes.get_mut(&id).expect("only members are drained");
            let now = node.clock;
            let Some(core) = &mut node.core else { break };
            core.take_effects(now, &mut effects);
            if effects == Effects::default() {
                break;
            }
            self.carry_out(id, &mut effects);
        }
        assert!(effects == Effects::default(), "a core comes to rest without new inputs");
        let node = self.nodes.get_mut(&id).expect("only members are drained");
        node.disk.is_recovering = node.core.as_ref().map_or(node.disk.is_recovering, Core::is_recovering);
        self.effects = effects;
        self.note_states();
        self.check()
    }

    fn carry_out(&mut self, id: NodeId, effects: &mut Effects) {
        let committed = effects.events.iter().rev().find_map(|event| match event {
            Event::CommitAdvanced { to } => Some(to.index),
            _ => None,
        });
        for event in effects.events.drain(..) {
            self.note_event(id, &event);
            self.trace.push(show::event(id, &event));
        }
        for created in effects.created.drain(..) {
            let (entry, length, config) = match created {
                Created::Noop { index, term } => (LogId { index, term }, NOOP_LENGTH_BYTES, None),
                Created::Config { index, term, config, length_bytes } => {
                    (LogId { index, term }, length_bytes, Some(config))
                }
            };
            self.create(entry, length, config);
        }
        if let Some(write) = effects.write.take() {
            self.write(id, write);
        }
        if let Some(upto) = effects.apply_to.take() {
            if committed != Some(upto) {
                self.trace.push(TraceLine::plain(format!("{id} applies up to {upto}")));
            }
            self.apply(id, upto);
        }
        if let Some(core) = self.nodes.get(&id).and_then(|node| node.core.as_ref()) {
            self.clients.settle(core, &mut self.trace);
        }
        let node = self.nodes.get_mut(&id).expect("only members are drained");
        if let Some(chunk) = effects.store.take() {
            node.store_chunk(*chunk, &mut self.trace);
        }
        if let Some(meta) = effects.install.take() {
            node.install(*meta, &mut self.trace);
        }
        for outcome in effects.reads.drain(..) {
            self.trace.push(show::read_outcome(id, outcome));
            self.judge_read(id, outcome);
        }
        for envelope in effects.send.drain(..) {
            self.send(envelope);
        }
        if let Some(request) = effects.witness.take() {
            self.ask_witness(id, request);
        }
        if let Some(fault) = effects.fatal.take() {
            self.nodes.get_mut(&id).expect("only members are drained").fault = Some(fault);
        }
    }

    fn apply(&mut self, id: NodeId, upto: Index) {
        let core = self.nodes.get_mut(&id).and_then(|node| node.core.as_mut()).expect("a core that drained is up");
        core.applied(upto);
        let ignores_sessions = self.rules.breaks(Rule::DedupeReplicated) && core.role() != Role::Leader;
        // Entries that the node has compacted are committed.
        let history = &self.history;
        let entry = |index: Index| match core.term_at(index) {
            Some(term) => LogId { index, term },
            None => history.committed_at(index).expect("only what is committed is compacted"),
        };
        self.clients.applied(id, upto, ignores_sessions, entry, &mut self.trace);
    }

    /// End of the committed log, as far as any node has known it.
    pub(super) fn committed(&self) -> Index {
        self.history.committed()
    }

    /// Records the newest committed entry, which a read that begins now must see. If an earlier read uses the same
    /// ticket, its lower index stays.
    pub(super) fn note_read(&mut self, id: NodeId, ticket: ReadTicket) {
        self.asked.entry((id, ticket)).or_insert(self.history.committed());
    }

    /// Answers a read by the lease of this node. Returns false if the node holds none.
    pub(super) fn read_by_lease(&mut self, id: NodeId, ticket: ReadTicket) -> Result<bool, CommandFault> {
        let Some(index) = self.core(id)?.read_lease(self.node(id)?.clock) else {
            self.trace.push(TraceLine::plain(format!("{id} holds no lease")));
            return Ok(false);
        };
        self.trace.push(TraceLine::plain(format!("{id} answers read t{ticket} by its lease once {index} is applied")));
        self.judge_read(id, ReadOutcome::Ready { ticket, index });
        self.check()?;
        Ok(true)
    }

    fn judge_read(&mut self, id: NodeId, outcome: ReadOutcome) {
        let (ReadOutcome::Ready { ticket, .. } | ReadOutcome::Failed { ticket, .. }) = outcome;
        let demanded = self.asked.remove(&(id, ticket)).unwrap_or_default();
        if let ReadOutcome::Ready { index, .. } = outcome
            && index < demanded
        {
            self.broken.get_or_insert_with(|| Violation::stale_read(id, index, demanded));
        }
    }

    fn write(&mut self, id: NodeId, write: Write) {
        let node = self.nodes.get_mut(&id).expect("only members write");
        let core = node.core.as_mut().expect("a core that drained is up");
        let (seq, write) = (write.seq, PendingWrite::of(write, core));
        if !node.auto_persist {
            self.trace.push(show::write(id, &write));
        }
        node.disk.accept(write);
        if node.auto_persist {
            node.disk.complete(seq);
            core.persisted(node.clock, seq);
        }
    }

    /// Completes the pending writes of a node up to `upto`, or all. Returns false if there were none.
    pub(super) fn persist(&mut self, id: NodeId, upto: Option<WriteSeq>) -> Result<bool, CommandFault> {
        let node = self.node_mut(id)?;
        let newest = node.disk.newest_pending();
        let Some(seq) = upto.or(newest) else { return Ok(false) };
        if !node.disk.is_pending(seq) {
            return Err(CommandFault::NoSuchWrite { node: id, seq: seq.0 });
        }
        node.disk.complete(seq);
        self.input(id, |core, now| core.persisted(now, seq))?;
        Ok(true)
    }

    fn send(&mut self, envelope: Envelope) {
        let arrives = self.nodes.contains_key(&envelope.to) && self.network.send(&envelope);
        self.note_sent(&envelope);
        if !arrives {
            self.note_lost(&envelope, "cut");
        }
        self.trace.push(if arrives { TraceLine::message(&envelope) } else { TraceLine::lost(&envelope) });
    }

    /// Delivers a message to its receiver. If that is down, the message is lost.
    pub(super) fn deliver(&mut self, mut envelope: Envelope) -> Result<(), CommandFault> {
        self.read_configs(&mut envelope);
        let to = envelope.to;
        let node = self.node(to)?;
        if node.core.is_none() || node.fault.is_some() {
            self.note_lost(&envelope, "down");
            self.trace.push(TraceLine::lost(&envelope));
            return Ok(());
        }
        self.note_got(&envelope);
        self.input(to, |core, now| core.receive(now, envelope))
    }

    /// Attaches the configurations among the entries. In a real node, codec and transport read them from the records.
    fn read_configs(&self, envelope: &mut Envelope) {
        let Message::Append(append) = &mut envelope.message else { return };
        let (first, count) = (append.entries.first, append.entries.len());
        let config = |offset: u64| {
            let index = first + offset;
            let term = append.entries.term_at(index)?;
            let entry = self.entries.get(&LogId { term, index })?;
            Some((index, entry.config.clone()?))
        };
        append.entries.configs = (0..count).filter_map(config).collect();
    }

    /// Delivers all messages that are now under way on links that are not held. Returns false if there are none.
    pub(super) fn deliver_round(&mut self) -> Result<bool, CommandFault> {
        let links: Vec<(Link, usize)> =
            self.network.busy_links().into_iter().map(|link| (link, self.network.queued(link))).collect();
        for (link, count) in &links {
            for envelope in self.network.take(*link, *count, false) {
                self.deliver(envelope)?;
            }
        }
        Ok(!links.is_empty())
    }

    fn check(&mut self) -> Result<(), CommandFault> {
        if let Some((from, to)) = self.network.overflowed() {
            return Err(CommandFault::LinkFull { from, to });
        }
        if let Some(violation) = self.broken.clone() {
            // The second leader of a term reuses a log id with its first entry. The cause is reported, not this effect.
            for node in self.nodes.values() {
                if let Some(core) = &node.core {
                    self.history.check_leader(node.id, core.role(), core.term())?;
                }
            }
            return Err(violation.into());
        }
        let mut views = Vec::with_capacity(self.nodes.len());
        for node in self.nodes.values() {
            let mut disk = node.disk.clone();
            disk.recover();
            views.push(View {
                id: node.id,
                durable: node.disk.hard_state,
                durable_log: self.history.whole_log(node.id, disk.base, disk.log)?,
                disk_lost: node.disk_replaced || node.disk.is_recovering || node.is_log_cut,
                lost: node.disk.lost.clone(),
                core: node.core.as_ref().map(|core| self.view_of(node, core)).transpose()?,
            });
        }
        self.history.check(&views).map_err(CommandFault::from)
    }

    fn view_of(&self, node: &ScriptedNode, core: &Core) -> Result<CoreView, Violation> {
        let mut held: Vec<(LogId, Arc<Config>)> = self
            .configs
            .iter()
            .filter(|(id, _)| core.term_at(id.index) == Some(id.term))
            .map(|(id, config)| (*id, Arc::clone(config)))
            .collect();
        held.sort_by_key(|(id, _)| id.index);
        let base = core.first().prev();
        let base = LogId { term: core.term_at(base).unwrap_or_default(), index: base };
        let log = self.history.whole_log(node.id, base, log_of(core))?;
        Ok(CoreView {
            incarnation: node.incarnation,
            role: core.role(),
            term: core.term(),
            commit: core.commit(),
            applied: core.applied_index(),
            durable: core.durable(),
            log,
            configs: held,
            config: Arc::clone(core.config()),
            matched: core.peers().map(|peer| (peer.id, peer.matched)).collect(),
        })
    }
}

/// The log as a core holds it in memory, after the compacted part.
pub(super) fn log_of(core: &Core) -> Vec<LogId> {
    let entry = |index: u64| {
        core.term_at(Index(index)).map(|term| LogId { index: Index(index), term }).expect("a log has no holes")
    };
    (core.first().0..=core.last().index.0).map(entry).collect()
}
