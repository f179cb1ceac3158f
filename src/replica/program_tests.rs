//! Tests of what replicas decide about copies of a program that die, hang or answer differently.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_diagnostic::Code;
use raftctl_kv::api::{Answer, Consistency, Refused, RequestBody};
use raftctl_kv::codec::contacts::{Contact, ProgramReport};
use raftctl_kv::codec::entry::{append_session, encode_store_request, unpack_response};
use raftctl_kv::state_machine::{
    Command, HistoryLimits, Operation, ProgramAnswer, ProgramState, SessionId, SessionTag, StoreRequest, StoreResponse,
};
use raftctl_raft::event::Event;
use raftctl_raft::{Index, NodeId};

use crate::testing::{World, encoded};
use crate::{Input, Limits, ProgramCall, ProgramJob};

mod answered_calls;

/// Interval at which `Programs::pass` lets the copies run their calls and report.
const STEP: Duration = Duration::from_millis(50);

/// A copy of a program that remembers all calls that it has run, and answers each one with their number.
#[derive(Default)]
struct Copy {
    run: Vec<Vec<u8>>,
    /// The version of the last call.
    version: u32,
    open: VecDeque<ProgramCall>,
    is_held: bool,
    is_excluded: bool,
    /// Calls at which it dies.
    deadly: BTreeSet<&'static str>,
    /// Calls that it answers differently from the other copies, with the end of each answer.
    different_answers: BTreeMap<&'static str, &'static str>,
}

impl Copy {
    fn take(&mut self, job: ProgramJob) -> Option<Input> {
        let decoded = |state: &ProgramState| state.saved.iter().map(|call| call.to_vec()).collect();
        match job {
            ProgramJob::Load(state) => {
                self.run = state.as_deref().map(decoded).unwrap_or_default();
                self.open.clear();
                (self.is_held, self.is_excluded) = (false, false);
            }
            ProgramJob::Call(call) => self.open.push_back(call),
            ProgramJob::Save => return Some(Input::ProgramSaved(Ok(self.saved()))),
            ProgramJob::Skip(call) => {
                self.open.retain(|open| open.index != call);
                self.is_held = false;
            }
            ProgramJob::Retry => self.is_held = false,
            ProgramJob::Exclude(_) => {
                self.open.clear();
                self.is_excluded = true;
            }
            ProgramJob::Adopt { state, upto } => {
                self.run = decoded(&state);
                self.open.retain(|open| open.index > upto);
                (self.is_held, self.is_excluded) = (false, false);
            }
        }
        None
    }

    fn saved(&self) -> Vec<Bytes> {
        self.run.iter().cloned().map(Bytes::from).collect()
    }

    /// The input that follows from its oldest open call; none if it does not answer.
    fn answer(&mut self) -> Option<Input> {
        if self.is_held || self.is_excluded {
            return None;
        }
        let call = self.open.front()?.clone();
        let text = String::from_utf8(call.call.to_vec()).expect("tests use text");
        if self.deadly.contains(&*text) {
            self.is_held = true;
            return Some(Input::ProgramStuck { call: call.index, because: "it died".to_owned() });
        }
        self.open.pop_front();
        self.version = call.version;
        self.run.push(call.call.to_vec());
        let end = self.different_answers.get(&*text).copied().unwrap_or_default();
        let answer = ProgramAnswer::Done(format!("{}{end}", self.run.len()).into_bytes());
        Some(Input::ProgramAnswered(vec![(call.index, answer)]))
    }
}

struct Programs {
    world: World,
    copies: BTreeMap<u64, Copy>,
    reports: BTreeMap<u64, ProgramReport>,
}

impl Programs {
    /// Three nodes, one of which leads.
    fn new() -> (Programs, u64) {
        Programs::with(Limits::default())
    }

    fn with(limits: Limits) -> (Programs, u64) {
        let mut world = World::of(3, limits);
        let leader = world.elect();
        for id in 1..=3 {
            world.replica(id).run_program();
        }
        let copies = (1..=3).map(|id| (id, Copy::default())).collect();
        (Programs { world, copies, reports: BTreeMap::new() }, leader)
    }

    fn call(&mut self, at: u64, call: &str) -> u64 {
        let mut bytes = BytesMut::new();
        encode_store_request(&StoreRequest::Call { call: call.as_bytes().to_vec() }, &mut bytes);
        self.world.ask(at, RequestBody::Write(bytes.freeze()))
    }

