//! `raftctl inspect`: shows the kind and the content of a file or directory.

use std::path::{Path, PathBuf};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::log_source::without_link;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::terminal::output::object;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_cluster::file_failures::{AFTER_FAILED_READ, cannot_read};
use raftctl_cluster::quoting::{path_argument, quoted_path};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::format::{Format, format_of};
use raftctl_inspect::identify::{Finding, IdentifyError, identify};
use raftctl_inspect::log::Source;
use raftctl_inspect::nodes::Nodes;
use raftctl_inspect::rescue::Sources;
use raftctl_recovery::log_failures::{after_damage, archive_failure, unusable_file};
use raftctl_storage::disk::RealDisk;

mod archive;
mod details;
mod file;
mod summary;

const AFTER_DAMAGED_COPY: &str = "keep this file, and copy it again from its source, or use another one";

/// With an older term and vote, a node could vote twice.
const AFTER_DAMAGED_STATE: &str = "never put an older copy in its place; if the node's own file is damaged, replace \
                                   the node as in docs/emergencies/damaged-node.md";

const AFTER_DAMAGED_IDENTITY: &str = "copy it again from its source; if it is a node's only copy, replace the node as \
                                      in docs/emergencies/damaged-node.md";

const AFTER_UNKNOWN_FORMAT: &str = "specify a node, a segment, a snapshot, an export or a bundle; if it is a copy of \
                                    one, its start is damaged, so copy it again from its source";

/// Words that users type as if `inspect` had subcommands.
const LOG_WORDS: [&str; 4] = ["log", "logs", "wal", "entries"];

/// Endings of the files of data that `submit -f` imports.
const IMPORT_ENDINGS: [&str; 4] = [".csv", ".json", ".jsonl", ".env"];

