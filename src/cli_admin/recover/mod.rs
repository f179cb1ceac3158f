//! `raftctl recover`: continues after the permanent loss of a majority of the nodes.
//!
//! `hosts` is for a cluster that is managed over SSH. The subcommands are the steps of `raftctl_recovery::manual`.

mod apply;
mod fence;
mod hosts;
mod plan;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::{check_output_file, write_file};
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::targets::log_source::source;
use raftctl_cluster::replacing::evidence::Preference;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::recovery_plan::Plan;
use raftctl_inspect::survivor::{MemberIds, Scan, Survivor};
use raftctl_recovery::manual;
use raftctl_storage::disk::{self, RealDisk};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Maximum size of a scan or plan.
const DOCUMENT_BYTES_MAX: usize = 16 * 1024 * 1024;

const SCAN_SCHEMA: &str = "raftctl.recover-scan/v1";
const PLAN_SCHEMA: &str = "raftctl.recover-plan/v1";

/// A scan or a plan, as it is in a file and as it is printed.
#[derive(Serialize, Deserialize)]
struct Document<T> {
    schema: String,
    #[serde(flatten)]
    value: T,
}

/// The content of a scan's document.
#[derive(Serialize, Deserialize)]
struct ScanWithIds {
    #[serde(flatten)]
    scan: Scan,
    /// Empty in the scan of an older version.
    #[serde(default)]
    member_ids: MemberIds,
}

impl From<Survivor> for ScanWithIds {
    fn from(survivor: Survivor) -> ScanWithIds {
        ScanWithIds { member_ids: survivor.member_ids(), scan: survivor.scan }
    }
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Preferred {
    Archive,
    Survivor,
}

impl From<Preferred> for Preference {
    fn from(preferred: Preferred) -> Preference {
        match preferred {
            Preferred::Archive => Preference::Archive,
            Preferred::Survivor => Preference::Survivor,
        }
    }
}

/// Recover a cluster after the permanent loss of a majority
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Back up and recover"), add = facts::chooses_no_cluster().last_resort())]
#[command(disable_help_subcommand = true, arg_required_else_help = true)]
#[command(override_usage = "raftctl recover [OPTIONS] <FILE>\n       raftctl recover <COMMAND>")]
#[command(after_help = "\
Examples:
  # on a server, with your own hosts and paths:
  raftctl recover prod.yaml --dry-run
  raftctl recover prod.yaml
  raftctl recover prod.yaml --prefer archive
  raftctl recover scan /srv/raft/n1 --out n1.json
  raftctl recover plan n1.json n2.json --lost n3,n4,n5 --out plan.json
  raftctl recover report plan.json
  raftctl recover apply plan.json --data-dir /srv/raft/n2

Use this only if a majority of the voters is lost for good: entries that only the lost nodes had are lost, even if
they were acknowledged. As long as a majority still exists, start it instead.

With FILE, it reads all survivors over SSH, shows what may be lost, and asks. It then builds the cluster of the file
from the newest data, and deletes nothing. Applications keep their certificates. If this is interrupted, run the same
command again.

The subcommands are for machines that were set up by hand. docs/emergencies/lost-quorum.md has the steps, also for pods.

For a local cluster, run `cluster down`, and scan the survivors in the directory that `cluster ls` shows. Plan and apply,
and then run `cluster start` and `cluster scale 3`, each with `--cluster NAME-recovered`.")]
#[group(id = "RecoverArgs")]
pub struct Args {
    #[command(flatten)]
    pub hosts: hosts::Args,

    #[command(subcommand)]
    pub command: Option<Command>,
}

#[derive(Clone, Debug, clap::Subcommand)]
pub enum Command {
    /// Save a summary of what a surviving node has
    Scan(ScanArgs),
    /// Choose the node to continue from, and list what may be lost
    Plan(plan::Args),
    /// Create a new single-node cluster from the chosen node (asks for confirmation)
    Apply(apply::Args),
    /// Print a plan, and verify that it was not changed
    Report(ReportArgs),
    /// Fence the witness of a replaced cluster (asks for confirmation)
    Fence(fence::Args),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl recover scan n1 --out n1.json
  raftctl recover scan with-log.tar:n1 --out n1.json
  # on a server, with your own hosts and paths:
  raftctl recover scan /srv/raft/n1

The node must be stopped. The scan is small and contains no values, only the identity of the node, the extent of its
log by terms, what it knows to be committed, and the members.")]
pub struct ScanArgs {
    /// Node directory, node of the selected cluster, or node in a bundle
    #[arg(value_name = "NODE|DIR")]
    pub source: OsString,