    fn answer(&mut self, at: u64, request: u64) -> Option<ProgramAnswer> {
        let Some(Answer::Written { outcome, .. }) = self.world.answer(at, request) else { return None };
        match unpack_response(outcome) {
            Ok(Ok(StoreResponse::Called { answer })) => answer,
            other => panic!("an answer was expected, not {other:?}"),
        }
    }

    fn ask(&mut self, at: u64, call: &str) -> Option<ProgramAnswer> {
        let request = self.call(at, call);
        self.pass(Duration::from_secs(1));
        self.answer(at, request)
    }

    /// Lets time pass, in which the copies work and their nodes exchange reports.
    fn pass(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.world.pass(STEP);
            let up: Vec<u64> = self.copies.keys().copied().filter(|id| self.is_up(*id)).collect();
            for id in &up {
                self.run_copy(*id);
            }
            for id in &up {
                self.fetch(*id);
            }
            let reports = self.contacts();
            for id in up {
                self.world.step(id, Input::Contacts(reports.clone()));
            }
        }
    }

    /// What the running nodes report.
    fn contacts(&self) -> BTreeMap<NodeId, Vec<Contact>> {
        let up = self.copies.keys().filter(|id| self.is_up(**id));
        let own = |id| Contact { id: NodeId(id), program: self.reports.get(&id).cloned(), ..Contact::default() };
        up.map(|id| (NodeId(*id), vec![own(*id)])).collect()
    }

    fn is_up(&self, id: u64) -> bool {
        self.world.nodes[&NodeId(id)].replica.is_some()
    }

    fn run_copy(&mut self, id: u64) {
        let node = self.world.node(id);
        if let Some(report) = node.program_report.take() {
            self.reports.insert(id, report);
        }
        let copy = self.copies.get_mut(&id).expect("each node has one");
        let mut inputs = Vec::new();
        for job in core::mem::take(&mut node.program_jobs) {
            // The copy answers all earlier calls before it saves its state.
            if matches!(job, ProgramJob::Save) {
                inputs.extend(core::iter::from_fn(|| copy.answer()));
            }
            inputs.extend(copy.take(job));
        }
        inputs.extend(core::iter::from_fn(|| copy.answer()));
        inputs.into_iter().for_each(|input| self.world.step(id, input));
    }

    fn fetch(&mut self, id: u64) {
        let Some(wanted) = self.world.node(id).program_fetch.take() else { return };
        let applied = self.world.replica(wanted.from.0).program_calls_given_up_to();
        let copy = &self.copies[&wanted.from.0];
        let is_ready = applied >= wanted.at_least && copy.open.is_empty() && !copy.is_excluded;
        let state = ProgramState::new(copy.saved(), 0, Vec::new());
        let result = if is_ready { Ok((applied, Arc::new(state))) } else { Err("not now".to_owned()) };
        self.world.step(id, Input::ProgramStateFetched(result));
    }

    fn leader(&mut self) -> u64 {
        self.world.elect()
    }

    fn start(&mut self, id: u64) {
        self.world.start(id);
        self.world.node(id).program_jobs.clear();
        self.world.replica(id).run_program();
    }

    fn has_seen(&mut self, id: u64, is_it: impl Fn(&Event) -> bool) -> bool {
        self.world.node(id).events.iter().any(is_it)
    }

    fn assert_all_have_run(&self, calls: &[&str]) {
        for (id, copy) in &self.copies {
            let run: Vec<&str> = copy.run.iter().map(|call| str::from_utf8(call).expect("tests use text")).collect();
            assert_eq!(run, calls, "n{id}");
        }
    }
}

fn done(answer: &str) -> Option<ProgramAnswer> {
    Some(ProgramAnswer::Done(answer.as_bytes().to_vec()))
}

/// R140
#[test]
fn calls_are_of_the_newest_version_that_all_copies_understand() {
    let (mut programs, leader) = Programs::new();
    let versions = |programs: &Programs| programs.copies.values().map(|copy| copy.version).collect::<Vec<_>>();
    let steps = [("a", [1, 1, 1], 0), ("b", [3, 2, 1], 0), ("c", [3, 2, 3], 2), ("d", [3, 1, 3], 2)];
    for (call, understood, expected) in steps {
        for (id, newest) in (1..).zip(understood) {
            programs.world.step(id, Input::ProgramVersions(1, newest));
        }
        programs.pass(Duration::from_secs(1));
        programs.ask(leader, call);
        assert_eq!(versions(&programs), [expected; 3], "{call}");
    }
}

