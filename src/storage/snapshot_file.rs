//! The bytes of a snapshot file: a header with its metadata, compressed blocks, and a trailer with a digest of all of
//! them.
//!
//! ```text
//! header | block block block … | trailer
//! block  | check, 4 | raw length, 4 | stored length, 4 | one zstd frame |
//! ```
//!
//! The file is the same for every node: it names the cluster, never a node or a directory, and travels as it is. The
//! size of the file and the trailer's digest, with what the header says, are its `SnapshotMeta`.
//!
//! Promises: a reader gets exactly what was written, or an error that names the place of the damage. Besides the image,
//! a reader needs memory for only the header and one block, whatever a file claims. An image is used only if it has the
//! length that the trailer states. `snapshot` knows where the files are and which of them count.

pub mod comparison;
pub mod label;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_kv::api::Reason;
use xxhash_rust::xxh3::Xxh3;

use crate::disk::{Disk, DiskFile, RealDisk};
use crate::layout::SyncMode;
use crate::packing::{Packer, Unpacker, packed_bytes_max};
use crate::reader::{Damage, DamageKind};
use crate::segment::{check_block, seal_block, u32_at, u64_at, u128_at};
pub use raftctl_kv::codec::Loaded;
use raftctl_kv::codec::entry::{
    ENTRY_VERSION_OF_MARKS, OfSnapshot, configure, decode_config_of_snapshot, encode_config_of_snapshot,
    unverified_mark,
};
use raftctl_kv::codec::snapshot::overview::Overview;
use raftctl_kv::codec::snapshot::{Details, Image, ImageDecoder, ImageError, ImageMemory, encode_image};
use raftctl_kv::codec::{EntryError, Settings};
use raftctl_kv::state_machine::ProgramState;
use raftctl_raft::{ClusterId, Config, Index, LogId, SnapshotMeta, Term};

/// First bytes of every snapshot file.
pub const SNAPSHOT_MAGIC: [u8; 8] = *b"RAFTSNP\n";

/// The only version this program writes and reads.
pub const SNAPSHOT_VERSION: u32 = 1;

/// Longest header that is read: a configuration of thousands of members.
pub const SNAPSHOT_HEADER_BYTES_MAX: usize = 1024 * 1024;

/// Bytes of the image in one block; the last may be shorter.
pub const SNAPSHOT_BLOCK_BYTES: usize = 256 * 1024;

/// Length of the trailer.
pub const SNAPSHOT_TRAILER_BYTES: usize = 32;

/// Number of bytes after which a growing file is synced. It is small, because the syncs of the log wait for that on the
/// same disk.
pub const SNAPSHOT_SYNC_STEP_BYTES: u64 = 4 * 1024 * 1024;

/// Longest image that is unpacked: 1 TiB. Nothing checks it when a snapshot is written, so it must be more than the
/// memory of any node holds.
pub const SNAPSHOT_IMAGE_BYTES_MAX: u64 = 1 << 40;

/// Length of the header before the configuration.
const HEADER_FIXED_BYTES: usize = 72;

const CHECK_BYTES: usize = 4;

const BLOCK_HEAD_BYTES: usize = 12;

/// Metadata of a snapshot, before there is a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotHead {
    /// The last entry the snapshot covers.
    pub last: LogId,
    /// The configuration in force at `last`; `settings` are those of the same entry (R82).
    pub config: Arc<Config>,
    pub settings: Settings,
    /// Index of the entry that holds this configuration and these settings.
    pub config_index: Index,
    /// Checksum of the record of `last`, which the next record must have as its `link`.
    pub link: u32,
    /// Encoded bytes of all entries from the first of the log to `last`.
    pub log_bytes: u64,
}

/// Why a snapshot was not written, read or installed.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("damaged: {0}")]
    Damaged(Damage),
    #[error("written by a different version: {0}")]
    Version(Damage),
    #[error("{}: the image of the state machine: {source}", path.display())]
    Image { path: PathBuf, source: ImageError },
    #[error("{}: the configuration: {source}", path.display())]
    Config { path: PathBuf, source: EntryError },
    #[error("{} belongs to cluster {found}, not to {own}", path.display())]
    OtherCluster { path: PathBuf, found: ClusterId, own: ClusterId },
    #[error("there is no snapshot of {last}")]
    Missing { last: LogId },
    #[error("{} is not the snapshot that was announced", path.display())]
    NotAsAnnounced { path: PathBuf },
    #[error("{} was to be continued at byte {expected}, not at {offset}", path.display())]
    Offset { path: PathBuf, offset: u64, expected: u64 },
}

