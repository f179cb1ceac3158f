//! Runs a node from its directory: opens and checks it, starts the threads, runs the event loop, hands leadership over,
//! and closes everything.
//!
//! All faults of a directory are found here, before the first packet is sent.

mod error;

use core::time::Duration;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_observe::{Level, Log, LogOptions};
use raftctl_raft::{ClusterId, Config, ENTRY_VERSION_NEWEST, Fault, Index, Lineage, NodeId, Rules, StorageId, Time};
use raftctl_replica::{Input, Limits, Replica, Setup};
use raftctl_storage::disk::{DiskLock, RealDisk};
use raftctl_storage::disk_space::{DiskSpace, SpaceThresholds};
use raftctl_storage::hard_state::{self, Slot};
use raftctl_storage::kept_logs::SharedOldestState;
use raftctl_storage::layout::{self, LastFailure, NodeFile, ProgramCommand, RunFile, StorageSection};
use raftctl_storage::starts::{self, StartsError};
use raftctl_storage::{Journal, JournalOptions, OpenError, Recovered, SyncMode};
use raftctl_story::{NodeEvent, Record};
use raftctl_system::clock::wall_ms;
use raftctl_system::parent::end_with_parent;
use raftctl_transport::budget::Budget;
use raftctl_transport::identity::ClientRules;
use raftctl_transport::identity::{Identity, Subject, address_hosts, host_of};
use raftctl_transport::{
    SharedPort, TcpPort, Transport, TransportEvent, TransportSetup, connection_threads, open_files,
};
use raftctl_witness::TrustedStores;
use tokio::sync::{mpsc, watch};

pub use self::error::NodeError;
use self::error::is_refused_by_system;
use crate::access_control::{AccessControl, renew_with_own_key};
use crate::client_faults::{ClientFaultFiles, ClientFaults};
use crate::clock::Clock;
use crate::copies::Copies;
use crate::cuts::Cuts;
use crate::disk_monitor::DiskMonitor;
use crate::event_loop::{Ended, EventLoop, ProcessInfo};
use crate::faults::Faults;
use crate::file_checks::FileChecks;
use crate::hangup;
use crate::journal_thread::{JournalThread, describe};
use crate::last_failure::{self, EarlierCrash};
use crate::members::{MembershipSync, membership};
use crate::memory_monitor::{MemoryMonitor, prepare_heap};
use crate::new_witness::NewWitness;
use crate::noted_version::NotedVersion;
use crate::noted_witness::NotedWitness;
use crate::program::{MakeProcess, Program, ProgramSource};
use crate::recorder::{EventsFile, StoryRecorder};
use crate::report::{Counts, Readiness, TCP_UNUSABLE};
use crate::rust_program::LinkedProgram;
use crate::services::{EtcdPort, ServeEtcd, Services};
use crate::shutdown::Shutdown;
use crate::surplus_keys::FormerMember;
use crate::witness::WitnessLink;
use crate::worker::Worker;

/// Maximum number of transport events that wait for the event loop; beyond that the network tasks stop reading.
const EVENTS_MAX: usize = 4_096;

/// Attempts to lock a data directory, and the pause between them: another command may hold the lock only for a moment.
const LOCK_TRIES: u32 = 10;
const LOCK_RETRY_AFTER: Duration = Duration::from_millis(5);

/// Factor by which the log may be longer while live peers still need its entries.
const RETAINED_FOR_PEERS_TIMES: u64 = 10;

/// Options for starting a node. Everything else is in its directory.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// The node's directory: `node.yaml`, `data/`, `identity/`.
    pub dir: PathBuf,
    pub supervision: Supervision,
    /// Also print the log on stderr.
    pub echo: bool,
    pub log_level: Level,
    /// The newest version of log entries that the node claims to understand. Only a test of an upgrade sets a lower one
    /// than the real one.
    pub speaks: u16,
    /// The user's program, if it is part of this binary. If the node's directory names another program, the node runs
    /// that one.
    pub program: Option<LinkedProgram>,
    /// Makes the process of the user's program.
    pub make_process: MakeProcess,
    /// Set if this process admits peers that know a shared secret.
    pub secret: Option<SecretFingerprint>,
    /// Set if this process listens on the node's TCP port already.
    pub shared_port: Option<SharedPort>,
}

/// The fingerprint of the present shared secret, for the node's status; none while the secret cannot be read.
pub type SecretFingerprint = watch::Receiver<Option<String>>;

