//! Locks, and elections among programs: a queue of keys, each with a lease of its own.
//!
//! The keys are those of etcd's recipes, `NAME/LEASE` with the lease in hexadecimal, so that programs with an etcd
//! client and this client exclude each other. The client with the oldest key holds the lock; each other client waits
//! until the key before its own is gone. An election is a lock whose key has a value that all clients can read.
//!
//! The lease is only renewed while `held` or `lost` is awaited. It ends while the machine of its holder sleeps, and `lost`
//! returns within a second after that.

use std::time::{Duration, Instant};

use raftctl_kv::api::{Consistency, KeyChange, Keys, RequestBody};
use raftctl_kv::codec::client::Question;
use raftctl_kv::state_machine::{
    KeyRange, LeaseId, Order, Put, QueryResponse, RangeQuery, StoreError, StoreQuery, StoreRequest, StoreResponse, Txn,
    TxnStep,
};
use raftctl_raft::Index;
use raftctl_system::clock::Moment;
use raftctl_transport::BindError;
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;

use crate::queries::{Found, query_call};
use crate::{Aim, Answered, Call, Client, ClientError, ClientOptions, Completion, Watcher, encode_request};

/// Default time for which a lock outlives a holder that has died.
const TTL: Duration = Duration::from_secs(30);

/// Shortest lease duration that users may choose. A shorter lease would end while the cluster elects a new leader.
pub const LOCK_TTL_MIN: Duration = Duration::from_secs(2);

/// Renewals per lease duration.
const RENEWALS_PER_TTL: u32 = 3;

/// Denominator of the fraction of the lease duration that remains when a holder gives up a lock because it cannot renew
/// the lease. In this last sixth the holder stops its work, before another client can get the lock.
const TIME_TO_STOP_PART: u32 = 6;

/// Pause after a renewal or a query that failed.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Longest time between two looks at the clock. Timers stop while this machine sleeps, but the lease does not.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Time for the answer to one query.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Tokens of the two calls that may be open at the same time.
const RENEWAL: u64 = 0;
const QUERY: u64 = 1;

/// The lock that a client wants.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LockOptions {
    pub name: Vec<u8>,
    /// Value that other clients read about the holder: in an election, the leader to follow.
    pub value: Vec<u8>,
    /// Time for which the lock outlives a holder that has died.
    pub ttl: Duration,
    /// Time limit for getting into the queue, and for leaving it.
    pub timeout: Duration,
}

impl LockOptions {
    /// A lock with this name and default values in the other fields.
    pub fn new(name: impl Into<Vec<u8>>) -> LockOptions {
        LockOptions { name: name.into(), value: Vec::new(), ttl: TTL, timeout: TIMEOUT }
    }
}

/// A random id for a new lease: positive, as etcd's are. A client that draws the id itself can send the grant again.
pub fn random_lease_id() -> LeaseId {
    LeaseId(UnwrapErr(SysRng).random_range(1..=i64::MAX))
}

/// Why a lock is not held.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LockError {
    #[error("its lease has expired or was revoked")]
    Expired,
    #[error("its key was deleted")]
    Deleted,
    /// At least a sixth of the lease duration remains. In that time, the holder must stop all work that needs the lock.
    #[error("its lease could not be renewed for {} s", (after.as_secs_f64() * 10.0).round() / 10.0)]
    NotRenewed { after: Duration },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Bind(#[from] BindError),
}

/// A place in the queue for a lock. If it is dropped without `release`, the place stays until its lease has ended.
pub struct Lock {
    client: Client,
    name: Vec<u8>,
    key: Vec<u8>,
    token: Index,
    lease: LeaseId,
    ttl: Duration,
    timeout: Duration,
    /// The lease lasts at least until this time: its duration, counted from when the last successful renewal was sent.
    safe_until: Moment,
    renew_at: Moment,
    /// When the open renewal was sent.
    renewing_since: Option<Moment>,
    stage: Stage,
    /// The query of the stage was sent, and is not answered yet.
    is_query_open: bool,
    done: Vec<Completion>,
}

enum Stage {
    /// Reads which key is before its own.
    Looking,
    /// Waits until the key before its own is gone.
    Waiting(Watcher),
    /// Holds the lock, and watches its own key.
    Held(Watcher),
}

