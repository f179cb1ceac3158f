//! Finds nodes of this machine that cannot run because of their directory: the disk was lost, a volume is not mounted, a
//! power cut has emptied a file, or another user owns it. The other nodes start without them.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use raftctl_client::view::{ClusterView, MemberView};
use raftctl_kv::api::MemberKind;
use raftctl_raft::quorum::{Tally, tally};
use raftctl_raft::{Config, NodeId};
use raftctl_storage::layout::{self, FileError, NodeFile};
use raftctl_transport::identity::IdentityError;

use super::check::{self, Obstacle};
use super::local::{LocalCluster, LocalNode};
use super::plan::damaged::DamagedNode;
use super::spec::is_name;
use super::{damage, process};

/// A node that cannot run because of its directory.
#[derive(Debug)]
pub struct LostNode {
    pub name: String,
    pub directory: PathBuf,
    pub loss: Loss,
    /// Address at which other nodes reached this node, if known.
    pub address: Option<String>,
}

/// What is wrong with the directory of a node.
#[derive(Debug)]
pub enum Loss {
    /// The path exists, but this user may not read it, or its disk fails.
    Unreadable {
        path: PathBuf,
        source: io::Error,
    },
    MissingDirectory,
    /// The directory is a symbolic link to this path, which does not exist.
    MissingTarget(PathBuf),
    /// `data` is a symbolic link to this path, which has no log.
    UnmountedData(PathBuf),
    /// People edit `node.yaml`, so this is usually a typo.
    InvalidSettings {
        path: PathBuf,
        because: String,
    },
    MissingFile(PathBuf),
    EmptyFile(PathBuf),
    DamagedFile {
        path: PathBuf,
        because: String,
    },
    /// The data may be intact, but something else has to change first.
    Hindered(Box<Obstacle>),
}

impl Loss {
    /// Such a node is replaced only after a user has moved its directory aside.
    pub fn may_leave_data_intact(&self) -> bool {
        matches!(
            self,
            Loss::Hindered(_) | Loss::Unreadable { .. } | Loss::UnmountedData(_) | Loss::InvalidSettings { .. }
        )
    }
}

impl LostNode {
    /// A stopped node, if something is wrong with its directory.
    pub fn here(node: &LocalNode) -> Option<LostNode> {
        loss(&node.name, &node.directory).map(|loss| LostNode::of(node, loss))
    }

    /// A node whose start has found damage in its data.
    pub fn with_damaged_data(node: &LocalNode) -> LostNode {
        let (path, because) = (layout::data_dir(&node.directory), "see the log of the node".to_owned());
        LostNode::of(node, Loss::DamagedFile { path, because })
    }

    pub fn cause(&self) -> String {
        let directory = self.directory.display();
        match &self.loss {
            Loss::Unreadable { path, source } => format!("{} cannot be read: {source}", path.display()),
            Loss::MissingDirectory => format!("its directory {directory} is missing"),
            Loss::MissingTarget(target) => {
                format!("{directory} is a symbolic link to {}, which is missing", target.display())
            }
            Loss::UnmountedData(target) => {
                format!("{directory}/data is a symbolic link to {}, which has no log", target.display())
            }
            Loss::InvalidSettings { path, because } => format!("{} is not valid: {because}", path.display()),
            Loss::MissingFile(path) => format!("{} is missing", path.display()),
            Loss::EmptyFile(path) => format!("{} is empty", path.display()),
            Loss::DamagedFile { path, because } => format!("{} is damaged: {because}", path.display()),
            Loss::Hindered(obstacle) => obstacle.to_string(),
        }
    }

    fn of(node: &LocalNode, loss: Loss) -> LostNode {
        let address = NodeFile::read(&node.directory).ok().map(|file| file.advertise);
        LostNode { name: node.name.clone(), directory: node.directory.clone(), loss, address }
    }

    /// The node of this name if something is wrong with its directory.
    fn find(cluster: &LocalCluster, name: &str, address: Option<&str>) -> Option<LostNode> {
        let directory = cluster.directory.join("nodes").join(name);
        let loss = loss(name, &directory)?;
        Some(LostNode { name: name.to_owned(), directory, loss, address: address.map(str::to_owned) })
    }
}

fn loss(name: &str, directory: &Path) -> Option<Loss> {
    match std::fs::metadata(directory) {
        Ok(_) => {}
        Err(source) if source.kind() != ErrorKind::NotFound => {
            return Some(Loss::Unreadable { path: directory.to_path_buf(), source });
        }
        Err(_) => return Some(std::fs::read_link(directory).map_or(Loss::MissingDirectory, Loss::MissingTarget)),
    }
    let unmounted = damage::unmounted_data(directory).map(Loss::UnmountedData);
    unmounted.or_else(|| check::check(name, directory).err().map(loss_of))
}

