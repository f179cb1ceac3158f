//! Tests how many voters a cluster can lose according to `raftctl status`. A seed determines a cluster and its faults.
//! The cluster must take writes after it has lost that many voters, whichever these are, but not after every loss of
//! one more.

use core::time::Duration;

use raftctl_kv::api::judgement::{Known, Voter};
use raftctl_kv::api::{Answer, Judgement, MemberHealth, NodeStatus};
use raftctl_kv::codec::Settings;
use raftctl_raft::quorum::majority;
use raftctl_raft::{Change, NodeId};

use crate::Input;
use crate::Limits;
use crate::testing::{ELECTION_TIMEOUT, SeededRng, World};

const SEEDS: u64 = 32;

/// Longest time until writes go on; an election may take a second try.
const GO_ON_WITHIN: Duration = Duration::from_secs(6);

/// Interval between two writes while nothing else happens.
const WRITE_EVERY: Duration = Duration::from_millis(100);

/// A world with a leader and perhaps some faults, and how many voters answer a client. The same seed gives the same
/// world, so that each choice of victims is tried on its own.
fn world_with_faults(seed: u64) -> (World, usize) {
    let mut rng = SeededRng::of(seed);
    let count = if seed.is_multiple_of(3) { 5 } else { 3 };
    let settings = Settings { election_timeout: ELECTION_TIMEOUT, ..Settings::default() };
    let mut world = World::with(count, Limits::default().without_snapshots(), settings);
    let leader = world.elect();
    keep_writing(&mut world, ELECTION_TIMEOUT);
    if count == 5 && rng.roll(3) == 0 {
        let voters = (1..=5).map(NodeId).filter(|id| id.0 == leader || id.0 % 2 == 0).collect();
        let to_learn = (1..=5).map(NodeId).filter(|id| id.0 != leader && id.0 % 2 == 1).collect();
        let change = Change::Replace { voters, learners: to_learn, auto_leave: false };
        let now = world.now;
        world.replica(leader).core_mut().change(now, change, None).expect("the joint configuration can be appended");
        keep_writing(&mut world, ELECTION_TIMEOUT);
    }
    let mut answering = count as usize;
    for _ in 0..rng.roll(count / 2 + 1) {
        let id = rng.roll(count) + 1;
        if world.node(id).replica.is_none() {
            continue;
        }
        match rng.roll(6) {
            0 => {
                world.kill(id);
                answering -= 1;
            }
            1 => world.cut_off(id),
            2 | 3 => {
                let other = NodeId(id % count + 1);
                world.cuts.extend([(NodeId(id), other), (other, NodeId(id))]);
            }
            4 => world.node(id).is_disk_slow = true,
            _ => world.step(id, Input::DiskLow(true)),
        }
    }
    let settled = 4 * ELECTION_TIMEOUT + Duration::from_millis(rng.roll(500));
    keep_writing(&mut world, settled);
    (world, answering)
}

fn leader(world: &World) -> Option<u64> {
    let up = world.nodes.values().filter_map(|node| node.replica.as_ref());
    up.filter(|replica| replica.is_leader())
        .max_by_key(|replica| replica.core().term())
        .map(|leader| leader.core().id().0)
}

fn keep_writing(world: &mut World, span: Duration) {
    let end = world.now + span;
    while world.now < end {
        if let Some(leader) = leader(world) {
            world.put(leader, "k", "v");
        }
        world.pass(WRITE_EVERY);
    }
}

/// Whether a write that is asked for from now on is acknowledged.
fn is_written(world: &mut World, timeout: Duration) -> bool {
    let end = world.now + timeout;
    let mut asked = Vec::new();
    while world.now < end {
        asked.extend(leader(world).map(|leader| (leader, world.put(leader, "k", "v"))));
        world.pass(WRITE_EVERY);
        let is_done = |(id, request): &(u64, u64)| matches!(world.answer(*id, *request), Some(Answer::Written { .. }));
        if asked.iter().any(is_done) {
            return true;
        }
    }
    false
}

