//! Prints differences and steps, for users and for scripts.

use std::path::Path;

use serde::Serialize;

use super::create::describe_backup;
use super::desired_state::Request;
use crate::Context;
use crate::api::advice::raftctl;
use crate::base::failure::{Exit, Failure};
use crate::cluster::differences::{Cost, Difference};
use crate::cluster::present::PresentState;
use crate::cluster::spec::{NodeSpec, Spec, WITNESS};
use crate::cluster::steps::{Description, Stage, Step, Steps};
use crate::connection::{remote, status_report};
use crate::local::clusters::{ProgressPrinter, config_on_disks, context_of, deletion, nodes_here};
use crate::targets::selection::LocalCluster;
use crate::terminal::output::{Cell, Table, object};
use crate::terminal::plan::{self, Plan, Refusal};
use crate::text::setting::settings_of;
use crate::text::words::quoted_path;

/// Prints the differences as notes, before anything is changed. For a start without a file, prints a note if an earlier
/// change is incomplete.
pub(super) fn print_differences(context: &Context, request: &Request, present: &PresentState, steps: &Steps) {
    steps.differences.iter().for_each(|one| context.printer.note(line(one)));
    if let Some(description) = request.desired.description().filter(|_| !steps.create) {
        warn_of_other_witness(context, &request.cluster, &description.spec, present);
    }
    if request.desired.description().is_none() && !present.unfinished.is_empty() {
        let file = present.record.as_ref().and_then(|record| record.file.as_ref());
        let file = file.map_or_else(|| "FILE".to_owned(), |file| quoted_path(file));
        let line = raftctl("cluster up").with(file).with(format_args!("--cluster {}", request.cluster.name));
        context.printer.next_step((
            "an earlier change of the cluster is incomplete; continue with: ",
            line,
            ", and the same --set options as before",
        ));
    }
}

/// Only a leader reports the settings in force, but a pair that has lost its witness must not start without a word.
fn warn_of_other_witness(context: &Context, cluster: &LocalCluster, spec: &Spec, present: &PresentState) {
    let is_unedited = |wanted: &&String| present.earlier_files().all(|file| file.get(WITNESS.key) == Some(*wanted));
    let Some(wanted) = spec.witness.as_ref().filter(is_unedited).filter(|_| present.settings.is_empty()) else {
        return;
    };
    let Some(config) = config_on_disks(&nodes_here(cluster).unwrap_or_default()) else { return };
    if config.witness() != Some(wanted) {
        let set = raftctl("config set").with(quoted_path(Path::new(&format!("witness={wanted}"))));
        let has = config.witness().unwrap_or("off");
        let says = format!("witness: {has} in the cluster, {wanted} in the file; left unchanged; to change it: ");
        context.printer.next_step((says, set));
    }
}

/// `http: 127.0.0.1:0 → off (restarts n1 n2 n3; set by $HTTP)`
pub(super) fn line(one: &Difference) -> String {
    let Difference { key, was, is, edited, cost, nodes, variables } = one;
    let text = |value: &Option<String>| value.as_deref().unwrap_or("nothing").to_owned();
    let (was, is, who) = (text(was), text(is), nodes.join(" "));
    if !edited {
        let of = if nodes.is_empty() || key.starts_with("nodes") { String::new() } else { format!(" for {who}") };
        return format!(
            "{key}: {was} in the cluster{of}, {is} in the file; left unchanged, because the file was not edited here"
        );
    }
    let cost = match cost {
        Cost::Nothing => "no restart".to_owned(),
        Cost::Members => "changes the members".to_owned(),
        Cost::Restart => format!("restarts {who}"),
    };
    let variables = match variables.as_slice() {
        [] => String::new(),
        names => format!("; set by ${}", names.join(" $")),
    };
    format!("{key}: {was} → {is} ({cost}{variables})")
}

/// The description of a change that `cluster diff` and `cluster up --dry-run` print.
#[derive(Serialize)]
struct Shown<'a> {
    differences: &'a [Difference],
    /// The voters now, and during or after each step.
    changes: Vec<Stage>,
    /// Questions that the user or `--yes` has to confirm.
    asks: Vec<String>,
}

impl Shown<'_> {
    fn of<'a>(context: &Context, cluster: &LocalCluster, steps: &'a Steps, purge: bool) -> Shown<'a> {
        let changes = steps.stages(&lagging_voters(&context_of(context, cluster)));
        Shown { differences: &steps.differences, changes, asks: steps.questions(purge) }
    }
}

/// The voters that do not keep up, as in `status`. Empty for a stopped cluster, whose voters will run before it is
/// changed.
fn lagging_voters(context: &Context) -> Vec<String> {
    let Ok(report) = remote::block_on(status_report::view_now(context, remote::REQUEST_TIMEOUT)) else {
        return Vec::new();
    };
    let lagging = report.judgement.voters.iter().filter(|voter| report.any_reachable() && !voter.standing.counts());
    lagging.map(|voter| voter.name.clone()).collect()
}

