//! A pipe between two threads, for the lines of a program that runs in the node's process.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// Number of unread bytes at which the writer has to wait.
const BYTES_MAX: usize = 1 << 20;

/// Makes a pipe.
pub fn pipe() -> (PipeWriter, PipeReader) {
    let pipe = Arc::new(Pipe::default());
    (PipeWriter(Arc::clone(&pipe)), PipeReader { pipe, taken: Vec::new(), at: 0 })
}

/// The writer's end of the pipe. When it is dropped, the reader sees the end of its input.
pub struct PipeWriter(Arc<Pipe>);

/// The reader's end of the pipe. When it is dropped, writing fails.
pub struct PipeReader {
    pipe: Arc<Pipe>,
    /// Bytes that were taken from the pipe, and the number of those that the caller has read.
    taken: Vec<u8>,
    at: usize,
}

/// Closes the pipe from a third thread, even while the reader or the writer waits.
#[derive(Clone)]
pub struct PipeCloser(Arc<Pipe>);

#[derive(Default)]
struct Pipe {
    state: Mutex<State>,
    has_changed: Condvar,
}

#[derive(Default)]
struct State {
    bytes: Vec<u8>,
    is_closed: bool,
    was_read: bool,
}

impl Pipe {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(&self, condition: impl Fn(&State) -> bool) -> MutexGuard<'_, State> {
        let waited = self.has_changed.wait_while(self.lock(), |state| !state.is_closed && condition(state));
        waited.unwrap_or_else(PoisonError::into_inner)
    }

    fn close(&self) {
        self.lock().is_closed = true;
        self.has_changed.notify_all();
    }
}

impl PipeWriter {
    pub fn closer(&self) -> PipeCloser {
        PipeCloser(Arc::clone(&self.0))
    }

    /// Whether the reader has taken anything.
    pub fn was_read(&self) -> bool {
        self.0.lock().was_read
    }
}

impl PipeCloser {
    pub fn close(&self) {
        self.0.close();
    }
}

impl Write for PipeWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut state = self.0.wait_while(|state| state.bytes.len() >= BYTES_MAX);
        if state.is_closed {
            return Err(ErrorKind::BrokenPipe.into());
        }
        state.bytes.extend_from_slice(bytes);
        drop(state);
        self.0.has_changed.notify_all();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for PipeReader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.at == self.taken.len() {
            self.taken.clear();
            self.at = 0;
            let mut state = self.pipe.wait_while(|state| state.bytes.is_empty());
            state.was_read |= !state.bytes.is_empty();
            std::mem::swap(&mut self.taken, &mut state.bytes);
            drop(state);
            self.pipe.has_changed.notify_all();
        }
        let count = (&self.taken[self.at..]).read(out)?;
        self.at += count;
        Ok(count)
    }
}

impl Drop for PipeWriter {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl Drop for PipeReader {
    fn drop(&mut self) {
        self.pipe.close();
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn everything_arrives_in_order_until_the_writer_ends() {
        let (mut writer, mut reader) = pipe();
        let sent: Vec<u8> = (0..3 * BYTES_MAX).map(|at| at as u8).collect();
        let expected = sent.clone();
        let writing = thread::spawn(move || sent.chunks(70_001).try_for_each(|part| writer.write_all(part)));
        let mut read = Vec::new();
        reader.read_to_end(&mut read).expect("the writer ends without an error");
        assert!(read == expected && writing.join().expect("it does not panic").is_ok());
    }

    #[test]
    fn both_ends_notice_when_the_pipe_is_closed() {
        let (mut writer, mut reader) = pipe();
        let closer = writer.closer();
        let reading = thread::spawn(move || reader.read(&mut [0; 8]).expect("it is the end"));
        closer.close();
        assert_eq!(reading.join().expect("it does not panic"), 0);
        assert_eq!(writer.write(b"x").map_err(|error| error.kind()), Err(ErrorKind::BrokenPipe));
        assert!(!writer.was_read());
    }
}
