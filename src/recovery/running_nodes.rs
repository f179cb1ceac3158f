//! Finds an earlier state in the logs of a running cluster.

use std::time::Duration;

use raftctl_admin::errors;
use raftctl_client::{Aim, Client, ClientError};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::coverage::{Coverage, judge};
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{EarlierState, NodeClock, Search, Target, check_node_clocks, find_state, written_at};
use raftctl_inspect::stopped_nodes::Doubt;
use raftctl_kv::api::{Answer, Consistency, NodeState, NodeStatus, OldestState, Query, RequestBody};
use raftctl_raft::{Index, NodeId, Term};
use raftctl_system::clock::wall_ms;
use tokio::runtime::Runtime;

use crate::earlier_state::{ChosenState, ProgramUse, moment_failure};
use crate::remote_log::RemoteLog;
use crate::{Frontend, recent_keys};

/// Time for one part of a file, or for a node to take a snapshot.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// Time to wait for the status of all nodes before one is chosen.
pub const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// A node from which the state may come.
struct Candidate {
    id: NodeId,
    name: String,
    cluster_name: String,
    has_external_ca: bool,
    oldest: Option<OldestState>,
    /// Its term, if it is the leader.
    leads: Option<Term>,
    /// Time by which its clock is ahead of this machine's; none if it was not asked, or does not say.
    ahead_ms: Option<i64>,
}

/// The state of the running cluster at a moment. Prefers a follower, unless the client `is_pinned` to one node. Each
/// node keeps its own logs, so the next one is asked if the first does not reach back that far.
pub fn state_at(
    frontend: &dyn Frontend,
    runtime: Runtime,
    connect: impl Future<Output = Result<Client, Failure>>,
    is_pinned: bool,
    moment: Target,
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    let timeout = frontend.timeout_or(TIMEOUT);
    let began_ms = wall_ms();
    let (client, candidates, committed) = runtime.block_on(async {
        let mut client = connect.await?;
        let read = client.get("-", Consistency::Linearizable, Index(0), timeout).await;
        let failed = |error| match error {
            ClientError::Forbidden { .. } => {
                errors::failure(WHAT, &error).cause("it needs the log, which a limited identity may not read")
            }
            _ => errors::failure(WHAT, &error),
        };
        let committed = read.map_err(failed)?.at;
        let mut candidates = candidates(&mut client, is_pinned).await;
        if matches!(moment, Target::Time { .. }) {
            for candidate in &mut candidates {
                candidate.ahead_ms = clock_ahead_ms(&mut client, candidate.id).await;
            }
        }
        Ok::<_, Failure>((client, candidates, committed))
    })?;
    let first = candidates.first().map(|node| node.id).unwrap_or_default();
    let log = RemoteLog::new(runtime, client, first, timeout);
    let found = search(frontend, &log, &candidates, moment, (committed, began_ms), program);
    log.close();
    found
}

/// A time by which a state of the running cluster existed, according to the log of a node. None if the state is of
/// another cluster, or the log cannot be read.
pub fn since_ms(
    frontend: &dyn Frontend,
    runtime: Runtime,
    connect: impl Future<Output = Result<Client, Failure>>,
    state: &EarlierState,
) -> Result<Option<u64>, Failure> {
    let timeout = frontend.timeout_or(STATUS_TIMEOUT);
    let mut client = runtime.block_on(connect)?;
    let answer = runtime.block_on(client.call(RequestBody::Status, Aim::Leader, timeout)).map(|reply| reply.answer);
    let leader = match answer {
        Ok(Answer::Status(status)) if status.cluster_id == state.cluster_id.to_string() => Some(status),
        _ => None,
    };
    let log = RemoteLog::new(runtime, client, leader.as_ref().map(|status| status.id).unwrap_or_default(), timeout);
    let found = leader.and_then(|status| state.since_ms(&log.source(&status.name)));
    log.close();
    Ok(found)
}

/// Time to wait for a node that is behind, before the next one is asked.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// Name of the request in errors.
const WHAT: &str = "the read of the earlier state";

