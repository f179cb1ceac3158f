//! `DIR/keep-logs`: how many bytes of older logs and snapshots the node keeps (`storage::kept_logs`). It has a file of its
//! own, because versions without this setting refuse a `node.yaml` that they do not know completely.

use std::io;
use std::path::{Path, PathBuf};

use super::{FileError, read_note, replace_small};
use crate::disk::{Disk as _, RealDisk};

/// The size without this file.
pub const KEEP_LOGS_BYTES_DEFAULT: u64 = 1 << 30;

/// Largest size that can be set.
pub const KEEP_LOGS_BYTES_MAX: u64 = 1 << 40;

fn keep_logs_file(dir: &Path) -> PathBuf {
    super::files::KEEP_LOGS.path_in(dir)
}

/// How many bytes the node keeps. A file that a power cut has emptied counts as missing.
///
/// # Errors
/// The file is there and cannot be read.
pub fn keep_logs_bytes(dir: &Path) -> Result<u64, FileError> {
    let stated = read_note(&keep_logs_file(dir))?.and_then(|text| text.parse().ok());
    Ok(stated.unwrap_or(KEEP_LOGS_BYTES_DEFAULT).min(KEEP_LOGS_BYTES_MAX))
}

/// Saves how many bytes the node keeps from its next start on.
///
/// # Errors
/// The file could not be written or removed.
pub fn set_keep_logs_bytes(dir: &Path, bytes: u64) -> Result<(), FileError> {
    let path = keep_logs_file(dir);
    if bytes != KEEP_LOGS_BYTES_DEFAULT {
        return replace_small(path, format!("{bytes}\n").as_bytes());
    }
    match RealDisk.remove(&path) {
        Err(source) if source.kind() != io::ErrorKind::NotFound => Err(FileError::Io { path, source }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_reads_back_and_the_default_needs_no_file() {
        let folder = tempfile::tempdir().unwrap();
        for bytes in [0, 5 << 20, KEEP_LOGS_BYTES_DEFAULT, KEEP_LOGS_BYTES_DEFAULT] {
            set_keep_logs_bytes(folder.path(), bytes).unwrap();
            assert_eq!(keep_logs_bytes(folder.path()).unwrap(), bytes);
            assert_eq!(keep_logs_file(folder.path()).exists(), bytes != KEEP_LOGS_BYTES_DEFAULT);
        }
        std::fs::write(keep_logs_file(folder.path()), "\0\0").unwrap();
        assert_eq!(keep_logs_bytes(folder.path()).unwrap(), KEEP_LOGS_BYTES_DEFAULT);
    }
}
