//! Calls that are applied, but that this node's copy of the program has not received yet, because too many earlier
//! calls are open: the copy has not answered them.
//!
//! These calls stay in the log, which the node does not compact before the copy has run them. When the copy has
//! answered half of its open calls, the replica reads the next ones from the log. So the map never waits for the
//! program, and open calls need a bounded amount of memory.

use std::collections::BTreeSet;

use bytes::Bytes;
use raftctl_kv::codec::entry::{decode_command, plain_call};
use raftctl_kv::codec::{EntryError, Kind, RECORD_HEADER_BYTES, RecordHeader};
use raftctl_kv::state_machine::ProgramDecision;
use raftctl_raft::{Core, Fault, Index};

use super::{Program, Verdict};
use crate::exchange::FetchId;
use crate::log::{RecentEntries, continues};
use crate::out::Out;

/// The part of the log with calls that the program gets later.
#[derive(Debug)]
pub(super) struct CallsInLog {
    /// The first entry that has not been read again yet, and the checksum of the entry before it.
    next: Index,
    link: u32,
    /// The last call.
    pub(super) last: Index,
    /// Repeated calls among them. They took effect with an earlier entry.
    repeated: BTreeSet<Index>,
    /// Skipped calls among them (R138).
    skipped: BTreeSet<Index>,
    /// The version of calls in force at `next` (R140).
    version: u32,
    fetch: Option<FetchId>,
}

impl Program {
    /// Leaves a call in the log until the copy has fewer open calls.
    pub(super) fn leave_in_log(&mut self, header: &RecordHeader) {
        let (index, version) = (header.id.index, self.progress.version);
        let in_log = self.in_log.get_or_insert_with(|| CallsInLog {
            next: index,
            link: header.link,
            last: index,
            repeated: BTreeSet::new(),
            skipped: BTreeSet::new(),
            version,
            fetch: None,
        });
        in_log.last = index;
    }

    /// Notes that a call has no effect, because an earlier entry holds the same one.
    pub(crate) fn note_repeated(&mut self, call: Index) {
        if let Some(in_log) = &mut self.in_log {
            in_log.repeated.insert(call);
        }
    }

    /// Notes that no copy runs this call, if it is still in the log.
    pub(super) fn skip_in_log(&mut self, call: Index) {
        if self.is_in_log(call)
            && let Some(in_log) = &mut self.in_log
        {
            in_log.skipped.insert(call);
        }
    }

    /// Whether the copy will get this call later.
    pub(super) fn is_in_log(&self, call: Index) -> bool {
        let holds = |in_log: &CallsInLog| {
            (in_log.next..=in_log.last).contains(&call)
                && !in_log.skipped.contains(&call)
                && call > self.progress.answered_to
        };
        self.in_log.as_ref().is_some_and(holds)
    }

    /// The first entry whose call the copy may not have received yet; none if it has received all calls.
    pub(super) fn first_in_log(&self) -> Option<Index> {
        self.in_log.as_ref().map(|in_log| in_log.next.max(self.progress.answered_to.next()))
    }

    pub(crate) fn is_waiting_for(&self, id: FetchId) -> bool {
        self.in_log.as_ref().is_some_and(|in_log| in_log.fetch == Some(id))
    }

    /// Takes the next record of the log, and gives its call to the program.
    fn take_record(&mut self, header: &RecordHeader, payload: &[u8]) -> Result<(), EntryError> {
        let Some(in_log) = &mut self.in_log else { return Ok(()) };
        (in_log.next, in_log.link) = (header.id.index.next(), header.check);
        if header.kind != Kind::Command || in_log.repeated.remove(&header.id.index) {
            return Ok(());
        }
        let is_skipped = in_log.skipped.remove(&header.id.index);
        if let Some(call) = plain_call(payload) {
            let version = in_log.version;
            self.give(header, call, version, is_skipped);
            return Ok(());
        }
        let mut write = decode_command(payload)?;
        if let Some(ProgramDecision::Version { version }) = write.decision() {
            in_log.version = in_log.version.max(*version);
        }
        let version = in_log.version;
        if let Some(call) = write.take_call() {
            self.give(header, &call, version, is_skipped);
        }
        Ok(())
    }
}

impl Program {
    /// See `Replica::program_calls_given_up_to`.
    pub(crate) fn given_up_to(&self, applied: Index) -> Index {
        self.first_in_log().map_or(applied, Index::prev).max(self.progress.answered_to)
    }

    /// Gives the program calls that were left in the log, if it has few open ones. Returns whether the next turn can
    /// give it more at once.
    pub(crate) fn give_calls_in_log(
        &mut self,
        core: &Core,
        tail: &RecentEntries,
        out: &mut Out,
    ) -> Result<bool, Verdict> {
        let Some(in_log) = self.in_log.as_ref().filter(|_| self.has_room()) else { return Ok(false) };
        let (next, last) = (in_log.next, in_log.last);
        if in_log.fetch.is_some() || out.has_failed() {
            return Ok(false);
        }
        if next < core.first() {
            // After a snapshot from the leader, the node has compacted its log. Its map had applied all entries, but
            // this copy had not received all calls.
            return Err(Verdict::new(format!("the log no longer holds call {next}")));
        }
        if next < tail.first() {
            let id = out.fetch(next, last.min(tail.first().prev()), self.limits.apply_fetch_bytes_max);
            self.in_log.as_mut().expect("it was just looked at").fetch = Some(id);
            return Ok(false);
        }
        let records = tail.piece(next, tail.page_end(next, last, self.limits.apply_bytes_max));
        self.take_calls_in_log(&records, out);
        Ok(self.in_log.is_some() && self.has_room())
    }

    /// Takes records that were read from the log files. If they could not be read, the next turn asks for them again.
    pub(crate) fn take_page(&mut self, result: Result<Bytes, String>, out: &mut Out) {
        if let Some(in_log) = &mut self.in_log {
            in_log.fetch = None;
        }
        if let Ok(page) = result {
            self.take_calls_in_log(&page, out);
        }
    }

    fn take_calls_in_log(&mut self, mut records: &[u8], out: &mut Out) {
        while let Some(in_log) = self.in_log.as_ref().filter(|_| !records.is_empty()) {
            let header = match continues(records, in_log.next, in_log.link) {
                Ok(header) => header,
                Err(problem) => {
                    let what = format!("the log does not hold the calls that it held before: {problem}");
                    return out.fail(Fault::Disk { what });
                }
            };
            let (record, remainder) = records.split_at(header.total_bytes());
            if let Err(problem) = self.take_record(&header, &record[RECORD_HEADER_BYTES..]) {
                let what = format!("the call in entry {} cannot be read again: {problem}", header.id);
                return out.fail(Fault::Invariant { what });
            }
            records = remainder;
            self.in_log.take_if(|in_log| in_log.next > in_log.last);
        }
    }
}
