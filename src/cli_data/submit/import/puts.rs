//! Makes a put of each row of a checked file for the sender, and counts the results.

use std::collections::VecDeque;
use std::sync::Arc;

use raftctl_cli_shared::base::threads;
use raftctl_cli_shared::connection::requests::write::one::Write;
use raftctl_diagnostic::Failure;
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::Index;
use tokio::sync::mpsc;

use super::data_file::DataFile;
use super::rows::{ReadError, Row};
use crate::submit::sender::{Producer, State, WriteResult};

/// Maximum number of rows in a batch of the reading thread, and their size at which it is sent.
const BATCH_ROWS_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 1024 * 1024;

/// How an import has ended.
#[derive(Default)]
pub struct Outcome {
    pub written: u64,
    /// The lowest and the highest revision of the confirmed writes.
    pub revisions: Option<(u64, u64)>,
    /// Number of rows that were sent, and may still be written.
    pub unknown: u64,
    /// Why the import has stopped before the end of the file.
    pub failure: Option<Failure>,
}

pub struct Puts<'a> {
    data: &'a DataFile,
    /// Rows that were read and not yet sent.
    unsent: VecDeque<Row>,
    reached_end: bool,
    pub outcome: Outcome,
}

/// The thread ends at the end of the file, or when the receiver is dropped.
pub fn read_in_background(data: Arc<DataFile>) -> Result<mpsc::Receiver<Result<Vec<Row>, ReadError>>, Failure> {
    let (sender, batches) = mpsc::channel(2);
    threads::start(move || {
        let mut batch = Vec::new();
        let mut batch_bytes = 0;
        let read = data.read(&|_| true, &mut |row| {
            batch_bytes += row.key.len() + row.value.len();
            batch.push(row);
            if batch.len() < BATCH_ROWS_MAX && batch_bytes < BATCH_BYTES_MAX {
                return Ok(());
            }
            batch_bytes = 0;
            sender.blocking_send(Ok(std::mem::take(&mut batch))).map_err(|_| ReadError::Cancelled)
        });
        // The send fails only if the import has stopped.
        let _ = sender.blocking_send(read.map(|_| batch));
    })?;
    Ok(batches)
}

impl<'a> Puts<'a> {
    pub fn new(data: &'a DataFile) -> Puts<'a> {
        Puts { data, unsent: VecDeque::new(), reached_end: false, outcome: Outcome::default() }
    }

    /// Sends no more rows. The first reason is the one that is reported.
    fn stop(&mut self, reason: Failure) {
        self.outcome.failure.get_or_insert(reason);
        self.unsent.clear();
    }
}

impl Producer for Puts<'_> {
    type Batch = Result<Vec<Row>, ReadError>;

    fn state(&self) -> State {
        if self.outcome.failure.is_some() {
            State::Stopped
        } else if self.reached_end {
            State::Ended
        } else if self.unsent.is_empty() {
            State::NeedsInput
        } else {
            State::HasInput
        }
    }

    fn receive(&mut self, batch: Option<Self::Batch>) {
        match batch {
            Some(Ok(rows)) => self.unsent.extend(rows),
            Some(Err(error)) => self.stop(self.data.failure(error).also("the file has changed since it was checked")),
            None => self.reached_end = true,
        }
    }

    fn next_write(&mut self) -> Option<(u64, Write)> {
        let Row { line, key, value, ttl, .. } = self.unsent.pop_front()?;
        Some((line, Write::leased("put", Command { key, operation: Operation::Put { value } }, ttl)))
    }

    fn record(&mut self, line: u64, result: WriteResult) {
        self.outcome.unknown += u64::from(matches!(result, WriteResult::Unknown(_)));
        match result {
            WriteResult::Applied(Index(revision)) => {
                let (first, last) = self.outcome.revisions.unwrap_or((revision, revision));
                self.outcome.revisions = Some((first.min(revision), last.max(revision)));
                self.outcome.written += 1;
            }
            WriteResult::Failed(failure) | WriteResult::Unknown(failure) => {
                let what = format!("line {line} of {}: {}", self.data.name, failure.what);
                self.stop(Failure { what, ..failure });
            }
            WriteResult::NotSent => {}
        }
    }

    fn interrupt(&mut self) {
        self.stop(self.data.failure(ReadError::Cancelled));
    }

    fn progress(&self) -> u64 {
        self.outcome.written
    }
}
