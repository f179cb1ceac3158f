//! Reads `.env` files: `NAME=value`, with the quotes and comments that shells and Docker Compose share.
//!
//! Variables are not expanded, so the result does not depend on the environment of the command.

use std::io::BufRead;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::rows::{Lines, ROW_BYTES_MAX, ReadError, Reading, Row, Sink, without_end, without_mark};

/// Whether a line begins like an assignment.
pub fn is_assignment(line: &str) -> bool {
    assignment(line).is_some()
}

/// Refuses a text whose lines are all base64. With its padding, a key such as `YQ==` looks like an assignment.
pub fn refuse_base64(text: impl BufRead) -> Result<(), ReadError> {
    let mut lines = Lines::new(text);
    while let Some(line) = lines.read()? {
        if STANDARD.decode(without_end(&line)).is_err() {
            return Ok(());
        }
    }
    let cause = "every line is base64, as in a list of keys; export keys with `raftctl scan -o json`".to_owned();
    Err(ReadError::Ambiguous { line: 1, cause, choices: vec![("a .env file", "--input-format env".to_owned())] })
}

pub fn read(text: impl BufRead, sink: &mut Sink<'_>) -> Result<Reading, ReadError> {
    let mut lines = Lines::new(text);
    let mut reading = Reading::of("a .env file");
    while let Some(text) = lines.read()? {
        let line = lines.number;
        let content = without_end(without_mark(&text)).trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let (name, rest) = assignment(content).ok_or_else(|| ReadError::invalid(line, "expected NAME=value"))?;
        let quote = rest.trim_start().chars().next().filter(|first| ['"', '\'', '`'].contains(first));
        let value = match quote {
            Some(quote) => quoted_value(&mut lines, &rest.trim_start()[1..], quote)?,
            None => unquoted_value(rest).to_owned(),
        };
        if quote != Some('\'') && has_variable(if value.contains('\n') { &value } else { rest }) {
            reading.warn(line, "variables such as ${HOME} are stored as text, not expanded");
        }
        // `docker run --env-file` would keep that text.
        if quote.is_none() && rest.trim_matches([' ', '\t']) != value {
            reading.warn(line, "the text from ` #` on is a comment; to keep it, put the value in single quotes");
        }
        if quote.is_none() && value.contains('\\') {
            reading.warn(line, "backslashes are stored as they are; convert a Java .properties file to JSON first");
        }
        sink(Row::new(line, name, value))?;
    }
    Ok(reading)
}

/// The name, and the text after the equals sign.
fn assignment(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.split_once('=')?;
    let without_keyword = ["export", "declare -x"].iter().find_map(|keyword| name.strip_prefix(keyword));
    let name = without_keyword.filter(|rest| rest.starts_with([' ', '\t'])).unwrap_or(name).trim();
    let is_name = !name.is_empty() && name.chars().all(|sign| sign.is_alphanumeric() || "_.-/".contains(sign));
    is_name.then_some((name, rest))
}

/// A comment needs a blank before its sign, so `#ff0000` is a value.
fn unquoted_value(text: &str) -> &str {
    let comment = text.match_indices('#').map(|(at, _)| at).find(|at| text[..*at].ends_with([' ', '\t']));
    text[..comment.unwrap_or(text.len())].trim_matches([' ', '\t'])
}

/// Reads up to the closing quote, which may be in a later line. `start` is the text after the opening quote.
fn quoted_value(lines: &mut Lines<impl BufRead>, start: &str, quote: char) -> Result<String, ReadError> {
    let first_line = lines.number;
    let invalid = |cause| ReadError::invalid(first_line, cause);
    if quote == '"' && is_windows_path(start) {
        return Err(invalid("in double quotes, a backslash begins an escape; put a Windows path in single quotes"));
    }
    let mut value = String::new();
    let mut text = start.to_owned();
    loop {
        let mut signs = text.chars();
        while let Some(sign) = signs.next() {
            if sign == quote {
                let rest = signs.as_str().trim_start();
                if !rest.is_empty() && !rest.starts_with('#') {
                    return Err(invalid("the value goes on after its closing quote"));
                }
                return Ok(value);
            }
            let escape = if sign == '\\' { escape_at(signs.as_str(), quote) } else { None };
            if escape.is_some() {
                signs.next();
            }
            value.push(escape.unwrap_or(sign));
        }
        if value.len() > ROW_BYTES_MAX {
            return Err(ReadError::too_long(first_line));
        }
        value.push('\n');
        text = without_end(&lines.read()?.ok_or_else(|| invalid("a quote is not closed"))?).to_owned();
    }
}

