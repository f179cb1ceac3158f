//! The requests of clients and their answers: as values, and as the lines of a file, `raftctl.operation/v1`.
//!
//! One line is one operation. A file is read completely and strictly: an error names the number of a line that is
//! damaged, or has a field that does not belong to its operation, and nothing is guessed.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_cli_shared::base::files;
use raftctl_cli_shared::terminal::values::as_text;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::codec::text::json::fault_in_line;
use raftctl_kv::codec::text::{self, TextReader};
use raftctl_kv::state_machine::{Current, Expect, Operation as Change, Outcome, Rejection};
use raftctl_simulator::sim::model::{Action, ClientAnswer, Content, UNREPORTED};
use serde::{Deserialize, Deserializer, Serialize};

/// Maximum number of operations of a history, recorded or read.
pub(super) const OPERATIONS_MAX: usize = 1_000_000;

/// Longest line of a file, in bytes.
const LINE_BYTES_MAX: u64 = 4 * 1024 * 1024;

const SCHEMA: &str = "raftctl.operation/v1";

/// One operation of one client. Times are microseconds since the history began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Operation {
    /// Number of the client, which runs one operation at a time.
    pub process: u32,
    pub key: Vec<u8>,
    /// `Write` or `Read`.
    pub action: Action,
    pub call_us: u64,
    pub ended: Ended,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ended {
    Answered {
        return_us: u64,
        heard: ClientAnswer,
        /// For a write, the index of its entry; for a read, the index of the last entry that the answer takes into
        /// account.
        revision: Option<u64>,
    },
    /// It certainly had no effect and will have none.
    Failed { return_us: u64, error: String },
    /// A write that may take effect at any time after its call, or never.
    Unknown { error: String },
}

impl Operation {
    pub(super) fn return_us(&self) -> Option<u64> {
        match self.ended {
            Ended::Answered { return_us, .. } | Ended::Failed { return_us, .. } => Some(return_us),
            Ended::Unknown { .. } => None,
        }
    }

    pub(super) fn heard(&self) -> Option<&ClientAnswer> {
        match &self.ended {
            Ended::Answered { heard, .. } => Some(heard),
            Ended::Failed { .. } | Ended::Unknown { .. } => None,
        }
    }

    /// Whether the operation limits the possible orders. A read without an answer does not, nor does a write without an
    /// effect.
    pub(super) fn constrains_order(&self) -> bool {
        match self.ended {
            Ended::Answered { .. } => true,
            Ended::Failed { .. } => false,
            Ended::Unknown { .. } => self.action.is_write(),
        }
    }
}

/// One line of the file. Every line has all fields; only `answer` is left out if it was not recorded. Fields that do
/// not apply are null.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Record {
    schema: String,
    process: u32,
    key: String,
    operation: String,
    value: Option<String>,
    #[serde(default, deserialize_with = "present")]
    expect: Nullable,
    by: Option<i64>,
    call_us: u64,
    return_us: Option<u64>,
    outcome: String,
    result: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    answer: Nullable,
    revision: Option<u64>,
    error: Option<String>,
    /// Whether key, value, expect and answer are base64.
    #[serde(default)]
    base64: bool,
}

/// None when the field was left out; a null stands for an absent key.
type Nullable = Option<Option<String>>;

fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Nullable, D::Error> {
    Option::deserialize(deserializer).map(Some)
}

impl Record {
    pub(super) fn of(operation: &Operation) -> Record {
        let (word, value, expect, by) = words_of(&operation.action);
        let (result, answer) = operation.heard().map_or((None, None), |heard| {
            let (word, answer) = result_of(heard);
            (Some(word.to_owned()), answer)
        });
        let pieces = [Some(operation.key.as_slice()), value, expect, answer.as_deref()];
        let present: Vec<&[u8]> = pieces.iter().flatten().copied().collect();
        let (texts, base64) = as_text(&present, false);
        let mut texts = texts.into_iter();
        let mut text = |piece: Option<&[u8]>| piece.and_then(|_| texts.next());
        let [key, value, expect, answer] = pieces.map(&mut text);
        let is_recorded = operation.heard().is_none_or(|heard| !lacks_current_value(heard));
        let (outcome, revision, error) = match &operation.ended {
            Ended::Answered { revision, .. } => ("ok", *revision, None),
            Ended::Failed { error, .. } => ("failed", None, Some(error.clone())),
            Ended::Unknown { error } => ("unknown", None, Some(error.clone())),
        };
        Record {
            schema: SCHEMA.to_owned(),
            process: operation.process,
            key: key.unwrap_or_default(),
            operation: word.to_owned(),
            value,
            expect: Some(expect),
            by,
            call_us: operation.call_us,
            return_us: operation.return_us(),
            outcome: outcome.to_owned(),
            result,
            answer: is_recorded.then_some(answer),
            revision,
            error,
            base64,
        }
    }

