//! The log of a member of etcd as the records of a log of raftctl.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::etcd_log::{LoggedEntry, Piece, Record, Records, crc32c};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{Index, LogId};
use raftctl_storage::reader::{Damage, DamageKind, Item, SegmentItem};
use raftctl_storage::segment::Marker;

use super::meaning::{Meaning, translate};
use super::roster::Roster;
use super::{EtcdMember, KIND_NOTE, KIND_UNTRANSLATED, RECORD_VERSION_OF_ETCD};

/// Number of records that are translated at once.
const BATCH: usize = 256;

/// etcd stores no times.
const NO_TIME: u64 = u64::MAX;

#[derive(Debug)]
pub struct Items {
    /// Whether the payloads are the data that etcd wrote, instead of requests and configurations of raftctl.
    pub(super) is_untranslated: bool,
    pub(super) member: Arc<EtcdMember>,
    segments: VecDeque<SegmentItem>,
    first: Index,
    open: Option<OpenFile>,
    /// The checksum with which the next file must begin.
    sum: Option<u32>,
    roster: Roster,
    found: VecDeque<Item>,
    /// Number of entries so far, with those that were replaced.
    number: u64,
    /// The last entry that counts, and its checksum.
    last: LogId,
    last_check: u32,
    /// Whether the next entry need not follow the last one: after damage, which was reported, or a snapshot.
    may_jump: bool,
    /// The last entry of a snapshot that the log names.
    covered: u64,
    /// Damage before the next entry. It does not matter if that entry comes before `first`.
    held: Vec<Item>,
    has_ended: bool,
}

#[derive(Debug)]
struct OpenFile {
    path: Arc<Path>,
    sequence: u64,
    bytes: Bytes,
    at: usize,
}

impl Items {
    pub(super) fn new(member: Arc<EtcdMember>, segments: Vec<SegmentItem>, first: Index) -> Items {
        let roster = member.first_roster();
        Items {
            is_untranslated: false,
            member,
            segments: segments.into(),
            first,
            open: None,
            sum: None,
            roster,
            found: VecDeque::new(),
            number: 0,
            last: LogId::ZERO,
            last_check: 0,
            may_jump: true,
            covered: 0,
            held: Vec::new(),
            has_ended: false,
        }
    }

    /// Opens the next file; returns false after the last one.
    fn enter(&mut self) -> bool {
        let Some(segment) = self.segments.pop_front() else { return false };
        let (path, sequence) = (segment.file.clone(), segment.header.sequence);
        self.found.push_back(Item::Segment(segment));
        let member = self.member.clone();
        let files = &member.logs;
        let at = files.iter().position(|file| file.sequence == sequence).expect("segments are made from files");
        if at > 0 && files[at - 1].sequence + 1 != sequence {
            let explanation = format!("file {sequence:x} follows, but file {:x} is missing", sequence - 1);
            self.damage(&path, 0, DamageKind::Missing, explanation);
            self.sum = None;
        }
        match member.read(&files[at]) {
            Ok(bytes) => self.open = Some(OpenFile { path, sequence, bytes, at: 0 }),
            Err(error) => self.damage(&path, 0, DamageKind::Unreadable, error.to_string()),
        }
        true
    }

    fn damage(&mut self, path: &Path, offset: usize, kind: DamageKind, explanation: String) {
        self.may_jump = true;
        self.held.push(Item::Damage(Damage { file: path.into(), offset: offset as u64, kind, explanation }));
    }

    /// Translates some more records of the open file.
    fn advance(&mut self, mut file: OpenFile) {
        let bytes = file.bytes.clone();
        let mut records = Records::resume(&bytes, file.at, self.sum);
        for _ in 0..BATCH {
            let Some(piece) = records.next() else {
                self.sum = records.checksum();
                return;
            };
            self.take(&file, piece, records.position());
        }
        (file.at, self.sum) = (records.position(), records.checksum());
        self.open = Some(file);
    }

    fn take(&mut self, file: &OpenFile, piece: Piece<'_>, end: usize) {
        match piece {
            Piece::Record { at, record: Record::Entry(entry) } => self.entry(file, at, &entry, end - at),
            Piece::Record { at, record: Record::State { commit, .. } } => {
                let marker = Marker {
                    sequence: file.sequence,
                    offset: at as u64,
                    last: self.last.index,
                    last_check: self.last_check,
                    commit_hint: Index(commit),
                    continued: false,
                };
                self.found.push_back(Item::Marker { file: file.path.clone(), offset: at as u64, marker });
            }
            Piece::Record { record: Record::Snapshot { index, .. }, .. } => {
                self.may_jump |= index > self.last.index.0;
                self.covered = self.covered.max(index);
            }
            Piece::Torn { at, length_bytes } if self.segments.is_empty() => {
                let (file, offset, length_bytes) = (file.path.clone(), at as u64, length_bytes as u64);
                self.found.push_back(Item::TornTail { file, offset, length_bytes });
            }
            Piece::Torn { at, .. } => {
                self.damage(&file.path, at, DamageKind::Missing, "the rest of the file is missing".to_owned());
            }
            Piece::Damage { at, explanation } => self.damage(&file.path, at, DamageKind::Record, explanation),
            _ => {}
        }
    }

