//! How version 0.1 encodes contents that have their own messages today. All other code uses `WireAsk` and `WireAnswer`.
//!
//! | today | version 0.1 |
//! | --- | --- |
//! | a query | a write whose operation no log entry has |
//! | the result of a query | the value of an item without a key |
//! | events of a node | metrics |
//!
//! Two kinds of neighbours need this form: nodes and clients whose hello names `VERSION`, and programs that use the
//! library. Programs match on `RequestBody` and `Answer`, so these get no new variants.

use raftctl_raft::Index;

use super::{WireAnswer, WireAsk, WireRequest, WireResponse};
use crate::api::{Answer, Item, Request, RequestBody, Response};

/// Version of the client messages that a hello of version 0.1 names.
pub const VERSION: u8 = 0;

/// First bytes of a write that is a query: field 1, the operation, is 9.
const QUERY: [u8; 2] = [1 << 3, 9];

/// A query, as `encode_query` has encoded it, in the form of a write.
pub fn query_to_write(question: &[u8]) -> RequestBody {
    RequestBody::Write([&QUERY, question].concat().into())
}

/// What a request of version 0.1 asks for.
pub fn ask_from_body(body: RequestBody) -> WireAsk {
    match body {
        RequestBody::Write(command) if command.starts_with(&QUERY) => WireAsk::Query(command.slice(QUERY.len()..)),
        body => WireAsk::Plain(body),
    }
}

/// The same request for a node of version 0.1.
pub(super) fn ask_for_node(ask: WireAsk) -> WireAsk {
    match ask {
        WireAsk::Query(question) => WireAsk::Plain(query_to_write(&question)),
        ask => ask,
    }
}

/// The same answer for a client of version 0.1, or for a program.
pub(super) fn answer_for_client(answer: WireAnswer) -> Answer {
    match answer {
        WireAnswer::Plain(answer) => answer,
        WireAnswer::Found { result, at } => {
            let item = Item { key: Vec::new(), value: result, revision: at, created: at, version: 1 };
            Answer::Value { item: Some(item), at }
        }
        WireAnswer::Story(text) => Answer::Metrics(text),
    }
}

/// The result of a query, which `decode_found` decodes, and the index of the last entry that it takes into account.
pub fn found_in(answer: Answer) -> Option<(Vec<u8>, Index)> {
    match answer {
        Answer::Value { item: Some(item), at } => Some((item.value, at)),
        _ => None,
    }
}

/// The answer to a request for events, which may come from a node of version 0.1.
pub fn story_in(answer: WireAnswer) -> WireAnswer {
    match answer {
        WireAnswer::Plain(Answer::Metrics(text)) => WireAnswer::Story(text),
        answer => answer,
    }
}

impl From<Request> for WireRequest {
    fn from(Request { id, ask }: Request) -> WireRequest {
        WireRequest { id, ask: ask_from_body(ask) }
    }
}

