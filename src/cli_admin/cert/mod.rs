//! `raftctl cert`: shows which certificates are valid and for how long, and issues new ones.
//!
//! Nodes renew their own certificates. These commands are for users: a list of all certificates, identities for
//! clients, revocation, and a new authority.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};

mod access;
mod clients;
mod issue;
mod issue_all;
mod issued;
mod revoke;
mod rotate;
mod show;
mod sign;
mod theft;

/// Show, issue, renew and revoke certificates
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Manage members and certificates"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl cert show
  raftctl config set 'clients.app1={role: client}'
  raftctl cert issue --name app1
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
        Command::Issue(arguments) => match &arguments.name {
            Some(name) => issue::run(context, &arguments, name),
            None => issue_all::run(context, &arguments),
        },
        Command::Revoke(arguments) => revoke::run(context, &arguments),
        Command::Rotate(arguments) => rotate::run(context, &arguments),
        Command::Sign(arguments) => sign::run(context, &arguments),
    }
}
