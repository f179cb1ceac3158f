//! Nodes on other machines, which commands manage over SSH.
//!
//! A `session` starts the `agent` as root on one host, with `ssh`, and talks to it in the `protocol`. `binaries` are the
//! files that it can copy there, and `unit` is the text of a node's service. A `tunnel` carries the usual requests to
//! nodes whose ports are closed to this machine. Nothing here prints for users, and `error` has the typed errors.
//!
//! A `fleet` has the sessions with all hosts of a cluster, and describes each as a `site` for the planner. `readiness`
//! makes the checks of a plan, and `act` does its actions. The fleet opens its sessions through a `transport`.

#![forbid(unsafe_code)]

pub mod act;
pub mod agent;
pub mod backup;
pub mod binaries;
pub mod error;
pub mod fleet;
pub mod former_hosts;
pub mod new_witness;
pub mod old_witness;
pub mod parallel;
pub mod protocol;
pub mod readiness;
pub mod session;
mod shared_login;
pub mod site;
pub mod ssh;
pub mod transport;
pub mod tunnel;
pub mod unit;

use raftctl_diagnostic::{Code, Failure};

fn block_on<T>(work: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let failed = |error| Failure::new(Code::ClientFailed, "cannot start the runtime").because(&error);
    Ok(runtime.map_err(failed)?.block_on(work))
}
