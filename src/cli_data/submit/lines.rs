//! `submit -` with a file of commands: parses its lines for the sender, and reports their results.
//!
//! A regular file is parsed twice, so that a mistake in it changes nothing.
//!
//! Reading stops at the first failure unless `--keep-going` is set. The command still waits for the open lines, so that
//! the result of every line that was read is known.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use indicatif::HumanCount;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::command_lines::{CommandLines, CommandText, REST_NOT_RUN, exit_after};
use raftctl_cli_shared::base::files;
use raftctl_cli_shared::base::input_lines::{Input, read_lines};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::write::one::Write;
use raftctl_cli_shared::connection::requests::write::parse::{LINE_BYTES_MAX, parse, parse_ahead};
use raftctl_cli_shared::connection::requests::write::settle::Ticket;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cli_shared::text::export_format::{INCOMPLETE_CAUSE, INCOMPLETE_COMMENT};
use raftctl_cli_shared::text::words::{counted_in_groups, took};
use raftctl_client::Client;
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::KEY_SIZE_MAX;
use raftctl_kv::codec::text::{self, TextError};
use tokio::sync::mpsc;

use super::input::Commands;
use super::line_ranges::LineRanges;
use super::sender::{self, Producer, State, WriteResult};
use super::{LinesArgs, NOTHING_WRITTEN, check_value_size};

/// Maximum number of different causes that are reported.
const CAUSES_MAX: usize = 20;

/// Maximum number of separate ranges of failed lines that are remembered; a run with more of them ends early.
const RANGES_MAX: usize = 100_000;

/// Size up to which values are not worth a request for the cluster's limit.
const SMALL_VALUE_BYTES: u64 = 1024;

pub(super) fn run(context: &Context, arguments: &LinesArgs, name: &str, commands: Commands) -> Result<Exit, Failure> {
    let mut lines = read_lines(commands.bytes, LINE_BYTES_MAX)?;
    let size_bytes = commands.regular.as_ref().map(|file| file.size_bytes);
    // A spinner would erase what the user types.
    let progress_of =
        |what| if commands.is_terminal { Progress::hidden() } else { Progress::of_bytes(context, what, size_bytes) };
    let mut check = Run { parse: if arguments.dry_run { parse } else { parse_ahead }, ..Run::new(context, arguments) };
    if arguments.dry_run {
        remote::block_on_read("the check", check.check_all(&mut lines, &progress_of("checking the commands")))?;
        return check.report_check();
    }
    // With --keep-going, the user wants the valid lines whatever the others are.
    if let Some(file) = commands.regular.as_ref().filter(|_| !arguments.keep_going) {
        let checked =
            remote::block_on_read("the check", check.check_all(&mut lines, &progress_of("checking the commands")));
        checked.and_then(|()| check.verdict()).map_err(|failure| failure.also(NOTHING_WRITTEN))?;
        let bytes = file.read_again().map_err(|error| files::unreadable(Code::LinesUnreadable, name, &error))?;
        lines = read_lines(bytes, LINE_BYTES_MAX)?;
    }
    let mut run = Run::new(context, arguments);
    let progress = progress_of("running the commands");
    let mut interrupt = Interrupt::listen()?;
    let ticket = remote::block_on(remote::with_client(context, None, async |client| {
        let checked = tokio::select! {
            biased;
            checked = check.check_with_cluster(client, name, arguments) => checked,
            () = interrupt.wait() => Err(Failure::new(Code::Interrupted, "the check was interrupted")),
        };
        checked.map_err(|failure| failure.also(NOTHING_WRITTEN))?;
        client.open_session();
        sender::send(client, &mut run, lines, arguments.limits(context), interrupt.wait(), &progress).await;
        Ok(Ticket::of_all_writes(client).expect("the session was opened above"))
    }))?;
    drop(progress);
    run.report(Some(ticket))
}

/// Ends a command that was interrupted before the format of its input was known.
pub(super) fn report_interrupt_before_first_line(context: &Context, arguments: &LinesArgs) -> Result<Exit, Failure> {
    let mut run = Run::new(context, arguments);
    run.interrupt();
    run.report(None).map_err(|failure| failure.cause("nothing was written").fix("run the same command again"))
}

