//! Reads the files of a running node again, as a start would.
//!
//! The node writes, moves and removes files meanwhile. So damage counts only if a second reading finds it at the same
//! place. `rules` decides when to check and what to repair, and `slow_disk` reads past the cache at the caller's pace.

#[cfg(test)]
mod damage_tests;
pub mod rules;
mod slow_disk;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_raft::{Index, LogId};

use self::rules::{Cursor, Part};
pub use self::slow_disk::Pace;
use self::slow_disk::SlowDisk;
use crate::disk::{self, Disk};
use crate::layout::{self, NodeFile, files};
use crate::reader::{self, Item, Known};
use crate::snapshot_file::{Scan, SnapshotError};
use crate::{check_record, hard_state, in_use, snapshot, starts, witness_seen};

/// Maximum number of damaged files of which a copy is kept, and the size of each copy.
const EVIDENCE_FILES_MAX: usize = 2;
const EVIDENCE_BYTES_MAX: u64 = 64 << 20;

/// Maximum number of readings. Damage can move, as when the node writes behind a lost end of its log.
const READINGS_MAX: usize = 3;

const EVIDENCE_ENDING: &str = ".damaged";

/// The first damage in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub part: Part,
    pub file: PathBuf,
    pub offset: u64,
    pub explanation: String,
}

impl Finding {
    pub fn new(part: Part, file: PathBuf, explanation: impl ToString) -> Finding {
        Finding { part, file, offset: 0, explanation: explanation.to_string() }
    }

    /// A file keeps its name when it moves to the kept logs.
    fn is_same_place(&self, other: &Finding) -> bool {
        self.file.file_name() == other.file.file_name() && self.offset == other.offset
    }
}

/// The files of one node.
pub struct FileCheck {
    disk: Arc<SlowDisk>,
    dir: PathBuf,
    data_dir: PathBuf,
}

impl FileCheck {
    pub fn new(disk: Arc<dyn Disk>, dir: &Path, pace: Pace) -> FileCheck {
        let data_dir = layout::data_dir(dir);
        FileCheck { disk: Arc::new(SlowDisk::new(disk, &data_dir, pace)), dir: dir.to_owned(), data_dir }
    }

    /// Checks the small files, and the others from `cursor` on. `advance` gets each cursor before which all is intact.
    /// The node has synced its log up to the committed entry `durable`. `others` checks the files that only the caller
    /// understands.
    ///
    /// # Errors
    /// A file cannot be read for a reason that says nothing about its content, such as a permission.
    pub fn run(
        &self,
        mut cursor: Cursor,
        durable: Index,
        advance: &mut dyn FnMut(Cursor),
        others: &dyn Fn(&dyn Disk) -> Vec<Finding>,
    ) -> io::Result<Vec<Finding>> {
        let mut read = || {
            let mut found = self.small_files();
            found.extend(others(self.disk.as_ref()));
            let snapshots = self.snapshots(&mut cursor, advance);
            let log = self.log(&mut cursor, durable, advance);
            self.disk.take_failure()?;
            io::Result::Ok([found, snapshots?, log?].concat())
        };
        let mut earlier: Vec<Finding> = Vec::new();
        for _ in 0..READINGS_MAX {
            let is_repeated = |finding: &Finding| earlier.iter().any(|other| finding.is_same_place(other));
            let (repeated, new): (Vec<Finding>, Vec<Finding>) = read()?.into_iter().partition(is_repeated);
            if !repeated.is_empty() || new.is_empty() {
                return Ok(repeated);
            }
            earlier = new;
        }
        Ok(Vec::new())
    }

    /// Checks one snapshot.
    ///
    /// # Errors
    /// It is missing or damaged.
    pub fn snapshot(&self, last: LogId) -> Result<(), SnapshotError> {
        let mut scan = Scan::open(self.disk.as_ref(), &self.snapshot_path(last))?;
        scan.overview(&|_| {}).map(drop)
    }

    /// Checks `data/checks`.
    ///
    /// # Errors
    /// It cannot be read, or is damaged.
    pub fn record(&self) -> io::Result<()> {
        check_record::read(self.disk.as_ref(), &self.data_dir).map(drop)
    }

    fn snapshot_path(&self, last: LogId) -> PathBuf {
        self.disk.locate(&layout::snapshot_dir(&self.data_dir).join(layout::snapshot_name(last)))
    }

    fn small_files(&self) -> Vec<Finding> {
        let disk = self.disk.as_ref();
        let data = &self.data_dir;
        let other = |file: PathBuf, error: &dyn ToString| Finding::new(Part::Other, file, error.to_string());
        let found = [
            self.hard_state().err().map(|cause| Finding::new(Part::HardState, layout::hard_state_file(data), cause)),
            starts::read(disk, data).err().map(|error| Finding::new(Part::Starts, layout::starts_file(data), error)),
            witness_seen::read(disk, data).err().map(|error| other(layout::witness_file(data), &error)),
            self.record().err().map(|error| Finding::new(Part::Record, check_record::path(data), error)),
            NodeFile::read_on(disk, &self.dir).err().map(|error| other(files::SETTINGS.path_in(&self.dir), &error)),
        ];
        found.into_iter().flatten().collect()
    }

    fn hard_state(&self) -> Result<(), String> {
        let slots = hard_state::inspect_on(self.disk.as_ref(), &layout::hard_state_file(&self.data_dir));
        let chosen = slots.map_err(|error| error.to_string())?.choose().map_err(|damage| damage.explanation)?;
        chosen.damaged_slot.map_or(Ok(()), |slot| Err(format!("slot {slot} has a wrong checksum")))
    }