/// The process that supervises this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Supervision {
    /// None: the node was started by a user at a terminal, or by systemd.
    None,
    /// A `cluster up` in the foreground, with this process id: this process ends when that one ends.
    DieWithParent(u32),
    /// A detached `cluster up`: this process has a session of its own.
    Detached,
}

/// How a node ended without an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finished {
    Stopped,
    /// After a second signal, without handing leadership over.
    Interrupted,
    /// The node is no longer a member of the cluster, and must not run again.
    Removed,
}

/// Runs one node until it gets a signal or cannot continue. `serve` serves programs written for etcd, if `node.yaml` has
/// an address for that. Tests run nodes in their own process, so a message on `stop` can replace the signals.
///
/// # Errors
/// Why it could not start, or why it had to stop by itself, for example because its disk failed (R60).
pub fn run(options: &NodeOptions, serve: ServeEtcd, stop: Option<mpsc::Receiver<()>>) -> Result<Finished, NodeError> {
    // The process of a test, or of a user's program, keeps its own allocator settings.
    if stop.is_none() && options.program.is_none() {
        prepare_heap();
    }
    prepare_supervision(options)?;
    // Later, an upgrade may have replaced the executable.
    raftctl_system::build_id::own();
    let file = NodeFile::read(&options.dir).map_err(|error| match is_refused_by_system(&error) {
        true => NodeError::Settings(error),
        false => NodeError::NoNode(options.dir.clone(), error),
    })?;
    let log = Arc::new(Log::open(&LogOptions {
        file: layout::node_log(&options.dir),
        name: file.name.clone(),
        level: options.log_level,
        echo: options.echo,
    }));
    if let Err(error) = open_files::raise_limit() {
        log.line(Level::Warn, &format!("cannot raise the open file limit: {error}"));
    }
    // These concern the whole process, so a node that shares its process leaves them alone.
    if stop.is_none() {
        last_failure::name_entry_on_panic(&options.dir, &log, options.echo);
        if let Err(error) = last_failure::turn_off_core_dumps() {
            log.line(Level::Warn, &format!("cannot turn off core dumps: {error}"));
        }
    }
    let ended = open_and_run(options, &file, &log, (serve, stop));
    // Missing data is plain to see, and a note about it would still be there once its disk is mounted.
    let has_data = layout::hard_state_file(&layout::data_dir(&options.dir)).exists();
    if let Some(error) = ended.as_ref().err().filter(|error| has_data && error.needs_replacement()) {
        last_failure::note(&options.dir, &LastFailure::Damage(describe(error)), &log);
    }
    // Log and events belong to the node that runs already, so this process writes nothing there if a user has started
    // it and sees the error. A supervisor reads the log.
    if matches!(ended, Err(NodeError::Open(OpenError::Locked { .. }))) && options.supervision == Supervision::None {
        return ended;
    }
    let because = match &ended {
        Ok(Finished::Removed) => Some("this node was removed from the cluster".to_owned()),
        Ok(Finished::Stopped | Finished::Interrupted) => None,
        Err(error) => Some(describe(error)),
    };
    let text = because.as_ref().map_or_else(|| "stopped".to_owned(), |because| format!("stopped: {because}"));
    match &ended {
        Ok(Finished::Removed) => log.line(Level::Warn, &text),
        Ok(_) => log.line(Level::Info, &text),
        Err(error) => log.problem(Level::Error, error.code(), &text),
    }
    EventsFile::open(&options.dir).note(Record::of(0, &file.name, NodeEvent::Stop { because }), 0);
    raftctl_observe::file_thread::flush();
    ended
}

