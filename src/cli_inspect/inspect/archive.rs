//! Describes the archive of a continuous backup, and its objects, as far as that is possible without the key.
//!
//! The names of objects say which entries and times they cover, and the name of their folder says whose they are.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::ArchiveError;
use raftctl_archive::rules::names::Name;
use raftctl_archive::seal;
use raftctl_inspect::entry::time_text;
use raftctl_inspect::identify::{Finding, LAST_ENTRIES};
use raftctl_inspect::last_entries::LastEntries;
use raftctl_kv::codec::{RECORD_HEADER_BYTES, RecordHeader};
use raftctl_raft::{ClusterId, Index};
use raftctl_storage::disk::{Disk as _, RealDisk, read_whole};

pub(super) const FOLDER: &str = "archive";
pub(super) const OBJECT: &str = "archive-object";

/// Largest object that is read. Those that a node writes have a few MiB.
const OBJECT_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Bytes at the start of an object that say whether it is encrypted.
const START_BYTES: usize = 16;

/// Describes an object or the folder of one cluster; none if `path` is something else.
pub(super) fn identify(path: &Path) -> io::Result<Option<Finding>> {
    if path.is_dir() { folder(path) } else { object(path) }
}

/// The directory with the objects of `path`, if it has the name that commands need.
pub(super) fn folder_above(path: &Path) -> Option<PathBuf> {
    let typed = path.parent().map(Path::to_path_buf).filter(|parent| parent.file_name().is_some());
    let parent = typed.or_else(|| Some(fs::canonicalize(path).ok()?.parent()?.to_path_buf()))?;
    folder_name(&parent).map(|_| parent)
}

fn folder_name(path: &Path) -> Option<FolderName> {
    FolderName::parse(std::path::absolute(path).ok()?.file_name()?.to_str()?)
}

fn with_owner(finding: Finding, owner: Option<&FolderName>) -> Finding {
    finding
        .fact("cluster", owner.map(|owner| owner.cluster.clone()))
        .fact("cluster_id", owner.map(|owner| owner.id.to_string()))
}

fn folder(path: &Path) -> io::Result<Option<Finding>> {
    let Some(owner) = folder_name(path) else { return Ok(None) };
    let mut objects = 0_u64;
    let mut oldest_snapshot = None;
    let mut newest = None;
    let mut is_encrypted = None;
    for file in fs::read_dir(path)? {
        let file = file?;
        let Some(name) = Name::parse(&file.file_name().to_string_lossy()) else { continue };
        objects += 1;
        if is_encrypted.is_none() {
            is_encrypted = encryption_of(&file.path())?;
        }
        if let Name::Part(snapshot, _) = name {
            oldest_snapshot = Some(snapshot.last.min(oldest_snapshot.unwrap_or(u64::MAX)));
        }
        newest = newest.max(time_of(name).map(|time_ms| (name.last(), time_ms)));
    }
    let finding = with_owner(Finding::new(path, FOLDER, "the archive of a continuous backup"), Some(&owner))
        .fact("objects", objects)
        .fact("encrypted", is_encrypted)
        .fact("first", oldest_snapshot)
        .fact("last", newest.map(|(last, _)| last))
        .fact("last_time", newest.and_then(|(_, time_ms)| time_text(time_ms)))
        .unchecked("only the names of its objects were read");
    Ok((objects > 0).then_some(finding))
}

/// The time in the name of an object with entries; none if it has none, or the leader did not know one.
fn time_of(name: Name) -> Option<u64> {
    let time_ms = match name {
        Name::Log(log) => log.until_ms,
        Name::Part(snapshot, _) => snapshot.since_ms,
        Name::Head | Name::Split(_) | Name::Untrusted(_) => 0,
    };
    (time_ms > 0).then_some(time_ms)
}

/// Whether an object is encrypted; none if the file is no object.
fn encryption_of(path: &Path) -> io::Result<Option<bool>> {
    let mut start = [0; START_BYTES];
    let length = RealDisk.open(path)?.read_at(&mut start, 0)?;
    Ok(seal::is_encrypted(&start[..length]))
}

fn object(path: &Path) -> io::Result<Option<Finding>> {
    let name = path.file_name().and_then(|name| Name::parse(name.to_str()?));
    let owner = folder_above(path).and_then(|folder| folder_name(&folder));
    let is_encrypted = encryption_of(path)?;
    if is_encrypted.is_none() && (name.is_none() || owner.is_none()) {
        return Ok(None);
    }
    let file_bytes = RealDisk.open(path)?.length_bytes()?;
    let finding = with_owner(from_name(path, name), owner.as_ref())
        .fact("encrypted", is_encrypted)
        .fact("file_bytes", file_bytes);
    let damaged = |finding: Finding, cause: &str| finding.damaged(format!("{}: {cause}", path.display()));
    Ok(Some(match (is_encrypted, name, owner) {
        (None, ..) => damaged(finding, "it does not begin like an object"),
        _ if file_bytes > OBJECT_BYTES_MAX => damaged(finding, "it is larger than any object"),
        (Some(true), Some(Name::Log(log)), _) if file_bytes != seal::encrypted_bytes(log.bytes) => {
            damaged(finding, "it does not have the length that its name states")
        }
        (Some(true), ..) => finding.unchecked("it is encrypted"),
        (Some(false), Some(name), Some(owner)) => with_content(finding, owner.id, name, file_bytes)?,
        (Some(false), ..) => finding.unchecked("its checksum needs the original names of the file and its folder"),
    }))
}

fn from_name(path: &Path, name: Option<Name>) -> Finding {
    let about = match name {
        None => "an object of an archive".to_owned(),
        Some(Name::Head) => "the head of an archive, which lists the states that can be restored".to_owned(),
        Some(Name::Log(_)) => "committed entries in an archive".to_owned(),
        Some(Name::Part(snapshot, part)) => {
            format!("part {} of {} of a snapshot in an archive", part + 1, snapshot.parts)
        }
        Some(Name::Untrusted(_)) => "a note in an archive that an outvoted node has uploaded a snapshot".to_owned(),
        Some(Name::Split(_)) => "a note in an archive that a leader has found a fork in it".to_owned(),
    };
    let first = match name {
        Some(Name::Log(log)) => Some(log.first),
        Some(Name::Part(..)) => Some(1),
        _ => None,
    };
    Finding::new(path, OBJECT, about)
        .fact("first", first)
        .fact("last", first.and(name).map(|name| name.last()))
        .fact("last_time", name.and_then(time_of).and_then(time_text))
}

/// Checks an object that is not encrypted, and adds its last entries.
fn with_content(finding: Finding, cluster: ClusterId, name: Name, file_bytes: u64) -> io::Result<Finding> {
    let object = read_whole(&RealDisk, &finding.path, usize::try_from(file_bytes).unwrap_or(0))?;
    let mut content = match seal::open(None, cluster, name, object) {
        Ok(content) => Bytes::from(content),
        Err(ArchiveError::Newer(_)) => return Ok(finding.unchecked("a newer version of raftctl has written it")),
        Err(error) => return Ok(finding.damaged(error.to_string())),
    };
    let finding = finding.checked();
    let Name::Log(log) = name else { return Ok(finding) };
    let mut last_entries = LastEntries::default();
    while !content.is_empty() {
        let header = match RecordHeader::read(&content, Index(log.first)) {
            Ok(header) => header,
            Err(error) => return Ok(finding.damaged(format!("{name}: {error}"))),
        };
        last_entries.push(header, content.split_to(header.total_bytes()).slice(RECORD_HEADER_BYTES..));
    }
    Ok(finding.fact(LAST_ENTRIES, last_entries.to_json()))
}
