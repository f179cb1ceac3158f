//! Hands the leadership over when this node's disk or link is much slower than those of its followers (R154).
//!
//! Each measure compares this node with others at the same moment, so a load that slows all of them changes nothing. A
//! node that has handed over reports that for a while, and is no target then. So leadership does not flap even if the
//! slowness follows it.

use core::time::Duration;

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::codec::contacts::{SlowPart, Slowness};
use raftctl_raft::quorum::reached;
use raftctl_raft::{Core, Index, NodeId, Time};

use super::Members;

/// Factor by which the leader must be slower.
const FACTOR: u32 = 4;

/// Smallest differences that count. A round trip includes more delays of schedulers than a write does.
const DISK_GAP_MIN: Duration = Duration::from_millis(10);
const LINK_GAP_MIN: Duration = Duration::from_millis(25);

/// Times for which the slowness must last. Followers measure their round trips only every few seconds.
const DISK_PATIENCE: Duration = Duration::from_secs(2);
const LINK_PATIENCE: Duration = Duration::from_secs(5);

/// Number of slow writes that show a slow disk, and for which one quick write is overlooked.
const SLOW_WRITES_MIN: u32 = 5;

/// Time for which a node reports that it has handed over.
const REPORTED_FOR: Duration = Duration::from_secs(600);

/// Pause after the first attempt to hand over. It doubles with each further one, up to `REPORTED_FOR`.
const PAUSE_MIN: Duration = Duration::from_secs(5);

/// An entry whose way to the disks is timed. There is one at a time.
#[derive(Clone, Copy, Debug)]
struct Probe {
    index: Index,
    began: Time,
    /// Time after which the followers alone were a quorum for it.
    others: Option<Duration>,
}

/// Writes since the first of a series of slow ones.
#[derive(Clone, Copy, Debug)]
struct Series {
    began: Time,
    slow: u32,
    quick: u32,
    /// The last slow write, and when it ended.
    last: (Slowness, Time),
}

#[derive(Debug, Default)]
pub(super) struct Slow {
    /// The end of the log in the last turn.
    last: Index,
    probe: Option<Probe>,
    series: Option<Series>,
    link_slow_since: Option<Time>,
    /// Why this node last handed over, and when.
    report: Option<(Slowness, Time)>,
    is_report_new: bool,
    pause: Duration,
    next_transfer: Time,
}

fn is_much_slower(own: Duration, others: Duration, gap_min: Duration) -> bool {
    own >= others * FACTOR && own >= others + gap_min
}

impl Slow {
    fn note_write(&mut self, now: Time, own: Duration, others: Option<Duration>) {
        match others.filter(|others| is_much_slower(own, *others, DISK_GAP_MIN)) {
            Some(others) => {
                let last = (Slowness::of(SlowPart::Disk, own, others), now);
                let series = self.series.unwrap_or(Series { began: now, slow: 0, quick: 0, last });
                self.series = Some(Series { slow: series.slow.saturating_add(1), last, ..series });
            }
            None => {
                let series = self.series.map(|series| Series { quick: series.quick + 1, ..series });
                self.series = series.filter(|series| series.quick * SLOW_WRITES_MIN <= series.slow);
            }
        }
    }

    fn of_disk(&self) -> Option<Slowness> {
        let Series { began, slow, last: (slowness, at), .. } = self.series?;
        (slow >= SLOW_WRITES_MIN && at.since(began) >= DISK_PATIENCE).then_some(slowness)
    }
}

impl Members {
    /// Called in every turn, after its proposals. A snapshot that is being taken competes for the disk, and each node
    /// takes its own at another time.
    pub(crate) fn time_writes(&mut self, now: Time, is_taking_snapshot: bool, core: &Core) {
        let (slow, last, own) = (&mut self.slow, core.last().index, core.id());
        let has_grown = core::mem::replace(&mut slow.last, last) < last;
        if !core.is_leader() || is_taking_snapshot {
            (slow.probe, slow.series) = (None, None);
            return;
        }
        if let Some(mut probe) = slow.probe.take() {
            let has_it =
                |id: NodeId| id != own && core.peers().any(|peer| peer.id == id && peer.counted >= probe.index);
            let took = now.since(probe.began);
            if probe.others.is_none() && core.commit() >= probe.index && reached(core.config(), None, has_it) {
                probe.others = Some(took);
            }
            match core.durable() >= probe.index {
                true => slow.note_write(now, took, probe.others),
                false => slow.probe = Some(probe),
            }
        }
        if has_grown && slow.probe.is_none() {
            slow.probe = Some(Probe { index: last, began: now, others: None });
        }
    }

