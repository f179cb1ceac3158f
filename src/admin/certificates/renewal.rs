//! Renews the certificates of nodes, and that of the client itself.

use std::path::PathBuf;

use raftctl_client::Aim;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::Administration;
use raftctl_transport::identity::{Authority, Identity};

use super::{Access, CertificateEvent, Rotated, Session, Terms, sign_here, unusable};
use crate::members::{LEADER, View};

/// Whose certificates are renewed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenewalScope<'a> {
    /// All members, and this client.
    All,
    /// The members with these names, of which one may be `LEADER`.
    Nodes(&'a [String]),
    Client,
}

impl<A: Access> Session<'_, A> {
    /// Renews as many certificates as possible, and returns the first failure.
    pub async fn renew(&mut self, scope: RenewalScope<'_>) -> Result<Rotated, Failure> {
        let access = self.access;
        let nodes = nodes_in(scope, &self.view)?;
        let silent = self.admin().local_facts().silent();
        let mut renewed = Vec::new();
        let mut first_failure = None;
        let mut fail = |name: &str, failure: Failure| {
            access.report(CertificateEvent::NotRenewed { name, failure: &failure });
            first_failure.get_or_insert(failure);
        };
        for (name, aim) in nodes {
            let result = match aim {
                Aim::Node(id) if silent.contains(&id) => Err(Failure::new(Code::NodeDown, format!("{name} is down"))
                    .cause("it renews its certificate automatically once it runs")
                    .fix(raftctl("cluster start").with(&name))),
                aim => {
                    self.admin().administer(&format!("the new certificate of {name}"), Administration::Renew, aim).await
                }
            };
            match result {
                Ok(_) => {
                    access.report(CertificateEvent::NodeRenewed(&name));
                    renewed.push(name);
                }
                Err(failure) => fail(&name, failure),
            }
        }
        let is_external = self.own.facts().external.is_some();
        if scope == RenewalScope::Client || scope == RenewalScope::All && !is_external {
            match self.renew_own_and_report(None).await {
                Ok(name) => renewed.push(name),
                Err(failure) if failure.code == Code::PermissionDenied && scope == RenewalScope::Client => {
                    return Err(failure);
                }
                Err(failure) => fail(&self.own.subject().to_string(), failure),
            }
        }
        first_failure.map_or_else(|| Ok(self.authorities().rotated(renewed)), Err)
    }

    /// `renew_own` with its event. Returns the name of this client.
    pub(super) async fn renew_own_and_report(&mut self, authority: Option<&Authority>) -> Result<String, Failure> {
        let directory = self.renew_own(authority).await?;
        let name = self.own.subject().to_string();
        self.access.report(CertificateEvent::ClientRenewed { name: &name, directory: &directory });
        Ok(name)
    }

    /// Renews this client's own certificate, with the same validity as before, and returns its directory. `authority`
    /// is set if its key is on this machine. The session keeps the old identity.
    pub(super) async fn renew_own(&mut self, authority: Option<&Authority>) -> Result<PathBuf, Failure> {
        let own = &self.own;
        refuse_external(own)?;
        let directory = self.access.identity_directory()?;
        if let Some(advice) = self.access.advice_if_mounted(own, &directory) {
            let what = format!("cannot renew the certificate in {}", directory.display());
            return Err(Failure::new(Code::InvalidIdentity, what).cause("a mounted Secret is read-only").fix(advice));
        }
        let hosts = own.facts().renewal(Vec::new()).hosts;
        let terms = Terms { days: own.facts().valid_days(), hosts: &hosts, prefixes: own.facts().prefixes.as_ref() };
        let renewed = match authority {
            Some(authority) => sign_here(authority, own.subject(), terms, Some(own))?,
            None => self.access.admin(&mut self.client).certify(own.subject(), terms, Some(own)).await?,
        };
        renewed.save(&directory).map_err(|error| unusable("the new certificate", &error))?;
        Ok(directory)
    }
}

/// The name of each node in `scope`, and where its request goes.
fn nodes_in(scope: RenewalScope<'_>, view: &View) -> Result<Vec<(String, Aim)>, Failure> {
    let named = |name: &String| {
        let aim = if name == LEADER { Aim::Leader } else { Aim::Node(view.member(name)?.id) };
        Ok((name.clone(), aim))
    };
    match scope {
        RenewalScope::All => {
            Ok(view.config.members.iter().map(|member| (member.name.clone(), Aim::Node(member.id))).collect())
        }
        RenewalScope::Nodes(names) => names.iter().map(named).collect(),
        RenewalScope::Client => Ok(Vec::new()),
    }
}

/// Refuses an identity of the company's CA. Its files belong to other tools, so raftctl never writes them.
pub fn refuse_external(own: &Identity) -> Result<(), Failure> {
    let Some(external) = &own.facts().external else { return Ok(()) };
    Err(Failure::new(
        Code::InvalidIdentity,
        "this command has to renew the identity in use, and raftctl has not issued it",
    )
    .cause(format!("it comes from {}", external.issuer))
    .fix((
        "use an identity of the cluster's CA; an admin can create one: ",
        raftctl("cert issue").with("--role admin --name NAME"),
    )))
}
