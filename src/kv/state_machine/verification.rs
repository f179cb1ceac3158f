//! Checks a state against the digests that it has kept up write by write.
//!
//! The digests are running sums, so they still describe the right state when a byte has changed in memory. Only
//! hashing the bytes again shows that. An operation that computes a new value from a damaged one leaves the sum wrong,
//! so that the damage stays visible.

use std::sync::Arc;

use super::{StateMachine, Users};

/// The part of a state that does not match its digest. No text has a key, because not every reader may see keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    #[error("the key of revision {revision} does not match its hash")]
    Key { revision: u64 },
    #[error("the keys do not match their digest")]
    Keys,
    #[error("the index of the keys is damaged")]
    KeyIndex,
    #[error("the history of changes is damaged")]
    History,
    #[error("the leases do not match their digest")]
    Leases,
    #[error("the sessions do not match their digest")]
    Sessions,
    #[error("the users do not match their digest")]
    Users,
}

/// What a simulation or a test changes in a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedDamage {
    Value,
    /// A value together with its hash, as after a wrong computation. Only a comparison with other nodes shows it.
    ValueAndHash,
    Lease,
    Session,
    User,
}

impl StateMachine {
    /// Hashes the whole state again. That takes time in proportion to its size.
    ///
    /// # Errors
    /// The first part that is damaged.
    pub fn verify(&self) -> Result<(), Damage> {
        self.map().verify_keys()?;
        self.verify_beside_keys()
    }

    /// `verify` for a caller that hashes the present keys and values itself.
    ///
    /// # Errors
    /// The first part that is damaged.
    pub fn verify_beside_keys(&self) -> Result<(), Damage> {
        if !self.map().has_intact_history() {
            Err(Damage::History)
        } else if !self.map().leases().are_intact(self.map()) {
            Err(Damage::Leases)
        } else if !self.sessions().are_intact() {
            Err(Damage::Sessions)
        } else if self.users().is_some_and(|users| users.sum_error() != 0) {
            Err(Damage::Users)
        } else {
            Ok(())
        }
    }

    /// What can be read of a damaged state, with digests that match, so that a snapshot of it can be restored. Wrong
    /// values stay wrong. It has no history.
    #[must_use]
    pub fn salvaged(&self) -> StateMachine {
        let map = self.map().salvaged();
        let sessions = self.sessions().salvaged();
        let mut salvaged = StateMachine::restore(map, sessions, self.log_time_ms(), self.sessions_sum_published());
        let users = self.users().map(|all| Users::restore(all.numbers(), all.users().clone(), all.roles().clone()));
        salvaged.set_users(users.map(Arc::new));
        salvaged.set_program(self.program().cloned());
        salvaged
    }
}
