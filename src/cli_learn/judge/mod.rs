//! `raftctl judge -- CMD`: runs a Raft implementation of the user, in any language, and shows the shortest story in
//! which it breaks a promise.
//!
//! `children` runs the nodes, `level` judges one level after the other and gives points, `trouble` describes the
//! problem of a program that violates the protocol, and `class` judges the programs of a whole class. `hints` helps
//! with a failure, and `skeleton` has the programs to start from.

mod children;
mod class;
mod hints;
mod level;
mod skeleton;
mod trouble;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::{self, check_output_file};
use raftctl_cli_shared::base::{arguments, facts};
use raftctl_cli_shared::processes::child_process::{become_command, limit_open_files};
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::terminal::output::{Cell, Table, object, printable};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::shell;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_judge::{self, BONUS, Broken, LEVELS, Report, Role};
use serde::Serialize;

use self::children::Children;
use self::hints::Help;
use self::level::{FailingRun, LevelResults, Problem};
use self::skeleton::Language;

/// Default number of seeds of each level.
const SEEDS: u64 = 12;

/// The highest level.
const LEVELS_MAX: i64 = (LEVELS.len() + BONUS.len()) as i64;

/// Default time for an answer of a program.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum number of entries of a log that are shown, the newest ones.
const LOG_SHOWN_MAX: usize = 10;

/// The options that make no sense for a class.
const OF_ONE_PROGRAM: [&str; 5] = ["save", "force", "stderr", "skeleton", "hint"];

/// Test your own Raft implementation, in any language: run it under faults, and report which guarantee it violates
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Learn"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
The program runs once for each node. It reads a line of JSON and prints the lines that answer it, with the messages
and names of the Raft paper; it needs no library, threads, clock or network. docs/learn/walkthrough.md says what to
write for each level, and docs/learn/judge.md describes every line.

Levels: 1 a leader, 2 writes and reads, 3 lost and late messages, 4 crashes, 5 partitions, 6 all of these with five
nodes. Only with --level or --up-to: 7 retried client commands, 8 snapshots, 9 reads that write nothing, 10 membership
changes, 11 all of these four that the program offers, at least two.

Examples:
  raftctl judge --skeleton > raft.py
  raftctl judge -- python3 raft.py
  raftctl judge --hint -- python3 raft.py
  raftctl judge --skeleton go > raft.go
  raftctl judge --level 3 --stderr -- ./my-node
  raftctl judge --save failure.story -- ./my-node
  raftctl view failure.story
  raftctl judge --up-to 4 --keep-going --seed-from 'a secret' -- ./my-node      for a grade
  raftctl judge --class submissions --up-to 4 -- python3 raft.py")]
pub struct Args {
    /// Run only this level
    #[arg(long, value_name = "LEVEL", value_parser = clap::value_parser!(u8).range(1..=LEVELS_MAX))]
    pub level: Option<u8>,

    /// Run the levels up to this one [default: levels 1 to 6]
    #[arg(long, value_name = "LEVEL", value_parser = clap::value_parser!(u8).range(1..=LEVELS_MAX), conflicts_with = "level")]
    pub up_to: Option<u8>,

    /// Run only this seed of each level
    #[arg(long, value_name = "SEED", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "seeds")]
    pub seed: Option<u64>,

    /// Number of seeds of each level
    #[arg(long, value_name = "COUNT", default_value_t = SEEDS, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub seeds: u64,

    /// Run the same number of additional seeds, derived from this secret, so that no program can be tuned to them
    #[arg(long, value_name = "SECRET", conflicts_with = "seed")]
    pub seed_from: Option<String>,

    /// Continue with the next level after a failure
    #[arg(long)]
    pub keep_going: bool,

    /// Time limit for all levels together, such as 5m [default: no limit; 10m with --class]
    #[arg(long, value_name = "DURATION", value_parser = arguments::timeout)]
    pub time_limit: Option<Duration>,

