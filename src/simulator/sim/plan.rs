//! The choices of a seed: the size of the world, its limits, its faults and their frequency.
//!
//! Each seed switches a random half of the faults off, because a world in which everything breaks at once gets
//! nowhere, and many faults hide others. Everything is drawn here, before the world starts, from a stream of its own,
//! so that a fault taken out afterwards changes nothing else of the plan.

use core::fmt;
use core::time::Duration;
use std::collections::BTreeSet;

use raftctl_kv::codec::Settings;
use raftctl_kv::codec::settings::CLOCK_DRIFT_PPM_DEFAULT;
use raftctl_kv::state_machine::{HistoryLimits, SessionLimits};
use raftctl_raft::{ENTRY_VERSION_NEWEST, ENTRY_VERSION_OF_WITNESS_ID, Rules};
use raftctl_replica::Limits;
use raftctl_storage::OnCorruption;

use super::programs::PROGRAM_FAULTS;
use super::rng::SeededRng;

/// Lists each fault once, with the word by which it is switched off.
macro_rules! faults {
    ($($(#[$about:meta])* $fault:ident = $word:literal,)+) => {
        /// Something that may go wrong. Each can be switched off by name, which is how a failure is made small.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Fault {
            $($(#[$about])* $fault,)+
        }

        /// Every fault with the word it is switched off by.
        pub const FAULTS: &[(Fault, &str)] = &[$((Fault::$fault, $word),)+];
    };
}

faults! {
    /// Messages are lost.
    Loss = "loss",
    /// Messages arrive twice, the second time perhaps much later.
    Duplicate = "duplicate",
    /// Messages overtake each other.
    Reorder = "reorder",
    /// Some messages take up to several election timeouts.
    Late = "late",
    /// Bits of frames flip on the way, or a frame is cut short.
    Corrupt = "corrupt",
    /// Links are cut, in one of the patterns of `strike_partition`, such as two halves, or a node that hears nobody.
    Partition = "partition",
    /// One link goes down and up again and again.
    Flap = "flap",
    /// Nodes get reports that connections were lost or that messages were dropped. Some of them are false.
    Reports = "news",
    /// A process is killed; what was written and not synced stays.
    Kill = "kill",
    /// A machine loses power; what was written and not synced may be gone.
    Power = "power",
    /// All machines lose power at once.
    PowerAll = "power-all",
    /// A node is asked to stop and started again.
    Restart = "restart",
    /// A process stands still and then goes on as if nothing had happened.
    Pause = "pause",
    /// Clocks run up to a tenth too fast or too slow. In worlds with lease reads, they keep to the configured clock
    /// drift.
    Clocks = "clocks",
    /// Clocks jump ahead, as after a machine has slept. This does not happen in worlds with lease reads.
    Jump = "jump",
    /// Operators move leadership around.
    Transfer = "transfer",
    /// Operators add, promote, demote, remove and replace nodes.
    Members = "members",
    SlowDisk = "slow-disk",
    /// A disk does not answer for seconds.
    StuckDisk = "stuck-disk",
    FullDisk = "full-disk",
    WriteError = "write-error",
    SyncError = "sync-error",
    /// Sectors that were being written are torn in the middle when power is lost.
    TornSector = "torn-sector",
    /// Bits of stored data flip, or whole sectors become zero, on a minority of the nodes.
    Rot = "rot",
    /// Sectors return to a former content, on a minority of the nodes.
    Stale = "stale",
    /// A write goes to another sector, and its own sector keeps the old content, on a minority of the nodes.
    Misdirect = "misdirect",
    /// One read returns another sector, on a minority of the nodes.
    Misread = "misread",
    /// A disk is replaced by an empty one, on a minority of the nodes.
    Wipe = "wipe",
    /// Clients give up their calls, and their connections to nodes end or stand still.
    Hangup = "hangup",
    /// Turns are late, so that many inputs meet in one.
    Lag = "lag",
    /// Operators invite new nodes, which then join; several may use the same invitation.
    Join = "join",
    /// Nodes come back at another address, or two nodes swap their addresses.
    Move = "move",
    /// Nodes get reports that the process of a peer has ended, some of them late.
    EndReports = "gone",
    /// The directory of a node is copied, and both copies run, at the same time or one after the other.
    Copy = "copy",
    /// Operators change settings of the whole cluster.
    Settings = "settings",
    /// One node or all nodes have hardly more memory than they use.
    Memory = "memory",
    /// A process can open no more files.
    OpenFiles = "open-files",
    /// The witness is slow or cannot be reached, loses answers, or carries out swaps that their nodes have given up.
    /// Only worlds with a witness have this.
    Witness = "witness",
    /// Operators remove the witness, and then set another one. Only worlds with a witness have this.
    NewWitness = "new-witness",
    /// The witness is restored from a copy. Only pairs have this and the next three.
    WitnessRestore = "witness-restore",
    /// A node is restored from an older image of its machine.
    NodeRestore = "node-restore",
    /// A node finds an empty directory in place of the share with the witness.
    Unmount = "unmount",
    /// A disk has too little room for new entries.
    LowDisk = "low-disk",
    /// Operators take backups. Nodes then keep older logs, and their disk use is checked.
    Backup = "backup",
}

/// Faults that were added later. They have a random stream of their own, so that the worlds of earlier seeds stay as
/// they are.
const LATER_FAULTS: &[Fault] = &[Fault::Join, Fault::Move, Fault::EndReports, Fault::Copy, Fault::Settings];

/// Faults that were added after those, with another stream for the same reason.
const RESOURCE_FAULTS: &[Fault] = &[Fault::Memory, Fault::OpenFiles];

/// Faults of worlds with a witness.
const WITNESS_FAULTS: &[Fault] = &[Fault::Witness, Fault::NewWitness];

/// Faults of pairs whose operators make mistakes.
const MISHAPS: &[Fault] = &[Fault::WitnessRestore, Fault::NodeRestore, Fault::Unmount, Fault::LowDisk];

/// Faults that change the content of stored sectors, or the result of a read.
pub const SECTOR_FAULTS: &[Fault] = &[Fault::Rot, Fault::Stale, Fault::Misdirect, Fault::Misread];

impl Fault {
    pub fn word(self) -> &'static str {
        FAULTS.iter().find(|(fault, _)| *fault == self).expect("every fault has a word").1
    }

    pub fn of_word(word: &str) -> Option<Fault> {
        FAULTS.iter().find(|(_, known)| *known == word).map(|(fault, _)| *fault)
    }

    /// Mean time between two occurrences in a world with this fault; none for a permanent fault, such as the loss of
    /// messages.
    pub fn interval(self) -> Option<Duration> {
        let seconds = match self {
            Fault::Loss | Fault::Duplicate | Fault::Reorder | Fault::Late | Fault::Clocks => return None,
            Fault::Corrupt | Fault::TornSector | Fault::Lag | Fault::EndReports => return None,
            Fault::Reports | Fault::Hangup | Fault::Join | Fault::Settings => 3,
            Fault::Backup => 1,
            Fault::Members => 2,
            Fault::Partition | Fault::Kill | Fault::Power | Fault::Flap | Fault::Pause | Fault::Witness => 8,
            Fault::NewWitness | Fault::NodeRestore => 5,
            Fault::WitnessRestore | Fault::Unmount | Fault::LowDisk => 15,
            Fault::Restart | Fault::Transfer | Fault::SlowDisk | Fault::Jump | Fault::Move | Fault::Copy => 10,
            Fault::StuckDisk | Fault::WriteError | Fault::SyncError | Fault::Memory | Fault::OpenFiles => 15,
            Fault::PowerAll | Fault::FullDisk => 20,
            Fault::Rot | Fault::Stale | Fault::Misdirect | Fault::Misread | Fault::Wipe => 30,
        };
        Some(Duration::from_secs(seconds))
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// Number of clients that watch, in worlds with transaction clients.
const WATCH_CLIENTS: u64 = 4;

/// Maximum number of nodes of a world.
pub const NODES_MAX: u64 = 7;

/// What the caller of a run chooses. The seed decides about everything else.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunOptions {
    /// Simulated time with faults. The recovery comes after it.
    pub span: Duration,
    /// Faults that do not occur, even if the seed has chosen them.
    pub without: BTreeSet<Fault>,
    /// The number of nodes; none lets the seed choose it.
    pub nodes: Option<u64>,
    /// Time before which no fault occurs. It helps to shorten the beginning of a failed run.
    pub quiet_until: Duration,
    /// Whether disks confirm syncs that they have not made. Even correct nodes then lose data, which the checkers must
    /// notice.
    pub lying_disks: bool,
    /// Whether the cluster has a witness. It then begins with two voters, unless `nodes` says otherwise.
    pub witness: bool,
    /// The rules that nodes and journals keep. The checkers must notice a broken one, too.
    pub rules: Rules,
}

impl Default for RunOptions {
    fn default() -> RunOptions {
        RunOptions {
            span: Duration::from_secs(60),
            without: BTreeSet::new(),
            nodes: None,
            quiet_until: Duration::ZERO,
            lying_disks: false,
            witness: false,
            rules: Rules::sound(),
        }
    }
}

/// How messages travel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkPlan {
    pub latency_min: Duration,
    pub latency_max: Duration,
    pub loss_per_million: u32,
    pub duplicate_per_million: u32,
    pub late_per_million: u32,
    pub corrupt_per_million: u32,
    /// Longest delay of a late or a repeated message.
    pub late_max: Duration,
    /// Messages of a link arrive in the order in which they were sent.
    pub is_ordered: bool,
}

/// How the witness answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessPlan {
    /// Each request takes longer than an election timeout, also after the faults.
    pub is_distant: bool,
    /// Whether the first witness has an id. Otherwise an earlier version has made it.
    pub has_id: bool,
    /// The place of the only voter whose disk may be damaged or restored; none in worlds without mishaps.
    pub victim: Option<usize>,
    /// Longest time of a request or an answer on its way.
    pub latency_max: Duration,
    /// Requests that reach the witness only after their nodes have given them up.
    pub late_per_million: u32,
    /// Requests that the witness carries out, but whose answers are lost.
    pub lost_per_million: u32,
}

/// How disks behave.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskPlan {
    pub latency_min: Duration,
    pub latency_max: Duration,
    pub torn_per_million: u32,
    pub segment_size_bytes: u64,
    /// What a node does that finds its log damaged.
    pub on_corruption: OnCorruption,
}

