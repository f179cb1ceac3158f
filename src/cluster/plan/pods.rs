//! Plans for nodes that form their cluster by themselves, as pods do.
//!
//! Their processes start and join without a plan. So only settings, roles and removals are left, and each is a goal of
//! its own: if the cluster refuses one, the others still apply.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_formation::ordinal;
use raftctl_raft::Member;

use super::Plan;
use super::action::{Action, Change};
use super::changes::reorder;
use super::comparison::present_state;
use super::differences::Difference;
use super::finding::Refusal;
use super::observed::{Leader, NoLeader, Observed};
use super::site::Site;
use super::steps::{Step, Steps, changes};
use crate::declared;
use crate::host_record::AppliedFiles;
use crate::present::PresentState;
use crate::record::FlatSettings;
use crate::spec::{self, Spec, is_shared};

#[derive(Clone, Debug)]
pub enum PodGoal {
    /// The cluster has the settings of the file in the section with this name.
    Settings { file: Box<Spec>, section: String },
    /// The members have their roles in the file.
    Roles(Box<Spec>),
    /// One more member leaves whose pod the StatefulSet no longer has. The number of replicas may change at any time, so
    /// the caller reads it again before each.
    Replicas(Replicas),
}

impl PodGoal {
    /// The goals that make a cluster match this file.
    pub fn of_file(file: &Spec) -> Vec<PodGoal> {
        let facts = file.facts();
        let mut sections: BTreeSet<&str> =
            facts.keys().filter(|key| is_shared(key)).map(|key| section_of(key)).collect();
        // A file without any client has no facts about them.
        sections.insert(declared::CLIENTS);
        let settings = |section: &str| PodGoal::Settings { file: Box::new(file.clone()), section: section.to_owned() };
        sections.into_iter().map(settings).chain([PodGoal::Roles(Box::new(file.clone()))]).collect()
    }
}

/// A plan that needs no site, no check and no question.
#[derive(Debug, Default)]
pub struct PodPlan {
    pub changes: Vec<Change>,
    /// Whether the leader then lets any other voter lead.
    pub hands_over: bool,
    /// The comparison of the settings with the file.
    pub settings: Section,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodRefusal {
    NoLeader(NoLeader),
    NoVoterStays,
}

/// The model of the loop judges the plans of all placements in this form.
impl From<PodPlan> for Plan {
    fn from(plan: PodPlan) -> Plan {
        let mut actions: Vec<Action> = plan.changes.into_iter().map(Action::from).collect();
        actions.extend(plan.hands_over.then_some(Action::HandOver));
        Plan { actions, ..Plan::default() }
    }
}

impl From<PodRefusal> for Refusal {
    fn from(refusal: PodRefusal) -> Refusal {
        match refusal {
            PodRefusal::NoLeader(reason) => Refusal::NoLeader(reason),
            PodRefusal::NoVoterStays => Refusal::NoVoterStays,
        }
    }
}

pub fn plan(goal: &PodGoal, observed: &Observed) -> Result<PodPlan, PodRefusal> {
    let leader = observed.leader.as_ref().map_err(|reason| PodRefusal::NoLeader(*reason))?;
    match goal {
        // Unknown settings must not look like settings that match the file.
        PodGoal::Settings { .. } if leader.settings.is_empty() => Err(PodRefusal::NoLeader(NoLeader::NoAnswer)),
        PodGoal::Settings { file, section } => {
            Ok(settings(file, &leader.settings).remove(section).map(Section::into_plan).unwrap_or_default())
        }
        PodGoal::Roles(file) => Ok(roles(file, observed)),
        PodGoal::Replicas(replicas) => replicas.next_removal(observed, leader),
    }
}

/// Promotions come first, and then the demotions of pods that are down.
fn roles(file: &Spec, observed: &Observed) -> PodPlan {
    let files = AppliedFiles::default();
    let mut steps = Steps::default();
    steps.changes = changes(file, &present_state(observed, &files, Some(file))).changes;
    steps.changes.retain(|step| matches!(step, Step::Promote(_) | Step::Demote(_)));
    reorder(&mut steps, observed, false);
    let changes = steps.changes.into_iter().filter_map(|step| match step {
        Step::Promote(name) => Some(Change::Promote(name)),
        Step::Demote(name) => Some(Change::Demote(name)),
        _ => None,
    });
    PodPlan { changes: changes.collect(), ..PodPlan::default() }
}

/// The differences in one section of the settings.
#[derive(Debug, Default)]
pub struct Section {
    pub changes: Vec<Difference>,
    /// The new values of `changes`, which show certificates only by their names.
    values: FlatSettings,
    /// Values that the file does not set, and that return to their defaults because they conflict with the changes.
    pub resets: Vec<Difference>,
    /// The other values that the file does not set.
    pub kept: Vec<Difference>,
}

impl Section {
    /// The changes and the resets, each as `KEY=VALUE`.
    pub fn assignments(&self) -> Vec<String> {
        self.new_values().iter().map(|(key, value)| assignment(key, value)).collect()
    }

    fn new_values(&self) -> FlatSettings {
        let resets = self.resets.iter().map(|new| (new.key.clone(), new.is.clone().unwrap_or_default()));
        self.values.clone().into_iter().chain(resets).collect()
    }

