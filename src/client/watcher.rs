//! Follows keys: decides which changes to request next, so that none is missed and none is reported twice, whichever
//! node answers.
//!
//! A watcher remembers the last change that it has received. A node answers with the later changes, or waits for one.
//! Any node can answer, since all nodes keep the same changes.

use std::time::{Duration, Instant};

use raftctl_kv::api::{Answer, KeyChange, Keys, RequestBody};
use raftctl_raft::Index;

use crate::{Aim, Call, Client, ClientError, Completion};

/// Time for which a node holds one request until there is a change.
pub const WATCH_WAIT: Duration = Duration::from_secs(10);

/// Additional time for the answer after that wait.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(5);

/// A set of keys, and the index up to which it was followed.
#[derive(Clone, Debug)]
pub struct Watcher {
    keys: Keys,
    after: Index,
    previous: bool,
}

impl Watcher {
    /// Follows `keys` from the changes after `after` on. With `previous`, each change also has the previous item.
    pub fn new(keys: Keys, after: Index, previous: bool) -> Watcher {
        Watcher { keys, after, previous }
    }

    /// Index up to which all changes were returned.
    pub fn told(&self) -> Index {
        self.after
    }

    /// The next request, as a call with this token. Only one may be open: its answer says where the next one begins.
    pub fn call(&self, token: u64, now: Instant) -> Call {
        let Watcher { keys, after, previous } = self.clone();
        let ask = RequestBody::Watch { keys, after, previous, wait: WATCH_WAIT };
        Call { token, ask, aim: Aim::Anyone, deadline: now + WATCH_WAIT + ANSWER_TIME_MAX }
    }

    /// Returns the changes in the answer, oldest first; none when nothing has happened.
    ///
    /// # Errors
    /// `ClientError::Compacted` if the nodes no longer keep the next changes, or an error of the client. After an error
    /// that `may_retry`, `call` returns the same request again.
    pub fn take(&mut self, completion: Completion) -> Result<Vec<KeyChange>, ClientError> {
        match completion.result?.answer {
            Answer::Changes { changes, up_to } => {
                self.after = self.after.max(up_to);
                Ok(changes)
            }
            _ => Err(ClientError::Invalid { because: "a watch got an unexpected response".into() }),
        }
    }
}

impl Client {
    /// Waits for the next changes that `watcher` follows, and returns at least one. No other call may be open. A caller
    /// that drops this future before it is done calls `abandon` before the next call. No change is lost then.
    ///
    /// # Errors
    /// As `Watcher::take`. That no node answers for a while is no error: the client repeats the request.
    pub async fn changes(&mut self, watcher: &mut Watcher) -> Result<Vec<KeyChange>, ClientError> {
        loop {
            let Call { ask, aim, .. } = watcher.call(0, Instant::now());
            let result = self.call(ask, aim, WATCH_WAIT + ANSWER_TIME_MAX).await;
            match watcher.take(Completion { token: 0, result }) {
                Ok(changes) if changes.is_empty() => {}
                Err(error) if error.may_retry() => {}
                outcome => return outcome,
            }
        }
    }
}
