//! Enforces the quotas of declared clients.
//!
//! The leader measures their keys in a copy of the state, and refuses writes before they get an entry. So quotas are no
//! part of the replicated state, and take effect with a short delay.

use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::collections::BTreeMap;
use std::time::Instant;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::raftctl;
use raftctl_kv::api::clients::QuotaUse;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{Reason, Refused, RequestBody};
use raftctl_kv::codec::entry::author_of;
use raftctl_raft::Time;
use raftctl_replica::Replica;
use raftctl_replica::shares::{adds_data, stored_bytes};
use raftctl_system::threads::{Outcome, Threads};
use raftctl_transport::identity::{Declaration, Declarations};

/// It has the usual priority, because a flood must not delay the measurement that stops it.
static MEASURER: Threads = Threads::new("quota", 1).reused();

/// Shortest pause between measurements, and the interval at which an idle node looks for the result.
const PAUSE_MIN: Duration = Duration::from_millis(50);

/// Length of the pause as a multiple of the last measurement, so that measuring takes a tenth of a processor at most.
const PAUSE_FACTOR: u32 = 9;

/// Maximum number of clients that the problem names.
const NAMED_MAX: usize = 8;

/// Stored bytes by client.
type Usage = BTreeMap<String, u64>;

#[derive(Default)]
pub struct Quotas {
    /// The prefixes and the quota of each client that has one.
    declared: BTreeMap<String, (Vec<String>, u64)>,
    used: Usage,
    is_any_full: bool,
    /// The newest change in the state that was measured last.
    measured: Option<u64>,
    running: Option<Outcome<(Usage, Duration)>>,
    next_at: Time,
}

impl Quotas {
    pub fn declare(&mut self, declarations: &Declarations) {
        let quota_of = |(name, one): (&String, &Declaration)| {
            Some((name.clone(), (one.rights.prefixes.clone(), one.quota_bytes?)))
        };
        self.declared = declarations.clients.iter().filter_map(quota_of).collect();
        self.measured = None;
        self.note_usage();
    }

    /// Takes the result of a measurement, and begins the next one when it is due.
    pub fn measure(&mut self, now: Time, replica: &Replica) {
        if let Some(running) = &mut self.running {
            self.next_at = now + PAUSE_MIN;
            let Poll::Ready(result) = Pin::new(running).poll(&mut Context::from_waker(Waker::noop())) else { return };
            let (used, took) = result.expect("measuring does not panic");
            self.running = None;
            self.used = used;
            self.next_at = now + PAUSE_MIN.max(took * PAUSE_FACTOR);
            self.note_usage();
        }
        if !replica.is_leader() {
            self.used.clear();
            self.is_any_full = false;
            self.measured = None;
        } else if self.is_outdated(replica) && now >= self.next_at {
            let map = replica.machine().map().clone();
            let declared = self.declared.clone();
            self.measured = Some(map.newest_change());
            self.next_at = now + PAUSE_MIN;
            self.running = Some(MEASURER.compute(move || {
                let began = Instant::now();
                let used = declared.into_iter().map(|(name, (prefixes, _))| (name, stored_bytes(&map, &prefixes)));
                (used.collect(), began.elapsed())
            }));
        }
    }

    /// When `measure` is due.
    pub fn deadline(&self, replica: &Replica) -> Option<Time> {
        (self.running.is_some() || self.is_outdated(replica)).then_some(self.next_at)
    }

    /// Judges a request by its author, so also a write that another node passes on for an etcd client.
    pub fn judge(&self, ask: &RequestBody, replica: &Replica) -> Result<(), Refused> {
        if self.is_any_full
            && let RequestBody::Write(command) | RequestBody::Traced(command) = ask
            && let Some(name) = author_of(command)
            && let Some(quota) = self.full_quota(name)
            && adds_data(command, replica.machine())
        {
            return Err(Refused::Denied {
                because: Reason::Quota.because(format!("quota exceeded: {name} may store {quota} bytes")),
            });
        }
        Ok(())
    }

    /// Empty unless this node leads.
    pub fn report(&self) -> Vec<QuotaUse> {
        let of = |(name, used): (&String, &u64)| {
            Some(QuotaUse { name: name.clone(), stored_bytes: *used, quota_bytes: self.declared.get(name)?.1 })
        };
        self.used.iter().filter_map(of).collect()
    }

    /// None unless this node leads.
    pub fn problem(&self) -> Option<Problem> {
        let full: Vec<&str> =
            self.used.keys().map(String::as_str).filter(|name| self.full_quota(name).is_some()).collect();
        let message = match full.len() {
            0 => return None,
            1 => format!("the quota of {} is full, so it cannot add data", full[0]),
            2..=NAMED_MAX => format!("the quotas of {} are full", full.join(", ")),
            count => format!("the quotas of {} and {} more are full", full[..NAMED_MAX].join(", "), count - NAMED_MAX),
        };
        let fix = ("raise `quota`, or delete keys; for the use, see: ", raftctl("top"));
        let client = (full.len() == 1).then(|| full[0].to_string());
        Some(Problem { client, ..Problem::new(Code::QuotaFull, Severity::Warning, None, message, fix) })
    }

    fn is_outdated(&self, replica: &Replica) -> bool {
        !self.declared.is_empty()
            && replica.is_leader()
            && !replica.has_dropped_state()
            && self.measured != Some(replica.machine().map().newest_change())
    }

    fn note_usage(&mut self) {
        self.is_any_full = self.used.keys().any(|name| self.full_quota(name).is_some());
    }

    fn full_quota(&self, name: &str) -> Option<u64> {
        let (_, quota) = self.declared.get(name)?;
        (self.used.get(name)? >= quota).then_some(*quota)
    }
}
