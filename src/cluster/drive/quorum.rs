//! The actions that go through the cluster itself: waits, stop permits, rolling restarts and changes of members.
//!
//! A plan may be minutes old when one of them begins. So each looks at the status of the cluster first.

use std::path::PathBuf;
use std::time::Duration;

use raftctl_client::view::ClusterReport;

use super::{Event, Halt, Machines, hindered};
use crate::carry_out::carry_out;
use crate::local::LocalNode;
use crate::newcomers::wait_for_role;
use crate::operator::{NewNode, Operator};
use crate::plan::action::{Action, Condition, Outage, Start};
use crate::plan::finding::{Refusal, Warning};
use crate::plan::hosts::Hosts;
use crate::plan::safety;
use crate::plan::steps::Step;
use crate::rolling::{self, RestartOptions, check_interrupt};
use crate::spec::MemberRole;
use crate::work_error::WorkError::{self, RequestFailed};

/// Time for a cluster to elect a leader, or to become healthy.
const HEALTHY_TIMEOUT: Duration = Duration::from_secs(60);

/// Time for a running cluster to answer, which includes an election.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for a node that has started to meet its peers.
const CONTACT_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for the nodes to notice that one of a replaced cluster has stopped.
const OLD_NODES_TIMEOUT: Duration = Duration::from_secs(15);

type Done<M, T = ()> = Result<T, WorkError<<M as Machines>::Error>>;

/// A node on another machine has no directory here.
fn elsewhere(name: &str) -> LocalNode {
    LocalNode { name: name.to_owned(), directory: PathBuf::new() }
}

/// Whether a majority works, or does so within this time; none if no node answers.
///
/// # Errors
/// No request can be sent to the nodes.
pub fn has_majority<M: Machines>(machines: &M, timeout: Duration) -> Result<Option<bool>, M::Error> {
    let knows_leader = machines.knows_leader(timeout)?;
    let report = machines.operator()?.watch(timeout, &|report| report.any_reachable())?;
    Ok(safety::has_majority(&report, knows_leader))
}

/// The value of `Hosts::keeping_up`.
///
/// # Errors
/// No request can be sent to the nodes.
pub fn keeping_up<M: Machines>(machines: &M, hosts: &Hosts) -> Result<Vec<String>, M::Error> {
    let Some(config) = hosts.config() else { return Ok(Vec::new()) };
    // The answer only decides the order in which several members leave that may be down.
    let running = hosts.sites.iter().filter(|site| site.is_running() && site.is_member(Some(config))).count();
    if running + 2 > config.members.len() || config.members.iter().all(|member| hosts.has_member(member.id)) {
        return Ok(Vec::new());
    }
    let report = machines.operator()?.watch(ANSWER_TIMEOUT, &|report| report.leader.is_some())?;
    Ok(config.members.iter().map(|member| member.name.clone()).filter(|name| safety::keeps_up(&report, name)).collect())
}

pub(super) fn check_health<M: Machines>(machines: &M, except: &[String]) -> Result<(), Halt<M::Error>> {
    let operator = machines.operator().map_err(hindered)?;
    let report =
        operator.watch(ANSWER_TIMEOUT, &|report| safety::sickness(report, except).is_none()).map_err(hindered)?;
    safety::sickness(&report, except).map_or(Ok(()), |sickness| Err(Refusal::Unhealthy(sickness).into()))
}

