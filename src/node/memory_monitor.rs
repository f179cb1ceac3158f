//! Measures the free memory on a thread of its own, and returns freed memory to the system.
//!
//! The readings go to the `Budget` of the clients, and to the replica. Near its limit, the node leaves a note on the
//! disk, because the system would kill it without a warning.

use core::mem::discriminant;
use core::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::Problem;
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::StateMachine;
use raftctl_memory::{GRACE, Gauge, LARGE_MACHINE_BYTES, Load, MemoryLeft, MemoryRoom, Reading, Trim, limit_to_load};
use raftctl_observe::{Level, Log, file_thread};
use raftctl_raft::Index;
use raftctl_replica::Input;
use raftctl_storage::disk::RealDisk;
use raftctl_storage::layout::{self, MemoryNeed};
use raftctl_storage::snapshot::newest_memory_bytes;
use raftctl_system::clock::wall_ms;
use raftctl_system::heap;
use raftctl_system::memory::{LimitKind, MemoryLimit, MemoryLimits};
use raftctl_transport::budget::Budget;

use crate::event_loop::EventLoop;
use crate::last_failure;
use crate::memory_problem::{MemoryFacts, need};

/// Time with enough memory after which the note is removed. It bounds the writes to the disk.
const NOTE_KEPT_FOR: Duration = Duration::from_secs(5);

/// Time for which `status` reports what has happened.
const REPORTED_FOR: Duration = Duration::from_secs(600);

/// What the event loop and the thread tell each other.
#[derive(Default)]
struct Shared {
    budget: Arc<Budget>,
    state_bytes: AtomicU64,
    keys: AtomicU64,
    /// The size that the state may reach with what is on the disk already.
    expected_bytes: AtomicU64,
    pending_bytes_max: AtomicU64,
    /// The newest reading, and the size of all applied entries just before it.
    reading: Mutex<(Reading, u64)>,
    is_reading_new: AtomicBool,
    /// When a connection was last closed for its memory.
    reclaimed_at: Mutex<Option<Instant>>,
}

/// The event loop's handle of the thread.
pub struct MemoryMonitor {
    shared: Arc<Shared>,
    note: Arc<Note>,
    reading: Reading,
    /// Whether the peers were told that this node lacks memory.
    is_reported: bool,
    /// The applied and the last entry, when the thread was last told about the state.
    published: (u64, Index),
    /// The note that the previous process has left, and when this one found it.
    earlier: Option<(MemoryNeed, Instant)>,
    /// Whether the newest log line about the history of changes says that it is long.
    pub is_history_long: bool,
}

/// Prepares the allocator of a process that runs only this node. With several arenas, a state that one thread has loaded
/// and another overwrites would need its memory twice.
pub fn prepare_heap() {
    let limits = MemoryLimits::of_this_process().look().limits;
    let machine = limits.iter().find(|limit| limit.kind == LimitKind::Machine).map_or(u64::MAX, |one| one.limit_bytes);
    if limits.iter().any(|limit| limit.limit_bytes < machine || limit.limit_bytes <= LARGE_MACHINE_BYTES) {
        heap::use_one_arena();
        heap::use_small_pages();
    }
}

/// What this process lacks to load a state of this size, if that may get it killed.
pub fn lacking_memory(state_bytes: u64) -> Option<MemoryNeed> {
    let limits = MemoryLimits::of_this_process().look().limits;
    let limit = limits.into_iter().min_by_key(MemoryLimit::free_bytes)?;
    limit_to_load(&limit, state_bytes).map(|needed_bytes| MemoryNeed::new(limit.limit_bytes, needed_bytes))
}

/// Frees a state whose replacement is about to be loaded.
pub fn free_dropped(state: Option<Box<StateMachine>>, budget: &Budget) {
    let Some(state) = state else { return };
    let began = Instant::now();
    while budget.end_copies() && began.elapsed() < GRACE {
        std::thread::sleep(GRACE / 100);
    }
    drop(state);
    heap::trim();
}

