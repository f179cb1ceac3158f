//! Repairs a damaged log: keeps the intact entries before the first damage. The node gets the rest from its peers (R63,
//! R64).
//!
//! Promises: no readable byte is lost. Everything after the intact part moves to `data/damaged/N/`, with zeros in place
//! of blocks that the disk cannot read, and is reported. Before anything moves, the file `data/recovering` notes that
//! this node may hold less than it has acknowledged. It stays until consensus ends the recovery, so a crash on the way
//! changes nothing. The commit index comes from the markers in the kept part, not from the hard state. A lost segment
//! may have replaced the last entries of the kept part, and the commit index in the hard state may count the
//! replacements. A snapshot that ends after the kept part holds only committed entries, and takes its place.
//!
//! The header of the first segment says nothing that is not known otherwise, and is written again. If nothing of the log
//! can be kept, it begins again after the newest intact snapshot.
//!
//! Still refused: a hard state that is lost or contradicts the log (R65), another version, a log without its first
//! configuration, a node without other voters, and a disk that was damaged too often.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::codec::Settings;
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_raft::{Config, Index, NodeId, Term};

use crate::bootstrap::{self, Bootstrap};
use crate::disk::{self, Disk, DiskFile, RealDisk};
use crate::hard_state::Chosen;
use crate::layout;
use crate::reader::{self, Damage, DamageKind, Item, Known};
use crate::recovery::{Base, Candidates, Note, OpenError, Survey};
use crate::scanner;
use crate::segment::{Cause, HeaderError, SEGMENT_HEADER_BYTES, SegmentHeader};
use crate::snapshot::SnapshotStore;
use crate::snapshot_file::Loaded;

/// Maximum number of times that parts of a log are set aside; a disk that needs it more often is not to be trusted.
const REPAIRS_MAX: u32 = 16;

/// Stands between the name of a segment and an offset in the name of the part that was set aside.
pub(crate) const REST_OF_SEGMENT: &str = ".from-byte-";

/// Bytes copied at once.
const COPY_CHUNK_BYTES: usize = 1024 * 1024;

/// Reads the intact part of a damaged log; changes nothing.
///
/// # Errors
/// The log cannot be read, or holds something of another version; nothing has changed.
pub(crate) fn intact_part(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    chosen: &Chosen,
    candidates: Candidates,
) -> Result<Survey, OpenError> {
    let log_dir = layout::log_dir(data_dir);
    let mut survey = Survey::new(chosen, Index(0), candidates);
    let known = Known { covered: Some(survey.candidates.covered()), ..Known::default() };
    let walk = reader::walk_directory(disk, &log_dir, known, None)
        .map_err(|source| OpenError::Io { path: log_dir, source })?;
    // Damage that concerns whole segments is reported before the first of them is read.
    let mut first_bad = u64::MAX;
    let mut is_reading = false;
    let mut continued = None;
    for item in walk {
        match item {
            Item::Damage(found) if !is_reading => {
                first_bad = first_bad.min(sequence_of(&found.file).unwrap_or(u64::MAX));
                continue;
            }
            Item::Damage(_) | Item::TornTail { .. } => break,
            Item::Dead { .. } => continue,
            Item::Segment(ref segment) if segment.header.sequence >= first_bad => break,
            Item::Marker { ref marker, .. } => continued = marker.continued.then_some(marker.offset),
            Item::Segment(_) | Item::Record { .. } => continued = None,
        }
        is_reading = true;
        match survey.take(item) {
            Ok(()) => {}
            Err(OpenError::Damaged(_)) => break,
            Err(error) => return Err(error),
        }
    }
    survey.publish();
    // This marker says that the log continues in another segment, which is missing or about to be set aside.
    if let (Some(newest), Some(offset)) = (&mut survey.newest, continued) {
        newest.end = newest.end.min(offset);
    }
    Ok(survey)
}