    /// # Errors
    /// Why the line is no operation.
    fn operation(self) -> Result<Operation, String> {
        if self.schema != SCHEMA {
            return Err(format!("its schema is {}, not {SCHEMA}", self.schema));
        }
        self.check_fields()?;
        let base64 = self.base64;
        let bytes = |text: &str| match base64 {
            false => Ok(text.as_bytes().to_vec()),
            true => STANDARD.decode(text).map_err(|error| format!("`{text}` is not valid base64: {error}")),
        };
        let optional = |text: &Option<String>| text.as_deref().map(bytes).transpose();
        let optional_given = |given: &Nullable| given.as_ref().map(optional).transpose();
        let expect = optional_given(&self.expect)?;
        let answer = optional_given(&self.answer)?;
        let key = bytes(&self.key)?;
        let value = || optional(&self.value)?.ok_or_else(|| format!("{} needs a value", self.operation));
        let action = match self.operation.as_str() {
            "get" => Action::Read,
            "put" => Action::Write(Change::Put { value: value()? }),
            "append" => Action::Write(Change::Append { value: value()? }),
            "delete" => Action::Write(Change::Delete),
            "incr" => Action::Write(Change::Incr { by: self.by.ok_or("incr needs `by`")? }),
            "cas" => {
                let expect = expect.ok_or("cas needs `expect`; null means that the key must be absent")?;
                let expect = expect.map_or(Expect::Absent, Expect::Value);
                Action::Write(Change::Cas { expect, value: value()? })
            }
            other => return Err(format!("unknown operation `{other}`")),
        };
        let returned = || match self.return_us {
            Some(return_us) if return_us >= self.call_us => Ok(return_us),
            Some(_) => Err("it returned before it was called".to_owned()),
            None => Err(format!("an operation with the outcome `{}` needs `return_us`", self.outcome)),
        };
        let error = self.error.clone().unwrap_or_default();
        let ended = match self.outcome.as_str() {
            "ok" => {
                let heard = heard_of(&action, self.result.as_deref(), answer)?;
                Ended::Answered { return_us: returned()?, heard, revision: self.revision }
            }
            "failed" => Ended::Failed { return_us: returned()?, error },
            "unknown" => Ended::Unknown { error },
            other => return Err(format!("unknown outcome `{other}`")),
        };
        Ok(Operation { process: self.process, key, action, call_us: self.call_us, ended })
    }

    /// Refuses a field that does not belong to this operation, because its meaning would be lost.
    fn check_fields(&self) -> Result<(), String> {
        let operation = self.operation.as_str();
        let for_operation = [
            ("value", self.value.is_some(), matches!(operation, "put" | "append" | "cas")),
            ("expect", matches!(self.expect, Some(Some(_))), operation == "cas"),
            ("by", self.by.is_some(), operation == "incr"),
        ];
        let is_known = matches!(operation, "get" | "put" | "append" | "delete" | "incr" | "cas");
        if let Some((field, ..)) = for_operation.iter().find(|(_, is_given, belongs)| is_known && *is_given && !belongs)
        {
            let hint = if operation == "get" { "; what was read belongs in `answer`" } else { "" };
            return Err(format!("{operation} has no `{field}`{hint}"));
        }
        let has_answer = matches!(self.answer, Some(Some(_)));
        match self.result.as_deref() {
            Some(_) if matches!(self.outcome.as_str(), "failed" | "unknown") => {
                Err(format!("an operation with the outcome `{}` has no `result`", self.outcome))
            }
            None if has_answer => Err("`answer` needs a `result`".to_owned()),
            Some(result) if has_answer && !matches!(result, "value" | "incremented" | "condition_failed") => {
                Err(format!("the result `{result}` has no `answer`"))
            }
            _ => Ok(()),
        }
    }
}

