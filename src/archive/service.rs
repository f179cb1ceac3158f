//! Runs the archiver on a thread of a node, while that node leads.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::mpsc::RecvTimeoutError;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use raftctl_kv::api::problems::{BACKUP_DAMAGED, BACKUP_STALLED};
use raftctl_kv::api::{Answer, Consistency, NodeStatus};
use raftctl_node::{ArchiverReport, ArchiverSetup, StateQueryError, wall_ms};
use raftctl_observe::Level;
use raftctl_raft::{ENTRY_VERSION_OF_DECLARATIONS, Index, Term};
use raftctl_storage::log_tail::LogTail;
use raftctl_storage::snapshot_file::comparison::Comparison;
use raftctl_storage::{layout, snapshot_file};
use raftctl_system::threads::Threads;
use raftctl_transport::identity::Handover;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::access::Access;
use crate::folder::{Folder, FolderName};
use crate::rules::archiver::{Archiver, Committed, Node, Policy};
use crate::rules::catalog::gaps;
use crate::rules::chain::{Point, records};
use crate::rules::follower::Follower;
use crate::rules::names::Snapshot;
use crate::rules::{ArchiveError, Head, Result};
use crate::store::{runtime, unusable};

/// Time from one upload to the next.
const INTERVAL: Duration = Duration::from_secs(1);

/// Time after each upload for snapshots, merges, deletions and the verification.
const MAINTENANCE_TIME: Duration = Duration::from_millis(500);

/// Time after which a node that catches up reports its progress, and checks that it still leads.
const UPLOAD_TIME_MAX: Duration = Duration::from_secs(5);

/// Interval at which the leader audits the archive, and a follower reads its head.
const AUDIT_INTERVAL: Duration = Duration::from_secs(30);

/// Time for which the archive may be absent before the leader begins it again.
const ABSENCE_TIME: Duration = Duration::from_secs(15);

/// Interval at which a follower reads the head while something is wrong with it.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

/// Time that a verification may take in addition to twice its interval.
const VERIFICATION_TIME: Duration = Duration::from_hours(1);

/// Interval at which the leader writes the object `access` although nothing has changed, in case the store has lost it.
const HANDOVER_INTERVAL: Duration = Duration::from_mins(10);

const OBJECT_BYTES: u64 = 4 << 20;
const MERGE_COUNT: usize = 32;

const NO_LEADER_FIX: &str = "wait until the cluster accepts writes";

/// Starts the archiver. It ends after the node.
pub fn start(setup: ArchiverSetup) -> io::Result<()> {
    static THREADS: Threads = Threads::new("backup", 4);
    let work = move || match runtime() {
        Ok(runtime) => run(&setup, &runtime),
        // The node reports a stalled backup when it hears nothing.
        Err(error) => setup.log.problem(Level::Error, BACKUP_STALLED, &format!("cannot start the backup: {error}")),
    };
    THREADS.call(work).map(drop)
}

/// The work of one term.
struct Session<'a> {
    term: Term,
    access: Access,
    folder: Folder,
    archiver: Archiver,
    node: LocalNode<'a>,
    /// When the object `access` was written, and from which sources.
    handed_over: Option<(Instant, HandoverSources)>,
}

/// The index of the configuration, and the time of the last change in the identity directory.
type HandoverSources = (Index, Option<SystemTime>);

struct Service<'a> {
    setup: &'a ArchiverSetup,
    runtime: &'a Runtime,
    session: Option<Session<'a>>,
    probe: Option<Probe>,
    follower: Follower,
    started: Instant,
    has_seen: bool,
}

/// The last time that this node has read the head as a follower.
struct Probe {
    at: Instant,
    access: Access,
    has_head: bool,
    result: Result<()>,
}

