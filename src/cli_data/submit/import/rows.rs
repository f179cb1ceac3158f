//! What all formats of data have in common: rows, numbered lines, and the choice of the key and the value.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read as _};
use std::time::Duration;

use raftctl_cli_shared::base::arguments;
use raftctl_cli_shared::connection::store;
use raftctl_cli_shared::text::export_format::{INCOMPLETE_CAUSE, TTL, UNKNOWN_TTL};
use raftctl_kv::codec::text::{self, TextError};
use raftctl_kv::state_machine::LeaseId;

/// Maximum size of one row in a file. Escapes can make a value of the largest size six times as long.
pub const ROW_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of unused columns that are remembered.
const IGNORED_MAX: usize = 20;

/// One key with its value, as the file has them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The line in which the row begins.
    pub line: u64,
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    /// Whether the row itself says that its key and value are base64.
    pub is_base64: bool,
    /// The lease that the key had when it was exported.
    pub lease: LeaseId,
    pub ttl: Option<Duration>,
}

impl Row {
    pub fn new(line: u64, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> Row {
        Row { line, key: key.into(), value: value.into(), is_base64: false, lease: LeaseId::NONE, ttl: None }
    }
}

/// The lease that `scan` has printed. The text is empty for a permanent key.
pub fn exported_lease(line: u64, text: &str) -> Result<LeaseId, ReadError> {
    if text.is_empty() {
        return Ok(LeaseId::NONE);
    }
    store::lease_id(text).map_err(|why| ReadError::invalid(line, format!("the lease is invalid: {why}")))
}

/// The TTL in the column `ttl_ms`. None for a permanent key.
pub fn ttl_in(line: u64, text: &str) -> Result<Option<Duration>, ReadError> {
    let invalid = |why: &str| ReadError::invalid(line, format!("`{TTL}` {why}"));
    match text.trim() {
        "" | "0" | "0.0" | "null" => Ok(None),
        UNKNOWN_TTL => Err(invalid(
            "is unknown, because the lease had ended or was hidden from the export; write a number of milliseconds, or 0 \
             for a permanent key",
        )),
        text => {
            // pandas writes `5000.0` in a column that has empty cells.
            let millis: u64 = text
                .strip_suffix(".0")
                .unwrap_or(text)
                .parse()
                .map_err(|_| invalid("must be a whole number of milliseconds"))?;
            arguments::ttl(&format!("{millis}ms")).map(Some).map_err(|why| invalid(&why.to_string()))
        }
    }
}

/// Takes the rows of a file, in order. An error ends the reading.
pub type Sink<'a> = dyn FnMut(Row) -> Result<(), ReadError> + 'a;

/// Why a file was not read to its end.
#[derive(Debug)]
pub enum ReadError {
    /// A row must be corrected.
    Invalid {
        line: u64,
        cause: String,
    },
    /// The file can be read in several ways. Each choice is a condition, and the options to add if it holds.
    Ambiguous {
        line: u64,
        cause: String,
        choices: Vec<(&'static str, String)>,
    },
    /// A row asks for something else than a put.
    Operation {
        line: u64,
        cause: String,
    },
    /// raftctl has printed the file, but not for an import.
    Listing,
    /// The file must be converted, or exported again.
    Unsupported {
        cause: &'static str,
        fix: &'static str,
    },
    /// The file is JSON of another tool, and this filter of `jq` makes rows of it.
    NeedsFilter {
        cause: &'static str,
        filter: String,
    },
    Unreadable(io::Error),
    /// The sink wants no more rows.
    Cancelled,
}

impl ReadError {
    pub fn invalid(line: u64, cause: impl Into<String>) -> ReadError {
        ReadError::Invalid { line, cause: cause.into() }
    }

    pub fn incomplete() -> ReadError {
        ReadError::Unsupported { cause: INCOMPLETE_CAUSE, fix: "export the keys again" }
    }

    pub fn too_long(line: u64) -> ReadError {
        ReadError::invalid(line, format!("the row has more than {} MiB; is a quote not closed?", ROW_BYTES_MAX >> 20))
    }
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> ReadError {
        ReadError::Unreadable(error)
    }
}

/// How a file was read, for the user to check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    /// Such as `CSV with semicolons`.
    pub format: String,
    /// None if the format has no names for its columns.
    pub columns: Option<Columns>,
    /// Columns or fields that are not imported.
    pub ignored: BTreeSet<String>,
    /// Reasons why the values may not be those that the user expects, each with the first line that it concerns.
    pub warnings: BTreeMap<&'static str, u64>,
    /// Keys that had a lease, and whose TTL the file does not have.
    pub leased: Option<CountedRows>,
    /// Keys of locks and elections, which are not imported.
    pub locks: Option<CountedRows>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CountedRows {
    pub count: u64,
    pub first_line: u64,
}

impl Reading {
    pub fn of(format: impl Into<String>) -> Reading {
        Reading { format: format.into(), ..Reading::default() }
    }

    pub fn warn(&mut self, line: u64, warning: &'static str) {
        self.warnings.entry(warning).or_insert(line);
    }

