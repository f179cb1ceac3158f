//! The list of commands, one line for each. The arguments, help and effect of a command are in its own file.

use std::sync::LazyLock;

use clap::{Args as _, CommandFactory as _, Subcommand as _};
use raftctl_cli_admin::{cert, config, context, member, recover, restore, snapshot, token};
use raftctl_cli_data::{call, elect, get, leases, lock, pipe, scan, shell, submit, watch};
use raftctl_cli_inspect::{bundle, inspect, log};
use raftctl_cli_learn::{bench, check, hunt, judge, learn, program, sim};
use raftctl_cli_observe::{doctor, events, explain, leader, metrics, status, top, view};
use raftctl_cli_run::{cluster, generate, host, join, node};
use raftctl_cli_shared::base::arguments::GlobalArguments;
use raftctl_cli_shared::terminal::context::Context;
use raftctl_diagnostic::{Exit, Failure};
use submit::Operation;

use crate::commands::{self, man, version};
use crate::guesses;

/// Run, operate, test and debug Raft clusters
#[derive(Clone, Debug, clap::Parser)]
#[command(
    name = "raftctl",
    version,
    propagate_version = false,
    subcommand_required = true,
    arg_required_else_help = true
)]
#[command(after_help = "\
Examples:
  raftctl cluster up -d                           start three nodes
  raftctl put colour green                        write a value
  raftctl get colour                              read it back
  raftctl cluster kill leader                     another node takes over
  raftctl log show n1                             show the Raft log on disk

Exit codes: 0 done, 1 failed, 2 usage, 3 no such key, 4 unavailable, 5 a condition does not hold,
6 outcome unknown, 7 corruption, 130 interrupted. `raftctl explain E0201` explains a code.

With -o json, an error is one JSON document on stderr. Notes and most warnings are hidden, unless you add -v. A
warning that data may be missing or altered is always printed.")]
pub struct Cli {
    #[command(flatten)]
    pub global: GlobalArguments,

    #[command(subcommand)]
    pub command: Command,
}

