//! `raftctl recover plan`: chooses the node to continue from, and shows the losses. Only reads.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::recovery_plan::{Dropped, Loss, Plan, PlanError};
use raftctl_inspect::survivor::Scan;
use raftctl_storage::layout::{self, NodeFile};

use super::{PLAN_SCHEMA, SCAN_SCHEMA, ScanWithIds, name_after, read_document, read_scan, save};
use crate::Context;
use crate::base::arguments::{cluster_name, node_name};
use crate::base::facts;
use crate::targets::log_source::source;
use crate::targets::selection::{self, About};
use crate::terminal::output::{Cell, Table};
use crate::text::words::quoted_path;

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
    let read: Vec<_> = arguments.survivors.iter().map(|argument| read(context, argument)).collect::<Result<_, _>>()?;
    let ((scans, ids), directories): ((Vec<Scan>, Vec<_>), Vec<Option<PathBuf>>) =
        read.into_iter().map(|(read, directory)| ((read.scan, read.member_ids), directory)).unzip();
    // Paths and scans select no cluster, so a command in advice would act on another one.
    if let Some(name) = scans.first().and_then(|scan| cluster_name(&scan.cluster).ok()) {
        selection::advise_about(context, About::Local(name));
    }
    let plan = Plan::make_with_ids(scans.clone(), &ids, &arguments.lost).map_err(|error| match error {
        PlanError::Quorum { .. } => refused_for_outdated(arguments, &scans, &directories)
            .unwrap_or_else(|| refused(&error, &scans, &directories)),
        _ => refused(&error, &scans, &directories),
    })?;
    save(&arguments.out, arguments.force, PLAN_SCHEMA, &plan)?;
    print(context, &plan)?;
    warn_of_dropped(context, &plan, None, &directories.into_iter().flatten().collect::<Vec<_>>());
    let out = quoted_path(&arguments.out);
    context.printer.note(format_args!(
        "plan saved to {out}; on the machine of {}, run: raftctl recover apply {out} --data-dir DIR",
        plan.chosen
    ));
    Ok(Exit::Done)
}

/// A scan, and the directory of its node if that is on this machine.
fn read(context: &Context, argument: &OsString) -> Result<(ScanWithIds, Option<PathBuf>), Failure> {
    let path = Path::new(argument);
    if path.is_file() {
        return Ok((read_document(path, SCAN_SCHEMA, "a scan")?, None));
    }
    let source = source(context, argument)?;
    let directory = source.data_dir().filter(|_| !source.is_bundled()).and_then(|data| Some(data.parent()?.to_owned()));
    Ok((read_scan(context, &source)?, directory))
}

/// Says which entries the recovery leaves out because of damage, and how to get them. `directories` are those of nodes
/// on this machine. Returns the entries in words.
pub(super) fn warn_of_dropped(
    context: &Context,
    plan: &Plan,
    now: Option<&Scan>,
    directories: &[PathBuf],
) -> Option<String> {
    let Dropped { first, committed_until, damaged, .. } = plan.dropped(now)?;
    let entries = match committed_until {
        Some(last) => format!("the committed entries {first}..{last}"),
        None => format!("any entries from {first} on"),
    };
    let place = |scan: &Scan| {
        let found = directories.iter().find(|dir| NodeFile::read(dir).is_ok_and(|file| file.id.0 == scan.node_id));
        found.map_or_else(|| format!("DIR-OF-{}", scan.node), |dir| quoted_path(dir))
    };
    let mut places: Vec<String> = plan.survivors.iter().map(place).collect();
    let how = if places.len() > 1 {
        "if another log has the damaged entries, combine the logs on one machine instead"
    } else {
        places.push("BACKUP".to_owned());
        "if a backup has the damaged entries, combine it with the log instead"
    };
    let (damaged, commands) = (damaged.join(" "), combination(&places, &plan.cluster));
    context.printer.alert(format_args!(
        "this recovery drops {entries}, which may be intact after the damage on {damaged}\n{how}, and keep the old \
         nodes stopped:\n{commands}\notherwise, `raftctl log show` lists the entries after \
         the damage; once the node has started, run it on DIR/data/damaged/1"
    ));
    Some(entries)
}

