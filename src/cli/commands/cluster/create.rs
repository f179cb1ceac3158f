//! Creates the cluster of `cluster up` on this machine, perhaps from a backup.

use std::net::SocketAddr;

use raftctl_cluster::make::{self, Backup, NewCluster};
use raftctl_cluster::spec::Spec;
use raftctl_cluster::steps::Description;
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::Failure;
use raftctl_diagnostic::advice::raftctl;
use raftctl_node::wall_ms;
use raftctl_storage::layout::NodeFile;

use super::check::addresses;
use super::request::{Request, given_name};
use crate::Context;
use crate::targets::new_cluster::creation_failure;
use crate::targets::selection::{self, LocalCluster};
use crate::terminal::progress::with_spinner;
use crate::text::words::counted;

pub(super) fn describe_backup(backup: &Backup) -> String {
    let Backup { cluster_id, loaded, .. } = backup;
    let (keys, last) = (counted(loaded.image.map().len(), "key"), loaded.meta.last);
    let program = if loaded.image.program().is_some() { " and the state of a program," } else { "" };
    match backup.is_of_etcd() {
        true => format!("{keys} as of etcd revision {}", last.index),
        false => format!("{keys}{program} as of entry {last} of cluster {cluster_id}"),
    }
}

pub(super) fn create(context: &Context, request: &Request, takeover: &Takeover) -> Result<(), Failure> {
    let Request { cluster, backup, arguments, description, .. } = request;
    let Description { spec, file, .. } = description.as_ref().expect("only a description leads to a new cluster");
    let new_cluster = NewCluster {
        directory: &cluster.directory,
        spec,
        file: file.as_deref(),
        wall_ms: wall_ms(),
        backup: backup.as_ref(),
        node_dir: None,
        external_ca: arguments.external_ca,
        elsewhere: &addresses_elsewhere(context, request)?,
        entry_version: raftctl_raft::ENTRY_VERSION_NEWEST,
    };
    let made = match backup {
        None => make::make_with(&new_cluster, takeover),
        Some(_) => with_spinner(context, "restoring", || make::make_with(&new_cluster, takeover)),
    };
    made.map_err(|error| creation_failure(&cluster.name, &error))?;
    let (name, printer) = (&cluster.name, &context.printer);
    printer.note(format_args!("{name}: created in {}", cluster.directory.display()));
    if arguments.external_ca {
        let authority = cluster.directory.join(make::AUTHORITY_DIRECTORY);
        printer.note(format_args!("the CA key is in {}; keep it safe", authority.display()));
    }
    if let Some(backup) = backup {
        printer.note(format_args!("{name}: restored with {}", describe_backup(backup)));
        let runs_program = context.program.is_some() || spec.nodes.iter().any(|node| node.own.program.is_some());
        if backup.loaded.image.program().is_some() && !runs_program {
            let start = raftctl("cluster up").with(format!("-d --name {name} --yes --program COMMAND"));
            printer
                .next_step((format!("{name}: no node runs the program yet; its state is kept until you run: "), start));
        }
    }
    selection::advise_about(context, selection::About::Local(name.clone()));
    note_moved_nodes(context, cluster, spec)
}

/// The addresses of all clusters on this machine, if the user creates another cluster from the same file under a new
/// name. Otherwise, returns none.
fn addresses_elsewhere(
    context: &Context,
    Request { cluster, arguments, .. }: &Request,
) -> Result<Vec<SocketAddr>, Failure> {
    let mut found = Vec::new();
    if let Some(home) = cluster.directory.parent()
        && arguments.file.is_some()
        && given_name(context, arguments)?.is_some()
    {
        for cluster in selection::clusters(home)? {
            found.extend(addresses(&cluster)?);
        }
    }
    Ok(found)
}

/// Prints a note for each node that listens on another address than the one in the file.
fn note_moved_nodes(context: &Context, cluster: &LocalCluster, spec: &Spec) -> Result<(), Failure> {
    for node in selection::nodes(cluster)? {
        let wanted = spec.nodes.iter().find(|one| one.name == node.name).and_then(|one| one.own.listen);
        let Some((wanted, file)) = wanted.filter(|one| one.port() != 0).zip(NodeFile::read(&node.directory).ok())
        else {
            continue;
        };
        if file.listen != wanted.to_string() {
            let listen = &file.listen;
            context
                .printer
                .note(format_args!("{}: listens on {listen}, because another cluster uses {wanted}", node.name));
        }
    }
    Ok(())
}
