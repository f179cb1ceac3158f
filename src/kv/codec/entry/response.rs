//! The response to a request, stored in the form of an outcome that existed before requests.
//!
//! Sessions keep outcomes, and nodes and clients pass them on, without reading them. So a response travels as a byte
//! string in the place of a value: the outcome is that of a transaction whose only step has read this value. The client
//! that sent the request decodes the response. Its bytes are part of the replicated state, so they may change only with
//! a new entry version.

use bytes::Bytes;
use prost::Message;
use prost::encoding::uint64;

use super::{EntryError, VARINT_BYTES_MAX, malformed};
use crate::codec::convert::{Convert, convert};
use crate::codec::messages::{message, one_of};
use crate::state_machine::requests::TXN_DEPTH_MAX;
use crate::state_machine::{
    Branch, Current, Entry, LeaseId, Outcome, ProgramAnswer, RangeResponse, StepOutcome, StepResponse, StoreError,
    StoreResponse, StoreResult, TransactionOutcome, TxnResponse, UsersError,
};

/// Encodes a response as an outcome. The branch is `else` if nothing took effect.
pub fn pack_response(result: StoreResult) -> Outcome {
    pack_response_as_of(result, None)
}

/// As `pack_response`. `newest_change` is the revision that the client sees, if it is not that of the entry. It is only
/// stored with a response, because an error has no revision.
pub fn pack_response_as_of(result: StoreResult, newest_change: Option<u64>) -> Outcome {
    let branch = if result.is_ok() { Branch::Then } else { Branch::Otherwise };
    let newest_change = newest_change.filter(|_| result.is_ok()).unwrap_or_default();
    let value = encode_response(result, newest_change);
    let read = StepOutcome::Read(Some(Current { value, revision: 0, version: 0 }));
    Outcome::Transaction(Box::new(TransactionOutcome { branch, results: vec![read] }))
}

/// Decodes the response from an outcome that `pack_response` has made.
///
/// # Errors
/// The outcome is not one of a request, or is one of a later version.
pub fn unpack_response(outcome: Outcome) -> Result<StoreResult, EntryError> {
    unpack_response_as_of(outcome).map(|(result, _)| result)
}

/// Decodes the response and the revision that `pack_response_as_of` has stored with it.
///
/// # Errors
/// As `unpack_response`.
pub fn unpack_response_as_of(outcome: Outcome) -> Result<(StoreResult, Option<u64>), EntryError> {
    let Outcome::Transaction(transaction) = outcome else { return Err(EntryError::UnknownCommand) };
    match transaction.results.into_iter().next() {
        Some(StepOutcome::Read(Some(Current { value, .. }))) => {
            let (result, newest_change) = decode_response(value)?;
            Ok((result, (newest_change > 0).then_some(newest_change)))
        }
        _ => Err(EntryError::UnknownCommand),
    }
}

/// The `ResponseMessage` of a single put without the previous value, up to `newest_change`. Most responses are this one,
/// and `prost` would need a buffer for each nested message.
const PUT_RESPONSE: [u8; 8] = [0x0a, 6, 0x08, 1, 0x12, 2, 0x12, 0];
const NEWEST_CHANGE_TAG: u32 = 7;

fn encode_response(result: StoreResult, newest_change: u64) -> Vec<u8> {
    if let Ok(StoreResponse::Txn(TxnResponse { succeeded: true, steps, .. })) = &result
        && let [StepResponse::Put { previous: None }] = steps[..]
    {
        let mut bytes = Vec::with_capacity(PUT_RESPONSE.len() + 1 + VARINT_BYTES_MAX);
        bytes.extend(PUT_RESPONSE);
        if newest_change > 0 {
            uint64::encode(NEWEST_CHANGE_TAG, &newest_change, &mut bytes);
        }
        return bytes;
    }
    ResponseMessage { newest_change, what: Some(result.to_message()) }.encode_to_vec()
}