/// What clients do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Workload {
    pub clients: u64,
    pub keys: u64,
    /// Mean time between an answer and the next request.
    pub think: Duration,
    pub value_bytes_max: u64,
    /// One client in this number always asks the same node, even if that refuses; zero for none.
    pub pinned_every: u64,
    /// Percentage of reads among the requests.
    pub reads_percent: u64,
    /// Percentage of reads that ask one node; the others ask the whole cluster.
    pub stale_percent: u64,
    pub lease_percent: u64,
    /// One client in this number writes with a session; zero for none.
    pub sessions_every: u64,
    /// Clients of `txn_clients`, which transfer money between accounts, lease and watch keys, and check the sum.
    pub txn_clients: u64,
    /// Clients that watch the keys of `txn_clients` through the etcd API.
    pub watch_clients: u64,
}

/// The purpose of a world. Half of the worlds have none. Each of the others combines faults and settings that seldom
/// come together by chance, because some mistakes show only then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Theme {
    Mixed,
    /// Leaders are cut off and continue to lead, while clients that stay with them read.
    LoneLeader,
    /// Leaders read by lease, with the largest allowed clock drift, while the leadership changes.
    Lease,
    /// Logs are compacted immediately, so that even a node that is slightly behind gets a snapshot. It may already have
    /// some of the entries that the snapshot covers.
    Compaction,
    /// Leaders that are cut off take writes, so that logs differ and are repaired in small pieces.
    Divergence,
    /// A directory is copied while some members lag behind, and nodes die all the time.
    Copies,
}

