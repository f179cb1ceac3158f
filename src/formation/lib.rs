//! The rules by which nodes with the same list of peers form one cluster, and keep it.
//!
//! A node without data asks all peers, again and again. It joins as soon as one of them is a member. Only the first
//! voter of the list creates a cluster, and only if every peer has answered that it has none: silence is not emptiness.

#![forbid(unsafe_code)]

use raftctl_raft::{Config, Goal, NodeId};
use serde::{Deserialize, Serialize};

/// What a node tells its peers about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Presence {
    /// It has no data. It draws a new `nonce` at each start, and after each attempt to join.
    Empty { nonce: u64 },
    /// It has a token, and may write its data at any moment.
    Joining,
    /// It has the data of a member that was removed.
    Former,
    /// It has the data of a member of the cluster with this id.
    Member { cluster: String },
}

/// The next step of a node without data. Numbers are positions in the answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    Create,
    /// Ask these members for a token.
    Join(Vec<usize>),
    /// All peers are empty. Ask them once more.
    Confirm,
    /// These peers do not answer.
    WaitForSilent(Vec<usize>),
    /// These peers know of a cluster, but no member answers.
    WaitForMember(Vec<usize>),
    /// All peers are empty, and this node may not create a cluster.
    WaitForFounder,
    /// These members belong to different clusters.
    Conflict(Vec<usize>),
}

/// The state of a node without data.
#[derive(Clone, Debug, Default)]
pub struct Formation {
    /// The nonces of the last round, if all peers were empty in it.
    nonces: Option<Vec<u64>>,
}

impl Formation {
    /// Takes one answer of each other peer; none for a silent one. A round begins after the one before it has ended.
    ///
    /// One round is not enough to create a cluster. A peer may answer, then join through a member, which loses its disk
    /// before it answers in turn. Equal nonces in two rounds prove that all peers were empty at the same time.
    pub fn decide(&mut self, is_founder: bool, answers: &[Option<Presence>]) -> Decision {
        let before = self.nonces.take();
        let those = |is_meant: fn(&Option<Presence>) -> bool| -> Vec<usize> {
            (0..answers.len()).filter(|at| is_meant(&answers[*at])).collect()
        };
        let members = those(|answer| matches!(answer, Some(Presence::Member { .. })));
        if let Some(first) = members.first() {
            let is_one = members.iter().all(|at| answers[*at] == answers[*first]);
            return if is_one { Decision::Join(members) } else { Decision::Conflict(members) };
        }
        let silent = those(Option::is_none);
        if !silent.is_empty() {
            return Decision::WaitForSilent(silent);
        }
        let nonce = |answer: &Option<Presence>| match answer {
            Some(Presence::Empty { nonce }) => Some(*nonce),
            _ => None,
        };
        self.nonces = answers.iter().map(nonce).collect();
        match &self.nonces {
            None => Decision::WaitForMember(those(|answer| !matches!(answer, Some(Presence::Empty { .. })))),
            Some(_) if !is_founder => Decision::WaitForFounder,
            nonces if *nonces == before => Decision::Create,
            Some(_) => Decision::Confirm,
        }
    }
}

/// What a member does for a peer without data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    Invite(Goal),
    /// Remove this learner, and decide again. A node that replaced it would become a voter, and would leave behind the
    /// member that the learner was to replace.
    RemoveFirst(NodeId),
    /// A running member has this name.
    NameInUse,
}

/// Decides how the peer called `name` joins. `is_running`: whether a member with this name answers.
pub fn admission(config: &Config, name: &str, is_learner: bool, is_running: bool) -> Admission {
    match config.member_named(name).map(|member| member.id) {
        None => Admission::Invite(if is_learner { Goal::Learner } else { Goal::Voter }),
        Some(_) if is_running => Admission::NameInUse,
        Some(id) if config.is_voter(id) => Admission::Invite(Goal::InPlaceOf(id)),
        Some(id) => Admission::RemoveFirst(id),
    }
}

/// The number of the pod with this name in the StatefulSet `set`.
pub fn ordinal(set: &str, name: &str) -> Option<usize> {
    let digits = name.strip_prefix(set)?.strip_prefix('-')?;
    digits.parse().ok().filter(|number: &usize| number.to_string() == digits)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn empty(nonce: u64) -> Option<Presence> {
        Some(Presence::Empty { nonce })
    }

    #[test]
    fn only_the_founder_creates_and_only_after_two_equal_rounds_without_silence() {
        let mut formation = Formation::default();
        assert_eq!(formation.decide(true, &[empty(1), empty(2)]), Decision::Confirm);
        assert_eq!(formation.decide(true, &[empty(1), None]), Decision::WaitForSilent(vec![1]));
        assert_eq!(formation.decide(true, &[empty(1), empty(2)]), Decision::Confirm);
        assert_eq!(formation.decide(true, &[empty(1), empty(3)]), Decision::Confirm);
        assert_eq!(formation.decide(false, &[empty(1), empty(3)]), Decision::WaitForFounder);
        assert_eq!(formation.decide(true, &[empty(1), empty(3)]), Decision::Create);
        assert_eq!(formation.decide(true, &[empty(1), Some(Presence::Former)]), Decision::WaitForMember(vec![1]));
        let member = |cluster: &str| Some(Presence::Member { cluster: cluster.to_owned() });
        assert_eq!(formation.decide(true, &[None, member("a")]), Decision::Join(vec![1]));
        assert_eq!(formation.decide(true, &[member("b"), member("a")]), Decision::Conflict(vec![0, 1]));
    }

    #[test]
    fn only_the_exact_name_of_a_pod_has_an_ordinal() {
        assert_eq!(["db-1", "db-01", "db-1-old", "dbx-1"].map(|name| ordinal("db", name)), [Some(1), None, None, None]);
    }
}
