//! JSON in lines: makes lines that every reader takes for one, and describes the mistakes in those that users have
//! written by hand, or with their own programs.

use std::borrow::Cow;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{plain_words, plain_words_in_line};

/// Characters that may stand in strings of JSON, and at which some languages end a line: Java and Python at all three,
/// Node.js at the last two.
const LINE_ENDS: [(char, &str); 3] = [('\u{85}', "\\u0085"), ('\u{2028}', "\\u2028"), ('\u{2029}', "\\u2029")];

/// The same JSON, with escapes for characters at which some readers would end its line.
pub fn in_one_line<'a>(json: impl Into<Cow<'a, str>>) -> Cow<'a, str> {
    let json = json.into();
    if json.is_ascii() {
        return json;
    }
    LINE_ENDS.into_iter().fold(json, |json, (end, escape)| match json.contains(end) {
        true => json.replace(end, escape).into(),
        false => json,
    })
}

/// Says why a line is not a `T`: it names the field, and what is expected there. `tag` is the name of the field that
/// has the variant, if `T` is an enumeration.
pub fn fault_in_line<T: DeserializeOwned>(line: &str, tag: Option<&str>) -> String {
    match serde_json::from_str(line) {
        Ok(Value::Object(fields)) => fault_in::<T>(&fields, tag),
        Ok(_) => "it is not a JSON object".to_owned(),
        Err(error) => plain_words_in_line(&error.to_string()),
    }
}

/// As `fault_in_line`, for an object that is parsed already.
pub fn fault_in<T: DeserializeOwned>(fields: &Map<String, Value>, tag: Option<&str>) -> String {
    let fault = |fields: Map<String, Value>| serde_json::from_value::<T>(Value::Object(fields)).err();
    let Some(message) = fault(fields.clone()).map(|error| error.to_string()) else {
        return "duplicate field".to_owned();
    };
    let plain = plain_words(&message);
    if message.starts_with("missing field") || message.starts_with("unknown field") {
        return plain;
    }
    // Leaves out one field after another: without the wrong one, the parser has another message.
    let is_at_fault = |(name, value): &(&String, &Value)| {
        let mut others = fields.clone();
        others.remove(*name);
        is_shown(value, &message) && fault(others).is_none_or(|error| error.to_string() != message)
    };
    match fields.iter().filter(|(name, _)| Some(name.as_str()) != tag).find(is_at_fault) {
        Some((name, _)) => format!("`{name}`: {plain}"),
        None => plain,
    }
}

/// Whether a message of the parser contains this value, or a value inside of it.
fn is_shown(value: &Value, message: &str) -> bool {
    match value {
        Value::Null => message.contains("null"),
        Value::Bool(_) | Value::Number(_) => message.contains(&format!("`{value}`")),
        Value::String(text) => message.contains(&format!("{text:?}")) || message.contains(&format!("`{text}`")),
        Value::Array(list) => message.contains("sequence") || list.iter().any(|one| is_shown(one, message)),
        Value::Object(fields) => message.contains("map") || fields.values().any(|one| is_shown(one, message)),
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Deserialize)]
    #[serde(tag = "is", rename_all = "lowercase", deny_unknown_fields)]
    #[expect(dead_code, reason = "only the attempt to read it matters")]
    enum Told {
        State { up: Option<bool>, term: u64 },
        Other,
    }

    #[derive(Deserialize)]
    #[expect(dead_code, reason = "as above")]
    struct Timed {
        t: u64,
        #[serde(flatten)]
        told: Told,
    }

    #[test]
    fn json_is_one_line_for_every_reader_and_means_the_same() {
        let text = "{\"é\":\"a\u{85}b\u{2028}c\u{2029}\"}";
        let line = in_one_line(text);
        assert_eq!(line, r#"{"é":"a\u0085b\u2028c\u2029"}"#);
        let values = [text, &*line].map(|json| serde_json::from_str::<Value>(json).expect("it is JSON"));
        assert_eq!(values[0], values[1]);
        assert!(matches!(in_one_line("[1]"), Cow::Borrowed("[1]")));
    }

    #[test]
    fn the_field_is_named_with_what_was_expected() {
        for (line, fault) in [
            (r#"{"is":"state","up":"yes","term":1}"#, "`up`: invalid type: string \"yes\", expected a boolean"),
            (r#"{"is":"state","up":true,"term":"1"}"#, "`term`: invalid type: string \"1\", expected an integer"),
            (r#"{"is":"state","up":true}"#, "missing field `term`"),
            (r#"{"is":"state","term":1,"on":true}"#, "unknown field `on`, expected `up` or `term`"),
            (r#"{"up":true}"#, "missing field `is`"),
            (r#"{"is":"weather"}"#, "unknown variant `weather`, expected `state` or `other`"),
            (r#"{"is":"other","is":"other"}"#, "duplicate field"),
            (r#"{"is":"state","#, "EOF while parsing a value in column 14"),
            ("[1]", "it is not a JSON object"),
        ] {
            assert_eq!(fault_in_line::<Told>(line, Some("is")), fault, "{line}");
        }
        for (line, fault) in [
            (r#"{"t":0,"is":"state","up":"yes","term":1}"#, "`up`: invalid type: string \"yes\", expected a boolean"),
            (r#"{"t":"0","is":"state","up":true,"term":1}"#, "`t`: invalid type: string \"0\", expected an integer"),
            (r#"{"t":0,"is":"state","up":true,"term":[1]}"#, "`term`: invalid type: sequence, expected an integer"),
        ] {
            assert_eq!(fault_in_line::<Timed>(line, Some("is")), fault, "{line}");
        }
    }
}