impl MemoryMonitor {
    /// Call this after the data directory is locked, and before the data is loaded.
    ///
    /// # Errors
    /// The system provides no thread.
    pub fn start(dir: &Path, log: &Arc<Log>) -> std::io::Result<MemoryMonitor> {
        let earlier = MemoryNeed::read(dir);
        if let Some(need) = earlier {
            log.problem(Level::Warn, Code::MemoryShort, &format!("this node {}; {}", need.cause(), need.advice()));
        }
        let written = Mutex::new(Some(earlier));
        let note = Arc::new(Note { dir: dir.to_path_buf(), log: Arc::downgrade(log), written });
        let snapshot_bytes = newest_memory_bytes(&RealDisk, &layout::data_dir(dir)).unwrap_or(0);
        // An estimate is no reason to refuse a start.
        if let Some(need) = lacking_memory(snapshot_bytes) {
            let what = format!("the data may not fit into the memory of this node: {}", need.advice());
            log.problem(Level::Warn, Code::MemoryShort, &what);
            note.set(Some(need));
            file_thread::flush();
        }
        let (expected_bytes, pending_bytes_max) = (snapshot_bytes.into(), Settings::default().max_pending_bytes.into());
        let shared = Arc::new(Shared { expected_bytes, pending_bytes_max, ..Shared::default() });
        let (for_thread, note_for_thread) = (Arc::clone(&shared), Arc::clone(&note));
        std::thread::Builder::new().name("memory".to_owned()).spawn(move || measure(&for_thread, &note_for_thread))?;
        Ok(MemoryMonitor {
            shared,
            note,
            reading: Reading::default(),
            is_reported: false,
            published: (0, Index(0)),
            earlier: earlier.map(|need| (need, Instant::now())),
            is_history_long: false,
        })
    }

    pub fn budget(&self) -> &Arc<Budget> {
        &self.shared.budget
    }

    pub fn set_pending_bytes_max(&self, bytes: u64) {
        self.shared.pending_bytes_max.store(bytes, Relaxed);
    }

    /// The tightest memory limit; none when the system reports no limit.
    pub fn tightest(&self) -> Option<&MemoryRoom> {
        self.reading.tightest.as_ref()
    }

    /// Whether the peers were told that this node lacks memory.
    pub fn is_short(&self) -> bool {
        self.is_reported
    }

    /// Whether the node has lately closed connections, because it needed their memory.
    pub fn has_reclaimed(&self) -> bool {
        lock(&self.shared.reclaimed_at).is_some_and(|at| at.elapsed() < Duration::from_secs(60))
    }
}

impl Drop for MemoryMonitor {
    fn drop(&mut self) {
        self.note.end();
    }
}

/// The note about memory in the node's directory.
struct Note {
    dir: PathBuf,
    /// A log prints its last lines when it is dropped, so the thread must not keep it.
    log: std::sync::Weak<Log>,
    /// None once the node has ended.
    written: Mutex<Option<Written>>,
}

/// What the note says, if there is one.
type Written = Option<MemoryNeed>;

impl Note {
    fn set(&self, need: Option<MemoryNeed>) {
        if let Some(written) = lock(&self.written).as_mut() {
            self.write(written, need);
        }
    }

    /// Removes the note for good.
    fn end(&self) {
        if let Some(mut written) = lock(&self.written).take() {
            self.write(&mut written, None);
        }
    }

    fn has_ended(&self) -> bool {
        lock(&self.written).is_none()
    }

    fn write(&self, written: &mut Written, need: Option<MemoryNeed>) {
        let is_close = |(old, new): (MemoryNeed, MemoryNeed)| {
            old.limit_bytes == new.limit_bytes && new.needed_bytes <= old.needed_bytes + old.needed_bytes / 16
        };
        if *written == need || written.zip(need).is_some_and(is_close) {
            return;
        }
        let (dir, Some(log)) = (self.dir.clone(), self.log.upgrade()) else { return };
        // A frozen disk must not stop the measurements.
        if file_thread::submit(move || last_failure::note_memory(&dir, need, &log)) {
            *written = need;
        }
    }
}

