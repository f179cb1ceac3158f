//! Tells the operator what the clients of the old cluster can expect of the new one.

use std::collections::BTreeSet;

use raftctl_transport::identity::{Declarations, Handover, Inheritance, PREDECESSORS_MAX, Predecessor};

use super::{CopyReason, Takeover, declarations_of_copy, served_clients};
use crate::declared::client_text;

/// Maximum number of clients in the list of those that stay.
const NAMED_MAX: usize = 20;

/// Maximum number of old host names that are listed. Each pod has several.
const HOSTS_MAX: usize = 6;

/// Each text has several lines.
#[derive(Debug, Default)]
pub struct Outlook {
    /// Whom a successor serves.
    pub served: Option<String>,
    /// Who may be locked out.
    pub lockout: Option<String>,
    /// What the clients of a successor's etcd port may need.
    pub settings: Option<String>,
}

impl Takeover {
    /// `of_data`: as in `found`.
    pub fn outlook(&self, name: &str, of_data: Option<&Handover>) -> Outlook {
        let handover = of_data.or(self.handover()).map(|of_data| self.merged(of_data));
        let inheritance = handover.as_ref().and_then(|handover| Inheritance::of(handover, 0));
        let Some((handover, inheritance)) = handover.as_ref().zip(inheritance) else {
            let reason = self.copy.unwrap_or(CopyReason::NoSpareCa);
            return Outlook { lockout: Some(of_copy(name, handover.as_ref(), reason)), ..Outlook::default() };
        };
        Outlook {
            served: Some(of_served(name, handover, &inheritance)),
            lockout: (!inheritance.dropped.is_empty()).then(|| of_dropped(name, handover, &inheritance.dropped)),
            settings: Some(of_settings(&inheritance)),
        }
    }
}

fn of_copy(name: &str, handover: Option<&Handover>, reason: CopyReason) -> String {
    let clients = handover.map(list_of_clients).unwrap_or_default();
    // Only declarations let `--all` know the clients.
    let are_declared = !clients.is_empty() && reason != CopyReason::OldBinary;
    let issue = if are_declared { "--all --out DIR" } else { "--role ROLE --name NAME --out DIR" };
    let copied = handover.and_then(|handover| of_copied_ca(name, handover, "need the new CA in their ca.pem"));
    format!(
        "{name} is a copy, and refuses the certificates of the old cluster, because {}{clients}\n\
         to issue new ones: raftctl cert issue --cluster {name} {issue}{}",
        reason.text(),
        copied.unwrap_or_default()
    )
}

fn of_served(name: &str, handover: &Handover, inheritance: &Inheritance) -> String {
    let mut kept = handover.clone();
    kept.known = served_clients(handover, inheritance);
    format!(
        "{name} is the successor of the cluster {}, and accepts the certificates of {}{}",
        handover.cluster_id,
        authorities(&inheritance.served),
        client_lines(&kept, "; no such certificate is known")
    )
}

fn of_dropped(name: &str, handover: &Handover, dropped: &[Predecessor]) -> String {
    let clients = dropped.iter().flat_map(|generation| generation.clients_among(&handover.known));
    let clients: BTreeSet<String> = clients.map(|client| format!("{} {}", client.role, client.name)).collect();
    let named = if clients.is_empty() {
        "the list of issued certificates has none of them".to_owned()
    } else {
        format!("this locks out: {}", Vec::from_iter(clients).join(", "))
    };
    let copied = of_copied_ca(name, handover, "need the new CA if their ca.pem has no other, which no node knows");
    format!(
        "{name} no longer serves the clients of {}, because its chain has room for {PREDECESSORS_MAX} earlier clusters\n\
         {named}\n\
         not listed: copies of admin cli, and certificates that were signed offline and have never connected\n\
         to issue a new one: raftctl cert issue --cluster {name} --role ROLE --name NAME --out DIR{}",
        authorities(dropped),
        copied.unwrap_or_default()
    )
}

/// Begins with a line break.
fn of_copied_ca(name: &str, handover: &Handover, need: &str) -> Option<String> {
    let clients = Declarations::from_text(&handover.declarations).clients_with_copied_ca()?;
    Some(format!("\n{clients} {need}\nto print it: raftctl cert show --cluster {name} --pem"))
}

fn of_settings(inheritance: &Inheritance) -> String {
    let depth = format!(
        "remove the lost machines from the endpoints of etcd clients, which would write to the old cluster if it returned\n\
         on the etcd port, nginx needs `proxy_ssl_verify_depth {}` or `grpc_ssl_verify_depth` if its ca.pem lacks {}",
        inheritance.depth(),
        authorities(inheritance.served.get(..1).unwrap_or_default())
    );
    let names = match inheritance.hosts() {
        [] => return depth,
        hosts if hosts.len() <= HOSTS_MAX => format!("these old names: {}", hosts.join(", ")),
        hosts => format!("the {} names of the old nodes, such as {}", hosts.len(), hosts[0]),
    };
    format!("{depth}\nthat port also answers to {names}; list any others under `etcd_name`")
}

fn authorities(generations: &[Predecessor]) -> String {
    let names: Vec<String> = generations.iter().flat_map(Predecessor::authority_names).collect();
    format!("the {} {}", if names.len() == 1 { "CA" } else { "CAs" }, names.join(", "))
}

/// The clients that a handover knows, each on a line of its own that begins with a line break.
pub fn list_of_clients(handover: &Handover) -> String {
    client_lines(handover, "")
}

/// `if_unknown` follows each declared client that has no known certificate, and cannot have one of `client_ca`.
fn client_lines(handover: &Handover, if_unknown: &str) -> String {
    let declarations = Declarations::from_text(&declarations_of_copy(handover));
    let line = |(name, client): (&String, _)| {
        let remark = if handover.known.iter().any(|one| one.name == *name) {
            ""
        } else if handover.revoked.contains_key(name) {
            "; its revocation stays"
        } else if !if_unknown.is_empty()
            && !declarations.client_ca.is_empty()
            && declarations.clients[name].external_name(name).is_some()
        {
            // A handover does not list the certificates of the company's CA.
            "; it may use a certificate of client_ca"
        } else {
            if_unknown
        };
        format!("\n  {name}: {}{remark}", client_text(client))
    };
    let mut lines: Vec<String> = declarations.clients.iter().map(line).collect();
    if lines.len() > NAMED_MAX {
        let more = lines.split_off(NAMED_MAX).len();
        lines.push(format!("\n  and {more} more"));
    }
    let of_company = declarations.client_ca.facts();
    lines.extend(of_company.iter().map(|authority| format!("\n  client_ca, which stays trusted: {authority}")));
    lines.concat()
}

impl CopyReason {
    fn text(self) -> &'static str {
        match self {
            CopyReason::Requested => "you have asked for one",
            CopyReason::OtherName => "it has another name",
            CopyReason::BackupFile => "a backup file has no spare CA",
            CopyReason::NoSpareCa => {
                "its source has no spare CA; only voters with the CA key and encrypted archives of 0.4.0 have one"
            }
            CopyReason::ExternalCa => "its nodes get no CA key",
            CopyReason::OldBinary => "a successor needs log entry version 15 or later",
        }
    }
}
