//! The part of the node's `Budget` that one connection of a native client uses.
//!
//! A write holds memory until it is answered, and an answer until it is sent. Without memory, the node refuses requests
//! as busy, and the client repeats them. Other nodes are never refused, because they have counted the requests that they
//! forward, and need snapshots for their repairs.

use core::sync::atomic::{AtomicBool, Ordering};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use raftctl_kv::api::{Answer, Refused, Request, Response};
use raftctl_kv::codec::client::command_bytes;
use raftctl_memory::{INCLUDED_BYTES, PAUSE_MAX, Purpose, SMALL_BYTES, Shortage};
use tokio::time::Instant;

use crate::budget::{Account, Grant};

/// Why a write has no memory for its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoAnswerMemory {
    /// The write may wait for it.
    NotYet,
    /// The write has waited long enough, and must be refused.
    TimedOut,
}

pub(crate) struct SessionMemory {
    pub(crate) account: Account,
    is_of_node: bool,
    /// The grants that end with the answer to a request, by its id.
    open: Mutex<BTreeMap<u64, Vec<Grant>>>,
    has_open: AtomicBool,
    /// Whether the last wait was in vain. The next request does not wait then, because renewals may be behind it.
    has_timed_out: AtomicBool,
    /// Since when a write has waited for the memory of its answer.
    answer_waits_since: Mutex<Option<Instant>>,
}

impl SessionMemory {
    pub(crate) fn new(account: Account, is_of_node: bool) -> SessionMemory {
        SessionMemory {
            account,
            is_of_node,
            open: Mutex::default(),
            has_open: false.into(),
            has_timed_out: false.into(),
            answer_waits_since: Mutex::default(),
        }
    }

    /// Waits for the memory of a long request that has begun to arrive.
    pub(crate) async fn admit_long_request(&self, bytes: usize) -> Result<Grant, Refused> {
        // The buffer doubles as it grows.
        let grant = self.take_for_requests(2 * bytes).await.map_err(refusal)?;
        grant.await_client();
        Ok(grant)
    }

    /// Waits for the memory of requests that were read, unless `granted` covers them. They are too short to be refused.
    pub(crate) async fn admit_requests(&self, requests: &[Request], granted: Option<Grant>) {
        let bytes: usize = requests.iter().map(command_bytes).sum();
        if bytes <= INCLUDED_BYTES {
            return;
        }
        let grant = match granted {
            Some(grant) => grant,
            None => self.take_for_requests(bytes).await.unwrap_or_else(|_| self.account.force(Purpose::Request, bytes)),
        };
        grant.await_node();
        // Writes are answered in their order.
        if let Some(last) = requests.iter().rfind(|request| command_bytes(request) > 0) {
            self.keep(last.id, grant);
        }
    }

    async fn take_for_requests(&self, bytes: usize) -> Result<Grant, Shortage> {
        if self.is_of_node {
            return Ok(self.account.force(Purpose::Request, bytes));
        }
        let grant = match self.has_timed_out.load(Ordering::Relaxed) {
            true => self.account.try_take(Purpose::Request, bytes),
            false => self.account.take(Purpose::Request, bytes, Instant::now() + PAUSE_MAX).await,
        };
        self.has_timed_out.store(grant.is_err(), Ordering::Relaxed);
        grant
    }

    /// Reserves the memory for the answer to a write.
    pub(crate) fn reserve_answer(&self, id: u64, bytes: usize, now: Instant) -> Result<(), NoAnswerMemory> {
        let mut waits_since = self.answer_waits_since.lock().unwrap_or_else(PoisonError::into_inner);
        let since = waits_since.take().unwrap_or(now);
        let Some(bytes) = self.account.budget().capacity().reserved_for_write(bytes, 1).filter(|_| !self.is_of_node)
        else {
            return Ok(());
        };
        let Ok(grant) = self.account.try_take(Purpose::Answer, bytes) else {
            *waits_since = Some(since).filter(|since| now < *since + PAUSE_MAX);
            return Err(if waits_since.is_some() { NoAnswerMemory::NotYet } else { NoAnswerMemory::TimedOut });
        };
        self.keep(id, grant);
        Ok(())
    }

    /// Finds the memory for an answer of this size, or replaces it by a refusal if the client may ask again.
    #[inline]
    pub(crate) fn admit_answer(&self, response: Response, bytes: usize) -> (Response, Grant) {
        // Small answers only count towards the unread bytes of their connection.
        if bytes <= SMALL_BYTES {
            return (response, Grant::default());
        }
        let is_written = matches!(response.answer, Answer::Written { .. } | Answer::Traced { .. });
        if is_written || self.is_of_node {
            return (response, self.account.force(Purpose::Answer, bytes));
        }
        match self.account.try_take(Purpose::Answer, bytes) {
            Ok(grant) => (response, grant),
            Err(shortage) => {
                (Response { id: response.id, answer: Answer::Refused(refusal(shortage)) }, Grant::default())
            }
        }
    }

    #[inline]
    pub(crate) fn end_request(&self, id: u64) {
        if self.has_open.load(Ordering::Relaxed) {
            let mut open = self.open();
            open.remove(&id);
            self.has_open.store(!open.is_empty(), Ordering::Relaxed);
        }
    }

    fn keep(&self, id: u64, grant: Grant) {
        let mut open = self.open();
        open.entry(id).or_default().push(grant);
        self.has_open.store(true, Ordering::Relaxed);
    }

    fn open(&self) -> MutexGuard<'_, BTreeMap<u64, Vec<Grant>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn refusal(shortage: Shortage) -> Refused {
    match shortage {
        Shortage::Busy => Refused::Busy,
        Shortage::TooLarge { .. } => Refused::without_memory(shortage),
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;
    use std::sync::Arc;

    use super::*;
    use crate::budget::Budget;

    #[test]
    fn a_write_waits_for_the_memory_of_its_answer_only_until_its_deadline() {
        let budget = Arc::new(Budget::new(140 << 20, 56 << 20));
        let of_reader = budget.account("reader").force(Purpose::Answer, budget.capacity().bytes());
        let (memory, began) = (SessionMemory::new(budget.account("writer"), false), Instant::now());
        let reserve_after = |wait| memory.reserve_answer(1, 1 << 20, began + wait);
        assert_eq!(reserve_after(Duration::ZERO), Err(NoAnswerMemory::NotYet));
        assert_eq!(reserve_after(PAUSE_MAX / 2), Err(NoAnswerMemory::NotYet));
        assert_eq!(reserve_after(PAUSE_MAX), Err(NoAnswerMemory::TimedOut));
        assert_eq!(reserve_after(PAUSE_MAX), Err(NoAnswerMemory::NotYet), "the repeated write waits again");
        drop(of_reader);
        assert_eq!(reserve_after(3 * PAUSE_MAX), Ok(()));
    }
}
