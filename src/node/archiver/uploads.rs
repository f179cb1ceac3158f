//! `data/uploads`: the newest snapshots that this node has uploaded, one name a line.
//!
//! An outvoted node withdraws those that may have its wrong state. A range of entries would not do: it also covers the
//! snapshots of other leaders, which may be all that the archive has.

use std::io;
use std::path::Path;

use raftctl_archive::rules::names::{Name, Snapshot};
use raftctl_archive::rules::{Objects, Result};
use raftctl_archive::store::unusable;
use raftctl_raft::Index;
use raftctl_storage::check_record;
use raftctl_storage::disk::{self, RealDisk};
use raftctl_storage::layout::files::UPLOADS;

const UPLOADS_MAX: usize = 256;

pub(super) fn add(data_dir: &Path, snapshot: &Snapshot) -> io::Result<()> {
    let mut uploads = read(data_dir)?;
    uploads.push(*snapshot);
    write(data_dir, &uploads[uploads.len().saturating_sub(UPLOADS_MAX)..])
}

/// Puts a note into the archive for each upload that the node no longer trusts. It need not lead for that.
pub(super) fn withdraw_untrusted<O: Objects>(data_dir: &Path, open: impl FnOnce() -> Result<O>) -> Result<()> {
    // The check of the files reports a record that cannot be read.
    let ranges = check_record::read(&RealDisk, data_dir).unwrap_or_default().distrusted;
    if ranges.is_empty() {
        return Ok(());
    }
    let is_untrusted = |upload: &Snapshot| ranges.iter().any(|range| range.covers(Index(upload.last), upload.digest));
    let uploads = read(data_dir).map_err(unusable(data_dir))?;
    let (untrusted, others): (Vec<_>, Vec<_>) = uploads.into_iter().partition(is_untrusted);
    if untrusted.is_empty() {
        return Ok(());
    }
    let objects = open()?;
    untrusted.iter().try_for_each(|snapshot| objects.put(Name::Untrusted(snapshot.note()), &[]))?;
    write(data_dir, &others).map_err(unusable(data_dir))
}

fn read(data_dir: &Path) -> io::Result<Vec<Snapshot>> {
    let text = match std::fs::read(UPLOADS.path_in(data_dir)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    let snapshot = |line: &str| if let Name::Part(snapshot, _) = Name::parse(line)? { Some(snapshot) } else { None };
    Ok(String::from_utf8_lossy(&text).lines().filter_map(snapshot).collect())
}

fn write(data_dir: &Path, uploads: &[Snapshot]) -> io::Result<()> {
    let text: String = uploads.iter().map(|snapshot| format!("{}\n", Name::Part(*snapshot, 0))).collect();
    disk::replace(&RealDisk, &UPLOADS.path_in(data_dir), text.as_bytes())
}

#[cfg(test)]
mod tests {
    use raftctl_archive::folder::Folder;
    use raftctl_archive::rules::ArchiveError;
    use raftctl_kv::codec::checks::{CheckRecord, DistrustedRange};

    use super::*;

    #[test]
    fn the_samples_of_an_upload_and_of_its_withdrawal_open() {
        let samples = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/formats/node-notes-1"));
        let name = std::fs::read_to_string(samples.join("untrusted-object-name")).unwrap();
        assert_eq!(Name::parse(name.trim_end()), Some(Name::Untrusted(read(samples).unwrap()[0].note())));
    }

    #[test]
    fn of_two_snapshots_at_the_end_of_a_range_only_the_repaired_one_stays() {
        let data = tempfile::tempdir().unwrap();
        let mut record = CheckRecord::default();
        record.distrusted.push(DistrustedRange::new(Index(5), Index(9)));
        record.distrusted[0].repaired = Some(1);
        check_record::write(&RealDisk, data.path(), &record).unwrap();
        let opens_store = |digest: u64| {
            add(data.path(), &Snapshot { last: 9, since_ms: 1, check: 1, digest, bytes: 1, parts: 1 }).unwrap();
            withdraw_untrusted(data.path(), || Err::<Folder, _>(ArchiveError::Pending)).is_err()
        };
        assert_eq!([1, 2].map(opens_store), [false, true]);
    }
}
