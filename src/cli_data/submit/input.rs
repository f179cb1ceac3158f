//! Opens the input of `submit -f`, and tells commands from data by their content.
//!
//! A file is read twice, because all of it is checked before the first write. Data from a pipe is therefore copied to a
//! temporary file. Commands from a pipe are sent as they arrive, so only their first line is read ahead.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Cursor, IsTerminal as _, Read, Seek as _};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::base::files;
use raftctl_cli_shared::base::input_lines::Blocking;
use raftctl_cli_shared::connection::requests::write::parse::OPERATIONS;
use raftctl_cli_shared::text::hints::did_you_mean;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::{SameCommand, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text::{self, TextReader};
use raftctl_storage::snapshot_file::SNAPSHOT_MAGIC;

use super::InputFormat;
use super::import::{dotenv, export, listing_failure};

/// Maximum number of bytes that are read to find the first line with content.
const PEEK_BYTES_MAX: u64 = 1024 * 1024;

/// Words with which people begin a command that `submit` does not take.
const OTHER_FIRST_WORDS: [&str; 7] = ["raftctl", "submit", "etcdctl", "get", "del", "set", "SET"];

/// A file or stdin, before anything was read.
pub(super) struct Source {
    /// Its name in messages.
    pub name: String,
    path: Option<PathBuf>,
    /// None for stdin.
    file: Option<File>,
}

pub(super) enum Input {
    Commands(Commands),
    Data { file: File, format: InputFormat },
}

pub(super) struct Commands {
    pub bytes: Box<dyn Read + Send>,
    /// None for a stream.
    pub regular: Option<RegularFile>,
    /// Whether a person types them.
    pub is_terminal: bool,
    /// Whether there are only blank lines and comments.
    pub is_empty: bool,
    pub looks_like_data: bool,
}

/// A file that can be read again. Stdin may be one, of which an earlier command has read a part.
pub(super) struct RegularFile {
    file: File,
    start: u64,
    pub size_bytes: u64,
}

impl RegularFile {
    fn of(mut file: File) -> io::Result<Option<RegularFile>> {
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Ok(None);
        }
        let start = file.stream_position()?;
        Ok(Some(RegularFile { file, start, size_bytes: metadata.len().saturating_sub(start) }))
    }

    /// All earlier readers must have ended, because they share one position.
    pub(super) fn read_again(&self) -> io::Result<Box<dyn Read + Send>> {
        let mut file = self.file.try_clone()?;
        file.seek(io::SeekFrom::Start(self.start))?;
        Ok(Box::new(file))
    }
}

impl Source {
    pub(super) fn open(path: Option<&Path>) -> Result<Source, Failure> {
        let Some(path) = path.filter(|path| path.as_os_str() != "-") else {
            return Ok(Source { name: "the input".to_owned(), path: None, file: None });
        };
        let name = path.display().to_string();
        let unreadable = Failure::new(Code::LinesUnreadable, format!("cannot read {name}"));
        if path.is_dir() {
            return Err(unreadable.cause("it is a directory").fix("name one file in it"));
        }
        let file = File::open(path).map_err(|error| unreadable.because(&error).fix("check the path"))?;
        Ok(Source { name, path: Some(path.to_owned()), file: Some(file) })
    }

