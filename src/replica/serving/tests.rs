//! Real replicas under seeded faults, with the rules of this folder around them as in a node.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use raftctl_kv::api::{Administration, Answer, ClientId, Consistency, MemberChange, Refused, RequestBody};
use raftctl_kv::codec::entry::encode_store_request;
use raftctl_kv::codec::{PeerMessage, Settings};
use raftctl_kv::state_machine::{StoreRequest, UserChange};
use raftctl_raft::{Config, ENTRY_VERSION_NEWEST, Index, Message, NodeId, Revoked, Time, TrustChange};

use super::{Condition, Monitor, Observations, Obstacle, add_note};
use crate::testing::{ELECTION_TIMEOUT, SeededRng, World, member};
use crate::{Input, Limits, Replica};

const STEP: Duration = Duration::from_millis(10);

#[derive(Default)]
struct Process {
    monitor: Monitor,
    observations: Observations,
    /// Version 0.5.0 neither sends nor gets notes.
    is_old: bool,
    /// The commit index for which the rule of that version waits, and the result of that rule.
    announced: Option<(Index, Time)>,
    forwards_until: Time,
    is_paused: bool,
    gets_no_entries: bool,
    inbox: Vec<PeerMessage>,
}

struct Model {
    world: World,
    processes: BTreeMap<u64, Process>,
    changes: u64,
}

impl Model {
    /// Also returns the leader and a follower.
    fn of(count: u64) -> (Model, u64, u64) {
        let members = (1..=count).map(NodeId).map(member).collect();
        let config = Config { entry_version: ENTRY_VERSION_NEWEST, ..Config::of(members, Vec::new()) };
        let mut world = World::founded(config, Limits::default(), Settings::default());
        let leader = world.elect();
        let mut model = Model { world, processes: BTreeMap::new(), changes: 0 };
        model.processes.extend((1..=count).map(|id| (id, Process::default())));
        model.run(1_000);
        (model, leader, leader % count + 1)
    }

    fn process(&mut self, id: u64) -> &mut Process {
        self.processes.get_mut(&id).unwrap()
    }

    fn forwards(&self, id: u64) -> bool {
        let (now, process) = (self.world.now, &self.processes[&id]);
        if process.is_old { now < process.forwards_until } else { process.observations.has_current_rights(now) }
    }

    fn condition(&self, id: u64) -> Condition {
        self.processes[&id].observations.condition(self.world.now)
    }

    fn assert_all_serve(&self) {
        self.processes.keys().for_each(|id| assert_eq!(self.condition(*id), Condition::default(), "node {id}"));
    }

    /// Sends a request to each node that believes that it leads.
    fn ask_leaders(&mut self, ask: impl Fn(&mut World, u64) -> u64) {
        for (id, process) in &self.processes {
            if !process.is_paused && self.world.replica(*id).is_leader() {
                ask(&mut self.world, *id);
            }
        }
    }

    /// Revokes a certificate, or changes the users of the etcd API.
    fn change_rights(&mut self, of_users: bool) {
        self.changes += 1;
        let name = format!("client-{}", self.changes);
        let ask = if of_users {
            let mut command = BytesMut::new();
            encode_store_request(&StoreRequest::ChangeUsers(UserChange::AddRole { name }), &mut command);
            RequestBody::Write(command.freeze())
        } else {
            let change = TrustChange::Revoke(Revoked { name, issued_until_s: 1 });
            RequestBody::Administer(Administration::Change(MemberChange::Trust(change)))
        };
        self.ask_leaders(|world, id| world.ask(id, ask.clone()));
    }

    /// Lets time pass while a client writes.
    fn run(&mut self, millis: u64) {
        for _ in 0..millis / 50 {
            self.ask_leaders(|world, id| world.put(id, "key", "value"));
            (0..5).for_each(|_| self.step());
        }
    }

    fn step(&mut self) {
        self.world.now += STEP;
        for id in 1..=self.processes.len() as u64 {
            if !self.process(id).is_paused {
                self.turn(id);
            }
        }
    }

    fn turn(&mut self, id: u64) {
        let (now, world, process) = (self.world.now, &mut self.world, self.processes.get_mut(&id).unwrap());
        for message in process.inbox.drain(..) {
            if let Message::Heartbeat(beat) = &message.envelope.message
                && message.envelope.term >= world.replica(id).core().term()
            {
                process.announced.get_or_insert((beat.commit, now));
            }
            process.monitor.take_message(now, &message, world.replica(id));
            world.deliver(message);
        }
        world.replica(id).send_clients_away(process.observations.condition(now), ClientId(0));
        world.step(id, Input::Tick);
        world.turn(id);
        let (replica, is_old) = (&*world.replica(id), process.is_old);
        process.observations = process.monitor.end_turn(now, replica, false);
        let applied = process.announced.take_if(|(commit, _)| commit.0 <= replica.machine().applied());
        if let Some(at) = replica.is_leader().then_some(now).or(applied.map(|(_, at)| at)) {
            process.forwards_until = at + ELECTION_TIMEOUT;
        }
        for mut message in core::mem::take(&mut world.network) {
            let to = message.envelope.to;
            let receiver = self.processes.get_mut(&to.0).unwrap();
            if !is_old && !receiver.is_old {
                add_note(now, &mut message, world.replica(id));
            }
            let is_lost = receiver.gets_no_entries && matches!(message.envelope.message, Message::Append(_));
            if !is_lost && !world.cuts.contains(&(NodeId(id), to)) {
                receiver.inbox.push(message);
            }
        }
    }

