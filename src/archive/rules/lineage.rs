//! Chooses among the folders of a store. Each restore or recovery begins a new one, and so does each drill.
//!
//! A restore follows the chain of clusters that continue each other, to its end. It asks whenever two folders may both
//! have writes that the user wants.

use super::HEARTBEAT_MS;

use raftctl_raft::ClusterId;
use raftctl_transport::identity::{Origin, as_text};
use serde::{Deserialize, Serialize};

/// Time for which a copy may outlive a source that was in use beside it, and still count as a drill.
const DRILL_OUTLIVES_MAX_MS: u64 = 3_600_000;

/// Time after which a copy that was deleted no longer counts as a finished drill.
const DRILL_LASTS_MAX_MS: u64 = 24 * 3_600_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderFacts {
    pub cluster: String,
    #[serde(with = "as_text::display")]
    pub id: ClusterId,
    /// False until the first snapshot is complete.
    pub has_data: bool,
    pub is_deleted: bool,
    /// The time until which it is complete.
    pub until_ms: u64,
    /// Its last entry, and the digest of the keys after that, if the head has it.
    pub last: u64,
    pub digest: Option<u64>,
    /// Whether a leader has found another history in it.
    pub is_split: bool,
    pub origin: Option<Origin>,
    /// Why its head or its origin cannot be read. The folder may then have anything.
    pub problem: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Choice<'a> {
    None,
    One(&'a FolderFacts),
    /// Only the user can choose. The newest comes first, and clusters that have been replaced come last.
    Several(Vec<&'a FolderFacts>),
}

impl<'a> Choice<'a> {
    fn among(candidates: Vec<&'a FolderFacts>) -> Choice<'a> {
        match candidates[..] {
            [] => Choice::None,
            [only] => Choice::One(only),
            _ => Choice::Several(candidates),
        }
    }
}

impl FolderFacts {
    pub fn new(cluster: &str, id: ClusterId) -> FolderFacts {
        let cluster = cluster.to_owned();
        FolderFacts {
            cluster,
            id,
            has_data: false,
            is_deleted: false,
            until_ms: 0,
            last: 0,
            digest: None,
            is_split: false,
            origin: None,
            problem: None,
        }
    }

    fn succeeds(&self, earlier: ClusterId) -> bool {
        self.origin.iter().flat_map(|origin| &origin.predecessors).any(|one| one.cluster_id == earlier)
    }

    /// Whether this cluster has taken the place of `earlier`. Without a spare CA, only its name and its time show that.
    pub fn continues(&self, earlier: &FolderFacts) -> bool {
        let is_replacement = |origin: &Origin| {
            let has_same_name = self.cluster == earlier.cluster && origin.source == earlier.id;
            has_same_name && !origin.is_requested_copy && earlier.until_ms <= origin.began_ms
        };
        self.succeeds(earlier.id) || self.origin.as_ref().is_some_and(is_replacement)
    }

    /// Whether this copy may have become the real cluster, as after a theft. It must have outlived its source, and all
    /// clusters that continue that.
    fn may_be_real(&self, all: &[&FolderFacts]) -> bool {
        let Some(origin) = &self.origin else { return false };
        let first = all.iter().copied().filter(|other| other.id == origin.source || other.succeeds(origin.source));
        let rivals = with_continuations(all, first.collect());
        let has_outlived = |rival: &&FolderFacts| {
            let was_in_use_beside =
                if rival.id == origin.source { self.has_forked_from(rival) } else { rival.until_ms > origin.began_ms };
            // The archive of an idle cluster is a heartbeat behind.
            let outlived_min_ms = if was_in_use_beside { DRILL_OUTLIVES_MAX_MS } else { HEARTBEAT_MS };
            self.until_ms.saturating_sub(rival.until_ms) > outlived_min_ms
        };
        rivals.iter().any(|rival| rival.cluster == self.cluster) && rivals.iter().all(has_outlived)
    }

    /// Whether this is a copy of a cluster in the store, which has not taken its place.
    fn is_drill(&self, all: &[&FolderFacts]) -> bool {
        let Some(origin) = self.origin.as_ref().filter(|origin| origin.predecessors.is_empty()) else { return false };
        match all.iter().find(|source| source.id == origin.source) {
            Some(source) => !self.continues(source),
            // The successor of its source has deleted that archive.
            None => all.iter().any(|other| other.succeeds(origin.source)),
        }
    }

    /// Whether `earlier` may have accepted writes after this cluster began with its data.
    fn has_forked_from(&self, earlier: &FolderFacts) -> bool {
        let Some(origin) = self.origin.as_ref().filter(|origin| earlier.until_ms > origin.began_ms) else {
            return false;
        };
        if origin.source != earlier.id {
            // This cluster has gone back to the data of an older one, so only the time shows a fork.
            return origin.predecessors.last().is_some_and(|replaced| replaced.cluster_id == earlier.id);
        }
        // Old nodes that return for a moment only add the entry of an election.
        earlier.last > origin.last && (origin.digest.is_none() || earlier.digest != origin.digest)
    }

    fn began_ms(&self) -> u64 {
        self.origin.as_ref().map_or(0, |origin| origin.began_ms)
    }
}

/// The folder with the newest data of the cluster with this name. If the store has no such cluster, as for a drill under
/// another name, all folders count.
pub fn newest<'a>(folders: &'a [FolderFacts], name: Option<&str>) -> Choice<'a> {
    let all: Vec<&FolderFacts> = folders.iter().filter(|folder| folder.has_data).collect();
    let named = name.map(|name| family(&all, name)).unwrap_or_default();
    let is_only_drills = named.iter().all(|folder| folder.is_drill(&all));
    let mut ends = ends_among(if is_only_drills { &all } else { &named });
    ends.retain(|folder| {
        let is_wanted = is_only_drills && Some(folder.cluster.as_str()) == name;
        // A copy that was in use for long may have been deleted by mistake.
        let is_discarded = folder.is_deleted && folder.until_ms.saturating_sub(folder.began_ms()) < DRILL_LASTS_MAX_MS;
        !folder.is_drill(&all) || !is_discarded && (folder.may_be_real(&all) || is_wanted)
    });
    // A cluster may have been deleted by mistake, so only a later one takes its place.
    let kept_until_ms = ends.iter().filter(|folder| !folder.is_deleted).map(|folder| folder.until_ms).max();
    ends.retain(|folder| !folder.is_deleted || kept_until_ms.is_none_or(|until_ms| folder.until_ms > until_ms));
    let is_replaced = |old: &FolderFacts| all.iter().any(|next| next.continues(old));
    ends.sort_by_key(|folder| (is_replaced(folder), core::cmp::Reverse(folder.until_ms)));
    Choice::among(ends)
}

/// As `newest`, for a cluster that continues its own archive. The cluster from which it was copied is no candidate.
pub fn newest_own<'a>(folders: &'a [FolderFacts], name: &str) -> Choice<'a> {
    let all: Vec<&FolderFacts> = folders.iter().collect();
    let own = family(&all, name);
    match newest(folders, Some(name)) {
        Choice::Several(ends) => Choice::among(ends.into_iter().filter(|folder| own.contains(folder)).collect()),
        choice => choice,
    }
}

