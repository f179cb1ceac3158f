//! Parses one line of `submit -` or of the shell as a write. A line has the same arguments as `submit`.

use std::cell::RefCell;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use clap::FromArgMatches as _;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::state_machine::{self as machine, Command};

use super::Operation;
use super::one::{Write, options_of, write_of};
use crate::text::{hints, words};

/// Longest line, in bytes.
pub const LINE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The words with which a line can begin.
pub const OPERATIONS: [&str; 7] = ["put", "delete", "append", "incr", "cas", "txn", "lease"];

thread_local! {
    /// The parser is created once, because that takes longer than to parse a line.
    static PARSER: RefCell<clap::Command> = RefCell::new(
        <Operation as clap::Subcommand>::augment_subcommands(clap::Command::new("line"))
            .no_binary_name(true)
            .disable_help_flag(true)
            .disable_help_subcommand(true)
            .subcommand_required(true),
    );
}

/// The write in a line; none for blank lines and comments.
pub fn parse(line: &[u8]) -> Result<Option<Write>, Failure> {
    parse_unless(line, |_| false)
}

/// `parse` for a line that is parsed again later. None also if its value comes from a pipe, which can be read only once.
pub fn parse_ahead(line: &[u8]) -> Result<Option<Write>, Failure> {
    parse_unless(line, |path| path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir()))
}

fn parse_unless(line: &[u8], skips_file: fn(&Path) -> bool) -> Result<Option<Write>, Failure> {
    let words =
        words::split(line).map_err(|error| Failure::new(Code::InvalidLine, "invalid command").because(&error))?;
    if words.is_empty() {
        return Ok(None);
    }
    if let Some(write) = without_options(&words) {
        return words::refuse_dropped_text(line).map(|()| Some(write));
    }
    let first = words[0].clone();
    let matches = PARSER.with_borrow_mut(|parser| parser.try_get_matches_from_mut(words)).map_err(|error| {
        let text = error.to_string();
        let lines: Vec<&str> = text.lines().take_while(|line| !line.is_empty()).map(str::trim).collect();
        let failure = Failure::new(Code::InvalidLine, "invalid command");
        let cause = lines.join(" ").trim_start_matches("error: ").to_owned();
        failure.cause(match (typographic_character(line), operation_meant(&first)) {
            (Some(sign), _) => format!("{cause}; {sign}"),
            (None, Some(near)) => format!("{cause}; did you mean `{near}`?"),
            (None, None) => cause,
        })
    })?;
    let operation = Operation::from_arg_matches(&matches)
        .map_err(|error| Failure::new(Code::InvalidLine, "invalid command").because(&error))?;
    if takes_stdin(&operation) {
        return Err(Failure::new(Code::InvalidLine, "invalid command")
            .cause("`-f -` cannot read stdin, which supplies the lines"));
    }
    if options_of(&operation).node.is_some() {
        return Err(
            Failure::new(Code::InvalidLine, "invalid command").cause("--node is for a single write, not for lines")
        );
    }
    words::refuse_dropped_text(line)?;
    if file_of(&operation).is_some_and(skips_file) {
        return Ok(None);
    }
    write_of(&operation).map(Some)
}

/// Parses the most common lines without clap, which takes fifty times as long; none for lines that may have options or
/// mistakes.
fn without_options(words: &[OsString]) -> Option<Write> {
    let texts: Vec<&[u8]> = words.iter().map(|word| word.as_bytes()).collect();
    if texts.iter().any(|text| text.starts_with(b"-")) {
        return None;
    }
    let (key, word, operation) = match *texts {
        [b"put", key, value] => (key, "put", machine::Operation::Put { value: value.to_vec() }),
        [b"append", key, value] => (key, "append", machine::Operation::Append { value: value.to_vec() }),
        [b"delete", key] => (key, "delete", machine::Operation::Delete),
        _ => return None,
    };
    Some(Write::one(word, Command { key: key.to_vec(), operation }))
}

/// The operation that the user most likely meant with an unknown first word.
fn operation_meant(first: &OsStr) -> Option<&'static str> {
    let first = first.to_str().filter(|first| !OPERATIONS.contains(first))?;
    hints::did_you_mean(&first.to_lowercase(), OPERATIONS)
}

/// The first typographic character that a word processor or a web page has put in the place of a plain one.
fn typographic_character(line: &[u8]) -> Option<String> {
    let line = std::str::from_utf8(line).ok()?;
    line.chars().zip(1..).find_map(|(one, column)| {
        let plain = match one {
            '\u{2018}'..='\u{201b}' => "'",
            '\u{201c}'..='\u{201f}' => "\"",
            '\u{2010}'..='\u{2015}' => "-",
            one if one.is_whitespace() && !one.is_ascii() => "a plain space",
            _ => return None,
        };
        Some(format!("column {column} contains U+{:04X}, which is not {plain}", u32::from(one)))
    })
}

/// The file with the value or the transaction.
fn file_of(operation: &Operation) -> Option<&Path> {
    match operation {
        Operation::Put(put) => put.value.file.as_deref(),
        Operation::Append(append) => append.value.file.as_deref(),
        Operation::Cas(cas) => cas.value.file.as_deref(),
        Operation::Txn(txn) => Some(&txn.file),
        Operation::Delete(_) | Operation::Incr(_) | Operation::Lease(_) => None,
    }
}

