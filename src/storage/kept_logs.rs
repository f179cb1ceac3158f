//! Older logs and snapshots that Raft needs no more, kept for users who go back to an earlier moment.
//!
//! What a compaction would remove from `log` and `snapshots` moves to `kept` instead, and the oldest files there are
//! removed once all of them take more than a limit. So a node neither reads nor writes more than without them: it only
//! looks at their headers after a compaction. When the disk gets full, all of them go first. Snapshots that lie close
//! together, as those of backups do, are thinned out before any history is removed (`retention`).
//!
//! Keeping files is a convenience. If one cannot be moved, it is removed, as without this module, and the node goes on.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use raftctl_kv::api::OldestState;
use raftctl_raft::{Index, LogId};

use crate::disk::{self, Disk};
use crate::layout;
use crate::reader::{self, Item};
use crate::retention::{self, ReplayStart};
use crate::{snapshot, snapshot_file};

/// Maximum number of files that are removed at a time: removing takes time, and commits wait for it.
const REMOVALS_MAX: usize = 2;

/// Maximum number of kept files: a start lists them all.
const FILES_MAX: usize = 4_096;

/// Room on the disk, besides what the node needs, without which nothing is kept.
const ROOM_BYTES: u64 = 64 << 20;

/// The earliest state that the files of a node show, for the code that reports it.
pub type SharedOldestState = Arc<Mutex<Option<OldestState>>>;

/// The oldest segment of the log itself.
#[derive(Clone, Debug)]
pub(crate) struct LogBegin {
    pub(crate) path: Arc<Path>,
    pub(crate) sequence: u64,
    pub(crate) first: Index,
}

#[derive(Debug)]
pub(crate) struct KeptLogs {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    bytes_max: u64,
    /// Segments before this one belong to a log that a snapshot has replaced.
    replaced_before: u64,
    /// By their sequence numbers.
    segments: BTreeMap<u64, KeptFile<Index>>,
    snapshots: VecDeque<KeptFile<LogId>>,
    /// Position of each snapshot in the log, in bytes, so that its header is read only once.
    log_bytes: BTreeMap<LogId, u64>,
    /// Size of all of them.
    bytes: u64,
    /// Whether files have come since the last look for those that are of no use.
    has_new: bool,
    oldest: SharedOldestState,
}

/// A kept file. `N`: the first entry of a segment, or the last one of a snapshot.
#[derive(Clone, Debug)]
struct KeptFile<N> {
    entry: N,
    path: PathBuf,
    bytes: u64,
}

