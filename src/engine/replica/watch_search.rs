//! Compares watches with very many changes, on another thread.
//!
//! One entry may change millions of keys, and a new watch may begin far back. To look through those changes takes
//! longer than an election timeout. So the caller gets all watches with a copy of the state, does for them what a turn
//! would do, and brings them back. Meanwhile the replica applies nothing, so that the history forgets no change that a
//! watch has yet to see.

use core::mem;

use super::answers::Answers;
use super::exchange::{Input, LongJob};
use super::step::Replica;
use super::watches::Watches;
use crate::raft::Rules;
use crate::state_machine::StateMachine;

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

impl Replica {
    /// Answers waiting and new watches, or asks the caller to. Returns whether some are left for the next turn.
    pub(super) fn serve_watches(&mut self) -> bool {
        if self.large_entries.is_waiting() && self.watches.has_due_with_more_than(self.limits.search_changes_max) {
            // They wait until the caller is free. The large entry may push changes out of the history before that.
            self.watches.report_changes(&self.machine, 0, &mut self.answers);
            return false;
        }
        let (rules, bytes_max) = (self.core.rules(), self.limits.answer_bytes_max);
        !self.hand_watches_over() && self.watches.serve(&self.machine, rules, bytes_max, &mut self.answers)
    }

    /// Returns whether the caller has the watches, which it gets if they have to look through very many changes.
    pub(super) fn hand_watches_over(&mut self) -> bool {
        // The caller does one long job at a time.
        if !self.is_waiting_for_long_job()
            && self.watches.would_search_more_than(self.machine.map().history(), self.limits.search_changes_max)
        {
            let (watches, machine) = (mem::take(&mut self.watches), self.machine.clone());
            let (rules, answer_bytes_max) = (self.core.rules(), self.limits.answer_bytes_max);
            let search = WatchSearch { watches, machine, rules, answer_bytes_max, answers: Answers::default() };
            (self.long_job, self.are_watches_away) = (Some(LongJob::Search(Box::new(search))), true);
        }
        self.are_watches_away
    }

    /// Takes the watches back, with the answers for those that no longer wait.
    pub(super) fn take_searched(&mut self, search: WatchSearch) {
        let WatchSearch { watches, machine, answers, .. } = search;
        let meanwhile = mem::replace(&mut self.watches, watches);
        self.watches.add_new(meanwhile);
        self.answers.add(answers);
        self.are_watches_away = false;
        // A snapshot may have replaced the state, and then this is its last copy.
        self.large_entries.free_later(Box::new(machine));
    }
}
