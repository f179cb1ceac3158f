//! A whole world in one thread: machines, network, clients and faults, driven by a queue of planned events.
//!
//! One event happens at a time. A machine reacts to it with one turn of its replica, as a real node does. After each
//! turn the checkers compare the world with the rules, and the first broken rule ends the run. Everything comes from
//! the plan and its seed: the same plan gives the same world, to the last message.

use core::mem;
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{ClientId, Request};
use raftctl_kv::codec::Loaded;
use raftctl_raft::{Config, NodeId, Registration, Time};
use raftctl_replica::{Fetch, Input, LongJob, Outputs};
use raftctl_router::Completion;
use raftctl_storage::{Note, OpenError};

use super::checkers::{Checked, Checkers};
use super::client_links::{ClientLinks, LinkStep};
use super::clients::Clients;
use super::copies::Prepared;
use super::counts::Counts;
use super::disk_use;
use super::failover::Failover;
use super::faults::Recovery;
use super::mishaps::Mishaps;
use super::network::Network;
use super::operators::Operators;
use super::plan::{Fault, Plan, SECTOR_FAULTS};
use super::process::{Clock, INPUTS_PER_TURN_MAX, Machine, Process, begin_recovery, first_config};
use super::programs::Programs;
use super::queue::Queue;
use super::recover::Phase;
use super::rng::SeededRng;
use super::script::Violation;
use super::trace::{Trace, describe_write, mark_of};
use super::txn_clients::TxnClients;
use super::watch_clients::WatchClients;
use super::witness::{SimulatedWitness, WitnessStep};

/// Pause of a machine before it tries again to open a disk that could not be read or written.
pub(super) const REOPEN_AFTER: Duration = Duration::from_secs(1);

/// Time until the next turn of a process that has more to do.
pub(super) const MORE_AFTER: Duration = Duration::from_micros(20);

/// Maximum number of machines that join a world after its beginning.
pub(super) const NEWCOMERS_MAX: usize = 6;

/// Numbers of the random streams that are drawn from the seed, one for each purpose.
const PURPOSE_NETWORK: u64 = 2;
const PURPOSE_DISKS: u64 = 3;
const PURPOSE_FAULTS: u64 = 4;
const PURPOSE_CLIENTS: u64 = 5;
const PURPOSE_CLOCKS: u64 = 6;
const PURPOSE_TURNS: u64 = 7;
const PURPOSE_TXNS: u64 = 10;
const PURPOSE_WATCHES: u64 = 11;

/// A planned event.
#[derive(Debug)]
pub(super) enum SimEvent {
    /// A frame reaches the end of its link.
    Arrive {
        from: usize,
        to: usize,
        frame: Bytes,
        bulk: bool,
    },
    Turn {
        at: usize,
        incarnation: u64,
    },
    /// A deadline of the replica.
    Wake {
        at: usize,
        incarnation: u64,
    },
    /// The disk has written the group under way.
    Written {
        at: usize,
        incarnation: u64,
    },
    Fetched {
        at: usize,
        incarnation: u64,
        fetch: Fetch,
    },
    /// The work on a snapshot file that was under way is done.
    JobDone {
        at: usize,
        incarnation: u64,
    },
    /// Another thread has done a long job.
    LongJobDone {
        at: usize,
        incarnation: u64,
        job: LongJob,
    },
    /// A transport reports to its node what has happened to a peer.
    TransportReport {
        at: usize,
        incarnation: u64,
        report: TransportReport,
    },
    /// A process sends another one its address and the newest entry version that it understands.
    Hello {
        from: usize,
        incarnation: u64,
        to: usize,
    },
    Start {
        at: usize,
        incarnation: u64,
    },
    Resume {
        at: usize,
    },
    ClientActs {
        client: usize,
    },
    WatchClientActs {
        client: usize,
    },
    ClientLink(LinkStep),
    /// A node has waited long enough for the state of another copy of the program.
    FetchDeadline {
        at: usize,
        connection: ClientId,
    },
    InjectFault(Fault),
    Recover(Recovery),
    /// The copy of the program does its work.
    ProgramActs {
        at: usize,
        incarnation: u64,
    },
    /// A process gets the reports about the other copies of the program.
    ProgramReports {
        at: usize,
    },
    Witness(WitnessStep),
    /// There must be a new leader by now.
    FailoverDue(Failover),
    /// The run checks whether its present phase is over.
    CheckPhase,
}

