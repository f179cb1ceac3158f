//! `raftctl host`: the processes that commands start on a host over SSH. Users never start them.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_diagnostic::{Exit, Failure};
use raftctl_hosts::{agent, tunnel};

/// Serve the commands of another machine
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::chooses_no_cluster())]
#[group(id = "HostArgs")]
pub struct Args {
    /// What this process does
    #[arg(value_name = "ROLE")]
    role: Role,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Role {
    /// Answer requests, as root
    Agent,
    /// Do one job in the directory of a node, as its owner
    Owner,
    /// Forward UDP packets
    Relay,
}

pub fn run(_context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    match arguments.role {
        Role::Agent => agent::serve()?,
        Role::Owner => agent::serve_as_owner()?,
        Role::Relay => tunnel::relay()?,
    }
    Ok(Exit::Done)
}
