//! Finds out whether the copies of the user's program give the same answers (R139).
//!
//! The leader writes digests of its copy's answers into the log. Each node compares them with the answers of its own
//! copy, which may come before or after the digest. So every answer is compared, even if the node was away, or runs
//! calls again after a start.

use core::time::Duration;

use raftctl_kv::codec::contacts::{DisputedAnswer, shortened};
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_raft::{Index, Time};

use super::by_call::ByCall;

/// Maximum number of digests in one entry of the log.
const WRITTEN_MAX: usize = 4_096;

/// Shortest pause between two entries with digests, unless one would be full.
const WRITE_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum number of answers of this node's copy that wait for the leader's digests, and of digests that wait for its
/// answers. Beyond that, the oldest are dropped without a comparison.
const WAITING_MAX: usize = 64 << 10;

#[derive(Debug, Default)]
pub(super) struct AnswerDigests {
    /// Digests of answers of this node's copy for which no leader has written a digest yet.
    own: ByCall<u32>,
    /// Digests from leaders for calls that this node's copy has not answered yet.
    expected: ByCall<u32>,
    /// The newest call to which this node's copy and a leader's have given the same answer.
    pub(super) equal_at: Index,
    leads: bool,
    /// As leader: the last call whose digest it has proposed, and the time when it did.
    written_to: Index,
    written_at: Time,
}

impl AnswerDigests {
    /// Forgets all digests, because the program continues with another state.
    pub(super) fn restart(&mut self) {
        *self = AnswerDigests { leads: self.leads, ..AnswerDigests::default() };
    }

    /// Continues with a state that has all calls up to this one.
    pub(super) fn continue_after(&mut self, upto: Index) {
        self.own.clear();
        self.expected.forget_before(upto.next());
        self.written_to = Index(0);
    }

    /// Notes a change of leadership. The log of the new leader may lack the digests that the last one has written.
    pub(super) fn leader_changed(&mut self, leads: bool) {
        (self.leads, self.written_to) = (leads, Index(0));
    }

    /// Notes that an entry with digests was refused. The leader writes all digests again that are not applied yet.
    pub(super) fn refused(&mut self) {
        self.written_to = Index(0);
    }

    /// Whether this leader has digests to write.
    pub(super) fn are_waiting(&self) -> bool {
        self.leads && self.own.last().is_some_and(|last| last > self.written_to)
    }

    /// Forgets answers to calls before this one. Leaders write digests in the order of the calls, so none will come for
    /// them.
    pub(super) fn forget_before(&mut self, call: Index) {
        self.own.forget_before(call);
    }

    /// Takes an answer of this node's copy. Returns whether a leader's copy has given another answer.
    pub(super) fn answered(&mut self, call: Index, answer: &ProgramAnswer) -> bool {
        let digest = answer.digest();
        match self.expected.remove(call) {
            Some(expected) => self.differs(call, expected, digest),
            None => {
                put(&mut self.own, call, digest);
                false
            }
        }
    }

    /// Takes a leader's digest of an answer. Returns whether this node's copy has given another answer.
    pub(super) fn compare(&mut self, call: Index, digest: u32, answered_to: Index) -> bool {
        match self.own.remove(call) {
            Some(own) => self.differs(call, own, digest),
            None => {
                if call > answered_to {
                    put(&mut self.expected, call, digest);
                }
                false
            }
        }
    }

    fn differs(&mut self, call: Index, one: u32, other: u32) -> bool {
        if one == other {
            self.equal_at = self.equal_at.max(call);
        }
        one != other
    }

    /// The digests that this leader has to write now; none if it can wait for more. A digest in the log forbids to
    /// skip its call, so only calls up to `confirmed_to` get one.
    pub(super) fn take_due(&mut self, now: Time, confirmed_to: Index) -> Option<Vec<(u64, u32)>> {
        let waiting = || self.own.starting_at(self.written_to.next());
        let is_full = waiting().nth(WRITTEN_MAX - 1).is_some_and(|(call, _)| *call <= confirmed_to);
        if !is_full && now.since(self.written_at) < WRITE_INTERVAL {
            return None;
        }
        let waiting = waiting().take_while(|(call, _)| *call <= confirmed_to);
        let due: Vec<(u64, u32)> = waiting.take(WRITTEN_MAX).map(|(call, digest)| (call.0, *digest)).collect();
        let last = due.last()?.0;
        (self.written_to, self.written_at) = (Index(last), now);
        Some(due)
    }
}

/// An answer in the form in which nodes report it to each other.
#[deny(clippy::wildcard_enum_match_arm, reason = "the compiler cannot report a new variant of another crate")]
pub(super) fn disputed(call: Index, answer: &ProgramAnswer) -> DisputedAnswer {
    let text = match answer {
        ProgramAnswer::Done(json) => String::from_utf8_lossy(json).into_owned(),
        ProgramAnswer::Failed(because) => format!("error: {because}"),
        ProgramAnswer::Skipped(because) => format!("skipped: {because}"),
    };
    DisputedAnswer { call, digest: answer.digest(), answer: shortened(&text) }
}

fn put(digests: &mut ByCall<u32>, call: Index, digest: u32) {
    digests.insert(call, digest);
    if digests.len() > WAITING_MAX {
        digests.pop_first();
    }
}
