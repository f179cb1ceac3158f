//! Lets each node look in the store for a successor that has replaced its cluster. `lineage::replaced_by` decides that.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftctl_archive::access::Access;
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::chain::records;
use raftctl_archive::rules::changes::{Changes, Record};
use raftctl_archive::rules::{ArchiveError, Head, Result, lineage};
use raftctl_archive::store::unusable;
use raftctl_raft::{Config, ENTRY_VERSION_OF_SUCCESSION, Index};
use raftctl_storage::layout;
use raftctl_storage::log_tail::LogTail;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{Position, access_digest};
use tokio::sync::watch;

use super::local_node::OBJECT_BYTES;
use crate::archiver::background::Task;
use crate::backup::ArchiverSetup;
use crate::replaced::Replacement;

/// The pause after a look doubles between these.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_mins(3);

/// The longest pause while the cluster is replaced, or the store fails. A cluster that is cut off may be restored.
const PAUSE_IN_DOUBT: Duration = Duration::from_secs(15);

/// Maximum number of other folders that a starting node reads. Those with its cluster's name come first.
const FOLDERS_AT_START_MAX: usize = 32;

/// One look at the store, for a node whose log ends with the entry `last`.
pub(super) struct Look {
    name: FolderName,
    data_dir: PathBuf,
    last: u64,
    config: Arc<Config>,
    verdict: watch::Sender<Option<Replacement>>,
}

pub(super) struct SuccessorWatch {
    task: Option<Task<()>>,
    pause: Duration,
    due: Instant,
}

impl Look {
    pub(super) fn new(setup: &ArchiverSetup, last: u64, config: Arc<Config>) -> Look {
        let name = FolderName { cluster: setup.file.cluster.clone(), id: setup.file.cluster_id };
        Look { name, data_dir: layout::data_dir(&setup.dir), last, config, verdict: setup.replacement.clone() }
    }

    /// An election waits for a look `at_start`, so that one reads only some folders.
    pub(super) fn run(self, access: &Access, at_start: bool) -> Result<()> {
        // Only a key authenticates a mark, and only a cluster that can record marks has a way back.
        if access.key.is_none() || self.config.entry_version < ENTRY_VERSION_OF_SUCCESSION {
            return Ok(());
        }
        let known = self.verdict.borrow().as_ref().map(|known| known.successor.cluster_id);
        if let Some(successor) = known {
            if lineage::has_withdrawn(&access.folders()?, successor, self.name.id) {
                // The cluster that has given it up may be a successor too.
                self.verdict.send_replace(self.find(access)?);
            }
        } else if self.is_named_as_predecessor(access, at_start)?
            && let Some(found) = self.find(access)?
        {
            self.verdict.send_replace(Some(found));
        }
        Ok(())
    }

    /// This costs one request, and one more for each other folder.
    fn is_named_as_predecessor(&self, access: &Access, at_start: bool) -> Result<bool> {
        let mut others = access.folder_names()?;
        others.retain(|other| other.id != self.name.id);
        others.sort_by_key(|other| !other.cluster.starts_with(&self.name.cluster));
        others.truncate(if at_start { FOLDERS_AT_START_MAX } else { usize::MAX });
        // The folder of another cluster may belong to another user.
        let origin = |other| access.open(other).ok()?.handover_if_readable().ok()??.origin;
        let origins = others.into_iter().filter_map(origin);
        Ok(origins.flat_map(|origin| origin.predecessors).any(|one| one.cluster_id == self.name.id))
    }

    fn find(&self, access: &Access) -> Result<Option<Replacement>> {
        let (folders, id) = (access.folders()?, self.name.id);
        let archived = match Head::read(&access.open(self.name.clone())?) {
            Ok(head) => head.changes.map(|changes| (changes, head.last)),
            // The successor deletes this archive when it expires.
            Err(ArchiveError::Missing(_)) => lineage::marked_until(&folders, id)
                .map(|index| (Changes::unknown_until(Position::new(index, None, None)), index)),
            Err(error) => return Err(error),
        };
        let Some((before, covered_until)) = archived else { return Ok(None) };
        let changes =
            changes_in_log(&self.data_dir, before, covered_until, self.last).map_err(unusable(&self.data_dir))?;
        let Some(changes) = changes else { return Ok(None) };
        Ok(lineage::replaced_by(&folders, id, changes.last).map(|successor| Replacement {
            successor: successor.mark(wall_ms()),
            covered_until: covered_until.max(changes.last.index),
            access: changes.access.unwrap_or_else(|| access_digest(&self.config)),
        }))
    }
}

impl SuccessorWatch {
    pub(super) fn new() -> SuccessorWatch {
        SuccessorWatch { task: None, pause: PAUSE_MIN, due: Instant::now() + PAUSE_MIN }
    }

    /// Never waits for the store. `last` is a committed entry on the disk of this node.
    pub(super) fn step(
        &mut self,
        setup: &ArchiverSetup,
        access: &Access,
        last: u64,
        config: impl FnOnce() -> Option<Arc<Config>>,
    ) {
        let now = Instant::now();
        if self.task.is_none()
            && now >= self.due
            && let Some(config) = config()
        {
            let (look, access) = (Look::new(setup, last, config), access.clone());
            // Without a free thread, the next round tries again.
            self.task = Task::start(move || look.run(&access, false)).ok();
        }
        let result = self.task.as_ref().map(|task| task.wait(now));
        let Some(result) = result.filter(|result| *result != Err(ArchiveError::Pending)) else { return };
        // The leader reports a store that fails.
        let is_in_doubt = result.is_err() || setup.replacement.borrow().is_some();
        self.pause = (self.pause * 2).min(if is_in_doubt { PAUSE_IN_DOUBT } else { PAUSE_MAX });
        (self.task, self.due) = (None, now + self.pause);
    }
}

/// Ends a replacement at the first change that its mark does not cover, which this node may have lacked. It needs no store.
pub(super) fn follow_log(setup: &ArchiverSetup, last: u64) -> Result<()> {
    let Some(known) = setup.replacement.borrow().clone().filter(|known| known.covered_until < last) else {
        return Ok(());
    };
    let before = Changes { last: Position::default(), access: Some(known.access) };
    let data_dir = layout::data_dir(&setup.dir);
    let changes = changes_in_log(&data_dir, before, known.covered_until, last).map_err(unusable(&data_dir))?;
    let next = (changes == Some(before)).then(|| Replacement { covered_until: last, ..known.clone() });
    setup.replacement.send_modify(|present| {
        if *present == Some(known) {
            *present = next;
        }
    });
    Ok(())
}

/// Continues `changes` with the entries `after` this one, up to `last`. None if the log no longer has them.
fn changes_in_log(data_dir: &Path, mut changes: Changes, mut after: u64, last: u64) -> io::Result<Option<Changes>> {
    let mut tail = LogTail::default();
    while after < last {
        let Some(content) = tail.read(data_dir, Index(after + 1), Index(last), OBJECT_BYTES as usize)? else {
            return Ok(None);
        };
        let records: Vec<Record<'_>> = records(&content, after + 1).collect();
        let Some((header, _)) = records.last() else { return Ok(None) };
        after = header.id.index.0;
        changes.extend(&records);
    }
    Ok(Some(changes))
}
