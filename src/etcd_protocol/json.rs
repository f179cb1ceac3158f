//! The JSON form of the messages, as etcd defines it: names as in its protocol files, 64-bit numbers as strings, bytes
//! as base64, and enums by name. Fields with their default value are left out.
//!
//! The macros in `declare` describe the fields of each message. Messages are translated between JSON and protobuf, so
//! methods know only protobuf. Requests may also use camelCase names, and numbers in place of strings or enum names.
//! Unknown fields are ignored.

use base64::Engine as _;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use prost::encoding::{decode_varint, encode_varint};
use raftctl_kv::codec::text::json::in_one_line;
use serde_json::Value;

use crate::Failure;

const BASE64: GeneralPurpose = GeneralPurpose::new(&alphabet::STANDARD, PADDING);
const BASE64_OF_URLS: GeneralPurpose = GeneralPurpose::new(&alphabet::URL_SAFE, PADDING);
const PADDING: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);

/// The fields of a message.
pub struct Shape(&'static [Field]);

impl Shape {
    pub const fn new(fields: &'static [Field]) -> Shape {
        Shape(fields)
    }

    /// The fields as JSON has them: those of a protobuf `oneof` are fields of the message itself.
    fn fields(&self) -> impl Iterator<Item = &'static Field> {
        self.0.iter().flat_map(|field| match field.kind {
            Kind::OneOf(fields) => fields,
            _ => core::slice::from_ref(field),
        })
    }

    /// Names of the fields of a request. The name of a message precedes those of its fields, as in `a.b`; deeper ones
    /// are left out.
    pub fn names(&self) -> Vec<String> {
        let names = self.fields().flat_map(|field| {
            let inner: Vec<&Field> = match field.kind {
                Kind::Message(shape) => shape().fields().collect(),
                _ => Vec::new(),
            };
            match &inner[..] {
                [] => vec![field.name.to_owned()],
                inner => inner.iter().map(|one| format!("{}.{}", field.name, one.name)).collect(),
            }
        });
        names.collect()
    }
}

pub struct Field {
    number: u64,
    name: &'static str,
    kind: Kind,
    is_list: bool,
}

impl Field {
    pub const fn of<T: Form>(number: u64, name: &'static str) -> Field {
        Field { number, name, kind: T::KIND, is_list: T::IS_LIST }
    }
}

