//! Shows a data directory as it was before its last repair, for reading only.
//!
//! A node that starts with a damaged log sets everything after the damage aside (`salvage`). If no leader repairs the
//! log, that part may have the only copy of acknowledged writes.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_raft::{Index, Term};

use crate::disk::{self, Disk, DiskFile, read_only};
use crate::layout;
use crate::reader;
use crate::salvage::{REST_OF_SEGMENT, repairs, rest_name, segments_in};
use crate::segment::{Cause, SegmentHeader};

/// Zeros that follow the set-aside part of a segment, at the least.
const ZEROS_BYTES: u64 = 4_096;

/// A disk on which the log of one data directory has its set-aside part again. Walk only the directory of its
/// segments: the other files describe the log after the repair.
#[derive(Debug)]
pub struct BeforeRepair {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    aside: PathBuf,
    /// Where each segment is now, by its name: in the log, among the kept logs, or set aside.
    segments: BTreeMap<String, PathBuf>,
    /// The segment that was cut, and its name.
    joined: Option<(String, Arc<Joined>)>,
}

/// The place from which on the log was written after the repair.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Cut {
    sequence: u64,
    offset: u64,
    first: Index,
}

/// A segment with the part that was cut off.
#[derive(Debug)]
struct Joined {
    front: Front,
    offset: u64,
    rest: Arc<dyn DiskFile>,
}

/// The part of a segment before the cut.
#[derive(Debug)]
enum Front {
    File(Arc<dyn DiskFile>),
    /// A snapshot has replaced the segment. This header and zeros take its place, so that a reader finds the records
    /// after the cut as it does after any damage.
    Removed(SegmentHeader),
}

impl BeforeRepair {
    /// None if nothing of this log was set aside.
    ///
    /// # Errors
    /// The set-aside parts cannot be read.
    pub fn of(disk: Arc<dyn Disk>, data_dir: &Path) -> io::Result<Option<BeforeRepair>> {
        let count = repairs(disk.as_ref(), data_dir)?;
        let numbered = |number: u32| layout::damaged_dir(data_dir).join(number.to_string());
        let unfinished = disk::temporary_name(&numbered(count + 1));
        let is_finished = !disk.exists(&unfinished)?;
        if is_finished && count == 0 {
            return Ok(None);
        }
        let aside = if is_finished { numbered(count) } else { unfinished };
        let moved = segments_in(disk.as_ref(), &aside)?;
        // An unfinished repair has overwritten nothing yet, and its copy of the rest may be incomplete.
        let cut = disk.list(&aside)?.iter().filter_map(|name| Cut::named(name)).min();
        let cut = cut.filter(|cut| is_finished || cut.offset == 0);
        let first_new = match &cut {
            Some(cut) => cut.sequence + u64::from(cut.offset > 0),
            None => moved.first().filter(|_| is_finished).map_or(u64::MAX, |(sequence, _)| *sequence),
        };
        let mut segments = BTreeMap::new();
        for place in [layout::kept_dir(data_dir), layout::log_dir(data_dir)] {
            let old = segments_in(disk.as_ref(), &place)?.into_iter().filter(|(sequence, _)| *sequence < first_new);
            segments.extend(old.map(|(_, name)| (name.clone(), place.join(name))));
        }
        for (_, name) in moved {
            segments.entry(name).or_insert_with_key(|name| aside.join(name));
        }
        let mut before = BeforeRepair { disk, data_dir: data_dir.into(), aside, segments, joined: None };
        if let Some(cut) = cut.filter(|cut| cut.offset > 0) {
            before.join(&cut)?;
        }
        Ok(Some(before).filter(|before| !before.segments.is_empty()))
    }

