//! The event loop. In each turn it takes everything that has arrived, calls the replica once, and carries out the
//! outputs.
//!
//! ```text
//! inputs ─► replica.step … ─► replica.take_outputs ─► one write, one message per ready peer, answers, reads
//! ```
//!
//! Batching and group commit follow from that: everything that arrived during the last turn shares one write, one
//! message per peer and one flush per client. The loop sleeps when there is nothing to do.

use core::time::Duration;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_kv::api::{Answer, ClientId, Refused, Request, RequestBody, Response};
use raftctl_kv::codec::client::command_bytes;
use raftctl_kv::codec::peer::PeerMessage;
use raftctl_observe::{Level, Log, describe, severity};
use raftctl_raft::event::may_quote_program;
use raftctl_raft::{Event, Fault, Message, NodeId, Time};
use raftctl_replica::serving::{Obstacle, add_note};
use raftctl_replica::{Input, Outputs, Replica};
use raftctl_storage::kept_logs::SharedOldestState;
use raftctl_storage::{SyncLatency, begin_recovery, layout};
use raftctl_story::NodeEvent;
use raftctl_system::clock::wall_ms;
use raftctl_system::threads::Threads;
use raftctl_transport::{Transport, TransportEvent};
use tokio::sync::mpsc;

use crate::batching::{Batching, WritePath};
use crate::clock::Clock;
use crate::copies::Copies;
use crate::cuts::Cuts;
use crate::disk_monitor::DiskMonitor;
use crate::faults::Faults;
use crate::former_nodes::OldNodeSearch;
use crate::http::PageRequest;
use crate::journal_thread::{JournalProgress, JournalThread};
use crate::members::MembershipSync;
use crate::memory_monitor::MemoryMonitor;
use crate::native_clients::NativeClients;
use crate::new_witness::NewWitness;
use crate::noted_version::NotedVersion;
use crate::noted_witness::NotedWitness;
use crate::old_volume::{self, OldVolume};
use crate::pacing::{Pacing, Released};
use crate::program::Program;
use crate::quotas::Quotas;
use crate::recorder::StoryRecorder;
use crate::report::{Counts, Readiness};
use crate::scheduling::Scheduling;
use crate::services::Services;
use crate::shutdown::{Shutdown, Stopping};
use crate::witness::WitnessLink;
use crate::worker::Worker;

/// Maximum number of transport events that one turn takes; the rest wait for the next turn, so that results of the disk
/// never wait long.
const EVENTS_PER_TURN_MAX: usize = 1_024;

/// Bytes of proposals after which a turn takes no more events, because everything that it takes becomes one write.
const BYTES_PER_TURN_MAX: usize = 4 << 20;

/// Number of times that a late turn lets the network tasks run before it checks its timers. After a pause of the
/// process, heartbeats of a live leader are already in the socket, and must be read first.
const LATE_YIELDS: usize = 16;

/// The network tasks run for at most the election timeout divided by this, between two turns that have left work.
const READING_TIME_DIVISOR: u32 = 16;

/// Delay from which on a turn counts as late.
const LATE_MIN: Duration = Duration::from_millis(10);

/// Facts about this process that are part of a status, and that the replica does not know.
pub struct ProcessInfo {
    pub cluster: String,
    pub log_file: String,
    pub data_dir: String,
    pub started: String,
    pub unsafe_sync: bool,
    pub election_timeout: Duration,
    /// Address of health checks and metrics.
    pub http: Option<String>,
    /// Whether such an address is configured, but cannot be used.
    pub is_http_unusable: bool,
    /// As the two fields above, for the etcd API.
    pub etcd: Option<String>,
    pub is_etcd_unusable: bool,
    pub backup: Option<super::backup::ArchiverLink>,
    pub secret: Option<super::SecretFingerprint>,
}

