//! Fuzz targets for each decoder of bytes from a disk, a peer, a client, or a user.
//!
//! Each function promises to end without a panic for any input. When an input decodes, the function checks that the
//! result survives encoding and decoding again. The fuzzer bounds the memory (`run.sh`). Checksums would keep a fuzzer
//! from the code after them, so for such formats the first byte of an input decides whether the function corrects them
//! first.
//!
//! `cargo test` includes this file and runs it over the inputs in `corpus/`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use raftctl_cluster::spec;
use raftctl_inspect::export::Importer;
use raftctl_kv::codec::bolt::BoltReader;
use raftctl_kv::codec::client::{Arrived, RequestReader, encode_request, encode_response, split_response};
use raftctl_kv::codec::entry::{
    decode_config, decode_write, encode_config, encode_store_request, encode_update, take_order,
};
use raftctl_kv::codec::etcd_backup::{EtcdBackupError, Export, Imported, import};
use raftctl_kv::codec::frame::{Chunks, Hello, split_frame};
use raftctl_kv::codec::peer::{self, PEER_FRAME_BYTES_MAX};
use raftctl_kv::codec::record::{KIND_MAX, LINK_ORIGIN};
use raftctl_kv::codec::segment::SegmentReader;
use raftctl_kv::codec::snapshot::{ImageDecoder, encode_image};
use raftctl_kv::codec::{Entry, Kind, RECORD_HEADER_BYTES, RecordHeader, Settings, append_record, decode_entry};
use raftctl_raft::{ClusterId, Config, Index, LogId, Member, NodeId, Rules, StorageId, Term};
use raftctl_simulator::sim::disk::SimDisk;
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::disk::Disk;
use raftctl_storage::hard_state::{self, SLOT_BYTES, Slot};
use raftctl_storage::reader::{Item, walk_on};
use raftctl_storage::segment::{Marker, SEGMENT_HEADER_BYTES, SegmentHeader};
use raftctl_storage::ustar::{BLOCK_BYTES, Header};
use raftctl_storage::{Journal, JournalOptions, OnCorruption, SyncMode, layout, snapshot_file, ustar};

/// Longest script that is run: longer ones take more time and find nothing else.
const SCRIPT_BYTES_MAX: usize = 600;

/// Longest value of the states and requests that are decoded here.
const VALUE_BYTES_MAX: u64 = 4_096;

/// Size of the pages in the files that etcd writes.
const BOLT_PAGE_BYTES: usize = 4_096;

/// A function that takes an input.
pub type Target = fn(&[u8]);

/// All functions here, by the names of their targets and of their folders in the corpus.
pub const TARGETS: &[(&str, Target)] = &[
    ("record", record),
    ("entry", entry),
    ("peer", peer),
    ("request", request),
    ("response", response),
    ("hello", hello),
    ("hard_state", hard_state),
    ("segment", segment),
    ("image", image),
    ("snapshot", snapshot),
    ("bundle", bundle),
    ("etcd_backup", etcd_backup),
    ("cluster_file", cluster_file),
    ("export", export),
    ("script", script),
];

/// Decodes a record; an odd first byte corrects its checksum.
pub fn record(input: &[u8]) {
    let Some((mode, bytes)) = input.split_first() else { return };
    let mut bytes = bytes.to_vec();
    if let Some(claimed) = RecordHeader::peek(&bytes, Index(1)).ok().filter(|_| mode & 1 == 1) {
        bytes.resize(claimed.total_bytes().min(bytes.len()), 0);
        seal(&mut bytes);
    }
    let Ok(header) = RecordHeader::read(&bytes, Index(1)) else { return };
    let payload = &bytes[RECORD_HEADER_BYTES..header.total_bytes()];
    let mut again = BytesMut::new();
    let check = append_record(&mut again, header.link, header.kind, header.id, header.wall_ms, |out| {
        out.extend_from_slice(payload);
    });
    assert_eq!((&again[..], check), (&bytes[..header.total_bytes()], header.check), "a record is made in one way only");
}

