//! Reads a log while its node appends, truncates, compacts and installs snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _};
use std::sync::{Arc, Mutex};

use raftctl_inspect::extent::Extent;
use raftctl_inspect::reader::{ALL, Event, Reader};
use raftctl_raft::SnapshotMeta;
use raftctl_storage::disk::{Disk, DiskFile, RealDisk};
use raftctl_storage::reader::Item;

use super::*;

/// Changes a log as a node does.
struct Node {
    log: OpenLog,
    term: u64,
    /// Term and checksum of each entry, from the newest snapshot on.
    entries: BTreeMap<u64, (u64, u32)>,
    random: u64,
    /// Number of random changes that are still to come.
    changes_left: u32,
}

impl Node {
    fn open(home: &Home, kept_bytes: u64, seed: u64) -> Node {
        let mut log = OpenLog::open(&home.node(1));
        log.journal.keep_logs(kept_bytes).unwrap();
        Node { entries: BTreeMap::from([(1, (1, log.link))]), log, term: 2, random: seed, changes_left: 0 }
    }

    fn below(&mut self, limit: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) % limit
    }

    fn maybe_change(&mut self) {
        while self.changes_left > 0 && self.below(5) == 0 {
            self.changes_left -= 1;
            let (count, first) = (1 + self.below(8), self.commit() + 1);
            let index = (first < self.log.next).then(|| first + self.below(self.log.next - first));
            match (self.below(10), index) {
                (0, _) => self.install(first + count),
                (1..=2, Some(index)) => self.truncate(index),
                (3..=5, Some(index)) => self.compact(index),
                _ => self.append(count),
            }
        }
    }

    fn commit(&self) -> u64 {
        *self.entries.first_key_value().unwrap().0
    }

    /// Three entries fill a segment.
    fn append(&mut self, count: u64) {
        for _ in 0..count {
            self.log.append(&[put(self.term, "key", &"v".repeat(3_500))], self.commit());
            self.entries.insert(self.log.next - 1, (self.term, self.log.link));
        }
    }

    fn truncate(&mut self, from: u64) {
        self.term += 1;
        self.entries.split_off(&from);
        (self.log.next, self.log.link) = (from, self.entries[&(from - 1)].1);
        self.log.write(WriteBatch { truncate_from: Some(Index(from)), ..self.batch() });
        self.append(1);
    }

    fn compact(&mut self, to: u64) {
        self.entries = self.entries.split_off(&to);
        self.log.write(self.batch());
        self.snapshot();
        self.log.write(WriteBatch { compact_to: Some(Index(to)), ..self.batch() });
        while self.log.journal.remove_old_files().unwrap() {}
    }

    fn install(&mut self, last: u64) {
        self.term += 1;
        self.log.write(self.batch());
        (self.entries, self.log.next, self.log.link) = (BTreeMap::from([(last, (self.term, 7))]), last + 1, 7);
        self.log.write(WriteBatch { reset_to: Some(Box::new(self.snapshot())), ..self.batch() });
        while self.log.journal.remove_old_files().unwrap() {}
    }

    fn snapshot(&self) -> SnapshotMeta {
        let (&index, &(term, link)) = self.entries.first_key_value().unwrap();
        let mut machine = StateMachine::new(1 << 20, SessionLimits::default());
        (1..=index).for_each(|index| machine.skip(index, 0));
        let (last, config, settings) = (LogId::new(index, term), common::config(3).into(), Settings::default());
        let head = SnapshotHead { last, config, settings, config_index: Index(1), link, log_bytes: index * 3_500 };
        self.log.journal.snapshots().write(&head, &machine).unwrap()
    }

    fn batch(&self) -> WriteBatch {
        WriteBatch {
            seq: WriteSeq(0),
            hard_state: Some(HardState { term: Term(self.term), vote: None }),
            reset_to: None,
            truncate_from: None,
            records: Vec::new(),
            range: None,
            commit_hint: Index(self.commit()),
            compact_to: None,
        }
    }
}

/// A disk whose node may change the log whenever a reader lists a directory or opens a file.
struct BusyDisk(Mutex<Node>);

impl std::fmt::Debug for BusyDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("BusyDisk")
    }
}

impl Disk for BusyDisk {
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        self.0.lock().unwrap().maybe_change();
        RealDisk.list(directory)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        self.0.lock().unwrap().maybe_change();
        RealDisk.open(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        RealDisk.exists(path)
    }
}

