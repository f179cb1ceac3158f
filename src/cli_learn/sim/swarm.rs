//! `raftctl sim swarm`: runs many seeds on all cores, until all are done, one fails, or the user presses Ctrl-C.
//!
//! The workers take seeds in order, and finish them before the command ends, so that the finished seeds have no gaps.
//! With `--resume FILE` the file stores the next seed, and the same command continues from there. Every hundredth seed
//! is run twice, and both runs must give the same world (I14).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::{check_output_file, write_file};
use raftctl_cli_shared::base::{facts, threads};
use raftctl_cli_shared::targets::worlds::{WorldOptions, failure, guarded, replay_command, run_guarded};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::values::millis;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_simulator::sim::script::{SeededWorld, shortened};
use raftctl_simulator::sim::shrink::shrink;
use raftctl_simulator::sim::{Report, RunOptions, Violation, run_seed};
use serde::{Deserialize, Serialize};

use super::report::RunView;

/// One in this number of seeds is run twice, to check that a seed always gives the same world.
const TWICE_EVERY: u64 = 100;

/// Interval between two writes of the state file. If no bar can be drawn, progress is printed at the same interval.
const SAVE_EVERY: Duration = Duration::from_secs(5);

/// Interval between updates of the bar.
const DRAW_EVERY: Duration = Duration::from_millis(200);

/// Maximum size of the state file.
const STATE_BYTES_MAX: u64 = 1 << 20;

/// Maximum number of failing seeds that are kept with `--keep-going`.
const FAILURES_MAX: usize = 1_000;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
The seed determines everything: cluster size, limits, faults and client requests. If a seed violates an invariant, the
run stops with exit code 7, reduces the failure to a minimal case, and prints the command that reproduces it. Weak
runs, in which too little happened, are counted separately.

Examples:
  raftctl sim swarm --count 1000
  raftctl sim swarm --count 1000000 --resume swarm.json
  raftctl sim swarm --count 10000 --seed 5000 --jobs 1 -o json
  raftctl sim swarm --count 1000 --witness
  raftctl sim swarm --count 10000 --keep-going --save failure.script")]
pub struct Args {
    /// Number of seeds
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub count: u64,

    /// First seed
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    pub seed: u64,

    /// Number of seeds to run in parallel [default: one per core]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=1_024))]
    pub jobs: Option<u64>,

    #[command(flatten)]
    pub world: WorldOptions,

    /// Save the progress in this file, and resume from it
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub resume: Option<PathBuf>,

    /// Save the first failure, reduced to a minimal case, as a script
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub save: Option<PathBuf>,

    /// Overwrite the file given with --save
    #[arg(long, requires = "save")]
    pub force: bool,

    /// Continue after a failure
    #[arg(long)]
    pub keep_going: bool,
}

/// The progress of a swarm. All seeds below `next` are done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct State {
    schema: String,
    first: u64,
    count: u64,
    /// The command that runs seed 0 with the options of this swarm. A swarm cannot continue with other options.
    world: String,
    next: u64,
    passed: u64,
    weak: u64,
    /// Weak runs of pairs that have ended in a case that the manual documents, by that case.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    documented: BTreeMap<String, u64>,
    failed: Vec<u64>,
    simulated_ms: u64,
    events: u64,
    elapsed_ms: u64,
}

const STATE_SCHEMA: &str = "raftctl.sim-swarm-state/v1";

impl State {
    /// Number of seeds that are done.
    fn done(&self) -> u64 {
        self.next - self.first
    }