/// Identify raftctl files and directories, and show their contents
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Inspect offline"), add = facts::chooses_no_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl inspect n1
  raftctl inspect ~/.local/state/raftctl/demo
  raftctl inspect ~/.local/state/raftctl/demo/nodes/n1/data/hard_state
  raftctl inspect ~/.local/state/raftctl/demo/nodes/n1/data/log/*.seg -o json
  raftctl inspect backup.snap
  raftctl inspect demo.tar
  raftctl inspect with-log.tar:n1/data/hard_state

The first line says whether the path was checked, and whether anything is damaged; damage exits with 7. For a log file,
an export or a snapshot, it then shows whose it is, which entries and times it covers, and how it ends. Nodes, clusters
and bundles are summarised, with the files that were not checked.
A diagram shows which parts of a log are covered by a snapshot, committed, synced, replaced, torn or damaged. -v lists
every file and every field. Works while nodes are running, and changes nothing. Bundles are read directly; FILE:NODE
selects one node in a bundle. Private keys are never printed.

A file that cannot be read or has an unknown format exits with 2. So does a directory with more than 1,000 entries,
whose files you can name instead. In JSON, `facts.unchecked` says why a file was not checked in full. Signatures of
certificates are not verified, and only `log verify` checks the snapshots in data/kept.")]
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
    for argument in &arguments.paths {
        let path = &node_or_path(context, argument);
        let progress = Progress::new(context, format!("inspecting {}", argument.display()), bytes_to_read(path));
        match identify_all(path, &|bytes| progress.advance(bytes)) {
            Ok(found) => findings.extend(found),
            Err(error) => refused = refused.or(Some(refusal(&error))),
        }
    }
    if context.printer.is_table() {
        print(context, &findings)?;
    } else {
        context.printer.document("raftctl.inspection/v1", &object! { findings: findings.clone() })?;
    }
    if let Some(damaged) = findings.iter().find(|finding| finding.is_damaged()) {
        return Err(damage_failure(damaged, &arguments.paths));
    }
    refused.or_else(|| findings.iter().find_map(unchecked_failure)).map_or(Ok(Exit::Done), Err)
}

/// The next step depends on the file that is damaged, not on the directory that was named.
fn damage_failure(damaged: &Finding, arguments: &[PathBuf]) -> Failure {
    let parts = damaged_parts(damaged);
    let first = parts.iter().find_map(|part| part.damage.first());
    let failure = Failure::new(Code::Damaged, format!("{} is damaged", damaged.path.display()))
        .cause(first.cloned().unwrap_or_default());
    // A log also reports the damage of its hard state. The last part with the same damage is the file itself.
    let file = parts.iter().rfind(|part| part.damage.first() == first).unwrap_or(&damaged);
    let paths: Vec<String> = arguments.iter().map(|path| quoted_path(path)).collect();
    let rescue = raftctl("snapshot save").with(format_args!("rescued.db --from {}", paths.join(" ")));
    match file.kind {
        _ if damaged.kind == "etcd-member" => failure.fix(("keep a copy, and rescue the remaining data with ", rescue)),
        "segment" | "log-directory" | "data-directory" | "node-directory" | "etcd-log" => failure.fix(after_damage()),
        "snapshot" if damaged.kind == "bundle" || Source::at(&file.path).data_dir().is_some() => {
            failure.fix(after_damage())
        }
        "hard-state" | "starts" => failure.fix(AFTER_DAMAGED_STATE),
        "node-file" | "certificate" | "private-key" => failure.fix(AFTER_DAMAGED_IDENTITY),
        _ => failure.fix(AFTER_DAMAGED_COPY),
    }
}

/// The error for a file that could not be read, or that was passed over in a directory of backups.
fn unchecked_failure(finding: &Finding) -> Option<Failure> {
    if let Some(part) = finding.first_unreadable() {
        let failure = Failure::new(Code::Unreadable, format!("{} was not checked", part.path.display()));
        return Some(failure.cause(part.about.clone()).fix(AFTER_FAILED_READ));
    }
    match finding.kind {
        "foreign" => Some(refusal(&IdentifyError::Foreign { path: finding.path.clone() })),
        "omitted" => Some(
            Failure::new(Code::Unreadable, format!("{} was not fully checked", finding.path.display()))
                .cause(finding.why_unchecked().unwrap_or_default())
                .fix(("name the files: ", raftctl("inspect").with(format_args!("{}/*", path_argument(&finding.path))))),
        ),
        _ => None,
    }
}

fn print(context: &Context, findings: &[Finding]) -> Result<(), Failure> {
    let printer = &context.printer;
    let mut has_more = false;
    for (at, finding) in findings.iter().enumerate() {
        if at > 0 {
            printer.line("")?;
        }
        summary::print_verdict(context, finding)?;
        if printer.is_verbose() {
            details::print(context, finding, 0)?;
        } else if let Some(content) = file::Content::of(finding) {
            file::print(context, finding, content)?;
            if let Some(advice) = file::next_step(finding, content) {
                printer.next_step(advice);
            }
        } else if summary::print(context, finding)? {
            has_more = true;
        } else {
            details::print(context, finding, 0)?;
            if summary::text(finding, "schema").starts_with("raftctl.item/") && finding.path.is_file() {
                printer.next_step(file::check_import(&finding.path));
            }
        }
    }
    if has_more {
        printer.note("-v shows every file, and `raftctl log show` the entries of a node");
    }
    Ok(())
}

/// What is at a path. A directory that is nothing by itself stands for the members of etcd below it, or else for its
/// nodes and other entries, if one of them holds data.
fn identify_all(path: &Path, progress: &dyn Fn(u64)) -> Result<Vec<Finding>, IdentifyError> {
    let error = match identify_one(path, progress) {
        Err(error @ IdentifyError::Foreign { .. }) if path.is_dir() => error,
        found => return found.map(|finding| vec![finding]),
    };
    let Sources { members, unused, .. } = Sources::find(&[path.to_path_buf()]);
    if !members.is_empty() {
        let others = unused.into_iter().map(|one| Ok(Finding::new(Path::new(&one.path), "other", one.reason)));
        return members.iter().map(|member| identify_one(&member.path, progress)).chain(others).collect();
    }
    let nodes: Vec<PathBuf> = Nodes::at(path).sources().map(|node| node.path.clone()).filter(|it| it != path).collect();
    let mut entries = children(path);
    if nodes.is_empty() && !entries.iter().any(|entry| holds_data(entry)) {
        return Err(error);
    }
    entries.retain(|entry| !nodes.iter().any(|node| node.starts_with(entry)));
    let omitted = Finding::omit_excess(path, &mut entries);
    // Among backups, an unknown file may be a damaged one. Beside nodes, it is just another file.
    let identify = |entry: &PathBuf| {
        if entry.exists() && !entry.is_file() && !holds_data(entry) {
            return Finding::new(entry, "other", "a directory or a special file; name it to inspect it");
        }
        match identify_entry(entry, progress) {
            found if !nodes.is_empty() && found.kind == "foreign" => Finding::new(entry, "other", found.about),
            found => found,
        }
    };
    let of_nodes = nodes.iter().map(|node| identify_entry(node, progress));
    Ok(of_nodes.chain(entries.iter().map(identify)).chain(omitted).collect())
}

/// A node or an entry of a directory. What cannot be identified is a finding too, so that the rest is shown.
fn identify_entry(path: &Path, progress: &dyn Fn(u64)) -> Finding {
    match identify_one(path, progress) {
        Ok(finding) => finding,
        Err(IdentifyError::Foreign { .. }) => Finding::foreign(path),
        Err(IdentifyError::Read { source, .. }) => Finding::unreadable(path, &source),
        Err(IdentifyError::Archive(error)) => Finding::unreadable(path, &error),
    }
}

fn identify_one(path: &Path, progress: &dyn Fn(u64)) -> Result<Finding, IdentifyError> {
    match identify(path, progress) {
        Err(foreign @ IdentifyError::Foreign { .. }) if path.exists() => {
            let found = archive::identify(path).map_err(|source| IdentifyError::Read { path: path.into(), source })?;
            found.ok_or(foreign)
        }
        found => found,
    }
}

/// Whether a path is a segment, a snapshot, or the folder of an archive.
fn holds_data(path: &Path) -> bool {
    // Opening a pipe or a device could block.
    if path.is_file() {
        matches!(format_of(&RealDisk, path), Some(Format::Segment | Format::Snapshot))
    } else {
        path.is_dir() && matches!(archive::identify(path), Ok(Some(_)))
    }
}

fn children(directory: &Path) -> Vec<PathBuf> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// An estimate for the progress bar: the length of a file, or that of the logs and snapshots of a node or a cluster.
fn bytes_to_read(path: &Path) -> u64 {
    if !path.is_dir() {
        return path.metadata().map_or(0, |metadata| metadata.len());
    }
    let nodes = Nodes::at(path).logs;
    let logs = if nodes.is_empty() { vec![Source::at(path)] } else { nodes };
    logs.iter().map(|log| log.length_bytes() + log.snapshot_bytes()).sum()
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
        IdentifyError::Read { path, .. } if LOG_WORDS.iter().any(|word| path == Path::new(word)) => {
            Failure::new(Code::Unreadable, format!("there is no file, node or cluster named {}", path.display()))
                .fix(("to list the entries of the Raft log: ", raftctl("log show")))
                .or_try(("to check the logs of all nodes: ", raftctl("inspect")))
        }
        IdentifyError::Read { path, .. } => Failure::new(
            Code::Unreadable,
            format!("cannot inspect {}", path.display()),
        )
        .because(error)
        .fix(("specify a path, a node or a cluster; `", raftctl("cluster ls"), "` lists the clusters")),
        IdentifyError::Foreign { path } => {
            let unusable = format_of(&RealDisk, path).and_then(|format| unusable_file(path, format));
            let failure = Failure::new(Code::UnknownFormat, error.to_string());
            let may_be_import = IMPORT_ENDINGS.iter().any(|ending| path.to_string_lossy().ends_with(ending));
            match unusable {
                Some(unusable) => unusable,
                None if path.is_dir() => {
                    failure.fix("specify the directory of a node or a cluster, or the one above it")
                }
                None if may_be_import => failure.fix(file::check_import(path)),
                None => failure.fix(AFTER_UNKNOWN_FORMAT),
            }
        }
        IdentifyError::Archive(error) => archive_failure(error),
    }
}

/// The findings with damage of their own, each before its parts.
fn damaged_parts(finding: &Finding) -> Vec<&Finding> {
    let own = Some(finding).filter(|finding| !finding.damage.is_empty());
    own.into_iter().chain(finding.inside.iter().flat_map(damaged_parts)).collect()
}
