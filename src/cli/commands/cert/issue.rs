//! `raftctl cert issue`: an identity for a user or an application.

use std::fs;
use std::path::{Path, PathBuf};

use raftctl_admin::certificates::{Earlier, Issued, Rights, Terms, load_authority, sign_here, unusable};
use raftctl_client::{Aim, Client};
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::RequestBody;
use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::{ClusterId, Config};
use raftctl_transport::identity::{BACKUPS, ClientRole, Identity, LEAF_VALID_DAYS, LOCAL_ADMIN, RENEWABLE, Subject};

use super::issued;
use crate::Context;
use crate::base::arguments::client_name;
use crate::base::facts;
use crate::connection::{admin, remote};
use crate::targets::identity_secret;
use crate::terminal::output::object;
use crate::text::hints::issue_options;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl cert issue --role client --name app1 --out app1 --renewable
  raftctl cert issue --role reader --name grafana --out grafana --days 365
  raftctl cert issue --role client --name orders --out orders --prefix orders/ --prefix locks/orders/
  raftctl cert issue --role reader --name nightly --out nightly --backups
  raftctl cert issue --ca ~/.local/state/raftctl/demo/nodes/n1/identity --role admin --name cli --out new
  # on a server, with your own hosts and paths:
  raftctl --endpoint n1.example:7101 --identity app1 get colour

A reader can read, a client can also write, and an admin can also change the cluster. The private key is created on
this machine and stays in DIR. With --ca, no cluster is contacted: anyone who can read a voter's identity, or an
external CA, can sign.

The rights come only from the options. The command warns if they exceed those of an earlier certificate of NAME.")]
pub struct Args {
    /// Role of the holder
    #[arg(long, value_name = "ROLE")]
    pub role: Role,

    /// Name of the holder, as used by `cert revoke`
    #[arg(long, value_name = "NAME", value_parser = client_name)]
    pub name: String,

    /// Directory to create for the identity; `-` prints a Kubernetes Secret called raftctl-NAME
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub out: PathBuf,

    /// Validity period in days
    #[arg(long, value_name = "N", default_value_t = LEAF_VALID_DAYS as u32, value_parser = clap::value_parser!(u32).range(1..=365))]
    pub days: u32,

    /// Let the holder renew the certificate until it is revoked; commands of raftctl do that automatically
    #[arg(long)]
    pub renewable: bool,

    /// Allow only keys that begin with this, on every protocol; repeatable [default: all keys]
    #[arg(long, value_name = "PREFIX", add = facts::Offer::Keys)]
    pub prefix: Vec<String>,
    /// Let a reader or client save backups and read the log, which contain all keys and etcd password hashes
    #[arg(long, conflicts_with = "prefix")]
    pub backups: bool,
    /// Sign with the CA in this directory, without contacting a cluster
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    pub ca: Option<PathBuf>,

    /// Overwrite an existing identity
    #[arg(long)]
    pub force: bool,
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

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let is_printed = arguments.out.as_os_str() == "-";
    if !is_printed {
        check_place(&arguments.out, arguments.force)?;
    } else if arguments.renewable {
        return Err(Failure::new(Code::TwoTargets, "--renewable cannot be used with --out -")
            .cause("a mounted Secret is read-only, so its holder cannot renew it")
            .fix("use --days 365, and issue it again before it expires"));
    }
    let role = ClientRole::from(arguments.role);
    let subject = Subject::Client { role, name: arguments.name.clone() };
    let (identity, config, earlier) = issue(context, arguments, &subject)?;
    warn_of_more_rights(context, arguments, &identity, earlier);
    let place = arguments.out.display().to_string();
    if !is_printed {
        let written = identity.save(&arguments.out).and_then(|()| Identity::load(&arguments.out));
        written.map_err(|error| unusable(&format!("the identity in {place}"), &error))?;
    }
    if let Err(failure) = issued::remember(&context.environment, identity.cluster(), &arguments.name) {
        let why = failure.cause.unwrap_or(failure.what);
        context.printer.warning(format_args!("the name could not be recorded for `cert revoke`: {why}"));
    }
    let (expires, serial) = (identity.expires().to_string(), identity.facts().serial.clone());
    if is_printed {
        context.printer.line(identity_secret::encode(&arguments.name, &identity))?;
        context.printer.note(format_args!("{subject}: valid until {expires}"));
        context
            .printer
            .note("in Kubernetes, this replaces a Secret of the same name, so use another --name for each cluster");
        return Ok(Exit::Done);
    }
    if !context.printer.is_table() {
        let (name, prefixes) = (&arguments.name, identity.facts().prefix_list());
        let issued = object! { role: role.word(), name, directory: place, expires, serial, prefixes };
        context.printer.document("raftctl.identity/v1", &issued)?;
        return Ok(Exit::Done);
    }
    context.printer.note(format_args!("{subject}: saved in {place}, valid until {expires}"));
    if let Some(prefixes) = &identity.facts().prefixes {
        context.printer.note(format_args!("it can use only keys that begin with {prefixes}"));
    }
    if let Some(line) = config.and_then(|config| etcdctl_line(&config, &arguments.out)) {
        context.printer.note(format_args!("for etcd clients, for example:\n  {line}"));
    }
    Ok(Exit::Done)
}

