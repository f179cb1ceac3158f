//! After the faults, some nodes (the core) must work again while the others stay broken. Then all nodes must work.
//!
//! | phase | what is broken | what must come |
//! | --- | --- | --- |
//! | faulty | whatever the plan says | safety only |
//! | core | everything but a majority, which is sound and well connected | a leader, a fresh write and a fresh read |
//! | converging | the same; clients are quiet | all of the core hold and have applied the same log |
//! | whole | only ruined and removed nodes, which stay down | all other nodes have converged |
//!
//! With a witness, the core may be one of two voters: the one that the witness names, or either if it names none. In the
//! end, when both have everything, it must name none. The other voter may also stay, with a disk that hangs or is full.

use core::time::Duration;
use std::sync::Arc;

use raftctl_raft::quorum::{halves, majority};
use raftctl_raft::{Config, NodeId, Time, WitnessState};

use super::checkers::Checked;
use super::faults::{both_ways, links_among, one_way};
use super::mishaps::DocumentedCase;
use super::operators::keeps_quorum;
use super::plan::Fault;
use super::script::Violation;
use super::world::{SimEvent, SimulatedCluster, TransportReport};

/// Interval between two checks of the progress.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Number of election timeouts within which there must be a leader, in addition to the time that a process needs to
/// start (§5.6).
const LEADER_WITHIN_TIMEOUTS: u32 = 20;

/// Number of further election timeouts within which a new write and a new read must succeed.
const PROBE_WITHIN_TIMEOUTS: u32 = 20;

/// Time for a process to start, to read back its log, and for clients to find the leader.
const START_GRACE: Duration = Duration::from_secs(3);

/// Further time for copies of the program, which may have to wait for each other's states. A copy that has failed often
/// asks for a state only every 300 s, and the state that it gets may be too old.
const PROGRAMS_TIMEOUT: Duration = Duration::from_secs(690);

/// Heartbeats for each entry that a node lacks: under tiny limits, a follower that is far behind gains only an entry or
/// two with each heartbeat.
const CATCH_UP_HEARTBEATS_PER_ENTRY: u32 = 2;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Faulty,
    Core { since: Start, core: Vec<usize>, has_led: bool },
    Converging { since: Start, core: Vec<usize> },
    Whole { since: Start, nodes: Vec<usize> },
    Done,
}

/// The beginning of a phase, and the number of entries that had to be caught up with then. Entries that are written
/// during the phase extend no deadline, or a world could wait forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Start {
    at: Time,
    entries: u32,
    snapshot_chunks: u32,
}

/// What becomes of the nodes that are not in the core.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rest {
    Down,
    Isolated,
    /// The core does not hear them.
    Mute,
    /// They do not hear the core.
    Deaf,
    /// Each talks with one node of the core only.
    Dangling,
    /// They take part, over the links of the plan.
    Present,
    /// They are well connected, but their disks do not answer.
    Frozen,
    /// They are well connected, but their disks have no room for new entries.
    Full,
}

impl Phase {
    pub(super) fn is_faulty(&self) -> bool {
        *self == Phase::Faulty
    }

    pub(super) fn is_done(&self) -> bool {
        *self == Phase::Done
    }

    /// 0 while faults occur, and 1 afterwards. Each cut of links notes this number; its planned end is ignored if the
    /// number has changed.
    pub(super) fn round(&self) -> u64 {
        u64::from(!self.is_faulty())
    }

    pub(super) fn word(&self) -> &'static str {
        match self {
            Phase::Faulty => "faulty",
            Phase::Core { .. } => "core",
            Phase::Converging { .. } => "converging",
            Phase::Whole { .. } => "whole",
            Phase::Done => "done",
        }
    }
}

impl SimulatedCluster {
    /// Plans the end of the faulty time.
    pub(super) fn plan_recovery(&mut self) {
        self.queue.push(Time::default() + self.plan.span, SimEvent::CheckPhase);
    }

