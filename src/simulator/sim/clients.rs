//! Clients of a simulated cluster. Each makes one call after another, and some have several open at a time. The history
//! keeps every operation with its outcome.
//!
//! `client_links` carries the calls, with the rules of the real client. Some clients are pinned to one node and believe
//! all its answers, and some write with a session (R107).
//!
//! Every key has one kind: a register, a counter, or a list. Keys change with time, so that no history grows without
//! bound.

use core::time::Duration;
use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, Consistency, Query, Request, RequestBody};
use raftctl_kv::codec::entry::{decode_write, encode_command};
use raftctl_kv::state_machine::{Command, Expect, Operation, SessionId};
use raftctl_raft::{Index, NodeId, Time};
use raftctl_router::{Aim, ClientError, Completion};

use super::callers::Callers;
use super::checkers::Checked;
use super::client_links::ClientLinks;
use super::model::{Action, ClientAnswer};
use super::plan::Workload;
use super::process::endpoint_of;
use super::rng::SeededRng;
use super::script::Violation;
use super::txn_clients::TxnClients;
use super::world::{SimEvent, SimulatedCluster};

/// Longest time a client waits for one operation, all attempts together.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(6);

/// Number of calls that some clients with a session have open at a time.
const OPEN_MAX: u64 = 3;

/// Time for which clients use a key.
const KEY_LIFE: Duration = Duration::from_secs(12);

/// Key that the probe writes and reads to show that a cluster works again.
const PROBE_KEY: &[u8] = b"probe";

/// One operation and what became of it.
#[derive(Clone, Debug)]
pub struct OperationRecord {
    pub client: usize,
    pub key: Vec<u8>,
    pub action: Action,
    pub invoked: Time,
    /// The newest index that any finished operation had seen when this one began.
    pub floor: Index,
    /// Session and number under which the operation was sent; several if its session expired.
    pub tags: Vec<(SessionId, u64)>,
    pub ending: Ending,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Not yet answered.
    Open,
    /// `at`: the revision of a write, or the index up to which a read has seen the log.
    ClientAnswer { finished: Time, heard: ClientAnswer, at: Index },
    /// A write that may have happened or may still happen.
    Unknown,
    /// The operation certainly had no effect.
    NoEffect,
}

#[derive(Debug, Default)]
struct Client {
    /// The open operations, as their places in the history, and the index that each answer must have seen.
    open: BTreeMap<usize, Index>,
    /// Newest index of any answer to this client.
    seen: Index,
}

#[derive(Debug, Default)]
pub struct Clients {
    workload: Workload,
    list: Vec<Client>,
    pub history: Vec<OperationRecord>,
    next_token: u64,
    floor: Index,
    /// Clients begin no new operations.
    pub are_quiet: bool,
    /// Whether the probe works. It is one extra client, which only writes and reads `PROBE_KEY`.
    is_probing: bool,
    pub acknowledged: u64,
    pub reads: u64,
    pub unknown: u64,
}

impl Clients {
    pub(super) fn new(workload: &Workload, nodes: usize, links: &mut ClientLinks, rng: &mut SeededRng) -> Clients {
        let mut client = |number: u64| {
            let is_one_in = |every: u64| every > 0 && number.is_multiple_of(every);
            let pinned = is_one_in(workload.pinned_every).then_some(NodeId(number % nodes as u64 + 1));
            let place = usize::try_from(number - 1).expect("clients are few");
            links.add(place, nodes, pinned, rng);
            if is_one_in(workload.sessions_every) {
                links.router(place).open_session();
            }
            Client::default()
        };
        Clients {
            workload: workload.clone(),
            // The last client is the probe, which shows that the cluster works again.
            list: (1..=workload.clients + 1).map(&mut client).collect(),
            next_token: 1,
            ..Clients::default()
        }
    }

    /// The client that only probes.
    pub fn probe(&self) -> usize {
        self.list.len() - 1
    }

    /// Stops the probe.
    pub fn stop_probing(&mut self) {
        self.is_probing = false;
    }

    pub fn are_all_idle(&self) -> bool {
        self.list.iter().all(|client| client.open.is_empty())
    }

