//! Checks every byte of a log and of the files beside it: checksums, the chain from entry to entry, the hard state, and
//! that each snapshot matches the entry it ends with.
//!
//! An incomplete last write is reported as a note, and entries with unknown content are counted. Neither is damage.
//! Snapshots are checked against their digests, but not loaded.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use raftctl_kv::codec::entry::{decode_command, decode_config, decode_stamp};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{Index, LogId};
use raftctl_storage::check_record;
use raftctl_storage::disk::Disk;
use raftctl_storage::reader::{Damage, DamageKind, Item, WalkError};
use raftctl_storage::snapshot_file::{self, SnapshotError};
use serde::Serialize;

use super::etcd_member::note_in;
use super::log::{Progress, SnapshotName, Source};
use super::log_end::{LogEnd, MAY_BE_MISSING};
use super::nodes::Unread;
use super::unreadable::in_snapshot;

/// Note about a log without values.
const REDACTED: &str =
    "its values were redacted and its records rewritten, so this checks the bundle, not the node's disk";

/// Result of the check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Verification {
    pub node: Option<String>,
    pub path: String,
    /// Whether everything was read, and no damage was found.
    pub whole: bool,
    pub segments: u64,
    pub entries: u64,
    pub first: Option<u64>,
    pub last: Option<u64>,
    pub last_term: Option<u64>,
    /// The last entry that this disk alone shows to be committed.
    pub commit: u64,
    /// Bytes of records and snapshots whose checksums are right.
    pub checked_bytes: u64,
    /// Bytes after the last complete record, from a write that never completed.
    pub torn_bytes: u64,
    /// Bytes of entries that were replaced by later ones, and are not checked.
    pub dead_bytes: u64,
    /// Undamaged entries with content that this version does not know.
    pub not_understood: u64,
    pub snapshots: Vec<SnapshotVerification>,
    pub damage: Vec<DamageView>,
    /// Sentences about unusual things that are not damage.
    pub notes: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct SnapshotVerification {
    pub file: String,
    pub last: u64,
    pub last_term: u64,
    pub file_bytes: Option<u64>,
    pub whole: bool,
}

/// Damage as JSON shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DamageView {
    pub file: String,
    pub offset: u64,
    /// `header record marker chain missing hard state snapshot version unreadable`.
    pub kind: &'static str,
    pub explanation: String,
}

/// Checks the whole log and its snapshots.
///
/// # Errors
/// There is no log, or its directory cannot be read. Damage is part of the result, not an error.
pub fn verify(source: &Source, progress: &Progress<'_>) -> Result<(Verification, Vec<Damage>), WalkError> {
    let snapshots = if source.is_of_etcd() { Vec::new() } else { source.snapshots() };
    let mut checks: BTreeMap<Index, Option<u32>> =
        snapshots.iter().map(|snapshot| (snapshot.last.index, None)).collect();
    let mut found = Verification {
        node: source.node.clone(),
        path: source.path.display().to_string(),
        commit: source.commit_in_hard_state().0,
        ..Verification::default()
    };
    let mut damage = Vec::new();
    let mut end = LogEnd::default();
    for item in source.watched(progress)? {
        end.note(&item);
        match item {
            Item::Segment(_) => found.segments += 1,
            Item::Record { header, payload, .. } => {
                let next = found.last.map_or(header.id.index.0, |last| last + 1);
                if next < header.id.index.0 && damage.is_empty() && !source.is_of_etcd() && !source.is_running() {
                    let last = header.id.index.prev();
                    found.notes.push(format!(
                        "entries {next}..{last} are missing from data/kept; the node needs none of them"
                    ));
                }
                found.record(&header, &payload);
                if let Some(check) = checks.get_mut(&header.id.index) {
                    *check = Some(header.check);
                }
            }
            Item::Marker { marker, .. } => found.commit = found.commit.max(marker.commit_hint.0),
            Item::TornTail { file, offset, length_bytes } => {
                found.torn_bytes += length_bytes;
                let file = file.display();
                found
                    .notes
                    .push(format!("{file} at byte {offset}: {length_bytes} bytes of an incomplete last write (or of a synced one that is damaged)"));
            }
            Item::Dead { length_bytes, .. } => found.dead_bytes += length_bytes,
            Item::Damage(one) => damage.push(one),
        }
    }
    let mut damage = source.confirm(damage)?;
    if damage.is_empty() && !source.is_running() && end.may_be_missing(source) {
        found.notes.push(format!("the end of the log {MAY_BE_MISSING}"));
    }
    for snapshot in &snapshots {
        let in_log = checks.get(&snapshot.last.index).copied().flatten();
        damage.extend(found.snapshot(source.disk(), snapshot, in_log, progress));
    }
    damage.extend(source.etcd().and_then(|member| member.missing_database()));
    for checked in source.etcd().iter().flat_map(|member| member.check_files()) {
        found.checked_bytes += if checked.damage.is_none() { checked.file_bytes } else { 0 };
        found.snapshots.push(SnapshotVerification {
            file: checked.path.display().to_string(),
            last: checked.last.index.0,
            last_term: checked.last.term.0,
            file_bytes: Some(checked.file_bytes),
            whole: checked.damage.is_none(),
        });
        damage.extend(checked.damage);
    }
    found.commit = found.commit.max(source.commit_beside().0);
    found.notes.extend(notes_about(source));
    found.whole = damage.is_empty();
    found.damage = damage.iter().map(DamageView::new).collect();
    Ok((found, damage))
}

