//! One simulated machine: its disk and clock, and the process on it, if it runs.
//!
//! A process is a node without sockets and threads: the real replica, the real journal on a simulated disk (which
//! writes one group of batches while the next one gathers), and reads of log files. `world` decides what it does when.

use core::time::Duration;
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::Arc;

use raftctl_kv::api::ClientId;
use raftctl_kv::codec::contacts::ProgramReport;
use raftctl_kv::codec::{Settings, WriteBatch};
use raftctl_kv::watchers::{WatchLimits, Watchers};
use raftctl_raft::{
    ClusterId, Config, ENTRY_VERSION_NEWEST, Lineage, Member, NodeId, Rules, StorageId, Time, WitnessSeen,
};
use raftctl_replica::shares::ConnectionQueues;
use raftctl_replica::{BootError, Input, Limits, ProgramJob, Replica, Setup, SnapshotJob};
use raftctl_router::Endpoint;
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::layout;
use raftctl_storage::{Journal, JournalOptions, LogReader, OpenError, Recovered, SnapshotWorker, SyncMode};

use super::decay::Exposure;
use super::disk::SimDisk;
use super::plan::DiskPlan;
use super::programs::Copy;
use super::resources::MemorySeen;

/// Number of batches waiting for the disk at which a process stops taking messages and requests.
pub const BATCHES_MAX: usize = 256;

/// Maximum number of reads of log files under way at a time; more are refused.
pub const FETCHES_MAX: usize = 64;

/// Maximum number of inputs that one turn takes.
pub const INPUTS_PER_TURN_MAX: usize = 1_024;

/// The cluster of every simulated world.
pub(super) const CLUSTER: ClusterId = ClusterId(0x5eed);

/// Path of a node's directory on its disk.
pub(super) const DIRECTORY: &str = "/node";

/// The time of day at which every world begins, in milliseconds since 1970; for display only.
const WALL_MS_START: u64 = 1_700_000_000_000;

/// Time that a node's clock shows at the start of a process.
const CLOCK_ORIGIN: Time = Time::from_millis(1_000);

/// A clock that runs at its own rate from each start of a process on, and may jump ahead.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clock {
    started: Time,
    /// Seconds that it counts in a million true ones.
    rate_per_million: u64,
    /// Sum of its jumps since the process started.
    ahead: Duration,
    wall_offset_ms: i64,
}

impl Clock {
    pub fn new(rate_per_million: u64) -> Clock {
        Clock { started: Time::default(), rate_per_million, ahead: Duration::ZERO, wall_offset_ms: 0 }
    }

    pub fn restart(&mut self, now: Time) {
        (self.started, self.ahead) = (now, Duration::ZERO);
    }

    /// Moves it ahead by `span` at once, as if the machine had slept.
    pub fn jump(&mut self, span: Duration) {
        self.ahead += span;
    }

    /// Sets the time of day forward or back. Nodes only display it.
    pub fn set_wall(&mut self, offset_ms: i64) {
        self.wall_offset_ms = offset_ms;
    }

    /// The time that it shows at the true time `now`.
    pub fn local(&self, now: Time) -> Time {
        let elapsed = u128::from(now.0 - self.started.0) * u128::from(self.rate_per_million) / 1_000_000;
        CLOCK_ORIGIN + Duration::from_nanos(u64::try_from(elapsed).expect("simulated spans are short")) + self.ahead
    }

    /// The first true time at which it shows at least `local`.
    pub fn true_time(&self, local: Time) -> Time {
        let origin = CLOCK_ORIGIN + self.ahead;
        let ahead = u128::from(local.0.saturating_sub(origin.0));
        let elapsed = (ahead * 1_000_000).div_ceil(u128::from(self.rate_per_million));
        self.started + Duration::from_nanos(u64::try_from(elapsed).unwrap_or(u64::MAX))
    }

    pub fn wall_ms(&self, now: Time) -> u64 {
        (WALL_MS_START + now.0 / 1_000_000).saturating_add_signed(self.wall_offset_ms)
    }
}

