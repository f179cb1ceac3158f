//! Summary of the answers of a cluster's members: which node leads, whether writes work, how many failures the cluster
//! still tolerates, and what is wrong. `status` prints it, and commands that wait for health read it.
//!
//! Pure: it is made from the members' answers and from facts about local processes. `api::judgement` decides what works
//! and what can be lost.

use core::time::Duration;
use std::collections::BTreeMap;

use raftctl_diagnostic::Code;
use raftctl_diagnostic::advice::{Advice, Wording, elsewhere, last_resort, raftctl};
use raftctl_kv::api::judgement::{Known, Voter};
use raftctl_kv::api::problems::{self, Problem, Severity};
use raftctl_kv::api::{
    HEARD_TIMEOUTS, Judgement, MemberFault, MemberHealth, MemberKind, NodeState, NodeStatus, ProgramFacts,
};
use raftctl_raft::quorum::majority;
use raftctl_raft::{Index, NodeId};
use raftctl_transport::identity::is_for_others;
use serde::Serialize;

use crate::certificates::certificate_problem;
use crate::restarts::{self, NodeRestarts};
use crate::{ClientError, Endpoint};

mod backup;
mod checks;
mod digests;
mod lag;
mod witness;
mod writes;

pub use backup::BackupView;
pub use checks::ChecksView;
pub use witness::WitnessView;

/// Seconds after its start in which a member need not have reached the leader yet.
const STARTING_SECONDS: i64 = 5;

/// Facts about a member's process on this machine that need no answer of the member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalProcess {
    pub running: bool,
    pub paused: bool,
    pub pid: Option<u32>,
    pub data_dir: String,
    pub log_file: String,
    /// The state on its disk, if that was read.
    pub disk: Option<DiskView>,
}

/// The state on the disk of a stopped member, for the case that no member answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskView {
    pub cluster: String,
    pub cluster_id: String,
    pub term: Option<u64>,
    /// The newest entry of its log.
    pub durable: Option<u64>,
    /// The last entry of its newest snapshot, and when that was written.
    pub snapshot: Option<(u64, Option<String>)>,
    pub config_index: Option<u64>,
    pub members: Vec<DiskMember>,
}

/// A member as the configuration on a disk names it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskMember {
    pub id: NodeId,
    pub role: MemberKind,
}

/// The JSON document `raftctl.status/v1` without its field `schema`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ClusterView {
    pub time: String,
    pub cluster: Option<String>,
    pub cluster_id: Option<String>,
    pub leader: Option<String>,
    pub term: Option<u64>,
    pub writable: bool,
    pub quorum: Option<usize>,
    pub voters: Option<usize>,
    pub voters_reachable: usize,
    pub tolerates_failures: usize,
    /// Longest time for which a leader answers `lease` reads alone, in milliseconds; null where they are off, or no
    /// member reports it.
    pub lease_ms: Option<u64>,
    pub config: Option<ConfigView>,
    pub problems: Vec<Problem>,
    pub next_stop: Option<Expiration>,
    pub members: Vec<MemberView>,
    pub judgement: Judgement,
    /// Nodes that died and were restarted automatically; null when no process restarts nodes.
    pub restarts: Option<Vec<NodeRestarts>>,
    /// Whether programs written for etcd need a user and a password.
    pub etcd_auth: bool,
    /// The witness; none if the cluster has none.
    pub witness: Option<WitnessView>,
    /// The earliest state to which the logs of a member that answers lead back.
    pub back_to: Option<BackTo>,
    /// The continuous backup; none if no member that answers has one.
    pub backup: Option<BackupView>,
    /// The copies of the user's program on members that answer, by the names of these.
    #[serde(skip)]
    pub programs: BTreeMap<String, ProgramFacts>,
    /// The last entry that the leader knows to be durable at each other member.
    #[serde(skip)]
    pub matched: BTreeMap<NodeId, Index>,
    /// Time within which a member that keeps up applies a committed entry.
    #[serde(skip)]
    pub catch_up_time: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ConfigView {
    pub index: u64,
    pub joint: bool,
    /// The newest version of log entries that the members may write.
    pub entry_version: Option<u16>,
}

/// The next thing that stops working by itself, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Expiration {
    pub what: String,
    pub at: String,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MemberView {
    pub name: String,
    pub id: String,
    pub role: Option<MemberKind>,
    /// A learner that becomes a voter once it has caught up.
    pub rising: bool,
    pub address: String,
    pub state: NodeState,
    pub reachable: bool,
    pub fault: Option<MemberFault>,
    pub term: Option<u64>,
    pub durable: Option<u64>,
    pub commit: Option<u64>,
    pub applied: Option<u64>,
    pub first: Option<u64>,
    pub snapshot: Option<u64>,
    /// When that snapshot was written. RFC 3339, UTC.
    pub snapshot_time: Option<String>,
    /// Number of committed entries that it has not applied. See `Evidence::committed_earlier`.
    pub lag: Option<u64>,
    pub pid: Option<u32>,
    pub data_dir: Option<String>,
    pub log_file: Option<String>,
    pub http: Option<String>,
    pub version: Option<String>,
    /// The newest version of log entries that it understands.
    pub speaks: Option<u16>,
    pub started: Option<String>,
    pub last_contact_ms: Option<u64>,
    pub sync_p99_ms: Option<f64>,
    pub disk_free_bytes: Option<u64>,
    pub cert_expires: Option<String>,
    pub elections: Option<u64>,
    pub digest: Option<DigestView>,
    /// Address at which it serves programs written for etcd.
    pub etcd: Option<String>,
    /// The id of its build.
    pub build: Option<String>,
    pub checks: Option<ChecksView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DigestView {
    pub index: u64,
    pub hash: String,
}

type Answers = [(Endpoint, Result<NodeStatus, ClientError>)];

/// Facts in addition to the members' answers.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The voters in the newest configuration on each disk that was read; two sets if it is joint.
    pub voters_on_disks: BTreeMap<NodeId, Vec<Vec<NodeId>>>,
    /// Records of the process that restarts nodes when they die; none when there is no such process.
    pub restarts: Option<Vec<NodeRestarts>>,
    /// Names of nodes whose directories are here, and whose processes are in another container or on another machine.
    pub hidden: Vec<String>,
    /// Names of nodes that `cluster start` reaches over SSH.
    pub on_hosts: Vec<String>,
    /// A directory on this machine with the key of the CA, quoted for a shell.
    pub ca_directory: Option<String>,
    /// Problems that no member reports.
    pub problems: Vec<Problem>,
    /// How advice names this cluster.
    pub wording: Wording,
    /// `ClusterView::committed` of the report with which a health check began. Only entries up to this one count as
    /// lag, so a member that keeps up soon has none, even while clients write.
    pub committed_earlier: Option<Index>,
}

