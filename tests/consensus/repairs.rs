//! Starting a node never reduces what can be recovered from its directory, wherever the damage is.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{Numbering, Target};
use raftctl_inspect::stopped_nodes::StoppedNodes;
use raftctl_inspect::survivor::survivor;
use raftctl_kv::codec::entry::encode_command;
use raftctl_kv::codec::{Kind, Loaded, RecordHeader, Settings, WriteBatch, append_record};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::{ClusterId, Config, Index, LogId, Member, NodeId, Rules, StorageId, WriteSeq};
use raftctl_simulator::sim::disk::SimDisk;
use raftctl_simulator::sim::rng::SeededRng;
use raftctl_storage::bootstrap::{Bootstrap, bootstrap_on};
use raftctl_storage::disk::{Disk, replace};
use raftctl_storage::reader::Item;
use raftctl_storage::{Journal, JournalOptions, OnCorruption, OpenError, Recovered, SnapshotHead, SyncMode, layout};

const NODE: &str = "/simulated/n1";
const CLUSTER: ClusterId = ClusterId(7);
const ENTRIES: u64 = 16;

/// The entries after which a node has taken snapshots, and the one up to which it has compacted its log.
const PASTS: [(&[u64], u64); 4] = [(&[], 0), (&[7], 0), (&[6, 11], 5), (&[3, 11, 14], 10)];

#[test]
fn a_start_hides_nothing_wherever_the_damage_is() {
    let repairs = super::cores::on_all_cores(&PASTS, |(snapshots, compacted)| {
        let node = Node::with_past(snapshots, *compacted);
        let is_repaired = |damage: &Damage| {
            let node = node.damaged(damage);
            node.check_start(None, &format!("{snapshots:?} {damage:?}"));
            node.source().is_recovering()
        };
        node.damages(&mut SeededRng::new(*compacted)).into_iter().filter(is_repaired).count()
    });
    assert!(repairs.iter().all(|count| *count > 10), "{repairs:?}");
}

#[test]
#[ignore = "thorough"]
fn a_start_hides_nothing_if_it_is_killed_or_finds_more_damage() {
    let nodes = PASTS.map(|(snapshots, compacted)| Node::with_past(snapshots, compacted));
    super::cores::on_all_cores(&(0..120).collect::<Vec<u64>>(), |seed| {
        let mut rng = SeededRng::new(*seed);
        let (mut node, mut story) = (rng.pick(&nodes).clone(), format!("seed {seed}"));
        for _ in 0..2 {
            let damages = node.damages(&mut rng);
            let (damage, changes) = (rng.pick(&damages), rng.below(40) as u32);
            node = node.damaged(damage);
            story += &format!(", {damage:?}, killed after {changes} changes");
            node.check_start(Some(changes), &story);
            story += ", started";
            node.check_start(None, &story);
        }
    });
}

/// A node removes that segment if its disk is nearly full, and version 0.2.0 always did.
#[test]
fn later_writes_are_found_without_the_segment_that_was_cut() {
    let node = Node::with_past(&[7], 0);
    let sixth = node.source().entries().unwrap().flatten().nth(5).unwrap();
    let node = node.damaged(&Damage::Flip(sixth.file.to_path_buf(), sixth.offset + 50));
    node.check_start(None, "damage before the snapshot");
    let mut replaced = node.source().segment_names();
    replaced.pop();
    assert!(replaced.iter().any(|segment| *segment.path == *sixth.file));
    replaced.iter().for_each(|segment| node.disk.remove(&segment.path).unwrap());
    assert!(node.recoverable().is_superset(&[(Way::Recover, ENTRIES), (Way::Restore, ENTRIES)].into()));
}

#[test]
fn the_old_log_is_removed_once_a_leader_has_repaired_the_node() {
    let node = Node::with_past(&[11], 0);
    let sixth = node.source().entries().unwrap().flatten().nth(5).unwrap();
    let node = node.damaged(&Damage::Flip(sixth.file.to_path_buf(), sixth.offset + 50));
    let (mut journal, _) = node.start().unwrap();
    assert!(node.source().segment_names().len() > 1);
    layout::end_recovery_on(&node.disk, &layout::data_dir(Path::new(NODE))).unwrap();
    while journal.remove_old_files().unwrap() {}
    assert_eq!(node.source().segment_names().len(), 1);
}

#[derive(Debug)]
enum Damage {
    Flip(PathBuf, u64),
    Remove(PathBuf),
}

/// The commands that get a state out of a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    Recover,
    Restore,
    RestoreWithBackup,
}

/// One of three voters, which is stopped.
#[derive(Clone)]
struct Node {
    disk: SimDisk,
    /// The true state after each entry, beginning with entry 1.
    states: Vec<Loaded>,
}

impl Node {
    fn founded() -> Node {
        let member = |id: u64| {
            let (name, address) = (format!("n{id}"), format!("127.0.0.1:{id}"));
            Member { id: NodeId(id), name, address, storage: StorageId(id.into()) }
        };
        let (config, settings) = (Config::of((1..=3).map(member).collect(), Vec::new()), Settings::default());
        let founding =
            Bootstrap { cluster_id: CLUSTER, node: NodeId(1), storage: StorageId(1), config, settings, wall_ms: 1 };
        let disk = SimDisk::new();
        bootstrap_on(&disk, Path::new(NODE), &founding).unwrap();
        let file = include_bytes!("../formats/kept-logs/alone/node.yaml");
        replace(&disk, &Path::new(NODE).join("node.yaml"), file).unwrap();
        Node { disk, states: Vec::new() }
    }

