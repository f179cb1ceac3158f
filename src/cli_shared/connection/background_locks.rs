//! Locks that `pipe` and `shell` hold for their users, each in a task with a client of its own. The tasks have their own
//! thread, so that renewals go on while the command waits for the reader of its output.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raftctl_client::{Client, ClientOptions, Lock, LockError, LockHolder, LockOptions};
use raftctl_diagnostic::Failure;
use raftctl_inspect::text::printable;
use raftctl_kv::api::Consistency;
use raftctl_kv::state_machine::{Entry, KeyRange, LeaseId, Order, QueryResponse, RangeQuery, StoreQuery};
use raftctl_raft::Index;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::base::threads;

/// Maximum number of locks that are held or waited for at the same time.
pub const LOCKS_MAX: usize = 64;

/// Time for the release of all locks when the command ends.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);

/// Time in which a program that has died of the same Ctrl-C closes stdin.
const INPUT_CLOSE_TIMEOUT: Timespec = Timespec { tv_sec: 1, tv_nsec: 0 };

/// Maximum number of keys that are searched for an obstacle, and the time limit of that search.
const QUEUE_KEYS_MAX: u64 = 1_000;
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

pub struct HeldLocks {
    runtime: Handle,
    /// Dropping it ends the thread.
    _running: oneshot::Sender<()>,
    /// The locks by the number that the caller chose. Dropping a sender releases its lock.
    open: BTreeMap<u64, oneshot::Sender<()>>,
    /// The locks that the caller knows as held, and has not released.
    held: BTreeSet<u64>,
    sender: mpsc::Sender<(u64, LockChange)>,
    changes: mpsc::Receiver<(u64, LockChange)>,
}

#[derive(Debug)]
pub enum LockChange {
    Held {
        key: Vec<u8>,
        token: Index,
        lease: LeaseId,
    },
    /// The last change of the lock.
    Ended(LockEnd),
}

#[derive(Debug)]
pub enum LockEnd {
    /// The caller has released it, whether or not it was held.
    Released,
    /// The lock was not free in time.
    NotFree(Option<Obstacle>),
    Lost(LockError),
}

/// The key for which a client of a lock waits.
#[derive(Debug)]
pub enum Obstacle {
    Holder(Vec<u8>),
    /// A key with the prefix of the lock that no client of a lock has written. It counts like a holder, as in etcd.
    PlainKey(Vec<u8>),
}

impl std::fmt::Display for Obstacle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Obstacle::Holder(key) => write!(f, "the client with the key {} holds it", printable(key, true)),
            Obstacle::PlainKey(key) => {
                write!(f, "the key {} is not a lock, but blocks this one as long as it exists", printable(key, true))
            }
        }
    }
}

impl HeldLocks {
    /// # Errors
    /// The system provides no thread.
    pub fn start() -> Result<HeldLocks, Failure> {
        let (started, runtime) = std::sync::mpsc::channel();
        let (running, ended) = oneshot::channel::<()>();
        // This function waits for the result, so it is always received.
        threads::start(move || match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => drop((started.send(Ok(runtime.handle().clone())), runtime.block_on(ended))),
            Err(error) => drop(started.send(Err(error))),
        })?;
        let runtime = runtime.recv().expect("the thread reports").map_err(|error| threads::unavailable(&error))?;
        // Each lock reports at most twice, so no task ever waits for room.
        let (sender, changes) = mpsc::channel(2 * LOCKS_MAX);
        Ok(HeldLocks { runtime, _running: running, open: BTreeMap::new(), held: BTreeSet::new(), sender, changes })
    }

    pub fn is_full(&self) -> bool {
        self.open.len() >= LOCKS_MAX
    }

    pub fn contains(&self, number: u64) -> bool {
        self.open.contains_key(&number)
    }

    /// Waits for the lock, at most `wait`, and holds it until `release`.
    pub fn begin(&mut self, number: u64, client: ClientOptions, options: LockOptions, wait: Option<Duration>) {
        let (sender, mut released) = oneshot::channel();
        self.open.insert(number, sender);
        let changes = self.sender.clone();
        self.runtime.spawn(async move {
            let end = hold(client, &options, wait, &mut released, |held| changes.send((number, held))).await;
            // The send fails only if the receiver is gone.
            let _ = changes.send((number, LockChange::Ended(end))).await;
        });
    }

    /// Begins to release a lock. When it is released, `next` returns `LockChange::Ended`.
    pub fn release(&mut self, number: u64) {
        self.held.remove(&number);
        if let Some(sender) = self.open.get_mut(&number) {
            let (never, _) = oneshot::channel();
            drop(std::mem::replace(sender, never));
        }
    }

    /// Waits for the next change of any lock; waits forever if there are no locks. Cancel safe.
    pub async fn next(&mut self) -> (u64, LockChange) {
        let change = self.changes.recv().await.expect("this struct has a sender");
        self.take(change)
    }

    /// The next change, if it has already happened.
    pub fn try_next(&mut self) -> Option<(u64, LockChange)> {
        let change = self.changes.try_recv().ok()?;
        Some(self.take(change))
    }

    /// Releases the locks at the end of the command. If the command has failed while a program still has its stdin open,
    /// that program may rely on its locks. They then stay held until their leases expire.
    pub async fn close(&mut self, has_failed: bool) {
        if has_failed && !self.held.is_empty() && is_input_kept_open() {
            // Dropping a sender would release its lock.
            self.held.iter().filter_map(|number| self.open.remove(number)).for_each(std::mem::forget);
        }
        let numbers: Vec<u64> = self.open.keys().copied().collect();
        numbers.into_iter().for_each(|number| self.release(number));
        let all = async {
            while !self.open.is_empty() {
                self.next().await;
            }
        };
        // The cluster frees the remaining locks when their leases end.
        let _ = timeout(RELEASE_TIMEOUT, all).await;
    }

    fn take(&mut self, change: (u64, LockChange)) -> (u64, LockChange) {
        if let LockChange::Ended(_) = change.1 {
            self.open.remove(&change.0);
            self.held.remove(&change.0);
        } else {
            self.held.insert(change.0);
        }
        change
    }
}

