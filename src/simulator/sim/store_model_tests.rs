//! Compares the state machine with the model of the store: with any entries, before and after leases have ids, and with
//! a restored snapshot in between.

use core::convert::Infallible;

use proptest::prelude::*;
use raftctl_kv::codec::entry::{pack_response_as_of, unpack_response_as_of};
use raftctl_kv::codec::snapshot::{ImageDecoder, encode_image};
use raftctl_kv::state_machine::{
    Applied, Command, Compare, CompareTo, Condition, DeleteRange, ENTRY_VERSION_OF_DELETIONS,
    ENTRY_VERSION_OF_ETCD_REVISIONS, ENTRY_VERSION_OF_NEWEST_CHANGE, ENTRY_VERSION_OF_REQUESTS, Expect, GrantedLease,
    HistoryLimits, KeyRange, KeyRevisions, LeaseId, Operation, Order, Put, RangeQuery, Relation, SessionLimits,
    StateMachine, Step, StoreRequest, StoreWrite, Test, Transaction, Txn, TxnStep, Update, WriteRef, Written,
};
use raftctl_raft::Time;

use super::store_model::{Answer, Known, State, StoreModel, known};

const VALUE_BYTES_MAX: u64 = 9;

#[derive(Clone, Debug)]
enum Action {
    Request(StoreRequest),
    Update(Update),
    Tick,
    Noop,
}

fn any_key() -> impl Strategy<Value = Vec<u8>> {
    prop::sample::select(vec![b"a".to_vec(), b"a\0".to_vec(), b"b".to_vec(), b"c".to_vec()])
}

fn any_range() -> impl Strategy<Value = KeyRange> {
    let end = prop_oneof![Just(Vec::new()), Just(vec![0]), any_key()];
    (any_key(), end).prop_map(|(key, end)| KeyRange::new(key, end))
}

fn any_value() -> impl Strategy<Value = Vec<u8>> {
    let number = (-2_i64..9).prop_map(|number| number.to_string().into_bytes());
    prop_oneof![8 => number, 2 => Just(b"word".to_vec()), 1 => Just(vec![7; 10])]
}

fn any_lease() -> impl Strategy<Value = LeaseId> {
    (0_i64..4).prop_map(LeaseId)
}

fn any_query() -> impl Strategy<Value = TxnStep> {
    let orders = vec![Order::Key, Order::Version, Order::Created, Order::Modified, Order::Value];
    let bounds = || (0_u64..9, 0_u64..40);
    let revision = prop_oneof![3 => Just(0), 1 => 0_u64..40];
    let query = (any_range(), 0_u64..3, revision, any::<[bool; 3]>(), prop::sample::select(orders), bounds(), bounds());
    query.prop_map(|(keys, limit, revision, [keys_only, count_only, descending], order, modified, created)| {
        let mut query = RangeQuery::new(keys);
        (query.limit, query.revision, query.keys_only, query.count_only) = (limit, revision, keys_only, count_only);
        (query.order, query.descending, query.modified, query.created) = (order, descending, modified, created);
        TxnStep::Range(query)
    })
}

