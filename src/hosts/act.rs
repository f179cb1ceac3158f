//! Does the actions of a plan on hosts. It decides nothing: each action says what to do, and where.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use raftctl_cluster::file_failures::scratch_directory;
use raftctl_cluster::host_record::{Binary, HostRecord, Release};
use raftctl_cluster::plan::action::{self, SiteAction, Start};
use raftctl_cluster::plan::site::Route;
use raftctl_cluster::private_file;
use raftctl_cluster::takeover::Takeover;
use raftctl_diagnostic::Failure;
use raftctl_storage::layout::BackupConfig;
use serde::de::DeserializeOwned;

use crate::error::unwritable;
use crate::fleet::{Fleet, Machine, Notice, Notify};
use crate::parallel::{at_once, on_all};
use crate::protocol::{NewNode, Origin, Request};
use crate::site::no_node;

/// What actions need from this machine.
#[derive(Clone, Copy, Default)]
pub struct Supplies<'a> {
    /// The backup with which a new cluster begins, or the file for the state of a survivor.
    pub backup: Option<&'a Path>,
    /// Whether that cluster is a successor.
    pub takeover: Option<&'a Takeover>,
    /// The token with which a new node joins.
    pub token: &'a str,
    /// The `backup:` section of the cluster file, which names the secrets to deliver.
    pub archive: Option<&'a BackupConfig>,
}

/// Does an action on its hosts.
///
/// # Errors
/// It has failed on a host. The others may have done their part.
pub fn act(fleet: &mut Fleet, action: &SiteAction, supplies: Supplies<'_>, notify: Notify<'_>) -> Result<(), Failure> {
    match action {
        SiteAction::Start(starts) | SiteAction::TryStart(starts) => start(fleet, starts, false, notify),
        SiteAction::Restart(starts) => start(fleet, starts, true, notify),
        SiteAction::Stop(routes) | SiteAction::StopAll(routes) => {
            let stop = |route| ask_with_record::<Vec<String>>(fleet, route, Request::Stop);
            each(routes, at_once(routes, stop)?, |route, dependents| notify(Notice::Stopped(route, &dependents)))
        }
        SiteAction::Disable(routes) => {
            let disable = |route| ask_with_record::<()>(fleet, route, Request::Disable);
            each(routes, at_once(routes, disable)?, |route, ()| notify(Notice::Disabled(route)))
        }
        SiteAction::NoteSuccessor { routes, successor } => note_successor(fleet, routes, successor, notify),
        SiteAction::Stage(routes) => stage(fleet, routes, notify).inspect_err(|_| clean(fleet, routes, notify)),
        SiteAction::CopyRelease { from, to, release } => copy_release(fleet.at(from)?, fleet.at(to)?, release),
        SiteAction::Clean(routes) => {
            clean(fleet, routes, notify);
            Ok(())
        }
        SiteAction::TryPrograms(programs) => on_all(programs, |(route, program)| {
            fleet.at(route)?.session.ask::<()>(&Request::TryProgram(program.clone()))
        })
        .map(drop),
        SiteAction::TryBackup { route, hash } => {
            send(fleet.at(route)?, &Request::ReadBackup { hash: hash.clone() }, supplies.backup)
        }
        SiteAction::Create(new) => create(fleet, new, supplies),
        SiteAction::SaveFiles { routes, files } => {
            routes.iter().for_each(|route| edit_record(fleet, route, |record| record.files = files.clone()));
            on_all(routes, |route| ask_with_record::<()>(fleet, route, Request::Save)).map(drop)
        }
        SiteAction::SaveReleases(releases) => {
            releases
                .iter()
                .for_each(|(route, release)| edit_record(fleet, route, |record| record.release = release.clone()));
            on_all(releases, |(route, _)| ask_with_record::<()>(fleet, route, Request::Save)).map(drop)
        }
        SiteAction::Retire { routes, purge } => retire(fleet, routes, *purge, notify),
        SiteAction::SetAside { route, .. } => retire(fleet, std::slice::from_ref(route), false, notify),
        SiteAction::SaveSurvivor { route, directory } | SiteAction::SaveOldData { route, directory } => {
            let path = supplies.backup.expect("the caller has chosen a file");
            // Its warnings say that other logs were not given, which the plan has told the user.
            receive::<Vec<String>>(fleet.at(route)?, &Request::SaveState { data_dir: directory.clone() }, path)
                .map(drop)
        }
        SiteAction::MarkArchive(routes) => {
            crate::backup::mark_deleted(fleet, routes).unwrap_or_else(|failure| notify(Notice::Skipped(&failure)));
            Ok(())
        }
        SiteAction::DeliverSecrets(routes) => {
            supplies.archive.map_or(Ok(()), |archive| crate::backup::deliver(fleet, archive, routes))
        }
    }
}

