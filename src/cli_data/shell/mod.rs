//! `raftctl shell`: a prompt for a cluster. Every line is a command, as after `raftctl`, or begins with a backslash and
//! is about the shell itself.
//!
//! All writes belong to one session, and all requests use one connection, except reads at one node (`\node`). A command
//! that fails never ends the shell. Without a terminal the same lines come from stdin, and the exit code is that of the
//! first command that failed.

use std::collections::BTreeMap;
use std::time::Instant;

use raftctl_admin::leadership::LeaderReport;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{ReadOptions, consistency_word};
use raftctl_cli_shared::base::command_lines::{CommandLines, CommandText, REST_NOT_RUN, exit_after};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::background_locks::HeldLocks;
use raftctl_cli_shared::connection::requests::write::one::Write;
use raftctl_cli_shared::connection::requests::write::parse::LINE_BYTES_MAX;
use raftctl_cli_shared::connection::requests::write::settle::Ticket;
use raftctl_cli_shared::connection::requests::write::{WriteOptions, one};
use raftctl_cli_shared::connection::requests::{get, scan, watch};
use raftctl_cli_shared::connection::{outage, remote, status_report as status};
use raftctl_cli_shared::targets::selection::{self, Target};
use raftctl_cli_shared::terminal::output::{object, printable};
use raftctl_cli_shared::text::transaction_text;
use raftctl_cli_shared::text::words::refuse_dropped_text;
use raftctl_client::{Client, ClientError, DataReply, DataRequest};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::Consistency;
use raftctl_kv::state_machine::Transaction;

mod attend;
mod command;
mod complete;
mod editor;
mod history;
mod locks;
mod source;

use attend::{WaitNotes, attend};
use command::{Defaults, Reading, ShellCommand};
use editor::Next;
use source::Source;

/// Open an interactive shell, or run commands from a pipe
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"), add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl shell
  raftctl shell --cluster demo --timeout 3s
  printf 'put colour green\\nget colour\\n' | raftctl shell

At the prompt:
  put colour green --ttl 30s     same as `raftctl submit`; also delete append incr cas lease
  get colour                     also scan, watch; Ctrl-C stops a watch or a wait
  lock backup                    hold a lock until `unlock backup`; also leases
  txn                            a transaction on the following lines, ended by a line with a single `.`
  \\status                        also \\leader \\consistency \\node \\timing \\history \\quit; \\help lists all

From a pipe, results go to stdout and errors to stderr, with their line numbers; the exit code is that of the first
line that failed. Text in single quotes is literal; # starts a comment.
In double quotes, only \\\" and \\\\ are escapes. Nothing is expanded, not even $'…'.

The last 1,000 lines, including values, are saved in `shell_history` in the state directory. Begin a line with a space to
omit it, or run `\\history off`.")]
pub struct Args {}

/// Maximum length of one transaction's text, in bytes.
const BLOCK_BYTES_MAX: usize = 16 * 1024 * 1024;

pub fn run(context: &Context, _arguments: Args) -> Result<Exit, Failure> {
    let context = context.detached(context.global.clone());
    let context = &Context { printer: context.printer.streaming(), ..context };
    let target = selection::target(context)?;
    remote::block_on(async {
        let mut client = remote::open(context, None).await?;
        client.open_session();
        let source = Source::open(context, &target)?;
        let mut shell = Shell {
            context,
            client,
            pinned: None,
            defaults: Defaults { consistency: Consistency::Linearizable, node: None },
            name: name_of(&target),
            is_timed: false,
            source,
            first_failure: None,
            has_written: false,
            locks: HeldLocks::start()?,
            lock_names: BTreeMap::new(),
            last_lock: 0,
            skips_rest: false,
            has_unsettled_write: false,
        };
        shell.greet(&target);
        let outcome = shell.run().await;
        shell.close(outcome.is_err()).await;
        outcome
    })
}

struct Shell<'a> {
    context: &'a Context,
    client: Client,
    /// The node of the last read at one node, and the client for it, which the next such read may use again.
    pinned: Option<(String, Client)>,
    defaults: Defaults,
    /// Name of the cluster in the prompt.
    name: String,
    is_timed: bool,
    source: Source,
    first_failure: Option<Exit>,
    has_written: bool,
    locks: HeldLocks,
    /// The held locks, by their names.
    lock_names: BTreeMap<Vec<u8>, u64>,
    last_lock: u64,
    /// Whether the next lines may be the text of a command that is invalid.
    skips_rest: bool,
    /// Whether a write with an unknown outcome can still be applied. The next answered write of the session ends that.
    has_unsettled_write: bool,
}

