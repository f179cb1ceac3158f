//! Restarts nodes one after another, so that clients are not interrupted.
//!
//! The leader is restarted last, after it has transferred its leadership. Before each restart, the state of the cluster
//! is checked: a node is stopped only if the voters that keep up with the leader are a majority without it, and only
//! with the cluster's permit, which keeps others from stopping a second node. The next restart waits until the restarted
//! node keeps up again, and the user's program answers on it.

use std::cell::Cell;
use std::time::{Duration, Instant};

use raftctl_client::view::ClusterView;
use raftctl_raft::Index;

use super::lock::lock_restarts;
use super::operator::Operator;
use super::plan::safety::{keeps_up, may_stop, member, restart_order};
use super::progress::Progress;
use super::settle;
use super::start::StartError;
use super::work_error::WorkError;

/// Time for a restarted node to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// Time to wait before the first restart until the cluster can spare a node: an election may be under way.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for which a program may fail to start before the restart of further nodes is given up.
const PROGRAM_DOWN_MAX: Duration = Duration::from_secs(3);

/// Options of a rolling restart.
pub struct RestartOptions<'a> {
    /// Stops a node if it runs, and starts it.
    pub restart_node: &'a dyn Fn(&str) -> Result<(), WorkError>,
    /// Restarts a node even if too few voters remain: the user has agreed that writes wait during the restart.
    pub may_block_writes: bool,
}

/// Restarts the nodes with these names, except those that are no longer members.
///
/// # Errors
/// The cluster cannot spare a node, or a node does not start or catch up. The remaining nodes are not restarted.
/// It is also an error if none of the nodes is a member.
pub fn restart(operator: &dyn Operator, nodes: Vec<String>, options: &RestartOptions<'_>) -> Result<(), WorkError> {
    let on_progress = |progress: Progress<'_>| operator.report_progress(progress);
    let mut remaining = nodes;
    let mut timeout = QUORUM_TIMEOUT;
    let mut has_restarted = false;
    while !remaining.is_empty() {
        let may_begin = |report: &ClusterView| {
            operator.is_interrupted()
                || may_stop(report, &remaining[next_position(report, &remaining)])
                || options.may_block_writes && report.writable
        };
        let report = operator.watch(timeout, &may_begin)?;
        check_interrupt(operator)?;
        let place = next_position(&report, &remaining);
        // A node that was down has missed its removal, and the start of a new node may complete a replacement.
        if report.writable
            && member(&report, &remaining[place]).is_none()
            && operator.config()?.member_named(&remaining[place]).is_none()
        {
            let node = remaining.remove(place);
            if remaining.is_empty() && !has_restarted {
                return Err(WorkError::UnknownNode(node));
            }
            on_progress(Progress::NotRestarted(&node));
            continue;
        }
        if !may_stop(&report, &remaining[place]) && !options.may_block_writes {
            return Err(WorkError::NodeNeeded { node: remaining[place].clone(), report: Box::new(report) });
        }
        let has_successor = report.judgement.voters.iter().filter(|voter| voter.standing.counts()).count() > 1;
        if report.leader.as_deref() == Some(remaining[place].as_str()) && has_successor {
            let leader = operator.transfer_leadership(None)?;
            on_progress(Progress::LeaderChanged { from: &remaining[place], leader: &leader });
            // A new leader needs a moment before it knows which voters keep up.
            timeout = operator.timeout_or(CATCH_UP_TIMEOUT);
            continue;
        }
        let (_restarting, has_waited) = lock_restarts(operator)?;
        timeout = operator.timeout_or(CATCH_UP_TIMEOUT);
        if has_waited {
            // The nodes that the other command has restarted may not keep up yet.
            continue;
        }
        let node = remaining.remove(place);
        save_program(operator, &report, &node)?;
        let needs_permit = keeps_up(&report, &node) && may_stop(&report, &node);
        if needs_permit {
            operator.take_stop_permit(&node)?;
        }
        (options.restart_node)(&node)?;
        has_restarted = true;
        wait_caught_up(operator, &node, timeout)?;
        wait_for_program(operator, &node, timeout)?;
        if needs_permit {
            operator.return_stop_permit()?;
        }
    }
    Ok(())
}

/// Call this between two steps.
///
/// # Errors
/// The user wants the work to end.
pub fn check_interrupt(operator: &dyn Operator) -> Result<(), WorkError> {
    if operator.is_interrupted() { Err(WorkError::Interrupted) } else { Ok(()) }
}

/// A stop gives the user's program only seconds to save. Its next version would run the unsaved calls again.
fn save_program(operator: &dyn Operator, report: &ClusterView, node: &str) -> Result<(), WorkError> {
    let is_running = report.programs.get(node).is_some_and(|program| !program.is_starting && program.down.is_none());
    if let Some(applied) = member(report, node).and_then(|own| own.applied).filter(|_| is_running) {
        operator.save_program(node, Index(applied))?;
    }
    Ok(())
}

