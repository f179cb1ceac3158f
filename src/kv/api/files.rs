//! The request for the files of a node's log, from which a client finds an earlier state by itself.

/// Asks for a part of a file in the data directory of a node: `hard_state`, or a segment or a snapshot by its name, as
/// in `log/00000001-00000000000000000001.seg`. `log` and `snapshots` list the files in these directories instead, one a
/// line with its length. Logs that the node keeps only for this purpose are listed with the others.
///
/// The answer is an `Answer::SnapshotPart` with at most `SNAPSHOT_PART_BYTES_MAX` bytes, and with fewer than `length`
/// only at the end of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FilePart {
    pub name: String,
    pub offset: u64,
    pub length: u32,
}