/// What a backslash before `text` stands for, together with the first character; none if the backslash is literal.
fn escape_at(text: &str, quote: char) -> Option<char> {
    if quote == '"' {
        return escaped(text.chars().next()?);
    }
    // Docker Compose reads `'Let\'s go'`. In `'C:\data\'`, the last quote ends the value.
    let rest = text.strip_prefix(quote)?.trim_start();
    (!rest.is_empty() && !rest.starts_with('#')).then_some(quote)
}

/// What a backslash and this character stand for in double quotes.
fn escaped(sign: char) -> Option<char> {
    match sign {
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        '"' | '\\' | '$' => Some(sign),
        _ => None,
    }
}

/// Whether the text is a path such as `C:\new`, of which escapes would make something else.
fn is_windows_path(text: &str) -> bool {
    let has_drive =
        matches!(text.as_bytes(), [letter, b':', b'\\', next, ..] if letter.is_ascii_alphabetic() && *next != b'\\');
    has_drive && text.split('\\').skip(1).any(|part| part.chars().next().and_then(escaped).is_some())
}

fn has_variable(text: &str) -> bool {
    let is_variable = |at: usize| {
        !text[..at].ends_with('\\')
            && text[at + 1..].starts_with(|next: char| next == '{' || next.is_ascii_alphabetic())
    };
    text.match_indices('$').any(|(at, _)| is_variable(at))
}

#[cfg(test)]
mod tests {
    use super::super::rows::found_by;
    use super::*;

    #[test]
    fn quotes_and_comments_work_as_in_a_shell() {
        for (text, wanted) in [
            ("# settings\r\n\r\nA=1\r\nexport B = two words  \r\n", "3 A=1 | 4 B=two words"),
            ("A=\nB=x=y\nexported=1", "1 A= | 2 B=x=y | 3 exported=1"),
            ("A=#ff0000 # red\nB=a#b\nC= # none", "1 A=#ff0000 | 2 B=a#b | 3 C="),
            (r#"A="x # \"y\"\n\d" # note"#, "1 A=x # \"y\"\n\\d"),
            (r"A='C:\new $HOME'", r"1 A=C:\new $HOME"),
            ("A='Let\\'s go'\nB='C:\\d\\'\nC=`{\"a\":'b'}`", "1 A=Let's go | 2 B=C:\\d\\ | 3 C={\"a\":'b'}"),
            (r"A=C:\new", r"1 A=C:\new"),
            ("A=\"one \r\n\r\n# two\"\r\nB=2", "1 A=one \n\n# two | 4 B=2"),
            ("A=1\nB: 2\n", "invalid line 2: expected NAME=value"),
            ("A=1\nB='2\nC=3\n", "invalid line 2: a quote is not closed"),
            ("A='it's'", "invalid line 1: the value goes on after its closing quote"),
        ] {
            assert_eq!(found_by(|sink| read(text.as_bytes(), sink)), wanted, "{text:?}");
        }
        assert!(found_by(|sink| read(&br#"A="C:\new""#[..], sink)).contains("single quotes"));
    }

    #[test]
    fn a_variable_or_a_comment_in_a_value_gets_a_warning() {
        let warnings = |text: &str| read(text.as_bytes(), &mut |_| Ok(())).unwrap().warnings.len();
        assert_eq!(["A=${HOME}/x", "A=\"$HOME\"", "A='$HOME'", "A=5$", "A=b #1"].map(warnings), [1, 1, 0, 0, 1]);
        assert_eq!([r"town=K\u00f6ln", r"url=http\://a", r"A='C:\new'"].map(warnings), [1, 1, 0]);
    }
}
