//! Judges one level after the other: it chooses the seeds, runs them, and counts points.

use std::time::Instant;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_diagnostic::{Code, Failure};
use raftctl_judge::{self, Broken, Features, LEVELS, Plan, Report, title};
use ring::digest::{SHA256, digest};
use serde::Serialize;

use super::children::{Children, Trouble, TroubleKind};
use super::{Args, trouble};

/// Maximum time to shorten a failure, as a multiple of the time for one answer.
const SHRINK_ANSWERS: u32 = 6;

#[derive(Serialize)]
pub(super) struct LevelView {
    pub level: usize,
    pub title: &'static str,
    /// The features of this level that the program offers. Only level 11 tries them first, and has none if
    /// that did not finish.
    pub features: Option<Vec<&'static str>>,
    pub verdict: &'static str,
    /// Number of seeds that were run.
    pub seeds: u64,
    /// One if the level has passed.
    pub points: usize,
    /// The seed that failed.
    pub seed: Option<u64>,
    /// The reason of the failure.
    pub reason: Option<String>,
}

/// How far a level has come.
#[derive(Clone, Copy)]
struct Tried {
    features: Option<Features>,
    seeds: u64,
    last_seed: u64,
}

/// The results of all levels.
pub(super) struct LevelResults {
    pub levels: Vec<LevelView>,
    pub points_max: usize,
    /// The first problem.
    pub first: Option<Problem>,
}

pub(super) enum Problem {
    Broken(Box<FailingRun>),
    Trouble(Failure, Box<Trouble>),
}

/// The shortest failing run that was found.
pub(super) struct FailingRun {
    pub plan: Plan,
    pub report: Report,
    pub broken: Broken,
    /// Lines on stderr with the number of their node, if the user wants to see them.
    pub stderr: Option<Vec<(usize, String)>>,
    /// Whether new processes failed in the same way.
    pub is_repeated: bool,
}

/// Judges the chosen levels, up to the first failure unless the user wants the others, too.
///
/// # Errors
/// It was interrupted, or the result cannot be printed.
pub(super) fn judge_levels(
    context: &Context,
    arguments: &Args,
    children: &mut Children<'_>,
) -> Result<LevelResults, Failure> {
    let chosen = match (arguments.level, arguments.up_to) {
        (Some(level), _) => usize::from(level)..=usize::from(level),
        (None, up_to) => 1..=up_to.map_or(LEVELS.len(), usize::from),
    };
    let mut results = LevelResults { levels: Vec::new(), points_max: chosen.clone().count(), first: None };
    let end = children.until;
    for level in chosen {
        children.until = end;
        let what = format!("level {level}: {}", title(level));
        let mut tried = Tried { features: None, seeds: 0, last_seed: 0 };
        let outcome = with_spinner(context, &what, || judge_level(children, arguments, level, &mut tried));
        let (problem, is_last) = match outcome {
            Ok(found) => (found.map(|found| Problem::Broken(Box::new(found))), false),
            Err(trouble) => {
                let failure = trouble::failure(&trouble, arguments, level, context);
                if matches!(trouble.kind, TroubleKind::Interrupted) {
                    return Err(failure);
                }
                // Without a working program or time, no other level can be judged.
                let is_last = failure.code == Code::CannotRun || matches!(trouble.kind, TroubleKind::OutOfTime);
                (Some(Problem::Trouble(failure, Box::new(trouble))), is_last)
            }
        };
        let view = view(level, tried, problem.as_ref());
        print_level(context, arguments, &view)?;
        results.levels.push(view);
        if let Some(problem) = problem {
            results.first.get_or_insert(problem);
            if is_last || !arguments.keep_going {
                break;
            }
            children.renew();
        }
    }
    Ok(results)
}

fn view(level: usize, Tried { features, seeds, last_seed }: Tried, problem: Option<&Problem>) -> LevelView {
    let reason = problem.map(|problem| match problem {
        Problem::Broken(found) => format!("{}: {}", found.broken.promise.name(), found.broken.says),
        Problem::Trouble(failure, trouble) => match trouble::last_line(trouble) {
            Some(line) => format!("{}: {line}", failure.what),
            None => failure.what.clone(),
        },
    });
    let (verdict, points) = if problem.is_some() { ("failed", 0) } else { ("passed", 1) };
    let seed = problem.map(|_| last_seed);
    LevelView {
        level,
        title: title(level),
        features: features.map(Features::names),
        verdict,
        seeds,
        points,
        seed,
        reason,
    }
}

