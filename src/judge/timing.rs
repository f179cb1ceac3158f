//! Random plans in which the time of a fault matters: it strikes at an event of the protocol, or lasts for minutes.
//!
//! Some states last only for one message, so faults at random times miss them. Others take minutes to build up, such as
//! a backoff that grows, or a session that expires. After each fault, the nodes that have loaded their state lead in
//! turn, and clients read every key.

use raftctl_simulator::sim::rng::SeededRng;

use super::clients::{KEYS, Op};
use super::features::Features;
use super::plan::Fate::Again;
use super::plan::MessageKind::{Acknowledgement, Entries, Snapshot, Vote, VoteRequest};
use super::plan::Minority::{CutOff as Isolation, Down};
use super::plan::Moment::{Before, Committed, Compacted, Dropped, Elected, Installed};
use super::plan::PlanStep::{
    Add, Ask, AskAgain, Await, AwaitAnswers, AwaitLeader, AwaitRivals, Blackout, Catch, Crash, CrashAll, CrashStoring,
    CutOff, Fill, GiveUp, Heal, Impair, LoseAnswer, ReadAllStates, ReadBack, ReadLoadedStates, Remove, RequireLeader,
    RequireRecovery, Restart, Shutdown, Start, Storm, Wait,
};
use super::plan::Who::{Follower, Isolated, LastLeader, Leader, Subject};
use super::plan::{Group, LOG_MAX, Moment, PlanStep, has_crashes, has_cuts};

/// Number of faults in a plan.
const ROUNDS: usize = 3;

/// Only a write that is repeated, and the next one, use this key. So no other write hides one that takes effect twice.
const RETRIED_KEY: &str = KEYS[0];

/// It is written only at the start, so that later only snapshots have it.
const OLDEST_KEY: &str = KEYS[1];

/// Length of an outage in which nodes run. The judge wakes no node late, so each minute costs a leader 1,200 turns.
const OUTAGE_MS: u64 = 2 * 60_000;

/// The same before a retry. Sessions usually outlast shorter ones.
const OUTAGE_BEFORE_RETRY_MS: u64 = 6 * 60_000;

/// Length of an outage in which all nodes are down, which costs nothing.
const SHUTDOWN_MS: u64 = 60 * 60_000;

/// Number of writes between a write and its latest retry. With snapshots, a long log costs less.
const WRITES_BEFORE_RETRY: u64 = 36;
const WRITES_BEFORE_RETRY_WITH_SNAPSHOTS: u64 = 132;

/// A plan whose faults strike at events of the protocol.
pub(super) fn at_events(level: usize, features: Features, rng: &mut SeededRng) -> Vec<PlanStep> {
    let mut draft = Draft::new(level, features, rng);
    for _ in 0..ROUNDS {
        draft.round(Draft::strike, ReadLoadedStates);
    }
    draft.steps
}

/// A plan with a long stretch of time in which nodes run, and one in which they are down.
pub(super) fn with_outages(level: usize, features: Features, rng: &mut SeededRng) -> Vec<PlanStep> {
    let mut draft = Draft::new(level, features, rng);
    draft.round(Draft::outage, ReadAllStates);
    draft.round(Draft::shutdown, ReadLoadedStates);
    draft.steps
}

struct Draft<'a> {
    level: usize,
    features: Features,
    rng: &'a mut SeededRng,
    steps: Vec<PlanStep>,
}

