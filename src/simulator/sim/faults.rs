//! Faults that strike from time to time, and how each is mended.
//!
//! Each fault is a `plan::Fault`. If it lasts for some time, a `Recovery` is planned with it, which ends it. Faults
//! that are left at the end of the faulty time are mended then, before the world must work again.

use core::time::Duration;

use raftctl_raft::Time;
use raftctl_replica::Input;

use super::checkers::Checked;
use super::decay::Decay;
use super::network::Link;
use super::plan::{Fault, Theme};
use super::stories::Cut;
use super::world::{SimEvent, SimulatedCluster, TransportReport};

/// The planned end of a fault.
#[derive(Clone, Debug)]
pub(super) enum Recovery {
    Links {
        links: Vec<Link>,
        round: u64,
    },
    /// A flapping link, which goes down or up at most `left` times more after this.
    Flap {
        links: Vec<Link>,
        left: u32,
        is_down: bool,
        round: u64,
    },
    SlowDisk {
        at: usize,
    },
    StuckDisk {
        at: usize,
    },
    FullDisk {
        at: usize,
    },
    LowDisk {
        at: usize,
    },
    OpenFiles {
        at: usize,
    },
    Memory {
        at: usize,
    },
}

impl SimulatedCluster {
    pub(super) fn plan_faults(&mut self) {
        let faults: Vec<Fault> = self.plan.faults.iter().copied().collect();
        for fault in faults {
            self.plan_strike(fault);
        }
    }

    fn plan_strike(&mut self, fault: Fault) {
        let Some(interval) = fault.interval() else { return };
        let pause = self.fault_rng.around(interval / self.plan.fault_frequency);
        let start = Time::default() + self.plan.quiet_until;
        self.queue.push(self.now.max(start) + pause, SimEvent::InjectFault(fault));
    }

    /// Injects a fault, unless the time for faults is over.
    pub(super) fn inject_fault(&mut self, fault: Fault) -> Checked {
        if !self.phase.is_faulty() {
            return Ok(());
        }
        self.plan_strike(fault);
        self.counts.strikes += 1;
        self.trace.event(self.now, 7, fault as u64);
        let at = self.fault_rng.below(self.machines.len() as u64) as usize;
        match fault {
            Fault::Partition => self.strike_partition(),
            Fault::Flap => self.strike_flap(),
            Fault::Reports => self.strike_report(at),
            Fault::Kill => self.strike_kill(at),
            Fault::Power => self.strike_power(&[at]),
            Fault::PowerAll => {
                let all: Vec<usize> = (0..self.machines.len()).collect();
                self.strike_power(&all);
            }
            Fault::Restart => return self.strike_restart(at),
            Fault::Pause => self.strike_pause(at),
            Fault::Jump => return self.strike_jump(at),
            Fault::Transfer => self.strike_transfer(at),
            Fault::Members => return self.strike_members(),
            Fault::Settings => return self.strike_settings(),
            Fault::Join => return self.strike_join(),
            Fault::Move => self.strike_move(at),
            Fault::Copy => self.strike_copy(at),
            Fault::SlowDisk => self.strike_slow_disk(at),
            Fault::StuckDisk => self.strike_stuck_disk(at),
            Fault::FullDisk => self.strike_full_disk(at),
            Fault::OpenFiles => self.strike_open_files(at),
            Fault::Memory => self.strike_memory(at),
            Fault::WriteError | Fault::SyncError => self.strike_disk_error(at, fault),
            Fault::Rot | Fault::Stale | Fault::Misdirect | Fault::Misread => self.strike_sector(at, fault),
            Fault::Wipe => self.strike_wipe(at),
            Fault::Witness => self.strike_witness(at),
            Fault::NewWitness => return self.strike_new_witness(),
            Fault::WitnessRestore => return self.strike_witness_restore(),
            Fault::NodeRestore => self.strike_node_restore(),
            Fault::Unmount => self.strike_unmount(at),
            Fault::LowDisk => self.strike_low_disk(at),
            Fault::Backup => return self.strike_backup(at),
            Fault::Hangup => return self.strike_client(),
            Fault::Clocks | Fault::Loss | Fault::Duplicate | Fault::Reorder | Fault::Late => {}
            Fault::Corrupt | Fault::TornSector | Fault::Lag | Fault::EndReports => {}
        }
        Ok(())
    }

