//! Checks whether this process could start a node again, before the command stops the node. Otherwise, the cluster
//! would lose a member.
//!
//! Reads the owner of the directory, `node.yaml` and the identity. Other obstacles, such as a taken port, show only
//! when the node starts.

use std::net::{AddrParseError, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::{self, FileError, NodeFile};
use raftctl_transport::identity::{Identity, IdentityError};

/// Why a node would not start.
#[derive(Debug, thiserror::Error)]
pub enum Obstacle {
    #[error("{} belongs to {}, but this process runs as {}", path.display(), user_name(*owner), user_name(*user))]
    Owner { path: PathBuf, owner: u32, user: u32 },
    #[error("cannot use the node's keys")]
    Identity(#[from] IdentityError),
    #[error("cannot read the node's settings")]
    File(#[from] FileError),
    #[error("node.yaml sets the listen address to `{listen}`")]
    Listen { listen: String, source: AddrParseError },
    /// The directory was copied from another node. It would start as that node.
    #[error("{} is the directory of {node} of cluster {cluster}", path.display())]
    Mixed { path: PathBuf, node: String, cluster: String },
}

/// Checks whether the node `name` in `directory` could start.
///
/// # Errors
/// The first obstacle.
pub fn check(name: &str, directory: &Path) -> Result<(), Obstacle> {
    check_owner(directory)?;
    let file = NodeFile::read(directory)?;
    if file.name != name || !is_of_cluster(directory, &file.cluster) {
        return Err(Obstacle::Mixed { path: directory.to_path_buf(), node: file.name, cluster: file.cluster });
    }
    if let Err(source) = file.listen.parse::<SocketAddr>() {
        return Err(Obstacle::Listen { listen: file.listen, source });
    }
    Identity::load(&layout::identity_dir(directory))?;
    Ok(())
}

/// Checks that this user may create files in the directory of a node or of a cluster.
///
/// # Errors
/// `Owner`, or `File` if the directory is missing.
pub fn check_owner(directory: &Path) -> Result<(), Obstacle> {
    let read = |source| FileError::Io { path: directory.to_path_buf(), source };
    let owner = std::fs::metadata(directory).map_err(read)?.uid();
    let user = rustix::process::geteuid().as_raw();
    // Root may read all files, but would create files that the owner of the directory cannot read.
    if owner != user && owner != 0 {
        return Err(Obstacle::Owner { path: directory.to_path_buf(), owner, user });
    }
    Ok(())
}

/// Whether a directory `CLUSTER/nodes/NODE` belongs to the cluster of this name. `CLUSTER` may also be a link to the
/// directory with this name.
fn is_of_cluster(directory: &Path, cluster: &str) -> bool {
    let Some(place) = directory.ancestors().nth(2).filter(|place| place.file_name().is_some()) else { return true };
    let has_name = |place: &Path| place.file_name().is_some_and(|name| name == cluster);
    has_name(place) || place.canonicalize().is_ok_and(|place| has_name(&place))
}

/// Name of a user, as `sudo -u` takes it.
pub fn user_name(user: u32) -> String {
    let known = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    name_in(&known, user).unwrap_or_else(|| format!("#{user}"))
}

fn name_in(passwd: &str, user: u32) -> Option<String> {
    let mut lines = passwd.lines().map(|line| line.split(':').collect::<Vec<_>>());
    let line = lines.find(|fields| fields.get(2).and_then(|field| field.parse().ok()) == Some(user))?;
    Some(line[0].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_known_by_its_name_or_by_a_link_to_it() {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(home.path().join("prod/nodes/n1")).unwrap();
        std::os::unix::fs::symlink("prod", home.path().join("current")).unwrap();
        let is_of = |place: &str| is_of_cluster(&home.path().join(place).join("nodes/n1"), "prod");
        assert_eq!(["prod", "current", "try"].map(is_of), [true, true, false]);
        assert!(is_of_cluster(Path::new("/n1"), "prod"), "it is not below a cluster's directory");
    }

    #[test]
    fn users_have_their_names_or_their_numbers() {
        let passwd = "root:x:0:0:root:/root:/bin/sh\nraft:x:998:998::/srv/raft:/usr/sbin/nologin\n";
        assert_eq!(name_in(passwd, 998).as_deref(), Some("raft"));
        assert_eq!(name_in(passwd, 7), None);
    }
}