    fn heal(&mut self) {
        self.world.heal();
        for (id, process) in &mut self.processes {
            (process.is_paused, process.gets_no_entries) = (false, false);
            self.world.node(*id).is_disk_slow = false;
            self.world.step(*id, Input::DiskLow(false));
        }
    }

    fn draw_event(&mut self, rng: &mut SeededRng) {
        let count = self.processes.len() as u64;
        let (id, other) = (rng.roll(count) + 1, rng.roll(count) + 1);
        match rng.roll(120) {
            0 => self.world.cut_off(id),
            1 => self.world.cuts.extend([(NodeId(id), NodeId(other))]),
            2 => self.process(id).gets_no_entries = true,
            3 => self.world.node(id).is_disk_slow = true,
            4 => self.world.step(id, Input::DiskLow(true)),
            // Version 0.5.0 trusts the heartbeats that it finds after a pause.
            5 => self.process(id).is_paused = !self.process(id).is_old,
            6 => {
                self.world.kill(id);
                self.world.start(id);
                *self.process(id) = Process { is_old: self.process(id).is_old, ..Process::default() };
            }
            7 => self.ask_leaders(|world, leader| world.ask(leader, RequestBody::Transfer { to: Some(NodeId(id)) })),
            8..=9 => self.heal(),
            10..=14 => self.change_rights(rng.roll(2) == 0),
            _ => {}
        }
    }
}

/// The changes of rights in a configuration and in the users of a replica.
fn changes_in(config: &Config, replica: &Replica) -> BTreeSet<String> {
    let roles = replica.machine().users().into_iter().flat_map(|users| users.roles().keys());
    config.trust.revoked.iter().map(|revoked| &revoked.name).chain(roles).cloned().collect()
}

/// Every forwarded write counts as committed, because a node may reach the leader as a client although it is cut off.
#[test]
fn no_node_forwards_for_a_client_whose_revocation_it_has_confirmed_or_that_is_two_election_timeouts_old() {
    let (mut revocations, mut forwarded_while_lagging) = (0, 0);
    for seed in 0..60 {
        let (mut model, ..) = Model::of(3 + seed % 2 * 2);
        let mut rng = SeededRng::of(seed);
        model.processes.values_mut().for_each(|process| process.is_old = seed % 3 == 0 && rng.roll(2) == 0);
        let (mut committed, mut confirmed) = (BTreeMap::new(), BTreeSet::new());
        let mut newest = 0;
        for _ in 0..600 {
            model.draw_event(&mut rng);
            model.run(50);
            for id in 1..=model.processes.len() as u64 {
                let (now, forwards) = (model.world.now, model.forwards(id));
                let replica = &*model.world.replica(id);
                for name in changes_in(&replica.core().known_configs()[0].1, replica) {
                    committed.entry(name.clone()).or_insert(now);
                    confirmed.insert((id, name));
                }
                newest = newest.max(replica.machine().applied());
                if !forwards {
                    continue;
                }
                forwarded_while_lagging += u64::from(replica.machine().applied() + 20 < newest);
                let enforced = changes_in(replica.core().config(), replica);
                for (name, at) in committed.iter().filter(|(name, _)| !enforced.contains(*name)) {
                    assert!(!confirmed.contains(&(id, name.clone())), "seed {seed}: node {id} has forgotten {name}");
                    assert!(now.since(*at) < ELECTION_TIMEOUT * 2, "seed {seed}: node {id} forwards for {name}");
                }
            }
        }
        model.heal();
        model.run(5_000);
        model.assert_all_serve();
        revocations += committed.len();
    }
    assert!(revocations > 500 && forwarded_while_lagging > 500, "{revocations}, {forwarded_while_lagging}");
}

#[test]
fn a_follower_with_a_full_disk_forwards_until_the_rights_change() {
    for of_users in [false, true] {
        let (mut model, _, follower) = Model::of(3);
        model.world.step(follower, Input::DiskLow(true));
        for _ in 0..100 {
            model.run(50);
            assert!(model.forwards(follower));
        }
        let condition = model.condition(follower);
        assert_eq!((condition.obstacle, condition.stops_writes), (Some(Obstacle::NoProgress), false));
        model.change_rights(of_users);
        model.run(600);
        assert!(!model.forwards(follower));
        model.run(600);
        let condition = model.condition(follower);
        assert_eq!((condition.obstacle, condition.stops_writes), (Some(Obstacle::OldRights), true));
        model.heal();
        model.run(1_500);
        assert!(model.forwards(follower));
    }
}