/// What a check of this kind of log cannot show.
fn notes_about(source: &Source) -> Vec<String> {
    let mut notes = Vec::new();
    if source.is_redacted() {
        notes.push(REDACTED.to_owned());
    }
    if source.is_recovering() {
        let note = "the log may lack acknowledged entries until a leader has repaired it; keep data/damaged until then, \
                    because `snapshot save --from` and `recover` read it";
        notes.push(note.to_owned());
    }
    if source.is_of_etcd() {
        let note = "values in an etcd database have no checksums; `raftctl snapshot save --from` compares the copies";
        notes.push(note.to_owned());
    }
    notes
}

impl Verification {
    /// The result for a node whose log does not open.
    pub fn of_unread(unread: &Unread) -> Verification {
        let (node, path) = (unread.source.node.clone(), unread.source.path.display().to_string());
        Verification { node, path, damage: vec![DamageView::new(&unread.finding())], ..Verification::default() }
    }

    fn record(&mut self, header: &RecordHeader, payload: &[u8]) {
        self.entries += 1;
        self.first = self.first.or(Some(header.id.index.0));
        self.last = Some(header.id.index.0);
        self.last_term = Some(header.id.term.0);
        self.checked_bytes += header.total_bytes() as u64;
        let is_understood = match header.kind {
            Kind::Noop => true,
            Kind::Command => decode_command(payload).is_ok(),
            Kind::Config => decode_config(payload).is_ok(),
            Kind::Tick => decode_stamp(payload).is_ok(),
            Kind::Unknown(_) => note_in(header, payload).is_some(),
        };
        self.not_understood += u64::from(!is_understood);
    }

    /// Checks a snapshot, and that its last entry is the one in the log.
    fn snapshot(
        &mut self,
        disk: &dyn Disk,
        name: &SnapshotName,
        in_log: Option<u32>,
        progress: &Progress<'_>,
    ) -> Option<Damage> {
        let (path, last) = (name.path.as_path(), name.last);
        let mut view = SnapshotVerification {
            file: path.display().to_string(),
            last: last.index.0,
            last_term: last.term.0,
            file_bytes: None,
            whole: false,
        };
        let damage = match snapshot_file::verify_with_progress(disk, path, progress) {
            Ok((_, meta)) => {
                view.file_bytes = Some(meta.size_bytes);
                self.checked_bytes += meta.size_bytes;
                self.contradiction(path, meta.last, last, in_log.map(|check| (check, meta.link)))
                    .or_else(|| check_record::distrust(disk, path))
            }
            Err(SnapshotError::Damaged(damage) | SnapshotError::Version(damage)) => Some(damage),
            Err(SnapshotError::Io { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => return None,
            Err(error) => Some(in_snapshot(path, error)),
        };
        view.whole = damage.is_none();
        self.snapshots.push(view);
        damage
    }

    fn contradiction(
        &mut self,
        path: &Path,
        by_header: LogId,
        by_name: LogId,
        checks: Option<(u32, u32)>,
    ) -> Option<Damage> {
        if by_header != by_name {
            return Some(of_snapshot(path, format!("according to its header this is the snapshot of {by_header}")));
        }
        let (in_log, in_snapshot) = checks.filter(|(one, other)| one != other)?;
        let says = format!(
            "it ends at entry {by_name} with checksum {in_snapshot:08x}, but the entry in the log has checksum {in_log:08x}"
        );
        if by_name.index.0 <= self.commit && self.last >= Some(by_name.index.0) {
            return Some(of_snapshot(path, says));
        }
        self.notes.push(format!("{}: {says}; it will be installed at the next start", path.display()));
        None
    }
}

impl DamageView {
    pub fn new(damage: &Damage) -> DamageView {
        DamageView {
            file: damage.file.display().to_string(),
            offset: damage.offset,
            kind: damage.kind.word(),
            explanation: damage.explanation.clone(),
        }
    }
}

fn of_snapshot(path: &Path, explanation: String) -> Damage {
    Damage { file: Arc::from(path), offset: 0, kind: DamageKind::Snapshot, explanation }
}