/// Writes header, image and trailer to a new file; its end is not synced yet. Fails before the trailer if the state does
/// not have its digests.
pub(crate) fn write_file(
    file: &dyn DiskFile,
    sync: SyncMode,
    cluster: ClusterId,
    head: &SnapshotHead,
    image: &Image,
    is_unverified: bool,
) -> io::Result<SnapshotMeta> {
    let mut writer = Writer {
        file,
        sync,
        position: 0,
        synced: 0,
        digest: Xxh3::new(),
        raw: Vec::with_capacity(SNAPSHOT_BLOCK_BYTES),
        packer: Packer::new()?,
        image_bytes: 0,
    };
    // Before this version, the cluster may have members that look for all sections in the image.
    let has_details = head.config.entry_version >= ENTRY_VERSION_OF_MARKS;
    let details = if has_details { Details::of(image) } else { None };
    let in_header = details.as_ref().map(Details::encode).unwrap_or_default();
    let header = encode_header(cluster, head, in_header);
    writer.put(&if is_unverified { label::with_fields(&header, &unverified_mark()) } else { header })?;
    let mut keys = ImageDecoder::for_keys();
    encode_image(details.as_ref(), image, &mut |piece| {
        writer.image(piece)?;
        keys.feed(piece).map_err(damaged_state)
    })?;
    writer.block()?;
    keys.finish_overview().map_err(damaged_state)?;
    image.verify_beside_keys().map_err(damaged_state)?;
    let (size_bytes, digest) = writer.finish()?;
    Ok(head.meta(size_bytes, digest))
}

fn damaged_state(cause: impl std::error::Error) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        Reason::Damage.because(format!("the state in memory is damaged: {cause}")),
    )
}

/// Writes a backup that no node has taken, such as one of an earlier state. Its content is durable when this returns.
///
/// # Errors
/// The file could not be written; a part of it may be there.
pub fn write_backup(path: &Path, cluster: ClusterId, content: &Loaded) -> io::Result<SnapshotMeta> {
    let file = RealDisk.create(path)?;
    let head = SnapshotHead::new(&content.meta, content.settings.clone());
    let meta = write_file(file.as_ref(), SyncMode::Always, cluster, &head, &content.image, false)?;
    file.sync()?;
    Ok(meta)
}

/// Syncs a growing file whenever `SNAPSHOT_SYNC_STEP_BYTES` more were written.
pub(crate) fn sync_in_steps(file: &dyn DiskFile, sync: SyncMode, position: u64, synced: &mut u64) -> io::Result<()> {
    if sync == SyncMode::Always && position >= *synced + SNAPSHOT_SYNC_STEP_BYTES {
        file.sync()?;
        *synced = position;
    }
    Ok(())
}

/// A snapshot file being read from its start to its end, block by block.
pub(crate) struct Scan {
    file: Arc<dyn DiskFile>,
    path: Arc<Path>,
    pub(crate) cluster: ClusterId,
    pub(crate) head: SnapshotHead,
    /// What its header has besides the metadata.
    extra: OfSnapshot,
    header: Vec<u8>,
    position: u64,
    digest: Xxh3,
    image_bytes: u64,
    stored: Vec<u8>,
    raw: Vec<u8>,
}

/// Result of `Scan::step`.
pub(crate) enum Step {
    /// A block, whose content `unpack` gives.
    Block,
    /// The trailer, whose digest fits everything before it.
    End { size_bytes: u64, digest: u64 },
}

struct Writer<'a> {
    file: &'a dyn DiskFile,
    sync: SyncMode,
    position: u64,
    /// Everything before this was synced.
    synced: u64,
    digest: Xxh3,
    raw: Vec<u8>,
    packer: Packer,
    image_bytes: u64,
}

impl SnapshotHead {
    /// The parts of `meta` that are known before there is a file, with the settings in force at its last entry.
    pub fn new(meta: &SnapshotMeta, settings: Settings) -> SnapshotHead {
        SnapshotHead {
            last: meta.last,
            config: meta.config.clone(),
            settings,
            config_index: meta.config_index,
            link: meta.link,
            log_bytes: meta.log_bytes,
        }
    }

    pub fn meta(&self, size_bytes: u64, digest: u64) -> SnapshotMeta {
        SnapshotMeta {
            last: self.last,
            config: self.config.clone(),
            config_index: self.config_index,
            size_bytes,
            digest,
            link: self.link,
            log_bytes: self.log_bytes,
        }
    }
}

impl Writer<'_> {
    /// Takes a piece of the image; writes the blocks that it fills.
    fn image(&mut self, mut piece: &[u8]) -> io::Result<()> {
        while !piece.is_empty() {
            let room = SNAPSHOT_BLOCK_BYTES - self.raw.len();
            let (now, later) = piece.split_at(room.min(piece.len()));
            self.raw.extend_from_slice(now);
            piece = later;
            if self.raw.len() == SNAPSHOT_BLOCK_BYTES {
                self.block()?;
            }
        }
        Ok(())
    }

    fn block(&mut self) -> io::Result<()> {
        if self.raw.is_empty() {
            return Ok(());
        }
        let stored = self.packer.pack(&self.raw)?;
        let length = |bytes: usize| u32::try_from(bytes).expect("a block is far below 4 GiB").to_le_bytes();
        let mut block = vec![0; CHECK_BYTES];
        block.extend_from_slice(&length(self.raw.len()));
        block.extend_from_slice(&length(stored.len()));
        block.extend_from_slice(&stored);
        let check = crc32fast::hash(&block[CHECK_BYTES..]);
        block[..CHECK_BYTES].copy_from_slice(&check.to_le_bytes());
        self.image_bytes += self.raw.len() as u64;
        self.raw.clear();
        self.put(&block)
    }

    fn finish(mut self) -> io::Result<(u64, u64)> {
        let digest = self.digest.digest();
        self.put(&encode_trailer(self.image_bytes, digest))?;
        Ok((self.position, digest))
    }

    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_at(bytes, self.position)?;
        self.position += bytes.len() as u64;
        self.digest.update(bytes);
        sync_in_steps(self.file, self.sync, self.position, &mut self.synced)
    }
}

