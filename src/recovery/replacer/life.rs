//! Looks for the two signs that a cluster still runs: a majority of its voters answers, or its archive grows.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::replacing::evidence::{Found, Life, OldNodes, grown};
use raftctl_diagnostic::{Code, Failure};
use raftctl_node::wall_ms;
use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, LogId, NodeId};
use raftctl_transport::presence::answers_at;

use super::{Lister, Replacer};
use crate::archives::{Archive, name_of};

/// Time by which a slow store may delay the next head.
const DELAY_MAX_MS: u64 = 3_000;
/// Age of a folder from which its cluster has certainly ended. Certificates need clocks that differ by less.
const ENDED_AFTER_MS: u64 = 6 * 60 * 1_000;
const POLL_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct WatchedStore {
    /// The folders at the last read that has succeeded, and the end of the first such read.
    read: Option<(Vec<FolderFacts>, Instant)>,
    /// Why the last read has failed.
    failure: Option<Failure>,
    /// What `Replacer::quiet_folders` has returned in an earlier process.
    quiet: Vec<String>,
}

#[derive(Clone)]
pub(super) struct Voters {
    cluster_id: ClusterId,
    /// The last entry of the data that names them.
    last: LogId,
    /// The id, the name and the address of each.
    nodes: Vec<(NodeId, String, String)>,
}

impl WatchedStore {
    /// Returns the folders that have grown since the read before.
    pub(super) fn note(&mut self, result: Result<Vec<FolderFacts>, Failure>) -> Vec<FolderName> {
        self.failure = result.as_ref().err().cloned();
        let Ok(folders) = result else { return Vec::new() };
        let (before, _) = self.read.get_or_insert_with(|| (folders.clone(), Instant::now()));
        let names = grown(before, &folders).into_iter().map(name_of).collect();
        *before = folders;
        names
    }

    /// `note` for the store of this archive.
    pub(super) fn read_beside(&mut self, archive: &Archive) -> Vec<FolderName> {
        let (folders, failure) = archive.folders();
        // One folder must not replace an earlier list of all.
        let has_more = failure.is_some() && self.read.as_ref().is_some_and(|(known, _)| known.len() > 1);
        let grown = folders.filter(|_| !has_more).map(|folders| self.note(Ok(folders)));
        self.failure = failure;
        grown.unwrap_or_default()
    }

    /// What a store has shown still counts after it has stopped answering.
    pub(super) fn evidence(&self) -> Vec<Found<Vec<FolderFacts>>> {
        let folders = self.read.as_ref().map_or(Found::Absent, |(folders, _)| Found::Present(folders.clone()));
        [folders].into_iter().chain(self.failure.clone().map(Found::Unreadable)).collect()
    }

    pub(super) fn has(&self, id: ClusterId) -> bool {
        self.read.iter().flat_map(|(folders, _)| folders).any(|folder| folder.id == id)
    }

    /// The time by which a leader of this cluster would have written; none if there can be no such leader.
    fn deadline(&self, id: ClusterId) -> Option<Instant> {
        let (folders, since) = self.read.as_ref()?;
        // A leader would have taken back the purge.
        let folder = folders.iter().find(|folder| folder.id == id && !folder.is_deleted)?;
        if self.quiet.contains(&extent(folder)) {
            return None;
        }
        let is_beginning = folder.until_ms == 0 && folder.problem.is_none();
        let is_recent = wall_ms().saturating_sub(folder.until_ms) < ENDED_AFTER_MS;
        (is_beginning || is_recent).then(|| *since + Duration::from_millis(folder.interval_ms + DELAY_MAX_MS))
    }
}

impl Voters {
    pub(super) fn of_backup(backup: &Backup) -> Voters {
        let meta = &backup.loaded.meta;
        let voters = meta.config.members.iter().filter(|member| meta.config.is_voter(member.id));
        let nodes = voters.map(|member| (member.id, member.name.clone(), member.address.clone())).collect();
        Voters { cluster_id: backup.cluster_id, last: meta.last, nodes }
    }

