//! Clients that run operations on a few keys and record them. Each client runs one operation at a time.
//!
//! Each key gets a limited number of operations, then new keys replace it: so the search for an order stays short
//! however long the history is. A value names its client and is never written twice, so that a read shows which write
//! it has seen.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_client::{Aim, ClientError, ClientOptions, DataRequest, Reply};
use raftctl_diagnostic::Failure;
use raftctl_kv::api::{Answer, Consistency};
use raftctl_kv::state_machine::{Command, Expect, Operation as Change, Outcome, Rejection};
use raftctl_raft::{Index, NodeId};
use raftctl_simulator::sim::model::{Action, ClientAnswer, Content};
use raftctl_simulator::sim::rng::SeededRng;
use tokio::task::{JoinSet, LocalSet};

use super::history::{Ended, OPERATIONS_MAX, Operation};

/// Average number of operations on a key before another key replaces it.
const OPERATIONS_PER_KEY: u64 = 300;

/// Time for a client to connect before its first operation.
const CONNECT_MAX: Duration = Duration::from_secs(2);

/// Pause of a client after a failed operation: a thousand failures in a row show nothing new.
const FAILURE_PAUSE: Duration = Duration::from_millis(20);

/// Operations on a key with text, each in proportion to its share.
const VALUE_KINDS: [Kind; 10] = [
    Kind::Get,
    Kind::Get,
    Kind::Get,
    Kind::Get,
    Kind::Put,
    Kind::Put,
    Kind::Cas,
    Kind::Cas,
    Kind::Append,
    Kind::Delete,
];

/// Operations on a key with a number, which only grows, so that each sum occurs once.
const NUMBER_KINDS: [Kind; 2] = [Kind::Get, Kind::Incr];

#[derive(Clone, Copy)]
enum Kind {
    Get,
    Put,
    Cas,
    Append,
    Incr,
    Delete,
}

/// The parameters of a run.
#[derive(Clone)]
pub(super) struct Plan {
    pub options: ClientOptions,
    /// Beginning of all keys. It is unique to this run, so that no key exists yet.
    pub prefix: String,
    pub clients: u32,
    /// Number of keys in use at a time.
    pub keys: u64,
    pub seed: u64,
    pub consistency: Consistency,
    /// The node that answers reads; none: the client's choice.
    pub read_at: Option<NodeId>,
    /// Time for an operation.
    pub timeout: Duration,
    pub duration: Option<Duration>,
    /// Maximum number of operations.
    pub count: u64,
}

/// The progress of a run, for the thread that follows it.
#[derive(Default)]
pub(super) struct Progress {
    pub operations: AtomicU64,
    /// Set by the main thread to end the run: clients finish their current operations.
    pub is_stopping: AtomicBool,
}

/// Runs all clients to their end; after an interrupt each finishes its current operation.
///
/// # Errors
/// No runtime or UDP port was available.
pub(super) fn run(plan: Plan, mut interrupt: Interrupt, progress: Arc<Progress>) -> Result<Vec<Operation>, Failure> {
    let runtime = remote::runtime()?;
    let clients = plan.clients;
    let shared = Rc::new(Shared {
        began: Instant::now(),
        next: Cell::new(0),
        is_stopping: Cell::new(false),
        history: RefCell::default(),
        plan,
        progress,
    });
    LocalSet::new().block_on(&runtime, async {
        let mut tasks = JoinSet::new();
        for process in 0..clients {
            tasks.spawn_local(drive(shared.clone(), process));
        }
        let mut outcome = Ok(());
        loop {
            tokio::select! {
                () = interrupt.wait(), if !shared.is_stopping.get() => shared.is_stopping.set(true),
                ended = tasks.join_next() => match ended {
                    None => break,
                    Some(Ok(Ok(()))) => {}
                    Some(Ok(Err(failure))) => {
                        shared.is_stopping.set(true);
                        outcome = Err(failure);
                    }
                    Some(Err(error)) => std::panic::resume_unwind(error.into_panic()),
                },
            }
        }
        outcome
    })?;
    Ok(shared.history.take())
}

struct Shared {
    plan: Plan,
    began: Instant,
    /// Number of the next operation.
    next: Cell<u64>,
    is_stopping: Cell<bool>,
    history: RefCell<Vec<Operation>>,
    progress: Arc<Progress>,
}

