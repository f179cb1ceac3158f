//! Prints differences and steps, for users and for scripts.

use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::{remote, status_report};
use raftctl_cli_shared::local::clusters::findings::difference;
use raftctl_cli_shared::local::clusters::{ProgressPrinter, config_on_disks, context_of, nodes_here};
use raftctl_cli_shared::targets::selection::{LocalCluster, LocalNode};
use raftctl_cli_shared::terminal::output::{Cell, Table, object};
use raftctl_cli_shared::terminal::plan::{self, Line, Plan, Refusal};
use raftctl_cli_shared::text::setting::settings_of;
use raftctl_cluster::applied;
use raftctl_cluster::differences::Difference;
use raftctl_cluster::drive::{Backend as _, Event, Round};
use raftctl_cluster::make::wanted_address;
use raftctl_cluster::plan::action::{Action, Start};
use raftctl_cluster::plan::finding::Question;
use raftctl_cluster::plan::{Observed, Plan as ClusterPlan, has_created};
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::spec::{NodeSpec, Spec, WITNESS};
use raftctl_cluster::steps::{JoiningNode, Stage, Step, Steps};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Exit, Failure};
use serde::Serialize;

use super::create::describe_backup;
use super::request::Request;
use super::this_machine::ThisMachine;

/// Names what a start of an existing cluster would otherwise pass over in silence.
pub(super) fn note_hidden_differences(context: &Context, request: &Request, observed: &Observed) {
    if let Some(description) = &request.description {
        warn_of_other_witness(context, &request.cluster, &description.spec, observed);
    } else if !observed.files().unfinished.is_empty() {
        let file = observed.directory.as_ref().and_then(|directory| directory.file.as_ref());
        let arguments = applied::arguments(&request.cluster, file.map_or(Path::new("FILE"), |file| file));
        // Older versions, and commands without a file, record no options.
        let are_known = applied::overrides(&request.cluster.directory).is_ok_and(|known| known.is_some());
        context.printer.next_step((
            "an earlier change of the cluster is incomplete; continue with: ",
            raftctl("cluster up").with(arguments),
            if are_known { "" } else { ", and the same --set options as before" },
        ));
    }
}

