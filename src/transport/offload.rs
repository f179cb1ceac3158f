//! Encodes and encrypts large answers on the answer thread, so that the event loop stays free for Raft.
//!
//! TLS reads and writes under one lock, for which the event loop must not wait. So the whole task of a connection moves
//! to that thread, and returns when its answers have left. A connection with small answers never moves.

use core::future::poll_fn;
use core::pin::Pin;
use core::sync::atomic::Ordering;
use core::task::{Context, Poll};
use core::time::Duration;
use std::sync::{Arc, Mutex, PoisonError};

use raftctl_kv::api::{Answer, ClientId, Item, KeyChange, Response, State};
use raftctl_kv::state_machine::sessions::outcome_bytes;
use raftctl_system::threads::Threads;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::Transport;
use crate::budget::Grant;
use crate::session::ClientSlot;
use crate::shared::Shared;

/// Cost of the answers to scans, queries and watches that the event loop itself sends in one turn, in bytes.
const TURN_BYTES_MAX: usize = 32 << 10;

/// Cost of an answer in addition to its size, because it may need a system call.
const ANSWER_COST_BYTES: usize = 512;

/// Size of a single value from which the answer thread sends it.
const LARGE_VALUE_BYTES: usize = 128 << 10;

/// Estimated size of the numbers that accompany a key.
const KEY_OVERHEAD_BYTES: usize = 24;

/// Number of changes above which the answer to a watch gets a thread of its own. One revision may have millions.
const CHANGES_MAX: usize = 10_000;

/// The same for the size of their keys, in bytes.
const CHANGED_KEY_BYTES_MAX: usize = 4 << 20;

/// Interval between checks whether a connection can return to the event loop's thread.
const RETURN_CHECK_EVERY: Duration = Duration::from_secs(1);

/// The answers of this turn that the answer thread gets.
#[derive(Default)]
pub(crate) struct Offload {
    /// Each with its estimated size, and its memory.
    answers: Vec<(Arc<ClientSlot>, Response, usize, Grant)>,
    /// Cost of the answers that were left to the event loop.
    turn_bytes: usize,
}

impl Offload {
    /// Returns the answer if the caller should send it.
    pub(crate) fn offer(
        &mut self,
        shared: &Arc<Shared>,
        slot: &Arc<ClientSlot>,
        response: Response,
    ) -> Option<(Response, Grant)> {
        let response = slot.refused_if_behind(shared, response);
        let bytes = estimated_bytes(&response.answer);
        let (response, grant) = slot.memory.admit_answer(response, bytes);
        if is_huge(&response.answer) {
            static ENCODERS: Threads = Threads::new("large-answer", 8);
            let (slot, shared) = (slot.clone(), shared.clone());
            ENCODERS.compute(move || slot.send_huge(&shared, response, grant));
            return None;
        }
        if !may_offload(&response.answer) {
            return Some((response, grant));
        }
        let turn_bytes = self.turn_bytes + ANSWER_COST_BYTES + bytes;
        if turn_bytes <= TURN_BYTES_MAX && !slot.is_moved.load(Ordering::Relaxed) {
            self.turn_bytes = turn_bytes;
            return Some((response, grant));
        }
        slot.unencoded_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.answers.push((slot.clone(), response, bytes, grant));
        None
    }

    /// Ends the turn.
    pub(crate) fn flush(&mut self, shared: &Arc<Shared>) {
        self.turn_bytes = 0;
        if self.answers.is_empty() {
            return;
        }
        let mut answers = core::mem::take(&mut self.answers);
        let shared = shared.clone();
        shared.answer_thread.clone().spawn(async move {
            answers.sort_by_key(|(slot, ..)| Arc::as_ptr(slot));
            let mut answers = answers.into_iter().peekable();
            while let Some((slot, first, mut bytes, grant)) = answers.next() {
                let (mut responses, mut grants) = (vec![first], vec![grant]);
                while let Some((_, response, more, grant)) = answers.next_if(|(next, ..)| Arc::ptr_eq(next, &slot)) {
                    responses.push(response);
                    grants.push(grant);
                    bytes += more;
                }
                slot.send_offloaded(&shared, responses, bytes, grants);
            }
        });
    }
}

/// Tells the answer thread which clients can take an answer.
pub struct Recipients(Arc<Shared>);