/// Everything that a running node owns.
pub struct EventLoop {
    pub clock: Clock,
    pub replica: Replica,
    pub journal: JournalThread,
    pub worker: Worker,
    pub transport: Transport,
    /// Membership of the cluster, and certificates.
    pub membership: MembershipSync,
    pub events: mpsc::Receiver<TransportEvent>,
    /// Links that are cut on purpose.
    pub cuts: Cuts,
    /// Links and disk that are slow or lossy on purpose.
    pub faults: Faults,
    pub(crate) client_faults: crate::client_faults::ClientFaultWatch,
    pub log: Arc<Log>,
    pub facts: ProcessInfo,
    pub sync_latency: Arc<SyncLatency>,
    pub disk: DiskMonitor,
    pub(crate) file_checks: crate::file_checks::FileChecks,
    /// The earliest state to which the logs of this node lead back.
    pub oldest_state: SharedOldestState,
    pub memory: MemoryMonitor,
    pub services: Services,
    pub readiness: Readiness,
    pub(crate) serving: crate::condition::Serving,
    pub counts: Counts,
    pub native_clients: NativeClients,
    pub pacing: Pacing,
    pub scheduling: Scheduling,
    pub quotas: Quotas,
    /// Whether a file in the data directory says that this node is recovering (R64).
    pub is_recovering: bool,
    /// Peers that have reported that this node was removed, and have not accepted it as a member since.
    pub removed_by: BTreeSet<NodeId>,
    /// Copies of data directories: those that this node has refused, and whether its own directory is an outdated one.
    pub copies: Copies,
    pub(crate) retirement: crate::retirement::Retirement,
    pub(crate) earlier_crash: crate::last_failure::EarlierCrash,
    pub(crate) old_nodes: OldNodeSearch,
    pub(crate) old_volume: Option<OldVolume>,
    pub(crate) replacement: crate::replaced::ReplacementWatch,
    /// Recent events at this node, for clients that ask.
    pub story: StoryRecorder,
    /// The user's program, if this node runs one.
    pub program: Option<Program>,
    pub noted_version: NotedVersion,
    pub(crate) logged_checks: crate::self_checks::LoggedChecks,
    pub witness: WitnessLink,
    pub noted_witness: NotedWitness,
    pub new_witness: NewWitness,
}

/// Why the loop ended.
pub enum Ended {
    /// After a signal: leadership was handed over and all requests were answered, or the time for that has passed.
    Stopped,
    /// At once, after a second signal.
    Interrupted,
    /// This node is no longer a member.
    Removed,
    /// Another copy of the data directory has replaced this one. The text says how this node knows.
    Outdated(String),
    /// Another cluster has replaced this one. The text says which, and what it lacks.
    Superseded(String),
    Fault(Fault),
}

impl EventLoop {
    /// Runs turns until the node has stopped after a signal, must not continue, or has a fault.
    pub async fn run(&mut self, shutdown: &mut Shutdown) -> Ended {
        let mut arrived = Vec::with_capacity(EVENTS_PER_TURN_MAX);
        let (mut outputs, mut batching) = (Outputs::default(), Batching::default());
        let mut stopping: Option<Stopping> = None;
        loop {
            let (mut done, mut renewed, mut page_request, mut state_query, mut answered) =
                (None, None, None, None, None);
            let deadline = self.deadline(stopping.as_ref(), &outputs, &batching);
            let can_take = self.takes_events();
            tokio::select! {
                biased;
                signal = shutdown.signal() => match stopping {
                    None => stopping = Some(self.begin_stopping(signal)),
                    Some(_) => return Ended::Interrupted,
                },
                () = self.journal.changed() => {}
                one = self.worker.done() => done = one,
                one = answer_of(&mut self.program) => done = one,
                () = self.transport.contacts_changed(), if self.replica.awaits_other_copies() => {}
                () = old_volume::answered(&mut self.old_volume) => {}
                Some(job) = self.file_checks.jobs.recv() => job(self),
                news = self.witness.news() => self.take_witness_news(news),
                result = self.noted_witness.written() => self.take_noted_witness(result),
                one = self.new_witness.worked() => self.take_new_witness(one),
                Some(one) = self.membership.renewal_results.recv() => renewed = Some(one),
                Some(event) = self.events.recv(), if can_take => arrived.push(event),
                () = sleep_until(&self.transport, &self.clock, deadline) => {}
                Some(one) = self.services.page_requests.recv() => page_request = Some(one),
                Some(one) = self.services.state_queries.arriving.recv() => state_query = Some(one),
                Some(one) = self.services.queries.answered.recv() => answered = Some(one),
            }
            // After a pause of the process, a message may be there before the timer is looked at.
            self.note_lateness(deadline).await;
            self.take_inputs(&mut arrived, &mut batching, done);
            self.take_contacts();
            if let Some(renewed) = renewed {
                self.take_renewal(renewed);
            }
            self.take_page_requests(page_request);
            self.take_state_queries(state_query);
            self.answer_queries(answered);
            self.note_resources();

            // Before anything is sent, because this turn must acknowledge no more writes.
            if let Some(because) = self.retirement.own.take() {
                return Ended::Superseded(because);
            }
            if let Some(fault) = self.note_recovery().or_else(|| self.carry_out(&mut outputs)) {
                return Ended::Fault(fault);
            }
            self.follow_members();
            self.services.principals.note_users(self.replica.machine().needed_users());
            self.publish_condition();
            if self.is_removed() {
                return Ended::Removed;
            }
            if let Some(because) = self.find_outdated() {
                return Ended::Outdated(because);
            }
            if let Some(stopping) = &stopping
                && (self.clock.now() >= stopping.deadline(self.replica.is_saving_program()) || self.may_stop())
            {
                return Ended::Stopped;
            }
            if outputs.more {
                // The next turn would begin without waiting, and no message would leave or arrive.
                self.transport.read_waiting_packets(self.facts.election_timeout / READING_TIME_DIVISOR).await;
            }
        }
    }