/// An earlier state that users can still get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BackTo {
    /// Every later state can be had, too.
    pub revision: u64,
    /// A time from which on every state can be had. RFC 3339, UTC.
    pub time: String,
    /// The member with these logs.
    pub node: String,
}

impl BackTo {
    fn of(answers: &Answers) -> Option<BackTo> {
        let known = answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        let states = known.filter_map(|status| Some((status.oldest_state?, &status.name)));
        let (oldest, node) = states.min()?;
        let seconds = i64::try_from(oldest.wall_ms.div_ceil(1_000)).ok()?;
        let time = jiff::Timestamp::from_second(seconds).ok()?;
        Some(BackTo { revision: oldest.index.0, time: time.to_string(), node: node.clone() })
    }
}

impl ClusterView {
    pub fn of(
        answers: &Answers,
        evidence: &Evidence,
        local: &BTreeMap<NodeId, LocalProcess>,
        now: jiff::Timestamp,
    ) -> ClusterView {
        let known = || answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        let leader = known().filter(|status| status.is_leader()).max_by_key(|status| status.term);
        let newest = leader.or_else(|| known().max_by_key(|status| (status.config_index, status.term)));
        let judgement = judge(answers, evidence, local, leader, newest);
        let mut view = ClusterView::of_answers(answers, local, leader, newest, now);
        if newest.is_none() {
            view.fill_from_disks(local);
        }
        if let Some(committed) = leader.map(|leader| evidence.committed_earlier.unwrap_or(leader.commit)) {
            for member in &mut view.members {
                member.lag = member.applied.map(|applied| committed.0.saturating_sub(applied));
            }
        }
        view.copy_judgement(&judgement);
        view.next_stop = view.next_stop(known().filter_map(|status| status.authority_expires.clone()).min());
        view.problems = view.problems(answers, leader, evidence, &judgement);
        restarts::add_problems(&mut view.problems, evidence.restarts.as_deref().unwrap_or_default(), now);
        view.witness = WitnessView::of(answers, &view, &judgement);
        if view.witness.as_ref().is_some_and(|witness| witness.used) {
            // With a witness, two voters do tolerate a failure.
            view.problems.retain(|problem| problem.code != Code::EvenVoters);
        }
        view.problems.extend(witness::split_problem(answers));
        view.problems.extend(view.backup.iter().flat_map(|backup| backup.problems(answers)));
        for problem in &mut view.problems {
            problem.fix = evidence.wording.complete(std::mem::take(&mut problem.fix));
        }
        ClusterView { judgement, restarts: evidence.restarts.clone(), ..view }
    }
}

/// Judges by the leader's answer; without one by the answers of other members, or else by the disks.
fn judge(
    answers: &Answers,
    evidence: &Evidence,
    local: &BTreeMap<NodeId, LocalProcess>,
    leader: Option<&NodeStatus>,
    newest: Option<&NodeStatus>,
) -> Judgement {
    let mut known = Known::default();
    answers.iter().filter_map(|(_, status)| status.as_ref().ok()).for_each(|status| known.hear(status));
    let answer_of = |id: NodeId| answers.iter().find(|(endpoint, _)| endpoint.id == id)?.1.as_ref().ok();
    for (id, process) in local.iter().filter(|(id, _)| answer_of(**id).is_none()) {
        if process.paused {
            known.against.insert(*id, MemberHealth::Paused);
        } else if !process.running {
            known.against.insert(*id, MemberHealth::Down);
        }
    }
    if let Some(leader) = leader {
        let mut judged = Judgement::by_leader(leader, &known);
        // Only a voter itself knows whether it reaches the witness.
        let has_witness = |id: &NodeId| {
            let witness = answer_of(*id).and_then(|status| status.witness.as_ref());
            witness.is_some_and(|witness| witness.is_alone || witness.is_usable())
        };
        let without = judged.voter_sets.concat().into_iter().filter(|id| !has_witness(id));
        without.for_each(|id| judged.note_without_witness(id));
        for status in answers.iter().filter_map(|(_, status)| status.as_ref().ok()) {
            judged.note_refusal(status);
        }
        return judged;
    }
    let Some(newest) = newest else { return judge_disks(answers, evidence, local, &known) };
    let has_no_leader = |id: NodeId| {
        let is_stopped = matches!(known.against.get(&id), Some(MemberHealth::Down | MemberHealth::Paused));
        is_stopped || answer_of(id).is_some_and(|status| status.leader.is_none())
    };
    Judgement::without_leader(newest, &known, has_no_leader)
}

fn judge_disks(
    answers: &Answers,
    evidence: &Evidence,
    local: &BTreeMap<NodeId, LocalProcess>,
    known: &Known,
) -> Judgement {
    let Some((id, disk)) = newest_disk(local) else { return Judgement::unanswered(Vec::new(), Vec::new(), known) };
    let name = |id: NodeId| {
        let endpoint = answers.iter().map(|(endpoint, _)| endpoint).find(|endpoint| endpoint.id == id);
        endpoint.map_or_else(|| id.numbered(), |endpoint| endpoint.name.clone())
    };
    let voters = || disk.members.iter().filter(|member| member.role == MemberKind::Voter).map(|member| member.id);
    let sets = evidence.voters_on_disks.get(&id).cloned().unwrap_or_else(|| vec![voters().collect()]);
    Judgement::unanswered(voters().map(|id| (id, name(id))).collect(), sets, known)
}

/// The disk with the newest configuration, which names the roles.
fn newest_disk(local: &BTreeMap<NodeId, LocalProcess>) -> Option<(NodeId, &DiskView)> {
    let disks = local.iter().filter_map(|(id, process)| Some((*id, process.disk.as_ref()?)));
    disks.max_by_key(|(_, disk)| (disk.config_index, disk.term))
}

