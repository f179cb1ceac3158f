//! Finds the nodes at and below a path, for every offline command. A node that cannot be read is part of the result.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::reader::{Damage, DamageKind, Item, WalkError};

use super::bundle;
use super::log::Source;
use super::unreadable::refuse_forbidden;

/// Depth of the search. `host1/home/ann/.local/state/raftctl/demo/nodes/n1` has nine levels.
pub const DEPTH_MAX: usize = 10;

/// Maximum number of directories that are searched.
const DIRECTORIES_MAX: usize = 10_000;

/// Only root can list this directory of a volume.
const LOST_AND_FOUND: &str = "lost+found";

#[derive(Debug, Default)]
pub struct Nodes {
    /// The logs that open. They may still be damaged.
    pub logs: Vec<Source>,
    pub unread: Vec<Unread>,
}

/// A node whose log is missing or does not open, or a directory that may hide nodes.
#[derive(Debug)]
pub struct Unread {
    pub source: Source,
    pub error: WalkError,
}

impl Nodes {
    /// The node that `path` is or belongs to, or else the nodes below it, or those of a bundle.
    pub fn at(path: &Path) -> Nodes {
        if let Ok(Some(bundle)) = bundle::open(path) {
            return Nodes::of(bundle.named().map_or_else(|| bundle.logs(), |named| vec![named]));
        }
        let own = Source::at(path);
        if own.data_dir().is_some() && !own.is_of_etcd() {
            return Nodes::of(vec![own]);
        }
        let (mut found, closed) = search(path);
        found.sort();
        let mut nodes = Nodes::of(found.into_iter().map(Source::at).collect());
        nodes.unread.extend(closed);
        nodes
    }

    /// Tries to open each of these logs.
    pub fn of(sources: Vec<Source>) -> Nodes {
        let mut nodes = Nodes::default();
        for source in sources {
            match open(&source) {
                Ok(()) => nodes.logs.push(source),
                Err(error) => nodes.unread.push(Unread { source, error }),
            }
        }
        nodes
    }

    /// All of them, whether or not they can be read.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.logs.iter().chain(self.unread.iter().map(|unread| &unread.source))
    }

    pub fn extend(&mut self, other: Nodes) {
        self.logs.extend(other.logs);
        self.unread.extend(other.unread);
    }
}

impl Unread {
    /// Whether this is a node without its log. Otherwise, the log may be intact.
    pub fn has_lost_log(&self) -> bool {
        matches!(self.error, WalkError::NotALog { .. }) && has_lost_log(&self.source)
    }

    /// The reason, as a finding of a check.
    pub fn finding(&self) -> Damage {
        let (path, kind, explanation) = match &self.error {
            WalkError::NotALog { path } if self.has_lost_log() => (path, DamageKind::Missing, LOST_LOG.to_owned()),
            WalkError::NotALog { path } => (path, DamageKind::Unreadable, "it contains no log".to_owned()),
            WalkError::Io { path, source } => (path, DamageKind::Unreadable, source.to_string()),
        };
        Damage { file: path.as_path().into(), offset: 0, kind, explanation }
    }
}

pub const LOST_LOG: &str = "the node has no data/log";

/// Whether a source in which a walk finds no log is a node that must have one.
pub fn has_lost_log(source: &Source) -> bool {
    !source.is_bundled() && is_node(&source.path)
}

fn open(source: &Source) -> Result<(), WalkError> {
    let walk = source.walk()?;
    let damage = |item: &Item| if let Item::Damage(damage) = item { Some(damage.clone()) } else { None };
    refuse_forbidden(source.disk(), &walk.findings().iter().filter_map(damage).collect::<Vec<_>>())
}

/// Whether this is the directory of a node, or a copy of its data directory. Any of its files may be lost.
fn is_node(directory: &Path) -> bool {
    let has_log = Source::at(directory).data_dir().is_some_and(|data| data.starts_with(directory));
    let needs_no_log =
        || layout::is_removed(directory) || is_former(directory) || directory.join(bundle::INSPECTION_FILE).exists();
    let has_state = [directory, &layout::data_dir(directory)].iter().any(|data| layout::hard_state_file(data).exists());
    let has_settings =
        || layout::node_file(directory).exists() && (has_data(directory) || NodeFile::read(directory).is_ok());
    has_log || (has_state || has_settings()) && !needs_no_log()
}

fn has_data(directory: &Path) -> bool {
    [layout::data_dir(directory), layout::hard_state_file(directory), layout::log_dir(directory)]
        .iter()
        .any(|path| path.symlink_metadata().is_ok())
}

/// Whether this directory was set aside, as `n4.id4`, `n4.lost-2` or `data.removed`, and another node has its name now.
pub(super) fn is_former(directory: &Path) -> bool {
    let name = directory.file_name().unwrap_or_default().to_string_lossy();
    let word = name.rsplit('.').next().unwrap_or_default().trim_end_matches(|c: char| c.is_ascii_digit() || c == '-');
    ["lost", "id", "removed"].contains(&word)
        && name.match_indices('.').any(|(at, _)| at > 0 && directory.with_file_name(&name[..at]).exists())
}

/// The directories of nodes, and those that could not be searched.
fn search(top: &Path) -> (Vec<PathBuf>, Vec<Unread>) {
    let closed = |path: &Path, source| Unread {
        source: Source::at(path),
        error: WalkError::Io { path: path.to_path_buf(), source },
    };
    let (mut found, mut unread, mut searched) = (Vec::new(), Vec::new(), BTreeSet::new());
    let mut pending: VecDeque<(PathBuf, usize)> = top.is_dir().then(|| (top.to_path_buf(), 0)).into_iter().collect();
    while let Some((directory, depth)) = pending.pop_front() {
        // Several links may lead to one directory.
        if !searched.insert(directory.canonicalize().unwrap_or_else(|_| directory.clone())) {
            continue;
        }
        if searched.len() > DIRECTORIES_MAX {
            let cause = format!("it has more than {DIRECTORIES_MAX} directories; name those of the nodes");
            unread.push(closed(top, io::Error::other(cause)));
            break;
        }
        let is_node = is_node(&directory);
        found.extend(is_node.then(|| directory.clone()));
        // Somebody may have saved only the settings of a node beside the nodes.
        let ends_search = (is_node || layout::node_file(&directory).exists()) && has_data(&directory);
        if !ends_search && depth < DEPTH_MAX {
            match subdirectories(&directory) {
                Ok(below) => pending.extend(below.into_iter().map(|below| (below, depth + 1))),
                Err(error) => unread.push(closed(&directory, error)),
            }
        }
    }
    let is_above = |one: &Path| found.iter().any(|other| other != one && other.starts_with(one));
    let nodes: Vec<PathBuf> = found.iter().filter(|one| !is_above(one)).cloned().collect();
    unread.retain(|closed| {
        let path = &closed.source.path;
        // The copy of a machine has many links to nothing. Only among nodes does one stand for a node.
        let is_among_nodes = path.parent().is_some_and(|above| above.ends_with("nodes"))
            || nodes.iter().any(|node| node.parent() == path.parent());
        !nodes.iter().any(|node| path.starts_with(node)) && (is_among_nodes || path.try_exists().unwrap_or(true))
    });
    (nodes, unread)
}

fn subdirectories(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in directory.read_dir()? {
        let path = entry?.path();
        // A node may be behind a link that cannot be followed.
        let may_be_directory = path.metadata().map_or(true, |it| it.is_dir());
        if may_be_directory && !path.ends_with(LOST_AND_FOUND) {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}
