//! Describes the directory of a member of etcd for people, and checks the files beside its log.

use std::io;
use std::path::Path;
use std::sync::Arc;

use prost::encoding::decode_varint;
use raftctl_kv::codec::etcd_log::{Field, Fields, crc32c};
use raftctl_raft::{LogId, NodeId};
use raftctl_storage::disk::Disk;
use raftctl_storage::reader::{Damage, DamageKind};
use serde_json::{Value, json};

use super::super::entry::ConfigView;
use super::super::etcd_backup::NO_CHECKSUM;
use super::super::identify::{Finding, LogOverview};
use super::super::unreadable::{is_unreadable, kind_of_problem};
use super::request::{bytes_at, number_at};
use super::{EtcdMember, last_entry_of_snapshot};

/// Largest `*.snap` file that is read. It has the store of etcd 2, which is small today.
const SNAPSHOT_BYTES_MAX: u64 = 1 << 30;

const WRONG_CHECKSUM: &str = "its checksum does not match";

const ABOUT_SNAPSHOT: &str = "names the last entry of a snapshot; the keys are in the database";

/// A file beside the log that was checked.
pub struct CheckedFile<'a> {
    pub path: &'a Path,
    pub last: LogId,
    pub file_bytes: u64,
    /// The newest revision in a database.
    pub revision: Option<u64>,
    pub damage: Option<Damage>,
}

impl EtcdMember {
    /// Checks the databases and the snapshots.
    pub(in super::super) fn check_files(&self) -> Vec<CheckedFile<'_>> {
        let newest = self.database();
        let mut checked = Vec::new();
        for path in &self.databases {
            let last = newest.filter(|(newest, _)| newest == path).map_or(LogId::ZERO, |(_, last)| last);
            checked.push(self.checked(path, last, self.read_database(path, |file| file.check()).map(Some)));
        }
        for (last, path) in &self.snapshots {
            let problem = self.read_snapshot(path).err().or_else(|| self.lacks_database(*last));
            checked.push(self.checked(path, *last, problem.map_or(Ok(None), Err)));
        }
        checked
    }

    /// The damage that a data directory has if it has no database.
    pub(in super::super) fn missing_database(&self) -> Option<Damage> {
        let place = self.database_place.as_deref().filter(|_| self.databases.is_empty())?;
        let explanation = "there is no database".to_owned();
        Some(Damage { file: Arc::from(place), offset: 0, kind: DamageKind::Missing, explanation })
    }

    fn checked<'a>(&self, path: &'a Path, last: LogId, found: Result<Option<u64>, String>) -> CheckedFile<'a> {
        let file_bytes = self.disk.open(path).and_then(|file| file.length_bytes()).unwrap_or(0);
        let (revision, problem) = match found {
            Ok(revision) => (revision, None),
            Err(problem) => (None, Some(problem)),
        };
        let of_file = |explanation| Damage {
            file: Arc::from(path),
            offset: 0,
            kind: kind_of_problem(self.disk.as_ref(), path),
            explanation,
        };
        CheckedFile { path, last, file_bytes, revision, damage: problem.map(of_file) }
    }

    /// The content of a `*.snap` file, which is its field 2. Field 1 has the checksum.
    pub(super) fn read_snapshot(&self, path: &Path) -> Result<Vec<u8>, String> {
        let bytes = read_snapshot_file(self.disk.as_ref(), path).map_err(|error| error.to_string())?;
        content_of_snapshot(&bytes).map(<[u8]>::to_vec).ok_or_else(|| WRONG_CHECKSUM.to_owned())
    }

    /// Why etcd would not start with its newest snapshot: the database is older, and the one received with the snapshot
    /// is missing.
    fn lacks_database(&self, last: LogId) -> Option<String> {
        let is_newest = self.snapshots.last().is_some_and(|(newest, _)| *newest == last);
        let applied = self.database().map_or(LogId::ZERO, |(_, applied)| applied);
        (is_newest && applied.index < last.index).then(|| {
            format!(
                "its state is missing: the database ends with entry {}, and there is no {:016x}.snap.db",
                applied.index, last.index.0
            )
        })
    }

    pub(in super::super) fn has_log(&self) -> bool {
        !self.logs.is_empty()
    }

    /// What `inspect` says about a single log file.
    pub(in super::super) fn describe_log(&self, log: &LogOverview) -> Finding {
        let path = self.logs.first().map_or(Path::new(""), |file| &file.path);
        log.describe_with_entries(self.identity(Finding::new(path, "etcd-log", "part of the log of an etcd member")))
    }

    /// What `inspect` says about the directory at `path`.
    pub(in super::super) fn describe(&self, path: &Path, log: &LogOverview) -> Finding {
        let mut finding = self.identity(Finding::new(path, "etcd-member", "an etcd member"));
        let applied = self.database().map_or(Value::Null, |(_, last)| json!(last.index.0));
        finding = finding.fact("applied", applied);
        let stored = self.state_facts().roster().unless_stale().config().map(|config| ConfigView::new(&config));
        let before_log = || self.config().map(|(_, config)| ConfigView::new(&config));
        if let Some(config) = stored.or_else(|| log.config.clone()).or_else(before_log) {
            finding = finding.fact("members", json!(config.members));
        }
        if let Some(version) = &self.state_facts().storage_version {
            finding = finding.fact("storage_version", version.clone());
        }
        let mut finding = log.describe(finding);
        for checked in self.check_files() {
            if let Some(failed) = checked.damage.as_ref().filter(|found| is_unreadable(found)) {
                finding.inside.push(Finding::unreadable(checked.path, &failed.explanation));
                continue;
            }
            let (kind, about) = match checked.path.extension().is_some_and(|ending| ending == "snap") {
                true => ("etcd-snapshot", ABOUT_SNAPSHOT),
                false => ("etcd-backup", "the database with the keys, for `raftctl cluster up --restore`"),
            };
            let mut file = Finding::new(checked.path, kind, about).fact("file_bytes", checked.file_bytes);
            if checked.last != LogId::ZERO {
                file = file.fact("last", checked.last.index.0).fact("last_term", checked.last.term.0);
            }
            if let Some(revision) = checked.revision {
                file = file.fact("revision", revision);
            }
            finding.inside.push(match checked.damage {
                Some(damage) => file.damaged(damage.to_string()),
                None if kind == "etcd-snapshot" => file.checked(),
                None => file.unchecked(NO_CHECKSUM),
            });
        }
        if self.databases.is_empty() {
            finding = finding.damaged("there is no database".to_owned());
        }
        if finding.is_damaged() {
            finding.facts.iter_mut().filter(|(name, _)| *name == "health").for_each(|fact| fact.1 = json!("damaged"));
        }
        finding
    }

    fn identity(&self, finding: Finding) -> Finding {
        let log = self.log_facts();
        let hex = |id: u64| if id == 0 { Value::Null } else { Value::from(format!("{id:x}")) };
        let roster = self.state_facts().roster().config();
        let own = roster.as_ref().and_then(|config| config.member(NodeId(log.node)));
        finding
            .fact("name", own.map_or(Value::Null, |member| Value::from(member.name.clone())))
            .fact("member_id", hex(log.node))
            .fact("cluster_id", hex(log.cluster))
            .fact("term", log.term)
    }
}

