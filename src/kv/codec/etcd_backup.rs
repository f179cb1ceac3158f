//! Backups of etcd: what `etcdctl snapshot save` writes and `etcdutl snapshot restore` reads. They are files of `bolt`
//! with these buckets:
//!
//! ```text
//! key       | revision, 8 | _ | number of the change in it, 8 | t for a deletion |  →  KeyValue
//! lease     | id, 8 |                                                               →  Lease
//! meta      | finishedCompactRev, scheduledCompactRev |                             →  | revision, 8 | _ | zeros, 8 |
//! auth      | authEnabled |                                                         →  | 1 if clients need users, 1 |
//! auth      | authRevision |                                                        →  | revision of the users, 8 |
//! authUsers | name |                                                                →  User
//! authRoles | name |                                                                →  Role
//! ```
//!
//! All numbers are big-endian, so that the changes are sorted by revision. KeyValue, Lease, User and Role are protobuf
//! messages. After a compaction, only the newest change of each key up to the compacted revision is left.
//!
//! `import` makes a state from a backup, and `export` a backup from a state. Members are in neither. `change` judges a
//! single row of a damaged file.

mod change;
mod export;
mod facts;
mod import;

pub use change::{StoredChange, deletion_key, lease_row, meta_rows};
pub use export::Export;
pub use facts::{MemberFacts, StoredMember, check, facts};
pub use import::{EtcdBackupError, Imported, import};

use super::messages::message;

const KEYS: &str = "key";
const LEASES: &str = "lease";
const META: &str = "meta";
const AUTH: &str = "auth";
const USERS: &str = "authUsers";
const ROLES: &str = "authRoles";
const FINISHED_COMPACTION: &[u8] = b"finishedCompactRev";
const SCHEDULED_COMPACTION: &[u8] = b"scheduledCompactRev";
const AUTH_ENABLED: &[u8] = b"authEnabled";
const AUTH_REVISION: &[u8] = b"authRevision";

/// Length of a key of the bucket `key`. For a deletion, the mark makes it longer.
const REVISION_BYTES: usize = 17;
const DELETION_BYTES: usize = 18;
const REVISION_SEPARATOR: u8 = b'_';
const DELETION_MARK: u8 = b't';

message! { LeaseMessage {
    id: int64 = 1,
    ttl_s: int64 = 2,
    /// Remaining seconds when etcd last stored them; zero if it never did.
    left_s: int64 = 3,
} }

