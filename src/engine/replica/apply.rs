//! Applies entries that are committed and durable, in order. One turn applies only a part of them, so that a long log
//! never delays it (R50).
//!
//! Recent entries come from the tail, in memory. Older ones, as after a restart, are read back from the log files, one
//! page ahead. Each record has the checksum of the one before it, so the replica notices a changed file before it
//! applies its content.

use core::task::Poll;
use std::collections::VecDeque;

use bytes::{Buf, Bytes};

use super::exchange::{Fetch, FetchId};
use super::recent_entries::continues;
use super::snapshots::Applied;
use super::step::Replica;
use super::waiting::WaitingWrite;
use crate::api::{Answer, Refused};
use crate::codec::entry::{LoggedWrite, configure, decode_command, decode_config, decode_stamp, plain_call, plain_put};
use crate::codec::record::LINK_ORIGIN;
use crate::codec::{EntryError, Kind, RECORD_HEADER_BYTES, RecordHeader, Settings};
use crate::raft::{Fault, Index, LogId, Rule, SnapshotMeta, Term};
use crate::state_machine::{Applied as AppliedWrite, Written, answer_bytes};

/// Maximum number of pages of old records in memory, including one that is being read.
const PAGES_MAX: usize = 2;

/// The last entry that may be applied, and old records from log files that are applied next.
#[derive(Debug, Default)]
pub(super) struct Applier {
    /// The last entry that may be applied.
    to: Index,
    /// The old records to apply next, without gaps.
    pages: VecDeque<Bytes>,
    /// Index of the last record that was ever in `pages`.
    read_to: Index,
    /// Checksum of the entry at `read_to`.
    read_check: u32,
    fetch: Option<FetchId>,
    /// Size of the answers to the writes of this turn, in bytes. A short entry may read a large value.
    answered_bytes: u64,
    pub(super) applied: Applied,
    /// Settings stored with the newest configuration that was applied.
    pub(super) settings: Settings,
}

const _: () = assert!(LINK_ORIGIN == 0, "an applier starts with the link of the first entry");

impl Applier {
    pub(super) fn is_waiting_for(&self, id: FetchId) -> bool {
        self.fetch == Some(id)
    }

    /// Starts again after a snapshot, and forgets what was before.
    pub(super) fn restart(&mut self, meta: &SnapshotMeta, settings: &Settings) {
        *self = Applier {
            to: meta.last.index,
            pages: VecDeque::new(),
            read_to: meta.last.index,
            read_check: meta.link,
            fetch: None,
            answered_bytes: 0,
            applied: Applied::of(meta),
            settings: settings.clone(),
        };
    }
}

impl Replica {
    /// Applies as many entries as one turn may, and answers the clients that wait for them. `committed` is the last
    /// entry that may be applied, if the core has reported a later one. Returns whether the next turn can apply more at
    /// once.
    pub(super) fn apply(&mut self, committed: Option<Index>) -> bool {
        let before = self.machine.applied();
        self.applier.to = self.applier.to.max(committed.unwrap_or_default());
        if self.applier.to.0 <= before {
            return false;
        }
        let more = self.apply_some();
        let applied = Index(self.machine.applied());
        if applied.0 > before {
            self.entries_applied += applied.0 - before;
            self.core.applied(applied);
        }
        self.read_ahead();
        if self.tail.bytes() > self.limits.tail_bytes_max {
            let settled = applied.min(self.core.durable());
            self.tail.release(settled, self.limits.tail_bytes_max);
        }
        more && !self.has_failed()
    }

    /// Takes old records that were read from the log files. If they could not be read, the next turn asks for them
    /// again.
    pub(super) fn take_applied_page(&mut self, result: Result<Bytes, String>) {
        self.applier.fetch = None;
        let Ok(page) = result else { return };
        let mut rest = &page[..];
        while !rest.is_empty() {
            let index = self.applier.read_to.next();
            match continues(rest, index, self.applier.read_check) {
                Ok(header) => {
                    self.applier.read_to = index;
                    self.applier.read_check = header.check;
                    rest = &rest[header.total_bytes()..];
                }
                Err(problem) => {
                    return self.fail(Fault::Disk { what: format!("the log files do not hold one chain: {problem}") });
                }
            }
        }
        if self.applier.read_to.next() == self.tail.first() && self.applier.read_check != self.tail.base_check() {
            let what = format!("the log files up to {} do not lead to the newest entries", self.applier.read_to);
            return self.fail(Fault::Disk { what });
        }
        self.applier.pages.push_back(page);
        self.read_ahead();
    }

