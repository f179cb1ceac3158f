//! `raftctl check …`: tests the promises of a cluster.
//!
//! `workload` sends requests and records answers, `faults` breaks and heals nodes meanwhile, `history` is the record,
//! as values and as lines, `judge` searches for an order, `shrink` makes a failure small, `picture` draws it.

mod faults;
mod history;
mod judge;
mod linearizable;
mod picture;
mod report;
mod search;
mod shrink;
mod workload;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_diagnostic::{Exit, Failure};

/// Check that a running cluster is linearizable, optionally under faults
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Test"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl check linearizable --local 3 --kill --isolate
  raftctl check linearizable --history run.jsonl")]
pub enum Command {
    /// Check that clients see the cluster as if there were a single copy of the data
    Linearizable(linearizable::Args),
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Linearizable(arguments) => linearizable::run(context, &arguments),
    }
}
