//! Mistakes that are planted in the evidence or in the results, to show that the model needs each rule of the design.

use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_transport::identity::{Position, Succession};

use self::Mistake::*;
use super::ledger::Rule;
use super::operator::Attempt;
use super::search::Run;
use crate::replacing::evidence::{Life, Start, Store, StoreRole};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mistake {
    CountsElections,
    InfersWithoutMarks,
    EmptyStartMarksNothing,
    TakesNewestFolder,
    DrillCompetes,
    TheftMakesDrill,
    PurgeWithdrawsAll,
    NeverReports,
    ApprovalNeverExpires,
    KeepsWithoutRevocations,
    IgnoresDeployment,
    ReadsOnce,
    AsksOnlyReachableNodes,
    IgnoresWitness,
    ComparesBareIndex,
    LeavesRevocationsUnread,
    TakesAccessOfLastSuccessor,
    TrustsAnySpareCa,
    ServesOldVolumes,
    StopsBesideRival,
    ExpiresUnmarked,
    IgnoresOrigins,
    IgnoresStoreOfSurvivor,
    IgnoresStoreOfArchive,
    RestoresOutdatedStore,
    FencesOnlyWithContext,
    ServesWhenReplaced,
    StopsDespiteLaterChanges,
}

/// Each with the rule that finds it, and a seed. The comments name the mistakes that a release has made.
const MISTAKES: [(Mistake, Rule, u64); 28] = [
    (CountsElections, Rule::Ordinary, 2),         // 0.4.0
    (InfersWithoutMarks, Rule::Ordinary, 8),      // 0.4.0
    (EmptyStartMarksNothing, Rule::Ordinary, 27), // 0.4.0
    (TakesNewestFolder, Rule::Writes, 28),
    (DrillCompetes, Rule::Drill, 32),
    (TheftMakesDrill, Rule::Drill, 31),
    (PurgeWithdrawsAll, Rule::Writes, 3),
    (NeverReports, Rule::Report, 2), // 0.4.0
    (ApprovalNeverExpires, Rule::Report, 313),
    (KeepsWithoutRevocations, Rule::Revocations, 141),
    (IgnoresDeployment, Rule::Deployment, 23),        // 0.4.0
    (ReadsOnce, Rule::OneProduction, 1515),           // 0.4.0
    (AsksOnlyReachableNodes, Rule::OneProduction, 2), // 0.4.0
    (IgnoresWitness, Rule::OneProduction, 347),
    (ComparesBareIndex, Rule::Writes, 49),             // 0.4.0
    (LeavesRevocationsUnread, Rule::Revocations, 234), // 0.4.0
    (TakesAccessOfLastSuccessor, Rule::Clients, 80),   // 0.4.0
    (TrustsAnySpareCa, Rule::RetiredCa, 797),
    (ServesOldVolumes, Rule::OldVolumes, 13), // 0.4.0
    (StopsBesideRival, Rule::Availability, 2),
    (ExpiresUnmarked, Rule::Deletion, 21),
    (IgnoresOrigins, Rule::Ordinary, 51),
    (IgnoresStoreOfSurvivor, Rule::Writes, 579), // 0.5.0
    (IgnoresStoreOfArchive, Rule::Writes, 71),   // 0.5.0
    (RestoresOutdatedStore, Rule::Writes, 1066), // 0.5.0
    (FencesOnlyWithContext, Rule::Witness, 1),   // 0.5.0
    (ServesWhenReplaced, Rule::Replaced, 7),     // 0.6.0
    (StopsDespiteLaterChanges, Rule::WrongStop, 5),
];

impl Mistake {
    pub(super) fn misread_store(self, folders: &mut [FolderFacts]) {
        for folder in folders {
            match (self, &mut folder.access) {
                (CountsElections, _) => folder.change = folder.end(),
                (InfersWithoutMarks, Some(access)) => access.succession = None,
                (IgnoresDeployment, Some(access)) => access.deployment = None,
                (IgnoresStoreOfArchive, Some(access)) => access.store = None,
                (IgnoresOrigins, Some(access)) if access.succession.is_none() => folder.origin = None,
                _ => {}
            }
        }
    }

    pub(super) fn misread_evidence(self, attempt: &mut Attempt) {
        let Store { folders, role, failure: None, .. } = &mut attempt.stores[0] else { return };
        match (self, &mut attempt.intent.start) {
            (TakesNewestFolder, Start::Automatic) => drop(folders.drain(..folders.len().saturating_sub(1))),
            (PurgeWithdrawsAll, _) if folders.iter().any(|folder| folder.is_deleted) => {
                folders.iter_mut().for_each(|folder| folder.is_deleted = true);
            }
            (AsksOnlyReachableNodes, _) => {
                attempt.life.values_mut().for_each(|life| drop(life.take_if(|life| matches!(life, Life::Archive(_)))));
            }
            (IgnoresStoreOfSurvivor, _) => attempt.nodes.remains.logs.iter_mut().for_each(|log| log.stores.clear()),
            (RestoresOutdatedStore, _) => *role = StoreRole::Own,
            (IgnoresWitness, _) => attempt.nodes.remains.witnesses.clear(),
            (ComparesBareIndex, Start::Recovery { .. }) => {
                folders.iter_mut().for_each(|folder| folder.change = Position::new(folder.change.index, None, None));
                attempt.nodes.remains.logs.iter_mut().for_each(|log| log.outline.commit = log.last().index.0);
            }
            (LeavesRevocationsUnread, Start::Recovery { .. }) => {
                folders.iter_mut().flat_map(|folder| &mut folder.access).for_each(|access| access.revoked.clear());
            }
            (TakesAccessOfLastSuccessor, Start::Restore(restored)) => {
                let succeeds = |folder: &&FolderFacts| {
                    folder
                        .origin
                        .iter()
                        .flat_map(|origin| &origin.predecessors)
                        .any(|one| one.cluster_id == restored.line)
                };
                restored.line = folders.iter().rfind(succeeds).map_or(restored.line, |folder| folder.id);
            }
            _ => {}
        }
    }

    pub(super) fn alter_marks(self, attempt: &Attempt, succession: &mut Option<Succession>) {
        match (self, succession) {
            (EmptyStartMarksNothing, succession) if attempt.source().is_none() => *succession = None,
            (DrillCompetes, Some(succession)) => succession.copy_of = None,
            (TheftMakesDrill, Some(succession)) if attempt.request.wants_copy => {
                succession.marks.clear();
                succession.copy_of = Some(attempt.intent.name.clone());
            }
            _ => {}
        }
    }
}

/// Each search begins at the seed that last found its mistake. After a change of the model it only takes longer.
#[test]
fn the_seeds_find_each_planted_mistake() {
    let is_missed = |(mistake, rule, first): &(Mistake, Rule, u64)| {
        let seed = (*first..first + 8_000).find(|seed| Run::of_seed(*seed, Some(*mistake)).1 == Some(*rule));
        println!("{mistake:?}: seed {seed:?}");
        seed.is_none_or(|seed| Run::of_seed(seed, None).1.is_some())
    };
    assert_eq!(MISTAKES.into_iter().filter(is_missed).collect::<Vec<_>>(), []);
}
