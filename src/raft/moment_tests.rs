//! Tests at limits, where a decision of the core changes with one nanosecond, byte or field. Scripts move clocks by
//! milliseconds, and seldom come so close to a limit.

use ::core::time::Duration;

use super::core::NUMBER_MAX;
use super::message::{
    AppendOutcome, AppendReply, EntriesLostReply, Heartbeat, HeartbeatReply, ReadIndex, ReadIndexReply, Snapshot,
    SnapshotOutcome, SnapshotReply, TimeoutNow, VoteRefusal, VoteReply, VoteRequest,
};
use super::progress::{PeerState, Progress};
use super::tests::{NOW, ack, append, epoch_of, hear, in_role, node};
use super::*;

pub(super) const TIMEOUT: Duration = Duration::from_millis(500);

/// Node 1 in term 2, which has heard n2 as leader just now.
pub(super) fn follower(options: Options) -> Core {
    let mut core = node(3, &[], HardState { term: Term(2), vote: None }, options);
    hear(&mut core, 2, Term(2), append(LogId::new(1, 1), &[], 1));
    core
}

pub(super) fn leader(options: Options) -> Core {
    in_role(Role::Leader, 3, options).0
}

pub(super) fn deliver(core: &mut Core, now: Time, from: u64, term: Term, message: Message) {
    core.receive(now, Envelope { from: NodeId(from), to: NodeId(1), to_storage: StorageId(0), term, message });
}

fn acknowledge(core: &mut Core, now: Time, id: u64, index: Index) {
    let reply = AppendReply { epoch: epoch_of(core, id), outcome: AppendOutcome::Ack { index } };
    let term = core.term();
    deliver(core, now, id, term, Message::AppendReply(reply));
}

pub(super) fn all_acknowledge(core: &mut Core, index: Index) {
    for id in [2, 3] {
        ack(core, id, index);
    }
}

/// Completes all writes at `now`, and returns the messages that the node sends.
pub(super) fn settle(core: &mut Core, now: Time) -> Vec<Message> {
    let (mut effects, mut sent) = (Effects::default(), Vec::new());
    loop {
        core.take_effects(now, &mut effects);
        sent.extend(effects.send.drain(..).map(|envelope| envelope.message));
        match effects.write.take() {
            Some(write) => core.persisted(now, write.seq),
            None => return sent,
        }
    }
}

/// Lets node 1 win an election with the votes of node 2.
fn elect(core: &mut Core, now: Time) {
    core.campaign(now);
    for _ in ["it is promised votes", "it gets them"] {
        let asks = settle(core, now).into_iter().find_map(|message| match message {
            Message::Vote(vote) => Some(vote),
            _ => None,
        });
        let VoteRequest { pre, asked, nonce, .. } = asks.expect("it asks for votes");
        let term = core.term();
        deliver(core, now, 2, term, Message::VoteReply(VoteReply { pre, asked, nonce, refused: None }));
    }
    assert_eq!(core.role(), Role::Leader);
}

/// What node 1 answers when node 3 asks for its vote; the inner value is none when it gives the vote.
fn answer_to_three(core: &mut Core, now: Time, pre: bool, asked: Term) -> Option<Option<VoteRefusal>> {
    let vote = VoteRequest { pre, asked, last: core.last(), force: false, nonce: 1 };
    let term = if pre { core.term() } else { asked };
    deliver(core, now, 3, term, Message::Vote(vote));
    settle(core, now).into_iter().find_map(|message| match message {
        Message::VoteReply(VoteReply { refused, .. }) => Some(refused),
        _ => None,
    })
}

/// The node's loop sleeps until `next_deadline`. If the core acted later than that, the loop would wake in vain again
/// and again.
#[test]
fn the_core_acts_at_its_next_deadline_and_not_before() {
    let mut reader = follower(Options::default());
    reader.read(1).expect("it knows a leader");
    let mut handing_over = leader(Options::default());
    handing_over.transfer(NOW, Some(NodeId(2))).expect("it is a voter");
    let rows = [
        ("a follower", follower(Options::default())),
        ("a follower that reads", reader),
        ("a candidate", in_role(Role::Candidate, 3, Options::default()).0),
        ("a leader that nobody answers", leader(Options::default())),
        ("a leader that hands over", handing_over),
    ];
    for (who, mut core) in rows {
        settle(&mut core, NOW);
        for _ in 0..30 {
            let due = core.next_deadline().expect("a voter always waits for something");
            let mut early = core.clone();
            early.tick(Time(due.0 - 1));
            assert_eq!((early.next_deadline(), early.role()), (Some(due), core.role()), "{who}, before {due:?}");
            core.tick(due);
            settle(&mut core, due);
            assert!(core.next_deadline().is_some_and(|next| next > due), "{who} still waits for {due:?}");
        }
    }
}

