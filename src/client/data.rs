//! Requests that read or write the data of a cluster: keys, leases, and the state of the user's program.
//!
//! Two languages for writes and two for reads go over the wire: the log holds entries in both, and old members know
//! only one. Callers need to know neither. They build a `DataRequest` and get a `DataReply`; this file translates.

use std::time::{Duration, Instant};

use bytes::Bytes;
use raftctl_kv::api::{Answer, Consistency, Item, Query, RequestBody, WriteTimings};
use raftctl_kv::codec::client::Question;
use raftctl_kv::codec::entry::unpack_response;
use raftctl_kv::codec::text::values::item_of;
use raftctl_kv::state_machine::leases::check_key_ttl;
use raftctl_kv::state_machine::{
    Command, Current, DeleteRange, KeyRange, LeaseId, LeaseInfo, Operation, Outcome, ProgramAnswer, Put, QueryResponse,
    RangeQuery, RangeResponse, Rejection, Step, StepResponse, StoreError, StoreQuery, StoreRequest, StoreResponse,
    StoreResult, Transaction, TransactionOutcome, TransactionRejection, Txn, TxnPart, TxnStep, Update,
};
use raftctl_raft::{Index, Term};

use crate::calls::{encode, encode_request, unexpected_response};
use crate::queries::{Found, LockHolder, query_call};
use crate::{Aim, Call, Client, ClientError, Footprint, Reply};

/// A read or a write.
#[derive(Clone, Debug, PartialEq)]
pub struct DataRequest {
    body: Body,
    /// Which state a read may see; a write ignores it.
    consistency: Consistency,
    at_least: Index,
    /// Whether the leader measures the stages of a write.
    is_traced: bool,
}

/// A request in the language in which it is sent.
#[derive(Clone, Debug, PartialEq)]
enum Body {
    /// `is_one`: the caller asked for a single write, even if it is sent as a transaction.
    Update {
        update: Update,
        is_one: bool,
    },
    Store(StoreRequest),
    Read(Query),
    Query {
        query: StoreQuery,
        kind: ReplyKind,
    },
}

/// How to read the reply to a request. Callers with many open calls keep this instead of the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplyKind(Kind);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Update {
        is_one: bool,
    },
    Store,
    Read,
    /// The value of a key at this revision.
    ValueAt(u64),
    /// A range at this revision; zero for the newest.
    Range(u64),
    LockHolder,
    Leases,
    /// One lease. The query may find a later one.
    Lease(LeaseId),
    Program,
}

/// The reply to a `DataRequest`.
#[derive(Clone, Debug, PartialEq)]
pub struct DataReply {
    /// For a write, its revision: the index of its entry. For a read, the index as of which it is true.
    pub at: Index,
    /// The term of its entry; none for a read.
    pub term: Option<Term>,
    pub result: Result<Done, NotDone>,
    /// The times of the stages of a traced write. None also if the leader was tracing too many writes.
    pub receipt: Option<Box<WriteTimings>>,
    /// Name of the node that answered.
    pub node: String,
}

/// What a request did or found.
#[derive(Clone, Debug, PartialEq)]
pub enum Done {
    /// A put, an append or a compare-and-set.
    Written,
    /// Whether there was a key to delete.
    Deleted {
        found: bool,
    },
    /// Number of deleted keys of a range.
    RangeDeleted {
        count: u64,
    },
    /// The new number.
    Incremented {
        value: i64,
    },
    /// Whether there was a key whose expiry could change.
    Leased {
        found: bool,
    },
    Transaction(Box<TransactionOutcome>),
    LeaseGranted {
        id: LeaseId,
        ttl_ms: u64,
    },
    /// The time to live of each lease, in the order of the request; zero for a lease that does not exist.
    LeasesRenewed {
        ttls_ms: Vec<u64>,
    },
    LeaseRevoked,
    /// The answer of the user's program. None if the nodes no longer keep it.
    Called {
        answer: Option<ProgramAnswer>,
    },
    Value(Option<Item>),
    /// `count`: number of keys in the range, regardless of the limit; none for a page of keys.
    Items {
        items: Vec<Item>,
        more: bool,
        count: Option<u64>,
    },
    LockHolder(Option<LockHolder>),
    Leases {
        leases: Vec<LeaseInfo>,
        more: bool,
    },
    Lease(Option<LeaseInfo>),
}

