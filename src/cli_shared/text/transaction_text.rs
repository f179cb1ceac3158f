//! Parses transactions in the form that users write: YAML, of which JSON is a part, with `if`, `then` and `else`.
//!
//! ```yaml
//! if:
//!   - { key: lock, exists: false }
//! then:
//!   - { op: put, key: lock, value: mine }
//! else:
//!   - { op: get, key: lock }
//! ```
//!
//! Unknown and repeated fields are refused, never ignored: a misspelt condition must not disappear.

use raftctl_cluster::spec::characters::for_parser;
use raftctl_cluster::spec::mistakes::{self, Mistake};
use raftctl_inspect::yaml;
use raftctl_kv::codec::text;
use raftctl_kv::codec::text::transaction::TransactionText;
use raftctl_kv::state_machine::{Test, Transaction};
use serde_json::Value;

/// Reads a transaction from YAML, of which JSON is a part.
///
/// # Errors
/// The mistake, and its place if that is known.
pub fn parse(text: &str, base64: bool) -> Result<Transaction, String> {
    let described =
        |Mistake { place, what, hint }| format!("line {}, column {}: {what}; {hint}", place.line, place.column);
    let text = &*for_parser(text).map_err(described)?;
    let read: TransactionText = yaml::from_str(text).map_err(|error| {
        let mistake = error.location().and_then(|place| mistakes::near(text, place.line()));
        mistake.map_or_else(|| text::plain_words(&error.to_string()), described)
    })?;
    if let Some(place) = mistakes::tag(text) {
        return Err(format!(
            "line {}, column {}: tags such as `!!binary` are not supported; put a text that begins with `!` in quotes, and \
             use --base64 for bytes",
            place.line, place.column
        ));
    }
    if read == TransactionText::default() && !has_fields(text) {
        return Err("it is empty, perhaps because an export failed".to_owned());
    }
    read.read(base64).and_then(refuse_zero)
}

/// Refuses the condition with which users of etcd ask for a missing key. Here it is never true.
pub fn refuse_zero(transaction: Transaction) -> Result<Transaction, String> {
    match transaction.conditions.iter().position(|one| matches!(one.test, Test::Revision(0) | Test::Version(0))) {
        Some(at) => Err(format!(
            "condition {} of `if`: no key has version or revision 0; for a missing key, write `exists: false`",
            at + 1
        )),
        None => Ok(transaction),
    }
}

/// Whether the text is complete YAML, so that no quote or bracket is open at its end.
pub fn is_complete(text: &[u8]) -> bool {
    serde_json::from_slice::<serde::de::IgnoredAny>(text).is_ok()
        || std::str::from_utf8(text).is_ok_and(|text| yaml::from_str::<serde::de::IgnoredAny>(text).is_ok())
}

/// Whether a transaction ends with `line`, which has a single `.`. Within a value of several lines, such a line is
/// indented and belongs to the value.
pub fn ends_before(text: &[u8], line: &[u8]) -> bool {
    let indentation = |line: &[u8]| line.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
    let first = text.split(|byte| *byte == b'\n').find(|line| !line.trim_ascii().is_empty());
    indentation(line) <= first.map_or(usize::MAX, indentation) || !is_complete(&[text, line].concat())
}

/// Whether the text has any fields, even if only `then: []`.
fn has_fields(text: &str) -> bool {
    matches!(yaml::from_str(text), Ok(Value::Object(fields)) if !fields.is_empty())
}

#[cfg(test)]
mod tests {
    use raftctl_kv::state_machine::{Command, Operation, Step};

    use super::*;

    fn wrong(text: &str) -> String {
        parse(text, false).unwrap_err()
    }

    #[test]
    fn yaml_and_json_read_as_the_same_transaction() {
        let yaml = "if:\n  - key: a\n    value: one\n  - { key: b, exists: false }\nthen:\n  - { op: put, key: a, value: two }\n  - { op: lease, key: a, ttl_ms: 5 }\nelse:\n  - { op: get, key: a }\n";
        let json = r#"{"if":[{"key":"a","value":"one"},{"key":"b","exists":false}],
            "then":[{"op":"put","key":"a","value":"two"},{"op":"lease","key":"a","ttl_ms":5}],
            "else":[{"op":"get","key":"a"}]}"#;
        let transaction = parse(yaml, false).unwrap();
        assert_eq!(parse(json, false), Ok(transaction.clone()));
        assert_eq!(transaction.conditions[1].test, Test::Exists(false));
        let lease = Operation::Lease { ttl_ms: 5 };
        assert_eq!(transaction.then[1], Step::Write(Command { key: b"a".to_vec(), operation: lease }));
        let binary = parse(r#"{"then":[{"op":"put","key":"/w==","value":"AA=="}]}"#, true).unwrap();
        assert_eq!(binary.then[0].key(), [0xff]);
    }

