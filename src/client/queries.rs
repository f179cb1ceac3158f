//! Reads of more than one key: ranges in any order and at past revisions, and leases. They write nothing, and need only
//! the right to read.

use std::time::{Duration, Instant};

use raftctl_kv::api::{Answer, Consistency, RequestBody};
use raftctl_kv::codec::client::{Question, decode_page, encode_query};
use raftctl_kv::state_machine::{
    LeaseId, LeaseInfo, QueryResponse, QueryResult, RangeQuery, RangeResponse, StoreQuery,
};
use raftctl_raft::Index;

use crate::calls::unexpected_response;
use crate::{Aim, Call, Client, ClientError, Reply};

/// The result of a query, and the index as of which it is true.
#[derive(Clone, Debug, PartialEq)]
pub struct Found {
    /// Index as of which this is true, unless the query names a revision.
    pub at: Index,
    /// An error means that there is nothing to return.
    pub result: QueryResult,
    /// Name of the node that answered.
    pub node: String,
    /// For a page of a listing: the leases of its keys.
    pub(crate) leases: Vec<LeaseInfo>,
}

impl Found {
    /// Reads the reply to a call of `query_call`.
    ///
    /// # Errors
    /// The reply belongs to another kind of request, or is of a later version.
    pub fn of(reply: Reply) -> Result<Found, ClientError> {
        let Answer::Found { result, at } = reply.answer else { return Err(unexpected_response("a query")) };
        let (result, leases) = decode_page(result).map_err(|_| unexpected_response("a query"))?;
        Ok(Found { at, result, node: reply.node, leases })
    }
}

/// The client that holds a lock, or leads in an election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockHolder {
    pub key: Vec<u8>,
    /// The value that it has proposed.
    pub value: Vec<u8>,
    /// Its fencing token: later holders have higher ones.
    pub token: Index,
    pub lease: LeaseId,
}

impl LockHolder {
    /// Whether a client of a lock has written this key: it ends with the id of its lease. Any other key with the prefix of
    /// a lock blocks that lock, but holds nothing.
    pub fn is_lock_key(key: &[u8], lease: LeaseId) -> bool {
        lease.is_holder_in(key)
    }

    /// The holder in the response to `RangeQuery::lock_holder`.
    pub(crate) fn in_range(range: &RangeResponse) -> Option<LockHolder> {
        range.entries.first().filter(|entry| LockHolder::is_lock_key(entry.key(), entry.lease())).map(|entry| {
            LockHolder {
                key: entry.key().to_vec(),
                value: entry.value().to_vec(),
                token: Index(entry.created()),
                lease: entry.lease(),
            }
        })
    }
}

/// The call with this token for `question`, for callers that keep many calls open. `Found::of` reads the reply.
pub fn query_call(token: u64, question: &Question, deadline: Instant) -> Call {
    let ask = RequestBody::Query(encode_query(question));
    Call { token, ask, aim: aim_of(question), deadline }
}

pub(crate) fn aim_of(question: &Question) -> Aim {
    match (&question.query, question.consistency) {
        // Only the leader knows how much time a lease has left.
        (StoreQuery::Leases { .. }, _) | (_, Consistency::Lease) => Aim::Leader,
        (_, Consistency::Linearizable) => Aim::Read,
        (_, Consistency::Stale) => Aim::Anyone,
    }
}

impl Client {
    /// Runs `query`. No other call may be open.
    ///
    /// # Errors
    /// No answer came within `timeout`, or the request was refused; it can always be repeated safely. Members of a
    /// version that does not know queries refuse them as `Invalid`.
    pub async fn query(
        &mut self,
        query: StoreQuery,
        consistency: Consistency,
        at_least: Index,
        timeout: Duration,
    ) -> Result<Found, ClientError> {
        let question = Question::new(query, consistency, at_least);
        let ask = RequestBody::Query(encode_query(&question));
        Found::of(self.call(ask, aim_of(&question), timeout).await?)
    }

    /// Reads which client holds the lock `name`, or leads in the election of that name, and as of which index.
    ///
    /// # Errors
    /// As `query`.
    pub async fn lock_holder(
        &mut self,
        name: &[u8],
        timeout: Duration,
    ) -> Result<(Option<LockHolder>, Index), ClientError> {
        let query = StoreQuery::Range { query: RangeQuery::lock_holder(name), skip: 0 };
        let found = self.query(query, Consistency::Linearizable, Index(0), timeout).await?;
        let Ok(QueryResponse::Range(range)) = found.result else { return Err(unexpected_response("a query")) };
        Ok((LockHolder::in_range(&range), found.at))
    }
}