/// The command with which etcd's own client uses the new certificate; none when no node asks clients for one.
fn etcdctl_line(config: &Config, place: &Path) -> Option<String> {
    let urls: Vec<&str> = config.member_urls().map(|(_, url)| url).filter(|url| url.starts_with("https://")).collect();
    let [ca, cert, key] = ["ca.pem", "cert.pem", "key.pem"].map(|name| quoted_path(&place.join(name)));
    let files = format!("--cacert {ca} --cert {cert} --key {key}");
    (!urls.is_empty()).then(|| format!("etcdctl --endpoints {} {files} get KEY", urls.join(",")))
}

/// Gets the certificate. The configuration is none if no cluster was contacted.
fn issue(
    context: &Context,
    arguments: &Args,
    subject: &Subject,
) -> Result<(Identity, Option<Config>, Earlier), Failure> {
    let prefixes = prefixes(arguments)?;
    let words = [arguments.renewable.then_some(RENEWABLE), arguments.backups.then_some(BACKUPS)];
    let hosts: Vec<String> = words.into_iter().flatten().map(str::to_owned).collect();
    let terms = Terms { days: arguments.days, hosts: &hosts, prefixes: prefixes.as_ref() };
    for prefix in arguments.prefix.iter().filter(|prefix| prefix.contains([',', '*'])) {
        context.printer.alert(format_args!(
            "`{prefix}` is one literal prefix, not a list or a pattern; repeat --prefix for several"
        ));
    }
    if let Some(directory) = &arguments.ca {
        let identity = sign_here(&load_authority(directory)?, subject, terms, None)?;
        context.printer.note(match prefixes {
            Some(_) => "nodes before 0.3.0 reject this identity, and an etcd port without TLS does not limit it",
            None => "if etcd authentication is enabled, this identity bypasses it over raftctl's own protocol",
        });
        let is_known = was_issued_here(context, identity.cluster(), &arguments.name);
        let doubt = "with --ca, no cluster is asked for earlier certificates";
        if !is_known {
            context.printer.note(format_args!("{doubt}, so their rights were not compared with these"));
        }
        return Ok((identity, None, Earlier { rights: Vec::new(), doubt: is_known.then(|| doubt.to_owned()) }));
    }
    remote::request_with_client(context, None, "the certificate", async |client| {
        let Issued { identity, config, mut earlier } =
            admin::of(context, client).issue(subject, &arguments.name, terms).await?;
        if was_issued_here(context, identity.cluster(), &arguments.name) {
            earlier.doubt.get_or_insert_with(|| "the cluster does not list its earlier certificate".to_owned());
        }
        explain_etcd_users(context, client, arguments).await;
        if prefixes.is_some() {
            warn_of_wider_access(context, &config, &arguments.name, &identity, &earlier);
        }
        Ok((identity, Some(config), earlier))
    })
}

