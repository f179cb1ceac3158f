//! The clients that the members know, and the gaps in that knowledge.

use std::time::Duration;

use raftctl_client::ClientError;
use raftctl_kv::api::clients::{CLIENTS_MAX, KnownClient, KnownClients};
use raftctl_kv::api::expiries::{self, Expiry};
use raftctl_raft::{Config, NodeId};

use super::{Access, Session};
use crate::Admin;

/// Time for the answers of the members.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The merged lists of several members.
pub struct ClientList {
    /// In the order of their expiry.
    pub clients: Vec<KnownClient>,
    /// Everything that expires, as far as the members report it.
    pub expiries: Vec<Expiry>,
    /// Reasons why further clients may be missing.
    pub gaps: Vec<String>,
    /// Whether a list was full or did not arrive. The other gaps are normal for an older cluster or a limited identity.
    pub has_failed: bool,
    /// The hosts of predecessors that none of these members has as its own.
    pub inherited_hosts: Vec<String>,
}

/// The clients that the end of a rotation would lock out.
pub struct Lockouts {
    pub clients: Vec<Lockout>,
    /// Reasons why there may be further ones.
    pub gaps: Vec<String>,
    /// The names to which no node answers afterwards.
    pub hosts: Vec<String>,
}

/// A certificate of the old authority.
pub struct Lockout {
    pub client: KnownClient,
    /// Whether its name also has a certificate of the new authority.
    pub has_new_certificate: bool,
}

impl Admin<'_> {
    /// The clients that the members in this configuration know, for a look at their rights.
    pub async fn clients_known_in(&mut self, config: &Config) -> ClientList {
        // The signing CA only decides between certificates with equal rights.
        self.known_clients(&ids_and_names(config), "").await
    }

    /// Merges the lists of these members. `signing` is the name of the CA that signs now.
    pub async fn known_clients(&mut self, members: &[(NodeId, String)], signing: &str) -> ClientList {
        let ids: Vec<NodeId> = members.iter().map(|(id, _)| *id).collect();
        let timeout = self.timeout_or(TIMEOUT).min(5 * TIMEOUT);
        let reports = self.client().client_reports(&ids, timeout).await;
        let mut merged = KnownClients::default();
        let mut expiries = Vec::new();
        let mut gaps = Vec::new();
        let now_s = jiff::Timestamp::now().as_second();
        let has_failed = reports.iter().any(|report| match report {
            Ok(report) => report.is_full,
            Err(error) => !matches!(error, ClientError::Invalid { .. } | ClientError::Forbidden { .. }),
        });
        let inherited = || reports.iter().flatten().map(|report| &report.inherited_hosts);
        let mut inherited_hosts = inherited().next().cloned().unwrap_or_default();
        inherited_hosts.retain(|host| inherited().all(|hosts| hosts.contains(host)));
        for ((_, name), report) in members.iter().zip(reports) {
            match report {
                Ok(report) => {
                    gaps.extend(report.is_full.then(|| format!("{name} keeps only {CLIENTS_MAX} certificates")));
                    expiries.extend(report.expiries);
                    for certificate in report.certificates {
                        merged.add(certificate, signing, now_s);
                    }
                }
                Err(ClientError::Invalid { .. }) => gaps.push(format!("{name} runs a version that keeps no list")),
                Err(ClientError::Forbidden { .. }) => gaps.push("this identity may not list them".to_owned()),
                Err(_) => gaps.push(format!("{name} does not answer")),
            }
        }
        gaps.extend(members.is_empty().then(|| "no member answers".to_owned()));
        gaps.dedup();
        ClientList {
            clients: merged.certificates,
            expiries: expiries::merged(expiries),
            gaps,
            has_failed,
            inherited_hosts,
        }
    }
}

impl<A: Access> Session<'_, A> {
    /// The clients that any member knows.
    pub async fn known_clients(&mut self) -> ClientList {
        let members = ids_and_names(&self.view.config);
        let authorities = self.authorities();
        self.admin().known_clients(&members, &authorities.names[0]).await
    }

    /// None if no rotation is open.
    pub async fn lockouts(&mut self) -> Option<Lockouts> {
        let authorities = self.authorities();
        if !authorities.is_rotating() {
            return None;
        }
        let known = self.known_clients().await;
        Some(Lockouts {
            clients: locked_out(&known.clients, &authorities.names[0], &self.own.facts().serial),
            gaps: known.gaps,
            hosts: known.inherited_hosts,
        })
    }
}

fn ids_and_names(config: &Config) -> Vec<(NodeId, String)> {
    config.members.iter().map(|member| (member.id, member.name.clone())).collect()
}

/// The certificates that `signing` has not issued, except the one that the rotation renews itself.
fn locked_out(known: &[KnownClient], signing: &str, own_serial: &str) -> Vec<Lockout> {
    let lockout = |old: &KnownClient| Lockout {
        client: old.clone(),
        has_new_certificate: known.iter().any(|new| new.name == old.name && new.issuer == signing),
    };
    known.iter().filter(|client| client.issuer != signing && client.serial != own_serial).map(lockout).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_of_the_old_authority_are_locked_out_except_the_own_one() {
        let certificate = |(name, issuer, serial): (&str, &str, &str)| {
            let mut client = KnownClient::default();
            client.name = name.to_owned();
            client.issuer = issuer.to_owned();
            client.serial = serial.to_owned();
            client
        };
        let known =
            [("cli", "old", "1"), ("shop", "old", "2"), ("web", "old", "3"), ("web", "new", "4")].map(certificate);
        let lockouts = locked_out(&known, "new", "1");
        let lockouts: Vec<_> =
            lockouts.iter().map(|lockout| (&*lockout.client.name, lockout.has_new_certificate)).collect();
        assert_eq!(lockouts, [("shop", false), ("web", true)]);
    }
}