/// Why a request had no effect, or found nothing that it could return.
#[derive(Clone, Debug, PartialEq)]
pub enum NotDone {
    /// The condition of a compare-and-set did not hold; `current` is what the key has.
    ConditionFailed {
        current: Option<Current>,
    },
    Rejected {
        because: Rejection,
    },
    /// One step of a transaction was rejected, so no step took effect.
    TransactionRejected(TransactionRejection),
    Store(StoreError),
}

/// Writes.
impl DataRequest {
    /// One write of one key.
    pub fn write(command: Command) -> DataRequest {
        DataRequest::update(Update::Command(command), true)
    }

    /// A put or a compare-and-set, after which the key is deleted when `ttl_ms` have passed, unless it is written or
    /// leased again.
    pub fn write_with_ttl(command: Command, ttl_ms: u64) -> DataRequest {
        DataRequest::update(Update::Transaction(Transaction::leased(command, ttl_ms)), true)
    }

    /// Sets the expiry of a key if the key was last changed at `revision`.
    pub fn keep_alive(key: Vec<u8>, revision: u64, ttl_ms: u64) -> DataRequest {
        DataRequest::update(Update::Transaction(Transaction::kept_alive(key, revision, ttl_ms)), true)
    }

    pub fn transaction(transaction: Transaction) -> DataRequest {
        DataRequest::update(Update::Transaction(transaction), false)
    }

    /// Puts a key that is deleted when the lease ends.
    pub fn put_with_lease(key: Vec<u8>, value: Vec<u8>, lease: LeaseId) -> DataRequest {
        let mut put = Put::new(key, value);
        put.lease = Some(lease);
        DataRequest::step(TxnStep::Put(put))
    }

    /// Deletes all keys of a range at one revision.
    pub fn delete_range(keys: KeyRange) -> DataRequest {
        DataRequest::step(TxnStep::DeleteRange(DeleteRange::new(keys)))
    }

    /// Grants a lease that ends after `ttl_ms`, unless it is renewed.
    pub fn grant_lease(id: LeaseId, ttl_ms: u64) -> DataRequest {
        DataRequest::store(StoreRequest::GrantLease { id, ttl_ms })
    }

    /// Restarts the time to live of these leases.
    pub fn renew_leases(ids: Vec<LeaseId>) -> DataRequest {
        DataRequest::store(StoreRequest::RenewLeases { ids })
    }

    /// Ends a lease, and deletes its keys.
    pub fn revoke_lease(id: LeaseId) -> DataRequest {
        DataRequest::store(StoreRequest::RevokeLease { id })
    }

    /// Calls the user's program with JSON that has no line breaks.
    pub fn call_program(call: Vec<u8>) -> DataRequest {
        DataRequest::store(StoreRequest::Call { call })
    }

    /// Asks for the times of the write's stages, which come as `DataReply::receipt`.
    #[must_use]
    pub fn traced(self) -> DataRequest {
        DataRequest { is_traced: true, ..self }
    }

    fn update(update: Update, is_one: bool) -> DataRequest {
        DataRequest::of(Body::Update { update, is_one })
    }

    fn step(step: TxnStep) -> DataRequest {
        DataRequest::store(StoreRequest::Txn(Txn::new(Vec::new(), vec![step], Vec::new())))
    }

    fn store(request: StoreRequest) -> DataRequest {
        DataRequest::of(Body::Store(request))
    }
}

