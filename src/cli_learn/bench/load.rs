//! Generates the load: threads with connections, each of which keeps requests in flight until the run ends.
//!
//! Every thread has a runtime and its own counts, which it sends to the main thread once a second. While requests are
//! made, the threads share only the number of the next one.

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_client::{Call, Client, ClientOptions, Completion};
use raftctl_diagnostic::{Code, Failure};
use tokio::sync::watch;
use tokio::task::{JoinSet, LocalSet};

use super::connect;
use super::precise_timer::PreciseTimer;
use super::requests::{About, Requests, Revisions, Workload};
use super::schedule::{Next, Schedule};
use super::tally::{Tally, Verdict};

/// Interval at which threads report their counts.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// Pause of a connection whose answers are all failures: without it, a closed loop would only spin.
const FAILURE_PAUSE: Duration = Duration::from_millis(1);

/// The parameters of a run.
pub(super) struct Plan {
    pub options: ClientOptions,
    pub workload: Arc<Workload>,
    pub connections: u32,
    /// Number of requests in flight on each connection.
    pub in_flight: u32,
    pub threads: u32,
    /// Requests per second of an open loop.
    pub rate: Option<f64>,
    pub with_session: bool,
    /// Time for the answer to a request.
    pub timeout: Duration,
    pub warm_up: Duration,
    pub length: Length,
}

/// The length of a run after its warm-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Length {
    For(Duration),
    Requests(u64),
}

/// When a run begins and ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    /// Time at which the first request is sent.
    pub start: Instant,
    /// End of the warm-up. Requests that are sent from then on are measured.
    pub measured_from: Instant,
    /// None for a run that ends after a number of requests.
    pub end: Option<Instant>,
}

/// The counts of one thread since its last report.
pub(super) struct Interval {
    pub span: Duration,
    /// Requests of the warm-up.
    pub warm: Tally,
    pub measured: Tally,
    /// Answers between `Times::measured_from` and `Times::end`, also to requests of the warm-up.
    pub answers_while_measuring: u64,
}

/// Follows a run in the main thread.
pub(super) trait Watcher {
    /// Time of the next call of `on_time`; none if no further call is needed.
    fn next_time(&self) -> Option<Instant>;
    fn on_time(&mut self, now: Instant);
    fn on_interval(&mut self, interval: Interval);
}

impl Times {
    pub(super) fn of(plan: &Plan, start: Instant) -> Times {
        let measured_from = start + plan.warm_up;
        let end = match plan.length {
            Length::For(duration) => Some(measured_from + duration),
            Length::Requests(_) => None,
        };
        Times { start, measured_from, end }
    }
}

/// The threads of a load, which wait for its start.
pub(super) struct Load {
    threads: Vec<JoinHandle<Result<(), Failure>>>,
    start: watch::Sender<Option<Times>>,
    intervals: Receiver<Interval>,
}

impl Load {
    /// Starts the threads, and waits until their clients are connected, or until it is interrupted.
    ///
    /// # Errors
    /// No thread was available.
    pub(super) fn connect(plan: &Arc<Plan>, interrupt: &Interrupt) -> Result<Load, Failure> {
        let numbers = Arc::new(Numbers::default());
        let ((sender, intervals), (connecting, connected)) = (channel(), channel());
        let (start, started) = watch::channel(None);
        let mut threads = Vec::new();
        for position in 0..plan.threads {
            let worker = Worker {
                plan: plan.clone(),
                position,
                numbers: numbers.clone(),
                interrupt: interrupt.clone(),
                intervals: sender.clone(),
            };
            let (connecting, started) = (connecting.clone(), started.clone());
            let thread = std::thread::Builder::new()
                .name(format!("load-{position}"))
                .spawn(move || LocalSet::new().block_on(&remote::runtime()?, worker.work(connecting, started)));
            threads.push(
                thread.map_err(|error| Failure::new(Code::ClientFailed, "cannot start a thread").because(&error))?,
            );
        }
        drop(connecting);
        // Each thread drops its sender when it is connected, or has ended.
        let Err(_) = connected.recv();
        Ok(Load { threads, start, intervals })
    }

    /// Runs the load to its end, or until it is interrupted.
    ///
    /// # Errors
    /// No timer or UDP port was available.
    pub(super) fn run(self, times: Times, watcher: &mut impl Watcher) -> Result<(), Failure> {
        self.start.send_replace(Some(times));
        follow(&self.intervals, watcher);
        self.threads.into_iter().try_for_each(|thread| thread.join().expect("a thread of the load does not panic"))
    }
}

