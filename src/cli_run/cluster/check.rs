//! The errors for options and files of `cluster up` that do not fit an existing cluster.

use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::hosts::access::saved_context;
use raftctl_cli_shared::local::clusters::{file_of, lost_failure, no_nodes, refuse_copy};
use raftctl_cli_shared::local::project_file::{not_deleted, refuse_other_project};
use raftctl_cli_shared::targets::new_cluster::exists;
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cluster::local::free_name;
use raftctl_cluster::lost::LostNode;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::Observed;
use raftctl_cluster::plan::finding::Refusal;
use raftctl_cluster::record::belongs_to_other_file;
use raftctl_cluster::steps::Description;
use raftctl_diagnostic::advice::{Advice, SameCommand, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};

use super::request::Request;

/// The error for a backup or a file that an existing cluster does not take; none for other refusals.
pub(super) fn not_for_this_cluster(Request { cluster, backup, .. }: &Request, refusal: &Refusal) -> Option<Failure> {
    let name = &cluster.name;
    if let (Refusal::BackupForExisting, Some(backup)) = (refusal, backup) {
        return Some(backup_for_existing(cluster, backup));
    }
    let Refusal::OtherFile { known, given } = refusal else { return None };
    let adopt = Advice::from((format!("to apply this file to {name}: "), same_command().with_flag("--adopt")));
    let second = own_cluster(cluster, given);
    // A file that is gone has probably been moved.
    let [first, other] = if known.exists() { [second, adopt] } else { [adopt, second] };
    let failure = Failure::new(Code::OtherFile, format!("cannot start {name} from this file")).cause(format!(
        "{name} belongs to {}, not to {}",
        known.display(),
        given.display()
    ));
    Some(failure.fix(first).or_try(other))
}

/// Refuses `--fresh` for a cluster that still belongs to another file. Warns if it only did so before.
pub(super) fn check_deletion(context: &Context, request: &Request) -> Result<(), Failure> {
    let Request { cluster, description, backup, replacer, arguments, .. } = request;
    let name = &cluster.name;
    if arguments.fresh && arguments.file.is_none() && arguments.name.is_none() {
        return refuse_other_project(context, cluster);
    }
    let Some(Description { spec, file, is_fresh: true }) = description else { return Ok(()) };
    // Stdin has no stored path, and may have the file of any project.
    let Some(given) = file.as_deref().or(arguments.file.as_ref().map(|_| Path::new("stdin"))) else { return Ok(()) };
    let saved = if spec.has_hosts() { saved_context(context, name)? } else { None };
    // A restore often moves to new hosts with a new file. Then the backup says which cluster is meant.
    let is_restored = |id: &str| {
        let mut line = backup.iter().flat_map(|backup| replacer.predecessors().into_iter().chain([backup.cluster_id]));
        line.any(|one| one.to_string() == id)
    };
    let known = match saved {
        Some(saved) if !is_restored(&saved.cluster_id) => {
            // Operators have their own copies of such a file, so its hosts say which cluster it means.
            let hosts = saved.hosts()?;
            let mut listed = spec.nodes.iter().filter_map(|node| node.host.as_ref());
            let shares_host = listed.any(|own| hosts.iter().any(|host| host.destination == own.destination));
            saved.cluster_file().map(|(file, _)| file).filter(|_| !shares_host)
        }
        _ => file_of(cluster).filter(|_| !spec.has_hosts()),
    };
    let Some(known) = known.filter(|known| known.as_path() != given) else { return Ok(()) };
    if !arguments.adopt && belongs_to_other_file(name, &known, given) {
        // The user has not confirmed the deletion of another project's data.
        let insist = same_command().omit("--yes").with_flag("--adopt");
        return Err(not_deleted(name, &known, given)
            .fix(own_cluster(cluster, given))
            .or_try((format!("to delete {name} all the same: "), insist)));
    }
    let (known, given) = (known.display(), given.display());
    context.printer.alert(format_args!("the {name} that --fresh deletes belongs to {known}, not to {given}"));
    Ok(())
}

/// Refuses an existing cluster that the options do not fit, or of which no node can run here.
pub(super) fn refuse_existing(
    context: &Context,
    Request { cluster, description, backup, arguments, .. }: &Request,
    observed: &Observed,
    lost: &[LostNode],
) -> Result<(), Failure> {
    let name = &cluster.name;
    // Without a description, the goal is only to start the nodes, so the planner has not seen the backup.
    if let (None, Some(backup)) = (description, backup) {
        return Err(backup_for_existing(cluster, backup));
    }
    if arguments.external_ca {
        return Err(Failure::new(
            Code::Unchangeable,
            format!("{name} already exists, so --external-ca cannot be used"),
        )
        .cause("its nodes already have the CA key")
        .fix(as_second(cluster))
        .or_try(format!("to start {name}, omit --external-ca")));
    }
    selection::advise_about(context, selection::About::Local(name.clone()));
    refuse_copy(cluster)?;
    if observed.sites.iter().any(|site| site.is_usable()) {
        return Ok(());
    }
    Err(if lost.is_empty() { no_nodes(cluster)? } else { lost_failure(cluster, lost, false) })
}

fn backup_for_existing(cluster: &LocalCluster, backup: &Backup) -> Failure {
    let name = &cluster.name;
    let fix = (
        as_second(cluster),
        format!("\nwith --fresh instead, the backup replaces all data of {name}"),
        "\nif an interrupted restore has created it, start it: ",
        raftctl("cluster start").with("--cluster").with(name),
    );
    exists(name, &cluster.directory, backup).fix(fix)
}

/// Advice to repeat the command for a cluster that belongs to this file.
fn own_cluster(other: &LocalCluster, file: &Path) -> Advice {
    match made_from(other, file) {
        Some(name) => (format!("{name} was started from this file: "), with_name(&name)).into(),
        None => as_second(other),
    }
}

/// Advice to repeat the command under a name that is free.
fn as_second(cluster: &LocalCluster) -> Advice {
    ("for a second cluster: ", with_name(&free_name(cluster))).into()
}

fn with_name(name: &str) -> SameCommand {
    same_command().omit("--cluster").with("--name", name)
}

/// A cluster beside this one that belongs to the file.
fn made_from(cluster: &LocalCluster, file: &Path) -> Option<String> {
    let has_file = |other: &LocalCluster| file_of(other).as_deref() == Some(file);
    selection::clusters(cluster.directory.parent()?).ok()?.into_iter().find(has_file).map(|other| other.name)
}
