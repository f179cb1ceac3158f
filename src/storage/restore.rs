//! Restores a backup: makes the data directory of a node that begins with another cluster's snapshot.
//!
//! The directory is like that of a node that has installed a snapshot and was closed: it has the snapshot, with the new
//! cluster's id and configuration, and an empty log after it. So everything that reads data directories reads these.
//!
//! Promises: the same keys, with their revisions, and the same sessions. New revisions are higher than any that the old
//! cluster can have given, and everything before them counts as compacted. All founding members get the same snapshot.
//! A crash leaves a complete directory or none.

use std::io;
use std::path::Path;
use std::sync::Arc;

pub use super::snapshot_file::Loaded;
use crate::bootstrap::{self, Bootstrap, BootstrapError};
use crate::check_record::{self, CheckRecord};
use crate::disk::{Disk, RealDisk};
use crate::layout::SyncMode;
use crate::snapshot::SnapshotStore;
use raftctl_kv::codec::entry::configure;
use raftctl_raft::{ClusterId, Config, Index, LogId, NodeId, SnapshotMeta, StorageId};

use crate::snapshot_file::{SnapshotError, SnapshotHead};

/// Stands for the id of the cluster in a backup of etcd, which has none.
pub const ETCD_CLUSTER: ClusterId = ClusterId(0);

/// Highest average number of entries that a cluster writes per millisecond: several times what the fastest machines
/// reach.
const ENTRIES_PER_MS_MAX: u64 = 1_000;

/// Highest index that is taken from a clock, which may be wrong: half of the integers that JSON holds exactly.
const INDEX_BY_CLOCK_MAX: u64 = 1 << 52;

/// Maximum number of entries that the old cluster can have written since the backup, for when the clock cannot be used:
/// a month at the rate of the fastest machines. Thousands of such steps stay within the integers that JSON holds
/// exactly.
const ENTRIES_SINCE_BACKUP_MAX: u64 = 1_000_000_000_000;

/// The lowest index of a restored or recovered cluster, unless its clock showed January 1970.
pub const RESTORED_INDEX_MIN: u64 = ENTRIES_SINCE_BACKUP_MAX;

/// The entry after which the log of a new cluster begins, if it is restored at `wall_ms` from a backup that ends with
/// `last`.
///
/// Its index is the time in microseconds. No cluster reaches that by writing, not even one that was restored earlier
/// from the same backup. If the index were at a fixed distance from `last`, both clusters would give the same revisions
/// to different writes.
pub fn last_before(last: LogId, wall_ms: u64) -> LogId {
    let by_clock = wall_ms.saturating_mul(ENTRIES_PER_MS_MAX);
    let is_usable = by_clock > last.index.0 && by_clock <= INDEX_BY_CLOCK_MAX;
    let index = if is_usable { by_clock } else { last.index.0.saturating_add(ENTRIES_SINCE_BACKUP_MAX) };
    LogId { index: Index(index), term: last.term }
}

/// Whether a cluster with an entry at this index has begun with a backup. Others hardly ever write that many entries.
pub fn is_after_restore(index: Index) -> bool {
    index.0 >= ENTRIES_SINCE_BACKUP_MAX
}

/// Makes `DIR/data` of the node that `new` describes. It has the state of `from`, as if the entry that `last_before`
/// returns had produced it. Its configuration and settings are those of `new`, in force from that entry on.
///
/// # Errors
/// As `bootstrap::bootstrap`.
pub fn bootstrap_from_snapshot(dir: &Path, new: &Bootstrap, from: &Loaded) -> Result<(), BootstrapError> {
    bootstrap_from_snapshot_on(&(Arc::new(RealDisk) as Arc<dyn Disk>), dir, new, from)
}

/// Makes `DIR/data` of a node that joins a cluster, with a snapshot of that cluster, like that of a learner that has
/// just installed one. Configuration and settings are those of the snapshot, which admit the node.
///
/// # Errors
/// As `bootstrap::bootstrap`.
pub fn bootstrap_joining(
    dir: &Path,
    cluster_id: ClusterId,
    (node, storage): (NodeId, StorageId),
    from: &Loaded,
) -> Result<(), BootstrapError> {
    let (config, settings) = (Config::clone(&from.meta.config), from.settings.clone());
    let new = Bootstrap { cluster_id, node, storage, config, settings, wall_ms: 0 };
    let record = CheckRecord { copied: true, ..CheckRecord::default() };
    bootstrap_after_snapshot(&(Arc::new(RealDisk) as Arc<dyn Disk>), dir, &new, from, Some(&record))
}

