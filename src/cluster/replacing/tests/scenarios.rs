//! Stories that have broken a rule, or that few seeds tell. The ledger judges each step.

use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_raft::LogId;
use raftctl_storage::restore::last_before;

use super::gather::EMPTY_STORE;
use super::operator::Attempt;
use super::search::Run;
use super::steps::Event::*;
use super::steps::Goal::*;
use super::steps::Node::*;
use super::steps::Place::*;
use super::steps::Step::*;
use super::steps::{Link, Named, Place, Request, Step, Version};
use super::world::{address_of, id_of};
use crate::replacing::decide;
use crate::replacing::evidence::{Evidence, Preference};

const RESTORE: Request = Hosts.wants(RestoreStore);
const DRILL: Request = Request { wants_copy: true, ..RESTORE };

/// A replaced cluster accepts a write only while it cannot see its store.
const LATE_WRITE: [Step; 5] = [Connect(0, Link::Cut), Resume(0), Commit(0, Write), Connect(0, Link::Working), Pause(0)];

/// `verdict` is that for the `request` after the steps.
#[track_caller]
fn expect_of(version: Version, place: Place, steps: &[Step], request: Request, verdict: &str) {
    let mut world = Run { place, version, steps: steps.to_vec() }.play();
    let found = world.begin(request).map(|attempt| attempt.verdict());
    world.step(Create(request));
    assert!(world.broken.is_none() && found.as_deref() == Some(verdict), "{}", world.story.unwrap().join("\n"));
}

#[track_caller]
fn expect(steps: &[Step], request: Request, verdict: &str) {
    expect_of(Version::Current, request.place, steps, request, verdict);
}

#[test]
fn an_empty_cluster_starts_after_the_purge_of_the_last_generation() {
    expect(
        &[Insist(RESTORE), Insist(RESTORE), Create(DRILL), Purge(3), Purge(2)],
        Hosts.wants(New),
        "empty, PassesOver",
    );
}

#[test]
fn an_archive_stays_given_up_although_the_kept_cluster_has_not_archived_a_shared_write() {
    let steps = [
        Connect(0, Link::OnlyAccess),
        Commit(0, Write),
        Isolate(0, Leader(Write)),
        Insist(Hosts.wants(Recover(0, None))),
        Resume(0),
        Keep(0),
        Lose(0),
        Lose(1),
    ];
    expect(&steps, Hosts.wants(RestoreFolder(0, 0)), "successor from backup 0");
    let mut world = Run { place: Hosts, version: Version::Current, steps: steps.to_vec() }.play();
    assert!(world.begin(RESTORE).is_none(), "the two folders mark each other, so the operator must choose");
}

#[test]
fn a_preview_that_was_restored_twice_and_purged_leaves_production() {
    let preview = Insist(Preview.wants(Automatic));
    expect(&[preview, preview, Purge(2)], Pods.wants(Automatic), "successor from backup 0");
}

#[test]
fn an_empty_cluster_starts_after_two_deployments_have_each_purged_their_own() {
    let preview = Insist(Preview.wants(RestoreStore));
    let steps = [Lose(0), preview, preview, Purge(2), Create(Pods.wants(Automatic)), Purge(3)];
    expect(&steps, Pods.wants(Automatic), "empty, PassesOver");
}

#[test]
fn a_drill_under_the_first_name_does_not_compete_with_a_renamed_cluster() {
    let steps = [Isolate(0, Follower), Insist(ByHand.wants(Recover(0, None))), Create(DRILL), Lose(1)];
    expect(&steps, RESTORE, "successor from backup 1");
}

#[test]
fn a_renamed_cluster_without_a_folder_finds_the_archives_of_its_first_name() {
    let recovery = Request { link: Link::Cut, ..ByHand.wants(Recover(0, None)) };
    let steps = [Isolate(0, Follower), Insist(recovery), Isolate(1, Follower), Lose(1), Resume(0)];
    expect(&steps, ByHand.wants(Recover(1, None)), "refused: StillRuns");
}

#[test]
fn the_recovery_of_a_drill_never_succeeds_production() {
    let request = Hosts.wants(Recover(1, Some(Preference::Archive)));
    expect(&[Create(DRILL), Isolate(1, Follower), Lose(1)], request, "successor from the survivor");
}

#[test]
fn a_leader_that_was_cut_off_does_not_make_a_kept_cluster_a_drill_again() {
    let steps = vec![
        Insist(Request { deletes: Some(0), ..Hosts.wants(RestoreFile(0)) }),
        Purge(1),
        Insist(Request { wants_copy: true, deletes: Some(1), ..Hosts.wants(RestoreFolder(1, 0)) }),
        Isolate(2, Leader(Revocation)),
        Keep(2),
        Insist(Request { wants_copy: true, ..Hosts.wants(Recover(2, Some(Preference::Archive))) }),
    ];
    let world = Run { place: Pods, version: Version::Current, steps }.play();
    assert!(world.broken.is_none(), "{}", world.story.unwrap().join("\n"));
}