    #[test]
    fn a_value_is_stored_as_written_or_refused() {
        let put = |value: &str| parse(&format!("then:\n- op: put\n  key: a\n  value: {value}\n"), false);
        for value in ["1.10", "007", "0x1F", "1e3", "True", "no", r#"a="b""#, r"C:\new"] {
            let operation = Operation::Put { value: value.into() };
            assert_eq!(put(value).unwrap().then, [Step::Write(Command { key: b"a".to_vec(), operation })]);
        }
        assert!(put(r#"{"port":80}"#).is_err() && put(r#"["a"]"#).is_err());
    }

    #[test]
    fn a_field_that_is_left_empty_is_refused() {
        for empty in ["", "null", "~"] {
            for (name, text) in [
                ("by", "then:\n- op: incr\n  key: a\n  by: $"),
                ("key", "then:\n- op: delete\n  key: $"),
                ("value", "then:\n- op: put\n  key: a\n  value: $"),
                ("ttl_ms", "then:\n- op: put\n  key: a\n  value: b\n  ttl_ms: $"),
                ("key", "if:\n- exists: false\n  key: $"),
                ("revision", "if:\n- key: a\n  exists: true\n  revision: $"),
                ("version", "if:\n- key: a\n  exists: true\n  version: $"),
                ("value", "if:\n- key: a\n  exists: true\n  value: $"),
                ("exists", "if:\n- key: a\n  version: 1\n  exists: $"),
                ("if", "if: $\nthen: [{op: delete, key: a}]"),
                ("then", "if: [{key: a, exists: true}]\nthen: $"),
            ] {
                let error = wrong(&text.replace('$', empty));
                assert!(error.contains(&format!("`{name}`")) && error.contains("empty or null"), "{text}: {error}");
            }
        }
        assert!(parse(r#"{"then":[{"op":"get","key":"null","value":null,"by":null}]}"#, false).is_ok());
    }

    #[test]
    fn a_tag_is_refused_and_other_exclamation_marks_are_text() {
        let put = |value: &str| parse(&format!("then: # wow!\n- op: put\n  key: a\n  value: {value}\n"), false);
        for tagged in ["!!binary |\n    iVBO", "!env HOME", "!<tag:yaml.org,2002:binary> iVBO", "!!string x"] {
            assert!(put(tagged).unwrap_err().starts_with("line 4, column 10: tags"), "{tagged}");
        }
        for (typed, value) in
            [("'!a'", "!a"), ("a !b", "a !b"), ("|\n    !!binary x", "!!binary x\n"), ("!!str 5", "5")]
        {
            let operation = Operation::Put { value: value.into() };
            assert_eq!(put(typed).unwrap().then, [Step::Write(Command { key: b"a".to_vec(), operation })]);
        }
    }

    #[test]
    fn errors_in_a_transaction_are_named_with_their_place() {
        assert!(wrong("then: [{op: put, key: a, valeu: x}]").contains("unknown field `valeu`"));
        assert!(wrong("if: [{key: a, exists: true, exists: false}]").contains("duplicate"));
        assert!(wrong("iff: []").contains("unknown field `iff`"));
        assert!(wrong("then: [{op: put, key: [5], value: x}]").contains("invalid type"));
        assert!(wrong("then: [{op: incr, key: a, by: '5'}]").contains("expected an integer"));
        for nothing in ["", "{}", "# a comment\n"] {
            assert!(wrong(nothing).starts_with("it is empty"), "{nothing}");
        }
        assert_eq!(parse("then: []", false), Ok(Transaction::default()), "that is said");
        let two = "condition 1 of `if`: it needs exactly one of `value`, `revision`, `version` and `exists`";
        assert_eq!(wrong("if: [{key: a, exists: true, version: 1}]"), two);
        assert_eq!(wrong("if: [{key: a}]"), two);
        assert_eq!(wrong("then: [{op: put, key: a}]"), "step 1 of `then`: `value` is missing");
        assert_eq!(
            wrong("else: [{op: get, key: a, value: x}]"),
            "step 1 of `else`: `value` is not a field of get here"
        );
        assert!(wrong("then: [{op: cas, key: a, value: x}]").contains("under `if`"));
        let ttl = wrong("then: [{op: put, key: a, value: x, ttl_ms: 5}]");
        assert!(ttl.ends_with("not a field of put here; add a `lease` step for this key after it"), "{ttl}");
        assert!(wrong("then: [{op: PUT, key: a, value: x}]").contains("unknown op PUT"));
        let tab = wrong("then:\n  - op: put\n\t\tkey: a\n");
        assert!(
            tab.starts_with("line 3, column 1: this line is indented with a tab") && tab.ends_with("`    key: a`"),
            "{tab}"
        );
        assert!(wrong("then: [{op: delete, key: a}, {op: put, key: a, value: x}]").contains("step 2"));
        assert!(parse(r#"{"then":[{"op":"get","key":"!"}]}"#, true).unwrap_err().contains("not valid base64"));
    }
}
