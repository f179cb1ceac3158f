//! What the journal promises, shown on real files: round trips, torn tails, damage, truncation, failure.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_kv::codec::entry::encode_config;
use raftctl_kv::codec::{Kind, RECORD_HEADER_BYTES, Settings, WriteBatch, append_record};
use raftctl_raft::{ClusterId, Config, HardState, Index, LogId, Member, NodeId, Rules, StorageId, Term, WriteSeq};

use crate::aligned_buffer::BLOCK_BYTES;
use crate::archive::{Archive, BUNDLE_ROOT};
use crate::bootstrap::{self, Bootstrap};
use crate::disk::RealDisk;
use crate::hard_state;
use crate::in_use;
use crate::journal::{Journal, JournalOptions};
use crate::layout::{self, SyncMode};
use crate::reader::{self, Damage, Item};
use crate::recovery::{OpenError, Recovered};
use crate::segment::{MARKER_BYTES, SEGMENT_HEADER_BYTES};
use crate::ustar::Writer;

const OPTIONS: JournalOptions =
    JournalOptions { segment_size_bytes: 64 * 1024, sync: SyncMode::Always, rules: Rules::sound() };

struct Bench {
    _folder: tempfile::TempDir,
    data: PathBuf,
    last: LogId,
    check: u32,
    seq: u64,
}

fn config() -> Config {
    let (id, storage) = (NodeId(1), StorageId(5));
    Config::of(vec![Member { id, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage }], Vec::new())
}

impl Bench {
    fn new() -> Bench {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("n1");
        let founding = Bootstrap {
            cluster_id: ClusterId(9),
            node: NodeId(1),
            storage: StorageId(5),
            config: config(),
            settings: Settings::default(),
            wall_ms: 1,
        };
        bootstrap::bootstrap(&dir, &founding).unwrap();
        let mut bench = Bench { _folder: folder, data: layout::data_dir(&dir), last: LogId::ZERO, check: 0, seq: 0 };
        let (journal, _) = bench.open();
        journal.close().unwrap();
        bench
    }

    fn open(&mut self) -> (Journal, Recovered) {
        let (journal, recovered) = Journal::open(&self.data, OPTIONS).unwrap();
        self.last = LogId { index: recovered.entries.last(), term: recovered.entries.last_id().unwrap().term };
        self.check = recovered.last_check;
        self.seq = 0;
        (journal, recovered)
    }

    /// A batch of entries after the present end, each with a payload of `size` bytes.
    fn batch(&mut self, term: u64, count: u64, size: usize) -> WriteBatch {
        let mut buffer = BytesMut::new();
        let first = self.last.index.next();
        for _ in 0..count {
            self.last = LogId { index: self.last.index.next(), term: Term(term) };
            let fill = u8::try_from(self.last.index.0 % 251).unwrap();
            self.check = append_record(&mut buffer, self.check, Kind::Command, self.last, 7, |out| {
                out.resize(out.len() + size, fill);
            });
        }
        self.seq += 1;
        WriteBatch {
            seq: WriteSeq(self.seq),
            hard_state: None,
            reset_to: None,
            truncate_from: None,
            records: vec![buffer.freeze()],
            range: Some((first, self.last.index)),
            commit_hint: Index(1),
            compact_to: None,
        }
    }

    /// A batch with an entry that changes the settings.
    fn settings_batch(&mut self, settings: &Settings) -> WriteBatch {
        let mut batch = self.batch(1, 0, 0);
        let mut record = BytesMut::new();
        self.last.index = self.last.index.next();
        self.check = append_record(&mut record, self.check, Kind::Config, self.last, 7, |out| {
            encode_config(&config(), settings, out);
        });
        (batch.records, batch.range) = (vec![record.freeze()], Some((self.last.index, self.last.index)));
        batch
    }

    fn segments(&self) -> Vec<PathBuf> {
        let mut all: Vec<PathBuf> =
            fs::read_dir(layout::log_dir(&self.data)).unwrap().map(|entry| entry.unwrap().path()).collect();
        // A spare segment appears when it is ready, and does not count.
        all.retain(|path| path.extension().is_some_and(|ending| ending == "seg"));
        all.sort();
        all
    }
}

