//! Several replicas in one thread, with disks and a network made of vectors, for the tests of this module.
//!
//! The network checks that each message has exactly the records that it describes. Time passes, disks write and
//! messages arrive only when a test says so.

use core::convert::Infallible;
use core::time::Duration;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_kv::api::{Answer, ClientId, Consistency, Query, Request, RequestBody, Response};
use raftctl_kv::codec::contacts::ProgramReport;
use raftctl_kv::codec::entry::{decode_config, encode_command, encode_config, encode_store_request};
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_kv::codec::snapshot::encode_image;
use raftctl_kv::codec::{
    DirectoryMeta, Kind, Loaded, PeerMessage, RECORD_HEADER_BYTES, RecordHeader, Recovered, Settings, WriteBatch,
    append_record,
};
use raftctl_kv::state_machine::{Command, HistoryLimits, LeaseId, Operation, Scan, StoreRequest};
use raftctl_raft::event::Event;
use raftctl_raft::{
    ClusterId, Config, EntriesMeta, Fault, HardState, Index, LogId, Member, Message, NodeId, Rules, SnapshotId,
    SnapshotMeta, StorageId, Term, Time,
};

use crate::{
    ChangeOutcome, ChangeTicket, Fetch, Image, Input, Limits, LongJob, Outputs, ProgramFetch, ProgramJob, Replica,
    Setup, SnapshotJob, TakenSnapshot,
};

pub(crate) const CLIENT: ClientId = ClientId(7);
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum number of rounds of turns and messages in `settle`. A world that is still busy after them never comes to
/// rest.
const ROUNDS_MAX: usize = 20_000;

/// What a node's disk holds.
#[derive(Clone, Default)]
pub(crate) struct Disk {
    /// One record per entry, from the one after `base` on.
    pub(crate) records: Vec<Bytes>,
    /// Index, term and checksum of the newest compacted entry.
    pub(crate) base: u64,
    base_term: Term,
    base_check: u32,
    pub(crate) hard_state: HardState,
    commit_hint: Index,
    /// The newest two snapshots, oldest first.
    pub(crate) snapshots: Vec<(SnapshotMeta, Image)>,
    /// The file that is being received.
    pub(crate) partial: Option<(SnapshotId, Vec<u8>)>,
    /// Every record that was ever written and not truncated, whether or not it has been compacted since. Empty after
    /// the log was discarded for a snapshot.
    pub(crate) archive: BTreeMap<u64, Bytes>,
    /// Maximum number of records that one read returns; none for no limit.
    pub(crate) records_per_read: Option<usize>,
}

/// Contents of snapshot files, by digest: these tests do not encode them.
type Images = Rc<RefCell<BTreeMap<u64, Image>>>;

pub(crate) struct Node {
    /// None while it is down.
    pub(crate) replica: Option<Replica>,
    pub(crate) disk: Disk,
    /// Not durable yet: lost when the node goes down.
    unwritten: VecDeque<WriteBatch>,
    unfetched: VecDeque<Fetch>,
    pub(crate) jobs: VecDeque<SnapshotJob>,
    pub(crate) long_jobs: VecDeque<LongJob>,
    /// Number of values that the replica has left to be freed.
    pub(crate) garbage: usize,
    images: Images,
    pub(crate) answers: Vec<Response>,
    pub(crate) changes: Vec<(ChangeTicket, ChangeOutcome)>,
    pub(crate) events: Vec<Event>,
    pub(crate) fault: Option<Fault>,
    pub(crate) is_disk_slow: bool,
    /// Reads of log files are not answered.
    pub(crate) is_reader_slow: bool,
    /// Reads of log files fail.
    pub(crate) is_disk_unreadable: bool,
    /// Reads of snapshots fail.
    pub(crate) are_snapshots_unreadable: bool,
    /// Work on snapshots is not done, and neither are long jobs.
    pub(crate) is_worker_slow: bool,
    /// Number of snapshot jobs that succeed before one fails; none if all succeed.
    pub(crate) failing_job: Option<usize>,
    /// Number of snapshots that the node has taken, and that it has installed from leaders.
    pub(crate) taken: usize,
    pub(crate) installed: usize,
    pub(crate) fetches: usize,
    /// What the replica wants done for its copy of the user's program, for tests that have one.
    pub(crate) program_jobs: Vec<ProgramJob>,
    pub(crate) program_fetch: Option<ProgramFetch>,
    pub(crate) program_report: Option<ProgramReport>,
    pub(crate) out: Outputs,
}

