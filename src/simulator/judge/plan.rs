//! What happens in a run: a list of steps, drawn from a level and a seed.
//!
//! Steps name nodes by their role, such as "the leader", and wait for the state that they need. So a plan fits any
//! program, leads it to situations in which mistakes show, and stays valid when steps are removed. Some plans are made
//! for one hazard, the others are random.

use super::clients::{KEYS, Op};
use super::terms;
use super::terms::Pace::{Hasty, Steady};
use crate::sim::rng::SeededRng;

/// Subject of each level.
pub const LEVELS: [&str; 6] = [
    "a leader in a quiet network",
    "writes and reads in a quiet network",
    "messages that are lost, late or doubled",
    "crashes and restarts",
    "nodes that are cut off",
    "all of this with five nodes",
];

/// Further levels, which run only when the user asks for them: they need more than figure 2 of the paper.
pub const BONUS: [&str; 4] = [
    "commands that clients repeat",
    "snapshots that shorten the log",
    "reads that write nothing",
    "members that come and go",
];

pub(super) const REPEATS: usize = 7;
pub(super) const SNAPSHOTS: usize = 8;
pub(super) const READS: usize = 9;
const MEMBERS: usize = 10;

/// Maximum number of nodes of a run.
pub(super) const NODES_MAX: usize = 5;

/// Number of initial members in levels that change the members, and minimum number of members at any time.
pub(super) const MEMBERS_MIN: usize = 3;

/// Maximum number of committed entries in a log, in levels with snapshots.
const LOG_MAX: u64 = 8;

/// The subject of a level, whether it is a usual or a further one.
pub fn title(level: usize) -> &'static str {
    LEVELS.iter().chain(&BONUS).nth(level - 1).expect("callers know the levels")
}

/// Numbers of the random streams that are drawn from a seed, one for each purpose.
const PURPOSE_PLAN: u64 = 21;
const PURPOSE_TIMEOUTS: u64 = 22;
const PURPOSE_TERMS: u64 = 24;

/// One run, before it begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// From 1 on.
    pub level: usize,
    pub seed: u64,
    pub(super) nodes: usize,
    pub(super) steps: Vec<PlanStep>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PlanStep {
    /// Wait this number of milliseconds.
    Wait(u64),
    /// Wait until a node leads a majority.
    AwaitLeader,
    /// Wait until a node votes for another one.
    AwaitVote,
    /// Wait until no client waits for an answer of a node in the majority.
    AwaitAnswers,
    /// Wait until a node asks for votes, and its requests can arrive.
    AwaitCandidate,
    /// Lose all vote requests until two candidates have the same term.
    AwaitRivals,
    /// Wait until one more entry is committed.
    AwaitCommit,
    /// Wait until all nodes that this one reaches have its last entry.
    AwaitCopies(Who),
    /// Lose the vote requests of all nodes but one, until `RequireLeader` ends.
    Favour(Successor),
    /// Wait for a leader. If none comes, a connected majority must recover without the other nodes.
    RequireLeader,
    /// Deliver old messages of one kind to this node again.
    Replay(Who, MessageKind, Sent),
    /// Read the keys that this node most likely has wrong.
    ReadBack(Who),
    /// Let all clients stop waiting, so that they can ask again.
    GiveUp,
    Ask(Who, Op),
    /// Make one more node a member.
    Add,
    /// Remove this node from the members. It ends afterwards.
    Remove(Who),
    /// Lose the next answer to a write.
    LoseAnswer,
    /// Let a client without an answer send its write to this node again, with the same id.
    AskAgain(Who),
    /// Crash this node. It stays down until the next crash, or until `Start`.
    Crash(Who),
    CrashAll,
    /// Start all nodes that are down.
    Start,
    /// Crash this node, and start it again at once.
    Restart(Who),
    /// Crash this node the next time that it has stored something, before it sends any message.
    CrashStoring(Who),
    /// Cut off this node alone.
    CutOff(Who),
    /// Cut off this node together with others, as many as a minority may have.
    CutOffMinority(Who),
    /// Drop all messages of this node. It still receives those of the others.
    Silence(Who),
    /// Connect all nodes again.
    Heal,
    /// End all faults but this one. The other nodes must get a leader that answers.
    GoOnWithout(Minority),
    /// Let this node always draw the shortest election timeout.
    Hurry(Who),
    /// Let these nodes draw the same election timeout in the next term, the shortest.
    Tie(Vec<usize>),
    /// Changes the fate of the next messages of one kind.
    Catch {
        kind: MessageKind,
        count: usize,
        fate: Fate,
    },
    /// A percentage of messages is lost for a number of milliseconds.
    Storm {
        percent: u64,
        ms: u64,
    },
}