    /// Number of seeds that failed; `failed` lists only the first ones.
    fn failures(&self) -> u64 {
        self.done().saturating_sub(self.passed + self.weak)
    }
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let options = arguments.world.options();
    let state = load(arguments, &options)?;
    if let Some(path) =
        arguments.save.as_deref().filter(|path| path.extension().is_none_or(|ending| ending != "script"))
    {
        return Err(Failure::new(
            Code::Unreadable,
            format!("failures are saved as scripts, and {} is not the name of one", path.display()),
        )
        .fix(format!("--save {}", quoted_path(&path.with_extension("script")))));
    }
    arguments.save.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    let stop = std::sync::Arc::new(AtomicBool::new(false));
    stop_on_interrupt(std::sync::Arc::clone(&stop));
    let mut swarm = Swarm::new(context, arguments, options, state);
    swarm.run(&stop)?;
    swarm.finish(&stop)
}

struct Swarm<'a> {
    context: &'a Context,
    arguments: &'a Args,
    options: RunOptions,
    state: State,
    begun: Instant,
    /// Reports of finished seeds that wait for an earlier seed.
    out_of_order: BTreeMap<u64, Report>,
    runs: Vec<RunView>,
    first_failure: Option<Report>,
    progress: ProgressBar,
    earlier_ms: u64,
}

