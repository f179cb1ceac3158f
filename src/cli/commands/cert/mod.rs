//! `raftctl cert`: shows which certificates are valid and for how long, and issues new ones.
//!
//! Nodes renew their own certificates. These commands are for users: a list of all certificates, identities for
//! clients, revocation, and a new authority.

use std::path::{Path, PathBuf};

use raftctl_client::{Aim, Client, Endpoint};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::{Administration, AdministrationAnswer, CertifyRequest};
use raftctl_kv::state_machine::Prefixes;
use raftctl_raft::Member;
use raftctl_transport::identity::{Authority, Identity, IdentityError, SigningRequest, Subject};

use crate::Context;
use crate::base::facts;
use crate::connection::members::{self, View, administer};
use crate::connection::remote;
use crate::targets::{identity_secret, selection};

mod authorities;
mod clients;
mod issue;
mod issued;
mod revoke;
mod rights;
mod rotate;
mod show;
mod sign;
mod stolen_secrets;
mod succession;
mod theft;

/// Show, issue, renew and revoke certificates
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Manage members and certificates"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl cert show
  raftctl cert issue --role client --name app1 --out app1
  raftctl cert revoke app1
  raftctl cert rotate --ca")]
pub enum Command {
    /// Show certificates, with their issuers and expiry dates
    Show(show::Args),
    /// Create an identity for a person or an application
    Issue(issue::Args),
    /// Revoke all current certificates of a client
    Revoke(revoke::Args),
    /// Renew certificates, or replace the certificate authority (CA)
    Rotate(rotate::Args),
    /// Sign the certificate requests of nodes, for clusters with an external CA (`cluster up --external-ca`)
    Sign(sign::Args),
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    if matches!(command, Command::Issue(_) | Command::Revoke(_) | Command::Rotate(_)) {
        selection::print_cluster_unless_named(context);
    }
    match command {
        Command::Show(arguments) => show::run(context, &arguments),
        Command::Issue(arguments) => issue::run(context, &arguments),
        Command::Revoke(arguments) => revoke::run(context, &arguments),
        Command::Rotate(arguments) => rotate::run(context, &arguments),
        Command::Sign(arguments) => sign::run(context, &arguments),
    }
}

/// What a certificate says besides the name and role of its holder.
#[derive(Clone, Copy)]
struct Terms<'a> {
    days: u32,
    /// For a client: the words that make it renewable, or allow backups.
    hosts: &'a [String],
    prefixes: Option<&'a Prefixes>,
}

/// Creates a key, and lets the cluster sign a certificate for it. `previous` is the identity that the new one replaces.
async fn certify(
    context: &Context,
    client: &mut Client,
    subject: &Subject,
    Terms { days, hosts, prefixes }: Terms<'_>,
    previous: Option<&Identity>,
) -> Result<Identity, Failure> {
    let what = "the certificate";
    let key = SigningRequest::create().map_err(|error| unusable(what, &error))?;
    let request = key.der().map_err(|error| unusable(what, &error))?;
    let certify =
        CertifyRequest { request, subject: subject.limited_path(prefixes), hosts: hosts.to_vec(), days: Some(days) };
    match administer(context, client, what, Administration::Certify(certify), Aim::Leader).await? {
        AdministrationAnswer::Certified(certified) => {
            key.complete(&certified.chain, &certified.authorities, previous).map_err(|error| unusable(what, &error))
        }
        _ => Err(remote::unexpected_answer(what)),
    }
}

/// Signs a new certificate with an authority whose key is on this machine.
fn sign_here(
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

/// Renews this client's own certificate, with the same validity as before. `authority`: set if its key is on this
/// machine.
async fn renew_own(
    context: &Context,
    client: &mut Client,
    own: &Identity,
    authority: Option<&Authority>,
) -> Result<PathBuf, Failure> {
    let directory = selection::target(context)?.identity;
    if let Some(advice) = identity_secret::replacement(own, &directory) {
        let what = format!("cannot renew the certificate in {}", directory.display());
        return Err(Failure::new(Code::InvalidIdentity, what).cause("a mounted Secret is read-only").fix(advice));
    }
    let hosts = own.facts().renewal(Vec::new()).hosts;
    let terms = Terms { days: own.facts().valid_days(), hosts: &hosts, prefixes: own.facts().prefixes.as_ref() };
    let renewed = match authority {
        Some(authority) => sign_here(authority, own.subject(), terms, Some(own))?,
        None => certify(context, client, own.subject(), terms, Some(own)).await?,
    };
    renewed.save(&directory).map_err(|error| unusable("the new certificate", &error))?;
    Ok(directory)
}

/// A client that knows every member, with the configuration that names them, and this client's own identity.
async fn open_with_all_members(context: &Context) -> Result<(Client, View, Identity), Failure> {
    let mut options = remote::options(context, None).await?;
    let mut client = remote::start(options.clone())?;
    let view = members::view(context, &mut client).await?;
    client.close().await;
    let endpoint =
        |member: &Member| Endpoint { id: member.id, name: member.name.clone(), address: member.address.clone() };
    options.endpoints = view.config.members.iter().map(endpoint).collect();
    let identity = options.identity.clone();
    Ok((remote::start(options)?, view, identity))
}

/// Loads the authority whose key the admin keeps.
fn load_authority(directory: &Path) -> Result<Authority, Failure> {
    Authority::load(directory).map_err(|error| {
        unusable(&format!("the CA in {}", directory.display()), &error)
            .fix("specify the directory that contains ca.pem and ca-key.pem")
    })
}

fn unusable(what: &str, error: &IdentityError) -> Failure {
    Failure::new(Code::InvalidIdentity, format!("cannot use {what}")).because(error)
}
