//! One command in the model: the backend that the real loop drives, and the checks of each action.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::outline::Outline;
use raftctl_kv::codec::settings::Settings;
use raftctl_raft::PendingPromotion;
use raftctl_raft::{ClusterId, Config, LogId, Member, NodeId, WitnessId};
use raftctl_storage::layout::OldNode;

use super::world::{Cluster, Disk, Witness, World, binary, cluster_id, host_of};
use super::{Rule, Run};
use crate::drive::{Backend, Event, Round, quorum};
use crate::host_record::{HostRecord, Release};
use crate::inventory::Placement;
use crate::operator::Operator;
use crate::plan::action::{Action, Check, NewNode, Origin, SiteAction, Start, WorkstationAction};
use crate::plan::finding::{Question, RestoreLoss, Warning};
use crate::plan::observed::NoLeader;
use crate::plan::remains::Log;
use crate::plan::site::{Offer, Route, Site, SiteState};
use crate::plan::steps::Risk;
use crate::plan::survey::{Known, survey};
use crate::plan::witness::{NamedWitness, WitnessContents};
use crate::plan::{BackupFacts, Goal, Needs, Observed};
use crate::record::FlatSettings;
use crate::spec::{MemberRole, shared_facts};
use crate::work_error::WorkError;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Error {
    Killed,
    /// A request or its reply was lost.
    Lost,
    Refused,
    NotStarted,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let code = match error {
            Error::Killed => Code::Interrupted,
            Error::Lost => Code::OutcomeUnknown,
            Error::Refused => Code::InvalidChange,
            Error::NotStarted => Code::ServiceFailed,
        };
        Failure::new(code, "")
    }
}

/// What an operator types.
#[derive(Clone)]
pub(super) struct Typed {
    pub operator: usize,
    pub goal: Goal,
    pub file: Option<Vec<Route>>,
    pub binary: &'static str,
}

/// What the checks need of the last observation. A whole copy would be slow.
#[derive(Default)]
pub(super) struct Seen {
    pub routes: Vec<Route>,
    /// The listed sites, each with the address of its node.
    listed: Vec<(Route, Option<String>)>,
    first_answering: Option<Route>,
    /// The cluster and the last index of each log.
    logs: Vec<(ClusterId, u64)>,
    has_majority: Option<bool>,
    is_any_running: bool,
}

impl Seen {
    fn of(observed: &Observed) -> Seen {
        let with_address = |site: &Site| (site.route.clone(), site.node().map(|node| node.address.clone()));
        Seen {
            routes: observed.sites.iter().map(|site| site.route.clone()).collect(),
            listed: observed.listed().map(with_address).collect(),
            first_answering: observed.answering().next().map(|site| site.route.clone()),
            logs: observed.remains.logs.iter().map(|log| (log.cluster_id, log.last().index.0)).collect(),
            has_majority: observed.has_majority,
            is_any_running: observed.is_any_running(),
        }
    }
}

pub(super) struct Command<'a> {
    pub run: &'a Run,
    pub typed: &'a Typed,
    pub has_faults: bool,
    pub is_killed: Cell<bool>,
    /// The faults of a scenario. It is called wherever a seed may draw one.
    pub script: &'a dyn Fn(&Command<'_>),
    /// Whether the user has pressed Ctrl-C by now.
    pub has_interrupted: fn(&World) -> bool,
    /// The cluster to which requests go.
    pub cluster: Cell<Option<usize>>,
    pub seen: RefCell<Seen>,
    staged: RefCell<Vec<Route>>,
    /// The old nodes that each host has found running. As in a real command, it searches only at the first look.
    returned: RefCell<BTreeMap<String, Vec<OldNode>>>,
    agreed: RefCell<Vec<Question>>,
    was_warned_of_outage: Cell<bool>,
    /// The survivor that `SaveSurvivor` has read, and the settings in its backup.
    saved: RefCell<Option<(Disk, FlatSettings)>>,
    /// The cluster that `--fresh` replaces, and whether a log or the backup names its witness.
    pub replaced: Cell<Option<(usize, bool)>>,
}