    pub fn ignore(&mut self, column: &str) {
        if self.ignored.len() < IGNORED_MAX && !self.ignored.contains(column) {
            self.ignored.insert(column.to_owned());
        }
    }
}

/// The columns of a table, or the fields of JSON objects, that become keys and values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Columns {
    pub key: String,
    /// None if the value is the whole row, as a JSON object.
    pub value: Option<String>,
}

/// The columns that the user has named.
#[derive(Clone, Copy, Debug, Default)]
pub struct NamedColumns<'a> {
    pub key: Option<&'a str>,
    pub value: Option<&'a str>,
}

impl NamedColumns<'_> {
    /// Chooses among `names`. The error is the cause, with the option that is missing or wrong.
    pub fn choose(&self, names: &[&str]) -> Result<Columns, (String, &'static str)> {
        let find = |wanted: &str| {
            let exact = names.iter().find(|name| **name == wanted);
            let found = exact.or_else(|| names.iter().find(|name| name.to_lowercase() == wanted.to_lowercase()));
            found.map(|name| (*name).to_owned())
        };
        let listed = || format!("`{}`", names.iter().take(IGNORED_MAX).copied().collect::<Vec<_>>().join("`, `"));
        let missing = |wanted: &str, option| (format!("`{wanted}` is not among the names {}", listed()), option);
        let value_of_pair = find("value").filter(|_| names.len() == 2);
        let key_of_pair = value_of_pair.as_ref().and_then(|value| names.iter().find(|name| *name != value));
        let key = match self.key {
            Some(key) => find(key).ok_or_else(|| missing(key, "--key-column"))?,
            None => find("key")
                .or_else(|| key_of_pair.map(|name| (*name).to_owned()))
                .or_else(|| find("id"))
                .or_else(|| find("_id"))
                .ok_or_else(|| (format!("none of {} is called `key` or `id`", listed()), "--key-column"))?,
        };
        let value = match self.value {
            Some(value) => Some(find(value).ok_or_else(|| missing(value, "--value-column"))?),
            None if key.eq_ignore_ascii_case("key") => find("value"),
            None => value_of_pair.filter(|value| *value != key),
        };
        Ok(Columns { key, value })
    }
}

/// The lines of a text, with their numbers.
pub struct Lines<R> {
    reader: R,
    /// The number of the line that was returned last.
    pub number: u64,
}

impl<R: BufRead> Lines<R> {
    pub fn new(reader: R) -> Lines<R> {
        Lines { reader, number: 0 }
    }

    /// The next line, with its line end.
    pub fn read(&mut self) -> Result<Option<String>, ReadError> {
        let mut line = Vec::new();
        if (&mut self.reader).take(ROW_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
        self.number += 1;
        if line.len() > ROW_BYTES_MAX {
            return Err(ReadError::too_long(self.number));
        }
        String::from_utf8(line).map(Some).map_err(|error| {
            let number = usize::try_from(self.number).unwrap_or(usize::MAX);
            let error: TextError = text::not_utf8(error.as_bytes(), number).expect("what is no string is not UTF-8");
            ReadError::Unreadable(error.into())
        })
    }
}

/// A line without its end.
pub fn without_end(line: &str) -> &str {
    line.trim_end_matches(['\r', '\n'])
}

/// A line without the byte order mark that is left in the middle of a text when two files are joined.
pub fn without_mark(line: &str) -> &str {
    line.strip_prefix('\u{feff}').unwrap_or(line)
}

/// The rows that `read` finds, each as `LINE KEY=VALUE`, or its error.
#[cfg(test)]
pub fn found_by(read: impl FnOnce(&mut Sink<'_>) -> Result<Reading, ReadError>) -> String {
    let mut rows = Vec::new();
    let result = read(&mut |row| {
        let mark = if row.is_base64 { " (base64)" } else { "" };
        let [key, value] = [&row.key, &row.value].map(|bytes| String::from_utf8_lossy(bytes));
        let ttl = row.ttl.map_or_else(String::new, |ttl| format!(" for {ttl:?}"));
        rows.push(format!("{} {key}={value}{mark}{ttl}", row.line));
        Ok(())
    });
    match result {
        Ok(_) => rows.join(" | "),
        Err(ReadError::Invalid { line, cause }) => format!("invalid line {line}: {cause}"),
        Err(ReadError::Ambiguous { line, choices, .. }) => {
            let options: Vec<String> = choices.into_iter().map(|(_, options)| options).collect();
            format!("ambiguous line {line}: {}", options.join(" or "))
        }
        Err(ReadError::Unsupported { cause, .. } | ReadError::NeedsFilter { cause, .. }) => {
            format!("unsupported: {cause}")
        }
        Err(ReadError::Operation { line, .. }) => format!("operation in line {line}"),
        Err(ReadError::Listing) => "unsupported: it is an output of raftctl".to_owned(),
        Err(ReadError::Unreadable(error)) => format!("unreadable: {error}"),
        Err(ReadError::Cancelled) => "cancelled".to_owned(),
    }
}
