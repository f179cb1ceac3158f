//! `raftctl recover apply`: creates a new cluster of one node, with all data of the chosen survivor.

use std::path::{Path, PathBuf};

use raftctl_backends::local::failures::creation_failure;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::cluster_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::local::clusters::findings::print_verdict;
use raftctl_cli_shared::local::clusters::losses::{warn_of_open_witness, warn_of_witnesses};
use raftctl_cli_shared::targets::new_cluster::exists;
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::plan::witness::NamedWitness;
use raftctl_cluster::quoting::quoted_path;
use raftctl_cluster::replacing::Source;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::recovery_plan::Plan;
use raftctl_inspect::survivor::Survivor;
use raftctl_recovery::manual::apply::{ExistingCluster, NewNode, Recovery, Request, read_chosen};
use raftctl_recovery::manual::name_after;
use raftctl_recovery::replacer::CA_KEY_QUESTION;

use super::read_plan;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().last_resort())]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --dry-run
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --new-cluster shop-2
  raftctl recover apply plan.json --data-dir /srv/raft/n2 --new-data-dir /srv/raft/n2-recovered
  raftctl recover apply plan.json --data-dir ~/.local/state/raftctl/demo/nodes/n2 --yes

The directory must be that of the node named in the plan, unchanged since the scan. Its data is kept, but its node
will not start again, and neither will the other nodes that `cluster status` shows on this machine. A witness of the
old cluster is fenced, even if the directory is only a copy.
Other machines join the new cluster with a token from `raftctl token create`. On this
machine, `raftctl cluster scale` adds nodes.")]
pub struct Args {
    /// Plan written by `recover plan`
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::FilePath)]
    pub plan: PathBuf,

    /// Directory of the surviving node named in the plan
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub data_dir: PathBuf,

    /// Name of the new cluster [default: the old name with -recovered appended]
    #[arg(long, value_name = "CLUSTER", value_parser = cluster_name)]
    pub new_cluster: Option<String>,

    /// Directory to create for the new cluster's node [default: one in the state directory]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub new_data_dir: Option<PathBuf>,

    /// Command of the program, or `off` to discard its calls since the last snapshot [default: the one saved in the
    /// node's directory]
    #[arg(long, value_name = "COMMAND", value_hint = clap::ValueHint::CommandString)]
    pub program: Option<String>,

    /// Create a copy, which refuses the clients of the old cluster; for a test, or after a theft
    #[arg(long)]
    pub copy: bool,

    /// What to continue from if the continuous backup has writes that the survivors lack [default: refuse]
    #[arg(long, value_name = "SOURCE")]
    pub prefer: Option<super::Preferred>,

    /// Show the plan without changing anything
    #[arg(long)]
    pub dry_run: bool,

    /// Skip the confirmation
    #[arg(long)]
    pub yes: bool,
}

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let plan = read_plan(&arguments.plan)?;
    let survivor = read_chosen(context, &plan, &arguments.data_dir)?;
    let cluster = arguments.new_cluster.clone().unwrap_or_else(|| name_after(&plan.cluster, "recovered"));
    saved_contexts::refuse_context(&context.environment, &cluster)?;
    let home = selection::home(&context.environment)?;
    let directory = home.join(&cluster);
    let request = Request {
        plan: &plan,
        cluster: &cluster,
        home: &home,
        data_dir: &arguments.data_dir,
        new_data_dir: arguments.new_data_dir.as_deref(),
        program: arguments.program.as_deref(),
        wants_copy: arguments.copy,
        prefers: arguments.prefer.map(Into::into),
    };
    let recovery = Recovery::new(context, request, survivor)?;
    let on_open_witness = |witness: &NamedWitness, cause: &str| warn_of_open_witness(context, witness, cause);
    match recovery.existing_cluster() {
        Some(ExistingCluster::OfSamePlan) => {
            if !arguments.dry_run {
                recovery.finish_earlier_run(on_open_witness);
            }
            return Err(applied_before(&cluster, &plan));
        }
        Some(ExistingCluster::Other) => {
            return Err(exists(&cluster, &directory, &recovery.backup()).fix(
                "if an earlier recovery has created it, use that cluster; otherwise choose another name with --new-cluster NAME",
            ));
        }
        None => {}
    }
    let mut new_node = recovery.check(arguments.dry_run)?;
    print_verdict(context, &new_node.verdict);
    let closing = warn_of_witnesses(context, &[recovery.questions(), &new_node.verdict.questions()].concat());
    let dropped = recovery.warn_of_losses();
    let mut steps = steps((&directory, &new_node), &recovery.survivor, &recovery.old_directories);
    steps.extend(closing.iter().cloned());
    let mut are_closed = false;
    if !arguments.dry_run {
        if recovery.must_ask_about_ca_key() {
            confirm(context, arguments.yes, CA_KEY_QUESTION)?;
        }
        confirm(context, arguments.yes, &question(&plan, new_node.verdict.source, !closing.is_empty(), dropped))?;
        new_node.verdict.forget_reports();
        are_closed = recovery.carry_out(&mut new_node, |error| creation_failure(&cluster, &error), on_open_witness)?;
        print_verdict(context, &new_node.verdict);
    }
    let witness_closed = recovery.questions().first().map(|_| are_closed);
    report(context, arguments, &cluster, &new_node, &recovery.survivor, (&steps, witness_closed))
}

