//! Advice for a node that cannot get at its files. Their contents may be intact, so it never suggests deleting them.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_cluster::quoting::quoted_path;

/// Levels of a node's directory, as in `data/log/FILE`.
const DEPTH_MAX: usize = 3;

/// What to do after an error of the operating system about a file in this node's directory.
pub fn access_advice(directory: &Path) -> String {
    let (user, place) = (rustix::process::geteuid().as_raw(), quoted_path(directory));
    match foreign_file(directory, user, DEPTH_MAX) {
        Some((path, owner)) => format!(
            "keep the data: {} belongs to user {owner}, but the node runs as user {user}\n\
             run the node as the owner of its files (`runAsUser` in a pod), or change their owner: chown -R {user} {place}",
            path.display()
        ),
        None => format!(
            "keep the data; check the permissions, the mount and the disk of {place}, then start the node again"
        ),
    }
}

/// A file at or below `path` that does not belong to `user`, with its owner. Files come before their directory, because
/// the root of a volume often belongs to another user without harm.
fn foreign_file(path: &Path, user: u32, depth: usize) -> Option<(PathBuf, u32)> {
    let inside = depth.checked_sub(1).and_then(|below| {
        let mut entries = fs::read_dir(path).ok()?.flatten().filter(|entry| entry.file_name() != "lost+found");
        entries.find_map(|entry| foreign_file(&entry.path(), user, below))
    });
    let is_closed = || rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_err();
    inside.or_else(|| {
        let facts = fs::metadata(path).ok()?;
        (facts.uid() != user && (facts.is_file() || is_closed())).then(|| (path.to_owned(), facts.uid()))
    })
}
