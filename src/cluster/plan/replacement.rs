//! The safety rules of every command that replaces a cluster by another one: a recovery, and `--fresh`.
//!
//! No acknowledged write is given up without a question that names it. So each log is compared with the data that the
//! new cluster gets, and the old witness is closed.

use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, WitnessId};

use super::action::{Action, Check};
use super::finding::{MissingWrites, Question, RestoreLoss, Warning};
use super::remains::{Log, Remains};
use super::witness::{NamedWitness, Source};
use super::{BackupFacts, Plan};
use crate::host_record::AppliedFiles;
use crate::spec::Spec;

/// The writes in a log that a new cluster lacks, if it has begun with the `kept` entries of the same cluster.
///
/// An entry of an earlier term than the last kept one is either kept, or was not committed by then (I4). But a later
/// leader may have committed it since (Figure 8).
pub(super) fn missing_writes(log: &Log, kept: &Outline) -> Option<MissingWrites> {
    let has_later_leader = log.last().term > kept.last().term;
    if log.last_write > kept.last() || has_later_leader && !kept.has(log.last_write) {
        Some(MissingWrites::Later)
    } else {
        log.outline.is_forked_from(kept).then_some(MissingWrites::OtherHistory)
    }
}

/// The witnesses that the cluster with this id may use, according to the newest of its logs and its backup. The
/// applied `files` count only without a log, because they also have addresses at which no witness was ever created.
pub(super) fn witnesses(
    id: ClusterId,
    remains: &Remains,
    backup: Option<&BackupFacts>,
    files: &AppliedFiles,
) -> Vec<NamedWitness> {
    let log = remains.logs_of(id).filter(|log| log.witnesses.is_some()).max_by_key(|log| log.last());
    let is_newest =
        |backup: &&BackupFacts| backup.cluster_id == id && log.is_none_or(|log| log.last() < backup.outline.last());
    let of_backup = backup.filter(is_newest).and_then(|backup| backup.witness.clone());
    let of_log = log.and_then(|log| log.witnesses.clone());
    let of_files = || files.witnesses().map(|address| NamedWitness::at(id, address, WitnessId::NONE)).collect();
    let mut found: Vec<NamedWitness> = Vec::new();
    for witness in of_backup.into_iter().chain(of_log.unwrap_or_else(of_files)) {
        if found.iter().all(|known| known.address != witness.address) {
            found.push(witness);
        }
    }
    found
}

/// Closes the witnesses, and asks about each.
pub(super) fn close_witnesses(plan: &mut Plan, remains: &Remains, source: Option<Source<'_>>) {
    for witness in &remains.witnesses {
        let address = witness.named.address.clone();
        match &witness.found {
            Ok((route, _)) => {
                plan.ask(Question::CloseWitness { address, findings: witness.findings(source) });
                plan.push(Action::CloseWitness { route: route.clone(), witness: witness.named.clone() });
            }
            // A lost witness must not prevent a recovery.
            Err(cause) => plan.ask(Question::LeaveWitnessOpen { address, cause: cause.clone() }),
        }
    }
}

/// Warns of the witness of a backup's cluster, unless the plan deals with it. The restore may be a test beside a cluster
/// that works, so that witness must not be closed.
pub(super) fn warn_of_open_witness(plan: &mut Plan, backup: &BackupFacts, old_id: Option<ClusterId>) {
    let open = backup.witness.as_ref().filter(|witness| witness.is_in_use && old_id != Some(backup.cluster_id));
    plan.warnings.extend(open.map(|witness| Warning::WitnessOfBackup(witness.address.clone())));
}

