//! Connects the clients of a load before its clock starts. A handshake costs as much as a hundred requests, and under
//! load each of its round trips would wait behind the requests of all other clients.

use std::cell::Cell;
use std::rc::Rc;

use raftctl_cli_shared::connection::remote;
use raftctl_client::{Client, ClientOptions};
use raftctl_diagnostic::Failure;
use raftctl_raft::Index;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::requests::Workload;

/// Number of clients of one thread that connect at a time. With a thousand at once, each handshake would take so long
/// that the client gives it up and begins again.
const CONNECTING_MAX: usize = 16;

/// Starts `count` clients, and lets each read one key. After a read has failed, the other clients do not wait for the
/// cluster: they connect during the load, which counts their failures. Must be called inside a `LocalSet`.
///
/// # Errors
/// The identity cannot be used for TLS.
pub(super) async fn clients(
    options: &ClientOptions,
    workload: &Workload,
    with_session: bool,
    count: usize,
) -> Result<Vec<Client>, Failure> {
    let (turns, has_failed) = (Rc::new(Semaphore::new(CONNECTING_MAX)), Rc::new(Cell::new(false)));
    let (consistency, timeout) = (workload.consistency, remote::REQUEST_TIMEOUT);
    let mut connecting = JoinSet::new();
    for _ in 0..count {
        let mut client = remote::start(options.clone())?;
        if with_session {
            client.open_session();
        }
        let (turns, has_failed, key) = (turns.clone(), has_failed.clone(), workload.prefix.clone());
        connecting.spawn_local(async move {
            let _turn = turns.acquire().await.expect("nobody closes the semaphore");
            if !has_failed.get() && client.get(key, consistency, Index(0), timeout).await.is_err() {
                has_failed.set(true);
            }
            client
        });
    }
    Ok(connecting.join_all().await)
}
