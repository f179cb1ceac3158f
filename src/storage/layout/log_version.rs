//! The key of `node.yaml` that says which version of entries may be in the node's log.
//!
//! A program that understands only older entries would read the log wrongly: it would lose acknowledged writes and look
//! healthy. Released programs do not check the version, but they refuse a `node.yaml` with a key that they do not know.
//! So this key is durable before the first such entry is. A log without such entries gets no key, and the released
//! programs can still open it: while a cluster is being upgraded, its nodes can go back.
//!
//! The key is not a field of `NodeFile`, whose fields are those that released programs know.

use std::path::Path;

use raftctl_kv::codec::text;

use super::{FileError, NodeFile, node_file, read_small};
use crate::disk_space::with_reserve;
use crate::{disk, layout};

/// Newest version of entries that programs without this key understand.
const ENTRY_VERSION_WITHOUT_KEY: u16 = 10;

/// Released programs quote the key as an unknown one, so it says what to do.
const KEY: &str = "upgrade_raftctl_for_entry_version:";

/// Stands above the key, for users who want to delete it because of that error.
const COMMENT: &str =
    "# Older versions of raftctl would lose writes of this node, so they must not open it. Keep the next line.";

/// Takes the key out of `node.yaml`. All other lines keep their numbers, which errors name.
pub(super) fn split(text: &str) -> Result<(String, u16), serde_yaml::Error> {
    let mut version = 0;
    let mut others = String::with_capacity(text.len());
    for line in text.lines() {
        match line.strip_prefix(KEY) {
            Some(value) => version = serde_yaml::from_str(value)?,
            None => others.push_str(line),
        }
        others.push('\n');
    }
    Ok((others, version))
}

/// The text of `node.yaml` with the key, if the version needs one.
pub(super) fn join(others: &str, version: u16) -> String {
    let others = others.trim_end();
    match version > ENTRY_VERSION_WITHOUT_KEY {
        true => format!("{others}\n{COMMENT}\n{KEY} {version}\n"),
        false => format!("{others}\n"),
    }
}

/// The highest version of entries that may be in the log of the node in `dir`, as `node.yaml` says; 0 if it says none.
///
/// # Errors
/// The file cannot be read.
pub fn entry_version(dir: &Path) -> Result<u16, FileError> {
    read_parts(dir).map(|(_, version)| version)
}