fn open_and_run(
    options: &NodeOptions,
    file: &NodeFile,
    log: &Arc<Log>,
    hooks: (ServeEtcd, Option<mpsc::Receiver<()>>),
) -> Result<Finished, NodeError> {
    if let Some(note) = layout::superseded(&options.dir).map_err(NodeError::RunFile)? {
        return Err(NodeError::Superseded(note));
    }
    if layout::is_removed(&options.dir) {
        return Ok(Finished::Removed);
    }
    if let Some(note) = layout::outdated(&options.dir).map_err(NodeError::RunFile)? {
        return Err(NodeError::Outdated(note));
    }
    let identity = Identity::load(&layout::identity_dir(&options.dir)).map_err(NodeError::Identity)?;
    check_parts(&options.dir, file, &identity)?;
    let (hosts, _) = hosts_of(&options.dir, file)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|source| NodeError::System { what: "cannot start the runtime", source })?;
    // Installed before the log is read, because that may take long.
    hangup::listen(&runtime, log)
        .map_err(|source| NodeError::System { what: "cannot install a signal handler", source })?;
    let data_dir = layout::data_dir(&options.dir);
    let lock = lock_data(&data_dir).map_err(NodeError::Open)?;
    // Only now is it certain that these files do not belong to a node that runs.
    let memory = MemoryMonitor::start(&options.dir, log)
        .map_err(|source| NodeError::System { what: "cannot start a thread", source })?;
    let (journal, found) =
        Journal::open_locked(Arc::new(RealDisk), &data_dir, lock, journal_options(file), file.storage.on_corruption)
            .map_err(NodeError::Open)?;
    memory.set_pending_bytes_max(found.settings.max_pending_bytes);
    let _watch = super::lost_directory::watch(&options.dir, log)
        .map_err(|source| NodeError::System { what: "cannot watch the data directory", source })?;
    let identity = renew_with_own_key(&options.dir, identity, &hosts).map_err(NodeError::Identity)?;
    let running =
        run_until_stopped(options.clone(), file.clone(), (journal, found), memory, identity, Arc::clone(log), hooks);
    // Spawned as a task: waking the future that `block_on` itself drives costs a system call each time.
    let ended = runtime.block_on(async { tokio::spawn(running).await });
    ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

/// The hosts that this node's certificate should name, and those of them that it must name, because other programs
/// check them.
fn hosts_of(dir: &Path, file: &NodeFile) -> Result<(Vec<String>, Vec<String>), NodeError> {
    let own = host_of(&file.advertise).to_owned();
    let served_at = file.etcd.filter(|address| address.is_encrypted()).map(|address| {
        let is_everywhere = address.ip().is_unspecified();
        if is_everywhere { own.clone() } else { address.ip().to_string() }
    });
    let others = layout::other_hosts(dir).map_err(NodeError::RunFile)?;
    // A certificate has only one spelling of each IP address.
    let as_certified = |host: String| host.parse::<std::net::IpAddr>().map_or(host, |address| address.to_string());
    let needed: Vec<String> = served_at.into_iter().chain(others).map(as_certified).collect();
    let mut hosts = address_hosts(&file.advertise, &file.listen);
    for host in &needed {
        if !hosts.contains(host) {
            hosts.push(host.clone());
        }
    }
    Ok((hosts, needed))
}

/// Checks, before anything is changed, that all parts of the directory belong to the same node. A user may have copied
/// some of them from another node or another cluster.
fn check_parts(dir: &Path, file: &NodeFile, identity: &Identity) -> Result<(), NodeError> {
    let own = format!("node.yaml belongs to {} ({}) of cluster {}", file.name, file.id.numbered(), file.cluster);
    let certified = (identity.cluster(), identity.subject());
    if certified != (file.cluster_id, &Subject::Node(file.id)) {
        let (cluster, subject) = certified;
        return Err(NodeError::Mixed(format!(
            "identity/ belongs to {subject} of the cluster with ID {cluster}, {own}"
        )));
    }
    // Recovery reports damaged or missing files.
    let inspected = hard_state::inspect(&layout::hard_state_file(&layout::data_dir(dir)));
    let Some(Slot { cluster_id, node, .. }) = inspected.ok().and_then(|it| it.choose().ok()).map(|chosen| chosen.slot)
    else {
        return Ok(());
    };
    if (cluster_id, node) != (file.cluster_id, file.id) {
        return Err(NodeError::Mixed(format!(
            "data/ belongs to {} of the cluster with ID {cluster_id}, {own}",
            node.numbered()
        )));
    }
    Ok(())
}

/// Opens the journal. Commands that check whether this node runs lock its data for an instant, so a failed lock is
/// tried again.
fn lock_data(data_dir: &Path) -> Result<Box<dyn DiskLock>, OpenError> {
    for _ in 1..LOCK_TRIES {
        match Journal::lock(&RealDisk, data_dir) {
            Err(OpenError::Locked { .. }) => std::thread::sleep(LOCK_RETRY_AFTER),
            locked => return locked,
        }
    }
    Journal::lock(&RealDisk, data_dir)
}

