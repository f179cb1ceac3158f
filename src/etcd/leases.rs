//! Leases: grants, renewals and queries.

use core::task::Poll;
use core::time::Duration;

use raftctl_client::random_lease_id;
use raftctl_etcd_protocol::messages::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseLeasesResponse,
    LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, ResponseHeader,
};
use raftctl_etcd_protocol::{Failure, NeededUser, leases};
use raftctl_kv::read_cost::ReadCost;
use raftctl_kv::state_machine::{
    Access, ENTRY_VERSION_OF_REQUESTS, LeaseId, Need, RENEWALS_MAX, StoreRequest, StoreResponse,
};
use raftctl_raft::Index;
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::{Instant, sleep};

use crate::grpc::encode;
use crate::logins::Login;
use crate::requests::Requests;
use crate::service::{CALL_TIME_MAX, Call, Service};
use crate::streams::Messages;

/// Maximum number of renewals that one stream sends at a time.
const STREAM_RENEWALS_MAX: usize = 64;

/// Maximum number of streams whose renewals are taken from the queue at once.
const STREAMS_AT_ONCE_MAX: usize = 1_024;

/// Maximum number of streams whose renewals wait to be written.
const WAITING_MAX: usize = 32 * 1024;

/// Pause after renewals were refused because too many writes are open.
const RETRY_AFTER: Duration = Duration::from_millis(20);

/// Queue of renewals. Those that arrive while an entry is being written share the next entries.
pub struct Renewals {
    queue: mpsc::Sender<Renewal>,
    arriving: Mutex<mpsc::Receiver<Renewal>>,
}

struct Renewal {
    ids: Vec<LeaseId>,
    done: oneshot::Sender<Result<Renewed, Failure>>,
}

struct Renewed {
    /// Index of the entry.
    at: Index,
    header: ResponseHeader,
    ttls_ms: Vec<u64>,
}

impl Renewals {
    pub fn new() -> Renewals {
        let (queue, arriving) = mpsc::channel(WAITING_MAX);
        Renewals { queue, arriving: Mutex::new(arriving) }
    }
}

impl Service {
    /// Writes the renewals of all streams, as long as the service runs.
    pub async fn send_renewals(&self) {
        let mut arriving = self.renewals.arriving.lock().await;
        let mut waiting = Vec::new();
        while !waiting.is_empty() || arriving.recv_many(&mut waiting, STREAMS_AT_ONCE_MAX).await > 0 {
            let batch = take_entry(&mut waiting);
            let ids = batch.iter().flat_map(|renewal| renewal.ids.iter().copied()).collect();
            let (renewed, mut ttls_ms) = match self.write_renewals(&StoreRequest::RenewLeases { ids }).await {
                Ok((at, header, StoreResponse::LeasesRenewed { ttls_ms })) => (Ok((at, header)), ttls_ms.into_iter()),
                Ok(_) => (Err(Failure::TIMED_OUT), Vec::new().into_iter()),
                Err(failure) => (Err(failure), Vec::new().into_iter()),
            };
            for Renewal { ids, done } in batch {
                let ttls_ms = ttls_ms.by_ref().take(ids.len()).collect();
                // The client may have gone already.
                let _ = done.send(renewed.clone().map(|(at, header)| Renewed { at, header, ttls_ms }));
            }
        }
    }

    /// Writes renewals. Each stream has checked the rights of its caller. An error would end all these streams, so the
    /// request is repeated while too many writes are open.
    async fn write_renewals(&self, request: &StoreRequest) -> Result<(Index, ResponseHeader, StoreResponse), Failure> {
        let (own, deadline) = (Login::of_node(), Instant::now() + CALL_TIME_MAX);
        loop {
            match self.request_at(Call::detached(&own, deadline), request).await {
                Err(failure) if failure == Failure::TOO_MANY && Instant::now() < deadline => sleep(RETRY_AFTER).await,
                written => return written,
            }
        }
    }

    async fn renew(&self, ids: Vec<LeaseId>) -> Result<Renewed, Failure> {
        let (done, renewed) = oneshot::channel();
        self.renewals.queue.try_send(Renewal { ids, done }).map_err(|_| Failure::TOO_MANY)?;
        renewed.await.unwrap_or(Err(Failure::STOPPED))
    }

    pub async fn grant_lease(
        &self,
        call: Call<'_>,
        request: Result<LeaseGrantRequest, Failure>,
    ) -> Result<LeaseGrantResponse, Failure> {
        let LeaseGrantRequest { ttl, id } = request?;
        let election_timeout_ms = self.node_status(true).await?.content.election_timeout_ms;
        let ttl = leases::granted_ttl(ttl, election_timeout_ms)?;
        // Chosen before the request is sent, so that a repeated grant is the same one.
        let id = if id == 0 { random_lease_id() } else { LeaseId(id) };
        let header = self.grant(call, id, Duration::from_secs(ttl.unsigned_abs())).await?;
        Ok(LeaseGrantResponse { header: Some(header), id: id.0, ttl })
    }

    pub async fn grant(&self, call: Call<'_>, id: LeaseId, ttl: Duration) -> Result<ResponseHeader, Failure> {
        let ttl_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
        call.login.meter(|load| load.count_lease_requests(1));
        self.request(call, &StoreRequest::GrantLease { id, ttl_ms }).await.map(|(header, _)| header)
    }

