//! Applies the cluster file of a voter with `--secret`, once for each start. Each function returns whether it is done.

use std::collections::BTreeSet;

use raftctl_client::Client;
use raftctl_cluster::differences::Difference;
use raftctl_cluster::plan::pods::{self, Section};
use raftctl_cluster::steps::Step;
use raftctl_diagnostic::Failure;
use raftctl_kv::api::MemberChange;

use super::admin::with_leader;
use super::group::Group;
use crate::Context;
use crate::connection::{members, shared_settings, stop_permit};

/// Brings the cluster-wide settings that the file has into force. `refused`: the sections that the last attempt could not
/// apply. A further one must not undo a later `config set` in others.
pub(super) fn apply_settings(
    context: &Context,
    group: &Group,
    refused: &mut BTreeSet<String>,
) -> Result<bool, Failure> {
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let in_force = shared_settings::shared_in_force(context, client).await;
        if in_force.is_empty() {
            return Ok(false);
        }
        let (mut result, left) = (Ok(true), core::mem::take(refused));
        for (name, section) in pods::settings(file, &in_force) {
            if left.is_empty() || left.contains(&name) {
                let done = apply_section(context, client, &section).await;
                refused.extend(done.is_err().then_some(name));
                result = done.and(result);
            }
        }
        result
    })
}

async fn apply_section(context: &Context, client: &mut Client, section: &Section) -> Result<(), Failure> {
    let shown = |Difference { key, was, is, .. }: &Difference| shared_settings::Difference {
        key: key.clone(),
        from: was.clone().unwrap_or_default(),
        to: is.clone().unwrap_or_default(),
    };
    let printer = &context.printer;
    for kept in section.kept.iter().map(shown) {
        printer.warning(format_args!("{} stays {}, because the cluster file does not set it", kept.key, kept.from));
    }
    if !section.changes.is_empty() {
        shared_settings::bring_into_force(context, client, &section.assignments()).await?;
    }
    section.changes.iter().for_each(|change| printer.note(format_args!("from the cluster file: {}", shown(change))));
    for reset in section.resets.iter().map(shown) {
        printer.warning(format_args!("reset, because it conflicts with the cluster file: {reset}"));
    }
    Ok(())
}

/// Gives one more member its role in the file.
pub(super) fn apply_roles(context: &Context, group: &Group) -> Result<bool, Failure> {
    let Some(file) = group.file_to_apply() else { return Ok(true) };
    with_leader(group, async |client| {
        let config = members::view(context, client).await?.config;
        let step = pods::next_role(file, &config);
        let Some(step @ (Step::Promote(name) | Step::Demote(name))) = &step else { return Ok(true) };
        let (id, what) = (config.member_named(name).expect("steps name members").id, format!("the new role of {name}"));
        let role = if step.takes_vote_of().is_some() {
            stop_permit::take_vote(context, client, name, &what, MemberChange::Demote(id)).await.map(|()| "learner")
        } else {
            members::change(context, client, &what, MemberChange::Promote(id)).await.map(|_| "voter")
        };
        context.printer.note(format_args!("from the cluster file: {name} is a {}", role?));
        Ok(false)
    })
}
