//! The connections of the native protocol. This counts and times their requests, adds the author to an admitted write,
//! and removes from answers what a limited identity may not know.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::{Bytes, BytesMut};
use raftctl_diagnostic::Code;
use raftctl_kv::api::{AdministrationAnswer, Answer, ClientId, Refused, Request, RequestBody, Response};
use raftctl_kv::codec::client::STATUS_REQUEST_BIT;
use raftctl_kv::codec::entry::{WriteKind, append_user, has_author, prefixes_of};
use raftctl_kv::state_machine::{Access, KeyRange, Need, Prefixes, StateMachine, Verdict};
use raftctl_kv::watchers::places::{WATCHES_MAX, has_place};
use raftctl_observe::client_meter::Durations;
use raftctl_raft::{Extension, Time};
use raftctl_replica::shares::content_bytes;
use raftctl_transport::identity::Declarations;

use crate::access_control::closing;
use crate::principal::Principal;

/// Size of the buffer that many small writes share while they get their author.
const BUFFER_BYTES: usize = 64 << 10;

/// Room for the longest author with its protobuf key and length.
const AUTHOR_BYTES_MAX: usize = 48;

#[derive(Default)]
pub struct NativeClients {
    connections: BTreeMap<ClientId, Connection>,
    buffer: BytesMut,
    /// Number of watches of all connections.
    watches: usize,
    pub durations: Durations,
}

struct Connection {
    principal: Principal,
    /// A node passes on the writes of its etcd clients, which it has already checked, named and counted.
    is_node: bool,
    /// Whether its prefixes have changed since it connected, so that an open watch may reach beyond them.
    has_other_prefixes: bool,
    /// Whether it has got a status with `STATUS_REQUEST_BIT`. Other clients expect only answers to their requests.
    follows_members: bool,
    /// The ids and start times of open requests. The transport bounds their number. Most are answered in order.
    reads: VecDeque<(u64, Time)>,
    writes: VecDeque<(u64, Time)>,
    /// The ids of open watches.
    watches: BTreeSet<u64>,
}

impl NativeClients {
    pub fn add(&mut self, client: ClientId, principal: Principal, is_node: bool) {
        let (reads, writes, watches) = Default::default();
        self.connections.insert(
            client,
            Connection {
                principal,
                is_node,
                has_other_prefixes: false,
                follows_members: false,
                reads,
                writes,
                watches,
            },
        );
    }

    pub fn principal(&self, client: ClientId) -> Option<&Principal> {
        self.connections.get(&client).map(|connection| &connection.principal)
    }

    pub fn is_node(&self, client: ClientId) -> bool {
        self.connections.get(&client).is_some_and(|connection| connection.is_node)
    }

    pub fn following_members(&self) -> impl Iterator<Item = ClientId> {
        self.connections.iter().filter(|(_, connection)| connection.follows_members).map(|(client, _)| *client)
    }

    /// Gives an open connection the name and the prefixes that its certificate has now.
    pub fn replace(&mut self, client: ClientId, principal: Principal) {
        if let Some(connection) = self.connections.get_mut(&client) {
            connection.has_other_prefixes |= connection.principal.prefixes() != principal.prefixes();
            connection.principal.load.change_watches(connection.watches.len(), 0);
            principal.load.change_watches(0, connection.watches.len());
            connection.principal = principal.continuing(&connection.principal);
        }
    }

    pub fn remove(&mut self, client: ClientId) {
        if let Some(connection) = self.connections.remove(&client) {
            connection.principal.load.change_watches(connection.watches.len(), 0);
            self.watches -= connection.watches.len();
        }
    }

    pub fn prefixes(&self, client: ClientId) -> Option<Prefixes> {
        self.connections.get(&client)?.principal.prefixes()
    }

    /// Counts new requests. Removes the watches for which there is no place, and returns their refusals.
    pub fn receive(&mut self, now: Time, client: ClientId, requests: &mut Vec<Request>) -> Vec<Response> {
        let mut refusals = Vec::new();
        let Some(connection) = self.connections.get_mut(&client) else {
            // The connection has ended, so there is no client to answer.
            requests.clear();
            return refusals;
        };
        if !connection.is_node {
            connection.count(now, requests);
        }
        requests.retain(|request| {
            let Err(because) = connection.place_watch(request, &mut self.watches) else { return true };
            refusals.push(Response { id: request.id, answer: Answer::Refused(because) });
            false
        });
        refusals
    }