/// R20, R22.
#[test]
fn a_node_counts_as_alive_for_one_election_timeout_after_it_was_heard() {
    let alive = Some(VoteRefusal::LeaderAlive { leader: NodeId(2) });
    for (now, refused) in [(Time((NOW + TIMEOUT).0 - 1), alive), (NOW + TIMEOUT, None)] {
        for pre in [true, false] {
            let mut core = follower(Options::default());
            assert_eq!(answer_to_three(&mut core, now, pre, Term(3)), Some(refused), "pre {pre} at {now:?}");
        }
        let mut core = leader(Options::default());
        assert_eq!(core.has_quorum_contact(now), refused.is_some(), "at {now:?}");
        assert_eq!(core.transfer(now, Some(NodeId(2))).is_ok(), refused.is_some(), "at {now:?}");
        let mut peer = Progress::new(NodeId(2), 1, Index(1), NOW);
        peer.contact = Some(NOW);
        assert_eq!(peer.is_heard(now, TIMEOUT), refused.is_some(), "at {now:?}");
    }
    assert!(!follower(Options::default()).has_quorum_contact(NOW), "only a leader hears a quorum");
}

/// R16, R17, R19: the term of a request may be the node's own. Then it changes nothing but the vote.
#[test]
fn a_request_for_the_own_term_is_judged_by_vote_and_log() {
    for (vote, refused) in [(None, None), (Some(NodeId(2)), Some(VoteRefusal::AlreadyVoted { to: NodeId(2) }))] {
        let mut core = node(3, &[], HardState { term: Term(2), vote }, Options::default());
        assert_eq!(answer_to_three(&mut core, NOW, true, Term(2)), Some(refused), "it has voted for {vote:?}");
    }
    let (mut rival, _) = in_role(Role::Candidate, 3, Options::default());
    let term = rival.term();
    let refused = Some(VoteRefusal::AlreadyVoted { to: NodeId(1) });
    assert_eq!(answer_to_three(&mut rival, NOW, false, term), Some(refused));
    assert_eq!(rival.role(), Role::Candidate, "another candidate of its term is no reason to give up");
}

/// §5.2: the election of a term is over when a node knows its leader, whether or not it voted for it.
#[test]
fn no_other_node_gets_a_vote_in_a_term_that_has_a_leader() {
    let refused = Some(VoteRefusal::LeaderKnown { leader: NodeId(2) });
    assert_eq!(answer_to_three(&mut follower(Options::default()), NOW, false, Term(2)), Some(refused));
}

/// R7, R19: a node that promises its vote for the next term may be in that term already.
#[test]
fn a_refusal_from_a_later_term_ends_a_campaign_and_a_promise_does_not() {
    let rows = [(None, Role::PreCandidate, Term(2)), (Some(VoteRefusal::StaleTerm), Role::Follower, Term(3))];
    for (refused, role, term) in rows {
        let (mut core, nonce) = in_role(Role::PreCandidate, 5, Options::default());
        let reply = VoteReply { pre: true, asked: Term(3), nonce, refused };
        deliver(&mut core, NOW, 2, Term(3), Message::VoteReply(reply));
        assert_eq!((core.role(), core.term()), (role, term), "{refused:?}");
    }
}

/// R6: a node that stops reports this once. Then it sends nothing and accepts nothing.
#[test]
fn a_stopped_node_reports_its_fault_once() {
    let mut core = leader(Options::default());
    core.tick(core.next_deadline().expect("heartbeats are due"));
    core.persist_failed("the disk is gone".to_owned());
    let mut effects = Effects::default();
    core.take_effects(NOW, &mut effects);
    assert!(effects.fatal.is_some() && effects.send.is_empty(), "{effects:?}");
    core.take_effects(NOW, &mut effects);
    assert_eq!((effects.fatal, core.conflicts_with_leader()), (None, false));
    assert_eq!(core.propose(&[9]), Err(Refusal::Stopped));
    assert_eq!(core.read(1), Err(Refusal::Stopped));
    assert_eq!(core.transfer(NOW, None), Err(Refusal::Stopped));
}

/// R16, R21: after a start, a node with lease reads may be bound by an earlier promise. It still repeats a vote to the
/// candidate that has it already.
#[test]
fn a_node_bound_by_a_promise_only_repeats_an_earlier_vote() {
    let three = Some(NodeId(3));
    let rows = [(three, false, 2, true), (three, false, 3, false), (three, true, 2, false), (None, false, 2, false)];
    for (vote, pre, asked, given) in rows {
        let options = Options { lease_reads: true, ..Options::default() };
        let mut core = node(3, &[], HardState { term: Term(2), vote }, options);
        let refused = (!given).then_some(VoteRefusal::LeaseMayHold);
        let row = format!("vote {vote:?}, asked for term {asked}, pre {pre}");
        assert_eq!(answer_to_three(&mut core, NOW, pre, Term(asked)), Some(refused), "{row}");
    }
}

