//! Repairs of damaged logs on real files: the entries before the damage stay, everything after them is set aside, and
//! the directory records that the node is recovering.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::snapshot::samples;
use raftctl_kv::codec::{Kind, RecordHeader, Settings, WriteBatch, append_record};
use raftctl_raft::{ClusterId, Config, HardState, Index, LogId, Member, NodeId, Rules, StorageId, Term, WriteSeq};

use crate::aligned_buffer::BLOCK_BYTES;
use crate::bootstrap::{self, Bootstrap};
use crate::disk::{Disk, RealDisk};
use crate::failing_disk::FailingDisk;
use crate::journal::{Journal, JournalOptions};
use crate::layout::{self, OnCorruption, SyncMode};
use crate::reader::{self, Item};
use crate::recovery::{Note, OpenError, Recovered};
use crate::snapshot_file::SnapshotHead;

/// Options without syncs: no test here cuts the power.
const OPTIONS: JournalOptions =
    JournalOptions { segment_size_bytes: layout::SEGMENT_SIZE_BYTES_MIN, sync: SyncMode::None, rules: Rules::sound() };

/// Entries in the log, the configuration among them; they fill three segments.
const ENTRIES: u64 = 12;

const PAYLOAD_BYTES: usize = 2_500;

/// A node's data directory with a log of several segments, cleanly closed.
struct Bench {
    folder: tempfile::TempDir,
    records: Vec<Bytes>,
}

impl Bench {
    fn new(members: u64) -> Bench {
        let mut bench = Bench::founded(members);
        let (mut journal, _) = bench.open(OnCorruption::Refuse).unwrap();
        for seq in 1..ENTRIES {
            let batch = bench.next_batch(seq);
            journal.write_group(&[batch]).unwrap();
        }
        journal.close().unwrap();
        bench
    }

    /// A directory whose log has only its configuration.
    fn founded(members: u64) -> Bench {
        let folder = tempfile::tempdir().unwrap();
        let founding = Bootstrap {
            cluster_id: ClusterId(9),
            node: NodeId(1),
            storage: StorageId(1),
            config: config(members),
            settings: Settings::default(),
            wall_ms: 1,
        };
        bootstrap::bootstrap(folder.path(), &founding).unwrap();
        let mut bench = Bench { folder, records: Vec::new() };
        bench.records = bench.open(OnCorruption::Refuse).unwrap().1.tail;
        bench
    }

    fn next_batch(&mut self, seq: u64) -> WriteBatch {
        let index = self.records.len() as u64 + 1;
        let link = RecordHeader::peek(self.records.last().unwrap(), Index(0)).unwrap().check;
        let mut record = BytesMut::new();
        append_record(&mut record, link, Kind::Command, LogId::new(index, 1), 1, |out| {
            out.extend_from_slice(&vec![(index % 251) as u8; PAYLOAD_BYTES]);
        });
        let record = record.freeze();
        self.records.push(record.clone());
        WriteBatch {
            seq: WriteSeq(seq),
            hard_state: None,
            reset_to: None,
            truncate_from: None,
            records: vec![record],
            range: Some((Index(index), Index(index))),
            commit_hint: Index(index - 1),
            compact_to: None,
        }
    }

    /// Writes a snapshot up to this entry.
    fn snapshot(&self, journal: &Journal, last: u64) {
        let check = RecordHeader::peek(&self.records[last as usize - 1], Index(last)).unwrap().check;
        let mut image = samples::empty(1 << 20);
        (1..=last).for_each(|index| image.skip(index, 0));
        let head = SnapshotHead {
            last: LogId::new(last, 1),
            config: Arc::new(config(3)),
            settings: Settings::default(),
            config_index: Index(last),
            link: check,
            log_bytes: 0,
        };
        journal.snapshots().write(&head, &image).unwrap();
    }

    fn data(&self) -> PathBuf {
        layout::data_dir(self.folder.path())
    }

    fn open(&self, on_corruption: OnCorruption) -> Result<(Journal, Recovered), OpenError> {
        self.open_on(Arc::new(RealDisk), on_corruption)
    }

    fn open_on(&self, disk: Arc<dyn Disk>, on_corruption: OnCorruption) -> Result<(Journal, Recovered), OpenError> {
        Journal::open_as(disk, &self.data(), OPTIONS, on_corruption)
    }

