//! Reads JSON without holding the file in memory: one object of keys and values, a list of records, or JSON Lines.
//!
//! A string becomes its text. Any other value stays JSON, and its numbers keep every digit.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, BufRead, Read};
use std::sync::OnceLock;

use raftctl_cli_shared::text::export_format::{LEASE, TTL};
use raftctl_cluster::quoting::quoted;
use raftctl_kv::codec::text::plain_words;
use raftctl_kv::state_machine::LeaseId;
use serde::Deserializer as _;
use serde::de::{Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::not_data;
use super::rows::{
    Columns, Lines, NamedColumns, ROW_BYTES_MAX, ReadError, Reading, Row, Sink, exported_lease, ttl_in, without_mark,
};

/// Fields that `scan -o json` prints beside the key, the value and the lease.
const EXPORTED_FIELDS: [&str; 5] = ["schema", "revision", "created", "version", "base64"];

/// Names that show what kind of object a file has.
const KNOWN_NAMES: [&str; 7] = ["key", "value", "id", "_id", "schema", "header", "kvs"];

type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// How the rows are arranged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// One object, whose names are the keys.
    Map,
    /// One list of records.
    List,
    /// One record in each line.
    Lines,
    /// Records of several lines each, as `jq` prints them.
    Sequence,
}

/// What a file with only one object holds, if its names allow both readings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Single {
    Unknown,
    Map,
    Record,
}

#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    pub columns: NamedColumns<'a>,
    pub single: Single,
    /// The result of an earlier reading of the same text. Finding it takes a whole pass over a single object.
    pub shape: &'a OnceLock<Shape>,
    /// Whether the user has said that keys and values are base64.
    pub is_base64: bool,
}

impl Options<'_> {
    fn has_named_columns(&self) -> bool {
        self.columns.key.is_some() || self.columns.value.is_some()
    }
}

/// `open` returns the text from its beginning.
pub fn read<R: BufRead>(
    open: &dyn Fn() -> Result<R, ReadError>,
    options: Options<'_>,
    sink: &mut Sink<'_>,
) -> Result<Reading, ReadError> {
    let single = if options.has_named_columns() { Single::Record } else { options.single };
    let found = options.shape.get().copied().map_or_else(|| shape_of(open()?, single), Ok)?;
    let shape = *options.shape.get_or_init(|| found);
    let format = match shape {
        Shape::Map => "a JSON object of keys and values",
        Shape::List => "a JSON list",
        Shape::Lines | Shape::Sequence => "JSON Lines",
    };
    let place = Place::default();
    let mut rows =
        Rows { options, shape, sink, place: &place, reading: Reading::of(format), first: None, failure: None };
    if shape == Shape::Lines {
        rows.read_lines(open()?)?;
        return Ok(rows.reading);
    }
    let mut parser = serde_json::Deserializer::from_reader(Placed { text: open()?, place: &place });
    let parsed = if shape == Shape::Sequence {
        parser.into_iter::<Box<RawValue>>().try_for_each(|record| rows.add_parsed_record(&record?))
    } else {
        parser.deserialize_any(&mut rows).and_then(|()| parser.end())
    };
    match (rows.failure, parsed) {
        (Some(failure), _) => Err(failure),
        (None, Err(error)) => Err(syntax_error(error, 1, &place)),
        (None, Ok(())) => Ok(rows.reading),
    }
}

