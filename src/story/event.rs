//! Events of a node as data: those of the consensus core, and those that only its process or other nodes can notice.
//!
//! Stories, files of events and answers to clients hold these fields. `Display` writes the sentence that people read.

use core::fmt;

use raftctl_raft::event::{CampaignCause, StepDownCause};
use raftctl_raft::message::VoteRefusal;
use raftctl_raft::{Event, Fault, Index, LogId, Term};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::record::What;

/// An event at a node. Its fields have the names of nodes, not their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeEvent {
    /// The process has started, and its log ends with `last`. The term of that entry is unknown if the event comes from
    /// a text log that does not name it.
    Started {
        term: Term,
        last: Index,
        last_term: Option<Term>,
    },
    /// The process was asked to stop.
    Stopping {
        because: String,
    },
    /// The process has ended: after a request to stop, or by itself for a reason.
    Stop {
        because: Option<String>,
    },
    /// The process was killed or has crashed.
    Kill {
        /// Whether another node has noticed it. If not, the true time may be much later.
        is_seen: bool,
    },
    /// The process did not run for a while, for example because its machine was overloaded.
    Stalled {
        late_ms: u64,
    },
    PeerConnected {
        peer: String,
    },
    PeerLost {
        peer: String,
        because: String,
    },
    /// From now on, messages from the nodes in `from` do not reach this node, and its own messages do not reach the
    /// nodes in `to`. Both lists are empty when all links are restored.
    Links {
        #[serde(default)]
        from: Vec<String>,
        #[serde(default)]
        to: Vec<String>,
        /// Whether all other nodes are in both lists.
        #[serde(default)]
        are_all: bool,
    },
    /// From now on, messages on the links with these nodes are late.
    Late {
        ms: u64,
        peers: Vec<String>,
        /// Whether all other nodes are in the list. Then messages in both directions are late.
        #[serde(default)]
        are_all: bool,
    },
    /// From now on, `per_million` of a million packets on the links with these nodes are lost.
    Loss {
        per_million: u32,
        peers: Vec<String>,
        #[serde(default)]
        are_all: bool,
    },
    /// From now on, each write to the disk takes longer.
    SlowDisk {
        ms: u64,
    },
    /// Links and disk are neither slow nor lossy any more.
    FullSpeed,
    /// From now on, this node and this client do not reach each other.
    ClientIsolated {
        client: String,
    },
    ClientHealed {
        client: String,
    },
    /// The write of this client at `index` was applied, and the node has dropped its reply on purpose.
    ReplyLost {
        client: String,
        index: Index,
    },
    /// This leader hands over, because its `part`, the disk or the link, is much slower than those of its followers.
    SlowLeader {
        part: String,
        own_ms: u64,
        others_ms: u64,
    },
    #[serde(untagged)]
    Raft(Event<String>),
}

impl NodeEvent {
    /// The event for cut links. `peers` is the number of all other nodes.
    pub fn links(from: Vec<String>, to: Vec<String>, peers: usize) -> NodeEvent {
        let are_all = from == to && to.len() == peers;
        NodeEvent::Links { from, to, are_all }
    }

    /// The event of the consensus core; none for other events.
    pub fn raft(&self) -> Option<&Event<String>> {
        match self {
            NodeEvent::Raft(event) => Some(event),
            _ => None,
        }
    }

