//! The replica: its parts, and the order of their work in one turn.
//!
//! `step` takes one input, and `take_outputs` decides about all inputs of a turn. Only this module sees all parts. It
//! passes values between them, and keeps no state of a feature: that belongs in the part that it concerns.

mod checking;
mod memory;
mod questions;

use bytes::Bytes;
use raftctl_kv::api::{Administration, Answer, ClientId, Consistency, Explanation, Refused, Request, RequestBody};
use raftctl_kv::codec::entry::{decode_command, take_order};
use raftctl_kv::codec::{DirectoryMeta, PeerMessage, RECORD_HEADER_BYTES, RecordHeader};
use raftctl_kv::state_machine::Applied;
use raftctl_raft::event::Event;
use raftctl_raft::{ClusterId, Core, Effects, Fault, Index, Message, NodeId, Time};

use crate::answers::{self, LEADER_ITSELF};
use crate::checks::Checks;
use crate::clients::{Clients, WaitingRead, Watch, answer_to};
use crate::exchange::{FetchId, Input, Outputs, SharedRead, move_all};
use crate::log::Log;
use crate::members::{Caller, Members, SettingsChange, core_options};
use crate::out::Out;
use crate::program::{Program, Verdict};
use crate::serving::{Condition, Obstacle};
use crate::setup::{BootError, Setup};
use crate::snapshots::{Part, Snapshots};
use crate::state::{Image, Outcome, State};

/// Everything that one node knows and decides, without its disk, network and clock.
#[derive(Debug)]
pub struct Replica {
    cluster: ClusterId,
    core: Core,
    log: Log,
    state: State,
    clients: Clients,
    members: Members,
    snapshots: Snapshots,
    program: Program,
    /// None unless the caller has started them.
    checks: Option<Box<Checks>>,
    out: Out,
    /// Buffers for the output of the core, which are reused. None while `take_outputs` works with them.
    effects: Option<Box<Effects>>,
    has_stopped: bool,
}

/// The start, and the inputs of a turn.
impl Replica {
    /// Starts as a follower, with the content of the disk (R3, R4).
    ///
    /// # Errors
    /// The content of the disk contradicts itself, so the node must not run with it.
    pub fn boot(setup: Setup, now: Time) -> Result<Replica, BootError> {
        let Setup { seed, rules, limits, found } = setup;
        let DirectoryMeta { cluster_id: cluster, node: id, storage } = found.meta;
        let log = Log::boot(&found, &limits)?;
        let options = core_options(&found.settings, &limits);
        let snapshot = found.snapshot.as_ref().map(|loaded| loaded.meta.clone());
        let mut snapshots = Snapshots::after_start(snapshot.as_ref(), id, &limits);
        let without_bytes = raftctl_raft::Recovered {
            hard_state: found.hard_state,
            snapshot,
            log: found.entries,
            commit_hint: found.commit_hint,
        };
        let mut core = Core::boot(raftctl_raft::Setup { id, storage, options, seed, rules }, without_bytes, now)?;
        if found.is_recovering {
            core.begin_recovering();
        }
        let state = State::boot(found.snapshot, &found.settings, &limits);
        snapshots.note_state(state.machine());
        Ok(Replica {
            cluster,
            members: Members::new(found.settings, &found.older_settings, &limits, &core),
            core,
            log,
            state,
            clients: Clients::new(found.shown_to, &limits),
            snapshots,
            program: Program::new(&limits),
            checks: None,
            out: Out::default(),
            effects: Some(Box::default()),
            has_stopped: false,
        })
    }

    /// Takes the verdict of `shares::Contention`. With contention, batches of answers are smaller.
    pub fn set_contended(&mut self, is_contended: bool) {
        self.clients.set_contended(is_contended);
    }

    /// Called once if this node runs a program. The program begins with the state in the snapshot, and gets all calls
    /// after it.
    pub fn run_program(&mut self) {
        self.program.run(&mut self.state, &mut self.snapshots, &mut self.out.answers);
    }

    /// Notes that a peer is already connected with another node that runs on a copy of this data directory. The caller
    /// reports this only until this node has heard its first leader (R118).
    pub fn note_own_copy(&mut self, now: Time) {
        self.core.note_own_copy(now);
    }

