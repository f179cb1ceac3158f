//! Writes a story. If the story exceeds its limits, its oldest records are dropped.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::event::NodeEvent;
use crate::file::{Line, Story};
use crate::record::{Header, Message, Record, What};
use crate::state::State;
use crate::{LINE_BYTES_MAX, NODES_MAX, RECORDS_MAX, STORY_BYTES_MAX};

/// Interval at which the complete state of every node is written, in records and in microseconds. A reader can begin at
/// each of these places.
const COMPLETE_STATE_RECORDS: usize = 500;
const COMPLETE_STATE_US: u64 = 5_000_000;

/// Room for the header and for the record about missing ones.
const HEADER_BYTES: usize = 2 * LINE_BYTES_MAX;

/// A story that is being recorded.
#[derive(Clone, Debug)]
pub struct Recorder {
    pub header: Header,
    lines: VecDeque<Line>,
    bytes: usize,
    /// Number of records that were dropped, or were too long to be added.
    missed: u64,
    /// Number of records that were dropped.
    dropped: u64,
    now_us: u64,
    /// The state of every node.
    states: BTreeMap<String, State>,
    /// The nodes whose present process has reported its complete state.
    reporting: BTreeSet<String>,
    /// Number of messages under way, by their marks.
    under_way: BTreeMap<String, u32>,
    /// Number of records since the complete states were written last, and the time when that was.
    since_complete: usize,
    complete_at_us: u64,
    records_max: usize,
}

impl Recorder {
    pub fn new(header: Header) -> Recorder {
        Recorder {
            header,
            lines: VecDeque::new(),
            bytes: HEADER_BYTES,
            missed: 0,
            dropped: 0,
            now_us: 0,
            states: BTreeMap::new(),
            reporting: BTreeSet::new(),
            under_way: BTreeMap::new(),
            since_complete: 0,
            complete_at_us: 0,
            records_max: RECORDS_MAX,
        }
    }

    pub fn tell(&mut self, at_us: u64, what: What) {
        self.add(Record::new(at_us, what));
    }

    /// Adds a record. Time does not run back: a late record gets the latest time so far.
    pub fn add(&mut self, record: Record) {
        self.now_us = self.now_us.max(record.at_us);
        let is_due =
            self.since_complete >= COMPLETE_STATE_RECORDS || self.now_us - self.complete_at_us >= COMPLETE_STATE_US;
        if is_due && !self.states.is_empty() {
            (self.since_complete, self.complete_at_us) = (0, self.now_us);
            for (place, state) in self.states.clone().into_values().enumerate() {
                self.push(Record::new(0, What::State(State { all: true, ..state })), place == 0);
            }
        }
        self.since_complete += 1;
        self.push(record, false);
    }

    /// Whether `look` would add a record.
    pub fn is_news(&self, now: &State) -> bool {
        self.states.get(&now.node).is_none_or(|known| now.since(known).is_some())
    }

    /// Adds a record with what has changed in a node's state since the last call, if anything has.
    pub fn look(&mut self, at_us: u64, now: State) {
        let changes = match self.states.get(&now.node) {
            Some(known) => now.since(known),
            None => Some(now),
        };
        let Some(changes) = changes else { return };
        let known = self.states.entry(changes.node.clone()).or_default();
        known.node.clone_from(&changes.node);
        known.take(changes.clone());
        self.tell(at_us, What::State(changes));
    }

    /// Whether the header names the record's node. A new node is added to the header as long as there is room; the
    /// records of all others are missing in the story, and are counted here.
    pub fn has_room_for(&mut self, record: &Record) -> bool {
        let Some(node) = record.what.node() else { return true };
        let is_known = self.header.nodes.iter().any(|known| known == node);
        let is_full = self.header.nodes.len() >= NODES_MAX;
        match (is_known, is_full) {
            (true, _) => {}
            (false, true) => self.missed += 1,
            (false, false) => self.header.nodes.push(node.to_owned()),
        }
        is_known || !is_full
    }

    /// Adds a record of real nodes, and the change of state that follows from it. The caller passes the records in the
    /// order of their times.
    pub fn take(&mut self, record: Record) {
        if !self.has_room_for(&record) {
            return;
        }
        let at_us = record.at_us;
        let changes = match record.what {
            What::State(state) => {
                self.reporting.extend(state.all.then(|| state.node.clone()));
                Some(State { all: false, ..state })
            }
            _ => {
                let changes = self.changes_by(&record);
                self.add(record);
                changes
            }
        };
        changes.into_iter().for_each(|changes| self.look(at_us, changes));
    }

