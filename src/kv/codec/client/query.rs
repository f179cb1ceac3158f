//! Queries of the store, and their results.
//!
//! Client and node exchange them as bytes within other messages. A node encodes a result on the thread that has
//! computed it, so that a long one does not delay the event loop.

use bytes::Bytes;
use prost::Message;
use raftctl_raft::Index;

use crate::api::Consistency;
use crate::codec::convert::{Convert, convert};
use crate::codec::entry::{EntryError, RangeMessage, result_from_bytes, result_to_bytes};
use crate::codec::messages::{message, one_of};
use crate::state_machine::{
    LeaseInfo, PrefixSum, QueryResponse, QueryResult, StepResponse, StoreQuery, StoreResponse, TxnResponse,
};

/// A query, with the state that it must see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    pub query: StoreQuery,
    pub consistency: Consistency,
    pub at_least: Index,
    /// For a page of a listing: the number of entries that the client still wants, including those of this page. The
    /// node keeps the state for the rest. Zero for any other query.
    pub listed_max: u64,
}

impl Question {
    pub fn new(query: StoreQuery, consistency: Consistency, at_least: Index) -> Question {
        Question { query, consistency, at_least, listed_max: 0 }
    }
}

/// Encodes a query for `RequestBody::Query`.
pub fn encode_query(question: &Question) -> Bytes {
    QuestionMessage::encode_to_vec(&question.clone().to_message()).into()
}

/// # Errors
/// The bytes are not a query, or are one of a later version.
pub fn decode_query(question: &Bytes) -> Result<Question, EntryError> {
    Question::from_message(QuestionMessage::decode(question.clone()).map_err(malformed)?)
}

convert! { Question = QuestionMessage {
    [query consistency] (Question { query, consistency, at_least: Index(at_least), listed_max })
        = (QuestionMessage { consistency, at_least, listed_max, what: Some(query) }),
} }

convert! { StoreQuery = QueryKind {
    [query] (StoreQuery::Range { query, skip }) = (QueryKind::Range(RangePartMessage { range: Some(query), skip })),
    [from] (StoreQuery::Leases { from, limit, wants_keys })
        = (QueryKind::Leases(LeasesMessage { from, limit, wants_keys })),
    (StoreQuery::Program { read }) = (QueryKind::Program(read)),
    [separator] (StoreQuery::Sums { prefix, separator }) = (QueryKind::Sums(SumsMessage { prefix, separator })),
} }

/// As `encode_found`, with the leases of the keys in the result.
pub fn encode_page(result: QueryResult, leases_of_keys: Vec<LeaseInfo>) -> Vec<u8> {
    let what = match result {
        Ok(QueryResponse::Range(range)) => {
            let txn = TxnResponse::new(true, vec![StepResponse::Range(range)]);
            FoundKind::Store(result_to_bytes(Ok(StoreResponse::Txn(txn))).into())
        }
        Ok(QueryResponse::Leases { leases, more }) => {
            FoundKind::Leases(LeaseListMessage { leases: leases.to_message(), more })
        }
        Ok(QueryResponse::Program(answer)) => {
            FoundKind::Store(result_to_bytes(Ok(StoreResponse::Called { answer: Some(answer) })).into())
        }
        Ok(QueryResponse::Sums { total, groups }) => {
            FoundKind::Sums(SumListMessage { total: Some(total.to_message()), groups: groups.to_message() })
        }
        Err(error) => FoundKind::Store(result_to_bytes(Err(error)).into()),
    };
    ResultMessage { what: Some(what), leases_of_keys: leases_of_keys.to_message() }.encode_to_vec()
}

/// # Errors
/// The bytes are something else, or of a later version.
pub fn decode_page(result: Vec<u8>) -> Result<(QueryResult, Vec<LeaseInfo>), EntryError> {
    let message = ResultMessage::decode(Bytes::from(result)).map_err(malformed)?;
    let result = match message.what.ok_or(EntryError::UnknownCommand)? {
        FoundKind::Store(bytes) => match result_from_bytes(bytes)? {
            Ok(StoreResponse::Txn(TxnResponse { mut steps, .. })) => match steps.pop() {
                Some(StepResponse::Range(range)) => Ok(QueryResponse::Range(range)),
                _ => return Err(EntryError::UnknownCommand),
            },
            Ok(StoreResponse::Called { answer: Some(answer) }) => Ok(QueryResponse::Program(answer)),
            Ok(_) => return Err(EntryError::UnknownCommand),
            Err(error) => Err(error),
        },
        FoundKind::Sums(SumListMessage { total, groups }) => Ok(QueryResponse::Sums {
            total: Convert::from_message(total.unwrap_or_default())?,
            groups: Convert::from_message(groups)?,
        }),
        FoundKind::Leases(LeaseListMessage { leases, more }) => {
            Ok(QueryResponse::Leases { leases: Convert::from_message(leases)?, more })
        }
    };
    Ok((result, Convert::from_message(message.leases_of_keys)?))
}

