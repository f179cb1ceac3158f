//! Messages between simulated nodes, and reports of their transports.
//!
//! Messages are encoded by the real codec, and some arrive damaged. A transport also reports that a connection is lost,
//! that a process has ended or that a message was dropped, and on a new connection what the peer says about itself.
//! These reports may be late. `network` decides which links are cut.

use core::time::Duration;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::frame::FRAME_LENGTH_BYTES;
use raftctl_kv::codec::{PeerMessage, peer};
use raftctl_raft::{ENTRY_VERSION_NEWEST, Member};
use raftctl_replica::Input;
use xxhash_rust::xxh3::xxh3_64;

use super::checkers::Checked;
use super::copies::starts_report;
use super::network::Fate;
use super::plan::Fault;
use super::process::{Machine, member_of, storage_of};
use super::script::Violation;
use super::world::{MORE_AFTER, SimEvent, SimulatedCluster, TransportReport};

/// Pause of a transport before it dials again over a link that is cut.
const REDIAL_AFTER: Duration = Duration::from_millis(250);

/// Longest delay until peers know that a process has ended, when nothing is slow. The delay of its last messages is
/// added.
pub(super) const END_REPORT_DELAY_MAX: Duration = Duration::from_millis(5);

/// Longest delay of a late report that a process has ended, in election timeouts.
const LATE_END_REPORT_TIMEOUTS: u32 = 6;

impl Machine {
    /// This node as the configuration should list it.
    pub(super) fn member(&self) -> Member {
        let named = member_of(self.id);
        Member { address: self.address.clone().unwrap_or(named.address), ..named }
    }
}

impl SimulatedCluster {
    pub(super) fn send(&mut self, from: usize, mut message: PeerMessage) -> Checked {
        // A transport does the same: it addresses the node that is connected.
        message.envelope.to_storage = storage_of(message.envelope.to);
        self.checkers.check_message(from, &message)?;
        self.counts.messages += 1;
        let envelope = &message.envelope;
        let to = self.peer_machine(from, envelope.to);
        let fate = self.network.send(self.now, (from, to));
        if self.trace.keeps_lines() {
            let mark = if matches!(fate, Fate::Arrives { .. }) { ' ' } else { '✗' };
            self.trace.line(self.now, || format!("{mark} {envelope}"));
        }
        self.note_sent((from, to), envelope, fate);
        let Fate::Arrives { at, duplicate_at } = fate else {
            self.counts.messages_lost += 1;
            if fate == Fate::Full {
                let report = TransportReport::MessagesDropped(self.machines[to].id);
                let incarnation = self.machines[from].incarnation;
                self.queue.push(self.now + MORE_AFTER, SimEvent::TransportReport { at: from, incarnation, report });
            }
            return Ok(());
        };
        let bulk = message.bulk;
        let frame = self.frame(&message);
        if let Some(duplicate_at) = duplicate_at {
            self.queue.push(duplicate_at, SimEvent::Arrive { from, to, frame: frame.clone(), bulk });
        }
        self.queue.push(at, SimEvent::Arrive { from, to, frame, bulk });
        Ok(())
    }

    /// The body of the frame that carries the message.
    fn frame(&mut self, message: &PeerMessage) -> Bytes {
        self.frame_buffer.clear();
        peer::encode_head(message, &mut self.frame_buffer);
        for records in &message.records {
            self.frame_buffer.extend_from_slice(records);
        }
        Bytes::copy_from_slice(&self.frame_buffer[FRAME_LENGTH_BYTES..])
    }