    fn of_log(log: &Log) -> Voters {
        let as_voter = |(name, address): &(String, String)| {
            let (id, _) = log.voter_sets.iter().flatten().find(|(_, voter)| voter == name)?;
            Some((*id, name.clone(), address.clone()))
        };
        Voters {
            cluster_id: log.cluster_id,
            last: log.last(),
            nodes: log.members.iter().filter_map(as_voter).collect(),
        }
    }

    /// The nodes that the command itself stops do not count.
    fn answering_majority(mut self, old: &OldNodes) -> Result<Option<Life>, Failure> {
        let needed = majority(self.nodes.len());
        if old.ended == Some(self.cluster_id) && !old.may_be_copies {
            let is_seen =
                |id: NodeId| old.are_all_seen || old.remains.logs_of(self.cluster_id).any(|log| log.node == id);
            self.nodes.retain(|(id, ..)| !is_seen(*id));
        }
        if self.nodes.len() < needed {
            return Ok(None);
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime =
            runtime.map_err(|error| Failure::new(Code::ClientFailed, "cannot start the runtime").because(&error))?;
        let answers =
            runtime.block_on(join_all(self.nodes.iter().map(|(.., address)| answers_at(self.cluster_id, address))));
        let answering = self.nodes.iter().zip(answers).filter(|(_, has_answered)| *has_answered);
        let names: Vec<String> = answering.map(|((_, name, address), _)| format!("{name} at {address}")).collect();
        Ok((names.len() >= needed).then_some(Life::Majority(names)))
    }
}

/// A text that changes with each write of a leader to this folder.
fn extent(folder: &FolderFacts) -> String {
    format!("{} {} {} {}", folder.id, folder.has_data, folder.last, folder.until_ms)
}

impl Replacer {
    /// The folders that have not grown during a whole wait for life, one on each line.
    pub(crate) fn quiet_folders(&self) -> String {
        let gathered = self.gathered.borrow();
        // A sign of life ends the wait for all folders.
        let has_waited = gathered.life.values().all(Option::is_none);
        let folders = gathered.own_store.read.iter().flat_map(|(folders, _)| folders);
        let quiet = folders.filter(|one| has_waited && one.problem.is_none() && gathered.life.contains_key(&one.id));
        quiet.map(extent).collect::<Vec<_>>().join("\n")
    }

    /// Saves a second wait for those of `quiet_folders` that are still unchanged.
    pub(crate) fn recall_quiet_folders(&mut self, lines: &str) {
        self.gathered.get_mut().own_store.quiet = lines.lines().map(str::to_owned).collect();
    }

    /// Notes for each of these clusters whether it runs.
    pub(super) fn look_for_life(&self, ids: &[ClusterId], old: &OldNodes, lister: Lister<'_>) -> Result<(), Failure> {
        for id in ids {
            let of_data = self.gathered.borrow().voters.clone().filter(|voters| voters.cluster_id == *id);
            let known = of_data.into_iter().chain(old.remains.newest_of(*id).map(Voters::of_log));
            let life =
                known.max_by_key(|voters| voters.last).map(|voters| voters.answering_majority(old)).transpose()?;
            self.gathered.borrow_mut().life.insert(*id, life.flatten());
        }
        while let Some(deadline) = self.deadline(ids) {
            std::thread::sleep(deadline.saturating_duration_since(Instant::now()).min(POLL_INTERVAL));
            let is_last_look = Instant::now() >= deadline;
            self.read_stores(lister);
            if is_last_look {
                break;
            }
        }
        Ok(())
    }

    /// None once one of the clusters has shown life, because that decides.
    fn deadline(&self, ids: &[ClusterId]) -> Option<Instant> {
        let gathered = self.gathered.borrow();
        let is_open = ids.iter().all(|id| gathered.life.get(id) == Some(&None));
        let of_cluster = |id: &ClusterId| gathered.restored_store.deadline(*id).or(gathered.own_store.deadline(*id));
        ids.iter().filter_map(of_cluster).max().filter(|_| is_open)
    }
}