/// R140
#[test]
fn a_snapshot_from_before_the_first_call_has_the_version_of_calls() {
    let (mut programs, leader) = Programs::new();
    (1..=3).for_each(|id| programs.world.step(id, Input::ProgramVersions(1, 2)));
    programs.pass(Duration::from_secs(1));
    let follower = leader % 3 + 1;
    programs.world.step(follower, Input::TakeSnapshot);
    programs.pass(Duration::from_secs(1));
    assert_eq!(programs.world.node(follower).taken, 1);
    programs.world.kill(follower);
    programs.start(follower);
    programs.world.step(follower, Input::ProgramVersions(1, 2));
    assert_eq!(programs.ask(leader, "a"), done("1"));
    assert_eq!(programs.copies.values().map(|copy| copy.version).collect::<Vec<_>>(), [2; 3]);
}

/// Clients that do not know such a state must not get it.
#[test]
fn a_node_knows_whether_its_next_snapshot_has_the_state_of_a_program() {
    let (mut programs, leader) = Programs::new();
    assert!(!programs.world.replica(leader).has_program_state());
    assert_eq!(programs.ask(leader, "a"), done("1"));
    assert!(programs.world.replica(leader).has_program_state());
}

/// A cluster in which the copy of one follower has hung for many calls. Returns also its leader, that follower, and the
/// calls.
fn with_copy_behind() -> (Programs, u64, u64, Vec<String>) {
    let (mut programs, leader) = Programs::with(Limits { open_calls_max: 8, tail_bytes_max: 500, ..Limits::default() });
    programs.pass(STEP);
    let behind = leader % 3 + 1;
    programs.copies.get_mut(&behind).expect("each node has one").is_held = true;
    let calls: Vec<String> = (0..40).map(|number| format!("call {number}")).collect();
    for call in &calls {
        programs.call(leader, call);
        programs.world.settle();
        (1..=3).for_each(|id| programs.run_copy(id));
    }
    (programs, leader, behind, calls)
}

#[test]
fn keys_do_not_wait_for_a_program_however_many_calls_are_open() {
    let (mut programs, leader, behind, calls) = with_copy_behind();
    programs.world.put(leader, "k", "v");
    programs.world.settle();
    let read = programs.world.get(behind, "k", Consistency::Stale, 0);
    programs.world.settle();
    assert_eq!(programs.world.value(behind, read).as_deref(), Some("v"));
    assert_eq!(programs.copies[&behind].open.len(), 8, "the other calls wait in the log");
    programs.copies.get_mut(&behind).expect("each node has one").is_held = false;
    for _ in &calls {
        programs.run_copy(behind);
        programs.world.settle();
    }
    programs.assert_all_have_run(&calls.iter().map(String::as_str).collect::<Vec<_>>());
    let replica = programs.world.replica(behind);
    assert_eq!(replica.program_calls_given_up_to().0, replica.machine().applied());
}

/// R107
#[test]
fn a_repeated_write_of_a_key_is_answered_although_calls_around_it_wait_in_the_log() {
    let (mut programs, leader) = Programs::with(Limits { open_calls_max: 1, ..Limits::default() });
    programs.pass(STEP);
    programs.copies.get_mut(&leader).expect("each node has one").is_held = true;
    let mut put = BytesMut::from(&encoded(&Command { key: b"k".to_vec(), operation: Operation::Incr { by: 1 } })[..]);
    append_session(SessionTag { session: SessionId(1), serial: 1, awaited_from: 1, opened_ms: 0 }, &mut put);
    let put = put.freeze();
    // The copy gets only the first call.
    for call in ["a", "b"] {
        programs.call(leader, call);
    }
    let first = programs.world.ask(leader, RequestBody::Write(put.clone()));
    programs.call(leader, "c");
    programs.world.settle();
    let answer = programs.world.answer(leader, first);
    assert!(matches!(answer, Some(Answer::Written { .. })), "{answer:?}");
    assert!(
        programs.world.replica(leader).program_calls_given_up_to() < programs.world.replica(leader).core().commit()
    );
    let again = programs.world.ask(leader, RequestBody::Write(put));
    programs.world.settle();
    assert_eq!(programs.world.answer(leader, again), answer);
}

