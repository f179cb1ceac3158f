//! The thread that owns the journal. While it syncs, further batches arrive; the next sync covers all of them.
//!
//! The event loop never waits for this thread. Batches go in through a bounded queue, and the thread reports one number
//! that only grows: that of the last durable batch. So a thousand completions cost one wake-up. The thread reports a
//! batch before it writes the marker that proves the sync, and before it removes old segments, because no client needs
//! to wait for these. A failed write ends the thread for good; it is never retried (R60).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use raftctl_kv::codec::WriteBatch;
use raftctl_raft::{Index, WriteSeq};
use raftctl_storage::{Journal, WriteError};
use tokio::sync::Notify;

/// Number of open batches at which the event loop stops taking network events.
pub const JOURNAL_BATCHES_MAX: usize = 256;

/// Number of further batches for turns that take no network events but still write: a new term, the end of a lease, an
/// installed snapshot. Few of these can be open at a time.
const OWN_BATCHES_MAX: usize = 64;

/// Size at which a group takes no further batch. One sync covers the whole group, and a disk that completes nothing for
/// an election timeout counts as hanging.
const GROUP_BYTES_MAX: usize = 4 << 20;

/// Longest time for which the marker of a group waits for the next group. A marker that is written together with the
/// next group costs nothing.
const SETTLE_AFTER: Duration = Duration::from_millis(50);

/// Longest interval between two looks at the commit index, and for files to remove. A snapshot may be finished, or the
/// disk may fill up, while nothing is written.
const IDLE_PAUSE_MAX: Duration = Duration::from_secs(1);

/// A step of a repair, which the thread does between two groups.
pub(crate) type JournalJob = Box<dyn FnOnce(&mut Journal) -> Result<(), WriteError> + Send>;

/// The event loop's handle of the journal.
pub struct JournalThread {
    batches: Option<SyncSender<WriteBatch>>,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<Result<(), String>>>,
    /// Submitted batches that are not known to be durable yet.
    open: Vec<WriteSeq>,
}

/// What the thread and the event loop share: mostly results.
#[derive(Default)]
struct Shared {
    durable: AtomicU64,
    /// The commit index at a time when all batches were durable.
    committed: AtomicU64,
    /// Additional time of each write, in microseconds: a fault that a user has injected.
    slow_disk_us: AtomicU64,
    failed: Mutex<Option<String>>,
    job: Mutex<Option<JournalJob>>,
    notify: Notify,
}

/// What the journal has done since the last call.
pub enum JournalProgress {
    None,
    Durable(WriteSeq),
    Failed(String),
}

impl JournalThread {
    pub fn spawn(journal: Journal) -> std::io::Result<JournalThread> {
        let (sender, receiver) = sync_channel(JOURNAL_BATCHES_MAX + OWN_BATCHES_MAX);
        let shared = Arc::new(Shared::default());
        let thread_shared = Arc::clone(&shared);
        let thread = std::thread::Builder::new()
            .name("journal".to_owned())
            .spawn(move || write_until_closed(journal, &receiver, &thread_shared))?;
        Ok(JournalThread { batches: Some(sender), shared, thread: Some(thread), open: Vec::new() })
    }

    /// Submits a batch. While `is_full`, the caller takes no network events that write, so that only its own writes still come.
    pub fn submit(&mut self, batch: WriteBatch) {
        let has_room = self.open.len() < JOURNAL_BATCHES_MAX + OWN_BATCHES_MAX;
        assert!(has_room, "a turn without network events writes little");
        self.open.push(batch.seq);
        let sender = self.batches.as_ref().expect("nothing is submitted after close");
        // A send fails only when the thread has ended; `take_progress` then returns the reason.
        let _ = sender.try_send(batch);
    }

    /// Has a job done within `IDLE_PAUSE_MAX`. The caller waits for each job before it submits the next one.
    pub(crate) fn submit_job(&self, job: JournalJob) {
        *self.shared.job.lock().expect("no holder of the lock panics") = Some(job);
    }

