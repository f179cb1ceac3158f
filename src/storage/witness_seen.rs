//! `data/witness`: the highest version that the node has seen in the witness. With it, a node that has restarted still
//! refuses a witness that was restored from a copy (R146).
//!
//! Text of three lines: the version, the id of the witness, and its address. Earlier versions ignore the file.

use std::io;
use std::path::Path;

use raftctl_raft::{WitnessId, WitnessSeen};

use crate::disk::{self, Disk};
use crate::disk_space::with_reserve;
use crate::layout::{self, SMALL_FILE_BYTES_MAX};

/// What is noted; version zero in a directory whose node has seen no witness.
///
/// # Errors
/// The file cannot be read, or has invalid contents.
pub fn read(disk: &dyn Disk, data_dir: &Path) -> io::Result<WitnessSeen> {
    match disk::read_whole(disk, &layout::witness_file(data_dir), SMALL_FILE_BYTES_MAX) {
        Ok(text) => parse(&text).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "invalid contents")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(WitnessSeen::default()),
        Err(error) => Err(error),
    }
}

/// Notes a version durably. On a full disk, this takes the room that is held back.
///
/// # Errors
/// It is unknown whether it was noted.
pub fn note(disk: &dyn Disk, data_dir: &Path, seen: &WitnessSeen) -> io::Result<()> {
    let text = format!("{}\n{}\n{}\n", seen.version, seen.id, seen.address);
    with_reserve(disk, data_dir, || disk::replace(disk, &layout::witness_file(data_dir), text.as_bytes()))
}

fn parse(text: &[u8]) -> Option<WitnessSeen> {
    let mut lines = std::str::from_utf8(text).ok()?.strip_suffix('\n')?.splitn(3, '\n');
    let (version, id) = (lines.next()?.parse().ok()?, WitnessId::parse(lines.next()?)?);
    Some(WitnessSeen::new(lines.next()?, id, version))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealDisk;

    /// The example in `docs/internals/formats.md`.
    const EXAMPLE: &str = "1766467584003\n5f0c9a7e31d2b846\n/mnt/share/raft\n";

    #[test]
    fn a_version_reads_as_it_was_noted_and_a_file_that_was_cut_is_refused() {
        let folder = tempfile::tempdir().expect("a directory can be made");
        let (data, file) = (folder.path(), layout::witness_file(folder.path()));
        assert_eq!(read(&RealDisk, data).expect("no file is needed").version, 0);
        let seen = WitnessSeen::new("/mnt/share/raft", WitnessId(0x5f0c_9a7e_31d2_b846), 1_766_467_584_003);
        note(&RealDisk, data, &seen).expect("there is room");
        assert_eq!(std::fs::read_to_string(&file).expect("it is there"), EXAMPLE);
        assert!(
            include_str!("../../docs/internals/formats.md").contains(EXAMPLE),
            "docs/internals/formats.md must show:\n{EXAMPLE}"
        );
        assert_eq!(read(&RealDisk, data).expect("it is whole"), seen);
        for length in 0..EXAMPLE.len() {
            std::fs::write(&file, &EXAMPLE[..length]).expect("there is room");
            assert!(read(&RealDisk, data).is_err(), "{length} bytes");
        }
    }
}
