//! Writes documents as YAML that all parsers read as the same data.
//!
//! Many parsers follow YAML 1.1, which takes more unquoted strings for other types than YAML 1.2 does: `no` for a truth
//! value, `12:30:45` for a number, `2026-12-18` for a date. So only strings that begin with a letter or a slash and are
//! not such a word are written without quotes.

use raftctl_inspect::text;
use serde_yaml::Value;

/// Key under which `serde_yaml` gets the JSON text in a document, such as the answer of a program.
const JSON_TEXT: &str = "$serde_json::private::RawValue";

/// One document, which ends with a line end.
pub fn to_yaml(value: &dyn erased_serde::Serialize) -> String {
    let value = parse_json_text(serde_yaml::to_value(value).expect("documents are plain data"));
    let mut out = String::new();
    match is_block(&value) {
        true => push_block(&value, 0, &mut out),
        false => out = scalar(&value) + "\n",
    }
    out
}

/// Replaces JSON text by its value. JSON without a value here, such as `1e999`, remains text.
fn parse_json_text(value: Value) -> Value {
    match value {
        Value::Mapping(fields) => match fields.get(JSON_TEXT) {
            Some(Value::String(json)) => serde_json::from_str(json).unwrap_or_else(|_| Value::from(json.as_str())),
            _ => Value::Mapping(fields.into_iter().map(|(key, value)| (key, parse_json_text(value))).collect()),
        },
        Value::Sequence(items) => Value::Sequence(items.into_iter().map(parse_json_text).collect()),
        value => value,
    }
}

/// Whether a value needs lines of its own.
fn is_block(value: &Value) -> bool {
    match value {
        Value::Mapping(mapping) => !mapping.is_empty(),
        Value::Sequence(items) => !items.is_empty(),
        Value::Tagged(_) => true,
        _ => false,
    }
}

/// Writes the lines of a value. The first one continues the last line of `out`.
fn push_block(value: &Value, indent: usize, out: &mut String) {
    let mut is_first = true;
    let mut start_line = |out: &mut String| {
        if !std::mem::take(&mut is_first) {
            out.push_str(&" ".repeat(indent));
        }
    };
    let mut entry = |key: &str, value: &Value, out: &mut String| {
        start_line(out);
        out.push_str(&text_scalar(key));
        out.push(':');
        match value {
            Value::Sequence(_) if is_block(value) => {
                out.push_str(&format!("\n{}", " ".repeat(indent)));
                push_block(value, indent, out);
            }
            value if is_block(value) => {
                out.push_str(&format!("\n{}", " ".repeat(indent + 2)));
                push_block(value, indent + 2, out);
            }
            value => out.push_str(&format!(" {}\n", scalar(value))),
        }
    };
    match value {
        Value::Mapping(mapping) => {
            for (key, value) in mapping {
                let key = key.as_str().map_or_else(|| scalar(key), str::to_owned);
                entry(&key, value, out);
            }
        }
        // The same form as in JSON.
        Value::Tagged(tagged) => entry(tagged.tag.to_string().trim_start_matches('!'), &tagged.value, out),
        Value::Sequence(items) => {
            for item in items {
                start_line(out);
                out.push_str("- ");
                match is_block(item) {
                    true => push_block(item, indent + 2, out),
                    false => out.push_str(&format!("{}\n", scalar(item))),
                }
            }
        }
        _ => unreachable!("only blocks have lines of their own"),
    }
}

fn scalar(value: &Value) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(truth) => truth.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => text_scalar(text),
        Value::Sequence(_) => "[]".to_owned(),
        Value::Mapping(_) | Value::Tagged(_) => "{}".to_owned(),
    }
}

fn text_scalar(text: &str) -> String {
    const WORDS: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    let is_harmless = |one: char| one.is_alphanumeric() || " _./@%+=-,;()'".contains(one);
    let is_plain = text.starts_with(|one: char| one.is_alphabetic() || one == '/')
        && !text.ends_with([' ', ':'])
        && !text.contains(": ")
        && text.chars().all(|one| is_harmless(one) || one == ':')
        && !WORDS.contains(&text.to_ascii_lowercase().as_str());
    if is_plain { text.to_owned() } else { quoted(text) }
}

fn quoted(text: &str) -> String {
    let mut out = "\"".to_owned();
    for one in text.chars() {
        match one {
            '"' | '\\' => out.extend(['\\', one]),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            one if text::is_plain(one) && !matches!(one, '\u{fffe}' | '\u{ffff}') => out.push(one),
            one => out.push_str(&format!("\\U{:08X}", u32::from(one))),
        }
    }
    out + "\""
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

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
