//! Sends the writes of a file, many at a time. Imports and files of commands both use it.
//!
//! A write waits while an earlier one with the same key is open, so that both take effect in the order of the file. All
//! other writes overlap.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use raftctl_client::{Call, Client, ClientError, Completion};
use raftctl_diagnostic::{Code, Failure};
use raftctl_kv::api::RequestBody;
use raftctl_raft::Index;
use tokio::sync::mpsc;

use super::key_order::KeyOrder;
use crate::connection::remote;
use crate::connection::requests::write::one::Write;
use crate::terminal::progress::Progress;

/// Size of the unfinished writes at which no more are taken from the file.
const WINDOW_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Time for which the writes in flight are awaited after an interrupt.
const INTERRUPT_GRACE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
pub struct Limits {
    pub in_flight: usize,
    pub timeout: Duration,
    /// Whether a check has shown that no two writes have the same key, so that none has to wait.
    pub has_unique_keys: bool,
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
    /// Nothing more may be sent.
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
        client.submit(window.next_calls(producer));
        if window.writes.is_empty() && matches!(producer.state(), State::Ended | State::Stopped) {
            return;
        }
        tokio::select! {
            biased;
            _ = &mut interrupt, if !is_interrupted => {
                is_interrupted = true;
                grace.set(tokio::time::sleep(INTERRUPT_GRACE));
                producer.interrupt();
            }
            () = client.completions(&mut completions) => {
                completions.drain(..).for_each(|completion| window.complete(completion, producer));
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
    /// The calls of the writes that were not sent yet.
    waiting: BTreeMap<u64, Call>,
    /// Those of them that may be sent now.
    ready: Vec<u64>,
    order: KeyOrder,
    /// A write that changes a range of keys. It overlaps with no other write.
    range_write: Option<u64>,
    next_token: u64,
}

impl Window {
    fn new(limits: Limits) -> Window {
        Window {
            limits,
            writes: BTreeMap::new(),
            size_bytes: 0,
            waiting: BTreeMap::new(),
            ready: Vec::new(),
            order: KeyOrder::default(),
            range_write: None,
            next_token: 0,
        }
    }

    fn has_room(&self) -> bool {
        self.range_write.is_none() && self.writes.len() < self.limits.in_flight && self.size_bytes < WINDOW_BYTES_MAX
    }

    /// Takes writes until the window is full, and returns the calls that may be sent now.
    fn next_calls(&mut self, producer: &mut impl Producer) -> Vec<Call> {
        let deadline = Instant::now() + self.limits.timeout;
        let mut calls = Vec::new();
        while self.has_room()
            && let Some((line, write)) = producer.next_write()
        {
            calls.extend(self.add(line, write, deadline));
        }
        if producer.state() == State::Stopped {
            for token in std::mem::take(&mut self.waiting).into_keys() {
                producer.record(self.remove(token).line, WriteResult::NotSent);
            }
        }
        self.ready.extend(self.range_write.filter(|_| self.writes.len() == 1));
        let ready = self.ready.drain(..).filter_map(|token| self.waiting.remove(&token));
        calls.extend(ready.map(|call| Call { deadline, ..call }));
        calls
    }

    /// Returns the call of the write, unless it has to wait.
    fn add(&mut self, line: u64, write: Write, deadline: Instant) -> Option<Call> {
        let token = self.next_token;
        self.next_token += 1;
        let call = write.request.to_call(token, deadline);
        let (RequestBody::Write(encoded) | RequestBody::Traced(encoded)) = &call.ask else {
            unreachable!("a write is no other request");
        };
        self.range_write = write.keys.is_empty().then_some(token);
        let is_ready =
            self.range_write.is_none() && (self.limits.has_unique_keys || self.order.enter(token, &write.keys));
        self.size_bytes += encoded.len();
        self.writes.insert(token, Box::new(Unfinished { line, write, size_bytes: encoded.len() }));
        if is_ready {
            return Some(call);
        }
        self.waiting.insert(token, call);
        None
    }

    fn remove(&mut self, token: u64) -> Unfinished {
        let removed = self.writes.remove(&token).expect("a write ends once");
        self.size_bytes -= removed.size_bytes;
        self.range_write.take_if(|range_write| *range_write == token);
        for next in self.order.leave(token, &removed.write.keys) {
            if self.order.is_first(next, &self.writes[&next].write.keys) {
                self.ready.push(next);
            }
        }
        *removed
    }

    fn complete(&mut self, completion: Completion, producer: &mut impl Producer) {
        let Unfinished { line, write, .. } = self.remove(completion.token);
        let result = match completion.result.and_then(|reply| write.request.reply_kind().read(reply)) {
            Ok(reply) => match reply.result {
                Ok(done) => write.confirm(&done).map_or_else(WriteResult::Failed, |()| WriteResult::Applied(reply.at)),
                Err(why) => WriteResult::Failed(write.failure(why, false)),
            },
            Err(error @ ClientError::Unknown(_)) => WriteResult::Unknown(remote::failure("the write", &error)),
            Err(error) => WriteResult::Failed(remote::failure("the write", &error)),
        };
        producer.record(line, result);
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

    use super::*;
    use crate::connection::requests::write::parse::parse;

    struct Script {
        writes: VecDeque<(u64, Write)>,
        state: State,
        not_sent: Vec<u64>,
    }

    impl Producer for Script {
        type Batch = ();

        fn state(&self) -> State {
            self.state
        }

        fn receive(&mut self, _: Option<()>) {}

        fn next_write(&mut self) -> Option<(u64, Write)> {
            self.writes.pop_front()
        }

        fn record(&mut self, line: u64, result: WriteResult) {
            assert!(matches!(result, WriteResult::NotSent));
            self.not_sent.push(line);
        }

        fn interrupt(&mut self) {
            self.state = State::Stopped;
        }

        fn progress(&self) -> u64 {
            0
        }
    }

    fn begin(lines: &[&str]) -> (Window, Script) {
        let writes = (0..).zip(lines.iter().map(|line| parse(line.as_bytes()).unwrap().unwrap())).collect();
        let window = Window::new(Limits { in_flight: 100, timeout: Duration::from_secs(1), has_unique_keys: false });
        (window, Script { writes, state: State::Ended, not_sent: Vec::new() })
    }

    /// The lines that are in flight together, if each such group is answered at once.
    fn rounds(lines: &[&str]) -> Vec<Vec<u64>> {
        let (mut window, mut script) = begin(lines);
        let round = || window.next_calls(&mut script).iter().map(|call| window.remove(call.token).line).collect();
        std::iter::repeat_with(round).take_while(|lines: &Vec<u64>| !lines.is_empty()).collect()
    }

    #[test]
    fn only_writes_of_different_keys_overlap() {
        let lines = ["put a 1", "incr a", "put b 1", "delete --prefix a", "put c 1"];
        assert_eq!(rounds(&lines), [vec![0, 2], vec![1], vec![3], vec![4]]);
    }

    #[test]
    fn large_writes_fill_the_window_before_their_number_does() {
        let lines = ["a", "b", "c", "d", "e"].map(|key| format!("put {key} {}", "v".repeat(WINDOW_BYTES_MAX / 4)));
        assert_eq!(rounds(&lines.each_ref().map(String::as_str)), [vec![0, 1, 2, 3], vec![4]]);
    }

    #[test]
    fn no_waiting_write_is_sent_after_a_stop() {
        let (mut window, mut script) = begin(&["incr a", "incr a", "incr a", "delete --prefix a"]);
        assert_eq!(window.next_calls(&mut script).len(), 1);
        window.remove(0);
        script.interrupt();
        assert!(window.next_calls(&mut script).is_empty() && window.writes.is_empty());
        assert_eq!(script.not_sent, [1, 2, 3]);
    }
}
