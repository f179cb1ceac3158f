//! Copies of a node's directory, and how the transports of its peers tell them apart (R116, R118).
//!
//! At some moment the directory of one member is copied to another machine, with the certificate. Chance decides which
//! of the two starts first, and when they run: at the same time, one instead of the other, or one after the other. The
//! configuration registers one of them, which continues. Nodes that the other one connects to must refuse it, and it
//! ends.
//!
//! **Exception.** A node that has heard of neither copy cannot tell them apart. So the simulator starts a copy only in
//! two cases: the other copy has not run since the directory was copied, or so many members know the registered copy
//! that the remaining members, together with this copy, are no quorum.

use std::path::Path;

use raftctl_raft::quorum::{halves, majority};
use raftctl_raft::{Config, Lineage, LineageStatus, NodeId, Registration, StorageId};
use raftctl_replica::Input;
use raftctl_storage::Recovered;
use raftctl_storage::layout;
use raftctl_storage::starts::{self, StartsError};

use super::checkers::{Checked, hold};
use super::process::{DIRECTORY, Machine, storage_of};
use super::script::Violation;
use super::world::SimulatedCluster;

/// First entry version in which starts are registered.
const ENTRY_VERSION_OF_STARTS: u16 = 3;

/// Result of preparing a start.
pub(super) enum Prepared {
    Ready,
    /// The disk failed, or the copy must not start yet.
    Retry,
    /// The copy is outdated, as its own log says.
    Outdated,
}

impl SimulatedCluster {
    /// The other machine with a directory of this member, if there is one.
    pub(super) fn twin(&self, at: usize) -> Option<usize> {
        let id = self.machines[at].id;
        (0..self.machines.len()).find(|other| *other != at && self.machines[*other].id == id)
    }

    /// An operator copies the directory of a node in its present state. This happens to at most one member of a world,
    /// and only if the world may lose that member.
    pub(super) fn strike_copy(&mut self, at: usize) {
        let has_room = self.machines.len() < self.plan.nodes as usize + super::world::NEWCOMERS_MAX;
        let has_copies = (0..self.machines.len()).any(|at| self.twin(at).is_some());
        let registers =
            |config: &Config| config.entry_version >= ENTRY_VERSION_OF_STARTS && config.is_member(self.machines[at].id);
        let is_registering = self.checkers.possible_configs().iter().all(|config| registers(config));
        if !has_room || has_copies || !is_registering || !self.may_ruin(at) || self.may_lack_data(at) {
            return;
        }
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ the directory of {id} is copied"));
        self.note_fault("copy", Some(at), "had its data directory copied");
        self.machines[at].has_run = self.machines[at].is_up();
        let copy = self.add_copy(at);
        let pause = self.fault_rng.around(self.plan.settings.election_timeout * 4);
        self.plan_start(copy, pause);
        if self.fault_rng.coin() {
            // The original ends, so that either of the two may be first.
            self.strike_kill(at);
        }
    }

    /// Draws the storage id of this start and stores it on the disk, unless the node must not start yet.
    pub(super) fn prepare_start(&mut self, at: usize, found: &Recovered) -> Result<Prepared, Violation> {
        if !self.plan.are_introduced() {
            return Ok(Prepared::Ready);
        }
        let machine = &self.machines[at];
        let data = layout::data_dir(Path::new(DIRECTORY));
        let id = machine.id;
        let mut lineage = match starts::lineage(&machine.disk, &data, found) {
            Ok(lineage) => lineage,
            Err(StartsError::Outdated { .. }) => return Ok(Prepared::Outdated),
            Err(StartsError::Io(_)) if machine.disk_may_fail => return Ok(Prepared::Retry),
            Err(_) if machine.is_rotten => return Ok(Prepared::Retry),
            Err(error) => return Err(Violation { rule: "R116 starts", what: format!("{id} is refused: {error}") }),
        };
        if !self.may_start(at, &lineage) {
            return Ok(Prepared::Retry);
        }
        lineage.start(StorageId(u128::from(self.disk_rng.roll()) << 64 | u128::from(self.disk_rng.roll())));
        let machine = &mut self.machines[at];
        if starts::note(&machine.disk, &data, &lineage).is_err() {
            return Ok(Prepared::Retry);
        }
        machine.has_run = true;
        machine.lineage = lineage;
        self.shown_registrations.retain(|(process, _), _| *process != at);
        Ok(Prepared::Ready)
    }

    /// Whether a copy may start now. The exception is explained at the top of this file.
    fn may_start(&self, at: usize, lineage: &Lineage) -> bool {
        let Some(twin) = self.twin(at).filter(|twin| !self.machines[*twin].is_ruined) else { return true };
        let id = self.machines[at].id;
        let Some((since, registered)) = self.checkers.registration(id) else { return false };
        if lineage.ids.contains(&registered) {
            let has_diverged = !self.machines[twin].stored_lineage().ids.contains(&registered);
            return has_diverged || !self.machines[twin].has_run;
        }
        self.checkers.possible_configs().iter().all(|config| {
            halves(config).all(|half| {
                let knows = |voter: &&NodeId| **voter != id && self.checkers.holds(**voter, since);
                half.len() - half.iter().filter(knows).count() < majority(half.len())
            })
        })
    }