/// `bootstrap_from_snapshot` on any disk.
pub fn bootstrap_from_snapshot_on(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    new: &Bootstrap,
    from: &Loaded,
) -> Result<(), BootstrapError> {
    let last = last_before(from.meta.last, new.wall_ms);
    let meta = SnapshotMeta { last, config_index: last.index, ..from.meta.clone() };
    let mut image = from.image.clone().moved_to(last.index.0);
    image.set_users(image.users().map(|users| Arc::new(users.without_void_permissions())));
    // The node would do the same when it reads the snapshot, but a backup may keep more changes than the new cluster.
    configure(&mut image, &new.config, &new.settings);
    let moved = Loaded { meta, settings: from.settings.clone(), image };
    bootstrap_after_snapshot(disk, dir, new, &moved, None)
}

fn bootstrap_after_snapshot(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    new: &Bootstrap,
    from: &Loaded,
    record: Option<&CheckRecord>,
) -> Result<(), BootstrapError> {
    let last = from.meta.last;
    let head = SnapshotHead {
        last,
        config: Arc::new(new.config.clone()),
        settings: new.settings.clone(),
        config_index: from.meta.config_index,
        link: from.meta.link,
        log_bytes: from.meta.log_bytes,
    };
    bootstrap::create_data_dir(disk.as_ref(), dir, |data| {
        let snapshots = SnapshotStore::new(disk.clone(), data, new.cluster_id, SyncMode::Always);
        snapshots.prepare()?;
        snapshots.write(&head, &from.image).map_err(into_io)?;
        if let Some(record) = record {
            check_record::write(disk.as_ref(), data, record)?;
        }
        bootstrap::write_continuing(disk.as_ref(), data, new, last, from.meta.link)
    })
}