fn shape_of(text: impl BufRead, single: Single) -> Result<Shape, ReadError> {
    let place = Place::default();
    let mut placed = Placed { text, place: &place };
    // The text may begin with any amount of white space.
    #[expect(clippy::unbuffered_bytes, reason = "`Placed` reads from a buffer")]
    let first = (&mut placed).bytes().find(|byte| !byte.as_ref().is_ok_and(u8::is_ascii_whitespace)).transpose()?;
    let first_line = place.line();
    match first {
        Some(b'[') => return Ok(Shape::List),
        Some(b'{') => {}
        None => return Ok(Shape::Lines),
        Some(_) => return Err(ReadError::invalid(first_line, "expected a JSON object, or a list of objects")),
    }
    let mut parser = serde_json::Deserializer::from_reader((&b"{"[..]).chain(placed));
    let mut names = Vec::new();
    let parsed = parser.deserialize_map(KnownNames { place: &place, found: &mut names });
    let is_one_line = place.line() == first_line;
    let has = |name: &str| names.iter().any(|(found, _)| found == name);
    // With `Single::Record`, each row is checked with the columns that the user has named.
    if single != Single::Record || parsed.is_err() {
        let fields: Vec<_> = names.iter().map(|(name, text)| (name.as_str(), text.trim_matches('"'))).collect();
        not_data::refuse(first_line, &fields, NamedColumns::default())?;
    }
    // The list of keys may be longer than a row, and then the parser has stopped in it.
    if has("header") && has("kvs") {
        let filter = r#".kvs[] | {key, value: (.value // ""), lease, base64: true}"#.to_owned();
        return Err(ReadError::NeedsFilter { cause: "it is the output of `etcdctl get -w json`", filter });
    }
    let Members { name_count, has_etcd_header } = parsed.map_err(|error| syntax_error(error, first_line, &place))?;
    if has_etcd_header && single != Single::Map {
        let cause = "it is the output of `etcdctl get -w json`, and has no keys";
        return Err(ReadError::Unsupported { cause, fix: "check the key that etcdctl was given, and its --prefix" });
    }
    let is_pair = has("key") && has("value");
    let is_exported = has("schema") && has("key");
    let is_put = is_pair && names.iter().any(|(name, text)| name == "op" && text == "\"put\"");
    let is_record =
        single == Single::Record || is_exported || is_put || is_pair && name_count == 2 || parser.end().is_err();
    if !is_record && single == Single::Unknown && (is_pair || has("id") || has("_id")) {
        let cause = "the only object could be one row, or a key for each of its names".to_owned();
        let choices = [("one row", "--input-format jsonl"), ("a key for each name", "--input-format json")];
        let choices = choices.map(|(case, option)| (case, option.to_owned())).to_vec();
        return Err(ReadError::Ambiguous { line: first_line, cause, choices });
    }
    Ok(match (is_record, is_one_line) {
        (false, _) => Shape::Map,
        (true, true) => Shape::Lines,
        (true, false) => Shape::Sequence,
    })
}

/// `first_line` is the line of the file at which the parser began.
fn syntax_error(error: serde_json::Error, first_line: u64, place: &Place) -> ReadError {
    if place.is_row_too_long() {
        let cause = format!(
            "one value has more than {} MiB; if it is a list of rows, convert that to JSON Lines with `jq -c`",
            ROW_BYTES_MAX >> 20
        );
        return ReadError::invalid(place.line(), cause);
    }
    if error.is_io() {
        return ReadError::Unreadable(error.into());
    }
    let message = plain_words(&error.to_string());
    let problem = message.rsplit_once(" at line ").map_or(message.as_str(), |(problem, _)| problem);
    let problem = problem.replace("EOF while parsing", "the text ends inside");
    let problem = problem.replace("invalid unicode code point", "the text is not UTF-8; save it as UTF-8");
    let line = first_line + (error.line() as u64).saturating_sub(1);
    ReadError::invalid(line, format!("invalid JSON in column {}: {problem}", error.column()))
}

/// How far the parser has read.
#[derive(Default)]
struct Place {
    /// Line ends before the last byte. The parser reads one byte beyond a number, which may be a line end.
    line_ends: Cell<u64>,
    is_at_line_end: Cell<bool>,
    row_bytes: Cell<usize>,
}

impl Place {
    fn line(&self) -> u64 {
        self.line_ends.get() + 1
    }

    fn is_row_too_long(&self) -> bool {
        self.row_bytes.get() > ROW_BYTES_MAX
    }
}

/// Gives the parser one byte at a time, and keeps its place.
struct Placed<'a, R> {
    text: R,
    place: &'a Place,
}

