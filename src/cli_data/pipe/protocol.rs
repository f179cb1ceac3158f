//! The lines of `raftctl pipe`, protocol 1: parses request lines, and formats answers.
//!
//! Pure: text in, values out. An unknown field is refused, never ignored, so that a misspelt condition cannot turn a
//! compare-and-set into a put.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_cli_shared::base::arguments::consistency;
use raftctl_client::{Cause, ClientError, DataReply, DataRequest, Done, LockOptions, NotDone};
use raftctl_diagnostic::Code;
use raftctl_kv::api::{Consistency, KeyChange, Keys};
use raftctl_kv::codec::text;
use raftctl_kv::codec::text::transaction::{self, ConditionText, StepText, TransactionText};
use raftctl_kv::codec::text::values::{ItemView, as_text, change_text, mark_base64};
use raftctl_kv::state_machine::{Command, Expect, Operation, Rejection, TransactionRejection};
use raftctl_raft::Index;
use serde::Serializer as _;
use serde::de::{Deserialize, Deserializer, Error as _, MapAccess, Visitor};
use serde_json::map::Entry;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

pub(crate) mod program;
pub(crate) mod store;

/// The beginning of a watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    Now,
    /// The changes from this revision on.
    From(Index),
    /// The existing keys, then all changes.
    Initial,
}

/// Maximum length of an id that is a string, in bytes.
const ID_BYTES_MAX: usize = 64;

/// All operations, as `hello` lists them.
pub(crate) const OPERATIONS: [&str; 21] = [
    "put", "get", "delete", "append", "incr", "cas", "lease", "txn", "scan", "watch", "grant", "renew", "revoke",
    "leases", "lock", "holder", "call", "status", "hello", "cancel", "ping",
];

/// Fields that are kept as text: the lists of a transaction, so that a repeated field in them is noticed, and the
/// request of a call, so that the program gets it unchanged.
const TEXTS: [&str; 4] = ["if", "then", "else", "request"];

/// Fields that an operation takes in one of its forms only.
const ALTERNATIVES: [(&str, &[&str]); 4] = [
    ("put", &["ttl_ms"]),
    ("delete", &["prefix", "from", "to"]),
    ("scan", &["from", "to"]),
    ("call", &["consistency", "at_least"]),
];

/// A valid line.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Line {
    pub id: Value,
    /// The id as JSON text; none if it is null.
    pub id_text: Option<String>,
    pub timeout: Option<Duration>,
    pub request: PipeRequest,
    /// Whether keys and values are base64 in this request and its answer.
    pub base64: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum PipeRequest {
    /// A read or a write.
    Data {
        request: DataRequest,
        /// Whether the answer shows keys without a field for their values.
        hides_values: bool,
    },
    Watch {
        keys: Keys,
        start: Start,
        previous: bool,
    },
    /// A lock that is held until it is cancelled.
    Lock(LockOptions),
    Status,
    Hello,
    Ping,
    Cancel {
        target: Value,
    },
}

impl From<DataRequest> for PipeRequest {
    fn from(request: DataRequest) -> PipeRequest {
        PipeRequest::Data { request, hides_values: false }
    }
}

/// Why a line was refused.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Refused {
    pub id: Value,
    pub message: String,
}

fn in_line(error: &serde_json::Error) -> String {
    text::plain_words_in_line(&error.to_string())
}