// Long because it assembles all parts of the event loop, in the order in which they must start.
async fn run_until_stopped(
    options: NodeOptions,
    file: NodeFile,
    (mut journal, found): (Journal, Recovered),
    memory: MemoryMonitor,
    identity: Identity,
    log: Arc<Log>,
    (serve, stop): (ServeEtcd, Option<mpsc::Receiver<()>>),
) -> Result<Finished, NodeError> {
    let system = |what| move |source| NodeError::System { what, source };
    let mut shutdown = match stop {
        Some(requests) => Shutdown::Requests(requests),
        None => Shutdown::install(options.supervision).map_err(system("cannot install a signal handler"))?,
    };
    journal.notes().iter().for_each(|note| log.line(Level::Warn, &note.to_string()));
    let known = known_configs(&found)?;
    let (speaks, noted_version) = check_entry_version(&options, &known, &log)?;
    let (lineage, etcd) = (next_start(&options.dir, &found)?, EtcdPort::open(&file, serve));
    let (client_url, usual) = (EtcdPort::url(etcd.as_ref(), &file), transport_setup(&file, &known, &found, identity)?);
    let setup = TransportSetup { speaks, lineage: lineage.clone(), client_url: client_url.clone(), ..usual };
    let access = AccessControl::open(&options.dir, setup.identity.clone());
    let rules = Arc::new(known.last().map(|(_, config)| ClientRules::of(config)).unwrap_or_default());
    let hosts = hosts_of(&options.dir, &file)?;
    let mut membership = MembershipSync::open(access, setup.members.clone(), Arc::clone(&rules), hosts);
    membership.has_secret = options.secret.is_some();
    let (mut transport, events) = start_transport(setup, &options, &file, memory.budget(), &log)?;
    transport.set_client_rules(rules).map_err(NodeError::Bind)?;
    // The transport has not run yet, so no peer has heard of this start before it is recorded.
    starts::note(&RealDisk, &layout::data_dir(&options.dir), &lineage).map_err(NodeError::NoteStart)?;
    transport.look_for_successor();
    super::contacts::add_peer_addresses(&transport, &options.dir, &file, &known, &log);
    let run_file = register_process(&options.dir).map_err(NodeError::RunFile)?;
    let mut facts = facts(&options, &file, &run_file, found.settings.election_timeout);
    let parts = (&membership, transport.local_node(), memory.budget(), etcd);
    let allows_faults = options.supervision != Supervision::None;
    let faults = ClientFaults::start(&transport, ClientFaultFiles::of_node(&options.dir).filter(|_| allows_faults));
    let services = Services::start(&options.dir, &file, &mut facts, &log, faults, parts).await;
    let replacement = super::replaced::ReplacementWatch::open(&options.dir, &log);
    let links = (services.turn.clone(), replacement.shared.clone());
    let old_volume = super::backup::start(&options, &file, (&found, &known), links, &log, &mut facts)?;
    let (disk_space, oldest_state) = watch_disk(&mut journal, &found, &options.dir, &log)?;
    transport.report_room(!disk_space.is_low());
    log_start(&log, &found);
    let (reader, snapshots, sync_latency) = (journal.reader(), journal.snapshots(), journal.sync_latency());
    let (clock, is_recovering) = (Clock::start(), found.is_recovering);
    let mut replica = Replica::boot(replica_setup(found, &file.storage), clock.now()).map_err(NodeError::Boot)?;
    introduce_itself(&mut replica, clock.now(), &file, (lineage.clone(), client_url, speaks));
    let mut event_loop = EventLoop {
        file_checks: FileChecks::start(&options.dir, &file, journal.notes(), &log)?,
        noted_witness: recall_witness(&options.dir, &log, &mut replica, clock.now()),
        earlier_crash: EarlierCrash::read(&options.dir, &log),
        logged_checks: super::self_checks::start(&options.dir, &file, &log, &mut replica, clock.now()),
        old_nodes: super::former_nodes::OldNodeSearch::start(&options.dir, &log),
        program: start_program(&options, &log, &mut replica)?,
        story: StoryRecorder::start(clock, allows_faults, replica.core(), &options.dir),
        old_volume,
        replacement,
        clock,
        replica,
        journal: JournalThread::spawn(journal).map_err(system("cannot start a thread"))?,
        worker: Worker::spawn(reader, snapshots, memory.budget()).map_err(system("cannot start a thread"))?,
        memory,
        transport,
        membership,
        events,
        cuts: Cuts::new(allows_faults),
        faults: Faults::new(allows_faults),
        client_faults: Default::default(),
        log,
        facts,
        sync_latency,
        disk: DiskMonitor::new(disk_space),
        oldest_state,
        services,
        readiness: Readiness::default(),
        serving: Default::default(),
        counts: Counts::default(),
        native_clients: super::native_clients::NativeClients::default(),
        scheduling: super::scheduling::Scheduling::default(),
        quotas: super::quotas::Quotas::default(),
        pacing: super::pacing::Pacing::default(),
        is_recovering,
        removed_by: BTreeSet::new(),
        copies: Copies::of(lineage),
        retirement: Default::default(),
        noted_version,
        witness: witness_link(&options.dir, file.cluster_id),
        new_witness: NewWitness::default(),
    };
    event_loop.log.line(Level::Info, &event_loop.story.names().line());
    event_loop.follow_client_faults();
    let ended = event_loop.run(&mut shutdown).await;
    close(event_loop, ended, &options.dir).await
}

