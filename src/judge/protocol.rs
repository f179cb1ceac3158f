//! The protocol between the judge and a node: one JSON object per line, with the names of the Raft paper.
//!
//! `docs/learn/judge.md` describes every line for authors of nodes. The output of a node is parsed strictly, so that a typing
//! mistake is reported instead of ignored.

use std::collections::BTreeSet;
use std::sync::Arc;

use raftctl_kv::codec::text::json::{fault_in, in_one_line};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::plan::NODES_MAX;
use super::{name, names};

/// Values of the field `type` in the lines of a node.
const TYPES: [&str; 10] = [
    "store",
    "RequestVote",
    "RequestVoteReply",
    "AppendEntries",
    "AppendEntriesReply",
    "InstallSnapshot",
    "InstallSnapshotReply",
    "answer",
    "redirect",
    "done",
];

/// The mistake in a line that a node has printed, and how to fix it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Complaint {
    pub what: String,
    pub fix: String,
}

/// The persistent state of a node (figure 2). A node stores its log without the entries that its snapshot covers. The
/// judge adds them again, so that all checks see the whole log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Stored {
    pub current_term: u64,
    // A node must write null if it has not voted. Without the attribute, serde would also accept a missing field.
    #[serde(deserialize_with = "Option::deserialize")]
    pub voted_for: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Snapshot>,
    pub log: Vec<Entry>,
}

/// The state up to an entry, as the program writes it (figure 13).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Snapshot {
    pub last_included_index: u64,
    pub last_included_term: u64,
    pub data: Value,
}

/// An entry of a log; its index is its place, from 1 on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    pub term: u64,
    #[serde(serialize_with = "write_shared", deserialize_with = "read_shared")]
    pub command: Arc<Value>,
}

fn write_shared<S: Serializer>(command: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    command.serialize(serializer)
}

fn read_shared<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<Value>, D::Error> {
    Value::deserialize(deserializer).map(Arc::new)
}

/// The request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Command {
    pub id: u64,
    pub op: &'static str,
    #[serde(skip_serializing_if = "str::is_empty")]
    pub key: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
}

/// A message between two nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum Message {
    RequestVote {
        term: u64,
        candidate_id: String,
        last_log_index: u64,
        last_log_term: u64,
    },
    RequestVoteReply {
        term: u64,
        vote_granted: bool,
    },
    AppendEntries {
        term: u64,
        leader_id: String,
        prev_log_index: u64,
        prev_log_term: u64,
        entries: Vec<Entry>,
        leader_commit: u64,
    },
    AppendEntriesReply {
        term: u64,
        success: bool,
        match_index: u64,
    },
    InstallSnapshot {
        term: u64,
        leader_id: String,
        last_included_index: u64,
        last_included_term: u64,
        data: Value,
    },
    InstallSnapshotReply {
        term: u64,
        match_index: u64,
    },
}

/// The server states of the paper (figure 4).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// A message to a node that comes from the judge and not from another node.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum JudgeLine<'a> {
    Init {
        id: String,
        peers: Vec<String>,
        #[serde(flatten)]
        stored: &'a Stored,
        /// The initial members of the cluster; none if the members never change.
        #[serde(skip_serializing_if = "Option::is_none")]
        members: Option<Vec<String>>,
        /// Maximum number of committed entries in the log. A node must take a snapshot before there are more.
        #[serde(rename = "maxLog", skip_serializing_if = "Option::is_none")]
        log_max: Option<u64>,
    },
    Wake {},
    Command {
        command: &'a Command,
    },
}

/// A line that a node has printed.
#[derive(Clone, Debug, PartialEq)]
pub enum NodeLine {
    Store(Stored),
    Send { to: usize, message: Message, extra: Option<Value> },
    Answer { id: u64, value: Value },
    Redirect { id: u64, leader: Option<usize> },
    Done { role: Role, commit_index: u64, wake_at: Option<u64> },
}

impl Message {
    pub fn term(&self) -> u64 {
        match self {
            Message::RequestVote { term, .. }
            | Message::RequestVoteReply { term, .. }
            | Message::AppendEntries { term, .. }
            | Message::AppendEntriesReply { term, .. }
            | Message::InstallSnapshot { term, .. }
            | Message::InstallSnapshotReply { term, .. } => *term,
        }
    }
}

