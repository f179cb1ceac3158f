//! Finds the binary of a node that is taken over. Its service will run a copy of that binary, and so will new members.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_cluster::host_record::Binary;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;

use super::owner::User;
use super::store::{self, Store};
use super::wire::failed_at;
use super::{systemd, trust};
use crate::binaries::{hash_of, hash_of_file};

/// The places where an operator installs raftctl.
const INSTALLED: [&str; 2] = [store::COMMAND, "/usr/bin/raftctl"];

/// The directories in which systemd looks for a bare name.
const SEARCH_PATH: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];

/// `service`: root's unit that runs the node. `running`: the kernel's link to the binary of its process.
pub(super) fn of_node(
    store: &mut Store,
    directory: &Path,
    service: Option<&str>,
    running: Option<PathBuf>,
) -> Result<Binary, Failure> {
    // A removed node never starts again, so any binary will do.
    if layout::is_removed(directory) {
        let agent = store.agent().to_path_buf();
        return store::describe(store.note(&agent)?, User::nobody().command(&agent));
    }
    let in_unit = service.map(systemd::program_of).transpose()?.flatten();
    let candidates = match &in_unit {
        // An absolute path replaces the directory.
        Some(program) => SEARCH_PATH.map(|bin| Path::new(bin).join(program)).to_vec(),
        None => INSTALLED.map(PathBuf::from).to_vec(),
    };
    let installed = candidates.into_iter().find(|path| path.exists());
    let binary = running.or_else(|| installed.as_ref()?.canonicalize().ok()).ok_or_else(|| not_found(directory))?;
    let file = File::open(&binary).map_err(failed_at("read", &binary))?;
    refuse_capabilities(&file)?;
    let hash = hash_of_file(&file).map_err(failed_at("read", &binary))?;
    let path = fs::read_link(&binary).unwrap_or_else(|_| binary.clone());

    let is_named = in_unit.and(installed).is_some_and(|program| is_at(&file, &program));
    if !is_named && !trust::is_protected_file(&file, &path) && !has_protected_copy(store, &hash) {
        return Err(untrusted(directory, &path, &binary));
    }
    store.remember(&hash, &binary);
    // A user may not run the link of a process that has another group, or a capability.
    let runnable = if is_at(&file, &path) { &path } else { &binary };
    store::describe(hash, User::owning(directory)?.command(runnable))
}

fn is_at(file: &File, path: &Path) -> bool {
    let identity = |facts: fs::Metadata| (facts.dev(), facts.ino());
    file.metadata().map(identity).is_ok_and(|own| fs::metadata(path).map(identity).is_ok_and(|other| own == other))
}

fn has_protected_copy(store: &Store, hash: &str) -> bool {
    let installed = INSTALLED.into_iter().map(Path::new).filter(|path| trust::is_protected(path));
    store::has(hash) || installed.chain([store.agent()]).any(|path| hash_of(path).is_ok_and(|found| found == hash))
}

fn refuse_capabilities(file: &File) -> Result<(), Failure> {
    if rustix::fs::fgetxattr(file, "security.capability", &mut [0; 64]).is_err() {
        return Ok(());
    }
    Err(Failure::new(Code::HostConflict, "the binary of its node has file capabilities, which a copy would lose")
        .fix("give them to its service with `AmbientCapabilities=`, and remove them from the file with `setcap -r`"))
}

fn not_found(directory: &Path) -> Failure {
    Failure::new(Code::HostUnsuitable, format!("cannot tell which binary runs the node in {}", directory.display()))
        .fix(format!(
            "copy the raftctl that it ran to {} on that host, then run the same command again",
            store::COMMAND
        ))
}

fn untrusted(directory: &Path, path: &Path, source: &Path) -> Failure {
    Failure::new(Code::HostConflict, format!("cannot trust the binary of the node in {}", directory.display()))
        .cause(format!("a user other than root can change {path:?}, and no unit of root runs that file"))
        .fix(format!(
            "new members would run it, too, so compare {} with your release of raftctl\n\
             install that release on the host as {}, where only root may write, and run the same command again",
            quoted_path(source),
            INSTALLED.join(" or ")
        ))
}
