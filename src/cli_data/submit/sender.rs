//! Sends the writes of a file, many at a time. Imports and files of commands both use it.
//!
//! The client makes the writes of each key take effect in the order of the file.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::write::one::Write;
use raftctl_cli_shared::terminal::progress::Progress;
use raftctl_client::{Call, Cause, Client, ClientError, Completion, Footprint};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::RequestBody;
use raftctl_raft::Index;
use tokio::sync::mpsc;

/// Size of the unfinished writes at which no more are taken from the file.
const WINDOW_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Time for which the writes in flight are awaited after an interrupt.
const INTERRUPT_GRACE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
pub struct Limits {
    pub in_flight: usize,
    pub timeout: Duration,
    /// Whether a check has shown that no two writes have the same key, so that their order does not matter.
    pub has_unique_keys: bool,
    /// Whether the writes after a failed one are sent all the same.
    pub keep_going: bool,
}

/// Makes writes of a file, and records their results.
pub trait Producer {
    /// What the thread that reads the file delivers.
    type Batch;

    fn state(&self) -> State;

    /// Takes more input; none at its end.
    fn receive(&mut self, batch: Option<Self::Batch>);

    /// The next write with its line. After none, the state is not `HasInput`.
    fn next_write(&mut self) -> Option<(u64, Write)>;

    /// Called once for each write.
    fn record(&mut self, line: u64, result: WriteResult);

    /// Changes the state to `Stopped`.
    fn interrupt(&mut self);

    /// The position of the progress bar.
    fn progress(&self) -> u64;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    HasInput,
    NeedsInput,
    /// No more writes follow. Those that wait are still sent.
    Ended,
    /// No more writes follow, because of a failure or an interrupt.
    Stopped,
}

pub enum WriteResult {
    Applied(Index),
    Failed(Failure),
    /// The write was sent, and may still be applied.
    Unknown(Failure),
    NotSent,
}

/// Returns when every write that was taken from the producer has a result.
pub async fn send<P: Producer>(
    client: &mut Client,
    producer: &mut P,
    mut batches: mpsc::Receiver<P::Batch>,
    limits: Limits,
    interrupt: impl Future,
    progress: &Progress,
) {
    let mut window = Window::new(limits);
    let mut completions = Vec::new();
    let mut interrupt = pin!(interrupt);
    let mut is_interrupted = false;
    let mut grace = pin!(tokio::time::sleep(INTERRUPT_GRACE));
    loop {
        client.submit_in_order(window.next_calls(producer));
        if window.writes.is_empty() && matches!(producer.state(), State::Ended | State::Stopped) {
            return;
        }
        tokio::select! {
            biased;
            _ = &mut interrupt, if !is_interrupted => {
                is_interrupted = true;
                grace.set(tokio::time::sleep(INTERRUPT_GRACE));
                producer.interrupt();
                client.withdraw_from(0);
            }
            () = client.completions(&mut completions) => {
                let failed = completions.drain(..).filter_map(|completion| window.complete(completion, producer)).min();
                if let Some(token) = failed.filter(|_| producer.state() == State::Stopped) {
                    client.withdraw_from(token);
                }
            }
            () = &mut grace, if is_interrupted => return window.abandon(producer),
            batch = batches.recv(), if producer.state() == State::NeedsInput => producer.receive(batch),
        }
        progress.set_done(producer.progress());
    }
}

struct Unfinished {
    line: u64,
    write: Write,
    size_bytes: usize,
}

/// The writes that wait or are in flight, by their tokens. One line of JSON may have many writes.
struct Window {
    limits: Limits,
    /// Boxed, because the map moves its values at each change.
    writes: BTreeMap<u64, Box<Unfinished>>,
    size_bytes: usize,
    next_token: u64,
}

impl Window {
    fn new(limits: Limits) -> Window {
        Window { limits, writes: BTreeMap::new(), size_bytes: 0, next_token: 0 }
    }

