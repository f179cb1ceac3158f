//! Reads events from English sentences, for text logs and for records of early versions, which do not have the fields
//! of an event. No other module does that.
//!
//! The table has all sentences that nodes have ever written. If you change a sentence of an event, add a row with the
//! new wording here, and keep the old row.

use serde_json::{Map, Value, json};

use crate::event::NodeEvent;

/// Names of events, each with one of its sentences. A gap in braces is a field of the event:
///
/// | gap | holds |
/// | --- | --- |
/// | `{peer}` | the name of a node |
/// | `{[from}` | the names of several nodes; `{[from to}` sets two fields to the same list |
/// | `{#term}` | a number |
/// | `{@last}` | an entry, as one of `ENTRIES` |
/// | `{?reason}` | one of `REASONS` |
/// | `{=config}` | the voters and learners of a configuration |
/// | `{*what}` | any text; `{*}` is text that belongs to no field |
const SENTENCES: &[(&str, &str)] = &[
    ("became-pre-candidate", "became pre-candidate in term {#term} because {?reason}"),
    ("became-candidate", "became candidate in term {#term} because {?reason}"),
    ("became-leader", "became leader in term {#term} with {#votes} votes"),
    ("became-leader", "became leader in term {#term} with {#votes} vote"),
    ("became-follower", "became follower of {leader} in term {#term} because {?reason}"),
    ("became-follower", "became follower in term {#term} because {?reason}"),
    ("leader-known", "follows {leader} in term {#term}"),
    ("vote-granted", "granted {?pre} to {to} for term {#asked}"),
    ("vote-refused", "refused {?pre} to {to} for term {#asked}: {?reason}"),
    ("commit-advanced", "committed up to {@to}"),
    ("truncated", "truncated from {#from} by leader {by_leader}"),
    ("config-effective", "configuration at {#at} in force: {=config}"),
    ("config-rolled-back", "configuration rolled back to the one at {#to}"),
    ("removed", "was removed by the configuration at {#at}"),
    ("goodbye-ended", "removed peer {peer} {?knows}"),
    ("learner-ready", "learner {learner} has caught up in round {#rounds}, which took {#took_ms} ms"),
    ("learner-too-slow", "learner {learner} is too slow: {*} rounds took too long"),
    ("transfer-started", "started to transfer leadership to {to}"),
    ("transfer-ended", "transfer of leadership to {to} ended: {*reason}"),
    ("snapshot-taken", "took a snapshot that ends at {@last}"),
    ("disk-low", "the disk is nearly full: no new entries"),
    ("disk-room", "there is room on the disk again"),
    ("snapshot-failed", "snapshot failed: {*reason}"),
    ("snapshot-offered", "is sent snapshot {@snapshot} by {from}"),
    ("snapshot-installed", "replaced its log by the snapshot of {from} that ends at {@last}"),
    ("compacted", "compacted its log up to {#upto}"),
    ("message-dropped", "dropped a message from {from}: {*reason}"),
    ("peer-left-behind", "peer {peer} is left behind and needs another snapshot: {*reason}"),
    ("peer-state", "peer {peer}: {*from} to {*to}, {*reason}"),
    ("recovery-started", "log was damaged and ends with {@last}; no vote until it is repaired"),
    ("recovery-ended", "log is repaired up to {#at}; votes again"),
    ("peer-recovers", "peer {peer} has lost entries; its acknowledgements no longer count"),
    ("peer-recovers", "peer {peer} has a damaged log; its acknowledgements no longer count"),
    ("peer-regressed", "ALARM: peer {peer} acknowledged {#acknowledged} and has lost entries; they are sent again"),
    ("peer-regressed", "ALARM: peer {peer} acknowledged {#acknowledged} and now ends at {*}; it does not count"),
    ("entries-lost", "ALARM: {leader} says that entries after {@last} are lost; no vote until they are back"),
    ("entries-lost", "ALARM: {leader} says that entries behind {@last} are lost; no vote until they are back"),
    ("program-stuck", "the program does not get beyond call {#call}: {*reason}"),
    ("call-skipped", "call {#call} is skipped on all nodes: {*reason}"),
    (
        "answers-differ",
        "the program of {peer} differs at call {#call}: it answered {*there}; here, the answer is {*here}",
    ),
    ("call-version", "calls are of version {#version} from now on"),
    ("program-kept-out", "the program is kept out: {*reason}"),
    ("program-mended", "the program has the state of another node, up to call {#at}"),
    ("program-not-mended", "the program cannot have the state of another node: {*reason}"),
    ("went-on-alone", "goes on alone in term {#term}: the witness names this node"),
    ("witness-owned", "cannot go on alone: the witness names {owner}, which has led term {#term}"),
    ("witness-released", "lets either voter go on alone again: both have everything up to {@last}"),
    ("witness-outdated", "the witness is at version {#version}, but was at {#known}: it was put back, and is not used"),
    ("witness-refused", "does not use the witness: it {*reason}"),
    ("stopped", "stopped: {?reason}"),
    ("started", "started in term {#term} with the log up to {#last}@{#last_term}"),
    ("started", "started in term {#term} with the log up to {#last}"),
    ("stopping", "stopping: {*because}"),
    ("stopping", "is stopping: {*because}"),
    ("stop", "stopped: {*because}"),
    ("stop", "was stopped: {*because}"),
    ("stop", "stopped"),
    ("stop", "was stopped"),
    ("stalled", "stalled: this process woke up {#late_ms} ms late; {*}"),
    ("stalled", "stalled: this process woke {#late_ms} ms late; {*}"),
    ("stalled", "woke up {#late_ms} ms late"),
    ("slow-leader", "hands over: its {*part} took {#own_ms} ms, and those of its followers {#others_ms} ms"),
    ("peer-connected", "peer {peer} is connected, at {*}"),
    ("peer-connected", "is connected to {peer}"),
    ("peer-lost", "cannot reach peer {peer}: {*because}"),
    ("peer-lost", "peer {peer} is not reachable: {*because}"),
    ("peer-lost", "cannot reach {peer}: {*because}"),
    ("links", "network links are cut on purpose: dropping messages from {[from} and to {[to}"),
    ("links", "links are cut on purpose: dropping what comes from {[from} and what goes to {[to}"),
    ("links", "is cut off from {[from to}"),
    ("links", "is no longer heard by {[to}"),
    ("links", "no longer hears {[from}"),
    ("links", "all network links are restored"),
    ("links", "no link is cut"),
    ("links", "is connected again"),
];