/// Reads. They are linearizable unless `reading` says otherwise.
impl DataRequest {
    /// The newest value of a key.
    pub fn get(key: Vec<u8>) -> DataRequest {
        DataRequest::of(Body::Read(Query::Get { key }))
    }

    /// The value that a key had at an earlier revision.
    pub fn get_at(key: Vec<u8>, revision: u64) -> DataRequest {
        let mut query = RangeQuery::new(KeyRange::one(key));
        query.revision = revision;
        DataRequest::query(StoreQuery::Range { query, skip: 0 }, Kind::ValueAt(revision))
    }

    /// Keys with a prefix in their order, after one of them. Members of every version answer this.
    pub fn page(prefix: Vec<u8>, after: Option<Vec<u8>>, limit: u32, keys_only: bool) -> DataRequest {
        DataRequest::of(Body::Read(Query::Scan { prefix, after, limit, keys_only }))
    }

    /// Keys of any range, in any order and at any revision, without the first `skip` of them.
    pub fn range(query: RangeQuery, skip: u64) -> DataRequest {
        let kind = Kind::Range(query.revision);
        DataRequest::query(StoreQuery::Range { query, skip }, kind)
    }

    /// The client that holds the lock `name`, or leads in the election of that name.
    pub fn lock_holder(name: &[u8]) -> DataRequest {
        let query = RangeQuery::lock_holder(name);
        DataRequest::query(StoreQuery::Range { query, skip: 0 }, Kind::LockHolder)
    }

    /// Leases without their keys, in the order of their ids, from this one on.
    pub fn leases(from: LeaseId) -> DataRequest {
        DataRequest::query(StoreQuery::Leases { from, limit: u64::MAX, wants_keys: false }, Kind::Leases)
    }

    /// One lease with its keys.
    pub fn lease(id: LeaseId) -> DataRequest {
        DataRequest::query(StoreQuery::Leases { from: id, limit: 1, wants_keys: true }, Kind::Lease(id))
    }

    /// Asks the user's program without changing anything. `read` is JSON without line breaks.
    pub fn read_program(read: Vec<u8>) -> DataRequest {
        DataRequest::query(StoreQuery::Program { read }, Kind::Program)
    }

    /// Sets which state the read may see.
    #[must_use]
    pub fn reading(self, consistency: Consistency, at_least: Index) -> DataRequest {
        DataRequest { consistency, at_least, ..self }
    }

    fn query(query: StoreQuery, kind: Kind) -> DataRequest {
        DataRequest::of(Body::Query { query, kind: ReplyKind(kind) })
    }
}

impl DataRequest {
    fn of(body: Body) -> DataRequest {
        DataRequest { body, consistency: Consistency::Linearizable, at_least: Index(0), is_traced: false }
    }

    /// # Errors
    /// The request exceeds a limit, or contradicts itself.
    pub fn check(&self) -> Result<(), String> {
        let check_command = |command: &Command| match command.operation {
            Operation::Lease { ttl_ms } => check_key_ttl(ttl_ms).map(drop),
            _ => Ok(()),
        };
        match &self.body {
            Body::Update { update: Update::Command(command), .. } => check_command(command),
            Body::Update { update: Update::Transaction(transaction), .. } => {
                transaction.check().map_err(|error| error.to_string())?;
                transaction.all_steps().try_for_each(|step| match step {
                    Step::Write(command) => check_command(command),
                    Step::Get { .. } => Ok(()),
                })
            }
            Body::Store(request) => request.check().map_err(|error| error.to_string()),
            Body::Read(_) | Body::Query { .. } => Ok(()),
        }
    }

    /// The call that sends the request, for callers that keep many calls open. `ReplyKind::read` reads its reply.
    pub fn to_call(&self, token: u64, deadline: Instant) -> Call {
        let (consistency, at_least) = (self.consistency, self.at_least);
        let ask = match &self.body {
            Body::Update { update, .. } => self.write_with(encode(update)),
            Body::Store(request) => self.write_with(encode_request(request)),
            Body::Read(query) => RequestBody::Read { query: query.clone(), consistency, at_least },
            Body::Query { query, .. } => {
                return query_call(token, &Question::new(query.clone(), consistency, at_least), deadline);
            }
        };
        Call { token, aim: Aim::of(&ask), ask, deadline }
    }

