//! `raftctl cert show`: lists every certificate of a cluster, or those in files.
//!
//! Nodes report their own certificates. For a node that does not answer, the command reads its directory, if it is on
//! this machine.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raftctl_admin::certificates::unusable;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{instant, timeout};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{admin, remote, status_report as status};
use raftctl_cli_shared::targets::selection::{self, LocalCluster};
use raftctl_cli_shared::terminal::output::{Cell, Table};
use raftctl_cli_shared::text::hints::issue_options;
use raftctl_client::{Aim, Client};
use raftctl_cluster::declared;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, raftctl};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::clients::KnownClient;
use raftctl_kv::api::expiries::{Expiry, ExpiryKind};
use raftctl_kv::api::{Administration, AdministrationAnswer, NodeStatus};
use raftctl_raft::{ClusterId, Config, NodeId};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_transport::identity::{
    CertificateFacts, ClientCaFacts, ClientRole, Declaration, Declarations, Identity, LOCAL_ADMIN, Subject,
    authority_hash, authority_text, pem_of, read_certificates,
};
use serde::Serialize;

use super::clients::{self, NOT_LISTED};
use super::issued;

#[derive(Clone, Debug, clap::Args)]
#[command(alias = "list", add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl cert show
  raftctl cert show --within 30d               exit with 5 if any expires sooner, for cron
  raftctl cert show --pretend-date 2027-06-01  exit with 5 if any will have expired by then
  raftctl cert show --pem                      the CA with which clients verify the nodes
  # on a server, with your own hosts and paths:
  raftctl cert show app1 /srv/raft/n1/identity/cert.pem")]
pub struct Args {
    /// Certificate files, or directories that contain them [default: those of the selected cluster]
    #[arg(value_name = "PATH", value_hint = clap::ValueHint::AnyPath)]
    pub paths: Vec<PathBuf>,

    /// Exit with 5 if a certificate expires within this time
    #[arg(long, value_name = "DURATION", value_parser = timeout)]
    pub within: Option<Duration>,

    /// Check expiry as of the end of this day, or as of this time (UTC)
    #[arg(long, value_name = "TIME", value_parser = end_of_day_or_instant)]
    pub pretend_date: Option<jiff::Timestamp>,

    /// Print only the cluster's CA, as ca.pem for clients with a password or a certificate of `client_ca`
    #[arg(long, conflicts_with_all = ["paths", "within", "pretend_date"])]
    pub pem: bool,
}

/// Names of files with certificates in the directory of an identity.
const CERTIFICATE_FILES: [&str; 3] = ["cert.pem", "tls.crt", "ca.pem"];

/// Note beside the certificate that runs the command.
const THIS_CLIENT: &str = "this client";

/// The role of a CA in `client_ca`.
const CLIENT_CA: &str = "client-ca";

/// The role of a certificate that raftctl has not issued. Only a declaration gives it rights.
const EXTERNAL: &str = "external";

/// Depth of the directories to search: a cluster's directory has nodes/NAME/identity.
const DEPTH_MAX: usize = 4;

/// Time for the answers of the nodes.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// One certificate in `raftctl.certificates/v1`.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
struct CertificateView {
    /// Name of the node, client or authority.
    name: String,
    /// `node`, `admin`, `client`, `reader`, or the word of another `ExpiryKind`.
    role: &'static str,
    /// Name of the authority that signed it.
    issuer: Option<String>,
    expires: Option<String>,
    days_left: Option<i64>,
    serial: Option<String>,
    /// A remark about the certificate.
    note: Option<&'static str>,
    /// Identifies the shared secret of a node that runs with `--secret`.
    secret_fingerprint: Option<String>,
    /// Empty if the holder may use all keys.
    prefixes: Vec<String>,
    /// Whether it was issued with `--backups`.
    backups: bool,
    /// The last connection of a client that the members know of.
    connected: Option<String>,
    /// Whether something depends on it; null if no node reports that.
    in_use: Option<bool>,
    /// The steps to take, if its expiry is a problem now.
    fix: Option<String>,
    /// How a node advises to replace it.
    #[serde(skip)]
    advice: Option<Advice>,
}

/// Names of clients.
#[derive(Default)]
struct Clients {
    /// Names for which certificates were issued from this machine.
    issued: Vec<String>,
    revoked: Vec<RevokedName>,
    declared: BTreeMap<String, Declaration>,
    /// Reasons why clients may be missing; none if the certificates come from files.
    gaps: Option<Vec<String>>,
    /// As `Known::has_failed`.
    has_failed: bool,
}

