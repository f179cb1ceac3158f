//! The laboratory: the page of `raftctl view` in one file, with simulated nodes in place of a server.
//!
//! `site` answers the requests of the page, and `exports` are the functions that the browser calls.

#![deny(unsafe_code)]

mod exports;
mod site;

pub use site::Site;