pub(crate) struct World {
    pub(crate) now: Time,
    pub(crate) nodes: BTreeMap<NodeId, Node>,
    pub(crate) network: VecDeque<PeerMessage>,
    /// Pairs of a sender and a receiver between which no message arrives.
    pub(crate) cuts: BTreeSet<(NodeId, NodeId)>,
    pub(crate) bulk_messages: usize,
    limits: Limits,
    settings: Settings,
    /// Size of the newest records that a starting node has read into memory, in bytes.
    pub(crate) tail_found_bytes: usize,
    next_request: u64,
    starts: u64,
}

impl World {
    pub(crate) fn of(count: u64, limits: Limits) -> World {
        World::with(count, limits, Settings { election_timeout: ELECTION_TIMEOUT, ..Settings::default() })
    }

    pub(crate) fn with(count: u64, limits: Limits, settings: Settings) -> World {
        let members = (1..=count).map(NodeId).map(member).collect();
        World::founded(Config::of(members, Vec::new()), limits, settings)
    }

    /// A world whose first entry is this configuration.
    pub(crate) fn founded(config: Config, limits: Limits, settings: Settings) -> World {
        let count = config.members.len() as u64;
        let HistoryLimits { changes_max, bytes_max: history_bytes } = limits.history;
        let settings = Settings { history_changes: changes_max as u64, history_bytes, ..settings };
        let mut record = BytesMut::new();
        append_record(&mut record, LINK_ORIGIN, Kind::Config, LogId::new(1, 1), 0, |out| {
            encode_config(&config, &settings, out);
        });
        let hard_state = HardState { term: raftctl_raft::Term(1), vote: None };
        let record = record.freeze();
        let archive = BTreeMap::from([(1, record.clone())]);
        let disk = Disk { records: vec![record], hard_state, archive, ..Disk::default() };
        let images = Images::default();
        let mut world = World {
            now: Time::from_millis(1_000),
            nodes: (1..=count).map(|id| (NodeId(id), Node::down(disk.clone(), images.clone()))).collect(),
            network: VecDeque::new(),
            cuts: BTreeSet::new(),
            bulk_messages: 0,
            limits,
            settings,
            tail_found_bytes: 0,
            next_request: 1,
            starts: 0,
        };
        for id in 1..=count {
            world.start(id);
        }
        world
    }

    /// Starts a node on an empty disk, as one that wants to join.
    pub(crate) fn start_empty(&mut self, id: u64) {
        let images = self.nodes.values().next().map(|node| node.images.clone()).unwrap_or_default();
        self.nodes.insert(NodeId(id), Node::down(Disk::default(), images));
        self.start(id);
    }

    /// A world of three with a leader.
    pub(crate) fn led() -> (World, u64) {
        let mut world = World::of(3, Limits::default());
        let leader = world.elect();
        (world, leader)
    }

    pub(crate) fn node(&mut self, id: u64) -> &mut Node {
        self.nodes.get_mut(&NodeId(id)).expect("tests name nodes that are there")
    }

    pub(crate) fn replica(&mut self, id: u64) -> &mut Replica {
        self.node(id).replica.as_mut().expect("tests ask nodes that are up")
    }

