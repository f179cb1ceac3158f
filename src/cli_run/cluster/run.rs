//! `raftctl cluster run`: runs one command with a temporary cluster, for example a test suite.
//!
//! The exit code is that of the command. Signals are passed on to the command, and the cluster is deleted once the
//! command has ended.

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::check_output_file;
use raftctl_cli_shared::base::{facts, threads};
use raftctl_cli_shared::connection::recording;
use raftctl_cli_shared::local::clusters::temporary::TemporaryCluster;
use raftctl_cli_shared::local::clusters::variables::Variable;
use raftctl_cli_shared::processes::child_process::{SIGNAL_DELAY_MAX, cannot_run, die_of_sigint, exit_of};
use raftctl_cli_shared::processes::interrupt::{ctrl_c, no_handler};
use raftctl_cli_shared::processes::signal_relay::{self, Probe};
use raftctl_cli_shared::processes::signals::keep_exit_codes;
use raftctl_cluster::spec::{Source, Spec};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_system::process::{ProcessHandle, group_of};
use rustix::process::Signal;

use super::request::overrides;

#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Start and stop"), add = facts::chooses_no_cluster())]
#[command(after_help = "\
Examples:
  raftctl cluster run -- ./integration-tests.sh
  raftctl cluster run --nodes 5 -- sh -c 'raftctl submit put k v && raftctl get k'
  raftctl config init
  raftctl cluster run raftctl.yaml --keep always -- cargo test
  raftctl cluster run --story test.story -- cargo test
  raftctl cluster run -- etcdctl put colour green

RAFTCTL_CLUSTER is set for the command, so every raftctl in it uses the temporary cluster. So do etcd
clients: ETCDCTL_ENDPOINTS lists the nodes, and RAFTCTL_HTTP is the URL of one for HTTP requests. Names and ports are
generated, so several of these can run at the same time. etcdctl refuses --endpoints while that variable is set: to use
other nodes, run `env -u ETCDCTL_ENDPOINTS etcdctl --endpoints ...`, or use --etcd off. On Linux, the default ports
serve only you and root, unless you are root. With --etcd 127.0.0.1:0, they serve all users of this machine.

The exit code is that of the command: 128 plus the signal number if it was killed by a signal, 127 if the program was
not found.
If it is not 0, data and logs are kept, and their path is printed. --story saves the events and messages of the nodes,
whether the command succeeds or fails; show it with `raftctl view FILE`. If the command succeeds but the story cannot
be saved, the exit code is not 0.")]
pub struct Args {
    /// Cluster file for nodes and settings; `-` is stdin; its name, addresses, backup and witness are ignored
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub file: Option<PathBuf>,

    /// Number of nodes, if no file is given
    #[arg(long, value_name = "N", conflicts_with = "file", default_value_t = 3,
        value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: u8,

    /// Override a key of the file; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Address for the etcd v3 API, on free ports, or `off` [default: 127.0.0.1:0]
    #[arg(long, value_name = "ADDRESS")]
    pub etcd: Option<String>,

    /// Command that runs your own program on each node, for `raftctl call`
    #[arg(long, value_name = "COMMAND")]
    pub program: Option<String>,

    /// When to keep data and logs
    #[arg(long, value_name = "WHEN", value_enum, default_value = "on-failure")]
    pub keep: Keep,

    /// Record what happens in the cluster to this file, for `raftctl view`
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub story: Option<PathBuf>,

    /// Overwrite the file given with --story
    #[arg(long, requires = "story")]
    pub force: bool,

    /// Command to run, with its arguments
    #[arg(last = true, required = true, value_name = "CMD")]
    pub command: Vec<OsString>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Keep {
    /// If the command fails
    OnFailure,
    Never,
    Always,
}

/// First word in the names of the clusters that this command creates.
const NAME_WORD: &str = "run";

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let (signals, interrupt) = Signals::listen()?;
    let outcome = run_with_cluster(context, arguments, &signals);
    let exit = outcome.as_ref().map_or_else(|failure| failure.exit, |exit| *exit);
    match exit == Exit::Interrupted && interrupt.recv_timeout(SIGNAL_DELAY_MAX).is_ok() {
        true => Ok(die_of_sigint(context, outcome)),
        false => outcome,
    }
}

fn run_with_cluster(context: &Context, arguments: &Args, signals: &Signals) -> Result<Exit, Failure> {
    let source = match &arguments.file {
        Some(path) if path.as_os_str() == "-" => Source::Stdin,
        Some(path) => Source::File(path.clone()),
        None => Source::Size { cluster: NAME_WORD.to_owned(), nodes: usize::from(arguments.nodes) },
    };
    arguments.story.iter().try_for_each(|path| check_output_file(path, arguments.force))?;
    let short = [("etcd", arguments.etcd.as_deref()), ("program", arguments.program.as_deref())];
    let set = overrides(&arguments.set, &short);
    let adjust = Spec::serve_etcd_by_default;
    let temporary = TemporaryCluster::start(context, NAME_WORD, &source, &set, adjust, &|| signals.has_come())?;
    if signals.has_come() {
        temporary.remove_or_warn(context);
        return Err(Failure::new(Code::Interrupted, "the start was interrupted").cause("the command was not run"));
    }
    let ended = temporary.variables(context).and_then(|variables| {
        let run = || run_command(&arguments.command, &variables, signals);
        match &arguments.story {
            None => run(),
            Some(path) => record(context, temporary.context(context), &arguments.command, path, run),
        }
    });
    // The teardown of a test suite may have deleted it.
    if temporary.is_gone() {
        return ended.map(exit_of);
    }
    let has_failed = !ended.as_ref().is_ok_and(ExitStatus::success);
    // If the command could not be started, there is nothing to investigate.
    let is_kept = match arguments.keep {
        Keep::OnFailure => has_failed && ended.is_ok(),
        Keep::Never => false,
        Keep::Always => true,
    };
    if is_kept {
        let cluster = temporary.keep(context)?;
        let (name, place) = (&cluster.name, cluster.directory.display());
        context.printer.note(format_args!("{name}: data and logs are kept in {place}"));
        context.printer.note(format_args!("{name}: delete them with: raftctl cluster down {name} --purge --yes"));
    } else if has_failed {
        temporary.remove_or_warn(context);
    } else {
        temporary.remove(context)?;
    }
    ended.map(exit_of)
}

