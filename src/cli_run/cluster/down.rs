//! `raftctl cluster down`: stops a cluster.

use std::path::Path;

use raftctl_backends::hosts::Options;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{GlobalArguments, cluster_name_or_file, is_cluster_file};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::outcomes::{self, NodeOutcome};
use raftctl_cli_shared::local::clusters::refuse_unreadable;
use raftctl_cli_shared::local::project_file;
use raftctl_cli_shared::targets::joined::refuse_managed;
use raftctl_cli_shared::targets::saved_contexts::SavedContext;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cli_shared::terminal::plan::{self, Line, Plan};
use raftctl_cli_shared::text::hints::stop_or_remove;
use raftctl_cluster::drive::{Driver, Halt};
use raftctl_cluster::local::link_target;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};

use super::over_ssh;
use super::this_machine::ThisMachine;

#[derive(Clone, Debug, Default, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  raftctl cluster down
  raftctl cluster down demo --purge --dry-run
  raftctl cluster down demo --purge
  raftctl cluster down --all")]
pub struct Args {
    /// Cluster to stop, or its file [default: the selected one]
    #[arg(value_name = "NAME|FILE", value_parser = cluster_name_or_file, conflicts_with = "all",
        add = facts::Offer::ClustersAndFiles)]
    pub name: Option<String>,

    /// Stop all local clusters
    #[arg(long)]
    pub all: bool,

    /// Also delete data, identities and logs (asks for confirmation)
    #[arg(long)]
    pub purge: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,

    /// Show what would be stopped and deleted, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

impl Args {
    fn goal(&self) -> Goal {
        if self.purge { Goal::Purged } else { Goal::Stopped(Vec::new()) }
    }
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let options = Options { yes: arguments.yes, only_looks: arguments.dry_run, ..Options::default() };
    if let Some(spec) = file_with_hosts(context, &arguments)? {
        return over_ssh::take_down(context, &spec.cluster, arguments.goal(), Options { file: Some(&spec), ..options });
    }
    if let Some((named, saved)) = on_hosts(context, &arguments)? {
        return over_ssh::down(&named, &saved, arguments.goal(), options);
    }
    let clusters = local_clusters(context, &arguments)?;
    if arguments.dry_run {
        return preview(context, &clusters, &arguments);
    }
    if context.global.verbose && !arguments.purge {
        context.printer.note("the data is kept: -v only prints details, and --purge deletes it");
    }
    let (mut outcomes, mut failed) = (Vec::new(), Vec::new());
    for cluster in &clusters {
        selection::advise_about(context, selection::About::Local(cluster.name.clone()));
        match take_down(context, cluster, &arguments) {
            Ok(nodes) => outcomes.push((cluster.name.clone(), nodes)),
            Err(NotDown::Declined(failure)) => {
                // The clusters before this one are already deleted.
                if !outcomes.is_empty() {
                    outcomes::print_all(context, outcomes)?;
                }
                return Err(failure);
            }
            Err(NotDown::Failed(failure)) if !arguments.all => return Err(failure),
            Err(NotDown::Failed(failure)) => {
                context.printer.warning(format_args!("{} was not stopped", cluster.name));
                if context.printer.is_table() {
                    context.printer.failure(&failure);
                }
                failed.push(format!("{}: {}", cluster.name, failure.what));
            }
        }
    }
    outcomes::print_all(context, outcomes)?;
    if failed.is_empty() {
        return Ok(Exit::Done);
    }
    Err(Failure::new(Code::SomeNotStopped, format!("{} of {} clusters were not stopped", failed.len(), clusters.len()))
        .cause(failed.join("\n"))
        .fix("fix the cause, then run the same command again"))
}

/// The local clusters that the arguments mean.
fn local_clusters(context: &Context, arguments: &Args) -> Result<Vec<LocalCluster>, Failure> {
    let home = selection::home(&context.environment)?;
    // With another name, the same line would delete a cluster that the user has not meant.
    let without_guess = |failure: Failure| match arguments.purge && failure.code == Code::UnknownCluster {
        true => failure.also("nothing was deleted").fix((raftctl("cluster ls"), " lists the clusters")),
        false => failure,
    };
    if let Some(node) = &arguments.name
        && let Some(cluster) = selection::cluster_with_node(&context.global, &context.environment, node)
    {
        let cause = format!("{node} is a node of {}", cluster.name);
        selection::advise_about(context, selection::About::Local(cluster.name));
        return Err(Failure::new(Code::UnknownCluster, format!("cluster `{node}` not found"))
            .cause(cause)
            .fix(stop_or_remove(node)));
    }
    refuse_two_names(context, arguments)?;
    let clusters = match (&arguments.name, arguments.all) {
        (_, true) => selection::clusters(&home)?,
        (Some(name), false) => vec![selection::named(&home, name).map_err(without_guess)?],
        (None, false) if arguments.purge && !selection::is_named(context) => {
            selection::refuse_remote(context)?;
            vec![only_cluster(&home)?]
        }
        (None, false) => vec![selection::local_cluster_to_change(context).map_err(without_guess)?.0],
    };
    if let ([chosen], None, false) = (&clusters[..], &arguments.name, arguments.all) {
        if arguments.purge {
            project_file::refuse_other_project(context, chosen)?;
        }
        project_file::note_unused_file(context, &chosen.name, "cluster down");
    }
    Ok(clusters)
}