    pub(super) fn check_phase(&mut self) -> Checked {
        let before = self.phase.word();
        let phase = self.phase.clone();
        match phase {
            // All changes that operators have asked for are decided first, because they could change what a quorum is.
            Phase::Faulty if self.operators.are_done() => self.begin_core()?,
            Phase::Faulty => {}
            Phase::Core { since, core, has_led } => self.check_core(since, core, has_led)?,
            Phase::Converging { since, core } => {
                self.leave_if_joint()?;
                if self.have_converged(&core) {
                    self.begin_whole()?;
                } else {
                    self.expect_within(since, self.catch_up_max(since), "all of the core hold the same log", &core)?;
                }
            }
            Phase::Whole { since, nodes } => {
                self.leave_if_joint()?;
                match self.missing(&nodes) {
                    None => self.phase = Phase::Done,
                    Some(what) => {
                        let programs = if self.programs.is_some() { PROGRAMS_TIMEOUT } else { Duration::ZERO };
                        self.expect_within(since, self.catch_up_max(since) + programs, what, &nodes)?;
                    }
                }
            }
            Phase::Done => return Ok(()),
        }
        let after = self.phase.word();
        if before != after {
            self.trace.line(self.now, || format!("* the world is now in its phase: {after}"));
        }
        if !self.phase.is_done() {
            self.queue.push(self.now + POLL_INTERVAL, SimEvent::CheckPhase);
        }
        Ok(())
    }

    /// Chooses a quorum of every configuration that may be in force, mends it, and breaks the rest for good.
    fn begin_core(&mut self) -> Checked {
        self.settle_copies();
        let count = self.machines.len();
        let configs = self.checkers.possible_configs();
        let Some(core) = self.choose_core(&configs) else {
            assert!(self.victim().is_some(), "operators and faults leave a quorum of every configuration");
            self.note_documented(DocumentedCase::Waits);
            self.phase = Phase::Done;
            return Ok(());
        };
        let rest: Vec<usize> = (0..count).filter(|at| !core.contains(at)).collect();
        let settings = &self.plan.settings;
        let may_disturb = settings.pre_vote && settings.check_quorum;
        // A node outside the core that talks with one node of the core must not be a quorum with it.
        let may_dangle = configs.iter().flat_map(|config| halves(config)).all(|half| majority(half.len()) > 2);
        let is_alone = core.len() == 1 && self.may_go_on_alone(&configs, core[0]);
        let is_sick = is_alone && self.victim().is_some();
        let state = match self.fault_rng.below(if may_disturb { 6 } else { 2 }) {
            0 => Rest::Down,
            2 if is_sick => Rest::Frozen,
            3 if is_sick && self.plan.has(Fault::LowDisk) => Rest::Full,
            4 if is_sick => Rest::Present,
            _ if is_alone => Rest::Isolated,
            2 => Rest::Mute,
            3 => Rest::Deaf,
            4 if may_dangle => Rest::Dangling,
            5 => Rest::Present,
            _ => Rest::Isolated,
        };
        self.phase = Phase::Core { since: self.starts_now(), core: core.clone(), has_led: false };
        self.break_rest(&core, &rest, state);
        if let Some(witness) = &mut self.witness {
            // Otherwise the other voter could go on alone instead of the core.
            witness.calm(if is_alone { &rest } else { &[] });
        }
        let names = core.iter().map(|at| self.name(*at)).collect::<Vec<_>>().join(" ");
        self.trace.line(self.now, || format!("* the core is {names}, the rest is {state:?}"));
        self.note_fault("heal", None, format_args!("no more faults: {names} must work again, alone if need be"));
        for at in &core {
            self.mend_machine(*at)?;
        }
        self.calm(&if matches!(state, Rest::Frozen | Rest::Full) { [&core[..], &rest].concat() } else { core.clone() });
        self.plan_probe(&core);
        Ok(())
    }