/// Names of reasons, or values of a field, each with the text for it in a sentence.
const REASONS: &[(&str, &str)] = &[
    ("false", "vote"),
    ("true", "pre-vote"),
    ("true", "knows of it"),
    ("false", "did not answer in time"),
    ("election-timeout", "its election timeout ({#after_ms} ms) passed"),
    ("leader-gone", "the leader's process is gone"),
    ("pre-votes-won", "a quorum promised its votes"),
    ("transfer", "the leader handed over"),
    ("asked", "it was told to"),
    ("higher-term", "{from} is in a higher term"),
    ("leader-found", "{leader} leads it"),
    ("handed-over", "it has handed over to {to}"),
    ("no-quorum", "no quorum was heard within the election timeout"),
    ("votes-lost", "too many votes were refused"),
    ("voted-out", "it has no vote any more"),
    ("disk-stall", "its disk does not answer"),
    ("stale-term", "the asked term is behind"),
    ("log-behind", "own log ends later, at {@mine}"),
    ("already-voted", "already voted for {to}"),
    ("leader-known", "{leader} leads this term"),
    ("leader-alive", "{leader} was heard less than an election timeout ago"),
    ("recovering", "own log is being repaired"),
    ("may-be-bound", "a promise to another leader may still hold"),
    ("disk", "the disk failed: {*what}"),
    ("invariant", "broken invariant: {*what}"),
];

