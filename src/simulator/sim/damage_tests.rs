//! Damages the states of simulated nodes, and checks the rules of their repairs. `RAFTCTL_MODEL_SEEDS` sets the number
//! of seeds.

mod faulty_files;
mod world;

use core::ops::Range;
use core::time::Duration;

use faulty_files::Files;
use raftctl_kv::api::RequestBody;
use raftctl_kv::state_machine::InjectedDamage::{Lease, Session, User, Value, ValueAndHash};
use raftctl_kv::state_machine::SessionLimits;
use raftctl_raft::ENTRY_VERSION_NEWEST;
use raftctl_replica::{Limits, Replica};
use world::World;

use super::judge;
use super::plan::{FAULTS, Fault, Plan, RunOptions};
use super::programs::PROGRAM_FAULTS;

/// The number of voters, and whether they have a witness.
const SHAPES: [(u64, bool); 5] = [(1, false), (2, false), (2, true), (3, false), (5, false)];

fn seeds(usual: u64) -> Range<u64> {
    0..std::env::var("RAFTCTL_MODEL_SEEDS").map_or(usual, |count| count.parse().unwrap())
}

fn plan(seed: u64, (nodes, witness): (u64, bool), faults: &[Fault], seconds: u64) -> Plan {
    let without = FAULTS.iter().map(|(fault, _)| *fault).filter(|fault| !faults.contains(fault)).collect();
    let span = Duration::from_secs(seconds);
    let quiet_until = Duration::from_secs(5);
    let mut plan = Plan::of(
        seed,
        &RunOptions { span, without, nodes: Some(nodes), witness, quiet_until, ..RunOptions::default() },
    );
    plan.entry_version = ENTRY_VERSION_NEWEST;
    plan.limits.sessions = SessionLimits::default();
    plan.workload.txn_clients = 0;
    plan.workload.watch_clients = 0;
    plan
}

/// A busy cluster without other faults.
fn calm_world(shape: (u64, bool), change: impl Fn(&mut World)) -> World {
    let mut plan = plan(1, shape, &[], 10_000);
    plan.limits = Limits::default().without_snapshots();
    plan.settings.max_pending_bytes = 1 << 20;
    plan.workload.think = Duration::from_millis(400);
    plan.has_program = false;
    let mut world = World::new(plan);
    change(&mut world);
    world.prepare();
    world
}

fn assert_answers_are_right(world: &World) {
    let cluster = &world.cluster;
    judge::judge(&cluster.checkers, &cluster.clients.history, cluster.plan.settings.max_value_size).unwrap();
}

/// No wrong state is left on any disk, and no acknowledged write is lost.
fn assert_repaired(world: &mut World) {
    world.until("all nodes are healthy", World::are_all_healthy);
    for at in 0..world.nodes.len() {
        let is_right = world.snapshots(at, "snapshots").iter().all(|loaded| world.is_right(&loaded.image));
        assert!(is_right, "node {at} keeps a wrong snapshot; {}", world.describe());
    }
    assert_answers_are_right(world);
}

fn assert_writes_go_on(world: &mut World) {
    let before = world.cluster.clients.acknowledged;
    world.until("more writes", |world| world.cluster.clients.acknowledged > before + 12);
}

/// The first node has the best state that is left.
fn assert_serves_only_a_backup(world: &mut World) {
    world.pass(2);
    let before = world.cluster.clients.acknowledged;
    world.pass(2);
    assert!(world.facts(0).refuses_reads && world.reports(0, "E0761") && world.reports(0, "E0763"));
    assert_eq!(world.cluster.clients.acknowledged, before);
    let at_least = world.cluster.checkers.committed();
    world.ask(0, RequestBody::Snapshot { at_least });
    world.until("a backup", |world| world.snapshots(0, "evidence").iter().any(|one| one.meta.last.index >= at_least));
}

fn take_snapshot(world: &mut World, at: usize) {
    let at_least = world.cluster.checkers.committed().next();
    world.ask(at, RequestBody::Snapshot { at_least });
    world.incr();
}

