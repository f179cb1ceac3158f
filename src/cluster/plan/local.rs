//! Plans for a cluster on this machine. It differs from one on hosts on purpose in two ways: its nodes are created at
//! once, and a stop or a restart may cost the majority, because people break local clusters to learn from that.

use super::action::{Action, Check, Condition, Start};
use super::finding::{Question, Refusal};
use super::replacement::Replacement;
use super::site::Route;
use super::steps::{Description, DesiredState, Step, steps};
use super::witness::NamedWitness;
use super::{FileGoal, Goal, Plan, order, replacement};
use crate::host_record::AppliedFiles;
use crate::inventory::Placement;
use crate::present::PresentState;
use crate::spec::WITNESS;

/// `present` has only the nodes that the command names.
pub(super) fn plan(goal: &Goal, present: &PresentState, done: &[Action]) -> Result<Plan, Refusal> {
    let mut plan = Plan::default();
    match goal {
        Goal::File(goal) => return Ok(file(goal, present, done)),
        Goal::Voters { count, purge } => {
            plan.steps = steps(&DesiredState::Voters(*count), present);
            if let elsewhere @ 1.. = plan.steps.out_of_reach {
                return Err(Refusal::OutOfReach { count: plan.steps.leaving().len() + elsewhere, elsewhere });
            }
            order_for_majority(&mut plan, present);
            add_changes(&mut plan, *purge);
        }
        Goal::Running(_) => {
            plan.steps = steps(&DesiredState::Running, present);
            plan.push(Action::Start(starts(&plan.steps.start)));
        }
        Goal::Restarted { is_rolling, .. } => {
            plan.steps = steps(&DesiredState::Restarted { is_rolling: *is_rolling }, present);
            plan.push(Action::Stop(plan.steps.stop.iter().map(|name| Route::here(name)).collect()));
            plan.push(Action::Start(starts(&plan.steps.start)));
            add_changes(&mut plan, false);
        }
        Goal::Stopped(names) if names.is_empty() => plan.push(Action::StopHere),
        Goal::Stopped(names) => plan.push(Action::Stop(names.iter().map(|name| Route::here(name)).collect())),
        Goal::Purged => delete(&mut plan),
        Goal::Upgraded | Goal::RolledBack { .. } | Goal::Finished | Goal::Recovered(_) => {
            return Err(Refusal::WrongPlacement);
        }
    }
    Ok(plan)
}

/// Members on other machines continue without the deleted nodes. So only a backup of the same cluster replaces it.
pub(super) fn witnesses(goal: &FileGoal, present: &PresentState) -> Vec<NamedWitness> {
    let own_backup = goal.backup.as_ref().filter(|backup| Some(backup.cluster_id) == present.replaced_id);
    let files = AppliedFiles::default();
    own_backup.map_or_else(Vec::new, |backup| {
        replacement::witnesses(backup.cluster_id, &present.remains, Some(backup), &files)
    })
}

fn starts(names: &[String]) -> Vec<Start> {
    names.iter().map(|name| Start::of(&Route::here(name))).collect()
}

fn delete(plan: &mut Plan) {
    plan.ask(Question::DeleteHere);
    plan.push(Action::DeleteHere);
}

/// Nothing is known about the processes of members on other machines.
fn order_for_majority(plan: &mut Plan, present: &PresentState) {
    let is_down = |name: &str| {
        present.members.iter().any(|member| member.name == name && member.config.is_some() && !member.is_running)
    };
    order::for_majority(&mut plan.steps.changes, is_down);
}

fn add_changes(plan: &mut Plan, purge: bool) {
    let leaving = plan.steps.leaving();
    plan.questions.extend(plan.steps.risks().into_iter().map(Question::Change));
    let left = plan.steps.changes.iter().filter(|step| !plan.steps.is_done_before_start(step));
    plan.actions.extend(left.map(|step| Action::change(step, &leaving, purge)));
}

fn file(goal: &FileGoal, present: &PresentState, done: &[Action]) -> Plan {
    let (spec, facts) = (&goal.description.spec, goal.description.spec.facts());
    let description =
        Description { is_fresh: goal.description.is_fresh && done.is_empty(), ..goal.description.clone() };
    let steps = steps(&DesiredState::Described(Box::new(description)), present);
    let mut plan = Plan { steps: steps.clone(), checks: vec![Check::ThisMachine], ..Plan::default() };
    plan.warn_of_drift();
    plan.checks.extend(super::backup::check_here(spec, &steps));
    // The disks of a stopped cluster do not show everything that the leader knows.
    let ask_leader = [Action::Await(Condition::Writable), Action::Observe];
    if !done.is_empty() {
        plan.steps.settings_before_start.clear();
        // A node that is still down has failed to start.
        order_for_majority(&mut plan, present);
        plan.actions.extend((!steps.changes.is_empty()).then(|| Action::BeginFile(facts.clone())));
        add_changes(&mut plan, goal.purge);
        plan.push(Action::FinishFile(facts));
    } else if steps.create {
        let replacement = Replacement {
            old_id: present.replaced_id,
            remains: steps.delete.then_some(&present.remains),
            ..Replacement::creation(Placement::Local, spec, goal.backup.as_ref())
        };
        plan.questions.extend(steps.delete.then_some(Question::DeleteHere));
        replacement.consequences().move_to(&mut plan);
        if steps.delete {
            delete(&mut plan);
        }
        plan.actions.extend([Action::CreateHere, Action::Start(starts(&steps.start))]);
        if let Some(address) = &spec.witness {
            // The leader tests the witness, so the nodes must run.
            plan.actions.extend(ask_leader);
            plan.push(Action::change(&Step::Settings([(WITNESS.key.to_owned(), address.clone())].into()), &[], false));
        }
    } else {
        if !steps.settings_before_start.is_empty() {
            plan.actions
                .extend([Action::BeginFile(facts.clone()), Action::Configure(steps.settings_before_start.clone())]);
        }
        let needs_leader = steps.need_running_nodes() || present.may_hide_differences(spec);
        plan.actions.extend((!needs_leader).then_some(Action::FinishFile(facts)));
        plan.actions.extend(steps.new_path.clone().map(Action::SavePath));
        // The cluster may need a leaving node for its majority, but that node may also leave because it no longer starts.
        let (leaving, staying): (Vec<String>, Vec<String>) =
            steps.start.iter().cloned().partition(|name| steps.leaving().contains(name));
        plan.push(Action::Start(starts(&staying)));
        plan.push(Action::TryStart(starts(&leaving)));
        plan.actions.extend(ask_leader.into_iter().filter(|_| needs_leader));
        add_changes(&mut plan, goal.purge);
    }
    plan
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::CurrentMember;
    use crate::spec::{MemberRole, NodeConfig};

    #[test]
    fn a_voter_that_is_down_leaves_before_one_that_the_majority_needs() {
        let member = |number| CurrentMember {
            name: format!("n{number}"),
            role: Some(MemberRole::Voter),
            is_running: ![3, 4].contains(&number),
            config: Some(NodeConfig::default()),
            ..CurrentMember::default()
        };
        let present = PresentState { members: (1..=5).map(member).collect(), ..PresentState::default() };
        let plan = plan(&Goal::Voters { count: 3, purge: false }, &present, &[]).unwrap();
        assert_eq!(plan.steps.leaving(), ["n4", "n5"]);
    }
}
