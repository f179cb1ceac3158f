//! A state of a small world, every step that can follow it, and the state that each leads to.
//!
//! A state refers to its nodes, its messages and its past (what the checks remember) by number. `Memory` stores each of
//! them once, however many states share it. It also remembers the reaction of each node to each input, and the result
//! of each check, so most steps cost a few look-ups.

use core::fmt;
use core::hash::{Hash, Hasher};

use raftctl_raft::{
    Envelope, Index, LogId, Message, NodeId, ReadOutcome, Role, Rule, Term, WitnessAnswer, WitnessRequest,
};

use super::bounds::{Bounds, Mishap};
use super::fingerprint::{Fingerprinter, Places};
use super::node::{Brief, Brought, ExploredCluster, ExploredNode, Input};
use super::packing::{read_byte, read_number, write_number};
use super::witness::ExploredWitness;
use crate::sim::script::checks::{History, View, Violation};
use crate::sim::script::show::TraceLine;

/// Maximum number of nodes of a world.
pub(super) const NODES_MAX: usize = 5;

/// Maximum number of remembered reactions, and of remembered results of checks. When there are more, all are forgotten.
const REMEMBERED_MAX: usize = 1 << 21;

/// How often each event may still happen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Allowance {
    campaigns: u8,
    slow_writes: u8,
    proposals: u8,
    crashes: u8,
    damages: u8,
    heartbeats: u8,
    reads: u8,
    changes: u8,
    transfers: u8,
    moments: u8,
    witness: u8,
    silences: u8,
    mishaps: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ExploredState {
    nodes: [u32; NODES_MAX],
    past: u32,
    left: Allowance,
    witness: ExploredWitness,
    /// By ticket of each pending read: the end of the committed log when a client asked.
    asked: Vec<(u8, u8)>,
    /// Every message ever sent, as a sorted set. A message may arrive at any time, any number of times, or never: loss,
    /// delay, repetition and disorder need no steps of their own.
    network: Vec<u32>,
}

/// One step: an input to a node, and whether the next write of that node is slow. A write always waits for an earlier
/// one that is under way. A moment passes for all nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ExploredStep {
    pub node: u8,
    pub input: Input,
    pub slow: bool,
}

/// Reaction of a node to an input.
#[derive(Clone)]
struct Reaction {
    node: u32,
    sent: Box<[u32]>,
    created: Box<[LogId]>,
    reads: Box<[ReadOutcome]>,
    used_slow: bool,
}

/// Facts about a message that are needed often.
#[derive(Clone, Copy)]
struct Address {
    to: u8,
    term: Term,
    kind: StepKind,
}

#[derive(Clone, Copy)]
enum StepKind {
    /// The term that the candidate asks for.
    Vote(Term),
    VoteReply(Term),
    /// A request from a leader, or from a node that recovers.
    Request,
    Reply,
    EntriesLost,
    EntriesLostReply,
    TimeoutNow,
    Other,
}

/// Everything that states refer to by number.
pub(super) struct Memory {
    world: ExploredCluster,
    nodes: Vec<ExploredNode>,
    briefs: Vec<Brief>,
    node_places: Places,
    messages: Vec<Envelope>,
    addresses: Vec<Address>,
    message_places: Places,
    /// What the checks remember, without the present state of the nodes.
    pasts: Vec<History>,
    past_places: Places,
    reactions: Vec<Reaction>,
    reaction_places: Places,
    /// The past after a change of one node, by the fingerprint of that change.
    checked: Places,
}

impl Memory {
    pub(super) fn new(bounds: &Bounds) -> Memory {
        assert!(usize::from(bounds.nodes) <= NODES_MAX, "a small world has at most {NODES_MAX} nodes");
        Memory {
            world: ExploredCluster::new(bounds),
            nodes: Vec::new(),
            briefs: Vec::new(),
            node_places: Places::default(),
            messages: Vec::new(),
            addresses: Vec::new(),
            message_places: Places::default(),
            pasts: Vec::new(),
            past_places: Places::default(),
            reactions: Vec::new(),
            reaction_places: Places::default(),
            checked: Places::default(),
        }
    }