fn run(setup: &ArchiverSetup, runtime: &Runtime) {
    let has_seen =
        fs::read_to_string(setup.dir.join(layout::BACKUP_SEEN_FILE)).is_ok_and(|seen| seen == seen_text(setup));
    let started = Instant::now();
    let follower = Follower::default();
    let mut service = Service { setup, runtime, session: None, probe: None, follower, started, has_seen };
    loop {
        let began = Instant::now();
        let error = service.round().err();
        service.report(began, error);
        match setup.stopped.recv_timeout(INTERVAL.saturating_sub(began.elapsed())) {
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
            Ok((last, digest)) => {
                if let Err(error) = service.finish(last, digest) {
                    setup.log.problem(Level::Warn, BACKUP_STALLED, &format!("the last upload has failed: {error}"));
                }
                return;
            }
        }
    }
}

fn seen_text(setup: &ArchiverSetup) -> String {
    format!("{} {}\n", setup.file.cluster_id, setup.config.to.as_deref().unwrap_or_default())
}

fn millis(span: Duration) -> u64 {
    span.as_millis().try_into().unwrap_or(u64::MAX)
}

impl<'a> Service<'a> {
    /// The longest time from one verification to the next.
    fn verification_time_max(&self) -> Duration {
        self.setup.config.verify_every.saturating_mul(2).saturating_add(VERIFICATION_TIME)
    }

    fn report(&mut self, began: Instant, error: Option<ArchiveError>) {
        let (setup, before) = (self.setup, self.setup.report.borrow().clone());
        let mut report = ArchiverReport::new(&before.facts.address);
        report.error = error.map(|error| (error.to_string(), error.fix().to_owned()));
        if let Some(Session { archiver, .. }) = &self.session {
            let (spans, head, facts) = (archiver.spans(), archiver.head(), &mut report.facts);
            facts.from_ms = spans.first().map(|span| span.from_ms);
            facts.until_ms = spans.last().map(|span| span.until_ms).filter(|until_ms| *until_ms > 0);
            (facts.gaps, facts.verified_ms) = (gaps(&spans), head.verified_ms.filter(|_| !spans.is_empty()));
            let age_ms = head.checked_ms.or(facts.from_ms).map_or(0, |at| wall_ms().saturating_sub(at));
            if age_ms > millis(self.verification_time_max()) {
                let fix = "wait for it if the cluster was stopped; otherwise check the speed of the store";
                report.error.get_or_insert(("its verification is overdue".to_owned(), fix.to_owned()));
            }
            let age = archiver.seen_ms().map(|seen_ms| Duration::from_millis(wall_ms().abs_diff(seen_ms)));
            report.seen_at = age.and_then(|age| Instant::now().checked_sub(age));
            report.damage.clone_from(&head.damage);
            report.undeleted = archiver.undeleted.as_ref().map(ToString::to_string);
            report.current_at = if archiver.is_current() { began } else { before.current_at };
        }
        if !self.has_seen && (report.facts.from_ms.is_some() || self.probe.as_ref().is_some_and(|probe| probe.has_head))
        {
            self.has_seen = fs::write(setup.dir.join(layout::BACKUP_SEEN_FILE), seen_text(setup)).is_ok();
        }
        match (&before.error, &report.error) {
            (None, Some((cause, _))) => {
                setup.log.problem(Level::Warn, BACKUP_STALLED, &format!("the backup is stalled: {cause}"))
            }
            (Some(_), None) if self.session.is_some() => setup.log.line(Level::Info, "the backup continues"),
            _ => {}
        }
        if let Some(damage) = report.damage.as_ref().filter(|_| report.damage != before.damage) {
            setup.log.problem(Level::Warn, BACKUP_DAMAGED, &format!("the archive is damaged: {damage}"));
        }
        setup.report.send_replace(report);
    }

