//! The nodes on this machine.

pub(crate) mod clusters;
pub(crate) mod file_access;
pub(crate) mod node_process;
