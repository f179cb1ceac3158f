//! `raftctl submit`: one write, a file of commands, or a file of data.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use clap::ValueEnum as _;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::{facts, threads};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::leases::leases_line;
use raftctl_cli_shared::connection::requests::write::one::{intended_command, options_of, report, write_of};
use raftctl_cli_shared::connection::requests::write::settle::{Settled, Ticket};
use raftctl_cli_shared::connection::requests::write::{self, settle};
use raftctl_cli_shared::processes::interrupt::ctrl_c;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::spec::size_text;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::state_machine::Branch;

use self::import::{DataArgs, DataFile};
use self::input::{Input, Source};

mod import;
mod input;
mod line_ranges;
mod lines;
mod sender;

pub use raftctl_cli_shared::connection::requests::write::{
    AppendArgs, CasArgs, DeleteArgs, IncrArgs, LeaseArgs, Operation, PutArgs, TxnArgs, ValueArgs, WriteOptions,
};

/// Default number of writes in flight.
const IN_FLIGHT: u32 = 1_024;

/// Default time limit for the answer to one of many writes; `--timeout` changes it.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

const NOTHING_WRITTEN: &str = "nothing was written";

/// Write data: put, delete, append, incr, cas, txn, lease, or import a file
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"), add = facts::asks_cluster())]
// `run` refuses options for many writes beside a single one. With `args_conflicts_with_subcommands`, the parser would
// do so, but it would also refuse `submit --cluster demo put`.
#[command(override_usage = "raftctl submit [OPTIONS] [-]\n       raftctl submit <COMMAND>")]
#[command(arg_required_else_help = true, disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl submit put colour green
  raftctl submit incr visits 5
  raftctl submit cas colour blue --expect green
  raftctl submit -f users.csv --prefix users/ --dry-run      check a file, and show its first keys
  raftctl submit -f users.csv --prefix users/
  raftctl scan users/ -o json > users.jsonl                  export keys
  raftctl submit -f users.jsonl                              import them again
  seq 1000 | sed 's/.*/put key-& &/' | raftctl submit -      run many commands

A file of data is CSV, JSON, JSON Lines, a .env file, or the output of `scan`. Every row is checked before the first write,
and an interrupted import can be repeated. An import prints its revisions, and how to undo it. A column `ttl_ms` gives keys
a TTL. See docs/develop/import-and-export.md.

CSV may be separated by commas, semicolons, tabs or vertical bars. Blanks around a value are kept, unless the header has
them too. A first column without a name is called `index`. JSON strings lose their quotes, and other values are stored as
compact JSON. A .env file may have `export`, quotes and comments, but its variables are not expanded. The check needs 24
bytes for each row in TMPDIR, and data from a pipe is copied there first.

In a file of commands, each line contains the words that follow `submit`, with quotes and # for comments. Text in single
quotes is literal. In double quotes, only \\\" and \\\\ are escapes. Nothing is expanded, not even $'…'.
Put JSON in single quotes. Lines that affect the same key are applied in order. A regular file is checked before the first
write, except with --keep-going. Lines from a pipe run as they arrive.")]
pub struct Args {
    #[command(subcommand)]
    pub operation: Option<Operation>,

    /// Make an unknown outcome final, and print it; the error of the write has the ticket
    #[arg(long, value_name = "TICKET", conflicts_with_all = ["stdin", "file", "in_flight", "keep_going", "from_line"])]
    pub settle: Option<Ticket>,

    #[command(flatten)]
    pub lines: LinesArgs,
}

impl Args {
    /// The arguments of `submit` for which a short form such as `raftctl put` stands.
    pub fn of(operation: Operation) -> Args {
        Args { operation: Some(operation), lines: LinesArgs::default(), settle: None }
    }
}

/// A file of commands or data.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
pub struct LinesArgs {
    /// Short for `-f -`
    #[arg(value_name = "-", value_parser = ["-"], conflicts_with = "file", hide_possible_values = true)]
    pub stdin: Option<String>,

    /// File of data (CSV, JSON, JSON Lines, .env), or with one command per line; `-` is stdin
    #[arg(short, long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Format of the file [default: detected from its content]
    #[arg(long, value_name = "FORMAT")]
    pub input_format: Option<InputFormat>,

    /// Check the file without writing anything
    #[arg(long, conflicts_with = "settle")]
    pub dry_run: bool,

    /// Maximum requests in flight [default: 1024]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=65_536))]
    pub in_flight: Option<u32>,

    /// Continue after a line that failed
    #[arg(long, help_heading = "Files of commands")]
    pub keep_going: bool,

    /// Skip the lines before this one, to resume an earlier run [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(help_heading = "Files of commands")]
    pub from_line: Option<u64>,