/// The position of the node to restart next.
fn next_position(report: &ClusterView, remaining: &[String]) -> usize {
    (0..remaining.len()).min_by_key(|place| restart_order(report, &remaining[*place])).expect("there is a node left")
}

/// Waits until the node has applied all entries that were committed when this function was called. A voter must also
/// keep up with the leader.
///
/// # Errors
/// The node has ended, or did not catch up in time.
pub fn wait_caught_up(operator: &dyn Operator, node: &str, timeout: Duration) -> Result<(), WorkError> {
    let target = Cell::new(None);
    let is_back = |view: &ClusterView| {
        let leading = view.members.iter().find(|member| Some(&member.name) == view.leader.as_ref());
        if target.get().is_none() {
            target.set(leading.and_then(|member| member.commit));
        }
        let own = member(view, node).filter(|member| member.reachable);
        let is_needed = view.judgement.voters.iter().any(|voter| voter.name == node);
        let has_applied = own.is_some_and(|member| member.applied >= target.get());
        view.writable && target.get().is_some() && has_applied && (!is_needed || keeps_up(view, node))
    };
    // Only the end of a process on this machine can be seen.
    let cluster = operator.cluster();
    let local = cluster.node(node);
    let has_ended = || local.directory.is_dir() && settle::has_ended(&cluster.directory, &local);
    let is_finished = |view: &ClusterView| operator.is_interrupted() || is_back(view) || has_ended();
    let report = operator.watch(timeout, &is_finished)?;
    check_interrupt(operator)?;
    if is_back(&report) {
        return Ok(());
    }
    if has_ended() {
        return Err(StartError::NotStarted(local).into());
    }
    Err(WorkError::Behind { node: node.to_owned(), report: Box::new(report) })
}

