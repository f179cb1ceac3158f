//! Infers from origins, times and digests what clusters of 0.4.0 and earlier have replaced, because they have no marks.

use raftctl_raft::ClusterId;
use raftctl_transport::identity::{Mark, Origin, Position, Succession};

use super::FolderFacts;

/// Time by which the archive of an idle cluster of those versions is behind.
const HEARTBEAT_MS: u64 = 60_000;
/// Time for which a copy may outlive a source that was in use beside it, and still count as a drill.
const DRILL_OUTLIVES_MAX_MS: u64 = 3_600_000;

/// Time after which a copy that was deleted no longer counts as a finished drill.
const DRILL_LASTS_MAX_MS: u64 = 24 * 3_600_000;

/// What the cluster of `folder` would have recorded. `all` are the folders with data.
pub(super) fn succession(folder: &FolderFacts, all: &[&FolderFacts]) -> Succession {
    let mut succession = Succession::default();
    let Some(origin) = &folder.origin else { return succession };
    // A folder without data also shows where its cluster has branched off.
    let with_own: Vec<&FolderFacts> = all.iter().copied().chain((!folder.has_data).then_some(folder)).collect();
    for earlier in all.iter().filter(|earlier| folder.continues(earlier)) {
        let last = if has_gone_on(earlier, &with_own) { Position::default() } else { earlier.end() };
        succession.add(Mark::new(&earlier.cluster, earlier.id, last, origin.began_ms));
    }
    // A copy that was in use for long may have been deleted by mistake.
    let is_discarded = folder.is_deleted && folder.until_ms.saturating_sub(origin.began_ms) < DRILL_LASTS_MAX_MS;
    if folder.is_drill(all) && (is_discarded || !folder.may_be_real(all)) {
        let source = all.iter().find(|other| other.id == origin.source);
        let original = source.or_else(|| all.iter().find(|other| other.succeeds(origin.source)));
        succession.copy_of = original.map(|original| original.cluster.clone());
    }
    succession
}

/// Whether a purged cluster may have been the one in use, and not the candidates.
pub(super) fn has_outlived(purged: &FolderFacts, candidates: &[&FolderFacts]) -> bool {
    purged.recorded().is_none() && candidates.iter().all(|other| purged.until_ms > other.until_ms)
}

/// Whether a replaced cluster has later writes, which nobody has given up.
fn has_gone_on(earlier: &FolderFacts, all: &[&FolderFacts]) -> bool {
    let without_marks: Vec<&FolderFacts> = all.iter().copied().filter(|one| one.recorded().is_none()).collect();
    // Somebody has chosen between the two if a later restore began after the old cluster had ended.
    let mut chain = with_continuations(&without_marks, vec![earlier]).into_iter();
    let is_settled = chain.any(|one| one.id != earlier.id && one.began_ms() >= earlier.until_ms);
    let is_purged_trial =
        |one: &&FolderFacts| one.is_deleted && one.continues(earlier) && one.began_ms() < earlier.until_ms;
    !is_settled && (has_forked(earlier, all) || !earlier.is_deleted && without_marks.iter().any(is_purged_trial))
}

pub(super) fn has_forked(earlier: &FolderFacts, all: &[&FolderFacts]) -> bool {
    let later = || all.iter().filter(|later| later.recorded().is_none() && later.continues(earlier));
    // Without the folder of the cluster that began with its data, only the time shows a fork.
    let is_comparable = later().flat_map(|later| &later.origin).any(|origin| origin.source == earlier.id);
    later().any(|later| later.has_forked_from(earlier) || !is_comparable && earlier.until_ms > later.began_ms())
}

impl FolderFacts {
    pub(super) fn succeeds(&self, earlier: ClusterId) -> bool {
        self.origin.iter().flat_map(|origin| &origin.predecessors).any(|one| one.cluster_id == earlier)
    }

    /// Whether this cluster has taken the place of `earlier`. Without a spare CA, only its name and its time show that.
    fn continues(&self, earlier: &FolderFacts) -> bool {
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
        // Old nodes that return for a moment only add the entry of an election. A change with a term was read, so it is more.
        let is_later = earlier.change.index > origin.last;
        match origin.digest.zip(earlier.digest) {
            Some((began, now)) => began != now || is_later && earlier.change.term.is_some(),
            None => is_later || earlier.problem.is_some(),
        }
    }
}

fn with_continuations<'a>(all: &[&'a FolderFacts], mut found: Vec<&'a FolderFacts>) -> Vec<&'a FolderFacts> {
    while let Some(next) = all.iter().find(|next| !found.contains(next) && found.iter().any(|one| next.continues(one)))
    {
        found.push(next);
    }
    found
}

#[cfg(test)]
mod tests {
    use raftctl_transport::identity::Predecessor;

    use super::super::{Choice, at_time, choose, expired, for_restore};
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// A cluster that began empty, and had no write after its tenth entry.
    fn original(id: u128, until_day: u64) -> FolderFacts {
        let folder = FolderFacts::new("prod", ClusterId(id));
        FolderFacts {
            has_data: true,
            until_ms: until_day * DAY_MS,
            last: 10,
            change: Position::new(10, None, None),
            digest: Some(7),
            ..folder
        }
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
        match for_restore(folders, Some("prod")) {
            Choice::None => Vec::new(),
            Choice::One(folder) => vec![folder.id.0],
            Choice::Several(folders) => folders.iter().map(|folder| folder.id.0).collect(),
        }
    }

    #[test]
    fn a_restore_asks_if_a_copy_may_have_become_the_real_cluster() {
        for (is_requested, source_writes, outlived_ms, asks) in [
            (true, false, 5, false),
            (true, false, 90_000, true),
            (false, false, 90_000, true),
            (true, true, 90_000, false),
            (true, true, 7_200_000, true),
        ] {
            let mut source = FolderFacts { until_ms: DAY_MS + 10, ..original(1, 1) };
            if source_writes {
                source = FolderFacts { last: 11, change: Position::new(11, None, None), digest: Some(8), ..source };
            }
            let mut copy = FolderFacts { until_ms: source.until_ms + outlived_ms, ..restored(2, 1, &[], 1..2) };
            copy.origin.as_mut().unwrap().is_requested_copy = is_requested;
            assert_eq!(candidates(&[source, copy]), if asks { vec![2, 1] } else { vec![1] });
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
        assert!(matches!(for_restore(&folders, Some("staging")), Choice::Several(_)));
        assert_eq!(choose(&folders, "staging"), Choice::One(&folders[1]));
    }

    #[test]
    fn any_later_entry_of_a_cluster_with_a_program_is_a_fork() {
        let mut folders = [
            FolderFacts { last: 11, change: Position::new(11, None, None), ..original(1, 2) },
            restored(2, 1, &[1], 1..30),
        ];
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