    /// What the request reads and writes, for `Client::submit_in_order`.
    pub fn footprint(&self) -> Footprint {
        match &self.body {
            Body::Update { update, .. } => Footprint::of_update(update),
            Body::Store(request) => Footprint::of_request(request),
            Body::Read(Query::Get { key }) => Footprint::of_key_read(key, self.consistency),
            Body::Read(Query::Scan { prefix, .. }) => Footprint::of_prefix_read(prefix, self.consistency),
            Body::Query { query, .. } => Footprint::of_query(query, self.consistency),
        }
    }

    /// Whether it only renews leases.
    pub fn is_renewal(&self) -> bool {
        matches!(self.body, Body::Store(StoreRequest::RenewLeases { .. }))
    }

    /// Whether it is a compare-and-set, a transaction with a condition, or a put that needs its lease.
    pub fn has_condition(&self) -> bool {
        let is_cas = |command: &Command| matches!(command.operation, Operation::Cas { .. });
        match &self.body {
            Body::Update { update: Update::Command(command), .. } => is_cas(command),
            Body::Update { update: Update::Transaction(transaction), .. } => {
                !transaction.conditions.is_empty()
                    || transaction.all_steps().any(|step| matches!(step, Step::Write(command) if is_cas(command)))
            }
            Body::Store(request) => request
                .parts()
                .iter()
                .any(|part| matches!(part, TxnPart::Step(TxnStep::Put(Put { lease: Some(_), .. })))),
            Body::Read(_) | Body::Query { .. } => false,
        }
    }

    fn write_with(&self, encoded: Bytes) -> RequestBody {
        if self.is_traced { RequestBody::Traced(encoded) } else { RequestBody::Write(encoded) }
    }

    pub fn reply_kind(&self) -> ReplyKind {
        match &self.body {
            Body::Update { is_one, .. } => ReplyKind(Kind::Update { is_one: *is_one }),
            Body::Store(_) => ReplyKind(Kind::Store),
            Body::Read(_) => ReplyKind(Kind::Read),
            Body::Query { kind, .. } => *kind,
        }
    }

    /// The command of `write`, whose buffers a caller may use again; none for other requests.
    pub fn into_command(self) -> Option<Command> {
        match self.body {
            Body::Update { update: Update::Command(command), .. } => Some(command),
            _ => None,
        }
    }

    /// The command of `write`; none for other requests.
    pub fn as_command(&self) -> Option<&Command> {
        match &self.body {
            Body::Update { update: Update::Command(command), .. } => Some(command),
            _ => None,
        }
    }

    /// The transaction of `transaction`; none for other requests.
    pub fn as_transaction(&self) -> Option<&Transaction> {
        match &self.body {
            Body::Update { update: Update::Transaction(transaction), is_one: false } => Some(transaction),
            _ => None,
        }
    }
}

impl ReplyKind {
    pub fn is_write(self) -> bool {
        matches!(self.0, Kind::Update { .. } | Kind::Store)
    }

    /// Reads the reply to a call.
    ///
    /// # Errors
    /// The reply belongs to another kind of request, or is of a later version.
    pub fn read(self, reply: Reply) -> Result<DataReply, ClientError> {
        let Reply { answer, node } = reply;
        let (at, term, outcome, receipt) = match answer {
            Answer::Written { revision, term, outcome } if self.is_write() => (revision, term, outcome, None),
            Answer::Traced { revision, term, outcome, receipt } if self.is_write() => {
                (revision, term, outcome, Some(receipt))
            }
            answer => return self.read_found(Reply { answer, node }),
        };
        let result = match self.0 {
            Kind::Update { is_one: true } => done_by_update(outcome.of_one_write()),
            Kind::Update { is_one: false } => done_by_update(outcome),
            _ => done_by_store(unpack_response(outcome).map_err(|_| unexpected_response("a write"))?)?,
        };
        Ok(DataReply { at, term: Some(term), result, receipt, node })
    }