/// Reports each success, and returns the first failure.
fn each<I, T>(items: &[I], results: Vec<Result<T, Failure>>, mut report: impl FnMut(&I, T)) -> Result<(), Failure> {
    let reported: Vec<_> =
        items.iter().zip(results).map(|(item, result)| result.map(|value| report(item, value))).collect();
    reported.into_iter().collect()
}

fn machine_mut<'a>(fleet: &'a mut Fleet, route: &Route) -> Option<&'a mut Machine> {
    fleet.visited.iter_mut().find(|machine| machine.site.route.destination == route.destination)
}

/// Requests carry the whole record, so later ones must have this edit, too.
fn edit_record(fleet: &mut Fleet, route: &Route, edit: impl FnOnce(&mut HostRecord)) {
    if let Some(record) = machine_mut(fleet, route).and_then(|machine| machine.site.record.as_mut()) {
        edit(record);
    }
}

fn ask_with_record<T: DeserializeOwned>(
    fleet: &Fleet,
    route: &Route,
    request: impl FnOnce(HostRecord) -> Request,
) -> Result<T, Failure> {
    let Machine { site, session, .. } = fleet.at(route)?;
    session.ask(&request(site.record.clone().ok_or_else(|| no_node(site))?))
}

fn send<T: DeserializeOwned>(machine: &Machine, request: &Request, file: Option<&Path>) -> Result<T, Failure> {
    machine.session.stream(request, file, &mut |_, _| Ok(()))
}

/// Writes the data of an answer to a new, private file.
pub(crate) fn receive<T: DeserializeOwned>(machine: &Machine, request: &Request, path: &Path) -> Result<T, Failure> {
    let failed = |error| unwritable(path, &error);
    let mut file: File = private_file::create(path).map_err(failed)?;
    let answer = machine.session.stream(request, None, &mut |_, bytes| file.write_all(bytes).map_err(failed))?;
    raftctl_system::disk::sync(&file).map_err(failed).map(|()| answer)
}

fn start(fleet: &mut Fleet, starts: &[Start], restart: bool, notify: Notify<'_>) -> Result<(), Failure> {
    for Start { route, release, .. } in starts {
        release.iter().for_each(|release| edit_record(fleet, route, |record| record.release = release.clone()));
    }
    let start_one = |Start { route, config, peers, .. }: &Start| {
        let (config, peers) = (config.clone().map(Box::new), peers.clone());
        ask_with_record(fleet, route, |record| Request::Start { record, config, restart, peers })
    };
    let report = |start: &Start, ()| {
        notify(if restart { Notice::Restarted(&start.route) } else { Notice::Started(&start.route) })
    };
    each(starts, at_once(starts, start_one)?, report)
}

fn create(fleet: &mut Fleet, new: &action::NewNode, supplies: Supplies<'_>) -> Result<(), Failure> {
    let action::NewNode { route, data_dir, config, release, files, origin, .. } = new.clone();
    let (origin, backup) = match origin {
        action::Origin::Empty => (Origin::Bootstrap, None),
        action::Origin::Backup => (Origin::Backup, supplies.backup),
        action::Origin::Join { node, .. } => {
            let is_learner = node.role == raftctl_cluster::spec::MemberRole::Learner;
            (Origin::Join { token: supplies.token.to_owned(), is_learner }, None)
        }
    };
    let record = HostRecord { files, ..HostRecord::new(&fleet.hosts.cluster, &route.node, data_dir, release) };
    let takeover = supplies.takeover.cloned().unwrap_or_default();
    let record =
        send(fleet.at(&route)?, &Request::Prepare(Box::new(NewNode { record, config, origin, takeover })), backup)?;
    if let Some(machine) = machine_mut(fleet, &route) {
        machine.site.record = Some(record);
        machine.created_backup = Some((*new.config.backup).clone());
    }
    Ok(())
}

