//! The work on snapshot files that a replica asks its caller for.

use core::error::Error;

use bytes::Bytes;
use raftctl_kv::api::{Explanation, Reason};
use raftctl_kv::codec::snapshot::SnapshotFiles;
use raftctl_kv::state_machine::{EtcdRevisions, StateMachine};
use raftctl_raft::{SnapshotId, SnapshotMeta};

use crate::exchange::{FetchId, Input};
use crate::state::{Image, StateRoom};

/// A snapshot that is durable.
#[derive(Clone, Debug)]
pub struct TakenSnapshot {
    pub meta: SnapshotMeta,
    /// The etcd revisions that its state names. The replica drops all others from before it.
    pub etcd_revisions: EtcdRevisions,
}

/// Work on snapshot files, to be done outside of the turn. Each job is answered by exactly one input, unless the node
/// stops. Jobs may be done side by side, except that those for received chunks and files keep their order.
#[derive(Clone, Debug)]
pub enum SnapshotJob {
    /// Write the image into a file and make it durable; `meta` lacks the file's size and digest. Answered by
    /// `Input::SnapshotTaken` with them filled in. Never more than one at a time.
    Take { meta: SnapshotMeta, image: Box<Image> },
    /// Read exactly `length` bytes of a snapshot from `offset` on. Answered by `Input::ChunkFetched`; never more than
    /// one at a time for each peer.
    Fetch { id: FetchId, snapshot: SnapshotId, offset: u64, length: u32 },
    /// Add bytes to the file that is being received; it replaces the file of another snapshot. Answered by
    /// `Input::ChunkStored`.
    Store { meta: SnapshotMeta, offset: u64, bytes: Bytes },
    /// Check the received file against its digest, make it durable as a snapshot, and read its image. When that fails
    /// the file is discarded. Answered by `Input::SnapshotInstalled`, or without `room` by `Input::SnapshotKept` or
    /// `Input::SnapshotTooLarge`. `dropped` is the old state, which must be freed first.
    Install { meta: SnapshotMeta, room: StateRoom, dropped: Option<Box<StateMachine>> },
}

impl SnapshotJob {
    /// Does the job, which may block for seconds, and gives the answer. `describe` puts an error into words.
    pub fn carry_out<F: SnapshotFiles>(self, files: &mut F, describe: impl Fn(&dyn Error) -> String) -> Input
    where
        F::Error: 'static,
    {
        let failed = |error: F::Error| describe(&error);
        match self {
            SnapshotJob::Take { meta, image } => {
                let Image { machine, settings } = *image;
                let taken = files.take(&meta, &settings, &machine);
                let taken = taken.map(|meta| TakenSnapshot { meta, etcd_revisions: machine.named_etcd_revisions() });
                Input::SnapshotTaken(
                    taken.map_err(|error| Explanation { reason: Reason::of_error(&error), ..failed(error).into() }),
                )
            }
            SnapshotJob::Fetch { id, snapshot, offset, length } => {
                Input::ChunkFetched { id, result: files.read(snapshot, offset, length).map_err(failed) }
            }
            SnapshotJob::Store { meta, offset, bytes } => {
                Input::ChunkStored { snapshot: meta.id(), result: files.store(&meta, offset, &bytes).map_err(failed) }
            }
            SnapshotJob::Install { meta, room, dropped } => {
                drop(dropped);
                let memory = (room != StateRoom::UNLIMITED).then(|| files.memory(&meta)).flatten().unwrap_or_default();
                let answer = if memory.bytes_max <= room.beside_bytes {
                    let image = files.install(&meta).map(|(machine, settings)| Box::new(Image { machine, settings }));
                    image.map(|image| Input::SnapshotInstalled(Ok(image)))
                } else if memory.bytes_min <= room.alone_bytes {
                    files.keep(&meta).map(|()| Input::SnapshotKept(Box::new(meta)))
                } else {
                    Ok(Input::SnapshotTooLarge(memory.bytes_min))
                };
                answer.unwrap_or_else(|error| Input::SnapshotInstalled(Err(failed(error))))
            }
        }
    }

    /// Takes the state that must be freed before the job begins, for a caller that also returns its memory to the system.
    pub fn take_dropped(&mut self) -> Option<Box<StateMachine>> {
        if let SnapshotJob::Install { dropped, .. } = self { dropped.take() } else { None }
    }

    /// The answer to a job that could not be done.
    pub fn failed(self, because: String) -> Input {
        match self {
            SnapshotJob::Take { .. } => Input::SnapshotTaken(Err(because.into())),
            SnapshotJob::Fetch { id, .. } => Input::ChunkFetched { id, result: Err(because) },
            SnapshotJob::Store { meta, .. } => Input::ChunkStored { snapshot: meta.id(), result: Err(because) },
            SnapshotJob::Install { .. } => Input::SnapshotInstalled(Err(because)),
        }
    }
}