/// A whole world, before it starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    pub seed: u64,
    pub span: Duration,
    pub quiet_until: Duration,
    pub lying_disks: bool,
    pub rules: Rules,
    pub theme: Theme,
    pub nodes: u64,
    pub settings: Settings,
    pub limits: Limits,
    pub network: NetworkPlan,
    pub disk: DiskPlan,
    pub workload: Workload,
    /// Longest time from an input to the turn that takes it.
    pub lag_max: Duration,
    pub faults: BTreeSet<Fault>,
    /// Factor by which faults are more frequent than their intervals say.
    pub fault_frequency: u32,
    /// The version of entries in the first configuration. In some worlds it is an older one, as in a cluster that is
    /// being upgraded.
    pub entry_version: u16,
    /// Whether the nodes run a user's program that clients call. Some copies of it may give other answers than the
    /// rest.
    pub has_program: bool,
    pub has_wrong_copies: bool,
    /// None for a cluster without a witness.
    pub witness: Option<WitnessPlan>,
}

/// Number of the random stream from which plans are drawn. Each purpose has a stream of its own.
const PURPOSE_PLAN: u64 = 1;

/// Random stream of themes. It is separate, so that worlds without a theme stay as they are.
const PURPOSE_THEME: u64 = 8;

/// Random stream of `LATER_FAULTS`.
const PURPOSE_LATER: u64 = 9;

