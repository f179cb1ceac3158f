//! Derives from a trace what each node knew before and after each of its turns.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::rc::Rc;

use serde::Deserialize;
use serde_json::{Value, json};

use super::trace::Turn;
use crate::checks::has_majority;
use crate::plan::NODES_MAX;
use crate::protocol::{Entry, Message, NodeLine, Role, Stored};
use crate::{name, protocol};

/// Examines a turn. Its finding continues a sentence after the name of the node.
pub(super) type Rule = fn(&Step) -> Option<String>;

/// A parsed turn.
pub(super) struct Step {
    /// Its position in the trace.
    pub number: usize,
    pub node: usize,
    pub time: u64,
    pub random: f64,
    pub input: Input,
    pub outputs: Vec<NodeLine>,
    pub before: Rc<Knowledge>,
    pub after: Rc<Knowledge>,
}

pub(super) enum Input {
    Init,
    Wake,
    Command { id: u64 },
    Message { from: usize, message: Message },
}

/// The state that a correct node would have after the same lines.
#[derive(Clone, Default)]
pub(super) struct Knowledge {
    /// Position of the node's newest `init` in the trace.
    pub started: usize,
    /// The log lacks the entries that the snapshot covers.
    pub stored: Rc<Stored>,
    pub has_stored_since_start: bool,
    pub role: Role,
    pub commit: u64,
    pub wake_at: Option<u64>,
    /// Time at which `wake_at` last changed.
    pub timer_set_at: u64,
    /// The members before the first entry of the log.
    first_members: BTreeSet<usize>,
    pub this_term: TermKnowledge,
}

/// The knowledge that ends with a term.
#[derive(Clone, Default)]
pub(super) struct TermKnowledge {
    pub has_heard_leader: bool,
    pub votes: BTreeSet<usize>,
    pub followers: BTreeMap<usize, Follower>,
    /// Time of the last message that the node sent.
    pub sent_at: u64,
    /// Position in the trace of the newest successful `AppendEntriesReply` of an earlier term.
    pub stale_reply: Option<usize>,
}

/// What a leader has sent to a follower, and heard from it.
#[derive(Clone, Copy, Default)]
pub(super) struct Follower {
    pub confirmed: u64,
    /// The `prevLogIndex` that it was sent last.
    pub previous: u64,
    /// Its refusals since `previous` changed.
    pub refusals: u32,
}

/// Parses the turns up to the first one that breaks the protocol.
pub(super) fn steps(turns: &[Turn]) -> Vec<Step> {
    let mut nodes: BTreeMap<usize, Rc<Knowledge>> = BTreeMap::new();
    // The members in each snapshot, by its last index. Its `data` is opaque, so they come from the node that took it.
    let mut in_snapshots: BTreeMap<u64, BTreeSet<usize>> = BTreeMap::new();
    let step = |(number, turn): (usize, &Turn)| {
        let known = nodes.entry(turn.node).or_default();
        let mut step = Step::parse(number, turn, known)?;
        let mut outcome = step.outcome();
        let end = outcome.stored.snapshot_end();
        outcome.first_members.clone_from(in_snapshots.entry(end).or_insert_with(|| step.members_up_to(end)));
        *known = Rc::new(outcome);
        step.after = Rc::clone(known);
        Some(step)
    };
    turns.iter().enumerate().map_while(step).collect()
}

impl Step {
    fn parse(number: usize, turn: &Turn, known: &Rc<Knowledge>) -> Option<Step> {
        let mut line: Value = serde_json::from_str(&turn.input).ok()?;
        let time = line["time"].as_u64()?;
        let random = line["random"].as_f64()?;
        let mut before = Rc::clone(known);
        let input = match line["type"].as_str()? {
            "init" => {
                before = Rc::new(Knowledge::at_start(number, &line)?);
                Input::Init
            }
            "wake" => Input::Wake,
            "command" => Input::Command { id: line["command"]["id"].as_u64()? },
            _ => {
                let from = (0..NODES_MAX).position(|node| line["from"].as_str() == Some(&name(node)))?;
                line.as_object_mut()?.retain(|field, _| !["from", "extra", "time", "random"].contains(&field.as_str()));
                Input::Message { from, message: serde_json::from_value(line).ok()? }
            }
        };
        let node = turn.node;
        let outputs =
            turn.output.lines().map(|text| protocol::read(text, node, NODES_MAX).ok()).collect::<Option<_>>()?;
        Some(Step { number, node, time, random, input, outputs, after: Rc::clone(&before), before })
    }

