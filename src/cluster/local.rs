//! Finds the clusters with nodes on this machine, and which of these nodes run. Changes nothing, except for the links to
//! nodes that have `moved`.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::{self, FileError, NodeFile};

use super::record::CLUSTER_FILE;
use super::spec::is_name;
use super::{make, moved, slow_disks};

/// A folder of clusters or nodes that cannot be listed.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {}", path.display())]
pub struct Unreadable {
    pub path: PathBuf,
    pub source: io::Error,
}

/// Commands that create temporary clusters. The name of such a cluster is one of these words, followed by `-` and six
/// hexadecimal digits.
const TEMPORARY_WORDS: &[&str] = &["bench", "check", "learn", "run", "view"];

/// A cluster with nodes on this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalCluster {
    pub name: String,
    /// Directory with `cluster.yaml`, `ca/`, `client/` and `nodes/`.
    pub directory: PathBuf,
}

/// A node of a local cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalNode {
    pub name: String,
    /// Directory with `node.yaml`, `data/`, `identity/`, `node.log` and `run.json`.
    pub directory: PathBuf,
}

impl LocalCluster {
    /// The node with this name, whether or not it has a directory.
    pub fn node(&self, name: &str) -> LocalNode {
        LocalNode { name: name.to_owned(), directory: self.directory.join("nodes").join(name) }
    }
}

/// The cluster with this name, if there is one.
pub fn find(home: &Path, name: &str) -> Option<LocalCluster> {
    let directory = home.join(name);
    let is_there = is_name(name) && directory.join(CLUSTER_FILE).is_file();
    is_there.then(|| LocalCluster { name: name.to_owned(), directory })
}

/// A name like that of this cluster that no other one has, such as `demo-2`.
pub fn free_name(cluster: &LocalCluster) -> String {
    let names = (2..=u32::MAX).map(|number| format!("{}-{number}", cluster.name));
    names.into_iter().find(|name| !cluster.directory.with_file_name(name).exists()).unwrap_or_default()
}

/// All local clusters, by name.
pub fn clusters(home: &Path) -> Result<Vec<LocalCluster>, Unreadable> {
    let found = directories(home).map_err(|source| Unreadable { path: home.to_path_buf(), source })?;
    Ok(found
        .into_iter()
        .filter(|(name, directory)| is_name(name) && directory.join(CLUSTER_FILE).is_file())
        .map(|(name, directory)| LocalCluster { name, directory })
        .collect())
}

/// The first word of the name of a temporary cluster; none for the name of another cluster.
pub fn temporary_word(name: &str) -> Option<&str> {
    let (word, digits) = name.rsplit_once('-')?;
    let is_generated = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_generated && TEMPORARY_WORDS.contains(&word)).then_some(word)
}

/// The cluster from which this one was copied, if it still exists. A copy has another name than its record says.
pub fn original(cluster: &LocalCluster) -> Option<LocalCluster> {
    let record = |cluster: &LocalCluster| make::read_record(&cluster.directory).ok().flatten();
    let known = record(cluster).filter(|known| known.cluster != cluster.name)?;
    let original = find(cluster.directory.parent()?, &known.cluster)?;
    let is_copy = !is_same_place(&cluster.directory, &original.directory);
    (is_copy && record(&original)?.cluster_id == known.cluster_id).then_some(original)
}

/// The cluster to which this name is only a link, such as `current` to `prod`; none if it has a directory of its own,
/// even one on another disk. A directory may also be mounted at two places.
pub fn link_target(cluster: &LocalCluster) -> Option<LocalCluster> {
    let is_link = cluster.directory.is_symlink();
    let others = clusters(cluster.directory.parent()?).unwrap_or_default().into_iter();
    let mut others = others.filter(|other| other.name != cluster.name && (is_link || !other.directory.is_symlink()));
    others.find(|other| is_same_place(&cluster.directory, &other.directory))
}

/// Whether two paths lead to the same directory.
pub(super) fn is_same_place(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| fs::metadata(path).map(|facts| (facts.dev(), facts.ino())).ok();
    identity(one).is_some_and(|found| identity(other) == Some(found))
}

