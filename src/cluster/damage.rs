//! Finds out whether a stopped node cannot repair itself, on this machine or on a host. `plan::damaged` replaces it.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::hard_state;
use raftctl_storage::layout::{self, FatalEntry, LastFailure, files};
use raftctl_storage::reader::DamageKind;
use raftctl_storage::starts::{self, StartsError};

/// The files that `in_directory` reads.
pub fn files_read(directory: &Path) -> [PathBuf; 3] {
    let data = layout::data_dir(directory);
    [layout::hard_state_file(&data), layout::starts_file(&data), files::LAST_FAILURE.path_in(directory)]
}

/// The damage that keeps a stopped node from starting. Reading its log would delay every start, so damage there counts
/// only once the node has noted it. A file that cannot be read may be intact.
pub fn in_directory(directory: &Path) -> Option<String> {
    // An outdated copy may have writes that no other node has.
    if layout::outdated_file(directory).exists() || unmounted_data(directory).is_some() {
        return None;
    }
    let data = layout::data_dir(directory);
    let path = layout::hard_state_file(&data);
    match hard_state::inspect(&path).map(|found| found.choose()) {
        Ok(Err(damage)) if damage.kind != DamageKind::Version => return Some(damage.to_string()),
        Err(error) if error.kind() == ErrorKind::NotFound => return Some(format!("{} is missing", path.display())),
        _ => {}
    }
    if let Err(error @ StartsError::Malformed) = starts::read(&RealDisk, &data) {
        return Some(error.to_string());
    }
    match LastFailure::read(directory)? {
        LastFailure::Damage(cause) => Some(format!("its last start failed: {cause}")),
        _ => None,
    }
}

/// Where `data` leads, if it is a symbolic link to a place without a log.
pub fn unmounted_data(directory: &Path) -> Option<PathBuf> {
    let data = layout::data_dir(directory);
    std::fs::read_link(&data).ok().filter(|_| matches!(layout::log_dir(&data).try_exists(), Ok(false)))
}

/// The error for a node that an entry has crashed. That is no damage: a new node may crash there too.
pub fn fatal_entry_failure(node: &str, entry: &FatalEntry) -> Failure {
    Failure::new(Code::FatalEntry, entry.message(node)).cause(&entry.cause).fix(FatalEntry::FIX)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::make::{NewCluster, make};

    #[test]
    fn neither_a_crashing_entry_nor_an_outdated_copy_counts_as_damage() {
        let home = tempfile::tempdir().unwrap();
        let spec = crate::spec::parse("file", "cluster: prod\nnodes: 1\n", None, &[]).unwrap();
        make(&NewCluster::new(&home.path().join("prod"), &spec, 0)).unwrap();
        let node = &home.path().join("prod/nodes/n1");
        LastFailure::Entry(FatalEntry::new(7, "a bug", None, None)).write(node).unwrap();
        assert_eq!(in_directory(node), None);
        LastFailure::Damage("a bad log".to_owned()).write(node).unwrap();
        assert!(in_directory(node).unwrap().ends_with("a bad log"));
        for file in ["data/starts", "data/hard_state"] {
            fs::write(node.join(file), "").unwrap();
            assert!(in_directory(node).unwrap().contains(file));
        }
        layout::note_outdated(node, "it is a copy").unwrap();
        assert_eq!(in_directory(node), None);
    }
}
