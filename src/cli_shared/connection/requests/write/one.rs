//! One write from the command line: turns arguments into a command, and its outcome into a line and an exit code.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::io::Read as _;
use std::time::{Duration, Instant};

use raftctl_client::{DataReply, DataRequest, Done, NotDone};
use raftctl_cluster::spec::duration_text;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::codec::text::transaction;
use raftctl_kv::state_machine::{
    self as machine, Branch, Command, Expect, Outcome, Rejection, Step, StepOutcome, TransactionRejection,
};
use serde::Serialize;

use super::{CasArgs, Operation, TxnArgs, ValueArgs, WriteOptions};
use super::{ranges, receipt};
use crate::Context;
use crate::base::arguments::{Lease, bytes};
use crate::base::files;
use crate::connection::remote;
use crate::terminal::output::printable;
use crate::terminal::values;
use crate::text::transaction_text;

/// Maximum size of a value that is read from a file: far above any limit of a cluster, and small enough for this
/// process.
const VALUE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// One write as the user typed it, ready to be sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Write {
    pub request: DataRequest,
    /// Its name in messages, such as `put`.
    pub word: &'static str,
    /// The keys it names, each once.
    pub keys: Vec<Vec<u8>>,
}

impl Write {
    pub fn one(word: &'static str, command: Command) -> Write {
        Write { word, keys: vec![command.key.clone()], request: DataRequest::write(command) }
    }

    pub fn leased(word: &'static str, command: Command, ttl: Option<Duration>) -> Write {
        match ttl {
            None => Write::one(word, command),
            Some(ttl) => {
                let keys = vec![command.key.clone()];
                Write { word, keys, request: DataRequest::write_with_ttl(command, millis(ttl)) }
            }
        }
    }

    /// Fails for a transaction that did nothing, because a condition does not hold and it has no `else`.
    pub fn confirm(&self, done: &Done) -> Result<(), Failure> {
        let has_no_else = self.request.as_transaction().is_some_and(|transaction| transaction.otherwise.is_empty());
        if has_no_else && matches!(done, Done::Transaction(outcome) if outcome.branch == Branch::Otherwise) {
            return Err(Failure::new(Code::ConditionFailed, "the txn changed nothing")
                .cause("a condition of `if` does not hold, and there is no `else` step")
                .fix("read the keys again, then decide"));
        }
        Ok(())
    }

    /// The size of the largest value that it sends, as far as the request shows its values.
    pub fn largest_value_bytes(&self) -> usize {
        let steps = self.request.as_transaction().into_iter().flat_map(|both| both.then.iter().chain(&both.otherwise));
        let of_steps = steps.filter_map(|step| if let Step::Write(command) = step { Some(command) } else { None });
        let size = |command: &Command| match &command.operation {
            machine::Operation::Put { value }
            | machine::Operation::Append { value }
            | machine::Operation::Cas { value, .. } => value.len(),
            _ => 0,
        };
        of_steps.chain(self.request.as_command()).map(size).max().unwrap_or(0)
    }

    /// The failure for a write that the cluster has answered and that had no effect.
    pub fn failure(&self, why: NotDone, base64: bool) -> Failure {
        let key = self.keys.first().map_or_else(String::new, |key| printable(key, true));
        let changed_nothing = |code| Failure::new(code, format!("the {} changed nothing", self.word));
        match why {
            NotDone::ConditionFailed { current: None } => changed_nothing(Code::ConditionFailed)
                .cause(format!("{key} does not exist"))
                .fix("read the key again, then decide; to create a key, `cas` needs --absent"),
            NotDone::ConditionFailed { current: Some(current) } => {
                let value = shown(&current.value, base64);
                changed_nothing(Code::ConditionFailed)
                    .cause(format!("{key} is {value}, last changed at revision {}", current.revision))
                    .fix("read the key again, then decide")
            }
            NotDone::Rejected { because } => changed_nothing(Code::Inapplicable).cause(rejected(&key, because)),
            NotDone::TransactionRejected(TransactionRejection { branch, step, because }) => {
                let steps = self.request.as_transaction().map_or(&[][..], |transaction| transaction.steps(branch));
                let key = shown(steps.get(step as usize).map(Step::key).unwrap_or_default(), base64);
                let cause = format!("step {} of `{}`: {}", step + 1, branch.word(), rejected(&key, because));
                changed_nothing(Code::Inapplicable).cause(cause)
            }
            why => remote::not_done(&format!("the {}", self.word), why),
        }
    }
}