/// Names all that the backup lacks, and closes the witnesses. `old_id`: the cluster that is replaced; none if neither a
/// node nor a context is left of it.
pub(super) fn restore(
    plan: &mut Plan,
    backup: &BackupFacts,
    old_id: Option<ClusterId>,
    remains: &Remains,
    spec: &Spec,
) {
    let losses = restore_losses(backup, old_id, remains);
    let is_same_cluster = old_id == Some(backup.cluster_id);
    let has_gaps = losses.iter().any(|loss| matches!(loss, RestoreLoss::Unseen(_) | RestoreLoss::Unreadable(_)));
    let source = Source { node: None, last: backup.outline.last(), can_vote: false, voter_sets: &backup.voter_sets };
    plan.ask(Question::Restore(losses));
    close_witnesses(plan, remains, (is_same_cluster && has_gaps).then_some(source));
    if old_id.is_none_or(|id| id == backup.cluster_id) && spec.common.backup.to.is_some() {
        let last = backup.outline.last().index.0;
        plan.checks.push(Check::ArchiveNotNewer { cluster_id: backup.cluster_id, last, refuses: false });
    }
}

fn restore_losses(backup: &BackupFacts, old_id: Option<ClusterId>, remains: &Remains) -> Vec<RestoreLoss> {
    let own = || remains.logs_of(backup.cluster_id);
    let with = |writes| own().filter(move |log| missing_writes(log, &backup.outline) == Some(writes));
    let mut losses = Vec::new();
    let is_other_cluster = old_id.is_some_and(|id| id != backup.cluster_id);
    if is_other_cluster {
        losses.push(RestoreLoss::OtherCluster);
    }
    match with(MissingWrites::Later).next() {
        Some(log) => losses.push(RestoreLoss::Later(log.cluster_id)),
        None if own().any(|log| log.is_running) => losses.push(RestoreLoss::Running),
        None => {}
    }
    losses.extend(with(MissingWrites::OtherHistory).map(|log| RestoreLoss::OtherHistory(log.route.clone())));
    let damaged = own().filter(|log| log.damage.is_some()).map(|log| &log.route);
    let unreadable = remains.unreadable.iter().map(|(route, _)| route).chain(damaged);
    losses.extend(unreadable.cloned().map(RestoreLoss::Unreadable));
    if !is_other_cluster {
        let newer = remains.newest_of(backup.cluster_id).filter(|log| log.last() >= backup.outline.last());
        let unseen = remains.unseen(backup.cluster_id, newer.map_or(&backup.voter_sets, |log| &log.voter_sets));
        losses.extend((!unseen.is_empty()).then_some(RestoreLoss::Unseen(unseen)));
    }
    let is_of_third_cluster = |log: &Log| log.cluster_id != backup.cluster_id && Some(log.cluster_id) != old_id;
    if remains.logs.iter().any(is_of_third_cluster) {
        losses.push(RestoreLoss::ReplacedClusters);
    }
    losses
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{LogId, NodeId};

    use super::*;
    use crate::plan::site::Route;

    const CLUSTER: ClusterId = ClusterId(1);

    /// A committed log with these entries as the ends of its terms.
    fn outline(ends: &[(u64, u64)]) -> Outline {
        let mut outline = Outline::default();
        let mut first = 1;
        for (last, term) in ends {
            outline.push(LogId::new(first, *term));
            outline.push(LogId::new(*last, *term));
            outline.commit = *last;
            first = last + 1;
        }
        outline
    }

    fn log(node: u64, outline: Outline) -> Log {
        let route = Route::new(&format!("n{node}"), &format!("h{node}"), true);
        let voter_sets = vec![vec![(NodeId(1), "n1".to_owned()), (NodeId(2), "n2".to_owned())]];
        let example = Log::example(&route, CLUSTER, NodeId(node), outline.last());
        Log { outline, voter_sets, ..example }
    }

    fn backup(last: u64) -> BackupFacts {
        BackupFacts {
            cluster_id: CLUSTER,
            outline: outline(&[(last, 1)]),
            voter_sets: log(1, Outline::default()).voter_sets,
            witness: None,
            digest: String::new(),
            settings: Default::default(),
        }
    }

    #[test]
    fn writes_are_missing_after_the_kept_entries_and_in_another_history() {
        let mut kept = outline(&[(5, 1), (8, 3)]);
        let missing = |ends: &[(u64, u64)], kept: &Outline| missing_writes(&log(1, outline(ends)), kept);
        assert_eq!(missing(&[(5, 1), (7, 3)], &kept), None);
        assert_eq!(missing(&[(5, 1), (9, 3)], &kept), Some(MissingWrites::Later));
        assert_eq!(missing(&[(5, 1), (20, 2)], &kept), Some(MissingWrites::OtherHistory));

        let mut with_tail = log(1, outline(&[(5, 1), (20, 2)]));
        with_tail.outline.commit = 5;
        assert_eq!(missing_writes(&with_tail, &kept), None, "a later leader has discarded those entries");

        // The lost majority has returned without the survivor's last entries, and has used their indexes again.
        kept.commit = 5;
        assert_eq!(missing(&[(5, 1), (7, 4)], &kept), Some(MissingWrites::Later));
        let only_elected = Log { last_write: LogId::new(5, 1), ..log(1, outline(&[(5, 1), (6, 4)])) };
        assert_eq!(missing_writes(&only_elected, &kept), None);
        let figure_8 = Log { last_write: LogId::new(6, 2), ..log(1, outline(&[(5, 1), (6, 2), (7, 4)])) };
        assert_eq!(missing_writes(&figure_8, &kept), Some(MissingWrites::Later));
    }

    #[test]
    fn a_restore_names_all_that_its_backup_may_lack() {
        let losses = |mut logs: Vec<Log>, id: Option<ClusterId>, are_running: bool| {
            logs.iter_mut().for_each(|log| log.is_running = are_running);
            restore_losses(&backup(5), id, &Remains { logs, ..Remains::default() })
        };
        let until = |node: u64, last: u64| log(node, outline(&[(last, 1)]));
        let unseen = |names: &[&str]| RestoreLoss::Unseen(names.iter().map(ToString::to_string).collect());
        let own = Some(CLUSTER);
        assert_eq!(losses(vec![], None, false), [unseen(&["n1", "n2"])]);
        assert_eq!(losses(vec![], own, false), [unseen(&["n1", "n2"])]);
        assert_eq!(losses(vec![until(1, 4), until(2, 5)], own, false), []);
        assert_eq!(losses(vec![until(1, 4), until(2, 5)], own, true), [RestoreLoss::Running]);
        assert_eq!(losses(vec![until(1, 6)], own, true), [RestoreLoss::Later(CLUSTER), unseen(&["n2"])]);

        let other = Log { cluster_id: ClusterId(2), ..until(3, 9) };
        let all = vec![until(1, 5), until(2, 5), other];
        assert_eq!(losses(all.clone(), own, false), [RestoreLoss::ReplacedClusters]);
        assert_eq!(losses(all, Some(ClusterId(2)), false), [RestoreLoss::OtherCluster]);
    }

    #[test]
    fn the_witness_is_that_of_the_newest_source() {
        let named = |address| NamedWitness::at(CLUSTER, address, WitnessId::NONE);
        let files = AppliedFiles { witness: Some("/of-files".to_owned()), ..AppliedFiles::default() };
        let backup = BackupFacts { witness: Some(named("/of-backup")), ..backup(5) };
        let addresses = |last: u64, in_log: Option<Vec<NamedWitness>>| {
            let logs = vec![Log { witnesses: in_log, ..log(1, outline(&[(last, 1)])) }];
            let found = witnesses(CLUSTER, &Remains { logs, ..Remains::default() }, Some(&backup), &files);
            found.into_iter().map(|witness| witness.address).collect::<Vec<_>>()
        };
        assert_eq!(addresses(6, Some(vec![named("/of-log")])), ["/of-log"]);
        assert_eq!(addresses(4, Some(vec![named("/of-log")])), ["/of-backup", "/of-log"]);
        assert_eq!(addresses(6, None), ["/of-backup", "/of-files"]);
        assert!(addresses(6, Some(Vec::new())).is_empty());
    }
}