    pub(crate) fn start(&mut self, id: u64) {
        self.starts += 1;
        let seed = self.starts;
        let (limits, settings, tail_bytes) = (self.limits.clone(), self.settings.clone(), self.tail_found_bytes);
        let now = self.now;
        let node = self.node(id);
        let found = node.disk.found(NodeId(id), settings, tail_bytes);
        let setup = Setup { seed, rules: Rules::sound(), limits, found };
        node.replica = Some(Replica::boot(setup, now).expect("what was written can be started from"));
    }

    /// The disk finishes the oldest `count` writes, and reports them if the node is up.
    pub(crate) fn finish_writes(&mut self, id: u64, count: usize) {
        let now = self.now;
        self.node(id).finish_some_writes(now, count);
    }

    /// Stops a node at once; its writes that are not durable are lost.
    pub(crate) fn kill(&mut self, id: u64) {
        self.kill_after_writes(id, 0);
    }

    /// Stops a node after its oldest `count` writes have reached the disk, but before the disk reports them.
    pub(crate) fn kill_after_writes(&mut self, id: u64, count: usize) {
        let now = self.now;
        let node = self.node(id);
        node.replica = None;
        node.finish_some_writes(now, count);
        node.unwritten.clear();
        node.unfetched.clear();
        node.jobs.clear();
        node.long_jobs.clear();
    }

    pub(crate) fn cut_off(&mut self, id: u64) {
        for other in self.nodes.keys().copied().filter(|other| *other != NodeId(id)) {
            self.cuts.insert((NodeId(id), other));
            self.cuts.insert((other, NodeId(id)));
        }
    }

    pub(crate) fn heal(&mut self) {
        self.cuts.clear();
    }

    pub(crate) fn step(&mut self, id: u64, input: Input) {
        let now = self.now;
        self.replica(id).step(now, 0, input);
    }

    /// One turn of one node: takes its outputs, and does at once what its disk can do.
    pub(crate) fn turn(&mut self, id: u64) {
        let now = self.now;
        let node = self.node(id);
        let Some(replica) = &mut node.replica else { return };
        replica.take_outputs(now, 0, &mut node.out);
        node.unwritten.extend(node.out.write.take());
        node.fetches += node.out.fetch.len();
        node.unfetched.extend(node.out.fetch.drain(..));
        node.jobs.extend(node.out.snapshots.drain(..));
        node.long_jobs.extend(node.out.long_jobs.drain(..));
        node.garbage += node.out.garbage.len();
        node.answers.extend(node.out.answers.drain(..).map(|(_, response)| response));
        node.changes.append(&mut node.out.changes);
        node.events.append(&mut node.out.events);
        node.program_jobs.append(&mut node.out.calls);
        node.program_fetch = node.out.program_fetch.take().or(node.program_fetch);
        node.program_report = node.out.program_report.take().or(node.program_report.take());
        if let Some(fault) = node.out.fatal.take() {
            node.fault = Some(fault);
        }
        let mut sent: Vec<PeerMessage> = Vec::new();
        node.out.send.drain_to(|message| sent.push(message));
        if !node.is_disk_slow {
            node.finish_writes(now);
        }
        if !node.is_reader_slow {
            node.finish_fetches(now);
        }
        if !node.is_worker_slow {
            node.finish_jobs(now, usize::MAX);
            while let (Some(job), Some(replica)) = (node.long_jobs.pop_front(), &mut node.replica) {
                replica.step(now, 0, job.carry_out());
                node.out.more = true;
            }
        }
        self.bulk_messages += sent.iter().filter(|message| message.bulk).count();
        self.network.extend(sent);
    }

    /// Delivers one message, if it can be delivered.
    pub(crate) fn deliver(&mut self, mut message: PeerMessage) {
        let (from, to) = (message.envelope.from, message.envelope.to);
        read_entries_meta(&mut message);
        let is_up = self.nodes.get(&to).is_some_and(|node| node.replica.is_some());
        if is_up && !self.cuts.contains(&(from, to)) {
            self.step(to.0, Input::Peer(message));
        }
    }

