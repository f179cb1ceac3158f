//! Collects the work that the parts of a replica ask for during a turn. `take_outputs` moves it into `Outputs`.

use core::any::Any;
use core::mem;

use raftctl_raft::event::Event;
use raftctl_raft::{Fault, Index};

use crate::answers::Answers;
use crate::exchange::{Fetch, FetchId, LongJob, Outputs, Sends, move_all};

/// The outputs of the present turn that several parts add to.
#[derive(Debug, Default)]
pub(crate) struct Out {
    pub(crate) answers: Answers,
    pub(crate) sends: Sends,
    pub(crate) events: Vec<Event>,
    pub(crate) long_jobs: Vec<LongJob>,
    fetches: Vec<Fetch>,
    /// Number of the ids that were given to reads of files.
    fetch_count: u64,
    garbage: Vec<Box<dyn Any + Send>>,
    fault: Option<Fault>,
    /// Whether the fault is a record of the leader that does not continue this node's log (I3).
    pub(crate) conflicts_with_leader: bool,
    /// The entry that could not be applied, if that is the fault.
    pub(crate) fatal_entry: Option<Index>,
}

impl Out {
    /// Asks for a read of log files.
    pub(crate) fn fetch(&mut self, first: Index, last: Index, max_bytes: usize) -> FetchId {
        let id = self.new_fetch_id();
        self.fetches.push(Fetch { id, first, last, max_bytes });
        id
    }

    pub(crate) fn new_fetch_id(&mut self) -> FetchId {
        self.fetch_count += 1;
        FetchId(self.fetch_count)
    }

    /// Lets the caller free a value that is no longer needed, because that takes long.
    pub(crate) fn free_later(&mut self, value: Box<dyn Any + Send>) {
        self.garbage.push(value);
    }

    /// Notes the fault that stops this replica. The current turn returns only this fault and answers to clients.
    pub(crate) fn fail(&mut self, fault: Fault) {
        self.fault.get_or_insert(fault);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.fault.is_some()
    }

    pub(crate) fn take_fault(&mut self) -> Option<Fault> {
        self.fault.take()
    }

    /// Moves everything but answers and events into `outputs`, which is empty.
    pub(crate) fn move_work_to(&mut self, outputs: &mut Outputs) {
        self.sends.move_to(&mut outputs.send);
        move_all(&mut self.fetches, &mut outputs.fetch);
        move_all(&mut self.long_jobs, &mut outputs.long_jobs);
        if !self.garbage.is_empty() {
            outputs.garbage = mem::take(&mut self.garbage);
        }
    }
}