/// What was typed at a prompt.
enum Typed {
    Command(CommandText),
    /// Ctrl-C.
    Cleared,
    End,
}

/// The result of a line.
enum Flow {
    /// The line was a request to the cluster.
    Request(Exit),
    /// The line was about the shell alone.
    Local,
    Quit,
}

impl Shell<'_> {
    fn greet(&self, target: &Target) {
        if self.source.is_terminal() {
            let how = target.how;
            self.context.printer.note(format_args!(
                "{} ({how}); \\help lists the commands, Ctrl-D exits",
                match &target.name {
                    Some(name) => format!("cluster {name}"),
                    None => "the cluster behind these endpoints".to_owned(),
                }
            ));
        } else {
            selection::print_cluster_unless_named(self.context);
        }
    }

    async fn run(&mut self) -> Result<Exit, Failure> {
        loop {
            self.report_lost_locks();
            let prompt = match &self.defaults.node {
                None => format!("{}> ", self.name),
                Some(node) => format!("{}@{node}> ", self.name),
            };
            let command = match self.next_command(&prompt).await? {
                Typed::Command(command) => command,
                Typed::Cleared => continue,
                Typed::End => break,
            };
            let number = (!self.source.is_terminal()).then_some(command.first_line);
            self.record(&command.text);
            let began = Instant::now();
            let mut outcome = self.execute(&command).await;
            if std::mem::take(&mut self.skips_rest) && outcome.is_err() && self.source.forget_rest() {
                outcome = outcome.map_err(|failure| failure.also(REST_NOT_RUN));
            }
            let was_request = matches!(outcome, Ok(Flow::Request(_)) | Err(_));
            if self.report(number, outcome).await? {
                break;
            }
            if self.is_timed && was_request {
                let millis = began.elapsed().as_secs_f64() * 1_000.0;
                self.context.printer.note(format_args!("{millis:.1} ms"));
            }
        }
        let failed =
            self.first_failure.filter(|_| !self.source.is_terminal()).map(|exit| exit_after(exit, self.has_written));
        Ok(failed.unwrap_or(Exit::Done))
    }

    /// Reads lines until no quote is open.
    async fn next_command(&mut self, prompt: &str) -> Result<Typed, Failure> {
        let mut lines = CommandLines::default();
        loop {
            let open_since = lines.open_since();
            let next =
                self.source.next(if open_since.is_some() { "quote> " } else { prompt }, &mut self.client).await?;
            match next {
                Next::Line(line) => {
                    if let Some(command) = lines.add(line, self.source.line_number().unwrap_or_default()) {
                        return Ok(Typed::Command(command));
                    }
                    if lines.byte_count() > LINE_BYTES_MAX {
                        return Err(Failure::new(
                            Code::InvalidLine,
                            "a quoted string is too long; none of it was sent",
                        )
                        .cause(format!("over {LINE_BYTES_MAX} bytes; perhaps its closing quote is missing"))
                        .fix("close the quote, or use `-f FILE` for the value"));
                    }
                }
                Next::Cleared => {
                    if open_since.is_some() {
                        self.context.printer.note("the command was discarded; nothing was sent");
                    }
                    return Ok(Typed::Cleared);
                }
                Next::End => {
                    let Some(first_line) = open_since else { return Ok(Typed::End) };
                    let failure = Failure::new(Code::InvalidLine, "incomplete command; none of it was sent")
                        .cause("the input ended before the closing quote")
                        .fix("close the quote");
                    let number = (!self.source.is_terminal()).then_some(first_line);
                    self.report(number, Err(failure)).await?;
                    return Ok(Typed::Cleared);
                }
            }
        }
    }

    async fn execute(&mut self, command: &CommandText) -> Result<Flow, Failure> {
        let parsed = command::parse(&command.text, &self.defaults).and_then(|parsed| match parsed {
            ShellCommand::Write(_) | ShellCommand::Read(_) | ShellCommand::Lock(_) => {
                refuse_dropped_text(&command.text).map(|()| parsed)
            }
            _ => Ok(parsed),
        });
        // The lines after an invalid `txn` are its text.
        self.skips_rest = parsed.is_err() && (command.has_doubtful_end || command::is_transaction(&command.text));
        match parsed? {
            ShellCommand::Nothing => {}
            ShellCommand::Quit => return Ok(Flow::Quit),
            ShellCommand::Write(operation) => {
                let write = one::write_of(&operation)?;
                return self.write(&write, one::options_of(&operation)).await.map(Flow::Request);
            }
            ShellCommand::Block => return self.block().await.map(Flow::Request),
            ShellCommand::Read(reading) => {
                self.settle().await?;
                return self.read(&reading).await.map(Flow::Request);
            }
            ShellCommand::Leases(command) => return self.leases(&command).await.map(Flow::Request),
            ShellCommand::Lock(arguments) => return self.lock(&arguments).await.map(Flow::Request),
            ShellCommand::Unlock(arguments) => return self.unlock(&arguments).await.map(Flow::Request),
            ShellCommand::Status => return self.status(false).await.map(Flow::Request),
            ShellCommand::Leader => return self.status(true).await.map(Flow::Request),
            ShellCommand::Help(text) => self.context.printer.line(text.trim_end())?,
            ShellCommand::Consistency(wanted) => {
                self.defaults.consistency = wanted.unwrap_or(self.defaults.consistency);
                self.print_setting("consistency", consistency_word(self.defaults.consistency), wanted.is_some())?;
            }
            ShellCommand::Timing(wanted) => {
                self.is_timed = wanted.unwrap_or(self.is_timed);
                self.print_setting("timing", on_off(self.is_timed), wanted.is_some())?;
            }
            ShellCommand::Node(wanted) => self.node(wanted).await?,
            ShellCommand::History(wanted) => self.history(wanted)?,
        }
        Ok(Flow::Local)
    }

    /// Reports the result of a line; returns whether the shell ends.
    async fn report(&mut self, number: Option<u64>, outcome: Result<Flow, Failure>) -> Result<bool, Failure> {
        let at = number.map_or_else(String::new, |number| format!("line {number}: "));
        let outcome = outcome.and_then(|flow| self.context.printer.flush().map(|()| flow));
        let exit = match outcome {
            Ok(Flow::Quit) => return Ok(true),
            Ok(Flow::Local) => return Ok(false),
            Ok(Flow::Request(exit)) => {
                if exit == Exit::Absent {
                    self.context.printer.note(format_args!("{at}key not found"));
                }
                exit
            }
            Err(failure) if failure.is_silent() => return Err(failure),
            Err(mut failure) => {
                failure.what = format!("{at}{}", failure.what);
                if failure.exit == Exit::Interrupted && !self.source.is_terminal() {
                    return Err(failure);
                }
                if failure.exit == Exit::Interrupted {
                    self.source.forget_rest();
                }
                let failure = outage::with_missing_nodes(self.context, failure).await;
                self.context.printer.failure(&failure);
                failure.exit
            }
        };
        if exit != Exit::Done {
            self.first_failure.get_or_insert(exit);
        }
        Ok(false)
    }

    async fn write(&mut self, write: &Write, options: &WriteOptions) -> Result<Exit, Failure> {
        let context = self.context;
        let began = Instant::now();
        let reply = self.send_write(&format!("the {}", write.word), &write.request).await?;
        let exit = one::report(context, write, options, reply, began)?;
        self.has_written = true;
        if let Some(meant) = one::intended_command(write).filter(|_| exit == Exit::Absent) {
            context.printer.note(format_args!("try: {meant}"));
        }
        Ok(exit)
    }

    async fn send_write(&mut self, what: &str, request: &DataRequest) -> Result<DataReply, Failure> {
        let context = self.context;
        let call = self.client.send(request, context.timeout_or(remote::REQUEST_TIMEOUT));
        let (result, failure_of): (_, fn(&str, &ClientError) -> Failure) =
            match attend(context, WaitNotes::Shown, call).await? {
                Some(result) => (result, remote::failure),
                None => {
                    let abandoned = self.client.abandon().pop().expect("an abandoned write was still open");
                    (abandoned.result.and_then(|reply| request.reply_kind().read(reply)), attend::abandoned)
                }
            };
        match result {
            Ok(reply) => {
                self.has_unsettled_write = false;
                Ok(reply)
            }
            Err(error @ ClientError::Unknown(_)) => {
                self.has_unsettled_write = true;
                Err(failure_of(what, &error).fix(self.advice_after_unknown_outcome()))
            }
            Err(error) => Err(failure_of(what, &error)),
        }
    }

    fn advice_after_unknown_outcome(&self) -> Advice {
        if self.source.is_terminal() {
            return "read the key in this shell, which first makes sure that the write cannot be applied later".into();
        }
        let ticket = Ticket::of_all_writes(&self.client).expect("the shell has a session");
        let then = "; then read the key, and repeat the write only if it is missing";
        ("it can still be applied, so after this shell has ended, run: ", ticket.command(), then).into()
    }

    /// Makes a write with an unknown outcome final, because the user will judge it by the next read.
    async fn settle(&mut self) -> Result<(), Failure> {
        if !self.has_unsettled_write {
            return Ok(());
        }
        match self.send_write("the wait for the earlier write", &DataRequest::transaction(Transaction::default())).await
        {
            Ok(_) => {}
            Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
            // A stale read works without a majority.
            Err(_) => self.context.printer.alert("the earlier write can still be applied, whatever this read shows"),
        }
        Ok(())
    }

    /// Reads a transaction from the next lines.
    async fn block(&mut self) -> Result<Exit, Failure> {
        let mut text = Vec::new();
        let mut bytes = 0;
        loop {
            match self.source.next("txn> ", &mut self.client).await? {
                Next::Line(line) if line.trim_ascii() == b"." && transaction_text::ends_before(&text, &line) => break,
                Next::Line(line) => {
                    bytes += line.len() + 1;
                    if bytes <= BLOCK_BYTES_MAX {
                        text.extend_from_slice(&line);
                        text.push(b'\n');
                    }
                }
                Next::Cleared => {
                    self.context.printer.note("the transaction was discarded; nothing was sent");
                    return Ok(Exit::Done);
                }
                Next::End => {
                    return Err(Failure::new(Code::InvalidLine, "incomplete transaction; nothing was sent")
                        .cause("the input ended before a line with a single `.`"));
                }
            }
        }
        if bytes > BLOCK_BYTES_MAX {
            return Err(Failure::new(Code::TooLarge, "the transaction is too large; nothing was sent")
                .cause(format!("its text has more than {BLOCK_BYTES_MAX} bytes")));
        }
        // If a quote or a bracket is open, the line with `.` may have been a part of the text, and so may the next ones.
        self.skips_rest = !transaction_text::is_complete(&text);
        let write = one::transaction_in("the text", text, false)?;
        self.write(&write, &WriteOptions { base64: false, receipt: false, node: None }).await
    }

    async fn read(&mut self, reading: &Reading) -> Result<Exit, Failure> {
        let context = self.context;
        if matches!(reading, Reading::Get(get) if get.raw) && context.printer.stdout_is_terminal() {
            return Err(Failure::new(Code::Usage, "--raw cannot be used in a terminal")
                .cause("the bytes of a value could disrupt the terminal")
                .fix((raftctl("get").with("KEY --raw"), " > FILE, outside the shell")));
        }
        let node = reading.options().node.clone();
        let client = match node {
            None => &mut self.client,
            Some(node) => at_node(context, &mut self.pinned, node).await?,
        };
        let borrowed = &mut *client;
        let (notes, work) = (reading.notes(), async move {
            match reading {
                Reading::Get(arguments) => get::read_and_print(context, arguments, borrowed).await,
                Reading::Scan(arguments) => scan::print_pages(context, arguments, borrowed).await,
                Reading::Watch(arguments) => watch::follow_until_finished(context, arguments, borrowed).await,
            }
        });
        let outcome = attend(context, notes, work).await?;
        // When a watch ends, its request for the next changes is still open.
        drop(client.abandon());
        match (outcome, reading) {
            (Some(outcome), _) => outcome,
            (None, Reading::Watch(_)) if self.source.is_terminal() => Ok(Exit::Done),
            (None, Reading::Watch(_)) => Err(Failure::new(Code::Interrupted, "the watch was interrupted")),
            (None, _) => Err(Failure::new(Code::Interrupted, "the read was abandoned").cause("it has no effect")),
        }
    }

    /// Runs `\status`, or prints only the leader's name.
    async fn status(&mut self, leader_only: bool) -> Result<Exit, Failure> {
        let context = self.context;
        let Some(view) = attend(context, WaitNotes::Hidden, status::view_through(context, &mut self.client)).await?
        else {
            drop(self.client.abandon());
            return Err(Failure::new(Code::Interrupted, "the status request was abandoned"));
        };
        let view = view?;
        if !leader_only {
            status::print(context, &view)?;
            return Ok(if view.any_reachable() { Exit::Done } else { Exit::Unavailable });
        }
        let leader = view.leader.as_deref().ok_or_else(|| {
            Failure::new(Code::NoEffect, "no leader is known")
                .fix("\\status shows which nodes answer, and what is missing")
        })?;
        match context.printer.is_table() {
            true => context.printer.line(leader)?,
            // The view names a leader only if that node itself says that it leads, so `node` is the same node.
            false => {
                let term = view.term.unwrap_or_default();
                let found = LeaderReport { leader: leader.to_owned(), term, node: leader.to_owned() };
                context.printer.document("raftctl.leader/v1", &found)?;
            }
        }
        Ok(Exit::Done)
    }

    /// Chooses the node for reads: `Some(None)` goes back to any node.
    async fn node(&mut self, wanted: Option<Option<String>>) -> Result<(), Failure> {
        let is_new = wanted.is_some();
        if let Some(node) = wanted {
            if let Some(name) = &node {
                // An unknown node is reported now, not at the next read.
                at_node(self.context, &mut self.pinned, name.clone()).await?;
            }
            self.defaults.node = node;
        }
        let node = self.defaults.node.as_deref().unwrap_or("off").to_owned();
        self.print_setting("node", &node, is_new)
    }

    fn history(&mut self, wanted: Option<bool>) -> Result<(), Failure> {
        let context = self.context;
        let Some(history) = self.source.history() else {
            return Err(
                Failure::new(Code::Usage, "there is no history").cause("stdin and stdout are not both a terminal")
            );
        };
        if let Some(wanted) = wanted {
            history.is_on = wanted;
            return self.print_setting("history", on_off(wanted), true);
        }
        for line in history.lines() {
            context.printer.line(printable(line.as_bytes(), false).replace("\\\\", "\\"))?;
        }
        Ok(())
    }

    /// Prints a setting: on stdout if the user asked for it, as a note if it was changed.
    fn print_setting(&self, name: &str, value: &str, was_set: bool) -> Result<(), Failure> {
        let printer = &self.context.printer;
        match (was_set, printer.is_table()) {
            (true, _) => printer.note(format_args!("{name} {value}")),
            (false, true) => printer.line(format_args!("{name} {value}"))?,
            (false, false) => printer.document("raftctl.setting/v1", &object! { name, value })?,
        }
        Ok(())
    }

    fn record(&mut self, line: &[u8]) {
        let Some(history) = self.source.history() else { return };
        let Ok(line) = std::str::from_utf8(line) else { return };
        if let Err(failure) = history.record(line) {
            // The shell also works without a history.
            history.is_on = false;
            self.context.printer.warning(format_args!("history is off: {}", failure.what));
        }
    }

    async fn close(mut self, has_failed: bool) {
        self.locks.close(has_failed).await;
        self.client.close().await;
        if let Some((_, pinned)) = self.pinned {
            pinned.close().await;
        }
    }
}

/// The client for reads at `node`. The next read uses the same client, except for `leader`, which may be another node
/// by then.
async fn at_node<'a>(
    context: &Context,
    pinned: &'a mut Option<(String, Client)>,
    node: String,
) -> Result<&'a mut Client, Failure> {
    let is_there = node != remote::LEADER && pinned.as_ref().is_some_and(|(name, _)| *name == node);
    if !is_there {
        let client = remote::open(context, Some(&node)).await?;
        if let Some((_, former)) = pinned.replace((node, client)) {
            former.close().await;
        }
    }
    Ok(&mut pinned.as_mut().expect("it is there or was just made").1)
}

fn name_of(target: &Target) -> String {
    target.name.clone().unwrap_or_else(|| "raftctl".to_owned())
}

fn on_off(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

impl Reading {
    fn options(&self) -> &ReadOptions {
        match self {
            Reading::Get(arguments) => &arguments.reading,
            Reading::Scan(arguments) => &arguments.reading,
            Reading::Watch(arguments) => &arguments.reading,
        }
    }

    /// A watch may wait for a long time in normal operation.
    fn notes(&self) -> WaitNotes {
        if matches!(self, Reading::Watch(_)) { WaitNotes::Hidden } else { WaitNotes::Shown }
    }
}