    /// Runs turns and delivers messages until nothing is left to do unless time passes.
    pub(crate) fn settle(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let ids: Vec<u64> = self.nodes.keys().map(|id| id.0).collect();
            for id in ids {
                self.turn(id);
            }
            let messages: Vec<PeerMessage> = self.network.drain(..).collect();
            let is_busy = self.nodes.values().any(Node::is_busy);
            if messages.is_empty() && !is_busy {
                return;
            }
            for message in messages {
                self.deliver(message);
            }
        }
        panic!("the world does not come to rest");
    }

    /// Lets time pass in small steps, and skips those in which nothing is due.
    pub(crate) fn pass(&mut self, span: Duration) {
        const STEP: Duration = Duration::from_millis(10);
        let end = self.now + span;
        while self.now < end {
            self.now += STEP;
            let ids: Vec<u64> =
                self.nodes.iter().filter(|(_, node)| node.replica.is_some()).map(|(id, _)| id.0).collect();
            for id in ids {
                self.step(id, Input::Tick);
            }
            self.settle();
            let due = self.nodes.values().filter_map(|node| node.replica.as_ref()?.next_deadline()).min();
            while self.now + STEP < due.unwrap_or(end).min(end) {
                self.now += STEP;
            }
        }
    }

    /// Lets time pass until a node leads in the highest term of all nodes that are up.
    pub(crate) fn elect(&mut self) -> u64 {
        for _ in 0..1_000 {
            let up = || self.nodes.values().filter_map(|node| node.replica.as_ref());
            let term = up().map(|replica| replica.core().term()).max();
            let leader = up().find(|replica| replica.is_leader() && Some(replica.core().term()) == term);
            if let Some(leader) = leader {
                let id = leader.core().id().0;
                self.settle();
                return id;
            }
            self.pass(Duration::from_millis(10));
        }
        panic!("no node was elected");
    }

    /// Sends a request to a node, and gives its number, which the answer carries.
    pub(crate) fn ask(&mut self, id: u64, ask: RequestBody) -> u64 {
        let request = Request { id: self.next_request, ask };
        self.next_request += 1;
        let number = request.id;
        self.step(id, Input::Client { client: CLIENT, request });
        number
    }

    pub(crate) fn put(&mut self, id: u64, key: &str, value: &str) -> u64 {
        let operation = Operation::Put { value: value.as_bytes().to_vec() };
        self.ask(id, RequestBody::Write(encoded(&Command { key: key.as_bytes().to_vec(), operation })))
    }

    pub(crate) fn get(&mut self, id: u64, key: &str, consistency: Consistency, at_least: u64) -> u64 {
        let query = Query::Get { key: key.as_bytes().to_vec() };
        self.ask(id, RequestBody::Read { query, consistency, at_least: Index(at_least) })
    }

    /// The answer to a request, if there is one by now. More than one is a bug.
    pub(crate) fn answer(&mut self, id: u64, request: u64) -> Option<Answer> {
        let answers = &self.node(id).answers;
        let mut matching = answers.iter().filter(|response| response.id == request);
        let answer = matching.next().map(|response| response.answer.clone());
        assert!(matching.next().is_none(), "a request is answered once");
        answer
    }

    /// The value a read found, as text.
    pub(crate) fn value(&mut self, id: u64, request: u64) -> Option<String> {
        match self.answer(id, request) {
            Some(Answer::Value { item, .. }) => item.map(|item| String::from_utf8(item.value).expect("tests use text")),
            other => panic!("a value was expected, not {other:?}"),
        }
    }

    /// Asserts that all nodes that are up hold the same log, byte for byte, on their disks, and the same map.
    pub(crate) fn assert_all_equal(&self) {
        let mut up = self.nodes.values().filter_map(|node| Some((node, node.replica.as_ref()?)));
        let (first, replica) = up.next().expect("a node is up");
        for (node, other) in up {
            assert_eq!(node.disk.last(), first.disk.last(), "every node has caught up");
            for (index, record) in &node.disk.archive {
                let same = first.disk.archive.get(index).is_none_or(|other| other == record);
                assert!(same, "every node stores the same bytes");
            }
            assert_eq!(content(other), content(replica));
            assert_eq!(image_bytes(other), image_bytes(replica), "a snapshot of it is the same bytes everywhere (R82)");
            assert_eq!(other.map().applied(), node.disk.last());
        }
    }
}