/// Random stream of `RESOURCE_FAULTS`.
const PURPOSE_RESOURCES: u64 = 12;

/// Random stream of the user's program.
const PURPOSE_PROGRAMS: u64 = 13;

/// Random stream of the plan of the witness.
const PURPOSE_PAIR: u64 = 15;

/// One in this number of the worlds without a theme runs a user's program.
const PROGRAMS_EVERY: u64 = 6;

impl Plan {
    pub fn of(seed: u64, options: &RunOptions) -> Plan {
        let mut rng = SeededRng::stream(seed, PURPOSE_PLAN);
        let is_later =
            |fault: &Fault| LATER_FAULTS.contains(fault) || RESOURCE_FAULTS.contains(fault) || *fault == Fault::Backup;
        let is_first = |fault: &Fault| !is_later(fault) && !WITNESS_FAULTS.contains(fault) && !MISHAPS.contains(fault);
        let known = FAULTS.iter().map(|(fault, _)| *fault).filter(is_first);
        let faults: BTreeSet<Fault> = known.filter(|_| rng.coin()).collect();
        let nodes = *rng.pick(&[1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7]);
        let settings = settings(&mut rng);
        let limits = limits(&mut rng);
        let network = network(&mut rng, &settings);
        let disk = disk(&mut rng);
        let workload = workload(&mut rng);
        let lag_max = Duration::from_micros(*rng.pick(&[200, 1_000, 5_000]));
        let fault_frequency = *rng.pick(&[1, 1, 2, 4]);
        let mut rng = SeededRng::stream(seed, PURPOSE_THEME);
        let theme = match rng.below(8) {
            0 => Theme::LoneLeader,
            1 => Theme::Lease,
            2 => Theme::Compaction,
            3 => Theme::Divergence,
            _ => Theme::Mixed,
        };
        let mut plan = Plan {
            seed,
            span: options.span,
            quiet_until: options.quiet_until,
            lying_disks: options.lying_disks,
            rules: options.rules,
            theme,
            nodes: options.nodes.unwrap_or(if options.witness { 2 } else { nodes }),
            settings,
            limits,
            network,
            disk,
            workload,
            lag_max,
            faults,
            fault_frequency,
            entry_version: ENTRY_VERSION_NEWEST,
            has_program: false,
            has_wrong_copies: false,
            witness: None,
        };
        plan.apply_theme(&mut rng);
        plan.add_later_faults(&mut SeededRng::stream(seed, PURPOSE_LATER));
        if plan.theme == Theme::Mixed {
            let mut rng = SeededRng::stream(seed, PURPOSE_RESOURCES);
            plan.faults.extend(RESOURCE_FAULTS.iter().filter(|_| rng.coin()));
            plan.faults.extend(rng.coin().then_some(Fault::Backup));
        }
        plan.add_program(&mut SeededRng::stream(seed, PURPOSE_PROGRAMS));
        if options.witness {
            plan.add_witness(&mut SeededRng::stream(seed, PURPOSE_PAIR));
        }
        plan.faults.retain(|fault| !options.without.contains(fault));
        plan.clear_absent_faults();
        plan
    }

