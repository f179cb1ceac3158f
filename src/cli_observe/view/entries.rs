//! Finds the Raft logs of nodes whose text logs are shown: in a bundle that was created with `--with-log`, or in the
//! directories of a cluster. Also finds the segments of a running node.

use std::path::{Path, PathBuf};

use raftctl_cluster::local::LocalCluster;
use raftctl_inspect::log::Source;
use raftctl_inspect::nodes::Nodes;
use raftctl_inspect::stat::stat;
use raftctl_storage::layout;
use raftctl_story::State;
use raftctl_view::EntrySource;

/// Maximum number of terms in the state of a log; older ones are left out.
const TERMS_MAX: usize = 100;

/// The Raft logs of these nodes, as far as they are at `path`.
pub(super) fn find_logs(path: &Path, nodes: &[String]) -> Vec<(String, Source)> {
    let logs = Nodes::at(path).logs;
    // The directory of a former node has another name than the node.
    let has_name = |log: &&Source, node: &str| log.name().rsplit(['/', ':']).next() == Some(node);
    let has_settings = |log: &&Source, node: &str| log.settings().is_some_and(|file| file.name == node);
    let log = |node: &String| {
        let named =
            logs.iter().find(|log| has_name(log, node)).or_else(|| logs.iter().find(|log| has_settings(log, node)));
        named.or(logs.first().filter(|_| nodes.len() == 1 && logs.len() == 1)).cloned()
    };
    nodes.iter().filter_map(|node| Some((node.clone(), log(node)?))).collect()
}

/// The entries of a running cluster. `flags` select it in the commands that the page shows.
pub(super) fn of_cluster(LocalCluster { name, directory }: LocalCluster, flags: String) -> EntrySource {
    EntrySource::Cluster { name, flags, directory, segments }
}

/// The segments of a cluster's node that begin at `index` or before it, the newest first.
fn segments(cluster: &Path, node: &str, index: u64) -> Vec<PathBuf> {
    let node = LocalCluster { name: String::new(), directory: cluster.to_owned() }.node(node);
    // `raftctl log show` has just read this directory, and has reported any error.
    let files = std::fs::read_dir(layout::log_dir(&layout::data_dir(&node.directory))).into_iter().flatten().flatten();
    let named = files.filter_map(|file| Some((layout::parse_segment_name(file.file_name().to_str()?)?, file.path())));
    let mut found: Vec<_> = named.filter(|((_, first), _)| first.0 <= index).collect();
    found.sort();
    found.into_iter().rev().map(|(_, path)| path).collect()
}

/// The state of a node as its Raft log shows it; none if the log cannot be read.
pub(super) fn state(node: &str, log: &Source) -> Option<State> {
    let (stat, _) = stat(log, &|_| {}).ok()?;
    let runs: Vec<(u64, u64)> = stat.by_term.iter().map(|run| (run.last, run.term)).collect();
    let mut state = State::default();
    node.clone_into(&mut state.node);
    state.runs = Some(runs[runs.len().saturating_sub(TERMS_MAX)..].to_vec());
    (state.first, state.durable, state.commit) = (stat.first, stat.last, Some(stat.commit));
    Some(state)
}
