//! Converts text, as users and programs save it, to UTF-8 without a byte order mark.
//!
//! UTF-16 is recognized by its mark. Nothing else is guessed: for other encodings, an error names the place. Bytes that are
//! not text, such as a value in a line, stay as they are.

use std::io::{self, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

pub mod json;
pub mod transaction;
pub mod values;

/// Byte order mark that some editors write before a text in UTF-8.
const MARK: &[u8] = b"\xef\xbb\xbf";

/// Bytes that are read at once while the encoding is unknown, and later if the text must be converted.
const PIECE_BYTES: usize = 8 * 1024;

/// Why a text cannot be read. Lines and columns count from 1, columns in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    #[error("byte 0x{byte:02x} in line {line}, column {column} is not valid UTF-8; in Latin-1 it is `{}`", latin(*byte))]
    NotUtf8 { byte: u8, line: usize, column: usize },
    #[error("line {line} is not valid UTF-16")]
    NotUtf16 { line: usize },
    #[error("it begins with a zero byte, as UTF-32 does, and UTF-16 without a byte order mark")]
    Zero,
}

impl TextError {
    /// Advice for a text in an encoding that is not supported.
    pub const FIX: &str = "save the file as UTF-8 in an editor, or convert it with `iconv -f ENCODING -t UTF-8`, with an ENCODING such as WINDOWS-1252";

    /// The `TextError` in an error of a `TextReader`, if there is one.
    pub fn within(error: &io::Error) -> Option<TextError> {
        error.get_ref()?.downcast_ref().copied()
    }
}

/// The character that the byte stands for in the encodings of Western Europe, which helps the user to find the place.
fn latin(byte: u8) -> char {
    match char::from(byte) {
        one if one.is_control() => '?',
        one => one,
    }
}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// A whole text, with lines that end with LF alone.
///
/// # Errors
/// It is in another encoding.
pub fn decode(bytes: &[u8]) -> Result<String, TextError> {
    let mut text = Vec::with_capacity(bytes.len());
    TextReader::new(bytes)
        .read_to_end(&mut text)
        .map_err(|error| TextError::within(&error).expect("bytes in memory can be read"))?;
    let text = String::from_utf8(text)
        .map_err(|error| not_utf8(error.as_bytes(), 1).expect("what is no string is not UTF-8"))?;
    Ok(if text.contains('\r') { text.replace("\r\n", "\n") } else { text })
}

/// The first byte that is not UTF-8. `text` may be a part of a longer text, and begins with the line `first`.
pub fn not_utf8(text: &[u8], first: usize) -> Option<TextError> {
    let at = std::str::from_utf8(text).err()?.valid_up_to();
    let before = String::from_utf8_lossy(&text[..at]);
    let line = first + before.matches('\n').count();
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    Some(TextError::NotUtf8 { byte: text[at], line, column })
}

/// A line without its end, and without a byte order mark, which is in the middle of a text if a user has joined two
/// files.
pub fn trim_line(line: &[u8]) -> &[u8] {
    let line = line.strip_prefix(MARK).unwrap_or(line);
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

/// A message of a parser of JSON or YAML with plain words for types, instead of the names that they have in this
/// program.
pub fn plain_words(message: &str) -> String {
    let place = message.rfind(" at line ").unwrap_or(message.len());
    let (problem, place) = message.split_at(place);
    let Some((found, expected)) = problem.rsplit_once(", expected ") else { return message.to_owned() };
    let expected = match expected {
        "i64" | "u64" | "u32" | "u16" | "u8" | "usize" => "an integer",
        "a sequence" => "a list",
        "f64" => "a number",
        other if other.starts_with("struct ") => "a mapping",
        other => other,
    };
    format!("{found}, expected {expected}{place}")
}

/// As `plain_words`, without the number of the line, for a text that is one line of a file.
pub fn plain_words_in_line(message: &str) -> String {
    plain_words(message).replace(" at line 1 column ", " in column ")
}

/// Reads a text piece by piece, and returns each piece as soon as it has arrived.
pub struct TextReader<R> {
    source: R,
    has_begun: bool,
    /// None for UTF-8, whose bytes stay as they are.
    decoder: Option<Decoder>,
    /// Whether lines end with CR alone.
    has_returns: bool,
    /// Converted bytes that the reader has yet to return.
    ready: io::Cursor<Vec<u8>>,
    /// Number of the line that is being converted.
    line: usize,
}

impl<R: Read> TextReader<R> {
    pub fn new(source: R) -> TextReader<R> {
        TextReader {
            source,
            has_begun: false,
            decoder: None,
            has_returns: false,
            ready: io::Cursor::default(),
            line: 1,
        }
    }

    /// Reads the beginning, which shows the encoding and the line ends of the whole text.
    fn begin(&mut self) -> io::Result<Vec<u8>> {
        let mut raw = Vec::new();
        // No mark has a line break, and a user may wait for the answer to a short first line.
        while raw.len() < 4 && !raw.contains(&b'\n') && self.append_piece(&mut raw)? > 0 {}
        let (encoding, mark_bytes) = Encoding::for_bom(&raw).unwrap_or((UTF_8, 0));
        self.decoder = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
        let text = self.convert(raw.split_off(mark_bytes), false)?;
        if text.iter().take(2).any(|byte| *byte == 0) {
            return Err(TextError::Zero.into());
        }
        (self.has_begun, self.has_returns) = (true, ends_lines_with_returns(&text));
        Ok(text)
    }

    fn append_piece(&mut self, raw: &mut Vec<u8>) -> io::Result<usize> {
        let mut piece = [0; PIECE_BYTES];
        loop {
            match self.source.read(&mut piece) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => return result.inspect(|count| raw.extend_from_slice(&piece[..*count])),
            }
        }
    }

    fn convert(&mut self, raw: Vec<u8>, is_last: bool) -> Result<Vec<u8>, TextError> {
        let Some(decoder) = &mut self.decoder else { return Ok(raw) };
        let mut text =
            vec![0; decoder.max_utf8_buffer_length_without_replacement(raw.len()).expect("pieces are short")];
        let (result, _, length) = decoder.decode_to_utf8_without_replacement(&raw, &mut text, is_last);
        text.truncate(length);
        self.line += text.iter().filter(|byte| **byte == b'\n').count();
        if is_last {
            self.decoder = None;
        }
        if result == DecoderResult::InputEmpty { Ok(text) } else { Err(TextError::NotUtf16 { line: self.line }) }
    }
}

