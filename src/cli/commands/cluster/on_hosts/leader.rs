//! Asks the leader of a cluster on hosts for its members and its settings.

use super::plan::InForce;
use crate::Context;
use crate::base::failure::Failure;
use crate::client::view::{ClusterReport, MemberView};
use crate::connection::shared_settings::Shared;
use crate::connection::{members, remote};
use crate::hosts::access::Access;
use crate::hosts::fleet::{Fleet, Machine};
use crate::hosts::members::from_leader;
use crate::processes::interrupt::Interrupt;

/// Age up to which the last answer of a node shows that it runs.
const CONTACT_AGE_MAX_MS: u64 = 500;

/// What the leader reports; none if there is no leader now.
pub(super) fn ask_leader(access: &Access, fleet: &Fleet) -> Result<Option<InForce>, Failure> {
    if !fleet.machines.iter().any(Machine::is_running) {
        return Ok(None);
    }
    from_leader(access, in_force)
}

pub(super) fn in_force(context: &Context) -> Result<InForce, Failure> {
    const WHAT: &str = "the request for the member list";
    remote::read_with_client(context, None, WHAT, async |client| {
        let config = members::view(context, client).await?.config;
        let settings = client.settings(context.timeout_or(remote::REQUEST_TIMEOUT)).await;
        Ok(InForce { config, settings: Shared::of(&settings.map_err(|error| remote::failure(WHAT, &error))?).facts() })
    })
}

/// Gives the leader time to hear from nodes that have just started. Until then it refuses changes that need them.
pub(super) fn wait_until_heard(access: &Access, names: &[String], interrupt: &Interrupt) -> Result<(), Failure> {
    let is_heard = |one: &MemberView| one.last_contact_ms.is_some_and(|age| age <= CONTACT_AGE_MAX_MS);
    let are_heard =
        |report: &ClusterReport| report.members.iter().filter(|one| names.contains(&one.name)).all(is_heard);
    let timeout = access.context.timeout_or(remote::REQUEST_TIMEOUT);
    access.watch(timeout, |report| interrupt.is_over() || are_heard(report)).map(drop)
}
