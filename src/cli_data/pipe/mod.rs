//! `raftctl pipe`: reads requests and writes answers as JSON Lines, over one connection with many requests in flight.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::node_name;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::base::input_lines::{Input, read_lines};
use raftctl_cli_shared::connection::background_locks::{HeldLocks, LOCKS_MAX, LockChange, LockEnd};
use raftctl_cli_shared::connection::requests::write::settle::Ticket;
use raftctl_cli_shared::connection::{remote, status_report as status};
use raftctl_cli_shared::processes::interrupt::ctrl_c;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::text::hints::repeat_only_if_harmless;
use raftctl_client::view::ClusterView;
use raftctl_client::{
    Call, Cause, Client, ClientError, ClientOptions, Completion, DataReply, DataRequest, Done, Footprint, LockError,
    LockOptions, REQUESTS_OPEN_MAX, ReplyKind,
};
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::codec::text;
use raftctl_kv::state_machine::LeaseId;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use answers::Answers;
use protocol::{Line, PipeRequest, Refused};
use watch::Watch;

mod answers;
pub(crate) mod protocol;
pub(crate) mod watch;

/// Send many concurrent requests as JSON Lines, for scripts and other languages
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"), add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  echo '{\"id\":1,\"op\":\"put\",\"key\":\"k\",\"value\":\"v\"}' | raftctl pipe
  echo '{\"op\":\"hello\"}' | raftctl pipe

The requests for each key take effect in the order of their lines, so you need not wait for responses.
Every request gets exactly one response, in order of completion. At the end of the input, open requests are completed,
and the exit code is 0 regardless of the responses. docs/develop/pipe.md lists the operations.

Watches, held locks, and requests that wait for an earlier one do not count for --in-flight. At 1 MiB of unread responses,
new requests and watches wait, but locks are still renewed.

Locks are released at the end of the input. After Ctrl-C or a closed stdout, the pipe waits one second for that end.
Otherwise, and after SIGTERM, locks stay held until their leases expire. If your program needs its locks after Ctrl-C,
start the pipe in its own process group.")]
pub struct Args {
    /// Maximum requests in flight; beyond that, stdin is not read
    #[arg(long, value_name = "N", default_value_t = 1_024, value_parser = clap::value_parser!(u32).range(1..=65_536))]
    pub in_flight: u32,

    /// Send all requests to this node instead of following the leader
    #[arg(long, value_name = "NODE", value_parser = node_name, add = facts::Offer::Nodes)]
    pub node: Option<String>,

    /// Write without a session: a write in flight when the leader is lost is answered with `unknown`
    #[arg(long)]
    pub no_session: bool,
}

/// Maximum length of a line, in bytes: room for the largest value that a cluster may allow, as base64.
const LINE_BYTES_MAX: usize = 96 * 1024 * 1024;

/// Size of the lines of all open requests from which those that wait count for `--in-flight` too, in bytes.
const READ_AHEAD_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of open requests for the keys of a lease. Beyond it, a request for a lease counts as one for all keys.
const LOOKUPS_MAX: usize = 256;

/// Maximum number of open requests of the program.
const OPEN_MAX: usize = REQUESTS_OPEN_MAX - LOOKUPS_MAX;

/// Maximum number of open status requests: each has its own sockets.
const STATUS_REQUESTS_MAX: usize = 16;

/// Maximum number of open watches, as many as a node takes from all clients.
const WATCHES_MAX: usize = 32 * 1024;

/// Longest delay of the news that a lock was taken away.
const CAUSE_WAIT_MAX: Duration = Duration::from_millis(100);

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    selection::print_cluster_unless_named(context);
    let input = read_lines(Box::new(std::io::stdin()), LINE_BYTES_MAX)?;
    remote::block_on(async {
        remote::refuse_other_processes(context).await?;
        let options = remote::options_even_stopped(context, arguments.node.as_deref()).await?;
        let mut client = remote::start(options.clone())?;
        if !arguments.no_session {
            client.open_session();
        }
        client.limit_in_flight(arguments.in_flight as usize);
        let mut pipe = Pipe {
            context,
            client,
            timeout: context.timeout_or(remote::REQUEST_TIMEOUT),
            limit: arguments.in_flight as usize,
            open: BTreeMap::new(),
            open_bytes: 0,
            next_line: None,
            ids: BTreeMap::new(),
            next_token: 0,
            line: 0,
            calls: Vec::new(),
            lookups: BTreeMap::new(),
            status_requests: Vec::new(),
            watches: BTreeMap::new(),
            // Locks always follow the leader.
            lock_options: ClientOptions { pinned: None, ..options },
            locks: HeldLocks::start()?,
            answers: Answers::start()?,
            paused: Vec::new(),
            answered: BTreeSet::new(),
        };
        let outcome = pipe.serve(input).await;
        pipe.locks.close(outcome.is_err()).await;
        pipe.client.close().await;
        outcome
    })
}