/// Reads one line.
///
/// # Errors
/// The fault of the line, and its id if that could be read.
pub(crate) fn parse(text: &[u8]) -> Result<Line, Refused> {
    let no_id = |message: String| Refused { id: Value::Null, message };
    let Request { mut fields, texts, duplicate, id_text } = serde_json::from_slice(text).map_err(|error| {
        no_id(match serde_json::from_slice::<&RawValue>(text) {
            Ok(whole) if !whole.get().starts_with('{') => "a request must be a JSON object".to_owned(),
            whole => format!("invalid JSON: {}", in_line(&whole.err().unwrap_or(error))),
        })
    })?;
    let id = fields.remove("id").unwrap_or(Value::Null);
    match &id {
        Value::Null | Value::Number(_) => {}
        Value::String(text) if text.len() <= ID_BYTES_MAX => {}
        _ => {
            let message = format!("an id must be a number or a string of at most {ID_BYTES_MAX} bytes");
            return Err(Refused { id: Value::Null, message });
        }
    }
    // An id that is a number is returned unchanged or refused: a rounded one could answer another request.
    let shown = id.to_string();
    if id.is_number() && id_text.is_some_and(|typed| shown != typed) {
        let message = "this number cannot be returned exactly; use a string as the id".to_owned();
        return Err(Refused { id: Value::Null, message });
    }
    if let Some(name) = duplicate {
        return Err(Refused { id, message: format!("duplicate field `{name}`") });
    }
    let mut reader = Fields { fields, texts, base64: false };
    match reader.line(&id) {
        Ok(line) => Ok(Line { id_text: (!id.is_null()).then_some(shown), ..line }),
        Err(message) => Err(Refused { id, message }),
    }
}

/// The fields of a request, with details that a map would lose.
struct Request<'de> {
    fields: Map<String, Value>,
    /// The fields in `TEXTS`.
    texts: BTreeMap<String, Box<RawValue>>,
    /// A field that occurs twice.
    duplicate: Option<String>,
    /// The id as the user typed it.
    id_text: Option<&'de str>,
}

impl<'de> Deserialize<'de> for Request<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Request<'de>, D::Error> {
        deserializer.deserialize_map(RequestVisitor)
    }
}

struct RequestVisitor;

impl<'de> Visitor<'de> for RequestVisitor {
    type Value = Request<'de>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Request<'de>, A::Error> {
        let mut request = Request { fields: Map::new(), texts: BTreeMap::new(), duplicate: None, id_text: None };
        while let Some(name) = access.next_key::<String>()? {
            if TEXTS.contains(&name.as_str()) {
                if request.texts.insert(name.clone(), access.next_value()?).is_some() {
                    request.duplicate = Some(name);
                }
                continue;
            }
            let value = if name == "id" {
                let raw: &RawValue = access.next_value()?;
                request.id_text = Some(raw.get());
                serde_json::from_str(raw.get()).map_err(A::Error::custom)?
            } else {
                access.next_value()?
            };
            match request.fields.entry(name) {
                Entry::Vacant(place) => drop(place.insert(value)),
                Entry::Occupied(there) => request.duplicate = Some(there.key().clone()),
            }
        }
        Ok(request)
    }
}

struct Fields {
    fields: Map<String, Value>,
    texts: BTreeMap<String, Box<RawValue>>,
    base64: bool,
}

impl Fields {
    fn line(&mut self, id: &Value) -> Result<Line, String> {
        let Some(op) = self.text_field("op")? else { return Err("`op` is missing".to_owned()) };
        self.base64 = self.flag("base64")?;
        let timeout = self.number("timeout_ms")?.map(Duration::from_millis);
        let request = self.request(&op)?;
        if let Some(name) = self.fields.keys().chain(self.texts.keys()).next() {
            let is_known = ALTERNATIVES.iter().any(|(of, names)| *of == op && names.contains(&name.as_str()));
            return Err(match is_known {
                true => format!("`{name}` does not go with the other fields of this {op}"),
                false => format!("`{name}` is not a field of {op}"),
            });
        }
        if let PipeRequest::Data { request, .. } = &request {
            request.check()?;
        }
        Ok(Line { id: id.clone(), id_text: None, timeout, request, base64: self.base64 })
    }