impl<'a> Swarm<'a> {
    fn new(context: &'a Context, arguments: &'a Args, options: RunOptions, state: State) -> Swarm<'a> {
        let progress = progress(context, arguments.count);
        progress.set_position(state.next - state.first);
        let earlier_ms = state.elapsed_ms;
        Swarm {
            context,
            arguments,
            options,
            state,
            begun: Instant::now(),
            out_of_order: BTreeMap::new(),
            runs: Vec::new(),
            first_failure: None,
            progress,
            earlier_ms,
        }
    }

    fn run(&mut self, stop: &AtomicBool) -> Result<(), Failure> {
        let end = self.state.first + self.state.count;
        let next = AtomicU64::new(self.state.next);
        let jobs = self.arguments.jobs.map_or_else(cores, |jobs| usize::try_from(jobs).expect("jobs are few"));
        let (sender, reports) = channel();
        let options = self.options.clone();
        std::thread::scope(|scope| {
            for job in 0..jobs {
                let (sender, options, next) = (sender.clone(), &options, &next);
                let worker = std::thread::Builder::new();
                match worker.spawn_scoped(scope, move || work(next, end, stop, options, &sender)) {
                    Err(error) if job == 0 => return Err(threads::unavailable(&error)),
                    // The other workers take over.
                    Ok(_) | Err(_) => {}
                }
            }
            drop(sender);
            let outcome = self.collect(&reports, stop);
            if outcome.is_err() {
                stop.store(true, Ordering::Relaxed);
            }
            outcome
        })
    }

    /// Takes reports until every worker has ended.
    fn collect(&mut self, reports: &Receiver<Report>, stop: &AtomicBool) -> Result<(), Failure> {
        let mut saved = Instant::now();
        loop {
            match reports.recv_timeout(DRAW_EVERY) {
                Ok(report) => {
                    self.out_of_order.insert(report.seed, report);
                    self.take_in_order(stop);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return self.save_state(),
            }
            self.draw();
            if saved.elapsed() >= SAVE_EVERY {
                saved = Instant::now();
                self.save_state()?;
                if self.progress.is_hidden() {
                    self.context.printer.detail(self.progress_text());
                }
            }
        }
    }

    fn take_in_order(&mut self, stop: &AtomicBool) {
        while let Some(report) = self.out_of_order.remove(&self.state.next) {
            self.state.next += 1;
            self.state.simulated_ms += millis(report.simulated);
            self.state.events += report.counts.events;
            if !self.context.printer.is_table() {
                self.runs.push(RunView::of(&report));
            }
            if let Some(case) = report.documented {
                *self.state.documented.entry(case.to_string()).or_default() += 1;
            }
            match (&report.violation, report.is_weak) {
                (None, false) => self.state.passed += 1,
                (None, true) => self.state.weak += 1,
                (Some(violation), _) => {
                    if self.state.failed.len() < FAILURES_MAX {
                        self.state.failed.push(report.seed);
                    }
                    self.progress.suspend(|| {
                        self.context.printer.warning(format_args!("seed {}: {violation}", report.seed));
                    });
                    if !self.arguments.keep_going {
                        stop.store(true, Ordering::Relaxed);
                    }
                    self.first_failure.get_or_insert(report);
                }
            }
        }
    }

    fn draw(&self) {
        self.progress.set_position(self.state.next - self.state.first);
        self.progress.set_message(format!("{:.1} simulated hours", self.hours()));
    }

    /// Prints the result, and reduces the first failure.
    fn finish(mut self, stop: &AtomicBool) -> Result<Exit, Failure> {
        self.progress.finish_and_clear();
        let small = self.first_failure.take().map(|report| self.reduce(&report));
        let (small_report, small_options) = match small {
            Some(small) => (Some(small.0), small.1),
            None => (None, self.options.clone()),
        };
        let replay = small_report.as_ref().map(|report| replay_command(report.seed, &small_options));
        if self.context.printer.is_table() {
            if let Some(report) = &small_report {
                shortened(&report.lines).iter().try_for_each(|line| self.context.printer.line(line))?;
            }
            self.context.printer.table(&self.table())?;
        } else {
            let document = self.document(replay);
            self.context.printer.document("raftctl.sim-swarm/v1", &document)?;
        }
        if let Some(report) = &small_report {
            // The violation matters more than a file that cannot be written.
            if let Err(unsaved) = self.save_failure(report, &small_options) {
                let because = unsaved.cause.unwrap_or_default();
                self.context.printer.warning(format_args!("{}: {because}", unsaved.what));
            }
            return Err(failure(report, &small_options));
        }
        if self.state.next < self.state.first + self.state.count && stop.load(Ordering::Relaxed) {
            let next = self.state.next;
            self.context.printer.note(match &self.arguments.resume {
                Some(path) => {
                    format!("stopped before seed {next}; run the same command to continue from {}", path.display())
                }
                None => format!("stopped before seed {next}; continue with --seed {next}"),
            });
            return Ok(Exit::Interrupted);
        }
        match self.state.failed.first() {
            None => Ok(Exit::Done),
            Some(seed) => {
                Err(Failure::new(Code::InvariantViolated, format!("{} failed", counted(self.state.failures(), "seed")))
                    .cause(format!("seed {seed} was the first, in an earlier run"))
                    .fix(replay_command(*seed, &self.options)))
            }
        }
    }

    fn reduce(&self, report: &Report) -> (Report, RunOptions) {
        if run_guarded(report.seed, &self.options, false).violation.is_none() {
            // Two runs of the seed differ, so the failure cannot be reduced.
            return (report.clone(), self.options.clone());
        }
        self.context.printer.note(format_args!("reducing seed {}", report.seed));
        let small = guarded(report.seed, &self.options, || {
            let shrunk = shrink(&self.options, report, || true);
            (run_seed(report.seed, &shrunk.options, true), shrunk.options)
        });
        small.unwrap_or_else(|_| (report.clone(), self.options.clone()))
    }

    fn save_failure(&self, report: &Report, options: &RunOptions) -> Result<(), Failure> {
        let Some(path) = &self.arguments.save else { return Ok(()) };
        let world = SeededWorld { seed: report.seed, options: options.clone() };
        write_file(path, world.script(report).as_bytes())?;
        self.context.printer.note(format_args!("saved to {}; raftctl sim run {}", path.display(), quoted_path(path)));
        Ok(())
    }

    fn save_state(&mut self) -> Result<(), Failure> {
        self.state.elapsed_ms = self.earlier_ms + millis(self.begun.elapsed());
        let Some(path) = &self.arguments.resume else { return Ok(()) };
        let mut text = serde_json::to_vec_pretty(&self.state).expect("states are plain data");
        text.push(b'\n');
        write_file(path, &text)
    }

    fn hours(&self) -> f64 {
        self.state.simulated_ms as f64 / 3_600_000.0
    }

    /// Seconds of all parts of this swarm, including resumed ones.
    fn elapsed(&self) -> f64 {
        (self.state.elapsed_ms as f64 / 1_000.0).max(0.001)
    }

    fn progress_text(&self) -> String {
        let done = self.state.next - self.state.first;
        format!("{done} of {} seeds, {:.1} simulated hours", self.state.count, self.hours())
    }

    fn table(&self) -> Table {
        let mut table = Table::new(&["FACT", "VALUE"]);
        let done = self.state.next - self.state.first;
        let facts = [
            ("seeds", format!("{done} of {}, from {}", self.state.count, self.state.first)),
            ("passed", self.state.passed.to_string()),
            ("weak", self.state.weak.to_string()),
            ("failed", self.state.failures().to_string()),
            ("simulated", format!("{:.1} hours, {} events", self.hours(), self.state.events)),
            (
                "speed",
                format!(
                    "{:.1} seeds per second, {:.0} simulated seconds per second",
                    done as f64 / self.elapsed(),
                    self.state.simulated_ms as f64 / 1_000.0 / self.elapsed()
                ),
            ),
        ];
        let documented =
            self.state.documented.iter().map(|(case, runs)| ("documented", format!("{runs} of the weak: {case}")));
        for (fact, value) in facts.into_iter().chain(documented) {
            table.row([Cell::from(fact), Cell::from(value)]);
        }
        table
    }

    fn document(&mut self, replay: Option<String>) -> impl Serialize + use<> {
        let finished = self.state.next - self.state.first;
        object! {
            first: self.state.first,
            count: self.state.count,
            finished,
            passed: self.state.passed,
            weak: self.state.weak,
            documented_cases: self.state.documented.clone(),
            failed: self.state.failed.clone(),
            simulated_hours: self.hours(),
            elapsed_ms: self.state.elapsed_ms,
            seeds_per_second: finished as f64 / self.elapsed(),
            simulated_seconds_per_second: self.state.simulated_ms as f64 / 1_000.0 / self.elapsed(),
            // The command that shows the first failure, after it was reduced.
            replay,
            // The runs of this command; an earlier command that was resumed has printed its own.
            runs: std::mem::take(&mut self.runs),
        }
    }
}