/// A name whose older certificates were revoked.
#[derive(Serialize)]
struct RevokedName {
    name: String,
    issued_until: String,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    if arguments.pem {
        return print_authorities(context).map(|()| Exit::Done);
    }
    let now = arguments.pretend_date.unwrap_or_else(jiff::Timestamp::now);
    let (mut shown, clients) = match arguments.paths.as_slice() {
        [] => remote::block_on_read("the request for the certificates", of_cluster(context))?,
        paths => (of_files(paths)?, Clients::default()),
    };
    for one in &mut shown {
        let expires = one.expires.as_deref().and_then(|text| text.parse::<jiff::Timestamp>().ok());
        one.days_left = expires.map(|at| (at.as_second() - now.as_second()).div_euclid(24 * 3_600));
    }
    print(context, &shown, &clients)?;
    for gap in clients.gaps.iter().flatten() {
        context.printer.alert(format_args!("some clients are not checked: {gap}"));
    }
    let is_check = arguments.within.is_some() || arguments.pretend_date.is_some();
    // Another client may have been meant to expire, so it fails only a check.
    shown.retain(|one| is_check || !arguments.paths.is_empty() || !is_of_client(one));
    let within_s = i64::try_from(arguments.within.unwrap_or_default().as_secs()).unwrap_or(i64::MAX);
    let ends = |one: &&CertificateView| {
        let expires = one.expires.as_deref().and_then(|text| text.parse::<jiff::Timestamp>().ok());
        expires.is_some_and(|at| at.as_second().saturating_sub(now.as_second()) <= within_s)
    };
    let mut causes: Vec<String> = shown.iter().filter(ends).map(|one| format!("{} {}", one.role, one.name)).collect();
    let client = shown.iter().filter(ends).find(|one| is_of_client(one));
    let advised = shown.iter().filter(ends).find_map(|one| one.advice.as_ref());
    let (expires, fix): (_, Advice) = match client.filter(|_| advised.is_none()) {
        Some(one) if [CLIENT_CA, EXTERNAL].contains(&one.role) => {
            ("expires", "get a new one from your company's CA; a CA belongs in `client_ca`".into())
        }
        Some(one) => {
            // The advice must not undo a limit that the client has received since.
            let limited = shown.iter().rfind(|other| other.name == one.name && !other.prefixes.is_empty());
            let one = limited.filter(|_| one.prefixes.is_empty()).unwrap_or(one);
            ("expires", remote::new_certificate(&issue_options(one.role, &one.name, &one.prefixes, one.backups)))
        }
        None if causes.is_empty() => ("may expire", (raftctl("status"), " shows why a node does not answer").into()),
        None => {
            ("expires", advised.map_or_else(|| (raftctl("cert rotate"), "; add --ca for the CA").into(), Advice::from))
        }
    };
    let unknown = shown.iter().filter(|one| is_check && one.expires.is_none());
    causes.extend(unknown.map(|one| format!("{} does not answer", one.name)));
    causes.extend(clients.gaps.iter().flatten().filter(|_| is_check && clients.has_failed).cloned());
    if causes.is_empty() {
        return Ok(Exit::Done);
    }
    let when = arguments
        .within
        .map_or_else(|| "by then".to_owned(), |span| format!("within {}", humantime::format_duration(span)));
    Err(Failure::new(Code::ClientExpiring, format!("a certificate {expires} {when}")).cause(causes.join(", ")).fix(fix))
}

/// `cert rotate` renews the certificates of nodes, and of the client that runs it.
fn is_of_client(one: &CertificateView) -> bool {
    !["node", "authority"].contains(&one.role) && one.note != Some(THIS_CLIENT)
}