/// Judges as `status` does: from the report of the leader, and from those of the other nodes that answer.
fn judge(world: &World) -> Option<Judgement> {
    let now = world.now;
    let mut known = Known::default();
    for (one, other) in &world.cuts {
        known.part(*one, *other);
    }
    let status = |id: NodeId| {
        let replica = world.nodes[&id].replica.as_ref()?;
        Some(NodeStatus { disk_low: replica.members().is_disk_low(), ..replica.status(now) })
    };
    world.nodes.keys().filter_map(|id| status(*id)).for_each(|status| known.hear(&status));
    let status = status(NodeId(leader(world)?))?;
    Some(Judgement::by_leader(&status, &known))
}

/// Every choice of `count` of these.
fn choices(of: &[u64], count: usize) -> Vec<Vec<u64>> {
    let sets = (0..1_u32 << of.len()).filter(|set| set.count_ones() as usize == count);
    sets.map(|set| (0..of.len()).filter(|place| set >> place & 1 == 1).map(|place| of[place]).collect()).collect()
}

/// Whether the same world takes writes without these voters.
fn goes_on_without(seed: u64, lost: &[u64], timeout: Duration) -> bool {
    let (mut world, _) = world_with_faults(seed);
    lost.iter().for_each(|id| world.kill(*id));
    is_written(&mut world, timeout)
}

#[test]
fn a_cluster_can_lose_as_many_voters_as_its_status_says_and_not_one_more() {
    let (mut closed, mut spared, mut exact, mut overrated) = (0, 0, 0, 0);
    for seed in 0..SEEDS {
        let (mut world, answering) = world_with_faults(seed);
        let Some(judged) = judge(&world) else { continue };
        let context = format!("seed {seed}: {judged:?}");
        if judged.takes_writes == Some(false) {
            closed += 1;
            assert!(!is_written(&mut world, 2 * ELECTION_TIMEOUT), "{context}");
            continue;
        }
        assert!(is_written(&mut world, 2 * ELECTION_TIMEOUT), "{context}");
        let can_lose = judged.can_lose.expect("a leader knows");
        let voters: Vec<u64> = judged.voters.iter().map(|voter| voter.id.0).collect();
        if can_lose > 0 {
            spared += 1;
        }
        for lost in choices(&voters, can_lose) {
            assert!(goes_on_without(seed, &lost, GO_ON_WITHIN), "without {lost:?}, {context}");
        }
        let (counted, others): (Vec<&Voter>, Vec<&Voter>) =
            judged.voters.iter().partition(|voter| voter.standing.counts());
        // A voter that only the leader does not hear may count again under another leader.
        let is_linked = |one: &Voter, other: &Voter| !world.cuts.contains(&(one.id, other.id));
        let is_up = |voter: &Voter| world.nodes[&voter.id].replica.is_some();
        let comes_back = |voter: &&Voter| {
            voter.standing == MemberHealth::Silent && is_up(voter) && counted.iter().any(|one| is_linked(one, voter))
        };
        if !others.iter().any(comes_back) {
            let more = choices(&counted.iter().map(|voter| voter.id.0).collect::<Vec<_>>(), can_lose + 1);
            assert!(
                more.iter().any(|lost| !goes_on_without(seed, lost, GO_ON_WITHIN)),
                "the cluster could lose one more node, {context}"
            );
            exact += 1;
            // Counting only the voters that answer a client would give too high a number.
            overrated += usize::from(answering.saturating_sub(majority(voters.len())) > can_lose);
        }
    }
    let summary = format!(
        "{closed} closed, {spared} with some to lose, {exact} exact, {overrated} where fewer voters count than answer"
    );
    println!("{summary}");
    assert!(closed > 1 && spared > 5 && exact > 10 && overrated > 5, "{summary}");
}
