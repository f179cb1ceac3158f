//! The status of a cluster, for every command that shows it or waits for it: the leader, the progress of all members,
//! and problems.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anstyle::{AnsiColor, Style};
use clap::ValueEnum;
pub use raftctl_admin::status::ANSWER_TIMEOUT;
use raftctl_admin::status::{ANSWER_TIMEOUT_WHILE_WAITING, State, is_comparing_archives};
use raftctl_admin::{Admin, LocalFacts, WitnessCheck};
use raftctl_backends::local::failures::{outdated_advice, replacement_advice, replacing_command};
use raftctl_client::Client;
use raftctl_client::restarts::rough;
use raftctl_client::view::{BackTo, BackupView, ClusterView, MemberView};
use raftctl_cluster::lost::{self, LostNode};
use raftctl_diagnostic::advice::{CommandLine, Wording, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{MemberFault, MemberKind};
use raftctl_raft::{ENTRY_VERSION_NEWEST, NodeId};
use raftctl_storage::layout::{self, NodeFile};

use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::connection::{admin, remote};
use crate::targets::disk_status;
use crate::targets::selection::{self, LocalCluster, LocalNode, Target};
use crate::terminal::advised;
use crate::terminal::output::{Cell, Table};
use crate::terminal::plan::Finding;
use crate::text::builds::Build;

mod self_checks;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum WaitFor {
    /// The cluster accepts writes: there is a leader with disk space, and a majority keeps up with it
    Writable,
    /// Writable, all members are connected and caught up, joining voters have been promoted, and there are no errors
    Healthy,
}

impl From<WaitFor> for State {
    fn from(wanted: WaitFor) -> State {
        match wanted {
            WaitFor::Writable => State::Writable,
            WaitFor::Healthy => State::Healthy,
        }
    }
}

impl WaitFor {
    pub fn is_met(self, view: &ClusterView) -> bool {
        State::from(self).is_met(view)
    }

    pub fn word(self) -> &'static str {
        State::from(self).word()
    }
}

pub fn state_not_reached(state: WaitFor, view: &ClusterView) -> Failure {
    State::from(state).not_reached(view)
}

/// Waits like `--wait` until a local cluster is in this state.
pub fn wait_for_state(context: &Context, cluster: &LocalCluster, state: WaitFor) -> Result<(), Failure> {
    ask_cluster(context, cluster, async |admin| admin.wait_for_state(state.into()).await)
}

/// Asks a local cluster repeatedly until `done` returns true or the time is over; returns the last report.
pub fn wait_for(
    context: &Context,
    cluster: &LocalCluster,
    timeout: Duration,
    done: impl Fn(&ClusterView) -> bool,
) -> Result<ClusterView, Failure> {
    let deadline = Instant::now() + timeout;
    // The first contact is repeated until the user's time limit, which may be much longer than this wait.
    let limit = context.global.timeout.map(|limit| limit.min(timeout));
    let context = context.with(GlobalArguments { timeout: limit, ..context.global.clone() });
    ask_cluster(&context, cluster, async |admin| Ok(admin.report_until(deadline, &done).await))
}

/// The warning for a cluster with a continuous backup that was started although another one has replaced it.
pub fn replacement_warning(context: &Context, cluster: &LocalCluster) -> Option<Finding> {
    const COMPARISON_TIMEOUT: Duration = Duration::from_secs(5);
    // A start does not depend on an answer, and `status` reports the same later.
    let report = wait_for(context, cluster, COMPARISON_TIMEOUT, |report| !is_comparing_archives(report)).ok()?;
    Some(Finding::warning("status", raftctl_admin::status::replacement_warning(&report)?))
}

