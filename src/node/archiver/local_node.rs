//! Gives the archiver the log, the snapshots and the configuration of the node in this process.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use std::{io, thread};

use raftctl_archive::folder::Folder;
use raftctl_archive::rules::archiver::Node;
use raftctl_archive::rules::chain::{Point, records};
use raftctl_archive::rules::changes::Changes;
use raftctl_archive::rules::names::Snapshot;
use raftctl_archive::rules::{ArchiveError, Head, Result};
use raftctl_archive::store::unusable;
use raftctl_kv::api::{Answer, Consistency};
use raftctl_observe::Level;
use raftctl_raft::{Config, ENTRY_VERSION_OF_DECLARATIONS, Index, LogId, SnapshotMeta};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::log_tail::LogTail;
use raftctl_storage::snapshot_file::comparison::Comparison;
use raftctl_storage::{check_record, layout, snapshot_file};
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{FormerStore, Handover, Position, access_digest};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::former_stores::FormerStores;
use crate::archiver::background::Task;
use crate::backup::ArchiverSetup;

pub(super) const OBJECT_BYTES: u64 = 4 << 20;

pub(super) const NO_LEADER_FIX: &str = "wait until the cluster accepts writes";

/// Longest wait for a snapshot in one round.
const SNAPSHOT_WAIT_MAX: Duration = Duration::from_millis(500);

/// Pause before a node that has answered with an unverified backup is asked again. It writes one for each request.
const UNVERIFIED_PAUSE: Duration = Duration::from_mins(10);

/// Pause before the log is read again.
const READ_PAUSE: Duration = Duration::from_millis(100);

/// Interval at which the leader writes the object `access` although nothing has changed, in case the store has lost it.
const HANDOVER_INTERVAL: Duration = Duration::from_mins(10);

/// The index of the configuration, the times of the last change in the identity directory and of the last damage, and
/// the former stores.
type HandoverSources = (Index, Option<SystemTime>, u64, Vec<FormerStore>);

/// The last entry of a snapshot, and its check, which takes seconds for a large one.
type Opening = (u64, Task<(File, SnapshotMeta)>);

pub(super) struct LocalNode<'a> {
    setup: &'a ArchiverSetup,
    runtime: &'a Runtime,
    data_dir: PathBuf,
    tail: LogTail,
    /// An entry that is known to be committed.
    pub committed: u64,
    /// The entry that a requested snapshot must cover, and the request, which ends with whether one was taken.
    request: Option<(u64, JoinHandle<bool>)>,
    /// When the answer was an unverified backup.
    unverified_at: Option<Instant>,
    opening: Option<Opening>,
    /// The open snapshot.
    snapshot: Option<(File, SnapshotMeta)>,
    comparison: Option<Comparison>,
    /// When the object `access` was written, and from which sources.
    handed_over: Option<(Instant, HandoverSources)>,
}

impl<'a> LocalNode<'a> {
    pub(super) fn new(setup: &'a ArchiverSetup, runtime: &'a Runtime) -> LocalNode<'a> {
        LocalNode {
            setup,
            runtime,
            data_dir: layout::data_dir(&setup.dir),
            tail: LogTail::default(),
            committed: 0,
            request: None,
            unverified_at: None,
            opening: None,
            snapshot: None,
            comparison: None,
            handed_over: None,
        }
    }

    /// Writes the object `access`, unless it is current. The folder must have its head. `stopped` is the configuration of a
    /// node that no longer answers.
    pub(super) fn hand_over(
        &mut self,
        folder: &Folder,
        config_index: Index,
        head: &Head,
        former: &mut FormerStores<'_>,
        stopped: Option<Arc<Config>>,
    ) -> Result<()> {
        former.note_present_store();
        let directory = layout::identity_dir(&self.setup.dir);
        let modified = fs::metadata(&directory).and_then(|facts| facts.modified()).ok();
        let sources = |former: &FormerStores<'_>| (config_index, modified, head.damage_ms, former.list().to_vec());
        if self
            .handed_over
            .as_ref()
            .is_some_and(|(at, known)| *known == sources(former) && at.elapsed() < HANDOVER_INTERVAL)
        {
            return Ok(());
        }
        let read = || {
            self.runtime.block_on(self.setup.turn.config(Consistency::Linearizable)).map(|view| Arc::from(view.content))
        };
        let config = stopped.map_or_else(read, Ok).map_err(|error| ArchiveError::unavailable(error, NO_LEADER_FIX))?;
        let handover = Handover::of_node(&directory, self.setup.file.cluster_id, config_index, &config);
        let mut handover =
            handover.map_err(|error| ArchiveError::unavailable(error, "check the disk of the leader"))?;
        // An older member would accept a peer that the spare CA has signed.
        handover.spare.take_if(|_| config.entry_version < ENTRY_VERSION_OF_DECLARATIONS);
        handover.store.clone_from(&self.setup.config.to);
        if self.handed_over.is_none() {
            let inherited = handover.origin.iter().flat_map(|origin| origin.former_stores.clone());
            former.add(folder.trusted_former_stores()?.into_iter().chain(inherited).collect());
        }
        handover.former_stores = former.list().to_vec();
        folder.put_handover(handover)?;
        self.handed_over = Some((Instant::now(), sources(former)));
        Ok(())
    }

    /// None unless the newest snapshot covers `at_least`.
    fn newest_snapshot(&self, at_least: u64) -> Result<Option<LogId>> {
        let folder = layout::snapshot_dir(&self.data_dir);
        let files = fs::read_dir(&folder).map_err(unusable(&folder))?.flatten();
        let newest = files.filter_map(|file| layout::parse_snapshot_name(file.file_name().to_str()?)).max();
        Ok(newest.filter(|last| last.index.0 >= at_least))
    }

    fn begin_opening(&self, at_least: u64) -> Result<Option<Opening>> {
        let Some(last) = self.newest_snapshot(at_least)? else { return Ok(None) };
        let path = layout::snapshot_dir(&self.data_dir).join(layout::snapshot_name(last));
        if check_record::distrust(&RealDisk, &path).is_some() {
            return Err(unverified());
        }
        let file = File::open(&path).map_err(unusable(&path))?;
        let damaged = |error| ArchiveError::unavailable(error, "check the disk of the leader");
        let check = move || Ok((file, snapshot_file::verify(&path).map_err(damaged)?.1));
        Ok(Some((last.index.0, Task::start(check)?)))
    }

    /// Waits only briefly, because entries must be uploaded while a large snapshot is taken.
    fn request_snapshot(&mut self, at_least: u64) -> Result<()> {
        let turn = self.setup.turn.clone();
        let ask = async move {
            turn.snapshot(Index(at_least)).await.is_ok_and(|view| matches!(view.content, Answer::Snapshot(_)))
        };
        let (asked, mut request) = self.request.take().unwrap_or_else(|| (at_least, self.runtime.spawn(ask)));
        match self.runtime.block_on(async { tokio::time::timeout(SNAPSHOT_WAIT_MAX, &mut request).await }) {
            Err(_) => self.request = Some((asked, request)),
            // An unverified backup is not among the node's snapshots.
            Ok(Ok(true)) => self.unverified_at = self.newest_snapshot(asked)?.is_none().then(Instant::now),
            Ok(_) => return Err(ArchiveError::unavailable("the leader cannot take a snapshot", "its log shows why")),
        }
        Ok(())
    }
}

