//! The lines of JSON between a node and the user's program.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;

use raftctl_kv::codec::text::json::in_one_line;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_raft::Index;
use serde::de::{Deserializer, Error, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::rust_program::some_if_present;

/// Maximum number of bytes that are quoted from a line on stderr, or from a line that is no answer.
const QUOTED_BYTES_MAX: usize = 300;

/// Environment variables that are the same for the program on every node, so that it sorts, prints and hashes alike
/// everywhere. Without the last one, Python would keep its answers in a buffer.
pub const ENVIRONMENT: [(&str, &str); 4] =
    [("LC_ALL", "C.UTF-8"), ("TZ", "UTC"), ("PYTHONHASHSEED", "0"), ("PYTHONUNBUFFERED", "1")];

/// A line for the program.
#[derive(Default, Serialize)]
pub struct Line<'a> {
    pub id: Id,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<&'a RawValue>,
    /// File for the state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub save: Option<&'a Path>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<&'a Path>,
    pub time: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// Absent until the cluster has agreed on one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
}

/// Id of a line: for a call the index of its entry, for all others a text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Id {
    Call(u64),
    Other(String),
}

impl Id {
    pub fn is_text(&self, text: &str) -> bool {
        matches!(self, Id::Other(other) if other == text)
    }
}

/// Written by hand for speed: each answer has an id, and the derived implementation would copy it first.
impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(json: D) -> Result<Id, D::Error> {
        struct IdVisitor;

        impl Visitor<'_> for IdVisitor {
            type Value = Id;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the id of a line")
            }

            fn visit_u64<E: Error>(self, call: u64) -> Result<Id, E> {
                Ok(Id::Call(call))
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Id, E> {
                Ok(Id::Other(text.to_owned()))
            }
        }

        json.deserialize_any(IdVisitor)
    }
}

impl Default for Id {
    fn default() -> Id {
        Id::Call(0)
    }
}

/// A line from the program.
#[derive(Deserialize)]
struct AnswerLine<'a> {
    id: Id,
    #[serde(borrow, default, deserialize_with = "some_if_present")]
    answer: Option<&'a RawValue>,
    #[serde(default)]
    error: Option<String>,
}

/// Parses a line of the program. Returns the id that it answers, if it names one, and the answer.
pub fn parse(line: &[u8]) -> (Option<Id>, ProgramAnswer) {
    match serde_json::from_slice(line) {
        Ok(AnswerLine { id, error: Some(because), .. }) => (Some(id), ProgramAnswer::Failed(because)),
        Ok(AnswerLine { id, answer: Some(answer), .. }) => {
            (Some(id), ProgramAnswer::Done(answer.get().as_bytes().to_vec()))
        }
        _ => (None, no_answer("a line that is not an answer", line)),
    }
}

/// The line in which a program reports the versions of calls that it understands.
#[derive(Deserialize)]
struct VersionsLine {
    versions: Vec<u32>,
}

/// The oldest and the newest version in a line that reports which versions of calls the program understands; none for
/// all other lines.
pub fn versions_of(line: &[u8]) -> Option<(u32, u32)> {
    let VersionsLine { versions } = serde_json::from_slice(line).ok()?;
    versions.iter().min().copied().zip(versions.iter().max().copied())
}

/// The error that a caller gets instead of an answer.
pub fn no_answer(what: &str, line: &[u8]) -> ProgramAnswer {
    ProgramAnswer::Failed(format!("the program printed {what}: {}", quoted(line)))
}

pub fn quoted(line: &[u8]) -> Cow<'_, str> {
    let text = String::from_utf8_lossy(&line[..line.len().min(QUOTED_BYTES_MAX)]);
    if line.len() > QUOTED_BYTES_MAX { format!("{text} …").into() } else { text }
}

/// Turns a request as a user types it into JSON without line breaks. Text that is not JSON becomes a JSON string.
pub fn as_json(text: &str) -> Vec<u8> {
    match serde_json::from_str::<&RawValue>(text) {
        // Inside of a string, JSON has no line breaks.
        Ok(json) => json.get().replace(['\n', '\r'], " ").into_bytes(),
        Err(_) => json_string(text),
    }
}

/// Text as a JSON string, without the line break at its end.
pub fn json_string(text: &str) -> Vec<u8> {
    serde_json::to_vec(text.trim_end_matches(['\n', '\r'])).expect("a string is JSON")
}

/// A call as JSON in one line. Clients send only JSON; any other text would become a JSON string.
pub fn json(text: &[u8]) -> Cow<'_, RawValue> {
    let is_one_line = !text.contains(&b'\n');
    match serde_json::from_slice::<&RawValue>(text).ok().filter(|_| is_one_line) {
        // JSON allows carriage returns between values, but some languages end a line there.
        Some(json) if text.contains(&b'\r') => {
            let one_line = json.get().replace('\r', " ");
            Cow::Owned(RawValue::from_string(one_line).expect("it was JSON before"))
        }
        Some(json) => Cow::Borrowed(json),
        None => {
            let text = String::from_utf8_lossy(text);
            Cow::Owned(serde_json::value::to_raw_value(&text).expect("a string is JSON"))
        }
    }
}

/// Adds a line for the program. If the line has a path, that must be UTF-8.
pub fn add_line(lines: &mut Vec<u8>, line: &Line<'_>) {
    let begin = lines.len();
    serde_json::to_writer(&mut *lines, line).expect("memory can be written, and paths in lines are text");
    let written = str::from_utf8(&lines[begin..]).expect("JSON is text");
    if let Cow::Owned(escaped) = in_one_line(written) {
        lines.truncate(begin);
        lines.extend_from_slice(escaped.as_bytes());
    }
    lines.push(b'\n');
}

/// The call in a line that `add_line` has made.
pub fn call_of(line: &[u8]) -> Option<Index> {
    let digits = line.strip_prefix(b"{\"id\":")?;
    let length = digits.iter().position(|byte| !byte.is_ascii_digit())?;
    str::from_utf8(&digits[..length]).ok()?.parse().ok().map(Index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_call_is_found_in_the_line_without_parsing_it() {
        let mut lines = Vec::new();
        let call = json(b"{\"id\":9}");
        add_line(&mut lines, &Line { id: Id::Call(17), call: Some(&call), ..Line::default() });
        assert_eq!(call_of(&lines), Some(Index(17)));
        lines.clear();
        add_line(&mut lines, &Line { id: Id::Other("r1".to_owned()), ..Line::default() });
        assert_eq!(call_of(&lines), None);
        assert_eq!(versions_of(b"{\"versions\":[2,1,3]}"), Some((1, 3)));
        assert_eq!([&b"{\"versions\":[]}"[..], b"3"].map(versions_of), [None; 2]);
    }

    #[test]
    fn a_call_becomes_one_line_in_every_language() {
        let lines = [&b"[1,\r2]"[..], b"1e999", b"[1,\n2]", b"ann"].map(|text| json(text).get().to_owned());
        assert_eq!(lines, ["[1, 2]", "1e999", "\"[1,\\n2]\"", "\"ann\""]);
        let mut lines = b"{}\n".to_vec();
        let call = json("[\"a\u{2028}b\"]".as_bytes());
        add_line(&mut lines, &Line { call: Some(&call), ..Line::default() });
        assert_eq!(lines, b"{}\n{\"id\":0,\"call\":[\"a\\u2028b\"],\"time\":0}\n");
    }
}