    fn into_plan(self) -> PodPlan {
        let change = (!self.changes.is_empty()).then(|| Change::Settings(self.new_values()));
        PodPlan { changes: change.into_iter().collect(), hands_over: false, settings: self }
    }
}

/// The size of a StatefulSet. Zero replicas stop a cluster, and remove nobody.
#[derive(Clone, Debug)]
pub struct Replicas {
    pub set: String,
    pub count: usize,
}

impl Replicas {
    /// The number of replicas that these members need, if the StatefulSet has fewer.
    pub fn needed<'a>(&self, members: impl IntoIterator<Item = &'a String>) -> Option<usize> {
        let last = members.into_iter().filter_map(|name| ordinal(&self.set, name)).max()?;
        (1..=last).contains(&self.count).then_some(last + 1)
    }

    /// The leader leaves last, and its successor removes it.
    fn next_removal(&self, observed: &Observed, leader: &Leader) -> Result<PodPlan, PodRefusal> {
        let leads = |name: &String| leader.name.as_ref() == Some(name);
        let (mut leaving, staying): (Vec<&Member>, Vec<&Member>) =
            leader.config.members.iter().partition(|member| self.needed([&member.name]).is_some());
        leaving.sort_by_key(|member| leads(&member.name));
        let mut steps = Steps::default();
        steps.changes = leaving.iter().map(|member| Step::Remove(member.name.clone())).collect();
        reorder(&mut steps, observed, false);
        let Some(next) = steps.leaving().into_iter().next() else { return Ok(PodPlan::default()) };
        let is_running_voter = |member: &&Member| {
            leader.config.is_voter(member.id) && observed.site(&member.name).is_ok_and(Site::is_running)
        };
        if !staying.iter().any(is_running_voter) {
            return Err(PodRefusal::NoVoterStays);
        }
        if leads(&next) {
            return Ok(PodPlan { hands_over: true, ..PodPlan::default() });
        }
        Ok(PodPlan { changes: vec![Change::Remove(next)], ..PodPlan::default() })
    }
}

fn section_of(key: &str) -> &str {
    if declared::is_key(key) { declared::CLIENTS } else { key.split('.').next().unwrap_or_default() }
}

/// The sections in which the settings in force differ from the file, by their names.
pub fn settings(file: &Spec, in_force: &FlatSettings) -> BTreeMap<String, Section> {
    let mut sections: BTreeMap<String, Section> = BTreeMap::new();
    let present = PresentState {
        earlier_files: vec![FlatSettings::new()],
        settings: in_force.clone(),
        ..PresentState::default()
    };
    let steps = changes(file, &present);
    for (key, value) in steps.settings() {
        sections.entry(section_of(key).to_owned()).or_default().values.insert(key.clone(), value.clone());
    }
    for difference in steps.differences.into_iter().filter(|difference| is_shared(&difference.key)) {
        let section = sections.entry(section_of(&difference.key).to_owned()).or_default();
        if difference.edited { &mut section.changes } else { &mut section.kept }.push(difference);
    }
    sections.values_mut().for_each(|section| reset_conflicts(section, in_force));
    sections
}

/// `KEY=VALUE` as in `--set`.
pub fn assignment(key: &str, value: &str) -> String {
    format!("{key}={value}")
}

fn reset_conflicts(section: &mut Section, in_force: &FlatSettings) {
    let is_valid = |section: &Section| {
        let all: Vec<String> =
            in_force.iter().map(|(key, value)| assignment(key, value)).chain(section.assignments()).collect();
        spec::parse("the settings", &spec::text_of_size("cluster", 1), None, &all).is_ok()
    };
    if section.kept.is_empty() || is_valid(section) {
        return;
    }
    // The file's own values fit all defaults. So begin with those, and keep each value in force that fits, too.
    section.resets = std::mem::take(&mut section.kept);
    let mut at = 0;
    while at < section.resets.len() {
        let candidate = section.resets.remove(at);
        if is_valid(section) {
            section.kept.push(candidate);
            at = 0;
        } else {
            section.resets.insert(at, candidate);
            at += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_raft::{Config, NodeId};

    use super::*;

    #[test]
    fn silent_pods_leave_first_and_none_leaves_without_a_voter_that_stays() {
        let member = |number: u64| Member {
            id: NodeId(number + 1),
            name: format!("db-{number}"),
            address: format!("h{number}:1"),
            storage: Default::default(),
        };
        let config = Config::of((0..5).map(member).collect(), Vec::new());
        let next = |count, leader: &str, silent: &str| {
            let leader = Leader { name: Some(leader.to_owned()), config: config.clone(), settings: [].into() };
            let observed = Observed::of_pods("db", leader, |member| member.name != silent);
            plan(&PodGoal::Replicas(Replicas { set: "db".to_owned(), count }), &observed)
                .map(|plan| Plan::from(plan).actions)
        };
        let removal = |name: &str| Ok(vec![Action::from(Change::Remove(name.to_owned()))]);
        assert_eq!(next(3, "db-0", ""), removal("db-3"));
        assert_eq!(next(3, "db-0", "db-4"), removal("db-4"));
        assert_eq!(next(3, "db-3", ""), removal("db-4"));
        assert_eq!(next(4, "db-4", ""), Ok(vec![Action::HandOver]));
        assert_eq!(next(1, "db-1", "db-0"), Err(PodRefusal::NoVoterStays));
        assert_eq!(next(5, "db-0", ""), Ok(Vec::new()));
        assert_eq!(next(0, "db-0", ""), Ok(Vec::new()));
    }
}
