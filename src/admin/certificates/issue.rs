//! Issues and revokes the certificates of clients.

use std::time::Duration;

use raftctl_client::Aim;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, CertifyRequest, MemberChange};
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_AUTHORS, Prefixes};
use raftctl_raft::{Config, RevocationSpace, Revoked, TrustChange};
use raftctl_transport::identity::{
    Authority, BACKUPS, ClientRules, Declarations, Identity, Revocations, Rights, SigningRequest, Subject,
};

use super::{Earlier, unusable};
use crate::Admin;
use crate::errors::unexpected_answer;
use crate::members::{Confirmations, View};

/// Name of a revocation in error messages.
pub const REVOCATION: &str = "the revocation";

/// Longest pause before a second certificate is requested, if the cluster would still refuse the first one.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// What a certificate says besides the name and role of its holder.
#[derive(Clone, Copy)]
pub struct Terms<'a> {
    pub days: u32,
    /// For a client: the words of its marks, such as the one that makes it renewable.
    pub hosts: &'a [String],
    pub prefixes: Option<&'a Prefixes>,
}

pub struct Revocation {
    /// Certificates that were issued until this second are invalid.
    pub issued_until_s: i64,
    /// Whether a node has the same name. Its certificate stays valid.
    pub is_also_node: bool,
    pub is_declared: bool,
    /// Whether the client may have had a `certificate_name`, which the cluster no longer knows.
    pub may_miss_external: bool,
    pub confirmations: Confirmations,
    /// From `revocation_warning`.
    pub warning: Option<String>,
}

impl Admin<'_> {
    /// Lets the cluster issue an identity that it will accept. `name` is the name in `subject`.
    pub async fn issue(&mut self, subject: &Subject, name: &str, terms: Terms<'_>) -> Result<Identity, Failure> {
        let has_word = |wanted: &str| terms.hosts.iter().any(|word| word == wanted);
        let view = self.configuration().await?;
        if (terms.prefixes.is_some() || has_word(BACKUPS)) && view.config.entry_version < ENTRY_VERSION_OF_AUTHORS {
            return Err(Failure::new(Code::IdentityTooNew, "the cluster does not support --prefix and --backups yet")
                .cause("its log has an earlier entry version, until an upgrade is finished")
                .fix("upgrade all members, and finish the upgrade"));
        }
        let mut identity = self.certify(subject, terms, None).await?;
        let refused = time_refused(&view, name, &identity);
        if refused > Duration::ZERO && refused <= WAIT_MAX {
            tokio::time::sleep(refused).await;
            identity = self.certify(subject, terms, None).await?;
        }
        check_accepted(&view, name, &identity)?;
        Ok(identity)
    }

    /// Creates a key, and lets the cluster sign a certificate for it. `previous` is the identity that the new one
    /// replaces.
    pub(super) async fn certify(
        &mut self,
        subject: &Subject,
        Terms { days, hosts, prefixes }: Terms<'_>,
        previous: Option<&Identity>,
    ) -> Result<Identity, Failure> {
        let what = "the certificate";
        let key = SigningRequest::create().map_err(|error| unusable(what, &error))?;
        let request = key.der().map_err(|error| unusable(what, &error))?;
        let certify = CertifyRequest {
            request,
            subject: subject.limited_path(prefixes),
            hosts: hosts.to_vec(),
            days: Some(days),
        };
        match self.administer(what, Administration::Certify(certify), Aim::Leader).await? {
            AdministrationAnswer::Certified(certified) => {
                key.complete(&certified.chain, &certified.authorities, previous).map_err(|error| unusable(what, &error))
            }
            _ => Err(unexpected_answer(what)),
        }
    }

    /// What the members know about earlier certificates of this name.
    pub async fn earlier_rights(&mut self, config: &Config, name: &str) -> Earlier {
        let mut known = self.clients_known_in(config).await;
        known.clients.retain(|earlier| earlier.name == name);
        known.clients.sort_by_key(|earlier| earlier.issued_s);
        let locked_out = known.locked_out.iter().filter(|earlier| earlier.name == name);
        Earlier {
            rights: known.clients.iter().map(Rights::of_known).collect(),
            ended: locked_out.max_by_key(|earlier| earlier.issued_s).map(Rights::of_known),
            has_existed: config.trust.revoked.iter().any(|revoked| revoked.name == name),
            gaps: known.gaps,
            is_forbidden: known.is_forbidden,
        }
    }

    /// Makes all existing client certificates with this name invalid.
    pub async fn revoke(&mut self, name: &str) -> Result<Revocation, Failure> {
        let before = self.configuration().await?.config;
        let declared = Declarations::of(&before).clients.remove(name);
        let is_declared = declared.is_some();
        let may_miss_external = !is_declared && !Declarations::of(&before).client_ca.is_empty();
        let mut config = self.revoke_entry(name, &before).await?;
        // Otherwise these certificates would work again if the client got another name.
        if let Some(external) = declared.and_then(|declared| declared.certificate_name) {
            let revoked = self.revoke_entry(&Revocations::entry_for_external(&external), &config).await;
            config =
                revoked.map_err(|failure| failure.also(&format!("{name} is revoked, but only under that name")))?;
        }
        let issued_until_s = jiff::Timestamp::now().as_second();
        let is_also_node = config.member_named(name).is_some();
        let confirmations = self.confirmations(&config).await;

        // Certificates have times in whole seconds. A certificate that is requested right after this call must be from a
        // later second than the revocation.
        while jiff::Timestamp::now().as_second() <= issued_until_s {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(Revocation {
            issued_until_s,
            is_also_node,
            is_declared,
            may_miss_external,
            confirmations,
            warning: revocation_warning(&config),
        })
    }

    /// Adds one name to the revocations in `config`, and returns the next configuration.
    async fn revoke_entry(&mut self, name: &str, config: &Config) -> Result<Config, Failure> {
        let revoked = Revoked { name: name.to_owned(), issued_until_s: jiff::Timestamp::now().as_second() };
        match self.change(REVOCATION, MemberChange::Trust(TrustChange::Revoke(revoked))).await {
            // The revocation is in force, so a failure here only makes a warning less exact.
            Ok(_) => Ok(self.configuration().await.map_or_else(|_| config.clone(), |view| view.config)),
            Err(failure) if RevocationSpace::admits(config, name) => Err(failure),
            Err(failure) => {
                let space = RevocationSpace::of(config);
                Err(failure
                    .cause(format!("the list of revoked names has reached its limit of {}", space.limit))
                    .fix(remedy(space)))
            }
        }
    }
}

