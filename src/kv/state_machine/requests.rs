//! Requests to the store that one log entry can carry, from entry version 5 on: transactions over ranges of keys, and
//! leases that hold any number of keys. They cover what etcd's KV and Lease services can do, as plain values.
//!
//! A request is one entry: it takes effect completely at one revision, or not at all. `kv` applies requests to the map,
//! `responses` has their answers, and `codec` encodes them for the log.

use core::ops::Bound;
use std::collections::BTreeSet;

use super::calls::ProgramDecision;
use super::users::UserChange;

/// First entry version that has requests. From it on, all leases have ids.
pub const ENTRY_VERSION_OF_REQUESTS: u16 = 5;

/// First entry version in which a transaction may exceed `TXN_PARTS_MAX`.
pub const ENTRY_VERSION_OF_LONG_TXNS: u16 = 15;

/// Maximum length of each list of a transaction before `ENTRY_VERSION_OF_LONG_TXNS`: its comparisons, and the steps of
/// one branch. If transactions are nested in each other, the lengths of their longest lists are added up.
pub const TXN_PARTS_MAX: usize = 128;

/// Maximum number of levels of nested transactions. An empty transaction is not a level.
pub const TXN_DEPTH_MAX: usize = 128;

/// Maximum number of comparisons and steps of a transaction, including all inner transactions.
pub const TXN_PARTS_IN_ALL_MAX: usize = 4_096;

/// Longest time to live of a lease, as in etcd: 9,000,000,000 seconds.
pub const LEASE_TTL_MS_MAX: u64 = 9_000_000_000_000;

/// Maximum number of leases that a service renews with one request. A leader with little memory or disk space accepts
/// only short entries.
pub const RENEWALS_MAX: usize = 512;

/// The id of a lease.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LeaseId(pub i64);

impl LeaseId {
    /// The lease id of a key without a lease.
    pub const NONE: LeaseId = LeaseId(0);

    pub fn is_none(self) -> bool {
        self == LeaseId::NONE
    }

    /// The key with which the holder of this lease waits for the lock `name`, or runs in the election of that name. It
    /// has the same form as in etcd's recipes, so that their clients and ours exclude each other.
    pub fn lock_key(self, name: &[u8]) -> Vec<u8> {
        let sign = if self.0 < 0 { "-" } else { "" };
        [name, format!("/{sign}{:x}", self.0.unsigned_abs()).as_bytes()].concat()
    }

