//! Tests of the real journal on a simulated disk, with markers at every place around the end of a sector. Few worlds
//! have one there at the moment of a fault.

use core::time::Duration;

use bytes::BytesMut;
use raftctl_kv::codec::{Kind, Settings, WriteBatch, append_record};
use raftctl_raft::{Index, LogId, NodeId, Rules, WriteSeq};
use raftctl_storage::{Journal, OnCorruption, OpenError};

use super::decay::{Decay, Exposure};
use super::disk::SECTOR_BYTES;
use super::plan::DiskPlan;
use super::process::{Clock, Machine, first_config};
use super::rng::SeededRng;

const PLAN: DiskPlan = DiskPlan {
    latency_min: Duration::ZERO,
    latency_max: Duration::ZERO,
    torn_per_million: 0,
    segment_size_bytes: 16 << 10,
    on_corruption: OnCorruption::Refuse,
};

/// A node whose log has its first entry.
struct Node {
    machine: Machine,
    journal: Journal,
    last: Index,
    check: u32,
}

impl Node {
    fn new(is_direct: bool) -> Node {
        let machine = Machine::new(NodeId(1), Clock::new(1_000_000));
        machine.disk.may_decay();
        if !is_direct {
            machine.disk.refuse_direct();
        }
        machine.create_directory(&first_config(1), &Settings::default());
        let (journal, found) = machine.open(&PLAN, Rules::sound()).expect("it was just founded");
        Node { machine, journal, last: Index(1), check: found.last_check }
    }

    /// Makes one more entry durable. Its marker is not synced yet.
    fn append(&mut self, payload_bytes: usize) {
        self.last = self.last.next();
        let (mut record, id) = (BytesMut::new(), LogId::new(self.last.0, 1));
        self.check =
            append_record(&mut record, self.check, Kind::Command, id, 1, |out| out.extend(vec![7; payload_bytes]));
        let batch = WriteBatch {
            seq: WriteSeq(self.last.0),
            hard_state: None,
            reset_to: None,
            truncate_from: None,
            records: vec![record.freeze()],
            range: Some((self.last, self.last)),
            commit_hint: Index(0),
            compact_to: None,
        };
        self.journal.persist_group(&[batch]).and_then(|_| self.journal.finish_group()).expect("the disk is sound");
    }

    /// The end of the log after a loss of power.
    fn lose_power(self, rng: &mut SeededRng) -> Result<Index, OpenError> {
        drop(self.journal);
        self.machine.disk.lose_power(rng, 0);
        self.machine.disk.plug_in();
        self.machine.open(&PLAN, Rules::sound()).map(|(_, found)| found.entries.last())
    }
}

/// Lengths of an entry that put its marker at all kinds of places in a sector, each with a few seeds.
fn cases() -> impl Iterator<Item = (usize, SeededRng)> {
    (0..SECTOR_BYTES)
        .step_by(11)
        .flat_map(|bytes| (0..4).map(move |seed| (bytes, SeededRng::stream(seed, bytes as u64))))
}

/// R62: a marker that reaches the disk before the one in front of it would make that one look damaged.
#[test]
fn a_loss_of_power_while_an_idle_node_stores_its_commit_index_is_no_damage() {
    for (is_direct, operations) in [true, false].into_iter().flat_map(|direct| (0..5).map(move |count| (direct, count)))
    {
        for (bytes, mut rng) in cases() {
            let mut node = Node::new(is_direct);
            node.append(bytes);
            node.machine.disk.cut_off_after(operations);
            // The power may fail before the end.
            let _ = node.journal.settle_commit(Index(2));
            let found = node.lose_power(&mut rng);
            assert!(matches!(found, Ok(Index(2))), "{bytes} bytes, direct: {is_direct}, {operations} steps: {found:?}");
        }
    }
}

/// R63: whatever the simulator damages, a node can know of it.
#[test]
fn a_sector_that_may_decay_never_shortens_the_log_in_silence() {
    let mut noticed = 0;
    for (how, is_direct) in [(Decay::Stale, false), (Decay::Zeroed, false), (Decay::Zeroed, true)] {
        for (bytes, mut rng) in cases() {
            let mut node = Node::new(is_direct);
            // This marker is not in the sector of the first entry, without which no log opens.
            node.append(SECTOR_BYTES + bytes);
            node.journal.settle().expect("the disk is sound");
            node.append(10);
            let exposure = node.machine.exposure();
            let in_log = |path: &str| if path.ends_with(".seg") { exposure(path) } else { Exposure::No };
            node.machine.disk.decay(how, &mut rng, in_log);
            match node.lose_power(&mut rng) {
                Ok(last) => assert_eq!(last, Index(3), "{how:?} with {bytes} bytes"),
                Err(_) => noticed += 1,
            }
        }
    }
    assert!(noticed > 50, "{noticed}");
}
