//! The binaries on a host, each in `/usr/local/lib/raftctl/HASH/raftctl`. None is ever overwritten.
//!
//! `HASH` is a link to a directory below `FILES`, unless version 0.2 has created it. Units and agents of every version
//! therefore know a binary by the same path.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use raftctl_cluster::atomic_file::{Temporary, publish};
use raftctl_cluster::host_record::Binary;
use raftctl_cluster::place;
use raftctl_diagnostic::{Code, Failure};
use raftctl_system::disk::sync;
use serde::Deserialize;

use super::owner::User;
use super::wire::{failed, failed_at, output_of};
use crate::binaries::{READ_ONLY_FIX, build_advice, hash_of, is_hash};
use crate::tunnel::AGENT;

/// The link with which users of the host get the command, unless they have installed one.
pub(super) const COMMAND: &str = "/usr/local/bin/raftctl";

/// The real place of binaries. SELinux takes a file below `lib` for a library, and denies its service the network.
pub(super) const FILES: &str = "/usr/local/libexec/raftctl";

/// A file in the store that says that the link of the command has replaced a file of the user.
const REPLACED_MARKER: &str = "replaced-command";

/// Age from which on an uploaded agent counts as left behind by a power cut.
const UPLOAD_AGE_MAX: Duration = Duration::from_secs(24 * 3_600);

pub(super) struct Store {
    agent: PathBuf,
    /// Binaries outside of the store, by their hashes.
    others: BTreeMap<String, PathBuf>,
    /// Binaries in the store whose hashes were checked.
    intact: BTreeSet<String>,
}

pub(super) fn home() -> &'static Path {
    Path::new(AGENT).parent().expect("it is in a directory")
}

/// The path of the binary with this hash.
pub(super) fn path(hash: &str) -> Result<PathBuf, Failure> {
    match is_hash(hash) {
        true => Ok(home().join(hash).join("raftctl")),
        false => Err(Failure::new(Code::HostUnsuitable, format!("{hash:?} is not the hash of a binary"))),
    }
}

/// The hash of a binary in the store, unless it was written after it got its name. A user who copies a binary to the
/// link of the command overwrites such a file.
pub(super) fn known_hash(binary: &Path) -> Option<String> {
    let (file, directory) = (fs::metadata(binary).ok()?, fs::metadata(binary.parent()?).ok()?);
    hash_in(binary).filter(|_| file.ctime() <= directory.mtime() + 1)
}

/// The hash in the path of a binary in the store.
pub(super) fn hash_in(binary: &Path) -> Option<String> {
    let hash = binary.strip_prefix(home()).or_else(|_| binary.strip_prefix(FILES)).ok()?.parent()?.to_str()?;
    is_hash(hash).then(|| hash.to_owned())
}

fn is_stored_as(binary: &Path, hash: &str) -> bool {
    hash_in(binary).is_some_and(|found| found == hash)
}

/// Whether the store has the file with this hash.
pub(super) fn has(hash: &str) -> bool {
    path(hash).is_ok_and(|path| known_hash(&path).is_some() || hash_of(&path).is_ok_and(|found| found == hash))
}

/// Asks a binary for its version.
pub(super) fn describe(hash: String, mut command: Command) -> Result<Binary, Failure> {
    #[derive(Deserialize)]
    struct Version {
        version: String,
        build: Option<String>,
        entry_version: Option<u16>,
    }
    let said = output_of(command.args(["version", "-o", "json"]), &[]);
    let read = said.and_then(|said| serde_json::from_str(&said).map_err(failed("it reports no version")));
    let Version { version, build, entry_version } = read.map_err(|failure| {
        Failure::new(Code::HostUnsuitable, "the binary does not run here, or is not raftctl")
            .cause(failure.cause.unwrap_or(failure.what))
            .fix(build_advice(&format!("Linux {}", rustix::system::uname().machine().to_string_lossy())))
    })?;
    Ok(Binary { hash, version, build, entry_version })
}

fn describe_stored(hash: &str) -> Result<Binary, Failure> {
    describe(hash.to_owned(), User::nobody().command(&path(hash)?))
}

