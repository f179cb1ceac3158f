//! Applies the cluster file of a voter with `--secret`, once for each start. Each function returns whether it is done.

use std::collections::{BTreeMap, BTreeSet};

use super::admin::with_leader;
use super::group::Group;
use crate::Context;
use crate::api::MemberChange;
use crate::base::failure::Failure;
use crate::client::Client;
use crate::cluster::spec::MemberRole;
use crate::connection::members;
use crate::connection::shared_settings::{self, Difference, Shared};

/// Brings the cluster-wide settings that the file has into force. `refused`: the sections that the last attempt could not
/// apply. A further one must not undo a later `config set` in others.
pub(super) fn apply_settings(
    context: &Context,
    group: &Group,
    refused: &mut BTreeSet<Option<String>>,
) -> Result<bool, Failure> {
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let in_force = shared_settings::shared_in_force(context, client).await;
        let wanted = Shared { settings: file.settings.clone(), witness: file.witness.clone() }.facts();
        let differences = shared_settings::differences(&in_force, &wanted);
        let section = |key: &str| key.split('.').next().map(str::to_owned);
        if in_force.is_empty() {
            return Ok(false);
        }
        let (mut result, left) = (Ok(true), core::mem::take(refused));
        let sections =
            differences.iter().map(|one| section(&one.key)).filter(|name| left.is_empty() || left.contains(name));
        // One section that is refused must not hold back the others.
        for name in sections.collect::<BTreeSet<_>>() {
            let (changes, others): (Vec<_>, Vec<_>) = differences
                .iter()
                .filter(|one| section(&one.key) == name)
                .partition(|one| file.given.contains(&one.key));
            let resets = conflicting(&in_force, &changes, &others);
            let done = set_all(context, client, &changes, &resets).await;
            for one in others.iter().filter(|one| !resets.contains(one)) {
                context
                    .printer
                    .warning(format_args!("{} stays {}, because the cluster file does not set it", one.key, one.from));
            }
            refused.extend(done.is_err().then_some(name));
            result = done.and(result);
        }
        result
    })
}

fn assignment(key: &str, value: &str) -> String {
    format!("{key}={}", value.replace('$', "$$"))
}

/// Those of the values that the file does not set which must return to their defaults, so that `changes` are valid.
fn conflicting<'a>(
    in_force: &BTreeMap<String, String>,
    changes: &[&Difference],
    others: &[&'a Difference],
) -> Vec<&'a Difference> {
    let is_valid = |resets: &[&Difference]| {
        let new = changes.iter().chain(resets).map(|one| (&one.key, &one.to));
        let sets: Vec<String> = in_force.iter().chain(new).map(|(key, value)| assignment(key, value)).collect();
        shared_settings::with_changes(&Shared::default(), &sets).is_ok()
    };
    let mut resets = if is_valid(&[]) { Vec::new() } else { others.to_vec() };
    // The file's own values fit all defaults. So begin with those, and keep each value in force that fits, too.
    while let Some(fewer) =
        (0..resets.len()).map(|at| [&resets[..at], &resets[at + 1..]].concat()).find(|fewer| is_valid(fewer))
    {
        resets = fewer;
    }
    resets
}

async fn set_all(
    context: &Context,
    client: &mut Client,
    changes: &[&Difference],
    resets: &[&Difference],
) -> Result<(), Failure> {
    if !changes.is_empty() {
        let sets: Vec<String> = changes.iter().chain(resets).map(|one| assignment(&one.key, &one.to)).collect();
        shared_settings::bring_into_force(context, client, &sets).await?;
    }
    changes.iter().for_each(|one| context.printer.note(format_args!("from the cluster file: {one}")));
    resets.iter().for_each(|one| {
        context.printer.warning(format_args!("reset, because it conflicts with the cluster file: {one}"))
    });
    Ok(())
}

/// Gives the members their roles in the file. Promotions come first.
pub(super) fn apply_roles(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let config = members::view(context, client).await?.config;
        let differing = file.nodes.iter().filter_map(|node| {
            let id = config.member_named(&node.name)?.id;
            let is_voter = config.is_voter(id) || config.promotion_of(id).is_some();
            (is_voter != (node.role == MemberRole::Voter)).then_some((is_voter, id, node))
        });
        let Some((is_voter, id, node)) = differing.min_by_key(|(is_voter, ..)| *is_voter) else { return Ok(true) };
        let change = if is_voter { MemberChange::Demote(id) } else { MemberChange::Promote(id) };
        members::change(context, client, &format!("the new role of {}", node.name), change).await?;
        context.printer.note(format_args!("from the cluster file: {} is a {}", node.name, node.role.word()));
        Ok(false)
    })
}
