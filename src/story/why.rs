//! Finds out from the records of nodes why the leader changed.

use core::ops::Range;
use std::collections::BTreeSet;

use raftctl_raft::Event;
use raftctl_raft::event::{CampaignCause, StepDownCause};

use crate::event::NodeEvent;
use crate::{Record, What};

/// One change of leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderChange {
    pub at_us: u64,
    pub term: u64,
    pub leader: String,
    /// The previous leader, if the records name it.
    pub before: Option<String>,
    /// The event that ended the previous leadership; none if no node has recorded it.
    pub cause: Option<Record>,
    /// When this leader stopped leading; none if it leads, or another one is known to have followed.
    pub ended_us: Option<u64>,
    /// The change itself, its causes with the latest first, other events before the change, the return of the previous
    /// leader, and the end of this one if no other has followed.
    pub steps: Vec<Step>,
}

/// A record, and its relation to the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub link: Link,
    pub record: Record,
}

/// The relation of a record to a change, in the order of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Link {
    Change,
    Because,
    Meanwhile,
    SinceThen,
}

impl LeaderChange {
    /// The change that is nearest to a time. The records must be in order.
    pub fn nearest(records: &[Record], at_us: u64) -> Option<LeaderChange> {
        let all = leaderships(records);
        let nearest = (0..all.len()).min_by_key(|one| records[all[*one].at].at_us.abs_diff(at_us))?;
        let Leadership { at, term, leader } = all[nearest];
        let before = nearest.checked_sub(1).map(|one| &all[one]);
        let next = all.get(nearest + 1).map_or(records.len(), |next| next.at);
        let campaign = campaign(records, before.map_or(0, |before| before.at + 1)..at, leader).unwrap_or(at);
        let cause = before.and_then(|before| {
            recorded_cause(records, before.at..campaign, (before.leader, leader))
                .or_else(|| (campaign..next).find(|one| is(&records[*one], before.leader, "stalled")))
                // A leader that was stopped may have no record of the transfer.
                .or_else(|| is_handover(&records[campaign]).then_some(campaign))
        });
        let begin = cause.map_or(campaign, |cause| cause.min(campaign));
        let old = before.map(|before| before.leader);
        let mut steps = steps(&records[begin..=at], (old, leader));
        let cause = cause.map(|cause| records[cause].clone());
        if let Some(record) = cause.clone().filter(|cause| steps.iter().all(|step| step.record != *cause)) {
            steps.push(Step { link: Link::Because, record });
        }
        let later = records[at + 1..next].iter().find(|record| is_return(record, old.filter(|old| *old != leader)));
        steps.extend(later.map(|record| Step { link: Link::SinceThen, record: record.clone() }));
        let witness = witness_events(&records[at + 1..next]);
        steps.extend(witness.map(|record| Step { link: Link::SinceThen, record: record.clone() }));
        let end = (next == records.len()).then(|| end_of(&records[at..], leader)).flatten();
        steps.extend(end.map(|record| Step { link: Link::SinceThen, record: record.clone() }));
        // The change and its causes are sorted with the latest first, all other records with the earliest first.
        steps.sort_by_key(|step| match step.link {
            Link::Change | Link::Because => (step.link, u64::MAX - step.record.at_us),
            Link::Meanwhile | Link::SinceThen => (step.link, step.record.at_us),
        });
        let (at_us, leader, before) = (records[at].at_us, leader.to_owned(), old.map(str::to_owned));
        let ended_us = end.map(|record| record.at_us);
        Some(LeaderChange { at_us, term, leader, before, cause, ended_us, steps })
    }

    /// Whether no node has noticed when the previous leader was killed. Then `pause_us` counts from the last log line
    /// before that, and the true pause may be shorter.
    pub fn is_end_unseen(&self) -> bool {
        let event = self.cause.as_ref().and_then(|cause| cause.event.as_deref());
        event == Some(&NodeEvent::Kill { is_seen: false })
    }

