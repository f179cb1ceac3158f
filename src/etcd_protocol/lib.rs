//! Translates between the etcd API and the replicated map: requests into commands, and states into answers.
//!
//! Pure: the same request and state give the same answer. Other files receive the requests and read the state.
//! `EtcdRevisions` translates revisions of etcd into indexes.

#![forbid(unsafe_code)]

mod cluster;
mod declare;
mod failure;
mod json;
pub mod leases;
mod maintenance;
pub mod messages;
mod methods;
mod range;
pub mod recipes;
#[cfg(test)]
mod testing;
pub mod txn;
pub mod users;
pub mod watch;

pub use cluster::{CLUSTER_VERSION, VERSION, members, status};
pub use failure::{Code, Failure};
pub use json::{Shape, to_json, to_message};
pub use maintenance::{alarms, hash};
pub use methods::{Concerns, METHODS, MISSING, NeededUser, Rpc, method, missing, needed_user, rpc};
pub use range::{ANSWER_BYTES_MAX, AnswerSize, RangeQuery, key_value};
pub use txn::TxnQuery;

/// Converts a number to etcd's signed type. No index is ever large enough for the bound to matter.
pub fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