impl Node {
    fn down(disk: Disk, images: Images) -> Node {
        Node {
            replica: None,
            disk,
            unwritten: VecDeque::new(),
            unfetched: VecDeque::new(),
            long_jobs: VecDeque::new(),
            garbage: 0,
            jobs: VecDeque::new(),
            images,
            answers: Vec::new(),
            changes: Vec::new(),
            events: Vec::new(),
            fault: None,
            is_disk_slow: false,
            is_reader_slow: false,
            is_disk_unreadable: false,
            are_snapshots_unreadable: false,
            is_worker_slow: false,
            failing_job: None,
            taken: 0,
            installed: 0,
            fetches: 0,
            program_jobs: Vec::new(),
            program_fetch: None,
            program_report: None,
            out: Outputs::default(),
        }
    }

    fn is_busy(&self) -> bool {
        let has_writes = !self.is_disk_slow && !self.unwritten.is_empty();
        let has_reads = !self.is_reader_slow && !self.unfetched.is_empty();
        let has_jobs = !self.is_worker_slow && !self.jobs.is_empty();
        self.replica.is_some() && (self.out.more || has_writes || has_reads || has_jobs)
    }

    fn finish_writes(&mut self, now: Time) {
        self.finish_some_writes(now, usize::MAX);
    }

    fn finish_some_writes(&mut self, now: Time, count: usize) {
        let count = count.min(self.unwritten.len());
        for batch in self.unwritten.drain(..count).collect::<Vec<_>>() {
            let seq = batch.seq;
            self.disk.write(batch);
            if let Some(replica) = &mut self.replica {
                replica.step(now, 0, Input::Persisted(seq));
                self.out.more = true;
            }
        }
    }

    pub(crate) fn finish_fetches(&mut self, now: Time) {
        while let Some(fetch) = self.unfetched.pop_front() {
            let result =
                if self.is_disk_unreadable { Err("input/output error".to_owned()) } else { self.disk.read(&fetch) };
            if let Some(replica) = &mut self.replica {
                replica.step(now, 0, Input::Fetched { id: fetch.id, result });
                self.out.more = true;
            }
        }
    }
}

/// The bytes of a snapshot's file. Files of different snapshots differ at every position.
fn file_bytes(id: SnapshotId, offset: u64, length: u64) -> Bytes {
    (offset..offset + length).map(|at| (id.digest.wrapping_mul(31) ^ at.wrapping_mul(7)) as u8).collect()
}

/// Work on snapshot files, which a real node does on threads of its own.
impl Node {
    /// Does the oldest `count` pieces of work on snapshots.
    pub(crate) fn finish_jobs(&mut self, now: Time, count: usize) {
        for _ in 0..count.min(self.jobs.len()) {
            let job = self.jobs.pop_front().expect("there are as many");
            let fails = self.failing_job == Some(0);
            self.failing_job = self.failing_job.and_then(|left| left.checked_sub(1));
            let input = self.work(job, fails);
            if let Some(replica) = &mut self.replica {
                replica.step(now, 0, input);
                self.out.more = true;
            }
        }
    }