/// Decodes the payload of an entry, whose kind is in the first byte.
pub fn entry(input: &[u8]) {
    let mut command = Bytes::copy_from_slice(input);
    assert_eq!(matches!(take_order(&mut command), Ok(Some(_))), command.len() < input.len());
    let Some((kind, payload)) = input.split_first() else { return };
    let decoded = decode_entry(Kind::from_byte(kind & KIND_MAX), payload);
    if let Ok(write) = decode_write(payload) {
        let update = write.update.to_update();
        let mut again = BytesMut::new();
        encode_update(&update, &mut again);
        let write = decode_write(&again).expect("what was encoded can be decoded");
        assert_eq!(write.update.to_update(), update);
    }
    if let Ok(Entry::Request(request)) = &decoded {
        let mut again = BytesMut::new();
        encode_store_request(request, &mut again);
        assert_eq!(decode_entry(Kind::Command, &again), Ok(Entry::Request(request.clone())));
    }
    if let Ok(Entry::Config { config, settings }) = decoded {
        let mut again = BytesMut::new();
        encode_config(&config, &settings, &mut again);
        assert_eq!(decode_config(&again), Ok(((*config).clone(), settings)));
    }
}

/// Decodes a message of a peer; an odd first byte corrects the checksums and links of its records.
pub fn peer(input: &[u8]) {
    const HEAD_BYTES: usize = 72;
    let Some((mode, bytes)) = input.split_first() else { return };
    let mut frame = bytes.to_vec();
    if mode & 1 == 1 && frame.len() > HEAD_BYTES {
        let mut link = LINK_ORIGIN;
        let mut rest = &mut frame[HEAD_BYTES..];
        while let Some(claimed) = RecordHeader::peek(rest, Index(1)).ok().filter(|it| it.total_bytes() <= rest.len()) {
            let (one, behind) = rest.split_at_mut(claimed.total_bytes());
            one[4..8].copy_from_slice(&link.to_le_bytes());
            link = seal(one);
            rest = behind;
        }
    }
    let Ok(message) = peer::decode(Bytes::from(frame)) else { return };
    let mut chunks = Chunks::default();
    let mut pieces = Vec::new();
    peer::encode(message.clone(), &mut chunks);
    chunks.drain_into(&mut pieces);
    let mut wire = BytesMut::from(&pieces.concat()[..]);
    let body = split_frame(&mut wire, PEER_FRAME_BYTES_MAX).expect("a frame is not too long").expect("it is whole");
    assert_eq!(peer::decode(body).expect("what was encoded can be decoded").envelope, message.envelope);
}

/// Decodes the requests of a client.
pub fn request(input: &[u8]) {
    let mut buffer = BytesMut::from(input);
    let mut reader = RequestReader::new(VALUE_BYTES_MAX);
    while let Ok(Some(arrived)) = reader.next(&mut buffer) {
        let Arrived::Request(request) = arrived else { continue };
        let mut again = BytesMut::new();
        encode_request(request.clone(), &mut again);
        let decoded = RequestReader::new(VALUE_BYTES_MAX).next(&mut again);
        assert_eq!(decoded, Ok(Some(Arrived::Request(request))));
    }
}

/// Decodes the answers to a client.
pub fn response(input: &[u8]) {
    // Over TLS, the same bytes would first be read as segments.
    let (mut segments, mut rest, mut data) = (SegmentReader::default(), input, BytesMut::new());
    while let Ok(Some(_)) = segments.read(&mut rest, &mut data) {}
    assert!(data.len() <= input.len());
    let mut buffer = BytesMut::from(input);
    while let Ok(Some(response)) = split_response(&mut buffer) {
        let mut again = BytesMut::new();
        encode_response(response.clone(), &mut again);
        assert_eq!(split_response(&mut again), Ok(Some(response)));
    }
}

/// Decodes the first frame of a connection.
pub fn hello(input: &[u8]) {
    let Ok(hello) = Hello::decode(input) else { return };
    let mut again = BytesMut::new();
    hello.encode(&mut again);
    let body = split_frame(&mut again, 1_024).expect("a hello is short").expect("it is whole");
    assert_eq!(Hello::decode(&body), Ok(hello));
}