    pub(super) fn bounds(&self) -> &Bounds {
        &self.world.bounds
    }

    /// Different nodes, messages and pasts so far.
    pub(super) fn sizes(&self) -> [usize; 3] {
        [self.nodes.len(), self.messages.len(), self.pasts.len()]
    }

    fn count(&self) -> usize {
        usize::from(self.world.bounds.nodes)
    }

    /// The first state. Every node has only the bootstrap entry, and no node leads. If the bounds ask for a settled
    /// leadership, n1 has won it already.
    pub(super) fn initial_state(&mut self) -> Result<ExploredState, Violation> {
        let mut state = self.founded()?;
        if self.world.bounds.settled {
            let left = state.left;
            state.left.campaigns = 1;
            state = self
                .take_step(&state, ExploredStep { node: 0, input: Input::Timeout, slow: false })?
                .expect("n1 campaigns");
            while let Some(next) = self.delivered(&state)? {
                state = next;
            }
            state.network.clear();
            state.left = left;
        }
        Ok(state)
    }

    /// The state after the first message that changes something; none if no message does.
    fn delivered(&mut self, state: &ExploredState) -> Result<Option<ExploredState>, Violation> {
        for message in &state.network {
            let node = self.addresses[*message as usize].to;
            let step = ExploredStep { node, input: Input::Deliver { message: *message }, slow: false };
            if let Some(next) = self.take_step(state, step)? {
                return Ok(Some(next));
            }
        }
        Ok(None)
    }

    fn founded(&mut self) -> Result<ExploredState, Violation> {
        let bounds = self.world.bounds;
        let mut nodes = [0; NODES_MAX];
        for (id, slot) in (1..=u64::from(bounds.nodes)).map(NodeId).zip(&mut nodes) {
            let node = ExploredNode::new(&self.world, id)?;
            *slot = self.keep_node(node);
        }
        let left = Allowance {
            campaigns: bounds.campaigns,
            slow_writes: bounds.slow_writes,
            proposals: bounds.proposals,
            crashes: bounds.crashes,
            damages: bounds.damages,
            heartbeats: bounds.heartbeats,
            reads: bounds.reads,
            changes: bounds.changes,
            transfers: bounds.transfers,
            moments: bounds.moments,
            witness: bounds.witness,
            silences: bounds.silences,
            mishaps: bounds.mishaps,
        };
        let past = self.keep_past(History::default());
        Ok(ExploredState { nodes, past, left, witness: ExploredWitness::new(), ..ExploredState::default() })
    }

    /// Puts every step that the bounds allow from `state` into `steps`.
    pub(super) fn steps(&self, state: &ExploredState, steps: &mut Vec<ExploredStep>) {
        steps.clear();
        let acts = self.acting(state);
        for node in (0..self.world.bounds.nodes).filter(|node| acts[usize::from(*node)]) {
            self.steps_of(state, node, steps);
        }
        let bounds = &self.world.bounds;
        for message in &state.network {
            let Address { to, kind, .. } = self.addresses[*message as usize];
            let receiver = &self.briefs[state.nodes[usize::from(to)] as usize];
            // An order to campaign raises the term, as a timeout does.
            let is_last_term = matches!(kind, StepKind::TimeoutNow) && receiver.term >= bounds.last_term();
            if acts[usize::from(to)] && !is_last_term {
                steps.push(ExploredStep { node: to, input: Input::Deliver { message: *message }, slow: false });
            }
        }
        if state.left.slow_writes > 0 {
            steps.extend_from_within(..);
            let half = steps.len() / 2;
            steps[half..].iter_mut().for_each(|step| step.slow = true);
        }
        if state.left.witness > 0 {
            let places = 0..u8::try_from(state.witness.late_swaps.len()).expect("there are few requests");
            steps.extend(places.map(|place| ExploredStep { node: 0, input: Input::LateSwap { place }, slow: false }));
        }
        if state.left.moments > 0 {
            steps.push(ExploredStep { node: 0, input: Input::Pass, slow: false });
        }
    }