async fn of_cluster(context: &Context) -> Result<(Vec<CertificateView>, Clients), Failure> {
    let target = selection::target(context)?;
    let options = remote::options_even_stopped(context, None).await?;
    let own = options.identity.clone();
    let mut client = remote::start(options)?;
    let statuses = client.status_of_all(&status::silent(&target), context.timeout_or(STATUS_TIMEOUT)).await;
    let (mut shown, mut facts) = (Vec::new(), client.statuses());
    for (endpoint, status) in &statuses {
        let of_directory = || target.cluster.as_ref().and_then(|cluster| of_node_here(cluster, endpoint.id));
        let fingerprint = facts.remove(&endpoint.id).and_then(|facts| facts.secret_fingerprint);
        let answered = status.as_ref().ok().map(|status| of_status(status, fingerprint));
        shown.push(answered.or_else(of_directory).unwrap_or_else(|| silent(&endpoint.name)));
    }
    let is_any_up = statuses.iter().any(|(_, status)| status.is_ok());
    let config = if is_any_up { config_of_any(context, &mut client).await? } else { Config::default() };
    let declarations = Declarations::of(&config);
    if let Some(warning) = raftctl_admin::certificates::revocation_warning(&config) {
        context.printer.warning(warning);
    }
    let trust = config.trust;
    let listed = if trust.authorities.is_empty() { own.authorities() } else { trust.authorities };
    let trusted = authorities(&listed);
    let signing = trusted.first().map(|authority| authority.name.clone()).unwrap_or_default();
    let answering = statuses.iter().filter_map(|(_, status)| status.as_ref().ok());
    let members: Vec<_> = answering.map(|status| (status.id, status.name.clone())).collect();
    let known = admin::of(context, &mut client).known_clients(&members, &signing).await;
    client.close().await;
    shown.extend(trusted);
    shown.extend(declarations.client_ca.facts().into_iter().map(of_client_ca));
    shown.push(CertificateView { note: Some(THIS_CLIENT), ..of_facts(own.facts(), None) });
    let others = known.clients.into_iter().filter(|known| known.serial != own.facts().serial);
    shown.extend(others.map(|known| of_known(known, &signing)));
    known.expiries.iter().for_each(|expiry| add_expiry(context, &mut shown, expiry));
    let revoked = |one: raftctl_raft::Revoked| RevokedName {
        issued_until: jiff::Timestamp::from_second(one.issued_until_s).unwrap_or_default().to_string(),
        name: one.name,
    };
    let issued = issued::names(&context.environment, own.cluster())?;
    Ok((
        shown,
        Clients {
            issued,
            declared: declarations.clients,
            revoked: trust.revoked.into_iter().map(revoked).collect(),
            gaps: Some(known.gaps),
            has_failed: known.has_failed,
        },
    ))
}

/// Adds what the nodes say about a certificate. Most have a row already.
fn add_expiry(context: &Context, shown: &mut Vec<CertificateView>, expiry: &Expiry) {
    let now_s = jiff::Timestamp::now().as_second();
    let expires = jiff::Timestamp::from_second(expiry.expires_s).ok().map(|time| time.to_string());
    let is_same = |row: &CertificateView| row.name == expiry.name && row.expires == expires;
    if expiry.counts(now_s) && !shown.iter().any(is_same) {
        let role =
            if expiry.kind == ExpiryKind::Client && expiry.name == LOCAL_ADMIN { "admin" } else { expiry.kind.word() };
        shown.push(CertificateView {
            name: expiry.name.clone(),
            role,
            expires: expires.clone(),
            ..CertificateView::default()
        });
    }
    for row in shown.iter_mut().filter(|row| is_same(row)) {
        row.in_use = Some(expiry.used_s.is_some());
        row.fix = expiry.is_problem(now_s).then(|| context.printer.worded(&expiry.fix));
        // One command renews all nodes, and the advice for a client depends on its other certificates.
        let is_of_ca = ![ExpiryKind::Node, ExpiryKind::Client].contains(&expiry.kind);
        row.advice = (is_of_ca || row.fix.is_some()).then(|| expiry.fix.clone());
    }
}

/// Prints the CAs that the nodes trust, of which there are two during a rotation.
fn print_authorities(context: &Context) -> Result<(), Failure> {
    let read = async |client: &mut Client| config_of_any(context, client).await;
    let listed = remote::read_with_client(context, None, "the request for the CAs", read)?.trust.authorities;
    let directory = selection::target(context)?.identity;
    let own = Identity::load(&directory).map_err(|error| unusable("the identity", &error))?;
    let pem = if listed.is_empty() { own.authorities_pem() } else { pem_of(&listed) };
    if context.printer.is_table() {
        return context.printer.bytes(&pem);
    }
    context.printer.document("raftctl.ca/v1", &serde_json::json!({ "pem": String::from_utf8_lossy(&pem) }))
}

