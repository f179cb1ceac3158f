//! Writes documents as YAML that all parsers read as the same data.
//!
//! Many parsers follow YAML 1.1, which takes more unquoted strings for other types than YAML 1.2 does: `no` for a truth
//! value, `12:30:45` for a number, `2026-12-18` for a date. So only strings that begin with a letter or a slash and are
//! not such a word are written without quotes.
//!
//! The writer is a formatter of `serde_json`. So a document has the same data in both formats, and is never in memory as
//! a whole.

use std::io::{self, Write};

use raftctl_inspect::text;
use serde::Serialize;
use serde_json::ser::{CharEscape, Formatter};

/// Writes one document, which ends with a line end. Each write has whole lines.
///
/// # Errors
/// `out` has failed.
pub fn write_yaml(out: &mut dyn Write, value: &dyn erased_serde::Serialize) -> io::Result<()> {
    let (line, string) = (String::new(), String::new());
    Document { out, line, blocks: Vec::new(), string, is_in_string: false, is_key: false }.value(value)
}

struct Document<'a> {
    out: &'a mut dyn Write,
    /// The line that is not complete yet.
    line: String,
    /// The lists and mappings that are open, the outermost first.
    blocks: Vec<Block>,
    /// The text of the open string. Only all of it shows whether it needs quotes.
    string: String,
    is_in_string: bool,
    is_key: bool,
}

struct Block {
    indent: usize,
    is_mapping: bool,
    is_empty: bool,
}

impl Document<'_> {
    fn value(&mut self, value: &dyn erased_serde::Serialize) -> io::Result<()> {
        Ok(value.serialize(&mut serde_json::Serializer::with_formatter(io::sink(), self))?)
    }

    fn is_after_key(&self) -> bool {
        self.blocks.last().is_some_and(|block| block.is_mapping)
    }

    /// Writes a value that needs no quotes. In a key, JSON makes it a string.
    fn scalar(&mut self, text: &str) -> io::Result<()> {
        if self.is_in_string {
            self.string.push_str(text);
            return Ok(());
        }
        self.begin_scalar();
        self.line.push_str(text);
        self.end_line()
    }

    fn begin_scalar(&mut self) {
        if self.is_after_key() {
            self.line.push(' ');
        }
    }

    fn end_line(&mut self) -> io::Result<()> {
        self.line.push('\n');
        self.out.write_all(self.line.as_bytes())?;
        self.line.clear();
        Ok(())
    }

    /// The items of a list stand below its key, without a further indent.
    fn begin_block(&mut self, is_mapping: bool) -> io::Result<()> {
        let step = if self.is_after_key() && !is_mapping { 0 } else { 2 };
        let indent = self.blocks.last().map_or(0, |outer| outer.indent + step);
        self.blocks.push(Block { indent, is_mapping, is_empty: true });
        Ok(())
    }

    /// The first item of a block begins a new line after a key, and continues the line after a dash.
    fn begin_item(&mut self) -> io::Result<()> {
        let (block, outer) = self.blocks.split_last_mut().expect("an item is in a block");
        let indent = block.indent;
        if std::mem::take(&mut block.is_empty) && outer.last().is_some_and(|outer| outer.is_mapping) {
            self.end_line()?;
        }
        while self.line.len() < indent {
            self.line.push(' ');
        }
        Ok(())
    }

    fn end_block(&mut self) -> io::Result<()> {
        match self.blocks.pop().expect("a block that ends is open") {
            Block { is_empty: false, .. } => Ok(()),
            Block { is_mapping, .. } => self.scalar(if is_mapping { "{}" } else { "[]" }),
        }
    }
}

/// Defines the methods of `Formatter` for integers.
macro_rules! integers {
    ($($method:ident: $integer:ty),+) => {$(
        fn $method<W: ?Sized + Write>(&mut self, _: &mut W, value: $integer) -> io::Result<()> {
            self.scalar(&value.to_string())
        }
    )+};
}