    /// Blocks until the first line with content has arrived, and for data from a pipe until its end.
    pub(super) fn recognize(self, named: Option<InputFormat>) -> Result<Input, Failure> {
        let unreadable = |error: io::Error| files::unreadable(Code::LinesUnreadable, &self.name, &error);
        let file = self
            .file
            .as_ref()
            .map_or_else(|| io::stdin().as_fd().try_clone_to_owned().map(File::from), File::try_clone);
        let regular = file.and_then(RegularFile::of).map_err(unreadable)?;
        let bytes: Box<dyn Read + Send> = match &self.file {
            Some(file) => Box::new(file.try_clone().map_err(unreadable)?),
            None => Box::new(io::stdin()),
        };
        let mut recorded = Recorded { source: Blocking(bytes), bytes: Vec::new() };
        let first_line = first_line_with_content(&mut recorded);
        let found = first_line.as_ref().map_or(InputFormat::Commands, |line| format_of(line, self.path.as_deref()));
        let is_empty = first_line.is_none() && (recorded.bytes.len() as u64) < PEEK_BYTES_MAX;
        if let Some(failure) = self.refusal_of_binary(&recorded.bytes) {
            return Err(failure);
        }
        // A person who types a command with a mistake must get its error at once, and not at the end of the input.
        let is_terminal = self.file.is_none() && io::stdin().is_terminal();
        let found = if is_terminal { InputFormat::Commands } else { found };
        let first_line = first_line.filter(|_| named.is_none() && !is_terminal);
        if first_line.as_ref().is_some_and(|line| is_listing(&String::from_utf8_lossy(line))) {
            return Err(listing_failure(&self.name));
        }
        if let Some(line) = first_line
            && let Some((format, fix)) = unsupported_format(&line, self.path.as_deref())
        {
            let failure = Failure::new(Code::InvalidRow, format!("cannot import {}", self.name));
            return Err(failure.cause(format!("it looks like {format}, which `submit` does not read")).fix(fix));
        }
        let format = named.unwrap_or(found);
        let mut whole = Cursor::new(recorded.bytes).chain(recorded.source);
        if format == InputFormat::Commands {
            let looks_like_data = found != InputFormat::Commands;
            return Ok(Input::Commands(Commands {
                bytes: Box::new(whole),
                regular,
                is_terminal,
                is_empty,
                looks_like_data,
            }));
        }
        let mut file = match &self.file {
            Some(file) if regular.is_some() => file.try_clone().map_err(unreadable)?,
            _ => copy_to_temporary_file(&mut whole)?,
        };
        file.rewind().map_err(unreadable)?;
        Ok(Input::Data { file, format })
    }

    /// The error for a file that is not text, if its first bytes show what it is.
    fn refusal_of_binary(&self, start: &[u8]) -> Option<Failure> {
        let path = self.path.as_deref().map_or_else(|| "FILE".to_owned(), quoted_path);
        let failure = Failure::new(Code::InvalidLine, format!("{} is not text", self.name));
        if start.starts_with(b"PK\x03\x04") || start.starts_with(b"\xd0\xcf\x11\xe0") {
            let failure = failure.cause("it is a spreadsheet, or a ZIP archive");
            return Some(failure.fix("save the sheet as \"CSV UTF-8\", or unpack the archive"));
        }
        if start.starts_with(b"\x1f\x8b") {
            let fix = (format!("gzip -dc {path} | "), from_stdin(same_command()));
            return Some(failure.cause("it is compressed with gzip").fix(fix));
        }
        if start.starts_with(&[0; 4]) {
            return Some(failure.cause("it begins with zero bytes").fix("check the path"));
        }
        if start.starts_with(b"SQLite format 3\0") {
            return Some(failure.cause("it is an SQLite database").fix("export a table with `sqlite3 -csv -header`"));
        }
        if start.starts_with(b"PAR1\x15") {
            return Some(failure.cause("it is a Parquet file").fix("convert it to CSV or JSON Lines"));
        }
        if start.starts_with(&SNAPSHOT_MAGIC) {
            let fix = raftctl("restore").with(format_args!("--all --from {path} --dry-run"));
            return Some(failure.cause("it is a backup").fix(("to see which of its keys are missing: ", fix)));
        }
        None
    }
}

/// The user's command, with stdin in place of its file.
pub(super) fn from_stdin(line: SameCommand) -> SameCommand {
    line.omit("--file").omit("stdin").with_arguments(["-"])
}

/// A reader that keeps what it has read, so that it can be read again.
struct Recorded<R> {
    source: R,
    bytes: Vec<u8>,
}

impl<R: Read> Read for Recorded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        self.bytes.extend_from_slice(&buffer[..count]);
        Ok(count)
    }
}

