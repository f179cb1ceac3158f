//! `raftctl recover plan`: chooses the node to continue from, and shows the losses. Only reads.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{cluster_name, node_name};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::source;
use raftctl_cli_shared::targets::selection::{self, About};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_inspect::recovery_plan::{Loss, Plan};
use raftctl_recovery::manual;
use raftctl_recovery::manual::plan::{ScannedNode, make_plan, warn_of_dropped, warn_of_forks};

use super::{PLAN_SCHEMA, SCAN_SCHEMA, ScanWithIds, read_document, save};

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl recover plan n1.json n2.json --lost n3,n4,n5 --out plan.json
  raftctl recover plan n1 n2 --lost n3,n4,n5 --out plan.json

Every member must be either scanned or listed as lost. Exits with 5 if the surviving nodes can continue without a
recovery.")]
pub struct Args {
    /// Scans, node directories, or nodes of the selected cluster
    #[arg(value_name = "SCAN|NODE|DIR", required = true)]
    pub survivors: Vec<OsString>,

    /// Members that are lost for good, comma-separated
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = node_name)]
    pub lost: Vec<String>,

    /// Output file for the plan
    #[arg(long, value_name = "PLAN", value_hint = clap::ValueHint::FilePath)]
    pub out: PathBuf,

    /// Overwrite an existing file
    #[arg(long)]
    pub force: bool,
}

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let survivors: Vec<ScannedNode> =
        arguments.survivors.iter().map(|argument| read(context, argument)).collect::<Result<_, _>>()?;
    // Paths and scans select no cluster, so a command in advice would act on another one.
    if let Some(name) = survivors.first().and_then(|node| cluster_name(&node.scan.cluster).ok()) {
        selection::advise_about(context, About::Local(name));
    }
    let plan = make_plan(&survivors, &arguments.lost, &arguments.out)?;
    save(&arguments.out, arguments.force, PLAN_SCHEMA, &plan)?;
    print(context, &plan)?;
    let directories: Vec<PathBuf> = survivors.into_iter().filter_map(|node| node.directory).collect();
    warn_of_dropped(context, &plan, None, &directories);
    let out = quoted_path(&arguments.out);
    context.printer.note(format_args!(
        "plan saved to {out}; on the machine of {}, run: raftctl recover apply {out} --data-dir DIR",
        plan.chosen
    ));
    Ok(Exit::Done)
}

fn read(context: &Context, argument: &OsString) -> Result<ScannedNode, Failure> {
    let path = Path::new(argument);
    let (ScanWithIds { scan, member_ids }, directory) = if path.is_file() {
        (read_document(path, SCAN_SCHEMA, "a scan")?, None)
    } else {
        let source = source(context, argument)?;
        let directory =
            source.data_dir().filter(|_| !source.is_bundled()).and_then(|data| Some(data.parent()?.to_owned()));
        (manual::scan(context, &source)?.into(), directory)
    };
    Ok(ScannedNode { scan, member_ids, directory, argument: path.to_path_buf() })
}

/// Prints a plan for users, or as a document.
pub(super) fn print(context: &Context, plan: &Plan) -> Result<(), Failure> {
    let printer = &context.printer;
    warn_of_forks(context, plan);
    if !printer.is_table() {
        return printer.document(PLAN_SCHEMA, plan);
    }
    let mut table = Table::new(&["SURVIVOR", ">LAST", ">LAST TERM", ">COMMIT", "STATE", "ROLE"]);
    for scan in &plan.survivors {
        let state = match (&scan.damage, scan.recovering) {
            _ if scan.is_behind_archive() => "older than its archive",
            (Some(_), _) if scan.term == 0 => "hard state damaged",
            (Some(_), _) => "damaged or unreadable after that",
            (None, true) => "recovering",
            (None, false) => "intact",
        };
        table.row([
            Cell::from(scan.node.clone()),
            Cell::from(scan.last.to_string()),
            Cell::from(scan.last_term.to_string()),
            Cell::from(scan.commit.to_string()),
            Cell::from(state),
            Cell::from(if scan.node == plan.chosen { "used for the new cluster" } else { "not used" }),
        ]);
    }
    printer.table(&table)?;
    if !plan.lost.is_empty() {
        printer.line(format_args!("lost: {}", plan.lost.join(" ")))?;
    }
    plan.losses.iter().try_for_each(|loss| printer.line(sentence(loss)))
}

fn sentence(loss: &Loss) -> String {
    let Loss { first, held_by, committed, .. } = loss;
    let nodes = held_by.join(" ");
    let status = if *committed { "committed, and lost" } else { "possibly acknowledged, and lost" };
    match (loss.last, loss.term) {
        (Some(last), Some(term)) => format!("entries {first}..{last} of term {term}, only on {nodes}: {status}"),
        (Some(last), None) => format!("entries {first}..{last}, after the damage on {nodes}: {status}"),
        (None, _) => format!("from entry {first} on: everything is lost, including acknowledged writes"),
    }
}
