//! Shrinks a history of one key that no order explains, so that the rest still proves the contradiction.
//!
//! Not every operation may go: a correct history can look broken once a write is missing. So only these parts are left
//! out:
//!
//! - *The end*: all operations after some time. Operations that had not returned by then count as unanswered. If the
//!   rest cannot be explained, the whole cannot.
//! - *The beginning*: all operations before some time. The rest may begin with any content, and earlier operations that
//!   had not returned may have happened or not. If no content explains the rest, the whole cannot be explained. The
//!   beginning stays if the contradiction needs it, as when a client reads a value that no client had written.
//! - *Operations that change nothing*: reads, and conditions that failed. Without them there is less to explain.
//! - *The answer of a deletion*: the key is gone afterwards, whatever the answer says.
//! - *Writes* whose value appears in no answer: an order that explains the whole also explains the rest.
//!
//! So the rest alone cannot be explained, and proves that the whole cannot.

use std::collections::BTreeSet;
use std::time::Instant;

use raftctl_kv::state_machine::{Expect, Operation as Change, Outcome};
use raftctl_raft::Time;
use raftctl_simulator::sim::linearizability::{Call, STEPS_MAX, Verdict, has_no_effect};
use raftctl_simulator::sim::model::{Action, ClientAnswer, Content};

use super::history::{Operation, lacks_current_value};
use super::search::{call_of, search};

/// Maximum number of searches for one example.
const SEARCHES_MAX: usize = 50_000;

/// Maximum number of passes over all operations.
const PASSES_MAX: usize = 10;

/// Maximum number of contents that `presupposed_contents` returns. If the answers presuppose more, all writes stay.
const CONTENTS_MAX: usize = 1_000;

/// Value of the key before a history whose beginning was cut off: the key may have had any value then, and this one
/// stands for all that no answer mentions. No client writes it.
const OTHER: &[u8] = b"\0other";

/// Operations on one key that no order explains.
#[derive(Clone, Debug)]
pub(super) struct Example {
    /// By the time of their call.
    pub operations: Vec<Operation>,
    /// Number of operations before shrinking.
    pub original_count: usize,
    /// Whether the key did not exist before these operations; otherwise it may have had any value.
    pub from_the_start: bool,
}

/// Shrinks `operations`: all operations on one key that say something about it, and that no order explains. Stops at
/// `end` with what remains then.
pub(super) fn shrink(operations: &[&Operation], end: Instant) -> Example {
    let mut sorted = operations.to_vec();
    sorted.sort_by_key(|operation| operation.call_us);
    let mut search = Search { searches: 0, end };
    let whole = Part {
        items: sorted.iter().map(|one| Item { operation: one, is_optional: false, has_no_answer: false }).collect(),
        from_the_start: true,
    };
    let mut part = search.cut_end(whole);
    for _ in 0..PASSES_MAX {
        let size = part.size();
        search.leave_out(&mut part, false);
        part = search.cut_beginning(part);
        search.leave_out_deletion_answers(&mut part);
        search.leave_out(&mut part, true);
        if part.size() == size {
            break;
        }
    }
    Example {
        operations: part.items.iter().map(|item| item.operation.clone()).collect(),
        original_count: operations.len(),
        from_the_start: part.from_the_start,
    }
}

#[derive(Clone, Copy, Debug)]
struct Item<'a> {
    operation: &'a Operation,
    /// Its call or its answer lies outside the part: it may have happened or not.
    is_optional: bool,
    /// Its answer was left out.
    has_no_answer: bool,
}

impl<'a> Item<'a> {
    fn heard(&self) -> Option<&'a ClientAnswer> {
        if self.is_optional || self.has_no_answer { None } else { self.operation.heard() }
    }
}

#[derive(Clone)]
struct Part<'a> {
    items: Vec<Item<'a>>,
    from_the_start: bool,
}

impl Part<'_> {
    /// Number of operations, and of answers that count; a pass never increases either.
    fn size(&self) -> (usize, usize) {
        (self.items.len(), self.items.iter().filter(|item| item.heard().is_some()).count())
    }
}

struct Search {
    searches: usize,
    end: Instant,
}

