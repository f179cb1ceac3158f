//! A cluster on this machine in the model. Each directory is a machine of the world, and one that `is_off` cannot be read.

use raftctl_diagnostic::Failure;
use raftctl_raft::NodeId;

use super::command::{Command, Error, Typed, admit, log_of, write_node};
use super::world::{self, Machine, OLD, World, binary, cluster_id, host_of};
use super::{COMMANDS, File, Rule, Run, TEMPLATES};
use crate::drive::Driver;
use crate::host_record::{AppliedFiles, Release};
use crate::inventory::Placement;
use crate::plan::action::{NewNode, Origin, SiteAction, Start, WorkstationAction};
use crate::plan::comparison::needs_stored_config;
use crate::plan::finding::Question;
use crate::plan::observed::{ClusterDirectory, NoLeader};
use crate::plan::site::{Node, Route, Site, SiteState};
use crate::plan::steps::Risk;
use crate::plan::{FileGoal, Goal, Needs, Observed, Patience};
use crate::spec::{MemberRole, NodeConfig, WITNESS, shared_facts};

/// The directory with the name of this node, as a route of the model.
pub(super) fn directory(world: &World, node: &str) -> Option<Route> {
    let has_it = |machine: &Machine| machine.disk.as_ref().is_some_and(|disk| disk.name == node);
    world.machines.iter().position(has_it).map(|host| Route::new(node, &world.destination(host), true))
}

fn site(machine: &Machine) -> Option<Site> {
    let disk = machine.disk.as_ref()?;
    let node = Node::without_service(&disk.name, disk.id, disk.config.clone(), machine.process.is_some());
    let node = Node { can_start: !machine.is_off, ..node };
    let route = Route { is_listed: !disk.is_removed, ..Route::here(&disk.name) };
    Some(Site::without_service(route, if disk.is_removed { SiteState::Former(node) } else { SiteState::Member(node) }))
}

/// The same node in a new directory, on a free port.
pub(super) fn in_new_site(world: &mut World, new: &NewNode, name: &str) -> NewNode {
    let route = world.add_site(name);
    let listen = Some(([127, 0, 0, 1], 7_100 + u16::try_from(host_of(&route)).unwrap()).into());
    NewNode {
        route,
        config: NodeConfig { listen, ..new.config.clone() },
        release: Release::of(binary(OLD)),
        ..new.clone()
    }
}

