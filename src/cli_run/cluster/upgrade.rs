//! `raftctl cluster upgrade`: changes the binary of the nodes on hosts, one node at a time.

use std::path::PathBuf;

use raftctl_backends::hosts::Options;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::hosts::machines::HostMachines;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::plan;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::action::{Action, WorkstationAction};
use raftctl_cluster::plan::releases::{Phase, former_binary, has_changed, phase};
use raftctl_cluster::plan::site::Node;
use raftctl_cluster::spec::{self, Source, Spec};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"))]
#[command(add = facts::handles_nodes())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl cluster upgrade prod.yaml --dry-run
  raftctl cluster upgrade prod.yaml                      to the binary that you run
  raftctl cluster upgrade prod.yaml --binary ./raftctl   to another one
  raftctl cluster upgrade prod.yaml --rollback
  raftctl cluster upgrade prod.yaml --finish

For clusters whose nodes have a `host`; for a local one, use `cluster restart --rolling`. It saves a backup, and restarts
one node at a time, the leader last. If a node fails, all return to their former binary. Features that need a newer log
format wait until --finish, which may restart the nodes once more. If this is interrupted, run the same command again.")]
#[group(id = "ClusterUpgradeArgs")]
pub struct Args {
    /// Cluster file, of which only the hosts are used [default: the hosts of the selected cluster]
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Binary to install; repeat it for hosts with different architectures [default: this one]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["rollback", "finish"])]
    pub binary: Vec<PathBuf>,

    /// File for the backup [default: a new one in the state directory]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath, conflicts_with_all = ["rollback", "finish"])]
    pub backup: Option<PathBuf>,

    /// Return to the former binary, keeping all data
    #[arg(long, conflicts_with = "finish")]
    pub rollback: bool,

    /// Make the upgrade final; it cannot be rolled back afterwards
    #[arg(long)]
    pub finish: bool,

    /// Show the plan without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Skip the confirmation, which is needed if writes wait during a restart
    #[arg(long)]
    pub yes: bool,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let goal = match (arguments.rollback, arguments.finish) {
        (true, _) => Goal::RolledBack { is_automatic: false },
        (_, true) => Goal::Finished,
        _ => Goal::Upgraded,
    };
    let (cluster, spec) = select(context, arguments)?;
    let options = Options {
        file: spec.as_ref(),
        binaries: &arguments.binary,
        only_looks: arguments.dry_run,
        yes: arguments.yes,
        backup: arguments.backup.as_deref(),
        ..Options::default()
    };
    let machines = HostMachines::connect(context, &cluster, goal, options)?;
    let binaries = || machines.say(|words| words.who_runs_what());
    if arguments.dry_run {
        let (_, mut shown, refused) = machines.preview()?;
        refused.map_or(Ok(()), Err)?;
        if shown.steps.is_empty() {
            shown.steps.push(format!("nothing to do: {}", binaries()));
        }
        return plan::show(context, &shown);
    }
    let (round, done) = machines.run()?;
    machines.require_whole(&round)?;
    let hosts = &machines.fleet().hosts;
    let (outcome, summary) = match (arguments.rollback, arguments.finish) {
        (true, _) => ("rolled-back", "rolled back; "),
        (_, true) if has_changed(&done) => ("finished", "the upgrade is final; "),
        (_, true) => ("unchanged", "no upgrade is open; "),
        _ => (if former_binary(hosts).is_some() { "upgraded" } else { "unchanged" }, ""),
    };
    context.printer.note(format_args!("{cluster}: {summary}{}", binaries()));
    machines.print_remarks(&round);
    if !context.printer.is_table() {
        let node = |Node { name, release, .. }: &Node| {
            let reversible = release.former.is_some() && phase(hosts) == Phase::Reversible;
            object! { name: name.clone(), version: release.binary.version.clone(), build: release.binary.build.clone(), reversible }
        };
        let nodes: Vec<_> = hosts.nodes().map(|(_, found)| node(found)).collect();
        let backup =
            machines.hosts.backup().filter(|_| done.contains(&Action::Workstation(WorkstationAction::SaveBackup)));
        let (backup, warnings) = (backup.map(|path| path.display().to_string()), machines.findings.all());
        context.printer.document("raftctl.upgrade/v1", &object! { cluster, outcome, backup, nodes, warnings })?;
    }
    Ok(Exit::Done)
}

/// The name of the cluster, and its file if the user has named one.
fn select(context: &Context, arguments: &Args) -> Result<(String, Option<Spec>), Failure> {
    let not_on_hosts = |what: &str| {
        Failure::new(Code::Usage, what.to_owned()).fix((
            "name a cluster file whose nodes have a `host`; for a local cluster, run the new binary with: ",
            raftctl("cluster restart").with("--rolling"),
        ))
    };
    let Some(path) = &arguments.file else {
        let saved = selection::on_hosts(context)?.ok_or_else(|| not_on_hosts("no cluster on hosts is selected"))?;
        return Ok((saved.name, None));
    };
    let source = if path.as_os_str() == "-" { Source::Stdin } else { Source::File(path.clone()) };
    let spec = spec::read(&source, context.global.cluster.as_deref(), &[]).map_err(|error| Failure::from(&error))?;
    if !spec.has_hosts() {
        return Err(not_on_hosts(&format!("the nodes in {} have no hosts", path.display())));
    }
    Ok((spec.cluster.clone(), Some(spec)))
}