    /// Prepares a request for its handler, if `judge` admits it.
    ///
    /// # Errors
    /// That of `judge`, or a write cannot get its author.
    pub fn admit(
        &mut self,
        client: ClientId,
        ask: &mut RequestBody,
        has_authors: bool,
        judge: impl FnOnce(&Principal, &RequestBody) -> Result<Verdict, Refused>,
    ) -> Result<(), Refused> {
        let connection = self.connections.get(&client).ok_or_else(closing)?;
        let verdict = judge(&connection.principal, ask)?;
        let (RequestBody::Write(command) | RequestBody::Traced(command)) = ask else { return Ok(()) };
        let length = command.len();
        connection.name_author(command, verdict, has_authors, &mut self.buffer)?;
        if !connection.is_node {
            connection.principal.load.count_writes(1, length);
        }
        Ok(())
    }

    /// Lets the replicas judge an admitted write by the etcd user of its client.
    pub fn name_user(&self, client: ClientId, ask: &mut RequestBody) {
        if let RequestBody::Write(command) | RequestBody::Traced(command) = ask
            && let Some(user) = self.principal(client).and_then(Principal::user)
        {
            let mut named = BytesMut::from(&command[..]);
            append_user(user, &mut named);
            *command = named.freeze();
        }
    }

    /// Refuses an answer with keys that the client may no longer read. Its request may have waited since before the
    /// rights changed, or before this node learnt of that.
    pub fn withhold(&self, client: ClientId, answer: &mut Answer, state: &StateMachine) {
        if !matches!(answer, Answer::Value { .. } | Answer::Items { .. } | Answer::Changes { .. } | Answer::Story(_)) {
            return;
        }
        let Some(Connection { principal, has_other_prefixes, .. }) = self.connections.get(&client) else { return };
        let need = |key: &[u8]| Need::Keys(Access::Read, KeyRange::one(key));
        let needs = || match &*answer {
            Answer::Value { item, .. } => item.iter().map(|item| need(&item.key)).collect(),
            Answer::Items { items, .. } => items.iter().map(|item| need(&item.key)).collect(),
            Answer::Changes { changes, .. } => changes.iter().map(|change| need(&change.key)).collect(),
            _ => vec![Need::to_read_all()],
        };
        let is_denied = |user| needs().iter().any(|need| !state.user_allows(user, need));
        if *has_other_prefixes && principal.permit(needs, None).is_err()
            || principal.limiting_user(state).is_some_and(is_denied)
        {
            // The usual reason would name a key that the client may not know.
            let because = format!("{} may no longer read all of these keys", principal.name);
            *answer = Answer::Refused(Refused::Denied { because: because.into() });
        }
    }

    /// Removes from an answer what a limited identity may not know. It gets the configuration only for the members, the
    /// CAs and its own declaration, and not for the invitations, other clients, or the history of the settings.
    pub fn redact(&self, client: ClientId, answer: &mut Answer) {
        let limited = || self.connections.get(&client).filter(|connection| connection.principal.is_limited());
        if let Answer::Status(status) = answer
            && let Some(connection) = limited()
        {
            // These steps have the names and prefixes of other clients.
            let codes = [Code::KnownClientExpiring, Code::ClientCaExpiring];
            for problem in status.problems.iter_mut().filter(|problem| codes.contains(&problem.code)) {
                problem.fix = "ask an admin, whose status shows the steps".into();
            }
            let anonymous = [
                (Code::QuotaFull, "the quota of a client is full"),
                (Code::InjectedFault, "another client has a fault on purpose"),
                (Code::KnownClientExpiring, "the certificate of another client has expired, or expires soon"),
            ];
            for problem in
                status.problems.iter_mut().filter(|problem| problem.client.as_ref() != Some(&connection.principal.name))
            {
                if let Some((_, message)) = anonymous.iter().find(|(code, _)| *code == problem.code) {
                    (problem.message, problem.client) = ((*message).to_owned(), None);
                }
            }
        }
        if let Answer::Administered(AdministrationAnswer::Config { config, .. }) = answer
            && let Some(connection) = limited()
        {
            config.trust.invitations.clear();
            config.trust.revoked.clear();
            config.settings_history.clear();
            let own = Declarations::of(config).only_for(&connection.principal.name);
            config.set_extension(Extension::Declarations, &own.text());
        }
    }

