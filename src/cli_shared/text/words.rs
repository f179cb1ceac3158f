//! Splits a line into words and quotes words for a line, by the rules of a POSIX shell, but without any expansion. Also
//! puts nouns into the plural.

use std::ffi::OsString;
use std::fmt::Display;
use std::os::unix::ffi::OsStringExt as _;

use raftctl_diagnostic::{Code, Failure};

/// Why a line cannot be split into words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WordsError {
    #[error("unclosed single quote at byte {at}")]
    SingleQuote { at: usize },
    #[error("unclosed double quote at byte {at}")]
    DoubleQuote { at: usize },
    #[error("the line ends with a backslash")]
    Backslash,
}

/// Splits a line into words, which are separated by blanks. `'…'` is literal, `"…"` has the escapes `\"` and `\\`, a
/// backslash outside quotes makes the next byte literal, and `#` at the start of a word begins a comment.
pub fn split(line: &[u8]) -> Result<Vec<OsString>, WordsError> {
    let mut words = Vec::new();
    let mut word: Option<Vec<u8>> = None;
    let mut at = 0;
    while at < line.len() {
        match line[at] {
            b' ' | b'\t' | b'\r' => words.extend(word.take().map(OsString::from_vec)),
            b'#' if word.is_none() => break,
            b'\'' => {
                let length = line[at + 1..].iter().position(|byte| *byte == b'\'');
                let length = length.ok_or(WordsError::SingleQuote { at })?;
                word.get_or_insert_default().extend_from_slice(&line[at + 1..at + 1 + length]);
                at += length + 1;
            }
            b'"' => at = double_quoted(line, at, word.get_or_insert_default())?,
            b'\\' => {
                at += 1;
                word.get_or_insert_default().push(*line.get(at).ok_or(WordsError::Backslash)?);
            }
            byte => word.get_or_insert_default().push(byte),
        }
        at += 1;
    }
    words.extend(word.map(OsString::from_vec));
    Ok(words)
}

/// Reads the text between the quote at `open` and the next one; returns the position of the latter.
fn double_quoted(line: &[u8], open: usize, word: &mut Vec<u8>) -> Result<usize, WordsError> {
    let mut at = open + 1;
    while at < line.len() {
        match (line[at], line.get(at + 1)) {
            (b'"', _) => return Ok(at),
            (b'\\', Some(next @ (b'"' | b'\\'))) => {
                word.push(*next);
                at += 1;
            }
            (byte, _) => word.push(byte),
        }
        at += 1;
    }
    Err(WordsError::DoubleQuote { at: open })
}

/// Refuses a line of which `drops_text` is true: nobody can tell whether its quotes are syntax or text.
pub fn refuse_dropped_text(line: &[u8]) -> Result<(), Failure> {
    if !drops_text(line) {
        return Ok(());
    }
    Err(Failure::new(Code::InvalidLine, "invalid command").cause(
        "quotes or backslashes inside a word would be lost; put the whole word in single quotes, as in '{\"port\":80}'",
    ))
}

/// Whether `split` removes quotes or backslashes that were probably meant as text, as in `{"port":80}` or `C:\data`.
/// Quotes around a whole word or the value of an option are deliberate, and so is a backslash that is needed.
fn drops_text(line: &[u8]) -> bool {
    let (mut word_start, mut has_bare, mut has_quoted) = (0, false, false);
    let mut at = 0;
    while let Some(byte) = line.get(at) {
        match byte {
            b' ' | b'\t' | b'\r' => (word_start, has_bare, has_quoted) = (at + 1, false, false),
            b'#' if at == word_start => break,
            b'\\' if matches!(line.get(at + 1), Some(b' ' | b'\t' | b'\'' | b'"' | b'\\' | b'#')) => at += 1,
            b'\\' => return true,
            b'\'' | b'"' => {
                let close = match byte {
                    b'"' => double_quoted(line, at, &mut Vec::new()).ok(),
                    _ => (at + 1..line.len()).find(|close| line[*close] == b'\''),
                };
                let Some(close) = close else { return false };
                // SQL and CSV double a quote to keep it.
                if line.get(close + 1) == Some(byte) {
                    return true;
                }
                (at, has_quoted) = (close, true);
            }
            b'=' if !has_quoted && line[word_start..].starts_with(b"--") => has_bare = false,
            _ => has_bare = true,
        }
        if has_bare && has_quoted {
            return true;
        }
        at += 1;
    }
    false
}

/// How the quotes of a line end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quotes {
    /// The quote that is still open, so that the next line belongs to the command.
    pub open: Option<u8>,
    /// Whether a quote touches a letter, as the apostrophe in `don't` does, or the line ends with a backslash. If the
    /// command is then invalid, the next lines may have been meant as its text.
    pub are_doubtful: bool,
}

/// Follows the quotes of one line, by the rules of `split`. `open` is the quote that earlier lines of the command have
/// left open. An apostrophe in a word opens no text of several lines: `split` refuses that line.
pub fn quotes_after(line: &[u8], open: Option<u8>) -> Quotes {
    let is_letter = |byte: Option<&u8>| byte.is_some_and(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii());
    let mut quotes = Quotes { open, are_doubtful: false };
    let (mut in_word, mut is_apostrophe, mut at) = (open.is_some(), false, 0);
    while let Some(byte) = line.get(at) {
        match (quotes.open, byte) {
            (Some(quote), byte) if quote == *byte => {
                quotes.open = None;
                quotes.are_doubtful |= is_letter(line.get(at + 1));
            }
            (Some(b'"'), b'\\') if matches!(line.get(at + 1), Some(b'"' | b'\\')) => at += 1,
            (Some(_), _) => {}
            (None, b'\'' | b'"') => {
                quotes.open = Some(*byte);
                is_apostrophe = at > 0 && is_letter(line.get(at - 1));
                quotes.are_doubtful |= is_apostrophe;
            }
            (None, b'\\') => {
                at += 1;
                quotes.are_doubtful |= at == line.len();
            }
            (None, b'#') if !in_word => break,
            (None, _) => {}
        }
        in_word = quotes.open.is_some() || !matches!(byte, b' ' | b'\t' | b'\r');
        at += 1;
    }
    if is_apostrophe {
        quotes.open = None;
    }
    quotes
}

