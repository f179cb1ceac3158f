//! A seeded model: leaders refuse writes, lose the end of their log and their connections, get late requests, and end sessions.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{
    AcceptedWrites, Answer, Consistency, Item, MemberStatus, NodeStatus, Query, Refused, Request, RequestBody, Response,
};
use raftctl_kv::codec::entry::{decode_command, encode_store_request, encode_update, take_order};
use raftctl_kv::state_machine::{
    Applied, Command, DeleteRange, KeyRange, LeaseId, Operation, Put, SessionLimits, StateMachine, StoreRequest, Txn,
    TxnStep, Update, Written,
};
use raftctl_raft::{Index, NodeId, Term, Time};

use crate::{Aim, Completion, Endpoint, Environment, Footprint, LinkChange, LinkEvent, Router};

const NODE: NodeId = NodeId(1);

/// The requests on their way, by the generation of their link.
#[derive(Default)]
struct Links {
    opened: Vec<u64>,
    sessions: u128,
    requests: BTreeMap<u64, VecDeque<Request>>,
}

impl Environment for Links {
    type Link = u64;

    fn open(&mut self, _: &Endpoint, generation: u64, _: Duration) -> u64 {
        self.opened.push(generation);
        generation
    }

    fn send(&mut self, link: &u64, requests: Vec<Request>) {
        self.requests.entry(*link).or_default().extend(requests);
    }

    fn random(&mut self) -> u128 {
        self.sessions += 1;
        self.sessions
    }
}

