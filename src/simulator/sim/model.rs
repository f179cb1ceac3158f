//! A model of the key-value map for one key, written from its documentation and not from its code.
//!
//! Histories are judged against this model, so a fault of the state machine shows as a fault of the history.

use raftctl_kv::state_machine::{Current, Expect, Operation, Outcome, Rejection};

/// Content of a key; none if it is absent.
pub type Content = Option<Vec<u8>>;

/// A client's request for one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Write(Operation),
    /// Sees every write that was acknowledged before the request.
    Read,
    /// May return an old value. If the client asks for it, the value is as new as the newest that the client has seen.
    StaleRead,
}

impl Action {
    pub fn is_write(&self) -> bool {
        matches!(self, Action::Write(_))
    }
}

/// The answer that a client gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientAnswer {
    Written(Outcome),
    Value(Content),
}

/// Placeholder for the content of a key when a condition failed, if the store did not report it. No real answer has
/// this revision.
pub const UNREPORTED: Current = Current { value: Vec::new(), revision: u64::MAX, version: u64::MAX };

/// Applies an action to `content`, and returns the new content and the expected answer. Conditions on revisions are not
/// modelled.
pub fn apply(content: &Content, action: &Action, value_bytes_max: u64) -> (Content, ClientAnswer) {
    let operation = match action {
        Action::Read | Action::StaleRead => return (content.clone(), ClientAnswer::Value(content.clone())),
        Action::Write(operation) => operation,
    };
    let store = |value: Vec<u8>, outcome: Outcome| {
        let size_bytes = value.len() as u64;
        if size_bytes > value_bytes_max {
            let because = Rejection::ValueTooLarge { size_bytes, limit_bytes: value_bytes_max };
            return (content.clone(), ClientAnswer::Written(Outcome::Rejected { because }));
        }
        (Some(value), ClientAnswer::Written(outcome))
    };
    match operation {
        Operation::Put { value } => store(value.clone(), Outcome::Written),
        Operation::Delete => (None, ClientAnswer::Written(Outcome::Deleted { found: content.is_some() })),
        Operation::Append { value } => {
            let mut joined = content.clone().unwrap_or_default();
            joined.extend_from_slice(value);
            store(joined, Outcome::Written)
        }
        Operation::Incr { by } => {
            let old = content.as_ref().map_or(Some(0), |text| number(text));
            match old.map(|old| old.checked_add(*by)) {
                None => rejected(content, Rejection::NotANumber),
                Some(None) => rejected(content, Rejection::Overflow),
                Some(Some(value)) => store(value.to_string().into_bytes(), Outcome::Incremented { value }),
            }
        }
        Operation::Cas { expect, value } => {
            let holds = match expect {
                Expect::Absent => content.is_none(),
                Expect::Value(wanted) => content.as_ref() == Some(wanted),
                Expect::Revision(_) => false,
            };
            if holds {
                return store(value.clone(), Outcome::Written);
            }
            (content.clone(), ClientAnswer::Written(Outcome::ConditionFailed { current: None }))
        }
        // Keys do not expire in the model: its clients lease keys only for longer than their whole history.
        Operation::Lease { .. } => {
            (content.clone(), ClientAnswer::Written(Outcome::Leased { found: content.is_some() }))
        }
    }
}

/// Whether an answer is the one that the model gives. After a failed condition only the value is compared, since the
/// model keeps no revisions.
pub fn agrees(content: &Content, expected: &ClientAnswer, heard: &ClientAnswer) -> bool {
    match (expected, heard) {
        (
            ClientAnswer::Written(Outcome::ConditionFailed { .. }),
            ClientAnswer::Written(Outcome::ConditionFailed { current }),
        ) => *current == Some(UNREPORTED) || current.as_ref().map(|current| &current.value) == content.as_ref(),
        _ => expected == heard,
    }
}

fn rejected(content: &Content, because: Rejection) -> (Content, ClientAnswer) {
    (content.clone(), ClientAnswer::Written(Outcome::Rejected { because }))
}

fn number(text: &[u8]) -> Option<i64> {
    core::str::from_utf8(text).ok()?.parse().ok()
}
