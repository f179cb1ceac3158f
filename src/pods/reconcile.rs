//! The goals of a pod: its cluster file, once for each start, and the clients and the replicas of its StatefulSet.

use std::time::Duration;

use raftctl_cluster::carry_out::carry_out;
use raftctl_cluster::declared::CLIENTS;
use raftctl_cluster::differences::Difference;
use raftctl_cluster::plan::action::Change;
use raftctl_cluster::plan::pods::{PodGoal, PodPlan, PodRefusal, Replicas, plan};
use raftctl_cluster::shared_settings;
use raftctl_cluster::spec::MemberRole;
use raftctl_diagnostic::{Code, Failure};

use crate::admin::{Session, as_admin};
use crate::backend::PodBackend;
use crate::declared_clients::ClientKeeper;
use crate::duties::INTERVAL;
use crate::group::Group;
use crate::kubernetes::StatefulSet;
use crate::schedule::{Duty, Outcome};
use crate::{Event, Pod};

/// Time for the Service to stop sending clients to a pod that leaves.
const DRAIN_TIME: Duration = Duration::from_secs(2);

/// A duty for each goal. One that is reached never runs again, so that it does not undo a later `config set`.
pub(crate) fn goals(group: &Group) -> Vec<Duty> {
    let mut duties = Vec::new();
    for goal in group.file_to_apply().map(PodGoal::of_file).unwrap_or_default() {
        if let (Some(set), PodGoal::Settings { section, .. }) = (group.set.clone(), &goal)
            && section == CLIENTS
        {
            let mut keeper = ClientKeeper::default();
            duties.push(Duty::every(INTERVAL, move |pod| keeper.check(pod, &set).map(|()| Outcome::Open)));
            continue;
        }
        let mut reported = Vec::new();
        duties.push(Duty::every(INTERVAL, move |pod| match Session::with_leader(pod)? {
            Some(_) if is_outdated(&pod.group)? => Ok(Outcome::Done),
            Some(session) => drive(pod, session, &goal, &mut reported),
            None => Ok(Outcome::Open),
        }));
    }
    if let Some(set) = group.set.clone() {
        duties.push(Duty::every(INTERVAL, move |pod| follow_replicas(pod, &set).map(|()| Outcome::Open)));
    }
    duties
}

/// Whether this pod waits to be replaced by one with other settings. Its file would undo those of newer pods.
fn is_outdated(group: &Group) -> Result<bool, Failure> {
    let Some(set) = &group.set else { return Ok(false) };
    let unknown = |error| Failure::new(Code::WaitsForPeers, "the cluster file is not applied yet").because(&error);
    Ok(!set.has_present_settings(&group.name).map_err(unknown)?)
}

/// As the leader, removes one member whose pod the StatefulSet no longer has.
fn follow_replicas(pod: &Pod, set: &StatefulSet) -> Result<(), Failure> {
    let Some(options) = as_admin(&pod.group) else { return Ok(()) };
    let own = options.endpoints[0].id;
    let session = || Session::start(pod, options.clone());
    let Some(status) = session()?.status(own) else { return Ok(()) };
    let replicas = |count| Replicas { set: set.name.clone(), count };
    if status.leader.is_none()
        && let Ok(count) = set.recent_replicas()
        && let Some(needed) = replicas(count).needed(status.members.iter().map(|member| &member.name))
    {
        let cause = format!("it has {count} replicas, but its members need {needed}; scale up until it has a leader");
        return Err(Failure::new(Code::WaitsForPeers, "the cluster has no leader").cause(cause));
    }
    if status.leader != Some(own) {
        return Ok(());
    }
    let unknown = |error| Failure::new(Code::WaitsForPeers, "the members cannot follow `replicas`").because(&error);
    let view = session()?.request(async |admin| admin.configuration().await)?;
    let recent = replicas(set.recent_replicas().map_err(unknown)?);
    if recent.needed(view.config.members.iter().map(|member| &member.name)).is_none() {
        return Ok(());
    }
    std::thread::sleep(DRAIN_TIME);
    let goal = PodGoal::Replicas(replicas(set.replicas().map_err(unknown)?));
    drive(pod, session()?, &goal, &mut Vec::new()).map(drop)
}

/// Makes one attempt at a goal, and reports what it has changed. `reported` has the kept settings of earlier attempts.
pub(crate) fn drive(
    pod: &Pod,
    session: Session<'_>,
    goal: &PodGoal,
    reported: &mut Vec<Difference>,
) -> Result<Outcome, Failure> {
    let backend = PodBackend::new(pod, session, goal);
    let PodPlan { changes, hands_over, settings } = match plan(goal, &backend.observe()?) {
        Ok(plan) => plan,
        Err(PodRefusal::NoLeader(_)) => return Ok(Outcome::Open),
        Err(PodRefusal::NoVoterStays) => {
            return Err(Failure::new(Code::WaitsForPeers, "no pod can leave")
                .cause("no pod that would stay is a running voter; start one, or use `raftctl member promote`"));
        }
    };
    for kept in settings.kept {
        if !reported.contains(&kept) {
            pod.report(Event::SettingKept(in_force_and_wanted(&kept)));
            reported.push(kept);
        }
    }
    for change in &changes {
        // A leader that loses its vote steps down once the change is committed.
        carry_out(&backend, change, &|_, _| Ok(()))?;
        report_member(pod, goal, change);
    }
    if hands_over {
        backend.hand_over()?;
    }
    settings.changes.iter().for_each(|change| pod.report(Event::SettingApplied(in_force_and_wanted(change))));
    settings.resets.iter().for_each(|reset| pod.report(Event::SettingReset(in_force_and_wanted(reset))));
    // The roles are reached only when a further look finds nothing to change.
    Ok(if matches!(goal, PodGoal::Roles(_)) && !changes.is_empty() { Outcome::Open } else { Outcome::Done })
}

fn report_member(pod: &Pod, goal: &PodGoal, change: &Change) {
    pod.report(match (change, goal) {
        (Change::Promote(node), _) => Event::RoleApplied { node, role: MemberRole::Voter },
        (Change::Demote(node), _) => Event::RoleApplied { node, role: MemberRole::Learner },
        (Change::Remove(node), PodGoal::Replicas(replicas)) => Event::MemberRemoved { node, replicas: replicas.count },
        _ => return,
    });
}

fn in_force_and_wanted(Difference { key, was, is, .. }: &Difference) -> shared_settings::Difference {
    shared_settings::Difference {
        key: key.clone(),
        from: was.clone().unwrap_or_default(),
        to: is.clone().unwrap_or_default(),
    }
}