    /// Whether this is the key with which the holder of this lease holds a lock, or waits for it.
    pub fn is_holder_in(self, key: &[u8]) -> bool {
        let last = key.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let zeros = last.iter().take_while(|byte| **byte == b'0').count();
        self.0 != 0 && self.lock_key(b"")[1..] == last[zeros..]
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StoreRequest {
    Txn(Txn),
    /// Grants a lease that ends after `ttl_ms` of log time, unless a client renews it.
    GrantLease {
        id: LeaseId,
        ttl_ms: u64,
    },
    /// Restarts the time to live of these leases.
    RenewLeases {
        ids: Vec<LeaseId>,
    },
    /// Ends a lease and deletes its keys.
    RevokeLease {
        id: LeaseId,
    },
    /// Forgets the history before this revision.
    Compact {
        revision: u64,
    },
    /// Calls the user's program, from `ENTRY_VERSION_OF_CALLS` on. `call` is JSON without line breaks.
    Call {
        call: Vec<u8>,
    },
    /// A leader's decision about the copies of the program. No client may send this request.
    Decide(ProgramDecision),
    /// Changes users of the etcd API, from `ENTRY_VERSION_OF_USERS` on.
    ChangeUsers(UserChange),
}

/// All comparisons, including those of inner transactions, see the state before the transaction. Each step sees the
/// effects of the steps before it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Txn {
    /// If all hold, the transaction runs `then`. It also does so without any comparison.
    pub compares: Vec<Compare>,
    pub then: Vec<TxnStep>,
    pub otherwise: Vec<TxnStep>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TxnStep {
    Range(RangeQuery),
    Put(Put),
    DeleteRange(DeleteRange),
    Txn(Txn),
}

/// A comparison holds if it holds for every key of the range. An empty range counts as one absent key: all its numbers
/// are zero, and no comparison of its value holds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Compare {
    pub keys: KeyRange,
    /// How the field of the key must relate to the operand.
    pub relation: Relation,
    pub operand: CompareTo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Relation {
    Equal,
    Greater,
    Less,
    NotEqual,
}

/// The field that is compared, and the operand.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CompareTo {
    Version(i64),
    /// The revision that created the key.
    Created(i64),
    /// The revision that last changed the key.
    Modified(i64),
    Value(Vec<u8>),
    Lease(LeaseId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Put {
    pub key: Vec<u8>,
    /// None keeps the value of the key, which must exist.
    pub value: Option<Vec<u8>>,
    /// None keeps the lease of the key, which must exist.
    pub lease: Option<LeaseId>,
    /// Whether the response has the entry from before the put.
    pub wants_previous: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeleteRange {
    pub keys: KeyRange,
    /// Whether the response has the deleted entries.
    pub wants_previous: bool,
}

/// A range of keys, as the etcd API names it: one key if `range_end` is empty, all keys from `key` on if it is a zero
/// byte, otherwise those before `range_end`. No range contains the empty key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyRange {
    pub key: Vec<u8>,
    pub range_end: Vec<u8>,
}

/// First and last bound of a range.
pub type KeyBounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// Which entries a client wants, and in which order. Filters apply first, then the order, then the limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RangeQuery {
    pub keys: KeyRange,
    /// Maximum number of entries in the response; zero for all.
    pub limit: u64,
    /// The state as of this revision; zero for the newest.
    pub revision: u64,
    pub keys_only: bool,
    pub count_only: bool,
    pub order: Order,
    pub descending: bool,
    /// Lowest and highest revision that last changed a key, both included; zero for no bound. `created` is the same for
    /// the revision that created it.
    pub modified: (u64, u64),
    pub created: (u64, u64),
}

/// Field by which entries are sorted. Entries with equal fields are sorted by key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    #[default]
    Key,
    Version,
    Created,
    Modified,
    Value,
}

/// Why a request is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreRequestError {
    #[error("a key is empty")]
    EmptyKey,
    #[error(
        "a transaction has more than {TXN_PARTS_IN_ALL_MAX} comparisons and steps, or more than {TXN_DEPTH_MAX} levels"
    )]
    TooManyParts,
    #[error("the key {} is written twice", key.escape_ascii())]
    DuplicateKey { key: Vec<u8> },
    #[error("a lease needs an ID")]
    LeaseWithoutId,
    #[error("the TTL of a lease must be between 1 and {LEASE_TTL_MS_MAX} ms, not {ttl_ms}")]
    LeaseTtl { ttl_ms: u64 },
}

/// One part of a transaction, at any depth.
#[derive(Clone, Copy, Debug)]
pub enum TxnPart<'a> {
    Compare(&'a Compare),
    Step(&'a TxnStep),
}

impl StoreRequest {
    /// # Errors
    /// The request exceeds a limit, or its parts contradict each other.
    pub fn check(&self) -> Result<(), StoreRequestError> {
        match self {
            StoreRequest::Txn(txn) => txn.check(),
            StoreRequest::GrantLease { id, .. } if id.is_none() => Err(StoreRequestError::LeaseWithoutId),
            StoreRequest::GrantLease { ttl_ms, .. } if !(1..=LEASE_TTL_MS_MAX).contains(ttl_ms) => {
                Err(StoreRequestError::LeaseTtl { ttl_ms: *ttl_ms })
            }
            StoreRequest::GrantLease { .. }
            | StoreRequest::RenewLeases { .. }
            | StoreRequest::RevokeLease { .. }
            | StoreRequest::Compact { .. }
            | StoreRequest::Call { .. }
            | StoreRequest::Decide(_)
            | StoreRequest::ChangeUsers(_) => Ok(()),
        }
    }

    /// All comparisons and steps of a transaction, at every depth; none for other requests.
    pub fn parts(&self) -> Vec<TxnPart<'_>> {
        match self {
            StoreRequest::Txn(txn) => txn.parts(),
            _ => Vec::new(),
        }
    }

    /// Whether the request can only make the state smaller.
    pub fn is_deletion(&self) -> bool {
        match self {
            StoreRequest::Txn(txn) => !txn.parts().iter().any(|part| matches!(part, TxnPart::Step(TxnStep::Put(_)))),
            StoreRequest::RevokeLease { .. } | StoreRequest::Compact { .. } => true,
            StoreRequest::GrantLease { .. }
            | StoreRequest::RenewLeases { .. }
            | StoreRequest::Call { .. }
            | StoreRequest::Decide(_)
            | StoreRequest::ChangeUsers(_) => false,
        }
    }
}