    fn segments(&self) -> Vec<PathBuf> {
        let mut found: Vec<PathBuf> =
            fs::read_dir(layout::log_dir(&self.data())).unwrap().map(|entry| entry.unwrap().path()).collect();
        found.sort();
        found
    }

    /// The segment that holds an entry, and where in it.
    fn place_of(&self, index: u64) -> (PathBuf, usize) {
        let record = &self.records[usize::try_from(index).unwrap() - 1];
        let find = |path: PathBuf| {
            let bytes = fs::read(&path).unwrap();
            let at = bytes.windows(record.len()).position(|window| window == &record[..])?;
            Some((path, at))
        };
        self.segments().into_iter().find_map(find).unwrap()
    }

    /// Opens the damaged directory and checks that exactly the entries before `first_lost` are there, now and later.
    fn expect_kept(&mut self, first_lost: u64) -> Vec<Note> {
        assert!(matches!(self.open(OnCorruption::Refuse), Err(OpenError::Damaged(_))), "it is damage");
        let before = everything_in(&self.data());
        let (journal, recovered) = self.open(OnCorruption::Recover).unwrap();
        assert_eq!(recovered.entries.last(), Index(first_lost - 1));
        assert!(recovered.is_recovering && recovered.commit_hint < Index(first_lost));
        assert_eq!(recovered.hard_state, HardState { term: Term(1), vote: None }, "term and vote are kept");
        let after = everything_in(&self.data());
        for record in &self.records {
            let is_in = |all: &[u8]| all.windows(record.len()).any(|window| window == &record[..]);
            assert!(!is_in(&before) || is_in(&after), "nothing that was readable is thrown away");
        }
        let notes = journal.notes().to_vec();
        drop(journal);

        self.records.truncate(usize::try_from(first_lost).unwrap() - 1);
        let (mut journal, again) = self.open(OnCorruption::Refuse).unwrap();
        assert!(again.is_recovering, "the directory records it");
        assert_eq!(again.entries.last(), Index(first_lost - 1), "what was set aside does not come back");
        for seq in 1..=20 {
            let batch = self.next_batch(seq);
            journal.write_group(&[batch]).unwrap();
        }
        journal.close().unwrap();
        layout::end_recovery(&self.data()).unwrap();
        let (_journal, healed) = self.open(OnCorruption::Refuse).unwrap();
        assert!(!healed.is_recovering);
        assert_eq!(healed.entries.last(), Index(first_lost + 19));
        notes
    }
}

fn config(members: u64) -> Config {
    let member = |id: u64| Member {
        id: NodeId(id),
        name: format!("n{id}"),
        address: format!("127.0.0.1:{id}"),
        storage: StorageId(u128::from(id)),
    };
    Config::of((1..=members).map(member).collect(), Vec::new())
}

fn everything_in(dir: &Path) -> Vec<u8> {
    let mut all = Vec::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { all.extend(everything_in(&path)) } else { all.extend(fs::read(&path).unwrap()) }
    }
    all
}

fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 0x10;
    fs::write(path, bytes).unwrap();
}

#[test]
fn whichever_record_is_damaged_the_ones_before_it_stay() {
    for index in 2..=ENTRIES {
        let mut bench = Bench::new(3);
        let (path, at) = bench.place_of(index);
        flip(&path, at + 60);
        let notes = bench.expect_kept(index);
        let Some(Note::Salvaged { damage, last }) = notes.iter().find(|note| matches!(note, Note::Salvaged { .. }))
        else {
            panic!("the damage is reported: {notes:?}");
        };
        assert_eq!((damage.offset, *last), (at as u64, LogId::new(index - 1, 1)));
        assert!(layout::damaged_dir(&bench.data()).join("1").is_dir(), "repairs are counted from one");
        assert!(notes.iter().any(|note| matches!(note, Note::SetAside { offset, .. } if *offset == at as u64)));
    }
}

#[test]
fn a_segment_that_is_missing_or_has_a_bad_header_ends_the_log_before_it() {
    for damage in [|path: &Path| flip(path, 20), |path: &Path| fs::remove_file(path).unwrap()] {
        for number in 1..3 {
            let mut bench = Bench::new(3);
            let path = bench.segments()[number].clone();
            let name = path.file_name().unwrap().to_str().unwrap();
            let (_, first) = layout::parse_segment_name(name).unwrap();
            damage(&path);
            bench.expect_kept(first.0);
        }
    }
}

