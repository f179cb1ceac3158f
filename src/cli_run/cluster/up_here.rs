//! `cluster up` on this machine. Without `--detach`, the loop runs in a thread of its own, so that the main thread can
//! become the supervisor of the nodes.

use std::sync::mpsc::{self, Sender};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::local::clusters::findings::Findings;
use raftctl_cli_shared::local::clusters::{self, wait_until_ready};
use raftctl_cli_shared::targets::selection::LocalCluster;
use raftctl_cli_shared::terminal::plan::Finding;
use raftctl_client::view::ClusterView;
use raftctl_cluster::drive::{Driver, Halt, Round};
use raftctl_cluster::lock::Lock;
use raftctl_cluster::plan::action::{Action, Condition, SiteAction};
use raftctl_cluster::plan::{Goal, has_created};
use raftctl_cluster::quoting::quoted;
use raftctl_cluster::steps::Step;
use raftctl_cluster::work_error::WorkError;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};

use super::foreground;
use super::request::Request;
use super::supervision::{Message, Supervision, UP_SCHEMA};
use super::this_machine::ThisMachine;

/// Name of the operation in error messages.
pub(super) const CHANGE: &str = "the change";

/// `lock` is held until all actions are done. Otherwise, a second `cluster up` would start the same nodes.
pub(super) fn run(
    context: &Context,
    request: Request,
    driver: Driver,
    round: Round,
    lock: Option<Lock>,
) -> Result<Exit, Failure> {
    if request.arguments.detach {
        return apply(context, &request, driver, round, lock, None);
    }
    let cluster = request.cluster.clone();
    let restart_nodes = request.arguments.restart_nodes;
    let (main_thread, messages) = mpsc::channel();
    let own_context = context.with(context.global.clone());
    let thread = threads::start(move || {
        let result = apply(&own_context, &request, driver, round, lock, Some(&main_thread));
        let result = result.and_then(|exit| own_context.printer.flush().map(|()| exit));
        // An error means that the process is ending.
        let _ = main_thread.send(Message::Finished(result));
    })?;
    match messages.recv() {
        Ok(Message::Finished(result)) => result,
        Ok(Message::Start(nodes, started)) => foreground::run(context, &cluster, &nodes, restart_nodes, &|| {
            // A user who reads that the nodes run may change the cluster at once. So unless the loop has more to do, it
            // releases the lock first.
            let _ = started.send(()).map(|()| messages.recv());
        }),
        Ok(Message::Waiting) | Err(_) => std::panic::resume_unwind(thread.join().expect_err("it has sent no result")),
    }
}

fn apply(
    context: &Context,
    request: &Request,
    mut driver: Driver,
    round: Round,
    lock: Option<Lock>,
    main_thread: Option<&Sender<Message>>,
) -> Result<Exit, Failure> {
    let cluster = &request.cluster;
    let supervision = Supervision::new(context, request, has_created(&round.plan.actions), main_thread);
    let machine = ThisMachine::of_request(context, request).under(&supervision, &round);
    match driver.run(&machine.backend(), round).map_err(|halt| explained(cluster, &machine, &driver, halt)) {
        Ok(last) if driver.done.contains(&Action::Observe) => print_verdict(context, cluster, &last, &machine.findings),
        Ok(_) => {}
        // The nodes keep running.
        Err(failure) if supervision.is_in_foreground() => context.printer.failure(&failure),
        Err(failure) if has_created(&driver.done) => return Err(request.after_creation(failure)),
        Err(failure) => return Err(failure),
    }
    let choice = supervision.choose()?;
    drop(lock);
    if choice.is_foreground() {
        return supervision.start_in_foreground(&[], &machine.findings).unwrap_or(Ok(())).map(|()| Exit::Done);
    }
    let is_interrupted = || supervision.is_interrupted();
    let ready = request.arguments.detach.then(|| wait_until_ready(context, cluster, &[], &is_interrupted));
    let ready = ready.transpose().map_err(|failure| request.after_creation(failure))?;
    if is_interrupted() {
        return Err(request.after_creation(Failure::interrupted("the start")));
    }
    if let Some(view) = &ready {
        if !has_created(&driver.done) {
            clusters::replacement_warning(context, cluster)
                .into_iter()
                .for_each(|one| machine.findings.add(context, one));
        }
        print_ready(context, cluster, &machine, view)?;
    }
    if !context.printer.is_table() {
        let leader = ready.and_then(|view| view.leader);
        context.printer.document(UP_SCHEMA, &supervision.document(choice, leader, &machine.findings)?)?;
    }
    supervision.lost_nodes()?.map_or(Ok(Exit::Done), Err)
}

/// Says whether the changes of a running cluster have removed all differences.
fn print_verdict(context: &Context, cluster: &LocalCluster, last: &Round, findings: &Findings) {
    let steps = &last.plan.steps;
    if steps.changes.is_empty() {
        return;
    }
    let verdict = if findings.has_unconfirmed() {
        "the changes are committed, but not all members have confirmed them"
    } else if steps.differences.iter().all(|difference| difference.edited) {
        "all changes are applied"
    } else {
        "the edits are applied; what was left unchanged still differs from the file"
    };
    context.printer.note(format_args!("{}: {verdict}", cluster.name));
}

/// Says what is left of the change, and how to continue.
fn explained(cluster: &LocalCluster, machine: &ThisMachine<'_>, driver: &Driver, halt: Halt) -> Failure {
    let (action, error) = match &halt {
        Halt::Failed { action, error } => (Some(&**action), Some(&**error)),
        _ => (None, None),
    };
    let is_change = driver.done.contains(&Action::Await(Condition::Writable)) && action.is_some();
    let (is_start, is_needed) = (
        matches!(action, Some(Action::Site(SiteAction::Start(_)))),
        matches!(error, Some(WorkError::NodeNeeded { .. })),
    );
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
    let remaining = match Driver::new(goal.clone()).look(&machine.backend()).map(|round| round.plan.steps.changes) {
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
    if let Some(problem) = view.problems.iter().find(|problem| problem.code == Code::ProgramDown) {
        machine.findings.add(context, Finding::warning("status", problem.message.clone()));
    }
    // E0621: a node cannot serve the etcd API. Another cluster may answer at its address.
    let unserved: Vec<_> = view.problems.iter().filter(|problem| problem.code == Code::EtcdUnavailable).collect();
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
