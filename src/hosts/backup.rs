//! Tries the store of the continuous backup from hosts, and gives their nodes its key and its credentials.

use raftctl_archive::access::{Secrets, Trial};
use raftctl_archive::folder::FolderName;
use raftctl_archive::rules::ArchiveError;
use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout::BackupConfig;

use crate::fleet::{Fleet, Machine};
use crate::parallel::on_all;
use crate::protocol::{Request, StoreTrial};
use crate::site::no_node;

pub(crate) fn archive_failure(error: ArchiveError) -> Failure {
    Failure::new(Code::HostUnsuitable, "cannot use the archive").because(&error).fix(error.fix().to_owned())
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
        let Machine { site, session, .. } = fleet.at(route)?;
        let data_dir = site.record.as_ref().ok_or_else(|| no_node(site))?.data_dir.clone();
        session.ask::<()>(&Request::SaveSecrets { data_dir, secrets: secrets.clone() })
    };
    on_all(routes, save).map(drop)
}