/// R59: a node that campaigns must store its own vote. While its disk has not answered for an election timeout it would
/// only disturb the others.
#[test]
fn a_node_whose_disk_hangs_does_not_campaign() {
    let written_at = |begun: fn(Time) -> Time| {
        let mut core = follower(Options::default());
        deliver(&mut core, NOW, 2, Term(2), append(LogId::new(1, 1), &[2], 1));
        let due = core.next_deadline().expect("it waits for its leader");
        let mut effects = Effects::default();
        core.take_effects(begun(due), &mut effects);
        (core, effects.write.expect("the entry is to be written").seq)
    };
    let (mut core, write) = written_at(|_| NOW);
    assert_eq!(core.next_deadline(), None);
    core.tick(NOW + 3 * TIMEOUT);
    assert_eq!(core.role(), Role::Follower);
    core.persisted(NOW + 3 * TIMEOUT, write);
    core.tick(NOW + 3 * TIMEOUT);
    assert_eq!(core.role(), Role::PreCandidate, "the disk has answered");
    let (core, _) = written_at(|due| due);
    assert!(core.next_deadline().is_some(), "the disk has had no time yet");
}

/// R132: the node keeps its turn when other nodes, too, report that the leader's process has ended.
#[test]
fn a_repeated_report_of_the_leader_s_end_changes_nothing() {
    let mut core = follower(Options::default());
    core.peer_ended(NOW, NodeId(2));
    let due = core.next_deadline();
    core.peer_ended(NOW + Duration::from_millis(1), NodeId(2));
    assert_eq!(core.next_deadline(), due);
}

pub(super) fn member(id: u64) -> Member {
    let (name, address) = (format!("n{id}"), format!("host-{id}:7000"));
    Member { id: NodeId(id), name, address, storage: StorageId(id.into()) }
}

/// R30, and the limit of reads that wait for a confirmation.
#[test]
fn a_limit_is_reached_and_not_passed() {
    let options = Options { max_uncommitted_bytes: 1_000, max_pending_reads: 2, ..Options::default() };
    let mut core = leader(options.clone());
    let noop = core.last().index;
    let mut idle = core.clone();
    all_acknowledge(&mut idle, noop);
    idle.propose(&[2_000]).expect("an entry of any length is taken when nothing waits");
    core.propose(&[1_000 - NOOP_LENGTH_BYTES]).expect("it fits beside the no-op");
    assert_eq!(core.propose(&[1]), Err(Refusal::TooManyUncommitted { bytes: 1_000, limit_bytes: 1_000 }));
    for mut core in [leader(options.clone()), follower(options.clone())] {
        (1..=3).for_each(|ticket| core.read(ticket).expect("it knows the leader"));
        let mut effects = Effects::default();
        core.take_effects(NOW, &mut effects);
        let refused = ReadOutcome::Failed { ticket: 3, reason: ReadFailure::TooManyReads };
        assert_eq!(effects.reads, [refused], "{}", core.role());
    }
    for mut core in [leader(options.clone()), follower(options.clone())] {
        let last = core.last().index;
        all_acknowledge(&mut core, last);
        core.read(1).expect("it knows the leader");
        settle(&mut core, NOW);
        (2..=3).for_each(|ticket| core.read(ticket).expect("it knows the leader"));
        let mut effects = Effects::default();
        core.take_effects(NOW, &mut effects);
        let refused = ReadOutcome::Failed { ticket: 3, reason: ReadFailure::TooManyReads };
        assert_eq!(effects.reads, [refused], "{}, when the first read is on its way", core.role());
    }
    let mut core = leader(options);
    let term = core.term();
    let mut refused = Vec::new();
    for request in 1..=3 {
        let sent = hear(&mut core, 2, term, Message::ReadIndex(ReadIndex { request }));
        refused.extend(sent.into_iter().filter_map(|sent| match sent.message {
            Message::ReadIndexReply(reply) => Some(reply),
            _ => None,
        }));
    }
    assert_eq!(refused, [ReadIndexReply { request: 3, index: None }], "followers ask within the same limit");
}

/// R131: options take effect at once, and what they do not touch stays as it was.
#[test]
fn new_options_move_only_the_deadlines_that_they_change() {
    let mut core = follower(Options::default());
    let due = core.next_deadline();
    core.set_options(NOW, Options { max_append_bytes: 9, ..Options::default() });
    assert_eq!(core.next_deadline(), due);
    core.set_options(NOW, Options { election_timeout: 10 * TIMEOUT, ..Options::default() });
    assert!(core.next_deadline() >= Some(NOW + 10 * TIMEOUT));
    let mut core = leader(Options::default());
    let interval = Duration::from_millis(10);
    core.set_options(NOW, Options { heartbeat_interval: interval, ..Options::default() });
    assert_eq!(core.next_deadline(), Some(NOW + interval));
    core.set_options(NOW, Options::default());
    assert_eq!(core.next_deadline(), Some(NOW + interval), "what was promised to the followers is kept");
}