    fn work(&mut self, job: SnapshotJob, fails: bool) -> Input {
        let refusal = || "no space left on device".to_owned();
        match job {
            SnapshotJob::Take { .. } if fails => Input::SnapshotTaken(Err(refusal().into())),
            SnapshotJob::Take { mut meta, image } => {
                let mut images = self.images.borrow_mut();
                meta.digest = images.len() as u64 + 1;
                meta.size_bytes = 100 + 30 * image.machine.map().len() as u64;
                images.insert(meta.digest, (*image).clone());
                let etcd_revisions = image.machine.named_etcd_revisions();
                self.disk.keep(meta.clone(), *image);
                self.taken += 1;
                Input::SnapshotTaken(Ok(TakenSnapshot { meta, etcd_revisions }))
            }
            SnapshotJob::Fetch { id, snapshot, offset, length } => {
                let fails = fails || self.are_snapshots_unreadable;
                let is_there = !fails && self.disk.snapshots.iter().any(|(meta, _)| meta.id() == snapshot);
                let bytes = || file_bytes(snapshot, offset, u64::from(length));
                Input::ChunkFetched { id, result: is_there.then(bytes).ok_or_else(|| "no such file".to_owned()) }
            }
            SnapshotJob::Store { meta, .. } if fails => {
                Input::ChunkStored { snapshot: meta.id(), result: Err(refusal()) }
            }
            SnapshotJob::Store { meta, offset, bytes } => {
                let snapshot = meta.id();
                let (_, mut file) =
                    self.disk.partial.take().filter(|(id, _)| *id == snapshot).unwrap_or((snapshot, Vec::new()));
                assert!(offset <= file.len() as u64, "no hole is left in a file");
                file.extend(bytes.iter().skip(file.len() - offset as usize));
                let stored = file.len() as u64;
                self.disk.partial = Some((snapshot, file));
                Input::ChunkStored { snapshot, result: Ok(stored) }
            }
            SnapshotJob::Install { .. } if fails => {
                self.disk.partial = None;
                Input::SnapshotInstalled(Err(refusal()))
            }
            SnapshotJob::Install { meta, .. } => {
                let (id, file) = self.disk.partial.take().expect("a file was received");
                assert_eq!((id, file.len() as u64), (meta.id(), meta.size_bytes));
                assert_eq!(file, file_bytes(id, 0, meta.size_bytes), "chunks of one file only, in order");
                let image = self.images.borrow()[&meta.digest].clone();
                self.disk.keep(meta, image.clone());
                self.installed += 1;
                Input::SnapshotInstalled(Ok(Box::new(image)))
            }
        }
    }
}

impl Disk {
    /// Index of the last entry.
    pub(crate) fn last(&self) -> u64 {
        self.base + self.records.len() as u64
    }

    fn last_check(&self) -> u32 {
        self.records.last().map_or(self.base_check, |last| RecordHeader::read(last, Index(0)).unwrap().check)
    }

    fn keep(&mut self, meta: SnapshotMeta, image: Image) {
        self.snapshots.push((meta, image));
        self.snapshots.sort_by_key(|(meta, _)| meta.last.index);
        let old = self.snapshots.len().saturating_sub(2);
        self.snapshots.drain(..old);
    }

    /// The log starts again after a snapshot.
    fn reset(&mut self, meta: &SnapshotMeta) {
        self.records.clear();
        self.archive.clear();
        (self.base, self.base_term, self.base_check) = (meta.last.index.0, meta.last.term, meta.link);
    }

    /// Finishes the installation that a crash cut short.
    fn recover(&mut self) {
        let Some((meta, _)) = self.snapshots.last().cloned() else { return };
        if meta.last.index.0 <= self.base {
            return;
        }
        let record = self.records.get((meta.last.index.0 - self.base - 1) as usize);
        if record.is_none_or(|record| RecordHeader::read(record, Index(0)).unwrap().id != meta.last) {
            self.reset(&meta);
        }
    }

    fn compact(&mut self, upto: u64) {
        let covered = self.snapshots.last().expect("only what a snapshot covers is compacted").0.last.index.0;
        assert!(upto <= covered && upto > self.base && upto <= self.last());
        let count = (upto - self.base) as usize;
        let newest = RecordHeader::read(&self.records[count - 1], Index(0)).unwrap();
        (self.base_term, self.base_check) = (newest.id.term, newest.check);
        self.records.drain(..count);
        self.base = upto;
    }

