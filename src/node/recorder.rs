//! Records recent events of this node, for `raftctl events` and the page of `raftctl view`.
//!
//! There are two buffers, because there are far fewer events than details. Events that the node also logs are always
//! recorded: a handful for each election, and none for a write. Messages, commits and every change of state are
//! recorded only while a client requests them; otherwise they cost a comparison in each turn. A client names the last
//! record that it has read, as a watch does (decision 11), so the node keeps no state for clients between their
//! requests.
//!
//! If there are too many events, repeated ones go first, and a record with their number takes their place. So a node
//! that has tried for days to find a leader still knows how that began.
//!
//! Events also go to a file, from which programs can read them after the process has ended. The log has the same events
//! as text.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use jiff::Timestamp;
use raftctl_kv::api::{
    Answer, ClientId, CutLinks, InjectedFaults, Refused, Response, STORY_WAIT_MAX, StoryPlace, StoryRequest,
};
use raftctl_observe::{Level, LogFile, file_thread, severity};
use raftctl_raft::{Core, Envelope, Event, Index, LogId, NodeId, Term, Time};
use raftctl_storage::layout;
use raftctl_story::{Message, Names, NodeEvent, PartHeader, PartMember, Record, State, What};

use crate::clock::Clock;
use crate::event_loop::EventLoop;

/// Maximum number and total size of the events that are kept.
const EVENTS_MAX: usize = 4_096;
const EVENTS_BYTES_MAX: usize = 1 << 20;

/// Number of events of one kind that are always kept, and that the file has before it leaves out some.
const FIRST_OF_KIND: usize = 8;

/// Number of events of one kind from which on they count as repeated.
const REPEATED_MIN: usize = 2 * FIRST_OF_KIND;

/// Size at which the file of events is renamed, like a log file, in bytes.
const EVENTS_FILE_BYTES_MAX: u64 = 2 << 20;

/// Maximum number and total size of the details that are kept.
const DETAILS_MAX: usize = 16_384;
const DETAILS_BYTES_MAX: usize = 8 << 20;

/// Maximum number of details that are recorded per second. Further ones are only counted.
const DETAILS_PER_SECOND_MAX: u32 = 2_000;

/// Time after the last request for details until the node stops recording them.
const DETAILS_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum number of requests that wait for new records.
const WAITING_MAX: usize = 16;

/// Shortest interval between two answers to waiting requests. Each answer has all records since the one before.
const ANSWER_INTERVAL_MIN: Duration = Duration::from_millis(20);

/// Maximum size of the records in an answer, in bytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// The newest records of one kind, each with its number.
#[derive(Debug)]
struct Buffer {
    lines: VecDeque<(u64, Box<str>)>,
    bytes: usize,
    lines_max: usize,
    bytes_max: usize,
    /// The newest record that is no longer kept, without repeated events.
    dropped_to: u64,
    /// The events by what they say. Details are not in it.
    kinds: BTreeMap<Box<str>, Kind>,
}

/// Events that differ at most in their times and reasons.
#[derive(Debug, Default)]
struct Kind {
    /// Numbers of the records that are kept.
    numbers: VecDeque<u64>,
    /// Number of the record that stands for the others, and how many they are.
    omitted: Option<(u64, u64)>,
}

/// Records that exist only while a client asks for details.
#[derive(Debug)]
struct Details {
    buffer: Buffer,
    /// The state of this node that was last recorded.
    recorded: State,
    /// The time at which the node stops recording details.
    end: Time,
    second_began: Time,
    in_second: u32,
    missed: u64,
}

/// A client's request that waits for new records.
#[derive(Debug)]
struct WaitingRequest {
    client: ClientId,
    id: u64,
    request: StoryRequest,
    /// The time at which the request is answered even if there is no new record.
    end: Time,
}

/// `events.jsonl` in the node's directory: its events with their fields. Of many events in a row that say the same, it
/// has the first ones, and then fewer and fewer.
#[derive(Debug)]
pub struct EventsFile {
    file: Arc<Mutex<LogFile>>,
    /// What the last event says.
    last: String,
    /// How many events in a row have said that, and how many of the last ones the file does not have.
    repeated: u64,
    omitted: u64,
}

impl EventsFile {
    pub fn open(dir: &Path) -> EventsFile {
        let file = LogFile::open(&layout::node_events(dir), EVENTS_FILE_BYTES_MAX);
        EventsFile { file: Arc::new(Mutex::new(file)), last: String::new(), repeated: 0, omitted: 0 }
    }

