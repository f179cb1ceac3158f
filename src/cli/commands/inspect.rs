//! `raftctl inspect`: shows the kind and the content of a file or directory.

use std::path::{Path, PathBuf};

use raftctl_cluster::file_failures::{AFTER_FAILED_READ, cannot_read};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::identify::{Finding, IdentifyError, identify};
use raftctl_inspect::rescue::Sources;
use raftctl_recovery::log_failures::{AFTER_DAMAGE, archive_failure};

use crate::Context;
use crate::base::facts;
use crate::targets::log_source::without_link;
use crate::targets::selection;
use crate::terminal::output::object;
use crate::terminal::progress::with_spinner;

mod details;
mod summary;

/// Identify raftctl files and directories, and show their contents
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inspect offline"), add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl inspect n1
  raftctl inspect ~/.local/state/raftctl/demo
  raftctl inspect ~/.local/state/raftctl/demo/nodes/n1/data/hard_state
  raftctl inspect ~/.local/state/raftctl/demo/nodes/n1/data/log/*.seg -o json
  raftctl inspect demo.tar
  raftctl inspect with-log.tar:n1/data/hard_state

The first line says whether anything is damaged; the exit code is then 7. Nodes, clusters and bundles are summarised,
and -v lists every file in them. For a log, a diagram of its segments shows which parts are covered by a snapshot,
committed, synced, dead, torn or damaged. Works while nodes are running, and changes nothing. Bundles are read directly;
FILE:NODE selects one node in a bundle. Private keys are never printed.")]
pub struct Args {
    /// Files, directories, bundles, or nodes of the selected local cluster [default: that cluster]
    #[arg(value_name = "NODE|PATH", value_hint = clap::ValueHint::AnyPath)]
    pub paths: Vec<PathBuf>,
}

pub fn run(context: &Context, mut arguments: Args) -> Result<Exit, Failure> {
    if arguments.paths.is_empty() {
        arguments.paths.push(selection::local_cluster(context)?.0.directory);
    }
    let mut findings = Vec::new();
    let mut refused = None;
    for path in &arguments.paths {
        let path = &node_or_path(context, path);
        match with_spinner(context, &format!("inspecting {}", path.display()), || identify_all(context, path)) {
            Ok(found) => findings.extend(found),
            Err(error) => refused = refused.or(Some(refusal(&error))),
        }
    }
    if context.printer.is_table() {
        summary::print(context, &findings)?;
    } else {
        context.printer.document("raftctl.inspection/v1", &object! { findings: findings.clone() })?;
    }
    if let Some(damaged) = findings.iter().find(|finding| finding.is_damaged()) {
        let failure = Failure::new(Code::Damaged, format!("{} is damaged", damaged.path.display()))
            .cause(first_damage(damaged).unwrap_or_default());
        let paths: Vec<String> = arguments.paths.iter().map(|path| quoted_path(path)).collect();
        let rescue = raftctl("snapshot save").with(format_args!("rescued.db --from {}", paths.join(" ")));
        return Err(match damaged.kind {
            "etcd-member" => failure.fix(("keep a copy, and rescue the remaining data with ", rescue)),
            _ => failure.fix(AFTER_DAMAGE),
        });
    }
    let unchecked = findings.iter().find_map(Finding::first_unreadable).map(|part| {
        Failure::new(Code::Unreadable, format!("{} was not checked", part.path.display()))
            .cause(part.about.clone())
            .fix(AFTER_FAILED_READ)
    });
    refused.or(unchecked).map_or(Ok(Exit::Done), Err)
}

/// What is at a path. A directory that is nothing by itself stands for the members of etcd below it.
fn identify_all(context: &Context, path: &Path) -> Result<Vec<Finding>, IdentifyError> {
    match identify(path) {
        Err(error @ IdentifyError::Foreign { .. }) if path.is_dir() => {
            let Sources { members, unused, .. } = Sources::find(&[path.to_path_buf()]);
            if members.is_empty() {
                return Err(error);
            }
            unused.iter().for_each(|one| context.printer.note(format_args!("not read: {}: {}", one.path, one.reason)));
            members.iter().map(|member| identify(&member.path)).collect()
        }
        found => found.map(|finding| vec![finding]),
    }
}

/// An argument without `/` or `.` is the name of a node, unless a file has this name.
fn node_or_path(context: &Context, argument: &Path) -> PathBuf {
    let name = argument.to_str().filter(|name| !name.contains(['/', '.']) && !argument.exists());
    let node = name.and_then(|name| {
        let selected = selection::local_cluster(context).ok();
        let node = selected.and_then(|(cluster, _)| selection::node_named(&cluster, name).ok());
        let cluster = || selection::find(&selection::home(&context.environment).ok()?, name);
        node.map(|node| without_link(node.directory)).or_else(|| Some(cluster()?.directory))
    });
    node.unwrap_or_else(|| argument.to_owned())
}

fn refusal(error: &IdentifyError) -> Failure {
    match error {
        IdentifyError::Read { path, source } if source.kind() != std::io::ErrorKind::NotFound => {
            cannot_read(path, source)
        }
        IdentifyError::Read { path, .. } => Failure::new(
            Code::Unreadable,
            format!("cannot inspect {}", path.display()),
        )
        .because(error)
        .fix(("specify a path, a node or a cluster; `", raftctl("cluster ls"), "` lists the clusters")),
        IdentifyError::Foreign { .. } => Failure::new(Code::UnknownFormat, error.to_string()),
        IdentifyError::Archive(error) => archive_failure(error),
    }
}

fn first_damage(finding: &Finding) -> Option<String> {
    finding.damage.first().cloned().or_else(|| finding.inside.iter().find_map(first_damage))
}
