//! The clients that the members know, and the gaps in that knowledge.

use std::time::Duration;

use raftctl_client::ClientError;
use raftctl_kv::api::clients::{CLIENTS_MAX, KnownClient, KnownClients};
use raftctl_kv::api::expiries::{self, Expiry};
use raftctl_raft::{Config, NodeId, quorum};

use super::{Access, Session};
use crate::Admin;

/// Time for the answers of the members.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The merged lists of several members.
pub struct ClientList {
    /// In the order of their expiry.
    pub clients: Vec<KnownClient>,
    /// Certificates that the cluster no longer accepts, once for each member that knows them.
    pub locked_out: Vec<KnownClient>,
    /// Everything that expires, as far as the members report it.
    pub expiries: Vec<Expiry>,
    /// Reasons why further clients may be missing.
    pub gaps: Vec<String>,
    /// Whether a list was full or did not arrive. The other gaps are normal for an older cluster or a limited identity.
    pub has_failed: bool,
    /// Whether a member has refused its list to this identity.
    pub is_forbidden: bool,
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
    /// The clients that the members in this configuration know, for a look at their rights. A silent minority leaves
    /// no gap: the leader that issues a certificate is connected to a majority, and sends it its list at once.
    pub async fn clients_known_in(&mut self, config: &Config) -> ClientList {
        // The signing CA only decides between certificates with equal rights.
        self.merge_lists(&ids_and_names(config), "", |silent| !has_majority(config, silent)).await
    }

    /// Merges the lists of these members. `signing` is the name of the CA that signs now.
    pub async fn known_clients(&mut self, members: &[(NodeId, String)], signing: &str) -> ClientList {
        self.merge_lists(members, signing, |_| false).await
    }

    /// `may_miss`: whether the others know all that these silent members know.
    async fn merge_lists(
        &mut self,
        members: &[(NodeId, String)],
        signing: &str,
        may_miss: impl Fn(&[NodeId]) -> bool,
    ) -> ClientList {
        let ids: Vec<NodeId> = members.iter().map(|(id, _)| *id).collect();
        let timeout = self.timeout_or(TIMEOUT).min(5 * TIMEOUT);
        let reports = self.client().client_reports(&ids, timeout).await;
        let mut merged = KnownClients::default();
        let mut expiries = Vec::new();
        let mut gaps = Vec::new();
        let now_s = jiff::Timestamp::now().as_second();
        let mut locked_out = Vec::new();
        let is_silence =
            |error: &ClientError| !matches!(error, ClientError::Invalid { .. } | ClientError::Forbidden { .. });
        let silent = ids.iter().zip(&reports).filter(|(_, report)| report.as_ref().is_err_and(is_silence));
        let silent: Vec<NodeId> = silent.map(|(id, _)| *id).collect();
        let lacks_answers = !silent.is_empty() && !may_miss(&silent);
        let has_failed = lacks_answers || reports.iter().flatten().any(|report| report.is_full);
        let is_forbidden = reports.iter().any(|report| matches!(report, Err(ClientError::Forbidden { .. })));
        let inherited = || reports.iter().flatten().map(|report| &report.inherited_hosts);
        let mut inherited_hosts = inherited().next().cloned().unwrap_or_default();
        inherited_hosts.retain(|host| inherited().all(|hosts| hosts.contains(host)));
        for ((_, name), report) in members.iter().zip(reports) {
            match report {
                Ok(report) => {
                    gaps.extend(report.is_full.then(|| format!("{name} keeps only {CLIENTS_MAX} certificates")));
                    expiries.extend(report.expiries);
                    locked_out.extend(report.locked_out);
                    for certificate in report.certificates {
                        merged.add(certificate, signing, now_s);
                    }
                }
                Err(ClientError::Forbidden { .. }) => gaps.push("this identity may not list them".to_owned()),
                Err(_) => gaps.extend(lacks_answers.then(|| format!("{name} does not answer"))),
            }
        }
        gaps.extend(members.is_empty().then(|| "no member answers".to_owned()));
        gaps.dedup();
        ClientList {
            clients: merged.certificates,
            locked_out,
            expiries: expiries::merged(expiries),
            gaps,
            has_failed,
            is_forbidden,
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

/// Whether these nodes could have committed an entry of which no other voter knows.
fn has_majority(config: &Config, nodes: &[NodeId]) -> bool {
    quorum::reached(config, None, |voter| nodes.contains(&voter))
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
    fn only_a_silent_majority_can_hide_a_client() {
        let ids = |numbers: &[u64]| Vec::from_iter(numbers.iter().copied().map(NodeId));
        let hides = |voters, silent| has_majority(&Config { voters: ids(voters), ..Config::default() }, &ids(silent));
        assert!(!hides(&[1, 2, 3], &[3, 4]) && !hides(&[1, 2], &[2]));
        assert!(hides(&[1, 2, 3], &[2, 3]) && hides(&[1], &[1]));
    }

    #[test]
    fn certificates_of_the_old_authority_are_locked_out_except_the_own_one() {
        let certificate = |(name, issuer, serial): (&str, &str, &str)| KnownClient {
            name: name.to_owned(),
            issuer: issuer.to_owned(),
            serial: serial.to_owned(),
            ..KnownClient::default()
        };
        let known =
            [("cli", "old", "1"), ("shop", "old", "2"), ("web", "old", "3"), ("web", "new", "4")].map(certificate);
        let lockouts = locked_out(&known, "new", "1");
        let lockouts: Vec<_> =
            lockouts.iter().map(|lockout| (&*lockout.client.name, lockout.has_new_certificate)).collect();
        assert_eq!(lockouts, [("shop", false), ("web", true)]);
    }
}