impl<R: Read> Read for TextReader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if !self.has_begun {
            self.ready = io::Cursor::new(self.begin()?);
        }
        let mut count = self.ready.read(out)?;
        while count == 0 && !out.is_empty() {
            if self.decoder.is_none() {
                count = self.source.read(out)?;
                break;
            }
            let mut raw = Vec::new();
            let is_last = self.append_piece(&mut raw)? == 0;
            self.ready = io::Cursor::new(self.convert(raw, is_last)?);
            count = self.ready.read(out)?;
        }
        if self.has_returns {
            out[..count].iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
        }
        Ok(count)
    }
}

/// Whether the beginning of a text has two lines and only CR between them. A CR inside of quotes belongs to a value.
fn ends_lines_with_returns(text: &[u8]) -> bool {
    let Some(at) = text.iter().position(|byte| *byte == b'\r') else { return false };
    let (line, rest) = text.split_at(at);
    let mut quote = None;
    let mut bytes = line.iter();
    while let Some(byte) = bytes.next() {
        match (byte, quote) {
            (b'\\', None | Some(b'"')) => {
                bytes.next();
            }
            (b'\'' | b'"', None) => quote = Some(*byte),
            (_, Some(open)) if *byte == open => quote = None,
            _ => {}
        }
    }
    let is_comment = line.trim_ascii_start().starts_with(b"#");
    rest.len() > 1 && !text.contains(&b'\n') && (quote.is_none() || is_comment)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};

    use super::*;

    const TEXT: &str = "# grün 🌳\nput 'a b' ü\n";

    fn utf16(text: &str, is_big_endian: bool) -> Vec<u8> {
        let bytes = |unit: u16| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() };
        text.encode_utf16().flat_map(bytes).collect()
    }

    /// `text` as other programs save it.
    fn forms(text: &str) -> Vec<Vec<u8>> {
        let windows = text.replace('\n', "\r\n");
        let marked = |text: &str| format!("\u{feff}{text}");
        let mut forms = vec![text.into(), marked(text).into(), windows.clone().into(), marked(&windows).into()];
        forms.push(text.replace('\n', "\r").into());
        for one in [&marked(text), &marked(&windows), &marked(&text.replace('\n', "\r"))] {
            forms.extend([utf16(one, false), utf16(one, true)]);
        }
        forms
    }

    /// A reader that returns one byte at a time.
    struct Slow<'a>(&'a [u8]);

    impl Read for Slow<'_> {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            let length = out.len().min(1);
            self.0.read(&mut out[..length])
        }
    }

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        for form in forms(TEXT) {
            assert_eq!(decode(&form).as_deref(), Ok(TEXT), "{form:x?}");
            if form.contains(&b'\n') {
                let lines = BufReader::new(TextReader::new(Slow(&form))).split(b'\n').map(Result::unwrap);
                let lines: Vec<Vec<u8>> = lines.map(|line| trim_line(&line).to_vec()).collect();
                assert_eq!(lines, TEXT.lines().map(str::as_bytes).collect::<Vec<_>>(), "{form:x?}");
            }
        }
        assert_eq!((decode(b"").as_deref(), decode(b"a").as_deref()), (Ok(""), Ok("a")));
    }

    #[test]
    fn bytes_that_are_not_text_stay_as_they_are() {
        for value in
            [&b"put k '\r'"[..], b"put k 'a\rb'", b"put k \xff\x00\r\n", b"\xff", b"put 'a\rb' c\nput d '\r'\n"]
        {
            let mut read = Vec::new();
            TextReader::new(value).read_to_end(&mut read).unwrap();
            assert_eq!(read, value);
        }
    }

    #[test]
    fn other_encodings_are_named_with_their_place() {
        let error = decode(b"cluster: demo\nname: gr\xfcn\n").unwrap_err();
        assert_eq!(error, TextError::NotUtf8 { byte: 0xfc, line: 2, column: 9 });
        assert!(error.to_string().ends_with("`ü`"), "{error}");
        assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0"), Err(TextError::Zero));
        for is_big_endian in [false, true] {
            assert_eq!(decode(&utf16(TEXT, is_big_endian)), Err(TextError::Zero));
        }
        assert_eq!(decode(b"\xff\xfea\0b"), Err(TextError::NotUtf16 { line: 1 }));
        assert_eq!(decode(b"\xff\xfea\0\n\0b\0\0\xdc"), Err(TextError::NotUtf16 { line: 2 }));
    }
}
