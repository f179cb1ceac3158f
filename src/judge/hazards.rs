//! Plans that are each made for one hazard. They find the common mistakes with the simplest stories.

use raftctl_simulator::sim::rng::SeededRng;

use super::clients::{KEYS, Op};
use super::features::{MEMBERS, READS, RETRIES, SNAPSHOTS};
use super::plan::Fate::{Again, Echo, Late, Lost, Outdated};
use super::plan::MessageKind::{Acknowledgement, Entries, Refusal, Vote, VoteRequest};
use super::plan::PlanStep::{
    Add, Ask, AskAgain, AwaitAnswers, AwaitLeader, AwaitVote, Catch, Crash, CrashAll, CutOff, CutOffMinority,
    GoOnWithout, Heal, Hurry, LoseAnswer, Remove, Restart, Start, Storm, Tie, Wait,
};
use super::plan::Who::{Follower, Isolated, Leader, Voter};
use super::plan::{GET, LOG_MAX, Minority, PUT, PlanStep, Successor};

pub(super) type NodesAndSteps = (usize, Vec<PlanStep>);

/// The plans of a level, one for each of its first seeds.
pub(super) fn of(level: usize, rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    match level {
        1 => quiet(rng),
        2 => writes(rng),
        3 => messages(rng),
        4 => crashes(rng),
        5 => cuts(rng),
        6 => second_terms(rng),
        RETRIES => repeats(),
        SNAPSHOTS => snapshots(rng),
        READS => reads(rng),
        MEMBERS => changes(rng),
        _ => Vec::new(),
    }
}

pub(super) fn some_of(rng: &mut SeededRng, nodes: usize, count: usize) -> Vec<usize> {
    let mut all: Vec<usize> = (0..nodes).collect();
    rng.shuffle(&mut all);
    all.truncate(count);
    all
}

/// Elections in which one node asks for votes, and elections in which several ask at once.
fn quiet(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    vec![(3, vec![]), (3, vec![Tie(some_of(rng, 3, 2))]), (5, vec![Tie(some_of(rng, 5, 5))]), (5, vec![])]
}

fn writes(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let wait = Wait(rng.between(0, 60));
    vec![
        (3, vec![AwaitLeader, Ask(Leader, PUT), AwaitAnswers, Ask(Leader, GET)]),
        (3, vec![AwaitLeader, Ask(Follower, PUT), Ask(Leader, PUT), Ask(Leader, PUT), wait, Ask(Leader, GET)]),
        (5, vec![AwaitLeader, Ask(Leader, PUT), Ask(Leader, PUT), Ask(Leader, PUT), AwaitAnswers, Ask(Leader, GET)]),
    ]
}

