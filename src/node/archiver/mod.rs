//! Runs the archiver on a thread of a node, while that node leads.

mod background;
mod former_stores;
mod local_node;
mod rivals;
mod successor;
mod uploads;

use std::io;
use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use raftctl_archive::access::Access;
use raftctl_archive::folder::{Folder, FolderName};
use raftctl_archive::rules::archiver::{Archiver, Committed, Policy};
use raftctl_archive::rules::catalog::gaps;
use raftctl_archive::rules::end::missing_change;
use raftctl_archive::rules::follower::Follower;
use raftctl_archive::rules::{ArchiveError, Head, Result};
use raftctl_archive::seal::Keys;
use raftctl_archive::store::{is_same_store, runtime};
use raftctl_diagnostic::Code;
use raftctl_kv::api::{Consistency, NodeStatus};
use raftctl_observe::Level;
use raftctl_raft::Term;
use raftctl_storage::layout;
use raftctl_system::clock::wall_ms;
use raftctl_system::threads::Threads;
use tokio::runtime::Runtime;

use self::former_stores::FormerStores;
use self::local_node::{LocalNode, NO_LEADER_FIX, OBJECT_BYTES};
use self::rivals::RivalWatch;
use self::successor::{Look, SuccessorWatch};
use crate::StateQueryError;
use crate::archiver::background::{Background, Task};
use crate::backup::{ArchiverReport, ArchiverSetup, FinalState};
use crate::old_volume::StartCheck;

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

/// Pauses after which a starting node asks its store again. Its first election waits meanwhile.
const START_PAUSES: [Duration; 2] = [Duration::from_millis(200), Duration::from_millis(800)];

/// Time for which the first snapshot in a store waits for the notes in the former stores.
const FORMER_STORE_WAIT: Duration = Duration::from_secs(3);

const MERGE_COUNT: usize = 32;

/// Starts the archiver. It ends after the node.
pub fn start(mut setup: ArchiverSetup) -> io::Result<()> {
    static THREADS: Threads = Threads::new("backup", 4);
    if let Some(check) = setup.start_check.take() {
        check_start(&setup, check)?;
    }
    let work = move || match runtime() {
        Ok(runtime) => run(&setup, &runtime),
        // The node reports a stalled backup when it hears nothing.
        Err(error) => {
            setup.log.problem(Level::Error, Code::BackupStalled, &format!("cannot start the backup: {error}"))
        }
    };
    THREADS.call(work).map(drop)
}

/// Compares the log of the starting node with its archive, and looks for a successor. A store that hangs must not hold up
/// the archiver's thread.
fn check_start(
    setup: &ArchiverSetup,
    StartCheck { last, check, config: members, missing, .. }: StartCheck,
) -> io::Result<()> {
    static THREADS: Threads = Threads::new("backup-start", 4);
    // A node that is joining has no history yet.
    if last.index.0 == 0 {
        return Ok(());
    }
    let config = setup.config.clone();
    let identity = layout::identity_dir(&setup.dir);
    let name = FolderName { cluster: setup.file.cluster.clone(), id: setup.file.cluster_id };
    let log = Arc::clone(&setup.log);
    let look = Look::new(setup, last.index.0, members);
    let work = move || {
        let access = Access::of(&config, Some(&identity));
        let read = || missing_change(&access.clone()?.open(name.clone())?, last, check);
        let mut result = read();
        for pause in START_PAUSES {
            if result.as_ref().is_err_and(ArchiveError::is_unavailable) {
                std::thread::sleep(pause);
                result = read();
            }
        }
        let checked = match result {
            // The node no longer listens once it has a leader.
            Ok(Some(index)) => missing.send(index).or(Ok(())),
            Ok(None) | Err(ArchiveError::Missing(_)) => access.and_then(|access| look.run(&access, true)),
            Err(error) => Err(error),
        };
        if let Err(error) = checked {
            log.line(Level::Warn, &format!("cannot compare the log with the archive: {error}"));
        }
    };
    THREADS.call(work).map(drop)
}