    /// A stable kebab-case word for scripts and JSON.
    pub fn name(&self) -> &'static str {
        match self {
            NodeEvent::Started { .. } => "started",
            NodeEvent::Stopping { .. } => "stopping",
            NodeEvent::Stop { .. } => "stop",
            NodeEvent::Kill { .. } => "kill",
            NodeEvent::Stalled { .. } => "stalled",
            NodeEvent::PeerConnected { .. } => "peer-connected",
            NodeEvent::PeerLost { .. } => "peer-lost",
            NodeEvent::Links { from, to, .. } if from.is_empty() && to.is_empty() => "heal",
            NodeEvent::Links { are_all: true, .. } => "isolate",
            NodeEvent::Links { .. } => "cut",
            NodeEvent::Late { .. } => "late",
            NodeEvent::Loss { .. } => "loss",
            NodeEvent::SlowDisk { .. } => "slow-disk",
            NodeEvent::FullSpeed => "full-speed",
            NodeEvent::ClientIsolated { .. } => "client-isolated",
            NodeEvent::ClientHealed { .. } => "client-healed",
            NodeEvent::ReplyLost { .. } => "reply-lost",
            NodeEvent::SlowLeader { .. } => "slow-leader",
            NodeEvent::Raft(event) => event.name(),
        }
    }

    /// The reason, if the event has one.
    pub fn cause(&self) -> Option<String> {
        Some(match self.raft()? {
            Event::BecamePreCandidate { reason, .. } | Event::BecameCandidate { reason, .. } => reason.to_string(),
            Event::BecameFollower { reason, .. } => reason.to_string(),
            Event::VoteRefused { reason, .. } => reason.to_string(),
            _ => return None,
        })
    }

    /// All fields as JSON; none if the event has none.
    pub fn fields(&self) -> Option<Value> {
        match serde_json::to_value(self).expect("events are plain data") {
            Value::Object(event) => event.into_iter().next().map(|(_, fields)| fields),
            _ => None,
        }
    }

    /// The same event, with each name of a node replaced by what `name` returns for it.
    pub(crate) fn map_nodes(self, name: impl Fn(String) -> String) -> NodeEvent {
        match self {
            NodeEvent::PeerConnected { peer } => NodeEvent::PeerConnected { peer: name(peer) },
            NodeEvent::PeerLost { peer, because } => NodeEvent::PeerLost { peer: name(peer), because },
            NodeEvent::Links { from, to, are_all } => {
                let [from, to] = [from, to].map(|nodes| nodes.into_iter().map(&name).collect());
                NodeEvent::Links { from, to, are_all }
            }
            NodeEvent::Late { ms, peers, are_all } => {
                NodeEvent::Late { ms, peers: peers.into_iter().map(name).collect(), are_all }
            }
            NodeEvent::Loss { per_million, peers, are_all } => {
                NodeEvent::Loss { per_million, peers: peers.into_iter().map(name).collect(), are_all }
            }
            NodeEvent::Raft(event) => NodeEvent::Raft(event.map_nodes(name)),
            other => other,
        }
    }

    /// The content of the event's record in a story. For a fault, it has the command that causes the same fault in a
    /// real cluster.
    pub(crate) fn record_content(&self, node: &str) -> What {
        let says = self.to_string();
        let command = match self {
            NodeEvent::Links { are_all: true, .. } => Some(format!("raftctl cluster isolate {node}")),
            NodeEvent::Links { from, to, .. } => Some(links_command(node, from, to)),
            NodeEvent::Late { ms, peers, are_all } => {
                Some(fault_command(node, peers, *are_all, format!("--late {ms}ms")))
            }
            NodeEvent::Loss { per_million, peers, are_all } => {
                Some(fault_command(node, peers, *are_all, format!("--loss {}%", percent(*per_million))))
            }
            NodeEvent::SlowDisk { ms } => Some(format!("raftctl cluster fault {node} --slow-disk {ms}ms")),
            NodeEvent::FullSpeed => Some(format!("raftctl cluster heal {node}")),
            NodeEvent::Stop { .. }
            | NodeEvent::Kill { .. }
            | NodeEvent::ClientIsolated { .. }
            | NodeEvent::ClientHealed { .. }
            | NodeEvent::ReplyLost { .. } => return What::fault(Some(node), self.name(), says),
            _ => None,
        };
        let (node, what) = (node.to_owned(), self.name().to_owned());
        if command.is_some() {
            return What::Fault { node: Some(node), what, says, command };
        }
        let (term, index) = self.term_and_index();
        let (term, index) = (term.map(|term| term.0), index.map(|index| index.0));
        let rule =
            if matches!(self, NodeEvent::SlowLeader { .. }) { Some("R154") } else { self.raft().and_then(rule_of) };
        let rule = rule.map(str::to_owned);
        What::Event { node, what, says, rule, term, index, seq: None }
    }

    /// The term and the entry that an event is about.
    fn term_and_index(&self) -> (Option<Term>, Option<Index>) {
        let Some(event) = self.raft() else { return (None, None) };
        match event {
            Event::BecamePreCandidate { term, .. }
            | Event::BecameCandidate { term, .. }
            | Event::BecameLeader { term, .. }
            | Event::BecameFollower { term, .. }
            | Event::LeaderKnown { term, .. }
            | Event::WentOnAlone { term }
            | Event::WitnessOwned { term, .. }
            | Event::VoteGranted { asked: term, .. }
            | Event::VoteRefused { asked: term, .. } => (Some(*term), None),
            Event::CommitAdvanced { to: LogId { term, index } }
            | Event::SnapshotTaken { last: LogId { term, index } }
            | Event::WitnessReleased { last: LogId { term, index } }
            | Event::SnapshotInstalled { last: LogId { term, index }, .. }
            | Event::RecoveryStarted { last: LogId { term, index } }
            | Event::EntriesLost { last: LogId { term, index }, .. } => (Some(*term), Some(*index)),
            Event::Truncated { from: index, .. }
            | Event::ConfigEffective { at: index, .. }
            | Event::ConfigRolledBack { to: index }
            | Event::Removed { at: index }
            | Event::Compacted { upto: index }
            | Event::RecoveryEnded { at: index }
            | Event::PeerRegressed { acknowledged: index, .. } => (None, Some(*index)),
            _ => (None, None),
        }
    }
}