/// The word for an action, its value, the value that it expects, and the number that it adds.
type Words<'a> = (&'static str, Option<&'a [u8]>, Option<&'a [u8]>, Option<i64>);

fn words_of(action: &Action) -> Words<'_> {
    match action {
        Action::Read | Action::StaleRead => ("get", None, None, None),
        Action::Write(Change::Put { value }) => ("put", Some(value), None, None),
        Action::Write(Change::Append { value }) => ("append", Some(value), None, None),
        Action::Write(Change::Delete) => ("delete", None, None, None),
        Action::Write(Change::Incr { by }) => ("incr", None, None, Some(*by)),
        Action::Write(Change::Cas { expect: Expect::Value(expect), value }) => ("cas", Some(value), Some(expect), None),
        Action::Write(Change::Cas { value, .. }) => ("cas", Some(value), None, None),
        Action::Write(Change::Lease { .. }) => unreachable!("histories cannot contain leases"),
    }
}

fn result_of(heard: &ClientAnswer) -> (&'static str, Content) {
    match heard {
        ClientAnswer::Value(content) => ("value", content.clone()),
        ClientAnswer::Written(Outcome::Deleted { found: true }) => ("deleted", None),
        ClientAnswer::Written(Outcome::Deleted { found: false }) => ("not_found", None),
        ClientAnswer::Written(Outcome::Incremented { value }) => ("incremented", Some(value.to_string().into_bytes())),
        ClientAnswer::Written(Outcome::ConditionFailed { current }) => {
            ("condition_failed", current.as_ref().map(|current| current.value.clone()))
        }
        ClientAnswer::Written(Outcome::Rejected { because: Rejection::NotANumber }) => ("not_a_number", None),
        ClientAnswer::Written(Outcome::Rejected { .. }) => ("overflow", None),
        ClientAnswer::Written(_) => ("written", None),
    }
}

/// Whether a condition failed, and the answer does not say which value the key had.
pub(super) fn lacks_current_value(heard: &ClientAnswer) -> bool {
    matches!(heard, ClientAnswer::Written(Outcome::ConditionFailed { current: Some(current) }) if *current == UNREPORTED)
}

/// Builds the answer to an action. `answer` is none when it was not recorded.
///
/// # Errors
/// The action cannot have such an answer.
fn heard_of(action: &Action, result: Option<&str>, answer: Option<Content>) -> Result<ClientAnswer, String> {
    let result = result.ok_or("an operation with the outcome `ok` needs `result`")?;
    let outcome = match (action, result) {
        (Action::Read, "value") => {
            let answer =
                answer.ok_or("a get with the outcome `ok` needs `answer`; null means that the key was absent")?;
            return Ok(ClientAnswer::Value(answer));
        }
        (Action::Write(Change::Put { .. } | Change::Append { .. } | Change::Cas { .. }), "written") => Outcome::Written,
        (Action::Write(Change::Delete), "deleted") => Outcome::Deleted { found: true },
        (Action::Write(Change::Delete), "not_found") => Outcome::Deleted { found: false },
        (Action::Write(Change::Incr { .. }), "incremented") => {
            let number = answer.flatten().as_deref().and_then(|text| std::str::from_utf8(text).ok()?.parse().ok());
            Outcome::Incremented { value: number.ok_or("the result of an incr must be a number")? }
        }
        (Action::Write(Change::Incr { .. }), "not_a_number") => Outcome::Rejected { because: Rejection::NotANumber },
        (Action::Write(Change::Incr { .. }), "overflow") => Outcome::Rejected { because: Rejection::Overflow },
        (Action::Write(Change::Cas { .. }), "condition_failed") => {
            // Many stores report only that the condition failed.
            let current = |content: Content| content.map(|value| Current { value, revision: 0, version: 0 });
            Outcome::ConditionFailed { current: answer.map_or(Some(UNREPORTED), current) }
        }
        _ => return Err(format!("`{result}` is not a result of {}", words_of(action).0)),
    };
    Ok(ClientAnswer::Written(outcome))
}

