//! Leases.

use super::ResponseHeader;
use crate::declare::message;

message! { LeaseGrantRequest {
    ttl "TTL": int64 = 1,
    id "ID": int64 = 2,
} }

message! { LeaseGrantResponse {
    header: message optional<ResponseHeader> = 1,
    id "ID": int64 = 2,
    ttl "TTL": int64 = 3,
} }

message! { LeaseRevokeRequest {
    id "ID": int64 = 1,
} }

message! { LeaseKeepAliveRequest {
    id "ID": int64 = 1,
} }

message! { LeaseKeepAliveResponse {
    header: message optional<ResponseHeader> = 1,
    id "ID": int64 = 2,
    ttl "TTL": int64 = 3,
} }

message! { LeaseTimeToLiveRequest {
    id "ID": int64 = 1,
    keys: bool = 2,
} }

message! { LeaseTimeToLiveResponse {
    header: message optional<ResponseHeader> = 1,
    id "ID": int64 = 2,
    ttl "TTL": int64 = 3,
    granted_ttl "grantedTTL": int64 = 4,
    keys: bytes repeated = 5,
} }

message! { LeaseStatus {
    id "ID": int64 = 1,
} }

message! { LeaseLeasesResponse {
    header: message optional<ResponseHeader> = 1,
    leases: message repeated<LeaseStatus> = 2,
} }
