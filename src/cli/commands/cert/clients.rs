//! The clients that the members know, and the gaps in that knowledge.

use std::time::Duration;

use raftctl_client::{Client, ClientError};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::clients::{CLIENTS_MAX, KnownClient, KnownClients};
use raftctl_raft::NodeId;

use super::authorities::Authorities;
use super::open_with_all_members;
use crate::Context;

/// Time for the answers of the members.
const TIMEOUT: Duration = Duration::from_secs(2);

/// What no member can know.
pub(super) const NOT_LISTED: &str =
    "not listed: other copies of admin cli; certificates from `cert issue --ca` or raftctl 0.2 until they connect";

#[derive(Default)]
pub(super) struct Known {
    /// In the order of their expiry.
    pub clients: Vec<KnownClient>,
    /// Reasons why further clients may be missing.
    pub gaps: Vec<String>,
    /// Whether a list was full or did not arrive. The other gaps are normal for an older cluster or a limited identity.
    pub has_failed: bool,
}

/// Merges the lists of these members. `signing` is the name of the CA that signs now.
pub(super) async fn ask(context: &Context, client: &mut Client, members: &[(NodeId, String)], signing: &str) -> Known {
    let ids: Vec<NodeId> = members.iter().map(|(id, _)| *id).collect();
    let reports = client.client_reports(&ids, context.timeout_or(TIMEOUT).min(5 * TIMEOUT)).await;
    let (mut merged, mut gaps, now_s) = (KnownClients::default(), Vec::new(), jiff::Timestamp::now().as_second());
    let has_failed = reports.iter().any(|report| match report {
        Ok(report) => report.is_full,
        Err(error) => !matches!(error, ClientError::Invalid { .. } | ClientError::Forbidden { .. }),
    });
    for ((_, name), report) in members.iter().zip(reports) {
        match report {
            Ok(report) => {
                gaps.extend(report.is_full.then(|| format!("{name} keeps only {CLIENTS_MAX} certificates")));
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
    Known { clients: merged.certificates, gaps, has_failed }
}

/// Warns of the clients that the end of the rotation would lock out, and returns their names.
pub(super) async fn warn_of_lockouts(context: &Context) -> Result<Vec<String>, Failure> {
    let (mut client, view, own) = open_with_all_members(context).await?;
    let mut names = Vec::new();
    if let [signing, _, ..] = &Authorities::of(&view, &own).names[..] {
        let members: Vec<_> = view.config.members.iter().map(|member| (member.id, member.name.clone())).collect();
        let known = ask(context, &mut client, &members, signing).await;
        // The command renews its own certificate.
        for old in known.clients.iter().filter(|known| known.issuer != *signing && known.serial != own.facts().serial) {
            let KnownClient { role, name, .. } = old;
            let usage = last_connection(old)
                .map_or("no connection is known".to_owned(), |time| format!("it was last used at {time}"));
            let has_new = known.clients.iter().any(|new| new.name == *name && new.issuer == *signing);
            let (verb, why) = match has_new {
                true => ("may lock", "which has a new certificate, but may still use the old one"),
                false => ("locks", "which still has a certificate of the old CA"),
            };
            context.printer.alert(format_args!("this {verb} out {role} {name}, {why}; {usage}"));
            names.push(name.clone());
        }
        for gap in known.gaps {
            context.printer.alert(format_args!("this may lock out further clients: {gap}"));
        }
        context.printer.note(NOT_LISTED);
    }
    client.close().await;
    names.sort();
    names.dedup();
    Ok(names)
}

pub(super) fn last_connection(client: &KnownClient) -> Option<String> {
    Some(jiff::Timestamp::from_second(i64::try_from(client.connected_ms? / 1_000).ok()?).ok()?.to_string())
}