    /// As `Core::set_candidacy`.
    pub fn set_candidacy(&mut self, now: Time, candidacy: raftctl_raft::Candidacy) {
        self.core.set_candidacy(now, candidacy);
    }

    /// Notes that a client asks for the program. If this node leads and does not run it, another node should lead.
    pub fn note_program_wanted(&mut self) {
        self.program.note_wanted(&self.core);
    }

    /// Ends the requests that another node would answer sooner. `own` is the node itself, whose reads stay.
    pub fn send_clients_away(&mut self, condition: Condition, own: ClientId) {
        // A node that is only behind keeps its watches, because the leader's history may have moved on.
        if condition.obstacle.is_none() {
            return;
        }
        let (because, answers) = (format!("this node {condition}"), &mut self.out.answers);
        self.clients.refuse_watches(&because, answers);
        if condition.obstacle == Some(Obstacle::FrozenDisk) && !self.core.is_leader() {
            // A former leader may have committed writes that it cannot apply. Their sessions get the answers from its successor.
            self.clients.give_up_writes(|_| false, answers);
            self.clients.refuse_unapplied_reads(self.state.applied(), own, &because, answers);
        }
    }

    /// Takes one input. `wall_ms` is the wall clock. Consensus does not depend on it.
    pub fn step(&mut self, now: Time, wall_ms: u64, input: Input) {
        if self.out.has_failed() || self.has_stopped {
            return;
        }
        let Replica { core, state, clients, members, snapshots, program, out, .. } = self;
        match input {
            Input::Peer(message) => self.take_peer_message(now, message),
            Input::Client { client, request } => self.take_request(now, wall_ms, client, request),
            Input::SharedRead(read) => self.take_shared_read(now, wall_ms, read),
            Input::ClientGone(client) => self.forget_client(client),
            Input::Change { ticket, change, only_if } => {
                members.make_change(now, Caller::Ticket(ticket), change, only_if, core, &mut out.answers);
            }
            Input::ChangeSettings { ticket, settings, by, only_if } => {
                let wanted = SettingsChange { settings: *settings, by, wall_ms, only_if };
                members.change_settings(now, ticket, wanted, core, &mut out.answers);
            }
            Input::Introduced { node, address, speaks } => members.take_introduction(node, address, speaks, core),
            Input::Serves { node, url } => members.take_client_url(node, url, core),
            Input::Started { node, lineage } => members.take_start(now, node, lineage, core),
            Input::Campaign => core.campaign(now),
            Input::Contacts(reports) => {
                members.take_contacts(now, reports, core);
                program.note_reports();
            }
            Input::Persisted(seq) => core.persisted(now, seq),
            Input::PersistFailed(what) => core.persist_failed(what),
            Input::Fetched { id, result } => self.take_fetched(id, result),
            Input::SnapshotTaken(Ok(taken)) => snapshots.finish(now, taken, core, state),
            Input::SnapshotTaken(Err(because)) => self.take_failed_snapshot(now, because),
            Input::Checked(input) => self.take_check_input(now, wall_ms, *input),
            Input::ChunkFetched { id, result } => snapshots.take_part(now, id, result, core, out),
            Input::ChunkStored { snapshot, result } => self.take_stored_chunk(now, snapshot, result),
            Input::SnapshotInstalled(result) => self.take_installed(now, result),
            Input::SnapshotKept(meta) => snapshots.take_kept(meta),
            Input::SnapshotTooLarge(bytes) => snapshots.take_too_large(now, bytes, core, out),
            Input::TakeSnapshot => snapshots.request(),
            Input::SnapshotDamaged => snapshots.rewrite_newest(core),
            Input::LogDamaged(upto) => core.drop_damaged_entries(upto),
            Input::LargeEntryApplied(entry) => state.take_large_entry(entry, out),
            Input::WatchesSearched(search) => clients.take_searched(*search, core, state.machine(), out),
            Input::AnswersBuilt(built) => clients.end_batch(*built, &mut out.answers),
            Input::ProgramAnswered(answered) => {
                self.judge_copy(|it| it.program.take_answers(answered, &mut it.out.answers))
            }
            Input::ProgramStuck { call, because } => {
                self.judge_copy(|it| it.program.take_stuck(call, because, &it.core, &it.members, &mut it.out));
            }
            Input::ProgramLost(because) => {
                self.judge_copy(|it| it.program.take_lost(because, &it.core, &mut it.out.events));
            }
            Input::ProgramSaved(saved) => program.take_saved(now, saved, snapshots, out),
            Input::ProgramDown(because) => program.take_down(because),
            Input::ProgramVersions(oldest, newest) => program.take_versions((oldest, newest)),
            Input::ProgramStateFetched(result) => program.take_fetched_state(now, result, snapshots, out),
            Input::DiskLow(is_low) => self.take_disk_low(now, is_low),
            Input::DiskOut(is_out) => members.take_disk_out(is_out),
            Input::Memory(left) => members.take_memory_left(now, left),
            Input::PeerDown(peer) => self.take_peer_down(now, peer),
            Input::PeerGone(peer) => self.take_peer_gone(now, peer),
            Input::MachineSilent(peer) => core.machine_silent(now, peer),
            Input::PeerOverflow(peer) => self.log.report_append_lost(peer, core),
            Input::WitnessAnswered(answer) => core.witness_answered(now, answer),
            Input::WitnessSeen(seen) => core.witness_was_seen(*seen),
            Input::Tick => self.tick(now),
            Input::HandOver => members.begin_hand_over(),
        }
        self.members.follow_settings(now, &mut self.core);
    }

