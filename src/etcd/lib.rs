//! Serves programs written for etcd v3, which use etcd's own clients.
//!
//! ```text
//! port ─► http ─► grpc, json, plain ─► service, streams ─► reads, watches ─► the event loop of this node
//!                                  │  └───────────► writes ─► the leader, as any client of raftctl
//!                                  └► raftctl_etcd_protocol: requests become commands, states become answers
//! ```
//!
//! Nearly everything runs on one thread with a runtime of its own, so parsing, sorting and sending cost the node's own
//! clients only processor time. Long answers, passwords and backups have other threads. On machines with many
//! cores, so have most connections.
//!
//! On loopback the API may have neither encryption nor passwords: every program that can connect may then read and
//! write. Elsewhere clients use TLS (`access`). After `auth enable` (`users`), each call also needs a login
//! (`logins`). Unsupported requests are refused, and the error names an alternative.

#![forbid(unsafe_code)]

mod access;
mod authority;
mod backups;
mod browsers;
mod calls;
mod cork;
mod deletions;
mod draining;
mod forwarding;
mod grpc;
mod gzip;
mod health;
mod held_requests;
mod http;
mod json;
mod leases;
mod limits;
mod login_queue;
mod logins;
mod long_steps;
mod maintenance;
mod memory;
mod page_memory;
mod passwords;
mod plain;
mod port;
mod progress;
mod reach;
mod reads;
mod recipes;
mod requests;
mod service;
mod state_access;
mod streams;
#[cfg(test)]
mod support_table;
#[cfg(test)]
mod test_node;
#[cfg(test)]
mod testing;
mod users;
mod watches;
mod websocket;
#[cfg(test)]
mod withdrawal_tests;
mod writes;

use std::io;
use std::sync::Arc;

use raftctl_diagnostic::Code;
use raftctl_node::EtcdSetup;
use raftctl_observe::Level;
use raftctl_transport::connection_threads::{ConnectionThreads, configured_count};
use tokio::net::TcpListener;

use service::Service;

pub use reach::{Unreachable, reach};

/// Starts a thread that serves until the node ends.
///
/// # Errors
/// The system provides no thread, or nothing that the thread needs.
pub fn serve(setup: EtcdSetup) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let log = Arc::clone(&setup.log);
    let serving = move || {
        if let Err(error) = runtime.block_on(run(setup)) {
            log.problem(Level::Error, Code::EtcdUnavailable, &format!("the etcd API is not available: {error}"));
        }
    };
    std::thread::Builder::new().name("etcd".to_owned()).spawn(serving).map(drop)
}

async fn run(setup: EtcdSetup) -> io::Result<()> {
    let service = start(&setup)?;
    let threads = ConnectionThreads::start("etcd", configured_count()?)?;
    let EtcdSetup { listener, turn, running, .. } = setup;
    port::run(TcpListener::from_std(listener)?, service, turn, threads).await;
    drop(running);
    Ok(())
}

/// Starts the service with its tasks.
fn start(setup: &EtcdSetup) -> io::Result<Arc<Service>> {
    let service = Arc::new(Service::start(setup)?);
    let [watches, moves, condition, renewals] = [(); 4].map(|()| Arc::clone(&service));
    tokio::spawn(async move { watches.watches.follow().await });
    tokio::spawn(async move { moves.draining.move_watches(|| moves.watches.could_continue_at(&moves.writes)).await });
    let log = Arc::clone(&setup.log);
    tokio::spawn(async move { condition.draining.follow(&condition.turn.condition, &log).await });
    tokio::spawn(async move { renewals.send_renewals().await });
    tokio::spawn(port::note_start(Arc::clone(&service)));
    Ok(service)
}
