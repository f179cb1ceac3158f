//! Clusters without machines: real consensus under a virtual network, disk and clock.
//!
//! A simulated cluster, with its network, disks, clocks and clients, is called a world. There are two kinds. `script`
//! is the scenario language: a text tells a story, drives several cores, and is checked line by line. Most other
//! modules are the simulator, in which a seed chooses a whole world (`plan`):
//!
//! - Real replicas write real journals to simulated disks (`disk`, `process`), and send messages of the real codec
//!   (`delivery`) over a simulated network (`network`).
//! - Faults strike (`faults`), nodes run a program that fails (`programs`), and operators change the members
//!   (`operators`). Some worlds are two voters with a witness (`witness`, `mishaps`).
//! - Clients make calls, and remember the answers (`clients`, `txn_clients`, `watch_clients`, `callers`). The rules of
//!   the real client carry the calls (`client_links`).
//! - Invariants are checked after every turn (`checkers`, `admissions`), and a leader that ends must soon have a
//!   successor (`failover`). Backups must not fill a disk (`disk_use`).
//! - In the end the world must recover (`recover`), and the answers to clients are judged (`judge`, `linearizability`,
//!   `txn_checker`, `store_model`). Then a backup is restored to a new cluster, to which clients come that remember the
//!   old one (`restores`).
//!
//! `run` runs one seed from start to verdict, `shrink` makes a failure small, and `stories` records a run for `raftctl
//! view`. `explore` is apart from all this: it goes through every course that a small cluster can take.
//!
//! Everything here is pure: one thread, no clock, no file, and the same seed gives the same world to the last message
//! (I14). Reading files, threads and progress are the caller's work. It never links a node or a transport.

mod admissions;
mod callers;
pub mod checkers;
mod client_links;
pub mod clients;
mod copies;
mod counts;
#[cfg(test)]
mod damage_tests;
mod decay;
mod delivery;
pub mod disk;
mod disk_use;
pub mod explore;
mod failover;
mod faults;
#[cfg(test)]
mod formation_tests;
mod jobs;
mod judge;
mod laboratory;
pub mod linearizability;
#[cfg(test)]
mod marker_tests;
#[cfg(test)]
mod memory_tests;
mod mishaps;
pub mod model;
mod network;
mod operators;
pub mod plan;
mod process;
mod program_fetches;
mod programs;
mod queue;
mod recover;
mod resources;
mod restores;
pub mod rng;
mod run;
pub mod script;
mod shares;
pub mod shrink;
mod slowness;
mod store_model;
#[cfg(test)]
mod store_model_tests;
mod stories;
mod trace;
mod txn_checker;
mod txn_clients;
mod watch_clients;
mod witness;
mod world;

pub use laboratory::{
    Beginning, InjectedFault, LABORATORY_NODES_MAX, Laboratory, LoggedEntry, Options, Order, Outcome, rules_without,
};
pub use mishaps::DocumentedCase;
pub use plan::{FAULTS, Fault, Plan, RunOptions};
pub use run::{Report, run_plan, run_seed};
pub use script::Violation;
pub use stories::record_seed;