    fn note_resources(&mut self) {
        self.note_disk_space();
        self.note_memory();
        self.note_history();
        self.note_round_trips();
    }

    /// Events wait while the journal is full. That would silence a node with a frozen disk, so such a follower takes
    /// them, and drops the messages that could cause a write.
    fn takes_events(&self) -> bool {
        !self.journal.is_full() || !self.replica.is_leader() && self.condition().obstacle == Some(Obstacle::FrozenDisk)
    }

    fn may_stop(&self) -> bool {
        self.replica.may_stop() && self.journal.is_idle() && self.scheduling.queues.is_empty()
    }

    /// Answers the waiting health checks in every turn, so that a busy node answers them, too.
    fn take_page_requests(&mut self, first: Option<PageRequest>) {
        let mut next = first.or_else(|| self.services.page_requests.try_recv().ok());
        while let Some(request) = next {
            self.take_page_request(self.clock.now(), request);
            next = self.services.page_requests.try_recv().ok();
        }
    }

    /// Reports to the replica when there is too little disk space, and when there is enough again. Lets the replica
    /// take a snapshot while it still fits: afterwards the log before that snapshot can be deleted, which may be
    /// several times as large.
    fn note_disk_space(&mut self) {
        match self.disk.next_change(self.clock.now()) {
            Ok(None) => {
                if self.replica.early_snapshot_bytes().is_some_and(|bytes| self.disk.is_tight_for(bytes)) {
                    self.replica.step(self.clock.now(), wall_ms(), Input::TakeSnapshot);
                }
            }
            Ok(Some(change)) => {
                self.transport.report_room(!self.disk.is_low());
                self.replica.step(self.clock.now(), wall_ms(), change);
            }
            Err(error) => self.log.line(Level::Warn, &format!("cannot get the free disk space: {error}")),
        }
    }

    /// Writes to disk that this node has lost acknowledged entries, before any other node hears of it (R120), and later
    /// that it has them again. This happens so seldom that the event loop may wait for the disk.
    fn note_recovery(&mut self) -> Option<Fault> {
        let core = self.replica.core();
        if core.is_recovering() == self.is_recovering {
            return None;
        }
        self.is_recovering = core.is_recovering();
        let data_dir = Path::new(&self.facts.data_dir);
        if self.is_recovering {
            let because = match self.copies.is_in_doubt() {
                true => "another copy of this directory was running, and may have acknowledged more".to_owned(),
                false => {
                    format!("according to its leader, acknowledged entries after {} are lost", core.last())
                }
            };
            let saved = begin_recovery(data_dir, &because);
            return saved
                .err()
                .map(|error| Fault::Disk { what: format!("cannot record that entries were lost: {error}") });
        }
        if let Err(error) = layout::end_recovery(data_dir) {
            self.log
                .line(Level::Warn, &format!("cannot record that the repair is done, so it will be repeated: {error}"));
        }
        None
    }

    /// Whether this node was removed for good. A leader first transfers its leadership.
    fn is_removed(&self) -> bool {
        (self.replica.core().removed_at().is_some() || self.is_reported_removed()) && !self.replica.is_leader()
    }

