//! The report of a node about itself. The node adds facts about its process, such as paths and the process id.

use raftctl_diagnostic::Code;
use raftctl_kv::api::problems::{Problem, Severity};
use raftctl_kv::api::{MemberKind, MemberStatus, NodeState, NodeStatus, WitnessFacts};
use raftctl_kv::state_machine::StateMachine;
use raftctl_raft::quorum::halves;
use raftctl_raft::{ClusterId, Core, Index, Member, Role, Time};

use crate::members::Members;
use crate::program::Program;
use crate::snapshots::Snapshots;

/// The status, with the fields that a replica knows. All others have their defaults.
pub(crate) fn status(
    now: Time,
    cluster: ClusterId,
    core: &Core,
    machine: &StateMachine,
    members: &Members,
    program: &Program,
    snapshots: &Snapshots,
) -> NodeStatus {
    let config = core.config();
    let is_learner = config.learners.contains(&core.id());
    let mut problems = seen_problems(now, core, members, program, snapshots);
    problems.extend(members.peers_memory_problem(now, core, machine));
    NodeStatus {
        cluster_id: cluster.to_string(),
        name: config.member(core.id()).map(|member| member.name.clone()).unwrap_or_default(),
        id: core.id(),
        state: match core.role() {
            _ if core.is_recovering() => NodeState::Recovering,
            Role::Leader => NodeState::Leader,
            Role::Candidate => NodeState::Candidate,
            Role::PreCandidate => NodeState::PreCandidate,
            Role::Follower if is_learner => NodeState::Learner,
            Role::Follower => NodeState::Follower,
        },
        term: core.term(),
        leader: core.recent_leader(now),
        durable: core.durable(),
        commit: core.commit(),
        applied: Index(machine.applied()),
        first: core.first(),
        snapshot: core.snapshot().map_or(Index(0), |snapshot| snapshot.last.index),
        last: core.last().index,
        elections: core.elections_started(),
        config_index: core.config_index(),
        members: config.members.iter().map(|member| member_status(now, member, core)).collect(),
        quorum_contact: core.has_quorum_contact(now),
        digest: machine.digest().map(|(index, sum)| (Index(index), format!("{sum:016x}"))),
        lease_ms: core.lease_bound().map(|bound| u64::try_from(bound.as_millis()).unwrap_or(u64::MAX)),
        log_time_ms: machine.log_time_ms(),
        speaks: members.own_entry_version(core),
        entry_version: config.entry_version,
        joint: config.is_joint(),
        election_timeout_ms: u64::try_from(members.settings().election_timeout.as_millis()).unwrap_or(u64::MAX),
        problems,
        voter_sets: halves(config).cloned().collect(),
        standings: members.standings(now, core),
        settings: Some((members.settings().clone(), core.config_id())),
        etcd_auth: machine.needed_users().is_some(),
        program: program.facts(),
        witness: witness_facts(core),
        ..NodeStatus::default()
    }
}

fn witness_facts(core: &Core) -> Option<WitnessFacts> {
    let mut facts = WitnessFacts::default();
    core.config().witness()?.clone_into(&mut facts.address);
    facts.is_alone = core.alone().is_some();
    Some(facts)
}

/// Problems that the replica knows and the status does not show. `EventLoop::seen_problems` has those that only the
/// process knows.
fn seen_problems(now: Time, core: &Core, members: &Members, program: &Program, snapshots: &Snapshots) -> Vec<Problem> {
    let mut problems = members.reach_problems(core);
    problems.extend(members.slowness_problem(now, core));
    problems.extend(program.problems(core, members, snapshots));
    let lost = core.peers().filter(|peer| peer.refill_to.is_some());
    problems.extend(lost.filter_map(|peer| {
        let name = core.config().member(peer.id)?.name.as_str();
        let message = format!("{name} has lost acknowledged entries; they are being sent again");
        let fix = "wait until it has them; then check its disk: it may report syncs that it has not performed, \
            or an old image of it may have been restored";
        Some(Problem::new(Code::EntriesLost, Severity::Warning, Some(name), message, fix))
    }));
    problems
}

fn member_status(now: Time, member: &Member, core: &Core) -> MemberStatus {
    let role = if core.config().is_voter(member.id) { MemberKind::Voter } else { MemberKind::Learner };
    let peer = if core.is_leader() { core.peers().find(|peer| peer.id == member.id) } else { None };
    let mut status = MemberStatus {
        id: member.id,
        name: member.name.clone(),
        address: member.address.clone(),
        role,
        matched: peer.as_ref().map(|peer| peer.matched),
        last_contact_ms: None,
        rising: core.config().promotion_of(member.id).is_some(),
    };
    if let Some(peer) = peer {
        status.last_contact_ms =
            peer.last_contact.map(|time| u64::try_from(now.since(time).as_millis()).unwrap_or(u64::MAX));
    }
    if core.is_leader() && member.id == core.id() {
        status.matched = Some(core.durable());
        status.last_contact_ms = Some(0);
    }
    status
}
