//! Adds the bytes of entries to a write of the core. It encodes the leader's new entries, or takes the records that a
//! follower has received, adds them to the tail, and returns one numbered batch for the journal (contract 4).

use bytes::{BufMut, Bytes, BytesMut};
use raftctl_kv::codec::entry::{append_stamp, encode_config, stamp_bytes};
use raftctl_kv::codec::{Kind, RECORD_HEADER_BYTES, WriteBatch, append_record};
use raftctl_raft::{Core, Created, Effects, Fault, Index, LogId};

use super::Log;
use super::received::Cut;
use super::recent_entries::NoContinuation;
use crate::members::Members;
use crate::out::Out;

/// Smallest size of the buffer in which records are encoded. Several turns share one buffer.
const ENCODER_BYTES: usize = 64 << 10;

/// Entries to which the core has given log ids in this turn, and which must be encoded at its end.
#[derive(Debug)]
pub(super) struct Proposals {
    /// Log id of the first write; the others follow. Zero when there are none.
    first: LogId,
    /// The kind of the first entry, which may be a tick. All others are commands.
    first_kind: Kind,
    /// The time stamp of the first entry.
    elapsed_ms: u64,
    payloads: Vec<Bytes>,
}

impl Default for Proposals {
    fn default() -> Proposals {
        Proposals { first: LogId::ZERO, first_kind: Kind::Command, elapsed_ms: 0, payloads: Vec::new() }
    }
}

impl Proposals {
    fn is_empty(&self) -> bool {
        self.payloads.is_empty()
    }
}

impl Log {
    /// Notes that the core has accepted the proposals of this turn, from `first` on. That entry has the time stamp
    /// `elapsed_ms`, and may be a tick. Returns the id of the first command.
    pub(crate) fn begin_proposals(&mut self, first: LogId, elapsed_ms: u64, is_tick: bool) -> LogId {
        self.clock.note_stamp(elapsed_ms);
        (self.proposals.first, self.proposals.elapsed_ms) = (first, elapsed_ms);
        if !is_tick {
            return first;
        }
        assert!(self.proposals.is_empty(), "a tick is the first entry of its turn");
        self.clock.note_tick(first.index);
        self.proposals.first_kind = Kind::Tick;
        self.proposals.payloads.push(Bytes::new());
        LogId { index: first.index.next(), ..first }
    }

    /// Adds the next command that the core has accepted.
    #[inline]
    pub(crate) fn add_proposal(&mut self, command: Bytes) {
        self.proposals.payloads.push(command);
    }

    /// The batch with all entries appended since the last turn; none if there is nothing to write.
    pub(crate) fn take_write(
        &mut self,
        effects: &mut Effects,
        wall_ms: u64,
        core: &Core,
        members: &Members,
        out: &mut Out,
    ) -> Option<WriteBatch> {
        let Some(write) = effects.write.take() else {
            assert!(self.proposals.is_empty(), "what was proposed is written in the same turn");
            self.received.clear();
            return None;
        };
        if let Some(from) = write.truncate_from {
            self.tail.truncate(from);
        }
        let mut records = Vec::new();
        if let Some((first, last)) = write.append {
            assert_eq!(self.tail.last().next(), first, "appended entries continue the log");
            if let Err(problem) = self.append(first, last, &effects.created, wall_ms, core, members) {
                let what = format!(
                    "log matching (I3): the leader's record for an entry does not continue this node's log, so one of \
                     the two logs was changed after it was written: {problem}"
                );
                out.conflicts_with_leader = true;
                out.fail(Fault::Invariant { what });
                return None;
            }
            records = self.tail.slices(first, last);
        }
        effects.created.clear();
        assert!(self.proposals.is_empty(), "what was proposed is written in the same turn");
        self.received.clear();
        Some(WriteBatch {
            seq: write.seq,
            hard_state: write.hard_state,
            reset_to: write.reset_to,
            truncate_from: write.truncate_from,
            records,
            range: write.append,
            commit_hint: write.commit_hint,
            compact_to: write.compact_to,
        })
    }