    /// Whether more than half of the other voters say that this node was removed. A single peer may be wrong, or know
    /// of a removal that is never committed.
    pub(crate) fn is_reported_removed(&self) -> bool {
        if self.removed_by.is_empty() {
            return false;
        }
        let core = self.replica.core();
        let others = core.config().voters.iter().filter(|id| **id != core.id());
        let (reporting, all) = others
            .fold((0, 0), |(reporting, all), id| (reporting + usize::from(self.removed_by.contains(id)), all + 1));
        reporting * 2 > all
    }

    /// Returns the parts that the caller closes when the node stops.
    pub fn into_parts(self) -> (Services, Transport, JournalThread, Worker, Option<Program>) {
        (self.services, self.transport, self.journal, self.worker, self.program)
    }

    fn begin_stopping(&mut self, signal: &'static str) -> Stopping {
        self.log.line(Level::Info, &format!("stopping: {signal} received"));
        self.note_here(NodeEvent::Stopping { because: format!("{signal} received") });
        self.services.state_queries.report_stopping();
        self.facts.backup.iter_mut().for_each(|backup| backup.was_leader = self.replica.is_leader());
        self.replica.step(self.clock.now(), wall_ms(), Input::HandOver);
        Stopping::begin(self.clock.now(), self.facts.election_timeout)
    }

    fn deadline(&self, stopping: Option<&Stopping>, outputs: &Outputs, batching: &Batching) -> Option<Time> {
        if outputs.more {
            return Some(self.clock.now());
        }
        let stop = stopping.map(|stopping| stopping.deadline(self.replica.is_saving_program()));
        let story = self.story.deadline();
        let faults =
            [self.cuts.next_end(), self.faults.end(), self.client_faults.next_read].into_iter().flatten().min();
        let writes = self.pacing.next_check(|| self.clock.now());
        // A busy journal wakes the loop by itself.
        let held = batching.deadline().filter(|_| self.journal.is_idle());
        // A write makes a measurement due at once. That must not look like a late turn.
        let quotas = self.quotas.deadline(&self.replica).map(|due| due.max(self.clock.now()));
        let volume = self.old_volume.as_ref().and_then(OldVolume::deadline);
        [self.replica.next_deadline(), stop, volume, quotas, faults, writes, held, story, self.witness.next_check()]
            .into_iter()
            .flatten()
            .chain(self.serving.next_check)
            .min()
    }

    /// Lets a late turn read the network first, and logs a delay of more than half an election timeout.
    async fn note_lateness(&mut self, deadline: Option<Time>) {
        let late = deadline.map_or(Duration::ZERO, |due| self.clock.now().since(due));
        if late < LATE_MIN {
            return;
        }
        if late * 2 > self.facts.election_timeout {
            let late_ms = u64::try_from(late.as_millis()).unwrap_or(u64::MAX);
            self.log.line(
                Level::Warn,
                &format!("stalled: this process woke up {late_ms} ms late; if that happens repeatedly, increase raft.election_timeout"),
            );
            self.note_here(NodeEvent::Stalled { late_ms });
        }
        for _ in 0..LATE_YIELDS {
            tokio::task::yield_now().await;
        }
    }

    fn take_inputs(&mut self, arrived: &mut Vec<TransportEvent>, batching: &mut Batching, done: Option<Input>) {
        self.earlier_crash.follow(self.replica.machine().applied(), &self.log);
        self.follow_old_volume();
        self.follow_replacement();
        self.take_results(done);
        // A timer or another request may have begun this turn, while network events have to wait for the journal.
        let can_take = self.takes_events();
        let (now, wall) = (gather(arrived, can_take, &mut self.events, bytes_of, || self.clock.now()), wall_ms());
        self.expire_faults(now);
        self.follow_condition(now);
        self.quotas.measure(now, &self.replica);
        self.release_paced_writes(now, wall);
        if can_take {
            let path = match (self.replica.is_leader(), self.journal.is_idle()) {
                (false, _) => WritePath::Closed,
                (true, false) => WritePath::JournalBusy,
                (true, true) => WritePath::JournalIdle,
            };
            batching.count_writers(now, || self.services.etcd_meter.as_ref().map_or(0, |meter| meter.take_writers()));
            batching.arrange(arrived, now, path);
        }
        for event in arrived.drain(..) {
            self.take_event(now, wall, event);
        }
        if can_take {
            self.release_requests(now, wall);
        }
        self.replica.step(now, wall, Input::Tick);
    }

