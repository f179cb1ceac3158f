//! Searches for an order of the calls on one key that explains every answer (Herlihy and Wing).
//!
//! The search places one call after another. The next call may be any that began before all calls that are not yet
//! placed had finished. If the model gives the answer that the client got, the call is placed; if no call fits, the
//! search takes the last one back. It remembers each set of placed calls with the resulting content, so that it does
//! not explore a situation twice. A call without an answer may be placed anywhere after its beginning, or never. A call
//! whose answer says that it changed nothing is placed as soon as it fits, because that rules out no order of the other
//! calls.
//!
//! The caller limits the search by steps or by time. A history that needs more is undecided.

use std::collections::BTreeSet;

use raftctl_kv::state_machine::Outcome;
use raftctl_raft::Time;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::model::{Action, ClientAnswer, Content, agrees, apply};

/// Maximum number of placements that are tried for one key, unless the caller sets another limit.
pub const STEPS_MAX: u64 = 200_000;

/// Maximum number of remembered situations, in about 200 MB. Beyond that the search may explore a situation twice.
const SITUATIONS_MAX: usize = 8_000_000;

/// One call on one key.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    pub invoked: Time,
    /// None for a call that was never answered, and may or may not have happened.
    pub finished: Option<Time>,
    pub action: &'a Action,
    pub heard: Option<&'a ClientAnswer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Linearizable,
    /// No order exists. `at` is the call at which the longest attempt failed: of the calls that it could not place, the
    /// first to finish.
    Impossible {
        at: usize,
    },
    Undecided,
}

/// Set of placed calls, as bits for those from `first` on. All before `first` are placed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Placed {
    first: usize,
    bits: Vec<u64>,
}

impl Placed {
    fn contains(&self, at: usize) -> bool {
        at < self.first || {
            let offset = at - self.first;
            self.bits.get(offset / 64).is_some_and(|word| word >> (offset % 64) & 1 == 1)
        }
    }

    fn insert(&mut self, at: usize) {
        let offset = at - self.first;
        if self.bits.len() <= offset / 64 {
            self.bits.resize(offset / 64 + 1, 0);
        }
        self.bits[offset / 64] |= 1 << (offset % 64);
        while self.bits.first() == Some(&u64::MAX) {
            self.bits.remove(0);
            self.first += 64;
        }
    }
}

/// A placed call, with the state to return to.
struct HistoryStep {
    before: Placed,
    content: Content,
    /// The candidate to try next.
    next: usize,
    candidates: Vec<usize>,
}

/// Searches for an order that explains all answers, with at most `STEPS_MAX` steps.
pub fn check(calls: &[Call<'_>], value_bytes_max: u64) -> Verdict {
    check_while(calls, value_bytes_max, &mut |steps| steps <= STEPS_MAX)
}

/// Searches for an order that explains all answers while `may_go_on` returns true. It is called before each step, with
/// the number of the step.
pub fn check_while(calls: &[Call<'_>], value_bytes_max: u64, may_go_on: &mut dyn FnMut(u64) -> bool) -> Verdict {
    let mut order: Vec<usize> = (0..calls.len()).collect();
    order.sort_by_key(|at| calls[*at].invoked);
    let sorted: Vec<Call<'_>> = order.iter().map(|at| calls[*at]).collect();
    let (seen, situation) = (BTreeSet::new(), Vec::new());
    match (OrderSearch { calls: &sorted, value_bytes_max, seen, situation, steps: 0, furthest: (0, 0) }).run(may_go_on)
    {
        Verdict::Impossible { at } => Verdict::Impossible { at: order[at] },
        verdict => verdict,
    }
}

struct OrderSearch<'a> {
    /// In the order of their beginnings.
    calls: &'a [Call<'a>],
    value_bytes_max: u64,
    /// Hashes of situations: which calls were placed, and the content they led to.
    seen: BTreeSet<u128>,
    /// Buffer for the situation that is being hashed.
    situation: Vec<u8>,
    steps: u64,
    /// The situation with the most calls placed: their number, and the call that blocked the search.
    furthest: (usize, usize),
}