impl<R: BufRead> Read for Placed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (Some(&byte), Some(slot)) = (self.text.fill_buf()?.first(), buffer.first_mut()) else { return Ok(0) };
        self.text.consume(1);
        *slot = byte;
        let place = self.place;
        if place.is_at_line_end.replace(byte == b'\n') {
            place.line_ends.set(place.line_ends.get() + 1);
        }
        place.row_bytes.set(place.row_bytes.get() + 1);
        if place.is_row_too_long() { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(1) }
    }
}

/// Finds the names in an object that show what kind of object it is, and counts all its names.
struct KnownNames<'a> {
    place: &'a Place,
    /// The names in lower case, each with its JSON. That is empty if the parser has stopped in it.
    found: &'a mut Vec<(String, String)>,
}

struct Members {
    name_count: u64,
    has_etcd_header: bool,
}

impl<'de> Visitor<'de> for KnownNames<'_> {
    type Value = Members;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let KnownNames { place, found } = self;
        let mut name_count = 0;
        let mut has_etcd_header = false;
        while let Some(name) = members.next_key::<String>()? {
            name_count += 1;
            let is = |other: &str| name.eq_ignore_ascii_case(other);
            let is_known = KNOWN_NAMES.into_iter().any(is) || not_data::is_telling(&name);
            if is_known && !found.iter().any(|(earlier, _)| is(earlier)) {
                let at = found.len();
                found.push((name.to_lowercase(), String::new()));
                let value = members.next_value::<Box<RawValue>>()?;
                if name == "header" {
                    let fields: Fields<'_> = serde_json::from_str(value.get()).unwrap_or_default();
                    has_etcd_header = fields.contains_key("cluster_id") && fields.contains_key("member_id");
                }
                value.get().clone_into(&mut found[at].1);
            } else {
                members.next_value::<IgnoredAny>()?;
            }
            place.row_bytes.set(0);
        }
        Ok(Members { name_count, has_etcd_header })
    }
}

/// Makes rows of what the parser finds.
struct Rows<'a, 'b> {
    options: Options<'a>,
    shape: Shape,
    sink: &'a mut Sink<'b>,
    place: &'a Place,
    reading: Reading,
    /// The line of the first record, and its names in order.
    first: Option<(u64, Vec<String>)>,
    /// Why the parser was stopped.
    failure: Option<ReadError>,
}

impl Rows<'_, '_> {
    fn read_lines(&mut self, text: impl BufRead) -> Result<(), ReadError> {
        let mut lines = Lines::new(text);
        while let Some(line) = lines.read()? {
            let record = without_mark(&line).trim_end();
            if !record.is_empty() {
                self.add_record(lines.number, record)?;
            }
        }
        Ok(())
    }

    /// The line in which a value began that the parser has just read.
    fn first_line_of(&self, value: &RawValue) -> u64 {
        self.place.row_bytes.set(0);
        self.place.line() - value.get().matches('\n').count() as u64
    }

    fn stop_on_error(&mut self, result: Result<(), ReadError>) -> Result<(), serde_json::Error> {
        self.failure = result.err();
        if self.failure.is_some() { Err(serde_json::Error::custom("a row was refused")) } else { Ok(()) }
    }

    fn add_parsed_record(&mut self, record: &RawValue) -> Result<(), serde_json::Error> {
        let result = self.add_record(self.first_line_of(record), record.get());
        self.stop_on_error(result)
    }

