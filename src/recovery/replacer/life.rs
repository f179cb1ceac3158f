//! Looks for the two signs that a cluster still runs: a majority of its voters answers, or its archive grows.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::remains::Log;
use raftctl_cluster::replacing::evidence::{Life, OldNodes, Store, StoreRole, grown};
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::quorum::majority;
use raftctl_raft::{ClusterId, LogId, NodeId};
use raftctl_system::clock::wall_ms;
use raftctl_transport::presence::answers_at;

use super::{Lister, Replacer};
use crate::archives::{Listing, name_of};

/// Time by which a slow store may delay the next head.
const DELAY_MAX_MS: u64 = 3_000;
/// Age of a folder from which its cluster has certainly ended. Certificates need clocks that differ by less.
const ENDED_AFTER_MS: u64 = 6 * 60 * 1_000;
const POLL_INTERVAL: Duration = Duration::from_secs(3);

pub(super) struct WatchedStore {
    pub address: String,
    pub role: StoreRole,
    /// The newest facts about each folder, and since when all of them are known.
    read: Option<(Vec<FolderFacts>, Instant)>,
    /// The folders that the last read has missed, so that `read` has earlier facts about them.
    missed: Vec<ClusterId>,
    /// Whether any read has listed the whole store.
    is_listed: bool,
    /// Why the last read has failed.
    failure: Option<Failure>,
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
    pub(super) fn new(address: &str, role: StoreRole) -> WatchedStore {
        let address = address.to_owned();
        WatchedStore { address, role, read: None, missed: Vec::new(), is_listed: false, failure: None }
    }

    /// A recorded store may be gone for good, and each attempt takes long.
    pub(super) fn is_given_up(&self) -> bool {
        !matches!(self.role, StoreRole::Restored | StoreRole::Own) && self.read.is_none() && self.failure.is_some()
    }

    /// Takes the folders that were read, and why others were not. Updates `life` with what they show.
    pub(super) fn note(&mut self, (folders, failure): Listing, life: &mut BTreeMap<ClusterId, Option<Life>>) {
        if self.read.is_none() && folders.is_none() {
            self.failure = failure;
            return;
        }
        let mut folders = folders.unwrap_or_default();
        let (before, since) = self.read.get_or_insert_with(|| (Vec::new(), Instant::now()));
        // Only a complete list proves that a folder is new.
        let was_listed = self.is_listed;
        let is_news = |now: &FolderFacts| match before.iter().find(|old| old.id == now.id) {
            Some(old) => old.problem.is_some() && now.problem.is_none(),
            None => !was_listed,
        };
        for unwatched in folders.iter().filter(|folder| is_news(folder)) {
            life.retain(|id, sign| *id != unwatched.id || sign.is_some());
            *since = Instant::now();
        }
        let living = grown(before, &folders).into_iter().filter(|folder| !is_news(folder));
        life.extend(living.map(|folder| (folder.id, Some(Life::Archive(name_of(folder).to_string())))));
        self.is_listed |= failure.is_none();
        // One failed request must not erase the revocations and the marks of a folder.
        let problem = |old: &FolderFacts| match folders.iter().find(|now| now.id == old.id) {
            Some(now) => now.problem.as_ref().filter(|_| old.problem.is_none()).map(|cause| {
                Failure::new(Code::ArchiveUnreachable, format!("cannot read {} again", name_of(old))).cause(cause)
            }),
            None => failure.clone(),
        };
        before.retain(|old| problem(old).is_some());
        self.failure = failure.clone().or_else(|| before.first().and_then(problem));
        self.missed = before.iter().map(|old| old.id).collect();
        folders.retain(|folder| !self.missed.contains(&folder.id));
        before.append(&mut folders);
    }

    pub(super) fn evidence(&self) -> Store {
        let folders = self.read.as_ref().map(|(folders, _)| folders.clone()).unwrap_or_default();
        Store { address: self.address.clone(), role: self.role.clone(), folders, failure: self.failure.clone() }
    }

    /// The time by which a leader of this cluster would have written; none if there can be no such leader.
    fn deadline(&self, id: ClusterId, quiet: &[String]) -> Option<Instant> {
        let (folders, since) = self.read.as_ref()?;
        // A leader would have taken back the purge.
        let folder = folders.iter().find(|folder| folder.id == id && !folder.is_deleted)?;
        if quiet.contains(&extent(folder)) {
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
        let folders = gathered.stores.iter().flat_map(|store| &store.read).flat_map(|(folders, _)| folders);
        let quiet = folders.filter(|one| has_waited && one.problem.is_none() && gathered.life.contains_key(&one.id));
        quiet.map(extent).collect::<Vec<_>>().join("\n")
    }

    /// Saves a second wait for those of `quiet_folders` that are still unchanged.
    pub(crate) fn recall_quiet_folders(&mut self, lines: &str) {
        self.gathered.get_mut().quiet = lines.lines().map(str::to_owned).collect();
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
                return self.require_seen(ids);
            }
        }
        Ok(())
    }

    /// A store that has stopped answering does not show that a cluster has ended.
    fn require_seen(&self, ids: &[ClusterId]) -> Result<(), Failure> {
        let gathered = self.gathered.borrow();
        let is_blind = |store: &&WatchedStore| {
            ids.iter().any(|id| store.missed.contains(id) && store.deadline(*id, &gathered.quiet).is_some())
        };
        let blind = gathered.stores.iter().find(is_blind);
        let failure = blind.and_then(|store| store.failure.clone());
        failure.map_or(Ok(()), |failure| Err(failure.also("so it is unknown whether the old cluster still runs")))
    }

    /// None once one of the clusters has shown life, because that decides.
    fn deadline(&self, ids: &[ClusterId]) -> Option<Instant> {
        let gathered = self.gathered.borrow();
        let is_open = ids.iter().all(|id| gathered.life.get(id) == Some(&None));
        let in_store = |store: &WatchedStore| ids.iter().filter_map(|id| store.deadline(*id, &gathered.quiet)).max();
        gathered.stores.iter().filter_map(in_store).max().filter(|_| is_open)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_read_erases_nothing_and_proves_nothing() {
        let folder = |id, last| FolderFacts { has_data: true, last, ..FolderFacts::new("prod", ClusterId(id)) };
        let down = || (None, Some(Failure::new(Code::ArchiveUnreachable, "no answer")));
        let mut store = WatchedStore::new("/store", StoreRole::Own);
        let mut life = BTreeMap::from([(ClusterId(1), None)]);
        store.note(down(), &mut life);
        store.note((Some(vec![folder(1, 5)]), None), &mut life);
        assert!(life.is_empty(), "a folder that has become readable is still to be watched");

        let busy = FolderFacts { problem: Some("status 503".to_owned()), ..folder(1, 0) };
        for listing in [(Some(vec![busy]), None), down()] {
            store.note(listing, &mut life);
            assert_eq!(store.evidence().folders, [folder(1, 5)]);
            assert!(store.missed == [ClusterId(1)] && store.failure.is_some() && life.is_empty());
        }
        store.note((Some(vec![folder(1, 6), folder(2, 1)]), None), &mut life);
        assert_eq!(life.values().flatten().count(), 2);
        assert!(store.missed.is_empty() && store.failure.is_none());
    }
}