    fn snapshots(&self, cursor: &mut Cursor, advance: &mut dyn FnMut(Cursor)) -> io::Result<Vec<Finding>> {
        let mut all = snapshot::list(self.disk.as_ref(), &layout::snapshot_dir(&self.data_dir))?;
        all.extend(snapshot::list(self.disk.as_ref(), &layout::kept_dir(&self.data_dir))?);
        all.retain(|last| last.index > cursor.snapshot);
        all.sort_by_key(|last| last.index);
        let mut found = Vec::new();
        for last in all {
            let finding = |cause: String| Finding::new(Part::Snapshot(last), self.snapshot_path(last), cause);
            match self.snapshot(last) {
                Ok(()) | Err(SnapshotError::Version(_)) => {}
                Err(SnapshotError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => {}
                Err(SnapshotError::Io { source, .. }) if !disk::is_medium_error(&source) => return Err(source),
                Err(SnapshotError::Damaged(damage)) => {
                    found.push(Finding { offset: damage.offset, ..finding(damage.explanation) });
                }
                Err(SnapshotError::Image { source, .. }) => found.push(finding(source.to_string())),
                Err(error) => found.push(finding(error.to_string())),
            }
            if found.is_empty() {
                cursor.snapshot = last.index;
                advance(*cursor);
            }
        }
        Ok(found)
    }

    /// The end of the newest snapshot, by its name. Damage of a snapshot is a finding of its own, and no reason to
    /// discard a segment.
    fn covered(&self) -> io::Result<Index> {
        let snapshots = snapshot::list(self.disk.as_ref(), &layout::snapshot_dir(&self.data_dir))?;
        Ok(snapshots.last().map(|last| last.index).unwrap_or_default())
    }

    fn log(&self, cursor: &mut Cursor, durable: Index, advance: &mut dyn FnMut(Cursor)) -> io::Result<Vec<Finding>> {
        let log_dir = layout::log_dir(&self.data_dir);
        let covered = Some(self.covered()?);
        let keeps_room = in_use::keeps_room(self.disk.as_ref(), &self.data_dir)?;
        let known = Known { covered, keeps_room, with_kept: true, ..Known::default() };
        let mut found: Vec<Finding> = Vec::new();
        let (mut last, mut newest) = (Index(0), None);
        for item in reader::walk_directory(self.disk.clone(), &log_dir, known, None)?.starting_at(cursor.entry) {
            match item {
                Item::Segment(segment) if found.is_empty() => {
                    last = segment.header.first.prev();
                    // The next walk begins with the segment before this one, so that it checks the link between them.
                    cursor.entry = cursor.entry.max(last);
                    advance(*cursor);
                    newest = Some(segment);
                }
                Item::Record { header, .. } => last = header.id.index,
                Item::Damage(damage) => {
                    self.disk.take_failure()?;
                    let file = self.disk.locate(&damage.file);
                    let name = file.file_name().and_then(|name| layout::parse_segment_name(name.to_str()?));
                    let part = name.map_or(Part::Other, |(sequence, _)| Part::Segment(sequence));
                    if self.disk.exists(&file)? && found.iter().all(|finding| finding.part != part) {
                        found.push(Finding { part, file, offset: damage.offset, explanation: damage.explanation });
                    }
                }
                _ => {}
            }
        }
        // Writes that the disk has dropped leave zeros, which look like the end of the log.
        if found.is_empty() && last < durable && self.covered()? < durable {
            let cause = format!("the log ends with entry {last}, but the node has written entries up to {durable}");
            found.push(match newest {
                Some(segment) => {
                    Finding::new(Part::Segment(segment.header.sequence), self.disk.locate(&segment.file), cause)
                }
                None => Finding::new(Part::Other, log_dir, cause),
            });
        }
        Ok(found)
    }

    /// Copies the first damaged files to `data/evidence`, in place of earlier copies. Of a large file, it copies the part
    /// with the damage.
    ///
    /// # Errors
    /// The disk has failed, or has little room.
    pub fn keep_evidence(&self, findings: &[Finding]) -> io::Result<()> {
        let disk = self.disk.inner();
        // The other files stay where they are, and may hold private keys.
        let is_copied = |finding: &&Finding| {
            finding.part != Part::Other && disk.exists(&self.disk.locate(&finding.file)).unwrap_or(true)
        };
        let copied: Vec<&Finding> = findings.iter().filter(is_copied).take(EVIDENCE_FILES_MAX).collect();
        if copied.is_empty() {
            return Ok(());
        }
        let folder = files::EVIDENCE.path_in(&self.data_dir);
        disk.create_directory(&folder)?;
        for name in disk.list(&folder)?.iter().filter(|name| name.ends_with(EVIDENCE_ENDING)) {
            disk.remove(&folder.join(name))?;
        }
        for finding in copied {
            if disk.free_bytes(&folder)? < 8 * EVIDENCE_BYTES_MAX {
                return Err(io::ErrorKind::StorageFull.into());
            }
            let file = self.disk.open(&finding.file)?;
            let start = finding.offset - finding.offset % EVIDENCE_BYTES_MAX;
            let name = finding.file.file_name().unwrap_or_default().display();
            let copy = disk.create(&folder.join(format!("{name}.from-{start}{EVIDENCE_ENDING}")))?;
            let mut buffer = vec![0; 1 << 20];
            for at in (start..file.length_bytes()?.min(start + EVIDENCE_BYTES_MAX)).step_by(buffer.len()) {
                let length = disk::read_past_errors(file.as_ref(), &mut buffer, at, &mut Vec::new())?;
                copy.write_at(&buffer[..length], at - start)?;
                copy.sync()?;
            }
        }
        Ok(())
    }
}
