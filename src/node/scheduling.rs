//! The way of native requests through the scheduler for fair shares, and then through admission to their handlers.

use std::collections::BTreeMap;

use raftctl_kv::api::{Answer, ClientId, Query, Refused, Request, RequestBody, Response};
use raftctl_kv::codec::client::policy::Scope;
use raftctl_kv::codec::entry::{WriteKind, author_of};
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_AUTHORS, Verdict};
use raftctl_raft::Time;
use raftctl_replica::Replica;
use raftctl_replica::serving::{admit_user, must_await_users};
use raftctl_replica::shares::{ConnectionQueues, Limited, cost_bytes};
use raftctl_transport::ClientFlow;

use crate::condition::SharedCondition;
use crate::event_loop::EventLoop;
use crate::principal::beyond_user;

#[derive(Default)]
pub struct Scheduling {
    pub queues: ConnectionQueues,
    /// The connections from which the node does not read, because their queues are full.
    full: BTreeMap<ClientId, ClientFlow>,
}

impl Scheduling {
    pub fn note_answered(&mut self, now: Time, client: ClientId, response: &Response) {
        self.queues.note_answered(now, client, response.id, || match &response.answer {
            Answer::Refused(_) | Answer::Story(_) => None,
            Answer::Found { result, .. } => Some(result.len()),
            answer => Some(cost_bytes(answer)),
        });
    }
}

impl EventLoop {
    pub(crate) fn take_requests(&mut self, now: Time, wall: u64, client: ClientId, mut requests: Vec<Request>) {
        for refusal in self.native_clients.receive(now, client, &mut requests) {
            self.answer(client, refusal);
        }
        let Some(principal) = self.native_clients.principal(client) else { return };
        let identity = principal.identity();
        let is_node = self.native_clients.is_node(client);
        // A node passes on the writes of its etcd clients. Its own reads are no reason to hold a client back.
        let name = if is_node {
            requests.iter().find_map(command_of).and_then(author_of)
        } else {
            requests.iter().any(|request| request.ask.policy().scope.has_keys()).then_some(principal.name.as_str())
        };
        let gate = &self.services.principals.gate;
        if requests.iter().any(is_renewal) {
            gate.note_renewal();
        }
        let limited = gate.note_present(name);
        self.scheduling.queues.set_limited(limited);
        self.replica.set_contended(limited == Limited::Everything);
        for request in requests {
            // The writes of a node come from many clients, so its renewals need not keep their place.
            let free = if is_node && is_renewal(&request) {
                Some(request)
            } else {
                self.scheduling.queues.offer(identity, client, request)
            };
            if let Some(request) = free {
                self.admit_and_take(now, wall, client, request);
            }
        }
        self.begin_requests(now, wall);
        if self.scheduling.queues.is_full(client)
            && let Some(flow) = self.transport.client_flow(client)
        {
            flow.set_queue_full(true);
            self.scheduling.full.insert(client, flow);
        }
    }

    /// Begins the requests for which answers have made room.
    pub(crate) fn release_requests(&mut self, now: Time, wall: u64) {
        self.begin_requests(now, wall);
        let Scheduling { queues, full } = &mut self.scheduling;
        full.extract_if(.., |client, _| !queues.is_full(*client)).for_each(|(_, flow)| flow.set_queue_full(false));
    }

    fn begin_requests(&mut self, now: Time, wall: u64) {
        while let Some((client, request)) = self.scheduling.queues.pop(now) {
            self.admit_and_take(now, wall, client, request);
        }
    }

    /// This comes after the wait for a fair share, because the client may have lost rights meanwhile.
    fn admit(&mut self, client: ClientId, ask: &mut RequestBody) -> Result<(), Refused> {
        let (core, access) = (self.replica.core(), &self.membership.access);
        let has_authors = core.config().entry_version >= ENTRY_VERSION_OF_AUTHORS;
        let mut by_user = Verdict::Allowed;
        self.native_clients.admit(client, ask, has_authors, |principal, ask| {
            let policy = ask.policy();
            self.counts.requests.add(policy.kind, 1);
            let verdict = access.judge(client, principal, policy, core)?;
            if let Some(user) = principal.user() {
                by_user = judge_user(user, policy.scope, &self.replica, &self.services.turn.condition)?;
            }
            Ok(verdict)
        })?;
        if by_user != Verdict::Allowed {
            self.native_clients.name_user(client, ask);
        }
        self.old_volume_refusal()
            .or_else(|| self.replacement_refusal())
            .filter(|_| ask.policy().scope.has_keys())
            .map_or(Ok(()), Err)
    }

    fn admit_and_take(&mut self, now: Time, wall: u64, client: ClientId, request: Request) {
        let Request { id, mut ask } = request;
        if let Err(because) = self.admit(client, &mut ask) {
            return self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
        self.watch_write(client, id, &ask);
        match ask {
            // Its answer would be refused, so it gets no read round.
            RequestBody::Read { query: Query::Scan { .. }, .. }
                if self.transport.client_flow(client).is_some_and(|flow| flow.is_behind()) =>
            {
                self.answer(client, Response { id, answer: Answer::Refused(Refused::Busy) });
            }
            RequestBody::Query(query) => self.take_query(client, id, &query),
            RequestBody::ChangeSettings(change) => self.take_settings_change(now, client, id, *change),
            RequestBody::SetWitness(address) => self.take_witness_request(now, client, id, &address),
            RequestBody::ProbeWitness { address, marker } => self.take_witness_probe(client, id, &address, marker),
            RequestBody::CheckWitness => {
                self.witness.check_soon(now);
                self.take_request(now, wall, client, Request { id, ask: RequestBody::Status });
            }
            RequestBody::Story(request) => self.take_story_request(now, client, id, request),
            RequestBody::InjectFaults(request) => self.take_fault_request(now, client, id, *request),
            RequestBody::ReadClientFaults => self.take_client_fault_request(client, id),
            RequestBody::ReadFile(part) => self.take_file_request(client, id, part),
            RequestBody::ListClients => self.list_clients(client, id),
            RequestBody::ShareClients(list) => self.take_shared_clients(client, id, &list),
            RequestBody::Declare(change) => self.take_declaration_change(client, id, &change),
            RequestBody::Keep(request) => self.take_keep_request(client, id, &request),
            ask => self.take_request(now, wall, client, Request { id, ask }),
        }
    }
}

/// Gives `admit_user` the state of this node, and words its denial.
fn judge_user(
    user: &str,
    scope: Scope<'_>,
    replica: &Replica,
    condition: &SharedCondition,
) -> Result<Verdict, Refused> {
    let is_write = matches!(scope, Scope::Command(_));
    if must_await_users(scope, replica) {
        return Err(Refused::Busy);
    }
    admit_user(scope, user, replica.machine()).map_err(|need| {
        let because = beyond_user(user, &need);
        let is_current = match replica.is_leader() {
            true => replica.has_applied_present_term(),
            false => !is_write && condition.has_current_rights(),
        };
        // Another node may already have the permission that this one lacks.
        if is_current {
            Refused::Denied { because: because.into() }
        } else {
            Refused::Unavailable { because: because.into() }
        }
    })
}

pub(crate) fn command_of(request: &Request) -> Option<&[u8]> {
    match &request.ask {
        RequestBody::Write(command) | RequestBody::Traced(command) => Some(command),
        _ => None,
    }
}

fn is_renewal(request: &Request) -> bool {
    command_of(request).is_some_and(|command| WriteKind::of(command) == WriteKind::Renewal)
}
