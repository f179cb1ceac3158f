//! Child processes that end with their parent, however that ends.
//!
//! A child of raftctl's own holds the reading end of a pipe, and ends itself when the writing end is closed. A command of
//! the user cannot do that: Linux sends it a signal, and on other systems a shell in the background looks after both.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use rustix::process::{Signal, getpid, getppid, kill_process};

use crate::clock::since_boot;
use crate::process::exited;
use crate::{is_linux, linux, process_table};

/// Interval between two checks of the background shell, in seconds.
const CHECK_INTERVAL: &str = "0.5";

/// The pipe of all children. Nothing is written to it, and the system closes it when this process ends.
static PIPE: OnceLock<(PipeReader, PipeWriter)> = OnceLock::new();

/// The stdin of a child that calls `end_with_parent`.
///
/// # Errors
/// The process has too many open files.
pub fn stdin_of_child() -> io::Result<Stdio> {
    if PIPE.get().is_none() {
        // If another thread was faster, this pipe is closed again.
        let _ = PIPE.set(io::pipe()?);
    }
    let (reader, _) = PIPE.get().expect("it was just made");
    Ok(Stdio::from(OwnedFd::from(reader.try_clone()?)))
}

/// Ends this process when `parent` ends.
///
/// # Errors
/// The parent has exited, or the system refused.
pub fn end_with_parent(parent: u32) -> io::Result<()> {
    let stdin = io::stdin().as_fd().try_clone_to_owned()?;
    std::thread::Builder::new().name("parent".to_owned()).spawn(move || end_after(File::from(stdin)))?;
    // SIGKILL also ends a suspended process.
    if is_linux() {
        linux::get_signal_at_death_of_parent(Signal::KILL)?;
    }
    check_parent(parent)
}

/// Ends this process when the pipe is closed.
fn end_after(mut pipe: File) {
    loop {
        match pipe.read(&mut [0; 64]) {
            Ok(0) => break,
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
    // The log recovers from this as from any kill.
    let _ = kill_process(getpid(), Signal::KILL);
}

/// The command that takes the place of this process gets the signal when `parent` ends.
///
/// # Errors
/// The parent has exited, or the system refused.
pub fn signal_after_parent(parent: u32, signal: Signal) -> io::Result<()> {
    if is_linux() {
        linux::get_signal_at_death_of_parent(signal)?;
        return check_parent(parent);
    }
    check_parent(parent)?;
    let (own, signal) = (std::process::id(), signal.as_raw());
    // A parent that has exited is still a process until its own parent takes its exit code, but it has no children.
    let is_child = format!("[ \"$(/bin/ps -o ppid= -p {own})\" -eq {parent} ]");
    // Ctrl-C reaches the command and this shell, and the command may go on.
    let look =
        format!("trap '' HUP INT QUIT TERM; while {is_child}; do sleep {CHECK_INTERVAL}; done; kill -{signal} {own}");
    let mut shell = Command::new("/bin/sh");
    // With the variable of `Orphans`, this shell would count as a process of the command.
    shell.env_clear();
    shell.arg("-c").arg(format!("({look}) &")).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    shell.status().map(drop)
}

/// Checks that the parent has not exited before this process could ask for a signal, which would then never come.
fn check_parent(parent: u32) -> io::Result<()> {
    let now = getppid().map_or(0, |pid| pid.as_raw_nonzero().get().unsigned_abs());
    if now == parent { Ok(()) } else { Err(exited(parent)) }
}

/// Keeps track of the processes that a command starts, also when their parents exit.
///
/// Linux makes them children of this process. Other systems give them to the first process of the machine, so there they
/// are known by an environment variable that they inherit.
#[derive(Debug)]
pub struct Orphans {
    variable: Option<String>,
}

impl Orphans {
    /// To be called before the command starts.
    ///
    /// # Errors
    /// The system refused.
    pub fn of(command: &mut Command) -> io::Result<Orphans> {
        if is_linux() {
            return linux::adopt_orphans().map(|()| Orphans { variable: None });
        }
        // With a name of its own, it stays when the command runs another raftctl.
        let variable = format!("STARTED_BY_RAFTCTL_{}_{}", std::process::id(), since_boot().as_micros());
        command.env(&variable, "1");
        Ok(Orphans { variable: Some(variable) })
    }

    /// Ids of processes of the command that may no longer be descendants of this one.
    pub fn elsewhere(&self) -> Vec<u32> {
        self.variable.as_deref().map_or(Vec::new(), process_table::with_variable)
    }
}
