//! The safety rules of every command that replaces a cluster by another one: a recovery, and `--fresh`.
//!
//! No acknowledged write is given up without a question that names it. So each log is compared with the data that the
//! new cluster gets. What happens to the other parts of the old cluster follows from the `inventory`.

use raftctl_inspect::outline::Outline;
use raftctl_raft::{ClusterId, WitnessId};

use super::action::Action;
use super::finding::{MissingWrites, Question, RestoreLoss, Warning};
use super::remains::{Log, Remains};
use super::witness::{NamedWitness, Source};
use super::{BackupFacts, Plan};
use crate::declared;
use crate::host_record::AppliedFiles;
use crate::inventory::{Fate, LifeEvent, Part, Placement};
use crate::record::FlatSettings;
use crate::shared_settings::{Difference, differences};
use crate::spec::{Spec, WITNESS, shared_facts};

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
    let log = remains.logs_of(id).max_by_key(|log| log.last());
    let is_newest =
        |backup: &&BackupFacts| backup.cluster_id == id && log.is_none_or(|log| log.last() < backup.outline.last());
    let of_backup = backup.filter(is_newest).and_then(|backup| backup.witness.clone());
    let of_log = log.map(|log| log.witnesses.clone());
    let of_files = || files.witnesses().map(|address| NamedWitness::at(id, address, WitnessId::NONE)).collect();
    let mut found: Vec<NamedWitness> = Vec::new();
    for witness in of_backup.into_iter().chain(of_log.unwrap_or_else(of_files)) {
        if found.iter().all(|known| known.address != witness.address) {
            found.push(witness);
        }
    }
    found
}

/// An event that begins or ends a cluster, and what is known about the old one.
#[derive(Clone, Copy, Debug)]
pub struct Replacement<'a> {
    pub event: LifeEvent,
    pub placement: Placement,
    /// None if neither a node nor a context is left of the old cluster.
    pub old_id: Option<ClusterId>,
    /// None if no cluster is given up, as in a restore beside one that works.
    pub remains: Option<&'a Remains>,
    pub data: NewData<'a>,
    /// Whether the cluster has a continuous backup.
    pub has_archive: bool,
    /// The address of the old cluster's witness, if the new cluster's file has none.
    pub omitted_witness: Option<&'a str>,
}

/// What the new cluster begins with.
#[derive(Clone, Copy, Debug)]
pub enum NewData<'a> {
    Nothing,
    Backup { backup: &'a BackupFacts, spec: &'a Spec },
    Survivor(Source<'a>),
}

/// What the fates of the parts add to a plan. Each plan decides where, because the order of its actions matters.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Consequences {
    pub actions: Vec<Action>,
    pub questions: Vec<Question>,
    pub warnings: Vec<Warning>,
    /// Only plans for hosts show this warning.
    pub lockout: Option<Warning>,
    /// Whether new nodes get the key and the credentials of the archive.
    pub delivers_secrets: bool,
}