/// The folder in the chain up to `newest` that has the state at this time.
pub fn at_time<'a>(folders: &'a [FolderFacts], newest: &'a FolderFacts, wall_ms: u64) -> &'a FolderFacts {
    let earlier = |later: &&'a FolderFacts| {
        let origin = later.origin.as_ref().filter(|origin| origin.began_ms > wall_ms)?;
        // A cluster that has gone back to older data has replaced another one than its source.
        let replaced = origin.predecessors.last().map(|replaced| replaced.cluster_id);
        let with_id = |id| folders.iter().find(|folder| folder.id == id && folder.has_data);
        replaced.and_then(with_id).or_else(|| with_id(origin.source))
    };
    core::iter::successors(Some(newest), earlier).take(folders.len()).last().unwrap_or(newest)
}

/// The folders of the clusters that continue the one with this id, directly or not.
pub fn later(folders: &[FolderFacts], id: ClusterId) -> Vec<&FolderFacts> {
    let all: Vec<&FolderFacts> = folders.iter().collect();
    let mut found = with_continuations(&all, all.iter().copied().filter(|folder| folder.id == id).collect());
    found.retain(|folder| folder.id != id);
    found
}

/// The last successor of this cluster, or the cluster itself. It says who may use a restore of any earlier state.
pub fn last_successor<'a>(folders: &'a [FolderFacts], first: &'a FolderFacts) -> &'a FolderFacts {
    let next = |earlier: &&'a FolderFacts| {
        let successors = folders.iter().filter(|folder| folder.has_data && folder.succeeds(earlier.id));
        successors.max_by_key(|folder| folder.began_ms())
    };
    core::iter::successors(Some(first), next).take(folders.len()).last().unwrap_or(first)
}

