//! Exports a state as a backup that etcd can restore: all keys, and all changes that clients can still read. The export
//! refers to the state, and needs only 24 bytes of memory for each key and change.

use core::cell::{Cell, RefCell};

use bytes::BufMut;
use prost::Message as _;
use prost::encoding::{encode_varint, encoded_len_varint};

use super::super::bolt::{BoltWriter, Rows};
use super::super::snapshot::Image;
use super::super::users::{role_to_bytes, user_to_bytes};
use super::{
    AUTH, AUTH_ENABLED, AUTH_REVISION, DELETION_BYTES, DELETION_MARK, FINISHED_COMPACTION, KEYS, LEASES, LeaseMessage,
    META, REVISION_BYTES, ROLES, SCHEDULED_COMPACTION, USERS, revision_bytes,
};
use crate::state_machine::{Damage, Entry, EtcdRevisions, GrantedLease, LeaseId};

/// Index and term in etcd's log that the backup states. Every restore replaces them.
const LOG_POSITION: u64 = 1;

type Table = Vec<(Vec<u8>, Vec<u8>)>;

/// The buckets of a backup.
pub struct Export<'a> {
    image: &'a Image,
    changes: Changes<'a>,
    leases: Table,
    meta: Table,
    auth: Table,
    users: Table,
    roles: Table,
    /// Content of the buckets that etcd fills itself after a restore.
    empty: Table,
}

struct Changes<'a> {
    list: Vec<Change<'a>>,
    revisions: &'a EtcdRevisions,
    /// A key whose written bytes did not have its hash.
    damage: Cell<Option<Damage>>,
    scratch: RefCell<Vec<u8>>,
}

struct Change<'a> {
    /// As etcd's clients see it.
    revision: u64,
    /// Position among the changes of the same revision.
    number: u32,
    is_deletion: bool,
    /// The new entry, or the deleted one; none for a revision that changes nothing.
    entry: Option<&'a Entry>,
}

impl<'a> Export<'a> {
    pub fn new(image: &'a Image) -> Export<'a> {
        let mut leases: Vec<(LeaseId, GrantedLease)> = image.map().leases().with_their_ids().collect();
        leases.sort_by_key(|(id, _)| id.0.cast_unsigned());
        let forgotten_to = image.map().history().forgotten_to();
        let compacted_to = image.map().etcd_revisions().first_from(forgotten_to + 1) - 1;
        let compacted = revision_bytes(compacted_to, 0).to_vec();
        let mut meta = vec![(b"consistent_index".to_vec(), LOG_POSITION.to_be_bytes().to_vec())];
        if forgotten_to > 0 {
            meta.push((FINISHED_COMPACTION.to_vec(), compacted.clone()));
            meta.push((SCHEDULED_COMPACTION.to_vec(), compacted));
        }
        meta.push((b"term".to_vec(), LOG_POSITION.to_be_bytes().to_vec()));
        let known = image.users();
        let users = known.iter().flat_map(|known| known.users());
        let roles = known.iter().flat_map(|known| known.roles());
        let auth = known.iter().flat_map(|known| {
            let is_on = vec![u8::from(known.is_on())];
            [(AUTH_ENABLED.to_vec(), is_on), (AUTH_REVISION.to_vec(), known.revision().to_be_bytes().to_vec())]
        });
        Export {
            image,
            auth: auth.collect(),
            users: users.map(|(name, user)| (name.clone().into(), user_to_bytes(name, user))).collect(),
            roles: roles.map(|(name, role)| (name.clone().into(), role_to_bytes(name, role))).collect(),
            changes: Changes::new(image, forgotten_to),
            leases: leases.into_iter().map(lease).collect(),
            meta,
            empty: Vec::new(),
        }
    }

    /// Checks what the writer has written. The file must not get its checksum before that.
    ///
    /// # Errors
    /// The state is damaged.
    pub fn verify(&self) -> Result<(), Damage> {
        self.changes.damage.get().map_or_else(|| self.image.verify(), Err)
    }

    pub fn writer(&self) -> BoltWriter<'_> {
        let Export { changes, leases, meta, auth, users, roles, empty, .. } = self;
        BoltWriter::new(&[
            ("alarm", empty),
            (AUTH, auth),
            (ROLES, roles),
            (USERS, users),
            ("cluster", empty),
            (KEYS, changes),
            (LEASES, leases),
            ("members", empty),
            ("members_removed", empty),
            (META, meta),
        ])
    }
}