    /// Adapts the plan to its theme.
    fn apply_theme(&mut self, rng: &mut SeededRng) {
        if self.theme == Theme::Mixed {
            return;
        }
        self.fault_frequency = 4;
        self.faults.insert(Fault::Partition);
        for fault in [Fault::Wipe, Fault::StuckDisk, Fault::FullDisk, Fault::Jump] {
            self.faults.remove(&fault);
        }
        let (settings, workload) = (&mut self.settings, &mut self.workload);
        workload.think = Duration::from_millis(*rng.pick(&[40, 100]));
        match self.theme {
            Theme::Mixed | Theme::Copies => {}
            Theme::LoneLeader => {
                (settings.check_quorum, settings.lease_reads) = (false, false);
                (workload.clients, workload.pinned_every) = (8, 2);
                (workload.reads_percent, workload.stale_percent, workload.lease_percent) = (60, 0, 0);
            }
            Theme::Lease => {
                (settings.pre_vote, settings.check_quorum, settings.lease_reads) = (true, true, true);
                settings.clock_drift_ppm = 200_000;
                self.faults.extend([Fault::Clocks, Fault::Transfer, Fault::Loss]);
                (workload.clients, workload.pinned_every) = (10, 2);
                (workload.reads_percent, workload.stale_percent, workload.lease_percent) = (60, 0, 100);
            }
            Theme::Compaction => {
                // A follower whose answers are lost holds much that its leader does not know of.
                self.faults.extend([Fault::Kill, Fault::Reports, Fault::Loss, Fault::Late]);
                self.network.loss_per_million = 150_000;
                let limits = &mut self.limits;
                limits.snapshot_every_entries = *rng.pick(&[4, 8]);
                (limits.retain_entries, limits.retain_entries_max) = (0, 0);
                limits.chunk_bytes_max = 4_000;
                (limits.append_bytes_max, limits.inflight_messages_max) = (64 << 10, 256);
                (workload.clients, workload.reads_percent) = (10, 10);
                settings.max_inflight_bytes = 1 << 20;
            }
            Theme::Divergence => {
                (settings.check_quorum, settings.lease_reads) = (false, false);
                self.faults.extend([Fault::Duplicate, Fault::Late, Fault::Reports, Fault::Transfer]);
                (self.limits.append_bytes_max, self.limits.inflight_messages_max) = (150, 3);
                (workload.pinned_every, workload.reads_percent) = (2, 10);
            }
        }
    }