    fn write(&mut self, batch: WriteBatch) {
        if let Some(hard_state) = batch.hard_state {
            self.hard_state = hard_state;
        }
        if let Some(meta) = batch.reset_to {
            assert!(self.snapshots.iter().any(|(held, _)| *held == *meta), "the file is durable before the log goes");
            self.reset(&meta);
        }
        if let Some(from) = batch.truncate_from {
            self.records.truncate((from.0 - self.base) as usize - 1);
            self.archive.split_off(&from.0);
        }
        let mut written = Vec::new();
        for slice in batch.records {
            written.extend(split(&slice));
        }
        if let Some((first, last)) = batch.range {
            assert_eq!(first.0, self.last() + 1, "a write continues the log");
            assert_eq!(last.0 - first.0 + 1, written.len() as u64, "a write holds what it says");
        }
        for record in written {
            let header = RecordHeader::read(&record, Index(0)).expect("what is written can be read");
            assert_eq!((header.id.index.0, header.link), (self.last() + 1, self.last_check()));
            assert!(header.id.term <= self.hard_state.term, "an entry's term is durable before the entry");
            self.archive.insert(self.last() + 1, record.clone());
            self.records.push(record);
        }
        self.commit_hint = self.commit_hint.max(batch.commit_hint);
        if let Some(upto) = batch.compact_to {
            self.compact(upto.0);
        }
    }

    fn read(&self, fetch: &Fetch) -> Result<Bytes, String> {
        let mut out = BytesMut::new();
        for index in (fetch.first.0..=fetch.last.0).take(self.records_per_read.unwrap_or(usize::MAX)) {
            let place = index.checked_sub(self.base + 1).ok_or_else(|| format!("entry {index} is compacted"))?;
            let record = self.records.get(place as usize).ok_or_else(|| format!("entry {index} is gone"))?;
            if !out.is_empty() && out.len() + record.len() > fetch.max_bytes {
                break;
            }
            out.extend_from_slice(record);
        }
        Ok(out.freeze())
    }

    pub(crate) fn found(&mut self, node: NodeId, settings: Settings, tail_bytes: usize) -> Recovered {
        self.recover();
        let mut entries = EntriesMeta::empty(Index(self.base + 1));
        for record in &self.records {
            push_record(&mut entries, record);
        }
        let of_snapshot = self.snapshots.last().map(|(meta, image)| (meta.config_index, image.settings.clone()));
        let mut older_settings: Vec<(Index, Settings)> = of_snapshot.into_iter().collect();
        for record in &self.records {
            let header = RecordHeader::peek(record, Index(0)).expect("what is written can be read");
            if header.kind == Kind::Config && older_settings.iter().all(|(index, _)| *index < header.id.index) {
                let (_, settings) = decode_config(&record[RECORD_HEADER_BYTES..]).expect("what is written can be read");
                older_settings.push((header.id.index, settings));
            }
        }
        let settings = older_settings.pop().map_or(settings, |(_, settings)| settings);
        let mut kept = self.records.len();
        let mut bytes = 0;
        while kept > 0
            && (self.base + kept as u64 > self.commit_hint.0 || bytes + self.records[kept - 1].len() <= tail_bytes)
        {
            kept -= 1;
            bytes += self.records[kept].len();
        }
        let load = |(meta, Image { machine, settings })| Loaded { meta, settings, image: machine };
        Recovered {
            meta: DirectoryMeta { cluster_id: ClusterId(9), node, storage: StorageId(u128::from(node.0)) },
            hard_state: self.hard_state,
            snapshot: self.snapshots.last().cloned().map(load),
            entries,
            before_first: LogId { index: Index(self.base), term: self.base_term },
            commit_hint: self.commit_hint,
            shown_to: Index(self.base + self.records.len() as u64),
            last_check: self.last_check(),
            tail: self.records[kept..].to_vec(),
            tail_first: Index(self.base + kept as u64 + 1),
            settings,
            older_settings,
            is_recovering: false,
        }
    }
}