#[test]
fn damaged_memory_is_repaired_among_other_faults() {
    let mut repairs = 0;
    for seed in seeds(40) {
        let mut world = World::new(plan(seed, SHAPES[seed as usize % 5], PROGRAM_FAULTS, 12));
        world.prepare();
        for part in [seed / 5 % 4, world.rng.below(4)] {
            let count = world.nodes.len();
            let one = world.rng.below(count as u64) as usize;
            for at in if world.rng.below(3) == 0 { 0..count } else { one..one + 1 } {
                world.damage(at, [Value, Lease, Session, User][part as usize]);
            }
            if world.rng.coin() {
                world.incr();
            }
            world.pass(3);
        }
        world.until("the end of the faults", |world| world.cluster.phase.is_done());
        assert_repaired(&mut world);
        assert!(world.nodes.iter().all(|node| node.fetches == 0), "own files suffice; {}", world.describe());
        repairs += (0..world.nodes.len()).map(|at| world.facts(at).repairs).sum::<u32>();
    }
    assert!(u64::from(repairs) > seeds(40).end, "only {repairs} repairs");
}

#[test]
fn a_state_that_agrees_with_itself_is_outvoted_or_reported_among_other_faults() {
    let mut repaired = 0;
    // With seed 170, a bare quorum has some entries only in the snapshot of its outvoted leader.
    for seed in seeds(24).chain([170]) {
        let mut world = World::new(plan(seed, SHAPES[3 + seed as usize % 2], PROGRAM_FAULTS, 12));
        world.prepare();
        world.pass(seed % 4);
        let at = world.rng.below(3) as usize;
        world.nodes[at].files = *world.rng.pick(&[Files::Good, Files::Unreadable]);
        world.damage(at, ValueAndHash);
        take_snapshot(&mut world, at);
        world.until("the end of the faults", |world| world.cluster.phase.is_done());
        // No comparison helps if every other node has needed a snapshot of the wrong state before it was found.
        let has_spread = |world: &World| {
            world.cluster.counts.snapshots_installed + 1 >= world.cluster.plan.nodes
                && (0..world.nodes.len()).all(|at| world.replica(at).is_some_and(|one| !world.is_right(one.machine())))
        };
        // Copies of a leader's state decide nothing, and crashes can use up the attempts.
        world.until("a repair or a report", |world| {
            world.are_all_healthy()
                || has_spread(world)
                || world.reports(at, "E0708")
                || world.facts(at).needs_replacement
        });
        if world.are_all_healthy() {
            assert_repaired(&mut world);
            repaired += 1;
        }
    }
    assert!(repaired * 4 >= seeds(24).end * 3, "only {repaired} were repaired");
}

#[test]
fn no_fault_and_no_program_causes_a_false_alarm() {
    let mut programs = 0;
    for seed in seeds(40) {
        let plan = Plan::of(seed, &RunOptions { span: Duration::from_secs(8), ..RunOptions::default() });
        programs += u32::from(plan.has_program);
        let mut world = World::new(plan);
        world.until("the end", |world| world.cluster.phase.is_done());
        for at in 0..world.nodes.len() {
            assert!(!world.nodes[at].was_damaged && !world.reports(at, "E0708"), "{}", world.describe());
        }
    }
    assert!(programs > 0);
}

#[test]
fn a_damaged_leader_hands_over_keeps_the_evidence_and_reports_its_repair_after_a_restart() {
    let mut world = calm_world((3, false), |_| ());
    let leader = world.cluster.leader().unwrap();
    assert!(world.damage(leader, Value));
    assert_repaired(&mut world);
    world.pass(1);
    assert_ne!(world.cluster.leader(), Some(leader));
    assert!(!world.is_right(&world.snapshots(leader, "evidence")[0].image));
    world.restart(leader);
    world.pass(1);
    assert!(world.reports(leader, "E0762"));
}