    /// Which nodes may act. Nodes of one kind start alike, so it makes no difference which of them acts first, and the
    /// one with the lowest id does. An untouched node waits until all nodes of its kind before it have done something.
    fn acting(&self, state: &ExploredState) -> [bool; NODES_MAX] {
        let bounds = &self.world.bounds;
        let voters = usize::from(bounds.nodes - bounds.learners);
        // Members that an operator has named are no longer alike. A node that has answered a PreVote looks untouched,
        // but is not.
        let is_named = state.left.changes != bounds.changes || state.left.transfers != bounds.transfers;
        let are_alike = !is_named && !bounds.pre_vote;
        let mut acts = [false; NODES_MAX];
        let mut has_waiting = [false; 2];
        for (node, acts) in acts.iter_mut().enumerate().take(self.count()) {
            let kind = usize::from(node >= voters);
            let is_touched = self.briefs[state.nodes[node] as usize].is_touched;
            // The clock of n1 may run at another rate than the others, which makes n1 a kind of its own.
            let is_special = node == 0 && bounds.rates[0] != bounds.rates[1];
            *acts = is_touched || !are_alike || is_special || !has_waiting[kind];
            has_waiting[kind] |= !is_touched && !is_special;
        }
        acts
    }

    fn steps_of(&self, state: &ExploredState, node: u8, steps: &mut Vec<ExploredStep>) {
        let (bounds, left) = (&self.world.bounds, &state.left);
        let brief = self.briefs[state.nodes[usize::from(node)] as usize];
        let mut add = |input| steps.push(ExploredStep { node, input, slow: false });
        if brief.role != Role::Leader {
            if left.campaigns > 0 && brief.term < bounds.last_term() {
                add(Input::Timeout);
            }
        } else {
            if left.proposals > 0 {
                add(Input::Propose);
            }
            if left.heartbeats > 0 {
                add(Input::Beat);
            }
            if left.reads > 0 {
                add(Input::Read { ticket: left.reads });
            }
            if left.changes > 0 {
                let choices = u8::try_from(self.world.changes.len()).expect("a small world has few changes");
                (0..choices).for_each(|choice| add(Input::Change { choice }));
            }
            if left.transfers > 0 {
                (0..bounds.nodes).filter(|to| *to != node).for_each(|to| add(Input::Transfer { to }));
            }
        }
        if left.silences > 0 && brief.role == Role::Leader {
            add(Input::Silence);
        }
        if left.witness > 0
            && let Some(request) = brief.witness_request
        {
            if !self.is_unsafe_claim(state, node, request) {
                add(Input::Witness { is_answered: true });
            }
            // A node that gives up reading only reads again.
            if request != WitnessRequest::Read {
                add(Input::Witness { is_answered: false });
            }
        }
        if brief.pending_parts > 0 {
            add(Input::Persist);
        }
        if left.crashes > 0 {
            (0..=brief.pending_parts).for_each(|parts| add(Input::Crash { parts }));
        }
        if left.damages > 0 {
            (1..=brief.durable_length).for_each(|from| add(Input::Damage { from }));
        }
        if left.mishaps > 0 {
            self.mishaps_of(state, node, add);
        }
    }

    fn mishaps_of(&self, state: &ExploredState, place: u8, mut add: impl FnMut(Input)) {
        let nodes = || state.nodes[..self.count()].iter().map(|node| &self.nodes[*node as usize]);
        let number = state.nodes[usize::from(place)] as usize;
        let (id, brief, past) = (self.nodes[number].id, self.briefs[number], &self.pasts[state.past as usize]);
        let has_all = |node: &ExploredNode| past.is_committed_within(&node.disk.log);
        let seen = nodes().map(|node| (node.id, node.seen.version));
        match self.world.bounds.mishap {
            Mishap::Stall if brief.role == Role::Leader => add(Input::Stall),
            Mishap::RestoreWitness if place == 0 && state.witness.may_be_restored(seen) => add(Input::RestoreWitness),
            Mishap::RestoreNode if nodes().all(|other| other.id == id || has_all(other)) => {
                (2..=brief.durable_length).for_each(|from| add(Input::RestoreNode { from }));
            }
            Mishap::Unmount => add(Input::Remount),
            _ => {}
        }
    }

