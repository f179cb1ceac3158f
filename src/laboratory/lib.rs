//! The simulator behind the page of `raftctl view --laboratory`.
//!
//! `site` answers the requests of the page. It runs in raftctl for a served page, and as a WebAssembly module in a saved
//! one. `exports` are the functions of that module.

#![deny(unsafe_code)]

// Its names must not become symbols of raftctl. Tests compile it, so that the linter sees it.
#[cfg(any(target_family = "wasm", test))]
mod exports;
mod site;

pub use site::Site;
