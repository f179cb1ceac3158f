//! A witness in a directory: on an NFS or SMB share, or, for tests, on this machine.
//!
//! Each version is a new file, `witness.1`, `witness.2` and so on, and the highest number counts. A file gets its name
//! by `link`, which is atomic on every server and fails if the name exists. Locks and `O_EXCL` are not.
//!
//! A writer that was delayed for long may give its file a number that was removed meanwhile. So it looks again after the
//! link: the highest number is never removed, and a higher one than its own tells the writer that it was too late.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use raftctl_objects::{ObjectVersion, on_own_thread};
use rustix::io::Errno;
use tokio::sync::Semaphore;

use crate::{Cause, TEXT_BYTES_MAX, WRITERS};

/// Name of the files without their numbers.
const FILE: &str = "witness";

/// Beginning of the names of files that exist only during one request.
const TEMPORARY: &str = ".temporary-";

/// Age at which such a file is removed: its writer has died.
const TEMPORARY_AGE_MAX: Duration = Duration::from_secs(3_600);

/// Number of times that a file is looked for again because it was replaced meanwhile.
const READS_MAX: u32 = 5;

#[derive(Clone, Debug)]
pub(crate) struct Directory {
    path: PathBuf,
    /// A share that has gone away can stop a thread for ever, so their number has a bound.
    threads: Arc<Semaphore>,
}

impl Directory {
    pub(crate) fn new(path: &Path) -> Directory {
        Directory { path: path.to_path_buf(), threads: Arc::new(Semaphore::new(WRITERS)) }
    }

    pub(crate) async fn read(&self, suffix: &str) -> Result<Option<ObjectVersion>, Cause> {
        let name = format!("{FILE}{suffix}");
        self.run(move |folder| folder.read(&name)).await
    }

    pub(crate) async fn swap(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, Cause> {
        let (name, text) = (format!("{FILE}{suffix}"), text.to_owned());
        let old = old.map_or(0, |old| old.parse().expect("marks are numbers that `read` has made"));
        self.run(move |folder| folder.swap(&name, old, &text)).await
    }

    pub(crate) async fn remove(&self, suffix: &str) -> Result<(), Cause> {
        let name = format!("{FILE}{suffix}");
        self.run(move |folder| folder.remove_below(&name, &folder.list(&name)?, u64::MAX)).await
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Folder) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Cause> {
        let permit = Arc::clone(&self.threads).acquire_owned().await.expect("the semaphore is never closed");
        let folder = Folder(self.path.clone());
        let result = on_own_thread(move || {
            let result = work(&folder);
            drop(permit);
            result
        });
        result.await?.map_err(|error| cause_of(&self.path, &error))
    }
}

fn cause_of(path: &Path, error: &io::Error) -> Cause {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => Cause::Absent,
        ErrorKind::PermissionDenied => Cause::Misconfigured {
            because: error.to_string(),
            fix: "let the nodes' user read and write the directory and its files, with the same user ID on both \
                 machines"
                .to_owned(),
        },
        ErrorKind::ReadOnlyFilesystem => Cause::Misconfigured {
            because: error.to_string(),
            fix: format!(
                "if the node is a systemd service, add `ReadWritePaths=\"-{}\"` under [Service] with `systemctl edit` on \
                 both machines, and restart one node after the other; otherwise mount the share for writing",
                writable_place(path).display()
            ),
        },
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Cause::Misconfigured { because: error.to_string(), fix: "free up space on the share".to_owned() }
        }
        ErrorKind::Unsupported => Cause::Untrustworthy(error.to_string()),
        _ => Cause::Unusable(error.to_string()),
    }
}

/// The directory that a sandbox must leave writable for a witness at `path`. That is its parent: the witness may not
/// exist yet.
pub(crate) fn writable_place(path: &Path) -> &Path {
    path.parent().filter(|parent| parent.parent().is_some()).unwrap_or(path)
}

/// Whether a directory is on a disk of this machine, as far as that can be seen. Other file systems may be shared.
pub(crate) fn is_on_this_machine(path: &Path) -> bool {
    raftctl_system::disk::is_local(path)
}

/// The directory, for the thread that works on its files.
struct Folder(PathBuf);

impl Folder {
    fn file(&self, name: &str, number: u64) -> PathBuf {
        self.0.join(format!("{name}.{number}"))
    }

