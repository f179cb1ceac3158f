//! `raftctl cert issue`: an identity for a user or an application.

use std::fs;
use std::path::{Path, PathBuf};

use clap_complete::ArgValueCandidates;
use raftctl_admin::certificates::{AskedRights, Earlier, Grant, Terms, load_authority, sign_here, unusable};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::client_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::{admin, members, remote};
use raftctl_cli_shared::targets::identity_secret;
use raftctl_cli_shared::terminal::confirm::confirm;
use raftctl_cli_shared::text::hints::issue_options;
use raftctl_client::{Aim, Client};
use raftctl_cluster::declared::prefix_warning;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::same_command;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::RequestBody;
use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::{ClusterId, Config};
use raftctl_transport::identity::{
    BACKUPS, ClientRole, DECLARED, Declarations, Identity, IdentityError, LEAF_VALID_DAYS, LOCAL_ADMIN, RENEWABLE,
    Rights, Subject,
};
use serde_json::{Value, json};

use super::issued;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl config set 'clients.shop={role: client, prefixes: [shop/]}'
  raftctl cert issue --name shop               for a declared client, into ./shop
  raftctl cert issue --all --out identities    for all declared clients
  raftctl cert issue --role client --name app1 --out app1 --renewable
  raftctl cert issue --role reader --name grafana --out grafana --days 365
  raftctl cert issue --role client --name orders --out orders --prefix orders/ --prefix locks/orders/
  raftctl cert issue --role reader --name nightly --out nightly --backups
  raftctl cert issue --ca ~/.local/state/raftctl/demo/nodes/n1/identity --role admin --name cli --out new
  # on a server, with your own hosts and paths:
  raftctl --endpoint n1.example:7101 --identity app1 get colour

A client that is declared under `clients:` in the cluster file has the rights of its declaration, also when that changes,
and its identity is renewable. Options can give it less, but never more. For any other name, the rights come only from
the options, and the command asks if they may exceed those of an earlier certificate of NAME.

A reader can read, a client can also write, and an admin can also change the cluster. The private key is created on
this machine and stays in DIR. With --ca and --role, no cluster is contacted: anyone who can read a voter's identity, or
an external CA, can sign.")]
pub struct Args {
    /// Role of the holder [default: that of its declaration]
    #[arg(long, value_name = "ROLE")]
    pub role: Option<Role>,

    /// Name of the holder, as used by `clients:` and `cert revoke`
    #[arg(long, value_name = "NAME", value_parser = client_name, required_unless_present = "all",
        add = ArgValueCandidates::new(issued::candidates))]
    pub name: Option<String>,

    /// Issue an identity in DIR/NAME for each declared client that has no valid one there
    #[arg(long, conflicts_with_all = ["name", "role", "prefix", "backups"])]
    pub all: bool,

    /// Directory to create for the identity; `-` prints a Kubernetes Secret called raftctl-NAME [default: NAME; with --all: .]
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub out: Option<PathBuf>,

    /// Validity period in days
    #[arg(long, value_name = "N", default_value_t = LEAF_VALID_DAYS as u32, value_parser = clap::value_parser!(u32).range(1..=365))]
    pub days: u32,

    /// Let the holder renew the certificate until it is revoked; commands of raftctl do that automatically
    #[arg(long)]
    pub renewable: bool,

    /// Allow only keys that begin with this, on every protocol; repeatable [default: the declared keys, or all]
    #[arg(long, value_name = "PREFIX", add = facts::Offer::Keys)]
    pub prefix: Vec<String>,
    /// Let a reader or client save backups and read the log, which contain all keys and etcd password hashes
    #[arg(long, conflicts_with = "prefix")]
    pub backups: bool,
    /// Sign with the CA in this directory, instead of asking the cluster to sign
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub ca: Option<PathBuf>,

    /// Overwrite an existing identity
    #[arg(long)]
    pub force: bool,

    /// Skip the confirmation for more rights than an earlier certificate of NAME has
    #[arg(long)]
    pub yes: bool,
}

impl Args {
    pub(super) fn check(&self) -> Result<(), Failure> {
        if self.is_printed() && self.renewable {
            return Err(Failure::new(Code::TwoTargets, "--renewable cannot be used with --out -")
                .cause("a mounted Secret is read-only, so its holder cannot renew it")
                .fix("use --days 365, and issue it again before it expires"));
        }
        Ok(())
    }

