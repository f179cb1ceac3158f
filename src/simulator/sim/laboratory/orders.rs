//! What a learner can order, and what becomes of it. The JSON is that of the page of `raftctl view`.

use raftctl_kv::api::Answer;
use raftctl_kv::codec::{Entry, Kind, decode_entry};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::{Rule, Rules};
use raftctl_router::{ClientError, Completion};
use serde::{Deserialize, Serialize};

/// What a learner does to the nodes, as the page of `raftctl view` sends it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
pub enum Order {
    Kill {
        node: String,
    },
    Pause {
        node: String,
    },
    Resume {
        node: String,
    },
    Start {
        node: String,
    },
    Restart {
        node: String,
    },
    Isolate {
        node: String,
    },
    Cut {
        node: String,
        from: String,
        #[serde(default)]
        one_way: bool,
    },
    /// Cuts all links between these nodes and the others.
    Split {
        nodes: Vec<String>,
        from: Vec<String>,
    },
    /// Makes links or the disk slow, or links lossy, or lets the node ask for votes.
    Fault {
        node: String,
        fault: InjectedFault,
    },
    /// Restores the links of this node, or all links, and their speed.
    Heal {
        #[serde(default)]
        node: Option<String>,
    },
    /// Writes at this node, or at the leader. Without a value, it adds one to a number.
    Write {
        #[serde(default)]
        node: Option<String>,
        key: String,
        #[serde(default)]
        value: Option<String>,
        #[serde(default)]
        timeout_ms: Option<u64>,
    },
    /// Reads a key at this node, or at any. A stale read returns what that node knows.
    Read {
        #[serde(default)]
        node: Option<String>,
        key: String,
        #[serde(default)]
        stale: bool,
        #[serde(default)]
        timeout_ms: Option<u64>,
    },
    /// Adds a node.
    Join,
    /// Hands the leadership over to this node.
    Transfer {
        node: String,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InjectedFault {
    Late,
    Loss,
    SlowDisk,
    Campaign,
}

/// What became of an order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Outcome {
    pub ok: bool,
    /// Why it has failed; empty after a success.
    pub says: String,
    /// The value that was written or read; none if a read has found no key.
    pub value: Option<String>,
    /// The index of the entry that a write has created.
    pub revision: Option<u64>,
}

impl Outcome {
    pub(super) fn done() -> Outcome {
        Outcome { ok: true, ..Outcome::default() }
    }

    pub(super) fn refused(says: impl Into<String>) -> Outcome {
        Outcome { says: says.into(), ..Outcome::default() }
    }
}

/// A log entry, with the fields of `raftctl.entry/v1` that the page shows.
#[derive(Clone, Debug, Serialize)]
pub struct LoggedEntry {
    pub index: u64,
    pub term: u64,
    pub kind: &'static str,
    pub says: String,
    pub payload_bytes: u32,
}

/// The outcome of a request, in the words of the command line.
pub(super) fn outcome(completion: Completion, written: Option<String>) -> Outcome {
    let what = if written.is_some() { "the write" } else { "the read" };
    match completion.result.map(|reply| reply.answer) {
        Ok(Answer::Written { revision, .. }) => {
            Outcome { value: written, revision: Some(revision.0), ..Outcome::done() }
        }
        Ok(Answer::Value { item, .. }) => {
            Outcome { value: item.map(|item| String::from_utf8_lossy(&item.value).into_owned()), ..Outcome::done() }
        }
        Ok(_) => Outcome::refused("the answer is not understood"),
        Err(ClientError::Unknown(_)) => {
            Outcome { value: written, ..Outcome::refused(format!("{what} may or may not have been applied")) }
        }
        Err(_) => Outcome { value: written, ..Outcome::refused(format!("{what} failed and had no effect")) },
    }
}

/// All rules but those in the list, which are separated by commas.
///
/// # Errors
/// Which rule is unknown, as a sentence.
pub fn rules_without(list: &str) -> Result<Rules, String> {
    let broken = list.split(',').filter(|id| !id.is_empty());
    let mut rules = broken.map(|id| id.parse::<Rule>().map_err(|_| format!("There is no rule called {id}.")));
    rules.try_fold(Rules::sound(), |rules, rule| Ok(rules.and_without(rule?)))
}

/// What an entry says, as `raftctl log show` prints it.
pub(super) fn describe(kind: Kind, payload: &[u8]) -> String {
    match decode_entry(kind, payload) {
        Ok(Entry::Noop) => "no-op".to_owned(),
        Ok(Entry::Config { config, .. }) => format!("config {}", config.sets().map_nodes(|id| config.name_of(id))),
        Ok(Entry::Command(Command { key, operation })) => {
            let key = String::from_utf8_lossy(&key).into_owned();
            match operation {
                Operation::Put { value } => format!("put {key} = {}", String::from_utf8_lossy(&value)),
                Operation::Incr { by } => format!("incr {key} by {by}"),
                _ => format!("write {key}"),
            }
        }
        Ok(Entry::Tick { elapsed_ms }) => format!("tick {elapsed_ms} ms"),
        Ok(_) => "a write".to_owned(),
        Err(error) => format!("not understood: {error}"),
    }
}