/// A node, chosen by its role when the step is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Who {
    Leader,
    /// The first follower.
    Follower,
    /// The node that is cut off.
    Isolated,
    /// The node that has voted last.
    Voter,
    /// The candidate of the newest term.
    Candidate,
    /// The node with this number, whatever its role.
    Node(usize),
}

/// The next leader, among the nodes that can win.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Successor {
    /// A node that has dropped entries or has led before, and may remember something that is no longer true.
    Former,
    /// The node with the oldest log, which overwrites the most.
    Behind,
}

/// When a message was sent, compared with the term of its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sent {
    ThisTerm,
    EarlierTerm,
}

/// A fault of nodes that are a minority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Minority {
    Down,
    CutOff,
    /// One node whose messages are lost. There is no case for a node that receives nothing: by the rules of the paper,
    /// it would ask for votes again and again, and end the term of every leader.
    Unheard,
    Slow,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageKind {
    /// A `RequestVote`.
    VoteRequest,
    Vote,
    /// With at least one entry.
    Entries,
    /// Entries that replace some of those of their receiver.
    Repair,
    Heartbeat,
    Snapshot,
    Acknowledgement,
    /// The answer of a follower that does not take the entries.
    Refusal,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Lost,
    /// It arrives this number of milliseconds later.
    Late(u64),
    /// It arrives, and again this number of milliseconds later.
    Again(u64),
    /// It arrives when the term of its receiver has grown by this number.
    Outdated(u64),
    /// It arrives, and again when the term of its receiver has grown by this number.
    Echo(u64),
}

use Fate::{Again, Echo, Late, Lost, Outdated};
use MessageKind::{Acknowledgement, Entries, Refusal, Vote, VoteRequest};
use PlanStep::{
    Add, Ask, AskAgain, AwaitAnswers, AwaitLeader, AwaitVote, Catch, Crash, CrashAll, CrashStoring, CutOff,
    CutOffMinority, GoOnWithout, Heal, Hurry, LoseAnswer, Remove, Restart, Silence, Start, Storm, Tie, Wait,
};
use Who::{Follower, Isolated, Leader, Voter};

/// Requests in plans that are made for a hazard.
pub(super) const PUT: Op = Op::Put(KEYS[0]);
pub(super) const GET: Op = Op::Get(KEYS[0]);

/// Maximum number of commands of a long run. Its cost grows with their square, because `store` has the whole log.
const COMMANDS_MAX: u64 = 40;

/// The same for the few runs that need a long log, or time for several changes of the members.
const COMMANDS_MAX_RARELY: u64 = 150;

/// The first seed with steered plans. The seeds before it find the simple mistakes, with simpler stories.
const FIRST_STEERED_SEED: u64 = 7;

impl Plan {
    /// All plans of a seed: that of [`Plan::of`], and then those that steer by the state of the nodes.
    pub fn all(level: usize, seed: u64) -> Vec<Plan> {
        let kinds = match level {
            _ if seed < FIRST_STEERED_SEED => vec![],
            1 | 2 | MEMBERS => vec![],
            3 => vec![(3, Steady)],
            5 => [[(3, Steady); 3], [(3, Hasty); 3]].concat(),
            6 => vec![(5, Steady); 5],
            READS => vec![(3, Steady), (3, Steady), (5, Steady)],
            _ => vec![(3, Steady); 2],
        };
        let mut rng = SeededRng::stream(seed, PURPOSE_TERMS + 100 * level as u64);
        let steered = kinds.into_iter().map(|(nodes, pace)| Plan {
            level,
            seed,
            nodes,
            steps: terms::steps(level, nodes, pace, &mut rng),
        });
        [Plan::of(level, seed)].into_iter().chain(steered).collect()
    }