/// The commands that create a cluster from the logs in these places.
fn combination(places: &[String], cluster: &str) -> String {
    format!(
        "  raftctl snapshot save combined.snap --from {}\n  \
         raftctl cluster up -d --nodes 1 --name {} --restore combined.snap",
        places.join(" "),
        name_after(cluster, "combined")
    )
}

/// The refusal if the survivors seem to be a majority, but some are outdated copies, which never start. No plan is made
/// with a copy: its log may differ from the others within one term, so the plan could not list its losses.
fn refused_for_outdated(arguments: &Args, scans: &[Scan], directories: &[Option<PathBuf>]) -> Option<Failure> {
    let (mut others, mut places, mut names, mut saves) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for ((scan, directory), argument) in scans.iter().zip(directories).zip(&arguments.survivors) {
        if let Some(dir) = directory.as_ref().filter(|dir| layout::outdated_file(dir).exists()) {
            names.push(scan.node.clone());
            saves.push(format!("raftctl snapshot save {}.snap --from {}", scan.node, quoted_path(dir)));
        } else {
            others.push(scan.clone());
            places.push(quoted_path(Path::new(argument)));
        }
    }
    if names.is_empty() {
        return None;
    }
    let lost = [names.as_slice(), arguments.lost.as_slice()].concat();
    let failure = Failure::new(Code::NoRecoveryPlan, "cannot create a plan");
    let copies = format!("{} cannot start: an outdated copy (E0611) may have writes of its own", names.join(" "));
    let save = format!("save its state: {}", saves.join("; "));
    Some(match Plan::make(others, &lost) {
        Err(PlanError::Nobody) => failure.cause(copies).fix(save),
        Err(PlanError::Quorum { nodes }) => failure
            .cause(format!("{copies}; the others can still elect a leader"))
            .fix((format!("{save}; then start the others: "), raftctl("cluster start").with(nodes.join(" ")))),
        _ => {
            let (places, lost, out) = (places.join(" "), lost.join(","), quoted_path(&arguments.out));
            let plan = format!("raftctl recover plan {places} --lost {lost} --out {out}");
            failure
                .cause(format!("{copies}; the others are not a majority"))
                .fix(format!("{save}; then plan without it: {plan}"))
        }
    })
}

fn refused(error: &PlanError, scans: &[Scan], directories: &[Option<PathBuf>]) -> Failure {
    let failure = Failure::new(Code::NoRecoveryPlan, "cannot create a plan").because(error);
    match error {
        PlanError::Quorum { nodes } => {
            // A node that does not start may have the newest writes, so it must not be declared lost.
            let place = |(scan, directory): (&Scan, &Option<PathBuf>)| {
                directory.as_ref().map_or_else(|| format!("DIR-OF-{}", scan.node), |dir| quoted_path(dir))
            };
            let places: Vec<String> = scans.iter().zip(directories).map(place).collect();
            let otherwise = format!(
                "\nif one does not start, or they elect no leader, stop them and continue from all their logs:\n{}",
                combination(&places, scans.first().map_or("", |scan| &scan.cluster))
            );
            failure.fix(("start them: ", raftctl("cluster start").with(nodes.join(" ")), otherwise))
        }
        PlanError::Unaccounted { nodes } => {
            let other = scans.iter().find(|scan| nodes.contains(&scan.node));
            let other = other.map(|scan| format!("the scanned {} is an earlier member with that name\n", scan.node));
            let (other, nodes) = (other.unwrap_or_default(), nodes.join(","));
            failure.fix(format!("{other}scan them, or if they are lost for good: --lost {nodes}"))
        }
        PlanError::Found { node } => failure.fix(format!("remove either {node} from --lost, or its scan")),
        PlanError::Stranger { .. } | PlanError::Clusters { .. } | PlanError::Nobody | PlanError::Twice { .. } => {
            failure.fix("specify one scan for each surviving node, all of the same cluster")
        }
    }
}

pub(super) fn warn_of_forks(context: &Context, plan: &Plan) {
    for Scan { node, .. } in plan.forked() {
        context.printer.alert(format_args!(
            "{node} has a different history from {}, and may have acknowledged writes that this recovery drops\nsave \
             them on its machine: raftctl snapshot save {node}.snap --from DIR-OF-{node}",
            plan.chosen
        ));
    }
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
