//! How old a follower's state may be. Hearing the leader is not enough, because heartbeats can arrive without entries.

use raftctl_raft::{Index, Time};

#[derive(Default)]
pub(crate) struct Staleness {
    /// A commit index that the leader has announced, and when. Later ones are ignored until this one is applied.
    awaited: Option<(Index, Time)>,
    /// The node has applied all that the leader had announced by this time.
    current_at: Option<Time>,
}

impl Staleness {
    pub(crate) fn note_heartbeat(&mut self, commit: Index, now: Time) {
        self.awaited.get_or_insert((commit, now));
    }

    pub(crate) fn note_applied(&mut self, applied: Index) {
        if let Some((_, announced_at)) = self.awaited.take_if(|(commit, _)| *commit <= applied) {
            self.current_at = Some(announced_at);
        }
    }

    pub(crate) fn current_at(&self) -> Option<Time> {
        self.current_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_that_keeps_applying_is_stale_if_it_stays_far_behind() {
        for (lag, is_current) in [(0, true), (1, true), (6, false)] {
            let mut staleness = Staleness::default();
            for commit in 10..50 {
                let now = Time::from_millis(commit * 100);
                staleness.note_heartbeat(Index(commit), now);
                staleness.note_applied(Index(commit - lag));
                let is_recent = staleness.current_at().is_some_and(|at| now.since(at).as_millis() < 500);
                assert!(commit == 10 || is_recent == is_current, "{lag}");
            }
        }
    }
}
