//! When a node campaigns after its leader's process has ended, or although it has no vote. Scripts are too coarse to
//! test these moments.

use std::sync::Arc;

use ::core::time::Duration;

use super::message::{ReadIndex, VoteRequest};
use super::moment_tests::{TIMEOUT, deliver, follower, member};
use super::role::RoleState;
use super::tests::{NOW, append, hear, node};
use super::*;

/// R132: the remaining voters take turns in the order of their ids. Whatever random numbers they draw, their turns do
/// not overlap.
#[test]
fn after_the_end_of_its_leader_each_voter_has_a_turn_of_its_own() {
    let turn = TIMEOUT / TURNS_PER_ELECTION;
    for (id, place) in [(1, 0), (2, 1), (4, 2), (5, 3)] {
        let waits = (0..200).map(|chance| {
            let mut core = node(5, &[], HardState { term: Term(2), vote: None }, Options::default());
            (core.id, core.random_state) = (NodeId(id), chance);
            core.role = RoleState::Follower { leader: Some(NodeId(3)) };
            core.peer_ended(NOW, NodeId(3));
            core.next_deadline().expect("it will campaign").since(NOW)
        });
        let (first, last) = (waits.clone().min().expect("there are some"), waits.max().expect("there are some"));
        assert!(first >= turn * place + turn / 8 && last < turn * place + turn / 2, "n{id}: {first:?} to {last:?}");
        assert!(
            last - first > turn / 4,
            "n{id}: two nodes that took the same turn would collide: {first:?} to {last:?}"
        );
    }
}

/// R147: in a new cluster, there is no leader to wait for, and nobody has promised anything to one. Later there may be.
#[test]
fn the_voters_of_a_new_cluster_take_turns_at_once() {
    let turn = TIMEOUT / TURNS_PER_ELECTION;
    let begin = |id: u64, term| {
        let options = Options { lease_reads: true, ..Options::default() };
        let mut core = node(3, &[], HardState { term, vote: None }, options);
        core.id = NodeId(id);
        core.hurry_first_election(NOW);
        core
    };
    for (id, place) in [(1, 0), (2, 1), (3, 2)] {
        let due = begin(id, FOUNDING_TERM).next_deadline().expect("it will campaign").since(NOW);
        assert!(due >= turn * place + turn / 8 && due < turn * place + turn / 2, "n{id}: {due:?}");
        let due = begin(id, FOUNDING_TERM.next()).next_deadline().expect("it will campaign").since(NOW);
        assert!(due >= TIMEOUT, "n{id}: {due:?}");
    }
    for (term, may_vote) in [(FOUNDING_TERM, true), (FOUNDING_TERM.next(), false)] {
        let mut core = begin(1, term);
        let vote = VoteRequest { pre: false, asked: Term(3), last: LogId::new(9, 2), force: false, nonce: 1 };
        deliver(&mut core, NOW, 2, Term(3), Message::Vote(vote));
        assert_eq!(core.vote() == Some(NodeId(2)), may_vote, "in {term:?}");
    }
}

/// R147
#[test]
fn a_sole_voter_campaigns_at_once_unless_something_may_speak_against_it() {
    let restarted = |members, voters: &[u64], outgoing: &[u64], lease_reads| {
        let options = Options { lease_reads, ..Options::default() };
        let mut core = node(members, &[2], HardState { term: Term(2), vote: Some(NodeId(1)) }, options);
        let mut config = Config::clone(core.config());
        [config.voters, config.outgoing] = [voters, outgoing].map(|ids| ids.iter().copied().map(NodeId).collect());
        core.membership.replaced(Index(1), Arc::new(config));
        core
    };
    let campaigns = |core: &mut Core, met: &[u64]| {
        core.hurry_sole_voter(NOW, |id| met.contains(&id.0));
        core.tick(NOW);
        core.role() == Role::Candidate
    };
    assert!(campaigns(&mut restarted(1, &[1], &[], false), &[]));
    assert!(!campaigns(&mut restarted(1, &[1], &[], true), &[]), "a leader that has left may have a lease");
    assert!(!campaigns(&mut restarted(2, &[1, 2], &[], false), &[2]));
    assert!(!campaigns(&mut restarted(2, &[1], &[1, 2], false), &[2]));
    assert!(!campaigns(&mut restarted(2, &[2], &[], false), &[2]));

    let mut with_learners = restarted(3, &[1], &[], false);
    assert!(!campaigns(&mut with_learners, &[2]), "the other learner may know a newer start");
    assert!(with_learners.next_deadline().is_some_and(|due| due < NOW + TIMEOUT * 2), "it may also be down");
    assert!(campaigns(&mut with_learners, &[2, 3]));
    assert!(campaigns(&mut with_learners, &[2, 3]) && with_learners.term() == Term(3), "it campaigns once");

    let mut with_archive = restarted(1, &[1], &[], false);
    for candidacy in [Candidacy::Postponed, Candidacy::Behind] {
        with_archive.set_candidacy(NOW, candidacy);
        assert!(!campaigns(&mut with_archive, &[]), "{candidacy:?}");
    }
    with_archive.set_candidacy(NOW, Candidacy::Allowed);
    assert_eq!(with_archive.next_deadline(), Some(NOW));
}