/// R22, R131: an idle leader sends heartbeats seldom, so the last answers may be older than the new timeout.
#[test]
fn a_shorter_election_timeout_gives_the_peers_of_an_idle_leader_time_to_answer() {
    let mut core = leader(Options::default());
    let noop = core.last().index;
    all_acknowledge(&mut core, noop);
    settle(&mut core, NOW);
    let late = NOW + TIMEOUT * 9 / 10;
    core.set_options(late, Options { election_timeout: TIMEOUT / 2, ..Options::default() });
    core.tick(late);
    assert_eq!(core.role(), Role::Leader);
    core.tick(late + TIMEOUT / 2);
    assert_eq!(core.role(), Role::Follower, "nobody has answered");
}

/// R99: a lease ends on the leader's clock before a promise ends on any follower's.
#[test]
fn a_lease_is_shorter_than_a_promise_on_the_fastest_clock() {
    for clock_drift_ppm in [0, 10_000, 100_000] {
        let options = Options { lease_reads: true, clock_drift_ppm, ..Options::default() };
        let bound = node(3, &[], HardState { term: Term(2), vote: None }, options).lease_bound();
        let on_the_fastest = bound.expect("leases are on") * (1_000_000 + clock_drift_ppm) / 1_000_000;
        assert!(on_the_fastest < TIMEOUT && on_the_fastest > TIMEOUT * 9 / 10, "{on_the_fastest:?}");
    }
    assert_eq!(follower(Options::default()).lease_bound(), None);
}

/// R99, R131: a leader whose heartbeats were never answered holds no lease, not even if the clock began less than an
/// election timeout ago.
#[test]
fn a_lease_lasts_from_an_answered_heartbeat_to_its_bound() {
    let options = Options { lease_reads: true, ..Options::default() };
    let mut core = node(3, &[], HardState { term: Term(2), vote: None }, options.clone());
    (core.promise_assumed, core.timer_started) = (Some(Time(0)), Time(0));
    let begun = Time(0) + TIMEOUT;
    elect(&mut core, begun);
    settle(&mut core, begun);
    let (noop, term, epoch) = (core.last().index, core.term(), epoch_of(&core, 2));
    let outcome = AppendOutcome::Ack { index: noop };
    deliver(&mut core, begun, 2, term, Message::AppendReply(AppendReply { epoch, outcome }));
    assert_eq!(core.commit(), noop);
    let sent = core.next_deadline().expect("heartbeats are due");
    core.tick(sent);
    let read_seq = settle(&mut core, sent).into_iter().find_map(|message| match message {
        Message::Heartbeat(beat) => Some(beat.read_seq),
        _ => None,
    });
    let read_seq = read_seq.expect("it sends heartbeats");
    let mut patient = core.clone();
    patient.set_options(sent, Options { election_timeout: 10 * TIMEOUT, ..options });
    assert_eq!([&core, &patient].map(|core| core.read_lease(sent)), [None; 2], "no follower has answered");
    let reply = HeartbeatReply { read_seq, epoch, last: noop, commit: noop };
    deliver(&mut core, sent + TIMEOUT / 2, 2, term, Message::HeartbeatReply(reply));
    let end = sent + core.lease_bound().expect("leases are on");
    assert_eq!([Time(end.0 - 1), end].map(|now| core.read_lease(now)), [Some(noop), None]);
}

/// R21: a node that has started does not know what it had promised.
#[test]
fn an_earlier_promise_binds_for_one_election_timeout_after_the_start() {
    for (now, is_bound_by_promise) in [(Time((NOW + TIMEOUT).0 - 1), true), (NOW + TIMEOUT, false)] {
        let options = Options { lease_reads: true, ..Options::default() };
        let mut core = node(3, &[], HardState { term: Term(2), vote: None }, options);
        let refused = is_bound_by_promise.then_some(VoteRefusal::LeaseMayHold);
        assert_eq!(answer_to_three(&mut core, now, true, Term(3)), Some(refused), "at {now:?}");
        core.campaign(now);
        assert_eq!(core.role() == Role::Follower, is_bound_by_promise, "at {now:?}");
    }
}