impl SimEvent {
    /// The only node whose state the event can change; none if there may be others.
    fn only_node(&self) -> Option<usize> {
        match self {
            SimEvent::Arrive { to, .. } => Some(*to),
            SimEvent::Turn { at, .. }
            | SimEvent::Wake { at, .. }
            | SimEvent::Written { at, .. }
            | SimEvent::Fetched { at, .. }
            | SimEvent::LongJobDone { at, .. }
            | SimEvent::JobDone { at, .. } => Some(*at),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransportReport {
    ConnectionLost(NodeId),
    /// The peer's process has ended. Its machine or the process itself has said so.
    ProcessEnded(NodeId),
    /// The peer's machine does not answer.
    MachineSilent(NodeId),
    /// The link to the peer was full, so messages to it were dropped.
    MessagesDropped(NodeId),
}

/// The whole world of a run.
pub(super) struct SimulatedCluster {
    pub plan: Plan,
    pub now: Time,
    pub queue: Queue<SimEvent>,
    pub machines: Vec<Machine>,
    pub network: Network,
    pub client_links: ClientLinks,
    pub clients: Clients,
    pub txn_clients: TxnClients,
    pub watch_clients: WatchClients,
    /// None in worlds whose nodes run no program.
    pub programs: Option<Programs>,
    /// None in worlds whose first configuration has no witness.
    pub witness: Option<SimulatedWitness>,
    pub operators: Operators,
    pub mishaps: Mishaps,
    pub checkers: Checkers,
    /// The clients of a learner, each with its answer. None outside of laboratories.
    pub learner: Option<Vec<(usize, Completion)>>,
    pub trace: Trace,
    pub counts: Counts,
    pub phase: Phase,
    /// The snapshot that `restores` keeps as a backup.
    pub backup: Option<Loaded>,
    /// By node and peer: the machine with which the node is connected. Without an entry, it is the peer's original one.
    pub connections: BTreeMap<(usize, NodeId), usize>,
    /// The newest registration that a peer has shown to a process.
    pub shown_registrations: BTreeMap<(usize, NodeId), Registration>,
    pub disk_rng: SeededRng,
    pub fault_rng: SeededRng,
    pub client_rng: SeededRng,
    pub turn_rng: SeededRng,
    clock_rng: SeededRng,
    out: Outputs,
    pub frame_buffer: BytesMut,
}

impl SimulatedCluster {
    /// A founded cluster, all nodes about to start.
    pub(super) fn new(plan: Plan, keeps_lines: bool) -> SimulatedCluster {
        let seed = plan.seed;
        let count = usize::try_from(plan.nodes).expect("nodes are few");
        let places = count + NEWCOMERS_MAX;
        let network = Network::new(places, plan.network.clone(), SeededRng::stream(seed, PURPOSE_NETWORK));
        let mut client_rng = SeededRng::stream(seed, PURPOSE_CLIENTS);
        let mut links = ClientLinks::default();
        let clients = Clients::new(&plan.workload, count, &mut links, &mut client_rng);
        let txn_rng = SeededRng::stream(seed, PURPOSE_TXNS);
        let txn_clients = TxnClients::new(plan.workload.txn_clients, count, &mut links, txn_rng);
        let programs = Programs::of(&plan, &mut links);
        let mut world = SimulatedCluster {
            now: Time::default(),
            queue: Queue::default(),
            machines: Vec::with_capacity(places),
            network,
            client_links: links,
            clients,
            txn_clients,
            watch_clients: WatchClients::new(plan.workload.watch_clients, SeededRng::stream(seed, PURPOSE_WATCHES)),
            programs,
            witness: SimulatedWitness::of(&plan),
            operators: Operators::default(),
            mishaps: Mishaps::default(),
            checkers: Checkers::default(),
            learner: None,
            trace: Trace::new(keeps_lines),
            counts: Counts::default(),
            phase: Phase::Faulty,
            backup: None,
            connections: BTreeMap::new(),
            shown_registrations: BTreeMap::new(),
            disk_rng: SeededRng::stream(seed, PURPOSE_DISKS),
            fault_rng: SeededRng::stream(seed, PURPOSE_FAULTS),
            client_rng,
            turn_rng: SeededRng::stream(seed, PURPOSE_TURNS),
            clock_rng: SeededRng::stream(seed, PURPOSE_CLOCKS),
            out: Outputs::default(),
            frame_buffer: BytesMut::new(),
            plan,
        };
        for _ in 0..count {
            let at = world.add_machine();
            world.plan_start(at, Duration::ZERO);
        }
        world.plan_clients();
        world.plan_txn_clients();
        world.plan_watch_clients();
        world.plan_programs();
        world.plan_faults();
        world
    }

    /// Adds a machine with a founded disk, which does not run yet. Returns its place.
    pub(super) fn add_machine(&mut self) -> usize {
        let at = self.machines.len();
        let id = NodeId(at as u64 + 1);
        let rate = self.clock_rate();
        let mut machine = Machine::new(id, Clock::new(rate));
        if at < self.plan.nodes as usize && id.0 % 2 == 1 {
            // In worlds with old programs, every other founding member has one.
            machine.speaks = self.plan.entry_version;
        }
        let mut first = Config { entry_version: self.plan.entry_version, ..first_config(self.plan.nodes) };
        if let Some(witness) = &self.witness {
            witness.name_in(&mut first);
        }
        machine.create_directory(&first, &self.plan.settings);
        if self.plan.lying_disks {
            machine.disk.lie();
        }
        if SECTOR_FAULTS.iter().any(|fault| self.plan.has(*fault)) {
            machine.disk.may_decay();
        }
        self.machines.push(machine);
        self.checkers.add_node();
        at
    }

    /// Rate of a new clock, at most a tenth off. With lease reads, no two clocks differ by more than the settings
    /// allow.
    fn clock_rate(&mut self) -> u64 {
        const TRUE_RATE: u64 = 1_000_000;
        if !self.plan.has(Fault::Clocks) {
            TRUE_RATE
        } else if self.plan.settings.lease_reads {
            let apart = u64::from(self.plan.settings.clock_drift_ppm);
            if self.clock_rng.coin() {
                // The two extremes of what is allowed.
                if self.clock_rng.coin() { TRUE_RATE } else { TRUE_RATE + apart }
            } else {
                self.clock_rng.between(TRUE_RATE, TRUE_RATE + apart)
            }
        } else {
            self.clock_rng.between(900_000, 1_100_000)
        }
    }

    /// Handles the next event.
    pub(super) fn step(&mut self) -> Checked {
        let (at, what) = self.queue.pop().expect("the queue always has a next event");
        assert!(at >= self.now, "time does not run backwards");
        (self.now, self.checkers.now) = (at, at);
        self.counts.events += 1;
        let may_cut = matches!(what, SimEvent::InjectFault(_) | SimEvent::Recover(_) | SimEvent::CheckPhase);
        let only = what.only_node();
        let done = self.handle(what);
        if self.trace.story.is_some() {
            match only {
                Some(at) => self.note_state(at),
                None => self.note_states(),
            }
            if may_cut {
                self.note_links();
            }
        }
        done
    }

    fn handle(&mut self, what: SimEvent) -> Checked {
        match what {
            SimEvent::Arrive { from, to, frame, bulk } => self.arrive(from, to, &frame, bulk),
            SimEvent::Turn { at, incarnation } => {
                let Some(process) = self.process_of(at, incarnation) else { return Ok(()) };
                process.turn_planned = false;
                self.turn(at)
            }
            SimEvent::Wake { at, incarnation } => self.wake(at, incarnation),
            SimEvent::Written { at, incarnation } => self.group_written(at, incarnation),
            SimEvent::Fetched { at, incarnation, fetch } => self.fetched(at, incarnation, &fetch),
            SimEvent::LongJobDone { at, incarnation, job } => self.long_job_done(at, incarnation, job),
            SimEvent::JobDone { at, incarnation } => self.job_done(at, incarnation),
            SimEvent::TransportReport { at, incarnation, report } => self.take_report(at, incarnation, report),
            SimEvent::Hello { from, incarnation, to } => self.hello(from, incarnation, to),
            SimEvent::Start { at, incarnation } => self.start(at, incarnation),
            SimEvent::Resume { at } => {
                if self.machines[at].is_up() {
                    self.note_fault("resume", Some(at), "went on");
                    self.turn(at)
                } else {
                    Ok(())
                }
            }
            SimEvent::ClientActs { client } => self.client_acts(client),
            SimEvent::WatchClientActs { client } => self.watch_client_acts(client),
            SimEvent::ClientLink(step) => self.step_client_link(step),
            SimEvent::FetchDeadline { at, connection } => self.fetch_deadline(at, connection),
            SimEvent::InjectFault(fault) => self.inject_fault(fault),
            SimEvent::Recover(mend) => self.recover_from(mend),
            SimEvent::ProgramActs { at, incarnation } => self.program_acts(at, incarnation),
            SimEvent::ProgramReports { at } => self.deliver_program_reports(at),
            SimEvent::Witness(step) => self.step_witness(step),
            SimEvent::FailoverDue(failover) => self.judge_failover(failover),
            SimEvent::CheckPhase => self.check_phase(),
        }
    }

    pub(super) fn process_of(&mut self, at: usize, incarnation: u64) -> Option<&mut Process> {
        let machine = &mut self.machines[at];
        machine.process.as_mut().filter(|_| machine.incarnation == incarnation)
    }

    /// Hands an input to a running process. Its next turn follows at once or a little later.
    pub(super) fn input(&mut self, at: usize, input: Input) -> Checked {
        let machine = &mut self.machines[at];
        let Some(process) = &mut machine.process else { return Ok(()) };
        process.inbox.push_back(input);
        if machine.paused_until > self.now {
            return Ok(());
        }
        if self.plan.lag_max.is_zero() {
            return self.turn(at);
        }
        if !process.turn_planned {
            process.turn_planned = true;
            let due = self.now + self.turn_rng.span(Duration::ZERO, self.plan.lag_max);
            let incarnation = machine.incarnation;
            self.queue.push(due, SimEvent::Turn { at, incarnation });
        }
        Ok(())
    }

    /// Opens the disk and starts the process on it.
    fn start(&mut self, at: usize, incarnation: u64) -> Checked {
        let machine = &mut self.machines[at];
        if machine.is_up() || machine.incarnation != incarnation || machine.is_ruined {
            return Ok(());
        }
        machine.start_planned = false;
        machine.incarnation += 1;
        machine.disk.plug_in();
        machine.clock.restart(self.now);
        machine.disk_may_fail = machine.is_full || machine.lacks_files;
        let id = machine.id;
        self.trace.event(self.now, 1, id.0);
        let (journal, found) = match disk_use::open(machine, &self.plan) {
            Ok(opened) => opened,
            Err(error) => return self.not_opened(at, &error),
        };
        let was_cut = journal.notes().iter().any(|note| matches!(note, Note::Salvaged { .. }));
        if was_cut && !machine.is_rotten {
            let what = format!("{id} sets aside a part of a log that was not hurt: {:?}", journal.notes());
            return Err(Violation { rule: "R61 recovery", what });
        }
        self.checkers.check_start(at, id, &found, was_cut)?;
        self.counts.starts += 1;
        self.counts.repairs_begun += u64::from(was_cut);
        machine.is_recovering = found.is_recovering;
        let is_recovering = found.is_recovering;
        match self.prepare_start(at, &found)? {
            Prepared::Ready => {}
            Prepared::Outdated => return self.end_outdated(at),
            Prepared::Retry => {
                drop(journal);
                self.checkers.note_stop(at, &[]);
                self.plan_start(at, REOPEN_AFTER);
                return Ok(());
            }
        }
        self.note_fault("start", Some(at), "started");
        let machine = &mut self.machines[at];
        let (now, seed) = (self.now, self.disk_rng.roll());
        self.trace.line(now, || {
            let how = if is_recovering { ", which is to be repaired" } else { "" };
            format!("* {id} starts in term {} with its log up to {}{how}", found.hard_state.term, found.entries.last())
        });
        let local = machine.clock.local(now);
        let (limits, rules, watch_limits) = (self.plan.limits.clone(), self.plan.rules, self.watch_clients.limits);
        let mut process = Process::boot(journal, found, limits, rules, seed, local, watch_limits).map_err(|error| {
            Violation { rule: "R4 start", what: format!("{id} does not start from what was proven: {error}") }
        })?;
        process.queues.set_limited(super::shares::limited_in(&self.plan));
        let machine = &mut self.machines[at];
        machine.process = Some(process);
        machine.is_rotten &= is_recovering || machine.is_damaged();
        self.recall_witness(at);
        self.start_program(at);
        self.introduce(at);
        self.turn(at)
    }

    /// A node must start if its disk is undamaged (R61, R62). It may refuse a damaged disk, and then stays down.
    fn not_opened(&mut self, at: usize, error: &OpenError) -> Checked {
        let machine = &mut self.machines[at];
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ {id} does not open its disk: {error}"));
        match error {
            OpenError::Io { .. } if machine.disk_may_fail => {
                self.plan_start(at, REOPEN_AFTER);
                Ok(())
            }
            // The sector that was misread can be read at the next attempt.
            _ if machine.is_rotten && !machine.is_damaged() => {
                self.plan_start(at, REOPEN_AFTER);
                Ok(())
            }
            // The node has reported the damage, as it must.
            _ if machine.is_rotten => {
                self.counts.refused_disks += 1;
                machine.is_ruined = true;
                self.give_up_other_copy(at);
                Ok(())
            }
            _ => {
                let what = format!("{id} does not open a disk that was not hurt: {error}");
                Err(Violation { rule: "R61 recovery", what })
            }
        }
    }

    /// A machine that is down will start after `pause`, unless that was planned before.
    pub(super) fn plan_start(&mut self, at: usize, pause: Duration) {
        let machine = &mut self.machines[at];
        if machine.is_up() || machine.start_planned || machine.is_ruined {
            return;
        }
        machine.start_planned = true;
        let incarnation = machine.incarnation;
        self.queue.push(self.now + pause, SimEvent::Start { at, incarnation });
    }

    /// Kills a process. Its disk keeps all finished writes, and the beginning of those under way.
    pub(super) fn kill(&mut self, at: usize) {
        self.cut_job_short(at);
        let machine = &mut self.machines[at];
        let Some(mut process) = machine.process.take() else { return };
        machine.incarnation += 1;
        self.counts.crashes += 1;
        let flight = mem::take(&mut process.flight);
        if !flight.is_empty() {
            machine.disk.cut_off_after(cut_off_after(&mut self.disk_rng));
            // The process has ended, so the result does not matter.
            let _ = process.journal.write_group(&flight);
        }
        drop(process);
        machine.disk.plug_in();
        self.checkers.note_stop(at, &flight);
        self.lose_connections(at);
        self.operators.lose(at);
    }

    /// Takes one turn of a node: passes what has arrived to its replica, and does what the replica asks for.
    pub(super) fn turn(&mut self, at: usize) -> Checked {
        let now = self.now;
        if self.machines[at].paused_until <= now {
            self.note_room(at);
            self.note_memory(at)?;
        }
        let machine = &mut self.machines[at];
        let Some(process) = &mut machine.process else { return Ok(()) };
        if machine.paused_until > now {
            return Ok(());
        }
        self.counts.turns += 1;
        let (local, wall_ms) = (machine.clock.local(now), machine.clock.wall_ms(now));
        let can_take = process.can_take();
        let mut left = VecDeque::new();
        for _ in 0..process.inbox.len().min(INPUTS_PER_TURN_MAX) {
            let input = process.inbox.pop_front().expect("it was counted");
            let must_wait = !can_take && matches!(input, Input::Peer(_) | Input::Client { .. });
            if must_wait {
                left.push_back(input);
            } else {
                process.take_input(local, wall_ms, input);
            }
        }
        left.append(&mut process.inbox);
        process.inbox = left;
        let mut out = mem::take(&mut self.out);
        process.end_turn(local, wall_ms, &mut out);
        if process.replica.core().is_recovering() && !machine.is_recovering {
            // The node has just learned that it has lost entries (R120). It records that on its disk before any other
            // node can see that it knows.
            machine.is_recovering = true;
            if let Err(error) = begin_recovery(&machine.disk) {
                out.fatal = Some(raftctl_raft::Fault::Disk { what: error.to_string() });
            }
        }
        let checked = self.checkers.check_turn(at, &process.replica, &out);
        let done = checked.and_then(|()| self.carry_out(at, &mut out));
        self.end_repair(at);
        self.out = out;
        done?;
        self.follow_registration(at)
    }

    fn carry_out(&mut self, at: usize, out: &mut Outputs) -> Checked {
        let now = self.now;
        let id = self.machines[at].id;
        if let Some(slowness) = out.slowness.take() {
            self.note_slowness(at, slowness);
        }
        for event in out.events.drain(..) {
            match event {
                raftctl_raft::Event::BecameLeader { .. } => self.counts.elections_won += 1,
                raftctl_raft::Event::WentOnAlone { .. } => self.counts.went_on_alone += 1,
                _ => {}
            }
            self.trace.line(now, || format!("{} {id} {event}", mark_of(&event)));
            self.note_event(at, &event);
        }
        if let Some(write) = out.write.take() {
            self.trace.event(now, 2, id.0 << 32 ^ write.seq.0);
            self.trace.line(now, || format!("  {id} writes {}", describe_write(&write)));
            let process = self.machines[at].process.as_mut().expect("it has just taken a turn");
            process.waiting.push(write);
            self.write_next_group(at);
        }
        let mut sent = Ok(());
        out.send.drain_to(|message| {
            if sent.is_ok() {
                sent = self.send(at, message);
            }
        });
        sent?;
        for (client, response) in out.answers.drain(..) {
            self.note_answer(at, &response.answer);
            self.answered(at, client, response)?;
        }
        // The checkers do not see what a node has committed in the turn in which it ends.
        let shows = out.fatal.is_none();
        for (ticket, outcome) in out.changes.drain(..) {
            self.change_ended(at, ticket, outcome, shows)?;
        }
        for fetch in out.fetch.drain(..) {
            self.plan_fetch(at, fetch);
        }
        self.plan_jobs(at, &mut out.snapshots);
        out.long_jobs.drain(..).for_each(|job| self.plan_long_job(at, job));
        self.plan_program(at, out);
        if let Some(request) = out.witness.take() {
            self.ask_witness(at, request);
        }
        if let Some(fault) = out.fatal.take() {
            return self.stopped_itself(at, &fault);
        }
        self.plan_wake(at, out.more);
        self.stop_if_asked(at)
    }

    /// Once a node has again everything that it had acknowledged, records that on its disk, as a real node does.
    fn end_repair(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        let Some(process) = machine.process.as_ref().filter(|_| machine.is_recovering) else { return };
        if process.replica.core().is_recovering() {
            return;
        }
        let id = machine.id;
        if machine.end_recovery().is_ok() {
            machine.is_rotten &= machine.is_damaged();
            self.counts.repairs_ended += 1;
            self.trace.line(self.now, || format!("* the log of {id} is repaired"));
        }
    }

    fn plan_wake(&mut self, at: usize, more: bool) {
        let machine = &mut self.machines[at];
        let Some(process) = &mut machine.process else { return };
        let incarnation = machine.incarnation;
        if (more || !process.inbox.is_empty() && process.can_take()) && !process.turn_planned {
            process.turn_planned = true;
            self.queue.push(self.now + MORE_AFTER, SimEvent::Turn { at, incarnation });
        }
        let Some(deadline) = process.replica.next_deadline() else { return };
        let due = machine.clock.true_time(deadline).max(self.now + Duration::from_nanos(1));
        if process.wake_at.is_none_or(|wake_at| due < wake_at) {
            process.wake_at = Some(due);
            self.queue.push(due, SimEvent::Wake { at, incarnation });
        }
    }

    fn wake(&mut self, at: usize, incarnation: u64) -> Checked {
        let now = self.now;
        let machine = &mut self.machines[at];
        let Some(process) = machine.process.as_mut().filter(|_| machine.incarnation == incarnation) else {
            return Ok(());
        };
        if process.wake_at != Some(now) {
            return Ok(());
        }
        process.wake_at = None;
        let is_due = process.replica.next_deadline().is_some_and(|deadline| deadline <= machine.clock.local(now));
        if is_due {
            return self.turn(at);
        }
        self.plan_wake(at, false);
        Ok(())
    }

    /// Starts to write everything that waits, unless the disk is busy.
    pub(super) fn write_next_group(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        let Some(process) = &mut machine.process else { return };
        if machine.is_stuck || !process.flight.is_empty() || process.waiting.is_empty() {
            return;
        }
        process.flight = mem::take(&mut process.waiting);
        let delay = self.disk_rng.span(self.plan.disk.latency_min, self.plan.disk.latency_max) * machine.slowness;
        let incarnation = machine.incarnation;
        self.queue.push(self.now + delay, SimEvent::Written { at, incarnation });
    }

    fn group_written(&mut self, at: usize, incarnation: u64) -> Checked {
        let machine = &mut self.machines[at];
        let id = machine.id;
        let Some(process) = machine.process.as_mut().filter(|_| machine.incarnation == incarnation) else {
            return Ok(());
        };
        if machine.is_stuck {
            // It is written when the disk answers again.
            self.queue.push(self.now + Duration::from_millis(10), SimEvent::Written { at, incarnation });
            return Ok(());
        }
        self.counts.groups_written += 1;
        let flight = mem::take(&mut process.flight);
        // As in a real node: if more batches wait, the marker of this group is written with the next group.
        let is_followed = !process.waiting.is_empty();
        let cleans_up = !is_followed && self.plan.has(Fault::Backup);
        let journal = &mut process.journal;
        let written = journal.persist_group(&flight).and_then(|seq| {
            journal.finish_group()?;
            while cleans_up && journal.remove_old_files()? {}
            if is_followed { Ok(seq) } else { journal.settle().map(|()| seq) }
        });
        match written {
            Ok(seq) => {
                self.trace.event(self.now, 3, id.0 << 32 ^ seq.0);
                self.trace.line(self.now, || format!("  {id} has written up to {seq}"));
                self.checkers.check_completed_writes(at, id, &flight)?;
                if cleans_up {
                    self.check_disk_use(at, &flight)?;
                }
                self.write_next_group(at);
                self.input(at, Input::Persisted(seq))
            }
            Err(error) => {
                if !machine.disk_may_fail && !machine.is_rotten {
                    let what = format!("{id} cannot write on a sound disk: {error}");
                    return Err(Violation { rule: "R60 disk failure", what });
                }
                let what = error.to_string();
                // How much of the group is there will show when the node opens its disk again.
                process.flight = flight;
                self.trace.line(self.now, || format!("✗ {id} cannot write: {what}"));
                self.input(at, Input::PersistFailed(what))
            }
        }
    }

    /// A replica has stopped itself. That is right if its disk has failed, and a violation otherwise.
    fn stopped_itself(&mut self, at: usize, fault: &raftctl_raft::Fault) -> Checked {
        let machine = &self.machines[at];
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ {id} stopped: {fault}"));
        match fault {
            raftctl_raft::Fault::Disk { .. } if machine.disk_may_fail || machine.is_rotten => {
                self.kill(at);
                let pause = self.disk_rng.span(Duration::from_millis(100), REOPEN_AFTER * 3);
                self.plan_start(at, pause);
                Ok(())
            }
            raftctl_raft::Fault::Disk { what } => {
                Err(Violation { rule: "R60 disk failure", what: format!("{id} blames a sound disk: {what}") })
            }
            raftctl_raft::Fault::Invariant { what } => {
                Err(Violation { rule: "R6 own contradiction", what: format!("{id}: {what}") })
            }
        }
    }

    /// A process that was asked to stop does so when it has nothing left to do, or when its time is up.
    fn stop_if_asked(&mut self, at: usize) -> Checked {
        let machine = &mut self.machines[at];
        let Some(process) = &machine.process else { return Ok(()) };
        let Some(by) = process.stops_by else { return Ok(()) };
        let is_done = process.replica.may_stop() && process.is_disk_idle();
        if !is_done && self.now < by {
            return Ok(());
        }
        let mut process = machine.process.take().expect("it was just looked at");
        machine.incarnation += 1;
        let id = machine.id;
        let mut rest = mem::take(&mut process.flight);
        rest.append(&mut process.waiting);
        if process.journal.write_group(&rest).is_ok() {
            self.checkers.check_completed_writes(at, id, &rest)?;
            rest.clear();
        }
        if self.plan.has(Fault::Kill) && self.disk_rng.coin() {
            machine.disk.cut_off_after(cut_off_after(&mut self.disk_rng));
        }
        // If the disk fails here, or the process is killed, the next start shows it.
        let _ = process.journal.close();
        self.trace.line(self.now, || format!("* {id} has stopped"));
        self.note_fault("stop", Some(at), "stopped, as it was asked to");
        self.checkers.note_stop(at, &rest);
        self.lose_connections(at);
        self.operators.lose(at);
        self.report_end(at);
        let pause = self.disk_rng.span(Duration::from_millis(10), Duration::from_secs(2));
        self.plan_start(at, pause);
        Ok(())
    }

    /// Hands a client's request to a node that is up.
    pub(super) fn ask(&mut self, at: usize, client: ClientId, request: Request) -> Checked {
        self.trace.event(self.now, 5, request.id);
        self.input(at, Input::Client { client, request })
    }
}

/// Random number of disk changes that an interrupted group still makes. Few groups make more than `CHANGES_MAX`.
pub(super) fn cut_off_after(rng: &mut SeededRng) -> u32 {
    const CHANGES_MAX: u64 = 14;
    u32::try_from(rng.below(CHANGES_MAX)).expect("it is small")
}
