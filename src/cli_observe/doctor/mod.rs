//! `raftctl doctor`: checks whether this machine is suitable for nodes, and suggests fixes.
//!
//! `machine` measures disk, network, clock and limits, `cluster` looks at the nodes of the selected cluster, and
//! `witness` tests the store of a witness. This module turns the findings into a table and recommends an election
//! timeout. It changes nothing. For problems of the cluster itself, there is `explain`.

use std::path::PathBuf;
use std::time::Duration;

use anstyle::{AnsiColor, Style};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cluster::spec::duration_text;
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::codec::settings::Settings;
use raftctl_witness::WitnessAddress;
use rustix::fs::Access;
use serde::Serialize;

mod cluster;
mod hosts;
mod machine;
mod witness;

/// Check that this machine can run nodes: disk, network, clock, limits
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl doctor
  # on a server, with your own hosts and paths:
  raftctl doctor --data-dir /srv/raft            check the disk of this directory
  raftctl doctor --endpoint n2.example:7101 --identity ./ops
  raftctl doctor --witness /mnt/share/raft       can two nodes use this store as a witness?

Writes a small temporary file to measure sync latency. For a cluster on hosts, it checks each host. Exits with 5 if a
check fails.")]
pub struct Args {
    /// Directory whose disk to check [default: that of this machine's nodes]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: Option<PathBuf>,
    /// Test this witness store: a directory, or an address that begins with s3://, etcd:// or etcds:// [default: the
    /// cluster's witness, if the cluster is on this machine]
    #[arg(long, value_name = "ADDRESS", value_hint = clap::ValueHint::AnyPath)]
    pub witness: Option<WitnessAddress>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum State {
    Good,
    /// The check was not possible, which is no fault by itself.
    Unknown,
    Wrong,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Finding {
    check: &'static str,
    state: State,
    found: String,
    /// How to fix it; none for good findings.
    fix: Option<Advice>,
}

impl Finding {
    fn good(check: &'static str, found: impl Into<String>) -> Finding {
        Finding { check, state: State::Good, found: found.into(), fix: None }
    }

    fn unknown(check: &'static str, found: impl Into<String>, fix: impl Into<Advice>) -> Finding {
        Finding { check, state: State::Unknown, found: found.into(), fix: Some(fix.into()) }
    }

    fn wrong(check: &'static str, found: impl Into<String>, fix: impl Into<Advice>) -> Finding {
        Finding { check, state: State::Wrong, found: found.into(), fix: Some(fix.into()) }
    }
}

#[derive(Serialize)]
struct Report {
    version: &'static str,
    build: Option<&'static str>,
    findings: Vec<Finding>,
    sync_median_ms: f64,
    sync_p99_ms: f64,
    /// Round trip to the slowest node that answers.
    round_trip_ms: Option<f64>,
    /// Lowest recommended `raft.election_timeout` for these times.
    election_timeout_min_ms: u64,
}

/// The directory of a node that is not in the state directory, as on a server or in a container.
fn linked_node(context: &Context) -> Option<PathBuf> {
    // The check of the cluster reports why none is selected.
    let cluster = selection::target(context).ok()?.cluster?;
    let linked = selection::readable_nodes(&cluster).into_iter().filter(|node| node.directory.is_symlink());
    linked
        .filter_map(|node| node.directory.canonicalize().ok())
        .find(|path| rustix::fs::access(path, Access::WRITE_OK).is_ok())
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if arguments.data_dir.is_none()
        && let Some(saved) = selection::on_hosts(context)?
    {
        return hosts::run(context, &saved, arguments.witness.as_ref());
    }
    let data_dir = arguments.data_dir.clone().or_else(|| linked_node(context));
    let sync = machine::measure_disk(context, data_dir.as_deref())?;
    let cluster = cluster::check(context)?;
    let least = election_timeout_min(sync.p99, cluster.round_trip.unwrap_or_default());
    let mut findings = vec![machine::disk(&sync), machine::disk_space(&sync)];
    findings.extend(machine::inodes(&sync));
    findings.push(judge_timeout(least, cluster.election_timeout));
    findings.extend(machine::findings(&cluster.addresses));
    findings.extend(cluster.findings);
    let election_timeout = cluster.election_timeout.unwrap_or(Settings::default().election_timeout);
    // A cluster with a newer program may have an address that this one does not know.
    let known = cluster.witness.and_then(|address| address.parse().ok());
    // The test would create its directory where a share is not mounted, and succeed there.
    let known =
        known.filter(|_| !findings.iter().any(|one| one.check == witness::WITNESS && one.state == State::Wrong));
    findings.extend(
        arguments.witness.clone().or(known).map(|address| witness::check(&address, election_timeout)).transpose()?,
    );
    for finding in &mut findings {
        finding.fix = finding.fix.take().map(|fix| context.printer.lines().wording().complete(fix));
    }
    let report = Report {
        version: env!("CARGO_PKG_VERSION"),
        build: raftctl_cli_shared::text::builds::Build::own().id,
        sync_median_ms: milliseconds(sync.median),
        sync_p99_ms: milliseconds(sync.p99),
        round_trip_ms: cluster.round_trip.map(milliseconds),
        election_timeout_min_ms: u64::try_from(least.as_millis()).unwrap_or(u64::MAX),
        findings,
    };
    print(context, &report)?;
    let wrong: Vec<&Finding> = report.findings.iter().filter(|finding| finding.state == State::Wrong).collect();
    let Some(first) = wrong.first() else { return Ok(Exit::Done) };
    Err(Failure::new(Code::MachineProblem, "this machine needs attention")
        .cause(format!("{} of {} checks failed: {}: {}", wrong.len(), report.findings.len(), first.check, first.found))
        .fix(first.fix.clone().unwrap_or_default()))
}

/// The lowest recommended election timeout. An election takes a round trip with a sync at both ends, and should be an
/// order of magnitude shorter than the timeout (§5.6). The result is rounded to steps that a user would choose.
fn election_timeout_min(sync: Duration, round_trip: Duration) -> Duration {
    const ELECTIONS_PER_TIMEOUT: u32 = 10;
    const STEP_MS: u64 = 100;
    let elections = (round_trip + sync * 2) * ELECTIONS_PER_TIMEOUT;
    let steps = u64::try_from(elections.as_millis()).unwrap_or(u64::MAX).div_ceil(STEP_MS).max(1);
    Duration::from_millis(steps.saturating_mul(STEP_MS))
}

/// `in_force` is the timeout of the selected cluster; without a cluster, the default for a new one is judged.
fn judge_timeout(least: Duration, in_force: Option<Duration>) -> Finding {
    let (timeout, whose) = match in_force {
        Some(timeout) => (timeout, "the cluster has"),
        None => (Settings::default().election_timeout, "the default is"),
    };
    let text = duration_text(least);
    let found = format!(
        "{text} or more is recommended, ten times a round trip with two syncs; {whose} {}",
        duration_text(timeout)
    );
    if least <= timeout {
        return Finding::good("election timeout", found);
    }
    let fix = format!("use a faster disk, or set `election_timeout: {text}` under `raft:` in the cluster file");
    Finding::wrong("election timeout", found, fix)
}

fn milliseconds(span: Duration) -> f64 {
    const MICROS_PER_MS: f64 = 1_000.0;
    // Rounds to microseconds: further digits are noise.
    (span.as_secs_f64() * MICROS_PER_MS * MICROS_PER_MS).round() / MICROS_PER_MS
}

fn print(context: &Context, report: &Report) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        printer.document("raftctl.doctor/v1", report)?;
        return printer.flush();
    }
    let mut table = Table::new(&["CHECK", "STATE", "FOUND"]);
    for finding in &report.findings {
        let (word, style) = match finding.state {
            State::Good => ("ok", AnsiColor::Green.on_default()),
            State::Unknown => ("unknown", Style::new()),
            State::Wrong => ("failed", AnsiColor::Red.on_default().bold()),
        };
        table.row([Cell::from(finding.check), Cell::styled(word, style), Cell::from(finding.found.as_str())]);
    }
    printer.table(&table)?;
    for finding in &report.findings {
        if let Some(fix) = &finding.fix {
            printer.line(format_args!("\n{}: {}\n  try: {fix}", finding.check, finding.found))?;
        }
    }
    printer.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recommended_timeout_is_ten_elections_long_and_is_compared_with_the_present_one() {
        let of = |sync_ms: u64, trip_ms: u64| {
            election_timeout_min(Duration::from_millis(sync_ms), Duration::from_millis(trip_ms)).as_millis()
        };
        assert_eq!([of(0, 0), of(1, 1), of(5, 0), of(20, 30), of(20, 31)], [100, 100, 100, 700, 800]);
        let least = Duration::from_millis(700);
        assert_eq!(judge_timeout(least, Some(Duration::from_secs(1))).state, State::Good);
        assert_eq!(judge_timeout(least, Some(least)).state, State::Good);
        let slow = judge_timeout(least, None);
        assert_eq!(slow.state, State::Wrong);
        assert!(slow.fix.unwrap().to_string().contains("election_timeout: 700ms"));
    }
}