    /// Whether the event loop must take no network events that cause a write.
    pub fn is_full(&self) -> bool {
        self.open.len() >= JOURNAL_BATCHES_MAX
    }

    pub fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    /// Notes the commit index, which is stored while no batch comes. While batches are open, the disk may still have
    /// entries that were replaced.
    pub fn note_commit(&self, committed: Index) {
        if self.is_idle() {
            self.shared.committed.store(committed.0, Ordering::Release);
        }
    }

    /// Makes each write take `late` longer from now on, as on a slow disk.
    pub fn set_slow_disk(&self, late: Duration) {
        self.shared.slow_disk_us.store(u64::try_from(late.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Completes when `take_progress` may return something.
    pub async fn changed(&self) {
        self.shared.notify.notified().await;
    }

    pub fn take_progress(&mut self) -> JournalProgress {
        if let Some(what) = self.shared.failed.lock().expect("the journal thread does not panic").clone() {
            return JournalProgress::Failed(what);
        }
        let durable = WriteSeq(self.shared.durable.load(Ordering::Acquire));
        let before = self.open.len();
        self.open.retain(|seq| *seq > durable);
        if self.open.len() == before { JournalProgress::None } else { JournalProgress::Durable(durable) }
    }

    /// Lets the thread finish its batches and mark the log as cleanly closed, and waits for its end.
    pub fn close(mut self) -> Result<(), String> {
        self.batches = None;
        let thread = self.thread.take().expect("a journal thread is closed once");
        thread.join().unwrap_or_else(|_| Err("the journal thread panicked".to_owned()))
    }
}

fn write_until_closed(mut journal: Journal, batches: &Receiver<WriteBatch>, shared: &Shared) -> Result<(), String> {
    if let Err(error) = write_groups(&mut journal, batches, shared) {
        let what = describe(&error);
        *shared.failed.lock().expect("the turn does not panic while it holds this") = Some(what.clone());
        shared.notify.notify_one();
        return Err(what);
    }
    // Without this, the writes of the last moment would not be known as committed after a clean stop.
    let committed = Index(shared.committed.load(Ordering::Acquire));
    journal.settle_commit(committed).and_then(|_| journal.close()).map_err(|error| describe(&error))
}

fn write_groups(journal: &mut Journal, batches: &Receiver<WriteBatch>, shared: &Shared) -> Result<(), WriteError> {
    let mut group = Vec::with_capacity(JOURNAL_BATCHES_MAX);
    while let Some(first) = next_batch(journal, batches, shared)? {
        gather(&mut group, first, batches);
        let durable = journal.persist_group(&group)?;
        let late_us = shared.slow_disk_us.load(Ordering::Relaxed);
        if late_us > 0 {
            std::thread::sleep(Duration::from_micros(late_us));
        }
        shared.durable.store(durable.0, Ordering::Release);
        shared.notify.notify_one();
        journal.finish_group()?;
        group.clear();
    }
    Ok(())
}

/// Adds the first batch of a group, and the batches after it that already wait.
fn gather(group: &mut Vec<WriteBatch>, first: WriteBatch, batches: &Receiver<WriteBatch>) {
    let bytes_of = |batch: &WriteBatch| batch.records.iter().map(Bytes::len).sum::<usize>();
    let mut bytes = bytes_of(&first);
    group.push(first);
    while group.len() < JOURNAL_BATCHES_MAX
        && bytes < GROUP_BYTES_MAX
        && let Ok(next) = batches.try_recv()
    {
        bytes += bytes_of(&next);
        group.push(next);
    }
}

/// Waits for a batch. Meanwhile stores which entries are committed, and removes old segments, a few at a time. None when
/// the sender has closed the queue.
fn next_batch(
    journal: &mut Journal,
    batches: &Receiver<WriteBatch>,
    shared: &Shared,
) -> Result<Option<WriteBatch>, WriteError> {
    let mut pause = SETTLE_AFTER;
    loop {
        let job = shared.job.lock().expect("no holder of the lock panics").take();
        if let Some(job) = job {
            job(journal)?;
            pause = SETTLE_AFTER;
        }
        let is_settled = match batches.recv_timeout(pause) {
            Err(RecvTimeoutError::Timeout) => journal.settle_commit(Index(shared.committed.load(Ordering::Acquire)))?,
            received => return Ok(received.ok()),
        };
        pause = match (journal.remove_old_files()?, is_settled) {
            (true, _) => SETTLE_AFTER,
            (false, true) => IDLE_PAUSE_MAX,
            (false, false) => IDLE_PAUSE_MAX.min(pause * 2),
        };
    }
}

/// An error with its causes, in one line.
pub fn describe(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        // Some errors quote their source themselves.
        if !text.ends_with(&inner.to_string()) {
            text = format!("{text}: {inner}");
        }
        cause = inner.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::Settings;
    use raftctl_raft::{ClusterId, Config, Member, NodeId, Rules, StorageId};
    use raftctl_storage::bootstrap::{self, Bootstrap};
    use raftctl_storage::{JournalOptions, SyncMode, layout};

    use super::*;

    fn batch(seq: u64, bytes: usize) -> WriteBatch {
        WriteBatch {
            seq: WriteSeq(seq),
            hard_state: None,
            reset_to: None,
            truncate_from: None,
            records: vec![Bytes::from(vec![0; bytes])],
            range: None,
            commit_hint: Index(0),
            compact_to: None,
        }
    }

    #[test]
    fn a_full_journal_has_room_for_turns_without_network_events() {
        let (sender, batches) = sync_channel(JOURNAL_BATCHES_MAX + OWN_BATCHES_MAX);
        let mut journal =
            JournalThread { batches: Some(sender), shared: Arc::default(), thread: None, open: Vec::new() };
        let mut seqs = 1..;
        while !journal.is_full() {
            journal.submit(batch(seqs.next().expect("it has no end"), 1));
        }
        journal.submit(batch(seqs.next().expect("it has no end"), 1));
        assert_eq!(batches.try_iter().count(), JOURNAL_BATCHES_MAX + 1, "nothing is lost");
        journal.shared.durable.store(2, Ordering::Release);
        assert!(matches!(journal.take_progress(), JournalProgress::Durable(WriteSeq(2))) && !journal.is_full());
    }

    #[test]
    fn a_clean_close_stores_the_commit_index() {
        let (place, node, storage) = (tempfile::tempdir().unwrap(), NodeId(1), StorageId(7));
        let member = Member { id: node, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
        let (config, settings) = (Config::of(vec![member], Vec::new()), Settings::default());
        let founding = Bootstrap { cluster_id: ClusterId(9), node, storage, config, settings, wall_ms: 1 };
        bootstrap::bootstrap(place.path(), &founding).unwrap();
        let options = JournalOptions { segment_size_bytes: 1 << 20, sync: SyncMode::Always, rules: Rules::sound() };
        let open = || Journal::open(&layout::data_dir(place.path()), options).unwrap();
        let (journal, found) = open();
        assert_eq!(found.commit_hint, Index(0));
        let shared = Shared { committed: AtomicU64::new(1), ..Shared::default() };
        let (sender, closed) = sync_channel(1);
        drop(sender);
        write_until_closed(journal, &closed, &shared).unwrap();
        assert_eq!(open().1.commit_hint, Index(1));
    }

    #[test]
    fn a_group_takes_all_waiting_batches_up_to_a_size() {
        let large = GROUP_BYTES_MAX / 2;
        for (bytes, taken) in [([1; 4], 4), ([large; 4], 2), ([2 * large; 4], 1)] {
            let (sender, batches) = sync_channel(4);
            for (seq, bytes) in (2..).zip(&bytes[1..]) {
                sender.try_send(batch(seq, *bytes)).expect("there is room");
            }
            let mut group = Vec::new();
            gather(&mut group, batch(1, bytes[0]), &batches);
            assert_eq!(group.len(), taken, "of {bytes:?}");
        }
    }
}
