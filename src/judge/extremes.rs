//! Random plans that take logs, messages and majorities to their extremes.
//!
//! Bugs survive in real Rafts because normal operation hides them: the next write repairs a stuck follower, or a spare
//! node wins the election. So each round here lets the logs drift apart under a fault, and then demands a recovery
//! without such help. Messages of any age arrive in between.

use raftctl_simulator::sim::rng::SeededRng;

use super::clients::{KEYS, Op};
use super::features::Features;
use super::plan::Fate::{Late, Lost};
use super::plan::MessageKind::{Acknowledgement, Entries, Heartbeat, Refusal, Snapshot, Vote, VoteRequest};
use super::plan::Minority::{CutOff, Down, Slow, Unheard};
use super::plan::PlanStep::{
    Add, Ask, AskAgain, AwaitAnswers, AwaitCampaign, AwaitCommit, AwaitLeader, Blackout, Catch, CrashAll, CrashStoring,
    Fill, GiveUp, Heal, Impair, ReadBack, Remove, Replay, RequireLeader, RequireRecovery, Restart, Start, Wait,
};
use super::plan::Who::{Follower, Isolated, LastLeader, Leader, Node};
use super::plan::{Group, Minority, PlanStep, Sent, has_crashes, has_cuts};
use super::terms::DELIVER;

/// Number of rounds in a plan. Short plans are cheap, and often have a first term and an almost empty log.
const ROUNDS: usize = 4;

/// Waits until a heartbeat has told the followers what is committed.
const HEARTBEAT: PlanStep = Wait(60);

/// Length of a total loss of messages. It exceeds the election timeouts of the paper.
const BLACKOUT_MS: u64 = 350;

/// How far the logs of a plan drift apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Drift {
    /// By a few entries, in each of several rounds.
    Short,
    /// By more than this number of entries, in a single round.
    Long(u64),
}

/// The steps of one plan, with the faults of this level.
pub(super) fn steps(
    level: usize,
    features: Features,
    nodes: usize,
    drift: Drift,
    rng: &mut SeededRng,
) -> Vec<PlanStep> {
    let mut draft = Draft { level, features, nodes, rng, steps: vec![AwaitLeader] };
    if features.members {
        // Four members can both grow and shrink.
        draft.steps.extend([Ask(Leader, Op::Put(KEYS[0])), AwaitAnswers, Add, AwaitAnswers, HEARTBEAT]);
    }
    // A removed node never returns, so the members can change only a few times.
    let rounds = if features.members { ROUNDS / 2 } else { ROUNDS };
    match drift {
        Drift::Short => (0..rounds).for_each(|_| draft.round()),
        Drift::Long(length) => draft.long_round(length),
    }
    draft.steps
}

struct Draft<'a> {
    level: usize,
    features: Features,
    nodes: usize,
    rng: &'a mut SeededRng,
    steps: Vec<PlanStep>,
}