struct Pipe<'a> {
    context: &'a Context,
    client: Client,
    timeout: Duration,
    limit: usize,
    /// Open requests by their token in the client. Boxed, because the map moves its values at each change.
    open: BTreeMap<u64, Box<Open>>,
    /// Size of their lines.
    open_bytes: usize,
    /// A request that waits for a place among the open ones, and the size of its line.
    next_line: Option<(Line, usize)>,
    /// Tokens by the ids of the requests, as JSON text.
    ids: BTreeMap<String, u64>,
    next_token: u64,
    line: u64,
    /// Calls that were read, but not submitted yet.
    calls: Vec<(Call, Option<Footprint>)>,
    /// The pipe's own requests for the keys of a lease, by their tokens. Each has the token of the request that needs them.
    lookups: BTreeMap<u64, (u64, ReplyKind)>,
    /// Status requests in progress, by token. Each has its own client, so that no other request waits for them.
    status_requests: Vec<(u64, StatusRequest<'a>)>,
    /// Watches by the token of the request that opened them. That request stays open as long as its watch.
    watches: BTreeMap<u64, Watch>,
    /// Tokens of watches whose next request waits until the program has read its lines.
    paused: Vec<u64>,
    answers: Answers,
    /// Options for the clients of locks.
    lock_options: ClientOptions,
    /// Locks by the token of the request for them. That request stays open as long as its lock.
    locks: HeldLocks,
    /// Tokens of requests that stay open after their answer: watches that have reported all existing keys, and held
    /// locks.
    answered: BTreeSet<u64>,
}

type StatusRequest<'a> = Pin<Box<dyn Future<Output = Result<ClusterView, Failure>> + 'a>>;

struct Open {
    id: Value,
    /// The id as JSON text; none if it is null.
    id_text: Option<String>,
    base64: bool,
    /// How to read the reply; none for watches, locks and status requests.
    reply: Option<ReplyKind>,
    hides_values: bool,
    line_bytes: usize,
}

impl Open {
    fn is_write(&self) -> bool {
        self.reply.is_some_and(ReplyKind::is_write)
    }
}

impl<'a> Pipe<'a> {
    async fn serve(&mut self, mut input: mpsc::Receiver<Vec<Input>>) -> Result<Exit, Failure> {
        let mut interrupt = ctrl_c()?;
        let mut waiting: VecDeque<Input> = VecDeque::new();
        let mut ended = false;
        let mut done = Vec::new();
        loop {
            self.take(&mut waiting);
            self.answers.send();
            if ended && waiting.is_empty() && self.next_line.is_none() && self.open.len() == self.answered.len() {
                return self.end_watches_and_locks().await;
            }
            // A program may rely on its locks without reading any more.
            let only_watches = !self.watches.is_empty() && self.open.len() == self.watches.len();
            tokio::select! {
                biased;
                _ = interrupt.next() => return self.interrupted().await,
                written = self.answers.progress() => written?,
                () = self.client.completions(&mut done), if !self.answers.is_full() => {
                    for completion in done.drain(..) {
                        self.complete(completion);
                    }
                    self.submit();
                }
                (token, report) = next_report(&mut self.status_requests) => self.answer_status(token, report),
                (token, change) = self.locks.next() => {
                    if matches!(change, LockChange::Ended(LockEnd::Lost(LockError::Deleted | LockError::Expired))) {
                        self.finish_writes().await;
                    }
                    self.report_lock(token, change);
                }
                batch = input.recv(), if !ended && waiting.is_empty() => match batch {
                    Some(lines) => waiting.extend(lines),
                    None => ended = true,
                },
                closed = self.context.printer.until_reader_is_gone(), if only_watches => return Err(closed),
            }
        }
    }

    /// Waits a moment for the open writes. One of them may have ended a lock, and programs expect its answer first.
    async fn finish_writes(&mut self) {
        let (until, mut done) = (tokio::time::Instant::now() + CAUSE_WAIT_MAX, Vec::new());
        while self.open.values().any(|open| open.is_write())
            && tokio::time::Instant::now() < until
            && tokio::time::timeout_at(until, self.client.completions(&mut done)).await.is_ok()
        {
            done.drain(..).for_each(|completion| self.complete(completion));
        }
    }

