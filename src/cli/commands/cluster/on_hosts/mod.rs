//! The commands below `cluster` for nodes on hosts.
//!
//! `up` has the whole way from a file to a cluster. `plan` compares the two with `cluster::steps`, as for a local cluster.
//! `checks` looks at the hosts before the first change, and `change` carries out the steps.

mod addresses;
mod change;
mod checks;
mod leader;
pub(super) mod logs;
pub(super) mod nodes;
pub(super) mod plan;
mod purge;
pub(super) mod releases;
pub(super) mod up;
pub(super) mod warnings;