/// Everything in this header is known otherwise, so not even peers are needed.
#[test]
fn the_first_header_of_a_log_is_written_again() {
    let damages: [fn(&Path); 3] = [
        |path| flip(path, 10),
        |path| flip(path, 4_090),
        |path| {
            let mut bytes = fs::read(path).unwrap();
            bytes[..BLOCK_BYTES].fill(0);
            fs::write(path, bytes).unwrap();
        },
    ];
    for members in [1, 3] {
        for damage in damages {
            let bench = Bench::new(members);
            damage(&bench.segments()[0]);
            assert!(matches!(bench.open(OnCorruption::Refuse), Err(OpenError::Damaged(_))));
            let (journal, recovered) = bench.open(OnCorruption::Recover).unwrap();
            assert_eq!((recovered.entries.last(), recovered.is_recovering), (Index(ENTRIES), false));
            assert!(journal.notes().iter().any(|note| matches!(note, Note::HeaderRestored { .. })));
            journal.close().unwrap();
            bench.open(OnCorruption::Refuse).unwrap();
        }
    }
}

/// After a compaction, only a snapshot knows what was before the first segment.
#[test]
fn a_log_that_cannot_be_used_begins_again_after_the_newest_intact_snapshot() {
    for damaged_snapshot in [None, Some(0), Some(1)] {
        let mut bench = Bench::new(3);
        let (mut journal, _) = bench.open(OnCorruption::Refuse).unwrap();
        for seq in 1..=8 {
            let last = bench.records.len() as u64;
            if [12, 18].contains(&last) {
                bench.snapshot(&journal, last);
            }
            let batch = WriteBatch { compact_to: (last > 12).then_some(Index(12)), ..bench.next_batch(seq) };
            journal.write_group(&[batch]).unwrap();
        }
        while journal.remove_old_files().unwrap() {}
        journal.close().unwrap();
        let snapshots = RealDisk.list(&layout::snapshot_dir(&bench.data())).unwrap();
        assert_eq!(snapshots.len(), 2);
        let path = |number: usize| layout::snapshot_dir(&bench.data()).join(&snapshots[number]);
        if let Some(number) = damaged_snapshot {
            let length = fs::metadata(path(number)).unwrap().len() as usize;
            flip(&path(number), length - 40);
        }
        let first = bench.segments().remove(0);
        flip(&first, 20);
        let expected = if damaged_snapshot == Some(1) { 12 } else { 18 };
        let (journal, recovered) = bench.open(OnCorruption::Recover).unwrap();
        assert_eq!((recovered.before_first.index, recovered.entries.last()), (Index(expected), Index(expected)));
        assert!(recovered.is_recovering && recovered.snapshot.is_some());
        assert_eq!(recovered.hard_state.term, Term(1), "term and vote are kept");
        assert!(journal.notes().iter().any(|note| matches!(note, Note::SetAside { file, .. } if **file == *first)));
        drop(journal);
        let (_, again) = bench.open(OnCorruption::Refuse).unwrap();
        assert!(again.is_recovering && again.entries.last() == Index(expected));
        if damaged_snapshot.is_some() {
            continue;
        }
        // Without any snapshot, only another node has the state.
        for number in 0..2 {
            flip(&path(number), 20);
        }
        assert!(matches!(bench.open(OnCorruption::Recover), Err(OpenError::Damaged(_))));
    }
}

/// If the log continued in the next segment, the damaged one would stay, and each start would find it again.
#[test]
fn a_log_ends_before_a_damaged_segment_even_if_the_next_one_replaces_it() {
    let mut bench = Bench::founded(3);
    let (mut journal, _) = bench.open(OnCorruption::Refuse).unwrap();
    let uncommitted = |batch: WriteBatch| WriteBatch { commit_hint: Index(1), ..batch };
    for seq in 1..ENTRIES {
        journal.write_group(&[uncommitted(bench.next_batch(seq))]).unwrap();
    }
    let replaced = bench.segments().pop().unwrap();
    let (_, first) = layout::parse_segment_name(replaced.file_name().unwrap().to_str().unwrap()).unwrap();
    bench.records.truncate(first.0 as usize - 1);
    let batch = uncommitted(bench.next_batch(ENTRIES));
    journal.write_group(&[WriteBatch { truncate_from: Some(first), ..batch }]).unwrap();
    journal.close().unwrap();
    flip(&replaced, 20);
    bench.expect_kept(first.0);
}