impl ClusterView {
    /// The view without the results of the judgement.
    fn of_answers(
        answers: &Answers,
        local: &BTreeMap<NodeId, LocalProcess>,
        leader: Option<&NodeStatus>,
        newest: Option<&NodeStatus>,
        now: jiff::Timestamp,
    ) -> ClusterView {
        let known = || answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        // A removed node is no member, even while its process still answers.
        let is_member = |id: NodeId| newest.is_none_or(|status| status.members.iter().any(|member| member.id == id));
        let members: Vec<MemberView> = answers
            .iter()
            .filter(|(endpoint, _)| is_member(endpoint.id))
            .map(|(endpoint, status)| member(endpoint, status.as_ref().ok(), leader, newest, local))
            .collect();
        let voters_reachable =
            members.iter().filter(|member| member.reachable && member.role == Some(MemberKind::Voter)).count();
        ClusterView {
            time: now.to_string(),
            cluster: newest.map(|status| status.cluster.clone()),
            cluster_id: newest.map(|status| status.cluster_id.clone()),
            leader: leader.map(|status| status.name.clone()),
            term: known().map(|status| status.term.0).max(),
            writable: false,
            quorum: None,
            voters: None,
            voters_reachable,
            tolerates_failures: 0,
            lease_ms: newest.and_then(|status| status.lease_ms),
            config: newest.map(|status| ConfigView {
                index: status.config_index.0,
                joint: status.joint,
                entry_version: Some(status.entry_version),
            }),
            problems: Vec::new(),
            next_stop: None,
            members,
            judgement: Judgement::default(),
            restarts: None,
            etcd_auth: newest.is_some_and(|status| status.etcd_auth),
            witness: None,
            back_to: BackTo::of(answers),
            backup: BackupView::of(leader.into_iter().chain(known())),
            programs: known().filter_map(|status| Some((status.name.clone(), status.program.clone()?))).collect(),
            matched: leader
                .iter()
                .flat_map(|one| &one.members)
                .filter_map(|one| Some((one.id, one.matched?)))
                .collect(),
            catch_up_time: lag::catch_up_time(leader),
        }
    }

    /// Copies the results of the judgement. With a leader, a voter is reachable when the leader is in touch with it and
    /// it keeps up.
    fn copy_judgement(&mut self, judgement: &Judgement) {
        self.writable = judgement.takes_writes == Some(true);
        self.tolerates_failures = judgement.can_lose.unwrap_or(0);
        if !judgement.voters.is_empty() {
            self.voters = Some(judgement.voters.len());
            self.quorum = judgement.voter_sets.iter().map(|voters| majority(voters.len())).max();
        }
        if self.leader.is_some() {
            self.voters_reachable = judgement.voters.iter().filter(|voter| voter.standing.counts()).count();
        }
        if let Some(config) = &mut self.config {
            config.joint |= judgement.voter_sets.len() > 1;
        }
    }

    /// Whether writes work and every member answers; some may still be catching up.
    pub fn is_in_touch(&self) -> bool {
        self.writable && self.members.iter().all(|member| member.reachable)
    }

    pub fn any_reachable(&self) -> bool {
        self.members.iter().any(|member| member.reachable)
    }

    /// Fills in what the disks show, for the case that no member answers.
    fn fill_from_disks(&mut self, local: &BTreeMap<NodeId, LocalProcess>) {
        let disks = || local.values().filter_map(|process| process.disk.as_ref());
        let Some((_, newest)) = newest_disk(local) else { return };
        self.cluster = Some(newest.cluster.clone());
        self.cluster_id = Some(newest.cluster_id.clone());
        self.term = disks().filter_map(|disk| disk.term).max();
        self.config = newest.config_index.map(|index| ConfigView { index, joint: false, entry_version: None });
        // A removed node may still have a directory here.
        let is_member = |id: &str| newest.members.iter().any(|member| member.id.0.to_string() == id);
        self.members.retain(|member| newest.members.is_empty() || is_member(&member.id));
        for (id, process) in local {
            let id_text = id.0.to_string();
            let Some(member) = self.members.iter_mut().find(|member| member.id == id_text) else { continue };
            let configured = newest.members.iter().find(|one| one.id == *id);
            member.role = configured.map(|one| one.role);
            member.term = process.disk.as_ref().and_then(|disk| disk.term);
            member.durable = process.disk.as_ref().and_then(|disk| disk.durable);
            let snapshot = process.disk.as_ref().and_then(|disk| disk.snapshot.clone());
            (member.snapshot, member.snapshot_time) = snapshot.map_or((None, None), |(last, time)| (Some(last), time));
        }
    }

    fn next_stop(&self, authority_expires: Option<String>) -> Option<Expiration> {
        let of_member = |member: &MemberView| Some((member.cert_expires.clone()?, member.name.clone()));
        let authority = authority_expires.map(|at| (at, "the CA".to_owned()));
        let (at, name) = self.members.iter().filter_map(of_member).chain(authority).min()?;
        Some(Expiration { what: format!("certificate of {name} expires"), at })
    }

    fn problems(
        &self,
        answers: &Answers,
        leader: Option<&NodeStatus>,
        evidence: &Evidence,
        judgement: &Judgement,
    ) -> Vec<Problem> {
        let error_of = |member: &MemberView| {
            // If the process of a member is down, another node answers at its address.
            if member.state == NodeState::Down {
                return None;
            }
            let (_, status) = answers.iter().find(|(endpoint, _)| endpoint.id.0.to_string() == member.id)?;
            certificate_problem(status.as_ref().err()?, !is_voter(member), evidence)
        };
        let refused: Vec<Option<Problem>> = self.members.iter().map(error_of).collect();
        let known = answers.iter().filter_map(|(_, status)| status.as_ref().ok());
        let election_timeout_ms = known.filter(|one| one.is_leader()).map(|one| one.election_timeout_ms).max();
        let fresh_ms = u64::from(HEARD_TIMEOUTS) * election_timeout_ms.unwrap_or_default();
        let refusing = refused.iter().flatten().next().filter(|_| self.has_majority_with(&refused));
        let mut problems = Vec::from_iter(self.writes_problem(judgement, refusing));
        for (member, refused) in self.members.iter().zip(refused) {
            // The certificate problem of one member may be the reason why several cannot be asked.
            let keeps_up = judgement.voters.iter().any(|voter| voter.name == member.name && voter.standing.counts());
            let is_heard = keeps_up || (!is_voter(member) && member.last_contact_ms.is_some_and(|age| age <= fresh_ms));
            let heard_by = self.leader.as_deref().filter(|_| is_heard);
            let problem = refused.or_else(|| member_problem(member, heard_by, evidence));
            let problem = problem.or_else(|| lag::far_behind(member, leader?));
            problems.extend(problem.filter(|problem| !problems.contains(problem)));
        }
        for status in answers.iter().filter_map(|(_, status)| status.as_ref().ok()) {
            problems.extend(problems::of_node(status));
        }
        add_reported(answers, &mut problems);
        let of_voters: Vec<Problem> =
            judgement.voters.iter().filter_map(|voter| self.voter_problem(voter, &problems)).collect();
        problems.extend(of_voters);
        if let Some(voters) = self.voters
            && voters.is_multiple_of(2)
        {
            let message = format!("{voters} voters tolerate no more failures than {} would", voters - 1);
            problems.push(Problem::new(Code::EvenVoters, Severity::Info, None, message, "use an odd number of voters"));
        }
        problems.extend(self.digest_problems(&problems));
        problems.extend(self.version_problem());
        problems.extend(evidence.problems.iter().cloned());
        // Commands name the first problem as the cause, and this one explains why there is no leader.
        problems.sort_by_key(|problem| core::cmp::Reverse((problem.severity, problem.code == Code::BehindArchive)));
        problems
    }

