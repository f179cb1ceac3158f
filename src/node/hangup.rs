//! SIGHUP: log rotation has renamed the log, or the terminal that started this node was closed.

use std::io;
use std::sync::Arc;

use raftctl_observe::{Level, Log, file_thread};
use raftctl_system::terminal::{has_terminal, ignores_hangup};
use rustix::process::{Signal, getpid, kill_process};
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};

/// Handles SIGHUP from now on, while `runtime` runs.
///
/// # Errors
/// The operating system refused to install a handler.
pub fn listen(runtime: &Runtime, log: &Arc<Log>) -> io::Result<()> {
    // `nohup` makes the process ignore SIGHUP, so that the node outlives its terminal.
    let mut ends_with_terminal = has_terminal() && !ignores_hangup();
    let _inside = runtime.enter();
    let (mut hangups, log) = (signal(SignalKind::hangup())?, Arc::clone(log));
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            if !ends_with_terminal || has_terminal() {
                let shared = Arc::clone(&log);
                if !file_thread::submit(move || reopen(&shared)) {
                    log.line(Level::Warn, "SIGHUP received, but the disk of the log file does not answer");
                }
                continue;
            }
            // Acts only once: the shell and the kernel both send SIGHUP, and a second SIGTERM would end the node at
            // once.
            ends_with_terminal = false;
            log.line(Level::Info, "the terminal of this node was closed");
            if let Err(error) = kill_process(getpid(), Signal::TERM) {
                log.line(Level::Warn, &format!("cannot stop: {error}"));
            }
        }
    });
    Ok(())
}

fn reopen(log: &Log) {
    match log.reopen() {
        Ok(()) => log.line(Level::Info, "SIGHUP received: the log file was reopened"),
        Err(error) => log.line(Level::Warn, &format!("SIGHUP received, but the log file cannot be reopened: {error}")),
    }
}