/// Decodes term and vote; an odd first byte corrects the checksums of both slots.
pub fn hard_state(input: &[u8]) {
    let Some((mode, bytes)) = input.split_first() else { return };
    let mut slots = vec![0; 2 * SLOT_BYTES];
    // The input fills the beginning of each slot; the rest is zeros and the checksum.
    for (slot, said) in slots.chunks_mut(SLOT_BYTES).zip(bytes.chunks(128)) {
        slot[..said.len()].copy_from_slice(said);
        if mode & 1 == 1 {
            let check = crc32fast::hash(&slot[..SLOT_BYTES - 4]);
            slot[SLOT_BYTES - 4..].copy_from_slice(&check.to_le_bytes());
        }
        if let Ok(decoded) = Slot::decode(slot) {
            assert_eq!(Slot::decode(&decoded.encode()), Ok(decoded));
        }
    }
    let disk = SimDisk::new();
    let dir = founded(&disk);
    let path = layout::hard_state_file(&layout::data_dir(&dir));
    replace(&disk, &path, &slots);
    let inspected = hard_state::inspect_on(&disk, &path).expect("a disk in memory can be read");
    let _ = inspected.choose();
    open_twice(disk, &dir);
}

/// Recovers a segment after its first entry. The input is a list of pieces, each after a byte that names its kind:
/// entries that continue the log or do not, markers, zeros, and arbitrary bytes.
pub fn segment(input: &[u8]) {
    let disk = SimDisk::new();
    let dir = founded(&disk);
    let log = layout::log_dir(&layout::data_dir(&dir));
    let path = log.join(disk.list(&log).expect("a founded log can be listed").remove(0));
    let file = disk.open(&path).expect("its segment can be opened");
    let mut bytes = vec![0; file.length_bytes().expect("it has a length") as usize];
    file.read_at(&mut bytes, 0).expect("it can be read");
    let header = SegmentHeader::decode(&bytes[..SEGMENT_HEADER_BYTES]).expect("it was just made");
    let first = RecordHeader::read(&bytes[SEGMENT_HEADER_BYTES..], Index(1)).expect("entry 1 was just made");
    bytes.truncate(SEGMENT_HEADER_BYTES + first.total_bytes());
    put_pieces(input, &header, first, &mut bytes);
    bytes.resize(bytes.len() + 4_096, 0);
    replace(&disk, &path, &bytes);
    let walk = walk_on(Arc::new(disk.clone()), &log).expect("a log can be walked");
    let mut records = 0;
    for item in walk {
        records += u64::from(matches!(item, Item::Record { .. }));
    }
    assert!(records <= bytes.len() as u64 / RECORD_HEADER_BYTES as u64);
    open_twice(disk, &dir);
}

/// Decodes the unpacked content of a snapshot, in two pieces.
pub fn image(input: &[u8]) {
    let Some((cut, bytes)) = input.split_first() else { return };
    let decode = |first: &[u8], second: &[u8]| {
        let mut decoder = ImageDecoder::new(1 << 20, VALUE_BYTES_MAX);
        decoder.feed(first)?;
        decoder.feed(second)?;
        decoder.finish()
    };
    let (first, second) = bytes.split_at(usize::from(*cut).min(bytes.len()));
    let Ok(image) = decode(first, second) else { return };
    let mut again = Vec::new();
    let encoded: Result<(), ()> = encode_image(None, &image, &mut |piece| {
        again.extend_from_slice(piece);
        Ok(())
    });
    encoded.expect("memory takes everything");
    let image_again = decode(&again, &[]).expect("what was encoded can be decoded");
    assert_eq!(image_again.map().facts(), image.map().facts());
}

/// Decodes a snapshot file.
pub fn snapshot(input: &[u8]) {
    let file = Scratch::new("snap");
    let path = &file.0;
    std::fs::write(path, input).expect("a temporary file can be written");
    let verified = snapshot_file::verify(path).is_ok();
    let loaded = snapshot_file::inspect(path).is_ok();
    assert!(verified || !loaded, "what cannot be verified is not loaded");
    let _ = snapshot_file::read_head(path);
}