    /// Whether a restored node goes on alone, and nothing in the witness shows it that it lacks entries.
    fn is_unsafe_claim(&self, state: &ExploredState, place: u8, request: WitnessRequest) -> bool {
        let (node, listed) = (&self.nodes[state.nodes[usize::from(place)] as usize], state.witness.shared.listed());
        let is_claim = matches!(request, WitnessRequest::Swap(next) if next.owner.is_some());
        is_claim && node.is_restored && (listed == LogId::ZERO || node.disk.log.contains(&listed))
    }

    /// The state after `step`; none if nothing has changed.
    ///
    /// # Errors
    /// An invariant does not hold there.
    pub(super) fn take_step(
        &mut self,
        state: &ExploredState,
        step: ExploredStep,
    ) -> Result<Option<ExploredState>, Violation> {
        let mut next = state.clone();
        if step.input == Input::Pass {
            next.left.moments -= 1;
            for place in 0..self.count() {
                next.nodes[place] = self.reaction(state.nodes[place], step, None)?.node;
            }
        } else if let Input::LateSwap { place } = step.input {
            next.left.witness -= 1;
            next.witness.swap_late(place, self.world.bounds.mishap);
        } else if step.input == Input::RestoreWitness {
            next.left.mishaps -= 1;
            next.witness.restore();
        } else if step.input == Input::Remount {
            next.left.mishaps -= 1;
            next.witness.remount(step.node);
        } else if !self.change_one(state, step, &mut next)? {
            return Ok(None);
        }
        self.check_leases(&next)?;
        Ok(Some(next))
    }

    /// Returns false if nothing has changed.
    fn change_one(
        &mut self,
        state: &ExploredState,
        step: ExploredStep,
        next: &mut ExploredState,
    ) -> Result<bool, Violation> {
        let place = usize::from(step.node);
        let before = state.nodes[place];
        let answer = self.answer_of_witness(state, step, next);
        let reaction = self.reaction(before, step, answer)?;
        if step.slow && !reaction.used_slow {
            return Ok(false);
        }
        next.nodes[place] = reaction.node;
        if reaction.node != before {
            next.past = self.check(state, next, place)?;
        }
        let past = &self.pasts[state.past as usize];
        if let Some(entry) = reaction.created.iter().find(|entry| past.knows(**entry))
            && self.world.bounds.watches_ids
        {
            return Err(Violation::reused(*entry));
        }
        if let Input::Read { ticket } = step.input {
            next.asked.push((ticket, self.committed(state.past)));
        }
        self.judge_reads(step.node, &reaction.reads, next)?;
        self.renew_network(next, step.node, &reaction.sent);
        if next == state {
            return Ok(false);
        }
        next.left.spend(step);
        Ok(true)
    }

    /// The answer of the witness to the node of this step, if the step brings one. Changes the witness in `next`.
    fn answer_of_witness(
        &self,
        state: &ExploredState,
        step: ExploredStep,
        next: &mut ExploredState,
    ) -> Option<WitnessAnswer> {
        let Input::Witness { is_answered } = step.input else { return None };
        let request = self.briefs[state.nodes[usize::from(step.node)] as usize].witness_request?;
        if let WitnessRequest::Swap(wanted) = request
            && !is_answered
        {
            next.witness.give_up(wanted);
            return Some(WitnessAnswer::Failed);
        }
        Some(next.witness.answer(step.node, request, self.world.bounds.mishap))
    }