    /// Adds the faults that early versions of the simulator did not have.
    fn add_later_faults(&mut self, rng: &mut SeededRng) {
        let later: Vec<Fault> = LATER_FAULTS.iter().copied().filter(|_| rng.coin()).collect();
        if self.theme == Theme::Lease {
            if later.contains(&Fault::Settings) {
                // A node that had the new settings only in memory continues with the old ones.
                self.faults.extend([Fault::Settings, Fault::SlowDisk, Fault::Kill, Fault::Late]);
            }
        } else if self.theme == Theme::Mixed && self.nodes >= 3 && rng.below(6) == 0 {
            self.theme = Theme::Copies;
            self.faults = BTreeSet::from([Fault::Copy, Fault::Kill, Fault::Partition, Fault::Late, Fault::Lag]);
            self.fault_frequency = 4;
        } else if self.theme == Theme::Mixed {
            self.faults.extend(later);
            self.workload.txn_clients = *rng.pick(&[0, 0, 5, 8]);
            self.workload.watch_clients = if self.workload.txn_clients > 0 { WATCH_CLIENTS } else { 0 };
            let history = *rng.pick(&[HistoryLimits::tiny(), HistoryLimits::default()]);
            self.limits.history = history;
            (self.settings.history_changes, self.settings.history_bytes) =
                (history.changes_max as u64, history.bytes_max);
            if self.has(Fault::Restart) && rng.coin() {
                self.entry_version = *rng.pick(&[2, 5, 6]);
            }
        }
    }

    /// Lets the nodes of some worlds run a user's program, and removes the faults after which its copies might never
    /// become equal again.
    fn add_program(&mut self, rng: &mut SeededRng) {
        if self.theme == Theme::Mixed && rng.below(PROGRAMS_EVERY) == 0 {
            (self.has_program, self.has_wrong_copies) = (true, rng.coin());
            self.entry_version = ENTRY_VERSION_NEWEST;
            self.faults.retain(|fault| PROGRAM_FAULTS.contains(fault));
        }
    }

    /// Adds a witness, and faults that take a voter away. In most of these worlds the members stay, because operators
    /// would soon make more than a pair of them.
    fn add_witness(&mut self, rng: &mut SeededRng) {
        self.witness = Some(WitnessPlan {
            latency_max: self.settings.election_timeout / *rng.pick(&[100, 20, 8]),
            late_per_million: *rng.pick(&[10_000, 100_000]),
            lost_per_million: *rng.pick(&[10_000, 100_000]),
            is_distant: false,
            has_id: self.entry_version >= ENTRY_VERSION_OF_WITNESS_ID && self.seed.is_multiple_of(2),
            victim: None,
        });
        self.faults.extend([Fault::Kill, Fault::Partition]);
        if rng.coin() {
            self.faults.insert(Fault::Witness);
        }
        if rng.below(3) != 0 {
            self.faults.retain(|fault| ![Fault::Members, Fault::Join].contains(fault));
        }
        if rng.below(3) == 0 {
            self.faults.insert(Fault::NewWitness);
        }
        if self.nodes == 2 && !self.has_program && !self.has(Fault::Members) && !self.has(Fault::Join) {
            self.add_mishaps(rng);
        }
    }

    /// Adds what operators do to a pair. Its nodes do not report their starts, so nothing but the witness recognises one
    /// that was restored.
    fn add_mishaps(&mut self, rng: &mut SeededRng) {
        let Some(witness) = self.witness.as_mut().filter(|_| rng.below(8) != 0) else { return };
        witness.victim = Some(rng.below(2) as usize);
        if rng.below(4) == 0 {
            (witness.is_distant, witness.latency_max) = (true, self.settings.election_timeout * 3 / 4);
        }
        self.entry_version = ENTRY_VERSION_NEWEST;
        self.faults.retain(|fault| ![Fault::Copy, Fault::Move, Fault::Memory, Fault::Wipe].contains(fault));
        self.faults.extend(MISHAPS.iter().filter(|_| rng.coin()));
    }