/// Reads a bundle; an odd first byte corrects the checksums of its headers.
pub fn bundle(input: &[u8]) {
    let Some((mode, bytes)) = input.split_first() else { return };
    let mut bytes = bytes.to_vec();
    if mode & 1 == 1 {
        seal_headers(&mut bytes);
    }
    let file = Scratch::new("tar");
    std::fs::write(&file.0, &bytes).expect("a temporary file can be written");
    let Ok(Some(bundle)) = raftctl_inspect::bundle::open(&file.0) else { return };
    bundle.identify(&|_| {}).expect("a bundle that opens can be described");
    for log in bundle.logs() {
        let Ok(walk) = log.walk() else { continue };
        assert!(walk.count() <= bytes.len(), "each entry of a log takes at least one byte of the bundle");
    }
}

/// Reads a backup of etcd, and makes another one of its content; an odd first byte corrects the checksums of its first
/// two pages.
pub fn etcd_backup(input: &[u8]) {
    let Some((mode, bytes)) = input.split_first() else { return };
    let mut bytes = bytes.to_vec();
    if mode & 1 == 1 {
        bytes.chunks_mut(BOLT_PAGE_BYTES).take(2).for_each(seal_meta);
    }
    let Ok(Imported { image, .. }) = read_for_cluster(&bytes) else { return };
    let mut again = Vec::new();
    let written: Result<(), ()> = Export::new(&image).writer().write(&mut |page| {
        again.extend_from_slice(page);
        Ok(())
    });
    written.expect("memory takes everything");
    let again = read_for_cluster(&again).expect("what was written can be read").image;
    assert_eq!((again.map().sum(), again.applied()), (image.map().sum(), image.applied()));
}

fn read_for_cluster(bytes: &[u8]) -> Result<Imported, EtcdBackupError> {
    let read_at = |buffer: &mut [u8], offset: u64| {
        let rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..)).unwrap_or_default();
        let length = rest.len().min(buffer.len());
        buffer[..length].copy_from_slice(&rest[..length]);
        Ok(length)
    };
    import(&BoltReader::open(&read_at, bytes.len() as u64)?, &Settings::default())
}

/// Corrects the checksum of a meta page, which is FNV-1a.
fn seal_meta(page: &mut [u8]) {
    let Some(meta) = page.get_mut(16..80) else { return };
    let sum = meta[..56]
        .iter()
        .fold(0xCBF2_9CE4_8422_2325_u64, |sum, byte| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01B3));
    meta[56..].copy_from_slice(&sum.to_le_bytes());
}

/// Reads a cluster file.
pub fn cluster_file(input: &[u8]) {
    let file = Scratch::new("yaml");
    std::fs::write(&file.0, input).expect("a temporary file can be written");
    if let Err(error) = spec::read(&spec::Source::File(file.0.clone()), None, &[]) {
        assert!(!error.to_string().is_empty());
        let _ = (error.location(), error.excerpt());
    }
}

/// Reads an exported log, line by line.
pub fn export(input: &[u8]) {
    let mut importer = Importer::default();
    for line in input.split(|byte| *byte == b'\n') {
        if importer.line(line).is_err() {
            return;
        }
    }
    let _ = importer.finish();
}

/// Runs a scenario script.
pub fn script(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(&input[..input.len().min(SCRIPT_BYTES_MAX)]) else { return };
    let _ = raftctl_simulator::sim::script::run(text, Rules::sound());
}

/// Corrects the checksums of an archive's headers, as far as the lengths lead from one to the next.
fn seal_headers(archive: &mut [u8]) {
    let mut offset = 0;
    while let Some(block) = archive.get_mut(offset..).and_then(|rest| rest.first_chunk_mut()) {
        let sum = ustar::checksum(block);
        if block.iter().all(|byte| *byte == 0) {
            return;
        }
        block[148..156].copy_from_slice(format!("{sum:06o}\0 ").as_bytes());
        let Ok(Header::File { length_bytes, .. }) = Header::decode(block) else { return };
        let content = length_bytes as usize + ustar::padding_bytes(length_bytes);
        offset += BLOCK_BYTES + content;
    }
}

/// Corrects the checksum of a record.
fn seal(record: &mut [u8]) -> u32 {
    if record.len() < 4 {
        return 0;
    }
    let check = crc32fast::hash(&record[4..]);
    record[..4].copy_from_slice(&check.to_le_bytes());
    check
}