/// The command that the user probably meant by `submit lease grant 30s`, which sets the expiry of a key called `grant`.
pub fn intended_command(write: &Write) -> Option<String> {
    let Some(Command { key, operation: machine::Operation::Lease { ttl_ms } }) = write.request.as_command() else {
        return None;
    };
    let ttl = duration_text(Duration::from_millis(*ttl_ms));
    (key == b"grant" && *ttl_ms > 0).then(|| format!("leases grant {ttl}"))
}

/// Builds the write that the arguments describe.
pub fn write_of(operation: &Operation) -> Result<Write, Failure> {
    let write = untraced(operation)?;
    Ok(if options_of(operation).receipt { Write { request: write.request.traced(), ..write } } else { write })
}

fn untraced(operation: &Operation) -> Result<Write, Failure> {
    let base64 = options_of(operation).base64;
    let command = |key: &OsString, operation| Ok::<_, Failure>(Command { key: bytes(key, base64)?, operation });
    Ok(match operation {
        Operation::Put(put) => {
            let value = value(&put.value, base64)?;
            if let Some(lease) = put.lease {
                let key = bytes(&put.key, base64)?;
                let request = DataRequest::put_with_lease(key.clone(), value, lease);
                return Ok(Write { word: "put", keys: vec![key], request });
            }
            Write::leased("put", command(&put.key, machine::Operation::Put { value })?, put.ttl)
        }
        Operation::Delete(delete) => match &delete.key {
            Some(key) if !delete.dry_run => Write::one("delete", command(key, machine::Operation::Delete)?),
            _ => ranges::deletion(delete)?,
        },
        Operation::Append(append) => {
            let value = value(&append.value, base64)?;
            Write::one("append", command(&append.key, machine::Operation::Append { value })?)
        }
        Operation::Incr(incr) => Write::one("incr", command(&incr.key, machine::Operation::Incr { by: incr.by })?),
        Operation::Cas(cas) => {
            let (expect, value) = (expectation(cas, base64)?, value(&cas.value, base64)?);
            Write::leased("cas", command(&cas.key, machine::Operation::Cas { expect, value })?, cas.ttl)
        }
        Operation::Lease(lease) => {
            let ttl_ms = match lease.ttl {
                Lease::For(span) => millis(span),
                Lease::Off => 0,
            };
            match lease.revision {
                None => Write::one("lease", command(&lease.key, machine::Operation::Lease { ttl_ms })?),
                Some(revision) => {
                    let key = bytes(&lease.key, base64)?;
                    let request = DataRequest::keep_alive(key.clone(), revision, ttl_ms);
                    Write { word: "lease", keys: vec![key], request }
                }
            }
        }
        Operation::Txn(txn) => transaction(txn, base64)?,
    })
}

fn transaction(txn: &TxnArgs, base64: bool) -> Result<Write, Failure> {
    transaction_in(&txn.file.display().to_string(), read_value(txn.file.as_os_str())?, base64)
}