    /// The members by the entries up to `end` that the node had before this turn, or has received in it.
    fn members_up_to(&self, end: u64) -> BTreeSet<usize> {
        let mut log: BTreeMap<u64, &Entry> = self.before.indexes().zip(&self.before.stored.log).collect();
        if let Some(Message::AppendEntries { prev_log_index, entries, .. }) = self.heard_current() {
            log.extend((prev_log_index + 1..).zip(entries));
        }
        let newest = log.range(..=end).rev().find_map(|(_, entry)| protocol::members(&entry.command));
        newest.unwrap_or_else(|| self.before.first_members.clone())
    }

    fn outcome(&self) -> Knowledge {
        let mut known = Knowledge::clone(&self.before);
        for line in &self.outputs {
            match line {
                NodeLine::Store(stored) => {
                    known.stored = Rc::new(stored.clone());
                    known.has_stored_since_start = true;
                }
                NodeLine::Done { role, commit_index, wake_at, .. } => {
                    known.role = *role;
                    known.commit = *commit_index;
                    known.wake_at = *wake_at;
                }
                _ => {}
            }
        }
        if known.wake_at != self.before.wake_at {
            known.timer_set_at = self.time;
        }
        if known.term() != self.before.term() {
            known.this_term = TermKnowledge::default();
        }
        if let Input::Message { from, message } = &self.input {
            if message.term() == known.term() {
                known.this_term.hear(*from, message);
            } else if matches!(message, Message::AppendEntriesReply { success: true, .. }) {
                known.this_term.stale_reply = Some(self.number);
            }
        }
        for (to, message) in self.sent() {
            known.this_term.sent_at = self.time;
            if let Message::AppendEntries { prev_log_index, .. } = message {
                let follower = known.this_term.followers.entry(to).or_default();
                if follower.previous != *prev_log_index {
                    follower.previous = *prev_log_index;
                    follower.refusals = 0;
                }
            }
        }
        known
    }

    pub fn heard(&self) -> Option<&Message> {
        match &self.input {
            Input::Message { message, .. } => Some(message),
            _ => None,
        }
    }

    /// The message of the input, unless its term is over.
    pub fn heard_current(&self) -> Option<&Message> {
        self.heard().filter(|message| message.term() >= self.before.term())
    }

    /// The messages of the output, each with its receiver.
    pub fn sent(&self) -> impl Iterator<Item = (usize, &Message)> {
        self.outputs.iter().filter_map(|line| match line {
            NodeLine::Send { to, message, .. } => Some((*to, message)),
            _ => None,
        })
    }

    /// Whether the node grants a vote; none if it sends no `RequestVoteReply`.
    pub fn vote(&self) -> Option<bool> {
        self.sent().find_map(|(_, message)| match message {
            Message::RequestVoteReply { vote_granted, .. } => Some(*vote_granted),
            _ => None,
        })
    }

    /// The `matchIndex` of a successful `AppendEntriesReply` in the output.
    pub fn confirmed(&self) -> Option<u64> {
        self.sent().find_map(|(_, message)| match message {
            Message::AppendEntriesReply { success: true, match_index, .. } => Some(*match_index),
            _ => None,
        })
    }

    /// Index of the last entry that an `AppendEntries` in the input covers.
    pub fn last_new_index(&self) -> Option<u64> {
        let Message::AppendEntries { prev_log_index, entries, .. } = self.heard()? else { return None };
        Some(prev_log_index.saturating_add(entries.len() as u64))
    }

    pub fn answers(&self, request: u64) -> bool {
        self.outputs.iter().any(|line| matches!(line, NodeLine::Answer { id, .. } if *id == request))
    }

