//! Writes, and questions to other nodes. One client of the cluster, with this node's certificate, sends them for
//! all connected programs.
//!
//! The client has a session, so that a write which is repeated after a leader's death takes effect once. It runs in a
//! task of its own. When the node's certificate is renewed, a new client replaces it, and the old one finishes its
//! requests.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use bytes::Bytes;
use raftctl_client::{
    Aim, Call, Cause, Client, ClientError, ClientOptions, DataRequest, Endpoint, REQUESTS_OPEN_MAX, Reply,
};
use raftctl_etcd_protocol::Failure;
use raftctl_kv::api::{Answer, NodeStatus, Reason, RequestBody};
use raftctl_kv::state_machine::{KeyRange, Outcome, RangeQuery};
use raftctl_node::{EtcdSetup, MemberAddress, Pass};
use raftctl_observe::{EtcdLimit, EtcdMeter, Level};
use raftctl_raft::{Index, NodeId, Term};
use raftctl_transport::budget::Grant;
use raftctl_transport::{Identity, LocalNode};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::timeout_at;

use crate::limits::Limits;
use crate::logins::Login;

/// Maximum number of writes that wait for their outcome: as many as a node accepts from one client. Further
/// writes wait for room.
const WRITES_MAX: usize = 4_096;

/// Maximum number of open requests, including those whose callers have given up: they stay open until their deadline.
/// When it is reached, new requests wait in the queue, and are refused once that is full.
const OPEN_MAX: usize = 4 * WRITES_MAX;
const _: () = assert!(OPEN_MAX <= REQUESTS_OPEN_MAX, "the client takes that many");

/// A write that was applied.
#[derive(Debug)]
pub struct Written {
    pub revision: Index,
    pub term: Term,
    pub outcome: Outcome,
}

/// See the top of this file.
pub struct Writes {
    /// Queue of the present client, which `drive` reads.
    queue: Arc<Mutex<mpsc::Sender<QueuedRequest>>>,
    room: Semaphore,
    limits: Limits,
    meter: Arc<EtcdMeter>,
}

struct QueuedRequest {
    ask: RequestBody,
    aim: Aim,
    deadline: Instant,
    done: Caller,
}

struct Caller {
    reply: oneshot::Sender<Result<Reply, ClientError>>,
    held: Held,
}

/// A write goes on when its caller gives up, so it keeps its share and the memory of its answer until its end.
pub type Held = (Pass, Option<Arc<Grant>>);

/// Counts a failed write when it is dropped, unless the meter was taken out.
pub struct CountsAsFailed<'a>(pub Option<&'a EtcdMeter>);

impl Drop for CountsAsFailed<'_> {
    fn drop(&mut self) {
        self.0.into_iter().for_each(EtcdMeter::count_failed_write);
    }
}

type PendingReply = oneshot::Receiver<Result<Reply, ClientError>>;

impl Writes {
    /// Must be called inside a runtime.
    ///
    /// # Errors
    /// The certificate is unusable.
    pub fn start(setup: &EtcdSetup) -> io::Result<Writes> {
        let (members, mut identity) = (setup.members.clone(), setup.identity.clone());
        let local = setup.local.clone();
        let first = start_client(&local, &members, identity.current().clone())?;
        let queue = Arc::new(Mutex::new(first));
        let (current, log) = (Arc::clone(&queue), Arc::clone(&setup.log));
        tokio::spawn(async move {
            loop {
                identity.changed().await;
                match start_client(&local, &members, identity.current().clone()) {
                    Ok(next) => *current.lock().unwrap_or_else(PoisonError::into_inner) = next,
                    // The previous client is used as long as its certificate is valid.
                    Err(error) => {
                        let what = format!("the etcd API cannot use the new certificate: {error}");
                        log.line(Level::Warn, &what);
                    }
                }
            }
        });
        Ok(Writes {
            queue,
            room: Semaphore::new(WRITES_MAX),
            limits: Limits::new(setup),
            meter: Arc::clone(&setup.meter),
        })
    }

    /// Writes, and waits for the outcome. Dropping this future does not cancel the write.
    ///
    /// # Errors
    /// The write was not applied, or its outcome is unknown at the deadline.
    pub async fn write(
        &self,
        command: Bytes,
        login: &Login,
        held: Held,
        deadline: Instant,
    ) -> Result<Written, Failure> {
        // Counts also a write whose caller gives up at the deadline, and drops this future.
        let mut failed = CountsAsFailed(Some(&self.meter));
        let _room = match self.room.try_acquire() {
            Ok(room) => Ok(room),
            Err(_) => {
                self.limits.note(EtcdLimit::Writes);
                Box::pin(timeout_at(deadline.into(), self.room.acquire())).await.map_err(|_| Failure::TOO_MANY)?
            }
        };
        match self.begin(RequestBody::Write(command), Aim::Leader, held, deadline)?.await {
            Ok(Ok(Reply { answer: Answer::Written { revision, term, outcome }, .. })) => {
                failed.0.take();
                Ok(Written { revision, term, outcome })
            }
            Ok(Err(ClientError::Forbidden { because })) if because.is(Reason::Quota) => {
                // The cluster is healthy, so etcd's alert about failed proposals must not fire.
                failed.0.take();
                Err(login.refuse(Failure::QUOTA_EXCEEDED, because))
            }
            Ok(Err(error)) => Err(failure(&error)),
            Ok(Ok(_)) | Err(_) => Err(Failure::TIMED_OUT),
        }
    }