struct Run<'a> {
    context: &'a Context,
    parse: fn(&[u8]) -> Result<Option<Write>, Failure>,
    /// Lines that were read and not yet parsed.
    input: VecDeque<Input>,
    /// Size of the lines that were taken from the input.
    taken_bytes: u64,
    began: Instant,
    keep_going: bool,
    from_line: u64,
    /// Number of the last line that was taken from the input.
    line: u64,
    /// The lines of a command whose quote is still open.
    unfinished: CommandLines,
    /// Whether parsing has stopped, at the end of the input or before it.
    ended: bool,
    /// Whether the input was read to its end.
    reached_end: bool,
    interrupted: bool,
    /// Whether the lines that wait must not be sent any more.
    stopped: bool,
    /// Whether the input comes from a scan that has failed.
    is_incomplete: bool,
    tally: Tally,
    first_failure: Option<(u64, Failure)>,
    /// The failed lines of each cause, up to `CAUSES_MAX` causes.
    causes: BTreeMap<String, LineRanges>,
    /// The first line that is not UTF-8.
    first_binary: Option<u64>,
    /// In a check: the size of the largest value, and its line.
    largest_value: (u64, u64),
    results: Results,
}

#[derive(Default)]
struct Tally {
    /// In a dry run: the commands that would be sent.
    valid: u64,
    applied: u64,
    failed: u64,
    unknown: u64,
}

/// The results of the parsed lines.
#[derive(Default)]
struct Results {
    applied: LineRanges,
    /// All lines that were not confirmed, including those with an unknown result.
    unconfirmed: LineRanges,
    unknown: LineRanges,
    /// Whether a line has failed. After an interrupt, lines may be unconfirmed only because they were not sent.
    has_failure: bool,
}

