//! A request in the payload of a record. Each part of a transaction is a separate byte string, so the decoder checks
//! the limits of a transaction, and of each inner one, before it decodes the parts.

use bytes::{BufMut as _, Bytes, BytesMut};
use prost::Message;
use prost::encoding::{encode_varint, encoded_len_varint};

use super::decision::DecisionMessage;
use super::user_change::UserChangeMessage;
use super::{
    CALL_PREFIX, CommandFields, EntryError, LENGTH_DELIMITED, OperationCode, SESSION_TAG_BYTES_MAX, VARINT_BYTES_MAX,
    malformed, put_bytes, put_key_and_number, put_number, take_bytes,
};
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::{message, one_of};
use crate::state_machine::requests::{TXN_DEPTH_MAX, TXN_PARTS_IN_ALL_MAX};
use crate::state_machine::{
    Compare, CompareTo, DeleteRange, KeyRange, Order, Put, RangeQuery, Relation, StoreRequest, Txn, TxnStep,
};

/// Appends a request as the beginning of a record's payload. `append_session` and `append_stamp` may follow.
pub fn encode_store_request(request: &StoreRequest, out: &mut BytesMut) {
    if let StoreRequest::Call { call } = request {
        return encode_call(call, out);
    }
    if let StoreRequest::Txn(txn) = request
        && let Some(put) = txn.only_put().filter(|put| !put.key.is_empty())
    {
        return encode_put(put, out);
    }
    let operation = OperationCode::Request as i32;
    let request = RequestMessage { what: Some(request.clone().to_message()) }.encode_to_vec();
    CommandFields { operation, request: Some(&request), ..CommandFields::default() }.encode(out);
}

/// Protobuf keys of the fields around the only put of a request: `Txn`, `then` and `Put`.
const AROUND_PUT: [u8; 3] = [1 << 3 | LENGTH_DELIMITED, 2 << 3 | LENGTH_DELIMITED, 2 << 3 | LENGTH_DELIMITED];

/// Writes the same bytes as `prost` would, but does not copy the value for each of the nested messages.
fn encode_put(Put { key, value, lease, wants_previous }: &Put, out: &mut BytesMut) {
    let as_field = |length: usize| 1 + encoded_len_varint(length as u64) + length;
    let (lease, wants_previous) = (lease.map(|lease| lease.0.cast_unsigned()), wants_previous.then_some(1));
    let numbers: usize = lease.iter().chain(&wants_previous).map(|number| 1 + encoded_len_varint(*number)).sum();
    let put_length = as_field(key.len()) + value.as_ref().map_or(0, |value| as_field(value.len())) + numbers;
    let lengths = [as_field(as_field(put_length)), as_field(put_length), put_length];
    out.reserve(lengths[0] + CALL_OVERHEAD_BYTES_MAX);
    out.put_slice(&CALL_PREFIX);
    encode_varint(as_field(lengths[0]) as u64, out);
    for (field, length) in AROUND_PUT.into_iter().zip(lengths) {
        put_key_and_number(field, length as u64, out);
    }
    put_bytes(1, Some(key), out);
    put_bytes(2, value.as_deref(), out);
    put_number(3, lease, out);
    put_number(4, wants_previous, out);
}

/// The put in a request that `encode_put` has written, if it has a key and a value. None for anything else, which may
/// still be valid.
fn usual_put(mut rest: &[u8]) -> Option<Put> {
    #[inline(always)]
    fn take_field<'a>(field: u8, rest: &mut &'a [u8]) -> Option<&'a [u8]> {
        rest.split_off_first().filter(|key| **key == field)?;
        take_bytes(rest).ok()
    }
    for field in AROUND_PUT {
        rest = take_field(field, &mut rest).filter(|_| rest.is_empty())?;
    }
    let key = take_field(1 << 3 | LENGTH_DELIMITED, &mut rest)?.to_vec();
    let value = Some(take_field(2 << 3 | LENGTH_DELIMITED, &mut rest)?.to_vec());
    let mut message = PutMessage { key, value, lease: None, wants_previous: false };
    message.merge(rest).ok()?;
    Put::from_message(message).ok().filter(|put| !put.key.is_empty())
}

/// Protobuf key of the field `Call` in a `RequestMessage`.
const CALL_FIELD: u8 = 7 << 3 | LENGTH_DELIMITED;

