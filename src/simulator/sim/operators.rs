//! Operators of a simulated cluster. They add, invite, promote, demote, remove and replace nodes while everything else
//! goes on.
//!
//! As in reality, nodes often refuse what operators ask for, and sometimes never answer. Operators avoid one thing, which
//! no cluster survives: a configuration whose quorums all need a node that has lost its disk. When a node reports that a
//! change is committed, the simulator checks that the committed configuration has the change.

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_kv::codec::Settings;
use raftctl_raft::quorum::majority;
use raftctl_raft::{Change, Config, Goal, Index, Invitation, InvitationId, LogId, NodeId, Time, TrustChange};
use raftctl_replica::{ChangeOutcome, ChangeTicket, Input};

use super::checkers::Checked;
use super::plan::Fault;
use super::script::Violation;
use super::world::{NEWCOMERS_MAX, SimulatedCluster};

/// Number of voters and learners from which on operators add no more.
const VOTERS_MAX: usize = 7;

/// Requests of operators that are not answered yet, and the invitations that exist.
#[derive(Debug, Default)]
pub(super) struct Operators {
    tickets: ChangeTicket,
    open: BTreeMap<ChangeTicket, OpenRequest>,
    issued: Vec<Issued>,
}

/// An invitation, and the places of the machines that hold it.
#[derive(Clone, Debug)]
struct Issued {
    id: InvitationId,
    goal: Goal,
    holders: Vec<usize>,
}

#[derive(Debug)]
struct OpenRequest {
    at: usize,
    /// None for a change of settings.
    change: Option<Change>,
}

impl Operators {
    /// Whether every request is answered or lost. Some changes may still be in a log.
    pub(super) fn are_done(&self) -> bool {
        self.open.is_empty()
    }

    /// Whether this node still has to answer a request.
    fn wait_for(&self, at: usize) -> bool {
        self.open.values().any(|asked| asked.at == at)
    }

    /// The process that got these requests has ended.
    pub(super) fn lose(&mut self, at: usize) {
        self.open.retain(|_, asked| asked.at != at);
    }
}

impl SimulatedCluster {
    /// An operator asks the leader for a random change, or sometimes a node that does not lead.
    pub(super) fn strike_members(&mut self) -> Checked {
        if self.now.since(Time::default()) >= self.plan.span {
            return Ok(());
        }
        let Some(leader) = self.leader() else { return Ok(()) };
        let core = self.machines[leader].process.as_ref().expect("the leader runs").replica.core();
        let (config, in_force) = (core.config().clone(), core.config_id());
        let Some(change) = self.choose_change(&config, leader) else { return Ok(()) };
        let at = if self.fault_rng.below(8) == 0 {
            self.fault_rng.below(self.machines.len() as u64) as usize
        } else {
            leader
        };
        // Where disks were lost, the change is safe only with the configuration that it was checked against, so it
        // names that one.
        let is_exact = (0..self.machines.len()).any(|at| self.may_lack_data(at)) || self.fault_rng.coin();
        self.ask_change(at, change, is_exact.then_some(in_force))
    }

    /// An operator changes the timing of elections and heartbeats, the limit on bytes in flight, the length of the
    /// history and the use of leases. A timeout never exceeds the one of the plan, by which the world decides whether a
    /// node is late.
    pub(super) fn strike_settings(&mut self) -> Checked {
        let Some(leader) = self.leader().filter(|_| self.now.since(Time::default()) < self.plan.span) else {
            return Ok(());
        };
        let usual = self.plan.settings.clone();
        let election_timeout = usual.election_timeout / *self.fault_rng.pick(&[1, 1, 2, 4]);
        let settings = Box::new(Settings {
            election_timeout,
            heartbeat_interval: election_timeout / *self.fault_rng.pick(&[5, 8, 10]),
            lease_reads: usual.lease_reads && self.fault_rng.below(4) != 0,
            max_inflight_bytes: *self.fault_rng.pick(&[400, 1 << 20]),
            history_changes: *self.fault_rng.pick(&[3, 6, usual.history_changes]),
            ..usual
        });
        let replica = &self.machines[leader].process.as_ref().expect("the leader runs").replica;
        if replica.may_change_settings(&settings).is_err() {
            return Ok(());
        }
        let ticket = self.open_ticket(leader, &settings, None);
        self.input(leader, Input::ChangeSettings { ticket, settings, by: "operator".to_owned(), only_if: None })
    }

