//! `doctor` for a cluster on hosts: runs it on each host, and joins the reports.

use std::ffi::OsString;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::hosts::forward::{self, invocation};
use raftctl_cli_shared::hosts::visit::{fleet_to_read, warn_of_others};
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cli_shared::terminal::progress::with_spinner;
use raftctl_cli_shared::text::builds::Build;
use raftctl_cli_shared::text::words::counted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_hosts::fleet::{Fleet, Machine};
use raftctl_hosts::parallel::at_once;
use raftctl_hosts::protocol::Invocation;
use raftctl_kv::api::previous_release::silent_node;
use raftctl_witness::WitnessAddress;
use serde::{Deserialize, Serialize};

/// `raftctl.doctor/v1`. Each figure is that of the slowest host.
#[derive(Default, Serialize, Deserialize)]
struct Report {
    version: String,
    build: Option<String>,
    findings: Vec<Finding>,
    sync_median_ms: f64,
    sync_p99_ms: f64,
    round_trip_ms: Option<f64>,
    election_timeout_min_ms: u64,
}

#[derive(Serialize, Deserialize)]
struct Finding {
    /// The node on whose host it was found.
    #[serde(default)]
    node: String,
    check: String,
    state: String,
    found: String,
    fix: Option<String>,
}

impl Finding {
    /// A finding of this command, which gets its node later.
    fn new(check: &str, state: &str, found: impl Into<String>, fix: Option<String>) -> Finding {
        Finding { node: String::new(), check: check.to_owned(), state: state.to_owned(), found: found.into(), fix }
    }
}

pub(super) fn run(context: &Context, saved: &SavedContext, witness: Option<&WitnessAddress>) -> Result<Exit, Failure> {
    let fleet = fleet_to_read(context, saved)?;
    warn_of_others(context, &fleet);
    let reports =
        with_spinner(context, "checking the hosts", || at_once(fleet.machines(), |one| check(&fleet, one, witness)))?;
    let reports = fleet.machines().map(|one| &one.site.route).zip(reports);
    let own = Build::own();
    let mut all = Report { version: own.version.to_owned(), build: own.id.map(str::to_owned), ..Report::default() };
    for (place, report) in
        reports.chain(fleet.hosts.silent().map(|site| (&site.route, Err(fleet.failure(&site.route)))))
    {
        let report = report.unwrap_or_else(|failure| unchecked(context, failure));
        all.findings.extend(report.findings.into_iter().map(|finding| Finding { node: place.node.clone(), ..finding }));
        all.sync_median_ms = all.sync_median_ms.max(report.sync_median_ms);
        all.sync_p99_ms = all.sync_p99_ms.max(report.sync_p99_ms);
        all.round_trip_ms = all.round_trip_ms.into_iter().chain(report.round_trip_ms).reduce(f64::max);
        all.election_timeout_min_ms = all.election_timeout_min_ms.max(report.election_timeout_min_ms);
    }
    print(context, &all)?;
    let wrong: Vec<&Finding> = all.findings.iter().filter(|finding| finding.state == "wrong").collect();
    let Some(Finding { node, check, found, fix, .. }) = wrong.first() else { return Ok(Exit::Done) };
    let mut nodes: Vec<&str> = wrong.iter().map(|one| one.node.as_str()).collect();
    nodes.dedup();
    let what = match nodes.len() {
        1 => format!("the host of {node} needs attention"),
        _ => format!("the hosts of {} need attention", nodes.join(" ")),
    };
    Err(Failure::new(Code::MachineProblem, what)
        .cause(format!("{} of {} checks failed: {node}: {check}: {found}", wrong.len(), all.findings.len()))
        .fix(fix.clone().unwrap_or_else(|| "correct that on the host, and run this command again".to_owned())))
}

