//! Creates and changes clusters, and runs the processes of local ones.
//!
//! `spec` reads a cluster file. `plan` compares a goal with what was observed, and `drive` is the loop that carries the
//! plan out, on this machine, on hosts or in pods. `host_record` is what a host remembers. `inventory` says what
//! becomes of each part of a cluster when it is recovered, restored or deleted. `node_log` reads what
//! the directory of an old node can contribute then.
//!
//! On this machine, `local_sites` observes a cluster, and `ports` checks that its ports are free. `make` creates it in an
//! empty directory, its `place`, and writes its `record`. `applied` remembers which files were applied.
//!
//! Processes: `local` finds clusters and nodes, `check` finds out whether a node could start, `process` starts a node
//! and sends it signals, and `start` and `stop` do that with several nodes and wait for them. `settle` waits until the
//! leader has heard from started nodes, and `ready` until their cluster takes writes. `supervisor`, `watched` and
//! `restarts` restart nodes that die. `lock` keeps other commands from changing the cluster at the same time.
//!
//! Work in several steps, such as `rolling` restarts and `newcomers`, needs an `operator`: the program that sends
//! requests to the nodes. `work_error` has the reasons why such work stops. Nothing here prints: `progress` has the
//! events, and errors are typed. This library starts nodes as processes of their own, and contains no code of them.

#![forbid(unsafe_code)]

pub mod applied;
pub mod atomic_file;
pub mod carry_out;
pub mod check;
pub mod cleanup;
pub mod damage;
pub mod declared;
pub mod drive;
pub mod failures;
pub mod faults;
pub mod file_failures;
pub mod follow;
pub mod former_member;
pub mod host_record;
pub mod inventory;
pub mod joined;
pub mod keep_running;
pub mod leftover;
pub mod local;
pub mod local_sites;
pub mod lock;
pub mod logged;
pub mod lost;
pub mod make;
pub mod moved;
pub mod newcomers;
pub mod node_log;
pub mod operator;
pub mod place;
pub mod plan;
pub mod ports;
pub mod present;
pub mod private_file;
pub mod process;
pub mod progress;
pub mod ready;
pub mod record;
pub mod renew;
pub mod replacing;
pub mod restarts;
pub mod rolling;
pub mod rotation;
pub mod settle;
pub mod shared_settings;
pub mod slow_disks;
pub mod spec;
pub mod start;
pub mod stop;
pub mod supervisor;
pub mod takeover;
pub mod temporary;
#[cfg(test)]
mod testing;
pub mod waiting;
pub mod watched;
pub mod work_error;

pub use raftctl_diagnostic::quoting;

pub use plan::{differences, order, steps};
