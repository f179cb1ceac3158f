//! The times of the calls that `program check` sends. Many programs write down a deadline, and some compare it with the
//! clock of their machine.

use serde_json::value::RawValue;

/// Time between two calls, in seconds.
const STEP_S: u64 = 1;

/// Times in seconds after which deadlines often end, the most frequent first. Shorter ones are tried by the steps.
const DEADLINES_S: [u64; 16] = [
    3_600, 86_400, 300, 600, 1_800, 7_200, 900, 604_800, 43_200, 1_200, 10_800, 2_592_000, 21_600, 14_400, 28_800,
    2_700,
];

/// A call, and its time in seconds before the moment that lies between the runs of two copies. A deadline that the
/// program sets in one of the calls probably ends at that moment. If the program compares it with the clock of the
/// machine, the copies differ.
#[derive(Clone, Debug)]
pub(super) struct TimedCall {
    pub call: Box<RawValue>,
    before_s: u64,
}

/// Calls with their times, the earliest first.
pub(super) fn timed(calls: Vec<Box<RawValue>>) -> Vec<TimedCall> {
    let steps = calls.len() - (calls.len() / 4).min(DEADLINES_S.len());
    let mut times: Vec<u64> = (1..=steps as u64).map(|step| step * STEP_S).collect();
    let is_long = |time: &&u64| **time > steps as u64 * STEP_S;
    times.extend(DEADLINES_S.iter().filter(is_long).take(calls.len() - steps));
    // In a long list of calls, the steps reach further than some of the deadlines.
    times.extend((steps as u64 + 1..).map(|step| step * STEP_S).take(calls.len() - times.len()));
    times.sort_unstable_by(|one, other| other.cmp(one));
    calls.into_iter().zip(times).map(|(call, before_s)| TimedCall { call, before_s }).collect()
}

/// Calls, and the moment that lies between the runs of two copies, in milliseconds since 1970.
#[derive(Clone, Copy)]
pub(super) struct Lines<'a> {
    pub calls: &'a [TimedCall],
    pub moment_ms: u64,
}

impl Lines<'_> {
    /// The time of the call at this position; after the last call, the moment itself.
    pub fn time_of(self, at: usize) -> u64 {
        self.moment_ms - self.calls.get(at).map_or(0, |call| call.before_s * 1_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_calls_fit_short_and_frequent_deadlines_and_never_go_back() {
        for count in [1, 2, 12, 200, 100_000] {
            let calls = timed(vec![RawValue::from_string("1".to_owned()).expect("it is JSON"); count]);
            let times: Vec<u64> = calls.iter().map(|call| call.before_s).collect();
            assert_eq!(times.len(), count);
            assert!(times.is_sorted_by(|one, other| one > other), "{times:?}");
            assert!(count < 12 || (1..=9).chain([3_600]).all(|time| times.contains(&time)), "{times:?}");
        }
    }
}
