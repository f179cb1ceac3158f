//! What a command prints while it works on hosts.

use raftctl_cluster::check::user_name;
use raftctl_cluster::plan::Goal;
use raftctl_cluster::plan::site::Route;
use raftctl_hosts::fleet::{Machine, Notice};

use crate::Context;

/// The description of this command for those that wait for its locks.
pub fn lock_holder(goal: &Goal) -> String {
    let command = match goal {
        Goal::File(_) | Goal::Pods(_) => "cluster up",
        Goal::Voters { .. } => "cluster scale",
        Goal::Running(_) => "cluster start",
        Goal::Stopped(names) if !names.is_empty() => "cluster stop",
        Goal::Stopped(_) | Goal::Purged => "cluster down",
        Goal::Restarted { .. } => "cluster restart",
        Goal::Upgraded | Goal::RolledBack { .. } | Goal::Finished => "cluster upgrade",
        Goal::Recovered(_) => "recover",
    };
    running_here(command)
}

/// A command, with its user, its machine and its process.
pub fn running_here(command: &str) -> String {
    let user = std::env::var("USER").unwrap_or_else(|_| user_name(rustix::process::getuid().as_raw()));
    let system = rustix::system::uname();
    format!("`{command}` of {user} on {} (process {})", system.nodename().to_string_lossy(), std::process::id())
}

/// As `notice`, without the steps that mean nothing for this goal.
pub fn notice_for(context: &Context, goal: &Goal, event: Notice<'_>) {
    match (&event, goal) {
        (Notice::Staged(_), Goal::Upgraded) | (Notice::Stopped(..) | Notice::Retired { .. }, Goal::Purged) => {}
        _ => notice(context, event),
    }
}

pub fn notice(context: &Context, notice: Notice<'_>) {
    let printer = &context.printer;
    match notice {
        Notice::WaitingForLock(route, holder) => printer.note(format_args!("{route}: waiting for {holder}")),
        Notice::Ignored(route, directory) => {
            printer
                .alert(format_args!("{route}: ignoring the node in {directory:?}, which uses the same cluster name"));
        }
        Notice::LeftAlone(route) => printer.alert(left_alone(route)),
        Notice::Crashed(crash) => printer.alert(format_args!("{} ({})", crash.what, crash.code)),
        Notice::Staged(route) => printer.note(format_args!("{route}: is ready")),
        Notice::Started(route) => printer.note(format_args!("{route}: started")),
        Notice::Restarted(route) => printer.note(format_args!("{route}: restarted")),
        Notice::Stopped(route, dependents) => {
            for unit in dependents {
                printer
                    .alert(format_args!("{route}: {unit} depends on the node, and may start it again; stop that, too"));
            }
            printer.note(format_args!("{route}: stopped"));
        }
        // The name of the node may belong to another machine in the new cluster.
        Notice::Disabled(route) => {
            printer.note(format_args!("the old cluster's node on {} is stopped for good", route.destination));
        }
        Notice::Retired { machine, purge } => {
            printer.note(format_args!("{}: {}", machine.site.route, retired(machine, purge)))
        }
        Notice::Skipped(error) => printer.warning(error),
    }
}

pub(super) fn left_alone(Route { node, destination, .. }: &Route) -> String {
    format!("{destination} has the data of a former {node}, and is left as it is")
}

fn retired(Machine { site, .. }: &Machine, purge: bool) -> String {
    let Some(directory) = site.any_node().and(site.record.as_ref()).map(|record| record.data_dir.display()) else {
        return "its service is removed".to_owned();
    };
    match (purge, site.route.is_listed) {
        (true, _) => "removed from its host".to_owned(),
        (false, true) => format!("the data of a former member is kept, in or beside {directory}"),
        (false, false) => format!("its service is removed; its data remains in {directory} until you delete it"),
    }
}
