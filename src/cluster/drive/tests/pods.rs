//! Pods in the model. They join by themselves, and a plan changes only their roles, their settings and their number.

use raftctl_raft::{Config, NodeId};

use super::command::{Command, Typed, admit, write_node};
use super::local::in_new_site;
use super::world::{self, HOSTS, OLD, binary};
use super::{COMMANDS, Rule, Run, TEMPLATES};
use crate::host_record::{AppliedFiles, Release};
use crate::inventory::Placement;
use crate::plan::action::{NewNode, Origin};
use crate::plan::observed::NoLeader;
use crate::plan::pods::{PodGoal, Replicas};
use crate::plan::site::Route;
use crate::plan::{Goal, Observed};
use crate::spec::{MemberRole, NodeConfig, NodeSpec, Spec};

const SET: &str = "db";

fn pod(ordinal: usize) -> String {
    format!("{SET}-{ordinal}")
}

impl Command<'_> {
    pub fn observe_pods(&self) -> Observed {
        let world = self.run.world.borrow();
        self.cluster.set(Some(0));
        match world.leader(0) {
            Some(leader) => Observed::of_pods(SET, leader, |member| world.process(0, member.id).is_some()),
            None => Observed { leader: Err(NoLeader::NoAnswer), ..Observed::new(SET, Placement::Pods) },
        }
    }
}

impl Run {
    /// The first pod creates the cluster, and the others join it.
    fn add_pod(&self, ordinal: usize) {
        let name = pod(ordinal);
        let new = NewNode {
            route: Route::here(&name),
            data_dir: "/data".into(),
            config: NodeConfig::default(),
            release: Release::of(binary(OLD)),
            files: AppliedFiles::default(),
            origin: Origin::Empty,
            cofounders: Vec::new(),
        };
        let mut world = self.world.borrow_mut();
        let new = in_new_site(&mut world, &new, &name);
        let id = if world.clusters.is_empty() {
            let typed = Typed { operator: 0, goal: Goal::Purged, file: None, binary: OLD };
            Command::new(self, &typed, false).found_cluster(&mut world, &new).1
        } else {
            admit(&mut world.clusters[0].config, &new, MemberRole::Voter, None).expect("the name is free")
        };
        write_node(&mut world, &new, 0, id);
        world.start(world::host_of(&new.route));
        world.settle();
    }

    fn config_of_pods(&self) -> Config {
        self.world.borrow().clusters[0].config.clone()
    }

    /// The first pod is always a voter.
    fn file_of_pods(&self, count: usize) -> Spec {
        let mut file = TEMPLATES[self.below(TEMPLATES.len())].clone();
        let node = |ordinal: usize| {
            let role = if ordinal > 0 && self.below(4) == 0 { MemberRole::Learner } else { MemberRole::Voter };
            NodeSpec { name: pod(ordinal), role, own: file.common.clone(), host: None }
        };
        file.nodes = (0..count).map(node).collect();
        file
    }

    /// Pods repeat each goal until it is reached. Returns whether it is.
    fn pursue(&self, goal: PodGoal, has_faults: bool) -> bool {
        let typed = Typed { operator: 0, goal: Goal::Pods(goal), file: None, binary: OLD };
        if self.command(&typed, has_faults).is_ok() {
            return true;
        }
        self.end_faults();
        self.command(&typed, false).is_ok()
    }

    fn follow_replicas(&self, count: usize) {
        let replicas = Replicas { set: SET.to_owned(), count };
        let is_surplus = |config: &Config, id: NodeId| replicas.needed([&config.name_of(id)]).is_some();
        let before = self.config_of_pods();
        // Each pod may need a handover and a removal.
        let is_reached =
            (0..2 * before.members.len()).all(|_| self.pursue(PodGoal::Replicas(replicas.clone()), self.below(4) == 0));
        let after = self.config_of_pods();
        let mut members = before.members.iter().map(|member| member.id);
        self.expect(members.clone().all(|id| after.is_member(id) || is_surplus(&before, id)), Rule::Silence);
        self.expect(!is_reached || members.all(|id| !after.is_member(id) || !is_surplus(&before, id)), Rule::Finishes);
    }

    pub fn play_pods(&self, mut count: usize) {
        for turn in 0..=COMMANDS / 2 {
            for ordinal in 0..count {
                let is_missing = turn == 0 || self.config_of_pods().member_named(&pod(ordinal)).is_none();
                if is_missing && (turn == 0 || self.world.borrow().works(0)) {
                    self.add_pod(ordinal);
                }
            }
            (0..self.below(5).saturating_sub(2)).for_each(|_| self.break_a_directory());
            for goal in PodGoal::of_file(&self.file_of_pods(count)) {
                self.pursue(goal, self.below(2) == 0);
            }
            count = 1 + self.below(HOSTS - 1);
            self.follow_replicas(count);
        }
    }
}