/// R107
#[test]
fn a_repeated_call_that_no_copy_has_run_does_not_count_as_answered_after_all_have_lost_their_state() {
    let (mut programs, leader) = Programs::new();
    programs.pass(STEP);
    programs.copies.values_mut().for_each(|copy| copy.is_held = true);
    let mut call = BytesMut::new();
    encode_store_request(&StoreRequest::Call { call: b"a".to_vec() }, &mut call);
    append_session(SessionTag { session: SessionId(1), serial: 1, awaited_from: 1, opened_ms: 0 }, &mut call);
    let call = call.freeze();
    let first = programs.world.ask(leader, RequestBody::Write(call.clone()));
    programs.pass(STEP * 4);
    // The leader is the last one, so that it can hand over to no other copy.
    for id in [leader % 3 + 1, (leader + 1) % 3 + 1, leader] {
        programs.world.step(id, Input::ProgramLost("its file is damaged".to_owned()));
        programs.pass(STEP);
    }
    assert_eq!(programs.world.answer(leader, first), Some(Answer::Refused(Refused::Unknown)));
    let again = programs.world.ask(leader, RequestBody::Write(call));
    programs.world.settle();
    let answer = programs.world.answer(leader, again);
    assert!(matches!(answer, Some(Answer::Refused(Refused::Unavailable { .. }))), "{answer:?}");
}

#[test]
fn a_copy_with_calls_in_the_log_that_others_have_run_takes_over_their_state() {
    let (mut programs, _, behind, calls) = with_copy_behind();
    programs.pass(Duration::from_secs(1));
    assert!(programs.has_seen(behind, |event| matches!(event, Event::ProgramCopyRepaired { .. })));
    programs.assert_all_have_run(&calls.iter().map(String::as_str).collect::<Vec<_>>());
}

#[test]
fn a_leader_without_the_program_hands_over_to_a_node_that_runs_it_once_a_client_calls() {
    let mut world = World::of(3, Limits::default());
    let without = world.elect();
    (1..=3).filter(|id| *id != without).for_each(|id| world.replica(id).run_program());
    let copies = (1..=3).map(|id| (id, Copy::default())).collect();
    let mut programs = Programs { world, copies, reports: BTreeMap::new() };
    programs.pass(Duration::from_secs(2));
    assert_eq!(programs.leader(), without, "no client needs the program");
    let refused = programs.call(without, "a");
    programs.pass(Duration::from_secs(1));
    let answer = programs.world.answer(without, refused);
    assert!(matches!(answer, Some(Answer::Refused(Refused::Unavailable { .. }))), "{answer:?}");
    let with = programs.leader();
    assert_ne!(with, without);
    assert_eq!(programs.ask(with, "a"), done("1"));
}

#[test]
fn a_node_that_keeps_its_log_for_a_program_that_it_does_not_run_says_so() {
    let (mut programs, leader) = Programs::new();
    let without = leader % 3 + 1;
    programs.world.kill(without);
    programs.world.start(without);
    let codes = |programs: &mut Programs| {
        programs
            .world
            .replica(without)
            .program_problems()
            .iter()
            .map(|problem| problem.code.as_str())
            .collect::<Vec<_>>()
    };
    assert!(codes(&mut programs).is_empty());
    assert_eq!(programs.ask(leader, "a"), done("1"));
    assert_eq!(codes(&mut programs), ["E0735"]);
}

#[test]
fn a_node_without_the_program_takes_snapshots_again_after_it_has_got_one() {
    let limits = Limits { snapshot_every_entries: 10, retain_entries: 0, retain_entries_max: 0, ..Limits::default() };
    let (mut programs, leader) = Programs::with(limits);
    let without = leader % 3 + 1;
    programs.world.kill(without);
    programs.world.start(without);
    assert_eq!(programs.ask(leader, "a"), done("1"));
    assert!(!programs.world.replica(without).program_problems().is_empty());
    programs.world.cut_off(without);
    programs.pass(Duration::from_secs(3));
    for _ in 0..40 {
        programs.world.put(leader, "k", "v");
        programs.pass(STEP);
    }
    programs.world.heal();
    programs.pass(Duration::from_secs(2));
    assert_ne!(programs.world.node(without).installed, 0);
    assert!(programs.world.replica(without).program_problems().is_empty());
}

