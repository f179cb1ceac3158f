//! What happens in a run: a list of steps, drawn from a level and a seed.
//!
//! Steps name nodes by their role, such as "the leader", and wait for the state that they need. So a plan fits any
//! program, leads it to situations in which mistakes show, and stays valid when steps are removed. Some plans are made
//! for one hazard, the others are random.

use super::clients::{KEYS, Op};
use super::extremes::Drift;
use super::features::{COMBINED, Features, MEMBERS, READS, RETRIES, SNAPSHOTS};
use super::hazards::{self, NodesAndSteps, some_of};
use super::terms::Pace::{Hasty, Idle, Steady};
use super::{extremes, terms, timing};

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
pub const BONUS: [&str; 5] = [
    "commands that clients repeat",
    "snapshots that shorten the log",
    "reads that write nothing",
    "members that come and go",
    "these features together",
];

/// Maximum number of nodes of a run.
pub(super) const NODES_MAX: usize = 5;

/// Number of initial members in levels that change the members, and minimum number of members at any time.
pub(super) const MEMBERS_MIN: usize = 3;

/// Maximum number of committed entries in a log, in levels with snapshots.
pub(super) const LOG_MAX: u64 = 8;

/// In plans of `extremes` and `timing`, each node has one of these limits. None is 0, which programs may take for no limit.
const LOG_MAX_CHOICES: [u64; 5] = [1, 1, 1, 3, LOG_MAX];

pub(super) fn has_crashes(level: usize) -> bool {
    level == 4 || level >= 6
}

pub(super) fn has_cuts(level: usize) -> bool {
    level >= 5
}

/// The subject of a level, whether it is a usual or a further one.
pub fn title(level: usize) -> &'static str {
    LEVELS.iter().chain(&BONUS).nth(level - 1).expect("callers know the levels")
}

/// Numbers of the random streams that are drawn from a seed, one for each purpose.
const PURPOSE_PLAN: u64 = 21;
const PURPOSE_TIMEOUTS: u64 = 22;
const PURPOSE_TERMS: u64 = 24;
const PURPOSE_EXTREMES: u64 = 25;
const PURPOSE_TIMING: u64 = 26;

/// One run, before it begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// From 1 on.
    pub level: usize,
    pub seed: u64,
    pub(super) features: Features,
    pub(super) nodes: usize,
    pub(super) steps: Vec<PlanStep>,
    /// For each node.
    log_max: [u64; NODES_MAX],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PlanStep {
    /// Wait this number of milliseconds.
    Wait(u64),
    /// Wait for this event of the protocol. Its node is then `Who::Subject`.
    Await(Moment),
    /// Wait until a node leads a majority.
    AwaitLeader,
    /// Wait until a node votes for another one.
    AwaitVote,
    /// Wait until no client waits for an answer of a node in the majority.
    AwaitAnswers,
    /// Wait until a node asks for votes, and its requests can arrive.
    AwaitCandidate,
    /// Wait until any node begins an election, even one that is cut off.
    AwaitCampaign,
    /// Lose all vote requests until two candidates have the same term.
    AwaitRivals,
    /// Lose all vote requests until this node no longer leads. A leader need not resign, so the wait may time out.
    AwaitResignation(Who),
    /// Wait until one more entry is committed.
    AwaitCommit,
    /// Wait until all nodes that this one reaches have its last entry.
    AwaitCopies(Who),
    /// Lose the vote requests of all nodes but one, until `RequireLeader` ends.
    Favour(Successor),
    /// Wait for a leader. If none comes, a connected majority must recover without the other nodes.
    RequireLeader,
    /// A connected majority must recover without the other nodes. Its followers must catch up before the next write.
    RequireRecovery,
    /// End all faults, and begin this one.
    Impair(Minority, Group),
    /// Deliver old messages of one kind to this node again.
    Replay(Who, MessageKind, Sent),
    /// Read the keys that this node most likely has wrong.
    ReadBack(Who),
    /// Let each node lead that has restarted or installed a snapshot, and read every key from it.
    ReadLoadedStates,
    /// The same for all nodes.
    ReadAllStates,
    /// Let all clients stop waiting, so that they can ask again.
    GiveUp,
    Ask(Who, Op),
    /// Send this node a number of writes to a key. If it is connected, each waits for the answer to the one before.
    Fill(Who, &'static str, u64),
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
    /// Crash all nodes, and wait this number of milliseconds.
    Shutdown(u64),
    /// Lose all messages for this number of milliseconds, and wait until that is over.
    Blackout(u64),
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
    /// The leader of the newest term, even if it has lost its majority.
    LastLeader,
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
    /// The node of the event that was awaited last.
    Subject,
}

/// An event of the protocol at one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Moment {
    /// A message of this kind is about to arrive. For a vote request, only a node that does not lead counts.
    Before(MessageKind),
    Elected,
    /// It is the first to commit an entry.
    Committed,
    /// It has dropped entries that conflict with those of the leader.
    Dropped,
    /// It leads, and has taken a snapshot.
    Compacted,
    /// It has installed the snapshot of a leader.
    Installed,
}