/// The names of these nodes whose directories are elsewhere, each with that directory.
pub fn linked_directories(nodes: &[LocalNode]) -> Vec<(String, PathBuf)> {
    let linked = nodes.iter().filter(|node| node.directory.is_symlink());
    linked.filter_map(|node| Some((node.name.clone(), fs::canonicalize(&node.directory).ok()?))).collect()
}

/// Removes nodes whose directories are elsewhere and belong to the original of this cluster: a copy has the same links,
/// and its commands must not reach the nodes of the original.
fn without_linked_originals(cluster: &LocalCluster, nodes: &mut Vec<LocalNode>) {
    let link = |directory: &Path| fs::read_link(directory).ok();
    if nodes.iter().all(|node| link(&node.directory).is_none()) {
        return;
    }
    let Some(original) = original(cluster) else { return };
    nodes.retain(|node| {
        let leads_out = |place: &PathBuf| place.is_absolute() || place.starts_with("../..");
        let place = link(&node.directory).filter(leads_out);
        place.is_none() || place != link(&original.directory.join("nodes").join(&node.name))
    });
}

/// The nodes that a cluster has on this machine, without removed ones. They are sorted by name, n2 before n10.
pub fn nodes(cluster: &LocalCluster) -> Result<Vec<LocalNode>, Unreadable> {
    let mut nodes = nodes_with_removed(cluster)?;
    nodes.retain(|node| !layout::is_removed(&node.directory));
    Ok(nodes)
}

/// Like `nodes`, but including removed nodes whose directories still exist.
pub fn nodes_with_removed(cluster: &LocalCluster) -> Result<Vec<LocalNode>, Unreadable> {
    let folder = folder_of_nodes(cluster)?;
    let found = directories(&folder).map_err(|source| Unreadable { path: folder.to_path_buf(), source })?;
    let mut nodes: Vec<LocalNode> = found
        .into_iter()
        .filter(|(name, directory)| is_name(name) && layout::node_file(directory).is_file())
        .map(|(name, directory)| LocalNode { name, directory })
        .collect();
    without_linked_originals(cluster, &mut nodes);
    nodes.sort_by_key(|node| natural_key(&node.name));
    Ok(nodes)
}

/// The folder that has each node of the cluster, or a link to it.
fn folder_of_nodes(cluster: &LocalCluster) -> Result<PathBuf, Unreadable> {
    let path = cluster.directory.join("nodes");
    match moved::follow_running(cluster) {
        Ok(()) => Ok(path),
        Err(source) => Err(Unreadable { path, source }),
    }
}

/// Whether a node of the cluster runs. A node whose disk does not answer counts as running.
pub fn is_running(cluster: &LocalCluster) -> bool {
    node_states(cluster)
        .is_ok_and(|nodes| nodes.iter().any(|(_, state)| state.as_ref().is_none_or(|state| state.is_running)))
}

/// Whether no process uses a data directory of the cluster. Unlike `is_running`, this also finds processes in other
/// containers.
pub fn is_stopped(cluster: &LocalCluster) -> bool {
    let is_free = |node: &LocalNode| matches!(layout::is_locked(&node.directory), Ok(false));
    !is_running(cluster) && nodes(cluster).is_ok_and(|nodes| nodes.iter().all(is_free))
}

/// `nodes` without those whose disks do not answer, for commands that only read.
pub fn readable_nodes(cluster: &LocalCluster) -> Vec<LocalNode> {
    let nodes = node_states(cluster).unwrap_or_default();
    nodes.into_iter().filter_map(|(node, state)| state.map(|_| node)).collect()
}

/// The state of a node, according to its files.
pub struct NodeState {
    pub file: Result<NodeFile, FileError>,
    pub is_running: bool,
    /// Whether `recover apply` has replaced the cluster by another one.
    pub is_superseded: bool,
}