    /// Whether the identity is printed as a Secret.
    pub(super) fn is_printed(&self) -> bool {
        self.out.as_ref().is_some_and(|out| out.as_os_str() == "-")
    }
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Role {
    Admin,
    Client,
    Reader,
}

impl From<Role> for ClientRole {
    fn from(role: Role) -> ClientRole {
        match role {
            Role::Admin => ClientRole::Admin,
            Role::Client => ClientRole::Client,
            Role::Reader => ClientRole::Reader,
        }
    }
}

pub fn run(context: &Context, arguments: &Args, name: &str) -> Result<Exit, Failure> {
    arguments.check()?;
    let place = arguments.out.clone().unwrap_or_else(|| PathBuf::from(name));
    if !arguments.is_printed() {
        check_place(&place, arguments.force)?;
    }
    let (identity, config) = issue(context, arguments, name, &place)?;
    let subject = identity.subject();
    let expires = identity.expires();
    if arguments.is_printed() {
        remember(context, name, &identity);
        context.printer.line(identity_secret::encode(name, &identity))?;
        context.printer.note(format_args!("{subject}: valid until {expires}"));
        context
            .printer
            .note("in Kubernetes, this replaces a Secret of the same name, so use another --name for each cluster");
        return Ok(Exit::Done);
    }
    save(context, name, &identity, &place)?;
    if !context.printer.is_table() {
        context.printer.document("raftctl.identity/v1", &described(name, &identity, &place))?;
        return Ok(Exit::Done);
    }
    context.printer.note(format_args!("{subject}: saved in {}, valid until {expires}", place.display()));
    if let Some(prefixes) = &identity.facts().prefixes {
        context.printer.note(format_args!("it can use only keys that begin with {prefixes}"));
    }
    if identity.facts().follows_declaration {
        context.printer.note("its rights follow the cluster file, and commands of raftctl renew it");
    }
    if let Some(line) = config.and_then(|config| etcdctl_line(&config, &place)) {
        context.printer.note(format_args!("for etcd clients, for example:\n  {line}"));
    }
    Ok(Exit::Done)
}

pub(super) fn save(context: &Context, name: &str, identity: &Identity, place: &Path) -> Result<(), Failure> {
    let written = identity.save(place).and_then(|()| Identity::load(place));
    written.map_err(|error| {
        let failure = unusable(&format!("the identity in {}", place.display()), &error);
        if matches!(error, IdentityError::Write { .. }) {
            return failure.fix("give --out a directory that you can write, such as one below /data in a container");
        }
        failure
    })?;
    remember(context, name, identity);
    Ok(())
}

pub(super) fn remember(context: &Context, name: &str, identity: &Identity) {
    if let Err(failure) = issued::remember(&context.environment, identity.cluster(), name) {
        let why = failure.cause.unwrap_or(failure.what);
        context.printer.warning(format_args!("the name could not be recorded for `cert revoke`: {why}"));
    }
}

/// `raftctl.identity/v1`
pub(super) fn described(name: &str, identity: &Identity, place: &Path) -> Value {
    let facts = identity.facts();
    json!({
        "role": Rights::in_certificate(facts).map(|rights| rights.role),
        "name": name,
        "directory": place.display().to_string(),
        "expires": identity.expires().to_string(),
        "serial": facts.serial,
        "prefixes": facts.prefix_list(),
        "declared": facts.follows_declaration,
    })
}

/// The command with which etcd's own client uses the new certificate; none when no node asks clients for one.
fn etcdctl_line(config: &Config, place: &Path) -> Option<String> {
    let urls: Vec<&str> = config.member_urls().map(|(_, url)| url).filter(|url| url.starts_with("https://")).collect();
    let [ca, cert, key] = ["ca.pem", "cert.pem", "key.pem"].map(|name| quoted_path(&place.join(name)));
    let files = format!("--cacert {ca} --cert {cert} --key {key}");
    (!urls.is_empty()).then(|| format!("etcdctl --endpoints {} {files} get KEY", urls.join(",")))
}

/// Gets the certificate, and warns of its rights. The configuration is none if no cluster was contacted.
fn issue(context: &Context, arguments: &Args, name: &str, place: &Path) -> Result<(Identity, Option<Config>), Failure> {
    let asked = asked_rights(context, arguments)?;
    if let (Some(directory), Some(_)) = (&arguments.ca, asked.role) {
        let grant = asked.grant(name, &Declarations::default())?;
        // Only the identity shows the cluster of this CA. Nobody has it until it is saved.
        let identity = Order::new(arguments, name, &grant).sign_with(directory)?;
        let has_existed = was_issued_here(context, identity.cluster(), name);
        let mut earlier = Earlier { has_existed, ..Earlier::default() };
        confirm_more_rights(context, arguments, name, place, &grant.rights, &mut earlier)?;
        if grant.rights.limit().is_some() {
            context.printer.note("an etcd port without TLS does not limit this identity");
        }
        if !has_existed {
            context.printer.note(
                "with --ca, no cluster is asked for earlier certificates, so their rights were not compared with these",
            );
        }
        return Ok((identity, None));
    }
    remote::request_with_client(context, None, "the certificate", async |client| {
        let config = members::view(context, client).await?.config;
        let grant = asked.grant(name, &Declarations::of(&config))?;
        refuse_limited_admin(grant.rights.role, arguments)?;
        let mut earlier = admin::of(context, client).earlier_rights(&config, name).await;
        // The cluster signs nothing for an identity that may not even list clients, so a question would hide its refusal.
        if !grant.is_declared && (!earlier.is_forbidden || arguments.ca.is_some()) {
            earlier.has_existed |= was_issued_here(context, client.serving_cluster(), name);
            confirm_more_rights(context, arguments, name, place, &grant.rights, &mut earlier)?;
        }
        let identity = Order::new(arguments, name, &grant).obtain(context, client, arguments).await?;
        explain_etcd_users(context, client, name, &grant.rights).await;
        if grant.rights.limit().is_some() {
            warn_of_plain_port(context, &config);
            warn_of_wider_certificate(context, name, &grant.rights, &earlier);
        }
        Ok((identity, Some(config)))
    })
}

/// What a new certificate is to say.
pub(super) struct Order<'a> {
    name: &'a str,
    subject: Subject,
    days: u32,
    marks: Vec<String>,
    prefixes: Option<Prefixes>,
}