fn start_transport(
    mut setup: TransportSetup,
    options: &NodeOptions,
    file: &NodeFile,
    budget: &Arc<Budget>,
    log: &Log,
) -> Result<(Transport, mpsc::Receiver<TransportEvent>), NodeError> {
    setup.limits.connection_threads = connection_threads::configured_count()
        .map_err(|source| NodeError::System { what: "cannot start the threads for connections", source })?;
    let tcp = match options.shared_port.clone() {
        Some(port) => TcpPort::Shared(port),
        // Health checks must keep working at the address that the user has chosen for them.
        None if file.http.is_some_and(|http| http.port() != 0 && http.port() == setup.listen.port()) => TcpPort::Taken,
        None => TcpPort::Own,
    };
    let (sender, events) = mpsc::channel(EVENTS_MAX);
    let transport = Transport::start(setup, &tcp, Arc::clone(budget), sender).map_err(NodeError::Bind)?;
    if let Some(error) = transport.tcp_error() {
        let what = format!("clients can connect only over UDP: cannot use TCP at {}: {error}", transport.local_addr());
        log.problem(Level::Warn, TCP_UNUSABLE, &what);
    }
    Ok((transport, events))
}

/// Tells the replica about its own node what peers tell it about theirs.
fn introduce_itself(replica: &mut Replica, now: Time, file: &NodeFile, (lineage, url, speaks): (Lineage, String, u16)) {
    let (node, address) = (replica.core().id(), file.advertise.clone());
    replica.step(now, wall_ms(), Input::Started { node, lineage });
    replica.step(now, wall_ms(), Input::Serves { node, url });
    replica.step(now, wall_ms(), Input::Introduced { node, address, speaks });
}

fn witness_link(dir: &Path, cluster: ClusterId) -> WitnessLink {
    // `recall_witness` reports a note that cannot be read.
    let used_witness = NotedWitness::open(dir).1.unwrap_or_default().address;
    let backup = layout::backup_stores(dir, cluster).into_iter().next();
    WitnessLink::new(cluster, TrustedStores { backup, used_witness })
}

/// Tells the replica which version of the witness the node had seen (R146).
fn recall_witness(dir: &Path, log: &Log, replica: &mut Replica, now: Time) -> NotedWitness {
    let (noted, found) = NotedWitness::open(dir);
    match found {
        Ok(seen) => replica.step(now, wall_ms(), Input::WitnessSeen(Box::new(seen))),
        Err(error) => {
            let what = format!("cannot read data/witness: {error}; this node would not notice a restored witness");
            log.problem(Level::Warn, Code::WitnessUnusable, &what);
        }
    }
    noted
}

/// Begins to watch the free room of the disk, and to keep older logs while there is enough.
fn watch_disk(
    journal: &mut Journal,
    found: &Recovered,
    dir: &Path,
    log: &Log,
) -> Result<(Arc<DiskSpace>, SharedOldestState), NodeError> {
    let system = |what| move |source| NodeError::System { what, source };
    let disk_space = journal.reserve_space(SpaceThresholds::of(found.settings.max_pending_bytes));
    let disk_space = disk_space.map_err(system("cannot get the free disk space"))?;
    let kept = layout::keep_logs_bytes(dir).map_err(|error| error.to_string());
    let oldest_state = kept.and_then(|bytes| journal.keep_logs(bytes).map_err(|error| error.to_string()));
    // The cluster does not need these logs, only users who go back.
    let oldest_state = oldest_state.unwrap_or_else(|error| {
        log.line(Level::Warn, &format!("cannot keep older logs: {error}"));
        SharedOldestState::default()
    });
    Ok((disk_space, oldest_state))
}