/// Writes the header of the first segment again if it is damaged. Everything in it is known: the hard state says whose
/// directory it is, and nothing is before the first entry. Whether the entries after it are intact is checked as
/// always. Returns what was wrong.
///
/// # Errors
/// The disk failed.
pub(crate) fn restore_first_header(disk: &dyn Disk, data_dir: &Path, chosen: &Chosen) -> io::Result<Option<Note>> {
    let header = SegmentHeader {
        cluster_id: chosen.slot.cluster_id,
        node: chosen.slot.node,
        storage: chosen.slot.storage,
        sequence: 1,
        first: Index(1),
        term_before: Term(0),
        link: LINK_ORIGIN,
        cause: Cause::Founded,
    };
    let path = layout::log_dir(data_dir).join(layout::segment_name(header.sequence, header.first));
    if !disk.exists(&path)? {
        return Ok(None);
    }
    let file = disk.open(&path)?;
    let mut block = vec![0; SEGMENT_HEADER_BYTES];
    let mut unreadable = Vec::new();
    let length = disk::read_past_errors(file.as_ref(), &mut block, 0, &mut unreadable)?;
    let error = match SegmentHeader::decode(&block[..length]) {
        Ok(_) | Err(HeaderError::Version { .. }) => return Ok(None),
        Err(error) => error,
    };
    // Without entries there is nothing to restore.
    if scanner::used_bytes(file.as_ref(), SEGMENT_HEADER_BYTES as u64)? == 0 {
        return Ok(None);
    }
    let file = disk.open_for_writing(&path)?;
    file.write_at(&header.encode(), 0)?;
    file.sync()?;
    Ok(Some(Note::HeaderRestored { damage: Damage::new(&path, 0, DamageKind::Header, error.to_string()) }))
}

/// Sets the whole log aside and begins another one after the newest intact snapshot, like a node that has just
/// installed it. To be called if nothing of the log can be used. `damage` is the reason. Returns what was moved.
///
/// # Errors
/// There is no such snapshot, or no other node has the rest, and nothing has changed; or the disk failed.
pub(crate) fn begin_after_snapshot(
    disk: &dyn Disk,
    data_dir: &Path,
    chosen: &Chosen,
    snapshots: &SnapshotStore,
    damage: &Damage,
) -> Result<Vec<Note>, OpenError> {
    let slot = &chosen.slot;
    let failed = |source| failed(data_dir, source);
    let newest = snapshots.list().map_err(failed)?.into_iter().rev();
    let mut intact =
        newest.filter(|last| last.term <= slot.hard_state.term).filter_map(|last| snapshots.load(last).ok());
    let Some(Loaded { meta, .. }) = intact.next().filter(|loaded| has_peers(&loaded.meta.config, slot.node)) else {
        return Err(damage.clone().into());
    };
    if repairs(disk, data_dir).map_err(failed)? >= REPAIRS_MAX {
        return Err(damage.clone().into());
    }
    let new = Bootstrap {
        cluster_id: slot.cluster_id,
        node: slot.node,
        storage: slot.storage,
        config: Config::default(),
        settings: Settings::default(),
        wall_ms: 0,
    };
    let begin = || {
        // The new log is numbered after the kept segments, which stay until the repair has ended.
        let last_kept = segments_in(disk, &layout::kept_dir(data_dir))?.last().map_or(0, |(sequence, _)| *sequence);
        let (header, log) = bootstrap::continuing(&new, last_kept + 1, meta.last, meta.link);
        let new_name = layout::segment_name(header.sequence, header.first);
        begin_recovery_on(disk, data_dir, &damage.to_string())?;
        let aside = next_aside(disk, data_dir)?;
        disk.create_directory(&disk::temporary_name(&aside))?;
        let mut notes = Vec::new();
        let log_dir = layout::log_dir(data_dir);
        for (_, name) in segments_in(disk, &log_dir)? {
            notes.extend(set_file_aside(disk, &log_dir.join(name), &aside)?);
        }
        // This empty file says that no byte of the new segment belongs to the old log.
        disk.create(&disk::temporary_name(&aside).join(rest_name(&new_name, 0)))?;
        disk.sync_directory(&disk::temporary_name(&aside))?;
        disk.sync_directory(&layout::damaged_dir(data_dir))?;
        disk::replace(disk, &log_dir.join(new_name), &log)?;
        Ok(notes)
    };
    begin().map_err(failed)
}