/// One worker: takes the next seed until there is none or `stop` is set.
fn work(next: &AtomicU64, end: u64, stop: &AtomicBool, options: &RunOptions, reports: &Sender<Report>) {
    while !stop.load(Ordering::Relaxed) {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= end {
            return;
        }
        let mut report = run_guarded(seed, options, false);
        if seed.is_multiple_of(TWICE_EVERY) && report.violation.is_none() {
            let again = run_guarded(seed, options, false);
            if again.trace_hash != report.trace_hash {
                let what = format!("two runs differ: {:016x} and {:016x}", report.trace_hash, again.trace_hash);
                report.violation = Some(Violation { rule: "I14 determinism", what });
            }
        }
        // The receiver lives longer than the workers, so this succeeds.
        let _ = reports.send(report);
    }
}

fn load(arguments: &Args, options: &RunOptions) -> Result<State, Failure> {
    if arguments.seed.checked_add(arguments.count).is_none() {
        let what = format!("there are fewer than {} seeds from {} on", arguments.count, arguments.seed);
        return Err(Failure::new(Code::Usage, what).fix("use a smaller --seed"));
    }
    let fresh = State {
        schema: STATE_SCHEMA.to_owned(),
        first: arguments.seed,
        count: arguments.count,
        world: replay_command(0, options),
        next: arguments.seed,
        ..State::default()
    };
    let Some(path) = arguments.resume.as_deref().filter(|path| path.exists()) else { return Ok(fresh) };
    let unreadable = |error: &(dyn std::error::Error + 'static)| {
        Failure::new(Code::OtherSimulation, format!("{} does not contain the progress of a swarm", path.display()))
            .because(error)
            .fix("use another file, or delete this one to start over")
    };
    let length = std::fs::metadata(path).map_err(|error| unreadable(&error))?.len();
    if length > STATE_BYTES_MAX {
        return Err(Failure::new(
            Code::OtherSimulation,
            format!("{} is too large for the progress of a swarm", path.display()),
        ));
    }
    let bytes = std::fs::read(path).map_err(|error| unreadable(&error))?;
    let state: State = serde_json::from_slice(&bytes).map_err(|error| unreadable(&error))?;
    let is_same =
        (state.schema.as_str(), state.first, state.world.as_str()) == (STATE_SCHEMA, fresh.first, fresh.world.as_str());
    if !is_same || state.next < state.first {
        return Err(Failure::new(
            Code::OtherSimulation,
            format!("{} contains the progress of another swarm", path.display()),
        )
        .cause(format!("it started at seed {} with `{}`", state.first, state.world))
        .fix("use the same --seed and options, or another file"));
    }
    let done = state.done();
    if done > arguments.count {
        let what = format!("{} contains the progress of more than {} seeds", path.display(), arguments.count);
        return Err(Failure::new(Code::OtherSimulation, what)
            .cause(format!("{done} seeds are done"))
            .fix(format!("use --count {done} or more, or another file")));
    }
    Ok(State { count: arguments.count, ..state })
}

