//! The cells of every CSV that raftctl writes.
//!
//! A spreadsheet computes `=1+1` and turns `01234` into 1234, even in double quotes. After an apostrophe, both stay text.

use raftctl_inspect::text::has_csv_punctuation;

const ESCAPE: char = '\'';

/// Spreadsheets may split a line at these as well as at commas.
const OTHER_DELIMITERS: [char; 2] = [';', '\t'];

/// Where such a spreadsheet begins a new cell.
const CELL_BREAKS: [char; 4] = [';', '\t', '\n', '\r'];

/// Spreadsheets round a longer number when they show it, and save what they show.
const NUMBER_CHARACTERS_MAX: usize = 11;

/// The lengths at which Excel and LibreOffice cut a cell, in units of UTF-16.
const CELL_LIMITS: [usize; 2] = [32_767, 65_535];

const WORDS_OF_DATES: &str = "january february march april may june july august september october november december \
                              monday tuesday wednesday thursday friday saturday sunday";

/// As in `1e5`, `2026-01-02T03:04Z` and `5 pm`.
const WORDS_AFTER_DIGITS: [&str; 7] = ["e", "t", "z", "a", "p", "am", "pm"];

/// Which texts get an apostrophe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Escape {
    /// Only those that a spreadsheet would compute. Programs rely on the bytes of all others.
    Formulas,
    /// All that a spreadsheet would change, in a way that `unescaped` undoes.
    Reversibly,
}

/// A cell, escaped and quoted (RFC 4180) as necessary.
pub fn cell(text: &str, escape: Escape) -> String {
    let (needs_escape, must_stay_whole) = match escape {
        Escape::Formulas => (is_formula(text), text.split(OTHER_DELIMITERS).skip(1).any(is_formula)),
        Escape::Reversibly => (text.starts_with(ESCAPE) || would_change(text), text.contains(OTHER_DELIMITERS)),
    };
    let text = if escape == Escape::Formulas && hides_formula(text) { &with_escaped_parts(text) } else { text };
    let text = if needs_escape { format!("{ESCAPE}{text}") } else { text.to_owned() };
    if must_stay_whole || text.contains([',', '"', '\n', '\r']) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text
    }
}

/// Appends `cell(text, Escape::Formulas)`. Most texts stay as they are, and one pass finds that out.
pub fn push_cell(text: &str, line: &mut String) {
    if has_csv_punctuation(text) || is_formula(text) {
        line.push_str(&cell(text, Escape::Formulas));
    } else {
        line.push_str(text);
    }
}

/// Whether a part of the text becomes a formula in a spreadsheet that expects another delimiter, as Excel does in many
/// countries. Such a spreadsheet ignores the quotes of the cell.
pub fn hides_formula(text: &str) -> bool {
    text.split(CELL_BREAKS).skip(1).any(is_active_part)
}

fn with_escaped_parts(text: &str) -> String {
    let mut escaped = String::new();
    for part in text.split_inclusive(CELL_BREAKS) {
        if !escaped.is_empty() && is_active_part(part) {
            escaped.push(ESCAPE);
        }
        escaped.push_str(part);
    }
    escaped
}

/// Lists and options begin with a dash too, but without `(` or `|` they can call nothing.
fn is_active_part(part: &str) -> bool {
    let part = part.trim_start_matches(['"', ' ']);
    is_formula(part) && (part.starts_with('=') || part.contains(['(', '|']))
}

/// The text of a cell that was escaped reversibly.
pub fn unescaped(field: &str) -> &str {
    field.strip_prefix(ESCAPE).unwrap_or(field)
}

/// Whether the apostrophe of a field seems to be meant for a spreadsheet.
pub fn looks_escaped(field: &str) -> bool {
    field.strip_prefix(ESCAPE).is_some_and(|text| !text.ends_with(ESCAPE) && would_change(text))
}

