//! The records of a story, and their JSON.

use raftctl_raft::{Envelope, Event, NodeId};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::event::NodeEvent;
use crate::state::State;
use crate::{LINE_BYTES_MAX, SCHEMA, sentences};

/// The first line of a story.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    pub schema: String,
    pub title: String,
    /// Where the records come from: `script`, `simulation`, `cluster` or `logs`.
    pub from: String,
    /// `us` if `Record::at_us` is in microseconds; `steps` if its numbers only show the order of the records.
    pub clock: String,
    /// All nodes of the story, in the order in which they are shown.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// The rules of Raft that the nodes break.
    #[serde(default)]
    pub without: Vec<String>,
    /// The rules of Raft that the story shows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub about: Vec<String>,
    /// The command that produces this story again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The time at which the story of a real cluster began, in UTC (RFC 3339).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub began: Option<String>,
    /// Whether the nodes have a witness at the beginning, with which one of two can go on alone.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub witness: bool,
}

impl Header {
    pub fn new(title: &str, from: &str, clock: &str) -> Header {
        let [title, from, clock] = [title, from, clock].map(str::to_owned);
        let (nodes, without, about) = (Vec::new(), Vec::new(), Vec::new());
        Header {
            schema: SCHEMA.to_owned(),
            title,
            from,
            clock,
            nodes,
            without,
            about,
            command: None,
            began: None,
            witness: false,
        }
    }
}

/// One thing that happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredRecord")]
pub struct Record {
    /// Microseconds since the story began.
    #[serde(rename = "t")]
    pub at_us: u64,
    #[serde(flatten)]
    pub what: What,
    /// The fields of an event or a fault. Programs read these, not the sentence in `what`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<Box<NodeEvent>>,
    /// By how much an event is older than `at_us`, if it was reported after later ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_us: Option<u64>,
}

/// A record in a file, which another version may have written.
#[derive(Deserialize)]
struct StoredRecord {
    t: u64,
    #[serde(flatten)]
    what: What,
    event: Option<serde_json::Value>,
    late_us: Option<u64>,
}

impl From<StoredRecord> for Record {
    fn from(StoredRecord { t, what, event, late_us }: StoredRecord) -> Record {
        // Version 0.1 writes no fields, and a newer version may write others. Then the event is read from the sentence.
        let known = event.and_then(|event| serde_json::from_value(event).ok());
        let event = known.or_else(|| match &what {
            What::Event { says, .. } | What::Fault { says, .. } => sentences::read(says),
            _ => None,
        });
        Record { at_us: t, what, event: event.map(Box::new), late_us }
    }
}

impl Record {
    pub fn new(at_us: u64, what: What) -> Record {
        Record { at_us, what, event: None, late_us: None }
    }

    /// The record of an event of a node.
    pub fn of(at_us: u64, node: &str, event: NodeEvent) -> Record {
        Record { at_us, what: event.record_content(node), event: Some(Box::new(event)), late_us: None }
    }

    /// The record of an event of the consensus core. `name` returns the name of a node.
    pub fn of_raft(at_us: u64, node: &str, event: &Event, name: impl Fn(NodeId) -> String) -> Record {
        Record::of(at_us, node, NodeEvent::Raft(event.clone().map_nodes(name)))
    }

    /// The same record at another time.
    #[must_use]
    pub fn at(self, at_us: u64) -> Record {
        Record { at_us, ..self }
    }

    /// The time at which it has happened, even if it was reported late.
    pub fn happened_us(&self) -> u64 {
        self.at_us.saturating_sub(self.late_us.unwrap_or(0))
    }

    /// The record at `at_us`, if its own time is earlier. An event keeps its true time through `late_us`.
    #[must_use]
    pub(crate) fn not_before(mut self, at_us: u64) -> Record {
        if self.at_us < at_us && self.event.is_some() {
            self.late_us = Some(self.late_us.unwrap_or(0).saturating_add(at_us - self.at_us));
        }
        Record { at_us: self.at_us.max(at_us), ..self }
    }

    /// The event of the consensus core in this record; none if the record has another content.
    pub fn raft(&self) -> Option<&Event<String>> {
        self.event.as_deref()?.raft()
    }

    /// The node, and the name of the event or fault; none for other records.
    pub(crate) fn name(&self) -> Option<(&str, &str)> {
        match &self.what {
            What::Event { node, what, .. } | What::Fault { node: Some(node), what, .. } => Some((node, what)),
            _ => None,
        }
    }

