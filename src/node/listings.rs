//! Keeps the state of a listing between its pages, so that it outlives the history.
//!
//! A connection has at most one such state. It needs more memory with every write, so it ends with the last page, after
//! a time without use, and when memory is short. It outlives the connection, because a client replaces a connection
//! that was silent for a moment.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use raftctl_kv::api::{ClientId, LISTING_IDLE_TIME_MAX};
use raftctl_kv::state_machine::kv::SortedRange;
use raftctl_kv::state_machine::{Order, RangeQuery, RangeResponse, StateMachine, StoreError};
use raftctl_system::threads::Threads;
use raftctl_transport::budget::Budget;
use tokio::sync::watch;
use tokio::time::timeout;

/// Freeing an old copy of the state may take too long for the event loop.
static FREEING: Threads = Threads::new("listing", 1);

/// Maximum number of states that are kept for connections that have ended.
const LEFT_MAX: usize = 16;

/// The listings of all connections.
#[derive(Default)]
pub struct Listings {
    open: BTreeMap<ClientId, ListedState>,
    /// Those of connections that have ended, the oldest first.
    left: VecDeque<ListedState>,
}

impl Listings {
    /// The place of this connection. If it lacks the state of this revision, it gets that of another connection.
    pub fn of(&mut self, client: ClientId, revision: u64, budget: &Arc<Budget>) -> ListedState {
        let own = self.open.entry(client).or_default().clone();
        if revision > 0
            && own.of(revision).is_none()
            && let Some(state) = self.left.iter().chain(self.open.values()).find_map(|other| other.of(revision))
        {
            own.keep(revision, state, budget);
        }
        own
    }

    pub fn note_closed(&mut self, client: ClientId) {
        self.left.extend(self.open.remove(&client));
        self.left.retain(|listed| listed.lock().as_ref().is_some_and(|kept| !kept.used.is_closed()));
        if self.left.len() > LEFT_MAX {
            self.left.pop_front();
        }
    }
}

/// What the pages of a listing are read from.
pub struct Source {
    pub state: Arc<StateMachine>,
    /// In another order than that of the keys, each page would otherwise pass over the whole range.
    sorted: OnceLock<Result<SortedRange, StoreError>>,
}

impl Source {
    pub fn of(state: Arc<StateMachine>) -> Arc<Source> {
        Arc::new(Source { state, sorted: OnceLock::new() })
    }

    /// As `KeyValueMap::range_part`.
    pub fn page(&self, query: &RangeQuery, skip: u64, bytes_max: u64) -> Result<RangeResponse, StoreError> {
        let map = self.state.map();
        let sorted =
            (query.order != Order::Key && skip > 0).then(|| self.sorted.get_or_init(|| map.sorted_range(query)));
        let part = sorted.and_then(|sorted| sorted.as_ref().ok()?.part(query, skip, bytes_max));
        part.map_or_else(|| map.range_part(query, skip, bytes_max), Ok)
    }
}

/// The place for the state of one connection's listing.
#[derive(Clone, Default)]
pub struct ListedState(Arc<Mutex<Option<Kept>>>);

struct Kept {
    revision: u64,
    /// A task owns the state.
    state: Weak<Source>,
    /// Tells that task of each use. Dropping this ends it.
    used: watch::Sender<()>,
}

impl ListedState {
    /// The kept state from which this revision can be read.
    pub fn of(&self, revision: u64) -> Option<Arc<Source>> {
        let kept = self.lock();
        let kept = kept.as_ref().filter(|kept| kept.revision == revision)?;
        kept.used.send(()).ok()?;
        kept.state.upgrade()
    }

    /// Keeps a state from which this revision can be read, in place of any other.
    pub fn keep(&self, revision: u64, state: Arc<Source>, budget: &Arc<Budget>) {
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