impl From<WireResponse> for Response {
    fn from(WireResponse { id, answer, .. }: WireResponse) -> Response {
        Response { id, answer: answer_for_client(answer) }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use bytes::BytesMut;

    use super::super::{
        Arrived, Question, RequestReader, decode_found, encode_found, encode_query, encode_request, encode_response,
        split_response,
    };
    use super::*;
    use crate::api::{Consistency, StoryPlace, StoryRequest};
    use crate::codec::frame::MESSAGES_VERSION;
    use crate::state_machine::{
        KeyRange, LeaseId, LeaseInfo, QueryResponse, QueryResult, RangeQuery, StoreError, StoreQuery,
    };

    /// The frame as version 0.1 has sent it, and that of today.
    type Frames = (&'static str, &'static str);

    fn hexadecimal(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn bytes(hexadecimal: &str) -> BytesMut {
        let byte = |at| u8::from_str_radix(&hexadecimal[at..at + 2], 16).expect("it is hexadecimal");
        (0..hexadecimal.len()).step_by(2).map(byte).collect()
    }

    fn questions() -> [(Question, Frames); 2] {
        let range = StoreQuery::Range { query: RangeQuery::new(KeyRange::prefix("a/")), skip: 3 };
        let leases = StoreQuery::Leases { from: LeaseId(7), limit: 2, wants_keys: true };
        [
            (
                Question::new(range, Consistency::Stale, Index(4)),
                (
                    "2100000005000000000000000a17080980010188010492010c0a080a02612f120261301003",
                    "1f00000005000000000000007a1580010188010492010c0a080a02612f120261301003",
                ),
            ),
            (
                Question::new(leases, Consistency::Linearizable, Index(0)),
                (
                    "1500000005000000000000000a0b08099a0106080710021801",
                    "1300000005000000000000007a099a0106080710021801",
                ),
            ),
        ]
    }

    fn results() -> [(QueryResult, Frames); 2] {
        let keys = vec![b"k".to_vec()];
        let lease = LeaseInfo { id: LeaseId(7), ttl_ms: 5, left_ms: None, key_count: 1, keys };
        [
            (
                Ok(QueryResponse::Leases { leases: vec![lease], more: true }),
                (
                    "250000000500000000000000121b0a17120f120d0a090807100520012a016b10011809200928011009",
                    "1d000000050000000000000072130a0f120d0a090807100520012a016b10011009",
                ),
            ),
            (
                Err(StoreError::Compacted { oldest: 7 }),
                (
                    "1e000000050000000000000012140a1012080a063204080410071809200928011009",
                    "160000000500000000000000720c0a080a063204080410071009",
                ),
            ),
        ]
    }

    const STORY: Frames = ("0d00000005000000000000006a037b7d0a", "0d00000005000000000000007a037b7d0a");

    #[test]
    fn a_query_is_a_write_for_nodes_of_version_0_1_and_from_their_clients() {
        for (question, (released, today)) in questions() {
            let request = WireRequest { id: 5, ask: WireAsk::Query(encode_query(&question)) };
            for (version, frame) in [(VERSION, released), (MESSAGES_VERSION, today)] {
                let mut sent = BytesMut::new();
                encode_request(request.clone(), version, &mut sent);
                assert_eq!(hexadecimal(&sent), frame, "{question:?} in version {version}");
                let arrived = RequestReader::new(64).next(&mut bytes(frame));
                assert_eq!(arrived, Ok(Some(Arrived::Request(request.clone()))), "version {version}");
            }
        }
    }

    #[test]
    fn a_result_is_a_value_for_clients_of_version_0_1_and_from_their_nodes() {
        for (result, (released, today)) in results() {
            let answer = WireAnswer::Found { result: encode_found(result.clone()), at: Index(9) };
            for (version, frame) in [(VERSION, released), (MESSAGES_VERSION, today)] {
                let mut sent = BytesMut::new();
                encode_response(WireResponse { id: 5, answer: answer.clone(), facts: None }, version, &mut sent);
                assert_eq!(hexadecimal(&sent), frame, "{result:?} in version {version}");
                let arrived = split_response(&mut bytes(frame)).expect("it can be read").expect("it is whole");
                let (found, at) = found_in(Response::from(arrived).answer).expect("it is a result");
                assert_eq!((decode_found(found), at), (Ok(result.clone()), Index(9)), "version {version}");
            }
        }
    }

    #[test]
    fn events_are_metrics_for_clients_of_version_0_1_and_from_their_nodes() {
        let answer = WireAnswer::Story("{}\n".to_owned());
        for (version, frame) in [(VERSION, STORY.0), (MESSAGES_VERSION, STORY.1)] {
            let mut sent = BytesMut::new();
            encode_response(WireResponse { id: 5, answer: answer.clone(), facts: None }, version, &mut sent);
            assert_eq!(hexadecimal(&sent), frame, "version {version}");
            let arrived = split_response(&mut bytes(frame)).expect("it can be read").expect("it is whole");
            assert_eq!(story_in(arrived.answer), answer, "version {version}");
        }
        let after = StoryPlace { process: 1, number: 2 };
        let ask = WireAsk::Story(StoryRequest::new(after, true, Duration::from_millis(300)));
        for version in [VERSION, MESSAGES_VERSION] {
            let mut sent = BytesMut::new();
            encode_request(WireRequest { id: 5, ask: ask.clone() }, version, &mut sent);
            assert_eq!(hexadecimal(&sent), "130000000500000000000000720908011002180120ac02", "version {version}");
        }
    }
}