pub(super) fn wait<M: Machines>(machines: &M, condition: &Condition) -> Done<M> {
    let watch = |timeout, is_over: &dyn Fn(&ClusterReport) -> bool| -> Done<M, Box<ClusterReport>> {
        let operator = machines.operator().map_err(RequestFailed)?;
        let report =
            operator.watch(operator.timeout_or(timeout), &|report| operator.is_interrupted() || is_over(report));
        check_interrupt(&operator)?;
        report.map(Box::new).map_err(RequestFailed)
    };
    match condition {
        Condition::Leader { running } => {
            let is_lost = |report: &ClusterReport| report.quorum > Some(*running) && report.witness.is_none();
            let report = watch(HEALTHY_TIMEOUT, &|report| report.leader.is_some() || is_lost(report))?;
            if report.leader.is_some() { Ok(()) } else { Err(WorkError::NotWritable(report)) }
        }
        Condition::Writable => {
            let report = watch(HEALTHY_TIMEOUT, &|report| report.writable)?;
            if report.writable { Ok(()) } else { Err(WorkError::NotWritable(report)) }
        }
        Condition::Healthy => {
            let report = watch(HEALTHY_TIMEOUT, &safety::is_settled)?;
            machines.report(Event::Status(&report));
            if safety::is_settled(&report) { Ok(()) } else { Err(WorkError::Unhealthy(report)) }
        }
        Condition::Heard(names) => watch(ANSWER_TIMEOUT, &|report| safety::are_heard(report, names)).map(drop),
        Condition::NoOldNodes => watch(OLD_NODES_TIMEOUT, &|report| !safety::has_old_nodes(report)).map(drop),
        Condition::Contact(names) => {
            // A start needs no leader and no identity. The next observation shows whether the nodes run.
            let _ = machines
                .operator()
                .and_then(|operator| operator.watch(CONTACT_TIMEOUT, &|report| safety::are_heard(report, names)));
            Ok(())
        }
        Condition::Joined { node, replaces, .. } => {
            let operator = machines.operator().map_err(RequestFailed)?;
            // The cluster renames a member whose name the new one has taken.
            let name_of = |id| operator.config().map(|config| config.member(id).map(|member| member.name.clone()));
            let old = replaces.map(name_of).transpose().map_err(RequestFailed)?.flatten();
            let wanted = NewNode {
                replaces: old.as_deref(),
                is_learner: node.role == MemberRole::Learner,
                ..NewNode::default()
            };
            wait_for_role(&operator, &elsewhere(&node.name), &wanted)
        }
    }
}

/// Takes the permit to stop a node, if the cluster could ever grant it. One without a majority has nothing to lose.
pub(super) fn permit<M: Machines>(machines: &M, node: &str) -> Done<M> {
    if has_majority(machines, ANSWER_TIMEOUT).map_err(RequestFailed)? == Some(false) {
        return Ok(());
    }
    let operator = machines.operator().map_err(RequestFailed)?;
    let config = operator.config().map_err(RequestFailed)?;
    if safety::needs_every_voter(&config) && config.member_named(node).is_some_and(|member| config.is_voter(member.id))
    {
        machines.report(Event::Warning(&Warning::WritesWait));
        return Ok(());
    }
    operator.take_stop_permit(node).map_err(RequestFailed)
}

pub(super) fn roll<M: Machines>(machines: &M, starts: &[Start], outage: Outage) -> Done<M> {
    if outage == Outage::AtOnceIfDown && has_majority(machines, ANSWER_TIMEOUT).map_err(RequestFailed)? != Some(true) {
        machines.report(Event::Warning(&Warning::RestartAtOnce));
        return machines.act(&Action::Restart(starts.to_vec()));
    }
    let operator = machines.operator().map_err(RequestFailed)?;
    let may_block_writes =
        outage != Outage::Never && safety::needs_every_voter(&operator.config().map_err(RequestFailed)?);
    let restart_node = |node: &LocalNode| {
        machines.act(&Action::Restart(starts.iter().filter(|start| start.route.node == node.name).cloned().collect()))
    };
    let nodes = starts.iter().map(|start| elsewhere(&start.route.node)).collect();
    rolling::restart(&operator, nodes, &RestartOptions { restart_node: &restart_node, may_block_writes })
}

/// Returns the name of the node that has joined, if one has.
pub(super) fn change<M: Machines>(
    machines: &M,
    step: &Step,
    leaving: &[String],
    purge: bool,
) -> Done<M, Option<String>> {
    let operator = machines.operator().map_err(RequestFailed)?;
    let leaving: Vec<&str> = leaving.iter().map(String::as_str).collect();
    let Some(node) = step.takes_vote_of() else { return carry_out(&operator, step, &leaving, purge) };
    operator.take_permit_to_leave(node).map_err(RequestFailed)?;
    let result = carry_out(&operator, step, &leaving, purge);
    match &result {
        Ok(_) if matches!(step, Step::Demote(_)) => operator.return_stop_permit().map_err(RequestFailed)?,
        // After an unknown outcome, the node may still lose its vote.
        Err(RequestFailed(error)) if !machines.is_refusal(error) => {}
        // The permit of a removed node holds up nobody, and any other one expires.
        _ => drop(operator.return_stop_permit()),
    }
    result
}
