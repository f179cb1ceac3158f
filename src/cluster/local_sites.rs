//! Describes the directories of a cluster on this machine as the sites of the planner.

use std::collections::BTreeSet;

use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::{self, NodeFile};

use crate::host_record::AppliedFiles;
use crate::inventory::Placement;
use crate::local::{self, LocalCluster, LocalNode};
use crate::lost::{self, LostNode};
use crate::make::{self, MakeError};
use crate::plan::observed::ClusterDirectory;
use crate::plan::site::{Node, Route, Site, SiteState};
use crate::plan::{Goal, Needs, Observed};
use crate::present::NodesHere;
use crate::record::CLUSTER_FILE;
use crate::spec::NodeConfig;
use crate::{applied, process};

/// Reads what a plan for this goal needs from the disks. Also returns the nodes that the goal would start, and that are
/// damaged.
pub fn observe(cluster: &LocalCluster, goal: &Goal, needs: Needs) -> Result<(Observed, Vec<LostNode>), Failure> {
    let mut observed = Observed::new(&cluster.name, Placement::Local);
    if !cluster.directory.join(CLUSTER_FILE).is_file() {
        return Ok((observed, Vec::new()));
    }
    // A cluster that is deleted may have damaged files.
    if needs.logs || matches!(goal, Goal::Purged) {
        observed.directory = Some(ClusterDirectory::default());
        return Ok((observed, Vec::new()));
    }
    let nodes = local::nodes_with_removed(cluster)?;
    let is_started = |node: &&LocalNode| match goal {
        _ if layout::is_removed(&node.directory) => false,
        Goal::Running(names) => names.is_empty() || names.contains(&node.name),
        _ => goal.description().is_some(),
    };
    let lost = NodesHere::of(cluster, nodes.iter().filter(is_started).cloned().collect()).lost;
    observed.sites = nodes.iter().map(|node| site(node, &lost)).collect();
    if let Some(description) = goal.description() {
        let mut spec = description.spec.clone();
        // `read_directory` reports a record that cannot be read.
        if let Ok(Some(record)) = make::read_record(&cluster.directory) {
            spec.name_counted_nodes(&record.names());
        }
        let described = spec.nodes.iter().map(|node| &node.name);
        let names: BTreeSet<&String> = described.chain(nodes.iter().map(|node| &node.name)).collect();
        observed.damaged = names.into_iter().filter_map(|name| lost::damaged(cluster, name)).collect();
    }
    let linked = nodes.iter().filter(|node| node.directory.is_symlink());
    observed.run_by_hand = linked.map(|node| node.name.clone()).collect();
    observed.directory = Some(read_directory(cluster, goal.description().is_some())?);
    Ok((observed, lost))
}

/// Unless the files are `needed` for a comparison, they may be damaged.
fn read_directory(cluster: &LocalCluster, needed: bool) -> Result<ClusterDirectory, Failure> {
    let record = match make::read_record(&cluster.directory) {
        Err(error) if needed => {
            return Err(Failure::new(Code::ClusterFiles, "cannot read the cluster's file").because(&error));
        }
        read => read.ok().flatten(),
    };
    let unfinished = match applied::unfinished_files(&cluster.directory) {
        Err(error) if needed => return Err(record_failure(&error)),
        read => read.unwrap_or_default(),
    };
    let (file, applied) = record.map(|record| (record.file, record.facts)).unwrap_or_default();
    let files = AppliedFiles { applied, unfinished, ..AppliedFiles::default() };
    Ok(ClusterDirectory { file, files, ..ClusterDirectory::default() })
}

pub fn record_failure(error: &MakeError) -> Failure {
    Failure::new(Code::ClusterFiles, "cannot access the record of applied settings").because(error)
}

fn site(local: &LocalNode, lost: &[LostNode]) -> Site {
    let LocalNode { name, directory } = local;
    let (id, config) = match NodeFile::read(directory) {
        Ok(file) => (file.id, NodeConfig::in_directory(directory, &file)),
        Err(_) => (Node::UNKNOWN_ID, NodeConfig::default()),
    };
    let can_start = lost.iter().all(|lost| lost.name != *name);
    let node = Node { can_start, ..Node::without_service(name, id, config, process::is_held(directory)) };
    if layout::is_removed(directory) {
        Site::without_service(Route { is_listed: false, ..Route::here(name) }, SiteState::Former(node))
    } else {
        Site::without_service(Route::here(name), SiteState::Member(node))
    }
}
