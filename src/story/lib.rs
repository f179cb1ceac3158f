//! Stories: what has happened in a cluster, as a text that people can play, search, save and send.
//!
//! A story is JSON Lines: a header, and then records in the order of their times. Texts about messages and events are
//! the same as in scripts and traces. No record holds keys or values. `raftctl view` plays stories, and
//! `docs/internals/formats.md` lists the records. Readers skip unknown kinds of records and unknown
//! fields, so that older versions play what they know.
//!
//! | file | job |
//! | --- | --- |
//! | `record`, `event`, `state` | the types of records, events of nodes, and the known state of a node |
//! | `recorder`, `file` | write a story within its limits, and read it |
//! | `part` | a running node's answer to a program that shows its events |
//! | `merger`, `lost_messages` | put the records of several nodes into one order, and find messages that were lost |
//! | `logged`, `sentences`, `names` | make records from the text logs of nodes |
//! | `why`, `votes` | find out why the leader changed, and which votes were given |
//!
//! Most records come from other modules: `sim` makes them from simulated clusters and scripts, and `node::recorder` in
//! running nodes.

#![forbid(unsafe_code)]

mod event;
mod file;
mod logged;
mod lost_messages;
mod merger;
mod names;
mod part;
mod record;
mod recorder;
mod sentences;
mod state;
mod votes;
mod why;

pub use event::{NodeEvent, rule_of};
pub use file::{Story, StoryFault};
pub use logged::{Logged, Logs};
pub use lost_messages::LostMessages;
pub use merger::Merger;
pub use names::Names;
pub use part::{Part, PartHeader, PartMember};
pub use record::{Answer, Header, Message, Record, What};
pub use recorder::Recorder;
pub use state::State;
pub use votes::{Ballot, TermReport};
pub use why::{LeaderChange, Link, Step};

/// The schema of the header, which names the format of the whole file.
pub const SCHEMA: &str = "raftctl.story/v1";

/// Maximum size of a story, in bytes.
pub const STORY_BYTES_MAX: usize = 64 << 20;

/// Maximum number of records of a story.
pub const RECORDS_MAX: usize = 200_000;

/// Maximum length of a line, in bytes.
pub const LINE_BYTES_MAX: usize = 4 << 10;

/// Maximum length of a caption, in characters: two lines on a small screen, three on a phone.
pub const CAPTION_CHARACTERS_MAX: usize = 110;

/// Maximum number of nodes that a story names: the members of the largest cluster, and as many that have joined or left
/// meanwhile.
pub const NODES_MAX: usize = 2 * raftctl_raft::MEMBERS_MAX;
