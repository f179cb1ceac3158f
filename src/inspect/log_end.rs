//! Watches how a log ends. Without the other files of its node, a truncated log looks like one that a crash has left.

use raftctl_storage::reader::Item;
use raftctl_storage::segment::{MARKER_BYTES, SEGMENT_HEADER_BYTES};

use super::log::Source;

/// What `LogEnd::may_be_missing` means, for users.
pub const MAY_BE_MISSING: &str = "may be missing: it was truncated, or a crash interrupted its last write";

/// The end of the items of a walk so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogEnd {
    /// Length of the last file.
    file_bytes: u64,
    /// Whether that file ends with its last record or marker. A node keeps zeros there, or says that the log continues
    /// in the next segment.
    is_abrupt: bool,
    is_torn: bool,
}

impl LogEnd {
    pub fn note(&mut self, item: &Item) {
        match item {
            Item::Segment(segment) => {
                self.file_bytes = segment.length_bytes;
                self.is_abrupt = self.file_bytes <= SEGMENT_HEADER_BYTES as u64;
            }
            Item::Record { offset, header, .. } => {
                self.is_abrupt = self.file_bytes <= offset + header.total_bytes() as u64;
            }
            Item::Marker { offset, marker, .. } => {
                self.is_abrupt = !marker.continued && self.file_bytes <= offset.saturating_add(MARKER_BYTES as u64);
            }
            Item::TornTail { .. } => self.is_torn = true,
            Item::Damage(_) | Item::Dead { .. } => {}
        }
    }

    /// Whether the log may have been truncated, after a walk over `source` to its end.
    pub fn may_be_missing(&self, source: &Source) -> bool {
        if !self.is_torn && !self.is_abrupt {
            return false;
        }
        let is_file = source.disk().list(&source.path).is_err();
        if source.is_of_etcd() {
            return self.is_torn && is_file;
        }
        if is_file {
            // An export says in its last line that it is complete, and a bundle leaves out the zeros after a log.
            return !source.is_export() && (self.is_torn || !source.is_bundled());
        }
        // The walk over a data directory reports a missing end as damage.
        self.is_torn && source.data_dir().is_none_or(|data| !data.starts_with(&source.path))
    }
}