    fn add_record(&mut self, line: u64, record: &str) -> Result<(), ReadError> {
        if !record.trim_start().starts_with('{') {
            return Err(ReadError::invalid(line, r#"expected an object, such as {"key": "colour", "value": "green"}"#));
        }
        let fields: Fields<'_> = serde_json::from_str(record).map_err(|error| syntax_error(error, line, self.place))?;
        self.refuse_other_meanings(line, &fields)?;
        if self.first.is_none() {
            self.reading.columns = Some(self.choose_columns(line, &fields)?);
            self.first = Some((line, fields.keys().cloned().collect()));
        }
        self.confirm_columns(line, &fields)?;
        let Columns { key, value } = self.reading.columns.as_ref().expect("they were chosen above");
        let field = |name: &String| {
            fields.get(name).ok_or_else(|| ReadError::invalid(line, format!("the field `{name}` is missing")))
        };
        let plain_key = unwrapped(field(key)?);
        if !plain_key.get().starts_with(|first: char| first == '"' || first == '-' || first.is_ascii_digit()) {
            let cause = format!(
                "the field `{key}` is neither a string nor a number; from pandas, save with orient=\"records\""
            );
            return Err(ReadError::invalid(line, cause));
        }
        let mut row = Row::new(line, text_of(line, plain_key)?, Vec::new());
        // A cluster can have the empty key, but in a file of a user it is a mistake.
        if row.key.is_empty() && !is_export(&fields) {
            return Err(ReadError::invalid(line, "the key is empty"));
        }
        let Some(value) = value else {
            row.value = compact(record).into();
            return (self.sink)(row);
        };
        row.value = text_of(line, field(value)?)?.into();
        row.is_base64 = fields.get("base64").is_some_and(|mark| mark.get() == "true");
        let lease = fields.get(LEASE).filter(|_| is_export(&fields) || row.is_base64 || self.options.is_base64);
        let lease = lease.and_then(|lease| lease_in(line, lease));
        row.lease = lease.unwrap_or(LeaseId::NONE);
        let ttl = fields.get(TTL).filter(|_| key != TTL && value != TTL);
        row.ttl = ttl_in(line, ttl.map_or("", |ttl| ttl.get().trim_matches('"')))?;
        let is_known = |name: &str| {
            name == "base64"
                || name == TTL
                || name == LEASE && lease.is_some()
                || EXPORTED_FIELDS.contains(&name) && is_export(&fields)
        };
        let others: Vec<&String> =
            fields.keys().filter(|name| *name != key && *name != value && !is_known(name)).collect();
        others.into_iter().for_each(|name| self.reading.ignore(name));
        (self.sink)(row)
    }

    fn refuse_other_meanings(&self, line: u64, fields: &Fields<'_>) -> Result<(), ReadError> {
        let names: Vec<&str> = fields.keys().map(String::as_str).collect();
        if !not_data::may_refuse(&names) || not_data::stores_whole_rows(self.options.columns, &names) {
            return Ok(());
        }
        let texts: Vec<_> = fields.iter().map(|(name, value)| (name.as_str(), value.get().trim_matches('"'))).collect();
        not_data::refuse(line, &texts, self.options.columns)
    }

    /// Refuses a record with fields that would have led to other columns, had the first record had them too.
    fn confirm_columns(&self, line: u64, fields: &Fields<'_>) -> Result<(), ReadError> {
        let (Some((first_line, first_names)), Some(chosen)) = (&self.first, &self.reading.columns) else {
            return Ok(());
        };
        let is_new = |name: &&String| *name != "base64" && first_names.binary_search(name).is_err();
        if fields.keys().eq(first_names) || !fields.keys().any(|name| is_new(&name)) {
            return Ok(());
        }
        let names: Vec<&str> = first_names.iter().chain(fields.keys().filter(is_new)).map(String::as_str).collect();
        let Some(other) = self.options.columns.choose(&names).ok().filter(|other| other != chosen) else {
            return Ok(());
        };
        let (part, name) = match (&chosen.value, &other.value) {
            (None, Some(value)) if other.key == chosen.key => {
                let cause = format!("the field `{value}` is missing, although line {line} has it");
                return Err(ReadError::invalid(*first_line, cause));
            }
            (Some(value), _) if other.key == chosen.key => ("value", value),
            _ => ("key", &chosen.key),
        };
        let cause = format!("the row has more fields than line {first_line}, so `{name}` may not be the {part}");
        let choices = vec![("that field in every row", format!("--{part}-column {}", quoted(name)))];
        Err(ReadError::Ambiguous { line, cause, choices })
    }

    fn choose_columns(&self, line: u64, fields: &Fields<'_>) -> Result<Columns, ReadError> {
        if is_export(fields) && !fields.contains_key("value") {
            return Err(ReadError::invalid(line, "this output of raftctl has no value; export with `scan -o json`"));
        }
        let names: Vec<&str> = fields.keys().map(String::as_str).collect();
        let has = |wanted: &str| names.iter().any(|name| name.eq_ignore_ascii_case(wanted));
        let is_decided = self.options.is_base64 || self.options.has_named_columns() || has("base64");
        if has("key") && has("mod_revision") && !is_decided {
            let cause = "etcd exports keys and values as base64".to_owned();
            return Err(ReadError::Ambiguous { line, cause, choices: vec![("such an export", "--base64".to_owned())] });
        }
        if has("key") && has("flags") && has("value") && !self.options.has_named_columns() {
            let filter =
                r#".[] | {key: (.key // .Key | @base64), value: (.value // .Value // ""), base64: true}"#.to_owned();
            return Err(ReadError::NeedsFilter {
                cause: "it looks like an export of Consul, whose values are base64",
                filter,
            });
        }
        self.options.columns.choose(&names).map_err(|(cause, option)| {
            let list = fields.iter().find(|(_, value)| is_list_of_objects(value));
            if let Some((name, _)) = list.filter(|_| self.shape != Shape::List) {
                let filter = format!(".[{}][]", serde_json::Value::from(name.as_str()));
                return ReadError::NeedsFilter { cause: "its rows seem to be in a list inside an object", filter };
            }
            let example = quoted(names.first().unwrap_or(&"NAME"));
            ReadError::Ambiguous {
                line,
                cause,
                choices: vec![("this field, for example", format!("{option} {example}"))],
            }
        })
    }
}

impl<'de> Visitor<'de> for &mut Rows<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object, or a list of objects")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut records: A) -> Result<(), A::Error> {
        while let Some(record) = records.next_element::<Box<RawValue>>()? {
            self.add_parsed_record(&record).map_err(A::Error::custom)?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        while let Some((key, value)) = members.next_entry::<String, Box<RawValue>>()? {
            let line = self.first_line_of(&value);
            if is_list_of_objects(&value) {
                self.reading
                    .warn(line, "this list becomes one value; for a key for each of its objects, add --key-column");
            }
            let result = if key.is_empty() {
                Err(ReadError::invalid(line, "the key is empty"))
            } else {
                text_of(line, &value).and_then(|value| (self.sink)(Row::new(line, key, value)))
            };
            self.stop_on_error(result).map_err(A::Error::custom)?;
        }
        Ok(())
    }
}

/// The value inside an object such as `{"$oid": "65a1"}`, with which MongoDB marks a type. Other values stay as they are.
fn unwrapped(value: &RawValue) -> &RawValue {
    if !value.get().starts_with('{') {
        return value;
    }
    let members: Fields<'_> = serde_json::from_str(value.get()).unwrap_or_default();
    members.iter().find(|(name, _)| members.len() == 1 && name.starts_with('$')).map_or(value, |(_, inner)| inner)
}

/// raftctl exports the id of a lease as a string, and etcd as a number. None if the value is no such id.
fn lease_in(line: u64, value: &RawValue) -> Option<LeaseId> {
    match serde_json::from_str(value.get()).ok()? {
        serde_json::Value::Null => Some(LeaseId::NONE),
        serde_json::Value::String(text) => exported_lease(line, &text).ok(),
        number => number.as_i64().map(LeaseId),
    }
}

fn is_list_of_objects(value: &RawValue) -> bool {
    value.get().strip_prefix('[').is_some_and(|elements| elements.trim_start().starts_with('{'))
}

fn is_export(fields: &Fields<'_>) -> bool {
    fields.get("schema").is_some_and(|schema| schema.get().starts_with("\"raftctl."))
}

fn text_of(line: u64, value: &RawValue) -> Result<String, ReadError> {
    if !value.get().starts_with('"') {
        return Ok(compact(value.get()));
    }
    if !value.get().contains('\\') {
        return Ok(value.get()[1..value.get().len() - 1].to_owned());
    }
    serde_json::from_str(value.get()).map_err(|_| ReadError::invalid(line, "a string has half of a surrogate pair"))
}

/// Valid JSON without the white space between its tokens.
fn compact(json: &str) -> String {
    let mut is_in_string = false;
    let mut is_escaped = false;
    let is_kept = |sign: &char| {
        is_in_string ^= *sign == '"' && !is_escaped;
        is_escaped = *sign == '\\' && !is_escaped;
        is_in_string || !sign.is_ascii_whitespace()
    };
    json.chars().filter(is_kept).collect()
}

#[cfg(test)]
mod tests {
    use super::super::rows::found_by;
    use super::*;