    fn round(&mut self) -> Result<()> {
        let (turn, runtime) = (&self.setup.turn, self.runtime);
        let unanswered = |error| match error {
            StateQueryError::Stopping => Ok(()),
            error => Err(ArchiveError::unavailable(error, NO_LEADER_FIX)),
        };
        let status = match runtime.block_on(turn.status(Consistency::Stale)) {
            Ok(status) => status,
            Err(error) => return unanswered(error),
        };
        self.session.take_if(|session| session.term != status.term || !status.content.is_leader());
        let access = self.access()?;
        if !status.content.is_leader() {
            return self.probe(access, &status.content);
        }
        self.probe = None;
        self.follower = Follower::default();
        let Session { folder, archiver, node, handed_over, .. } = self.session(status.term, access)?;
        let (began, read_ms) = (Instant::now(), wall_ms());
        let state = match runtime.block_on(turn.key_digest(Consistency::Linearizable)) {
            Ok(view) => Committed { last: view.at.0, digest: view.content, read_ms },
            Err(error) => return unanswered(error),
        };
        node.committed = state.last;
        let mut uploaded = archiver.upload(folder, node, state);
        // After the head, which creates the folder, and before the first snapshot, with which the folder can be restored.
        let config_index = status.content.config_index;
        let handed = if uploaded.is_ok() { node.hand_over(folder, config_index, handed_over) } else { Ok(()) };
        while uploaded == Ok(true) && began.elapsed() < UPLOAD_TIME_MAX {
            uploaded = archiver.upload(folder, node, state);
        }
        // Only the maintenance makes room in a full store.
        let mut maintained = Ok(uploaded.as_ref().err().is_none_or(ArchiveError::is_unavailable));
        let extra = if archiver.needs_snapshot() { began.elapsed().min(UPLOAD_TIME_MAX) } else { Duration::ZERO };
        let end = Instant::now() + MAINTENANCE_TIME + extra;
        while maintained == Ok(true) && Instant::now() < end {
            maintained = archiver.maintain(folder, node, wall_ms());
        }
        uploaded.and(maintained).and(handed)
    }

    /// A follower reads the head, so that a wrong key or a directory that the nodes do not share is noticed.
    fn probe(&mut self, access: Access, status: &NodeStatus) -> Result<()> {
        if let Some(probe) = self.probe.as_ref().filter(|probe| probe.access == access) {
            let interval = if probe.has_head && probe.result.is_ok() { AUDIT_INTERVAL } else { SEARCH_INTERVAL };
            if probe.at.elapsed() < interval {
                return probe.result.clone();
            }
        }
        if status.leader.is_none() {
            // Without a leader, nobody is expected to write to the archive.
            self.follower = Follower::default();
        }
        let at = Instant::now();
        let now_ms = millis(at - self.started);
        let head = self.folder(&access).and_then(|folder| Head::read(&folder));
        let has_head = head.is_ok();
        let result = match head {
            Ok(head) => self.follower.judge(Some(head.last), status.applied.0, now_ms),
            Err(ArchiveError::Missing(_)) => self.follower.judge(None, status.applied.0, now_ms),
            // The leader judges this.
            Err(ArchiveError::Damaged(..)) => Ok(()),
            Err(error) => Err(error),
        };
        self.probe.insert(Probe { at, access, has_head, result }).result.clone()
    }

    fn finish(&mut self, last: u64, digest: u64) -> Result<()> {
        let access = self.access()?;
        let Session { folder, archiver, node, .. } = self.session(Term(0), access)?;
        node.committed = last;
        archiver.finish(folder, node, last, digest)
    }

    fn access(&self) -> Result<Access> {
        Access::of(&self.setup.config, Some(&layout::identity_dir(&self.setup.dir)))
    }

    fn folder(&self, access: &Access) -> Result<Folder> {
        let name = FolderName { cluster: self.setup.file.cluster.clone(), id: self.setup.file.cluster_id };
        Ok(Folder { node_dir: Some(layout::data_dir(&self.setup.dir)), ..access.open(name)? })
    }

