//! The output of a check, and its exit code.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::printable;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use serde::Serialize;

use super::history::{Ended, Operation, Record};
use super::judge::Judgement;
use super::picture;
use super::shrink::Example;

/// How a history was recorded; a history from a file has no such facts.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin {
    pub cluster: Option<String>,
    pub seed: Option<u64>,
    /// Number of nodes that were broken meanwhile.
    pub faults: Option<u64>,
    pub elapsed_ms: Option<u64>,
    pub interrupted: bool,
}

/// `raftctl.check/v1` without its schema.
#[derive(Serialize)]
struct CheckView {
    cluster: Option<String>,
    /// Null: undecided, and no error was found.
    linearizable: Option<bool>,
    operations: usize,
    acknowledged: usize,
    failed: usize,
    unknown: usize,
    keys: usize,
    undecided_keys: Vec<String>,
    faults: Option<u64>,
    seed: Option<u64>,
    elapsed_ms: Option<u64>,
    interrupted: bool,
    counterexample: Option<ExampleView>,
}

#[derive(Serialize)]
struct ExampleView {
    key: String,
    /// Number of operations on the key before they were shrunk to this example.
    #[serde(rename = "of")]
    original_count: usize,
    /// Whether the key did not exist before these operations; otherwise it may have had any value.
    from_the_start: bool,
    operations: Vec<Record>,
}

/// Prints the verdict and returns the exit code.
///
/// # Errors
/// The history is not linearizable, or the search gave up, no operation was acknowledged, or the check was interrupted.
pub(super) fn report(
    context: &Context,
    history: &[Operation],
    judgement: &Judgement,
    origin: Origin,
) -> Result<Exit, Failure> {
    let interrupted = origin.interrupted;
    let view = view(history, judgement, origin);
    let printed = print(context, &view, judgement.example.as_ref());
    // A violation is returned even if it could not be printed, because the caller then keeps the data of the cluster.
    if let Some(example) = &view.counterexample {
        return Err(Failure::new(Code::NotLinearizable, format!("the history of {} is not linearizable", example.key))
            .cause(format!(
                "{} of its {} operations are enough to show it",
                example.operations.len(),
                example.original_count
            ))
            .fix((
                "see ",
                raftctl("explain").with(Code::NotLinearizable),
                "; save the history with --record FILE, and keep the cluster as it is",
            )));
    }
    printed?;
    if let Some(first) = view.undecided_keys.first() {
        return Err(Failure::new(Code::CheckGaveUp, "the check gave up on some keys")
            .cause(format!("the search for an order of the operations on {first} ran out of time"))
            .fix((
                "allow more time, such as --search-time 10m; ",
                raftctl("explain").with(Code::CheckGaveUp),
                " explains how to make the check faster",
            )));
    }
    if interrupted {
        return Err(Failure::new(Code::Interrupted, "the check was interrupted")
            .cause("the history up to then is linearizable"));
    }
    if view.acknowledged == 0 {
        return Err(Failure::new(Code::NoEffect, "no operation was acknowledged, so nothing was checked")
            .fix((raftctl("status").with("--wait writable"), ", or use a longer --timeout")));
    }
    Ok(Exit::Done)
}

fn view(history: &[Operation], judgement: &Judgement, origin: Origin) -> CheckView {
    let count = |of: fn(&Ended) -> bool| history.iter().filter(|operation| of(&operation.ended)).count();
    let counterexample = judgement.example.as_ref().map(|example| ExampleView {
        key: example.operations.first().map(|operation| printable(&operation.key, false)).unwrap_or_default(),
        original_count: example.original_count,
        from_the_start: example.from_the_start,
        operations: example.operations.iter().map(Record::of).collect(),
    });
    let linearizable = match (&counterexample, judgement.undecided.is_empty()) {
        (Some(_), _) => Some(false),
        (None, true) => Some(true),
        (None, false) => None,
    };
    CheckView {
        cluster: origin.cluster,
        linearizable,
        operations: history.len(),
        acknowledged: count(|ended| matches!(ended, Ended::Answered { .. })),
        failed: count(|ended| matches!(ended, Ended::Failed { .. })),
        unknown: count(|ended| matches!(ended, Ended::Unknown { .. })),
        keys: judgement.keys,
        undecided_keys: judgement.undecided.iter().map(|key| printable(key, false)).collect(),
        faults: origin.faults,
        seed: origin.seed,
        elapsed_ms: origin.elapsed_ms,
        interrupted: origin.interrupted,
        counterexample,
    }
}

fn print(context: &Context, view: &CheckView, example: Option<&Example>) -> Result<(), Failure> {
    if context.printer.is_table() {
        print_table(context, view, example)?;
    } else {
        context.printer.document("raftctl.check/v1", view)?;
    }
    context.printer.flush()
}

fn print_table(context: &Context, view: &CheckView, example: Option<&Example>) -> Result<(), Failure> {
    if let (Some(example), Some(shown)) = (example, &view.counterexample) {
        context.printer.line(format_args!("{}: no order of these operations explains these results", shown.key))?;
        let before = match shown.from_the_start {
            true => "the key did not exist before",
            false => "the key may have had any value before",
        };
        context.printer.line(format_args!(
            "({before}; {} of {} operations)",
            shown.operations.len(),
            shown.original_count
        ))?;
        context.printer.line("")?;
        for line in picture::draw(example) {
            context.printer.line(line)?;
        }
        context.printer.line("")?;
    }
    let verdict = match view.linearizable {
        Some(true) => "linearizable".to_owned(),
        Some(false) => "not linearizable".to_owned(),
        None => format!("undecided for {}, no violation found", counted(view.undecided_keys.len(), "key")),
    };
    let (operations, keys, unknown) = (counted(view.operations, "operation"), counted(view.keys, "key"), view.unknown);
    context.printer.line(format_args!("{operations} on {keys}, {unknown} unknown: {verdict}"))?;
    let faults = view.faults.map_or_else(String::new, |faults| format!(", {}", counted(faults, "fault")));
    context.printer.detail(format_args!("{} acknowledged, {} failed{faults}", view.acknowledged, view.failed));
    Ok(())
}
