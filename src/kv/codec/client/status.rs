//! The table of a node's status on the wire. `api::NodeStatus` explains the fields. The facts that newer versions add to
//! a status have a field of their own, which older programs skip.

use raftctl_raft::Index;

use super::facts::FactsMessage;
use super::messages::LinksMessage;
use crate::api::{CutLinks, MemberStatus, NodeStatus};
use crate::codec::EntryError;
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::message;

message! { NodeStatus = StatusMessage {
    cluster: string = 1,
    cluster_id: string = 2,
    name: string = 3,
    id: uint64 = 4,
    state: string = 5,
    term: uint64 = 6,
    /// Zero if the node knows none.
    leader: uint64 = 7,
    durable: uint64 = 8,
    commit: uint64 = 9,
    applied: uint64 = 10,
    first: uint64 = 11,
    last: uint64 = 12,
    elections: uint64 = 13,
    config_index: uint64 = 14,
    members: message repeated<MemberStatusMessage> = 15,
    quorum_contact: bool = 16,
    pid: uint32 = 17,
    version: string = 18,
    started: string = 19,
    data_dir: string = 20,
    log_file: string = 21,
    sync_p99_ms: double optional = 22,
    disk_free_bytes: uint64 optional = 23,
    cert_expires: string optional = 24,
    digest: message optional<DigestMessage> = 25,
    election_timeout_ms: uint64 = 26,
    unsafe_sync: bool = 27,
    refused_messages: uint64 = 28,
    log_time_ms: uint64 = 29,
    cut: message optional<LinksMessage> = 30,
    snapshot: uint64 = 31,
    snapshot_time: string optional = 32,
    disk_low: bool = 33,
    lease_ms: uint64 optional = 34,
    http: string optional = 35,
    speaks: uint32 = 36,
    entry_version: uint32 = 37,
    joint: bool = 38,
    authority_expires: string optional = 39,
    cert_serial: string optional = 40,
    cert_issuer: string optional = 41,
} and {
    facts: message optional boxed<FactsMessage> = 42,
} }

message! { MemberStatus = MemberStatusMessage {
    id: uint64 = 1,
    name: string = 2,
    address: string = 3,
    role: string = 4,
    matched: uint64 optional = 5,
    last_contact_ms: uint64 optional = 6,
    rising: bool = 7,
} }

message! { DigestMessage {
    at: uint64 = 1,
    text: string = 2,
} }

convert! { (Index, String) = DigestMessage { ((Index(at), text)) = (DigestMessage { at, text }), } }

/// Most nodes have cut no links, and then there is no message.
impl Convert<Option<LinksMessage>> for CutLinks {
    fn to_message(self) -> Option<LinksMessage> {
        (!self.is_empty()).then(|| self.to_message())
    }

    fn from_message(message: Option<LinksMessage>) -> Result<CutLinks, EntryError> {
        message.map_or_else(|| Ok(CutLinks::default()), CutLinks::from_message)
    }
}