impl<'a> Replacement<'a> {
    /// An event about which nothing else is known.
    pub fn new(event: LifeEvent, placement: Placement) -> Replacement<'a> {
        Replacement {
            event,
            placement,
            old_id: None,
            remains: None,
            data: NewData::Nothing,
            has_archive: false,
            omitted_witness: None,
        }
    }

    /// The creation of the cluster in a file, perhaps from a backup.
    pub(super) fn creation(placement: Placement, spec: &'a Spec, backup: Option<&'a BackupFacts>) -> Replacement<'a> {
        let event = if backup.is_some() { LifeEvent::Restore } else { LifeEvent::Create };
        let data = backup.map_or(NewData::Nothing, |backup| NewData::Backup { backup, spec });
        Replacement { data, has_archive: spec.common.backup.to.is_some(), ..Replacement::new(event, placement) }
    }

    pub fn consequences(&self) -> Consequences {
        self.consequences_of(|part| self.event.outcome(part, self.placement).fate)
    }

    #[deny(clippy::wildcard_enum_match_arm)]
    fn consequences_of(&self, fate_of: impl Fn(Part) -> Fate) -> Consequences {
        let mut found = Consequences::default();
        for part in Part::ALL.iter().copied() {
            let fate = fate_of(part);
            match part {
                Part::Data if fate == Fate::Replaced => found.questions.extend(self.question_about_backup()),
                Part::Settings if fate == Fate::Replaced => found.warnings.extend(self.reset_settings(false)),
                Part::Declarations if fate == Fate::Replaced => found.warnings.extend(self.reset_settings(true)),
                Part::Clients if fate == Fate::LockedOut => found.lockout = Some(Warning::ClientsLockedOut),
                Part::Witness if fate == Fate::Closed => self.close_witnesses(&mut found),
                Part::ArchiveKey | Part::ArchiveCredentials => {
                    found.delivers_secrets |= self.has_archive && fate == Fate::Delivered;
                }
                // Their other fates need nothing.
                Part::Data | Part::Settings | Part::Declarations | Part::Clients | Part::Witness => {}
                // `replacing::decide` compares it with the new data.
                Part::Archive => {}
                // These are in the directories of the nodes, and are created and deleted with them.
                Part::Authority | Part::Revocations | Part::EtcdUsers | Part::JoinTokens | Part::Program => {}
                // The actions for each site deal with these.
                Part::Members | Part::Context | Part::Binary => {}
                // No plan knows these.
                Part::SharedSecret | Part::ClientSecrets => {}
            }
        }
        found
    }

    /// Names all that the backup lacks.
    fn question_about_backup(&self) -> Option<Question> {
        let NewData::Backup { backup, .. } = self.data else { return None };
        Some(Question::Restore(restore_losses(backup, self.old_id, self.remains?)))
    }

    /// The settings of the backup that a restored cluster does not get: those about clients, or the others.
    fn reset_settings(&self, of_clients: bool) -> Vec<Warning> {
        let NewData::Backup { backup, spec } = self.data else { return Vec::new() };
        if of_clients && spec.declarations.is_none() {
            return Vec::new();
        }
        let facts: FlatSettings = spec.facts().into_iter().chain(shared_facts(spec.first_settings())).collect();
        let mut changed = differences(&backup.settings, &facts);
        changed.retain(|difference| declared::is_key(&difference.key) == of_clients);
        changed
            .into_iter()
            .map(|Difference { key, from, to }| Warning::SettingReset { key, was: from, is: to })
            .collect()
    }

    /// Closes the witnesses, and asks about each.
    fn close_witnesses(&self, found: &mut Consequences) {
        let Some(remains) = self.remains else { return };
        let source = self.source_for_witness(remains);
        for witness in &remains.witnesses {
            let address = witness.named.address.clone();
            match &witness.found {
                Ok((route, _)) => {
                    found.questions.push(Question::CloseWitness { address, findings: witness.findings(source) });
                    found.actions.push(Action::CloseWitness { route: route.clone(), witness: witness.named.clone() });
                }
                // A lost witness must not prevent a recovery.
                Err(cause) => found
                    .questions
                    .push(Question::LeaveWitnessOpen { witness: witness.named.clone(), cause: cause.clone() }),
            }
        }
        found.warnings.extend(self.omitted_witness.map(|address| Warning::SettingReset {
            key: WITNESS.key.to_owned(),
            was: address.to_owned(),
            is: WITNESS.text(&None),
        }));
    }

    /// The data with which a witness is compared; none if the user is told of all missing writes anyway.
    fn source_for_witness(&self, remains: &Remains) -> Option<Source<'a>> {
        match self.data {
            NewData::Nothing => None,
            NewData::Survivor(source) => Some(source),
            NewData::Backup { backup, .. } => {
                let is_gap = |loss: &RestoreLoss| matches!(loss, RestoreLoss::Unseen(_) | RestoreLoss::Unreadable(_));
                let has_gaps = restore_losses(backup, self.old_id, remains).iter().any(is_gap);
                let last = backup.outline.last();
                let source = Source { node: None, last, can_vote: false, voter_sets: &backup.voter_sets };
                (self.old_id == Some(backup.cluster_id) && has_gaps).then_some(source)
            }
        }
    }
}

