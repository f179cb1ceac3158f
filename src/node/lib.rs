//! One node process: threads, sockets, files and clocks around one `Replica`. The replica makes the decisions.
//!
//! A node has five threads. One has a runtime with the network and the event loop, one writes and syncs the journal,
//! and three work on files: one reads them, one takes snapshots, one stores and installs received snapshots. A program
//! of the user and the service for programs written for etcd have further threads; that service sends its requests to
//! the event loop through `StateHandle`.
//!
//! `run` starts these threads and runs until a signal. Then it hands leadership over, and closes what it has opened.

#![forbid(unsafe_code)]

mod access_control;
mod archiver;
mod backup;
mod batching;
mod cert_renewal;
pub mod client_faults;
mod client_rights;
mod clock;
mod condition;
mod contacts;
mod copies;
mod cuts;
mod disk_monitor;
mod event_loop;
mod expiries;
mod faults;
mod file_checks;
pub mod former_nodes;
mod gate;
mod hangup;
mod http;
mod journal_thread;
mod known_clients;
mod last_failure;
mod listings;
mod log_files;
mod long_reads;
mod lost_directory;
mod members;
mod memory_monitor;
mod memory_problem;
mod native_clients;
mod new_witness;
mod noted_version;
mod noted_witness;
mod old_volume;
mod pacing;
mod peer_snapshot;
mod pending_signatures;
mod principal;
pub mod program;
mod queries;
mod quotas;
mod recorder;
mod replaced;
mod report;
mod resources;
mod retirement;
mod round_trips;
/// Programs of users in Rust: `raftctl::program`.
pub mod rust_program;
mod scheduling;
mod self_checks;
mod services;
mod shutdown;
mod start;
mod state_queries;
pub mod surplus_keys;
#[cfg(test)]
mod testing;
mod witness;
mod worker;

pub use backup::revocation_of_key;
pub use condition::SharedCondition;
pub use gate::{Gate, Pass};
pub use http::{Page, Reply};
pub use last_failure::fatal_entry_problem;
pub use long_reads::LowPriorityThreads;
pub use members::{IdentityWatch, MemberAddress};
pub use memory_monitor::lacking_memory;
pub use principal::{Port, Principal, Principals};
pub use program::MakeProcess;
pub use resources::{LIMIT_REACHED, bytes_below};
pub use services::{EtcdSetup, Running, ServeEtcd};
pub use start::{Finished, NodeError, NodeOptions, SecretFingerprint, Supervision, run};
pub use state_queries::{Changes, NO_CONNECTION, StateHandle, StateQueryError, View};

pub use raftctl_replica::serving::{Condition, Obstacle};
pub use raftctl_replica::shares::Work;
pub use raftctl_replica::{get_bytes, read_bytes};
pub use raftctl_transport::open_files::{limit_for_children, raise_limit};
