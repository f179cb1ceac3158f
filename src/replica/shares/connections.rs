//! Passes the requests of native connections through the scheduler. Nodes and the simulator use it alike.

use std::collections::BTreeMap;

use raftctl_kv::api::{ClientId, Consistency, Query, Request, RequestBody};
use raftctl_kv::codec::client::decode_query;
use raftctl_kv::codec::entry::WriteKind;
use raftctl_kv::state_machine::StoreQuery;
use raftctl_raft::Time;

use super::{IdentityId, Kind, Limited, Scheduler, Ticket, WindowLimits, Work};

/// Size of a connection's waiting requests from which the node stops reading from it, in bytes.
const WAITING_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Default)]
pub struct ConnectionQueues {
    scheduler: Scheduler<(ClientId, Request)>,
    /// Only connections with waiting requests.
    backlogs: BTreeMap<ClientId, Backlog>,
    open: BTreeMap<(ClientId, u64), Ticket>,
}

#[derive(Debug)]
struct Backlog {
    /// It stays while requests wait, so that they keep their order if the client gets another name.
    identity: IdentityId,
    count: usize,
    writes: usize,
    bytes: usize,
}

impl ConnectionQueues {
    pub fn new(limits: WindowLimits) -> ConnectionQueues {
        ConnectionQueues { scheduler: Scheduler::new(limits), ..ConnectionQueues::default() }
    }

    pub fn set_limited(&mut self, limited: Limited) {
        self.scheduler.set_limited(limited);
    }

    /// Returns the request if it needs no turn. Otherwise `pop` returns it later.
    #[inline]
    pub fn offer(&mut self, identity: IdentityId, client: ClientId, request: Request) -> Option<Request> {
        let backlog = self.backlogs.get(&client);
        if self.scheduler.limited == Limited::Nothing && backlog.is_none() {
            return Some(request);
        }
        let has_waiting_writes = backlog.is_some_and(|backlog| backlog.writes > 0);
        let Some(work) = work_of(&request.ask, has_waiting_writes) else { return Some(request) };
        let backlog = self.backlogs.entry(client).or_insert(Backlog { identity, count: 0, writes: 0, bytes: 0 });
        backlog.count += 1;
        backlog.writes += usize::from(work.kind == Kind::Write);
        backlog.bytes += held_bytes(&request.ask);
        self.scheduler.push(backlog.identity, work, (client, request));
        None
    }

    /// The next request that may begin.
    pub fn pop(&mut self, now: Time) -> Option<(ClientId, Request)> {
        let (ticket, (client, request)) = self.scheduler.pop(now)?;
        let backlog = self.backlogs.get_mut(&client).expect("the request has waited");
        backlog.count -= 1;
        backlog.writes -= usize::from(ticket.work.kind == Kind::Write);
        backlog.bytes -= held_bytes(&request.ask);
        if backlog.count == 0 {
            self.backlogs.remove(&client);
        }
        // A client may use an id twice.
        if let Some(earlier) = self.open.insert((client, request.id), ticket) {
            self.scheduler.end(now, earlier, None);
        }
        Some((client, request))
    }

    /// `answer_cost` is as in `Scheduler::end`.
    #[inline]
    pub fn note_answered(&mut self, now: Time, client: ClientId, id: u64, answer_cost: impl FnOnce() -> Option<usize>) {
        if let Some(ticket) = self.open.remove(&(client, id)) {
            self.scheduler.end(now, ticket, answer_cost());
        }
    }

    /// Drops the requests of a client that has gone.
    pub fn forget(&mut self, now: Time, client: ClientId) {
        if self.backlogs.remove(&client).is_some() {
            self.scheduler.retain(|(other, _)| *other != client);
        }
        for (_, ticket) in self.open.extract_if((client, 0)..=(client, u64::MAX), |_, _| true) {
            self.scheduler.end(now, ticket, None);
        }
    }

    /// Whether `pop` is due.
    pub fn is_ready(&self) -> bool {
        !self.scheduler.ready.is_empty()
    }

    pub fn is_empty(&self) -> bool {
        self.backlogs.is_empty()
    }

    /// Whether the caller must stop reading from this client.
    pub fn is_full(&self, client: ClientId) -> bool {
        self.backlogs.get(&client).is_some_and(|backlog| backlog.bytes >= WAITING_BYTES_MAX)
    }
}

/// None for a request that never waits.
fn work_of(ask: &RequestBody, has_waiting_writes: bool) -> Option<Work> {
    match ask {
        RequestBody::Write(command) | RequestBody::Traced(command) => match WriteKind::of(command) {
            // The writes of a connection keep their order: the grant of this lease may be waiting.
            WriteKind::Renewal if !has_waiting_writes => None,
            WriteKind::Call => Some(Work::CALL),
            _ => Some(Work::write(command.len())),
        },
        RequestBody::Read { query, consistency, at_least } => {
            let work = if matches!(query, Query::Get { .. }) { Work::GET } else { Work::SCAN };
            Some(work.stale_if(*consistency == Consistency::Stale && at_least.0 == 0))
        }
        // Reads of the program have their own limit, because it may hang.
        RequestBody::Query(query) => {
            (!matches!(decode_query(query).ok()?.query, StoreQuery::Program { .. })).then_some(Work::QUERY)
        }
        _ => None,
    }
}

fn held_bytes(ask: &RequestBody) -> usize {
    match ask {
        RequestBody::Write(bytes) | RequestBody::Traced(bytes) | RequestBody::Query(bytes) => bytes.len(),
        RequestBody::Read { query: Query::Get { key }, .. } => key.len(),
        RequestBody::Read { query: Query::Scan { prefix, after, .. }, .. } => {
            prefix.len() + after.as_ref().map_or(0, Vec::len)
        }
        _ => 0,
    }
}
