//! Checks sessions against their digest, and salvages those that fail.

use std::sync::Arc;

use super::{SESSION_BYTES, Sessions, answer_hash, session_hash};

impl Sessions {
    pub(in super::super) fn are_intact(&self) -> bool {
        let mut sum = 0_u64;
        let mut bytes = 0_u64;
        for (id, session) in self.iter() {
            sum = session.answers().fold(sum, |sum, answer| sum.wrapping_add(answer_hash(id, answer)));
            sum = sum.wrapping_add(session_hash(id, session));
            bytes = bytes.wrapping_add(SESSION_BYTES).wrapping_add(session.bytes);
        }
        sum == self.sum
            && bytes == self.bytes
            && self.by_activity.len() == self.len()
            && self.iter().all(|(id, session)| self.by_activity.contains(&(session.active_ms, id)))
    }

    /// The sessions that are still possible, with a matching digest.
    pub(in super::super) fn salvaged(&self) -> Sessions {
        let mut sessions = Sessions::restore(self.limits, self.opened_from_ms);
        for (id, session) in self.iter() {
            let answers = session.answers().cloned().collect();
            if !sessions.put_back(id, session.opened_ms, session.active_ms, session.kept_from, answers) {
                // The session must not open again, because it would repeat its writes.
                let opened_ms = session.opened_ms.min(session.active_ms);
                sessions.opened_from_ms = sessions.opened_from_ms.max(opened_ms.saturating_add(1));
            }
        }
        sessions
    }

    pub(in super::super) fn damage(&mut self, choice: usize) -> bool {
        let id = self.by_id.keys().nth(choice % self.len().max(1)).copied();
        let Some(session) = id.and_then(|id| self.by_id.get_mut(&id)) else { return false };
        let Some(answer) = Arc::make_mut(session).answers.back_mut() else { return false };
        answer.written.term += 1;
        true
    }
}
