//! The label that turns a snapshot file into a backup: the name of its cluster, and its time.
//!
//! The command that saves the backup adds the label, so the version of the node does not matter. Every other byte of
//! the configuration stays as the node wrote it, including fields that only a newer version knows.

use std::io;
use std::path::Path;

use super::{
    CHECK_BYTES, HEADER_FIXED_BYTES, SNAPSHOT_BLOCK_BYTES, SNAPSHOT_TRAILER_BYTES, Scan, SnapshotError, encode_trailer,
    for_users,
};
pub use raftctl_kv::codec::entry::BackupLabel;
use raftctl_kv::codec::entry::{append_label, decode_label, unverified_mark};
use raftctl_raft::SnapshotMeta;

use crate::disk::{Disk, DiskFile, RealDisk};
use crate::segment::seal_block;

/// Reads the label of a file; none for a snapshot of a node, and for a backup from before version 0.3.0.
///
/// # Errors
/// The header cannot be read, or is damaged.
pub fn read(disk: &dyn Disk, path: &Path) -> Result<Option<BackupLabel>, SnapshotError> {
    let header = Scan::open(disk, path).map_err(for_users)?.header;
    decode_label(&header[HEADER_FIXED_BYTES..header.len() - CHECK_BYTES])
        .map_err(|source| SnapshotError::Config { path: path.to_path_buf(), source })
}

/// Whether the state in a file may be wrong although the file is intact: it is marked as unverified, or it lies in the
/// directory of a node that does not trust it.
///
/// # Errors
/// The header cannot be read, or is damaged.
pub fn is_unverified(disk: &dyn Disk, path: &Path) -> Result<bool, SnapshotError> {
    let scan = Scan::open(disk, path).map_err(for_users)?;
    Ok(scan.extra.is_unverified || crate::check_record::distrust(disk, path).is_some())
}

/// Marks a backup that was built from an unverified one.
///
/// # Errors
/// As `add`.
pub fn mark_unverified(path: &Path) -> Result<SnapshotMeta, SnapshotError> {
    add_fields(path, &unverified_mark())
}

/// Adds a label to a verified file that has none, and syncs it. It works in place, so that a backup needs its disk space
/// only once. Returns the metadata with the new size and digest.
///
/// # Errors
/// The file cannot be rewritten. It is then unusable, so it must be a temporary file.
pub fn add(path: &Path, label: &BackupLabel) -> Result<SnapshotMeta, SnapshotError> {
    let mut field = Vec::new();
    append_label(label, &mut field);
    add_fields(path, &field)
}

fn add_fields(path: &Path, fields: &[u8]) -> Result<SnapshotMeta, SnapshotError> {
    let failed = |source| SnapshotError::Io { path: path.to_path_buf(), source };
    let old_header = Scan::open(&RealDisk, path).map_err(for_users)?.header;
    let header = with_fields(&old_header, fields);
    let file = RealDisk.open_for_writing(path).map_err(failed)?;
    let size_bytes = replace_start(file.as_ref(), old_header.len() as u64, &header).map_err(failed)?;
    // This pass computes the new digest, and verifies each block at its new place.
    let mut scan = Scan::open(&RealDisk, path).map_err(for_users)?;
    while scan.position + (SNAPSHOT_TRAILER_BYTES as u64) < size_bytes {
        scan.step().map_err(for_users)?;
    }
    let digest = scan.digest.digest();
    file.write_at(&encode_trailer(scan.image_bytes, digest), scan.position).map_err(failed)?;
    file.sync().map_err(failed)?;
    Ok(scan.head.meta(size_bytes, digest))
}

/// The header with more fields in its configuration.
pub(super) fn with_fields(header: &[u8], fields: &[u8]) -> Vec<u8> {
    let mut header = header[..header.len() - CHECK_BYTES].to_vec();
    header.extend_from_slice(fields);
    let encoded = |length: usize| u32::try_from(length).expect("a header is far below 4 GiB").to_le_bytes();
    let (config_bytes, header_bytes) = (header.len() - HEADER_FIXED_BYTES, header.len() + CHECK_BYTES);
    header.resize(header_bytes, 0);
    header[12..16].copy_from_slice(&encoded(header_bytes));
    header[68..72].copy_from_slice(&encoded(config_bytes));
    seal_block(&mut header);
    header
}

/// Replaces the first `old_bytes` of a file with a longer start. Returns the new length of the file.
fn replace_start(file: &dyn DiskFile, old_bytes: u64, start: &[u8]) -> io::Result<u64> {
    let (length, shift) = (file.length_bytes()?, start.len() as u64 - old_bytes);
    let mut buffer = vec![0; SNAPSHOT_BLOCK_BYTES];
    let mut end = length;
    while end > old_bytes {
        let offset = end.saturating_sub(SNAPSHOT_BLOCK_BYTES as u64).max(old_bytes);
        let count = file.read_at(&mut buffer[..(end - offset) as usize], offset)?;
        file.write_at(&buffer[..count], offset + shift)?;
        end = offset;
    }
    file.write_at(start, 0)?;
    Ok(length + shift)
}