    /// Takes the results of the journal and of the worker threads.
    fn take_results(&mut self, done: Option<Input>) {
        let (now, wall) = (self.clock.now(), wall_ms());
        match self.journal.take_progress() {
            JournalProgress::None => {}
            JournalProgress::Durable(seq) => self.replica.step(now, wall, Input::Persisted(seq)),
            JournalProgress::Failed(what) => self.replica.step(now, wall, Input::PersistFailed(what)),
        }
        let mut next = done.or_else(|| self.program.as_mut()?.try_answered());
        while let Some(input) = next {
            self.replica.step(now, wall, input);
            next = self.worker.try_done().or_else(|| self.program.as_mut()?.try_answered());
        }
    }

    fn take_peer_message(&mut self, now: Time, wall: u64, message: PeerMessage) {
        let is_cut = self.cuts.drops_from(message.envelope.from);
        if self.story.is_detailed() {
            self.story.note_got(now, self.replica.core(), &message.envelope, is_cut);
        }
        let envelope = &message.envelope;
        let writes_nothing =
            || matches!(envelope.message, Message::Heartbeat(_)) && envelope.term == self.replica.core().term();
        if !is_cut && (!self.journal.is_full() || writes_nothing()) {
            self.serving.monitor.take_message(now, &message, &self.replica);
            self.replica.step(now, wall, Input::Peer(message));
        }
    }

    fn take_event(&mut self, now: Time, wall: u64, event: TransportEvent) {
        match event {
            TransportEvent::Peer(message) => self.take_peer_message(now, wall, message),
            TransportEvent::ClientRequests { client, requests } => self.take_requests(now, wall, client, requests),
            TransportEvent::ClientClosed { client } => {
                self.story.forget(client);
                self.pacing.forget(client);
                self.scheduling.queues.forget(now, client);
                self.services.queries.forget(client);
                self.native_clients.remove(client);
                self.membership.access.remove_client(client);
                self.replica.step(now, wall, Input::ClientGone(client));
            }
            TransportEvent::PeerOverflow { peer } => self.replica.step(now, wall, Input::PeerOverflow(peer)),
            TransportEvent::PeerDown { peer, because, distrust } => {
                self.note_distrust(peer, distrust, &because);
                self.report_unreachable(peer, because);
                self.replica.step(now, wall, Input::PeerDown(peer));
            }
            TransportEvent::PeerGone { peer } if self.cuts.drops_from(peer) => {}
            TransportEvent::PeerGone { peer } => self.replica.step(now, wall, Input::PeerGone(peer)),
            TransportEvent::MachineSilent { peer } => {
                self.report_unreachable(peer, "its machine does not answer".to_owned());
                self.replica.step(now, wall, Input::MachineSilent(peer));
            }
            TransportEvent::MachineAnswers { peer, address } => self.report_connected(peer, address),
            TransportEvent::PeerUp { peer, address, advertised, speaks, lineage, client_url, own_start } => {
                self.report_connected(peer, address);
                self.removed_by.remove(&peer);
                self.membership.distrusted.remove(&peer);
                self.update_fault_addresses();
                self.note_connected(peer, address);
                // A sole voter would lead before the refusal of this peer arrives.
                if self.learn_own_start(own_start) {
                    self.replica.step(now, wall, Input::Started { node: peer, lineage });
                }
                self.replica.step(now, wall, Input::Serves { node: peer, url: client_url });
                self.replica.step(now, wall, Input::Introduced { node: peer, address: advertised, speaks });
            }
            TransportEvent::PeerRefused { peer, address, because } => self.log_refusal(peer, address, &because),
            TransportEvent::CopyRefused { peer, address, is_outdated } => self.refuse_copy(peer, address, is_outdated),
            TransportEvent::RefusedAsCopy { by, is_outdated, because } => {
                self.note_own_copy(now, by, is_outdated, &because)
            }
            TransportEvent::Superseded { by, address, replaced } => self.retire(by, address, replaced),
            TransportEvent::OldNodeRetired { address, reason } => self.note_retired(address, reason),
            TransportEvent::RefusedAsRemoved { by } => {
                let name = self.name_of(by);
                self.log.line(Level::Warn, &format!("{name} says that this node was removed from the cluster"));
                self.removed_by.insert(by);
            }
            TransportEvent::JoinRequest { joiner, address, request } => {
                self.log.line(Level::Info, &format!("{address} is asking to join"));
                self.take_join_request(joiner, &request);
            }
            TransportEvent::ClientRefused { client, address, because, expired } => {
                self.services.principals.note_expired(expired.as_deref(), &self.membership.client_rules());
                self.log_refused_client(&client, address, &because)
            }
            TransportEvent::ClientOpened { client, address, subject, speaks, certificate } => {
                // A command must not see a fault that has just ended.
                if self.client_faults.next_read.is_some() {
                    self.follow_client_faults();
                }
                self.take_client(client, address, subject, speaks, certificate);
            }
        }
    }