/// A crash may have torn the marker that follows the last entry of a full segment.
#[test]
fn nothing_is_set_aside_of_a_segment_that_ends_with_its_last_entry() {
    let mut bench = Bench::new(3);
    let bad = bench.segments()[2].clone();
    let (_, first) = layout::parse_segment_name(bad.file_name().unwrap().to_str().unwrap()).unwrap();
    let (path, at) = bench.place_of(first.0 - 1);
    let mut bytes = fs::read(&path).unwrap();
    let record_bytes = bench.records.last().unwrap().len();
    bytes[at + record_bytes..].fill(0);
    fs::write(&path, bytes).unwrap();
    flip(&bad, 20);
    let notes = bench.expect_kept(first.0);
    assert_eq!(notes.iter().filter(|note| matches!(note, Note::SetAside { .. })).count(), 1, "{notes:?}");
}

#[test]
fn damage_that_peers_cannot_repair_is_refused_and_changes_nothing() {
    let refused = |bench: &Bench| {
        let before = everything_in(&bench.data());
        let error = bench.open(OnCorruption::Recover).map(drop).expect_err("it cannot be repaired");
        assert_eq!(everything_in(&bench.data()), before, "nothing was changed");
        error
    };
    let alone = Bench::new(1);
    let (path, at) = alone.place_of(8);
    flip(&path, at + 60);
    assert!(matches!(refused(&alone), OpenError::Damaged(_)), "no other node has the log");

    let headless = Bench::new(3);
    let (path, at) = headless.place_of(1);
    flip(&path, at + 60);
    assert!(matches!(refused(&headless), OpenError::Damaged(_)), "the first configuration is gone");

    let forgetful = Bench::new(3);
    fs::remove_file(layout::hard_state_file(&forgetful.data())).unwrap();
    assert!(matches!(refused(&forgetful), OpenError::Damaged(_)), "a vote may be forgotten (R65)");
}

#[test]
fn a_disk_that_is_damaged_again_and_again_is_not_trusted() {
    let bench = Bench::new(3);
    fs::create_dir_all(layout::damaged_dir(&bench.data()).join("16")).unwrap();
    let (path, at) = bench.place_of(8);
    flip(&path, at + 60);
    assert!(matches!(bench.open(OnCorruption::Recover), Err(OpenError::Damaged(_))));
}

/// The block may be anywhere in the log, or in the zeros after it.
#[test]
fn a_node_opens_although_a_block_of_its_log_is_unreadable() {
    for (number, is_closed) in [(0, true), (1, true), (2, true), (1, false), (2, false)] {
        for block in 1.. {
            let bench = Bench::new(3);
            if !is_closed {
                drop(bench.open(OnCorruption::Refuse).unwrap());
            }
            let path = bench.segments()[number].clone();
            let image = fs::read(&path).unwrap();
            if block * BLOCK_BYTES >= image.len() {
                break;
            }
            let (disk, faults) = FailingDisk::after(u64::MAX);
            let bad = faults.make_unreadable(&path, (block * BLOCK_BYTES) as u64);
            let is_before = |index: &u64| {
                let (file, at) = bench.place_of(*index);
                file < path || file == path && at + bench.records[*index as usize - 1].len() <= bad.start as usize
            };
            let is_used = image[bad.start as usize..].iter().any(|byte| *byte != 0);
            // After a kill, the block may have held the last entries.
            let is_damage = is_used || !is_closed && number == 2;
            let kept = if is_damage { (1..=ENTRIES).take_while(is_before).count() as u64 } else { ENTRIES };
            if kept == 0 {
                assert!(matches!(bench.open_on(disk, OnCorruption::Recover), Err(OpenError::Damaged(_))));
                continue;
            }
            let (journal, recovered) = bench.open_on(disk.clone(), OnCorruption::Recover).unwrap();
            assert_eq!(
                (recovered.entries.last(), recovered.is_recovering),
                (Index(kept), is_damage),
                "{path:?} {bad:?}"
            );
            journal.close().unwrap();
            let (_, again) = bench.open_on(disk, OnCorruption::Refuse).unwrap();
            assert_eq!(again.entries.last(), Index(kept));
            let repairs = RealDisk.list(&layout::damaged_dir(&bench.data())).unwrap_or_default();
            assert_eq!(repairs, if is_damage { vec!["1"] } else { Vec::new() });
        }
    }
}

