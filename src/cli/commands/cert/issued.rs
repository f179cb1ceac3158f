//! Names for which certificates were issued from this machine, so that `cert revoke` notices a misspelled one.
//!
//! They are in `.issued/CLUSTER_ID` below the state directory, one per line. The cluster itself does not know them: a
//! certificate is valid because of its signature.

use std::path::PathBuf;
use std::{fs, io};

use clap_complete::CompletionCandidate;
use raftctl_cluster::file_failures::unwritable;
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::ClusterId;
use raftctl_storage::disk::{Disk as _, RealDisk};
use raftctl_transport::identity::{Identity, LOCAL_ADMIN};

use crate::base::arguments::Environment;
use crate::base::files::{unreadable, write_file};
use crate::entry::completions::typed_context;
use crate::targets::selection;
use crate::text::hints;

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

/// A warning if no certificate was issued for this name from this machine, because the name may be misspelled. The
/// certificate may also come from another machine or an older version.
pub(super) fn unknown_name_warning(environment: &Environment, cluster: ClusterId, name: &str) -> Option<String> {
    let names = names(environment, cluster).unwrap_or_default();
    if name == LOCAL_ADMIN || names.iter().any(|known| known == name) {
        return None;
    }
    let warning = format!("`cert issue` has made no certificate for {name} on this machine");
    Some(match hints::did_you_mean(name, names.iter().map(String::as_str)) {
        _ if names.is_empty() => warning,
        Some(similar) => format!("{warning}; did you mean {similar}?"),
        None => format!("{warning}; `raftctl cert show` lists the names"),
    })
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

    /// Reported for step-ca: https://github.com/smallstep/certificates/issues/718
    #[test]
    fn an_unknown_client_name_causes_a_warning_with_a_similar_one() {
        let home = tempfile::tempdir().unwrap();
        let environment = Environment { home: Some(home.path().to_path_buf()), ..Environment::default() };
        let (shop, web) = (ClusterId(7), ClusterId(8));
        assert!(unknown_name_warning(&environment, shop, "app1").is_some(), "nothing is known yet");
        for name in ["app1", "grafana", "app1"] {
            remember(&environment, shop, name).unwrap();
        }
        assert_eq!(names(&environment, shop).unwrap(), ["app1", "grafana"]);
        assert_eq!(
            [unknown_name_warning(&environment, shop, "app1"), unknown_name_warning(&environment, shop, "cli")],
            [None, None]
        );
        assert!(
            unknown_name_warning(&environment, shop, "app2").is_some_and(|text| text.ends_with("did you mean app1?"))
        );
        assert!(unknown_name_warning(&environment, web, "app1").is_some(), "another cluster has other clients");
    }
}
