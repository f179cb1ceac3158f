//! The beginning of a Raft, for you to finish. Make a package for it, then build and judge it:
//!
//! ```sh
//! cargo new raft && cd raft
//! cargo add serde serde_json --features serde/derive
//! raftctl judge --skeleton rust > src/main.rs
//! cargo build --release && raftctl judge -- target/release/raft
//! ```
//!
//! docs/learn/walkthrough.md says what to write for each level, and docs/learn/judge.md describes the protocol.
//!
//! Runs must be repeatable. Use no threads, and take the time and randomness from `self.now` and `self.random`. Use
//! `BTreeMap` and `BTreeSet`, because the order of a `HashMap` is random. Debug with `eprintln!`.

#![allow(dead_code, unused_variables, reason = "the handlers are not written yet")]
#![allow(clippy::unused_self, clippy::needless_pass_by_value, reason = "the handlers are not written yet")]

use std::io;

use serde::{Deserialize, Serialize};
use serde_json::Value;

const HEARTBEAT_INTERVAL_MS: u64 = 50;

/// The minimum; the maximum is twice as long.
const ELECTION_TIMEOUT_MS: f64 = 150.0;

/// Holds all state. The judge reuses processes, so a static variable would survive a crash.
#[derive(Debug, Default)]
struct Node {
    id: NodeId,
    /// All other nodes.
    peers: Vec<NodeId>,

    // Persistent state. Call `store` after a change, before you send anything.
    current_term: Term,
    voted_for: Option<NodeId>,
    /// The entry with index `i` is `log[i - 1]`.
    log: Vec<Entry>,
    snapshot: Option<Snapshot>,

    // Volatile state.
    role: Role,
    commit_index: Index,
    /// The time of the next call of `on_wake`.
    wake_at: u64,

    // These come with each input.
    now: u64,
    random: f64,
}

impl Node {
    /// Runs at the first start, and after each crash.
    fn new(init: Init, now: u64, random: f64) -> Node {
        let Init { id, peers, current_term, voted_for, log, snapshot, .. } = init;
        let mut node = Node { id, peers, current_term, voted_for, log, snapshot, now, random, ..Node::default() };
        node.reset_election_timer();
        node
    }

    /// Runs before the handler of every request and reply.
    fn observe_term(&mut self, term: Term) {
        // TODO level 1: if the term is newer, adopt it and become a follower.
    }

    fn on_wake(&mut self) {
        // TODO level 1: a leader sends heartbeats instead.
        self.start_election();
    }

    fn start_election(&mut self) {
        self.role = Role::Candidate;
        self.current_term += 1;
        self.voted_for = Some(self.id.clone());
        self.store();
        self.reset_election_timer();
        let request = Message::RequestVote(RequestVote {
            term: self.current_term,
            candidate_id: self.id.clone(),
            last_log_index: self.last_index(),
            last_log_term: self.term_at(self.last_index()),
        });
        for peer in &self.peers {
            send(peer, &request);
        }
    }

    fn on_request_vote(&mut self, from: NodeId, request: RequestVote) {
        // TODO level 1: grant or refuse the vote.
    }

    fn on_request_vote_reply(&mut self, from: NodeId, reply: RequestVoteReply) {
        // TODO level 1: count the vote, and become leader with a majority.
    }

    fn on_append_entries(&mut self, from: NodeId, request: AppendEntries) {
        // TODO level 1: follow the leader. Level 2: append its entries.
    }

    fn on_append_entries_reply(&mut self, from: NodeId, reply: AppendEntriesReply) {
        // TODO level 2: track the follower's log, and commit.
    }

    fn on_command(&mut self, command: Command) {
        // TODO level 2: append the command, or redirect the client.
    }

    fn on_install_snapshot(&mut self, from: NodeId, request: InstallSnapshot) {
        // TODO level 8
    }

    fn on_install_snapshot_reply(&mut self, from: NodeId, reply: InstallSnapshotReply) {
        // TODO level 8
    }

    fn reset_election_timer(&mut self) {
        self.wake_at = self.now + (ELECTION_TIMEOUT_MS * (1.0 + self.random)) as u64;
    }

    fn last_index(&self) -> Index {
        self.log.len()
    }

    /// The term of the entry with this index, or 0 if there is none.
    fn term_at(&self, index: Index) -> Term {
        index.checked_sub(1).and_then(|place| self.log.get(place)).map_or(0, |entry| entry.term)
    }

    // The protocol. You need not change anything below.

    fn store(&self) {
        let Node { current_term, voted_for, log, snapshot, .. } = self;
        emit(&Output::Store { current_term: *current_term, voted_for, log, snapshot });
    }

