//! The actions that go through the cluster itself: waits, stop permits, rolling restarts and changes of members.
//!
//! A plan may be minutes old when one of them begins. So each looks at the status of the cluster first.

use std::time::Duration;

use raftctl_client::view::ClusterView;
use raftctl_diagnostic::Failure;

use super::{Backend, Event, Halt, hindered};
use crate::carry_out::{carry_out, hand_over_leadership};
use crate::newcomers::wait_for_role;
use crate::plan::action::{Change, Condition, Outage, SiteAction, Start};
use crate::plan::finding::{Refusal, Warning};
use crate::plan::observed::Observed;
use crate::plan::safety;
use crate::rolling::{self, RestartOptions, check_interrupt};
use crate::work_error::WorkError::{self, RequestFailed};

/// Time for a cluster to elect a leader, or to become healthy.
const HEALTHY_TIMEOUT: Duration = Duration::from_secs(60);

/// Time for a learner to catch up before it becomes a voter.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// Time for a running cluster to answer, which includes an election.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for a node that has started to meet its peers.
const CONTACT_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for the nodes to notice that one of a replaced cluster has stopped.
const OLD_NODES_TIMEOUT: Duration = Duration::from_secs(15);

/// Whether a majority works, or does so within this time; none if no node answers.
///
/// # Errors
/// No request can be sent to the nodes.
pub fn has_majority(backend: &dyn Backend, timeout: Duration) -> Result<Option<bool>, Failure> {
    let knows_leader = backend.knows_leader(timeout)?;
    let report = backend.operator()?.watch(timeout, &|report| report.any_reachable())?;
    Ok(safety::has_majority(&report, knows_leader))
}

/// The value of `Observed::keeping_up`.
///
/// # Errors
/// No request can be sent to the nodes.
pub fn keeping_up(backend: &dyn Backend, hosts: &Observed) -> Result<Vec<String>, Failure> {
    let Some(config) = hosts.config() else { return Ok(Vec::new()) };
    // A host does not know whether the advertised address of its node still works.
    let may_be_cut_off =
        config.is_pair_with_witness() && hosts.nodes().any(|(_, node)| node.config.advertise.is_some());
    // The answer decides the order of the steps, so each round of a run must get it, however many members are left.
    if !may_be_cut_off && config.members.iter().all(|member| hosts.has_member(member.id)) {
        return Ok(Vec::new());
    }
    let report = backend.operator()?.watch(ANSWER_TIMEOUT, &|report| report.leader.is_some())?;
    Ok(config.members.iter().map(|member| member.name.clone()).filter(|name| safety::keeps_up(&report, name)).collect())
}

/// Adds the running nodes that cannot repair themselves.
pub(super) fn add_damaged(backend: &dyn Backend, observed: &mut Observed) -> Result<(), Failure> {
    let runs = |name: &str| observed.site(name).is_ok_and(|site| site.is_running());
    let have_answered = |report: &ClusterView| report.members.iter().all(|one| one.reachable || !runs(&one.name));
    match backend.operator().and_then(|operator| operator.watch(CONTACT_TIMEOUT, &have_answered)) {
        Ok(report) => observed.damaged.extend(safety::beyond_repair(&report)),
        Err(failure) if observed.leader.is_ok() => return Err(failure),
        // A start needs no identity, and without a leader nothing is replaced anyway.
        Err(_) => {}
    }
    Ok(())
}

pub(super) fn check_health(backend: &dyn Backend, except: &[String]) -> Result<(), Halt> {
    let operator = backend.operator().map_err(hindered)?;
    let report =
        operator.watch(ANSWER_TIMEOUT, &|report| safety::sickness(report, except).is_none()).map_err(hindered)?;
    safety::sickness(&report, except).map_or(Ok(()), |sickness| Err(Refusal::Unhealthy(sickness).into()))
}