    /// Whether the process before this one had injected faults when it ended.
    fn had_faults(dir: &Path) -> bool {
        let text = std::fs::read_to_string(layout::node_events(dir)).unwrap_or_default();
        let records = text.lines().rev().filter_map(|line| serde_json::from_str::<Record>(line).ok());
        let mut events = records.filter_map(|record| record.event);
        let has_faults = |event: &NodeEvent| match event {
            NodeEvent::Late { .. } | NodeEvent::Loss { .. } | NodeEvent::SlowDisk { .. } => Some(true),
            // A process begins without such faults.
            NodeEvent::FullSpeed | NodeEvent::Started { .. } => Some(false),
            _ => None,
        };
        events.find_map(|event| has_faults(&event)).unwrap_or(false)
    }

    /// Adds an event that has happened `age_us` ago, unless it only repeats the ones before it.
    pub fn note(&mut self, record: Record, age_us: u64) {
        let at_us = u64::try_from(Timestamp::now().as_microsecond()).unwrap_or(0).saturating_sub(age_us);
        let says = kind_of(&record);
        self.repeated = if says == self.last { self.repeated + 1 } else { 1 };
        self.last = says;
        if self.repeated > FIRST_OF_KIND as u64 && !self.repeated.is_power_of_two() {
            self.omitted += 1;
            return;
        }
        let omitted = core::mem::take(&mut self.omitted);
        if omitted > 0 {
            self.append(&Record::new(at_us, What::Missed { count: omitted, because: REPEATED.to_owned() }));
        }
        self.append(&record.at(at_us));
    }

    /// Adds a line. If the disk refuses it, or has not answered for thousands of lines, it is lost, as with a log.
    fn append(&mut self, record: &Record) {
        if let Some(line) = record.line() {
            let file = Arc::clone(&self.file);
            file_thread::submit(move || {
                file.lock().unwrap_or_else(PoisonError::into_inner).append(&format!("{line}\n"));
            });
        }
    }
}

/// Why records are missing between events of the same kind.
const REPEATED: &str = "they say the same as the events before them";

/// The recent events of this node.
#[derive(Debug)]
pub struct StoryRecorder {
    clock: Clock,
    /// Whether `cluster up` has started this node. Only such nodes record details.
    is_local_cluster: bool,
    process: u64,
    names: Names,
    /// Index of the configuration from which `names` was built.
    names_at: Option<Index>,
    /// Number of the newest record.
    number: u64,
    /// Number of the newest event.
    seq: u64,
    events: Buffer,
    file: EventsFile,
    details: Option<Box<Details>>,
    waiting: Vec<WaitingRequest>,
    answered_at: Time,
    /// The last term in which each candidate was refused a pre-vote. A node without connection to the others requests
    /// pre-votes again and again, and only the first refusal of each term is recorded.
    refused_pre_votes: BTreeMap<NodeId, Term>,
    cut: CutLinks,
    faults: InjectedFaults,
}

impl StoryRecorder {
    pub fn start(clock: Clock, is_local_cluster: bool, core: &Core, dir: &Path) -> StoryRecorder {
        let had_faults = is_local_cluster && EventsFile::had_faults(dir);
        let mut recorder = StoryRecorder {
            clock,
            is_local_cluster,
            process: rand::random(),
            names: Names::default(),
            names_at: None,
            number: 0,
            seq: 0,
            events: Buffer::new(EVENTS_MAX, EVENTS_BYTES_MAX),
            file: EventsFile::open(dir),
            details: None,
            waiting: Vec::new(),
            answered_at: Time::default(),
            refused_pre_votes: BTreeMap::new(),
            cut: CutLinks::default(),
            faults: InjectedFaults::default(),
        };
        recorder.update_names(core);
        let LogId { term: last_term, index: last } = core.last();
        recorder.note(clock.now(), core, NodeEvent::Started { term: core.term(), last, last_term: Some(last_term) });
        if had_faults {
            recorder.note(clock.now(), core, NodeEvent::FullSpeed);
        }
        recorder
    }

    /// Whether details are recorded now.
    pub fn is_detailed(&self) -> bool {
        self.details.is_some()
    }

    /// The names of the nodes.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Updates the names from the configuration in force. Returns whether the members have changed.
    pub fn update_names(&mut self, core: &Core) -> bool {
        self.names_at.replace(core.config_index()) != Some(core.config_index()) && self.names.follow(core.config())
    }

    /// Records an event that only the process knows.
    pub fn note(&mut self, now: Time, core: &Core, event: NodeEvent) {
        self.keep(core, Record::of(self.micros(now), &self.names.name_of(core.id()), event));
    }