impl<'a> Order<'a> {
    pub(super) fn new(arguments: &Args, name: &'a str, grant: &Grant) -> Order<'a> {
        let is_renewable = arguments.renewable || grant.is_declared && !arguments.is_printed();
        let marks = [
            is_renewable.then_some(RENEWABLE),
            grant.rights.backups.then_some(BACKUPS),
            grant.follows_declaration.then_some(DECLARED),
        ];
        Order {
            name,
            subject: Subject::Client { role: grant.rights.role, name: name.to_owned() },
            days: arguments.days,
            marks: marks.into_iter().flatten().map(str::to_owned).collect(),
            prefixes: grant.rights.limit(),
        }
    }

    fn terms(&self) -> Terms<'_> {
        Terms { days: self.days, hosts: &self.marks, prefixes: self.prefixes.as_ref() }
    }

    fn sign_with(&self, authority: &Path) -> Result<Identity, Failure> {
        sign_here(&load_authority(authority)?, &self.subject, self.terms(), None)
    }

    /// Gets the identity from the CA in `--ca`, or else from the cluster.
    pub(super) async fn obtain(
        &self,
        context: &Context,
        client: &mut Client,
        arguments: &Args,
    ) -> Result<Identity, Failure> {
        match &arguments.ca {
            Some(directory) => self.sign_with(directory),
            None => admin::of(context, client).issue(&self.subject, self.name, self.terms()).await,
        }
    }
}

fn asked_rights(context: &Context, arguments: &Args) -> Result<AskedRights, Failure> {
    let role = arguments.role.map(ClientRole::from);
    role.map_or(Ok(()), |role| refuse_limited_admin(role, arguments))?;
    if !arguments.prefix.is_empty() {
        Prefixes::new(arguments.prefix.iter().map(String::as_str)).map_err(|error| {
            Failure::new(Code::Usage, "invalid --prefix").because(&error).fix("for example --prefix shop/")
        })?;
    }
    for warning in arguments.prefix.iter().filter_map(|prefix| prefix_warning(prefix)) {
        context.printer.alert(warning);
    }
    Ok(AskedRights { role, prefixes: arguments.prefix.clone(), backups: arguments.backups })
}

