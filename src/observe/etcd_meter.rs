//! Counts what a node does for programs that were written for etcd. The node reports the counts with its metrics.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use raftctl_raft::NodeId;

use crate::metrics::{Histogram, Tally};

/// Time for which a limit counts as reached after a client has last met it.
const LIMIT_REPORTED_FOR: Duration = Duration::from_secs(120);

/// Upper limits of the buckets for calls and round trips, in seconds. etcd's alerts compare them with 0.15.
const BUCKETS: [f64; 13] = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];

/// A limit of the etcd API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EtcdLimit {
    Connections,
    Calls,
    Watches,
    Writes,
    Answers,
}

impl EtcdLimit {
    pub fn word(self) -> &'static str {
        match self {
            EtcdLimit::Connections => "connections",
            EtcdLimit::Calls => "calls",
            EtcdLimit::Watches => "watches",
            EtcdLimit::Writes => "writes",
            EtcdLimit::Answers => "answers",
        }
    }

    /// What a node at this limit does, as a sentence without its subject.
    pub fn effect(self) -> &'static str {
        match self {
            EtcdLimit::Connections => "has refused etcd clients at its limit of open connections",
            EtcdLimit::Calls => "has refused calls of etcd clients at its limit of open calls",
            EtcdLimit::Watches => "has refused watches of etcd clients at its limit of open watches",
            EtcdLimit::Writes => "has delayed writes of etcd clients at its limit of open writes",
            EtcdLimit::Answers => "has delayed or refused work of etcd clients for lack of memory",
        }
    }
}

/// The calls of one gRPC method.
#[derive(Clone, Debug)]
pub(crate) struct MethodCounts {
    /// `unary`, `server_stream` or `bidi_stream`.
    pub kind: &'static str,
    pub started: u64,
    /// By gRPC's name for the result.
    pub handled: Tally,
    pub durations: Histogram,
}

/// Counts a gRPC call with its result and its duration when it is dropped.
pub struct MeteredCall {
    meter: Arc<EtcdMeter>,
    path: &'static str,
    began: Instant,
    code: &'static str,
}

impl MeteredCall {
    /// `code`: gRPC's name for the result. A call that is dropped without this was cancelled by its client.
    pub fn end(mut self, code: &'static str) {
        self.code = code;
    }
}