    /// The present session, or a new one for this term.
    fn session(&mut self, term: Term, access: Access) -> Result<&mut Session<'a>> {
        if let Some(session) = self.session.take().filter(|session| session.access == access) {
            return Ok(self.session.insert(session));
        }
        let (setup, runtime, folder) = (self.setup, self.runtime, self.folder(&access)?);
        let [keep_ms, verify_every_ms, ageing_ms] =
            [setup.config.keep, setup.config.verify_every, self.verification_time_max()].map(millis);
        let policy = Policy {
            keep_ms,
            verify_every_ms,
            audit_every_ms: millis(AUDIT_INTERVAL),
            absence_ms: millis(ABSENCE_TIME),
            ageing_ms,
            object_bytes: OBJECT_BYTES,
            merge_count: MERGE_COUNT,
        };
        let archiver = Archiver::new(policy, self.has_seen, wall_ms());
        folder.store.sweep(&folder.name.to_string());
        let (data_dir, tail) = (layout::data_dir(&setup.dir), LogTail::default());
        let node =
            LocalNode { setup, runtime, data_dir, tail, committed: 0, request: None, snapshot: None, comparison: None };
        Ok(self.session.insert(Session { term, access, archiver, folder, node, handed_over: None }))
    }
}

struct LocalNode<'a> {
    setup: &'a ArchiverSetup,
    runtime: &'a Runtime,
    data_dir: PathBuf,
    tail: LogTail,
    /// An entry that is known to be committed.
    committed: u64,
    /// The request for a snapshot, which ends with whether one was taken.
    request: Option<JoinHandle<bool>>,
    /// The open snapshot, and its size.
    snapshot: Option<(File, u64)>,
    comparison: Option<Comparison>,
}

impl LocalNode<'_> {
    /// Writes the object `access`, unless it is current.
    fn hand_over(
        &self,
        folder: &Folder,
        config_index: Index,
        last: &mut Option<(Instant, HandoverSources)>,
    ) -> Result<()> {
        let directory = layout::identity_dir(&self.setup.dir);
        let sources = (config_index, fs::metadata(&directory).and_then(|facts| facts.modified()).ok());
        if last.is_some_and(|(at, known)| known == sources && at.elapsed() < HANDOVER_INTERVAL) {
            return Ok(());
        }
        let read = self.runtime.block_on(self.setup.turn.config(Consistency::Linearizable));
        let config = read.map_err(|error| ArchiveError::unavailable(error, NO_LEADER_FIX))?.content;
        let handover = Handover::of_node(&directory, self.setup.file.cluster_id, config_index, &config);
        let mut handover =
            handover.map_err(|error| ArchiveError::unavailable(error, "check the disk of the leader"))?;
        // An older member would accept a peer that the spare CA has signed.
        handover.spare.take_if(|_| config.entry_version < ENTRY_VERSION_OF_DECLARATIONS);
        folder.put_handover(handover)?;
        *last = Some((Instant::now(), sources));
        Ok(())
    }

    /// Waits only briefly, because entries must be uploaded while a large snapshot is taken.
    fn request_snapshot(&mut self, at_least: u64) -> Result<()> {
        let turn = self.setup.turn.clone();
        let ask = async move {
            turn.snapshot(Index(at_least)).await.is_ok_and(|view| matches!(view.content, Answer::Snapshot(_)))
        };
        let mut request = self.request.take().unwrap_or_else(|| self.runtime.spawn(ask));
        match self.runtime.block_on(async { tokio::time::timeout(MAINTENANCE_TIME, &mut request).await }) {
            Err(_) => self.request = Some(request),
            Ok(Ok(true)) => {}
            Ok(_) => return Err(ArchiveError::unavailable("the leader cannot take a snapshot", "its log shows why")),
        }
        Ok(())
    }
}

