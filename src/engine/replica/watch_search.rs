//! Compares watches with very many changes, on another thread.
//!
//! One entry may change millions of keys, and a new watch may begin far back. To look through those changes takes
//! longer than an election timeout. So the caller gets all watches with a copy of the state, does for them what a turn
//! would do, and brings them back. Meanwhile the replica applies later entries, and keeps their changes for these
//! watches, because the history may drop them. If they become too many, it applies no more until the watches are back.

use core::mem;

use super::answers::Answers;
use super::exchange::{Input, LongJob};
use super::step::Replica;
use super::watches::Watches;
use crate::raft::Rules;
use crate::state_machine::{Change, StateMachine};

/// Maximum size of the changes that are kept while the caller has the watches, in bytes.
const KEPT_BYTES_MAX: u64 = 64 << 20;

/// The watches of a replica, and a copy of its state.
#[derive(Clone, Debug)]
pub struct WatchSearch {
    watches: Watches,
    machine: StateMachine,
    rules: Rules,
    answer_bytes_max: usize,
    answers: Answers,
}

impl WatchSearch {
    /// Answers the watches that the changes concern, and returns the input that tells the replica.
    pub(super) fn carry_out(mut self: Box<Self>) -> Input {
        self.watches.serve(&self.machine, self.rules, self.answer_bytes_max, &mut self.answers);
        Input::WatchesSearched(self)
    }
}

/// All changes after the copy of the state that the caller has got, up to a later revision.
#[derive(Debug)]
pub(super) struct ChangesMeanwhile {
    after: u64,
    up_to: u64,
    changes: Vec<Change>,
    bytes: u64,
}

impl ChangesMeanwhile {
    /// Whether `machine` has changes that are not kept here: there were too many, or a snapshot has brought them.
    pub(super) fn lacks_some_of(&self, machine: &StateMachine) -> bool {
        self.up_to < machine.applied()
    }

    /// Keeps the changes of the entry that was just applied, if there is room for them.
    fn keep(&mut self, machine: &StateMachine, changes_max: usize) {
        let history = machine.map().history();
        let has_room =
            self.bytes < KEPT_BYTES_MAX && self.changes.len() + history.count_after(self.up_to) <= changes_max;
        if has_room && history.dropped_to() <= self.up_to {
            self.bytes += history.after(self.up_to).map(Change::bytes).sum::<u64>();
            self.changes.extend(history.after(self.up_to).cloned());
            self.up_to = machine.applied();
        }
    }
}

impl Replica {
    /// Answers waiting and new watches, or asks the caller to. Returns whether some are left for the next turn.
    pub(super) fn serve_watches(&mut self) -> bool {
        let (rules, bytes_max) = (self.core.rules(), self.limits.answer_bytes_max);
        !self.hand_watches_over() && self.watches.serve(&self.machine, rules, bytes_max, &mut self.answers)
    }

    /// Whether `save_changes_for_watches` is needed before the next entry is applied.
    #[inline]
    pub(super) fn may_watches_miss_changes(&self) -> bool {
        self.meanwhile.is_some() || self.watches.may_miss(self.machine.map().history().dropped_to())
    }

    /// Makes sure that watches get the newest changes even if the next entry drops them from the history.
    #[cold]
    pub(super) fn save_changes_for_watches(&mut self) {
        if let Some(meanwhile) = &mut self.meanwhile {
            meanwhile.keep(&self.machine, self.limits.search_changes_max);
        } else if !self.hand_watches_over() {
            // They become due, and the end of the turn decides how many it answers.
            self.watches.report_changes(&self.machine, 0, &mut self.answers);
        }
    }

    /// Returns whether the caller has the watches, which it gets if they have to look through very many changes.
    fn hand_watches_over(&mut self) -> bool {
        if self.meanwhile.is_none()
            && self.watches.would_search_more_than(self.machine.map().history(), self.limits.search_changes_max)
        {
            let (watches, machine) = (mem::take(&mut self.watches), self.machine.clone());
            let (after, rules, answer_bytes_max) = (machine.applied(), self.core.rules(), self.limits.answer_bytes_max);
            let search = WatchSearch { watches, machine, rules, answer_bytes_max, answers: Answers::default() };
            self.long_jobs.push(LongJob::Search(Box::new(search)));
            self.meanwhile = Some(ChangesMeanwhile { after, up_to: after, changes: Vec::new(), bytes: 0 });
        }
        self.meanwhile.is_some()
    }

    /// Takes the watches back, with the answers for those that no longer wait, and tells them what has changed since.
    pub(super) fn take_searched(&mut self, search: WatchSearch) {
        let WatchSearch { watches, machine, answers, .. } = search;
        let ChangesMeanwhile { after, up_to, changes, .. } = self.meanwhile.take().expect("the caller had the watches");
        let new = mem::replace(&mut self.watches, watches);
        self.watches.add_new(new, after);
        self.answers.add(answers);
        self.watches.report(changes.iter(), up_to, self.limits.answer_bytes_max, &mut self.answers);
        // A snapshot may have replaced the state, and then this is its last copy.
        self.large_entries.free_later(Box::new((machine, changes)));
        if self.may_watches_miss_changes() {
            self.save_changes_for_watches();
        }
    }
}
