//! Acknowledged writes survive kills, power cuts, and accidents with the files of a node.

mod copies;
pub mod crashing_entry;
mod losses;
mod moved_files;
mod permissions;
mod power_cuts;
mod replacement;
mod self_checks;
mod survival;
