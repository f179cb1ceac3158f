//! Notes a purge in the archive of a local cluster, so that the next cluster of its name may start empty.

use raftctl_archive::notes::{NOT_MARKED, mark_deleted};
use raftctl_cluster::local::{self, LocalCluster, LocalNode};
use raftctl_diagnostic::Failure;
use raftctl_inspect::stored_state;
use raftctl_storage::layout::BackupConfig;

use crate::Context;

/// Stops a cluster that has an archive, and notes there that it is deleted on purpose. Warns if the store fails.
pub fn mark_archive(context: &Context, cluster: &LocalCluster) -> Result<(), Failure> {
    let nodes = local::readable_nodes(cluster);
    let is_archiving = |node: &&LocalNode| BackupConfig::read(&node.directory).is_ok_and(|backup| backup.to.is_some());
    let Some(LocalNode { directory, .. }) = nodes.iter().find(is_archiving) else { return Ok(()) };
    let (_, config) = stored_state::read(directory).config.unwrap_or_default();
    // Members on other machines may continue without these nodes.
    if config.members.iter().any(|member| nodes.iter().all(|node| node.name != member.name)) {
        return Ok(());
    }
    // A running leader would remove the mark.
    super::stop_cluster(context, cluster)?;
    if let Err(error) = mark_deleted(directory) {
        context.printer.warning(format_args!("{NOT_MARKED}: {error}"));
    }
    Ok(())
}