/// What the status of a node says about elections.
#[test]
fn a_node_reports_how_long_it_waits_and_how_often_it_has_campaigned() {
    let mut core = follower(Options::default());
    assert_eq!(core.randomized_election_timeout().map(|wait| NOW + wait), core.next_deadline());
    assert_eq!((core.id(), core.elections_started()), (NodeId(1), 0));
    elect(&mut core, NOW);
    assert_eq!(
        (core.randomized_election_timeout(), core.elections_started()),
        (None, 1),
        "asking first is a part of the campaign"
    );
    let mut core = follower(Options { pre_vote: false, ..Options::default() });
    core.campaign(NOW);
    core.campaign(NOW);
    assert_eq!(core.elections_started(), 2);
}

/// Most of what an idle cluster costs is heartbeats, so they come seldom while every follower has everything and knows
/// it, and soon again when there is something to notice.
#[test]
fn heartbeats_are_rare_only_while_the_cluster_is_idle() {
    type Happens = fn(&mut Core, Time);
    let rows: [(&str, Happens, u64); 5] = [
        ("nothing", |_, _| (), 250),
        (
            "an entry is committed, which the followers hear next",
            |core, now| {
                let entry = core.propose(&[9]).expect("it leads").index;
                [2, 3].into_iter().for_each(|id| acknowledge(core, now, id, entry));
            },
            110,
        ),
        (
            "a follower lacks an entry",
            |core, now| {
                let entry = core.propose(&[9]).expect("it leads").index;
                acknowledge(core, now, 2, entry);
            },
            110,
        ),
        ("a read waits for an answer", |core, _| core.read(1).expect("it leads"), 110),
        (
            "it hands over",
            |core, now| {
                core.transfer(now, Some(NodeId(2))).expect("it is a voter");
            },
            110,
        ),
    ];
    let after = |millis| NOW + Duration::from_millis(millis);
    let idle_heartbeat_interval = Duration::from_millis(200);
    for (what, happens, next) in rows {
        let mut core = leader(Options { idle_heartbeat_interval, ..Options::default() });
        let noop = core.last().index;
        all_acknowledge(&mut core, noop);
        core.tick(after(50));
        settle(&mut core, after(50));
        for id in [2, 3] {
            assert_eq!(core.next_deadline(), Some(after(100)), "n{id} has not answered");
            let reply = HeartbeatReply { read_seq: 0, epoch: epoch_of(&core, id), last: noop, commit: noop };
            let term = core.term();
            deliver(&mut core, after(51), id, term, Message::HeartbeatReply(reply));
        }
        happens(&mut core, after(60));
        settle(&mut core, after(60));
        assert_eq!(core.next_deadline(), Some(after(next)), "{what}");
        core.tick(after(next));
        assert_eq!(core.next_deadline(), Some(after(next + 50)), "{what}: no follower has answered that heartbeat");
    }
}

/// R39: a lost append has to be noticed at the usual pace, even if the next heartbeat was to come late.
#[test]
fn an_idle_leader_brings_its_next_heartbeat_forward() {
    let after = |millis| NOW + Duration::from_millis(millis);
    let mut core = leader(Options { idle_heartbeat_interval: Duration::from_millis(200), ..Options::default() });
    let (noop, term) = (core.last().index, core.term());
    all_acknowledge(&mut core, noop);
    for millis in [50, 100, 300] {
        core.tick(after(millis));
        settle(&mut core, after(millis));
        for id in [2, 3] {
            let reply = HeartbeatReply { read_seq: 0, epoch: epoch_of(&core, id), last: noop, commit: noop };
            deliver(&mut core, after(millis), id, term, Message::HeartbeatReply(reply));
        }
    }
    assert_eq!(core.next_deadline(), Some(after(500)), "its followers answer each heartbeat");
    for (now, due) in [(400, 450), (480, 500)] {
        let mut core = core.clone();
        core.propose(&[9]).expect("it leads");
        settle(&mut core, after(now));
        assert_eq!(core.next_deadline(), Some(after(due)), "an entry is written after {now} ms");
    }
}

/// R20, R22: where quorums are not checked, silence ends no leadership, and a leader that is heard keeps no other node
/// from being elected.
#[test]
fn without_the_check_of_quorums_only_another_leader_ends_a_leadership() {
    let options = Options { check_quorum: false, ..Options::default() };
    let mut core = leader(options.clone());
    let late = NOW + 10 * TIMEOUT;
    core.tick(late);
    assert_eq!(core.role(), Role::Leader);
    assert!(core.next_deadline() > Some(late));
    assert_eq!(answer_to_three(&mut follower(options), NOW, true, Term(3)), Some(None));
}

