//! Copies snapshots from nodes, part by part.

use std::time::Duration;

use bytes::Bytes;
use raftctl_kv::api::{Answer, FilePart, RequestBody, SNAPSHOT_PART_BYTES_MAX};
use raftctl_raft::{Index, NodeId, SnapshotId};

use crate::calls::unexpected_response;
use crate::{Aim, Client, ClientError, Reply};

impl Client {
    /// Waits until a node has a snapshot that covers at least `at_least`. Returns its id and the name of the node.
    ///
    /// # Errors
    /// The node cannot write one, or does not answer in time.
    pub async fn snapshot(
        &mut self,
        at_least: Index,
        aim: Aim,
        timeout: Duration,
    ) -> Result<(SnapshotId, String), ClientError> {
        match self.call(RequestBody::Snapshot { at_least }, aim, timeout).await? {
            Reply { answer: Answer::Snapshot(snapshot), node } => Ok((snapshot, node)),
            _ => Err(unexpected_response("a request for a snapshot")),
        }
    }

    /// The part of this snapshot that begins at `offset`, which lies before its end.
    ///
    /// # Errors
    /// The node no longer has the snapshot, or does not answer in time.
    pub async fn snapshot_part(
        &mut self,
        snapshot: SnapshotId,
        offset: u64,
        aim: Aim,
        timeout: Duration,
    ) -> Result<Bytes, ClientError> {
        let part = RequestBody::SnapshotPart { snapshot, offset, length: SNAPSHOT_PART_BYTES_MAX };
        match self.call(part, aim, timeout).await? {
            Reply { answer: Answer::SnapshotPart(bytes), .. } if !bytes.is_empty() => Ok(bytes),
            _ => Err(unexpected_response("a request for a part of a snapshot")),
        }
    }

    /// A part of a file of a node's log, as [`FilePart`] describes it.
    ///
    /// # Errors
    /// The node has no such file any more, is too old for this request, or does not answer in time.
    pub async fn file_part(&mut self, node: NodeId, part: FilePart, timeout: Duration) -> Result<Bytes, ClientError> {
        match self.call(RequestBody::ReadFile(part), Aim::Node(node), timeout).await? {
            Reply { answer: Answer::SnapshotPart(bytes), .. } => Ok(bytes),
            _ => Err(unexpected_response("a request for a file of the log")),
        }
    }
}
