//! The replicated state machine: the consensus core, the bytes of recent entries, the key-value map, and the clients
//! that wait for answers.
//!
//! A `Replica` takes `Input`s and gives `Outputs`; it owns no clock, file, socket or thread, so that a node and a
//! simulator run the same code. The core decides by metadata which entries the log holds, and the replica adds their
//! bytes: it encodes what clients propose, keeps what peers send, reads back from log files what is no longer in
//! memory, applies what is committed and durable, and answers the clients that wait. Every request is answered exactly
//! once, unless its client is gone.
//!
//! `exchange` has what goes in and out, and `step` the order of the work in a turn. The work itself is in seven parts,
//! whose fields no other part sees. A method gets the other parts that it needs as arguments.
//!
//! | part | owns | is given |
//! | --- | --- | --- |
//! | `members` | settings, reports of nodes, changes of the configuration | no other part |
//! | `log` | the bytes of recent entries, log time | `members`, the state machine |
//! | `state` | the state machine | the recent entries |
//! | `snapshots` | taking, sending and receiving snapshots; backups | `state` |
//! | `program` | calls of the user's program, the health of its copy | `members`, `state`, `snapshots`, the recent entries |
//! | `checks` | checks of the state, comparisons with peers, repairs | `log`, `state`, `snapshots` |
//! | `clients` | waiting writes, reads and watches | `members`, `log`, `program`, the state machine |
//!
//! Any part may also be given the core, and `Out`, which collects the outputs of the turn.

#![forbid(unsafe_code)]

mod answers;
pub mod applying;
mod checks;
mod clients;
mod exchange;
mod log;
mod members;
mod out;
mod program;
pub mod serving;
mod setup;
pub mod shares;
mod snapshots;
mod state;
mod status;
mod step;

pub use checks::{CheckInput, CheckJob, CheckSetup, CheckWork, StateFetch};
pub use clients::{AnswerBatch, BuiltAnswers, WatchSearch, answer_bytes, get_bytes, read_bytes};
pub use exchange::{ChangeOutcome, ChangeTicket, Fetch, FetchId, Input, LongJob, Outputs, Sends, SharedRead};
pub use members::{WRITE_ANY_KEY, is_renewal, or_delete_keys};
pub use program::{ProgramCall, ProgramFetch, ProgramJob};
pub use setup::{BootError, Limits, Setup};
pub use snapshots::{SnapshotJob, TakenSnapshot};
pub use state::{Image, LargeEntry, StateRoom};
pub use step::Replica;

#[cfg(test)]
mod catch_up_tests;
#[cfg(test)]
mod judgement_tests;
#[cfg(test)]
mod large_answer_tests;
#[cfg(test)]
mod large_entry_tests;
#[cfg(test)]
mod order_tests;
#[cfg(test)]
mod program_tests;
#[cfg(test)]
mod read_round_tests;
#[cfg(test)]
mod request_tests;
#[cfg(test)]
mod session_tests;
#[cfg(test)]
mod snapshot_tests;
#[cfg(test)]
mod swarm;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