/// Only a leader reports the settings in force, but a pair that has lost its witness must not start without a word.
fn warn_of_other_witness(context: &Context, cluster: &LocalCluster, spec: &Spec, observed: &Observed) {
    let files = observed.files();
    let is_unedited = |wanted: &&String| files.all().all(|file| file.get(WITNESS.key) == Some(*wanted));
    let Some(wanted) = spec.witness.as_ref().filter(is_unedited).filter(|_| observed.settings().is_empty()) else {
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

/// The description of a change that `cluster diff` and `cluster up --dry-run` print.
#[derive(Serialize)]
pub(super) struct Comparison<'a> {
    differences: &'a [Difference],
    /// The voters now, and during or after each step.
    changes: Vec<Stage>,
    /// Questions that the user or `--yes` has to confirm.
    asks: Vec<String>,
}

impl<'a> Comparison<'a> {
    /// `cluster` selects the cluster, if it can be asked.
    pub(super) fn of(cluster: Option<&Context>, steps: &'a Steps, asks: Vec<Line>) -> Comparison<'a> {
        let changes = steps.stages(&cluster.map(lagging_voters).unwrap_or_default());
        Comparison { differences: &steps.differences, changes, asks: asks.into_iter().map(|line| line.text).collect() }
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

/// Prints the output of `cluster diff`. The exit code is 5 if there is a difference. `plan` has the steps that the
/// differences do not show.
pub(super) fn show_diff(
    context: &Context,
    file: Option<&Path>,
    plan: &Plan,
    shown: &Comparison<'_>,
) -> Result<Exit, Failure> {
    let exit = if shown.differences.is_empty() && plan.steps.is_empty() { Exit::Done } else { Exit::Condition };
    if !context.printer.is_table() {
        let diff = object! {
            cluster: &plan.cluster,
            file: file.map(|file| file.display().to_string()),
            #[serde(flatten)]
            shown,
            services: &plan.steps,
            // Why the change would be refused.
            refused: &plan.refused,
            warnings: &plan.warnings,
        };
        context.printer.document("raftctl.cluster-diff/v1", &diff)?;
        return Ok(exit);
    }
    plan.steps.iter().try_for_each(|step| context.printer.line(format_args!("`cluster up` would {step}")))?;
    if exit == Exit::Done {
        context.printer.line(format_args!("{}: no differences", plan.cluster))?;
    }
    print(context, shown)?;
    print_refusal(context, plan.refused.as_ref())?;
    Ok(exit)
}

/// A step of a running cluster on this machine.
pub(super) fn change_line(step: &Step, purge: bool) -> Line {
    let deletes = match step {
        // The data of a damaged node is kept.
        Step::Join(JoiningNode { name, replaces: Some(old), .. }) => purge && old != name,
        _ => purge && matches!(step, Step::Remove(_)),
    };
    Line { text: step.text(), deletes }
}

/// Prints the output of `cluster up --dry-run` for this machine. The exit code is 5 if the plan would be refused.
pub(super) fn show_local_plan(
    context: &Context,
    request @ Request { cluster, description, .. }: &Request,
    machine: &ThisMachine<'_>,
    round: &Round,
    refused: Option<&Failure>,
) -> Result<Exit, Failure> {
    let spec = description.as_ref().map(|description| &description.spec);
    let running = round.observed.sites.iter().filter(|site| site.is_running());
    let running: Vec<LocalNode> = running.map(|site| cluster.node(&site.route.node)).collect();
    let left_running = running.iter().filter(|_| spec.is_some());
    let mut lines: Vec<Line> = left_running.map(|node| Line::plain(format!("leave {} running", node.name))).collect();
    lines.extend(plan_lines(request, machine, &round.plan)?);
    round.plan.findings_of_preview().for_each(|warning| machine.backend().report(Event::Warning(warning)));
    let plan = Plan::of(&cluster.name, lines, machine.findings.all(), refused);
    match spec {
        None => {
            ProgressPrinter::new(context).already_running(&running);
            plan::show(context, &plan)
        }
        Some(spec) if round.plan.steps.create => plan::show(context, &Plan { settings: settings_of(spec), ..plan }),
        Some(_) => {
            let asks = machine.questions(&round.plan.all_questions())?;
            show_change(context, &plan, &Comparison::of(Some(&context_of(context, cluster)), &round.plan.steps, asks))
        }
    }
}

fn plan_lines(request: &Request, machine: &ThisMachine<'_>, plan: &ClusterPlan) -> Result<Vec<Line>, Failure> {
    let questions = |is_meant: fn(&Question) -> bool| {
        machine.questions(&plan.questions.iter().filter(|question| is_meant(question)).cloned().collect::<Vec<_>>())
    };
    let mut lines =
        questions(|asked| matches!(asked, Question::CloseWitness { .. } | Question::LeaveWitnessOpen { .. }))?;
    lines.extend(questions(|asked| *asked == Question::DeleteContext)?);
    if let Some(description) = request.description.as_ref().filter(|_| has_created(&plan.actions)) {
        lines.extend(creation(&request.cluster, &description.spec).map(Line::plain));
        let asked = questions(|asked| matches!(asked, Question::Restore(_)))?;
        let backup = request.backup.iter().filter(|_| asked.is_empty());
        lines.extend(backup.map(|backup| Line::plain(format!("restore {}", describe_backup(backup)))));
        lines.extend(asked);
    }
    let before_leader = plan.actions.iter().take_while(|action| **action != Action::Observe);
    let starts: Vec<&Start> = before_leader.flat_map(Action::starts).collect();
    let configured = plan.steps.settings_before_start.iter();
    lines.extend(configured.map(|update| Line::plain(format!("give {} its new settings", update.name))));
    lines.extend(plan.steps.new_path.iter().map(|_| Line::plain("save the new path of the file".to_owned())));
    lines.extend(starts.iter().map(|start| Line::plain(format!("start {}", start.route))));
    lines.extend(plan.steps.after_start().map(|step| change_line(step, request.arguments.purge)));
    Ok(lines)
}

/// One line for each part of a new cluster.
fn creation(cluster: &LocalCluster, spec: &Spec) -> impl Iterator<Item = String> {
    let directory = format!("create {}", cluster.directory.display());
    let authority = format!("create a certificate authority for {}", cluster.name);
    let node = |node: &NodeSpec| {
        let address = wanted_address(node);
        let is_unset = node.own.listen.is_none() && address.port() == 0;
        let listen = if is_unset { "a free port".to_owned() } else { address.to_string() };
        format!("create {} ({}) on {listen}", node.name, node.role.word())
    };
    [directory, authority].into_iter().chain(spec.nodes.iter().map(node))
}

/// Prints the plan for an existing cluster.
pub(super) fn show_change(context: &Context, plan: &Plan, shown: &Comparison<'_>) -> Result<Exit, Failure> {
    let exit = if plan.refused.is_some() { Exit::Condition } else { Exit::Done };
    if !context.printer.is_table() {
        let document = object! {
            #[serde(flatten)]
            plan,
            #[serde(flatten)]
            shown,
        };
        return context.printer.document("raftctl.plan/v1", &document).map(|()| exit);
    }
    plan.print_steps(context)?;
    if !shown.differences.is_empty() {
        context.printer.line("")?;
        print(context, shown)?;
    } else if plan.steps.is_empty() && plan.refused.is_none() {
        context.printer.note("nothing to do");
    }
    print_refusal(context, plan.refused.as_ref())?;
    Ok(exit)
}

fn print_refusal(context: &Context, refused: Option<&Refusal>) -> Result<(), Failure> {
    let Some(Refusal { code, because }) = refused else { return Ok(()) };
    context.printer.line(format_args!("\nthe change would be refused with {code}: {because}"))
}

fn print(context: &Context, shown: &Comparison<'_>) -> Result<(), Failure> {
    shown.differences.iter().try_for_each(|found| context.printer.line(difference(found)))?;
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
    match &shown.asks[..] {
        [] => Ok(()),
        [only] => context.printer.line(format_args!("\nneeds confirmation or --yes: {only}")),
        all => context.printer.line(format_args!("\nneeds confirmation or --yes:\n  - {}", all.join("\n  - "))),
    }
}