    /// An operator removes the witness, or sets another one, if the leader allows that now.
    pub(super) fn strike_new_witness(&mut self) -> Checked {
        let Some(leader) = self.leader().filter(|_| self.now.since(Time::default()) < self.plan.span) else {
            return Ok(());
        };
        let (machine, now) = (&self.machines[leader], self.machines[leader].clock.local(self.now));
        let replica = &machine.process.as_ref().expect("the leader runs").replica;
        let core = replica.core();
        if replica.may_change_witness(now).is_err() || core.config_index() > core.commit() {
            return Ok(());
        }
        let change = match core.config().witness() {
            Some(_) => Change::SetWitness(String::new()),
            None => self.create_witness(leader, self.operators.tickets),
        };
        self.ask_change(leader, change, None)
    }

    /// Leaves a joint configuration that does not leave by itself.
    pub(super) fn leave_if_joint(&mut self) -> Checked {
        let Some(leader) = self.leader() else { return Ok(()) };
        let core = self.machines[leader].process.as_ref().expect("the leader runs").replica.core();
        let waits = core.config().is_joint() && !core.config().auto_leave && core.config_index() <= core.commit();
        if waits && !self.operators.wait_for(leader) { self.ask_change(leader, Change::Leave, None) } else { Ok(()) }
    }

    pub(super) fn ask_change(&mut self, at: usize, change: Change, only_if: Option<LogId>) -> Checked {
        if !self.machines[at].is_up() {
            return Ok(());
        }
        let ticket = self.open_ticket(at, &change, Some(change.clone()));
        self.input(at, Input::Change { ticket, change, only_if })
    }

    /// Records that an operator asks for `what`, so that the outcome is expected.
    fn open_ticket(&mut self, at: usize, what: &impl core::fmt::Debug, change: Option<Change>) -> ChangeTicket {
        self.operators.tickets += 1;
        let (ticket, id) = (self.operators.tickets, self.machines[at].id);
        self.trace.event(self.now, 8, ticket);
        self.trace.line(self.now, || format!("  an operator asks {id} for {what:?}"));
        self.operators.open.insert(ticket, OpenRequest { at, change });
        ticket
    }

    fn choose_change(&mut self, config: &Config, leader: usize) -> Option<Change> {
        if config.is_joint() {
            return Some(Change::Leave);
        }
        let members: Vec<NodeId> = config.members.iter().map(|member| member.id).collect();
        let kind = if config.voters.len() < 3 { self.fault_rng.below(5) } else { self.fault_rng.below(11) };
        let pick = |world: &mut SimulatedCluster, list: &[NodeId]| {
            (!list.is_empty()).then(|| list[world.fault_rng.below(list.len() as u64) as usize])
        };
        let change = match kind {
            0..=2 => return self.choose_learner(config),
            3 | 4 => Change::Promote { id: pick(self, &config.learners)? },
            5 => Change::Demote { id: pick(self, &config.voters)? },
            6 => Change::Remove { id: self.machines[leader].id },
            7 | 8 => {
                let lost: Vec<NodeId> = members.iter().copied().filter(|id| self.may_member_lack_data(*id)).collect();
                let list = if lost.is_empty() { &members } else { &lost };
                Change::Remove { id: pick(self, list)? }
            }
            _ => self.choose_replacement(&members),
        };
        self.change_keeps_quorum(config, &change).then_some(change)
    }

    /// Makes a machine that is no member yet a learner.
    fn choose_learner(&mut self, config: &Config) -> Option<Change> {
        let at = *self.newcomers(config, 1).first()?;
        let goal = self.choose_goal(config);
        Some(Change::AddLearner { member: self.machines[at].member(), goal, invitation: None })
    }

    /// Up to `count` running machines that are not members yet. New machines are added if there are too few.
    fn newcomers(&mut self, config: &Config, count: usize) -> Vec<usize> {
        if config.voters.len() + config.learners.len() >= VOTERS_MAX {
            return Vec::new();
        }
        while self.machines.len() < self.plan.nodes as usize + NEWCOMERS_MAX && self.waiting(config).count() < count {
            self.add_machine();
        }
        let found: Vec<usize> = self.waiting(config).take(count).collect();
        for at in &found {
            self.plan_start(*at, Duration::ZERO);
        }
        found
    }