#[test]
fn each_index_is_delivered_in_order_or_named_in_a_gap() {
    let mut seen = BTreeSet::new();
    for seed in 0..40 {
        let home = Home::new();
        let disk = Arc::new(BusyDisk(Mutex::new(Node::open(&home, [0, 60_000, 1 << 30][seed as usize % 3], seed))));
        let (node, source) = (|| disk.0.lock().unwrap(), Source::on(disk.clone(), home.node(1)));
        node().append(15);
        let extent = Extent::of(&source).unwrap();
        node().changes_left = 20;
        let mut reader = Reader::open(&source, ALL).unwrap().within(&extent);
        let (mut next, mut delivered) = (1, BTreeMap::new());
        // The first round is a listing, and the others follow the log. In the last one, the node is idle.
        for round in 0..4 {
            for event in reader.by_ref() {
                match event {
                    Event::Item(Item::Record { header, file, .. }) => {
                        assert_eq!(header.id.index.0, next, "seed {seed}");
                        delivered.insert(next, (header.id.term.0, header.check));
                        seen.extend(file.parent().unwrap().ends_with("kept").then_some("kept"));
                        next += 1;
                    }
                    Event::Gap(gap) => {
                        assert!(gap.first.0 == next && gap.is_removed, "seed {seed}: {gap} instead of {next}");
                        next = gap.last.0 + 1;
                        seen.insert("gap");
                    }
                    Event::Truncated { first, .. } => {
                        next = next.min(first.0);
                        seen.insert("truncated");
                    }
                    Event::Installed(_) => {
                        seen.insert("installed");
                    }
                    Event::Item(Item::Damage(damage)) => panic!("seed {seed}: {damage}"),
                    _ => {}
                }
                node().maybe_change();
            }
            assert!(round > 0 || next > extent.last.index.0, "seed {seed}: it ends before {next}");
            if round == 2 {
                node().append(1);
            }
            node().changes_left = if round < 2 { 5 } else { 0 };
            reader.refresh(ALL).unwrap();
        }
        let node = node();
        assert_eq!(next, node.log.next, "seed {seed}");
        assert!(node.entries.iter().skip(1).all(|(index, entry)| delivered[index] == *entry), "seed {seed}");
    }
    assert_eq!(seen.len(), 4, "{seen:?}");
}

#[test]
fn a_reader_does_not_chase_a_node_that_writes_steadily() {
    let home = Home::new();
    let mut log = OpenLog::open(&home.node(1));
    log.append(&[noop(2)], 1);
    let entries = Source::at(home.node(1)).entries().unwrap();
    assert_eq!(entries.inspect(|_| log.append(&[noop(2)], 1)).take(5).count(), 2);
}

/// Runs `log …` into a full pipe, as a pager does, while the node compacts entries up to 140 of 150.
fn in_pager(kept_bytes: u64, words: &str) -> Ran {
    let home = Home::new();
    let mut node = Node::open(&home, kept_bytes, 0);
    node.append(149);
    let mut command = home.raftctl(&words.split(' ').collect::<Vec<_>>());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut screen = vec![0; 5_000];
    child.stdout.as_mut().unwrap().read_exact(&mut screen).unwrap();
    node.compact(140);
    let open = fs::read_dir(format!("/proc/{}/fd", child.id())).into_iter().flatten().flatten();
    let open = open.filter_map(|file| fs::read_link(file.path()).ok());
    assert!(open.filter(|file| file.starts_with(home.0.path())).count() <= 3, "a slow reader holds few files");
    let mut output = child.wait_with_output().unwrap();
    output.stdout.splice(..0, screen);
    Ran::from(output)
}

#[test]
fn a_listing_in_a_pager_is_whole_or_names_its_gap() {
    for command in ["show", "show -o json", "show --csv", "show --tail 149", "show --reverse", "export"] {
        let writes = |ran: &Ran| ran.stdout.matches("put key").count();
        let whole = in_pager(1 << 30, &format!("log {command} n1"));
        assert_eq!((whole.exit, writes(&whole)), (0, 149), "{command}: {}", whole.stderr);

        let cut = in_pager(0, &format!("log {command} n1"));
        let gaps = cut.stderr.lines().filter_map(|line| line.strip_prefix("warning: n1: entries ")?.split_once(" are"));
        let gaps = gaps.filter_map(|(range, _)| range.split_once(".."));
        let missing: usize =
            gaps.map(|(first, last)| last.parse::<usize>().unwrap() + 1 - first.parse::<usize>().unwrap().max(2)).sum();
        assert!(cut.exit == 2 && missing > 0, "{command}: {}", cut.stderr);
        assert!(
            writes(&cut) + missing == 149 || cut.stdout.contains("\"complete\":false"),
            "{command}: {}",
            cut.stderr
        );
    }
}
