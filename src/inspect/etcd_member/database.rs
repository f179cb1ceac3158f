//! The content of a database of etcd in memory: all rows, and the store that they lead to.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use raftctl_etcd_protocol::messages::KeyValue;
use raftctl_kv::codec::Settings;
use raftctl_kv::codec::bolt::{BoltError, Buckets, Visit};
use raftctl_kv::codec::etcd_backup::{EtcdBackupError, StoredChange, deletion_key, import, lease_row, meta_rows};
use raftctl_kv::state_machine::{LeaseId, StateMachine, Users};

use super::request::{Alarm, number_at};
use super::store::{Row, Store};

/// TTL of the lease of a lock that the database no longer has.
const LOST_LEASE_TTL_S: i64 = 60;

#[derive(Clone, Debug, Default)]
pub struct Database {
    pub store: Store,
    /// The oldest first. Rows that a compaction has made needless may still be here.
    pub rows: Vec<Row>,
    /// Revisions of rows that do not continue the previous row of their key.
    pub impossible: Vec<u64>,
}

impl Database {
    /// # Errors
    /// A page or a row is damaged.
    pub fn read(file: &impl Buckets, compacted_to: u64) -> Result<Database, EtcdBackupError> {
        let damaged = |bucket, explanation: &str| EtcdBackupError::Record { bucket, explanation: explanation.into() };
        let mut database = Database::default();
        (database.store.compacted_to, database.store.revision) = (compacted_to, compacted_to.max(1));
        let has_keys = file.visit("key", &mut |key, value| {
            database.push(Row::of(key, value).ok_or_else(|| damaged("key", "a change is damaged"))?);
            Ok::<(), EtcdBackupError>(())
        })?;
        if !has_keys {
            return Err(EtcdBackupError::OtherProgram);
        }
        let store = &mut database.store;
        file.visit("lease", &mut |key, value| {
            let id = number_at(value, 1);
            if id == 0 || key != id.to_be_bytes() {
                return Err(damaged("lease", "a lease is damaged"));
            }
            store.leases.insert(id.cast_signed(), number_at(value, 2).cast_signed());
            Ok(())
        })?;
        let mut alarms = Vec::new();
        file.visit("alarm", &mut |key, _| {
            alarms.extend(Alarm::new(number_at(key, 2), number_at(key, 1)));
            Ok::<(), BoltError>(())
        })?;
        alarms.sort_unstable();
        alarms.into_iter().for_each(|alarm| store.set_alarm(alarm, true));
        let only_users = import(&OnlyUsers(file), &Settings::default())?.image;
        store.users = only_users.users().map(|users| Users::clone(users)).unwrap_or_default();
        Ok(database)
    }

    fn push(&mut self, row: Row) {
        let is_possible = match self.store.take(&row) {
            _ if row.at.0 <= self.store.compacted_to || row.key.is_empty() => true,
            None => !row.is_deletion && row.created == row.at.0,
            Some(_) if row.is_deletion || row.created == row.at.0 => true,
            Some(previous) => previous.created == row.created && previous.version < row.version,
        };
        if !is_possible {
            self.impossible.push(row.at.0);
        }
        self.rows.push(row);
    }

    pub fn row_at(&self, at: (u64, u64)) -> Option<&Row> {
        self.rows.binary_search_by_key(&at, |row| row.at).ok().map(|found| &self.rows[found])
    }

    /// The keys as of an earlier revision, which must not be compacted. Leases and users stay as they are.
    pub fn rewound_to(self, revision: u64) -> Database {
        let mut earlier = Database::default();
        let Store { compacted_to, leases, users, .. } = self.store;
        (earlier.store.compacted_to, earlier.store.revision) = (compacted_to, compacted_to.max(1));
        (earlier.store.leases, earlier.store.users) = (leases, users);
        self.rows.into_iter().take_while(|row| row.at.0 <= revision).for_each(|row| earlier.push(row));
        earlier
    }

    /// Gives each lock whose lease is gone a short one. Without a lease, its key would block the lock for ever.
    /// Other keys of that lease must not expire with it.
    pub fn let_locks_expire(&mut self) {
        let is_lock = |row: &Row| LeaseId(row.lease).is_holder_in(&row.key);
        let leases = self.store.keys().values().filter(|row| is_lock(row)).map(|row| row.lease);
        let lost: BTreeSet<i64> = leases.filter(|lease| !self.store.leases.contains_key(lease)).collect();
        self.rows.iter_mut().filter(|row| lost.contains(&row.lease) && !is_lock(row)).for_each(|row| row.lease = 0);
        self.store.leases.extend(lost.into_iter().map(|lease| (lease, LOST_LEASE_TTL_S)));
    }

    /// The same content as a state of raftctl, as if it were read from a backup.
    ///
    /// # Errors
    /// A key or a value is too long for raftctl.
    pub fn into_state(self, settings: &Settings) -> Result<StateMachine, EtcdBackupError> {
        let Store { compacted_to, leases, users, .. } = { self.store };
        let mut state = import(&Tables { rows: RefCell::new(self.rows), leases, compacted_to }, settings)?.image;
        state.set_users((users != Users::default()).then(|| Arc::new(users)));
        Ok(state)
    }
}

impl Row {
    /// A row of the bucket `key`; none if it is damaged.
    pub fn of(key: &[u8], value: &[u8]) -> Option<Row> {
        let change = StoredChange::of(key, value)?;
        Some(Row {
            at: change.at,
            is_deletion: change.is_deletion,
            key: Bytes::copy_from_slice(change.key),
            value: Bytes::copy_from_slice(change.value),
            created: number_at(value, 2),
            version: number_at(value, 4),
            lease: change.lease,
        })
    }

    fn encode(self) -> (Vec<u8>, Vec<u8>) {
        let mut key = deletion_key(self.at);
        key.truncate(key.len() - usize::from(!self.is_deletion));
        let value = KeyValue {
            key: self.key.into(),
            create_revision: self.created.cast_signed(),
            mod_revision: self.at.0.cast_signed(),
            version: self.version.cast_signed(),
            value: self.value.into(),
            lease: self.lease,
        };
        (key, value.encode_to_vec())
    }
}

/// A file in which all buckets but those of users and roles are empty.
struct OnlyUsers<'a, B>(&'a B);

impl<B: Buckets> Buckets for OnlyUsers<'_, B> {
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        if bucket.starts_with("auth") { self.0.visit(bucket, visit) } else { Ok(true) }
    }
}

/// The buckets of keys and leases. Visiting the rows frees them, so that a large state is not in memory twice.
struct Tables {
    rows: RefCell<Vec<Row>>,
    leases: BTreeMap<i64, i64>,
    compacted_to: u64,
}

impl Buckets for Tables {
    fn visit<E: From<BoltError>>(&self, bucket: &str, visit: &mut Visit<'_, E>) -> Result<bool, E> {
        let mut visit = |(key, value): (Vec<u8>, Vec<u8>)| visit(&key, &value);
        match bucket {
            "key" => self.rows.take().into_iter().try_for_each(|row| visit(row.encode()))?,
            "lease" => self.leases.iter().try_for_each(|(id, ttl_s)| visit(lease_row(*id, *ttl_s)))?,
            "meta" => meta_rows(self.compacted_to).into_iter().try_for_each(visit)?,
            _ => {}
        }
        Ok(true)
    }
}
