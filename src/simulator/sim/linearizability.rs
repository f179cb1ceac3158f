//! Searches for an order of the calls on one key that explains every answer (Herlihy and Wing).
//!
//! The search places one call after another. The next call may be any that began before all calls that are not yet
//! placed had finished. If the model gives the answer that the client got, the call is placed; if no call fits, the
//! search takes the last one back. It remembers each set of placed calls with the resulting content, so that it does
//! not explore a situation twice. A call without an answer may be placed anywhere after its beginning, or never. A call
//! whose answer says that it changed nothing is placed as soon as it fits, because that rules out no order of the other
//! calls.
//!
//! A step looks only at the calls that are under way, so a call that is never placed does not slow down later steps.
//!
//! The caller limits the search by steps or by time. A history that needs more is undecided.

use std::collections::BTreeSet;

use raftctl_kv::state_machine::Outcome;
use raftctl_raft::Time;
use xxhash_rust::xxh3::{xxh3_128, xxh3_128_with_seed};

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

/// The calls that are not placed, as two circular lists in the order of their beginnings: those that have finished, and
/// those that never have. Calls come back in the reverse order of their removal, so each still knows its neighbours.
struct Unplaced {
    /// For each call, and then for the heads of the two lists.
    next: Vec<usize>,
    previous: Vec<usize>,
    /// XOR of the hashes of the placed calls (Zobrist hashing).
    placed_hash: u128,
    placed_count: usize,
}

impl Unplaced {
    fn of(calls: &[Call<'_>]) -> Unplaced {
        let alone: Vec<usize> = (0..calls.len() + 2).collect();
        let mut lists = Unplaced { next: alone.clone(), previous: alone, placed_hash: 0, placed_count: 0 };
        for (at, call) in calls.iter().enumerate() {
            let head = calls.len() + usize::from(call.finished.is_none());
            (lists.previous[at], lists.next[at]) = (lists.previous[head], head);
            lists.link(at);
        }
        lists
    }

    /// The first of the calls that have finished, and the first of the others. An empty list gives its head.
    fn firsts(&self) -> (usize, usize) {
        (self.next[self.next.len() - 2], self.next[self.next.len() - 1])
    }

    /// The hash of the placed calls, with this call added or taken back.
    fn hash_with(&self, at: usize) -> u128 {
        self.placed_hash ^ xxh3_128_with_seed(&(at as u64).to_le_bytes(), 1)
    }

    fn remove(&mut self, at: usize) {
        let (previous, next) = (self.previous[at], self.next[at]);
        (self.next[previous], self.previous[next]) = (next, previous);
        (self.placed_hash, self.placed_count) = (self.hash_with(at), self.placed_count + 1);
    }

    fn put_back(&mut self, at: usize) {
        self.link(at);
        (self.placed_hash, self.placed_count) = (self.hash_with(at), self.placed_count - 1);
    }

    fn link(&mut self, at: usize) {
        let (previous, next) = (self.previous[at], self.next[at]);
        (self.next[previous], self.previous[next]) = (at, at);
    }
}

/// The calls that may come next, and that the search has not tried yet.
struct Candidates {
    /// Tried first, in the order of their ends.
    finished: std::vec::IntoIter<usize>,
    /// Position in the list of the calls that never finished. They are seldom needed, so they are not copied.
    unfinished: Option<usize>,
    /// Time at which the first call that is not placed has finished.
    limit: Time,
}

/// A placed call, with the state to return to.
struct HistoryStep {
    at: usize,
    content: Content,
    candidates: Candidates,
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
    let (unplaced, seen) = (Unplaced::of(&sorted), BTreeSet::new());
    match (OrderSearch { calls: &sorted, value_bytes_max, unplaced, seen, steps: 0, furthest: (0, 0) }).run(may_go_on) {
        Verdict::Impossible { at } => Verdict::Impossible { at: order[at] },
        verdict => verdict,
    }
}

struct OrderSearch<'a> {
    /// In the order of their beginnings.
    calls: &'a [Call<'a>],
    value_bytes_max: u64,
    unplaced: Unplaced,
    /// Hashes of situations: which calls were placed, and the content they led to.
    seen: BTreeSet<u128>,
    steps: u64,
    /// The situation with the most calls placed: their number, and the call that blocked the search.
    furthest: (usize, usize),
}