fn log_start(log: &Log, found: &Recovered) {
    let (term, last) = (found.hard_state.term, found.entries.last());
    log.line(Level::Info, &format!("started in term {term} with the log up to {last}"));
}

/// Records which process runs in this directory.
fn register_process(dir: &Path) -> Result<RunFile, layout::FileError> {
    let run_file = RunFile::of_this_process(jiff::Timestamp::now().to_string())?;
    run_file.write(dir)?;
    Ok(run_file)
}

/// Starts the user's program, if the directory names one, or if one is part of this binary.
fn start_program(options: &NodeOptions, log: &Arc<Log>, replica: &mut Replica) -> Result<Option<Program>, NodeError> {
    let command = layout::program(&options.dir).map_err(NodeError::RunFile)?;
    let source = match (&options.program, command) {
        (Some(program), None | Some(ProgramCommand { is_linked: true, .. })) => ProgramSource::Linked(program.clone()),
        (_, Some(command)) => ProgramSource::Command(command, options.make_process),
        (None, None) => return Ok(None),
    };
    let started = Program::start(&options.dir, source, log);
    replica.run_program();
    started.map(Some).map_err(|source| NodeError::System { what: "cannot start the program", source })
}

async fn close(mut event_loop: EventLoop, ended: Ended, dir: &Path) -> Result<Finished, NodeError> {
    let fatal_entry = match (&ended, event_loop.replica.fatal_entry()) {
        (Ended::Fault(Fault::Invariant { what }), Some(at)) => {
            Some(last_failure::note_entry(dir, at, what, &event_loop.log))
        }
        _ => None,
    };
    if matches!(ended, Ended::Removed | Ended::Stopped) {
        event_loop.announce_members();
    }
    let conflicts_with_leader = event_loop.replica.conflicts_with_leader();
    let (machine, log) = (event_loop.replica.machine(), Arc::clone(&event_loop.log));
    let core = event_loop.replica.core();
    let config = (core.config_index(), Arc::clone(core.config()));
    // A pod may hear of its removal from its peers. It then writes the note, and stops the node.
    let removal = (matches!(ended, Ended::Removed) || layout::is_removed(dir))
        .then(|| (Arc::clone(core.config()), core.commit() >= core.config_index()));
    let state = super::backup::FinalState {
        last: machine.applied(),
        digest: machine.map().sum(),
        key_count: machine.map().len() as u64,
        config,
    };
    let is_complete = matches!(ended, Ended::Stopped) && !event_loop.replica.has_dropped_state();
    let backup = event_loop.facts.backup.take().filter(|backup| backup.was_leader && is_complete);
    let (services, transport, journal, worker, program) = event_loop.into_parts();
    let reason = reason_for_peers(&ended);
    if matches!(ended, Ended::Removed) {
        // This file is written while the data is still locked, so that a command that waits for the node's end finds
        // it. If writing fails, the node learns of its removal again after the next start.
        let _ = layout::note_removed(dir);
    }
    if let Ended::Superseded(because) = &ended {
        layout::note_superseded(dir, because).map_err(NodeError::RunFile)?;
    }
    if let Ended::Outdated(because) = &ended {
        layout::note_outdated(dir, because).map_err(NodeError::RunFile)?;
    }
    if let Ended::Fault(fault) = &ended
        && conflicts_with_leader
    {
        // After another start, a snapshot from the leader could replace the only log with these entries.
        let because = format!("it may have writes that the cluster lacks: {fault}");
        layout::note_outdated(dir, &because).map_err(NodeError::RunFile)?;
    }
    services.end().await;
    transport.close(&reason).await;
    if let Some(backup) = backup {
        backup.finish(state, &log).await;
    }
    if let Some((config, is_committed)) = removal {
        give_up_keys(FormerMember { dir, config: Some(&config), is_committed, was_removed: true }, &log).await;
    }
    worker.close();
    if let Some(program) = program {
        program.close();
    }
    let closed = journal.close();
    // If the run file remains, it names a process that has ended. Every reader checks that.
    let _ = std::fs::remove_file(layout::run_file(dir));
    match ended {
        Ended::Fault(fault) => Err(fatal_entry.map_or(NodeError::Fault(fault), NodeError::FatalEntry)),
        Ended::Superseded(because) => Err(NodeError::Superseded(because)),
        Ended::Outdated(because) => Err(NodeError::Outdated(because)),
        Ended::Stopped => closed.map(|()| Finished::Stopped).map_err(NodeError::Close),
        Ended::Interrupted => closed.map(|()| Finished::Interrupted).map_err(NodeError::Close),
        Ended::Removed => closed.map(|()| Finished::Removed).map_err(NodeError::Close),
    }
}