/// Defines `Command`, `parser_of` and `dispatch`. Each line is `Name(ARGUMENTS) => EXPRESSION THAT RUNS IT`.
macro_rules! commands {
    (
        ($context:ident, $arguments:ident)
        $($(#[$attribute:meta])* $name:ident($($type:ident)::+) => $run:expr,)+
    ) => {
        #[derive(Clone, Debug, clap::Subcommand)]
        #[command(disable_help_subcommand = true)]
        pub enum Command {
            $($(#[$attribute])* $name($($type)::+),)+
        }

        /// A parser for only this command. Defining all commands takes time, and memory that a node would keep.
        pub(crate) fn parser_of(name: &std::ffi::OsStr) -> Option<clap::Command> {
            $(if name.eq_ignore_ascii_case(stringify!($name)) {
                #[derive(clap::Subcommand)]
                #[command(disable_help_subcommand = true)]
                enum Only {
                    $(#[$attribute])* $name($($type)::+),
                }
                return Some(Only::augment_subcommands(GlobalArguments::augment_args(clap::Command::new("raftctl"))));
            })+
            None
        }

        pub(crate) fn dispatch($context: &Context, command: Command) -> Result<Exit, Failure> {
            match command {
                $(Command::$name($arguments) => $run,)+
            }
        }
    };
}

// In the order of `raftctl --help`.
commands! {
    (context, arguments)
    #[command(subcommand)] Cluster(cluster::Command) => cluster::run(context, arguments),
    Node(node::Args) => node::run(context, arguments),
    Join(join::Args) => join::run(context, &arguments),
    #[command(subcommand)] Generate(generate::Command) => generate::run(context, arguments),
    #[command(subcommand)] Log(log::Command) => log::run(context, arguments),
    Inspect(inspect::Args) => inspect::run(context, arguments),
    Bundle(bundle::Args) => bundle::run(context, &arguments),
    Submit(submit::Args) => submit::run(context, arguments),
    Get(get::Args) => get::run(context, arguments, guesses::instead_of_key),
    Scan(scan::Args) => scan::run(context, arguments),
    Watch(watch::Args) => watch::run(context, arguments),
    Call(call::Args) => call::run(context, &arguments),
    Shell(shell::Args) => shell::run(context, arguments),
    Pipe(pipe::Args) => pipe::run(context, arguments),
    Lock(lock::Args) => lock::run(context, arguments),
    Elect(elect::Args) => elect::run(context, arguments),
    #[command(subcommand)] Leases(leases::Command) => leases::run(context, arguments),
    Status(status::Args) => status::run(context, arguments),
    Leader(leader::Args) => leader::run(context, &arguments),
    Events(events::Args) => events::run(context, &arguments),
    Top(top::Args) => top::run(context, &arguments),
    View(view::Args) => view::run(context, &arguments),
    Metrics(metrics::Args) => metrics::run(context, &arguments),
    Explain(explain::Args) => explain::run(context, arguments),
    Doctor(doctor::Args) => doctor::run(context, &arguments),
    #[command(subcommand)] Member(member::Command) => member::run(context, arguments),
    #[command(subcommand)] Token(token::Command) => token::run(context, arguments),
    Leave(member::LeaveArgs) => member::leave(context, arguments),
    #[command(subcommand)] Cert(cert::Command) => cert::run(context, arguments),
    #[command(subcommand)] Snapshot(snapshot::Command) => snapshot::run(context, arguments),
    Restore(restore::Args) => restore::run(context, arguments),
    Recover(recover::Args) => recover::run(context, arguments),
    Bench(bench::Args) => bench::run(context, &arguments),
    #[command(subcommand)] Check(check::Command) => check::run(context, arguments),
    #[command(subcommand)] Sim(sim::Command) => sim::run(context, arguments),
    Learn(learn::Args) => learn::run(context, &arguments),
    Hunt(hunt::Args) => hunt::run(context, &arguments),
    Judge(judge::Args) => judge::run(context, &arguments),
    #[command(subcommand)] Program(program::Command) => program::run(context, &arguments),
    #[command(subcommand)] Context(context::Command) => context::run(context, arguments),
    #[command(subcommand)] Config(config::Command) => config::run(context, arguments),
    Completions(commands::completions::Args) => commands::completions::run(context, arguments),
    Man(man::Args) => man::run(context, arguments),
    Version(version::Args) => version::run(context, arguments),
    #[command(hide = true)] Host(host::Args) => host::run(context, &arguments),
    /// Short for `submit put`
    #[command(hide = true)] Put(submit::PutArgs) => submit_write(context, Operation::Put(arguments)),
    /// Short for `submit delete`
    #[command(hide = true)] Delete(submit::DeleteArgs) => submit_write(context, Operation::Delete(arguments)),
    /// Short for `submit append`
    #[command(hide = true)] Append(submit::AppendArgs) => submit_write(context, Operation::Append(arguments)),
    /// Short for `submit incr`
    #[command(hide = true)] Incr(submit::IncrArgs) => submit_write(context, Operation::Incr(arguments)),
    /// Short for `submit cas`
    #[command(hide = true)] Cas(submit::CasArgs) => submit_write(context, Operation::Cas(arguments)),
    /// Short for `submit txn`
    #[command(hide = true)] Txn(submit::TxnArgs) => submit_write(context, Operation::Txn(arguments)),
    /// Short for `submit lease`
    #[command(hide = true)] Lease(submit::LeaseArgs) => submit_write(context, Operation::Lease(arguments)),
}

/// The NODE|PATH arguments of a command that only reads logs, and so can run on the host of a node.
pub(crate) fn logs_read_by(command: &Command) -> Option<Vec<std::ffi::OsString>> {
    match command {
        Command::Log(command) => command.sources(),
        Command::Inspect(arguments) => Some(arguments.paths.iter().map(Into::into).collect()),
        _ => None,
    }
}

/// Whether a command answers a question about the cluster's history, and not only about the files of a node.
pub(crate) fn reports_history(command: &Command) -> bool {
    matches!(command, Command::Log(log::Command::Show(_) | log::Command::State(_) | log::Command::Stat(_)))
}

pub(crate) fn prints_csv(command: &Command) -> bool {
    matches!(command, Command::Scan(_) | Command::Log(log::Command::Show(_)))
}

/// Whether the memory of a command may grow with the data of the cluster, or with the load that it creates.
pub(crate) fn may_need_much_memory(command: &Command) -> bool {
    use Command::{Bench, Bundle, Check, Get, Inspect, Log, Recover, Restore, Scan, Snapshot, View};
    matches!(
        command,
        Get(_)
            | Scan(_)
            | Snapshot(_)
            | Restore(_)
            | Recover(_)
            | Log(_)
            | Inspect(_)
            | Bundle(_)
            | View(_)
            | Bench(_)
            | Check(_)
    )
}

/// A write without the word `submit` before it.
fn submit_write(context: &Context, operation: Operation) -> Result<Exit, Failure> {
    submit::run(context, submit::Args::of(operation))
}

/// The definition of all commands, for advice.
pub(crate) fn definition() -> &'static clap::Command {
    // `top` and the shell give advice again and again, and the definition is large.
    static ROOT: LazyLock<clap::Command> = LazyLock::new(Cli::command);
    &ROOT
}
