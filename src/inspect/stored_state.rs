//! Reads how far a stopped node had come.
//!
//! It reads the two slots of the hard state, the header of the newest snapshot, and the log after that snapshot. If
//! that log is very long, it reads only the end. Data that cannot be read counts as unknown: `verify` reports the
//! errors.

use std::path::Path;
use std::time::SystemTime;

use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::decode_config;
use raftctl_raft::{Config, Index};
use raftctl_storage::reader::{self, Item};
use raftctl_storage::{hard_state, layout, snapshot_file};

use super::log::Source;

/// Size of the log after the newest snapshot above which only the newest segments are read.
const LOG_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// The state on the disk of a node. A part that cannot be read is none.
#[derive(Clone, Debug)]
pub struct StoredState {
    pub term: Option<u64>,
    /// The last entry of the newest snapshot, and when that was written.
    pub snapshot: Option<(Index, Option<SystemTime>)>,
    /// The last complete entry.
    pub durable: Option<u64>,
    /// The term of that entry, if the whole log after the snapshot was read.
    pub last_term: Option<u64>,
    /// The newest configuration, with its index.
    pub config: Option<(Index, Config)>,
}

/// Reads the directory of a node.
pub fn read(node: &Path) -> StoredState {
    let data = layout::data_dir(node);
    let slots = hard_state::inspect(&layout::hard_state_file(&data)).map(|found| found.slots);
    let term = slots.ok().and_then(|slots| slots.iter().flatten().map(|slot| slot.hard_state.term.0).max());
    let names = Source::at(&data);
    let snapshot = names.snapshots().into_iter().next();
    let snapshot_config = snapshot.as_ref().and_then(|snapshot| snapshot_file::read_head(&snapshot.path).ok());
    let snapshot_config = snapshot_config.map(|(_, head)| (head.config_index, Config::clone(&head.config)));
    let covered = snapshot.as_ref().map_or(Index(0), |snapshot| snapshot.last.index);
    let end = end_of_log(&data, covered, snapshot.as_ref().map(|snapshot| snapshot.last.term.0));
    let (durable, last_term) = (end.as_ref().map(|end| end.last.0), end.as_ref().and_then(|end| end.term));
    let config = end.and_then(|end| end.config).into_iter().chain(snapshot_config).max_by_key(|(index, _)| *index);
    let snapshot = snapshot.map(|snapshot| (snapshot.last.index, layout::snapshot_time(&data, snapshot.last)));
    StoredState { term, snapshot, durable, last_term, config }
}

struct LogEnd {
    last: Index,
    term: Option<u64>,
    /// The newest configuration after the snapshot.
    config: Option<(Index, Config)>,
}

/// `covered` and `term` belong to the last entry of the snapshot. None if the log is damaged.
fn end_of_log(data: &Path, covered: Index, mut term: Option<u64>) -> Option<LogEnd> {
    let walk = reader::walk(data).ok()?.starting_at(covered.next());
    let (mut bytes, mut from) = (0, covered.next());
    for (place, segment) in walk.segments().collect::<Vec<_>>().into_iter().rev().enumerate() {
        bytes += segment.length_bytes;
        if place > 0 && bytes > LOG_BYTES_MAX {
            break;
        }
        from = segment.header.first;
    }
    let (mut last, mut config) = (covered, None);
    for item in walk.starting_at(from) {
        match item {
            Item::Record { header, payload, .. } => {
                (last, term) = (header.id.index, Some(header.id.term.0));
                if header.kind == Kind::Config {
                    config = Some((last, decode_config(&payload).ok()?.0));
                }
            }
            Item::Damage(_) => return None,
            Item::Segment(_) | Item::Marker { .. } | Item::TornTail { .. } | Item::Dead { .. } => {}
        }
    }
    Some(LogEnd { last, term: term.filter(|_| from <= covered.next()), config })
}