/// The nodes that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Group {
    Leader,
    LeaderAndFollower,
    /// As many as a minority may have.
    Followers,
    /// All but a bare majority, which consists of the newest log and the oldest ones. Often only one of these can win.
    MedianLogs,
}

/// The next leader, among the nodes that can win.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Successor {
    /// A node that has dropped entries or has led before, and may remember something that is no longer true.
    Former,
    /// The node with the oldest log, which overwrites the most.
    Behind,
}

/// When a message was sent. Terms are those of its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sent {
    ThisTerm,
    EarlierTerm,
    /// In any term: 0 is the first message of its kind, and 100 the newest.
    AtPercent(usize),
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
use MessageKind::{Acknowledgement, Entries, Vote, VoteRequest};
use PlanStep::{
    Add, Ask, AskAgain, AwaitAnswers, AwaitLeader, Catch, Crash, CrashAll, CrashStoring, CutOff, CutOffMinority,
    GoOnWithout, Heal, LoseAnswer, Remove, Restart, Silence, Start, Storm, Tie, Wait,
};
use Who::{Follower, Isolated, Leader, Voter};
use raftctl_simulator::sim::rng::SeededRng;

/// Requests in plans that are made for a hazard.
pub(super) const PUT: Op = Op::Put(KEYS[0]);
pub(super) const GET: Op = Op::Get(KEYS[0]);

/// Maximum number of commands of a long run. Its cost grows with their square, because `store` has the whole log.
const COMMANDS_MAX: u64 = 40;

/// The same for the few runs that need a long log, or time for several changes of the members.
const COMMANDS_MAX_RARELY: u64 = 150;

/// In one plan of each even seed, two logs conflict in more entries than this. Programs limit their batches, buffers
/// and searches, and only a log beyond a limit tests it. The cost grows with the square of the length.
const CONFLICT_LENGTHS: [u64; 3] = [32, 64, 128];

/// The first seed with steered plans. The seeds before it find the simple mistakes, with simpler stories.
const FIRST_STEERED_SEED: u64 = 7;

/// One of this number of seeds has a plan with long outages.
const OUTAGE_EVERY: u64 = 12;

impl Plan {
    /// All plans of a seed: a simple one, and then those that steer by the state of the nodes.
    pub fn all(level: usize, features: Features, seed: u64) -> Vec<Plan> {
        let empty = Plan::empty(level, features, seed);
        let mut plans = vec![empty.first()];
        if seed >= FIRST_STEERED_SEED && level >= 3 {
            plans.extend([empty.terms(), empty.extremes(), empty.timed()].concat());
        }
        plans
    }

    /// The first plan of a seed, with all features of its level.
    pub fn of(level: usize, seed: u64) -> Plan {
        Plan::empty(level, Features::of(level), seed).first()
    }

    fn empty(level: usize, features: Features, seed: u64) -> Plan {
        Plan { level, seed, features, nodes: 3, steps: Vec::new(), log_max: [LOG_MAX; NODES_MAX] }
    }

    fn rng(&self, purpose: u64) -> SeededRng {
        SeededRng::stream(self.seed, purpose + 100 * self.level as u64)
    }

    /// Changes of the members need five nodes, and leave little room for other faults. So some plans do without.
    fn features_for(&self, nodes: usize) -> Features {
        Features { members: self.features.members && nodes == NODES_MAX, ..self.features }
    }

    /// A plan of this seed in which each node has its own limit for the log.
    fn with(&self, nodes: usize, steps: Vec<PlanStep>, rng: &mut SeededRng) -> Plan {
        let log_max = std::array::from_fn(|_| *rng.pick(&LOG_MAX_CHOICES));
        Plan { features: self.features_for(nodes), nodes, steps, log_max, ..*self }
    }

    /// The first seeds of a level have the plans that are made for a hazard.
    fn first(&self) -> Plan {
        let mut rng = self.rng(PURPOSE_PLAN);
        let hazards = hazards::of(self.level, &mut rng);
        let case = usize::try_from(self.seed.saturating_sub(1)).ok().and_then(|at| hazards.into_iter().nth(at));
        let is_long = self.level >= 2 && self.seed.is_multiple_of(2) || self.level == COMBINED;
        let (nodes, steps) =
            case.unwrap_or_else(|| if is_long { long_run(self, &mut rng) } else { random_run(self.level, &mut rng) });
        Plan { nodes, steps, ..*self }
    }