    fn report_connected(&mut self, peer: NodeId, address: SocketAddr) {
        let name = self.name_of(peer);
        self.log.line(Level::Info, &format!("peer {name} is connected, at {address}"));
        self.note_here(NodeEvent::PeerConnected { peer: name });
        self.update_client_list();
    }

    fn report_unreachable(&mut self, peer: NodeId, because: String) {
        let name = self.name_of(peer);
        self.log.problem(Level::Warn, Code::MemberSilent, &format!("cannot reach peer {name}: {because}"));
        self.note_here(NodeEvent::PeerLost { peer: name, because });
        self.update_client_list();
    }

    fn log_refusal(&self, peer: Option<NodeId>, address: SocketAddr, because: &str) {
        let Some(id) = peer else { return self.log_refused_client("an unknown client", Some(address), because) };
        let what = format!("rejected {} at {address}: {because}", self.name_of(id));
        let config = self.replica.core().config();
        if id < config.next_id && !config.is_member(id) {
            // A removed node may try to connect until it has heard of its removal.
            self.log.line(Level::Info, &what);
        } else {
            self.log.problem(Level::Warn, Code::MessagesRejected, &what);
        }
    }

    fn log_refused_client(&self, who: &str, address: Option<SocketAddr>, because: &str) {
        let address = address.map(|address| address.ip());
        self.services.principals.refusals.note(Code::CertificateRefused, who, address, because);
    }

    /// Handles requests that concern the process; the replica gets all others.
    pub(crate) fn take_request(&mut self, now: Time, wall: u64, client: ClientId, request: Request) {
        if let Err(because) = self.quotas.judge(&request.ask, &self.replica) {
            return self.answer(client, Response { id: request.id, answer: Answer::Refused(because) });
        }
        let Some(request) = self.take_certificate_request(client, request) else { return };
        let answer = match request.ask {
            RequestBody::Snapshot { .. } if !self.membership.access.reads_backups(client, &self.replica) => {
                let because = "the requesting raftctl is too old to read a backup of this cluster: upgrade it there";
                Err(Refused::Invalid { because: because.to_owned().into() })
            }
            RequestBody::Metrics => Ok(Answer::Metrics(self.metrics(now))),
            RequestBody::Cut { links, lasts } => self.cut(&links, lasts.map(|span| now + span)).map(Answer::Links),
            RequestBody::Heal { peers } => Ok(Answer::Links(self.heal(&peers))),
            _ => {
                if let Some(request) =
                    self.pacing.admit(now, client, request, self.replica.machine().map(), &self.transport)
                {
                    self.replica.step(now, wall, Input::Client { client, request });
                }
                return;
            }
        };
        let answer = answer.unwrap_or_else(Answer::Refused);
        self.answer(client, Response { id: request.id, answer });
    }

    fn release_paced_writes(&mut self, now: Time, wall: u64) {
        for (client, released) in self.pacing.release(now, self.replica.machine().map()) {
            match released {
                Released::Begins(request) => self.replica.step(now, wall, Input::Client { client, request }),
                Released::Refused(id) => self.answer(client, Response { id, answer: Answer::Refused(Refused::Busy) }),
            }
        }
    }

    /// Answers a client, and counts the answer.
    pub(crate) fn answer(&mut self, client: ClientId, response: Response) {
        self.answer_at(self.clock.now(), client, response);
    }