impl Search {
    /// Cuts the end: keeps the shortest part from the start on that no order explains.
    fn cut_end<'a>(&mut self, whole: Part<'a>) -> Part<'a> {
        let mut ends: Vec<u64> = whole.items.iter().filter_map(|item| item.operation.return_us()).collect();
        ends.sort_unstable();
        let until = |end: u64| {
            let called = whole.items.iter().filter(|item| item.operation.call_us <= end);
            let items =
                called.filter_map(|item| in_part(item, item.operation.return_us().is_none_or(|time| time > end)));
            Part { items: items.collect(), from_the_start: true }
        };
        // If one end cannot be explained, later ones cannot either, so the first is found by bisection.
        let first = ends.partition_point(|end| !self.is_impossible(&until(*end)));
        ends.get(first).map_or_else(|| whole.clone(), |end| until(*end))
    }

    /// Cuts the beginning: keeps the latest start from which the rest cannot be explained, whatever the content was
    /// before.
    fn cut_beginning<'a>(&mut self, part: Part<'a>) -> Part<'a> {
        let mut beginnings: Vec<u64> = part.items.iter().map(|item| item.operation.call_us).collect();
        beginnings.sort_unstable();
        let from = |beginning: u64| {
            let still_open =
                part.items.iter().filter(|item| item.operation.return_us().is_none_or(|time| time >= beginning));
            let items = still_open.filter_map(|item| in_part(item, item.operation.call_us < beginning));
            Part { items: items.collect(), from_the_start: false }
        };
        let count = beginnings.partition_point(|beginning| self.is_impossible(&from(*beginning)));
        match count.checked_sub(1).and_then(|last| beginnings.get(last)) {
            Some(beginning) => from(*beginning),
            None => part.clone(),
        }
    }

    /// Tries to leave out each operation that may have changed the key, or each that has not.
    fn leave_out(&mut self, part: &mut Part<'_>, changes_something: bool) {
        let mut at = 0;
        while at < part.items.len() {
            let mut without = part.clone();
            let item = without.items.remove(at);
            let is_writer = may_change(&item);
            let may_go = is_writer == changes_something && !(is_writer && is_needed(&item, &without));
            if may_go && self.is_impossible(&without) {
                *part = without;
            } else {
                at += 1;
            }
        }
    }

    /// Leaves out the answers of deletions, unless the contradiction depends on them.
    fn leave_out_deletion_answers(&mut self, part: &mut Part<'_>) {
        for at in 0..part.items.len() {
            let item = &part.items[at];
            if item.has_no_answer || !matches!(item.heard(), Some(ClientAnswer::Written(Outcome::Deleted { .. }))) {
                continue;
            }
            let mut without = part.clone();
            without.items[at].has_no_answer = true;
            if self.is_impossible(&without) {
                *part = without;
            }
        }
    }

    /// Whether it is certain that no order explains the part.
    fn is_impossible(&mut self, part: &Part<'_>) -> bool {
        let calls: Vec<Call<'_>> = part.items.iter().map(call).collect();
        if part.from_the_start {
            return self.is_impossible_after(None, &calls);
        }
        let Some(mut beginnings) = presupposed_contents(&part.items) else { return false };
        beginnings.extend([None, Some(OTHER.to_vec())]);
        beginnings.into_iter().all(|content| self.is_impossible_after(content, &calls))
    }

    fn is_impossible_after(&mut self, content: Content, calls: &[Call<'_>]) -> bool {
        self.searches += 1;
        if self.searches > SEARCHES_MAX || Instant::now() >= self.end {
            return false;
        }
        let put = content.map(|value| Action::Write(Change::Put { value }));
        let heard = ClientAnswer::Written(Outcome::Written);
        let before =
            put.as_ref().map(|action| Call { invoked: Time(0), finished: Some(Time(0)), action, heard: Some(&heard) });
        let all: Vec<Call<'_>> = before.into_iter().chain(calls.iter().copied()).collect();
        matches!(search(&all, STEPS_MAX, self.end), Verdict::Impossible { .. })
    }
}

/// Takes an item into a part. If `is_open`, the part does not contain both its call and its answer: a write may then
/// have happened or not, and a read says nothing, so it is dropped.
fn in_part<'a>(item: &Item<'a>, is_open: bool) -> Option<Item<'a>> {
    let is_optional = item.is_optional || is_open;
    (!is_optional || item.operation.action.is_write()).then_some(Item { is_optional, ..*item })
}