/// Waits until the user's program answers on this node, if the node runs one: until it has answered all calls that were
/// committed when this function was called. Otherwise, a program with an error, or one that starts slowly, would soon
/// answer on no node.
///
/// # Errors
/// The program does not start, or does not answer in time.
pub fn wait_for_program(operator: &dyn Operator, node: &str, timeout: Duration) -> Result<(), WorkError> {
    let (target, down_since) = (Cell::new(None), Cell::new(None));
    let program = |report: &ClusterView| report.programs.get(node).cloned();
    let answers = |report: &ClusterView| {
        let Some(own) = member(report, node).filter(|own| own.reachable) else { return false };
        target.set(target.get().or(own.commit));
        let is_answered = |call: Index| Some(call.0) > target.get();
        program(report).is_none_or(|one| !one.is_starting && one.open_call.is_none_or(is_answered))
    };
    // A program that has just failed is started again at once, and may succeed then.
    let is_down = |report: &ClusterView| {
        let is_down = program(report).is_some_and(|program| program.down.is_some());
        down_since.set(is_down.then(|| down_since.get().unwrap_or_else(Instant::now)));
        down_since.get().is_some_and(|since| since.elapsed() >= PROGRAM_DOWN_MAX)
    };
    let is_finished = |report: &ClusterView| operator.is_interrupted() || answers(report) || is_down(report);
    let report = operator.watch(timeout, &is_finished)?;
    check_interrupt(operator)?;
    if answers(&report) {
        return Ok(());
    }
    if member(&report, node).is_none_or(|own| !own.reachable) {
        return Err(WorkError::Behind { node: node.to_owned(), report: Box::new(report) });
    }
    let because = program(&report).and_then(|program| program.down);
    Err(WorkError::ProgramNotReady { node: node.to_owned(), because })
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use raftctl_client::view::Evidence;
    use raftctl_client::{Cause, ClientError, Endpoint};
    use raftctl_kv::api::{MemberHealth, MemberKind, MemberStatus, NodeState, NodeStatus, ProgramFacts};
    use raftctl_raft::NodeId;

    use super::*;
    use crate::testing::TestOperator;

    /// The report of a cluster with three members. n1 leads, and is in touch with some of those that answer.
    fn report(reachable: &[u64], in_touch: &[u64]) -> ClusterView {
        let member = |id: u64| MemberStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            role: MemberKind::Voter,
            matched: Some(Index(9)),
            last_contact_ms: in_touch.contains(&id).then_some(0),
            ..MemberStatus::default()
        };
        let standing =
            |id| if id == 1 || in_touch.contains(&id) { MemberHealth::KeepsUp } else { MemberHealth::Silent };
        let status = |id: u64| NodeStatus {
            id: NodeId(id),
            name: format!("n{id}"),
            state: if id == 1 { NodeState::Leader } else { NodeState::Follower },
            quorum_contact: in_touch.len() > 1,
            members: (1..=3).map(member).collect(),
            standings: (1..=3).map(|id| (NodeId(id), standing(id))).collect(),
            ..NodeStatus::default()
        };
        let answers: Vec<_> = (1..=3)
            .map(|id| {
                let endpoint = Endpoint { id: NodeId(id), name: format!("n{id}"), address: String::new() };
                let silent = ClientError::Unavailable(Cause::NoLeader);
                (endpoint, if reachable.contains(&id) { Ok(status(id)) } else { Err(silent) })
            })
            .collect();
        ClusterView::of(&answers, &Evidence::default(), &Default::default(), jiff::Timestamp::UNIX_EPOCH)
    }

    #[test]
    fn unhealthy_nodes_restart_first_the_leader_last_and_no_node_that_a_majority_needs() {
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        let chosen = |reachable: &[u64], in_touch: &[u64], nodes: &[String]| {
            let report = report(reachable, in_touch);
            let node = &nodes[next_position(&report, nodes)];
            (node.clone(), may_stop(&report, node))
        };
        let expected = |name: &str, may_stop| (name.to_owned(), may_stop);
        assert_eq!(chosen(&[1, 2, 3], &[1, 2, 3], &nodes), expected("n2", true));
        assert_eq!(chosen(&[1, 2], &[1, 2], &nodes), expected("n3", true));
        assert_eq!(chosen(&[1, 2], &[1, 2], &nodes[..2]), expected("n2", false));
        assert_eq!(chosen(&[1, 2, 3], &[1, 2, 3], &nodes[..1]), expected("n1", true));
        assert_eq!(chosen(&[1, 2, 3], &[1, 2], &nodes), expected("n3", true), "n3 answers and is cut off");
        assert_eq!(chosen(&[1, 2, 3], &[1, 2], &nodes[..2]), expected("n2", false), "it is the only healthy follower");
        assert_eq!(chosen(&[], &[], &nodes), expected("n1", false), "silence is no permission");
    }

    #[test]
    fn the_next_node_waits_until_the_program_has_answered_the_earlier_calls_again() {
        let home = tempfile::tempdir().unwrap();
        let wait = |program: Option<ProgramFacts>, reachable: &[u64]| {
            let look = || {
                let mut report = report(reachable, &[1, 2, 3]);
                report.members.iter_mut().for_each(|member| member.commit = Some(7));
                report.programs.extend(program.clone().map(|program| ("n2".to_owned(), program)));
                report
            };
            wait_for_program(&TestOperator::new(home.path(), &look), "n2", Duration::ZERO)
        };
        let facts = |change: fn(&mut ProgramFacts)| {
            let mut facts = ProgramFacts::default();
            change(&mut facts);
            Some(facts)
        };
        for ready in [None, facts(|_| {}), facts(|program| program.open_call = Some(Index(8)))] {
            assert!(wait(ready.clone(), &[1, 2, 3]).is_ok(), "{ready:?}");
        }
        assert!(matches!(wait(None, &[1, 3]), Err(WorkError::Behind { .. })), "it may run a program, or none");
        let ended = facts(|program| (program.is_starting, program.down) = (true, Some("it has ended".to_owned())));
        for (waits, why) in [
            (facts(|program| program.is_starting = true), None),
            (facts(|program| program.open_call = Some(Index(7))), None),
            (ended, Some("it has ended")),
        ] {
            let refused = wait(waits, &[1, 2, 3]).unwrap_err();
            let WorkError::ProgramNotReady { node, because } = refused else { panic!("{refused:?}") };
            assert_eq!((node.as_str(), because.as_deref()), ("n2", why));
        }
    }

    #[test]
    fn the_cluster_is_checked_again_after_another_command_has_restarted_nodes() {
        let home = tempfile::tempdir().unwrap();
        let lock_of_other = RefCell::new(None);
        // n3 stays down after the other command, so n2 is needed from then on.
        let look = || {
            let up: &[u64] = if lock_of_other.borrow().is_some() { &[1, 2, 3] } else { &[1, 2] };
            report(up, up)
        };
        let end_restart = |progress: Progress<'_>| {
            let own = format!("process {}", std::process::id());
            assert!(matches!(progress, Progress::WaitingForRestart { holder, .. } if holder == own), "{progress:?}");
            lock_of_other.take();
        };
        let operator = TestOperator { on_progress: &end_restart, ..TestOperator::new(home.path(), &look) };
        lock_of_other.replace(Some(lock_restarts(&operator).unwrap()));
        let options = RestartOptions { restart_node: &|_| Ok(()), may_block_writes: false };
        let refused = restart(&operator, vec!["n2".to_owned()], &options).unwrap_err();
        assert!(matches!(&refused, WorkError::NodeNeeded { node, .. } if node == "n2"), "{refused:?}");
    }
}
