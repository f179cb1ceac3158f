//! `data/checks`: the node's `CheckRecord`, as one line of JSON and a line with its CRC-32. Earlier versions ignore the
//! file.

use std::io;
use std::path::{Path, PathBuf};

pub use raftctl_kv::codec::checks::CheckRecord;

use crate::disk::{self, Disk};
use crate::disk_space::with_reserve;
use crate::layout;
use crate::reader::{Damage, DamageKind};

const FILE_BYTES_MAX: usize = 64 << 10;

pub fn path(data_dir: &Path) -> PathBuf {
    layout::files::CHECKS.path_in(data_dir)
}

/// The record; an empty one if there is no file.
///
/// # Errors
/// The file cannot be read, or is damaged.
pub fn read(disk: &dyn Disk, data_dir: &Path) -> io::Result<CheckRecord> {
    match disk::read_whole(disk, &path(data_dir), FILE_BYTES_MAX) {
        Ok(text) => parse(&text).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "invalid contents")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(CheckRecord::default()),
        Err(error) => Err(error),
    }
}

/// Why a snapshot in the directory of a node must serve no restore. None also if the record cannot be read, because
/// this may be the last copy of the data.
pub fn distrust(disk: &dyn Disk, snapshot: &Path) -> Option<Damage> {
    let last = layout::parse_snapshot_name(snapshot.file_name()?.to_str()?)?;
    let record = read(disk, snapshot.parent()?.parent()?).ok()?;
    record.distrusts(last.index).then(|| {
        let explanation = format!("its node was outvoted, so its states after entry {} may be wrong", record.agreed_to);
        Damage::new(snapshot, 0, DamageKind::Snapshot, explanation)
    })
}

/// Replaces the record durably. On a full disk, this takes the room that is held back.
///
/// # Errors
/// It is unknown whether it was replaced.
pub fn write(disk: &dyn Disk, data_dir: &Path, record: &CheckRecord) -> io::Result<()> {
    let json = serde_json::to_string(record)?;
    let text = format!("{json}\n{}\n", checksum(&json));
    with_reserve(disk, data_dir, || disk::replace(disk, &path(data_dir), text.as_bytes()))
}

fn parse(text: &[u8]) -> Option<CheckRecord> {
    let (json, stated) = std::str::from_utf8(text).ok()?.trim_end().split_once('\n')?;
    serde_json::from_str(json).ok().filter(|_| stated == checksum(json))
}

fn checksum(json: &str) -> String {
    format!("{:08x}", crc32fast::hash(json.as_bytes()))
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Index;

    use super::*;

    #[test]
    fn the_sample_is_read_unless_a_digit_has_changed() {
        let sample = include_str!("../../tests/formats/check-record/checks");
        let record = parse(sample.as_bytes()).unwrap();
        assert_eq!((record.distrusts(Index(70)), record.distrusts(Index(71))), (false, true));
        assert_eq!((record.distrusted[0].after, record.repairs.len()), (Index(70), 1));
        assert_eq!(parse(sample.replace("70", "90").as_bytes()), None);
    }
}
