//! Replaces the certificate authority in two steps. First both authorities are trusted, and all certificates are
//! renewed. Then only the new authority is trusted.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::Aim;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::quoting::quoted;
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, MemberChange};
use raftctl_raft::{AUTHORITIES_MAX, NodeId, TrustChange};
use raftctl_transport::identity::{Authority, Identity, SUCCESSOR_DIRECTORY, authority_text};

use super::authorities::install;
use super::{Access, Authorities, CertificateEvent, ExternalAuthority, Rotated, Session, unusable};
use crate::errors::failure;
use crate::members::View;
use crate::status::StatusAnswer;
use crate::{Admin, REQUEST_TIMEOUT, Requests, start_client};

/// Name of the first step in error messages.
pub const BEGIN: &str = "the new CA";

/// Name of the second step in error messages.
pub const FINISH: &str = "removing the old CA";

/// Maximum time to wait for the next node to get its new certificate.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Time in which a node fetches a certificate that the admin has signed. It asks every ten seconds.
const FETCH_TIME_MAX: Duration = Duration::from_secs(15);

/// Interval between two requests for the status of the nodes.
pub const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time for the nodes to answer such a request. A node does not answer while it syncs new keys to its disk.
pub const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of requests for a new authority, if a change of the leader undoes them.
const ATTEMPTS_MAX: usize = 3;

/// Makes a new authority sign from now on, and waits until every node that answers has a certificate of it.
pub async fn begin(access: &impl Access, external: Option<ExternalAuthority<'_>>) -> Result<Rotated, Failure> {
    let mut session = Session::open(access).await?;
    let before = session.authorities();
    let external = external.map(|external| external.or_successor(&before)).transpose()?;
    if before.is_rotating() {
        return Err(Failure::new(Code::OldCaNeeded, "a CA rotation is already in progress")
            .cause("the previous one is still trusted")
            .fix(finish_command(external.as_ref().map(|external| external.directory))));
    }
    let statuses = session.admin().status_of_all(STATUS_TIMEOUT).await;
    let running = statuses.iter().filter(|(_, status)| status.is_ok()).map(|(node, _)| node.id).collect();
    let successor = match external {
        None => {
            let trusted = session.view.config.trust.authorities.clone();
            request_successor(&mut session.admin(), &trusted).await?;
            None
        }
        Some(old) => Some(create_successor(&mut session.admin(), &old).await?),
    };
    let view = session.admin().configuration().await?;
    let authorities = Authorities::of(&view, &session.own);
    access.report(CertificateEvent::NewAuthoritySigns(&authorities.names[0]));
    let mut renewed =
        wait_for_nodes(access, &mut session.admin(), &view, &running, &authorities, successor.as_ref()).await?;
    renewed.push(session.renew_own_and_report(successor.as_ref()).await?);
    session.close().await;
    Ok(authorities.rotated(renewed))
}

/// Lets the leader create the next authority. Each request creates another one, so it is repeated only if the
/// configuration still lists the `trusted` ones.
async fn request_successor(admin: &mut Admin<'_, impl Requests>, trusted: &[Vec<u8>]) -> Result<(), Failure> {
    for _ in 1..ATTEMPTS_MAX {
        let unknown = match admin.administer(BEGIN, Administration::Succeed, Aim::Leader).await {
            Err(failure) if failure.code == Code::OutcomeUnknown => failure,
            known => return known.map(drop),
        };
        match current_authorities(admin).await {
            Ok(current) if current == trusted => {}
            Ok(_) => return Ok(()),
            Err(_) => return Err(unknown),
        }
    }
    admin.administer(BEGIN, Administration::Succeed, Aim::Leader).await.map(drop)
}

/// A former leader reports its configuration even if that will be undone. After a linearizable read, it has the log of
/// the present leader.
async fn current_authorities(admin: &mut Admin<'_, impl Requests>) -> Result<Vec<Vec<u8>>, Failure> {
    let timeout = admin.timeout_or(REQUEST_TIMEOUT);
    admin.requests.read("ca", timeout).await.map_err(|error| failure(BEGIN, &error))?;
    Ok(admin.configuration().await?.config.trust.authorities)
}