    /// Reads lines until too many requests wait for their answers, and submits them together.
    fn take(&mut self, waiting: &mut VecDeque<Input>) {
        if !self.answers.is_behind() {
            let now = Instant::now();
            self.calls.extend(self.paused.drain(..).map(|token| self.watches[&token].call_in_order(token, now)));
        }
        while !self.answers.is_behind() {
            let Some((line, line_bytes)) = self.next_line.take() else {
                let Some(input) = waiting.pop_front() else { break };
                self.next_line = self.parse(input);
                continue;
            };
            if !self.has_room_for(&line.request) {
                // Requests that turn out to wait for earlier ones make room.
                self.submit();
                if !self.has_room_for(&line.request) {
                    self.next_line = Some((line, line_bytes));
                    return;
                }
            }
            self.begin(line, line_bytes);
        }
        self.submit();
    }

    /// A queue for one key must not hold up the lines for other keys, so it does not count.
    fn has_room_for(&self, request: &PipeRequest) -> bool {
        let waiting = if self.open_bytes < READ_AHEAD_BYTES_MAX { self.client.waiting() } else { 0 };
        match request {
            PipeRequest::Cancel { .. } => true,
            PipeRequest::Data { request, .. } if request.is_renewal() => self.open.len() < OPEN_MAX,
            _ => self.open.len() < (self.limit + self.answered.len() + waiting).min(OPEN_MAX),
        }
    }

    /// The request of a line, and the size of the line. None if the line is empty, or has got its refusal.
    fn parse(&mut self, input: Input) -> Option<(Line, usize)> {
        self.line += 1;
        match input {
            Input::TooLong => {
                let message = format!("the line is longer than {LINE_BYTES_MAX} bytes and was skipped");
                let mut answer = protocol::refusal(&Value::Null, "too_large", Code::TooLarge, &message, false);
                answer["line"] = self.line.into();
                self.print(&answer);
            }
            Input::Unreadable(error) => {
                let message = format!("cannot read any further: {error}");
                self.print(&protocol::invalid(&Refused { id: Value::Null, message }, self.line));
            }
            Input::Line(text) if text.trim_ascii().is_empty() => {}
            Input::Line(text) => match protocol::parse(text::trim_line(&text)) {
                Ok(line) => return Some((line, text.len())),
                Err(mut refused) => {
                    if let Some(error) = text::not_utf8(&text, usize::try_from(self.line).unwrap_or(usize::MAX)) {
                        refused.message = error.to_string();
                    }
                    self.print(&protocol::invalid(&refused, self.line));
                }
            },
        }
        None
    }

    fn submit(&mut self) {
        self.client.submit_in_order(self.calls.drain(..));
    }

    fn begin(&mut self, line: Line, line_bytes: usize) {
        if line.id_text.as_ref().is_some_and(|text| self.ids.contains_key(text)) {
            let refused = Refused { id: line.id, message: "this id is already in use".to_owned() };
            return self.print(&protocol::invalid(&refused, self.line));
        }
        let timeout = line.timeout.unwrap_or(self.timeout);
        let open = Open {
            id: line.id,
            id_text: line.id_text,
            base64: line.base64,
            reply: None,
            hides_values: false,
            line_bytes,
        };
        match line.request {
            PipeRequest::Data { request, hides_values } => {
                let token = self.register(Open { reply: Some(request.reply_kind()), hides_values, ..open });
                let (deadline, footprint) = (Instant::now() + timeout, request.footprint());
                let lease = footprint.lease();
                self.calls.push((request.to_call(token, deadline), Some(footprint)));
                if let Some(lease) = lease {
                    self.look_up_keys(token, lease, deadline);
                }
            }
            PipeRequest::Lock(options) => self.lock(open, options, timeout),
            PipeRequest::Watch { .. } if self.watches.len() >= WATCHES_MAX => {
                let message = format!("{WATCHES_MAX} watches are already open");
                self.print(&protocol::refusal(&open.id, "unavailable", Code::NoEffect, &message, true));
            }
            PipeRequest::Watch { keys, start, previous } => {
                let token = self.register(open);
                self.continue_watch(Watch::new(keys, start, previous, timeout), token);
            }
            PipeRequest::Status => self.request_status(open, timeout),
            PipeRequest::Hello => self.print(&self.hello(&open.id)),
            PipeRequest::Ping => self.print(&json!({"id": open.id, "ok": true})),
            PipeRequest::Cancel { target } => self.cancel(&open.id, &target),
        }
    }