    fn entry(&mut self, file: &OpenFile, at: usize, entry: &LoggedEntry<'_>, length_bytes: usize) {
        let LoggedEntry { index, term, kind, data, .. } = *entry;
        self.number += 1;
        if self.member.log_facts().is_replaced(self.number - 1, index) {
            let (file, offset, from) = (file.path.clone(), at as u64, Index(index));
            let replaced_by = self.segments.front().map_or(0, |segment| segment.header.sequence);
            self.found.push_back(Item::Dead { file, offset, length_bytes: length_bytes as u64, replaced_by, from });
            return;
        }
        if index != self.last.index.0 + 1 && !self.may_jump {
            let explanation = format!("entry {index} follows entry {}", self.last.index);
            self.damage(&file.path, at, DamageKind::Chain, explanation);
        }
        if index > self.first.0 {
            self.found.extend(self.held.drain(..));
        }
        self.held.clear();
        let (kind, payload) = self.meaning(index, kind, data);
        let check = crc32c(crc32c(term as u32, &[kind.to_byte()]), data);
        let header = RecordHeader {
            check,
            link: self.last_check,
            length_bytes: u32::try_from(data.len()).unwrap_or(u32::MAX),
            kind,
            version: RECORD_VERSION_OF_ETCD,
            id: LogId::new(index, term),
            wall_ms: NO_TIME,
        };
        (self.last, self.last_check, self.may_jump) = (header.id, check, false);
        if index >= self.first.0 {
            let (file, offset) = (file.path.clone(), at as u64);
            self.found.push_back(Item::Record { file, offset, header, payload });
        }
    }

    /// Reports damage after the last entry, and entries that the database has applied and the log does not have.
    fn end(&mut self) {
        self.has_ended = true;
        self.found.extend(self.held.drain(..));
        let (reached, first) = (self.last.index.0.max(self.covered), self.first.0);
        let Some((path, applied)) = self.member.database().filter(|(_, last)| last.index.0 > reached) else { return };
        // Who asks only for later entries misses nothing.
        if first <= applied.index.0 {
            let path = self.member.logs.last().map_or(path, |file| &file.path).to_path_buf();
            let explanation = match self.member.logs.is_empty() {
                true => "there is no log".to_owned(),
                false => format!("entries up to {} were applied, but the log ends with {}", applied.index, self.last),
            };
            self.damage(&path, 0, DamageKind::Missing, explanation);
            self.found.extend(self.held.drain(..));
        }
    }

    fn meaning(&mut self, index: u64, kind: u64, data: &[u8]) -> (Kind, Bytes) {
        let note = |text: String| (KIND_NOTE, Bytes::from(text));
        if self.is_untranslated && !data.is_empty() {
            return (if kind > 0 { Kind::Config } else { Kind::Command }, Bytes::copy_from_slice(data));
        }
        if kind > 0 {
            return match (self.roster.apply(kind, data), self.roster.payload()) {
                (true, Some(payload)) => (Kind::Config, payload.freeze()),
                _ => note("membership change; the voters after it are unknown".to_owned()),
            };
        }
        if data.is_empty() {
            return (Kind::Noop, Bytes::new());
        }
        // Before `first`, only the members matter.
        let is_skipped = index < self.first.0 && data.len() > NAME_BYTES_MAX;
        match if is_skipped { Ok(Meaning::Note(String::new())) } else { translate(index, data) } {
            Ok(Meaning::Command(payload)) => (Kind::Command, BytesMut::freeze(payload)),
            Ok(Meaning::Note(text)) => note(text),
            Ok(Meaning::Name { member, name }) => {
                self.roster.rename(member, &name);
                note(format!("member {member:x} is {name}"))
            }
            Err(problem) => (KIND_UNTRANSLATED, format!("etcd may have carried it out; for raftctl: {problem}").into()),
        }
    }
}

/// Longest entry that may publish the name of a member.
const NAME_BYTES_MAX: usize = 4_096;

impl Iterator for Items {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        loop {
            if let Some(item) = self.found.pop_front() {
                return Some(item);
            }
            match self.open.take() {
                Some(file) => self.advance(file),
                None if self.has_ended => return None,
                None if !self.enter() => self.end(),
                None => {}
            }
        }
    }
}