    fn reaction(
        &mut self,
        node: u32,
        step: ExploredStep,
        answer: Option<WitnessAnswer>,
    ) -> Result<Reaction, Violation> {
        let mut hasher = Fingerprinter::new();
        (node, step.input, step.slow, answer).hash(&mut hasher);
        let fingerprint = hasher.fingerprint();
        if let Some(place) = self.reaction_places.find(fingerprint) {
            return Ok(self.reactions[place as usize].clone());
        }
        let brought = Brought { message: self.message_of(step.input), answer };
        let after = self.nodes[node as usize].react(&self.world, step.input, brought, step.slow, None)?;
        let sent = after.sent.into_iter().map(|envelope| self.keep_message(envelope)).collect();
        let node = self.keep_node(after.node);
        let (created, reads) = (after.created.into(), after.reads.into());
        let reaction = Reaction { node, sent, created, reads, used_slow: after.used_slow };
        if self.reactions.len() == REMEMBERED_MAX {
            self.reactions.clear();
            self.reaction_places = Places::default();
        }
        self.reaction_places.insert(fingerprint, number(self.reactions.len()));
        self.reactions.push(reaction.clone());
        Ok(reaction)
    }

    fn message_of(&self, input: Input) -> Option<&Envelope> {
        match input {
            Input::Deliver { message } => Some(&self.messages[message as usize]),
            _ => None,
        }
    }

    /// Checks the invariants after the node at `place` has changed, and returns the new past.
    fn check(&mut self, state: &ExploredState, next: &ExploredState, place: usize) -> Result<u32, Violation> {
        let mut hasher = Fingerprinter::new();
        (state.nodes, state.past, place, next.nodes[place]).hash(&mut hasher);
        let fingerprint = hasher.fingerprint();
        if let Some(past) = self.checked.find(fingerprint) {
            return Ok(past);
        }
        let views = |state: &ExploredState| -> Vec<View> {
            state.nodes[..self.count()].iter().map(|node| self.nodes[*node as usize].view()).collect()
        };
        let mut past = self.pasts[state.past as usize].clone();
        past.resume(&views(state));
        past.check(&views(next))?;
        past.forget_present();
        let past = self.keep_past(past);
        if self.checked.len() == REMEMBERED_MAX {
            self.checked = Places::default();
        }
        self.checked.insert(fingerprint, past);
        Ok(past)
    }

    fn judge_reads(&self, node: u8, reads: &[ReadOutcome], next: &mut ExploredState) -> Result<(), Violation> {
        for outcome in reads {
            let (ReadOutcome::Ready { ticket, .. } | ReadOutcome::Failed { ticket, .. }) = *outcome;
            let place = next.asked.iter().position(|(asked, _)| u64::from(*asked) == ticket);
            let demanded = place.map_or(0, |place| next.asked.remove(place).1);
            let demanded = Index(u64::from(demanded));
            if let ReadOutcome::Ready { index, .. } = *outcome
                && index < demanded
            {
                return Err(Violation::stale_read(NodeId(u64::from(node) + 1), index, demanded));
            }
        }
        Ok(())
    }

    /// A node that would answer a read from its lease must know all committed entries (I12).
    fn check_leases(&self, state: &ExploredState) -> Result<(), Violation> {
        let committed = Index(u64::from(self.committed(state.past)));
        for (place, node) in state.nodes[..self.count()].iter().enumerate() {
            if let Some(index) = self.briefs[*node as usize].lease
                && index < committed
            {
                return Err(Violation::stale_read(NodeId(place as u64 + 1), index, committed));
            }
        }
        Ok(())
    }

    fn committed(&self, past: u32) -> u8 {
        u8::try_from(self.pasts[past as usize].committed().0).expect("a small world has few entries")
    }