impl Scan {
    /// Reads and verifies the header.
    pub(crate) fn open(disk: &dyn Disk, path: &Path) -> Result<Scan, SnapshotError> {
        let failed = |source| SnapshotError::Io { path: path.to_path_buf(), source };
        let file = disk.open(path).map_err(failed)?;
        let unreadable = |source: io::Error| unreadable(path, 0, &source);
        let mut header = vec![0; HEADER_FIXED_BYTES];
        let have = file.read_at(&mut header, 0).map_err(unreadable)?;
        let length = header_length(path, &header[..have])?;
        header.resize(length, 0);
        let have = file.read_at(&mut header, 0).map_err(unreadable)?;
        let (cluster, head, extra) = decode_header(path, &header[..have])?;
        let mut digest = Xxh3::new();
        digest.update(&header);
        let position = header.len() as u64;
        let path = Arc::from(path);
        let (stored, raw) = (Vec::new(), Vec::new());
        Ok(Scan { file, path, cluster, head, extra, header, position, digest, image_bytes: 0, stored, raw })
    }

    /// Offset after the last intact block.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// Verifies the next block, or the trailer and that nothing follows it.
    pub(crate) fn step(&mut self) -> Result<Step, SnapshotError> {
        let mut head = [0; SNAPSHOT_TRAILER_BYTES];
        let have = self.read(&mut head, self.position)?;
        if have < BLOCK_HEAD_BYTES {
            return Err(self.damage("the file ends where a block or the trailer should be".to_owned()));
        }
        let (raw_bytes, stored_bytes) = (u32_at(&head, 4) as usize, u32_at(&head, 8) as usize);
        if raw_bytes == 0 {
            return self.trailer(&head[..have]);
        }
        if raw_bytes > SNAPSHOT_BLOCK_BYTES || stored_bytes > packed_bytes_max(SNAPSHOT_BLOCK_BYTES) {
            return Err(self.damage(format!("a block claims {raw_bytes} bytes, packed into {stored_bytes}")));
        }
        let mut block = std::mem::take(&mut self.stored);
        block.resize(BLOCK_HEAD_BYTES + stored_bytes, 0);
        if self.read(&mut block, self.position)? < block.len() {
            return Err(self.damage("the file ends within a block".to_owned()));
        }
        let (found, computed) = (u32_at(&block, 0), crc32fast::hash(&block[CHECK_BYTES..]));
        let is_intact = found == computed;
        if is_intact {
            self.digest.update(&block);
            self.position += block.len() as u64;
            self.image_bytes += raw_bytes as u64;
            self.raw.resize(raw_bytes, 0);
        }
        self.stored = block;
        match is_intact {
            true => Ok(Step::Block),
            false => Err(self.damage(format!("a block has checksum {found:08x}, but its bytes give {computed:08x}"))),
        }
    }

    /// Passes the whole image to `decoder`.
    fn decode(&mut self, decoder: &mut ImageDecoder, progress: &dyn Fn(u64)) -> Result<SnapshotMeta, SnapshotError> {
        let mut unpacker = Unpacker::new().map_err(|source| self.failed(source))?;
        let path = self.path.clone();
        loop {
            match self.step()? {
                Step::Block => {
                    progress(self.stored.len() as u64);
                    decoder.feed(self.unpack(&mut unpacker)?).map_err(|source| not_an_image(&path, source))?;
                }
                Step::End { size_bytes, digest } => {
                    decoder.go_on(&self.extra.sections).map_err(|source| not_an_image(&path, source))?;
                    return Ok(self.head.meta(size_bytes, digest));
                }
            }
        }
    }

    /// Checks the rest of the file, and the digests of its state.
    pub(crate) fn overview(&mut self, progress: &dyn Fn(u64)) -> Result<(SnapshotMeta, Overview), SnapshotError> {
        self.overview_by(ImageDecoder::for_overview(SNAPSHOT_IMAGE_BYTES_MAX), progress)
    }

    fn overview_by(
        &mut self,
        mut decoder: ImageDecoder,
        progress: &dyn Fn(u64),
    ) -> Result<(SnapshotMeta, Overview), SnapshotError> {
        let meta = self.decode(&mut decoder, progress)?;
        let overview = decoder.finish_overview().map_err(|source| not_an_image(&self.path, source))?;
        self.check_applied(overview.applied)?;
        Ok((meta, overview))
    }