/// The end of a sentence that begins with the node's name.
impl fmt::Display for NodeEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeEvent::Started { term, last, last_term } => {
                write!(f, "started in term {term} with the log up to {last}")?;
                last_term.map_or(Ok(()), |term| write!(f, "@{term}"))
            }
            NodeEvent::Stopping { because } => write!(f, "is stopping: {because}"),
            NodeEvent::Stop { because: None } => f.write_str("was stopped"),
            NodeEvent::Stop { because: Some(because) } => write!(f, "was stopped: {because}"),
            NodeEvent::Kill { is_seen: true } => f.write_str("crashed or was killed"),
            NodeEvent::Kill { is_seen: false } => {
                f.write_str("crashed or was killed some time after the last log line")
            }
            NodeEvent::Stalled { late_ms } => write!(f, "woke up {late_ms} ms late"),
            NodeEvent::PeerConnected { peer } => write!(f, "is connected to {peer}"),
            NodeEvent::PeerLost { peer, because } => write!(f, "cannot reach {peer}: {because}"),
            NodeEvent::Links { from, to, .. } => match (from.as_slice(), to.as_slice()) {
                ([], []) => f.write_str("is connected again"),
                ([], to) => write!(f, "is no longer heard by {}", to.join(" ")),
                (from, []) => write!(f, "no longer hears {}", from.join(" ")),
                (from, _) => write!(f, "is cut off from {}", from.join(" ")),
            },
            NodeEvent::Late { ms, are_all: true, .. } => write!(f, "sends and hears everything {ms} ms late"),
            NodeEvent::Late { ms, peers, .. } => write!(f, "has a slow link with {}: {ms} ms late", peers.join(" ")),
            NodeEvent::Loss { per_million, are_all: true, .. } => {
                write!(f, "loses {} % of its packets", percent(*per_million))
            }
            NodeEvent::Loss { per_million, peers, .. } => {
                write!(f, "loses {} % of its packets on the link with {}", percent(*per_million), peers.join(" "))
            }
            NodeEvent::SlowDisk { ms } => write!(f, "has a slow disk: {ms} ms for each write"),
            NodeEvent::FullSpeed => f.write_str("runs at full speed again"),
            NodeEvent::ClientIsolated { client } => write!(f, "is cut off from client {client}"),
            NodeEvent::ClientHealed { client } => write!(f, "is reachable for client {client} again"),
            NodeEvent::ReplyLost { client, index } => write!(f, "loses the reply to write {index} of client {client}"),
            NodeEvent::SlowLeader { part, own_ms, others_ms } => {
                write!(f, "hands over: its {part} took {own_ms} ms, and those of its followers {others_ms} ms")
            }
            NodeEvent::Raft(event) => event.fmt(f),
        }
    }
}

fn percent(per_million: u32) -> f64 {
    f64::from(per_million) / 10_000.0
}

/// The command that makes the links of a real node slow or lossy: all of them, or only the one to the first peer, since
/// a command takes no more than one.
fn fault_command(node: &str, peers: &[String], are_all: bool, fault: String) -> String {
    match peers.first().filter(|_| !are_all) {
        Some(peer) => format!("raftctl cluster fault {node} --from {peer} {fault}"),
        None => format!("raftctl cluster fault {node} {fault}"),
    }
}

/// The command that cuts links of a real node, or restores them. If links to several peers are cut, the command cuts
/// only the first one.
fn links_command(node: &str, from: &[String], to: &[String]) -> String {
    match (from, to) {
        ([], []) => format!("raftctl cluster heal {node}"),
        ([], [first, ..]) => format!("raftctl cluster isolate {node} --from {first} --one-way"),
        ([first, ..], []) => format!("raftctl cluster isolate {first} --from {node} --one-way"),
        ([first, ..], [_, ..]) => format!("raftctl cluster isolate {node} --from {first}"),
    }
}