/// R149: otherwise node 1 would be in a later term, or have voted for itself, whenever the candidate asks.
#[test]
fn a_voter_lets_a_better_candidate_ask_again() {
    let ask = |core: &mut Core, at: Time, asked: Term, last: LogId| {
        let vote = VoteRequest { pre: false, asked, last, force: false, nonce: 1 };
        deliver(core, at, 3, asked, Message::Vote(vote));
        core.next_deadline().expect("it will campaign again")
    };
    let newer = LogId::new(9, 2);
    for (asked, last, timeouts) in [(4, newer, 8..14), (9, newer, 3..4), (4, LogId::new(1, 1), 1..2)] {
        let options = Options { pre_vote: false, ..Options::default() };
        let mut core = node(3, &[], HardState { term: Term(8), vote: None }, options);
        core.campaign(NOW);
        let due = ask(&mut core, NOW, Term(asked), last);
        assert!(due >= NOW + TIMEOUT * timeouts.start && due < NOW + TIMEOUT * timeouts.end, "{asked} {last}: {due:?}");
        // A candidate that never hears the answers cannot keep this node from campaigning.
        assert_eq!(ask(&mut core, NOW + TIMEOUT, Term(asked), last), due);
    }
}

/// R133: after a campaign that did not win, the node waits for two turns, then four, then eight, and then for a whole
/// election timeout.
#[test]
fn a_campaign_after_the_end_of_a_leader_is_repeated_at_growing_intervals() {
    let turn = TIMEOUT / TURNS_PER_ELECTION;
    let mut core = follower(Options::default());
    core.peer_ended(NOW, NodeId(2));
    let mut now = NOW;
    for turns in [0, 2, 4, 8] {
        let due = core.next_deadline().expect("it will campaign");
        let pause = due.since(now);
        assert!(pause >= turn * turns + turn / 8 && pause < turn * turns + turn / 2, "{turns} turns: {pause:?}");
        core.tick(due);
        now = due;
    }
    assert!(core.next_deadline() >= Some(now + TIMEOUT));
}

/// R133: a voter stores its vote before it answers, which may take as long as the candidate's disk took to store its
/// own.
#[test]
fn a_candidate_gives_its_voters_as_long_as_its_own_disk_took() {
    let turn = TIMEOUT / TURNS_PER_ELECTION;
    let mut core = follower(Options { pre_vote: false, ..Options::default() });
    core.peer_ended(NOW, NodeId(2));
    let begun = core.next_deadline().expect("it will campaign");
    core.tick(begun);
    let mut effects = Effects::default();
    core.take_effects(begun, &mut effects);
    let took = Duration::from_millis(30);
    core.persisted(begun + took, effects.write.expect("its vote is to be written").seq);
    let pause = core.next_deadline().expect("it will campaign again").since(begun);
    let least = took * 2 + turn * 2;
    assert!(pause >= least + turn / 8 && pause < least + turn / 2, "{pause:?}");
}

/// R133: with pre-votes, a candidate that raises the term has been promised the votes for it, and gets the time to win.
#[test]
fn a_higher_term_brings_back_the_whole_election_timeout_only_with_pre_votes() {
    for pre_vote in [true, false] {
        let mut core = follower(Options { pre_vote, ..Options::default() });
        core.peer_ended(NOW, NodeId(2));
        deliver(&mut core, NOW, 3, Term(3), Message::ReadIndex(ReadIndex { request: 1 }));
        let pause = core.next_deadline().expect("it will campaign").since(NOW);
        assert_eq!(pause >= TIMEOUT, pre_vote, "{pause:?}");
    }
}