/// Texts for an entry, and for a snapshot that ends with an entry.
const ENTRIES: &[&str] = &["{#index}@{#term}", "{@last}/{#size_bytes}B#{&digest}"];

/// Lists of members in a configuration, each with the word that stands before it in a sentence.
const MEMBER_SETS: &[(&str, &str)] =
    &[("voters", "voters"), ("outgoing", "&&"), ("learners", "learners"), ("next_learners", "next learners")];

/// The event in a line of a log, or in the sentence of a record; none if the text describes no known event. Nodes have
/// the names that the text uses.
pub(crate) fn read(text: &str) -> Option<NodeEvent> {
    let is_code =
        |word: &str| word.len() == 5 && word.starts_with('E') && word[1..].bytes().all(|b| b.is_ascii_digit());
    let text = text.split_once(' ').filter(|(word, _)| is_code(word)).map_or(text, |(_, text)| text);
    SENTENCES.iter().find_map(|(name, sentence)| {
        let fields = fields(text, sentence)?;
        // Events without fields are their names alone.
        let forms = [json!({ (*name): fields }), json!(name)];
        forms.into_iter().find_map(|form| serde_json::from_value(form).ok())
    })
}

/// The text in the gaps of a sentence; none if the text is another sentence.
fn fields(text: &str, sentence: &str) -> Option<Map<String, Value>> {
    let mut parts = sentence.split('{');
    let mut rest = text.strip_prefix(parts.next()?)?;
    let mut fields = Map::new();
    for part in parts {
        let (gap, next) = part.split_once('}').expect("a gap has an end");
        let end = if next.is_empty() { rest.len() } else { rest.find(next)? };
        let (found, kind) = (&rest[..end], gap.trim_end_matches(|c: char| c.is_ascii_lowercase() || "_ ".contains(c)));
        let value = value(found, kind)?;
        let names = gap[kind.len()..].split(' ').filter(|name| !name.is_empty());
        fields.extend(names.map(|name| (name.to_owned(), value.clone())));
        rest = &rest[end + next.len()..];
    }
    rest.is_empty().then_some(fields)
}

fn value(text: &str, kind: &str) -> Option<Value> {
    let names = |text: &str| text.split(' ').filter(|name| !name.is_empty()).map(Value::from).collect::<Value>();
    Some(match kind {
        "" if is_node(text) => text.into(),
        "*" => text.into(),
        "#" => text.parse::<u64>().ok()?.into(),
        "&" => u64::from_str_radix(text, 16).ok()?.into(),
        "[" => {
            if text == "nobody" {
                names("")
            } else {
                names(text)
            }
        }
        "@" => ENTRIES.iter().find_map(|entry| fields(text, entry))?.into(),
        "?" => REASONS.iter().find_map(|(name, reason)| {
            let fields = fields(text, reason)?;
            let alone = || name.parse::<bool>().map_or_else(|_| Value::from(*name), Value::from);
            Some(if fields.is_empty() { alone() } else { json!({ (*name): fields }) })
        })?,
        "=" => {
            // Each list is in brackets after its word.
            let set = |part: &str| {
                let (word, members) = part.split_once(" (")?;
                let (name, _) = MEMBER_SETS.iter().find(|(_, known)| *known == word)?;
                Some(((*name).to_owned(), names(members)))
            };
            text.strip_suffix(')')?.split(") ").map(set).collect::<Option<Map<String, Value>>>()?.into()
        }
        _ => return None,
    })
}

/// A name, or `node 7` where it is not known.
fn is_node(text: &str) -> bool {
    let name = text.strip_prefix("node ").unwrap_or(text);
    !name.is_empty() && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}

#[cfg(test)]
mod tests {
    use core::time::Duration;
    use std::collections::BTreeSet;

    use raftctl_raft::event::{CampaignCause, StepDownCause};
    use raftctl_raft::message::VoteRefusal;
    use raftctl_raft::{Event, Fault, Index, LogId, MemberSets, SnapshotId, Term};

    use super::*;