#[test]
fn a_restore_over_a_copy_without_a_folder_keeps_the_ca_of_that_copy() {
    let after_theft = Insist(Request { deletes: Some(0), link: Link::Cut, ..DRILL });
    let mut world = Run { place: Hosts, version: Version::Current, steps: vec![after_theft] }.play();
    let attempt = world.begin(Request { deletes: Some(1), ..RESTORE }).unwrap();
    assert_ne!(Some(attempt.decision.takeover.handover().unwrap().cluster_id), attempt.decision.source.cluster_id());
}

#[test]
fn an_old_approval_does_not_give_up_an_unreadable_archive() {
    let steps = [Isolate(0, Follower), ApproveKeeping(0), Commit(0, Write), Lose(0), ToggleKey(0)];
    expect(&steps, Pods.wants(Recover(0, None)), "refused: FolderUnreadable 0");
}

#[test]
fn a_cut_off_leader_does_not_bring_back_a_removed_client() {
    let steps = [Isolate(0, Leader(Revocation)), Commit(0, ClientRemoval), Isolate(0, Follower), Lose(0)];
    expect(&steps, Hosts.wants(Recover(0, None)), "successor from the survivor");
}

#[test]
fn an_archive_that_is_behind_its_survivor_does_not_bring_back_a_removed_client() {
    let fresh = Insist(Request { reaches_all: false, ..Pods.wants(Fresh) });
    let recovery = Insist(Request { reaches_all: false, ..Pods.wants(Recover(1, Some(Preference::Survivor))) });
    let steps = vec![fresh, Connect(1, Link::Cut), Commit(1, ClientRemoval), Isolate(1, Learner), recovery];
    let world = Run { place: Hosts, version: Version::Current, steps }.play();
    assert!(world.broken.is_none() && world.clusters.len() == 3, "{}", world.story.unwrap().join("\n"));
}

#[test]
fn an_outdated_spare_ca_does_not_undo_an_archived_rotation() {
    let steps = [Connect(0, Link::OnlyLog), Commit(0, Rotation), Commit(0, Rotation), Lose(0)];
    expect(&steps, RESTORE, "copy from backup 0");
    // Only the download shows the rotation, so the spare CA is dropped after the decision.
    expect(&steps, Hosts.wants(Automatic), "successor from backup 0");
}

#[test]
fn a_stolen_ca_stays_out_if_the_copy_has_older_data() {
    let theft = Request { wants_copy: true, deletes: Some(1), ..Hosts.wants(RestoreFolder(0, 0)) };
    let steps = [Insist(RESTORE), Create(theft), Lose(2)];
    expect(&steps, Hosts.wants(RestoreFolder(1, 0)), "successor from backup 1, GivesUpArchive 2");
}

#[test]
fn a_cluster_can_be_kept_beside_a_successor_without_marks() {
    let steps = [Insist(RESTORE), Resume(0), Upgrade(0), Keep(0), Lose(0), Lose(1)];
    expect_of(Version::UpgradeOpen, Hosts, &steps, RESTORE, "successor from backup 0");
}

#[test]
fn a_purged_trial_without_marks_leaves_a_cluster_that_has_run_since() {
    let steps = [Insist(RESTORE), Purge(1), Resume(0), Lose(0)];
    expect_of(Version::Released, Hosts, &steps, Hosts.wants(Automatic), "successor from backup 0");
}

#[test]
fn a_successor_with_neither_marks_nor_a_snapshot_sees_later_writes() {
    let steps = [
        Insist(Request { link: Link::OnlyAccess, ..RESTORE }),
        Isolate(1, Follower),
        Lose(1),
        Resume(0),
        Commit(0, Write),
        Lose(0),
    ];
    expect_of(Version::UpgradeOpen, Hosts, &steps, Hosts.wants(Recover(1, None)), "refused: SeveralCandidates");
}

#[test]
fn a_copy_from_a_growing_archive_names_its_loss() {
    let theft = Request { wants_copy: true, ..Hosts.wants(Recover(0, Some(Preference::Archive))) };
    expect(&[Isolate(0, Follower), Commit(0, Write)], theft, "copy from backup 0, RunsBeside, GivesUpArchive 0");
}

#[test]
fn a_recovered_drill_does_not_supply_the_clients_of_production() {
    let steps = [Create(DRILL), Isolate(1, Follower), Create(Hosts.wants(Recover(1, None))), Keep(1), Lose(0), Lose(1)];
    expect(&steps, Hosts.wants(RestoreFolder(0, 0)), "successor from backup 0, GivesUpArchive 1");
}

