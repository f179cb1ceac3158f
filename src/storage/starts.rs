//! `data/starts`: the starts of a data directory. Copies of a directory can be recognised by them (R116).
//!
//! Text: the index of a committed configuration, then storage ids, one a line. The first id is the one that this
//! configuration registers for this node, and each start since has added one. A directory without this file was only
//! started by earlier versions, and counts as one start with the id that it was made with.

use std::io;
use std::path::Path;

use raftctl_raft::{Config, Index, LINEAGE_MAX, Lineage, StorageId};

use crate::disk::{self, Disk};
use crate::disk_space::with_reserve;
use crate::layout::{self, SMALL_FILE_BYTES_MAX};
use crate::recovery::Recovered;

/// Why the starts of a directory forbid a node to start on it.
#[derive(Debug, thiserror::Error)]
pub enum StartsError {
    #[error("cannot read data/starts")]
    Io(#[source] io::Error),
    #[error("data/starts has invalid contents")]
    Malformed,
    /// According to the log of the directory, another copy of it has continued as this member.
    #[error("another copy of it was started later, with storage ID {registered}")]
    Outdated { registered: StorageId },
    /// The directory was wiped, swapped, or assembled from parts of several (R65).
    #[error("the cluster knows it by storage ID {registered}, but this directory has {made}")]
    Foreign { registered: StorageId, made: StorageId },
}

/// The starts that a directory has noted, brought up to date by its own log. The start that is about to begin is not
/// among them yet.
///
/// # Errors
/// The node must not start.
pub fn lineage(disk: &dyn Disk, data_dir: &Path, found: &Recovered) -> Result<Lineage, StartsError> {
    let noted = read(disk, data_dir)?;
    let (made, is_noted) = (found.meta.storage, noted.is_some());
    let mut lineage = noted.unwrap_or_else(|| Lineage::of(made));
    match registration(found) {
        Some((at, registered)) if !lineage.follow(registered, at) => Err(match is_noted {
            true => StartsError::Outdated { registered },
            false => StartsError::Foreign { registered, made },
        }),
        _ => Ok(lineage),
    }
}

/// The starts that are noted; none in a directory that only earlier versions have started.
///
/// # Errors
/// The file cannot be read, or has invalid contents.
pub fn read(disk: &dyn Disk, data_dir: &Path) -> Result<Option<Lineage>, StartsError> {
    match disk::read_whole(disk, &layout::starts_file(data_dir), SMALL_FILE_BYTES_MAX) {
        Ok(text) => parse(&text).ok_or(StartsError::Malformed).map(Some),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StartsError::Io(error)),
    }
}

/// Notes the starts durably. The caller must do this before any other node hears of the newest one. On a full disk,
/// this takes the room that is held back, so that the node can start.
///
/// # Errors
/// It is unknown whether they were noted.
pub fn note(disk: &dyn Disk, data_dir: &Path, lineage: &Lineage) -> io::Result<()> {
    let ids = lineage.ids.iter().map(|id| format!("{id}\n"));
    let text = format!("{}\n{}", lineage.known_at, ids.collect::<String>());
    with_reserve(disk, data_dir, || disk::replace(disk, &layout::starts_file(data_dir), text.as_bytes()))
}

fn parse(text: &[u8]) -> Option<Lineage> {
    let mut lines = std::str::from_utf8(text).ok()?.lines();
    let known_at = Index(lines.next()?.parse().ok()?);
    let id = |line: &str| u128::from_str_radix(line, 16).ok().filter(|_| line.len() == 32).map(StorageId);
    let ids: Vec<StorageId> = lines.map(id).collect::<Option<_>>()?;
    (1..=LINEAGE_MAX).contains(&ids.len()).then_some(Lineage { known_at, ids })
}

