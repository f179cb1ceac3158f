//! One call at a time, for programs that do one thing after another. A program that keeps many requests open uses
//! `Client::submit` and `Client::completions`.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, Consistency, Item, Query, RequestBody};
use raftctl_kv::codec::entry::{
    SESSION_TAG_BYTES_MAX, encode_store_request, encode_update, encoded_bytes_max, unpack_response,
};
use raftctl_kv::state_machine::{Outcome, StoreRequest, StoreResult, Update};
use raftctl_raft::{Index, Term};

use crate::{Aim, Client, ClientError, Reply};

/// A write that was applied.
#[derive(Clone, Debug, PartialEq)]
pub struct Written {
    /// Index of its entry: the revision of what it changed.
    pub revision: Index,
    pub term: Term,
    /// The result. A condition that did not hold is an outcome, not an error.
    pub outcome: Outcome,
    /// Name of the node that answered.
    pub node: String,
}

/// A request that was applied, or rejected as a whole.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Answered {
    /// Index of its entry: the revision of what it changed.
    pub revision: Index,
    pub term: Term,
    /// An error means that nothing took effect.
    pub result: StoreResult,
    /// Name of the node that answered.
    pub node: String,
}

impl Answered {
    /// Reads the reply to a call that has sent the bytes of `encode_request`.
    ///
    /// # Errors
    /// The reply belongs to another kind of request, or is of a later version.
    pub fn of(reply: Reply) -> Result<Answered, ClientError> {
        let Answer::Written { revision, term, outcome } = reply.answer else {
            return Err(unexpected_response("a request"));
        };
        let result = unpack_response(outcome).map_err(|_| unexpected_response("a request"))?;
        Ok(Answered { revision, term, result, node: reply.node })
    }
}

/// The result of reading one key.
#[derive(Clone, Debug, PartialEq)]
pub struct Read {
    /// None: there is no such key.
    pub item: Option<Item>,
    /// Index as of which this is true. A later read that passes it as `at_least` sees no older state.
    pub at: Index,
    pub node: String,
}

/// A write as `RequestBody::Write` carries it, with room for the tag of a session.
pub fn encode(update: &Update) -> Bytes {
    let mut out = BytesMut::with_capacity(encoded_bytes_max(update) + SESSION_TAG_BYTES_MAX);
    encode_update(update, &mut out);
    out.freeze()
}

/// A request as `RequestBody::Write` carries it. `Answered::of` reads the reply.
pub fn encode_request(request: &StoreRequest) -> Bytes {
    let mut out = BytesMut::new();
    encode_store_request(request, &mut out);
    out.reserve(SESSION_TAG_BYTES_MAX);
    out.freeze()
}

impl Client {
    /// Sends a request, as `write` sends an update.
    ///
    /// # Errors
    /// As `write`.
    pub async fn request(&mut self, request: &StoreRequest, timeout: Duration) -> Result<Answered, ClientError> {
        let body = RequestBody::Write(encode_request(request));
        Answered::of(self.call(body, Aim::Leader, timeout).await?)
    }

    /// Writes, and waits at most `timeout` for the outcome. No other call may be open.
    ///
    /// # Errors
    /// See `ClientError`, which says whether the write may have had an effect. With a session it is `Unknown` only if
    /// `timeout` passed, or the session ended, before an answer came.
    pub async fn write(&mut self, update: &Update, timeout: Duration) -> Result<Written, ClientError> {
        let Reply { answer, node } = self.call(RequestBody::Write(encode(update)), Aim::Leader, timeout).await?;
        match answer {
            Answer::Written { revision, term, outcome } => Ok(Written { revision, term, outcome, node }),
            _ => Err(unexpected_response("a write")),
        }
    }

    /// Reads one key, as of `at_least` or later. No other call may be open.
    ///
    /// # Errors
    /// No answer came within `timeout`, or the request was refused; reading again is always safe.
    pub async fn get(
        &mut self,
        key: impl Into<Vec<u8>>,
        consistency: Consistency,
        at_least: Index,
        timeout: Duration,
    ) -> Result<Read, ClientError> {
        let ask = RequestBody::Read { query: Query::Get { key: key.into() }, consistency, at_least };
        let aim = Aim::of(&ask);
        let Reply { answer, node } = self.call(ask, aim, timeout).await?;
        match answer {
            Answer::Value { item, at } => Ok(Read { item, at, node }),
            _ => Err(unexpected_response("a read")),
        }
    }
}

pub(crate) fn unexpected_response(what: &str) -> ClientError {
    ClientError::Invalid { because: format!("{what} got an unexpected response").into() }
}