fn reason_for_peers(ended: &Ended) -> String {
    match ended {
        Ended::Stopped => "stopped".to_owned(),
        Ended::Interrupted => "stopped immediately, on a second signal".to_owned(),
        Ended::Removed => "removed from the cluster".to_owned(),
        Ended::Outdated(_) => "another copy of its directory has replaced this one".to_owned(),
        Ended::Superseded(because) => because.clone(),
        Ended::Fault(fault) => format!("stopped itself: {fault}"),
    }
}

async fn give_up_keys(node: FormerMember<'_>, log: &Log) {
    match super::surplus_keys::give_up(node).await {
        Ok(false) => {}
        Ok(true) => log.line(Level::Warn, &format!("this node keeps the CA key: {}", super::cert_renewal::UNCONFIRMED)),
        Err(error) => log.line(Level::Error, &format!("cannot delete the keys of this node: {error}")),
    }
}

/// Lets this process end together with its supervisor, or detaches it from the terminal.
fn prepare_supervision(options: &NodeOptions) -> Result<(), NodeError> {
    match options.supervision {
        Supervision::None => Ok(()),
        Supervision::Detached => {
            leave_directory(options)
                .map_err(|source| NodeError::System { what: "cannot change the working directory to /", source })?;
            rustix::process::setsid()
                .map(drop)
                .map_err(|error| NodeError::System { what: "cannot create a session", source: error.into() })
        }
        Supervision::DieWithParent(parent) => end_with_parent(parent)
            .map_err(|source| NodeError::System { what: "cannot arrange to exit with the supervisor", source }),
    }
}

/// Leaves the directory in which the user has started this process, which may be on a disk that is to be unmounted. A
/// program that is part of this binary keeps it: its relative paths begin there.
fn leave_directory(options: &NodeOptions) -> std::io::Result<()> {
    let may_leave = options.program.is_none() && options.dir.is_absolute();
    if may_leave { std::env::set_current_dir("/") } else { Ok(()) }
}

fn journal_options(file: &NodeFile) -> JournalOptions {
    let (segment_size_bytes, sync) = (file.storage.segment_size_bytes, file.storage.sync);
    JournalOptions { segment_size_bytes, sync, rules: Rules::sound() }
}

/// The configurations that may be in force: the newest one that is known to be committed, and all later ones; oldest
/// first.
fn known_configs(found: &Recovered) -> Result<Vec<(Index, Arc<Config>)>, NodeError> {
    let of_snapshot = found.snapshot.iter().map(|loaded| (loaded.meta.config_index, Arc::clone(&loaded.meta.config)));
    let mut known: Vec<(Index, Arc<Config>)> = of_snapshot.chain(found.entries.configs.iter().cloned()).collect();
    let committed = known.iter().filter(|(index, _)| *index <= found.commit_hint).count();
    known.drain(..committed.saturating_sub(1));
    match known.is_empty() {
        true => Err(NodeError::NotMember("its log does not contain a configuration".to_owned())),
        false => check_membership(&known, found).map(|()| known),
    }
}

/// Checks that this node may be a member. It stays one until its removal is committed: before, the removal may still be
/// undone.
fn check_membership(known: &[(Index, Arc<Config>)], found: &Recovered) -> Result<(), NodeError> {
    let id = found.meta.node;
    match known.iter().any(|(_, config)| config.member(id).is_some()) {
        false => Err(NodeError::NotMember(format!("{} is not in its own configuration", id.numbered()))),
        true => Ok(()),
    }
}