    /// Checks that the image is as of the entry that the header names.
    fn check_applied(&self, applied: u64) -> Result<(), SnapshotError> {
        let last = self.head.last;
        if applied != last.index.0 {
            return Err(self.damage(format!("the image is as of entry {applied}, but the header says {last}")));
        }
        Ok(())
    }

    /// Unpacks the block that `step` has read last.
    fn unpack(&mut self, unpacker: &mut Unpacker) -> Result<&[u8], SnapshotError> {
        let unpacked = unpacker.unpack(&self.stored[BLOCK_HEAD_BYTES..], &mut self.raw);
        match unpacked {
            Ok(length) if length == self.raw.len() => Ok(&self.raw),
            Ok(length) => {
                Err(self.damage(format!("the block before unpacks to {length} bytes, not to {}", self.raw.len())))
            }
            Err(error) => Err(self.damage(format!("the block before cannot be unpacked: {error}"))),
        }
    }

    fn trailer(&mut self, trailer: &[u8]) -> Result<Step, SnapshotError> {
        if trailer.len() < SNAPSHOT_TRAILER_BYTES {
            return Err(self.damage("the file ends within its trailer".to_owned()));
        }
        let (found, computed) = (u32_at(trailer, 0), crc32fast::hash(&trailer[CHECK_BYTES..]));
        if found != computed {
            return Err(self.damage(format!("the trailer has checksum {found:08x}, but its bytes give {computed:08x}")));
        }
        let (stated, digest) = (u64_at(trailer, 24), self.digest.digest());
        if stated != digest {
            return Err(self.damage(format!("the file has digest {digest:016x}, but its trailer says {stated:016x}")));
        }
        let image_bytes = u64_at(trailer, 16);
        if image_bytes != self.image_bytes {
            let explanation = format!("the blocks hold {} bytes, but the trailer says {image_bytes}", self.image_bytes);
            return Err(self.damage(explanation));
        }
        let size_bytes = self.position + SNAPSHOT_TRAILER_BYTES as u64;
        let length = self.file.length_bytes().map_err(|source| self.failed(source))?;
        if length != size_bytes {
            self.position = size_bytes;
            return Err(
                self.damage(format!("the file has {length} bytes, {} of them after its end", length - size_bytes))
            );
        }
        Ok(Step::End { size_bytes, digest })
    }

    fn read(&self, buffer: &mut [u8], offset: u64) -> Result<usize, SnapshotError> {
        self.file.read_at(buffer, offset).map_err(|source| unreadable(&self.path, offset, &source))
    }

    fn failed(&self, source: io::Error) -> SnapshotError {
        SnapshotError::Io { path: self.path.to_path_buf(), source }
    }

    fn damage(&self, explanation: String) -> SnapshotError {
        SnapshotError::Damaged(Damage::new(&self.path, self.position, DamageKind::Snapshot, explanation))
    }
}

/// A node treats a snapshot with an unreadable part like a damaged one: another snapshot takes its place, or a peer's.
fn unreadable(path: &Path, offset: u64, source: &io::Error) -> SnapshotError {
    SnapshotError::Damaged(Damage::new(path, offset, DamageKind::Unreadable, source.to_string()))
}

/// Turns a failed read back into an I/O error. Users must not discard a file whose bytes may well be right.
fn for_users(error: SnapshotError) -> SnapshotError {
    match error {
        SnapshotError::Damaged(Damage { file, kind: DamageKind::Unreadable, explanation, .. }) => {
            SnapshotError::Io { path: file.to_path_buf(), source: io::Error::other(explanation) }
        }
        error => error,
    }
}

/// Verifies every byte of a file of this cluster without unpacking it.
pub(crate) fn verify_file(
    disk: &dyn Disk,
    path: &Path,
    own: ClusterId,
) -> Result<(SnapshotMeta, Arc<dyn DiskFile>), SnapshotError> {
    let mut scan = scan_own(disk, path, own)?;
    loop {
        if let Step::End { size_bytes, digest } = scan.step()? {
            return Ok((scan.head.meta(size_bytes, digest), scan.file));
        }
    }
}

/// Verifies and reads a file of any cluster.
pub fn inspect(path: &Path) -> Result<(ClusterId, Loaded), SnapshotError> {
    inspect_on(&RealDisk, path)
}

/// `inspect` on any disk.
pub fn inspect_on(disk: &dyn Disk, path: &Path) -> Result<(ClusterId, Loaded), SnapshotError> {
    inspect_with_progress(disk, path, &|_| {})
}

/// `inspect_on`, which reports the bytes of each block to `progress`.
pub fn inspect_with_progress(
    disk: &dyn Disk,
    path: &Path,
    progress: &dyn Fn(u64),
) -> Result<(ClusterId, Loaded), SnapshotError> {
    let loaded = Scan::open(disk, path).and_then(|scan| load(scan, progress));
    loaded.map(|(cluster, loaded, _)| (cluster, loaded)).map_err(for_users)
}

