//! Tells failed reads from damage. "Damaged" means that bytes were read and are wrong.
//!
//! A walk reports both as `Damage`, because it continues after either. For users they differ: a file that they may not
//! read, or that lies on a failing mount, may be intact.

use std::io::ErrorKind;
use std::path::Path;

use raftctl_storage::disk::Disk;
use raftctl_storage::reader::{Damage, DamageKind, WalkError};
use raftctl_storage::snapshot_file::SnapshotError;

/// Whether the system could not read this place, so that nothing is known about its bytes.
pub fn is_unreadable(finding: &Damage) -> bool {
    finding.kind == DamageKind::Unreadable
}

/// Removes the gaps from the findings in one log if a failed read may have caused them.
pub(super) fn drop_consequences(findings: &mut Vec<Damage>) {
    if findings.iter().any(is_unreadable) {
        findings.retain(|finding| !matches!(finding.kind, DamageKind::Missing | DamageKind::Chain));
    }
}

/// Refuses a log with a file that this user may not read. Unlike a bad sector, that is easy to fix, so no recovery
/// should give up the entries in the file.
pub(super) fn refuse_forbidden(disk: &dyn Disk, findings: &[Damage]) -> Result<(), WalkError> {
    findings.iter().filter(|finding| is_unreadable(finding)).try_for_each(|finding| match disk.open(&finding.file) {
        Err(source) if source.kind() == ErrorKind::PermissionDenied => {
            Err(WalkError::Io { path: finding.file.to_path_buf(), source })
        }
        _ => Ok(()),
    })
}

/// Why a snapshot cannot be used, as a finding in its file.
pub(super) fn in_snapshot(path: &Path, error: SnapshotError) -> Damage {
    let finding = |kind, explanation| Damage { file: path.into(), offset: 0, kind, explanation };
    match error {
        SnapshotError::Damaged(damage) | SnapshotError::Version(damage) => {
            Damage { kind: DamageKind::Snapshot, ..damage }
        }
        SnapshotError::Io { source, .. } => finding(DamageKind::Unreadable, source.to_string()),
        SnapshotError::Image { source, .. } => finding(DamageKind::Snapshot, source.to_string()),
        error => finding(DamageKind::Snapshot, error.to_string()),
    }
}

/// Whether a database or snapshot of etcd that has failed its check is damaged, or cannot be read.
pub(super) fn kind_of_problem(disk: &dyn Disk, path: &Path) -> DamageKind {
    let mut buffer = vec![0; 1 << 20];
    let read = disk.open(path).and_then(|file| {
        (0..file.length_bytes()?).step_by(buffer.len()).try_for_each(|at| file.read_at(&mut buffer, at).map(drop))
    });
    if read.is_ok() { DamageKind::Snapshot } else { DamageKind::Unreadable }
}
