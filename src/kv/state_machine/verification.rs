//! Checks a state against the digests that it has kept up write by write.
//!
//! The digests are running sums, so they still describe the right state when a byte has changed in memory. Only
//! hashing the bytes again shows that. An operation that computes a new value from a damaged one leaves the sum wrong,
//! so that the damage stays visible.

use std::sync::Arc;

use super::{StateMachine, Users};

/// The part of a state that does not match its digest. No text has a key, because not every reader may see keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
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
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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

#[cfg(test)]
mod tests {
    use raftctl_raft::ENTRY_VERSION_NEWEST;

    use super::super::*;
    use crate::codec::snapshot::{ImageDecoder, encode_image};

    fn run(machine: &mut StateMachine, operation: OperationRef<'_>) {
        let revision = machine.applied() + 1;
        let session =
            Some(SessionTag { session: SessionId(1), serial: revision, awaited_from: revision, opened_ms: 0 });
        let update = UpdateRef::Command(CommandRef { key: b"a", operation });
        machine.apply(revision, 1, WriteRef { update, session, elapsed_ms: 1 });
    }

    fn add_user(machine: &mut StateMachine, name: &str) {
        let request = StoreRequest::ChangeUsers(UserChange::AddUser { name: name.to_owned(), hash: None });
        machine.apply_request(machine.applied() + 1, 1, &StoreWrite::new(request, None, 0), |_| Outcome::Written);
    }

    fn fill(machine: &mut StateMachine) {
        for number in 0..300 {
            machine.put(machine.applied() + 1, 1, format!("key{number}").as_bytes(), b"value");
        }
    }

    fn sample() -> StateMachine {
        let mut machine = StateMachine::new(100, SessionLimits::default()).with_history(HistoryLimits::tiny());
        machine.set_entry_version(ENTRY_VERSION_NEWEST);
        run(&mut machine, OperationRef::Put { value: b"1000" });
        run(&mut machine, OperationRef::Lease { ttl_ms: 5_000 });
        add_user(&mut machine, "first");
        fill(&mut machine);
        assert_eq!(machine.verify(), Ok(()));
        machine
    }

    #[test]
    fn damage_to_each_part_is_found_even_after_that_part_was_used_and_can_be_salvaged() {
        for (part, at_once, later) in [
            (InjectedDamage::Value, Damage::Key { revision: 1 }, Damage::Keys),
            (InjectedDamage::Lease, Damage::Leases, Damage::Leases),
            (InjectedDamage::Session, Damage::Sessions, Damage::Sessions),
            (InjectedDamage::User, Damage::Users, Damage::Users),
        ] {
            let mut machine = sample();
            assert!(machine.inject(part, 0));
            assert_eq!(machine.verify(), Err(at_once));
            run(&mut machine, OperationRef::Incr { by: 1 });
            run(&mut machine, OperationRef::Lease { ttl_ms: 6_000 });
            add_user(&mut machine, "second");
            fill(&mut machine);
            assert_eq!(machine.verify(), Err(later));

            let mut decoder = ImageDecoder::new(u64::MAX, 100);
            encode_image(&machine.salvaged(), &mut |piece| decoder.feed(piece)).unwrap();
            let restored = decoder.finish().unwrap();
            assert_eq!(restored.verify(), Ok(()));
            assert_eq!((restored.map().len(), restored.map().leases().len()), (301, 1));
        }
    }

    #[test]
    fn no_operation_gives_a_damaged_value_a_matching_digest() {
        for operation in [OperationRef::Append { value: b"0" }, OperationRef::Lease { ttl_ms: 0 }] {
            let mut machine = sample();
            machine.inject(InjectedDamage::Value, 0);
            run(&mut machine, operation);
            fill(&mut machine);
            assert_eq!(machine.verify(), Err(Damage::Keys));
        }
    }

    #[test]
    fn a_damaged_value_is_found_in_the_history_after_it_was_overwritten() {
        let mut machine = sample();
        machine.inject(InjectedDamage::Value, 0);
        run(&mut machine, OperationRef::Put { value: b"new" });
        assert_eq!(machine.verify(), Err(Damage::History));
    }

    #[test]
    fn a_lease_with_a_damaged_end_does_not_stay_overdue() {
        let mut machine = sample();
        machine.inject(InjectedDamage::Lease, 0);
        machine.skip(machine.applied() + 1, 10_000);
        assert_eq!(machine.map().leases().next_end_ms(), None);
    }

    #[test]
    fn a_wrong_value_with_its_hash_shows_only_in_the_digest() {
        let mut machine = sample();
        machine.inject(InjectedDamage::ValueAndHash, 0);
        assert_eq!(machine.verify(), Ok(()));
        assert_ne!(machine.present_digest(), sample().present_digest());
    }
}