/// The storage id that the newest committed configuration of the log registers for the node, and the index of that
/// configuration. The first configuration always counts as committed.
fn registration(found: &Recovered) -> Option<(Index, StorageId)> {
    let of_snapshot = found.snapshot.iter().map(|loaded| (loaded.meta.config_index, &*loaded.meta.config));
    let mut configs: Vec<(Index, &Config)> =
        of_snapshot.chain(found.entries.configs.iter().map(|(at, config)| (*at, &**config))).collect();
    configs.sort_by_key(|(at, _)| *at);
    let committed = configs.iter().rfind(|(at, _)| *at <= found.commit_hint).or(configs.first());
    committed.and_then(|(at, config)| Some((*at, config.member(found.meta.node)?.storage)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftctl_kv::codec::Settings;
    use raftctl_raft::{ClusterId, Member, NodeId, Rules};

    use super::*;
    use crate::bootstrap::{self, Bootstrap};
    use crate::{Journal, JournalOptions};

    #[test]
    fn starts_read_back_and_a_file_that_was_cut_does_not() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let lineage = Lineage { known_at: Index(17), ids: vec![StorageId(7), StorageId(u128::MAX)] };
        note(&disk::RealDisk, folder.path(), &lineage).expect("it is noted");
        let text = std::fs::read(layout::starts_file(folder.path())).expect("it is there");
        assert_eq!(parse(&text), Some(lineage));
        for length in (0..text.len() - 1).filter(|length| *length != 3 + 33 && *length != 3 + 32) {
            assert_eq!(parse(&text[..length]), None, "{length} bytes");
        }
        assert_eq!(parse(&[&text[..], b"else\n"].concat()), None);
    }

    /// If an unreadable file counted as missing, a copy of the directory could pass for the original.
    #[test]
    fn starts_that_cannot_be_read_are_not_missing() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        assert!(matches!(read(&disk::RealDisk, folder.path()), Ok(None)));
        std::fs::create_dir(layout::starts_file(folder.path())).expect("a folder can be made");
        assert!(matches!(read(&disk::RealDisk, folder.path()), Err(StartsError::Io(_))));
    }

    /// The newest committed configuration registers a storage id for the node. A directory may start only if that id is
    /// among the starts that it has noted (R65, R116).
    #[test]
    fn a_directory_starts_unless_another_one_has_taken_its_place_for_good() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let member = |storage| Member {
            id: NodeId(1),
            name: "n1".to_owned(),
            address: "a:1".to_owned(),
            storage: StorageId(storage),
        };
        let config = |storage| Config::of(vec![member(storage)], Vec::new());
        let founding = Bootstrap {
            cluster_id: ClusterId(9),
            node: NodeId(1),
            storage: StorageId(5),
            config: config(5),
            settings: Settings::default(),
            wall_ms: 1,
        };
        bootstrap::bootstrap(folder.path(), &founding).expect("it is made");
        let data = layout::data_dir(folder.path());
        let options = JournalOptions {
            segment_size_bytes: layout::SEGMENT_SIZE_BYTES_MIN,
            sync: layout::SyncMode::None,
            rules: Rules::sound(),
        };
        let (_journal, mut found) = Journal::open(&data, options).expect("it opens");
        found.entries.configs.push((Index(2), Arc::new(config(7))));
        let outcome = |found: &Recovered| match lineage(&disk::RealDisk, &data, found) {
            Ok(lineage) => format!("{:?}", lineage.ids.iter().map(|id| id.0).collect::<Vec<_>>()),
            Err(error) => error.to_string(),
        };
        assert_eq!(outcome(&found), "[5]", "the registration of 7 may still be dropped");
        found.commit_hint = Index(2);
        assert!(outcome(&found).ends_with(&format!("this directory has {}", StorageId(5))), "{}", outcome(&found));
        for (ids, expected) in [([5, 7, 8], "[7, 8]".to_owned()), ([5, 6, 8], format!("ID {}", StorageId(7)))] {
            let noted = Lineage { known_at: Index(1), ids: ids.map(StorageId).to_vec() };
            note(&disk::RealDisk, &data, &noted).expect("it is noted");
            assert!(outcome(&found).ends_with(&expected), "{}", outcome(&found));
        }
    }
}
