//! `cluster up` on this machine. In the foreground, this process starts the nodes itself and becomes their supervisor, so
//! the loop continues in another thread.

use raftctl_client::view::ClusterView;
use raftctl_cluster::drive::{Driver, Halt, Machines as _, Round};
use raftctl_cluster::failures::unusable;
use raftctl_cluster::keep_running::{self, KeepRunning};
use raftctl_cluster::lock::Lock;
use raftctl_cluster::lost::{self, LostNode};
use raftctl_cluster::plan::action::Action;
use raftctl_cluster::plan::{Goal, has_created};
use raftctl_cluster::present::NodesHere;
use raftctl_cluster::steps::Step;
use raftctl_cluster::supervisor;
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Exit, Failure};
use raftctl_kv::api::ProblemKind;
use raftctl_storage::layout::NodeFile;
use serde::Serialize;

use super::desired_state::Request;
use super::foreground::SideTask;
use super::present_state::StateSource;
use super::this_machine::{Scope, ThisMachine};
use super::{background, foreground};
use crate::Context;
use crate::local::clusters::{self, ProgressPrinter, lost_failure, wait_until_ready};
use crate::targets::selection::{self, LocalCluster, LocalNode};
use crate::terminal::output::object;
use crate::terminal::plan::Finding;
use crate::text::words::quoted;

/// Name of the operation in error messages.
pub(super) const CHANGE: &str = "the change";

/// `lock` is held until all actions are done. Otherwise, a second `cluster up` would start the same nodes.
pub(super) fn run(
    context: &Context,
    Request { cluster, arguments, .. }: &Request,
    mut machine: ThisMachine<'_>,
    mut driver: Driver,
    mut round: Round,
    lock: Option<Lock>,
) -> Result<Exit, Failure> {
    let actions = &mut round.plan.actions;
    let needs_processes = |action: &Action| !action.starts().is_empty() || matches!(action, Action::Await(_));
    let mut rest = actions.split_off(actions.iter().position(needs_processes).unwrap_or(actions.len()));
    let is_new = driver.run(&machine, round).map_err(|halt| machine.failure(halt, CHANGE))?.plan.steps.create;
    machine.request = None;

    let nodes = selection::nodes(cluster)?;
    let NodesHere { running, stopped, lost } = NodesHere::of(cluster, nodes.clone());
    lost::note_here(&cluster.directory, &nodes);
    ProgressPrinter::new(context).already_running(&running);
    let supervised = supervisor::find(&cluster.directory);
    let restart_nodes = arguments.restart_nodes || supervised.as_ref().is_some_and(supervisor::restarts_nodes);
    keep_running::note(&cluster.directory, KeepRunning { restart_nodes })
        .map_err(|error| unusable(&cluster.directory, &error))?;
    // With `--detach`, `wait_until_ready` reports lost nodes.
    let lost = if arguments.detach { None } else { lost_nodes_failure(cluster, lost, running.len() + stopped.len()) };
    if !arguments.detach && running.is_empty() && supervised.is_none() {
        lost.iter().for_each(|failure| context.printer.failure(failure));
        if !context.printer.is_table() {
            context
                .printer
                .item(UP_SCHEMA, &document(cluster, is_new, (&running, &stopped), None, machine.findings.all())?)?;
        }
        let starts: Vec<Action> = rest.extract_if(.., |action| matches!(action, Action::Start(_))).collect();
        let is_started =
            |node: &LocalNode| starts.iter().flat_map(Action::starts).any(|start| start.route.node == node.name);
        let needed: Vec<LocalNode> = stopped.into_iter().filter(is_started).collect();
        let side_task = (!rest.is_empty()).then(|| side_task(context, cluster, &machine, driver, rest));
        return foreground::run(context, cluster, &needed, arguments.restart_nodes, lock, side_task);
    }
    if arguments.restart_nodes {
        background::ensure(context, cluster)?;
    }
    machine.catch_interrupts()?;
    resume(context, cluster, &machine, driver, &rest)?;
    drop(lock);
    let ready =
        arguments.detach.then(|| wait_until_ready(context, cluster, &[], &|| machine.is_interrupted())).transpose()?;
    if machine.is_interrupted() {
        return Err(Failure::interrupted("the start"));
    }
    if let Some(view) = &ready {
        print_ready(context, cluster, &machine, view)?;
    }
    if !context.printer.is_table() {
        let leader = ready.and_then(|view| view.leader);
        context
            .printer
            .document(UP_SCHEMA, &document(cluster, is_new, (&running, &stopped), leader, machine.findings.all())?)?;
    }
    lost.map_or(Ok(Exit::Done), Err)
}

