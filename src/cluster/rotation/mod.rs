//! Locks out a thief: makes the credentials on a stolen disk worthless.
//!
//! Three things outlast a planned rotation and lead to the new CA key: being a member, a join token, and the shared
//! secret. The lock-out rules out each of them, and trusts both CAs only for as long as the nodes need to switch. It
//! cannot replace the secrets of other systems, such as those of the continuous backup, so it names them. `measures`
//! says which of this applies to each part of the cluster.

mod measures;
mod survey;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use raftctl_admin::certificates::rotation;
use raftctl_admin::certificates::{Access, ExternalAuthority, Rotated, Session};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::MemberChange;
use raftctl_kv::api::clients::KnownClient;
use raftctl_raft::{InvitationId, Member, RevocationSpace, Revoked, TrustChange};
use raftctl_transport::identity::Declarations;

pub use measures::StolenSecret;
use measures::{Grant, Measure};
pub use survey::{Survey, survey};

/// Time for a change to reach all nodes. Kubernetes takes up to two minutes to update a mounted Secret.
const TIMEOUT: Duration = Duration::from_secs(150);

/// The progress of a lock-out, besides that of its rotations.
#[derive(Clone, Copy, Debug)]
pub enum TheftEvent<'a> {
    /// These members do not have the new shared secret yet.
    WaitingForSecret(&'a [String]),
    /// An open rotation is finished first, because the stolen disk may have both CA keys.
    FinishingOpenRotation,
}

/// The result of a lock-out.
pub struct LockedOut {
    pub rotated: Rotated,
    /// Clients that have renewed themselves while both CAs were trusted. They keep their access.
    pub renewed_clients: BTreeSet<String>,
    /// Reasons why there may be further ones.
    pub gaps: Vec<String>,
}

/// Replaces the CA at once, and revokes what leads to the new one. `external` is the directory of a CA whose key the
/// nodes do not have. `confirmed` has the members and the clients that the user knows to be their own.
pub async fn lock_out(
    access: &impl Access,
    external: Option<&Path>,
    confirmed: &Survey,
    on_event: &dyn Fn(TheftEvent<'_>),
) -> Result<LockedOut, Failure> {
    let mut session = Session::open(access).await?;
    revoke_grants(&mut session, confirmed).await?;
    let is_rotating = session.authorities().is_rotating();
    session.close().await;
    if is_rotating {
        on_event(TheftEvent::FinishingOpenRotation);
        rotation::finish(access, ExternalAuthority::load(external)?, async { Ok(()) }).await?;
    }
    let renewed = rotation::begin(access, ExternalAuthority::load(external)?).await?.renewed;
    // An admin of the old CA can create tokens until the leader refuses it. A stalled member must not keep them valid.
    let revocation = Box::pin(async {
        let mut session = Session::open(access).await?;
        let revoked = revoke_grants(&mut session, confirmed).await;
        session.close().await;
        revoked
    });
    let finished = rotation::finish(access, ExternalAuthority::load(external)?, revocation).await?;
    // A member that still trusted the old CA may have become the leader in the meantime.
    let mut session = Session::open(access).await?;
    revoke_grants(&mut session, confirmed).await?;
    rotation::wait_until_applied(&mut session, TIMEOUT).await?;
    let known = session.known_clients().await;
    let renewed_clients = renewed_clients(&known.clients, &session.authorities().names[0], &session.own.facts().serial);
    session.close().await;
    Ok(LockedOut { rotated: Rotated { renewed, ..finished }, renewed_clients, gaps: known.gaps })
}

/// The names with a certificate of the new CA that neither this rotation nor the cluster has asked for.
fn renewed_clients(known: &[KnownClient], signing: &str, own_serial: &str) -> BTreeSet<String> {
    let has_renewed =
        |client: &&KnownClient| client.issuer == signing && client.serial != own_serial && !client.managed;
    known.iter().filter(has_renewed).map(|client| client.name.clone()).collect()
}

/// Revokes everything that admits a node, and checks that the members and clients are still the confirmed ones.
async fn revoke_grants(session: &mut Session<'_, impl Access>, confirmed: &Survey) -> Result<(), Failure> {
    for measure in measures::all() {
        let Measure::Revoke(grant) = measure else { continue };
        match grant {
            Grant::JoinTokens => revoke_tokens(session).await?,
            Grant::BackupKey => revoke_backup_keys(session, &confirmed.backup_keys).await?,
        }
    }
    let present = session.admin().configuration().await?.config;
    if Declarations::of(&present) != confirmed.declarations {
        return Err(Failure::new(Code::ThiefMayRenew, "the declared clients have changed in the meantime")
            .fix(("check them, because the thief may have added some: ", raftctl("config export"))));
    }
    refuse_newcomers(&present.members, &confirmed.members)
}

async fn revoke_tokens(session: &mut Session<'_, impl Access>) -> Result<(), Failure> {
    let open: Vec<InvitationId> =
        session.view.config.trust.invitations.iter().map(|invitation| invitation.id).collect();
    for id in open {
        session.admin().change("revoking a token", MemberChange::Trust(TrustChange::Withdraw(id))).await?;
    }
    Ok(())
}

async fn revoke_backup_keys(session: &mut Session<'_, impl Access>, key_ids: &BTreeSet<String>) -> Result<(), Failure> {
    for name in key_ids.iter().map(|id| raftctl_node::revocation_of_key(id)) {
        let config = &session.view.config;
        // A full list must not prevent the lock-out, whose result names the key in any case.
        if config.trust.revoked.iter().all(|one| one.name != name) && RevocationSpace::admits(config, &name) {
            // The leader sets the time.
            let change = TrustChange::Revoke(Revoked { name, issued_until_s: 0 });
            session.admin().change("revoking the backup key", MemberChange::Trust(change)).await?;
        }
    }
    Ok(())
}

fn refuse_newcomers(present: &[Member], confirmed: &[Member]) -> Result<(), Failure> {
    let newcomer = present.iter().find(|member| confirmed.iter().all(|known| known.id != member.id));
    let Some(Member { name, address, .. }) = newcomer else { return Ok(()) };
    Err(thief_may_renew(format!("{name} has joined from {address} in the meantime"))
        .fix(("if that node is not yours, block its address, then run: ", raftctl("member remove").with(name))))
}

fn thief_may_renew(cause: String) -> Failure {
    Failure::new(Code::ThiefMayRenew, "a stolen machine could get the new CA").cause(cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_has_renewed_itself_during_the_lock_out_is_named() {
        let known =
            [("admin", "new"), ("pod", "new"), ("idle", "old"), ("busy", "new")].map(|(name, issuer)| KnownClient {
                name: name.to_owned(),
                serial: name.to_owned(),
                issuer: issuer.to_owned(),
                managed: name == "pod",
                ..KnownClient::default()
            });
        assert_eq!(Vec::from_iter(renewed_clients(&known, "new", "admin")), ["busy"]);
    }
}