    fn request(&mut self, op: &str) -> Result<PipeRequest, String> {
        Ok(match op {
            "put" => self.put()?,
            "delete" => self.delete()?,
            "append" => self.write(|fields| Ok(Operation::Append { value: fields.bytes("value")? }))?,
            "incr" => self.write(|fields| Ok(Operation::Incr { by: fields.signed("by")?.unwrap_or(1) }))?,
            "cas" => self.leased(Fields::cas)?,
            "lease" => self.lease()?,
            "txn" => self.transaction()?,
            "watch" => self.watch()?,
            "grant" => self.grant()?,
            "renew" => self.renew()?,
            "revoke" => self.revoke()?,
            "leases" => self.leases()?,
            "lock" => self.lock()?,
            "holder" => self.holder()?,
            "call" => self.call()?,
            "get" => {
                if let Some(request) = self.old_value()? {
                    return Ok(request);
                }
                let request = DataRequest::get(self.bytes("key")?);
                self.read(request)?.into()
            }
            "scan" => {
                if let Some(request) = self.range()? {
                    return Ok(request);
                }
                let request = self.scan()?;
                self.read(request)?.into()
            }
            "status" => PipeRequest::Status,
            "hello" => PipeRequest::Hello,
            "ping" => PipeRequest::Ping,
            "cancel" => PipeRequest::Cancel { target: self.fields.remove("target").ok_or("`target` is missing")? },
            op => return Err(format!("unknown op {op}; use one of: {}", OPERATIONS.join(" "))),
        })
    }

    fn write(
        &mut self,
        operation: impl FnOnce(&mut Fields) -> Result<Operation, String>,
    ) -> Result<PipeRequest, String> {
        let key = self.bytes("key")?;
        Ok(DataRequest::write(Command { key, operation: operation(self)? }).into())
    }

    /// A write of a key with an optional lease.
    fn leased(
        &mut self,
        operation: impl FnOnce(&mut Fields) -> Result<Operation, String>,
    ) -> Result<PipeRequest, String> {
        let command = Command { key: self.bytes("key")?, operation: operation(self)? };
        let request = match self.number("ttl_ms")? {
            None => DataRequest::write(command),
            Some(ttl_ms) => DataRequest::write_with_ttl(command, ttl_ms),
        };
        Ok(request.into())
    }

    /// `"revision"`: the lease changes only if the key was last changed at this revision.
    fn lease(&mut self) -> Result<PipeRequest, String> {
        let key = self.bytes("key")?;
        let ttl_ms = self.number("ttl_ms")?.ok_or("`ttl_ms` is missing")?;
        let request = match self.number("revision")? {
            None => DataRequest::write(Command { key, operation: Operation::Lease { ttl_ms } }),
            Some(revision) => DataRequest::keep_alive(key, revision, ttl_ms),
        };
        Ok(request.into())
    }

    fn transaction(&mut self) -> Result<PipeRequest, String> {
        let text = TransactionText {
            conditions: self.list::<ConditionText>("if")?,
            then: self.list::<StepText>("then")?,
            otherwise: self.list::<StepText>("else")?,
        };
        Ok(DataRequest::transaction(
            text.read(self.base64).and_then(raftctl_cli_shared::text::transaction_text::refuse_zero)?,
        )
        .into())
    }

    fn list<T: for<'de> Deserialize<'de>>(&mut self, name: &str) -> Result<Vec<T>, String> {
        let Some(raw) = self.texts.remove(name) else { return Ok(Vec::new()) };
        serde_json::from_str(raw.get()).map_err(|error| format!("`{name}`: {}", in_line(&error)))
    }

    fn watch(&mut self) -> Result<PipeRequest, String> {
        let keys = match (self.optional_bytes("key")?, self.optional_bytes("prefix")?) {
            (Some(key), None) => Keys::One(key),
            (None, Some(prefix)) => Keys::Prefix(prefix),
            _ => return Err("watch needs either `key` or `prefix`".to_owned()),
        };
        let start = match (self.number("from")?, self.flag("initial")?) {
            (None, false) => Start::Now,
            (None, true) => Start::Initial,
            (Some(from), false) => Start::From(Index(from)),
            (Some(_), true) => {
                return Err("watch takes either `from` or `initial`, not both".to_owned());
            }
        };
        Ok(PipeRequest::Watch { keys, start, previous: self.flag("prev")? })
    }