    /// Chooses random members that never lost data: at least a quorum of every configuration that may be in force, and
    /// perhaps some more. None if there is no such quorum.
    fn choose_core(&mut self, configs: &[Arc<Config>]) -> Option<Vec<usize>> {
        let is_member = |at: &usize| configs.iter().any(|config| config.is_member(self.machines[*at].id));
        let mut order: Vec<usize> =
            (0..self.machines.len()).filter(|at| is_member(at) && !self.may_lack_data(*at)).collect();
        self.fault_rng.shuffle(&mut order);
        let is_quorum = |nodes: &[usize]| {
            let is_there = |id: NodeId| nodes.iter().any(|at| self.machines[*at].id == id);
            configs.iter().all(|config| keeps_quorum(config, is_there))
                || nodes.iter().any(|at| self.may_go_on_alone(configs, *at))
        };
        let least = (1..=order.len()).find(|size| is_quorum(&order[..*size]))?;
        let size = self.fault_rng.between(least as u64, order.len() as u64) as usize;
        order.truncate(size);
        order.sort_unstable();
        Some(order)
    }

    /// Whether this voter of a pair must work without the other one, because the witness does not name that.
    fn may_go_on_alone(&self, configs: &[Arc<Config>], at: usize) -> bool {
        let ([config], id) = (configs, self.machines[at].id) else { return false };
        // A learner could soon be a third voter.
        let is_pair = config.voters.len() == 2 && config.members.len() == 2;
        let can_own = self.usable_witness(config, at).is_some_and(|state| state.owner.is_none_or(|owner| owner == id));
        // A node follows its own log, in which a change that was never committed may have removed the witness.
        let has_config = self.checkers.stored_config(id).is_none_or(|own| own.witness() == config.witness());
        is_pair && config.is_voter(id) && can_own && has_config && !self.is_behind_its_past(at)
    }

    /// What the witness holds, unless this machine must refuse it.
    fn usable_witness(&self, config: &Config, at: usize) -> Option<&WitnessState> {
        let (state, machine) = (self.witness.as_ref()?.named_by(config)?, &self.machines[at]);
        let noted = machine.witness_seen.version_of(config.witness()?, config.witness_id());
        let seen = machine.process.as_ref().map_or(0, |process| process.replica.core().witness_version()).max(noted);
        (state.version >= seen).then_some(state)
    }

    fn break_rest(&mut self, core: &[usize], rest: &[usize], state: Rest) {
        let links = match state {
            Rest::Down => {
                for at in rest {
                    self.switch_off(*at);
                }
                Vec::new()
            }
            Rest::Isolated => both_ways(core, rest),
            Rest::Mute => one_way(rest, core),
            Rest::Deaf => one_way(core, rest),
            Rest::Dangling => [both_ways(&core[1..], rest), links_among(rest)].concat(),
            Rest::Present | Rest::Frozen | Rest::Full => {
                for at in rest {
                    self.machines[*at].is_stuck |= state == Rest::Frozen;
                    self.machines[*at].lacks_room |= state == Rest::Full;
                }
                self.network.clear_cuts(&both_ways(core, rest));
                Vec::new()
            }
        };
        self.network.cut(&links);
    }

    /// Ends a machine's process. Nothing that was planned before starts it again.
    fn switch_off(&mut self, at: usize) {
        self.kill(at);
        let machine = &mut self.machines[at];
        machine.incarnation += 1;
        machine.start_planned = true;
    }

    /// Repairs everything about one machine.
    fn mend_machine(&mut self, at: usize) -> Checked {
        let machine = &mut self.machines[at];
        machine.disk.set_full(false);
        machine.disk.set_out_of_files(false);
        machine.disk.cancel_failure();
        (machine.is_full, machine.lacks_files, machine.memory_max) = (false, false, None);
        (machine.slowness, machine.lacks_room) = (1, false);
        machine.paused_until = self.now;
        let is_stopping = machine.process.as_ref().is_some_and(|process| process.stops_by.is_some());
        self.unstick(at);
        if is_stopping {
            // It was asked to stop and takes no more writes: it stops now, and starts anew.
            self.kill(at);
        }
        let is_up = self.machines[at].is_up();
        self.machines[at].start_planned = false;
        self.plan_start(at, Duration::from_millis(1));
        if is_up { self.turn(at) } else { Ok(()) }
    }