    /// Takes writes until the window is full, and returns their calls.
    fn next_calls(&mut self, producer: &mut impl Producer) -> Vec<(Call, Option<Footprint>)> {
        let deadline = Instant::now() + self.limits.timeout;
        let mut calls = Vec::new();
        while self.writes.len() < self.limits.in_flight
            && self.size_bytes < WINDOW_BYTES_MAX
            && let Some((line, write)) = producer.next_write()
        {
            let call = write.request.to_call(self.next_token, deadline);
            self.next_token += 1;
            let (RequestBody::Write(encoded) | RequestBody::Traced(encoded)) = &call.ask else {
                unreachable!("a write is no other request");
            };
            let footprint = (!self.limits.has_unique_keys).then(|| self.footprint(&write));
            self.size_bytes += encoded.len();
            self.writes.insert(call.token, Box::new(Unfinished { line, write, size_bytes: encoded.len() }));
            calls.push((call, footprint));
        }
        calls
    }

    fn footprint(&self, write: &Write) -> Footprint {
        let footprint = write.request.footprint();
        // A condition that fails must stop the later lines for its keys.
        if write.request.has_condition() && !self.limits.keep_going { footprint.awaited() } else { footprint }
    }

    /// Records the result of a write. Returns its token unless it was applied.
    fn complete(&mut self, completion: Completion, producer: &mut impl Producer) -> Option<u64> {
        let token = completion.token;
        let Unfinished { line, write, size_bytes } = *self.writes.remove(&token).expect("a write ends once");
        self.size_bytes -= size_bytes;
        let result = match completion.result.and_then(|reply| write.request.reply_kind().read(reply)) {
            Ok(reply) => match reply.result {
                Ok(done) => write.confirm(&done).map_or_else(WriteResult::Failed, |()| WriteResult::Applied(reply.at)),
                Err(why) => WriteResult::Failed(write.failure(why, false)),
            },
            Err(ClientError::Unavailable(Cause::Cancelled)) => WriteResult::NotSent,
            Err(error @ ClientError::Unknown(_)) => WriteResult::Unknown(remote::failure("the write", &error)),
            Err(error) => WriteResult::Failed(remote::failure("the write", &error)),
        };
        let has_failed = !matches!(result, WriteResult::Applied(_));
        producer.record(line, result);
        has_failed.then_some(token)
    }

    fn abandon(self, producer: &mut impl Producer) {
        for unfinished in self.writes.into_values() {
            let failure = Failure::new(Code::Interrupted, "the run was interrupted").cause("the write was in flight");
            producer.record(unfinished.line, WriteResult::Unknown(failure));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use raftctl_cli_shared::connection::requests::write::parse::parse;

    use super::*;

    struct Script(VecDeque<(u64, Write)>);

    impl Producer for Script {
        type Batch = ();

        fn state(&self) -> State {
            State::Ended
        }

        fn receive(&mut self, _: Option<()>) {}

        fn next_write(&mut self) -> Option<(u64, Write)> {
            self.0.pop_front()
        }

        fn record(&mut self, _: u64, result: WriteResult) {
            assert!(matches!(result, WriteResult::NotSent));
        }

        fn interrupt(&mut self) {}

        fn progress(&self) -> u64 {
            0
        }
    }

    #[test]
    fn large_writes_fill_the_window_before_their_number_does() {
        let lines = ["a", "b", "c", "d", "e"].map(|key| format!("put {key} {}", "v".repeat(WINDOW_BYTES_MAX / 4)));
        let mut script = Script((0..).zip(lines.iter().map(|line| parse(line.as_bytes()).unwrap().unwrap())).collect());
        let timeout = Duration::from_secs(1);
        let mut window = Window::new(Limits { in_flight: 100, timeout, has_unique_keys: false, keep_going: false });
        assert_eq!([4, 0], [(); 2].map(|()| window.next_calls(&mut script).len()));
        window.complete(Completion { token: 0, result: Err(ClientError::Unavailable(Cause::Cancelled)) }, &mut script);
        assert_eq!(window.next_calls(&mut script).len(), 1);
    }
}