    /// The first plan of a seed; the first seeds of a level have the plans that are made for a hazard.
    pub fn of(level: usize, seed: u64) -> Plan {
        let mut rng = SeededRng::stream(seed, PURPOSE_PLAN + 100 * level as u64);
        let hazards = match level {
            1 => quiet(&mut rng),
            2 => writes(&mut rng),
            3 => messages(&mut rng),
            4 => crashes(&mut rng),
            5 => cuts(&mut rng),
            6 => second_terms(&mut rng),
            REPEATS => repeats(),
            SNAPSHOTS => snapshots(&mut rng),
            READS => reads(&mut rng),
            _ => changes(&mut rng),
        };
        let case = usize::try_from(seed.saturating_sub(1)).ok().and_then(|at| hazards.into_iter().nth(at));
        let is_long = level >= 2 && seed.is_multiple_of(2);
        let (nodes, steps) =
            case.unwrap_or_else(|| if is_long { long_run(level, seed, &mut rng) } else { random_run(level, &mut rng) });
        Plan { level, seed, nodes, steps }
    }

    /// Whether nothing goes wrong, so that a leader that is heard has to stay.
    pub(super) fn is_quiet(&self) -> bool {
        self.level <= 2
    }

    /// Whether there are clients.
    pub(super) fn has_clients(&self) -> bool {
        self.level >= 2
    }

    /// Maximum number of committed entries in the log of a node; none in levels without snapshots.
    pub(super) fn log_max(&self) -> Option<u64> {
        (self.level == SNAPSHOTS).then_some(LOG_MAX)
    }

    /// Number of initial members; none if the members never change.
    pub(super) fn initial_members(&self) -> Option<usize> {
        (self.level == MEMBERS).then_some(MEMBERS_MIN)
    }

    /// Whether a client repeats a write with the same id.
    pub(super) fn repeats_ids(&self) -> bool {
        self.level == REPEATS
    }

    /// Whether nodes must answer reads without a new entry in the log.
    pub(super) fn reads_without_entry(&self) -> bool {
        self.level == READS
    }

    /// The position of a node's election timeout among those of all nodes in this term. No two nodes have the same.
    pub(super) fn rank(&self, node: usize, term: u64) -> usize {
        let mut order: Vec<usize> = (0..self.nodes).collect();
        SeededRng::stream(self.seed ^ term.rotate_left(32), PURPOSE_TIMEOUTS).shuffle(&mut order);
        order.iter().position(|other| *other == node).expect("it is one of them")
    }
}

type NodesAndSteps = (usize, Vec<PlanStep>);

