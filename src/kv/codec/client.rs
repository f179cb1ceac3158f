//! Requests and responses between clients and nodes, as frames on one stream.
//!
//! ```text
//!  0        4        12
//!  | length |   id   | protobuf message …        numbers before the message are little-endian
//! ```
//!
//! The id comes before the message. So a node can name it when it refuses a request that is unknown, or too long to be
//! stored. Messages are protobuf: a later version may add fields, and older versions skip them. A write carries its
//! command as `entry::encode_command` has encoded it; this module does not decode it.

mod administration;
mod conversions;
mod facts;
mod messages;
pub mod policy;
mod query;
mod status;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message as _;

use messages::{RequestMessage, ResponseMessage};
pub use query::{Question, decode_page, decode_query, encode_page, encode_query};

use super::EntryError;
use super::convert::Convert;
use super::frame::{FRAME_LENGTH_BYTES, FrameError, append_frame};
use raftctl_diagnostic::advice::Advice;

use crate::api::{Answer, Explanation, KEY_SIZE_MAX, Reason, Refused, Request, RequestBody, Response};

/// Bit in the ids of the status requests by which a client follows the leader and the members. Before a node ends, it
/// sends each such client one more status with this bit, without a request.
pub const STATUS_REQUEST_BIT: u64 = 1 << 63;

/// Longest response frame a client accepts, in bytes: far above a scan page and the largest value.
pub const RESPONSE_FRAME_BYTES_MAX: usize = 160 << 20;

/// Longest request that a node skips and refuses with an answer. After a longer one, it closes the connection.
pub const REQUEST_SKIP_BYTES_MAX: u64 = 256 << 20;

/// Bytes of a request in addition to keys and values: lengths, tags, numbers.
const REQUEST_OVERHEAD_BYTES: u64 = 4 * 1024;

const ID_BYTES: usize = 8;

/// Longest request that a node accepts, given the cluster's longest value. A compare-and-set carries two values. Longer
/// transactions are refused, although an entry has room for more: a slow disk would take so long for one of them that
/// it seems to hang.
pub fn request_bytes_max(max_value_size: u64) -> u64 {
    max_value_size.saturating_mul(2).saturating_add(KEY_SIZE_MAX as u64 + REQUEST_OVERHEAD_BYTES)
}

/// Approximate number of bytes that a request adds to the log.
pub fn command_bytes(request: &Request) -> usize {
    match &request.ask {
        RequestBody::Write(command) | RequestBody::Traced(command) => command.len(),
        _ => 0,
    }
}

/// Why a message could not be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    #[error("{0}")]
    Frame(#[from] FrameError),
    #[error("response {id} cannot be read: {because}")]
    Response { id: u64, because: String },
}

/// Content of a frame from a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arrived {
    Request(Request),
    /// The node must refuse the request at once, for this reason. Its bytes are dropped already.
    Refused {
        id: u64,
        because: Refused,
    },
}

/// Reads requests from a stream. It drops the bytes of a request that is too long as they arrive, and stores only how
/// many bytes are still missing.
#[derive(Debug)]
pub struct RequestReader {
    max_value_size: u64,
    skip_bytes: u64,
}

impl RequestReader {
    pub fn new(max_value_size: u64) -> RequestReader {
        RequestReader { max_value_size, skip_bytes: 0 }
    }

    /// Sets the length of the cluster's longest value, after the settings of the cluster have changed.
    pub fn set_max_value_size(&mut self, max_value_size: u64) {
        self.max_value_size = max_value_size;
    }