#[test]
fn a_state_that_was_saved_before_another_took_its_place_is_in_no_snapshot() {
    let (mut programs, leader) = Programs::new();
    let follower = leader % 3 + 1;
    assert_eq!(programs.ask(leader, "a"), done("1"));
    programs.world.step(follower, Input::TakeSnapshot);
    programs.world.settle();
    // While its copy saves the state, the node gets that of another copy, which has run one call more.
    programs.call(leader, "b");
    programs.world.pass(Duration::from_secs(1));
    let upto = Index(programs.world.replica(follower).machine().applied());
    let [old, new] = [&["a"][..], &["a", "b"]].map(|run| run.iter().map(|call| Bytes::from(*call)).collect::<Vec<_>>());
    let state = Arc::new(ProgramState::new(new.clone(), 0, Vec::new()));
    programs.world.step(follower, Input::ProgramStateFetched(Ok((upto, state))));
    programs.world.step(follower, Input::TakeSnapshot);
    programs.world.settle();
    let mut taken_after = |saved| {
        programs.world.step(follower, Input::ProgramSaved(Ok(saved)));
        programs.world.settle();
        programs.world.node(follower).taken
    };
    assert_eq!([taken_after(old), taken_after(new)], [0, 1]);
}

#[test]
fn a_late_answer_to_a_save_that_was_given_up_is_in_no_snapshot() {
    let (mut programs, leader) = Programs::new();
    let follower = leader % 3 + 1;
    assert_eq!(programs.ask(leader, "a"), done("1"));
    programs.world.step(follower, Input::TakeSnapshot);
    programs.world.settle();
    programs.world.replica(follower).exclude_program("it is wrong".to_owned());
    programs.world.settle();
    let upto = Index(programs.world.replica(follower).machine().applied());
    let state = Arc::new(ProgramState::new(vec![Bytes::from("a")], 0, Vec::new()));
    programs.world.step(follower, Input::ProgramStateFetched(Ok((upto, state))));
    programs.world.settle();
    let mut taken_after = |saved| {
        programs.world.step(follower, Input::ProgramSaved(Ok(vec![Bytes::from(saved)])));
        programs.world.settle();
        programs.world.node(follower).taken
    };
    assert_eq!([taken_after("wrong"), taken_after("a")], [0, 1]);
}

#[test]
fn a_copy_that_saves_its_state_does_not_take_over_an_older_one() {
    let (mut programs, leader) = Programs::new();
    let follower = leader % 3 + 1;
    programs.call(leader, "a");
    programs.world.pass(Duration::from_secs(1));
    let upto = Index(programs.world.replica(follower).machine().applied());
    programs.call(leader, "b");
    programs.world.pass(Duration::from_secs(1));
    programs.world.step(follower, Input::TakeSnapshot);
    programs.world.settle();
    // The copy was slow, so the node has asked for the state of another one before the second call.
    let state = Arc::new(ProgramState::new(vec![Bytes::from("a")], 0, Vec::new()));
    programs.world.step(follower, Input::ProgramStateFetched(Ok((upto, state))));
    programs.world.settle();
    assert_eq!(programs.world.node(follower).program_jobs.last(), Some(&ProgramJob::Save));
    programs.pass(Duration::from_secs(1));
    programs.assert_all_have_run(&["a", "b"]);
}

#[test]
fn a_node_that_stops_gracefully_saves_the_state_that_callers_know() {
    let (mut programs, leader) = Programs::new();
    assert_eq!(programs.ask(leader, "a"), done("1"));
    for id in 1..=3 {
        programs.world.step(id, Input::HandOver);
        programs.pass(Duration::from_secs(2));
        assert!(programs.world.replica(id).may_stop());
        programs.world.kill(id);
        programs.start(id);
        // A new version would run the call in another way.
        programs.copies.insert(id, Copy { different_answers: BTreeMap::from([("a", "0")]), ..Copy::default() });
        programs.pass(Duration::from_secs(2));
    }
    let leader = programs.leader();
    assert_eq!(programs.ask(leader, "b"), done("2"));
    assert!((1..=3).all(|id| !programs.has_seen(id, |event| matches!(event, Event::AnswersDiffer { .. }))));
}

#[test]
fn a_large_state_of_the_program_is_saved_less_often_than_a_small_one() {
    let history = HistoryLimits { changes_max: 4, ..HistoryLimits::default() };
    let (mut programs, leader) = Programs::with(Limits { snapshot_every_bytes: 1_000, history, ..Limits::default() });
    let mut taken = Vec::new();
    for call_bytes in [1_000, 1_000_000] {
        programs.ask(leader, &"a".repeat(call_bytes));
        let before = programs.world.node(leader).taken;
        for _ in 0..60 {
            programs.world.put(leader, "k", &"v".repeat(1_000));
            programs.pass(STEP);
        }
        taken.push(programs.world.node(leader).taken - before);
    }
    assert!(taken[0] > 0 && taken[1] == 0, "{taken:?}");
}

