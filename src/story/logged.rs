//! Makes the records of a story from the text logs of nodes.
//!
//! Logs have no messages, but a node logs each vote that it gives or refuses. A killed process cannot log its end. But
//! the other nodes log that they have lost it, and the process logs its next start without a stop before it. The clocks
//! of several machines may differ: then a node seems to answer a request before it was sent. If a clock was set back, the
//! lines of a log still are in their order.
//!
//! A node writes the names of other nodes into its log, and a line with all names at each start and whenever the
//! members change. Early versions have no such line, and write `n` and the id instead of a name.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_raft::Event;
use raftctl_raft::event::CampaignCause;

use crate::event::NodeEvent;
use crate::file::Story;
use crate::names::{NAMES_LINE, Names};
use crate::record::{Header, Message, Record, What};
use crate::recorder::Recorder;
use crate::{NODES_MAX, RECORDS_MAX, sentences};

/// Maximum time between an event and its line in a log. A clock counts as wrong only if it differs by more.
const LINE_DELAY_MAX_US: i64 = 250_000;

/// Maximum time between the line of a log and the record of the same event in the file of events.
const RECORD_DELAY_MAX_US: u64 = 1_000_000;

/// Maximum time between the first lines after a clock was set back, in the log and in the file of events of a node.
const SAME_STEP_MAX_US: u64 = 60_000_000;

/// Maximum number of clocks, including those that were set back. Later times count as right.
const CLOCKS_MAX: usize = 1_000;

/// Time between the sending and the arrival of a vote in a story from logs, in microseconds. The true time is unknown.
const VOTE_TRAVEL_US: u64 = 1_000;

/// Reads the logs of a cluster line by line.
#[derive(Clone, Debug, Default)]
pub struct Logs {
    /// The names for the ids in logs of early versions.
    names: Names,
    /// The nodes that have a log.
    nodes: BTreeSet<String>,
    naming: BTreeMap<String, Naming>,
    /// Records from lines of logs.
    records: Vec<Timed>,
    /// Records from files of events.
    from_files: Vec<Timed>,
    clocks: Vec<Clock>,
    /// The last line of each node in the log that is being read.
    last_lines: BTreeMap<String, LastLine>,
}

/// A record with the clock that gave it its time.
#[derive(Clone, Debug)]
struct Timed {
    clock: usize,
    record: Record,
}

/// The clock of a node, until it was set back: then another one follows it.
#[derive(Clone, Debug)]
struct Clock {
    node: String,
    /// The clock before this one, if it was set back.
    before: Option<usize>,
    /// The first time that it gave.
    began_us: u64,
    /// By how much it is at least behind, since no line of a log is earlier than the one before it.
    behind_us: i64,
}

#[derive(Clone, Copy, Debug)]
struct LastLine {
    clock: usize,
    at_us: u64,
}

/// How a log refers to nodes, after the last line that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Naming {
    /// Not known yet, since the log begins in the middle. These events wait for a line that shows it.
    Unknown(Vec<(usize, u64, NodeEvent)>),
    Ids,
    Names,
}

/// The records from the logs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Logged {
    pub nodes: Vec<String>,
    /// All records in order. Their times are those of the lines, corrected where clocks differ.
    pub records: Vec<Record>,
    /// The nodes whose times were corrected, and by how many microseconds.
    pub moved: BTreeMap<String, i64>,
}

impl Logs {
    /// `names` replace the ids in logs of early versions.
    pub fn new(names: Names) -> Logs {
        Logs { names, ..Logs::default() }
    }

    /// Whether the story can name this node, too. If it can, the node is added.
    fn has_room_for(&mut self, node: &str) -> bool {
        if !self.nodes.contains(node) && self.nodes.len() < NODES_MAX {
            self.nodes.insert(node.to_owned());
        }
        self.nodes.contains(node)
    }

    /// Says that the next lines come from another log. Their times may be earlier than those of the lines before them.
    pub fn begin_log(&mut self) {
        self.last_lines.clear();
    }