    fn node() -> String {
        "tokyo-2".to_owned()
    }

    /// Every kind of event, and every cause in one of them.
    fn all() -> Vec<Event<String>> {
        let (term, index, last) = (Term(7), Index(41), LogId::new(41, 6));
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let mut sets = MemberSets::default();
        (sets.voters, sets.outgoing) = (names(&["n1", "n7"]), names(&["n1"]));
        (sets.learners, sets.next_learners) = (names(&["east"]), names(&["n2", "n3"]));
        let mut events = vec![
            Event::BecameLeader { term, votes: 1 },
            Event::BecameLeader { term, votes: 2 },
            Event::LeaderKnown { term, leader: node() },
            Event::CommitAdvanced { to: last },
            Event::Truncated { from: index, by_leader: node() },
            Event::PeerState {
                peer: node(),
                from: "probe".into(),
                to: "replicate".into(),
                reason: "it acknowledged".into(),
            },
            Event::ConfigEffective { at: index, config: sets },
            Event::ConfigRolledBack { to: index },
            Event::Removed { at: index },
            Event::RemovalNoticeEnded { peer: node(), knows: true },
            Event::RemovalNoticeEnded { peer: node(), knows: false },
            Event::LearnerReady { learner: node(), rounds: 3, took: Duration::from_millis(20) },
            Event::LearnerTooSlow { learner: node() },
            Event::TransferStarted { to: node() },
            Event::TransferEnded { to: node(), reason: "leadership was lost".into() },
            Event::SnapshotTaken { last },
            Event::DiskLow,
            Event::DiskRoom,
            Event::SnapshotFailed { reason: "no room: 3 bytes".into() },
            Event::SnapshotOffered { from: node(), snapshot: SnapshotId { last, size_bytes: 900, digest: 0xab } },
            Event::SnapshotInstalled { last, from: node() },
            Event::Compacted { upto: index },
            Event::MessageDropped { from: node(), reason: "another cluster".into() },
            Event::PeerLeftBehind { peer: node(), reason: "it gets no further".into() },
            Event::RecoveryStarted { last },
            Event::RecoveryEnded { at: index },
            Event::PeerRecovers { peer: node() },
            Event::PeerRegressed { peer: node(), acknowledged: index },
            Event::EntriesLost { last, leader: node() },
            Event::ProgramStuck { call: index, reason: "exit status: 3".into() },
            Event::CallSkipped { call: index, reason: "exit status: 3".into() },
            Event::AnswersDiffer { call: index, here: "1".into(), peer: node(), there: "2".into() },
            Event::CallVersion { version: 3 },
            Event::ProgramCopyExcluded { reason: "it is wrong".into() },
            Event::ProgramCopyRepaired { at: index },
            Event::ProgramCopyNotRepaired { reason: "it is away".into() },
            Event::WentOnAlone { term },
            Event::WitnessOwned { owner: node(), term },
            Event::WitnessReleased { last },
            Event::WitnessOutdated { version: 3, known: 7 },
            Event::WitnessRefused { reason: "is closed".to_owned() },
            Event::Stopped { reason: Fault::Disk { what: "EIO: again".into() } },
            Event::Stopped { reason: Fault::Invariant { what: "a term has one leader".into() } },
        ];
        events.extend(with_reasons(term, last));
        events
    }

