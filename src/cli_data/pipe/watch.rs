//! One watch of `raftctl pipe`: reports the existing keys, if the user asked for them, and then each change.
//!
//! Pure: it chooses the next request, and turns answers into lines.

use std::time::{Duration, Instant};

use raftctl_client::{Aim, Call, ClientError, Completion, Footprint, Initial, Reply, Watcher};
use raftctl_kv::api::{Answer, Consistency, KeyChange, Keys, Query, RequestBody};
use raftctl_raft::Index;
use serde_json::{Value, json};

use super::protocol::{self, Start};

pub(crate) struct Watch {
    keys: Keys,
    previous: bool,
    /// Time for an answer until the watch follows changes.
    timeout: Duration,
    stage: Stage,
    /// The existing keys that it has read.
    initial: Option<Initial>,
    /// The line of the last existing key so far. It waits for the next page, which shows whether it is the last of all.
    held_back: Option<Value>,
    /// Whether the request was answered. From then on, lines with events follow.
    pub is_open: bool,
}

enum Stage {
    /// Requests the present revision, from which a watch without a start begins.
    Opening {
        from: Option<Index>,
    },
    /// Reads the existing keys, page by page.
    Reading,
    Following(Watcher),
}

impl Watch {
    pub(crate) fn new(keys: Keys, start: Start, previous: bool, timeout: Duration) -> Watch {
        let (stage, initial) = match start {
            Start::Now => (Stage::Opening { from: None }, None),
            Start::From(from) => (Stage::Opening { from: Some(from) }, None),
            Start::Initial => (Stage::Reading, Some(Initial::new(keys.clone()))),
        };
        Watch { keys, previous, timeout, stage, initial, held_back: None, is_open: false }
    }

    /// Whether it has reported all existing keys.
    pub(crate) fn is_following(&self) -> bool {
        matches!(self.stage, Stage::Following(_))
    }

    /// The next request, as the call `token`.
    pub(crate) fn call(&self, token: u64, now: Instant) -> Call {
        let (query, at_least) = match &self.stage {
            Stage::Following(watcher) => return watcher.call(token, now),
            Stage::Opening { .. } => (Query::Get { key: self.keys.first().to_vec() }, Index(0)),
            Stage::Reading => {
                self.initial.as_ref().and_then(Initial::question).expect("it follows changes once all was read")
            }
        };
        let ask = RequestBody::Read { query, consistency: Consistency::Linearizable, at_least };
        let aim = Aim::of(&ask);
        Call { token, ask, aim, deadline: now + self.timeout }
    }

    /// As `call`. The first request keeps its place among the writes of its keys, so that the watch begins at its line.
    pub(crate) fn call_in_order(&self, token: u64, now: Instant) -> (Call, Option<Footprint>) {
        (self.call(token, now), (!self.is_open).then(|| Footprint::of_watch(&self.keys)))
    }

    /// The lines for an answer, for the request `id`.
    ///
    /// # Errors
    /// As `Watcher::take`. After an error that may be retried, `call` returns the same request again.
    pub(crate) fn take(&mut self, completion: Completion, id: &Value, base64: bool) -> Result<Vec<Value>, ClientError> {
        let event = |change: &KeyChange| protocol::event(id, change, base64);
        if let Stage::Following(watcher) = &mut self.stage {
            let changes = watcher.take(completion)?;
            let is_new = |change: &&KeyChange| self.initial.as_ref().is_none_or(|initial| !initial.shows(change));
            return Ok(changes.iter().filter(is_new).map(event).collect());
        }
        let reply = completion.result?;
        let mut lines = Vec::new();
        if !self.is_open {
            lines.push(json!({"id": id, "ok": true, "at": revision_of(&reply)?.0, "node": reply.node}));
        }
        let after = match (&self.stage, &mut self.initial) {
            (Stage::Opening { from: Some(from) }, _) => Some(from.prev()),
            (_, Some(initial)) => {
                let existing = initial.take(reply)?;
                lines.extend(self.held_back.take());
                lines.extend(existing.iter().map(|change| {
                    let mut line = event(change);
                    line["initial"] = json!(true);
                    line
                }));
                let is_done = initial.question().is_none();
                match lines.last_mut() {
                    // A field of an existing line, because programs take each further line for an event.
                    Some(last) if is_done => last["initial_done"] = json!(true),
                    _ if existing.is_empty() => {}
                    _ => self.held_back = lines.pop(),
                }
                is_done.then(|| initial.since())
            }
            (_, None) => Some(revision_of(&reply)?),
        };
        self.is_open = true;
        if let Some(after) = after {
            self.stage = Stage::Following(Watcher::new(self.keys.clone(), after, self.previous));
        }
        Ok(lines)
    }
}

/// The revision that a read shows.
fn revision_of(reply: &Reply) -> Result<Index, ClientError> {
    match reply.answer {
        Answer::Value { at, .. } | Answer::Items { at, .. } => Ok(at),
        _ => Err(ClientError::Invalid { because: "a read got an unexpected response".into() }),
    }
}