/// Parses a transaction. `shown` is the name of the text in errors.
pub fn transaction_in(shown: &str, text: Vec<u8>, base64: bool) -> Result<Write, Failure> {
    let wrong = |why: String| {
        Failure::new(Code::InvalidLine, format!("{shown} does not contain a transaction"))
            .cause(why)
            .fix((raftctl("submit txn").with("--help"), " shows an example"))
    };
    let text = files::text_in(shown, &text)?;
    let transaction = transaction_text::parse(&text, base64).map_err(wrong)?;
    let keys: BTreeSet<Vec<u8>> = transaction.keys().map(<[u8]>::to_vec).collect();
    let keys = keys.into_iter().collect();
    Ok(Write { word: "txn", keys, request: DataRequest::transaction(transaction) })
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

pub fn options_of(operation: &Operation) -> &WriteOptions {
    match operation {
        Operation::Put(put) => &put.options,
        Operation::Delete(delete) => &delete.options,
        Operation::Append(append) => &append.options,
        Operation::Incr(incr) => &incr.options,
        Operation::Cas(cas) => &cas.options,
        Operation::Txn(txn) => &txn.options,
        Operation::Lease(lease) => &lease.options,
    }
}

fn expectation(cas: &CasArgs, base64: bool) -> Result<Expect, Failure> {
    match (&cas.expect, cas.revision) {
        (Some(value), _) => Ok(Expect::Value(bytes(value, base64)?)),
        (None, Some(revision)) => Ok(Expect::Revision(revision)),
        (None, None) => Ok(Expect::Absent),
    }
}

fn value(arguments: &ValueArgs, base64: bool) -> Result<Vec<u8>, Failure> {
    match (&arguments.value, &arguments.file) {
        (Some(word), _) => bytes(word, base64),
        (None, Some(path)) => read_value(path.as_os_str()),
        (None, None) => Ok(Vec::new()),
    }
}

fn read_value(path: &OsStr) -> Result<Vec<u8>, Failure> {
    let shown = path.to_string_lossy();
    let failed =
        |error: std::io::Error| Failure::new(Code::LinesUnreadable, format!("cannot read {shown}")).because(&error);
    let mut content = Vec::new();
    if path == "-" {
        std::io::stdin().lock().take(VALUE_BYTES_MAX + 1).read_to_end(&mut content).map_err(failed)?;
    } else {
        let file = std::fs::File::open(path).map_err(failed)?;
        file.take(VALUE_BYTES_MAX + 1).read_to_end(&mut content).map_err(failed)?;
    }
    if content.len() as u64 > VALUE_BYTES_MAX {
        return Err(Failure::new(Code::TooLarge, format!("the value in {shown} is too large"))
            .cause(format!("more than {VALUE_BYTES_MAX} bytes")));
    }
    Ok(content)
}

/// Prints the result of a write.
///
/// # Errors
/// The write was applied, but has changed nothing.
pub fn report(
    context: &Context,
    write: &Write,
    options: &WriteOptions,
    reply: DataReply,
    began: Instant,
) -> Result<Exit, Failure> {
    let revision = reply.at.0;
    let confirmed = reply.result.as_ref().map_or(Ok(()), |done| write.confirm(done));
    let printed = print_reply(context, write, options, reply, began);
    let printed = context.printer.after_write(&format!("the {}", write.word), revision, printed);
    confirmed.and(printed)
}

fn print_reply(
    context: &Context,
    write: &Write,
    options: &WriteOptions,
    reply: DataReply,
    began: Instant,
) -> Result<Exit, Failure> {
    let DataReply { at: revision, term, result, receipt: stages, node, .. } = reply;
    let (done, term) = (result.map_err(|why| write.failure(why, options.base64))?, term.unwrap_or_default());
    let millis = began.elapsed().as_secs_f64() * 1_000.0;
    let transaction = match &done {
        Done::Transaction(transaction) => Some(&**transaction),
        _ => None,
    };
    let view = WrittenView {
        revision: revision.0,
        term: term.0,
        node: node.clone(),
        found: match done {
            Done::Deleted { found } | Done::Leased { found } => Some(found),
            _ => None,
        },
        deleted: match done {
            Done::RangeDeleted { count } => Some(count),
            _ => None,
        },
        value: match done {
            Done::Incremented { value } => Some(value.to_string()),
            _ => None,
        },
        branch: transaction.map(|transaction| transaction.branch.word()),
        results: transaction.map(|transaction| transaction::results(transaction, options.base64)),
        elapsed_ms: options.receipt.then_some(millis),
        receipt: stages.as_deref().map(receipt::view),
    };
    let exit = if matches!(done, Done::Leased { found: false }) { Exit::Absent } else { Exit::Done };
    if !context.printer.is_table() {
        context.printer.document("raftctl.written/v1", &view)?;
        return Ok(exit);
    }
    if options.receipt {
        context.printer.line(format_args!("entry {revision}, written by {node}, the leader of term {term}"))?;
        for line in receipt::timeline(stages.as_deref(), &node, began.elapsed()) {
            context.printer.line(line)?;
        }
    }
    let detail = match &done {
        Done::Deleted { found: false } | Done::Leased { found: false } => " (key not found)".to_owned(),
        Done::RangeDeleted { count } => format!(" deleted {count}"),
        Done::Incremented { value } => format!(" value {value}"),
        Done::Transaction(transaction) => format!(" {}", transaction.branch.word()),
        _ => String::new(),
    };
    context.printer.line(format_args!("revision {revision} term {term}{detail}"))?;
    if let (Some(outcome), Some(transaction)) = (transaction, write.request.as_transaction()) {
        for (step, result) in transaction.steps(outcome.branch).iter().zip(&outcome.results) {
            context.printer.line(format_args!("  {}", step_line(step, result, options.base64)))?;
        }
    }
    Ok(exit)
}

/// `get colour: green`
fn step_line(step: &Step, result: &StepOutcome, base64: bool) -> String {
    let word = match step {
        Step::Get { .. } => "get",
        Step::Write(command) => operation_word(&command.operation),
    };
    let result_text = match result {
        StepOutcome::Read(None) => "not found".to_owned(),
        StepOutcome::Read(Some(current)) => shown(&current.value, base64),
        StepOutcome::Written(Outcome::Deleted { found } | Outcome::Leased { found }) => {
            if *found {
                "done".to_owned()
            } else {
                "key not found".to_owned()
            }
        }
        StepOutcome::Written(Outcome::Incremented { value }) => value.to_string(),
        StepOutcome::Written(_) => "done".to_owned(),
    };
    format!("{word} {}: {result_text}", shown(step.key(), base64))
}

fn operation_word(operation: &machine::Operation) -> &'static str {
    match operation {
        machine::Operation::Put { .. } => "put",
        machine::Operation::Delete => "delete",
        machine::Operation::Append { .. } => "append",
        machine::Operation::Incr { .. } => "incr",
        machine::Operation::Cas { .. } => "cas",
        machine::Operation::Lease { .. } => "lease",
    }
}

fn shown(bytes: &[u8], base64: bool) -> String {
    if base64 { values::encode_base64(bytes) } else { printable(bytes, true) }
}

/// Why the state machine rejected a write.
fn rejected(key: &str, because: Rejection) -> String {
    match because {
        Rejection::NotANumber => format!("{key} is not a decimal number"),
        Rejection::Overflow => format!("{key} would not fit in 64 bits"),
        Rejection::ValueTooLarge { size_bytes, limit_bytes } => {
            format!("{key} would have {size_bytes} bytes; the maximum is {limit_bytes}")
        }
        Rejection::ResultTooLarge { limit_bytes } => {
            format!("with {key}, the values read would have more than {limit_bytes} bytes in total")
        }
    }
}

#[derive(Serialize)]
struct WrittenView {
    revision: u64,
    term: u64,
    node: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    found: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deleted: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    branch: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    results: Option<Vec<serde_json::Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    elapsed_ms: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    receipt: Option<receipt::ReceiptView>,
}