    /// Called after new reports of round trips.
    pub(super) fn note_round_trips(&mut self, now: Time, core: &Core) {
        let is_slow = self.nearer_voter(core, |_| true).is_some();
        self.slow.link_slow_since = is_slow.then(|| self.slow.link_slow_since.unwrap_or(now));
    }

    /// The time in which `node` hears from a quorum; none if it has not reported enough round trips.
    fn round_trip_to_quorum(&self, node: NodeId, core: &Core) -> Option<Duration> {
        let nearness = |id: NodeId| match id == node {
            true => Some(Duration::MAX),
            false => self.contact_reports.round_trip(node, id).map(|time| Duration::MAX - time),
        };
        reached(core.config(), None, nearness).map(|nearness| Duration::MAX - nearness)
    }

    /// The voter that reaches a quorum soonest, if this node takes much longer.
    fn nearer_voter(&self, core: &Core, may_lead: impl Fn(NodeId) -> bool) -> Option<(NodeId, Slowness)> {
        let own = self.round_trip_to_quorum(core.id(), core)?;
        let voters = core.config().voters.iter().copied().filter(|id| may_lead(*id));
        let (time, id) = voters.filter_map(|id| Some((self.round_trip_to_quorum(id, core)?, id))).min()?;
        is_much_slower(own, time, LINK_GAP_MIN).then(|| (id, Slowness::of(SlowPart::Link, own, time)))
    }

    pub(super) fn hand_over_when_slow(&mut self, now: Time, core: &mut Core) {
        if self.slow.report.take_if(|(_, at)| now.since(*at) >= REPORTED_FOR).is_some() {
            (self.slow.is_report_new, self.slow.pause) = (true, Duration::ZERO);
        }
        let disk = self.slow.of_disk();
        let is_link_slow = self.slow.link_slow_since.is_some_and(|since| now.since(since) >= LINK_PATIENCE);
        if disk.is_none() && !is_link_slow || now < self.slow.next_transfer || !self.may_transfer(core) {
            return;
        }
        let may_lead = |id: NodeId| {
            let keeps_up = core.peers().any(|peer| peer.id == id && peer.counted >= self.pace.commit_before());
            let is_fit = self.contact_reports.is_fit_to_lead(id) && !self.is_out_of_reach(id, core);
            core.config().voters.contains(&id) && keeps_up && is_fit && self.can_take_over(now, id, core)
        };
        let quickest = || core.peers().filter(|peer| may_lead(peer.id)).max_by_key(|peer| peer.matched);
        let choice = match disk {
            Some(slowness) => quickest().map(|peer| (peer.id, slowness)),
            None => self.nearer_voter(core, may_lead),
        };
        // The next series decides anew: the disk may have recovered by the time that there is a target.
        self.slow.series = None;
        let Some((_, slowness)) = choice.filter(|(target, _)| core.transfer(now, Some(*target)).is_ok()) else {
            return;
        };
        let slow = &mut self.slow;
        (slow.report, slow.is_report_new) = (Some((slowness, now)), true);
        slow.pause = (slow.pause * 2).clamp(PAUSE_MIN, REPORTED_FOR);
        slow.next_transfer = now + slow.pause;
    }

    /// What this node has to report about its slowness, if that has changed.
    pub(crate) fn take_slowness(&mut self) -> Option<Option<Slowness>> {
        core::mem::take(&mut self.slow.is_report_new).then(|| self.slow.report.map(|(slowness, _)| slowness))
    }

    pub(crate) fn slowness_problem(&self, now: Time, core: &Core) -> Option<Problem> {
        let ((slowness, at), name) = (self.slow.report?, core.config().name_of(core.id()));
        let message = format!("{name} began to hand over its leadership {}s ago: {slowness}", now.since(at).as_secs());
        let fix = format!("check the {} of {name}", slowness.part.word());
        Some(Problem::new(Code::SlowLeader, Severity::Info, Some(&name), message, fix))
    }
}