    pub(super) fn arrive(&mut self, from: usize, to: usize, frame: &Bytes, bulk: bool) -> Checked {
        let is_open = self.network.arrive((from, to));
        let are_connected = self.peer_machine(to, self.machines[from].id) == from
            && self.peer_machine(from, self.machines[to].id) == to;
        if !is_open || !self.machines[to].is_up() || !are_connected {
            self.counts.messages_lost += 1;
            self.note_lost((from, to), frame, if is_open && are_connected { "down" } else { "cut" });
            return Ok(());
        }
        self.trace.event(self.now, 4, xxh3_64(frame));
        if self.phase.is_faulty() && self.turn_rng.happens(self.plan.network.corrupt_per_million) {
            return self.arrive_damaged(from, to, frame);
        }
        let message = peer::decode(frame.clone()).map_err(|error| {
            let what = format!("a message from {} to {} cannot be read: {error}", self.name(from), self.name(to));
            Violation { rule: "codec", what }
        })?;
        if self.trace.keeps_lines() {
            let envelope = message.envelope.clone();
            self.trace.line(self.now, || format!("▸ {envelope}"));
        }
        self.note_got((from, to), &message.envelope);
        self.input(to, Input::Peer(PeerMessage { bulk, ..message }))
    }

    /// Handles a frame that was damaged on the way. The checks of the transport refuse it as a whole. The checks of the
    /// records must find damage without that help, and decoding arbitrary bytes must not panic.
    fn arrive_damaged(&mut self, from: usize, to: usize, frame: &Bytes) -> Checked {
        let sound = peer::decode(frame.clone()).expect("frames are encoded by peers");
        let mut damaged = BytesMut::from(&frame[..]);
        let at = self.turn_rng.below(frame.len() as u64) as usize;
        if self.turn_rng.below(4) == 0 {
            damaged.truncate(at);
        } else {
            damaged[at] ^= 1 << self.turn_rng.below(8);
        }
        let records: usize = sound.records.iter().map(Bytes::len).sum();
        let hits_a_record = matches!(sound.envelope.message, raftctl_raft::Message::Append(_))
            && damaged.len() == frame.len()
            && at >= frame.len() - records;
        let found = peer::decode(damaged.freeze());
        self.counts.refused_frames += 1;
        self.counts.messages_lost += 1;
        self.trace.line(self.now, || format!("✗ a damaged message: {}", sound.envelope));
        self.note_lost((from, to), frame, "damaged");
        if hits_a_record && found.is_ok() {
            let what = format!("{} accepts a damaged record from {}", self.name(to), self.name(from));
            return Err(Violation { rule: "codec", what });
        }
        Ok(())
    }

    pub(super) fn take_report(&mut self, at: usize, incarnation: u64, report: TransportReport) -> Checked {
        if self.process_of(at, incarnation).is_none() {
            return Ok(());
        }
        let (TransportReport::ConnectionLost(peer)
        | TransportReport::ProcessEnded(peer)
        | TransportReport::MachineSilent(peer)
        | TransportReport::MessagesDropped(peer)) = report;
        let id = self.machines[at].id;
        if peer == id {
            // The report is about a copy of this node, with which it never talks.
            return Ok(());
        }
        match report {
            TransportReport::MessagesDropped(_) => return self.input(at, Input::PeerOverflow(peer)),
            TransportReport::MachineSilent(_) => {
                self.trace.line(self.now, || format!("  {id} finds that the machine of {peer} does not answer"));
                return self.input(at, Input::MachineSilent(peer));
            }
            TransportReport::ProcessEnded(_) => {
                self.trace.line(self.now, || format!("  {id} hears that the process of {peer} has ended"));
                self.input(at, Input::PeerGone(peer))?;
            }
            TransportReport::ConnectionLost(_) => {}
        }
        self.input(at, Input::PeerDown(peer))?;
        // A new connection follows, if the peer runs.
        self.plan_hello(self.peer_machine(at, peer), at);
        Ok(())
    }

    /// Reports to other nodes that a process has ended, if its machine can reach them. In half of the cases all of them
    /// learn it at once. Otherwise some learn it late, or only when another process runs there. Returns whether all
    /// running nodes learn it at once.
    pub(super) fn report_end(&mut self, ended: usize) -> bool {
        if !self.plan.has(Fault::EndReports) {
            return false;
        }
        let (id, by_chance) = (self.machines[ended].id, self.fault_rng.coin());
        let mut is_known = true;
        for at in (0..self.machines.len()).filter(|at| *at != ended) {
            let is_heard = self.network.is_open((ended, at)) && self.peer_machine(at, id) == ended;
            if !is_heard || by_chance && self.fault_rng.below(4) == 0 {
                is_known &= !self.machines[at].is_up();
                continue;
            }
            let is_late = by_chance && self.fault_rng.below(4) == 0;
            is_known &= !is_late;
            let latest = if is_late {
                self.plan.settings.election_timeout * LATE_END_REPORT_TIMEOUTS
            } else {
                END_REPORT_DELAY_MAX
            };
            // As with real transports, messages that the process had sent arrive first.
            let due = self.now + self.plan.network.latency_max + self.fault_rng.span(Duration::ZERO, latest);
            let incarnation = self.machines[at].incarnation;
            self.queue
                .push(due, SimEvent::TransportReport { at, incarnation, report: TransportReport::ProcessEnded(id) });
        }
        is_known
    }

