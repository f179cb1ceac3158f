//! The names of nodes in stories and logs. Consensus itself uses only ids.

use std::collections::BTreeMap;

use raftctl_raft::{Config, Event, MEMBERS_MAX, NodeId};

use crate::record::Record;

/// Beginning of the log line that lists the names of members. Later lines of the log call nodes by these names; earlier
/// versions of raftctl wrote `n` and the id.
pub(crate) const NAMES_LINE: &str = "members: ";

/// The names of nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    members: BTreeMap<NodeId, String>,
    /// Nodes that were members, unless another one has their name now.
    former: BTreeMap<NodeId, String>,
}

impl Names {
    pub fn of(members: impl IntoIterator<Item = (NodeId, String)>) -> Names {
        let members = members.into_iter().filter(|(_, name)| !name.is_empty()).collect();
        Names { members, former: BTreeMap::new() }
    }

    /// Takes the names from a configuration. Returns whether the members or their names have changed.
    pub fn follow(&mut self, config: &Config) -> bool {
        let members = config.members.iter().map(|member| (member.id, member.name.clone())).collect();
        let before = core::mem::replace(&mut self.members, members);
        let has_changed = before != self.members;
        if has_changed {
            self.former.extend(before);
            self.former
                .retain(|id, name| !self.members.contains_key(id) && !self.members.values().any(|one| one == name));
            while self.former.len() > MEMBERS_MAX {
                self.former.pop_first();
            }
        }
        has_changed
    }

    /// The name of a node. It is `node 7` if the name is unknown, or now belongs to another node.
    pub fn name_of(&self, id: NodeId) -> String {
        self.known(id).unwrap_or_else(|| id.numbered())
    }

    /// The record of an event of consensus at a node.
    pub fn record(&self, at_us: u64, node: NodeId, event: &Event) -> Record {
        Record::of_raft(at_us, &self.name_of(node), event, |id| self.name_of(id))
    }

    /// The line of a log with the name of each id: `members: 1 tokyo, 2 n3`.
    pub fn line(&self) -> String {
        let members: Vec<String> = self.members.iter().map(|(id, name)| format!("{} {name}", id.0)).collect();
        format!("{NAMES_LINE}{}", members.join(", "))
    }

    /// The name of a node that the log of an early version calls `n7`: such versions wrote `n` and the id. Returns any
    /// other text unchanged.
    pub(crate) fn of_logged_id(&self, id: String) -> String {
        let digits = id.strip_prefix('n').filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
        digits.and_then(|digits| digits.parse().ok()).and_then(|number| self.known(NodeId(number))).unwrap_or(id)
    }

    fn known(&self, id: NodeId) -> Option<String> {
        self.members.get(&id).or_else(|| self.former.get(&id)).cloned()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Member, StorageId, Term};

    use super::*;

    fn config(members: &[(u64, &str)]) -> Config {
        let member = |(id, name): &(u64, &str)| Member {
            id: NodeId(*id),
            name: (*name).to_owned(),
            address: "h:1".to_owned(),
            storage: StorageId(1),
        };
        Config::of(members.iter().map(member).collect(), Vec::new())
    }

    #[test]
    fn a_name_stands_for_the_newest_node_that_has_it() {
        let mut names = Names::default();
        assert!(names.follow(&config(&[(1, "n3"), (2, "n1"), (3, "tokyo")])));
        assert!(!names.follow(&config(&[(1, "n3"), (2, "n1"), (3, "tokyo")])));
        assert_eq!(names.line(), "members: 1 n3, 2 n1, 3 tokyo");
        let known = |names: &Names| [1, 2, 3, 4, 9].map(|id| names.name_of(NodeId(id)));
        assert_eq!(known(&names), ["n3", "n1", "tokyo", "node 4", "node 9"]);
        // Another node has taken the place and the name of node 2, and node 3 has left.
        assert!(names.follow(&config(&[(1, "n3"), (4, "n1")])));
        assert_eq!(known(&names), ["n3", "node 2", "tokyo", "n1", "node 9"]);
        let event = Event::LeaderKnown { term: Term(7), leader: NodeId(4) };
        let record = names.record(1, NodeId(1), &event);
        assert_eq!(record.what.node(), Some("n3"));
        assert_eq!(record.raft().expect("it is one").to_string(), "follows n1 in term 7");
    }
}
