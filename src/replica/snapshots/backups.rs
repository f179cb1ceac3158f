//! Snapshots for clients: backups.
//!
//! A client first sends a linearizable read: its backup must have all entries up to the index in the answer. Then the
//! client asks any node for such a snapshot, and for one part of the file after another. The node keeps nothing for the
//! client between two parts: a client that stops asking costs nothing, and one whose snapshot was replaced asks for a
//! new one.

use bytes::Bytes;
use raftctl_kv::api::{Answer, ClientId, Explanation, Refused, SNAPSHOT_PART_BYTES_MAX};
use raftctl_raft::{Core, Index, SnapshotId, SnapshotMeta};

use super::{SnapshotJob, Snapshots};
use crate::answers::Answers;
use crate::exchange::FetchId;
use crate::out::Out;

/// Maximum number of clients that wait for a snapshot to be taken.
const WAITING_MAX: usize = 16;

/// Maximum number of parts that are being read for clients.
const READING_MAX: usize = 16;

/// Requests for snapshots and their parts that have no answer yet.
#[derive(Debug, Default)]
pub(super) struct Backups {
    waiting: Vec<Waiting>,
    reading: Vec<Reading>,
}

/// The part of a snapshot file that a client asks for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part {
    pub(crate) snapshot: SnapshotId,
    pub(crate) offset: u64,
    pub(crate) length: u32,
}

#[derive(Clone, Copy, Debug)]
struct ClientRequest {
    client: ClientId,
    id: u64,
}

/// A part that is on its way from the disk.
#[derive(Debug)]
pub(super) struct Reading {
    id: FetchId,
    request: ClientRequest,
    pub(super) snapshot: SnapshotId,
}

#[derive(Debug)]
struct Waiting {
    request: ClientRequest,
    at_least: Index,
}

impl Snapshots {
    /// Takes a request for a snapshot that has all entries up to `at_least`.
    pub(crate) fn ask_for_backup(&mut self, client: ClientId, request: u64, at_least: Index, answers: &mut Answers) {
        if self.backups.waiting.len() >= WAITING_MAX {
            return answers.refuse(client, request, Refused::Busy);
        }
        self.backups.waiting.push(Waiting { request: ClientRequest { client, id: request }, at_least });
    }

    /// Answers clients whose snapshot exists, and asks for a new one for the others as soon as enough is applied.
    pub(crate) fn settle_backups(&mut self, applied: Index, core: &Core, answers: &mut Answers) {
        if self.backups.waiting.is_empty() {
            return;
        }
        // A client that asks with `at_least` 0 accepts any snapshot.
        if let Some(newest) = self.readable(core).map(SnapshotMeta::id) {
            self.backups.offer(newest, answers);
        }
        // The snapshot that is being taken may be enough.
        if self.backups.lack_snapshot(applied) && !self.is_taking() {
            self.request();
        }
    }

    /// Refuses the clients that wait for a snapshot, because this node could not take one. They can ask another node.
    pub(crate) fn refuse_backups(&mut self, because: impl Into<Explanation>, answers: &mut Answers) {
        let because = because.into();
        for Waiting { request, .. } in self.backups.waiting.drain(..) {
            let because = because.after("no snapshot could be taken: ");
            answers.refuse(request.client, request.id, Refused::Unavailable { because });
        }
    }

    /// Asks for the read of a part for a client, or returns the reason why the client gets none.
    pub(crate) fn read_part(
        &mut self,
        client: ClientId,
        request: u64,
        part: Part,
        out: &mut Out,
    ) -> Result<(), Refused> {
        if self.backups.reading.len() >= READING_MAX {
            return Err(Refused::Busy);
        }
        let Part { snapshot, offset, length } = part;
        let left = u32::try_from(snapshot.size_bytes.saturating_sub(offset)).unwrap_or(u32::MAX);
        let length = length.min(SNAPSHOT_PART_BYTES_MAX).min(left);
        if length == 0 {
            let because = "the part must begin before the end of the snapshot".to_owned();
            return Err(Refused::Invalid { because: because.into() });
        }
        let id = out.new_fetch_id();
        self.backups.reading.push(Reading { id, request: ClientRequest { client, id: request }, snapshot });
        self.jobs.push(SnapshotJob::Fetch { id, snapshot, offset, length });
        Ok(())
    }

    /// Forgets the requests of a client that is gone.
    pub(crate) fn forget_client(&mut self, client: ClientId) {
        self.backups.waiting.retain(|waiting| waiting.request.client != client);
        self.backups.reading.retain(|reading| reading.request.client != client);
    }
}

impl Backups {
    /// Answers the clients for which this snapshot has enough entries.
    pub(super) fn offer(&mut self, snapshot: SnapshotId, answers: &mut Answers) {
        for Waiting { request, .. } in self.waiting.extract_if(.., |one| one.at_least <= snapshot.last.index) {
            answers.give(request.client, request.id, Answer::Snapshot(snapshot));
        }
    }

    /// Whether a client waits for a snapshot that could be taken now.
    pub(super) fn lack_snapshot(&self, applied: Index) -> bool {
        self.waiting.iter().any(|waiting| waiting.at_least <= applied)
    }

    /// Takes the request for which a part was read; none if the part was not read for a client.
    pub(super) fn end_reading(&mut self, id: FetchId) -> Option<Reading> {
        let at = self.reading.iter().position(|reading| reading.id == id)?;
        Some(self.reading.swap_remove(at))
    }
}

impl Reading {
    /// Sends the bytes of the part to the client that asked for them.
    pub(super) fn answer(self, result: Result<Bytes, String>, answers: &mut Answers) {
        let answer = match result {
            Ok(bytes) => Answer::SnapshotPart(bytes),
            Err(because) => Answer::Refused(Refused::Unavailable { because: because.into() }),
        };
        answers.give(self.request.client, self.request.id, answer);
    }
}