    /// Ends a fault. Cuts of an earlier phase have ended with that phase.
    pub(super) fn recover_from(&mut self, mend: Recovery) -> Checked {
        match mend {
            Recovery::Links { links, round } => {
                if round == self.phase.round() {
                    let names = self.names();
                    self.trace.line(self.now, || format!("  healed {}", describe(&links, &names)));
                    self.note_fault("heal", None, "the links that were cut together work again");
                    self.network.mend(&links);
                }
            }
            Recovery::Flap { links, left, is_down, round } => self.flap(links, left, is_down, round),
            Recovery::SlowDisk { at } => {
                self.machines[at].slowness = 1;
                self.note_fault("full-speed", Some(at), "runs at full speed again");
            }
            Recovery::StuckDisk { at } => self.unstick(at),
            Recovery::FullDisk { at } => {
                self.machines[at].is_full = false;
                self.machines[at].disk.set_full(false);
            }
            Recovery::LowDisk { at } => self.machines[at].lacks_room = false,
            Recovery::OpenFiles { at } => {
                self.machines[at].lacks_files = false;
                self.machines[at].disk.set_out_of_files(false);
            }
            Recovery::Memory { at } => self.machines[at].memory_max = None,
        }
        Ok(())
    }

    pub(super) fn unstick(&mut self, at: usize) {
        self.machines[at].is_stuck = false;
        self.write_next_group(at);
    }

    /// Cuts links in one of seven patterns that are known to reveal mistakes.
    fn strike_partition(&mut self) {
        let count = self.machines.len();
        if count < 2 {
            return;
        }
        let mut order: Vec<usize> = (0..count).collect();
        self.fault_rng.shuffle(&mut order);
        if self.plan.theme != Theme::Mixed
            && self.fault_rng.coin()
            && let Some(leader) = self.leader()
        {
            // The leader is the one that is cut off.
            order.retain(|at| *at != leader);
            order.insert(0, leader);
        }
        let links = match self.fault_rng.below(7) {
            0 => both_ways(&order[..1], &order[1..]),
            1 => both_ways(&order[..count / 2], &order[count / 2..]),
            2 => one_way(&order[..1], &order[1..]),
            3 => one_way(&order[1..], &order[..1]),
            // A bridge: two halves that only one node connects.
            4 => both_ways(&order[1..count.div_ceil(2)], &order[count.div_ceil(2)..]),
            // A keystone: one node reaches all others, which do not reach each other.
            5 => links_among(&order[1..]),
            _ => ring(&order),
        };
        self.cut_for_a_while(links);
    }

