//! Judges the programs of a class: each subdirectory is judged by a process of its own, so that no program can affect
//! the judgement of another, and a table shows the results.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::child_process::child_step;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::output::{Cell, Table, object, printable};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_system::process::own_program;
use serde::Serialize;
use serde_json::Value;
use tokio::process::Command;
use tokio::task::JoinSet;

use super::Args;

/// Default time for one program.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The judgement of one program.
#[derive(Serialize)]
struct ProgramResult {
    /// The name of its directory.
    program: String,
    points: u64,
    /// The first problem; null if all levels have passed.
    reason: Option<String>,
    /// The output of `raftctl judge -o json` for it; null if there was none.
    judgement: Value,
}

pub(super) fn run(context: &Context, arguments: &Args, directory: &Path) -> Result<Exit, Failure> {
    let folders = folders(directory)?;
    let count = folders.len();
    let interrupt = Interrupt::listen()?;
    let mut programs = block_on(judge_all(context, arguments, folders, interrupt))?;
    programs.sort_by(|one, other| one.program.cmp(&other.program));
    let missing = count - programs.len();
    if context.printer.is_table() {
        context.printer.table(&table(&programs))?;
    } else {
        context.printer.document("raftctl.class/v1", &object! { programs })?;
    }
    match missing {
        0 => Ok(Exit::Done),
        _ => Err(Failure::new(Code::Interrupted, format!("{missing} of {count} programs were not judged"))
            .cause("the judge was interrupted")
            .fix("run the same command again")),
    }
}

/// The subdirectories. Each has the program of one student.
fn folders(directory: &Path) -> Result<Vec<PathBuf>, Failure> {
    let shown = directory.display();
    let failed = |error: std::io::Error| Failure::new(Code::Unreadable, format!("cannot read {shown}")).because(&error);
    let mut folders = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        if entry.path().is_dir() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
            folders.push(entry.path());
        }
    }
    folders.sort();
    match folders.is_empty() {
        true => Err(Failure::new(Code::Usage, format!("{shown} contains no directories"))
            .fix("give it a directory for each program, and after `--` the command that runs a node there")),
        false => Ok(folders),
    }
}

/// Judges the programs, and returns the results so far after an interrupt.
async fn judge_all(
    context: &Context,
    arguments: &Args,
    folders: Vec<PathBuf>,
    mut interrupt: Interrupt,
) -> Result<Vec<ProgramResult>, Failure> {
    let judge_command = judge_command(context, arguments)?;
    let cores = || std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let (jobs, count) = (arguments.jobs.map_or_else(cores, usize::from), folders.len());
    let (mut waiting, mut running, mut judged) = (folders.into_iter(), JoinSet::new(), Vec::new());
    loop {
        for folder in waiting.by_ref().take(jobs - running.len()) {
            // The judge ends with this process, and its nodes end with it.
            let mut command = Command::from(child_step(&judge_command, "judge", &[]));
            command.current_dir(&folder).kill_on_drop(true);
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
            running.spawn(async move { (folder, command.output().await) });
        }
        let ended = tokio::select! {
            ended = running.join_next() => ended,
            () = interrupt.wait() => return Ok(judged),
        };
        let Some(ended) = ended else { return Ok(judged) };
        let (folder, output) = ended.expect("no task panics");
        let output = output.map_err(|error| Failure::new(Code::Unreadable, "cannot start a judge").because(&error))?;
        let one = result_of(&folder, &output);
        context.printer.note(format_args!("{} of {count}: {}", judged.len() + 1, one.program));
        judged.push(one);
    }
}

/// The command that judges one program.
fn judge_command(context: &Context, arguments: &Args) -> Result<Vec<OsString>, Failure> {
    let program = own_program()
        .map_err(|error| Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error))?;
    let span = |span: Duration| format!("{}ms", span.as_millis());
    let mut options = vec![
        ("--seeds", arguments.seeds.to_string()),
        ("--time-limit", span(arguments.time_limit.unwrap_or(PROGRAM_TIMEOUT))),
    ];
    let given = [
        ("--level", arguments.level.map(|level| level.to_string())),
        ("--up-to", arguments.up_to.map(|level| level.to_string())),
        ("--seed-from", arguments.seed_from.clone()),
        ("--timeout", context.global.timeout.map(span)),
    ];
    options.extend(given.into_iter().filter_map(|(name, value)| Some((name, value?))));
    if let Some(seed) = arguments.seed {
        options[0] = ("--seed", seed.to_string());
    }
    let mut command: Vec<OsString> = vec![program.into()];
    command.extend(["judge", "--keep-going", "-o", "json"].map(OsString::from));
    command.extend(options.into_iter().map(|(name, value)| format!("{name}={value}").into()));
    command.push("--".into());
    command.extend(arguments.command.iter().cloned());
    Ok(command)
}

fn result_of(folder: &Path, output: &Output) -> ProgramResult {
    let name = folder.file_name().unwrap_or(folder.as_os_str());
    let judgement: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    let levels = judgement["levels"].as_array().map_or(&[][..], Vec::as_slice);
    let first = levels.iter().find(|level| level["verdict"] != "passed");
    let reason = match first {
        Some(level) => Some(format!("level {}: {}", level["level"], level["reason"].as_str().unwrap_or_default())),
        None if judgement["passed"] == true => None,
        None => {
            let text = String::from_utf8_lossy(&output.stderr);
            let error: Value = text.lines().find_map(|line| serde_json::from_str(line).ok()).unwrap_or_default();
            Some(error["message"].as_str().unwrap_or("the judge exited without a result").to_owned())
        }
    };
    let points = judgement["points"].as_u64().unwrap_or_default();
    ProgramResult { program: printable(name.as_encoded_bytes(), false), points, reason, judgement }
}

fn table(programs: &[ProgramResult]) -> Table {
    let mut table = Table::new(&["PROGRAM", ">POINTS", "PASSED", "FIRST FAILURE"]);
    for ProgramResult { program, points, reason, judgement } in programs {
        let levels = judgement["levels"].as_array().into_iter().flatten();
        let passed = levels.filter(|level| level["verdict"] == "passed").map(|level| level["level"].to_string());
        let passed = passed.collect::<Vec<_>>().join(" ");
        table.row([
            Cell::from(program.as_str()),
            Cell::from(points.to_string()),
            Cell::known(Some(passed).filter(|passed| !passed.is_empty())),
            Cell::known(reason.as_deref()),
        ]);
    }
    table
}