fn measure(shared: &Shared, note: &Note) {
    let (limits, mut gauge) = (MemoryLimits::of_this_process(), Gauge::default());
    let mut look = || {
        let (seen_bytes, expected_bytes) = shared.budget.used_and_expected_bytes();
        let [state_bytes, keys, pending_bytes_max] =
            [&shared.state_bytes, &shared.keys, &shared.pending_bytes_max].map(|number| number.load(Relaxed));
        (gauge.read(limits.look(), Load { state_bytes, keys, pending_bytes_max, expected_bytes }), seen_bytes)
    };
    let started = Instant::now();
    let (mut scarce_at, mut trim) = (started, Trim::new(Duration::ZERO, Duration::ZERO, &Reading::default()));
    while !note.has_ended() {
        let log_bytes = shared.budget.log_bytes();
        let (mut reading, mut seen_bytes) = look();
        let began = started.elapsed();
        if trim.is_next_due(began, &reading, shared.budget.is_contended()) {
            heap::trim();
            (reading, seen_bytes) = look();
            trim = Trim::new(began, started.elapsed(), &reading);
        }
        if reading.tightest.as_ref().is_some_and(|room| shared.budget.measure(room, seen_bytes) > 0) {
            *lock(&shared.reclaimed_at) = Some(Instant::now());
        }
        if let Some(room) = reading.nearly_used_up() {
            scarce_at = Instant::now();
            note.set(Some(need(room, shared.expected_bytes.load(Relaxed))));
        } else if scarce_at.elapsed() >= NOTE_KEPT_FOR && shared.state_bytes.load(Relaxed) > 0 {
            note.set(None);
        }
        let (usual, idle) = (reading.check_interval(), reading.idle_check_interval());
        *lock(&shared.reading) = (reading, log_bytes);
        shared.is_reading_new.store(true, Relaxed);
        shared.budget.pause_monitor(usual, idle);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl EventLoop {
    /// Tells the thread about the state. Reports to the replica and the peers when there is too little memory for new
    /// entries, and when there is enough again.
    pub(crate) fn note_memory(&mut self) {
        self.publish_state_size();
        let shared = &self.memory.shared;
        if !shared.is_reading_new.load(Relaxed) {
            return;
        }
        shared.is_reading_new.store(false, Relaxed);
        let (reading, log_bytes) = lock(&shared.reading).clone();
        let before = core::mem::replace(&mut self.memory.reading, reading.clone());
        self.replica.set_state_room(reading.state_room);
        let entry_bytes = reading.entry_bytes_max.filter(|_| log_bytes > 0);
        self.replica.set_log_bytes_max(entry_bytes.map(|bytes| log_bytes + bytes));
        let lacks_memory = reading.is_low() || self.replica.too_large_state_bytes().is_some();
        if core::mem::replace(&mut self.memory.is_reported, lacks_memory) != lacks_memory {
            self.transport.report_memory(lacks_memory);
        }
        if discriminant(&reading.left) == discriminant(&before.left) {
            return;
        }
        match &reading.left {
            MemoryLeft::Little { because, .. } | MemoryLeft::Out { because } => {
                self.log.problem(
                    Level::Warn,
                    Code::MemoryShort,
                    &format!("not enough memory for new entries: {because}"),
                );
            }
            _ if before.is_low() => self.log.line(Level::Info, "there is enough memory for new entries again"),
            _ => {}
        }
        self.replica.step(self.clock.now(), wall_ms(), Input::Memory(reading.left));
    }

    fn publish_state_size(&mut self) {
        let (machine, core, shared) = (self.replica.machine(), self.replica.core(), &self.memory.shared);
        let position = (machine.applied(), core.last().index);
        if core::mem::replace(&mut self.memory.published, position) == position || self.replica.has_dropped_state() {
            return;
        }
        let (state_bytes, log_bytes) = (machine.memory_bytes().max(1), core.log_bytes(Index(position.0)));
        shared.state_bytes.store(state_bytes, Relaxed);
        shared.keys.store(machine.map().len() as u64, Relaxed);
        shared.expected_bytes.store(state_bytes + core.log_bytes(position.1) - log_bytes, Relaxed);
        shared.budget.note_applied(log_bytes);
    }

    /// The problem of this node with its memory. `name`: the name of this node.
    pub(crate) fn memory_problem(&self, name: Option<&str>) -> Option<Problem> {
        let earlier = self.memory.earlier.filter(|(_, found_at)| found_at.elapsed() < REPORTED_FOR);
        let facts = MemoryFacts {
            state_bytes: self.memory.shared.expected_bytes.load(Relaxed),
            too_large_state_bytes: self.replica.too_large_state_bytes(),
            keeps_deleted_values: self.replica.map().history().excess_bytes() > 0,
            is_compacted_by_clients: self.replica.map().history().uncompacted_bytes().is_some(),
            is_shortage_transient: self.replica.is_shortage_transient(),
            is_leader: self.replica.is_leader(),
            earlier: earlier.map(|(need, _)| need),
        };
        facts.problem(&self.memory.reading, name)
    }
}