fn unverified() -> ArchiveError {
    let cause = "the leader's state has failed a check, so the archive gets its log but no new snapshot";
    ArchiveError::unavailable(cause, "see the other problems of the leader")
}

impl Node for LocalNode<'_> {
    fn entries(&mut self, first: u64, last: u64) -> Result<Option<Vec<u8>>> {
        let mut read = || self.tail.read(&self.data_dir, Index(first), Index(last), OBJECT_BYTES as usize);
        // The node may be moving the segment to its kept logs.
        for _ in 0..2 {
            if let Ok(Some(records)) = read() {
                return Ok(Some(records));
            }
            thread::sleep(READ_PAUSE);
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
        self.opening.take_if(|(last, _)| *last < at_least);
        if self.opening.is_none() {
            self.unverified_at.take_if(|at| at.elapsed() >= UNVERIFIED_PAUSE);
            if take && self.unverified_at.is_none() && self.newest_snapshot(at_least)?.is_none() {
                self.request_snapshot(at_least)?;
            }
            self.opening = self.begin_opening(at_least)?;
            if self.opening.is_some() {
                self.unverified_at = None;
            } else if self.unverified_at.is_some() {
                return Err(unverified());
            }
        }
        let Some((last, task)) = self.opening.take() else { return Ok(None) };
        let (file, meta) = match task.wait(Instant::now() + SNAPSHOT_WAIT_MAX) {
            Err(ArchiveError::Pending) => {
                self.opening = Some((last, task));
                return Ok(None);
            }
            opened => opened?,
        };
        let (bytes, parts) = (meta.size_bytes, meta.size_bytes.div_ceil(OBJECT_BYTES));
        let (_, meta) = self.snapshot.insert((file, meta));
        let snapshot = Snapshot { last, since_ms: wall_ms(), check: meta.link, digest: meta.digest, bytes, parts };
        // A full disk must not stop the backup.
        if let Err(error) = super::uploads::add(&self.data_dir, &snapshot) {
            self.setup.log.line(Level::Warn, &format!("cannot record the upload of a snapshot: {error}"));
        }
        Ok(Some(snapshot))
    }

    fn snapshot_changes(&self) -> Changes {
        let (_, meta) = self.snapshot.as_ref().expect("the archiver has opened a snapshot");
        Changes { last: Position::of(meta.last, Some(meta.link)), access: Some(access_digest(&meta.config)) }
    }

    fn snapshot_part(&mut self, part: u64) -> Result<Vec<u8>> {
        let (file, meta) = self.snapshot.as_ref().expect("the archiver has opened a snapshot");
        let mut content = vec![0; (meta.size_bytes - part * OBJECT_BYTES).min(OBJECT_BYTES) as usize];
        file.read_exact_at(&mut content, part * OBJECT_BYTES).map_err(unusable(&self.data_dir))?;
        Ok(content)
    }

    fn matches_state(&mut self, snapshot: &Snapshot, part: u64, content: &[u8]) -> Result<bool> {
        let begun = self.comparison.take().filter(|_| part > 0);
        let mut comparison = begun.map_or_else(Comparison::new, Ok).map_err(unusable(&self.data_dir))?;
        if comparison.feed(content).is_none() {
            return Ok(false);
        }
        if part + 1 < snapshot.parts {
            self.comparison = Some(comparison);
            return Ok(true);
        }
        let is_file = comparison.is_file(snapshot.digest);
        if is_file && comparison.has_wrong_state() { Err(ArchiveError::WrongSnapshot(*snapshot)) } else { Ok(is_file) }
    }

    fn close_snapshot(&mut self) {
        self.snapshot = None;
    }
}