fn term_two() -> Option<HardState> {
    Some(HardState { term: Term(2), vote: Some(NodeId(1)) })
}

#[test]
fn written_entries_are_found_again_after_a_close_and_after_a_kill() {
    let mut bench = Bench::new();
    let (mut journal, found) = bench.open();
    assert_eq!((found.entries.len(), found.hard_state.term, journal.notes().len()), (1, Term(1), 0));
    let mut first = bench.batch(2, 3, 100);
    first.hard_state = term_two();
    let second = bench.batch(2, 2, 50);
    assert_eq!(journal.write_group(&[first.clone(), second]).unwrap(), WriteSeq(2));
    drop(journal);
    let (journal, found) = bench.open();
    assert_eq!(found.entries.last(), Index(6));
    assert_eq!(found.hard_state, term_two().unwrap());
    assert_eq!(found.tail.len(), 6);
    assert_eq!(found.tail[1], first.records[0].slice(..RECORD_HEADER_BYTES + 100));
    assert!(!journal.notes().is_empty(), "a kill is not a clean close");
    let read = journal.reader().read(Index(2), Index(4), usize::MAX).unwrap();
    assert_eq!(read, first.records[0]);
    journal.close().unwrap();
    let (journal, found) = bench.open();
    assert_eq!((found.entries.last(), journal.notes().len()), (Index(6), 0));
}

/// Entries that are not committed may be replaced, and then the settings before them are in force again.
#[test]
fn settings_are_kept_back_to_the_newest_that_are_committed() {
    let [first, second, third] =
        [1_000, 2_000, 3_000].map(|size| Settings { max_value_size: size, ..Settings::default() });
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    for settings in [&first, &second, &third] {
        let mut batch = bench.settings_batch(settings);
        batch.commit_hint = Index(batch.seq.0.min(2));
        journal.write_group(&[batch]).unwrap();
    }
    drop(journal);
    let (_, found) = bench.open();
    assert_eq!(found.settings, third);
    assert_eq!(found.older_settings, [(Index(2), first), (Index(3), second)]);
}

#[test]
fn syncs_of_the_log_are_timed() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let latency = journal.sync_latency();
    let before = latency.counts();
    let batch = bench.batch(1, 1, 10);
    journal.write_group(&[batch]).unwrap();
    assert_ne!(latency.counts(), before);
}

/// `docs/internals/formats.md` names this figure: what a put costs on disk and network, besides its key and value.
#[test]
fn a_put_takes_at_most_32_bytes_over_key_and_value() {
    const BATCH: u64 = 64;
    // An encoded put is five bytes longer than its key and value; `codec::entry` has a test of that.
    const KEY_AND_VALUE_BYTES: usize = 16 + 256;
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let segment = bench.segments().pop().unwrap();
    let used = || fs::read(&segment).unwrap().iter().rposition(|byte| *byte != 0).unwrap();
    let mut write = |number: u64| {
        let batch = bench.batch(1, BATCH, KEY_AND_VALUE_BYTES + 5);
        assert_eq!(journal.write_group(&[batch]).unwrap(), WriteSeq(number));
        used()
    };
    let bytes = write(1).abs_diff(write(2)) as f64 / BATCH as f64;
    assert_eq!(bytes - KEY_AND_VALUE_BYTES as f64, 31.75);
}

/// Reported for etcd: https://github.com/etcd-io/etcd/issues/5230
#[test]
fn a_log_cut_at_every_byte_of_its_unsynced_tail_opens_with_all_that_was_synced() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let mut synced = bench.batch(2, 2, 30);
    synced.hard_state = term_two();
    journal.write_group(&[synced]).unwrap();
    let segment = bench.segments().pop().unwrap();
    let tail = bench.batch(2, 3, 20);
    journal.write_group(std::slice::from_ref(&tail)).unwrap();
    drop(journal);
    let after = fs::read(&segment).unwrap();
    let length = tail.records[0].len();
    let start = after.windows(length).position(|window| window == &tail.records[0][..]).unwrap();
    for cut in 0..=length {
        let mut image = after.clone();
        image[start + cut..].fill(0);
        fs::write(&segment, &image).unwrap();
        let (journal, found) =
            Journal::open(&bench.data, OPTIONS).unwrap_or_else(|error| panic!("cut at {cut}: {error}"));
        let whole = cut / (RECORD_HEADER_BYTES + 20);
        assert_eq!(found.entries.last(), Index(3 + whole as u64), "cut at {cut}");
        drop(journal);
        let (_journal, again) = Journal::open(&bench.data, OPTIONS).unwrap();
        assert_eq!(again.entries.last(), found.entries.last(), "what recovery kept it keeps");
        fs::write(&segment, &after).unwrap();
    }
}

