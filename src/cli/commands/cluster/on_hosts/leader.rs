//! Asks the leader of a cluster on hosts for its members and its settings.

use std::time::Duration;

use super::plan::InForce;
use crate::Context;
use crate::base::failure::Failure;
use crate::client::view::{ClusterReport, MemberView};
use crate::connection::shared_settings::Shared;
use crate::connection::{members, remote};
use crate::hosts::access::Access;
use crate::hosts::fleet::Fleet;
use crate::hosts::members::from_leader;
use crate::processes::interrupt::Interrupt;

/// Time for a node that has started to meet its peers.
const CONTACT_TIMEOUT: Duration = Duration::from_secs(3);

/// Age up to which the last answer of a node shows that it runs.
const CONTACT_AGE_MAX_MS: u64 = 500;

/// What the leader reports; none if there is no leader now.
pub(super) fn ask_leader(access: &Access, fleet: &Fleet) -> Result<Option<InForce>, Failure> {
    if !fleet.is_any_running() {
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

fn are_heard(report: &ClusterReport, names: &[String]) -> bool {
    let is_heard = |one: &MemberView| one.last_contact_ms.is_some_and(|age| age <= CONTACT_AGE_MAX_MS);
    report.members.iter().filter(|one| names.contains(&one.name)).all(is_heard)
}

/// Gives the leader time to hear from nodes that have just started. Until then it refuses changes that need them.
pub(super) fn wait_until_heard(access: &Access, names: &[String], interrupt: &Interrupt) -> Result<(), Failure> {
    let timeout = access.context.timeout_or(remote::REQUEST_TIMEOUT);
    access.watch(timeout, |report| interrupt.is_over() || are_heard(report, names)).map(drop)
}

/// Waits briefly until these nodes answer, and follow a leader.
pub(super) fn wait_for_contact(access: &Access, names: &[String]) -> Result<(), Failure> {
    let is_met = |report: &ClusterReport| {
        let followers: Vec<String> =
            names.iter().filter(|name| Some(*name) != report.leader.as_ref()).cloned().collect();
        report.leader.is_some() && are_heard(report, &followers)
    };
    access.watch(CONTACT_TIMEOUT, is_met).map(drop)
}