/// Verifies and unpacks a file of any cluster, but keeps only an overview of its state.
pub fn overview(
    disk: &dyn Disk,
    path: &Path,
    progress: &dyn Fn(u64),
) -> Result<(SnapshotMeta, Overview), SnapshotError> {
    Scan::open(disk, path).and_then(|mut scan| scan.overview(progress)).map_err(for_users)
}

/// Verifies a file of any cluster, but keeps only the state of the user's program.
pub fn program_state(path: &Path) -> Result<(SnapshotMeta, Option<ProgramState>), SnapshotError> {
    let decoder = ImageDecoder::for_program(SNAPSHOT_IMAGE_BYTES_MAX);
    let read = Scan::open(&RealDisk, path).and_then(|mut scan| scan.overview_by(decoder, &|_| {}));
    read.map(|(meta, overview)| (meta, overview.program)).map_err(for_users)
}

/// Verifies every byte of a file of any cluster, and the digests of its state, without loading that.
pub fn verify(path: &Path) -> Result<(ClusterId, SnapshotMeta), SnapshotError> {
    verify_with_progress(&RealDisk, path, &|_| {})
}

/// `verify` on any disk, which reports the bytes of each block to `progress`.
pub fn verify_with_progress(
    disk: &dyn Disk,
    path: &Path,
    progress: &dyn Fn(u64),
) -> Result<(ClusterId, SnapshotMeta), SnapshotError> {
    let mut scan = Scan::open(disk, path).map_err(for_users)?;
    let (meta, _) = scan.overview(progress).map_err(for_users)?;
    Ok((scan.cluster, meta))
}

/// Reads only the header of a file of any cluster: its metadata, but not whether the rest is intact.
pub fn read_head(path: &Path) -> Result<(ClusterId, SnapshotHead), SnapshotError> {
    read_head_on(&RealDisk, path)
}

/// `read_head` on any disk.
pub fn read_head_on(disk: &dyn Disk, path: &Path) -> Result<(ClusterId, SnapshotHead), SnapshotError> {
    Scan::open(disk, path).map(|scan| (scan.cluster, scan.head)).map_err(for_users)
}

/// The unpacked size of a snapshot as its trailer states it, without any verification.
pub fn stated_image_bytes(file: &dyn DiskFile) -> io::Result<u64> {
    Ok(u64_at(&read_trailer(file)?, 16))
}

fn read_trailer(file: &dyn DiskFile) -> io::Result<[u8; SNAPSHOT_TRAILER_BYTES]> {
    let mut trailer = [0; SNAPSHOT_TRAILER_BYTES];
    file.read_at(&mut trailer, file.length_bytes()?.saturating_sub(SNAPSHOT_TRAILER_BYTES as u64))?;
    Ok(trailer)
}

/// Approximate memory for the state in a file of any cluster. Only the first block and the trailer are read.
pub fn memory(disk: &dyn Disk, path: &Path) -> Result<ImageMemory, SnapshotError> {
    let mut scan = Scan::open(disk, path)?;
    let trailer = read_trailer(scan.file.as_ref()).map_err(|source| scan.failed(source))?;
    if u32_at(&trailer, 0) != crc32fast::hash(&trailer[CHECK_BYTES..]) || !matches!(scan.step()?, Step::Block) {
        return Err(scan.damage("the file lacks its first block or its trailer".to_owned()));
    }
    let mut unpacker = Unpacker::new().map_err(|source| scan.failed(source))?;
    Ok(ImageMemory::of(u64_at(&trailer, 16), scan.unpack(&mut unpacker)?))
}

/// Verifies and reads a file of this cluster. The second value says why its state is wrong, if a program has written it
/// that misreads the log.
pub(crate) fn load_file(
    disk: &dyn Disk,
    path: &Path,
    own: ClusterId,
) -> Result<(Loaded, Option<Damage>), SnapshotError> {
    load(scan_own(disk, path, own)?, &|_| {}).map(|(_, loaded, misread)| (loaded, misread))
}

fn scan_own(disk: &dyn Disk, path: &Path, own: ClusterId) -> Result<Scan, SnapshotError> {
    let scan = Scan::open(disk, path)?;
    match scan.cluster == own {
        true => Ok(scan),
        false => Err(SnapshotError::OtherCluster { path: path.to_path_buf(), found: scan.cluster, own }),
    }
}

fn load(mut scan: Scan, progress: &dyn Fn(u64)) -> Result<(ClusterId, Loaded, Option<Damage>), SnapshotError> {
    let mut decoder = ImageDecoder::new(SNAPSHOT_IMAGE_BYTES_MAX, scan.head.settings.max_value_size);
    let meta = scan.decode(&mut decoder, progress)?;
    let mut image = decoder.finish().map_err(|source| not_an_image(&scan.path, source))?;
    let misread = misread(&scan, &image);
    // The image of a restored cluster comes from a backup, which may have had a lower entry version and other settings
    // than the header. Those of the header are in force from the cluster's start.
    configure(&mut image, &scan.head.config, &scan.head.settings);
    scan.check_applied(image.applied())?;
    Ok((scan.cluster, Loaded { meta, settings: scan.head.settings, image }, misread))
}