/// Flips a bit of each byte in use: a node must never start as if nothing had happened.
#[test]
fn a_flipped_bit_in_a_cleanly_closed_directory_is_refused_by_name_and_place() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let mut batch = bench.batch(2, 2, 10);
    batch.hard_state = term_two();
    journal.write_group(&[batch]).unwrap();
    journal.close().unwrap();
    let segment = bench.segments().pop().unwrap();
    let records = SEGMENT_HEADER_BYTES..live_end(&segment);
    let header = (0..96).chain(SEGMENT_HEADER_BYTES - 4..SEGMENT_HEADER_BYTES);
    flip_each(&bench.data, &segment, header.chain(records));
    let hard_state = layout::hard_state_file(&bench.data);
    flip_each(&bench.data, &hard_state, (0..104).chain(4092..4096 + 104).chain(8188..8192));
}

#[test]
fn a_flipped_bit_in_synced_data_is_refused_after_a_kill_too() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let mut batch = bench.batch(2, 2, 10);
    batch.hard_state = term_two();
    journal.write_group(&[batch]).unwrap();
    drop(journal);
    let segment = bench.segments().pop().unwrap();
    flip_each(&bench.data, &segment, SEGMENT_HEADER_BYTES..live_end(&segment) - MARKER_BYTES);
}

/// Where the last marker ends: its last field is a small number, of which all bytes but the first are zero.
fn live_end(segment: &Path) -> usize {
    fs::read(segment).unwrap().iter().rposition(|byte| *byte != 0).unwrap() + size_of::<u64>()
}

fn flip_each(data: &Path, file: &Path, bytes: impl Iterator<Item = usize>) {
    let image = fs::read(file).unwrap();
    let in_use = layout::in_use_file(data);
    let was_in_use = in_use.exists();
    for byte in bytes {
        let mut damaged = image.clone();
        damaged[byte] ^= 1 << (byte % 8);
        fs::write(file, &damaged).unwrap();
        match Journal::open(data, OPTIONS) {
            Err(OpenError::Damaged(damage)) => assert!(damage.to_string().contains("at byte"), "{damage}"),
            Err(other) => panic!("byte {byte} of {}: {other}", file.display()),
            Ok(_) => panic!("byte {byte} of {} went unnoticed", file.display()),
        }
        assert_eq!(in_use.exists(), was_in_use, "a refused open changes nothing");
    }
    fs::write(file, &image).unwrap();
}

#[test]
fn a_replaced_tail_stays_replaced_whatever_comes_after() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let mut old = bench.batch(2, 2, 10);
    old.hard_state = term_two();
    journal.write_group(&[old]).unwrap();
    let kept = (bench.last, bench.check);
    let conflicting = bench.batch(2, 5, 10);
    journal.write_group(&[conflicting]).unwrap();
    (bench.last, bench.check) = kept;
    let mut new = bench.batch(3, 1, 10);
    new.truncate_from = Some(Index(4));
    new.hard_state = Some(HardState { term: Term(3), vote: None });
    journal.write_group(&[new]).unwrap();
    let reader = journal.reader();
    assert!(reader.read(Index(5), Index(5), 1).is_err(), "replaced entries are not read");
    drop(journal);
    let (journal, found) = bench.open();
    assert_eq!(found.entries.terms, [(Term(1), 1), (Term(2), 2), (Term(3), 1)]);
    let read = journal.reader().read(Index(2), Index(3), usize::MAX).unwrap();
    assert_eq!(read.len(), 2 * RECORD_HEADER_BYTES + 20, "what is before the cut is still read from the older segment");
}