#[test]
fn a_quiet_cluster_is_compared_without_a_new_entry() {
    let mut world = calm_world((3, false), |world| world.cluster.clients.are_quiet = true);
    let follower = (world.cluster.leader().unwrap() + 1) % 3;
    let before = world.cluster.checkers.written_to();
    assert!(world.damage(follower, ValueAndHash));
    assert_repaired(&mut world);
    assert_eq!(world.cluster.checkers.written_to(), before);
}

#[test]
fn a_pair_that_differs_reports_it_and_repairs_nothing() {
    for shape in [(2, false), (2, true)] {
        let mut world = calm_world(shape, |_| ());
        assert!(world.damage(0, ValueAndHash));
        world.until("both report it", |world| world.reports(0, "E0708") && world.reports(1, "E0708"));
        assert_writes_go_on(&mut world);
        assert!(world.record(0).repairs.is_empty() && world.record(1).repairs.is_empty());
    }
}

#[test]
fn a_node_without_usable_files_takes_a_state_only_from_a_majority_of_its_own_version() {
    for (shape, version, is_repaired) in [((3, false), "", true), ((3, false), "next", false), ((2, true), "", false)] {
        let mut world = calm_world(shape, |world| world.nodes[1].version = version.to_owned());
        world.nodes[0].files = Files::Unreadable;
        assert!(world.damage(0, Value));
        world.pass(8);
        assert_eq!((world.is_healthy(0), world.nodes[0].fetches), (is_repaired, is_repaired.into()));
        assert_eq!(world.facts(0).needs_replacement, !is_repaired);
        assert_eq!(world.facts(0).not_compared.len(), usize::from(!version.is_empty()));
        assert_writes_go_on(&mut world);
    }
}

#[test]
fn a_node_whose_log_confirms_it_is_not_overwritten_by_a_wrong_majority() {
    let mut world = calm_world((3, false), |_| ());
    assert!(world.damage(1, ValueAndHash) && world.damage(2, ValueAndHash));
    // It cannot know that it is right, so it stops serving.
    world.nodes[0].was_damaged = true;
    world.pass(8);
    for _ in 0..4 {
        assert!(world.facts(0).refuses_reads && !world.facts(0).needs_replacement, "{}", world.describe());
        world.restart(0);
        world.pass(4);
    }
    assert!(world.is_right(world.replica(0).unwrap().machine()));
}

#[test]
fn after_a_bug_on_all_nodes_the_cluster_serves_only_backups_and_keeps_its_last_good_snapshots() {
    for shape in SHAPES {
        let mut world = calm_world(shape, |_| ());
        let all = 0..world.nodes.len();
        for at in all.clone() {
            world.nodes[at].files = Files::Reproduce(Value);
            assert!(world.damage(at, Value));
        }
        world.until("all give up", |world| all.clone().all(|at| world.reports(at, "E0763")));
        assert_serves_only_a_backup(&mut world);
        let end = world.cluster.checkers.committed();
        assert!(world.snapshots(0, "snapshots").iter().all(|one| one.meta.last.index < end));
        assert!(all.clone().all(|at| world.record(at).repairs.len() == 1 && !world.facts(at).needs_replacement));
        // A version without the bug starts.
        all.for_each(|at| world.restart(at));
        assert_repaired(&mut world);
    }
}

fn has_dropped_state(world: &World, at: usize) -> bool {
    world.replica(at).is_some_and(Replica::has_dropped_state)
}

#[test]
fn a_leader_without_room_hands_over_before_it_drops_its_state_and_survives_a_kill_then() {
    for (shape, files) in [((1, false), Files::Good), ((3, false), Files::Good), ((3, false), Files::Unreadable)] {
        for is_killed in [false, true] {
            let mut world = calm_world(shape, |world| world.nodes.iter_mut().for_each(|node| node.lacks_room = true));
            let at = world.cluster.leader().unwrap();
            (world.nodes[at].files, world.nodes[at].pauses_after_drop) = (files, true);
            assert!(world.damage(at, Value));
            world.until("the state is dropped", |world| has_dropped_state(world, at));
            assert_eq!(world.cluster.leader() == Some(at), shape.0 == 1);
            world.pass(1);
            if is_killed {
                world.restart(at);
            }
            world.nodes[at].pauses_after_drop = false;
            assert_repaired(&mut world);
            assert_writes_go_on(&mut world);
        }
    }
}

