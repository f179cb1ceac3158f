//! Reaches a member through an address that leads to any of them, as that of a Kubernetes Service does.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use raftctl_kv::api::{Answer, DialError, Request, RequestBody};
use raftctl_raft::{ClusterId, NodeId};
use raftctl_transport::{ClientConnection, Dialer};
use tokio::time::{sleep, timeout};

use crate::{Endpoint, routes};

/// Attempts to be sent to the wanted member. With five members, all of them miss it once in 1,000 times.
const ATTEMPTS: usize = 32;

/// Time limit of one attempt, which may go to a member that has just stopped.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(300);

/// Time for a pod to answer at its own name, before the Service is tried, too.
const HEAD_START: Duration = Duration::from_millis(50);

/// The addresses among these that are not those of pods. A pod reaches its own node on loopback.
pub(crate) fn entrances(endpoints: &[Endpoint]) -> Arc<[String]> {
    let is_own = |one: &&Endpoint| is_in_kubernetes(&one.address) && one.address.starts_with(&format!("{}.", one.name));
    let is_local = |one: &&Endpoint| {
        one.address.starts_with("localhost:")
            || one.address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
    };
    endpoints.iter().filter(|one| !is_own(one) && !is_local(one)).map(|one| one.address.clone()).collect()
}

fn is_in_kubernetes(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, _)| host.ends_with(".svc"))
}

/// Connects to `node`, which is expected at `address`.
///
/// DNS gives the former address of a pod for 30 seconds, so a pod is also looked for behind the `entrances`.
pub(crate) async fn dial(
    dialer: &Dialer,
    (address, entrances): (&str, &[String]),
    wanted: (NodeId, ClusterId),
    time: Duration,
) -> Result<ClientConnection, DialError> {
    let Some(entrance) = entrances.first().filter(|entrance| is_in_kubernetes(address) && *entrance != address) else {
        return dial_at(dialer, address, wanted, time).await;
    };
    let mut failure = None;
    let direct = async { dial_at(dialer, address, wanted, time).await.map_err(|error| failure = Some(error)) };
    let indirect = async {
        sleep(HEAD_START).await;
        timeout(time, draw(dialer, entrance, wanted)).await.ok().flatten()
    };
    let found = tokio::select! {
        Ok(connection) = direct => Some(connection),
        Some(connection) = indirect => Some(connection),
        else => None,
    };
    found.ok_or_else(|| failure.expect("the direct attempt has failed"))
}

/// If another member answers at `address`, the node is looked for behind that address, and at the one that it advertises.
/// If neither is quick, that member relays.
async fn dial_at(
    dialer: &Dialer,
    address: &str,
    (node, cluster): (NodeId, ClusterId),
    time: Duration,
) -> Result<ClientConnection, DialError> {
    let wrong = match dialer.dial(address, node, cluster, time).await {
        Err(wrong @ DialError::WrongNode { .. }) => wrong,
        dialled => return dialled,
    };
    let advertised = async {
        let mut other = dialer.dial(address, None, cluster, time).await.ok()?;
        let own = members(&mut other).await?.into_iter().find(|one| one.id == node && one.address != address)?;
        dialer.dial(&own.address, node, cluster, time).await.ok()
    };
    let relayed = async {
        sleep(routes::HEAD_START).await;
        if dialer.is_quic_only(cluster) {
            None
        } else {
            dialer.dial_through(address, node, cluster, time).await.ok()?
        }
    };
    let either = async {
        tokio::select! {
            Some(connection) = advertised => Some(connection),
            Some(connection) = draw(dialer, address, (node, cluster)) => Some(connection),
            else => None,
        }
    };
    tokio::select! {
        Ok(Some(connection)) = timeout(time, either) => Ok(connection),
        Some(connection) = relayed => Ok(connection),
        else => Err(wrong),
    }
}

/// Dials from one new port after the other, because a balancer chooses a member for each port.
async fn draw(dialer: &Dialer, address: &str, (node, cluster): (NodeId, ClusterId)) -> Option<ClientConnection> {
    for _ in 0..ATTEMPTS {
        if let Ok(connection) = dialer.dial(address, node, cluster, ATTEMPT_TIMEOUT).await {
            return Some(connection);
        }
    }
    None
}

/// The members, as the node at the other end knows them.
pub(crate) async fn members(connection: &mut ClientConnection) -> Option<Vec<Endpoint>> {
    connection.send([Request { id: 0, ask: RequestBody::Status }]).ok()?;
    let Answer::Status(status) = connection.responses().await.ok()?.pop()?.answer else { return None };
    Some(status.members.into_iter().map(|one| Endpoint { id: one.id, name: one.name, address: one.address }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_are_looked_for_only_behind_a_service() {
        let at = |address: &str| Endpoint { id: NodeId(1), name: "a-0".to_owned(), address: address.to_owned() };
        let endpoints = ["127.0.0.1:7101", "a-0.a.apps.svc:7101", "a-client.apps:7101"].map(at);
        assert_eq!(*entrances(&endpoints), ["a-client.apps:7101"]);
    }
}