    fn cut_for_a_while(&mut self, links: Vec<Link>) {
        let longest = self.plan.settings.election_timeout * 12;
        let span = self.fault_rng.span(self.plan.settings.election_timeout / 4, longest);
        let names = self.names();
        self.trace.line(self.now, || format!("✗ cut {}", describe(&links, &names)));
        self.note_fault("cut", None, Cut(&links, &names));
        self.network.cut(&links);
        self.report_cuts(&links);
        let round = self.phase.round();
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::Links { links, round }));
    }

    /// Lets some of the transports notice that a connection was lost.
    fn report_cuts(&mut self, links: &[Link]) {
        for (from, to) in links {
            if self.plan.has(Fault::Reports) && self.fault_rng.coin() {
                self.plan_report(*from, TransportReport::ConnectionLost(self.machines[*to].id));
            }
        }
    }

    pub(super) fn plan_report(&mut self, at: usize, report: TransportReport) {
        let pause = self.fault_rng.span(Duration::ZERO, self.plan.settings.election_timeout);
        let incarnation = self.machines[at].incarnation;
        self.queue.push(self.now + pause, SimEvent::TransportReport { at, incarnation, report });
    }

    fn strike_flap(&mut self) {
        let count = self.machines.len() as u64;
        if count < 2 {
            return;
        }
        let from = self.fault_rng.below(count) as usize;
        let to = (from + 1 + self.fault_rng.below(count - 1) as usize) % count as usize;
        let links = if self.fault_rng.coin() { vec![(from, to)] } else { vec![(from, to), (to, from)] };
        let left = self.fault_rng.between(4, 30) as u32;
        self.flap(links, left, false, self.phase.round());
    }

    fn flap(&mut self, links: Vec<Link>, left: u32, is_down: bool, round: u64) {
        if round != self.phase.round() {
            return;
        }
        if is_down {
            self.network.mend(&links);
        } else if left > 0 {
            self.network.cut(&links);
        }
        if left == 0 {
            return;
        }
        let pause = self.fault_rng.around(self.plan.settings.election_timeout / 3);
        let mend = Recovery::Flap { links, left: left - 1, is_down: !is_down, round };
        self.queue.push(self.now + pause, SimEvent::Recover(mend));
    }

    /// Reports to a node that a connection was lost, that a machine is silent or that messages were dropped, whether or
    /// not that is true.
    fn strike_report(&mut self, at: usize) {
        let peer = self.machines[self.fault_rng.below(self.machines.len() as u64) as usize].id;
        if peer == self.machines[at].id {
            return;
        }
        let report = match self.fault_rng.below(3) {
            0 => TransportReport::ConnectionLost(peer),
            1 => TransportReport::MachineSilent(peer),
            _ => TransportReport::MessagesDropped(peer),
        };
        self.plan_report(at, report);
    }

    pub(super) fn strike_kill(&mut self, at: usize) {
        let (id, term) = (self.machines[at].id, self.term_led(at));
        self.trace.line(self.now, || format!("✗ {id} is killed"));
        self.note_fault("kill", Some(at), "was killed");
        self.kill(at);
        self.report_lost_connections(at);
        if self.report_end(at)
            && let Some(term) = term
        {
            self.watch_failover(at, term);
        }
        self.start_after_a_while(at);
    }

    /// Gives a machine a new address, or lets two machines swap theirs. Their processes start again.
    fn strike_move(&mut self, at: usize) {
        let drawn = self.fault_rng.below(self.machines.len() as u64) as usize;
        // A copy of a directory reports the address of its original. After a swap, two members would have that address
        // for good.
        let is_shared = [at, drawn].into_iter().any(|one| self.twin(one).is_some());
        let other = if is_shared { at } else { drawn };
        let (here, there) = (self.machines[at].member().address, self.machines[other].member().address);
        if other == at {
            self.machines[at].address = Some(format!("{here}0"));
        } else {
            self.machines[at].address = Some(there);
            self.machines[other].address = Some(here);
            self.strike_kill(other);
        }
        let (one, two) = (self.name(at), self.name(other));
        self.trace.line(self.now, || format!("✗ {one} and {two} get new addresses"));
        self.strike_kill(at);
    }

    pub(super) fn strike_power(&mut self, places: &[usize]) {
        for at in places {
            let id = self.machines[*at].id;
            self.trace.line(self.now, || format!("✗ {id} loses power"));
            self.note_fault("power", Some(*at), "lost power");
            self.kill(*at);
            let torn = self.plan.disk.torn_per_million;
            self.machines[*at].disk.lose_power(&mut self.disk_rng, torn);
            self.report_lost_connections(*at);
            self.report_silence(*at);
            self.start_after_a_while(*at);
        }
    }

    /// Lets the other nodes find that a machine does not answer (R150), each after a time of its own.
    fn report_silence(&mut self, dead: usize) {
        let id = self.machines[dead].id;
        for at in 0..self.machines.len() {
            if at != dead && self.plan.has(Fault::EndReports) {
                self.plan_report(at, TransportReport::MachineSilent(id));
            }
        }
    }

    pub(super) fn start_after_a_while(&mut self, at: usize) {
        let mean = self.plan.settings.election_timeout * 2;
        let pause = self.fault_rng.around(mean) + Duration::from_millis(5);
        self.plan_start(at, pause);
    }

    fn report_lost_connections(&mut self, ended: usize) {
        let id = self.machines[ended].id;
        for at in 0..self.machines.len() {
            if at != ended && self.plan.has(Fault::Reports) && self.fault_rng.coin() {
                self.plan_report(at, TransportReport::ConnectionLost(id));
            }
        }
    }

    pub(super) fn strike_restart(&mut self, at: usize) -> Checked {
        let timeout = self.plan.settings.election_timeout * 4;
        let by = self.now + timeout;
        let Some(process) = &mut self.machines[at].process else { return Ok(()) };
        if process.stops_by.is_some() {
            return Ok(());
        }
        process.stops_by = Some(by);
        let incarnation = self.machines[at].incarnation;
        self.queue.push(by, SimEvent::Turn { at, incarnation });
        self.input(at, Input::HandOver)
    }

    fn strike_pause(&mut self, at: usize) {
        let longest = self.plan.settings.election_timeout * 6;
        let until = self.now + self.fault_rng.span(self.plan.settings.election_timeout / 2, longest);
        let machine = &mut self.machines[at];
        if !machine.is_up() {
            return;
        }
        machine.paused_until = machine.paused_until.max(until);
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ {id} stands still"));
        self.note_fault("pause", Some(at), "was paused");
        self.queue.push(self.machines[at].paused_until, SimEvent::Resume { at });
    }

    /// Sets the time of day of a machine. In worlds without lease reads, its clock also jumps ahead, as after a sleep.
    fn strike_jump(&mut self, at: usize) -> Checked {
        const HOUR_MS: u64 = 3_600_000;
        let offset_ms = self.fault_rng.below(2 * HOUR_MS).cast_signed() - HOUR_MS.cast_signed();
        self.machines[at].clock.set_wall(offset_ms);
        if self.plan.settings.lease_reads {
            return Ok(());
        }
        let longest = self.plan.settings.election_timeout * 8;
        let span = self.fault_rng.span(Duration::from_millis(1), longest);
        let machine = &mut self.machines[at];
        machine.clock.jump(span);
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ the clock of {id} jumps by {} ms", span.as_millis()));
        self.note_fault("clock", Some(at), format_args!("slept for {} ms", span.as_millis()));
        if self.machines[at].is_up() { self.turn(at) } else { Ok(()) }
    }

    /// An operator asks this node to transfer its leadership to another one.
    fn strike_transfer(&mut self, at: usize) {
        let to = self.fault_rng.coin().then(|| {
            let place = self.fault_rng.below(self.machines.len() as u64) as usize;
            self.machines[place].id
        });
        self.ask_transfer(at, to);
    }

    fn strike_slow_disk(&mut self, at: usize) {
        self.machines[at].slowness = self.fault_rng.between(5, 200) as u32;
        self.note_fault("slow-disk", Some(at), "has a slow disk");
        let span = self.fault_rng.span(Duration::from_millis(200), Duration::from_secs(6));
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::SlowDisk { at }));
    }

    fn strike_stuck_disk(&mut self, at: usize) {
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ the disk of {id} does not answer"));
        self.note_fault("disk", Some(at), "got no answer from its disk any more");
        self.machines[at].is_stuck = true;
        let span = self.fault_rng.span(Duration::from_millis(100), Duration::from_secs(8));
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::StuckDisk { at }));
    }

    fn strike_full_disk(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        (machine.is_full, machine.disk_may_fail) = (true, true);
        machine.disk.set_full(true);
        let id = machine.id;
        self.trace.line(self.now, || format!("✗ the disk of {id} is full"));
        self.note_fault("disk", Some(at), "ran out of disk space");
        let span = self.fault_rng.span(Duration::from_millis(500), Duration::from_secs(8));
        self.queue.push(self.now + span, SimEvent::Recover(Recovery::FullDisk { at }));
    }

    fn strike_disk_error(&mut self, at: usize, fault: Fault) {
        let after = self.fault_rng.below(12) as u32;
        let machine = &mut self.machines[at];
        if !machine.is_up() {
            return;
        }
        machine.disk_may_fail = true;
        match fault {
            Fault::SyncError => machine.disk.fail_a_sync(after),
            _ => machine.disk.fail_a_write(after),
        }
    }

    /// Damages one stored sector, or lets one read return a wrong one. Only a minority of the nodes may have such
    /// damage, so that enough sound copies of every entry are left. Each has at most one damaged sector at a time,
    /// because a node recognizes the damage by other sectors.
    fn strike_sector(&mut self, at: usize, fault: Fault) {
        if !self.may_ruin(at) || self.machines[at].is_damaged() {
            return;
        }
        let is_zeroed = self.disk_rng.below(3) == 0;
        let machine = &mut self.machines[at];
        let (exposure, rng) = (machine.exposure(), &mut self.disk_rng);
        let (is_hurt, what) = match fault {
            Fault::Stale => (machine.disk.decay(Decay::Stale, rng, exposure), "a sector is stale"),
            Fault::Misdirect => (machine.disk.decay(Decay::Misdirected, rng, exposure), "a write went elsewhere"),
            Fault::Misread => (machine.disk.misread_once(rng, exposure), "a sector will be misread"),
            _ if is_zeroed => (machine.disk.decay(Decay::Zeroed, rng, exposure), "a sector is zeroed"),
            _ => (machine.disk.decay(Decay::BitFlip, rng, exposure), "a bit flips"),
        };
        if is_hurt {
            machine.is_rotten = true;
            let id = machine.id;
            self.trace.line(self.now, || format!("✗ {what} on the disk of {id}"));
            self.note_fault("disk", Some(at), "has damaged data on its disk");
        }
    }

    /// Replaces a disk by an empty one. The node must refuse to start on it (R65).
    fn strike_wipe(&mut self, at: usize) {
        if !self.may_ruin(at) || self.machines[at].is_ruined {
            return;
        }
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ the disk of {id} is wiped"));
        self.note_fault("disk", Some(at), "lost everything on its disk");
        self.kill(at);
        let machine = &mut self.machines[at];
        machine.disk.wipe();
        let refused = machine.open(&self.plan.disk, self.plan.rules).is_err();
        assert!(refused, "a node does not start on an empty disk (R65)");
        machine.is_ruined = true;
        self.give_up_other_copy(at);
        self.checkers.note_wiped_disk(at);
    }

    /// Whether this machine may lose stored data. It may if it has lost some before. Otherwise a quorum of nodes
    /// without such a loss must be left, and no change of the configuration may be under way, since that could need
    /// this machine. One voter of a pair with a witness may lose data, too.
    pub(super) fn may_ruin(&self, at: usize) -> bool {
        let is_settled = || self.operators.are_done() && self.checkers.possible_configs().len() == 1;
        self.may_lack_data(at) || self.victim() == Some(at) || is_settled() && self.keeps_quorum_without(Some(at))
    }
}

