//! Finds what a command works on: a cluster, the settings of a node, a log or a simulated cluster.

pub mod disk_status;
pub mod identity_secret;
pub mod joined;
pub mod local_clusters;
pub mod log_source;
pub mod new_cluster;
pub mod node_settings;
pub(crate) mod program_calls;
pub mod saved_contexts;
pub(crate) mod saved_hosts;
pub mod selection;
pub mod worlds;
