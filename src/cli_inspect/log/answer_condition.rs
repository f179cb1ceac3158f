//! Conditions on an answer of the user's program: `< 0`, `accounts.ann >= 10`, `= "green"`, `error`.

use std::cmp::Ordering;

use raftctl_kv::state_machine::ProgramAnswer;
use serde_json::Value;

/// Examples of conditions, for error messages.
pub(super) const EXAMPLES: &str = "for example '< 0', '= \"green\"', 'accounts.ann >= 10' or 'error'";

/// Operators, each with results of a comparison, and whether the comparison must have one of them (`true`) or none.
/// `<=` comes before `<`, which also matches it.
const OPERATORS: [(&str, &[Ordering], bool); 7] = [
    ("<=", &[Ordering::Less, Ordering::Equal], true),
    (">=", &[Ordering::Greater, Ordering::Equal], true),
    ("!=", &[Ordering::Equal], false),
    ("==", &[Ordering::Equal], true),
    ("<", &[Ordering::Less], true),
    (">", &[Ordering::Greater], true),
    ("=", &[Ordering::Equal], true),
];

#[derive(Clone, Debug, PartialEq)]
pub(super) enum AnswerCondition {
    /// The program answers with an error.
    Error,
    /// A part of the answer compares with `value` in one of these ways; with `is_wanted` false, in none.
    Compare { path: Vec<String>, ways: &'static [Ordering], is_wanted: bool, value: Value },
}

impl AnswerCondition {
    /// None if the text is no condition.
    pub(super) fn parse(text: &str) -> Option<AnswerCondition> {
        if text.trim() == "error" {
            return Some(AnswerCondition::Error);
        }
        let (path, rest) = text.split_at(text.find(['<', '>', '=', '!'])?);
        let (sign, ways, is_wanted) = OPERATORS.into_iter().find(|(sign, ..)| rest.starts_with(sign))?;
        let value = rest[sign.len()..].trim();
        // As for `raftctl call`, text needs no quotes.
        let value =
            if value.is_empty() { return None } else { serde_json::from_str(value).unwrap_or_else(|_| value.into()) };
        let path = path.trim();
        let path = path.strip_prefix("answer").filter(|rest| rest.is_empty() || rest.starts_with('.')).unwrap_or(path);
        if path.contains(char::is_whitespace) {
            return None;
        }
        let path = path.split('.').filter(|part| !part.is_empty()).map(str::to_owned).collect();
        Some(AnswerCondition::Compare { path, ways, is_wanted, value })
    }

    pub(super) fn holds(&self, answer: &ProgramAnswer) -> bool {
        let (AnswerCondition::Compare { path, ways, is_wanted, value }, ProgramAnswer::Done(text)) = (self, answer)
        else {
            return *self == AnswerCondition::Error && matches!(answer, ProgramAnswer::Failed(_));
        };
        let Ok(answer) = serde_json::from_slice::<Value>(text) else { return false };
        let part = path.iter().try_fold(&answer, |value, name| match value {
            Value::Array(items) => items.get(name.parse::<usize>().ok()?),
            _ => value.get(name),
        });
        compare(part.unwrap_or(&Value::Null), value).is_some_and(|way| ways.contains(&way)) == *is_wanted
    }
}

/// None if the values have no order and are not equal.
fn compare(one: &Value, other: &Value) -> Option<Ordering> {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => match (one.as_i64(), other.as_i64()) {
            (Some(one), Some(other)) => Some(one.cmp(&other)),
            _ => one.as_f64()?.partial_cmp(&other.as_f64()?),
        },
        (Value::String(one), Value::String(other)) => Some(one.cmp(other)),
        _ => (one == other).then_some(Ordering::Equal),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(condition: &str, answer: &str) -> bool {
        let condition = AnswerCondition::parse(condition).unwrap_or_else(|| panic!("{condition} is a condition"));
        condition.holds(&ProgramAnswer::Done(answer.into()))
    }

    #[test]
    fn an_answer_or_a_part_of_it_is_compared() {
        for (condition, answer) in [
            ("< 0", "-1"),
            ("answer<=0", "0"),
            ("= green", "\"green\""),
            ("== \"green\"", "\"green\""),
            ("!= 100", "90"),
            ("= 90", "90.0"),
            ("accounts.ann >= 10", r#"{"accounts":{"ann":10}}"#),
            (".0.0 > 5", "[[6]]"),
            ("answer.total = null", "{}"),
            ("= [1, 2]", "[1,2]"),
        ] {
            assert!(holds(condition, answer), "{condition}: {answer}");
        }
        for (condition, answer) in [("< 0", "0"), ("< 0", "\"text\""), ("!= 1", "1"), ("a > 1", "{}"), ("error", "1")] {
            assert!(!holds(condition, answer), "{condition}: {answer}");
        }
    }

    #[test]
    fn errors_are_found_and_other_words_refused() {
        let failed = ProgramAnswer::Failed("ann has 90".to_owned());
        assert!(AnswerCondition::parse("error").is_some_and(|condition| condition.holds(&failed)));
        assert!(AnswerCondition::parse("!= 1").is_some_and(|condition| !condition.holds(&failed)));
        for wrong in ["", "negative", "<", "is below < 0"] {
            assert_eq!(AnswerCondition::parse(wrong), None, "{wrong}");
        }
    }
}
