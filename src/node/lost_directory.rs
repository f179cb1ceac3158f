//! Ends a node once its data directory is deleted or replaced. What it writes to deleted files is not durable. And it
//! creates and removes files by their paths, so it would damage a directory that has taken the place.
//!
//! A node whose directory was only renamed continues, because its open files are still durable.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use raftctl_observe::{Level, Log};
use raftctl_storage::layout;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The checks end when this is dropped.
pub struct Watch {
    _until_dropped: Sender<()>,
}

/// Begins to check the data directory, which this process has locked. A thread does that, because a disk may hang.
///
/// # Errors
/// The directory cannot be opened, or the system provides no thread.
pub fn watch(dir: &Path, log: &Arc<Log>) -> io::Result<Watch> {
    let (path, log) = (layout::lock_file(&layout::data_dir(dir)), Arc::clone(log));
    // While the file is open, no other one gets its inode.
    let own = File::open(&path)?;
    let (sender, receiver) = mpsc::channel();
    let check = move || {
        while receiver.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let because = match (own.metadata(), fs::metadata(&path)) {
                (Ok(own), Ok(found)) if (own.dev(), own.ino()) != (found.dev(), found.ino()) => "replaced",
                (Ok(own), Err(error)) if own.nlink() == 0 && error.kind() == io::ErrorKind::NotFound => "deleted",
                // The journal reports a failing disk.
                _ => continue,
            };
            log.line(Level::Error, &format!("stopped: {} was {because} while the node was running", path.display()));
            raftctl_observe::file_thread::flush();
            // An orderly stop would write to these paths.
            std::process::exit(1);
        }
    };
    std::thread::Builder::new().name("directory".to_owned()).spawn(check)?;
    Ok(Watch { _until_dropped: sender })
}