    fn next_operation(&mut self, client: usize, now: Time, rng: &mut SeededRng) -> (Vec<u8>, Action) {
        if client == self.probe() {
            let writes = self.history.iter().rev().find(|done| done.key == PROBE_KEY);
            let was_write = writes.is_some_and(|done| {
                matches!(done.action, Action::Write(_)) && matches!(done.ending, Ending::ClientAnswer { .. })
            });
            let action =
                if was_write { Action::Read } else { Action::Write(Operation::Put { value: self.token(0, rng) }) };
            return (PROBE_KEY.to_vec(), action);
        }
        let kind = rng.below(3);
        let slot = rng.below(self.workload.keys);
        let life = now.0 / u64::try_from(KEY_LIFE.as_nanos()).expect("a key lives for seconds");
        let key = format!("{}{slot}.{life}", ["register", "counter", "list"][kind as usize]).into_bytes();
        if rng.below(100) < self.workload.reads_percent {
            let is_stale = rng.below(100) < self.workload.stale_percent;
            return (key, if is_stale { Action::StaleRead } else { Action::Read });
        }
        let operation = match kind {
            0 => self.register_operation(&key, rng),
            1 => Operation::Incr { by: rng.between(1, 3) as i64 },
            _ => Operation::Append { value: self.token(0, rng) },
        };
        (key, Action::Write(operation))
    }

    fn register_operation(&mut self, key: &[u8], rng: &mut SeededRng) -> Operation {
        let value = self.token(self.workload.value_bytes_max, rng);
        match rng.below(10) {
            0 => Operation::Delete,
            1 => Operation::Cas { expect: Expect::Absent, value },
            2..=4 => {
                let newest = self.history.iter().rev().take(64).find_map(|done| match &done.ending {
                    Ending::ClientAnswer { heard: ClientAnswer::Value(Some(found)), .. } if done.key == key => {
                        Some(found.clone())
                    }
                    _ => None,
                });
                Operation::Cas { expect: newest.map_or(Expect::Absent, Expect::Value), value }
            }
            _ => Operation::Put { value },
        }
    }

    /// A value that no other operation writes, with up to this many bytes of filling after it.
    fn token(&mut self, filling_max: u64, rng: &mut SeededRng) -> Vec<u8> {
        let mut text = format!("{};", self.next_token).into_bytes();
        self.next_token += 1;
        if filling_max > 0 {
            let filling = rng.below(filling_max) as usize;
            text.resize(text.len() + filling, b'.');
        }
        text
    }
}

impl SimulatedCluster {
    pub(super) fn plan_clients(&mut self) {
        for client in 0..self.clients.probe() {
            // Without a session, many more outcomes would be unknown, and no search could decide such a history.
            let may_overlap = self.client_rng.below(3) == 0 && self.client_links.router(client).session().is_some();
            let open = if may_overlap { OPEN_MAX } else { 1 };
            for _ in 0..open {
                self.plan_next(client);
            }
        }
    }

    /// Starts the probe now, as a new client that knows these nodes.
    pub(super) fn plan_probe(&mut self, nodes: &[usize]) {
        self.clients.is_probing = true;
        let client = self.clients.probe();
        let endpoints = nodes.iter().map(|at| endpoint_of(self.machines[*at].member())).collect();
        self.client_links.start(client, endpoints, None, self.now, &mut self.client_rng);
        self.queue.push(self.now, SimEvent::ClientActs { client });
    }

    /// Whether the probe has had a write acknowledged that began after `since`, and then a read answered.
    pub(super) fn has_probed(&self, since: Time) -> bool {
        let fresh = self.clients.history.iter().rev().take_while(|done| done.invoked >= since);
        let mut heard =
            fresh.filter(|done| done.key == PROBE_KEY && matches!(done.ending, Ending::ClientAnswer { .. }));
        heard.next().is_some_and(|done| done.action == Action::Read) && heard.next().is_some()
    }

    fn plan_next(&mut self, client: usize) {
        let pause = self.client_rng.around(self.plan.workload.think);
        self.queue.push(self.now + pause, SimEvent::ClientActs { client });
    }

    /// A client makes its next call.
    pub(super) fn client_acts(&mut self, client: usize) -> Checked {
        if TxnClients::is_txn_client(client) {
            return self.txn_client_acts(client);
        }
        if Callers::is_caller(client) {
            return self.caller_acts(client);
        }
        let is_probe = client == self.clients.probe();
        let rests = if is_probe { !self.clients.is_probing } else { self.clients.are_quiet };
        if rests {
            return Ok(());
        }
        let (key, action) = self.clients.next_operation(client, self.now, &mut self.client_rng);
        let floor = self.clients.floor;
        let operation = self.clients.history.len();
        let (consistency, at_least) = self.choose_consistency(client, &action);
        let ask = match &action {
            Action::Read | Action::StaleRead => {
                RequestBody::Read { query: Query::Get { key: key.clone() }, consistency, at_least }
            }
            Action::Write(operation) => RequestBody::Write(encoded(&key, operation)),
        };
        let aim = if is_probe { None } else { self.choose_aim(client, &ask) };
        let (invoked, tags, ending) = (self.now, Vec::new(), Ending::Open);
        self.clients.history.push(OperationRecord { client, key, action, invoked, floor, tags, ending });
        self.clients.list[client].open.insert(operation, at_least);
        self.call(client, operation as u64, ask, aim, OPERATION_TIMEOUT)
    }

