//! Replaces the certificate authority in two steps. First both authorities are trusted, and all certificates are
//! renewed. Then only the new authority is trusted.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use raftctl_client::{Aim, Client};
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::{Administration, MemberChange};
use raftctl_raft::{AUTHORITIES_MAX, NodeId, TrustChange};
use raftctl_transport::identity::{Authority, Identity, SUCCESSOR_DIRECTORY, authority_text};

use super::authorities::{Authorities, Rotated, exchange, install, sign_all};
use super::{load_authority, open_with_all_members, renew_own, unusable};
use crate::Context;
use crate::connection::members::{self, View};
use crate::connection::remote;
use crate::connection::status_report as status;
use crate::targets::selection;

/// Maximum time to wait for the next node to get its new certificate.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Interval between two requests for the status of the nodes.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Time for the nodes to answer such a request. A node does not answer while it syncs new keys to its disk.
pub(super) const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// An authority whose key is on this machine and not on the nodes, and its directory.
pub(super) type ExternalAuthority<'a> = (&'a Path, Authority);

pub(super) fn load_external(directory: Option<&Path>) -> Result<Option<ExternalAuthority<'_>>, Failure> {
    directory.map(|directory| Ok((directory, load_authority(directory)?))).transpose()
}

/// The external authority that signs for the cluster: `external`, or its successor.
fn signing<'a>(
    authorities: &Authorities,
    external: Option<ExternalAuthority<'a>>,
) -> Result<Option<ExternalAuthority<'a>>, Failure> {
    external.map(|(directory, authority)| Ok((directory, authorities.signing(authority, directory)?))).transpose()
}

/// The first step of a planned rotation.
pub(super) async fn begin(context: &Context, external: Option<ExternalAuthority<'_>>) -> Result<Rotated, Failure> {
    let rotated = replace_authority(context, external).await?;
    context
        .printer
        .note("join tokens and any shared secret stay valid; after a theft, follow docs/emergencies/stolen-machine.md");
    let old = rotated.also_trusted.join(" ");
    context.printer.next_step((
        format!("{old} stays trusted; when all clients have new identities, run: "),
        raftctl("cert rotate").with("--ca --finish"),
    ));
    Ok(rotated)
}

/// Makes a new authority sign from now on, and waits until every node that answers has a certificate of it.
pub(super) async fn replace_authority(
    context: &Context,
    external: Option<ExternalAuthority<'_>>,
) -> Result<Rotated, Failure> {
    let (mut client, view, own) = open_with_all_members(context).await?;
    let before = Authorities::of(&view, &own);
    let external = signing(&before, external)?;
    if before.names.len() > 1 {
        return Err(Failure::new(Code::OldCaNeeded, "a CA rotation is already in progress")
            .cause("the previous one is still trusted")
            .fix(raftctl("cert rotate").with("--ca --finish")));
    }
    let what = "the new CA";
    let external = match external {
        None => {
            members::administer(context, &mut client, what, Administration::Succeed, Aim::Leader).await?;
            None
        }
        Some((directory, old)) => Some(create_successor(context, &mut client, directory, &old).await?),
    };
    let view = members::view(context, &mut client).await?;
    let authorities = Authorities::of(&view, &own);
    context.printer.note(format_args!("{} now signs all certificates", authorities.names[0]));
    let mut renewed = wait_for_nodes(context, &mut client, &view, &authorities, external.as_ref()).await?;
    let place = renew_own(context, &mut client, &own, external.as_ref()).await?;
    context.printer.note(format_args!("{}: certificate renewed, in {}", own.subject(), place.display()));
    renewed.push(own.subject().to_string());
    client.close().await;
    Ok(authorities.rotated(renewed))
}

/// Creates the successor of an external authority, and makes the cluster trust it. The new key is synced to this disk
/// before its certificate is sent to the cluster.
async fn create_successor(
    context: &Context,
    client: &mut Client,
    directory: &Path,
    old: &Authority,
) -> Result<Authority, Failure> {
    let what = "the new CA";
    let next = directory.join(SUCCESSOR_DIRECTORY);
    let successor = Authority::succeed(old).and_then(|successor| successor.save(&next).map(|()| successor));
    let successor = successor.map_err(|error| unusable(what, &error))?;
    let mut trusted = successor.certificates();
    trusted.truncate(AUTHORITIES_MAX);
    members::change(context, client, what, MemberChange::Trust(TrustChange::Authorities(trusted))).await?;
    install(&successor, directory)?;
    Ok(successor)
}