/// The nodes in the order in which they are asked: followers first, those that have applied most.
async fn candidates(client: &mut Client, is_pinned: bool) -> Vec<Candidate> {
    let statuses = client.status_of_all(&[], STATUS_TIMEOUT).await;
    let mut known: Vec<_> = statuses.into_iter().filter_map(|(_, status)| status.ok()).collect();
    if is_pinned {
        // All answers come from the node that the user has chosen.
        known.truncate(1);
    }
    known.sort_by_key(|status| (status.state != NodeState::Follower, std::cmp::Reverse(status.applied)));
    let facts = client.statuses();
    let oldest = |id| facts.get(&id).and_then(|facts| facts.oldest_state);
    let candidate = |status: NodeStatus| {
        let leads = status.is_leader().then_some(status.term);
        Candidate {
            id: status.id,
            oldest: oldest(status.id),
            has_external_ca: facts.get(&status.id).is_some_and(|facts| facts.has_external_ca),
            name: status.name,
            cluster_name: status.cluster,
            leads,
            ahead_ms: None,
        }
    };
    known.into_iter().map(candidate).collect()
}

/// The least time by which the clock of a node is ahead of this machine's; negative if it is behind.
pub(crate) async fn clock_ahead_ms(client: &mut Client, node: NodeId) -> Option<i64> {
    let asked_ms = wall_ms();
    client.call(RequestBody::Status, Aim::Node(node), STATUS_TIMEOUT).await.ok()?;
    let (answered_ms, clock_ms) = (wall_ms(), client.statuses().get(&node)?.clock_ms?);
    clock_ms.checked_signed_diff(clock_ms.max(asked_ms).min(answered_ms))
}

/// `check_node_clocks` with a failure that names the node.
fn check_clocks(
    source: &Source,
    nodes: &[Candidate],
    (time_ms, term): (u64, Option<Term>),
    search: &Search<'_>,
) -> Result<(), Failure> {
    let clock = |node: &Candidate| NodeClock::new(node.leads, node.ahead_ms);
    let clocks: Vec<NodeClock> = nodes.iter().map(clock).collect();
    check_node_clocks(source, &clocks, (time_ms, term), search).map_err(|(at, error)| {
        let failure = moment_failure(source, Target::Time { wall_ms: time_ms }, &error);
        let Some(ahead_ms) = nodes[at].ahead_ms.filter(|_| error.is_ambiguous()) else { return failure };
        let (seconds, how) =
            (ahead_ms.unsigned_abs().div_ceil(1_000), if ahead_ms < 0 { "behind" } else { "ahead of" });
        failure.cause(format!("{error}; the clock of {} is {seconds} s {how} this machine's", nodes[at].name))
    })
}

/// Waits until a node has applied `committed`, and tries to read its log.
fn await_readable(log: &RemoteLog, node: NodeId, committed: Index, timeout: Duration) -> Result<(), ClientError> {
    let query = Query::Get { key: b"-".to_vec() };
    let read = RequestBody::Read { query, consistency: Consistency::Stale, at_least: committed };
    log.with_client(async |client| client.call(read, Aim::Node(node), timeout).await)?;
    // A small request shows whether this user may read the log, and whether the node knows the request.
    log.part("hard_state", 0, 1).map(drop)
}

