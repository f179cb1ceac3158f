//! Compares the nodes on the hosts with the members that the leader reports.
//!
//! Only the id tells them apart: a member that was replaced by hand has left its name to a node on another machine.

use std::time::Duration;

use super::access::Access;
use super::fleet::{Fleet, Machine};
use crate::Context;
use crate::api::advice::raftctl;
use crate::base::arguments::GlobalArguments;
use crate::base::failure::{Exit, Failure};
use crate::connection::members;
use crate::raft::Config;

/// Time for a running cluster to report its members, before it counts as one without a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

/// The leader's answer to a request; none if there is no leader now.
pub fn from_leader<T>(access: &Access, ask: impl FnOnce(&Context) -> Result<T, Failure>) -> Result<Option<T>, Failure> {
    let global = GlobalArguments { timeout: Some(LEADER_TIMEOUT), ..access.context.global.clone() };
    match ask(&access.context.with(global)) {
        Err(failure) if failure.exit == Exit::Unavailable => Ok(None),
        answer => answer.map(Some),
    }
}

fn config(context: &Context, fleet: &Fleet) -> Result<Option<Config>, Failure> {
    from_leader(&Access::open(context, fleet, false)?, |context| members::look(context).map(|view| view.config))
}

/// Says that the node of this machine is no member, and where the member of its name is.
fn former(machine: &Machine, config: &Config) -> String {
    let successor = config.member_named(&machine.place.node);
    let successor = successor.map(|one| format!("; the member {} is at {}", one.name, one.address));
    format!("{} is no longer a member{}", machine.session.name, successor.unwrap_or_default())
}

/// Fails if the node of one of these machines was removed while it was stopped or cut off, and so does not know that.
/// Without a leader or an identity, nothing is found: a start or a stop needs neither.
pub fn refuse_former(context: &Context, fleet: &Fleet, machines: &[&Machine]) -> Result<(), Failure> {
    let Ok(Some(config)) = config(context, fleet) else { return Ok(()) };
    let Some(machine) = machines.iter().find(|one| one.member_of(&config).is_none()) else { return Ok(()) };
    Err(Failure::new("E0242", former(machine, &config)).fix((
        "if another machine has taken its place, make that its `host` in the file\n\
         otherwise delete its line, or keep it for a new node there\nthen: ",
        raftctl("cluster up").with("FILE"),
    )))
}

/// As `refuse_former`, for a command that has not started any node.
pub fn require_members(context: &Context, fleet: &Fleet, machines: &[&Machine]) -> Result<(), Failure> {
    if fleet.is_any_running() { refuse_former(context, fleet, machines) } else { Ok(()) }
}

/// As `require_members`, for a command that only reads.
pub fn warn_of_former(context: &Context, fleet: &Fleet, machines: &[&Machine]) {
    if let Err(failure) = require_members(context, fleet, machines) {
        context.printer.alert(failure.what);
    }
}

/// Names the members that a command for all nodes leaves out, such as one that has joined by hand.
pub fn warn_of_others(context: &Context, fleet: &Fleet) {
    let unknown = |cause: &str| context.printer.alert(format_args!("members on other hosts are unknown: {cause}"));
    if fleet.nodes().next().is_none() {
        return;
    }
    let config = match fleet.is_any_running().then(|| config(context, fleet)) {
        Some(Ok(Some(config))) => config,
        Some(Ok(None)) => return unknown("there is no leader"),
        Some(Err(failure)) => return unknown(&failure.what),
        None => return unknown("no node runs on these hosts"),
    };
    for member in config.members.iter().filter(|member| !fleet.has_member(member.id)) {
        let (name, address) = (&member.name, &member.address);
        context
            .printer
            .alert(format_args!("the member {name} at {address} was found on none of the hosts, and is left out"));
    }
    for (machine, ..) in fleet.nodes().filter(|(_, node, _)| !config.is_member(node.file.id)) {
        context.printer.alert(former(machine, &config));
    }
}