/// R39, R40: an empty append costs a message and its answer, so it goes only to a follower that needs one.
#[test]
fn an_answer_to_a_heartbeat_brings_an_append_to_a_follower_that_is_behind() {
    let noop = leader(Options::default()).last().index;
    for (last, commit, appends) in [(noop, noop, 0), (noop, Index(1), 1), (Index(1), Index(1), 1)] {
        let mut core = leader(Options::default());
        all_acknowledge(&mut core, noop);
        core.tick(core.next_deadline().expect("heartbeats are due"));
        settle(&mut core, NOW);
        let (term, epoch) = (core.term(), epoch_of(&core, 2));
        let reply = HeartbeatReply { read_seq: 0, epoch, last, commit };
        let sent = hear(&mut core, 2, term, Message::HeartbeatReply(reply));
        assert_eq!(sent.len(), appends, "the follower has {last} and knows of {commit}: {sent:?}");
    }
}

/// R34, R37: answers may overtake each other. An old refusal would lead the leader back to where the logs are known to
/// differ.
#[test]
fn only_the_refusal_of_the_append_under_way_moves_a_probe() {
    let mut core = node(3, &[2, 2, 2], HardState { term: Term(2), vote: None }, Options::default());
    elect(&mut core, NOW);
    let term = core.term();
    let next_after = |core: &mut Core, rejected: u64, hint: LogId| {
        let outcome = AppendOutcome::Reject { rejected: Index(rejected), hint };
        let epoch = epoch_of(core, 2);
        hear(core, 2, term, Message::AppendReply(AppendReply { epoch, outcome }));
        core.peers().next().expect("n2 is tracked").next.0
    };
    assert_eq!(next_after(&mut core, 4, LogId::new(3, 2)), 4);
    assert_eq!(next_after(&mut core, 4, LogId::new(1, 1)), 4, "the same append is refused once more");
    assert_eq!(next_after(&mut core, 3, LogId::new(1, 1)), 2);
}

/// R93: a leader that is alone holds its lease for ever, but may answer only once its own term has a commit.
#[test]
fn a_lease_needs_a_commit_of_the_term_and_a_sound_disk() {
    let options = Options { lease_reads: true, ..Options::default() };
    let mut core = node(1, &[], HardState { term: Term(2), vote: None }, options);
    let now = NOW + TIMEOUT;
    core.campaign(now);
    let mut effects = Effects::default();
    core.take_effects(now, &mut effects);
    core.persisted(now, effects.write.expect("its vote is to be written").seq);
    assert_eq!((core.role(), core.read_lease(now)), (Role::Leader, None));
    settle(&mut core, now);
    assert_eq!(core.read_lease(now), Some(core.last().index));
    core.persist_failed("the disk is gone".to_owned());
    assert_eq!(core.read_lease(now), None);
}

/// R6: an index near the end of its type would overflow sums, or stop the leader with an acknowledgement that no node
/// can have sent.
#[test]
fn a_number_that_no_cluster_reaches_is_dropped_whatever_names_it() {
    let absurd = LogId { index: Index(NUMBER_MAX + 1), term: Term(NUMBER_MAX + 1) };
    let (index, term) = (absurd.index, absurd.term);
    let sound = leader(Options::default());
    let (config, last) = (sound.config().clone(), sound.last());
    let reply = |outcome| Message::AppendReply(AppendReply { epoch: 1, outcome });
    let meta = |last| SnapshotMeta {
        last,
        config: config.clone(),
        config_index: Index(1),
        size_bytes: 9,
        digest: 0,
        link: 0,
        log_bytes: 9,
    };
    let snapshot = meta(last).id();
    let messages = [
        Message::Vote(VoteRequest { pre: true, asked: term, last, force: false, nonce: 1 }),
        Message::Vote(VoteRequest { pre: true, asked: last.term, last: absurd, force: false, nonce: 1 }),
        Message::VoteReply(VoteReply { pre: true, asked: term, nonce: 1, refused: None }),
        append(LogId { index, ..last }, &[], 1),
        append(last, &[], index.0),
        reply(AppendOutcome::Ack { index }),
        reply(AppendOutcome::Reject { rejected: index, hint: last }),
        reply(AppendOutcome::Reject { rejected: last.index, hint: absurd }),
        Message::EntriesLostReply(EntriesLostReply { incarnation: 0, end: index }),
        Message::Snapshot(Snapshot { meta: meta(LogId { index, ..last }), offset: 0, length: 9, epoch: 1 }),
        Message::SnapshotReply(SnapshotReply {
            snapshot,
            offset: 0,
            epoch: 1,
            outcome: SnapshotOutcome::Installed { index },
        }),
    ];
    for message in messages {
        let mut core = sound.clone();
        let text = message.to_string();
        deliver(&mut core, NOW, 2, last.term, message);
        let mut effects = Effects::default();
        core.take_effects(NOW, &mut effects);
        let reason = "it names an impossible term or index";
        assert!(
            effects.events.contains(&Event::MessageDropped { from: NodeId(2), reason: reason.into() }),
            "{text}: {:?}",
            effects.events
        );
    }
    let sent = hear(&mut follower(Options::default()), 2, Term(2), append(LogId::new(1, 1), &[], NUMBER_MAX));
    assert_eq!(sent.len(), 1, "the largest possible number is taken");
}