    /// Adds the records of `first..=last` to the tail. This node makes them as leader, or has received them as
    /// follower.
    fn append(
        &mut self,
        first: Index,
        last: Index,
        created: &[Created],
        wall_ms: u64,
        core: &Core,
        members: &Members,
    ) -> Result<(), NoContinuation> {
        let mut next = first;
        while next <= last {
            let term = core.term_at(next).expect("appended entries are in the log");
            let id = LogId { term, index: next };
            if let Some(entry) = created.iter().find(|entry| created_id(entry) == id) {
                self.append_created(entry, wall_ms, members)?;
            } else if self.proposals.first == id {
                self.append_proposals(wall_ms)?;
            } else {
                let cut = self.received.cut(next, last, |index| core.term_at(index));
                self.append_received(cut.expect("the bytes of every appended entry have arrived"))?;
            }
            next = self.tail.last().next();
        }
        Ok(())
    }

    fn append_created(&mut self, entry: &Created, wall_ms: u64, members: &Members) -> Result<(), NoContinuation> {
        let (id, link) = (created_id(entry), self.tail.last_check());
        match entry {
            Created::Noop { .. } => {
                reserve(&mut self.encoder, RECORD_HEADER_BYTES);
                append_record(&mut self.encoder, link, Kind::Noop, id, wall_ms, |_| ());
            }
            Created::Config { config, length_bytes, .. } => {
                reserve(&mut self.encoder, *length_bytes as usize);
                let settings = members.settings_with(config);
                append_record(&mut self.encoder, link, Kind::Config, id, wall_ms, |out| {
                    encode_config(config, settings, out);
                });
                assert_eq!(self.encoder.len(), *length_bytes as usize, "the core counts the bytes that are written");
            }
        }
        self.tail.push(self.encoder.split().freeze())
    }

    /// Encodes all writes of the turn into one slice, which the journal, the tail and the peers share.
    fn append_proposals(&mut self, wall_ms: u64) -> Result<(), NoContinuation> {
        let Proposals { first, first_kind, elapsed_ms, payloads } = &mut self.proposals;
        let need: usize = payloads.iter().map(|payload| RECORD_HEADER_BYTES + payload.len()).sum();
        reserve(&mut self.encoder, need + stamp_bytes(*elapsed_ms));
        let mut link = self.tail.last_check();
        for (offset, payload) in (0..).zip(payloads.drain(..)) {
            let id = LogId { term: first.term, index: first.index + offset };
            let kind = core::mem::replace(first_kind, Kind::Command);
            link = append_record(&mut self.encoder, link, kind, id, wall_ms, |out| {
                out.put_slice(&payload);
                append_stamp(core::mem::take(elapsed_ms), out);
            });
        }
        *first = LogId::ZERO;
        self.tail.push(self.encoder.split().freeze())
    }

    /// Keeps received records as they are, unless that would keep much more memory alive than they need.
    fn append_received(&mut self, cut: Cut) -> Result<(), NoContinuation> {
        let is_small = cut.length_bytes <= self.limits.tail_copy_bytes_max;
        let is_minor_part = cut.length_bytes < cut.arrived_bytes / 2;
        if !is_small && !is_minor_part {
            return cut.records.into_iter().try_for_each(|slice| self.tail.push(slice));
        }
        reserve(&mut self.encoder, cut.length_bytes);
        for slice in &cut.records {
            self.encoder.put_slice(slice);
        }
        self.tail.push(self.encoder.split().freeze())
    }
}

fn created_id(entry: &Created) -> LogId {
    match entry {
        Created::Noop { index, term } | Created::Config { index, term, .. } => LogId { term: *term, index: *index },
    }
}

/// Makes room for `need` bytes in one piece.
fn reserve(encoder: &mut BytesMut, need: usize) {
    if encoder.capacity() < need {
        *encoder = BytesMut::with_capacity(need.max(ENCODER_BYTES));
    }
}
