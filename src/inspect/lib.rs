//! Read-only views of everything that nodes have stored, as text and as JSON.
//!
//! Most programs need the `entries` of a [`log::Source`], which names a log.
//!
//! `log` reads the entries of a log, `entry` describes one, `filter` selects some, and `configs` finds what
//! configurations change. `stat` counts, `picture` draws the segments, and `verify` checks every byte. `diff` compares
//! logs. `committed` decides which of their entries count: `tails` judges those that no log knows to be committed,
//! and `votes` finds the nodes that could be elected. `replay`
//! builds an earlier state of the state machine, `moment` finds the one at a time or a revision, and `stopped_nodes`
//! does so in the logs of several nodes. `restore_plan` compares such a state with the present one, and
//! `restore_writes` packs the result into transactions. `stored_state` reads how far a stopped node had come. `bisect`
//! finds the entry that made a condition true. `export`
//! writes a log as text and reads it back, and `redact` removes the values from a log. `identify` describes any file or
//! directory, and `bundle` reads a support bundle. `survivor` reads what is left of a cluster, and `recovery_plan`
//! plans how to continue from it. `outline` compares logs that are on different machines.
//! `nodes` finds the nodes below a path, and `patched` fills the gaps of a damaged log from the others.
//! `extent` says which entries a log lacks. `reader` delivers each entry of a changing log or names the gap, and
//! `certainty` tells whether an entry is committed. `usage` counts writes by the keys that `written_keys` finds.
//! `format` recognises a file by its first bytes, `last_entries` keeps the end of a log, and `log_end` says whether
//! that may be missing. `snapshot` and `etcd_backup` describe files of these kinds. `node_logs` reads what nodes have
//! logged, and `text` turns bytes into text that can be printed in one line. `yaml` limits the nesting of YAML.
//!
//! These modules read what they can of running nodes, of copies and of damaged directories, and report the damage. Only
//! `survivor` refuses a running node, and takes its lock for an instant to find out whether it runs. None of them
//! changes the files that it reads, or shows a private key.

#![forbid(unsafe_code)]

pub mod bisect;
pub mod bundle;
pub mod calls;
pub mod certainty;
pub mod committed;
pub mod configs;
pub mod coverage;
pub mod diff;
pub mod effects;
pub mod entry;
mod entry_times;
mod etcd_backup;
mod etcd_member;
#[cfg(test)]
mod etcd_samples;
pub mod export;
pub mod extent;
pub mod filter;
pub mod format;
pub mod identify;
pub mod last_entries;
pub mod lines;
pub mod log;
pub mod log_end;
mod member_log;
pub mod moment;
pub mod node_logs;
pub mod nodes;
pub mod outline;
mod patched;
pub mod picture;
pub mod reader;
pub mod recent;
pub mod recovery_plan;
pub mod redact;
pub mod replay;
mod requests;
pub mod rescue;
pub mod restore_plan;
pub mod restore_writes;
mod snapshot;
pub mod stat;
pub mod stopped_nodes;
pub mod stored_state;
pub mod survivor;
pub mod tails;
pub mod text;
pub mod unreadable;
pub mod usage;
pub mod verify;
pub mod votes;
mod written_keys;
pub mod yaml;