    fn take_failed_snapshot(&mut self, now: Time, because: Explanation) {
        self.snapshots.fail(now, because, &mut self.out);
        if let Some(checks) = &mut self.checks {
            checks.note_failed_snapshot();
        }
    }

    fn forget_client(&mut self, client: ClientId) {
        self.clients.forget(client);
        self.snapshots.forget_client(client);
        self.program.forget(client);
    }

    fn take_peer_down(&mut self, now: Time, peer: NodeId) {
        self.members.forget_address(peer);
        self.log.forget_peer(peer);
        self.snapshots.forget_chunks(peer);
        self.core.unreachable(now, peer);
    }

    fn take_peer_gone(&mut self, now: Time, peer: NodeId) {
        self.members.forget_address(peer);
        self.core.peer_ended(now, peer);
    }

    fn take_disk_low(&mut self, now: Time, is_low: bool) {
        if self.members.take_disk_low(now, is_low, &mut self.core, &mut self.out.events) {
            self.snapshots.request();
        }
    }

    fn tick(&mut self, now: Time) {
        self.core.tick(now);
        self.clients.refuse_overdue_reads(now, self.state.machine(), &mut self.out.answers);
        self.clients.end_due_watches(now, &self.core, &mut self.out.answers);
        if self.members.wants_snapshot_for_room(now, self.state.applied(), &self.core) {
            self.snapshots.request();
        }
    }

    fn take_stored_chunk(&mut self, now: Time, snapshot: raftctl_raft::SnapshotId, result: Result<u64, String>) {
        Snapshots::take_stored(snapshot, result, &mut self.core, &mut self.out.events);
        while let Some(chunk) = self.snapshots.next_held(&self.core) {
            self.take_peer_message(now, chunk);
        }
    }

    fn take_peer_message(&mut self, now: Time, message: PeerMessage) {
        let lacks_memory = self.is_shortage_transient();
        let Some(message) = self.snapshots.hold_if_early(now, message, lacks_memory, &self.core) else { return };
        let PeerMessage { mut envelope, mut records, .. } = message;
        if let Message::Append(append) = &mut envelope.message {
            let was_empty = append.entries.is_empty();
            records = self.members.storable_records(now, append, records, self.state.machine(), &self.core);
            if append.entries.is_empty() && !was_empty && !self.members.may_answer_unstored(now) {
                return;
            }
            self.members.note_settings(&append.entries, &records);
        }
        let fits = match &envelope.message {
            Message::Append(append) => self.log.keep_received(&append.entries, records),
            Message::Snapshot(chunk) => self.snapshots.keep_chunk(chunk, records),
            _ => true,
        };
        if !fits {
            let because = "its records are not those that it describes";
            self.out.events.push(Event::MessageDropped { from: envelope.from, reason: because.into() });
            return;
        }
        self.core.receive(now, envelope);
    }

    fn take_shared_read(&mut self, now: Time, wall_ms: u64, read: SharedRead) {
        self.clients.note_shared_read(&read.connections);
        self.take_request(now, wall_ms, read.client, read.request);
    }

