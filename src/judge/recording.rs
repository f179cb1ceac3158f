//! A run as a story that `raftctl view` plays: every message and the state of each node, with the sentences of the
//! account as captions.

use raftctl_raft::message::{
    Append, AppendOutcome, AppendReply, Heartbeat, HeartbeatReply, VoteRefusal, VoteReply, VoteRequest,
};
use raftctl_raft::{EntriesMeta, Event, Index, LogId, NodeId, Term};
use raftctl_story::{CAPTION_CHARACTERS_MAX, Header, Record, Recorder, State, Story, What};

use super::account::Line;
use super::checks::{Broken, Member};
use super::protocol::{Message, Role};
use super::{Plan, name};

/// Everything that was seen, in its order.
#[derive(Debug, Default)]
pub(super) struct Recording(Vec<(u64, Frame)>);

#[derive(Debug)]
enum Frame {
    Sent(raftctl_story::Message),
    Got(raftctl_story::Message),
    Lost(raftctl_story::Message, &'static str),
    Look(Box<State>),
    Tell(Box<What>),
    Did(Box<Record>),
}

impl Recording {
    pub fn sent(&mut self, at_ms: u64, message: raftctl_story::Message) {
        self.0.push((at_ms, Frame::Sent(message)));
    }

    pub fn got(&mut self, at_ms: u64, message: raftctl_story::Message) {
        self.0.push((at_ms, Frame::Got(message)));
    }

    pub fn lost(&mut self, at_ms: u64, message: raftctl_story::Message, because: &'static str) {
        self.0.push((at_ms, Frame::Lost(message, because)));
    }

    pub fn fault(&mut self, at_ms: u64, node: Option<usize>, what: &str, says: &str) {
        let what = What::fault(node.map(name).as_deref(), what, says.to_owned());
        self.0.push((at_ms, Frame::Tell(Box::new(what))));
    }

    pub fn event(&mut self, at_ms: u64, node: usize, event: &Event) {
        let name = |id: NodeId| id.to_string();
        self.0.push((at_ms, Frame::Did(Box::new(Record::of_raft(at_ms * 1_000, &name(id(node)), event, name)))));
    }

    /// Records that a node asks for votes. Only its program knows the reason.
    pub fn campaign(&mut self, at_ms: u64, node: usize, term: u64) {
        let (what, says) = ("became-candidate".to_owned(), format!("asks for votes in term {term}"));
        let what = What::Event {
            node: name(node),
            what,
            says,
            rule: Some("R12".into()),
            term: Some(term),
            index: None,
            seq: None,
        };
        self.0.push((at_ms, Frame::Tell(Box::new(what))));
    }

    /// Records the state of a node now; `cut` are the nodes that it does not reach.
    pub fn look(&mut self, at_ms: u64, node: usize, member: &Member, cut: Vec<String>) {
        let mut state = State::down(name(node));
        state.up = Some(member.is_up);
        state.cut = Some(cut);
        if member.is_up {
            let role = match member.role {
                Role::Follower => "follower",
                Role::Candidate => "candidate",
                Role::Leader => "leader",
            };
            state.role = Some(role.to_owned());
            state.term = Some(member.stored.current_term);
            state.vote = Some(member.stored.voted_for.clone().unwrap_or_default());
            state.leader = Some(member.leader.map(name).unwrap_or_default());
            state.runs = Some(runs(member));
            state.first = Some(1);
            (state.durable, state.commit) = (Some(member.last()), Some(member.commit));
            state.applied = state.commit;
            state.patience_ms = member.wake_at.map(|wake_at| wake_at.saturating_sub(at_ms));
        }
        self.0.push((at_ms, Frame::Look(Box::new(state))));
    }