fn retire(fleet: &Fleet, routes: &[Route], purge: bool, notify: Notify<'_>) -> Result<(), Failure> {
    let remove = |route| {
        ask_with_record(fleet, route, |record| Request::Remove { record, purge }).and_then(|()| fleet.at(route))
    };
    let mut done = Vec::new();
    let result = each(routes, at_once(routes, remove)?, |route, machine| {
        done.push(route.to_string());
        notify(Notice::Retired { machine, purge });
    });
    result.map_err(|error| match (purge, done.join(", ")) {
        (false, _) => error,
        (true, done) if done.is_empty() => {
            error.also("data may already be deleted, and the same command deletes the rest")
        }
        (true, done) => {
            error.also(&format!("the data on {done} is already deleted, and the same command deletes the rest"))
        }
    })
}

/// The node is stopped for good even without the note, so a failure is reported, and the plan continues.
fn note_successor(fleet: &Fleet, routes: &[Route], successor: &[Route], notify: Notify<'_>) -> Result<(), Failure> {
    let nodes: Vec<String> = successor.iter().map(Route::to_string).collect();
    let note =
        format!("a new cluster {} has replaced this one, with the nodes {}", fleet.hosts.cluster, nodes.join(", "));
    let write = |route: &Route| {
        let machine = fleet.at(route)?;
        machine.session.ask::<()>(&Request::NoteSuccessor { data_dir: machine.site.directory(), note: note.clone() })
    };
    for (route, result) in routes.iter().zip(at_once(routes, write)?) {
        if let Err(error) = result {
            let what = format!("{route}: cannot note that its cluster was replaced");
            notify(Notice::Skipped(&Failure { what, ..error }));
        }
    }
    Ok(())
}

fn install<'a>(
    machine: &Machine,
    hash: &str,
    source: impl FnOnce() -> Result<&'a Path, Failure>,
) -> Result<Binary, Failure> {
    match machine.session.ask(&Request::FindBinary { hash: hash.to_owned() })? {
        Some(binary) => Ok(binary),
        None => send(machine, &Request::PutBinary { hash: hash.to_owned() }, Some(source()?)),
    }
}

fn stage(fleet: &mut Fleet, routes: &[Route], notify: Notify<'_>) -> Result<(), Failure> {
    let staged = on_all(routes, |route| {
        let machine = fleet.at(route)?;
        let local = fleet.binaries.for_node(&machine.session.name, &machine.session.platform)?;
        install(machine, &local.hash()?, || Ok(&local.path))
    })?;
    for (route, binary) in routes.iter().zip(staged) {
        if let Some(machine) = machine_mut(fleet, route) {
            machine.staged = Some(binary);
        }
        notify(Notice::Staged(route));
    }
    Ok(())
}

fn copy_release(from: &Machine, to: &Machine, release: &Release) -> Result<(), Failure> {
    let scratch = scratch_directory()?;
    for Binary { hash, .. } in release.former.iter().chain([&release.binary]) {
        let path = scratch.path().join(hash);
        install(to, hash, || receive(from, &Request::GetBinary { hash: hash.clone() }, &path).map(|()| &*path))?;
    }
    Ok(())
}

/// A binary that stays only takes room, so a failure is reported, and the plan goes on.
fn clean(fleet: &Fleet, routes: &[Route], notify: Notify<'_>) {
    let cleaned = at_once(routes, |route| fleet.at(route)?.session.ask::<()>(&Request::Clean));
    for error in cleaned.unwrap_or_else(|error| vec![Err(error)]).into_iter().filter_map(Result::err) {
        notify(Notice::Skipped(&error));
    }
}