impl OrderSearch<'_> {
    fn run(&mut self, may_go_on: &mut dyn FnMut(u64) -> bool) -> Verdict {
        let mut placed = Placed { first: 0, bits: Vec::new() };
        let mut content: Content = None;
        let mut count = 0;
        let mut stack: Vec<HistoryStep> = Vec::new();
        let Some(mut candidates) = self.candidates(&placed, count, &content) else { return Verdict::Linearizable };
        let mut next = 0;
        loop {
            let Some(at) = candidates.get(next).copied() else {
                // No call fits here, so the last one is taken back.
                let Some(step) = stack.pop() else { return Verdict::Impossible { at: self.furthest.1 } };
                (placed, content, candidates, next) = (step.before, step.content, step.candidates, step.next);
                count -= 1;
                continue;
            };
            next += 1;
            self.steps += 1;
            if !may_go_on(self.steps) {
                return Verdict::Undecided;
            }
            let Some(after) = self.place(at, &content) else { continue };
            let mut with = placed.clone();
            with.insert(at);
            if !self.is_new(&with, &after) {
                continue;
            }
            let before = core::mem::replace(&mut placed, with);
            let step = HistoryStep { before, content: core::mem::replace(&mut content, after), next, candidates };
            stack.push(step);
            count += 1;
            match self.candidates(&placed, count, &content) {
                None => return Verdict::Linearizable,
                Some(found) => candidates = found,
            }
            next = 0;
        }
    }

    /// The content after the call, if the model gives the answer that the client got.
    fn place(&self, at: usize, content: &Content) -> Option<Content> {
        let call = &self.calls[at];
        let (after, expected) = apply(content, call.action, self.value_bytes_max);
        call.heard.is_none_or(|heard| agrees(content, &expected, heard)).then_some(after)
    }

    /// Whether the search has not explored this situation yet, as far as it remembers.
    fn is_new(&mut self, placed: &Placed, content: &Content) -> bool {
        self.situation.clear();
        let words = [placed.first as u64, hash_of(content)].into_iter().chain(placed.bits.iter().copied());
        self.situation.extend(words.flat_map(u64::to_le_bytes));
        let hash = xxh3_128(&self.situation);
        match self.seen.len() < SITUATIONS_MAX {
            true => self.seen.insert(hash),
            false => !self.seen.contains(&hash),
        }
    }

    /// The calls that may come next, answered ones first. None if every answered call is placed.
    fn candidates(&mut self, placed: &Placed, count: usize, content: &Content) -> Option<Vec<usize>> {
        let open = (placed.first..self.calls.len()).filter(|at| !placed.contains(*at));
        let mut first_to_finish: Option<(Time, usize)> = None;
        let mut found = Vec::new();
        for at in open {
            let call = &self.calls[at];
            if first_to_finish.is_some_and(|(finished, _)| call.invoked > finished) {
                break;
            }
            if let Some(finished) = call.finished
                && first_to_finish.is_none_or(|(first, _)| finished < first)
            {
                first_to_finish = Some((finished, at));
            }
            found.push(at);
        }
        let (limit, in_the_way) = first_to_finish?;
        if count >= self.furthest.0 {
            self.furthest = (count, in_the_way);
        }
        found.retain(|at| self.calls[*at].invoked <= limit);
        found.sort_by_key(|at| self.calls[*at].finished.unwrap_or(Time(u64::MAX)));
        let changes_nothing = |at: &usize| self.calls[*at].heard.is_some_and(has_no_effect);
        let at_once = found.iter().copied().find(|at| changes_nothing(at) && self.place(*at, content).is_some());
        Some(at_once.map_or(found, |at| vec![at]))
    }
}

/// Whether the answer rules out that the call had an effect.
pub fn has_no_effect(heard: &ClientAnswer) -> bool {
    match heard {
        ClientAnswer::Value(_) => true,
        ClientAnswer::Written(outcome) => matches!(
            outcome,
            Outcome::ConditionFailed { .. } | Outcome::Rejected { .. } | Outcome::Deleted { found: false }
        ),
    }
}