    /// Whether the voters that answer are a majority together with those that have a certificate problem. Otherwise the
    /// certificates are not what keeps the cluster from taking writes.
    fn has_majority_with(&self, refused: &[Option<Problem>]) -> bool {
        let voters = || self.members.iter().zip(refused).filter(|(member, _)| is_voter(member));
        let running = voters().filter(|(member, refused)| member.reachable || refused.is_some()).count();
        running >= majority(voters().count())
    }

    /// The problem of a voter that answers this client but does not count towards a majority, unless a known problem
    /// explains it already.
    fn voter_problem(&self, voter: &Voter, known: &[Problem]) -> Option<Problem> {
        let (name, leader) = (voter.name.as_str(), self.leader.as_deref()?);
        let is_cut = known
            .iter()
            .any(|one| one.code == Code::LinksCut && [Some(name), Some(leader)].contains(&one.node.as_deref()));
        let explains = |code| {
            matches!(
                code,
                Code::CertificateRefused
                    | Code::ClockSkew
                    | Code::MemberSilent
                    | Code::MemberPaused
                    | Code::MemberBehind
                    | Code::ReplicasDiffer
                    | Code::DiskFull
                    | Code::CopiedDirectory
                    | Code::EntriesLost
            )
        };
        let lacks_memory = |one: &Problem| one.code == Code::MemoryShort && one.severity == Severity::Error;
        let is_explained =
            known.iter().any(|one| one.node.as_deref() == Some(name) && (explains(one.code) || lacks_memory(one)));
        // A member that has just started needs a moment to reach the leader.
        let has_just_started = self.members.iter().any(|one| one.name == name && self.has_just_started(one));
        let (severity, message, fix) = match voter.standing {
            MemberHealth::Silent if !is_cut && !has_just_started => (
                Severity::Error,
                format!("{name} is reachable from here, but {leader}, the leader, cannot reach it"),
                Advice::from(("check the network between them: ", raftctl("cluster logs").with(name))),
            ),
            MemberHealth::Behind => (
                Severity::Warning,
                match name == leader {
                    true => format!("{name}, the leader, does not keep up with its writes"),
                    false => format!("{name} does not keep up with {leader}, the leader"),
                },
                "wait, or check its disk and its log".into(),
            ),
            _ => return None,
        };
        (!is_explained).then(|| Problem::new(Code::VoterLagging, severity, Some(name), message, fix))
    }

    fn has_just_started(&self, member: &MemberView) -> bool {
        let time = |text: &str| text.parse::<jiff::Timestamp>().ok();
        let age = member.started.as_deref().and_then(time).zip(time(&self.time));
        age.is_some_and(|(started, now)| (0..STARTING_SECONDS).contains(&now.duration_since(started).as_secs()))
    }

    /// The problem that the cluster cannot use new kinds of entries until every member understands them.
    fn version_problem(&self) -> Option<Problem> {
        let spoken = || self.members.iter().filter_map(|member| member.speaks);
        let (oldest, newest) = (spoken().min()?, spoken().max()?);
        let behind: Vec<&str> =
            self.members.iter().filter(|one| one.speaks == Some(oldest)).map(|one| one.name.as_str()).collect();
        let behind = behind.join(" ");
        let message = format!(
            "log entries are supported up to version {oldest} by {behind}, and up to {newest} by others; new kinds are rejected"
        );
        let fix = Advice::from((
            "upgrade all nodes; on hosts, see ",
            raftctl("cluster upgrade").with("--help"),
            "; on this machine: ",
            raftctl("cluster restart").with("--rolling"),
        ));
        (oldest < newest).then(|| Problem::new(Code::VersionsDiffer, Severity::Info, None, message, fix))
    }
}

/// Adds the problems that nodes report themselves. Several nodes may report the same one; the leader's report comes
/// first.
fn add_reported(answers: &Answers, problems: &mut Vec<Problem>) {
    let known = answers.iter().filter_map(|(_, status)| status.as_ref().ok());
    let (leading, others): (Vec<_>, Vec<_>) = known.partition(|status| status.is_leader());
    for status in leading.into_iter().chain(others) {
        // One node may have several problems with the same code, such as one for each retired node.
        let of_others = problems.len();
        for problem in &status.problems {
            // A note of one node must not hide a warning of another.
            let is_same = |one: &Problem| {
                one.code == problem.code && one.node == problem.node && one.severity >= problem.severity
            };
            if !problems[..of_others].iter().any(is_same) {
                problems.push(problem.clone());
            }
        }
    }
}

fn is_voter(member: &MemberView) -> bool {
    member.role != Some(MemberKind::Learner)
}

