//! A seeded model of clusters that share a store, and of the operators and pods that replace them. It drives the real
//! decision and the real rules of the archive.
//!
//! `world` has the clusters, `gather` turns them into evidence, and `operator` creates new ones. `ledger` judges the
//! results. `search` tries seeds, and `scenarios` keeps what it has found. `mistakes` shows that each rule can fail.

mod disasters;
mod gather;
mod handshakes;
mod ledger;
mod mistakes;
mod operator;
mod scenarios;
mod search;
mod steps;
mod world;