    /// Adds the messages that were sent, and removes those that no receiver will ever act upon.
    fn renew_network(&self, next: &mut ExploredState, changed: u8, sent: &[u32]) {
        if self.world.bounds.rules.keeps(Rule::ProgressEpoch) {
            let brief = &self.briefs[next.nodes[usize::from(changed)] as usize];
            next.network.retain(|message| {
                let address = &self.addresses[*message as usize];
                address.to != changed || !self.is_always_dropped(address, brief)
            });
        }
        for message in sent {
            let address = &self.addresses[*message as usize];
            let receiver = &self.briefs[next.nodes[usize::from(address.to)] as usize];
            if self.world.bounds.rules.keeps(Rule::ProgressEpoch) && self.is_always_dropped(address, receiver) {
                continue;
            }
            if let Err(place) = next.network.binary_search(message) {
                next.network.insert(place, *message);
            }
        }
    }

    /// Whether the receiver will always drop a message. That is so for a late reply, since the terms on a disk never
    /// fall (R7), and for a request of a term that this disk has left, unless the bounds want its answer.
    fn is_always_dropped(&self, address: &Address, receiver: &Brief) -> bool {
        let durable = receiver.durable_term;
        let is_in_its_term = receiver.term == address.term;
        match address.kind {
            StepKind::VoteReply(asked) => {
                let may_count = receiver.term == asked && receiver.role == Role::Candidate;
                asked <= durable && address.term <= durable && !may_count
            }
            StepKind::Reply => {
                let may_count = is_in_its_term && matches!(receiver.role, Role::Candidate | Role::Leader);
                address.term <= durable && !may_count
            }
            StepKind::EntriesLostReply => address.term < durable || address.term == durable && !receiver.is_recovering,
            StepKind::EntriesLost | StepKind::TimeoutNow => address.term < durable,
            StepKind::Vote(asked) => asked < durable && !self.world.bounds.stale_answers,
            StepKind::Request => address.term < durable && !self.world.bounds.stale_answers,
            StepKind::Other => false,
        }
    }

    fn keep_node(&mut self, node: ExploredNode) -> u32 {
        let fingerprint = node.fingerprint(&self.world);
        self.node_places.find(fingerprint).unwrap_or_else(|| {
            let place = number(self.nodes.len());
            self.briefs.push(node.brief());
            self.nodes.push(node);
            self.node_places.insert(fingerprint, place);
            place
        })
    }

    fn keep_message(&mut self, envelope: Envelope) -> u32 {
        let mut hasher = Fingerprinter::new();
        envelope.hash(&mut hasher);
        let fingerprint = hasher.fingerprint();
        self.message_places.find(fingerprint).unwrap_or_else(|| {
            let place = number(self.messages.len());
            self.addresses.push(Address::of(&envelope));
            self.messages.push(envelope);
            self.message_places.insert(fingerprint, place);
            place
        })
    }

    fn keep_past(&mut self, past: History) -> u32 {
        let mut hasher = Fingerprinter::new();
        past.hash_past(&mut hasher);
        let fingerprint = hasher.fingerprint();
        self.past_places.find(fingerprint).unwrap_or_else(|| {
            let place = number(self.pasts.len());
            self.pasts.push(past);
            self.past_places.insert(fingerprint, place);
            place
        })
    }

    /// Describes `step` in words, and the reaction of its node.
    pub(super) fn story(&self, state: &ExploredState, step: ExploredStep) -> (String, Vec<String>) {
        let node = &self.nodes[state.nodes[usize::from(step.node)] as usize];
        let mut lines: Vec<TraceLine> = Vec::new();
        if !matches!(step.input, Input::Pass | Input::LateSwap { .. } | Input::RestoreWitness | Input::Remount) {
            // The result is known already; only the lines are needed.
            let rerun = std::panic::AssertUnwindSafe(|| {
                let answer = self.answer_of_witness(state, step, &mut state.clone());
                let brought = Brought { message: self.message_of(step.input), answer };
                drop(node.react(&self.world, step.input, brought, step.slow, Some(&mut lines)));
            });
            drop(std::panic::catch_unwind(rerun));
        }
        (self.describe(node, step), lines.iter().map(ToString::to_string).collect())
    }