    /// `answer` for the many answers of one turn, which share one reading of the clock.
    fn answer_at(&mut self, now: Time, client: ClientId, mut response: Response) {
        self.native_clients.note_answered(now, client, &response);
        self.native_clients.withhold(client, &mut response.answer, self.replica.machine());
        self.native_clients.redact(client, &mut response.answer);
        if let Answer::Refused(Refused::Denied { because }) = &response.answer {
            self.log_denial(client, because.text.as_str());
        }
        self.counts.answers.add(response.answer.outcome(), 1);
        self.pacing.note_answered(client, response.id);
        self.scheduling.note_answered(now, client, &response);
        match self.loses_reply(client, &response) {
            true => self.transport.lose_reply(client),
            false => self.transport.answer(client, response),
        }
    }

    /// Carries out everything that the replica requests. Returns a fault when it cannot go on.
    fn carry_out(&mut self, outputs: &mut Outputs) -> Option<Fault> {
        let now = self.clock.now();
        self.replica.take_outputs(now, wall_ms(), outputs);
        let installing = outputs.snapshots.iter().find_map(|job| self.noted_version.cover_snapshot(job));
        if let Some(fault) = self.noted_version.cover(self.replica.core().config()).or(installing) {
            return Some(fault);
        }
        if let Some(write) = outputs.write.take() {
            self.journal.submit(write);
        }
        self.ask_witness(now, outputs.witness.take());
        self.journal.note_commit(self.replica.core().commit());
        self.update_names();
        self.counts.note_leader(self.replica.core().leader());
        if let Some(slowness) = outputs.slowness.take() {
            self.note_slowness(slowness);
        }
        self.note_turn(now, &outputs.events);
        let (cuts, transport, core) = (&self.cuts, &mut self.transport, self.replica.core());
        let mut story = Some(&mut self.story).filter(|story| story.is_detailed());
        outputs.send.drain_to(|mut message| {
            add_note(now, &mut message, &self.replica);
            let is_cut = cuts.drops_to(message.envelope.to);
            if let Some(story) = &mut story {
                story.note_sent(now, core, &message.envelope, is_cut);
            }
            match is_cut {
                true => transport.count_unsent(message.envelope.to),
                false => transport.send(message),
            }
        });
        // The program gets the calls before a client gets an answer, so that the client's next read sees their effect.
        if let Some(program) = self.program.as_ref().filter(|_| !outputs.calls.is_empty()) {
            program.submit(core::mem::take(&mut outputs.calls));
        }
        self.follow_program(outputs);
        let answered = self.clock.now();
        for (client, mut response) in outputs.answers.drain(..) {
            if let Answer::Status(status) = &mut response.answer {
                self.complete_status(status);
            }
            if !self.take_own_answer(client, &response) {
                self.answer_at(answered, client, response);
            }
        }
        for (ticket, outcome) in core::mem::take(&mut outputs.changes) {
            self.take_outcome(ticket, outcome);
        }
        self.answer_story_requests(now);
        self.transport.flush();
        self.hand_to_workers(outputs);
        self.follow_checks();
        for event in outputs.events.drain(..) {
            self.counts.snapshots_taken += u64::from(matches!(event, Event::SnapshotTaken { .. }));
            // Most events are not logged, and building a sentence takes time.
            if self.log.is_enabled(severity(&event)) {
                let may_quote = self.program.is_some() && may_quote_program(event.name());
                let (level, line) = describe(event, |id| self.name_of(id));
                if may_quote { self.log.about_program(level, None, &line) } else { self.log.line(level, &line) }
            }
        }
        outputs.more |= self.scheduling.queues.is_ready() && !self.journal.is_full();
        outputs.fatal.take()
    }

    /// Passes work that takes long to other threads.
    fn hand_to_workers(&mut self, outputs: &mut Outputs) {
        let (fetches, jobs) = (outputs.fetch.drain(..), outputs.snapshots.drain(..));
        let worker = &self.worker;
        let jobs = jobs.filter_map(|job| worker.submit(job));
        for answer in fetches.filter_map(|fetch| worker.fetch(fetch)).chain(jobs) {
            self.replica.step(self.clock.now(), wall_ms(), answer);
        }
        outputs.long_jobs.drain(..).for_each(|job| worker.begin(job, &self.transport));
        if !outputs.garbage.is_empty() {
            // A large entry leaves a few values, and takes longer than freeing them.
            static DROPPERS: Threads = Threads::new("dropper", 4);
            let garbage = core::mem::take(&mut outputs.garbage);
            DROPPERS.compute(move || drop(garbage));
        }
    }

