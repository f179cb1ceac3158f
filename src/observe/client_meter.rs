//! Counts the load of each client, and times the requests of every protocol.
//!
//! The load is reported only on request, and is no metric: a label for each client would have no useful bound.

use core::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use raftctl_kv::api::clients::{CLIENTS_MAX, ClientLoad};
use raftctl_kv::api::expiries::{Expiry, ExpiryKind};

use crate::metrics::{Histogram, Page};

/// Upper limits of the buckets, in seconds.
const BUCKETS: [f64; 14] = [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0];

/// The name under which all clients beyond `CLIENTS_MAX` are counted.
const OTHERS: &str = "(others)";

/// A protocol of the etcd port.
#[derive(Clone, Copy)]
pub enum Protocol {
    Grpc,
    Json,
    Http,
}

/// The durations of the reads and writes of one protocol.
pub struct Durations {
    reads: Histogram,
    writes: Histogram,
}

/// The load of all connections with one name.
#[derive(Debug, Default)]
pub struct LoadCounter {
    number: u64,
    requests: AtomicU64,
    writes: AtomicU64,
    written_bytes: AtomicU64,
    sent_bytes: AtomicU64,
    watches: AtomicUsize,
    lease_requests: AtomicU64,
    refusals: AtomicU64,
    last_refusal: Mutex<Option<String>>,
}

/// The counters that the event loop shares with the etcd service.
#[derive(Default)]
pub struct ClientMeter {
    loads: Mutex<BTreeMap<String, Arc<LoadCounter>>>,
    /// By `Protocol`.
    durations: [Mutex<Durations>; 3],
}

/// Notes the duration of a request when it is dropped, so that failed and abandoned requests count too.
pub struct Timer<'a> {
    durations: &'a Mutex<Durations>,
    /// The caller corrects this when a transaction turns out to only read.
    pub is_write: bool,
    began: Instant,
}

impl Default for Durations {
    fn default() -> Durations {
        Durations { reads: Histogram::of(&BUCKETS), writes: Histogram::of(&BUCKETS) }
    }
}

impl Durations {
    pub fn note(&mut self, is_write: bool, duration: Duration) {
        let histogram = if is_write { &mut self.writes } else { &mut self.reads };
        histogram.note(duration);
    }

    fn render(&self, page: &mut Page, protocol: &str) {
        page.buckets(&[("protocol", protocol), ("kind", "read")], &self.reads);
        page.buckets(&[("protocol", protocol), ("kind", "write")], &self.writes);
    }
}

impl LoadCounter {
    /// No other counter of the meter has this number.
    pub fn number(&self) -> u64 {
        self.number
    }

    pub fn watches(&self) -> usize {
        self.watches.load(Ordering::Relaxed)
    }

    /// Notes that the number of watches of one connection or stream has changed.
    pub fn change_watches(&self, before: usize, after: usize) {
        self.watches.fetch_add(after.wrapping_sub(before), Ordering::Relaxed);
    }

    pub fn count_sent(&self, bytes: usize) {
        if bytes > 0 {
            self.sent_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        }
    }

    pub fn count_lease_requests(&self, count: usize) {
        self.lease_requests.fetch_add(count as u64, Ordering::Relaxed);
    }

    pub fn count_refusal(&self, because: Option<&str>) {
        self.refusals.fetch_add(1, Ordering::Relaxed);
        if let Some(because) = because {
            *self.last_refusal.lock().unwrap_or_else(PoisonError::into_inner) = Some(because.to_owned());
        }
    }

    pub fn count_requests(&self, count: u64) {
        self.requests.fetch_add(count, Ordering::Relaxed);
    }

    pub fn count_writes(&self, count: u64, bytes: usize) {
        self.writes.fetch_add(count, Ordering::Relaxed);
        self.written_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

impl ClientMeter {
    pub fn counter(&self, name: &str) -> Arc<LoadCounter> {
        let mut loads = self.loads.lock().unwrap_or_else(PoisonError::into_inner);
        let name = if loads.len() < CLIENTS_MAX || loads.contains_key(name) { name } else { OTHERS };
        let number = loads.len() as u64;
        let new = || Arc::new(LoadCounter { number, ..LoadCounter::default() });
        Arc::clone(loads.entry(name.to_owned()).or_insert_with(new))
    }

    pub fn loads(&self) -> Vec<ClientLoad> {
        let read = |(name, counter): (&String, &Arc<LoadCounter>)| {
            let mut load = ClientLoad::default();
            load.name.clone_from(name);
            load.requests = counter.requests.load(Ordering::Relaxed);
            load.writes = counter.writes.load(Ordering::Relaxed);
            load.written_bytes = counter.written_bytes.load(Ordering::Relaxed);
            load.sent_bytes = counter.sent_bytes.load(Ordering::Relaxed);
            load.watches = counter.watches() as u64;
            load.lease_requests = counter.lease_requests.load(Ordering::Relaxed);
            load.refusals = counter.refusals.load(Ordering::Relaxed);
            load.last_refusal.clone_from(&counter.last_refusal.lock().unwrap_or_else(PoisonError::into_inner));
            load
        };
        self.loads.lock().unwrap_or_else(PoisonError::into_inner).iter().map(read).collect()
    }

    pub fn time(&self, protocol: Protocol, is_write: bool) -> Timer<'_> {
        Timer { durations: &self.durations[protocol as usize], is_write, began: Instant::now() }
    }

    /// The metrics about clients. The event loop times `native` requests itself, so that they need no lock.
    pub fn render(&self, cluster: &str, native: &Durations, expiries: &[Expiry]) -> String {
        let mut page = Page::of(cluster);
        let help = "Time that the node takes to answer a read or a write.";
        page.family("raftctl_request_duration_seconds", "histogram", help);
        native.render(&mut page, "native");
        for (protocol, durations) in ["grpc", "json", "http"].into_iter().zip(&self.durations) {
            durations.lock().unwrap_or_else(PoisonError::into_inner).render(&mut page, protocol);
        }
        render_expiries(&mut page, expiries);
        page.text
    }
}

fn render_expiries(page: &mut Page, expiries: &[Expiry]) {
    let now_s = jiff::Timestamp::now().as_second();
    let mut earliest = BTreeMap::new();
    for expiry in expiries.iter().filter(|expiry| expiry.counts(now_s)) {
        let expires_s = earliest.entry(expiry.kind).or_insert(i64::MAX);
        *expires_s = expiry.expires_s.min(*expires_s);
    }
    page.family(
        "raftctl_expiry_timestamp_seconds",
        "gauge",
        "Earliest expiry time of each kind of certificate in use.",
    );
    for (kind, expires_s) in &earliest {
        page.sample("", &[("kind", kind.word())], expires_s);
    }
    if let Some(expires_s) = earliest.get(&ExpiryKind::Client) {
        let help = "Earliest expiry time of a client certificate in use.";
        page.gauge("raftctl_client_certificate_expiry_timestamp_seconds", help, expires_s);
    }
}

impl Drop for Timer<'_> {
    fn drop(&mut self) {
        self.durations.lock().unwrap_or_else(PoisonError::into_inner).note(self.is_write, self.began.elapsed());
    }
}