    /// Asks for the keys of a lease if the request `token` may wait, because it would hold up all keys meanwhile.
    fn look_up_keys(&mut self, token: u64, lease: LeaseId, deadline: Instant) {
        self.submit();
        if self.client.waiting() > 0 && self.lookups.len() < LOOKUPS_MAX {
            let request = DataRequest::lease(lease);
            self.calls.push((request.to_call(self.next_token, deadline), None));
            self.lookups.insert(self.next_token, (token, request.reply_kind()));
            self.next_token += 1;
        }
    }

    /// Without a complete list, the request `token` goes on counting as one for all keys.
    fn take_keys(&mut self, token: u64, reply: Result<DataReply, ClientError>) {
        match reply.map(|reply| reply.result) {
            Ok(Ok(Done::Lease(None))) => self.client.limit_to_keys(token, &[]),
            Ok(Ok(Done::Lease(Some(lease)))) if lease.keys.len() as u64 == lease.key_count => {
                self.client.limit_to_keys(token, &lease.keys);
            }
            _ => {}
        }
    }

    fn register(&mut self, open: Open) -> u64 {
        let token = self.next_token;
        self.next_token += 1;
        if let Some(text) = &open.id_text {
            self.ids.insert(text.clone(), token);
        }
        self.open_bytes += open.line_bytes;
        self.open.insert(token, Box::new(open));
        token
    }

    fn hello(&self, id: &Value) -> Value {
        json!({
            "id": id, "ok": true, "protocol": 1, "ops": protocol::OPERATIONS,
            "limits": {"line_bytes": LINE_BYTES_MAX, "in_flight": self.limit, "key_bytes": raftctl_kv::api::KEY_SIZE_MAX},
            "session": self.client.session().map(|session| session.to_string()),
        })
    }

    /// Requests the status of the cluster. The answer has what the nodes have reported within `timeout`.
    fn request_status(&mut self, open: Open, timeout: Duration) {
        if self.status_requests.len() >= STATUS_REQUESTS_MAX {
            let message = format!("{STATUS_REQUESTS_MAX} status requests are already open");
            return self.print(&protocol::refusal(&open.id, "unavailable", Code::NoEffect, &message, true));
        }
        let context = self.context;
        let token = self.register(open);
        self.status_requests.push((token, Box::pin(status::view_now(context, timeout))));
    }

    fn answer_status(&mut self, token: u64, report: Result<ClusterView, Failure>) {
        let open = self.close(token);
        let answer = match report {
            Ok(view) => json!({"id": open.id, "ok": true, "status": status::document(self.context, &view)}),
            Err(failure) => {
                let message = match &failure.cause {
                    Some(cause) => format!("{}: {cause}", failure.what),
                    None => failure.what.clone(),
                };
                protocol::refusal(&open.id, "unavailable", failure.code, &message, true)
            }
        };
        self.print(&answer);
    }

    /// Cancels a request. The cancelled request gets its own answer; this answer says whether there was such a request.
    fn cancel(&mut self, id: &Value, target: &Value) {
        let token = self.ids.get(&target.to_string()).copied();
        self.print(&json!({"id": id, "ok": true, "found": token.is_some()}));
        let Some(token) = token else { return };
        if let Some(at) = self.status_requests.iter().position(|(open, _)| *open == token) {
            drop(self.status_requests.swap_remove(at));
            return self.complete(Completion { token, result: Err(ClientError::Unavailable(Cause::Cancelled)) });
        }
        if let Some(at) = self.paused.iter().position(|paused| *paused == token) {
            self.paused.swap_remove(at);
            return self.complete(Completion { token, result: Err(ClientError::Unavailable(Cause::Cancelled)) });
        }
        if self.locks.contains(token) {
            self.locks.release(token);
            return;
        }
        // The client can cancel only submitted calls, and the request may be from the same batch of lines.
        self.submit();
        self.client.cancel(token);
    }

    fn complete(&mut self, completion: Completion) {
        if let Some((token, kind)) = self.lookups.remove(&completion.token) {
            return self.take_keys(token, completion.result.and_then(|reply| kind.read(reply)));
        }
        if let Some(watch) = self.watches.remove(&completion.token) {
            return self.report_changes(watch, completion);
        }
        let open = self.close(completion.token);
        let reply = completion.result.and_then(|reply| {
            let kind = open.reply.expect("only reads and writes are calls that complete here");
            kind.read(reply)
        });
        let reply = match reply {
            Ok(reply) => reply,
            Err(error) => return self.print(&protocol::failed(&open.id, &error)),
        };
        if let Ok(Done::Called { answer }) = &reply.result {
            return self.answers.push(protocol::program::answered(&open.id, &reply, answer.as_ref()));
        }
        self.answers.push(protocol::served(open.id, reply, open.base64, open.hides_values));
    }