#[derive(Clone, Debug)]
enum Line {
    Append(&'static str),
    Get(&'static str),
    DeletePrefix(&'static str),
    Store(StoreRequest),
}

/// A client, and one node that stands for all leaders.
struct World {
    router: Router<Links>,
    now: Time,
    checks_order: bool,
    link: u64,
    accepted: BTreeMap<u64, AcceptedWrites>,
    /// Each entry has the link and the id of the request that waits for it.
    uncommitted: VecDeque<(Bytes, Option<(u64, u64)>)>,
    machine: StateMachine,
    applied: u64,
    done: Vec<Completion>,
}

impl World {
    fn new(checks_order: bool) -> World {
        let endpoint = Endpoint { id: NODE, name: "n1".to_owned(), address: "127.0.0.1:7101".to_owned() };
        let mut router = Router::new(Links::default(), vec![endpoint], None, Time::default());
        router.open_session();
        let (now, link, accepted, uncommitted, applied, done) = Default::default();
        let machine = StateMachine::new(1 << 20, SessionLimits::default());
        World { router, now, checks_order, link, accepted, uncommitted, machine, applied, done }
    }

    /// An append adds its token to the value.
    fn submit(&mut self, token: u64, line: &Line, timeout: Duration) {
        let mut out = BytesMut::new();
        let mut store = |request: &StoreRequest| {
            encode_store_request(request, &mut out);
            Footprint::of_request(request)
        };
        let footprint = match line {
            Line::Get(key) => Footprint::of_key_read(key.as_bytes(), Consistency::Linearizable),
            Line::Store(request) => store(request),
            Line::DeletePrefix(prefix) => {
                let step = TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix(*prefix)));
                store(&StoreRequest::Txn(Txn::new(Vec::new(), vec![step], Vec::new())))
            }
            Line::Append(key) => {
                let operation = Operation::Append { value: format!("{token},").into() };
                let update = Update::Command(Command { key: key.as_bytes().to_vec(), operation });
                encode_update(&update, &mut out);
                Footprint::of_update(&update)
            }
        };
        let ask = match line {
            Line::Get(key) => {
                let query = Query::Get { key: key.as_bytes().to_vec() };
                RequestBody::Read { query, consistency: Consistency::Linearizable, at_least: Index(0) }
            }
            _ => RequestBody::Write(out.freeze()),
        };
        let aim = Aim::of(&ask);
        self.router.submit_in_order(token, ask, Some(footprint), aim, self.now + timeout, self.now);
    }

    fn run_client(&mut self, passed_ms: u64) {
        self.now += Duration::from_millis(passed_ms);
        self.router.on_time(self.now);
        self.router.take_done(&mut self.done);
        self.router.dispatch(self.now);
        if let Some(link) = self.router.environment().opened.pop() {
            self.link = link;
            self.tell(link, LinkChange::Up { checks_order: self.checks_order });
        }
    }

    fn tell(&mut self, generation: u64, change: LinkChange) {
        self.router.on_event(LinkEvent { node: NODE, generation, change }, self.now);
    }

    fn answer(&mut self, link: u64, id: u64, answer: Answer) {
        self.tell(link, LinkChange::Responses(vec![Response { id, answer }]));
    }

    /// The node takes the next request of a link, and returns whether there was one.
    fn receive(&mut self, link: u64, is_busy: bool) -> bool {
        let requests = self.router.environment().requests.get_mut(&link);
        let Some(Request { id, ask }) = requests.and_then(VecDeque::pop_front) else {
            return false;
        };
        let answer = match ask {
            RequestBody::Status => {
                let members = vec![MemberStatus { id: NODE, ..MemberStatus::default() }];
                let status = NodeStatus { id: NODE, term: Term(1), leader: Some(NODE), members, ..Default::default() };
                Answer::Status(Box::new(status))
            }
            _ if is_busy => Answer::Refused(Refused::Busy),
            RequestBody::Read { query: Query::Get { key }, .. } => {
                let (value, at) = (self.value(&key).into(), Index(self.applied));
                Answer::Value { item: Some(Item { key, value, revision: at, created: at, version: 1 }), at }
            }
            RequestBody::Write(mut command) => {
                let order = take_order(&mut command).unwrap().filter(|_| self.checks_order);
                if order.is_none_or(|order| self.accepted.entry(link).or_default().accept(&order)) {
                    self.uncommitted.push_back((command, Some((link, id))));
                    return true;
                }
                Answer::Refused(Refused::Busy)
            }
            other => panic!("{other:?} is not expected"),
        };
        self.answer(link, id, answer);
        true
    }

    fn commit(&mut self) -> bool {
        let Some((command, waiting)) = self.uncommitted.pop_front() else { return false };
        self.applied += 1;
        let applied = decode_command(&command).unwrap().apply(&mut self.machine, self.applied, 1, &command);
        let answer = match applied {
            Applied::Written(Written { revision, term, outcome }) => {
                Answer::Written { revision: Index(revision), term: Term(term), outcome }
            }
            Applied::Discarded => Answer::Refused(Refused::Discarded),
            Applied::SessionExpired => {
                Answer::Refused(Refused::SessionExpired { log_time_ms: self.machine.log_time_ms() })
            }
        };
        if let Some((link, id)) = waiting {
            self.answer(link, id, answer);
        }
        true
    }

    fn end_sessions(&mut self) {
        self.applied += 1;
        self.machine.skip(self.applied, 2 * SessionLimits::default().lifetime_ms);
    }

    /// The next leader has only the first `kept` of the uncommitted entries.
    fn change_leader(&mut self, kept: usize) {
        let waiting: Vec<(u64, u64)> = self.uncommitted.iter_mut().filter_map(|(_, waiting)| waiting.take()).collect();
        waiting.into_iter().for_each(|(link, id)| self.answer(link, id, Answer::Refused(Refused::Unknown)));
        self.uncommitted.truncate(kept);
        self.accepted.clear();
    }

    fn value(&self, key: &[u8]) -> String {
        self.machine.map().get(key).map(|entry| String::from_utf8(entry.value().to_vec()).unwrap()).unwrap_or_default()
    }

    /// The lines that complete in each round trip of a healthy leader, which takes `round_ms`.
    fn rounds(mut self, lines: &[Line], round_ms: u64) -> Vec<Vec<u64>> {
        self.submit_all(lines);
        self.remaining_rounds(round_ms)
    }

    fn submit_all(&mut self, lines: &[Line]) {
        (0..).zip(lines).for_each(|(token, line)| self.submit(token, line, Duration::from_secs(10)));
    }

    fn remaining_rounds(mut self, round_ms: u64) -> Vec<Vec<u64>> {
        let mut rounds = Vec::new();
        while self.router.open_requests() > 0 {
            self.run_client(0);
            self.now += Duration::from_millis(round_ms);
            while self.receive(self.link, false) || self.commit() {}
            self.run_client(0);
            assert!(self.done.iter().all(|completion| completion.result.is_ok()), "{:?}", self.done);
            let mut tokens: Vec<u64> = self.done.drain(..).map(|completion| completion.token).collect();
            tokens.sort_unstable();
            rounds.extend(Some(tokens).filter(|tokens| !tokens.is_empty()));
        }
        rounds
    }
}

const KEYS: [&str; 3] = ["a1", "a2", "b"];

/// Runs random lines under random faults. With `cancels`, the caller also gives up some of them, and sessions end.
fn run_with_faults(seed: u64, cancels: bool) -> (World, Vec<Line>) {
    let mut state = seed;
    let mut roll = |sides: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % sides
    };
    let (mut world, mut lines) = (World::new(!seed.is_multiple_of(4)), Vec::new());
    world.router.limit_in_flight(1 + roll(20) as usize);
    while lines.len() < 60 || world.router.open_requests() > 0 {
        match roll(100) {
            0..20 if lines.len() < 60 => {
                let key = KEYS[roll(3) as usize];
                lines.push(match roll(20) {
                    0 if !cancels => Line::DeletePrefix(&key[..1]),
                    1..4 => Line::Get(key),
                    _ => Line::Append(key),
                });
                world.submit(lines.len() as u64 - 1, &lines[lines.len() - 1], Duration::from_secs(600));
            }
            20..50 => drop(world.receive(world.link, roll(8) == 0)),
            50..53 => drop(world.receive(roll(world.link + 1), false)),
            53..70 => drop(world.commit()),
            70 => world.change_leader(roll(4) as usize),
            71 => world.tell(world.link, LinkChange::Lost("it has broken".to_owned())),
            72..76 if cancels => world.router.cancel(roll(60)),
            76 if cancels => world.end_sessions(),
            _ => world.run_client(roll(20)),
        }
    }
    (0..=world.link).for_each(|link| while world.receive(link, false) || world.commit() {});
    world.done.sort_by_key(|completion| completion.token);
    (world, lines)
}