fn refuse_limited_admin(role: ClientRole, arguments: &Args) -> Result<(), Failure> {
    if role != ClientRole::Admin || arguments.prefix.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Code::Usage, "an admin cannot be limited with --prefix")
        .cause("an admin can issue further identities")
        .fix("use --role client or --role reader"))
}

fn was_issued_here(context: &Context, cluster: ClusterId, name: &str) -> bool {
    issued::names(&context.environment, cluster).is_ok_and(|names| names.iter().any(|known| known == name))
}

/// Asks before a name may get more than it had. Adds the identity that `--force` overwrites to `earlier`.
fn confirm_more_rights(
    context: &Context,
    arguments: &Args,
    name: &str,
    place: &Path,
    new: &Rights,
    earlier: &mut Earlier,
) -> Result<(), Failure> {
    let is_of_name = |old: &Identity| matches!(old.subject(), Subject::Client { name: holder, .. } if holder == name);
    let overwritten = Identity::load(place).ok().filter(is_of_name);
    earlier.rights.extend(overwritten.and_then(|identity| Rights::in_certificate(identity.facts())));
    let question = match earlier.narrower_than(new) {
        // No list has the local admin, who is an admin from the start.
        _ if name == LOCAL_ADMIN => return Ok(()),
        Some(narrower) => format!(
            "give {name} more than an earlier certificate has: {}\nfor the same rights, issue one with: {}",
            new.beyond(narrower).join(", "),
            issue_options(narrower.role.word(), name, &narrower.prefixes, narrower.backups)
        ),
        None if earlier.is_unknown() => {
            let keys = if new.prefixes.is_empty() { "all keys".to_owned() } else { new.prefixes.join(" ") };
            let (role, backups) = (new.role.word(), if new.backups { ", and backups" } else { "" });
            format!("give {name} the role {role} for {keys}{backups}, although its earlier rights are unknown")
        }
        None if earlier.rights.is_empty() && !earlier.gaps.is_empty() => {
            context
                .printer
                .alert(format_args!("cannot check whether {name} is a new name: {}", earlier.gaps.join(", ")));
            return Ok(());
        }
        None => return Ok(()),
    };
    confirm(context, arguments.yes, &question)
}

/// Warns if the holder of a limited identity can reach all keys without it.
pub(super) fn warn_of_plain_port(context: &Context, config: &Config) {
    if let Some((_, url)) = config.member_urls().find(|(_, url)| !url.starts_with("https://")) {
        context
            .printer
            .alert(format_args!("prefixes do not apply at {url}: without TLS, every client can use all keys"));
    }
}

fn warn_of_wider_certificate(context: &Context, name: &str, new: &Rights, earlier: &Earlier) {
    if earlier.rights.iter().any(|rights| rights.keys_beyond(new).is_some()) {
        context.printer.alert(format_args!(
            "an earlier certificate of {name} allows other keys, and `cert revoke {name}` would end both; \
             issue this one with another --name, and revoke {name} once the application has switched"
        ));
    }
}

/// Says how the new identity relates to the users of the etcd API, if authentication is enabled.
async fn explain_etcd_users(context: &Context, client: &mut Client, name: &str, rights: &Rights) {
    let printer = &context.printer;
    if let Err(error) = client.call(RequestBody::Status, Aim::Leader, remote::REQUEST_TIMEOUT).await {
        return printer.warning(format_args!("cannot check whether etcd authentication is enabled: {error}"));
    }
    if !client.statuses().values().any(|facts| facts.etcd_auth) {
        return;
    }
    match rights.role {
        ClientRole::Admin => printer.note(format_args!("as an admin, {name} bypasses etcd authentication")),
        _ if rights.prefixes.is_empty() => printer.note(format_args!(
            "{name} gets the keys of the etcd user {name}; without that user, raftctl's own port gives it all keys"
        )),
        _ => printer.note(format_args!("on the etcd port, {name} also needs the permissions of an etcd user")),
    }
}

pub(super) fn check_place(place: &Path, force: bool) -> Result<(), Failure> {
    let is_empty = fs::read_dir(place).map_or(!place.exists(), |mut entries| entries.next().is_none());
    if is_empty || force {
        return Ok(());
    }
    Err(Failure::new(Code::Unwritable, format!("{} already exists", place.display()))
        .fix(("use --force to overwrite the identity in it", same_command().with_flag("--force").implied())))
}
