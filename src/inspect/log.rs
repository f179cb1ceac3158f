//! A log to inspect: where it is, what the files beside it say, and the walk over its entries.
//!
//! A node may write to the log at the same time, and a half-written record looks damaged for a moment. So damage in the
//! directory of a running node counts only if a second walk finds it at the same place.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use raftctl_kv::codec::{Entry, EntryError, RECORD_HEADER_BYTES, RecordHeader, decode_entry};
use raftctl_raft::{ClusterId, HardState, Index, LogId, NodeId, StorageId, Term};
use raftctl_storage::before_repair::BeforeRepair;
use raftctl_storage::disk::{Disk, DiskFile, RealDisk};
use raftctl_storage::hard_state::{self, Inspection, Slot};
use raftctl_storage::layout;
use raftctl_storage::reader::{self, Damage, DamageKind, Item, Walk, WalkError};

use super::entry::{self, EntryView, Form, Place, Style, keys_of};
use super::etcd_member::EtcdMember;
use super::reader::{ALL, Event, Reader};
use super::unreadable::{drop_consequences, is_unreadable, refuse_forbidden};
use super::{export, patched};

/// Number of further walks that must find damage in the log of a running node before it counts.
const CONFIRMING_WALKS: usize = 3;

/// Maximum number of files in a snapshot directory that are examined; a node keeps two snapshots.
const SNAPSHOTS_MAX: usize = 1_000;

/// Called with the number of bytes that were read since the last call.
pub type Progress<'a> = dyn Fn(u64) + 'a;

/// One log, named by a node or by a path.
#[derive(Clone, Debug)]
pub struct Source {
    /// The node whose log it is; none when a path was given.
    pub node: Option<String>,
    /// A node's directory, a data directory, a directory of segments, a segment or an export.
    pub path: PathBuf,
    /// Disk on which the path is looked up: this machine's, or a bundle.
    disk: Arc<dyn Disk>,
    /// The member of etcd whose files are at the path, once that was looked up.
    etcd: OnceLock<Option<Arc<EtcdMember>>>,
    /// What readers have noticed and continued after. Clones share it.
    warnings: Arc<Mutex<BTreeSet<String>>>,
    /// Whether a walk also reads the kept segments before a missing one.
    crosses_gaps: bool,
    /// Other nodes of the cluster, which supply what is damaged here.
    others: Option<Arc<[Source]>>,
}

/// An entry as it lies in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredEntry {
    pub file: Arc<Path>,
    /// Position of the record in the file, in bytes.
    pub offset: u64,
    pub header: RecordHeader,
    pub payload: Bytes,
}

/// The entries of a log in order, and the damage between them.
#[derive(Debug)]
pub struct Entries(Reader, Arc<Path>);

/// A snapshot file as its name describes it; its content is unchecked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotName {
    pub path: PathBuf,
    /// The last entry that it covers.
    pub last: LogId,
}

/// A segment file as its name describes it; its content is unchecked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentName {
    pub path: PathBuf,
    pub sequence: u64,
    /// Index of the segment's first entry, even if that was never written.
    pub first: Index,
}

impl Source {
    /// The log at `path`: a node's directory, a data directory, a directory of segments or a segment.
    pub fn at(path: impl Into<PathBuf>) -> Source {
        Source::on(Arc::new(RealDisk), path)
    }

    /// The log at `path` of another disk, such as a bundle.
    pub fn on(disk: Arc<dyn Disk>, path: impl Into<PathBuf>) -> Source {
        let (etcd, warnings) = Default::default();
        Source { node: None, path: path.into(), disk, etcd, warnings, crosses_gaps: false, others: None }
    }

    /// The log of the node `name`.
    pub fn of_node(name: impl Into<String>, path: impl Into<PathBuf>) -> Source {
        Source { node: Some(name.into()), ..Source::at(path) }
    }

    /// The same log with the kept entries that lie before a missing segment, for a listing.
    #[must_use]
    pub fn across_gaps(self) -> Source {
        Source { crosses_gaps: true, ..self }
    }

    pub fn crosses_gaps(&self) -> bool {
        self.crosses_gaps
    }

