//! Follows and removes paths on this host.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use raftctl_diagnostic::Failure;

use super::systemd::UNITS;
use super::wire::failed_at;

/// Maximum length of a chain of links, which may be a loop.
pub(super) const LINKS_MAX: usize = 40;

/// The path without links. Its end, or the target of a link, may not exist yet.
pub(super) fn resolved(path: &Path) -> PathBuf {
    let without_link = |path: &PathBuf| {
        let (link, target) = path.ancestors().find_map(|link| Some((link, fs::read_link(link).ok()?)))?;
        Some(link.parent()?.join(target).join(path.strip_prefix(link).ok()?).components().collect())
    };
    let path = std::iter::successors(Some(path.to_path_buf()), without_link).take(LINKS_MAX).last().unwrap_or_default();
    // This removes the `..` of relative links.
    let real = |above: &Path| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?));
    path.ancestors().find_map(real).as_ref().unwrap_or(&path).components().collect()
}

/// Removes a file, and its directory if that is empty then.
pub(super) fn remove_file(path: &Path) -> Result<(), Failure> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(failed_at("remove", path)(error)),
        _ => {}
    }
    let _ = path.parent().filter(|parent| *parent != Path::new(UNITS)).map(fs::remove_dir);
    Ok(())
}

/// The error for a record or a unit that cannot be written.
pub(super) fn not_written(path: &Path, error: &std::io::Error) -> Failure {
    crate::error::unwritable(path, error)
        .fix("free up space on that host, or repair its disk, and run the same command again")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_followed_to_a_disk_that_is_not_there() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        fs::create_dir(root.join("srv")).unwrap();
        std::os::unix::fs::symlink("../mnt/disk", root.join("srv/data")).unwrap();
        assert_eq!(resolved(&root.join("srv/data/n1/")), root.join("mnt/disk/n1"));
        assert_eq!(resolved(&root.join("srv/n1")), root.join("srv/n1"));
    }
}
