//! The check and the steps of a repair, on real files.

use std::fs;
use std::sync::Mutex;

use raftctl_kv::state_machine::InjectedDamage;
use raftctl_raft::Index;

use super::*;
use crate::disk::RealDisk;
use crate::failing_disk::FailingDisk;
use crate::snapshot_file::label::is_unverified;
use crate::snapshot_tests::World;
use crate::{OnCorruption, WriteError};

/// A node with kept logs, snapshots and several segments.
fn world() -> World {
    let mut world = World::new();
    world.journal.as_mut().unwrap().keep_logs(200_000).unwrap();
    for _ in 0..3 {
        work(&mut world);
    }
    world.append(1, 3);
    world
}

fn work(world: &mut World) {
    world.append(1, 3);
    let last = world.log.take(&world.store()).unwrap().last;
    world.compact(last.index.0).unwrap();
}

/// These nodes have no `node.yaml`.
fn check(data: &Path, cursor: Cursor, durable: Index, pace: Pace) -> (Vec<Part>, Cursor) {
    let mut reached = cursor;
    let check = FileCheck::new(Arc::new(RealDisk), disk::parent(data), pace);
    let found = check.run(cursor, durable, &mut |cursor| reached = cursor, &|_| Vec::new()).unwrap();
    (found.iter().filter(|one| !one.file.ends_with("node.yaml")).map(|one| one.part).collect(), reached)
}

fn damaged(world: &World) -> Vec<Part> {
    check(&world.data(), Cursor::default(), world.log.last(), Arc::new(|_| Ok(()))).0
}

fn files_of(world: &World) -> Vec<PathBuf> {
    let mut files = vec![layout::hard_state_file(&world.data())];
    for folder in [layout::kept_dir, layout::snapshot_dir, layout::log_dir].map(|folder| folder(&world.data())) {
        let names = RealDisk.list(&folder).unwrap();
        files.extend(names.iter().filter(|name| name.starts_with('0')).map(|name| folder.join(name)));
    }
    files
}

fn flip(path: &Path, at: usize) {
    let bytes = fs::read(path).unwrap();
    let at = at.min(bytes.len() - 50);
    RealDisk.open_for_writing(path).unwrap().write_at(&[bytes[at] ^ 1], at as u64).unwrap();
}

fn repair(world: &mut World, part: Part) -> Result<(), WriteError> {
    let store = world.store();
    let journal = world.journal.as_mut().unwrap();
    if let Part::Segment(sequence) = part {
        journal.close_segments(sequence)?;
    }
    let verified = world.log.take(&store).map_err(|source| WriteError::Snapshot { source })?.last;
    journal.remove_old_files()?;
    match part {
        Part::Segment(sequence) => journal.discard_segments(sequence, verified)?,
        Part::Snapshot(last) => journal.discard_snapshot(last, verified)?,
        _ => journal.rewrite_hard_state()?,
    }
    while journal.remove_old_files()? {}
    Ok(())
}

#[test]
fn damage_in_any_file_is_found_and_the_node_starts_after_its_repair() {
    for number in 0..files_of(&world()).len() {
        for at in [40, 5_000] {
            let mut world = world();
            let file = files_of(&world).remove(number);
            flip(&file, at);
            let found = damaged(&world);
            assert!(!found.is_empty(), "{file:?} at {at}");
            found.into_iter().for_each(|part| repair(&mut world, part).unwrap());
            assert_eq!(damaged(&world), [], "{file:?} at {at}");
            world.append(1, 1);
            world.check();
        }
    }
}

#[test]
fn writes_that_the_disk_has_dropped_are_found_and_repaired_from_memory() {
    let mut world = World::new();
    world.append(1, 1);
    let file = layout::log_dir(&world.data()).join(world.segments().pop().unwrap());
    let before = fs::read(&file).unwrap();
    world.append(1, 1);
    RealDisk.open_for_writing(&file).unwrap().write_at(&before, 0).unwrap();
    let [part @ Part::Segment(_)] = damaged(&world)[..] else { panic!("the log has lost its end") };
    repair(&mut world, part).unwrap();
    assert_eq!(damaged(&world), []);
    world.append(1, 1);
    world.check();
}

#[test]
fn a_bad_sector_is_damage_under_each_of_its_names() {
    let is_damage = |code| disk::is_medium_error(&io::Error::from_raw_os_error(code));
    assert_eq!([libc::EIO, libc::ENODATA, libc::EILSEQ, libc::EINVAL].map(is_damage), [true, true, true, false]);
}

#[test]
fn a_power_loss_during_a_repair_loses_no_entry() {
    for changes in 0.. {
        let mut world = World::new();
        world.append(1, 5);
        world.close();
        let (sequence, _) = layout::parse_segment_name(&world.segments().pop().unwrap()).unwrap();
        let (disk, faults) = FailingDisk::after(changes);
        // The second repair closes an empty segment.
        let parts = [Part::HardState, Part::Segment(sequence), Part::Segment(sequence + 1)];
        let is_done = world.open_on(disk, OnCorruption::Refuse).is_ok()
            && parts.into_iter().all(|part| repair(&mut world, part).is_ok());
        world.journal = None;
        faults.lose_power(&mut (changes + 1));
        world.check();
        if is_done {
            break;
        }
    }
}

#[test]
fn writes_truncations_and_compactions_between_any_two_reads_are_no_damage() {
    for every in [1, 2, 5, 11] {
        let world = world();
        let (data, durable) = (world.data(), world.log.last());
        let shared = Mutex::new((world, 0));
        let pace = move |_| {
            let (world, reads) = &mut *shared.lock().unwrap();
            *reads += 1;
            if *reads % every == 0 {
                world.append(1, 2);
                let batch = world.batch();
                let kept = world.log.last().0 - 1;
                world.become_log(&world.log.up_to(kept).with(1, 2), batch, kept + 1).unwrap();
                work(world);
            }
            Ok(())
        };
        assert_eq!(check(&data, Cursor::default(), durable, Arc::new(pace)).0, [], "after every {every} reads");
    }
}

#[test]
fn a_check_continues_at_its_cursor_which_never_passes_damage() {
    let world = world();
    let from = |cursor| check(&world.data(), cursor, world.log.last(), Arc::new(|_| Ok(())));
    let (_, end) = from(Cursor::default());
    flip(&layout::kept_dir(&world.data()).join(layout::segment_name(1, Index(1))), 5_000);
    assert_eq!(from(end).0, []);
    assert_eq!(from(from(Cursor::default()).1).0, [Part::Segment(1)]);
}

#[test]
fn a_refused_read_is_neither_damage_nor_a_pass() {
    let world = world();
    let pace = Arc::new(|_| Err(io::ErrorKind::PermissionDenied.into()));
    let check = FileCheck::new(Arc::new(RealDisk), disk::parent(&world.data()), pace);
    assert!(check.run(Cursor::default(), Index(0), &mut |_| {}, &|_| Vec::new()).is_err());
}

#[test]
fn a_damaged_state_is_written_only_as_marked_evidence() {
    let world = world();
    let before = world.snapshots();
    let head = world.log.head();
    for damage in [InjectedDamage::Value, InjectedDamage::Session] {
        let mut image = world.log.image();
        assert!(image.inject(damage, 0));
        let error = world.store().write(&head, &image).unwrap_err();
        assert!(error.to_string().contains("the state in memory is damaged"), "{error}");
        assert_eq!(world.snapshots(), before);
        world.store().write_evidence(&head, &image.salvaged()).unwrap();
        assert!(is_unverified(&RealDisk, &world.store().evidence().path_of(head.last)).unwrap());
    }
}