fn side_task(
    context: &Context,
    cluster: &LocalCluster,
    machine: &ThisMachine<'_>,
    driver: Driver,
    rest: Vec<Action>,
) -> SideTask {
    let (global, environment, cluster) = (context.global.clone(), context.environment.clone(), cluster.clone());
    let (desired, yes, purge) = (machine.desired(), machine.yes, machine.purge);
    Box::new(move |lock| {
        let context = Context::new(global, environment);
        selection::advise_about(&context, selection::About::Local(cluster.name.clone()));
        let mut machine = ThisMachine::new(&context, &cluster, Scope::Cluster(desired, StateSource::Quick));
        (machine.yes, machine.purge) = (yes, purge);
        if let Err(failure) = resume(&context, &cluster, &machine, driver, &rest) {
            context.printer.failure(&failure);
        }
        drop(lock);
    })
}

fn resume(
    context: &Context,
    cluster: &LocalCluster,
    machine: &ThisMachine<'_>,
    mut driver: Driver,
    rest: &[Action],
) -> Result<(), Failure> {
    let last = driver.resume(machine, rest).map_err(|halt| explained(cluster, machine, &driver, halt))?;
    if let Some(steps) = last.map(|round| round.plan.steps).filter(|steps| !steps.changes.is_empty()) {
        let verdict = match steps.differences.iter().all(|difference| difference.edited) {
            true => "matches the file",
            false => "the edits are applied; what was left unchanged still differs from the file",
        };
        context.printer.note(format_args!("{}: {verdict}", cluster.name));
    }
    Ok(())
}

/// Says what is left of the change, and how to continue.
fn explained(cluster: &LocalCluster, machine: &ThisMachine<'_>, driver: &Driver, halt: Halt<Failure>) -> Failure {
    let (action, error) = match &halt {
        Halt::Failed { action, error } => (Some(&**action), Some(&**error)),
        _ => (None, None),
    };
    let is_change = driver.done.contains(&Action::Observe) && action.is_some();
    let (is_start, is_needed) =
        (matches!(action, Some(Action::Start(_))), matches!(error, Some(WorkError::NodeNeeded { .. })));
    let mut failure = machine.failure(halt, CHANGE);
    let witness = if let Goal::File(goal) = &driver.goal { goal.description.spec.witness.as_ref() } else { None };
    if let Some(address) = witness.filter(|_| has_created(&driver.done) && !is_start) {
        // The same command would not help: with `--fresh` it deletes the cluster again, and with `--restore` it is refused.
        failure.what = format!("{} was created, but has no witness: {}", cluster.name, failure.what);
        let set = raftctl("config set").with(quoted(&format!("witness={address}")));
        return failure.fix(("fix the cause or choose another address, then: ", set));
    }
    if is_needed {
        // The advice of a rolling restart names an option that `cluster up` does not have.
        failure = failure.fix((raftctl("status"), " shows what is missing"));
    }
    if is_change { with_remaining_steps(machine, &driver.goal, failure) } else { failure }
}

fn with_remaining_steps(machine: &ThisMachine<'_>, goal: &Goal, failure: Failure) -> Failure {
    let remaining = match Driver::new(goal.clone()).look(machine).map(|round| round.plan.steps.changes) {
        Ok(steps) if steps.is_empty() => "none".to_owned(),
        Ok(steps) => steps.iter().map(Step::text).collect::<Vec<_>>().join("; "),
        Err(_) => "unknown".to_owned(),
    };
    let (remaining, advice) = (format!("remaining steps: {remaining}"), "run the same command again to continue");
    if failure.exit == Exit::Interrupted {
        return Failure::new(failure.code, format!("{CHANGE} was interrupted")).cause(remaining).fix(advice);
    }
    let cause = failure.cause.as_ref().map_or_else(|| remaining.clone(), |cause| format!("{cause}\n{remaining}"));
    let fix = failure.fix.clone().map_or_else(|| advice.into(), |fix| Advice::from((fix, "; then ", advice)));
    failure.cause(cause).fix(fix)
}