    fn describe(&self, node: &ExploredNode, step: ExploredStep) -> String {
        let id = node.id;
        match step.input {
            Input::Timeout => format!("the election timeout of {id} passes"),
            Input::Propose => format!("a client asks {id} for a write"),
            Input::Beat => format!("the heartbeat interval of {id} passes"),
            Input::Read { .. } => format!("a client asks {id} for a read"),
            Input::Change { choice } => {
                format!("an operator asks {id} for a change: {:?}", self.world.changes[usize::from(choice)])
            }
            Input::Transfer { to } => format!("an operator asks {id} to hand over to n{}", to + 1),
            Input::Persist => format!("the disk of {id} is done"),
            Input::Crash { parts } => {
                let all = node.disk.pending_parts();
                format!("{id} loses power with {parts} of {all} parts written, and starts again")
            }
            Input::Damage { from } => {
                format!("{id} loses power, cannot read its log from {from} on, and starts to recover")
            }
            Input::Pass => "a moment passes".to_owned(),
            Input::Deliver { message } => format!("arrives: {}", self.messages[message as usize]),
            Input::Witness { is_answered } => {
                let request = node.core.witness_request();
                if is_answered {
                    format!("the witness answers {id}: {request:?}")
                } else {
                    format!("{id} gives up: {request:?}")
                }
            }
            Input::LateSwap { .. } => "the witness carries out a late swap".to_owned(),
            Input::Silence => format!("{id} learns that the process of the next node has ended"),
            Input::Stall => format!("a minute passes for {id}"),
            Input::RestoreNode { from } => {
                format!("{id} is restored from a copy that lacks the entries from {from} on")
            }
            Input::RestoreWitness => "the witness is restored to its state before the last write".to_owned(),
            Input::Remount => format!("the share of the witness is mounted or unmounted for {id}"),
        }
    }
}

impl Allowance {
    fn spend(&mut self, step: ExploredStep) {
        let used = match step.input {
            Input::Timeout => &mut self.campaigns,
            Input::Propose => &mut self.proposals,
            Input::Beat => &mut self.heartbeats,
            Input::Read { .. } => &mut self.reads,
            Input::Change { .. } => &mut self.changes,
            Input::Transfer { .. } => &mut self.transfers,
            Input::Crash { .. } => &mut self.crashes,
            Input::Damage { .. } => &mut self.damages,
            Input::Pass => &mut self.moments,
            Input::Witness { .. } | Input::LateSwap { .. } => &mut self.witness,
            Input::Silence => &mut self.silences,
            Input::Stall | Input::RestoreNode { .. } | Input::RestoreWitness | Input::Remount => &mut self.mishaps,
            Input::Persist | Input::Deliver { .. } => &mut 0,
        };
        *used = used.saturating_sub(1);
        self.slow_writes -= u8::from(step.slow);
    }

    fn numbers(&mut self) -> [&mut u8; 13] {
        let Allowance {
            campaigns,
            slow_writes,
            proposals,
            crashes,
            damages,
            heartbeats,
            reads,
            changes,
            transfers,
            moments,
            witness,
            silences,
            mishaps,
        } = self;
        [
            campaigns,
            slow_writes,
            proposals,
            crashes,
            damages,
            heartbeats,
            reads,
            changes,
            transfers,
            moments,
            witness,
            silences,
            mishaps,
        ]
    }
}

