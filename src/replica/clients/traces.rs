//! Traces writes: notes when they reach each stage, for clients that ask for these times (`WriteTimings`).
//!
//! Only few writes are traced at a time, so the others cost nothing. The leader looks at the stages once in each turn,
//! so a time says when the leader noticed a stage, not when the write reached it.

use raftctl_kv::api::{Answer, ClientId, WriteTimings};
use raftctl_raft::{Config, Core, LogId, NodeId, Time};

/// Maximum number of writes that are traced at a time. The leader answers others without times.
const TRACES_MAX: usize = 64;

#[derive(Debug)]
struct Trace {
    client: ClientId,
    request: u64,
    /// None until the core has given the write its place in the log.
    id: Option<LogId>,
    received: Time,
    durable: Option<Time>,
    acknowledged: Vec<(NodeId, Option<Time>)>,
    committed: Option<Time>,
}

/// The writes that a leader traces.
#[derive(Debug, Default)]
pub(super) struct Traces {
    open: Vec<Trace>,
    /// Time of the last look at the stages.
    now: Time,
}

impl Traces {
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Forgets the writes of a client that is gone.
    pub(super) fn forget(&mut self, client: ClientId) {
        self.open.retain(|trace| trace.client != client);
    }

    pub(super) fn clear(&mut self) {
        self.open.clear();
    }

    pub(super) fn begin(&mut self, now: Time, client: ClientId, request: u64) {
        if self.open.len() < TRACES_MAX {
            let (id, durable, acknowledged, committed) = (None, None, Vec::new(), None);
            self.open.push(Trace { client, request, id, received: now, durable, acknowledged, committed });
        }
    }

    /// Forgets the write in this entry.
    pub(super) fn end(&mut self, id: LogId) {
        self.open.retain(|trace| trace.id != Some(id));
    }

    /// Notes the place of a write in the log.
    pub(super) fn place(&mut self, client: ClientId, request: u64, id: LogId) {
        let is_it = |trace: &&mut Trace| (trace.client, trace.request, trace.id) == (client, request, None);
        if let Some(trace) = self.open.iter_mut().find(is_it) {
            trace.id = Some(id);
        }
    }
}

/// The stages of writes.
impl Traces {
    /// Notes which stages writes have reached since the last turn. A write without a place in the log was refused or
    /// answered meanwhile.
    pub(super) fn note_stages(&mut self, now: Time, core: &Core) {
        if self.is_empty() {
            return;
        }
        self.now = now;
        self.open.retain(|trace| trace.id.is_some());
        for trace in &mut self.open {
            let index = trace.id.expect("the others were just removed").index;
            let note = |stage: &mut Option<Time>, is_reached: bool| {
                if is_reached {
                    stage.get_or_insert(now);
                }
            };
            note(&mut trace.durable, core.durable() >= index);
            note(&mut trace.committed, core.commit() >= index);
            for peer in core.peers() {
                if !trace.acknowledged.iter().any(|(id, _)| *id == peer.id) {
                    trace.acknowledged.push((peer.id, None));
                }
                if let Some((_, stage)) = trace.acknowledged.iter_mut().find(|(id, _)| *id == peer.id) {
                    note(stage, peer.matched >= index);
                }
            }
        }
    }

    /// The answer to an applied write, with its times if it was traced.
    pub(super) fn with_timings(&mut self, id: LogId, answer: Answer, config: &Config) -> Answer {
        let Some(at) = self.open.iter().position(|trace| trace.id == Some(id)) else { return answer };
        let trace = self.open.swap_remove(at);
        let Answer::Written { revision, term, outcome } = answer else { return answer };
        let after = |time: Time| time.since(trace.received);
        let acknowledged = trace.acknowledged.iter().map(|(id, time)| (config.name_of(*id), time.map(after))).collect();
        let receipt = WriteTimings {
            durable: trace.durable.map(after),
            acknowledged,
            committed: trace.committed.map(after),
            applied: after(self.now),
        };
        Answer::Traced { revision, term, outcome, receipt: Box::new(receipt) }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use bytes::BytesMut;
    use raftctl_kv::api::RequestBody;
    use raftctl_kv::codec::entry::encode_store_request;
    use raftctl_kv::state_machine::{Command, Operation, StoreRequest};

    use super::*;
    use crate::Input;
    use crate::testing::{CLIENT, World, encoded};

    fn traced(world: &mut World, leader: u64) -> u64 {
        let operation = Operation::Put { value: b"v".to_vec() };
        world.ask(leader, RequestBody::Traced(encoded(&Command { key: b"k".to_vec(), operation })))
    }

    #[test]
    fn write_timings_have_each_stage_and_the_members_that_have_acknowledged() {
        let (mut world, leader) = World::led();
        let request = traced(&mut world, leader);
        world.settle();
        let Some(Answer::Traced { receipt, .. }) = world.answer(leader, request) else {
            panic!("timings were expected")
        };
        let WriteTimings { durable, acknowledged, committed, applied } = *receipt;
        assert_eq!((durable, committed, applied), (Some(Duration::ZERO), Some(Duration::ZERO), Duration::ZERO));
        assert_eq!(acknowledged.len(), 2);
        assert!(acknowledged.iter().any(|(_, time)| time.is_some()), "a majority has it: {acknowledged:?}");
    }

    #[test]
    fn clients_that_leave_before_their_answer_do_not_use_up_the_traces() {
        let (mut world, leader) = World::led();
        for _ in 0..=TRACES_MAX {
            traced(&mut world, leader);
            world.turn(leader);
            world.step(leader, Input::ClientGone(CLIENT));
            world.settle();
        }
        assert!(world.replica(leader).clients().traces.is_empty());
        let request = traced(&mut world, leader);
        world.settle();
        assert!(matches!(world.answer(leader, request), Some(Answer::Traced { .. })));
    }

    #[test]
    fn calls_of_the_program_do_not_use_up_the_traces() {
        let (mut world, leader) = World::led();
        world.replica(leader).run_program();
        for _ in 0..=TRACES_MAX {
            let mut call = BytesMut::new();
            encode_store_request(&StoreRequest::Call { call: b"1".to_vec() }, &mut call);
            world.ask(leader, RequestBody::Traced(call.freeze()));
            world.settle();
        }
        let request = traced(&mut world, leader);
        world.settle();
        assert!(matches!(world.answer(leader, request), Some(Answer::Traced { .. })));
    }
}
