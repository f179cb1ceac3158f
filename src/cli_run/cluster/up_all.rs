//! `cluster up --all`: starts the clusters that a crash or a reboot has ended. Clusters and nodes that a user has
//! stopped stay down.
//!
//! All clusters are started before the command waits for any of them. If one fails, the others continue.

use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::local::clusters::{lock, lost_failure, wait_until_ready};
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cli_shared::terminal::output::object;
use raftctl_cluster::failures::unusable;
use raftctl_cluster::keep_running::{self, KeepRunning};
use raftctl_cluster::local::{link_target, original};
use raftctl_cluster::plan::Goal;
use raftctl_cluster::present::NodesHere;
use raftctl_cluster::supervisor;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use serde::Serialize;

use super::background;
use super::this_machine::ThisMachine;
use super::up_args::Args;

/// The result for one cluster.
enum Outcome {
    /// A user has stopped the cluster.
    Stopped,
    /// All nodes that no user has stopped were already running.
    Running,
    /// The cluster was started without these nodes, which a user has stopped.
    Started(Vec<String>),
    Failed(Failure),
}

pub(super) fn run(context: &Context, home: &Path, arguments: &Args) -> Result<Exit, Failure> {
    if context.global.cluster.is_some() {
        return Err(
            Failure::new(Code::Usage, "--all and --cluster cannot be used together").fix("use only one of them")
        );
    }
    let mut clusters = selection::permanent_clusters(home)?;
    // The copy of a cluster cannot run beside it, and the target of a link is in the list, too.
    let is_link = |cluster: &LocalCluster| link_target(cluster).is_some_and(|other| !other.directory.is_symlink());
    clusters.retain(|cluster| original(cluster).is_none() && !is_link(cluster));
    if clusters.is_empty() {
        context.printer.note("no cluster found; create one with `raftctl cluster up`");
    }
    let begin = |cluster: LocalCluster| {
        selection::advise_about(context, selection::About::Local(cluster.name.clone()));
        let outcome = start(context, home, arguments, &cluster).unwrap_or_else(Outcome::Failed);
        (cluster, outcome)
    };
    let begun: Vec<(LocalCluster, Outcome)> = clusters.into_iter().map(begin).collect();
    let settle = |(cluster, outcome): (LocalCluster, Outcome)| {
        selection::advise_about(context, selection::About::Local(cluster.name.clone()));
        let outcome = match outcome {
            Outcome::Started(without) => match wait_until_ready(context, &cluster, &without, &|| false) {
                Ok(_) => Outcome::Started(without),
                Err(failure) => Outcome::Failed(failure),
            },
            outcome => outcome,
        };
        print_outcome(context, &cluster.name, &outcome);
        (cluster.name, outcome)
    };
    let settled: Vec<(String, Outcome)> = begun.into_iter().map(settle).collect();
    let what = |(name, outcome): &(String, Outcome)| match outcome {
        Outcome::Failed(failure) => Some((name.clone(), failure.what.clone())),
        _ => None,
    };
    let failed: Vec<(String, String)> = settled.iter().filter_map(what).collect();
    let failure = failed.first().map(|(first, _)| {
        let causes: Vec<String> = failed.iter().map(|(name, what)| format!("{name}: {what}")).collect();
        Failure::new(Code::SomeNotStarted, format!("{} of {} clusters did not start", failed.len(), settled.len()))
            .cause(causes.join("\n"))
            .fix(("fix the cause, then run: ", raftctl("cluster up").with(format_args!("-d --cluster {first}"))))
    });
    if !context.printer.is_table() {
        let clusters = settled.into_iter().map(|(name, outcome)| document(name, outcome)).collect::<Vec<_>>();
        context.printer.document("raftctl.clusters-up/v1", &object! { clusters })?;
    }
    failure.map_or(Ok(Exit::Done), Err)
}

/// Starts the nodes of a cluster that are down and that no user has stopped.
fn start(context: &Context, home: &Path, arguments: &Args, cluster: &LocalCluster) -> Result<Outcome, Failure> {
    let Some(KeepRunning { restart_nodes }) = keep_running::find(&cluster.directory) else {
        return Ok(Outcome::Stopped);
    };
    let _lock = lock(home, &cluster.name, "cluster up")?;
    let (wanted, stopped) = keep_running::split_wanted(&cluster.directory, selection::nodes(cluster)?);
    if wanted.is_empty() {
        return Ok(Outcome::Stopped);
    }
    // Lost nodes cannot start. `wait_until_ready` reports them later.
    let NodesHere { running, stopped: down, lost } = NodesHere::of(cluster, wanted);
    if running.is_empty() {
        raftctl_cli_shared::local::clusters::client_faults::heal(context, cluster)?;
    }
    // If the cluster already has a supervisor, that one decides about restarts, unless the user asks for them now.
    if arguments.restart_nodes || restart_nodes && supervisor::find(&cluster.directory).is_none() {
        background::ensure(context, cluster)?;
        keep_running::note(&cluster.directory, KeepRunning { restart_nodes: true })
            .map_err(|error| unusable(&cluster.directory, &error))?;
    }
    if down.is_empty() && lost.is_empty() {
        return Ok(Outcome::Running);
    }
    if down.is_empty() && running.is_empty() {
        return Err(lost_failure(cluster, &lost, false));
    }
    context.printer.note(format_args!("{}: starting", cluster.name));
    if !down.is_empty() {
        let goal = Goal::Running(down.into_iter().map(|node| node.name).collect());
        ThisMachine::new(context, cluster, goal).reach("the start")?;
    }
    Ok(Outcome::Started(stopped.into_iter().map(|node| node.name).collect()))
}

fn print_outcome(context: &Context, name: &str, outcome: &Outcome) {
    let printer = &context.printer;
    match outcome {
        Outcome::Stopped => {
            printer.note(format_args!(
                "{name}: stays down because it was stopped; start it with: raftctl cluster up --cluster {name}"
            ));
        }
        Outcome::Running => printer.note(format_args!("{name}: already running")),
        // `wait_until_ready` has already printed a note.
        Outcome::Started(without) if without.is_empty() => {}
        Outcome::Started(without) => {
            let nodes = without.join(" ");
            printer.next_step((
                format!("{name}: running without {nodes}, stopped earlier; start with: "),
                raftctl("cluster start").with(nodes),
            ));
        }
        Outcome::Failed(failure) => {
            printer.warning(format_args!("{name} did not start"));
            if printer.is_table() {
                printer.failure(failure);
            }
        }
    }
}

fn document(cluster: String, outcome: Outcome) -> impl Serialize {
    let (outcome, error) = match outcome {
        Outcome::Stopped => ("stopped", None),
        Outcome::Running => ("running", None),
        Outcome::Started(_) => ("started", None),
        Outcome::Failed(Failure { code, what: message, cause, fix, .. }) => {
            ("failed", Some(object! { code, message, cause, fix }))
        }
    };
    object! { cluster, outcome, error }
}