    /// Records the links that are cut now, if they have changed.
    pub fn note_cuts(&mut self, now: Time, core: &Core, cut: &CutLinks) {
        if self.cut == *cut {
            return;
        }
        self.cut = cut.clone();
        let others = core.config().members.iter().filter(|member| member.id != core.id()).count();
        let peers = |ids: &[NodeId]| ids.iter().map(|id| self.names.name_of(*id)).collect::<Vec<_>>();
        self.note(now, core, NodeEvent::links(peers(&cut.from), peers(&cut.to), others));
    }

    /// Records the present injected faults: one event for each kind of fault, or one for the end of all.
    pub fn note_faults(&mut self, now: Time, core: &Core, faults: &InjectedFaults) {
        if self.faults == *faults {
            return;
        }
        self.faults = faults.clone();
        let CutLinks { from, to } = &faults.links;
        let others = core.config().members.iter().filter(|member| member.id != core.id()).count();
        let are_all = from == to && to.len() == others;
        let peers = || self.faulty_peers();
        let late = faults.has_late().then(|| NodeEvent::Late { ms: late_ms(faults), peers: peers(), are_all });
        let per_million = faults.loss_per_million;
        let loss = faults.has_loss().then(|| NodeEvent::Loss { per_million, peers: peers(), are_all });
        let disk = (!faults.slow_disk.is_zero()).then(|| NodeEvent::SlowDisk { ms: millis(faults.slow_disk) });
        let end = faults.is_empty().then_some(NodeEvent::FullSpeed);
        let events: Vec<NodeEvent> = [late, loss, disk, end].into_iter().flatten().collect();
        events.into_iter().for_each(|event| self.note(now, core, event));
    }

    /// The peers to or from which links are slow or lossy on purpose.
    fn faulty_peers(&self) -> Vec<String> {
        let CutLinks { from, to } = &self.faults.links;
        let peers = from.iter().chain(to.iter().filter(|id| !from.contains(id)));
        peers.map(|id| self.names.name_of(*id)).collect()
    }

    /// Records an event of consensus, unless it is a detail and no client has requested details.
    pub fn note_event(&mut self, now: Time, core: &Core, event: &Event) {
        let is_always_recorded = match event {
            Event::VoteRefused { pre: true, to, asked, .. } => {
                self.refused_pre_votes.insert(*to, *asked) != Some(*asked)
            }
            _ => severity(event) <= Level::Info,
        };
        if is_always_recorded {
            self.keep(core, self.names.record(self.micros(now), core.id(), event));
        } else if self.is_detailed() {
            self.detail(now, core, self.names.record(self.micros(now), core.id(), event));
        }
    }

    /// Records the changes of this node's state, if details are recorded.
    pub fn note_state(&mut self, now: Time, core: &Core) {
        let Some(details) = &self.details else { return };
        let state = self.state(core);
        if let Some(changes) = state.since(&details.recorded) {
            self.detail(now, core, self.record(now, What::State(changes)));
        }
    }

    /// Records a message that is sent, or would be if its link were not cut.
    pub fn note_sent(&mut self, now: Time, core: &Core, envelope: &Envelope, is_cut: bool) {
        // Sender and receiver record the same id for a message. It depends on the ids of the nodes, not on their names,
        // which may differ between the two.
        let message_id = Message::of(envelope).mark();
        let (node, to) = (self.names.name_of(envelope.from), self.names.name_of(envelope.to));
        let says = envelope.message.told(|id| self.names.name_of(id));
        let sent = What::Sent { node, to: to.clone(), m: message_id.clone(), term: envelope.term.0, says };
        self.detail(now, core, self.record(now, sent));
        if is_cut {
            self.detail(now, core, self.record(now, What::Lost { node: to, m: message_id, because: "cut".to_owned() }));
        }
    }

    /// Records a message that has arrived, even if it is dropped because its link is cut.
    pub fn note_got(&mut self, now: Time, core: &Core, envelope: &Envelope, is_cut: bool) {
        let (message_id, node) = (Message::of(envelope).mark(), self.names.name_of(envelope.to));
        let what = match is_cut {
            true => What::Lost { node, m: message_id, because: "cut".to_owned() },
            false => What::Got { node, m: message_id },
        };
        self.detail(now, core, self.record(now, what));
    }

    /// Drops the requests of a client that has disconnected.
    pub fn forget(&mut self, client: ClientId) {
        self.waiting.retain(|waiting| waiting.client != client);
    }

