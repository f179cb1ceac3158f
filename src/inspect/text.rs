//! Users' bytes as text that is safe to print in one line of a terminal.

use std::borrow::Cow;

use unicode_segmentation::UnicodeSegmentation as _;
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// Maximum width of a value in a table on a terminal, in columns.
pub const PREVIEW_CHARACTERS: usize = 60;

/// Maximum length of such a value in bytes: combining marks take no columns, however many there are.
const PREVIEW_BYTES_MAX: usize = 2048;

/// Zero-width joiner: joins several emoji into one, and in some scripts letters into a syllable.
const JOINER: char = '\u{200d}';

/// Bytes as text for one line of a terminal, with everything unprintable escaped. Cut only if `shorten` is set.
pub fn printable(bytes: &[u8], shorten: bool) -> String {
    as_printable(bytes, shorten).into_owned()
}

/// `printable` without a copy of plain text. Splitting text into graphemes is slow, and only cuts and joiners need it.
pub(super) fn as_printable(bytes: &[u8], shorten: bool) -> Cow<'_, str> {
    let examined = if shorten { &bytes[..bytes.len().min(PREVIEW_CHARACTERS + 1)] } else { bytes };
    match plain_ascii(examined) {
        Some(text) if shorten && text.len() > PREVIEW_CHARACTERS => cut(&text[..PREVIEW_CHARACTERS], bytes).into(),
        Some(text) => text.into(),
        None if shorten => by_graphemes(bytes, true).into(),
        None => escaped(bytes).into(),
    }
}

/// The bytes as text, if each is a character that is printed as it is.
fn plain_ascii(bytes: &[u8]) -> Option<&str> {
    let needs_care = has_byte(bytes, |byte| !matches!(byte, b' '..=b'~') || byte == b'\\');
    if needs_care { None } else { std::str::from_utf8(bytes).ok() }
}

/// Whether a text has a control character of ASCII, such as the one that begins a colour.
pub fn has_ascii_control(text: &str) -> bool {
    has_byte(text.as_bytes(), |byte| byte.is_ascii_control())
}

/// Whether a text has a quote, or a character at which a spreadsheet may end a cell.
pub fn has_csv_punctuation(text: &str) -> bool {
    has_byte(text.as_bytes(), |byte| (byte < b' ') | (byte == b'"') | (byte == b',') | (byte == b';'))
}

/// Unlike `any`, this does not stop early, so the compiler can test many bytes at once.
fn has_byte(bytes: &[u8], is_wanted: impl Fn(u8) -> bool) -> bool {
    bytes.iter().fold(false, |found, byte| found | is_wanted(*byte))
}

fn cut(start: &str, whole: &[u8]) -> String {
    [start, "… (", &whole.len().to_string(), " bytes)"].concat()
}

fn escaped(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        if chunk.valid().contains(JOINER) {
            return by_graphemes(bytes, false);
        }
        push_piece(chunk.valid().as_bytes(), &mut out);
        push_piece(chunk.invalid(), &mut out);
    }
    out
}

fn by_graphemes(bytes: &[u8], shorten: bool) -> String {
    let mut out = String::new();
    let mut columns = 0;
    for chunk in bytes.utf8_chunks() {
        let characters = chunk.valid().graphemes(true).map(str::as_bytes);
        for piece in characters.chain(chunk.invalid().chunks(1)) {
            let end = out.len();
            push_piece(piece, &mut out);
            if !shorten {
                continue;
            }
            columns += out[end..].width();
            if columns > PREVIEW_CHARACTERS || out.len() > PREVIEW_BYTES_MAX {
                return cut(&out[..end], bytes);
            }
        }
    }
    out
}

/// The longest start of a text that fits in `columns` columns of a terminal.
pub fn start_within(text: &str, columns: usize) -> &str {
    let mut taken = 0;
    for (at, character) in text.grapheme_indices(true) {
        taken += character.width();
        if taken > columns {
            return &text[..at];
        }
    }
    text
}

/// Appends text, or bytes that are not text. Text with a joiner must be one character as readers see it (a grapheme).
fn push_piece(piece: &[u8], out: &mut String) {
    let Ok(text) = std::str::from_utf8(piece) else {
        return out.extend(piece.escape_ascii().map(char::from));
    };
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            '\r' => out.push_str("\\r"),
            // A joiner is visible only by what it joins.
            JOINER if characters.peek().is_some_and(|next| next.width() > Some(0)) => out.push(JOINER),
            one if is_plain(one) => out.push(one),
            one => out.extend(one.escape_unicode()),
        }
    }
}

/// Whether a character can be printed as it is: no control character, no invisible one, none that changes the direction
/// of a line.
pub fn is_plain(one: char) -> bool {
    !one.is_control()
        && !matches!(one, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_printable_and_distinct() {
        assert_eq!(printable("grün".as_bytes(), false), "grün");
        assert_eq!(printable(b"a\n\x1b[31m\\", false), "a\\n\\u{1b}[31m\\\\");
        assert_eq!(printable(b"\xff\x00", false), "\\xff\\u{0}");
        let long = "x".repeat(1_000);
        assert_eq!(printable(long.as_bytes(), false).len(), 1_000);
        assert_eq!(printable(long.as_bytes(), true), format!("{}… (1000 bytes)", "x".repeat(60)));
        assert_eq!(printable("x".repeat(60).as_bytes(), true), "x".repeat(60));
    }

    #[test]
    fn shortened_text_fits_in_its_columns_and_ends_with_a_whole_character() {
        assert_eq!(printable("値".repeat(31).as_bytes(), true), format!("{}… (93 bytes)", "値".repeat(30)));
        assert_eq!(printable(&[0xff; 16], true), format!("{}… (16 bytes)", "\\xff".repeat(15)));
        let marked = format!("e{}", "\u{301}".repeat(10_000));
        assert_eq!(printable(marked.as_bytes(), true), "… (20001 bytes)");
        assert_eq!(start_within("a👩‍💻b", 3), "a👩‍💻");
        assert_eq!((start_within("a👩‍💻b", 2), start_within("🇯🇵", 1), start_within("ab", 9)), ("a", "", "ab"));
    }

    #[test]
    fn a_joiner_stays_between_characters_that_it_joins() {
        for text in ["👩‍💻", "👨🏽‍👩‍👧‍👦", "❤️‍🔥", "🏴‍☠️", "क्‍ष"] {
            assert_eq!(printable(text.as_bytes(), false), text);
        }
        assert_eq!(printable("a\u{200d}b👩\u{200d}".as_bytes(), false), "a\\u{200d}b👩\\u{200d}");
        assert_eq!(printable("e\u{200d}\u{301}".as_bytes(), false), "e\\u{200d}\u{301}");
    }

    #[test]
    fn the_quick_ways_give_the_same_text_as_graphemes() {
        let texts = ["", "1", " ", "~", "\\", "\r", "\n", "\x7f", "値", "👩", "\u{301}", "\u{200d}", "\u{fe0f}"];
        let pieces: Vec<&[u8]> = texts.iter().map(|text| text.as_bytes()).chain([&b"\xff"[..], b"\xe2\x80"]).collect();
        for length in [0, 58, 59, 60, 61] {
            for (first, second) in pieces.iter().flat_map(|first| pieces.iter().map(move |second| (first, second))) {
                let bytes = ["x".repeat(length).as_bytes(), first, second, first].concat();
                for shorten in [false, true] {
                    assert_eq!(printable(&bytes, shorten), by_graphemes(&bytes, shorten), "{bytes:?}");
                }
            }
        }
        assert!(matches!(as_printable(b"plain text", false), Cow::Borrowed(_)));
    }
}