    /// The same log of a stopped node, whose damaged entries and snapshots are read from `others`.
    #[must_use]
    pub fn patched_from(self, others: Vec<Source>) -> Source {
        Source { others: Some(others.into()), ..self }
    }

    /// The snapshots of the nodes that it is patched from.
    pub(super) fn snapshots_of_others(&self) -> Vec<SnapshotName> {
        let mut found: Vec<_> =
            self.others.iter().flat_map(|others| others.iter()).flat_map(Source::snapshots).collect();
        found.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.last));
        found
    }

    /// The disk that holds its files.
    pub fn disk(&self) -> &dyn Disk {
        self.disk.as_ref()
    }

    pub(super) fn shared_disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// The member of etcd whose log this is; none for a node of raftctl.
    pub(super) fn etcd(&self) -> Option<&Arc<EtcdMember>> {
        self.etcd.get_or_init(|| EtcdMember::find(&self.disk, &self.path).map(Arc::new)).as_ref()
    }

    /// Sentences about what readers have skipped or doubted since the last call, such as a damaged snapshot.
    pub fn take_warnings(&self) -> Vec<String> {
        std::mem::take(&mut *self.warnings.lock().expect("no holder of the lock panics")).into_iter().collect()
    }

    pub(super) fn warn(&self, warning: String) {
        self.warnings.lock().expect("no holder of the lock panics").insert(warning);
    }

    /// Whether etcd has written the log.
    pub fn is_of_etcd(&self) -> bool {
        self.etcd().is_some()
    }

    /// Whether the log is the output of `log export`.
    pub fn is_export(&self) -> bool {
        export::walk(&self.disk, &self.path).is_some()
    }

    /// Name of the log in messages: the node's, or else the path.
    pub fn name(&self) -> String {
        self.node.clone().unwrap_or_else(|| self.path.display().to_string())
    }

    /// Everything in the log: segments, records, markers and damage.
    ///
    /// # Errors
    /// There is no log, or its directory cannot be read.
    pub fn walk(&self) -> Result<Walk, WalkError> {
        if let Some(member) = self.etcd() {
            return Ok(member.walk());
        }
        let walk = match reader::walk_on(self.disk.clone(), &self.path) {
            Err(error @ WalkError::NotALog { .. }) => return export::walk(&self.disk, &self.path).ok_or(error),
            walk if self.crosses_gaps => walk?.across_gaps(),
            walk => walk?,
        };
        Ok(match &self.others {
            Some(others) => patched::walk(self, walk, others.clone()),
            None => walk,
        })
    }

    /// The items of a `Reader`, reporting the bytes read to `progress`. What the node removes or replaces meanwhile
    /// becomes a warning: see `take_warnings`.
    pub fn watched<'a>(&self, progress: &'a Progress<'a>) -> Result<impl Iterator<Item = Item> + use<'a>, WalkError> {
        self.watched_from(Index(0), progress)
    }

    pub(super) fn watched_from<'a>(
        &self,
        first: Index,
        progress: &'a Progress<'a>,
    ) -> Result<impl Iterator<Item = Item> + use<'a>, WalkError> {
        let source = self.clone();
        let items = Reader::open(self, first..=*ALL.end())?.filter_map(move |event| {
            let change = match event {
                Event::Item(item) => return Some(item),
                Event::Gap(gap) if gap.is_removed || source.is_of_etcd() => gap.to_string(),
                Event::Truncated { first, last, .. } => {
                    format!("entries {first}..{last} were replaced, and read again")
                }
                // Damage is an item, and an installed snapshot matters only if it leaves a gap.
                Event::Gap(_) | Event::Installed(_) => return None,
            };
            source.warn(format!("{}: {change}", source.name()));
            None
        });
        Ok(items.inspect(meter(progress)))
    }

    /// The entries that were not replaced, in order, and the damage between them.
    ///
    /// # Errors
    /// There is no log, or its directory cannot be read.
    pub fn entries(&self) -> Result<Entries, WalkError> {
        Ok(Entries(Reader::open(self, ALL)?, self.path.as_path().into()))
    }

    /// Length of all its segments, and so the most that a whole walk reads.
    pub fn length_bytes(&self) -> u64 {
        self.walk().map_or(0, |walk| walk.segments().map(|segment| segment.length_bytes).sum())
    }

    /// Length of the snapshots beside it.
    pub fn snapshot_bytes(&self) -> u64 {
        self.snapshots().iter().map(|snapshot| self.file_bytes(&snapshot.path)).sum()
    }

    /// Length of one of its files; zero if that cannot be read.
    pub(super) fn file_bytes(&self, path: &Path) -> u64 {
        self.disk.open(path).and_then(|file| file.length_bytes()).unwrap_or(0)
    }

    /// The data directory that the log belongs to, if it can be found.
    pub fn data_dir(&self) -> Option<PathBuf> {
        let has = |path: PathBuf| self.disk.exists(&path).unwrap_or(false);
        let above = self.path.ancestors().skip(1).take(2).map(Path::to_path_buf);
        let mut places = [self.path.join("data"), self.path.clone()].into_iter().chain(above);
        // The hard state may be lost, but not every directory named `log` is that of a node.
        let has_segments = |place: &Path| {
            let names = self.disk.list(&layout::log_dir(place)).unwrap_or_default();
            names.iter().any(|name| layout::parse_segment_name(name).is_some())
        };
        places.find(|place| has(layout::log_dir(place)) && (has(layout::hard_state_file(place)) || has_segments(place)))
    }

    /// The log of the data directory, if this is only a part of it, such as a segment.
    pub(super) fn whole_log(&self) -> Option<Source> {
        let data =
            self.data_dir().filter(|data| !data.starts_with(&self.path) && layout::log_dir(data) != self.path)?;
        let path = if data.as_os_str().is_empty() { ".".into() } else { data };
        (!self.is_of_etcd() && !self.is_export()).then(|| Source { path, ..self.clone() })
    }

    /// Opens a segment that a reader has found, even if the node has moved it to `kept` since.
    ///
    /// # Errors
    /// The node has removed it, or it cannot be read.
    pub fn open_segment(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.open(path).or_else(|error| match (error.kind(), self.data_dir(), path.file_name()) {
            (io::ErrorKind::NotFound, Some(data), Some(name)) => self.disk.open(&layout::kept_dir(&data).join(name)),
            _ => Err(error),
        })
    }

    /// The settings of the node; none if they are not beside the log.
    pub fn settings(&self) -> Option<layout::NodeFile> {
        layout::NodeFile::read_on(self.disk(), self.data_dir()?.parent()?).ok()
    }

    /// The name of the cluster in the settings of the node.
    pub fn cluster_name(&self) -> Option<String> {
        Some(self.settings()?.cluster)
    }

    /// Whether `redact` has written this log. Then it has the keys and indexes of the node's log, but other checksums
    /// and values.
    pub fn is_redacted(&self) -> bool {
        let name = self.path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        let of_segment = layout::parse_segment_name(&name).and_then(|_| self.path.parent()).map(Path::to_path_buf);
        let mut places = [self.path.join("data"), self.path.clone()].into_iter().chain(of_segment);
        places.any(|place| self.disk.exists(&layout::redacted_file(&place)).unwrap_or(false))
    }

    /// Whether the log is in a bundle, where nothing changes.
    pub fn is_bundled(&self) -> bool {
        self.disk.is_read_only()
    }

    /// Whether the node of this log is running now.
    pub fn is_running(&self) -> bool {
        // The text of a path such as `.` does not name the directories above.
        let path = std::path::absolute(&self.path).unwrap_or_else(|_| self.path.clone());
        let data = if self.is_bundled() { None } else { Source { path, ..self.clone() }.data_dir() };
        let Some(data) = data else { return false };
        // If the data directory is a link, the node's directory is above the link. After `..`, only the disk knows it.
        let above = [data.parent().map(Path::to_path_buf), Some(data.join(".."))];
        above.iter().flatten().any(|node| layout::node_process(node).is_some())
    }

    /// Term, vote and the rest of the hard state; none if it is missing or cannot be trusted.
    pub fn hard_state(&self) -> Option<Slot> {
        if let Some(member) = self.etcd() {
            let facts = member.log_facts();
            let vote = Some(NodeId(facts.vote)).filter(|vote| vote.0 > 0);
            return (facts.term > 0).then_some(Slot {
                cluster_id: ClusterId(facts.cluster.into()),
                node: NodeId(facts.node),
                storage: StorageId(0),
                counter: 0,
                hard_state: HardState { term: Term(facts.term), vote },
                commit_hint: Index(facts.commit),
                clean_end: None,
            });
        }
        self.slots()?.choose().ok().map(|chosen| chosen.slot)
    }

    fn slots(&self) -> Option<Inspection> {
        hard_state::inspect_on(self.disk(), &layout::hard_state_file(&self.data_dir()?)).ok()
    }

    /// Whether the node may hold less than it has acknowledged, and so grants no votes (R64).
    pub fn is_recovering(&self) -> bool {
        let note = self.data_dir().map(|data| layout::recovering_file(&data));
        note.is_some_and(|note| self.disk.exists(&note).unwrap_or(false))
    }

    /// The log with the part that the node has set aside because of damage, until a leader has repaired the log.
    /// Called on the result, it gives the log before the repair before that.
    ///
    /// # Errors
    /// The set-aside parts cannot be listed.
    pub fn before_repair(&self) -> Result<Option<Source>, WalkError> {
        let Some(data) = self.data_dir().filter(|_| self.is_recovering()) else { return Ok(None) };
        let unread = |source| WalkError::Io { path: layout::damaged_dir(&data), source };
        Ok(BeforeRepair::of(self.disk.clone(), &data).map_err(unread)?.map(|disk| {
            let directory = data.parent().unwrap_or(&data);
            let aside = disk.aside().strip_prefix(directory).unwrap_or(disk.aside());
            let node = Some(format!("{} (with {})", directory.display(), aside.display()));
            Source { node, ..Source::on(Arc::new(disk), layout::log_dir(&data)) }
        }))
    }

    /// This log, and then the log as it was before each repair, for as long as no leader has completed them.
    ///
    /// # Errors
    /// The set-aside parts cannot be read.
    pub fn with_unrepaired(&self) -> Result<Vec<Source>, WalkError> {
        let (mut logs, mut next) = (Vec::new(), Some(self.clone()));
        while let Some(log) = next {
            next = log.before_repair()?;
            logs.push(log);
        }
        Ok(logs)
    }

    /// The log with the part in this `data/damaged/N`; none for other paths, or after the log was repaired.
    pub fn with_part_at(aside: &Path) -> Option<Source> {
        let data = aside.parent()?.parent().filter(|data| aside.starts_with(layout::damaged_dir(data)))?;
        let mut before = std::iter::successors(Some(Source::at(data)), |log| log.before_repair().ok()?).skip(1);
        // Each of these logs hides the part that it has joined.
        before.find(|log| log.disk.exists(aside).is_ok_and(|exists| !exists))
    }

    /// Whether the node has found out that this directory is an outdated copy (E0611).
    pub fn is_outdated(&self) -> bool {
        self.has_note(layout::outdated_file)
    }

    /// Whether the node has found writes in its own archive that it lacks. Such nodes elect none of themselves.
    pub fn is_behind_archive(&self) -> bool {
        self.has_note(layout::behind_archive_file)
    }

    /// Whether a recovery has replaced the cluster of this directory (E0610).
    pub fn is_superseded(&self) -> bool {
        self.has_note(layout::superseded_file)
    }

    fn has_note(&self, file_in: fn(&Path) -> PathBuf) -> bool {
        let note = self.data_dir().and_then(|data| Some(file_in(data.parent()?)));
        note.is_some_and(|note| self.disk.exists(&note).unwrap_or(false))
    }

    /// The snapshots beside the log, and those that are kept for users, the newest first.
    pub fn snapshots(&self) -> Vec<SnapshotName> {
        if let Some(member) = self.etcd() {
            let found = member.database().map(|(path, last)| SnapshotName { path: path.to_path_buf(), last });
            return found.into_iter().collect();
        }
        let Some(data) = self.data_dir() else { return Vec::new() };
        let in_folder = |folder: PathBuf| {
            let names = self.disk.list(&folder).unwrap_or_default();
            let named = move |name: String| {
                let last = layout::parse_snapshot_name(&name)?;
                Some(SnapshotName { path: folder.join(name), last })
            };
            names.into_iter().filter_map(named).take(SNAPSHOTS_MAX)
        };
        let mut found: Vec<SnapshotName> =
            in_folder(layout::snapshot_dir(&data)).chain(in_folder(layout::kept_dir(&data))).collect();
        found.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.last));
        found.dedup_by_key(|snapshot| snapshot.last);
        found
    }

    /// The segments of the data directory by their names, the oldest first, including those whose entries were all
    /// replaced. This only lists a directory, while `walk` reads headers.
    pub fn segment_names(&self) -> Vec<SegmentName> {
        let Some(folder) = self.data_dir().map(|data| layout::log_dir(&data)) else { return Vec::new() };
        let names = self.disk.list(&folder).unwrap_or_default();
        let named = |name: String| {
            let (sequence, first) = layout::parse_segment_name(&name)?;
            Some(SegmentName { path: folder.join(name), sequence, first })
        };
        let mut found: Vec<SegmentName> = names.into_iter().filter_map(named).collect();
        found.sort_by_key(|segment| segment.sequence);
        found
    }

    /// The commit index in the hard state; zero if it cannot be read.
    pub fn commit_in_hard_state(&self) -> Index {
        if let Some(member) = self.etcd() {
            return Index(member.log_facts().commit);
        }
        self.slots()
            .iter()
            .flat_map(|found| &found.slots)
            .flatten()
            .map(|slot| slot.commit_hint)
            .max()
            .unwrap_or_default()
    }

    /// The last entry that is committed according to the hard state or a snapshot beside the log; zero if neither says
    /// so.
    pub fn commit_beside(&self) -> Index {
        let snapshots = self.snapshots().into_iter().map(|snapshot| snapshot.last.index);
        snapshots.max().unwrap_or_default().max(self.commit_in_hard_state())
    }

    /// The last entry that is committed according to the hard state, the snapshots and the newest segment.
    pub fn newest_commit(&self) -> Index {
        self.newest_commit_in_log().max(self.commit_beside())
    }

    /// The last entry that is committed according to the hard state and the newest segment.
    pub(super) fn newest_commit_in_log(&self) -> Index {
        if self.is_of_etcd() {
            return self.commit_in_hard_state();
        }
        let newest = self.walk().ok().map(|walk| walk.starting_at(Index(u64::MAX)));
        let hints = newest.into_iter().flatten().filter_map(|item| match item {
            Item::Marker { marker, .. } => Some(marker.commit_hint),
            _ => None,
        });
        hints.max().unwrap_or_default().max(self.commit_in_hard_state())
    }

    /// Removes the damage from `found` that a running node has caused only by writing there during the walk, and the
    /// gaps that a failed read has left.
    ///
    /// # Errors
    /// The log is not there any more, or this user may not read one of its files.
    pub fn confirm(&self, mut found: Vec<Damage>) -> Result<Vec<Damage>, WalkError> {
        // A rescue of etcd goes on without such files, and lists them in its report.
        if !self.is_of_etcd() {
            refuse_forbidden(self.disk(), &found)?;
        }
        for _ in 0..CONFIRMING_WALKS {
            if found.is_empty() || !self.is_running() {
                break;
            }
            let again: Vec<Damage> = self.entries()?.filter_map(Result::err).collect();
            found.retain(|one| {
                // The segment may be in `kept` by now.
                let is_same =
                    |other: &Damage| (other.file.file_name(), other.offset) == (one.file.file_name(), one.offset);
                // The caller lacks the entries of a failed read, even if the next read succeeds.
                again.iter().any(is_same) || is_unreadable(one) && self.disk.exists(&one.file).unwrap_or(true)
            });
        }
        drop_consequences(&mut found);
        Ok(found)
    }
}