#[test]
fn a_drill_deletes_nothing_by_the_marks_of_its_predecessor() {
    let steps = [
        Create(DRILL),
        Purge(0),
        Isolate(1, Follower),
        Create(ByHand.wants(Recover(1, None))),
        Keep(1),
        Lose(1),
        Expire(2, 2),
    ];
    expect(&steps, Hosts.wants(Automatic), "successor from backup 1");
}

#[test]
fn a_purge_leaves_an_unreadable_archive() {
    expect(
        &[Insist(Preview.wants(Automatic)), Purge(1), ToggleKey(0)],
        Pods.wants(Automatic),
        "refused: FolderUnreadable 0",
    );
}

#[test]
fn a_late_write_of_a_predecessor_does_not_make_its_archive_the_newer_one() {
    let successor = [Pause(0), Insist(RESTORE), Commit(1, Write), Isolate(1, Follower), Lose(1)];
    let steps = [&successor[..], &LATE_WRITE].concat();
    for prefers in [None, Some(Preference::Archive)] {
        expect(&steps, Hosts.wants(Recover(1, prefers)), "refused: SeveralCandidates");
    }
}

#[test]
fn a_recovery_can_take_its_own_archive_beside_a_late_write_of_a_predecessor() {
    let successor = [Pause(0), Insist(RESTORE), Isolate(1, Follower), Commit(1, Write), Lose(1)];
    let steps = [&successor[..], &LATE_WRITE].concat();
    expect(&steps, Hosts.wants(Recover(1, Some(Preference::Archive))), "successor from backup 1, GivesUpArchive 0");
}

#[test]
fn the_advice_to_prefer_the_archive_works_with_a_mirror_of_a_dead_store() {
    let request = Request { store: Named::Outdated, reads_store: false, ..Hosts.wants(Recover(0, None)) };
    expect(&[Isolate(0, Follower), Commit(0, Write), Mirror, Lose(0)], request, "refused: ArchiveNewer");
}

#[test]
fn a_restore_does_not_fence_staging_that_once_shared_the_store() {
    let steps = vec![Create(Hosts.wants(Fresh)), Connect(1, Link::Cut), Lose(0)];
    let mut world = Run { place: Hosts, version: Version::Current, steps }.play();
    let witnesses = world.begin(Hosts.wants(RestoreFolder(0, 0))).unwrap().decision.witnesses;
    let found: Vec<_> = witnesses.iter().map(|old| (old.named.address.as_str(), old.is_fenced)).collect();
    assert_eq!(found, [("/witness-0", true), ("/witness-1", false)]);
}

/// The verdict of a recovery whose file names `store`, and whose survivor reports the `recorded` ones.
fn recovery_with(store: Named, recorded: &[&str]) -> String {
    let mut world = Run { place: Hosts, version: Version::Current, steps: vec![Isolate(0, Follower), Lose(0)] }.play();
    let mut attempt = world.begin(Request { store, ..Hosts.wants(Recover(0, None)) }).unwrap();
    attempt.nodes.remains.logs[0].stores = recorded.iter().map(ToString::to_string).collect();
    attempt.stores.truncate(1);
    world.read_and_decide(&mut attempt);
    attempt.verdict()
}

#[test]
fn a_recovery_does_not_warn_if_its_survivor_had_no_store() {
    assert_eq!(recovery_with(Named::Present, &[]), "successor from the survivor");
}

#[test]
fn a_recovery_warns_if_the_store_of_its_survivor_is_empty() {
    let verdict = |store| recovery_with(store, &[EMPTY_STORE]);
    assert_eq!(verdict(Named::Empty), "successor from the survivor, StoreNotChecked");
    assert_eq!(verdict(Named::Present), "successor from the survivor, FormerStoreUnreadable");
    // The backup was about to move to the empty store.
    assert_eq!(recovery_with(Named::Present, &[EMPTY_STORE, &address_of(0)]), "successor from the survivor");
}

#[test]
fn an_unreadable_archive_with_another_name_matters_only_if_it_may_come_from_a_restore() {
    let mut world = Run { place: Hosts, version: Version::Current, steps: vec![Lose(0)] }.play();
    let Attempt { intent, nodes, stores, life, .. } = &mut world.begin(RESTORE).unwrap();
    let after_restore = last_before(LogId::new(1, 1), 1_800_000_000_000).index.0;
    for (last, warns) in [(0, true), (500, false), (after_restore, true)] {
        let problem = Some("another key".to_owned());
        stores[0].folders.truncate(1);
        stores[0].folders.push(FolderFacts { has_data: true, last, problem, ..FolderFacts::new("staging", id_of(9)) });
        let decision =
            decide(Evidence { intent, nodes, stores, of_data: None, own_keys: None, life, now_ms: world.now_ms });
        assert_eq!(decision.dangers.len(), usize::from(warns), "{last}");
    }
}