/// The first line that is neither blank nor a comment. After an error there is none: the reader of the format meets that
/// error again, and reports it with its line.
fn first_line_with_content(bytes: impl Read) -> Option<Vec<u8>> {
    let lines = BufReader::new(TextReader::new(bytes)).take(PEEK_BYTES_MAX).split(b'\n').map_while(Result::ok);
    let mut lines = lines.map(|line| text::trim_line(&line).to_vec());
    lines.find(|line| line.trim_ascii().first().is_some_and(|first| *first != b'#'))
}

/// A command wins over the name of the file, because files of commands may have any name. A line that fits no format
/// counts as a command with a mistake.
fn format_of(first_line: &[u8], path: Option<&Path>) -> InputFormat {
    let line = String::from_utf8_lossy(first_line);
    let content = line.trim();
    if is_command(content) {
        return InputFormat::Commands;
    }
    let extension = extension_of(path);
    let is_csv_by_name = ["csv", "tsv"].contains(&extension.as_str());
    // The key in a line of `scan` may contain `=`. In a .env file, a tab comes before a comment or ` = `.
    let is_of_env = |rest: &str| rest.starts_with('#') || rest.split(' ').next() == Some("=");
    let is_pair_with_tab = matches!(content.split('\t').collect::<Vec<_>>()[..], [key, value] if !is_of_env(value.trim_start()) && !key.trim_end().ends_with('=') && key != "export");
    if resembles_command(content.split(['=', ',', ';', '\t', '|']).next().unwrap_or_default()) && !is_csv_by_name {
        InputFormat::Commands
    } else if ["jsonl", "ndjson"].contains(&extension.as_str()) && content != "[" {
        InputFormat::Jsonl
    } else if extension == "json" || content.starts_with(['{', '[']) && !is_ini_section(content) {
        InputFormat::Json
    } else if content == export::YAML_SEPARATOR {
        InputFormat::Yaml
    } else if is_csv_by_name || is_pair_with_tab || content.starts_with("sep=") && content.len() <= "sep=;".len() {
        InputFormat::Csv
    } else if dotenv::is_assignment(content) {
        InputFormat::Env
    } else if line.contains([',', ';', '\t', '|']) {
        InputFormat::Csv
    } else {
        InputFormat::Commands
    }
}

/// The name of a well-known format that would be misread as one of ours, and what to do instead.
fn unsupported_format(first_line: &[u8], path: Option<&Path>) -> Option<(&'static str, &'static str)> {
    let line = String::from_utf8_lossy(first_line);
    let content = line.trim();
    let found = format_of(first_line, path);
    if is_command(content) || matches!(found, InputFormat::Json | InputFormat::Jsonl | InputFormat::Yaml) {
        return None;
    }
    let extension = extension_of(path);
    let fits_no_format = found == InputFormat::Commands;
    let first_word = content.split(' ').next().unwrap_or_default();
    let begins_like_yaml = first_word.ends_with(':') || ["-", "---", "%YAML"].contains(&first_word);
    if extension == "properties" {
        let fix =
            "convert it to JSON; if it has only NAME=value, without quotes or backslashes, add --input-format env";
        Some(("a Java .properties file", fix))
    } else if ["yaml", "yml"].contains(&extension.as_str()) || fits_no_format && begins_like_yaml {
        Some(("YAML", "convert it to JSON, for example with `yq`; for a transaction, write `txn` before -f"))
    } else if fits_no_format && is_ini_section(content) {
        Some(("TOML or INI", "convert it to JSON"))
    } else if extension == "xml" || fits_no_format && content.starts_with('<') {
        Some(("XML or HTML", "convert it to CSV or JSON"))
    } else {
        None
    }
}