    /// Time for which no write could be committed, in microseconds; none if it is unknown.
    pub fn pause_us(&self) -> Option<u64> {
        let cause = self.cause.as_ref().filter(|cause| cause.name().is_none_or(|(_, what)| what != "stalled"))?;
        self.at_us.checked_sub(cause.at_us)
    }

    /// Whether the previous leader transferred its leadership, so that the change is no sign of a fault.
    pub fn is_handover(&self) -> bool {
        self.cause.as_ref().is_some_and(is_handover)
    }
}

/// The leader of a term.
#[derive(Clone, Copy)]
pub(crate) struct Leadership<'a> {
    /// The place of the first record that names the leader.
    pub at: usize,
    pub term: u64,
    pub leader: &'a str,
}

/// The leaders of all terms, in order.
pub(crate) fn leaderships(records: &[Record]) -> Vec<Leadership<'_>> {
    let mut found: Vec<Leadership<'_>> = Vec::new();
    for (at, record) in records.iter().enumerate() {
        let What::Event { node, what, term: Some(term), .. } = &record.what else { continue };
        let leader = match record.raft() {
            // If the leader was started again since, its own record is missing.
            Some(Event::LeaderKnown { leader, .. }) => Some(leader.as_str()),
            _ => (what == "became-leader").then_some(node.as_str()),
        };
        if let Some(leader) = leader.filter(|_| found.last().is_none_or(|last| last.term < *term)) {
            found.push(Leadership { at, term: *term, leader });
        }
    }
    found
}

/// The place of the record with which the new leader's campaign began. After a transfer of leadership there is no
/// pre-vote.
fn campaign(records: &[Record], within: Range<usize>, leader: &str) -> Option<usize> {
    let last = |what: &str| within.clone().rev().find(|one| is(&records[*one], leader, what));
    let candidate = last("became-candidate");
    if candidate.is_some_and(|one| is_handover(&records[one])) {
        candidate
    } else {
        last("became-pre-candidate").or(candidate)
    }
}

fn is_handover(campaign: &Record) -> bool {
    matches!(campaign.raft(), Some(Event::BecameCandidate { reason: CampaignCause::Transfer, .. }))
}

/// The place of the event that ended the old leadership, if a node recorded it before the campaign of the new leader.
fn recorded_cause(records: &[Record], within: Range<usize>, (old, new): (&str, &str)) -> Option<usize> {
    // `cause`: an event at the old or the new leader that has not been repaired. `lost`: another node could not reach
    // the old leader.
    let (mut cause, mut lost) = (None, None);
    for at in within {
        let Some((node, what)) = records[at].name() else { continue };
        match records[at].event.as_deref() {
            Some(NodeEvent::PeerLost { peer, .. }) if peer == old => lost = lost.or(Some(at)),
            Some(NodeEvent::PeerConnected { peer }) if peer == old => lost = None,
            _ => {}
        }
        match what {
            "heal" | "full-speed" | "resume" | "start" | "transfer-ended" if node == old => cause = None,
            "isolate" | "cut" | "late" | "loss" | "slow-disk" if node == old || node == new => {
                cause = cause.or(Some(at))
            }
            "kill" | "stop" | "stopping" | "stopped" | "pause" | "transfer-started" | "removed" if node == old => {
                cause = cause.or(Some(at));
            }
            // Writes went on until then, even if a user had slowed the node before.
            "slow-leader" if node == old => cause = Some(at),
            "became-follower" if node == old && has_stepped_down(&records[at]) => cause = cause.or(Some(at)),
            _ => {}
        }
    }
    cause.or(lost)
}

/// Whether a leader has stepped down for a reason of its own: it is no longer a voter, or its disk hangs.
fn has_stepped_down(record: &Record) -> bool {
    let Some(Event::BecameFollower { reason, .. }) = record.raft() else { return false };
    matches!(reason, StepDownCause::NoLongerVoter | StepDownCause::DiskStall)
}