#[test]
fn under_faults_every_result_is_that_of_running_the_lines_one_by_one() {
    for seed in 0..300 {
        let (world, lines) = run_with_faults(seed, false);
        let mut expected: BTreeMap<&str, String> = KEYS.map(|key| (key, String::new())).into();
        for (line, Completion { token, result }) in lines.iter().zip(&world.done) {
            match (line, &result.as_ref().unwrap().answer) {
                (Line::Get(key), Answer::Value { item: Some(item), .. }) => {
                    assert_eq!(String::from_utf8_lossy(&item.value), expected[key], "seed {seed}, line {token}");
                }
                (Line::Append(key), _) => expected.get_mut(key).unwrap().push_str(&format!("{token},")),
                (Line::DeletePrefix(prefix), _) => {
                    expected.iter_mut().filter(|(key, _)| key.starts_with(prefix)).for_each(|(_, value)| value.clear());
                }
                other => panic!("{other:?} is not expected"),
            }
        }
        expected.iter().for_each(|(key, value)| assert_eq!(world.value(key.as_bytes()), *value, "seed {seed}"));
    }
}

#[test]
fn no_write_takes_effect_after_a_later_one_even_if_it_was_given_up_or_its_session_has_ended() {
    for seed in 0..1_000 {
        let (world, _) = run_with_faults(seed, true);
        for value in KEYS.map(|key| world.value(key.as_bytes())) {
            let tokens: Vec<u64> = value.split_terminator(',').map(|token| token.parse().unwrap()).collect();
            assert!(tokens.is_sorted_by(|one, next| one < next), "seed {seed}: {value}");
        }
    }
}

#[test]
fn only_reads_and_writes_of_one_key_wait_for_each_other() {
    use Line::{Append, DeletePrefix, Get};
    let lines = [Append("a1"), Append("a1"), DeletePrefix("a"), Get("a2"), Get("a2"), Append("a2"), Get("b")];
    assert_eq!(World::new(true).rounds(&lines, 1), [vec![0, 1, 2, 6], vec![3, 4], vec![5]]);
    assert_eq!(World::new(false).rounds(&lines, 1), [vec![0, 6], vec![1], vec![2], vec![3, 4], vec![5]]);
}

#[test]
fn a_revocation_concerns_all_keys_until_it_knows_its_own_and_a_renewal_only_its_lease() {
    let revoke = Line::Store(StoreRequest::RevokeLease { id: LeaseId(1) });
    let renew = |id| Line::Store(StoreRequest::RenewLeases { ids: vec![LeaseId(id)] });
    let lines = [Line::Get("a1"), revoke.clone(), Line::Get("b"), renew(1), renew(2)];
    assert_eq!(World::new(true).rounds(&lines, 1), [vec![0, 4], vec![1, 3], vec![2]]);

    let mut put = Put::new("a2", "v");
    put.lease = Some(LeaseId(1));
    let attach = Line::Store(StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new())));
    let mut world = World::new(true);
    world.submit_all(&[attach, Line::Get("a1"), revoke, Line::Get("a1"), Line::Get("a2"), Line::Get("b")]);
    world.run_client(0);
    world.router.limit_to_keys(2, &[b"a1".to_vec()]);
    assert_eq!(world.remaining_rounds(1), [vec![0, 1, 5], vec![2], vec![3, 4]]);
}

#[test]
fn a_queue_that_moves_outlasts_the_timeout_and_one_that_stands_does_not() {
    let lines: Vec<Line> = (0..20).flat_map(|_| [Line::Append("b"), Line::Get("b")]).collect();
    assert_eq!(World::new(true).rounds(&lines, 1_000).len(), 40);

    let mut world = World::new(true);
    world.submit_all(&lines);
    (0..10).for_each(|_| world.run_client(1_000));
    assert_eq!(world.done.iter().filter(|completion| completion.result.is_err()).count(), 40);
}