fn decode_response(bytes: Vec<u8>) -> Result<(StoreResult, u64), EntryError> {
    if let Some(Ok(ResponseMessage { newest_change, what: None })) =
        bytes.strip_prefix(&PUT_RESPONSE).map(ResponseMessage::decode)
    {
        let put = TxnResponse::new(true, vec![StepResponse::Put { previous: None }]);
        return Ok((Ok(StoreResponse::Txn(put)), newest_change));
    }
    let ResponseMessage { newest_change, what } = ResponseMessage::decode(Bytes::from(bytes)).map_err(malformed)?;
    Ok((StoreResult::from_message(what.ok_or(EntryError::UnknownCommand)?)?, newest_change))
}

/// The error of a write that was refused because of its user; none for any other outcome. The write need not be a
/// request.
pub fn refused_user(outcome: &Outcome) -> Option<UsersError> {
    let Outcome::Transaction(transaction) = outcome else { return None };
    match (transaction.branch, &transaction.results[..]) {
        // A value that a transaction has really read has a revision above zero.
        (Branch::Otherwise, [StepOutcome::Read(Some(Current { revision: 0, .. }))]) => {
            match unpack_response(outcome.clone()) {
                Ok(Err(StoreError::Users(error))) => Some(error),
                _ => None,
            }
        }
        _ => None,
    }
}

/// Encodes a response. `result_from_bytes` decodes it.
pub(in crate::codec) fn result_to_bytes(result: StoreResult) -> Vec<u8> {
    encode_response(result, 0)
}

pub(in crate::codec) fn result_from_bytes(bytes: Bytes) -> Result<StoreResult, EntryError> {
    let message = ResponseMessage::decode(bytes).map_err(malformed)?;
    StoreResult::from_message(message.what.ok_or(EntryError::UnknownCommand)?)
}

convert! { StoreResult = WhatMessage {
    [txn] (Ok(StoreResponse::Txn(txn))) = (WhatMessage::Txn(txn)),
    [id] (Ok(StoreResponse::LeaseGranted { id, ttl_ms })) = (WhatMessage::Granted(GrantedMessage { id, ttl_ms })),
    (Ok(StoreResponse::LeasesRenewed { ttls_ms })) = (WhatMessage::Renewed(RenewedMessage { ttls_ms })),
    (Ok(StoreResponse::LeaseRevoked)) = (WhatMessage::Revoked(true)),
    (Ok(StoreResponse::Compacted)) = (WhatMessage::Compacted(true)),
    [answer] (Ok(StoreResponse::Called { answer })) = (WhatMessage::Called(CalledMessage { answer })),
    (Ok(StoreResponse::UsersChanged)) = (WhatMessage::UsersChanged(true)),
    [error] (Err(error)) = (WhatMessage::Error(error)),
} }

convert! { ProgramAnswer = AnswerMessage {
    (ProgramAnswer::Done(answer)) = (AnswerMessage::Done(answer)),
    (ProgramAnswer::Failed(because)) = (AnswerMessage::Failed(because)),
    (ProgramAnswer::Skipped(because)) = (AnswerMessage::Skipped(because)),
} }

convert! { StoreError = ErrorMessage {
    (StoreError::KeyNotFound) = (ErrorMessage { code: 1, first: 0, second: 0 }),
    (StoreError::LeaseNotFound) = (ErrorMessage { code: 2, first: 0, second: 0 }),
    (StoreError::LeaseExists) = (ErrorMessage { code: 3, first: 0, second: 0 }),
    (StoreError::Compacted { oldest }) = (ErrorMessage { code: 4, first: oldest, second: 0 }),
    (StoreError::FutureRevision { newest }) = (ErrorMessage { code: 5, first: newest, second: 0 }),
    (StoreError::ValueTooLarge { size_bytes, limit_bytes })
        = (ErrorMessage { code: 6, first: size_bytes, second: limit_bytes }),
    (StoreError::ResponseTooLarge { limit_bytes }) = (ErrorMessage { code: 7, first: limit_bytes, second: 0 }),
    [error] (StoreError::Users(error)) = (ErrorMessage { code: 8, first: error, second: 0 }),
} }

