//! Acknowledged writes survive kills, power cuts, and accidents with the files of a node.

mod copies;
mod losses;
mod moved_files;
mod permissions;
mod power_cuts;
mod self_checks;
mod survival;
