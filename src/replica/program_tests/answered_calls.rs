//! Tests that no failure of copies loses a call whose client has got the answer (R138).

use super::*;

/// The call `die` ends all other copies.
fn let_only_one_survive(programs: &mut Programs, survivor: u64) {
    for (id, copy) in &mut programs.copies {
        copy.deadly = if *id == survivor { BTreeSet::new() } else { BTreeSet::from(["die"]) };
    }
}

#[test]
fn a_call_that_only_a_wrong_copy_has_run_gets_no_answer() {
    let (mut programs, leader) = Programs::new();
    let_only_one_survive(&mut programs, leader);
    assert_eq!(programs.ask(leader, "a"), done("1"));
    let request = programs.call(leader, "die");
    programs.world.settle();
    programs.run_copy(leader);
    programs.world.settle();
    programs.world.replica(leader).exclude_program("it is wrong".to_owned());
    programs.pass(Duration::from_secs(10));
    programs.assert_all_have_run(&["a"]);
    assert_eq!(programs.world.answer(leader, request), Some(Answer::Refused(Refused::Unknown)));
}

#[test]
fn a_call_that_one_copy_survives_is_answered_once_another_has_saved_its_state() {
    let (mut programs, leader) = Programs::new();
    let_only_one_survive(&mut programs, leader);
    (1..=3).for_each(|id| programs.world.node(id).is_worker_slow = id != leader);
    let request = programs.call(leader, "die");
    programs.pass(Duration::from_secs(2));
    programs.assert_all_have_run(&["die"]);
    assert_eq!(programs.world.answer(leader, request), None, "after a restart, they could not run the call");
    programs.world.node(leader % 3 + 1).is_worker_slow = false;
    programs.pass(STEP * 10);
    assert_eq!(programs.answer(leader, request), done("1"));
}

#[test]
fn calls_wait_for_one_of_two_other_copies_and_are_refused_while_both_hang() {
    let (mut programs, leader) = Programs::new();
    programs.pass(STEP);
    programs.copies.iter_mut().for_each(|(id, copy)| copy.is_held = *id != leader);
    let first = programs.call(leader, "a");
    programs.pass(Duration::from_secs(4));
    assert_eq!(programs.world.answer(leader, first), Some(Answer::Refused(Refused::Unknown)));
    let second = programs.call(leader, "b");
    programs.pass(STEP);
    let answer = programs.world.answer(leader, second);
    assert!(matches!(answer, Some(Answer::Refused(Refused::Unavailable { .. }))), "{answer:?}");
    programs.copies.get_mut(&(leader % 3 + 1)).expect("each node has one").is_held = false;
    programs.pass(STEP * 3);
    for (call, answer) in [("c", "2"), ("d", "3")] {
        let request = programs.call(leader, call);
        programs.pass(STEP * 3);
        assert_eq!(programs.answer(leader, request), done(answer), "no report waits for its interval");
    }
}

#[test]
fn an_answered_call_is_not_skipped_although_it_ends_all_copies_after_a_restart() {
    for nodes in [1, 3] {
        let mut world = World::of(nodes, Limits::default());
        let leader = world.elect();
        (1..=nodes).for_each(|id| world.replica(id).run_program());
        let copies = (1..=nodes).map(|id| (id, Copy::default())).collect();
        let mut programs = Programs { world, copies, reports: BTreeMap::new() };
        assert_eq!(programs.ask(leader, "a"), done("1"));
        for deadly in [BTreeSet::from(["a"]), BTreeSet::new()] {
            (1..=nodes).for_each(|id| programs.world.kill(id));
            programs.reports.clear();
            programs.copies.values_mut().for_each(|copy| copy.deadly = deadly.clone());
            (1..=nodes).for_each(|id| programs.start(id));
            programs.pass(Duration::from_secs(40));
        }
        programs.assert_all_have_run(&["a"]);
    }
}

/// R138. The copy of the old leader is the only one that survives the call.
#[test]
fn a_call_that_a_silent_leader_may_have_answered_is_not_skipped() {
    let (mut programs, leader) = Programs::new();
    let_only_one_survive(&mut programs, leader);
    programs.call(leader, "a");
    let answered = programs.call(leader, "die");
    programs.world.settle();
    programs.run_copy(leader);
    programs.world.settle();
    assert_eq!(programs.answer(leader, answered), None, "a leader of version 0.6 would have answered");
    programs.world.kill(leader);
    programs.reports.remove(&leader);
    programs.pass(Duration::from_secs(60));
    let next = programs.leader();
    assert!(!programs.has_seen(next, |event| matches!(event, Event::CallSkipped { .. })));
    let problems = programs.world.replica(next).program_problems();
    assert!(
        problems.iter().any(|problem| problem.fix.to_string().contains(&format!("start n{leader}"))),
        "{problems:?}"
    );
    programs.start(leader);
    programs.pass(Duration::from_secs(10));
    programs.assert_all_have_run(&["a", "die"]);
}
