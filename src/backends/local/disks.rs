//! Reads the files of a cluster on this machine.

use std::net::SocketAddr;
use std::path::Path;

use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_cluster::make;
use raftctl_cluster::record::ClusterRecord;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::stored_state;
use raftctl_raft::Config;
use raftctl_storage::layout::{self, EtcdAddress, NodeFile};

/// Reads the record of the cluster in `directory`; none if there is no cluster.
///
/// # Errors
/// The record cannot be read.
pub fn read_record(directory: &Path) -> Result<Option<ClusterRecord>, Failure> {
    make::read_record(directory)
        .map_err(|error| Failure::new(Code::ClusterFiles, "cannot read the cluster's file").because(&error))
}

/// The newest configuration on the disks of this machine.
pub fn config_on_disks(here: &[(LocalNode, NodeFile)]) -> Option<Config> {
    let read = |(node, _): &(LocalNode, NodeFile)| {
        let state = stored_state::read(&node.directory);
        let (index, config) = state.config?;
        Some(((index, state.term), config))
    };
    here.iter().filter_map(read).max_by_key(|(newness, _)| *newness).map(|(_, config)| config)
}

/// The nodes on this machine whose files can be read.
pub fn nodes_here(cluster: &LocalCluster) -> Result<Vec<(LocalNode, NodeFile)>, Failure> {
    let nodes = local::nodes(cluster)?;
    Ok(nodes.into_iter().filter_map(|node| NodeFile::read(&node.directory).ok().map(|file| (node, file))).collect())
}

pub fn cluster_of(node_directory: &Path) -> LocalCluster {
    let directory = node_directory.ancestors().nth(2).unwrap_or(node_directory).to_path_buf();
    let name = directory.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    LocalCluster { name, directory }
}

/// The addresses at which the nodes of this cluster listen and serve.
pub(super) fn addresses(cluster: &LocalCluster) -> Result<Vec<SocketAddr>, Failure> {
    let files = local::nodes(cluster)?.into_iter().filter_map(|node| NodeFile::read(&node.directory).ok());
    Ok(files
        .flat_map(|file| {
            file.listen.parse().ok().into_iter().chain(file.http).chain(file.etcd.map(EtcdAddress::socket))
        })
        .collect())
}

/// The former members whose directories still exist.
pub fn removed_nodes(cluster: &LocalCluster) -> Result<Vec<LocalNode>, Failure> {
    let mut nodes = local::nodes_with_removed(cluster)?;
    nodes.retain(|node| layout::is_removed(&node.directory));
    Ok(nodes)
}