/// Replaces the link of the command with a copy, for a service that must keep its binary when the agent changes or goes.
pub(super) fn detach_command() -> Result<(), Failure> {
    let command = Path::new(COMMAND);
    let is_link = command.exists() && fs::read_link(command).is_ok_and(|target| target == Path::new(AGENT));
    if !is_link {
        return Ok(());
    }
    let temporary = Temporary::beside(command);
    let copied = fs::copy(command, temporary.path()).and_then(|_| sync(&File::open(temporary.path())?));
    copied.and_then(|()| publish(temporary.path(), command)).map_err(failed_at("write", command))
}

/// Whether the user had installed the command, and so expects it to stay.
pub(super) fn was_command_installed() -> bool {
    home().join(REPLACED_MARKER).exists()
}

fn link(target: &Path, place: &Path) -> io::Result<()> {
    let temporary = Temporary::beside(place);
    symlink(target, temporary.path())?;
    publish(temporary.path(), place)
}

impl Store {
    pub(super) fn new() -> Result<Store, Failure> {
        let agent = std::env::current_exe().map_err(failed("cannot find the agent"))?;
        Ok(Store { agent, others: BTreeMap::new(), intact: BTreeSet::new() })
    }

    /// The path of this process's binary, which any user can run.
    pub(super) fn agent(&self) -> &Path {
        &self.agent
    }

    /// Returns the hash of a binary, and remembers where it is.
    pub(super) fn note(&mut self, binary: &Path) -> Result<String, Failure> {
        if let Some((hash, _)) = self.others.iter().find(|(_, known)| *known == binary) {
            return Ok(hash.clone());
        }
        let hash = known_hash(binary).map_or_else(|| hash_of(binary), Ok).map_err(failed_at("read", binary))?;
        self.remember(&hash, binary);
        Ok(hash)
    }

    /// Remembers where a binary is. A copy of it is kept only if it still has this hash.
    pub(super) fn remember(&mut self, hash: &str, binary: &Path) {
        // The agent's own file lasts longer than the link of a process, and no other user can change it.
        if self.others.get(hash) != Some(&self.agent) {
            self.others.insert(hash.to_owned(), binary.to_path_buf());
        }
    }

    pub(super) fn open(&self, hash: &str) -> Result<File, Failure> {
        let stored = path(hash)?;
        let place = self.others.get(hash).filter(|_| !stored.exists()).unwrap_or(&stored);
        File::open(place).map_err(failed_at("read", place))
    }

    /// Makes sure that the store has this binary, if the host has it anywhere. Returns whether it has.
    pub(super) fn keep(&mut self, hash: &str) -> Result<bool, Failure> {
        let stored = path(hash)?;
        if stored.exists()
            && (self.intact.contains(hash) || hash_of(&stored).map_err(failed_at("read", &stored))? == hash)
        {
            self.intact.insert(hash.to_owned());
            return Ok(true);
        }
        self.note(&self.agent.clone())?;
        // An overwritten file stays until the right one replaces it, because a service may need it to start at all.
        let Some(place) = self.others.get(hash).filter(|place| !is_stored_as(place, hash)) else { return Ok(false) };
        let mut source = File::open(place).map_err(failed_at("read", place))?;
        self.write(hash, |file| io::copy(&mut source, file).map(drop)).map(|()| true)
    }

    pub(super) fn find(&mut self, hash: &str) -> Result<Option<Binary>, Failure> {
        self.keep(hash)?.then(|| describe_stored(hash)).transpose()
    }

