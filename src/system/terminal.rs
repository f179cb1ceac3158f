//! The terminal of this process, its stdout, and the signals that it ignores.

use std::fs::File;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::process::{Signal, getpgrp};
use rustix::termios::tcgetpgrp;

use crate::{is_linux, proc_files, process_table};

/// The terminal that controls the process that opens this file. It cannot be opened if there is none.
const TERMINAL: &str = "/dev/tty";

/// Whether a terminal controls this process, and sends it SIGHUP when it is closed.
pub fn has_terminal() -> bool {
    File::open(TERMINAL).is_ok()
}

/// Whether this process group is in the foreground of its terminal, and therefore gets Ctrl-C.
pub fn is_in_foreground() -> bool {
    File::open(TERMINAL).is_ok_and(|terminal| tcgetpgrp(terminal).is_ok_and(|group| group == getpgrp()))
}

/// Whether this process was started with `nohup`, so that it outlives its terminal.
pub fn ignores_hangup() -> bool {
    ignores(Signal::HUP)
}

/// Whether this process ignores a signal. A shell script starts background jobs with SIGINT and SIGQUIT ignored.
pub fn ignores(signal: Signal) -> bool {
    if is_linux() { proc_files::ignores(signal) } else { process_table::ignores(signal) }
}

/// Whether stdout is a pipe or a socket that its reader has closed.
pub fn is_reader_gone() -> bool {
    let stdout = std::io::stdout();
    // Some systems report a closed pipe only if the caller asks for an event. This event never happens on a pipe.
    let mut polled = [PollFd::new(&stdout, PollFlags::RDBAND)];
    let is_closed = poll(&mut polled, Some(&Timespec::default())).is_ok()
        && polled[0].revents().intersects(PollFlags::ERR | PollFlags::HUP);
    let kind = || fstat(&stdout).map(|facts| FileType::from_raw_mode(facts.st_mode));
    is_closed && matches!(kind(), Ok(FileType::Fifo | FileType::Socket))
}