/// Describes a `*.snap` file without its member; none if the file with these first bytes is something else.
pub fn describe_lone_snapshot(
    disk: &dyn Disk,
    path: &Path,
    start: &[u8],
    length_bytes: u64,
) -> io::Result<Option<Finding>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if last_entry_of_snapshot(&name).is_none() && stated_snapshot_bytes(start) != Some(length_bytes) {
        return Ok(None);
    }
    let finding = Finding::new(path, "etcd-snapshot", ABOUT_SNAPSHOT).fact("file_bytes", length_bytes);
    let bytes = read_snapshot_file(disk, path)?;
    // Field 2 of the content has the members, and the index and the term of the last entry.
    Ok(Some(match content_of_snapshot(&bytes).and_then(|content| bytes_at(content, 2)) {
        Some(metadata) => {
            finding.checked().fact("last", number_at(metadata, 2)).fact("last_term", number_at(metadata, 3))
        }
        None => finding.damaged(format!("{}: {WRONG_CHECKSUM}", path.display())),
    }))
}

/// The length of a `*.snap` file that begins with these bytes: the tags of its two fields, its checksum, and the
/// length of its content.
fn stated_snapshot_bytes(start: &[u8]) -> Option<u64> {
    let mut rest = start.strip_prefix(b"\x08")?;
    decode_varint(&mut rest).ok()?;
    rest = rest.strip_prefix(b"\x12")?;
    let content_bytes = decode_varint(&mut rest).ok()?;
    content_bytes.checked_add((start.len() - rest.len()) as u64)
}

fn read_snapshot_file(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path)?;
    let mut bytes = vec![0; usize::try_from(file.length_bytes()?.min(SNAPSHOT_BYTES_MAX)).unwrap_or(0)];
    let have = file.read_at(&mut bytes, 0)?;
    bytes.truncate(have);
    Ok(bytes)
}

/// None if the checksum is wrong.
fn content_of_snapshot(bytes: &[u8]) -> Option<&[u8]> {
    match Fields(bytes).collect::<Option<Vec<_>>>()?[..] {
        [(1, Field::Number(stated)), (2, Field::Bytes(content))] if crc32c(0, content) == stated as u32 => {
            Some(content)
        }
        _ => None,
    }
}