    /// The record as one line of a file, without the line feed; none if it is too long.
    pub fn line(&self) -> Option<Box<str>> {
        let text = serde_json::to_string(self).expect("records are plain data");
        match &self.event {
            _ if text.len() <= LINE_BYTES_MAX => Some(text.into()),
            // The fields repeat the names in the sentence. Without the fields, a line with long names may be short
            // enough.
            Some(_) => Record { event: None, ..self.clone() }.line(),
            None => None,
        }
    }
}

/// The content of a record. In JSON, `is` is its kind, and `n` the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "is", rename_all = "lowercase")]
pub enum What {
    /// Changes in the state of a node.
    State(State),
    /// What a node did: the name and the sentence of a [`NodeEvent`], and the rule behind it.
    Event {
        #[serde(rename = "n")]
        node: String,
        what: String,
        says: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rule: Option<String>,
        /// The term and the entry that the event is about.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        term: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        index: Option<u64>,
        /// Number of the event. A running node counts from 1 in each process.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// A message was sent. `m` is its mark, which is also in the record of its arrival or loss.
    Sent {
        #[serde(rename = "n")]
        node: String,
        to: String,
        m: String,
        term: u64,
        says: String,
    },
    Got {
        #[serde(rename = "n")]
        node: String,
        m: String,
    },
    /// A message was lost. `because` is `cut`, `down`, `damaged`, `full` or `chance`, or `unseen` if the reason is
    /// unknown.
    Lost {
        #[serde(rename = "n")]
        node: String,
        m: String,
        because: String,
    },
    /// A user or a script has broken or repaired something. `says` continues a sentence that begins with the node's
    /// name; without a node, it is the whole sentence.
    Fault {
        #[serde(rename = "n", default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
        what: String,
        says: String,
        /// The command that causes the same fault in a real cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        command: Option<String>,
    },
    /// A node has answered a client. The outcome is `applied`, or `unknown` if the write may still be applied later.
    Client {
        #[serde(rename = "n")]
        node: String,
        what: String,
        outcome: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revision: Option<u64>,
    },
    /// A caption for the viewer.
    Say { says: String },
    /// A question to the viewer before the answer is shown. `then` is the sentence that explains the right answer.
    Ask { says: String, answers: Vec<Answer>, then: String },
    /// The first difference between this story, in which nodes break a rule, and the same story with all rules.
    Differs {
        #[serde(rename = "n", default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
        rule: String,
        /// What goes wrong without the rule.
        says: String,
    },
    /// An invariant is broken. `rule` is its id and name.
    Broken { rule: String, says: String },
    /// This number of records is missing.
    Missed { count: u64, because: String },
    /// A kind of record that this version does not know. Readers skip it.
    #[serde(other)]
    Unknown,
}

/// One answer to a question.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    pub says: String,
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub right: bool,
}

impl Answer {
    pub fn new(says: &str, right: bool) -> Answer {
        Answer { says: says.to_owned(), right }
    }
}

const UNMET_EXPECTATION: &str = "This story expects";

impl What {
    pub fn fault(node: Option<&str>, what: &str, says: String) -> What {
        let command = node.and_then(|node| command(what, node));
        What::Fault { node: node.map(str::to_owned), what: what.to_owned(), says, command }
    }

    pub fn say(says: impl Into<String>) -> What {
        What::Say { says: says.into() }
    }

    /// The caption for an expectation of a script that is not met.
    pub fn unmet_expectation(wanted: &str, found: &str) -> String {
        format!("{UNMET_EXPECTATION} {wanted} here, and finds {found}.")
    }

    /// Whether this record begins such a caption. The format of stories has no record of its own for it.
    pub fn is_unmet_expectation(&self) -> bool {
        matches!(self, What::Say { says } if says.starts_with(UNMET_EXPECTATION))
    }

    /// The node of the record; none if the record is not about a single node.
    pub fn node(&self) -> Option<&str> {
        match self {
            What::State(state) => Some(&state.node),
            What::Event { node, .. }
            | What::Sent { node, .. }
            | What::Got { node, .. }
            | What::Lost { node, .. }
            | What::Client { node, .. } => Some(node),
            What::Fault { node, .. } | What::Differs { node, .. } => node.as_deref(),
            What::Say { .. } | What::Ask { .. } | What::Broken { .. } | What::Missed { .. } | What::Unknown => None,
        }
    }
}

/// The command that causes the same fault at a node of a real cluster.
fn command(what: &str, node: &str) -> Option<String> {
    let word = match what {
        "slow-disk" => return Some(format!("raftctl cluster fault {node} --slow-disk 50ms")),
        "kill" | "pause" | "resume" | "start" | "stop" | "isolate" => what,
        _ => return None,
    };
    Some(format!("raftctl cluster {word} {node}"))
}

/// What both the sender and the receiver of a message know about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub from: String,
    pub to: String,
    pub term: u64,
    pub says: String,
}

