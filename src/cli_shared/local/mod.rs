//! The nodes on this machine.

pub mod clusters;
pub mod file_access;
pub mod node_process;
pub mod project_file;