    /// Time by which the next waiting request must be answered.
    pub fn deadline(&self) -> Option<Time> {
        let due = |one: &WaitingRequest| match self.has_records_for(one) {
            true => one.end.min(self.answered_at + ANSWER_INTERVAL_MIN),
            false => one.end,
        };
        self.waiting.iter().map(due).min()
    }

    fn add_request(&mut self, now: Time, core: &Core, waiting: WaitingRequest) {
        let request = &waiting.request;
        if request.detailed {
            let after = self.number_after(request.after);
            let is_new = request.after.process != self.process || self.details.is_none();
            let details = self.details.get_or_insert_with(|| Box::new(Details::new(now)));
            details.end = now + DETAILS_TIMEOUT;
            if is_new || details.buffer.dropped_to > after {
                // This client has no state yet, or has missed some of its changes.
                let mut state = self.state(core);
                state.all = true;
                self.detail(now, core, self.record(now, What::State(state)));
            }
        }
        self.waiting.push(waiting);
    }

    /// The answers that are due now.
    fn answers(&mut self, now: Time, core: &Core) -> Vec<(ClientId, u64, String)> {
        if let Some(details) = &mut self.details {
            if self.waiting.iter().any(|one| one.request.detailed) {
                details.end = now + DETAILS_TIMEOUT;
            } else if details.end <= now {
                self.details = None;
            }
        }
        let may_answer = now >= self.answered_at + ANSWER_INTERVAL_MIN;
        let requests = core::mem::take(&mut self.waiting);
        let is_due = |one: &WaitingRequest| one.end <= now || may_answer && self.has_records_for(one);
        let (due, waiting): (Vec<_>, Vec<_>) = requests.into_iter().partition(is_due);
        let answers: Vec<_> = due.iter().map(|one| (one.client, one.id, self.answer(now, core, one.request))).collect();
        self.waiting = waiting;
        if !answers.is_empty() {
            self.answered_at = now;
        }
        answers
    }

    /// Whether there are records that the client has not got yet.
    fn has_records_for(&self, waiting: &WaitingRequest) -> bool {
        let StoryRequest { after, detailed, .. } = waiting.request;
        let details = self.details.as_ref().filter(|_| detailed).map_or(0, |details| details.buffer.newest());
        self.number_after(after) < self.events.newest().max(details)
    }

    fn number_after(&self, after: StoryPlace) -> u64 {
        if after.process == self.process { after.number } else { 0 }
    }

    fn answer(&self, now: Time, core: &Core, request: StoryRequest) -> String {
        let after = self.number_after(request.after);
        let details = self.details.as_deref().filter(|_| request.detailed).map(|details| &details.buffer);
        let mut events = self.events.after(after).peekable();
        let mut others = details.into_iter().flat_map(|buffer| buffer.after(after)).peekable();
        let mut header = PartHeader { node: self.names.name_of(core.id()), ..PartHeader::default() };
        (header.process, header.up_to, header.now_us) = (self.process, self.number, self.micros(now));
        let member = |one: &raftctl_raft::Member| PartMember::new(one.id.0, &one.name, &one.address);
        header.members = core.config().members.iter().map(member).collect();
        header.config_index = core.config_index().0;
        let mut lines: Vec<Box<str>> = Vec::new();
        let dropped_to = self.events.dropped_to.max(details.map_or(0, |buffer| buffer.dropped_to));
        if after > 0 && dropped_to > after {
            let because = format!("{} keeps only its newest records", header.node);
            lines.extend(Record::new(self.micros(now), What::Missed { count: dropped_to - after, because }).line());
        }
        let mut bytes = 0;
        loop {
            let next = match (events.peek(), others.peek()) {
                (Some((event, _)), Some((other, _))) if event > other => others.next(),
                (Some(_), _) => events.next(),
                (None, _) => others.next(),
            };
            let Some((number, line)) = next else { break };
            header.up_to = *number;
            bytes += line.len();
            lines.push(line.clone());
            if bytes > ANSWER_BYTES_MAX {
                header.has_more = events.peek().is_some() || others.peek().is_some();
                break;
            }
        }
        if !header.has_more {
            header.up_to = self.number;
        }
        if !request.detailed {
            let mut state = self.state(core);
            state.all = true;
            lines.extend(self.record(now, What::State(state)).line());
        }
        header.with_lines(lines.iter().map(|line| &**line))
    }

    fn record(&self, now: Time, what: What) -> Record {
        Record::new(self.micros(now), what)
    }

