//! Memory and open files that run out on some machines for some time.
//!
//! The simulated size of a state is that of its keys and values. A process that takes more memory than its machine
//! allows is killed. Nodes see it coming, as real ones do: a leader with too little memory does not let the state grow.

use core::mem::discriminant;
use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::codec::contacts::Contact;
use raftctl_memory::{Gauge, Load, MemoryLeft, MemoryLimit, MemoryUse, StateRoom};
use raftctl_raft::{Index, NodeId, Term};
use raftctl_replica::Input;

use super::checkers::Checked;
use super::faults::Recovery;
use super::plan::Fault;
use super::script::Violation;
use super::world::{SimEvent, SimulatedCluster};

/// The limit of a machine that is short of memory, in values of the largest size. Other programs take what the state and
/// the room of the fault leave.
const LIMIT_VALUES: u64 = 32;

/// What a process sees of its memory.
#[derive(Debug, Default)]
pub struct MemorySeen {
    gauge: Gauge,
    /// The last report to its replica.
    left: MemoryLeft,
    /// The other nodes that have little left.
    others: Vec<NodeId>,
    refusing: Option<Refusing>,
}

/// A leader with too little memory.
#[derive(Debug)]
struct Refusing {
    term: Term,
    /// Last index of its log when it learned that memory is short.
    upto: Index,
    /// Size of the state at the last check, once all entries up to there were applied.
    held: Option<u64>,
    /// Bytes of the history that the next change frees, at the last check.
    excess_bytes: u64,
}

impl MemorySeen {
    fn is_short(&self) -> bool {
        matches!(self.left, MemoryLeft::Little { .. } | MemoryLeft::Out { .. })
    }
}

impl SimulatedCluster {
    /// No file can be opened or made; those that are open can be used.
    pub(super) fn strike_open_files(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        (machine.lacks_files, machine.disk_may_fail) = (true, true);
        machine.disk.set_out_of_files(true);
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ {id} can open no more files"));
        self.note_fault("disk", Some(at), "could open no more files");
        let span = self.fault_rng.span(Duration::from_millis(200), Duration::from_secs(4));
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::OpenFiles { at }));
    }

    /// One machine or all machines have hardly more memory than they use.
    pub(super) fn strike_memory(&mut self, at: usize) {
        let places = if self.fault_rng.coin() { 0..self.machines.len() } else { at..at + 1 };
        let span = self.fault_rng.span(Duration::from_millis(500), Duration::from_secs(8));
        for at in places {
            let room = self.fault_rng.below(12 * self.plan.workload.value_bytes_max);
            let machine = &mut self.machines[at];
            let Some(process) = &machine.process else { continue };
            machine.memory_max = Some(process.replica.map().bytes() + room);
            let id = machine.id;
            self.trace.line(self.now, || format!("✗ {id} has memory for {room} more bytes"));
            self.note_fault("memory", Some(at), "has little memory left");
            self.queue.push(self.now + span, SimEvent::Recover(Recovery::Memory { at }));
        }
    }

    /// Before a turn of a node: reports to it how much memory is left, and which other nodes have little. Kills it if
    /// it takes too much.
    pub(super) fn note_memory(&mut self, at: usize) -> Checked {
        if !self.plan.has(Fault::Memory) {
            return Ok(());
        }
        let is_short = |id: NodeId| {
            let mut same = self.machines.iter().filter(|machine| machine.id == id);
            same.any(|machine| machine.process.as_ref().is_some_and(|process| process.memory.is_short()))
        };
        let others: Vec<NodeId> = self.machines.iter().map(|machine| machine.id).filter(|id| is_short(*id)).collect();
        let limit_bytes = LIMIT_VALUES * self.plan.workload.value_bytes_max;
        let machine = &mut self.machines[at];
        let (local, wall_ms) = (machine.clock.local(self.now), machine.clock.wall_ms(self.now));
        let Some(process) = &mut machine.process else { return Ok(()) };
        let held = process.replica.map().bytes();
        let Some(free) = machine.memory_max.unwrap_or(u64::MAX).checked_sub(held) else {
            self.kill_for_memory(at);
            return Ok(());
        };
        let limit =
            machine.memory_max.map(|_| MemoryLimit::new(limit_bytes, limit_bytes.saturating_sub(free), "it may use"));
        // Simulated deletions take no memory, and no client holds any.
        let load = Load { state_bytes: held, pending_bytes_max: limit_bytes, ..Load::default() };
        let reading =
            process.memory.gauge.read(MemoryUse { resident_bytes: held, limits: limit.into_iter().collect() }, load);
        // A state here is much smaller than its estimate. So one fits alone, unless memory is short, and two never do.
        let alone_bytes = if reading.is_low() { 0 } else { u64::MAX };
        process.replica.set_state_room(StateRoom { beside_bytes: 0, alone_bytes });
        let mut left = reading.left;
        // All simulated writes are small, so none may pass a shortage for that reason.
        if let MemoryLeft::Little { spare_bytes, .. } = &mut left {
            *spare_bytes = 0;
        }
        if discriminant(&left) != discriminant(&process.memory.left) {
            process.memory.left = left.clone();
            process.replica.step(local, wall_ms, Input::Memory(left));
        }
        if others != process.memory.others {
            let own = |id: &NodeId| (*id, vec![Contact { id: *id, lacks_memory: true, ..Contact::default() }]);
            let reports: BTreeMap<_, _> = others.iter().map(own).collect();
            process.memory.others = others;
            process.replica.step(local, wall_ms, Input::Contacts(reports));
        }
        self.check_refusal(at, held)
    }

    fn kill_for_memory(&mut self, at: usize) {
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ {id} is killed: it takes too much memory"));
        self.note_fault("kill", Some(at), "was killed, because it took too much memory");
        self.kill(at);
        self.start_after_a_while(at);
    }

    /// Once a leader has applied what its log held when memory ran short, its state grows only by what its history frees.
    fn check_refusal(&mut self, at: usize, held: u64) -> Checked {
        let machine = &mut self.machines[at];
        let Some(process) = &mut machine.process else { return Ok(()) };
        let (core, seen) = (process.replica.core(), &mut process.memory);
        // A full leader accepts a small write that lets the history shrink.
        let history = process.replica.map().history();
        if !seen.is_short() || !process.replica.is_leader() || history.awaits_change() {
            seen.refusing = None;
            return Ok(());
        }
        let (term, upto) = (core.term(), core.last().index);
        let known = seen.refusing.take().filter(|refusing| refusing.term == term);
        let mut refusing = known.unwrap_or(Refusing { term, upto, held: None, excess_bytes: 0 });
        if process.replica.machine().applied() >= refusing.upto.0 {
            let before = refusing.held.unwrap_or(held);
            if held > before + refusing.excess_bytes {
                let what = format!("{} lets the state grow from {before} to {held} bytes without memory", machine.id);
                return Err(Violation { rule: "memory", what });
            }
            refusing.held = Some(held);
        }
        refusing.excess_bytes = history.excess_bytes();
        seen.refusing = Some(refusing);
        Ok(())
    }
}
