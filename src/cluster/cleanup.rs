//! Removes temporary files with data or keys, however the command ends.
//!
//! No handler runs after SIGKILL, and the readers of logs need files with names. So a second process waits at a pipe,
//! which the system closes when the command ends, and then removes the path. If both are killed, as with their container,
//! the next command that needs a scratch directory removes the abandoned ones.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use raftctl_system::process::present_program;

/// The name under which this program is started as the second process.
const PROGRAM_NAME: &str = "raftctl-cleanup";

/// Beginning of the names of scratch directories.
pub(crate) const SCRATCH_PREFIX: &str = "raftctl-scratch-";

/// Whether this program calls `requested`. One that only uses the library must not be started again.
static IS_OFFERED: AtomicBool = AtomicBool::new(false);

/// The path to pass to `serve`, if this is the second process. A program calls this first.
pub fn requested() -> Option<PathBuf> {
    IS_OFFERED.store(true, Ordering::Relaxed);
    let mut words = std::env::args_os();
    words.next().filter(|name| name == PROGRAM_NAME).and_then(|_| words.next()).map(PathBuf::from)
}

/// The work of the second process, which must ignore signals by now.
///
/// # Errors
/// The path cannot be removed.
pub fn serve(path: &Path) -> io::Result<()> {
    // Both fail only if the command has ended already.
    let _ = io::stdout().write_all(b"\n").and_then(|()| io::stdout().flush());
    let _ = io::copy(&mut io::stdin(), &mut io::sink());
    if fs::symlink_metadata(path)?.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
}

/// The second process. Dropping this value ends it, and removes nothing.
pub(crate) struct Cleanup(Child);

impl Cleanup {
    /// None if no process can be started, which must not keep a backup from being saved or restored.
    pub(crate) fn start(path: &Path) -> Option<Cleanup> {
        let mut command = Command::new(present_program().ok().filter(|_| IS_OFFERED.load(Ordering::Relaxed))?);
        // In a group of its own, it outlives a signal to the command's group.
        command.arg0(PROGRAM_NAME).arg(path).process_group(0);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
        let ready = child.stdout.take();
        let cleanup = Cleanup(child);
        ready?.read_exact(&mut [0]).ok().map(|()| cleanup)
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        // Both fail only if the process has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Marks an empty scratch directory as used until the result is dropped. None on a file system without locks, where
/// `remove_abandoned` gets no lock either.
pub(crate) fn hold(directory: &Path) -> Option<File> {
    File::open(directory).ok().filter(|opened| opened.lock().is_ok())
}

/// Removes this user's scratch directories in `parent` that no command holds. One that stays is tried again next time.
pub(crate) fn remove_abandoned(parent: &Path) {
    let user = rustix::process::geteuid().as_raw();
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_own = entry.file_name().to_string_lossy().starts_with(SCRATCH_PREFIX)
            && entry.metadata().is_ok_and(|facts| facts.is_dir() && facts.uid() == user);
        // An empty one may be so new that its command does not hold it yet.
        let is_filled = || fs::read_dir(entry.path()).is_ok_and(|mut files| files.next().is_some());
        if is_own && is_filled() && File::open(entry.path()).is_ok_and(|opened| opened.try_lock().is_ok()) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_scratch_directories_that_nobody_holds_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let paths = ["raftctl-scratch-abandoned", "raftctl-scratch-held", "raftctl-scratch-new", "raftctl-other"]
            .map(|name| parent.path().join(name));
        paths.iter().for_each(|path| fs::create_dir(path).unwrap());
        let _held = hold(&paths[1]);
        [0, 1, 3].iter().for_each(|at| fs::write(paths[*at].join("data"), "secret").unwrap());
        remove_abandoned(parent.path());
        assert_eq!(paths.map(|path| path.exists()), [false, true, true, true]);
    }
}