    /// How much faster than true time a clock may run, in parts per million; none in worlds whose clocks jump.
    pub fn clock_drift_ppm_max(&self) -> Option<u32> {
        const CLOCKS_PPM: u32 = 100_000;
        let (settings, jump) = (&self.settings, self.has(Fault::Jump));
        if settings.lease_reads { Some(settings.clock_drift_ppm) } else { (!jump).then_some(CLOCKS_PPM) }
    }

    /// Whether nodes report the start of their directory, their address and their entry version when they connect. They
    /// do so only in worlds in which one of these can change.
    pub fn are_introduced(&self) -> bool {
        self.has(Fault::Move) || self.has(Fault::Copy) || self.entry_version < ENTRY_VERSION_NEWEST
    }

    pub fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Sets the probabilities of absent faults to zero.
    fn clear_absent_faults(&mut self) {
        let has = |fault| self.faults.contains(&fault);
        if !has(Fault::Loss) {
            self.network.loss_per_million = 0;
        }
        if !has(Fault::Duplicate) {
            self.network.duplicate_per_million = 0;
        }
        if !has(Fault::Late) {
            self.network.late_per_million = 0;
        }
        if !has(Fault::Corrupt) {
            self.network.corrupt_per_million = 0;
        }
        if !has(Fault::TornSector) {
            self.disk.torn_per_million = 0;
        }
        if !has(Fault::Lag) {
            self.lag_max = Duration::ZERO;
        }
        if let Some(witness) = self.witness.as_mut().filter(|_| !has(Fault::Witness)) {
            (witness.late_per_million, witness.lost_per_million) = (0, 0);
        }
        self.network.is_ordered = !has(Fault::Reorder);
    }
}

fn settings(rng: &mut SeededRng) -> Settings {
    let election_timeout = Duration::from_millis(*rng.pick(&[150, 300, 500, 500, 1_000]));
    let is_usual = rng.below(5) != 0;
    let (pre_vote, check_quorum) = (is_usual || rng.coin(), is_usual || rng.coin());
    let wants_leases = rng.below(3) == 0;
    Settings {
        election_timeout,
        heartbeat_interval: election_timeout / *rng.pick(&[5, 8, 10]),
        pre_vote,
        check_quorum,
        max_inflight_bytes: *rng.pick(&[400, 2_000, 1 << 20]),
        max_value_size: *rng.pick(&[2_000, 1 << 20]),
        max_pending_bytes: *rng.pick(&[600, 4_000, 64 << 20]),
        lease_reads: wants_leases && pre_vote && check_quorum,
        clock_drift_ppm: *rng.pick(&[CLOCK_DRIFT_PPM_DEFAULT, 50_000, 200_000]),
        ..Settings::default()
    }
}

/// Draws the limits of the replicas: tiny ones, the usual ones, or a mixture. Most worlds take snapshots all the time.
fn limits(rng: &mut SeededRng) -> Limits {
    let bounds = bounds(rng);
    let every = *rng.pick(&[6, 12, 40]);
    let retain_entries = *rng.pick(&[0, 2, 10]);
    if rng.below(4) == 0 {
        return bounds.without_snapshots();
    }
    Limits {
        snapshot_every_entries: every,
        retain_entries,
        retain_entries_max: retain_entries + *rng.pick(&[0, 5, 30]),
        chunk_bytes_max: *rng.pick(&[64, 500, 4_000]),
        sessions: if rng.coin() { SessionLimits::tiny() } else { SessionLimits::default() },
        ..bounds
    }
}