    /// The present state of this node.
    fn state(&self, core: &Core) -> State {
        let name = |id: NodeId| self.names.name_of(id);
        let mut state = State::named(name(core.id()), core, name);
        let names = |peers: &[NodeId]| Some(peers.iter().copied().map(name).collect());
        (state.cut, state.deaf) = (names(&self.cut.to), names(&self.cut.from));
        let faults = &self.faults;
        (state.slow, state.late_ms) = (Some(self.faulty_peers()), Some(late_ms(faults)));
        (state.loss_per_million, state.disk_ms) = (Some(faults.loss_per_million), Some(millis(faults.slow_disk)));
        state
    }

    /// Adds a record to the buffer that is always kept.
    fn keep(&mut self, core: &Core, mut record: Record) {
        if let What::Event { term, seq, .. } = &mut record.what {
            self.seq += 1;
            *seq = Some(self.seq);
            term.get_or_insert(core.term().0);
        }
        self.number += 1;
        self.events.push_event(self.number, &record);
        let age_us = self.micros(self.clock.now()).saturating_sub(record.at_us);
        self.file.note(record, age_us);
    }

    /// Adds a record to the buffer for details, if there is one, and it has not had too many records in this second.
    fn detail(&mut self, now: Time, core: &Core, record: Record) {
        let Some(details) = &mut self.details else { return };
        if now.since(details.second_began) >= Duration::from_secs(1) {
            (details.second_began, details.in_second) = (now, 0);
            if details.missed > 0 {
                let node = self.names.name_of(core.id());
                let because = format!("{node} records at most {DETAILS_PER_SECOND_MAX} details a second");
                let missed = What::Missed { count: core::mem::take(&mut details.missed), because };
                self.number += 1;
                details.buffer.push(self.number, Record::new(record.at_us, missed).line());
            }
        }
        details.in_second = details.in_second.saturating_add(1);
        // A client needs the complete state first, because later records have only its changes.
        let is_complete_state = matches!(&record.what, What::State(state) if state.all);
        if details.in_second > DETAILS_PER_SECOND_MAX && !is_complete_state {
            details.missed += 1;
            return;
        }
        if let What::State(changes) = &record.what {
            details.recorded.take(changes.clone());
        }
        self.number += 1;
        details.buffer.push(self.number, record.line());
    }

    fn micros(&self, now: Time) -> u64 {
        u64::try_from(self.clock.since_boot_at(now).as_micros()).unwrap_or(u64::MAX)
    }
}

