//! Checks how soon a new leader follows after the process of the last one has ended (R132, R133).
//!
//! Only cases without any other problem are checked: no other fault happens, no message is lost, every remaining voter
//! runs and learns of the end at once, and a voter can finish its campaign before the next one begins its own.

use core::time::Duration;

use raftctl_raft::{Config, NodeId, Role, TURNS_PER_ELECTION, Term};

use super::checkers::Checked;
use super::delivery::END_REPORT_DELAY_MAX;
use super::network::Link;
use super::plan::Fault;
use super::script::Violation;
use super::world::{SimEvent, SimulatedCluster};

/// Faults that may delay a campaign without limit.
const OBSTACLES: &[Fault] =
    &[Fault::Loss, Fault::Late, Fault::Corrupt, Fault::Reorder, Fault::Duplicate, Fault::Copy, Fault::Jump];

/// Longest wait by a slow clock, in percent of the true time: a clock may run a tenth too slow.
const WAIT_PERCENT_MAX: u32 = 112;

/// The end of a leader, with the counts of events until then.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failover {
    leader: NodeId,
    term: Term,
    elections_won: u64,
    strikes: u64,
    crashes: u64,
}

impl SimulatedCluster {
    /// The term that this machine's process leads.
    pub(super) fn term_led(&self, at: usize) -> Option<Term> {
        let replica = &self.machines[at].process.as_ref()?.replica;
        replica.is_leader().then(|| replica.core().term())
    }

    /// Plans the check after a leader's process has ended and every other node has got a report of that.
    pub(super) fn watch_failover(&mut self, ended: usize, term: Term) {
        let configs = self.checkers.possible_configs();
        let [config] = configs.as_slice() else { return };
        let leader = self.machines[ended].id;
        let others: Vec<usize> = (0..self.machines.len())
            .filter(|at| self.machines[*at].id != leader && config.is_voter(self.machines[*at].id))
            .collect();
        if config.is_joint() || !self.is_swift() || !self.are_ready(config, &others, (leader, term)) {
            return;
        }
        // Each voter has its turn. If all campaigns fail, each has another one after a pause, since not all voters knew
        // of the end when the first one asked.
        let turns = 2 * (u32::try_from(others.len()).expect("nodes are few") + 2);
        let bound = self.turn_time() * turns * WAIT_PERCENT_MAX / 100;
        let (elections_won, strikes, crashes) = (self.counts.elections_won, self.counts.strikes, self.counts.crashes);
        let failover = Failover { leader, term, elections_won, strikes, crashes };
        let known_after = self.plan.network.latency_max + END_REPORT_DELAY_MAX;
        self.queue.push(self.now + known_after + bound, SimEvent::FailoverDue(failover));
    }

    pub(super) fn judge_failover(&mut self, failover: Failover) -> Checked {
        let Failover { leader, term, elections_won, strikes, crashes } = failover;
        if !self.phase.is_faulty() || (strikes, crashes) != (self.counts.strikes, self.counts.crashes) {
            return Ok(());
        }
        self.counts.failovers += 1;
        if self.counts.elections_won > elections_won {
            return Ok(());
        }
        let what = format!("nobody leads in time after the process of {leader}, which led {term}, has ended");
        Err(Violation { rule: "R133 failover", what })
    }

    fn turn_time(&self) -> Duration {
        self.plan.settings.election_timeout / TURNS_PER_ELECTION
    }

    /// Whether a campaign fits into a turn: it takes two rounds of messages, and two writes that each wait for another
    /// one.
    fn is_swift(&self) -> bool {
        let plan = &self.plan;
        let campaign = plan.network.latency_max * 4 + plan.lag_max * 6 + plan.disk.latency_max * 4;
        campaign <= self.turn_time() && !plan.settings.lease_reads && !OBSTACLES.iter().any(|fault| plan.has(*fault))
    }

    /// Whether these voters are a majority, followed the leader that has ended, and can campaign and vote.
    fn are_ready(&self, config: &Config, voters: &[usize], (leader, term): (NodeId, Term)) -> bool {
        let is_ready = |at: &usize| {
            let machine = &self.machines[*at];
            let Some(process) = &machine.process else { return false };
            let core = process.replica.core();
            let follows = core.role() == Role::Follower && core.leader() == Some(leader) && core.term() == term;
            let disk_is_well = machine.slowness == 1 && !machine.is_stuck && !machine.disk_may_fail;
            follows
                && disk_is_well
                && machine.paused_until <= self.now
                && !core.is_recovering()
                && process.stops_by.is_none()
                && process.jobs.is_empty()
        };
        let are_connected = |link: Link| self.network.is_open(link);
        let pairs = voters.iter().flat_map(|one| voters.iter().map(move |other| (*one, *other)));
        voters.len() * 2 > config.voters.len()
            && voters.iter().all(is_ready)
            && pairs.filter(|(one, other)| one != other).all(are_connected)
    }
}