/// Checks that this program understands the log, and notes in `node.yaml` which entries the log may have. Returns the
/// newest version of entries that this node offers to store, and what was noted.
fn check_entry_version(
    options: &NodeOptions,
    known: &[(Index, Arc<Config>)],
    log: &Log,
) -> Result<(u16, NotedVersion), NodeError> {
    let found = known.iter().map(|(_, config)| config.entry_version).max().unwrap_or(0);
    if found > options.speaks {
        return Err(NodeError::Newer { found, known: options.speaks });
    }
    layout::allow_entries(&options.dir, found).map_err(NodeError::RunFile)?;
    let noted = NotedVersion::of(&options.dir, found);
    if found == options.speaks {
        return Ok((found, noted));
    }
    // The cluster raises the version once all members offer it. A member that cannot note that has to stop then, so it
    // does not offer it.
    match layout::check_writable(&options.dir) {
        Ok(()) => Ok((options.speaks, noted)),
        Err(error) => {
            log.line(Level::Warn, &format!("this node holds the cluster at entry version {found}: {error}"));
            Ok((found, noted))
        }
    }
}

/// The storage ids of this directory. Each start adds a random one, and so does this function. A wiped or swapped
/// directory must not act under an identity that another one has used (R65). An outdated copy, whose log says that
/// another copy has continued, must not run at all (R116).
fn next_start(dir: &Path, found: &Recovered) -> Result<Lineage, NodeError> {
    let before = starts::lineage(&RealDisk, &layout::data_dir(dir), found);
    let mut lineage = before.map_err(|error| match error {
        StartsError::Foreign { .. } => NodeError::NotMember(error.to_string()),
        StartsError::Outdated { .. } => match layout::note_outdated(dir, &error.to_string()) {
            Ok(()) => NodeError::Outdated(error.to_string()),
            Err(error) => NodeError::RunFile(error),
        },
        error => NodeError::Starts(error),
    })?;
    lineage.start(StorageId(rand::random()));
    Ok(lineage)
}

fn transport_setup(
    file: &NodeFile,
    known: &[(Index, Arc<Config>)],
    found: &Recovered,
    identity: Identity,
) -> Result<TransportSetup, NodeError> {
    let own = found.meta.node;
    let newest = known.last().and_then(|(_, config)| config.member(own));
    let has_moved = newest.is_some_and(|member| member.address != file.advertise);
    let listen = file.listen.parse().map_err(|source| NodeError::Listen { address: file.listen.clone(), source })?;
    Ok(TransportSetup {
        identity,
        listen,
        local: own,
        cluster: found.meta.cluster_id,
        storage: found.meta.storage,
        lineage: Lineage::default(),
        members: membership(known, found.commit_hint),
        advertised: file.advertise.clone(),
        speaks: ENTRY_VERSION_NEWEST,
        client_url: String::new(),
        dials_immediately: has_moved,
        election_timeout: found.settings.election_timeout,
        max_value_size: found.settings.max_value_size,
        limits: raftctl_transport::Limits::default(),
    })
}

fn facts(options: &NodeOptions, file: &NodeFile, run_file: &RunFile, election_timeout: Duration) -> ProcessInfo {
    ProcessInfo {
        cluster: file.cluster.clone(),
        log_file: layout::node_log(&options.dir).display().to_string(),
        data_dir: layout::data_dir(&options.dir).display().to_string(),
        started: run_file.started.clone(),
        unsafe_sync: file.storage.sync == SyncMode::None,
        election_timeout,
        http: None,
        is_http_unusable: false,
        etcd: None,
        is_etcd_unusable: false,
        backup: None,
        secret: options.secret.clone(),
    }
}

fn replica_setup(found: Recovered, storage: &StorageSection) -> Setup {
    let usual = Limits::default();
    let limits = Limits {
        snapshot_every_entries: storage.snapshot_every,
        // A user who sets fewer snapshots than usual wants a longer log, so the limit in bytes grows, too. With more
        // snapshots, that limit stays: otherwise each large value would cause a snapshot.
        snapshot_every_bytes: storage
            .snapshot_every
            .saturating_mul(usual.snapshot_every_bytes / usual.snapshot_every_entries)
            .max(usual.snapshot_every_bytes),
        retain_entries: storage.retain_entries,
        retain_entries_max: storage.retain_entries.saturating_mul(RETAINED_FOR_PEERS_TIMES),
        ..usual
    };
    Setup { seed: election_seed(found.meta.node), rules: Rules::sound(), limits, found }
}

/// Election timeouts must differ between nodes and between starts (R12).
fn election_seed(id: NodeId) -> u64 {
    rand::random::<u64>() ^ id.0 ^ wall_ms()
}