/// The problem of a member that does not answer. `heard_by` is the leader that is in touch with it.
fn member_problem(member: &MemberView, heard_by: Option<&str>, evidence: &Evidence) -> Option<Problem> {
    let name = member.name.as_str();
    if !member.reachable && evidence.hidden.contains(&member.name) {
        let message = format!("{name} does not answer here: it runs in another container or on another machine");
        let fix = format!("run raftctl there, or make {} reachable from here", member.address);
        return Some(Problem::new(Code::MemberSilent, Severity::Error, Some(name), message, fix));
    }
    if member.fault == Some(MemberFault::Paused) {
        let fix = Advice::from(raftctl("cluster resume").with(name));
        return Some(Problem::new(Code::MemberPaused, Severity::Error, Some(name), format!("{name} is paused"), fix));
    }
    if !member.reachable && heard_by.is_none() && !is_for_others(&member.address) {
        let message = format!("{name} does not answer: its advertised address {} is unreachable", member.address);
        let restart = raftctl("node").with("--data-dir DIR --advertise HOST:PORT");
        let fix = Advice::from((
            "on its machine: ",
            elsewhere(restart),
            "; or remove it: ",
            raftctl("member remove").with(name),
        ));
        return Some(Problem::new(Code::AddressUnreachable, Severity::Error, Some(name), message, fix));
    }
    let start = start_advice(member, evidence);
    if !member.reachable && !is_voter(member) && heard_by.is_none() {
        let message = format!("{name} is a learner and does not answer; it cannot become a voter until it does");
        let fix = start.unwrap_or_else(|| {
            Advice::from((
                "start it again; only if it is gone for good: ",
                last_resort(raftctl("member remove").with(name)),
            ))
        });
        return Some(Problem::new(Code::LearnerSilent, Severity::Warning, Some(name), message, fix));
    }
    if !member.reachable {
        let (message, fix) = match (start, heard_by) {
            (Some(start), _) if member.state == NodeState::Down => (format!("{name} is down"), start),
            (_, Some(leader)) => (
                format!("{name} does not answer here, but {leader}, the leader, can reach it"),
                format!(
                    "unless it has just stopped, check whether a firewall or a wrong address blocks UDP from this \
                     machine to {}",
                    member.address
                )
                .into(),
            ),
            (Some(start), _) => (format!("{name} does not answer"), start),
            _ if member.data_dir.is_none() => (
                format!("{name} does not answer"),
                format!("check that it is running, and that firewalls allow UDP traffic to {}", member.address).into(),
            ),
            _ => (
                format!("{name} does not answer"),
                Advice::from(("check its log: ", raftctl("cluster logs").with(name))),
            ),
        };
        let severity = if is_voter(member) { Severity::Error } else { Severity::Warning };
        return Some(Problem::new(Code::MemberSilent, severity, Some(name), message, fix));
    }
    None
}

/// None if raftctl cannot start the node from here. The start also reports a host that is down, and a node that is
/// damaged or gone.
fn start_advice(member: &MemberView, evidence: &Evidence) -> Option<Advice> {
    let start = raftctl("cluster start").with(&member.name);
    if member.state == NodeState::Down {
        return Some(start.into());
    }
    let firewalls = format!("; if it already runs, check that firewalls allow UDP traffic to {}", member.address);
    evidence.on_hosts.contains(&member.name).then(|| (start, firewalls).into())
}

