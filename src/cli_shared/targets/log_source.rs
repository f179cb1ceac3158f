//! Finds the Raft logs that NODE|PATH arguments name, and explains why one cannot be read.

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use raftctl_cluster::file_failures::check_readable;
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::bundle::{self, Bundle};
use raftctl_inspect::format::has_name_of_process_log;
use raftctl_inspect::log::Source;
use raftctl_inspect::nodes::Nodes;
use raftctl_inspect::rescue::Sources;
use raftctl_inspect::unreadable::is_unreadable;
use raftctl_recovery::log_failures::{archive_failure, damaged, logs_in_bundle};
use raftctl_storage::layout;
use raftctl_storage::reader::Damage;

use crate::Context;
use crate::targets::selection;

/// The logs that NODE|PATH arguments name: one with `/` or `.` is a path, others are nodes of the selected local
/// cluster. A bundle or a directory stands for all nodes in it, and no argument for all nodes of that cluster.
pub fn sources(context: &Context, arguments: &[OsString]) -> Result<Nodes, Failure> {
    if arguments.is_empty() {
        return local_nodes(context);
    }
    let mut nodes = Nodes::default();
    for argument in arguments {
        nodes.extend(match bundle_in(argument)? {
            Some(bundle) => Nodes::of(logs_in_bundle(&bundle)?),
            None => {
                // A directory that is closed must not hide the others.
                let is_one_of_several = arguments.len() > 1 && is_path(argument) && Path::new(argument).is_dir();
                let source = match node_or_directory(context, argument) {
                    Err(_) if is_one_of_several => Source::at(argument),
                    source => source?,
                };
                match nodes_below(&source) {
                    Some(mut nodes) => {
                        nodes.logs.extend(Sources::find(std::slice::from_ref(&source.path)).members);
                        nodes
                    }
                    None => Nodes::of(members_below(source)),
                }
            }
        });
    }
    warn_of_redaction(context, &nodes.logs);
    Ok(nodes)
}

fn local_nodes(context: &Context) -> Result<Nodes, Failure> {
    let (cluster, _) = selection::local_cluster(context)?;
    let mut all: Vec<Source> =
        selection::nodes(&cluster)?.into_iter().map(|node| Source::of_node(node.name, node.directory)).collect();
    // The cluster knows its nodes by their settings, which may be lost or closed. Former nodes have a dot in their names.
    let without_settings = |source: &Source| {
        let name = source.path.file_name()?.to_str().filter(|name| !name.contains('.'))?;
        (!layout::node_file(&source.path).is_file()).then(|| Source::of_node(name, &source.path))
    };
    all.extend(Nodes::at(&cluster.directory.join("nodes")).sources().filter_map(without_settings));
    if all.is_empty() {
        return Err(Failure::new(Code::UnknownNode, format!("{} has no nodes on this machine", cluster.name))
            .fix("specify the directory of a node, or a bundle"));
    }
    Ok(Nodes::of(all))
}

/// The log that one NODE|PATH argument names, for commands that use only one log.
pub fn source(context: &Context, argument: &OsString) -> Result<Source, Failure> {
    let source = match bundle_in(argument)? {
        Some(bundle) => {
            let mut logs = logs_in_bundle(&bundle)?;
            if logs.len() > 1 {
                let names: Vec<String> = logs.iter().map(Source::name).collect();
                return Err(Failure::new(
                    Code::NotInBundle,
                    format!("{} contains several logs", bundle.path().display()),
                )
                .cause("this command needs a single log")
                .fix(format!("choose one of: {}", names.join(", "))));
            }
            logs.remove(0)
        }
        None => {
            let mut logs = members_below(node_or_directory(context, argument)?);
            if logs.len() > 1 {
                let names: Vec<String> = logs.iter().map(Source::name).collect();
                return Err(Failure::new(Code::Usage, format!("{} contains several etcd members", argument.display()))
                    .cause("this command needs a single log")
                    .fix(format!("choose one of: {}", names.join(", "))));
            }
            logs.remove(0)
        }
    };
    warn_of_redaction(context, std::slice::from_ref(&source));
    Ok(source)
}

/// Whether the argument is a bundle or a directory of nodes, and names no node in it.
pub fn is_whole_cluster(context: &Context, argument: &OsString) -> Result<bool, Failure> {
    let is_directory = || is_path(argument) || node_named(context, &argument.to_string_lossy()).is_err();
    Ok(match bundle_in(argument)? {
        Some(bundle) => bundle.named().is_none(),
        None => nodes_below(&Source::at(argument)).is_some() && is_directory(),
    })
}

/// The logs of all nodes, if the source is a path in the `nodes` of a cluster's directory.
pub fn logs_around(source: &Source) -> Vec<Source> {
    let data = source.data_dir().filter(|_| source.node.is_none() && !source.is_bundled());
    let nodes = data.as_deref().and_then(|data| data.parent()?.parent()).filter(|above| above.ends_with("nodes"));
    nodes.map(|nodes| Nodes::at(nodes).logs).unwrap_or_default()
}

/// The nodes in a directory that is no log itself, such as a copy of a cluster.
fn nodes_below(source: &Source) -> Option<Nodes> {
    let nodes = (source.node.is_none() && source.path.is_dir()).then(|| Nodes::at(&source.path))?;
    let has_others = nodes.sources().any(|node| node != source);
    (has_others && (!nodes.logs.is_empty() || members_below(source.clone()) == [source.clone()])).then_some(nodes)
}