#[test]
fn a_single_node_without_room_keeps_its_state_for_a_backup() {
    for files in [Files::Unreadable, Files::Reproduce(Value)] {
        let mut world = calm_world((1, false), |world| world.nodes[0].lacks_room = true);
        // If the memory has the only copy, a drop would never end.
        (world.nodes[0].files, world.nodes[0].pauses_after_drop) = (files, files == Files::Unreadable);
        assert!(world.damage(0, Value));
        world.until("a failed repair", |world| world.reports(0, "E0763"));
        assert_serves_only_a_backup(&mut world);
    }
}

#[test]
fn a_single_node_tries_its_own_files_again() {
    let mut world = calm_world((1, false), |world| world.nodes[0].files = Files::Unreadable);
    assert!(world.damage(0, Value));
    world.until("a failed repair", |world| world.reports(0, "E0763"));
    world.nodes[0].files = Files::Good;
    assert_repaired(&mut world);
}

#[test]
fn the_last_voter_of_a_pair_offers_a_backup_and_asks_for_no_replacement() {
    let mut world = calm_world((2, true), |world| world.nodes[0].files = Files::Unreadable);
    assert!(world.damage(0, Value));
    world.until("a failed repair", |world| world.facts(0).needs_replacement);
    world.cluster.kill(1);
    world.until("no better voter", |world| world.reports(0, "E0763"));
    assert_serves_only_a_backup(&mut world);
    assert!(!world.facts(0).needs_replacement);
}

#[test]
fn the_first_pass_waits_for_a_long_replay_but_not_for_a_lost_quorum() {
    let has_passed = |world: &World, at: usize| {
        let has_passed = world.facts(at).memory_passed_ms.is_some();
        assert_eq!(world.replica(at).unwrap().checks_await_replay(), !has_passed);
        has_passed
    };
    let mut world = calm_world((3, false), |_| ());
    assert_writes_go_on(&mut world);
    let leader = world.cluster.leader().unwrap();
    let follower = (leader + 1) % 3;
    world.restart(follower);
    world.pass(1);
    assert!(has_passed(&world, follower), "its replay has ended");

    world.cluster.kill(follower);
    world.cluster.kill((leader + 2) % 3);
    world.incr();
    world.pass(1);
    world.restart(leader);
    world.pass(1);
    assert!(!has_passed(&world, leader), "its last entry is not committed");
    world.pass(2);
    assert!(has_passed(&world, leader), "the usual pause is over");
}

#[test]
fn the_bound_on_repairs_survives_restarts() {
    let mut world = calm_world((3, false), |_| ());
    for attempt in 1..=4 {
        world.restart(0);
        world.pass(1);
        assert!(world.damage(0, Value));
        world.pass(6);
        assert_eq!((world.is_healthy(0), world.facts(0).needs_replacement), (attempt < 4, attempt == 4));
    }
    // Its vote and its log still count.
    world.cluster.kill(1);
    assert_writes_go_on(&mut world);
}

#[test]
fn a_node_that_may_not_repair_itself_serves_nothing_even_alone_or_after_a_restart() {
    let mut alone = calm_world((1, false), |world| world.nodes[0].forbids_repairs = true);
    assert!(alone.damage(0, Value));
    alone.pass(4);
    let answers = |world: &World| world.cluster.clients.acknowledged + world.cluster.clients.reads;
    let before = answers(&alone);
    alone.pass(15);
    assert!(!alone.replica(0).unwrap().map().leases().is_empty(), "nobody could renew the lease");
    assert_eq!((answers(&alone), alone.record(0).repairs.len()), (before, 0));

    let mut world = calm_world((3, false), |world| world.nodes[0].forbids_repairs = true);
    assert!(world.damage(0, ValueAndHash));
    take_snapshot(&mut world, 0);
    world.until("the verdict", |world| world.record(0).outvoted);
    world.restart(0);
    assert!(world.facts(0).refuses_reads);
}