fn bounds(rng: &mut SeededRng) -> Limits {
    let (tiny, usual) = (Limits::tiny(), Limits::default());
    match rng.below(4) {
        0 => tiny,
        1 => Limits { read_wait_max: tiny.read_wait_max, ..usual },
        _ => {
            let mut choose = |small: u64, large: u64| if rng.coin() { small } else { large } as usize;
            Limits {
                tail_bytes_max: choose(tiny.tail_bytes_max, 4_000) as u64,
                tail_copy_bytes_max: choose(tiny.tail_copy_bytes_max as u64, 64 << 10),
                waiting_writes_max: choose(4, 64),
                waiting_reads_max: choose(4, 64),
                read_wait_max: Duration::from_secs(2),
                apply_bytes_max: choose(150, 1 << 20),
                apply_records_max: choose(2, 4_096),
                apply_fetch_bytes_max: choose(600, 64 << 10),
                peer_fetches_max: 256,
                append_bytes_max: choose(150, 64 << 10) as u64,
                inflight_messages_max: choose(3, 256),
                read_rounds_max: choose(3, 1_024),
                ..usual.clone()
            }
        }
    }
}

fn network(rng: &mut SeededRng, settings: &Settings) -> NetworkPlan {
    let latency_min = Duration::from_micros(*rng.pick(&[50, 200, 1_000]));
    NetworkPlan {
        latency_min,
        latency_max: latency_min * *rng.pick(&[2, 4, 10]),
        loss_per_million: *rng.pick(&[1_000, 10_000, 50_000, 150_000]),
        duplicate_per_million: *rng.pick(&[1_000, 20_000, 200_000]),
        late_per_million: *rng.pick(&[500, 5_000, 30_000]),
        corrupt_per_million: *rng.pick(&[1_000, 10_000, 50_000]),
        late_max: settings.election_timeout * *rng.pick(&[1, 3, 8]),
        is_ordered: true,
    }
}

fn disk(rng: &mut SeededRng) -> DiskPlan {
    let latency_min = Duration::from_micros(*rng.pick(&[100, 500, 3_000]));
    DiskPlan {
        latency_min,
        latency_max: latency_min * *rng.pick(&[2, 10]),
        torn_per_million: *rng.pick(&[50_000, 500_000]),
        segment_size_bytes: *rng.pick(&[5_000, 6_000, 16 << 10, 64 << 10]),
        on_corruption: if rng.below(4) == 0 { OnCorruption::Refuse } else { OnCorruption::Recover },
    }
}

fn workload(rng: &mut SeededRng) -> Workload {
    Workload {
        clients: rng.between(2, 10),
        keys: *rng.pick(&[2, 5, 12]),
        think: Duration::from_millis(*rng.pick(&[50, 150, 400])),
        value_bytes_max: *rng.pick(&[16, 100, 700]),
        pinned_every: *rng.pick(&[0, 2, 3]),
        reads_percent: *rng.pick(&[10, 30, 60]),
        stale_percent: *rng.pick(&[0, 10, 40]),
        lease_percent: *rng.pick(&[0, 50, 100]),
        sessions_every: *rng.pick(&[0, 1, 1, 2]),
        txn_clients: 0,
        watch_clients: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_has_one_word_and_is_sometimes_on_and_sometimes_off() {
        for (fault, word) in FAULTS {
            assert_eq!((fault.word(), Fault::of_word(word)), (*word, Some(*fault)));
            let options = RunOptions {
                witness: WITNESS_FAULTS.contains(fault) || MISHAPS.contains(fault),
                ..RunOptions::default()
            };
            let on = (0..40).filter(|seed| Plan::of(*seed, &options).has(*fault)).count();
            assert!((4..=36).contains(&on), "{fault} is on in {on} of 40 plans");
        }
    }

    #[test]
    fn a_fault_taken_out_changes_nothing_else() {
        let whole = Plan::of(5, &RunOptions::default());
        let fault = *whole.faults.first().unwrap();
        let mut without = Plan::of(5, &RunOptions { without: BTreeSet::from([fault]), ..RunOptions::default() });
        assert!(!without.has(fault) && whole.has(fault));
        without.faults.insert(fault);
        assert_eq!((without.faults, without.limits), (whole.faults, whole.limits));
        assert_eq!((without.nodes, without.workload, without.settings), (whole.nodes, whole.workload, whole.settings));
    }
}