impl Drop for MeteredCall {
    fn drop(&mut self) {
        if let Some(counts) = lock(&self.meter.methods).get_mut(self.path) {
            counts.handled.add(self.code, 1);
            counts.durations.note(self.began.elapsed());
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Debug, Default)]
pub struct EtcdMeter {
    open: AtomicU64,
    opened: AtomicU64,
    watches: AtomicU64,
    calls: Mutex<Tally>,
    errors: Mutex<Tally>,
    /// By `PACKAGE.SERVICE/METHOD`.
    methods: Mutex<BTreeMap<&'static str, MethodCounts>>,
    failed_writes: AtomicU64,
    /// Number of calls of `take_writers`, and of the connections that have written since the last one.
    period: AtomicU64,
    writers: AtomicU64,
    round_trips: Mutex<BTreeMap<NodeId, Histogram>>,
    /// How often each limit was reached, and when last.
    limits: Mutex<BTreeMap<EtcdLimit, (u64, Instant)>>,
    /// Time of the last HTTP/2 connection from which the node could not decode any request. Some versions of clients
    /// cause that.
    unreadable: Mutex<Option<Instant>>,
}

/// Counts a connection as open until it is dropped.
pub struct MeteredConnection(Arc<EtcdMeter>);

impl Drop for MeteredConnection {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

impl EtcdMeter {
    /// Counts a connection that writes, once in each period. `counted_in` belongs to the connection.
    pub fn note_writer(&self, counted_in: &AtomicU64) {
        let period = self.period.load(Ordering::Relaxed);
        if counted_in.swap(period, Ordering::Relaxed) != period {
            self.writers.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Begins a new period, and returns the number of connections that have written in the last one.
    pub fn take_writers(&self) -> usize {
        self.period.fetch_add(1, Ordering::Relaxed);
        self.writers.swap(0, Ordering::Relaxed) as usize
    }

    pub fn connected(self: &Arc<Self>) -> MeteredConnection {
        self.open.fetch_add(1, Ordering::Relaxed);
        self.opened.fetch_add(1, Ordering::Relaxed);
        MeteredConnection(Arc::clone(self))
    }

    pub fn set_watches(&self, count: usize) {
        self.watches.store(count as u64, Ordering::Relaxed);
    }

    /// `method`: such as `KV/Range`.
    pub fn count_call(&self, method: &'static str) {
        lock(&self.calls).add(method, 1);
    }

    /// `code`: gRPC's name for the error.
    pub fn count_error(&self, code: &'static str) {
        lock(&self.errors).add(code, 1);
    }

    /// `path`: `PACKAGE.SERVICE/METHOD`. `kind`: `unary`, `server_stream` or `bidi_stream`.
    pub fn begin_call(self: &Arc<Self>, path: &'static str, kind: &'static str) -> MeteredCall {
        let new = || MethodCounts { kind, started: 0, handled: Tally::default(), durations: Histogram::of(&BUCKETS) };
        lock(&self.methods).entry(path).or_insert_with(new).started += 1;
        MeteredCall { meter: Arc::clone(self), path, began: Instant::now(), code: "CANCELED" }
    }

    pub(crate) fn methods(&self) -> BTreeMap<&'static str, MethodCounts> {
        lock(&self.methods).clone()
    }

    pub fn count_failed_write(&self) {
        self.failed_writes.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn failed_writes(&self) -> u64 {
        self.failed_writes.load(Ordering::Relaxed)
    }

    /// Adds one sample for each connected peer, and forgets nodes that are no longer peers.
    pub fn note_round_trips(&self, peers: &BTreeMap<NodeId, Option<Duration>>) {
        let mut all = lock(&self.round_trips);
        all.retain(|peer, _| peers.contains_key(peer));
        for (peer, time) in peers.iter().filter_map(|(peer, time)| Some((*peer, (*time)?))) {
            all.entry(peer).or_insert_with(|| Histogram::of(&BUCKETS)).note(time);
        }
    }

    pub(crate) fn round_trips(&self) -> BTreeMap<NodeId, Histogram> {
        lock(&self.round_trips).clone()
    }

    /// Notes that a client has met a limit. Returns false if the limit counts as reached already.
    pub fn note_limit(&self, limit: EtcdLimit) -> bool {
        let mut limits = lock(&self.limits);
        let (count, last) = limits.entry(limit).or_insert((0, Instant::now()));
        *count += 1;
        core::mem::replace(last, Instant::now()).elapsed() >= LIMIT_REPORTED_FOR || *count == 1
    }

    /// The limits that clients have met recently.
    pub fn reached_limits(&self) -> Vec<EtcdLimit> {
        let limits = lock(&self.limits);
        limits.iter().filter(|(_, (_, last))| last.elapsed() < LIMIT_REPORTED_FOR).map(|(limit, _)| *limit).collect()
    }

    pub(crate) fn limit_counts(&self) -> Tally {
        let mut counts = Tally::default();
        lock(&self.limits).iter().for_each(|(limit, (count, _))| counts.add(limit.word(), *count));
        counts
    }

    pub fn note_unreadable(&self) {
        *lock(&self.unreadable) = Some(Instant::now());
    }

    /// Whether a client sent requests that the node could not decode within the last `time`.
    pub fn was_unreadable_within(&self, time: Duration) -> bool {
        let last = *lock(&self.unreadable);
        last.is_some_and(|last| last.elapsed() < time)
    }

    pub fn open(&self) -> u64 {
        self.open.load(Ordering::Relaxed)
    }

    pub fn opened(&self) -> u64 {
        self.opened.load(Ordering::Relaxed)
    }

    pub fn watches(&self) -> u64 {
        self.watches.load(Ordering::Relaxed)
    }

    pub fn calls(&self) -> Tally {
        lock(&self.calls).clone()
    }

    pub fn errors(&self) -> Tally {
        lock(&self.errors).clone()
    }
}
