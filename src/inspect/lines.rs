//! The lines that `log show` and `log export` print for each entry.
//!
//! They are built here because release builds hardly optimise the command line. Generic code is compiled with its
//! caller, so the public functions must not be generic.

use std::borrow::Cow;

use raftctl_kv::codec::text::json::in_one_line;
use serde::Serialize;

use super::certainty::Certainty;
use super::entry::{EntryView, author_of, kind_word, time_text};
use super::export::{self, ExportedEntry};
use super::log::StoredEntry;
use super::written_keys::with_keys;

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
pub struct WithOutcome<'a, T> {
    #[serde(flatten)]
    pub entry: T,
    /// The identity that made the write; null if the log does not say.
    pub author: Option<String>,
    /// `accepted condition_failed no_effect refused`
    pub outcome: Option<&'static str>,
    /// The outcome in words; null for an accepted write.
    pub outcome_says: Option<Cow<'static, str>>,
    /// The outcome holds only if this is true.
    pub committed: Certainty,
    /// The revision that an entry of etcd has made, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub etcd_revision: Option<u64>,
    pub keys: KeysOf<'a>,
}

/// The keys that an entry may change, as a list; null if the entry is not understood.
pub struct KeysOf<'a>(pub &'a StoredEntry);

impl Serialize for KeysOf<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        with_keys(&self.0.header, &self.0.payload, |keys| keys.serialize(serializer))
    }
}

impl KeysOf<'_> {
    /// The list as JSON for a cell; empty if it has no keys.
    pub fn text(&self) -> String {
        let text = serde_json::to_string(self).expect("keys are plain data");
        if text == "[]" { String::new() } else { in_one_line(text).into_owned() }
    }
}

/// Appends these fields of a struct to a JSON object, each after a comma.
macro_rules! append_fields {
    ($line:ident, $from:ident: $($field:ident)+) => {$(
        $line.extend_from_slice(concat!(",\"", stringify!($field), "\":").as_bytes());
        serde_json::to_writer(&mut $line, &$from.$field).expect("entries are plain data");
    )+};
}

/// An entry as JSON, with the end of the line.
pub fn json(entry: &WithOutcome<'_, &EntryView>) -> Vec<u8> {
    let view = entry.entry;
    let (Some(command), None) = (&view.command, entry.etcd_revision) else { return json_line(ENTRY_SCHEMA, entry) };
    // Most entries are single commands. Field names are a third of their line, and serde would check each for escapes.
    let mut line = Vec::with_capacity(USUAL_LINE_BYTES);
    ["{\"schema\":\"", ENTRY_SCHEMA, "\""].iter().for_each(|part| line.extend_from_slice(part.as_bytes()));
    append_fields!(line, view: node index term time kind says op);
    [",\"command\":{\"op\":\"", command.op, "\""].iter().for_each(|part| line.extend_from_slice(part.as_bytes()));
    append_fields!(line, command: key value by expect_value expect_revision expect_absent ttl_ms base64);
    line.push(b'}');
    append_fields!(line, view: transaction session serial config payload_bytes file offset);
    append_fields!(line, entry: author outcome outcome_says committed keys);
    line.push(b'}');
    ended(line)
}

/// An entry of an export, with the end of the line.
pub fn exported(entry: &StoredEntry) -> Vec<u8> {
    json_line(export::ENTRY_SCHEMA, &ExportedEntry::new(entry))
}

fn json_line(schema: &'static str, value: &impl Serialize) -> Vec<u8> {
    let mut line = Vec::with_capacity(USUAL_LINE_BYTES);
    serde_json::to_writer(&mut line, &Tagged { schema, value }).expect("entries are plain data");
    ended(line)
}

fn ended(mut line: Vec<u8>) -> Vec<u8> {
    line.push(b'\n');
    if line.is_ascii() {
        return line;
    }
    in_one_line(String::from_utf8(line).expect("JSON is UTF-8")).into_owned().into_bytes()
}

/// Width of a terminal below which the full columns leave too little room for the content.
const WIDE_FROM: usize = 100;

/// The columns of a table that come before the content of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Columns {
    Wide,
    /// Times have no fraction, and the content names the kind of the entry.
    Narrow,
}

impl Columns {
    /// For a terminal of this width; none for other output.
    pub fn within(width: Option<usize>) -> Columns {
        if width.is_some_and(|width| width < WIDE_FROM) { Columns::Narrow } else { Columns::Wide }
    }

    pub fn headings(self) -> String {
        self.aligned(["INDEX", "TERM"], ["TIME", "AUTHOR", "KIND"])
    }

    pub fn of(self, entry: &StoredEntry) -> String {
        let StoredEntry { header, payload, .. } = entry;
        let mut time = time_text(header.wall_ms).unwrap_or_else(|| "–".to_owned());
        if let (Columns::Narrow, Some(point)) = (self, time.find('.')) {
            time.replace_range(point.., "Z");
        }
        let author = author_of(header.kind, payload);
        let texts = [&time, author.as_deref().unwrap_or("–"), kind_word(header, payload)];
        self.aligned([&header.id.index.0.to_string(), &header.id.term.0.to_string()], texts)
    }

    /// The content of an entry, for the rest of its line.
    pub fn content(self, entry: &StoredEntry, shorten: bool) -> String {
        if self == Columns::Wide { entry.text_beside_kind(shorten) } else { entry.text(shorten) }
    }

    /// Columns wide enough for most logs. Lines are printed as they are read, so the widest cell is not known.
    fn aligned(self, numbers: [&str; 2], texts: [&str; 3]) -> String {
        let (number_widths, text_widths): ([usize; 2], &[usize]) =
            if self == Columns::Wide { ([8, 5], &[24, 8, 7]) } else { ([6, 4], &[20, 6]) };
        // `format!` pads one character at a time.
        // This check is quicker than counting the characters.
        let length = |cell: &str| if cell.is_ascii() { cell.len() } else { cell.chars().count() };
        let padding = |cell: &str, width: usize| &BLANKS[..width.saturating_sub(length(cell))];
        let mut line = String::with_capacity(USUAL_LINE_BYTES);
        for (number, width) in numbers.into_iter().zip(number_widths) {
            line.extend([padding(number, width), number, "  "]);
        }
        for (text, width) in texts.into_iter().zip(text_widths) {
            line.extend([text, padding(text, *width), "  "]);
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_padded_by_characters_and_never_cut() {
        for cell in ["", "7", "–", "jürgen", "a cell that is wider than every column"] {
            let expected = format!("{cell:>8}  {cell:>5}  {cell:<24}  {cell:<8}  {cell:<7}  ");
            assert_eq!(Columns::Wide.aligned([cell; 2], [cell; 3]), expected);
        }
    }

    #[test]
    fn an_ordinary_entry_takes_one_line_of_80_columns() {
        let front = Columns::within(Some(80)).aligned(["123456", "17"], ["2027-01-01T08:13:54Z", "cli", "command"]);
        assert!(front.len() + "put shop/orders/1042 = shipped".len() <= 80, "{front}");
        assert_eq!(Columns::within(None), Columns::Wide);
    }

    #[test]
    fn json_is_one_line_for_every_reader() {
        for (text, escaped) in [("a\n", "a\\n"), ("ü\u{85}\u{2028}", "ü\\u0085\\u2028")] {
            let line = json_line("s", &serde_json::json!({ "key": text }));
            assert_eq!(String::from_utf8(line).unwrap(), format!("{{\"schema\":\"s\",\"key\":\"{escaped}\"}}\n"));
        }
    }
}