    /// Output file [default: stdout]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub out: Option<PathBuf>,

    /// Overwrite an existing file
    #[arg(long, requires = "out")]
    pub force: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl recover report plan.json
  raftctl recover report plan.json -o json")]
pub struct ReportArgs {
    /// Plan written by `recover plan`
    #[arg(value_name = "PLAN", value_hint = clap::ValueHint::FilePath)]
    pub plan: PathBuf,
}

pub fn run(context: &Context, Args { hosts, command }: Args) -> Result<Exit, Failure> {
    let command = match (&hosts.file, command) {
        (Some(path), None) => return hosts::run(context, path, &hosts),
        (None, Some(command)) => command,
        _ => {
            let failure = Failure::new(Code::Usage, "`recover` needs either a cluster file or a subcommand");
            return Err(failure.fix(raftctl("recover").with("--help")));
        }
    };
    match command {
        Command::Scan(arguments) => scan(context, &arguments),
        Command::Plan(arguments) => plan::run(context, &arguments),
        Command::Apply(arguments) => apply::run(context, &arguments),
        Command::Fence(arguments) => fence::run(context, &arguments),
        Command::Report(arguments) => {
            let plan = read_plan(&arguments.plan)?;
            plan::print(context, &plan)?;
            manual::plan::warn_of_dropped(context, &plan, None, &[]);
            Ok(Exit::Done)
        }
    }
}

fn scan(context: &Context, arguments: &ScanArgs) -> Result<Exit, Failure> {
    let source = source(context, &arguments.source)?;
    let document = ScanWithIds::from(manual::scan(context, &source)?);
    let scan = &document.scan;
    if source.is_outdated() {
        context.printer.alert(format_args!(
            "{node} is an outdated copy (E0611), which its scan does not show; if another node survived, keep this \
             directory, and plan with --lost {node} instead of this scan",
            node = scan.node
        ));
    }
    if let Some(damage) = &scan.damage {
        context.printer.alert(format_args!("a recovery ignores everything after entry {}: {damage}", scan.last));
    }
    let Some(out) = &arguments.out else {
        context.printer.document(SCAN_SCHEMA, &document)?;
        return Ok(Exit::Done);
    };
    save(out, arguments.force, SCAN_SCHEMA, &document)?;
    context.printer.note(format_args!(
        "{}: {} ends at entry {}@{}, with entries up to {} known to be committed",
        out.display(),
        scan.node,
        scan.last,
        scan.last_term,
        scan.commit
    ));
    Ok(Exit::Done)
}

/// Writes a JSON document. Replaces an existing file only with `force`.
fn save<T: Serialize>(path: &Path, force: bool, schema: &str, value: &T) -> Result<(), Failure> {
    check_output_file(path, force)?;
    let document = Document { schema: schema.to_owned(), value };
    let mut text = serde_json::to_vec_pretty(&document).expect("scans and plans are plain data");
    text.push(b'\n');
    write_file(path, &text)
}

fn read_document<T: DeserializeOwned>(path: &Path, schema: &str, what: &str) -> Result<T, Failure> {
    let bytes = disk::read_whole(&RealDisk, path, DOCUMENT_BYTES_MAX)
        .map_err(|error| Failure::new(Code::Unreadable, format!("cannot read {}", path.display())).because(&error))?;
    let is_not = || Failure::new(Code::InvalidPlan, format!("{} is not {what}", path.display()));
    let text = files::text_in(&path.display().to_string(), &bytes)?;
    let document: Document<T> = serde_json::from_str(&text).map_err(|error| is_not().because(&error))?;
    match document.schema == schema {
        true => Ok(document.value),
        false => Err(is_not().cause(format!("its schema is {}, but this version reads {schema}", document.schema))),
    }
}

fn read_plan(path: &Path) -> Result<Plan, Failure> {
    let plan: Plan = read_document(path, PLAN_SCHEMA, "a recovery plan")?;
    plan.verify().map_err(|error| {
        Failure::new(Code::InvalidPlan, format!("cannot use {}", path.display()))
            .because(&error)
            .exit(Exit::Corrupt)
            .fix(("create the plan again: ", raftctl("recover plan")))
    })?;
    Ok(plan)
}