/// R23: the reply of a later term tells a node that it is behind, whatever it has sent as the leader of its own term.
#[test]
fn a_sender_in_an_earlier_term_learns_the_later_one() {
    let base = LogId::new(1, 1);
    let config = leader(Options::default()).config().clone();
    let meta =
        SnapshotMeta { last: base, config, config_index: Index(1), size_bytes: 9, digest: 0, link: 0, log_bytes: 9 };
    let messages = [
        append(base, &[], 1),
        Message::Heartbeat(Heartbeat { commit: Index(1), read_seq: 0, epoch: 1, timeout_now_cancelled: 0 }),
        Message::ReadIndex(ReadIndex { request: 1 }),
        Message::Snapshot(Snapshot { meta, offset: 0, length: 9, epoch: 1 }),
    ];
    for message in messages {
        let text = message.to_string();
        let sent = hear(&mut follower(Options::default()), 3, Term(1), message);
        assert_eq!(sent.iter().map(|sent| (sent.to, sent.term)).collect::<Vec<_>>(), [(NodeId(3), Term(2))], "{text}");
    }
}

/// R97: the answer may be of the earlier term, even if the same node leads again.
#[test]
fn a_read_that_waits_for_the_leader_fails_with_its_term() {
    let mut core = follower(Options::default());
    core.read(1).expect("it knows a leader");
    settle(&mut core, NOW);
    assert_eq!(core.next_deadline(), Some(NOW + TIMEOUT), "then the answer counts as lost");
    deliver(&mut core, NOW, 2, Term(3), append(LogId::new(1, 1), &[], 1));
    let mut effects = Effects::default();
    core.take_effects(NOW, &mut effects);
    assert_eq!(effects.reads, [ReadOutcome::Failed { ticket: 1, reason: ReadFailure::TermChanged }]);
    let mut alone = node(3, &[], HardState { term: Term(2), vote: None }, Options::default());
    assert_eq!(alone.read(1), Err(Refusal::NotLeader { leader: None }));
}

/// R6, R91: what no sound sender can have built is dropped before it changes anything.
#[test]
fn a_message_that_contradicts_itself_or_is_not_for_this_node_is_dropped() {
    let (last, size_bytes) = (LogId::new(5, 2), 100);
    let config = leader(Options::default()).config().clone();
    let meta = SnapshotMeta { last, config, config_index: Index(5), size_bytes, digest: 0, link: 0, log_bytes: 9 };
    let chunk = |spoil: fn(&mut Snapshot)| {
        let mut chunk = Snapshot { meta: meta.clone(), offset: 60, length: 40, epoch: 1 };
        spoil(&mut chunk);
        (2, 1, Message::Snapshot(chunk))
    };
    let base = LogId::new(1, 1);
    let rows = [
        (chunk(|_| ()), false),
        (chunk(|chunk| chunk.meta.last.term = Term(3)), true),
        (chunk(|chunk| chunk.meta.config_index = Index(0)), true),
        (chunk(|chunk| chunk.meta.config_index = Index(6)), true),
        (chunk(|chunk| chunk.length = 0), true),
        (chunk(|chunk| chunk.length = 41), true),
        (chunk(|chunk| chunk.meta.log_bytes = u64::MAX), true),
        ((2, 1, append(base, &[1, 2], 1)), false),
        ((2, 1, append(base, &[2, 1], 1)), true),
        ((2, 1, append(base, &[3], 1)), true),
        ((2, 3, append(base, &[], 1)), true),
        ((1, 1, append(base, &[], 1)), true),
    ];
    for ((from, to, message), is_dropped) in rows {
        let mut core = follower(Options::default());
        let text = format!("from n{from} to n{to}: {message}");
        let (from, to) = (NodeId(from), NodeId(to));
        core.receive(NOW, Envelope { from, to, to_storage: StorageId(0), term: Term(2), message });
        let mut effects = Effects::default();
        core.take_effects(NOW, &mut effects);
        let dropped = effects.events.iter().any(|event| matches!(event, Event::MessageDropped { .. }));
        assert_eq!((dropped, core.fault()), (is_dropped, None), "{text}");
    }
}