impl KeptLogs {
    /// Lists what is kept already. `replaced_before`: see the field.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        data_dir: &Path,
        bytes_max: u64,
        replaced_before: u64,
    ) -> io::Result<KeptLogs> {
        let mut kept = KeptLogs {
            disk,
            data_dir: data_dir.to_path_buf(),
            bytes_max,
            replaced_before,
            segments: BTreeMap::new(),
            snapshots: VecDeque::new(),
            log_bytes: BTreeMap::new(),
            bytes: 0,
            has_new: true,
            oldest: Arc::default(),
        };
        let place = layout::kept_dir(data_dir);
        if kept.disk.exists(&place)? {
            for name in kept.disk.list(&place)? {
                let path = place.join(name);
                let bytes = kept.disk.open(&path)?.length_bytes()?;
                kept.note(path, bytes);
            }
        }
        Ok(kept)
    }

    pub(crate) fn oldest(&self) -> SharedOldestState {
        self.oldest.clone()
    }

    /// Takes a file that the node needs no more: keeps it, or removes it.
    pub(crate) fn take(&mut self, path: &Path) -> io::Result<()> {
        self.has_new = true;
        match self.keep(path) {
            Ok(true) => Ok(()),
            Ok(false) | Err(_) => self.disk.remove_later(path),
        }
    }

    fn keep(&mut self, path: &Path) -> io::Result<bool> {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        let is_replaced =
            layout::parse_segment_name(&name).is_some_and(|(sequence, _)| sequence < self.replaced_before);
        if self.bytes_max == 0 || is_replaced {
            return Ok(false);
        }
        let place = layout::kept_dir(&self.data_dir);
        if !self.disk.exists(&place)? {
            self.disk.create_directory(&place)?;
        }
        let bytes = self.disk.open(path)?.length_bytes()?;
        let to = place.join(name);
        self.disk.rename(path, &to)?;
        self.note(to, bytes);
        Ok(true)
    }

    fn note(&mut self, path: PathBuf, bytes: u64) {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        if let Some((sequence, entry)) = layout::parse_segment_name(&name) {
            self.segments.insert(sequence, KeptFile { entry, path, bytes });
        } else if let Some(entry) = layout::parse_snapshot_name(&name) {
            self.snapshots.retain(|snapshot| snapshot.entry != entry);
            self.snapshots.push_back(KeptFile { entry, path, bytes });
            self.snapshots.make_contiguous().sort_by_key(|snapshot| snapshot.entry);
        }
        self.count_bytes();
    }

    fn count_bytes(&mut self) {
        let snapshots = self.snapshots.iter().map(|file| file.bytes);
        self.bytes = self.segments.values().map(|file| file.bytes).chain(snapshots).sum();
    }

    /// The segments before this one do not lead to it, because a snapshot has replaced the log, or one is damaged.
    pub(crate) fn begin_again(&mut self, sequence: u64) {
        self.replaced_before = self.replaced_before.max(sequence);
        self.has_new = true;
    }

    /// Notes that the file of this snapshot was removed.
    pub(crate) fn forget_snapshot(&mut self, last: LogId) {
        self.snapshots.retain(|file| file.entry != last);
        self.has_new = true;
        self.count_bytes();
    }

    /// Whether `trim` has something to remove.
    pub(crate) fn has_surplus(&self, is_disk_tight: bool) -> bool {
        self.has_new || self.is_too_large(is_disk_tight)
    }

    fn is_too_large(&self, is_disk_tight: bool) -> bool {
        let files = self.segments.len() + self.snapshots.len();
        files > 0 && (is_disk_tight || self.bytes > self.bytes_max || files > FILES_MAX)
    }

    /// Removes a few of the files that are too many or of no use, the oldest first.
    pub(crate) fn trim(&mut self, log: &LogBegin, is_disk_tight: bool) -> io::Result<()> {
        for _ in 0..REMOVALS_MAX {
            let (base, starts) = (self.base(log)?, self.replay_starts(log)?);
            let surplus = self.useless(log, base).or_else(|| self.redundant(&starts));
            let Some(path) = surplus.or_else(|| self.next_to_go(is_disk_tight)) else {
                self.has_new = false;
                let oldest = oldest_state(&self.disk, &self.data_dir);
                *self.oldest.lock().expect("no holder of the lock panics") = oldest;
                return Ok(());
            };
            match self.disk.remove_later(&path) {
                // A user has removed it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            }
            self.segments.retain(|_, file| file.path != path);
            self.snapshots.retain(|file| file.path != path);
            self.has_new = true;
            self.count_bytes();
        }
        Ok(())
    }

    /// The first entry that is left.
    fn first(&self, log: &LogBegin) -> Index {
        self.segments.values().next().map_or(log.first, |oldest| oldest.entry)
    }

    /// The oldest snapshot that the kept entries continue. None if they begin with the first one of all.
    fn base(&self, log: &LogBegin) -> io::Result<Option<LogId>> {
        let first = self.first(log);
        if first <= Index(1) {
            return Ok(None);
        }
        let own = snapshot::list(self.disk.as_ref(), &layout::snapshot_dir(&self.data_dir))?.into_iter();
        Ok(own.chain(self.snapshots.iter().map(|file| file.entry)).filter(|last| last.index.next() >= first).min())
    }

    /// The states that the entries continue, the oldest first. A snapshot whose header cannot be read is not among them.
    fn replay_starts(&mut self, log: &LogBegin) -> io::Result<Vec<ReplayStart>> {
        let (first, place) = (self.first(log), layout::snapshot_dir(&self.data_dir));
        let own = snapshot::list(self.disk.as_ref(), &place)?;
        let own = own.into_iter().map(|last| (last, place.join(layout::snapshot_name(last)), None));
        let kept = self.snapshots.iter().map(|file| (file.entry, file.path.clone(), Some(file.bytes)));
        let mut starts = Vec::from_iter((first <= Index(1)).then(ReplayStart::default));
        for (last, path, kept_bytes) in own.chain(kept).filter(|(last, ..)| last.index.next() >= first) {
            let read = || Some(snapshot_file::read_head_on(self.disk.as_ref(), &path).ok()?.1.log_bytes);
            let log_bytes = self.log_bytes.get(&last).copied().or_else(read);
            starts.extend(log_bytes.map(|log_bytes| ReplayStart { last, log_bytes, kept_bytes }));
        }
        starts.sort();
        self.log_bytes = starts.iter().map(|start| (start.last, start.log_bytes)).collect();
        Ok(starts)
    }

    fn redundant(&self, starts: &[ReplayStart]) -> Option<PathBuf> {
        let last = retention::redundant(starts, self.is_too_large(false).then_some(self.bytes_max))?;
        self.snapshots.iter().find(|file| file.entry == last).map(|file| file.path.clone())
    }

    /// A file from which no state can be found: one of a replaced log, one before a missing segment, or one before the
    /// oldest snapshot.
    fn useless(&self, log: &LogBegin, base: Option<LogId>) -> Option<PathBuf> {
        let (oldest, file) = self.segments.iter().next().unzip();
        if let (Some(oldest), Some(file)) = (oldest, file) {
            let next = self.segments.range(oldest + 1..).next();
            let next = next.map_or(log.first, |(_, file)| file.entry);
            let is_before_base = base.is_some_and(|base| next <= base.index.next());
            let is_before_gap = oldest + self.segments.len() as u64 != log.sequence;
            if *oldest < self.replaced_before || is_before_gap || is_before_base {
                return Some(file.path.clone());
            }
        }
        let first = self.first(log);
        self.snapshots.front().filter(|file| file.entry.index.next() < first).map(|file| file.path.clone())
    }

    fn next_to_go(&self, is_disk_tight: bool) -> Option<PathBuf> {
        let segment = self.segments.values().next().map(|file| &file.path);
        let oldest = segment.or_else(|| self.snapshots.front().map(|file| &file.path));
        oldest.filter(|_| self.is_too_large(is_disk_tight)).cloned()
    }
}

