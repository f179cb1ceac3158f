//! The network between the nodes: every message takes the same time, unless a plan wants something else.

use std::collections::{BTreeSet, VecDeque};

use raftctl_simulator::sim::rng::SeededRng;
use serde_json::Value;

use super::name;
use super::plan::{Fate, MessageKind};
use super::protocol::Message;

/// Time that a message is in flight.
const LATENCY_MS: u64 = 5;

/// Time that a message from or to a slow node is in flight. A round trip is still shorter than the shortest election
/// timeout of the paper.
const SLOW_LATENCY_MS: u64 = 40;

/// Number of the newest messages that can be replayed.
const HISTORY_MAX: usize = 4_096;

/// The nodes whose vote requests arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Campaigns {
    All,
    Only(usize),
    Nobody,
}

impl Campaigns {
    pub fn includes(self, node: usize) -> bool {
        self == Campaigns::All || self == Campaigns::Only(node)
    }
}

/// A message under way.
#[derive(Clone, Debug)]
pub(super) struct Packet {
    pub from: usize,
    pub to: usize,
    pub message: Message,
    pub extra: Option<Value>,
    /// Number of entries that the logs of sender and receiver had in common when it was sent.
    pub shared: u64,
    /// Whether the receiver had further entries then.
    pub has_diverged: bool,
    /// The message in the form that the recording uses.
    pub story_message: Option<raftctl_story::Message>,
    /// A remark that the account gets when the message arrives.
    pub says: Option<&'static str>,
}

#[derive(Debug)]
pub(super) struct Network {
    /// Nodes that are cut off from all others, and reach each other.
    pub isolated: BTreeSet<usize>,
    /// A node whose messages get lost; it hears the others.
    pub unheard: Option<usize>,
    /// A node whose messages take longer, in both directions.
    pub slow: Option<usize>,
    pub campaigns: Campaigns,
    /// The messages that were sent, each with the time at which it was due.
    history: VecDeque<(u64, Packet)>,
    catches: Vec<(MessageKind, usize, Fate)>,
    /// The end of a storm, and the percentage of messages that are lost until then.
    storm: (u64, u64),
    /// Messages that are held back, each until its receiver's term is higher than its own by this number.
    outdated: Vec<(Packet, u64)>,
    rng: SeededRng,
}

impl Network {
    pub fn new(seed: u64) -> Network {
        const PURPOSE: u64 = 23;
        let rng = SeededRng::stream(seed, PURPOSE);
        let (isolated, catches, outdated) = (BTreeSet::new(), Vec::new(), Vec::new());
        Network {
            isolated,
            unheard: None,
            slow: None,
            campaigns: Campaigns::All,
            history: VecDeque::new(),
            catches,
            storm: (0, 0),
            outdated,
            rng,
        }
    }

    pub fn is_cut(&self, from: usize, to: usize) -> bool {
        self.isolated.contains(&from) != self.isolated.contains(&to) || self.unheard == Some(from)
    }

    pub fn catch(&mut self, kind: MessageKind, count: usize, fate: Fate) {
        self.catches.push((kind, count, fate));
    }

    pub fn storm(&mut self, until_ms: u64, percent: u64) {
        self.storm = (until_ms, percent);
    }

    pub fn loses_everything(&self, now_ms: u64) -> bool {
        let (until, percent) = self.storm;
        now_ms < until && percent == 100
    }

    /// Everything works from now on.
    pub fn mend(&mut self) {
        self.isolated.clear();
        self.unheard = None;
        self.calm();
    }

    /// Every message between connected nodes arrives from now on.
    pub fn calm(&mut self) {
        self.slow = None;
        self.storm = (0, 0);
        self.campaigns = Campaigns::All;
        self.catches.clear();
        self.outdated.clear();
    }

    /// The fate of a message; none for a normal delivery.
    pub fn fate(&mut self, now_ms: u64, packet: &Packet) -> Option<Fate> {
        let caught = self.catches.iter_mut().find(|(kind, count, _)| *count > 0 && is_of(packet, *kind));
        if let Some((_, count, fate)) = caught {
            *count -= 1;
            return Some(*fate);
        }
        let (until, percent) = self.storm;
        (now_ms < until && self.rng.below(100) < percent).then_some(Fate::Lost)
    }