/// A warning if the list of revoked names is nearly full.
pub fn revocation_warning(config: &Config) -> Option<String> {
    let space = RevocationSpace::of(config);
    space.is_low().then(|| format!("{} of at most {} names are revoked; {}", space.used, space.limit, remedy(space)))
}

fn remedy(space: RevocationSpace) -> &'static str {
    if space.grows_with_upgrade() {
        "to raise the limit, upgrade all members, and finish the upgrade"
    } else {
        "to lock out a client without a revocation, declare it under `clients:`, and then remove it"
    }
}

/// Fails if the revocation of `name` would lock out the client that asks for it.
pub fn refuse_own_revocation(own: &Identity, name: &str) -> Result<(), Failure> {
    if !matches!(own.subject(), Subject::Client { name: holder, .. } if holder == name) {
        return Ok(());
    }
    let other_admin = raftctl("cert issue").with("--role admin --name OTHER --out DIR");
    Err(Failure::new(Code::SelfRevocation, format!("{name} is the identity in use, and would lock itself out"))
        .fix((other_admin, ", then revoke with --identity DIR")))
}

/// Signs a new certificate with an authority whose key is on this machine.
pub fn sign_here(
    authority: &Authority,
    subject: &Subject,
    Terms { days, hosts, prefixes }: Terms<'_>,
    previous: Option<&Identity>,
) -> Result<Identity, Failure> {
    let signed = SigningRequest::create().and_then(|key| {
        let chain = authority.sign_limited(&key.der()?, subject, prefixes, hosts, days.into())?;
        key.complete(&chain, &authority.certificates(), previous)
    });
    signed.map_err(|error| unusable("the certificate", &error))
}

/// How long the cluster will still refuse new certificates for this name. After a revocation or a removal, it accepts
/// only certificates of later seconds, and if clocks differ, a new certificate can look older than the revocation.
fn time_refused(view: &View, name: &str, identity: &Identity) -> Duration {
    let until_s = ClientRules::of(&view.config).refused_until_s(name);
    let refused_s = until_s.map_or(0, |until_s| until_s + 1 - identity.facts().issued_s());
    Duration::from_secs(u64::try_from(refused_s).unwrap_or(0))
}

fn check_accepted(view: &View, name: &str, identity: &Identity) -> Result<(), Failure> {
    let refused = time_refused(view, name, identity);
    if refused.is_zero() {
        return Ok(());
    }
    Err(Failure::new(Code::StillRevoked, format!("a new certificate for {name} would still be refused"))
        .cause("the name was revoked by a node whose clock is ahead of that of the signing node")
        .fix(format!("try again in {} s", refused.as_secs())))
}

#[cfg(test)]
mod tests {
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::ClientRole;

    use super::*;
    use crate::testing::FakeCluster;

    #[test]
    fn a_revocation_covers_its_own_second_and_never_the_identity_in_use() {
        let app = Authority::create("demo", ClusterId(7)).unwrap().issue_client(ClientRole::Admin, "app").unwrap();
        assert_eq!(refuse_own_revocation(&app, "app").unwrap_err().code, Code::SelfRevocation);
        assert_eq!(refuse_own_revocation(&app, "web"), Ok(()));
        let is_accepted = |seconds_later: i64| {
            let mut view = FakeCluster::of(1).view();
            let issued_until_s = app.facts().issued_s() - seconds_later;
            view.config.trust.revoked.push(Revoked { name: "app".to_owned(), issued_until_s });
            check_accepted(&view, "app", &app).is_ok()
        };
        assert_eq!([0, 1].map(is_accepted), [false, true]);
    }
}