/// The nodes of a cluster, each with its state; none for a node whose disk does not answer.
pub fn node_states(cluster: &LocalCluster) -> Result<Vec<(LocalNode, Option<NodeState>)>, Unreadable> {
    let folder = folder_of_nodes(cluster)?;
    let names = names_in(&folder).map_err(|source| Unreadable { path: folder.to_path_buf(), source })?;
    let node = |name: String| LocalNode { directory: folder.join(&name), name };
    let mut nodes: Vec<LocalNode> = names.into_iter().filter(|name| is_name(name)).map(node).collect();
    without_linked_originals(cluster, &mut nodes);
    nodes.sort_by_key(|node| natural_key(&node.name));
    let directories: Vec<PathBuf> = nodes.iter().map(|node| node.directory.clone()).collect();
    let states = slow_disks::read_each(&directories, slow_disks::DISK_TIMEOUT, |directory| {
        let is_node = layout::node_file(directory).is_file() && !layout::is_removed(directory);
        is_node.then(|| NodeState {
            file: NodeFile::read(directory),
            is_running: layout::node_process(directory).is_some(),
            is_superseded: layout::superseded_file(directory).exists(),
        })
    });
    // `Some(None)`: the disk answers, but the directory is not that of a node.
    let node_with_state = |(node, state): (LocalNode, Option<Option<NodeState>>)| match state {
        Some(None) => None,
        state => Some((node, state.flatten())),
    };
    Ok(nodes.into_iter().zip(states).filter_map(node_with_state).collect())
}

/// Whether the process in `run.json` is alive, and works in this directory. This check does not lock the node's data: a
/// lock could make a node that is just starting fail.
pub fn is_node_running(node: &LocalNode) -> bool {
    layout::node_process(&node.directory).is_some()
}

/// Names and paths of the directories in `folder`, sorted; none when it does not exist.
pub fn directories(folder: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    let found = names_in(folder)?.into_iter().map(|name| (folder.join(&name), name));
    let mut found: Vec<_> = found.filter(|(path, _)| path.is_dir()).map(|(path, name)| (name, path)).collect();
    found.sort();
    Ok(found)
}

/// Names in `folder`; none when it does not exist. The entries themselves are not read: they may be on another disk.
pub fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let names = entries.map(|entry| Ok(entry?.file_name().into_string().ok()));
    names.filter_map(Result::transpose).collect()
}

/// Sorts names by their letters, then by the number at their end.
fn natural_key(name: &str) -> (String, u64, String) {
    let letters = name.trim_end_matches(|c: char| c.is_ascii_digit());
    (letters.to_owned(), name[letters.len()..].parse().unwrap_or(0), name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::make::{NewCluster, make};
    use crate::spec::{Source, read};

    #[test]
    fn a_copied_cluster_has_no_node_whose_directory_belongs_to_the_original() {
        let (home, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let spec = read(&Source::Size { cluster: "prod".to_owned(), nodes: 2 }, None, &[]).unwrap();
        let prod = LocalCluster { name: "prod".to_owned(), directory: home.path().join("prod") };
        make(&NewCluster::new(&prod.directory, &spec, 1)).unwrap();
        let (own, moved) = (prod.directory.join("nodes/n2"), elsewhere.path().join("n2"));
        let moving = std::process::Command::new("mv").arg(&own).arg(&moved).status();
        assert!(moving.unwrap().success());
        std::os::unix::fs::symlink(&moved, &own).unwrap();
        let copied =
            std::process::Command::new("cp").arg("-a").arg(&prod.directory).arg(home.path().join("try")).status();
        assert!(copied.unwrap().success());

        let copy = find(home.path(), "try").unwrap();
        let names = |nodes: Vec<LocalNode>| nodes.into_iter().map(|node| node.name).collect::<Vec<_>>();
        assert_eq!((original(&copy).as_ref(), original(&prod)), (Some(&prod), None));
        assert_eq!((names(nodes(&copy).unwrap()), names(nodes(&prod).unwrap()).len()), (vec!["n1".to_owned()], 2));
        let states = node_states(&copy).unwrap().into_iter().map(|(node, _)| node).collect();
        assert_eq!(names(states), ["n1"]);
        assert_eq!(linked_directories(&nodes(&prod).unwrap()), [("n2".to_owned(), fs::canonicalize(&moved).unwrap())]);

        std::os::unix::fs::symlink("prod", home.path().join("current")).unwrap();
        let link = find(home.path(), "current").unwrap();
        assert_eq!((original(&link), link_target(&link), link_target(&prod)), (None, Some(prod), None));
        fs::rename(home.path().join("prod"), home.path().join("gone")).unwrap();
        assert_eq!(nodes(&copy).unwrap().len(), 2, "there is no original any more");
    }
}
