//! Judges a history: for each key, it looks for an order of the operations that explains all answers.
//!
//! Keys are independent, so each is searched alone. Only the time is limited: first each key gets a few steps, which
//! are usually enough, then those that are still undecided share the time that is left. A key that needs more is
//! reported as undecided.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raftctl_simulator::sim::linearizability::{Call, Verdict};

use super::history::Operation;
use super::search::{call_of, search};
use super::shrink::{self, Example};

/// Maximum number of keys whose history is shrunk.
const EXAMPLES_MAX: usize = 4;

/// Number of steps in which each key is searched first, before the undecided ones share the time that is left.
const FIRST_STEPS_MAX: u64 = 10_000;

pub(super) struct Judgement {
    pub keys: usize,
    /// Keys whose search was given up.
    pub undecided: Vec<Vec<u8>>,
    /// The shortest history that cannot be explained, after shrinking; none if no such history was found.
    pub example: Option<Example>,
}

/// Searches for at most `time_max`. Shrinking the history of a key that cannot be explained may take the same time
/// again.
pub(super) fn judge(history: &[Operation], time_max: Duration) -> Judgement {
    let mut keys: BTreeMap<&[u8], Vec<&Operation>> = BTreeMap::new();
    for operation in history {
        let of_key = keys.entry(&operation.key).or_default();
        if operation.constrains_order() {
            of_key.push(operation);
        }
    }
    let mut judgement = Judgement { keys: keys.len(), undecided: Vec::new(), example: None };
    let end = Instant::now() + time_max;
    let (mut hard, mut impossible) = (Vec::new(), Vec::new());
    for (key, operations) in keys {
        match verdict(&operations, FIRST_STEPS_MAX, end) {
            Verdict::Linearizable => {}
            Verdict::Undecided => hard.push((key, operations)),
            Verdict::Impossible { .. } => impossible.push(operations),
        }
        if impossible.len() == EXAMPLES_MAX {
            break;
        }
    }
    let count = hard.len();
    for (at, (key, operations)) in hard.into_iter().enumerate() {
        // After one key that cannot be explained the verdict is clear, so the others get no more time.
        let left = if impossible.is_empty() { end.saturating_duration_since(Instant::now()) } else { Duration::ZERO };
        let share = left / u32::try_from(count - at).unwrap_or(u32::MAX);
        match verdict(&operations, u64::MAX, Instant::now() + share) {
            Verdict::Linearizable => {}
            Verdict::Undecided => judgement.undecided.push(key.to_vec()),
            Verdict::Impossible { .. } => impossible.push(operations),
        }
    }
    let end = Instant::now() + time_max;
    for operations in &impossible {
        let example = shrink::shrink(operations, end);
        if judgement.example.as_ref().is_none_or(|best| example.operations.len() < best.operations.len()) {
            judgement.example = Some(example);
        }
    }
    judgement
}

fn verdict(operations: &[&Operation], steps_max: u64, end: Instant) -> Verdict {
    let calls: Vec<Call<'_>> = operations.iter().map(|operation| call_of(operation)).collect();
    search(&calls, steps_max, end)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{Operation as Change, Outcome};
    use raftctl_simulator::sim::model::{Action, ClientAnswer};

    use super::super::history::Ended;
    use super::*;

    /// `count` clients append one letter each at the same time. A later read returns the letters in the order that the
    /// search tries last.
    fn appends(key: &str, count: u8) -> Vec<Operation> {
        let letters: Vec<u8> = (0..count).map(|at| b'a' + at).collect();
        let operation = |process, action, call_us, heard| {
            let ended = Ended::Answered { return_us: call_us + 5, heard, revision: None };
            Operation { process, key: key.into(), action, call_us, ended }
        };
        let append = |letter: &u8| {
            let action = Action::Write(Change::Append { value: vec![*letter] });
            operation(u32::from(*letter), action, 0, ClientAnswer::Written(Outcome::Written))
        };
        let mut history: Vec<Operation> = letters.iter().map(append).collect();
        let list = letters.iter().rev().copied().collect();
        history.push(operation(0, Action::Read, 10, ClientAnswer::Value(Some(list))));
        history
    }

    /// Reported for Knossos: https://github.com/jepsen-io/knossos/issues/6
    #[test]
    fn a_key_that_needs_more_than_a_few_steps_gets_the_time_that_is_left() {
        let history = [appends("easy", 3), appends("hard", 7)].concat();
        let hard: Vec<Call<'_>> = history[4..].iter().map(call_of).collect();
        let far = Instant::now() + Duration::from_secs(600);
        assert_eq!(search(&hard, FIRST_STEPS_MAX, far), Verdict::Undecided, "otherwise the next line proves nothing");
        assert_eq!(judge(&history, Duration::from_secs(600)).undecided, Vec::<Vec<u8>>::new());
        assert_eq!(judge(&history, Duration::ZERO).undecided, [b"hard"]);
    }
}