/// The oldest state that the files of a node lead to, as the reader of restores sees them. Its time is one from which on
/// there is no doubt: when the snapshot was written, or the first entry. None if the files cannot be read.
pub fn oldest_state(disk: &Arc<dyn Disk>, data_dir: &Path) -> Option<OldestState> {
    let mut walk = reader::walk_on(disk.clone(), data_dir).ok()?;
    let first = walk.first_index()?;
    if first <= Index(1) {
        let time = |item| if let Item::Record { header, .. } = item { Some(header.wall_ms) } else { None };
        return Some(OldestState { index: Index(1), wall_ms: walk.find_map(time)? });
    }
    let in_place = |place: PathBuf| {
        let names = disk.list(&place).unwrap_or_default().into_iter();
        names.filter_map(move |name| Some((layout::parse_snapshot_name(&name)?, place.join(name))))
    };
    let snapshots = in_place(layout::snapshot_dir(data_dir)).chain(in_place(layout::kept_dir(data_dir)));
    let (base, path) = snapshots.filter(|(last, _)| last.index.next() >= first).min()?;
    let written = disk::changed_at(&path).ok()?.duration_since(UNIX_EPOCH).ok()?;
    Some(OldestState { index: base.index, wall_ms: u64::try_from(written.as_millis()).ok()? })
}

/// Whether the disk has too little room to keep anything.
pub(crate) fn is_tight(room: Option<&Arc<super::disk_space::DiskSpace>>) -> bool {
    room.is_some_and(|room| room.is_tight_for(ROOM_BYTES))
}
