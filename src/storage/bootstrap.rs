//! Makes the data directory of a new node, once: term 1, no vote, and a log whose only entry is the configuration.
//!
//! Promises: a crash leaves a complete directory or none, and a new directory is like one that was cleanly closed.

use std::io;
use std::path::{Path, PathBuf};

use bytes::BytesMut;
use raftctl_kv::codec::entry::encode_config;
use raftctl_kv::codec::record::{LINK_ORIGIN, RECORD_HEADER_BYTES};
use raftctl_kv::codec::{Kind, Settings, append_record};
use raftctl_raft::{ClusterId, Config, FOUNDING_TERM, HardState, Index, LogId, NodeId, StorageId, Term};

use crate::disk::{self, Disk, RealDisk};
use crate::hard_state::{LogEnd, SLOT_BYTES, Slot};
use crate::layout;
use crate::segment::{Cause, Marker, SegmentHeader};

/// Content of a new data directory: the identity of the node, and the first entry of its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bootstrap {
    pub cluster_id: ClusterId,
    pub node: NodeId,
    pub storage: StorageId,
    /// The first configuration. It lists this node, too, with `storage` as its storage id.
    pub config: Config,
    pub settings: Settings,
    /// Time of entry 1; the same on all nodes, so that all store the same bytes.
    pub wall_ms: u64,
}

/// Why no data directory was made. At most an unused `data.tmp` is left behind.
#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    #[error("{} already exists and is not empty; the data of a node is created only once", path.display())]
    Exists { path: PathBuf },
    #[error("creating {}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

/// Makes `DIR/data` with term 1, no vote, and a log whose only entry is the configuration, all durable.
///
/// The directory is as after a clean close: damage to any byte of it is noticed. A crash leaves nothing or all.
///
/// # Errors
/// `Exists` when there is data already; `Io` for what the disk refused.
pub fn bootstrap(dir: &Path, new: &Bootstrap) -> Result<(), BootstrapError> {
    bootstrap_on(&RealDisk, dir, new)
}

/// `bootstrap` on any disk.
pub fn bootstrap_on(disk: &dyn Disk, dir: &Path, new: &Bootstrap) -> Result<(), BootstrapError> {
    create_data_dir(disk, dir, |data| write_first_entry(disk, data, new))
}

/// Makes `DIR/data` from what `fill` writes, completely or not at all.
pub(crate) fn create_data_dir(
    disk: &dyn Disk,
    dir: &Path,
    fill: impl FnOnce(&Path) -> io::Result<()>,
) -> Result<(), BootstrapError> {
    let data = layout::data_dir(dir);
    let failed = |source| BootstrapError::Io { path: data.clone(), source };
    if disk.exists(&data).map_err(failed)? && !disk.list(&data).map_err(failed)?.is_empty() {
        return Err(BootstrapError::Exists { path: data });
    }
    disk.create_directory(dir).map_err(failed)?;
    let temporary = disk::temporary_name(&data);
    if disk.exists(&temporary).map_err(failed)? {
        disk.remove_directory(&temporary).map_err(failed)?;
    }
    disk.create_directory(&layout::log_dir(&temporary)).map_err(failed)?;
    fill(&temporary).map_err(failed)?;
    disk.sync_directory(&layout::log_dir(&temporary)).map_err(failed)?;
    disk.sync_directory(&temporary).map_err(failed)?;
    disk.rename(&temporary, &data).map_err(failed)?;
    disk.sync_directory(dir).map_err(failed)
}

/// Writes the first segment and the hard state of a new directory, as a clean close leaves them.
fn write_first_entry(disk: &dyn Disk, data_dir: &Path, new: &Bootstrap) -> io::Result<()> {
    let mut log = BytesMut::new();
    let header = SegmentHeader {
        cluster_id: new.cluster_id,
        node: new.node,
        storage: new.storage,
        sequence: 1,
        first: Index(1),
        term_before: Term(0),
        link: LINK_ORIGIN,
        cause: Cause::Founded,
    };
    log.extend_from_slice(&header.encode());
    let mut record = BytesMut::with_capacity(RECORD_HEADER_BYTES);
    let last_check = append_record(&mut record, LINK_ORIGIN, Kind::Config, LogId::new(1, 1), new.wall_ms, |out| {
        encode_config(&new.config, &new.settings, out);
    });
    log.extend_from_slice(&record);
    let (last, offset) = (Index(1), log.len() as u64);
    let marker = Marker { sequence: 1, offset, last, last_check, commit_hint: Index(0), continued: false };
    log.extend_from_slice(&marker.encode(new.storage));
    let hard_state = HardState { term: FOUNDING_TERM, vote: None };
    write_closed(disk, data_dir, new, &header, &log, (hard_state, Index(0)))
}

/// Writes a log without entries that continues after the entry `before`, whose checksum is `link`; everything up to
/// there is committed. Like `write_first_entry`, leaves a directory as after a clean close.
pub(crate) fn write_continuing(
    disk: &dyn Disk,
    data_dir: &Path,
    new: &Bootstrap,
    before: LogId,
    link: u32,
) -> io::Result<()> {
    let (header, log) = continuing(new, 1, before, link);
    let hard_state = HardState { term: before.term, vote: None };
    write_closed(disk, data_dir, new, &header, &log, (hard_state, before.index))
}

/// The first segment of a log without entries that continues after the entry `before`, whose checksum is `link`.
pub(crate) fn continuing(new: &Bootstrap, sequence: u64, before: LogId, link: u32) -> (SegmentHeader, BytesMut) {
    let header = SegmentHeader {
        cluster_id: new.cluster_id,
        node: new.node,
        storage: new.storage,
        sequence,
        first: before.index.next(),
        term_before: before.term,
        link,
        cause: Cause::Reset,
    };
    let mut log = BytesMut::from(&header.encode()[..]);
    let (last, offset) = (before.index, log.len() as u64);
    let marker = Marker { sequence, offset, last, last_check: link, commit_hint: last, continued: false };
    log.extend_from_slice(&marker.encode(new.storage));
    (header, log)
}

/// Writes the only segment, and the hard state, which records where the segment ends.
fn write_closed(
    disk: &dyn Disk,
    data_dir: &Path,
    new: &Bootstrap,
    header: &SegmentHeader,
    log: &[u8],
    (hard_state, commit_hint): (HardState, Index),
) -> io::Result<()> {
    let name = layout::segment_name(header.sequence, header.first);
    let file = disk.create(&layout::log_dir(data_dir).join(name))?;
    file.write_at(log, 0)?;
    file.sync()?;
    let slot = Slot {
        cluster_id: new.cluster_id,
        node: new.node,
        storage: new.storage,
        counter: 1,
        hard_state,
        commit_hint,
        clean_end: Some(LogEnd { sequence: header.sequence, offset: log.len() as u64 }),
    };
    let file = disk.create(&layout::hard_state_file(data_dir))?;
    file.write_at(&slot.encode(), 0)?;
    file.write_at(&slot.encode(), SLOT_BYTES as u64)?;
    file.sync()
}