impl Message {
    pub fn of(envelope: &Envelope) -> Message {
        Message::between(envelope.from.to_string(), envelope.to.to_string(), envelope)
    }

    /// Like `of`, but with these names for the sender and the receiver.
    pub fn between(from: String, to: String, envelope: &Envelope) -> Message {
        Message { from, to, term: envelope.term.0, says: envelope.message.to_string() }
    }

    /// A short hash that stands for the message in records. Sender and receiver compute the same hash, so it need not
    /// be sent. Equal messages have the same mark. If several of them are under way, the mark stands for the oldest.
    ///
    /// If versions of raftctl describe a message in different words, their hashes differ. During an upgrade, such a
    /// message then seems to be lost.
    pub fn mark(&self) -> String {
        let Message { from, to, term, says } = self;
        let hash = xxh3_64(format!("{from} {to} {term} {says}").as_bytes());
        format!("{:08x}", hash >> 32)
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Term;

    use super::*;

    fn json(record: &Record) -> String {
        serde_json::to_string(record).expect("records are plain data")
    }

    #[test]
    fn records_have_the_documented_json_and_are_read_back() {
        let granted = Event::VoteGranted { pre: false, to: NodeId(1), asked: Term(2) };
        let message = Message { from: "n1".into(), to: "n3".into(), term: 2, says: "Vote asked=2 last=1@1".into() };
        let m = message.mark();
        let granted = Record::of_raft(650_146, "n2", &granted, |id| id.to_string());
        let contents = [
            (
                What::Sent { node: message.from, to: message.to, m: m.clone(), term: 2, says: message.says },
                format!(r#""is":"sent","n":"n1","to":"n3","m":"{m}","term":2,"says":"Vote asked=2 last=1@1""#),
            ),
            (What::Got { node: "n3".into(), m: m.clone() }, format!(r#""is":"got","n":"n3","m":"{m}""#)),
            (
                What::fault(Some("n1"), "kill", "n1 is killed".into()),
                r#""is":"fault","n":"n1","what":"kill","says":"n1 is killed","command":"raftctl cluster kill n1""#
                    .to_owned(),
            ),
            (What::say("Nobody leads yet."), r#""is":"say","says":"Nobody leads yet.""#.to_owned()),
        ];
        let records = contents.into_iter().map(|(what, wanted)| (Record::new(650_146, what), wanted));
        let vote = r#""is":"event","n":"n2","what":"vote-granted","says":"granted vote to n1 for term 2","rule":"R16","term":2,"event":{"vote-granted":{"pre":false,"to":"n1","asked":2}}"#;
        for (record, wanted) in records.chain([(granted, vote.to_owned())]) {
            let line = json(&record);
            assert_eq!(line, format!(r#"{{"t":650146,{wanted}}}"#));
            assert_eq!(serde_json::from_str::<Record>(&line).expect("it is read back"), record);
        }
    }

    #[test]
    fn a_record_of_a_released_version_gets_its_fields_from_its_sentence() {
        let released = r#"{"t":1,"is":"event","n":"n2","what":"leader-known","says":"follows n1 in term 2","term":2}"#;
        let read: Record = serde_json::from_str(released).expect("it is a record");
        let known = Event::LeaderKnown { term: Term(2), leader: NodeId(1) };
        assert_eq!(read, Record::of_raft(1, "n2", &known, |id| id.to_string()));
        let newer = released.replace('}', r#","event":{"leader-known":{"leader":["n1","n2"]}}}"#);
        assert_eq!(serde_json::from_str::<Record>(&newer).expect("it is a record"), read, "fields may change");
    }

    #[test]
    fn unknown_kinds_and_fields_are_no_error() {
        let newer = r#"{"t":1,"is":"weather","n":"n1","sun":true}"#;
        assert_eq!(serde_json::from_str::<Record>(newer).expect("it is skipped").what, What::Unknown);
        let more = r#"{"t":1,"is":"say","says":"Look.","loud":true}"#;
        assert_eq!(serde_json::from_str::<Record>(more).expect("the field is skipped").what, What::say("Look."));
        assert!(serde_json::from_str::<Record>(r#"{"t":1,"is":"say"}"#).is_err(), "a field is missing");
    }

    #[test]
    fn the_mark_of_a_message_depends_on_its_link_term_and_sentence() {
        let one = Message { from: "n1".into(), to: "n2".into(), term: 2, says: "AppendAck 2".into() };
        let back = Message { from: "n2".into(), to: "n1".into(), ..one.clone() };
        let later = Message { term: 3, ..one.clone() };
        assert_eq!(one.mark(), one.clone().mark());
        assert!(one.mark().len() == 8 && one.mark() != back.mark() && one.mark() != later.mark());
    }
}
