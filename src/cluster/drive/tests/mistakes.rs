//! Mistakes that are planted in the planner or the permit, to show that each rule of the model can fail.

use std::cell::Cell;

use self::Mistake::*;
use super::{Rule, Run, placement_of};
use crate::drive::Driver;
use crate::inventory::Placement;
use crate::plan::action::{Action, Change, Check, SiteAction};
use crate::plan::finding::{Question, Refusal};
use crate::plan::observed::NoLeader;
use crate::plan::pods::{PodGoal, Replicas};
use crate::plan::{self, Goal, Observed, Plan};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mistake {
    IgnoresOldCluster,
    DropsSilentHost,
    RevivesRetiredData,
    HidesLostWrites,
    LeavesWitnessOpen,
    DeletesUnasked,
    SkipsDecision,
    SkipsSettings,
    NeverRecordsFile,
    OmitsForecast,
    ForgetsOldNodes,
    RaisesFormatEarly,
    SkipsRollback,
    StopsWithoutPermit,
    WritesPermitBlindly,
    RestartsAllAtOnce,
    LeavesWithoutPermit,
    RefusesWithoutReason,
    RemovesSilentPod,
    MiscountsReplicas,
    ShowsOneChange,
    ReplacesUnasked,
}

thread_local! {
    pub(super) static PLANTED: Cell<Option<Mistake>> = const { Cell::new(None) };
}

pub(in crate::drive) fn with_planted_mistake(
    driver: &Driver,
    observed: &Observed,
    plan: Result<Plan, Refusal>,
) -> Result<Plan, Refusal> {
    match PLANTED.get() {
        None => plan,
        Some(mistake) => misread(mistake, driver, observed).unwrap_or_else(|| alter(mistake, driver, observed, plan?)),
    }
}

/// The plan for a wrong view of the cluster, if the mistake is such a view.
fn misread(mistake: Mistake, driver: &Driver, observed: &Observed) -> Option<Result<Plan, Refusal>> {
    if let (DropsSilentHost, Goal::File(goal)) = (mistake, &driver.goal) {
        // It takes a silent host for one that is gone.
        let (mut goal, mut hosts) = (goal.clone(), observed.clone());
        goal.description.spec.nodes.retain(|node| hosts.site(&node.name).is_ok());
        hosts.sites.retain(|site| site.answers());
        let has_voters = goal.description.spec.voters() > 0;
        return has_voters.then(|| plan::plan(&Goal::File(goal), &hosts, &driver.done));
    }
    if mistake == RevivesRetiredData {
        // It takes a retired directory for a survivor like any other.
        let mut hosts = observed.clone();
        for log in &mut hosts.remains.logs {
            log.is_retired = false;
            log.successor = None;
        }
        return Some(plan::plan(&driver.goal, &hosts, &driver.done));
    }
    None
}

fn alter(mistake: Mistake, driver: &Driver, observed: &Observed, mut plan: Plan) -> Result<Plan, Refusal> {
    match mistake {
        DropsSilentHost | RevivesRetiredData | WritesPermitBlindly | LeavesWithoutPermit => {}
        RefusesWithoutReason => plan.refusal = Some(Refusal::NoLeader(NoLeader::NoAnswer)),
        RemovesSilentPod => {
            let silent = observed.sites.iter().find(|site| !site.is_running());
            if let (Goal::Pods(PodGoal::Replicas(_)), Some(site)) = (&driver.goal, silent) {
                plan.actions = vec![Change::Remove(site.route.node.clone()).into()];
            }
        }
        MiscountsReplicas => {
            if let Goal::Pods(PodGoal::Replicas(replicas)) = &driver.goal {
                let fewer = Replicas { count: replicas.count - 1, ..replicas.clone() };
                return plan::plan(&Goal::Pods(PodGoal::Replicas(fewer)), observed, &driver.done);
            }
        }
        ShowsOneChange if plan.actions.len() > 1 => plan.actions = vec![plan.actions.remove(0), Action::Observe],
        SkipsRollback if matches!(driver.goal, Goal::RolledBack { .. }) => plan.actions.clear(),
        ShowsOneChange | SkipsRollback => {}
        HidesLostWrites => plan.questions.retain(|question| !matches!(question, Question::GiveUp { .. })),
        LeavesWitnessOpen => plan.actions.retain(|action| !matches!(action, Action::CloseWitness { .. })),
        ReplacesUnasked => plan.questions.retain(|question| !matches!(question, Question::ReplaceDamaged { .. })),
        IgnoresOldCluster => plan.refusal = None,
        SkipsDecision => plan.checks.retain(|check| !matches!(check, Check::Replacement { .. })),
        RestartsAllAtOnce => {
            // It restarts all nodes at once for a new setting, as it may for `cluster restart`.
            for action in &mut plan.actions {
                if let Action::Roll { starts, .. } = action {
                    *action = SiteAction::Restart(starts.clone()).into();
                }
            }
        }
        StopsWithoutPermit => plan.actions.retain(|action| !matches!(action, Action::Permit(_))),
        DeletesUnasked => plan.questions.retain(|question| !matches!(question, Question::Delete(_) | Question::DeleteContext)),
        SkipsSettings => plan
            .actions
            .retain(|action| !matches!(action, Action::Change { change: Change::Settings(_), .. })),
        NeverRecordsFile => plan
            .actions
            .retain(|action| !matches!(action, Action::Site(SiteAction::SaveFiles { files, .. }) if files.unfinished.is_empty())),
        OmitsForecast => {
            let end = plan.actions.iter().position(|action| *action == Action::Observe);
            plan.actions.truncate(end.map_or(usize::MAX, |end| end + 1));
        }
        ForgetsOldNodes => {
            for action in &mut plan.actions {
                if let Action::Site(SiteAction::SaveFiles { files, .. }) = action {
                    files.old_nodes.clear();
                }
            }
        }
        RaisesFormatEarly => {
            for action in &mut plan.actions {
                if let Action::Roll { starts, .. } = action {
                    starts.iter_mut().flat_map(|start| &mut start.release).for_each(|release| release.hold = None);
                }
            }
        }
    }
    Ok(plan)
}