/// A process that runs.
#[derive(Debug)]
pub struct Process {
    pub replica: Replica,
    pub journal: Journal,
    pub reader: LogReader,
    /// The watches of the etcd API, which real nodes have on another thread.
    pub watchers: Watchers,
    /// Inputs that have arrived for the next turn.
    pub inbox: VecDeque<Input>,
    /// Requests that wait for the fair share of their client.
    pub queues: ConnectionQueues,
    /// Batches that wait until the disk has written the present group.
    pub waiting: Vec<WriteBatch>,
    /// The group of batches that the disk is writing.
    pub flight: Vec<WriteBatch>,
    pub fetches: usize,
    pub worker: SnapshotWorker,
    /// Work on snapshot files; the first is under way.
    pub jobs: VecDeque<SnapshotJob>,
    pub turn_planned: bool,
    /// Time of the planned event for its next deadline.
    pub wake_at: Option<Time>,
    /// Time at which it stops at the latest; none unless it was asked to stop.
    pub stops_by: Option<Time>,
    pub memory: MemorySeen,
    /// By machine: whether its disk lacks room, as last reported to this process.
    pub lacking_room: Vec<bool>,
    /// Its copy of the user's program, with the open jobs and the reports about it.
    pub program: Copy,
    pub program_jobs: Vec<ProgramJob>,
    pub program_report: Option<ProgramReport>,
    /// The connection over which it has asked for the state of another copy, and the machine that must answer.
    pub program_fetch: Option<(Arc<ClientId>, usize)>,
}

/// One machine.
#[derive(Debug, Default)]
pub struct Machine {
    pub id: NodeId,
    /// The address that its processes report; none for the original one.
    pub address: Option<String>,
    /// The newest version of entries that its program understands.
    pub speaks: u16,
    pub disk: SimDisk,
    pub clock: Clock,
    pub process: Option<Process>,
    /// Number of starts and stops. It shows which planned events were meant for an earlier process.
    pub incarnation: u64,
    /// Its disk was replaced, or it refused to start on a damaged disk, so it stays down.
    pub is_ruined: bool,
    /// Stored data was damaged and is not repaired. The node may stop, refuse to start, or lack entries.
    pub is_rotten: bool,
    /// Its directory says that it may hold less than it has acknowledged (R64).
    pub is_recovering: bool,
    /// A fault of the disk was planned since the process started, so the process may stop.
    pub disk_may_fail: bool,
    pub paused_until: Time,
    /// Factor by which its writes take longer.
    pub slowness: u32,
    /// Whether its node reports that it has handed over because it was slow.
    pub was_slow: bool,
    pub is_stuck: bool,
    pub is_full: bool,
    /// Its disk has too little room for new entries, but writes still succeed.
    pub lacks_room: bool,
    /// What it has noted on its disk about the witness.
    pub witness_seen: WitnessSeen,
    /// Its process can open no more files.
    pub lacks_files: bool,
    /// Memory for the keys and values of its process; none if there is plenty.
    pub memory_max: Option<u64>,
    /// It is down, and only a planned event or the recovery of the world starts it again.
    pub start_planned: bool,
    /// The machine from which its directory was copied. Both run as the same node.
    pub copy_of: Option<usize>,
    /// It runs or has run since its directory was copied.
    pub has_run: bool,
    /// Another copy of its directory has taken its place.
    pub is_outdated: bool,
    /// The starts of its data directory, the running one last. Empty in worlds in which nodes do not report them.
    pub lineage: Lineage,
}

impl Machine {
    pub fn new(id: NodeId, clock: Clock) -> Machine {
        let disk = SimDisk::new();
        // Half of the disks refuse direct writes. So in every world, some nodes write their logs directly, and others
        // through the system's cache.
        if id.0.is_multiple_of(2) {
            disk.refuse_direct();
        }
        Machine { id, speaks: ENTRY_VERSION_NEWEST, disk, clock, slowness: 1, ..Machine::default() }
    }

    /// Returns another machine with all that this one, at place `original`, has on its disk now.
    pub fn copied(&self, original: usize, clock: Clock) -> Machine {
        let disk = self.disk.image();
        let (address, speaks) = (self.address.clone(), self.speaks);
        Machine { disk, copy_of: Some(original), address, speaks, ..Machine::new(self.id, clock) }
    }

    /// Makes its directory, as founding a cluster does. An operator makes the same for a node that is to join: it also
    /// begins with the first entry of the log, which does not name it.
    pub fn create_directory(&self, config: &Config, settings: &Settings) {
        let storage = storage_of(self.id);
        let founding = Bootstrap {
            cluster_id: CLUSTER,
            node: self.id,
            storage,
            config: config.clone(),
            settings: settings.clone(),
            wall_ms: WALL_MS_START,
        };
        bootstrap::bootstrap_on(&self.disk, Path::new(DIRECTORY), &founding).expect("a new disk takes a directory");
    }

    /// Opens the journal on the disk. Returns also the records of the recovered tail.
    pub fn open(&self, plan: &DiskPlan, rules: Rules) -> Result<(Journal, Recovered), OpenError> {
        let options = JournalOptions { segment_size_bytes: plan.segment_size_bytes, sync: SyncMode::Always, rules };
        let data = layout::data_dir(Path::new(DIRECTORY));
        Journal::open_as(Arc::new(self.disk.clone()), &data, options, plan.on_corruption)
    }