/// Runs `ask` with an admin of a local cluster.
fn ask_cluster<T>(
    context: &Context,
    cluster: &LocalCluster,
    ask: impl AsyncFnOnce(&mut Admin<'_>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let global = context.global.for_cluster(&cluster.name, &context.environment);
    let context = context.detached(global);
    remote::block_on(admin::even_stopped(&context, ask))
}

/// Asks all members of the selected cluster once, for callers inside a runtime. It waits for silent members at most
/// `wait`, and never longer than `status` does.
pub async fn view_now(context: &Context, wait: Duration) -> Result<ClusterView, Failure> {
    admin::even_stopped(context, async |admin| Ok(admin.report(wait.min(ANSWER_TIMEOUT), WitnessCheck::NOW).await))
        .await
}

/// Asks all members of the selected cluster once, with an existing client.
pub async fn view_through(context: &Context, client: &mut Client) -> Result<ClusterView, Failure> {
    let target = selection::target(context)?;
    Ok(watch(context, None, false, &target, client).await)
}

/// Like `view_through`, but without data from disks. It waits for silent members at most `wait`.
pub async fn view_within(context: &Context, client: &mut Client, wait: Duration) -> Result<ClusterView, Failure> {
    Ok(admin::of_selected(context, client)?.report(wait, WitnessCheck::NOW_AND_THEN).await)
}

/// `Admin::watch`, with what the directories on this machine say about nodes that do not answer.
pub async fn watch(
    context: &Context,
    wanted: Option<WaitFor>,
    checks_health: bool,
    target: &Target,
    client: &mut Client,
) -> ClusterView {
    let mut admin = admin::of_cluster(context, target.cluster.clone(), client);
    let wanted = wanted.map(State::from);
    let mut report = if checks_health { admin.watch_for_check(wanted).await } else { admin.watch(wanted, false).await };
    let Some(cluster) = &target.cluster else { return report };
    advise_local_replacement(context, &mut report, cluster);
    if !report.any_reachable() {
        report = admin.report_with(with_disks(context, cluster), ANSWER_TIMEOUT_WHILE_WAITING, WitnessCheck::NOW).await;
        report.cluster.get_or_insert_with(|| cluster.name.clone());
    }

    if report.members.iter().any(|member| !member.reachable) {
        selection::readable_nodes(cluster).iter().for_each(|node| explain_failure(context, &mut report, cluster, node));
    }
    report
}

/// Says what keeps a node down, in place of the advice to start it.
fn explain_failure(context: &Context, report: &mut ClusterView, cluster: &LocalCluster, node: &LocalNode) {
    if !report.members.iter().any(|member| member.name == node.name && !member.reachable) {
        return;
    }
    if let Some(entry) = layout::FatalEntry::read(&node.directory) {
        report.problems.push(raftctl_node::fatal_entry_problem(&node.name, &entry));
    }
    // The start of the node reports a note that cannot be read.
    let (reason, advice) = if let Ok(Some(because)) = layout::outdated(&node.directory) {
        (format!("must not start again: {because}"), outdated_advice(node))
    } else if let Some(damaged) = lost::damaged(cluster, &node.name).filter(|_| report.writable) {
        let advice = ("replace it: ", replacement_advice(&LostNode::with_damaged_data(node)));
        (format!("cannot repair itself: {}", damaged.cause), advice.into())
    } else if let Some(need) = layout::MemoryNeed::read(&node.directory) {
        let advice = (format!("{}, then run: ", need.advice()), raftctl("cluster start").with(&node.name));
        (need.cause(), advice.into())
    } else {
        return;
    };
    let fix = context.printer.lines().wording().complete(advice);
    let silent = [Code::MemberSilent, Code::LearnerSilent];
    let own = report.problems.iter_mut().filter(|problem| problem.node.as_ref() == Some(&node.name));
    for problem in own.filter(|problem| silent.contains(&problem.code)) {
        problem.message = format!("{} is down, and {reason}", node.name);
        problem.fix.clone_from(&fix);
    }
}

/// Completes the advice of a node that asks for its replacement, because a local cluster may have no cluster file.
fn advise_local_replacement(context: &Context, report: &mut ClusterView, cluster: &LocalCluster) {
    let lost =
        report.members.iter().filter(|member| member.checks.as_ref().is_some_and(|checks| checks.needs_replacement));
    for member in lost {
        // While the state is in doubt, a damaged file does not ask for a replacement.
        let causes = [(Code::StateDamaged, "test the memory of its machine"), (Code::FileDamaged, "check its disk")];
        let found = causes.into_iter().find_map(|(code, first_step)| {
            let is_meant = |problem: &Problem| problem.code == code && problem.node.as_ref() == Some(&member.name);
            Some((report.problems.iter().position(is_meant)?, first_step))
        });
        if let Some(((position, first_step), command)) = found.zip(command_to_replace(cluster, &member.name)) {
            let fix = (first_step, ", then replace the node: ", command);
            report.problems[position].fix = context.printer.lines().wording().complete(fix.into());
        }
    }
}

fn command_to_replace(cluster: &LocalCluster, name: &str) -> Option<CommandLine> {
    let node = selection::readable_nodes(cluster).into_iter().find(|node| node.name == name)?;
    replacing_command(&LostNode::with_damaged_data(&node))
}

/// The local facts, with data from the disks of stopped nodes.
fn with_disks(context: &Context, cluster: &LocalCluster) -> LocalFacts {
    let mut local = admin::local_facts(Some(cluster), context.printer.lines().wording());
    local.evidence.problems = admin::conflicts(context, cluster);
    for node in selection::readable_nodes(cluster) {
        let Ok(file) = NodeFile::read(&node.directory) else { continue };
        if let Some(process) = local.processes.get_mut(&file.id).filter(|process| !process.running) {
            let (disk, voters) = disk_status::read(&node.directory, &file);
            process.disk = Some(disk);
            local.evidence.voters_on_disks.insert(file.id, voters);
        }
    }
    local
}

/// The members that are known not to answer, because their processes are down or paused.
pub fn silent(target: &Target) -> Vec<NodeId> {
    admin::local_facts(target.cluster.as_ref(), Wording::default()).silent()
}

/// The fields of `raftctl.status/v1`.
pub fn document(context: &Context, report: &ClusterView) -> ClusterView {
    let mut document = report.clone();
    for problem in &mut document.problems {
        problem.commands = Some(advised::commands(context.printer.lines(), &problem.fix));
    }
    document
}

/// Prints and flushes, because a failure to write the output matters more than the state of the cluster.
pub fn print(context: &Context, report: &ClusterView) -> Result<(), Failure> {
    let printer = &context.printer;
    let view = report;
    if !printer.is_table() {
        printer.document("raftctl.status/v1", &document(context, report))?;
        return printer.flush();
    }
    for line in summary(view, printer.is_verbose()) {
        printer.line(line)?;
    }
    printer.line("")?;
    // A young cluster has no snapshots. Their column is also the first to go if it would split the table.
    let has_snapshots = view.members.iter().any(|member| member.snapshot.is_some_and(|last| last > 0));
    let table = members(view, has_snapshots);
    printer.table(&if printer.is_verbose() || printer.fits(&table) { table } else { members(view, false) })?;
    print_problems(context, report)?;
    printer.flush()
}

/// A problem that only repeats a row of the table gets one line.
fn print_problems(context: &Context, report: &ClusterView) -> Result<(), Failure> {
    let printer = &context.printer;
    let repeats_row = |problem: &&Problem| {
        let is_row = |member: &MemberView| problem.message == format!("{} is {}", member.name, state(member));
        !printer.is_verbose() && report.members.iter().any(is_row)
    };
    let (in_table, others): (Vec<&Problem>, Vec<&Problem>) = report.problems.iter().partition(repeats_row);
    for problem in &others {
        printer.line("")?;
        printer.line_with(&format!("{} {}: ", problem.code, severity_word(problem.severity)), &problem.message)?;
        printer.line(format_args!("      try: {}", problem.fix))?;
    }
    // The usual advice for a cluster that takes no writes covers all of these nodes.
    let is_covered = report.judgement.fix.is_none() && others.iter().any(|problem| problem.code == Code::NotWritable);
    if in_table.is_empty() || is_covered {
        return Ok(());
    }
    printer.line("")?;
    in_table.iter().try_for_each(|problem| {
        printer.line(format_args!("{} {}; try: {}", problem.code, problem.message, problem.fix))
    })
}

/// Whether `node` has a problem of one of these kinds.
fn has_problem(view: &ClusterView, node: &str, kinds: &[Code]) -> bool {
    view.problems.iter().any(|problem| problem.node.as_deref() == Some(node) && kinds.contains(&problem.code))
}

/// Why voters do not count. Without `has_details`, it leaves out what the problems say.
fn missing_voters(report: &ClusterView, has_details: bool) -> Vec<String> {
    const NOT_COUNTING: [Code; 6] = [
        Code::MemberSilent,
        Code::MemberPaused,
        Code::MemberBehind,
        Code::LinksCut,
        Code::VoterLagging,
        Code::AddressUnreachable,
    ];
    let is_new = |node: &str, kinds: &[Code]| has_details || !has_problem(report, node, kinds);
    let judgement = &report.judgement;
    let voters = judgement.voters.iter().filter(|voter| !voter.standing.counts() && is_new(&voter.name, &NOT_COUNTING));
    let pairs = judgement
        .disconnected()
        .filter(|(one, other)| is_new(one, &[Code::LinksCut]) && is_new(other, &[Code::LinksCut]));
    // Each voter reports only its own links, and an election needs those between the followers.
    let is_unasked = |name: &&str| report.members.iter().any(|one| one.name == *name && !one.reachable);
    let counted = judgement.voters.iter().filter(|voter| voter.standing.counts()).map(|voter| voter.name.as_str());
    let unasked: Vec<&str> = counted.filter(is_unasked).collect();
    let unchecked = (unasked.len() > 1 && judgement.can_lose > Some(0))
        .then(|| format!("  the tolerance is unverified: {} may not reach each other", unasked.join(", ")));
    voters
        .map(|voter| format!("  not {}, which is {}", voter.name, voter.standing.phrase()))
        .chain(pairs.map(|(one, other)| format!("  {one} and {other} are not connected to each other")))
        .chain(unchecked)
        .collect()
}

/// `leader n1   term 2`
pub fn leader_and_term(report: &ClusterView) -> String {
    let term = report.term.map_or_else(|| "–".to_owned(), |term| term.to_string());
    format!("leader {}   term {term}", report.leader.as_deref().unwrap_or("none"))
}

/// `writable: yes   failure tolerance: 1`
pub fn availability(report: &ClusterView) -> String {
    let writes = match report.judgement.takes_writes {
        Some(true) => "yes",
        Some(false) => "no",
        None => "unknown",
    };
    let can_lose = report.judgement.can_lose.map_or_else(|| "unknown".to_owned(), |count| count.to_string());
    format!("writable: {writes}   failure tolerance: {can_lose}")
}

/// The summary in short lines, which fit a narrow terminal.
fn summary(report: &ClusterView, has_details: bool) -> Vec<String> {
    let (view, judgement) = (report, &report.judgement);
    let name = view.cluster.as_deref().unwrap_or("–");
    let lease = view.lease_ms.map_or_else(String::new, |lease_ms| format!("   lease reads: {lease_ms} ms"));
    let mut lines = vec![format!("cluster {name}   {}{lease}", leader_and_term(report)), availability(report)];
    if view.leader.is_some() {
        lines.push(format!("voters keeping up: {} of {}", view.voters_reachable, judgement.voters.len()));
        lines.extend(missing_voters(report, has_details));
    }
    if let [new, old] = judgement.voter_sets.as_slice() {
        let names = |set: &[NodeId]| {
            let voters = judgement.voters.iter().filter(|voter| set.contains(&voter.id));
            voters.map(|voter| voter.name.as_str()).collect::<Vec<_>>().join(" ")
        };
        lines.push("the voters are changing: a majority of both the old and the new ones is needed".to_owned());
        lines.extend([format!("  {}", names(old)), format!("  {}", names(new))]);
    }
    if let Some(witness) = &report.witness {
        let voters: Vec<String> = judgement.voters.iter().map(|voter| voter.name.clone()).collect();
        lines.push(format!("witness: {}", witness.sentence(&voters)));
    }
    let restarted = report.restarts.iter().flatten().filter(|one| one.count > 0);
    let restarted: Vec<String> = restarted.map(|one| format!("{} {}", one.node, one.count)).collect();
    if !restarted.is_empty() {
        lines.push(format!("restarts: {}", restarted.join(", ")));
    }
    if let Some(BackTo { revision, time, .. }) = &report.back_to {
        lines.push(format!("can go back to: {time}, revision {revision}"));
    }
    lines.extend(self_checks::lines(report, has_details));
    lines.extend(report.backup.iter().flat_map(backup_lines));
    let endpoints: Vec<&str> = report.members.iter().filter_map(|member| member.etcd.as_deref()).collect();
    if !endpoints.is_empty() {
        lines.push(format!("etcd endpoints: {}", endpoints.join(",")));
        let others = report.members.iter().filter(|member| member.reachable && member.etcd.is_none());
        let others: Vec<&str> = others.map(|member| member.name.as_str()).collect();
        if !others.is_empty() {
            lines.push(format!("etcd API: not reported by {}", others.join(" ")));
        }
        if report.etcd_auth {
            lines.push("etcd API: authentication is enabled; clients need a password or a certificate".to_owned());
        }
    }
    lines.extend(builds(report, Build::own(), has_details));
    lines.extend(held(report, Build::own()));
    lines
}

/// The line for members that offer an older entry version than their binary has, as during an open upgrade.
fn held(report: &ClusterView, own: Build<'_>) -> Option<String> {
    let members = report.members.iter().filter(|member| member.version.as_deref() == Some(own.version));
    let held = members.filter(|member| member.speaks.is_some_and(|speaks| speaks < ENTRY_VERSION_NEWEST));
    let names = held.map(|member| member.name.clone()).reduce(|all, one| format!("{all} {one}"))?;
    Some(format!("log format: held back on {names}, by an open upgrade or by --speaks"))
}

/// One line for each build, with the members that run it. Without `has_details`, there are none if all members that
/// answer are known to run the build of this command.
fn builds(report: &ClusterView, own: Build<'_>, has_details: bool) -> Vec<String> {
    let mut names: BTreeMap<Build<'_>, Vec<&str>> = BTreeMap::new();
    for member in &report.members {
        let Some(version) = &member.version else { continue };
        let build = Build { version, id: member.build.as_deref() };
        names.entry(build).or_default().push(&member.name);
    }
    if !has_details && names.keys().all(|build| build.is_known_to_be(own)) {
        return Vec::new();
    }
    names.entry(own).or_default().push("this command");
    names.iter().map(|(build, names)| format!("version {build}: {}", names.join(", "))).collect()
}

fn members(view: &ClusterView, has_snapshots: bool) -> Table {
    let (last, snapshot) = (["ADDRESS", ">PID"], [">SNAPSHOT"]);
    let mut headings = vec!["NODE", "STATE", "ROLE", ">TERM", ">DURABLE", ">COMMIT", ">APPLIED", ">LAG"];
    headings.extend(snapshot.iter().filter(|_| has_snapshots).chain(&last));
    let mut table = Table::new(&headings);
    for member in &view.members {
        let mut row = vec![
            Cell::from(member.name.as_str()),
            Cell::styled(state(member), state_style(member)),
            Cell::from(member.role.map_or("–", MemberKind::word)),
            Cell::known(member.term),
            Cell::known(member.durable),
            Cell::known(member.commit),
            Cell::known(member.applied),
            Cell::known(member.lag),
        ];
        if has_snapshots {
            row.push(Cell::known(snapshot_with_age(member, &view.time)));
        }
        row.extend([Cell::from(member.address.as_str()), Cell::known(member.pid)]);
        table.row(row);
    }
    table
}

/// `follower`, `follower (isolated)`, `paused`
fn state(member: &MemberView) -> String {
    match member.fault {
        Some(MemberFault::Paused) if !member.reachable => "paused".to_owned(),
        Some(fault) => format!("{} ({fault})", member.state),
        None => member.state.to_string(),
    }
}

/// `100000, 5m old`: the last entry of the newest snapshot, and its age in the largest unit that fits.
fn snapshot_with_age(member: &MemberView, now: &str) -> Option<String> {
    let last = member.snapshot.filter(|last| *last > 0)?;
    let time = |text: &str| text.parse::<jiff::Timestamp>().ok();
    let written = member.snapshot_time.as_deref().and_then(time);
    let Some((written, now)) = written.zip(time(now)) else { return Some(last.to_string()) };
    Some(format!("{last}, {} old", rough(now.duration_since(written).as_secs())))
}

fn state_style(member: &MemberView) -> Style {
    match member.state.word() {
        "leader" => AnsiColor::Green.on_default().bold(),
        _ if !member.reachable => AnsiColor::Red.on_default(),
        _ => Style::new(),
    }
}

fn severity_word(severity: Severity) -> &'static str {
    match severity {
        Severity::Info => "info",
        Severity::Warning => "warning",
        Severity::Error => "error",
    }
}

fn backup_lines(backup: &BackupView) -> Vec<String> {
    let Some((from, until)) = backup.from.as_ref().zip(backup.complete_until.as_ref()) else {
        return vec!["backup: unknown, because no leader has seen a complete archive in the last minute".to_owned()];
    };
    let verified = backup
        .verified
        .as_ref()
        .map_or_else(|| "not yet".to_owned(), |time| format!("{time}, by {}", BackupView::METHOD));
    let gaps = backup.gaps.iter().map(|(from, to)| format!("backup gap: {from} to {to}"));
    [format!("backup: can restore {from} to {until}"), format!("backup verified: {verified}")]
        .into_iter()
        .chain(gaps)
        .collect()
}
