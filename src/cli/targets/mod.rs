//! Finds what a command works on: a cluster, the settings of a node, a log or a simulated cluster.

pub(crate) mod disk_status;
pub(crate) mod identity_secret;
pub(crate) mod joined;
pub(crate) mod local_clusters;
pub(crate) mod log_source;
pub(crate) mod new_cluster;
pub mod node_settings;
pub(crate) mod program_calls;
pub mod saved_contexts;
pub(crate) mod saved_hosts;
pub mod selection;
pub(crate) mod worlds;