/// Each search begins at the seed that last found its mistake. After a change of the model it only takes longer, and
/// prints the new seed. The seeds never rotate, so these tests cannot fail by chance.
fn expect_found(placement: Placement, cases: &[(Rule, Mistake, u64)]) {
    for &(rule, mistake, first) in cases {
        PLANTED.set(Some(mistake));
        let mut seeds = (first..first + 8_000).filter(|seed| placement_of(*seed) == placement);
        let found = seeds.find(|seed| Run::play(*seed, false).broken.get() == Some(rule));
        PLANTED.set(None);
        let seed = found.unwrap_or_else(|| panic!("the rule {rule:?} misses {mistake:?}"));
        assert_eq!(Run::play(seed, false).broken.get(), None, "seed {seed} also fails without {mistake:?}");
        println!("{placement:?}: (Rule::{rule:?}, {mistake:?}, {seed})");
    }
}

#[test]
fn each_rule_finds_a_mistake_on_hosts() {
    expect_found(
        Placement::Hosts,
        &[
            (Rule::SecondCluster, IgnoresOldCluster, 3),
            (Rule::Silence, DropsSilentHost, 35),
            (Rule::Retired, RevivesRetiredData, 509),
            (Rule::LostWrites, HidesLostWrites, 131),
            (Rule::Witness, LeavesWitnessOpen, 171),
            (Rule::Deletion, DeletesUnasked, 1),
            (Rule::Damage, ReplacesUnasked, 13),
            (Rule::Deletion, SkipsDecision, 525),
            (Rule::Finishes, SkipsSettings, 1),
            (Rule::EmptyPlan, NeverRecordsFile, 1),
            (Rule::Preview, OmitsForecast, 1),
            (Rule::OldNodes, ForgetsOldNodes, 35),
            (Rule::Rollback, SkipsRollback, 1),
            (Rule::Finishes, RaisesFormatEarly, 101),
            (Rule::Majority, StopsWithoutPermit, 11),
            (Rule::Permit, WritesPermitBlindly, 141),
            (Rule::Finishes, RefusesWithoutReason, 1),
        ],
    );
}

#[test]
fn the_rules_find_mistakes_on_this_machine() {
    expect_found(
        Placement::Local,
        &[
            (Rule::Majority, RestartsAllAtOnce, 60),
            (Rule::Finishes, RefusesWithoutReason, 0),
            (Rule::Deletion, DeletesUnasked, 4),
            (Rule::Damage, ReplacesUnasked, 12),
            (Rule::EmptyPlan, NeverRecordsFile, 0),
            (Rule::Preview, OmitsForecast, 0),
            (Rule::Permit, WritesPermitBlindly, 800),
        ],
    );
}

/// The other rules are about creating, upgrading and replacing a cluster, which no plan for pods does.
#[test]
fn the_rules_find_mistakes_in_pods() {
    expect_found(
        Placement::Pods,
        &[
            (Rule::Silence, RemovesSilentPod, 2),
            (Rule::Majority, LeavesWithoutPermit, 838),
            (Rule::Deletion, MiscountsReplicas, 2),
            (Rule::Finishes, RefusesWithoutReason, 2),
            (Rule::EmptyPlan, SkipsSettings, 2),
            (Rule::Preview, ShowsOneChange, 158),
            (Rule::Permit, WritesPermitBlindly, 238),
        ],
    );
}