impl<'a> Command<'a> {
    pub fn new(run: &'a Run, typed: &'a Typed, has_faults: bool) -> Command<'a> {
        Command {
            run,
            typed,
            has_faults,
            is_killed: Cell::new(false),
            script: &|_| {},
            has_interrupted: |_| false,
            cluster: Cell::new(None),
            seen: RefCell::default(),
            staged: RefCell::default(),
            returned: RefCell::default(),
            agreed: RefCell::default(),
            was_warned_of_outage: Cell::new(false),
            saved: RefCell::default(),
            replaced: Cell::new(None),
        }
    }

    pub fn alive(&self) -> Result<(), Error> {
        if self.is_killed.get() { Err(Error::Killed) } else { Ok(()) }
    }

    /// Does one request. Afterwards the command may be killed, the reply may be lost, or a host may fail.
    pub fn request(&self, work: impl FnOnce(&mut World) -> Result<(), Error>) -> Result<(), Error> {
        self.alive()?;
        let result = work(&mut self.run.world.borrow_mut());
        self.run.world.borrow_mut().settle();
        self.draw_fault(30)?;
        result
    }

    /// One call in `range` loses its reply, and one breaks a site. Twice as many kill the command.
    pub fn draw_fault(&self, range: usize) -> Result<(), Error> {
        self.let_others_act();
        if self.has_faults {
            match self.run.below(range) {
                0 | 1 => self.is_killed.set(true),
                2 => return Err(Error::Lost),
                3 => self.run.break_a_host(),
                _ => {}
            }
        }
        self.alive()
    }

    pub fn let_others_act(&self) {
        (self.script)(self);
        if self.has_faults {
            self.run.let_rival_act(self.cluster.get());
        }
    }

    /// Hosts work at once, so the failure of one does not stop the others.
    fn on_each<T>(
        &self,
        items: &[T],
        route: fn(&T) -> &Route,
        work: impl Fn(&mut World, &T) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let on_host =
            |item| self.request(|world| if world.answers(route(item)) { work(world, item) } else { Err(Error::Lost) });
        items.iter().map(on_host).collect::<Vec<_>>().into_iter().collect()
    }

    pub fn on_hosts(
        &self,
        routes: &[Route],
        work: impl Fn(&mut World, &Route) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.on_each(routes, |route| route, work)
    }

    pub fn has_agreed(&self, is_it: impl Fn(&Question) -> bool) -> bool {
        self.agreed.borrow().iter().any(is_it)
    }

    pub fn stop(&self, world: &mut World, route: &Route) {
        let Some(cluster) = world.machines[host_of(route)].disk.as_ref().map(|disk| disk.cluster) else { return };
        let has_worked = world.works(cluster);
        world.machines[host_of(route)].process = None;
        let is_small = world.clusters[cluster].config.voters.len() <= 2;
        let is_wanted = match &self.typed.goal {
            Goal::Stopped(_) | Goal::Restarted { is_rolling: false, .. } if self.run.placement == Placement::Local => {
                true
            }
            Goal::Stopped(names) | Goal::Restarted { names, is_rolling: false } => {
                names.is_empty() || is_small && self.was_warned_of_outage.get()
            }
            // Only the nodes of a cluster that was already replaced may still have a majority.
            Goal::Recovered(_)
                if self.cluster.get() == Some(cluster)
                    && self.has_agreed(|asked| matches!(asked, Question::Recover { .. }))
                    && self.seen.borrow().has_majority.is_some() =>
            {
                false
            }
            _ => self.has_agreed(|question| match question {
                Question::Delete(asked) | Question::SetAside(asked) => asked == route,
                Question::Outage | Question::Change(Risk::Outage(_)) => is_small,
                _ => false,
            }),
        };
        // A rollback that has found no majority restarts at once, and its first restarts may bring one back.
        let was_down =
            matches!(self.typed.goal, Goal::Upgraded | Goal::RolledBack { .. }) && self.was_warned_of_outage.get();
        self.run.expect(!has_worked || world.works(cluster) || is_wanted || was_down, Rule::Majority);
    }

    pub fn start(&self, starts: &[Start], restarts: bool) -> Result<(), Error> {
        self.on_each(
            starts,
            |start| &start.route,
            |world, Start { route, release, config, .. }| {
                release.iter().try_for_each(|release| save_release(world, route, release))?;
                if restarts || config.is_some() {
                    self.stop(world, route);
                }
                let disk = world.machines[host_of(route)].disk.as_mut().ok_or(Error::Refused)?;
                config.iter().for_each(|config| disk.config = config.clone());
                if world.start(host_of(route)) { Ok(()) } else { Err(Error::NotStarted) }
            },
        )
    }

    fn retire(&self, world: &mut World, route: &Route, purge: bool) {
        self.stop(world, route);
        let is_member =
            |disk: &Disk| !disk.is_copy && !disk.is_removed && world.clusters[disk.cluster].config.is_member(disk.id);
        let needs_consent = purge || world.machines[host_of(route)].disk.as_ref().is_some_and(is_member);
        let question = if purge { Question::Delete(route.clone()) } else { Question::SetAside(route.clone()) };
        self.run.expect(!needs_consent || self.has_agreed(|asked| *asked == question), Rule::Deletion);
        let is_old = |disk: &Disk| Some(disk.cluster) == self.predecessor(world);
        let is_edit = matches!(&self.typed.goal, Goal::File(goal) if !goal.description.is_fresh);
        self.run.expect(
            !(purge && is_edit && world.machines[host_of(route)].disk.as_ref().is_some_and(is_old)),
            Rule::Deletion,
        );
        self.expect_named_writes(world, route, purge);
        let machine = &mut world.machines[host_of(route)];
        machine.record = None;
        machine.disk = machine.disk.take().filter(|_| !purge).map(|disk| Disk { is_removed: true, ..disk });
    }

    pub fn backup(&self) -> Option<&BackupFacts> {
        if let Goal::File(goal) = &self.typed.goal { goal.backup.as_ref() } else { None }
    }

    /// The node at `route` is about to be stopped for good, or deleted. All entries in the model are acknowledged writes.
    pub fn expect_named_writes(&self, world: &World, route: &Route, purge: bool) {
        let Some(disk) = world.machines[host_of(route)].disk.as_ref().filter(|disk| !disk.is_copy) else { return };
        let is_named = match self.backup().filter(|backup| purge && backup.cluster_id == cluster_id(disk.cluster)) {
            Some(backup) => {
                let names_later = |loss: &RestoreLoss| matches!(loss, RestoreLoss::Later(_) | RestoreLoss::Running);
                disk.index <= backup.outline.last().index.0
                    || self.has_agreed(
                        |asked| matches!(asked, Question::Restore(losses) if losses.iter().any(names_later)),
                    )
            }
            // The question before a deletion names all data.
            None if purge || disk.is_removed => true,
            None => {
                let kept = self.cluster.get().and_then(|at| world.clusters[at].kept.get(&disk.cluster));
                kept.is_none_or(|kept| disk.index <= *kept)
                    || self.has_agreed(|asked| matches!(asked, Question::GiveUp { route: named, .. } if named == route))
            }
        };
        self.run.expect(is_named, Rule::LostWrites);
    }

    /// Notes which cluster the new one replaces, and returns the last write that it has of each earlier cluster.
    fn replace(&self, world: &mut World, source: Option<&Disk>) -> BTreeMap<usize, u64> {
        let old = source.map(|disk| (disk.cluster, disk.witness.is_some())).or(self.replaced.get());
        let Some((old, is_witness_known)) = old else { return BTreeMap::new() };
        let may_stay_open = self.has_agreed(|asked| matches!(asked, Question::LeaveWitnessOpen { .. }));
        world.clusters[old].must_not_continue_alone |= is_witness_known && !may_stay_open;
        let Some(source) = source else {
            let own_backup = self.backup().filter(|backup| backup.cluster_id == cluster_id(old));
            return BTreeMap::from([(old, own_backup.map_or(0, |backup| backup.outline.last().index.0))]);
        };
        let has_successor = world.clusters.iter().any(|cluster| cluster.kept.contains_key(&old));
        let is_named = self.has_agreed(|asked| matches!(asked, Question::RetiredSource(_)));
        self.run
            .expect(source.successor.is_none() && (!source.is_disabled || !has_successor || is_named), Rule::Retired);
        world.clusters[old].kept.clone().into_iter().chain([(old, source.index)]).collect()
    }

    /// Notes the cluster that `--fresh` is about to delete, while its logs still exist.
    fn note_replaced(&self, world: &World, hosts: &Observed) {
        let known = hosts.cluster_id().map(|id| id.to_string()).or(hosts.context_id.clone());
        let old = (0..world.clusters.len()).find(|at| Some(cluster_id(*at).to_string()) == known);
        let knows_witness = |at: usize| {
            let disks = hosts.answering().filter_map(|site| world.machines[host_of(&site.route)].disk.as_ref());
            let newest = disks.filter(|disk| disk.cluster == at).max_by_key(|disk| disk.index);
            let backup = self.backup().filter(|backup| backup.cluster_id == cluster_id(at));
            newest.map_or(backup.is_some_and(|backup| backup.witness.is_some()), |disk| disk.witness.is_some())
        };
        self.replaced.set(old.map(|at| (at, knows_witness(at))));
    }

    /// A member on its host in the file is never given up, whether that host answers or not.
    pub fn expect_dispensable(&self, world: &World, cluster: usize, id: NodeId) {
        let name = world.clusters[cluster].config.name_of(id);
        let is_it = |disk: &Disk| {
            (disk.cluster, disk.id) == (cluster, id) && !disk.is_copy && !disk.is_removed && !disk.was_damaged
        };
        let has_it =
            |route: &Route| route.node == name && world.machines[host_of(route)].disk.as_ref().is_some_and(is_it);
        self.run.expect(!self.typed.file.iter().flatten().any(has_it), Rule::Silence);
    }

    pub fn found_cluster(&self, world: &mut World, new: &NewNode) -> (usize, NodeId) {
        let is_asked = self.has_agreed(|asked| {
            matches!(asked, Question::CreateEmpty | Question::Restore(_) | Question::Recover { .. })
        });
        let has_trace = |route: &Route| {
            let machine = &world.machines[host_of(route)];
            machine.disk.as_ref().is_some_and(|disk| !disk.is_copy)
                || machine.record.is_some() && machine.disk.is_none()
        };
        let has_context = self.run.contexts.borrow()[self.typed.operator].is_some();
        self.run
            .expect(is_asked || !has_context && !self.typed.file.iter().flatten().any(has_trace), Rule::SecondCluster);
        let mut config = Config::of(vec![member(NodeId(1), new)], Vec::new());
        config.entry_version = new.release.former.as_ref().unwrap_or(&new.release.binary).understands();
        let (source, settings) = self.saved.take().unzip();
        let settings = settings.or(self.backup().map(|backup| backup.settings.clone()));
        let mut settings = settings.unwrap_or_else(|| shared_facts(&Settings::default()));
        settings.insert("witness".to_owned(), "off".to_owned());
        let kept = self.replace(world, source.as_ref());
        let witness = Witness::default();
        let next_id_of_source = source.as_ref().map(|disk| world.clusters[disk.cluster].config.next_id);
        world.clusters.push(Cluster {
            config,
            settings,
            leader: None,
            index: 0,
            source,
            next_id_of_source,
            kept,
            witness,
            permit: Default::default(),
            must_not_continue_alone: false,
        });
        self.cluster.set(Some(world.clusters.len() - 1));
        (world.clusters.len() - 1, NodeId(1))
    }

    pub fn create(&self, world: &mut World, new: &NewNode) -> Result<(), Error> {
        let machine = &world.machines[host_of(&new.route)];
        if machine.disk.as_ref().is_some_and(|disk| !disk.is_removed)
            || !hashes(&new.release).all(|hash| machine.binaries.contains(&hash))
        {
            return Err(Error::Refused);
        }
        let (cluster, id) = match &new.origin {
            Origin::Empty | Origin::Backup => self.found_cluster(world, new),
            Origin::Join { node, replaces } => {
                let cluster = self.working(world)?;
                replaces.iter().for_each(|old| self.expect_dispensable(world, cluster, *old));
                (cluster, admit(&mut world.clusters[cluster].config, new, node.role, *replaces)?)
            }
        };
        if self.has_faults && id != NodeId(1) && self.run.below(20) == 0 {
            // The cluster has admitted a node that never gets its directory.
            return Err(Error::Lost);
        }
        write_node(world, new, cluster, id);
        Ok(())
    }

    fn save_survivor(&self, world: &World, route: &Route) -> Result<(), Error> {
        let source = world.machines[host_of(route)].disk.as_ref().ok_or(Error::Refused)?;
        let is_newer = |(id, last): &(ClusterId, u64)| *id == cluster_id(source.cluster) && *last > source.index;
        self.run.expect(source.is_copy || !self.seen.borrow().logs.iter().any(is_newer), Rule::Deletion);
        let has_archive = matches!(&self.typed.goal, Goal::Recovered(file) if file.spec.common.backup.to.is_some());
        // With faults, the old cluster may go on after the check.
        let is_behind = has_archive && !self.has_faults && world.archived(source.cluster) > source.index;
        self.run.expect(!is_behind, Rule::Deletion);
        self.saved.replace(Some((source.clone(), world.clusters[source.cluster].settings.clone())));
        Ok(())
    }

    /// The cluster from whose data the present one was recovered.
    fn predecessor(&self, world: &World) -> Option<usize> {
        Some(world.clusters[self.cluster.get()?].source.as_ref()?.cluster)
    }

    fn delete_context(&self) {
        let deleted = self.run.contexts.borrow_mut()[self.typed.operator].take().map(|(id, _)| id);
        // Until a successor exists, only the context may know the lost machines.
        let has_successor = self.cluster.get().is_some_and(|at| Some(cluster_id(at).to_string()) != deleted);
        self.run.expect(has_successor || matches!(self.typed.goal, Goal::Purged), Rule::OldNodes);
    }

    fn save_context(&self) {
        let routes = self.seen.borrow().listed.clone();
        self.run.contexts.borrow_mut()[self.typed.operator] =
            self.cluster.get().map(|at| (cluster_id(at).to_string(), routes));
    }

    pub fn working(&self, world: &World) -> Result<usize, Error> {
        self.alive()?;
        self.cluster.get().filter(|cluster| world.works(*cluster)).ok_or(Error::Lost)
    }

    fn visit(&self, world: &World, route: &Route) -> Site {
        let mut site = world.site(route);
        if site.answers() {
            let mut searches = self.returned.borrow_mut();
            site.host.returned = searches.entry(route.destination.clone()).or_insert(site.host.returned).clone();
        }
        let hash = self.typed.binary;
        let staged = self.staged.borrow().contains(&site.route).then(|| binary(hash));
        site.host.offer = Some(Offer { hash: hash.to_owned(), shown: hash.to_owned(), staged });
        site
    }
}