impl<'a> Run<'a> {
    fn new(context: &'a Context, arguments: &LinesArgs) -> Run<'a> {
        Run {
            context,
            parse,
            input: VecDeque::new(),
            taken_bytes: 0,
            began: Instant::now(),
            keep_going: arguments.keep_going,
            from_line: arguments.from_line.unwrap_or(1),
            line: 0,
            unfinished: CommandLines::default(),
            ended: false,
            reached_end: false,
            interrupted: false,
            stopped: false,
            is_incomplete: false,
            tally: Tally::default(),
            first_failure: None,
            causes: BTreeMap::new(),
            first_binary: None,
            largest_value: (0, 0),
            results: Results::default(),
        }
    }

    /// Parses all lines, and sends none.
    async fn check_all(&mut self, lines: &mut mpsc::Receiver<Vec<Input>>, progress: &Progress) -> Result<(), Failure> {
        while !self.ended {
            self.receive(lines.recv().await);
            while let Some((line, write)) = self.next_write() {
                let long_key = write.keys.iter().find(|key| key.len() > KEY_SIZE_MAX);
                let long_key =
                    long_key.map(|key| format!("a key has {} bytes, and the limit is {KEY_SIZE_MAX}", key.len()));
                if let Some(why) = long_key.or(write.request.check().err()) {
                    self.fail(line, Failure::new(Code::InvalidLine, "invalid command").cause(why));
                }
                self.tally.valid += 1;
                self.largest_value = self.largest_value.max((write.largest_value_bytes() as u64, line));
            }
            progress.set_done(self.taken_bytes);
        }
        Ok(())
    }

    /// The result of `check_all`.
    fn verdict(&mut self) -> Result<(), Failure> {
        if let Some((line, failure)) = self.first_failure.take() {
            let what = format!("line {line} would fail: {}", failure.what);
            return Err(Failure { what, ..failure }.fix("correct the line, and run the same command again"));
        }
        if self.is_incomplete { Err(incomplete_export()) } else { Ok(()) }
    }

    /// Compares the values that `check_all` has seen with the cluster's limit.
    async fn check_with_cluster(&self, client: &mut Client, name: &str, arguments: &LinesArgs) -> Result<(), Failure> {
        if self.largest_value.0 <= SMALL_VALUE_BYTES {
            return Ok(());
        }
        let in_force = client.settings(arguments.limits(self.context).timeout).await;
        let in_force = in_force.map_err(|error| remote::failure("the request for the cluster's limits", &error))?;
        check_value_size(name, self.largest_value, in_force.settings.max_value_size)
    }

    fn fail(&mut self, line: u64, failure: Failure) {
        self.tally.failed += 1;
        self.results.has_failure = true;
        self.note_failure(line, failure);
    }

    fn leave_unknown(&mut self, line: u64, failure: Failure) {
        self.tally.unknown += 1;
        self.results.unknown.insert(line);
        self.note_failure(line, failure);
    }

    fn note_failure(&mut self, line: u64, failure: Failure) {
        // If the input breaks off before `from_line`, the skipped lines must not be submitted again.
        self.results.unconfirmed.insert(line.max(self.from_line));
        let cause = format!("{}: {}", failure.what, failure.cause.as_deref().unwrap_or(""));
        if self.causes.len() < CAUSES_MAX || self.causes.contains_key(&cause) {
            self.causes.entry(cause).or_default().insert(line);
        }
        if self.first_failure.as_ref().is_none_or(|(first, _)| line < *first) {
            self.first_failure = Some((line, failure));
        }
        if !self.keep_going || self.results.unconfirmed.count() >= RANGES_MAX {
            self.ended = true;
            self.stopped = true;
        }
    }

    /// The command that a line completes; none if a quote is open, and for lines to skip.
    fn command_in(&mut self, input: Input) -> Result<Option<CommandText>, Failure> {
        match input {
            Input::Line(mut text) => {
                if self.line == self.from_line
                    && let Some(first) = self.unfinished.open_since()
                {
                    let cause = format!("its quotes are still open in line {}, where this run was to begin", self.line);
                    (self.ended, self.from_line) = (true, first);
                    return Err(Failure::new(Code::InvalidLine, "the command has several lines").cause(cause));
                }
                let is_skipped = self.line < self.from_line;
                if !is_skipped && self.first_binary.is_none() && std::str::from_utf8(&text).is_err() {
                    self.first_binary = Some(self.line);
                }
                text.pop_if(|last| *last == b'\n');
                let command = self.unfinished.add(text, self.line);
                if self.unfinished.byte_count() > LINE_BYTES_MAX {
                    return Err(self.open_quote(&format!("its text has over {LINE_BYTES_MAX} bytes")));
                }
                Ok(command.filter(|_| !is_skipped))
            }
            Input::TooLong if self.line < self.from_line => Ok(None),
            Input::TooLong => {
                self.ended = true;
                Err(Failure::new(Code::InvalidLine, "the line is too long")
                    .cause(format!("over {LINE_BYTES_MAX} bytes")))
            }
            Input::Unreadable(error) => {
                self.ended = true;
                Err(files::unreadable(Code::LinesUnreadable, "the input", &error))
            }
        }
    }

    fn write_in(&mut self, command: &CommandText) -> Result<Option<Write>, Failure> {
        self.is_incomplete |= text::trim_line(&command.text) == INCOMPLETE_COMMENT.as_bytes();
        let write = (self.parse)(text::trim_line(&command.text));
        if write.is_err() && command.has_doubtful_end {
            self.ended = true;
            return write.map_err(|failure| failure.also(REST_NOT_RUN));
        }
        write
    }

    /// Ends the run at the end of the input.
    fn end_input(&mut self) {
        if let Some(first) = self.unfinished.open_since().filter(|_| self.line >= self.from_line) {
            let failure = self.open_quote("the input ends before its closing quote");
            self.fail(first, failure);
        }
        (self.ended, self.reached_end) = (true, true);
    }

    /// The error for a quote that is never closed.
    fn open_quote(&mut self, why: &str) -> Failure {
        self.ended = true;
        Failure::new(Code::InvalidLine, "a quote is not closed").cause(format!("{why}; none of it was submitted"))
    }

    /// The first line that was not parsed, if parsing stopped early: all lines from there on are not confirmed.
    fn next(&self) -> Option<u64> {
        let next = self.unfinished.open_since().unwrap_or(self.line + 1);
        (!self.reached_end).then_some(next.max(self.from_line))
    }

    fn report_check(mut self) -> Result<Exit, Failure> {
        self.print_warnings();
        self.verdict()?;
        let printer = &self.context.printer;
        if printer.is_table() {
            let commands = counted_in_groups(self.tally.valid, "command");
            printer.line(format_args!("This would run {commands}. Nothing was written."))?;
        } else {
            printer.document("raftctl.checked-commands/v1", &object! { commands: self.tally.valid })?;
        }
        Ok(Exit::Done)
    }

    fn print_warnings(&self) {
        let printer = &self.context.printer;
        // The error of the run says everything about a single failure.
        let is_repeated =
            self.tally.failed + self.tally.unknown == 1 && self.first_failure.is_some() && !self.interrupted;
        for (cause, lines) in self.causes.iter().filter(|_| !is_repeated) {
            printer.warning(format_args!("{}: {cause}", lines.to_sentence()));
        }
        if let Some(line) = self.first_binary {
            printer.warning(format_args!(
                "line {line} is not UTF-8 and was submitted as raw bytes; if it is text, {}",
                TextError::FIX
            ));
        }
    }

    /// `first_unconfirmed` is the first line that was not applied, or not read.
    fn summary(&self, first_unconfirmed: Option<u64>) -> String {
        let Tally { applied, failed, unknown, .. } = self.tally;
        let commands = counted_in_groups(applied, "command");
        let Some(first) = first_unconfirmed else {
            return format!("Applied {commands}{}.", took(self.began.elapsed()));
        };
        let mut text = format!("Applied {commands}");
        if failed > 0 {
            text = format!("{text}; {} failed", HumanCount(failed));
        }
        if unknown > 0 {
            text = format!("{text}; the outcome of {} is unknown", HumanCount(unknown));
        }
        format!("{text}. Line {first} is the first that is not confirmed.")
    }

    /// `ticket` is none if nothing was sent.
    fn report(self, ticket: Option<Ticket>) -> Result<Exit, Failure> {
        let Tally { applied, failed, unknown, .. } = self.tally;
        let printer = &self.context.printer;
        self.print_warnings();
        let next = self.next();
        let first = self.results.unconfirmed.first().or(next);
        if printer.is_table() {
            printer.line(self.summary(first))?;
        } else {
            printer.document(
                "raftctl.submitted/v1",
                &object! {
                    applied,
                    failed,
                    unknown,
                    first_unconfirmed: first,
                    // All parsed lines that were not confirmed.
                    unconfirmed: self.results.unconfirmed.to_vec(),
                    // Those of them that were sent, and may still be applied.
                    unknown_lines: self.results.unknown.to_vec(),
                    // What `--settle` takes to end that.
                    ticket: ticket.filter(|_| unknown > 0).map(|ticket| ticket.to_string()),
                    // Lines that were applied although they come after the first one that was not.
                    applied_after: first.map_or_else(Vec::new, |first| self.results.applied.after(first).to_vec()),
                    // The line at which reading stopped early.
                    not_read_from: next,
                },
            )?;
        }
        if self.reached_end && self.line < self.from_line && self.from_line > 1 {
            let (last, first) = (self.line, self.from_line);
            self.context.printer.alert(format_args!("the input ends with line {last}, before --from-line {first}"));
        }
        let advice = self.results.advice(next, ticket);
        if self.interrupted {
            return Err(Failure::new(Code::Interrupted, format!("the run was interrupted after line {}", self.line))
                .cause(match unknown {
                    0 => "no write was in flight".to_owned(),
                    _ => format!("{} may or may not have been applied", self.results.unknown.to_sentence()),
                })
                .fix(advice));
        }
        let Some((line, failure)) = self.first_failure else {
            let exit = exit_after(Exit::Usage, applied > 0);
            return if self.is_incomplete { Err(incomplete_export().exit(exit)) } else { Ok(Exit::Done) };
        };
        let exit = if unknown > 0 { Exit::Unknown } else { exit_after(failure.exit, applied > 0) };
        Err(Failure::new(Code::LinesFailed, format!("line {line} failed: {}", failure.what))
            .cause(failure.cause.unwrap_or_default())
            .fix(advice)
            .exit(exit))
    }
}

fn incomplete_export() -> Failure {
    Failure::new(Code::InvalidRow, "the export is incomplete").cause(INCOMPLETE_CAUSE).fix("export the keys again")
}

impl Producer for Run<'_> {
    type Batch = Vec<Input>;

