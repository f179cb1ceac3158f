//! What applications rely on: keys, watches, locks, imports, the etcd API, and ways to reach a cluster.

pub mod clients;
mod endpoints;
pub mod etcd;
mod etcd_limits;
mod forwarded;
mod imports;
pub mod listings;
mod locks;
pub mod order;
mod reaching;
mod sick_nodes;
mod watches;