    /// Records on the disk that the node has again everything that it had acknowledged.
    pub fn end_recovery(&mut self) -> io::Result<()> {
        layout::end_recovery_on(&self.disk, &layout::data_dir(Path::new(DIRECTORY)))?;
        self.is_recovering = false;
        Ok(())
    }

    /// Whether any stored data that the node may still read is damaged.
    pub fn is_damaged(&self) -> bool {
        let data = layout::data_dir(Path::new(DIRECTORY));
        let unread = [layout::damaged_dir(&data), layout::kept_dir(&data)];
        self.disk.is_damaged(|path| !unread.iter().any(|place| Path::new(path).starts_with(place)))
    }

    /// The parts of a file that may decay: the whole file, if its content is certain. The end of the newest segment is
    /// not, so there only sectors decay that later data proves to be complete.
    pub fn exposure(&self) -> impl Fn(&str) -> Exposure + use<> {
        let data = layout::data_dir(Path::new(DIRECTORY));
        let (log, snapshots) = (layout::log_dir(&data), layout::snapshot_dir(&data));
        let hard_state = layout::hard_state_file(&data);
        let newest = newest_segment(&self.disk.files(), &log).map(str::to_owned);
        move |path| {
            let place = Path::new(path);
            let is_sealed = path.ends_with(".seg") && place.parent() == Some(&log) && Some(path) != newest.as_deref();
            let is_snapshot = path.ends_with(".snap") && place.parent() == Some(&snapshots);
            if is_sealed || is_snapshot || place == hard_state {
                Exposure::All
            } else if Some(path) == newest.as_deref() {
                Exposure::Vouched
            } else {
                Exposure::No
            }
        }
    }

    pub fn is_up(&self) -> bool {
        self.process.is_some()
    }
}

/// Records on a node's disk that it holds less than it has acknowledged.
pub fn begin_recovery(disk: &SimDisk) -> io::Result<()> {
    raftctl_storage::begin_recovery_on(disk, &layout::data_dir(Path::new(DIRECTORY)), "its leader says so")
}

impl Process {
    pub fn boot(
        journal: Journal,
        found: Recovered,
        limits: Limits,
        rules: Rules,
        seed: u64,
        local: Time,
        watch_limits: WatchLimits,
    ) -> Result<Process, BootError> {
        let (reader, worker) = (journal.reader(), SnapshotWorker::new(journal.snapshots()));
        Ok(Process {
            queues: super::shares::new_queues(),
            replica: Replica::boot(Setup { seed, rules, limits, found }, local)?,
            journal,
            reader,
            inbox: VecDeque::new(),
            waiting: Vec::new(),
            flight: Vec::new(),
            fetches: 0,
            worker,
            watchers: Watchers::new(watch_limits, rules),
            jobs: VecDeque::new(),
            turn_planned: false,
            wake_at: None,
            stops_by: None,
            memory: MemorySeen::default(),
            lacking_room: Vec::new(),
            program: Copy::default(),
            program_jobs: Vec::new(),
            program_report: None,
            program_fetch: None,
        })
    }

    /// Whether it takes messages and requests.
    pub fn can_take(&self) -> bool {
        self.waiting.len() + self.flight.len() < BATCHES_MAX
    }

    pub fn is_disk_idle(&self) -> bool {
        self.waiting.is_empty() && self.flight.is_empty()
    }
}

/// The configuration that a world of `nodes` begins with.
pub fn first_config(nodes: u64) -> Config {
    Config::of((1..=nodes).map(|id| member_of(NodeId(id))).collect(), Vec::new())
}

/// The entry of a node in configurations.
pub fn member_of(id: NodeId) -> Member {
    Member { id, name: id.to_string(), address: format!("127.0.0.1:{}", 7_000 + id.0), storage: storage_of(id) }
}

/// The address of a node, as clients know it.
pub fn endpoint_of(member: Member) -> Endpoint {
    let Member { id, name, address, .. } = member;
    Endpoint { id, name, address }
}

/// The newest log segment among the files of a disk, which are sorted.
fn newest_segment<'a>(files: &'a [String], log_dir: &Path) -> Option<&'a str> {
    let in_log = |path: &&str| path.ends_with(".seg") && Path::new(path).parent() == Some(log_dir);
    files.iter().map(String::as_str).rfind(in_log)
}

pub(super) fn storage_of(id: NodeId) -> StorageId {
    StorageId(u128::from(id.0) << 64 | 0x57)
}