    /// The clock of a line, and the time of the line, which is not earlier than that of the line before it.
    fn clock_of(&mut self, node: &str, at_us: u64) -> (usize, u64) {
        let Some(LastLine { clock, at_us: last_us }) = self.last_lines.get(node).copied() else {
            let known = self.clocks.iter().position(|clock| clock.node == node);
            let clock = known.unwrap_or_else(|| self.add_clock(node, None, at_us));
            self.last_lines.insert(node.to_owned(), LastLine { clock, at_us });
            return (clock, at_us);
        };
        let is_set_back = at_us.saturating_add(LINE_DELAY_MAX_US.unsigned_abs()) < last_us;
        let line = match is_set_back && self.clocks.len() < CLOCKS_MAX {
            false => LastLine { clock, at_us: if is_set_back { at_us } else { at_us.max(last_us) } },
            true => {
                // The other file of this node may have shown the same.
                let known = self.clocks.iter().position(|one| {
                    one.node == node && one.before == Some(clock) && one.began_us.abs_diff(at_us) < SAME_STEP_MAX_US
                });
                let next = known.unwrap_or_else(|| self.add_clock(node, Some(clock), at_us));
                let behind_us = self.clocks[clock].behind_us.saturating_add_unsigned(last_us - at_us);
                self.clocks[next].behind_us = self.clocks[next].behind_us.max(behind_us);
                LastLine { clock: next, at_us }
            }
        };
        self.last_lines.insert(node.to_owned(), line);
        (line.clock, line.at_us)
    }

    fn add_clock(&mut self, node: &str, before: Option<usize>, began_us: u64) -> usize {
        self.clocks.push(Clock { node: node.to_owned(), before, began_us, behind_us: 0 });
        self.clocks.len() - 1
    }

    /// Takes a record from the file of events of a node.
    pub fn note(&mut self, record: Record) {
        let Some(node) = record.what.node().filter(|node| self.has_room_for(node)) else { return };
        if self.from_files.len() < RECORDS_MAX {
            let (clock, at_us) = self.clock_of(node, record.at_us);
            self.from_files.push(Timed { clock, record: record.at(at_us) });
        }
    }

    /// Takes the next line of a node's log.
    pub fn take(&mut self, node: &str, at_us: u64, text: &str) {
        if !self.has_room_for(node) {
            return;
        }
        let (clock, at_us) = self.clock_of(node, at_us);
        let event = sentences::read(text);
        let naming = match event {
            // If this version writes names, the line that lists them follows.
            Some(NodeEvent::Started { .. }) => Some(Naming::Ids),
            _ => text.starts_with(NAMES_LINE).then_some(Naming::Names),
        };
        if let Some(naming) = naming {
            self.set_naming(node, naming);
        }
        let Some(event) = event else { return };
        match self.naming.entry(node.to_owned()).or_insert_with(|| Naming::Unknown(Vec::new())) {
            Naming::Unknown(waiting) if waiting.len() < RECORDS_MAX => waiting.push((clock, at_us, event)),
            Naming::Unknown(_) => {}
            naming => {
                let has_ids = *naming == Naming::Ids;
                self.add(node, (clock, at_us), event, has_ids);
            }
        }
    }

    /// Sets how later lines of a log refer to nodes. The waiting lines are read in the same way: the same process has
    /// written them, or, if a start follows them, another one, most likely of a version that had only ids.
    fn set_naming(&mut self, node: &str, naming: Naming) {
        let has_ids = naming == Naming::Ids;
        if let Some(Naming::Unknown(waiting)) = self.naming.insert(node.to_owned(), naming) {
            waiting.into_iter().for_each(|(clock, at_us, event)| self.add(node, (clock, at_us), event, has_ids));
        }
    }

    /// Adds the record of an event. `has_ids`: the event has ids in place of names.
    fn add(&mut self, node: &str, (clock, at_us): (usize, u64), event: NodeEvent, has_ids: bool) {
        let event = match event {
            NodeEvent::Links { from, to, .. } => NodeEvent::links(from, to, self.nodes.len() - 1),
            event => event,
        };
        let event = if has_ids { event.map_nodes(|id| self.names.of_logged_id(id)) } else { event };
        self.records.push(Timed { clock, record: Record::of(at_us, node, event) });
        if self.records.len() >= 2 * RECORDS_MAX {
            self.records.sort_by_key(|timed| timed.record.at_us);
            self.records.drain(..RECORDS_MAX);
        }
    }

