//! Locks and elections: `v3lockpb` and `v3electionpb`.

use super::{KeyValue, ResponseHeader};
use crate::declare::message;

message! { LockRequest {
    name: bytes = 1,
    lease: int64 = 2,
} }

message! { LockResponse {
    header: message optional<ResponseHeader> = 1,
    key: bytes = 2,
} }

message! { UnlockRequest {
    key: bytes = 1,
} }

message! { CampaignRequest {
    name: bytes = 1,
    lease: int64 = 2,
    value: bytes = 3,
} }

message! { CampaignResponse {
    header: message optional<ResponseHeader> = 1,
    leader: message optional<LeaderKey> = 2,
} }

message! { LeaderKey {
    name: bytes = 1,
    key: bytes = 2,
    /// The revision that created the key.
    rev: int64 = 3,
    lease: int64 = 4,
} }

message! { LeaderRequest {
    name: bytes = 1,
} }

message! { LeaderResponse {
    header: message optional<ResponseHeader> = 1,
    kv: message optional<KeyValue> = 2,
} }

message! { ResignRequest {
    leader: message optional<LeaderKey> = 1,
} }

message! { ProclaimRequest {
    leader: message optional<LeaderKey> = 1,
    value: bytes = 2,
} }
