//! `raftctl sim …`: whole clusters in one thread, simulated from a seed, and stories told by scripts.

mod report;
mod run;
mod swarm;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_diagnostic::{Exit, Failure};

pub use raftctl_cli_shared::targets::worlds::WorldOptions;

/// Simulate clusters with faults, from a seed or a script
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Test"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl sim run 42
  raftctl sim run 42 --without rot,wipe --trace
  raftctl sim run failure.script
  raftctl sim swarm --count 1000")]
pub enum Command {
    /// Run a single seed or script
    Run(run::Args),
    /// Run many seeds on all cores until one violates an invariant
    Swarm(swarm::Args),
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Run(arguments) => run::run(context, arguments),
        Command::Swarm(arguments) => swarm::run(context, &arguments),
    }
}