#[test]
fn segments_roll_and_a_record_larger_than_one_has_its_own() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    for round in 0..40 {
        let mut batch = bench.batch(2, 3, 1_000);
        batch.hard_state = term_two().filter(|_| round == 0);
        journal.write_group(&[batch]).unwrap();
    }
    let large = bench.batch(2, 1, 200_000);
    journal.write_group(&[large]).unwrap();
    let small = bench.batch(2, 1, 10);
    journal.write_group(&[small]).unwrap();
    assert!(bench.segments().len() >= 4, "{} segments", bench.segments().len());
    let last = bench.last.index;
    drop(journal);
    let (journal, found) = bench.open();
    assert_eq!(found.entries.last(), last);
    let mut next = Index(1);
    while next <= last {
        let read = journal.reader().read(next, last, 10_000).unwrap();
        assert!(!read.is_empty());
        next = next + count_records(&read);
    }
    journal.close().unwrap();
    let (_journal, again) = bench.open();
    assert_eq!(again.entries.last(), last);
    let missing = bench.segments()[1].clone();
    drop(_journal);
    fs::remove_file(&missing).unwrap();
    assert!(matches!(Journal::open(&bench.data, OPTIONS), Err(OpenError::Damaged(_))), "a hole is never skipped");
}

/// Several entries come in one piece, and a segment may be full after any of them.
#[test]
fn entries_are_read_where_they_lie_while_the_log_grows() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let reader = journal.reader();
    for size in (0..40).map(|round| 900 + 17 * round) {
        let batches = [bench.batch(1, 3, size), bench.batch(1, 2, size)];
        journal.write_group(&batches).unwrap();
        for batch in &batches {
            let (first, last) = batch.range.unwrap();
            let mut read = BytesMut::new();
            for index in first.0..=last.0 {
                read.extend_from_slice(&reader.read(Index(index), Index(index), 1).unwrap());
            }
            assert_eq!(read, batch.records[0]);
        }
    }
    let segments = bench.segments();
    assert!(segments.len() > 1);
    for segment in &segments {
        assert!(live_end(segment) as u64 <= OPTIONS.segment_size_bytes, "{} is too long", segment.display());
    }
}

/// Without this note, a node could not notice at its next start that the end of the log is lost.
#[test]
fn a_clean_close_notes_how_far_the_log_was_committed() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let mut batch = bench.batch(1, 3, 10);
    batch.commit_hint = Index(1);
    journal.write_group(&[batch]).unwrap();
    let mut batch = bench.batch(1, 1, 10);
    batch.commit_hint = Index(4);
    journal.write_group(&[batch]).unwrap();
    journal.close().unwrap();
    let found = hard_state::inspect(&layout::hard_state_file(&bench.data)).unwrap();
    assert_eq!(found.choose().unwrap().slot.commit_hint, Index(4));
}

fn count_records(bytes: &Bytes) -> u64 {
    let mut count = 0;
    let mut at = 0;
    while at < bytes.len() {
        at += raftctl_kv::codec::RecordHeader::read(&bytes[at..], Index(0)).unwrap().total_bytes();
        count += 1;
    }
    count
}

#[test]
fn a_directory_has_one_writer_and_is_made_once() {
    let mut bench = Bench::new();
    let (journal, _) = bench.open();
    assert!(matches!(Journal::open(&bench.data, OPTIONS), Err(OpenError::Locked { .. })));
    journal.close().unwrap();
    let empty = bench.data.join("nothing-here");
    assert!(matches!(Journal::open(&empty, OPTIONS), Err(OpenError::NotADataDirectory { .. })));
}

/// The damage that a reader finds without opening the directory.
fn damage_when_read(data: &Path) -> Option<Damage> {
    reader::walk(data).unwrap().find_map(|item| match item {
        Item::Damage(damage) => Some(damage),
        _ => None,
    })
}