#[test]
fn a_new_leader_confirms_no_rights_before_it_knows_what_its_predecessor_has_committed() {
    let (mut model, leader, lagging) = Model::of(3);
    let next = lagging % 3 + 1;
    (0..20).for_each(|_| model.step());
    model.process(lagging).gets_no_entries = true;
    model.change_rights(false);
    let revocation = model.world.replica(leader).core().config_index();
    while model.world.replica(leader).core().commit() < revocation {
        model.turn(next);
        model.turn(leader);
    }
    model.world.cut_off(leader);
    model.run(3_000);
    assert!(model.world.replica(next).is_leader() && model.world.replica(next).core().commit() < revocation);
    assert!(!model.forwards(lagging));
}

#[test]
fn under_an_older_leader_a_follower_forwards_only_while_it_keeps_up() {
    let (mut model, leader, follower) = Model::of(3);
    model.process(leader).is_old = true;
    model.run(2_000);
    assert!(model.forwards(follower));
    model.process(follower).gets_no_entries = true;
    model.run(700);
    assert!(!model.forwards(follower));
}

#[test]
fn a_sick_node_sends_its_clients_away_before_it_fails_its_readiness_and_the_others_stay_ready() {
    type Fault = fn(&mut Model, u64);
    let faults: [(Fault, Obstacle, u64); 4] = [
        (|model, id| model.world.cut_off(id), Obstacle::NoLeader, 1_100),
        (|model, id| model.process(id).is_paused = true, Obstacle::NoLeader, 1_100),
        (|model, id| model.world.node(id).is_disk_slow = true, Obstacle::FrozenDisk, 1_100),
        (|model, id| model.world.cuts.extend((1..=3).map(|to| (NodeId(id), NodeId(to)))), Obstacle::NoLeader, 2_100),
    ];
    for ((fault, obstacle, within_ms), is_leader) in faults.into_iter().flat_map(|one| [(one, false), (one, true)]) {
        let (mut model, leader, follower) = Model::of(3);
        let sick = if is_leader { leader } else { follower };
        fault(&mut model, sick);
        model.run(800);
        model.assert_all_serve();
        model.run(within_ms - 800);
        assert_eq!((model.condition(sick).obstacle, model.condition(sick).is_ready()), (Some(obstacle), true));
        for _ in 0..40 {
            model.run(50);
            assert!((1..=3).all(|id| id == sick || model.condition(id).is_ready()));
        }
        assert!(!model.condition(sick).is_ready());
        model.heal();
        model.run(1_500);
        model.assert_all_serve();
    }
}

/// A client with a password logs in again for each stream, and that read would wait for longer than its lease.
#[test]
fn a_follower_that_refuses_entries_sends_its_clients_away_sooner_than_one_that_waits_for_them() {
    let (mut model, _, waiting) = Model::of(5);
    let full = waiting % 5 + 1;
    model.process(waiting).gets_no_entries = true;
    model.world.step(full, Input::DiskLow(true));
    model.run(2_500);
    assert_eq!([full, waiting].map(|id| model.condition(id).obstacle), [Some(Obstacle::NoProgress), None]);
}

#[test]
fn a_leader_whose_disk_freezes_holds_no_request() {
    let (mut model, leader, _) = Model::of(3);
    model.world.node(leader).is_disk_slow = true;
    let write = model.world.put(leader, "committed", "by the followers");
    model.run(100);
    let read = model.world.get(leader, "committed", Consistency::Linearizable, 0);
    model.run(1_000);
    assert_eq!(model.world.answer(leader, write), Some(Answer::Refused(Refused::Unknown)));
    assert!(matches!(model.world.answer(leader, read), Some(Answer::Refused(Refused::Unavailable { .. }))));
}

#[test]
fn the_only_member_tolerates_a_slow_disk_but_reports_a_frozen_one() {
    let (mut model, only, _) = Model::of(1);
    model.world.node(only).is_disk_slow = true;
    model.run(10_000);
    model.assert_all_serve();
    model.run(4_000);
    assert!(model.condition(only).problem("n1").is_some_and(|problem| problem.message.contains("disk")));
}

#[test]
fn nodes_stay_ready_if_all_disks_are_full() {
    let (mut model, ..) = Model::of(3);
    (1..=3).for_each(|id| model.world.step(id, Input::DiskLow(true)));
    model.run(20_000);
    model.assert_all_serve();
}

#[test]
fn a_node_that_advances_too_slowly_is_behind_but_refuses_nothing() {
    let (mut model, _, follower) = Model::of(3);
    model.world.node(follower).is_disk_slow = true;
    for half_seconds in 1..=36 {
        model.run(500);
        model.world.finish_writes(follower, 1);
        assert!(model.forwards(follower) && model.condition(follower).obstacle.is_none());
        assert!(half_seconds >= 30 || model.condition(follower).is_ready());
    }
    assert!(model.condition(follower).is_behind && !model.condition(follower).is_ready());
}