    fn handle(&mut self, line: &str) -> serde_json::Result<()> {
        let Envelope { time, random, from, term } = serde_json::from_str(line)?;
        self.now = time;
        self.random = random;
        if let (Some(from), Some(term)) = (from, term) {
            self.observe_term(term);
            match serde_json::from_str(line)? {
                Message::RequestVote(request) => self.on_request_vote(from, request),
                Message::RequestVoteReply(reply) => self.on_request_vote_reply(from, reply),
                Message::AppendEntries(request) => self.on_append_entries(from, request),
                Message::AppendEntriesReply(reply) => self.on_append_entries_reply(from, reply),
                Message::InstallSnapshot(request) => self.on_install_snapshot(from, request),
                Message::InstallSnapshotReply(reply) => self.on_install_snapshot_reply(from, reply),
            }
        } else {
            match serde_json::from_str(line)? {
                Event::Init(init) => *self = Node::new(init, time, random),
                Event::Wake => self.on_wake(),
                Event::Command { command } => self.on_command(command),
            }
        }
        emit(&Output::Done { role: self.role, commit_index: self.commit_index, wake_at: self.wake_at });
        Ok(())
    }
}

fn main() -> io::Result<()> {
    let mut node = Node::default();
    for line in io::stdin().lines() {
        node.handle(&line?)?;
    }
    Ok(())
}

fn send(to: &str, message: &Message) {
    emit(&Addressed { message, to });
}

/// Tells a client that its command was applied. The value is `None` for a put and for a missing key.
fn answer(id: u64, value: Option<&str>) {
    emit(&Output::Answer { id, value });
}

/// Refuses a command. The leader is another node, or `None` if it is unknown.
fn redirect(id: u64, leader: Option<&str>) {
    emit(&Output::Redirect { id, leader });
}

fn emit(line: &impl Serialize) {
    println!("{}", serde_json::to_string(line).expect("lines are plain data"));
}

type NodeId = String;
type Term = u64;
type Index = usize;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Command {
    id: u64,
    #[serde(flatten)]
    op: Op,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
enum Op {
    Put { key: String, value: String },
    Get { key: String },
    Members { value: Vec<NodeId> }, // level 10
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry {
    term: Term,
    /// `None` in a no-op entry.
    command: Option<Command>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Snapshot {
    last_included_index: Index,
    last_included_term: Term,
    data: Value,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
enum Message {
    RequestVote(RequestVote),
    RequestVoteReply(RequestVoteReply),
    AppendEntries(AppendEntries),
    AppendEntriesReply(AppendEntriesReply),
    InstallSnapshot(InstallSnapshot),
    InstallSnapshotReply(InstallSnapshotReply),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RequestVote {
    term: Term,
    candidate_id: NodeId,
    last_log_index: Index,
    last_log_term: Term,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RequestVoteReply {
    term: Term,
    vote_granted: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct AppendEntries {
    term: Term,
    leader_id: NodeId,
    prev_log_index: Index,
    prev_log_term: Term,
    entries: Vec<Entry>,
    leader_commit: Index,
    /// Yours; level 9 needs it. Until then, use 0.
    extra: u64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct AppendEntriesReply {
    term: Term,
    success: bool,
    match_index: Index,
    extra: u64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct InstallSnapshot {
    term: Term,
    leader_id: NodeId,
    #[serde(flatten)]
    snapshot: Snapshot,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct InstallSnapshotReply {
    term: Term,
    match_index: Index,
}

/// The fields of an input that are needed to dispatch it.
#[derive(Deserialize)]
struct Envelope {
    time: u64,
    random: f64,
    from: Option<NodeId>,
    term: Option<Term>,
}

/// An input that does not come from another node.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Event {
    Init(Init),
    Wake,
    Command { command: Command },
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Init {
    id: NodeId,
    peers: Vec<NodeId>,
    current_term: Term,
    voted_for: Option<NodeId>,
    log: Vec<Entry>,
    snapshot: Option<Snapshot>,   // level 8
    max_log: Option<usize>,       // level 8
    members: Option<Vec<NodeId>>, // level 10
}

#[derive(Serialize)]
struct Addressed<'a> {
    #[serde(flatten)]
    message: &'a Message,
    to: &'a str,
}

/// An output that does not go to another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "lowercase", rename_all_fields = "camelCase")]
enum Output<'a> {
    Store { current_term: Term, voted_for: &'a Option<NodeId>, log: &'a [Entry], snapshot: &'a Option<Snapshot> },
    Answer { id: u64, value: Option<&'a str> },
    Redirect { id: u64, leader: Option<&'a str> },
    Done { role: Role, commit_index: Index, wake_at: u64 },
}
