//! Reports the result of a term, or of one candidate's request for votes, from the records of nodes.

use raftctl_raft::Event;

use crate::why::leaderships;
use crate::{Record, What};

/// Maximum number of records in the report of a term.
const EVENTS_MAX: usize = 100;

/// The result of one term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TermReport {
    pub term: u64,
    /// The leader and the beginning of its leadership; none if no candidate won, or no record names the winner.
    pub leader: Option<(String, u64)>,
    /// The next leader, its term, and the beginning of its leadership.
    pub next: Option<(String, u64, u64)>,
    /// The records about this term, in order.
    pub events: Vec<Record>,
}

/// A candidate's request to all other nodes, with their answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ballot {
    pub candidate: String,
    pub term: u64,
    /// Whether this is a pre-vote, in which the candidate only asks whether the others would vote for it (thesis 9.6).
    pub pre: bool,
    pub has_won: bool,
    /// The nodes that gave their votes.
    pub granted: Vec<String>,
    /// The nodes that refused their votes, and why.
    pub refused: Vec<(String, String)>,
    /// The fault that had cut links of the candidate at that time. Some nodes may not have got the request, or could
    /// not answer it.
    pub cut: Option<Record>,
    /// The records about the request and its answers, in order.
    pub events: Vec<Record>,
}

impl TermReport {
    /// The report of a term; none if no record belongs to the term. The records must be in order.
    pub fn of(records: &[Record], term: u64) -> Option<TermReport> {
        let leaderships = leaderships(records);
        let leader = leaderships.iter().find(|one| one.term == term);
        let next = leaderships.iter().find(|one| one.term > term);
        let is_of_term = |record: &&Record| {
            let What::Event { what, term: Some(event_term), .. } = &record.what else { return false };
            let kinds = ["became-", "vote-", "transfer-", "leader-known"];
            // A pre-candidate is still in the previous term.
            let event_term = if what == "became-pre-candidate" { *event_term + 1 } else { *event_term };
            event_term == term && kinds.iter().any(|kind| what.starts_with(kind))
        };
        let events: Vec<Record> = records.iter().filter(is_of_term).take(EVENTS_MAX).cloned().collect();
        let since = |at: usize| records[at].at_us;
        (!events.is_empty()).then(|| TermReport {
            term,
            leader: leader.map(|one| (one.leader.to_owned(), since(one.at))),
            next: next.map(|one| (one.leader.to_owned(), one.term, since(one.at))),
            events,
        })
    }
}

impl Ballot {
    /// The ballot nearest to a time among those in which a node has asked or answered. The records must be in order.
    pub fn nearest(records: &[Record], node: &str, at_us: u64) -> Option<Ballot> {
        let requests = records.iter().filter_map(|record| Some((record, VoteRequest::of(record)?)));
        let of_node =
            requests.filter(|(record, request)| request.candidate == node || record.what.node() == Some(node));
        let (nearest_record, nearest) = of_node.min_by_key(|(record, _)| record.at_us.abs_diff(at_us))?;
        let before = records.iter().take_while(|record| record.at_us <= nearest_record.at_us);
        let faults = before.filter(
            |record| matches!(&record.what, What::Fault { node, .. } if node.as_deref() == Some(nearest.candidate)),
        );
        let cut =
            faults.last().filter(|fault| fault.name().is_some_and(|(_, what)| what == "isolate" || what == "cut"));
        let is_victory = |record: &Record| {
            record.name() == Some((nearest.candidate, "became-leader"))
                && matches!(record.what, What::Event { term: Some(term), .. } if term == nearest.term)
        };
        let is_of_ballot = |record: &&Record| is_victory(record) || VoteRequest::of(record) == Some(nearest);
        let events: Vec<Record> = cut.into_iter().chain(records.iter().filter(is_of_ballot)).cloned().collect();
        let mut ballot = Ballot {
            candidate: nearest.candidate.to_owned(),
            term: nearest.term,
            pre: nearest.pre,
            has_won: events.iter().any(is_victory),
            granted: Vec::new(),
            refused: Vec::new(),
            cut: cut.cloned(),
            events,
        };
        for record in &ballot.events {
            let Some((event, voter)) = record.raft().zip(record.what.node()) else { continue };
            match event {
                Event::VoteGranted { .. } if !ballot.granted.iter().any(|one| one == voter) => {
                    ballot.granted.push(voter.to_owned());
                }
                Event::VoteRefused { reason, .. } if ballot.refused.iter().all(|(one, _)| one != voter) => {
                    ballot.refused.push((voter.to_owned(), reason.to_string()));
                }
                _ => {}
            }
        }
        Some(ballot)
    }
}

/// The request for votes to which a record belongs.
#[derive(Clone, Copy, PartialEq, Eq)]
struct VoteRequest<'a> {
    candidate: &'a str,
    term: u64,
    pre: bool,
}