fn call<'a>(item: &Item<'a>) -> Call<'a> {
    let call = call_of(item.operation);
    let finished = call.finished.filter(|_| !item.is_optional);
    Call { finished, heard: item.heard(), ..call }
}

/// Whether the operation may have changed the key, so that later answers may depend on it.
fn may_change(item: &Item<'_>) -> bool {
    item.heard().is_none_or(|heard| !has_no_effect(heard))
}

/// The content that the key must have had before this operation to give its answer. If the answer of a cas is unknown:
/// the content that it expects.
fn presupposed(item: &Item<'_>) -> Option<Content> {
    let expected = |expect: &Expect| match expect {
        Expect::Absent => Some(None),
        Expect::Value(value) => Some(Some(value.clone())),
        Expect::Revision(_) => None,
    };
    let Some(heard) = item.heard().filter(|heard| !lacks_current_value(heard)) else {
        // The expected content decides whether the cas has an effect.
        return match &item.operation.action {
            Action::Write(Change::Cas { expect, .. }) => expected(expect),
            _ => None,
        };
    };
    match (heard, &item.operation.action) {
        (ClientAnswer::Value(content), _) => Some(content.clone()),
        (ClientAnswer::Written(Outcome::ConditionFailed { current }), _) => {
            Some(current.as_ref().map(|current| current.value.clone()))
        }
        (ClientAnswer::Written(Outcome::Deleted { found: false }), _) => Some(None),
        (ClientAnswer::Written(Outcome::Incremented { value }), Action::Write(Change::Incr { by })) => {
            Some(value.checked_sub(*by).map(number))
        }
        (ClientAnswer::Written(Outcome::Written), Action::Write(Change::Cas { expect, .. })) => expected(expect),
        _ => None,
    }
}

/// Whether an answer of the others may show what `item` wrote, or a part of it.
fn is_needed(item: &Item<'_>, others: &Part<'_>) -> bool {
    let Some(contents) = presupposed_contents(&others.items) else { return true };
    let mut values = contents.iter().flatten();
    let Action::Write(change) = &item.operation.action else { return false };
    // If a failed cas does not report the value that it found, any write may have caused the failure.
    if others.items.iter().any(|other| other.heard().is_some_and(lacks_current_value)) {
        return true;
    }
    if others.items.iter().any(shows_existence) && *change != Change::Delete {
        return true;
    }
    match (change, item.heard()) {
        (Change::Delete, _) => contents.contains(&None),
        (Change::Append { value }, _) => values.any(|content| content.ends_with(value)),
        (Change::Incr { .. }, Some(ClientAnswer::Written(Outcome::Incremented { value }))) => {
            contents.contains(&Some(number(*value)))
        }
        (Change::Incr { .. }, _) => values.any(|content| as_number(content).is_some()),
        (Change::Put { value } | Change::Cas { value, .. }, _) => {
            // An incr reads 05 as 5.
            values
                .any(|content| content == value || as_number(content).is_some_and(|one| as_number(value) == Some(one)))
        }
        (Change::Lease { .. }, _) => true,
    }
}

/// Whether an answer says that the key existed, but not with which content.
fn shows_existence(item: &Item<'_>) -> bool {
    matches!(item.heard(), Some(ClientAnswer::Written(Outcome::Deleted { found: true } | Outcome::Rejected { .. })))
}

