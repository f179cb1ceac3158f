//! `raftctl leader`: prints only the name of the leader, and transfers the leadership.

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::connection::leadership::{find, nobody, transfer_leadership};
use raftctl_cli_shared::targets::selection;
use raftctl_diagnostic::{Exit, Failure};

/// Print the name of the leader, or transfer leadership
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Observe"), add = facts::asks_cluster().reads())]
#[command(after_help = "\
Examples:
  raftctl leader
  raftctl leader --timeout 10s              wait until there is a leader
  raftctl leader -o json | jq .term
  raftctl leader transfer --to n2
  raftctl cluster pause $(raftctl leader)

Checks once, or with --timeout until there is a leader. Exits with 4 if there is none.")]
pub struct Args {
    #[command(subcommand)]
    pub command: Option<Command>,
}

#[derive(Clone, Debug, clap::Subcommand)]
#[command(disable_help_subcommand = true)]
pub enum Command {
    /// Transfer leadership to another node, and print its name
    Transfer(TransferArgs),
}

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl leader transfer
  raftctl leader transfer --to n2

A node whose disk or link is much slower than the others' hands the leadership on again, possibly at once.
Writes are delayed briefly; none are lost. Exits with 4 if no node takes over within --timeout [10s].")]
pub struct TransferArgs {
    /// Node to become the leader [default: the most up-to-date voter]
    #[arg(long, value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub to: Option<String>,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let found = match &arguments.command {
        Some(Command::Transfer(arguments)) => {
            selection::print_cluster_unless_named(context);
            transfer_leadership(context, arguments.to.as_deref())?
        }
        None => find(context, context.global.timeout)?.ok_or_else(|| nobody(context))?,
    };
    match context.printer.is_table() {
        true => context.printer.line(&found.leader)?,
        false => context.printer.document("raftctl.leader/v1", &found)?,
    }
    Ok(Exit::Done)
}