fn print_level(context: &Context, arguments: &Args, view: &LevelView) -> Result<(), Failure> {
    let LevelView { level, title, features, verdict, seed, reason, .. } = view;
    if !context.printer.is_table() {
        return Ok(());
    }
    let combined = match features.as_deref().filter(|_| Features::of(*level).names().len() > 1) {
        None => String::new(),
        Some([]) => ": it needs two, and the program offers none".to_owned(),
        Some([only]) => format!(": it needs two, and the program offers only {only}"),
        Some(several) => format!(": {}", several.join(", ")),
    };
    context.printer.line(format_args!("level {level}  {verdict}  {title}{combined}"))?;
    if let (true, Some(seed), Some(reason)) = (arguments.keep_going, seed, reason) {
        context.printer.line_with("         ", &format!("seed {seed}: {reason}"))?;
    }
    context.printer.flush()
}

/// The first failure of a level, if there is one.
fn judge_level(
    children: &mut Children<'_>,
    arguments: &Args,
    level: usize,
    tried: &mut Tried,
) -> Result<Option<FailingRun>, Trouble> {
    let features = Features::offered(level, |plan| passes(children, plan))?;
    tried.features = Some(features);
    for seed in seeds(arguments, level) {
        (tried.seeds, tried.last_seed) = (tried.seeds + 1, seed);
        for plan in Plan::all(level, features.used_at(level), seed) {
            let report = raftctl_judge::run(children, &plan, false)?;
            if report.broken.is_some() {
                return shorten(children, arguments, &plan, report).map(Some);
            }
        }
    }
    Ok(None)
}

/// A program may exit or print anything when it meets a feature that it lacks.
fn passes(children: &mut Children<'_>, plan: &Plan) -> Result<bool, Trouble> {
    match raftctl_judge::run(children, plan, false) {
        Ok(report) => Ok(report.broken.is_none()),
        Err(trouble) if matches!(trouble.kind, TroubleKind::Interrupted | TroubleKind::OutOfTime) => Err(trouble),
        Err(_) => {
            children.renew();
            Ok(false)
        }
    }
}

fn seeds(arguments: &Args, level: usize) -> impl Iterator<Item = u64> {
    let usual = arguments.seed.map_or(1..=arguments.seeds, |seed| seed..=seed);
    let secret = arguments.seed_from.as_deref().into_iter();
    usual.chain(secret.flat_map(move |text| (1..=arguments.seeds).map(move |at| secret_seed(text, level, at))))
}

/// A seed that only users who know the text can compute. It is far above the seeds that people try, and every program
/// that reads JSON can represent it.
fn secret_seed(text: &str, level: usize, at: u64) -> u64 {
    let hash = digest(&SHA256, format!("{text}\n{level}\n{at}").as_bytes());
    let first = hash.as_ref().first_chunk().expect("a hash has 32 bytes");
    u64::from_be_bytes(*first) >> 12 | 1 << 52
}

/// Shortens a failure, and checks whether new processes fail in the same way.
fn shorten(children: &mut Children<'_>, arguments: &Args, plan: &Plan, report: Report) -> Result<FailingRun, Trouble> {
    let until = Instant::now() + children.timeout * SHRINK_ANSWERS;
    // Removes the limit for the whole judgement: the failure was found in time, and its repetition may take longer.
    let until = children.until.take().map_or(until, |end| end.min(until));
    let first = (plan.clone(), report.clone());
    let (mut plan, mut report) = raftctl_judge::shrink(plan, report, |plan| {
        if Instant::now() >= until { Ok(None) } else { raftctl_judge::run(children, plan, false).map(Some) }
    })?;
    children.are_fresh = true;
    children.stderr = arguments.stderr.then(Vec::new);
    let again = raftctl_judge::run(children, &plan, true)?;
    let is_repeated = again.broken == report.broken && again.lines == report.lines;
    if again.broken.is_some() {
        report = again;
    } else if !is_repeated {
        (plan, report) = first;
    }
    let broken = report.broken.clone().expect("only failures are shortened");
    Ok(FailingRun { plan, report, broken, stderr: children.stderr.take(), is_repeated })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_always_gives_the_same_seeds_and_another_one_gives_others() {
        assert_eq!(secret_seed("a secret", 1, 1), 6_709_988_602_311_723);
        let seeds = |text| -> Vec<u64> { (1..=50).map(|at| secret_seed(text, 3, at)).collect() };
        let (one, other) = (seeds("one"), seeds("other"));
        assert!(one.iter().all(|seed| !other.contains(seed) && (1 << 52..1 << 53).contains(seed)));
        assert_ne!(secret_seed("one", 1, 1), secret_seed("one", 2, 1));
    }
}
