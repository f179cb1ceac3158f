//! A log for tests that grows while a command reads it.

use std::path::Path;

use bytes::BytesMut;
use raftctl_kv::codec::record::RECORD_HEADER_BYTES;
use raftctl_kv::codec::{Kind, Settings, WriteBatch, append_record};
use raftctl_raft::{ClusterId, Config, HardState, Index, LogId, Member, NodeId, Rules, StorageId, Term, WriteSeq};
use raftctl_storage::bootstrap::{Bootstrap, bootstrap};
use raftctl_storage::layout::{SEGMENT_SIZE_BYTES_MIN, data_dir};
use raftctl_storage::{Journal, JournalOptions, SyncMode};

/// Length of the payloads. Four such entries fill a segment.
const PAYLOAD_BYTES: usize = 2_500;

/// The log of a new node. It begins with the configuration.
pub struct GrowingLog {
    journal: Journal,
    last: Index,
    last_check: u32,
}

impl GrowingLog {
    /// Creates the node's directory.
    pub fn new(dir: &Path) -> GrowingLog {
        let (node, storage) = (NodeId(1), StorageId(5));
        let member = Member { id: node, name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
        let config = Config::of(vec![member], Vec::new());
        let (cluster_id, settings) = (ClusterId(9), Settings::default());
        bootstrap(dir, &Bootstrap { cluster_id, node, storage, config, settings, wall_ms: 1 }).unwrap();
        let options =
            JournalOptions { segment_size_bytes: SEGMENT_SIZE_BYTES_MIN, sync: SyncMode::None, rules: Rules::sound() };
        let (journal, recovered) = Journal::open(&data_dir(dir), options).unwrap();
        GrowingLog { journal, last: recovered.entries.last(), last_check: recovered.last_check }
    }

    /// Appends `count` entries of this term.
    pub fn append(&mut self, count: u64, term: u64) {
        for _ in 0..count {
            self.last = self.last.next();
            let id = LogId { index: self.last, term: Term(term) };
            let mut record = BytesMut::new();
            self.last_check = append_record(&mut record, self.last_check, Kind::Command, id, 1, |out| {
                out.resize(RECORD_HEADER_BYTES + PAYLOAD_BYTES, 7);
            });
            let batch = WriteBatch {
                seq: WriteSeq(id.index.0),
                hard_state: Some(HardState { term: id.term, vote: None }),
                reset_to: None,
                truncate_from: None,
                records: vec![record.freeze()],
                range: Some((id.index, id.index)),
                commit_hint: id.index.prev(),
                compact_to: None,
            };
            self.journal.write_group(&[batch]).unwrap();
        }
    }
}