/// Prints what the readers of a log have skipped or doubted.
pub fn print_warnings(context: &Context, source: &Source) {
    source.take_warnings().iter().for_each(|warning| context.printer.alert(warning));
}

/// The other logs of the same local cluster or bundle. A path stands alone.
pub fn logs_beside(context: &Context, source: &Source) -> Vec<Source> {
    let all = if source.is_bundled() {
        bundle::open(&source.path).ok().flatten().map(|bundle| bundle.logs())
    } else {
        source.node.as_ref().and_then(|_| Some(sources(context, &[]).ok()?.sources().cloned().collect()))
    };
    let all = all.filter(|all| all.iter().any(|log| log.name() == source.name()));
    all.into_iter().flatten().filter(|log| log.name() != source.name()).collect()
}

/// The members of etcd below a directory that is no log itself; otherwise the source alone.
fn members_below(source: Source) -> Vec<Source> {
    if source.node.is_some() || !source.path.is_dir() || source.walk().is_ok() {
        return vec![source];
    }
    let members = Sources::find(std::slice::from_ref(&source.path)).members;
    if members.is_empty() { vec![source] } else { members }
}

/// The bundle in an argument such as `bundle.tar`, or `bundle.tar:n1` for one log in it.
fn bundle_in(argument: &OsString) -> Result<Option<Bundle>, Failure> {
    match is_path(argument) {
        true => bundle::open(Path::new(argument)).map_err(|error| archive_failure(&error)),
        false => Ok(None),
    }
}

fn warn_of_redaction(context: &Context, sources: &[Source]) {
    let names: Vec<String> = sources.iter().filter(|source| source.is_redacted()).map(Source::name).collect();
    if !names.is_empty() {
        context.printer.alert(format_args!(
            "{}: values were redacted and snapshots omitted, so the results of conditions and the reconstructed state \
             may be wrong",
            names.join(" ")
        ));
    }
}

/// Whether an argument means files on this machine, provided that no local node has this name.
pub fn names_files(argument: &OsString) -> bool {
    is_path(argument) || has_members(argument)
}

fn has_members(argument: &OsString) -> bool {
    nodes_below(&Source::at(argument)).is_some()
        || Path::new(argument).is_dir() && !Sources::find(&[argument.into()]).members.is_empty()
}

fn is_path(argument: &OsString) -> bool {
    argument.as_bytes().iter().any(|byte| matches!(byte, b'/' | b'.'))
}

fn node_or_directory(context: &Context, argument: &OsString) -> Result<Source, Failure> {
    if is_path(argument) {
        let path = PathBuf::from(argument);
        check_readable(&path).map_err(|failure| {
            if path.exists() || !has_name_of_process_log(&path) {
                return failure;
            }
            let (messages, writes) = (raftctl("cluster logs"), raftctl("log show"));
            failure.fix((
                "for the messages of the nodes' processes: ",
                messages,
                "\nfor the writes in the Raft log: ",
                writes,
            ))
        })?;
        return Ok(Source::with_part_at(&path).unwrap_or_else(|| Source::at(path)));
    }
    let node = node_named(context, &argument.to_string_lossy());
    let here = Source::at(argument);
    let is_node_here = here.path.is_dir() && here.data_dir().is_some();
    if let Ok(node) = &node
        && is_node_here
        && std::fs::canonicalize(&here.path).ok() != std::fs::canonicalize(&node.path).ok()
    {
        let (name, place) = (argument.display(), node.path.display());
        context.printer.warning(format_args!(
            "{name} is the selected cluster's node in {place}; for the directory here, write ./{name}"
        ));
    }
    // A node comes first, because a directory with its name may be there by chance.
    node.or_else(|failure| if is_node_here || has_members(argument) { Ok(here) } else { Err(failure) })
}

fn node_named(context: &Context, name: &str) -> Result<Source, Failure> {
    let (cluster, _) = selection::local_cluster(context)?;
    let node = selection::node_named(&cluster, name).map_err(|failure| match failure.code {
        Code::UnknownNode if name.parse::<u64>().is_ok() => {
            let entry = ("for the log entry with that index: ", raftctl("log show").with("--index").with(name));
            match selection::node_named(&cluster, &format!("n{name}")) {
                Ok(node) => {
                    let line = same_command().omit("source").omit("sources").with_arguments([node.name]);
                    failure.fix(entry).or_try(("for the node with that number: ", line))
                }
                Err(_) => failure.fix(entry),
            }
        }
        Code::UnknownNode => failure.fix(format!("use one of these names, or a path such as ./{name}")),
        _ => failure,
    })?;
    Ok(Source::of_node(node.name, without_link(node.directory)))
}

/// The directory that the link of a node points to. On a host, the link exists only while this command runs.
pub fn without_link(directory: PathBuf) -> PathBuf {
    std::fs::read_link(&directory).ok().filter(|target| target.is_absolute()).unwrap_or(directory)
}

/// The result of a command that has printed everything it could read.
pub fn damage_failure(context: &Context, damage: &[Damage]) -> Result<Exit, Failure> {
    let Some(worst) = worst(damage) else { return Ok(Exit::Done) };
    for other in damage.iter().filter(|finding| *finding != worst) {
        context.printer.warning(other);
    }
    Err(damaged(worst))
}

/// The finding that decides the exit code: the first damage, or else the first failed read.
pub fn worst(findings: &[Damage]) -> Option<&Damage> {
    findings.iter().min_by_key(|finding| is_unreadable(finding))
}