    pub fn remember(&mut self, due_ms: u64, packet: Packet) {
        if self.history.len() == HISTORY_MAX {
            self.history.pop_front();
        }
        self.history.push_back((due_ms, packet));
    }

    /// The messages of one kind between two nodes that were due before now, lost or not. The oldest comes first.
    pub fn history(&self, from: usize, to: usize, kind: MessageKind, now_ms: u64) -> impl Iterator<Item = &Packet> {
        let past = self.history.iter().filter(move |(due_ms, _)| *due_ms < now_ms).map(|(_, packet)| packet);
        past.filter(move |packet| packet.from == from && packet.to == to && is_of(packet, kind))
    }

    pub fn hold(&mut self, packet: Packet, terms: u64) {
        self.outdated.push((packet, terms));
    }

    /// How long a message is under way between two nodes.
    pub fn latency_ms(&self, from: usize, to: usize) -> u64 {
        if self.slow.is_some_and(|slow| slow == from || slow == to) { SLOW_LATENCY_MS } else { LATENCY_MS }
    }

    /// Removes and returns the messages that were held back until this node is in a later term.
    pub fn release(&mut self, to: usize, term: u64) -> Vec<Packet> {
        let is_due = |(packet, terms): &(Packet, u64)| packet.to == to && packet.message.term() + terms <= term;
        let (due, rest): (Vec<_>, _) = std::mem::take(&mut self.outdated).into_iter().partition(is_due);
        self.outdated = rest;
        due.into_iter().map(|(packet, _)| packet).collect()
    }
}

pub(super) fn is_of(packet: &Packet, kind: MessageKind) -> bool {
    match &packet.message {
        Message::AppendEntries { prev_log_index, entries, .. } if kind == MessageKind::Repair => {
            let repeated = packet.shared.checked_sub(*prev_log_index);
            packet.has_diverged && repeated.is_some_and(|repeated| repeated < entries.len() as u64)
        }
        Message::RequestVote { .. } => kind == MessageKind::VoteRequest,
        Message::RequestVoteReply { vote_granted: true, .. } => kind == MessageKind::Vote,
        Message::AppendEntries { entries, .. } if entries.is_empty() => kind == MessageKind::Heartbeat,
        Message::AppendEntries { .. } => kind == MessageKind::Entries,
        Message::InstallSnapshot { .. } => matches!(kind, MessageKind::Entries | MessageKind::Snapshot),
        Message::AppendEntriesReply { success: true, match_index, .. } => {
            kind == MessageKind::Acknowledgement && *match_index > 0
        }
        Message::InstallSnapshotReply { .. } => kind == MessageKind::Acknowledgement,
        Message::AppendEntriesReply { success: false, .. } => kind == MessageKind::Refusal,
        _ => false,
    }
}

impl Packet {
    /// The message as a sentence names it.
    pub fn described(&self) -> String {
        let (from, to) = (name(self.from), name(self.to));
        match &self.message {
            Message::RequestVote { term, .. } => format!("the vote request of {from} to {to} in term {term}"),
            Message::RequestVoteReply { term, vote_granted: true } => {
                format!("the vote of {from} for {to} in term {term}")
            }
            Message::RequestVoteReply { term, .. } => format!("the refusal of {from} to {to} in term {term}"),
            Message::AppendEntries { entries, prev_log_index, term, .. } => match entries.len() as u64 {
                0 => format!("a heartbeat of {from} to {to} in term {term}"),
                1 => format!("entry {} from {from} to {to}", prev_log_index + 1),
                count => format!("entries {} to {} from {from} to {to}", prev_log_index + 1, prev_log_index + count),
            },
            Message::InstallSnapshot { last_included_index, .. } => {
                format!("the snapshot up to entry {last_included_index} from {from} to {to}")
            }
            Message::AppendEntriesReply { success: true, match_index, term }
            | Message::InstallSnapshotReply { match_index, term } => {
                format!("the reply of {from} to {to} in term {term} that it has entry {match_index}")
            }
            Message::AppendEntriesReply { term, .. } => format!("the refusal of {from} to {to} in term {term}"),
        }
    }
}