/// Creates the successor of an external authority, and makes the cluster trust it. The new key is synced to this disk
/// before its certificate is sent to the cluster.
async fn create_successor(admin: &mut Admin<'_>, old: &ExternalAuthority<'_>) -> Result<Authority, Failure> {
    let next = old.directory.join(SUCCESSOR_DIRECTORY);
    let successor = Authority::succeed(&old.authority).and_then(|successor| successor.save(&next).map(|()| successor));
    let successor = successor.map_err(|error| unusable(BEGIN, &error))?;
    let mut trusted = successor.certificates();
    trusted.truncate(AUTHORITIES_MAX);
    admin.change(BEGIN, MemberChange::Trust(TrustChange::Authorities(trusted))).await?;
    install(&successor, old.directory)?;
    Ok(successor)
}

/// Waits until every member that answers has a certificate of the signing authority; returns their names. It also
/// waits for silent members that were `running` before, because they may only be saving their new keys.
async fn wait_for_nodes(
    access: &impl Access,
    admin: &mut Admin<'_>,
    view: &View,
    running: &BTreeSet<NodeId>,
    authorities: &Authorities,
    external: Option<&Authority>,
) -> Result<Vec<String>, Failure> {
    let timeout = admin.timeout_or(TIMEOUT);
    let mut done: BTreeSet<NodeId> = BTreeSet::new();
    let mut deadline = Instant::now() + timeout;
    loop {
        if let Some(authority) = external {
            let requests = admin.signing_requests(None).await?;
            admin.sign_all(authority, &requests).await?;
        }
        let mut late = Vec::new();
        let mut silent = Vec::new();
        for (node, status) in admin.status_of_all(STATUS_TIMEOUT).await {
            let name = view.name(node.id);
            match status {
                _ if done.contains(&node.id) => {}
                Ok(status) if authorities.signs(status.cert_issuer.as_deref()) => {
                    done.insert(node.id);
                    access.report(CertificateEvent::NodeRenewed(&name));
                    deadline = Instant::now() + timeout;
                }
                Ok(_) => late.push(name),
                Err(_) => silent.push(node.id),
            }
        }
        let is_overdue = Instant::now() >= deadline;
        if late.is_empty() && (is_overdue || !silent.iter().any(|id| running.contains(id))) {
            silent.iter().for_each(|id| access.report(CertificateEvent::RenewalPostponed(&view.name(*id))));
            return Ok(done.into_iter().map(|id| view.name(id)).collect());
        }
        if is_overdue {
            let what = format!("{} did not get a new certificate in time", late.join(" "));
            let fix =
                ("check its log with ", raftctl("cluster logs"), "; ", raftctl("cert show"), " lists the certificates");
            return Err(Failure::new(Code::OldCaNeeded, what)
                .cause("both CAs are trusted, so everything keeps working")
                .fix(fix));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The command for the second step. Only with the directory of an external authority does it remove the old one there.
pub fn finish_command(directory: Option<&Path>) -> Advice {
    let option = match directory {
        Some(directory) => format!("--ca={}", quoted(&directory.to_string_lossy())),
        None => "--ca".to_owned(),
    };
    raftctl("cert rotate").with(option).with("--finish").into()
}

/// Removes the old authority, once no node needs it. Runs `urgent` as soon as the leader refuses the old authority, and
/// before it waits for any member.
pub async fn finish(
    access: &impl Access,
    external: Option<ExternalAuthority<'_>>,
    urgent: impl Future<Output = Result<(), Failure>>,
) -> Result<Rotated, Failure> {
    let mut session = Session::open(access).await?;
    let authorities = session.authorities();
    let external = external.map(|external| external.or_successor(&authorities)).transpose()?;
    let mut renewed = Vec::new();
    if authorities.is_rotating() {
        require_renewed_nodes(&mut session, &authorities, external.as_ref().map(|external| external.directory)).await?;
        if !authorities.signs(Some(&authority_text(&session.own.facts().issuer))) {
            session.renew_own(external.as_ref().map(|external| &external.authority)).await?;
            renewed.push(session.own.subject().to_string());
            // Nodes close connections of clients with a certificate of the old authority once it is removed.
            session.client.close().await;
            session.client = start_client(access.options().await?)?;
        }
        let only_new = TrustChange::Authorities(authorities.certificates[..1].to_vec());
        session.admin().change(FINISH, MemberChange::Trust(only_new)).await?;
    }
    let urgent = urgent.await;
    // The rest also runs without an open rotation, so that the same command completes an interrupted one.
    if let Err(failure) = forget_old_authority(access, &authorities) {
        access.report(CertificateEvent::IdentityNotUpdated(&failure));
    }
    let forgotten = external.as_ref().map_or(Ok(()), ExternalAuthority::forget_former);
    urgent.and(forgotten)?;
    let has_ever_rotated = !session.view.config.trust.authorities.is_empty();
    if has_ever_rotated {
        wait_until_applied(&mut session, TIMEOUT).await?;
    }
    session.close().await;
    let signing = &authorities.names[0];
    access.report(if authorities.is_rotating() {
        CertificateEvent::OnlyTrusted(signing)
    } else {
        CertificateEvent::NoRotationOpen(signing)
    });
    if authorities.is_rotating() {
        access.report(CertificateEvent::OldAuthorityRefused);
    }
    Ok(Rotated { also_trusted: Vec::new(), ..authorities.rotated(renewed) })
}

/// Waits until every member has applied the present configuration. Until then, a node trusts and shows the old CA.
pub async fn wait_until_applied(session: &mut Session<'_, impl Access>, timeout: Duration) -> Result<(), Failure> {
    let timeout = session.admin().timeout_or(timeout);
    let late = members_behind(&mut session.admin(), timeout).await?;
    let Some(name) = late.first() else { return Ok(()) };
    let fix = (raftctl("status"), " shows why it is behind; restart or remove it, then repeat this command");
    Err(Failure::new(Code::OldCaNeeded, format!("{name} may still trust the old CA")).fix(fix))
}

/// The names of the members that do not confirm within `timeout` that they have applied the present configuration.
pub(crate) async fn members_behind(admin: &mut Admin<'_>, timeout: Duration) -> Result<Vec<String>, Failure> {
    let deadline = Instant::now() + timeout;
    let view = admin.configuration().await?;
    loop {
        let mut late = admin.client().status_of_all(&[], STATUS_TIMEOUT.min(timeout)).await;
        late.retain(|(_, status)| !status.as_ref().is_ok_and(|status| status.applied >= view.at.index));
        if late.is_empty() || Instant::now() >= deadline {
            return Ok(late.iter().map(|(node, _)| view.name(node.id)).collect());
        }
        admin.pause(POLL_INTERVAL).await;
    }
}

/// As `refuse_while_needed`. If the admin has nothing left to sign, this waits for the nodes to fetch their certificates.
async fn require_renewed_nodes(
    session: &mut Session<'_, impl Access>,
    authorities: &Authorities,
    external: Option<&Path>,
) -> Result<(), Failure> {
    let deadline = Instant::now() + FETCH_TIME_MAX;
    loop {
        let statuses = session.admin().status_of_all(STATUS_TIMEOUT).await;
        let Err(refusal) = refuse_while_needed(&session.view, authorities, &statuses, external) else { return Ok(()) };
        let may_wait = external.is_some() && statuses.iter().all(|(_, status)| status.is_ok());
        if !may_wait || Instant::now() >= deadline || !session.admin().signing_requests(None).await?.is_empty() {
            return Err(refusal);
        }
        session.admin().pause(POLL_INTERVAL).await;
    }
}

/// Fails unless every member is known to have a certificate of the signing authority. `external` is the directory
/// of an authority whose key the nodes do not have.
fn refuse_while_needed(
    view: &View,
    authorities: &Authorities,
    statuses: &[StatusAnswer],
    external: Option<&Path>,
) -> Result<(), Failure> {
    for (node, status) in statuses {
        let name = view.name(node.id);
        let renewal = match external {
            Some(directory) => {
                raftctl("cert sign").with(format_args!("--ca={} --wait", quoted(&directory.to_string_lossy())))
            }
            None => raftctl("cert rotate").with(&name),
        };
        let (because, fix) = match status {
            Ok(status) if authorities.signs(status.cert_issuer.as_deref()) => continue,
            Ok(_) => ("still uses a certificate of the old CA", Advice::from(renewal)),
            Err(_) => (
                "does not answer, and may still use a certificate of the old CA",
                (format!("start {name} as `"), raftctl("status"), "` says, or remove it if it is gone for good").into(),
            ),
        };
        return Err(Failure::new(Code::OldCaNeeded, "the old CA is still needed")
            .cause(format!("{name} {because}"))
            .fix(fix));
    }
    Ok(())
}

/// Makes the identity of this client trust only the first of these authorities.
fn forget_old_authority(access: &impl Access, authorities: &Authorities) -> Result<(), Failure> {
    let directory = access.identity_directory()?;
    let saved = Identity::load(&directory).and_then(|own| {
        if own.authorities().len() < 2 || !authorities.signs(Some(&authority_text(&own.facts().issuer))) {
            return Ok(());
        }
        own.trusting(&authorities.certificates[..1])?.save(&directory)
    });
    saved.map_err(|error| Failure::new(Code::InvalidIdentity, "this identity still trusts the old CA").because(&error))
}

#[cfg(test)]
mod tests {
    use raftctl_client::{Cause, ClientError, Endpoint};
    use raftctl_kv::api::NodeStatus;

    use super::*;
    use crate::testing::{self, FakeCluster};

    #[test]
    fn the_old_authority_is_needed_until_every_member_shows_a_new_certificate() {
        let view = FakeCluster::of(1).view();
        let authorities = Authorities { certificates: Vec::new(), names: vec!["new".to_owned(), "old".to_owned()] };
        let cause = |status: Result<NodeStatus, ClientError>| {
            let node = Endpoint { id: NodeId(1), name: "n1".to_owned(), address: String::new() };
            refuse_while_needed(&view, &authorities, &[(node, status)], None).err().and_then(|failure| failure.cause)
        };
        let issued_by = |issuer: &str| Ok(NodeStatus { cert_issuer: Some(issuer.to_owned()), ..NodeStatus::default() });
        assert_eq!(cause(issued_by("new")), None);
        assert_eq!(cause(issued_by("old")).unwrap(), "n1 still uses a certificate of the old CA");
        assert!(cause(Ok(NodeStatus::default())).is_some(), "an unknown issuer may be the old one");
        assert!(cause(Err(ClientError::Unavailable(Cause::NoLeader))).unwrap().starts_with("n1 does not answer"));
    }

    #[test]
    fn a_node_that_lacks_a_certificate_of_an_external_authority_needs_a_signature() {
        let authorities = Authorities { certificates: Vec::new(), names: vec!["new".to_owned()] };
        let node = Endpoint { id: NodeId(1), name: "n1".to_owned(), address: String::new() };
        let statuses = [(node, Ok(NodeStatus::default()))];
        let refused = refuse_while_needed(&FakeCluster::of(1).view(), &authorities, &statuses, Some(Path::new("ca")));
        assert_eq!(refused.unwrap_err().fix.unwrap().to_string(), "raftctl cert sign --ca=ca --wait");
    }

    #[test]
    fn a_lost_request_for_a_new_authority_is_repeated_only_if_it_had_no_effect() {
        let outcome = |lost: &[bool]| {
            let mut cluster = FakeCluster::of(3);
            cluster.lost_successions = lost.iter().copied().collect();
            let result = testing::finish(request_successor(&mut cluster.admin(), &[]));
            (result.map_err(|failure| failure.code), cluster.view().config.trust.authorities.len())
        };
        for lost in [&[][..], &[true], &[false], &[false, true], &[false, false]] {
            assert_eq!(outcome(lost), (Ok(()), 1), "{lost:?}");
        }
        assert_eq!(outcome(&[false; ATTEMPTS_MAX]), (Err(Code::OutcomeUnknown), 0));
    }

    #[test]
    fn the_second_step_names_an_external_authority() {
        assert_eq!(finish_command(Some(Path::new("my ca"))).to_string(), "raftctl cert rotate --ca='my ca' --finish");
    }
}