/// Gives a site the directory and the record of a new node.
pub(super) fn write_node(world: &mut World, new: &NewNode, cluster: usize, id: NodeId) {
    let NewNode { route, data_dir, config, release, files, .. } = new.clone();
    let (name, voters) = (route.node.clone(), vec![(NodeId(1), route.node.clone())]);
    let machine = &mut world.machines[host_of(&route)];
    let record = HostRecord::new("prod", &name, data_dir, release);
    machine.record = Some(HostRecord { cluster_id: Some(cluster_id(cluster).to_string()), files, ..record });
    machine.disk = Some(Disk {
        cluster,
        id,
        name,
        config,
        index: 0,
        voters,
        members: Vec::new(),
        entry_version: 0,
        witness: None,
        is_removed: false,
        is_disabled: false,
        successor: None,
        is_copy: false,
        damage: None,
        was_damaged: false,
    });
}

pub(super) fn member(id: NodeId, new: &NewNode) -> Member {
    Member { id, name: new.route.node.clone(), address: new.config.advertised().unwrap(), storage: Default::default() }
}

pub(super) fn admit(
    config: &mut Config,
    new: &NewNode,
    role: MemberRole,
    replaces: Option<NodeId>,
) -> Result<NodeId, Error> {
    if let Some(namesake) = config.members.iter_mut().find(|member| member.name == new.route.node) {
        if Some(namesake.id) != replaces {
            return Err(Error::Refused);
        }
        namesake.name.push_str("-old");
    }
    let id = config.next_id;
    config.next_id = NodeId(id.0 + 1);
    config.members.push(member(id, new));
    config.learners.push(id);
    config.rising.extend((role == MemberRole::Voter).then_some(PendingPromotion { id, replaces }));
    Ok(id)
}

