//! The terminal while `top` draws on it: raw keys and a separate screen. The terminal is restored at the end, also
//! after a panic.

use std::io::{self, Read as _, Write as _};

use raftctl_cli_shared::base::threads;
use raftctl_diagnostic::Failure;
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use tokio::sync::mpsc;

/// Control sequences that switch to a separate screen without a cursor, and back.
const ENTER: &str = "\x1b[?1049h\x1b[?25l\x1b[2J";
const LEAVE: &str = "\x1b[?25h\x1b[?1049l";

/// Maximum number of waiting keys; further ones are dropped.
const KEYS_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Key {
    Letter(char),
    Up,
    Down,
    Left,
    Right,
    Enter,
    Escape,
}

/// The terminal in raw mode. Dropping this value restores it.
pub(super) struct Terminal {
    before: Termios,
    /// The lines that are on the screen.
    shown: Vec<String>,
}

impl Terminal {
    /// # Errors
    /// stdin is no terminal.
    pub(super) fn take() -> io::Result<Terminal> {
        let before = tcgetattr(io::stdin())?;
        let mut raw = before.clone();
        raw.make_raw();
        tcsetattr(io::stdin(), OptionalActions::Flush, &raw)?;
        // A release build aborts at a panic and drops nothing, so the hook restores the terminal.
        let (saved, hook) = (before.clone(), std::panic::take_hook());
        std::panic::set_hook(Box::new(move |panic| {
            restore(&saved);
            hook(panic);
        }));
        let terminal = Terminal { before, shown: Vec::new() };
        write(ENTER)?;
        Ok(terminal)
    }

    /// Writes the lines that have changed.
    pub(super) fn show(&mut self, lines: Vec<String>) -> io::Result<()> {
        let mut text = String::new();
        for row in 0..lines.len().max(self.shown.len()) {
            let (new, old) = (lines.get(row).map_or("", String::as_str), self.shown.get(row));
            if old.is_none_or(|old| old != new) {
                text.push_str(&format!("\x1b[{};1H{new}\x1b[K", row + 1));
            }
        }
        self.shown = lines;
        if text.is_empty() { Ok(()) } else { write(&text) }
    }

    /// Makes the next `show` draw everything again, because the size has changed.
    pub(super) fn forget(&mut self) {
        self.shown.clear();
        let _ = write("\x1b[2J");
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        restore(&self.before);
    }
}

fn restore(before: &Termios) {
    // A failure to restore the terminal cannot be reported anywhere.
    let _ = write(LEAVE);
    let _ = tcsetattr(io::stdin(), OptionalActions::Flush, before);
}

fn write(text: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_bytes())?;
    stdout.flush()
}

/// The typed keys, read by a thread that ends with the process.
///
/// # Errors
/// The system provides no thread.
pub(super) fn keys() -> Result<mpsc::Receiver<Key>, Failure> {
    let (sender, keys) = mpsc::channel(KEYS_MAX);
    threads::start(move || {
        let mut bytes = [0; 64];
        while let Ok(length @ 1..) = io::stdin().lock().read(&mut bytes) {
            for key in parse(&bytes[..length]) {
                if sender.blocking_send(key).is_err() {
                    return;
                }
            }
        }
    })?;
    Ok(keys)
}

/// Parses the bytes that a terminal sends at once: an arrow key is one sequence.
fn parse(mut bytes: &[u8]) -> Vec<Key> {
    let mut keys = Vec::new();
    while let Some(first) = bytes.first() {
        let (key, length) = match bytes {
            [0x1b, b'[' | b'O', b'A', ..] => (Some(Key::Up), 3),
            [0x1b, b'[' | b'O', b'B', ..] => (Some(Key::Down), 3),
            [0x1b, b'[' | b'O', b'C', ..] => (Some(Key::Right), 3),
            [0x1b, b'[' | b'O', b'D', ..] => (Some(Key::Left), 3),
            [0x1b, b'[' | b'O', rest @ ..] => {
                let end = rest.iter().position(|byte| (0x40..=0x7e).contains(byte)).map_or(rest.len(), |end| end + 1);
                (None, 2 + end)
            }
            [0x1b, ..] => (Some(Key::Escape), 1),
            [b'\r' | b'\n', ..] => (Some(Key::Enter), 1),
            // Ctrl-C and Ctrl-D.
            [3 | 4, ..] => (Some(Key::Letter('q')), 1),
            _ => (Some(Key::Letter(char::from(*first))), 1),
        };
        keys.extend(key);
        bytes = &bytes[length..];
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arrows_letters_and_the_end_are_told_apart() {
        assert_eq!(parse(b"k\x1b[A\x1bOB\r"), [Key::Letter('k'), Key::Up, Key::Down, Key::Enter]);
        assert_eq!(parse(b"\x1b[D\x1bOC"), [Key::Left, Key::Right]);
        assert_eq!(parse(b"\x1b"), [Key::Escape]);
        assert_eq!(parse(b"\x1b[1;5Cx\x03"), [Key::Letter('x'), Key::Letter('q')]);
        assert_eq!(parse(b"\x1b["), []);
    }
}