/// Moves everything after the intact part out of the log, and notes what it was. `damage` is the reason.
///
/// # Errors
/// Peers cannot repair the log, and nothing has changed; or the disk failed while parts were being moved.
pub(crate) fn set_aside(
    disk: &dyn Disk,
    data_dir: &Path,
    survey: &mut Survey,
    base: &Base,
    damage: Damage,
) -> Result<(), OpenError> {
    let of_snapshot = match base {
        Base::None => None,
        Base::Installed(loaded) | Base::Waiting(loaded) => Some(&loaded.meta),
    };
    let of_log = survey.entries.configs.last().map(|(_, config)| config);
    let config = match base {
        Base::Waiting(loaded) => Some(&loaded.meta.config),
        Base::None | Base::Installed(_) => of_log.or(of_snapshot.map(|meta| &meta.config)),
    };
    let has_peers = config.is_some_and(|config| has_peers(config, survey.meta.node));
    if !has_peers || survey.newest.is_none() {
        return Err(damage.into());
    }
    if repairs(disk, data_dir).map_err(|source| failed(data_dir, source))? >= REPAIRS_MAX {
        return Err(damage.into());
    }
    let last = match base {
        Base::Waiting(loaded) => loaded.meta.last,
        Base::None | Base::Installed(_) => survey.tip.id,
    };
    survey.notes.push(Note::Salvaged { damage, last });
    let notes = move_damaged_part(disk, data_dir, survey).map_err(|source| failed(data_dir, source))?;
    survey.notes.extend(notes);
    Ok(())
}

/// Whether other nodes vote, and so have what this one has lost.
fn has_peers(config: &Config, own: NodeId) -> bool {
    config.voters.iter().chain(&config.outgoing).any(|id| *id != own)
}

/// Notes in the directory that this node may hold less than it has acknowledged, and why. The note stays until
/// `layout::end_recovery` removes it (R64, R120).
///
/// # Errors
/// The note could not be made durable.
pub fn begin_recovery(data_dir: &Path, why: &str) -> io::Result<()> {
    begin_recovery_on(&RealDisk, data_dir, why)
}

/// `begin_recovery` on any disk.
///
/// # Errors
/// As there.
pub fn begin_recovery_on(disk: &dyn Disk, data_dir: &Path, why: &str) -> io::Result<()> {
    disk::replace(disk, &layout::recovering_file(data_dir), format!("{why}\n").as_bytes())
}

fn move_damaged_part(disk: &dyn Disk, data_dir: &Path, survey: &Survey) -> io::Result<Vec<Note>> {
    let reason: Vec<String> = survey.notes.iter().map(Note::to_string).collect();
    begin_recovery_on(disk, data_dir, &reason.join("\n"))?;
    let aside = next_aside(disk, data_dir)?;
    let unfinished = disk::temporary_name(&aside);
    disk.create_directory(&unfinished)?;
    let mut notes = Vec::new();
    let newest = survey.newest.as_ref().expect("a log with a configuration has a segment");
    let kept: &Path = &newest.item.file;
    let file = disk.open(kept)?;
    let length_bytes = scanner::used_bytes(file.as_ref(), newest.end)?;
    // The file is made even if it is empty, because its name says where the log was cut.
    let name = rest_name(&name_of(kept), newest.end);
    let unreadable = copy(file.as_ref(), newest.end, length_bytes, disk.create(&unfinished.join(&name))?.as_ref())?;
    if length_bytes > 0 {
        let (file, to) = (newest.item.file.clone(), aside.join(name));
        notes.extend(unreadable.into_iter().map(|range| Note::unreadable(&file, range)));
        notes.push(Note::SetAside { file, offset: newest.end, length_bytes, to });
    }
    let log_dir = layout::log_dir(data_dir);
    for (sequence, name) in segments_in(disk, &log_dir)? {
        if sequence > newest.item.header.sequence {
            notes.extend(set_file_aside(disk, &log_dir.join(&name), &aside)?);
        }
    }
    disk.sync_directory(&unfinished)?;
    disk.sync_directory(&layout::damaged_dir(data_dir))?;
    disk.sync_directory(&log_dir)?;
    disk.sync_directory(data_dir)?;
    Ok(notes)
}

/// Gives the directory with the parts that were set aside its final name. A start that was interrupted before this is
/// not counted as a repair, and the next start continues in the same directory.
pub(crate) fn finish(disk: &dyn Disk, data_dir: &Path) -> io::Result<()> {
    let aside = next_aside(disk, data_dir)?;
    let unfinished = disk::temporary_name(&aside);
    if disk.exists(&unfinished)? {
        disk.rename(&unfinished, &aside)?;
        disk.sync_directory(&layout::damaged_dir(data_dir))?;
    }
    Ok(())
}

/// The directory for the parts that the next repair sets aside.
fn next_aside(disk: &dyn Disk, data_dir: &Path) -> io::Result<PathBuf> {
    Ok(layout::damaged_dir(data_dir).join((repairs(disk, data_dir)? + 1).to_string()))
}

/// Number of times that parts of this log were set aside.
pub(crate) fn repairs(disk: &dyn Disk, data_dir: &Path) -> io::Result<u32> {
    let dir = layout::damaged_dir(data_dir);
    if !disk.exists(&dir)? {
        return Ok(0);
    }
    Ok(disk.list(&dir)?.iter().filter_map(|name| name.parse().ok()).max().unwrap_or(0))
}