/// Whether this is the first line of keys as `log`, `snapshot show`, `watch` or `leases` print them for people, or of a
/// document in YAML.
fn is_listing(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().take(3).collect();
    match words[..] {
        ["KEY", "REVISION", "CREATED"] | ["INDEX", "TERM", _] | ["LEASE", "TTL", "LEFT"] | ["+" | "~", _, "="] => true,
        ["schema:", schema] => schema.starts_with("raftctl."),
        ["cluster", _] => line.starts_with("cluster     "),
        ["PREFIX", "KEYS", _] => true,
        [revision, "put" | "delete", _] => revision.parse::<u64>().is_ok() && line.split('\t').count() > 2,
        _ => false,
    }
}

fn is_command(line: &str) -> bool {
    let first_word = line.split([' ', '\t']).next().unwrap_or_default();
    OPERATIONS.contains(&first_word.trim_matches(['"', '\'']))
}

fn extension_of(path: Option<&Path>) -> String {
    path.and_then(Path::extension).unwrap_or_default().to_string_lossy().to_lowercase()
}

/// Whether the text before the first delimiter looks like a command with a mistake.
fn resembles_command(text: &str) -> bool {
    let Some((word, _)) = text.trim().split_once(' ') else { return false };
    did_you_mean(&word.to_lowercase(), OPERATIONS).is_some() || OTHER_FIRST_WORDS.contains(&word)
}

fn is_ini_section(line: &str) -> bool {
    line.strip_prefix('[').is_some_and(|name| name.starts_with(char::is_alphabetic) && !name.contains(','))
}

fn copy_to_temporary_file(bytes: &mut impl Read) -> Result<File, Failure> {
    let failed = |error: io::Error| {
        Failure::new(Code::LinesUnreadable, "cannot copy the input to a temporary file")
            .because(&error)
            .fix("name a file with -f, or set TMPDIR to a directory with enough space")
    };
    let mut file = files::unnamed_temporary_file().map_err(failed)?;
    io::copy(bytes, &mut file).map_err(failed)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_recognized_whatever_the_name_of_their_file() {
        for line in ["put a,b c", "  incr a", "delete a=b", "put\tkey\tvalue", "'put' a b", "txn -f a.json"] {
            for name in ["data.csv", "data.json", ".env", "data"] {
                assert_eq!(format_of(line.as_bytes(), Some(Path::new(name))), InputFormat::Commands, "{line} {name}");
            }
        }
    }

    #[test]
    fn other_formats_are_refused_by_name() {
        for (line, name, wanted) in [
            ("db.url=a", "app.properties", Some("a Java .properties file")),
            ("hosts: a,b", "app.yml", Some("YAML")),
            ("port: 80", "data", Some("YAML")),
            ("- key: a", "data", Some("YAML")),
            ("[database]", "data", Some("TOML or INI")),
            ("<?xml version=\"1.0\"?>", "data", Some("XML or HTML")),
            ("---", "export.yaml", None),
            ("put a: b", "commands.yaml", None),
            ("Exported: today", "data.csv", None),
        ] {
            let found = unsupported_format(line.as_bytes(), Some(Path::new(name)));
            assert_eq!(found.map(|(format, _)| format), wanted, "{line}");
        }
    }

    #[test]
    fn data_is_recognized_without_a_name() {
        for (line, format) in [
            ("key,value", InputFormat::Csv),
            ("Customer number;Name", InputFormat::Csv),
            ("sep=;", InputFormat::Csv),
            ("a\tb", InputFormat::Csv),
            ("HOSTS=a,b", InputFormat::Env),
            ("export PORT = 80", InputFormat::Env),
            ("put=1", InputFormat::Env),
            (" [", InputFormat::Json),
            ("{\"a\":1}", InputFormat::Json),
            ("---", InputFormat::Yaml),
            ("ptu a b,c", InputFormat::Commands),
            ("PUT a b,c", InputFormat::Commands),
            ("raftctl put a 1,2", InputFormat::Commands),
            ("a=b\tvalue", InputFormat::Csv),
            ("a\t=1+1", InputFormat::Csv),
            ("A\t= 1", InputFormat::Env),
            ("A=1\t# one", InputFormat::Env),
            ("[database]", InputFormat::Commands),
        ] {
            assert_eq!(format_of(line.as_bytes(), None), format, "{line}");
        }
    }
}