    /// Run CMD in each directory below this one, and print how far each program gets
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, conflicts_with_all = OF_ONE_PROGRAM)]
    pub class: Option<PathBuf>,

    /// With --class: programs to judge at the same time [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256), requires = "class",
        conflicts_with_all = OF_ONE_PROGRAM)]
    pub jobs: Option<u16>,

    /// Give hints for a failure, up to this stage: 1 the rule, 2 the usual causes, 3 the place in your trace
    #[arg(long, value_name = "STAGE", num_args = 0..=1, default_missing_value = "1", value_parser = clap::value_parser!(u8).range(1..=3), conflicts_with = "skeleton")]
    pub hint: Option<u8>,

    /// Show what the nodes print to stderr in the failing run
    #[arg(long)]
    pub stderr: bool,

    /// Save the failing run in this file, for `raftctl view`
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub save: Option<PathBuf>,

    /// Overwrite the file given with --save
    #[arg(long, requires = "save")]
    pub force: bool,

    /// Print a skeleton to start from, in Python unless you name a language
    #[arg(long, value_name = "LANGUAGE", num_args = 0..=1, default_missing_value = "python", ignore_case = true, conflicts_with = "command")]
    pub skeleton: Option<Language>,

    /// Process ID of the judge; the node exits when the judge does
    #[arg(long, value_name = "PID", hide = true)]
    pub child_of: Option<u32>,

    /// Open file limit for the command
    #[arg(long, value_name = "COUNT", hide = true, requires = "child_of")]
    pub open_files: Option<u64>,

    /// Command that runs a node, with its arguments
    #[arg(last = true, value_name = "CMD", required_unless_present = "skeleton")]
    pub command: Vec<OsString>,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if let Some(judge) = arguments.child_of {
        if let Some(count) = arguments.open_files {
            limit_open_files(count)?;
        }
        return become_command(judge, rustix::process::Signal::KILL, &arguments.command);
    }
    if let Some(language) = arguments.skeleton {
        context.printer.bytes(language.skeleton().as_bytes())?;
        return Ok(Exit::Done);
    }
    if let Some(directory) = &arguments.class {
        return class::run(context, arguments, directory);
    }
    arguments.save.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    let interrupt = Interrupt::listen()?;
    let is_interrupted = || interrupt.is_over();
    let mut children = Children::new(&arguments.command, context.timeout_or(ANSWER_TIMEOUT), &is_interrupted);
    children.until = arguments.time_limit.map(|limit| Instant::now() + limit);
    let LevelResults { levels, points_max, first } = level::judge_levels(context, arguments, &mut children)?;
    let points = levels.iter().map(|level| level.points).sum::<usize>();
    if context.printer.is_table() && arguments.keep_going {
        context.printer.line(format_args!("points   {points} of {points_max}"))?;
    }
    let help = match first.as_ref().zip(levels.iter().find(|level| level.reason.is_some())) {
        Some((problem, failed)) => Help::collect(context, arguments, &mut children, problem, failed)?,
        None => Help::default(),
    };
    let judged = object! {
        passed: first.is_none(),
        points,
        points_max,
        levels,
        #[serde(flatten)]
        help: &help,
    };
    let failure = match first {
        Some(Problem::Broken(found)) => report_failure(context, arguments, &judged, &found)?,
        Some(Problem::Trouble(failure, _)) => {
            let Failure { code, what: message, cause, fix, .. } = &failure;
            show(context, &judged, None::<()>, Some(object! { code, message, cause, fix }))?;
            warn_unsaved(context, arguments, "only a run that violates a guarantee is saved");
            failure
        }
        None => {
            show(context, &judged, None::<()>, None::<()>)?;
            return Ok(Exit::Done);
        }
    };
    help.print(&context.printer)?;
    Err(help.advise(failure))
}

/// Prints the results as JSON or YAML; does nothing if the output is a table. `failure` is the first broken promise,
/// and `error` the reason why a level could not be judged.
fn show(
    context: &Context,
    judged: &impl Serialize,
    failure: Option<impl Serialize>,
    error: Option<impl Serialize>,
) -> Result<(), Failure> {
    let document = object! {
        #[serde(flatten)]
        judged,
        failure,
        error,
    };
    if context.printer.is_table() { Ok(()) } else { context.printer.document("raftctl.judge/v1", &document) }
}