    /// Requests the status of another node at once. The result is none if no answer comes in time.
    pub fn begin_status(&self, node: NodeId, deadline: Instant) -> impl Future<Output = Option<Box<NodeStatus>>> {
        let answer = self.begin(RequestBody::Status, Aim::Node(node), Held::default(), deadline);
        async {
            match answer.ok()?.await {
                Ok(Ok(Reply { answer: Answer::Status(status), .. })) => Some(status),
                _ => None,
            }
        }
    }

    /// Whether the leader's history has all changes after this entry. False if no answer comes in time.
    pub async fn leader_has_changes_after(&self, index: Index, deadline: Instant) -> bool {
        // The history has them if the leader can still read any key at that revision. Zero would mean the newest one.
        let mut query = RangeQuery::new(KeyRange::one([0]));
        (query.revision, query.count_only) = (index.0.max(1), true);
        let request = DataRequest::range(query, 0);
        let answer = self.begin(request.to_call(0, deadline).ask, Aim::Leader, Held::default(), deadline);
        let Ok(answer) = answer else { return false };
        let Ok(Ok(reply)) = answer.await else { return false };
        request.reply_kind().read(reply).is_ok_and(|reply| reply.result.is_ok())
    }

    fn begin(&self, ask: RequestBody, aim: Aim, held: Held, deadline: Instant) -> Result<PendingReply, Failure> {
        let (reply, outcome) = oneshot::channel();
        let done = Caller { reply, held };
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.try_send(QueuedRequest { ask, aim, deadline, done }).map_err(|_| Failure::TOO_MANY)?;
        Ok(outcome)
    }
}

fn start_client(
    local: &LocalNode,
    members: &[MemberAddress],
    identity: Identity,
) -> io::Result<mpsc::Sender<QueuedRequest>> {
    let endpoint = |one: &MemberAddress| Endpoint { id: one.id, name: one.name.clone(), address: one.address.clone() };
    let options = ClientOptions {
        cluster: identity.cluster(),
        endpoints: members.iter().map(endpoint).collect(),
        identity,
        pinned: None,
    };
    let mut client = Client::start_in(local.clone(), options).map_err(io::Error::other)?;
    client.open_session_for_etcd_clients();
    let (queue, writes) = mpsc::channel(WRITES_MAX);
    tokio::spawn(drive(client, writes));
    Ok(queue)
}

/// Sends requests until all senders are gone and each request has an outcome.
async fn drive(mut client: Client, mut writes: mpsc::Receiver<QueuedRequest>) {
    let mut waiting = Waiting::default();
    let (mut arrived, mut done) = (Vec::new(), Vec::new());
    let mut is_open = true;
    while is_open || client.open() > 0 {
        let can_take = is_open && client.open() + WRITES_MAX <= OPEN_MAX;
        tokio::select! {
            count = writes.recv_many(&mut arrived, WRITES_MAX), if can_take => {
                is_open = count > 0;
                client.submit(arrived.drain(..).map(|QueuedRequest { ask, aim, deadline, done }| Call {
                    token: waiting.push(done),
                    ask,
                    aim,
                    deadline,
                }));
            }
            () = client.completions(&mut done) => {
                for completion in done.drain(..) {
                    let Caller { reply, held: (pass, _memory) } = waiting.take(completion.token);
                    if completion.result.is_ok() {
                        pass.finish(0);
                    }
                    // The caller may have gone already.
                    let _ = reply.send(completion.result);
                }
            }
        }
    }
    client.close().await;
}

/// The waiting caller of each token. Tokens are reused, so the list is only as long as the number of open requests.
#[derive(Default)]
struct Waiting {
    slots: Vec<Option<Caller>>,
    free: Vec<usize>,
}

impl Waiting {
    fn push(&mut self, done: Caller) -> u64 {
        let at = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[at] = Some(done);
        at as u64
    }

    fn take(&mut self, token: u64) -> Caller {
        let at = usize::try_from(token).expect("it was a place");
        self.free.push(at);
        self.slots[at].take().expect("a write completes once")
    }
}

/// The error that a program gets. Its client library decides by it whether to try again.
fn failure(error: &ClientError) -> Failure {
    match error {
        ClientError::Unavailable(Cause::NoLeader | Cause::Unreachable { .. }) | ClientError::Denied(_) => {
            Failure::NO_LEADER
        }
        ClientError::Unavailable(Cause::Busy { .. }) => Failure::TOO_MANY,
        ClientError::Unavailable(Cause::DiskFull { .. }) => Failure::NO_SPACE,
        ClientError::Unavailable(_) if error.lacks_memory() => Failure::NO_SPACE,
        ClientError::KeyTooLarge { .. } | ClientError::ValueTooLarge { .. } => Failure::TOO_LARGE,
        ClientError::Forbidden { .. } => Failure::NOT_CAPABLE,
        ClientError::Invalid { because } => Failure::garbled(because.text.as_str()),
        _ => Failure::TIMED_OUT,
    }
}

