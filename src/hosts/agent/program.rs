//! Tries the user's program on this host, before its node takes the place of a working one. It runs outside of the
//! service, so it may still fail there.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Output, Stdio};
use std::time::{Duration, Instant};

use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::ProgramCommand;
use rustix::process::{Pid, Signal, kill_process_group};

use super::owner::User;

/// Time for which the program must keep running. One that lacks a file or its interpreter ends sooner.
const RUN_TIME: Duration = Duration::from_secs(1);

/// Pause between two checks whether it has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) fn try_out(user: &User, program: &ProgramCommand) -> Result<(), Failure> {
    let cause = match early_end(user, program) {
        Ok(None) => return Ok(()),
        Ok(Some(output)) => {
            let said = String::from_utf8_lossy(&output.stderr);
            let error = said.lines().rfind(|line| line.contains("Error:"));
            error.or(said.lines().next_back()).map_or_else(|| output.status.to_string(), str::to_owned)
        }
        Err(error) => error.to_string(),
    };
    Err(Failure::new(Code::HostUnsuitable, format!("the program does not start in {}", program.directory.display()))
        .cause(cause))
}

/// Starts the program without sending a request. Returns its output if it has ended by itself.
fn early_end(user: &User, program: &ProgramCommand) -> io::Result<Option<Output>> {
    let mut command = user.command(Path::new("sh"));
    command.args(["-c", &program.command]).current_dir(&program.directory).process_group(0);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let began = Instant::now();
    while child.try_wait()?.is_none() && began.elapsed() < RUN_TIME {
        std::thread::sleep(POLL_INTERVAL);
    }
    let has_ended = child.try_wait()?.is_some();
    // This fails if no process is left.
    let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
    if has_ended { child.wait_with_output().map(Some) } else { child.wait().map(|_| None) }
}
