//! Lets a pipe, such as `<(zcat backup.snap.gz)`, stand in for a file that is read at any offset and more than once.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::{FileTypeExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

/// The path of this process's standard input.
pub const STDIN: &str = "/dev/stdin";

/// Longest content of a pipe that is copied: 64 GiB.
const PIPE_BYTES_MAX: u64 = 1 << 36;

/// The copy of each pipe that was opened. A failure is kept too: a second attempt would get only the rest of the
/// content, which would look damaged.
static COPIES: Mutex<BTreeMap<PathBuf, io::Result<Arc<File>>>> = Mutex::new(BTreeMap::new());

static ARE_REFUSED: AtomicBool = AtomicBool::new(false);

/// From now on, `open_seekable` neither waits for a pipe nor copies it, and reading one fails. A process needs this if
/// it reads files that less privileged users can replace.
pub fn refuse() {
    ARE_REFUSED.store(true, Ordering::Relaxed);
}

/// Opens a file for reads at given offsets. A pipe is first copied to a private temporary file without a name, which
/// lasts until the process ends.
///
/// # Errors
/// The file cannot be opened, or the pipe is empty or cannot be copied.
pub fn open_seekable(path: &Path) -> io::Result<Arc<File>> {
    if ARE_REFUSED.load(Ordering::Relaxed) {
        let without_waiting = rustix::fs::OFlags::NONBLOCK.bits().cast_signed();
        return OpenOptions::new().read(true).custom_flags(without_waiting).open(path).map(Arc::new);
    }
    let kind = fs::metadata(path)?.file_type();
    // Some programs give their children a socket as standard input.
    if !kind.is_fifo() && !kind.is_socket() {
        return File::open(path).map(Arc::new);
    }
    let mut copies = COPIES.lock().expect("no holder of this lock panics");
    match copies.entry(path.to_path_buf()).or_insert_with(|| copy(path).map(Arc::new)) {
        Ok(file) => Ok(Arc::clone(file)),
        Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
    }
}

fn copy(pipe: &Path) -> io::Result<File> {
    let content: Box<dyn Read> =
        if pipe == Path::new(STDIN) { Box::new(io::stdin()) } else { Box::new(File::open(pipe)?) };
    let directory = std::env::temp_dir();
    let failed = |error: io::Error| {
        let place = directory.display();
        io::Error::other(format!("cannot copy the pipe to {place}: {error}; TMPDIR selects another directory"))
    };
    let mut file = unnamed_file(&directory).map_err(failed)?;
    match io::copy(&mut content.take(PIPE_BYTES_MAX + 1), &mut file).map_err(failed)? {
        0 => Err(io::Error::other("the pipe is empty; the command that writes to it may have failed")),
        1..=PIPE_BYTES_MAX => Ok(file),
        _ => Err(io::Error::other(format!("the pipe has more than {} GiB; save it as a file", PIPE_BYTES_MAX >> 30))),
    }
}

fn unnamed_file(directory: &Path) -> io::Result<File> {
    let nanoseconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
    let path = directory.join(format!("raftctl-pipe.{}.{nanoseconds}", std::process::id()));
    let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
    fs::remove_file(&path)?;
    Ok(file)
}