impl OrderSearch<'_> {
    fn run(&mut self, may_go_on: &mut dyn FnMut(u64) -> bool) -> Verdict {
        let mut content: Content = None;
        let mut stack: Vec<HistoryStep> = Vec::new();
        let Some(mut candidates) = self.candidates(&content) else { return Verdict::Linearizable };
        loop {
            let Some(at) = self.next_of(&mut candidates) else {
                // No call fits here, so the last one is taken back.
                let Some(step) = stack.pop() else { return Verdict::Impossible { at: self.furthest.1 } };
                self.unplaced.put_back(step.at);
                (content, candidates) = (step.content, step.candidates);
                continue;
            };
            self.steps += 1;
            if !may_go_on(self.steps) {
                return Verdict::Undecided;
            }
            let Some(after) = self.place(at, &content) else { continue };
            if !self.is_new(at, &after) {
                continue;
            }
            self.unplaced.remove(at);
            stack.push(HistoryStep { at, content: core::mem::replace(&mut content, after), candidates });
            match self.candidates(&content) {
                None => return Verdict::Linearizable,
                Some(found) => candidates = found,
            }
        }
    }

    fn next_of(&self, candidates: &mut Candidates) -> Option<usize> {
        candidates.finished.next().or_else(|| {
            let has_begun = |at: &usize| self.calls.get(*at).is_some_and(|call| call.invoked <= candidates.limit);
            let at = candidates.unfinished.filter(has_begun)?;
            candidates.unfinished = Some(self.unplaced.next[at]);
            Some(at)
        })
    }

    /// The content after the call, if the model gives the answer that the client got.
    fn place(&self, at: usize, content: &Content) -> Option<Content> {
        let call = &self.calls[at];
        let (after, expected) = apply(content, call.action, self.value_bytes_max);
        call.heard.is_none_or(|heard| agrees(content, &expected, heard)).then_some(after)
    }

    /// Whether the search has not explored the situation after this call yet, as far as it remembers.
    fn is_new(&mut self, at: usize, content: &Content) -> bool {
        let hash = self.unplaced.hash_with(at) ^ content.as_deref().map_or(0, xxh3_128);
        match self.seen.len() < SITUATIONS_MAX {
            true => self.seen.insert(hash),
            false => !self.seen.contains(&hash),
        }
    }

    /// The calls that may come next. None if every call that has finished is placed.
    fn candidates(&mut self, content: &Content) -> Option<Candidates> {
        let (mut at, unfinished) = self.unplaced.firsts();
        let mut first_to_finish: Option<(Time, usize)> = None;
        let mut found = Vec::new();
        while let Some(&Call { invoked, finished: Some(finished), .. }) = self.calls.get(at)
            && first_to_finish.is_none_or(|(first, _)| invoked <= first)
        {
            if first_to_finish.is_none_or(|(first, _)| finished < first) {
                first_to_finish = Some((finished, at));
            }
            found.push(at);
            at = self.unplaced.next[at];
        }
        let (limit, in_the_way) = first_to_finish?;
        if self.unplaced.placed_count >= self.furthest.0 {
            self.furthest = (self.unplaced.placed_count, in_the_way);
        }
        found.retain(|at| self.calls[*at].invoked <= limit);
        found.sort_by_key(|at| self.calls[*at].finished);
        let changes_nothing = |at: &usize| self.calls[*at].heard.is_some_and(has_no_effect);
        let at_once = found.iter().copied().find(|at| changes_nothing(at) && self.place(*at, content).is_some());
        let (finished, unfinished) = at_once.map_or((found, Some(unfinished)), |at| (vec![at], None));
        Some(Candidates { finished: finished.into_iter(), unfinished, limit })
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

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{Current, Expect, Operation};

    use super::super::model::UNREPORTED;
    use super::super::rng::SeededRng;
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

    /// Whether some order of the `open` calls explains all answers, by the definition and without any shortcut.
    fn has_order(open: &[Call<'_>], content: &Content) -> bool {
        let fits_first = |at: usize| {
            let mut rest = open.to_vec();
            let call = rest.remove(at);
            let (after, expected) = apply(content, call.action, LIMIT);
            rest.iter().all(|other| other.finished.is_none_or(|finished| call.invoked <= finished))
                && call.heard.is_none_or(|heard| agrees(content, &expected, heard))
                && has_order(&rest, &after)
        };
        open.iter().all(|call| call.finished.is_none()) || (0..open.len()).any(fits_first)
    }

    /// Calls that took effect one after another, with wide spans around those moments. Some have no answer, and some
    /// have no effect despite their answer.
    fn random_story(rng: &mut SeededRng) -> Story {
        let (mut content, mut story) = (None, Story(Vec::new()));
        for moment in 5..5 + rng.between(1, 8) {
            let [value, wanted] = [(); 2].map(|()| rng.below(3).to_string().into_bytes());
            let action = match rng.below(8) {
                0 | 1 => Action::Write(Operation::Put { value }),
                2 => Action::Write(Operation::Delete),
                3 => Action::Write(Operation::Append { value }),
                4 => Action::Write(Operation::Incr { by: 1 }),
                5 => Action::Write(Operation::Cas { expect: Expect::Value(wanted), value }),
                _ => Action::Read,
            };
            let (after, mut heard) = apply(&content, &action, LIMIT);
            if let ClientAnswer::Written(Outcome::ConditionFailed { current }) = &mut heard {
                *current = Some(UNREPORTED);
            }
            if rng.below(3) > 0 {
                content = after;
            }
            let finished = (rng.below(4) > 0).then(|| moment + rng.below(3));
            story.0.push((moment - rng.below(3), finished, action, finished.map(|_| heard)));
        }
        rng.shuffle(&mut story.0);
        story
    }

    #[test]
    fn verdicts_are_those_of_trying_every_order() {
        let mut impossible = 0;
        for seed in 0..5_000 {
            let story = random_story(&mut SeededRng::new(seed));
            match (story.verdict(), has_order(&story.calls(), &None)) {
                (Verdict::Linearizable, true) => {}
                (Verdict::Impossible { at }, false) if story.0[at].1.is_some() => impossible += 1,
                (verdict, _) => panic!("seed {seed}: {verdict:?} for {:?}", story.0),
            }
        }
        assert!((250..4_750).contains(&impossible), "both verdicts are common: {impossible}");
    }

    #[test]
    fn writes_that_never_took_effect_are_no_part_of_later_steps() {
        let mut story = Story((0..1_000).map(|number| put(&format!("lost {number}"), 0, None)).collect());
        story.0.extend((1..=50_000).map(|number| put("kept", number * 10, Some(number * 10 + 5))));
        let calls = story.calls();
        let (unplaced, seen) = (Unplaced::of(&calls), BTreeSet::new());
        let mut search =
            OrderSearch { calls: &calls, value_bytes_max: LIMIT, unplaced, seen, steps: 0, furthest: (0, 0) };
        assert_eq!(search.candidates(&None).map(|found| found.finished.len()), Some(1));
        assert_eq!((search.run(&mut |_| true), search.steps), (Verdict::Linearizable, 50_000));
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
