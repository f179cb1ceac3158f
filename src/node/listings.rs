//! Keeps the state of a listing between its pages, so that it outlives the history.
//!
//! A connection has at most one such state. It needs more memory with every write, so it ends with the last page, with
//! the connection, after a time without use, and when memory is short.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use raftctl_kv::api::LISTING_IDLE_TIME_MAX;
use raftctl_kv::state_machine::StateMachine;
use raftctl_system::threads::Threads;
use raftctl_transport::budget::Budget;
use tokio::sync::watch;
use tokio::time::timeout;

/// Freeing an old copy of the state may take too long for the event loop.
static FREEING: Threads = Threads::new("listing", 1);

/// The place for the state of one connection's listing.
#[derive(Clone, Default)]
pub struct ListedState(Arc<Mutex<Option<Kept>>>);

struct Kept {
    revision: u64,
    /// A task owns the state.
    state: Weak<StateMachine>,
    /// Tells that task of each use. Dropping this ends it.
    used: watch::Sender<()>,
}

impl ListedState {
    /// The kept state from which this revision can be read.
    pub fn of(&self, revision: u64) -> Option<Arc<StateMachine>> {
        let kept = self.lock();
        let kept = kept.as_ref().filter(|kept| kept.revision == revision)?;
        kept.used.send(()).ok()?;
        kept.state.upgrade()
    }

    /// Keeps a state from which this revision can be read, in place of any other.
    pub fn keep(&self, revision: u64, state: Arc<StateMachine>, budget: &Arc<Budget>) {
        let (used, mut uses) = watch::channel(());
        *self.lock() = Some(Kept { revision, state: Arc::downgrade(&state), used });
        let copy = budget.hold_copy();
        tokio::spawn(async move {
            tokio::select! {
                () = async { while let Ok(Ok(())) = timeout(LISTING_IDLE_TIME_MAX, uses.changed()).await {} } => {}
                () = copy.reclaimed() => {}
            }
            drop(uses);
            FREEING.compute(move || drop(state)).await;
        });
    }

    pub fn release(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> MutexGuard<'_, Option<Kept>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