impl Recipients {
    /// Whether the client is still connected, and has read enough of its answers.
    pub fn has_room(&self, client: ClientId) -> bool {
        let slot = self.0.clients.lock().expect("no holder of this lock panics").get(&client).cloned();
        slot.map_or_else(|| self.0.local_clients.has(client), |slot| !slot.is_behind(&self.0))
    }
}

impl Transport {
    /// Runs a task on the answer thread. Answers that are built there cannot pile up in front of their encoding.
    pub fn build_answers<F>(&self, build: impl FnOnce(Recipients) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.shared.answer_thread.spawn(build(Recipients(self.shared.clone())));
    }
}

/// False for an answer that the event loop always sends itself.
fn may_offload(answer: &Answer) -> bool {
    match answer {
        Answer::Value { item: Some(item), .. } => item.value.len() >= LARGE_VALUE_BYTES,
        Answer::Items { .. } | Answer::Changes { .. } | Answer::Found { .. } => true,
        _ => false,
    }
}

/// Size of the data in an answer.
fn estimated_bytes(answer: &Answer) -> usize {
    let of_item = |item: &Item| KEY_OVERHEAD_BYTES + item.key.len() + item.value.len();
    let of_state = |state: &Option<State>| state.as_ref().map_or(0, |state| KEY_OVERHEAD_BYTES + state.value.len());
    let of_change = |change: &KeyChange| {
        KEY_OVERHEAD_BYTES + change.key.len() + of_state(&change.current) + of_state(&change.previous)
    };
    match answer {
        Answer::Written { outcome, .. } | Answer::Traced { outcome, .. } => outcome_bytes(outcome) as usize,
        Answer::Value { item: Some(item), .. } => of_item(item),
        Answer::Items { items, .. } => items.iter().map(of_item).sum(),
        Answer::Changes { changes, .. } => changes.iter().map(of_change).sum(),
        Answer::SnapshotPart(part) => part.len(),
        Answer::Found { result, .. } => result.len(),
        _ => 0,
    }
}

/// Only the answer to a watch can be huge: it never ends within a revision.
fn is_huge(answer: &Answer) -> bool {
    let Answer::Changes { changes, .. } = answer else { return false };
    changes.len() > CHANGES_MAX || changes.iter().map(|change| change.key.len()).sum::<usize>() > CHANGED_KEY_BYTES_MAX
}

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Runs the work of a connection to its end: on the answer thread while the connection `is_moved`, and otherwise here.
pub(crate) async fn run_movable(shared: &Shared, slot: &Arc<ClientSlot>, mut work: Work) {
    loop {
        let has_ended = poll_fn(|context| {
            if slot.is_moved.load(Ordering::Relaxed) {
                Poll::Ready(false)
            } else {
                work.as_mut().poll(context).map(|()| true)
            }
        });
        if has_ended.await {
            return;
        }
        let loan = Loan(Arc::new(Mutex::new(Some(work))));
        let mut task = JoinSet::new();
        task.spawn_on(run_until_drained(loan.0.clone(), slot.clone(), Handle::current()), &shared.answer_thread);
        let is_drained = matches!(task.join_next().await, Some(Ok(true)));
        let Some(returned) = loan.take().filter(|_| is_drained) else { return };
        work = returned;
    }
}

/// Work that the answer thread runs. Dropping this ends the work at once, because its timers must not be used after the
/// end of their runtime.
struct Loan(Arc<Mutex<Option<Work>>>);

impl Loan {
    fn take(&self) -> Option<Work> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        drop(self.take());
    }
}

/// Returns true when the connection has no answers left to send, and false when the work has ended.
async fn run_until_drained(work: Arc<Mutex<Option<Work>>>, slot: Arc<ClientSlot>, home: Handle) -> bool {
    let poll = |context: &mut Context<'_>| {
        // The work takes its timers along when it returns, and may outlive the runtime of this thread.
        let _home = home.enter();
        let mut work = work.lock().expect("no other holder of this lock panics");
        work.as_mut().map_or(Poll::Ready(()), |work| work.as_mut().poll(context))
    };
    while timeout(RETURN_CHECK_EVERY, poll_fn(poll)).await.is_err() {
        if slot.unread_bytes() == 0 {
            slot.is_moved.store(false, Ordering::Relaxed);
            return true;
        }
    }
    false
}