/// Asks a node to renew this number of leases, with ids that take the most bytes.
pub(crate) fn renew(world: &mut World, id: u64, leases: usize) -> u64 {
    let mut renewal = BytesMut::new();
    let ids = (1..=leases).map(|lease| LeaseId(i64::MAX - lease as i64)).collect();
    encode_store_request(&StoreRequest::RenewLeases { ids }, &mut renewal);
    world.ask(id, RequestBody::Write(renewal.freeze()))
}

pub(crate) fn encoded(command: &Command) -> Bytes {
    let mut out = BytesMut::new();
    encode_command(command, &mut out);
    out.freeze()
}

/// Key, value, and the history: created, revision, version.
type Row = (Vec<u8>, Vec<u8>, [u64; 3]);

/// Everything in a replica's map.
pub(crate) fn content(replica: &Replica) -> Vec<Row> {
    let everything = Scan { prefix: b"", after: None, items_max: usize::MAX, bytes_max: usize::MAX, keys_only: false };
    let page = replica.map().scan(everything);
    let row = |entry: &raftctl_kv::state_machine::Entry| {
        (entry.key().to_vec(), entry.value().to_vec(), [entry.created(), entry.revision(), entry.version()])
    };
    page.entries.iter().map(row).collect()
}

fn image_bytes(replica: &Replica) -> Vec<u8> {
    let mut bytes = Vec::new();
    let encoded: Result<(), Infallible> = encode_image(None, replica.machine(), &mut |piece| {
        bytes.extend_from_slice(piece);
        Ok(())
    });
    encoded.expect("a vector takes everything");
    bytes
}

pub(crate) fn member(id: NodeId) -> Member {
    let storage = StorageId(u128::from(id.0));
    Member { id, name: format!("n{}", id.0), address: format!("127.0.0.1:{}", 7_000 + id.0), storage }
}

fn split(slice: &Bytes) -> Vec<Bytes> {
    let mut records = Vec::new();
    let mut at = 0;
    while at < slice.len() {
        let header = RecordHeader::read(&slice[at..], Index(0)).expect("slices hold whole records");
        records.push(slice.slice(at..at + header.total_bytes()));
        at += header.total_bytes();
    }
    records
}

fn push_record(entries: &mut EntriesMeta, record: &Bytes) {
    let header = RecordHeader::read(record, Index(0)).expect("records can be read");
    let config = (header.kind == Kind::Config)
        .then(|| Arc::new(decode_config(&record[RECORD_HEADER_BYTES..]).expect("configurations can be read").0));
    entries.push(header.id.term, record.len() as u32, config);
}

/// Random numbers from a seed: xorshift, which is good enough for tests.
pub(crate) struct SeededRng(u64);

impl SeededRng {
    /// The state is odd, because zero would stay zero.
    pub(crate) fn of(seed: u64) -> SeededRng {
        SeededRng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(crate) fn roll(&mut self, sides: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) % sides
    }
}

/// Does what the transport of a real node does on arrival: derives the metadata of the entries from the records, which
/// hold every configuration, also those that the sender's core has forgotten.
fn read_entries_meta(message: &mut PeerMessage) {
    if let Message::Snapshot(chunk) = &message.envelope.message {
        let sent = message.records.concat();
        return assert_eq!(sent, file_bytes(chunk.meta.id(), chunk.offset, u64::from(chunk.length)));
    }
    let Message::Append(append) = &mut message.envelope.message else {
        return assert!(message.records.is_empty(), "only appends and chunks carry bytes");
    };
    let mut derived = EntriesMeta::empty(append.entries.first);
    for record in message.records.iter().flat_map(split) {
        push_record(&mut derived, &record);
    }
    let named = &append.entries;
    assert_eq!((&derived.terms, &derived.lengths), (&named.terms, &named.lengths));
    assert!(named.configs.iter().all(|config| derived.configs.contains(config)), "{named:?} {derived:?}");
    append.entries = derived;
}
