//! Applies entries that concern very many keys to a copy of the state, on another thread.
//!
//! One entry may delete millions of keys, which takes longer than an election timeout. Meanwhile the replica keeps the
//! state from before that entry. It sends heartbeats, stores and commits later entries, and answers stale reads, but
//! applies nothing. Then the copy becomes its state. Freeing the old state takes as long, so the caller does that, too.

use core::mem;
use core::task::Poll;

use bytes::Bytes;
use raftctl_kv::codec::entry::{decode_command, decode_stamp};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_kv::state_machine::{Applied, History, StateMachine};
use raftctl_raft::LogId;

use super::State;
use crate::exchange::{Input, LongJob};
use crate::out::Out;

/// A tick or a request, and a copy of the state to which it is applied.
#[derive(Clone, Debug)]
pub struct LargeEntry {
    id: LogId,
    is_tick: bool,
    payload: Bytes,
    machine: StateMachine,
    /// The result of a request, once it is applied.
    result: Option<Applied>,
}

impl LargeEntry {
    /// Applies the entry, and returns the input that tells the replica.
    pub(crate) fn carry_out(mut self: Box<Self>) -> Input {
        const DECODED: &str = "the replica has decoded the entry before";
        let LogId { index, term } = self.id;
        crate::applying::begin(index);
        if self.is_tick {
            self.machine.skip(index.0, decode_stamp(&self.payload).expect(DECODED));
        } else {
            let write = decode_command(&self.payload).expect(DECODED);
            self.result = Some(write.apply(&mut self.machine, index.0, term.0, &self.payload));
        }
        crate::applying::end();
        Input::LargeEntryApplied(self)
    }
}

/// The large entry that is applied next, and what earlier ones have left.
#[derive(Debug, Default)]
pub(super) struct LargeEntries {
    /// The entry that the caller applies now.
    awaited: Option<LogId>,
    applied: Option<Box<LargeEntry>>,
    /// The revision of the newest large entry, and a copy of the history that ends with it. As long as this copy
    /// exists, the state forgets these changes without freeing them.
    changes: Option<(u64, History)>,
}

impl LargeEntries {
    /// Gives up the entry, because a snapshot covers it.
    pub(super) fn give_up(&mut self, out: &mut Out) {
        self.awaited = None;
        if let Some(entry) = self.applied.take() {
            out.free_later(entry);
        }
    }
}

impl State {
    pub(crate) fn awaits_large_entry(&self) -> bool {
        self.large_entries.awaited.is_some()
    }

    /// Takes the result of the caller, unless a snapshot has replaced the state meanwhile.
    pub(crate) fn take_large_entry(&mut self, entry: Box<LargeEntry>, out: &mut Out) {
        match self.large_entries.awaited.take_if(|awaited| *awaited == entry.id) {
            Some(_) => self.large_entries.applied = Some(entry),
            None => out.free_later(entry),
        }
    }

    /// Lets the caller free the changes of a large entry once the history has dropped them.
    pub(crate) fn free_dropped_changes(&mut self, out: &mut Out) {
        let history = self.machine.map().history();
        if let Some(dropped) = self.large_entries.changes.take_if(|(revision, _)| *revision <= history.dropped_to()) {
            out.free_later(Box::new(dropped));
        }
    }

    /// The first call for an entry asks the caller to apply it. The second one, after the caller has done so, makes the
    /// copy the state, and returns the result, which a tick does not have.
    #[cold]
    pub(super) fn apply_large(
        &mut self,
        header: &RecordHeader,
        payload: &[u8],
        out: &mut Out,
    ) -> Poll<Option<Applied>> {
        let (id, large) = (header.id, &mut self.large_entries);
        let Some(mut entry) = large.applied.take() else {
            let (is_tick, payload) = (header.kind == Kind::Tick, Bytes::copy_from_slice(payload));
            let entry = LargeEntry { id, is_tick, payload, machine: self.machine.clone(), result: None };
            large.awaited = Some(id);
            out.long_jobs.push(LongJob::Apply(Box::new(entry)));
            return Poll::Pending;
        };
        assert_eq!(entry.id, id, "nothing is applied while a large entry is awaited");
        // No entry changes the state of the program, but the program may have taken it meanwhile.
        entry.machine.set_program(self.machine.set_program(None));
        mem::swap(&mut self.machine, &mut entry.machine);
        let history = self.machine.map().history();
        if history.newest_revision() == Some(id.index.0) {
            let earlier = large.changes.replace((id.index.0, history.clone()));
            out.free_later(Box::new(earlier));
        }
        let result = entry.result.take();
        out.free_later(entry);
        Poll::Ready(result)
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    #[test]
    fn a_panic_can_name_its_entry() {
        let applied = catch_unwind(|| {
            let payload = Bytes::from_static(&[0xff]);
            let machine = StateMachine::new(100, Default::default());
            Box::new(LargeEntry { id: LogId::new(7, 1), is_tick: false, payload, machine, result: None }).carry_out();
        });
        assert!(applied.is_err());
        assert_eq!(crate::applying::entry(), Some(raftctl_raft::Index(7)));
    }
}
