//! Who may do what: certificates, declared clients, passwords, and the steps after a theft.

mod admission;
mod declared;
mod expiry;
mod keys;
mod renewal;
pub mod sharing;
pub mod theft;
mod trust;
pub mod users;