/// # Errors
/// The file cannot be written; an older file of this name is unchanged.
pub(super) fn write(path: &Path, history: &[Operation]) -> Result<(), Failure> {
    let mut text = Vec::new();
    for operation in history {
        serde_json::to_writer(&mut text, &Record::of(operation)).expect("records are plain data");
        text.push(b'\n');
    }
    files::write_file(path, &text)
}

/// # Errors
/// The file cannot be read, or one of its lines is no operation.
pub(super) fn read(path: &Path) -> Result<Vec<Operation>, Failure> {
    let unreadable = |error: &io::Error| files::unreadable(Code::Unreadable, &path.display().to_string(), error);
    let mut file = BufReader::new(TextReader::new(File::open(path).map_err(|error| unreadable(&error))?));
    let mut history = Vec::new();
    let mut line = Vec::new();
    for number in 1_u64.. {
        line.clear();
        let length =
            file.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line).map_err(|error| unreadable(&error))?;
        if length == 0 {
            break;
        }
        if line.iter().all(u8::is_ascii_whitespace) {
            continue;
        }
        let damaged = |why: String| {
            Failure::new(Code::InvalidHistory, format!("line {number} of {} is not an operation", path.display()))
                .cause(why)
                .fix("if the last line was cut off, remove it; the format is described in docs/internals/formats.md")
        };
        if length as u64 == LINE_BYTES_MAX {
            return Err(damaged(format!("it has {LINE_BYTES_MAX} bytes or more")));
        }
        if history.len() == OPERATIONS_MAX {
            return Err(damaged(format!("a history can have at most {OPERATIONS_MAX} operations")));
        }
        let record: Record = serde_json::from_slice(text::trim_line(&line)).map_err(|_| {
            let failure = files::encoding_of(&path.display().to_string(), &line, number);
            let fault = || fault_in_line::<Record>(&String::from_utf8_lossy(text::trim_line(&line)), None);
            failure.unwrap_or_else(|| damaged(fault()))
        })?;
        history.push(record.operation().map_err(damaged)?);
    }
    if history.is_empty() {
        return Err(Failure::new(Code::InvalidHistory, format!("{} contains no operations", path.display()))
            .cause("the file is empty")
            .fix(("record a history with ", raftctl("check linearizable").with("--record FILE"))));
    }
    Ok(history)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answered(action: Action, heard: ClientAnswer) -> Operation {
        let ended = Ended::Answered { return_us: 9, heard, revision: Some(4) };
        Operation { process: 2, key: b"k".to_vec(), action, call_us: 3, ended }
    }

    fn samples() -> Vec<Operation> {
        let written = || ClientAnswer::Written(Outcome::Written);
        let current = |value: &[u8]| Some(Current { value: value.to_vec(), revision: 0, version: 0 });
        let cas = |expect| Action::Write(Change::Cas { expect, value: b"w".to_vec() });
        let incr = || Action::Write(Change::Incr { by: -2 });
        let rejected = |because| ClientAnswer::Written(Outcome::Rejected { because });
        let mut samples = vec![
            answered(Action::Read, ClientAnswer::Value(None)),
            answered(Action::Read, ClientAnswer::Value(Some(b"\xff\x00".to_vec()))),
            answered(Action::Write(Change::Put { value: b"v".to_vec() }), written()),
            answered(Action::Write(Change::Append { value: Vec::new() }), written()),
            answered(Action::Write(Change::Delete), ClientAnswer::Written(Outcome::Deleted { found: true })),
            answered(Action::Write(Change::Delete), ClientAnswer::Written(Outcome::Deleted { found: false })),
            answered(incr(), ClientAnswer::Written(Outcome::Incremented { value: -7 })),
            answered(incr(), rejected(Rejection::NotANumber)),
            answered(incr(), rejected(Rejection::Overflow)),
            answered(cas(Expect::Absent), written()),
            answered(
                cas(Expect::Value(b"x".to_vec())),
                ClientAnswer::Written(Outcome::ConditionFailed { current: None }),
            ),
            answered(cas(Expect::Absent), ClientAnswer::Written(Outcome::ConditionFailed { current: current(b"y") })),
        ];
        let untold = ClientAnswer::Written(Outcome::ConditionFailed { current: Some(UNREPORTED) });
        samples.push(answered(cas(Expect::Value(b"x".to_vec())), untold));
        let (failed, unknown) = (samples[0].clone(), samples[2].clone());
        samples.push(Operation { ended: Ended::Failed { return_us: 3, error: "no".to_owned() }, ..failed });
        samples.push(Operation { ended: Ended::Unknown { error: "late".to_owned() }, ..unknown });
        samples
    }

    #[test]
    fn a_written_history_is_read_back_and_damage_is_named_with_its_line() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("history.jsonl");
        write(&path, &samples()).unwrap();
        assert_eq!(read(&path).unwrap(), samples());

        let text = std::fs::read_to_string(&path).unwrap();
        let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for saved_again in [marked.into_bytes(), wide] {
            std::fs::write(&path, saved_again).unwrap();
            assert_eq!(read(&path).unwrap(), samples());
        }
        for (from, to, why) in [
            ("\"operation\":\"delete\"", "\"operation\":\"delte\"", "unknown operation `delte`"),
            ("\"result\":\"deleted\"", "\"result\":\"written\"", "`written` is not a result of delete"),
            (
                "\"return_us\":9,\"outcome\":\"ok\",\"result\":\"deleted\"",
                "\"return_us\":1,\"outcome\":\"ok\",\"result\":\"deleted\"",
                "it returned before",
            ),
            (
                "\"outcome\":\"ok\",\"result\":\"deleted\"",
                "\"outcome\":\"ko\",\"result\":\"deleted\"",
                "unknown outcome `ko`",
            ),
            ("\"operation\":\"delete\"", "\"opration\":\"delete\"", "unknown field `opration`"),
        ] {
            assert!(text.contains(from), "{from}");
            std::fs::write(&path, text.replacen(from, to, 1)).unwrap();
            let failure = read(&path).unwrap_err();
            assert_eq!((failure.code, failure.exit.code()), (Code::InvalidHistory, 2));
            assert!(failure.what.starts_with("line 5 of "), "{}", failure.what);
            assert!(failure.cause.as_deref().is_some_and(|cause| cause.contains(why)), "{:?}", failure.cause);
        }
        std::fs::write(&path, &text[..text.len() - 20]).unwrap();
        assert!(read(&path).unwrap_err().what.starts_with("line 15 of "));
    }

    #[test]
    fn a_field_that_the_operation_does_not_have_is_refused_and_never_ignored() {
        let line = |rest: &str| {
            let text = format!(
                "{{\"schema\":\"{SCHEMA}\",\"process\":1,\"key\":\"k\",\"call_us\":1,\"return_us\":2,{}}}",
                rest.replace('\'', "\"")
            );
            serde_json::from_str::<Record>(&text).unwrap().operation()
        };
        for (rest, why) in [
            ("'operation':'get','outcome':'ok','result':'value','value':'1'", "get has no `value`; what was read"),
            ("'operation':'get','outcome':'ok','result':'value'", "a get with the outcome `ok` needs `answer`"),
            ("'operation':'put','value':'1','expect':'0','outcome':'ok','result':'written'", "put has no `expect`"),
            ("'operation':'put','value':'1','by':1,'outcome':'ok','result':'written'", "put has no `by`"),
            ("'operation':'delete','value':'1','outcome':'unknown'", "delete has no `value`"),
            ("'operation':'cas','value':'1','outcome':'ok','result':'written'", "cas needs `expect`"),
            (
                "'operation':'put','value':'1','outcome':'ok','result':'written','answer':'0'",
                "`written` has no `answer`",
            ),
            ("'operation':'get','outcome':'failed','result':'value','answer':'0'", "outcome `failed` has no `result`"),
            ("'operation':'get','outcome':'unknown','answer':'0'", "`answer` needs a `result`"),
        ] {
            let refused = line(rest).unwrap_err();
            assert!(refused.contains(why), "{rest}: {refused}");
        }
        let nothing =
            "'operation':'get','value':null,'expect':null,'by':null,'outcome':'ok','result':'value','answer':null";
        assert_eq!(line(nothing).unwrap().heard(), Some(&ClientAnswer::Value(None)), "null says that there is nothing");
    }
}