    /// Puts the segment that was cut together again.
    fn join(&mut self, cut: &Cut) -> io::Result<()> {
        let name = layout::segment_name(cut.sequence, cut.first);
        let front = match self.segments.get(&name) {
            Some(path) => Front::File(self.disk.open(path)?),
            None => {
                let log = reader::walk_directory(
                    self.disk.clone(),
                    &layout::log_dir(&self.data_dir),
                    reader::Known::default(),
                    None,
                )?;
                let Some(owner) = log.segments().next().map(|segment| segment.header) else { return Ok(()) };
                let (sequence, first) = (cut.sequence, cut.first);
                Front::Removed(SegmentHeader { sequence, first, term_before: Term(0), cause: Cause::Rolled, ..owner })
            }
        };
        let rest = self.aside.join(rest_name(&name, cut.offset));
        self.joined =
            Some((name.clone(), Arc::new(Joined { front, offset: cut.offset, rest: self.disk.open(&rest)? })));
        self.segments.insert(name, rest);
        Ok(())
    }

    /// The directory with the set-aside part.
    pub fn aside(&self) -> &Path {
        &self.aside
    }

    fn name_in_log<'a>(&self, path: &'a Path) -> Option<&'a str> {
        path.file_name()?.to_str().filter(|_| path.parent() == Some(&layout::log_dir(&self.data_dir)))
    }

    /// The hard state describes the log after the repair. Without `aside`, the repair before this one is the last.
    fn is_hidden(&self, path: &Path) -> bool {
        path == layout::hard_state_file(&self.data_dir) || path == self.aside
    }
}

impl Cut {
    fn named(name: &str) -> Option<Cut> {
        let (segment, offset) = name.split_once(REST_OF_SEGMENT)?;
        let (sequence, first) = layout::parse_segment_name(segment)?;
        Some(Cut { sequence, offset: offset.parse().ok()?, first })
    }
}

impl Disk for BeforeRepair {
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        if directory == layout::log_dir(&self.data_dir) {
            return Ok(self.segments.keys().cloned().collect());
        }
        let mut names = self.disk.list(directory)?;
        names.retain(|name| !self.is_hidden(&directory.join(name)));
        Ok(names)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        match (self.name_in_log(path), &self.joined) {
            (Some(name), Some((cut, joined))) if name == cut => Ok(joined.clone()),
            (Some(name), _) => self.disk.open(self.segments.get(name).ok_or(io::ErrorKind::NotFound)?),
            (None, _) if self.is_hidden(path) => Err(io::ErrorKind::NotFound.into()),
            (None, _) => self.disk.open(path),
        }
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        match self.name_in_log(path) {
            Some(name) => Ok(self.segments.contains_key(name)),
            None => Ok(!self.is_hidden(path) && self.disk.exists(path)?),
        }
    }

    fn is_read_only(&self) -> bool {
        true
    }
}

impl DiskFile for Joined {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let before_cut = usize::try_from(self.offset.saturating_sub(offset)).unwrap_or(usize::MAX).min(buffer.len());
        let (first, second) = buffer.split_at_mut(before_cut);
        let read = match &self.front {
            Front::File(file) => file.read_at(first, offset)?,
            Front::Removed(header) => {
                let mut header = header.encode().into_iter().skip(usize::try_from(offset).unwrap_or(usize::MAX));
                first.fill_with(|| header.next().unwrap_or(0));
                before_cut
            }
        };
        if read < before_cut {
            return Ok(read);
        }
        // The zeros at the end of the segment were not set aside, and its last record may end with some.
        let left = self.length_bytes()?.saturating_sub(offset.max(self.offset));
        let wanted = usize::try_from(left).unwrap_or(usize::MAX).min(second.len());
        second[..wanted].fill(0);
        self.rest.read_at(&mut second[..wanted], offset.saturating_sub(self.offset))?;
        Ok(read + wanted)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync(&self) -> io::Result<()> {
        read_only()
    }

    fn length_bytes(&self) -> io::Result<u64> {
        let file_bytes = match &self.front {
            Front::File(file) => file.length_bytes()?,
            Front::Removed(_) => 0,
        };
        Ok(file_bytes.max(self.offset + self.rest.length_bytes()? + ZEROS_BYTES))
    }
}
