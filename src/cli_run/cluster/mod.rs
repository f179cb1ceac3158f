//! `raftctl cluster`: manages clusters, their processes and files. Each command has a file of its own.

mod background;
mod check;
mod create;
pub mod diff;
pub mod down;
pub mod env;
pub mod fault;
mod foreground;
pub mod heal;
pub mod isolate;
pub mod kill;
mod log_lines;
pub mod logs;
mod logs_of_hosts;
pub mod ls;
pub mod nodes;
mod over_ssh;
pub mod pause;
mod remembered;
mod request;
pub mod restart;
pub mod resume;
pub mod run;
pub mod scale;
mod show;
pub mod start;
pub mod status;
pub mod stop;
mod supervision;
mod this_machine;
pub mod up;
mod up_all;
mod up_args;
mod up_here;
pub mod upgrade;
pub mod wait;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_diagnostic::{Exit, Failure};

/// Manage clusters here or over SSH, and inject faults
#[derive(Clone, Debug, clap::Subcommand)]
#[command(add = facts::Heading("Run clusters"))]
#[command(disable_help_subcommand = true)]
#[command(after_help = "\
Examples:
  raftctl cluster up -d
  raftctl cluster kill leader
  raftctl cluster restart n2")]
pub enum Command {
    /// Create a cluster, or start an existing one
    Up(up::Args),
    /// Stop a cluster, keeping its data, ports and name
    Down(down::Args),
    /// Start nodes that are down
    Start(start::Args),
    /// Stop nodes gracefully
    Stop(stop::Args),
    /// Restart nodes
    Restart(restart::Args),
    /// Change the binary of a cluster on hosts, one node at a time
    Upgrade(upgrade::Args),
    /// Change the number of voters by adding or removing nodes
    Scale(scale::Args),
    /// Run a command with a temporary cluster
    Run(run::Args),
    /// List local clusters
    Ls(ls::Args),
    /// Show the state of a cluster and its processes
    Status(status::Args),
    /// Show the differences between a cluster file and the cluster
    Diff(diff::Args),
    /// Print the environment variables with which programs find a cluster
    Env(env::Args),
    /// Print the logs of nodes
    Logs(logs::Args),
    /// Kill nodes, as in a crash
    Kill(kill::Args),
    /// Pause nodes
    Pause(pause::Args),
    /// Resume paused nodes
    Resume(resume::Args),
    /// Cut the network links of nodes
    Isolate(isolate::Args),
    /// Inject network latency, packet loss or disk latency
    Fault(fault::Args),
    /// Clear network and disk faults
    Heal(heal::Args),
}

pub fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Up(arguments) => up::run(context, arguments),
        Command::Diff(arguments) => diff::run(context, arguments),
        Command::Down(arguments) => down::run(context, arguments),
        Command::Start(arguments) => start::run(context, arguments),
        Command::Stop(arguments) => stop::run(context, arguments),
        Command::Restart(arguments) => restart::run(context, arguments),
        Command::Upgrade(arguments) => upgrade::run(context, &arguments),
        Command::Scale(arguments) => scale::run(context, arguments),
        Command::Run(arguments) => run::run(context, &arguments),
        Command::Kill(arguments) => kill::run(context, arguments),
        Command::Pause(arguments) => pause::run(context, arguments),
        Command::Resume(arguments) => resume::run(context, arguments),
        Command::Isolate(arguments) => isolate::run(context, arguments),
        Command::Fault(arguments) => fault::run(context, arguments),
        Command::Heal(arguments) => heal::run(context, arguments),
        Command::Ls(arguments) => ls::run(context, arguments),
        Command::Status(arguments) => status::run(context, arguments),
        Command::Env(_) => env::run(context),
        Command::Logs(arguments) => logs::run(context, arguments),
    }
}