    /// One answer for each request, in their order; an unknown lease has a time to live of zero.
    pub async fn keep_alive(&self, mut requests: Requests, login: &Login, messages: &Messages) -> Result<(), Failure> {
        while let Some(LeaseKeepAliveRequest { id }) = requests.next().await? {
            let mut ids = vec![LeaseId(id)];
            while ids.len() < STREAM_RENEWALS_MAX
                && let Poll::Ready(Some(LeaseKeepAliveRequest { id })) = requests.take()?
            {
                ids.push(LeaseId(id));
            }
            self.await_rights(login, Instant::now() + CALL_TIME_MAX).await?;
            self.permit_renewals(login, &ids).await?;
            login.meter(|load| load.count_lease_requests(ids.len()));
            self.principals.gate.note_renewal();
            login.count(ids.len(), ids.len(), size_of_val(&ids[..]));
            let Renewed { header, ttls_ms, .. } = self.renew(ids.clone()).await?;
            for (LeaseId(id), ttl_ms) in ids.into_iter().zip(ttls_ms) {
                let answer = LeaseKeepAliveResponse { header: Some(header), id, ttl: leases::seconds(ttl_ms) };
                if messages.send(Ok(encode(&answer))).await.is_err() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Checks whether a program may renew these leases: it must be able to write their keys.
    async fn permit_renewals(&self, login: &Login, ids: &[LeaseId]) -> Result<(), Failure> {
        // Asks the event loop, because `needs_users` may be outdated until a write is refused. The node writes renewals
        // in its own name, so they are not refused for lack of rights.
        let now = self.present_users(login).await;
        if !login.is_limited() && !now.as_ref().map_or(self.needs_users(), |view| view.users.is_some()) {
            return Ok(());
        }
        let needs = || ids.iter().map(|id| Need::Lease(Access::Write, *id));
        let view = self.state_from(now?.at).await?.permit(login, needs())?;
        let is_limited = login.is_limited() || leases::is_limiting(&view.content, login.user(view.users.as_deref())?);
        // A lease without keys shows no owner, and this node may only lack the entries that gave it some.
        if is_limited && ids.iter().any(|id| view.content.map().leases().keys_of(*id).next().is_none()) {
            drop(view);
            self.state(false).await?.permit(login, needs())?;
        }
        Ok(())
    }

    pub async fn time_to_live(
        &self,
        call: Call<'_>,
        request: Result<LeaseTimeToLiveRequest, Failure>,
    ) -> Result<LeaseTimeToLiveResponse, Failure> {
        let LeaseTimeToLiveRequest { id, keys } = request?;
        if self.needs_users() {
            self.check_user(NeededUser::Any, call.login).await?;
        }
        self.await_rights(call.login, call.deadline).await?;
        // Log time stands still while nothing is written. This writes an empty renewal, which advances it.
        let now = self.renew(Vec::new()).await?.at;
        call.login.count(0, 1, 0);
        let state = self.state_from(now).await?;
        call.login.user(state.users())?;
        let need = (keys || call.login.is_limited()).then_some(Need::Lease(Access::Read, LeaseId(id)));
        let view = state.permit(call.login, need)?;
        let header = Some(self.header(view.etcd_revision, view.term));
        Ok(LeaseTimeToLiveResponse { header, ..leases::time_to_live(&view.content, id, keys) })
    }

    pub async fn leases(&self, call: Call<'_>) -> Result<LeaseLeasesResponse, Failure> {
        self.check_capable(ENTRY_VERSION_OF_REQUESTS).await?;
        let view = self.state(false).await?.permit_all_leases(call.login)?;
        let header = Some(self.header(view.etcd_revision, view.term));
        // As in etcd, an empty list needs no valid token.
        let is_empty = view.content.map().leases().is_empty();
        let user = if is_empty { None } else { call.login.user(view.users.as_deref())?.map(str::to_owned) };
        let state = view.content;
        let is_long = ReadCost::new(state.map()).and_leases().is_long();
        let all = self.compute(is_long, move || leases::all(&state, user.as_deref())).await?;
        Ok(LeaseLeasesResponse { header, ..all })
    }
}

/// Takes the oldest renewals, as many as one entry may have.
fn take_entry(waiting: &mut Vec<Renewal>) -> Vec<Renewal> {
    let mut count = 0;
    let fitting = waiting.iter().take_while(|renewal| {
        count += renewal.ids.len();
        count <= RENEWALS_MAX
    });
    let fitting = fitting.count();
    waiting.drain(..fitting).collect()
}

#[cfg(test)]
mod tests {
    use super::super::testing;
    use super::*;

    #[tokio::test]
    async fn renewals_need_a_user_from_the_first_one_on() {
        let (_node, setup, service) = testing::serve();
        testing::need_users(&service).await;
        let restarted = Service::start(&setup).expect("it starts");
        let nobody = restarted.access.caller(Vec::new(), [127, 0, 0, 1].into()).login;
        let refused = restarted.permit_renewals(&nobody, &[LeaseId(7)]).await;
        assert_eq!(refused, Err(Failure::NO_USER_NAME));
        restarted.permit_renewals(&Login::of_node(), &[LeaseId(7)]).await.expect("it is a user");
    }

    #[test]
    fn many_renewals_share_entries_of_limited_length() {
        let renewal = |ids: usize| Renewal { ids: vec![LeaseId(7); ids], done: oneshot::channel().0 };
        let mut waiting: Vec<Renewal> = (0..1_000).map(|_| renewal(1)).chain([renewal(STREAM_RENEWALS_MAX)]).collect();
        waiting.push(renewal(0));
        let mut entries = Vec::new();
        while !waiting.is_empty() {
            entries.push(take_entry(&mut waiting).iter().map(|renewal| renewal.ids.len()).sum::<usize>());
        }
        assert_eq!(entries, [512, 488, 64]);
    }
}