    fn calm(&mut self, nodes: &[usize]) {
        for from in nodes {
            for to in nodes.iter().filter(|to| *to != from) {
                self.network.calm((*from, *to));
            }
        }
    }

    fn check_core(&mut self, since: Start, core: Vec<usize>, mut has_led: bool) -> Checked {
        let timeout = self.plan.settings.election_timeout;
        has_led = has_led || self.leader().is_some();
        self.leave_if_joint()?;
        if !has_led {
            self.expect_within(since, timeout * LEADER_WITHIN_TIMEOUTS + START_GRACE, "the core has a leader", &core)?;
        }
        if self.has_probed(since.at) {
            self.clients.are_quiet = true;
            self.clients.stop_probing();
            self.phase = Phase::Converging { since: self.starts_now(), core };
            return Ok(());
        }
        self.expect_within(
            since,
            self.catch_up_max(since),
            "a fresh write and a fresh read succeed in the core",
            &core,
        )?;
        self.phase = Phase::Core { since, core, has_led };
        Ok(())
    }

    pub(super) fn begin_whole(&mut self) -> Checked {
        let configs = self.checkers.possible_configs();
        let is_member = |at: &usize| configs.iter().any(|config| config.is_member(self.machines[*at].id));
        let (members, others): (Vec<usize>, Vec<usize>) = (0..self.machines.len()).partition(is_member);
        for at in others {
            // A node that is no longer a member is never started again.
            self.switch_off(at);
        }
        let nodes: Vec<usize> = members.into_iter().filter(|at| !self.machines[*at].is_ruined).collect();
        self.phase = Phase::Whole { since: self.starts_now(), nodes: nodes.clone() };
        self.report_absent_nodes(&nodes);
        if let Some(witness) = &mut self.witness {
            witness.calm(&[]);
        }
        for at in &nodes {
            self.mend_machine(*at)?;
        }
        self.calm(&nodes);
        Ok(())
    }

    /// Reports to `nodes` that their connections to all other nodes are lost. Without that, a node that never comes
    /// back would still count as reachable at its old address, which another node may have now.
    fn report_absent_nodes(&mut self, nodes: &[usize]) {
        if !self.plan.are_introduced() {
            return;
        }
        for absent in (0..self.machines.len()).filter(|at| !nodes.contains(at)) {
            nodes
                .iter()
                .for_each(|at| self.plan_report(*at, TransportReport::ConnectionLost(self.machines[absent].id)));
        }
    }

    /// The leader of the newest term that has one. It need not belong to the core if other nodes can still reach a
    /// majority; and a node that no other node hears may be in a later term.
    pub(super) fn leader(&self) -> Option<usize> {
        let leading = self.machines.iter().enumerate().filter_map(|(at, machine)| {
            let replica = &machine.process.as_ref()?.replica;
            replica.is_leader().then(|| (replica.core().term(), at))
        });
        leading.max().map(|(_, at)| at)
    }

    /// Whether all of these nodes that are members run, follow the same leader, have the same log, and have applied it,
    /// and no change of members is in progress.
    fn have_converged(&self, nodes: &[usize]) -> bool {
        let Some(leader) = self.leader() else { return false };
        let Some(leading) = &self.machines[leader].process else { return false };
        let core = leading.replica.core();
        let config = core.config();
        if config.is_joint() || core.config_index() > core.commit() {
            return false;
        }
        nodes.iter().all(|at| {
            let machine = &self.machines[*at];
            if !config.is_member(machine.id) {
                return true;
            }
            let Some(process) = &machine.process else { return machine.is_ruined };
            let core = process.replica.core();
            !machine.is_recovering
                && self.checkers.same_logs(leader, *at)
                && core.term() == leading.replica.core().term()
                && process.replica.map().applied() == core.last().index.0
                && self.client_links.open_at(*at) == 0
        })
    }