    /// With `"expect": null` the key must be absent. Without `expect`, `expect_revision` is required.
    fn cas(&mut self) -> Result<Operation, String> {
        let expect = match (self.fields.remove("expect"), self.number("expect_revision")?) {
            (Some(Value::Null), None) => Expect::Absent,
            (Some(Value::String(text)), None) => Expect::Value(self.decode("expect", text)?),
            (None, Some(revision)) => Expect::Revision(revision),
            _ => {
                return Err("cas needs either `expect` (a string, or null for absent) or `expect_revision`".to_owned());
            }
        };
        Ok(Operation::Cas { expect, value: self.bytes("value")? })
    }

    fn scan(&mut self) -> Result<DataRequest, String> {
        let prefix = self.optional_bytes("prefix")?.unwrap_or_default();
        let after = self.optional_bytes("after")?;
        let limit = self.number("limit")?.unwrap_or(0);
        let limit = u32::try_from(limit).map_err(|_| "`limit` is too large".to_owned())?;
        Ok(DataRequest::page(prefix, after, limit, self.flag("keys_only")?))
    }

    /// Adds the consistency and the minimum revision to a read.
    fn read(&mut self, request: DataRequest) -> Result<DataRequest, String> {
        let consistency = match self.text_field("consistency")? {
            None => Consistency::Linearizable,
            Some(word) => consistency(&word)
                .map_err(|_| format!("unknown consistency `{word}`; use linearizable, lease or stale"))?,
        };
        Ok(request.reading(consistency, Index(self.number("at_least")?.unwrap_or(0))))
    }

    fn bytes(&mut self, name: &str) -> Result<Vec<u8>, String> {
        self.optional_bytes(name)?.ok_or_else(|| format!("`{name}` is missing"))
    }

    fn optional_bytes(&mut self, name: &str) -> Result<Option<Vec<u8>>, String> {
        let text = self.text_field(name)?;
        text.map(|text| self.decode(name, text)).transpose()
    }

    fn decode(&self, name: &str, text: String) -> Result<Vec<u8>, String> {
        if !self.base64 {
            return Ok(text.into_bytes());
        }
        STANDARD.decode(text).map_err(|error| format!("`{name}` is not valid base64: {error}"))
    }

    fn text_field(&mut self, name: &str) -> Result<Option<String>, String> {
        match self.fields.remove(name) {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(text)),
            Some(_) => Err(format!("`{name}` must be a string")),
        }
    }

    fn flag(&mut self, name: &str) -> Result<bool, String> {
        match self.fields.remove(name) {
            None => Ok(false),
            Some(Value::Bool(flag)) => Ok(flag),
            Some(_) => Err(format!("`{name}` must be true or false")),
        }
    }

    fn number(&mut self, name: &str) -> Result<Option<u64>, String> {
        let wrong = || format!("`{name}` must be a non-negative integer");
        self.fields.remove(name).map(|value| value.as_u64().ok_or_else(wrong)).transpose()
    }

    fn signed(&mut self, name: &str) -> Result<Option<i64>, String> {
        let wrong = || format!("`{name}` must be a 64-bit integer");
        self.fields.remove(name).map(|value| value.as_i64().ok_or_else(wrong)).transpose()
    }
}

/// An answer with an error; `code` is that of `raftctl explain`.
pub(crate) fn refusal(id: &Value, error: &str, code: Code, message: &str, retry: bool) -> Value {
    json!({"id": id, "ok": false, "error": error, "code": code, "message": message, "retry": retry})
}