    fn rows(text: &str) -> String {
        let options = Options {
            columns: NamedColumns::default(),
            single: Single::Unknown,
            shape: &OnceLock::new(),
            is_base64: false,
        };
        found_by(|sink| read(&|| Ok(text.as_bytes()), options, sink))
    }

    #[test]
    fn every_usual_shape_is_read() {
        for (text, wanted) in [
            ("\n{\"a\": \"x\\ny\",\n \"b\": 1.10\n}", "2 a=x\ny | 3 b=1.10"),
            (
                "{\"a\": {\n\"b c\": [12345678901234567890123, \"\\\\\", \" \"]}}",
                r#"1 a={"b c":[12345678901234567890123,"\\"," "]}"#,
            ),
            ("[\n{\"key\": \"a\",\n\"value\": \"1\"},\n{\"key\": 7, \"value\": null}]", "2 a=1 | 4 7=null"),
            ("{\"key\":\"a\",\"value\":\"1\"}\r\n\r\n{\"key\":\"b\",\"value\":\"2\"}\r\n", "1 a=1 | 3 b=2"),
            ("{\"key\":\"a\",\"value\":\"1\"}", "1 a=1"),
            ("{\n\"Name\": \"a\", \"Value\": \"1\"\n}\n{\n\"Name\": \"b\", \"Value\": \"2\"\n}", "1 a=1 | 4 b=2"),
            ("[{\"id\": 1, \"name\": \"Ann\"}]", r#"1 1={"id":1,"name":"Ann"}"#),
            (r#"{"schema":"raftctl.item/v1","key":"","value":"/w==","base64":true}"#, "1 =/w== (base64)"),
            (r#"[{"_id":{"$oid":"65a1"}}]"#, r#"1 65a1={"_id":{"$oid":"65a1"}}"#),
            ("[]", ""),
        ] {
            assert_eq!(rows(text), wanted, "{text:?}");
        }
    }

    #[test]
    fn the_first_record_does_not_decide_for_the_others() {
        for (first, second, wanted) in [
            (r#"{"key":"a"}"#, r#"{"key":"b","value":1}"#, "invalid line 1: the field `value` is missing"),
            (r#"{"id":1}"#, r#"{"id":2,"key":"b"}"#, "ambiguous line 2: --key-column id"),
            (r#"{"id":1,"value":1}"#, r#"{"id":2,"value":1,"unit":"m"}"#, "ambiguous line 2: --value-column value"),
            (r#"{"id":1}"#, r#"{"id":2,"age":7}"#, r#"1 1={"id":1} | 2 2={"id":2,"age":7}"#),
        ] {
            let found = rows(&format!("{first}\n{second}"));
            assert!(found.starts_with(wanted), "{found}");
        }
    }

    #[test]
    fn the_output_of_etcdctl_is_recognized_without_its_whole_list() {
        for text in [r#"{"header":{"cluster_id":1,"member_id":2,"revision":3}}"#, r#"{"header":{},"kvs":[{"#] {
            assert!(rows(text).starts_with("unsupported: it is the output of `etcdctl"), "{}", rows(text));
        }
        assert_eq!(rows(r#"{"header":"Welcome"}"#), "1 header=Welcome");
    }

    #[test]
    fn a_record_is_imported_by_its_meaning_or_refused() {
        let put = r#"{"op":"put","key":"a","value":"1"}"#;
        for (text, wanted) in [
            (put, "1 a=1"),
            (r#"{"id":1,"op":"put","key":"a","value":"1","ttl_ms":5000}"#, "1 a=1 for 5s"),
            (&format!("{put}\n{}", r#"{"op":"cas","key":"a","value":"2","expect":null}"#), "operation in line 2"),
            (r#"{"op":"incr","key":"a"}"#, "operation in line 1"),
            (&format!("{put}\n{}", r#"{"op":"icnr","key":"a","value":"1"}"#), "operation in line 2"),
            (r#"{"op":"put","key":"a","value":"1","expect":null}"#, "operation in line 1"),
            (r#"[{"id":1,"op":"delete","prefix":"a"}]"#, "operation in line 1"),
            (r#"{"op":"put","key":"a","value":"1","lease":"7"}"#, "operation in line 1"),
            (r#"{"then":[{"op":"delete","key":"a"}]}"#, "unsupported: it is a transaction"),
            (r#"{"schema":"raftctl.log-state/v1","items":[]}"#, "unsupported: it is an output of raftctl"),
            (r#"{"at":5,"items":[],"more":false}"#, "unsupported: it is an output of raftctl"),
            (r#"{"schema":"public","op":"Ann"}"#, "1 schema=public | 1 op=Ann"),
        ] {
            assert!(rows(text).starts_with(wanted), "{text}: {}", rows(text));
        }
    }

    #[test]
    fn a_bad_row_is_named_by_its_line() {
        let record = r#"{"key":"a","value":"1"}"#;
        for (text, wanted) in [
            (format!("{record}\n{{\"key\":\"b\"}}"), "invalid line 2: the field `value` is missing"),
            (
                format!("{record}\n\n{{\"key\":\"b\","),
                "invalid line 3: invalid JSON in column 11: the text ends inside",
            ),
            (format!("[{record},\n7]"), "invalid line 2: expected an object"),
            (format!("[{record},\n]"), "invalid line 2: invalid JSON in column 1: trailing comma"),
            (format!("[{record}]\n[{record}]"), "invalid line 2: invalid JSON in column 1: trailing characters"),
            ("\n\n{\"a\": 1,\n b: 2}".to_owned(), "invalid line 4: invalid JSON"),
            (r#"[{"key":null,"value":1}]"#.to_owned(), "invalid line 1: the field `key` is neither"),
            (
                r#"{"schema":"raftctl.item/v1","key":"a"}"#.to_owned(),
                "invalid line 1: this output of raftctl has no value",
            ),
            (r#"[{"name":"Ann","age":7}]"#.to_owned(), "ambiguous line 1: --key-column age"),
            (r#"{"id":7,"name":"Ann"}"#.to_owned(), "ambiguous line 1: --input-format jsonl or --input-format json"),
            (r#"{"host":"h","key":"k","value":"5"}"#.to_owned(), "ambiguous line 1: --input-format jsonl or"),
            (r#"[{"key":"YQ==","value":"MQ==","mod_revision":2}]"#.to_owned(), "ambiguous line 1: --base64"),
            (r#"[{"key":"a","flags":0,"value":"MQ=="}]"#.to_owned(), "unsupported: it looks like an export of Consul"),
            ("{\"rows\":[{\"id\":1}]}\n".repeat(2), "unsupported: its rows seem to be in a list"),
            (r#"{"header":{},"kvs":[]}"#.to_owned(), "unsupported: it is the output of `etcdctl"),
        ] {
            assert!(rows(&text).starts_with(wanted), "{text:?}: {}", rows(&text));
        }
    }
}