fn check(fleet: &Fleet, machine: &Machine, witness: Option<&WitnessAddress>) -> Result<Report, Failure> {
    let words = ["doctor".into(), "--data-dir".into(), OsString::from(&machine.record()?.data_dir)];
    let words = words.into_iter().chain(witness.map(|address| format!("--witness={address}").into()));
    let (command, mut json) =
        (Invocation { output: Some("json".to_owned()), ..invocation(machine, words)? }, Vec::new());
    forward::read(machine, command, &[Exit::Condition.code()], |bytes| {
        json.extend(bytes);
        Ok(())
    })?;
    let mut report: Report = serde_json::from_slice(&json).map_err(|error| {
        Failure::new(Code::HostUnsuitable, format!("{} sent no report", machine.session.name)).because(&error)
    })?;
    // These compare the nodes with the agent on the host, which is not the user's command.
    report.findings.retain(|finding| finding.check != "version");
    // Seen from the whole cluster, a node that another one cannot reach is a fault, and not an open question.
    // One that is stopped is a fault of its own host.
    let is_stopped = |name: &str| fleet.hosts.site(name).is_ok_and(|one| one.node().is_some() && !one.is_running());
    let is_cut_off = |name: &str| name != machine.site.route.node && !is_stopped(name);
    for silent in
        report.findings.iter_mut().filter(|one| one.check == "nodes" && silent_node(&one.found).is_some_and(is_cut_off))
    {
        "wrong".clone_into(&mut silent.state);
    }
    if !machine.site.is_running() && fleet.hosts.is_any_running() {
        let (node, cluster) = (&machine.site.route.node, &fleet.hosts.cluster);
        let fix = format!("`raftctl cluster start {node} --cluster {cluster}` from here starts it, or says why not");
        report.findings.push(Finding::new("service", "wrong", "its node does not run", Some(fix)));
    }
    let release = &machine.record()?.release;
    let open = release.former.as_ref().map(|former| format!(", in an open upgrade from {former}")).unwrap_or_default();
    report.findings.push(Finding::new("version", "good", format!("its service has {}{open}", release.binary), None));
    if machine.state.is_saved && machine.state.node.as_ref().is_some_and(|node| !node.is_installed) {
        let found = "it is disabled, or its command or binary was changed, so the next start may fail or raise the entry version";
        let fix = "`raftctl cluster up FILE` from here repairs it, or says how".to_owned();
        report.findings.push(Finding::new("service", "wrong", found, Some(fix)));
    }
    Ok(report)
}

fn unchecked(context: &Context, Failure { what, cause, fix, .. }: Failure) -> Report {
    let found = cause.map_or_else(|| what.clone(), |cause| format!("{what}: {cause}"));
    let fix = if found.contains("No space left") { Some("free up space on that host".into()) } else { fix };
    let fix = fix.map(|fix| context.printer.worded(fix));
    Report { findings: vec![Finding::new("host", "wrong", found, fix)], ..Report::default() }
}

fn print(context: &Context, report: &Report) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        return printer.document("raftctl.doctor/v1", report).and_then(|()| printer.flush());
    }
    let mut table = Table::new(&["NODE", "CHECK", "STATE", "FOUND"]);
    for row in rows(&report.findings, printer.is_verbose()) {
        table.row(row.map(Cell::from));
    }
    printer.table(&table)?;
    for Finding { node, check, found, fix, .. } in &report.findings {
        fix.iter()
            .try_for_each(|fix| printer.line(format_args!("\n{node}: {check}: {found}\n  try, on its host: {fix}")))?;
    }
    printer.flush()
}

/// The rows of the table. Unless `shows_all` is set, the checks that a host has passed share one row, so that a problem
/// stands out.
fn rows(findings: &[Finding], shows_all: bool) -> Vec<[String; 4]> {
    let mut rows = Vec::new();
    for of_host in findings.chunk_by(|finding, next| finding.node == next.node) {
        let (listed, passed): (Vec<_>, Vec<_>) =
            of_host.iter().partition(|finding| shows_all || finding.state != "good");
        if let Some(first) = passed.first() {
            rows.push([first.node.as_str(), &counted(passed.len(), "check"), "ok", "-v lists them"].map(str::to_owned));
        }
        for Finding { node, check, state, found, .. } in listed {
            let word = match state.as_str() {
                "good" => "ok",
                "wrong" => "failed",
                other => other,
            };
            rows.push([node.as_str(), check, word, found].map(str::to_owned));
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passed_checks_share_a_row_and_all_others_are_listed() {
        let findings = [("n1", "good"), ("n1", "unknown"), ("n1", "good"), ("n2", "wrong")]
            .map(|(node, state)| Finding { node: node.to_owned(), ..Finding::new("disk", state, "", None) });
        let shown: Vec<String> = rows(&findings, false).iter().map(|row| row[..3].join(" ")).collect();
        assert_eq!(shown, ["n1 2 checks ok", "n1 disk unknown", "n2 disk failed"]);
        assert_eq!(rows(&findings, true).len(), findings.len());
    }
}