    #[command(flatten)]
    pub data: DataArgs,
}

impl LinesArgs {
    fn limits(&self, context: &Context) -> sender::Limits {
        let in_flight = self.in_flight.unwrap_or(IN_FLIGHT) as usize;
        sender::Limits {
            in_flight,
            timeout: context.timeout_or(WRITE_TIMEOUT),
            has_unique_keys: false,
            keep_going: self.keep_going,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum InputFormat {
    /// A table, separated by commas, semicolons, tabs or vertical bars
    #[value(alias = "tsv")]
    Csv,
    /// An object of keys and values, or a list of objects
    Json,
    /// One object in each line, as `scan -o json` prints them
    #[value(alias = "ndjson")]
    Jsonl,
    /// NAME=value in each line
    #[value(alias = "dotenv")]
    Env,
    /// The output of `scan`
    Scan,
    /// The output of `scan -o yaml`
    Yaml,
    /// One command in each line
    Commands,
}

impl InputFormat {
    fn word(self) -> String {
        self.to_possible_value().expect("no format is hidden").get_name().to_owned()
    }
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    if arguments.operation.is_some() && arguments.lines != LinesArgs::default() {
        return Err(Failure::new(Code::Usage, "options for many writes cannot be used with a single one")
            .fix(("omit them, or use ", raftctl("submit").with("-f FILE"))));
    }
    if arguments.operation.is_some() && arguments.settle.is_some() {
        return Err(Failure::new(Code::Usage, "--settle cannot be used with a write")
            .fix("run it alone, and repeat the write only if it was not applied"));
    }
    selection::print_cluster_unless_named(context);
    if let Some(ticket) = arguments.settle {
        return settle_ticket(context, ticket);
    }
    match &arguments.operation {
        Some(Operation::Delete(delete)) if delete.dry_run => write::ranges::plan_deletion(context, delete),
        Some(operation) => write_one(context, operation),
        None => submit_file(context, &arguments.lines),
    }
}

fn submit_file(context: &Context, arguments: &LinesArgs) -> Result<Exit, Failure> {
    let source = Source::open(arguments.file.as_deref())?;
    let name = source.name.clone();
    if !arguments.dry_run {
        // The input may be a terminal, so a missing cluster is reported before anything is read.
        selection::target(context)?;
    }
    // A file of commands may have any text in the lines that these options pass over.
    let skips_lines = arguments.keep_going || arguments.from_line.is_some();
    let named_format = arguments.input_format.or(skips_lines.then_some(InputFormat::Commands));
    let Some(input) = recognize(source, named_format)? else {
        return lines::report_interrupt_before_first_line(context, arguments);
    };
    match input {
        Input::Data { file, format } => {
            let is_format_named = named_format.is_some();
            import::run(
                context,
                arguments,
                DataFile {
                    name,
                    file,
                    format,
                    is_format_named,
                    arguments: arguments.data.clone(),
                    json_shape: OnceLock::new(),
                },
            )
        }
        Input::Commands(commands) if arguments.data != DataArgs::default() && !commands.is_empty => {
            let reason = if skips_lines {
                "--keep-going and --from-line are only for commands"
            } else {
                "its first line does not look like CSV, JSON or NAME=value"
            };
            Err(Failure::new(Code::Usage, format!("options for files of data cannot be used with {name}"))
                .cause(format!("it is read as commands, because {reason}"))
                .fix("omit those options; if the file has data, name its format, such as --input-format csv"))
        }
        Input::Commands(commands) => {
            if commands.looks_like_data && arguments.input_format.is_none() {
                context.printer.note("--keep-going and --from-line are for commands; to import data, omit them");
            }
            if commands.is_empty && !commands.is_terminal {
                warn_of_empty_input(context, &name);
            }
            lines::run(context, arguments, &name, commands)
        }
    }
}

/// Takes the size and the line of the largest value in a file, and the cluster's `limits.max_value_size`.
fn check_value_size(name: &str, (size_bytes, line): (u64, u64), limit_bytes: u64) -> Result<(), Failure> {
    if size_bytes <= limit_bytes {
        return Ok(());
    }
    let raise = raftctl("config set").with("limits.max_value_size=4MiB");
    Err(Failure::new(Code::TooLarge, format!("the value in line {line} of {name} is too large"))
        .cause(format!("it has {size_bytes} bytes, and the cluster's limit is {}", size_text(limit_bytes)))
        .fix(("split the value, or raise the limit to at most 4 MiB: ", raise)))
}

/// A command that fails at the start of a pipe leaves no other trace in the input.
fn warn_of_empty_input(context: &Context, name: &str) {
    context.printer.alert(format_args!("{name} has nothing to write; if a command made it, check whether that failed"));
}

/// `Source::recognize`; none after Ctrl-C.
fn recognize(source: Source, named_format: Option<InputFormat>) -> Result<Option<Input>, Failure> {
    remote::block_on(async {
        let mut interrupt = ctrl_c()?;
        let (sender, recognized) = tokio::sync::oneshot::channel();
        // A read of stdin cannot be interrupted, only abandoned.
        threads::start(move || drop(sender.send(source.recognize(named_format))))?;
        tokio::select! {
            input = recognized => input.expect("the thread sends its result").map(Some),
            _ = interrupt.next() => Ok(None),
        }
    })
}

/// Sends one write, and prints its result.
fn write_one(context: &Context, operation: &Operation) -> Result<Exit, Failure> {
    let write = write_of(operation)?;
    let options = options_of(operation);
    let what = format!("the {}", write.word);
    let began = Instant::now();
    let failure = |error: &_| remote::failure(&what, error);
    let reply = settle::send_single(context, options.node.as_deref(), &what, &write.request, failure)?;
    let exit = report(context, &write, options, reply, began)?;
    if let Some((word, file)) = intended_file(operation) {
        let source = if file == "-" { "the contents of stdin" } else { "the content of the file" };
        context.printer.note(format_args!("the value is `{word}` as typed; for {source}, use -f {file}"));
    }
    if write.keys.iter().any(Vec::is_empty) {
        context.printer.note("the key is an empty string; is a shell variable unset?");
    }
    if let Some(meant) = intended_command(&write).filter(|_| exit == Exit::Absent) {
        context.printer.next_step(("try: ", leases_line(&meant)));
    }
    Ok(exit)
}

/// Makes the outcome of an earlier command final, and prints it.
fn settle_ticket(context: &Context, ticket: Ticket) -> Result<Exit, Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    let what = "the request to settle";
    let result = remote::request_with_client(context, None, what, async |client| {
        if !ticket.belongs_to(client.cluster()) {
            return Err(Failure::new(Code::Usage, "this ticket is mistyped, or belongs to another cluster").fix(
                "copy the whole ticket, and name the cluster of the write with --cluster\n\
                 if a recovery or a restore has replaced that cluster, a read shows whether the new one has the write",
            ));
        }
        settle::settle(client, ticket, timeout).await.map_err(|error| remote::failure(what, &error))
    });
    let settled = result.map_err(|failure| match failure.exit {
        Exit::Unknown | Exit::Interrupted => failure.fix(("repeat it, which is safe: ", ticket.command())),
        _ => failure,
    })?;
    if !context.printer.is_table() {
        let (applied, revision, branch) = match settled {
            Settled::Applied { revision, branch } => (Some(true), Some(revision.0), Some(branch.word())),
            Settled::NotApplied => (Some(false), None, None),
            Settled::Closed => (None, None, None),
        };
        context.printer.document("raftctl.settled/v1", &object! { applied, revision, branch })?;
        return Ok(Exit::Done);
    }
    let (outcome, next_step) = match settled {
        Settled::Applied { revision, branch: Branch::Then } => {
            (format!("applied at revision {revision}"), "do not repeat the write")
        }
        Settled::Applied { revision, branch: Branch::Otherwise } => {
            (format!("applied at revision {revision}"), "the transaction ran its `else` steps")
        }
        Settled::NotApplied => {
            ("not applied".to_owned(), "the write has changed nothing and never will, so you can repeat it")
        }
        Settled::Closed if ticket.is_single() => (
            "closed".to_owned(),
            "the cluster no longer knows the outcome; the write cannot be applied any more, so a read now shows it",
        ),
        Settled::Closed => {
            ("closed".to_owned(), "none of these writes can be applied any more, so reads now show which ones were")
        }
    };
    context.printer.line(outcome)?;
    context.printer.note(next_step);
    Ok(Exit::Done)
}

/// The value as the user typed it, and the file that other tools would have read for it: they read stdin for `-`, and
/// the path after `@`. Here `-f` does that.
fn intended_file(operation: &Operation) -> Option<(String, String)> {
    let value = match operation {
        Operation::Put(put) => &put.value,
        Operation::Append(append) => &append.value,
        Operation::Cas(cas) => &cas.value,
        _ => return None,
    };
    let word = value.value.as_ref()?.to_str()?;
    let file = match word.strip_prefix('@') {
        None if word == "-" && !std::io::stdin().is_terminal() => word,
        Some(path) if Path::new(path).is_file() => path,
        _ => return None,
    };
    Some((word.to_owned(), quoted(file)))
}