    /// What follows from an event. A node's own reports are more exact, but they may come long after a fault.
    fn changes_by(&mut self, record: &Record) -> Option<State> {
        let changes = State::changes_by(record)?;
        if matches!(record.event.as_deref(), Some(NodeEvent::Started { .. })) {
            self.reporting.remove(&changes.node);
        }
        match self.reporting.contains(&changes.node) {
            true => matches!(record.what, What::Fault { .. }).then_some(State { up: None, ..changes }),
            false => Some(changes),
        }
    }

    /// About `recent_max` of the newest lines, after at most `past_max` earlier ones from `past`, which has the same
    /// story in less detail. Also returns the place after them.
    pub fn story_after(&self, past: &Recorder, past_max: usize, recent_max: usize) -> (Story, u64) {
        let start = usize::try_from(self.place_for_new_reader(recent_max) - self.dropped).unwrap_or(usize::MAX);
        // The two are joined at a time, so that each event is in exactly one of them.
        let joint_us = self.lines.get(start).map_or(0, |line| line.at_us);
        let before_joint = |story: &Recorder| story.lines.partition_point(|line| line.at_us < joint_us);
        let end = before_joint(past);
        let begin = end.saturating_sub(past_max);
        let mut story = Recorder::new(self.header.clone());
        story.dropped = past.dropped + begin as u64;
        (story.missed, story.now_us) = (story.dropped + self.missed - self.dropped, self.now_us);
        let lines = past.lines.range(begin..end).chain(self.lines.range(before_joint(self)..));
        lines.for_each(|line| story.keep(line.clone()));
        (story.finish(), self.dropped + self.lines.len() as u64)
    }

    /// The present state of a node.
    pub fn state(&self, node: &str) -> Option<&State> {
        self.states.get(node)
    }

    /// The place at which a new reader begins. The complete state of every node is there, and usually at most `most`
    /// lines follow. Places count from the beginning of the story, with the lines that were dropped.
    pub fn place_for_new_reader(&self, most: usize) -> u64 {
        let from = self.lines.len().saturating_sub(most);
        let start = self.lines.iter().skip(from).position(|line| line.is_start).map(|at| from + at);
        // If no state is complete among the last `most` lines, the reader begins at the last complete one before them.
        let last = || self.lines.iter().rposition(|line| line.is_start).unwrap_or(0);
        let at = if from == 0 && self.dropped == 0 { 0 } else { start.unwrap_or_else(last) };
        self.dropped + at as u64
    }

    /// At most `most` lines from a place on, and the place after them. If the lines at that place were dropped, the
    /// reader begins like a new one.
    pub fn lines_from(&self, place: u64, most: usize) -> (impl Iterator<Item = &str>, u64) {
        let place = if place < self.dropped { self.place_for_new_reader(most) } else { place };
        let from = usize::try_from(place - self.dropped).unwrap_or(usize::MAX).min(self.lines.len());
        let to = (from + most).min(self.lines.len());
        (self.lines.range(from..to).map(Line::text), self.dropped + to as u64)
    }

    pub fn sent(&mut self, at_us: u64, message: Message) {
        let m = message.mark();
        *self.under_way.entry(m.clone()).or_default() += 1;
        let Message { from, to, term, says } = message;
        self.tell(at_us, What::Sent { node: from, to, m, term, says });
    }

    /// Records that a message has arrived. If no record shows that it was sent, because it is a copy or a forgery, one
    /// is added with the same time.
    pub fn got(&mut self, at_us: u64, message: Message) {
        let (m, node) = (message.mark(), message.to.clone());
        self.end(at_us, message);
        self.tell(at_us, What::Got { node, m });
    }

    pub fn lost(&mut self, at_us: u64, message: Message, because: &str) {
        let (m, node) = (message.mark(), message.to.clone());
        self.end(at_us, message);
        self.tell(at_us, What::Lost { node, m, because: because.to_owned() });
    }

    fn end(&mut self, at_us: u64, message: Message) {
        let m = message.mark();
        if !self.under_way.contains_key(&m) {
            self.sent(at_us, message);
        }
        if let Some(count) = self.under_way.get_mut(&m) {
            *count -= 1;
            if *count == 0 {
                self.under_way.remove(&m);
            }
        }
    }

    /// Inserts a mark before the first record that differs from `sound`, the story in which the nodes keep all rules.
    pub fn mark_difference(&mut self, sound: &Recorder, rule: &str, says: &str) {
        // The two stories may have dropped different numbers of records. So the comparison begins at the first record
        // that both still have.
        let dropped = |story: &Recorder| usize::try_from(story.dropped).unwrap_or(usize::MAX);
        let from = dropped(self).max(dropped(sound));
        let mine = self.lines.iter().skip(from - dropped(self));
        let theirs = sound.lines.iter().skip(from - dropped(sound)).map(Some).chain(core::iter::repeat(None));
        let Some(place) = mine.zip(theirs).position(|(one, other)| Some(one) != other) else { return };
        let place = place + from - dropped(self);
        let record = self.lines[place].record();
        let node = record.what.node().map(str::to_owned);
        let differs = What::Differs { node, rule: rule.to_owned(), says: says.to_owned() };
        if let Some(line) = Line::of(&Record::new(record.at_us, differs), false) {
            self.bytes += line.bytes();
            self.lines.insert(place, line);
        }
    }

