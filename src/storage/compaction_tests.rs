//! Tests of compaction: which snapshots it keeps, and how a log opens after an interrupted one.

use std::fs;

use crate::layout;
use crate::snapshot_tests::{World, receive, taken_elsewhere};

#[test]
fn a_damaged_log_is_kept_from_its_snapshot_on_although_a_compaction_was_interrupted() {
    let mut world = World::new();
    world.append(2, 14);
    world.log.up_to(9).take(&world.store()).unwrap();
    world.close();
    fs::remove_file(layout::log_dir(&world.data()).join(&world.segments()[1])).unwrap();
    let recovered = world.salvage(13);
    world.assert_holds(&recovered, &world.log.up_to(12));
}

#[test]
fn all_old_segments_are_removed_while_nothing_is_written() {
    let mut world = World::new();
    (0..12).for_each(|_| world.append(2, 5));
    let (last, all) = (world.log.last().0, world.segments());
    world.log.take(&world.store()).unwrap();
    world.compact(last).unwrap();
    assert!(world.segments().len() > 5, "only a few of {} are removed at once", all.len());
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    assert_eq!(world.segments(), all[all.len() - 1..]);
}

#[test]
fn compaction_keeps_a_snapshot_that_waits_to_be_installed() {
    let mut world = World::new();
    world.append(2, 9);
    let (meta, bytes) = taken_elsewhere(&world.log.with(3, 20));
    receive(&world.store(), &meta, &bytes).unwrap();
    world.log.up_to(8).take(&world.store()).unwrap();
    world.compact(8).unwrap();
    assert!(world.store().holds(&meta).unwrap());
}

/// If the newer snapshot is damaged, a node starts from this one and replays the log after it.
#[test]
fn compaction_keeps_the_snapshot_right_after_which_the_log_begins() {
    let mut world = World::new();
    let leader = world.log.with(3, 25);
    let (meta, bytes) = taken_elsewhere(&leader.up_to(20));
    receive(&world.store(), &meta, &bytes).unwrap();
    world.install(&meta, &leader).unwrap();
    leader.up_to(24).take(&world.store()).unwrap();
    world.compact(20).unwrap();
    assert_eq!(world.snapshots().len(), 2);
}

/// The indexes of all entries that can be read, and the last ones of the snapshots.
fn readable(world: &World) -> (Vec<u64>, usize) {
    let walk = super::reader::walk(&world.data()).unwrap();
    let entries = walk.filter_map(|item| match item {
        super::reader::Item::Record { header, .. } => Some(header.id.index.0),
        super::reader::Item::Damage(damage) => panic!("{damage}"),
        _ => None,
    });
    (entries.collect(), fs::read_dir(layout::kept_dir(&world.data())).map_or(0, Iterator::count))
}

#[test]
fn compacted_logs_are_kept_up_to_a_size_and_lead_to_the_log() {
    let mut world = World::new();
    let oldest = world.journal.as_mut().unwrap().keep_logs(1 << 30).unwrap();
    let compact = |world: &mut World| {
        (0..8).for_each(|_| world.append(2, 5));
        let last = world.log.last().0;
        world.log.take(&world.store()).unwrap();
        world.compact(last).unwrap();
        while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
        last
    };
    let first = compact(&mut world);
    let last = compact(&mut world);
    assert_eq!(readable(&world).0, (1..=last).collect::<Vec<_>>());
    assert_eq!(oldest.lock().unwrap().unwrap().index.0, 1);
    // Two thirds of it reach back to the first snapshot.
    let kept = fs::read_dir(layout::kept_dir(&world.data())).unwrap();
    let bytes: u64 = kept.map(|file| file.unwrap().metadata().unwrap().len()).sum();
    let oldest = world.journal.as_mut().unwrap().keep_logs(bytes * 2 / 3).unwrap();
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    let (entries, files) = readable(&world);
    let base = oldest.lock().unwrap().unwrap().index.0;
    assert!(base == first && entries[0] <= base + 1 && files > 0, "{base} {entries:?}");
    // A full disk, or a user who wants none of them.
    world.journal.as_mut().unwrap().keep_logs(0).unwrap();
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    assert_eq!(readable(&world).1, 0);
}

/// An older version, which keeps nothing, has run in between.
#[test]
fn no_state_before_a_gap_in_the_kept_logs_is_promised() {
    let mut world = World::new();
    let compact = |world: &mut World| {
        (0..8).for_each(|_| world.append(2, 5));
        let last = world.log.last().0;
        world.log.take(&world.store()).unwrap();
        world.compact(last).unwrap();
        while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    };
    world.journal.as_mut().unwrap().keep_logs(1 << 30).unwrap();
    compact(&mut world);
    world.close();
    world.open().unwrap();
    compact(&mut world);
    let oldest = world.journal.as_mut().unwrap().keep_logs(1 << 30).unwrap();
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    let (entries, files) = readable(&world);
    let base = oldest.lock().unwrap().unwrap().index.0;
    assert!(entries[0] > 1 && entries[0] <= base + 1 && files == 0, "{base} {entries:?} {files}");
}

#[test]
fn nothing_is_kept_of_a_log_that_a_snapshot_has_replaced() {
    let mut world = World::new();
    let oldest = world.journal.as_mut().unwrap().keep_logs(1 << 30).unwrap();
    (0..8).for_each(|_| world.append(2, 5));
    let last = world.log.last().0;
    world.log.take(&world.store()).unwrap();
    world.compact(last).unwrap();
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    assert!(readable(&world).1 > 0);
    let leader = world.log.with(3, 25);
    let (meta, bytes) = taken_elsewhere(&leader.up_to(last + 20));
    receive(&world.store(), &meta, &bytes).unwrap();
    world.install(&meta, &leader).unwrap();
    while world.journal.as_mut().unwrap().remove_old_files().unwrap() {}
    assert_eq!((readable(&world).1, oldest.lock().unwrap().unwrap().index), (0, meta.last.index));
}