    fn take_request(&mut self, now: Time, wall_ms: u64, client: ClientId, request: Request) {
        if let Some(because) = self.refusal_after_failed_check(&request.ask) {
            return self.out.answers.refuse(client, request.id, because);
        }
        let (Request { id, ask }, answers) = (request, &mut self.out.answers);
        match ask {
            RequestBody::Write(command) => self.take_write(client, id, command),
            RequestBody::Traced(command) => {
                self.clients.begin_trace(now, client, id);
                self.take_write(client, id, command);
            }
            RequestBody::Read { query, consistency, at_least } => {
                let by_lease = consistency == Consistency::Lease;
                let read = WaitingRead { client, request: id, query, at_least, by_lease, since: now };
                self.clients.take_read(read, consistency, self.state.machine(), answers);
            }
            RequestBody::Watch { keys, after, previous, wait } => {
                self.clients.take_watch(now, Watch { client, request: id, keys, after, previous }, wait, answers);
            }
            RequestBody::Status => {
                let status = self.status(now);
                self.out.answers.give(client, id, Answer::Status(Box::new(status)));
            }
            RequestBody::Snapshot { at_least } => self.snapshots.ask_for_backup(client, id, at_least, answers),
            RequestBody::SnapshotPart { snapshot, offset, length } => {
                let part = Part { snapshot, offset, length };
                if let Err(because) = self.snapshots.read_part(client, id, part, &mut self.out) {
                    self.out.answers.refuse(client, id, because);
                }
            }
            RequestBody::Transfer { to } => match self.core.transfer(now, to) {
                Ok(to) => answers.give(client, id, Answer::Transferring { to }),
                Err(refusal) => answers.refuse(client, id, answers::refused(self.core.config(), refusal)),
            },
            RequestBody::Administer(what) => self.take_administration(now, wall_ms, client, id, what),
            RequestBody::Metrics
            | RequestBody::Cut { .. }
            | RequestBody::Heal { .. }
            | RequestBody::Query(_)
            | RequestBody::ChangeSettings(_)
            | RequestBody::SetWitness(_)
            | RequestBody::CheckWitness
            | RequestBody::ProbeWitness { .. }
            | RequestBody::Story(_)
            | RequestBody::InjectFaults(_)
            | RequestBody::ReadClientFaults
            | RequestBody::ReadFile(_)
            | RequestBody::ListClients
            | RequestBody::ShareClients(_)
            | RequestBody::Declare(_)
            | RequestBody::Keep(_) => {
                let because = "only the process of a node can do that".to_owned();
                answers.refuse(client, id, Refused::Invalid { because: because.into() });
            }
        }
    }

    fn take_write(&mut self, client: ClientId, id: u64, mut command: Bytes) {
        let Replica { core, state, clients, members, program, out, .. } = self;
        let is_call = |command: &[u8]| decode_command(command).is_ok_and(|write| write.call().is_some());
        let order = take_order(&mut command).map_err(|error| Refused::Invalid { because: error.to_string().into() });
        let checked = order.and_then(|order| {
            let known = clients.check_write(&command, core, state.machine(), members, program)?;
            order.map_or(Ok(()), |order| clients.check_order(client, &order)).map(|()| known)
        });
        match checked {
            Ok(None) => clients.submit(client, id, command),
            Ok(Some(written)) if is_call(&command) => {
                let has_applied_own_entry = state.last().id.term == core.term();
                program.answer_repeated(client, id, written, has_applied_own_entry, &mut out.answers);
            }
            Ok(Some(written)) => out.answers.give(client, id, answers::written(written)),
            Err(because) => {
                if is_call(&command) {
                    program.note_wanted(core);
                }
                out.answers.refuse(client, id, because);
            }
        }
    }

    fn take_administration(&mut self, now: Time, wall_ms: u64, client: ClientId, request: u64, what: Administration) {
        let Replica { core, log, state, members, out: Out { answers, .. }, .. } = self;
        match what {
            Administration::Config => {
                answers.give(client, request, members.describe(state.machine().log_time_ms(), core))
            }
            Administration::Change(change) => {
                match members.prepare_change(now, change, wall_ms, log.time_now_ms(now), core) {
                    Ok(change) => {
                        members.make_change(now, Caller::Client { client, request }, change, None, core, answers)
                    }
                    Err(because) => answers.refuse(client, request, because),
                }
            }
            Administration::Certify(_)
            | Administration::AuthorityKey
            | Administration::Renew
            | Administration::Sign(_)
            | Administration::Succeed => {
                let because = "only the process of a node handles certificates".to_owned();
                answers.refuse(client, request, Refused::Invalid { because: because.into() });
            }
        }
    }

