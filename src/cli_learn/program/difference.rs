//! A difference between two copies of a program, and its likely cause.

use raftctl_cli_shared::processes::program_copy::{COPIES_DIRECTORY, Trouble};
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::json;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::situation::{ROUNDED, Situation};
use super::times::TimedCall;

/// Largest relative difference between two numbers that counts as different rounding.
const ROUNDING_MAX: f64 = 1e-5;

/// The answer of a copy to a call.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum CopyAnswer {
    Given(ProgramAnswer),
    /// The copy has given no answer, for this reason.
    Missing(Trouble),
}

/// A call that two copies answer in different ways.
#[derive(Debug)]
pub(super) struct Difference {
    pub situation: Situation,
    /// All calls up to the one with the different answers.
    pub calls: Vec<TimedCall>,
    /// The read after all calls, if only its answers differ.
    pub read: Option<Box<RawValue>>,
    pub answers: [CopyAnswer; 2],
    pub processes: [u32; 2],
    pub is_out_of_order: bool,
}

impl CopyAnswer {
    /// `{"answer":90}`, `{"error":"ann has 90"}`
    pub(super) fn json(&self) -> Box<RawValue> {
        let text = match self {
            CopyAnswer::Given(ProgramAnswer::Done(answer)) => {
                return json(&[&b"{\"answer\":"[..], answer, b"}"].concat()).into_owned();
            }
            CopyAnswer::Given(ProgramAnswer::Failed(because)) => serde_json::json!({"error": because}),
            CopyAnswer::Given(_) => Value::Null,
            CopyAnswer::Missing(trouble) => serde_json::json!({"nothing": trouble.text()}),
        };
        to_raw_value(&text).expect("a value is JSON")
    }

    pub(super) fn text(&self) -> String {
        self.json().get().to_owned()
    }

    /// The answer as a value, so that the order of fields does not matter.
    pub(super) fn value(&self) -> Value {
        serde_json::from_str(self.json().get()).unwrap_or_default()
    }
}

/// The likely cause of a difference.
pub(super) fn cause(found: &Difference) -> &'static str {
    let [one, other] = found.answers.each_ref().map(|answer| answer.value());
    let (situation, both) = (found.situation, [&one, &other]);
    let is_again = situation == Situation::Again;
    if found.is_out_of_order {
        return "answers are not in the order of the calls; answer one call at a time";
    }
    if is_again && differ_in_time(&one, &other) {
        return "the program uses the clock of its machine; take `time` from the line instead";
    }
    if is_again && found.answers.iter().zip(found.processes).all(|(answer, id)| answer.text().contains(&id.to_string()))
    {
        return "the answer depends on the process ID";
    }
    if is_again && both.into_iter().any(|answer| answer.to_string().contains(COPIES_DIRECTORY)) {
        return "the answer depends on the directory of the program";
    }
    if is_rounded(&one, &other) {
        return ROUNDED;
    }
    if is_again && sorted(one) == sorted(other) {
        return "the answer depends on the order of a hash map, or on the order in which threads finish; sort it first";
    }
    situation.usual_cause()
}

/// Whether the present time is in a part of one value that the other does not have. The times of calls are near it, too,
/// and they are the same for both.
fn differ_in_time(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => {
            one.iter().zip(other).any(|(one, other)| differ_in_time(one, other))
        }
        (Value::Object(one), Value::Object(other)) if one.len() == other.len() => {
            one.iter().any(|(name, one)| differ_in_time(one, other.get(name).unwrap_or(&Value::Null)))
        }
        _ => one != other && [one, other].into_iter().any(has_present_time),
    }
}

/// Whether the value contains today's date, or a number that could be the present time: seconds, milliseconds,
/// microseconds or nanoseconds since 1970.
fn has_present_time(value: &Value) -> bool {
    let now = jiff::Timestamp::now().as_second() as f64;
    match value {
        Value::Number(number) => {
            let number = number.as_f64().unwrap_or_default();
            [1.0, 1e3, 1e6, 1e9].iter().any(|unit| (number / unit - now).abs() < 86_400.0)
        }
        Value::String(text) => text.contains(&jiff::Timestamp::now().to_string()[..10]),
        Value::Array(items) => items.iter().any(has_present_time),
        Value::Object(fields) => fields.values().any(has_present_time),
        Value::Null | Value::Bool(_) => false,
    }
}

/// Whether the two differ only in the last digits of numbers.
fn is_rounded(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(a), Value::Number(b)) if a != b && (a.is_f64() || b.is_f64()) => {
            let (a, b) = (a.as_f64().unwrap_or_default(), b.as_f64().unwrap_or_default());
            (a - b).abs() <= ROUNDING_MAX * a.abs().max(b.abs())
        }
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() => {
            a != b && a.iter().zip(b).all(|(a, b)| a == b || is_rounded(a, b))
        }
        (Value::Object(a), Value::Object(b)) if a.len() == b.len() => {
            a != b && a.iter().all(|(name, a)| b.get(name).is_some_and(|b| a == b || is_rounded(a, b)))
        }
        _ => false,
    }
}

/// The value with all lists in one order.
fn sorted(value: Value) -> Value {
    match value {
        Value::Array(items) => {
            let mut items: Vec<Value> = items.into_iter().map(sorted).collect();
            items.sort_by_cached_key(Value::to_string);
            Value::Array(items)
        }
        Value::Object(fields) => fields.into_iter().map(|(name, value)| (name, sorted(value))).collect(),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rounded_numbers_and_lists_in_another_order_are_recognised() {
        assert!(is_rounded(&json!({"sum": [0.1, 2]}), &json!({"sum": [0.100_000_000_1, 2]})));
        // The sums of two copies. One of them has saved its sum with only six digits, and loaded it again, twice.
        assert!(is_rounded(&json!(0.370_370_367_3), &json!(0.370_370_789_1)));
        for (one, other) in [(json!(1), json!(2)), (json!(0.1), json!(0.2)), (json!(0.1), json!(0.1))] {
            assert!(!is_rounded(&one, &other), "{one} {other}");
        }
        assert_eq!(sorted(json!({"a": [2, 1, [4, 3]]})), sorted(json!({"a": [[3, 4], 1, 2]})));
        assert_ne!(sorted(json!([1, 2])), sorted(json!([1, 3])));
    }
}