    /// The story, with `lines` as its captions.
    pub fn finish(self, plan: &Plan, lines: &[Line], broken: Option<&Broken>) -> Story {
        let title = format!("Level {}, seed {}", plan.level, plan.seed);
        let mut recorder = Recorder::new(Header::new(&title, "simulation", "us"));
        recorder.header.nodes = (0..plan.nodes).map(name).collect();
        recorder.tell(0, What::say("The nodes start, and nobody leads yet."));
        let mut lines = lines.iter().peekable();
        for (at_ms, frame) in self.0 {
            while let Some(line) = lines.next_if(|line| line.at_ms <= at_ms) {
                caption(&mut recorder, line);
            }
            let now = at_ms * 1_000;
            match frame {
                Frame::Sent(message) => recorder.sent(now, message),
                Frame::Got(message) => recorder.got(now, message),
                Frame::Lost(message, because) => recorder.lost(now, message, because),
                Frame::Look(state) => recorder.look(now, *state),
                Frame::Tell(what) => recorder.tell(now, *what),
                Frame::Did(record) => recorder.add(*record),
            }
        }
        lines.for_each(|line| caption(&mut recorder, line));
        if let Some(Broken { promise, says }) = broken {
            let rule = format!("{} {}", promise.rule(), promise.name());
            recorder.tell(0, What::Broken { rule, says: says.clone() });
        }
        recorder.finish()
    }
}

fn caption(recorder: &mut Recorder, line: &Line) {
    recorder.tell(line.at_ms * 1_000, What::say(sentence(&line.says)));
}

/// A line of the account as a sentence. Names of nodes stay as they are, also at its beginning.
fn sentence(line: &str) -> String {
    let mut says: String = line.chars().take(CAPTION_CHARACTERS_MAX - 1).collect();
    let is_name = says.as_bytes().get(1).is_some_and(u8::is_ascii_digit);
    if let Some(first) = says.get_mut(..1).filter(|_| !is_name) {
        first.make_ascii_uppercase();
    }
    says.push('.');
    says
}

/// The log as the last index and the term of each run of entries.
fn runs(member: &Member) -> Vec<(u64, u64)> {
    let mut runs: Vec<(u64, u64)> = Vec::new();
    for (index, entry) in (1..).zip(&member.stored.log) {
        match runs.last_mut() {
            Some((last, term)) if *term == entry.term => *last = index,
            _ => runs.push((index, entry.term)),
        }
    }
    runs
}

pub(super) fn id(node: usize) -> NodeId {
    NodeId(node as u64 + 1)
}

/// A message in the form that the player knows. `heard` is the message that it answers, and `sender` the node that
/// answers.
pub(super) fn story_message(
    from: usize,
    to: usize,
    message: &Message,
    heard: Option<&Message>,
    sender: &Member,
) -> raftctl_story::Message {
    let is_beat = |message: &Message| matches!(message, Message::AppendEntries { entries, .. } if entries.is_empty());
    let says = match message {
        Message::RequestVote { term, last_log_index, last_log_term, .. } => {
            let last = LogId::new(*last_log_index, *last_log_term);
            let vote = VoteRequest { pre: false, asked: Term(*term), last, force: false, nonce: 0 };
            raftctl_raft::Message::Vote(vote).to_string()
        }
        Message::RequestVoteReply { term, vote_granted: true } => {
            let reply = VoteReply { pre: false, asked: Term(*term), nonce: 0, refused: None };
            raftctl_raft::Message::VoteReply(reply).to_string()
        }
        Message::RequestVoteReply { term, .. } => format!("VoteRefuse asked={term}: {}", reason(heard, sender)),
        Message::AppendEntries { leader_commit, .. } if is_beat(message) => {
            let beat = Heartbeat { commit: Index(*leader_commit), read_seq: 0, epoch: 0, timeout_now_cancelled: 0 };
            raftctl_raft::Message::Heartbeat(beat).to_string()
        }
        Message::AppendEntries { prev_log_index, prev_log_term, entries, leader_commit, .. } => {
            let mut meta = EntriesMeta::empty(Index(prev_log_index + 1));
            entries.iter().for_each(|entry| meta.push(Term(entry.term), 0, None));
            let prev = LogId::new(*prev_log_index, *prev_log_term);
            let commit = Index(*leader_commit);
            let append = Append { prev, entries: meta, commit, epoch: 0, commit_only: false };
            raftctl_raft::Message::Append(append).to_string()
        }
        Message::AppendEntriesReply { success: true, .. } if heard.is_some_and(is_beat) => {
            let (last, commit) = (Index(sender.last()), Index(sender.commit));
            raftctl_raft::Message::HeartbeatReply(HeartbeatReply { read_seq: 0, epoch: 0, last, commit }).to_string()
        }
        Message::AppendEntriesReply { success, match_index, .. } => {
            let rejected = match heard {
                Some(Message::AppendEntries { prev_log_index, .. }) => Index(*prev_log_index),
                _ => Index(0),
            };
            let outcome = match success {
                true => AppendOutcome::Ack { index: Index(*match_index) },
                false => {
                    AppendOutcome::Reject { rejected, hint: LogId::new(*match_index, sender.term_at(*match_index)) }
                }
            };
            raftctl_raft::Message::AppendReply(AppendReply { epoch: 0, outcome }).to_string()
        }
        Message::InstallSnapshot { last_included_index, last_included_term, data, .. } => {
            let last = LogId::new(*last_included_index, *last_included_term);
            format!("Snapshot {last} bytes 0..{}", data.to_string().len())
        }
        Message::InstallSnapshotReply { match_index, .. } => {
            let last = LogId::new(*match_index, sender.term_at(*match_index));
            format!("SnapshotAck {last} at {match_index}")
        }
    };
    raftctl_story::Message { from: name(from), to: name(to), term: message.term(), says }
}

/// Why a vote is refused, as far as it can be seen.
fn reason(heard: Option<&Message>, voter: &Member) -> String {
    let Some(Message::RequestVote { term, last_log_index, last_log_term, .. }) = heard else {
        return "nobody has asked".to_owned();
    };
    let mine = LogId::new(voter.last(), voter.term_at(voter.last()));
    let other = voter.stored.voted_for.as_deref().and_then(|name| name.strip_prefix('n')?.parse().ok());
    let refusal = match other {
        _ if *term < voter.stored.current_term => VoteRefusal::StaleTerm,
        _ if LogId::new(*last_log_index, *last_log_term) < mine => VoteRefusal::LogBehind { mine },
        Some(other) => VoteRefusal::AlreadyVoted { to: NodeId(other) },
        None => return "no reason is to be seen".to_owned(),
    };
    refusal.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn captions_are_sentences() {
        for (line, caption) in [
            ("a client asked n1 to write x=1", "A client asked n1 to write x=1."),
            ("n1 and n2 stored entry 1", "n1 and n2 stored entry 1."),
            ("for 300 ms, 50 % of all messages got lost", "For 300 ms, 50 % of all messages got lost."),
        ] {
            assert_eq!(sentence(line), caption);
        }
    }
}