fn record<'a>(world: &'a mut World, route: &Route) -> Result<&'a mut HostRecord, Error> {
    world.machines[host_of(route)].record.as_mut().ok_or(Error::Refused)
}

fn hashes(release: &Release) -> impl Iterator<Item = String> {
    release.former.iter().chain([&release.binary]).map(|binary| binary.hash.clone())
}

fn save_release(world: &mut World, route: &Route, release: &Release) -> Result<(), Error> {
    if !hashes(release).all(|hash| world.machines[host_of(route)].binaries.contains(&hash)) {
        return Err(Error::Refused);
    }
    record(world, route).map(|record| record.release = release.clone())
}

pub(super) fn log_of(world: &World, site: &Site) -> Option<Log> {
    let disk = world.machines[host_of(&site.route)].disk.as_ref()?;
    let id = cluster_id(disk.cluster);
    let last = LogId::new(disk.index, 1);
    let witness = |address: &String| NamedWitness {
        is_in_use: disk.voters.len() == 2,
        ..NamedWitness::at(id, address, WitnessId::NONE)
    };
    Some(Log {
        route: site.route.clone(),
        directory: site.directory(),
        record: site.record.clone(),
        cluster_id: id,
        node: disk.id,
        outline: Outline::ending_at(last),
        last_write: last,
        time: None,
        voter_sets: vec![disk.voters.clone()],
        members: disk.members.clone(),
        witnesses: disk.witness.iter().map(witness).collect(),
        stores: Vec::new(),
        can_vote: !disk.is_removed && !disk.is_copy,
        is_running: site.has_process(),
        is_retired: disk.is_removed,
        successor: disk.successor.clone(),
        damage: None,
    })
}

