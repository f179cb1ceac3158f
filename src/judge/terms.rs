//! Random plans that take a cluster through many short terms.
//!
//! Most rare mistakes need logs that have diverged, and a node that remembers something of an earlier term. So each
//! leader here serves a part of the cluster, leaves entries uncommitted, and is deposed at a critical moment. `steering`
//! chooses its successor, and the old messages that arrive again, from the state of the nodes.

use raftctl_simulator::sim::rng::SeededRng;

use super::clients::{KEYS, Op};
use super::features::Features;
use super::plan::Fate::{Again, Late, Lost};
use super::plan::MessageKind::{Acknowledgement, Entries, Heartbeat, Refusal, Repair, Snapshot, Vote, VoteRequest};
use super::plan::PlanStep::{
    Ask, AskAgain, AwaitAnswers, AwaitCandidate, AwaitCommit, AwaitCopies, AwaitLeader, AwaitResignation, AwaitRivals,
    AwaitVote, Catch, Crash, CrashAll, CrashStoring, CutOff, CutOffMinority, Favour, GiveUp, Heal, ReadBack, Replay,
    RequireLeader, Restart, Silence, Start, Wait,
};
use super::plan::Sent::{EarlierTerm, ThisTerm};
use super::plan::Who::{Candidate, Follower, Isolated, Leader, Node, Voter};
use super::plan::{PlanStep, Successor, Who, has_crashes, has_cuts};

/// Number of leaders in a plan. A node prints its whole log with each `store`, so short runs are the cheapest.
const LEADERS: usize = 6;

/// Waits until the messages in flight have arrived.
pub(super) const DELIVER: PlanStep = Wait(6);

/// The kind of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    /// Most leaders commit entries and repair logs.
    Steady,
    /// Most leaders are cut off as soon as they are elected, so that all logs differ (figure 8).
    Hasty,
    /// Leaders have rivals, and are cut off before their first write. So the logs stay equal, and only the votes keep a
    /// rival from winning.
    Idle,
}

/// The steps of one plan, with the faults of this level.
pub(super) fn steps(level: usize, features: Features, nodes: usize, pace: Pace, rng: &mut SeededRng) -> Vec<PlanStep> {
    let mut draft = Draft { level, features, nodes, pace, rng, steps: Vec::new(), has_diverged: false };
    // Idle leaders leave nothing behind for later ones, so a few are enough.
    let leaders = if pace == Pace::Idle { LEADERS / 3 } else { LEADERS };
    for leader in 0..leaders {
        let (serve_percent, diverge_percent) = match pace {
            Pace::Idle => {
                draft.outlast();
                continue;
            }
            Pace::Hasty if leader % 2 == 0 => (70, 100),
            Pace::Hasty => (0, 100),
            Pace::Steady if draft.has_diverged => (85, 30),
            Pace::Steady => (60, 80),
        };
        draft.elect();
        if draft.rng.below(100) < serve_percent {
            draft.serve();
        }
        draft.has_diverged = has_cuts(level) && draft.rng.below(100) < diverge_percent;
        if draft.has_diverged {
            draft.diverge();
        } else {
            draft.depose();
        }
    }
    draft.elect();
    draft.serve();
    draft.steps
}

struct Draft<'a> {
    level: usize,
    features: Features,
    nodes: usize,
    pace: Pace,
    rng: &'a mut SeededRng,
    steps: Vec<PlanStep>,
    /// Whether the last leader is cut off with entries that it could not commit.
    has_diverged: bool,
}