impl VoteRequest<'_> {
    fn of(record: &Record) -> Option<VoteRequest<'_>> {
        let node = record.what.node()?;
        let (candidate, term, pre) = match record.raft()? {
            Event::BecamePreCandidate { term, .. } => (node, term.0 + 1, true),
            Event::BecameCandidate { term, .. } | Event::BecameLeader { term, .. } => (node, term.0, false),
            Event::VoteGranted { pre, to, asked } | Event::VoteRefused { pre, to, asked, .. } => {
                (to.as_str(), asked.0, *pre)
            }
            _ => return None,
        };
        Some(VoteRequest { candidate, term, pre })
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::event::CampaignCause;
    use raftctl_raft::message::VoteRefusal;
    use raftctl_raft::{LogId, NodeId, Term};

    use super::*;

    /// n1 leads term 2. n5 asks for pre-votes and is refused, because its log is behind. Term 3 has no leader, and n2
    /// leads term 4.
    fn records() -> Vec<Record> {
        let timeout = CampaignCause::LeaderGone;
        let behind = VoteRefusal::LogBehind { mine: LogId::new(9, 2) };
        let vote = |to: u64, asked: u64| Event::VoteGranted { pre: false, to: NodeId(to), asked: Term(asked) };
        let no =
            |pre, to: u64, asked: u64, reason| Event::VoteRefused { pre, to: NodeId(to), asked: Term(asked), reason };
        let candidate = |term| Event::BecameCandidate { term: Term(term), reason: CampaignCause::PreVotesWon };
        let all = [
            ("n1", Event::BecameLeader { term: Term(2), votes: 2 }),
            ("n5", Event::BecamePreCandidate { term: Term(2), reason: timeout }),
            ("n3", no(true, 5, 3, behind)),
            ("n2", candidate(3)),
            ("n3", candidate(3)),
            ("n2", no(false, 3, 3, VoteRefusal::AlreadyVoted { to: NodeId(2) })),
            ("n2", candidate(4)),
            ("n3", vote(2, 4)),
            ("n5", vote(2, 4)),
            ("n2", Event::BecameLeader { term: Term(4), votes: 3 }),
        ];
        let record =
            |(at, (node, event)): (u64, &(&str, Event))| Record::of_raft(at * 10, node, event, |id| id.to_string());
        (1..).zip(&all).map(record).collect()
    }

    #[test]
    fn a_term_has_a_leader_or_shows_why_not() {
        let records = records();
        let lost = TermReport::of(&records, 3).expect("two nodes have asked for votes in term 3");
        assert_eq!((lost.leader, lost.next, lost.events.len()), (None, Some(("n2".into(), 4, 100)), 5));
        let won = TermReport::of(&records, 4).expect("n2 leads it");
        assert_eq!((won.leader, won.next), (Some(("n2".into(), 100)), None));
        assert_eq!(TermReport::of(&records, 9), None);
    }

    #[test]
    fn a_ballot_names_the_nodes_that_refused_and_why() {
        let records = records();
        let asked = Ballot::nearest(&records, "n5", 0).expect("it has asked");
        assert!(asked.candidate == "n5" && asked.pre && asked.term == 3 && !asked.has_won);
        assert_eq!(asked.refused, [("n3".to_owned(), "own log ends later, at 9@2".to_owned())]);
        let given = Ballot::nearest(&records, "n5", u64::MAX).expect("it has answered");
        assert!(given.candidate == "n2" && given.has_won && given.granted == ["n3", "n5"], "{given:?}");
        let split = Ballot::nearest(&records, "n3", 50).expect("it has asked");
        assert!(split.candidate == "n3" && split.refused[0].1 == "already voted for n2", "{split:?}");
        assert_eq!(Ballot::nearest(&records, "n9", 0), None);
        let mut isolated = records;
        isolated.insert(1, Record::new(15, What::fault(Some("n5"), "isolate", "is cut off from n1 n2".into())));
        let alone = Ballot::nearest(&isolated, "n5", 0).expect("it has asked");
        assert!(alone.cut.as_ref() == alone.events.first() && alone.cut.is_some(), "{alone:?}");
    }

    #[test]
    fn at_the_time_of_a_victory_the_ballot_is_the_won_one() {
        let mut records = records();
        let reason = VoteRefusal::AlreadyVoted { to: NodeId(2) };
        let late = Event::VoteRefused { pre: false, to: NodeId(3), asked: Term(4), reason };
        records.push(Record::of_raft(101, "n2", &late, |id| id.to_string()));
        let ballot = Ballot::nearest(&records, "n2", 100).expect("it has asked");
        assert!(ballot.candidate == "n2" && ballot.has_won && ballot.granted == ["n3", "n5"], "{ballot:?}");
    }
}
