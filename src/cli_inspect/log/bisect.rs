//! `raftctl log bisect`: finds the first entry after which a condition on a key holds, or one on what the user's
//! program answers.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::terminal::values::view_of as view;
use raftctl_cli_shared::text::words;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::bisect::{Bisection, Condition, Found, bisect};
use raftctl_inspect::certainty::Certainty;
use raftctl_inspect::entry::EntryView;
use raftctl_inspect::filter::Filter;
use raftctl_inspect::log::{Source, StoredEntry};
use raftctl_inspect::replay::{Begin, length_bytes};
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_raft::LogId;
use raftctl_recovery::log_failures::replay_failure;
use serde::Serialize;

use super::answer_condition::{AnswerCondition, EXAMPLES};
use super::program::{AnswerView, AnsweredCall, ReadRequest, Run, answer_text};
use super::reading::Reading;
use super::state::effect;
use super::unread::UnreadNodes;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::handles_nodes().reads())]
#[command(after_help = "\
Examples:
  raftctl log bisect n1 --until 'key=colour value=green'
  raftctl log bisect n1 --until 'key=user/7 absent'
  raftctl log bisect ./copy-of-data --until 'key=hits version=100' -o json
  raftctl log bisect n1 --read '{\"balance\": \"ann\"}' --until '< 0'
  raftctl log bisect ./copy-of-data --program 'python3 bank.py' --read '\"total\"' --until '!= 100'

A condition consists of a key and tests that must all hold: value=V, version=N, revision=N, exists or absent. Quote
words with spaces as in a shell.
With --read, your program replays the calls in the log, and gets this request after each of them. The
condition then applies to its answer: < <= > >= = != and a value, optionally after the path of a field, such as
'accounts.ann < 0'; or just error.
Exits with 5 if the condition never became true.")]
pub struct Args {
    /// Node or data directory [default: the most complete log]
    #[arg(value_name = "NODE|PATH")]
    pub source: Option<OsString>,

    /// Condition to search for, as in 'key=colour value=green', or '< 0' with --read
    #[arg(long, value_name = "CONDITION", allow_hyphen_values = true)]
    pub until: OsString,

    #[command(flatten)]
    pub request: ReadRequest,
}

pub(super) fn run(context: &Context, unread: &UnreadNodes, arguments: Args) -> Result<Exit, Failure> {
    if arguments.request.read.is_some() {
        return search_answers(context, unread, &arguments);
    }
    let condition = condition(&arguments.until)?;
    let reading = Reading::one(context, unread, arguments.source.as_ref(), &Filter::default())?;
    let source = reading.source();
    let progress = Progress::new(context, format!("applying {}", source.name()), length_bytes(source, Begin::Early));
    let answer = bisect(source, &condition, &|bytes| progress.advance(bytes)).map_err(|error| {
        let failure = replay_failure(source, &error);
        // The usual advice is --at, which this command lacks.
        if failure.code == Code::Damaged {
            failure.fix("name a directory that also has an intact node")
        } else {
            failure
        }
    })?;
    drop(progress);
    let committed = check_search(&reading, answer.from, answer.to, answer.found.is_some());
    let text = arguments.until.to_string_lossy().into_owned();
    if !context.printer.is_table() {
        context.printer.document("raftctl.log-bisect/v1", &document(source, &text, &answer, committed))?;
    }
    if let Some(found) = &answer.found {
        return if context.printer.is_table() { print(context, source, found, committed) } else { Ok(Exit::Done) };
    }
    if answer.held_before {
        let from = answer.from;
        let what = "the earliest known state, and no write made it true again";
        context.printer.note(format_args!("it was already true after entry {from}, {what}"));
        return Ok(Exit::Done);
    }
    Err(never_true(source, &text, answer.from, answer.to))
}

/// The condition may also have become true before the search began, or after the log ends.
fn check_search(reading: &Reading<'_>, from: LogId, to: LogId, is_found: bool) -> Certainty {
    reading.check_replay(from);
    if !is_found {
        reading.check_end(&Filter::default());
    }
    reading.check_committed(to)
}

fn never_true(source: &Source, condition: &str, from: LogId, to: LogId) -> Failure {
    let cause = format!("the entries of {} were applied from {from} to {to}", source.name());
    Failure::new(Code::NeverTrue, format!("`{condition}` was never true in this log")).cause(cause)
}

/// The call that made a condition true, and the answers before and after it.
struct FoundCall {
    entry: StoredEntry,
    answer: ProgramAnswer,
    before: ProgramAnswer,
    after: ProgramAnswer,
}