impl Draft<'_> {
    fn one_in(&mut self, count: u64) -> bool {
        self.rng.below(count) == 0
    }

    fn add(&mut self, steps: impl IntoIterator<Item = PlanStep>) {
        self.steps.extend(steps);
    }

    fn add_one_of(&mut self, choices: &[&[PlanStep]]) {
        self.steps.extend(self.rng.pick(choices).iter().cloned());
    }

    fn any_node(&mut self) -> Who {
        Node(self.rng.below(self.nodes as u64) as usize)
    }

    fn any_key(&mut self) -> &'static str {
        // A write that takes effect twice shows only if it undoes another one.
        if self.features.retries { KEYS[0] } else { KEYS[self.rng.below(KEYS.len() as u64) as usize] }
    }

    fn write(&mut self, who: Who, count: u64) {
        let put = Op::Put(self.any_key());
        self.add((0..count).map(|_| Ask(who, put)));
    }

    /// Ends at the moment of an election, before any node has heard the new leader.
    fn elect(&mut self) {
        let odds = if has_cuts(self.level) { 6 } else { 2 };
        if self.one_in(odds) {
            self.contest();
        } else if !self.steps.is_empty() {
            let is_behind = self.one_in(if self.has_diverged { 2 } else { 6 });
            self.add([Favour(if is_behind { Successor::Behind } else { Successor::Former })]);
            if self.one_in(5) {
                let count = self.rng.between(1, 3) as usize;
                self.add([Catch { kind: Vote, count, fate: Lost }]);
            }
            self.add([AwaitCandidate, Replay(Candidate, Vote, EarlierTerm)]);
            self.write(Candidate, 1);
        }
        self.add([RequireLeader, Start, Replay(Voter, VoteRequest, EarlierTerm)]);
    }

    /// Two candidates share a term. The request of one arrives when a voter may have forgotten its vote for the other.
    fn contest(&mut self) {
        self.add([AwaitRivals, Heal, Start, DELIVER]);
        self.write(Candidate, 1);
        self.add_one_of(&[&[], &[AwaitVote], &[AwaitLeader, DELIVER]]);
        if has_crashes(self.level) {
            self.add_one_of(&[&[], &[Restart(Voter)], &[Restart(Candidate)]]);
        }
        self.add((0..self.nodes).map(|at| Replay(Node(at), VoteRequest, ThisTerm)));
    }

    /// The winner of a contest is cut off until it resigns. Then the messages of its term arrive again.
    fn outlast(&mut self) {
        self.contest();
        self.add([RequireLeader]);
        self.add_one_of(&[&[], &[DELIVER, DELIVER]]);
        self.add([CutOff(Leader), AwaitResignation(Isolated)]);
        let mut kinds = [VoteRequest, Vote, Acknowledgement];
        self.rng.shuffle(&mut kinds);
        self.add(kinds.map(|kind| Replay(Isolated, kind, ThisTerm)));
    }

    /// The leader works with a majority, while old messages arrive.
    fn serve(&mut self) {
        let is_healed = !self.features.reads && self.pace == Pace::Steady && self.one_in(2);
        if is_healed {
            self.add([Heal]);
        }
        if self.one_in(4) {
            let kind = *self.rng.pick(&[Entries, Heartbeat, Acknowledgement, Refusal]);
            let ms = self.rng.between(1, 60);
            let fate = *self.rng.pick(&[Lost, Late(ms), Again(ms)]);
            self.add([Catch { kind, count: self.nodes - 2, fate }]);
        }
        // Without a command, a leader may have only entries of earlier terms to replicate.
        self.add_one_of(&[
            &[AwaitCopies(Leader), DELIVER],
            &[AwaitCopies(Leader)],
            &[ReadBack(Leader)],
            &[ReadBack(Leader), Wait(2)],
            &[],
        ]);
        self.write(Leader, 1);
        self.add([Replay(Leader, Acknowledgement, EarlierTerm)]);
        if self.features.retries {
            self.add_one_of(&[&[], &[GiveUp, Ask(Leader, Op::Put(KEYS[0]))]]);
            self.add([AskAgain(Leader), AskAgain(Leader), AskAgain(Leader), AwaitAnswers, ReadBack(Leader)]);
        }
        self.add([AwaitCommit]);
        if self.features.reads || self.one_in(2) {
            let sent = *self.rng.pick(&[ThisTerm, EarlierTerm]);
            self.add([AwaitAnswers, ReadBack(Follower), ReadBack(Isolated)]);
            self.add([Replay(Isolated, Acknowledgement, sent), DELIVER, DELIVER]);
        }
        if self.features.reads && self.one_in(3) {
            // The replies of this term get higher round numbers than those of the leader's next term.
            self.add(vec![ReadBack(Leader); 5]);
            self.add([AwaitAnswers]);
        }
        self.replay();
        if self.features.snapshots && self.one_in(2) {
            // A node gets a snapshot, and commits further entries in the same term.
            self.write(Leader, 5);
            self.add([AwaitAnswers, Heal, AwaitCopies(Leader)]);
            self.write(Leader, 1);
            self.add([AwaitAnswers, Wait(60)]);
        }
        if self.has_diverged && !is_healed && self.one_in(3) {
            self.repair_late();
        } else if !self.one_in(4) {
            self.add([Heal, AwaitCopies(Leader)]);
            self.replay();
        }
    }

    /// Nodes with wrong entries return when others are committed in their place, and the first repairs get lost.
    fn repair_late(&mut self) {
        if has_crashes(self.level) {
            // A new leader has to search for the end of the common entries.
            self.add([Restart(Leader), RequireLeader]);
            self.write(Leader, 1);
            self.add([AwaitAnswers]);
        }
        self.add([Catch { kind: Repair, count: self.nodes / 2, fate: Lost }, Heal]);
        // With several refusals in flight, a leader may go back too far.
        self.write(Leader, 2);
        self.add([AwaitCopies(Leader)]);
    }

    fn replay(&mut self) {
        if self.features.snapshots {
            self.add((0..self.nodes).map(|at| Replay(Node(at), Snapshot, ThisTerm)));
        }
        let sent = *self.rng.pick(&[ThisTerm, ThisTerm, EarlierTerm]);
        let node = self.any_node();
        let request = *self.rng.pick(&[Entries, Entries, Heartbeat, VoteRequest]);
        let reply = *self.rng.pick(&[Acknowledgement, Refusal, Refusal, Vote]);
        self.add([Replay(node, request, sent), Replay(Leader, reply, sent)]);
    }

    /// The leader loses its majority, and takes writes that it cannot commit.
    fn diverge(&mut self) {
        self.add_one_of(&[&[CutOff(Leader)], &[CutOffMinority(Leader)], &[CutOffMinority(Leader)]]);
        // Many entries reach beyond the log of the next leader, and do not fit into one message.
        let counts = if self.nodes == 3 { [1, 1, 2, 4, 11] } else { [1, 2, 5, 6, 7] };
        let count = *self.rng.pick(&counts);
        self.write(Isolated, count);
        self.add([AwaitCopies(Isolated), DELIVER]);
        self.add([EarlierTerm, ThisTerm].map(|sent| Replay(Isolated, Acknowledgement, sent)));
        if self.one_in(5) {
            // The follower takes the entries back to the majority.
            self.add([CutOff(Isolated)]);
        }
        if self.features.retries {
            self.add([GiveUp]);
        }
    }

    /// The leader fails, often right after a write was stored, copied or committed.
    fn depose(&mut self) {
        let crashes = has_crashes(self.level) && (!has_cuts(self.level) || self.one_in(2));
        if self.one_in(2) {
            if crashes {
                self.add_one_of(&[&[], &[CrashStoring(Leader)], &[CrashStoring(Follower)]]);
            }
            if self.one_in(2) {
                self.add([Catch { kind: Entries, count: self.nodes / 2, fate: Lost }]);
            }
            self.write(Leader, 1);
            self.add_one_of(&[&[], &[DELIVER], &[AwaitCommit], &[AwaitAnswers]]);
        }
        if crashes {
            self.add_one_of(&[&[Crash(Leader)], &[Crash(Leader)], &[Restart(Leader)], &[CrashAll, Start]]);
            self.add([Heal]);
        } else if has_cuts(self.level) {
            self.add([CutOff(Leader)]);
        } else {
            self.add([Silence(Leader)]);
        }
    }
}
