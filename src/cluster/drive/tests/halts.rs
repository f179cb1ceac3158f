//! The rule `Finishes`: a command without faults may stop only for a reason that is true in the model's own state.
//!
//! A reason that is not listed here breaks the rule.

use raftctl_diagnostic::Code;
use raftctl_raft::{Config, NodeId};

use super::command::Command;
use super::world::{BAD, Disk, Machine, World, binary, cluster_id, host_of};
use crate::drive::Halt;
use crate::host_record::Release;
use crate::inventory::Placement;
use crate::plan::Goal;
use crate::plan::action::{Action, Change};
use crate::plan::finding::{Refusal, Sickness};
use crate::plan::pods::PodGoal;
use crate::plan::site::Route;
use crate::spec::MemberRole;
use crate::work_error::WorkError;

/// The world after a command has stopped.
struct Facts<'a> {
    command: &'a Command<'a>,
    goal: &'a Goal,
    world: &'a World,
    /// The cluster that the command has found.
    cluster: Option<usize>,
    /// The machines that the command has reached. Nothing may lead it to the others.
    reached: Vec<usize>,
}

pub(super) fn is_justified(command: &Command<'_>, halt: &Halt) -> bool {
    let world = &*command.run.world.borrow();
    let reached = if command.run.placement == Placement::Hosts {
        let seen = command.seen.borrow();
        let routes = seen.routes.iter().chain(command.typed.file.iter().flatten());
        routes.filter(|route| world.answers(route)).map(host_of).collect()
    } else {
        (0..world.machines.len()).collect()
    };
    Facts { command, goal: &command.typed.goal, world, cluster: command.cluster.get(), reached }.justify(halt)
}