impl Stored {
    /// Index of the last entry that the snapshot covers; zero without one.
    pub fn snapshot_end(&self) -> u64 {
        self.snapshot.as_ref().map_or(0, |snapshot| snapshot.last_included_index)
    }

    /// As the node has stored it: without the entries that its snapshot covers.
    pub fn as_stored(&self) -> Stored {
        let covered = usize::try_from(self.snapshot_end()).unwrap_or(usize::MAX);
        Stored { log: self.log.iter().skip(covered).cloned().collect(), ..self.clone() }
    }
}

/// The line that a node reads.
pub fn line<T: Serialize>(what: &T, from: Option<usize>, extra: Option<&Value>, time: u64, random: f64) -> String {
    #[derive(Serialize)]
    struct Line<'a, T> {
        #[serde(flatten)]
        what: &'a T,
        #[serde(skip_serializing_if = "Option::is_none")]
        from: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        extra: Option<&'a Value>,
        time: u64,
        random: f64,
    }
    let line = Line { what, from: from.map(name), extra, time, random };
    in_one_line(serde_json::to_string(&line).expect("lines are plain data")).into_owned()
}

/// Reads what node `at` of `count` has printed.
///
/// # Errors
/// It is not a line of this protocol.
pub fn read(text: &str, at: usize, count: usize) -> Result<NodeLine, Complaint> {
    // Such a line is no debugging output. Most often, Python has printed a dictionary without `json.dumps`.
    let fix = match text.trim_start().starts_with('{') {
        true => "JSON has double quotes, and null, true and false, but no None, True or Infinity",
        false => "stdout is for the judge alone; print debugging output to stderr",
    };
    let Ok(Value::Object(mut fields)) = serde_json::from_str(text) else {
        return Err(complain("not a JSON object", fix));
    };
    let kind = fields.get("type").and_then(Value::as_str).map(str::to_owned);
    match kind.as_deref() {
        Some("store") => {
            fields.remove("type");
            let stored: Stored = read_as("store", fields)?;
            refuse_dummy("store", &stored.log)?;
            Ok(NodeLine::Store(stored))
        }
        Some("answer" | "redirect" | "done") => read_reply(fields, at, count),
        Some(kind) if TYPES.contains(&kind) => {
            let to = fields.remove("to");
            let extra = fields.remove("extra");
            let to = node(to.as_ref(), "to", at, count)?.ok_or_else(|| {
                complain(format!("the `{kind}` names no receiver"), "add `to`, such as \"to\": \"n2\"")
            })?;
            refuse_wrapped(kind, &fields)?;
            let message = read_as(kind, fields)?;
            if let Message::AppendEntries { entries, .. } = &message {
                refuse_dummy(kind, entries)?;
            }
            Ok(NodeLine::Send { to, message, extra })
        }
        Some(other) => {
            let near = TYPES.iter().find(|known| known.eq_ignore_ascii_case(other));
            let fix = near.map_or_else(|| format!("the types are {}", TYPES.join(" ")), |near| format!("use `{near}`"));
            Err(complain(format!("the unknown type `{other}`"), fix))
        }
        None => Err(complain("no `type`", format!("the types are {}", TYPES.join(" ")))),
    }
}

/// An unsigned index that falls below 0 becomes so large that the checks could not add to it.
fn refuse_wrapped(kind: &str, fields: &Map<String, Value>) -> Result<(), Complaint> {
    let wrapped = fields.iter().find(|(field, value)| *field != "data" && value.is_u64() && !value.is_i64());
    wrapped.map_or(Ok(()), |(field, value)| {
        Err(complain(format!("a `{kind}` whose `{field}` is {value}"), "an unsigned number has fallen below 0"))
    })
}

/// Many courses keep a dummy entry at index 0. Among the real entries, it would shift every index by one.
fn refuse_dummy(kind: &str, entries: &[Entry]) -> Result<(), Complaint> {
    match entries.iter().any(|entry| entry.term == 0) {
        true => Err(complain(
            format!("a `{kind}` with an entry of term 0, in which no node leads"),
            "if that is a dummy entry at index 0, keep it in memory only: the first entry of a log has index 1",
        )),
        false => Ok(()),
    }
}