impl TxnPart<'_> {
    /// The keys that this part reads or writes.
    pub fn keys(&self) -> KeyRange {
        let [key, range_end] = self.key_and_range_end().map(<[u8]>::to_vec);
        KeyRange { key, range_end }
    }

    /// As `keys`, without copies.
    pub fn key_and_range_end(&self) -> [&[u8]; 2] {
        match self {
            TxnPart::Compare(Compare { keys, .. })
            | TxnPart::Step(TxnStep::Range(RangeQuery { keys, .. }) | TxnStep::DeleteRange(DeleteRange { keys, .. })) => {
                [&keys.key, &keys.range_end]
            }
            TxnPart::Step(TxnStep::Put(put)) => [&put.key, &[]],
            TxnPart::Step(TxnStep::Txn(_)) => [&[], &[]],
        }
    }

    /// The value that this part stores or compares with.
    pub fn value(&self) -> Option<&[u8]> {
        match self {
            TxnPart::Compare(Compare { operand: CompareTo::Value(value), .. }) => Some(value),
            TxnPart::Step(TxnStep::Put(put)) => put.value.as_deref(),
            _ => None,
        }
    }

    /// Whether this part may change the keys that it names.
    pub fn is_change(&self) -> bool {
        matches!(self, TxnPart::Step(TxnStep::Put(_) | TxnStep::DeleteRange(_)))
    }
}

impl Txn {
    /// The put, if the transaction consists of nothing else. Most writes of etcd clients have this form.
    pub(crate) fn only_put(&self) -> Option<&Put> {
        match (&self.compares[..], &self.then[..], &self.otherwise[..]) {
            ([], [TxnStep::Put(put)], []) => Some(put),
            _ => None,
        }
    }

    pub fn new(compares: Vec<Compare>, then: Vec<TxnStep>, otherwise: Vec<TxnStep>) -> Txn {
        Txn { compares, then, otherwise }
    }

    /// The steps that run if the comparisons hold, or if they do not.
    pub fn branch(&self, holds: bool) -> &[TxnStep] {
        if holds { &self.then } else { &self.otherwise }
    }

    /// All comparisons and steps, at every depth.
    pub fn parts(&self) -> Vec<TxnPart<'_>> {
        let (mut parts, mut first, mut open) = (Vec::new(), Some(self), Vec::new());
        while let Some(txn) = first.take().or_else(|| open.pop()) {
            parts.extend(txn.compares.iter().map(TxnPart::Compare));
            for step in txn.then.iter().chain(&txn.otherwise) {
                match step {
                    TxnStep::Txn(inner) => open.push(inner),
                    step => parts.push(TxnPart::Step(step)),
                }
            }
        }
        parts
    }

    /// # Errors
    /// The transaction exceeds a limit, names the empty key, or puts a key twice, or puts and deletes it, in steps that
    /// can run together.
    pub fn check(&self) -> Result<(), StoreRequestError> {
        self.check_parts(TXN_DEPTH_MAX, &mut { TXN_PARTS_IN_ALL_MAX })?;
        for steps in [&self.then, &self.otherwise] {
            WrittenKeys::by(steps)?;
        }
        Ok(())
    }

    /// Whether only members with `ENTRY_VERSION_OF_LONG_TXNS` can read this transaction.
    pub fn has_long_lists(&self) -> bool {
        !self.lists_fit(TXN_PARTS_MAX)
    }

    fn lists_fit(&self, parts_max: usize) -> bool {
        let longest = self.compares.len().max(self.then.len()).max(self.otherwise.len());
        let Some(parts_left) = parts_max.checked_sub(longest) else { return false };
        self.then.iter().chain(&self.otherwise).all(|step| match step {
            TxnStep::Txn(inner) => inner.lists_fit(parts_left),
            _ => true,
        })
    }

    fn check_parts(&self, depth_max: usize, left_in_all: &mut usize) -> Result<(), StoreRequestError> {
        let parts = self.compares.len() + self.then.len() + self.otherwise.len();
        *left_in_all = left_in_all.checked_sub(parts).ok_or(StoreRequestError::TooManyParts)?;
        let depth_left = depth_max.checked_sub(usize::from(parts > 0)).ok_or(StoreRequestError::TooManyParts)?;
        if self.compares.iter().any(|compare| compare.keys.key.is_empty()) {
            return Err(StoreRequestError::EmptyKey);
        }
        for step in self.then.iter().chain(&self.otherwise) {
            let key = match step {
                TxnStep::Range(query) => &query.keys.key,
                TxnStep::Put(put) => &put.key,
                TxnStep::DeleteRange(deletion) => &deletion.keys.key,
                TxnStep::Txn(inner) => {
                    inner.check_parts(depth_left, left_in_all)?;
                    continue;
                }
            };
            if key.is_empty() {
                return Err(StoreRequestError::EmptyKey);
            }
        }
        Ok(())
    }
}

