//! The authorities that a cluster trusts, and signing for nodes that do not have the authority's key.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::Aim;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, CertifyRequest};
use raftctl_transport::identity::{
    Authority, Identity, LEAF_VALID_DAYS, SUCCESSOR_DIRECTORY, Subject, authority_hash, authority_text,
};
use serde::Serialize;

use super::unusable;
use crate::Admin;
use crate::errors::unexpected_answer;
use crate::members::View;

/// Interval between two requests for the nodes that wait for a signature.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// `raftctl.rotation/v1`
#[derive(Serialize)]
pub struct Rotated {
    /// Names of the nodes and clients with new certificates.
    pub renewed: Vec<String>,
    /// The authority that signs now, by its name in `cert show`.
    pub authority: String,
    /// Names of other authorities that are still trusted.
    pub also_trusted: Vec<String>,
    /// After `--finish`: the known clients that still had a certificate of the old authority. Otherwise null.
    pub locked_out: Option<Vec<String>>,
}

/// The authorities that are trusted.
pub struct Authorities {
    /// Certificates in DER, that of the signing authority first. An authority may have several certificates for its
    /// key.
    pub certificates: Vec<Vec<u8>>,
    /// The name of each authority, once.
    pub names: Vec<String>,
}

impl Authorities {
    /// The authorities in the cluster's configuration. The configuration lists none until they are changed for the
    /// first time. Until then, the ones in this client's identity are used.
    pub fn of(view: &View, own: &Identity) -> Authorities {
        let listed = &view.config.trust.authorities;
        Authorities::listed(if listed.is_empty() { own.authorities() } else { listed.clone() })
    }

    fn listed(certificates: Vec<Vec<u8>>) -> Authorities {
        let mut names: Vec<String> = Vec::new();
        for name in certificates.iter().filter_map(|der| authority_hash(der).ok()).map(|hash| authority_text(&hash)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        Authorities { certificates, names }
    }

    /// Returns the authority that signs for the cluster: `authority`, or its successor in `directory`. The successor is
    /// already in use if the cluster accepted it but the response was lost. Then it also replaces `authority` in
    /// `directory`.
    /// Fails if neither signs for the cluster, which would reject the holders of their certificates.
    pub fn signing(&self, authority: Authority, directory: &Path) -> Result<Authority, Failure> {
        let name = name_of(&authority);
        if self.signs(Some(&name)) {
            return Ok(authority);
        }
        let successor = Authority::load(&directory.join(SUCCESSOR_DIRECTORY)).ok();
        if let Some(successor) = successor.filter(|successor| self.signs(Some(&name_of(successor)))) {
            install(&successor, directory)?;
            return Ok(successor);
        }
        Err(Failure::new(Code::InvalidIdentity, format!("{} contains a different CA", directory.display()))
            .cause(format!("{} signs certificates for this cluster, but this is {name}", self.names[0]))
            .fix((raftctl("cert show"), " lists the signing CA")))
    }

    /// Whether a rotation has begun, and is not finished.
    pub fn is_rotating(&self) -> bool {
        self.names.len() > 1
    }

    pub fn signs(&self, issuer: Option<&str>) -> bool {
        issuer.is_some() && self.names.first().map(String::as_str) == issuer
    }

    pub fn rotated(&self, renewed: Vec<String>) -> Rotated {
        let (authority, also_trusted) = self.names.split_first().expect("an identity has an authority");
        Rotated { renewed, authority: authority.clone(), also_trusted: also_trusted.to_vec(), locked_out: None }
    }
}

/// An authority whose key is on this machine and not on the nodes.
pub struct ExternalAuthority<'a> {
    pub(super) directory: &'a Path,
    pub(super) authority: Authority,
}