impl Draft<'_> {
    fn round(&mut self) {
        self.steps.push(RequireLeader);
        if !self.features.members && self.rng.coin() {
            self.serve();
        }
        let replace_percent = if self.drift() { 60 } else { 15 };
        if self.rng.below(100) < replace_percent {
            self.impair(&[CutOff], Group::Leader);
            self.retry();
            if self.features.members || self.rng.below(5) == 0 {
                // The next round begins at the election, when the logs still differ.
                return;
            }
            self.steps.push(RequireLeader);
            if self.rng.below(3) == 0 {
                // The new leader fails before any node has heard it.
                return self.recover(Some(Group::Leader));
            }
            self.serve();
        }
        let missing = *self.rng.pick(&[None, Some(Group::MedianLogs), Some(Group::MedianLogs)]);
        self.recover(missing);
    }

    /// Two leaders fill the same indexes. A third one has to find where the logs agree, and needs the first one's copy.
    fn long_round(&mut self, length: u64) {
        if self.rng.coin() {
            self.serve();
        }
        // Either log may be the longer one.
        let [lost, committed] = [(); 2].map(|()| Fill(LastLeader, KEYS[0], length + self.rng.between(2, 8)));
        self.impair(&[CutOff], Group::Leader);
        self.steps.extend([lost, RequireLeader, committed]);
        self.recover(Some(Group::Leader));
    }

    fn add_one_of(&mut self, choices: &[&[PlanStep]]) {
        self.steps.extend(self.rng.pick(choices).iter().cloned());
    }

    /// Replaces all faults with one of these, if the level has it.
    fn impair(&mut self, faults: &[Minority], group: Group) {
        let fault = match *self.rng.pick(faults) {
            CutOff if has_cuts(self.level) => CutOff,
            CutOff | Down if has_crashes(self.level) => Down,
            Down if has_cuts(self.level) => CutOff,
            CutOff | Down | Unheard => Unheard,
            Slow => Slow,
        };
        self.steps.push(Impair(fault, group));
    }

    /// Writes all at once, or one after the other.
    fn write(&mut self, counts: &[usize]) {
        let keys = if self.features.retries { &KEYS[..1] } else { &KEYS };
        let pause = self.rng.pick(&[None, Some(Wait(4)), Some(Wait(11))]);
        for _ in 0..*self.rng.pick(counts) {
            self.steps.push(Ask(LastLeader, Op::Put(keys[self.rng.below(keys.len() as u64) as usize])));
            self.steps.extend(pause.clone());
        }
    }

    /// The leader commits writes, and a former leader is asked for them at once.
    fn serve(&mut self) {
        self.write(&[1, 1, 2, 4]);
        self.steps.extend([AwaitAnswers, ReadBack(Isolated)]);
        self.replay();
    }

    /// Some nodes miss what the leader appends, or the leader misses their replies. Returns whether an election is
    /// due.
    fn drift(&mut self) -> bool {
        if self.features.members {
            self.add_one_of(&[&[Add], &[Remove(Leader)], &[Remove(Follower)]]);
        } else if self.rng.below(6) == 0 {
            // The terms drift apart instead: a follower campaigns while the leader has a majority.
            self.steps.push(DELIVER);
            self.impair(&[CutOff], Group::Followers);
            self.steps.push(AwaitCampaign);
            return true;
        }
        let (faults, group): (&[Minority], Group) = match self.rng.below(7) {
            0 | 1 => (&[CutOff], Group::Leader),
            2 => (&[CutOff], Group::LeaderAndFollower),
            3 | 4 if !self.features.members => (&[Unheard, Unheard, Unheard, Slow], Group::Followers),
            _ => (&[CutOff, CutOff, Down], Group::Followers),
        };
        self.impair(faults, group);
        self.write(if self.features.members { &[0, 0, 1] } else { &[0, 1, 2, 3, 5, 10] });
        self.add_one_of(&[&[DELIVER], &[DELIVER, DELIVER], &[HEARTBEAT], &[HEARTBEAT], &[HEARTBEAT]]);
        group != Group::Followers
    }

    /// The fault ends, or moves to the `missing` nodes. The others must recover.
    fn recover(&mut self, missing: Option<Group>) {
        if let Some(group) = missing {
            self.impair(&[CutOff, Down], group);
            if self.features.members || self.rng.coin() {
                self.force_election();
            }
        } else {
            self.steps.extend([Heal, Start]);
        }
        self.disturb();
        self.retry();
        self.steps.push(RequireRecovery);
        self.replay();
    }

    fn force_election(&mut self) {
        if has_crashes(self.level) && self.rng.below(4) > 0 {
            self.steps.push(Restart(LastLeader));
        } else {
            self.steps.push(Blackout(BLACKOUT_MS));
        }
    }

    /// Clients repeat their open writes as soon as there is a leader.
    fn retry(&mut self) {
        if self.features.retries {
            self.steps.extend([GiveUp, RequireLeader, AskAgain(Leader), AskAgain(Leader)]);
        }
    }

    /// The first attempt to recover may fail.
    fn disturb(&mut self) {
        match self.rng.below(6) {
            0 | 1 => {
                let kind = *self.rng.pick(&[Entries, Entries, Acknowledgement, Refusal]);
                let fate = *self.rng.pick(&[Lost, Lost, Late(70)]);
                self.steps.extend([RequireLeader, Catch { kind, count: self.nodes - 1, fate }, HEARTBEAT]);
            }
            2 if has_crashes(self.level) => {
                self.add_one_of(&[&[CrashStoring(Follower), HEARTBEAT], &[AwaitCommit, CrashAll]]);
                self.steps.push(Start);
            }
            3 => self.replay(),
            _ => {}
        }
    }

    /// One node gets an old message of every kind from every other node.
    fn replay(&mut self) {
        let node = Node(self.rng.below(self.nodes as u64) as usize);
        let mut kinds = [Entries, Heartbeat, Snapshot, Acknowledgement, Refusal, Vote, VoteRequest];
        self.rng.shuffle(&mut kinds);
        for kind in kinds {
            let any = Sent::AtPercent(self.rng.below(100) as usize);
            let sent = *self.rng.pick(&[Sent::ThisTerm, Sent::ThisTerm, any, Sent::AtPercent(100)]);
            self.steps.push(Replay(node, kind, sent));
        }
    }
}