/// Writes the same bytes as `prost` would, but copies the call only once: programs may get as many calls as the map
/// gets puts.
fn encode_call(call: &[u8], out: &mut BytesMut) {
    let length = call.len() as u64;
    out.reserve(call.len() + CALL_OVERHEAD_BYTES_MAX);
    out.put_slice(&CALL_PREFIX);
    encode_varint(1 + encoded_len_varint(length) as u64 + length, out);
    out.put_u8(CALL_FIELD);
    encode_varint(length, out);
    out.put_slice(call);
}

/// Maximum number of bytes that `encode_call` and `append_session` append besides the call itself.
const CALL_OVERHEAD_BYTES_MAX: usize = CALL_PREFIX.len() + 1 + 2 * VARINT_BYTES_MAX + SESSION_TAG_BYTES_MAX;

/// The call in a request that `encode_call` has written; none for other requests.
pub(super) fn usual_call(request: &[u8]) -> Option<&[u8]> {
    let [CALL_FIELD, rest @ ..] = request else { return None };
    let mut rest = rest;
    take_bytes(&mut rest).ok().filter(|_| rest.is_empty())
}

/// # Errors
/// The bytes are not a request, or it exceeds the limits of requests.
pub(super) fn decode_request(bytes: &[u8]) -> Result<StoreRequest, EntryError> {
    if let Some(call) = usual_call(bytes) {
        return Ok(StoreRequest::Call { call: call.to_vec() });
    }
    if let Some(put) = usual_put(bytes) {
        return Ok(StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new())));
    }
    let message = RequestMessage::decode(Bytes::copy_from_slice(bytes)).map_err(malformed)?;
    let request = StoreRequest::from_message(message.what.ok_or(EntryError::UnknownCommand)?)?;
    request.check().map_err(|error| EntryError::Malformed(format!("this is not a request: {error}")))?;
    Ok(request)
}

convert! { StoreRequest = WhatMessage {
    [txn] (StoreRequest::Txn(txn)) = (WhatMessage::Txn(txn)),
    [id] (StoreRequest::GrantLease { id, ttl_ms }) = (WhatMessage::GrantLease(GrantMessage { id, ttl_ms })),
    [ids] (StoreRequest::RenewLeases { ids }) = (WhatMessage::RenewLeases(RenewMessage { ids })),
    [id] (StoreRequest::RevokeLease { id }) = (WhatMessage::RevokeLease(id)),
    (StoreRequest::Compact { revision }) = (WhatMessage::Compact(revision)),
    (StoreRequest::Call { call }) = (WhatMessage::Call(call)),
    [decision] (StoreRequest::Decide(decision)) = (WhatMessage::Decide(decision)),
    [change] (StoreRequest::ChangeUsers(change)) = (WhatMessage::ChangeUsers(change)),
} }

/// In a message, a transaction is an encoded `TxnMessage`.
impl Convert<Bytes> for Txn {
    fn to_message(self) -> Bytes {
        let compare = |compare: Compare| CompareMessage::encode_to_vec(&compare.to_message()).into();
        let step = |step: TxnStep| StepMessage { what: Some(step.to_message()) }.encode_to_vec().into();
        let message = TxnMessage {
            compares: self.compares.into_iter().map(compare).collect(),
            then: self.then.into_iter().map(step).collect(),
            otherwise: self.otherwise.into_iter().map(step).collect(),
        };
        message.encode_to_vec().into()
    }

    fn from_message(message: Bytes) -> Result<Txn, EntryError> {
        txn_from_bytes(message, TXN_DEPTH_MAX)
    }
}

/// `depth_max` limits the recursion.
fn txn_from_bytes(bytes: Bytes, depth_max: usize) -> Result<Txn, EntryError> {
    let TxnMessage { compares, then, otherwise } = TxnMessage::decode(bytes).map_err(malformed)?;
    let parts = compares.len() + then.len() + otherwise.len();
    let too_many = || EntryError::Malformed("a transaction has too many parts".to_owned());
    if parts > TXN_PARTS_IN_ALL_MAX {
        return Err(too_many());
    }
    let depth_left = depth_max.checked_sub(usize::from(parts > 0)).ok_or_else(too_many)?;
    let compare = |bytes: Bytes| Compare::from_message(CompareMessage::decode(bytes).map_err(malformed)?);
    let steps = |list: Vec<Bytes>| {
        list.into_iter().map(|bytes| step_from_bytes(bytes, depth_left)).collect::<Result<Vec<_>, _>>()
    };
    let compares = compares.into_iter().map(compare).collect::<Result<Vec<_>, _>>()?;
    Ok(Txn::new(compares, steps(then)?, steps(otherwise)?))
}

