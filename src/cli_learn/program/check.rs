//! `raftctl program check`: finds out whether copies of a program stay equal. If not, it shows after which calls they
//! differ, and the likely cause.

use std::ffi::OsString;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::ValueEnum as _;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::processes::program_copy::{ANSWER_TIMEOUT, own_command, place_for_copies, serve_command};
use raftctl_cli_shared::processes::program_examples::Example;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_node::program::lines::{as_json, json};
use raftctl_simulator::sim::rng::SeededRng;
use serde::Serialize;
use serde_json::value::RawValue;

use super::copy::Surroundings;
use super::difference::{CopyAnswer, cause};
use super::search::{Check, Comparison};
use super::situation::Situation;
use super::times::{TimedCall, timed};

/// Largest file with calls.
const CALLS_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl program check --calls calls.jsonl -- python3 bank.py
  raftctl program check --calls calls.jsonl --count 1000 --seed 7 -- ./bank
  echo '{\"open\": \"ann\", \"with\": 100}' | raftctl program check -- python3 bank.py

Several copies of the program get the same calls, in situations that occur on nodes: one call at a time or many, a
different hash map order, another time zone, language or host, other variables and files, an older CPU, reads between
the calls, a restart from the first call or from a saved state. If two copies answer differently, so would nodes. The
command then shows the shortest sequence of calls after which they differ, both answers, and the likely cause.
The seed determines the order in which calls are chosen from the file. The same seed repeats the same run.
Exits with 5 if there is a difference. docs/develop/programs.md says what a program may depend on.")]
pub struct Args {
    /// Check a program that is built into raftctl, with its own example calls
    #[arg(long, value_name = "NAME", conflicts_with_all = ["calls", "command"])]
    pub example: Option<Example>,

    /// File with example calls, one per line; `-` is stdin
    #[arg(long, value_name = "FILE", default_value = "-", value_hint = clap::ValueHint::FilePath)]
    pub calls: PathBuf,

    /// File with example reads, as for `call --read` [default: the calls, which must then change nothing]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub reads: Option<PathBuf>,

    /// Number of calls that each copy gets
    #[arg(long, value_name = "N", default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub count: u32,

    /// Random seed that selects the calls
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    pub seed: u64,

    /// Command that runs the program, with its arguments [default: the program that is built into this binary]
    #[arg(last = true, value_name = "CMD")]
    pub command: Vec<OsString>,
}

#[derive(Serialize)]
struct CheckedView<'a> {
    equal: bool,
    calls: u32,
    seed: u64,
    /// Copies that could not run, and were not compared.
    unchecked: Vec<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    difference: Option<DifferenceView<'a>>,
}

#[derive(Serialize)]
struct DifferenceView<'a> {
    copy: &'static str,
    cause: &'static str,
    calls: Vec<&'a RawValue>,
    /// The read whose answers differ after these calls; none if the answers to the last call differ.
    #[serde(skip_serializing_if = "Option::is_none")]
    read: Option<&'a RawValue>,
    answers: [Box<RawValue>; 2],
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let command = command_of(context, arguments)?;
    let mut rng = SeededRng::new(arguments.seed);
    let calls = match arguments.example {
        Some(_) => vec![request("buy")],
        None => examples(&arguments.calls, CALLS_BYTES_MAX)?,
    };
    let calls = timed(chosen(&calls, arguments.count, &mut rng));
    let reads = arguments.reads.as_deref().map_or(Ok(Vec::new()), |path| examples(path, CALLS_BYTES_MAX))?;
    let place = place_for_copies()?;
    let surroundings = Surroundings::new(command, context.timeout_or(ANSWER_TIMEOUT));
    let check = Check { surroundings, place: place.path(), reads: &reads };
    let chance = usize::try_from(rng.below(calls.len() as u64)).unwrap_or_default();
    let compared = with_spinner(context, "comparing copies of the program", || check.find(&calls, chance));
    let compared = compared.map_err(|(at, trouble)| trouble.failure(&format!("the call {}", calls[at].call)))?;
    report(context, arguments, &compared)
}

fn command_of(context: &Context, arguments: &Args) -> Result<Vec<OsString>, Failure> {
    let example = arguments.example.and_then(|example| Some(example.to_possible_value()?.get_name().to_owned()));
    let own = example.map_or_else(|| own_command(context), |example| serve_command(Some(&example)));
    match (arguments.command.is_empty(), own) {
        (false, _) => Ok(arguments.command.clone()),
        (true, Some(own)) => Ok(["sh", "-c", &own].map(OsString::from).to_vec()),
        (true, None) => Err(Failure::new(Code::Usage, "no program was specified")
            .fix(("write its command after --, as in ", raftctl("program check").with("-- python3 bank.py")))),
    }
}