/// Sends the read request to the program after each call, until the answer meets the condition.
fn search_answers(context: &Context, unread: &UnreadNodes, arguments: &Args) -> Result<Exit, Failure> {
    let text = arguments.until.to_string_lossy().into_owned();
    let condition = AnswerCondition::parse(&text)
        .ok_or_else(|| Failure::new(Code::Usage, format!("`{text}` is not a condition on an answer")).fix(EXAMPLES))?;
    let reading = Reading::one(context, unread, arguments.source.as_ref(), &Filter::default())?;
    let source = reading.source();
    let progress =
        Progress::new(context, format!("asking the program of {}", source.name()), length_bytes(source, Begin::Early));
    let advance = |bytes| progress.advance(bytes);
    let mut run = Run::start(context, source, &arguments.request, &advance)?;
    let (from, held_before, mut before) = (run.from, condition.holds(&run.before), run.before.clone());
    // The condition may also hold at the beginning, for example while an account does not exist yet. So the search
    // looks for a call that makes it true.
    let (mut found, mut held) = (None, held_before);
    run.each_call(None, &mut |AnsweredCall { entry, answer, after }| {
        let holds = condition.holds(&after);
        if holds && !held {
            found = Some(FoundCall { entry: entry.clone(), answer, before: before.clone(), after });
            return Ok(false);
        }
        (held, before) = (holds, after);
        Ok(true)
    })?;
    let to = found.as_ref().map_or(run.at(), |found| found.entry.header.id);
    progress.finish();
    let committed = check_search(&reading, from, to, found.is_some());
    if !context.printer.is_table() {
        let document = object! {
            node: source.node.clone(),
            path: source.path.display().to_string(),
            condition: text.clone(),
            held_before,
            from: from.index.0,
            to: to.index.0,
            entry: found.as_ref().map(|found| found.entry.view(source.node.as_deref(), false)),
            // The program's answers to the call, and to the read request before and after it.
            call: found.as_ref().map(|found| AnswerView::new(&found.answer)),
            before: found.as_ref().map(|found| AnswerView::new(&found.before)),
            after: found.as_ref().map(|found| AnswerView::new(&found.after)),
            committed,
        };
        context.printer.document("raftctl.log-bisect/v1", &document)?;
    }
    match found {
        Some(found) if context.printer.is_table() => print_call(context, source, &found, committed),
        Some(_) => Ok(Exit::Done),
        None if held_before => {
            let what = "it was already true after entry";
            context
                .printer
                .note(format_args!("{what} {from}, the earliest known state, and no call made it true again"));
            Ok(Exit::Done)
        }
        None => Err(never_true(source, &text, from, to)),
    }
}

fn print_call(context: &Context, source: &Source, found: &FoundCall, committed: Certainty) -> Result<Exit, Failure> {
    let entry = found.entry.view(source.node.as_deref(), context.printer.stdout_is_terminal());
    let printer = &context.printer;
    printer.line(format_args!(
        "entry {}@{} made it true: {}",
        entry.index,
        entry.term,
        committed.mark(entry.says.clone())
    ))?;
    printer.line(format_args!("  answer  {}", answer_text(&found.answer)))?;
    printer.line(format_args!("  before  {}", answer_text(&found.before)))?;
    printer.line(format_args!("  after   {}", answer_text(&found.after)))?;
    print_place(context, &entry)
}

fn print_place(context: &Context, entry: &EntryView) -> Result<Exit, Failure> {
    let printer = &context.printer;
    printer.line(format_args!("  time    {}", entry.time.as_deref().unwrap_or("–")))?;
    printer.line(format_args!("  file    {} at byte {}", entry.file, entry.offset))?;
    Ok(Exit::Done)
}

fn condition(text: &OsString) -> Result<Condition, Failure> {
    let refused = |error: &dyn std::error::Error| {
        Failure::new(Code::Usage, format!("`{}` is not a condition", text.to_string_lossy()))
            .cause(error.to_string())
            .fix("for example 'key=colour value=green'")
    };
    let words = words::split(text.as_bytes()).map_err(|error| refused(&error))?;
    Condition::parse(words.iter().map(|word| word.as_bytes())).map_err(|error| refused(&error))
}

fn print(context: &Context, source: &Source, found: &Found, committed: Certainty) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let entry = found.step.entry.view(source.node.as_deref(), false);
    let text = committed.mark(found.step.entry.text(printer.stdout_is_terminal()));
    printer.line(format_args!("entry {}@{} made it true: {text}", entry.index, entry.term))?;
    let before = found.before.as_ref().map_or_else(
        || "the key did not exist".to_owned(),
        |old| {
            let value = raftctl_cli_shared::terminal::output::printable(old.value(), true);
            format!("version {}: {value}, since entry {}", old.version(), old.revision())
        },
    );
    printer.line(format_args!("  before  {before}"))?;
    let is_deleted = found.before.is_some() && found.after.is_none();
    let after = if is_deleted { "deleted".to_owned() } else { effect(&found.step, found.after.as_ref()) };
    printer.line(format_args!("  after   {after}"))?;
    print_place(context, &entry)
}

fn document(source: &Source, condition: &str, answer: &Bisection, committed: Certainty) -> impl Serialize {
    let found = answer.found.as_ref();
    object! {
        node: source.node.clone(),
        path: source.path.display().to_string(),
        condition: condition.to_owned(),
        // Whether the condition already held at the beginning of the search.
        held_before: answer.held_before,
        // The entries after which the search began and ended.
        from: answer.from.index.0,
        to: answer.to.index.0,
        // Null when the condition never held.
        entry: found.map(|found| found.step.entry.view(source.node.as_deref(), false)),
        before: found.and_then(|found| found.before.as_ref()).map(view),
        after: found.and_then(|found| found.after.as_ref()).map(view),
        // Whether the entries up to `to` are committed.
        committed,
    }
}
