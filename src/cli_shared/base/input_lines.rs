//! Reads lines on a separate thread and sends them in batches, so that slow input does not hold up the connections of a
//! command.

use std::io::{self, BufRead, BufReader, Read};
use std::time::Duration;

use raftctl_diagnostic::Failure;
use raftctl_kv::codec::text::TextReader;
use tokio::sync::mpsc;

use crate::base::threads;

/// Maximum number of lines in a batch, and of batches that wait for the receiver.
const BATCH_LINES_MAX: usize = 256;
const BATCHES_MAX: usize = 2;

/// Size in bytes at which a batch is sent, so that large lines do not fill the memory.
const BATCH_BYTES_MAX: usize = 1024 * 1024;

/// Pause before a non-blocking input is read again.
const RETRY_AFTER: Duration = Duration::from_millis(5);

/// Bytes read at once.
const BUFFER_BYTES: usize = 64 * 1024;

/// A line of the input, or why there is none.
#[derive(Debug)]
pub enum Input {
    /// With its line end, if it has one.
    Line(Vec<u8>),
    /// A line over the limit, which was skipped.
    TooLong,
    /// Nothing more can be read.
    Unreadable(std::io::Error),
}

/// Starts the thread that reads. The thread ends with the process: a read of stdin cannot be interrupted, only
/// abandoned.
///
/// # Errors
/// The system provides no thread.
pub fn read_lines(source: Box<dyn Read + Send>, line_bytes_max: usize) -> Result<mpsc::Receiver<Vec<Input>>, Failure> {
    let (sender, lines) = mpsc::channel(BATCHES_MAX);
    threads::start(move || send_lines(source, line_bytes_max, &sender))?;
    Ok(lines)
}

/// Waits for input even if the parent process has made the descriptor non-blocking.
pub struct Blocking<R>(pub R);

impl<R: Read> Read for Blocking<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.0.read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => std::thread::sleep(RETRY_AFTER),
                result => return result,
            }
        }
    }
}

/// Reads until the input ends or the receiver is gone.
fn send_lines(source: Box<dyn Read + Send>, line_bytes_max: usize, sender: &mpsc::Sender<Vec<Input>>) {
    let mut reader = BufReader::with_capacity(BUFFER_BYTES, TextReader::new(Blocking(source)));
    let (mut batch, mut bytes) = (Vec::new(), 0);
    loop {
        let mut line = Vec::new();
        let count = match Read::take(&mut reader, line_bytes_max as u64 + 1).read_until(b'\n', &mut line) {
            Ok(0) => break,
            Ok(count) => count,
            Err(error) => {
                batch.push(Input::Unreadable(error));
                break;
            }
        };
        bytes += count;
        let is_too_long = count > line_bytes_max && line.last() != Some(&b'\n');
        batch.push(if is_too_long { Input::TooLong } else { Input::Line(line) });
        // If the buffer already has another complete line, the batch is not sent yet.
        let has_next_line = reader.buffer().contains(&b'\n');
        if is_too_long || !has_next_line || batch.len() >= BATCH_LINES_MAX || bytes >= BATCH_BYTES_MAX {
            bytes = 0;
            if sender.blocking_send(std::mem::take(&mut batch)).is_err() {
                return;
            }
        }
        // Only now, because the line may never end.
        if is_too_long {
            skip_line(&mut reader);
        }
    }
    // The send fails only if the receiver is gone; then the lines are not needed.
    let _ = sender.blocking_send(batch);
}

fn skip_line(reader: &mut impl BufRead) {
    let mut rest = Vec::new();
    loop {
        rest.clear();
        let step = Read::take(&mut *reader, BATCH_BYTES_MAX as u64).read_until(b'\n', &mut rest);
        if !matches!(step, Ok(count) if count > 0) || rest.last() == Some(&b'\n') {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_is_too_long_is_skipped_and_the_next_one_is_read() {
        let text = format!("one\n{}\nthree", "x".repeat(10));
        let mut lines = read_lines(Box::new(std::io::Cursor::new(text.into_bytes())), 8).unwrap();
        let mut found = Vec::new();
        while let Some(batch) = lines.blocking_recv() {
            found.extend(batch.into_iter().map(|input| match input {
                Input::Line(line) => String::from_utf8(line).unwrap(),
                other => format!("{other:?}"),
            }));
        }
        assert_eq!(found, ["one\n", "TooLong", "three"]);
    }
}