/// R138
#[test]
fn a_call_that_ends_all_copies_is_skipped_by_all_also_after_a_restart() {
    let (mut programs, leader) = Programs::new();
    programs.copies.values_mut().for_each(|copy| copy.deadly = BTreeSet::from(["die"]));
    assert_eq!(programs.ask(leader, "a"), done("1"));
    let deadly = programs.call(leader, "die");
    let next = programs.call(leader, "b");
    programs.pass(Duration::from_secs(2));
    assert_eq!(programs.answer(leader, deadly), Some(ProgramAnswer::Skipped("it died".to_owned())));
    assert_eq!(programs.answer(leader, next), done("2"));
    assert!((1..=3).all(|id| programs.has_seen(id, |event| matches!(event, Event::CallSkipped { .. }))));
    let follower = leader % 3 + 1;
    programs.world.kill(follower);
    programs.start(follower);
    programs.pass(Duration::from_secs(2));
    programs.assert_all_have_run(&["a", "b"]);
    assert_eq!(programs.leader(), leader, "no other node has a better copy");
    let looks: Vec<_> = (1..=3).map(|id| programs.world.replica(id).program().next_check()).collect();
    assert_eq!(looks, [None; 3], "there is nothing to look at");
}

/// R138
#[test]
fn a_call_that_one_copy_survives_counts_and_the_others_take_over_its_state() {
    let (mut programs, leader) = Programs::new();
    let survivor = leader % 3 + 1;
    for (id, copy) in &mut programs.copies {
        copy.deadly = if *id == survivor { BTreeSet::new() } else { BTreeSet::from(["die"]) };
    }
    programs.call(leader, "a");
    programs.call(leader, "die");
    programs.pass(Duration::from_secs(10));
    assert_eq!(programs.leader(), survivor, "the others cannot answer");
    assert_eq!(programs.ask(survivor, "b"), done("3"));
    programs.pass(Duration::from_secs(2));
    programs.assert_all_have_run(&["a", "die", "b"]);
}

/// R138
#[test]
fn copies_that_end_at_different_calls_do_not_wait_for_each_other() {
    let (mut programs, leader) = Programs::new();
    for (id, copy) in &mut programs.copies {
        copy.deadly = BTreeSet::from([if *id == leader { "x" } else { "y" }]);
    }
    for call in ["a", "x", "y", "b"] {
        programs.call(leader, call);
    }
    programs.pass(Duration::from_secs(20));
    programs.assert_all_have_run(&["a", "x", "b"]);
}

/// R138. The reports of the other copies are from before an earlier call was skipped.
#[test]
fn a_call_is_not_skipped_because_of_late_reports() {
    let (mut programs, leader) = Programs::new();
    programs.copies.values_mut().for_each(|copy| copy.deadly = BTreeSet::from(["x"]));
    programs.copies.get_mut(&leader).expect("each node has one").deadly.insert("y");
    programs.call(leader, "x");
    programs.pass(2 * STEP);
    let late = programs.contacts();
    programs.pass(Duration::from_secs(1));
    programs.call(leader, "y");
    programs.world.settle();
    programs.world.step(leader, Input::Contacts(late));
    programs.run_copy(leader);
    programs.pass(Duration::from_secs(10));
    programs.assert_all_have_run(&["y"]);
}