/// Whether a field has exactly the length at which a spreadsheet cuts a longer one.
pub fn looks_truncated(field: &str) -> bool {
    field.len() >= CELL_LIMITS[0] && CELL_LIMITS.contains(&field.encode_utf16().count())
}

fn is_formula(text: &str) -> bool {
    // Spreadsheets may drop these characters before they look at a cell.
    let text = text.trim_matches(|sign: char| sign.is_whitespace() || sign == '\0');
    let is_number = || text.parse::<f64>().is_ok_and(f64::is_finite);
    text.len() > 1 && text.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) && !is_number()
}

fn would_change(text: &str) -> bool {
    let is_boolean = ["true", "false"].iter().any(|word| text.trim().eq_ignore_ascii_case(word));
    let may_be_converted = resembles_number_or_date(text) && !is_canonical_number(text);
    is_formula(text) || is_boolean || may_be_converted || text.starts_with(char::is_whitespace)
}

/// Whether a spreadsheet saves this number as it has read it.
fn is_canonical_number(text: &str) -> bool {
    // Smaller numbers get an exponent.
    let is_canonical = |number: f64| number.abs() >= 0.001 && number.to_string() == text;
    text == "0" || text.len() <= NUMBER_CHARACTERS_MAX && text.parse().is_ok_and(is_canonical)
}

fn resembles_number_or_date(text: &str) -> bool {
    let begins_with_word = text.starts_with(char::is_alphabetic);
    let belongs = |word: String| {
        word.len() >= 3 && WORDS_OF_DATES.split(' ').any(|name| name.starts_with(&word))
            || !begins_with_word && WORDS_AFTER_DIGITS.contains(&word.as_str())
    };
    let words = text.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
    !text.starts_with(['{', '[', '"', '/'])
        && text.contains(char::is_numeric)
        && words.map(str::to_lowercase).all(belongs)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(text: &str) -> [String; 2] {
        [Escape::Formulas, Escape::Reversibly].map(|escape| cell(text, escape))
    }

    #[test]
    fn a_formula_is_always_escaped() {
        for text in ["=1+1", "+A1", "-2+3", "@SUM(A1)", " =1", "\0=1", "-inf"] {
            assert_eq!(cells(text), [format!("'{text}"), format!("'{text}")]);
        }
    }

    #[test]
    fn words_and_plain_numbers_keep_their_bytes() {
        for text in ["", "green", "a/1", "-", "0", "-5", "1.5", "235000", "[1]", "3f2c", "it's", "a=b", "march"] {
            assert_eq!(cells(text), [text, text]);
        }
    }

    #[test]
    fn only_an_export_escapes_what_a_spreadsheet_would_convert() {
        let numbers = ["01234", "+49", "-0", "1.10", "1e5", "123456789012", "5%", "$5", "(5)"];
        for text in numbers.into_iter().chain(["2026-01-02", "1/2", "5 pm", "SEPT2", "true", "'a", " a"]) {
            assert_eq!(cells(text), [text.to_owned(), format!("'{text}")]);
        }
    }

    #[test]
    fn text_that_would_leave_its_cell_is_quoted() {
        for (text, wanted) in [("a,b", "\"a,b\""), ("say \"so\"", "\"say \"\"so\"\"\""), ("a\n", "\"a\n\"")] {
            assert_eq!(cells(text), [wanted, wanted]);
        }
        assert_eq!(cell("a;=1\n@F(1)\n- b", Escape::Formulas), "\"a;'=1\n'@F(1)\n- b\"");
        assert_eq!(cells("a;b"), ["a;b", "\"a;b\""]);
    }

    #[test]
    fn an_appended_cell_is_escaped_like_any_other() {
        for sign in ('\0'..='\u{a0}').chain(['＝']) {
            for text in [format!("{sign}a"), format!("{sign}=1"), format!("a{sign}=1")] {
                let mut line = String::new();
                push_cell(&text, &mut line);
                assert_eq!(line, cell(&text, Escape::Formulas));
            }
        }
    }
}