/// The keys that a list of steps may put or delete.
#[derive(Default)]
struct WrittenKeys<'a> {
    puts: BTreeSet<&'a [u8]>,
    deletions: Vec<&'a KeyRange>,
}

impl<'a> WrittenKeys<'a> {
    fn by(steps: &'a [TxnStep]) -> Result<WrittenKeys<'a>, StoreRequestError> {
        let mut all = WrittenKeys::default();
        match steps {
            [] | [TxnStep::Range(_)] => {}
            [TxnStep::Put(put)] => {
                all.puts.insert(&put.key);
            }
            [TxnStep::DeleteRange(deletion)] => all.deletions.push(&deletion.keys),
            [TxnStep::Txn(inner)] => {
                // Only one of the two branches runs, so both may write the same key.
                all = WrittenKeys::by(&inner.then)?;
                all.add(WrittenKeys::by(&inner.otherwise)?);
            }
            _ => {
                // Comparing each put with all deletions before it would take quadratic time.
                let (first_half, second_half) = steps.split_at(steps.len() / 2);
                all = WrittenKeys::by(first_half)?;
                let later = WrittenKeys::by(second_half)?;
                if let Some(key) = all.conflict(&later) {
                    return Err(StoreRequestError::DuplicateKey { key: key.to_vec() });
                }
                all.add(later);
            }
        }
        Ok(all)
    }

    fn conflict(&self, other: &WrittenKeys<'a>) -> Option<&'a [u8]> {
        let (few, many) = if self.puts.len() < other.puts.len() { (self, other) } else { (other, self) };
        let twice = few.puts.iter().find(|key| many.puts.contains(*key)).copied();
        twice.or_else(|| self.deleted_put_of(other)).or_else(|| other.deleted_put_of(self))
    }

    /// A key that `self` deletes and `other` puts.
    fn deleted_put_of(&self, other: &WrittenKeys<'a>) -> Option<&'a [u8]> {
        if other.puts.is_empty() {
            return None;
        }
        let ranges = self.deletions.iter().filter_map(|range| range.bounds());
        ranges.into_iter().find_map(|bounds| other.puts.range::<[u8], _>(bounds).next().copied())
    }

    fn add(&mut self, mut other: WrittenKeys<'a>) {
        if self.puts.len() < other.puts.len() {
            core::mem::swap(&mut self.puts, &mut other.puts);
        }
        self.puts.extend(other.puts);
        self.deletions.append(&mut other.deletions);
    }
}

impl Compare {
    pub fn new(keys: KeyRange, relation: Relation, operand: CompareTo) -> Compare {
        Compare { keys, relation, operand }
    }
}

impl Relation {
    /// Whether the relation holds for two values with this order.
    pub fn holds(self, order: core::cmp::Ordering) -> bool {
        match self {
            Relation::Equal => order.is_eq(),
            Relation::Greater => order.is_gt(),
            Relation::Less => order.is_lt(),
            Relation::NotEqual => order.is_ne(),
        }
    }
}

impl Put {
    /// Sets a value and ends the lease of the key. Callers set the fields for anything else.
    pub fn new(key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> Put {
        Put { key: key.into(), value: Some(value.into()), lease: Some(LeaseId::NONE), wants_previous: false }
    }
}

impl DeleteRange {
    pub fn new(keys: KeyRange) -> DeleteRange {
        DeleteRange { keys, wants_previous: false }
    }
}

impl RangeQuery {
    /// All newest entries in key order. Callers set the fields for anything else.
    pub fn new(keys: KeyRange) -> RangeQuery {
        RangeQuery { keys, ..RangeQuery::default() }
    }

    /// Finds the holder of the lock `name`, or the leader in the election of that name: the client with the oldest key.
    pub fn lock_holder(name: &[u8]) -> RangeQuery {
        RangeQuery { limit: 1, order: Order::Created, ..RangeQuery::new(KeyRange::of_lock(name)) }
    }

    /// Leaves out the keys of a range up to this one, in the direction of the query.
    pub fn continue_after(&mut self, last: &[u8]) {
        let KeyRange { key, range_end } = &mut self.keys;
        if !self.descending {
            *key = [last, &[0]].concat().max(core::mem::take(key));
        } else if last <= &key[..] {
            self.keys = KeyRange::new([last, &[1]].concat(), [last, &[1]].concat());
        } else if last == [0] {
            // As the end of a range, a zero byte would mean no end. Only the empty key is before it.
            range_end.clear();
        } else if *range_end == [0] || last < &range_end[..] {
            *range_end = last.to_vec();
        }
    }
}

impl KeyRange {
    pub fn new(key: impl Into<Vec<u8>>, range_end: impl Into<Vec<u8>>) -> KeyRange {
        KeyRange { key: key.into(), range_end: range_end.into() }
    }

    pub fn one(key: impl Into<Vec<u8>>) -> KeyRange {
        KeyRange::new(key, Vec::new())
    }

    /// All keys that begin with this.
    pub fn prefix(prefix: impl Into<Vec<u8>>) -> KeyRange {
        let prefix = prefix.into();
        if prefix.is_empty() {
            return KeyRange::new([0], [0]);
        }
        let mut range_end = prefix.clone();
        while range_end.pop_if(|last| *last == u8::MAX).is_some() {}
        match range_end.last_mut() {
            Some(last) => *last += 1,
            None => range_end.push(0),
        }
        KeyRange::new(prefix, range_end)
    }

    /// All keys with this prefix, for a query. With an empty prefix they include the empty key, unlike in a request.
    pub fn listing(prefix: impl Into<Vec<u8>>) -> KeyRange {
        let prefix = prefix.into();
        if prefix.is_empty() { KeyRange::new(prefix, [0]) } else { KeyRange::prefix(prefix) }
    }

    /// The keys of all clients that hold the lock `name` or wait for it, or run in the election of that name: see
    /// `LeaseId::lock_key`.
    pub fn of_lock(name: &[u8]) -> KeyRange {
        KeyRange::prefix([name, b"/"].concat())
    }

    pub fn is_one(&self) -> bool {
        self.range_end.is_empty()
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        let is_before_end = match &self.range_end[..] {
            [] => key == self.key,
            [0] => true,
            end => key < end,
        };
        !key.is_empty() && key >= &self.key[..] && is_before_end
    }

    /// Whether some key could be in both ranges.
    pub fn overlaps(&self, other: &KeyRange) -> bool {
        let begins_in = |one: &KeyRange, other: &KeyRange| one.bounds().is_some() && other.contains(&one.key);
        begins_in(self, other) || begins_in(other, self)
    }

    /// First and last bound of the range; none if it can contain no key.
    pub fn bounds(&self) -> Option<KeyBounds<'_>> {
        let first = Bound::Included(&self.key[..]);
        match &self.range_end[..] {
            [] => Some((first, first)),
            [0] => Some((first, Bound::Unbounded)),
            end => (end > &self.key[..]).then_some((first, Bound::Excluded(end))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(key: &str) -> TxnStep {
        TxnStep::Put(Put::new(key, "v"))
    }

    fn delete(key: &str, range_end: &str) -> TxnStep {
        TxnStep::DeleteRange(DeleteRange::new(KeyRange::new(key, range_end)))
    }

    fn txn(then: Vec<TxnStep>, otherwise: Vec<TxnStep>) -> TxnStep {
        TxnStep::Txn(Txn::new(Vec::new(), then, otherwise))
    }

    #[test]
    fn steps_that_can_run_together_write_each_key_only_once() {
        let refused = |key: &str| Err(StoreRequestError::DuplicateKey { key: key.into() });
        for (steps, checked) in [
            (vec![put("a"), put("b"), txn(vec![put("c")], vec![put("c")])], Ok(())),
            (vec![put("a"), put("a")], refused("a")),
            (vec![txn(vec![put("a")], Vec::new()), txn(Vec::new(), vec![put("a")])], refused("a")),
            (vec![delete("a", "c"), delete("b", "d")], Ok(())),
            (vec![delete("a", "c"), put("b")], refused("b")),
            (vec![put("b"), delete("a", "\0")], refused("b")),
            (vec![put("b"), delete("b", "b"), delete("c", "b"), delete("a", "b")], Ok(())),
            (vec![txn(vec![put("b")], vec![delete("a", "c")])], Ok(())),
            (vec![txn(vec![put("b")], vec![put("d")]), txn(vec![delete("c", "\0")], Vec::new())], refused("d")),
            (vec![txn(vec![txn(vec![put("k")], Vec::new()), put("k")], Vec::new())], refused("k")),
        ] {
            assert_eq!(Txn::new(Vec::new(), steps.clone(), Vec::new()).check(), checked, "{steps:?}");
            assert_eq!(Txn::new(Vec::new(), Vec::new(), steps).check(), checked);
        }
    }

    #[test]
    fn transactions_are_limited_in_parts_and_depth_and_long_lists_are_recognised() {
        let numbered = |count: usize| (0..count).map(|number| put(&number.to_string())).collect::<Vec<_>>();
        let check = |then: Vec<TxnStep>| Txn::new(Vec::new(), then, Vec::new()).check();
        assert_eq!(check(numbered(4_096)), Ok(()));
        assert_eq!(check(numbered(4_097)), Err(StoreRequestError::TooManyParts));
        let is_long = |then: Vec<TxnStep>| Txn::new(Vec::new(), then, Vec::new()).has_long_lists();
        assert!(!is_long(numbered(128)));
        assert!(is_long(numbered(129)));
        assert!(!is_long(vec![txn(numbered(127), numbered(127))]));
        assert!(is_long(vec![txn(Vec::new(), numbered(128))]));
        let deep = (0..128).fold(Vec::new(), |steps, _| vec![txn(steps, Vec::new())]);
        assert_eq!(check(deep.clone()), Ok(()));
        assert_eq!(check(vec![txn(deep, Vec::new())]), Err(StoreRequestError::TooManyParts));
        let wide = |count: usize| (0..count).map(|_| txn(Vec::new(), Vec::new())).collect::<Vec<_>>();
        assert_eq!(check((0..63).map(|_| txn(wide(64), Vec::new())).collect()), Ok(()));
        assert_eq!(check((0..64).map(|_| txn(wide(64), Vec::new())).collect()), Err(StoreRequestError::TooManyParts));
    }

    #[test]
    fn the_empty_key_and_leases_without_id_or_end_are_refused() {
        let everything = KeyRange::new("", "\0");
        let compare = Compare::new(everything.clone(), Relation::Equal, CompareTo::Version(0));
        assert_eq!(Txn::new(vec![compare], Vec::new(), Vec::new()).check(), Err(StoreRequestError::EmptyKey));
        for step in [put(""), delete("", "b"), TxnStep::Range(RangeQuery::new(everything))] {
            let inner = txn(vec![step], Vec::new());
            assert_eq!(Txn::new(Vec::new(), vec![inner], Vec::new()).check(), Err(StoreRequestError::EmptyKey));
        }
        let grant = |id, ttl_ms| StoreRequest::GrantLease { id: LeaseId(id), ttl_ms }.check();
        assert_eq!((grant(-1, 1), grant(0, 1)), (Ok(()), Err(StoreRequestError::LeaseWithoutId)));
        assert_eq!(grant(1, 0), Err(StoreRequestError::LeaseTtl { ttl_ms: 0 }));
        assert!(grant(1, LEASE_TTL_MS_MAX).is_ok() && grant(1, LEASE_TTL_MS_MAX + 1).is_err());
    }

    #[test]
    fn ranges_have_the_same_keys_as_in_etcd() {
        let has = |range: &KeyRange| -> Vec<&str> {
            let keys = ["", "\0", "a", "a\u{7f}", "b", "b\0"];
            keys.into_iter().filter(|key| range.contains(key.as_bytes())).collect()
        };
        assert_eq!(has(&KeyRange::one("a")), ["a"]);
        assert_eq!(has(&KeyRange::new("a", "b")), ["a", "a\u{7f}"]);
        assert_eq!(has(&KeyRange::new("a", "\0")), ["a", "a\u{7f}", "b", "b\0"]);
        assert_eq!(has(&KeyRange::new("b", "a")), Vec::<&str>::new());
        assert_eq!(has(&KeyRange::prefix("a")), ["a", "a\u{7f}"]);
        assert_eq!(has(&KeyRange::prefix("")), ["\0", "a", "a\u{7f}", "b", "b\0"]);
        assert_eq!(KeyRange::prefix([1, 255, 255]), KeyRange::new([1, 255, 255], [2]));
        assert_eq!(KeyRange::prefix([255]), KeyRange::new([255], [0]));
    }
}