    pub fn campaigns(&self) -> bool {
        self.sent().any(|(_, message)| matches!(message, Message::RequestVote { .. }))
    }

    pub fn becomes_leader(&self) -> bool {
        self.before.role != Role::Leader && self.after.role == Role::Leader
    }

    /// Whether this node and the others are a majority.
    pub fn is_majority_with(&self, others: impl Iterator<Item = usize>) -> bool {
        has_majority(others.chain([self.node]), &self.before.members())
    }

    pub fn newly_committed(&self) -> impl Iterator<Item = u64> {
        self.after.indexes().filter(|index| self.before.commit < *index && *index <= self.after.commit)
    }

    /// Index of the first entry that the node removes or replaces, other than by compaction.
    pub fn first_dropped(&self) -> Option<u64> {
        let mut kept = self.before.indexes().filter(|index| *index > self.after.stored.snapshot_end());
        kept.find(|index| self.before.term_at(*index) != self.after.term_at(*index))
    }
}

impl Knowledge {
    fn at_start(started: usize, init: &Value) -> Option<Knowledge> {
        let stored = json!({
            "currentTerm": init["currentTerm"],
            "votedFor": init["votedFor"],
            "snapshot": init["snapshot"],
            "log": init["log"],
        });
        let stored = Rc::new(Stored::deserialize(stored).ok()?);
        let count = init["members"].as_array().map_or(init["peers"].as_array()?.len() + 1, Vec::len);
        Some(Knowledge { started, stored, first_members: (0..count).collect(), ..Knowledge::default() })
    }

    pub fn term(&self) -> u64 {
        self.stored.current_term
    }

    pub fn last_index(&self) -> u64 {
        self.stored.snapshot_end().saturating_add(self.stored.log.len() as u64)
    }

    /// The term and the index of the last entry. A greater pair is more up to date (§5.4.1).
    pub fn log_end(&self) -> (u64, u64) {
        (self.term_at(self.last_index()).unwrap_or_default(), self.last_index())
    }

    /// The indexes of the entries after the snapshot.
    pub fn indexes(&self) -> RangeInclusive<u64> {
        self.stored.snapshot_end().saturating_add(1)..=self.last_index()
    }

    pub fn entry(&self, index: u64) -> Option<&Entry> {
        self.stored.log.get(usize::try_from(index.checked_sub(*self.indexes().start())?).ok()?)
    }

    /// None if the entry is missing or compacted.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.stored.snapshot_end() {
            return Some(self.stored.snapshot.as_ref().map_or(0, |snapshot| snapshot.last_included_term));
        }
        self.entry(index).map(|entry| entry.term)
    }

    pub fn command_id(&self, index: u64) -> Option<u64> {
        self.entry(index)?.command["id"].as_u64()
    }

    pub fn members(&self) -> BTreeSet<usize> {
        let newest = self.stored.log.iter().rev().find_map(|entry| protocol::members(&entry.command));
        newest.unwrap_or_else(|| self.first_members.clone())
    }
}

impl TermKnowledge {
    fn hear(&mut self, from: usize, message: &Message) {
        match message {
            Message::RequestVoteReply { vote_granted: true, .. } => {
                self.votes.insert(from);
            }
            Message::AppendEntries { .. } | Message::InstallSnapshot { .. } => self.has_heard_leader = true,
            Message::AppendEntriesReply { success: false, .. } => self.followers.entry(from).or_default().refusals += 1,
            Message::AppendEntriesReply { match_index, .. } | Message::InstallSnapshotReply { match_index, .. } => {
                let follower = self.followers.entry(from).or_default();
                follower.confirmed = follower.confirmed.max(*match_index);
                follower.refusals = 0;
            }
            Message::RequestVote { .. } | Message::RequestVoteReply { .. } => {}
        }
    }

    /// The followers that have confirmed this entry.
    pub fn holders(&self, index: u64) -> impl Iterator<Item = usize> {
        self.followers.iter().filter(move |(_, follower)| follower.confirmed >= index).map(|(node, _)| *node)
    }
}