/// The answer to an invalid line.
pub(crate) fn invalid(refused: &Refused, line: u64) -> Value {
    let mut answer = refusal(&refused.id, "invalid", Code::InvalidRequest, &refused.message, false);
    answer["line"] = json!(line);
    answer
}

/// The answer to a request that failed.
pub(crate) fn failed(id: &Value, error: &ClientError) -> Value {
    let message = error.to_string();
    match error {
        ClientError::Unavailable(Cause::DiskFull { .. }) => {
            refusal(id, "unavailable", Code::LeaderDiskFull, &message, true)
        }
        ClientError::Unavailable(_) if error.lacks_memory() => {
            refusal(id, "unavailable", Code::MemoryFull, &message, true)
        }
        ClientError::Unavailable(_) => refusal(id, "unavailable", Code::NoEffect, &message, true),
        ClientError::Unknown(_) => refusal(id, "unknown", Code::OutcomeUnknown, &message, false),
        ClientError::SessionExpired => refusal(id, "session_expired", Code::SessionExpired, &message, true),
        ClientError::Denied(_) => refusal(id, "denied", Code::CertificateRefused, &message, false),
        ClientError::KeyTooLarge { .. } | ClientError::ValueTooLarge { .. } => {
            refusal(id, "too_large", Code::TooLarge, &message, false)
        }
        ClientError::Compacted { oldest } => {
            let mut answer = refusal(id, "compacted", Code::Compacted, &message, false);
            answer["oldest"] = json!(oldest);
            answer
        }
        ClientError::Forbidden { .. } => refusal(id, "denied", Code::PermissionDenied, &message, false),
        ClientError::Unchanged { .. } | ClientError::Invalid { .. } => {
            refusal(id, "invalid", Code::InvalidRequest, &message, false)
        }
    }
}

/// One event of a watch.
pub(crate) fn event(id: &Value, change: &KeyChange, base64: bool) -> Value {
    let mut event = change_text(change, base64);
    event["id"] = id.clone();
    event
}

/// The error for an interrupted request.
pub(crate) fn interrupted(is_write: bool) -> ClientError {
    match is_write {
        true => ClientError::Unknown(Cause::Stopped),
        false => ClientError::Unavailable(Cause::Stopped),
    }
}

