//! Collects and prints the hints that the user has asked for, and names the command for the next one.

use std::time::Duration;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::output::{Printer, printable};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_judge::hints::{self, Place, Topic, Trace};
use raftctl_judge::name;
use serde::Serialize;

use super::children::{Children, TroubleKind};
use super::level::{FailingRun, LevelView, Problem};
use super::{Args, trouble};

const TITLES: [&str; 3] = ["the rule", "the usual causes", "the place in your trace"];

/// Maximum number of runs that are compared with the first one, for a program that is not deterministic.
const REPEATS_MAX: usize = 4;

/// Maximum number of output lines of a turn in a table, the last ones. JSON has all.
const LINES_SHOWN_MAX: usize = 12;

/// Number of characters that a table shows of each end of a long line.
const LINE_END_CHARS: usize = 160;

/// The help for the first failure; empty if there is none.
#[derive(Default, Serialize)]
pub(super) struct Help {
    hints: Vec<Hint>,
    /// The command that prints one more hint.
    next_hint: Option<String>,
    /// The chapter for the level that failed.
    walkthrough: Option<String>,
}

#[derive(Serialize)]
struct Hint {
    stage: usize,
    title: &'static str,
    texts: Vec<&'static str>,
    turns: Vec<TurnView>,
}

#[derive(Serialize)]
struct TurnView {
    node: String,
    time_ms: u64,
    text: String,
    input: String,
    output: Vec<String>,
}

impl Help {
    /// # Errors
    /// The user has interrupted the run that records the trace.
    pub fn collect(
        context: &Context,
        arguments: &Args,
        children: &mut Children<'_>,
        problem: &Problem,
        failed: &LevelView,
    ) -> Result<Help, Failure> {
        let Some(topic) = topic(problem) else { return Ok(Help::default()) };
        let asked = arguments.hint.map_or(0, usize::from);
        let mut hints = Vec::new();
        for (stage, title) in (1..=asked).zip(TITLES) {
            let (mut texts, places) = match (stage, problem) {
                (1, _) => (vec![topic.rule()], Vec::new()),
                (2, _) => (topic.causes(failed.level), Vec::new()),
                (_, Problem::Trouble(_, trouble)) => (Vec::new(), vec![Place::unfinished(&trouble.turn)]),
                (_, Problem::Broken(run)) => (Vec::new(), replay(context, arguments, children, run)?),
            };
            if texts.is_empty() && places.is_empty() {
                texts.push("The runs for this hint did not show the problem. Look for state that survives `init`.");
            }
            hints.push(Hint { stage, title, texts, turns: places.into_iter().map(TurnView::from).collect() });
        }
        let next_hint = (asked < TITLES.len()).then(|| command(context, arguments, topic, failed, asked + 1));
        Ok(Help { hints, next_hint, walkthrough: Some(format!("docs/learn/walkthrough.md#level-{}", failed.level)) })
    }

    /// Prints the hints if the output is a table.
    pub fn print(&self, printer: &Printer) -> Result<(), Failure> {
        if !printer.is_table() || self.hints.is_empty() {
            return Ok(());
        }
        for Hint { stage, title, texts, turns } in &self.hints {
            printer.line(format_args!("\nhint {stage} of {}: {title}", TITLES.len()))?;
            let front = if texts.len() > 1 { "  - " } else { "  " };
            texts.iter().try_for_each(|text| printer.line_with(front, text))?;
            turns.iter().try_for_each(|turn| turn.print(printer))?;
        }
        printer.line("")
    }

    /// Adds the next hint and the chapter to the advice of a failure.
    pub fn advise(&self, mut failure: Failure) -> Failure {
        let hint = self.next_hint.iter().map(|command| format!("\nhint {}: {command}", self.hints.len() + 1));
        let more: String = hint.chain(self.walkthrough.iter().map(|page| format!("\nread {page}"))).collect();
        failure.fix = failure.fix.map(|fix| (fix, more).into());
        failure
    }
}

/// None if the program never ran.
fn topic(problem: &Problem) -> Option<Topic> {
    match problem {
        Problem::Broken(run) if run.is_repeated => Some(Topic::Broken(run.broken.promise)),
        Problem::Broken(_) => Some(Topic::NotDeterministic),
        Problem::Trouble(failure, _) if failure.code == Code::CannotRun => None,
        Problem::Trouble(_, trouble) => match trouble.kind {
            TroubleKind::Interrupted | TroubleKind::CannotStart(_) => None,
            TroubleKind::OutOfTime => Some(Topic::OutOfTime),
            TroubleKind::Ended { .. } => Some(Topic::Exited),
            TroubleKind::Wrong { .. } => Some(Topic::InvalidLine),
            TroubleKind::Silent { .. } | TroubleKind::Endless { .. } | TroubleKind::Unrequested { .. } => {
                Some(Topic::Unfinished)
            }
        },
    }
}

