//! Searches for an order of operations that explains their answers, for as long as there is time.

use std::time::Instant;

use raftctl_raft::Time;
use raftctl_simulator::sim::linearizability::{self, Call, Verdict};

use super::history::Operation;

/// Steps of a search between two looks at the clock.
const STEPS_PER_LOOK: u64 = 256;

/// Searches for an order until `steps_max` steps were taken, or the time is over.
pub(super) fn search(calls: &[Call<'_>], steps_max: u64, end: Instant) -> Verdict {
    let is_in_time = |steps: u64| !steps.is_multiple_of(STEPS_PER_LOOK) || Instant::now() < end;
    linearizability::check_while(calls, u64::MAX, &mut |steps| steps <= steps_max && is_in_time(steps))
}

/// An operation as the search needs it; times begin at 1, so that there is room before the first operation.
pub(super) fn call_of(operation: &Operation) -> Call<'_> {
    Call {
        invoked: Time(operation.call_us + 1),
        finished: operation.return_us().map(|time| Time(time + 1)),
        action: &operation.action,
        heard: operation.heard(),
    }
}