    pub fn finish(mut self) -> Story {
        if self.dropped > 0 {
            // The story must begin with the complete state of every node.
            while self.lines.front().is_some_and(|line| !line.is_start) {
                self.lines.pop_front();
                self.missed += 1;
            }
        }
        if self.missed > 0 {
            let at_us = self.lines.front().map_or(self.now_us, |line| line.at_us);
            let because = match self.dropped {
                0 => format!("a record has {LINE_BYTES_MAX} bytes at most, and a story {NODES_MAX} nodes"),
                _ => format!("a story has {RECORDS_MAX} records and {} MiB at most, the newest", STORY_BYTES_MAX >> 20),
            };
            let missed = Record::new(at_us, What::Missed { count: self.missed, because });
            self.lines.extend(Line::of(&missed, false));
            self.lines.rotate_right(1);
        }
        Story { header: self.header, lines: self.lines.into() }
    }

    fn push(&mut self, record: Record, is_start: bool) {
        match Line::of(&record.at(self.now_us), is_start) {
            Some(line) => self.keep(line),
            None => self.missed += 1,
        }
    }

    fn keep(&mut self, line: Line) {
        self.bytes += line.bytes();
        self.lines.push_back(line);
        // Two records are reserved: for the number of missing ones, and for the mark at the first difference.
        while self.lines.len() > self.records_max - 2 || self.bytes > STORY_BYTES_MAX {
            let oldest = self.lines.pop_front().expect("there are many");
            self.bytes -= oldest.bytes();
            self.missed += 1;
            self.dropped += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recorder() -> Recorder {
        Recorder::new(Header::new("A test", "script", "us"))
    }

    fn ack(index: u64) -> Message {
        Message { from: "n2".into(), to: "n1".into(), term: 2, says: format!("AppendAck {index}") }
    }

    #[test]
    fn a_long_story_loses_its_beginning_and_says_so() {
        let mut story = Recorder { records_max: 3_000, ..recorder() };
        for at in 0..8_000 {
            story.look(at, State { term: Some(at), ..State::down("n1".into()) });
        }
        let story = story.finish();
        let records: Vec<Record> = story.records().collect();
        assert!(records.len() <= 3_000 && records.len() > 2_000, "{}", records.len());
        assert!(matches!(records[0].what, What::Missed { count, .. } if count >= 5_000), "{:?}", records[0]);
        assert!(matches!(&records[1].what, What::State(state) if state.all), "{:?}", records[1]);
    }

    #[test]
    fn a_record_that_is_too_long_is_counted_and_leaves_the_others_alone() {
        let (mut story, mut other) = (recorder(), recorder());
        story.tell(1, What::say("long ".repeat(LINE_BYTES_MAX)));
        for says in ["Before.", "After."] {
            story.tell(1, What::say(says));
            other.tell(1, What::say(says));
        }
        story.mark_difference(&other, "R47", "");
        let records: Vec<What> = story.finish().records().map(|record| record.what).collect();
        let because = format!("a record has {LINE_BYTES_MAX} bytes at most, and a story {NODES_MAX} nodes");
        assert_eq!(records, [What::Missed { count: 1, because }, What::say("Before."), What::say("After.")]);
    }

    #[test]
    fn a_story_with_records_of_too_many_nodes_can_be_read_back() {
        let mut story = recorder();
        for node in 1..=NODES_MAX + 4 {
            story.take(Record::new(1, What::State(State::down(format!("n{node}")))));
        }
        let story = Story::read(&story.finish().to_string()).expect("it is within the limits");
        assert_eq!((story.header.nodes.len(), story.lines().len()), (NODES_MAX, NODES_MAX + 1));
        let first = story.records().next().map(|record| record.what);
        assert!(matches!(first, Some(What::Missed { count: 4, .. })), "{first:?}");
    }

    #[test]
    fn a_reader_that_joins_late_or_falls_behind_begins_with_the_complete_state_of_every_node() {
        let mut story = Recorder { records_max: 2_000, ..recorder() };
        let term = |at| State { term: Some(at), ..State::down("n1".into()) };
        (1..300).for_each(|at| story.take(Record::new(at, What::State(term(at)))));
        assert_eq!((story.place_for_new_reader(1_000), story.header.nodes.as_slice()), (0, &["n1".to_owned()][..]));
        (300..5_000).for_each(|at| story.take(Record::new(at, What::State(term(at)))));
        let joined = story.place_for_new_reader(1_000);
        let (mut lines, next) = story.lines_from(joined, 100);
        assert!(lines.next().is_some_and(|line| line.contains("\"all\":true")) && next == joined + 100);
        drop(lines);
        let (mut lines, _) = story.lines_from(3, 1_000);
        assert!(lines.next().is_some_and(|line| line.contains("\"all\":true")), "line 3 is gone");
        drop(lines);
        let (lines, end) = story.lines_from(next, usize::MAX / 2);
        assert_eq!(lines.count() as u64, end - next);
        assert_eq!(story.lines_from(end, 9).1, end);
        assert_eq!(story.state("n1").and_then(|state| state.term), Some(4_999));
    }

    #[test]
    fn states_follow_from_events_until_a_node_reports_them() {
        let mut story = recorder();
        let term = raftctl_raft::Term(2);
        let started = || NodeEvent::Started { term, last: raftctl_raft::Index(1), last_term: None };
        let follows = NodeEvent::Raft(raftctl_raft::Event::LeaderKnown { term, leader: "n2".to_owned() });
        let learner = State { all: true, role: Some("learner".into()), ..State::down("n1".into()) };
        for (record, role, cut) in [
            (Record::of(1, "n1", started()), "follower", 0),
            (Record::new(2, What::State(learner)), "learner", 0),
            (Record::of(3, "n1", follows), "learner", 0),
            (Record::of(4, "n1", NodeEvent::links(Vec::new(), vec!["n2".into()], 2)), "learner", 1),
            (Record::of(5, "n1", started()), "follower", 0),
        ] {
            story.take(record.clone());
            let state = story.state("n1").expect("it has one");
            assert_eq!(
                (state.role.as_deref(), state.cut.as_ref().map(Vec::len)),
                (Some(role), Some(cut)),
                "{record:?}"
            );
        }
    }

    #[test]
    fn a_story_that_has_lost_its_beginning_gets_each_event_once_from_the_past() {
        let (mut all, mut past) = (Recorder { records_max: 3_000, ..recorder() }, recorder());
        for at in 0..3_000 {
            for story in [&mut all, &mut past] {
                story.look(at, State { term: Some(at), ..State::down("n1".into()) });
                story.tell(at, What::say(at.to_string()));
            }
        }
        let said = |past_max| {
            let (story, _) = all.story_after(&past, past_max, 1_000);
            let is_cut = story.records().any(|record| matches!(record.what, What::Missed { .. }));
            let texts = story.records().filter(|record| matches!(record.what, What::Say { .. }));
            (texts.map(|record| record.at_us).collect::<Vec<_>>(), is_cut)
        };
        assert_eq!(said(10_000), ((0..3_000).collect(), false));
        let (times, is_cut) = said(1_000);
        assert!(is_cut && times.iter().copied().eq(times[0]..3_000) && times.len() < 1_000, "{times:?}");
    }

    #[test]
    fn each_message_that_arrives_or_is_lost_was_sent_once() {
        let mut story = recorder();
        story.sent(1, ack(5));
        story.got(2, ack(5));
        story.got(3, ack(5));
        story.lost(4, ack(6), "cut");
        let kinds = story.lines.iter().map(|line| line.record().what).map(|what| match what {
            What::Sent { .. } => "sent",
            What::Got { .. } => "got",
            What::Lost { .. } => "lost",
            _ => "?",
        });
        assert_eq!(kinds.collect::<Vec<_>>(), ["sent", "got", "sent", "got", "sent", "lost"]);
        assert!(story.under_way.is_empty());
    }

    #[test]
    fn the_first_difference_is_marked_at_its_node() {
        let (mut sound, mut other) = (recorder(), recorder());
        for story in [&mut sound, &mut other] {
            story.tell(1, What::say("The same."));
        }
        sound.tell(5, What::say("Well."));
        other.look(4, State { commit: Some(2), ..State::down("n1".into()) });
        other.mark_difference(&sound, "R47", "it commits too early");
        let records: Vec<Record> = other.finish().records().collect();
        let wanted = What::Differs { node: Some("n1".into()), rule: "R47".into(), says: "it commits too early".into() };
        assert_eq!((records[1].at_us, &records[1].what), (4, &wanted));
        assert_eq!(records.len(), 3);
        let mut same = sound.clone();
        same.mark_difference(&sound, "R47", "");
        assert_eq!(same.finish().records().count(), 2, "nothing differs");
    }
}