/// `committed` is the result of a linearizable read that began at `began_ms`.
fn search(
    frontend: &dyn Frontend,
    log: &RemoteLog,
    candidates: &[Candidate],
    moment: Target,
    (committed, began_ms): (Index, u64),
    program: ProgramUse<'_>,
) -> Result<ChosenState, Failure> {
    let mut best: Option<(Index, Failure)> = None;
    // The date of a snapshot file comes from another clock than the times of entries, so it is the last resort.
    let has_file = |node: &&Candidate| matches!((moment, node.oldest), (Target::Time { wall_ms }, Some(oldest)) if oldest.wall_ms <= wall_ms);
    let by_file = candidates.iter().filter(has_file).map(|node| (node, true));
    let attempts = candidates.iter().map(|node| (node, false)).chain(by_file);
    for (at, (Candidate { id, name, cluster_name, oldest, .. }, is_by_file)) in attempts.enumerate() {
        let log = log.of(*id);
        let timeout = if at + 1 == candidates.len() { TIMEOUT } else { CATCH_UP_TIMEOUT };
        if let Err(error) = await_readable(&log, *id, committed, frontend.timeout_or(timeout)) {
            best = best.or(Some((Index(u64::MAX), errors::failure(WHAT, &error))));
            continue;
        }
        let source = log.source(name);
        let mut search = Search::new(committed, wall_ms());
        search.oldest = oldest.filter(|_| is_by_file);
        let recent = || recent_keys::read(frontend, (&log, &source), moment, &search, program.only_keys()?);
        let find = || recent().map_or_else(|| find_state(&source, moment, &search, &|_| {}), Ok);
        let found = frontend.during(&format!("reading the log of {name}"), find);
        if let Target::Time { wall_ms } = moment {
            search.oldest = *oldest;
            let term = found.as_ref().ok().map(|state| state.loaded.meta.last.term);
            check_clocks(&source, candidates, (wall_ms, term), &search)?;
        }
        match found {
            Ok(mut state) => {
                frontend.report_skipped(&source);
                if matches!(moment, Target::Time { .. }) && candidates.iter().all(|node| node.ahead_ms.is_none()) {
                    frontend.alert(&"the clocks were not compared: the nodes do not report theirs");
                }
                let dated = is_by_file.then(|| Doubt::DatedByFile { name: name.clone() });
                let last = state.loaded.meta.last.index;
                let written_ms = state.wall_ms.or_else(|| written_at(&source, last));
                let judged =
                    judge(moment, last, &[Coverage::new(last, written_ms), Coverage::new(committed, Some(began_ms))]);
                let of_program = program.complete(frontend, &source, &mut state, None)?;
                let complete_until_ms = judged.complete_until_ms.filter(|_| of_program.is_none());
                let doubts =
                    [of_program, dated, judged.shortfall.map(Doubt::EndsEarlier)].into_iter().flatten().collect();
                let promised = oldest.filter(|oldest| oldest.index >= state.loaded.meta.last.index);
                return Ok(ChosenState {
                    since_ms: state.since_ms(&source).or(promised.map(|oldest| oldest.wall_ms)),
                    state,
                    from: name.clone(),
                    doubts,
                    complete_until_ms,
                    cluster_name: Some(cluster_name.clone()),
                    has_external_ca: candidates.iter().any(|node| node.has_external_ca),
                });
            }
            Err(error) if error.is_ambiguous() => return Err(moment_failure(&source, moment, &error)),
            Err(error) => {
                let oldest = error.oldest().unwrap_or(Index(u64::MAX));
                let failure = moment_failure(&source, moment, &error);
                if best.as_ref().is_none_or(|(before, _)| oldest < *before) {
                    best = Some((oldest, failure));
                }
            }
        }
    }
    let nobody = || Failure::new(Code::NoEffect, "no node answers").fix(raftctl("status"));
    Err(best.map_or_else(nobody, |(_, failure)| failure))
}

/// The node to ask for a backup: the follower with the highest applied index, or else the leader. A node whose state has
/// failed a check comes last. None if no node answers.
pub async fn choose_backup_node(client: &mut Client, timeout: Duration, tried: &[NodeId]) -> Option<NodeId> {
    let statuses = client.status_of_all(&[], timeout.min(STATUS_TIMEOUT)).await;
    let known = statuses.into_iter().filter_map(|(endpoint, status)| Some((endpoint.id, status.ok()?)));
    let suitable = known.filter(|(id, status)| !tried.contains(id) && !status.disk_low);
    let is_sound = |id: &NodeId| !reports_any(client, *id, &[Code::StateDamaged, Code::StateUnverified]);
    suitable
        .max_by_key(|(id, status)| (is_sound(id), status.state == NodeState::Follower, status.applied))
        .map(|(id, _)| id)
}

/// Whether the last status of a node had one of these problems.
fn reports_any(client: &Client, id: NodeId, codes: &[Code]) -> bool {
    client.statuses().get(&id).is_some_and(|status| status.problems.iter().any(|problem| codes.contains(&problem.code)))
}

/// The leader's last entry, if no voter has a good state, or if the cluster was replaced. That leader refuses reads, but
/// its log has every acknowledged write. The client must have asked a node for its status before.
pub async fn end_of_unreadable_log(client: &mut Client) -> Option<Index> {
    let refuses = |(id, facts): (&NodeId, &NodeStatus)| {
        facts.checks.as_ref().is_some_and(|checks| checks.refuses_reads)
            || reports_any(client, *id, &[Code::ClusterReplaced])
    };
    if !client.statuses().iter().any(refuses) {
        return None;
    }
    let statuses = client.status_of_all(&[], STATUS_TIMEOUT).await.into_iter().filter_map(|(_, status)| status.ok());
    let leader = statuses.filter(|status| status.state == NodeState::Leader).max_by_key(|status| status.term)?;
    reports_any(client, leader.id, &[Code::StateUnverified, Code::ClusterReplaced]).then_some(leader.last)
}

/// Whether a node is repairing its state, or has done so since this time.
pub async fn has_repair_since(client: &mut Client, since_ms: u64) -> bool {
    client.status_of_all(&[], STATUS_TIMEOUT).await;
    let facts = client.statuses();
    let mut checks = facts.values().filter_map(|facts| facts.checks.as_ref());
    checks.any(|checks| checks.refuses_reads && !checks.needs_replacement || checks.last_repair_ms >= Some(since_ms))
}