impl Formatter for &mut Document<'_> {
    integers!(write_i8: i8, write_i16: i16, write_i32: i32, write_i64: i64, write_i128: i128);
    integers!(write_u8: u8, write_u16: u16, write_u32: u32, write_u64: u64, write_u128: u128);

    fn write_f32<W: ?Sized + Write>(&mut self, unused: &mut W, value: f32) -> io::Result<()> {
        self.write_f64(unused, value.into())
    }

    fn write_f64<W: ?Sized + Write>(&mut self, _: &mut W, value: f64) -> io::Result<()> {
        self.scalar(&serde_yaml::Number::from(value).to_string())
    }

    fn write_null<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.scalar("null")
    }

    fn write_bool<W: ?Sized + Write>(&mut self, _: &mut W, value: bool) -> io::Result<()> {
        self.scalar(if value { "true" } else { "false" })
    }

    fn begin_string<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.string.clear();
        self.is_in_string = true;
        Ok(())
    }

    fn write_string_fragment<W: ?Sized + Write>(&mut self, _: &mut W, fragment: &str) -> io::Result<()> {
        self.string.push_str(fragment);
        Ok(())
    }

    fn write_char_escape<W: ?Sized + Write>(&mut self, _: &mut W, escape: CharEscape) -> io::Result<()> {
        self.string.push(match escape {
            CharEscape::Quote => '"',
            CharEscape::ReverseSolidus => '\\',
            CharEscape::Solidus => '/',
            CharEscape::Backspace => '\u{8}',
            CharEscape::FormFeed => '\u{c}',
            CharEscape::LineFeed => '\n',
            CharEscape::CarriageReturn => '\r',
            CharEscape::Tab => '\t',
            CharEscape::AsciiControl(byte) => byte.into(),
        });
        Ok(())
    }

    fn end_string<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.is_in_string = false;
        if std::mem::take(&mut self.is_key) {
            push_text(&self.string, &mut self.line);
            self.line.push(':');
            return Ok(());
        }
        self.begin_scalar();
        push_text(&self.string, &mut self.line);
        self.end_line()
    }

    fn begin_array<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.begin_block(false)
    }

    fn begin_array_value<W: ?Sized + Write>(&mut self, _: &mut W, _is_first: bool) -> io::Result<()> {
        self.begin_item().map(|()| self.line.push_str("- "))
    }

    fn end_array<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.end_block()
    }

    fn begin_object<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.begin_block(true)
    }

    fn begin_object_key<W: ?Sized + Write>(&mut self, _: &mut W, _is_first: bool) -> io::Result<()> {
        self.is_key = true;
        self.begin_item()
    }

    fn end_object<W: ?Sized + Write>(&mut self, _: &mut W) -> io::Result<()> {
        self.end_block()
    }

    /// JSON text, such as the answer of a program, becomes data. JSON without a value here, such as `1e999`, remains text.
    fn write_raw_fragment<W: ?Sized + Write>(&mut self, _: &mut W, json: &str) -> io::Result<()> {
        self.value(&serde_json::from_str(json).unwrap_or_else(|_| serde_yaml::Value::from(json)))
    }
}

fn push_text(text: &str, out: &mut String) {
    if is_plain(text) {
        return out.push_str(text);
    }
    out.push('"');
    for one in text.chars() {
        match one {
            '"' | '\\' => out.extend(['\\', one]),
            ' '..='~' => out.push(one),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            one if text::is_plain(one) && !matches!(one, '\u{fffe}' | '\u{ffff}') => out.push(one),
            one => out.push_str(&format!("\\U{:08X}", u32::from(one))),
        }
    }
    out.push('"');
}

