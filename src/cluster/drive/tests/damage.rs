//! Nodes of the model that cannot repair themselves, and the rule for their replacement.

use super::command::Command;
use super::world::{Damage, Disk, World, host_of};
use super::{Rule, Run};
use crate::plan::damaged::DamagedNode;
use crate::plan::finding::Question;
use crate::plan::site::Route;

impl Disk {
    /// What a command finds in the directory. A wrong state shows only in the status.
    pub fn as_damaged(&self) -> Option<DamagedNode> {
        let node = || DamagedNode { id: self.id, name: self.name.clone(), cause: String::new(), is_running: false };
        (self.damage == Some(Damage::Files)).then(node)
    }
}

impl World {
    /// Whether a voter without damage runs.
    pub fn has_good_state(&self, at: usize) -> bool {
        let mut voters = self.clusters[at].config.voters.iter().filter_map(|id| self.holder(at, *id));
        voters
            .any(|machine| machine.process.is_some() && machine.disk.as_ref().is_some_and(|disk| disk.damage.is_none()))
    }
}

impl Run {
    pub fn maybe_damage_a_node(&self) {
        let count = self.world.borrow().machines.len();
        if self.has_damage && count > 0 && self.below(2) == 0 {
            self.damage(self.below(count), [Damage::Files, Damage::State][self.below(2)]);
        }
    }

    pub fn damage(&self, host: usize, damage: Damage) {
        let mut world = self.world.borrow_mut();
        let machine = &mut world.machines[host];
        let Some(disk) = machine.disk.as_mut().filter(|disk| disk.damage.is_none() && !disk.is_removed) else { return };
        self.note(|| format!("{} on {host} is damaged: {damage:?}", disk.name));
        disk.damage = Some(damage);
        disk.was_damaged = true;
        machine.process.take_if(|_| damage == Damage::Files);
        world.settle();
    }
}

impl Command<'_> {
    pub fn set_aside(&self, world: &mut World, route: &Route) {
        self.stop(world, route);
        let machine = &mut world.machines[host_of(route)];
        machine.record = None;
        let Some(disk) = &mut machine.disk else { return };
        disk.is_removed = true;
        let is_named =
            |asked: &Question| matches!(asked, Question::ReplaceDamaged { route, .. } if route.node == disk.name);
        self.run.expect(disk.was_damaged && self.has_agreed(is_named), Rule::Damage);
        let at = disk.cluster;
        self.run.expect(world.works(at) && world.has_good_state(at), Rule::Damage);
    }
}