    /// Puts the records of all logs together. Corrects the times only if clocks may differ.
    pub fn finish(mut self, clocks_may_differ: bool) -> Logged {
        for node in self.nodes.clone() {
            if matches!(self.naming.get(&node), Some(Naming::Unknown(_))) {
                // Versions that write a file of events use names in their logs.
                let has_file = self.from_files.iter().any(|one| one.record.what.node() == Some(node.as_str()));
                self.set_naming(&node, if has_file { Naming::Names } else { Naming::Ids });
            }
        }
        let joined = join(self.records, self.from_files);
        forget_steps_that_were_none(&mut self.clocks, &joined);
        let may_correct = clocks_may_differ || self.clocks.iter().any(|clock| clock.before.is_some());
        let offsets = if may_correct { clock_offsets(&self.clocks, &joined) } else { vec![0; self.clocks.len()] };
        // If a clock was set back, its last offset counts.
        let moved = self.clocks.iter().zip(&offsets).map(|(clock, offset)| (clock.node.clone(), *offset));
        let moved = moved.collect::<BTreeMap<_, _>>().into_iter().filter(|(_, offset)| *offset != 0).collect();
        let right = |Timed { clock, record }: Timed| {
            let at_us = record.at_us.saturating_add_signed(offsets[clock]);
            record.at(at_us)
        };
        let mut records: Vec<Record> = joined.into_iter().map(right).collect();
        records.sort_by_key(|record| record.at_us);
        let crashes: Vec<Record> = self.nodes.iter().flat_map(|node| crashes(&records, node)).collect();
        records.extend(crashes);
        // If two records have the same time, a node becomes leader before others follow it.
        records.sort_by_key(|record| (record.at_us, name(record) == "leader-known"));
        let mut nodes: Vec<String> = self.nodes.into_iter().collect();
        // n2 before n10.
        nodes.sort_by_key(|name| (name.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned(), name.len()));
        Logged { nodes, records, moved }
    }
}

impl Logged {
    /// The records as a story that can be played. `began` is the true time of the first record.
    pub fn story(&self, title: &str, began: String) -> Story {
        let mut header = Header::new(title, "logs", "us");
        (header.began, header.nodes) = (Some(began), self.nodes.clone());
        let mut story = Recorder::new(header);
        let began_us = self.records.first().map_or(0, |record| record.at_us);
        // Records of the arrivals of votes that are still on their way.
        let mut arrivals: Vec<Record> = Vec::new();
        for record in &self.records {
            let at_us = record.at_us - began_us;
            let arrived = arrivals.iter().take_while(|one| one.at_us <= at_us).count();
            arrivals.drain(..arrived).for_each(|one| story.take(one));
            if let Some(vote) = vote_message(record) {
                let (m, node) = (vote.mark(), vote.to.clone());
                let Message { from, to, term, says } = vote;
                story.take(Record::new(at_us, What::Sent { node: from, to, m: m.clone(), term, says }));
                arrivals.push(Record::new(at_us + VOTE_TRAVEL_US, What::Got { node, m }));
            }
            story.take(record.clone().at(at_us));
        }
        arrivals.into_iter().for_each(|one| story.take(one));
        story.finish()
    }
}

/// Joins the records from files of events with those from logs. If an event is in both, the record from the file stays.
/// Older versions write only a log.
fn join(mut from_logs: Vec<Timed>, from_files: Vec<Timed>) -> Vec<Timed> {
    let key = |record: &Record| {
        let sentence = match record.event.as_deref()? {
            // Logs do not name the term of the last entry.
            NodeEvent::Started { .. } => String::new(),
            event => event.to_string(),
        };
        Some((record.what.node()?.to_owned(), sentence))
    };
    let mut times: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for Timed { record, .. } in &from_files {
        times.entry(key(record)).or_default().push(record.at_us);
    }
    let is_near = |record: &Record, at_us: &u64| record.at_us.abs_diff(*at_us) < RECORD_DELAY_MAX_US;
    from_logs.retain(|Timed { record, .. }| {
        times.get(&key(record)).is_none_or(|times| !times.iter().any(|at_us| is_near(record, at_us)))
    });
    from_logs.extend(from_files);
    from_logs.sort_by_key(|timed| timed.record.at_us);
    from_logs
}

/// The message with which a node gives or refuses its vote; none for other events.
fn vote_message(record: &Record) -> Option<Message> {
    let (to, asked, says) = match record.raft()? {
        Event::VoteGranted { pre: false, to, asked } => (to, asked, format!("VoteGrant asked={asked}")),
        Event::VoteRefused { pre: false, to, asked, reason } => {
            (to, asked, format!("VoteRefuse asked={asked}: {reason}"))
        }
        _ => return None,
    };
    Some(Message { from: record.what.node()?.to_owned(), to: to.clone(), term: asked.0, says })
}

/// Name of the event or fault in a record; empty for other records.
fn name(record: &Record) -> &str {
    record.name().map_or("", |(_, name)| name)
}

