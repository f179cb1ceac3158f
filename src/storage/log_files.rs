//! Gives clients the files of a running node's log, part by part. From these, a client finds an earlier state by itself,
//! so that it needs neither memory nor time of the node.
//!
//! A client names files, never paths. The log and the logs that are kept beyond it (`kept_logs`) look like one.
//! Snapshots that the node does not trust are not listed.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use raftctl_kv::api::{FilePart, SNAPSHOT_PART_BYTES_MAX};

use crate::disk::{Disk, DiskFile};
use crate::{check_record, layout};

/// Reads the part of a file that a client asks for.
///
/// # Errors
/// The node has no such file, or cannot read it.
pub fn read_part(disk: &dyn Disk, data_dir: &Path, part: &FilePart) -> io::Result<Vec<u8>> {
    let length = part.length.min(SNAPSHOT_PART_BYTES_MAX) as usize;
    if let Some(places) = places_of(data_dir, &part.name) {
        let list = list(disk, &places)?;
        let start = usize::try_from(part.offset).unwrap_or(usize::MAX).min(list.len());
        return Ok(list.as_bytes()[start..].iter().take(length).copied().collect());
    }
    let mut bytes = vec![0; length];
    let have = open(disk, data_dir, &part.name)?.read_at(&mut bytes, part.offset)?;
    bytes.truncate(have);
    Ok(bytes)
}

/// The directories whose files are listed under this name; none if it is the name of a file.
fn places_of(data_dir: &Path, name: &str) -> Option<[PathBuf; 2]> {
    let place = match name {
        "log" => layout::log_dir(data_dir),
        "snapshots" => layout::snapshot_dir(data_dir),
        _ => return None,
    };
    Some([place, layout::kept_dir(data_dir)])
}

/// The names of the files in a directory, each with its length. The second place also has files of the other kind.
fn list(disk: &dyn Disk, [own, kept]: &[PathBuf; 2]) -> io::Result<String> {
    let mut found = BTreeMap::new();
    let is_log = own.ends_with("log");
    // The node moves files from the first place to the second. In this order, none is missed.
    for place in [own, kept].into_iter().filter(|place| disk.exists(place).unwrap_or(false)) {
        for name in disk.list(place)? {
            let is_wanted = if is_log {
                layout::parse_segment_name(&name).is_some()
            } else {
                is_snapshot(&name) && check_record::distrust(disk, &place.join(&name)).is_none()
            };
            let length =
                if is_wanted { disk.open(&place.join(&name)).and_then(|file| file.length_bytes()) } else { continue };
            match length {
                Ok(length) => drop(found.insert(name, length)),
                // It has just been moved or removed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(found.into_iter().map(|(name, length)| format!("{name} {length}\n")).collect())
}

fn is_snapshot(name: &str) -> bool {
    layout::parse_snapshot_name(name).is_some()
}

fn open(disk: &dyn Disk, data_dir: &Path, name: &str) -> io::Result<std::sync::Arc<dyn DiskFile>> {
    if name == "hard_state" {
        return disk.open(&layout::hard_state_file(data_dir));
    }
    let known = name.split_once('/').filter(|(folder, file)| match *folder {
        "log" => layout::parse_segment_name(file).is_some(),
        "snapshots" => is_snapshot(file),
        _ => false,
    });
    let Some((folder, file)) = known else { return Err(io::ErrorKind::NotFound.into()) };
    let places = places_of(data_dir, folder).into_iter().flatten();
    let mut outcome = Err(io::ErrorKind::NotFound.into());
    for place in places {
        outcome = disk.open(&place.join(file));
        if !matches!(&outcome, Err(error) if error.kind() == io::ErrorKind::NotFound) {
            break;
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::super::disk::RealDisk;
    use super::*;

    #[test]
    fn clients_get_files_of_the_log_wherever_they_lie_and_no_others() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path();
        let (old, new) =
            (layout::segment_name(1, raftctl_raft::Index(1)), layout::segment_name(2, raftctl_raft::Index(9)));
        for (place, name) in [(layout::kept_dir(data), &old), (layout::log_dir(data), &new)] {
            std::fs::create_dir_all(&place).unwrap();
            std::fs::write(place.join(name), name).unwrap();
        }
        std::fs::write(data.join("secret"), "secret").unwrap();
        let read = |name: &str, offset, length| {
            read_part(&RealDisk, data, &FilePart { name: name.to_owned(), offset, length })
                .map(|bytes| String::from_utf8(bytes).unwrap())
        };
        let list = format!("{old} {}\n{new} {}\n", old.len(), new.len());
        assert_eq!(read("log", 0, 1_000).unwrap(), list);
        assert_eq!(read("log", 3, 4).unwrap(), list[3..7]);
        assert_eq!(read(&format!("log/{old}"), 2, 5).unwrap(), old[2..7]);
        assert_eq!(read(&format!("log/{new}"), 1_000, 5).unwrap(), "");
        for wrong in ["secret", "log/../secret", "log/secret", "snapshots/../secret", &format!("snapshots/{old}"), ""] {
            assert_eq!(read(wrong, 0, 9).unwrap_err().kind(), io::ErrorKind::NotFound, "{wrong}");
        }
    }
}
