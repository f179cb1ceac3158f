//! Counts and limits the files and connections that this process has open. Clients may not use the last descriptors: a
//! node that cannot open the next file of its log has to stop.

use std::io;
use std::os::fd::{AsFd, AsRawFd as _};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use raftctl_system::files::{open_count, soft_limit_max};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Descriptors reserved for the log, snapshots and peers.
pub const RESERVED: u64 = 64;

/// How many descriptors this process has and may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenFiles {
    pub open: u64,
    pub limit: u64,
}

impl OpenFiles {
    /// # Errors
    /// The operating system does not report them.
    pub fn count() -> io::Result<OpenFiles> {
        Ok(OpenFiles { open: open_count()?, limit: limit() })
    }

    /// A count that may be up to a second old. Counting takes longer with each connection, and so may the reuse of a count.
    pub fn recent() -> Option<OpenFiles> {
        static LAST: Mutex<Option<(Instant, OpenFiles)>> = Mutex::new(None);
        let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
        if last.is_none_or(|(at, files)| at.elapsed() > Duration::from_millis(files.open.min(1_000))) {
            *last = OpenFiles::count().ok().map(|files| (Instant::now(), files));
        }
        last.map(|(_, files)| files)
    }

    /// Whether clients have used three quarters of the descriptors that they may use.
    pub fn is_nearly_used_up(self) -> bool {
        self.open >= self.limit.saturating_sub(RESERVED) / 4 * 3
    }
}

/// The soft limit with which this process was started, if it has raised it.
static FIRST_LIMIT: OnceLock<u64> = OnceLock::new();

/// The soft limit that processes get which this one starts; none if it is this process's own.
pub fn limit_for_children() -> Option<u64> {
    FIRST_LIMIT.get().copied()
}

/// Raises the soft limit to the hard one. Shells and services set the soft one low for programs that use `select`.
///
/// # Errors
/// The operating system refused.
pub fn raise_limit() -> io::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    let highest = soft_limit_max(limit.maximum);
    if limit.current.unwrap_or(u64::MAX) >= highest.unwrap_or(u64::MAX) {
        return Ok(());
    }
    setrlimit(Resource::Nofile, Rlimit { current: highest, ..limit })?;
    if let Some(first) = limit.current {
        FIRST_LIMIT.get_or_init(|| first);
    }
    Ok(())
}

/// Whether a connection that was just accepted uses one of the reserved descriptors. The system always assigns the
/// lowest free number.
pub fn is_reserved(accepted: &impl AsFd) -> bool {
    let number = u64::from(accepted.as_fd().as_raw_fd().unsigned_abs());
    is_reserved_of(number, limit())
}

fn is_reserved_of(number: u64, limit: u64) -> bool {
    number >= limit.saturating_sub(RESERVED)
}

fn limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_none_of_the_last_descriptors_and_a_warning_comes_earlier() {
        assert_eq!([959, 960, 1_023].map(|number| is_reserved_of(number, 1_024)), [false, true, true]);
        assert!(!is_reserved_of(1 << 20, u64::MAX) && is_reserved_of(3, 10));
        assert_eq!([719, 720].map(|open| OpenFiles { open, limit: 1_024 }.is_nearly_used_up()), [false, true]);
        let here = OpenFiles::count().unwrap();
        assert!(here.open >= 3 && here.open < here.limit, "{here:?}");
    }
}