/// The fields of an answer. Building a JSON object for them would take a sixth of the time of a request.
type AnswerFields = Vec<(&'static str, Value)>;

/// The answer to a read or a write, except for calls of the program.
pub(crate) fn served(id: Value, reply: DataReply, base64: bool, hides_values: bool) -> String {
    let mut fields = AnswerFields::with_capacity(12);
    match reply.result.map(|done| add_result(&mut fields, done, base64, hides_values)) {
        Ok(Some(())) => {}
        Ok(None) => return unexpected(&id).to_string(),
        Err(why) => return not_done(&id, reply.at, why, base64).to_string(),
    }
    if let Some(term) = reply.term {
        fields.extend([("revision", reply.at.0.into()), ("term", term.0.into())]);
    }
    fields.extend([("at", reply.at.0.into()), ("id", id), ("node", reply.node.into()), ("ok", true.into())]);
    fields.sort_by_key(|(name, _)| *name);
    let mut line = Vec::with_capacity(128);
    let pairs = fields.iter().map(|(name, value)| (name, value));
    serde_json::Serializer::new(&mut line).collect_map(pairs).expect("answers are plain data");
    String::from_utf8(line).expect("JSON is UTF-8")
}

/// None if no request of a pipe has such a result.
fn add_result(fields: &mut AnswerFields, done: Done, base64: bool, hides_values: bool) -> Option<()> {
    match done {
        Done::Written | Done::LeaseRevoked => {}
        Done::Deleted { found } | Done::Leased { found } => fields.push(("found", found.into())),
        Done::RangeDeleted { count } => fields.push(("deleted", count.into())),
        Done::Incremented { value } => fields.push(("value", value.to_string().into())),
        Done::Transaction(transaction) => {
            let results = transaction::results(&transaction, base64);
            fields.extend([("branch", transaction.branch.word().into()), ("results", json!(results))]);
        }
        Done::Value(None) | Done::LockHolder(None) => fields.push(("found", false.into())),
        Done::Value(Some(item)) => {
            fields.extend([
                ("found", true.into()),
                ("revision", item.revision.0.into()),
                ("version", item.version.into()),
            ]);
            add_texts(fields, ["value"], [&item.value], base64);
        }
        Done::Items { items, more, count } => {
            let views: Vec<ItemView> = items.iter().map(|item| ItemView::of(item, !hides_values, base64)).collect();
            fields.extend([("items", json!(views)), ("more", more.into())]);
            fields.extend(count.map(|count| ("count", count.into())));
        }
        done => return store::add_result(fields, done, base64),
    }
    Some(())
}

fn add_texts<const N: usize>(fields: &mut AnswerFields, names: [&'static str; N], bytes: [&[u8]; N], base64: bool) {
    let (texts, base64) = as_text(&bytes, base64);
    fields.extend(names.into_iter().zip(texts.into_iter().map(Value::from)));
    fields.extend(base64.then_some(("base64", Value::Bool(true))));
}

/// The answer to a read or a write that had no effect.
fn not_done(id: &Value, at: Index, why: NotDone, base64: bool) -> Value {
    match why {
        NotDone::ConditionFailed { current } => {
            let mut answer = refusal(id, "condition", Code::ConditionFailed, "the condition does not hold", false);
            answer["found"] = json!(current.is_some());
            answer["at"] = json!(at.0);
            if let Some(current) = current {
                let (mut texts, base64) = as_text(&[&current.value], base64);
                answer["value"] = json!(texts.pop());
                answer["revision"] = json!(current.revision);
                answer["version"] = json!(current.version);
                mark_base64(&mut answer, base64);
            }
            answer
        }
        NotDone::Rejected { because } => rejected(id, because),
        NotDone::TransactionRejected(TransactionRejection { branch, step, because }) => {
            let mut answer = rejected(id, because);
            answer["branch"] = json!(branch.word());
            answer["step"] = json!(step);
            answer
        }
        NotDone::Store(error) => store::refused(id, error),
    }
}

/// The answer for a reply that only a node of another version could send.
fn unexpected(id: &Value) -> Value {
    refusal(id, "invalid", Code::InvalidRequest, "the node sent an unexpected response", false)
}

fn rejected(id: &Value, because: Rejection) -> Value {
    match because {
        Rejection::NotANumber => refusal(id, "invalid", Code::Inapplicable, "the value is not a decimal number", false),
        Rejection::Overflow => refusal(id, "invalid", Code::Inapplicable, "the result would not fit in 64 bits", false),
        Rejection::ValueTooLarge { size_bytes, limit_bytes } => {
            let message = format!("the value would have {size_bytes} bytes; the maximum is {limit_bytes}");
            refusal(id, "too_large", Code::Inapplicable, &message, false)
        }
        Rejection::ResultTooLarge { limit_bytes } => {
            let message = format!("the values read would have more than {limit_bytes} bytes in total");
            refusal(id, "too_large", Code::Inapplicable, &message, false)
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{KeyRange, LeaseId, RangeQuery};

    use super::*;

    fn wrong(text: &str) -> String {
        parse(text.as_bytes()).unwrap_err().message
    }

    #[test]
    fn requests_are_read_as_the_protocol_says() {
        let put = parse(br#"{"id":1,"op":"put","key":"k","value":"v","timeout_ms":50}"#).unwrap();
        assert_eq!((put.id, put.timeout), (json!(1), Some(Duration::from_millis(50))));
        let command = Command { key: b"k".to_vec(), operation: Operation::Put { value: b"v".to_vec() } };
        assert_eq!(put.request, DataRequest::write(command).into());
        let cas = parse(br#"{"op":"cas","key":"k","expect":null,"value":"w"}"#).unwrap();
        let operation = Operation::Cas { expect: Expect::Absent, value: b"w".to_vec() };
        let write = DataRequest::write(Command { key: b"k".to_vec(), operation });
        assert_eq!((cas.id, cas.request), (Value::Null, write.into()));
        let binary = parse(br#"{"id":"x","op":"get","key":"/w==","base64":true,"consistency":"stale"}"#).unwrap();
        let read = DataRequest::get(vec![0xff]).reading(Consistency::Stale, Index(0));
        assert_eq!((binary.request, binary.base64), (read.into(), true));
    }

    #[test]
    fn ranges_name_the_keys_that_the_user_means() {
        let request = |text: &str| parse(text.as_bytes()).unwrap().request;
        let range = |keys| RangeQuery::new(keys);
        let mut counted = range(KeyRange::new([], [0]));
        counted.count_only = true;
        for (text, expected) in [
            (r#"{"op":"delete","prefix":"a"}"#, DataRequest::delete_range(KeyRange::prefix("a"))),
            (r#"{"op":"delete","from":""}"#, DataRequest::delete_range(KeyRange::new([0], [0]))),
            (r#"{"op":"scan","from":"a","to":"b"}"#, DataRequest::range(range(KeyRange::new("a", "b")), 0)),
            // The empty key counts.
            (r#"{"op":"scan","count_only":true}"#, DataRequest::range(counted, 0)),
            (r#"{"op":"get","key":"a","at":7}"#, DataRequest::get_at(b"a".to_vec(), 7)),
            (
                r#"{"op":"scan","from":"a","to":"c","after":"b"}"#,
                DataRequest::range(range(KeyRange::new("b\0", "c")), 0),
            ),
            (r#"{"op":"scan","after":"a"}"#, DataRequest::page(Vec::new(), Some(b"a".to_vec()), 0, false)),
        ] {
            assert_eq!(request(text), expected.into(), "{text}");
        }
        assert!(wrong(r#"{"op":"delete","prefix":""}"#).contains("every key"));
        assert_eq!(wrong(r#"{"op":"delete"}"#), "delete needs `key`, `prefix` or `from`");
        assert_eq!(
            wrong(r#"{"op":"scan","sort":"value","after":"a"}"#),
            "`after` needs the order of the keys; use `skip` with this `sort`"
        );
        assert!(wrong(r#"{"op":"scan","sort":"size"}"#).starts_with("`sort` must be one of"));
        assert!(wrong(r#"{"op":"put","key":"a","value":"b","lease":"x"}"#).starts_with("`lease` must be"));
        assert_eq!(
            wrong(r#"{"op":"put","key":"a","value":"b","lease":"7","ttl_ms":1}"#),
            "`ttl_ms` does not go with the other fields of this put"
        );
        assert_eq!(wrong(r#"{"op":"lock","name":"a","ttl_ms":1}"#), "`ttl_ms` must be at least 2000");
        let put = parse(br#"{"op":"put","key":"a","value":"b","lease":"2a"}"#).unwrap().request;
        assert_eq!(put, DataRequest::put_with_lease(b"a".to_vec(), b"b".to_vec(), LeaseId(42)).into());
    }

    #[test]
    fn errors_in_requests_are_named() {
        assert!(wrong("{").starts_with("invalid JSON"));
        assert_eq!(wrong("[]"), "a request must be a JSON object");
        assert_eq!(wrong(r#"{"id":1}"#), "`op` is missing");
        assert!(wrong(r#"{"op":"jump"}"#).starts_with("unknown op jump"));
        assert_eq!(wrong(r#"{"op":"put","key":"k","value":"v","then":[]}"#), "`then` is not a field of put");
        assert_eq!(wrong(r#"{"op":"txn","then":[],"then":[]}"#), "duplicate field `then`");
        let duplicate = wrong(r#"{"op":"txn","then":[{"op":"put","key":"k","key":"l","value":"v"}]}"#);
        assert!(duplicate.starts_with("`then`: duplicate field `key`"), "{duplicate}");
        assert_eq!(wrong(r#"{"op":"watch"}"#), "watch needs either `key` or `prefix`");
        assert!(
            wrong(r#"{"op":"watch","key":"k","from":1,"initial":true}"#).starts_with("watch takes either `from` or")
        );
        assert_eq!(wrong(r#"{"op":"lease","key":"k"}"#), "`ttl_ms` is missing");
        assert_eq!(wrong(r#"{"op":"put","key":"k"}"#), "`value` is missing");
        assert_eq!(wrong(r#"{"op":"put","key":"k","value":"v","ttl":1}"#), "`ttl` is not a field of put");
        assert_eq!(wrong(r#"{"op":"put","key":1,"value":"v"}"#), "`key` must be a string");
        let none = "unknown consistency `strong`; use linearizable, lease or stale";
        assert_eq!(wrong(r#"{"op":"get","key":"k","consistency":"strong"}"#), none);
        assert!(wrong(r#"{"op":"cas","key":"k","value":"v"}"#).starts_with("cas needs either"));
        assert!(wrong(r#"{"op":"get","key":"!","base64":true}"#).starts_with("`key` is not valid base64"));
        assert!(wrong(r#"{"id":[1],"op":"get","key":"k"}"#).starts_with("an id must be"));
        assert_eq!(wrong(r#"{"op":"put","key":"a","key":"b","value":"v"}"#), "duplicate field `key`");
        assert!(wrong(r#"{"id":123456789012345678901234567890,"op":"ping"}"#).starts_with("this number cannot"));
        assert_eq!(parse(br#"{"id":18446744073709551615,"op":"ping"}"#).unwrap().id, json!(u64::MAX));
        let refused = parse(br#"{"id":"mine","op":"jump"}"#).unwrap_err();
        assert_eq!(invalid(&refused, 17)["id"], json!("mine"));
        assert_eq!(invalid(&refused, 17)["line"], json!(17));
    }

    #[test]
    fn answers_say_what_is_safe_to_retry() {
        let id = json!(1);
        let unavailable = failed(&id, &ClientError::Unavailable(Cause::NoLeader));
        assert_eq!((&unavailable["error"], &unavailable["retry"]), (&json!("unavailable"), &json!(true)));
        let unknown = failed(&id, &ClientError::Unknown(Cause::Stopped));
        assert_eq!((&unknown["error"], &unknown["retry"]), (&json!("unknown"), &json!(false)));
        let expired = failed(&id, &ClientError::SessionExpired);
        assert_eq!((&expired["error"], &expired["retry"]), (&json!("session_expired"), &json!(true)));
        let large = failed(&id, &ClientError::ValueTooLarge { size_bytes: 2, limit_bytes: 1 });
        assert_eq!(large["error"], json!("too_large"));
    }

    #[test]
    fn a_ttl_that_the_cluster_would_shorten_is_refused() {
        for line in [
            r#"{"op":"put","key":"k","value":"v","ttl_ms":TTL}"#,
            r#"{"op":"cas","key":"k","value":"v","expect":"u","ttl_ms":TTL}"#,
            r#"{"op":"lease","key":"k","ttl_ms":TTL}"#,
            r#"{"op":"lease","key":"k","ttl_ms":TTL,"revision":4}"#,
            r#"{"op":"txn","else":[{"op":"lease","key":"k","ttl_ms":TTL}]}"#,
        ] {
            let with = |ttl_ms: &str| parse(line.replace("TTL", ttl_ms).as_bytes());
            assert!(with("31622400000").is_ok(), "{line}");
            assert!(with("31622400001").is_err_and(|refused| refused.message.contains("366 days")), "{line}");
        }
    }
}