    pub fn note_answered(&mut self, now: Time, client: ClientId, response: &Response) {
        let Some(connection) = self.connections.get_mut(&client) else { return };
        if connection.watches.remove(&response.id) {
            connection.principal.load.change_watches(1, 0);
            self.watches -= 1;
        }
        if !connection.is_node {
            connection.count_answer(&response.answer);
            connection.follows_members |=
                response.id & STATUS_REQUEST_BIT != 0 && matches!(response.answer, Answer::Status(_));
        }
        let Connection { reads, writes, .. } = connection;
        let take = |open: &mut VecDeque<(u64, Time)>| match open.front() {
            Some((first, _)) if *first == response.id => open.pop_front(),
            _ => open.remove(open.iter().rposition(|(id, _)| *id == response.id)?),
        };
        let (is_write, request) = match &response.answer {
            Answer::Written { .. } | Answer::Traced { .. } => (true, take(writes)),
            Answer::Value { .. } | Answer::Items { .. } | Answer::Found { .. } => (false, take(reads)),
            Answer::Refused(_) => match take(writes) {
                None => (false, take(reads)),
                write => (true, write),
            },
            _ => return,
        };
        // These quick answers would make an overloaded node look faster.
        let is_retried = matches!(response.answer, Answer::Refused(Refused::NotLeader { .. } | Refused::Busy));
        if let Some((_, began)) = request.filter(|_| !is_retried) {
            self.durations.note(is_write, now.since(began));
        }
    }
}

impl Connection {
    /// Counts only requests about data, so that monitoring does not appear as load.
    fn count(&mut self, now: Time, requests: &[Request]) {
        let mut count = 0;
        for Request { id, ask } in requests {
            match ask {
                RequestBody::Write(command) | RequestBody::Traced(command) => {
                    if matches!(WriteKind::of(command), WriteKind::Grant | WriteKind::Renewal) {
                        self.principal.load.count_lease_requests(1);
                    }
                    self.writes.push_back((*id, now));
                }
                RequestBody::Read { .. } | RequestBody::Query(_) => self.reads.push_back((*id, now)),
                RequestBody::Watch { .. } | RequestBody::SnapshotPart { .. } | RequestBody::ReadFile(_) => {}
                _ => continue,
            }
            count += 1;
        }
        self.principal.load.count_requests(count);
    }

    fn count_answer(&self, answer: &Answer) {
        let load = &self.principal.load;
        match answer {
            Answer::Refused(Refused::Denied { because }) => load.count_refusal(Some(because.text.as_str())),
            Answer::Refused(Refused::Busy) => load.count_refusal(None),
            Answer::SnapshotPart(part) => load.count_sent(part.len()),
            // Reports about clients have this form too, and monitoring does not appear as load.
            Answer::Found { result, .. } if !self.reads.is_empty() => load.count_sent(result.len()),
            Answer::Found { .. } | Answer::Story(_) => {}
            answer => load.count_sent(content_bytes(answer)),
        }
    }

    /// If the request is a watch, gives it a place among `all` those of the node.
    fn place_watch(&mut self, request: &Request, all: &mut usize) -> Result<(), Refused> {
        if !matches!(request.ask, RequestBody::Watch { .. }) {
            return Ok(());
        }
        if !has_place(self.principal.load.watches(), *all, WATCHES_MAX) {
            return Err(Refused::Busy);
        }
        if self.watches.insert(request.id) {
            self.principal.load.change_watches(0, 1);
            *all += 1;
        }
        Ok(())
    }

    fn name_author(
        &self,
        command: &mut Bytes,
        verdict: Verdict,
        has_authors: bool,
        buffer: &mut BytesMut,
    ) -> Result<(), Refused> {
        match has_author(command).map_err(|error| Refused::Invalid { because: error.to_string().into() })? {
            true if !self.is_node => {
                return Err(Refused::Invalid { because: "only a node names the author of a write".into() });
            }
            // The other node may have a configuration that this one has replaced. No replica would check the prefixes.
            true if has_authors || prefixes_of(command).is_none() => {}
            false if has_authors => *command = self.with_author(command, verdict, buffer),
            false if verdict == Verdict::Allowed => {}
            _ => {
                let because = "a limited identity cannot use leases until the upgrade is finished".to_owned();
                return Err(Refused::Unavailable { because: because.into() });
            }
        }
        Ok(())
    }

    fn with_author(&self, command: &[u8], verdict: Verdict, buffer: &mut BytesMut) -> Bytes {
        let needed = command.len() + AUTHOR_BYTES_MAX;
        if buffer.capacity() < needed {
            buffer.reserve(needed.max(BUFFER_BYTES));
        }
        buffer.extend_from_slice(command);
        self.principal.append_to(buffer, verdict);
        buffer.split().freeze()
    }
}