pub(super) fn wait(backend: &dyn Backend, condition: &Condition) -> Result<(), WorkError> {
    let watch = |timeout, is_over: &dyn Fn(&ClusterView) -> bool| -> Result<Box<ClusterView>, WorkError> {
        let operator = backend.operator()?;
        let report =
            operator.watch(operator.timeout_or(timeout), &|report| operator.is_interrupted() || is_over(report));
        check_interrupt(&*operator)?;
        report.map(Box::new).map_err(RequestFailed)
    };
    let watch_service = |is_over: &dyn Fn(&ClusterView) -> bool| {
        let report = watch(HEALTHY_TIMEOUT, &|report| is_over(report) || safety::replacement(report).is_some())?;
        safety::replacement(&report).map(Failure::from).map_or(Ok(report), |failure| Err(RequestFailed(failure)))
    };
    match condition {
        Condition::Leader { running } => {
            let is_lost = |report: &ClusterView| report.quorum > Some(*running) && report.witness.is_none();
            let report = watch(HEALTHY_TIMEOUT, &|report| report.leader.is_some() || is_lost(report))?;
            if report.leader.is_some() { Ok(()) } else { Err(WorkError::NotWritable(report)) }
        }
        Condition::Writable => {
            let report = watch_service(&|report| report.writable)?;
            if report.writable { Ok(()) } else { Err(WorkError::NotWritable(report)) }
        }
        Condition::GoodState => {
            let report = watch_service(&safety::has_good_state)?;
            if safety::has_good_state(&report) { Ok(()) } else { Err(WorkError::NotWritable(report)) }
        }
        Condition::Healthy => {
            let report = watch_service(&safety::is_settled)?;
            backend.report(Event::Status(&report));
            if safety::is_settled(&report) { Ok(()) } else { Err(WorkError::Unhealthy(report)) }
        }
        Condition::Heard(names) => watch(ANSWER_TIMEOUT, &|report| safety::are_heard(report, names)).map(drop),
        Condition::NoOldNodes => watch(OLD_NODES_TIMEOUT, &|report| !safety::has_old_nodes(report)).map(drop),
        Condition::Contact(names) => {
            // A start needs no leader and no identity. The next observation shows whether the nodes run.
            let _ = backend
                .operator()
                .and_then(|operator| operator.watch(CONTACT_TIMEOUT, &|report| safety::are_heard(report, names)));
            Ok(())
        }
        Condition::Joined { node, replaces, .. } => {
            let operator = backend.operator()?;
            // The cluster renames a member whose name the new one has taken.
            let name_of = |id| operator.config().map(|config| config.member(id).map(|member| member.name.clone()));
            let old = replaces.map(name_of).transpose()?.flatten();
            wait_for_role(&*operator, &node.name, node.role, old.as_deref())
        }
    }
}

/// Takes the permit to stop a node, if the cluster could ever grant it. One without a majority has nothing to lose.
pub(super) fn permit(backend: &dyn Backend, node: &str) -> Result<(), WorkError> {
    if has_majority(backend, ANSWER_TIMEOUT)? == Some(false) {
        return Ok(());
    }
    let operator = backend.operator()?;
    let config = operator.config()?;
    if safety::needs_every_voter(&config) && config.member_named(node).is_some_and(|member| config.is_voter(member.id))
    {
        backend.report(Event::Warning(&Warning::WritesWait));
        return Ok(());
    }
    operator.take_stop_permit(node).map_err(RequestFailed)
}

pub(super) fn roll(backend: &dyn Backend, starts: &[Start], outage: Outage) -> Result<(), WorkError> {
    if outage == Outage::AtOnceIfDown && has_majority(backend, ANSWER_TIMEOUT)? != Some(true) {
        backend.report(Event::Warning(&Warning::RestartAtOnce));
        return backend.act(&SiteAction::Restart(starts.to_vec()));
    }
    let operator = backend.operator()?;
    let may_block_writes = outage != Outage::Never && safety::needs_every_voter(&operator.config()?);
    let count_node = backend.show_progress(starts.len());
    let restart_node = |name: &str| {
        let own = starts.iter().filter(|start| start.route.node == name).cloned().collect();
        backend.act(&SiteAction::Restart(own)).inspect(|()| count_node())
    };
    let names = starts.iter().map(|start| start.route.node.clone()).collect();
    rolling::restart(&*operator, names, &RestartOptions { restart_node: &restart_node, may_block_writes })
}

pub(super) fn hand_over(backend: &dyn Backend) -> Result<(), WorkError> {
    backend.operator()?.transfer_leadership(None)?;
    Ok(())
}

pub(super) fn change(backend: &dyn Backend, change: &Change, leaving: &[String]) -> Result<(), WorkError> {
    let operator = backend.operator()?;
    let policy = backend.placement().policy();
    if let Change::Promote(name) = change
        && policy.waits_for_learners
    {
        rolling::wait_caught_up(&*operator, name, operator.timeout_or(CATCH_UP_TIMEOUT))?;
    }
    Ok(carry_out(&*operator, change, &|config, node| {
        if policy.hands_over_first { hand_over_leadership(&*operator, config, node, leaving) } else { Ok(()) }
    })?)
}