fn any_compare() -> impl Strategy<Value = Compare> {
    let number = || -1_i64..40;
    let operand = prop_oneof![
        (-1_i64..4).prop_map(CompareTo::Version),
        number().prop_map(CompareTo::Created),
        number().prop_map(CompareTo::Modified),
        any_value().prop_map(CompareTo::Value),
        any_lease().prop_map(CompareTo::Lease),
    ];
    let relations = vec![Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
    (any_range(), prop::sample::select(relations), operand)
        .prop_map(|(keys, relation, operand)| Compare::new(keys, relation, operand))
}

fn any_txn() -> impl Strategy<Value = Txn> {
    let put =
        (any_key(), prop::option::weighted(0.8, any_value()), prop::option::weighted(0.8, any_lease()), any::<bool>());
    let put = put.prop_map(|(key, value, lease, wants_previous)| {
        let mut put = Put::new(key, "");
        (put.value, put.lease, put.wants_previous) = (value, lease, wants_previous);
        TxnStep::Put(put)
    });
    let deletion = (any_range(), any::<bool>()).prop_map(|(keys, wants_previous)| {
        let mut deletion = DeleteRange::new(keys);
        deletion.wants_previous = wants_previous;
        TxnStep::DeleteRange(deletion)
    });
    let compares = proptest::collection::vec(any_compare(), 0..2).boxed();
    let txn = move |step: BoxedStrategy<TxnStep>| {
        let steps = || proptest::collection::vec(step.clone(), 0..3);
        (compares.clone(), steps(), steps()).prop_map(|(compares, then, otherwise)| Txn::new(compares, then, otherwise))
    };
    let inner = txn.clone();
    let step = prop_oneof![3 => put, 1 => deletion, 1 => any_query()];
    let step = step.prop_recursive(
        2,
        8,
        3,
        move |step| prop_oneof![2 => step.clone(), 1 => inner(step).prop_map(TxnStep::Txn)],
    );
    txn(step.boxed()).prop_filter("its steps go together", |txn| txn.check().is_ok())
}

fn any_update() -> impl Strategy<Value = Update> {
    let expect =
        prop_oneof![Just(Expect::Absent), any_value().prop_map(Expect::Value), (0_u64..40).prop_map(Expect::Revision)];
    let lease = || (0_u64..30).prop_map(|ttl_ms| Operation::Lease { ttl_ms });
    let operation = prop_oneof![
        2 => any_value().prop_map(|value| Operation::Put { value }),
        1 => Just(Operation::Delete),
        1 => any_value().prop_map(|value| Operation::Append { value }),
        1 => (1_i64..5).prop_map(|by| Operation::Incr { by }),
        1 => (expect, any_value()).prop_map(|(expect, value)| Operation::Cas { expect, value }),
        4 => lease(),
    ];
    let command = (any_key(), operation).prop_map(|(key, operation)| Command { key, operation }).boxed();
    let write = command.clone().prop_map(Step::Write);
    let steps = || {
        let step = prop_oneof![5 => write.clone(), 1 => any_key().prop_map(|key| Step::Get { key })];
        proptest::collection::vec(step, 0..6)
    };
    let test = prop_oneof![any::<bool>().prop_map(Test::Exists), (0_u64..3).prop_map(Test::Version)];
    let condition = (any_key(), test).prop_map(|(key, test)| Condition { key, test });
    let transaction = (proptest::collection::vec(condition, 0..2), steps(), steps())
        .prop_map(|(conditions, then, otherwise)| Transaction { conditions, then, otherwise })
        .prop_filter("its steps go together", |transaction| transaction.check().is_ok());
    prop_oneof![2 => command.prop_map(Update::Command), 1 => transaction.prop_map(Update::Transaction)]
}

fn any_request() -> impl Strategy<Value = StoreRequest> {
    prop_oneof![
        5 => any_txn().prop_map(StoreRequest::Txn),
        2 => (1_i64..4, 1_u64..30).prop_map(|(id, ttl_ms)| StoreRequest::GrantLease { id: LeaseId(id), ttl_ms }),
        1 => proptest::collection::vec(any_lease(), 0..3).prop_map(|ids| StoreRequest::RenewLeases { ids }),
        1 => any_lease().prop_map(|id| StoreRequest::RevokeLease { id }),
        1 => (0_u64..40).prop_map(|revision| StoreRequest::Compact { revision }),
    ]
}

fn any_action() -> impl Strategy<Value = Action> {
    prop_oneof![
        6 => any_request().prop_map(Action::Request),
        5 => any_update().prop_map(Action::Update),
        2 => Just(Action::Tick),
        1 => Just(Action::Noop),
    ]
}

/// Checks that the machine has the keys, leases and history of the model.
fn compare(machine: &StateMachine, model: &StoreModel) -> Result<(), TestCaseError> {
    let (map, leases) = (machine.map(), machine.map().leases());
    let without_ids = |keys: &State| -> State {
        let plain = |known: &Known| Known { lease: if leases.have_ids() { known.lease } else { 0 }, ..known.clone() };
        keys.iter().map(|(key, known)| (key.clone(), plain(known))).collect()
    };
    prop_assert_eq!(map.entries().map(known).collect::<State>(), without_ids(&model.keys));
    prop_assert_eq!(machine.log_time_ms(), model.log_time_ms);
    prop_assert_eq!(map.newest_change(), model.revision_at(map.applied()));
    prop_assert_eq!(map.etcd_revision(), model.etcd_revision_at(map.applied()));
    for entry in map.entries() {
        let KeyRevisions { created, modified, .. } = map.etcd_revisions().of_key(entry);
        let expected = [entry.created(), entry.revision()].map(|index| model.etcd_revision_at(index));
        prop_assert_eq!([created, modified], expected);
    }
    let leased = model.keys.iter().filter(|(_, known)| known.lease != 0);
    let leased: Vec<_> = leased.map(|(key, known)| (key.clone(), model.leases[&known.lease])).collect();
    let found: Vec<_> = leases.iter().map(|(key, lease)| (key, lease.ttl_ms, lease.ends_ms)).collect();
    let expected: Vec<_> = leased.into_iter().map(|(key, lease)| (key, lease.ttl_ms, lease.ends_ms)).collect();
    prop_assert_eq!(found, expected);
    if leases.have_ids() {
        let of_key = |(id, lease): (LeaseId, GrantedLease)| (id.0, lease.ends_with_key);
        let found: Vec<(i64, bool)> = leases.with_their_ids().map(of_key).collect();
        let expected: Vec<(i64, bool)> = model.leases.iter().map(|(id, lease)| (*id, lease.is_of_key)).collect();
        prop_assert_eq!(found, expected);
    }
    // The kept history is the end of the whole past.
    let history = map.history();
    let kept: Vec<_> = model.changes.iter().filter(|(revision, ..)| *revision > history.dropped_to()).collect();
    prop_assert_eq!(history.len(), kept.len());
    for (change, (revision, key, current, previous)) in history.iter().zip(kept) {
        let value = |known: &Option<Known>| known.as_ref().map(|known| (known.value.clone(), known.version));
        let found = |entry: &Option<_>| entry.as_ref().map(|entry| known(entry).1);
        prop_assert_eq!((change.revision, change.key()), (*revision, &key[..]));
        prop_assert_eq!(value(&found(&change.current)), value(current));
        prop_assert_eq!(value(&found(&change.previous)), value(previous));
    }
    if let Some(deletions) = history.deletions() {
        let is_on_record = |revision: u64| revision > deletions.complete_after() && revision <= history.dropped_to();
        let gone =
            model.changes.iter().filter(|(revision, _, current, _)| current.is_none() && is_on_record(*revision));
        let gone: Vec<_> = gone.map(|(revision, key, ..)| (*revision, &key[..])).collect();
        prop_assert_eq!(deletions.iter().map(|one| (one.revision, one.key())).collect::<Vec<_>>(), gone);
    }
    Ok(())
}

fn encoded(machine: &StateMachine) -> Vec<u8> {
    let mut bytes = Vec::new();
    let done = encode_image::<Infallible>(None, machine, &mut |piece| {
        bytes.extend_from_slice(piece);
        Ok(())
    });
    done.expect("a growing buffer takes everything");
    bytes
}

/// The state of a node that starts from a snapshot of this one.
fn restored(machine: &StateMachine) -> StateMachine {
    let bytes = encoded(machine);
    let mut decoder = ImageDecoder::new(bytes.len() as u64, VALUE_BYTES_MAX);
    decoder.feed(&bytes).expect("it was just written");
    decoder.finish().expect("it was just written")
}

/// Brings a newer entry version into force. Version 6 comes with other limits of the history.
fn raise(machine: &mut StateMachine, version: u16) {
    machine.set_entry_version(version);
    if version == ENTRY_VERSION_OF_DELETIONS {
        machine.set_history_limits(HistoryLimits { changes_max: 9, bytes_max: 1 << 20 });
    }
}

fn raise_model(model: &mut StoreModel, version: u16) {
    match version {
        ENTRY_VERSION_OF_REQUESTS => model.give_ids(),
        ENTRY_VERSION_OF_NEWEST_CHANGE => model.name_newest_change(),
        ENTRY_VERSION_OF_ETCD_REVISIONS => model.count_changes(),
        _ => {}
    }
}

/// Applies a write to the model, too, and compares the outcomes.
fn judge(
    model: &mut StoreModel,
    action: &Action,
    applied: Option<Applied>,
    (revision, forgotten_to): (u64, u64),
) -> Result<(), TestCaseError> {
    let Some(Applied::Written(Written { outcome, .. })) = applied else { return Ok(()) };
    match action {
        Action::Request(request) => {
            let found = unpack_response_as_of(outcome).map(|(result, newest)| (Answer::of(result), newest));
            let expected = model.request(request, forgotten_to);
            let newest = model.revision_at(revision);
            let newest = (expected.is_ok() && newest < revision).then_some(newest);
            prop_assert_eq!(found, Ok((expected, newest)), "{:?}", request);
        }
        Action::Update(update) => prop_assert_eq!(outcome, model.update(update), "{:?}", update),
        Action::Tick | Action::Noop => {}
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]
    #[test]
    fn the_state_machine_does_what_the_model_does_also_after_a_snapshot(
        actions in proptest::collection::vec((any_action(), 0_u64..10), 1..50),
        raised_at in 1_u64..30,
        raised_again_after in (0_u64..15, 0_u64..15, 0_u64..15),
        restored_at in 1_u64..50,
        is_tiny in any::<bool>(),
    ) {
        let later = raised_at + raised_again_after.0;
        let newer = later + raised_again_after.1;
        let newest = newer + raised_again_after.2;
        let versions = [
            (raised_at, ENTRY_VERSION_OF_REQUESTS),
            (later, ENTRY_VERSION_OF_DELETIONS),
            (newer, ENTRY_VERSION_OF_NEWEST_CHANGE),
            (newest, ENTRY_VERSION_OF_ETCD_REVISIONS),
        ];
        let limits = if is_tiny { HistoryLimits::tiny() } else { HistoryLimits::default() };
        let mut machine = StateMachine::new(VALUE_BYTES_MAX, SessionLimits::default()).with_history(limits);
        let (mut model, mut other) = (StoreModel::with_past(VALUE_BYTES_MAX), None);
        for (revision, (action, passed_ms)) in (1..).zip(&actions) {
            if revision == restored_at {
                other = Some(restored(&machine));
                machine.drop_unnamed_etcd_revisions(machine.named_etcd_revisions());
            }
            let action = match action {
                _ if versions.iter().any(|(at, _)| *at == revision) => &Action::Noop,
                // Clients send no requests before that version.
                Action::Request(_) if revision < raised_at => &Action::Tick,
                action => action,
            };
            let elapsed_ms = match action {
                Action::Noop => 0,
                Action::Tick => passed_ms + 1,
                _ => *passed_ms,
            };
            model.begin(Time::default(), elapsed_ms);
            for (_, version) in versions.iter().filter(|(at, _)| *at == revision) {
                raise_model(&mut model, *version);
            }
            let forgotten_to = machine.map().history().forgotten_to();
            let apply = |machine: &mut StateMachine| match action {
                Action::Request(request) => {
                    let write = StoreWrite::new(request.clone(), None, elapsed_ms);
                    Some(machine.apply_request_with_newest_change(revision, 7, &write, pack_response_as_of))
                }
                Action::Update(update) => {
                    Some(machine.apply(revision, 7, WriteRef { update: update.view(), session: None, elapsed_ms }))
                }
                Action::Tick | Action::Noop => {
                    versions.iter().filter(|(at, _)| *at == revision).for_each(|(_, version)| raise(machine, *version));
                    machine.skip(revision, elapsed_ms);
                    None
                }
            };
            let applied = apply(&mut machine);
            if let Some(other) = &mut other {
                prop_assert_eq!(&apply(other), &applied);
            }
            judge(&mut model, action, applied, (revision, forgotten_to))?;
            model.end(matches!(action, Action::Tick));
            compare(&machine, &model)?;
        }
        if let Some(other) = other {
            prop_assert_eq!(encoded(&other), encoded(&machine), "a restored machine goes on like the original");
        }
    }
}
