//! Short traces of n1 with one wrong decision each, and with the right one.

use serde_json::{Value, json};

use super::*;

/// An input, followed by its output.
type Lines = Vec<Value>;

fn trace(turns: &[Lines]) -> Trace {
    let mut trace = Trace::default();
    for (time, lines) in turns.iter().enumerate() {
        let mut input = lines[0].clone();
        input["time"] = json!(time);
        input["random"] = json!(0.5);
        input["from"] = json!("n2");
        let mut turn = Turn::new(0, &input.to_string());
        lines[1..].iter().for_each(|line| turn.push(&line.to_string()));
        trace.push(turn);
    }
    trace
}

/// The places, each after the number of its turn. One more turn follows, in which the symptom shows.
fn found(promise: Promise, turns: &[Lines]) -> String {
    let places = places(&trace(&[turns, &[vec![json!({"type": "wake"})]]].concat()), promise);
    places.iter().map(|place| format!("{}: {}", place.turn.time_ms(), place.says)).collect::<Vec<_>>().join("\n")
}

#[track_caller]
fn assert_starts(found: &str, start: &str) {
    assert!(found.starts_with(start), "{found}");
}

fn log(terms: &[u64]) -> Value {
    terms.iter().map(|term| json!({"term": term, "command": null})).collect()
}

fn done(role: &str, commit: u64) -> Value {
    json!({"type": "done", "role": role, "commitIndex": commit, "wakeAt": 100})
}

fn store(vote: Option<&str>, terms: &[u64]) -> Value {
    json!({"type": "store", "currentTerm": 2, "votedFor": vote, "log": log(terms)})
}

/// Starts in term 2, with entries of terms 1 and 2.
fn start(vote: Option<&str>) -> Lines {
    let init = json!({"type": "init", "peers": ["n2", "n3"], "currentTerm": 2, "votedFor": vote, "log": log(&[1, 2])});
    vec![init, done("follower", 0)]
}

fn votes(last_term: u64, last_index: u64, is_granted: bool) -> Lines {
    vec![
        json!({"type": "RequestVote", "term": 2, "candidateId": "n2", "lastLogIndex": last_index, "lastLogTerm": last_term}),
        json!({"type": "RequestVoteReply", "to": "n2", "term": 2, "voteGranted": is_granted}),
    ]
}

fn gets_vote(role: &str) -> Lines {
    vec![json!({"type": "RequestVoteReply", "term": 2, "voteGranted": true}), done(role, 0)]
}

fn gets_reply(term: u64, index: u64, commit: u64) -> Lines {
    vec![
        json!({"type": "AppendEntriesReply", "term": term, "success": true, "matchIndex": index}),
        done("leader", commit),
    ]
}

fn append(terms: &[u64]) -> Value {
    json!({"type": "AppendEntries", "term": 2, "leaderId": "n2", "prevLogIndex": 0, "prevLogTerm": 0,
        "entries": log(terms), "leaderCommit": 0})
}

#[test]
fn a_vote_is_judged_by_the_last_term_and_then_the_last_index() {
    let granted = |term, index| found(Promise::LeaderCompleteness, &[start(None), votes(term, index, true)]);
    assert!(granted(1, 9).contains("1: n1 grants its vote") && granted(2, 1).contains("1: n1 grants its vote"));
    assert_starts(&granted(2, 2), "2: n1 shows the violation");
    let refused = |vote| found(Promise::Progress, &[start(vote), votes(2, 2, false)]);
    assert_starts(&refused(None), "1: n1 refuses");
    assert_starts(&refused(Some("n3")), "2: n1 took the last turn");
}

#[test]
fn a_commit_needs_an_entry_and_replies_of_the_leaders_term() {
    let leads = |promise, turns: &[Lines]| found(promise, &[&[start(Some("n1")), gets_vote("leader")], turns].concat());
    let promise = Promise::LeaderCompleteness;
    assert_starts(&leads(promise, &[gets_reply(2, 1, 1)]), "2: n1 leads term 2, and commits entry 1 of term 1");
    assert_starts(&leads(promise, &[gets_reply(2, 2, 2)]), "3: n1 shows the violation");
    let stale = leads(promise, &[gets_reply(1, 2, 0), gets_reply(2, 1, 2)]);
    assert_starts(&stale, "2: n1 is in term 2, and must ignore this reply of an earlier term.\n3: n1 commits entry 2");
    assert_starts(&leads(Promise::Progress, &[gets_reply(2, 1, 0), gets_reply(2, 2, 0)]), "3: n1 now knows");
}

#[test]
fn a_candidate_with_a_majority_must_lead() {
    assert_starts(&found(Promise::Progress, &[start(Some("n1")), gets_vote("candidate")]), "1: n1 has 2 of 3 votes");
}

#[test]
fn only_a_conflict_justifies_truncation() {
    let appends = |sent, kept| found(Promise::CommittedKept, &[start(None), vec![append(sent), store(None, kept)]]);
    assert!(appends(&[1][..], &[1][..]).contains("1: n1 drops its stored entry 2"));
    assert!(appends(&[2], &[2, 2]).contains("1: n1 replaces entry 1, but keeps"));
    assert_starts(&appends(&[2], &[2]), "2: n1 shows the violation");
}

#[test]
fn a_lost_vote_is_traced_to_the_restart() {
    let lost = found(Promise::OneVote, &[start(Some("n3")), vec![append(&[]), store(None, &[1, 2])]]);
    assert_starts(&lost, "0: n1 restarts with this term, vote and log.\n1: n1 has voted for n3");
}

#[test]
fn a_trace_that_is_too_long_keeps_its_start_and_its_last_turn() {
    let mut trace = trace(&[start(None)]);
    trace.push(Turn::new(1, &" ".repeat(17 << 20)));
    trace.push(Turn::new(2, "{}"));
    assert_eq!(trace.turns().len(), 1);
    assert_starts(&places(&trace, Promise::Clients)[0].says, "n3 shows the violation");
}