fn some_of(rng: &mut SeededRng, nodes: usize, count: usize) -> Vec<usize> {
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

/// Random requests and faults of a level. After each, the plan waits for a leader, for answers or for a short time.
fn random_run(level: usize, rng: &mut SeededRng) -> NodesAndSteps {
    const STEPS: usize = 10;
    let nodes = if level >= 6 || rng.below(4) == 0 { 5 } else { 3 };
    let mut steps = vec![AwaitLeader];
    if level < 2 {
        return (nodes, vec![Tie(some_of(rng, nodes, 2))]);
    }
    while steps.len() < STEPS {
        let ask = match rng.below(4) {
            0 => Ask(Leader, GET),
            1 if level >= 5 => Ask(Isolated, PUT),
            _ => Ask(Leader, PUT),
        };
        steps.push(ask);
        let kind = if level >= 6 { rng.between(3, 5) } else { level as u64 };
        match kind {
            3 => steps.push(disturbance(rng)),
            4 => steps.push(rng.pick(&[Crash(Leader), Crash(Follower), Restart(Leader), CrashAll, Start]).clone()),
            5 => steps.push(rng.pick(&[CutOff(Leader), CutOff(Leader), CutOff(Follower), Heal]).clone()),
            _ => {}
        }
        if steps.last() == Some(&CrashAll) {
            steps.push(Start);
        }
        steps.push(rng.pick(&[AwaitLeader, AwaitLeader, AwaitAnswers, Wait(30)]).clone());
    }
    (nodes, steps)
}

/// Many commands on two keys, a third of them reads and some at nodes that do not lead, with frequent faults. At the
/// end, a minority stays faulty from level 3 on, and the others must go on.
fn long_run(level: usize, seed: u64, rng: &mut SeededRng) -> NodesAndSteps {
    let nodes = if level >= 6 || rng.below(3) == 0 { 5 } else { 3 };
    let changes = [Add, Add, Remove(Leader), Remove(Follower)];
    let is_longest = level == MEMBERS || level == 5 && seed.is_multiple_of(12);
    let commands_max = if is_longest { COMMANDS_MAX_RARELY } else { COMMANDS_MAX };
    let (commands, mut steps) = (rng.between(commands_max / 2, commands_max), vec![AwaitLeader]);
    for _ in 0..commands {
        let key = *rng.pick(&KEYS[..2]);
        let op = if rng.below(3) == 0 { Op::Get(key) } else { Op::Put(key) };
        let who = match rng.below(8) {
            0 => Follower,
            1 | 2 if level >= 5 => Isolated,
            _ => Leader,
        };
        steps.push(Ask(who, op));
        if level == REPEATS {
            steps.push(rng.pick(&[LoseAnswer, AskAgain(Leader), AskAgain(Leader)]).clone());
        }
        if level == MEMBERS && rng.below(8) == 0 {
            steps.extend([rng.pick(&changes).clone(), AwaitAnswers]);
        }
        match rng.below(6) {
            0 => steps.extend(trouble(level, rng)),
            1 | 2 => steps.push(Wait(rng.between(1, 40))),
            3 => steps.push(AwaitAnswers),
            _ => {}
        }
    }
    steps.push(match level {
        0..=2 => AwaitAnswers,
        3 => GoOnWithout(Minority::Slow),
        4 => GoOnWithout(Minority::Down),
        _ => GoOnWithout(*rng.pick(&[Minority::CutOff, Minority::Unheard, Minority::Down])),
    });
    (nodes, steps)
}

/// A random fault of this level, and a wait for a leader or for some time.
fn trouble(level: usize, rng: &mut SeededRng) -> Vec<PlanStep> {
    let kind = if level >= 6 { rng.between(3, 5) } else { level as u64 };
    let step = match kind {
        3 => disturbance(rng),
        4 => rng
            .pick(&[
                Crash(Leader),
                Crash(Follower),
                Restart(Leader),
                Restart(Voter),
                CrashStoring(Leader),
                CrashStoring(Follower),
                CrashAll,
            ])
            .clone(),
        5 => rng
            .pick(&[
                CutOff(Leader),
                CutOff(Follower),
                CutOffMinority(Leader),
                CutOffMinority(Leader),
                Silence(Leader),
                Heal,
            ])
            .clone(),
        _ => return vec![Wait(rng.between(1, 100))],
    };
    let start = (kind == 4 && rng.coin() || step == CrashAll).then_some(Start);
    let pause = rng.pick(&[AwaitLeader, AwaitLeader, Wait(20), Wait(200)]).clone();
    [Some(step), start, Some(pause)].into_iter().flatten().collect()
}

fn disturbance(rng: &mut SeededRng) -> PlanStep {
    let kind = *rng.pick(&[VoteRequest, Vote, Entries, Acknowledgement]);
    let ms = rng.between(10, 300);
    let terms = rng.between(1, 3);
    let fate = *rng.pick(&[Lost, Late(ms), Again(ms), Outdated(terms), Echo(terms)]);
    match rng.below(4) {
        0 => Storm { percent: rng.between(10, 40), ms: rng.between(100, 600) },
        _ => Catch { kind, count: rng.between(1, 3) as usize, fate },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_is_one_plan_and_every_level_has_its_own() {
        for level in 1..=LEVELS.len() + BONUS.len() {
            for seed in 1..20 {
                let plan = Plan::of(level, seed);
                assert_eq!(plan, Plan::all(level, seed)[0]);
                assert_eq!(Plan::all(level, seed), Plan::all(level, seed));
                assert!(plan.nodes % 2 == 1 && plan.steps.len() <= 700, "{plan:?}");
            }
        }
        assert_ne!(Plan::of(6, 1), Plan::of(6, 2));
    }

    #[test]
    fn each_node_has_its_own_place_in_a_term() {
        let plan = Plan::of(6, 3);
        let mut ranks: Vec<usize> = (0..5).map(|node| plan.rank(node, 7)).collect();
        ranks.sort_unstable();
        assert_eq!(ranks, [0, 1, 2, 3, 4]);
        assert!((0..20).any(|term| plan.rank(0, term) != plan.rank(0, term + 1)));
    }
}
