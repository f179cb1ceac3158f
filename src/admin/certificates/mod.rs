//! Issues, renews and revokes certificates, and replaces the certificate authority (CA).
//!
//! Single requests are methods of `Admin`. A renewal or a rotation changes the identity of its own client and has to
//! connect again, so it gets an `Access` and opens a `Session` for each of its steps.

mod authorities;
mod clients;
mod issue;
mod renewal;
mod rights;
pub mod rotation;

use std::path::{Path, PathBuf};

use raftctl_client::{Client, ClientOptions, Endpoint};
use raftctl_diagnostic::advice::Advice;
use raftctl_diagnostic::{Code, Failure};
use raftctl_raft::Member;
use raftctl_transport::identity::{Identity, IdentityError};

pub use authorities::{Authorities, ExternalAuthority, Rotated, load_authority};
pub use clients::{ClientList, Lockout, Lockouts};
pub use issue::{REVOCATION, Revocation, Terms, refuse_own_revocation, revocation_warning, sign_here};
pub use renewal::{RenewalScope, refuse_external};
pub use rights::{AskedRights, Earlier, Grant, declare_known};

use crate::members::View;
use crate::{Admin, start_client};

/// The way to a cluster, and to the identity with which it is reached.
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Access {
    /// The options for a new client, with the identity as it is on disk now.
    async fn options(&self) -> Result<ClientOptions, Failure>;

    fn admin<'a>(&'a self, client: &'a mut Client) -> Admin<'a>;

    fn identity_directory(&self) -> Result<PathBuf, Failure>;

    /// How to replace the identity in `directory` if it is a mounted Secret, which cannot be written.
    fn advice_if_mounted(&self, identity: &Identity, directory: &Path) -> Option<Advice>;

    fn report(&self, event: CertificateEvent<'_>);
}

/// The progress of a renewal or a rotation. Authorities have their names from `cert show`.
#[derive(Clone, Copy, Debug)]
pub enum CertificateEvent<'a> {
    NodeRenewed(&'a str),
    /// The client that does the work has a new certificate.
    ClientRenewed {
        name: &'a str,
        directory: &'a Path,
    },
    /// The work continues with the other certificates, and fails in the end.
    NotRenewed {
        name: &'a str,
        failure: &'a Failure,
    },
    /// The node does not answer, and gets its certificate when it is back.
    RenewalPostponed(&'a str),
    NewAuthoritySigns(&'a str),
    /// There was no rotation to finish, and this authority stays.
    NoRotationOpen(&'a str),
    OnlyTrusted(&'a str),
    /// The old authority could not be removed from the client's own identity.
    IdentityNotUpdated(&'a Failure),
    OldAuthorityRefused,
}

/// A client that knows every member.
pub struct Session<'a, A> {
    access: &'a A,
    client: Client,
    /// The configuration when the session was opened.
    pub view: View,
    /// The identity of the client.
    pub own: Identity,
}

impl<'a, A: Access> Session<'a, A> {
    pub async fn open(access: &'a A) -> Result<Session<'a, A>, Failure> {
        let mut options = access.options().await?;
        let mut client = start_client(options.clone())?;
        let view = access.admin(&mut client).configuration().await?;
        client.close().await;
        let endpoint =
            |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
        options.endpoints = view.config.members.iter().map(endpoint).collect();
        let own = options.identity.clone();
        Ok(Session { access, client: start_client(options)?, view, own })
    }

    pub fn admin(&mut self) -> Admin<'_> {
        self.access.admin(&mut self.client)
    }

    pub fn authorities(&self) -> Authorities {
        Authorities::of(&self.view, &self.own)
    }

    pub async fn close(self) {
        self.client.close().await;
    }
}

/// The failure for a key or a certificate that cannot be read, made or saved.
pub fn unusable(what: &str, error: &IdentityError) -> Failure {
    Failure::new(Code::InvalidIdentity, format!("cannot use {what}")).because(error)
}