pub enum Kind {
    Signed,
    Unsigned,
    /// 32 bits: the only numbers that are also numbers in JSON.
    Short,
    Bool,
    Bytes,
    Text,
    Enum(&'static [&'static str]),
    Message(fn() -> &'static Shape),
    OneOf(&'static [Field]),
}

/// A message that can be converted to and from JSON.
pub trait Described {
    fn shape() -> &'static Shape;
}

/// The JSON form of a type.
pub trait Form {
    const KIND: Kind;
    const IS_LIST: bool = false;
}

macro_rules! forms {
    ($($kind:ident: $type:ty,)+) => {
        $(impl Form for $type {
            const KIND: Kind = Kind::$kind;
        })+
    };
}

forms! { Signed: i64, Unsigned: u64, Short: u32, Bool: bool, Bytes: Vec<u8>, Bytes: bytes::Bytes, Text: String, }

impl<T: Form> Form for Option<T> {
    const KIND: Kind = T::KIND;
}

impl<T: Form> Form for Vec<T> {
    const KIND: Kind = T::KIND;
    const IS_LIST: bool = true;
}

/// Converts JSON to a protobuf message.
///
/// # Errors
/// A value has the wrong type for its field.
pub fn to_message(shape: &Shape, json: &Value) -> Result<Vec<u8>, Failure> {
    let Value::Object(given) = json else { return Err(wrong("the message", "an object")) };
    let mut message = Vec::new();
    for (name, value) in given {
        let Some(field) = shape.fields().find(|field| is_same_name(field.name, name)) else { continue };
        let mut put = |value: &Value| put(field.number, &field.kind, name, value, &mut message);
        match value {
            Value::Array(list) if field.is_list => list.iter().try_for_each(put)?,
            value if field.is_list && !value.is_null() => return Err(wrong(name, "a list")),
            value => put(value)?,
        }
    }
    Ok(message)
}

/// Converts a message of this node to JSON, with the fields in the order of the shape; none when it does not have this
/// shape.
pub fn to_json(shape: &Shape, mut message: &[u8]) -> Option<String> {
    let fields: Vec<&Field> = shape.fields().collect();
    let mut contents = vec![String::new(); fields.len()];
    while !message.is_empty() {
        let key = decode_varint(&mut message).ok()?;
        let content = match key & 7 {
            0 => Content::Number(decode_varint(&mut message).ok()?),
            2 => {
                let length = usize::try_from(decode_varint(&mut message).ok()?).ok()?;
                let (bytes, rest) = message.split_at_checked(length)?;
                message = rest;
                Content::Bytes(bytes)
            }
            _ => return None,
        };
        let at = fields.iter().position(|field| field.number == key >> 3)?;
        let (value, written) = (value(&fields[at].kind, &content)?, &mut contents[at]);
        if fields[at].is_list {
            written.push(if written.is_empty() { '[' } else { ',' });
            written.push_str(&value);
        } else {
            *written = value;
        }
    }
    let mut json = String::from("{");
    for (field, content) in fields.iter().zip(&contents).filter(|(_, content)| !content.is_empty()) {
        let comma = if json.len() > 1 { "," } else { "" };
        let end = if field.is_list { "]" } else { "" };
        json.extend([comma, "\"", field.name, "\":", content, end]);
    }
    json.push('}');
    Some(in_one_line(json).into_owned())
}

enum Content<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// Compares names in either spelling: `rangeEnd` is `range_end`.
fn is_same_name(name: &str, given: &str) -> bool {
    let letters = |text: &str| {
        text.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_lowercase()).collect::<Vec<_>>()
    };
    name == given || letters(name) == letters(given)
}

fn put(number: u64, kind: &Kind, name: &str, value: &Value, out: &mut Vec<u8>) -> Result<(), Failure> {
    let mut put_number = |content: u64| {
        encode_varint(number << 3, out);
        encode_varint(content, out);
    };
    match kind {
        _ if value.is_null() => {}
        Kind::Signed => put_number(number_in(value).ok_or_else(|| wrong(name, "a number"))?),
        Kind::Unsigned | Kind::Short => put_number(number_in(value).ok_or_else(|| wrong(name, "a number"))?),
        Kind::Bool => put_number(value.as_bool().ok_or_else(|| wrong(name, "true or false"))?.into()),
        Kind::Enum(names) => {
            let named = value.as_str().and_then(|text| names.iter().position(|name| *name == text));
            let number = named.map(|at| at as u64).or_else(|| number_in(value));
            put_number(number.ok_or_else(|| wrong(name, &format!("one of {}", names.join(", "))))?);
        }
        Kind::Bytes => append_bytes(number, &bytes_in(value).ok_or_else(|| wrong(name, "base64"))?, out),
        Kind::Text => append_bytes(number, value.as_str().ok_or_else(|| wrong(name, "a text"))?.as_bytes(), out),
        Kind::Message(shape) => append_bytes(number, &to_message(shape(), value)?, out),
        Kind::OneOf(_) => unreachable!("`Shape::fields` replaces it by its fields"),
    }
    Ok(())
}