    /// Applies entries up to the limits of a turn. Returns whether it has reached one of them.
    fn apply_some(&mut self) -> bool {
        let mut bytes_left = self.limits.apply_bytes_max;
        let mut records_left = self.limits.apply_records_max;
        self.applier.answered_bytes = 0;
        while self.machine.applied() < self.applier.to.0 && !self.is_waiting_for_long_job() {
            if bytes_left == 0 || records_left == 0 {
                return true;
            }
            let Some(piece) = self.next_piece(bytes_left, records_left) else { return false };
            let mut rest = &piece[..];
            while !rest.is_empty() {
                let header = RecordHeader::peek(rest, Index(self.machine.applied()))
                    .expect("records were checked when they arrived");
                let (record, remainder) = rest.split_at(header.total_bytes());
                if let Err(problem) = self.apply_record(&header, record) {
                    let what = format!("entry {} cannot be applied: {problem}", header.id);
                    self.fail(Fault::Invariant { what });
                    return false;
                }
                if self.large_entries.is_waiting() {
                    self.keep_for_later(piece.slice_ref(rest));
                    return false;
                }
                rest = remainder;
                records_left = records_left.saturating_sub(1);
                if self.may_watches_miss_changes() {
                    self.save_changes_for_watches();
                    if self.is_waiting_for_long_job() {
                        self.keep_for_later(piece.slice_ref(rest));
                        return false;
                    }
                }
                if self.applier.answered_bytes >= self.limits.answer_bytes_max as u64 {
                    self.keep_for_later(piece.slice_ref(rest));
                    return true;
                }
            }
            bytes_left = bytes_left.saturating_sub(piece.len());
        }
        false
    }

    fn is_waiting_for_long_job(&self) -> bool {
        let is_ahead_of_watches = self.meanwhile.as_ref().is_some_and(|kept| kept.lacks_some_of(&self.machine));
        self.large_entries.is_waiting() || is_ahead_of_watches
    }

    /// Puts back the records of a piece that a later turn applies.
    #[cold]
    fn keep_for_later(&mut self, records: Bytes) {
        if !records.is_empty() && Index(self.machine.applied()).next() < self.tail.first() {
            self.applier.pages.push_front(records);
        }
    }

    /// The records to apply next: those in one slice that fit the limits, but at least one. None if they must be read
    /// from a file first.
    fn next_piece(&mut self, bytes_max: usize, records_max: usize) -> Option<Bytes> {
        let next = Index(self.machine.applied()).next();
        if next >= self.tail.first() {
            let last = self.applier.to.min(next + (records_max as u64 - 1));
            return Some(self.tail.piece(next, self.tail.page_end(next, last, bytes_max)));
        }
        let page = self.applier.pages.front_mut()?;
        let piece = page.split_to(page_length(page, self.applier.to, bytes_max, records_max));
        if !page.has_remaining() {
            self.applier.pages.pop_front();
        }
        Some(piece)
    }

    /// Applies an entry, or asks the caller to, if it is large. Then it comes here again when the caller has done so.
    fn apply_record(&mut self, header: &RecordHeader, record: &[u8]) -> Result<(), EntryError> {
        let revision = header.id.index.0;
        let payload = &record[RECORD_HEADER_BYTES..];
        match header.kind {
            Kind::Noop => {
                self.machine.skip(revision, 0);
                if self.leading == Some(header.id.term) {
                    self.log_clock.begin(self.machine.log_time_ms());
                }
            }
            Kind::Tick => {
                let elapsed_ms = decode_stamp(payload)?;
                if !self.machine.tick_ends_more_keys_than(elapsed_ms, self.limits.apply_keys_max) {
                    self.machine.skip(revision, elapsed_ms);
                } else if self.apply_large(header, payload).is_pending() {
                    return Ok(());
                }
            }
            Kind::Config => {
                let (config, settings) = decode_config(payload)?;
                if !self.core.rules().breaks(Rule::VersionAtEntry) || self.is_leader() {
                    configure(&mut self.machine, &config, &settings);
                }
                self.machine.skip(revision, 0);
                (self.applier.applied.config, self.applier.applied.config_index) = (config.into(), header.id.index);
                self.applier.settings = settings;
            }
            Kind::Command => return self.apply_command(header, payload),
            Kind::Unknown(byte) => return Err(EntryError::UnknownKind(byte)),
        }
        self.applier.applied.advance(header);
        Ok(())
    }

