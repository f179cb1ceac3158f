//! Reads the table that `scan` prints, and its YAML.

use std::io::BufRead;

use raftctl_cli_shared::text::export_format::ITEM_SCHEMA;
use raftctl_kv::codec::text::plain_words;
use serde::Deserialize;

use super::not_data;
use super::rows::{
    Lines, ROW_BYTES_MAX, ReadError, Reading, Row, Sink, exported_lease, ttl_in, without_end, without_mark,
};

/// The line with which each document of YAML begins.
pub const YAML_SEPARATOR: &str = "---";

/// Reads lines with a key, a tab and a value.
pub fn read_table(text: impl BufRead, sink: &mut Sink<'_>) -> Result<Reading, ReadError> {
    let mut lines = Lines::new(text);
    while let Some(text) = lines.read()? {
        let invalid = |cause| ReadError::invalid(lines.number, cause);
        let content = without_end(without_mark(&text));
        if content.is_empty() {
            continue;
        }
        let [key, value] = content.split('\t').collect::<Vec<_>>()[..] else {
            return Err(invalid("`scan` prints a key, one tab and a value"));
        };
        let bytes_of = |text| unescaped(text).ok_or_else(|| invalid("`scan` prints no such escape after a backslash"));
        sink(Row::new(lines.number, bytes_of(key)?, bytes_of(value)?))?;
    }
    let mut reading = Reading::of("the output of `scan`");
    reading
        .warn(1, "this table does not show leases, so locks and keys with a TTL become permanent; -o json shows them");
    Ok(reading)
}

/// The opposite of `printable`.
fn unescaped(mut text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len());
    while let Some((plain, escape)) = text.split_once('\\') {
        bytes.extend_from_slice(plain.as_bytes());
        let (letter, rest) = escape.split_at_checked(1)?;
        text = rest;
        match letter {
            "\\" => bytes.push(b'\\'),
            "n" => bytes.push(b'\n'),
            "r" => bytes.push(b'\r'),
            "t" => bytes.push(b'\t'),
            "x" => {
                let (digits, rest) = text.split_at_checked(2)?;
                bytes.push(u8::from_str_radix(digits, 16).ok()?);
                text = rest;
            }
            "u" => {
                let (digits, rest) = text.strip_prefix('{')?.split_once('}')?;
                let character = char::from_u32(u32::from_str_radix(digits, 16).ok()?)?;
                bytes.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                text = rest;
            }
            _ => return None,
        }
    }
    bytes.extend_from_slice(text.as_bytes());
    Some(bytes)
}

#[derive(Deserialize)]
struct Item {
    key: String,
    value: Option<String>,
    #[serde(default)]
    base64: bool,
    #[serde(default)]
    lease: String,
    #[serde(default)]
    ttl_ms: serde_json::Value,
}

/// Reads one document for each key. The lines of a long value are indented, so none of them is a separator.
pub fn read_yaml(text: impl BufRead, sink: &mut Sink<'_>) -> Result<Reading, ReadError> {
    let mut lines = Lines::new(text);
    let mut document = String::new();
    let mut first_line = 1;
    loop {
        let line = lines.read()?;
        if let Some(line) = line.as_ref().filter(|line| without_end(line) != YAML_SEPARATOR) {
            document.push_str(line);
            if document.len() > ROW_BYTES_MAX {
                return Err(ReadError::too_long(first_line));
            }
            continue;
        }
        if !document.trim().is_empty() {
            sink(row_of_document(first_line, &document)?)?;
        }
        if line.is_none() {
            return Ok(Reading::of("the output of `scan -o yaml`"));
        }
        document.clear();
        first_line = lines.number + 1;
    }
}

fn row_of_document(line: u64, document: &str) -> Result<Row, ReadError> {
    let schema = document.strip_prefix("schema: ").and_then(|rest| rest.split_whitespace().next()).unwrap_or_default();
    not_data::refuse_schema(schema)?;
    if schema != ITEM_SCHEMA {
        let cause = "it is YAML, but not the output of `raftctl scan -o yaml`";
        return Err(ReadError::Unsupported { cause, fix: "convert it to JSON, for example with `yq`" });
    }
    let item: Item = raftctl_inspect::yaml::from_str(document)
        .map_err(|error| ReadError::invalid(line, plain_words(&error.to_string())))?;
    let value = item.value.ok_or_else(|| match document.contains("\nvalue:") {
        true => ReadError::invalid(line, "its `value` is null; write '' for an empty one"),
        false => ReadError::Listing,
    })?;
    Ok(Row {
        is_base64: item.base64,
        lease: exported_lease(line, &item.lease)?,
        ttl: ttl_in(line, item.ttl_ms.to_string().trim_matches('"'))?,
        ..Row::new(line, item.key, value)
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use raftctl_inspect::text::printable;

    use super::*;

    proptest! {
        #[test]
        fn every_escape_of_the_table_is_undone(
            bytes in prop_oneof![any::<Vec<u8>>(), any::<String>().prop_map(String::into_bytes),
                "[\\\\nxu{}0\t\r\n\u{200d}\u{feff}👩]{0,12}".prop_map(String::into_bytes)],
        ) {
            prop_assert_eq!(unescaped(&printable(&bytes, false)), Some(bytes));
        }
    }

    #[test]
    fn an_edited_export_may_have_a_comment_but_needs_its_values() {
        let row = |value| row_of_document(7, &format!("schema: {ITEM_SCHEMA}  # checked\nkey: a\nvalue: {value}\n"));
        assert!(row("''").is_ok());
        assert!(matches!(row(""), Err(ReadError::Invalid { line: 7, cause }) if cause.contains("null")));
    }

    #[test]
    fn a_backslash_of_another_program_is_refused() {
        assert_eq!([r"C:\data", r"a\", r"\xf", r"\u{110000}"].map(unescaped), [None, None, None, None]);
    }
}