    fn lock(&mut self, open: Open, mut options: LockOptions, timeout: Duration) {
        if self.locks.is_full() {
            let message = format!("{LOCKS_MAX} locks are already open");
            return self.print(&protocol::refusal(&open.id, "unavailable", Code::NoEffect, &message, true));
        }
        let token = self.register(open);
        options.timeout = timeout;
        self.locks.begin(token, self.lock_options.clone(), options, Some(timeout));
    }

    fn report_lock(&mut self, token: u64, change: LockChange) {
        let line = match change {
            LockChange::Held { key, token: fence, lease } => {
                self.answered.insert(token);
                let open = self.open.get(&token).expect("a lock is an open request");
                protocol::store::locked(&open.id, &key, fence, lease, open.base64)
            }
            LockChange::Ended(end) => {
                let was_held = self.answered.contains(&token);
                protocol::store::unlocked(&self.close(token).id, end, was_held)
            }
        };
        self.print(&line);
    }

    /// Prints the new changes of a watch, and requests the next ones.
    fn report_changes(&mut self, mut watch: Watch, completion: Completion) {
        let token = completion.token;
        let open = self.open.get(&token).expect("a watch is an open request");
        match watch.take(completion, &open.id, open.base64) {
            Ok(lines) => {
                lines.iter().for_each(|line| self.print(line));
                self.continue_watch(watch, token);
            }
            Err(error) if !watch.is_open => {
                let open = self.close(token);
                self.print(&protocol::failed(&open.id, &error));
            }
            Err(ClientError::Unavailable(Cause::Cancelled)) => {
                let open = self.close(token);
                self.print(&json!({"id": open.id, "end": "cancelled"}));
            }
            Err(error) if error.may_retry() => {
                self.continue_watch(watch, token);
            }
            Err(error) => {
                let open = self.close(token);
                let mut last = protocol::failed(&open.id, &error);
                last["end"] = last["error"].clone();
                self.print(&last);
            }
        }
    }

    /// Sends the next request of a watch.
    fn continue_watch(&mut self, watch: Watch, token: u64) {
        match self.answers.is_behind() {
            true => self.paused.push(token),
            false => self.calls.push(watch.call_in_order(token, Instant::now())),
        }
        if watch.is_following() {
            self.answered.insert(token);
        }
        self.watches.insert(token, watch);
    }

    /// Ends watches and locks, after the input has ended and no other request is open.
    async fn end_watches_and_locks(&mut self) -> Result<Exit, Failure> {
        for token in std::mem::take(&mut self.answered) {
            let open = self.close(token);
            self.print(&json!({"id": open.id, "end": "input"}));
        }
        self.answers.finish().await?;
        Ok(Exit::Done)
    }

    fn close(&mut self, token: u64) -> Open {
        let open = *self.open.remove(&token).expect("a request completes once");
        self.open_bytes -= open.line_bytes;
        self.answered.remove(&token);
        if let Some(text) = &open.id_text {
            self.ids.remove(text);
        }
        open
    }

    /// Answers all open requests after an interrupt: writes may or may not take effect.
    async fn interrupted(&mut self) -> Result<Exit, Failure> {
        let open = std::mem::take(&mut self.open);
        let writes = open.values().filter(|open| open.is_write()).count();
        for (token, open) in open {
            let mut last = protocol::failed(&open.id, &protocol::interrupted(open.is_write()));
            if self.answered.contains(&token) {
                last["end"] = json!("interrupted");
            }
            self.print(&last);
        }
        self.answers.finish().await?;
        let failure = Failure::new(Code::Interrupted, "the pipe was interrupted");
        let advice = Ticket::of_all_writes(&self.client).map_or_else(repeat_only_if_harmless, |ticket| {
            let then = "; then read their keys, and repeat only the missing writes";
            ("they can still be applied, so first run: ", ticket.command(), then).into()
        });
        Err(match writes {
            0 => failure.cause("no write was open"),
            _ => failure.cause(format!("{writes} writes were open and were answered `unknown`")).fix(advice),
        })
    }

    fn print(&mut self, answer: &Value) {
        self.answers.push(answer.to_string());
    }
}

/// Waits for the end of one of the status requests; waits forever if there is none.
async fn next_report(requests: &mut Vec<(u64, StatusRequest<'_>)>) -> (u64, Result<ClusterView, Failure>) {
    poll_fn(|context| {
        for at in 0..requests.len() {
            let (token, request) = &mut requests[at];
            if let Poll::Ready(report) = request.as_mut().poll(context) {
                let token = *token;
                drop(requests.swap_remove(at));
                return Poll::Ready((token, report));
            }
        }
        Poll::Pending
    })
    .await
}