fn not_an_image(path: &Path, source: ImageError) -> SnapshotError {
    match source {
        ImageError::UnknownSection { .. } | ImageError::Version { .. } => {
            SnapshotError::Version(Damage::new(path, 0, DamageKind::Version, format!("{source}")))
        }
        source => SnapshotError::Image { path: path.to_path_buf(), source },
    }
}

/// Whether a program has written this snapshot that does not understand all entries before it. Then its state is wrong,
/// though the file is intact.
fn misread(scan: &Scan, image: &Image) -> Option<Damage> {
    let SnapshotHead { config, config_index, last, .. } = &scan.head;
    let version = config.entry_version;
    // The configuration of a restored cluster begins with its snapshot.
    let is_right = *config_index == last.index || image.follows(version);
    // Programs that leave the field out understand the first version that has it, too: that changes nothing in the log.
    let knows_version = scan.extra.applied_version.max(ENTRY_VERSION_OF_MARKS) >= version;
    (!is_right || !knows_version).then(|| {
        let explanation = format!(
            "it was written by an older version of raftctl, which misreads the log's entries of version {version}"
        );
        Damage::new(&scan.path, 0, DamageKind::Snapshot, explanation)
    })
}

fn encode_header(cluster: ClusterId, head: &SnapshotHead, sections: Vec<u8>) -> Vec<u8> {
    let mut config = BytesMut::new();
    encode_config_of_snapshot(&head.config, &head.settings, sections, &mut config);
    let length = HEADER_FIXED_BYTES + config.len() + CHECK_BYTES;
    assert!(length <= SNAPSHOT_HEADER_BYTES_MAX, "a configuration is far below a megabyte");
    let u32_bytes = |number: usize| u32::try_from(number).expect("a header is far below 4 GiB").to_le_bytes();
    let mut header = vec![0; length];
    header[0..8].copy_from_slice(&SNAPSHOT_MAGIC);
    header[8..12].copy_from_slice(&SNAPSHOT_VERSION.to_le_bytes());
    header[12..16].copy_from_slice(&u32_bytes(length));
    header[16..32].copy_from_slice(&cluster.0.to_le_bytes());
    header[32..40].copy_from_slice(&head.last.index.0.to_le_bytes());
    header[40..48].copy_from_slice(&head.last.term.0.to_le_bytes());
    header[48..56].copy_from_slice(&head.config_index.0.to_le_bytes());
    header[56..64].copy_from_slice(&head.log_bytes.to_le_bytes());
    header[64..68].copy_from_slice(&head.link.to_le_bytes());
    header[68..72].copy_from_slice(&u32_bytes(config.len()));
    header[72..72 + config.len()].copy_from_slice(&config);
    seal_block(&mut header);
    header
}

fn encode_trailer(image_bytes: u64, digest: u64) -> [u8; SNAPSHOT_TRAILER_BYTES] {
    let mut trailer = [0; SNAPSHOT_TRAILER_BYTES];
    trailer[16..24].copy_from_slice(&image_bytes.to_le_bytes());
    trailer[24..32].copy_from_slice(&digest.to_le_bytes());
    let check = crc32fast::hash(&trailer[CHECK_BYTES..]);
    trailer[..CHECK_BYTES].copy_from_slice(&check.to_le_bytes());
    trailer
}

/// Length of the header, as its first bytes state it; its checksum is not verified yet.
fn header_length(path: &Path, fixed: &[u8]) -> Result<usize, SnapshotError> {
    let damage = |explanation: String| SnapshotError::Damaged(Damage::new(path, 0, DamageKind::Snapshot, explanation));
    if fixed.len() < HEADER_FIXED_BYTES {
        return Err(damage(format!("the file ends within its header, after {} bytes", fixed.len())));
    }
    if fixed[0..8] != SNAPSHOT_MAGIC {
        return Err(damage("this is not a snapshot".to_owned()));
    }
    let length = u32_at(fixed, 12) as usize;
    if !(HEADER_FIXED_BYTES + CHECK_BYTES..=SNAPSHOT_HEADER_BYTES_MAX).contains(&length) {
        return Err(damage(format!("the header claims {length} bytes")));
    }
    Ok(length)
}