impl Consequences {
    /// Moves the actions, questions and warnings to the end of a plan.
    pub(super) fn move_to(&mut self, plan: &mut Plan) {
        plan.actions.append(&mut self.actions);
        self.questions.drain(..).for_each(|question| plan.ask(question));
        plan.warnings.append(&mut self.warnings);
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
    use crate::plan::witness::{ReadWitness, WitnessContents};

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
            predecessors: Vec::new(),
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
            restore_losses(&backup(5), id, &Remains { logs, ..Remains::NONE })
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
    fn a_changed_fate_changes_the_plan() {
        let witness = NamedWitness { is_in_use: true, ..NamedWitness::at(CLUSTER, "/witness", WitnessId::NONE) };
        let route = Route::new("n1", "h1", true);
        let read = ReadWitness { named: witness.clone(), found: Ok((route.clone(), WitnessContents::default())) };
        let remains = Remains { witnesses: vec![read], ..Remains::NONE };
        let spec = crate::spec::parse("file", "cluster: prod\nnodes: 1", None, &[]).unwrap();
        let settings = shared_facts(&spec.settings).into_keys().map(|key| (key, "other".to_owned())).collect();
        let backup = BackupFacts { witness: Some(witness.clone()), settings, ..backup(5) };
        let restore = Replacement {
            old_id: Some(CLUSTER),
            remains: Some(&remains),
            has_archive: true,
            ..Replacement::creation(Placement::Hosts, &spec, Some(&backup))
        };
        let keeping = |kept: &[Part]| {
            let usual = |part| LifeEvent::Restore.outcome(part, Placement::Hosts).fate;
            restore.consequences_of(|part| if kept.contains(&part) { Fate::Kept } else { usual(part) })
        };
        let usual = restore.consequences();
        assert_eq!(usual, keeping(&[]));
        for part in [Part::Data, Part::Settings, Part::Witness] {
            assert_ne!(usual, keeping(&[part]), "{part:?}");
        }
        assert!(usual.delivers_secrets && !keeping(&[Part::ArchiveKey, Part::ArchiveCredentials]).delivers_secrets);

        assert_eq!(usual.actions, [Action::CloseWitness { route, witness }]);
        assert_eq!(keeping(&[Part::Witness]).actions, []);
    }

    #[test]
    fn the_witness_is_that_of_the_newest_source() {
        let named = |address| NamedWitness::at(CLUSTER, address, WitnessId::NONE);
        let files = AppliedFiles { witness: Some("/of-files".to_owned()), ..AppliedFiles::default() };
        let backup = BackupFacts { witness: Some(named("/of-backup")), ..backup(5) };
        let addresses = |last: u64, in_log: Vec<NamedWitness>| {
            let logs = vec![Log { witnesses: in_log, ..log(1, outline(&[(last, 1)])) }];
            let found = witnesses(CLUSTER, &Remains { logs, ..Remains::NONE }, Some(&backup), &files);
            found.into_iter().map(|witness| witness.address).collect::<Vec<_>>()
        };
        assert_eq!(addresses(6, vec![named("/of-log")]), ["/of-log"]);
        assert_eq!(addresses(4, vec![named("/of-log")]), ["/of-backup", "/of-log"]);
        let without_log = witnesses(CLUSTER, &Remains::NONE, Some(&backup), &files);
        assert_eq!(without_log, [named("/of-backup"), named("/of-files")]);
        assert!(addresses(6, Vec::new()).is_empty());
    }
}