/// Reports to `progress` how far the walk has come in its files. The reports add up to at most their length.
pub fn watch<'a>(walk: Walk, progress: &'a Progress<'a>) -> impl Iterator<Item = Item> + use<'a> {
    walk.inspect(meter(progress))
}

/// `watch` as a function to call with each item.
pub fn meter<'a>(progress: &'a Progress<'a>) -> impl FnMut(&Item) + use<'a> {
    let mut file_bytes = 0;
    let mut position = 0;
    move |item| match item {
        Item::Segment(segment) => {
            progress(file_bytes - position);
            (file_bytes, position) = (segment.length_bytes, 0);
        }
        Item::Record { offset, header, .. } => {
            let end = (offset + header.total_bytes() as u64).clamp(position, file_bytes);
            progress(end - position);
            position = end;
        }
        _ => {}
    }
}

/// Two sources are equal if node and path are; the disk does not count.
impl PartialEq for Source {
    fn eq(&self, other: &Source) -> bool {
        (&self.node, &self.path) == (&other.node, &other.path)
    }
}

impl Iterator for Entries {
    type Item = Result<StoredEntry, Damage>;

    fn next(&mut self) -> Option<Result<StoredEntry, Damage>> {
        self.0.find_map(|event| match event {
            Event::Item(Item::Record { file, offset, header, payload }) => {
                Some(Ok(StoredEntry { file, offset, header, payload }))
            }
            Event::Item(Item::Damage(damage)) => Some(Err(damage)),
            Event::Gap(gap) if gap.is_removed => Some(Err(Damage {
                file: self.1.clone(),
                offset: 0,
                kind: DamageKind::Unreadable,
                explanation: gap.to_string(),
            })),
            _ => None,
        })
    }
}