/// Prints what users of the started cluster need to know.
fn print_ready(
    context: &Context,
    cluster: &LocalCluster,
    machine: &ThisMachine<'_>,
    view: &ClusterView,
) -> Result<(), Failure> {
    // E0731: the user's program does not run. Otherwise, the user would notice that only with `raftctl call`.
    if let Some(problem) = view.problems.iter().find(|problem| problem.kind() == ProblemKind::ProgramDown) {
        machine.findings.add(context, Finding::warning("status", problem.message.clone()));
    }
    // E0621: a node cannot serve the etcd API. Another cluster may answer at its address.
    let unserved: Vec<_> =
        view.problems.iter().filter(|problem| problem.kind() == ProblemKind::EtcdUnavailable).collect();
    unserved.iter().for_each(|problem| {
        machine.findings.add(context, Finding::warning("status", format!("{}\n{}", problem.message, problem.fix)))
    });
    let without: Vec<&str> = unserved.iter().filter_map(|problem| problem.node.as_deref()).collect();
    let etcd = clusters::etcd_endpoints(cluster, &without)?;
    if !etcd.is_empty() {
        context.printer.note(format_args!("{}: etcd endpoints: {}", cluster.name, etcd.join(",")));
    }
    Ok(())
}

/// The error for lost nodes, including those without a directory. `others`: number of nodes that run or can start.
fn lost_nodes_failure(cluster: &LocalCluster, mut lost: Vec<LostNode>, others: usize) -> Option<Failure> {
    lost.extend(clusters::without_directory(cluster));
    (!lost.is_empty()).then(|| lost_failure(cluster, &lost, others > lost.len()))
}

const UP_SCHEMA: &str = "raftctl.cluster-up/v1";

/// The result for scripts. `was_created`: this command has created the cluster. `before`: the nodes that were running
/// before, and those that were stopped. `leader`: none if the command did not wait for one.
fn document(
    cluster: &LocalCluster,
    was_created: bool,
    before: (&[LocalNode], &[LocalNode]),
    leader: Option<String>,
    warnings: Vec<Finding>,
) -> Result<impl Serialize, Failure> {
    let node = |node: &LocalNode| {
        let file = NodeFile::read(&node.directory).ok();
        object! {
            name: node.name.clone(),
            address: file.as_ref().map(|file| file.advertise.clone()),
            // Address at which it serves programs written for etcd.
            etcd: file.as_ref().and_then(NodeFile::etcd_endpoint),
            outcome: match before {
                (running, _) if running.contains(node) => "running",
                (_, down) if down.contains(node) => "started",
                _ if !lost::separate(cluster, vec![node.clone()]).1.is_empty() => "lost",
                _ => "joined",
            },
        }
    };
    let nodes: Vec<_> = selection::nodes(cluster)?.iter().map(node).collect();
    let directory = cluster.directory.display().to_string();
    Ok(object! { cluster: cluster.name.clone(), directory, made: was_created, leader, nodes, warnings })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_lost_its_files_has_not_joined() {
        let folder = tempfile::tempdir().unwrap();
        let cluster = LocalCluster { name: "demo".to_owned(), directory: folder.path().to_path_buf() };
        std::fs::create_dir_all(folder.path().join("nodes/n1")).unwrap();
        std::fs::write(folder.path().join("nodes/n1/node.yaml"), "").unwrap();
        let document = serde_json::to_value(document(&cluster, false, (&[], &[]), None, Vec::new()).unwrap()).unwrap();
        assert_eq!(document["nodes"][0]["outcome"], "lost", "{document}");
    }
}