/// Finds the crashes of a node. Either another node has noticed the crash, or the next start of the node shows it. If
/// no other node ran at that time, all of them may have been down for long. Then the crash gets the time of the last
/// record before it.
fn crashes(records: &[Record], node: &str) -> Vec<Record> {
    let crash = |at_us, is_seen| Record::of(at_us, node, NodeEvent::Kill { is_seen });
    // Whether a node's last event, which has this name, is no stop.
    let lacks_stop = |last: Option<&str>| last.is_some_and(|last| !matches!(last, "stop" | "stopping" | "stopped"));
    // `lost_us`: the time at which another node noticed the end of this one. `leads`: whether this node leads.
    let (mut crashes, mut last, mut lost_us, mut leads) = (Vec::new(), None::<&str>, None::<u64>, false);
    // Peers that this node itself has lost. If they have lost this node, too, only the link is broken.
    let mut lost_peers: BTreeSet<&str> = BTreeSet::new();
    // The nodes that have started since the last event of this one. They cannot know when it ended.
    let mut restarted: BTreeSet<&str> = BTreeSet::new();
    // Time of the last record of this node, or of another one that has run since then.
    let mut last_record_us = 0;
    for (at, record) in records.iter().enumerate() {
        if record.what.node() == Some(node) {
            match record.event.as_deref() {
                Some(NodeEvent::Started { .. }) => lost_peers.clear(),
                Some(NodeEvent::PeerLost { peer, .. }) => _ = lost_peers.insert(peer),
                Some(NodeEvent::PeerConnected { peer }) => _ = lost_peers.remove(peer.as_str()),
                _ => {}
            }
            if name(record) == "started" && lacks_stop(last) {
                crashes.push(match lost_us {
                    Some(lost_us) => crash(lost_us, true),
                    None if another_node_ran(&records[at + 1..], node, &restarted) => {
                        crash(record.at_us.saturating_sub(1), true)
                    }
                    None => crash(last_record_us, false),
                });
            }
            (last, lost_us, last_record_us) = (Some(name(record)), None, record.at_us);
            restarted.clear();
            leads = name(record) == "became-leader" || leads && name(record) != "became-follower";
            continue;
        }
        let other = record.what.node().unwrap_or_default();
        if name(record) == "started" {
            restarted.insert(other);
        }
        if !restarted.contains(other) {
            last_record_us = record.at_us;
        }
        let has_noticed = match record.event.as_deref() {
            Some(NodeEvent::PeerConnected { peer }) if peer == node => {
                lost_us = None;
                false
            }
            Some(NodeEvent::PeerLost { peer, .. }) => {
                peer == node && !lost_peers.contains(other) && !restarted.contains(other)
            }
            Some(NodeEvent::Raft(Event::BecameLeader { .. })) => {
                leads = false;
                false
            }
            Some(NodeEvent::Raft(Event::BecamePreCandidate { reason, .. } | Event::BecameCandidate { reason, .. })) => {
                leads && *reason == CampaignCause::LeaderGone
            }
            _ => false,
        };
        if has_noticed {
            lost_us = lost_us.or(Some(record.at_us.saturating_sub(1)));
        }
    }
    crashes.extend(lost_us.filter(|_| lacks_stop(last)).map(|lost_us| crash(lost_us, true)));
    crashes
}

/// Whether a node other than this one and the `restarted` ones ran all the time. Its first record among the `later`
/// ones is then not a start.
fn another_node_ran(later: &[Record], node: &str, restarted: &BTreeSet<&str>) -> bool {
    let mut seen = BTreeSet::new();
    later.iter().any(|record| {
        let other = record.what.node().filter(|other| *other != node && !restarted.contains(other));
        other.is_some_and(|other| seen.insert(other) && name(record) != "started")
    })
}

/// Forgets that a clock was set back if the terms fell at the same time: terms only grow, so a user has joined the parts
/// of a log in the wrong order.
fn forget_steps_that_were_none(clocks: &mut [Clock], records: &[Timed]) {
    let term = |one: &Timed| match &one.record.what {
        What::Event { term: Some(term), .. } => Some((one.clock, *term)),
        _ => None,
    };
    let mut terms: BTreeMap<usize, (u64, u64)> = BTreeMap::new();
    for (clock, term) in records.iter().filter_map(term) {
        let (lowest, highest) = terms.entry(clock).or_insert((term, term));
        (*lowest, *highest) = (term.min(*lowest), term.max(*highest));
    }
    for (at, clock) in clocks.iter_mut().enumerate() {
        let highest_before = clock.before.and_then(|before| terms.get(&before)).map(|(_, highest)| highest);
        if terms.get(&at).zip(highest_before).is_some_and(|((lowest, _), before)| lowest < before) {
            (clock.before, clock.behind_us) = (None, 0);
        }
    }
}