/// Notes in `node.yaml` that entries up to `version` may be in the log of the node in `dir`. When this returns, the
/// note is durable, and programs that do not understand these entries refuse the directory.
///
/// # Errors
/// The file cannot be read or written.
pub fn allow_entries(dir: &Path, version: u16) -> Result<(), FileError> {
    if version <= ENTRY_VERSION_WITHOUT_KEY {
        return Ok(());
    }
    match read_parts(dir) {
        Ok((_, known)) if known >= version => Ok(()),
        Ok((others, _)) => write_parts(dir, &others, version),
        // No program opens a directory without this file.
        Err(FileError::Missing { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Whether `allow_entries` could write the file: it is written again as it is. To be asked before the first entry of a
/// new version, because a node that cannot store the note has to stop.
///
/// # Errors
/// The file cannot be read or written.
pub fn check_writable(dir: &Path) -> Result<(), FileError> {
    let (others, version) = read_parts(dir)?;
    write_parts(dir, &others, version)
}

impl NodeFile {
    /// Writes the `node.yaml` of a new node in one step. `entry_version`: that of the configuration with which the log
    /// begins.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_new(&self, dir: &Path, entry_version: u16) -> Result<(), FileError> {
        let path = node_file(dir);
        let text = serde_yaml::to_string(self).map_err(|source| FileError::Yaml { path, source })?;
        // A new node has no earlier file, and an unreadable one is being replaced.
        let (earlier, _) = read_parts(dir).unwrap_or_default();
        write_parts(dir, &(text + super::backup::line_in(&earlier)), entry_version)
    }
}

/// The file without the key, and the value of the key.
pub(super) fn read_parts(dir: &Path) -> Result<(String, u16), FileError> {
    let path = node_file(dir);
    let bytes = read_small(&path)?;
    let text = match text::decode(&bytes) {
        Ok(text) => text,
        Err(error) => return Err(FileError::Io { path, source: error.into() }),
    };
    let (others, version) = split(&text).map_err(|source| FileError::Yaml { path, source })?;
    Ok((others.replace(&format!("{COMMENT}\n"), ""), version))
}

/// On a full disk, this takes the room that is held back: without the note, the node could not go on.
pub(super) fn write_parts(dir: &Path, others: &str, version: u16) -> Result<(), FileError> {
    let (path, text) = (node_file(dir), join(others, version));
    // A link to a file elsewhere stays one.
    let path = path.canonicalize().unwrap_or(path);
    let write = || disk::replace(&disk::RealDisk, &path, text.as_bytes());
    with_reserve(&disk::RealDisk, &layout::data_dir(dir), write)
        .map_err(|source| FileError::Io { path: path.clone(), source })
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRITTEN: &str = "\
cluster: demo
cluster_id: 00000000000000000000000000000abc
id: 2
name: n2
listen: 127.0.0.1:7002
advertise: 127.0.0.1:7002
";

    /// `NodeFile` has the fields that released programs know, and refuses others as they do.
    fn old_program_reads(dir: &Path) -> Result<NodeFile, serde_yaml::Error> {
        serde_yaml::from_str(&std::fs::read_to_string(node_file(dir)).unwrap())
    }

    #[test]
    fn released_programs_refuse_a_directory_from_the_first_entry_on_that_they_misread() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        std::fs::write(node_file(dir), WRITTEN).unwrap();
        let file = NodeFile::read(dir).unwrap();
        allow_entries(dir, ENTRY_VERSION_WITHOUT_KEY).unwrap();
        check_writable(dir).unwrap();
        assert_eq!(old_program_reads(dir).unwrap(), file, "until then, the node can go back");
        for version in ENTRY_VERSION_WITHOUT_KEY + 1..ENTRY_VERSION_WITHOUT_KEY + 4 {
            allow_entries(dir, version).unwrap();
            // A later start may save other settings.
            NodeFile::read(dir).unwrap().write(dir).unwrap();
            allow_entries(dir, 1).unwrap();
            check_writable(dir).unwrap();
            assert_eq!((entry_version(dir).unwrap(), NodeFile::read(dir).unwrap()), (version, file.clone()));
            assert!(
                old_program_reads(dir)
                    .unwrap_err()
                    .to_string()
                    .contains("unknown field `upgrade_raftctl_for_entry_version`")
            );
        }
        let text = std::fs::read_to_string(node_file(dir)).unwrap();
        assert_eq!((text.matches(COMMENT).count(), text.matches(KEY).count()), (1, 1), "{text}");
    }

    #[test]
    fn a_new_node_has_the_version_of_its_first_configuration() {
        let folder = tempfile::tempdir().unwrap();
        let file: NodeFile = serde_yaml::from_str(WRITTEN).unwrap();
        file.write_new(folder.path(), ENTRY_VERSION_WITHOUT_KEY + 1).unwrap();
        assert!(old_program_reads(folder.path()).is_err());
        file.write_new(folder.path(), ENTRY_VERSION_WITHOUT_KEY).unwrap();
        assert_eq!(old_program_reads(folder.path()).unwrap(), file);
    }

    #[test]
    fn errors_name_the_right_line_and_a_version_that_is_no_number_is_one() {
        let folder = tempfile::tempdir().unwrap();
        let read = |text: &str| {
            std::fs::write(node_file(folder.path()), text).unwrap();
            NodeFile::read(folder.path()).unwrap_err().to_string()
        };
        let error = read(&format!("{KEY} 11\n{WRITTEN}surprise: 1\n"));
        assert!(error.contains("surprise") && error.contains("line 8"), "{error}");
        read(&format!("{WRITTEN}{KEY} soon\n"));
    }
}
