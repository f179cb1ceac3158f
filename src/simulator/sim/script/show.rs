//! The output of a script: one line for each event, message, write and outcome, with a mark in the first column.
//!
//! Messages, events and log ids print by their own `Display`, as in logs. This module prints the rest: marks, writes,
//! outcomes and the tables that a script asks for.

use raftctl_raft::event::role_word;
use raftctl_raft::{ChangeRefusal, Envelope, Event, LogId, NodeId, ReadFailure, ReadOutcome, Refusal};

use super::CommandFault;
use super::disk::PendingWrite;
use super::world::{ScriptedCluster, ScriptedNode, log_of};

/// One output line and what kind it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::sim) struct TraceLine {
    mark: char,
    text: String,
    /// Whether commands that print only an outline show this line.
    outline: bool,
}

impl TraceLine {
    pub(in crate::sim) fn plain(text: String) -> TraceLine {
        TraceLine { mark: ' ', text, outline: true }
    }

    pub(in crate::sim) fn message(envelope: &Envelope) -> TraceLine {
        TraceLine { mark: ' ', text: envelope.to_string(), outline: false }
    }

    pub(in crate::sim) fn lost(envelope: &Envelope) -> TraceLine {
        TraceLine { mark: '✗', text: envelope.to_string(), outline: false }
    }

    pub(in crate::sim) fn delivered(envelope: &Envelope) -> TraceLine {
        TraceLine { mark: '▸', text: envelope.to_string(), outline: false }
    }

    pub(super) fn is_outline(&self) -> bool {
        self.outline
    }
}

impl core::fmt::Display for TraceLine {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{} {}", self.mark, self.text)
    }
}

pub(in crate::sim) fn event(id: NodeId, event: &Event) -> TraceLine {
    let (mark, outline) = match event {
        Event::BecamePreCandidate { .. }
        | Event::BecameCandidate { .. }
        | Event::BecameLeader { .. }
        | Event::BecameFollower { .. }
        | Event::Stopped { .. }
        | Event::RecoveryStarted { .. }
        | Event::RecoveryEnded { .. } => ('*', true),
        Event::VoteGranted { .. }
        | Event::VoteRefused { .. }
        | Event::PeerState { .. }
        | Event::MessageDropped { .. }
        | Event::LeaderKnown { .. } => (' ', false),
        _ => (' ', true),
    };
    TraceLine { mark, text: format!("{id} {event}"), outline }
}

pub(in crate::sim) fn write(id: NodeId, write: &PendingWrite) -> TraceLine {
    let mut parts = Vec::new();
    if let Some(hard_state) = write.hard_state {
        let vote = hard_state.vote.map_or("nobody".to_owned(), |vote| vote.to_string());
        parts.push(format!("term={} vote={vote}", hard_state.term));
    }
    if let Some(last) = write.reset_to {
        parts.push(format!("restart the log after {last}"));
    }
    if let Some(from) = write.truncate_from {
        parts.push(format!("truncate from {from}"));
    }
    if !write.append.is_empty() {
        parts.push(list(&write.append));
    }
    if let Some(upto) = write.compact_to {
        parts.push(format!("forget up to {upto}"));
    }
    TraceLine::plain(format!("{id} writes {}: {}", write.seq, parts.join(", ")))
}

pub(in crate::sim) fn read_outcome(id: NodeId, outcome: ReadOutcome) -> TraceLine {
    TraceLine::plain(match outcome {
        ReadOutcome::Ready { ticket, index } => format!("{id} answers read t{ticket} once {index} is applied"),
        ReadOutcome::Failed { ticket, reason: because } => {
            format!("{id} fails read t{ticket}: {}", read_failure(because))
        }
    })
}

fn read_failure(because: ReadFailure) -> &'static str {
    match because {
        ReadFailure::NoLeader => "no leader answered",
        ReadFailure::LostLeadership => "leadership was lost",
        ReadFailure::TermChanged => "the leader or the term changed",
        ReadFailure::TooManyReads => "too many reads wait",
    }
}