/// In a message, the response to a transaction is an encoded `TxnMessage`.
impl Convert<Bytes> for TxnResponse {
    fn to_message(self) -> Bytes {
        txn_to_bytes(self)
    }

    fn from_message(message: Bytes) -> Result<TxnResponse, EntryError> {
        txn_from_bytes(message, TXN_DEPTH_MAX)
    }
}

fn txn_to_bytes(txn: TxnResponse) -> Bytes {
    let step = |step: StepResponse| {
        let what = match step {
            StepResponse::Range(RangeResponse { entries, more, count, .. }) => {
                StepWhat::Range(RangeMessage { entries: entries.iter().map(entry_to_message).collect(), more, count })
            }
            StepResponse::Put { previous } => {
                StepWhat::Put(PutMessage { previous: previous.as_ref().map(entry_to_message) })
            }
            StepResponse::DeleteRange { deleted, previous } => {
                StepWhat::Deleted(DeletedMessage { deleted, previous: previous.iter().map(entry_to_message).collect() })
            }
            StepResponse::Txn(inner) => StepWhat::Txn(txn_to_bytes(inner)),
        };
        StepMessage { what: Some(what) }
    };
    TxnMessage { succeeded: txn.succeeded, steps: txn.steps.into_iter().map(step).collect() }.encode_to_vec().into()
}

/// `depth_left` is the number of nested transactions that are still allowed. It begins with the limit for requests.
fn txn_from_bytes(bytes: Bytes, depth_left: usize) -> Result<TxnResponse, EntryError> {
    let TxnMessage { succeeded, steps } = TxnMessage::decode(bytes).map_err(malformed)?;
    let mut scratch = Vec::new();
    let mut entry = |message: EntryMessage| entry_from_message(&message, &mut scratch);
    let mut step = |message: StepMessage| {
        Ok(match message.what.ok_or(EntryError::UnknownCommand)? {
            StepWhat::Range(RangeMessage { entries, more, count }) => {
                StepResponse::Range(RangeResponse::new(entries.into_iter().map(&mut entry).collect(), more, count))
            }
            StepWhat::Put(PutMessage { previous }) => StepResponse::Put { previous: previous.map(&mut entry) },
            StepWhat::Deleted(DeletedMessage { deleted, previous }) => {
                StepResponse::DeleteRange { deleted, previous: previous.into_iter().map(&mut entry).collect() }
            }
            StepWhat::Txn(bytes) => {
                let too_deep = || EntryError::Malformed("the transactions are nested too deeply".to_owned());
                StepResponse::Txn(txn_from_bytes(bytes, depth_left.checked_sub(1).ok_or_else(too_deep)?)?)
            }
        })
    };
    let steps = steps.into_iter().map(&mut step).collect::<Result<Vec<_>, EntryError>>()?;
    Ok(TxnResponse::new(succeeded, steps))
}

fn entry_to_message(entry: &Entry) -> EntryMessage {
    EntryMessage {
        key: entry.key().to_vec(),
        value: entry.value().to_vec(),
        created: entry.created(),
        revision: entry.revision(),
        version: entry.version(),
        lease: entry.lease().0,
    }
}

fn entry_from_message(message: &EntryMessage, scratch: &mut Vec<u8>) -> Entry {
    let history = [message.created, message.revision, message.version];
    Entry::restored(scratch, history, &message.key, &message.value, LeaseId(message.lease))
}

message! { ResponseMessage {
    /// Revision of the newest change before the request, if the request has changed nothing. From entry version 7 on.
    newest_change: uint64 = 7,
    what: (oneof(WhatMessage), tags(1, 2, 3, 4, 5, 6, 8, 9)) Option<WhatMessage>,
} }

one_of! { WhatMessage {
    /// A `TxnMessage`.
    Txn: (bytes = "bytes") Bytes = 1,
    Granted: message<GrantedMessage> = 2,
    Renewed: message<RenewedMessage> = 3,
    Revoked: bool = 4,
    Compacted: bool = 5,
    Error: message<ErrorMessage> = 6,
    Called: message<CalledMessage> = 8,
    UsersChanged: bool = 9,
} }