/// Moves a whole segment into the directory that will be called `aside`.
fn set_file_aside(disk: &dyn Disk, file: &Path, aside: &Path) -> io::Result<Vec<Note>> {
    let (file, name): (Arc<Path>, _) = (Arc::from(file), name_of(file));
    let length_bytes = disk.open(&file)?.length_bytes()?;
    let unreadable = move_file(disk, &file, &disk::temporary_name(aside).join(&name))?;
    let mut notes: Vec<Note> = unreadable.into_iter().map(|range| Note::unreadable(&file, range)).collect();
    notes.push(Note::SetAside { file, offset: 0, length_bytes, to: aside.join(name) });
    Ok(notes)
}

/// Moves a file, even to another file system. Returns the ranges that could not be read.
fn move_file(disk: &dyn Disk, from: &Path, to: &Path) -> io::Result<Vec<Range<u64>>> {
    match disk.rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {}
        renamed => return renamed.map(|()| Vec::new()),
    }
    let file = disk.open(from)?;
    let unreadable = copy(file.as_ref(), 0, file.length_bytes()?, disk.create(to)?.as_ref())?;
    disk.sync_directory(disk::parent(to))?;
    disk.remove(from)?;
    Ok(unreadable)
}

/// Copies a part of a file to the start of another one. Blocks that cannot be read become zeros; returns their ranges.
fn copy(from: &dyn DiskFile, start: u64, length_bytes: u64, to: &dyn DiskFile) -> io::Result<Vec<Range<u64>>> {
    let mut unreadable = Vec::new();
    let mut copied = 0;
    while copied < length_bytes {
        let length = usize::try_from(length_bytes - copied).unwrap_or(usize::MAX).min(COPY_CHUNK_BYTES);
        let mut bytes = vec![0; length];
        let read = disk::read_past_errors(from, &mut bytes, start + copied, &mut unreadable)?;
        if read == 0 {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the segment became shorter while it was copied"));
        }
        to.write_at(&bytes[..read], copied)?;
        copied += read as u64;
    }
    to.sync()?;
    Ok(unreadable)
}

/// Name of the file with the bytes of a segment from `offset` on.
pub(crate) fn rest_name(segment: &str, offset: u64) -> String {
    format!("{segment}{REST_OF_SEGMENT}{offset}")
}

/// Sequence numbers and names of the segments in a directory, the oldest first. Empty if there is no such directory.
pub(crate) fn segments_in(disk: &dyn Disk, directory: &Path) -> io::Result<Vec<(u64, String)>> {
    let names = if disk.exists(directory)? { disk.list(directory)? } else { Vec::new() };
    Ok(names.into_iter().filter_map(|name| Some((layout::parse_segment_name(&name)?.0, name))).collect())
}

fn sequence_of(file: &Path) -> Option<u64> {
    layout::parse_segment_name(&name_of(file)).map(|(sequence, _)| sequence)
}

fn name_of(file: &Path) -> String {
    file.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
}

fn failed(path: &Path, source: io::Error) -> OpenError {
    let path: PathBuf = path.to_path_buf();
    OpenError::Io { path, source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_of_any_length_is_copied_whole() {
        let folder = tempfile::tempdir().unwrap();
        let content: Vec<u8> = (0..2 * COPY_CHUNK_BYTES + 9).map(|at| (at % 251) as u8).collect();
        let from = RealDisk.create(&folder.path().join("from")).unwrap();
        from.write_at(&content, 0).unwrap();
        for length in [1, COPY_CHUNK_BYTES + 1, content.len() - 5] {
            let path = folder.path().join(length.to_string());
            copy(from.as_ref(), 5, length as u64, RealDisk.create(&path).unwrap().as_ref()).unwrap();
            assert!(std::fs::read(path).unwrap() == content[5..5 + length], "{length} bytes");
        }
    }

    #[test]
    fn a_node_recovers_from_the_note_on_until_it_holds_everything_again() {
        let folder = tempfile::tempdir().unwrap();
        let note = layout::recovering_file(folder.path());
        begin_recovery(folder.path(), "the disk was replaced").unwrap();
        assert_eq!(std::fs::read_to_string(&note).unwrap(), "the disk was replaced\n");
        (0..2).for_each(|_| layout::end_recovery(folder.path()).unwrap());
        assert!(!note.exists());
    }
}