/// Prints a failing run.
fn print_run(context: &Context, judged: &impl Serialize, run: &FailingRun) -> Result<(), Failure> {
    let FailingRun { plan, report, broken: Broken { promise, says }, stderr, .. } = run;
    let printer = &context.printer;
    if printer.is_table() {
        printer.line("")?;
        for line in &report.lines {
            printer.line(format_args!("{:>7.3} s  {}", line.at_ms as f64 / 1_000.0, line.says))?;
        }
        printer.line("")?;
        printer.table(&nodes(report))?;
        for (node, text) in stderr.iter().flatten() {
            printer.note(format_args!("{}: {}", raftctl_judge::name(*node), printable(text.as_bytes(), false)));
        }
        Ok(())
    } else {
        let line = |line: &raftctl_judge::Line| object! { time_ms: line.at_ms, text: line.says.clone() };
        let node = |rest: &raftctl_judge::Rest| {
            object! {
                node: rest.node.clone(),
                role: rest.is_up.then(|| word(rest.role)),
                term: rest.term,
                voted_for: rest.voted_for.clone(),
                commit: rest.commit,
                terms: rest.log.clone(),
            }
        };
        let stderr_line =
            |(node, text): &(usize, String)| object! { node: raftctl_judge::name(*node), text: text.clone() };
        let failure = object! {
            level: plan.level,
            seed: plan.seed,
            promise: promise.name(),
            section: promise.section(),
            rule: promise.rule(),
            what: says,
            consequence: promise.consequence(),
            story: report.lines.iter().map(line).collect::<Vec<_>>(),
            nodes: report.rests.iter().map(node).collect::<Vec<_>>(),
            // Null unless the user asked for it.
            stderr: stderr.as_ref().map(|lines| lines.iter().map(stderr_line).collect::<Vec<_>>()),
        };
        show(context, judged, Some(failure), None::<()>)
    }
}

/// Prints and saves a failing run, and returns the error with which the command ends.
fn report_failure(
    context: &Context,
    arguments: &Args,
    judged: &impl Serialize,
    run: &FailingRun,
) -> Result<Failure, Failure> {
    print_run(context, judged, run)?;
    let FailingRun { plan, report, broken: Broken { promise, says }, is_repeated, .. } = run;
    let (level, seed) = (plan.level, plan.seed);
    let command = trouble::command(arguments);
    let mut saved = arguments.save.as_ref();
    match (saved, report.story.clone()) {
        (Some(path), Some(mut story)) => {
            story.header.command = Some(format!("raftctl judge --level {level} --seed {seed} -- {command}"));
            // The broken promise matters more than a file that cannot be written.
            if let Err(unsaved) = files::write_open_file(path, story.to_string().as_bytes()) {
                warn_unsaved(context, arguments, &unsaved.cause.unwrap_or(unsaved.what));
                saved = None;
            }
        }
        _ => warn_unsaved(context, arguments, "no guarantee was violated when the run was repeated with new processes"),
    }
    if !*is_repeated {
        return Ok(Failure::new(
            Code::NotDeterministic,
            format!("level {level}, seed {seed} gives different results in two runs"),
        )
        .cause(format!("{says}; in new processes this happened differently"))
        .fix("reset all state at `init`, use no threads, and take time and randomness only from `time` and `random`"));
    }
    let watch = match saved {
        Some(path) => shell(format!("raftctl view {}", path_argument(path))),
        None => (
            shell(format!("raftctl judge --level {level} --seed {seed} --save failure.story -- {command}")),
            "\n",
            shell("raftctl view failure.story"),
        )
            .into(),
    };
    Ok(Failure::new(Code::RaftViolated, format!("broken: {} ({})", promise.name(), promise.section()))
        .cause(format!("{says}. {}", promise.consequence()))
        .fix(watch))
}

/// If the user wants to save the failing run, prints a warning with the reason why there is no such run.
fn warn_unsaved(context: &Context, arguments: &Args, because: &str) {
    if let Some(path) = &arguments.save {
        context.printer.warning(format_args!("{} was not written: {because}", path.display()));
    }
}

/// A path as one argument of a command, with a `/` or a `.`, so that commands read it as a file.
fn path_argument(path: &Path) -> String {
    let text = path.display().to_string();
    quoted(&if text.contains(['/', '.']) { text } else { format!("./{text}") })
}

fn word(role: Role) -> &'static str {
    match role {
        Role::Follower => "follower",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    }
}

/// The final state of the nodes, with the index and term of each entry.
fn nodes(report: &Report) -> Table {
    let mut table = Table::new(&["NODE", "ROLE", ">TERM", "VOTED FOR", ">COMMIT", "LOG"]);
    for rest in &report.rests {
        let left_out = rest.log.len().saturating_sub(LOG_SHOWN_MAX);
        let log = (1..).zip(&rest.log).skip(left_out).map(|(index, term)| format!("{index}@{term}"));
        let log = (left_out > 0).then(|| "…".to_owned()).into_iter().chain(log).collect::<Vec<_>>().join(" ");
        table.row([
            Cell::from(rest.node.as_str()),
            Cell::from(if rest.is_up { word(rest.role) } else { "down" }),
            Cell::from(rest.term.to_string()),
            Cell::known(rest.voted_for.as_deref()),
            Cell::from(rest.commit.to_string()),
            Cell::known(Some(log).filter(|log| !log.is_empty())),
        ]);
    }
    table
}