/// `dropped`: the entries that are left out because of damage, in words.
fn question(plan: &Plan, source: Source, closes_witness: bool, dropped: Option<String>) -> String {
    let others = plan.survivors.iter().map(|scan| scan.node.as_str()).filter(|node| *node != plan.chosen);
    let given_up = plan.lost.iter().map(String::as_str).chain(others).collect::<Vec<_>>().join(" ");
    let closes = if closes_witness { "fence the witness, " } else { "" };
    let drops = dropped.map_or_else(String::new, |entries| format!("drop {entries}, "));
    let source = if matches!(source, Source::Archive(_)) { "the archive" } else { &plan.chosen };
    format!("{closes}{drops}continue from {source} and give up {given_up}, with all data that exists only there")
}

/// The failure for a plan whose new cluster is complete. Its user may not have seen that, because the connection to the
/// machine was lost.
fn applied_before(cluster: &str, plan: &Plan) -> Failure {
    Failure::new(Code::ClusterExists, format!("this plan was applied before: {cluster} exists"))
        .cause(format!("it continues from the data of {}", plan.chosen))
        .fix(("start it: ", raftctl("cluster start").with(format_args!("{} --cluster {cluster}", plan.chosen))))
}

fn steps((directory, new_node): (&Path, &NewNode), survivor: &Survivor, old_directories: &[PathBuf]) -> Vec<String> {
    let mut steps: Vec<String> =
        old_directories.iter().map(|dir| format!("mark the node in {} as superseded", dir.display())).collect();
    steps.push(format!("create {} with a new identity and CA", directory.display()));
    steps.push(format!(
        "create {} in {} as the only voter, with {} as of entry {}",
        survivor.scan.node,
        new_node.directory.display(),
        counted(new_node.backup.loaded.image.map().len(), "key"),
        new_node.backup.loaded.meta.last
    ));
    steps
}

fn report(
    context: &Context,
    arguments: &Args,
    cluster: &str,
    new_node: &NewNode,
    survivor: &Survivor,
    (steps, witness_closed): (&[String], Option<bool>),
) -> Result<Exit, Failure> {
    let (printer, node, last) = (&context.printer, survivor.scan.node.as_str(), new_node.backup.loaded.meta.last);
    if !printer.is_table() {
        let applied = object! {
            cluster,
            node,
            directory: new_node.directory.display().to_string(),
            recovered_from: new_node.backup.origin(),
            last: last.index.0,
            last_term: last.term.0,
            keys: new_node.backup.loaded.image.map().len() as u64,
            steps,
            witness_closed,
            done: !arguments.dry_run,
        };
        printer.document("raftctl.recover-apply/v1", &applied)?;
        return Ok(Exit::Done);
    }
    steps.iter().try_for_each(|step| printer.line(step))?;
    if !arguments.dry_run {
        printer.note(format_args!("start it: raftctl cluster start {node} --cluster {cluster}"));
        printer.note(format_args!(
            "or as a service: raftctl generate systemd --data-dir {}",
            quoted_path(&new_node.directory)
        ));
    }
    Ok(Exit::Done)
}