#[cfg(test)]
mod tests {
    use raftctl_client::{encode, encode_request};
    use raftctl_kv::api::{Administration, CutLinks, FilePart, KeyChange, MemberChange, SettingsChange};
    use raftctl_kv::codec::entry::{append_author, author_of};
    use raftctl_kv::state_machine::{Command, LeaseId, Operation, StoreRequest, Update, UserChange};
    use raftctl_observe::client_meter::ClientMeter;
    use raftctl_raft::{Index, NodeId, Settings};

    use super::*;

    fn by_prefixes(principal: &Principal, ask: &RequestBody) -> Result<Verdict, Refused> {
        principal.permit(|| ask.policy().scope.needs(), None)
    }

    fn prepared(mut ask: RequestBody, prefix: Option<&str>, has_authors: bool) -> Result<Bytes, &'static str> {
        let prefixes = prefix.map(|prefix| Prefixes::new([prefix]).unwrap());
        let principal = Principal::new(Default::default(), "shop".to_owned(), prefixes);
        let mut clients = NativeClients::default();
        clients.add(ClientId(1), principal, false);
        clients.admit(ClientId(1), &mut ask, has_authors, by_prefixes).map_err(|refused| refused.code())?;
        Ok(if let RequestBody::Write(command) = ask { command } else { Bytes::new() })
    }

    fn write(command: impl Into<Bytes>) -> RequestBody {
        RequestBody::Write(command.into())
    }

    fn deletion() -> Bytes {
        encode(&Update::Command(Command { key: b"billing/rate".into(), operation: Operation::Delete }))
    }

    #[test]
    fn a_client_can_neither_choose_nor_hide_its_author() {
        assert_eq!(author_of(&prepared(write(deletion()), None, true).unwrap()), Some("shop"));
        let mut forged = BytesMut::from(deletion());
        append_author("billing", &mut forged);
        assert_eq!(prepared(write(forged), None, true), Err("E0506"));
        // The value of this command would end exactly after the appended author.
        let unfinished = [&deletion()[..], &[0x1a, 7]].concat();
        assert_eq!(prepared(write(unfinished), None, true), Err("E0506"));
    }

    #[test]
    fn a_denied_write_is_not_counted_as_written_and_a_retried_one_is_not_timed() {
        let (meter, mut clients) = (ClientMeter::default(), NativeClients::default());
        let (client, now, prefixes) = (ClientId(1), Time::default(), Prefixes::new(["shop/"]).ok());
        clients.add(client, Principal::new(meter.counter("shop"), "shop".to_owned(), prefixes), false);
        clients.receive(now, client, &mut vec![Request { id: 1, ask: write(deletion()) }]);
        clients.admit(client, &mut write(deletion()), true, by_prefixes).unwrap_err();
        assert_eq!((meter.loads()[0].requests, meter.loads()[0].writes), (1, 0));
        clients.note_answered(now, client, &Response { id: 1, answer: Answer::Refused(Refused::Busy) });
        assert_eq!(meter.render("", &clients.durations, &[]), meter.render("", &Durations::default(), &[]));
    }

    #[test]
    fn identities_that_leak_watches_leave_places_for_the_next_and_return_theirs() {
        let meter = ClientMeter::default();
        let mut clients = NativeClients::default();
        let leak = |clients: &mut NativeClients, client, name: &str| {
            clients.add(ClientId(client), Principal::new(meter.counter(name), name.to_owned(), None), false);
            let keys = raftctl_kv::api::Keys::One(Vec::new());
            let watch = RequestBody::Watch { keys, after: Index(0), previous: false, wait: Default::default() };
            let mut requests = (0..33_000).map(|id| Request { id, ask: watch.clone() }).collect();
            clients.receive(Time::default(), ClientId(client), &mut requests);
            requests.len()
        };
        let placed = [(1, "a"), (2, "a"), (3, "b"), (4, "c")].map(|(client, name)| leak(&mut clients, client, name));
        assert_eq!(placed, [32_768, 0, 8_192, 4_096]);
        (1..=4).for_each(|client| clients.remove(ClientId(client)));
        assert_eq!(leak(&mut clients, 5, "a"), 32_768);
        assert_eq!(meter.counter("b").watches(), 0);
    }

    #[test]
    fn nothing_is_appended_before_all_members_understand_it() {
        assert_eq!(prepared(write(deletion()), Some("billing/"), false), Ok(deletion()));
        let revocation = || write(encode_request(&StoreRequest::RevokeLease { id: LeaseId(7) }));
        assert_eq!(prepared(revocation(), Some("shop/"), false), Err("E0502"));
        assert!(prefixes_of(&prepared(revocation(), Some("shop/"), true).unwrap()).is_some());
    }

    #[test]
    fn a_limited_identity_is_denied_all_that_concerns_the_whole_cluster() {
        let administration = [
            Administration::Change(MemberChange::Remove(NodeId(1))),
            Administration::AuthorityKey,
            Administration::Renew,
            Administration::Sign(Vec::new()),
            Administration::Succeed,
        ];
        let bodies = [
            RequestBody::Traced(deletion()),
            RequestBody::Metrics,
            RequestBody::Snapshot { at_least: Index(0) },
            RequestBody::Transfer { to: None },
            RequestBody::Cut { links: CutLinks::default(), lasts: None },
            RequestBody::Heal { peers: Vec::new() },
        ];
        let others = [
            write(encode_request(&StoreRequest::Compact { revision: 1 })),
            write(encode_request(&StoreRequest::Call { call: b"{}".into() })),
            write(encode_request(&StoreRequest::ChangeUsers(UserChange::TurnOff))),
            RequestBody::Query(Bytes::new()),
            RequestBody::ChangeSettings(Box::new(SettingsChange { settings: Settings::default(), only_if: None })),
            RequestBody::SetWitness(String::new()),
            RequestBody::ProbeWitness { address: String::new(), marker: 0 },
            RequestBody::Story(Default::default()),
            RequestBody::InjectFaults(Box::default()),
            RequestBody::ReadFile(FilePart::default()),
            RequestBody::ListClients,
            RequestBody::ShareClients(Bytes::new()),
            RequestBody::Declare(Bytes::new()),
            RequestBody::Keep(Bytes::new()),
        ];
        let plain = administration.map(RequestBody::Administer).into_iter().chain(bodies);
        for ask in plain.chain(others) {
            assert_eq!(prepared(ask.clone(), Some("shop/"), true), Err("E0304"), "{ask:?}");
        }
    }

    #[test]
    fn a_watch_that_was_open_before_its_client_was_narrowed_delivers_no_other_keys() {
        let principal = |prefixes| Principal::new(Default::default(), "shop".to_owned(), prefixes);
        let mut clients = NativeClients::default();
        clients.add(ClientId(1), principal(None), false);
        clients.replace(ClientId(1), principal(Prefixes::new(["shop/"]).ok()));
        let is_delivered = |key: &str| {
            let change = KeyChange { revision: Index(1), key: key.into(), current: None, previous: None };
            let answer = Answer::Changes { changes: vec![change], up_to: Index(1) };
            let mut response = Response { id: 1, answer };
            clients.withhold(ClientId(1), &mut response.answer, &StateMachine::new(100, Default::default()));
            matches!(response.answer, Answer::Changes { .. })
        };
        assert_eq!(["shop/open", "billing/rate"].map(is_delivered), [true, false]);
    }

    #[test]
    fn a_limited_identity_does_not_see_the_names_and_prefixes_of_other_clients() {
        use raftctl_kv::api::NodeStatus;
        use raftctl_kv::api::problems::{Problem, Severity};
        for (prefixes, is_shown) in [(None, true), (Prefixes::new(["shop/"]).ok(), false)] {
            let (meter, mut clients) = (ClientMeter::default(), NativeClients::default());
            clients.add(ClientId(1), Principal::new(meter.counter("shop"), "shop".to_owned(), prefixes), false);
            let mut facts = NodeStatus::default();
            for (code, client, message, fix) in [
                (
                    Code::KnownClientExpiring,
                    Some("shop"),
                    "the certificate of client shop expires",
                    "--prefix=billing/",
                ),
                (Code::KnownClientExpiring, Some("billing"), "the certificate of client billing expires", ""),
                (Code::QuotaFull, None, "the quotas of billing, shop are full", ""),
            ] {
                facts.problems.push(Problem {
                    client: client.map(str::to_owned),
                    ..Problem::new(code, Severity::Warning, None, message, fix)
                });
            }
            let mut answer = Answer::Status(Box::new(facts));
            clients.redact(ClientId(1), &mut answer);
            let Answer::Status(status) = answer else { unreachable!() };
            let problems = status.problems;
            assert!(problems[0].message.contains("shop"));
            assert!(problems.iter().all(|problem| format!("{problem:?}").contains("billing") == is_shown));
        }
    }
}
