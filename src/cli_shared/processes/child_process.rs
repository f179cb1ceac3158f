//! Starts commands of the user as child processes that get a signal when this process dies, and turns their results
//! into exit codes.

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::ExitStatus;
use std::time::Duration;

use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_system::parent::signal_after_parent;
use raftctl_system::process::present_program;
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};

use crate::Context;

/// Longest time between the death of a command and the arrival of the SIGINT that this process has got with it.
pub const SIGNAL_DELAY_MAX: Duration = Duration::from_millis(100);

/// The first of two steps to run `command` as a child process that gets a signal when this process dies. Only the child
/// process itself can request this signal. So the first step starts this program again, with a
/// `subcommand` that calls `become_command`.
pub fn child_step(command: &[OsString], subcommand: &str, operands: &[&str]) -> std::process::Command {
    // If the path of this program is unknown, its name may do.
    let mut step = std::process::Command::new(present_program().unwrap_or_else(|_| "raftctl".into()));
    step.arg0("raftctl").args([subcommand, "--child-of", &std::process::id().to_string()]);
    step.args(operands).arg("--").args(command);
    step
}

/// The second step: replaces this process, which `parent` has started for this purpose, by the command. The command
/// gets `signal` when the parent dies.
pub fn become_command(parent: u32, signal: Signal, command: &[OsString]) -> Result<Exit, Failure> {
    let (program, arguments) =
        command.split_first().ok_or_else(|| Failure::new(Code::Usage, "--child-of needs a command"))?;
    signal_after_parent(parent, signal).map_err(|error| cannot_run(program, &error))?;
    let error = std::process::Command::new(program).args(arguments).exec();
    Err(cannot_run(program, &error))
}

/// Sets the number of files that this process and its command may open.
pub fn limit_open_files(count: u64) -> Result<(), Failure> {
    let limit = Rlimit { current: Some(count), ..getrlimit(Resource::Nofile) };
    setrlimit(Resource::Nofile, limit)
        .map_err(|error| Failure::new(Code::CannotRun, "cannot set the open file limit").because(&error))
}

pub fn cannot_run(program: &OsString, error: &io::Error) -> Failure {
    let code = if error.kind() == ErrorKind::NotFound { 127 } else { 126 };
    let shown = program.to_string_lossy();
    let failure = Failure::new(Code::CannotRun, format!("cannot run {shown}")).because(error).exit(Exit::Of(code));
    match error.kind() == ErrorKind::NotFound && shown.contains([' ', ';', '|', '&', '>']) {
        true => {
            failure.fix(format!("no shell reads the command; for one, end the line with: -- sh -c {}", quoted(&shown)))
        }
        false => failure,
    }
}

/// Prints the outcome, and ends this process by SIGINT. After Ctrl-C, bash continues a script unless its command has
/// died of that signal. Returns only if the system has no shell.
pub fn die_of_sigint(context: &Context, outcome: Result<Exit, Failure>) -> Exit {
    if let Err(failure) = outcome.and_then(|_| context.printer.flush()) {
        context.printer.failure(&failure);
    }
    // Safe code can restore the default action of a signal only with `exec`.
    let _ = std::process::Command::new("/bin/sh").env_clear().args(["-c", "kill -INT $$; exit 130"]).exec();
    Exit::Interrupted
}

/// `Exit::Interrupted` only if the process has died of SIGINT.
pub fn exit_of(status: ExitStatus) -> Exit {
    if status.signal() == Some(Signal::INT.as_raw()) {
        return Exit::Interrupted;
    }
    let signalled = || status.signal().map(|number| number + 128);
    let code = status.code().or_else(signalled).unwrap_or(1);
    match u8::try_from(code).unwrap_or(1) {
        0 => Exit::Done,
        code => Exit::Of(code),
    }
}
