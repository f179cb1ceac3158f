//! Transactions and their results as JSON. Programs write them with `if`, `then` and `else`.
//!
//! Unknown and repeated fields are refused, never ignored: a misspelt condition must not disappear. Neither is a
//! field that is left empty, as by a template whose variable is not set.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::values::{as_text, mark_base64};
use crate::state_machine::leases::check_key_ttl;
use crate::state_machine::{
    Command, Condition, Current, Operation, Outcome, Step, StepOutcome, Test, Transaction, TransactionOutcome,
};

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransactionText {
    #[serde(rename = "if", default, deserialize_with = "list")]
    pub conditions: Vec<ConditionText>,
    #[serde(default, deserialize_with = "list")]
    pub then: Vec<StepText>,
    #[serde(rename = "else", default)]
    pub otherwise: Vec<StepText>,
}

/// Exactly one of the four tests is present.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConditionText {
    #[serde(default)]
    key: Field<String>,
    #[serde(default)]
    value: Field<String>,
    #[serde(default)]
    revision: Field<u64>,
    #[serde(default)]
    version: Field<u64>,
    #[serde(default)]
    exists: Field<bool>,
}

/// A field of a condition or step. Unlike an `Option`, it tells an empty field from a missing one.
#[derive(Clone, Debug, Default, PartialEq)]
enum Field<T> {
    #[default]
    Missing,
    Empty,
    Given(T),
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Field<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Field<T>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(Field::Empty, Field::Given))
    }
}

impl<T> Field<T> {
    fn optional(self, name: &str) -> Result<Option<T>, String> {
        match self {
            Field::Missing => Ok(None),
            Field::Empty => Err(format!("`{name}` is empty or null")),
            Field::Given(value) => Ok(Some(value)),
        }
    }

    fn required(self, name: &str) -> Result<T, String> {
        self.optional(name)?.ok_or_else(|| format!("`{name}` is missing"))
    }

    fn is_given(&self) -> bool {
        matches!(self, Field::Given(_))
    }
}

/// Reads a list that is not left empty: without its conditions, a transaction would always write.
fn list<'de, T: Deserialize<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    let list = Option::deserialize(deserializer)?;
    list.ok_or_else(|| D::Error::custom("`if` or `then` is empty or null; write `[]` for a list without items"))
}

/// Operations that a step may have.
const OPERATIONS: [&str; 6] = ["get", "put", "delete", "append", "incr", "lease"];

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepText {
    op: String,
    #[serde(default)]
    key: Field<String>,
    #[serde(default)]
    value: Field<String>,
    #[serde(default)]
    by: Field<i64>,
    #[serde(default)]
    ttl_ms: Field<u64>,
}

impl TransactionText {
    /// # Errors
    /// A condition or step is invalid, or there are too many.
    pub fn read(self, base64: bool) -> Result<Transaction, String> {
        let conditions = (1..).zip(self.conditions).map(|(number, condition)| {
            condition.read(base64).map_err(|why| format!("condition {number} of `if`: {why}"))
        });
        let conditions = conditions.collect::<Result<Vec<_>, _>>()?;
        let steps = |list: Vec<StepText>, name: &str| {
            let read = |(number, step): (u32, StepText)| {
                step.read(base64).map_err(|why| format!("step {number} of `{name}`: {why}"))
            };
            (1..).zip(list).map(read).collect::<Result<Vec<_>, _>>()
        };
        let transaction =
            Transaction { conditions, then: steps(self.then, "then")?, otherwise: steps(self.otherwise, "else")? };
        transaction.check().map_err(|error| error.to_string())?;
        Ok(transaction)
    }
}

impl ConditionText {
    fn read(self, base64: bool) -> Result<Condition, String> {
        let value = self.value.optional("value")?.map(|text| decode("value", text, base64)).transpose()?;
        let (revision, version) = (self.revision.optional("revision")?, self.version.optional("version")?);
        let test = match (value, revision, version, self.exists.optional("exists")?) {
            (Some(value), None, None, None) => Test::Value(value),
            (None, Some(revision), None, None) => Test::Revision(revision),
            (None, None, Some(version), None) => Test::Version(version),
            (None, None, None, Some(exists)) => Test::Exists(exists),
            _ => return Err("it needs exactly one of `value`, `revision`, `version` and `exists`".to_owned()),
        };
        Ok(Condition { key: decode("key", self.key.required("key")?, base64)?, test })
    }
}

impl StepText {
    fn read(self, base64: bool) -> Result<Step, String> {
        let StepText { op, key, value, by, ttl_ms } = self;
        if !OPERATIONS.contains(&op.as_str()) && op != "cas" {
            return Err(format!("unknown op {op}; use one of: {}", OPERATIONS.join(" ")));
        }
        let key = decode("key", key.required("key")?, base64)?;
        let needs_value = |value: Field<String>| decode("value", value.required("value")?, base64);
        // Programs with one type for all steps send null for the fields that a step does not have.
        let has = [(value.is_given(), "value"), (by.is_given(), "by"), (ttl_ms.is_given(), "ttl_ms")];
        let may_have = match op.as_str() {
            "put" | "append" => "value",
            "incr" => "by",
            "lease" => "ttl_ms",
            _ => "",
        };
        let unwanted = has.into_iter().find(|(is_there, name)| *is_there && *name != may_have);
        if let Some((_, name)) = unwanted.filter(|_| op != "cas") {
            let needs_step = name == "ttl_ms" && ["put", "append", "incr"].contains(&op.as_str());
            let fix = if needs_step { "; add a `lease` step for this key after it" } else { "" };
            return Err(format!("`{name}` is not a field of {op} here{fix}"));
        }
        if ttl_ms == Field::Empty && ["put", "append", "incr"].contains(&op.as_str()) {
            return Err("`ttl_ms` is empty or null".to_owned());
        }
        let operation = match op.as_str() {
            "get" => return Ok(Step::Get { key }),
            "put" => Operation::Put { value: needs_value(value)? },
            "append" => Operation::Append { value: needs_value(value)? },
            "delete" => Operation::Delete,
            "incr" => Operation::Incr { by: by.optional("by")?.unwrap_or(1) },
            "lease" => Operation::Lease { ttl_ms: check_key_ttl(ttl_ms.required("ttl_ms")?)? },
            _ => return Err("cas is not allowed as a step; put its condition under `if`".to_owned()),
        };
        Ok(Step::Write(Command { key, operation }))
    }
}

fn decode(name: &str, text: String, base64: bool) -> Result<Vec<u8>, String> {
    if !base64 {
        return Ok(text.into_bytes());
    }
    STANDARD.decode(text).map_err(|error| format!("`{name}` is not valid base64: {error}"))
}

/// Results of the steps of a transaction, as `pipe` and `-o json` show them.
pub fn results(outcome: &TransactionOutcome, base64: bool) -> Vec<Value> {
    outcome.results.iter().map(|result| one_result(result, base64)).collect()
}

fn one_result(result: &StepOutcome, base64: bool) -> Value {
    match result {
        StepOutcome::Read(None) => json!({"found": false}),
        StepOutcome::Read(Some(current)) => {
            let Current { value, revision, version } = current;
            let (mut texts, base64) = as_text(&[value], base64);
            let mut view = json!({"found": true, "value": texts.pop(), "revision": revision, "version": version});
            mark_base64(&mut view, base64);
            view
        }
        StepOutcome::Written(Outcome::Deleted { found } | Outcome::Leased { found }) => json!({"found": found}),
        StepOutcome::Written(Outcome::Incremented { value }) => json!({"value": value.to_string()}),
        StepOutcome::Written(_) => json!({}),
    }
}
