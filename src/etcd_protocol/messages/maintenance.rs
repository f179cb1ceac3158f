//! Members, hashes and alarms.

use bytes::Bytes;

use super::ResponseHeader;
use crate::declare::{enumeration, message};

message! { Member {
    id "ID": uint64 = 1,
    name: string = 2,
    peer_urls "peerURLs": string repeated = 3,
    client_urls "clientURLs": string repeated = 4,
    is_learner "isLearner": bool = 5,
} }

message! { MemberListRequest {
    linearizable: bool = 1,
} }

message! { MemberListResponse {
    header: message optional<ResponseHeader> = 1,
    members: message repeated<Member> = 2,
} }

message! { StatusResponse {
    header: message optional<ResponseHeader> = 1,
    version: string = 2,
    db_size "dbSize": int64 = 3,
    leader: uint64 = 4,
    raft_index "raftIndex": uint64 = 5,
    raft_term "raftTerm": uint64 = 6,
    raft_applied_index "raftAppliedIndex": uint64 = 7,
    errors: string repeated = 8,
    db_size_in_use "dbSizeInUse": int64 = 9,
    is_learner "isLearner": bool = 10,
    storage_version "storageVersion": string = 11,
    db_size_quota "dbSizeQuota": int64 = 12,
    downgrade_info "downgradeInfo": message optional<DowngradeInfo> = 13,
} }

message! { DowngradeInfo {
    enabled: bool = 1,
    target_version "targetVersion": string = 2,
} }

message! { HashKvRequest {
    revision: int64 = 1,
} }

message! { HashKvResponse {
    header: message optional<ResponseHeader> = 1,
    hash: uint32 = 2,
    compact_revision: int64 = 3,
    hash_revision: int64 = 4,
} }

message! { HashResponse {
    header: message optional<ResponseHeader> = 1,
    hash: uint32 = 2,
} }

message! {
    /// A part of a backup; the last one is the SHA-256 of all others.
    SnapshotResponse {
        header: message optional<ResponseHeader> = 1,
        remaining_bytes: uint64 = 2,
        blob: (bytes = "bytes") Bytes [Bytes] = 3,
        /// The version of etcd that restores it.
        version: string = 4,
    }
}

message! { AlarmRequest {
    action: (int32) i32 [AlarmAction] = 1,
    member_id "memberID": uint64 = 2,
    alarm: (int32) i32 [AlarmType] = 3,
} }

enumeration! { AlarmAction {
    Get "GET" = 0,
    Activate "ACTIVATE" = 1,
    Deactivate "DEACTIVATE" = 2,
} }

enumeration! { AlarmType {
    None "NONE" = 0,
    Nospace "NOSPACE" = 1,
    Corrupt "CORRUPT" = 2,
} }

message! { AlarmMember {
    member_id "memberID": uint64 = 1,
    alarm: (int32) i32 [AlarmType] = 2,
} }

message! { AlarmResponse {
    header: message optional<ResponseHeader> = 1,
    alarms: message repeated<AlarmMember> = 2,
} }

message! { MoveLeaderRequest {
    target_id "targetID": uint64 = 1,
} }

message! {
    /// Message of `grpc.health.v1`.
    HealthCheckResponse {
        status: (int32) i32 [ServingStatus] = 1,
    }
}

enumeration! { ServingStatus {
    Unknown "UNKNOWN" = 0,
    Serving "SERVING" = 1,
    NotServing "NOT_SERVING" = 2,
    ServiceUnknown "SERVICE_UNKNOWN" = 3,
} }