/// The folders of the clusters that the one with this id continues, directly or not. The oldest comes first.
pub fn earlier(folders: &[FolderFacts], id: ClusterId) -> Vec<&FolderFacts> {
    let is_continued = |old: &&FolderFacts| later(folders, old.id).iter().any(|one| one.id == id && one.has_data);
    let mut earlier: Vec<&FolderFacts> = folders.iter().filter(is_continued).collect();
    earlier.sort_by_key(|folder| folder.began_ms());
    earlier
}

/// Those of `earlier` that have been replaced since before `expiry_ms`. One that may have writes which its successor lacks
/// stays, and so do all later ones, which lead to it.
pub fn expired(folders: &[FolderFacts], id: ClusterId, expiry_ms: u64) -> Vec<&FolderFacts> {
    let has_expired = |old: &&FolderFacts| {
        let continuing = || folders.iter().filter(|folder| folder.continues(old));
        let is_replaced = continuing().any(|next| next.has_data && next.began_ms() < expiry_ms);
        let may_have_more = old.is_split || continuing().any(|next| next.has_forked_from(old));
        is_replaced && old.until_ms < expiry_ms && !may_have_more
    };
    let earlier = earlier(folders, id);
    // Only the origin of a folder shows whether the one before it has forked.
    if earlier.iter().any(|old| old.problem.is_some()) {
        return Vec::new();
    }
    earlier.into_iter().take_while(has_expired).collect()
}

/// The folders beside which a cluster with this name must not start empty, the newest first.
pub fn history<'a>(folders: &'a [FolderFacts], name: &str) -> Vec<&'a FolderFacts> {
    let all: Vec<&FolderFacts> = folders.iter().filter(|folder| folder.has_data).collect();
    let mut ends = ends_among(&family(&all, name));
    ends.retain(|folder| !folder.is_deleted);
    ends.sort_by_key(|folder| core::cmp::Reverse(folder.until_ms));
    ends
}

/// The folders with this name, and those that continue them. A recovery by hand changes the name.
fn family<'a>(all: &[&'a FolderFacts], name: &str) -> Vec<&'a FolderFacts> {
    // Without its origin, only the default name shows that a folder is that of such a recovery.
    let recovered = format!("{name}-recovered");
    let is_named = |folder: &&FolderFacts| {
        folder.cluster == name || folder.problem.is_some() && folder.cluster.starts_with(&recovered)
    };
    with_continuations(all, all.iter().copied().filter(is_named).collect())
}

fn with_continuations<'a>(all: &[&'a FolderFacts], mut found: Vec<&'a FolderFacts>) -> Vec<&'a FolderFacts> {
    while let Some(next) = all.iter().find(|next| !found.contains(next) && found.iter().any(|one| next.continues(one)))
    {
        found.push(next);
    }
    found
}