#[cfg(test)]
mod tests {
    use core::pin::pin;
    use core::time::Duration;

    use futures_util::FutureExt as _;
    use raftctl_client::encode_request;
    use raftctl_etcd_protocol::messages::LeaseTimeToLiveRequest;
    use raftctl_kv::state_machine::{StoreRequest, Txn};
    use raftctl_memory::Purpose;
    use raftctl_raft::ClusterId;
    use raftctl_transport::identity::{Authority, ClientRole};
    use tokio::time::timeout;

    use super::super::testing;
    use super::*;

    fn caller() -> Caller {
        Caller { reply: oneshot::channel().0, held: Held::default() }
    }

    #[tokio::test]
    async fn requests_whose_callers_have_given_up_are_limited() {
        let cluster = ClusterId(7);
        let authority = Authority::create("demo", cluster).expect("it can be made");
        let identity = authority.issue_client(ClientRole::Client, "test").expect("it can be issued");
        // The client connects to nobody, because it may use only a node that it does not know.
        let endpoint = Endpoint { id: NodeId(1), name: "n1".to_owned(), address: "127.0.0.1:1".to_owned() };
        let options = ClientOptions { cluster, endpoints: vec![endpoint], identity, pinned: Some(NodeId(2)) };
        let client = Client::start(options).expect("a port is free");
        let (queue, writes) = mpsc::channel(WRITES_MAX);
        let driving = tokio::spawn(drive(client, writes));
        let deadline = Instant::now() + Duration::from_secs(600);
        for _ in 0..OPEN_MAX / WRITES_MAX + 2 {
            let given_up = || QueuedRequest { ask: RequestBody::Status, aim: Aim::Leader, deadline, done: caller() };
            while queue.try_send(given_up()).is_ok() {}
            // Lets the client take what is in the queue, if it may.
            tokio::task::yield_now().await;
        }
        assert_eq!(queue.capacity(), 0, "further requests are refused");
        driving.abort();
    }

    /// The request for the time to live writes an empty renewal. An error would end the streams of many programs.
    #[tokio::test]
    async fn renewals_wait_while_too_many_writes_are_open() {
        let (_node, _setup, service) = testing::serve();
        let login = Login::of_node();
        let renew = || service.time_to_live(testing::call(&login), Ok(LeaseTimeToLiveRequest { id: 7, keys: false }));
        renew().await.expect("there is room");
        let others = service.writes.room.acquire_many(4_096).await.expect("it is never closed");
        let mut renewed = pin!(renew());
        timeout(Duration::from_millis(100), &mut renewed).await.expect_err("there is no room");
        drop(others);
        timeout(testing::TIMEOUT, renewed).await.expect("there is room again").expect("it is written");
    }

    #[test]
    fn tokens_are_used_again() {
        let mut waiting = Waiting::default();
        let push = |waiting: &mut Waiting| waiting.push(caller());
        assert_eq!([push(&mut waiting), push(&mut waiting), push(&mut waiting)], [0, 1, 2]);
        waiting.take(1);
        assert_eq!([push(&mut waiting), push(&mut waiting)], [1, 3]);
    }

    #[test]
    fn a_write_with_an_unknown_outcome_has_the_error_for_a_timeout() {
        let node = || "n1".to_owned();
        assert_eq!(failure(&ClientError::Unavailable(Cause::NoLeader)), Failure::NO_LEADER);
        assert_eq!(failure(&ClientError::Unavailable(Cause::DiskFull { node: node() })), Failure::NO_SPACE);
        assert_eq!(failure(&ClientError::Unknown(Cause::DiskFull { node: node() })), Failure::TIMED_OUT);
        assert_eq!(failure(&ClientError::Unknown(Cause::LeadershipLost { node: node() })), Failure::TIMED_OUT);
        assert_eq!(failure(&ClientError::SessionExpired), Failure::TIMED_OUT);
        assert_eq!(failure(&ClientError::ValueTooLarge { size_bytes: 2, limit_bytes: 1 }), Failure::TOO_LARGE);
    }

    #[tokio::test]
    async fn a_write_keeps_the_memory_of_its_answer_after_its_caller_has_gone() {
        let (_node, _setup, service) = testing::serve();
        let (login, deadline) = (Login::of_node(), Instant::now() + testing::TIMEOUT);
        let command = encode_request(&StoreRequest::Txn(Txn::new(Vec::new(), Vec::new(), Vec::new())));
        let held = (Pass::default(), Some(Arc::new(service.own_account.force(Purpose::Answer, 1 << 20))));
        assert!(service.writes.write(command.clone(), &login, held, deadline).now_or_never().is_none());
        assert_eq!(service.budget.held_bytes(), 1 << 20);
        service.writes.write(command, &login, Held::default(), deadline).await.expect("it follows the first");
        assert_eq!(service.budget.held_bytes(), 0);
    }
}
