//! A pseudo-terminal for commands that behave differently for people. It needs no program of the system.

use std::io::{Read as _, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};

use pty_process::Size;
use pty_process::blocking::Pty;

use super::{Home, Ran, TIMEOUT, wait_for};

/// A running command with a controlling terminal of its own. It is killed with this value.
pub struct Terminal {
    pub process: Child,
    keyboard: Arc<Pty>,
    screen: Receiver<Vec<u8>>,
}

impl Terminal {
    pub fn open(columns: u16, command: Command) -> Terminal {
        let (pty, device) = pty_process::blocking::open().expect("there are terminals");
        pty.resize(Size::new(24, columns)).expect("a terminal has a size");
        let process = pty_process::blocking::Command::from(command).spawn(device).expect("the command runs");
        let (keyboard, (sender, screen)) = (Arc::new(pty), channel());
        let pty = Arc::clone(&keyboard);
        // Reads all the time, because a command blocks when the terminal's small buffer is full.
        std::thread::spawn(move || {
            let mut part = [0; 4_096];
            // Linux reports the end of the output as an error.
            while let Ok(length @ 1..) = (&*pty).read(&mut part)
                && sender.send(part[..length].to_vec()).is_ok()
            {}
        });
        Terminal { process, keyboard, screen }
    }

    /// Runs raftctl with arguments as they are typed in a shell.
    pub fn raftctl(columns: u16, home: &Home, arguments: &str) -> Terminal {
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec \"$0\" {arguments}"), env!("CARGO_BIN_EXE_raftctl")]);
        shell.env("RAFTCTL_HOME", home.0.path()).env("TERM", "xterm");
        Terminal::open(columns, shell)
    }

    pub fn press(&self, keys: &str) {
        (&*self.keyboard).write_all(keys.as_bytes()).expect("the terminal takes what is typed");
    }

    /// Presses Ctrl-C until the command ends. The first time may have no effect: a command prints its question before
    /// it waits for the answer.
    pub fn interrupt(mut self) -> Ran {
        wait_for("Ctrl-C ends the command", || {
            // The command may have ended since the last look.
            let _ = (&*self.keyboard).write_all(b"\x03");
            self.process.try_wait().expect("the child is ours")
        });
        self.finish()
    }

    /// Reads until the output contains `text`, and returns all that was read.
    pub fn read_until(&self, text: &str) -> String {
        let mut shown = Vec::new();
        while !String::from_utf8_lossy(&shown).contains(text) {
            assert!(self.read_more(&mut shown), "it has ended without {text:?}: {}", String::from_utf8_lossy(&shown));
        }
        String::from_utf8_lossy(&shown).into_owned()
    }

    /// Waits for the end of the command. The rest of its output, of both streams, is in `stdout`.
    pub fn finish(mut self) -> Ran {
        let mut shown = Vec::new();
        while self.read_more(&mut shown) {}
        let status = self.process.wait().expect("it ends");
        let stdout = String::from_utf8_lossy(&shown).into_owned();
        // A shell reports the end by a signal in this way.
        let exit = status.code().or(status.signal().map(|signal| 128 + signal)).expect("it has ended");
        Ran { exit, stdout, stderr: String::new() }
    }

    /// False at the end of the output.
    fn read_more(&self, shown: &mut Vec<u8>) -> bool {
        let part = self.screen.recv_timeout(TIMEOUT);
        assert_ne!(part, Err(RecvTimeoutError::Timeout), "it hangs after: {}", String::from_utf8_lossy(shown));
        part.map(|part| shown.extend(part)).is_ok()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // The command may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