    fn with_past(snapshots: &[u64], compacted: u64) -> Node {
        let mut node = Node::founded();
        let (mut journal, found) = node.start().unwrap();
        let mut link = found.last_check;
        node.states.push(survivor(&node.source(), &|_| {}).unwrap().loaded);
        for index in 2..=ENTRIES {
            let put = Command { key: vec![index as u8], operation: Operation::Put { value: vec![b'v'; 300] } };
            let mut record = BytesMut::new();
            append_record(&mut record, link, Kind::Command, LogId::new(index, 1), index, |out| {
                encode_command(&put, out)
            });
            link = RecordHeader::peek(&record, Index(index)).unwrap().check;
            let batch = WriteBatch {
                seq: WriteSeq(index),
                hard_state: None,
                reset_to: None,
                truncate_from: None,
                records: vec![record.freeze()],
                range: Some((Index(index), Index(index))),
                commit_hint: Index(index - 1),
                compact_to: (index == ENTRIES && compacted > 0).then_some(Index(compacted)),
            };
            journal.write_group(&[batch]).unwrap();
            let state = survivor(&node.source(), &|_| {}).unwrap().loaded;
            if snapshots.contains(&index) {
                journal
                    .snapshots()
                    .write(&SnapshotHead::new(&state.meta, state.settings.clone()), &state.image)
                    .unwrap();
            }
            node.states.push(state);
        }
        while journal.remove_old_files().unwrap() {}
        journal.close().unwrap();
        node
    }

    /// What a node does with its files when it starts, and then waits in vain for a leader.
    fn start(&self) -> Result<(Journal, Recovered), OpenError> {
        let options = JournalOptions { segment_size_bytes: 6_000, sync: SyncMode::Always, rules: Rules::sound() };
        let data = layout::data_dir(Path::new(NODE));
        let (mut journal, found) =
            Journal::open_as(Arc::new(self.disk.clone()), &data, options, OnCorruption::Recover)?;
        journal.keep_logs(1 << 20).unwrap();
        while journal.remove_old_files().map_err(|source| OpenError::Install { source })? {}
        Ok((journal, found))
    }

    fn source(&self) -> Source {
        Source::on(Arc::new(self.disk.clone()), NODE)
    }

    /// A wrong byte in each header, record, marker and snapshot, and the loss of each file.
    fn damages(&self, rng: &mut SeededRng) -> Vec<Damage> {
        let mut damages = Vec::new();
        for item in self.source().walk().unwrap() {
            let (file, offset, length) = match item {
                Item::Segment(segment) => {
                    damages.push(Damage::Remove(segment.file.to_path_buf()));
                    (segment.file, 0, 84)
                }
                Item::Record { file, offset, header, .. } => (file, offset, header.total_bytes() as u64),
                Item::Marker { file, offset, .. } => (file, offset, 48),
                _ => continue,
            };
            damages.push(Damage::Flip(file.to_path_buf(), offset + rng.below(length)));
        }
        for snapshot in self.source().snapshots() {
            let length = self.disk.open(&snapshot.path).unwrap().length_bytes().unwrap();
            damages.extend([20, length - 40].map(|offset| Damage::Flip(snapshot.path.clone(), offset)));
            damages.push(Damage::Remove(snapshot.path));
        }
        damages
    }

    fn damaged(&self, damage: &Damage) -> Node {
        let disk = self.disk.image();
        match damage {
            Damage::Remove(path) => disk.remove(path).unwrap(),
            Damage::Flip(path, offset) => {
                let (file, mut byte) = (disk.open_for_writing(path).unwrap(), [0]);
                file.read_at(&mut byte, *offset).unwrap();
                file.write_at(&[byte[0] ^ 0x10], *offset).unwrap();
            }
        }
        Node { disk, states: self.states.clone() }
    }

    /// The entries whose states each command can reach. Checks that these states are the true ones.
    fn recoverable(&self) -> BTreeSet<(Way, u64)> {
        let checked = |found: Loaded| {
            let index = found.meta.last.index.0;
            let digest = |state: &Loaded| state.image.map().digest();
            assert!(index == 0 || digest(&found) == digest(&self.states[index as usize - 1]), "entry {index}");
            index
        };
        let recovered = survivor(&self.source(), &|_| {}).map_or(0, |survivor| checked(survivor.loaded));
        let mut reached: BTreeSet<_> = (1..=recovered).map(|index| (Way::Recover, index)).collect();
        let logs = self.source().with_unrepaired().unwrap();
        for (way, backup) in
            [(Way::Restore, None), (Way::RestoreWithBackup, Some(("backup", CLUSTER, &self.states[8])))]
        {
            let nodes = StoppedNodes::read(&logs, backup, &|_| {}).unwrap();
            for number in 1..=ENTRIES {
                let target = Target::Revision { number, numbering: Numbering::Index, is_before: false };
                reached.extend(nodes.state(target, ENTRIES, &|_| {}).map(|found| (way, checked(found.state.loaded))));
            }
        }
        reached
    }

    /// Starts the node, and kills it after this many changes to its disk.
    fn check_start(&self, killed_after: Option<u32>, story: &str) {
        let before = self.recoverable();
        killed_after.inspect(|changes| self.disk.cut_off_after(*changes));
        // A start that fails must not lose anything either.
        let outcome = self.start().map(drop);
        self.disk.plug_in();
        let lost = &before - &self.recoverable();
        assert!(lost.is_empty(), "{story}: {outcome:?} has lost {lost:?}: {:#?}", self.disk.files());
    }
}