fn value(kind: &Kind, content: &Content<'_>) -> Option<String> {
    Some(match (kind, content) {
        (Kind::Signed, Content::Number(number)) => format!("\"{}\"", number.cast_signed()),
        (Kind::Unsigned, Content::Number(number)) => format!("\"{number}\""),
        (Kind::Short, Content::Number(number)) => number.to_string(),
        (Kind::Bool, Content::Number(number)) => (*number != 0).to_string(),
        (Kind::Enum(names), Content::Number(number)) => {
            let name = usize::try_from(*number).ok().and_then(|at| names.get(at));
            name.map_or_else(|| number.to_string(), |name| format!("\"{name}\""))
        }
        (Kind::Bytes, Content::Bytes(bytes)) => format!("\"{}\"", BASE64.encode(bytes)),
        (Kind::Text, Content::Bytes(bytes)) => Value::from(core::str::from_utf8(bytes).ok()?).to_string(),
        (Kind::Message(shape), Content::Bytes(bytes)) => to_json(shape(), bytes)?,
        _ => return None,
    })
}

fn number_in(value: &Value) -> Option<u64> {
    match value {
        Value::String(text) => text.parse().ok().or_else(|| text.parse().ok().map(i64::cast_unsigned)),
        value => value.as_u64().or_else(|| value.as_i64().map(i64::cast_unsigned)),
    }
}

fn bytes_in(value: &Value) -> Option<Vec<u8>> {
    let text = value.as_str()?;
    BASE64.decode(text).or_else(|_| BASE64_OF_URLS.decode(text)).ok()
}