    /// The machine that `at` is connected with as `member`: the original, or a copy that the transport of `at` has let
    /// in. Code that has only the id of a member must ask here which machine a node means by it.
    pub(super) fn peer_machine(&self, at: usize, member: NodeId) -> usize {
        if self.machines[at].id == member {
            return at;
        }
        self.connections.get(&(at, member)).copied().unwrap_or(member.0 as usize - 1)
    }

    /// Whether the transport of `to` accepts this machine as its member. An outdated machine ends. If the registration
    /// that this machine shows makes the connected copy outdated, that copy ends.
    pub(super) fn is_accepted(&mut self, from: usize, to: usize) -> Result<bool, Violation> {
        let id = self.machines[from].id;
        match self.standing(from, to) {
            LineageStatus::Good => {}
            LineageStatus::Open => return Ok(false),
            LineageStatus::Outdated => {
                self.end_outdated(from)?;
                return Ok(false);
            }
        }
        if let Some(shown) = self.machines[from].lineage.evidence() {
            let known = self.shown_registrations.entry((to, id)).or_default();
            *known = if shown.at > known.at { shown } else { *known };
        }
        let connected = self.peer_machine(to, id);
        if connected != from && self.machines[connected].is_up() {
            if self.standing(connected, to) != LineageStatus::Outdated {
                return Ok(false);
            }
            self.end_outdated(connected)?;
        }
        self.connections.insert((to, id), from);
        self.learn_own_start(from, to);
        Ok(true)
    }

    /// A node learns from a peer which of its own starts is registered.
    fn learn_own_start(&mut self, at: usize, peer: usize) {
        let id = self.machines[at].id;
        let process = self.machines[peer].process.as_ref().expect("callers check that it runs");
        let core = process.replica.core();
        let known = core.known_configs().partition_point(|(at, _)| *at <= core.commit());
        let configured = Registration::of(&core.known_configs()[..known], core.commit(), id);
        let shown = self.shown_registrations.get(&(peer, id)).copied();
        let newest = [configured, shown].into_iter().flatten().max_by_key(|one| one.at);
        let Some(newest) = newest else { return };
        let machine = &mut self.machines[at];
        let was_long = machine.lineage.is_long();
        if machine.lineage.follow(newest.storage, newest.at) && was_long {
            // If the disk fails, the next peer says it again.
            let _ = starts::note(&machine.disk, &layout::data_dir(Path::new(DIRECTORY)), &machine.lineage);
        }
    }

    /// The status of the directory of `from` in the view of `to`. That node knows a configuration, and the
    /// registrations that copies have shown when they connected.
    fn standing(&self, from: usize, to: usize) -> LineageStatus {
        let (id, rules) = (self.machines[from].id, self.plan.rules);
        let process = self.machines[to].process.as_ref().expect("callers check that it runs");
        let core = process.replica.core();
        let registered = Registration::of(core.known_configs(), core.commit(), id);
        let shown = self.shown_registrations.get(&(to, id)).copied();
        let standings = [registered, shown].into_iter().flatten();
        let standings: Vec<LineageStatus> =
            standings.map(|one| self.machines[from].lineage.standing(one, rules)).collect();
        let worst = [LineageStatus::Outdated, LineageStatus::Open].into_iter().find(|one| standings.contains(one));
        worst.unwrap_or(LineageStatus::Good)
    }

    /// Ends a node if its own committed log says that it is outdated.
    pub(super) fn follow_registration(&mut self, at: usize) -> Checked {
        let machine = &mut self.machines[at];
        let Some(process) = machine.process.as_ref().filter(|_| !machine.lineage.ids.is_empty()) else { return Ok(()) };
        let core = process.replica.core();
        let committed = core.known_configs().iter().rfind(|(at, _)| *at <= core.commit());
        let Some((index, config)) = committed.filter(|(at, _)| *at > machine.lineage.known_at) else { return Ok(()) };
        let registered = config.member(machine.id).map(|member| member.storage);
        match registered.is_none_or(|registered| machine.lineage.follow(registered, *index)) {
            true => Ok(()),
            false => self.end_outdated(at),
        }
    }

