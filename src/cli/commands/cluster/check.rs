//! The errors for options and files of `cluster up` that do not fit an existing cluster.

use std::path::Path;

use raftctl_cluster::local::free_name;
use raftctl_cluster::lost::LostNode;
use raftctl_cluster::make::Backup;
use raftctl_cluster::plan::Observed;
use raftctl_cluster::plan::finding::Refusal;
use raftctl_diagnostic::advice::{Advice, SameCommand, raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};

use super::request::Request;
use crate::Context;
use crate::local::clusters::{file_of, lost_failure, no_nodes, refuse_copy};
use crate::targets::new_cluster::exists;
use crate::targets::selection::{self, LocalCluster};

/// The error for a backup or a file that an existing cluster does not take; none for other refusals.
pub(super) fn not_for_this_cluster(Request { cluster, backup, .. }: &Request, refusal: &Refusal) -> Option<Failure> {
    let name = &cluster.name;
    if let (Refusal::BackupForExisting, Some(backup)) = (refusal, backup) {
        return Some(backup_for_existing(cluster, backup));
    }
    let Refusal::OtherFile { known, given } = refusal else { return None };
    let adopt = Advice::from((format!("to apply this file to {name}: "), same_command().with_flag("--adopt")));
    let second = match made_from(cluster, given) {
        Some(name) => (format!("{name} was started from this file: "), with_name(&name)).into(),
        None => as_second(cluster),
    };
    // A file that is gone has probably been moved.
    let [first, other] = if known.exists() { [second, adopt] } else { [adopt, second] };
    let failure = Failure::new(Code::OtherFile, format!("cannot start {name} from this file")).cause(format!(
        "{name} belongs to {}, not to {}",
        known.display(),
        given.display()
    ));
    Some(failure.fix(first).or_try(other))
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
