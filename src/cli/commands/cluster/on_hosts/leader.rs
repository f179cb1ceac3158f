//! Asks the leader of a cluster on hosts for its members and its settings.

use std::time::Duration;

use super::plan::InForce;
use crate::Context;
use crate::base::arguments::GlobalArguments;
use crate::base::failure::{Exit, Failure};
use crate::client::view::{ClusterReport, MemberView};
use crate::connection::shared_settings::Shared;
use crate::connection::{members, remote};
use crate::hosts::access::Access;
use crate::hosts::fleet::{Fleet, Machine};
use crate::processes::interrupt::Interrupt;

/// Time for a running cluster to report its members, before it counts as one without a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

/// Age up to which the last answer of a node shows that it runs.
const CONTACT_AGE_MAX_MS: u64 = 500;

/// What the leader reports; none if there is no leader now.
pub(super) fn ask_leader(access: &Access, fleet: &Fleet) -> Result<Option<InForce>, Failure> {
    if !fleet.machines.iter().any(Machine::is_running) {
        return Ok(None);
    }
    let context =
        access.context.with(GlobalArguments { timeout: Some(LEADER_TIMEOUT), ..access.context.global.clone() });
    match in_force(&context) {
        Err(failure) if failure.exit == Exit::Unavailable => Ok(None),
        answer => answer.map(Some),
    }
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

/// Names the members that a command for all nodes leaves out, such as one that has joined by hand.
pub(super) fn warn_of_other_members(context: &Context, fleet: &Fleet) {
    if !fleet.machines.iter().any(Machine::is_running) {
        return;
    }
    let config = match Access::open(context, fleet, false).and_then(|access| ask_leader(&access, fleet)) {
        Ok(Some(leader)) => leader.config,
        Ok(None) => return context.printer.alert("there is no leader, so members on other hosts are unknown"),
        Err(failure) => {
            return context.printer.alert(format_args!("members on other hosts are unknown: {}", failure.what));
        }
    };
    for member in config.members.iter().filter(|member| fleet.machine(&member.name).is_err()) {
        let (name, address) = (&member.name, &member.address);
        context.printer.alert(format_args!(
            "the member {name} at {address} has no host in the cluster file, and is left as it is"
        ));
    }
}