    /// What must still happen before the world has recovered.
    fn missing(&self, nodes: &[usize]) -> Option<&'static str> {
        if !self.clients.are_all_idle() {
            return Some("clients have their answers");
        }
        if !self.txn_clients.are_idle() {
            return Some("transaction clients are done");
        }
        let Some(leader) = self.leader().filter(|_| self.have_converged(nodes)) else {
            return Some("all members have the same log");
        };
        if self.has_needless_owner(leader, nodes) {
            return Some("the witness names no voter");
        }
        if !self.have_same_settings(leader, nodes) {
            return Some("all members have the same settings");
        }
        if !self.has_newest_addresses(leader) {
            return Some("the configuration has the address of each member");
        }
        if self.programs.as_ref().is_some_and(|programs| !programs.callers.are_idle()) {
            return Some("callers have their answers");
        }
        if !self.have_same_programs(nodes) {
            return Some("all copies of the program have the same state");
        }
        self.has_leases(leader).then_some("leases have ended")
    }

    /// Whether the witness names a voter although both voters of a pair are there (R144).
    fn has_needless_owner(&self, leader: usize, nodes: &[usize]) -> bool {
        let Some(process) = &self.machines[leader].process else { return false };
        let config = process.replica.core().config();
        let voters = &config.voters;
        let is_there =
            |id: &NodeId| nodes.iter().any(|at| self.machines[*at].id == *id && !self.machines[*at].is_ruined);
        let is_owned = self.usable_witness(config, leader).is_some_and(|state| state.owner.is_some());
        is_owned && voters.len() == 2 && voters.iter().all(is_there)
    }

    /// Whether the same settings are in force wherever the same log is (R131).
    fn have_same_settings(&self, leader: usize, nodes: &[usize]) -> bool {
        let settings = |at: usize| self.machines[at].process.as_ref().map(|process| process.replica.settings());
        let config = settings(leader).map(|(_, at)| at);
        nodes
            .iter()
            .all(|at| settings(*at).is_none_or(|known| Some(known.1) != config || Some(known) == settings(leader)))
    }

    /// Whether there are leases left, whose keys will still expire (R110).
    fn has_leases(&self, leader: usize) -> bool {
        let process = self.machines[leader].process.as_ref();
        process.is_some_and(|process| !process.replica.map().leases().is_empty())
    }

    fn starts_now(&self) -> Start {
        let entries = u32::try_from(self.checkers.written_to().0).unwrap_or(u32::MAX);
        Start { at: self.now, entries, snapshot_chunks: self.snapshot_chunks() }
    }

    /// The time it takes to receive all entries, or snapshots of them, and to read them back.
    fn catch_up_max(&self, since: Start) -> Duration {
        let received = self.plan.settings.heartbeat_interval * CATCH_UP_HEARTBEATS_PER_ENTRY;
        let read_back = self.plan.disk.latency_max + Duration::from_millis(1);
        let timeouts = LEADER_WITHIN_TIMEOUTS + PROBE_WITHIN_TIMEOUTS + since.snapshot_chunks;
        self.plan.settings.election_timeout * timeouts + START_GRACE * 3 + (received + read_back) * since.entries
    }

    /// Number of chunks until every node has a snapshot, if they get them one after the other. A lost chunk is sent
    /// again only after an election timeout or more (R90).
    fn snapshot_chunks(&self) -> u32 {
        let replicas = self.machines.iter().filter_map(|machine| Some(&machine.process.as_ref()?.replica));
        let sizes = replicas.filter_map(|replica| Some(replica.core().snapshot()?.size_bytes));
        let chunk_bytes = u64::from(self.plan.limits.chunk_bytes_max.max(1));
        let chunks = sizes.max().unwrap_or_default().div_ceil(chunk_bytes) * self.machines.len() as u64;
        u32::try_from(chunks).unwrap_or(u32::MAX)
    }

    fn expect_within(&self, since: Start, timeout: Duration, what: &str, nodes: &[usize]) -> Checked {
        if self.now.since(since.at) <= timeout {
            return Ok(());
        }
        let states: Vec<String> = nodes.iter().map(|at| self.describe(*at)).collect();
        let what = format!("not within {} ms: {what}; {}", timeout.as_millis(), states.join("; "));
        Err(Violation { rule: "liveness", what })
    }

    fn describe(&self, at: usize) -> String {
        let machine = &self.machines[at];
        let Some(process) = &machine.process else { return format!("{} is down", self.name(at)) };
        let core = process.replica.core();
        format!(
            "{} {} in term {} holds {} commits {} applied {} with {} open",
            self.name(at),
            core.role(),
            core.term(),
            core.last(),
            core.commit(),
            process.replica.map().applied(),
            self.client_links.open_at(at)
        )
    }
}

