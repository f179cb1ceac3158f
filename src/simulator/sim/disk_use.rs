//! Backups as events of a world, and the bound on the disk use of a node that `docs/reference/limits.md` promises.

use std::path::{Path, PathBuf};

use raftctl_kv::codec::WriteBatch;
use raftctl_replica::Input;
use raftctl_storage::{Journal, OpenError, Recovered, layout, retention};

use super::checkers::{Checked, hold};
use super::disk::SimDisk;
use super::plan::{Fault, Plan};
use super::process::{DIRECTORY, Machine};
use super::world::SimulatedCluster;

const RULE: &str = "disk use";

/// Opens the journal of a machine. In worlds with backups, it keeps older logs.
pub(super) fn open(machine: &Machine, plan: &Plan) -> Result<(Journal, Recovered), OpenError> {
    let (mut journal, found) = machine.open(&plan.disk, plan.rules)?;
    if plan.has(Fault::Backup) {
        let kept = journal.keep_logs(kept_bytes_max(machine, plan));
        kept.map_err(|source| OpenError::Io { path: DIRECTORY.into(), source })?;
    }
    Ok((journal, found))
}

/// The `storage.keep_logs` of a node: nothing, or few enough segments that a run reaches the limit.
fn kept_bytes_max(machine: &Machine, plan: &Plan) -> u64 {
    machine.id.0 % 3 * 4 * plan.disk.segment_size_bytes
}

impl SimulatedCluster {
    /// A node takes the snapshot that a client needs for its backup.
    pub(super) fn strike_backup(&mut self, at: usize) -> Checked {
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("  {id} is asked for a backup"));
        self.input(at, Input::TakeSnapshot)
    }

    /// Checks the files of a node that has written these batches, and then had time to clean up.
    pub(super) fn check_disk_use(&self, at: usize, written: &[WriteBatch]) -> Checked {
        let machine = &self.machines[at];
        // A node preserves its old log until a repair has ended.
        if machine.is_rotten || machine.is_recovering {
            return Ok(());
        }
        let id = machine.id;
        // Later snapshots may wait to be installed. So did one more, if appends have overtaken it.
        let committed = written.iter().map(|batch| batch.commit_hint).max().unwrap_or_default();
        let mut snapshots = files_in(&machine.disk, layout::snapshot_dir);
        snapshots.retain(|(name, _)| layout::parse_snapshot_name(name).is_some_and(|last| last.index <= committed));
        hold(snapshots.len() <= retention::NEEDED_MAX + 1, RULE, || format!("{id} piles up snapshots: {snapshots:?}"))?;

        let kept_bytes: u64 = files_in(&machine.disk, layout::kept_dir).iter().map(|(_, bytes)| bytes).sum();
        let limit = kept_bytes_max(machine, &self.plan);
        hold(kept_bytes <= limit, RULE, || {
            format!("{id} keeps {kept_bytes} bytes of older logs, and may keep {limit}")
        })?;

        let compacted = written.iter().filter_map(|batch| batch.compact_to).max().unwrap_or_default();
        let mut segments = files_in(&machine.disk, layout::log_dir);
        segments.retain(|(name, _)| layout::parse_segment_name(name).is_some_and(|(_, first)| first <= compacted));
        hold(segments.len() <= 1, RULE, || format!("{id} has compacted up to {compacted}, and still has {segments:?}"))
    }
}

/// Names and sizes of the files in a part of the data directory. Faults of the disk do not affect this.
fn files_in(disk: &SimDisk, part: fn(&Path) -> PathBuf) -> Vec<(String, u64)> {
    let prefix = format!("{}/", part(&layout::data_dir(Path::new(DIRECTORY))).display());
    let state = disk.state();
    let files = state.names.iter().filter_map(|(path, node)| Some((path.strip_prefix(&prefix)?, node.file()?)));
    files.map(|(name, file)| (name.to_owned(), state.files[&file].bytes.len() as u64)).collect()
}