    pub(super) fn put(
        &mut self,
        hash: &str,
        fill: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> Result<Binary, Failure> {
        self.write(hash, fill)?;
        describe_stored(hash)
    }

    fn write(&mut self, hash: &str, fill: impl FnOnce(&mut File) -> io::Result<()>) -> Result<(), Failure> {
        self.others.retain(|_, place| !is_stored_as(place, hash));
        write(hash, fill)?;
        self.intact.insert(hash.to_owned());
        Ok(())
    }

    /// Makes this agent the one that later sessions start. `is_shared`: another service runs the command of this host.
    pub(super) fn install_agent(&mut self, is_shared: bool) -> Result<(), Failure> {
        let hash = self.note(&self.agent.clone())?;
        let (target, agent, command) = (path(&hash)?, Path::new(AGENT), Path::new(COMMAND));
        self.keep(&hash)?;
        if fs::read_link(agent).ok().as_ref() != Some(&target) {
            if is_shared {
                detach_command()?;
            }
            link(&target, agent).map_err(failed_at("write", agent))?;
        }
        if command.symlink_metadata().is_err() && command.parent().is_some_and(Path::is_dir) {
            self.link_command()?;
        }
        Ok(())
    }

    /// Whether the command of this host is a file of which the store has a copy: the binary of a node that was taken over.
    pub(super) fn has_copy_of_command(&self) -> bool {
        let is_file = fs::symlink_metadata(COMMAND).is_ok_and(|facts| facts.is_file());
        is_file && hash_of(Path::new(COMMAND)).is_ok_and(|hash| home().join(hash).exists())
    }

    pub(super) fn link_command(&self) -> Result<(), Failure> {
        let marker = home().join(REPLACED_MARKER);
        if Path::new(COMMAND).is_file() {
            File::create(&marker).map_err(failed_at("write", &marker))?;
        }
        link(Path::new(AGENT), Path::new(COMMAND)).map_err(failed_at("write", Path::new(COMMAND)))
    }

    /// Removes all binaries but these and the installed agent. Without any, it removes the agent, too. The files that
    /// the commands of `others` name stay.
    pub(super) fn keep_only(&self, mut used: BTreeSet<String>, others: &[String]) -> io::Result<()> {
        let is_named = |path: &Path| others.iter().any(|text| text.contains(&*path.to_string_lossy()));
        if used.is_empty() && fs::read_link(COMMAND).is_ok_and(|target| target == Path::new(AGENT)) {
            fs::remove_file(COMMAND)?;
        }
        match fs::read_link(AGENT) {
            Ok(_) if used.is_empty() && !is_named(Path::new(AGENT)) => fs::remove_file(AGENT)?,
            target => used.extend(target.ok().and_then(|target| hash_in(&target))),
        }
        let homes = [home(), Path::new(FILES)];
        for entry in fs::read_dir(home())?.chain(fs::read_dir(FILES).into_iter().flatten()) {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_old = || {
                entry
                    .metadata()
                    .and_then(|one| one.modified())
                    .is_ok_and(|at| at.elapsed().is_ok_and(|age| age > UPLOAD_AGE_MAX))
            };
            if is_hash(&name) && !used.contains(&name) && !homes.iter().any(|home| is_named(&home.join(&name))) {
                fs::remove_dir_all(entry.path())?;
            } else if name.starts_with(".new.") && is_old() || name == REPLACED_MARKER && used.is_empty() {
                fs::remove_file(entry.path())?;
            }
        }
        // They stay while they have files.
        let _ = homes.map(fs::remove_dir);
        Ok(())
    }
}

/// Writes a binary, and gives it its name once it has this hash.
fn write(hash: &str, fill: impl FnOnce(&mut File) -> io::Result<()>) -> Result<(), Failure> {
    let place = path(hash)?;
    let (directory, temporary) = (home().join(hash), Temporary::beside(&place));
    let written = || {
        if !directory.is_dir() {
            let real = Path::new(FILES).join(hash);
            fs::create_dir_all(&real).and_then(|()| fs::create_dir_all(home()))?;
            // `libexec` itself may be new, too.
            real.ancestors().take(3).try_for_each(place::sync_parent)?;
            link(&real, &directory)?;
        }
        let mut file = File::options().write(true).create(true).truncate(true).mode(0o755).open(temporary.path())?;
        fill(&mut file)?;
        sync(&file)?;
        if hash_of(temporary.path())? != hash {
            return Err(io::Error::other("the file has changed while it was copied"));
        }
        publish(temporary.path(), &place)
    };
    written().map_err(|error| match error.kind() {
        io::ErrorKind::ReadOnlyFilesystem => failed_at("write", &place)(error).fix(READ_ONLY_FIX),
        _ => failed_at("write", &place)(error),
    })
}