impl Node for LocalNode<'_> {
    fn entries(&mut self, first: u64, last: u64) -> Result<Option<Vec<u8>>> {
        let mut read = || self.tail.read(&self.data_dir, Index(first), Index(last), OBJECT_BYTES as usize);
        // The node may be moving the segment to its kept logs.
        for _ in 0..2 {
            if let Ok(Some(records)) = read() {
                return Ok(Some(records));
            }
            thread::sleep(INTERVAL / 10);
        }
        let cause = match read() {
            Ok(None) => format!("the log no longer has entry {first}"),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => error.to_string(),
            result => return result.map_err(unusable(&self.data_dir)),
        };
        self.setup.log.line(Level::Warn, &format!("the archive has a gap, and continues from a new snapshot: {cause}"));
        Ok(None)
    }

    fn has_entry(&mut self, (index, check): Point) -> Result<Option<bool>> {
        if index > self.committed {
            // Another leader may have uploaded this entry. Only a read that begins now must find it.
            let read = self.runtime.block_on(self.setup.turn.position(Consistency::Linearizable, Index(0)));
            self.committed = read.map_err(|error| ArchiveError::unavailable(error, NO_LEADER_FIX))?.at.0;
        }
        if index > self.committed {
            return Ok(Some(false));
        }
        let header = |index: u64| match LogTail::default().read(&self.data_dir, Index(index), Index(index), 1) {
            Ok(content) => Ok(content.and_then(|content| Some(records(&content, index).next()?.0))),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Ok(None),
            Err(error) => Err(unusable(&self.data_dir)(error)),
        };
        let found = match header(index)? {
            None if index < self.committed => header(index + 1)?.map(|next| next.link),
            header => header.map(|header| header.check),
        };
        Ok(found.map(|found| found == check))
    }

    fn open_snapshot(&mut self, at_least: u64, take: bool) -> Result<Option<Snapshot>> {
        if take {
            self.request_snapshot(at_least)?;
        }
        let folder = layout::snapshot_dir(&self.data_dir);
        let files = fs::read_dir(&folder).map_err(unusable(&folder))?.flatten();
        let newest = files.filter_map(|file| layout::parse_snapshot_name(file.file_name().to_str()?)).max();
        let Some(last) = newest.filter(|last| last.index.0 >= at_least) else { return Ok(None) };
        let path = folder.join(layout::snapshot_name(last));
        let file = File::open(&path).map_err(unusable(&path))?;
        let damaged = |error| ArchiveError::unavailable(error, "check the disk of the leader");
        let (_, meta) = snapshot_file::verify(&path).map_err(damaged)?;
        let (bytes, parts) = (meta.size_bytes, meta.size_bytes.div_ceil(OBJECT_BYTES));
        self.snapshot = Some((file, bytes));
        Ok(Some(Snapshot {
            last: last.index.0,
            since_ms: wall_ms(),
            check: meta.link,
            digest: meta.digest,
            bytes,
            parts,
        }))
    }

    fn snapshot_part(&mut self, part: u64) -> Result<Vec<u8>> {
        let (file, bytes) = self.snapshot.as_ref().expect("the archiver has opened a snapshot");
        let mut content = vec![0; (bytes - part * OBJECT_BYTES).min(OBJECT_BYTES) as usize];
        file.read_exact_at(&mut content, part * OBJECT_BYTES).map_err(unusable(&self.data_dir))?;
        Ok(content)
    }

    fn matches_state(&mut self, snapshot: &Snapshot, part: u64, content: &[u8]) -> Result<bool> {
        let begun = self.comparison.take().filter(|_| part > 0);
        let mut comparison = begun.map_or_else(Comparison::new, Ok).map_err(unusable(&self.data_dir))?;
        let is_last = part + 1 == snapshot.parts;
        let matches = comparison.feed(content).is_some() && (!is_last || comparison.matches(snapshot.digest));
        self.comparison = (!is_last).then_some(comparison);
        Ok(matches)
    }

    fn close_snapshot(&mut self) {
        self.snapshot = None;
    }
}