impl<'a> Changes<'a> {
    fn new(image: &'a Image, forgotten_to: u64) -> Changes<'a> {
        let (map, revisions) = (image.map(), image.map().etcd_revisions());
        let is_older = |entry: &&Entry| entry.revision() <= forgotten_to;
        let later = || map.history().after(forgotten_to);
        let replaced = later().filter_map(|change| change.previous.as_ref());
        // The state as of `forgotten_to`, as etcd has it after a compaction up to there.
        let mut older: Vec<&Entry> = map.entries().chain(replaced).filter(is_older).collect();
        older.sort_by(|one, other| one.revision().cmp(&other.revision()).then_with(|| one.key().cmp(other.key())));
        let older = older.into_iter().map(|entry| (entry.revision(), false, entry));
        let later = later().filter_map(|change| {
            let entry = change.current.as_ref().or(change.previous.as_ref())?;
            Some((change.revision, change.current.is_none(), entry))
        });
        // etcd allows no empty key.
        let all = older.chain(later).filter(|(_, _, entry)| !entry.key().is_empty());
        let mut list: Vec<Change<'a>> = Vec::with_capacity(map.len());
        for (index, is_deletion, entry) in all {
            let revision = revisions.of(index);
            let last = list.last().filter(|last| last.revision == revision);
            let number = last.map_or(0, |last| last.number + 1);
            list.push(Change { revision, number, is_deletion, entry: Some(entry) });
        }
        // Clients may know the newest revision, although it has changed nothing. etcd must not assign it again.
        let newest = map.etcd_revision().min(map.applied());
        if list.last().is_none_or(|last| last.revision < newest) && forgotten_to < map.applied() {
            list.push(Change { revision: newest, number: 0, is_deletion: true, entry: None });
        }
        Changes { list, revisions, damage: Cell::default(), scratch: RefCell::default() }
    }
}

impl Rows for Changes<'_> {
    fn count(&self) -> usize {
        self.list.len()
    }

    fn lengths(&self, row: usize) -> (usize, usize) {
        let Change { revision, is_deletion, entry, .. } = &self.list[row];
        let Some(entry) = entry else { return (DELETION_BYTES, 0) };
        let key_bytes = field_bytes(entry.key());
        if *is_deletion {
            return (DELETION_BYTES, key_bytes);
        }
        let created = self.revisions.of(entry.created());
        let numbers = [created, *revision, entry.version(), entry.lease().0.cast_unsigned()];
        let numbers_bytes: usize = numbers.into_iter().map(number_bytes).sum();
        (REVISION_BYTES, key_bytes + numbers_bytes + field_bytes(entry.value()))
    }

    fn put_key(&self, row: usize, out: &mut Vec<u8>) {
        let Change { revision, number, is_deletion, .. } = self.list[row];
        out.put_slice(&revision_bytes(revision, number.into()));
        if is_deletion {
            out.put_u8(DELETION_MARK);
        }
    }

    fn put_value(&self, row: usize, out: &mut Vec<u8>) {
        let Change { revision, is_deletion, entry: Some(entry), .. } = &self.list[row] else { return };
        put_field(1, entry.key(), out);
        if *is_deletion {
            return;
        }
        let key = out.len() - entry.key().len()..out.len();
        put_number(2, self.revisions.of(entry.created()), out);
        put_number(3, *revision, out);
        put_number(4, entry.version(), out);
        put_field(5, entry.value(), out);
        let value = &out[out.len() - entry.value().len()..];
        let history = [entry.created(), entry.revision(), entry.version()];
        if Entry::hash_of(&mut self.scratch.borrow_mut(), history, &out[key], value, entry.lease()) != entry.hash() {
            self.damage.set(Some(Damage::Key { revision: entry.revision() }));
        }
        put_number(6, entry.lease().0.cast_unsigned(), out);
    }
}

/// Length of a number with its tag. Protobuf leaves out zeros and empty fields.
fn number_bytes(number: u64) -> usize {
    if number == 0 { 0 } else { 1 + encoded_len_varint(number) }
}

fn field_bytes(field: &[u8]) -> usize {
    if field.is_empty() { 0 } else { 1 + encoded_len_varint(field.len() as u64) + field.len() }
}

fn put_number(tag: u8, number: u64, out: &mut Vec<u8>) {
    if number != 0 {
        out.put_u8(tag << 3);
        encode_varint(number, out);
    }
}

fn put_field(tag: u8, field: &[u8], out: &mut Vec<u8>) {
    /// Wire type of a field with a length.
    const HAS_LENGTH: u8 = 2;
    if !field.is_empty() {
        out.put_u8(tag << 3 | HAS_LENGTH);
        encode_varint(field.len() as u64, out);
        out.put_slice(field);
    }
}

/// A lease without its remaining time. With it, an etcd that does not checkpoint leases would renew the lease only for
/// that time.
fn lease((id, lease): (LeaseId, GrantedLease)) -> (Vec<u8>, Vec<u8>) {
    let ttl_s = i64::try_from(lease.ttl_ms.div_ceil(1_000)).unwrap_or(i64::MAX);
    (id.0.to_be_bytes().to_vec(), LeaseMessage { id: id.0, ttl_s, left_s: 0 }.encode_to_vec())
}