/// R125: a leader that is asked to hand over without a named target chooses a follower that can take over at once.
#[test]
fn leadership_is_offered_to_a_voter_that_has_what_it_needs() {
    type Hinders = fn(&mut Progress);
    let rows: [(&str, Hinders, u64); 9] = [
        ("nothing", |_| (), 2),
        ("it is slow to answer", |peer| peer.contact = Some(Time(NOW.0 - 250_000_000)), 3),
        ("it is not heard", |peer| (peer.contact, peer.counted_since) = (None, Time(0)), 3),
        ("it gets a snapshot", |peer| peer.state = PeerState::Snapshot, 3),
        ("it may have lost entries", |peer| peer.is_doubted = true, 3),
        ("it is refilled", |peer| peer.refill_to = Some(Index(1)), 3),
        ("it recovers", |peer| peer.recovery = Some((7, Index(9))), 3),
        ("its log is shorter", |peer| peer.match_index = Index(1), 3),
        ("it is being probed", |peer| peer.state = PeerState::Probe, 3),
    ];
    for (what, hinders, target) in rows {
        let mut core = leader(Options::default());
        let noop = core.last().index;
        all_acknowledge(&mut core, noop);
        hinders(core.peer_mut(NodeId(2)).expect("it is tracked"));
        assert_eq!(core.transfer(NOW, None), Ok(NodeId(target)), "{what}");
    }
}

/// R64, R104: the leader may not know yet that its target has lost entries.
#[test]
fn a_recovering_node_ignores_timeout_now() {
    let mut core = follower(Options::default());
    core.begin_recovering();
    let last = core.last();
    deliver(&mut core, NOW, 2, Term(2), Message::TimeoutNow(TimeoutNow { last, order: 1 }));
    assert_eq!(core.role(), Role::Follower);
}

/// R22: only a new voter gets time to answer. Otherwise a leader that is cut off could stay for as long as it is asked
/// for changes.
#[test]
fn a_change_of_members_gives_a_leader_no_more_time_without_its_quorum() {
    let mut core = leader(Options::default());
    let noop = core.last().index;
    all_acknowledge(&mut core, noop);
    let late = NOW + TIMEOUT / 2;
    core.change(late, Change::AddLearner { member: member(4), goal: Goal::Learner, invitation: None }, None)
        .expect("it may");
    settle(&mut core, late);
    core.tick(NOW + TIMEOUT);
    assert_eq!(core.role(), Role::Follower);
}

/// R118: another start of a node's directory may have acknowledged entries that this one lacks. Only a leader certainly
/// has all that were acknowledged.
#[test]
fn a_node_that_learns_of_a_copy_recovers_unless_it_leads() {
    for role in [Role::Follower, Role::PreCandidate, Role::Candidate, Role::Leader] {
        let (mut core, _) = in_role(role, 3, Options::default());
        core.note_own_copy(NOW);
        let expected = if role == Role::Leader { (false, Role::Leader) } else { (true, Role::Follower) };
        assert_eq!((core.is_recovering(), core.role()), expected, "as {role}");
    }
}

/// R6: no node can have come so far by elections, but a forged message may name the highest term.
#[test]
fn a_node_in_the_highest_term_does_not_campaign() {
    let mut core = follower(Options::default());
    deliver(&mut core, NOW, 3, Term::MAX, Message::ReadIndex(ReadIndex { request: 1 }));
    core.campaign(NOW);
    core.tick(NOW + 2 * TIMEOUT);
    assert_eq!((core.role(), core.term(), core.next_deadline()), (Role::Follower, Term::MAX, None));
}

/// I2, R33: a leader never replaces its own entries, committed ones or the first configuration.
#[test]
fn an_entry_that_contradicts_what_cannot_change_is_fatal() {
    let hard_state = HardState { term: Term(4), vote: None };
    for (first, second, fatal) in [(&[3, 4], &[4, 4], true), (&[3, 4], &[3, 4], false)] {
        let mut core = node(3, &[], hard_state, Options::default());
        hear(&mut core, 2, Term(4), append(LogId::new(1, 1), first, 1));
        deliver(&mut core, NOW, 2, Term(4), append(LogId::new(1, 1), second, 1));
        assert_eq!(
            (core.fault().is_some(), core.conflicts_with_leader()),
            (fatal, fatal),
            "{second:?} after {first:?}"
        );
    }
    // An append may end after the commit index, at it, or before it.
    let fatal = [&[2, 3, 3][..], &[2, 3], &[3]].map(|entries| (entries, true));
    let harmless = [&[2, 2, 3][..], &[2, 2], &[2]].map(|entries| (entries, false));
    for (entries, fatal) in fatal.into_iter().chain(harmless) {
        let mut core = node(3, &[2, 2, 2], hard_state, Options::default());
        hear(&mut core, 2, Term(4), append(LogId::new(3, 2), &[], 3));
        deliver(&mut core, NOW, 2, Term(4), append(LogId::new(1, 1), entries, 3));
        assert_eq!((core.fault().is_some(), core.conflicts_with_leader()), (fatal, fatal), "{entries:?}");
    }
    let mut core = node(3, &[], hard_state, Options::default());
    core.commit = Index(0);
    deliver(&mut core, NOW, 2, Term(4), append(LogId::ZERO, &[2], 0));
    assert!(core.fault().is_some(), "the cluster would have no members");
}
