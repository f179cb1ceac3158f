//! Takes the hosts of former members out of the records on the other hosts.
//!
//! Commands log in to every host that a record names, and trust its answers: its own record, its log, and its CA.

use raftctl_cluster::host_record::HostRecord;
use raftctl_cluster::plan::site::Route;
use raftctl_diagnostic::Failure;
use raftctl_raft::Member;

use crate::fleet::{Fleet, Machine, Notify};
use crate::parallel::on_all;
use crate::protocol::Request;
use crate::tunnel::SavedHost;

/// The saved hosts that still have a member, and the first member whose host is not among them.
pub fn hosts_of(members: &[Member], mut saved: Vec<SavedHost>) -> (Vec<SavedHost>, Option<&Member>) {
    // A replacement on another host may have the name of the stolen node.
    saved.retain(|host| {
        members.iter().any(|member| member.name == host.node && host.address.as_ref() == Some(&member.address))
    });
    let unknown = members.iter().find(|member| saved.iter().all(|host| host.node != member.name));
    (saved, unknown)
}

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

#[cfg(test)]
mod tests {
    use raftctl_raft::{NodeId, StorageId};

    use super::*;

    #[test]
    fn an_outdated_context_keeps_neither_a_removed_nor_a_replaced_host() {
        let host = |number: u64| SavedHost {
            node: format!("n{number}"),
            destination: format!("10.0.0.{number}"),
            address: Some(format!("10.0.0.{number}:7101")),
            local: None,
        };
        let member = |name: &str, number: u64| Member {
            id: NodeId(number),
            name: name.to_owned(),
            address: format!("10.0.0.{number}:7101"),
            storage: StorageId(1),
        };
        let members = [member("n1", 1), member("n3", 4)];
        assert_eq!(hosts_of(&members, vec![host(1), host(2), host(3)]), (vec![host(1)], Some(&members[1])));
    }
}
