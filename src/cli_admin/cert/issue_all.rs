//! `raftctl cert issue --all`: an identity for each declared client.

use std::path::PathBuf;

use raftctl_admin::certificates::{AskedRights, unusable};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::connection::{members, remote};
use raftctl_cli_shared::targets::{identity_secret, selection};
use raftctl_client::Client;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_raft::Config;
use raftctl_transport::identity::{
    CertificateFacts, ClientRules, Declarations, Identity, Origin, Rights, Subject, authority_hash,
};
use serde_json::{Value, json};

use super::issue::{self, Args, Order};

pub(super) fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    arguments.check()?;
    let work = async |client: &mut Client| issue_missing(context, client, arguments).await;
    let (issued, kept) = remote::request_with_client(context, None, "the certificates", work)?;
    if arguments.is_printed() {
        context.printer.line(json!({"apiVersion": "v1", "kind": "List", "items": issued}))?;
    } else if !context.printer.is_table() {
        context.printer.document("raftctl.identities/v1", &json!({"issued": issued, "kept": kept}))?;
    }
    if !kept.is_empty() {
        context.printer.note(format_args!("still valid, and replaced only with --force: {}", kept.join(" ")));
    }
    Ok(Exit::Done)
}

/// Returns the new identities as they are printed, and the names of the clients that keep theirs.
async fn issue_missing(
    context: &Context,
    client: &mut Client,
    arguments: &Args,
) -> Result<(Vec<Value>, Vec<String>), Failure> {
    let config = members::view(context, client).await?.config;
    let declarations = Declarations::of(&config);
    if declarations.clients.is_empty() {
        return Err(Failure::new(Code::Usage, "the cluster has no declared clients").fix((
            "list them under `clients:` in the cluster file, and apply it: ",
            raftctl("cluster up").with_cluster_file(),
        )));
    }
    let own =
        Identity::load(&selection::target(context)?.identity).map_err(|error| unusable("the identity", &error))?;
    let place_of = |name: &str| arguments.out.as_ref().map_or_else(|| PathBuf::from(name), |out| out.join(name));
    let earlier = Origin::of(&config).into_iter().flat_map(|origin| origin.predecessors).map(|one| one.cluster_id);
    let clusters: Vec<_> = earlier.chain([own.cluster(), client.serving_cluster()]).collect();
    let mut kept = Vec::new();
    let mut missing = Vec::new();
    for (name, declaration) in &declarations.clients {
        let place = place_of(name);
        let present = Identity::load(&place).ok().filter(|_| !arguments.is_printed());
        match present.as_ref().map(Identity::facts) {
            Some(facts) if facts.external.is_some() => {
                context.printer.note(format_args!("{name} keeps its certificate, because raftctl has not issued it"));
                continue;
            }
            Some(facts) if !arguments.force && is_valid(facts, name, &config, &own) => {
                let own_rights = Rights::in_certificate(facts).filter(|_| !facts.follows_declaration);
                let lacks = own_rights.map(|own| declaration.rights.beyond(&own)).unwrap_or_default();
                if !lacks.is_empty() {
                    context.printer.warning(format_args!("the identity of {name} lacks {}", lacks.join(", ")));
                }
                kept.push(name.clone());
                continue;
            }
            Some(facts) if is_of(facts, name) && clusters.contains(&facts.name.cluster) => {}
            // This may be the identity for another cluster, such as the one of which this is a copy.
            _ if !arguments.is_printed() => issue::check_place(&place, arguments.force)?,
            _ => {}
        }
        missing.push(name.clone());
    }
    let mut issued = Vec::new();
    for name in &missing {
        let grant = AskedRights::default().grant(name, &declarations)?;
        let identity = Order::new(arguments, name, &grant).obtain(context, client, arguments).await?;
        let valid = format!("valid until {}", identity.expires());
        if arguments.is_printed() {
            issue::remember(context, name, &identity);
            issued.push(identity_secret::encode(name, &identity));
            context.printer.note(format_args!("{}: {valid}", identity.subject()));
        } else {
            let place = place_of(name);
            issue::save(context, name, &identity, &place)?;
            issued.push(issue::described(name, &identity, &place));
            context.printer.note(format_args!("{}: saved in {}, {valid}", identity.subject(), place.display()));
        }
    }
    if missing.iter().any(|name| declarations.clients[name].rights.limit().is_some()) {
        issue::warn_of_plain_port(context, &config);
    }
    Ok((issued, kept))
}

fn is_of(facts: &CertificateFacts, name: &str) -> bool {
    matches!(&facts.name.subject, Subject::Client { name: holder, .. } if holder == name)
}

/// Whether this is a certificate of this client that the cluster accepts, from the CA that signs now.
fn is_valid(facts: &CertificateFacts, name: &str, config: &Config, own: &Identity) -> bool {
    let signing = config.trust.authorities.first().cloned().or_else(|| own.authorities().into_iter().next());
    let has_issuer = signing.is_some_and(|der| authority_hash(&der).is_ok_and(|hash| hash.starts_with(&facts.issuer)));
    let rules = ClientRules::of(config);
    let has_issuer =
        has_issuer || rules.predecessor(facts.name.cluster).is_some() && config.trust.authorities.len() == 1;
    has_issuer && rules.fully_accepts(facts, name) && facts.not_after > jiff::Timestamp::now()
}