    /// Some reads go to a node that the caller has chosen; none lets the client choose.
    pub(super) fn choose_aim(&mut self, client: usize, ask: &RequestBody) -> Option<Aim> {
        let is_read = matches!(ask, RequestBody::Read { .. } | RequestBody::Watch { .. });
        let is_chosen = is_read && self.client_rng.below(3) == 0;
        let known = self.client_links.router(client).endpoints();
        is_chosen.then(|| Aim::Node(self.client_rng.pick(&known).id))
    }

    /// Consistency of an operation, and the index that a stale read must have seen.
    fn choose_consistency(&mut self, client: usize, action: &Action) -> (Consistency, Index) {
        match action {
            Action::StaleRead => {
                let knows = self.client_rng.coin();
                (Consistency::Stale, if knows { self.clients.list[client].seen } else { Index(0) })
            }
            _ if self.client_rng.below(100) < self.plan.workload.lease_percent => (Consistency::Lease, Index(0)),
            _ => (Consistency::Linearizable, Index(0)),
        }
    }

    /// Notes under which numbers of its session a client sends its writes.
    pub(super) fn note_tags(&mut self, client: usize, requests: &[Request]) {
        if client > self.clients.probe() {
            return;
        }
        for request in requests {
            let RequestBody::Write(bytes) = &request.ask else { continue };
            let write = decode_write(bytes).expect("a client sends writes that can be decoded");
            let token = self.client_links.router(client).token_of(request.id).expect("its caller waits");
            if let Some(tag) = write.session
                && let Some(done) = self.clients.history.get_mut(token as usize)
                && !done.tags.contains(&(tag.session, tag.serial))
            {
                done.tags.push((tag.session, tag.serial));
            }
        }
    }

    /// Notes the outcome of a call. Only a write can be unknown, and only if it may have taken effect.
    pub(super) fn operation_ends(&mut self, client: usize, completion: Completion) -> Checked {
        let operation = usize::try_from(completion.token).expect("it is a place in the history");
        let is_write = self.clients.history[operation].action.is_write();
        match completion.result.map(|reply| reply.answer) {
            Ok(Answer::Written { revision, outcome, .. }) if is_write => {
                self.clients.acknowledged += 1;
                self.finish(client, operation, ClientAnswer::Written(outcome), revision)?;
            }
            Ok(Answer::Value { item, at }) if !is_write => {
                self.clients.reads += 1;
                self.finish(client, operation, ClientAnswer::Value(item.map(|item| item.value)), at)?;
            }
            Err(ClientError::Unknown(_)) if is_write => {
                self.clients.unknown += 1;
                self.end(client, operation, Ending::Unknown);
            }
            Err(ClientError::Unavailable(_) | ClientError::SessionExpired | ClientError::Denied(_)) => {
                self.end(client, operation, Ending::NoEffect);
            }
            other => {
                let action = &self.clients.history[operation].action;
                let what = format!("client {client} gets {other:?} for {action:?}");
                return Err(Violation { rule: "R112 one answer", what });
            }
        }
        self.plan_next(client);
        Ok(())
    }

    /// I12, as clients see it: an operation sees everything that had finished before it began.
    fn finish(&mut self, client: usize, operation: usize, heard: ClientAnswer, at: Index) -> Checked {
        let done = &self.clients.history[operation];
        let asked_for = self.clients.list[client].open.get(&operation).copied().unwrap_or_default();
        let (is_fresh, floor) = match done.action {
            Action::Write(_) => (at > done.floor, done.floor),
            Action::Read => (at >= done.floor, done.floor),
            Action::StaleRead => (at >= asked_for, asked_for),
        };
        if !is_fresh {
            let what = format!(
                "an operation on {} is answered as of {at}, but {floor} had been seen before it began",
                String::from_utf8_lossy(&done.key)
            );
            return Err(Violation { rule: "I12 linearizable reads", what });
        }
        self.clients.floor = self.clients.floor.max(at);
        let seen = &mut self.clients.list[client].seen;
        *seen = at.max(*seen);
        let finished = self.now;
        self.end(client, operation, Ending::ClientAnswer { finished, heard, at });
        Ok(())
    }

    fn end(&mut self, client: usize, operation: usize, ending: Ending) {
        self.clients.history[operation].ending = ending;
        self.clients.list[client].open.remove(&operation);
    }
}

fn encoded(key: &[u8], operation: &Operation) -> Bytes {
    let mut out = BytesMut::new();
    encode_command(&Command { key: key.to_vec(), operation: operation.clone() }, &mut out);
    out.freeze()
}