fn prefixes(arguments: &Args) -> Result<Option<Prefixes>, Failure> {
    if arguments.prefix.is_empty() {
        return Ok(None);
    }
    if matches!(arguments.role, Role::Admin) {
        return Err(Failure::new(Code::Usage, "an admin cannot be limited with --prefix")
            .cause("an admin can issue further identities")
            .fix("use --role client or --role reader"));
    }
    let prefixes = Prefixes::new(arguments.prefix.iter().map(String::as_str));
    prefixes.map(Some).map_err(|error| {
        Failure::new(Code::Usage, "invalid --prefix").because(&error).fix("for example --prefix shop/")
    })
}

fn was_issued_here(context: &Context, cluster: ClusterId, name: &str) -> bool {
    issued::names(&context.environment, cluster).is_ok_and(|names| names.iter().any(|known| known == name))
}

/// Warns if the new identity allows more than its name had, which includes the identity that `--force` overwrites.
/// Scripts may widen a name on purpose, so this is no error.
fn warn_of_more_rights(context: &Context, arguments: &Args, new: &Identity, mut earlier: Earlier) {
    let name = &arguments.name;
    // No list has this name, and it is an admin's from the start.
    if name == LOCAL_ADMIN {
        return;
    }
    let overwritten = Identity::load(&arguments.out).ok();
    earlier.rights.extend(overwritten.and_then(|identity| Rights::of_identity(&identity, name)));
    let Some(new) = Rights::of_identity(new, name) else { return };
    if let Some(narrower) = earlier.narrower_than(&new) {
        context.printer.alert(format_args!(
            "this certificate gives {name} more than an earlier one: {}\n\
             if you did not mean that, delete it, and issue one with: {}\n\
             if it has left your hands, first run `cert revoke {name}`, which ends all certificates of that name",
            new.beyond(narrower).join(", "),
            issue_options(narrower.role.word(), name, &narrower.prefixes, narrower.backups)
        ));
    } else if let Some(doubt) = earlier.unknown_because() {
        let keys = if new.prefixes.is_empty() { "all keys".to_owned() } else { new.prefixes.join(" ") };
        let backups = if new.backups { ", and backups" } else { "" };
        context.printer.alert(format_args!(
            "cannot check whether {name} had fewer rights before: {doubt}; it now has the role {} for {keys}{backups}",
            new.role.word()
        ));
    }
}

/// Warns if the holder of a limited identity can still reach other keys.
fn warn_of_wider_access(context: &Context, config: &Config, name: &str, new: &Identity, earlier: &Earlier) {
    if let Some((_, url)) = config.member_urls().find(|(_, url)| !url.starts_with("https://")) {
        context
            .printer
            .alert(format_args!("prefixes do not apply at {url}: without TLS, every client can use all keys"));
    }
    let Some(own) = Rights::of_identity(new, name) else { return };
    if earlier.rights.iter().any(|rights| rights.keys_beyond(&own).is_some()) {
        context.printer.alert(format_args!(
            "an earlier certificate of {name} allows other keys, and `cert revoke {name}` would end both; \
             issue this one with another --name, and revoke {name} once the application has switched"
        ));
    }
}

/// Says how the new identity relates to the users of the etcd API, if authentication is enabled.
async fn explain_etcd_users(context: &Context, client: &mut Client, arguments: &Args) {
    let (name, printer) = (&arguments.name, &context.printer);
    if let Err(error) = client.call(RequestBody::Status, Aim::Leader, remote::REQUEST_TIMEOUT).await {
        return printer.warning(format_args!("cannot check whether etcd authentication is enabled: {error}"));
    }
    if !client.facts().values().any(|facts| facts.etcd_auth) {
        return;
    }
    match arguments.role {
        Role::Admin => printer.note(format_args!("as an admin, {name} bypasses etcd authentication")),
        _ if arguments.prefix.is_empty() => printer.alert(format_args!(
            "{name} bypasses etcd authentication: raftctl's own protocol gives it all keys; --prefix limits it"
        )),
        _ => printer.note(format_args!("on the etcd port, {name} also needs the permissions of an etcd user")),
    }
}

fn check_place(place: &Path, force: bool) -> Result<(), Failure> {
    let is_empty = fs::read_dir(place).map_or(!place.exists(), |mut entries| entries.next().is_none());
    if is_empty || force {
        return Ok(());
    }
    Err(Failure::new(Code::Unwritable, format!("{} already exists", place.display()))
        .fix("use --force to overwrite the identity in it"))
}