    /// Passes records from log files to the part that has asked for them.
    fn take_fetched(&mut self, id: FetchId, result: Result<Bytes, String>) {
        if let Err(fault) = self.log.note_fetched(id, &result, &self.core) {
            self.out.fail(fault);
        } else if self.state.is_waiting_for(id) {
            self.state.take_page(result, self.log.tail(), &mut self.out);
        } else if self.program.is_waiting_for(id) {
            self.program.take_page(result, &mut self.out);
        } else {
            self.log.take_peer_records(id, result, &mut self.core, &mut self.out);
        }
    }

    /// Replaces the state by the content of an installed snapshot if the log now begins after it (R86).
    fn take_installed(&mut self, now: Time, result: Result<Box<Image>, String>) {
        let Some(image) = self.snapshots.take_installed(now, result, &mut self.core, &mut self.out) else { return };
        let meta = self.core.snapshot().expect("the core has just installed it").clone();
        self.log.restart_after(&meta);
        self.members.restart_settings(now, image.settings.clone(), &mut self.core);
        self.state.replace(&meta, *image, &mut self.out);
        self.snapshots.note_installed(&meta, self.state.machine());
        if let Some(checks) = &mut self.checks {
            checks.note_installed(&self.state);
        }
        // Writes of this node from when it led. The snapshot may have them.
        self.clients.give_up_writes(|_| false, &mut self.out.answers);
        self.program.load(&mut self.state, &mut self.snapshots, &mut self.out.answers);
    }

    fn judge_copy(&mut self, judge: impl FnOnce(&mut Replica) -> Option<Verdict>) {
        let verdict = judge(self);
        self.exclude_copy(verdict);
    }

    /// Stops this node's copy of the program if there is a verdict against it.
    fn exclude_copy(&mut self, verdict: Option<Verdict>) {
        if let Some(verdict) = verdict {
            self.program.exclude(verdict, self.state.applied(), &self.core, &mut self.snapshots, &mut self.out);
        }
    }
}

/// The end of a turn.
impl Replica {
    /// Decides about all inputs since the last call, and fills `out` with the resulting work.
    pub fn take_outputs(&mut self, now: Time, wall_ms: u64, out: &mut Outputs) {
        out.clear();
        if self.has_stopped {
            return;
        }
        // First, because everything else depends on whether this node leads.
        self.settle_leadership(now);
        self.settle_checks(now, wall_ms);
        self.settle_memory(now);
        self.propose_all(now);
        self.dismiss_clients_of_wrong_state();
        self.clients.start_read_round(now, &mut self.core, self.state.machine(), &mut self.out.answers);
        // After all proposals and reads, so that the core sends them together, and writes once.
        let mut effects = self.effects.take().expect("turns are not nested");
        self.core.take_effects(now, &mut effects);
        self.note_effects(now, &mut effects);
        if !self.out.has_failed() {
            if let Some(from) = effects.write.as_ref().and_then(|write| write.truncate_from) {
                self.clients.note_truncation(from);
            }
            out.write = self.log.take_write(&mut effects, wall_ms, &self.core, &self.members, &mut self.out);
        }
        out.witness = effects.witness;
        if !self.out.has_failed() {
            // After the write, because messages carry records that it has added to the tail.
            self.carry_out(&mut effects);
            out.more = self.apply_and_answer(now, effects.apply_to);
            // Last, because a snapshot has everything that was applied.
            self.settle_snapshots(now);
        }
        self.effects = Some(effects);
        self.fill_outputs(out);
    }

    /// Notices when this node begins or ceases to lead, and tells the parts.
    fn settle_leadership(&mut self, now: Time) {
        let Replica { core, log, clients, members, program, out, .. } = self;
        program.note_leader(core);
        if members.note_leadership(core) {
            log.note_leadership(now, core);
            program.note_leadership(core.is_leader(), &mut out.answers);
            clients.note_leadership(core, &mut out.answers);
            members.give_up_changes(core, &mut out.answers);
        }
    }

