//! Leaders that hand over because they are slow (R154).

use raftctl_kv::codec::contacts::Slowness;
use raftctl_story::{NodeEvent, Record};

use super::stories::micros;
use super::world::SimulatedCluster;

impl SimulatedCluster {
    pub(super) fn note_slowness(&mut self, at: usize, slowness: Option<Slowness>) {
        self.machines[at].was_slow = slowness.is_some();
        let Some(Slowness { part, own_ms, others_ms, .. }) = slowness else { return };
        let event = NodeEvent::SlowLeader { part: part.word().to_owned(), own_ms, others_ms };
        let (id, name) = (self.machines[at].id, self.name(at));
        self.trace.line(self.now, || format!("  {id} {event}"));
        if let Some(story) = &mut self.trace.story {
            story.add(Record::of(micros(self.now), &name, event));
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;
    use std::collections::BTreeMap;

    use raftctl_kv::codec::contacts::Contact;
    use raftctl_replica::{Input, Limits};

    use super::*;
    use crate::sim::plan::{FAULTS, Plan, RunOptions};

    /// A world without other faults, whose disks take 1 to 2 ms.
    struct World {
        cluster: SimulatedCluster,
        /// Delay of the links of each node.
        late_ms: Vec<u32>,
    }

    impl World {
        fn new(seed: u64) -> World {
            let (nodes, without) = (3 + seed % 3, FAULTS.iter().map(|(fault, _)| *fault).collect());
            let span = Duration::from_secs(3_600);
            let mut plan = Plan::of(seed, &RunOptions { nodes: Some(nodes), without, span, ..RunOptions::default() });
            (plan.disk.latency_min, plan.disk.latency_max) = (Duration::from_millis(1), Duration::from_millis(2));
            (plan.workload.think, plan.workload.reads_percent) = (Duration::from_millis(50), 0);
            plan.settings.election_timeout = Duration::from_secs(1);
            plan.limits = Limits::default().without_snapshots();
            plan.has_program = false;
            let mut world = World { cluster: SimulatedCluster::new(plan, false), late_ms: vec![0; nodes as usize] };
            world.pass(4);
            world
        }

        fn leader(&self) -> usize {
            (0..self.late_ms.len()).max_by_key(|at| self.cluster.term_led(*at)).expect("there are nodes")
        }

        fn delay(&mut self, at: usize, ms: u32) {
            self.late_ms[at] = ms;
            self.cluster.network.disturb(at, Some(Duration::from_millis(ms.into())), None);
        }

        /// Returns the number of new leaders.
        fn pass(&mut self, seconds: u32) -> u64 {
            let before = self.cluster.counts.elections_won;
            for _ in 0..2 * seconds {
                let end = self.cluster.now + Duration::from_millis(500);
                while self.cluster.now < end {
                    self.cluster.step().expect("no rule is broken");
                }
                self.report();
            }
            self.cluster.counts.elections_won - before
        }

        fn report(&mut self) {
            let (machines, nodes) = (&self.cluster.machines, 0..self.late_ms.len());
            let contact = |by: usize, at: usize| Contact {
                id: machines[at].id,
                was_slow: by == at && machines[at].was_slow,
                round_trip_ms: (by != at).then(|| 1 + 2 * self.late_ms[by].max(self.late_ms[at])),
                ..Contact::default()
            };
            let of = |by: usize| (machines[by].id, nodes.clone().map(|at| contact(by, at)).collect());
            let reports: BTreeMap<_, _> = nodes.clone().map(of).collect();
            for at in nodes {
                self.cluster.input(at, Input::Contacts(reports.clone())).expect("no rule is broken");
            }
        }
    }

    #[test]
    fn a_leader_with_a_slow_disk_or_link_hands_over_once() {
        for seed in 0..6 {
            let mut world = World::new(seed);
            let old = world.leader();
            let seconds = if seed < 3 { 5 } else { 7 };
            if seed < 3 {
                world.cluster.machines[old].slowness = 100
            } else {
                world.delay(old, 40)
            }
            assert_eq!(world.pass(seconds), 1, "seed {seed}");
            assert_eq!(world.pass(10), 0, "seed {seed}");
            assert_ne!(world.leader(), old, "seed {seed}");
        }
    }

    #[test]
    fn a_leader_stays_if_all_are_slow_or_only_a_follower_or_only_for_a_moment() {
        for seed in 0..3 {
            let mut world = World::new(seed);
            let (leader, nodes) = (world.leader(), world.late_ms.len());
            world.cluster.machines[leader].slowness = 100;
            let mut changes = world.pass(1);
            world.cluster.machines[leader].slowness = 1;
            changes += world.pass(2);
            world.cluster.machines[(leader + 1) % nodes].slowness = 100;
            world.delay((leader + 1) % nodes, 40);
            changes += world.pass(8);
            for at in 0..nodes {
                world.cluster.machines[at].slowness = 100;
                world.delay(at, 40);
            }
            assert_eq!(changes + world.pass(15), 0, "seed {seed}");
        }
    }

    #[test]
    fn slowness_that_follows_the_leader_moves_it_to_each_node_at_most_once() {
        let (mut world, mut changes) = (World::new(0), 0);
        for _ in 0..40 {
            let leader = world.leader();
            (0..3).for_each(|at| world.cluster.machines[at].slowness = if at == leader { 100 } else { 1 });
            changes += world.pass(1);
        }
        assert_eq!(changes, 2);
    }
}