fn decode_header(path: &Path, header: &[u8]) -> Result<(ClusterId, SnapshotHead, OfSnapshot), SnapshotError> {
    let damage = |kind: DamageKind, explanation: String| Damage::new(path, 0, kind, explanation);
    let length = u32_at(header, 12) as usize;
    if header.len() < length {
        let explanation = format!("the file ends within its header, after {} bytes", header.len());
        return Err(SnapshotError::Damaged(damage(DamageKind::Snapshot, explanation)));
    }
    if let Err((found, computed)) = check_block(header) {
        let explanation = format!("the header has checksum {found:08x}, but its bytes give {computed:08x}");
        return Err(SnapshotError::Damaged(damage(DamageKind::Snapshot, explanation)));
    }
    let version = u32_at(header, 8);
    if version != SNAPSHOT_VERSION {
        let explanation =
            format!("format version {version} is not supported; this binary reads version {SNAPSHOT_VERSION}");
        return Err(SnapshotError::Version(damage(DamageKind::Version, explanation)));
    }
    let config_bytes = u32_at(header, 68) as usize;
    if config_bytes != header.len() - HEADER_FIXED_BYTES - CHECK_BYTES {
        let explanation = format!("the header claims a configuration of {config_bytes} bytes");
        return Err(SnapshotError::Damaged(damage(DamageKind::Snapshot, explanation)));
    }
    let payload = &header[HEADER_FIXED_BYTES..HEADER_FIXED_BYTES + config_bytes];
    let (config, settings, extra) = decode_config_of_snapshot(payload)
        .map_err(|source| SnapshotError::Config { path: path.to_path_buf(), source })?;
    let (last, config_index) = (Index(u64_at(header, 32)), Index(u64_at(header, 48)));
    if config_index > last {
        let explanation = format!("the configuration is of entry {config_index}, after the last one, {last}");
        return Err(SnapshotError::Damaged(damage(DamageKind::Snapshot, explanation)));
    }
    let head = SnapshotHead {
        last: LogId { index: last, term: Term(u64_at(header, 40)) },
        config: Arc::new(config),
        settings,
        config_index,
        link: u32_at(header, 64),
        log_bytes: u64_at(header, 56),
    };
    Ok((ClusterId(u128_at(header, 16)), head, extra))
}

#[cfg(test)]
mod tests {
    use raftctl_kv::codec::snapshot::samples;
    use raftctl_kv::codec::{Kind, append_record};

    use super::*;

    const OWN: ClusterId = ClusterId(5);

    fn sample(values: u64, value_bytes: usize) -> (SnapshotHead, Image) {
        let mut image = samples::empty(1 << 20);
        let mut link = 0;
        for index in 1..=values {
            let mut record = BytesMut::new();
            link = append_record(&mut record, link, Kind::Command, LogId::new(index, 1), 1, |out| {
                samples::put(&index.to_be_bytes(), vec![7; value_bytes], out);
            });
            samples::apply(&mut image, &record);
        }
        let (config, settings, config_index) = (Arc::new(Config::default()), Settings::default(), Index(1));
        let last = LogId::new(values, 1);
        (SnapshotHead { last, config, settings, config_index, link, log_bytes: 4 }, image)
    }

    fn written(folder: &Path, head: &SnapshotHead, image: &Image) -> (PathBuf, SnapshotMeta) {
        let path = folder.join("file");
        let file = RealDisk.create(&path).unwrap();
        let meta = write_file(file.as_ref(), SyncMode::None, OWN, head, image, false).unwrap();
        (path, meta)
    }

    #[test]
    fn an_image_of_many_blocks_is_packed_and_comes_back() {
        let folder = tempfile::tempdir().unwrap();
        let (head, image) = sample(300, 5_000);
        let (path, meta) = written(folder.path(), &head, &image);
        assert!(meta.size_bytes < 300 * 5_000 / 10, "{} bytes", meta.size_bytes);
        let (loaded, misread) = load_file(&RealDisk, &path, OWN).unwrap();
        assert_eq!(misread, None);
        assert_eq!((&loaded.meta, &loaded.settings), (&meta, &head.settings));
        assert_eq!(loaded.image.map().facts(), image.map().facts());
        assert_eq!(verify_file(&RealDisk, &path, OWN).unwrap().0, meta);
    }

    #[test]
    fn a_label_changes_nothing_else_in_a_file_of_many_blocks() {
        let folder = tempfile::tempdir().unwrap();
        let (head, mut image) = sample(1, 1);
        let noise = (0..100_000_u64).flat_map(|number| xxhash_rust::xxh3::xxh3_64(&number.to_le_bytes()).to_le_bytes());
        image.put(2, 1, b"noise", &noise.collect::<Vec<u8>>());
        let (path, plain) = written(folder.path(), &SnapshotHead { last: LogId::new(2, 1), ..head }, &image);
        assert!(plain.size_bytes > 2 * SNAPSHOT_BLOCK_BYTES as u64);
        assert_eq!(label::read(&RealDisk, &path).unwrap(), None);
        let given = label::BackupLabel::new(Some("shop".to_owned()), 7, None);
        let labelled = label::add(&path, &given).unwrap();
        assert_eq!(label::read(&RealDisk, &path).unwrap(), Some(given));
        let (_, loaded) = inspect(&path).unwrap();
        assert_eq!((&loaded.meta, loaded.image.map().facts()), (&labelled, image.map().facts()));
        assert_eq!(SnapshotMeta { size_bytes: plain.size_bytes, digest: plain.digest, ..labelled }, plain);
    }

