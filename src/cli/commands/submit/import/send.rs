//! Writes the rows of a checked file, many at a time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use raftctl_client::{Call, Client, ClientError, Completion};
use raftctl_diagnostic::Failure;
use raftctl_kv::state_machine::{Command, Operation};
use tokio::sync::mpsc;

use super::data_file::DataFile;
use super::rows::{ReadError, Row};
use crate::base::threads;
use crate::connection::remote;
use crate::connection::requests::write::one::Write;
use crate::processes::interrupt::Interrupt;
use crate::terminal::progress::Progress;

/// Maximum number of rows in a batch of the reading thread, and their size at which it is sent.
const BATCH_ROWS_MAX: usize = 256;
const BATCH_BYTES_MAX: usize = 1024 * 1024;

/// Size of the rows in flight at which no more are sent.
const IN_FLIGHT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Time for which the writes in flight are awaited after an interrupt.
const INTERRUPT_GRACE: Duration = Duration::from_secs(2);

/// How an import has ended.
#[derive(Default)]
pub struct Outcome {
    pub written: u64,
    /// Number of rows that were sent, and may still be written.
    pub unknown: u64,
    /// Why the import has stopped before the end of the file.
    pub failure: Option<Failure>,
}

pub struct Limits {
    pub in_flight: usize,
    pub timeout: Duration,
    /// Whether rows can have the same key. Such rows must be written in the order of the file.
    pub has_repeated_keys: bool,
}

struct OpenRow {
    line: u64,
    size_bytes: usize,
    write: Write,
}

struct Sender<'a> {
    data: &'a DataFile,
    limits: Limits,
    /// Rows that were read and not yet sent.
    unsent: VecDeque<Row>,
    open: BTreeMap<u64, OpenRow>,
    open_bytes: usize,
    /// The keys in flight, if keys can be repeated.
    open_keys: BTreeSet<Vec<u8>>,
    next_token: u64,
    outcome: Outcome,
}

pub async fn send(
    client: &mut Client,
    data: &Arc<DataFile>,
    limits: Limits,
    mut interrupt: Interrupt,
    progress: &Progress,
) -> Result<Outcome, Failure> {
    let mut batches = read_in_background(data.clone())?;
    let mut sender = Sender::new(data, limits);
    let mut completions = Vec::new();
    let mut has_more = true;
    let mut gives_up_at = None;
    loop {
        client.submit(sender.next_calls());
        let is_sending = sender.outcome.failure.is_none();
        if sender.open.is_empty() && (!is_sending || !has_more && sender.unsent.is_empty()) {
            return Ok(sender.outcome);
        }
        tokio::select! {
            biased;
            () = interrupt.wait(), if gives_up_at.is_none() => {
                gives_up_at = Some(tokio::time::Instant::now() + INTERRUPT_GRACE);
                sender.stop(data.failure(ReadError::Cancelled));
            }
            () = client.completions(&mut completions) => {
                completions.drain(..).for_each(|completion| sender.complete(completion));
                progress.set_done(sender.outcome.written);
            }
            () = sleep_until(gives_up_at) => {
                sender.outcome.unknown += sender.open.len() as u64;
                return Ok(sender.outcome);
            }
            batch = batches.recv(), if is_sending && has_more && sender.unsent.is_empty() => match batch {
                Some(Ok(rows)) => sender.unsent = rows.into(),
                Some(Err(error)) => sender.stop(data.failure(error).also("the file has changed since it was checked")),
                None => has_more = false,
            },
        }
    }
}

async fn sleep_until(deadline: Option<tokio::time::Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// The thread ends at the end of the file, or when the receiver is dropped.
fn read_in_background(data: Arc<DataFile>) -> Result<mpsc::Receiver<Result<Vec<Row>, ReadError>>, Failure> {
    let (sender, batches) = mpsc::channel(2);
    threads::start(move || {
        let mut batch = Vec::new();
        let mut batch_bytes = 0;
        let read = data.read(&|_| {}, &mut |row| {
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

impl<'a> Sender<'a> {
    fn new(data: &'a DataFile, limits: Limits) -> Sender<'a> {
        Sender {
            data,
            limits,
            unsent: VecDeque::new(),
            open: BTreeMap::new(),
            open_bytes: 0,
            open_keys: BTreeSet::new(),
            next_token: 0,
            outcome: Outcome::default(),
        }
    }

    fn next_calls(&mut self) -> Vec<Call> {
        let mut calls = Vec::new();
        let deadline = Instant::now() + self.limits.timeout;
        while self.open.len() < self.limits.in_flight
            && self.open_bytes < IN_FLIGHT_BYTES_MAX
            && self.unsent.front().is_some_and(|row| !self.open_keys.contains(&row.key))
            && let Some(Row { line, key, value, .. }) = self.unsent.pop_front()
        {
            if self.limits.has_repeated_keys {
                self.open_keys.insert(key.clone());
            }
            let size_bytes = key.len() + value.len();
            let write = Write::one("put", Command { key, operation: Operation::Put { value } });
            calls.push(write.request.to_call(self.next_token, deadline));
            self.open.insert(self.next_token, OpenRow { line, size_bytes, write });
            self.open_bytes += size_bytes;
            self.next_token += 1;
        }
        calls
    }

    fn complete(&mut self, completion: Completion) {
        let OpenRow { line, size_bytes, write } = self.open.remove(&completion.token).expect("a row completes once");
        self.open_bytes -= size_bytes;
        self.open_keys.remove(&write.keys[0]);
        let failure = match completion.result.and_then(|reply| write.request.reply_kind().read(reply)) {
            Ok(reply) => reply.result.err().map(|why| write.failure(why, false)),
            Err(error) => {
                self.outcome.unknown += u64::from(matches!(error, ClientError::Unknown(_)));
                Some(remote::failure("the write", &error))
            }
        };
        match failure {
            None => self.outcome.written += 1,
            Some(failure) => {
                let what = format!("line {line} of {}: {}", self.data.name, failure.what);
                self.stop(Failure { what, ..failure });
            }
        }
    }

    /// Sends no more rows. The first reason is the one that is reported.
    fn stop(&mut self, reason: Failure) {
        self.outcome.failure.get_or_insert(reason);
        self.unsent.clear();
    }
}
