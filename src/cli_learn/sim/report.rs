//! The output for a simulated run: one row or object per run, and for a failure the command that repeats it.

use raftctl_cli_shared::terminal::values::millis;
use raftctl_simulator::sim::Report;
use serde::Serialize;

/// One run in the JSON output.
#[derive(Clone, Debug, Serialize)]
pub struct RunView {
    pub seed: u64,
    /// Hash of the events. It is the same for every run of this seed with these options by this version.
    pub trace_hash: String,
    /// `passed`, `weak` (too few events to prove much), or `failed`.
    pub verdict: &'static str,
    pub nodes: u64,
    pub faults: Vec<&'static str>,
    pub simulated_ms: u64,
    pub events: u64,
    pub messages: u64,
    pub crashes: u64,
    pub elections: u64,
    pub committed: u64,
    pub acknowledged_writes: u64,
    pub reads: u64,
    pub unknown_writes: u64,
    pub violation: Option<ViolationView>,
    /// The case of `docs/reference/witness.md` that has ended the run early. Its verdict is then `weak`.
    pub documented_case: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
pub struct ViolationView {
    pub rule: String,
    pub what: String,
}

impl RunView {
    pub fn of(report: &Report) -> RunView {
        RunView {
            seed: report.seed,
            trace_hash: format!("{:016x}", report.trace_hash),
            verdict: verdict(report),
            nodes: report.nodes,
            faults: report.faults.iter().map(|fault| fault.word()).collect(),
            simulated_ms: millis(report.simulated),
            events: report.counts.events,
            messages: report.counts.messages,
            crashes: report.counts.crashes,
            elections: report.counts.elections_won,
            committed: report.committed,
            acknowledged_writes: report.acknowledged,
            reads: report.reads,
            unknown_writes: report.unknown,
            violation: report
                .violation
                .as_ref()
                .map(|violation| ViolationView { rule: violation.rule.to_owned(), what: violation.what.clone() }),
            documented_case: report.documented.map(|case| case.to_string()),
        }
    }
}

pub fn verdict(report: &Report) -> &'static str {
    match (&report.violation, report.is_weak) {
        (Some(_), _) => "failed",
        (None, true) => "weak",
        (None, false) => "passed",
    }
}