impl Command<'_> {
    pub fn observe_directories(&self, needs: Needs) -> Result<Observed, Failure> {
        let world = self.run.world.borrow();
        let mut observed = Observed::new("prod", Placement::Local);
        let Some(files) = world.local_files.clone() else { return Ok(observed) };
        let at = world.clusters.len() - 1;
        self.cluster.set(Some(at));
        let mut directory = ClusterDirectory { files, ..ClusterDirectory::default() };
        if needs.logs {
            if self.backup().is_some() {
                directory.cluster_id = Some(cluster_id(at));
                let sites =
                    (0..world.machines.len()).map(|host| world.site(&Route::new("", &world.destination(host), true)));
                observed.remains.logs = sites.filter(Site::answers).filter_map(|site| log_of(&world, &site)).collect();
            }
            observed.directory = Some(directory);
            return Ok(observed);
        }
        observed.sites = world.machines.iter().filter_map(site).collect();
        if self.typed.goal.description().is_some() {
            let missing = world
                .set_aside
                .iter()
                .filter(|disk| disk.cluster == at && self::directory(&world, &disk.name).is_none());
            let disks = world.machines.iter().filter_map(|machine| machine.disk.as_ref());
            observed.damaged = disks.chain(missing).filter_map(world::Disk::as_damaged).collect();
        }
        observed.directory = Some(directory);
        observed.leader = world.leader(at).filter(|_| needs.leader.is_some()).ok_or(NoLeader::NoAnswer);
        let Some(config) = observed.config() else {
            if needs.leader == Some(Patience::Full) {
                return Err(Error::Lost.into());
            }
            let description = self.typed.goal.description();
            if description.is_some_and(|description| needs_stored_config(&description.spec, &observed)) {
                observed.directory.as_mut().unwrap().stored_config = Some(world.clusters[at].config.clone());
            }
            return Ok(observed);
        };
        let is_silent_newcomer = |id: &NodeId| !observed.has_member(*id);
        observed.silent_newcomers = config.learners.iter().copied().filter(is_silent_newcomer).collect();
        Ok(observed)
    }

    pub fn act_on_directories(&self, action: &SiteAction) -> Result<(), Error> {
        match action {
            SiteAction::Start(starts) => self.start_processes(starts, false),
            SiteAction::Restart(starts) => self.start_processes(starts, true),
            SiteAction::TryStart(starts) => self.start_processes(starts, false).or_else(|_| self.alive()),
            SiteAction::Stop(routes) | SiteAction::StopAll(routes) => self.request(|world| {
                for route in routes {
                    directory(world, &route.node).into_iter().for_each(|route| self.stop(world, &route));
                }
                Ok(())
            }),
            SiteAction::Create(new) => self.request(|world| match &new.origin {
                Origin::Join { .. } => self.join_here(world, new),
                Origin::Empty | Origin::Backup => self.create_here(world, new),
            }),
            SiteAction::SaveFiles { files, .. } => self.request(|world| {
                let AppliedFiles { applied, unfinished, .. } = files.clone();
                world.local_files = Some(AppliedFiles { applied, unfinished, ..AppliedFiles::default() });
                Ok(())
            }),
            SiteAction::Retire { routes, purge } => self.request(|world| {
                routes.iter().for_each(|route| self.retire_directory(world, &route.node, *purge));
                Ok(())
            }),
            SiteAction::SetAside { route, .. } => self.request(|world| {
                if let Some(route) = directory(world, &route.node) {
                    self.set_aside(world, &route);
                    world.set_aside.extend(world.machines[host_of(&route)].disk.take());
                }
                Ok(())
            }),
            SiteAction::Clean(_)
            | SiteAction::MarkArchive(_)
            | SiteAction::TryBackup { .. }
            | SiteAction::TryPrograms(_) => self.alive(),
            other => panic!("a local plan has the action {other:?}"),
        }
    }

    fn start_processes(&self, starts: &[Start], restarts: bool) -> Result<(), Error> {
        let start_one = |world: &mut World, start: &Start| {
            let route = directory(world, &start.route.node).ok_or(Error::NotStarted)?;
            if restarts {
                self.stop(world, &route);
            }
            let machine = &mut world.machines[host_of(&route)];
            let disk = machine.disk.as_mut().unwrap();
            start
                .config
                .iter()
                .for_each(|config| disk.config = NodeConfig { listen: disk.config.listen, ..config.clone() });
            let has_started = world.start(host_of(&route));
            has_started.then_some(()).ok_or(Error::NotStarted)
        };
        self.request(|world| {
            starts.iter().map(|start| start_one(world, start)).collect::<Vec<_>>().into_iter().collect()
        })
    }

    fn create_here(&self, world: &mut World, new: &NewNode) -> Result<(), Error> {
        self.run.expect(world.local_files.is_none(), Rule::SecondCluster);
        let spec = &self.typed.goal.description().unwrap().spec;
        let first = in_new_site(world, new, &new.route.node);
        let (at, id) = self.found_cluster(world, &first);
        write_node(world, &first, at, id);
        for route in &new.cofounders {
            let node = in_new_site(world, new, &route.node);
            let role = spec.nodes.iter().find(|node| node.name == route.node).unwrap().role;
            let config = &mut world.clusters[at].config;
            let id = admit(config, &node, role, None)?;
            world::set_vote(config, id, role == MemberRole::Voter);
            write_node(world, &node, at, id);
        }
        // Only a leader can set the witness, so the new cluster has the file without it.
        let without_witness = [(WITNESS.key.to_owned(), WITNESS.text(&None))];
        world.clusters[at].settings = shared_facts(&spec.settings).into_iter().chain(without_witness.clone()).collect();
        let applied = spec.facts().into_iter().chain(without_witness).collect();
        world.local_files = Some(AppliedFiles { applied, ..AppliedFiles::default() });
        Ok(())
    }

    fn join_here(&self, world: &mut World, new: &NewNode) -> Result<(), Error> {
        let Origin::Join { node, replaces } = &new.origin else { return Err(Error::Refused) };
        let at = self.working(world)?;
        if let Some(old) = directory(world, &node.name) {
            let id = world.machines[host_of(&old)].disk.as_ref().unwrap().id;
            self.run.expect(!world.clusters[at].config.is_member(id), Rule::Deletion);
            world.machines[host_of(&old)] = Machine::default();
        }
        // The joining of this learner was interrupted.
        let config = &mut world.clusters[at].config;
        if let Some(id) = config.member_named(&node.name).map(|member| member.id).filter(|id| !config.is_voter(*id)) {
            world::remove(config, id);
        }
        let placed = in_new_site(world, new, &node.name);
        let id = admit(&mut world.clusters[at].config, &placed, node.role, *replaces)?;
        write_node(world, &placed, at, id);
        Ok(())
    }

    fn retire_directory(&self, world: &mut World, name: &str, purge: bool) {
        let Some(route) = directory(world, name) else { return };
        let machine = &mut world.machines[host_of(&route)];
        let disk = machine.disk.as_mut().unwrap();
        let is_named = self.has_agreed(
            |asked| matches!(asked, Question::Change(Risk::Remove(old) | Risk::Replace { old, .. }) if old == name),
        );
        self.run.expect(is_named && !world.clusters[disk.cluster].config.is_member(disk.id), Rule::Deletion);
        disk.is_removed = true;
        machine.process = None;
        machine.disk.take_if(|_| purge);
    }

    pub fn delete_directories(&self, world: &mut World) -> Result<(), Error> {
        self.run.expect(self.has_agreed(|asked| *asked == Question::DeleteContext), Rule::Deletion);
        for host in (0..world.machines.len()).filter(|host| !world.machines[*host].is_off) {
            self.expect_named_writes(world, &Route::new("", &world.destination(host), true), true);
        }
        world.machines.clear();
        world.local_files = None;
        Ok(())
    }
}

