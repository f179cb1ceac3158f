//! The supported methods: each reads its request, gets data from the event loop or sends a write to the leader, and
//! builds its answer.

use core::pin::pin;
use core::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering};
use core::time::Duration;
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use prost::Message;
use raftctl_client::encode as encode_update;
use raftctl_etcd_protocol::messages::{
    CompactionRequest, Empty, HeaderOnly, HealthCheckResponse, LeaseRevokeRequest, MemberListRequest,
    MemberListResponse, PutRequest, PutResponse, RangeRequest, RangeResponse, ResponseHeader, ServingStatus,
    StatusResponse, TxnRequest, TxnResponse,
};
use raftctl_etcd_protocol::rpc::{Cluster, Election, Health, Kv, Lease, Lock, Maintenance, Watch};
use raftctl_etcd_protocol::{
    ANSWER_BYTES_MAX, AnswerSize, Failure, RangeQuery, TxnQuery, missing, needed_user, signed,
};
use raftctl_etcd_protocol::{Rpc, txn};
use raftctl_kv::api::{Consistency, NodeStatus, Right};
use raftctl_kv::codec::client::policy::Scope;
use raftctl_kv::codec::entry::{append_user, encode_store_request, refused_user, unpack_response_as_of};
use raftctl_kv::state_machine::requests::ENTRY_VERSION_OF_LONG_TXNS;
use raftctl_kv::state_machine::{
    self as store, ENTRY_VERSION_OF_AUTHORS, ENTRY_VERSION_OF_REQUESTS, LeaseId, Need, StepResponse, StoreRequest,
    StoreResponse, Txn, TxnStep, Update, UsersError, Verdict,
};
use raftctl_memory::CALL_BYTES;
use raftctl_node::{EtcdSetup, LowPriorityThreads, Page, Principals, Reply, StateHandle, View, Work, bytes_below};
use raftctl_observe::client_meter::{Protocol, Timer};
use raftctl_observe::{EtcdLimit, EtcdMeter, MeteredCall};
use raftctl_raft::{Index, NodeId, Term};
use raftctl_transport::budget::{Account, Allowance, Budget, Grant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};

use crate::access::{Access, Caller};
use crate::backups::BACKUPS_MAX;
use crate::draining::{Draining, RetryToken};
use crate::grpc::{Pieces, decode, encode, encode_lazily, encode_parts};
use crate::leases::Renewals;
use crate::limits::Limits;
use crate::login_queue::LoginQueue;
use crate::logins::{Login, Logins};
use crate::memory::{AnswerRoom, BUFFERED_BYTES, Encoding, Write, class_of};
use crate::passwords::Passwords;
use crate::reads::Reads;
use crate::streams::Stream;
use crate::watches::Watches;
use crate::writes::{Writes, Written};

/// Maximum number of open calls, for all connections together.
pub const CALLS_MAX: usize = 32 * 1024;

pub const DELETE_RANGE: &str = "etcdserverpb.KV/DeleteRange";
pub const WATCH: &str = "etcdserverpb.Watch/Watch";
pub const RANGE_STREAM: &str = "etcdserverpb.KV/RangeStream";

/// Maximum number of long computations at the same time.
const LONG_WORK_MAX: usize = 2;

static LONG_WORK: LowPriorityThreads = LowPriorityThreads::new("etcd-long-work", LONG_WORK_MAX);

/// Maximum number of attempts of a write that the cluster refuses because it names no user.
const NAMING_TRIES_MAX: usize = 3;

/// Time limits of a call, whatever its client allows, and of a call that waits for other clients.
pub const CALL_TIME_MAX: Duration = Duration::from_secs(10);
const WAIT_TIME_MAX: Duration = Duration::from_secs(366 * 24 * 3_600);

/// Time limit of a health check.
pub const HEALTH_TIME_MAX: Duration = Duration::from_secs(1);

/// The method of a call, its caller, and its deadline.
#[derive(Clone, Copy)]
pub struct Call<'a> {
    /// `PACKAGE.SERVICE/METHOD`
    pub path: &'a str,
    pub deadline: Instant,
    /// Rights of the caller.
    pub right: Right,
    pub login: &'a Login,
    /// Whether `await_rights` has passed for the request from which this call stems.
    pub has_current_rights: bool,
    /// None if the call is never refused once it has begun.
    pub retry_token: Option<&'a RetryToken>,
    pub room: AnswerRoom,
    /// What `reserve_for_write` has granted.
    pub answer_memory: Option<&'a Arc<Grant>>,
}

