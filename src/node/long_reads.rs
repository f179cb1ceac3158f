//! Keeps long reads from taking the processors away from Raft, and from each other's clients.
//!
//! Few threads compute them, at a low priority. Each client has only as many reads in the queue for these threads as
//! there are threads. So a client with many long reads delays the read of another client by one of its own.

use core::cell::Cell;
use core::num::NonZero;
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use raftctl_kv::api::ClientId;
use raftctl_system::threads::{Outcome, Threads, lower_priority};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

/// Maximum number of threads for the long reads of raftctl's own clients.
pub const THREADS_MAX: usize = 8;

/// Denominator of the fraction of the processors that these threads may use. They may always use one.
const PROCESSORS_PART: usize = 2;

/// Maximum number of open long reads at a node. The rest of the places for queries stays free for short ones.
const OPEN_MAX: usize = 48;

/// Maximum number of open long reads of one client, so that other clients find a place.
const OPEN_OF_CLIENT_MAX: usize = 32;

/// Longest wait for a thread. A waiting read holds a copy of the state, which needs more memory with every write.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// Threads with a low priority. Their work must hold no lock that the event loop needs, and the replica must not wait
/// for its result: on a busy machine, such a thread pauses for long.
pub struct LowPriorityThreads {
    name: &'static str,
    threads: Threads,
}

impl LowPriorityThreads {
    pub const fn new(name: &'static str, max: usize) -> LowPriorityThreads {
        LowPriorityThreads { name, threads: Threads::new(name, max).reused() }
    }

    /// As `Threads::compute`.
    pub fn compute<T: Send + 'static>(&'static self, work: impl FnOnce() -> T + Send + 'static) -> Outcome<T> {
        thread_local! {
            /// Each call of `lower_priority` would lower it further.
            static IS_LOWERED: Cell<bool> = const { Cell::new(false) };
        }
        self.threads.compute(move || {
            // If the system provides no thread, the caller does the work, and must keep its priority.
            if std::thread::current().name() == Some(self.name) && !IS_LOWERED.replace(true) {
                lower_priority();
            }
            work()
        })
    }
}

/// The order in which the long reads of clients get a thread.
pub struct LongReads {
    thread_count: usize,
    node: Arc<Places>,
    clients: BTreeMap<ClientId, Arc<Places>>,
}

/// The access of one client to the threads.
pub struct Share {
    node: Arc<Places>,
    client: Arc<Places>,
}

/// The right to use a thread, until this is dropped.
pub struct Turn<'a> {
    _permits: [SemaphorePermit<'a>; 4],
}

struct Places {
    open: Semaphore,
    running: Semaphore,
}

impl LongReads {
    pub fn new() -> LongReads {
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        LongReads::with_threads((processors / PROCESSORS_PART).clamp(1, THREADS_MAX))
    }

    fn with_threads(thread_count: usize) -> LongReads {
        LongReads { thread_count, node: Places::new(OPEN_MAX, thread_count), clients: BTreeMap::new() }
    }

    pub fn share_of(&mut self, client: ClientId) -> Share {
        let places = self.clients.entry(client).or_insert_with(|| Places::new(OPEN_OF_CLIENT_MAX, self.thread_count));
        Share { node: Arc::clone(&self.node), client: Arc::clone(places) }
    }

    /// Ends the waiting reads of a client that has gone.
    pub fn forget(&mut self, client: ClientId) {
        if let Some(places) = self.clients.remove(&client) {
            places.running.close();
        }
    }
}

impl Share {
    /// Waits for a thread. None if too many long reads are open, the wait is too long, or the client has gone.
    pub async fn turn(&self) -> Option<Turn<'_>> {
        let open_of_client = self.client.open.try_acquire().ok()?;
        let open_of_node = self.node.open.try_acquire().ok()?;
        let waiting = async {
            let running_of_client = self.client.running.acquire().await.ok()?;
            let running_of_node = self.node.running.acquire().await.ok()?;
            Some(Turn { _permits: [running_of_node, running_of_client, open_of_node, open_of_client] })
        };
        timeout(WAIT_MAX, waiting).await.ok().flatten().filter(|_| !self.client.running.is_closed())
    }
}

impl Places {
    fn new(open_max: usize, running_max: usize) -> Arc<Places> {
        Arc::new(Places { open: Semaphore::new(open_max), running: Semaphore::new(running_max) })
    }
}

#[cfg(test)]
mod tests {
    use core::pin::Pin;
    use core::task::{Context, Poll, Waker};

    use super::*;

    type Waiting<'a> = Pin<Box<dyn Future<Output = Option<Turn<'a>>> + 'a>>;

    fn poll<'a>(waiting: &mut Waiting<'a>) -> Poll<Option<Turn<'a>>> {
        waiting.as_mut().poll(&mut Context::from_waker(Waker::noop()))
    }

    /// Asks for a turn that has to wait.
    fn queue(share: &Share) -> Waiting<'_> {
        let mut waiting: Waiting<'_> = Box::pin(tokio::task::unconstrained(share.turn()));
        assert!(poll(&mut waiting).is_pending());
        waiting
    }

    #[tokio::test]
    async fn a_client_with_many_reads_delays_another_client_by_one_of_them() {
        let mut reads = LongReads::with_threads(1);
        let greedy = reads.share_of(ClientId(1));
        let modest = reads.share_of(ClientId(2));
        let running = greedy.turn().await.expect("the thread is free");
        let mut backlog: Vec<_> = (1..OPEN_OF_CLIENT_MAX).map(|_| queue(&greedy)).collect();
        assert!(greedy.turn().await.is_none(), "it has used up its places");
        let mut single = queue(&modest);
        drop(running);
        assert!(backlog.iter_mut().all(|waiting| poll(waiting).is_pending()));
        assert!(matches!(poll(&mut single), Poll::Ready(Some(_))));
        assert!(matches!(poll(&mut backlog[0]), Poll::Ready(Some(_))));
    }

    #[tokio::test]
    async fn the_waiting_reads_of_a_client_end_with_it_and_free_their_places() {
        let mut reads = LongReads::with_threads(1);
        let first = reads.share_of(ClientId(1));
        let second = reads.share_of(ClientId(2));
        let _running = first.turn().await.expect("the thread is free");
        let mut of_first: Vec<_> = (1..OPEN_OF_CLIENT_MAX).map(|_| queue(&first)).collect();
        let _of_second: Vec<_> = (OPEN_OF_CLIENT_MAX..OPEN_MAX).map(|_| queue(&second)).collect();
        assert!(second.turn().await.is_none(), "the node has no place left");
        reads.forget(ClientId(1));
        assert!(of_first.iter_mut().all(|waiting| matches!(poll(waiting), Poll::Ready(None))));
        drop(queue(&second));
    }
}