impl StoredEntry {
    /// The decoded entry.
    ///
    /// # Errors
    /// The payload is of a kind or a version that this program does not know.
    pub fn decode(&self) -> Result<Entry, EntryError> {
        decode_entry(self.header.kind, &self.payload)
    }

    /// The keys that the entry may change, each once; none unless it is a write.
    pub fn keys(&self) -> Vec<Vec<u8>> {
        keys_of(self.header.kind, &self.payload)
    }

    /// The entry as `raftctl log show -o json` prints it; `shorten` cuts long keys and values in its line of text.
    pub fn view(&self, node: Option<&str>, shorten: bool) -> EntryView {
        // The strict conversion is several times as fast.
        let file = self.file.to_str().map_or_else(|| self.file.to_string_lossy(), Into::into);
        EntryView::new(&self.header, &self.payload, Place { node, file: &file, offset: self.offset }, shorten)
    }

    /// The entry in one line for people.
    pub fn text(&self, shorten: bool) -> String {
        entry::text(&self.header, &self.payload, Style { shorten, form: Form::Line })
    }

    /// `text` for a table that has the kind of the entry in another column.
    pub fn text_beside_kind(&self, shorten: bool) -> String {
        entry::text(&self.header, &self.payload, Style { shorten, form: Form::BesideKind })
    }
}