message! { CalledMessage {
    /// The answer of a program, if there is one.
    answer: (oneof(AnswerMessage), tags(1, 2, 3)) Option<AnswerMessage>,
} }

one_of! { AnswerMessage {
    Done: bytes = 1,
    Failed: string = 2,
    Skipped: string = 3,
} }

message! { GrantedMessage {
    id: int64 = 1,
    ttl_ms: uint64 = 2,
} }

message! { RenewedMessage {
    ttls_ms: uint64 repeated = 1,
} }

message! { TxnMessage {
    succeeded: bool = 1,
    steps: message repeated<StepMessage> = 2,
} }

message! { StepMessage {
    what: (oneof(StepWhat), tags(1, 2, 3, 4)) Option<StepWhat>,
} }

one_of! { StepWhat {
    Range: message<RangeMessage> = 1,
    Put: message<PutMessage> = 2,
    Deleted: message<DeletedMessage> = 3,
    /// A `TxnMessage`.
    Txn: (bytes = "bytes") Bytes = 4,
} }

message! { RangeMessage {
    entries: message repeated<EntryMessage> = 1,
    more: bool = 2,
    count: uint64 = 3,
} }

message! { PutMessage {
    previous: message optional<EntryMessage> = 1,
} }

message! { DeletedMessage {
    deleted: uint64 = 1,
    previous: message repeated<EntryMessage> = 2,
} }

message! { EntryMessage {
    key: bytes = 1,
    value: bytes = 2,
    created: uint64 = 3,
    revision: uint64 = 4,
    version: uint64 = 5,
    lease: int64 = 6,
} }

