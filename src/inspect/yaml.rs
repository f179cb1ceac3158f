//! Limits the nesting of YAML before the parser sees it.
//!
//! The parser scans a whole document before it checks the depth, and its time grows with the square of the nesting of
//! brackets. So all YAML that users supply passes this guard first.

use serde::de::{DeserializeOwned, Error as _};

/// Maximum number of brackets and braces that are open at once.
pub const NESTING_MAX: usize = 1_000;

/// `serde_yaml::from_str` behind the guard.
///
/// # Errors
/// The text is nested too deeply, or is not YAML of this type.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, serde_yaml::Error> {
    check_nesting(text).and_then(|()| serde_yaml::from_str(text))
}

/// # Errors
/// The text is nested too deeply.
pub fn check_nesting(text: &str) -> Result<(), serde_yaml::Error> {
    let Some(at) = too_deep_at(text) else { return Ok(()) };
    let line = text[..at].matches('\n').count() + 1;
    Err(serde_yaml::Error::custom(format!("line {line} has more than {NESTING_MAX} nested brackets")))
}

/// The offset of the first bracket that is nested too deeply.
///
/// Only the parser knows whether a bracket begins a collection or belongs to a text. So each bracket after white space
/// is taken for a beginning. Of the readings that are in the same state, only the deepest matters.
pub fn too_deep_at(text: &str) -> Option<usize> {
    text.match_indices(['[', '{']).nth(NESTING_MAX)?;
    let mut depths = [0; STATES.len()];
    let mut before = b' ';
    for (at, byte) in text.bytes().enumerate() {
        let mut next = [0_usize; STATES.len()];
        next[State::Between as usize] = usize::from(matches!(byte, b'[' | b'{') && before.is_ascii_whitespace());
        for (state, depth) in STATES.into_iter().zip(depths).filter(|(_, depth)| *depth > 0) {
            let (state, change) = state.after(before, byte);
            next[state as usize] = next[state as usize].max(usize::saturating_add_signed(depth, change));
        }
        if next[State::Between as usize] > NESTING_MAX {
            return Some(at);
        }
        (depths, before) = (next, byte);
    }
    None
}

/// Where a byte inside of brackets is.
#[derive(Clone, Copy)]
enum State {
    /// Between two tokens, where a quote begins a string.
    Between,
    /// In an anchor or a tag.
    Property,
    Plain,
    SingleQuotes,
    DoubleQuotes,
    Escape,
    Comment,
}

const STATES: [State; 7] = {
    use State::{Between, Comment, DoubleQuotes, Escape, Plain, Property, SingleQuotes};
    [Between, Property, Plain, SingleQuotes, DoubleQuotes, Escape, Comment]
};

impl State {
    /// The next state, and the change of the depth.
    fn after(self, before: u8, byte: u8) -> (State, isize) {
        use State::{Between, Comment, DoubleQuotes, Escape, Plain, Property, SingleQuotes};
        let state = match (self, byte) {
            (DoubleQuotes, b'\\') => Escape,
            (DoubleQuotes, b'"') | (SingleQuotes, b'\'') | (Comment, b'\n' | b'\r') => Between,
            (DoubleQuotes | SingleQuotes | Comment, _) => self,
            (Escape, _) | (Between, b'"') => DoubleQuotes,
            (_, b'[' | b'{') => return (Between, 1),
            (_, b']' | b'}') => return (Between, -1),
            (_, b',') | (Between, b':' | b'?') => Between,
            (Between, b'\'') => SingleQuotes,
            (Between, b'#') => Comment,
            (Plain, b'#') if before.is_ascii_whitespace() => Comment,
            (Plain, _) if before != b':' => Plain,
            _ if byte.is_ascii_whitespace() => Between,
            (Between, b'&' | b'!') | (Property, _) => Property,
            _ => Plain,
        };
        (state, 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closing_brackets_in_strings_and_comments_hide_no_nesting() {
        for level in ["[", "{a: ", "[\"]\", ", "[']', ", "[ # ]\n", "[it's, ", "[\"\\\"]\", ", "{\"a\":", "[&a ']', "] {
            let text = |depth: usize| format!("# it's\nthen: {}", level.repeat(depth));
            assert!(too_deep_at(&text(NESTING_MAX + 1)).is_some(), "{level}");
            assert_eq!(too_deep_at(&text(NESTING_MAX)), None, "{level}");
        }
    }

    #[test]
    fn a_value_may_have_any_number_of_brackets() {
        for part in [r#"{"a": [1, "it's"]}, "#, "[INFO] \\e[0m ", "["] {
            let value = serde_json::Value::from(part.repeat(3 * NESTING_MAX));
            for text in [format!("value: {value}"), format!("then: [{{op: put, key: a, value: {value}}}]")] {
                assert!(from_str::<serde_yaml::Value>(&text).is_ok(), "{part}");
            }
        }
    }
}
