//! Watches the file of `--secret`, which an operator may replace at any time.

use std::os::unix::fs::PermissionsExt as _;

use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Failure};
use tokio::sync::watch::Sender;

use crate::group::Group;

/// Keeps the fingerprint in the node's status up to date. Fails for a secret that is unusable or not private.
pub(crate) fn check(group: &Group, status: &Sender<Option<String>>) -> Result<(), Failure> {
    let present = fingerprint(group);
    status.send_replace(present.as_ref().ok().cloned());
    present?;
    check_private(group)
}

pub(crate) fn fingerprint(group: &Group) -> Result<String, Failure> {
    group.secret.fingerprint().map_err(|error| {
        Failure::new(Code::InvalidSettings, "cannot use the secret")
            .because(&error)
            .fix("give all nodes the same random text, such as the output of `openssl rand -hex 32`")
    })
}

/// Kubernetes and Compose make the file readable for all users of the container, but the node is the only one there.
fn check_private(group: &Group) -> Result<(), Failure> {
    let file = group.secret.file();
    let is_public = std::fs::metadata(file).is_ok_and(|facts| facts.permissions().mode() & 0o006 != 0);
    if !is_public || group.is_in_container() {
        return Ok(());
    }
    let cause = format!("whoever has it can join and get the CA key; run `chmod o= {}`", quoted_path(file));
    Err(Failure::new(Code::InvalidSettings, "the shared secret is accessible to other users").cause(cause))
}