/// Waits until every member that answers has a certificate of the signing authority; returns their names.
async fn wait_for_nodes(
    context: &Context,
    client: &mut Client,
    view: &View,
    authorities: &Authorities,
    external: Option<&Authority>,
) -> Result<Vec<String>, Failure> {
    let timeout = context.timeout_or(TIMEOUT);
    let mut done: BTreeSet<NodeId> = BTreeSet::new();
    let mut deadline = Instant::now() + timeout;
    let target = selection::target(context)?;
    loop {
        if let Some(authority) = external {
            let requests = exchange(context, client, Vec::new()).await?;
            sign_all(context, client, authority, &requests).await?;
        }
        let statuses = client.status_of_all(&status::silent(&target), STATUS_TIMEOUT).await;
        for (endpoint, status) in &statuses {
            let is_new = status.as_ref().is_ok_and(|status| authorities.signs(status.cert_issuer.as_deref()));
            if is_new && done.insert(endpoint.id) {
                context.printer.note(format_args!("{}: certificate renewed", view.name(endpoint.id)));
                deadline = Instant::now() + timeout;
            }
        }
        let missing = statuses.iter().filter(|(endpoint, _)| !done.contains(&endpoint.id));
        let (late, silent): (Vec<_>, Vec<_>) = missing.partition(|(_, status)| status.is_ok());
        let name = |(endpoint, _): &&(raftctl_client::Endpoint, _)| view.name(endpoint.id);
        if late.is_empty() {
            for one in silent.iter().map(name) {
                context
                    .printer
                    .warning(format_args!("{one} does not answer; it gets a new certificate when it is back"));
            }
            return Ok(done.into_iter().map(|id| view.name(id)).collect());
        }
        if Instant::now() >= deadline {
            let late: Vec<String> = late.iter().map(name).collect();
            return Err(Failure::new(
                Code::OldCaNeeded,
                format!("{} did not get a new certificate in time", late.join(" ")),
            )
            .cause("both CAs are trusted, so everything keeps working")
            .fix((
                "check its log with ",
                raftctl("cluster logs"),
                "; ",
                raftctl("cert show"),
                " lists the certificates",
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Makes the identity of this command trust only the first of these authorities.
fn forget_old_authority(context: &Context, certificates: &[Vec<u8>]) -> Result<(), Failure> {
    if certificates.len() < 2 {
        return Ok(());
    }
    let directory = selection::target(context)?.identity;
    let saved = Identity::load(&directory).and_then(|own| own.trusting(&certificates[..1])?.save(&directory));
    saved.map_err(|error| Failure::new(Code::InvalidIdentity, "this identity still trusts the old CA").because(&error))
}

/// Removes the old authority, once no node needs it.
pub(super) async fn finish(context: &Context, external: Option<ExternalAuthority<'_>>) -> Result<Rotated, Failure> {
    let (mut client, view, own) = open_with_all_members(context).await?;
    let authorities = Authorities::of(&view, &own);
    let external = signing(&authorities, external)?;
    let mut renewed = Vec::new();
    if authorities.names.len() > 1 {
        let silent = status::silent(&selection::target(context)?);
        for (endpoint, status) in client.status_of_all(&silent, STATUS_TIMEOUT).await {
            let name = view.name(endpoint.id);
            let (because, fix) = match status {
                Ok(status) if authorities.signs(status.cert_issuer.as_deref()) => continue,
                Ok(_) => ("still uses a certificate of the old CA", Advice::from(raftctl("cert rotate").with(&name))),
                Err(_) => (
                    "does not answer, and may still use a certificate of the old CA",
                    format!("start {name}, or remove it if it is gone for good").into(),
                ),
            };
            return Err(Failure::new(Code::OldCaNeeded, "the old CA is still needed")
                .cause(format!("{name} {because}"))
                .fix(fix));
        }
        if !authorities.signs(Some(&authority_text(&own.facts().issuer))) {
            renew_own(context, &mut client, &own, external.as_ref().map(|(_, authority)| authority)).await?;
            renewed.push(own.subject().to_string());
            // Nodes close connections of clients with a certificate of the old authority once it is removed.
            client.close().await;
            client = remote::open(context, None).await?;
        }
        let only = TrustChange::Authorities(authorities.certificates[..1].to_vec());
        members::change(context, &mut client, "removing the old CA", MemberChange::Trust(only)).await?;
    }
    client.close().await;
    match &authorities.names[..] {
        [only] => context.printer.alert(format_args!(
            "no rotation is open, so nothing has changed: the CA is still {only}; to replace it, leave out --finish first"
        )),
        names => context.printer.note(format_args!("only {} is trusted now", names[0])),
    }

    if let Err(failure) = forget_old_authority(context, &authorities.certificates) {
        context.printer.alert(format_args!("{}: {}", failure.what, failure.cause.unwrap_or_default()));
    }
    if authorities.names.len() > 1 {
        context.printer.note(
            "the nodes refuse the old CA now; a client whose ca.pem still lists it trusts it until its identity is replaced",
        );
    }
    Ok(Rotated { also_trusted: Vec::new(), ..authorities.rotated(renewed) })
}