fn append_bytes(number: u64, bytes: &[u8], out: &mut Vec<u8>) {
    encode_varint(number << 3 | 2, out);
    encode_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

fn wrong(name: &str, expected: &str) -> Failure {
    Failure::garbled(&format!("{name} must be {expected}"))
}

#[cfg(test)]
mod published_tests;

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use raftctl_kv::state_machine::{self as store, CompareTo, KeyRange, LeaseId, Put, Relation, Txn, TxnStep};
    use serde_json::json;

    use super::super::TxnQuery;
    use super::super::messages::{
        Empty, Event, EventType, HashKvResponse, KeyValue, Member, MemberListResponse, PutResponse, RangeRequest,
        ResponseHeader, ResponseOp, ResponseStep, SortOrder, SortTarget, TxnRequest, TxnResponse, WatchAsk,
        WatchCreateRequest, WatchRequest, WatchResponse,
    };
    use super::*;

    #[test]
    fn answers_have_etcds_names_in_its_order_and_no_defaults() {
        let header = Some(ResponseHeader { cluster_id: u64::MAX, member_id: 2, revision: -1, raft_term: 300 });
        let kv = KeyValue { key: b"\xfb\xff".to_vec(), mod_revision: 7, ..KeyValue::default() };
        let deleted = Event { r#type: EventType::Delete as i32, kv: Some(kv.clone()), prev_kv: None };
        let put = Event { r#type: EventType::Put as i32, kv: Some(kv), prev_kv: None };
        let response = WatchResponse { header, created: true, events: vec![deleted, put], ..WatchResponse::default() };
        let json =
            to_json(WatchResponse::shape(), &response.encode_to_vec()).expect("the message has the described fields");
        let header = r#"{"cluster_id":"18446744073709551615","member_id":"2","revision":"-1","raft_term":"300"}"#;
        let kv = r#"{"key":"+/8=","mod_revision":"7"}"#;
        let events = format!(r#"[{{"type":"DELETE","kv":{kv}}},{{"kv":{kv}}}]"#);
        assert_eq!(json, format!(r#"{{"header":{header},"created":true,"events":{events}}}"#));
        let member = Member { id: 1, client_urls: vec!["http://a".to_owned()], ..Member::default() };
        let listed = MemberListResponse { header: None, members: vec![member] };
        let json = to_json(MemberListResponse::shape(), &listed.encode_to_vec())
            .expect("the message has the described fields");
        assert_eq!(json, r#"{"members":[{"ID":"1","clientURLs":["http://a"]}]}"#);
        assert_eq!(to_json(Empty::shape(), &listed.encode_to_vec()), None);
    }

    #[test]
    fn numbers_of_32_bits_are_numbers_and_longer_ones_are_texts() {
        let response = HashKvResponse { header: None, hash: u32::MAX, compact_revision: 0, hash_revision: 300 };
        let json =
            to_json(HashKvResponse::shape(), &response.encode_to_vec()).expect("the message has the described fields");
        assert_eq!(json, r#"{"hash":4294967295,"hash_revision":"300"}"#);
    }

    #[test]
    fn a_request_may_use_any_of_the_spellings_that_json_allows() {
        let read = |json: Value| {
            let message = to_message(RangeRequest::shape(), &json);
            message.map(|message| RangeRequest::decode(&message[..]).expect("it is a message"))
        };
        let expected = RangeRequest {
            key: b"\xfb\xff".to_vec(),
            range_end: b"\0".to_vec(),
            limit: 300,
            revision: -1,
            sort_order: SortOrder::Descend as i32,
            sort_target: SortTarget::Mod as i32,
            serializable: true,
            ..RangeRequest::default()
        };
        for json in [
            json!({"key": "+/8=", "range_end": "AA==", "limit": "300", "revision": "-1", "sort_order": "DESCEND",
                "sort_target": "MOD", "serializable": true}),
            json!({"key": "-_8", "rangeEnd": "AA", "limit": 300, "revision": -1, "sortOrder": 2, "sort_target": 3,
                "serializable": true, "keys_only": null, "nobody": {"knows": ["this"]}}),
        ] {
            assert_eq!(read(json), Ok(expected.clone()));
        }
        for wrong in [
            json!([]),
            json!({"key": 5}),
            json!({"key": "***"}),
            json!({"limit": "five"}),
            json!({"limit": 1.5}),
            json!({"sort_order": "UP"}),
            json!({"serializable": "true"}),
        ] {
            assert!(read(wrong.clone()).is_err(), "{wrong}");
        }
        let json = json!({"create_request": {"key": "YQ==", "filters": ["NODELETE", 0]}});
        let message = to_message(WatchRequest::shape(), &json).expect("it is a request");
        let create = WatchCreateRequest { key: b"a".to_vec(), filters: vec![1, 0], ..WatchCreateRequest::default() };
        let request = WatchRequest::decode(&message[..]).expect("it is a message");
        assert_eq!(request, WatchRequest { ask: Some(WatchAsk::Create(create)) });
    }

    #[test]
    fn nested_transactions_are_converted() {
        let json = json!({
            "compare": [{"key": "YQ==", "result": "NOT_EQUAL", "target": "CREATE", "create_revision": "5"}],
            "success": [{"request_txn": {"success": [{"request_put": {"key": "YQ==", "lease": 7}}]}}],
        });
        let message = to_message(TxnRequest::shape(), &json).expect("it is a request");
        let request = TxnQuery::of(&TxnRequest::decode(&message[..]).expect("it is a message")).expect("it is allowed");
        let compare = store::Compare::new(KeyRange::one("a"), Relation::NotEqual, CompareTo::Created(5));
        let mut put = Put::new("a", "");
        put.lease = Some(LeaseId(7));
        let inner = Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new());
        assert_eq!(request.txn, Txn::new(vec![compare], vec![TxnStep::Txn(inner)], Vec::new()));
        let put = ResponseOp { response: Some(ResponseStep::Put(PutResponse::default())) };
        let inner = TxnResponse { succeeded: true, responses: vec![put], ..TxnResponse::default() };
        let inner = ResponseOp { response: Some(ResponseStep::Txn(inner)) };
        let answer = TxnResponse { responses: vec![inner], ..TxnResponse::default() };
        let json =
            to_json(TxnResponse::shape(), &answer.encode_to_vec()).expect("the message has the described fields");
        let inner = r#"{"succeeded":true,"responses":[{"response_put":{}}]}"#;
        assert_eq!(json, format!(r#"{{"responses":[{{"response_txn":{inner}}}]}}"#));
    }
}