/// Whether stdin is a pipe or a socket that its writer does not close within a moment.
fn is_input_kept_open() -> bool {
    let stdin = std::io::stdin();
    let kind = fstat(&stdin).map(|facts| FileType::from_raw_mode(facts.st_mode));
    // Some systems report a closed pipe only if the caller asks for an event. This event never happens on a pipe.
    let mut polled = [PollFd::new(&stdin, PollFlags::RDBAND)];
    matches!(kind, Ok(FileType::Fifo | FileType::Socket))
        && !(poll(&mut polled, Some(&INPUT_CLOSE_TIMEOUT)).is_ok() && polled[0].revents().contains(PollFlags::HUP))
}

/// Queues for a lock, and holds it until it is released or lost.
async fn hold<T: Future>(
    client: ClientOptions,
    options: &LockOptions,
    wait: Option<Duration>,
    released: &mut oneshot::Receiver<()>,
    report: impl FnOnce(LockChange) -> T,
) -> LockEnd {
    let queued = tokio::select! {
        queued = Lock::queue(client.clone(), options) => queued,
        _ = &mut *released => return LockEnd::Released,
    };
    let mut lock = match queued {
        Ok(lock) => lock,
        Err(error) => return LockEnd::Lost(error),
    };
    let end = tokio::select! {
        held = held_within(&mut lock, wait) => match held {
            Ok(is_held) => (!is_held).then_some(LockEnd::NotFree(None)),
            Err(error) => Some(LockEnd::Lost(error)),
        },
        _ = &mut *released => Some(LockEnd::Released),
    };
    let end = match end {
        Some(end) => end,
        None => {
            report(LockChange::Held { key: lock.key().to_vec(), token: lock.token(), lease: lock.lease() }).await;
            tokio::select! {
                lost = lock.lost() => LockEnd::Lost(lost),
                _ = &mut *released => LockEnd::Released,
            }
        }
    };
    let token = lock.token();
    if !matches!(end, LockEnd::Lost(_)) {
        // If the release fails, the lock is free when its lease ends.
        let _ = lock.release().await;
    }
    match end {
        LockEnd::NotFree(_) => LockEnd::NotFree(obstacle(client, &options.name, Some(token)).await),
        end => end,
    }
}

/// Finds out what is before the place with this token in the queue of a lock, or before a new place. Returns none if
/// nothing is, or if the cluster does not answer.
pub async fn obstacle(client: ClientOptions, name: &[u8], token: Option<Index>) -> Option<Obstacle> {
    let mut query = RangeQuery::new(KeyRange::of_lock(name));
    (query.order, query.limit, query.keys_only) = (Order::Created, QUEUE_KEYS_MAX, true);
    query.created = (0, token.map_or(0, |token| token.prev().0));
    let mut client = Client::start(client).ok()?;
    let query = StoreQuery::Range { query, skip: 0 };
    let found = client.query(query, Consistency::Linearizable, Index(0), SEARCH_TIMEOUT).await;
    client.close().await;
    let Ok(QueryResponse::Range(queue)) = found.ok()?.result else { return None };
    let is_plain = |entry: &&Entry| !LockHolder::is_lock_key(entry.key(), entry.lease());
    match queue.entries.iter().find(is_plain) {
        Some(plain) => Some(Obstacle::PlainKey(plain.key().to_vec())),
        None => queue.entries.first().map(|holder| Obstacle::Holder(holder.key().to_vec())),
    }
}

/// Waits for the lock, for at most `wait` if that is set. Returns whether the lock is held.
pub(crate) async fn held_within(lock: &mut Lock, wait: Option<Duration>) -> Result<bool, LockError> {
    match wait {
        Some(wait) => lock.held_within(wait).await,
        None => lock.held().await.map(|()| true),
    }
}