    /// Connects a process that has just started with every process that runs. Its replica also gets its own address and
    /// entry version.
    pub(super) fn introduce(&mut self, at: usize) {
        if !self.plan.are_introduced() {
            return;
        }
        let machine = &mut self.machines[at];
        if machine.incarnation > 1 {
            // A node that starts again runs the newest program.
            machine.speaks = ENTRY_VERSION_NEWEST;
        }
        let (id, speaks, own) = (machine.id, machine.speaks, [starts_report(machine), introduction(machine)]);
        machine.process.as_mut().expect("it has just started").inbox.extend(own);
        // If two copies run, the later one may be an old program that its peers refuse.
        if self.twin(at).is_none_or(|twin| !self.machines[twin].is_up()) {
            self.checkers.note_entry_version(id, speaks);
        }
        let others: Vec<usize> = (0..self.machines.len()).filter(|other| self.machines[*other].id != id).collect();
        for other in others {
            self.plan_hello(at, other);
            self.plan_hello(other, at);
        }
    }

    fn plan_hello(&mut self, from: usize, to: usize) {
        if !self.plan.are_introduced() || !self.machines[from].is_up() {
            return;
        }
        let incarnation = self.machines[from].incarnation;
        let delay = self.fault_rng.span(self.plan.network.latency_min, self.plan.network.latency_max) * 3;
        self.queue.push(self.now + delay, SimEvent::Hello { from, incarnation, to });
    }

    pub(super) fn hello(&mut self, from: usize, incarnation: u64, to: usize) -> Checked {
        if self.process_of(from, incarnation).is_none() || !self.machines[to].is_up() {
            // A process that starts later connects by itself.
            return Ok(());
        }
        if !self.network.is_open((from, to)) || !self.network.is_open((to, from)) {
            self.queue.push(self.now + REDIAL_AFTER, SimEvent::Hello { from, incarnation, to });
            return Ok(());
        }
        let before = self.peer_machine(to, self.machines[from].id);
        if self.peer_machine(from, self.machines[to].id) != to {
            // The peer talks with a copy of this node.
            return Ok(());
        }
        if !self.is_accepted(from, to)? {
            if self.machines[from].is_up() {
                self.queue.push(self.now + REDIAL_AFTER, SimEvent::Hello { from, incarnation, to });
            }
            return Ok(());
        }
        if before != from {
            self.plan_hello(to, from);
        }
        self.input(to, starts_report(&self.machines[from]))?;
        self.input(to, introduction(&self.machines[from]))
    }

    /// Whether the configuration has the newest address of every running node. It never has one address for two
    /// members. So a running node may have to wait for its newest address while the member that had it before is down.
    pub(super) fn has_newest_addresses(&self, leader: usize) -> bool {
        let Some(process) = &self.machines[leader].process else { return false };
        if !self.plan.are_introduced() {
            return true;
        }
        let members = &process.replica.core().config().members;
        let machine = |member: &Member| &self.machines[self.peer_machine(leader, member.id)];
        let is_lost = |member: &Member| !machine(member).is_up();
        members.iter().filter(|member| !is_lost(member)).all(|member| {
            let newest = machine(member).member().address;
            let is_taken = members.iter().any(|other| other.id != member.id && other.address == newest);
            member.address == newest || is_taken && members.iter().any(is_lost)
        })
    }
}

fn introduction(machine: &Machine) -> Input {
    Input::Introduced { node: machine.id, address: machine.member().address, speaks: machine.speaks }
}