fn follow(intervals: &Receiver<Interval>, watcher: &mut impl Watcher) {
    loop {
        let wait = watcher.next_time().map(|time| time.saturating_duration_since(Instant::now()));
        match intervals.recv_timeout(wait.unwrap_or(INTERVAL)) {
            Ok(interval) => watcher.on_interval(interval),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        watcher.on_time(Instant::now());
    }
}

/// The numbers of requests, counted over all threads.
#[derive(Default)]
struct Numbers {
    warm: AtomicU64,
    measured: AtomicU64,
}

/// One thread of the load.
struct Worker {
    plan: Arc<Plan>,
    position: u32,
    numbers: Arc<Numbers>,
    interrupt: Interrupt,
    intervals: Sender<Interval>,
}

impl Worker {
    async fn work(
        mut self,
        connecting: Sender<Infallible>,
        mut started: watch::Receiver<Option<Times>>,
    ) -> Result<(), Failure> {
        let plan = &self.plan;
        let own_numbers = (self.position..plan.connections).step_by(plan.threads as usize);
        let clients = tokio::select! {
            () = self.interrupt.wait() => return Ok(()),
            clients = connect::clients(&plan.options, &plan.workload, plan.with_session, own_numbers.len()) => clients?,
        };
        drop(connecting);
        // There is no start if another thread could not be made.
        let Ok(Some(times)) = started.wait_for(Option::is_some).await.map(|times| *times) else { return Ok(()) };
        let counts = Rc::new(RefCell::new(Counts::new(plan.workload.mix.shares().len(), times)));
        let revisions = Rc::new(RefCell::new(Revisions::of(&plan.workload)));
        let mut connections = JoinSet::new();
        for (number, client) in own_numbers.zip(clients) {
            let requests = Requests::new(plan.workload.clone(), number, revisions.clone());
            let numbers = self.numbers.clone();
            let connection = Connection::new(plan.clone(), times, numbers, number, requests, counts.clone());
            connections.spawn_local(connection.drive(client));
        }
        // The receiver lives until all threads have ended, so sending never fails.
        let send_counts = || drop(self.intervals.send(counts.borrow_mut().take()));
        let mut every = tokio::time::interval_at((times.start + INTERVAL).into(), INTERVAL);
        let outcome = loop {
            tokio::select! {
                () = self.interrupt.wait() => break Ok(()),
                ended = connections.join_next() => match ended {
                    None => break Ok(()),
                    Some(Ok(Ok(()))) => {}
                    Some(Ok(Err(failure))) => break Err(failure),
                    Some(Err(error)) => std::panic::resume_unwind(error.into_panic()),
                },
                _ = every.tick() => send_counts(),
            }
        };
        connections.shutdown().await;
        send_counts();
        outcome
    }
}

/// The counts of all connections of one thread since the last report.
struct Counts {
    times: Times,
    since: Instant,
    warm: Tally,
    measured: Tally,
    answers_while_measuring: u64,
}

impl Counts {
    fn new(kinds: usize, times: Times) -> Counts {
        let (warm, measured) = (Tally::new(kinds), Tally::new(kinds));
        Counts { times, since: times.start, warm, measured, answers_while_measuring: 0 }
    }

    fn take(&mut self) -> Interval {
        let now = Instant::now();
        let kinds = self.measured.answered.len();
        let span = now.saturating_duration_since(self.since);
        let Counts { warm, measured, answers_while_measuring, .. } =
            std::mem::replace(self, Counts { since: now, ..Counts::new(kinds, self.times) });
        Interval { span, warm, measured, answers_while_measuring }
    }

    fn tally(&mut self, is_measured: bool) -> &mut Tally {
        if is_measured { &mut self.measured } else { &mut self.warm }
    }
}

/// A request in flight.
#[derive(Clone, Copy)]
struct Sent {
    about: About,
    /// Time at which the request was due, which may be earlier than the time at which it was sent.
    scheduled_at: Instant,
    is_measured: bool,
}

/// A client and its requests in flight.
struct Connection {
    plan: Arc<Plan>,
    times: Times,
    numbers: Arc<Numbers>,
    requests: Requests,
    counts: Rc<RefCell<Counts>>,
    schedule: Schedule,
    /// The requests in flight, by their token.
    sent: Vec<Option<Sent>>,
    /// Tokens without a request.
    free: Vec<usize>,
    calls: Vec<Call>,
}

impl Connection {
    fn new(
        plan: Arc<Plan>,
        times: Times,
        numbers: Arc<Numbers>,
        number: u32,
        requests: Requests,
        counts: Rc<RefCell<Counts>>,
    ) -> Connection {
        let slots = plan.in_flight as usize;
        let schedule = match plan.rate {
            None => Schedule::closed(times.end),
            Some(rate) => Schedule::open(times.start, times.end, rate, number, plan.connections),
        };
        let (sent, free, calls) = (vec![None; slots], (0..slots).rev().collect(), Vec::with_capacity(slots));
        Connection { plan, times, numbers, requests, counts, schedule, sent, free, calls }
    }

    async fn drive(mut self, mut client: Client) -> Result<(), Failure> {
        let no_timer =
            |error: std::io::Error| Failure::new(Code::ClientFailed, "cannot create a timer").because(&error);
        let timer = self.plan.rate.map(|_| PreciseTimer::new()).transpose().map_err(no_timer)?;
        let mut done: Vec<Completion> = Vec::new();
        loop {
            match (self.send(&mut client, Instant::now()), &timer) {
                (Next::Finished, _) if client.open() == 0 => break,
                (Next::At(time), Some(timer)) => tokio::select! {
                    () = client.completions(&mut done) => {}
                    fired = timer.until(time) => fired.map_err(no_timer)?,
                },
                _ => client.completions(&mut done).await,
            }
            let all_failed = !done.is_empty() && done.iter().all(|completion| completion.result.is_err());
            self.take(&mut done, Instant::now());
            if all_failed {
                tokio::time::sleep(FAILURE_PAUSE).await;
            }
        }
        client.close().await;
        Ok(())
    }

    /// Sends the requests that are due, as long as there is room.
    fn send(&mut self, client: &mut Client, now: Instant) -> Next {
        let mut next = Next::Due(now);
        while let Some(token) = self.free.last().copied() {
            next = self.schedule.next(now);
            let Next::Due(scheduled_at) = next else { break };
            let is_measured = scheduled_at >= self.times.measured_from;
            let numbers = if is_measured { &self.numbers.measured } else { &self.numbers.warm };
            let number = numbers.fetch_add(1, Ordering::Relaxed);
            if is_measured && matches!(self.plan.length, Length::Requests(count) if number >= count) {
                next = Next::Finished;
                break;
            }
            let (about, call) = self.requests.next(number, token as u64, now + self.plan.timeout);
            self.counts.borrow_mut().tally(is_measured).sent += 1;
            self.free.pop();
            self.sent[token] = Some(Sent { about, scheduled_at, is_measured });
            self.calls.push(call);
        }
        client.submit(self.calls.drain(..));
        next
    }

    /// Counts the answers.
    fn take(&mut self, done: &mut Vec<Completion>, now: Instant) {
        let mut counts = self.counts.borrow_mut();
        let is_measuring = now >= self.times.measured_from && self.times.end.is_none_or(|end| now < end);
        for Completion { token, result } in done.drain(..) {
            let token = usize::try_from(token).expect("tokens are slots");
            let Sent { about, scheduled_at, is_measured } = self.sent[token].take().expect("a request completes once");
            self.free.push(token);
            let result = result.and_then(|reply| about.reply.read(reply));
            let verdict = self.requests.judge(about, &result);
            counts.answers_while_measuring += u64::from(is_measuring && !matches!(verdict, Verdict::Failed(_)));
            let error_text = || match &result {
                Ok(reply) => format!("{} was answered with {:?}", about.kind_word(), reply.result),
                Err(error) => error.to_string(),
            };
            let latency = now.saturating_duration_since(scheduled_at);
            counts.tally(is_measured).count(about.share, verdict, latency, now, error_text);
        }
    }
}

impl Drop for Connection {
    /// Counts the requests that were due and not sent. This is done here because an interrupt may drop the task at any
    /// point.
    fn drop(&mut self) {
        if self.times.end.is_none() {
            return; // The run ends after a number of requests, not at a time.
        }
        self.counts.borrow_mut().measured.not_sent += self.schedule.not_sent(Instant::now());
    }
}