fn of_client_ca(authority: ClientCaFacts) -> CertificateView {
    CertificateView {
        name: authority.subject,
        role: CLIENT_CA,
        expires: Some(authority.not_after.to_string()),
        ..CertificateView::default()
    }
}

async fn config_of_any(context: &Context, client: &mut Client) -> Result<Config, Failure> {
    let what = "the request for the CAs";
    match admin::of(context, client).administer(what, Administration::Config, Aim::Anyone).await? {
        AdministrationAnswer::Config { config, .. } => Ok(*config),
        _ => Err(remote::unexpected_answer(what)),
    }
}

fn of_status(status: &NodeStatus, secret_fingerprint: Option<String>) -> CertificateView {
    CertificateView {
        name: status.name.clone(),
        role: "node",
        issuer: status.cert_issuer.clone(),
        expires: status.cert_expires.clone(),
        serial: status.cert_serial.clone(),
        secret_fingerprint,
        ..CertificateView::default()
    }
}

fn of_known(client: KnownClient, signing: &str) -> CertificateView {
    let renewable = client.renewable_since_s.map(|_| "renewable").or(client.managed.then_some("in a Secret"));
    CertificateView {
        role: ClientRole::ALL.map(ClientRole::word).into_iter().find(|role| *role == client.role).unwrap_or("unknown"),
        note: if client.issuer == signing { renewable } else { Some("old CA") },
        connected: clients::last_connection(&client),
        expires: jiff::Timestamp::from_second(client.expires_s).ok().map(|time| time.to_string()),
        name: client.name,
        issuer: Some(client.issuer),
        serial: Some(client.serial),
        prefixes: client.prefixes,
        backups: client.backups,
        ..CertificateView::default()
    }
}

/// The keys that a client may use.
fn keys_of(certificate: &CertificateView) -> Option<String> {
    match certificate.role {
        role if !ClientRole::ALL.map(ClientRole::word).contains(&role) => None,
        _ if certificate.backups => Some("(all, and backups)".to_owned()),
        _ if certificate.prefixes.is_empty() => Some("(all)".to_owned()),
        _ => Some(certificate.prefixes.iter().map(|prefix| quoted(prefix)).collect::<Vec<_>>().join(" ")),
    }
}

fn silent(name: &str) -> CertificateView {
    let note = Some("does not answer");
    CertificateView { name: name.to_owned(), role: "node", note, ..CertificateView::default() }
}

fn of_node_here(cluster: &LocalCluster, id: NodeId) -> Option<CertificateView> {
    let nodes = selection::nodes(cluster).ok()?;
    let node = nodes.iter().find(|node| NodeFile::read(&node.directory).is_ok_and(|file| file.id == id))?;
    let identity = Identity::load(&layout::identity_dir(&node.directory)).ok()?;
    Some(CertificateView { note: Some("does not answer"), ..of_facts(identity.facts(), Some(node.name.clone())) })
}

fn of_facts(facts: &CertificateFacts, name: Option<String>) -> CertificateView {
    let (role, own_name) = match &facts.name.subject {
        Subject::Authority => ("authority", String::new()),
        Subject::Node(id) => ("node", id.to_string()),
        Subject::Client { name, .. } if facts.external.is_some() => (EXTERNAL, name.clone()),
        Subject::Client { role, name } => (role.word(), name.clone()),
    };
    let issuer =
        facts.external.as_ref().map_or_else(|| authority_text(&facts.issuer), |external| external.issuer.clone());
    CertificateView {
        name: name.unwrap_or(own_name),
        role,
        issuer: Some(issuer),
        expires: Some(facts.not_after.to_string()),
        serial: Some(facts.serial.clone()),
        prefixes: facts.prefix_list(),
        backups: facts.may_back_up,
        ..CertificateView::default()
    }
}

/// Lists each authority once, even if there are several certificates for its key. The first one signs.
fn authorities(listed: &[Vec<u8>]) -> Vec<CertificateView> {
    let mut shown: Vec<CertificateView> = Vec::new();
    for der in listed {
        let (Ok(hash), Ok(facts)) = (authority_hash(der), CertificateFacts::of(der)) else { continue };
        let name = authority_text(&hash);
        if shown.iter().all(|one| one.name != name) {
            let note = Some(if shown.is_empty() { "signs" } else { "trusted still" });
            shown.push(CertificateView { note, ..of_facts(&facts, Some(name)) });
        }
    }
    shown
}