impl<'a> Draft<'a> {
    fn new(level: usize, features: Features, rng: &'a mut SeededRng) -> Draft<'a> {
        let mut steps = vec![AwaitLeader, Ask(Leader, Op::Put(OLDEST_KEY)), AwaitAnswers];
        if features.members {
            // Four members can both grow and shrink.
            steps.extend([Add, AwaitAnswers]);
        }
        Draft { level, features, rng, steps }
    }

    fn add(&mut self, steps: impl IntoIterator<Item = PlanStep>) {
        self.steps.extend(steps);
    }

    fn add_one_of(&mut self, choices: &[&[PlanStep]]) {
        self.steps.extend(self.rng.pick(choices).iter().cloned());
    }

    /// An answer gets lost before the fault, and its client asks again after it.
    fn round(&mut self, fault: fn(&mut Self), read: PlanStep) {
        self.add([RequireLeader]);
        if self.features.retries {
            let write = Ask(Leader, Op::Put(RETRIED_KEY));
            self.add([LoseAnswer, write.clone(), AwaitAnswers, write, AwaitAnswers]);
        }
        fault(self);
        self.add([Heal, Start, RequireRecovery]);
        if self.features.retries {
            self.add([GiveUp, AskAgain(Leader), AskAgain(Leader), AwaitAnswers, ReadBack(Leader)]);
        }
        self.add([read]);
    }

    fn write(&mut self, count: u64) {
        for _ in 0..count {
            let key = *self.rng.pick(&KEYS[2..]);
            self.add([Ask(LastLeader, Op::Put(key))]);
        }
    }

    /// The leader appends an entry.
    fn append(&mut self) {
        if self.features.members && self.rng.below(3) > 0 {
            self.add_one_of(&[&[Add], &[Remove(Leader)], &[Remove(Follower)]]);
        } else {
            self.write(1);
        }
    }

    fn take_away(&mut self, group: Group) {
        let is_cut = has_cuts(self.level) && (!has_crashes(self.level) || self.rng.coin());
        self.add([Impair(if is_cut { Isolation } else { Down }, group)]);
    }

    /// A fault strikes at an event. Then the next leader writes, and the former one is asked for that key at once.
    fn strike(&mut self) {
        let mut moments = vec![Before(VoteRequest), Before(VoteRequest), Before(Vote), Elected];
        moments.extend([Before(Entries), Before(Acknowledgement), Committed, Dropped]);
        if self.features.snapshots {
            moments.extend([Before(Snapshot), Installed, Installed, Compacted, Compacted, Compacted, Dropped]);
        }
        if self.features.reads {
            // A lease rests on promises not to vote.
            moments.extend([Before(VoteRequest); 3]);
        }
        let moment = *self.rng.pick(&moments);
        if moment == Before(VoteRequest) && has_cuts(self.level) && self.rng.coin() {
            // The follower has the whole log, so it can win while the leader believes that it has a majority.
            self.add([Wait(60), CutOff(Follower), Await(moment), CutOff(LastLeader)]);
            self.add(has_crashes(self.level).then_some(Restart(Subject)));
        } else {
            self.provoke(moment);
            self.add([Await(moment)]);
            self.hit_subject();
        }
        self.add([Wait(1), RequireLeader]);
        self.write(1);
        self.add([AwaitAnswers, ReadBack(Isolated)]);
    }

    /// One of the faults of this level hits the node of the event, or its leader.
    fn hit_subject(&mut self) {
        let crashes: [&[PlanStep]; 6] = [
            &[Restart(Subject)],
            &[Restart(Subject), Heal],
            &[Crash(Subject), Heal],
            &[Crash(LastLeader), Heal],
            &[CrashStoring(Subject)],
            &[CrashAll, Start],
        ];
        let cuts: [&[PlanStep]; 2] = [&[CutOff(Subject)], &[CutOff(LastLeader)]];
        match (has_crashes(self.level), has_cuts(self.level)) {
            (true, true) if self.rng.below(6) == 0 => self.add([Restart(Subject), CutOff(LastLeader)]),
            (true, true) => self.add_one_of(&[&crashes[..], &cuts].concat()),
            (true, false) => self.add_one_of(&crashes),
            (false, _) => self.add_one_of(&cuts),
        }
    }

    /// The steps after which the moment comes.
    fn provoke(&mut self, moment: Moment) {
        match moment {
            Before(VoteRequest | Vote) | Elected => {
                self.take_away(Group::Leader);
                self.add_one_of(&[&[], &[], &[AwaitRivals]]);
            }
            Dropped => {
                // The leader commits, and may compact, while its log ends with an entry that no other node gets.
                self.write(if self.features.snapshots { LOG_MAX } else { 1 });
                self.add([Await(Before(Acknowledgement)), Storm { percent: 100, ms: 1 }]);
                self.append();
                self.add([Wait(1)]);
                self.take_away(Group::Leader);
                self.add([RequireLeader]);
                self.write(1);
                self.add([AwaitAnswers, Heal, Start]);
            }
            Before(Snapshot) | Installed => {
                self.take_away(Group::Followers);
                self.append();
                self.write(LOG_MAX);
                self.add([AwaitAnswers, Heal, Start]);
            }
            Before(_) | Committed | Compacted => {
                if self.rng.coin() {
                    self.take_away(Group::Followers);
                }
                self.append();
                self.write(if moment == Compacted { LOG_MAX } else { 0 });
            }
        }
    }

    /// For minutes, no message arrives, or none at a minority. Then a copy of an earlier message arrives.
    fn outage(&mut self) {
        let ms = if self.features.retries { OUTAGE_BEFORE_RETRY_MS } else { OUTAGE_MS };
        let kind = *self.rng.pick(&[Entries, Acknowledgement]);
        self.add([Catch { kind, count: 1, fate: Again(ms + 20) }]);
        self.write(1);
        self.add([AwaitAnswers]);
        if has_cuts(self.level) {
            self.write(1);
            // A leader would not back off, and could end the outage for the others. It also wakes far more often.
            self.add([Restart(LastLeader), Blackout(ms)]);
        } else {
            self.take_away(Group::Followers);
            self.write(1);
            self.add([Wait(ms)]);
        }
    }

    /// All nodes are down for long. Before that, many writes may push a session out of a table.
    fn shutdown(&mut self) {
        if self.features.retries {
            let count = if self.features.snapshots { WRITES_BEFORE_RETRY_WITH_SNAPSHOTS } else { WRITES_BEFORE_RETRY };
            self.add([Fill(Leader, KEYS[2], count)]);
        }
        self.add([Shutdown(SHUTDOWN_MS)]);
    }
}
