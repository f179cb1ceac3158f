//! The continuous backup: the leader copies snapshots and committed entries to a store, and commands read them back.
//!
//! `rules` decides what to upload, merge, verify, delete and restore, and is pure. `store` reaches a directory or a
//! bucket, `seal` encrypts objects, and `folder` joins the two for one cluster. `access` finds the key and the
//! credentials. `download` turns an archive into the files of a log. The rules run in the `archiver` of a node.
//! `notes` has the objects that describe a cluster to its successor, and `overview` sums up a folder.

#![forbid(unsafe_code)]

pub mod access;
pub mod download;
pub mod folder;
pub mod notes;
pub mod overview;
pub mod rules;
pub mod seal;
pub mod store;