    /// The next request at the front of `buffer`; none until all of it has arrived.
    pub fn next(&mut self, buffer: &mut BytesMut) -> Result<Option<Arrived>, FrameError> {
        self.skip(buffer);
        if self.skip_bytes > 0 {
            return Ok(None);
        }
        let mut head = &buffer[..];
        let Ok(length) = head.try_get_u32_le() else {
            return Ok(None);
        };
        let length_bytes = u64::from(length);
        if length_bytes < ID_BYTES as u64 {
            return Err(FrameError::TooShort { length_bytes });
        }
        let limit_bytes = request_bytes_max(self.max_value_size);
        if length_bytes > REQUEST_SKIP_BYTES_MAX {
            return Err(FrameError::TooLong { length_bytes, limit_bytes });
        }
        let Ok(id) = head.try_get_u64_le() else {
            return Ok(None);
        };
        if length_bytes > limit_bytes {
            self.skip_bytes = FRAME_LENGTH_BYTES as u64 + length_bytes;
            self.skip(buffer);
            let because = Refused::ValueTooLarge { size_bytes: length_bytes, limit_bytes: self.max_value_size };
            return Ok(Some(Arrived::Refused { id, because }));
        }
        if head.len() + ID_BYTES < length as usize {
            return Ok(None);
        }
        buffer.advance(FRAME_LENGTH_BYTES + ID_BYTES);
        let body = buffer.split_to(length as usize - ID_BYTES).freeze();
        Ok(Some(match decode_ask(body) {
            Ok(ask) => Arrived::Request(Request { id, ask }),
            Err(because) => Arrived::Refused { id, because: Refused::Invalid { because: because.into() } },
        }))
    }

    /// Size of the request that has begun to arrive, after `next` has returned none.
    pub fn awaited_bytes(&self, buffer: &[u8]) -> Option<usize> {
        let length = buffer.first_chunk().copied().map(u32::from_le_bytes);
        length.filter(|_| buffer.len() >= FRAME_LENGTH_BYTES + ID_BYTES).map(|length| length as usize)
    }

    /// Drops that request as it arrives, and returns its id.
    pub fn skip_awaited(&mut self, buffer: &mut BytesMut) -> Option<u64> {
        let mut head = &buffer[..];
        let (length, id) = (head.try_get_u32_le().ok()?, head.try_get_u64_le().ok()?);
        self.skip_bytes = FRAME_LENGTH_BYTES as u64 + u64::from(length);
        self.skip(buffer);
        Some(id)
    }

    fn skip(&mut self, buffer: &mut BytesMut) {
        let now = usize::try_from(self.skip_bytes).unwrap_or(usize::MAX).min(buffer.len());
        buffer.advance(now);
        self.skip_bytes -= now as u64;
    }
}

/// Appends one request frame.
pub fn encode_request(Request { id, ask }: Request, out: &mut BytesMut) {
    put_message(id, &RequestMessage { ask: Some(ask.to_message()) }, out);
}

/// Appends one response frame.
pub fn encode_response(Response { id, answer }: Response, out: &mut BytesMut) {
    let mut message = ResponseMessage::default();
    if let Answer::Refused(refused) = &answer
        && let Some(Explanation { reason, advice, .. }) = refused.explanation()
    {
        message.reason = Reason::number(*reason);
        message.advice.extend(advice.iter().map(|advice| serde_json::json!(advice.0).to_string()));
    }
    message.answer = Some(answer.to_message());
    put_message(id, &message, out);
}

/// Takes the next response from the front of `buffer`; none until all of it has arrived.
pub fn split_response(buffer: &mut BytesMut) -> Result<Option<Response>, ClientError> {
    let Some(mut frame) = super::frame::split_frame(buffer, RESPONSE_FRAME_BYTES_MAX)? else {
        return Ok(None);
    };
    let length_bytes = frame.len() as u64;
    let id = frame.try_get_u64_le().map_err(|_| FrameError::TooShort { length_bytes })?;
    let answer = decode_answer(frame).map_err(|because| ClientError::Response { id, because })?;
    Ok(Some(Response { id, answer }))
}

fn put_message(id: u64, message: &impl prost::Message, out: &mut BytesMut) {
    append_frame(out, |out| {
        out.put_u64_le(id);
        message.encode(out).expect("a growing buffer has room");
    });
}