fn into_io(error: SnapshotError) -> io::Error {
    match error {
        SnapshotError::Io { source, .. } => source,
        other => io::Error::other(other),
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use raftctl_kv::codec::snapshot::samples;
    use raftctl_kv::codec::{Kind, Settings, append_record};
    use raftctl_raft::{
        ClusterId, Config, ENTRY_VERSION_NEWEST, HardState, Index, LogId, Member, NodeId, Rules, SnapshotMeta,
        StorageId, Term,
    };

    use super::super::failing_disk::FailingDisk;
    use super::super::journal::{Journal, JournalOptions};
    use super::super::layout;
    use super::super::recovery::OpenError;
    use super::*;

    const OPTIONS: JournalOptions = JournalOptions {
        segment_size_bytes: layout::SEGMENT_SIZE_BYTES_MIN,
        sync: SyncMode::Always,
        rules: Rules::sound(),
    };

    /// The entry after which the restored log begins. Its index follows from `wall_ms` in `founding`.
    const BEGIN: LogId = LogId { index: Index(1_000), term: Term(3) };

    fn founding() -> Bootstrap {
        let (id, storage) = (NodeId(1), StorageId(77));
        let member = Member { id, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
        let (config, settings) = (Config::of(vec![member], Vec::new()), Settings::default());
        Bootstrap { cluster_id: ClusterId(9), node: id, storage, config, settings, wall_ms: 1 }
    }

    /// A backup of another cluster, whose log ends with 7@3.
    fn backup() -> Loaded {
        let mut image = samples::empty(Settings::default().max_value_size);
        image.set_entry_version(ENTRY_VERSION_NEWEST);
        let (mut record, mut link) = (BytesMut::new(), 0);
        for index in 1..=7 {
            record.clear();
            link = append_record(&mut record, link, Kind::Command, LogId::new(index, 3), 1, |out| {
                samples::put(&[b'a' + index as u8], vec![index as u8; 100], out);
            });
            samples::apply(&mut image, &record);
        }
        let (last, config) = (LogId::new(7, 3), Arc::new(Config::of(Vec::new(), Vec::new())));
        let (config_index, log_bytes) = (Index(1), 7 * record.len() as u64);
        let meta = SnapshotMeta { last, config, config_index, size_bytes: 1, digest: 2, link, log_bytes };
        Loaded { meta, settings: Settings::default(), image }
    }

    #[test]
    fn a_restored_directory_opens_as_after_a_clean_close_and_continues_the_backup() {
        let place = tempfile::tempdir().unwrap();
        let (founding, backup) = (founding(), backup());
        bootstrap_from_snapshot(place.path(), &founding, &backup).unwrap();
        let (journal, found) = Journal::open_on(Arc::new(RealDisk), &layout::data_dir(place.path()), OPTIONS).unwrap();
        assert_eq!(journal.notes(), [], "as after a clean close");
        assert_eq!((found.before_first, found.entries.len(), found.commit_hint), (BEGIN, 0, BEGIN.index));
        assert_eq!((found.hard_state, found.last_check), (HardState { term: Term(3), vote: None }, backup.meta.link));
        assert_eq!((found.meta.cluster_id, found.meta.storage), (founding.cluster_id, founding.storage));
        let snapshot = found.snapshot.expect("the log begins after one");
        assert_eq!((&*snapshot.meta.config, snapshot.meta.config_index), (&founding.config, BEGIN.index));
        let (map, old) = (snapshot.image.map(), backup.image.map());
        assert_eq!((map.applied(), map.sum(), map.digest()), (BEGIN.index.0, old.sum(), old.digest()));
        assert_eq!(map.history().forgotten_to(), BEGIN.index.0 - 1, "this state can be asked for, and none before");
        let again = bootstrap_from_snapshot(place.path(), &founding, &backup);
        assert!(matches!(again, Err(BootstrapError::Exists { .. })), "{again:?}");
    }

    #[test]
    fn a_permission_that_allows_nothing_in_etcd_allows_nothing_in_a_new_cluster() {
        let (place, mut from) = (tempfile::tempdir().unwrap(), backup());
        samples::add_role_for_empty_key(&mut from.image, "team");
        bootstrap_from_snapshot(place.path(), &founding(), &from).unwrap();
        let (_, found) = Journal::open_on(Arc::new(RealDisk), &layout::data_dir(place.path()), OPTIONS).unwrap();
        assert_eq!(found.snapshot.unwrap().image.users().unwrap().roles()["team"].permissions, []);
    }

    #[test]
    fn a_node_that_joins_begins_with_the_state_and_the_settings_of_its_cluster() {
        let place = tempfile::tempdir().unwrap();
        let mut from = backup();
        from.meta.config = Arc::new(founding().config);
        from.settings.max_value_size = 4_000;
        bootstrap_joining(place.path(), ClusterId(9), (NodeId(4), StorageId(80)), &from).unwrap();
        let (_, found) = Journal::open_on(Arc::new(RealDisk), &layout::data_dir(place.path()), OPTIONS).unwrap();
        assert_eq!((found.meta.node, found.meta.storage), (NodeId(4), StorageId(80)));
        assert!(check_record::read(&RealDisk, &layout::data_dir(place.path())).unwrap().copied);
        assert_eq!((found.before_first, found.settings), (from.meta.last, from.settings));
        let snapshot = found.snapshot.expect("the log begins after one");
        assert_eq!(snapshot.meta.config, from.meta.config);
        assert_eq!(snapshot.image.map().digest(), from.image.map().digest());
    }

    #[test]
    fn a_new_log_begins_beyond_every_other_that_came_from_the_backup() {
        const NOW_MS: u64 = 1_800_000_000_000;
        /// Number of entries that the fastest machines write in a second.
        const WRITTEN: u64 = 300_000;
        let begin = |last: u64, wall_ms: u64| last_before(LogId::new(last, 3), wall_ms).index.0;
        let first = begin(7, NOW_MS);
        for last in [7, first, first + WRITTEN] {
            assert!(begin(last, NOW_MS + 1_000) > first + WRITTEN, "a second later, from {last}");
        }
        for wrong_ms in [0, NOW_MS - 1, NOW_MS, 2 * INDEX_BY_CLOCK_MAX / ENTRIES_PER_MS_MAX, u64::MAX] {
            assert_eq!(begin(first, wrong_ms), first + ENTRIES_SINCE_BACKUP_MAX);
        }
        let last = (0..5_000).fold(first, |last, _| begin(last, 0));
        assert!(last < 1 << 53, "JSON has {last} exactly, after thousands of restores without a clock");
    }

    #[test]
    fn a_crash_leaves_nothing_or_all() {
        let (founding, backup) = (founding(), backup());
        let mut stopped = 0;
        for changes in 0.. {
            let place = tempfile::tempdir().unwrap();
            let data = layout::data_dir(place.path());
            let disk = FailingDisk::after(changes).0 as Arc<dyn Disk>;
            let made = bootstrap_from_snapshot_on(&disk, place.path(), &founding, &backup);
            let opened = Journal::open_on(Arc::new(RealDisk), &data, OPTIONS);
            match (&made, opened.map(|(_, found)| found.commit_hint)) {
                (Ok(()), Ok(index)) if index == BEGIN.index => break,
                // Only the last sync can fail after the directory has its name.
                (Err(_), Ok(index)) if index == BEGIN.index => {}
                (Err(BootstrapError::Io { .. }), Err(OpenError::NotADataDirectory { .. })) => {
                    bootstrap_from_snapshot(place.path(), &founding, &backup).unwrap();
                }
                other => panic!("after {changes} changes: {other:?}"),
            }
            stopped += 1;
        }
        assert!(stopped >= 10, "it was stopped at {stopped} changes only");
    }
}
