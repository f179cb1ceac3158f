//! The replicated state machine: the consensus core, the bytes of recent entries, the key-value map, and the clients
//! that wait for answers.
//!
//! A `Replica` takes `Input`s and gives `Outputs`; it owns no clock, file, socket or thread, so that a node and a
//! simulator run the same code. The core decides by metadata which entries the log holds, and the replica adds their
//! bytes: it encodes what clients propose, keeps what peers send, reads back from log files what is no longer in
//! memory, applies what is committed and durable, and answers the clients that wait. Every request is answered exactly
//! once, unless its client is gone.
//!
//! Reading order: `exchange` (what goes in and out), `step` (one turn), `submit`, `writing`, `catch_up`, `apply`,
//! `snapshots`, `watches`, `calls`, `calls_in_log`, `program_copies`, `fatal_calls`.

mod answer_digests;
mod answers;
mod apply;
mod backups;
mod by_call;
mod calls;
mod calls_in_log;
mod catch_up;
#[cfg(test)]
mod catch_up_tests;
mod changes;
mod cluster_settings;
mod exchange;
mod fatal_calls;
#[cfg(test)]
mod judgement_tests;
#[cfg(test)]
mod large_answer_tests;
mod large_entry;
#[cfg(test)]
mod large_entry_tests;
mod log_time;
mod low_disk;
mod low_memory;
mod member_health;
mod members;
mod program_copies;
mod program_problems;
#[cfg(test)]
mod program_tests;
mod reach;
mod received;
mod recent_entries;
#[cfg(test)]
mod request_tests;
#[cfg(test)]
mod session_tests;
mod setup;
#[cfg(test)]
mod snapshot_tests;
mod snapshots;
mod starts;
mod status;
mod step;
mod stopping;
mod submit;
#[cfg(test)]
mod swarm;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod traces;
mod waiting;
mod watch_search;
mod watches;
mod writing;

pub use calls::{NO_PROGRAM, ProgramCall, ProgramJob};
pub use exchange::{ChangeOutcome, ChangeTicket, Fetch, FetchId, Input, LongJob, Outputs, Sends};
pub use large_entry::LargeEntry;
pub use low_memory::MemoryLeft;
pub use program_copies::ProgramFetch;
pub use setup::{BootError, Limits, Setup};
pub use snapshots::{Image, SnapshotJob, TakenSnapshot};
pub use step::Replica;
pub use watch_search::WatchSearch;
