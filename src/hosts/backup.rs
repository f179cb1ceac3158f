//! Uses the store of the continuous backup from hosts, and gives their nodes its key and its credentials.

use std::path::Path;

use raftctl_archive::access::{Secrets, Trial};
use raftctl_archive::folder::FolderName;
use raftctl_archive::notes::NOT_MARKED;
use raftctl_archive::rules::ArchiveError;
use raftctl_archive::rules::lineage::FolderFacts;
use raftctl_cluster::plan::observed::ChangedSecrets;
use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::BackupConfig;

use crate::fleet::{Fleet, Machine};
use crate::parallel::on_all;
use crate::protocol::{Request, StoreTrial};
use crate::site::no_node;

pub(crate) fn archive_failure(error: ArchiveError) -> Failure {
    Failure::new(Code::HostUnsuitable, "cannot use the archive").because(&error).fix(error.fix())
}

/// The first host leaves an object, which the others must find. A directory may be another one on each host.
///
/// # Errors
/// A secret cannot be read, or a host cannot use the store.
pub fn check(fleet: &Fleet, config: &BackupConfig, routes: &[Route], continues: bool) -> Result<(), Failure> {
    let secrets = Secrets::read(config).map_err(archive_failure)?;
    let Some((first, others)) = routes.split_first() else { return Ok(()) };
    let ask = |route: &Route, trial: Trial| {
        let Machine { site, session, .. } = fleet.at(route)?;
        let data_dir = site.node().and(site.record.as_ref()).map(|record| record.data_dir.clone());
        let store = Box::new(StoreTrial { config: config.clone(), secrets: secrets.clone(), trial });
        session.ask::<()>(&Request::TryStore { data_dir, store })
    };
    let (tag, id) = (rand::random(), fleet.hosts.cluster_id().filter(|_| continues));
    let folder = id.map(|id| FolderName { cluster: fleet.hosts.cluster.clone(), id }.to_string());
    ask(first, Trial { tag, keeps: true, expects: None, folder })?;
    let found =
        on_all(others, |route| ask(route, Trial { tag: rand::random(), expects: Some(tag), ..Trial::default() }));
    found.and(ask(first, Trial { tag, ..Trial::default() }))
}

/// # Errors
/// A secret cannot be read here, or saved on a host.
pub fn deliver(fleet: &Fleet, config: &BackupConfig, routes: &[Route]) -> Result<(), Failure> {
    let secrets = Secrets::read(config).map_err(archive_failure)?;
    let save = |route: &Route| {
        let Machine { site, session, created_backup: created, .. } = fleet.at(route)?;
        let data_dir = site.record.as_ref().ok_or_else(|| no_node(site))?.data_dir.clone();
        let of_node = created.clone().unwrap_or_else(|| fleet.hosts.backup_of(&route.node, config));
        session.ask::<()>(&Request::SaveSecrets { data_dir, secrets: secrets.for_node(&of_node) })
    };
    on_all(routes, save).map(drop)
}

/// Compares the secrets on this machine with the copies of the listed nodes that have a backup.
pub fn changed_secrets(fleet: &Fleet, config: &BackupConfig) -> Option<ChangedSecrets> {
    let here = Secrets::read(config).ok()?.fingerprints();
    let mut changed = ChangedSecrets::default();
    let nodes = fleet.machines().filter(|one| one.site.route.is_listed).filter_map(|one| one.state.node.as_ref());
    for node in nodes.filter(|node| !node.is_removed && node.config.backup.to.is_some()) {
        let there = node.secrets.as_ref()?;
        changed.key.extend((there.key != here.key).then(|| node.file.name.clone()));
        changed.credentials.extend((there.credentials != here.credentials).then(|| node.file.name.clone()));
    }
    Some(changed)
}

/// The folders in the store, as the first answering host of the file sees them. This machine may not reach the store.
///
/// # Errors
/// A secret cannot be read, or that host cannot use the store.
pub fn folders(fleet: &Fleet, config: &BackupConfig) -> Result<Vec<FolderFacts>, Failure> {
    let secrets = Secrets::read(config).map_err(archive_failure)?;
    let first = fleet.hosts.listed().min_by_key(|site| !site.answers()).expect("a cluster file has a node");
    let store = Box::new(StoreTrial { config: config.clone(), secrets, trial: Trial::default() });
    fleet.at(&first.route)?.session.ask(&Request::ListArchives(store))
}

/// Lets the host of a node download an archive, and saves that as the backup `path`. Returns the warnings about it.
///
/// # Errors
/// The host cannot read the archive, or the file cannot be written.
pub fn save_archive(
    fleet: &Fleet,
    (route, directory): (&Route, &Path),
    (address, program): (&str, Option<&str>),
    path: &Path,
) -> Result<Vec<String>, Failure> {
    let (data_dir, address, program) = (directory.to_path_buf(), address.to_owned(), program.map(str::to_owned));
    crate::act::receive(fleet.at(route)?, &Request::SaveArchive { data_dir, address, program }, path)
}

/// Why this machine cannot read the key or the credentials; none if it can.
pub fn missing_secret(config: &BackupConfig) -> Option<String> {
    Secrets::read(config).err().map(|error| error.to_string())
}

/// What the user must know before the credentials are copied.
pub fn warning(config: &BackupConfig) -> Option<String> {
    Secrets::read(config).ok()?.warning
}

/// Asks one node after the other, until one has marked the archive.
pub(crate) fn mark_deleted(fleet: &Fleet, routes: &[Route]) -> Result<(), Failure> {
    let mark = |route: &Route| {
        let Machine { site, session, .. } = fleet.at(route)?;
        session.ask::<()>(&Request::MarkArchive { data_dir: site.directory() })
    };
    let mut result = Ok(());
    for route in routes {
        result = mark(route);
        if result.is_ok() {
            break;
        }
    }
    result.map_err(|failure| Failure { what: NOT_MARKED.to_owned(), ..failure })
}