impl Shared {
    fn now_us(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// The number of the next operation; none when the run is over.
    fn take_number(&self) -> Option<u64> {
        let number = self.next.get();
        let is_late = self.plan.duration.is_some_and(|duration| self.began.elapsed() >= duration);
        let is_stopping = self.is_stopping.get() || self.progress.is_stopping.load(Ordering::Relaxed);
        if is_stopping || is_late || number >= self.plan.count.min(OPERATIONS_MAX as u64) {
            return None;
        }
        self.next.set(number + 1);
        Some(number)
    }

    fn record(&self, operation: Operation) {
        self.progress.operations.fetch_add(1, Ordering::Relaxed);
        self.history.borrow_mut().push(operation);
    }
}

async fn drive(shared: Rc<Shared>, process: u32) -> Result<(), Failure> {
    let plan = &shared.plan;
    let mut client = remote::start(plan.options.clone())?;
    client.open_session();
    let mut chooser = Chooser::new(plan, process);
    // This read only makes the client connect and find the leader. The first operation will show whether that worked.
    let key = plan.prefix.clone().into_bytes();
    let _ = client.get(key, Consistency::Linearizable, Index(0), CONNECT_MAX).await;
    while let Some(number) = shared.take_number() {
        let (key, action) = chooser.next(number);
        let mut call = request_of(plan, &key, &action).to_call(0, Instant::now() + plan.timeout);
        if let Some(node) = plan.read_at.filter(|_| !action.is_write()) {
            call.aim = Aim::Node(node);
        }
        let call_us = shared.now_us();
        let result = client.call(call.ask, call.aim, plan.timeout).await;
        let ended = classify(shared.now_us(), &action, result)?;
        let has_failed = !matches!(ended, Ended::Answered { .. });
        chooser.learn(&action, &key, &ended);
        shared.record(Operation { process, key, action, call_us, ended });
        if has_failed {
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
    }
    client.close().await;
    Ok(())
}

fn request_of(plan: &Plan, key: &[u8], action: &Action) -> DataRequest {
    let key = key.to_vec();
    match action {
        Action::Read | Action::StaleRead => DataRequest::get(key).reading(plan.consistency, Index(0)),
        Action::Write(change) => DataRequest::write(Command { key, operation: change.clone() }),
    }
}

/// Classifies the result of an operation: answered, certainly without effect, or unknown.
///
/// # Errors
/// This kind of operation cannot have such an answer.
fn classify(return_us: u64, action: &Action, result: Result<Reply, ClientError>) -> Result<Ended, Failure> {
    let answered = |heard, revision: Index| Ended::Answered { return_us, heard, revision: Some(revision.0) };
    Ok(match result {
        Ok(Reply { answer: Answer::Value { item, at }, .. }) if !action.is_write() => {
            answered(ClientAnswer::Value(item.map(|item| item.value)), at)
        }
        Ok(Reply { answer: Answer::Written { outcome, revision, .. }, .. }) if action.is_write() => match outcome {
            // The write exceeds a limit of the cluster, which the model does not know, and had no effect.
            Outcome::Rejected { because: Rejection::ValueTooLarge { .. } } => {
                Ended::Failed { return_us, error: "the value is too large".to_owned() }
            }
            outcome => answered(ClientAnswer::Written(outcome), revision),
        },
        Ok(_) => return Err(remote::unexpected_answer("an operation")),
        Err(error @ ClientError::Unknown(_)) if action.is_write() => Ended::Unknown { error: error.to_string() },
        Err(error) => Ended::Failed { return_us, error: error.to_string() },
    })
}

/// Chooses the next operations of a client.
struct Chooser {
    prefix: String,
    keys: u64,
    process: u32,
    rng: SeededRng,
    /// Number of the newest value.
    values: u64,
    /// The latest content that it has read of the keys in use.
    seen: BTreeMap<Vec<u8>, Content>,
    generation: u64,
}

impl Chooser {
    fn new(plan: &Plan, process: u32) -> Chooser {
        Chooser {
            prefix: plan.prefix.clone(),
            keys: plan.keys,
            process,
            rng: SeededRng::stream(plan.seed, u64::from(process) + 1),
            values: 0,
            seen: BTreeMap::new(),
            generation: 0,
        }
    }

    fn next(&mut self, number: u64) -> (Vec<u8>, Action) {
        let generation = number / (self.keys * OPERATIONS_PER_KEY);
        if generation != self.generation {
            self.generation = generation;
            self.seen.clear();
        }
        let key = self.rng.below(self.keys);
        let is_number = key % 2 == 1;
        let family = if is_number { "n" } else { "v" };
        let name = format!("{}{family}{}", self.prefix, generation * self.keys + key).into_bytes();
        let kind = *self.rng.pick(if is_number { &NUMBER_KINDS } else { &VALUE_KINDS });
        let action = match kind {
            Kind::Get => return (name, Action::Read),
            Kind::Put => Change::Put { value: self.value() },
            Kind::Append => Change::Append { value: [b"+", self.value().as_slice()].concat() },
            Kind::Delete => Change::Delete,
            Kind::Incr => Change::Incr { by: self.rng.between(1, 9) as i64 },
            Kind::Cas => {
                let seen = self.seen.get(&name).cloned().flatten();
                Change::Cas { expect: seen.map_or(Expect::Absent, Expect::Value), value: self.value() }
            }
        };
        (name, Action::Write(action))
    }

    /// A value made of the client's name and a number.
    fn value(&mut self) -> Vec<u8> {
        self.values += 1;
        format!("{}.{}", self.process, self.values).into_bytes()
    }

    fn learn(&mut self, action: &Action, key: &[u8], ended: &Ended) {
        let Ended::Answered { heard, .. } = ended else { return };
        let content = match (heard, action) {
            (ClientAnswer::Value(content), _) => content.clone(),
            (ClientAnswer::Written(Outcome::ConditionFailed { current }), _) => {
                current.as_ref().map(|current| current.value.clone())
            }
            (ClientAnswer::Written(_), Action::Write(Change::Put { value } | Change::Cas { value, .. })) => {
                Some(value.clone())
            }
            (ClientAnswer::Written(_), Action::Write(Change::Delete)) => None,
            _ => return,
        };
        self.seen.insert(key.to_vec(), content);
    }
}