/// Whether the write reads its value from stdin. A line cannot do that, since stdin supplies the lines.
pub fn takes_stdin(operation: &Operation) -> bool {
    file_of(operation).is_some_and(|path| {
        ["-", "/dev/stdin", "/dev/fd/0"].iter().any(|name| path.as_os_str() == *name) || path.ends_with("self/fd/0")
    })
}

#[cfg(test)]
mod tests {
    use raftctl_client::DataRequest;
    use raftctl_diagnostic::Exit;
    use raftctl_kv::state_machine::{Expect, KeyRange, Operation as Machine};

    use super::*;

    fn command(line: &[u8]) -> Command {
        parse(line).unwrap().unwrap().request.into_command().expect("one command was typed")
    }

    #[test]
    fn a_line_holds_what_follows_submit() {
        let put = command(b"put 'a key' \"a value\"");
        assert_eq!(put, Command { key: b"a key".to_vec(), operation: Machine::Put { value: b"a value".to_vec() } });
        let expect = Expect::Value(b"old".to_vec());
        let cas = Machine::Cas { expect, value: b"new".to_vec() };
        assert_eq!(command(b"cas k new --expect old").operation, cas);
        assert_eq!(command(b"incr k -5").operation, Machine::Incr { by: -5 });
        assert_eq!(command(b"put -- --help x").key, b"--help");
        assert_eq!(command(b"lease k off").operation, Machine::Lease { ttl_ms: 0 });
        let leased = parse(b"cas k new --expect old --ttl 2s").unwrap().unwrap();
        let request = DataRequest::write_with_ttl(Command { key: b"k".to_vec(), operation: cas }, 2_000);
        assert_eq!((leased.word, leased.request), ("cas", request));
        assert_eq!(parse(b"   # a comment").unwrap(), None);
    }

    #[test]
    fn a_range_is_deleted_by_one_request_and_never_by_a_mistake() {
        for (line, keys) in [
            (&b"delete --prefix a/"[..], KeyRange::prefix("a/")),
            (b"delete --from a --to b", KeyRange::new("a", "b")),
            (b"delete --to b", KeyRange::new([0], "b")),
            (b"delete --from '' --to b", KeyRange::new([0], "b")),
            (b"delete --all", KeyRange::new([0], [0])),
        ] {
            assert_eq!(parse(line).unwrap().unwrap().request, DataRequest::delete_range(keys), "{line:?}");
        }
        for line in [&b"delete"[..], b"delete a --all", b"delete --from b --to a"] {
            assert_eq!(parse(line).unwrap_err().exit, Exit::Usage, "{line:?}");
        }
        // A variable that is not set must not delete every key.
        for line in [&b"delete --prefix ''"[..], b"delete --from ''", b"delete --from '' --to ''"] {
            assert_eq!(parse(line).unwrap_err().exit, Exit::Usage, "{line:?}");
        }
        // The user wants no deletion yet. Without an error, these lines would delete the keys.
        for line in [&b"delete --prefix a --dry-run"[..], b"delete a --dry-run"] {
            assert!(parse(line).unwrap_err().what.contains("--dry-run"), "{line:?}");
        }
    }

    #[test]
    fn a_line_that_is_no_command_says_why() {
        let failure = parse(b"put only-a-key").unwrap_err();
        assert_eq!((failure.code, failure.exit), (Code::InvalidLine, Exit::Usage));
        assert_eq!(parse(b"jump k v").unwrap_err().code, Code::InvalidLine);
        assert_eq!(parse(b"put 'open").unwrap_err().code, Code::InvalidLine);
        assert!(parse(b"PUT colour green").unwrap_err().cause.unwrap().ends_with("did you mean `put`?"));
        assert!(failure.cause.unwrap().contains("VALUE"), "the missing argument is named");
    }

    #[test]
    fn signs_that_only_look_like_plain_ones_are_named() {
        for (line, sign) in [
            ("put\u{a0}colour green", "column 4 contains U+00A0, which is not a plain space"),
            ("put colour “dark green”", "column 12 contains U+201C, which is not \""),
            ("put colour green —ttl 3s", "column 18 contains U+2014, which is not -"),
        ] {
            let cause = parse(line.as_bytes()).unwrap_err().cause.unwrap();
            assert!(cause.ends_with(sign), "{cause}");
        }
        assert!(parse("put colour “green”".as_bytes()).is_ok(), "a value may have any character");
    }

    #[test]
    fn a_line_on_stdin_cannot_read_its_value_from_stdin() {
        for line in [&b"put a -f -"[..], b"append -f - a", b"cas a --absent --file=-", b"txn -f -"] {
            let failure = parse(line).unwrap_err();
            assert_eq!((failure.code, failure.exit), (Code::InvalidLine, Exit::Usage));
        }
    }

    #[test]
    fn lines_without_options_mean_what_the_parser_says() {
        let words =
            ["put", "delete", "append", "incr", "lease", "cas", "", "-1", "--", "-f", "--ttl", "3s", "a b", "é"];
        let mut short = 0;
        for text in (0..words.len().pow(4)).map(|mut number| {
            let mut chosen = Vec::new();
            while number > 0 {
                chosen.push(OsString::from(words[number % words.len()]));
                number /= words.len();
            }
            chosen
        }) {
            let Some(write) = without_options(&text) else { continue };
            let matches = PARSER.with_borrow_mut(|parser| parser.try_get_matches_from_mut(&text)).expect("it is valid");
            let operation = Operation::from_arg_matches(&matches).expect("it is an operation");
            assert_eq!(write_of(&operation).expect("it is a write"), write, "{text:?}");
            short += 1;
        }
        assert!(short > 100, "{short}");
    }
}
