//! `raftctl sim run SEED|FILE`: runs one simulated cluster, called a world here, and prints the verdict.

use std::ffi::OsString;
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::targets::worlds::{
    WorldOptions, failure, replay_command, run_guarded, script_failure, warn_of_ignored,
};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::Rules;
use raftctl_simulator::sim::script::{self, SeededWorld, shortened};
use raftctl_simulator::sim::{FAULTS, Report, RunOptions};
use serde::Serialize;

use super::report::{self, RunView};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = after_help())]
pub struct Args {
    /// Seed, or script such as one written by `sim swarm --save`
    #[arg(value_name = "SEED|FILE", value_hint = clap::ValueHint::FilePath)]
    pub what: OsString,

    #[command(flatten)]
    pub world: WorldOptions,

    /// Print a trace of events (the last 20,000 lines)
    #[arg(long)]
    pub trace: bool,
}

const SCRIPT_COMMANDS: &str = include_str!("script_commands.txt");

fn after_help() -> String {
    let faults: Vec<&str> = FAULTS.iter().map(|(_, word)| *word).collect();
    format!(
        "\
Faults: {}. A seed enables about half of them.

Symbols in a trace: * role or phase change, ▸ message received, ✗ loss or failure.

{SCRIPT_COMMANDS}
Examples:
  raftctl sim run 42
  raftctl sim run 42 --trace
  raftctl sim run 42 --without loss,kill --nodes 3 -o json
  raftctl sim run 42 --break R20
  raftctl sim run 42 --witness
  raftctl sim run failure.script",
        faults.join(" ")
    )
}

#[derive(Serialize)]
struct Document {
    runs: Vec<RunView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace: Option<Vec<String>>,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let word = arguments.what.to_string_lossy();
    if let Ok(seed) = word.parse::<u64>() {
        return run_one(context, seed, &arguments.world.options(), arguments.trace);
    }
    let path = Path::new(&arguments.what);
    let bytes = files::read_script(path).map_err(|error| {
        Failure::new(Code::Unreadable, format!("cannot read {}", path.display()))
            .because(&error)
            .fix("specify a number, or the path of a script")
    })?;
    let text = files::text_in(&path.display().to_string(), &bytes)?;
    if path.extension().is_none_or(|ending| !ending.eq_ignore_ascii_case("script")) {
        return Err(Failure::new(Code::OtherSimulation, format!("{} is not a script", path.display())).fix((
            "specify a file that ends in .script, such as one written by `",
            raftctl("sim swarm").with("--save FAILURE.script"),
            "`",
        )));
    }
    if text.lines().all(|line| line.trim().is_empty() || line.starts_with('#')) {
        return Err(Failure::new(Code::OtherSimulation, format!("{} is empty", path.display()))
            .cause("it contains no commands")
            .fix("start with `cluster 3`; there are examples in tests/scripts"));
    }
    let given = arguments.world.options();
    warn_of_ignored(context, &given);
    let rules = given.rules;
    match SeededWorld::of_script(&text) {
        Some(Ok(SeededWorld { seed, mut options })) => {
            options.rules = rules.broken().fold(options.rules, Rules::and_without);
            run_one(context, seed, &options, arguments.trace)
        }
        Some(Err(_)) | None => run_script(context, path, &text, rules),
    }
}

fn run_one(context: &Context, seed: u64, options: &RunOptions, with_trace: bool) -> Result<Exit, Failure> {
    let mut report = run_guarded(seed, options, with_trace);
    if report.violation.is_some() && !with_trace {
        // Repeats the same world, this time with its story.
        report = run_guarded(seed, options, true);
    }
    if context.printer.is_table() {
        if with_trace {
            report.lines.iter().try_for_each(|line| context.printer.line(line))?;
        } else if report.violation.is_some() {
            shortened(&report.lines).iter().try_for_each(|line| context.printer.line(line))?;
        }
        context.printer.table(&table(&report))?;
    } else {
        let trace = with_trace.then(|| report.lines.clone());
        context.printer.document("raftctl.sim-run/v1", &Document { runs: vec![RunView::of(&report)], trace })?;
    }
    context.printer.detail(format_args!("reproduce with: {}", replay_command(seed, options)));
    match report.violation {
        None => Ok(Exit::Done),
        Some(_) => Err(failure(&report, options)),
    }
}

fn table(report: &Report) -> Table {
    let mut table = Table::new(&["FACT", "VALUE"]);
    let faults: Vec<&str> = report.faults.iter().map(|fault| fault.word()).collect();
    let counts = &report.counts;
    let facts = [
        ("seed", report.seed.to_string()),
        ("verdict", report::verdict(report).to_owned()),
        ("trace hash", format!("{:016x}", report.trace_hash)),
        ("nodes", report.nodes.to_string()),
        ("faults", if faults.is_empty() { "none".to_owned() } else { faults.join(" ") }),
        ("simulated", format!("{:.1} s", report.simulated.as_secs_f64())),
        ("events", counts.events.to_string()),
        ("messages", format!("{}, {} of them lost", counts.messages, counts.messages_lost)),
        ("processes", format!("{} starts, {} crashes", counts.starts, counts.crashes)),
        ("elections won", counts.elections_won.to_string()),
        ("membership", format!("{} changes committed", counts.changes)),
        ("snapshots", format!("{} taken, {} installed", counts.snapshots_taken, counts.snapshots_installed)),
        ("disks", disks(report)),
        ("committed", format!("{} entries", report.committed)),
        (
            "clients",
            format!("{} writes acknowledged, {} unknown, {} reads", report.acknowledged, report.unknown, report.reads),
        ),
    ];
    let documented = report.documented.map(|case| ("documented case", case.to_string()));
    for (fact, value) in facts.into_iter().chain(documented) {
        table.row([Cell::from(fact), Cell::from(value)]);
    }
    table
}

fn disks(report: &Report) -> String {
    let disk = &report.disk;
    format!(
        "{} writes, {} syncs, {} sectors lost, {} torn, {} names lost, {} errors; sectors: {} rotten, {} stale, {} misdirected, {} misread; {} logs cut, {} repaired",
        disk.writes,
        disk.syncs,
        disk.sectors_lost,
        disk.sectors_torn,
        disk.names_lost,
        disk.failures,
        disk.sectors_rotten,
        disk.sectors_stale,
        disk.sectors_misdirected,
        disk.sectors_misread,
        report.counts.repairs_begun,
        report.counts.repairs_ended
    )
}

/// Runs a script and prints its story, in documents as the trace.
fn run_script(context: &Context, path: &Path, text: &str, rules: Rules) -> Result<Exit, Failure> {
    match script::run(text, rules) {
        Ok(story) if context.printer.is_table() => context.printer.bytes(story.as_bytes()).map(|()| Exit::Done),
        Ok(story) => {
            // A script has commands of its own, and no verdict like a run of a seed.
            let trace = story.lines().map(str::to_owned).collect();
            context.printer.document("raftctl.sim-run/v1", &Document { runs: Vec::new(), trace: Some(trace) })?;
            Ok(Exit::Done)
        }
        Err(error) => Err(script_failure(path, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_that_can_be_disabled_is_in_the_help() {
        let run = <Args as clap::Args>::augment_args(clap::Command::new("run"));
        let help = run.get_after_help().expect("it has examples").to_string();
        let words: Vec<&str> = help.split([' ', '.', '\n']).collect();
        assert!(FAULTS.iter().all(|(_, word)| words.contains(word)), "{help}");
    }
}