/// The campaigns, the election, and the event in which the old leader steps down. If a node has several events of the
/// same kind, only the last one is included.
fn steps(records: &[Record], (old, new): (Option<&str>, &str)) -> Vec<Step> {
    let mut seen = BTreeSet::new();
    let step = |record: &Record| {
        let (node, what) = record.name()?;
        let link = match what {
            "became-leader" if node == new => Link::Change,
            "became-pre-candidate" | "became-candidate" if node == new => Link::Because,
            "became-pre-candidate" | "became-candidate" | "became-leader" => Link::Meanwhile,
            "became-follower" if Some(node) == old => Link::Meanwhile,
            _ => return None,
        };
        seen.insert((node.to_owned(), what.to_owned())).then(|| Step { link, record: record.clone() })
    };
    records.iter().rev().filter_map(step).collect()
}

/// The event with which a leader stopped leading. The records begin with its election.
fn end_of<'a>(records: &'a [Record], leader: &str) -> Option<&'a Record> {
    // Where clocks differ, older events of the leader may stand after the election.
    let elected = records.iter().rposition(|record| is(record, leader, "became-leader")).unwrap_or(0);
    let is_end =
        |record: &&Record| ["became-follower", "kill", "stop", "stopped"].iter().any(|what| is(record, leader, what));
    records[elected..].iter().find(is_end)
}

/// The last event of each kind about the witness of two voters: who goes on alone, who may not, and that either may again.
fn witness_events(records: &[Record]) -> impl Iterator<Item = &Record> {
    let last = |what| records.iter().rfind(move |record| record.name().is_some_and(|(_, one)| one == what));
    ["went-on-alone", "witness-owned", "witness-released"].into_iter().filter_map(last)
}

/// Whether this record shows that the old leader is connected to the others again.
fn is_return(record: &Record, old: Option<&str>) -> bool {
    old.is_some_and(|old| ["started", "became-follower", "leader-known"].iter().any(|what| is(record, old, what)))
}

