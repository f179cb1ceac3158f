//! Tests of permissions, also against a simple model of ranges of keys.

use proptest::prelude::*;

use super::super::command::{Command, CommandRef, Operation, OperationRef, Outcome};
use super::super::requests::{Compare, CompareTo, DeleteRange, Put, RangeQuery, Relation, Txn, TxnStep};
use super::super::users::{Permission, UserChange};
use super::super::{Applied, SessionLimits, Step, StoreWrite, Transaction};
use super::*;

/// A machine whose programs must log in, with the user `ann` and the role `team`.
fn machine(permissions: &[(Access, KeyRange)]) -> StateMachine {
    let name = |name: &str| name.to_owned();
    let grant = |user: &str, role: &str| UserChange::GrantRole { user: name(user), role: name(role) };
    let mut changes = vec![
        UserChange::AddUser { name: name(ROOT), hash: Some(b"r".to_vec()) },
        grant(ROOT, ROOT),
        UserChange::AddUser { name: name("ann"), hash: Some(b"a".to_vec()) },
        UserChange::AddRole { name: name("team") },
        grant("ann", "team"),
    ];
    changes.extend(permissions.iter().map(|(access, keys)| {
        let permission = Permission::new(keys.clone(), *access);
        UserChange::GrantPermission { role: name("team"), permission }
    }));
    changes.push(UserChange::TurnOn);
    let mut machine = StateMachine::new(100, SessionLimits::default());
    changes.into_iter().for_each(|change| assert_eq!(apply(&mut machine, StoreRequest::ChangeUsers(change)), Ok(())));
    machine
}

fn apply(machine: &mut StateMachine, request: StoreRequest) -> Result<(), super::super::StoreError> {
    let mut result = Ok(());
    let applied = machine.apply_request(machine.applied() + 1, 1, &StoreWrite::new(request, None, 0), |outcome| {
        result = outcome.map(drop);
        Outcome::Written
    });
    assert!(matches!(applied, Applied::Written(_)));
    result
}

const ANN: Author<'_> = Author::Program(Some("ann"));
const DENIED: Result<(), UsersError> = Err(UsersError::Denied);

fn txn(compares: Vec<Compare>, then: Vec<TxnStep>) -> StoreRequest {
    StoreRequest::Txn(Txn::new(compares, then, Vec::new()))
}

fn any_key() -> impl Strategy<Value = Vec<u8>> {
    proptest::collection::vec(prop::sample::select(vec![0_u8, 1, b'a', 255]), 1..3)
}

fn any_range() -> impl Strategy<Value = KeyRange> {
    let end = prop_oneof![1 => Just(Vec::new()), 1 => Just(vec![0]), 8 => any_key()];
    (any_key(), end).prop_map(|(key, range_end)| KeyRange::new(key, range_end))
}

/// Whether the ranges together contain all of `wanted`. Between two neighbouring bounds, a range contains either all
/// keys or none, so it is enough to check one key there.
fn is_covered(ranges: &[KeyRange], wanted: &KeyRange) -> bool {
    let all = ranges.iter().chain([wanted]);
    let bounds = all
        .flat_map(|range| [Some(range.key.clone()), end_of(range).map(|end| end.into_owned())].into_iter().flatten());
    let mut parts: Vec<Vec<u8>> = bounds.filter(|key| wanted.contains(key)).collect();
    parts.push(wanted.key.clone());
    parts.iter().all(|key| ranges.iter().any(|range| range.contains(key)))
}

proptest! {
    #[test]
    fn a_range_is_permitted_if_each_part_of_it_is(
        ranges in proptest::collection::vec(any_range(), 0..6),
        wanted in any_range(),
    ) {
        prop_assert_eq!(covers(ranges.iter(), &wanted), is_covered(&ranges, &wanted));
    }
}

#[test]
fn neighbouring_ranges_together_permit_a_range_across_both() {
    let machine = machine(&[
        (Access::ReadAndWrite, KeyRange::new("a", "c")),
        (Access::Read, KeyRange::new("c", "e")),
        (Access::Write, KeyRange::one("x")),
    ]);
    let users = machine.users().expect("there are users");
    let permit = |access, key: &str, end: &str| users.permit("ann", access, &KeyRange::new(key, end));
    assert_eq!([permit(Access::Read, "a", "e"), permit(Access::Write, "a", "c")], [Ok(()); 2]);
    assert_eq!([permit(Access::Read, "a", "f"), permit(Access::Write, "a", "e")], [DENIED; 2]);
    assert_eq!([permit(Access::Write, "x", ""), permit(Access::Read, "x", "")], [Ok(()), DENIED]);
    assert_eq!(users.permit("nobody", Access::Read, &KeyRange::one("a")), DENIED);
    assert_eq!(users.permit(ROOT, Access::Write, &KeyRange::prefix("")), Ok(()));
}