fn late_ms(faults: &InjectedFaults) -> u64 {
    millis(faults.late + faults.jitter)
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

impl Details {
    fn new(now: Time) -> Details {
        let buffer = Buffer::new(DETAILS_MAX, DETAILS_BYTES_MAX);
        Details { buffer, recorded: State::default(), end: now, second_began: now, in_second: 0, missed: 0 }
    }
}

impl Buffer {
    fn new(lines_max: usize, bytes_max: usize) -> Buffer {
        Buffer { lines: VecDeque::new(), bytes: 0, lines_max, bytes_max, dropped_to: 0, kinds: BTreeMap::new() }
    }

    /// Adds a detail.
    fn push(&mut self, number: u64, line: Option<Box<str>>) {
        self.add(number, line);
        self.make_room();
    }

    fn push_event(&mut self, number: u64, event: &Record) {
        self.add(number, event.line());
        self.kinds.entry(kind_of(event).into()).or_default().numbers.push_back(number);
        self.make_room();
    }

    /// Adds a record. One that is too long for a line counts as dropped.
    fn add(&mut self, number: u64, line: Option<Box<str>>) {
        match line {
            None => self.dropped_to = number,
            Some(line) => {
                self.bytes += line.len();
                self.lines.push_back((number, line));
            }
        }
    }

    /// Drops repeated events while there are too many records, and the oldest records if that is not enough.
    fn make_room(&mut self) {
        while self.lines.len() > self.lines_max || self.bytes > self.bytes_max {
            let most = self.kinds.values_mut().max_by_key(|kind| kind.numbers.len());
            if let Some(kind) = most.filter(|kind| kind.numbers.len() > REPEATED_MIN) {
                let number = kind.numbers.remove(FIRST_OF_KIND).expect("there are more");
                let former = kind.omitted.take();
                let count = former.map_or(0, |(_, count)| count) + 1;
                kind.omitted = Some((number, count));
                self.replace(number, Some(count));
                former.into_iter().for_each(|(former, _)| self.replace(former, None));
                continue;
            }
            let (number, line) = self.lines.pop_front().expect("there are many");
            self.bytes -= line.len();
            self.dropped_to = self.dropped_to.max(number);
            self.kinds.retain(|_, kind| {
                if kind.numbers.front().is_some_and(|first| *first <= number) {
                    kind.numbers.pop_front();
                }
                !kind.numbers.is_empty()
            });
        }
    }

    /// Puts the number of omitted events in the place of a record, or removes the record.
    fn replace(&mut self, number: u64, omitted: Option<u64>) {
        // The record may have been dropped, or was too long to be kept.
        let Ok(at) = self.lines.binary_search_by_key(&number, |(number, _)| *number) else { return };
        let line = omitted.and_then(|count| {
            let at_us = serde_json::from_str::<Record>(&self.lines[at].1).map_or(0, |record| record.at_us);
            Record::new(at_us, What::Missed { count, because: REPEATED.to_owned() }).line()
        });
        self.bytes -= self.lines[at].1.len();
        match line {
            Some(line) => {
                self.bytes += line.len();
                self.lines[at].1 = line;
            }
            None => drop(self.lines.remove(at)),
        }
    }

    fn newest(&self) -> u64 {
        self.lines.back().map_or(0, |(number, _)| *number)
    }

    fn after(&self, number: u64) -> impl Iterator<Item = &(u64, Box<str>)> {
        let from = self.lines.partition_point(|(one, _)| *one <= number);
        self.lines.range(from..)
    }
}

/// What an event says, without reasons that differ each time.
fn kind_of(event: &Record) -> String {
    match event.event.as_deref() {
        Some(NodeEvent::PeerLost { peer, .. }) => format!("peer-lost {peer}"),
        Some(NodeEvent::Stalled { .. }) => "stalled".to_owned(),
        // Without the length of the election timeout.
        Some(event) => format!("{event:#}"),
        None => String::new(),
    }
}

impl EventLoop {
    /// Handles a client's request for recent events.
    pub(crate) fn take_story_request(&mut self, now: Time, client: ClientId, id: u64, request: StoryRequest) {
        let refused = if request.detailed && !self.story.is_local_cluster {
            let because = "messages can only be followed at nodes started by `cluster up`".to_owned();
            Some(Refused::Invalid { because: because.into() })
        } else {
            (self.story.waiting.len() >= WAITING_MAX).then_some(Refused::Busy)
        };
        if let Some(because) = refused {
            return self.answer(client, Response { id, answer: Answer::Refused(because) });
        }
        let end = now + request.wait.min(STORY_WAIT_MAX);
        self.story.add_request(now, self.replica.core(), WaitingRequest { client, id, request, end });
    }

    /// Records the events of a turn, before any of its messages and answers leave.
    pub(crate) fn note_turn(&mut self, now: Time, events: &[Event]) {
        let core = self.replica.core();
        events.iter().for_each(|event| self.story.note_event(now, core, event));
        self.story.note_state(now, core);
    }

    /// Records an event that only the process knows.
    pub(crate) fn note_here(&mut self, event: NodeEvent) {
        self.story.note(self.clock.now(), self.replica.core(), event);
    }

    /// Answers the waiting requests for which there are new records, or whose time has passed.
    pub(crate) fn answer_story_requests(&mut self, now: Time) {
        if self.story.waiting.is_empty() && !self.story.is_detailed() {
            return;
        }
        for (client, id, text) in self.story.answers(now, self.replica.core()) {
            self.answer(client, Response { id, answer: Answer::Story(text) });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftctl_raft::event::CampaignCause;
    use raftctl_raft::{Config, Effects, EntriesMeta, HardState, Member, Options, Recovered, Rules, Setup, StorageId};
    use raftctl_story::Part;

    use super::*;

    const CLIENT: ClientId = ClientId(7);

    /// The only voter of its cluster, called `name`.
    fn core(name: &str) -> Core {
        let member = Member { id: NodeId(1), name: name.into(), address: "h:1".into(), storage: StorageId(1) };
        let mut log = EntriesMeta::empty(Index(1));
        log.push(Term(1), 100, Some(Arc::new(Config::of(vec![member], Vec::new()))));
        let hard_state = HardState { term: Term(1), vote: None };
        let found = Recovered { hard_state, snapshot: None, log, commit_hint: Index(1) };
        let (id, storage, options, rules) = (NodeId(1), StorageId(1), Options::default(), Rules::sound());
        Core::boot(Setup { id, storage, options, seed: 1, rules }, found, Time::from_millis(0)).expect("it boots")
    }

    fn recorder(clock: Clock, core: &Core) -> StoryRecorder {
        // No file can be created below `/dev/null`.
        StoryRecorder::start(clock, true, core, Path::new("/dev/null"))
    }

    /// Lets the core finish what it has begun, and records everything as a turn does.
    fn turn(story: &mut StoryRecorder, core: &mut Core, now: Time) {
        let mut effects = Effects::default();
        loop {
            core.take_effects(now, &mut effects);
            effects.events.iter().for_each(|event| story.note_event(now, core, event));
            story.note_state(now, core);
            let Some(write) = effects.write.take() else { return };
            core.persisted(now, write.seq);
        }
    }

    fn ask(story: &mut StoryRecorder, core: &Core, now: Time, request: StoryRequest) -> Option<Part> {
        story.add_request(now, core, WaitingRequest { client: CLIENT, id: 1, request, end: now + request.wait });
        let (_, _, text) = story.answers(now, core).pop()?;
        Some(Part::read(&text).expect("it is an answer"))
    }

    fn names(part: &Part) -> Vec<&str> {
        let names = part.records.iter().filter_map(|record| match &record.what {
            What::Event { what, .. } => Some(what.as_str()),
            _ => None,
        });
        names.collect()
    }

    fn request(after: StoryPlace, detailed: bool, wait_ms: u64) -> StoryRequest {
        StoryRequest { after, detailed, wait: Duration::from_millis(wait_ms) }
    }

    #[test]
    fn writes_leave_no_record_unless_a_client_asks_for_details() {
        let (clock, mut core, now) = (Clock::start(), core("n1"), Time::from_millis(3_600_001));
        let mut story = recorder(clock, &core);
        core.campaign(now);
        turn(&mut story, &mut core, now);
        let (number, kept) = (story.number, story.events.lines.len());
        assert_eq!(kept as u64, number);
        for _ in 0..10_000 {
            core.propose(&[300]).expect("it leads");
            turn(&mut story, &mut core, now);
        }
        assert_eq!((story.number, story.events.lines.len(), story.is_detailed()), (number, kept, false));

        let part = ask(&mut story, &core, now, request(StoryPlace::default(), false, 0)).expect("it does not wait");
        assert!(names(&part).starts_with(&["started"]) && names(&part).contains(&"became-leader"), "{part:?}");
        let What::State(state) = &part.records.last().expect("there are records").what else { panic!("{part:?}") };
        assert!(state.all && state.commit == Some(core.commit().0) && state.commit > Some(10_000));

        let after = StoryPlace { process: part.header.process, number: part.header.up_to };
        let begun = ask(&mut story, &core, now, request(after, true, 0)).expect("it does not wait");
        assert!(matches!(&begun.records[..], [Record { what: What::State(state), .. }] if state.all), "{begun:?}");
        core.propose(&[300]).expect("it leads");
        turn(&mut story, &mut core, now);
        let after = StoryPlace { number: begun.header.up_to, ..after };
        let part = ask(&mut story, &core, now + ANSWER_INTERVAL_MIN, request(after, true, 5_000))
            .expect("there is a new record");
        assert_eq!(names(&part), ["commit-advanced"]);
        story.answers(now + ANSWER_INTERVAL_MIN + DETAILS_TIMEOUT, &core);
        assert!(!story.is_detailed(), "the last request for details is long ago");
    }

    #[test]
    fn under_load_new_and_slow_clients_get_the_complete_state() {
        let (clock, core) = (Clock::start(), core("n1"));
        for is_new in [true, false] {
            let (mut story, mut now) = (recorder(clock, &core), Time::from_millis(3_600_500));
            let begun = ask(&mut story, &core, now, request(StoryPlace::default(), true, 0)).expect("it does not wait");
            // More details than are recorded in a second, and more than are kept.
            for _ in 0..=DETAILS_MAX as u32 / DETAILS_PER_SECOND_MAX {
                now += Duration::from_secs(1);
                for _ in 0..=DETAILS_PER_SECOND_MAX {
                    let detail = story.record(now, What::Got { node: "n1".to_owned(), m: String::new() });
                    story.detail(now, &core, detail);
                }
            }
            let known = StoryPlace { process: begun.header.process, number: begun.header.up_to };
            let after = if is_new { StoryPlace::default() } else { known };
            let part = ask(&mut story, &core, now, request(after, true, 0)).expect("it does not wait");
            let last = part.records.last().expect("there are records");
            assert!(matches!(&last.what, What::State(state) if state.all), "new: {is_new}, {last:?}");
        }
    }

    #[test]
    fn a_request_waits_for_a_new_record_or_its_time_limit() {
        let (clock, core) = (Clock::start(), core("n1"));
        let mut story = recorder(clock, &core);
        let now = Time::from_millis(3_600_500);
        let after = StoryPlace { process: story.process, number: story.number };
        assert_eq!(ask(&mut story, &core, now, request(after, false, 1_000)), None);
        assert_eq!(story.deadline(), Some(now + Duration::from_secs(1)));
        story.note(now, &core, NodeEvent::Stalled { late_ms: 900 });
        assert!(story.deadline() <= Some(now), "it is due at once");
        assert_eq!(story.answers(now, &core).len(), 1);
        let after = StoryPlace { number: story.number, ..after };
        story.note(now, &core, NodeEvent::Stalled { late_ms: 900 });
        assert_eq!(ask(&mut story, &core, now, request(after, false, 1_000)), None, "answers have a shortest interval");
        assert_eq!(story.deadline(), Some(now + ANSWER_INTERVAL_MIN));
        story.forget(CLIENT);
        assert_eq!((story.deadline(), story.answers(now + ANSWER_INTERVAL_MIN, &core).len()), (None, 0));
    }

    #[test]
    fn records_have_the_names_of_members_and_dropped_ones_are_counted() {
        let (clock, core) = (Clock::start(), core("east-1"));
        let mut story = recorder(clock, &core);
        let now = Time::from_millis(3_600_500);
        let cut = CutLinks { from: Vec::new(), to: vec![NodeId(1)] };
        story.note_cuts(now, &core, &cut);
        let part = ask(&mut story, &core, now, request(StoryPlace::default(), false, 0)).expect("it does not wait");
        assert_eq!(part.header.node, "east-1");
        let What::Fault { node, says, command, .. } = &part.records[1].what else { panic!("{part:?}") };
        assert_eq!((node.as_deref(), says.as_str()), (Some("east-1"), "is no longer heard by east-1"));
        assert_eq!(command.as_deref(), Some("raftctl cluster isolate east-1 --from east-1 --one-way"));
        let (peer, because) = ("n1".to_owned(), "nothing listens".to_owned());
        story.note(now, &core, NodeEvent::PeerLost { peer, because });
        let last = story.events.lines.back().expect("it was noted");
        assert!(
            last.1.contains("cannot reach n1:"),
            "the record keeps the name `n1`, which is not the node with id 1: {last:?}"
        );

        for number in 0..EVENTS_MAX + 10 {
            story.note(now, &core, NodeEvent::PeerConnected { peer: format!("n{number}") });
        }
        let after = StoryPlace { process: story.process, number: 3 };
        let part =
            ask(&mut story, &core, now + ANSWER_INTERVAL_MIN, request(after, false, 0)).expect("it does not wait");
        assert!(matches!(part.records[0].what, What::Missed { count: 10, .. }), "{:?}", part.records[0]);
        assert_eq!(names(&part).len(), EVENTS_MAX);
    }

    #[test]
    fn vain_attempts_of_days_leave_the_beginning_of_an_outage_and_their_number() {
        let (clock, core) = (Clock::start(), core("n1"));
        let folder = tempfile::tempdir().expect("there is room");
        let mut story = StoryRecorder::start(clock, true, &core, folder.path());
        let now = Time::from_millis(3_600_500);
        story.note(now, &core, NodeEvent::PeerLost { peer: "n2".to_owned(), because: "nothing listens".to_owned() });
        let attempts = 3 * EVENTS_MAX as u64;
        for number in 0..attempts {
            let reason = CampaignCause::ElectionTimeout { after: Duration::from_millis(number) };
            story.note(now, &core, NodeEvent::Raft(Event::BecamePreCandidate { term: Term(1), reason }));
        }
        let part = ask(&mut story, &core, now, request(StoryPlace::default(), false, 0)).expect("it does not wait");
        let kept = names(&part);
        assert_eq!(kept[..3], ["started", "peer-lost", "became-pre-candidate"]);
        let missed: Vec<u64> = part
            .records
            .iter()
            .filter_map(|record| match record.what {
                What::Missed { count, .. } => Some(count),
                _ => None,
            })
            .collect();
        assert_eq!(missed, [attempts + 2 - kept.len() as u64]);
        let last = part.records.iter().rev().find_map(|record| match record.what {
            What::Event { seq, .. } => seq,
            _ => None,
        });
        assert_eq!(last, Some(attempts + 2), "the newest one is there");
        file_thread::flush();
        let file = std::fs::read_to_string(layout::node_events(folder.path())).expect("it is written");
        assert!(file.lines().count() < 50 && file.contains("peer-lost") && file.contains(r#""count":"#), "{file}");
    }
}
