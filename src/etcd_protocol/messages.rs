//! The messages of the etcd v3 API. The other files of `meaning` translate them.

mod lease;
mod maintenance;
mod recipes;
mod txn;
mod users;

pub use lease::*;
pub use maintenance::*;
pub use recipes::*;
pub use txn::*;
pub use users::*;

use crate::declare::{enumeration, message, one_of};

message! {
    /// An empty request, for all methods that have one.
    Empty {}
}

message! {
    /// An answer with only a header, for all methods that have one.
    HeaderOnly {
        header: message optional<ResponseHeader> = 1,
    }
}

message! {
    /// Header of every answer: the cluster, the member that answered, and the revision and term.
    #[derive(Copy)]
    ResponseHeader {
        cluster_id: uint64 = 1,
        member_id: uint64 = 2,
        revision: int64 = 3,
        raft_term: uint64 = 4,
    }
}

message! { KeyValue {
    key: bytes = 1,
    create_revision: int64 = 2,
    mod_revision: int64 = 3,
    version: int64 = 4,
    value: bytes = 5,
    lease: int64 = 6,
} }

message! { RangeRequest {
    key: bytes = 1,
    range_end: bytes = 2,
    limit: int64 = 3,
    revision: int64 = 4,
    sort_order: (int32) i32 [SortOrder] = 5,
    sort_target: (int32) i32 [SortTarget] = 6,
    serializable: bool = 7,
    keys_only: bool = 8,
    count_only: bool = 9,
    min_mod_revision: int64 = 10,
    max_mod_revision: int64 = 11,
    min_create_revision: int64 = 12,
    max_create_revision: int64 = 13,
} }

enumeration! { SortOrder {
    None "NONE" = 0,
    Ascend "ASCEND" = 1,
    Descend "DESCEND" = 2,
} }

enumeration! { SortTarget {
    Key "KEY" = 0,
    Version "VERSION" = 1,
    Create "CREATE" = 2,
    Mod "MOD" = 3,
    Value "VALUE" = 4,
} }

message! { RangeResponse {
    header: message optional<ResponseHeader> = 1,
    kvs: message repeated<KeyValue> = 2,
    more: bool = 3,
    count: int64 = 4,
} }

message! { RangeStreamResponse {
    range_response: message optional<RangeResponse> = 1,
} }

message! { PutRequest {
    key: bytes = 1,
    value: bytes = 2,
    lease: int64 = 3,
    prev_kv: bool = 4,
    ignore_value: bool = 5,
    ignore_lease: bool = 6,
} }

message! { PutResponse {
    header: message optional<ResponseHeader> = 1,
    prev_kv: message optional<KeyValue> = 2,
} }

message! { DeleteRangeRequest {
    key: bytes = 1,
    range_end: bytes = 2,
    prev_kv: bool = 3,
} }

message! { DeleteRangeResponse {
    header: message optional<ResponseHeader> = 1,
    deleted: int64 = 2,
    prev_kvs: message repeated<KeyValue> = 3,
} }

message! { WatchRequest {
    ask: (oneof(WatchAsk), tags(1, 2, 3)) Option<WatchAsk> [WatchAsk],
} }

one_of! { WatchAsk {
    Create "create_request": message<WatchCreateRequest> = 1,
    Cancel "cancel_request": message<WatchCancelRequest> = 2,
    Progress "progress_request": message<WatchProgressRequest> = 3,
} }

message! { WatchCreateRequest {
    key: bytes = 1,
    range_end: bytes = 2,
    start_revision: int64 = 3,
    progress_notify: bool = 4,
    filters: (int32, repeated) Vec<i32> [Vec<FilterType>] = 5,
    prev_kv: bool = 6,
    watch_id: int64 = 7,
    fragment: bool = 8,
} }

enumeration! { FilterType {
    Noput "NOPUT" = 0,
    Nodelete "NODELETE" = 1,
} }

message! { WatchCancelRequest {
    watch_id: int64 = 1,
} }

message! { WatchProgressRequest {} }

message! { WatchResponse {
    header: message optional<ResponseHeader> = 1,
    watch_id: int64 = 2,
    created: bool = 3,
    canceled: bool = 4,
    compact_revision: int64 = 5,
    cancel_reason: string = 6,
    fragment: bool = 7,
    events: message repeated<Event> = 11,
} }

message! { Event {
    r#type "type": (int32) i32 [EventType] = 1,
    kv: message optional<KeyValue> = 2,
    prev_kv: message optional<KeyValue> = 3,
} }

enumeration! { EventType {
    Put "PUT" = 0,
    Delete "DELETE" = 1,
} }