    fn read(&self, name: &str) -> io::Result<Option<ObjectVersion>> {
        for _ in 0..READS_MAX {
            let Some(newest) = self.list(name)?.into_iter().max() else { return Ok(None) };
            let mut text = Vec::new();
            match File::open(self.file(name, newest)).and_then(|file| file.take(TEXT_BYTES_MAX).read_to_end(&mut text))
            {
                Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::StaleNetworkFileHandle) => {
                    continue;
                }
                read => read?,
            };
            return Ok(Some(ObjectVersion { mark: newest.to_string(), text }));
        }
        Err(io::Error::other("its files are replaced faster than they can be read"))
    }

    /// Adds the file after number `old`, unless another writer has done that. Zero stands for no file.
    fn swap(&self, name: &str, old: u64, text: &str) -> io::Result<bool> {
        if old == 0 {
            match fs::create_dir(&self.0) {
                Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
                _ => {}
            }
        }
        let numbers = self.list(name)?;
        if numbers.iter().max().copied().unwrap_or_default() != old {
            return Ok(false);
        }
        // The last file stays beside the new one, so that a list that is read meanwhile has one of them.
        self.remove_below(name, &numbers, old)?;
        self.add(name, old + 1, text)
    }

    fn add(&self, name: &str, number: u64, text: &str) -> io::Result<bool> {
        let draft = self.temporary(text)?;
        if let Err(error) = fs::hard_link(&draft.0, self.file(name, number)) {
            return match Errno::from_io_error(&error) {
                Some(Errno::EXIST) => Ok(false),
                // The last two differ on macOS.
                Some(errno) if [Errno::PERM, Errno::NOSYS, Errno::OPNOTSUPP, Errno::NOTSUP].contains(&errno) => {
                    Err(io::Error::new(ErrorKind::Unsupported, "its file system does not support hard links"))
                }
                _ => Err(error),
            };
        }
        raftctl_system::disk::sync_shared_directory(&self.0)?;
        Ok(self.list(name)?.into_iter().max() == Some(number))
    }

    fn remove_below(&self, name: &str, numbers: &[u64], end: u64) -> io::Result<()> {
        for number in numbers.iter().filter(|number| **number < end) {
            remove(&self.file(name, *number))?;
        }
        Ok(())
    }

    /// The numbers of the files. NFS and SMB clients remember lists of files for up to a minute, but not those from
    /// before they have made a file themselves. So this makes one, and the list must have it.
    fn list(&self, name: &str) -> io::Result<Vec<u64>> {
        let marker = self.temporary("")?;
        // The server sets the times of files, so only its own clock can tell their age.
        let now = fs::metadata(&marker.0)?.modified()?;
        let (mut numbers, mut is_new) = (Vec::new(), false);
        for entry in fs::read_dir(&self.0)? {
            let entry = entry?;
            let file = entry.file_name().to_string_lossy().into_owned();
            is_new |= marker.0.ends_with(&file);
            if let Some(number) = file.strip_prefix(name).and_then(|rest| rest.strip_prefix('.')) {
                numbers.extend(number.parse::<u64>().ok());
            } else if file.starts_with(TEMPORARY) && is_old(&entry, now) {
                remove(&entry.path())?;
            }
        }
        if is_new { Ok(numbers) } else { Err(io::Error::other("it shows an outdated list of its files")) }
    }

    /// A durable file that is removed when the value is dropped.
    fn temporary(&self, text: &str) -> io::Result<Temporary> {
        let path = self.0.join(format!("{TEMPORARY}{:016x}", rand::random::<u64>()));
        let mut file = OpenOptions::new().write(true).create_new(true).open(&path)?;
        let temporary = Temporary(path);
        if !text.is_empty() {
            file.write_all(text.as_bytes())?;
            raftctl_system::disk::sync(&file)?;
        }
        Ok(temporary)
    }
}

/// Whether the writer of a temporary file must have died.
fn is_old(entry: &fs::DirEntry, now: SystemTime) -> bool {
    let modified = entry.metadata().and_then(|metadata| metadata.modified());
    modified.is_ok_and(|modified| now.duration_since(modified).is_ok_and(|age| age > TEMPORARY_AGE_MAX))
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

struct Temporary(PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        // If that fails, a later request removes the file once it is old.
        let _ = fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_temporary_files_that_are_old_by_the_clock_of_the_share_are_removed() {
        let share = tempfile::tempdir().expect("there is room");
        let folder = Folder(share.path().to_path_buf());
        let draft = folder.temporary("text").expect("there is room");
        let written = SystemTime::now() - TEMPORARY_AGE_MAX * 2;
        File::open(&draft.0).and_then(|file| file.set_modified(written)).expect("it is this user's");
        let entry = fs::read_dir(share.path()).expect("it exists").flatten().next().expect("it has the draft");
        assert!(!is_old(&entry, written + Duration::from_secs(1)), "the share's clock is two hours behind");
        folder.list("witness").expect("the folder is there");
        assert!(!draft.0.exists(), "this share's clock is right");
    }

    #[test]
    fn a_read_only_directory_is_explained_with_the_line_for_systemd() {
        let cause = cause_of(Path::new("/srv/share/raft"), &ErrorKind::ReadOnlyFilesystem.into());
        assert!(matches!(cause, Cause::Misconfigured { fix, .. } if fix.contains("`ReadWritePaths=\"-/srv/share\"`")));
        assert_eq!(writable_place(Path::new("/share")), Path::new("/share"));
    }

    /// The delayed writer compared the numbers before the others wrote, and its own number is free again.
    #[test]
    fn a_writer_that_was_delayed_for_long_does_not_win() {
        let share = tempfile::tempdir().expect("there is room");
        let folder = Folder(share.path().to_path_buf());
        for old in 0..4 {
            assert!(folder.swap("witness", old, "text").expect("the folder is there"));
        }
        assert!(!folder.swap("witness", 1, "late").expect("the folder is there"));
        assert!(!folder.add("witness", 2, "late").expect("the folder is there"));
        let newest = folder.read("witness").expect("the folder is there").expect("it has a file");
        assert_eq!((newest.mark.as_str(), newest.text.as_slice()), ("4", &b"text"[..]));
        assert!(folder.swap("witness", 4, "next").expect("the folder is there"));
        assert_eq!(folder.list("witness").expect("the folder is there").len(), 2, "the late file is removed, too");
    }
}
