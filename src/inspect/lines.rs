//! The lines that `log show` and `log export` print for each entry.
//!
//! They are built here because release builds hardly optimise the command line. Generic code is compiled with its
//! caller, so the public functions must not be generic.

use std::borrow::Cow;

use raftctl_kv::codec::text::json::in_one_line;
use serde::Serialize;

use super::entry::{EntryView, author_of, kind_word, time_text};
use super::export::{self, ExportedEntry};
use super::log::StoredEntry;

pub const ENTRY_SCHEMA: &str = "raftctl.entry/v1";

/// Room for the line of a small entry.
pub const USUAL_LINE_BYTES: usize = 1_000;

/// As many as the widest column has.
const BLANKS: &str = "                        ";

/// A document that begins with the name of its schema.
#[derive(Serialize)]
pub struct Tagged<T> {
    pub schema: &'static str,
    #[serde(flatten)]
    pub value: T,
}

/// An entry with its outcome, which is null if it is unknown or the entry is no write.
#[derive(Serialize)]
pub struct WithOutcome<T> {
    #[serde(flatten)]
    pub entry: T,
    /// The identity that made the write; null if the log does not say.
    pub author: Option<String>,
    /// `accepted condition_failed no_effect refused`
    pub outcome: Option<&'static str>,
    /// The outcome in words; null for an accepted write.
    pub outcome_says: Option<Cow<'static, str>>,
}

/// An entry as JSON, with the end of the line.
pub fn json(entry: &WithOutcome<&EntryView>) -> Vec<u8> {
    json_line(ENTRY_SCHEMA, entry)
}

/// An entry of an export, with the end of the line.
pub fn exported(entry: &StoredEntry) -> Vec<u8> {
    json_line(export::ENTRY_SCHEMA, &ExportedEntry::new(entry))
}

fn json_line(schema: &'static str, value: &impl Serialize) -> Vec<u8> {
    let mut line = Vec::with_capacity(USUAL_LINE_BYTES);
    serde_json::to_writer(&mut line, &Tagged { schema, value }).expect("entries are plain data");
    line.push(b'\n');
    if line.is_ascii() {
        return line;
    }
    in_one_line(String::from_utf8(line).expect("JSON is UTF-8")).into_owned().into_bytes()
}

/// The headings of `columns`.
pub fn headings() -> String {
    aligned("INDEX", "TERM", "TIME", "AUTHOR", "KIND")
}

/// The columns of a table that come before the content of the entry.
pub fn columns(entry: &StoredEntry) -> String {
    let StoredEntry { header, payload, .. } = entry;
    aligned(
        &header.id.index.0.to_string(),
        &header.id.term.0.to_string(),
        time_text(header.wall_ms).as_deref().unwrap_or("–"),
        author_of(header.kind, payload).as_deref().unwrap_or("–"),
        kind_word(header, payload),
    )
}

/// Columns wide enough for most logs. Lines are printed as they are read, so the widest cell is not known.
fn aligned(index: &str, term: &str, time: &str, author: &str, kind: &str) -> String {
    // `format!` pads one character at a time.
    let padding = |cell: &str, width: usize| &BLANKS[..width.saturating_sub(cell.chars().count())];
    let mut line = String::with_capacity(USUAL_LINE_BYTES);
    for (number, width) in [(index, 8), (term, 5)] {
        line.extend([padding(number, width), number, "  "]);
    }
    for (text, width) in [(time, 24), (author, 8), (kind, 7)] {
        line.extend([text, padding(text, width), "  "]);
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_padded_by_characters_and_never_cut() {
        for cell in ["", "7", "–", "jürgen", "a cell that is wider than every column"] {
            let expected = format!("{cell:>8}  {cell:>5}  {cell:<24}  {cell:<8}  {cell:<7}  ");
            assert_eq!(aligned(cell, cell, cell, cell, cell), expected);
        }
    }

    #[test]
    fn json_is_one_line_for_every_reader() {
        for (text, escaped) in [("a\n", "a\\n"), ("ü\u{85}\u{2028}", "ü\\u0085\\u2028")] {
            let line = json_line("s", &serde_json::json!({ "key": text }));
            assert_eq!(String::from_utf8(line).unwrap(), format!("{{\"schema\":\"s\",\"key\":\"{escaped}\"}}\n"));
        }
    }
}
