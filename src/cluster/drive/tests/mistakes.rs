//! Mistakes that are planted in the planner or the permit, to show that each rule of the model can fail.

use std::cell::Cell;

use super::Rule;
use crate::drive::Driver;
use crate::plan::action::{Action, Change, SiteAction};
use crate::plan::finding::{Question, Refusal};
use crate::plan::{self, Goal, Observed, Plan};

thread_local! {
    /// The rule that the planner of this test breaks.
    pub(super) static PLANTED: Cell<Option<Rule>> = const { Cell::new(None) };
}

pub(in crate::drive) fn with_planted_mistake(
    driver: &Driver,
    observed: &Observed,
    plan: Result<Plan, Refusal>,
) -> Result<Plan, Refusal> {
    let Some(rule) = PLANTED.get() else { return plan };
    if let (Rule::Silence, Goal::File(goal)) = (rule, &driver.goal) {
        // It takes a silent host for one that is gone.
        let (mut goal, mut hosts) = (goal.clone(), observed.clone());
        goal.description.spec.nodes.retain(|node| hosts.site(&node.name).is_ok());
        hosts.sites.retain(|site| site.answers());
        let has_voters = goal.description.spec.voters() > 0;
        return if has_voters { plan::plan(&Goal::File(goal), &hosts, &driver.done) } else { plan };
    }
    if rule == Rule::Retired {
        // It takes a retired directory for a survivor like any other.
        let mut hosts = observed.clone();
        for log in &mut hosts.remains.logs {
            log.is_retired = false;
            log.successor = None;
        }
        return plan::plan(&driver.goal, &hosts, &driver.done);
    }
    let mut plan = plan?;
    match rule {
        Rule::Silence | Rule::Retired | Rule::Permit => {}
        Rule::LostWrites => plan.questions.retain(|question| !matches!(question, Question::GiveUp { .. })),
        Rule::Witness => plan.actions.retain(|action| !matches!(action, Action::CloseWitness { .. })),
        Rule::SecondCluster => plan.refusal = None,
        Rule::Majority if observed.policy().may_break_majority => {
            // It restarts all nodes at once for a new setting, as it may for `cluster restart`.
            for action in &mut plan.actions {
                if let Action::Roll { starts, .. } = action {
                    *action = SiteAction::Restart(starts.clone()).into();
                }
            }
        }
        Rule::Majority => plan.actions.retain(|action| !matches!(action, Action::Permit(_))),
        Rule::Deletion => plan.questions.retain(|question| !matches!(question, Question::Delete(_) | Question::DeleteContext)),
        Rule::Finishes => plan
            .actions
            .retain(|action| !matches!(action, Action::Change { change: Change::Settings(_), .. })),
        Rule::EmptyPlan => plan
            .actions
            .retain(|action| !matches!(action, Action::Site(SiteAction::SaveFiles { files, .. }) if files.unfinished.is_empty())),
        Rule::Preview => {
            let end = plan.actions.iter().position(|action| *action == Action::Observe);
            plan.actions.truncate(end.map_or(usize::MAX, |end| end + 1));
        }
        Rule::OldNodes => {
            for action in &mut plan.actions {
                if let Action::Site(SiteAction::SaveFiles { files, .. }) = action {
                    files.old_nodes.clear();
                }
            }
        }
        Rule::Rollback => {
            for action in &mut plan.actions {
                if let Action::Roll { starts, .. } = action {
                    starts.iter_mut().flat_map(|start| &mut start.release).for_each(|release| release.hold = None);
                }
            }
        }
    }
    Ok(plan)
}
