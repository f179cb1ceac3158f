//! The commands and programs of the manual and of `--help` work as written.

mod examples;
mod guides;
mod logs;
pub mod manual;
mod move_from_etcd;