/// A node that was killed, and its newest segment.
fn killed() -> (Bench, PathBuf, Vec<u8>) {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    for size in [10, 70, 0] {
        let batch = bench.batch(1, 2, size);
        journal.write_group(&[batch]).unwrap();
    }
    drop(journal);
    let segment = bench.segments().pop().unwrap();
    let image = fs::read(&segment).unwrap();
    (bench, segment, image)
}

/// End of a log whose last piece is a marker. The marker ends with the segment's number: eight bytes, of which only the
/// first is not zero.
fn used(image: &[u8]) -> usize {
    image.iter().rposition(|byte| *byte != 0).unwrap() + 8
}

#[test]
fn a_file_that_ends_within_its_log_is_damage_and_one_that_ends_after_it_is_whole() {
    let (bench, segment, image) = killed();
    let end = used(&image);
    let inside = [0, 1, 4_095, 4_096].into_iter().chain(4_097..end + MARKER_BYTES);
    for length in inside {
        fs::write(&segment, &image[..length]).unwrap();
        match Journal::open(&bench.data, OPTIONS) {
            Err(OpenError::Damaged(damage)) => {
                assert!(damage.file.as_ref() == segment && damage.offset <= length as u64, "{length}: {damage}");
                assert_eq!(damage_when_read(&bench.data), Some(damage), "both say the same of {length} bytes");
            }
            other => panic!("a file of {length} bytes: {other:?}"),
        }
    }
    fs::write(&segment, &image[..end + MARKER_BYTES]).unwrap();
    assert_eq!(damage_when_read(&bench.data), None);
    let (journal, found) = Journal::open(&bench.data, OPTIONS).unwrap();
    assert_eq!(found.entries.last(), bench.last.index);
    drop(journal);
    assert!(fs::read(&segment).unwrap().len() > end + 2 * MARKER_BYTES, "there is room again");
}

/// Version 0.1 wrote nothing into `in-use`, and did not always keep room after its log.
#[test]
fn a_log_that_version_0_1_left_open_is_whole_where_its_file_ends() {
    let (mut bench, segment, image) = killed();
    fs::write(layout::in_use_file(&bench.data), b"").unwrap();
    fs::write(&segment, &image[..used(&image)]).unwrap();
    assert_eq!(damage_when_read(&bench.data), None);
    let last = bench.last;
    let (mut journal, _) = bench.open();
    assert_eq!(bench.last, last);
    let batch = bench.batch(1, 1, 5);
    journal.write_group(&[batch]).unwrap();
    drop(journal);
    fs::write(&segment, &fs::read(&segment).unwrap()[..used(&image) + 10]).unwrap();
    assert!(
        matches!(Journal::open(&bench.data, OPTIONS), Err(OpenError::Damaged(_))),
        "a log without room after it was cut off"
    );
}

/// A bundle may be made while the node runs, and has as much of its log as there was.
#[test]
fn a_log_in_a_bundle_is_whole_where_its_file_ends() {
    let (bench, segment, image) = killed();
    let log = format!("log/{}", segment.file_name().unwrap().to_str().unwrap());
    let mut writer = Writer::new(Vec::new(), 0);
    for (name, content) in [
        ("hard_state", fs::read(layout::hard_state_file(&bench.data)).unwrap()),
        ("in-use", fs::read(layout::in_use_file(&bench.data)).unwrap()),
        (log.as_str(), image[..used(&image)].to_vec()),
    ] {
        writer.begin(&format!("{BUNDLE_ROOT}/n1/data/{name}"), content.len() as u64).unwrap();
        writer.append(&content).unwrap();
    }
    let path = bench.data.join("bundle.tar");
    fs::write(&path, writer.finish().unwrap()).unwrap();
    let bundle = Archive::open(&RealDisk, &path).unwrap();
    let place = bundle.place("n1/data");
    let items: Vec<Item> = reader::walk_on(Arc::new(bundle), &place).unwrap().collect();
    assert!(items.len() > 6 && !items.iter().any(|item| matches!(item, Item::Damage(_))), "{items:?}");
}

