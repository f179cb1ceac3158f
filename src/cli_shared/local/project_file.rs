//! The cluster file in the current directory, and whether a command means its cluster.

use std::path::{Path, PathBuf};

use raftctl_cluster::applied::kept_options;
use raftctl_cluster::record::belongs_to_other_file;
use raftctl_cluster::spec::{self, Source};
use raftctl_diagnostic::advice::{raftctl, same_command};
use raftctl_diagnostic::{Code, Failure};

use crate::Context;
use crate::local::clusters::file_of;
use crate::targets::selection;

/// The file that `config init` writes, and that commands of docker compose use.
pub const FILE: &str = "raftctl.yaml";

/// The name of the cluster in a file.
///
/// # Errors
/// The file is missing or invalid.
pub fn cluster_in(file: &str) -> Result<String, Failure> {
    Ok(read(file)?.cluster)
}

pub fn read(file: &str) -> Result<spec::Spec, Failure> {
    spec::read(&Source::File(file.into()), None, &[]).map_err(|error| Failure::from(&error))
}

/// Refuses to delete a cluster that the user has not named, if it belongs to another file than that in the current directory.
pub fn refuse_other_project(context: &Context, chosen: &selection::LocalCluster) -> Result<(), Failure> {
    let (name, own) = (&chosen.name, Path::new(FILE));
    if selection::is_named(context) || !own.is_file() {
        return Ok(());
    }
    let Some(known) = file_of(chosen).filter(|known| belongs_to_other_file(name, known, own)) else { return Ok(()) };
    let insist = same_command().with("--cluster", name);
    Err(not_deleted(name, &known, own)
        .fix((raftctl("cluster ls"), " lists the clusters"))
        .or_try((format!("to delete {name} all the same: "), insist)))
}

/// The error for the deletion of a cluster that belongs to the `known` file.
pub fn not_deleted(name: &str, known: &Path, given: &Path) -> Failure {
    Failure::new(Code::OtherFile, format!("{name} was not deleted")).cause(format!(
        "{name} belongs to {}, not to {}",
        known.display(),
        given.display()
    ))
}

/// The file in the current directory, if no cluster exists or is selected. A file with hosts, a backup or a witness may
/// describe production, so the user has to name it.
///
/// # Errors
/// The file is invalid.
pub fn file_of_first_cluster(context: &Context, home: &Path) -> Result<Option<PathBuf>, Failure> {
    let is_selected = || selection::is_named(context) || selection::is_only_remote(context);
    if !Path::new(FILE).is_file()
        || is_selected()
        || selection::used(&context.environment)?.is_some()
        || !selection::permanent_clusters(home)?.is_empty()
    {
        return Ok(None);
    }
    let spec = read(FILE)?;
    if spec.has_hosts() || spec.common.backup.to.is_some() || spec.witness.is_some() {
        return Ok(None);
    }
    context.printer.note(format_args!("using ./{FILE}"));
    Ok(Some(FILE.into()))
}

/// Says so if `cluster up`, `diff` or `down` has chosen this cluster by itself, and does not use the file in the current
/// directory.
pub fn note_unused_file(context: &Context, chosen: &str, command: &'static str) {
    if selection::is_named(context) || !Path::new(FILE).exists() {
        return;
    }
    let has_file = || file_of(&selection::find(&selection::home(&context.environment).ok()?, chosen)?);
    let line = match (cluster_in(FILE), command) {
        (Ok(name), _) if name == chosen && (command == "cluster down" || has_file().is_some()) => return,
        (Ok(_), "cluster diff") => raftctl(command).with(FILE),
        (Ok(name), "cluster down") => raftctl(command).with(name),
        (Ok(name), _) => {
            let options = selection::home(&context.environment).map(|home| kept_options(&home.join(name), None));
            raftctl(command).with(format_args!("-d {FILE}")).with(options.unwrap_or_default())
        }
        (Err(_), _) => raftctl("config check").with(FILE),
    };
    context.printer.next_step((format!("this is about {chosen}, and ./{FILE} is not used; for that file: "), line));
}
