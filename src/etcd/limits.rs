//! Limits of the etcd API: reports those that clients reach, and shares out the memory for unread answers.

use core::time::Duration;
use std::sync::Arc;

use raftctl_etcd_protocol::Failure;
use raftctl_node::{EtcdSetup, LIMIT_REACHED};
use raftctl_observe::{EtcdLimit, EtcdMeter, Level, Log};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, timeout_at};

/// Maximum size of the answers that wait for their clients, in bytes.
pub const ANSWERS_BYTES_MAX: usize = 256 << 20;

/// Size up to which an answer does not count towards that limit: `CALLS_MAX` of them have 128 MiB.
pub const SMALL_ANSWER_BYTES: usize = 4 * 1024;

/// Longest wait for room. It is longer than the time after which a client that does not read loses its connection.
pub const ROOM_WAIT_MAX: Duration = Duration::from_secs(60);

/// Interval between two attempts of the first waiting call.
const RETRY_AFTER: Duration = Duration::from_millis(10);

/// The share of an answer in the memory for all answers, until it is dropped. Small answers need none.
pub type Room = Option<OwnedSemaphorePermit>;

/// Reports limits in the status, the metrics and the log of the node.
#[derive(Clone)]
pub struct Limits {
    meter: Arc<EtcdMeter>,
    log: Arc<Log>,
}

impl Limits {
    pub fn new(setup: &EtcdSetup) -> Limits {
        Limits { meter: Arc::clone(&setup.meter), log: Arc::clone(&setup.log) }
    }

    pub fn note(&self, limit: EtcdLimit) {
        if self.meter.note_limit(limit) {
            self.log.problem(Level::Warn, LIMIT_REACHED, &format!("this node {}", limit.effect()));
        }
    }
}

/// The memory for answers that wait for their clients.
pub struct AnswerMemory {
    free: Arc<Semaphore>,
    /// The queue of waiting calls. That of the semaphore would hold up smaller answers for which there is room.
    waiting: Mutex<()>,
    limits: Limits,
}

impl AnswerMemory {
    pub fn new(limits: Limits) -> AnswerMemory {
        AnswerMemory { free: Arc::new(Semaphore::new(ANSWERS_BYTES_MAX)), waiting: Mutex::new(()), limits }
    }

    /// None if too little is left.
    pub fn try_take(&self, bytes: usize) -> Option<Room> {
        if bytes <= SMALL_ANSWER_BYTES {
            return Some(None);
        }
        let bytes = u32::try_from(bytes.min(ANSWERS_BYTES_MAX)).expect("it is a small number");
        Arc::clone(&self.free).try_acquire_many_owned(bytes).ok().map(Some)
    }

    /// Waits for room. The caller must not hold the bytes of its answer meanwhile.
    ///
    /// # Errors
    /// There was no room in time.
    pub async fn take(&self, bytes: usize, until: Instant) -> Result<Room, Failure> {
        if let Some(room) = self.try_take(bytes) {
            return Ok(room);
        }
        self.limits.note(EtcdLimit::Answers);
        let room = async {
            let _first = self.waiting.lock().await;
            loop {
                match self.try_take(bytes) {
                    Some(room) => return room,
                    None => sleep(RETRY_AFTER).await,
                }
            }
        };
        timeout_at(until, Box::pin(room)).await.map_err(|_| Failure::TOO_MANY)
    }

    /// Finds room for an answer that is built already. `reserved` is the room from an earlier attempt of the call.
    ///
    /// A write is answered even without room: after an error, the client would send it again, although it was applied.
    /// The answer to a read is dropped instead, so that waiting calls need no memory. Then this waits until there is
    /// room, puts that into `reserved`, and returns none: the caller reads again.
    ///
    /// # Errors
    /// As `take`.
    pub async fn place<T: AsRef<[u8]>>(
        &self,
        answer: T,
        is_of_write: bool,
        reserved: &mut Room,
        until: Instant,
    ) -> Result<Option<(T, Room)>, Failure> {
        let bytes = answer.as_ref().len();
        let room = match reserved.take().filter(|room| room.num_permits() >= bytes.min(ANSWERS_BYTES_MAX)) {
            Some(room) => Some(Some(room)),
            None => self.try_take(bytes),
        };
        if room.is_some() || is_of_write {
            return Ok(Some((answer, room.flatten())));
        }
        drop(answer);
        // The keys may grow until the next attempt.
        *reserved = self.take(bytes + bytes / 16, until).await?;
        Ok(None)
    }
}
