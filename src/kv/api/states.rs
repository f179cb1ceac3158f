//! The state of a node, and the kind and fault of a member. Messages, JSON and stories have them as words.

use core::fmt;

use serde::{Serialize, Serializer};

/// What a node is at present.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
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
    #[default]
    Unknown,
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberKind {
    Voter,
    Learner,
    /// A kind that only a later version knows.
    #[default]
    Unknown,
}

/// A fault that a user has injected into a member on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberFault {
    Paused,
    /// Some or all of its links are cut.
    Isolated,
    Late,
    Loss,
    SlowDisk,
}

/// Gives each variant of an enum its word.
macro_rules! words {
    ($name:ident { $($variant:ident = $word:literal,)+ }) => {
        impl $name {
            pub const fn word(self) -> &'static str {
                match self {
                    $($name::$variant => $word,)+
                }
            }

            pub fn from_word(word: &str) -> Option<$name> {
                match word {
                    $($word => Some($name::$variant),)+
                    _ => None,
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.word())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.word())
            }
        }
    };
}

words! { NodeState {
    Leader = "leader",
    Follower = "follower",
    PreCandidate = "pre-candidate",
    Candidate = "candidate",
    Learner = "learner",
    Recovering = "recovering",
    Down = "down",
    Unreachable = "unreachable",
    Unknown = "unknown",
} }

words! { MemberKind {
    Voter = "voter",
    Learner = "learner",
    Unknown = "unknown",
} }

words! { MemberFault {
    Paused = "paused",
    Isolated = "isolated",
    Late = "late",
    Loss = "loss",
    SlowDisk = "slow-disk",
} }

#[cfg(test)]
mod tests {
    use raftctl_raft::Role;
    use raftctl_raft::event::role_word;

    use super::*;

    #[test]
    fn the_word_for_each_role_is_understood() {
        let state = |role, is_learner| NodeState::from_word(role_word(role, is_learner)).unwrap();
        assert_eq!(state(Role::Leader, false), NodeState::Leader);
        assert_eq!(state(Role::Follower, false), NodeState::Follower);
        assert_eq!(state(Role::Follower, true), NodeState::Learner);
        assert_eq!(state(Role::PreCandidate, false), NodeState::PreCandidate);
        assert_eq!(state(Role::Candidate, false), NodeState::Candidate);
    }
}