/// One unreadable block must not hide the readable records around it.
#[test]
fn a_reader_returns_every_record_outside_of_an_unreadable_block() {
    let mut bench = Bench::founded(3);
    let options = JournalOptions { segment_size_bytes: 4 << 20, ..OPTIONS };
    let (mut journal, _) = Journal::open(&bench.data(), options).unwrap();
    for seq in 1..=600 {
        let batch = bench.next_batch(seq);
        journal.write_group(&[batch]).unwrap();
    }
    drop(journal);
    let path = bench.segments().pop().unwrap();
    let (disk, faults) = FailingDisk::after(u64::MAX);
    let bad = faults.make_unreadable(&path, 900_000);
    let places = |disk: Arc<dyn Disk>| -> Vec<(u64, u64)> {
        let records = reader::walk_on(disk, &bench.data()).unwrap().filter_map(|item| match item {
            Item::Record { offset, header, .. } => Some((offset, offset + header.total_bytes() as u64)),
            _ => None,
        });
        records.collect()
    };
    let mut readable = places(Arc::new(RealDisk));
    readable.retain(|(start, end)| *end <= bad.start || *start >= bad.end);
    assert_eq!(places(disk), readable);
}

/// `data/log` may be a mount of its own, or a link to another disk.
#[test]
fn segments_are_set_aside_even_if_the_log_is_on_another_file_system() {
    let bench = Bench::new(3);
    let (disk, faults) = FailingDisk::after(u64::MAX);
    faults.has_separate_directories.store(true, Ordering::SeqCst);
    let (path, at) = bench.place_of(3);
    flip(&path, at + 60);
    let later = bench.segments().split_off(1);
    let contents: Vec<Vec<u8>> = later.iter().map(|path| fs::read(path).unwrap()).collect();
    let (_, recovered) = bench.open_on(disk, OnCorruption::Recover).unwrap();
    assert_eq!((recovered.entries.last(), bench.segments().len()), (Index(2), 1));
    let aside = layout::damaged_dir(&bench.data()).join("1");
    for (path, content) in later.iter().zip(contents) {
        assert!(fs::read(aside.join(path.file_name().unwrap())).unwrap() == content, "{path:?}");
    }
}

/// If each failed start counted as a repair, the node would soon be refused for good.
#[test]
fn starts_that_fail_during_a_repair_are_not_counted() {
    let bench = Bench::new(3);
    let (path, at) = bench.place_of(8);
    flip(&path, at + 60);
    let before = everything_in(&bench.data());
    let damaged = layout::damaged_dir(&bench.data());
    let mut starts = 0;
    while !damaged.join("1").exists() {
        let (disk, _) = FailingDisk::after(starts / 2);
        assert!(bench.open_on(disk, OnCorruption::Recover).is_err());
        starts += 1;
    }
    assert!(starts > 16, "this is more than the maximum number of repairs");
    let (_, recovered) = bench.open(OnCorruption::Recover).unwrap();
    assert_eq!(recovered.entries.last(), Index(7));
    let after = everything_in(&bench.data());
    let is_in = |all: &[u8], record: &Bytes| all.windows(record.len()).any(|window| window == &record[..]);
    assert!(bench.records.iter().all(|record| is_in(&before, record) == is_in(&after, record)));
}

/// A link to itself stands in for a file of another owner, which root could open.
#[test]
fn a_segment_that_cannot_be_opened_begins_no_repair() {
    let bench = Bench::new(3);
    let (segment, away) = (bench.segments().remove(1), bench.data().join("away"));
    fs::rename(&segment, &away).unwrap();
    std::os::unix::fs::symlink(&segment, &segment).unwrap();
    for on_corruption in [OnCorruption::Refuse, OnCorruption::Recover] {
        assert!(matches!(bench.open(on_corruption), Err(OpenError::Io { path, .. }) if path == segment));
    }
    fs::rename(&away, &segment).unwrap();
    assert!(!bench.open(OnCorruption::Refuse).unwrap().1.is_recovering);
}