    /// Writes a file with valid checksums whose block claims another length than it has, so that only unpacking shows
    /// it.
    fn with_block(folder: &Path, raw_length: u32, frame: &[u8]) -> PathBuf {
        let (head, _) = sample(1, 1);
        let mut file = encode_header(OWN, &head, Vec::new());
        let mut block = vec![0; CHECK_BYTES];
        block.extend_from_slice(&raw_length.to_le_bytes());
        block.extend_from_slice(&u32::try_from(frame.len()).unwrap().to_le_bytes());
        block.extend_from_slice(frame);
        let check = crc32fast::hash(&block[CHECK_BYTES..]);
        block[..CHECK_BYTES].copy_from_slice(&check.to_le_bytes());
        file.extend_from_slice(&block);
        let mut digest = Xxh3::new();
        digest.update(&file);
        let mut trailer = [0; SNAPSHOT_TRAILER_BYTES];
        trailer[16..24].copy_from_slice(&u64::from(raw_length).to_le_bytes());
        trailer[24..32].copy_from_slice(&digest.digest().to_le_bytes());
        let check = crc32fast::hash(&trailer[CHECK_BYTES..]);
        trailer[..CHECK_BYTES].copy_from_slice(&check.to_le_bytes());
        file.extend_from_slice(&trailer);
        let path = folder.join("crafted");
        super::super::disk::replace(&RealDisk, &path, &file).unwrap();
        path
    }

    fn problem(path: &Path) -> String {
        match load_file(&RealDisk, path, OWN) {
            Err(SnapshotError::Damaged(damage)) => damage.explanation,
            Err(other) => panic!("damage was expected: {other}"),
            Ok(_) => panic!("damage was expected"),
        }
    }

    #[test]
    fn a_block_that_would_unpack_to_more_than_it_claims_is_not_unpacked() {
        let folder = tempfile::tempdir().unwrap();
        let bomb = zstd::bulk::compress(&vec![0; 64 << 20], 1).unwrap();
        assert!(bomb.len() < 10_000);
        let claimed = problem(&with_block(folder.path(), 1_000, &bomb));
        assert!(claimed.contains("cannot be unpacked"), "{claimed}");
        let honest = problem(&with_block(folder.path(), 64 << 20, &bomb));
        assert!(honest.contains("a block claims 67108864 bytes"), "{honest}");
        let short = zstd::bulk::compress(&[0; 10], 1).unwrap();
        let less = problem(&with_block(folder.path(), 1_000, &short));
        assert!(less.contains("unpacks to 10 bytes, not to 1000"), "{less}");
        let no_frame = problem(&with_block(folder.path(), 10, b"no frame at all"));
        assert!(no_frame.contains("cannot be unpacked"), "{no_frame}");
        let longest = zstd::zstd_safe::compress_bound(SNAPSHOT_BLOCK_BYTES);
        let long = problem(&with_block(folder.path(), 10, &vec![0; longest + 1]));
        assert!(long.contains("a block claims 10 bytes, packed into"), "{long}");
    }

    #[test]
    fn an_image_of_another_index_than_the_header_says_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let (head, image) = sample(3, 1);
        let head = SnapshotHead { last: LogId::new(4, 1), ..head };
        let (path, _) = written(folder.path(), &head, &image);
        assert!(problem(&path).contains("the image is as of entry 3, but the header says 4@1"));
    }

    /// Its checksums are right, but a program that does not know an entry version produces another state.
    #[test]
    fn the_snapshot_of_a_program_that_misreads_the_log_is_recognised() {
        let folder = tempfile::tempdir().unwrap();
        let head = SnapshotHead { last: LogId::new(4, 1), ..sample(3, 1).0 };
        for entry_version in [7, 10, ENTRY_VERSION_OF_MARKS, ENTRY_VERSION_OF_MARKS + 1] {
            let config = Arc::new(Config { entry_version, ..Config::default() });
            let head = SnapshotHead { config, ..head.clone() };
            for understood in [0, entry_version] {
                let mut image = sample(3, 1).1;
                image.set_entry_version(understood);
                image.skip(4, 0);
                let (path, _) = written(folder.path(), &head, &image);
                let problem = load_file(&RealDisk, &path, OWN).unwrap().1;
                assert_eq!(problem.is_some(), understood == 0, "{entry_version}: {problem:?}");
                // Such a program also drops the field of the header that it does not know.
                let mut scan = Scan::open(&RealDisk, &path).unwrap();
                scan.extra.applied_version = 0;
                let is_misread = understood == 0 || entry_version > ENTRY_VERSION_OF_MARKS;
                assert_eq!(misread(&scan, &image).is_some(), is_misread, "{entry_version}");
            }
        }
    }

    #[test]
    fn a_damaged_block_is_named_by_its_checksum_and_place() {
        let folder = tempfile::tempdir().unwrap();
        let (head, image) = sample(3, 100);
        let (path, _) = written(folder.path(), &head, &image);
        let mut bytes = std::fs::read(&path).unwrap();
        let block = u32_at(&bytes, 12) as usize;
        bytes[block + BLOCK_HEAD_BYTES + 9] ^= 1;
        std::fs::write(&path, bytes).unwrap();
        let Err(SnapshotError::Damaged(damage)) = load_file(&RealDisk, &path, OWN) else { panic!("it is damaged") };
        assert!(damage.offset == block as u64 && damage.explanation.contains("a block has checksum"), "{damage}");
    }
}