    fn read_found(self, reply: Reply) -> Result<DataReply, ClientError> {
        let (at, result, node) = match (self.0, reply) {
            (Kind::Update { .. } | Kind::Store, _) => return Err(unexpected_response("a write")),
            (Kind::Read, Reply { answer: Answer::Value { item, at }, node }) => (at, Ok(Done::Value(item)), node),
            (Kind::Read, Reply { answer: Answer::Items { items, more, at }, node }) => {
                (at, Ok(Done::Items { items, more, count: None }), node)
            }
            (Kind::Read, _) => return Err(unexpected_response("a read")),
            (kind, reply) => {
                let Found { at, result, node, .. } = Found::of(reply)?;
                let at =
                    if let Kind::ValueAt(revision) | Kind::Range(revision @ 1..) = kind { Index(revision) } else { at };
                let result = match result {
                    Ok(response) => Ok(found(kind, response).ok_or_else(|| unexpected_response("a query"))?),
                    Err(error) => Err(NotDone::Store(error)),
                };
                (at, result, node)
            }
        };
        Ok(DataReply { at, term: None, result, receipt: None, node })
    }
}

fn done_by_update(outcome: Outcome) -> Result<Done, NotDone> {
    match outcome {
        Outcome::Written => Ok(Done::Written),
        Outcome::Deleted { found } => Ok(Done::Deleted { found }),
        Outcome::Incremented { value } => Ok(Done::Incremented { value }),
        Outcome::Leased { found } => Ok(Done::Leased { found }),
        Outcome::Transaction(transaction) => Ok(Done::Transaction(transaction)),
        Outcome::ConditionFailed { current } => Err(NotDone::ConditionFailed { current }),
        Outcome::Rejected { because } => Err(NotDone::Rejected { because }),
        Outcome::TransactionRejected(rejection) => Err(NotDone::TransactionRejected(rejection)),
    }
}

fn done_by_store(result: StoreResult) -> Result<Result<Done, NotDone>, ClientError> {
    Ok(Ok(match result {
        Err(error) => return Ok(Err(NotDone::Store(error))),
        Ok(StoreResponse::Txn(txn)) => match txn.steps.first() {
            Some(StepResponse::DeleteRange { deleted, .. }) => Done::RangeDeleted { count: *deleted },
            _ => Done::Written,
        },
        Ok(StoreResponse::LeaseGranted { id, ttl_ms }) => Done::LeaseGranted { id, ttl_ms },
        Ok(StoreResponse::LeasesRenewed { ttls_ms }) => Done::LeasesRenewed { ttls_ms },
        Ok(StoreResponse::LeaseRevoked) => Done::LeaseRevoked,
        Ok(StoreResponse::Called { answer }) => Done::Called { answer },
        Ok(_) => return Err(unexpected_response("a write")),
    }))
}

/// What a query of this kind has found; none if the response belongs to another kind.
fn found(kind: Kind, response: QueryResponse) -> Option<Done> {
    Some(match (kind, response) {
        (Kind::ValueAt(_), QueryResponse::Range(range)) => Done::Value(range.entries.first().map(item_of)),
        (Kind::Range(_), QueryResponse::Range(RangeResponse { entries, more, count, .. })) => {
            Done::Items { items: entries.iter().map(item_of).collect(), more, count: Some(count) }
        }
        (Kind::LockHolder, QueryResponse::Range(range)) => Done::LockHolder(LockHolder::in_range(&range)),
        (Kind::Leases, QueryResponse::Leases { leases, more }) => Done::Leases { leases, more },
        (Kind::Lease(id), QueryResponse::Leases { mut leases, .. }) => {
            leases.retain(|lease| lease.id == id);
            Done::Lease(leases.pop())
        }
        (Kind::Program, QueryResponse::Program(answer)) => Done::Called { answer: Some(answer) },
        _ => return None,
    })
}

