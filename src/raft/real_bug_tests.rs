//! Situations in which other Rafts had bugs. `tests/processes/learning/judge/core.md` names the sources.

use std::sync::Arc;

use super::message::{Append, HeartbeatReply, VoteRefusal, VoteReply, VoteRequest};
use super::moment_tests::{all_acknowledge, deliver, leader, member, settle};
use super::snapshot_tests::{boot, entries, meta};
use super::tests::{NOW, ack, append, epoch_of, hear, in_role};
use super::*;

/// A follower of term 4 whose whole log is in a snapshot up to `5@3`.
fn compacted() -> Core {
    boot(4, entries(6, &[]), Some(meta(LogId::new(5, 3))), 5).expect("the log follows the snapshot")
}

/// The term of the reply to a request of node 2, and the reason of a refusal.
fn ask(core: &mut Core, pre: bool, asked: u64, last: LogId) -> (Term, Option<VoteRefusal>) {
    let request = VoteRequest { pre, asked: Term(asked), last, force: false, nonce: 1 };
    match &hear(core, 2, Term(asked - u64::from(pre)), Message::Vote(request))[..] {
        [Envelope { term, message: Message::VoteReply(reply), .. }] => (*term, reply.refused),
        other => panic!("expected one reply, found {other:?}"),
    }
}

fn campaign(core: &mut Core) -> VoteRequest {
    core.campaign(NOW);
    match settle(core, NOW).pop() {
        Some(Message::Vote(request)) => request,
        other => panic!("expected a request, found {other:?}"),
    }
}

/// R16.
#[test]
fn elections_use_the_snapshot_when_the_log_is_empty() {
    let mine = LogId::new(5, 3);
    assert_eq!(campaign(&mut compacted()).last, mine);
    for pre in [true, false] {
        for behind in [LogId::new(4, 3), LogId::new(9, 2)] {
            assert_eq!(ask(&mut compacted(), pre, 5, behind).1, Some(VoteRefusal::LogBehind { mine }), "{behind}");
        }
        assert_eq!(ask(&mut compacted(), pre, 5, mine).1, None);
    }
}

/// R32.
#[test]
fn an_append_from_the_first_entry_adds_only_what_follows_the_snapshot() {
    for (terms, last) in [(&[1, 3][..], LogId::new(5, 3)), (&[1, 3, 3, 3, 3, 4], LogId::new(6, 4))] {
        let mut core = compacted();
        let first =
            Append { prev: LogId::ZERO, entries: entries(1, terms), commit: Index(0), epoch: 1, commit_only: false };
        hear(&mut core, 2, Term(4), Message::Append(first));
        assert_eq!((core.last(), core.fault()), (last, None));
    }
}

/// R19: without a leader, nothing else brings the terms together.
#[test]
fn pre_votes_work_between_different_terms() {
    let mut core = compacted();
    assert_eq!(ask(&mut core, true, 3, LogId::new(9, 2)), (Term(4), Some(VoteRefusal::StaleTerm)));
    let VoteRequest { pre, asked, nonce, .. } = campaign(&mut core);
    hear(&mut core, 2, Term(2), Message::VoteReply(VoteReply { pre, asked, nonce, refused: None }));
    assert_eq!(core.term(), Term(5));
}

/// R17, R22.
#[test]
fn a_leader_that_steps_down_without_a_quorum_keeps_its_vote() {
    let mut core = leader(Options::default());
    let (term, last) = (core.term(), core.last());
    let later = NOW + Options::default().election_timeout;
    core.tick(later);
    settle(&mut core, later);
    assert_eq!((core.role(), core.term()), (Role::Follower, term));
    let request = VoteRequest { pre: false, asked: term, last, force: false, nonce: 1 };
    deliver(&mut core, later, 2, term, Message::Vote(request));
    let refused = Some(VoteRefusal::AlreadyVoted { to: NodeId(1) });
    assert_eq!(
        settle(&mut core, later),
        [Message::VoteReply(VoteReply { pre: false, asked: term, nonce: 1, refused })]
    );
}

/// R47.
#[test]
fn the_commit_index_is_the_median_and_not_the_most_frequent_index() {
    for (acknowledged, committed) in [([4, 2, 1, 0], 2), ([3, 2, 0, 0], 2)] {
        let (mut core, _) = in_role(Role::Leader, 5, Options::default());
        let noop = core.last().index;
        core.propose(&[9; 4]).expect("it leads");
        settle(&mut core, NOW);
        for (id, count) in (2..).zip(acknowledged) {
            ack(&mut core, id, noop + count);
        }
        assert_eq!(core.commit(), noop + committed, "{acknowledged:?}");
    }
}

/// R94.
#[test]
fn one_reply_confirms_all_earlier_reads() {
    let mut core = leader(Options::default());
    let index = core.last().index;
    let term = core.term();
    all_acknowledge(&mut core, index);
    for ticket in [1, 2] {
        core.read(ticket).expect("it leads");
        settle(&mut core, NOW);
    }
    let reply = HeartbeatReply { read_seq: 2, epoch: epoch_of(&core, 2), last: index, commit: index };
    deliver(&mut core, NOW, 2, term, Message::HeartbeatReply(reply));
    let mut effects = Effects::default();
    core.take_effects(NOW, &mut effects);
    assert_eq!(effects.reads, [1, 2].map(|ticket| ReadOutcome::Ready { ticket, index }));
}

/// R74.
#[test]
fn an_uncommitted_removal_survives_a_restart_and_can_be_overwritten() {
    let mut log = entries(1, &[1, 2]);
    log.push(Term(2), 100, Some(Arc::new(Config::of(vec![member(2), member(3)], Vec::new()))));
    let mut core = boot(4, log, None, 2).expect("the log is valid");
    assert!(!core.config().is_voter(NodeId(1)));
    assert!(core.next_deadline().is_some(), "its log may be the only one that can win");
    hear(&mut core, 2, Term(4), append(LogId::new(2, 2), &[4], 3));
    assert!(core.config().is_voter(NodeId(1)));
}