    fn waiting(&self, config: &Config) -> impl Iterator<Item = usize> {
        let next_id = config.next_id;
        (0..self.machines.len()).filter(move |at| self.machines[*at].id >= next_id && !self.may_lack_data(*at))
    }

    fn choose_goal(&mut self, config: &Config) -> Goal {
        match self.fault_rng.below(3) {
            0 => Goal::Learner,
            1 if self.plan.has(Fault::Join) => {
                let lost: Vec<NodeId> =
                    config.voters.iter().copied().filter(|id| self.may_member_lack_data(*id)).collect();
                let list = if lost.is_empty() { &config.voters } else { &lost };
                Goal::InPlaceOf(*self.fault_rng.pick(list))
            }
            _ => Goal::Voter,
        }
    }

    /// An operator makes an invitation for two new nodes, or some nodes that hold one use it.
    pub(super) fn strike_join(&mut self) -> Checked {
        let Some(leader) = self.leader().filter(|_| self.now.since(Time::default()) < self.plan.span) else {
            return Ok(());
        };
        let replica = &self.machines[leader].process.as_ref().expect("the leader runs").replica;
        let (config, log_time_ms) = (Config::clone(replica.core().config()), replica.machine().log_time_ms());
        if self.operators.issued.is_empty() || self.fault_rng.below(4) == 0 {
            let holders = self.newcomers(&config, 2);
            let (id, goal) = (InvitationId(self.operators.tickets + 1), self.choose_goal(&config));
            let ends_ms = log_time_ms + self.fault_rng.between(1_000, 60_000);
            let invitation = Invitation { id, goal, ends_ms, ..Invitation::default() };
            self.operators.issued.push(Issued { id, goal, holders });
            return self.ask_change(leader, Change::Trust(TrustChange::Invite(invitation)), None);
        }
        let Issued { id, goal, holders } = self.fault_rng.pick(&self.operators.issued).clone();
        for holder in holders {
            let key_hash = [holder as u8; 32];
            let member = self.machines[holder].member();
            let change = Change::AddLearner { member, goal, invitation: Some((id, key_hash)) };
            if self.fault_rng.coin() && !self.may_lack_data(holder) && self.change_keeps_quorum(&config, &change) {
                self.ask_change(leader, change, None)?;
            }
        }
        Ok(())
    }

    fn choose_replacement(&mut self, members: &[NodeId]) -> Change {
        let mut order = members.to_vec();
        self.fault_rng.shuffle(&mut order);
        let size = self.fault_rng.between(1, order.len() as u64) as usize;
        let voters = order[..size.max(order.len().min(2))].to_vec();
        let rest = order[voters.len()..].to_vec();
        let learners = if self.fault_rng.coin() { rest } else { Vec::new() };
        Change::Replace { voters, learners, auto_leave: self.fault_rng.below(4) != 0 }
    }

    /// Whether a node has lost, or may have lost, data on its disk. That includes nodes whose directory was copied,
    /// since either copy may go on.
    pub(super) fn may_lack_data(&self, at: usize) -> bool {
        let machine = &self.machines[at];
        machine.is_ruined || machine.is_rotten || machine.is_recovering || self.twin(at).is_some()
    }

    /// As `may_lack_data`, for any machine that has the directory of this member.
    fn may_member_lack_data(&self, id: NodeId) -> bool {
        (0..self.machines.len()).any(|at| self.machines[at].id == id && self.may_lack_data(at))
    }

    /// Whether every configuration that may be or come into force has a quorum of nodes that never lost data. This must
    /// also hold if `one_more` loses its data, and if learners become voters.
    pub(super) fn keeps_quorum_without(&self, one_more: Option<usize>) -> bool {
        let one_more = one_more.map(|at| self.machines[at].id);
        let is_well = |id: NodeId| !self.may_member_lack_data(id) && one_more != Some(id);
        self.checkers.possible_configs().iter().all(|config| keeps_quorum(config, is_well))
    }

    /// Whether the configurations of a change keep such a quorum. A change that is refused has none.
    fn change_keeps_quorum(&self, config: &Config, change: &Change) -> bool {
        let steps = change.steps(config, Index(0)).unwrap_or_default();
        steps.iter().all(|next| keeps_quorum(next, |id| !self.may_member_lack_data(id)))
    }

