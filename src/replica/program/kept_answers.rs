//! Answers of the program that a node keeps for clients that repeat a call, and the calls that all copies skip.

use std::collections::BTreeMap;

use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_raft::Index;

use super::by_call::ByCall;

/// Maximum number and total size of the answers that a node keeps for clients that repeat a call.
const ANSWERS_MAX: usize = 64 << 10;
const ANSWERS_BYTES_MAX: usize = 16 << 20;

/// Number of skipped calls that a node remembers.
const SKIPPED_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct KeptAnswers {
    answers: ByCall<ProgramAnswer>,
    answers_bytes: usize,
    /// Calls that all copies skip (R138), each with the reason.
    skipped: BTreeMap<Index, String>,
}

impl KeptAnswers {
    pub(super) fn skipped(&self) -> &BTreeMap<Index, String> {
        &self.skipped
    }

    /// Forgets the answers of the program, but not which calls were skipped.
    pub(super) fn forget_answers(&mut self) {
        self.answers.clear();
        self.answers_bytes = 0;
    }

    /// The answer to a call that is no longer open, if this node still keeps it.
    pub(super) fn answer_to(&self, index: Index) -> Option<ProgramAnswer> {
        let skipped = self.skipped.get(&index).map(|because| ProgramAnswer::Skipped(because.clone()));
        skipped.or_else(|| self.answers.get(index).cloned())
    }

    /// Keeps an answer for clients that repeat the call, and drops the oldest answers above the limits.
    pub(super) fn keep(&mut self, index: Index, answer: ProgramAnswer) {
        if let ProgramAnswer::Skipped(because) = answer {
            self.skipped.insert(index, because);
            while self.skipped.len() > SKIPPED_MAX {
                self.skipped.pop_first();
            }
            return;
        }
        self.answers_bytes += answer.bytes();
        if let Some(same) = self.answers.insert(index, answer) {
            self.answers_bytes -= same.bytes();
        }
        while self.answers.len() > ANSWERS_MAX || self.answers_bytes > ANSWERS_BYTES_MAX {
            let Some(oldest) = self.answers.pop_first() else { return };
            self.answers_bytes -= oldest.bytes();
        }
    }

    /// All kept answers up to this call, in the order of the calls.
    pub(super) fn answers_up_to(&self, last: Index) -> Vec<(u64, ProgramAnswer)> {
        let skipped = self.skipped.range(..=last);
        let skipped = skipped.map(|(index, because)| (index.0, ProgramAnswer::Skipped(because.clone())));
        let mut known: Vec<_> =
            self.answers.up_to(last).map(|(index, answer)| (index.0, answer.clone())).chain(skipped).collect();
        known.sort_by_key(|(index, _)| *index);
        known.dedup_by_key(|(index, _)| *index);
        known
    }
}
