//! Renews the client certificate for a local cluster. Nodes renew only their own certificates. A user who can read the
//! authority's key in the directory of a node can sign a new client certificate.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use raftctl_storage::layout;
use raftctl_transport::identity::{
    Authority, CertificateFacts, ClientRole, Identity, IdentityError, LEAF_VALID_DAYS, LOCAL_ADMIN, Subject,
};

use super::make::CLIENT_DIRECTORY;

/// File that is locked while the identity is replaced, so that two commands do not mix their files.
const LOCK_FILE: &str = "client.lock";

/// Replaces the identity in `directory` by one with the same name. It is signed with the authority's key from a node of
/// `cluster`; returns none if no node has that key. `is_due` checks again whether the identity has to be renewed:
/// another command may just have done it.
///
/// # Errors
/// The new identity cannot be created or written.
pub fn renew_client(
    cluster: &Path,
    directory: &Path,
    is_due: impl Fn(&Identity) -> bool,
) -> Result<Option<Identity>, IdentityError> {
    renew(cluster, directory, newest_authority(cluster).as_ref(), is_due)
}

/// As `renew_client`, with an external CA that the identity trusts. Its admin signs only every two months, so the
/// identity is renewed after a third of its lifetime. Returns none if it stays, or cannot be read.
///
/// # Errors
/// As `renew_client`.
pub fn renew_client_with(
    cluster: &Path,
    directory: &Path,
    authority: &Authority,
) -> Result<Option<Identity>, IdentityError> {
    let is_due = |identity: &Identity| {
        let before_end = jiff::SignedDuration::from_hours(LEAF_VALID_DAYS * 24 * 2 / 3);
        let is_same_ca = identity.authorities().first() == authority.certificates().first();
        is_same_ca && identity.until_renewal(before_end, jiff::Timestamp::now()).is_zero()
    };
    if !Identity::load(directory).is_ok_and(|identity| is_due(&identity)) {
        return Ok(None);
    }
    renew(cluster, directory, Some(authority), is_due)
}

fn renew(
    cluster: &Path,
    directory: &Path,
    authority: Option<&Authority>,
    is_due: impl Fn(&Identity) -> bool,
) -> Result<Option<Identity>, IdentityError> {
    let lock = cluster.join(LOCK_FILE);
    let _held = File::create(&lock)
        .and_then(|file| file.lock().map(|()| file))
        .map_err(|source| IdentityError::Write { path: lock, source })?;
    let present = Identity::load(directory)?;
    if !is_due(&present) {
        return Ok(Some(present));
    }
    let (Subject::Client { role, name }, Some(authority)) = (present.subject(), authority) else {
        return Ok(None);
    };
    // A new certificate from here would lose the limit.
    if present.facts().prefixes.is_some() {
        return Ok(None);
    }
    let renewed = authority.issue_client(*role, name)?;
    renewed.save(directory)?;
    Ok(Some(renewed))
}

/// Replaces the damaged identity in the directory of a local cluster. Returns none if no node has the authority's key.
///
/// # Errors
/// As `renew_client`.
pub fn replace_client(cluster: &Path) -> Result<Option<Identity>, IdentityError> {
    let Some(authority) = newest_authority(cluster) else { return Ok(None) };
    let new = authority.issue_client(ClientRole::Admin, LOCAL_ADMIN)?;
    new.save(&cluster.join(CLIENT_DIRECTORY))?;
    Ok(Some(new))
}

/// The newest authority on the nodes. A node that was down during a rotation may have the previous one.
fn newest_authority(cluster: &Path) -> Option<Authority> {
    let known = nodes(cluster).ok()?.into_iter().filter_map(|node| {
        let authority = Authority::load(&layout::identity_dir(&node)).ok()?;
        let made = CertificateFacts::of(authority.certificates().first()?).ok()?.not_before;
        Some((made, authority))
    });
    known.max_by_key(|(made, _)| *made).map(|(_, authority)| authority)
}

fn nodes(cluster: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(cluster.join("nodes"))?.map(|entry| entry.map(|entry| entry.path())).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{ClusterId, NodeId};
    use raftctl_transport::identity::SigningRequest;

    use super::*;

    #[test]
    fn an_expired_identity_is_renewed_if_a_node_has_the_key() {
        let folder = tempfile::tempdir().unwrap();
        let (cluster, client) = (folder.path(), folder.path().join("client"));
        let authority = Authority::create("demo", ClusterId(7)).unwrap();
        let request = SigningRequest::create().unwrap();
        let subject = Subject::Client { role: ClientRole::Admin, name: "cli".to_owned() };
        let chain = authority.sign(&request.der().unwrap(), &subject, &[], -10).unwrap();
        request.complete(&chain, &authority.certificates(), None).unwrap().save(&client).unwrap();
        let has_expired = |identity: &Identity| identity.expires() < jiff::Timestamp::now();
        assert!(has_expired(&Identity::load(&client).unwrap()));

        let node = layout::identity_dir(&cluster.join("nodes/n1"));
        authority.issue_node(NodeId(1), &[]).unwrap().save(&node).unwrap();
        assert!(renew_client(cluster, &client, has_expired).unwrap().is_none(), "its admin keeps the key");
        authority.save(&node).unwrap();
        let renewed = renew_client(cluster, &client, has_expired).unwrap().unwrap();
        assert!(!has_expired(&renewed) && *renewed.subject() == subject);
        assert_eq!(Identity::load(&client).unwrap().facts(), renewed.facts());
        let again = renew_client(cluster, &client, has_expired).unwrap().unwrap();
        assert_eq!(again.facts(), renewed.facts(), "a valid one stays");

        fs::write(client.join("key.pem"), "").unwrap();
        assert!(Identity::load(&client).is_err(), "a power cut has emptied the file");
        assert_eq!(*replace_client(cluster).unwrap().unwrap().subject(), subject);
        Identity::load(&client).unwrap();
    }
}