/// A line of a node for the judge or a client.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase", rename_all_fields = "camelCase", deny_unknown_fields)]
enum ToJudge {
    Answer {
        id: u64,
        value: Value,
    },
    Redirect {
        id: u64,
        leader: Value,
    },
    Done {
        role: Role,
        commit_index: u64,
        #[serde(deserialize_with = "Option::deserialize")]
        wake_at: Option<f64>,
    },
}

fn read_reply(fields: Map<String, Value>, at: usize, count: usize) -> Result<NodeLine, Complaint> {
    let kind = fields.get("type").and_then(Value::as_str).unwrap_or_default().to_owned();
    Ok(match read_as(&kind, fields)? {
        ToJudge::Answer { id, value } => NodeLine::Answer { id, value },
        ToJudge::Redirect { id, leader } => {
            NodeLine::Redirect { id, leader: node(Some(&leader), "leader", at, count)? }
        }
        ToJudge::Done { role, commit_index, wake_at } => {
            // The judge counts whole milliseconds.
            let wake_at = wake_at.map(|at| at.ceil().clamp(0.0, 1e12) as u64);
            NodeLine::Done { role, commit_index, wake_at }
        }
    })
}

fn read_as<T: serde::de::DeserializeOwned>(kind: &str, fields: Map<String, Value>) -> Result<T, Complaint> {
    T::deserialize(&fields).map_err(|_| {
        let fault = fault_in::<T>(&fields, Some("type"));
        complain(format!("a `{kind}` that cannot be read: {fault}"), "docs/learn/judge.md lists its fields")
    })
}

/// The number of the other node that `value` names.
fn node(value: Option<&Value>, field: &str, at: usize, count: usize) -> Result<Option<usize>, Complaint> {
    let name_of = match value {
        None | Some(Value::Null) => return Ok(None),
        Some(value) => value.as_str().unwrap_or_default(),
    };
    let found = (0..count).find(|node| *node != at && name(*node) == name_of);
    found.map(Some).ok_or_else(|| {
        let peers: Vec<String> = (0..count).filter(|node| *node != at).map(name).collect();
        let shown = value.map(Value::to_string).unwrap_or_default();
        complain(
            format!("`{field}` is {shown}, which is not a peer of {}", name(at)),
            format!("its peers are {}", peers.join(" ")),
        )
    })
}

pub fn complain(what: impl Into<String>, fix: impl Into<String>) -> Complaint {
    Complaint { what: what.into(), fix: fix.into() }
}

/// The new members in a command that changes them. None for other commands, and if one of the names is unknown.
pub fn members(command: &Value) -> Option<BTreeSet<usize>> {
    let names = command.get("value").filter(|_| command["op"] == "members")?.as_array()?;
    names.iter().map(|one| (0..NODES_MAX).find(|node| one.as_str() == Some(&name(*node)))).collect()
}

