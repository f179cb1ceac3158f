//! Pure consensus: the Raft algorithm as a value. Its caller passes inputs in and takes effects out.
//!
//! Nothing in here knows a clock, a file, a socket, a thread, a random source or a payload byte. Time and chance are
//! arguments, so the same inputs always give the same effects (I14). Comments cite sections of the extended Raft paper
//! as §5.4.2, of Ongaro's dissertation as "thesis 6.4", and our own rules as R47; `rules.md` lists those, each with
//! a story that shows it.
//!
//! # How a core is driven
//!
//! The caller of a [`Core`] passes in what has happened: `receive` for a message, `propose` for new entries, `read` for
//! reads, `tick` when `next_deadline` has come, `persisted` when the disk has completed a write, `applied` when the
//! state machine has applied entries. Then `take_effects` returns what the caller has to do: which messages to send,
//! what to write, how far to apply, which reads to answer. A reply that relies on a write is only returned after
//! `persisted` has reported that write, so the caller cannot send it too early (R53).
//!
//! Three cores elect a leader, commit a command, and replace the leader when it is cut off
//! (`examples/three_cores.rs`):
//!
//! ```
#![doc = include_str!("examples/three_cores.rs")]
//! ```
//!
//! # One election
//!
//! 1. A follower that has not heard its leader for an election timeout asks all voters whether they would elect it
//!    (`tick_election`, `start_pre_campaign`).
//! 2. If a majority would, the follower becomes a candidate: it raises its term, votes for itself, and requests votes
//!    (`start_real_campaign`).
//! 3. Each voter has one vote in a term, and gives it only to a log that is not behind its own (`judge_vote`).
//! 4. When a majority has voted for the candidate (`count_ballots`), it leads, and begins with an empty entry of its
//!    term (`start_leading`).
//!
//! # One write
//!
//! 1. The leader appends the entry (`propose`), and sends it while its own disk writes it (`next_append`,
//!    `take_write`).
//! 2. Followers check that their logs agree up to the entry before it, and replace entries that differ after that
//!    (`append_entries`).
//! 3. Each follower acknowledges the entry when its disk has it (`send_when_durable`, `Durability::persisted`).
//! 4. When a majority holds the entry, and the entry is of the leader's own term, it is committed (`advance_commit`)
//!    and may be applied.
//! 5. Followers learn that with the next append or heartbeat.
//!
//! # Where to read on
//!
//! 1. `types.rs`, `message.rs`, `effects.rs`: the vocabulary. `core.rs`: the state of a node, and what handles each
//!    input. `role.rs`: what a node has only while it campaigns or leads.
//! 2. `election.rs` and `replication.rs`: Raft itself. `quorum.rs` counts majorities, `progress.rs` is what a leader
//!    knows of a follower, `log.rs` knows the terms of all entries, `durability.rs` the unfinished writes.
//! 3. `read_index.rs`, `lease.rs`: reads that write nothing. `transfer.rs`: handing over leadership.
//!    `slow_disks.rs`: the timeouts that slow disks change.
//! 4. `config.rs`, `membership.rs`, `change.rs`, `reconfigure.rs`, `catch_up.rs`: changing the members, safely.
//! 5. `snapshot.rs`: when the log gets too long. `recovering.rs`, `lineage.rs`: disks that lose entries, copied
//!    directories.
//!
//! `breaks(Rule::…)` is always false in a node, so readers can skip what depends on it. The simulator switches rules
//! off to prove that the tests notice (`rules.rs`).

#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod admission;
mod catch_up;
mod change;
pub mod config;
mod core;
mod durability;
pub mod effects;
mod election;
pub mod entries_meta;
pub mod event;
mod fingerprint;
mod invariants;
mod lease;
mod lineage;
mod log;
mod membership;
pub mod message;
mod names;
mod progress;
pub mod quorum;
mod read_index;
mod reconfigure;
mod recovering;
mod replication;
mod role;
pub mod rules;
pub mod settings;
pub mod slow_disks;
mod snapshot;
mod transfer;
pub mod types;
mod witness;
mod witness_state;

pub use self::core::{BootFault, Core, Options, Recovered, Setup};
pub use admission::{
    AUTHORITIES_MAX, AUTHORITY_BYTES_MAX, Goal, INVITATIONS_MAX, Invitation, InvitationId, PendingPromotion,
    REVOKED_FOR_S, REVOKED_MAX, RevocationSpace, Revoked, Taken, Trust, TrustChange, may_have_authority_key,
};
pub use catch_up::CATCH_UP_ROUNDS_MAX;
pub use change::{
    ADDRESS_BYTES_MAX, CLIENT_URL_BYTES_MAX, Change, ChangeRefusal, name_of_predecessor, with_predecessor_name_restored,
};
pub use config::{
    Config, ENTRY_VERSION_NEWEST, ENTRY_VERSION_OF_DECLARATIONS, ENTRY_VERSION_OF_SUCCESSION, ENTRY_VERSION_OF_WITNESS,
    ENTRY_VERSION_OF_WITNESS_ID, Extension, MEMBERS_MAX, Member, MemberSets, WITNESS,
};
pub use effects::{Created, Effects, Fault, HardState, ReadFailure, ReadOutcome, ReadTicket, Refusal, Write};
pub use election::{FOUNDING_TERM, TURNS_PER_ELECTION};
pub use entries_meta::EntriesMeta;
pub use event::Event;
pub use lineage::{LINEAGE_MAX, Lineage, LineageStatus, Registration};
pub use log::NOOP_LENGTH_BYTES;
pub use message::{Envelope, Message};
pub use progress::PeerState;
pub use reconfigure::ConfigLength;
pub use recovering::Candidacy;
pub use replication::PeerStatus;
pub use rules::{Rule, Rules, UnknownRule};
pub use settings::{Settings, SettingsRevision};
pub use snapshot::{ChunkToStore, Installation, SnapshotId, SnapshotMeta};
pub use types::{ClusterId, Index, LogId, NodeId, Role, StorageId, Term, Time, WriteSeq};
pub use witness_state::{WitnessAnswer, WitnessDefect, WitnessId, WitnessRequest, WitnessSeen, WitnessState};

#[cfg(test)]
mod election_tests;
#[cfg(test)]
mod forged_message_tests;
#[cfg(test)]
mod moment_tests;
#[cfg(test)]
mod peer_tests;
#[cfg(test)]
mod real_bug_tests;
#[cfg(test)]
mod snapshot_tests;
#[cfg(test)]
mod tests;
