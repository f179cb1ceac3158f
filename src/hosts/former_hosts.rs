//! Takes the hosts of former members out of the records on the other hosts.
//!
//! Commands log in to every host that a record names, and trust its answers: its own record, its log, and its CA.

use raftctl_cluster::host_record::HostRecord;
use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::Failure;

use crate::fleet::{Fleet, Machine, Notify};
use crate::parallel::on_all;
use crate::protocol::Request;

/// Visits only `routes`, which lead to members, and keeps only the hosts of `members` in their records.
///
/// # Errors
/// A host was not changed. The others may be.
pub fn forget(fleet: &mut Fleet, routes: &[Route], members: &[&str], notify: Notify<'_>) -> Result<(), Failure> {
    fleet.visit(routes, notify)?;
    let fleet = &*fleet;
    let records = fleet.visited.iter().filter_map(|machine| machine.record().ok());
    let newest = records.map(|record| &record.files).max_by_key(|files| files.recency());
    let present: Vec<&str> = routes.iter().map(|route| route.destination.as_str()).collect();
    let files = newest.cloned().unwrap_or_default().with_hosts_of(members, &present);
    let save = |route: &Route| -> Result<(), Failure> {
        let machine: &Machine = fleet.at(route)?;
        let record = machine.record()?;
        // Saving the first record would adopt a node that was set up by hand.
        if !machine.state.is_saved || record.files == files {
            return Ok(());
        }
        machine.session.ask::<()>(&Request::Save(HostRecord { files: files.clone(), ..record.clone() }))
    };
    on_all(routes, save).map(drop)
}