#[cfg(test)]
mod tests {
    use raftctl_replica::Input;

    use super::super::plan::{FAULTS, Fault, Plan, RunOptions};
    use super::super::run::run_world;
    use super::*;

    /// A node has reported its address to the two others, and then ended for good without their notice. One of the two
    /// now has that address.
    #[test]
    fn the_address_of_a_node_that_never_comes_back_is_free_in_the_end() {
        for seed in 0..4 {
            let without = FAULTS.iter().map(|(fault, _)| *fault).filter(|fault| *fault != Fault::Move).collect();
            let span = Duration::from_secs(3);
            let options = RunOptions { without, nodes: Some(3), span, quiet_until: span, ..RunOptions::default() };
            let mut world = SimulatedCluster::new(Plan::of(seed, &options), false);
            while world.checkers.committed().0 < 5 {
                world.step().expect("nothing goes wrong");
            }
            let moves = world.leader().expect("a leader has committed these");
            let (stays, goes) = ((moves + 1) % 3, (moves + 2) % 3);
            let address = "elsewhere:1".to_owned();
            let (node, speaks) = (world.machines[goes].id, world.machines[goes].speaks);
            let word = Input::Introduced { node, address: address.clone(), speaks };
            world.switch_off(goes);
            world.machines[goes].is_ruined = true;
            world.machines[moves].address = Some(address);
            world.strike_kill(moves);
            while !world.machines[moves].is_up() {
                world.step().expect("nothing goes wrong");
            }
            for at in [stays, moves] {
                world.input(at, word.clone()).expect("nothing goes wrong");
            }
            let report = run_world(&mut world);
            assert!(report.violation.is_none(), "seed {seed}: {:?}", report.violation);
        }
    }

    #[test]
    fn writes_during_a_phase_do_not_extend_its_time() {
        let without = FAULTS.iter().map(|(fault, _)| *fault).collect();
        let mut plan = Plan::of(4, &RunOptions { without, nodes: Some(3), ..RunOptions::default() });
        (plan.workload.clients, plan.workload.reads_percent) = (4, 0);
        plan.workload.think = Duration::from_millis(50);
        (plan.settings.election_timeout, plan.settings.heartbeat_interval) =
            (Duration::from_millis(500), Duration::from_millis(50));
        let mut world = SimulatedCluster::new(plan, false);
        while world.checkers.committed().0 < 10 {
            world.step().expect("nothing goes wrong");
        }
        // No client sends the requests for which this phase waits.
        world.phase = Phase::Core { since: world.starts_now(), core: vec![0, 1, 2], has_led: true };
        world.queue.push(world.now, SimEvent::CheckPhase);
        let violation = loop {
            if let Err(violation) = world.step() {
                break violation;
            }
            assert!(world.counts.events < 400_000, "it waits for ever");
        };
        assert!(violation.rule == "liveness" && violation.what.contains("a fresh write"), "{violation}");
        assert!(world.checkers.committed().0 > 500, "clients went on");
    }
}