fn progress(context: &Context, count: u64) -> ProgressBar {
    if !context.printer.may_draw() {
        return ProgressBar::hidden();
    }
    let template = "{bar:30} {pos}/{len} seeds, {per_sec}, {msg}, {eta} left";
    let style = ProgressStyle::with_template(template).expect("the template is a constant");
    ProgressBar::new(count).with_style(style)
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// The first Ctrl-C lets the running seeds finish, the second ends the process.
fn stop_on_interrupt(stop: std::sync::Arc<AtomicBool>) {
    // Without a thread, Ctrl-C ends the process at once.
    let _ = threads::start(move || {
        let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { return };
        runtime.block_on(async {
            let Ok(mut interrupt) = raftctl_cli_shared::processes::interrupt::ctrl_c() else { return };
            interrupt.next().await;
            stop.store(true, Ordering::Relaxed);
            interrupt.next().await;
            std::process::exit(i32::from(Exit::Interrupted.code()));
        });
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(seed: u64, count: u64, resume: Option<PathBuf>) -> Args {
        let world = WorldOptions {
            time: Duration::from_secs(60),
            without: Vec::new(),
            nodes: None,
            quiet_until: None,
            lying_disks: false,
            witness: false,
            broken: None,
        };
        Args { count, seed, jobs: None, world, resume, save: None, force: false, keep_going: false }
    }

    fn loaded(arguments: &Args) -> Result<State, Failure> {
        load(arguments, &arguments.world.options())
    }

    #[test]
    fn a_swarm_goes_on_with_more_seeds_and_says_when_there_are_fewer() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("swarm.json");
        let state = State { next: 105, ..loaded(&arguments(5, 100, None)).unwrap() };
        std::fs::write(&path, serde_json::to_vec(&state).unwrap()).unwrap();
        let resumed = |seed, count| loaded(&arguments(seed, count, Some(path.clone())));
        assert_eq!(resumed(5, 200), Ok(State { count: 200, ..state }));
        let fewer = resumed(5, 50).unwrap_err();
        assert_eq!(fewer.cause.as_deref(), Some("100 seeds are done"));
        assert!(resumed(6, 200).unwrap_err().what.contains("another swarm"));
    }

    #[test]
    fn seeds_that_do_not_exist_are_not_reported_as_passed() {
        assert!(loaded(&arguments(u64::MAX - 10, 10, None)).is_ok());
        assert_eq!(loaded(&arguments(u64::MAX, 10, None)).unwrap_err().code, Code::Usage);
    }

    #[test]
    fn failures_are_counted_beyond_those_that_are_listed() {
        let failed = (0..FAILURES_MAX as u64).collect();
        let state = State { next: 5_000, passed: 1_900, weak: 100, failed, ..State::default() };
        assert_eq!(state.failures(), 3_000);
    }
}