/// Prints the output of `cluster diff`. The exit code is 5 if there is a difference. `services`: the steps that only
/// change the services on hosts.
pub(super) fn show_diff(
    context: &Context,
    cluster: &LocalCluster,
    file: Option<&Path>,
    (steps, services): (&Steps, &[String]),
    refused: Option<&Failure>,
) -> Result<Exit, Failure> {
    let refused = refused.map(refusal);
    let exit = if steps.differences.is_empty() && services.is_empty() { Exit::Done } else { Exit::Condition };
    let shown = Shown::of(context, cluster, steps, false);
    let name = &cluster.name;
    if !context.printer.is_table() {
        let diff = object! {
            cluster: name,
            file: file.map(|file| file.display().to_string()),
            #[serde(flatten)]
            shown,
            services,
            // Why the change would be refused.
            refused: refused.as_ref(),
        };
        context.printer.document("raftctl.cluster-diff/v1", &diff)?;
        return Ok(exit);
    }
    services.iter().try_for_each(|step| context.printer.line(format_args!("`cluster up` would {step}")))?;
    if steps.differences.is_empty() {
        let other = if services.is_empty() { "" } else { " other" };
        context.printer.line(format_args!("{name}: no{other} differences"))?;
        return Ok(exit);
    }
    print(context, &shown)?;
    print_refusal(context, refused.as_ref())?;
    Ok(exit)
}

/// Prints the output of `cluster up --dry-run`. The exit code is 5 if the steps would be refused.
pub(super) fn show_steps(
    context: &Context,
    request: &Request,
    (present, steps): (&PresentState, &Steps),
    refused: Option<&Failure>,
) -> Result<Exit, Failure> {
    let (cluster, running) = (&request.cluster, &present.here.running);
    let mut plan = Plan { cluster: cluster.name.clone(), refused: refused.map(refusal), ..Plan::default() };
    let start = steps.start.iter().map(|name| format!("start {name}"));
    match request.desired.description() {
        None => {
            print_differences(context, request, present, steps);
            ProgressPrinter::new(context).already_running(running);
            plan.steps = start.collect();
            plan::show(context, &plan)
        }
        Some(Description { spec, .. }) if steps.create => {
            let delete = steps.delete.then(|| deletion(cluster));
            let restore = request.backup.iter().map(|backup| format!("restore {}", describe_backup(backup)));
            plan.steps = delete.into_iter().chain(creation(cluster, spec)).chain(restore).chain(start).collect();
            plan.settings = settings_of(spec);
            plan::show(context, &plan)
        }
        Some(_) => {
            let new_path = steps.new_path.iter().map(|_| "save the new path of the file".to_owned());
            let running = running.iter().map(|node| format!("leave {} running", node.name));
            plan.steps = new_path.chain(running).chain(start).collect();
            show_change(context, cluster, plan, steps, request.arguments.purge)
        }
    }
}

/// One line for each part of a new cluster.
fn creation(cluster: &LocalCluster, spec: &Spec) -> impl Iterator<Item = String> {
    let directory = format!("create {}", cluster.directory.display());
    let authority = format!("create a certificate authority for {}", cluster.name);
    let node = |node: &NodeSpec| {
        let listen = node.own.listen.map_or_else(|| "a free port".to_owned(), |address| address.to_string());
        format!("create {} ({}) on {listen}", node.name, node.role.word())
    };
    [directory, authority].into_iter().chain(spec.nodes.iter().map(node))
}

/// Prints the steps for an existing cluster. `plan` has those before the nodes run.
pub(super) fn show_change(
    context: &Context,
    cluster: &LocalCluster,
    mut plan: Plan,
    steps: &Steps,
    purge: bool,
) -> Result<Exit, Failure> {
    let exit = if plan.refused.is_some() { Exit::Condition } else { Exit::Done };
    let shown = Shown::of(context, cluster, steps, purge);
    if !context.printer.is_table() {
        plan.steps.extend(steps.changes.iter().map(Step::text));
        context.printer.document(
            "raftctl.plan/v1",
            &object! {
                #[serde(flatten)]
                plan: &plan,
                #[serde(flatten)]
                shown,
            },
        )?;
        return Ok(exit);
    }
    plan.steps.iter().try_for_each(|step| context.printer.line(step))?;
    if !shown.differences.is_empty() {
        context.printer.line("")?;
        print(context, &shown)?;
    } else if plan.steps.is_empty() && plan.refused.is_none() && steps.questions(purge).is_empty() {
        context.printer.note("nothing to do");
    }
    print_refusal(context, plan.refused.as_ref())?;
    Ok(exit)
}

fn print_refusal(context: &Context, refused: Option<&Refusal>) -> Result<(), Failure> {
    let Some(Refusal { code, because }) = refused else { return Ok(()) };
    context.printer.line(format_args!("\nthe change would be refused with {code}: {because}"))
}

pub(super) fn refusal(failure: &Failure) -> Refusal {
    let because =
        failure.cause.as_ref().map_or_else(|| failure.what.clone(), |cause| format!("{}: {cause}", failure.what));
    Refusal { code: failure.code, because }
}

fn print(context: &Context, shown: &Shown<'_>) -> Result<(), Failure> {
    shown.differences.iter().try_for_each(|one| context.printer.line(line(one)))?;
    if shown.changes.len() < 2 {
        return Ok(());
    }
    let mut table = Table::new(&["STEP", "VOTERS", ">QUORUM", ">FAILURE TOLERANCE"]);
    for Stage { step, voters, quorum, tolerates } in &shown.changes {
        let tolerates = tolerates.map_or_else(|| "not writable".to_owned(), |count| count.to_string());
        table.row([
            Cell::from(step.as_str()),
            Cell::from(voters.join(" ")),
            Cell::from(quorum.to_string()),
            Cell::from(tolerates),
        ]);
    }
    context.printer.line("")?;
    context.printer.table(&table)?;
    if !shown.asks.is_empty() {
        context.printer.line(format_args!("\nneeds confirmation or --yes: {}", shown.asks.join("; ")))?;
    }
    Ok(())
}
