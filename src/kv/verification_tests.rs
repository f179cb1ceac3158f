//! Damaged states are found, and what is salvaged of them can be restored.

use raftctl_raft::ENTRY_VERSION_NEWEST;

use crate::codec::snapshot::{ImageDecoder, encode_image};
use crate::state_machine::*;

fn run(machine: &mut StateMachine, operation: OperationRef<'_>) {
    let revision = machine.applied() + 1;
    let session = Some(SessionTag { session: SessionId(1), serial: revision, awaited_from: revision, opened_ms: 0 });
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
        encode_image(None, &machine.salvaged(), &mut |piece| decoder.feed(piece)).unwrap();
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