fn step_from_bytes(bytes: Bytes, depth_left: usize) -> Result<TxnStep, EntryError> {
    match StepMessage::decode(bytes).map_err(malformed)?.what.ok_or(EntryError::UnknownCommand)? {
        StepWhat::Txn(bytes) => txn_from_bytes(bytes, depth_left).map(TxnStep::Txn),
        step => TxnStep::from_message(step),
    }
}

convert! { TxnStep = StepWhat {
    [query] (TxnStep::Range(query)) = (StepWhat::Range(query)),
    [put] (TxnStep::Put(put)) = (StepWhat::Put(put)),
    (TxnStep::DeleteRange(DeleteRange { keys: KeyRange { key, range_end }, wants_previous }))
        = (StepWhat::DeleteRange(DeleteMessage { key, range_end, wants_previous })),
    [txn] (TxnStep::Txn(txn)) = (StepWhat::Txn(txn)),
} }

convert! { Compare = CompareMessage {
    [relation operand] (Compare { keys: KeyRange { key, range_end }, relation, operand })
        = (CompareMessage { key, range_end, relation, operand: Some(operand) }),
} }

convert! { Relation = i32 {
    (Relation::Equal) = (0),
    (Relation::Greater) = (1),
    (Relation::Less) = (2),
    (Relation::NotEqual) = (3),
} }

convert! { CompareTo = OperandMessage {
    (CompareTo::Version(number)) = (OperandMessage::Version(number)),
    (CompareTo::Created(revision)) = (OperandMessage::Created(revision)),
    (CompareTo::Modified(revision)) = (OperandMessage::Modified(revision)),
    (CompareTo::Value(value)) = (OperandMessage::Value(value)),
    [lease] (CompareTo::Lease(lease)) = (OperandMessage::Lease(lease)),
} }

convert! { RangeQuery = RangeMessage {
    [order] (RangeQuery {
        keys: KeyRange { key, range_end },
        limit,
        revision,
        keys_only,
        count_only,
        order,
        descending,
        modified: (modified_from, modified_to),
        created: (created_from, created_to),
    }) = (RangeMessage {
        key,
        range_end,
        limit,
        revision,
        keys_only,
        count_only,
        order,
        descending,
        modified_from,
        modified_to,
        created_from,
        created_to,
    }),
} }

convert! { Order = i32 {
    (Order::Key) = (0),
    (Order::Version) = (1),
    (Order::Created) = (2),
    (Order::Modified) = (3),
    (Order::Value) = (4),
} }

message! { RequestMessage {
    what: (oneof(WhatMessage), tags(1, 2, 3, 4, 5, 7, 8, 10)) Option<WhatMessage>,
} }

one_of! { WhatMessage {
    /// A `TxnMessage`.
    Txn: (bytes = "bytes") Bytes = 1,
    GrantLease: message<GrantMessage> = 2,
    RenewLeases: message<RenewMessage> = 3,
    RevokeLease: int64 = 4,
    Compact: uint64 = 5,
    Call: bytes = 7,
    Decide: message<DecisionMessage> = 10,
    ChangeUsers: message<UserChangeMessage> = 8,
} }

message! { GrantMessage {
    id: int64 = 1,
    ttl_ms: uint64 = 2,
} }

message! { RenewMessage {
    ids: int64 repeated = 1,
} }

message! { TxnMessage {
    /// Each is a `CompareMessage`.
    compares: (bytes = "bytes", repeated) Vec<Bytes> = 1,
    /// Each is a `StepMessage`.
    then: (bytes = "bytes", repeated) Vec<Bytes> = 2,
    otherwise: (bytes = "bytes", repeated) Vec<Bytes> = 3,
} }

message! { StepMessage {
    what: (oneof(StepWhat), tags(1, 2, 3, 4)) Option<StepWhat>,
} }

one_of! { StepWhat {
    Range: message<RangeMessage> = 1,
    Put: message<PutMessage> = 2,
    DeleteRange: message<DeleteMessage> = 3,
    /// A `TxnMessage`.
    Txn: (bytes = "bytes") Bytes = 4,
} }

message! { Put = PutMessage {
    key: bytes = 1,
    value: bytes optional = 2,
    lease: int64 optional = 3,
    wants_previous: bool = 4,
} }