    /// Tells the core what this node wants: transfers of the leadership, changes of members, and the writes of this turn.
    fn propose_all(&mut self, now: Time) {
        let Replica { core, log, state, clients, members, .. } = self;
        // Before the log grows: a member keeps up if it has what the log had until now.
        members.note_pace(now, core);
        // Transfers come first, because the core refuses new entries during one.
        members.hand_over_if_due(now, core);
        if members.leading().is_some() {
            log.skip_stall(now, members.settings().election_timeout, core);
            members.reconcile(now, state.machine().log_time_ms(), log.led_for(now), core, clients.submitted_bytes());
        }
        // Before the writes, because decisions of the leader about copies of the program are writes, too.
        if self.program.begin_check(now, core, members, &self.snapshots, &mut self.out.answers) {
            self.check_program(now);
        }
        self.propose(now);
        self.members.time_writes(now, self.snapshots.is_taking(), &self.core);
    }

    /// Checks this node's copy of the program, and as leader those of all nodes.
    fn check_program(&mut self, now: Time) {
        let is_current = self.has_applied_present_term();
        let Replica { core, clients, members, snapshots, program, out, .. } = self;
        if members.leading().is_some() {
            let has_room = members.has_room_to_decide(core, clients.submitted_bytes());
            for command in program.decide(now, has_room, is_current, core, members, snapshots) {
                clients.submit(LEADER_ITSELF, 0, command);
            }
            program.transfer_to_working_copy(now, core, members);
        }
        let verdict = program.judge_answers(now, core, members, &mut out.events);
        self.exclude_copy(verdict);
        self.program.end_check(now, self.state.applied(), &self.core, &self.members, &self.snapshots);
    }

    /// Proposes the writes of this turn, or a tick if there are none and one is due.
    fn propose(&mut self, now: Time) {
        let Replica { core, log, state, clients, members, program, out, .. } = self;
        if !clients.has_submissions() {
            return log.propose_tick(now, core, state.machine(), members);
        }
        if clients.must_await_disk(core) {
            return;
        }
        // Only a tick ends overdue leases (R135), and under load there are writes in every turn.
        let has_tick = log.must_end_leases(now, core, state.machine(), members);
        if clients.propose(now, has_tick, core, log, &mut out.answers) {
            program.note_decision_refused();
        }
    }

    /// Takes the events, the settings and the fault from the effects of this turn.
    fn note_effects(&mut self, now: Time, effects: &mut Effects) {
        // Before the write: the core may have made a configuration, and its record has the settings in force.
        self.members.follow_settings(now, &mut self.core);
        if self.out.events.is_empty() {
            move_all(&mut effects.events, &mut self.out.events);
        } else {
            self.out.events.append(&mut effects.events);
        }
        if let Some(fault) = effects.fatal.take() {
            self.out.fail(fault);
        }
    }

    /// Sends messages, and passes on what the core has decided about reads and received snapshots.
    fn carry_out(&mut self, effects: &mut Effects) {
        let Replica { core, log, state, clients, snapshots, checks, out, .. } = self;
        let is_distrusted = |index| checks.as_ref().is_some_and(|checks| checks.distrusts(index));
        log.send(&mut effects.send, |chunk, out| snapshots.fetch_chunk(chunk, is_distrusted, out), core, out);
        // Before entries are applied, so that this turn answers the reads that wait for them.
        for outcome in effects.reads.drain(..) {
            clients.end_read_round(outcome, core, state.machine(), &mut out.answers);
        }
        if let Some(chunk) = effects.store.take() {
            snapshots.store_chunk(*chunk);
        }
        if let Some(meta) = effects.install.take() {
            snapshots.install(*meta, state.room());
        }
    }

    /// Applies what is committed, and answers the clients that wait for it. Returns whether the next turn can apply more
    /// at once.
    fn apply_and_answer(&mut self, now: Time, committed: Option<Index>) -> bool {
        // Before applying, because the answer to a traced write has the times of all stages.
        self.clients.note_stages(now, &self.core);
        let mut has_more = self.state.begin_applying(committed) && self.apply();
        has_more |= self.clients.answer_ready_reads(self.state.machine(), &mut self.out.answers);
        // After applying, which may have left calls in the log.
        match self.program.give_calls_in_log(&self.core, self.log.tail(), &mut self.out) {
            Ok(has_more_calls) => has_more |= has_more_calls,
            Err(verdict) => self.exclude_copy(Some(verdict)),
        }
        let Replica { core, state, clients, members, out, .. } = self;
        has_more |= clients.serve_watches(core, state.machine(), out);
        clients.settle_watches(now, members.is_handing_over(), core, &mut out.answers);
        clients.begin_batch(now, core.rules(), state.machine(), out);
        members.settle_changes(core, &mut out.answers);
        has_more
    }

