//! Finds the nodes that a cluster file means if it has a number in place of a list.
//!
//! The number asks for that many voters. `scale` and `join` choose other names than n1, n2 and so on.

use crate::present::{CurrentMember, PresentState};
use crate::record::{FlatSettings, node_names};
use crate::spec::{MemberRole, Spec};

/// The number of nodes in a recorded file. Its list of names lacks damaged nodes while they are being replaced.
fn count_in(file: &FlatSettings) -> usize {
    let roles = file.keys().filter(|key| key.starts_with("nodes.") && key.ends_with(".role"));
    roles.count().max(node_names(file).len())
}

/// Whether the user has edited the number of nodes. It then applies to all voters, also to those that no file has listed.
pub(super) fn is_resized(spec: &Spec, present: &PresentState) -> bool {
    let has_other_count = |file| count_in(file) != spec.nodes.len();
    spec.is_counted && !present.has_hosts && present.earlier_files.iter().any(has_other_count)
}

/// The description with the names of the nodes that it means in this cluster.
pub(super) fn named(spec: &Spec, present: &PresentState) -> Spec {
    let mut spec = spec.clone();
    if !spec.is_counted || present.has_hosts {
        return spec;
    }
    let count = spec.nodes.len();
    let mut files = present.earlier_files.iter().rev().filter(|file| count_in(file) == count).map(node_names);
    // A change that was begun keeps its names, also while a member is being replaced.
    if let Some(names) = files.find(|names| names.len() == count) {
        spec.name_counted_nodes(&names);
        return spec;
    }
    let is_replaced = |name: &str| present.members.iter().any(|other| other.replaces.as_deref() == Some(name));
    let stays =
        |one: &&CurrentMember| one.role != Some(MemberRole::Learner) && !one.is_leaving && !is_replaced(&one.name);
    let mut voters: Vec<&CurrentMember> = present.members.iter().filter(stays).collect();
    // The listed nodes keep their places, on which their etcd ports depend. Of the others, those on this machine leave,
    // the last to join first.
    let listed = present.earlier_files.first().map(node_names).unwrap_or_default();
    let place = |name: &str| listed.iter().position(|other| *other == name).unwrap_or(listed.len());
    voters.sort_by_key(|one| (place(&one.name), one.config.is_some()));
    let new = (1..=count).map(|number| format!("n{number}")).filter(|name| voters.iter().all(|one| one.name != *name));
    let names: Vec<String> = voters.iter().map(|one| one.name.clone()).chain(new).take(count).collect();
    spec.name_counted_nodes(&names.iter().map(String::as_str).collect::<Vec<_>>());
    spec
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::steps::{Step, changes};
    use crate::spec::{NodeConfig, parse};

    /// The steps to `nodes: {count}`, for a cluster with these voters whose file had `nodes: {before}`. Only those
    /// whose names begin with `n` are on this machine.
    fn steps(before: usize, voters: &str, count: usize) -> Vec<String> {
        let spec = |count: usize| parse("file", &format!("cluster: demo\nnodes: {count}"), None, &[]).unwrap();
        let member = |name: &str| CurrentMember {
            name: name.to_owned(),
            role: Some(MemberRole::Voter),
            is_running: true,
            config: name.starts_with('n').then(NodeConfig::default),
            ..CurrentMember::default()
        };
        let mut present = PresentState {
            earlier_files: vec![spec(before).facts()],
            members: voters.split(' ').map(member).collect(),
            is_complete: true,
            ..PresentState::default()
        };
        let wanted = named(&spec(count), &present);
        let first = changes(&wanted, &present).changes;
        present.earlier_files.push(wanted.facts());
        assert_eq!(changes(&named(&spec(count), &present), &present).changes, first, "an interrupted change goes on");
        first.iter().map(Step::text).collect()
    }

    #[test]
    fn an_edited_number_gives_that_many_voters_whatever_their_names() {
        assert_eq!(steps(3, "n1 n2 n3 n6 n7", 5), [""; 0]);
        assert_eq!(steps(3, "n1 n2 n3 edge", 5), ["add n4 as a voter"]);
        assert_eq!(steps(3, "n1 n2 n3 n4 n5 n6 n7", 5), ["remove n6", "remove n7"]);
        assert_eq!(steps(1, "n1 n2 edge", 2), ["remove n2"]);
        assert_eq!(steps(1, "n1 east west", 2), [""; 0]);
        assert_eq!(steps(5, "n1 n2 n3", 4), ["add n4 as a voter"]);
        assert_eq!(steps(3, "n1 n3 n4", 1), ["remove n3", "remove n4"]);
    }

    #[test]
    fn the_replacement_of_a_damaged_node_is_no_edit_of_the_number() {
        let spec = parse("file", "cluster: demo\nnodes: 3", None, &[]).unwrap();
        let mut without_damaged = spec.facts();
        without_damaged.insert("nodes".to_owned(), "n1 n3".to_owned());
        let present = PresentState { earlier_files: vec![spec.facts(), without_damaged], ..PresentState::default() };
        assert!(!is_resized(&spec, &present));
        assert_eq!(named(&spec, &present).nodes, spec.nodes);
    }

    #[test]
    fn an_unchanged_number_leaves_the_members_as_they_are() {
        assert_eq!(steps(3, "n1 n2 n3 n6 n7", 3), [""; 0]);
        assert_eq!(steps(5, "n1 n2 n3", 5), [""; 0]);
    }
}
