//! Plans for nodes that form their cluster by themselves, as pods do.
//!
//! They compare roles and settings with their file, and order removals, as all other clusters do. But no earlier file
//! is recorded, so each value that the file sets counts as edited, and wins.

use std::collections::BTreeMap;

use raftctl_formation::ordinal;
use raftctl_raft::{Config, Member, NodeId};

use super::differences::Difference;
use super::order;
use super::steps::{Step, Steps, changes};
use crate::present::{CurrentMember, PresentState};
use crate::record::FlatSettings;
use crate::spec::{self, Spec, is_shared};

/// The differences in one section of the settings. If the cluster refuses one section, the others still apply.
#[derive(Debug, Default)]
pub struct Section {
    pub changes: Vec<Difference>,
    /// Values that the file does not set, and that return to their defaults because they conflict with the changes.
    pub resets: Vec<Difference>,
    /// The other values that the file does not set.
    pub kept: Vec<Difference>,
}

impl Section {
    /// The changes and the resets, each as `KEY=VALUE`.
    pub fn assignments(&self) -> Vec<String> {
        self.changes
            .iter()
            .chain(&self.resets)
            .map(|new| assignment(&new.key, new.is.as_deref().unwrap_or_default()))
            .collect()
    }
}

fn compare(file: &Spec, members: Vec<CurrentMember>, settings: FlatSettings) -> Steps {
    let unfinished = vec![FlatSettings::new()];
    changes(
        file,
        &PresentState { exists: true, unfinished, members, settings, has_hosts: true, ..PresentState::default() },
    )
}

/// The next promotion or demotion. Promotions come first.
pub fn next_role(file: &Spec, config: &Config) -> Option<Step> {
    let members = config.members.iter().map(|member| CurrentMember::of(config, member)).collect();
    let steps = compare(file, members, FlatSettings::new()).changes;
    steps.into_iter().find(|step| matches!(step, Step::Promote(_) | Step::Demote(_)))
}

/// The size of a StatefulSet. Zero replicas stop a cluster, and remove nobody.
#[derive(Clone, Copy, Debug)]
pub struct Replicas<'a> {
    pub set: &'a str,
    pub count: usize,
}

/// What the leader does next, so that only the pods of the StatefulSet stay members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    Done,
    Remove(NodeId),
    /// Only the leader is left to remove, which its successor does.
    HandOver,
    /// No running voter would stay.
    Blocked,
}

impl Replicas<'_> {
    /// The number of replicas that these members need, if the StatefulSet has fewer.
    pub fn needed<'a>(self, members: impl IntoIterator<Item = &'a String>) -> Option<usize> {
        let last = members.into_iter().filter_map(|name| ordinal(self.set, name)).max()?;
        (1..=last).contains(&self.count).then_some(last + 1)
    }

    pub fn next_removal(self, config: &Config, leader: NodeId, is_running: impl Fn(NodeId) -> bool) -> Removal {
        let (mut leaving, staying): (Vec<&Member>, Vec<&Member>) =
            config.members.iter().partition(|member| self.needed([&member.name]).is_some());
        leaving.sort_by_key(|member| member.id == leader);
        let mut steps: Vec<Step> = leaving.iter().map(|member| Step::Remove(member.name.clone())).collect();
        order::for_majority(&mut steps, |name| config.member_named(name).is_some_and(|member| !is_running(member.id)));
        match steps.first().and_then(|step| config.member_named(step.takes_vote_of()?)) {
            None => Removal::Done,
            Some(_) if !staying.iter().any(|member| config.is_voter(member.id) && is_running(member.id)) => {
                Removal::Blocked
            }
            Some(member) if member.id == leader => Removal::HandOver,
            Some(member) => Removal::Remove(member.id),
        }
    }
}

/// The sections in which the settings in force differ from the file, by their names.
pub fn settings(file: &Spec, in_force: &FlatSettings) -> BTreeMap<String, Section> {
    let mut sections: BTreeMap<String, Section> = BTreeMap::new();
    let differences = compare(file, Vec::new(), in_force.clone()).differences;
    for difference in differences.into_iter().filter(|difference| is_shared(&difference.key)) {
        let section = sections.entry(difference.key.split('.').next().unwrap_or_default().to_owned()).or_default();
        if difference.edited { &mut section.changes } else { &mut section.kept }.push(difference);
    }
    sections.values_mut().for_each(|section| reset_conflicts(section, in_force));
    sections
}

fn assignment(key: &str, value: &str) -> String {
    format!("{key}={}", value.replace('$', "$$"))
}

fn reset_conflicts(section: &mut Section, in_force: &FlatSettings) {
    let is_valid = |section: &Section| {
        let all: Vec<String> =
            in_force.iter().map(|(key, value)| assignment(key, value)).chain(section.assignments()).collect();
        spec::parse("the settings", &spec::text_of_size("cluster", 1), None, &all).is_ok()
    };
    if is_valid(section) {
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
    use super::*;

    #[test]
    fn silent_pods_leave_first_and_none_leaves_without_a_voter_that_stays() {
        let member = |id: u64| Member {
            id: NodeId(id),
            name: format!("db-{}", id - 1),
            address: format!("h{id}:1"),
            storage: Default::default(),
        };
        let config = Config::of((1..=5).map(member).collect(), Vec::new());
        let next = |count, leader, silent| {
            Replicas { set: "db", count }.next_removal(&config, NodeId(leader), |id| id != NodeId(silent))
        };
        assert_eq!([next(3, 1, 0), next(3, 1, 5), next(3, 4, 0)], [4, 5, 5].map(|id| Removal::Remove(NodeId(id))));
        assert_eq!([next(4, 5, 0), next(1, 2, 1)], [Removal::HandOver, Removal::Blocked]);
        assert_eq!([next(5, 1, 0), next(0, 1, 0)], [Removal::Done; 2]);
    }
}
