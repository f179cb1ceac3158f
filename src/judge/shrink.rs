//! Makes a failure short: the same plan with fewer steps, as long as the same promise breaks.

use super::plan::{Plan, PlanStep};
use super::world::Report;

/// Maximum number of runs for one failure, and of lines that nodes read in them.
const RUNS_MAX: usize = 400;
const LINES_READ_MAX: u64 = 150_000;

/// Removes steps from a plan, many at first and then one by one. `attempt` runs a plan, and returns none when the time
/// is over.
///
/// # Errors
/// Those of `attempt`.
pub fn shrink<F>(
    plan: &Plan,
    report: Report,
    mut attempt: impl FnMut(&Plan) -> Result<Option<Report>, F>,
) -> Result<(Plan, Report), F> {
    let (mut best, mut shortest, mut runs, mut lines_read) = (plan.clone(), report, 0, 0);
    best.steps.truncate(shortest.taken);
    let mut size = best.steps.len().div_ceil(2).max(1);
    loop {
        let (mut from, mut is_shorter) = (0, false);
        while from < best.steps.len() {
            if runs == RUNS_MAX || lines_read > LINES_READ_MAX {
                return Ok((best, shortest));
            }
            runs += 1;
            let mut fewer = best.clone();
            let removed: Vec<PlanStep> = fewer.steps.drain(from..(from + size).min(best.steps.len())).collect();
            let Some(found) = attempt(&fewer)? else { return Ok((best, shortest)) };
            lines_read += found.lines_read;
            let promise = |report: &Report| report.broken.as_ref().map(|broken| broken.promise);
            if promise(&found) == promise(&shortest) && found.lines.len() <= shortest.lines.len() {
                (best, shortest, is_shorter) = (fewer, found, !removed.is_empty());
                best.steps.truncate(shortest.taken);
            } else {
                from += size;
            }
        }
        match size {
            1 if !is_shorter => return Ok((best, shortest)),
            1 => {}
            _ => size = size.div_ceil(2),
        }
    }
}
