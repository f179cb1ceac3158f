//! The trust rule of the agent: root does not run, copy or obey what another user can write, unless root's own unit or
//! the cluster file names it. `SECURITY.md` states it for operators.
//!
//! Naming a directory makes its node a member. It does not give the node's user any of root's rights, so the links,
//! the names and the pid in that directory are checked here before root acts on them.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};

use raftctl_cluster::check::user_name;
use raftctl_cluster::process;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, NodeFile, RunFile};

use super::paths::LINKS_MAX;
use crate::unit::check_names;

/// The permission bits that let the group or everybody write. An ACL that lets a user write also sets the first.
const WRITABLE_BY_OTHERS: u32 = 0o022;

/// Whether only root can change this file, or put another one at its path.
pub(super) fn is_protected(path: &Path) -> bool {
    Walk::along(path).is_ok_and(|walk| walk.first_unprotected.is_none())
}

/// Refuses one of the agent's own files if another user can change or create it.
pub(super) fn require_protected(path: &Path) -> Result<(), Failure> {
    let refused = || Failure::new(Code::HostUnsuitable, format!("cannot trust {}", path.display()));
    let walk = Walk::along(path).map_err(|error| refused().because(&error))?;
    let Some(unprotected) = walk.first_unprotected else { return Ok(()) };
    let shown = quoted_path(&unprotected);
    Err(refused()
        .cause(format!("a user other than root can change {shown}"))
        .fix(format!("check its content, then run on that host: chown root {shown} && chmod go-w {shown}")))
}

/// Whether only root can have written this open file, which is or was at `path`.
pub(super) fn is_protected_file(file: &File, path: &Path) -> bool {
    let (Ok(facts), Some(directory)) = (file.metadata(), path.parent()) else { return false };
    // A file system that a user has mounted can report any owner.
    let is_on_disk_of = |place: &Path| fs::metadata(place).is_ok_and(|other| other.dev() == facts.dev());
    only_root_writes(&facts) && is_protected(directory) && (is_on_disk_of(path) || is_on_disk_of(directory))
}

/// The path without links. Its end may not exist yet.
///
/// # Errors
/// A link of a user other than root leads to something that is not theirs.
pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
    let walk = Walk::along(path)?;
    // A path may pass through root's directories, such as a mount point, on its way back to the user's own.
    let last_owner =
        walk.reached.ancestors().find_map(|place| fs::symlink_metadata(place).ok()).map(|facts| facts.uid());
    let Some((link, owner)) = walk.outward_links.iter().find(|(_, owner)| Some(*owner) != last_owner) else {
        return Ok(walk.reached);
    };
    let (link, owner) = (quoted_path(link), user_name(*owner));
    let cause =
        format!("the link {link} belongs to {owner}, but its target does not; if you trust it: chown -h root {link}");
    Err(io::Error::new(io::ErrorKind::PermissionDenied, cause))
}

/// Does work in a directory, through a path that nobody can redirect meanwhile. That path is the working directory,
/// which no other thread of the agent uses.
pub(super) fn inside<T>(directory: &Path, work: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let real = resolve(directory)?;
    std::env::set_current_dir(&real)?;
    let result = std::env::current_dir().and_then(|entered| match entered == real {
        true => work(Path::new(".")),
        false => Err(io::Error::other("it was replaced while it was opened")),
    });
    std::env::set_current_dir("/").and(result)
}

/// Reads `node.yaml`, whose names become parts of paths and units.
pub(super) fn node_file(directory: &Path) -> io::Result<NodeFile> {
    let path = layout::node_file(directory);
    refuse_special(&path)?;
    let file = NodeFile::read(directory).map_err(io::Error::other)?;
    check_names(&file).map_err(|cause| io::Error::other(format!("{}: {cause}", path.display())))?;
    Ok(file)
}

/// The process of the node in `directory`. Its user can write any pid into `run.json`, so the kernel must confirm that
/// this process has the node's lock open.
pub(super) fn node_process(directory: &Path) -> Option<RunFile> {
    let lock = layout::lock_file(&layout::data_dir(directory));
    refuse_special(&layout::run_file(directory)).ok()?;
    let name = lock.file_name()?;
    let facts = inside(lock.parent()?, |data| fs::symlink_metadata(data.join(name))).ok().filter(Metadata::is_file)?;
    let (run, identity) = (process::running(directory)?, Some((facts.dev(), facts.ino())));
    let open = raftctl_system::files::open_files_named(run.pid, name, identity).ok()??;
    open.contains(&identity).then_some(run)
}

/// Call this before root reads a file of a node. Opening a pipe or a device may never return, and a link may lead to a
/// file that only root can read.
pub(super) fn refuse_special(path: &Path) -> io::Result<()> {
    match fs::metadata(resolve(path)?) {
        Ok(facts) if !facts.is_file() => Err(io::Error::other(format!("{} is not a regular file", path.display()))),
        // The reader reports a file that is missing or unreadable.
        _ => Ok(()),
    }
}

fn only_root_writes(facts: &Metadata) -> bool {
    facts.uid() == 0 && facts.mode() & WRITABLE_BY_OTHERS == 0
}

/// Follows a path as the kernel does, and notes where other users have a say.
#[derive(Default)]
struct Walk {
    reached: PathBuf,
    links: usize,
    first_unprotected: Option<PathBuf>,
    /// The links that lead out of their owners' files, each with its owner.
    outward_links: Vec<(PathBuf, u32)>,
}

impl Walk {
    fn along(path: &Path) -> io::Result<Walk> {
        let mut walk = Walk::default();
        walk.follow(&std::path::absolute(path)?).map(|()| walk)
    }

    fn follow(&mut self, path: &Path) -> io::Result<()> {
        for component in path.components() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => _ = self.reached.pop(),
                _ => self.enter(component)?,
            }
        }
        Ok(())
    }

    fn enter(&mut self, component: Component<'_>) -> io::Result<()> {
        self.reached.push(component);
        let facts = match fs::symlink_metadata(&self.reached) {
            Err(error) if [io::ErrorKind::NotFound, io::ErrorKind::NotADirectory].contains(&error.kind()) => {
                return Ok(());
            }
            facts => facts?,
        };
        if facts.is_symlink() {
            return self.follow_link(facts.uid());
        }
        if !only_root_writes(&facts) {
            self.first_unprotected.get_or_insert_with(|| self.reached.clone());
        }
        Ok(())
    }

    fn follow_link(&mut self, owner: u32) -> io::Result<()> {
        self.links += 1;
        if self.links > LINKS_MAX {
            return Err(rustix::io::Errno::LOOP.into());
        }
        // In a directory that only root can change, root has made the link, even if `chown -R` has given it away.
        let is_made_by_root = owner == 0 || self.first_unprotected.is_none();
        let link = self.reached.clone();
        self.reached.pop();
        self.follow(&fs::read_link(&link)?)?;
        if !is_made_by_root && !fs::symlink_metadata(&self.reached).is_ok_and(|target| target.uid() == owner) {
            self.outward_links.push((link, owner));
        }
        Ok(())
    }
}