fn member(
    endpoint: &Endpoint,
    status: Option<&NodeStatus>,
    leader: Option<&NodeStatus>,
    newest: Option<&NodeStatus>,
    local: &BTreeMap<NodeId, LocalProcess>,
) -> MemberView {
    let configured = newest.and_then(|view| view.members.iter().find(|member| member.id == endpoint.id));
    let by_leader = leader.and_then(|view| view.members.iter().find(|member| member.id == endpoint.id));
    let process = local.get(&endpoint.id);
    // The endpoint may be a load balancer or a port forward. Only the files of a local node are newer than the cluster.
    let advertised =
        configured.map(|member| &member.address).filter(|address| !address.is_empty() && process.is_none());
    let address = advertised.unwrap_or(&endpoint.address);
    let number = |index: fn(&NodeStatus) -> Index| status.map(|status| index(status).0);
    let state = match (status, process) {
        (Some(status), _) => status.state,
        (None, Some(process)) if !process.running => NodeState::Down,
        (None, _) => NodeState::Unreachable,
    };
    MemberView {
        name: configured.map_or_else(|| endpoint.name.clone(), |member| member.name.clone()),
        id: endpoint.id.0.to_string(),
        role: configured.map(|member| member.role),
        rising: configured.is_some_and(|member| member.rising),
        address: address.clone(),
        state,
        reachable: status.is_some(),
        fault: match process {
            Some(process) if process.paused => Some(MemberFault::Paused),
            _ => status.and_then(NodeStatus::fault),
        },
        term: status.map(|status| status.term.0),
        durable: number(|status| status.durable),
        commit: number(|status| status.commit),
        applied: number(|status| status.applied),
        first: number(|status| status.first),
        snapshot: number(|status| status.snapshot),
        snapshot_time: status.and_then(|status| status.snapshot_time.clone()),
        lag: None,
        pid: status.map(|status| status.pid).or(process.filter(|process| process.running).and_then(|one| one.pid)),
        data_dir: status.map(|one| one.data_dir.clone()).or(process.map(|one| one.data_dir.clone())),
        log_file: status.map(|one| one.log_file.clone()).or(process.map(|one| one.log_file.clone())),
        http: status.and_then(|status| status.http.clone()),
        version: status.map(|status| status.version.clone()),
        speaks: status.map(|status| status.speaks),
        started: status.map(|status| status.started.clone()),
        last_contact_ms: by_leader.and_then(|member| member.last_contact_ms),
        sync_p99_ms: status.and_then(|status| status.sync_p99_ms),
        disk_free_bytes: status.and_then(|status| status.disk_free_bytes),
        cert_expires: status.and_then(|status| status.cert_expires.clone()),
        elections: status.map(|status| status.elections),
        digest: status
            .and_then(|status| status.digest.as_ref())
            .map(|(index, hash)| DigestView { index: index.0, hash: hash.clone() }),
        etcd: status.and_then(|status| status.etcd.clone()),
        build: status.and_then(|status| status.build.clone()),
        checks: status.and_then(ChecksView::of),
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{CutLinks, MemberStatus};
    use raftctl_raft::Term;
    use raftctl_transport::DialError;

    use super::*;
    use crate::Cause;

    fn view_at(answers: &Answers, local: &BTreeMap<NodeId, LocalProcess>, now: jiff::Timestamp) -> ClusterView {
        view_with(answers, &Evidence::default(), local, now)
    }

    /// Gives the leader the standings that its contacts and the members' logs imply.
    fn view_with(
        answers: &Answers,
        evidence: &Evidence,
        local: &BTreeMap<NodeId, LocalProcess>,
        now: jiff::Timestamp,
    ) -> ClusterView {
        let mut answers = answers.to_vec();
        for leader in answers.iter_mut().filter_map(|(_, status)| status.as_mut().ok()).filter(|one| one.is_leader()) {
            let heard_ms = u64::from(HEARD_TIMEOUTS) * leader.election_timeout_ms;
            let standing = |member: &raftctl_kv::api::MemberStatus| match (member.last_contact_ms, member.matched) {
                _ if member.id == leader.id => MemberHealth::KeepsUp,
                (age_ms, _) if age_ms.is_none_or(|age_ms| age_ms > heard_ms) => MemberHealth::Silent,
                (_, Some(matched)) if matched.0 + 1_000 >= leader.commit.0 => MemberHealth::KeepsUp,
                (_, Some(_)) => MemberHealth::Behind,
                (_, None) => MemberHealth::Unknown,
            };
            leader.standings = leader.members.iter().map(|member| (member.id, standing(member))).collect();
        }
        ClusterView::of(&answers, evidence, local, now)
    }

    fn answers(reachable: &[u64]) -> Vec<(Endpoint, Result<NodeStatus, ClientError>)> {
        let member = |id: u64| MemberStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            role: MemberKind::Voter,
            matched: Some(Index(9)),
            last_contact_ms: reachable.contains(&id).then_some(0),
            ..MemberStatus::default()
        };
        let status = |id: u64| NodeStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            state: if id == 1 { NodeState::Leader } else { NodeState::Follower },
            leader: Some(NodeId(1)),
            term: Term(2),
            commit: Index(9),
            applied: Index(if id == 3 { 4 } else { 9 }),
            quorum_contact: id == 1 && reachable.len() > 1,
            members: (1..=3).map(member).collect(),
            ..NodeStatus::default()
        };
        let one = |id: u64| {
            let endpoint = Endpoint { id: NodeId(id), name: format!("n{id}"), address: format!("n{id}:7101") };
            let answer =
                if reachable.contains(&id) { Ok(status(id)) } else { Err(ClientError::Unavailable(Cause::NoLeader)) };
            (endpoint, answer)
        };
        (1..=3).map(one).collect()
    }

    fn view(reachable: &[u64]) -> ClusterView {
        view_of(&answers(reachable))
    }

    fn view_of(answers: &Answers) -> ClusterView {
        view_at(answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH)
    }

    #[test]
    fn a_cluster_whose_three_nodes_all_answer_tolerates_one_failure() {
        let all = view(&[1, 2, 3]);
        assert_eq!((all.leader.as_deref(), all.writable, all.tolerates_failures), (Some("n1"), true, 1));
        assert!(all.is_in_touch());
        assert_eq!(all.members[2].lag, Some(5));
        assert!(!all.is_healthy(), "n3 lags");
    }

    #[test]
    fn tolerated_failures_are_counted_from_the_nodes_that_answer_now() {
        let two = view(&[1, 2]);
        assert_eq!((two.writable, two.voters_reachable, two.tolerates_failures), (true, 2, 0));
        assert_eq!(two.problems.iter().map(|one| one.code.as_str()).collect::<Vec<_>>(), ["E0702"]);
        let one = view(&[1]);
        assert_eq!((one.writable, one.tolerates_failures), (false, 0));
        assert!(one.problems.iter().any(|problem| problem.code.as_str() == "E0701"));
    }

    #[test]
    fn a_silent_learner_is_reported_with_a_fix_and_a_removed_node_is_not_shown() {
        let mut answers = answers(&[1, 2]);
        for (_, status) in answers.iter_mut() {
            let Ok(status) = status else { continue };
            status.members[2].role = MemberKind::Learner;
            status.speaks = u16::try_from(status.id.0).unwrap();
        }
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        let codes = |view: &ClusterView| view.problems.iter().map(|one| one.code.as_str()).collect::<Vec<_>>();
        assert_eq!(codes(&view), ["E0714", "E0704", "E0715"]);
        assert!(view.problems[0].fix.to_string().ends_with("raftctl member remove n3"), "{:?}", view.problems[0]);
        for (_, status) in answers.iter_mut() {
            let Ok(status) = status else { continue };
            (status.election_timeout_ms, status.members[2].last_contact_ms) = (500, Some(20));
        }
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(codes(&view), ["E0702", "E0704", "E0715"]);
        assert!(view.problems[0].message.contains("n1, the leader, can reach it"), "{:?}", view.problems[0]);
        for (_, status) in answers.iter_mut() {
            let Ok(status) = status else { continue };
            status.members.pop();
        }
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!((view.members.len(), codes(&view)), (2, vec!["E0704", "E0715"]));
    }

    #[test]
    fn unknown_values_are_null_and_not_zero() {
        let none = view(&[]);
        assert_eq!((none.leader, none.term, none.voters, none.config), (None, None, None, None));
        assert_eq!(none.members[0].applied, None);
    }

    #[test]
    fn a_stopped_cluster_shows_what_its_disks_hold() {
        let members = (1..=3).map(|id| DiskMember { id: NodeId(id), role: MemberKind::Voter }).collect();
        let disk = DiskView {
            cluster: "demo".to_owned(),
            cluster_id: "abc".to_owned(),
            term: Some(4),
            durable: Some(17),
            snapshot: Some((12, Some("2026-11-24T22:52:55Z".to_owned()))),
            config_index: Some(1),
            members,
        };
        let local = BTreeMap::from([(NodeId(1), LocalProcess { disk: Some(disk), ..LocalProcess::default() })]);
        let view = view_at(&answers(&[]), &local, jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(
            (view.cluster.as_deref(), view.term, view.voters, view.quorum),
            (Some("demo"), Some(4), Some(3), Some(2))
        );
        assert_eq!((view.members[0].role, view.members[0].durable), (Some(MemberKind::Voter), Some(17)));
        let (snapshot, written) = (view.members[0].snapshot, view.members[0].snapshot_time.as_deref());
        assert_eq!((snapshot, written), (Some(12), Some("2026-11-24T22:52:55Z")));
        assert!(!view.writable && view.leader.is_none() && view.members[1].durable.is_none());
        let alive = view_at(&answers(&[1, 2]), &local, jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(alive.term, Some(2), "answers of nodes count more than files on a disk");
    }

    #[test]
    fn the_next_stop_is_the_earliest_end_of_a_certificate() {
        let next_stop = |node: &str, authority: &str| {
            let mut answers = answers(&[1, 2, 3]);
            answers[1].1.as_mut().unwrap().cert_expires = Some(node.to_owned());
            answers[2].1.as_mut().unwrap().authority_expires = Some(authority.to_owned());
            view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH).next_stop.expect("there is an end").what
        };
        assert_eq!(next_stop("1970-02-01T00:00:00Z", "1980-01-01T00:00:00Z"), "certificate of n2 expires");
        assert_eq!(next_stop("1970-03-01T00:00:00Z", "1970-01-30T00:00:00Z"), "certificate of the CA expires");
    }

    #[test]
    fn a_wrong_clock_is_reported_if_no_member_can_answer() {
        let because = raftctl_kv::api::Reason::Clocks.because("it is not valid now");
        let source = DialError::Untrusted { address: "127.0.0.1:7101".parse().unwrap(), because }.into();
        let cause = Cause::Unreachable { node: "n1".to_owned(), source };
        let answers: Vec<_> =
            answers(&[]).into_iter().map(|(node, _)| (node, Err(ClientError::Denied(cause.clone())))).collect();
        let problems = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH).problems;
        assert_eq!(problems.iter().map(|one| one.code.as_str()).collect::<Vec<_>>(), ["E0701", "E0613"]);
        assert!(problems.iter().all(|one| one.fix.to_string().starts_with("correct the clock")));
    }

    #[test]
    fn a_member_whose_certificate_nobody_accepts_is_not_blamed_on_the_network() {
        let because = "invalid peer certificate: BadSignature".to_owned();
        let source =
            DialError::Untrusted { address: "127.0.0.1:7103".parse().unwrap(), because: because.into() }.into();
        let refused = ClientError::Denied(Cause::Unreachable { node: "n3".to_owned(), source });
        let codes = |view: &ClusterView| {
            view.problems
                .iter()
                .map(|one| (one.code.as_str(), one.node.clone().unwrap_or_default()))
                .collect::<Vec<_>>()
        };
        let problem = |code, node: &str| (code, node.to_owned());

        let mut without_it = answers(&[1, 2]);
        without_it[2].1 = Err(refused.clone());
        assert_eq!(codes(&view_of(&without_it)), [problem("E0303", "n3")], "this client refuses it");
        let local = BTreeMap::from([(NodeId(3), LocalProcess::default())]);
        let down = view_at(&without_it, &local, jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(codes(&down), [problem("E0702", "n3")], "another node has its port");

        let mut with_it = answers(&[1, 2, 3]);
        with_it[0].1.as_mut().unwrap().members[2].last_contact_ms = Some(9_000);
        let reported =
            Problem::new(Code::CertificateRefused, Severity::Error, Some("n3"), "n1 cannot connect to n3", "explain");
        with_it[0].1.as_mut().unwrap().problems.push(reported);
        let view = view_at(&with_it, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!(codes(&view), [problem("E0303", "n3")], "only the leader refuses it");

        let mut silent = answers(&[]);
        silent[2].1 = Err(refused);
        let why_no_writes = view_of(&silent).problems.swap_remove(0);
        assert!(
            why_no_writes.code == Code::NotWritable && why_no_writes.fix.to_string().starts_with("start the nodes"),
            "{why_no_writes:?}"
        );
    }

    #[test]
    fn cut_links_are_a_fault_and_a_problem_with_both_directions() {
        let shown = |from: &[u64], to: &[u64]| {
            let nodes = |ids: &[u64]| ids.iter().copied().map(NodeId).collect();
            let mut answers = answers(&[1, 2, 3]);
            answers[2].1.as_mut().unwrap().cut = CutLinks { from: nodes(from), to: nodes(to) };
            let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
            let problem = view.problems.iter().find(|one| one.code.as_str() == "E0712").map(|one| one.message.clone());
            (view.members[2].fault, problem)
        };
        assert_eq!(shown(&[], &[]), (None, None));
        let isolated = |message: &str| (Some(MemberFault::Isolated), Some(message.to_owned()));
        assert_eq!(shown(&[1, 2], &[1, 2]), isolated("n3 is cut off from n1 n2"));
        assert_eq!(shown(&[], &[1]), isolated("n3 cannot send messages to n1"));
        assert_eq!(shown(&[2], &[]), isolated("n3 does not receive messages from n2"));
        assert_eq!(shown(&[2], &[1]), isolated("n3 does not receive messages from n2, and cannot send any to n1"));
    }

    #[test]
    fn a_cluster_is_healthy_when_all_members_keep_up_and_no_learner_is_to_become_a_voter() {
        let healthy = |change: fn(&mut NodeStatus)| {
            let mut answers = answers(&[1, 2, 3]);
            for status in answers.iter_mut().filter_map(|(_, status)| status.as_mut().ok()) {
                (status.applied, status.election_timeout_ms) = (Index(9), 500);
                change(status);
            }
            let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
            (view.is_healthy(), view.unfinished())
        };
        assert_eq!(healthy(|_| {}), (true, None));
        let learns = "n3 is a learner, and becomes a voter once it has caught up".to_owned();
        let rises: fn(&mut NodeStatus) = |status| {
            (status.members[2].role, status.members[2].rising) = (MemberKind::Learner, true);
        };
        assert_eq!(healthy(rises), (false, Some(learns)));
        assert!(
            healthy(|status| status.members[2].role = MemberKind::Learner).0,
            "a learner that is to stay one is healthy"
        );
        assert!(
            !healthy(|status| status.members[2].last_contact_ms = Some(9_000)).0,
            "n3 answers this client, but not the leader"
        );
        assert!(!healthy(|status| status.joint = true).0);
        assert!(!healthy(|status| status.disk_low = status.is_leader()).0);
    }

    #[test]
    fn a_voter_that_the_leader_cannot_reach_is_reported_although_it_answers_here() {
        let mut answers = answers(&[1, 2, 3]);
        answers[0].1.as_mut().unwrap().members[2].last_contact_ms = Some(9_000);
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!((view.voters, view.voters_reachable, view.tolerates_failures), (Some(3), 2, 0));
        let problems: Vec<_> = view.problems.iter().map(|one| (one.code.as_str(), one.node.as_deref())).collect();
        assert_eq!(problems, [("E0718", Some("n3"))]);

        let problems_when_started = |started: &str| {
            let mut answers = answers.clone();
            answers[2].1.as_mut().unwrap().started = started.to_owned();
            view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH).problems.len()
        };
        assert_eq!(problems_when_started("1969-12-31T23:59:58Z"), 0, "it will be heard in a moment");
        assert_eq!(problems_when_started("1969-12-31T23:59:00Z"), 1);
    }

    #[test]
    fn a_voter_that_is_out_of_memory_gets_no_other_advice() {
        let codes = |severity| {
            let mut answers = answers(&[1, 2, 3]);
            answers[0].1.as_mut().unwrap().members[2].last_contact_ms = Some(9_000);
            answers[2].1.as_mut().unwrap().problems.push(Problem::new(
                Code::MemoryShort,
                severity,
                Some("n3"),
                "n3 lacks memory",
                "give it more",
            ));
            let report = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
            report.problems.iter().map(|one| one.code.as_str()).collect::<Vec<_>>()
        };
        assert_eq!(codes(Severity::Error), ["E0624"]);
        assert!(codes(Severity::Warning).contains(&"E0718"));
    }

    #[test]
    fn a_voter_that_only_the_leader_can_reach_counts_as_running() {
        let mut answers = answers(&[1, 2, 3]);
        answers[2].1 = Err(ClientError::Unavailable(Cause::NoLeader));
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        assert_eq!((view.voters_reachable, view.tolerates_failures), (3, 1));
        let problems: Vec<_> = view.problems.iter().map(|one| (one.code.as_str(), one.message.as_str())).collect();
        assert_eq!(problems, [("E0702", "n3 does not answer here, but n1, the leader, can reach it")]);
    }

    #[test]
    fn a_problem_that_several_nodes_report_is_shown_once_as_the_leader_reports_it() {
        let problem = |code, message| Problem::new(code, Severity::Error, Some("n3"), message, "do something");
        let mut answers = answers(&[1, 2]);
        answers[0].1.as_mut().unwrap().problems = vec![problem(Code::CopiedDirectory, "by the leader")];
        answers[1].1.as_mut().unwrap().problems =
            vec![problem(Code::CopiedDirectory, "by n2"), problem(Code::EntriesLost, "by n2")];
        let view = view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH);
        let problems: Vec<_> = view.problems.iter().map(|one| (one.code.as_str(), one.message.as_str())).collect();
        assert_eq!(problems, [("E0702", "n3 does not answer"), ("E0716", "by the leader"), ("E0720", "by n2")]);
    }

    /// Reported for SwarmKit: https://github.com/moby/swarmkit/pull/2129
    #[test]
    fn the_advice_depends_on_the_state_of_the_other_nodes() {
        let fix = |local: &BTreeMap<NodeId, LocalProcess>| {
            let view = view_at(&answers(&[1]), local, jiff::Timestamp::UNIX_EPOCH);
            view.problems.iter().find(|one| one.code.as_str() == "E0701").map(|one| one.fix.clone()).unwrap()
        };
        let process = |running, paused| LocalProcess { running, paused, ..LocalProcess::default() };
        assert!(fix(&BTreeMap::from([(NodeId(2), process(false, false))])).to_string().contains("cluster start"));
        assert!(fix(&BTreeMap::from([(NodeId(2), process(true, true))])).to_string().contains("cluster resume"));
        assert!(fix(&BTreeMap::from([(NodeId(2), process(false, false))])).to_string().contains("raftctl recover"));
        let unknown = fix(&BTreeMap::new());
        assert!(
            unknown.to_string().contains("do not answer")
                && unknown.to_string().contains("partition")
                && !unknown.to_string().contains("recover")
        );
    }

    #[test]
    fn a_member_behind_a_load_balancer_has_its_own_address() {
        let mut answers = answers(&[1]);
        answers[0].0.address = "balancer:7101".to_owned();
        answers[0].1.as_mut().unwrap().members[0].address = "10.0.0.1:7101".to_owned();
        assert_eq!(view_of(&answers).members[0].address, "10.0.0.1:7101");
    }

    /// Reported for Serf: https://github.com/hashicorp/serf/issues/216
    #[test]
    fn a_silent_node_on_another_machine_may_have_a_firewall_or_an_address_that_cannot_be_dialled() {
        let fix = |address: &str| {
            let mut answers = answers(&[1, 2]);
            answers[2].0.address = address.to_owned();
            view_of(&answers).problems.iter().find(|one| one.node.is_some()).map(|one| one.fix.clone()).unwrap()
        };
        assert!(fix("10.0.0.3:7101").to_string().contains("allow UDP traffic to 10.0.0.3:7101"));
        for nobody in ["0.0.0.0:7101", "[::]:7101"] {
            assert!(fix(nobody).to_string().contains("--advertise HOST:PORT"), "{nobody}");
        }
    }

    #[test]
    fn different_digests_name_the_minority_unless_a_node_has_reported_them() {
        let problems = |hashes: [&str; 3], reported: Option<(&'static str, Option<&str>)>| {
            let mut answers = answers(&[1, 2, 3]);
            for ((_, status), hash) in answers.iter_mut().zip(hashes) {
                status.as_mut().unwrap().digest = Some((Index(1_000), hash.to_owned()));
            }
            answers[1].1.as_mut().unwrap().problems.extend(
                reported
                    .map(|(code, node)| Problem::new(Code::parse(code).unwrap(), Severity::Error, node, "by n2", "")),
            );
            view_at(&answers, &BTreeMap::new(), jiff::Timestamp::UNIX_EPOCH).problems
        };
        assert_eq!(problems(["a", "a", "a"], None), []);
        let [outvoted] = &problems(["a", "b", "a"], None)[..] else { panic!("one member differs") };
        assert!(outvoted.node.as_deref() == Some("n2") && !outvoted.fix.to_string().contains("stop"), "{outvoted:?}");
        let [undecided] = &problems(["a", "b", "c"], None)[..] else { panic!("the cluster has one problem") };
        assert!(undecided.node.is_none() && undecided.fix.to_string().starts_with("stop writing"), "{undecided:?}");
        for (hashes, reported) in [(["a", "b", "a"], ("E0761", Some("n2"))), (["a", "b", "c"], ("E0708", None))] {
            let messages: Vec<String> = problems(hashes, Some(reported)).into_iter().map(|one| one.message).collect();
            assert_eq!(messages, ["by n2"]);
        }
    }
}
