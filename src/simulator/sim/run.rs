//! One run of one seed, from a founded cluster to a verdict.

use core::time::Duration;

use raftctl_raft::Time;

use super::counts::Counts;
use super::disk::DiskCounts;
use super::judge;
use super::mishaps::DocumentedCase;
use super::plan::{Fault, Plan, RunOptions};
use super::script::Violation;
use super::stories;
use super::txn_checker;
use super::world::SimulatedCluster;

/// Finished operations per ten simulated seconds below which a run proves little, and is reported as weak.
const OPERATIONS_MIN_PER_TEN_SECONDS: u64 = 5;

/// Maximum number of events per simulated second of the plan and of the recovery: about ten times as many as in busy
/// worlds.
const EVENTS_MAX_PER_SECOND: u64 = 50_000;

/// Simulated seconds that the limit on events allows for the recovery.
const RECOVERY_SECONDS: u64 = 60;

/// Result of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub seed: u64,
    pub nodes: u64,
    pub faults: Vec<Fault>,
    pub trace_hash: u64,
    /// Simulated time, recovery included.
    pub simulated: Duration,
    pub counts: Counts,
    pub disk: DiskCounts,
    pub acknowledged: u64,
    pub reads: u64,
    pub unknown: u64,
    pub committed: u64,
    /// Histories that the search could not decide within its limits.
    pub undecided: u64,
    /// Too few operations finished to prove much, or the run has ended early.
    pub is_weak: bool,
    pub violation: Option<Violation>,
    /// The run has ended early in a case that the manual documents. What went wrong after it is no violation.
    pub documented: Option<DocumentedCase>,
    /// The story of the run, if the caller asked for it.
    pub lines: Vec<String>,
}

impl Report {
    /// The report of a run in which an assertion failed.
    pub fn of_panic(seed: u64, options: &RunOptions, what: &str) -> Report {
        let plan = Plan::of(seed, options);
        Report {
            seed,
            nodes: plan.nodes,
            faults: plan.faults.iter().copied().collect(),
            violation: Some(Violation { rule: "an assertion", what: what.to_owned() }),
            ..Report::default()
        }
    }
}

/// Runs a seed to its end, or to the first violation.
pub fn run_seed(seed: u64, options: &RunOptions, keeps_lines: bool) -> Report {
    run_plan(Plan::of(seed, options), keeps_lines)
}

pub fn run_plan(plan: Plan, keeps_lines: bool) -> Report {
    run_world(&mut SimulatedCluster::new(plan, keeps_lines))
}

/// Runs a world that has just begun.
pub(super) fn run_world(world: &mut SimulatedCluster) -> Report {
    world.plan_recovery();
    let events_max = (world.plan.span.as_secs() + RECOVERY_SECONDS) * EVENTS_MAX_PER_SECOND;
    let mut violation = None;
    while violation.is_none() && !world.phase.is_done() {
        violation = world.step().err();
        if violation.is_none() && world.counts.events > events_max {
            let phase = world.phase.word();
            let what = format!("the world goes in circles: {events_max} events, and it is still in its phase: {phase}");
            violation = Some(Violation { rule: "liveness", what });
        }
    }
    if !world.mishaps.is_waiting {
        violation = violation.or_else(|| world.end_watches().err()).or_else(|| world.check_programs().err());
    }
    let mut undecided = 0;
    if violation.is_none() {
        let (notes, heard) = (&world.txn_clients.notes, &world.watch_clients.heard);
        let judged = txn_checker::judge(&world.checkers, notes, heard, world.plan.clock_drift_ppm_max());
        let judged = judged
            .and_then(|()| judge::judge(&world.checkers, &world.clients.history, world.plan.settings.max_value_size));
        match judged {
            Ok(count) => undecided = count,
            Err(found) => violation = Some(found),
        }
    }
    violation = violation.or_else(|| world.restore_backup().err());
    if let Some(violation) = &violation {
        let now = world.now;
        world.trace.line(now, || format!("! {violation}"));
        world.trace.note(now, || stories::broken(violation));
    }
    report(world, violation, undecided)
}

fn report(world: &mut SimulatedCluster, violation: Option<Violation>, undecided: u64) -> Report {
    let documented = match violation {
        Some(_) => world.unsafe_case(),
        None => world.mishaps.is_waiting.then_some(DocumentedCase::Waits),
    };
    let violation = violation.filter(|_| documented.is_none());
    let mut disk = DiskCounts::default();
    for machine in &world.machines {
        disk.add(&machine.disk.counts());
    }
    let finished = world.clients.acknowledged + world.clients.reads;
    let needed = world.plan.span.as_secs() / 10 * OPERATIONS_MIN_PER_TEN_SECONDS;
    Report {
        seed: world.plan.seed,
        nodes: world.plan.nodes,
        faults: world.plan.faults.iter().copied().collect(),
        trace_hash: world.trace.hash(),
        simulated: world.now.since(Time::default()),
        counts: world.counts,
        disk,
        acknowledged: world.clients.acknowledged,
        reads: world.clients.reads,
        unknown: world.clients.unknown,
        committed: world.checkers.committed().0,
        undecided,
        is_weak: violation.is_none() && (finished < needed || documented.is_some()),
        violation,
        documented,
        lines: world.trace.take_lines(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_world_without_an_end_is_a_violation_that_names_its_phase() {
        let mut world = SimulatedCluster::new(Plan::of(4, &RunOptions::default()), false);
        world.counts.events = u64::MAX / 2;
        let violation = run_world(&mut world).violation.expect("no world has so many events");
        assert!(violation.rule == "liveness" && violation.what.ends_with("phase: faulty"), "{violation}");
    }
}