fn malformed(error: prost::DecodeError) -> EntryError {
    EntryError::Malformed(error.to_string())
}

message! {
    /// The tags begin with 16, because version 0.1 sends these fields in the message of a write, whose own fields have
    /// the lower tags.
    QuestionMessage {
        consistency: int32 = 16,
        at_least: uint64 = 17,
        what: (oneof(QueryKind), tags(18, 19, 20, 40)) Option<QueryKind>,
        listed_max: uint64 = 41,
    }
}

one_of! { QueryKind {
    Range: message<RangePartMessage> = 18,
    Leases: message<LeasesMessage> = 19,
    Program: bytes = 20,
    Sums: message<SumsMessage> = 40,
} }

message! { RangePartMessage {
    /// Encoded as in a transaction.
    range: message optional<RangeMessage> = 1,
    skip: uint64 = 2,
} }

message! { LeasesMessage {
    from: int64 = 1,
    limit: uint64 = 2,
    wants_keys: bool = 3,
} }

message! { ResultMessage {
    what: (oneof(FoundKind), tags(1, 2, 40)) Option<FoundKind>,
    leases_of_keys: message repeated<LeaseMessage> = 41,
} }

one_of! { FoundKind {
    /// An error, or the response to a `StoreRequest` with the same result, such as a transaction that only reads the
    /// range. So each result has only one encoding.
    Store: (bytes = "bytes") Bytes = 1,
    Leases: message<LeaseListMessage> = 2,
    Sums: message<SumListMessage> = 40,
} }

message! { LeaseListMessage {
    leases: message repeated<LeaseMessage> = 1,
    more: bool = 2,
} }

message! { LeaseInfo = LeaseMessage {
    id: int64 = 1,
    ttl_ms: uint64 = 2,
    left_ms: uint64 optional = 3,
    key_count: uint64 = 4,
    keys: bytes repeated = 5,
} }

message! { SumsMessage {
    prefix: bytes = 1,
    separator: uint32 = 2,
} }

message! { SumListMessage {
    total: message optional<SumMessage> = 1,
    groups: message repeated<SumMessage> = 2,
} }

message! { PrefixSum = SumMessage {
    prefix: bytes = 1,
    keys: uint64 = 2,
    bytes: uint64 = 3,
} }

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_machine::{Entry, KeyRange, LeaseId, Order, ProgramAnswer, RangeQuery, RangeResponse, StoreError};

    #[test]
    fn a_query_reads_back() {
        let mut query = RangeQuery::new(KeyRange::prefix("a/"));
        (query.order, query.descending, query.revision, query.created) = (Order::Created, true, 7, (0, 9));
        for (query, consistency) in [
            (StoreQuery::Range { query: query.clone(), skip: 3 }, Consistency::Linearizable),
            (StoreQuery::Range { query: RangeQuery::default(), skip: 0 }, Consistency::Lease),
            (StoreQuery::Leases { from: LeaseId(-5), limit: 2, wants_keys: true }, Consistency::Stale),
            (StoreQuery::Program { read: b"{}".to_vec() }, Consistency::Linearizable),
        ] {
            let question = Question { query, consistency, at_least: Index(4), listed_max: 9 };
            assert_eq!(decode_query(&encode_query(&question)), Ok(question));
        }
    }

    #[test]
    fn results_of_queries_are_decoded_as_they_were_encoded() {
        let entry = Entry::restored(&mut Vec::new(), [3, 4, 2], b"k", b"v", LeaseId(8));
        let lease = LeaseInfo { id: LeaseId(-1), ttl_ms: 5, left_ms: Some(0), key_count: 2, keys: vec![b"k".to_vec()] };
        for result in [
            Ok(QueryResponse::Range(RangeResponse::new(vec![entry], true, 9))),
            Ok(QueryResponse::Leases { leases: vec![lease, LeaseInfo::default()], more: true }),
            Ok(QueryResponse::Program(ProgramAnswer::Done(b"1".to_vec()))),
            Err(StoreError::Compacted { oldest: 7 }),
        ] {
            assert_eq!(decode_page(encode_page(result.clone(), Vec::new())), Ok((result, Vec::new())));
        }
        assert_eq!(decode_page(Vec::new()), Err(EntryError::UnknownCommand), "an answer of a later version");
    }
}