    /// Checks the outcome of a change, which a node must report once and truthfully (R72, R81). If a node ends in this
    /// turn, it no longer `shows` the checkers which entries it has just committed.
    pub(super) fn change_ended(
        &mut self,
        at: usize,
        ticket: ChangeTicket,
        outcome: ChangeOutcome,
        shows: bool,
    ) -> Checked {
        let id = self.machines[at].id;
        self.trace.line(self.now, || format!("  {id} says of change {ticket}: {outcome:?}"));
        let asked = self.operators.open.remove(&ticket).filter(|asked| asked.at == at);
        let Some(asked) = asked else {
            let what = format!("{id} reports the outcome of change {ticket}, which it does not have or has reported");
            return Err(Violation { rule: "R112 one answer", what });
        };
        let ChangeOutcome::Committed { at: entry } = outcome else { return Ok(()) };
        if !shows && entry.index > self.checkers.committed() {
            return Ok(());
        }
        self.counts.changes += 1;
        let Some(config) = self.checkers.committed_config(entry) else {
            let what = format!("{id} says that a change is committed at {entry}, where no configuration is");
            return Err(Violation { rule: "R81 change", what });
        };
        let Some(change) = asked.change else { return Ok(()) };
        if reflects(&config, &change) {
            return match change {
                Change::AddLearner { member, invitation: Some((invitation, _)), .. } => {
                    self.counts.invited += 1;
                    self.checkers.check_admission(invitation, member.id)
                }
                _ => Ok(()),
            };
        }
        let what = format!("{id} says that {change:?} is committed at {entry}, which says {config}");
        Err(Violation { rule: "R81 change", what })
    }
}

/// Whether the nodes that never lost data are a quorum of a configuration, and stay one if the leader promotes
/// learners. A learner that has lost its data may have caught up before, and may become a voter before its leader
/// notices the loss.
///
/// For example, n1, n2 and n3 vote, n3 has lost its data, and so has the learner n4. If n4 becomes a voter, a quorum
/// needs three of four. Only n1 and n2 have their data, so this is false.
pub(super) fn keeps_quorum(config: &Config, is_well: impl Fn(NodeId) -> bool) -> bool {
    let count = |ids: &[NodeId]| ids.iter().filter(|id| is_well(**id)).count();
    let learners = config.learners.iter().chain(&config.next_learners);
    let absent = learners.filter(|id| !is_well(**id)).count();
    // Its promotion may remove a voter that has its data.
    let is_loss = |old: NodeId| config.voters.contains(&old) && is_well(old);
    let replaced = config.rising.iter().filter(|one| !is_well(one.id) && one.replaces.is_some_and(is_loss)).count();
    let holds_old = config.outgoing.is_empty() || count(&config.outgoing) >= majority(config.outgoing.len());
    holds_old && count(&config.voters) >= replaced + majority(config.voters.len() + absent)
}

/// Whether a configuration has what a change asked for.
fn reflects(config: &Config, change: &Change) -> bool {
    match change {
        Change::AddLearner { member, .. } => config.is_member(member.id),
        Change::Promote { id } => config.voters.contains(id),
        Change::Demote { id } => config.learners.contains(id),
        Change::Remove { id } => !config.is_member(*id),
        Change::Replace { voters, .. } => {
            voters.len() == config.voters.len() && voters.iter().all(|id| config.voters.contains(id))
        }
        Change::Leave => !config.is_joint(),
        Change::Readdress(moves) => {
            moves.iter().all(|(id, address)| config.member(*id).is_some_and(|member| member.address == *address))
        }
        Change::SetClientUrls(urls) => urls.iter().all(|(id, url)| config.client_url(*id).unwrap_or_default() == *url),
        Change::SetWitness(address) => config.witness().unwrap_or_default() == address,
        Change::NameWitness { address, id } => config.witness() == Some(address) && config.witness_id() == *id,
        Change::Register(starts) => starts.iter().all(|(id, _)| config.is_member(*id)),
        Change::RaiseEntryVersion(version) => config.entry_version >= *version,
        Change::Declare(text) => config.extension(raftctl_raft::Extension::Declarations).unwrap_or_default() == text,
        Change::Trust(_) | Change::Repeat | Change::Keep { .. } => true,
    }
}