/// The bytes of a revision with the number of a change in it.
fn revision_bytes(revision: u64, number: u64) -> [u8; REVISION_BYTES] {
    let mut bytes = [REVISION_SEPARATOR; REVISION_BYTES];
    bytes[..8].copy_from_slice(&revision.to_be_bytes());
    bytes[9..].copy_from_slice(&number.to_be_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use core::convert::Infallible;

    use proptest::prelude::*;
    use raftctl_raft::ENTRY_VERSION_NEWEST;

    use super::super::bolt::{BoltReader, BoltWriter, Rows};
    use super::super::entry::pack_response;
    use super::super::settings::Settings;
    use super::super::snapshot::{Image, ImageDecoder, encode_image, samples};
    use super::*;
    use crate::state_machine::{
        Access, Change, DeleteRange, Entry, HistoryLimits, KeyRange, KeyRevisions, LeaseId, Permission, Put,
        RangeQuery, SessionId, SessionTag, StoreRequest, StoreWrite, Txn, TxnStep, UserChange, Users,
    };

    const VALUE_BYTES_MAX: u64 = 1 << 20;

    fn written(writer: &BoltWriter<'_>) -> Vec<u8> {
        let mut bytes = Vec::new();
        let written: Result<(), Infallible> = writer.write(&mut |part| {
            bytes.extend_from_slice(part);
            Ok(())
        });
        written.expect("memory takes everything");
        bytes
    }

    fn imported(bytes: &[u8]) -> Result<Imported, EtcdBackupError> {
        let read_at = |buffer: &mut [u8], offset: u64| {
            let rest = bytes.get(offset as usize..).unwrap_or_default();
            let length = rest.len().min(buffer.len());
            buffer[..length].copy_from_slice(&rest[..length]);
            Ok(length)
        };
        import(&BoltReader::open(&read_at, bytes.len() as u64)?, &Settings::default())
    }

    fn export_and_import(image: &Image) -> Image {
        imported(&written(&Export::new(image).writer())).expect("what was exported can be imported").image
    }

    /// The image as a node reads it from its snapshot.
    fn stored(image: &Image) -> Image {
        let mut decoder = ImageDecoder::new(1 << 20, VALUE_BYTES_MAX);
        encode_image(None, image, &mut |piece| decoder.feed(piece)).expect("an image reads back");
        decoder.finish().expect("it is whole")
    }

    /// Applies a request of a client written for etcd.
    fn request(image: &mut Image, request: StoreRequest) {
        let (serial, opened_ms) = (image.applied(), image.log_time_ms());
        let session = SessionId::for_etcd_clients(1);
        let tag = SessionTag { session, serial, awaited_from: serial, opened_ms };
        let write = StoreWrite::new(request, Some(tag), 1_000);
        image.apply_request(image.applied() + 1, 3, &write, pack_response);
    }

    fn put(key: &str, value: &str, lease: i64) -> TxnStep {
        let mut put = Put::new(key, value);
        put.lease = Some(LeaseId(lease));
        TxnStep::Put(put)
    }

    fn txn(steps: Vec<TxnStep>) -> StoreRequest {
        StoreRequest::Txn(Txn::new(Vec::new(), steps, Vec::new()))
    }

    fn deletion(key: &str) -> TxnStep {
        TxnStep::DeleteRange(DeleteRange::new(KeyRange::one(key)))
    }

    fn state() -> Image {
        let mut image = samples::empty(VALUE_BYTES_MAX);
        image.set_entry_version(ENTRY_VERSION_NEWEST);
        image.skip(1, 0);
        image
    }

    fn sample() -> Image {
        let mut image = state();
        request(&mut image, StoreRequest::GrantLease { id: LeaseId(-7), ttl_ms: 9_500 });
        request(&mut image, StoreRequest::GrantLease { id: LeaseId(7), ttl_ms: 60_000 });
        request(&mut image, txn(vec![put("b", "1", -7), put("a", "1", 7), put("c", "1", 0)]));
        request(&mut image, txn(vec![put("a", "2", 0), deletion("c")]));
        request(&mut image, txn(vec![put("c", "again", 7)]));
        image.skip(image.applied() + 1, 0);
        image
    }

    /// The entry with the revisions that clients written for etcd see.
    fn seen(image: &Image, entry: &Entry) -> Entry {
        let KeyRevisions { created, modified, .. } = image.map().etcd_revisions().of_key(entry);
        let numbers = [created, modified, entry.version()];
        Entry::restored(&mut Vec::new(), numbers, entry.key(), entry.value(), entry.lease())
    }

    fn entries(image: &Image) -> Vec<Entry> {
        image.map().entries().map(|entry| seen(image, entry)).collect()
    }

    fn read_at(image: &Image, revision: u64) -> Option<Vec<Entry>> {
        let mut query = RangeQuery::new(KeyRange::prefix(""));
        query.revision = revision;
        let found = image.map().range(&image.map().etcd_revisions().query_by_index(&query)).ok()?;
        Some(found.entries.iter().map(|entry| seen(image, entry)).collect())
    }

    /// The changes that clients can still ask for: revision, and the entries after and before.
    fn changes(image: &Image) -> Vec<(u64, Option<Entry>, Option<Entry>)> {
        let map = image.map();
        let one = |change: &Change| {
            let [current, previous] =
                [&change.current, &change.previous].map(|entry| entry.as_ref().map(|entry| seen(image, entry)));
            (map.etcd_revisions().of(change.revision), current, previous)
        };
        map.history().after(map.history().forgotten_to()).map(one).collect()
    }

    #[test]
    fn keys_leases_and_history_survive_both_ways() {
        let image = sample();
        let again = export_and_import(&image);
        assert_eq!((entries(&again), again.applied()), (entries(&image), 4), "three entries have changed keys");
        assert_eq!(changes(&again), changes(&image), "the history keeps the order within each revision");
        let leases: Vec<_> = again.map().leases().with_their_ids().map(|(id, lease)| (id.0, lease.ttl_ms)).collect();
        assert_eq!(leases, [(-7, 10_000), (7, 60_000)], "etcd has whole seconds");
        for revision in 2..=4 {
            assert_eq!(read_at(&again, revision), read_at(&image, revision), "at {revision}");
        }
    }

    #[test]
    fn users_survive_both_ways_with_their_passwords() {
        let mut image = sample();
        assert_eq!(export_and_import(&image).users(), None, "there is none");
        let name = |name: &str| name.to_owned();
        let permission = Permission::new(KeyRange::prefix("a"), Access::Read);
        for change in [
            UserChange::AddUser { name: name("root"), hash: Some(b"hash".to_vec()) },
            UserChange::GrantRole { user: name("root"), role: name("root") },
            UserChange::AddUser { name: name("card"), hash: None },
            UserChange::AddRole { name: name("team") },
            UserChange::GrantPermission { role: name("team"), permission },
            UserChange::TurnOn,
        ] {
            request(&mut image, StoreRequest::ChangeUsers(change));
        }
        let again = imported(&written(&Export::new(&image).writer())).expect("it can be imported");
        assert!(again.has_users);
        let (old, new) = (image.users().expect("some"), again.image.users().expect("some"));
        let passwords = |users: &Users| -> Vec<_> {
            users
                .users()
                .iter()
                .map(|(name, user)| (name.clone(), user.password_hash.clone(), user.roles.clone()))
                .collect()
        };
        assert_eq!((passwords(new), new.roles(), new.revision()), (passwords(old), old.roles(), old.revision()));
        assert!(new.is_on() && new.is_logged_in("card", 0), "logins end with the old cluster's certificates");
    }

    #[test]
    fn compacted_revisions_stay_compacted() {
        let mut image = sample();
        request(&mut image, StoreRequest::Compact { revision: 3 });
        let again = export_and_import(&image);
        assert_eq!((entries(&again), again.map().history().forgotten_to()), (entries(&image), 2));
        assert_eq!((read_at(&again, 1), read_at(&again, 3)), (None, read_at(&image, 3)));
        assert!(read_at(&image, 2).is_none() && read_at(&image, 3).is_some());
    }

    #[test]
    fn a_new_cluster_knows_the_old_revisions_but_none_that_etcd_has_assigned_since() {
        const BEGIN: u64 = 1_000_000;
        let old = export_and_import(&sample());
        let mut image = stored(&old.clone().moved_to(BEGIN));
        for _ in 0..2 {
            for revision in 2..=old.applied() {
                assert_eq!(read_at(&image, revision), read_at(&old, revision), "at {revision}");
            }
            for revision in [old.applied() + 1, BEGIN - 1] {
                let is_foreign = image.map().history().is_foreign(revision);
                assert_eq!((read_at(&image, revision), is_foreign), (None, revision < BEGIN - 1));
            }
            assert_eq!(read_at(&image, BEGIN), Some(entries(&old)));
            request(&mut image, txn(vec![put("d", "new", 0)]));
        }
        let moved = image.clone().moved_to(2 * BEGIN);
        assert_eq!((read_at(&moved, 4), read_at(&moved, BEGIN)), (None, None), "as with any other backup");
        image.set_history_limits(HistoryLimits { changes_max: 1, bytes_max: 1 << 20 });
        assert_eq!((read_at(&image, 4), image.map().history().imported_to()), (None, 0));
    }

    proptest! {
        #[test]
        fn any_history_survives_both_ways(
            steps in proptest::collection::vec(proptest::collection::btree_map(0_u8..6, any::<bool>(), 1..4), 0..60),
            changes_max in 1_usize..80,
        ) {
            let mut image = state();
            image.set_history_limits(HistoryLimits { changes_max, bytes_max: 1 << 20 });
            for (number, step) in steps.into_iter().enumerate() {
                let of_one = |(key, is_put): (u8, bool)| match is_put {
                    true => put(&key.to_string(), &number.to_string(), 0),
                    false => deletion(&key.to_string()),
                };
                request(&mut image, txn(step.into_iter().map(of_one).collect()));
            }
            let again = export_and_import(&image);
            prop_assert_eq!((entries(&again), again.applied()), (entries(&image), image.map().etcd_revision()));
            prop_assert_eq!(changes(&again), changes(&image));
        }
    }

    #[test]
    fn databases_of_other_programs_and_impossible_records_are_refused() {
        type Table = Vec<(Vec<u8>, Vec<u8>)>;
        let refused = |tables: &[(&str, Table)]| {
            let rows: Vec<(&str, &dyn Rows)> = tables.iter().map(|(name, table)| (*name, table as &dyn Rows)).collect();
            imported(&written(&BoltWriter::new(&rows))).expect_err("it is no backup of etcd").to_string()
        };
        assert!(refused(&[("containers", Vec::new())]).contains("another program"));
        let revision = revision_bytes(5, 0).to_vec();
        for (key, value) in [(b"x".to_vec(), Vec::new()), (revision, vec![0xff])] {
            assert!(refused(&[("key", vec![(key, value)]), ("meta", Vec::new())]).contains("bucket key"));
        }
    }
}
