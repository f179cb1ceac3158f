//! Answers shells, which run this binary with the variable `COMPLETE`.

use clap_complete::{CompleteEnv, Shell};
use raftctl_diagnostic::{Code, Failure};

mod expansion;
mod offers;
mod shells;
mod typed;

/// Environment variable that makes this binary print completions.
const VARIABLE: &str = "COMPLETE";

/// Answers a shell that asks for completions, and ends the process.
pub fn answer_shell() {
    CompleteEnv::with_factory(offers::command).var(VARIABLE).shells(shells::SHELLS).complete();
}

/// The script that registers this binary for completion.
pub fn dynamic_script(shell: Shell) -> Result<Vec<u8>, Failure> {
    let binary = std::env::current_exe()
        .map_err(|error| Failure::new(Code::Unreadable, "cannot determine the path of this binary").because(&error))?;
    let name = shell.to_string();
    let engine = shells::SHELLS.completer(&name).expect("every shell of the static scripts has a dynamic one");
    let mut script = Vec::new();
    let path = binary.to_string_lossy();
    engine.write_registration(VARIABLE, "raftctl", "raftctl", &path, &mut script)?;
    Ok(script)
}