pub(super) fn refusal(id: NodeId, refusal: Refusal) -> TraceLine {
    let because = match refusal {
        Refusal::NotLeader { leader: Some(leader) } => format!("it does not lead, ask {leader}"),
        Refusal::NotLeader { leader: None } => "it does not lead and knows no leader".to_owned(),
        Refusal::Transferring { to } => format!("it is handing over to {to}"),
        Refusal::TooManyUncommitted { bytes, limit_bytes } => {
            format!("{bytes} bytes are not committed, {limit_bytes} may be")
        }
        Refusal::NotATarget { node } => format!("{node} cannot take over"),
        Refusal::NotHeard { node: Some(node) } => format!("{node} does not answer"),
        Refusal::NotHeard { node: None } => "no other voter answers and keeps up".to_owned(),
        Refusal::Stopped => "it has stopped".to_owned(),
    };
    TraceLine::plain(format!("{id} refuses: {because}"))
}

pub(super) fn change_refusal(id: NodeId, refusal: ChangeRefusal) -> TraceLine {
    TraceLine::plain(format!("{id} refuses the change: {refusal}"))
}

/// The configurations in force at `ids`, each with the entry that it comes from.
pub(super) fn configs(world: &ScriptedCluster, ids: &[NodeId]) -> Result<Vec<TraceLine>, CommandFault> {
    let line = |id: &NodeId| {
        let core = world.core(*id)?;
        let open = if core.config_index() > core.commit() { ", not committed" } else { "" };
        Ok(TraceLine::plain(format!("{id} counts by {}{open}: {}", core.config_id(), core.config())))
    };
    ids.iter().map(line).collect()
}

/// Log ids, separated by spaces.
pub(super) fn list(entries: &[LogId]) -> String {
    entries.iter().map(LogId::to_string).collect::<Vec<_>>().join(" ")
}

/// One line per node: role, term, vote, leader and progress of its log.
pub(super) fn status(world: &ScriptedCluster) -> Vec<TraceLine> {
    world.nodes.values().map(|node| TraceLine::plain(status_of(node))).collect()
}

fn status_of(node: &ScriptedNode) -> String {
    let id = node.id;
    let Some(core) = &node.core else { return format!("{id} is down") };
    if let Some(fault) = &node.fault {
        return format!("{id} has stopped: {fault}");
    }
    let role = role_word(core.role(), core.config().learners.contains(&id));
    let name = |node: Option<NodeId>| node.map_or("-".to_owned(), |node| node.to_string());
    format!(
        "{id} {role:<13} term={} vote={} leader={} last={} commit={} applied={} durable={}",
        core.term(),
        name(core.vote()),
        name(core.leader()),
        core.last(),
        core.commit(),
        core.applied_index(),
        core.durable(),
    )
}

/// The logs of `ids`. The last compacted entry is in parentheses, a bar follows the last committed entry, and `?` marks
/// an entry that is not durable.
pub(super) fn logs(world: &ScriptedCluster, ids: &[NodeId]) -> Result<Vec<TraceLine>, CommandFault> {
    ids.iter().map(|id| Ok(TraceLine::plain(log_line(world.node(*id)?)))).collect()
}

fn log_line(node: &ScriptedNode) -> String {
    let Some(core) = &node.core else { return format!("{} on disk: {}", node.id, list(&node.disk.log)) };
    let mut text = node.id.to_string();
    let mut barred = false;
    let base = core.first().prev();
    if let Some(term) = core.term_at(base).filter(|_| base.0 > 0) {
        text.push_str(&format!(" ({})", LogId { term, index: base }));
    }
    for entry in log_of(core) {
        if !barred && entry.index > core.commit() {
            text.push_str(" |");
            barred = true;
        }
        text.push_str(&format!(" {entry}"));
        if entry.index > core.durable() {
            text.push('?');
        }
    }
    if !barred {
        text.push_str(" |");
    }
    text
}

/// The progress of each peer as the leader sees it.
pub(super) fn progress(world: &ScriptedCluster, id: NodeId) -> Result<Vec<TraceLine>, CommandFault> {
    let peer = |peer: raftctl_raft::PeerStatus| {
        TraceLine::plain(format!(
            "{id} sees {}: {} matched={} next={}",
            peer.id,
            peer.state.word(),
            peer.matched,
            peer.next
        ))
    };
    Ok(world.core(id)?.peers().map(peer).collect())
}