impl<'a> Call<'a> {
    pub fn new(path: &'a str, right: Right, login: &'a Login, deadline: Instant) -> Call<'a> {
        let room = AnswerRoom { encoding: Encoding::Grpc, reserved_bytes: 0 };
        Call { path, deadline, right, login, has_current_rights: false, retry_token: None, room, answer_memory: None }
    }

    /// From now on, this node finishes the call: it may have an effect, or it no longer waits for other nodes.
    pub fn keep(self) {
        if let Some(token) = self.retry_token {
            token.take();
        }
    }

    /// A call that this node makes for a program, as a part of another one.
    pub fn internal(login: &'a Login, deadline: Instant) -> Call<'a> {
        Call::new("", Right::Write, login, deadline)
    }

    /// As `internal`, for a task that outlives the client's connection. The request has passed `await_rights` before.
    pub fn detached(login: &'a Login, deadline: Instant) -> Call<'a> {
        Call { has_current_rights: true, ..Call::internal(login, deadline) }
    }
}

/// An encoded answer.
pub enum Answer {
    Whole {
        message: Bytes,
        /// Whether the call may have changed something, so that the client must get the answer.
        is_of_write: bool,
    },
    /// Several messages, or one that is too long to be built as a whole: their bytes, encoded as the client takes them.
    Parts(Pieces, AnswerSize),
    /// The call has had no effect. It needs this much memory for another attempt.
    NeedsMemory(usize),
}

/// The place of an open call, and its memory.
pub type OpenCall = (OwnedSemaphorePermit, Allowance);

/// State that all calls share.
pub struct Service {
    cluster_id: u64,
    pub node: NodeId,
    pub turn: StateHandle,
    /// Set by `port::note_start`.
    pub started: tokio::sync::SetOnce<()>,
    pub draining: Draining,
    pub reads: Reads,
    pub writes: Writes,
    pub watches: Watches,
    pub renewals: Renewals,
    pub access: Access,
    pub logins: Logins,
    pub login_queue: LoginQueue,
    pub passwords: Passwords,
    pub meter: Arc<EtcdMeter>,
    pub principals: Arc<Principals>,
    /// The newest entry version that every member is known to understand.
    entry_version: AtomicU16,
    /// Whether programs need a user, as far as this node knows. A refused write corrects it.
    needs_users: AtomicBool,
    calls: Arc<Semaphore>,
    pub limits: Limits,
    pub budget: Arc<Budget>,
    /// For the calls that this node makes itself.
    pub own_account: Account,
    long_work: Arc<Semaphore>,
    pub backups: Arc<Semaphore>,
    /// The highest term in any answer so far.
    term: AtomicU64,
}

impl Service {
    /// Must be called inside a runtime.
    ///
    /// # Errors
    /// As `Writes::start`.
    pub fn start(setup: &EtcdSetup) -> io::Result<Service> {
        let condition = setup.turn.condition.clone();
        Ok(Service {
            cluster_id: setup.cluster.for_etcd(),
            node: setup.node,
            turn: setup.turn.clone(),
            started: tokio::sync::SetOnce::new(),
            draining: Draining::new(move || condition.get()),
            reads: Reads::new(setup.turn.clone()),
            writes: Writes::start(setup)?,
            watches: Watches::new(setup.turn.clone(), setup.principals.users(), &setup.budget),
            renewals: Renewals::new(),
            access: Access::start(setup)?,
            logins: Logins::default(),
            login_queue: LoginQueue::new(),
            passwords: Passwords::new(),
            meter: Arc::clone(&setup.meter),
            principals: Arc::clone(&setup.principals),
            entry_version: AtomicU16::new(0),
            needs_users: AtomicBool::new(false),
            calls: Arc::new(Semaphore::new(CALLS_MAX)),
            limits: Limits::new(setup),
            budget: Arc::clone(&setup.budget),
            own_account: setup.budget.account(""),
            long_work: Arc::new(Semaphore::new(LONG_WORK_MAX)),
            backups: Arc::new(Semaphore::new(BACKUPS_MAX)),
            term: AtomicU64::new(0),
        })
    }

    /// Begins to count a call in the metrics that have etcd's names; none for an unknown method.
    pub fn meter_call(&self, path: &str) -> Option<MeteredCall> {
        let path = raftctl_etcd_protocol::method(path).ok()?.path;
        let kind = match Stream::of(path) {
            Some(Stream::Watch | Stream::KeepAlive) => "bidi_stream",
            None if path != RANGE_STREAM => "unary",
            _ => "server_stream",
        };
        Some(self.meter.begin_call(path, kind))
    }

    /// Begins to time a call with a single answer; none unless it is about keys, or if it waits for other clients.
    pub fn time_call(&self, protocol: Protocol, path: &str) -> Option<Timer<'_>> {
        let method = raftctl_etcd_protocol::method(path).ok()?;
        let is_timed =
            method.concerns == raftctl_etcd_protocol::Concerns::Keys && Service::time_max(path) == CALL_TIME_MAX;
        let is_write = method.right >= Right::Write || path == "etcdserverpb.KV/Txn";
        is_timed.then(|| self.principals.meter.time(protocol, is_write))
    }

    /// Checks a call, and returns the rights of its caller.
    ///
    /// # Errors
    /// The method does not exist, or the caller may not use it.
    pub fn admit(&self, path: &str, caller: &Caller) -> Result<Right, Failure> {
        let method = raftctl_etcd_protocol::method(path)?;
        self.meter.count_call(method.path.rsplit_once('.').map_or(method.path, |(_, name)| name));
        // Monitoring does not appear as load.
        if method.concerns != raftctl_etcd_protocol::Concerns::Nothing {
            caller.login.count(1, 0, 0);
        }
        if method.concerns == raftctl_etcd_protocol::Concerns::Cluster {
            caller.login.permit(|| vec![Need::Cluster], None)?;
        }
        caller.require(method.right)
    }

    /// Answers a call that `admit` has accepted.
    ///
    /// # Errors
    /// The error that the client gets.
    pub async fn call(self: &Arc<Self>, call: Call<'_>, request: Bytes) -> Result<Answer, Failure> {
        let method = raftctl_etcd_protocol::method(call.path)?;
        let answer = match method.rpc {
            // `put` respects the deadline itself.
            Rpc::Kv(Kv::Put) => Ok(answered(self.put(call, decode(request)).await).map(Answer::of_write)),
            Rpc::Kv(Kv::Range) => timeout_at(call.deadline, pin!(self.range(call, decode(request)))).await,
            // Boxed, because these futures are larger, and each call would take their size.
            Rpc::Kv(Kv::Txn) => timeout_at(call.deadline, Box::pin(self.txn(call, decode(request)))).await,
            Rpc::Kv(Kv::DeleteRange) => timeout_at(call.deadline, Box::pin(self.delete_range(call, request))).await,
            Rpc::Kv(Kv::RangeStream) => {
                timeout_at(call.deadline, Box::pin(self.range_stream(call, decode(request)))).await
            }
            rpc => {
                let is_of_write = method.right >= Right::Write;
                let answer = timeout_at(call.deadline, Box::pin(self.call_other(call, rpc, request))).await;
                answer.map(|answer| answer.map(|message| Answer::Whole { message, is_of_write }))
            }
        };
        if let Ok(Ok(Answer::Whole { message, .. })) = &answer
            && matches!(method.rpc, Rpc::Kv(_))
        {
            call.login.meter(|load| load.count_sent(message.len()));
        }
        answer.unwrap_or(Err(Failure::TIMED_OUT))
    }

    async fn call_other(self: &Arc<Self>, call: Call<'_>, rpc: Rpc, request: Bytes) -> Result<Bytes, Failure> {
        if matches!(rpc, Rpc::Maintenance(_) | Rpc::Health(_)) {
            // These concern this very node.
            call.keep();
        }
        if let Some(needed) = needed_user(call.path) {
            self.check_user(needed, call.login).await?;
        }
        match rpc {
            Rpc::Auth(method) => self.call_auth(call, method, request).await,
            Rpc::Kv(Kv::Compact) => answered(self.compact(call, decode(request)).await),
            Rpc::Lease(Lease::LeaseGrant) => answered(self.grant_lease(call, decode(request)).await),
            Rpc::Lease(Lease::LeaseRevoke) => answered(self.revoke_lease(call, decode(request)).await),
            Rpc::Lease(Lease::LeaseTimeToLive) => answered(self.time_to_live(call, decode(request)).await),
            Rpc::Lease(Lease::LeaseLeases) => answered(self.leases(call).await),
            Rpc::Cluster(Cluster::MemberList) => answered(self.member_list(decode(request)).await),
            Rpc::Maintenance(Maintenance::Status) => answered(self.status().await),
            Rpc::Maintenance(Maintenance::Alarm) => answered(self.alarm(call, decode(request)).await),
            Rpc::Maintenance(Maintenance::Hash) => answered(self.hash(call).await),
            Rpc::Maintenance(Maintenance::HashKV) => answered(self.hash_kv(call, decode(request)).await),
            Rpc::Maintenance(Maintenance::MoveLeader) => answered(self.move_leader(call, decode(request)).await),
            Rpc::Lock(Lock::Lock) => answered(self.lock(call, decode(request)).await),
            Rpc::Lock(Lock::Unlock) => answered(self.unlock(call, decode(request)).await),
            Rpc::Election(Election::Campaign) => answered(self.campaign(call, decode(request)).await),
            Rpc::Election(Election::Proclaim) => answered(self.proclaim(call, decode(request)).await),
            Rpc::Election(Election::Leader) => answered(self.leader(call, decode(request)).await),
            Rpc::Election(Election::Resign) => answered(self.resign(call, decode(request)).await),
            Rpc::Health(Health::Check) => answered(Ok(self.check_health().await)),
            // There is nothing to defragment.
            Rpc::Maintenance(Maintenance::Defragment) => answered(decode::<Empty>(request).and(self.header_only().await)),
            // `call` answers these itself.
            Rpc::Kv(Kv::Put | Kv::Range | Kv::Txn | Kv::DeleteRange | Kv::RangeStream)
            // These are a `Stream`.
            | Rpc::Watch(Watch::Watch)
            | Rpc::Lease(Lease::LeaseKeepAlive)
            | Rpc::Maintenance(Maintenance::Snapshot)
            | Rpc::Election(Election::Observe)
            | Rpc::Health(Health::Watch) => Err(missing(call.path)),
        }
    }

    /// Longest duration of a call. A call that waits for a lock has no practical limit.
    pub fn time_max(path: &str) -> Duration {
        match path {
            "v3lockpb.Lock/Lock" | "v3electionpb.Election/Campaign" => WAIT_TIME_MAX,
            _ => CALL_TIME_MAX,
        }
    }

    async fn range(&self, call: Call<'_>, request: Result<RangeRequest, Failure>) -> Result<Answer, Failure> {
        let query = RangeQuery::of(request?)?;
        if query.only_key().is_none() {
            return Box::pin(self.range_of_many(call, query)).await;
        }
        let pass = call.login.turn(Work::GET.stale_if(query.is_serializable)).await;
        let view = self.entry(call.login, &query.query.keys, Index(0), query.is_serializable).await?;
        let View { content, etcd_revision, term, .. } = view;
        let header = Some(self.header(etcd_revision, term));
        let message = encode(&RangeResponse { header, ..query.answer_one(content.as_ref()) });
        pass.finish(message.len());
        Ok(Answer::of_read(message))
    }

    async fn range_of_many(&self, call: Call<'_>, query: RangeQuery) -> Result<Answer, Failure> {
        let pass = call.login.turn(Work::QUERY.stale_if(query.is_serializable)).await;
        let view = self.state_with(call, query.query.revision, query.is_serializable).await?;
        let View { content, etcd_revision, term, .. } = view.permit_keys(call.login, &query.query.keys)?;
        let header = self.header(etcd_revision, term);
        let is_long = query.is_long(content.map());
        let whole_bytes_max = self.whole_bytes_max(call);
        let answer = move || {
            let (size, parts) = query.answer_in_parts(content.map(), header)?;
            // Kubernetes reads all objects of a kind when it starts, 10,000 at a time.
            if size.bytes > ANSWER_BYTES_MAX || size.whole_bytes() > whole_bytes_max {
                encode_lazily(parts).map(|pieces| (size, Answer::Parts(pieces, size)))
            } else {
                Ok((size, Answer::of_read(encode_parts(parts))))
            }
        };
        let (size, answer) = self.compute(is_long, answer).await??;
        pass.finish(size.bytes);
        if matches!(answer, Answer::Parts(..)) {
            call.login.meter(|load| load.count_sent(size.bytes));
        }
        Ok(answer)
    }

    async fn range_stream(&self, call: Call<'_>, request: Result<RangeRequest, Failure>) -> Result<Answer, Failure> {
        let query = RangeQuery::of_stream(request?)?;
        let _pass = call.login.turn(Work::QUERY.stale_if(query.is_serializable)).await;
        let view = self.state_with(call, query.query.revision, query.is_serializable).await?;
        let View { content, etcd_revision, term, .. } = view.permit_keys(call.login, &query.query.keys)?;
        let header = self.header(etcd_revision, term);
        let is_long = query.is_long(content.map());
        let (size, chunks) = self.compute(is_long, move || query.answer_in_chunks(content.map(), header)).await??;
        let login = call.login.clone();
        let count = move |message: &Bytes| login.meter(|load| load.count_sent(message.len()));
        Ok(Answer::Parts(Box::new(chunks.map(|chunk| encode(&chunk)).inspect(count)), size))
    }

    /// Computes a result from a copy of the state: here if that is quick, otherwise on another thread, so that other calls
    /// continue.
    ///
    /// # Errors
    /// The node is stopping, or needs the memory of the copy before the work begins.
    pub async fn compute<T: Send + 'static>(
        &self,
        is_long: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        if !is_long {
            return Ok(work());
        }
        let copy = self.budget.hold_copy();
        let place = tokio::select! {
            place = self.place_for_long_work() => place,
            () = copy.reclaimed() => return Err(Failure::TOO_MANY),
        };
        compute_in((place, copy), work).await
    }

    /// As `compute`, for work whose memory has a grant.
    ///
    /// # Errors
    /// The node is stopping.
    pub async fn compute_granted<T: Send + 'static>(
        &self,
        is_long: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        if is_long { compute_in(self.place_for_long_work().await, work).await } else { Ok(work()) }
    }

    async fn place_for_long_work(&self) -> Option<OwnedSemaphorePermit> {
        // Each may build the largest answer, with all its copies, before it has a grant.
        let fitting = self.budget.capacity().bytes() / (ANSWER_BYTES_MAX * Encoding::Json.answer_copies());
        let places = LONG_WORK_MAX / fitting.clamp(1, LONG_WORK_MAX);
        Arc::clone(&self.long_work).acquire_many_owned(places as u32).await.ok()
    }

    async fn put(&self, call: Call<'_>, request: Result<PutRequest, Failure>) -> Result<PutResponse, Failure> {
        let (header, step) = self.write(call, txn::put(request?)?).await?;
        Ok(PutResponse { header: Some(header), ..txn::put_response(step) })
    }

    async fn txn(&self, call: Call<'_>, request: Result<TxnRequest, Failure>) -> Result<Answer, Failure> {
        let query = TxnQuery::of(&request?)?;
        if query.is_read() {
            let pass = call.login.turn(Work::SCAN.stale_if(query.is_serializable)).await;
            let view = self.state_with(call, query.newest_revision(), query.is_serializable).await?;
            let needs = query.txn.parts().into_iter().map(|part| Need::Keys(store::Access::Read, part.keys()));
            let View { content, etcd_revision, term, .. } = view.permit(call.login, needs)?;
            let (header, is_long) = (Some(self.header(etcd_revision, term)), query.is_long(content.map()));
            let whole_bytes_max = self.whole_bytes_max(call);
            let answer = move || {
                let (size, answer) = query.read(content.map(), whole_bytes_max)?;
                Ok::<_, Failure>((size, answer.map(|answer| encode(&TxnResponse { header, ..answer }))))
            };
            let (size, message) = self.compute(is_long, answer).await??;
            let Some(message) = message else { return Ok(Answer::needs_memory(size, call)) };
            pass.finish(message.len());
            return Ok(Answer::of_read(message));
        }
        if call.right < Right::Write {
            return Err(call.login.refuse(Failure::DENIED, "its role is not allowed to write"));
        }
        if query.txn.has_long_lists() {
            // Programs split their batches when they get this error, as from older members.
            let as_before = |failure| if failure == Failure::NOT_CAPABLE { Failure::TOO_MANY_STEPS } else { failure };
            self.check_capable(ENTRY_VERSION_OF_LONG_TXNS).await.map_err(as_before)?;
        }
        self.check_known(query.newest_revision()).await?;
        let (header, response) = self.transact(call, query.txn).await?;
        let answer = TxnResponse { header: Some(header), ..txn::txn_response(response, header.revision)? };
        Ok(Answer::of_write(encode(&answer)))
    }

    async fn compact(
        &self,
        call: Call<'_>,
        request: Result<CompactionRequest, Failure>,
    ) -> Result<HeaderOnly, Failure> {
        let revision = u64::try_from(request?.revision).unwrap_or(0);
        self.check_known(revision).await?;
        let (header, _) = self.request(call, &StoreRequest::Compact { revision }).await?;
        Ok(HeaderOnly { header: Some(header) })
    }

    /// The index up to which the state is applied, without a copy of the state.
    ///
    /// # Errors
    /// As `Reads::view`.
    pub async fn position(&self, is_serializable: bool) -> Result<View<()>, Failure> {
        self.reads.view(is_serializable, |consistency, at_least| self.turn.position(consistency, at_least)).await
    }

    /// Checks that the store has had this revision, before a request that names it is written. The store itself also
    /// accepts some later ones, because other clients may name the index of an entry that has changed no key.
    ///
    /// # Errors
    /// The store has not reached this revision yet, or there is no leader.
    async fn check_known(&self, revision: u64) -> Result<(), Failure> {
        if revision == 0 {
            return Ok(());
        }
        let newest = self.position(false).await?;
        if revision > newest.etcd_revision { Err(Failure::FUTURE) } else { Ok(()) }
    }

    async fn revoke_lease(
        &self,
        call: Call<'_>,
        request: Result<LeaseRevokeRequest, Failure>,
    ) -> Result<HeaderOnly, Failure> {
        let id = LeaseId(request?.id);
        let (header, _) = self.request(call, &StoreRequest::RevokeLease { id }).await?;
        Ok(HeaderOnly { header: Some(header) })
    }

    /// Writes one key, or deletes a range of keys.
    pub async fn write(&self, call: Call<'_>, step: TxnStep) -> Result<(ResponseHeader, StepResponse), Failure> {
        let txn = Txn::new(Vec::new(), vec![step], Vec::new());
        let (header, response) = self.transact(call, txn).await?;
        let step = response.steps.into_iter().next();
        step.map(|step| (header, step)).ok_or(Failure::TIMED_OUT)
    }

    pub async fn transact(&self, call: Call<'_>, txn: Txn) -> Result<(ResponseHeader, store::TxnResponse), Failure> {
        let memory = self.reserve_for_write(call, Write::Etcd(&txn)).await?;
        match self.request(Call { answer_memory: memory.as_ref(), ..call }, &StoreRequest::Txn(txn)).await? {
            (header, StoreResponse::Txn(response)) => Ok((header, response)),
            _ => Err(Failure::TIMED_OUT),
        }
    }

    /// Writes a request, which every member must understand.
    ///
    /// # Errors
    /// The request had no effect, or its outcome is unknown at the deadline.
    pub async fn request(
        &self,
        call: Call<'_>,
        request: &StoreRequest,
    ) -> Result<(ResponseHeader, StoreResponse), Failure> {
        self.request_at(call, request).await.map(|(_, header, response)| (header, response))
    }

    /// As `request`, with the index of the entry. The header has the revision that programs written for etcd see.
    ///
    /// # Errors
    /// As `request`.
    pub async fn request_at(
        &self,
        call: Call<'_>,
        request: &StoreRequest,
    ) -> Result<(Index, ResponseHeader, StoreResponse), Failure> {
        if self.entry_version.load(Ordering::Relaxed) < ENTRY_VERSION_OF_REQUESTS {
            // Rare steps are boxed, so that the future of each put stays small.
            let check = Box::pin(timeout_at(call.deadline, self.check_capable(ENTRY_VERSION_OF_REQUESTS)));
            check.await.unwrap_or(Err(Failure::TIMED_OUT))?;
        }
        let Written { revision, term, outcome } = self.commit(call, |out| encode_store_request(request, out)).await?;
        let (response, etcd_revision) = unpack_response_as_of(outcome).map_err(|_| Failure::TIMED_OUT)?;
        let response = response.map_err(|error| Failure::of_store(&error))?;
        Ok((revision, self.header(etcd_revision.unwrap_or(revision.0), term), response))
    }

    /// Writes an update, which every version understands.
    ///
    /// # Errors
    /// As `request`.
    pub async fn update(&self, call: Call<'_>, update: &Update) -> Result<Written, Failure> {
        let memory = match update {
            Update::Transaction(transaction) => self.reserve_for_write(call, Write::Plain(transaction)).await?,
            Update::Command(_) => None,
        };
        self.commit(Call { answer_memory: memory.as_ref(), ..call }, |out| *out = encode_update(update).into()).await
    }

    /// Writes a command if the prefixes of its caller allow it. It names its author, and its user if users are needed.
    async fn commit(&self, call: Call<'_>, encode: impl Fn(&mut BytesMut)) -> Result<Written, Failure> {
        if !call.has_current_rights {
            self.await_rights(call.login, call.deadline).await?;
        }
        for _ in 0..NAMING_TRIES_MAX {
            let mut command = BytesMut::new();
            encode(&mut command);
            let verdict = call.login.permit(|| Scope::Command(&command).needs(), None)?;
            if let Some(principal) = call.login.principal() {
                principal.load.count_writes(1, command.len());
                if verdict != Verdict::Allowed && !self.has_authors() {
                    let check = Box::pin(timeout_at(call.deadline, self.check_capable(ENTRY_VERSION_OF_AUTHORS)));
                    check.await.unwrap_or(Err(Failure::TIMED_OUT))?;
                }
                if verdict != Verdict::Allowed || self.has_authors() {
                    principal.append_to(&mut command, verdict);
                }
            }
            let may_need_user = self.needs_users() || call.login.needs_password();
            let user = if may_need_user { Box::pin(self.user_of_write(call.login)).await? } else { None };
            if let Some(user) = user {
                append_user(user, &mut command);
            }
            let turn = timeout_at(call.deadline, call.login.turn(Work::write(command.len())));
            let pass = turn.await.map_err(|_| Failure::TOO_MANY)?;
            call.keep();
            let held = (pass, call.answer_memory.cloned());
            let may_lose_reply = self.principals.faults.may_lose_reply(&command);
            let written = self.writes.write(command.freeze(), call.login, held, call.deadline.into_std()).await?;
            self.reads.note_written(written.revision);
            match refused_user(&written.outcome) {
                None => {
                    if may_lose_reply {
                        call.login.lose_reply(written.revision);
                    }
                    return Ok(written);
                }
                // This node did not know that users are needed.
                Some(UsersError::UserEmpty) if user.is_none() => self.note_needed_users(true),
                Some(error) => return Err(call.login.refuse_user(error)),
            }
        }
        Err(Failure::NO_USER_NAME)
    }

    fn has_authors(&self) -> bool {
        self.principals.has_authors() || self.entry_version.load(Ordering::Relaxed) >= ENTRY_VERSION_OF_AUTHORS
    }

    /// Whether programs need a user, as far as this node knows.
    pub fn needs_users(&self) -> bool {
        self.needs_users.load(Ordering::Relaxed)
    }

    /// Notes whether programs need a user.
    pub fn note_needed_users(&self, are_needed: bool) {
        self.needs_users.store(are_needed, Ordering::Relaxed);
    }

    /// # Errors
    /// A member does not understand this entry version yet, as during an upgrade.
    pub async fn check_capable(&self, needed: u16) -> Result<(), Failure> {
        // Versions only rise. This node may be behind, so it reads the leader's version before it refuses.
        for is_serializable in [true, false] {
            if self.entry_version.load(Ordering::Relaxed) >= needed {
                return Ok(());
            }
            let version = self.node_status(is_serializable).await?.content.entry_version;
            self.entry_version.fetch_max(version, Ordering::Relaxed);
        }
        if self.entry_version.load(Ordering::Relaxed) >= needed { Ok(()) } else { Err(Failure::NOT_CAPABLE) }
    }

    async fn member_list(&self, request: Result<MemberListRequest, Failure>) -> Result<MemberListResponse, Failure> {
        let is_serializable = !request?.linearizable;
        let config = self.reads.view(is_serializable, |consistency, _| self.turn.config(consistency)).await?;
        let header = Some(self.header(config.etcd_revision, config.term));
        Ok(MemberListResponse { header, ..raftctl_etcd_protocol::members(&config.content, self.node) })
    }

    async fn status(&self) -> Result<StatusResponse, Failure> {
        let status = self.node_status(true).await?;
        let header = Some(self.header(status.etcd_revision, status.term));
        let directory = Path::new(&status.content.data_dir);
        let free = rustix::fs::statvfs(directory).map_or(0, |facts| facts.f_bavail.saturating_mul(facts.f_frsize));
        Ok(StatusResponse { header, ..raftctl_etcd_protocol::status(&status.content, bytes_below(directory), free) })
    }

    async fn header_only(&self) -> Result<HeaderOnly, Failure> {
        let view = self.position(true).await?;
        Ok(HeaderOnly { header: Some(self.header(view.etcd_revision, view.term)) })
    }

    pub async fn node_status(&self, is_serializable: bool) -> Result<View<Box<NodeStatus>>, Failure> {
        self.reads.view(is_serializable, |consistency, _| self.turn.status(consistency)).await
    }

    async fn check_health(&self) -> HealthCheckResponse {
        let status = if self.is_healthy(Consistency::Linearizable).await {
            ServingStatus::Serving
        } else {
            ServingStatus::NotServing
        };
        HealthCheckResponse { status: status as i32 }
    }

    /// Whether this node answers a read. A leader has to confirm the read, unless it is a stale one.
    pub async fn is_healthy(&self, consistency: Consistency) -> bool {
        let position = self.turn.position(consistency, Index(0));
        matches!(timeout(HEALTH_TIME_MAX, position).await, Ok(Ok(_)))
    }

    /// The answer of the port for health checks.
    pub async fn page(&self, page: Page) -> Reply {
        self.turn.page(page).await
    }

    /// Reserves a place for one more call, until the result is dropped. Its connection has `open` calls.
    ///
    /// # Errors
    /// Too many calls are open, or the node has no memory for another.
    pub async fn open_call(&self, login: &Login, method: &str, open: usize) -> Result<OpenCall, Failure> {
        let shortage = |failure| Stream::shortage(Stream::of(method), failure);
        let place = Arc::clone(&self.calls).try_acquire_owned().map_err(|_| {
            self.limits.note(EtcdLimit::Calls);
            shortage(Failure::TOO_MANY)
        })?;
        Ok((place, self.allow(self.account(login), class_of(method, open), CALL_BYTES).await.map_err(shortage)?))
    }

    /// The header of an answer. Its term never falls, because some clients leave a member whose term falls.
    pub fn header(&self, etcd_revision: u64, term: Term) -> ResponseHeader {
        let highest = self.term.fetch_max(term.0, Ordering::Relaxed);
        ResponseHeader {
            cluster_id: self.cluster_id,
            member_id: self.node.0,
            revision: signed(etcd_revision),
            raft_term: highest.max(term.0),
        }
    }
}

