//! Lets the later sessions of a command with a host use the connection of its first one. Firewalls limit the rate of
//! SSH connections, and a login takes several round trips.
//!
//! The first `ssh` is a master of OpenSSH, with a socket that only this command knows. If that master has ended, or the
//! server allows no further session, a later `ssh` logs in by itself.

use std::collections::BTreeMap;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use raftctl_cluster::atomic_file::TemporaryDirectory;

/// The masters of this process by their destinations, each with the path of its socket.
static MASTERS: Mutex<BTreeMap<String, (Weak<Process>, PathBuf)>> = Mutex::new(BTreeMap::new());

/// An `ssh`, which is killed once no session needs it.
pub(crate) struct Process(pub Child);

/// How one `ssh` reaches its host.
pub(crate) enum Login {
    /// As the user has configured it.
    Configured,
    /// It offers its connection at a socket in this directory.
    Master(TemporaryDirectory),
    /// It uses the connection of a master, and keeps that running.
    Shared { socket: PathBuf, _master: Arc<Process> },
}

impl Login {
    /// `configured` is the output of `ssh -G`. `may_offer`: the caller drops its session, which removes the directory.
    pub(crate) fn choose(destination: &str, configured: &str, may_offer: bool) -> Login {
        let known = MASTERS.lock().unwrap_or_else(PoisonError::into_inner).get(destination).cloned();
        if let Some((master, socket)) = known.filter(|(_, socket)| socket.exists())
            && let Some(master) = master.upgrade()
        {
            return Login::Shared { socket, _master: master };
        }
        if !may_offer || has_users_master(configured) {
            return Login::Configured;
        }
        let places = [std::env::temp_dir(), PathBuf::from("/tmp")];
        places.iter().find_map(|place| socket_directory(place)).map_or(Login::Configured, Login::Master)
    }

    pub(crate) fn options(&self) -> Vec<String> {
        let path = |socket: &Path| format!("ControlPath={}", socket.display());
        match self {
            Login::Configured => Vec::new(),
            Login::Master(directory) => {
                vec![path(&socket_in(directory)), "ControlMaster=yes".to_owned(), "ControlPersist=no".to_owned()]
            }
            Login::Shared { socket, .. } => vec![path(socket)],
        }
    }

    /// Lets later sessions find the process that was started with these options.
    pub(crate) fn offer(&self, destination: &str, process: &Arc<Process>) {
        if let Login::Master(directory) = self {
            let master = (Arc::downgrade(process), socket_in(directory));
            MASTERS.lock().unwrap_or_else(PoisonError::into_inner).insert(destination.to_owned(), master);
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Whether the user may have a master for this host. With a second factor, that is the only way in without a prompt.
fn has_users_master(configured: &str) -> bool {
    let path = configured.lines().find_map(|line| line.strip_prefix("controlpath "));
    // Older versions print the path before they expand it.
    path.is_some_and(|path| path.contains(['%', '~']) || Path::new(path).exists())
}

fn socket_in(directory: &TemporaryDirectory) -> PathBuf {
    directory.path().join("s")
}

/// A private directory below `parent`; none if `ssh` would misread its path, or fail to create a socket there.
fn socket_directory(parent: &Path) -> Option<TemporaryDirectory> {
    parent.to_str().filter(|path| path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(&byte)))?;
    let directory = TemporaryDirectory::beside(&parent.join(format!("raftctl-{:08x}", rand::random::<u32>()))).ok()?;
    // `ssh` binds a name that is this much longer, and then links it.
    let trial = socket_in(&directory).with_extension("0123456789abcdef");
    UnixListener::bind(&trial).and_then(|_| std::fs::hard_link(&trial, trial.with_extension("link"))).ok()?;
    Some(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_master_of_the_user_is_preferred_if_it_may_be_running() {
        let settings = ["controlpath /", "controlpath ~/.ssh/%C", "controlpath /no/such/socket", "port 22"];
        assert_eq!(settings.map(has_users_master), [true, true, false, false]);
    }

    #[test]
    fn a_directory_that_ssh_cannot_use_is_passed_over() {
        let parent = tempfile::tempdir_in("/tmp").unwrap();
        for (name, is_usable) in [("plain", true), ("a b", false), ("100%", false), (&"long".repeat(20), false)] {
            let place = parent.path().join(name);
            std::fs::create_dir(&place).unwrap();
            assert_eq!(socket_directory(&place).is_some(), is_usable, "{name}");
        }
    }
}