/// R138. Each copy has taken over the state of another one at some call. After restarts, no copy could run all calls again.
#[test]
fn calls_that_copies_have_answered_are_not_skipped_after_all_nodes_were_restarted() {
    let (mut programs, leader) = Programs::new();
    let (one, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    for (id, deadly) in [(leader, "y"), (one, "x"), (other, "y")] {
        programs.copies.get_mut(&id).expect("each node has one").deadly = BTreeSet::from([deadly]);
    }
    for call in ["a", "x", "b", "y", "c"] {
        let leader = programs.leader();
        programs.call(leader, call);
        programs.pass(Duration::from_secs(8));
    }
    programs.assert_all_have_run(&["a", "x", "b", "y", "c"]);
    (1..=3).for_each(|id| programs.world.kill(id));
    (1..=3).for_each(|id| programs.start(id));
    programs.pass(Duration::from_secs(60));
    programs.assert_all_have_run(&["a", "x", "b", "y", "c"]);
}

/// R138. The wrong copy has survived both calls, but no other node may take over its state.
#[test]
fn copies_that_end_at_different_calls_do_not_wait_for_a_wrong_one() {
    for wrong in 1..=3 {
        let (mut programs, leader) = Programs::new();
        let others: Vec<u64> = (1..=3).filter(|id| *id != wrong).collect();
        for (id, call) in others.iter().zip(["x", "y"]) {
            programs.copies.get_mut(id).expect("each node has one").deadly = BTreeSet::from([call]);
        }
        for call in ["a", "x", "y", "b"] {
            programs.call(leader, call);
        }
        programs.world.pass(STEP);
        (1..=3).for_each(|id| programs.run_copy(id));
        programs.world.replica(wrong).exclude_program("it is wrong".to_owned());
        programs.pass(Duration::from_secs(10));
        programs.assert_all_have_run(&["a", "x", "b"]);
        let at = programs.leader();
        assert_eq!(programs.ask(at, "c"), done("4"));
    }
}

#[test]
fn a_leader_waits_for_the_report_of_a_silent_copy_before_it_skips_a_call() {
    let (mut programs, leader) = Programs::new();
    programs.copies.values_mut().for_each(|copy| copy.deadly = BTreeSet::from(["die"]));
    programs.world.kill(leader % 3 + 1);
    programs.reports.remove(&(leader % 3 + 1));
    let deadly = programs.call(leader, "die");
    programs.pass(Duration::from_secs(20));
    assert_eq!(programs.answer(leader, deadly), None, "it may have answered");
    programs.pass(Duration::from_secs(15));
    assert!(programs.has_seen(leader, |event| matches!(event, Event::CallSkipped { .. })));
    assert_eq!(programs.ask(leader, "a"), done("1"));
}

/// R139
#[test]
fn a_copy_that_answers_differently_is_reported_and_gets_the_state_of_another() {
    for is_leader_wrong in [false, true] {
        let (mut programs, leader) = Programs::new();
        let wrong = if is_leader_wrong { leader } else { leader % 3 + 1 };
        programs.copies.get_mut(&wrong).expect("each node has one").different_answers = BTreeMap::from([("b", "0")]);
        for call in ["a", "b", "c"] {
            programs.call(leader, call);
        }
        programs.pass(Duration::from_secs(5));
        let differs = |event: &Event| matches!(event, Event::AnswersDiffer { here, there, .. } if (&**here, &**there) == ("2", "20"));
        let others = (1..=3).filter(|id| *id != wrong).collect::<Vec<_>>();
        assert!(others.iter().all(|id| programs.has_seen(*id, differs)));
        assert!(programs.has_seen(wrong, |event| matches!(event, Event::ProgramCopyExcluded { .. })));
        assert!(programs.has_seen(wrong, |event| matches!(event, Event::ProgramCopyRepaired { .. })));
        assert!(
            others.iter().all(|id| !programs.has_seen(*id, |event| matches!(event, Event::ProgramCopyExcluded { .. })))
        );
        assert_eq!(programs.leader() == leader, !is_leader_wrong, "a wrong copy does not lead");
        programs.pass(Duration::from_secs(15));
        assert!((1..=3).all(|id| programs.reports[&id].disputed.is_none()), "it is settled");
        programs.assert_all_have_run(&["a", "b", "c"]);
    }
}

/// R139
#[test]
fn copies_that_all_answer_differently_are_reported_and_continue() {
    let (mut programs, leader) = Programs::new();
    for (id, copy) in &mut programs.copies {
        copy.run = vec![Vec::new(); usize::try_from(*id).expect("it is small")];
    }
    programs.world.settle();
    // Drops the first job of each copy, which would replace `run` by an empty state.
    programs.world.nodes.values_mut().for_each(|node| node.program_jobs.clear());
    assert!(programs.ask(leader, "a").is_some());
    programs.pass(Duration::from_secs(2));
    assert!((1..=3).all(|id| programs.has_seen(id, |event| matches!(event, Event::AnswersDiffer { .. }))));
    assert!((1..=3).all(|id| !programs.has_seen(id, |event| matches!(event, Event::ProgramCopyExcluded { .. }))));
    assert!(programs.ask(leader, "b").is_some());
    let problems = programs.world.replica(leader).program_problems();
    assert!(problems.iter().any(|problem| problem.code == Code::CopiesDiffer), "{problems:?}");
}

/// R139
#[test]
fn copies_that_differ_at_each_call_take_over_the_state_that_callers_know() {
    let (mut programs, leader) = Programs::new();
    for (id, copy) in &mut programs.copies {
        copy.run = vec![b"x".to_vec(); usize::try_from(*id).expect("it is small")];
    }
    programs.world.settle();
    programs.world.nodes.values_mut().for_each(|node| node.program_jobs.clear());
    let mut expected = vec!["x"; usize::try_from(leader).expect("it is small")];
    for call in ["a", "b", "c", "d", "e", "f", "g", "h"] {
        assert!(programs.ask(leader, call).is_some());
        programs.pass(Duration::from_secs(5));
        expected.push(call);
    }
    programs.pass(Duration::from_secs(20));
    assert_eq!(programs.leader(), leader);
    programs.assert_all_have_run(&expected);
}

/// R139. The copies have the same state, but one answer contains something local, such as the name of the machine.
#[test]
fn after_a_call_that_all_copies_answer_differently_a_wrong_copy_is_still_found() {
    let (mut programs, leader) = Programs::new();
    for (copy, end) in programs.copies.values_mut().zip(["1", "2", "3"]) {
        copy.different_answers.insert("a", end);
    }
    let is_excluded = |event: &Event| matches!(event, Event::ProgramCopyExcluded { .. });
    let follower = leader % 3 + 1;
    for (restarts, call, pause) in [(false, "b", 3), (true, "c", 15)] {
        if restarts {
            // The node forgets that the answers to this call cannot be compared, and so reports its own again.
            programs.copies.get_mut(&follower).expect("each node has one").different_answers.remove("b");
            programs.world.kill(follower);
            programs.start(follower);
        } else {
            assert!(programs.ask(leader, "a").is_some());
        }
        programs.pass(Duration::from_secs(pause));
        assert!((1..=3).all(|id| !programs.has_seen(id, is_excluded)));
        let problems = programs.world.replica(leader).program_problems();
        assert!(problems.iter().any(|problem| problem.code == Code::CopiesDiffer), "{problems:?}");

        programs.copies.get_mut(&follower).expect("each node has one").different_answers.insert(call, "0");
        programs.ask(leader, call);
        programs.pass(Duration::from_secs(5));
        let excluded: Vec<u64> = (1..=3).filter(|id| programs.has_seen(*id, is_excluded)).collect();
        assert_eq!(excluded, [follower], "{call}");
        programs.pass(Duration::from_secs(15));
        programs.world.node(follower).events.clear();
    }
}

/// R139
#[test]
fn answers_are_compared_although_the_leader_could_not_write_their_digests_at_first() {
    let (mut programs, leader) = Programs::new();
    let (wrong, target) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    programs.pass(Duration::from_secs(1));
    programs.copies.get_mut(&wrong).expect("each node has one").different_answers.insert("a", "0");
    programs.call(leader, "a");
    programs.world.settle();
    programs.world.cut_off(target);
    let transfer = programs.world.ask(leader, RequestBody::Transfer { to: Some(NodeId(target)) });
    programs.world.settle();
    assert!(matches!(programs.world.answer(leader, transfer), Some(Answer::Transferring { .. })));
    programs.pass(2 * STEP);
    assert!(programs.world.replica(leader).core().is_transferring(), "the leader takes no writes");
    programs.pass(Duration::from_secs(10));
    assert_eq!(programs.leader(), leader);
    assert!(programs.has_seen(wrong, |event| matches!(event, Event::AnswersDiffer { .. })));
}

/// Followers with little room do not store digests of answers, and no entries after them.
#[test]
fn deletions_do_not_wait_behind_digests_of_answers_while_disks_are_nearly_full() {
    let (mut programs, leader) = Programs::new();
    programs.pass(Duration::from_secs(1));
    programs.copies.values_mut().for_each(|copy| copy.is_held = true);
    let call = programs.call(leader, "a");
    programs.world.settle();
    (1..=3).for_each(|id| programs.world.step(id, Input::DiskLow(true)));
    programs.pass(Duration::from_secs(2));
    programs.copies.values_mut().for_each(|copy| copy.is_held = false);
    programs.pass(Duration::from_secs(2));
    assert_eq!(programs.answer(leader, call), done("1"));

    let deletion = Command { key: b"k".to_vec(), operation: Operation::Delete };
    let deletion = programs.world.ask(leader, RequestBody::Write(encoded(&deletion)));
    programs.pass(Duration::from_secs(1));
    assert!(matches!(programs.world.answer(leader, deletion), Some(Answer::Written { .. })));

    let last = |programs: &mut Programs| programs.world.replica(leader).core().last().index;
    let before = last(&mut programs);
    (1..=3).for_each(|id| programs.world.step(id, Input::DiskLow(false)));
    programs.pass(Duration::from_secs(2));
    assert_eq!(last(&mut programs), before.next(), "the digest is written when there is room");
}