fn messages(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let late = rng.between(60, 200);
    let catch = |kind, count, fate| Catch { kind, count, fate };
    vec![
        // Votes arrive when their term is over.
        (3, vec![catch(Vote, 2, Outdated(1)), AwaitLeader]),
        // Two nodes ask for votes at once, and the requests of one arrive when the other leads already.
        (3, vec![Tie(some_of(rng, 3, 2)), catch(VoteRequest, 2, Late(rng.between(12, 40))), AwaitLeader, Wait(60)]),
        // One vote arrives twice, the others never.
        (5, vec![catch(Vote, 1, Again(1)), catch(Vote, 3, Lost), AwaitLeader]),
        // Entries arrive again when the log has grown.
        (
            3,
            vec![
                AwaitLeader,
                catch(Entries, 2, Again(late)),
                Ask(Leader, PUT),
                AwaitAnswers,
                Ask(Leader, PUT),
                Wait(250),
            ],
        ),
        // The answers to the first entry arrive after those to the second one.
        (
            3,
            vec![
                AwaitLeader,
                catch(Acknowledgement, 2, Late(late)),
                Ask(Leader, PUT),
                Wait(20),
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
        (
            3,
            vec![
                Storm { percent: 30, ms: 1_500 },
                AwaitLeader,
                Ask(Leader, PUT),
                Wait(100),
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
    ]
}

fn crashes(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    vec![
        // A majority is enough, to elect and to commit.
        (3, vec![AwaitLeader, GoOnWithout(Minority::Down)]),
        (5, vec![AwaitLeader, Ask(Leader, PUT), AwaitAnswers, GoOnWithout(Minority::Down)]),
        // Two nodes ask for votes at once, and the third one restarts between their requests.
        (3, vec![Tie(some_of(rng, 3, 2)), AwaitVote, Restart(Voter), AwaitLeader]),
        (
            3,
            vec![
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
                CrashAll,
                Start,
                AwaitLeader,
                Ask(Leader, GET),
                AwaitAnswers,
            ],
        ),
        // A follower misses writes. Then the leader crashes, and another node replaces it.
        (
            3,
            vec![
                AwaitLeader,
                Crash(Follower),
                Ask(Leader, PUT),
                Ask(Leader, PUT),
                AwaitAnswers,
                Crash(Leader),
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
        (3, vec![AwaitLeader, Ask(Leader, PUT), Crash(Leader), AwaitLeader, Ask(Leader, PUT), AwaitAnswers, Start]),
        // A new leader goes back in the log of a follower that was down. The follower's first refusal arrives again when
        // it has everything, and without the former leader its copy is needed.
        (
            3,
            vec![
                AwaitLeader,
                Crash(Follower),
                Ask(Leader, PUT),
                Ask(Leader, PUT),
                AwaitAnswers,
                Catch { kind: Refusal, count: 1, fate: Again(90) },
                Crash(Leader),
                AwaitLeader,
                Wait(200),
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
    ]
}

fn cuts(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let wait = Wait(rng.between(80, 160));
    let mut cases = lone_leaders(&wait);
    cases.extend(returns(&wait));
    cases
}

/// Leaders that are cut off, and still take writes.
fn lone_leaders(wait: &PlanStep) -> Vec<NodesAndSteps> {
    vec![
        // Figure 8: leaders take turns, each with an entry that only it has.
        (
            3,
            vec![
                AwaitLeader,
                CutOff(Leader),
                Ask(Isolated, PUT),
                AwaitLeader,
                CutOff(Leader),
                Ask(Isolated, PUT),
                AwaitLeader,
                wait.clone(),
                CutOff(Leader),
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
        // A leader that is cut off has more entries than the others, but of an older term.
        (
            3,
            vec![
                AwaitLeader,
                CutOff(Leader),
                Ask(Isolated, PUT),
                Ask(Isolated, PUT),
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
                wait.clone(),
                CutOff(Leader),
                AwaitLeader,
            ],
        ),
    ]
}

/// Nodes that come back after others have changed something.
fn returns(wait: &PlanStep) -> Vec<NodesAndSteps> {
    vec![
        // The node that is behind is the first to ask for votes.
        (
            3,
            vec![
                AwaitLeader,
                Hurry(Follower),
                CutOff(Follower),
                Ask(Leader, PUT),
                AwaitAnswers,
                wait.clone(),
                CutOff(Leader),
                AwaitLeader,
            ],
        ),
        (3, vec![AwaitLeader, Hurry(Follower), CutOff(Follower), Ask(Leader, PUT), AwaitAnswers, Wait(400), Heal]),
        // A client reads from a leader that is cut off, after others have changed the key.
        (
            3,
            vec![
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
                CutOff(Leader),
                AwaitLeader,
                Ask(Leader, PUT),
                AwaitAnswers,
                Ask(Isolated, GET),
                wait.clone(),
            ],
        ),
        // A leader that was cut off comes back with an entry that no other node has.
        (
            3,
            vec![
                AwaitLeader,
                CutOff(Leader),
                Ask(Isolated, PUT),
                AwaitLeader,
                Heal,
                Wait(120),
                Ask(Leader, PUT),
                AwaitAnswers,
            ],
        ),
    ]
}

/// A leader is cut off together with a follower, which stores entries that no other node has. Another leader replaces
/// it, and then the first one leads again: what it knew of its followers in its first term is no longer true.
fn second_terms(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let mut case = |is_heard_again: bool| {
        let mut steps = vec![AwaitLeader, CutOffMinority(Leader)];
        if is_heard_again {
            steps.push(Catch { kind: Acknowledgement, count: 8, fate: Echo(2) });
        }
        for _ in 0..rng.between(2, 4) {
            steps.extend([Ask(Isolated, PUT), Wait(15)]);
        }
        steps.extend([Hurry(Isolated), AwaitLeader, Ask(Leader, PUT), AwaitAnswers, Heal, Wait(200), Crash(Leader)]);
        // A reply of that follower in the new term could correct the leader, so the cut keeps most nodes away.
        let (pause, leader) = if is_heard_again { (Wait(28), Leader) } else { (CutOffMinority(Leader), Isolated) };
        steps.extend([AwaitLeader, pause]);
        steps.push(Catch { kind: Entries, count: rng.between(1, 3) as usize, fate: Lost });
        steps.extend([Ask(leader, PUT), Ask(leader, PUT), Wait(250)]);
        (5, steps)
    };
    [false, true, false, true, false, true].map(&mut case).into()
}

/// A write is applied and its answer lost, another client writes, and then the first write comes again. It must not
/// take effect twice, whether the same node leads or another one.
fn repeats() -> Vec<NodesAndSteps> {
    let between = [vec![], vec![Crash(Leader), AwaitLeader], vec![CutOff(Leader), AwaitLeader]];
    let case = |between: Vec<PlanStep>| {
        let first = [AwaitLeader, LoseAnswer, Ask(Leader, PUT), AwaitAnswers];
        let then = [Ask(Leader, PUT), AwaitAnswers, AskAgain(Leader), AwaitAnswers, Ask(Leader, GET), AwaitAnswers];
        (3, first.into_iter().chain(between).chain(then).collect())
    };
    between.map(case).into()
}

/// Writes the second key once, and then the first key until only a snapshot still has the write to the second one.
fn fill(writes: u64) -> impl Iterator<Item = PlanStep> {
    (0..writes).flat_map(|at| [Ask(Leader, if at == 0 { Op::Put(KEYS[1]) } else { PUT }), AwaitAnswers])
}

/// Nodes need what is not in the log any more: after a restart, or because they were away.
fn snapshots(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let writes = rng.between(LOG_MAX + 2, 3 * LOG_MAX);
    let read = [Ask(Leader, PUT), Ask(Leader, GET), Ask(Leader, Op::Get(KEYS[1])), AwaitAnswers];
    let case = |first: Vec<PlanStep>, then: Vec<PlanStep>| {
        let steps = [AwaitLeader].into_iter().chain(first).chain(fill(writes)).chain(then).chain(read.clone());
        (3, steps.collect())
    };
    vec![
        case(vec![], vec![CrashAll, Start, AwaitLeader]),
        // A node was cut off, and then it leads.
        case(vec![CutOff(Follower)], vec![Heal, Wait(300), Hurry(Follower), Crash(Leader), AwaitLeader]),
        case(vec![Crash(Follower)], vec![Start, Wait(300), Crash(Leader), AwaitLeader]),
        // The snapshot arrives again, when the log has grown.
        case(
            vec![CutOff(Follower)],
            vec![
                Catch { kind: Entries, count: 2, fate: Again(rng.between(120, 200)) },
                Heal,
                Wait(60),
                Ask(Leader, PUT),
                AwaitAnswers,
                Wait(200),
            ],
        ),
        // A leader that is cut off has more entries of its own than the snapshot covers.
        case(
            [vec![CutOff(Leader)], vec![Ask(Isolated, PUT); 4 * LOG_MAX as usize], vec![AwaitLeader]].concat(),
            vec![Heal, Wait(200)],
        ),
    ]
}

/// Reads at nodes that no longer lead, or do not know yet which entries of earlier terms are committed.
fn reads(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let wait = Wait(rng.between(0, 120));
    let written = [AwaitLeader, Ask(Leader, PUT), AwaitAnswers];
    let case = |then: Vec<PlanStep>| (3, written.iter().cloned().chain(then).chain([AwaitAnswers]).collect());
    vec![
        case(vec![Ask(Leader, GET)]),
        case(vec![CutOff(Leader), AwaitLeader, Ask(Leader, PUT), AwaitAnswers, Ask(Isolated, GET), wait.clone()]),
        case(vec![Crash(Leader), AwaitLeader, Ask(Leader, GET)]),
        // The newest write is committed, and the next leader does not know that yet.
        case(vec![Ask(Leader, PUT), Wait(11), Crash(Leader), AwaitLeader, Ask(Leader, GET), wait.clone()]),
        // A leader that is cut off gets a read, and then answers that its followers sent before that. They do not
        // confirm that it still leads.
        case(vec![
            Catch { kind: Acknowledgement, count: 4, fate: Late(rng.between(100, 300)) },
            Ask(Leader, PUT),
            Wait(20),
            CutOff(Leader),
            AwaitLeader,
            Ask(Leader, PUT),
            AwaitAnswers,
            Ask(Isolated, GET),
            Heal,
        ]),
    ]
}

/// Changes of the members: majorities of a new size, and changes that overlap with another one or with an election.
fn changes(rng: &mut SeededRng) -> Vec<NodesAndSteps> {
    let wait = Wait(rng.between(0, 80));
    let grown = [AwaitLeader, Ask(Leader, PUT), AwaitAnswers, Add, AwaitAnswers];
    let case = |then: Vec<PlanStep>| (5, grown.iter().cloned().chain(then).collect());
    vec![
        case(vec![Wait(100), GoOnWithout(Minority::Down)]),
        // There are five members now, of which two are no majority any more.
        case(vec![
            Add,
            AwaitAnswers,
            CutOffMinority(Leader),
            Ask(Isolated, PUT),
            Wait(60),
            AwaitLeader,
            Ask(Leader, PUT),
        ]),
        case(vec![Remove(Leader), AwaitAnswers, AwaitLeader, Ask(Leader, PUT), AwaitAnswers]),
        case(vec![Remove(Follower), AwaitAnswers, Ask(Leader, PUT), AwaitAnswers, GoOnWithout(Minority::CutOff)]),
        // The second change is asked for before the first one is committed.
        case(vec![Catch { kind: Entries, count: 6, fate: Lost }, Add, Wait(7), Remove(Follower), AwaitAnswers]),
        // A leader appends a change that no other node receives, and the next leader makes another change.
        case(vec![
            Catch { kind: Entries, count: 4, fate: Lost },
            Add,
            CutOff(Leader),
            AwaitLeader,
            wait,
            Remove(Follower),
        ]),
        // A leader's change is overwritten, and that node is elected again.
        case(vec![
            Catch { kind: Entries, count: 3, fate: Lost },
            Remove(Follower),
            CutOff(Leader),
            AwaitLeader,
            Ask(Leader, PUT),
            AwaitAnswers,
            Heal,
            PlanStep::AwaitCopies(Leader),
            CutOff(Leader),
            PlanStep::Favour(Successor::Former),
            PlanStep::RequireLeader,
        ]),
    ]
}
