//! Describes the cluster that `cluster up` has created on this machine, perhaps from a backup.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::local::clusters::options_beside_program;
use raftctl_cli_shared::targets::selection::{self, LocalNode};
use raftctl_cli_shared::text::words::counted;
use raftctl_cluster::make::{self, Backup};
use raftctl_cluster::spec::Spec;
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::raftctl;
use raftctl_storage::layout::NodeFile;

use super::request::Request;

pub(super) fn describe_backup(backup: &Backup) -> String {
    let Backup { cluster_id, loaded, .. } = backup;
    let (keys, last) = (counted(loaded.image.map().len(), "key"), loaded.meta.last);
    let program = if loaded.image.program().is_some() { " and the state of a program," } else { "" };
    match backup.is_of_etcd() {
        true => format!("{keys} as of etcd revision {}", last.index),
        false => format!("{keys}{program} as of entry {last} of cluster {cluster_id}"),
    }
}

pub(super) fn print_created(context: &Context, request: &Request, nodes: &[LocalNode]) {
    let Request { cluster, backup, arguments, description, .. } = request;
    let Description { spec, .. } = description.as_ref().expect("only a description leads to a new cluster");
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
            let start = start.with(options_beside_program(cluster));
            printer
                .next_step((format!("{name}: no node runs the program yet; its state is kept until you run: "), start));
        }
    }
    selection::advise_about(context, selection::About::Local(name.clone()));
    note_moved_nodes(context, nodes, spec);
}

/// Prints a note for each node that listens on another address than the one in the file.
fn note_moved_nodes(context: &Context, nodes: &[LocalNode], spec: &Spec) {
    for node in nodes {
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
}