message! { DeleteMessage {
    key: bytes = 1,
    range_end: bytes = 2,
    wants_previous: bool = 3,
} }

message! { RangeMessage {
    key: bytes = 1,
    range_end: bytes = 2,
    limit: uint64 = 3,
    revision: uint64 = 4,
    keys_only: bool = 5,
    count_only: bool = 6,
    order: int32 = 7,
    descending: bool = 8,
    modified_from: uint64 = 9,
    modified_to: uint64 = 10,
    created_from: uint64 = 11,
    created_to: uint64 = 12,
} }

message! { CompareMessage {
    key: bytes = 1,
    range_end: bytes = 2,
    relation: int32 = 3,
    operand: (oneof(OperandMessage), tags(4, 5, 6, 7, 8)) Option<OperandMessage>,
} }

one_of! { OperandMessage {
    Version: int64 = 4,
    Created: int64 = 5,
    Modified: int64 = 6,
    Value: bytes = 7,
    Lease: int64 = 8,
} }

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;

    use super::super::super::record::Kind;
    use super::super::{Entry, LoggedWrite, append_session, append_stamp, decode_command, decode_entry, decode_write};
    use super::*;
    use crate::state_machine::{LeaseId, ProgramDecision, SessionId, SessionTag, StoreWrite};

    fn any_range() -> impl Strategy<Value = KeyRange> {
        let bytes = |from: usize| proptest::collection::vec(any::<u8>(), from..9);
        (bytes(1), bytes(0)).prop_map(|(key, range_end)| KeyRange::new(key, range_end))
    }

    fn any_step() -> impl Strategy<Value = TxnStep> {
        let orders = vec![Order::Key, Order::Version, Order::Created, Order::Modified, Order::Value];
        let bounds = || any::<(u64, u64)>();
        let query =
            (any_range(), any::<(u64, u64)>(), any::<[bool; 3]>(), prop::sample::select(orders), bounds(), bounds());
        let query = query.prop_map(
            |(keys, (limit, revision), [keys_only, count_only, descending], order, modified, created)| {
                TxnStep::Range(RangeQuery {
                    limit,
                    revision,
                    keys_only,
                    count_only,
                    order,
                    descending,
                    modified,
                    created,
                    ..RangeQuery::new(keys)
                })
            },
        );
        let value = proptest::option::of(proptest::collection::vec(any::<u8>(), 0..40));
        let put = (any_range(), value, any::<Option<i64>>(), any::<bool>()).prop_map(
            |(range, value, lease, wants_previous)| {
                TxnStep::Put(Put { value, lease: lease.map(LeaseId), wants_previous, ..Put::new(range.key, "") })
            },
        );
        let deletion = (any_range(), any::<bool>()).prop_map(|(keys, wants_previous)| {
            TxnStep::DeleteRange(DeleteRange { wants_previous, ..DeleteRange::new(keys) })
        });
        prop_oneof![query, put, deletion]
    }

    fn any_txn() -> impl Strategy<Value = Txn> {
        let operand = prop_oneof![
            any::<i64>().prop_map(CompareTo::Version),
            any::<i64>().prop_map(CompareTo::Created),
            any::<i64>().prop_map(CompareTo::Modified),
            proptest::collection::vec(any::<u8>(), 0..40).prop_map(CompareTo::Value),
            any::<i64>().prop_map(|id| CompareTo::Lease(LeaseId(id))),
        ];
        let relations = vec![Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
        let compare = (any_range(), prop::sample::select(relations), operand)
            .prop_map(|(keys, relation, operand)| Compare::new(keys, relation, operand));
        let compares = proptest::collection::vec(compare, 0..3).boxed();
        let txn = move |step: BoxedStrategy<TxnStep>| {
            let steps = || proptest::collection::vec(step.clone(), 0..3);
            (compares.clone(), steps(), steps())
                .prop_map(|(compares, then, otherwise)| Txn::new(compares, then, otherwise))
        };
        let inner = txn.clone();
        let step = any_step().prop_recursive(3, 9, 3, move |step| inner(step).prop_map(TxnStep::Txn));
        txn(step.boxed()).prop_filter("its steps go together", |txn| txn.check().is_ok())
    }

    fn any_decision() -> impl Strategy<Value = ProgramDecision> {
        let answers = proptest::collection::vec(any::<(u64, u32)>(), 0..4);
        prop_oneof![
            any::<(u64, String)>().prop_map(|(call, because)| ProgramDecision::Skip { call, because }),
            answers.prop_map(|answers| ProgramDecision::Compare { answers }),
            any::<u32>().prop_map(|version| ProgramDecision::Version { version }),
        ]
    }

    pub(in super::super) fn any_request() -> impl Strategy<Value = StoreRequest> {
        let id = || any::<i64>().prop_filter("an id", |id| *id != 0).prop_map(LeaseId);
        prop_oneof![
            4 => any_txn().prop_map(StoreRequest::Txn),
            1 => (id(), 1_u64..1 << 40).prop_map(|(id, ttl_ms)| StoreRequest::GrantLease { id, ttl_ms }),
            1 => proptest::collection::vec(id(), 0..4).prop_map(|ids| StoreRequest::RenewLeases { ids }),
            1 => id().prop_map(|id| StoreRequest::RevokeLease { id }),
            1 => any::<u64>().prop_map(|revision| StoreRequest::Compact { revision }),
            1 => any::<Vec<u8>>().prop_map(|call| StoreRequest::Call { call }),
            1 => any_decision().prop_map(StoreRequest::Decide),
            1 => super::super::user_change::tests::any_change().prop_map(StoreRequest::ChangeUsers),
        ]
    }

    fn encoded(request: &StoreRequest) -> BytesMut {
        let mut bytes = BytesMut::new();
        encode_store_request(request, &mut bytes);
        bytes
    }

    proptest! {
        #[test]
        fn a_single_step_has_the_bytes_of_any_other_transaction(step in any_step()) {
            let request = StoreRequest::Txn(Txn::new(Vec::new(), vec![step], Vec::new()));
            let general = RequestMessage { what: Some(request.clone().to_message()) }.encode_to_vec();
            let (operation, mut expected) = (OperationCode::Request as i32, BytesMut::new());
            CommandFields { operation, request: Some(&general), ..CommandFields::default() }.encode(&mut expected);
            prop_assert_eq!(encoded(&request), expected);
            prop_assert_eq!(decode_request(&general).ok(), request.check().ok().map(|()| request));
        }

        #[test]
        fn a_request_reads_back_as_it_was_written(request in any_request()) {
            let mut bytes = encoded(&request);
            let tag = SessionTag { session: SessionId(7), serial: 3, awaited_from: 1, opened_ms: 5 };
            append_session(tag, &mut bytes);
            append_stamp(9, &mut bytes);
            let write = StoreWrite::new(request.clone(), Some(tag), 9);
            prop_assert_eq!(decode_command(&bytes), Ok(LoggedWrite::Request(Box::new(write))));
            prop_assert_eq!(decode_entry(Kind::Command, &bytes), Ok(Entry::Request(Box::new(request))));
            prop_assert_eq!(decode_write(&bytes), Err(EntryError::UnknownCommand), "it is no command of a single key");
        }

        #[test]
        fn damaged_requests_are_read_or_refused(
            request in any_request(),
            changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        ) {
            let mut bytes = encoded(&request);
            for (at, byte) in changes {
                let at = at.index(bytes.len());
                bytes[at] = byte;
            }
            if let Ok(LoggedWrite::Request(write)) = decode_command(&bytes) {
                prop_assert_eq!(write.request.check(), Ok(()));
            }
        }
    }

    #[test]
    fn deeply_nested_transactions_are_refused_before_they_are_decoded() {
        let wrap = |txn: Bytes| {
            let step = StepMessage { what: Some(StepWhat::Txn(txn)) }.encode_to_vec().into();
            TxnMessage { then: vec![step], ..TxnMessage::default() }.encode_to_vec().into()
        };
        let deep = |levels: usize| (0..levels).fold(Bytes::new(), |txn, _| wrap(txn));
        let read = |txn| decode_request(&RequestMessage { what: Some(WhatMessage::Txn(txn)) }.encode_to_vec());
        assert!(read(deep(128)).is_ok());
        for levels in [129, 20_000] {
            assert!(matches!(read(deep(levels)), Err(EntryError::Malformed(_))), "{levels} levels");
        }
        let wide = TxnMessage { otherwise: vec![Bytes::new(); 4_097], ..TxnMessage::default() };
        assert!(matches!(read(wide.encode_to_vec().into()), Err(EntryError::Malformed(_))));
        assert_eq!(decode_request(&[]), Err(EntryError::UnknownCommand), "a request of a later version");
    }
}