fn put_pieces(input: &[u8], header: &SegmentHeader, first: RecordHeader, bytes: &mut Vec<u8>) {
    let (mut last, mut check) = (first.id, first.check);
    let mut rest = input;
    while let [what, size, behind @ ..] = rest {
        let (said, behind) = behind.split_at(usize::from(*size).min(behind.len()));
        rest = behind;
        let kind = Kind::from_byte(what >> 3 & KIND_MAX);
        match what & 7 {
            0..=2 => {
                let id = LogId { index: last.index.next(), term: Term(last.term.0 + u64::from(what & 1)) };
                (check, last) = (put_record(bytes, check, kind, id, said), id);
            }
            3 => {
                let marker = Marker {
                    sequence: header.sequence,
                    offset: bytes.len() as u64,
                    last: last.index,
                    last_check: check,
                    commit_hint: Index(u64::from(*size).min(last.index.0)),
                    continued: what >> 3 == 1,
                };
                bytes.extend_from_slice(&marker.encode(header.storage));
            }
            // A stale record, or one from another place.
            4 => _ = put_record(bytes, check ^ u32::from(*size), kind, last, said),
            5 => bytes.resize(bytes.len() + usize::from(*size), 0),
            6 => bytes.truncate(bytes.len() - usize::from(*size).min(bytes.len() - SEGMENT_HEADER_BYTES)),
            _ => bytes.extend_from_slice(said),
        }
    }
}

fn put_record(bytes: &mut Vec<u8>, link: u32, kind: Kind, id: LogId, payload: &[u8]) -> u32 {
    let mut record = BytesMut::new();
    let check = append_record(&mut record, link, kind, id, 7, |out| out.extend_from_slice(payload));
    bytes.extend_from_slice(&record);
    check
}

/// The directory of a node before its first start.
fn founded(disk: &SimDisk) -> PathBuf {
    let dir = PathBuf::from("/n1");
    let storage = StorageId(5);
    let member = Member { id: NodeId(1), name: "n1".to_owned(), address: "127.0.0.1:1".to_owned(), storage };
    let config = Config::of(vec![member], Vec::new());
    let (cluster_id, node, settings) = (ClusterId(9), NodeId(1), Settings::default());
    let founding = Bootstrap { cluster_id, node, storage, config, settings, wall_ms: 1 };
    bootstrap::bootstrap_on(disk, &dir, &founding).expect("a disk in memory can be written");
    // Looks like a directory after a kill, so that an incomplete record may be a torn write.
    replace(disk, &layout::in_use_file(&layout::data_dir(&dir)), b"");
    dir
}

fn replace(disk: &SimDisk, path: &Path, bytes: &[u8]) {
    let file = disk.create(path).expect("a disk in memory can be written");
    file.write_at(bytes, 0).expect("a disk in memory can be written");
    file.sync().expect("a disk in memory can be synced");
}

/// Checks that recovery is stable: a directory that opens is clean after it was closed, and opens again with the same
/// content.
fn open_twice(disk: SimDisk, dir: &Path) {
    let options = JournalOptions { segment_size_bytes: 1 << 16, sync: SyncMode::Always, rules: Rules::sound() };
    let data = layout::data_dir(dir);
    for on_corruption in [OnCorruption::Refuse, OnCorruption::Recover] {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let Ok((journal, found)) = Journal::open_as(disk.clone(), &data, options, on_corruption) else { continue };
        journal.close().expect("a disk in memory can be written");
        let (journal, again) = Journal::open_on(disk, &data, options).expect("what opened once opens again");
        assert_eq!((again.entries.last(), again.last_check), (found.entries.last(), found.last_check));
        assert_eq!(again.hard_state, found.hard_state);
        journal.close().expect("a disk in memory can be written");
    }
}

/// A file that only this process uses, and that is removed in the end.
struct Scratch(PathBuf);

impl Scratch {
    fn new(ending: &str) -> Scratch {
        Scratch(std::env::temp_dir().join(format!("raftctl-fuzz-{}.{ending}", std::process::id())))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // If the test has failed before it was written, there is none.
        let _ = std::fs::remove_file(&self.0);
    }
}