fn refuse_two_names(context: &Context, arguments: &Args) -> Result<(), Failure> {
    match (&arguments.name, &context.global.cluster) {
        (Some(name), Some(other)) if name != other => {
            Err(Failure::new(Code::Usage, format!("{name} and --cluster {other} differ")).fix("use only one of them"))
        }
        _ => Ok(()),
    }
}

/// The file of a cluster on hosts for which this machine has no context. `entry::names` has replaced all other files.
fn file_with_hosts(context: &Context, arguments: &Args) -> Result<Option<Spec>, Failure> {
    let mut named = arguments.name.iter().chain(&context.global.cluster);
    let Some(file) = named.find(|word| is_cluster_file(word) && !arguments.all) else { return Ok(None) };
    refuse_two_names(context, arguments)?;
    project_file::read(file).map(Some)
}

/// The cluster on hosts that the arguments mean, with a context that selects it. `--all` means only local clusters.
fn on_hosts(context: &Context, arguments: &Args) -> Result<Option<(Context, SavedContext)>, Failure> {
    let (name, flag) = (arguments.name.as_ref(), context.global.cluster.as_ref());
    if arguments.all || name.zip(flag).is_some_and(|(name, flag)| name != flag) {
        return Ok(None);
    }
    let named = context.with(GlobalArguments { cluster: name.or(flag).cloned(), ..context.global.clone() });
    Ok(selection::on_hosts(&named)?.map(|saved| (named, saved)))
}

enum NotDown {
    /// The user has not confirmed the deletion.
    Declined(Failure),
    Failed(Failure),
}

/// Stops a cluster, or removes it with all its data. Returns its nodes.
fn take_down(context: &Context, cluster: &LocalCluster, arguments: &Args) -> Result<Vec<NodeOutcome>, NotDown> {
    refuse_managed(cluster).and_then(|()| refuse_unreadable(cluster)).map_err(NotDown::Failed)?;
    let goal = arguments.goal();
    let outcome = if arguments.purge { "removed" } else { "stopped" };
    // If only a link to another cluster is removed, its nodes stay as they are.
    let is_kept = arguments.purge && link_target(cluster).is_some();
    let nodes =
        if is_kept { Vec::new() } else { selection::nodes(cluster).map_err(|error| NotDown::Failed(error.into()))? };
    let mut machine = ThisMachine::new(context, cluster, goal.clone());
    machine.yes = arguments.yes;
    Driver::new(goal).reach(&machine.backend()).map_err(|halt| match halt {
        Halt::Hindered(failure) => NotDown::Declined(*failure),
        other => NotDown::Failed(machine.failure(other, "the stop")),
    })?;
    if arguments.purge {
        selection::deselect(context, &cluster.name).map_err(NotDown::Failed)?;
    }
    Ok(nodes.iter().map(|node| NodeOutcome::new(&node.name, outcome)).collect())
}

/// Prints the plans that `take_down` would carry out.
fn preview(context: &Context, clusters: &[LocalCluster], arguments: &Args) -> Result<Exit, Failure> {
    let (mut lines, mut refused) = (Vec::new(), None);
    for cluster in clusters {
        selection::advise_about(context, selection::About::Local(cluster.name.clone()));
        match planned_steps(context, cluster, arguments.goal()) {
            Ok(steps) => lines.extend(steps),
            Err(failure) => refused = refused.or(Some(failure)),
        }
    }
    if lines.is_empty() && refused.is_none() {
        context.printer.note("no node is running");
    }
    let names: Vec<&str> = clusters.iter().map(|cluster| cluster.name.as_str()).collect();
    plan::show(context, &Plan::of(&names.join(" "), lines, Vec::new(), refused.as_ref()))
}

fn planned_steps(context: &Context, cluster: &LocalCluster, goal: Goal) -> Result<Vec<Line>, Failure> {
    refuse_managed(cluster).and_then(|()| refuse_unreadable(cluster))?;
    let is_purged = matches!(goal, Goal::Purged);
    let machine = ThisMachine::new(context, cluster, goal.clone());
    let mut driver = Driver::new(goal);
    let round = driver.look(&machine.backend()).map_err(|halt| machine.failure(halt, "the stop"))?;
    driver.check(&machine.backend(), &round).map_err(|halt| machine.failure(halt, "the stop"))?;
    // A local plan stops the cluster as a whole. Only the removal of a link leaves the nodes as they are.
    let is_kept = is_purged && link_target(cluster).is_some();
    let running = selection::nodes(cluster)?.into_iter().filter(|node| selection::is_node_running(node) && !is_kept);
    let stops = running.map(|node| Line::plain(format!("stop {} of {}", node.name, cluster.name)));
    Ok(stops.chain(machine.questions(&round.plan.questions)?).collect())
}

/// The cluster to delete if the command line names none: it must be the only one.
fn only_cluster(home: &Path) -> Result<LocalCluster, Failure> {
    let mut all = selection::permanent_clusters(home)?;
    match (all.pop(), all.is_empty()) {
        (Some(cluster), true) => Ok(cluster),
        (None, _) => Err(selection::no_cluster_failure(home)),
        (Some(_), false) => {
            Err(Failure::new(Code::AmbiguousCluster, "ambiguous cluster").fix(same_command().with_arguments(["NAME"])))
        }
    }
}