impl Answer {
    fn of_read(message: Bytes) -> Answer {
        Answer::Whole { message, is_of_write: false }
    }

    pub fn needs_memory(size: AnswerSize, call: Call<'_>) -> Answer {
        Answer::NeedsMemory(size.whole_bytes() * call.room.encoding.answer_copies())
    }

    /// The memory that this answer takes until it is sent.
    pub fn memory_bytes(&self, encoding: Encoding) -> usize {
        match self {
            Answer::Whole { message, .. } if encoding == Encoding::Json => message.len() * encoding.answer_copies(),
            Answer::Whole { message, .. } => message.len(),
            Answer::Parts(_, size) => size.in_parts_bytes() + size.largest_bytes + BUFFERED_BYTES,
            Answer::NeedsMemory(bytes) => *bytes,
        }
    }

    pub fn of_write(message: Bytes) -> Answer {
        Answer::Whole { message, is_of_write: true }
    }
}

/// A client that gives up leaves the computation running, which keeps its `place`.
async fn compute_in<T: Send + 'static>(
    place: impl Send + 'static,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let work = LONG_WORK.compute(move || {
        let _place = place;
        work()
    });
    work.await.ok_or(Failure::STOPPED)
}

fn answered(answer: Result<impl Message, Failure>) -> Result<Bytes, Failure> {
    answer.map(|message| encode(&message))
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::super::{port, testing};
    use super::*;
    use raftctl_memory::{INCLUDED_BYTES, Purpose};

    /// Sends a request over HTTP, and returns the whole answer.
    async fn answer(address: SocketAddr, request: &str, body: &str) -> String {
        let mut stream = TcpStream::connect(address).await.expect("it listens");
        let length = body.len();
        let head = format!("{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}");
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.expect("it is taken");
        let mut answer = String::new();
        timeout(testing::TIMEOUT, stream.read_to_string(&mut answer)).await.expect("it answers").expect("it is text");
        answer
    }

    #[tokio::test]
    async fn reads_wait_and_writes_are_answered_while_unread_answers_use_all_memory() {
        let (_node, setup, service) = testing::serve_with_free_memory(256 << 20);
        let address = setup.listener.local_addr().expect("it has an address");
        let listener = TcpListener::from_std(setup.listener).expect("it listens");
        let threads =
            || raftctl_transport::connection_threads::ConnectionThreads::start("etcd", 2).expect("there are threads");
        tokio::spawn(port::run(listener, Arc::clone(&service), setup.turn.clone(), threads()));
        let full = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let mut refused = tokio::net::TcpStream::connect(full.local_addr().unwrap()).await.expect("it listens");
        tokio::spawn(port::run_with_limit(full, Arc::clone(&service), setup.turn, threads(), 0));
        assert!(!matches!(tokio::io::AsyncReadExt::read(&mut refused, &mut [0]).await, Ok(1)));
        let is_counted = |line: &str| line.contains("limit=\"connections\"") && line.ends_with(" 1");
        assert!(answer(address, "GET /metrics", "").await.lines().any(is_counted));
        let long = "v".repeat(2 * INCLUDED_BYTES);
        for key in ["a", "b", "c"] {
            assert!(answer(address, &format!("PUT /kv/{key}"), &long).await.starts_with("HTTP/1.1 200 "));
        }
        let mut others = vec![service.own_account.force(Purpose::Answer, service.budget.capacity().bytes())];
        others.extend(core::iter::from_fn(|| service.own_account.try_take(Purpose::Answer, long.len()).ok()));
        let reads = [("GET /kv/c", ""), ("GET /kv/c?list", ""), ("POST /v3/kv/range", r#"{"key": "Yw=="}"#)];
        let reads = reads.map(|(request, body)| tokio::spawn(answer(address, request, body)));
        while !answer(address, "GET /metrics", "")
            .await
            .lines()
            .any(|line| line.contains("limit=\"answers\"") && line.ends_with(" 3"))
        {
            assert!(!reads.iter().any(tokio::task::JoinHandle::is_finished), "they wait");
        }
        assert!(answer(address, "GET /metrics", "").await.contains(r#"raftctl_problem{code="E0627""#));
        // The key is `a`.
        let deletion = r#"{"key": "YQ==", "prev_kv": true}"#;
        let transaction = r#"{"then": [{"op": "get", "key": "b"}, {"op": "delete", "key": "b"}]}"#;
        for (request, body) in [("POST /v3/kv/deleterange", deletion), ("POST /txn", transaction)] {
            let answer = answer(address, request, body).await;
            assert!(answer.starts_with("HTTP/1.1 200 ") && answer.len() > long.len(), "{request}: {answer}");
        }
        drop(others);
        for read in reads {
            let answer = read.await.expect("it ends");
            assert!(answer.starts_with("HTTP/1.1 200 ") && answer.len() > long.len(), "{answer}");
        }
    }

    #[test]
    fn a_cluster_has_a_number_that_is_never_zero() {
        use raftctl_raft::ClusterId;
        assert_eq!(ClusterId(7 << 64 | 9).for_etcd(), 7);
        assert_eq!(ClusterId(9).for_etcd(), 1);
    }
}