    fn state(&self) -> State {
        if self.stopped {
            State::Stopped
        } else if self.ended {
            State::Ended
        } else if self.input.is_empty() {
            State::NeedsInput
        } else {
            State::HasInput
        }
    }

    fn receive(&mut self, batch: Option<Vec<Input>>) {
        match batch {
            Some(batch) => self.input.extend(batch),
            None => self.end_input(),
        }
    }

    fn next_write(&mut self) -> Option<(u64, Write)> {
        while !self.ended {
            let input = self.input.pop_front()?;
            self.line += 1;
            if let Input::Line(text) = &input {
                self.taken_bytes += text.len() as u64;
            }
            match self.command_in(input) {
                Ok(Some(command)) => match self.write_in(&command) {
                    Ok(Some(write)) => return Some((command.first_line, write)),
                    Ok(None) => {}
                    Err(failure) => self.fail(command.first_line, failure),
                },
                Ok(None) => {}
                Err(failure) => self.fail(self.unfinished.open_since().unwrap_or(self.line), failure),
            }
        }
        None
    }

    fn record(&mut self, line: u64, result: WriteResult) {
        match result {
            WriteResult::Applied(_) => {
                self.tally.applied += 1;
                self.results.applied.insert(line);
            }
            WriteResult::Failed(failure) => self.fail(line, failure),
            WriteResult::Unknown(failure) => self.leave_unknown(line, failure),
            WriteResult::NotSent => self.results.unconfirmed.insert(line),
        }
    }