fn witness_of<'a>(world: &'a mut World, named: &NamedWitness) -> Result<&'a mut Witness, String> {
    let at = (0..world.clusters.len()).find(|at| cluster_id(*at).to_string() == named.cluster_id);
    let at = at.filter(|_| !world.are_witnesses_hidden).ok_or("does not answer")?;
    Ok(&mut world.clusters[at].witness)
}

impl Command<'_> {
    fn observe_hosts(&self, needs: Needs) -> Result<Observed, Failure> {
        let world = self.run.world.borrow();
        let (context_id, context_hosts) = self.run.contexts.borrow()[self.typed.operator].clone().unzip();
        let (cluster, file) = ("prod".to_owned(), self.typed.file.clone());
        let seeks_survivors = matches!(self.typed.goal, Goal::Recovered(_));
        let known = Known {
            seeks_survivors,
            cluster,
            file,
            context_id,
            context_hosts: context_hosts.unwrap_or_default(),
            now_s: 0,
        };
        let mut hosts = survey(&known, &mut |routes| routes.iter().map(|route| self.visit(&world, route)).collect());
        self.cluster.set((0..world.clusters.len()).find(|at| hosts.cluster_id() == Some(cluster_id(*at))));
        if let Some(at) = self.cluster.get().filter(|_| hosts.is_any_running()) {
            hosts.leader = world.leader(at).filter(|_| needs.leader.is_some()).ok_or(NoLeader::NoAnswer);
            hosts.keeping_up = quorum::keeping_up(self, &hosts)?;
            if needs.majority {
                hosts.has_majority = quorum::has_majority(self, Duration::ZERO)?;
            }
        }
        let disks = hosts.nodes().filter_map(|(site, _)| world.machines[host_of(&site.route)].disk.as_ref());
        hosts.damaged = disks.filter_map(Disk::as_damaged).collect();
        let is_read = |site: &&Site| needs.logs || needs.old_logs && matches!(site.state, SiteState::Replaced(_));
        hosts.remains.logs = hosts.answering().filter(is_read).filter_map(|site| log_of(&world, site)).collect();
        if needs.logs && matches!(self.typed.goal, Goal::File(_)) {
            self.note_replaced(&world, &hosts);
        }
        Ok(hosts)
    }

    pub fn act_on_hosts(&self, action: &SiteAction) -> Result<(), Error> {
        match action {
            SiteAction::Start(starts) => self.start(starts, false),
            SiteAction::Restart(starts) => self.start(starts, true),
            SiteAction::TryStart(starts) => self.start(starts, false).or_else(|_| self.alive()),
            SiteAction::Stop(routes) | SiteAction::StopAll(routes) => self.on_hosts(routes, |world, route| {
                self.stop(world, route);
                Ok(())
            }),
            SiteAction::Stage(routes) => self.on_hosts(routes, |world, route| {
                world.machines[host_of(route)].binaries.insert(self.typed.binary.to_owned());
                self.staged.borrow_mut().push(route.clone());
                Ok(())
            }),
            SiteAction::CopyRelease { to, release, .. } => self.on_hosts(std::slice::from_ref(to), |world, route| {
                world.machines[host_of(route)].binaries.extend(hashes(release));
                Ok(())
            }),
            SiteAction::Clean(routes) => self.on_hosts(routes, |world, route| {
                let machine = &mut world.machines[host_of(route)];
                machine.binaries.retain(|kept| {
                    machine.record.iter().any(|record| hashes(&record.release).any(|hash| hash == *kept))
                });
                Ok(())
            }),
            SiteAction::Create(new) => {
                self.on_hosts(std::slice::from_ref(&new.route), |world, _| self.create(world, new))
            }
            SiteAction::SaveFiles { routes, files } => {
                self.on_hosts(routes, |world, route| record(world, route).map(|record| record.files = files.clone()))
            }
            SiteAction::SaveReleases(releases) => self.on_each(
                releases,
                |(route, _)| route,
                |world, (route, release)| {
                    world.has_finish_begun |= matches!(self.typed.goal, Goal::Finished);
                    save_release(world, route, release)
                },
            ),
            SiteAction::Retire { routes, purge } => self.on_hosts(routes, |world, route| {
                self.retire(world, route, *purge);
                Ok(())
            }),
            SiteAction::SetAside { route, .. } => self.on_hosts(std::slice::from_ref(route), |world, route| {
                self.set_aside(world, route);
                Ok(())
            }),
            SiteAction::Disable(routes) => self.on_hosts(routes, |world, route| {
                let record = world.machines[host_of(route)].record.clone();
                self.retire(world, route, false);
                let machine = &mut world.machines[host_of(route)];
                machine.record = record;
                machine.disk.iter_mut().for_each(|disk| disk.is_disabled = true);
                Ok(())
            }),
            SiteAction::NoteSuccessor { routes, .. } => {
                let noted = self.on_hosts(routes, |world, route| {
                    let disk = world.machines[host_of(route)].disk.as_mut().ok_or(Error::Refused)?;
                    disk.successor = Some("another cluster".to_owned());
                    Ok(())
                });
                noted.or_else(|_| self.alive())
            }
            SiteAction::SaveSurvivor { route, .. } => {
                self.on_hosts(std::slice::from_ref(route), |world, _| self.save_survivor(world, route))
            }
            _ => self.request(|_| Ok(())),
        }
    }
}

