//! Backups of a state that has failed its check. They are files beside the node's snapshots, and compact no log.

use raftctl_raft::{Core, SnapshotId, SnapshotMeta};

use super::Snapshots;
use crate::answers::Answers;
use crate::out::Out;
use crate::state::{Image, State};

#[derive(Debug, Default)]
pub(super) struct Unverified {
    /// Whether the snapshot that is being taken is such a backup.
    pub(super) is_taking: bool,
    /// That snapshot, once it has the state of the user's program.
    pub(super) complete: Option<(SnapshotMeta, Box<Image>)>,
}

impl Snapshots {
    /// Begins such a backup if a client needs more entries than the last good snapshot has. As after `begin`, the
    /// caller adds the state of the user's program.
    pub(crate) fn begin_unverified(
        &mut self,
        state: &State,
        core: &Core,
        answers: &mut Answers,
    ) -> Option<(SnapshotMeta, Box<Image>)> {
        if let Some(good) = self.readable(core).map(SnapshotMeta::id) {
            self.backups.offer(good, answers);
        }
        if self.is_taking() || !self.backups.lack_snapshot(state.applied()) {
            return None;
        }
        self.taking.is_taking = true;
        self.unverified.is_taking = true;
        Some((state.last().snapshot_meta(), Box::new(state.image())))
    }

    pub(crate) fn take_unverified(&mut self) -> Option<(SnapshotMeta, Box<Image>)> {
        self.unverified.complete.take()
    }

    pub(crate) fn finish_unverified(&mut self, result: Result<SnapshotId, String>, out: &mut Out) {
        self.forget_taking();
        match result {
            Ok(snapshot) => self.backups.offer(snapshot, &mut out.answers),
            Err(because) => self.refuse_backups(because, &mut out.answers),
        }
    }
}