    /// Applies as many entries as one turn may. Returns whether the next turn can apply more at once.
    fn apply(&mut self) -> bool {
        let before = self.state.applied();
        let (mut bytes_left, mut records_left) = self.state.turn_limits();
        let has_reached_limit = loop {
            if !self.state.has_unapplied() || self.is_waiting_for_long_job() {
                break false;
            }
            if bytes_left == 0 || records_left == 0 {
                break true;
            }
            let Some(piece) = self.state.next_piece(bytes_left, records_left, self.log.tail()) else { break false };
            let (rest, count) = self.apply_piece(&piece);
            if self.out.has_failed() {
                break false;
            }
            if self.is_waiting_for_long_job() || self.state.has_answered_enough() {
                self.state.keep_for_later(piece.slice_ref(rest), self.log.tail());
                break !self.is_waiting_for_long_job();
            }
            (bytes_left, records_left) = (bytes_left.saturating_sub(piece.len()), records_left.saturating_sub(count));
        };
        self.state.end_applying(before, &mut self.core, self.log.tail(), &mut self.out);
        self.log.release(self.state.applied(), &self.core);
        has_reached_limit
    }

    /// Applies records until the turn has to pause. Returns those that are left, and the number of the others.
    fn apply_piece<'piece>(&mut self, mut rest: &'piece [u8]) -> (&'piece [u8], usize) {
        let mut count = 0;
        while !rest.is_empty() {
            let header =
                RecordHeader::peek(rest, self.state.applied()).expect("records were checked when they arrived");
            let (record, remainder) = rest.split_at(header.total_bytes());
            crate::applying::begin(header.id.index);
            match self.state.apply(&header, &record[RECORD_HEADER_BYTES..], &self.core, &mut self.out) {
                Ok(Outcome::Pending) => break,
                Ok(outcome) => {
                    if self.map().has_used_damage() {
                        self.dismiss_clients_of_wrong_state();
                    }
                    self.follow_entry(&header, outcome);
                }
                Err(problem) => {
                    self.out.fatal_entry = Some(header.id.index);
                    self.out
                        .fail(Fault::Invariant { what: format!("entry {} cannot be applied: {problem}", header.id) });
                    break;
                }
            }
            (rest, count) = (remainder, count + 1);
            if let Some(checks) = &mut self.checks {
                checks.note_applied(&self.state);
            }
            if self.clients.may_watches_miss_changes(self.state.machine()) {
                self.clients.save_changes_for_watches(&self.core, self.state.machine(), &mut self.out);
                if self.is_waiting_for_long_job() {
                    break;
                }
            }
            if self.state.has_answered_enough() {
                break;
            }
        }
        crate::applying::end();
        (rest, count)
    }

    pub(crate) fn refuses_entries(&self, now: Time) -> bool {
        self.members.refuses_entries(now, self.machine(), self.core())
    }

    pub(crate) fn is_waiting_for_long_job(&self) -> bool {
        self.state.awaits_large_entry() || self.clients.are_watches_behind(self.state.machine())
    }

    /// Tells the other parts about an entry that is applied.
    #[inline]
    fn follow_entry(&mut self, header: &RecordHeader, outcome: Outcome<'_>) {
        let applied = match outcome {
            Outcome::Write(applied) => applied,
            Outcome::Decision(decision, applied) => {
                let verdict = self.program.apply_decision(decision, &mut self.out);
                self.exclude_copy(verdict);
                applied
            }
            Outcome::PlainCall(call) => {
                self.program.add_call(header, call);
                if let Some((client, request)) = self.clients.take_caller(header.id) {
                    self.program.answer_call(client, request, header.id, &mut self.out.answers);
                }
                return;
            }
            Outcome::Call(call, applied) => return self.follow_call(header, &call, applied),
            Outcome::Noop if self.members.leading() == Some(header.id.term) => {
                return self.log.note_first_entry_applied(self.state.machine().log_time_ms());
            }
            Outcome::Noop | Outcome::Nothing | Outcome::Pending => return,
        };
        self.clients.answer_write(header.id, applied, &self.core, self.state.machine(), &mut self.out.answers);
    }

    /// The rest of `follow_entry` for a call with a session or a time stamp: its client waits for the program.
    #[cold]
    fn follow_call(&mut self, header: &RecordHeader, call: &[u8], applied: Applied) {
        // A repeated call took effect with an earlier entry, and went to the program then.
        if matches!(&applied, Applied::Written(written) if written.revision == header.id.index.0) {
            self.program.add_call(header, call);
        } else {
            self.program.note_repeated(header.id.index);
        }
        let Some((client, request)) = self.clients.take_caller(header.id) else { return };
        match applied {
            Applied::Written(written) => self.program.answer_written(client, request, written, &mut self.out.answers),
            refused => self.out.answers.give(client, request, answer_to(refused, self.state.machine())),
        }
    }

    /// Takes a snapshot if one is due, or if a client or the end of this node needs one.
    fn settle_snapshots(&mut self, now: Time) {
        if self.snapshots.is_replacing_state() {
            return self.snapshots.refuse_backups(memory::LOADING, &mut self.out.answers);
        }
        if self.has_wrong_state() {
            return self.settle_snapshots_of_wrong_state();
        }
        self.snapshots.settle_backups(self.state.applied(), &self.core, &mut self.out.answers);
        if self.has_finished() {
            self.program.save_before_stop(&self.core, &self.state, &mut self.snapshots);
        }
        // After both requests, so that one snapshot serves them.
        let Replica { core, state, members, snapshots, program, out, .. } = self;
        if let Some(because) = program.why_no_snapshot(state.last().id.index) {
            snapshots.refuse_backups(because, &mut out.answers);
        } else if snapshots.must_take(now, state, program.state_bytes(), members.is_any_peer_short(), core) {
            let (meta, image) = snapshots.begin(now, state, core);
            program.complete_snapshot(meta, image, snapshots);
        }
    }

    /// Moves the outputs of this turn into `outputs`, which is empty. After a fault, these are only the fault, events and
    /// answers.
    fn fill_outputs(&mut self, outputs: &mut Outputs) {
        let Replica { core, state, clients, members, snapshots, program, checks, out, .. } = self;
        move_all(&mut out.events, &mut outputs.events);
        if let Some(fault) = out.take_fault() {
            self.has_stopped = true;
            members.give_up_changes(core, &mut out.answers);
            clients.give_up_writes(|_| false, &mut out.answers);
            program.leave_clients(&mut out.answers);
            clients.refuse_reads_and_watches("this node has stopped", &mut out.answers);
            (outputs.write, outputs.more, outputs.fatal) = (None, false, Some(fault));
        } else {
            state.free_dropped_changes(out);
            out.move_work_to(outputs);
            snapshots.move_to(&mut outputs.snapshots);
            if let Some(checks) = checks {
                checks.save_for_clients(snapshots);
            }
            program.move_to(outputs);
        }
        out.answers.move_to(&mut outputs.answers);
        members.move_outcomes_to(&mut outputs.changes);
        outputs.slowness = members.take_slowness();
    }

    /// Whether a stopping node has given its leadership away, and has answered all that it has accepted.
    fn has_finished(&self) -> bool {
        self.members.has_handed_over(&self.core)
            && !self.clients.has_open_writes()
            && !self.members.has_open_changes()
            && !self.program.has_waiting()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::problems::Problem;

    use super::*;

    /// For tests of the parts, and for those that put a replica into a state to which no input leads.
    impl Replica {
        pub(crate) fn core_mut(&mut self) -> &mut Core {
            &mut self.core
        }

        pub(crate) fn state_mut(&mut self) -> &mut State {
            &mut self.state
        }

        pub(crate) fn clients(&self) -> &Clients {
            &self.clients
        }

        pub(crate) fn members(&self) -> &Members {
            &self.members
        }

        pub(crate) fn program(&self) -> &Program {
            &self.program
        }

        pub(crate) fn program_problems(&self) -> Vec<Problem> {
            self.program.problems(&self.core, &self.members, &self.snapshots)
        }

        pub(crate) fn exclude_program(&mut self, because: String) {
            self.exclude_copy(Some(Verdict::new(because)));
        }
    }
}