    fn interrupt(&mut self) {
        self.ended = true;
        self.stopped = true;
        self.interrupted = true;
    }

    fn progress(&self) -> u64 {
        self.taken_bytes
    }
}

impl Results {
    /// How to continue so that no line takes effect twice; `next` is the first line that was not parsed.
    fn advice(&self, next: Option<u64>, ticket: Option<Ticket>) -> Advice {
        let Some(ticket) = ticket.filter(|_| !self.unknown.is_empty()) else { return self.resumption(next).into() };
        let lines = self.unknown.to_sentence();
        let then = format!("; then read the keys of {lines} to see what was applied, and {}", self.resumption(next));
        (format!("{lines} can still be applied, so first run: "), ticket.command(), then).into()
    }

    /// The lines to submit once no earlier write can be applied any more.
    fn resumption(&self, next: Option<u64>) -> String {
        let Some(first) = self.unconfirmed.first() else {
            return next
                .map_or_else(|| "nothing left to do".to_owned(), |line| format!("resume with --from-line {line}"));
        };
        let later = self.applied.after(first);
        if later.is_empty() && self.unknown.is_empty() {
            let repair = if self.has_failure { "fix it and " } else { "" };
            return format!("{repair}resume with --from-line {first}");
        }
        let rest = next.map_or_else(String::new, |line| format!(", and --from-line {line} for the rest"));
        let mut text = format!("submit again only those of {} that are missing{rest}", self.unconfirmed.to_sentence());
        if !later.is_empty() {
            text.push_str(&format!("; not {}, already applied", later.to_sentence()));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};

    use super::*;

    fn results(applied: &[u64], unconfirmed: &[u64], unknown: &[u64]) -> Results {
        let mut results = Results { has_failure: true, ..Results::default() };
        applied.iter().for_each(|line| results.applied.insert(*line));
        unconfirmed.iter().for_each(|line| results.unconfirmed.insert(*line));
        unknown.iter().for_each(|line| results.unknown.insert(*line));
        results
    }

    #[test]
    fn no_advice_applies_a_line_twice() {
        assert_eq!(results(&[1, 2], &[3], &[]).resumption(Some(4)), "fix it and resume with --from-line 3");
        assert_eq!(
            results(&[2, 3], &[1, 4], &[]).resumption(Some(5)),
            "submit again only those of lines 1, 4 that are missing, and --from-line 5 for the rest; \
             not lines 2-3, already applied"
        );
        let ticket = format!("{}-0123abcd", "7".repeat(32));
        let unknown = results(&[1], &[2], &[2]).advice(None, ticket.parse().ok()).to_string();
        assert!(unknown.contains(&format!("submit --settle {ticket}; then read the keys of line 2")), "{unknown}");
        assert!(!unknown.contains("--from-line"), "{unknown}");
        assert_eq!(results(&[1], &[], &[]).resumption(Some(2)), "resume with --from-line 2");
    }

    #[test]
    fn a_run_that_ends_among_the_lines_to_skip_resumes_where_it_was_to_begin() {
        let context = Context::new(GlobalArguments::default(), Environment::default());
        let arguments = LinesArgs { from_line: Some(100), ..LinesArgs::default() };
        let skipped = |last: Input| {
            let mut run = Run::new(&context, &arguments);
            run.input = [Input::Line(b"put a 1".to_vec()), Input::TooLong, last].into();
            assert!(run.next_write().is_none());
            run
        };
        let mut run = skipped(Input::Line(b"no command".to_vec()));
        assert!(!run.ended && run.first_failure.is_none());
        run.interrupt();
        assert_eq!(
            (run.next(), run.results.resumption(run.next()).as_str()),
            (Some(100), "resume with --from-line 100")
        );
        let run = skipped(Input::Unreadable(std::io::ErrorKind::TimedOut.into()));
        assert!(run.ended && run.first_failure.is_some());
        assert_eq!(run.results.resumption(run.next()), "fix it and resume with --from-line 100");
    }
}