impl Run {
    /// A process crashes, or its directory is damaged or repaired.
    pub fn break_a_directory(&self) {
        let mut world = self.world.borrow_mut();
        if world.machines.is_empty() {
            return;
        }
        let host = self.below(world.machines.len());
        let is_damaged = self.below(3) == 0;
        self.note(|| format!("directory {host} has crashed (damaged: {is_damaged})"));
        world.machines[host].is_off = is_damaged;
        world.machines[host].process = None;
        world.settle();
    }

    fn local_goal(&self, file: &mut File, choice: usize) -> Goal {
        let existing = self.world.borrow().machines.iter().filter_map(site).collect::<Vec<_>>();
        let existing = existing.iter().filter(|site| site.node().is_some() && self.below(3) == 0);
        let names = existing.map(|site| site.route.node.clone()).collect();
        match choice {
            0..=8 => {
                (0..self.below(3)).filter(|_| choice > 0).for_each(|_| self.edit(file));
                // Nodes on one machine cannot share the fixed port of the last template.
                file.template %= TEMPLATES.len() - 1;
                let mut description = self.description(file);
                description.is_fresh = choice >= 7;
                let backup = self.backups.borrow().last().filter(|_| choice == 8).cloned();
                Goal::File(Box::new(FileGoal { description, purge: choice == 6, adopts: false, backup }))
            }
            9 | 10 => Goal::Voters { count: 1 + self.below(5), purge: choice == 10 },
            11 => Goal::Running(names),
            12 | 13 => Goal::Stopped(names),
            14 | 15 => Goal::Restarted { names, is_rolling: choice == 14 },
            _ => Goal::Purged,
        }
    }

    pub fn play_local(&self, mut file: File) {
        for turn in 0..=COMMANDS {
            self.save_backup();
            (0..self.below(5).saturating_sub(2)).for_each(|_| self.break_a_directory());
            self.maybe_damage_a_node();
            let exists = self.world.borrow().local_files.is_some();
            let goal = self.local_goal(&mut file, if turn == 0 || !exists { 0 } else { self.below(17) });
            let typed = Typed { operator: 0, goal, file: None, binary: OLD };
            if self.command(&typed, self.below(2) == 0).is_err() && self.below(4) > 0 {
                self.end_faults();
                // `command` has judged the result.
                let _ = self.command(&typed, false);
            }
        }
    }
}

#[test]
fn an_interruption_does_not_leave_the_directory_of_a_removed_node_behind() {
    let run = Run::new(0, false);
    let typed = |goal| Typed { operator: 0, goal, file: None, binary: OLD };
    let mut file = File { template: 0, nodes: (0..3).map(|host| (host + 1, host, MemberRole::Voter)).collect() };
    run.command(&typed(run.local_goal(&mut file, 0)), false).unwrap();

    let scale = typed(Goal::Voters { count: 1, purge: true });
    let mut command = Command::new(&run, &scale, false);
    command.has_interrupted = |world| world.clusters[0].config.members.len() < 3;
    assert!(Driver::new(scale.goal.clone()).reach(&command).is_err());
    assert_eq!(run.world.borrow().machines.iter().filter_map(site).count(), 2);
}

#[test]
fn a_new_file_is_recorded_before_its_changes_begin() {
    let run = Run::new(0, false);
    let typed = |goal| Typed { operator: 0, goal, file: None, binary: OLD };
    let mut file = File { template: 0, nodes: vec![(1, 0, MemberRole::Voter)] };
    run.command(&typed(run.local_goal(&mut file, 0)), false).unwrap();

    file.nodes.push((2, 1, MemberRole::Voter));
    let mut description = run.description(&file);
    description.file = Some("new.yaml".into());
    let up = typed(Goal::File(Box::new(FileGoal { description, purge: false, adopts: true, backup: None })));
    let round = Driver::new(up.goal.clone()).look(&Command::new(&run, &up, false)).unwrap();
    assert_eq!(round.plan.actions[0], WorkstationAction::SaveContext.into());
}