pub(super) fn one_way(from: &[usize], to: &[usize]) -> Vec<Link> {
    from.iter().flat_map(|one| to.iter().map(move |other| (*one, *other))).collect()
}

pub(super) fn both_ways(ones: &[usize], others: &[usize]) -> Vec<Link> {
    let mut links = one_way(ones, others);
    links.extend(one_way(others, ones));
    links
}

/// The links among these nodes.
pub(super) fn links_among(nodes: &[usize]) -> Vec<Link> {
    let mut links = one_way(nodes, nodes);
    links.retain(|(from, to)| from != to);
    links
}

/// All links except those of each node to its two neighbours.
fn ring(order: &[usize]) -> Vec<Link> {
    let count = order.len();
    let mut links = Vec::new();
    for (place, from) in order.iter().enumerate() {
        for (other, to) in order.iter().enumerate() {
            let distance = (place + count - other) % count;
            if distance > 1 && distance < count - 1 {
                links.push((*from, *to));
            }
        }
    }
    links
}

fn describe(links: &[Link], names: &[String]) -> String {
    let links: Vec<String> = links.iter().map(|(from, to)| format!("{}→{}", names[*from], names[*to])).collect();
    links.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shapes_of_partitions_are_what_their_names_say() {
        assert_eq!(one_way(&[0], &[1, 2]), [(0, 1), (0, 2)]);
        assert_eq!(both_ways(&[0], &[1]), [(0, 1), (1, 0)]);
        assert_eq!(links_among(&[1, 2]), [(1, 2), (2, 1)]);
        assert_eq!(ring(&[0, 1, 2]), []);
        let cut = ring(&[0, 1, 2, 3, 4]);
        assert_eq!(cut.len(), 10, "each of five nodes has lost its links with two others");
        assert!(!cut.contains(&(0, 1)) && !cut.contains(&(4, 0)) && cut.contains(&(0, 2)));
    }
}