    /// Reports the state of this node's copy of the program to the other nodes. Fetches the data of another copy if the
    /// replica asks for it.
    fn follow_program(&mut self, outputs: &mut Outputs) {
        if let Some(report) = outputs.program_report.take() {
            self.transport.report_program(report);
        }
        if let (Some(wanted), Some(program)) = (outputs.program_fetch.take(), &self.program) {
            let identity = self.membership.access.identity().clone();
            if let Err(because) = program.fetch(wanted, self.replica.core().config(), identity) {
                self.replica.step(self.clock.now(), wall_ms(), Input::ProgramStateFetched(Err(because)));
            }
        }
    }

    /// A node's name, as far as this node knows it.
    pub(crate) fn name_of(&self, id: NodeId) -> String {
        self.story.names().name_of(id)
    }

    /// Writes the names of the members to the log when they have changed.
    fn update_names(&mut self) {
        if self.story.update_names(self.replica.core()) {
            self.log.line(Level::Info, &self.story.names().line());
        }
    }
}

/// Adds the events that have arrived in the meantime, if the turn `can_take` any, and reads the clock last. From the
/// time of its turn on, a follower that answers a heartbeat does not vote for another leader for a while. The lease of
/// the leader relies on that period not beginning before the heartbeat was sent (R121).
fn gather<T>(
    arrived: &mut Vec<T>,
    can_take: bool,
    events: &mut mpsc::Receiver<T>,
    bytes_of: impl Fn(&T) -> usize,
    clock: impl FnOnce() -> Time,
) -> Time {
    let mut bytes: usize = arrived.iter().map(&bytes_of).sum();
    while can_take
        && arrived.len() < EVENTS_PER_TURN_MAX
        && bytes < BYTES_PER_TURN_MAX
        && let Ok(event) = events.try_recv()
    {
        bytes += bytes_of(&event);
        arrived.push(event);
    }
    clock()
}

/// Bytes that the event adds to the log. Entries from a leader have a bound of their own.
fn bytes_of(event: &TransportEvent) -> usize {
    match event {
        TransportEvent::ClientRequests { requests, .. } => requests.iter().map(command_bytes).sum(),
        _ => 0,
    }
}

/// Waits for the next answer of the program, or for ever if there is no program. Only a leader calls this: no client
/// waits for the answers at a follower, which takes them in its next turn.
async fn answer_of(program: &mut Option<Program>) -> Option<Input> {
    match program {
        Some(program) => program.answered().await,
        None => core::future::pending().await,
    }
}

async fn sleep_until(transport: &Transport, clock: &Clock, deadline: Option<Time>) {
    match deadline {
        Some(time) => transport.sleep_until(clock.instant_of(time)).await,
        None => core::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_is_read_after_the_last_gathered_event() {
        let (sender, mut events) = mpsc::channel(8);
        let send = |event| sender.try_send(event).expect("there is room");
        send(1);
        send(2);
        let mut arrived = vec![0];
        let now = gather(
            &mut arrived,
            true,
            &mut events,
            |_| 0,
            || {
                send(3);
                Time::from_millis(7)
            },
        );
        assert_eq!((now, arrived), (Time::from_millis(7), vec![0, 1, 2]), "the third one came after that time");
    }

    #[test]
    fn the_bytes_that_a_turn_takes_are_bounded() {
        let (sender, mut events) = mpsc::channel(8);
        let large = BYTES_PER_TURN_MAX / 2;
        for bytes in [1, large, large, large] {
            sender.try_send(bytes).expect("there is room");
        }
        let mut take = || {
            let mut arrived = vec![0];
            gather(&mut arrived, true, &mut events, |bytes| *bytes, || Time::from_millis(7));
            arrived
        };
        assert_eq!(take(), [0, 1, large, large]);
        assert_eq!(take(), [0, large], "the next turn takes the rest");
    }

    #[test]
    fn a_turn_that_a_timer_begins_leaves_events_alone_while_the_journal_is_full() {
        let (sender, mut events) = mpsc::channel(8);
        sender.try_send(1).expect("there is room");
        let mut take = |can_take| {
            let mut arrived = Vec::new();
            gather(&mut arrived, can_take, &mut events, |_| 0, || Time::from_millis(7));
            arrived
        };
        assert_eq!(take(false), [0; 0]);
        assert_eq!(take(true), [1], "the event has waited");
    }
}
