//! Keys and values as text: UTF-8 as it is, anything else as base64 with a mark.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_raft::Index;
use serde::Serialize;
use serde_json::{Value, json};

use crate::api::{Item, KeyChange, State};
use crate::state_machine::Entry;

pub fn encode_base64(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

/// An item as JSON shows it. When one of its texts is not UTF-8, all of them are base64 and `base64` is true.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ItemView {
    pub key: String,
    /// Left out if the client asked for keys only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    pub revision: u64,
    pub created: u64,
    pub version: u64,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub base64: bool,
}

impl ItemView {
    pub fn of(item: &Item, with_value: bool, base64: bool) -> ItemView {
        let value = with_value.then_some(item.value.as_slice());
        let (mut texts, base64) = as_text(&[item.key.as_slice(), value.unwrap_or_default()], base64);
        let shown = texts.pop().filter(|_| with_value);
        ItemView {
            key: texts.pop().expect("two texts were made"),
            value: shown,
            revision: item.revision.0,
            created: item.created.0,
            version: item.version,
            base64,
        }
    }
}

/// All `pieces` as text, or all as base64 if the caller wants that or if one is not UTF-8.
pub fn as_text(pieces: &[&[u8]], base64: bool) -> (Vec<String>, bool) {
    if !base64 {
        let texts: Result<Vec<String>, _> = pieces.iter().map(|piece| String::from_utf8(piece.to_vec())).collect();
        if let Ok(texts) = texts {
            return (texts, false);
        }
    }
    (pieces.iter().map(|piece| encode_base64(piece)).collect(), true)
}

/// A key of the map in the form of an answer to a read.
pub fn item_of(entry: &Entry) -> Item {
    Item {
        key: entry.key().to_vec(),
        value: entry.value().to_vec(),
        revision: Index(entry.revision()),
        created: Index(entry.created()),
        version: entry.version(),
    }
}

/// A change as JSON, in the form that watchers get.
pub fn change_text(change: &KeyChange, base64: bool) -> Value {
    let values = [&change.current, &change.previous].map(|state| state.as_ref().map(|state| &state.value[..]));
    let pieces = [&change.key[..], values[0].unwrap_or_default(), values[1].unwrap_or_default()];
    let (texts, base64) = as_text(&pieces, base64);
    let mut text = json!({"event": event_word(change), "key": texts[0], "revision": change.revision.0});
    if let Some(State { version, .. }) = &change.current {
        text["value"] = json!(texts[1]);
        text["version"] = json!(version);
    }
    if let Some(State { revision, version, .. }) = &change.previous {
        text["previous"] = json!({"value": texts[2], "revision": revision.0, "version": version});
    }
    mark_base64(&mut text, base64);
    text
}

/// `put` if the change has set the key, `delete` if it has removed it.
pub fn event_word(change: &KeyChange) -> &'static str {
    if change.current.is_some() { "put" } else { "delete" }
}

/// Marks an object whose texts are base64.
pub fn mark_base64(text: &mut Value, base64: bool) {
    if base64 {
        text["base64"] = json!(true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_binary_value_makes_all_values_base64() {
        assert_eq!(as_text(&[b"key", b"value"], false), (vec!["key".to_owned(), "value".to_owned()], false));
        assert_eq!(as_text(&[b"key", b"\xff"], false), (vec!["a2V5".to_owned(), "/w==".to_owned()], true));
        assert_eq!(as_text(&[b"key"], true), (vec!["a2V5".to_owned()], true));
    }
}
