//! The meaning of the words in a status. Programs read these fields as text, so their types cannot change. Code decides
//! by the enums here, and only shows the words.

use super::{MemberStatus, NodeStatus};

/// What a node is at present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    Leader,
    Follower,
    PreCandidate,
    Candidate,
    Learner,
    /// Its log was damaged, and it does not vote until it has all entries again.
    Recovering,
    /// Its process on this machine has ended. No node reports this of itself.
    Down,
    /// It does not answer. No node reports this of itself.
    Unreachable,
    /// A state that only a later version knows.
    Unknown,
}

impl NodeState {
    /// The state that a word in a status or a story stands for.
    pub fn from_word(word: &str) -> NodeState {
        match word {
            "leader" => NodeState::Leader,
            "follower" => NodeState::Follower,
            "pre-candidate" => NodeState::PreCandidate,
            "candidate" => NodeState::Candidate,
            "learner" => NodeState::Learner,
            "recovering" => NodeState::Recovering,
            "down" => NodeState::Down,
            "unreachable" => NodeState::Unreachable,
            _ => NodeState::Unknown,
        }
    }
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberKind {
    Voter,
    Learner,
    /// A kind that only a later version knows.
    Unknown,
}

impl MemberKind {
    /// The kind that the `role` of a member stands for.
    pub fn from_word(word: &str) -> MemberKind {
        match word {
            "voter" => MemberKind::Voter,
            "learner" => MemberKind::Learner,
            _ => MemberKind::Unknown,
        }
    }
}

impl NodeStatus {
    /// The meaning of `state`.
    pub fn node_state(&self) -> NodeState {
        NodeState::from_word(&self.state)
    }

    pub fn is_leader(&self) -> bool {
        self.node_state() == NodeState::Leader
    }
}

impl MemberStatus {
    /// The meaning of `role`.
    pub fn kind(&self) -> MemberKind {
        MemberKind::from_word(&self.role)
    }

    pub fn is_voter(&self) -> bool {
        self.kind() == MemberKind::Voter
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Role;
    use raftctl_raft::event::role_word;

    use super::*;

    #[test]
    fn the_word_for_each_role_is_understood() {
        let state = |role, is_learner| NodeState::from_word(role_word(role, is_learner));
        assert_eq!(state(Role::Leader, false), NodeState::Leader);
        assert_eq!(state(Role::Follower, false), NodeState::Follower);
        assert_eq!(state(Role::Follower, true), NodeState::Learner);
        assert_eq!(state(Role::PreCandidate, false), NodeState::PreCandidate);
        assert_eq!(state(Role::Candidate, false), NodeState::Candidate);
    }
}
