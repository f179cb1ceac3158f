//! What is left of a cluster that another one replaces: the logs of its nodes, and its witness.

use std::path::{Path, PathBuf};

use raftctl_inspect::outline::{Outline, best_survivor};
use raftctl_raft::{ClusterId, LogId, NodeId};

use super::finding::Refusal;
use super::site::Route;
use super::witness::{NamedWitness, ReadWitness, Source};
use crate::host_record::HostRecord;

#[derive(Clone, Debug)]
pub struct Remains {
    pub logs: Vec<Log>,
    /// The nodes whose logs cannot be read, each with the reason.
    pub unreadable: Vec<(Route, String)>,
    pub witnesses: Vec<ReadWitness>,
}

/// The extent of the data in one directory.
#[derive(Clone, Debug)]
pub struct Log {
    pub route: Route,
    pub directory: PathBuf,
    /// The record of its host. It outlasts the node if a recovery is interrupted.
    pub record: Option<HostRecord>,
    pub cluster_id: ClusterId,
    pub node: NodeId,
    /// It ends at the last entry that can be saved.
    pub outline: Outline,
    /// No later entry has the write of a client.
    pub last_write: LogId,
    pub time: Option<String>,
    /// The voters in its newest configuration; two sets if that is joint.
    pub voter_sets: Vec<Vec<(NodeId, String)>>,
    /// The name and the address of each member in that configuration.
    pub members: Vec<(String, String)>,
    /// The witnesses that its node may use.
    pub witnesses: Vec<NamedWitness>,
    /// The addresses at which its node knows the continuous backup. While the backup moves, the node has seen
    /// its archive only in the last one.
    pub stores: Vec<String>,
    pub can_vote: bool,
    pub is_running: bool,
    /// Whether its node was stopped for good, by a removal or by a recovery.
    pub is_retired: bool,
    /// The note that names the cluster that has replaced this one.
    pub successor: Option<String>,
    pub damage: Option<String>,
}

impl Remains {
    /// For a command that has no node of an old cluster.
    pub const NONE: Remains = Remains { logs: Vec::new(), unreadable: Vec::new(), witnesses: Vec::new() };

    /// The logs of the same cluster that have another history than `source`.
    pub fn forked_from<'a>(&'a self, source: &'a Log) -> impl Iterator<Item = &'a Log> {
        self.logs_of(source.cluster_id).filter(|log| log.outline.is_forked_from(&source.outline))
    }

    pub fn logs_of(&self, cluster_id: ClusterId) -> impl DoubleEndedIterator<Item = &Log> + Clone {
        self.logs.iter().filter(move |log| log.cluster_id == cluster_id)
    }

    /// The log from which a recovery continues: the newest by term and index, without entries that were never committed.
    pub fn newest_of(&self, cluster_id: ClusterId) -> Option<&Log> {
        let best = best_survivor(self.logs_of(cluster_id).map(|log| (&log.outline, log.can_vote)))?;
        self.logs_of(cluster_id).nth(best)
    }

    pub fn log_in(&self, route: &Route, directory: &Path) -> Option<&Log> {
        self.logs.iter().find(|log| log.route.destination == route.destination && log.directory == directory)
    }

    /// A log with the note that names the successor of its cluster. Without an id, the log may be of any cluster.
    pub fn successor_note(&self, cluster_id: Option<ClusterId>) -> Option<(&Log, &str)> {
        let mut logs = self.logs.iter().filter(|log| cluster_id.is_none_or(|id| id == log.cluster_id));
        logs.find_map(|log| Some((log, log.successor.as_deref()?)))
    }

    /// Refuses to recover a cluster that has a successor. `own_note`: what an interrupted run of this recovery has left.
    pub fn refuse_second_recovery(&self, cluster_id: ClusterId, own_note: Option<&str>) -> Result<(), Refusal> {
        match self.successor_note(Some(cluster_id)) {
            Some((log, note)) if Some(note) != own_note => Err(Refusal::AlreadyRecovered {
                route: log.route.clone(),
                directory: log.directory.clone(),
                note: note.to_owned(),
            }),
            _ => Ok(()),
        }
    }

    /// The names of those voters whose logs were not read to their end.
    pub(super) fn unseen(&self, cluster_id: ClusterId, voter_sets: &[Vec<(NodeId, String)>]) -> Vec<String> {
        let is_read = |id: NodeId| self.logs_of(cluster_id).any(|log| log.node == id && log.damage.is_none());
        let unseen = voter_sets.iter().flatten().filter(|(id, _)| !is_read(*id));
        let mut names: Vec<String> = unseen.map(|(_, name)| name.clone()).collect();
        names.sort();
        names.dedup();
        names
    }
}

impl Log {
    pub fn last(&self) -> LogId {
        self.outline.last()
    }

    /// This log as the data with which a new cluster begins.
    pub fn as_source(&self) -> Source<'_> {
        Source { node: Some(self.node), last: self.last(), can_vote: self.can_vote, voter_sets: &self.voter_sets }
    }

    /// The intact log of a voter that ends with a write.
    #[cfg(test)]
    pub(crate) fn example(route: &Route, cluster_id: ClusterId, node: NodeId, last: LogId) -> Log {
        Log {
            route: route.clone(),
            directory: "/data".into(),
            record: None,
            cluster_id,
            node,
            outline: Outline::ending_at(last),
            last_write: last,
            time: None,
            voter_sets: Vec::new(),
            members: Vec::new(),
            witnesses: Vec::new(),
            stores: Vec::new(),
            can_vote: true,
            is_running: false,
            is_retired: false,
            successor: None,
            damage: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: ClusterId = ClusterId(1);

    fn log(node: u64, last: LogId) -> Log {
        Log::example(&Route::here(&format!("n{node}")), CLUSTER, NodeId(node), last)
    }

    #[test]
    fn a_recovery_prefers_the_later_term_then_the_longer_log_then_a_node_that_can_vote() {
        let chosen = |logs| Remains { logs, ..Remains::NONE }.newest_of(CLUSTER).map(|log| log.node.0);
        let last = LogId::new(9, 2);
        assert_eq!(chosen(vec![]), None);
        assert_eq!(chosen(vec![log(1, last), log(2, LogId::new(8, 3))]), Some(2));
        assert_eq!(chosen(vec![log(1, last), log(2, LogId::new(10, 2))]), Some(2));
        assert_eq!(chosen(vec![Log { can_vote: false, ..log(1, last) }, log(2, last), log(3, last)]), Some(2));
    }
}