/// What this obstacle says about the node's data.
fn loss_of(obstacle: Obstacle) -> Loss {
    let damaged = |path: PathBuf, because: String| match std::fs::metadata(&path) {
        Ok(file) if file.len() == 0 => Loss::EmptyFile(path),
        _ => Loss::DamagedFile { path, because },
    };
    let invalid = |path: PathBuf, because: String| match damaged(path, because) {
        Loss::DamagedFile { path, because } => Loss::InvalidSettings { path, because },
        empty => empty,
    };
    match obstacle {
        Obstacle::File(FileError::Missing { path }) => Loss::MissingFile(path),
        Obstacle::File(FileError::Yaml { path, source }) => invalid(path, source.to_string()),
        // The file is not text.
        Obstacle::File(FileError::Io { path, source }) if source.kind() == ErrorKind::InvalidData => {
            invalid(path, source.to_string())
        }
        Obstacle::File(FileError::Io { path, source }) => Loss::Unreadable { path, source },
        Obstacle::Identity(IdentityError::Read { path, source }) if source.kind() == ErrorKind::NotFound => {
            Loss::MissingFile(path)
        }
        Obstacle::Identity(IdentityError::Malformed { path, because }) => damaged(path, because),
        Obstacle::Identity(IdentityError::KeyMismatch { path }) => {
            damaged(path, "it is not the key of the certificate next to it".to_owned())
        }
        obstacle => Loss::Hindered(Box::new(obstacle)),
    }
}

/// Separates these stopped nodes into intact and lost ones. If something hinders all that are left, none of them counts
/// as lost: their start reports it.
pub fn separate(cluster: &LocalCluster, down: Vec<LocalNode>) -> (Vec<LocalNode>, Vec<LostNode>) {
    let (mut intact, mut hindered, mut lost) = (Vec::new(), Vec::new(), Vec::new());
    for node in down {
        match LostNode::find(cluster, &node.name, None) {
            None => intact.push(node),
            Some(found @ LostNode { loss: Loss::Hindered(_), .. }) => hindered.push((node, found)),
            Some(found) => lost.push(found),
        }
    }
    match intact.is_empty() {
        true => intact.extend(hindered.into_iter().map(|(node, _)| node)),
        false => lost.extend(hindered.into_iter().map(|(_, found)| found)),
    }
    (intact, lost)
}

/// The lost nodes among the members that do not answer. Members on other machines are not checked.
pub fn members(cluster: &LocalCluster, view: &ClusterView) -> Vec<LostNode> {
    let was_here = |member: &&MemberView| was_here(&cluster.directory, &member.name, &member.id);
    let silent = view.members.iter().filter(|member| !member.reachable).filter(was_here);
    silent.filter_map(|member| LostNode::find(cluster, &member.name, Some(&member.address))).collect()
}

/// Members that had a directory on this machine and have none now. `config` reads the newest configuration; it is
/// called only if a directory is missing.
pub fn without_directory(cluster: &LocalCluster, config: impl FnOnce() -> Option<Config>) -> Vec<LostNode> {
    let names = std::fs::read_dir(notes_dir(&cluster.directory)).into_iter().flatten().flatten();
    let names = names.filter_map(|entry| entry.file_name().into_string().ok());
    let missing: Vec<String> = names.filter(|name| !cluster.directory.join("nodes").join(name).is_dir()).collect();
    if missing.is_empty() {
        return Vec::new();
    }
    let Some(config) = config() else { return Vec::new() };
    let members = missing.iter().filter_map(|name| config.member_named(name));
    let members = members.filter(|member| was_here(&cluster.directory, &member.name, &member.id.0.to_string()));
    members.filter_map(|member| LostNode::find(cluster, &member.name, Some(&member.address))).collect()
}

/// The lost nodes among those in `nodes/`.
pub fn nodes(cluster: &LocalCluster) -> Vec<LostNode> {
    let entries = std::fs::read_dir(cluster.directory.join("nodes")).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok().filter(|name| is_name(name)));
    names.filter_map(|name| LostNode::find(cluster, &name, None)).collect()
}

/// The node of this name, if it is down, and only a new node can take its place. It may no longer be a member.
pub fn damaged(cluster: &LocalCluster, name: &str) -> Option<DamagedNode> {
    let node = cluster.node(name);
    let id = replaceable_id(cluster, name).filter(|_| !process::is_held(&node.directory))?;
    let cause = match LostNode::here(&node) {
        None => damage::in_directory(&node.directory)?,
        Some(lost) if lost.loss.may_leave_data_intact() => return None,
        Some(lost) => lost.cause(),
    };
    Some(DamagedNode { id, name: name.to_owned(), cause, is_running: false })
}