    /// Ends an outdated copy for good. The other copy must go on.
    pub(super) fn end_outdated(&mut self, at: usize) -> Checked {
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("✗ {id} is an outdated copy, and ends"));
        self.note_fault("stop", Some(at), "ended, since another copy of it had taken its place");
        self.kill(at);
        (self.machines[at].is_ruined, self.machines[at].is_outdated) = (true, true);
        self.counts.copies_refused += 1;
        let member = self.twin(at).map(|twin| &self.machines[twin]).filter(|twin| !twin.is_outdated);
        member.into_iter().for_each(|member| self.checkers.note_entry_version(id, member.speaks));
        hold(member.is_some(), "R116 copies", || format!("no copy of the directory of {id} goes on"))
    }

    /// A machine has lost its data for good. The other copy of its directory may lack what this one has acknowledged since
    /// it was copied, and no node could know that. So the other copy never starts again, either.
    pub(super) fn give_up_other_copy(&mut self, lost: usize) {
        let (machine, twin) = (&self.machines[lost], self.twin(lost));
        if let Some(twin) = twin.filter(|_| machine.has_run && !machine.is_outdated) {
            self.kill(twin);
            self.machines[twin].is_ruined = true;
        }
    }

    /// Before a world recovers, one of two copies becomes the member, and the other one never starts again.
    pub(super) fn settle_copies(&mut self) {
        let Some(copy) = (0..self.machines.len()).find(|at| self.machines[*at].copy_of.is_some()) else { return };
        let original = self.machines[copy].copy_of.expect("it was just found");
        if self.machines[original].is_ruined || self.machines[copy].is_ruined {
            return;
        }
        let (_, registered) = self.checkers.registration(self.machines[copy].id).unwrap_or_default();
        let goes_on = |at: usize| self.machines[at].stored_lineage().ids.contains(&registered);
        let is_copy_ahead = self.machines[copy].has_run && !self.machines[original].has_run;
        let loser = if goes_on(copy) && (!goes_on(original) || is_copy_ahead) { original } else { copy };
        self.kill(loser);
        self.machines[loser].is_ruined = true;
    }

    fn add_copy(&mut self, original: usize) -> usize {
        let at = self.add_machine();
        self.machines[at] = self.machines[original].copied(original, self.machines[at].clock);
        self.checkers.note_copied_directory(self.machines[original].id, at);
        at
    }
}

impl Machine {
    /// The starts that are stored on its disk. If the disk fails just now, those of its last process.
    fn stored_lineage(&self) -> Lineage {
        match starts::read(&self.disk, &layout::data_dir(Path::new(DIRECTORY))) {
            Ok(noted) => noted.unwrap_or_else(|| Lineage::of(storage_of(self.id))),
            Err(_) => self.lineage.clone(),
        }
    }
}

/// The input that tells a node all starts of this machine's data directory.
pub(super) fn starts_report(machine: &Machine) -> Input {
    Input::Started { node: machine.id, lineage: machine.lineage.clone() }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::super::plan::{FAULTS, Fault, Plan, RunOptions};
    use super::*;

    /// Runs the world until a condition holds.
    fn until(world: &mut SimulatedCluster, what: &str, is_so: impl Fn(&SimulatedCluster) -> bool) {
        let began = world.now;
        while !is_so(world) {
            world.step().expect("nothing goes wrong");
            assert!(world.now.since(began) < Duration::from_secs(20), "not within 20 s: {what}");
        }
    }

    /// Three nodes that have a leader and say which copy they are. No fault happens by itself.
    fn quiet_world() -> SimulatedCluster {
        let without = FAULTS.iter().map(|(fault, _)| *fault).collect();
        let mut plan = Plan::of(4, &RunOptions { without, nodes: Some(3), ..RunOptions::default() });
        plan.faults.insert(Fault::Copy);
        plan.quiet_until = plan.span;
        let mut world = SimulatedCluster::new(plan, false);
        until(&mut world, "a leader", |world| world.leader().is_some() && world.checkers.committed().0 > 10);
        world
    }

    /// Otherwise an outdated copy could start in its place, which no node can notice.
    #[test]
    fn the_starts_of_a_directory_are_known_while_its_disk_fails() {
        let world = quiet_world();
        let machine = &world.machines[0];
        machine.disk.set_out_of_files(true);
        assert!(!machine.lineage.ids.is_empty());
        assert_eq!(machine.stored_lineage().ids, machine.lineage.ids);
    }

    #[test]
    fn clients_find_a_leader_that_is_a_copy_of_a_lost_node() {
        let mut world = quiet_world();
        let leader = world.leader().expect("it was just there");
        let original = (leader + 1) % 3;
        let others: Vec<usize> = (0..3).filter(|at| *at != original).collect();
        let id = world.machines[original].id;
        world.kill(original);
        let copy = world.add_copy(original);
        world.machines[original].is_ruined = true;
        world.plan_start(copy, Duration::ZERO);
        until(&mut world, "the copy follows", |world| {
            world.peer_machine(leader, id) == copy && world.checkers.same_logs(leader, copy)
        });
        world.ask_transfer(leader, Some(id));
        until(&mut world, "the copy leads", |world| world.leader() == Some(copy));
        let since = world.now;
        world.plan_probe(&others);
        until(&mut world, "clients of the others reach it", |world| world.has_probed(since));
        assert_eq!(world.leader(), Some(copy));
    }
}
