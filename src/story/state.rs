//! The known state of a node, and its changes.

use raftctl_raft::event::role_word;
use raftctl_raft::{Core, Event, Index, NodeId};
use serde::{Deserialize, Serialize};

use crate::event::NodeEvent;
use crate::record::Record;

/// Maximum number of runs in `State::runs`; older ones are left out.
const RUNS_MAX: usize = 100;

/// Lists each field once: a record holds only the fields that have changed, and readers keep the rest.
macro_rules! state {
    ($($(#[$about:meta])* $field:ident: $kind:ty,)*) => {
        /// The known state of a node, or its changes. A record has only what has changed, unless `all` is set.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default)]
        pub struct State {
            #[serde(rename = "n")]
            pub node: String,
            /// Whether this is the complete state, so that readers need no earlier record of this node.
            #[serde(skip_serializing_if = "core::ops::Not::not")]
            pub all: bool,
            $($(#[$about])* #[serde(skip_serializing_if = "Option::is_none")] pub $field: Option<$kind>,)*
        }

        impl State {
            /// The fields that are new or different in this state; none if there are none.
            pub fn since(&self, before: &State) -> Option<State> {
                let mut changes = State { node: self.node.clone(), ..State::default() };
                let mut has_changed = false;
                $(if self.$field.is_some() && self.$field != before.$field {
                    changes.$field = self.$field.clone();
                    has_changed = true;
                })*
                has_changed.then_some(changes)
            }

            /// Whether the node believes that it leads.
            pub fn is_leader(&self) -> bool {
                self.role.as_deref() == Some("leader")
            }

            /// Applies the changes in a record.
            pub fn take(&mut self, changes: State) {
                if changes.all {
                    *self = State { all: false, ..changes };
                    return;
                }
                $(if changes.$field.is_some() {
                    self.$field = changes.$field;
                })*
            }
        }
    };
}

state! {
    /// Whether its process runs.
    up: bool,
    /// `follower`, `pre-candidate`, `candidate`, `leader` or `learner`.
    role: String,
    term: u64,
    /// The node that has this node's vote in the present term; empty for none.
    vote: String,
    /// The leader that the node knows; empty for none.
    leader: String,
    /// The log as runs of entries with the same term: last index and term of each run.
    runs: Vec<(u64, u64)>,
    /// The first entry that is kept; those before it are in a snapshot.
    first: u64,
    /// Index up to which the log is on disk.
    durable: u64,
    commit: u64,
    applied: u64,
    /// Time until the node stops waiting for a leader, counted from this record.
    patience_ms: u64,
    /// Nodes that this node's messages do not reach, because links are cut on purpose.
    cut: Vec<String>,
    /// Nodes whose messages this node drops on arrival, because links are cut on purpose.
    deaf: Vec<String>,
    /// Nodes whose links with this node are slow or lossy on purpose.
    slow: Vec<String>,
    /// Injected delay of messages on the links in `slow`, and number of packets in a million that are lost there.
    late_ms: u64,
    loss_per_million: u32,
    /// Injected delay of each write to its disk.
    disk_ms: u64,
}

impl State {
    /// A node that does not run.
    pub fn down(node: String) -> State {
        State { node, up: Some(false), ..State::default() }
    }

    /// The changes in the state of a node that follow from an event or a fault; none if there are none.
    pub fn changes_by(record: &Record) -> Option<State> {
        let (node, what) = record.name()?;
        let mut state = State { node: node.to_owned(), up: Some(true), ..State::default() };
        if matches!(what, "stop" | "kill" | "stopped") {
            state.up = Some(false);
            return Some(state);
        }
        let nobody = String::new;
        let (role, leader, term) = match record.event.as_deref()? {
            // Injected faults end with their process.
            NodeEvent::Started { term, .. } => {
                (state.cut, state.deaf) = (Some(Vec::new()), Some(Vec::new()));
                state.end_slowness();
                ("follower", Some(nobody()), *term)
            }
            NodeEvent::Links { from, to, .. } => {
                (state.cut, state.deaf) = (Some(to.clone()), Some(from.clone()));
                return Some(state);
            }
            NodeEvent::Late { ms, peers, .. } => {
                (state.slow, state.late_ms) = (Some(peers.clone()), Some(*ms));
                return Some(state);
            }
            NodeEvent::Loss { per_million, peers, .. } => {
                (state.slow, state.loss_per_million) = (Some(peers.clone()), Some(*per_million));
                return Some(state);
            }
            NodeEvent::SlowDisk { ms } => {
                state.disk_ms = Some(*ms);
                return Some(state);
            }
            NodeEvent::FullSpeed => {
                state.end_slowness();
                return Some(state);
            }
            NodeEvent::Raft(event) => match event {
                Event::BecameLeader { term, .. } => ("leader", Some(node.to_owned()), *term),
                Event::BecamePreCandidate { term, .. } => ("pre-candidate", Some(nobody()), *term),
                Event::BecameCandidate { term, .. } => {
                    state.vote = Some(node.to_owned());
                    ("candidate", Some(nobody()), *term)
                }
                Event::BecameFollower { term, leader, .. } => {
                    ("follower", Some(leader.clone().unwrap_or_default()), *term)
                }
                Event::LeaderKnown { term, leader } => ("follower", Some(leader.clone()), *term),
                Event::VoteGranted { pre: false, to, asked } => {
                    (state.vote, state.term) = (Some(to.clone()), Some(asked.0));
                    return Some(state);
                }
                _ => return None,
            },
            _ => return None,
        };
        (state.role, state.leader, state.term) = (Some(role.to_owned()), leader, Some(term.0));
        Some(state)
    }

    fn end_slowness(&mut self) {
        (self.slow, self.late_ms) = (Some(Vec::new()), Some(0));
        (self.loss_per_million, self.disk_ms) = (Some(0), Some(0));
    }

    /// The state of a node, from its consensus core. Other nodes have their ids as names.
    pub fn of(node: String, core: &Core) -> State {
        State::named(node, core, |id| id.to_string())
    }

    /// Like `of`, but `name` returns the names of other nodes.
    pub fn named(node: String, core: &Core, name: impl Fn(NodeId) -> String) -> State {
        let name = |id: Option<NodeId>| Some(id.map_or_else(String::new, &name));
        let runs: Vec<(u64, u64)> = core.log_runs().map(|(last, term)| (last.0, term.0)).collect();
        let shown = runs.len().saturating_sub(RUNS_MAX);
        let number = |index: Index| Some(index.0);
        State {
            node,
            all: false,
            up: Some(core.fault().is_none()),
            role: Some(role_word(core.role(), core.config().learners.contains(&core.id())).to_owned()),
            term: Some(core.term().0),
            vote: name(core.vote()),
            leader: name(core.leader()),
            runs: Some(runs[shown..].to_vec()),
            first: number(core.first()),
            durable: number(core.durable()),
            commit: number(core.commit()),
            applied: number(core.applied_index()),
            patience_ms: core
                .randomized_election_timeout()
                .map(|span| u64::try_from(span.as_millis()).unwrap_or(u64::MAX)),
            cut: None,
            deaf: None,
            slow: None,
            late_ms: None,
            loss_per_million: None,
            disk_ms: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_changes_in_records_add_up_to_the_complete_state() {
        let before = State { term: Some(1), role: Some("follower".into()), ..State::down("n1".into()) };
        let now = State { term: Some(2), up: Some(true), ..before.clone() };
        let changes = now.since(&before).expect("two fields are different");
        assert_eq!(serde_json::to_string(&changes).expect("plain data"), r#"{"n":"n1","up":true,"term":2}"#);
        assert_eq!(now.since(&now), None);
        let mut known = before;
        known.take(changes);
        assert_eq!(known, now);
    }

    #[test]
    fn a_complete_state_replaces_everything_before_it() {
        let mut known = State { vote: Some("n2".into()), ..State::down("n1".into()) };
        known.take(State { all: true, term: Some(4), ..State::down("n1".into()) });
        assert_eq!(known, State { term: Some(4), ..State::down("n1".into()) });
    }
}