    fn with_reasons(term: Term, last: LogId) -> Vec<Event<String>> {
        let mut events = Vec::new();
        let after = Duration::from_millis(580);
        let timeout = CampaignCause::ElectionTimeout { after };
        for reason in [timeout, CampaignCause::LeaderGone, CampaignCause::Transfer, CampaignCause::Asked] {
            events.push(Event::BecamePreCandidate { term, reason });
        }
        events.push(Event::BecameCandidate { term, reason: CampaignCause::PreVotesWon });
        for reason in [
            StepDownCause::HigherTerm { from: node() },
            StepDownCause::LeaderFound { leader: node() },
            StepDownCause::HandedOver { to: node() },
            StepDownCause::NoQuorum,
            StepDownCause::VotesLost,
            StepDownCause::NoLongerVoter,
            StepDownCause::DiskStall,
        ] {
            events.push(Event::BecameFollower { term, leader: None, reason: reason.clone() });
            events.push(Event::BecameFollower { term, leader: Some(node()), reason });
        }
        for reason in [
            VoteRefusal::StaleTerm,
            VoteRefusal::LogBehind { mine: last },
            VoteRefusal::AlreadyVoted { to: node() },
            VoteRefusal::LeaderKnown { leader: node() },
            VoteRefusal::LeaderAlive { leader: node() },
            VoteRefusal::Recovering,
            VoteRefusal::LeaseMayHold,
        ] {
            for pre in [false, true] {
                events.push(Event::VoteGranted { pre, to: node(), asked: term });
                events.push(Event::VoteRefused { pre, to: node(), asked: term, reason: reason.clone() });
            }
        }
        events
    }

    #[test]
    fn every_event_is_read_back_from_its_sentence() {
        for event in all() {
            assert_eq!(read(&event.to_string()), Some(NodeEvent::Raft(event.clone())), "{event}");
        }
        let names: BTreeSet<&str> = all().iter().map(Event::name).collect();
        assert_eq!(names, Event::NAMES.iter().copied().collect(), "one of them is not tried");
    }

    #[test]
    fn sentences_of_the_first_version_are_read_too() {
        for (sentence, event) in [
            (
                "peer n2 has a damaged log; its acknowledgements no longer count",
                Event::PeerRecovers { peer: "n2".into() },
            ),
            (
                "E0720 ALARM: peer n2 acknowledged 41 and now ends at 40; it does not count",
                Event::PeerRegressed { peer: "n2".into(), acknowledged: Index(41) },
            ),
            (
                "ALARM: n1 says that entries behind 3@2 are lost; no vote until they are back",
                Event::EntriesLost { last: LogId::new(3, 2), leader: "n1".into() },
            ),
            ("follows node 7 in term 2", Event::LeaderKnown { term: Term(2), leader: "node 7".into() }),
        ] {
            assert_eq!(read(sentence), Some(NodeEvent::Raft(event)), "{sentence}");
        }
    }

    #[test]
    fn the_sentences_about_a_process_in_logs_and_in_records_are_both_read() {
        for (logged, says) in [
            ("started in term 7 with the log up to 9@7", "started in term 7 with the log up to 9@7"),
            ("started in term 7 with the log up to 9", "started in term 7 with the log up to 9"),
            ("stopping: SIGTERM received", "is stopping: SIGTERM received"),
            ("stopped", "was stopped"),
            ("stopped: this node was removed from the cluster", "was stopped: this node was removed from the cluster"),
            ("stalled: this process woke up 900 ms late; if that happens", "woke up 900 ms late"),
            ("stalled: this process woke 900 ms late; if that repeats", "woke up 900 ms late"),
            ("E0702 cannot reach peer n2: timed out", "cannot reach n2: timed out"),
            ("E0702 peer n2 is not reachable: timed out", "cannot reach n2: timed out"),
            ("peer n2 is connected, at 127.0.0.1:7102", "is connected to n2"),
            ("E0712 network links are cut on purpose: dropping messages from n2 and to n2", "is cut off from n2"),
            (
                "E0712 links are cut on purpose: dropping what comes from nobody and what goes to n3",
                "is no longer heard by n3",
            ),
            ("all network links are restored", "is connected again"),
        ] {
            let event = read(logged).expect(logged);
            assert_eq!((event.to_string().as_str(), Some(&event)), (says, read(says).as_ref()), "{logged}");
        }
    }

    #[test]
    fn a_line_with_another_sentence_is_no_event() {
        for line in [
            "",
            "peer n2 is connected",
            "became leader in term 2 with 2 votes, or so",
            "became leader in term x with 2 votes",
            "follows no one in term 2",
            "this node can issue certificates now",
        ] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
