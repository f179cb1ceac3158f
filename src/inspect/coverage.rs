//! Until when a restored state is complete. The end of a log or a backup is not the end of events: the cluster may have
//! gone on after the copy was made.
//!
//! Each source states what it can prove as a `Coverage`, and `judge` decides from all of them:
//!
//! | source | is complete until |
//! | --- | --- |
//! | a running cluster | the linearizable read with which the command begins |
//! | a log: stopped, copied, kept, bundled or imported | the time of its last committed entry |
//! | a backup | the time in its label |
//! | a snapshot or backup without a label, and all files of etcd | an unknown time |

use raftctl_raft::Index;

use super::entry::time_text;
use super::moment::Target;

/// A proof that every write acknowledged before `until_ms` is in the committed entries up to `last`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coverage {
    last: Index,
    until_ms: Option<u64>,
}

/// What is known of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Judgement {
    /// The state has every write that was acknowledged before this time; none if no such time is known.
    pub complete_until_ms: Option<u64>,
    /// Present if the user has asked for a later time than that.
    pub shortfall: Option<Shortfall>,
}

/// The sources end before the wanted time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortfall {
    until_ms: Option<u64>,
    wanted_ms: u64,
}

impl Coverage {
    pub fn new(last: Index, until_ms: Option<u64>) -> Coverage {
        Coverage { last, until_ms }
    }
}

/// Judges the state after the entry `state`, which a search for `target` has found.
pub fn judge(target: Target, state: Index, sources: &[Coverage]) -> Judgement {
    let until_ms = sources.iter().filter(|source| source.last <= state).filter_map(|source| source.until_ms).max();
    let Target::Time { wall_ms: wanted_ms } = target else {
        return Judgement { complete_until_ms: until_ms, shortfall: None };
    };
    // A search for a time stops before the end of the sources only at an entry that was written after that time.
    let has_later_entry = sources.iter().any(|source| source.last > state);
    match has_later_entry || until_ms >= Some(wanted_ms) {
        true => Judgement { complete_until_ms: Some(wanted_ms), shortfall: None },
        false => Judgement { complete_until_ms: until_ms, shortfall: Some(Shortfall { until_ms, wanted_ms }) },
    }
}

impl std::fmt::Display for Shortfall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let wanted = time_text(self.wanted_ms).unwrap_or_default();
        match self.until_ms.and_then(time_text) {
            Some(until) => write!(
                f,
                "the result may lack writes: it is complete until {until}, and nothing in the given files shows \
                 whether the cluster accepted writes between then and {wanted}"
            ),
            None => write!(f, "the result may lack writes: nothing in the given files shows that they reach {wanted}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Until when the state after entry 7 is complete, and whether it falls short of the time 100.
    fn at_100(sources: &[(u64, Option<u64>)]) -> (Option<u64>, bool) {
        let sources: Vec<Coverage> = sources.iter().map(|(last, until)| Coverage::new(Index(*last), *until)).collect();
        let judgement = judge(Target::Time { wall_ms: 100 }, Index(7), &sources);
        (judgement.complete_until_ms, judgement.shortfall.is_some())
    }

    #[test]
    fn a_time_after_the_end_of_all_sources_is_not_covered() {
        assert_eq!(at_100(&[(7, Some(99)), (3, Some(40))]), (Some(99), true));
        assert_eq!(at_100(&[(7, None)]), (None, true));
        assert_eq!(at_100(&[]), (None, true));
    }

    #[test]
    fn a_later_entry_or_a_later_backup_of_the_same_state_covers_a_time() {
        assert_eq!(at_100(&[(8, None)]), (Some(100), false));
        assert_eq!(at_100(&[(7, Some(50)), (7, Some(100))]), (Some(100), false));
    }

    #[test]
    fn a_state_does_not_inherit_the_time_of_a_later_one() {
        let sources = [Coverage::new(Index(7), Some(50)), Coverage::new(Index(9), Some(90))];
        assert_eq!(judge(Target::End, Index(7), &sources), Judgement { complete_until_ms: Some(50), shortfall: None });
    }
}
