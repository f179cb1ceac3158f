//! The lock that lets only one command at a time change a host.
//!
//! The first line of its file has the id of the holder's session. The second describes the holder for other users.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use crate::protocol::Locked;

/// Maximum number of characters in the description of a holder.
const HOLDER_CHARACTERS_MAX: usize = 200;

/// Tries to take the lock. It is held until the returned file is closed.
pub(super) fn take(path: &Path, session: u64, holder: &str) -> io::Result<(Locked, Option<File>)> {
    // Other users must not be able to open it, and so to hold it.
    let mut file = File::options().mode(0o600).read(true).append(true).create(true).open(path)?;
    match file.try_lock() {
        Ok(()) => {
            // The description is printed on the terminals of other users.
            let holder: String = holder.chars().filter(|one| !one.is_control()).take(HOLDER_CHARACTERS_MAX).collect();
            file.set_len(0)?;
            file.write_all(format!("{session}\n{holder}").as_bytes())?;
            Ok((Locked::Yes, Some(file)))
        }
        Err(TryLockError::WouldBlock) => {
            let is_own = io::read_to_string(file)?.lines().next() == Some(&session.to_string());
            Ok((if is_own { Locked::BySameSession } else { Locked::ByOther }, None))
        }
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// The description of the last holder.
pub(super) fn holder(path: &Path) -> io::Result<String> {
    Ok(fs::read_to_string(path)?.lines().nth(1).unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_command_learns_who_has_the_lock() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let (first, _held) = take(&path, 1, "`cluster up`\n of ann").unwrap();
        assert_eq!(first, Locked::Yes);
        assert_eq!(take(&path, 1, "").unwrap().0, Locked::BySameSession);
        assert_eq!(take(&path, 2, "`recover` of bob").unwrap().0, Locked::ByOther);
        assert_eq!(holder(&path).unwrap(), "`cluster up` of ann");
    }
}