fn of_files(paths: &[PathBuf]) -> Result<Vec<CertificateView>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        match path.is_dir() {
            true => find(path, DEPTH_MAX, &mut files),
            false => files.push(path.clone()),
        }
    }
    if files.is_empty() {
        return Err(
            Failure::new(Code::Unreadable, "no certificates found").cause("raftctl looked for cert.pem and ca.pem")
        );
    }
    let mut shown: Vec<CertificateView> = Vec::new();
    for file in &files {
        let what = file.display().to_string();
        for der in read_certificates(file).map_err(|error| unusable(&what, &error))? {
            let facts = CertificateFacts::of_client(&der, ClusterId::default())
                .map_err(|error| Failure::new(Code::InvalidIdentity, format!("cannot use {what}")).because(&error))?;
            let is_authority = facts.name.subject == Subject::Authority;
            let name = authority_hash(&der).ok().filter(|_| is_authority).map(|hash| authority_text(&hash));
            let one = of_facts(&facts, name);
            // Every identity contains the authorities that it trusts, so the same one is found several times.
            if !shown.contains(&one) {
                shown.push(one);
            }
        }
    }
    Ok(shown)
}

/// Files in `directory` and below to which raftctl has written certificates. An unreadable directory counts as empty.
fn find(directory: &Path, depth: usize, into: &mut Vec<PathBuf>) {
    into.extend(CERTIFICATE_FILES.map(|name| directory.join(name)).into_iter().filter(|file| file.is_file()));
    let Some(below) = depth.checked_sub(1) else { return };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut directories: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    directories.sort();
    directories.iter().for_each(|directory| find(directory, below, into));
}

fn print(context: &Context, shown: &[CertificateView], clients: &Clients) -> Result<(), Failure> {
    let printer = &context.printer;
    if !printer.is_table() {
        let Clients { issued, revoked, declared, gaps, .. } = clients;
        let all = serde_json::json!({ "certificates": shown, "issued": issued, "revoked": revoked, "declared": declared, "gaps": gaps });
        return printer.document("raftctl.certificates/v1", &all);
    }
    let mut table = Table::new(&["NAME", "ROLE", "PREFIXES", "ISSUER", "EXPIRES", ">DAYS", "SERIAL", "NOTE"]);
    for one in shown {
        table.row([
            Cell::from(one.name.as_str()),
            Cell::from(one.role),
            Cell::known(keys_of(one)),
            Cell::known(one.issuer.as_ref()),
            Cell::known(one.expires.as_ref()),
            Cell::known(one.days_left),
            Cell::known(one.serial.as_ref()),
            Cell::known(one.note),
        ]);
    }
    printer.table(&table)?;
    for one in shown {
        if let Some(fix) = &one.fix {
            printer.line(format_args!("{} {} needs a new certificate: {fix}", one.role, one.name))?;
        }
    }
    if shown.iter().any(|certificate| certificate.secret_fingerprint.is_some()) {
        for node in shown.iter().filter(|certificate| certificate.role == "node") {
            let fingerprint = node.secret_fingerprint.as_deref().unwrap_or("not reported");
            printer.line(format_args!("fingerprint of the shared secret on {}: {fingerprint}", node.name))?;
        }
    }
    let is_listed = |name: &str| {
        shown.iter().any(|certificate| certificate.name == name)
            || clients.revoked.iter().any(|revoked| revoked.name == name)
    };
    let unlisted: Vec<&str> = clients.issued.iter().map(String::as_str).filter(|name| !is_listed(name)).collect();
    if !unlisted.is_empty() {
        printer.line(format_args!("issued on this machine, but not checked: {}", unlisted.join(" ")))?;
    }
    for (name, declaration) in &clients.declared {
        printer.line(format_args!("declared: {name} {}", declared::client_text(declaration)))?;
    }
    if clients.gaps.is_some() {
        printer.line(NOT_LISTED)?;
    }
    for one in &clients.revoked {
        printer.line(format_args!("{}: certificates issued up to {} are revoked", one.name, one.issued_until))?;
    }
    Ok(())
}

fn end_of_day_or_instant(text: &str) -> Result<jiff::Timestamp, String> {
    match text.parse::<jiff::civil::Date>() {
        Ok(day) if !text.contains(':') => {
            let end = day.at(23, 59, 59, 0).to_zoned_datetime(jiff::tz::TimeZone::UTC);
            end.map(|end| end.timestamp()).map_err(|error| error.to_string())
        }
        _ => instant(text),
    }
}