/// The contents of the key that answers prove, and those that may have come before them: if `ab` is proved and `b` was
/// appended, also `a`. None if there are too many, or if there are both appends and incrs: an append can make `05`,
/// which an incr reads as 5.
fn presupposed_contents(items: &[Item<'_>]) -> Option<BTreeSet<Content>> {
    let has = |of: fn(&Change) -> bool| {
        items.iter().any(|item| matches!(&item.operation.action, Action::Write(change) if of(change)))
    };
    if has(|change| matches!(change, Change::Append { .. })) && has(|change| matches!(change, Change::Incr { .. })) {
        return None;
    }
    let mut found: BTreeSet<Content> = items.iter().filter_map(presupposed).collect();
    let mut open: Vec<Vec<u8>> = found.iter().flatten().cloned().collect();
    while let Some(content) = open.pop() {
        for item in items {
            let earlier = match (&item.operation.action, item.heard()) {
                (Action::Write(Change::Append { value }), _) if !value.is_empty() => {
                    content.strip_suffix(value.as_slice()).map(<[u8]>::to_vec)
                }
                (Action::Write(Change::Incr { by }), None) => {
                    as_number(&content).and_then(|value| value.checked_sub(*by)).map(number)
                }
                _ => None,
            };
            if let Some(earlier) = earlier
                && found.insert(Some(earlier.clone()))
            {
                open.push(earlier);
            }
        }
        if found.len() > CONTENTS_MAX {
            return None;
        }
    }
    // An append takes an absent key for an empty one, and an incr takes it for 0.
    if found.contains(&Some(Vec::new())) || found.contains(&Some(number(0))) {
        found.insert(None);
    }
    Some(found)
}

fn number(value: i64) -> Vec<u8> {
    value.to_string().into_bytes()
}

fn as_number(content: &[u8]) -> Option<i64> {
    std::str::from_utf8(content).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use raftctl_simulator::sim::model::UNREPORTED;

    use super::super::history::Ended;
    use super::*;

    fn far() -> Instant {
        Instant::now() + Duration::from_secs(600)
    }

    fn operation(process: u32, times: (u64, Option<u64>), action: Action, heard: Option<ClientAnswer>) -> Operation {
        let ended = match (times.1, heard) {
            (Some(return_us), Some(heard)) => Ended::Answered { return_us, heard, revision: None },
            _ => Ended::Unknown { error: "late".to_owned() },
        };
        Operation { process, key: b"k".to_vec(), action, call_us: times.0, ended }
    }

    fn put(value: &str, from: u64, to: u64) -> Operation {
        let action = Action::Write(Change::Put { value: value.into() });
        operation(0, (from, Some(to)), action, Some(ClientAnswer::Written(Outcome::Written)))
    }

    fn get(value: Option<&str>, from: u64, to: u64) -> Operation {
        operation(
            1,
            (from, Some(to)),
            Action::Read,
            Some(ClientAnswer::Value(value.map(|text| text.as_bytes().to_vec()))),
        )
    }

    fn incr(value: i64, from: u64, to: u64) -> Operation {
        let heard = ClientAnswer::Written(Outcome::Incremented { value });
        operation(2, (from, Some(to)), Action::Write(Change::Incr { by: 1 }), Some(heard))
    }

    fn delete(found: bool, from: u64, to: u64) -> Operation {
        let heard = ClientAnswer::Written(Outcome::Deleted { found });
        operation(3, (from, Some(to)), Action::Write(Change::Delete), Some(heard))
    }

    fn shrunk(history: &[Operation]) -> Vec<Operation> {
        shrink(&history.iter().collect::<Vec<_>>(), far()).operations
    }

    #[test]
    fn a_stale_read_remains_with_the_write_that_it_missed() {
        let mut history = Vec::new();
        for number in 0..100_u64 {
            history.push(put(&number.to_string(), number * 10, number * 10 + 4));
            history.push(get(Some(&number.to_string()), number * 10 + 5, number * 10 + 8));
        }
        history.push(get(Some("97"), 1_000, 1_001));
        history.push(put("x", 1_002, 1_003));
        assert_eq!(shrunk(&history), [put("99", 990, 994), get(Some("97"), 1_000, 1_001)]);
    }

    #[test]
    fn a_lost_increment_remains_as_two_increments_with_the_same_result() {
        let history: Vec<Operation> =
            (1..50).map(|value| incr(value as i64, value * 10, value * 10 + 5)).chain([incr(49, 600, 605)]).collect();
        assert_eq!(shrunk(&history), [incr(49, 490, 495), incr(49, 600, 605)]);
    }

    #[test]
    fn a_read_of_a_value_that_no_client_wrote_remains_with_the_beginning() {
        let history = [get(None, 0, 1), get(Some("z"), 2, 3), put("b", 4, 5)];
        let whole: Vec<&Operation> = history.iter().collect();
        let example = shrink(&whole, far());
        assert_eq!(example.operations, [get(Some("z"), 2, 3)]);
        assert!(example.from_the_start && example.original_count == 3, "an earlier value could have been z");
    }

    /// The first five operations are correct. Without the deletion, the first read would look wrong.
    #[test]
    fn a_write_remains_if_correct_answers_would_look_wrong_without_it() {
        let history = [
            delete(false, 0, 1),
            put("a", 2, 3),
            delete(true, 4, 5),
            get(None, 6, 7),
            put("b", 8, 9),
            get(None, 10, 11),
        ];
        assert_eq!(shrunk(&history), [put("b", 8, 9), get(None, 10, 11)]);
        let zero = [put("5", 0, 1), put("0", 2, 3), incr(1, 4, 5), get(Some("0"), 6, 7)];
        assert_eq!(shrunk(&zero), [incr(1, 4, 5), get(Some("0"), 6, 7)]);
    }

    /// Shrinks random histories that no order of their operations explains. What remains of them must be as impossible.
    #[test]
    fn no_order_explains_the_remaining_operations_either() {
        let mut rng = raftctl_simulator::sim::rng::SeededRng::new(11);
        let mut broken = 0;
        for _ in 0..300 {
            let mut history = Vec::new();
            for at in 0..12_u64 {
                let (from, to) = (at * 10, at * 10 + rng.between(1, 25));
                let value = rng.below(3).to_string();
                history.push(match rng.below(4) {
                    0 => put(&value, from, to),
                    1 => delete(rng.coin(), from, to),
                    2 => incr(rng.between(1, 3) as i64, from, to),
                    _ => get((rng.below(3) > 0).then_some(value.as_str()), from, to),
                });
            }
            let calls: Vec<Call<'_>> = history.iter().map(call_of).collect();
            if !matches!(search(&calls, STEPS_MAX, far()), Verdict::Impossible { .. }) {
                continue;
            }
            broken += 1;
            let small = shrunk(&history);
            let again: Vec<Call<'_>> = small.iter().map(call_of).collect();
            assert!(matches!(search(&again, STEPS_MAX, far()), Verdict::Impossible { .. }), "{small:?}");
        }
        assert!(broken > 100, "{broken} are too few");
    }

    /// The rule for writes: a correct history stays correct without the writes that may be left out.
    #[test]
    fn a_correct_history_stays_correct_without_the_writes_that_are_not_needed() {
        let mut rng = raftctl_simulator::sim::rng::SeededRng::new(5);
        let mut left_out = 0;
        for _ in 0..3_000 {
            let history = sound(&mut rng);
            let items = history.iter().map(|operation| Item {
                operation,
                is_optional: rng.below(4) == 0,
                has_no_answer: false,
            });
            let part = Part { items: items.collect(), from_the_start: true };
            let mut search = Search { searches: 0, end: far() };
            for at in 0..part.items.len() {
                let mut without = part.clone();
                let item = without.items.remove(at);
                if may_change(&item) && !is_needed(&item, &without) {
                    left_out += 1;
                    assert!(!search.is_impossible(&without), "{item:?} of {history:?}");
                }
            }
        }
        assert!(left_out > 100, "{left_out} are too few");
    }

    /// The answers that one client gets from a correct map.
    fn sound(rng: &mut raftctl_simulator::sim::rng::SeededRng) -> Vec<Operation> {
        let mut content: Content = None;
        let mut history = Vec::new();
        for at in 0..8_u64 {
            let value = rng.below(3).to_string().into_bytes();
            let action = match rng.below(6) {
                0 => Action::Write(Change::Put { value }),
                1 => Action::Write(Change::Delete),
                2 => Action::Write(Change::Incr { by: rng.between(1, 2) as i64 }),
                3 => Action::Write(Change::Append { value }),
                4 => Action::Write(Change::Cas { expect: Expect::Value(rng.below(3).to_string().into_bytes()), value }),
                _ => Action::Read,
            };
            let (after, mut heard) = raftctl_simulator::sim::model::apply(&content, &action, u64::MAX);
            if let ClientAnswer::Written(Outcome::ConditionFailed { current }) = &mut heard {
                let now = |value: &Vec<u8>| raftctl_kv::state_machine::Current {
                    value: value.clone(),
                    revision: 0,
                    version: 0,
                };
                // Some stores do not say which value the key had when a condition failed.
                *current = if rng.coin() { Some(UNREPORTED) } else { content.as_ref().map(now) };
            }
            content = after;
            history.push(operation(0, (at * 10, Some(at * 10 + 5)), action, Some(heard)));
        }
        history
    }
}