/// The work of one term.
struct Session<'a> {
    term: Term,
    access: Access,
    folder: Folder,
    background: Background,
    archiver: Archiver,
    node: LocalNode<'a>,
    expiry: Expiry,
    rivals: RivalWatch,
}

/// The deletion of the archives of predecessors, which follows each successful verification.
#[derive(Default)]
struct Expiry {
    after_verification_ms: Option<u64>,
    task: Option<Task<Vec<FolderName>>>,
    failure: Option<ArchiveError>,
}

struct Service<'a> {
    setup: &'a ArchiverSetup,
    runtime: &'a Runtime,
    session: Option<Session<'a>>,
    /// The access of the last round, which has its connections and tokens.
    access: Option<Access>,
    probe: Option<Probe>,
    follower: Follower,
    started: Instant,
    former: FormerStores<'a>,
    successor: SuccessorWatch,
}

/// The last time that this node has read the head as a follower.
struct Probe {
    at: Instant,
    access: Access,
    has_head: bool,
    result: Result<()>,
}

fn run(setup: &ArchiverSetup, runtime: &Runtime) {
    let mut service = Service {
        setup,
        runtime,
        session: None,
        access: None,
        probe: None,
        follower: Follower::default(),
        started: Instant::now(),
        former: FormerStores::open(setup),
        successor: SuccessorWatch::new(),
    };
    loop {
        let began = Instant::now();
        let withdrawn = service.withdraw_untrusted();
        let error = service.round().and(withdrawn).err();
        // A new access reads the certificates of the store again.
        service.access.take_if(|_| error.is_some() && service.session.is_none());
        service.report(began, error);
        service.former.step(Duration::ZERO);
        match setup.stopped.recv_timeout(INTERVAL.saturating_sub(began.elapsed())) {
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
            Ok(state) => {
                if let Err(error) = service.finish(state) {
                    setup.log.problem(
                        Level::Warn,
                        Code::BackupStalled,
                        &format!("the last upload has failed: {error}"),
                    );
                }
                return;
            }
        }
    }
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
        let keys = self.access.as_ref().and_then(|access| access.key.as_ref());
        report.facts.key_id = keys.and_then(|keys| keys.ids().into_iter().next()).or(before.facts.key_id);
        report.error = error.map(|error| (error.to_string(), error.fix()));
        if let Some(Session { archiver, expiry, rivals, .. }) = &self.session {
            let (spans, head, facts) = (archiver.spans(), archiver.head(), &mut report.facts);
            facts.from_ms = spans.first().map(|span| span.from_ms);
            facts.until_ms = spans.last().map(|span| span.until_ms).filter(|until_ms| *until_ms > 0);
            (facts.gaps, facts.verified_ms) = (gaps(&spans), head.verified_ms.filter(|_| !spans.is_empty()));
            let age_ms = head.checked_ms.or(facts.from_ms).map_or(0, |at| wall_ms().saturating_sub(at));
            if age_ms > millis(self.verification_time_max()) {
                let fix = "wait for it if the cluster was stopped; otherwise check the speed of the store";
                report.error.get_or_insert(("its verification is overdue".to_owned(), fix.to_owned().into()));
            }
            let age = archiver.seen_ms().map(|seen_ms| Duration::from_millis(wall_ms().abs_diff(seen_ms)));
            report.rivalry.clone_from(&rivals.problem);
            // Until the leader has looked for rivals, it does not know what a restore would get.
            report.seen_at = age.filter(|_| rivals.has_judged()).and_then(|age| Instant::now().checked_sub(age));
            report.damage.clone_from(&head.damage);
            report.is_damage_of_node = head.is_damage_of_node;
            report.undeleted = archiver.undeleted.as_ref().or(expiry.failure.as_ref()).map(ToString::to_string);
            report.current_at = if archiver.is_current() { began } else { before.current_at };
        }
        match (&before.error, &report.error) {
            (None, Some((cause, _))) => {
                setup.log.problem(Level::Warn, Code::BackupStalled, &format!("the backup is stalled: {cause}"))
            }
            (Some(_), None) if self.session.is_some() => setup.log.line(Level::Info, "the backup continues"),
            _ => {}
        }
        if let Some(damage) = report.damage.as_ref().filter(|_| report.damage != before.damage) {
            setup.log.problem(Level::Warn, Code::BackupDamaged, &format!("the archive is damaged: {damage}"));
        }
        let code_before = before.rivalry.map(|problem| problem.code);
        if let Some(problem) = report.rivalry.as_ref().filter(|problem| Some(problem.code) != code_before) {
            setup.log.problem(Level::Warn, problem.code, &format!("{}; {}", problem.message, problem.fix));
        }
        setup.report.send_replace(report);
    }

    fn withdraw_untrusted(&mut self) -> Result<()> {
        uploads::withdraw_untrusted(&layout::data_dir(&self.setup.dir), || {
            self.access().and_then(|access| self.folder(&access))
        })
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
        let stored = status.content.applied.min(status.content.durable).0;
        successor::follow_log(self.setup, stored)?;
        let access = self.access()?;
        let config = || runtime.block_on(turn.config(Consistency::Stale)).ok().map(|view| Arc::from(view.content));
        self.successor.step(self.setup, &access, stored, config);
        if !status.content.is_leader() {
            return self.probe(access, &status.content);
        }
        self.probe = None;
        self.follower = Follower::default();
        let setup = self.setup;
        let (Session { access, folder, background, archiver, node, expiry, rivals, .. }, former) =
            self.session(status.term, access)?;
        let (began, read_ms) = (Instant::now(), wall_ms());
        let state = match runtime.block_on(turn.key_digest(Consistency::Linearizable)) {
            Ok(view) => Committed { last: view.at.0, digest: view.content.0, key_count: view.content.1, read_ms },
            Err(error) => return unanswered(error),
        };
        node.committed = state.last;
        let mut uploaded = archiver.upload(folder, node, state);
        // After the head, which creates the folder, and before the first snapshot, with which the folder can be restored.
        let config_index = status.content.config_index;
        let handed =
            if uploaded.is_ok() { node.hand_over(folder, config_index, archiver.head(), former, None) } else { Ok(()) };
        if archiver.head().spans.is_empty() {
            handed.clone()?;
            former.step(FORMER_STORE_WAIT);
        }
        while uploaded == Ok(true) && began.elapsed() < UPLOAD_TIME_MAX {
            uploaded = archiver.upload(folder, node, state);
        }
        // Only the maintenance makes room in a full store.
        let mut maintained = Ok(uploaded.as_ref().err().is_none_or(ArchiveError::is_unavailable));
        let extra = if archiver.needs_snapshot() { began.elapsed().min(UPLOAD_TIME_MAX) } else { Duration::ZERO };
        let end = Instant::now() + MAINTENANCE_TIME + extra;
        background.begin_round(end.max(began + INTERVAL));
        while maintained == Ok(true) && Instant::now() < end {
            maintained = archiver.maintain(background, node, wall_ms());
        }
        if uploaded.is_ok() && handed.is_ok() && !archiver.spans().is_empty() {
            rivals.step(access, setup.file.cluster_id, config_index);
            if archiver.is_current() && archiver.head().damage.is_none() {
                expiry.step(setup, access, archiver.head());
            }
        }
        let maintained = if maintained == Err(ArchiveError::Pending) { Ok(false) } else { maintained };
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
        if has_head {
            self.former.note_present_store();
        }
        let result = match head {
            Ok(head) => self.follower.judge(Some(head.last), status.applied.0, now_ms),
            Err(ArchiveError::Missing(_)) => self.follower.judge(None, status.applied.0, now_ms),
            // The leader judges this.
            Err(ArchiveError::Damaged(..)) => Ok(()),
            Err(error) => Err(error),
        };
        self.probe.insert(Probe { at, access, has_head, result }).result.clone()
    }

    fn finish(&mut self, state: FinalState) -> Result<()> {
        let FinalState { last, digest, key_count, config: (config_index, config) } = state;
        let access = self.access()?;
        let (Session { folder, archiver, node, .. }, former) = self.session(Term(0), access)?;
        node.committed = last;
        archiver.finish(folder, node, last, (digest, key_count))?;
        node.hand_over(folder, config_index, archiver.head(), former, Some(config))
    }

    fn access(&mut self) -> Result<Access> {
        let present = Access::of(&self.setup.config, Some(&layout::identity_dir(&self.setup.dir)))?;
        self.access.take_if(|last| *last != present);
        Ok(self.access.get_or_insert(present).clone())
    }

    fn folder(&self, access: &Access) -> Result<Folder> {
        let name = FolderName { cluster: self.setup.file.cluster.clone(), id: self.setup.file.cluster_id };
        Ok(Folder { node_dir: Some(layout::data_dir(&self.setup.dir)), ..access.open(name)? })
    }

    /// The present session, or a new one for this term.
    fn session(&mut self, term: Term, access: Access) -> Result<(&mut Session<'a>, &mut FormerStores<'a>)> {
        if let Some(session) = self.session.take().filter(|session| session.access == access) {
            return Ok((self.session.insert(session), &mut self.former));
        }
        let (setup, runtime, folder) = (self.setup, self.runtime, self.folder(&access)?);
        let [keep_ms, verify_every_ms, ageing_ms] =
            [setup.config.keep, setup.config.verify_every, self.verification_time_max()].map(millis);
        let seen = layout::seen_store(&setup.dir, setup.file.cluster_id);
        let was_begun = seen.zip(setup.config.to.as_ref()).is_some_and(|(seen, present)| is_same_store(&seen, present));
        let policy = Policy {
            keep_ms,
            verify_every_ms,
            audit_every_ms: millis(AUDIT_INTERVAL),
            absence_ms: millis(ABSENCE_TIME),
            ageing_ms,
            object_bytes: OBJECT_BYTES,
            merge_count: MERGE_COUNT,
        };
        let mut archiver = Archiver::new(policy, was_begun, wall_ms());
        if let Some([_, former @ ..]) = access.key.as_ref().map(Keys::ids).as_deref()
            && !former.is_empty()
        {
            archiver.replaced_key = folder.key_of_head()?.filter(|id| former.contains(id)).map(|id| (id, wall_ms()));
        }
        folder.store.sweep(&folder.name.to_string());
        let node = LocalNode::new(setup, runtime);
        let (background, expiry) = (Background::new(folder.clone()), Expiry::default());
        let session =
            Session { term, access, archiver, folder, background, node, expiry, rivals: RivalWatch::default() };
        Ok((self.session.insert(session), &mut self.former))
    }
}

impl Expiry {
    fn step(&mut self, setup: &ArchiverSetup, access: &Access, head: &Head) {
        if self.task.is_none() && head.verified_ms > self.after_verification_ms {
            self.after_verification_ms = head.verified_ms;
            let (access, id) = (access.clone(), setup.file.cluster_id);
            // A clock that was ahead may have left a time in the future.
            let expiry_ms = head.aged_ms.min(wall_ms()).saturating_sub(millis(setup.config.keep));
            match Task::start(move || access.expire_predecessors(id, expiry_ms)) {
                Ok(task) => self.task = Some(task),
                Err(error) => self.failure = Some(error),
            }
        }
        let result = self.task.as_ref().map(|task| task.wait(Instant::now()));
        let Some(result) = result.filter(|result| *result != Err(ArchiveError::Pending)) else { return };
        for name in result.iter().flatten() {
            setup.log.line(Level::Info, &format!("deleted the archive {name}, which is older than `backup.keep`"));
        }
        (self.task, self.failure) = (None, result.err());
    }
}
