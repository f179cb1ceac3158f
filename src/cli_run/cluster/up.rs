//! `raftctl cluster up`: creates a cluster, or starts an existing one and applies the edits in its file.
//!
//! `request` turns the arguments into a goal. `up_here` and `over_ssh` give it to the loop, and print the result.

use std::path::Path;

use raftctl_archive::rules::lineage::{Choice, choose};
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files::create_home;
use raftctl_cli_shared::local::clusters::{client_faults, lock};
use raftctl_cli_shared::local::project_file::{file_of_first_cluster, note_unused_file};
use raftctl_cli_shared::targets::selection;
use raftctl_cluster::waiting::Waiting;
use raftctl_recovery::archives::folders_in;

use super::check::{check_deletion, refuse_existing};
use super::remembered::note_edited_file;
use super::request::{Request, overrides, warn_of_new_name};
use super::show::{note_hidden_differences, show_local_plan};
use super::this_machine::ThisMachine;
pub use super::up_args::Args;
use raftctl_cluster::drive::Driver;
use raftctl_cluster::local::LocalCluster;
use raftctl_cluster::lock::Lock;
use raftctl_diagnostic::{Exit, Failure};

use super::{background, over_ssh, up_all, up_here};

/// Name of this command in the errors of other commands while the cluster is locked.
const COMMAND: &str = "cluster up";

pub fn run(context: &Context, mut arguments: Args) -> Result<Exit, Failure> {
    let short = [("etcd", &arguments.etcd), ("program", &arguments.program), ("witness", &arguments.witness)];
    arguments.set = overrides(&arguments.set, &short.map(|(key, value)| (key, value.as_deref())));
    let home = selection::home(&context.environment)?;
    if arguments.background {
        return background::run(context, &selection::local_cluster(context)?.0);
    }
    if arguments.all {
        return up_all::run(context, &home, &arguments);
    }
    if arguments.are_plain() {
        arguments.file = file_of_first_cluster(context, &home)?;
    }
    let mut request = Request::read(context, &home, arguments)?;
    if request.description.as_ref().is_some_and(|description| description.spec.has_hosts()) {
        check_deletion(context, &request)?;
        return over_ssh::up(context, request);
    }
    if has_archive_to_restore(&home, &request)? {
        request = request.restoring(context, false)?;
    }
    let Request { cluster, description, arguments, .. } = &request;
    Waiting::refuse(&home, &cluster.name)?;
    raftctl_cli_shared::targets::joined::refuse_managed(cluster)?;
    if arguments.file.is_none() && arguments.name.is_none() {
        note_unused_file(context, &cluster.name, COMMAND);
    }
    if description.is_none() {
        note_edited_file(context, cluster);
    }
    let lock = if arguments.dry_run { None } else { Some(lock_cluster(&home, cluster)?) };
    check_deletion(context, &request)?;
    let machine = ThisMachine::of_request(context, &request);
    let mut driver = Driver::new(request.goal());
    let round = driver.look(&machine.backend()).map_err(|halt| machine.failure(halt, up_here::CHANGE))?;
    match description {
        Some(description) if round.plan.steps.create => {
            warn_of_new_name(context, &home, arguments, description)?;
        }
        _ => {
            refuse_existing(context, &request, &round.observed, &machine.lost.take())?;
            note_hidden_differences(context, &request, &round.observed);
        }
    }
    if arguments.dry_run {
        let refused = driver.check(&machine.backend(), &round).err().map(|halt| machine.failure(halt, up_here::CHANGE));
        return show_local_plan(context, &request, &machine, &round, refused.as_ref());
    }
    drop(machine);
    if !selection::is_running(cluster) {
        client_faults::heal(context, cluster)?;
    }
    up_here::run(context, request, driver, round, lock)
}

fn has_archive_to_restore(home: &Path, request: &Request) -> Result<bool, Failure> {
    let is_new = selection::find(home, &request.cluster.name).is_none();
    let Some(description) = request.description.as_ref().filter(|_| is_new && request.restores_by_itself()) else {
        return Ok(false);
    };
    Ok(choose(&folders_in(&description.spec.backup(), None)?, &request.cluster.name) != Choice::None)
}

fn lock_cluster(home: &Path, cluster: &LocalCluster) -> Result<Lock, Failure> {
    create_home(home)?;
    lock(home, &cluster.name, COMMAND)
}
