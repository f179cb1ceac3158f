//! Commands that report on a cluster or on its files: status, events, checks, metrics and logs.

mod bench;
mod bundle;
mod check;
mod copies;
mod events;
mod explain;
mod inspection;
mod monitoring;
mod outcomes;
mod partial_logs;
mod reading;
mod under_load;
mod unreadable;
mod verdicts;