impl Client {
    /// Sends a read or a write, and waits at most `timeout` for its reply. No other call may be open.
    ///
    /// # Errors
    /// See `ClientError`, which says whether a write may have had an effect. With a session it is `Unknown` only if
    /// `timeout` passed, or the session ended, before an answer came.
    pub async fn send(&mut self, request: &DataRequest, timeout: Duration) -> Result<DataReply, ClientError> {
        request.check().map_err(|because| ClientError::Invalid { because: because.into() })?;
        let Call { ask, aim, .. } = request.to_call(0, Instant::now() + timeout);
        request.reply_kind().read(self.call(ask, aim, timeout).await?)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::entry::pack_response;
    use raftctl_kv::state_machine::{Branch, StepOutcome};

    use super::*;

    fn reply(answer: Answer) -> Reply {
        Reply { answer, node: "n1".to_owned() }
    }

    fn result(request: &DataRequest, outcome: Outcome) -> Option<Result<Done, NotDone>> {
        let answer = Answer::Written { revision: Index(9), term: Term(2), outcome };
        let read = request.reply_kind().read(reply(answer)).ok()?;
        assert_eq!((read.at, read.term), (Index(9), Some(Term(2))));
        Some(read.result)
    }

    fn put() -> Command {
        Command { key: b"k".to_vec(), operation: Operation::Put { value: b"v".to_vec() } }
    }

    #[test]
    fn a_single_write_has_the_result_of_one_however_it_is_sent() {
        let branch = |branch, results| Outcome::Transaction(Box::new(TransactionOutcome { branch, results }));
        let then =
            || vec![StepOutcome::Written(Outcome::Written), StepOutcome::Written(Outcome::Leased { found: true })];
        let (with_ttl, keep_alive) =
            (DataRequest::write_with_ttl(put(), 5), DataRequest::keep_alive(b"k".to_vec(), 4, 5));
        assert_eq!(result(&DataRequest::write(put()), Outcome::Written), Some(Ok(Done::Written)));
        assert_eq!(result(&with_ttl, branch(Branch::Then, then())), Some(Ok(Done::Written)));
        let other = Some(Current { value: b"w".to_vec(), revision: 6, version: 1 });
        let otherwise = branch(Branch::Otherwise, vec![StepOutcome::Read(other.clone())]);
        assert_eq!(result(&keep_alive, otherwise), Some(Err(NotDone::ConditionFailed { current: other })));
        let transaction = DataRequest::transaction(Transaction::leased(put(), 5));
        assert!(matches!(result(&transaction, branch(Branch::Then, then())), Some(Ok(Done::Transaction(_)))));
        let deletion = DataRequest::delete_range(KeyRange::prefix("a"));
        assert_eq!(
            result(&deletion, pack_response(Err(StoreError::LeaseNotFound))),
            Some(Err(NotDone::Store(StoreError::LeaseNotFound)))
        );
    }

    #[test]
    fn a_reply_to_another_kind_of_request_is_an_error() {
        let value = || reply(Answer::Value { item: None, at: Index(9) });
        let (write, get) = (DataRequest::write(put()), DataRequest::get(b"k".to_vec()));
        assert!(get.reply_kind().read(value()).is_ok_and(|read| read.term.is_none()));
        for request in [&write, &DataRequest::revoke_lease(LeaseId(1)), &DataRequest::leases(LeaseId(1))] {
            assert!(request.reply_kind().read(value()).is_err(), "{request:?}");
        }
        for request in [&get, &DataRequest::delete_range(KeyRange::one("k"))] {
            assert!(result(request, Outcome::Written).is_none(), "{request:?}");
        }
    }
}