/// The folders that no other one continues, or that have forked from the one that does.
fn ends_among<'a>(folders: &[&'a FolderFacts]) -> Vec<&'a FolderFacts> {
    let is_end = |earlier: &&FolderFacts| {
        let mut later = folders.iter().filter(|later| later.continues(earlier)).peekable();
        // Somebody has chosen between the two if a later restore began after the old cluster had ended.
        let is_settled = || {
            let mut chain = with_continuations(folders, vec![*earlier]).into_iter();
            chain.any(|one| one.id != earlier.id && one.began_ms() >= earlier.until_ms)
        };
        later.peek().is_none() || later.any(|later| later.has_forked_from(earlier)) && !is_settled()
    };
    folders.iter().copied().filter(is_end).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_transport::identity::Predecessor;

    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// A cluster that began empty, and had no write after its tenth entry.
    fn original(id: u128, until_day: u64) -> FolderFacts {
        let folder = FolderFacts::new("prod", ClusterId(id));
        FolderFacts { has_data: true, until_ms: until_day * DAY_MS, last: 10, digest: Some(7), ..folder }
    }

    fn restored(id: u128, source: u128, predecessors: &[u128], days: core::ops::Range<u64>) -> FolderFacts {
        let mut origin = Origin::new(ClusterId(source), 10, Some(7), days.start * DAY_MS);
        origin.predecessors = predecessors.iter().map(|id| Predecessor::new(ClusterId(*id), Vec::new(), 0)).collect();
        FolderFacts { origin: Some(origin), ..original(id, days.end) }
    }

    fn deleted(folder: FolderFacts) -> FolderFacts {
        FolderFacts { is_deleted: true, ..folder }
    }

    fn candidates(folders: &[FolderFacts]) -> Vec<u128> {
        match newest(folders, Some("prod")) {
            Choice::None => Vec::new(),
            Choice::One(folder) => vec![folder.id.0],
            Choice::Several(folders) => folders.iter().map(|folder| folder.id.0).collect(),
        }
    }

    #[test]
    fn a_copy_that_has_outlived_the_successor_of_its_source_is_no_drill() {
        let successor = restored(2, 1, &[1], 1..2);
        assert_eq!(candidates(&[deleted(successor.clone()), restored(3, 1, &[], 2..30)]), [3]);
        let mut copy = restored(3, 1, &[], 2..30);
        copy.origin.as_mut().unwrap().is_requested_copy = true;
        assert_eq!(candidates(&[original(1, 1), successor, copy.clone()]), [3, 2]);
        assert_eq!(candidates(&[original(1, 1), restored(2, 1, &[1], 1..30), copy]), [2]);
    }

    #[test]
    fn an_older_cluster_does_not_win_because_a_later_one_was_deleted() {
        assert_eq!(candidates(&[original(1, 1), deleted(original(2, 90))]), [2, 1]);
        assert_eq!(candidates(&[deleted(original(1, 1)), original(2, 90)]), [2]);
    }

    #[test]
    fn a_deleted_copy_that_was_in_use_and_an_unreadable_recovery_are_candidates() {
        let mut copy = deleted(restored(2, 1, &[], 2..90));
        copy.origin.as_mut().unwrap().is_requested_copy = true;
        assert_eq!(candidates(&[original(1, 1), copy.clone()]), [2, 1]);
        assert_eq!(candidates(&[original(1, 1), FolderFacts { until_ms: 2 * DAY_MS + 9, ..copy }]), [1]);
        let problem = Some("no answer".to_owned());
        let unreadable = FolderFacts { cluster: "prod-recovered".to_owned(), problem, ..original(2, 0) };
        assert_eq!(candidates(&[original(1, 1), unreadable]), [1, 2]);
    }

    #[test]
    fn a_copy_with_another_name_continues_its_own_archive() {
        let folders = [original(1, 9), FolderFacts { cluster: "staging".to_owned(), ..restored(2, 1, &[], 2..8) }];
        assert!(matches!(newest(&folders, Some("staging")), Choice::Several(_)));
        assert_eq!(newest_own(&folders, "staging"), Choice::One(&folders[1]));
    }

    #[test]
    fn any_later_entry_of_a_cluster_with_a_program_is_a_fork() {
        let mut folders = [FolderFacts { last: 11, ..original(1, 2) }, restored(2, 1, &[1], 1..30)];
        assert_eq!(expired(&folders, ClusterId(2), 20 * DAY_MS), [&folders[0]]);
        folders[1].origin.as_mut().unwrap().digest = None;
        assert!(expired(&folders, ClusterId(2), 20 * DAY_MS).is_empty());
        assert_eq!(candidates(&folders), [2, 1]);
    }

    #[test]
    fn nothing_expires_while_a_folder_of_the_chain_is_unreadable() {
        let unreadable = FolderFacts { problem: Some("no answer".to_owned()), ..original(2, 0) };
        let folders = [original(1, 2), unreadable, restored(3, 2, &[1, 2], 5..30)];
        assert!(expired(&folders, ClusterId(3), 20 * DAY_MS).is_empty());
    }

    #[test]
    fn a_time_leads_to_the_cluster_that_ran_then_also_after_a_restore_of_older_data() {
        let folders = [original(1, 2), restored(2, 1, &[1], 2..4), restored(3, 1, &[1, 2], 4..6)];
        let found = [1, 3, 5].map(|day| at_time(&folders, &folders[2], day * DAY_MS).id.0);
        assert_eq!(found, [1, 2, 3]);
    }
}