/// Repeats a failing run to record its lines, and chooses the turns to show.
fn replay(
    context: &Context,
    arguments: &Args,
    children: &mut Children<'_>,
    run: &FailingRun,
) -> Result<Vec<Place>, Failure> {
    children.renew();
    children.until = None;
    let mut record = |are_fresh| {
        children.are_fresh = are_fresh;
        match Trace::record(children, &run.plan) {
            (_, Err(trouble)) if matches!(trouble.kind, TroubleKind::Interrupted) => {
                Err(trouble::failure(&trouble, arguments, run.plan.level, context))
            }
            recorded => Ok(recorded),
        }
    };
    let first = match record(true)? {
        (_, Err(trouble)) => return Ok(vec![Place::unfinished(&trouble.turn)]),
        (trace, Ok(report)) if run.is_repeated && report.broken.as_ref() == Some(&run.broken) => {
            return Ok(hints::places(&trace, run.broken.promise));
        }
        (trace, Ok(_)) => trace,
    };
    for repeat in 0..REPEATS_MAX {
        // Reused processes reveal state that survives `init`, and new ones reveal random seeds of hash maps.
        // If the program fails, its trace differs in that turn.
        let (trace, _) = record(repeat % 2 == 1)?;
        let places = hints::difference(&first, &trace);
        if !places.is_empty() {
            return Ok(places);
        }
    }
    Ok(Vec::new())
}

/// The command that reproduces the failure, and prints the hints up to this stage.
fn command(context: &Context, arguments: &Args, topic: Topic, failed: &LevelView, stage: usize) -> String {
    let duration = |duration: Duration| quoted(&humantime::format_duration(duration).to_string());
    // Only a violation is known to recur without the runs before it. But a teacher's secret must not reach students.
    let mut options = if matches!(topic, Topic::Broken(_)) || arguments.seed_from.is_some() {
        vec![("--level", Some(failed.level.to_string())), ("--seed", failed.seed.map(|seed| seed.to_string()))]
    } else {
        vec![
            ("--level", arguments.level.map(|level| level.to_string())),
            ("--up-to", arguments.up_to.map(|level| level.to_string())),
            ("--seed", arguments.seed.map(|seed| seed.to_string())),
            ("--seeds", (arguments.seeds != super::SEEDS).then(|| arguments.seeds.to_string())),
        ]
    };
    options.push(("--time-limit", arguments.time_limit.filter(|_| topic == Topic::OutOfTime).map(duration)));
    options.push(("--timeout", context.global.timeout.map(duration)));
    options.push(("--hint", Some(stage.to_string())));
    let given = options.into_iter().filter_map(|(option, value)| Some(format!("{option} {}", value?)));
    raftctl("judge").with(given.collect::<Vec<_>>().join(" ")).with("--").with(trouble::command(arguments)).to_string()
}

impl From<Place> for TurnView {
    fn from(Place { turn, says, .. }: Place) -> TurnView {
        let output = turn.output.lines().map(str::to_owned).collect();
        TurnView { node: name(turn.node), time_ms: turn.time_ms(), text: says, input: turn.input, output }
    }
}

impl TurnView {
    fn print(&self, printer: &Printer) -> Result<(), Failure> {
        printer.line_with(&format!("{:>7.3} s  ", self.time_ms as f64 / 1_000.0), &shown(&self.text))?;
        printer.line(format_args!("    → {}", shown(&self.input)))?;
        let omitted = self.output.len().saturating_sub(LINES_SHOWN_MAX);
        if omitted > 0 {
            printer.line("    ← …")?;
        }
        self.output[omitted..].iter().try_for_each(|line| printer.line(format_args!("    ← {}", shown(line))))
    }
}

/// A long line loses its middle, because the newest entries and `leaderCommit` are at its end.
fn shown(line: &str) -> String {
    let mut characters: Vec<char> = printable(line.as_bytes(), false).chars().collect();
    if characters.len() > 2 * LINE_END_CHARS {
        characters.splice(LINE_END_CHARS..characters.len() - LINE_END_CHARS, ['…']);
    }
    characters.into_iter().collect()
}