#[test]
fn a_copy_can_prefer_the_archive_of_a_successor_after_its_own_has_expired() {
    let steps = [Insist(RESTORE), Connect(0, Link::Cut), Resume(0), Isolate(0, Follower), Expire(1, 1)];
    expect(&steps, Request { wants_copy: true, ..Hosts.wants(Recover(0, None)) }, "refused: ArchiveNewer");
}

#[test]
fn only_a_voter_keeps_the_clients_of_a_successor_that_has_never_reached_its_store() {
    let recovery = Request { store: Named::Empty, link: Link::Cut, ..Hosts.wants(Recover(0, None)) };
    for (node, verdict) in [(Follower, "successor from backup 0"), (Learner, "copy from backup 0")] {
        let steps = [Isolate(0, Follower), Lose(0), Create(recovery), Isolate(1, node), Lose(1)];
        expect(&steps, Request { deletes: Some(1), ..RESTORE }, verdict);
    }
}

#[test]
fn a_restore_keeps_the_revocations_of_a_drill_that_was_recovered_without_the_keys() {
    let recovery = |at| Request { reaches_all: false, ..ByHand.wants(Recover(at, Some(Preference::Survivor))) };
    let drill = [Isolate(0, Learner), ToggleKey(0), Insist(Request { wants_copy: true, ..recovery(0) })];
    let heir = [Isolate(1, Leader(Revocation)), ToggleKey(1), Insist(recovery(1)), Purge(2)];
    let steps = [&drill[..], &heir, &[Insist(ByHand.wants(Automatic))]].concat();
    let world = Run { place: ByHand, version: Version::Current, steps }.play();
    assert!(world.broken.is_none() && world.clusters.len() == 4, "{}", world.story.unwrap().join("\n"));
}

#[track_caller]
fn expect_clusters(place: Place, steps: &[Step], count: usize) {
    let world = Run { place, version: Version::Current, steps: steps.to_vec() }.play();
    assert!(world.broken.is_none() && world.clusters.len() == count, "{}", world.story.unwrap().join("\n"));
}

#[test]
fn a_follower_that_continues_its_archive_does_not_bring_back_a_removed_client() {
    let successor = [Insist(Pods.wants(Automatic)), Connect(1, Link::Cut), Commit(1, ClientRemoval)];
    let recovery = [Isolate(1, Follower), Insist(Pods.wants(Recover(1, None)))];
    expect_clusters(Pods, &[&successor[..], &LATE_WRITE, &recovery].concat(), 3);
}

#[test]
fn production_sees_the_heir_of_a_drill_that_was_recovered_without_the_keys() {
    let recovery = |at| Request { reaches_all: false, ..ByHand.wants(Recover(at, Some(Preference::Survivor))) };
    let drill = [Isolate(0, Learner), ToggleKey(0), Insist(Request { wants_copy: true, ..recovery(0) })];
    let heir = [Isolate(1, Leader(Revocation)), ToggleKey(1), Insist(Request { store: Named::Empty, ..recovery(1) })];
    expect_clusters(ByHand, &[&drill[..], &heir, &[Resume(0), Commit(0, Write), ToggleKey(1)]].concat(), 3);
}

#[test]
fn only_a_successor_that_has_all_changes_and_is_still_wanted_stops_a_cluster() {
    let is_stopped = |steps: &[Step]| {
        let world = Run { place: Hosts, version: Version::Current, steps: [steps, &[Resume(0)]].concat() }.play();
        assert_eq!(world.broken, None);
        world.clusters[0].replaced.is_some()
    };
    let replaced = [Pause(0), Create(RESTORE)];
    let after = |steps: &[Step]| is_stopped(&[&replaced, steps].concat());
    assert!(after(&[]) && after(&[Resume(0), Pause(0), Connect(0, Link::Cut)]));
    assert!(!after(&[Connect(0, Link::Cut)]), "the store is unreachable");
    assert!(!after(&[Resume(0), Purge(1)]) && !after(&[Resume(0), Pause(1), Keep(0)]) && !after(&LATE_WRITE));
    assert!(!is_stopped(&[Pause(0), Create(DRILL)]) && !is_stopped(&[Pause(0), Create(Hosts.wants(Fresh))]));
    assert!(!is_stopped(&[
        Connect(0, Link::Cut),
        Commit(0, Write),
        Pause(0),
        Create(RESTORE),
        Connect(0, Link::Working)
    ]));
}

#[test]
fn a_cluster_stays_stopped_if_a_second_successor_gives_up_the_first() {
    let recovery = Insist(Hosts.wants(Recover(0, Some(Preference::Survivor))));
    expect_clusters(
        Hosts,
        &[Insist(RESTORE), Resume(0), Isolate(0, Follower), recovery, Resume(0), Commit(0, Write)],
        3,
    );
}
