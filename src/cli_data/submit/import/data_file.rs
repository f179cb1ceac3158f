//! A file of data with the options that say how to read it. The check, the dry run and the import all get their rows
//! here, so they cannot differ.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::OnceLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_cli_shared::base::files;
use raftctl_cli_shared::text::words;
use raftctl_cluster::quoting::{path_argument, quoted};
use raftctl_diagnostic::advice::{Advice, SameCommand, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text::TextReader;

use super::json::Single;
use super::rows::{CountedRows, NamedColumns, ReadError, Reading, Row, Sink};
use super::{DataArgs, csv, dotenv, export, json, not_data};
use crate::submit::InputFormat;
use crate::submit::input::from_stdin;

const BUFFER_BYTES: usize = 64 * 1024;

pub struct DataFile {
    /// Its name in messages.
    pub name: String,
    pub file: File,
    pub format: InputFormat,
    /// Whether the user has chosen the format.
    pub is_format_named: bool,
    pub arguments: DataArgs,
    pub json_shape: OnceLock<json::Shape>,
}

/// Reads a file from its beginning, whatever other readers of it do.
struct FromStart<'a> {
    file: &'a File,
    offset: u64,
    proceed: &'a dyn Fn(u64) -> bool,
}

impl Read for FromStart<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        if (self.proceed)(self.offset) { Ok(count) } else { Err(io::Error::other("the reading was cancelled")) }
    }
}

impl DataFile {
    /// Gives each row to `sink` as it is to be written: decoded, and with the prefix. Leaves out the keys of locks.
    /// `proceed` gets the offset after each read, and can end the reading even where the file has no rows.
    pub fn read(&self, proceed: &dyn Fn(u64) -> bool, sink: &mut Sink<'_>) -> Result<Reading, ReadError> {
        let arguments = &self.arguments;
        let open = || {
            let bytes = FromStart { file: &self.file, offset: 0, proceed };
            Ok(BufReader::with_capacity(BUFFER_BYTES, TextReader::new(bytes)))
        };
        let prefix = arguments.prefix.as_deref().unwrap_or_default().as_encoded_bytes();
        let mut leased = None;
        let mut locks = None;
        let sink = &mut |mut row: Row| {
            if row.is_base64 || arguments.base64 {
                row.key = decoded(row.line, "key", &row.key)?;
                row.value = decoded(row.line, "value", &row.value)?;
            }
            let count = |rows: &mut Option<CountedRows>| {
                rows.get_or_insert(CountedRows { count: 0, first_line: row.line }).count += 1;
            };
            if !row.lease.is_none() && row.lease.is_holder_in(&row.key) {
                count(&mut locks);
                return Ok(());
            }
            if !row.lease.is_none() && row.ttl.is_none() {
                count(&mut leased);
            }
            row.key.splice(..0, prefix.iter().copied());
            sink(row)
        };
        let columns = NamedColumns { key: arguments.key_column.as_deref(), value: arguments.value_column.as_deref() };
        let options = csv::Options { columns, delimiter: arguments.delimiter, has_no_header: arguments.no_header };
        let json_options =
            |single| json::Options { columns, single, shape: &self.json_shape, is_base64: arguments.base64 };
        let reading = match self.format {
            InputFormat::Csv => csv::read(&open, options, sink),
            InputFormat::Json if self.is_format_named => json::read(&open, json_options(Single::Map), sink),
            InputFormat::Json => json::read(&open, json_options(Single::Unknown), sink),
            InputFormat::Jsonl => json::read(&open, json_options(Single::Record), sink),
            InputFormat::Env if self.is_format_named => dotenv::read(open()?, sink),
            InputFormat::Env => dotenv::refuse_base64(open()?).and_then(|()| dotenv::read(open()?, sink)),
            InputFormat::Scan => export::read_table(open()?, sink),
            InputFormat::Yaml => export::read_yaml(open()?, sink),
            InputFormat::Commands => unreachable!("commands are not data"),
        }?;
        Ok(Reading { leased, locks, ..reading })
    }

    /// The error for a file that could not be read to its end.
    pub fn failure(&self, error: ReadError) -> Failure {
        let name = &self.name;
        match error {
            ReadError::Invalid { line, cause } => {
                Failure::new(Code::InvalidRow, format!("line {line} of {name} is invalid"))
                    .cause(cause)
                    .fix("correct the line, and run the same command again")
            }
            ReadError::Ambiguous { line, cause, choices } => {
                let choice = |(case, options): &(&str, String)| (format!("for {case}: "), same_command_with(options));
                let failure = Failure::new(Code::InvalidRow, format!("it is not clear how to read {name}"))
                    .cause(format!("line {line}: {cause}"));
                choices.iter().map(choice).fold(failure, Failure::or_try)
            }
            ReadError::Operation { line, cause } => {
                Failure::new(Code::InvalidRow, format!("line {line} of {name} is an operation, not data"))
                    .cause(cause)
                    .fix((
                        "run requests in JSON Lines with ",
                        raftctl("pipe"),
                        ", or write commands such as `incr KEY 5`\nif that column or field is ordinary data, rename it",
                    ))
            }
            ReadError::Listing => not_data::listing_failure(name),
            ReadError::Unsupported { cause, fix } => {
                Failure::new(Code::InvalidRow, format!("cannot import {name}")).cause(cause).fix(fix)
            }
            ReadError::NeedsFilter { cause, filter } => Failure::new(Code::InvalidRow, format!("cannot import {name}"))
                .cause(cause)
                .fix(same_command_after(&filter, name)),
            ReadError::Unreadable(error) => files::unreadable(Code::LinesUnreadable, name, &error),
            ReadError::Cancelled => Failure::new(Code::Interrupted, "the import was interrupted"),
        }
    }
}

/// The user's command with more options, given as a shell takes them. It is a dry run, because they are only a
/// suggestion.
pub fn same_command_with(options: &str) -> SameCommand {
    let mut line = same_command().omit("--dry-run");
    if options.starts_with("--input-format") {
        line = line.omit("--delimiter");
    }
    let mut words = words::split(options.as_bytes()).expect("their values are quoted").into_iter();
    while let Some(option) = words.next() {
        let option = option.to_string_lossy();
        line = match words.next() {
            Some(value) => line.with(&option, value),
            None => line.with_flag(&option),
        };
    }
    line.with_flag("--dry-run")
}

/// The user's command as a dry run, with its input passed through a filter of `jq`.
fn same_command_after(filter: &str, name: &str) -> Advice {
    let file = if Path::new(name).is_file() { path_argument(Path::new(name)) } else { "FILE".to_owned() };
    (format!("jq -c {} {file} | ", quoted(filter)), from_stdin(same_command_with("--input-format jsonl"))).into()
}

fn decoded(line: u64, part: &str, text: &[u8]) -> Result<Vec<u8>, ReadError> {
    STANDARD.decode(text).map_err(|_| ReadError::invalid(line, format!("the {part} is not base64")))
}