/// Saves the story of the nodes while the command runs. If the story cannot be saved, a command that succeeded counts
/// as failed; for a command that failed itself, there is only a warning.
fn record(
    context: &Context,
    followed: Context,
    command_line: &[OsString],
    path: &Path,
    run: impl FnOnce() -> Result<ExitStatus, Failure>,
) -> Result<ExitStatus, Failure> {
    let title: Vec<_> = command_line.iter().map(|word| word.to_string_lossy()).collect();
    let end = recording::start(followed, &title.join(" "))?;
    let ended = run();
    let saved = end().and_then(|story| recording::save(context, path, &story));
    match (ended, saved) {
        (Ok(status), Err(failure)) if status.success() => Err(failure),
        (ended, Err(failure)) => {
            context.printer.warning(&failure.what);
            ended
        }
        (ended, Ok(())) => ended,
    }
}

/// Runs the command to its end.
fn run_command(command_line: &[OsString], variables: &[Variable], signals: &Signals) -> Result<ExitStatus, Failure> {
    let (program, arguments) = command_line.split_first().expect("the parser asks for one word at least");
    let mut command = Command::new(program);
    command.args(arguments);
    for (name, value) in variables {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    let mut child = command.spawn().map_err(|error| cannot_run(program, &error))?;
    signals.pass_on_to(&child).map_err(|error| cannot_run(program, &error))?;
    child.wait().map_err(|error| cannot_run(program, &error))
}

/// Passes signals on to the command. A signal that comes before the command runs is kept until then.
#[derive(Clone, Default)]
struct Signals {
    state: Arc<Mutex<SignalState>>,
    started: Arc<tokio::sync::Notify>,
}

#[derive(Default)]
struct SignalState {
    /// The last signal before the command ran.
    waiting: Option<Signal>,
    /// The command, once it runs.
    command: Option<ProcessHandle>,
}

impl Signals {
    /// Installs the signal handlers, in a thread that ends with the process. The receiver reports the first SIGINT.
    ///
    /// # Errors
    /// The operating system refused a signal handler.
    fn listen() -> Result<(Signals, mpsc::Receiver<Signal>), Failure> {
        let signals = Signals::default();
        let (ready, listening) = mpsc::channel();
        let (interrupted, interrupt) = mpsc::channel();
        let listener = signals.clone();
        threads::start(move || {
            if let Err(error) = listener.handle(&ready, interrupted) {
                // `listen` waits for this result, so it is always received.
                let _ = ready.send(Err(error));
            }
        })?;
        listening.recv().map_err(|error| no_handler(&io::Error::other(error)))??;
        Ok((signals, interrupt))
    }

    fn handle(
        &self,
        ready: &mpsc::Sender<Result<(), Failure>>,
        interrupted: mpsc::Sender<Signal>,
    ) -> Result<(), Failure> {
        raftctl_cli_shared::connection::remote::block_on(async {
            let mut signals = raftctl_cli_shared::processes::signals::Signals::listen()?;
            keep_exit_codes().map_err(|error| no_handler(&error))?;
            let mut interrupt = ctrl_c()?;
            tokio::spawn(async move { interrupted.send(interrupt.next().await) });
            // `listen` has started this thread and still waits, so the message is always received.
            let _ = ready.send(Ok(()));
            loop {
                tokio::select! {
                    signal = signals.next() => self.take(signal, false),
                    () = self.started.notified() => break,
                }
            }
            match signal_relay::run(Probe::start(), &mut signals, |one, to_group| self.take(one, to_group)).await {}
        })
    }

    fn take(&self, one: Signal, to_group: bool) {
        let mut state = self.lock();
        match &state.command {
            None => state.waiting = Some(one),
            // The command has got this signal, too.
            Some(command) if to_group && group_of(command.pid()) == group_of(std::process::id()) => {}
            // The signal fails only if the command has ended.
            Some(command) => drop(command.signal(one)),
        }
    }

    /// Whether a signal has come before the command ran.
    fn has_come(&self) -> bool {
        self.lock().waiting.is_some()
    }

    fn pass_on_to(&self, child: &Child) -> io::Result<()> {
        let command = match ProcessHandle::open(child.id()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            opened => opened?,
        };
        let mut state = self.lock();
        if let Some(waiting) = state.waiting {
            // The command may have ended already.
            let _ = command.signal(waiting);
        }
        state.command = Some(command);
        self.started.notify_one();
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, SignalState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