fn decode_ask(body: Bytes) -> Result<RequestBody, String> {
    let message = RequestMessage::decode(body).map_err(|error| error.to_string())?;
    let ask = message.ask.ok_or(EntryError::UnknownCommand).and_then(RequestBody::from_message);
    ask.map_err(|error| unreadable("request", &error))
}

fn decode_answer(body: Bytes) -> Result<Answer, String> {
    let message = ResponseMessage::decode(body).map_err(|error| error.to_string())?;
    let mut answer = message.answer.ok_or(EntryError::UnknownCommand).and_then(Answer::from_message);
    if let Ok(Answer::Refused(
        Refused::Unavailable { because }
        | Refused::Invalid { because }
        | Refused::Denied { because }
        | Refused::Unchanged { because, .. },
    )) = &mut answer
    {
        because.reason = Reason::of_number(message.reason);
        if let Ok(advice) = serde_json::from_str(&message.advice).map(Advice) {
            because.text = because.text.trim_end_matches(&format!("; {advice}")).to_owned();
            because.advice = Some(Box::new(advice));
        }
    }
    answer.map_err(|error| unreadable("response", &error))
}

fn unreadable(what: &str, error: &EntryError) -> String {
    match error {
        EntryError::UnknownCommand => format!("the {what} is not supported by this version"),
        error => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use proptest::prelude::*;
    use raftctl_diagnostic::Code;
    use raftctl_raft::{Index, LogId, NodeId, Term};

    use super::*;
    use crate::api::problems::{Problem, Severity};
    use crate::api::{
        Administration, Consistency, CutLinks, FaultRequest, FilePart, Hint, InjectedFaults, Item, KeyChange, Keys,
        MemberKind, MemberStatus, NodeState, NodeStatus, Query, SettingsChange, State, StoryPlace, StoryRequest,
        WriteTimings,
    };
    use crate::state_machine::{
        Branch, Current, Outcome, Rejection, StepOutcome, TransactionOutcome, TransactionRejection,
    };

    fn requests() -> Vec<Request> {
        let read = |query, consistency| RequestBody::Read { query, consistency, at_least: Index(7) };
        let asks = [
            RequestBody::Write(Bytes::from_static(b"\x08\x01")),
            RequestBody::Write(Bytes::new()),
            RequestBody::Traced(Bytes::from_static(b"\x08\x01")),
            read(Query::Get { key: Vec::new() }, Consistency::Linearizable),
            read(Query::Get { key: b"\xff\x00".to_vec() }, Consistency::Stale),
            read(Query::Get { key: b"k".to_vec() }, Consistency::Lease),
            read(
                Query::Scan { prefix: b"a".to_vec(), after: Some(Vec::new()), limit: 9, keys_only: true },
                Consistency::Stale,
            ),
            read(
                Query::Scan { prefix: Vec::new(), after: None, limit: 0, keys_only: false },
                Consistency::Linearizable,
            ),
            RequestBody::Watch {
                keys: Keys::One(b"k".to_vec()),
                after: Index(7),
                previous: true,
                wait: Duration::from_millis(1_500),
            },
            RequestBody::Watch {
                keys: Keys::Prefix(Vec::new()),
                after: Index(0),
                previous: false,
                wait: Duration::ZERO,
            },
            RequestBody::Status,
            RequestBody::Metrics,
            RequestBody::Transfer { to: None },
            RequestBody::Transfer { to: Some(NodeId(3)) },
            RequestBody::Cut { links: links(), lasts: None },
            RequestBody::Cut { links: CutLinks::default(), lasts: Some(Duration::from_millis(5_000)) },
            RequestBody::Heal { peers: Vec::new() },
            RequestBody::Heal { peers: vec![NodeId(2), NodeId(3)] },
            RequestBody::Administer(Administration::Config),
        ];
        asks.into_iter().enumerate().map(|(id, ask)| Request { id: id as u64, ask }).collect()
    }

    fn faults() -> InjectedFaults {
        let mut faults = InjectedFaults::default();
        (faults.links, faults.loss_per_million) = (links(), 20_000);
        let [late, jitter, slow_disk] = [80, 5, 20].map(Duration::from_millis);
        (faults.late, faults.jitter, faults.slow_disk) = (late, jitter, slow_disk);
        faults
    }

    fn links() -> CutLinks {
        CutLinks { from: vec![NodeId(1), NodeId(3)], to: vec![NodeId(3)] }
    }

    /// A status in which each field has another value.
    fn status() -> NodeStatus {
        let text = str::to_owned;
        let member = MemberStatus {
            id: NodeId(1),
            name: text("n1"),
            address: text("h:1"),
            role: MemberKind::Voter,
            matched: Some(Index(0)),
            last_contact_ms: Some(5),
            rising: true,
        };
        NodeStatus {
            cluster: text("demo"),
            cluster_id: text("07"),
            name: text("n2"),
            id: NodeId(2),
            state: NodeState::Leader,
            term: Term(3),
            leader: Some(NodeId(1)),
            durable: Index(12),
            commit: Index(11),
            applied: Index(9),
            first: Index(4),
            last: Index(13),
            elections: 14,
            config_index: Index(15),
            members: vec![member],
            quorum_contact: true,
            pid: 16,
            version: text("1.0"),
            started: text("s"),
            data_dir: text("d"),
            log_file: text("l"),
            sync_p99_ms: Some(0.5),
            disk_free_bytes: Some(0),
            cert_expires: Some(text("2027")),
            cert_serial: Some(text("0a:1b")),
            cert_issuer: Some(text("0a1b")),
            digest: Some((Index(1_000), text("abc"))),
            log_time_ms: 17,
            election_timeout_ms: 18,
            unsafe_sync: true,
            refused_messages: 19,
            cut: links(),
            snapshot: Index(8),
            snapshot_time: Some(text("2026")),
            disk_low: true,
            lease_ms: Some(490),
            http: Some(text("h:2")),
            speaks: 20,
            entry_version: 21,
            joint: true,
            authority_expires: Some(text("2028")),
            ..facts::sample(faults())
        }
    }

    fn outcomes() -> Vec<Outcome> {
        let current = Current { value: b"v".to_vec(), revision: 4, version: 2 };
        let too_large = Rejection::ValueTooLarge { size_bytes: 5, limit_bytes: 4 };
        vec![
            Outcome::Written,
            Outcome::Deleted { found: true },
            Outcome::Deleted { found: false },
            Outcome::Incremented { value: i64::MIN },
            Outcome::ConditionFailed { current: None },
            Outcome::ConditionFailed { current: Some(current.clone()) },
            Outcome::Rejected { because: Rejection::NotANumber },
            Outcome::Rejected { because: Rejection::Overflow },
            Outcome::Rejected { because: too_large },
            Outcome::Leased { found: true },
            Outcome::Leased { found: false },
            Outcome::TransactionRejected(TransactionRejection {
                branch: Branch::Otherwise,
                step: 3,
                because: Rejection::ResultTooLarge { limit_bytes: 9 },
            }),
            Outcome::Transaction(Box::new(TransactionOutcome { branch: Branch::Then, results: Vec::new() })),
            Outcome::Transaction(Box::new(TransactionOutcome {
                branch: Branch::Otherwise,
                results: vec![
                    StepOutcome::Read(None),
                    StepOutcome::Read(Some(current)),
                    StepOutcome::Written(Outcome::Incremented { value: 7 }),
                ],
            })),
        ]
    }

    fn responses() -> Vec<Response> {
        let item = Item { key: b"k".to_vec(), value: b"v".to_vec(), revision: Index(4), created: Index(3), version: 2 };
        let state = State { value: b"v".to_vec(), revision: Index(4), created: Index(3), version: 2 };
        let change = |current, previous| KeyChange { revision: Index(5), key: b"k".to_vec(), current, previous };
        let hint = Hint { id: NodeId(2), name: "n2".to_owned(), address: "127.0.0.1:7402".to_owned() };
        let refusals = [
            Refused::NotLeader { leader: None },
            Refused::NotLeader { leader: Some(hint) },
            Refused::Busy,
            Refused::DiskFull,
            Refused::Unavailable { because: "stopping".into() },
            Refused::Unknown,
            Refused::KeyTooLarge { size_bytes: 2, limit_bytes: 1 },
            Refused::ValueTooLarge { size_bytes: 2, limit_bytes: 1 },
            Refused::Invalid { because: String::new().into() },
            Refused::Compacted { oldest: Index(7) },
        ];
        let mut answers: Vec<Answer> = outcomes()
            .into_iter()
            .map(|outcome| Answer::Written { revision: Index(4), term: Term(2), outcome })
            .collect();
        answers.extend(refusals.into_iter().map(Answer::Refused));
        let changes = vec![change(Some(state.clone()), None), change(None, Some(state))];
        answers.push(Answer::Changes { changes, up_to: Index(9) });
        answers.push(Answer::Changes { changes: Vec::new(), up_to: Index(0) });
        let micros = |micros| Some(Duration::from_micros(micros));
        let receipt = Box::new(WriteTimings {
            durable: micros(7),
            acknowledged: vec![("n2".to_owned(), micros(9)), ("n3".to_owned(), None)],
            committed: None,
            applied: Duration::ZERO,
        });
        let (revision, term, outcome) = (Index(4), Term(2), Outcome::Written);
        answers.push(Answer::Traced { revision, term, outcome, receipt });
        answers.push(Answer::Value { item: None, at: Index(1) });
        answers.push(Answer::Value { item: Some(item.clone()), at: Index(1) });
        answers.push(Answer::Items { items: vec![item.clone(), item], more: true, at: Index(1) });
        answers.push(Answer::Items { items: Vec::new(), more: false, at: Index(0) });
        answers.push(Answer::Status(Box::new(status())));
        answers.push(Answer::Metrics("a 1\n".to_owned()));
        answers.push(Answer::Status(Box::default()));
        answers.push(Answer::Transferring { to: NodeId(3) });
        answers.push(Answer::Links(links()));
        answers.push(Answer::Links(CutLinks::default()));
        answers.into_iter().enumerate().map(|(id, answer)| Response { id: id as u64, answer }).collect()
    }

    /// Requests of every kind.
    fn sent() -> impl Iterator<Item = Request> {
        let after = StoryPlace { process: u64::MAX, number: 7 };
        let settings = raftctl_raft::Settings::default();
        let later = [
            RequestBody::Query(Bytes::from_static(b"\x88\x01\x04")),
            RequestBody::ChangeSettings(Box::new(SettingsChange { settings, only_if: Some(LogId::new(7, 2)) })),
            RequestBody::SetWitness("/mnt/share/raft".to_owned()),
            RequestBody::CheckWitness,
            RequestBody::ReadClientFaults,
            RequestBody::ProbeWitness { address: "/mnt/share/raft".to_owned(), marker: 7 },
            RequestBody::Story(StoryRequest { after, detailed: true, wait: Duration::from_millis(1_500) }),
            RequestBody::InjectFaults(Box::new(FaultRequest::new(faults(), Duration::from_millis(30_000)))),
            RequestBody::InjectFaults(Box::new(FaultRequest::campaign())),
            RequestBody::ReadFile(FilePart { name: "log".to_owned(), offset: 7, length: 9 }),
        ];
        let later = later.into_iter().map(|ask| Request { id: 99, ask });
        requests().into_iter().chain(later)
    }

    #[test]
    fn the_advice_of_a_refusal_travels_as_values_and_ends_its_text() {
        let advice = Advice::from(("fence it; ", raftctl_diagnostic::advice::raftctl("recover fence").with("/a")));
        let answer = Answer::Refused(Refused::Invalid { because: Explanation::with_advice("a; b".to_owned(), advice) });
        let mut frame = BytesMut::new();
        encode_response(Response { id: 1, answer: answer.clone() }, &mut frame);
        let text = b"a; b; fence it; raftctl recover fence /a";
        assert!(frame.windows(text.len()).any(|part| part == text), "0.6.0 shows only the text");
        assert_eq!(split_response(&mut frame).unwrap().unwrap().answer, answer);
    }

    #[test]
    fn the_reason_of_a_refusal_travels_as_a_number_whatever_its_text() {
        let mut sent = BytesMut::new();
        let answer = Answer::Refused(Refused::Unavailable { because: Reason::Memory.because("n1 is full") });
        encode_response(Response { id: 1, answer: answer.clone() }, &mut sent);
        let mut message = ResponseMessage::decode(&sent[FRAME_LENGTH_BYTES + ID_BYTES..]).unwrap();
        assert_eq!((message.reason, decode_answer(message.encode_to_vec().into())), (1, Ok(answer)));
        message.reason = 99;
        let of_later_version = Answer::Refused(Refused::Unavailable { because: "n1 is full".into() });
        assert_eq!(decode_answer(message.encode_to_vec().into()), Ok(of_later_version));
    }

    #[test]
    fn requests_read_back_as_they_were_sent_wherever_the_stream_is_cut() {
        let mut stream = BytesMut::new();
        for request in sent() {
            encode_request(request, &mut stream);
        }
        for cut in 0..=stream.len() {
            let mut reader = RequestReader::new(64);
            let mut found = Vec::new();
            let mut buffer = BytesMut::from(&stream[..cut]);
            while let Some(arrived) = reader.next(&mut buffer).unwrap() {
                found.push(arrived);
            }
            buffer.extend_from_slice(&stream[cut..]);
            while let Some(arrived) = reader.next(&mut buffer).unwrap() {
                found.push(arrived);
            }
            assert_eq!(found, sent().map(Arrived::Request).collect::<Vec<_>>());
        }
    }

    #[test]
    fn responses_read_back_as_they_were_sent() {
        let mut stream = BytesMut::new();
        for response in responses() {
            encode_response(response, &mut stream);
        }
        for expected in responses() {
            assert_eq!(split_response(&mut stream), Ok(Some(expected)));
        }
        assert_eq!(split_response(&mut stream), Ok(None));
    }

    #[test]
    fn a_status_reads_back_and_a_problem_without_a_known_code_keeps_its_text() {
        let problem = Problem::new(Code::CopiedDirectory, Severity::Warning, Some("n2"), "it is so", "do this");
        let status = NodeStatus { problems: vec![problem.clone()], ..status() };
        let mut message: status::StatusMessage = status.clone().to_message();
        assert_eq!(NodeStatus::from_message(message.clone()), Ok(status));
        "E1999".clone_into(&mut message.facts.as_mut().unwrap().problems[0].code);
        let unknown = Problem { code: Code::UnknownProblem, message: "E1999: it is so".to_owned(), ..problem };
        assert_eq!(NodeStatus::from_message(message).unwrap().problems, [unknown]);
    }

    /// Programs of other versions read these bytes. A test that reads back what it has written itself would not notice a
    /// field with another number.
    #[test]
    fn the_fields_of_a_status_keep_their_numbers() {
        let answer = Answer::Status(Box::new(status()));
        let mut sent = BytesMut::new();
        encode_response(Response { id: 1, answer }, &mut sent);
        let expected = [
            "cf010000010000000000000022c4030a0464656d6f120230371a026e3220022a066c656164657230033801400c480b50",
            "095804600d680e700f7a18080112026e311a03683a312205766f746572280030053801800101880110920103312e309a",
            "010173a2010164aa01016cb101000000000000e03fb80100c2010432303237ca010808e8071203616263d00112d80101",
            "e00113e80111f201070a020103120103f80108820204323032368802019002ea039a0203683a32a00214a80215b00201",
            "ba020432303238c2020530613a3162ca020430613162d202f90112040a02010212030a01011a04080110011a04080210",
            "022201022800321908a0c21e10d086031801200128808040308080603880808020380740024a0e3132372e302e302e31",
            "3a3233373952130a070a0201031201031050180520a09c01281458016212080110071a0c69742068617320656e646564",
            "6a2d0a0f2f6d6e742f73686172652f726166741001180720012809320a697420697320676f6e65380040034802500172",
            "0908071080f8b5eeb2337881f8b5eeb23382010c30313233343536373839616288010192011030313233343536373839",
            "6162636465669801e807a201051809220102b80101c0020192030818092a0408031005",
        ];
        assert_eq!(sent.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), expected.concat());
    }

    #[test]
    fn a_request_that_is_too_long_is_refused_and_skipped_without_being_stored() {
        let limit = request_bytes_max(64);
        let long = Request { id: 77, ask: RequestBody::Write(vec![1; limit as usize + 1].into()) };
        let after = Request { id: 78, ask: RequestBody::Status };
        let mut stream = BytesMut::new();
        encode_request(long, &mut stream);
        encode_request(after.clone(), &mut stream);
        let mut reader = RequestReader::new(64);
        let mut buffer = BytesMut::new();
        let mut found = Vec::new();
        let mut stored_max = 0;
        for piece in stream.chunks(1_000) {
            buffer.extend_from_slice(piece);
            while let Some(arrived) = reader.next(&mut buffer).unwrap() {
                found.push(arrived);
            }
            stored_max = stored_max.max(buffer.len());
        }
        assert!(stored_max < 100, "{stored_max} bytes were stored");
        let [Arrived::Refused { id: 77, because: Refused::ValueTooLarge { size_bytes, limit_bytes: 64 } }, second] =
            &found[..]
        else {
            panic!("{found:?}");
        };
        assert!(*size_bytes > limit);
        assert_eq!(second, &Arrived::Request(after));
    }

    #[test]
    fn a_request_of_a_later_version_is_refused_by_id() {
        let mut stream = BytesMut::new();
        // Field 99, length-delimited, empty: an ask that this version does not know.
        append_frame(&mut stream, |out| {
            out.put_u64_le(5);
            out.put_slice(&[0x9a, 0x06, 0x00]);
        });
        let arrived = RequestReader::new(64).next(&mut stream).unwrap();
        assert!(matches!(arrived, Some(Arrived::Refused { id: 5, because: Refused::Invalid { .. } })), "{arrived:?}");
    }

    #[test]
    fn impossible_lengths_close_the_stream() {
        let mut short = BytesMut::from(&7u32.to_le_bytes()[..]);
        assert_eq!(RequestReader::new(64).next(&mut short), Err(FrameError::TooShort { length_bytes: 7 }));
        let mut long = BytesMut::from(&u32::MAX.to_le_bytes()[..]);
        assert!(matches!(RequestReader::new(64).next(&mut long), Err(FrameError::TooLong { .. })));
    }

    proptest! {
        #[test]
        fn garbage_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let mut framed = BytesMut::new();
            append_frame(&mut framed, |out| out.put_slice(&bytes));
            let _ = RequestReader::new(64).next(&mut framed);
            let mut raw = BytesMut::from(&bytes[..]);
            while let Ok(Some(_)) = RequestReader::new(64).next(&mut raw) {}
            let mut framed = BytesMut::new();
            append_frame(&mut framed, |out| out.put_slice(&bytes));
            let _ = split_response(&mut framed);
        }
    }
}