message! { ErrorMessage {
    code: int32 = 1,
    first: uint64 = 2,
    second: uint64 = 3,
} }

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_machine::{
        Applied, DeleteRange, ENTRY_VERSION_OF_NEWEST_CHANGE, KeyRange, SessionId, SessionLimits, SessionTag,
        StateMachine, StoreRequest, StoreWrite, Txn, TxnStep,
    };

    fn entry(lease: i64) -> Entry {
        Entry::restored(&mut Vec::new(), [3, 4, 2], b"k", b"v", LeaseId(lease))
    }

    fn every_result() -> Vec<StoreResult> {
        let steps = vec![
            StepResponse::Range(RangeResponse::new(vec![entry(0), entry(-7)], true, 9)),
            StepResponse::Put { previous: None },
            StepResponse::Put { previous: Some(entry(i64::MAX)) },
            StepResponse::DeleteRange { deleted: 2, previous: vec![entry(1)] },
            StepResponse::Txn(TxnResponse::new(false, vec![StepResponse::Put { previous: Some(entry(0)) }])),
        ];
        vec![
            Ok(StoreResponse::Txn(TxnResponse::new(true, steps))),
            Ok(StoreResponse::Txn(TxnResponse::new(true, vec![StepResponse::Put { previous: None }]))),
            Ok(StoreResponse::Txn(TxnResponse::new(false, vec![StepResponse::Put { previous: None }]))),
            Ok(StoreResponse::LeaseGranted { id: LeaseId(-3), ttl_ms: 5 }),
            Ok(StoreResponse::LeasesRenewed { ttls_ms: vec![5, 0, u64::MAX] }),
            Ok(StoreResponse::LeaseRevoked),
            Ok(StoreResponse::Compacted),
            Ok(StoreResponse::Called { answer: None }),
            Ok(StoreResponse::Called { answer: Some(ProgramAnswer::Done(b"{}".to_vec())) }),
            Ok(StoreResponse::Called { answer: Some(ProgramAnswer::Failed("no".to_owned())) }),
            Ok(StoreResponse::Called { answer: Some(ProgramAnswer::Skipped("it died".to_owned())) }),
            Err(StoreError::KeyNotFound),
            Err(StoreError::LeaseNotFound),
            Err(StoreError::LeaseExists),
            Err(StoreError::Compacted { oldest: 7 }),
            Err(StoreError::FutureRevision { newest: 7 }),
            Err(StoreError::ValueTooLarge { size_bytes: 9, limit_bytes: 8 }),
            Err(StoreError::ResponseTooLarge { limit_bytes: 8 }),
            Ok(StoreResponse::UsersChanged),
            Err(StoreError::Users(UsersError::NoRootUser)),
            Err(StoreError::Users(UsersError::TooLarge)),
        ]
    }

    #[test]
    fn every_response_reads_back_from_its_outcome() {
        for result in every_result() {
            assert_eq!(unpack_response(pack_response(result.clone())), Ok(result.clone()));
            let newest_change = result.is_ok().then_some(7);
            assert_eq!(
                unpack_response_as_of(pack_response_as_of(result.clone(), Some(7))),
                Ok((result, newest_change))
            );
        }
        assert_eq!(unpack_response(Outcome::Written), Err(EntryError::UnknownCommand));
        let refused = |result| refused_user(&pack_response(result));
        assert_eq!(refused(Err(StoreError::Users(UsersError::Denied))), Some(UsersError::Denied));
        assert_eq!([refused(Err(StoreError::KeyNotFound)), refused(Ok(StoreResponse::Compacted))], [None, None]);
    }

    #[test]
    fn every_response_has_the_bytes_that_prost_writes() {
        for result in every_result() {
            for newest_change in [0, 1, 300, u64::MAX] {
                let message = ResponseMessage { newest_change, what: Some(result.clone().to_message()) };
                assert_eq!(encode_response(result.clone(), newest_change), message.encode_to_vec());
            }
        }
    }

    #[test]
    fn the_response_to_a_request_without_changes_names_the_newest_change_even_if_it_is_repeated() {
        let mut machine = StateMachine::new(100, SessionLimits::default());
        machine.set_entry_version(ENTRY_VERSION_OF_NEWEST_CHANGE);
        machine.put(1, 1, b"a", b"");
        machine.skip(2, 0);
        let deletion = TxnStep::DeleteRange(DeleteRange::new(KeyRange::one("none")));
        let request = StoreRequest::Txn(Txn::new(Vec::new(), vec![deletion], Vec::new()));
        let tag = SessionTag { session: SessionId(1), serial: 1, awaited_from: 1, opened_ms: 0 };
        let write = StoreWrite::new(request, Some(tag), 0);
        for revision in [3, 5] {
            let applied = machine.apply_request_with_newest_change(revision, 1, &write, pack_response_as_of);
            let Applied::Written(written) = applied else { panic!("{applied:?}") };
            let (_, newest_change) = unpack_response_as_of(written.outcome).expect("it was just packed");
            assert_eq!((written.revision, newest_change), (3, Some(1)));
            machine.put(revision + 1, 1, b"a", b"");
        }
    }

    #[test]
    fn damaged_and_endlessly_nested_responses_are_refused() {
        let Outcome::Transaction(packed) = pack_response(every_result().swap_remove(0)) else { unreachable!() };
        let [StepOutcome::Read(Some(current))] = &packed.results[..] else { unreachable!() };
        let read = |value: Vec<u8>| {
            let read = StepOutcome::Read(Some(Current { value, revision: 0, version: 0 }));
            unpack_response(Outcome::Transaction(Box::new(TransactionOutcome {
                branch: Branch::Then,
                results: vec![read],
            })))
        };
        for at in 0..current.value.len() {
            for flip in [1, 0x80] {
                let mut value = current.value.clone();
                value[at] ^= flip;
                let _ = read(value);
            }
            assert!(read(current.value[..at].to_vec()).is_err());
        }
        let wrap = |txn: Bytes| {
            let steps = vec![StepMessage { what: Some(StepWhat::Txn(txn)) }];
            TxnMessage { succeeded: true, steps }.encode_to_vec().into()
        };
        let deep = (0..10_000).fold(Bytes::new(), |txn, _| wrap(txn));
        assert!(
            read(ResponseMessage { newest_change: 0, what: Some(WhatMessage::Txn(deep)) }.encode_to_vec()).is_err()
        );
    }
}
