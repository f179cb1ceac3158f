//! The meeting of an old node with its successor. The old node calls a former peer, and finds the statement in the
//! certificate of the node that answers. It then stops, and the reason for closing the connection tells that node why.

use core::time::Duration;

use quinn::{Connection, ConnectionError};
use tokio::time::timeout;

use crate::TransportEvent;
use crate::close::{CloseCode, is_code};
use crate::endpoint::peer_of;
use crate::identity::Subject;
use crate::shared::Shared;

/// Time for an old node to stop.
const STOP_TIME_MAX: Duration = Duration::from_secs(4);

/// Longest reason that is reported, in characters.
const REASON_LENGTH_MAX: usize = 400;

/// Takes a connection that this node has dialled. Returns whether a successor has answered.
pub(crate) async fn meet_successor(shared: &Shared, connection: &Connection) -> bool {
    let Ok(Some(facts)) = peer_of(connection) else { return false };
    let Some(replaced) = facts.statement.about(shared.cluster) else { return false };
    let address = connection.remote_address();
    shared.report(TransportEvent::Superseded { by: facts.name.cluster, address, replaced }).await;
    let _ = timeout(STOP_TIME_MAX, connection.closed()).await;
    true
}

/// Takes a connection that a peer has dialled. Returns whether that is a node of a predecessor.
pub(crate) async fn meet_old_node(shared: &Shared, connection: &Connection) -> bool {
    let Ok(Some(facts)) = peer_of(connection) else { return false };
    let is_node = matches!(facts.name.subject, Subject::Node(_));
    if !is_node || shared.client_rules().predecessor(facts.name.cluster).is_none() {
        return false;
    }
    if let Ok(ConnectionError::ApplicationClosed(close)) = timeout(STOP_TIME_MAX, connection.closed()).await
        && is_code(&close, CloseCode::Stopping)
    {
        let text = String::from_utf8_lossy(&close.reason);
        let reason = text.chars().filter(|sign| !sign.is_control()).take(REASON_LENGTH_MAX).collect();
        shared.report(TransportEvent::OldNodeRetired { address: connection.remote_address(), reason }).await;
    }
    true
}
