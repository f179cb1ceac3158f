//! Writes the lines of `raftctl pipe` on a separate thread. So open requests complete in time, and connections stay
//! alive, while the program does not read.

use std::io::{self, Write as _};

use raftctl_cli_shared::base::threads;
use raftctl_diagnostic::Failure;
use raftctl_kv::codec::text::json::in_one_line;
use tokio::sync::mpsc;

/// Size of the unwritten lines from which the pipe sends no new requests, in bytes.
const BEHIND_BYTES: usize = 1 << 20;

/// Size of the unwritten lines from which the pipe takes no more answers from the nodes, in bytes.
const FULL_BYTES: usize = 256 << 20;

pub(super) struct Answers {
    /// Lines that the thread does not have yet.
    new: Vec<u8>,
    unwritten_bytes: usize,
    /// `unwritten_bytes` bounds both channels.
    batches: mpsc::UnboundedSender<Vec<u8>>,
    written: mpsc::UnboundedReceiver<io::Result<usize>>,
}

impl Answers {
    /// # Errors
    /// The system provides no thread.
    pub(super) fn start() -> Result<Answers, Failure> {
        let (batches, mut waiting) = mpsc::unbounded_channel::<Vec<u8>>();
        let (report, written) = mpsc::unbounded_channel();
        threads::start(move || {
            while let Some(batch) = waiting.blocking_recv() {
                let mut stdout = io::stdout().lock();
                // The send fails only if the command has ended.
                let _ = report.send(stdout.write_all(&batch).and_then(|()| stdout.flush()).map(|()| batch.len()));
            }
        })?;
        Ok(Answers { new: Vec::new(), unwritten_bytes: 0, batches, written })
    }

    /// Adds a line of JSON, which `send` passes on.
    pub(super) fn push(&mut self, json: String) {
        let line = in_one_line(json);
        self.unwritten_bytes += line.len() + 1;
        self.new.extend_from_slice(line.as_bytes());
        self.new.push(b'\n');
    }

    /// Passes the new lines to the thread.
    pub(super) fn send(&mut self) {
        if !self.new.is_empty() {
            self.batches.send(std::mem::take(&mut self.new)).expect("the thread runs as long as this exists");
        }
    }

    pub(super) fn is_behind(&self) -> bool {
        self.unwritten_bytes >= BEHIND_BYTES
    }

    pub(super) fn is_full(&self) -> bool {
        self.unwritten_bytes >= FULL_BYTES
    }

    /// Waits until more lines are written; waits forever if there are none. Cancel safe.
    ///
    /// # Errors
    /// Stdout is closed, or cannot be written.
    pub(super) async fn progress(&mut self) -> Result<(), Failure> {
        self.unwritten_bytes -= self.written.recv().await.expect("the thread runs as long as this exists")?;
        Ok(())
    }

    /// Waits until all lines are written.
    ///
    /// # Errors
    /// As `progress`.
    pub(super) async fn finish(&mut self) -> Result<(), Failure> {
        self.send();
        while self.unwritten_bytes > 0 {
            self.progress().await?;
        }
        Ok(())
    }
}