/// The rule of `src/raft/rules.md` that led to an event; none if there is no single one.
pub fn rule_of<N>(event: &Event<N>) -> Option<&'static str> {
    Some(match event {
        Event::BecamePreCandidate { reason: CampaignCause::LeaderGone, .. } => "R132",
        Event::BecamePreCandidate { .. } => "R12",
        Event::BecameCandidate { reason, .. } => match reason {
            CampaignCause::PreVotesWon => "R19",
            CampaignCause::ElectionTimeout { .. } => "R12",
            CampaignCause::Transfer => "R104",
            CampaignCause::LeaderGone => "R132",
            CampaignCause::Asked => return None,
        },
        Event::BecameLeader { .. } => "R25",
        Event::BecameFollower { reason, .. } => match reason {
            StepDownCause::HigherTerm { .. } => "R7",
            StepDownCause::LeaderFound { .. } => "R24",
            StepDownCause::HandedOver { .. } => "R105",
            StepDownCause::NoQuorum => "R22",
            StepDownCause::VotesLost => "R18",
            StepDownCause::NoLongerVoter => "R76",
            StepDownCause::DiskStall => "R59",
        },
        Event::VoteGranted { pre: true, .. } => "R19",
        Event::VoteGranted { pre: false, .. } => "R16",
        Event::VoteRefused { reason, .. } => match reason {
            VoteRefusal::StaleTerm => "R7",
            VoteRefusal::LogBehind { .. } | VoteRefusal::AlreadyVoted { .. } => "R16",
            VoteRefusal::LeaderKnown { .. } | VoteRefusal::LeaderAlive { .. } => "R20",
            VoteRefusal::LeaseMayHold => "R21",
            VoteRefusal::Recovering => "R64",
        },
        Event::CommitAdvanced { .. } => "R47",
        Event::Truncated { .. } => "R32",
        Event::PeerState { .. } => "R37",
        Event::ConfigEffective { .. } => "R71",
        Event::ConfigRolledBack { .. } => "R74",
        Event::Removed { .. } | Event::RemovalNoticeEnded { .. } => "R77",
        Event::LearnerReady { .. } | Event::LearnerTooSlow { .. } => "R75",
        Event::TransferStarted { .. } | Event::TransferEnded { .. } => "R103",
        Event::SnapshotTaken { .. } => "R83",
        Event::SnapshotFailed { .. } | Event::SnapshotOffered { .. } => "R85",
        Event::SnapshotInstalled { .. } => "R86",
        Event::Compacted { .. } => "R84",
        Event::PeerLeftBehind { .. } => "R124",
        Event::RecoveryStarted { .. } | Event::RecoveryEnded { .. } => "R64",
        Event::PeerRecovers { .. } => "R66",
        Event::PeerRegressed { .. } | Event::EntriesLost { .. } => "R120",
        Event::ProgramStuck { .. } | Event::CallSkipped { .. } => "R138",
        Event::CallVersion { .. } => "R140",
        Event::AnswersDiffer { .. } | Event::ProgramCopyExcluded { .. } => "R139",
        Event::ProgramCopyRepaired { .. } | Event::ProgramCopyNotRepaired { .. } => "R139",
        Event::WentOnAlone { .. } => "R143",
        Event::WitnessOwned { .. } | Event::WitnessRefused { .. } => "R142",
        Event::WitnessReleased { .. } => "R144",
        Event::WitnessOutdated { .. } => "R146",
        Event::Stopped { reason: Fault::Disk { .. } } => "R60",
        Event::Stopped { reason: Fault::Invariant { .. } } => "R6",
        Event::LeaderKnown { .. } | Event::DiskLow | Event::DiskRoom | Event::MessageDropped { .. } => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_for_cut_links_cuts_the_same_directions() {
        let [none, n2] = [vec![], vec!["n2".to_owned()]];
        assert_eq!(links_command("n1", &n2, &n2), "raftctl cluster isolate n1 --from n2");
        // n1 sends nothing to n2, or gets nothing from it.
        assert_eq!(links_command("n1", &none, &n2), "raftctl cluster isolate n1 --from n2 --one-way");
        assert_eq!(links_command("n1", &n2, &none), "raftctl cluster isolate n2 --from n1 --one-way");
        assert_eq!(links_command("n1", &none, &none), "raftctl cluster heal n1");
    }
}