#[test]
fn each_part_of_a_transaction_and_the_keys_of_its_leases_count() {
    let mut machine = machine(&[(Access::Write, KeyRange::prefix("w")), (Access::Read, KeyRange::prefix("r"))]);
    for id in [1, 2] {
        apply(&mut machine, StoreRequest::GrantLease { id: LeaseId(id), ttl_ms: 9 }).expect("it is new");
    }
    let leased = |key: &str, id| {
        let mut put = Put::new(key, "");
        put.lease = Some(LeaseId(id));
        TxnStep::Put(put)
    };
    apply(&mut machine, txn(Vec::new(), vec![leased("w", 1), leased("other", 2)])).expect("both leases are there");
    let natively = |name: &str| {
        let [own, other] = [1, 2].map(|id| Need::Renewal(vec![LeaseId(id)]));
        [own, other, Need::Compaction, Need::to_read_all()].map(|need| machine.user_allows(name, &need))
    };
    assert_eq!(["ann", ROOT, "no user"].map(natively), [[true, false, false, false], [true; 4], [true; 4]]);
    let permit = |request: StoreRequest| machine.permit_request(ANN, &request);
    let compare = |key: &str| Compare::new(KeyRange::one(key), Relation::Equal, CompareTo::Version(0));
    let put = |key: &str| TxnStep::Put(Put::new(key, ""));
    let get = |key: &str| TxnStep::Range(RangeQuery::new(KeyRange::one(key)));
    assert_eq!(permit(txn(vec![compare("r")], vec![put("w"), get("r")])), Ok(()));
    for request in [
        txn(vec![compare("w")], Vec::new()),
        txn(Vec::new(), vec![put("r")]),
        txn(Vec::new(), vec![get("w")]),
        txn(Vec::new(), vec![TxnStep::Txn(Txn::new(Vec::new(), Vec::new(), vec![put("r")]))]),
        txn(Vec::new(), vec![leased("w", 2)]),
        StoreRequest::RevokeLease { id: LeaseId(2) },
        StoreRequest::ChangeUsers(UserChange::TurnOff),
    ] {
        assert_eq!(permit(request.clone()), DENIED, "{request:?}");
    }
    assert_eq!(
        [permit(txn(Vec::new(), vec![leased("w", 1)])), permit(StoreRequest::RevokeLease { id: LeaseId(1) })],
        [Ok(()); 2]
    );
    let mut with_previous = DeleteRange::new(KeyRange::one("w"));
    assert_eq!(permit(txn(Vec::new(), vec![TxnStep::DeleteRange(with_previous.clone())])), Ok(()));
    with_previous.wants_previous = true;
    assert_eq!(permit(txn(Vec::new(), vec![TxnStep::DeleteRange(with_previous)])), DENIED, "it shows the value");

    let command = |key| UpdateRef::Command(CommandRef { key, operation: OperationRef::Delete });
    let increment = UpdateRef::Command(CommandRef { key: b"w", operation: OperationRef::Incr { by: 0 } });
    assert_eq!(machine.permit_update(ANN, &increment), DENIED, "the answer shows the value");
    assert_eq!(
        [machine.permit_update(ANN, &command(b"w")), machine.permit_update(ANN, &command(b"r"))],
        [Ok(()), DENIED]
    );
    let delete = Command { key: b"w".to_vec(), operation: Operation::Delete };
    let then = vec![Step::Write(delete), Step::Get { key: b"w".to_vec() }];
    let transaction = Transaction { conditions: Vec::new(), then, otherwise: Vec::new() };
    assert_eq!(machine.permit_update(ANN, &UpdateRef::Transaction(Box::new(transaction))), DENIED);
}

#[test]
fn a_program_must_name_a_user_as_soon_as_users_are_needed_and_other_clients_never() {
    let tag = |session| Some(SessionTag { session, serial: 1, awaited_from: 1, opened_ms: 0 });
    let (program, client) = (tag(SessionId::for_etcd_clients(u128::MAX)), tag(SessionId(u128::MAX)));
    let mut machine = machine(&[]);
    let request = txn(Vec::new(), Vec::new());
    let permit = |machine: &StateMachine, author| machine.permit_request(author, &request);
    assert_eq!(permit(&machine, Author::of(None, program)), Err(UsersError::UserEmpty));
    assert_eq!([permit(&machine, Author::of(None, client)), permit(&machine, Author::of(None, None))], [Ok(()); 2]);
    assert_eq!(Author::of(Some("ann"), client), ANN, "a client that names a user has only the rights of that user");
    apply(&mut machine, StoreRequest::ChangeUsers(UserChange::TurnOff)).expect("users are needed");
    assert_eq!(permit(&machine, Author::of(None, program)), Ok(()));
}

#[test]
fn logins_end_with_a_new_password_and_when_users_are_needed_again() {
    let mut machine = machine(&[]);
    let change = |machine: &mut StateMachine, change| {
        apply(machine, StoreRequest::ChangeUsers(change)).expect("it is possible");
        machine.applied()
    };
    let is_logged_in = |machine: &StateMachine, index| machine.users().expect("some").is_logged_in("ann", index);
    let first = machine.applied();
    assert!(is_logged_in(&machine, first) && !is_logged_in(&machine, first - 1), "before, no user was needed");
    let second = change(&mut machine, UserChange::ChangePassword { name: "ann".to_owned(), hash: Vec::new() });
    assert!(is_logged_in(&machine, second) && !is_logged_in(&machine, first));
    change(&mut machine, UserChange::TurnOff);
    let third = change(&mut machine, UserChange::TurnOn);
    assert!(is_logged_in(&machine, third) && !is_logged_in(&machine, second));
    change(&mut machine, UserChange::DeleteUser { name: "ann".to_owned() });
    assert!(!is_logged_in(&machine, third));
    for last in [
        UserChange::DeleteUser { name: ROOT.to_owned() },
        UserChange::RevokeRole { user: ROOT.to_owned(), role: ROOT.to_owned() },
    ] {
        assert_eq!(apply(&mut machine, StoreRequest::ChangeUsers(last)), Err(UsersError::Invalid.into()));
    }
}