/// The segments in a bundle may be older than its hard state, or newer.
#[test]
fn files_that_were_copied_from_a_running_node_may_be_of_different_times() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let hard_state = layout::hard_state_file(&bench.data);
    let older = fs::read(&hard_state).unwrap();
    for _ in 0..3 {
        let mut batch = bench.batch(2, 1, 30_000);
        (batch.hard_state, batch.commit_hint) = (term_two(), batch.range.unwrap().0.prev());
        journal.write_group(&[batch]).unwrap();
    }
    let newer = fs::read(&hard_state).unwrap();
    drop(journal);
    fs::remove_file(bench.segments().pop().unwrap()).unwrap();
    let mark = layout::in_use_file(&bench.data);
    let original = fs::read(&mark).unwrap();
    for image in [older, newer] {
        fs::write(&hard_state, image).unwrap();
        fs::write(&mark, in_use::COPIED).unwrap();
        assert_eq!(damage_when_read(&bench.data), None);
        fs::write(&mark, &original).unwrap();
        assert!(damage_when_read(&bench.data).is_some(), "a segment is missing");
    }
}

/// Each open and each close adds a marker and nothing else. The one entry of the last segment is longer than a segment
/// and ends shortly before the end of a block, so that there is no more room than there must be.
#[test]
fn room_is_kept_through_every_close_and_kill() {
    let (mut bench, _, _) = killed();
    let (mut journal, _) = bench.open();
    let batch = bench.batch(1, 1, 18 * BLOCK_BYTES - 250 - RECORD_HEADER_BYTES);
    journal.write_group(&[batch]).unwrap();
    drop(journal);
    let segment = bench.segments().pop().unwrap();
    let length = fs::metadata(&segment).unwrap().len();
    for is_closed in [true, true, false, true, false, false, true, true, true, false] {
        let (journal, _) = bench.open();
        if is_closed {
            journal.close().unwrap();
        }
        let image = fs::read(&segment).unwrap();
        let room = image.len() - used(&image);
        assert!((MARKER_BYTES..BLOCK_BYTES + 4 * MARKER_BYTES).contains(&room), "{room} bytes are left");
    }
    assert_eq!(fs::metadata(&segment).unwrap().len(), length + BLOCK_BYTES as u64, "the file has grown once");
}

#[test]
fn a_hard_state_that_knows_more_entries_than_the_log_has_is_reported_as_damage() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let first = bench.batch(1, 2, 10);
    journal.write_group(&[first]).unwrap();
    let segment = bench.segments().pop().unwrap();
    let before = fs::read(&segment).unwrap();
    let mut next = bench.batch(2, 2, 10);
    (next.hard_state, next.commit_hint) = (term_two(), Index(3));
    journal.write_group(&[next]).unwrap();
    let mut last = bench.batch(2, 1, 10);
    last.hard_state = Some(HardState { term: Term(3), vote: None });
    last.commit_hint = Index(5);
    journal.write_group(&[last]).unwrap();
    drop(journal);
    assert_eq!(damage_when_read(&bench.data), None);
    fs::write(&segment, &before).unwrap();
    let told = damage_when_read(&bench.data).expect("five entries were committed, and three are there");
    assert!(told.explanation.contains("its end was lost"), "{told}");
    match Journal::open(&bench.data, OPTIONS) {
        Err(OpenError::Damaged(damage)) => assert_eq!(damage, told),
        other => panic!("{other:?}"),
    }
}

/// If a reader did not know this place, a lost end would look like a write that was never completed.
#[test]
fn a_reader_knows_where_the_log_of_a_closed_directory_ended() {
    let mut bench = Bench::new();
    let (mut journal, _) = bench.open();
    let batch = bench.batch(1, 2, 10);
    journal.write_group(&[batch]).unwrap();
    let mut commit = bench.batch(1, 0, 0);
    (commit.records, commit.range, commit.commit_hint) = (Vec::new(), None, bench.last.index);
    journal.write_group(&[commit]).unwrap();
    journal.close().unwrap();
    assert_eq!(damage_when_read(&bench.data), None, "all entries are there and committed");
    let segment = bench.segments().pop().unwrap();
    let (mut image, end) = (fs::read(&segment).unwrap(), live_end(&segment));
    image[end - MARKER_BYTES..end].fill(0);
    fs::write(&segment, image).unwrap();
    assert!(damage_when_read(&bench.data).is_some());
}