impl Address {
    fn of(envelope: &Envelope) -> Address {
        let kind = match &envelope.message {
            Message::Vote(vote) => StepKind::Vote(vote.asked),
            Message::VoteReply(reply) => StepKind::VoteReply(reply.asked),
            Message::Append(_) | Message::Heartbeat(_) | Message::Snapshot(_) => StepKind::Request,
            Message::AppendReply(_) | Message::HeartbeatReply(_) | Message::SnapshotReply(_) => StepKind::Reply,
            // A reply without a request tells a node that it has lost entries (R120). No receiver drops that.
            Message::EntriesLostReply(reply) if reply.incarnation == 0 => StepKind::EntriesLost,
            Message::EntriesLost(_) => StepKind::EntriesLost,
            Message::EntriesLostReply(_) => StepKind::EntriesLostReply,
            Message::TimeoutNow(_) => StepKind::TimeoutNow,
            Message::ReadIndex(_) | Message::ReadIndexReply(_) => StepKind::Other,
        };
        let to = u8::try_from(envelope.to.0 - 1).expect("a small world has few nodes");
        Address { to, term: envelope.term, kind }
    }
}

impl ExploredState {
    /// Fingerprint of the state.
    pub(super) fn fingerprint(&self) -> u128 {
        let mut hasher = Fingerprinter::new();
        let ExploredState { nodes, past, left, witness, asked, network } = self;
        (nodes, past, left, witness, asked).hash(&mut hasher);
        network.iter().for_each(|message| hasher.write_u32(*message));
        hasher.fingerprint()
    }

    /// Appends the state to `bytes`, in a compact form.
    pub(super) fn write(&mut self, bytes: &mut Vec<u8>) {
        let ExploredState { nodes, past, left, witness, asked, network } = self;
        nodes.iter().for_each(|node| write_number(*node, bytes));
        write_number(*past, bytes);
        bytes.extend(left.numbers().map(|number| *number));
        witness.write(bytes);
        write_number(number(asked.len()), bytes);
        asked.iter().for_each(|(ticket, committed)| bytes.extend([*ticket, *committed]));
        write_number(number(network.len()), bytes);
        let mut before = 0;
        for message in network {
            write_number(*message - before, bytes);
            before = *message;
        }
    }

    /// Reads a state that `write` has written from the front of `bytes`, and removes it there.
    pub(super) fn read(bytes: &mut &[u8]) -> ExploredState {
        let mut state = ExploredState::default();
        state.nodes.iter_mut().for_each(|node| *node = read_number(bytes));
        state.past = read_number(bytes);
        state.left.numbers().into_iter().for_each(|number| *number = read_byte(bytes));
        state.witness = ExploredWitness::read(|| read_byte(bytes));
        let asked = read_number(bytes);
        state.asked = (0..asked).map(|_| (read_byte(bytes), read_byte(bytes))).collect();
        let messages = read_number(bytes);
        let mut before = 0;
        for _ in 0..messages {
            before += read_number(bytes);
            state.network.push(before);
        }
        state
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("memory ends before four billion items")
}

impl fmt::Debug for Memory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Memory").field("sizes", &self.sizes()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::WitnessState;

    use super::*;

    #[test]
    fn a_state_is_read_as_it_was_written() {
        let left = Allowance { campaigns: 3, reads: 1, moments: 200, ..Allowance::default() };
        let network = vec![0, 1, 127, 128, 300, 70_000, 5_000_000];
        let mut witness = ExploredWitness::new();
        let (owner, last, owner_last) = (Some(NodeId(2)), LogId::new(7, 2), LogId::new(9, 3));
        let owned = WitnessState { version: 1, term: Term(3), owner, last, owner_last, ..witness.shared };
        witness.answer(0, WitnessRequest::Swap(owned), Mishap::RestoreWitness);
        witness.give_up(WitnessState { owner: None, ..owned });
        witness.remount(1);
        let (nodes, asked) = ([7, 0, 129, 1 << 30, 2], vec![(1, 5), (2, 255)]);
        let state = ExploredState { nodes, past: 77, left, witness, asked, network };
        let other = ExploredState { asked: Vec::new(), network: Vec::new(), ..state.clone() };
        let mut bytes = Vec::new();
        state.clone().write(&mut bytes);
        other.clone().write(&mut bytes);
        let mut rest = &bytes[..];
        assert_eq!([ExploredState::read(&mut rest), ExploredState::read(&mut rest)], [state, other]);
        assert!(rest.is_empty());
    }
}