/// Whether a string needs no quotes.
fn is_plain(text: &str) -> bool {
    const WORDS: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    const WORD_BYTES_MAX: usize = 5;
    let mut characters = text.chars();
    let Some(mut last) = characters.next().filter(|first| first.is_alphabetic() || *first == '/') else { return false };
    for one in characters {
        let is_harmless = match one {
            'a'..='z' | 'A'..='Z' | '0'..='9' => true,
            '_' | '.' | '/' | '@' | '%' | '+' | '=' | '-' | ',' | ';' | '(' | ')' | '\'' | ':' => true,
            ' ' => last != ':',
            _ => one.is_alphanumeric(),
        };
        if !is_harmless {
            return false;
        }
        last = one;
    }
    let is_word = text.len() <= WORD_BYTES_MAX && WORDS.iter().any(|word| word.eq_ignore_ascii_case(text));
    !matches!(last, ' ' | ':') && !is_word
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn to_yaml(value: &dyn erased_serde::Serialize) -> String {
        let mut out = Vec::new();
        write_yaml(&mut out, value).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn keys_variants_and_numbers_have_the_form_of_json() {
        #[derive(Serialize)]
        enum Kind {
            Plain,
            Sized { bytes: f64 },
            Many(Vec<u8>),
        }
        let kinds = [(1, Kind::Plain), (2, Kind::Sized { bytes: 2.0 }), (3, Kind::Many(vec![7]))];
        let text = "\"1\": Plain\n\"2\":\n  Sized:\n    bytes: 2.0\n\"3\":\n  Many:\n  - 7\n";
        assert_eq!(to_yaml(&std::collections::BTreeMap::from(kinds)), text);
    }

    #[test]
    fn strings_that_older_yaml_readers_take_for_other_types_are_quoted() {
        for odd in
            ["no", "Yes", "ON", "y", "~", "", "1_000", "12:30:45", "0b11", "2026-12-18", "1e3", ".inf", "=", "<<"]
        {
            assert_eq!(to_yaml(&json!({"value": odd})), format!("value: \"{odd}\"\n"));
        }
        for plain in ["colour", "n1", "raftctl.status/v1", "a b, c (d)", "user:17", "grün", "/srv/raft"] {
            assert_eq!(to_yaml(&json!({"value": plain})), format!("value: {plain}\n"));
        }
    }

    #[test]
    fn documents_look_as_people_write_them() {
        let value = json!({"a": [], "b": [1, {"c": null, "d": [[true], {}]}], "e": {"f": {"g": "h: i\n"}}});
        let text = "a: []\nb:\n- 1\n- c: null\n  d:\n  - - true\n  - {}\ne:\n  f:\n    g: \"h: i\\n\"\n";
        assert_eq!(to_yaml(&value), text);
        assert_eq!(to_yaml(&json!(7)), "7\n");
    }

    #[test]
    fn json_text_becomes_data() {
        let raw = |json: &str| serde_json::value::RawValue::from_string(json.to_owned()).expect("it is JSON");
        assert_eq!(to_yaml(&[raw("{\"sold\": [1]}"), raw("1e999")]), "- sold:\n  - 1\n- \"1e999\"\n");
    }

    fn documents() -> impl Strategy<Value = serde_json::Value> {
        let text = prop_oneof![any::<String>(), "[-+:#&*?|>%@`'\"\\[\\]{}, a-c0-9_.~=\n\r\t]{0,8}"];
        let leaf = prop_oneof![
            text.clone().prop_map(serde_json::Value::from),
            any::<i64>().prop_map(serde_json::Value::from),
            any::<bool>().prop_map(serde_json::Value::from),
            Just(serde_json::Value::Null)
        ];
        leaf.prop_recursive(3, 20, 4, move |inner| {
            prop_oneof![
                proptest::collection::vec(inner.clone(), 0..4).prop_map(serde_json::Value::from),
                proptest::collection::btree_map(text.clone(), inner, 0..4)
                    .prop_map(|map| serde_json::Value::Object(map.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn every_document_reads_back_as_it_was(document in documents()) {
            let text = to_yaml(&document);
            let read: serde_json::Value = serde_yaml::from_str(&text).map_err(|error| TestCaseError::fail(format!("{error}\n{text}")))?;
            prop_assert_eq!(read, document, "{}", text);
        }
    }
}