impl<'a> ExternalAuthority<'a> {
    /// None without a directory.
    pub fn load(directory: Option<&'a Path>) -> Result<Option<ExternalAuthority<'a>>, Failure> {
        directory
            .map(|directory| Ok(ExternalAuthority { directory, authority: load_authority(directory)? }))
            .transpose()
    }

    /// Removes the former authority from the directory, so that it is in no further chain or `ca.pem`.
    pub(super) fn forget_former(&self) -> Result<(), Failure> {
        let certificates = self.authority.certificates();
        if certificates.len() == 1 {
            return Ok(());
        }
        Authority::from_parts(&certificates[..1], &self.authority.key())
            .and_then(|alone| alone.save(self.directory))
            .map_err(|error| unusable(&format!("the CA in {}", self.directory.display()), &error))
    }

    /// The authority that signs for the cluster: this one, or its successor.
    pub(super) fn or_successor(self, trusted: &Authorities) -> Result<ExternalAuthority<'a>, Failure> {
        Ok(ExternalAuthority { directory: self.directory, authority: trusted.signing(self.authority, self.directory)? })
    }
}

/// Loads the authority whose key the admin keeps.
pub fn load_authority(directory: &Path) -> Result<Authority, Failure> {
    Authority::load(directory).map_err(|error| {
        unusable(&format!("the CA in {}", directory.display()), &error)
            .fix("specify the directory that contains ca.pem and ca-key.pem")
    })
}

fn name_of(authority: &Authority) -> String {
    let hash = authority.certificates().first().and_then(|der| authority_hash(der).ok());
    hash.map(|hash| authority_text(&hash)).unwrap_or_default()
}

/// Replaces the authority in `directory` by its successor, which the cluster has accepted.
pub(super) fn install(successor: &Authority, directory: &Path) -> Result<(), Failure> {
    successor.save(directory).map_err(|error| unusable("the new CA", &error))?;
    let next = directory.join(SUCCESSOR_DIRECTORY);
    fs::remove_dir_all(&next).map_err(|error| {
        Failure::new(Code::Unwritable, format!("cannot remove {}, which is no longer needed", next.display()))
            .because(&error)
    })
}

impl Admin<'_> {
    /// The open signing requests of nodes. With a deadline, it waits until there is one.
    pub async fn signing_requests(&mut self, deadline: Option<Instant>) -> Result<Vec<CertifyRequest>, Failure> {
        loop {
            let requests = self.send_chain(Vec::new()).await?;
            if !requests.is_empty() || deadline.is_none_or(|deadline| Instant::now() >= deadline) {
                return Ok(requests);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Signs all `requests`, and sends each certificate to the leader.
    pub async fn sign_all(&mut self, authority: &Authority, requests: &[CertifyRequest]) -> Result<(), Failure> {
        for request in requests {
            // Only nodes send these requests, and they get only certificates for nodes.
            let Some(subject @ Subject::Node(_)) = Subject::parse(&request.subject) else { continue };
            let chain = authority
                .sign(&request.request, &subject, &request.hosts, LEAF_VALID_DAYS)
                .map_err(|error| unusable(&format!("the request of {subject}"), &error))?;
            self.send_chain(chain).await?;
        }
        Ok(())
    }

    /// Sends `chain` to the leader unless it is empty, and returns the signing requests that are still open.
    async fn send_chain(&mut self, chain: Vec<Vec<u8>>) -> Result<Vec<CertifyRequest>, Failure> {
        let what = "signing";
        match self.administer(what, Administration::Sign(chain), Aim::Leader).await? {
            AdministrationAnswer::Unsigned(requests) => Ok(requests),
            _ => Err(unexpected_answer(what)),
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;

    use super::*;

    #[test]
    fn a_successor_is_installed_even_if_the_response_of_the_cluster_was_lost() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path();
        let old = Authority::create("demo", ClusterId(7)).unwrap();
        old.save(place).unwrap();
        let successor = Authority::succeed(&old).unwrap();
        successor.save(&place.join(SUCCESSOR_DIRECTORY)).unwrap();
        let load = || Authority::load(place).unwrap();

        let before = Authorities::listed(old.certificates());
        assert_eq!(before.signing(load(), place).unwrap().key(), old.key(), "the cluster does not know the successor");
        let stranger = Authorities::listed(Authority::create("demo", ClusterId(7)).unwrap().certificates());
        assert_eq!(stranger.signing(load(), place).err().map(|failure| failure.code), Some(Code::InvalidIdentity));
        assert_eq!(load().key(), old.key());

        let after = Authorities::listed(successor.certificates());
        assert_eq!(after.signing(load(), place).unwrap().key(), successor.key());
        assert_eq!(load().key(), successor.key());
        assert!(!place.join(SUCCESSOR_DIRECTORY).exists());
    }
}