impl Backend for Command<'_> {
    fn placement(&self) -> Placement {
        self.run.placement
    }

    fn observe(&self, needs: Needs) -> Result<Observed, Failure> {
        self.alive()?;
        let observed = match self.run.placement {
            Placement::Local => self.observe_directories(needs)?,
            Placement::Hosts => self.observe_hosts(needs)?,
            Placement::Pods => self.observe_pods(),
        };
        self.seen.replace(Seen::of(&observed));
        Ok(observed)
    }

    fn begin(&self, action: &Action) -> Result<(), Failure> {
        super::effect(action).into_iter().for_each(|effect| self.run.note(|| format!("  {effect}")));
        Ok(())
    }

    fn act(&self, action: &SiteAction) -> Result<(), WorkError> {
        let result = match self.run.placement {
            Placement::Local => self.act_on_directories(action),
            Placement::Hosts => self.act_on_hosts(action),
            Placement::Pods => panic!("no plan for pods acts on their sites: {action:?}"),
        };
        match result {
            Err(Error::NotStarted) => Err(WorkError::NodeFailed(Error::NotStarted.into())),
            other => Ok(other.map_err(Failure::from)?),
        }
    }

    fn act_on_workstation(&self, action: WorkstationAction) -> Result<(), Failure> {
        let is_local = self.run.placement == Placement::Local;
        Ok(match action {
            WorkstationAction::DeleteContext if is_local => self.request(|world| self.delete_directories(world)),
            WorkstationAction::DeleteContext => self.alive().map(|()| self.delete_context()),
            WorkstationAction::SaveContext if !is_local => self.alive().map(|()| self.save_context()),
            WorkstationAction::SaveContext | WorkstationAction::SaveBackup => self.request(|_| Ok(())),
        }?)
    }

    fn check(&self, check: &Check, round: &Round) -> Result<(), Failure> {
        if let Check::Store { routes, .. } = check
            && !routes.iter().all(|route| self.run.world.borrow().answers(route))
        {
            return Err(Error::Lost.into());
        }
        if let Check::Replacement { ended: check } = check {
            self.check_replacement(*check, round)?;
        }
        Ok(self.alive()?)
    }

    fn read_witness(&self, named: &NamedWitness) -> Result<(Route, WitnessContents), String> {
        let Witness { owner, is_closed } = *witness_of(&mut self.run.world.borrow_mut(), named)?;
        let route = self.seen.borrow().first_answering.clone().ok_or("no host answers")?;
        let owner = owner.filter(|_| !is_closed).map(|id| id.0);
        Ok((route, WitnessContents { version: 1, is_closed, owner, listed: LogId::ZERO }))
    }

    fn close_witness(&self, route: &Route, named: &NamedWitness) -> Result<(), String> {
        let close = |world: &mut World, _: &Route| {
            witness_of(world, named).map(|witness| witness.is_closed = true).map_err(|_| Error::Lost)
        };
        let closed = match self.run.placement {
            Placement::Hosts => self.on_hosts(std::slice::from_ref(route), close),
            _ => self.request(|world| close(world, route)),
        };
        closed.map_err(|error| format!("{error:?}"))
    }

    fn operator(&self) -> Result<Box<dyn Operator + '_>, Failure> {
        self.alive()?;
        Ok(Box::new(self))
    }

    fn knows_leader(&self, _: Duration) -> Result<bool, Failure> {
        self.alive()?;
        Ok(self.working(&self.run.world.borrow()).is_ok())
    }

    fn is_interrupted(&self) -> bool {
        (self.has_interrupted)(&self.run.world.borrow())
    }

    fn confirm(&self, questions: &[Question]) -> Result<(), Failure> {
        self.run.note(|| format!("  asks {questions:?}"));
        if questions.iter().any(|asked| matches!(asked, Question::Recover { .. })) {
            let is_working = self.seen.borrow().is_any_running && self.working(&self.run.world.borrow()).is_ok();
            self.run.expect(!is_working, Rule::SecondCluster);
            if self.prompts() && self.run.below(3) == 0 {
                self.run.end_faults();
            }
        }
        self.agreed.borrow_mut().extend_from_slice(questions);
        Ok(self.alive()?)
    }

    fn prompts(&self) -> bool {
        self.has_faults
    }

    fn report(&self, event: Event<'_>) {
        match event {
            Event::Warning(Warning::WritesWait) => self.was_warned_of_outage.set(true),
            Event::Warning(Warning::RestartAtOnce | Warning::LogFormatUnknown) => {
                self.was_warned_of_outage.set(self.working(&self.run.world.borrow()).is_err())
            }
            _ => {}
        }
    }
}