/// A command in words.
pub fn described(command: &Value) -> String {
    let field = |name: &str| command.get(name).and_then(Value::as_str);
    match (field("op"), field("key"), field("value")) {
        (Some("put"), Some(key), Some(value)) => format!("put {key}={value}"),
        (Some("get"), Some(key), _) => format!("get {key}"),
        (Some("members"), ..) => format!("members {}", names(members(command).unwrap_or_default())),
        _ if command.is_null() => "nothing".to_owned(),
        _ => "a command of its own".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn complaint(text: &str) -> String {
        let Complaint { what, fix } = read(text, 0, 3).expect_err(text);
        format!("{what}; {fix}")
    }

    #[test]
    fn every_line_of_a_node_is_read() {
        let stored = r#"{"type":"store","currentTerm":2,"votedFor":null,"log":[{"term":1,"command":{"id":4}}]}"#;
        let log = vec![Entry { term: 1, command: serde_json::json!({"id": 4}).into() }];
        let expected = NodeLine::Store(Stored { current_term: 2, log, ..Stored::default() });
        assert_eq!(read(stored, 0, 3), Ok(expected));
        let reply = r#"{"type":"RequestVoteReply","to":"n3","term":2,"voteGranted":true,"extra":[1]}"#;
        let message = Message::RequestVoteReply { term: 2, vote_granted: true };
        assert_eq!(read(reply, 0, 3), Ok(NodeLine::Send { to: 2, message, extra: Some(serde_json::json!([1])) }));
        let done = r#"{"type":"done","role":"leader","commitIndex":1,"wakeAt":150.2}"#;
        assert_eq!(read(done, 0, 3), Ok(NodeLine::Done { role: Role::Leader, commit_index: 1, wake_at: Some(151) }));
        assert_eq!(
            read(r#"{"type":"redirect","id":4,"leader":null}"#, 0, 3),
            Ok(NodeLine::Redirect { id: 4, leader: None })
        );
    }

    #[test]
    fn a_dummy_entry_is_named() {
        let dummy = r#"[{"term":0,"command":null}]"#;
        let append = r#""type":"AppendEntries","to":"n2","term":1,"leaderId":"n1","prevLogIndex":0,"prevLogTerm":0"#;
        for line in [
            format!(r#"{{"type":"store","currentTerm":0,"votedFor":null,"log":{dummy}}}"#),
            format!(r#"{{{append},"leaderCommit":0,"entries":{dummy}}}"#),
        ] {
            assert!(complaint(&line).contains("dummy entry"), "{line}");
        }
    }

    #[test]
    fn only_names_that_the_judge_has_given_are_members() {
        let change = |names: &[&str]| members(&serde_json::json!({"id": 1, "op": "members", "value": names}));
        assert_eq!(change(&["n1", "n5"]), Some(BTreeSet::from([0, 4])));
        for unknown in ["n0", "n6", "n99", "alice", ""] {
            assert_eq!(change(&["n1", unknown]), None, "{unknown}");
        }
    }

    #[test]
    fn errors_in_a_line_are_named() {
        for (text, said) in [
            ("hello", "not a JSON object; stdout is for the judge alone"),
            ("[]", "not a JSON object"),
            (r#"{"type":"AppendEntries","to":"n2","prevLogIndex":18446744073709551615}"#, "fallen below 0"),
            ("{'type': 'done', 'wakeAt': None}", "double quotes"),
            (r#"{"type":"done","role":"leader","commitIndex":0,"wakeAt":Infinity}"#, "no None, True or Infinity"),
            (r#"{"term":1}"#, "no `type`; the types are store RequestVote"),
            (r#"{"type":"requestvote"}"#, "use `RequestVote`"),
            (r#"{"type":"RequestVoteReply","term":1,"voteGranted":true}"#, "names no receiver"),
            (r#"{"type":"RequestVoteReply","to":"n1","term":1,"voteGranted":true}"#, "its peers are n2 n3"),
            (r#"{"type":"RequestVoteReply","to":"n2","term":1,"granted":true}"#, "unknown field `granted`"),
            (r#"{"type":"store","currentTerm":1,"log":[]}"#, "missing field `votedFor`"),
            (r#"{"type":"done","role":"leader","commitIndex":0}"#, "missing field `wakeAt`"),
            (r#"{"type":"done","role":"king","commitIndex":0,"wakeAt":1}"#, "`role`: unknown variant `king`"),
            (r#"{"type":"done","role":"leader","commitIndex":"0","wakeAt":1}"#, "`commitIndex`: invalid type: string"),
        ] {
            assert!(complaint(text).contains(said), "{text}: {}", complaint(text));
        }
    }

    #[test]
    fn a_node_hears_what_the_manual_says() {
        let stored = Stored { current_term: 1, voted_for: Some("n2".into()), ..Stored::default() };
        let init = JudgeLine::Init {
            id: name(0),
            peers: vec![name(1), name(2)],
            stored: &stored,
            members: None,
            log_max: None,
        };
        assert_eq!(
            line(&init, None, None, 0, 0.25),
            r#"{"type":"init","id":"n1","peers":["n2","n3"],"currentTerm":1,"votedFor":"n2","log":[],"time":0,"random":0.25}"#
        );
        let reply = Message::AppendEntriesReply { term: 1, success: true, match_index: 3 };
        assert_eq!(
            line(&reply, Some(1), None, 7, 0.5),
            r#"{"type":"AppendEntriesReply","term":1,"success":true,"matchIndex":3,"from":"n2","time":7,"random":0.5}"#
        );
    }
}