fn hash_of(content: &Content) -> u64 {
    content.as_ref().map_or(0, |bytes| xxh3_64(bytes) | 1)
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{Current, Expect, Operation};

    use super::super::model::UNREPORTED;
    use super::*;

    const LIMIT: u64 = 1_000;

    struct Story(Vec<(u64, Option<u64>, Action, Option<ClientAnswer>)>);

    impl Story {
        fn calls(&self) -> Vec<Call<'_>> {
            let calls = self.0.iter().map(|(invoked, finished, action, heard)| Call {
                invoked: Time(*invoked),
                finished: finished.map(Time),
                action,
                heard: heard.as_ref(),
            });
            calls.collect()
        }

        fn verdict(&self) -> Verdict {
            check(&self.calls(), LIMIT)
        }
    }

    fn put(value: &str, from: u64, to: Option<u64>) -> (u64, Option<u64>, Action, Option<ClientAnswer>) {
        let action = Action::Write(Operation::Put { value: value.into() });
        (from, to, action, to.map(|_| ClientAnswer::Written(Outcome::Written)))
    }

    fn read(value: Option<&str>, from: u64, to: u64) -> (u64, Option<u64>, Action, Option<ClientAnswer>) {
        (from, Some(to), Action::Read, Some(ClientAnswer::Value(value.map(|text| text.as_bytes().to_vec()))))
    }

    #[test]
    fn overlapping_calls_may_be_ordered_either_way() {
        let story = Story(vec![put("a", 0, Some(10)), put("b", 1, Some(9)), read(Some("a"), 11, 12)]);
        assert_eq!(story.verdict(), Verdict::Linearizable);
        let story = Story(vec![put("a", 0, Some(10)), put("b", 1, Some(9)), read(Some("b"), 11, 12)]);
        assert_eq!(story.verdict(), Verdict::Linearizable);
    }

    #[test]
    fn a_read_of_what_was_overwritten_before_it_began_is_found() {
        let story = Story(vec![put("a", 0, Some(1)), put("b", 2, Some(3)), read(Some("a"), 4, 5)]);
        assert_eq!(story.verdict(), Verdict::Impossible { at: 2 });
        let story = Story(vec![put("a", 0, Some(1)), read(None, 4, 5)]);
        assert!(matches!(story.verdict(), Verdict::Impossible { .. }), "a lost write");
    }

    #[test]
    fn reads_never_go_back() {
        let story = Story(vec![put("a", 0, Some(20)), read(Some("a"), 1, 2), read(None, 3, 4)]);
        assert!(matches!(story.verdict(), Verdict::Impossible { .. }));
    }

    #[test]
    fn an_unanswered_write_may_happen_late_once_or_never() {
        let story = Story(vec![put("a", 0, None), read(None, 5, 6), read(Some("a"), 7, 8)]);
        assert_eq!(story.verdict(), Verdict::Linearizable);
        let story = Story(vec![put("a", 0, None), read(None, 5, 6), read(None, 7, 8)]);
        assert_eq!(story.verdict(), Verdict::Linearizable);
        let twice =
            |value: i64| (9, Some(10), Action::Read, Some(ClientAnswer::Value(Some(value.to_string().into_bytes()))));
        let incr = |finished: Option<u64>| {
            let heard = finished.map(|_| ClientAnswer::Written(Outcome::Incremented { value: 1 }));
            (0, finished, Action::Write(Operation::Incr { by: 1 }), heard)
        };
        assert_eq!(Story(vec![incr(Some(1)), incr(None), twice(2)]).verdict(), Verdict::Linearizable);
        let thrice = Story(vec![incr(Some(1)), incr(None), twice(3)]);
        assert!(matches!(thrice.verdict(), Verdict::Impossible { .. }), "it happened twice");
    }

    #[test]
    fn a_refused_condition_rules_out_what_it_names_even_if_the_client_was_not_told_what_was_there() {
        let refused = |expect: &str, current: Option<Current>| {
            let action = Action::Write(Operation::Cas { expect: Expect::Value(expect.into()), value: "new".into() });
            (2, Some(3), action, Some(ClientAnswer::Written(Outcome::ConditionFailed { current })))
        };
        let after_a = |call| Story(vec![put("a", 0, Some(1)), call, read(Some("a"), 4, 5)]).verdict();
        assert_eq!(after_a(refused("b", Some(UNREPORTED))), Verdict::Linearizable);
        assert!(
            matches!(after_a(refused("a", Some(UNREPORTED))), Verdict::Impossible { .. }),
            "it should have succeeded"
        );
        assert!(matches!(after_a(refused("b", None)), Verdict::Impossible { .. }), "the key was not absent");
    }

    /// Clients append to one list at the same time, and only the last read shows the order.
    #[test]
    fn the_caller_bounds_the_search() {
        let append = |letter: char| {
            let action = Action::Write(Operation::Append { value: letter.to_string().into() });
            (0, Some(10), action, Some(ClientAnswer::Written(Outcome::Written)))
        };
        let mut story = Story("abcdef".chars().map(append).collect());
        story.0.push(read(Some("fedcba"), 11, 12));
        let mut last = 0;
        let gave_up = check_while(&story.calls(), LIMIT, &mut |steps| {
            last = steps;
            steps < 100
        });
        assert_eq!((gave_up, last), (Verdict::Undecided, 100));
        assert_eq!(check_while(&story.calls(), LIMIT, &mut |_| true), Verdict::Linearizable);
    }

    #[test]
    fn long_histories_are_decided_fast() {
        let mut calls = Vec::new();
        for number in 0..2_000 {
            calls.push(put(&number.to_string(), number * 10, Some(number * 10 + 15)));
            calls.push(read(Some(&number.to_string()), number * 10 + 6, number * 10 + 7));
        }
        assert_eq!(Story(calls).verdict(), Verdict::Linearizable);
    }
}
