//! Names for which certificates were issued or revoked from this machine, so that `cert revoke` notices a misspelled one.
//!
//! They are in `.issued/CLUSTER_ID` below the state directory, one per line. The lists of the nodes may lack
//! them: a certificate is valid because of its signature.

use std::path::PathBuf;
use std::{fs, io};

use clap_complete::CompletionCandidate;
use raftctl_cli_shared::base::arguments::Environment;
use raftctl_cli_shared::base::files::{unreadable, write_file};
use raftctl_cli_shared::connection::candidates::typed_context;
use raftctl_cli_shared::targets::selection;
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::ClusterId;
use raftctl_storage::disk::{Disk as _, RealDisk};
use raftctl_transport::identity::Identity;

/// Maximum number of names that are remembered for a cluster.
const NAMES_MAX: usize = 10_000;

/// The names, in the order in which they were first used.
///
/// # Errors
/// They cannot be read.
pub(super) fn names(environment: &Environment, cluster: ClusterId) -> Result<Vec<String>, Failure> {
    let path = path(environment, cluster)?;
    match fs::read_to_string(&path) {
        Ok(text) => Ok(text.lines().map(str::to_owned).collect()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(unreadable(Code::Unreadable, &path.display().to_string(), &error)),
    }
}

/// Adds a name if it is missing. If there are too many, the oldest one is removed.
///
/// # Errors
/// It cannot be written.
pub(super) fn remember(environment: &Environment, cluster: ClusterId, name: &str) -> Result<(), Failure> {
    let path = path(environment, cluster)?;
    let folder = path.parent().expect("it is in a folder");
    RealDisk.create_directory(folder).map_err(|error| unwritable(&path, &error))?;
    // Scripts issue certificates in parallel. On a file system without locks, the name is still worth adding.
    let _lock = fs::File::open(folder).and_then(|folder| folder.lock().map(|()| folder));
    let mut names = names(environment, cluster)?;
    if names.iter().any(|known| known == name) {
        return Ok(());
    }
    names.push(name.to_owned());
    let first = names.len().saturating_sub(NAMES_MAX);
    write_file(&path, format!("{}\n", names[first..].join("\n")).as_bytes())
}

/// The names of clients with certificates of the selected cluster, for completion in a shell.
pub(super) fn candidates() -> Vec<CompletionCandidate> {
    let context = typed_context();
    let names = selection::target(&context).ok().and_then(|target| {
        let cluster = Identity::load(&target.identity).ok()?.cluster();
        names(&context.environment, cluster).ok()
    });
    names.unwrap_or_default().into_iter().map(CompletionCandidate::new).collect()
}

fn path(environment: &Environment, cluster: ClusterId) -> Result<PathBuf, Failure> {
    Ok(selection::home(environment)?.join(".issued").join(cluster.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cluster_remembers_a_name_once() {
        let home = tempfile::tempdir().unwrap();
        let environment = Environment { home: Some(home.path().to_path_buf()), ..Environment::default() };
        let (shop, web) = (ClusterId(7), ClusterId(8));
        for name in ["app1", "grafana", "app1"] {
            remember(&environment, shop, name).unwrap();
        }
        assert_eq!(names(&environment, shop).unwrap(), ["app1", "grafana"]);
        assert!(names(&environment, web).unwrap().is_empty(), "another cluster has other clients");
    }
}
