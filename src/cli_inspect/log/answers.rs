//! `raftctl log state --read`: what the user's program answered as of an entry, and which calls changed that.

use std::collections::VecDeque;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::entry::EntryView;
use raftctl_kv::state_machine::ProgramAnswer;
use serde::Serialize;

use super::preview;
use super::program::{AnswerView, AnsweredCall, ReadRequest, Run, answer_text};
use super::reading::Reading;

/// Maximum number of recorded changes of the answer; older ones are dropped.
const CHANGES_MAX: usize = 100_000;

/// A call after which the program answers the read request differently.
#[derive(Serialize)]
struct Change {
    entry: EntryView,
    /// The program's answer to the call.
    call: AnswerView,
    /// The program's answer to the read request after the call.
    after: AnswerView,
    #[serde(skip)]
    text: String,
}

pub(super) fn run(
    context: &Context,
    request: &ReadRequest,
    at: Option<u64>,
    reading: &Reading<'_>,
    progress: &Progress,
) -> Result<Exit, Failure> {
    let source = reading.source();
    let advance = |bytes| progress.advance(bytes);
    let mut run = Run::start(context, source, request, &advance)?;
    let before = run.before.clone();
    let (mut now, mut calls, mut changes) = (before.clone(), 0_u64, VecDeque::new());
    run.each_call(at, &mut |AnsweredCall { entry, answer, after, .. }| {
        calls += 1;
        if after != now {
            if changes.len() == CHANGES_MAX {
                changes.pop_front();
            }
            let entry = entry.view(source.node.as_deref(), false);
            let text = answer_text(&after);
            changes.push_back(Change { entry, call: AnswerView::new(&answer), after: AnswerView::new(&after), text });
            now = after;
        }
        Ok(true)
    })?;
    progress.finish();
    let committed = reading.check_state(run.at());
    reading.check_replay(run.from);
    if changes.len() == CHANGES_MAX {
        context.printer.alert(format_args!("only the last {CHANGES_MAX} changes are listed; --at shows earlier ones"));
    }
    let exit = if matches!(now, ProgramAnswer::Failed(_)) { Exit::Condition } else { Exit::Done };
    let (at, from) = (run.at(), run.from);
    if !context.printer.is_table() {
        let document = object! {
            node: source.node.clone(),
            path: source.path.display().to_string(),
            at: at.index.0,
            term: at.term.0,
            // Index of the entry after which the program began; 0 if it began before the first one.
            from: from.index.0,
            commit: source.newest_commit().0,
            calls,
            #[serde(flatten)]
            now: AnswerView::new(&now),
            before: AnswerView::new(&before),
            changes: changes.into_iter().collect::<Vec<Change>>(),
            committed,
        };
        context.printer.document("raftctl.log-answer/v1", &document)?;
        return Ok(exit);
    }
    let printer = &context.printer;
    let count = counted(calls, "call");
    printer.note(format_args!("after entry {at}, with {count} since entry {from}:"));
    printer.line(answer_text(&now))?;
    if changes.is_empty() {
        return Ok(exit);
    }
    printer.note(format_args!("these calls changed it, starting from {}:", answer_text(&before)));
    printer.table(&table(&changes, printer.stdout_is_terminal()))?;
    Ok(exit)
}

fn table(changes: &VecDeque<Change>, shorten: bool) -> Table {
    let mut table = Table::new(&[">INDEX", ">TERM", "TIME", "CONTENT", "AFTER"]);
    for Change { entry, text, .. } in changes {
        table.row([
            Cell::from(entry.index.to_string()),
            Cell::from(entry.term.to_string()),
            Cell::known(entry.time.clone()),
            Cell::from(preview(&entry.says, shorten)),
            Cell::from(preview(text, shorten)),
        ]);
    }
    table
}