/// The offsets that must be added to the times of clocks, so that no node gives a vote before the request for it, or
/// follows a leader before that one leads, or writes a line before an earlier one. Most clocks are assumed to be right.
fn clock_offsets(clocks: &[Clock], records: &[Timed]) -> Vec<i64> {
    let time = |record: &Record| i64::try_from(record.at_us).unwrap_or(i64::MAX);
    // The first time of each event, by its name, term and node.
    let mut first_times: BTreeMap<(&str, u64, &str), (usize, i64)> = BTreeMap::new();
    for Timed { clock, record } in records {
        if let What::Event { node, what, term: Some(term), .. } = &record.what {
            first_times.entry((what.as_str(), *term, node.as_str())).or_insert((*clock, time(record)));
        }
    }
    let mut offsets: Vec<i64> = clocks.iter().map(|clock| clock.behind_us).collect();
    for _ in 0..offsets.len() {
        let mut has_changed = false;
        for Timed { clock, record } in records {
            let Some(event) = record.raft() else { continue };
            let (cause, term, other) = match event {
                Event::VoteGranted { pre: false, to, asked } => ("became-candidate", asked, to.as_str()),
                Event::LeaderKnown { term, leader } => ("became-leader", term, leader.as_str()),
                _ => continue,
            };
            let Some((other, cause_us)) = first_times.get(&(cause, term.0, other)) else { continue };
            // By how much this event seems to be earlier than its cause.
            let early_us = cause_us + offsets[*other] - (time(record) + offsets[*clock]);
            if early_us > LINE_DELAY_MAX_US {
                offsets[*clock] += early_us;
                has_changed = true;
            }
        }
        for (at, clock) in clocks.iter().enumerate() {
            let Some(before) = clock.before else { continue };
            let least = offsets[before] + clock.behind_us - clocks[before].behind_us;
            has_changed |= offsets[at] < least;
            offsets[at] = offsets[at].max(least);
        }
        if !has_changed {
            break;
        }
    }
    let first_ones = clocks.iter().zip(&offsets).filter(|(clock, _)| clock.before.is_none());
    let mut all: Vec<i64> = first_ones.map(|(_, offset)| *offset).collect();
    all.sort_unstable();
    let median = all.get(all.len().saturating_sub(1) / 2).copied().unwrap_or(0);
    let wrong = offsets.into_iter().map(|offset| offset - median);
    wrong.map(|offset| if offset.abs() > LINE_DELAY_MAX_US { offset } else { 0 }).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Index, NodeId, Term};

    use super::super::{Ballot, LeaderChange, State};
    use super::*;

    /// The lines of a night in which n1 led, was killed, and came back, one in each second.
    const NIGHT: &[(&str, &str)] = &[
        ("n1", "started in term 1 with the log up to 1@1"),
        ("n2", "started in term 1 with the log up to 1@1"),
        ("n3", "started in term 1 with the log up to 1@1"),
        ("n1", "became candidate in term 2 because a quorum promised its votes"),
        ("n2", "granted vote to n1 for term 2"),
        ("n1", "became leader in term 2 with 2 votes"),
        ("n3", "follows n1 in term 2"),
        ("n3", "E0702 cannot reach peer n1: nothing listens"),
        ("n2", "became pre-candidate in term 2 because the leader's process is gone"),
        ("n2", "became candidate in term 3 because a quorum promised its votes"),
        ("n3", "refused vote to n2 for term 3: own log ends later, at 9@2"),
        ("n2", "became leader in term 3 with 2 votes"),
        ("n1", "started in term 2 with the log up to 9@2"),
        ("n1", "follows n2 in term 3"),
        ("n1", "stopping: SIGTERM received"),
        ("n1", "stopped"),
    ];

    fn night(late_us: impl Fn(&str) -> u64, clocks_may_differ: bool) -> Logged {
        let mut logs = Logs::default();
        for node in ["n1", "n2", "n3"] {
            for (at, (_, text)) in NIGHT.iter().enumerate().filter(|(_, (name, _))| *name == node) {
                logs.take(node, 100_000_000 + at as u64 * 1_000_000 + late_us(node), text);
            }
        }
        logs.finish(clocks_may_differ)
    }

    fn says(record: &Record) -> &str {
        match &record.what {
            What::Event { says, .. } | What::Fault { says, .. } => says,
            _ => "",
        }
    }

    #[test]
    fn ids_in_old_logs_become_names_and_a_node_without_any_link_is_isolated() {
        let mut logs = Logs::new(Names::of([(NodeId(2), "east".to_owned())]));
        for node in ["n1", "east", "n3"] {
            logs.take(node, 1, "this node can issue certificates now");
        }
        let cut = "E0712 network links are cut on purpose: dropping messages from n2 n3 and to n2 n3";
        for (at_us, text) in
            (2..).zip(["E0702 cannot reach peer n2: timed out", cut, "follows n2 in term 7", "stopped"])
        {
            logs.take("n1", at_us, text);
        }
        let records = logs.finish(false).records;
        let events: Vec<_> = records.iter().map(|record| (name(record), says(record))).collect();
        let expected = [
            ("peer-lost", "cannot reach east: timed out"),
            ("isolate", "is cut off from east n3"),
            ("leader-known", "follows east in term 7"),
            ("stop", "was stopped"),
        ];
        assert_eq!(events, expected);
    }

    /// Reported for ScyllaDB: https://github.com/scylladb/scylladb/issues/16588
    /// Reported for Elasticsearch: https://github.com/elastic/elasticsearch/pull/140533
    #[test]
    fn after_the_line_that_lists_the_names_nodes_have_these_names() {
        // Two of the names look like ids of other nodes.
        let names = Names::of([(1, "n3"), (2, "n1"), (3, "tokyo")].map(|(id, name)| (NodeId(id), name.to_owned())));
        let (start, follows) = ("started in term 1 with the log up to 1@1", "follows n1 in term 2");
        let members = names.line();
        let leaders = |lines: &[&str]| -> Vec<String> {
            let mut logs = Logs::new(names.clone());
            (1..).zip(lines).for_each(|(at_us, text)| logs.take("tokyo", at_us, text));
            let records = logs.finish(false).records;
            records.iter().filter(|record| name(record) == "leader-known").map(|one| says(one).to_owned()).collect()
        };
        let (by_name, by_id) = ("follows n1 in term 2", "follows n3 in term 2");
        for (lines, expected) in [
            (&[start, follows][..], &[by_id][..]),
            (&[follows], &[by_id]),
            (&[start, &members, follows], &[by_name]),
            // The log begins in the middle.
            (&[follows, &members, follows], &[by_name, by_name]),
            // The version was changed, and changed back.
            (&[follows, start, &members, follows, start, follows], &[by_id, by_name, by_id]),
        ] {
            assert_eq!(leaders(lines), expected, "{lines:?}");
        }
        assert_eq!(leaders(&[&members, "follows node 7 in term 2"]), ["follows node 7 in term 2"]);
        assert_eq!(leaders(&[&members, "follows leader-1 in term 2"]), ["follows leader-1 in term 2"]);
    }

    #[test]
    fn an_event_in_both_the_file_of_events_and_the_log_is_taken_from_the_file() {
        let term = Term(2);
        let leads = Record::of(1_000, "n1", NodeEvent::Raft(Event::BecameLeader { term, votes: 2 }));
        let mut story = Logs::default();
        story.note(Record::of(900, "n1", NodeEvent::Started { term, last: Index(1), last_term: Some(term) }));
        story.take("n1", 1_500, "started in term 2 with the log up to 1");
        // The first line is about the same event, the second has unknown words, and the third is about a later event.
        for (at_us, text) in [
            (1_500, "became leader in term 2 with 2 votes"),
            (1_500, "won the election of term 2"),
            (9_000_000, "became leader in term 2 with 2 votes"),
        ] {
            story.take("n1", at_us, text);
        }
        story.begin_log();
        story.note(leads.clone());
        let records = story.finish(false).records;
        assert_eq!(records.iter().map(name).collect::<Vec<_>>(), ["started", "became-leader", "became-leader"]);
        assert_eq!(records[1], leads);
    }

    #[test]
    fn a_crash_has_the_time_when_others_noticed_it_and_a_stop_is_no_crash() {
        let logged = night(|_| 0, false);
        let faults = logged.records.iter().filter(|record| matches!(record.what, What::Fault { .. }));
        let faults: Vec<(u64, &str)> = faults.map(|record| (record.at_us, says(record))).collect();
        assert_eq!(faults, [(106_999_999, "crashed or was killed"), (115_000_000, "was stopped")]);
        let mut logs = Logs::default();
        logs.take("n1", 5, "started in term 1 with the log up to 1@1");
        logs.take("n2", 9, "E0702 cannot reach peer n1: timed out");
        let gone = logs.clone().finish(false);
        assert!(gone.records.iter().any(|record| name(record) == "kill"), "it wrote nothing more");
        logs.take("n1", 10, "E0702 cannot reach peer n2: timed out");
        assert!(logs.finish(false).records.iter().all(|record| name(record) != "kill"), "only the link is broken");
    }

    /// Everything that is derived from records: why the leader changed, which nodes voted, and the states of the nodes.
    fn derived(records: &[Record]) -> impl PartialEq + core::fmt::Debug {
        let change = LeaderChange::nearest(records, u64::MAX).expect("a node leads");
        let steps: Vec<_> = change.steps.iter().map(|step| (step.link, step.record.at_us)).collect();
        let of_ballot =
            |ballot: Ballot| (ballot.candidate, ballot.term, ballot.has_won, ballot.granted, ballot.refused);
        let ballot = Ballot::nearest(records, "n3", u64::MAX).map(of_ballot);
        let states: Vec<_> = records.iter().map(State::changes_by).collect();
        let votes: Vec<_> = records.iter().filter_map(vote_message).collect();
        (change.leader.clone(), change.before.clone(), change.pause_us(), steps, ballot, states, votes)
    }

    #[test]
    fn a_story_does_not_depend_on_the_words_of_its_sentences() {
        let records = night(|_| 0, false).records;
        let reword = |record: &Record| -> Record {
            let mut fields = serde_json::to_value(record).expect("plain data");
            fields["says"] = "etwas ist geschehen".into();
            serde_json::from_value(fields).expect("it is still a record")
        };
        let reworded: Vec<Record> = records.iter().map(reword).collect();
        assert_eq!(derived(&reworded), derived(&records));
        let clocks = ["n1", "n2", "n3"];
        let clocks_and_crashes = |records: &[Record]| {
            let clock = |node: &str| Clock { node: node.to_owned(), before: None, began_us: 0, behind_us: 0 };
            let clock_of = |record: &Record| clocks.iter().position(|node| record.what.node() == Some(node));
            let timed =
                records.iter().map(|record| Timed { clock: clock_of(record).unwrap_or(0), record: record.clone() });
            (clock_offsets(&clocks.map(clock), &timed.collect::<Vec<_>>()), crashes(records, "n1"))
        };
        assert_eq!(clocks_and_crashes(&reworded), clocks_and_crashes(&records));
    }

    #[test]
    fn a_leader_leads_before_others_follow_it_in_the_same_millisecond() {
        let mut logs = Logs::default();
        logs.take("n2", 1_000, "follows n1 in term 2");
        logs.take("n1", 1_000, "became leader in term 2 with 2 votes");
        let change = LeaderChange::nearest(&logs.finish(false).records, 0).expect("n1 leads");
        assert_eq!(change.steps[0].record.what.node(), Some("n1"));
    }

    /// Reported for Kener: https://github.com/rajnandan1/kener/issues/479
    #[test]
    fn an_outage_of_all_nodes_begins_with_the_last_line_before_it() {
        let pause = |lines: &[(u64, &str, &str)]| {
            let mut logs = Logs::default();
            lines.iter().for_each(|(at_s, node, text)| logs.take(node, at_s * 1_000_000, text));
            let records = logs.finish(false).records;
            let change = LeaderChange::nearest(&records, u64::MAX).expect("there is a leader");
            (change.pause_us().map(|pause_us| pause_us / 1_000_000), change.is_end_unseen())
        };
        let mut lines = vec![
            (10, "n1", "started in term 1 with the log up to 1@1"),
            (10, "n2", "started in term 1 with the log up to 1@1"),
            (10, "n3", "started in term 1 with the log up to 1@1"),
            (11, "n1", "became leader in term 2 with 2 votes"),
            (12, "n2", "follows n1 in term 2"),
            (13, "n3", "follows n1 in term 2"),
            // A power cut. The node that is back first cannot reach the others, and has not seen their end.
            (60, "n2", "started in term 2 with the log up to 9@2"),
            (61, "n2", "E0702 cannot reach peer n1: nothing listens"),
            (62, "n1", "started in term 2 with the log up to 9@2"),
            (63, "n3", "started in term 2 with the log up to 9@2"),
            (64, "n2", "became candidate in term 3 because a quorum promised its votes"),
            (65, "n2", "became leader in term 3 with 2 votes"),
        ];
        assert_eq!(pause(&lines), (Some(52), true));
        // Now n2 and n3 continued to run, and did not notice the end of n1.
        lines.retain(|(at_s, node, _)| *node == "n1" || !(60..64).contains(at_s));
        lines.push((66, "n3", "follows n2 in term 3"));
        assert_eq!(pause(&lines), (Some(3), false));
    }

    #[test]
    fn a_wrong_clock_is_corrected_and_reported() {
        let right = night(|_| 0, true);
        assert_eq!((right.moved.len(), &right.records), (0, &night(|_| 0, false).records));
        let early = night(|node| if node == "n1" { 60_000_000 } else { 0 }, true);
        let by = early.moved.get("n1").copied().expect("its clock is a minute ahead");
        assert!((-62_000_000..-50_000_000).contains(&by) && early.moved.len() == 1, "{:?}", early.moved);
        let at = |what: &str, node: &str| {
            let mut found =
                early.records.iter().filter(|record| record.what.node() == Some(node) && name(record) == what);
            found.next().expect("it is there").at_us
        };
        assert!(at("became-candidate", "n1") <= at("vote-granted", "n2") + LINE_DELAY_MAX_US.unsigned_abs());
    }

    /// The lines of a night, read after the clocks of these nodes were set back before the line with this number.
    fn night_with_clocks_set_back(nodes: &[&str], step: usize, by_us: u64) -> Logged {
        let mut logs = Logs::default();
        for node in ["n1", "n2", "n3"] {
            logs.begin_log();
            for (at, (_, text)) in NIGHT.iter().enumerate().filter(|(_, (name, _))| *name == node) {
                let back_us = if at >= step && nodes.contains(&node) { by_us } else { 0 };
                logs.take(node, 1_000_000_000 + at as u64 * 1_000_000 - back_us, text);
            }
        }
        logs.finish(true)
    }

    #[test]
    fn a_clock_that_was_set_back_hides_no_change_of_leader() {
        let says = |logged: &Logged| {
            let change = LeaderChange::nearest(&logged.records, u64::MAX).expect("n2 leads");
            let cause = change.cause.expect("n1 was killed");
            (change.before, change.leader, change.term, cause.what)
        };
        let right = night(|_| 0, false);
        for nodes in [&["n1", "n2", "n3"][..], &["n2", "n3"], &["n2"], &["n3"], &["n1"]] {
            for step in 7..13 {
                for by_us in [5_000_000, 300_000_000] {
                    let logged = night_with_clocks_set_back(nodes, step, by_us);
                    assert_eq!(says(&logged), says(&right), "{nodes:?}, before line {step}, by {by_us} µs");
                }
            }
        }
    }

    #[test]
    fn parts_of_a_log_in_the_wrong_order_are_no_clock_that_was_set_back() {
        let mut logs = Logs::default();
        logs.take("n1", 900_000_000, "became leader in term 7 with 2 votes");
        logs.take("n1", 100_000_000, "became leader in term 2 with 2 votes");
        let times: Vec<u64> = logs.finish(true).records.iter().map(|record| record.at_us).collect();
        assert_eq!(times, [100_000_000, 900_000_000]);
    }

    #[test]
    fn logs_become_a_story_in_which_votes_are_messages() {
        let story = night(|_| 0, false).story("demo", "2026-12-18T00:42:01Z".into());
        let records: Vec<Record> = story.records().collect();
        let sent: Vec<&str> = records
            .iter()
            .filter_map(|record| match &record.what {
                What::Sent { says, .. } => Some(says.as_str()),
                _ => None,
            })
            .collect();
        assert_eq!(sent, ["VoteGrant asked=2", "VoteRefuse asked=3: own log ends later, at 9@2"]);
        assert_eq!(records.iter().filter(|record| matches!(record.what, What::Got { .. })).count(), 2);
        let states = |at_s: u64| story.states_at(at_s * 1_000_000);
        assert_eq!(states(6)["n1"].role.as_deref(), Some("leader"));
        assert_eq!((states(8)["n1"].up, states(11)["n2"].role.as_deref()), (Some(false), Some("leader")));
        assert_eq!((states(14)["n1"].leader.as_deref(), states(15)["n1"].up), (Some("n2"), Some(false)));
        assert_eq!((story.header.from.as_str(), story.header.nodes.len()), ("logs", 3));
    }
}