/// The calls in a file of at most `bytes_max`, one on each line.
fn examples(path: &Path, bytes_max: u64) -> Result<Vec<Box<RawValue>>, Failure> {
    let (is_stdin, mut bytes) = (path.as_os_str() == "-", Vec::new());
    let shown = if is_stdin { "stdin".to_owned() } else { path.display().to_string() };
    let unreadable = || Failure::new(Code::Unreadable, format!("cannot read {shown}"));
    let read = match is_stdin {
        true => std::io::stdin().lock().take(bytes_max + 1).read_to_end(&mut bytes),
        false => std::fs::File::open(path).and_then(|file| file.take(bytes_max + 1).read_to_end(&mut bytes)),
    };
    if read.map_err(|error| unreadable().because(&error))? as u64 > bytes_max {
        return Err(unreadable()
            .cause(format!("it is longer than {bytes_max} bytes"))
            .fix("use fewer examples: they are repeated up to --count"));
    }
    let text = files::text_in(&shown, &bytes)?;
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let examples: Vec<Box<RawValue>> = lines.map(request).collect();
    match examples.is_empty() {
        true => Err(Failure::new(Code::Usage, "there are no calls")
            .fix(("write some into a file, one per line, as for ", raftctl("call")))),
        false => Ok(examples),
    }
}

/// A line as `raftctl call` sends it: unchanged, because a program must survive all JSON that nodes pass on.
fn request(line: &str) -> Box<RawValue> {
    json(&as_json(line)).into_owned()
}

/// All examples in their order first, since later ones may depend on earlier ones, such as a payment on an open
/// account; then random ones.
fn chosen(examples: &[Box<RawValue>], count: u32, rng: &mut SeededRng) -> Vec<Box<RawValue>> {
    let count = count as usize;
    let more = std::iter::repeat_with(|| rng.pick(examples)).take(count.saturating_sub(examples.len()));
    examples.iter().take(count).chain(more).cloned().collect()
}

fn report(context: &Context, arguments: &Args, compared: &Comparison) -> Result<Exit, Failure> {
    let (printer, seed) = (&context.printer, arguments.seed);
    let (found, copies) = (compared.difference.as_deref(), compared.copies);
    let exit = if found.is_some() { Exit::Condition } else { Exit::Done };
    if !printer.is_table() {
        let difference = found.map(|found| DifferenceView {
            copy: found.situation.what(),
            cause: cause(found),
            calls: found.calls.iter().map(|call| &*call.call).collect(),
            read: found.read.as_deref(),
            answers: found.answers.each_ref().map(CopyAnswer::json),
        });
        let unchecked = compared.unchecked.iter().map(|situation| situation.what()).collect();
        let checked = CheckedView { equal: found.is_none(), calls: arguments.count, seed, unchecked, difference };
        printer.document("raftctl.program-check/v1", &checked)?;
        return Ok(exit);
    }
    let Some(found) = found else {
        let calls = counted(arguments.count, "call");
        printer.line(format_args!("no difference: {copies} copies answered {calls} identically (seed {seed})"))?;
        for situation in &compared.unchecked {
            let why = match situation {
                Situation::Asked => "it exited when it got a call as a read; give examples with --reads",
                _ => "it needs the files of the current directory, so they must be the same on all nodes",
            };
            printer.line(format_args!("not checked: {} could not run: {why}", situation.what()))?;
        }
        return Ok(exit);
    };
    let (what, count) = (found.situation.what(), found.calls.len());
    let calls = if count == 1 { "the first call".to_owned() } else { format!("{count} calls") };
    printer.line(format_args!("{what} answers differently after {calls} (seed {seed}):"))?;
    for TimedCall { call, .. } in &found.calls {
        printer.line(format_args!("  {call}"))?;
    }
    if let Some(read) = &found.read {
        printer.line(format_args!("and then gets this read, as with `call --read`:\n  {read}"))?;
    }
    let [one, other] = found.answers.each_ref().map(CopyAnswer::text);
    printer.line(format_args!("one copy:  {one}\nthe other: {other}"))?;
    printer.line(format_args!("likely cause: {}", cause(found)))?;
    Ok(exit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_calls_is_read_completely_or_refused() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let path = folder.path().join("calls");
        let read = |bytes_max: u64| match examples(&path, bytes_max) {
            Ok(read) => Ok(read.iter().map(ToString::to_string).collect::<Vec<_>>()),
            Err(failure) => Err((failure.code, failure.exit)),
        };
        assert_eq!(read(100), Err((Code::Unreadable, Exit::Usage)));
        std::fs::write(&path, "\u{feff}{\"open\": 1e999}\r\nplain\n").expect("it can be written");
        assert_eq!(read(100), Ok(vec!["{\"open\": 1e999}".to_owned(), "\"plain\"".to_owned()]));
        assert_eq!(read(10), Err((Code::Unreadable, Exit::Usage)));
    }
}