    fn terms(&self) -> Vec<Plan> {
        let kinds = match self.level {
            MEMBERS => vec![],
            3 => vec![(3, Steady)],
            5 => [&[(3, Steady); 3][..], &[(3, Hasty); 3], &[(3, Idle)]].concat(),
            6 => vec![(5, Steady); 5],
            READS => vec![(3, Steady), (3, Steady), (5, Steady)],
            _ => vec![(3, Steady); 2],
        };
        let mut rng = self.rng(PURPOSE_TERMS);
        let plan = |(nodes, pace)| {
            let features = self.features_for(nodes);
            Plan { features, nodes, steps: terms::steps(self.level, features, nodes, pace, &mut rng), ..*self }
        };
        kinds.into_iter().map(plan).collect()
    }

    fn extremes(&self) -> Vec<Plan> {
        let Plan { level, seed, .. } = *self;
        let sizes: &[usize] = match level {
            3 | 4 => &[3],
            5 => &[3; 6],
            6 => &[5; 2],
            SNAPSHOTS => &[3; 8],
            MEMBERS => &[NODES_MAX; 9],
            COMBINED => &[3, 3, 3, 5, 5, 5, 5, 5, 5],
            _ => &[3; 4],
        };
        let mut rng = self.rng(PURPOSE_EXTREMES);
        let long = (level == 5 && seed.is_multiple_of(2)).then(|| {
            let at = (seed - FIRST_STEERED_SEED) / 2 % CONFLICT_LENGTHS.len() as u64;
            (3, Drift::Long(CONFLICT_LENGTHS[at as usize]))
        });
        let plan = |(nodes, drift)| {
            let steps = extremes::steps(level, self.features_for(nodes), nodes, drift, &mut rng);
            self.with(nodes, steps, &mut rng)
        };
        sizes.iter().map(|nodes| (*nodes, Drift::Short)).chain(long).map(plan).collect()
    }

    fn timed(&self) -> Vec<Plan> {
        let (sizes, outage): (&[usize], Option<usize>) = match self.level {
            3 => (&[], None),
            4 | RETRIES => (&[3], Some(3)),
            5 => (&[3], None),
            6 => (&[5], Some(5)),
            SNAPSHOTS | READS => (&[3; 2], None),
            MEMBERS => (&[5], None),
            _ => (&[3, 3, 3, 5, 5, 5], Some(3)),
        };
        let outage = outage.filter(|_| self.seed.is_multiple_of(OUTAGE_EVERY));
        let mut rng = self.rng(PURPOSE_TIMING);
        let plan = |(nodes, is_outage)| {
            let draft = if is_outage { timing::with_outages } else { timing::at_events };
            let steps = draft(self.level, self.features_for(nodes), &mut rng);
            self.with(nodes, steps, &mut rng)
        };
        sizes.iter().map(|nodes| (*nodes, false)).chain(outage.map(|nodes| (nodes, true))).map(plan).collect()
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
    pub(super) fn log_max(&self, node: usize) -> Option<u64> {
        self.features.snapshots.then_some(self.log_max[node])
    }

    /// Number of initial members; none if the members never change.
    pub(super) fn initial_members(&self) -> Option<usize> {
        self.features.members.then_some(MEMBERS_MIN)
    }

    /// The position of a node's election timeout among those of all nodes in this term. No two nodes have the same.
    pub(super) fn rank(&self, node: usize, term: u64) -> usize {
        let mut order: Vec<usize> = (0..self.nodes).collect();
        SeededRng::stream(self.seed ^ term.rotate_left(32), PURPOSE_TIMEOUTS).shuffle(&mut order);
        order.iter().position(|other| *other == node).expect("it is one of them")
    }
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
fn long_run(plan: &Plan, rng: &mut SeededRng) -> NodesAndSteps {
    let Plan { level, seed, features, .. } = *plan;
    let nodes = if level >= 6 || rng.below(3) == 0 { 5 } else { 3 };
    let changes = [Add, Add, Remove(Leader), Remove(Follower)];
    let is_longest = features.members || level == 5 && seed.is_multiple_of(12);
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
        if features.retries {
            steps.push(rng.pick(&[LoseAnswer, AskAgain(Leader), AskAgain(Leader)]).clone());
        }
        if features.members && rng.below(8) == 0 {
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
                let all = || Plan::all(level, Features::of(level), seed);
                assert_eq!(plan, all()[0]);
                assert_eq!(all(), all());
                assert!(plan.nodes % 2 == 1 && plan.steps.len() <= 800, "{plan:?}");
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
