//! Snapshots on disks that have failed or are full.

use std::sync::atomic::Ordering;
use std::{fs, io};

use crate::disk_space::SpaceThresholds;
use crate::failing_disk::FailingDisk;
use crate::layout::OnCorruption;
use crate::snapshot_file::{self, SnapshotError};
use crate::snapshot_tests::{CLUSTER, World, receive, taken_elsewhere};

/// After a failed write, bytes that can be read may still be missing on the disk (R60).
#[test]
fn a_snapshot_is_received_from_its_beginning_after_the_disk_has_failed() {
    let mut world = World::new();
    let (meta, bytes) = taken_elsewhere(&world.log.with(1, 3));
    let (disk, faults) = FailingDisk::after(u64::MAX);
    world.open_on(disk, OnCorruption::Refuse).unwrap();
    let mut incoming = world.store().receive(&meta).unwrap();
    let (first, second) = bytes.split_at(bytes.len() / 2);
    incoming.store(0, first).unwrap();
    faults.is_over_quota.store(true, Ordering::SeqCst);
    assert!(incoming.store(first.len() as u64, second).is_err());
    faults.is_over_quota.store(false, Ordering::SeqCst);
    assert_eq!(world.store().receive(&meta).unwrap().received_bytes(), 0);
    assert!(receive(&world.store(), &meta, &bytes).is_ok());
}

#[test]
fn a_snapshot_is_refused_where_the_log_needs_the_room() {
    let mut world = World::new();
    let (disk, faults) = FailingDisk::after(u64::MAX);
    world.open_on(disk, OnCorruption::Refuse).unwrap();
    world.journal.as_mut().unwrap().reserve_space(SpaceThresholds::of(0)).unwrap();
    faults.free_bytes.store(0, Ordering::SeqCst);
    let refused = world.log.take(&world.store()).unwrap_err();
    assert!(matches!(refused, SnapshotError::Io { source, .. } if source.kind() == io::ErrorKind::StorageFull));
    assert_eq!(world.snapshots(), [] as [&str; 0]);
}

#[test]
fn a_snapshot_file_is_verified_without_its_cluster_and_one_that_became_shorter_is_not_sent() {
    let world = World::new();
    let meta = world.log.take(&world.store()).unwrap();
    let path = world.snapshot_path(meta.last);
    assert_eq!(snapshot_file::verify(&path).unwrap(), (CLUSTER, meta.clone()));
    let reader = world.store().open(meta.last).unwrap();
    fs::write(&path, &fs::read(&path).unwrap()[1..]).unwrap();
    assert!(snapshot_file::verify(&path).is_err());
    assert!(reader.read(0, usize::MAX).is_err());
}

#[test]
fn an_older_snapshot_takes_the_place_of_one_that_cannot_be_read() {
    for byte in [0, 20_000] {
        let mut world = World::new();
        world.append(2, 14);
        let older = world.log.up_to(6).take(&world.store()).unwrap();
        let newer = world.log.up_to(12).take(&world.store()).unwrap();
        let (disk, faults) = FailingDisk::after(u64::MAX);
        faults.make_unreadable(&world.snapshot_path(newer.last), byte.min(newer.size_bytes - 1));
        let recovered = world.open_on(disk, OnCorruption::Refuse).unwrap();
        assert_eq!(recovered.snapshot.map(|loaded| loaded.meta), Some(older));
    }
}

/// The log may need the snapshot that is replaced: whichever of the two a crash leaves, there must be one.
#[test]
fn a_snapshot_whose_name_may_not_survive_a_crash_is_removed_unless_it_replaces_another() {
    for replaces in [false, true] {
        let mut world = World::new();
        let (disk, faults) = FailingDisk::after(u64::MAX);
        world.open_on(disk, OnCorruption::Refuse).unwrap();
        if replaces {
            world.log.take(&world.store()).unwrap();
        }
        faults.fails_directory_sync.store(true, Ordering::SeqCst);
        assert!(world.log.take(&world.store()).is_err());
        assert_eq!(world.snapshots().len(), usize::from(replaces));
    }
}