/// `1 key`, `2 keys`, `0 entries`; `noun` is the singular.
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    match noun.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
        _ if count == "1" => format!("1 {noun}"),
        Some(stem) => format!("{count} {stem}ies"),
        None => format!("{count} {noun}s"),
    }
}

/// `counted` for numbers that can be large: `1,000,000 keys`.
pub fn counted_in_groups(count: u64, noun: &str) -> String {
    counted(indicatif::HumanCount(count), noun)
}

/// ` in 2.5 s`, for the sentence at the end of long work. Work of less than a second needs no time.
pub fn took(span: std::time::Duration) -> String {
    if span.as_secs() == 0 { String::new() } else { format!(" in {:.1} s", span.as_secs_f64()) }
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::quoting::quoted;

    use super::*;

    #[test]
    fn only_one_has_the_singular() {
        let texts = [counted(0, "key"), counted(1, "entry"), counted(2, "entry"), counted(11, "day")];
        assert_eq!(texts, ["0 keys", "1 entry", "2 entries", "11 days"]);
    }

    #[test]
    fn quoted_text_is_read_back_by_shells_and_by_raftctl() {
        let odd =
            ["", "a b", "it's", "$(touch ran)", "`x`", "a\nb", "a\\", "\"!\"", "~", "#x", "{a,b}", "*", "-n", "é;"];
        let line = odd.map(quoted).join(" ");
        assert_eq!(split(line.as_bytes()).unwrap(), odd);
        let script = format!("printf '%s\\0' {line}");
        let output = std::process::Command::new("sh").args(["-c", &script]).output().expect("there is a shell");
        assert_eq!(String::from_utf8_lossy(&output.stdout), odd.map(|text| format!("{text}\0")).concat());
        assert_eq!(quoted("user:17,a=b"), "user:17,a=b");
    }

    fn words(line: &str) -> Vec<String> {
        split(line.as_bytes()).unwrap().into_iter().map(|word| word.into_string().unwrap()).collect()
    }

    #[test]
    fn quoted_parts_join_their_word_and_keep_their_blanks() {
        assert_eq!(words("put colour green"), ["put", "colour", "green"]);
        assert_eq!(words(r#"put 'a b' "c \"d\" \n" e\ f"#), ["put", "a b", "c \"d\" \\n", "e f"]);
        assert_eq!(words("put a'b'\"c\"d ''"), ["put", "abcd", ""]);
    }

    #[test]
    fn quotes_and_backslashes_that_look_like_text_are_told_from_deliberate_ones() {
        let lossy = [r#"{"port":80}"#, r#""{"a":1}""#, "['a']", r#"a="b""#, r"C:\data", "'it''s'", r"$'a\n'", r"a\.b"];
        for word in lossy {
            assert!(drops_text(format!("put k {word}").as_bytes()), "{word}");
        }
        let deliberate = [r#""a \"b\" \n""#, r"a\ b", "''", "v --expect='a b'", r#"v # {"a"}"#, r#"'it'"'"'s'"#];
        for word in deliberate.map(str::to_owned).into_iter().chain(lossy.map(quoted)) {
            assert!(!drops_text(format!("put k {word}").as_bytes()), "{word}");
        }
    }

    #[test]
    fn comments_begin_only_where_a_word_could() {
        assert_eq!(words("  # nothing here"), Vec::<String>::new());
        assert_eq!(words("put a#b c # rest"), ["put", "a#b", "c"]);
    }

    #[test]
    fn only_an_open_quote_at_the_start_of_a_text_goes_on_with_the_next_line() {
        let after = |line: &str| quotes_after(line.as_bytes(), None);
        for line in
            ["put k 'To remove", "put k \"it's", "put k --value='a", "put k 'it'\\''s", "put k $'a", "put k 'a\\"]
        {
            assert!(after(line).open.is_some(), "{line}");
        }
        for line in ["put k v", "put k 'a' \"b\"", "put k v # it's", "put k \\'", "put k \"a \\\" b\"", "put k 'a\\'"] {
            assert_eq!(after(line), Quotes::default(), "{line}");
        }
        for line in ["put k it's", "put k 'don't forget", "put k O'Brien", "put k a\\"] {
            assert_eq!(after(line), Quotes { open: None, are_doubtful: true }, "{line}");
        }
        assert_eq!(quotes_after(b"it's over' # '", Some(b'"')).open, Some(b'"'));
        assert_eq!(quotes_after(b"over\" # \"", Some(b'"')), Quotes::default());
    }

    #[test]
    fn an_open_quote_is_named() {
        assert_eq!(split(b"put 'a"), Err(WordsError::SingleQuote { at: 4 }));
        assert_eq!(split(b"put \"a"), Err(WordsError::DoubleQuote { at: 4 }));
        assert_eq!(split(b"put a\\"), Err(WordsError::Backslash));
    }
}