impl Lock {
    /// Gets into the queue.
    ///
    /// # Errors
    /// The cluster does not answer, or refuses.
    pub async fn queue(options: ClientOptions, lock: &LockOptions) -> Result<Lock, LockError> {
        let mut client = Client::start(options)?;
        client.open_session();
        let lease = random_lease_id();
        let ttl_ms = u64::try_from(lock.ttl.as_millis()).unwrap_or(u64::MAX);
        let granted = Moment::now();
        client.request(&StoreRequest::GrantLease { id: lease, ttl_ms }, lock.timeout).await?.result?;
        let key = lease.lock_key(&lock.name);
        let mut put = Put::new(key.clone(), lock.value.clone());
        put.lease = Some(lease);
        let put = StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new()));
        let written = client.request(&put, lock.timeout).await?;
        written.result?;
        Ok(Lock {
            client,
            name: lock.name.clone(),
            key,
            token: written.revision,
            lease,
            ttl: lock.ttl,
            timeout: lock.timeout,
            safe_until: granted + lock.ttl,
            renew_at: granted + lock.ttl / RENEWALS_PER_TTL,
            renewing_since: None,
            stage: Stage::Looking,
            is_query_open: false,
            done: Vec::new(),
        })
    }

    /// The key of this place in the queue.
    pub fn key(&self) -> &[u8] {
        &self.key
    }

    /// The fencing token: the revision of the key. Later holders of the lock have higher ones.
    pub fn token(&self) -> Index {
        self.token
    }

    pub fn lease(&self) -> LeaseId {
        self.lease
    }

    /// Waits until the lock is held. May be dropped and called again without losing the place.
    ///
    /// # Errors
    /// The place is lost.
    pub async fn held(&mut self) -> Result<(), LockError> {
        while !matches!(self.stage, Stage::Held(_)) {
            self.step().await?;
        }
        Ok(())
    }

    /// Waits like `held`, but at most for `wait`, and returns false if another client still holds the lock then. `wait`
    /// begins when the cluster has answered whether another client is before this one. With a `wait` of zero, this
    /// function takes the lock only if it is free.
    ///
    /// # Errors
    /// As `held`.
    pub async fn held_within(&mut self, wait: Duration) -> Result<bool, LockError> {
        while matches!(self.stage, Stage::Looking) {
            self.step().await?;
        }
        match tokio::time::timeout(wait, self.held()).await {
            Ok(held) => held.map(|()| true),
            Err(_) => Ok(false),
        }
    }

    /// Keeps the lock and returns only when it is lost. Cancel safe.
    pub async fn lost(&mut self) -> LockError {
        loop {
            if let Err(lost) = self.step().await {
                return lost;
            }
        }
    }

    /// Gives the lock to the next client.
    ///
    /// # Errors
    /// The cluster does not answer: the place is free when the lease has ended.
    pub async fn release(mut self) -> Result<(), LockError> {
        drop(self.client.abandon());
        let revoke = StoreRequest::RevokeLease { id: self.lease };
        let revoked = self.client.request(&revoke, self.timeout).await;
        self.client.close().await;
        match revoked?.result {
            Ok(_) | Err(StoreError::LeaseNotFound) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// As `release`. Returns false if the key was gone already.
    ///
    /// # Errors
    /// As `release`.
    pub async fn release_if_held(mut self) -> Result<bool, LockError> {
        drop(self.client.abandon());
        let read = self.client.get(self.key().to_vec(), Consistency::Linearizable, Index(0), self.timeout).await;
        // Without an answer, the release would fail too, after the same time.
        match read {
            Ok(read) => self.release().await.map(|()| read.item.is_some()),
            Err(error) => {
                self.client.close().await;
                Err(error.into())
            }
        }
    }

    /// Sends the query of the stage unless it was sent already, waits for the answer, and acts on it.
    async fn step(&mut self) -> Result<(), LockError> {
        if !self.is_query_open {
            let call = self.query();
            self.client.submit([call]);
            self.is_query_open = true;
        }
        let answer = self.answer().await?;
        self.is_query_open = false;
        let is_gone = |changes: &[KeyChange]| changes.iter().any(|change| change.current.is_none());
        let outcome = match &mut self.stage {
            Stage::Looking => answer.result.and_then(Found::of).map(|found| self.enter_next_stage(found)),
            Stage::Waiting(watcher) => watcher.take(answer).map(|changes| {
                if is_gone(&changes) {
                    self.stage = Stage::Looking;
                }
                Ok(())
            }),
            Stage::Held(watcher) => {
                watcher.take(answer).map(|changes| if is_gone(&changes) { Err(LockError::Deleted) } else { Ok(()) })
            }
        };
        match outcome {
            Ok(outcome) => outcome,
            // The changes are no longer kept, so the keys themselves are read again.
            Err(ClientError::Compacted { .. }) => {
                self.stage = Stage::Looking;
                Ok(())
            }
            Err(error) if error.may_retry() => {
                tokio::time::sleep(RETRY_AFTER).await;
                Ok(())
            }
            Err(error) => Err(error.into()),
        }
    }

    fn query(&self) -> Call {
        let now = Instant::now();
        match &self.stage {
            Stage::Looking => {
                let mut query = RangeQuery::new(KeyRange::of_lock(&self.name));
                // Its own key and the one before it.
                (query.order, query.descending, query.limit) = (Order::Created, true, 2);
                (query.created, query.keys_only) = ((0, self.token.0), true);
                let query = StoreQuery::Range { query, skip: 0 };
                query_call(QUERY, &Question::new(query, Consistency::Linearizable, self.token), now + TIMEOUT)
            }
            Stage::Waiting(watcher) | Stage::Held(watcher) => watcher.call(QUERY, now),
        }
    }

    /// Waits for the key before its own, or holds the lock if there is none.
    fn enter_next_stage(&mut self, found: Found) -> Result<(), LockError> {
        let Ok(QueryResponse::Range(queue)) = found.result else { return Err(LockError::Deleted) };
        let mut keys = queue.entries.iter().map(|entry| entry.key().to_vec());
        if keys.next().as_ref() != Some(&self.key) {
            return Err(LockError::Deleted);
        }
        let follow = |key: Vec<u8>| Watcher::new(Keys::One(key), found.at, false);
        self.stage = match keys.next() {
            Some(before) => Stage::Waiting(follow(before)),
            None => Stage::Held(follow(self.key.clone())),
        };
        Ok(())
    }

    /// Waits for the answer to the query, and keeps the lease alive meanwhile.
    async fn answer(&mut self) -> Result<Completion, LockError> {
        loop {
            let done = std::mem::take(&mut self.done);
            let (renewals, mut answers): (Vec<_>, Vec<_>) = done.into_iter().partition(|one| one.token == RENEWAL);
            for renewal in renewals {
                self.take_renewal(renewal)?;
            }
            let now = Moment::now();
            let given_up_at = self.safe_until - self.time_to_stop();
            if now >= given_up_at {
                return Err(LockError::NotRenewed { after: self.ttl - self.time_to_stop() });
            }
            if let Some(answer) = answers.pop() {
                return Ok(answer);
            }
            if self.renewing_since.is_none() && now >= self.renew_at {
                let ask = RequestBody::Write(encode_request(&StoreRequest::RenewLeases { ids: vec![self.lease] }));
                self.client.submit([Call {
                    token: RENEWAL,
                    ask,
                    aim: Aim::Leader,
                    deadline: given_up_at.to_instant(),
                }]);
                self.renewing_since = Some(now);
            }
            let next = if self.renewing_since.is_some() { given_up_at } else { self.renew_at.min(given_up_at) };
            tokio::select! {
                () = self.client.completions(&mut self.done) => {}
                () = tokio::time::sleep(next.saturating_duration_since(now).min(CLOCK_CHECK_INTERVAL)) => {}
            }
        }
    }

    /// Time that remains until the lock can have another holder, after `lost` has returned because the lease could not
    /// be renewed.
    pub fn time_to_stop(&self) -> Duration {
        self.ttl / TIME_TO_STOP_PART
    }

    /// The duration of the lease.
    pub fn ttl(&self) -> Duration {
        self.ttl
    }

    /// The earliest time at which the lease can end, unless it is revoked.
    #[doc(hidden)]
    pub fn safe_until(&self) -> Moment {
        self.safe_until
    }

    fn take_renewal(&mut self, renewal: Completion) -> Result<(), LockError> {
        let since = self.renewing_since.take().expect("a renewal was open");
        match renewal.result.and_then(Answered::of) {
            Ok(answered) => match answered.result? {
                StoreResponse::LeasesRenewed { ttls_ms } if ttls_ms.first().is_some_and(|ttl_ms| *ttl_ms > 0) => {
                    self.safe_until = since + self.ttl;
                    self.renew_at = since + self.ttl / RENEWALS_PER_TTL;
                    Ok(())
                }
                _ => Err(LockError::Expired),
            },
            Err(ClientError::Unavailable(_) | ClientError::Unknown(_) | ClientError::SessionExpired) => {
                self.renew_at = Moment::now() + RETRY_AFTER;
                Ok(())
            }
            Err(error) => Err(error.into()),
        }
    }
}