    /// `apply_record` for the write of a client.
    #[inline]
    fn apply_command(&mut self, header: &RecordHeader, payload: &[u8]) -> Result<(), EntryError> {
        let (revision, term) = (header.id.index.0, header.id.term.0);
        let applied = match plain_put(payload) {
            Some((key, value)) => self.machine.put(revision, term, key, value),
            None => {
                if let Some(call) = plain_call(payload).filter(|_| self.machine.needed_users().is_none()) {
                    self.apply_plain_call(header, call);
                    return Ok(());
                }
                let mut write = decode_command(payload)?;
                if self.core.rules().breaks(Rule::DedupeReplicated) && !self.is_leader() {
                    write = write.without_session();
                }
                let (call, decision) = (write.take_call(), write.decision().cloned());
                let applied = if self.is_large(&write) {
                    let Poll::Ready(applied) = self.apply_large(header, payload) else { return Ok(()) };
                    applied.expect("a request has a result")
                } else {
                    write.apply(&mut self.machine, revision, term, payload)
                };
                if let AppliedWrite::Written(written) = &applied {
                    self.applier.answered_bytes += answer_bytes(written);
                }
                if let Some(decision) = decision {
                    self.apply_decision(decision);
                }
                if let Some(call) = call {
                    return self.apply_call(header, call, applied);
                }
                applied
            }
        };
        if self.core.rules().breaks(Rule::ExpiryAlone) {
            self.machine.end_overdue_leases();
        }
        if let Some(write) = self.writes.take(header.id) {
            let mut answer = answer_write(applied, self.machine.log_time_ms());
            if !self.traces.is_empty() {
                answer = self.traces.with_timings(header.id, answer, self.core.config());
            }
            self.answer(write.client, write.request, answer);
        }
        self.applier.applied.advance(header);
        Ok(())
    }

    fn is_large(&self, write: &LoggedWrite<'_>) -> bool {
        let LoggedWrite::Request(write) = write else { return false };
        self.machine.map().concerns_more_keys_than(&write.request, self.limits.apply_keys_max)
    }

    /// `apply_record` for a call that has neither session nor time stamp.
    fn apply_plain_call(&mut self, header: &RecordHeader, call: &[u8]) {
        self.machine.call(header.id.index.0);
        self.calls.add_call(header, call);
        if let Some(write) = self.take_waiting_call(header.id) {
            self.calls.answer_call(write.client, write.request, header.id, &mut self.answers);
        }
        self.applier.applied.advance(header);
    }

    /// The rest of `apply_record` for a call: its client waits for the program.
    #[cold]
    fn apply_call(&mut self, header: &RecordHeader, call: Vec<u8>, applied: AppliedWrite) -> Result<(), EntryError> {
        // A repeated call took effect with an earlier entry, and went to the program then.
        if matches!(&applied, AppliedWrite::Written(written) if written.revision == header.id.index.0) {
            self.calls.add_call(header, &call);
        } else {
            self.calls.note_repeated(header.id.index);
        }
        match (self.take_waiting_call(header.id), applied) {
            (Some(write), AppliedWrite::Written(written)) => {
                self.calls.answer_written(write.client, write.request, written, &mut self.answers);
            }
            (Some(write), applied) => {
                let answer = answer_write(applied, self.machine.log_time_ms());
                self.answer(write.client, write.request, answer);
            }
            (None, _) => {}
        }
        self.applier.applied.advance(header);
        Ok(())
    }

    /// Takes the client that waits for this call. Answers of the program come without the times of a trace.
    fn take_waiting_call(&mut self, call: LogId) -> Option<WaitingWrite> {
        self.traces.end(call);
        self.writes.take(call)
    }

    /// Asks for the next page of old records unless enough are ready or under way. Once applying has reached the tail
    /// it needs no more pages: the tail keeps everything that is not applied.
    fn read_ahead(&mut self) {
        if self.machine.applied() >= self.tail.first().prev().0 {
            return;
        }
        let last = self.applier.to.min(self.tail.first().prev());
        let is_enough = self.applier.fetch.is_some() || self.applier.pages.len() >= PAGES_MAX;
        if self.applier.read_to >= last || is_enough || self.has_failed() {
            return;
        }
        let id = self.fetch_ids.take();
        self.applier.fetch = Some(id);
        let (first, max_bytes) = (self.applier.read_to.next(), self.limits.apply_fetch_bytes_max);
        self.fetches.push(Fetch { id, first, last, max_bytes });
    }
}

fn answer_write(applied: AppliedWrite, log_time_ms: u64) -> Answer {
    match applied {
        AppliedWrite::Written(Written { revision, term, outcome }) => {
            Answer::Written { revision: Index(revision), term: Term(term), outcome }
        }
        AppliedWrite::Discarded => Answer::Refused(Refused::Discarded),
        AppliedWrite::SessionExpired => Answer::Refused(Refused::SessionExpired { log_time_ms }),
    }
}

/// Length of the first records of `page`, up to the entry `to`, that fit the limits; at least one record.
fn page_length(page: &Bytes, to: Index, bytes_max: usize, records_max: usize) -> usize {
    let mut length = 0;
    for _ in 0..records_max {
        if length == page.len() {
            break;
        }
        let header = RecordHeader::peek(&page[length..], to).expect("pages were checked when they arrived");
        let end = length + header.total_bytes();
        if header.id.index > to || (end > bytes_max && length > 0) {
            break;
        }
        length = end;
    }
    length
}