/// Reads one entry at the place where a walk found it; `near` is an index of the same segment.
///
/// # Errors
/// It is not there any more, or cannot be read.
pub fn read_entry(file: &dyn DiskFile, path: &Arc<Path>, offset: u64, near: Index) -> io::Result<StoredEntry> {
    let mut head = [0; RECORD_HEADER_BYTES];
    file.read_at(&mut head, offset)?;
    let length = RecordHeader::peek(&head, near).map_err(io::Error::other)?.total_bytes();
    let mut record = vec![0; length];
    file.read_at(&mut record, offset)?;
    let header = RecordHeader::read(&record, near).map_err(io::Error::other)?;
    let payload = Bytes::from(record).slice(RECORD_HEADER_BYTES..);
    Ok(StoredEntry { file: path.clone(), offset, header, payload })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_running_node_is_recognised_by_every_path_to_its_log() {
        let folder = tempfile::tempdir().unwrap();
        let data = layout::data_dir(folder.path());
        let log = layout::log_dir(&data);
        fs::create_dir_all(&log).unwrap();
        fs::write(layout::hard_state_file(&data), "").unwrap();
        let paths = [folder.path().to_path_buf(), data, log.clone(), log.join("..")];
        assert!(paths.iter().all(|path| !Source::at(path).is_running()));
        layout::RunFile::of_this_process("2026-11-24T20:40:00Z".to_owned()).unwrap().write(folder.path()).unwrap();
        let _lock = fs::File::create(layout::lock_file(&paths[1])).unwrap();
        for path in paths {
            assert!(Source::at(&path).is_running(), "{}", path.display());
        }
    }
}
