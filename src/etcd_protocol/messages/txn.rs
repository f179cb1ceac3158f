//! Transactions. The parts of a request stay undecoded until their number is checked, including those of nested
//! transactions, so no request can be too deep or too wide to decode. `declare` explains the syntax of such fields.

use bytes::Bytes;

use super::{
    DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RangeRequest, RangeResponse, ResponseHeader,
};
use crate::declare::{enumeration, message, one_of};

message! { TxnRequest {
    /// Each is a `Compare`.
    compare: (bytes = "bytes", repeated) Vec<Bytes> [Vec<Compare>] = 1,
    /// Each is a `RequestOp`.
    success: (bytes = "bytes", repeated) Vec<Bytes> [Vec<RequestOp>] = 2,
    /// Each is a `RequestOp`.
    failure: (bytes = "bytes", repeated) Vec<Bytes> [Vec<RequestOp>] = 3,
} }

message! { Compare {
    result: (int32) i32 [CompareResult] = 1,
    target: (int32) i32 [CompareTarget] = 2,
    key: bytes = 3,
    operand: (oneof(CompareWith), tags(4, 5, 6, 7, 8)) Option<CompareWith> [CompareWith],
    range_end: bytes = 64,
} }

enumeration! { CompareResult {
    Equal "EQUAL" = 0,
    Greater "GREATER" = 1,
    Less "LESS" = 2,
    NotEqual "NOT_EQUAL" = 3,
} }

enumeration! { CompareTarget {
    Version "VERSION" = 0,
    Create "CREATE" = 1,
    Mod "MOD" = 2,
    Value "VALUE" = 3,
    Lease "LEASE" = 4,
} }

one_of! { CompareWith {
    Version "version": int64 = 4,
    CreateRevision "create_revision": int64 = 5,
    ModRevision "mod_revision": int64 = 6,
    Value "value": bytes = 7,
    Lease "lease": int64 = 8,
} }

message! { RequestOp {
    request: (oneof(RequestStep), tags(1, 2, 3, 4)) Option<RequestStep> [RequestStep],
} }

one_of! { RequestStep {
    Range "request_range": message<RangeRequest> = 1,
    Put "request_put": message<PutRequest> = 2,
    DeleteRange "request_delete_range": message<DeleteRangeRequest> = 3,
    /// A `TxnRequest`.
    Txn "request_txn": (bytes = "bytes") Bytes [TxnRequest] = 4,
} }

message! { TxnResponse {
    header: message optional<ResponseHeader> = 1,
    succeeded: bool = 2,
    responses: message repeated<ResponseOp> = 3,
} }

message! { ResponseOp {
    response: (oneof(ResponseStep), tags(1, 2, 3, 4)) Option<ResponseStep> [ResponseStep],
} }

one_of! { ResponseStep {
    Range "response_range": message<RangeResponse> = 1,
    Put "response_put": message<PutResponse> = 2,
    DeleteRange "response_delete_range": message<DeleteRangeResponse> = 3,
    Txn "response_txn": message<TxnResponse> = 4,
} }

message! { CompactionRequest {
    revision: int64 = 1,
    physical: bool = 2,
} }