impl Facts<'_> {
    fn justify(&self, halt: &Halt) -> bool {
        match halt {
            Halt::Refused(refusal) => {
                self.is_true_of_sites(refusal)
                    || self.is_true_of_members(refusal)
                    || self.is_true_of_releases(refusal)
                    || self.is_true_of_survivors(refusal)
            }
            // `check_replacement` has made sure that the archive is newer.
            Halt::Hindered(failure) if failure.code == Code::NotRecovered => true,
            Halt::Hindered(_) => self.lacks_majority(),
            Halt::Failed { action, error } => self.explain_failure(action, error),
            Halt::RolledBack { rollback, .. } => {
                let cannot_start = self.disks().any(|disk| disk.is_copy || disk.damage.is_some());
                (self.command.typed.binary == BAD || cannot_start)
                    && rollback.as_ref().is_none_or(|halt| self.justify(halt))
            }
        }
    }

    fn is_true_of_sites(&self, refusal: &Refusal) -> bool {
        let file = self.command.typed.file.as_ref();
        let context = self.command.run.contexts.borrow()[self.command.typed.operator].clone().map(|(id, _)| id);
        let has_no_node = self.disks().all(|disk| disk.is_removed);
        match refusal {
            Refusal::Unreachable(routes) => {
                let is_needed = |route: &Route| file.is_none_or(|file| file.contains(route));
                !routes.is_empty() && routes.iter().all(|route| is_needed(route) && !self.world.answers(route))
            }
            Refusal::CopiedNode(pair) => {
                let [one, other] = pair.each_ref().map(|route| self.disk(route).map(|disk| (disk.cluster, disk.id)));
                one.is_some() && one == other && host_of(&pair[0]) != host_of(&pair[1])
            }
            Refusal::TwoClusters => self.cluster.is_some_and(|at| self.disks().any(|disk| disk.cluster != at)),
            Refusal::OtherCluster { found, known } => {
                context.as_ref() == Some(known)
                    && found.to_string() != *known
                    && self.disks().any(|disk| !disk.is_removed && cluster_id(disk.cluster) == *found)
            }
            Refusal::UnknownNode(name) => {
                self.goal.names().contains(name) && self.nodes().all(|(_, disk)| disk.name != *name)
            }
            Refusal::NoNode(route) => self.node(route).is_none(),
            Refusal::NoCluster | Refusal::Moved => has_no_node,
            Refusal::ClusterLost(None) => has_no_node && context.is_some(),
            Refusal::ClusterLost(Some(route)) => {
                has_no_node && (self.disk(route).is_some() || self.release(route).is_some())
            }
            Refusal::Renamed(route) => self.node(route).is_some_and(|disk| disk.name != route.node),
            Refusal::FileOfOtherHosts(route) => {
                self.node(route).is_some() && file.is_some_and(|file| file.iter().all(|own| self.node(own).is_none()))
            }
            Refusal::NotRunning(route) => self.cannot_start(route),
            // A copy has the address of its original.
            Refusal::SameAddress(pair, _) => pair.iter().any(|route| self.node(route).is_some_and(|disk| disk.is_copy)),
            _ => false,
        }
    }

    fn is_true_of_members(&self, refusal: &Refusal) -> bool {
        let Some(config) = self.config() else { return false };
        let is_out_of_reach = |id: NodeId| self.nodes().all(|(_, disk)| disk.id != id);
        let has_no_host = |name: &String| config.member_named(name).is_some_and(|member| is_out_of_reach(member.id));
        match refusal {
            Refusal::NoLeader(_) => {
                let is_down = |(host, _)| self.stays_down(host);
                self.lacks_majority() || self.nodes().all(is_down)
            }
            Refusal::NoLongerMember(route) | Refusal::NodeWithoutMembership(route) => {
                self.disk(route).is_some() && self.node(route).is_none_or(|disk| !config.is_member(disk.id))
            }
            Refusal::BeingReplaced(route) => {
                self.node(route).is_some_and(|disk| config.rising.iter().any(|next| next.replaces == Some(disk.id)))
            }
            Refusal::MemberWithoutHost(name) => has_no_host(name),
            Refusal::LeftOut(names) if self.has_leader_in_reach() => names.iter().all(has_no_host),
            Refusal::LeftOut(names) => names.iter().all(|name| {
                self.command.seen.borrow().routes.iter().any(|route| route.node == *name && !self.world.answers(route))
            }),
            Refusal::Unhealthy(Sickness::Silent(name)) => self.is_down(name),
            Refusal::NoGoodState => self.cluster.is_some_and(|at| !self.world.has_good_state(at)),
            Refusal::NoVoterStays => config.voters.iter().all(|id| !self.keeps_vote(&config.name_of(*id))),
            _ => false,
        }
    }

    fn is_true_of_releases(&self, refusal: &Refusal) -> bool {
        let offered = self.command.typed.binary;
        let releases =
            || self.nodes().filter_map(|(host, _)| Some(&self.world.machines[host].record.as_ref()?.release));
        let upgraded = || releases().filter(|release| release.former.is_some());
        match refusal {
            Refusal::OtherUpgradeOpen(route) => {
                self.release(route).is_some_and(|release| release.former.is_some() && release.binary.hash != offered)
            }
            Refusal::TooOld { .. } => {
                self.config().is_some_and(|config| binary(offered).understands() < config.entry_version)
            }
            Refusal::UpgradeIncomplete(route) => {
                let running = self.machine(route).and_then(|machine| Some(&machine.process.as_ref()?.hash));
                upgraded().any(|release| running != Some(&release.binary.hash))
            }
            Refusal::WrongBinary(route) => self.cannot_start(route),
            Refusal::NoUpgrade => upgraded().next().is_none(),
            Refusal::NoWayBack(_) => self.world.has_finish_begun,
            _ => false,
        }
    }

    fn is_true_of_survivors(&self, refusal: &Refusal) -> bool {
        match refusal {
            Refusal::HasMajority => self.works(),
            // The survivors cannot know of a change of the voters that they have missed.
            Refusal::MajoritySurvives(_) => {
                let own = || self.disks().filter(|disk| Some(disk.cluster) == self.cluster);
                let newest = own().map(|disk| disk.index).max();
                let is_intact = |id: NodeId| self.nodes().any(|(_, disk)| disk.id == id && !disk.is_copy);
                own()
                    .filter(|disk| Some(disk.index) == newest)
                    .any(|disk| 2 * disk.voters.iter().filter(|(id, _)| is_intact(*id)).count() > disk.voters.len())
            }
            Refusal::NoSurvivor => {
                let contexts = self.command.run.contexts.borrow();
                let is_wanted = |disk: &Disk| match &contexts[self.command.typed.operator] {
                    Some((id, _)) => cluster_id(disk.cluster).to_string() == *id,
                    None => self.disks().all(|other| other.cluster == disk.cluster),
                };
                self.disks().all(|disk| disk.is_removed && !is_wanted(disk))
            }
            Refusal::AlreadyRecovered { route, .. } => self.disk(route).is_some_and(|disk| disk.successor.is_some()),
            Refusal::OldClusterIsNewer { route, .. } => self.cluster.zip(self.disk(route)).is_some_and(|(at, old)| {
                old.cluster != at && self.world.clusters[at].kept.get(&old.cluster).is_none_or(|kept| old.index > *kept)
            }),
            _ => false,
        }
    }

    fn explain_failure(&self, action: &Action, error: &WorkError) -> bool {
        match error {
            WorkError::NodeFailed(_) => action.starts().iter().any(|start| self.cannot_start(&start.route)),
            _ if self.lacks_majority() => true,
            WorkError::Unhealthy(_) => {
                self.config().is_some_and(|config| config.members.iter().any(|member| self.is_down(&member.name)))
                    || self.is_witness_closed()
            }
            WorkError::NotWritable(_) => self.cluster.is_some_and(|at| self.works() && !self.world.has_good_state(at)),
            WorkError::NodeNeeded { node, .. } => self.is_needed(node),
            WorkError::Behind { node, .. } | WorkError::NotPromoted { node, .. } => self.is_down(node),
            WorkError::UnknownNode(_) => {
                let has_left = |name: &String| self.config().is_some_and(|config| config.member_named(name).is_none());
                !self.goal.names().is_empty() && self.goal.names().iter().all(has_left)
            }
            WorkError::RequestFailed(failure) => match (failure.code, action) {
                (Code::StopRefused, Action::Permit(route)) => self.is_needed(&route.node),
                // The model's leader refuses only a change for which too few voters run.
                (Code::InvalidChange, Action::Change { change: Change::Promote(name), .. }) => self.is_down(name),
                (Code::InvalidChange, Action::Change { .. }) => self.is_a_voter_down(),
                _ => false,
            },
            _ => false,
        }
    }

    /// Whether the goal leaves this voter its vote.
    fn keeps_vote(&self, name: &String) -> bool {
        match self.goal {
            Goal::Pods(PodGoal::Replicas(replicas)) => replicas.needed([name]).is_none() && !self.is_down(name),
            Goal::File(goal) => {
                goal.description.spec.nodes.iter().any(|node| node.name == *name && node.role == MemberRole::Voter)
            }
            _ => true,
        }
    }

    /// Whether the cluster cannot spare this node, and the command can neither change that nor ask for an outage.
    fn is_needed(&self, name: &str) -> bool {
        let Some((at, member)) = self.cluster.zip(self.config().and_then(|config| config.member_named(name))) else {
            return false;
        };
        let allows_no_outage = matches!(self.goal, Goal::Restarted { is_rolling: true, .. });
        !self.world.works_without(at, member.id)
            && (allows_no_outage || self.is_a_voter_down() || self.is_witness_closed())
    }

    fn lacks_majority(&self) -> bool {
        let is_settled = |config: &Config, id: NodeId| self.runs(id) || self.is_down(&config.name_of(id));
        !self.works() && self.config().is_some_and(|config| config.voters.iter().all(|id| is_settled(config, *id)))
    }

    /// Whether a voter is down, and the command could not have begun by demoting such a voter.
    fn is_a_voter_down(&self) -> bool {
        let Some(config) = self.config() else { return false };
        let down: Vec<String> =
            config.voters.iter().map(|id| config.name_of(*id)).filter(|name| self.is_down(name)).collect();
        let wanted = match self.goal {
            Goal::File(goal) => &goal.description.spec.nodes[..],
            Goal::Pods(PodGoal::Roles(file)) => &file.nodes,
            _ => &[],
        };
        !down.is_empty() && !wanted.iter().any(|node| node.role == MemberRole::Learner && down.contains(&node.name))
    }

    /// Whether this member is down, and the command is not to blame for that.
    fn is_down(&self, name: &str) -> bool {
        let member = self.cluster.zip(self.config().and_then(|config| config.member_named(name)));
        member.is_some_and(|(at, member)| {
            // On hosts, a file replaces or removes each member that does not come back.
            let is_replaceable = self.applies_file()
                && self.command.run.placement == Placement::Hosts
                && self.works()
                && self.nodes().all(|(_, disk)| disk.id != member.id);
            !is_replaceable && self.world.host_with(at, member.id).is_none_or(|host| self.stays_down(host))
        })
    }

    /// A command that applies a file must start each node that it can.
    fn stays_down(&self, host: usize) -> bool {
        let must_start = self.applies_file() && self.reached.contains(&host) && !self.world.is_broken(host);
        self.world.machines[host].process.is_none() && !must_start
    }

    fn applies_file(&self) -> bool {
        matches!(self.goal, Goal::File(_) | Goal::Recovered(_))
    }

    fn cannot_start(&self, route: &Route) -> bool {
        self.host(route).is_some_and(|host| self.world.is_broken(host))
    }

    /// A replacement of the cluster has closed it.
    fn is_witness_closed(&self) -> bool {
        self.config().is_some_and(Config::is_pair_with_witness)
            && self.cluster.is_some_and(|at| self.world.clusters[at].witness.is_closed)
    }

    fn has_leader_in_reach(&self) -> bool {
        self.works() && self.nodes().any(|(host, _)| self.world.machines[host].process.is_some())
    }

    fn works(&self) -> bool {
        self.cluster.is_some_and(|at| self.world.works(at))
    }

    fn runs(&self, id: NodeId) -> bool {
        self.cluster.is_some_and(|at| self.world.process(at, id).is_some())
    }

    fn config(&self) -> Option<&Config> {
        Some(&self.world.clusters[self.cluster?].config)
    }

    fn disks(&self) -> impl Iterator<Item = &Disk> {
        self.reached.iter().filter_map(|host| self.world.machines[*host].disk.as_ref())
    }

    /// The nodes in reach that take themselves for members, each with its machine.
    fn nodes(&self) -> impl Iterator<Item = (usize, &Disk)> {
        let disks = self.reached.iter().filter_map(|host| Some((*host, self.world.machines[*host].disk.as_ref()?)));
        disks.filter(|(_, disk)| Some(disk.cluster) == self.cluster && !disk.is_removed)
    }

    fn node(&self, route: &Route) -> Option<&Disk> {
        self.nodes().find(|(host, _)| Some(*host) == self.host(route)).map(|(_, disk)| disk)
    }

    fn host(&self, route: &Route) -> Option<usize> {
        if self.command.run.placement == Placement::Hosts {
            return Some(host_of(route));
        }
        super::local::directory(self.world, &route.node).as_ref().map(host_of)
    }

    fn machine(&self, route: &Route) -> Option<&Machine> {
        Some(&self.world.machines[self.host(route)?])
    }

    fn disk(&self, route: &Route) -> Option<&Disk> {
        self.machine(route)?.disk.as_ref()
    }

    fn release(&self, route: &Route) -> Option<&Release> {
        Some(&self.machine(route)?.record.as_ref()?.release)
    }
}