/// The id of the node that has or had its directory here. None if that is a link: a user has set the node up elsewhere,
/// and its service expects it there.
pub fn replaceable_id(cluster: &LocalCluster, name: &str) -> Option<NodeId> {
    let directory = Some(cluster.node(name).directory).filter(|directory| !directory.is_symlink())?;
    let noted = || std::fs::read_to_string(notes_dir(&cluster.directory).join(name)).ok()?.parse().ok().map(NodeId);
    NodeFile::read(&directory).ok().map(|file| file.id).or_else(noted)
}

/// Notes the ids of nodes that have their directories on this machine. A member without a note counts as one on another
/// machine, and is never reported as lost.
pub fn note_here(cluster: &Path, nodes: &[LocalNode]) {
    for node in nodes {
        // If the file cannot be read, the note from the last start stays.
        let Ok(NodeFile { id, .. }) = NodeFile::read(&node.directory) else { continue };
        let place = notes_dir(cluster).join(&node.name);
        // Without the note, a lost directory is not reported, but the cluster works nevertheless.
        let _ = std::fs::create_dir_all(notes_dir(cluster)).and_then(|()| std::fs::write(place, id.0.to_string()));
    }
}

/// Whether this member had its directory on this machine. A new member on another machine may have the name of an
/// earlier one, but it has another id.
fn was_here(cluster: &Path, name: &str, id: &str) -> bool {
    let note = std::fs::read_to_string(notes_dir(cluster).join(name));
    // Older versions wrote empty notes.
    note.is_ok_and(|note| note.is_empty() || note == id)
}

fn notes_dir(cluster: &Path) -> PathBuf {
    cluster.join("nodes-here")
}

/// Whether the members whose names `is_counted` accepts can elect a leader, by the rule of the consensus core.
pub fn is_majority(config: &Config, is_counted: impl Fn(&str) -> bool) -> bool {
    tally(config, None, |id| Some(config.member(id).is_some_and(|member| is_counted(&member.name)))) == Tally::Won
}

/// Whether the members without the lost ones are enough to elect a leader.
pub fn others_have_quorum(view: &ClusterView, lost: &[LostNode]) -> bool {
    let votes = |member: &&MemberView| member.role != Some(MemberKind::Learner);
    let voters = view.members.iter().filter(votes).count();
    let is_lost = |member: &&MemberView| lost.iter().any(|node| node.name == member.name);
    let left = voters - view.members.iter().filter(votes).filter(is_lost).count();
    left >= view.quorum.unwrap_or(voters / 2 + 1)
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Member, StorageId};

    use super::*;
    use crate::make::{NewCluster, make};

    #[test]
    fn a_member_on_another_machine_is_not_lost_although_an_earlier_one_had_its_name_here() {
        let folder = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "demo".to_owned(), directory: folder.path().to_path_buf() };
        let note = |text: &str| {
            std::fs::create_dir_all(notes_dir(&cluster.directory)).unwrap();
            std::fs::write(notes_dir(&cluster.directory).join("n3"), text).unwrap();
        };
        let lost = |id: u64| {
            let (name, address) = ("n3".to_owned(), "10.0.0.3:7101".to_owned());
            let member = Member { id: NodeId(id), name, address, storage: StorageId(3) };
            without_directory(&cluster, || Some(Config::of(vec![member], Vec::new()))).len()
        };
        note("3");
        assert_eq!((lost(3), lost(4)), (1, 0));
        note("");
        assert_eq!(lost(4), 1, "an older version has written the note");
    }

    #[test]
    fn a_typo_and_an_unmounted_disk_are_no_reasons_to_replace_a_node() {
        let home = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "prod".to_owned(), directory: home.path().join("prod") };
        let spec = crate::spec::parse("file", "cluster: prod\nnodes: 3\n", None, &[]).unwrap();
        make(&NewCluster::new(&cluster.directory, &spec, 0)).unwrap();
        let nodes = ["n1", "n2", "n3"].map(|name| cluster.node(name));
        note_here(&cluster.directory, &nodes);
        std::fs::write(nodes[0].directory.join("node.yaml"), "lisen: [").unwrap();
        for node in &nodes[1..] {
            std::fs::remove_dir_all(node.directory.join("data")).unwrap();
        }
        std::os::unix::fs::symlink(home.path().join("disk"), nodes[1].directory.join("data")).unwrap();
        assert_eq!(damage::in_directory(&nodes[1].directory), None);
        assert_eq!(nodes.map(|node| damaged(&cluster, &node.name).is_some()), [false, false, true]);
    }
}