fn is(record: &Record, node: &str, what: &str) -> bool {
    record.name() == Some((node, what))
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{NodeId, Term};

    use super::*;

    fn story(records: impl IntoIterator<Item = Record>) -> Vec<Record> {
        (1..).zip(records).map(|(at, record)| record.at(at * 10)).collect()
    }

    fn did(node: &str, event: &Event) -> Record {
        Record::of_raft(0, node, event, |id| id.to_string())
    }

    fn links(node: &str, cut: &[&str]) -> Record {
        let cut: Vec<String> = cut.iter().map(|name| (*name).to_owned()).collect();
        Record::of(0, node, NodeEvent::links(cut.clone(), cut, 2))
    }

    fn leads(node: &str, term: u64) -> Record {
        did(node, &Event::BecameLeader { term: Term(term), votes: 2 })
    }

    fn campaigns(node: &str, term: u64, reason: CampaignCause) -> [Record; 2] {
        let before = Event::BecamePreCandidate { term: Term(term - 1), reason };
        let after = Event::BecameCandidate { term: Term(term), reason: CampaignCause::PreVotesWon };
        [did(node, &before), did(node, &after)]
    }

    fn says(record: &Record) -> &str {
        match &record.what {
            What::Event { says, .. } | What::Fault { says, .. } => says,
            _ => "",
        }
    }

    /// The sentence of the cause, and the times of all steps.
    fn report(records: &[Record], at_us: u64) -> (Option<&str>, Vec<u64>) {
        let change = LeaderChange::nearest(records, at_us).expect("there is a leader");
        let cause = change.cause.and_then(|cause| records.iter().find(|record| **record == cause));
        (cause.map(says), change.steps.iter().map(|step| step.record.at_us).collect())
    }

    #[test]
    fn the_cause_of_a_change_is_what_has_cut_off_the_previous_leader() {
        let gone = CampaignCause::LeaderGone;
        let stepped_down = Event::BecameFollower { term: Term(3), leader: None, reason: StepDownCause::NoQuorum };
        let lost = NodeEvent::PeerLost { peer: "n1".into(), because: "nothing listens".into() };
        let mut records = vec![leads("n1", 2), Record::of(0, "n3", lost)];
        records.extend(campaigns("n2", 3, gone));
        records.extend([leads("n2", 3), did("n3", &Event::LeaderKnown { leader: NodeId(2), term: Term(3) })]);
        records.push(links("n2", &["n1", "n3"]));
        records.push(did("n2", &stepped_down));
        records.extend(campaigns("n3", 4, gone));
        records.push(leads("n3", 4));
        records.push(did("n2", &Event::LeaderKnown { leader: NodeId(3), term: Term(4) }));
        let records = story(records);
        // The change, its reasons with the newest first, another event meanwhile, and the return of the old leader.
        assert_eq!(report(&records, u64::MAX), (Some("is cut off from n1 n3"), vec![110, 100, 90, 70, 80, 120]));
        assert_eq!(report(&records, 52), (Some("cannot reach n1: nothing listens"), vec![50, 40, 30, 20]));
        assert_eq!(report(&records, 0), (None, vec![10]), "there was no earlier leader");
        let last = LeaderChange::nearest(&records, u64::MAX).expect("n3 leads");
        let links: Vec<Link> = last.steps.iter().map(|step| step.link).collect();
        let because = Link::Because;
        assert_eq!(links, [Link::Change, because, because, because, Link::Meanwhile, Link::SinceThen]);
        assert_eq!(last.pause_us(), Some(40));
        let first = LeaderChange::nearest(&records, 0).expect("n1 led first");
        assert_eq!((first.leader.as_str(), first.before, first.term), ("n1", None, 2));
        assert_eq!(LeaderChange::nearest(&records[1..4], 0), None);
    }

    #[test]
    fn a_leader_that_has_gone_on_alone_and_got_the_other_voter_back_is_part_of_the_report() {
        let alone = |node| did(node, &Event::WentOnAlone { term: Term(2) });
        let released = did("n1", &Event::WitnessReleased { last: raftctl_raft::LogId::new(7, 2) });
        let records = story([leads("n1", 2), alone("n1"), released, alone("n1")]);
        assert_eq!(report(&records, 0).1, [10, 30, 40]);
    }

    #[test]
    fn the_end_of_a_leader_without_a_successor_is_part_of_the_report() {
        let no_quorum = Event::BecameFollower { term: Term(2), leader: None, reason: StepDownCause::NoQuorum };
        let records = story([leads("n1", 2), did("n1", &no_quorum), did("n1", &no_quorum)]);
        let ended = |records: &[Record]| LeaderChange::nearest(records, 0).and_then(|change| change.ended_us);
        assert_eq!((ended(&records), ended(&records[..1])), (Some(20), None));
        assert_eq!(report(&records, 0).1, [10, 20]);
    }

    #[test]
    fn a_repaired_fault_is_no_cause_but_a_stall_that_is_reported_later_is() {
        let mut records = vec![leads("n1", 2)];
        records.push(links("n1", &["n2", "n3"]));
        records.push(links("n1", &[]));
        records.extend(campaigns("n2", 3, CampaignCause::LeaderGone));
        records.push(leads("n2", 3));
        let unknown = story(records.clone());
        assert_eq!(report(&unknown, u64::MAX), (None, vec![60, 50, 40]));
        records.push(Record::of(0, "n1", NodeEvent::Stalled { late_ms: 900 }));
        let stalled = story(records);
        assert_eq!(report(&stalled, u64::MAX), (Some("woke up 900 ms late"), vec![60, 70, 50, 40]));
        assert_eq!(LeaderChange::nearest(&stalled, u64::MAX).and_then(|change| change.pause_us()), None);
        let handed_over = Event::BecameCandidate { term: Term(3), reason: CampaignCause::Transfer };
        let stopped = story([leads("n1", 2), did("n2", &handed_over), leads("n2", 3)]);
        let (cause, steps) = report(&stopped, u64::MAX);
        assert!(cause.is_some_and(|cause| cause.ends_with("the leader handed over")) && steps == [30, 20], "{cause:?}");
    }
}