/// Node 1 in a cluster with the voters 2 and 3. Node 1 is a learner, or a former member if there are no learners.
fn non_voter(learners: Vec<NodeId>) -> Core {
    let first = if learners.is_empty() { 2 } else { 1 };
    let mut log = EntriesMeta::empty(Index(1));
    log.push(Term(1), 100, Some(Arc::new(Config::of((first..=3).map(member).collect(), learners))));
    let hard_state = HardState { term: Term(2), vote: None };
    let setup =
        Setup { id: NodeId(1), storage: StorageId(1), options: Options::default(), seed: 1, rules: Rules::sound() };
    let found = Recovered { hard_state, snapshot: None, log, commit_hint: Index(1) };
    Core::boot(setup, found, NOW).expect("what was found fits together")
}

/// R123: the learner holds entries that the candidate lacks. So the learner campaigns itself if it hears no leader for
/// an election timeout. A node that was removed never campaigns.
#[test]
fn a_learner_stands_in_until_a_leader_is_heard() {
    let ask = |core: &mut Core, now| {
        let vote = VoteRequest { pre: true, asked: Term(3), last: LogId::ZERO, force: false, nonce: 1 };
        deliver(core, now, 2, Term(2), Message::Vote(vote));
    };
    let mut learner = non_voter(vec![NodeId(1)]);
    assert_eq!(learner.next_deadline(), None);
    ask(&mut learner, NOW);
    let due = learner.next_deadline();
    assert!(due >= Some(NOW + TIMEOUT), "{due:?}");
    ask(&mut learner, NOW + TIMEOUT / 2);
    assert_eq!(learner.next_deadline(), due, "a second request does not extend the time");
    hear(&mut learner, 2, Term(2), append(LogId::new(1, 1), &[], 1));
    assert_eq!(learner.next_deadline(), None);
    let mut removed = non_voter(Vec::new());
    ask(&mut removed, NOW);
    assert_eq!(removed.next_deadline(), None);
}

#[test]
fn a_learner_does_not_report_a_leader_that_has_been_silent_for_long() {
    let mut learner = non_voter(vec![NodeId(1)]);
    hear(&mut learner, 2, Term(2), append(LogId::new(1, 1), &[], 1));
    assert_eq!([TIMEOUT, TIMEOUT * 2].map(|after| learner.recent_leader(NOW + after)), [Some(NodeId(2)), None]);
}

/// R150: a follower hurries only where a wrong suspicion can neither unseat the leader nor break a promise.
#[test]
fn a_silent_machine_shortens_the_wait_only_where_the_other_voters_decide() {
    let wait = |options: Options, silent: u64| {
        let mut core = node(3, &[], HardState { term: Term(2), vote: None }, options);
        core.role = RoleState::Follower { leader: Some(NodeId(3)) };
        core.restart_timer(NOW);
        core.machine_silent(NOW, NodeId(silent));
        core.next_deadline().expect("it will campaign").since(NOW)
    };
    let usual = Options::default;
    assert!(wait(usual(), 3) < TIMEOUT / TURNS_PER_ELECTION);
    assert!(wait(usual(), 2) >= TIMEOUT, "n2 does not lead");
    assert!(wait(Options { pre_vote: false, ..usual() }, 3) >= TIMEOUT);
    assert!(wait(Options { check_quorum: false, ..usual() }, 3) >= TIMEOUT);
    assert!(wait(Options { lease_reads: true, ..usual() }, 3) >= TIMEOUT);
}

/// R150: with a witness, a follower whose own link has failed could unseat its leader without a second vote.
#[test]
fn a_silent_machine_does_not_shorten_the_wait_where_there_is_a_witness() {
    let wait = |voters: u64, witness: Option<&str>| {
        let mut config =
            Config::clone(node(voters, &[], HardState { term: Term(2), vote: None }, Options::default()).config());
        config.client_urls.extend(witness.map(|address| (config::WITNESS, address.to_owned())));
        let mut log = EntriesMeta::empty(Index(1));
        log.push(Term(1), 100, Some(Arc::new(config)));
        let (id, storage, options) = (NodeId(1), StorageId(1), Options::default());
        let hard_state = HardState { term: Term(2), vote: None };
        let found = Recovered { hard_state, snapshot: None, log, commit_hint: Index(1) };
        let setup = Setup { id, storage, options, seed: 1, rules: Rules::sound() };
        let mut core = Core::boot(setup, found, NOW).expect("what was found fits together");
        core.role = RoleState::Follower { leader: Some(NodeId(2)) };
        core.restart_timer(NOW);
        core.machine_silent(NOW, NodeId(2));
        core.next_deadline().expect("it will campaign").since(NOW)
    };
    assert!(wait(2, None) < TIMEOUT / TURNS_PER_ELECTION);
    assert!(wait(2, Some("/witness")) >= TIMEOUT);
    assert!(wait(3, Some("/witness")) < TIMEOUT / TURNS_PER_ELECTION, "three voters do not use it");
}
