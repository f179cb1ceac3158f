//! The state machine as bytes: what a snapshot holds, before it is compressed and put into a file.
//!
//! ```text
//! image     | version, 4 | sections, 4 | section … |
//! section   | kind, 4 | length, 8 | content |
//!
//! 1 facts   | applied, 8 | log time in ms, 8 | keys, 8 | digest, 8 | published index, 8 | published digest, 8 |
//! 2 keys    | created, 8 | revision, 8 | version, 8 | key length, 4 | value length, 4 | key | value | … in key order
//! 3 sessions| five limits, 8 each | the table, as `sessions` has it
//! 4 changes | the newest changes, as `changes` has them
//! 5 leases  | when keys with a lease are deleted, as `changes` has them
//! 6 granted | leases with ids, as `changes` has them: from entry version 5 on, in the place of section 5
//! 7 deletions| those before the oldest change, as `changes` has them: from entry version 6 on
//! 8 clients | lowest revision that clients written for etcd see, 8 | changes are being dropped up to, 8 | 1 if clients
//!           | compact the history, 8: from entry version 7 on
//! 9 imported| the revision up to which the changes come from another store: only while there are such changes
//! 10 program| the state of the user's program, as `program` has it: if the log has calls
//! 11 users  | the users of the etcd API, as `users` has them: once there has been one
//! 12 etcd   | index, 8 | revision, 8 | length, 8 | … : the runs of `EtcdRevisions`, from entry version 10 on
//! ```
//!
//! All numbers are little-endian. If a key has a lease with an id, the highest bit of the key's length is set, and the
//! id, 8, follows the value. Sections come in ascending order of their kinds, each of them once. An image has either
//! section 5 or section 6, and section 7 only together with 6. Section 8 may follow any of them, and section 9 only 7
//! or 8; sections 10 and 11 may follow any of those from 6 on, and section 12 any of those from 8 on. An image of an
//! entry version without changes ends with section 3: it has no leases and no changes. A section of an unknown kind is
//! refused, because a state machine that lacks a part of the state would answer differently from the others (I5).
//!
//! Both directions work in pieces. Writing needs a buffer of `IMAGE_CHUNK_BYTES` besides the state. Reading needs room
//! for one key with its value, or for one session with its answers, and checks by digests that the result is what was
//! written. `storage` adds compression, checksums and files.

pub mod overview;
pub mod samples;

use core::mem;
use std::sync::Arc;

use bytes::{BufMut, Bytes};
use raftctl_raft::{SnapshotId, SnapshotMeta};

use super::changes::{
    CHANGE_FIXED_BYTES, CHANGES_HEAD_BYTES, ChangesError, DELETION_FIXED_BYTES, DELETIONS_HEAD_BYTES, GRANTED_BYTES,
    IMPORTED_BYTES, LEASE_FIXED_BYTES, LEASES_HEAD_BYTES, RestoringChanges, change_length, changes_bytes,
    deletions_bytes, granted_bytes, keyed_length, leases_bytes, length, marked_length, put_change, put_changes_head,
    put_deletion, put_deletions_head, put_granted, put_lease, put_lease_id, put_leases_head, split_lease_id,
    unmarked_length,
};
use super::entry::ENTRY_VERSION_OF_MARKS;
use super::program::{
    PROGRAM_HEAD_BYTES, PROGRAM_PART_BYTES, program_bytes, program_part_length, program_parts, put_program_part,
    take_program_part,
};
use super::record::RECORD_PAYLOAD_BYTES_MAX;
use super::record::{u32_at, u64_at};
use super::sessions::{
    RestoringSessions, SESSION_BYTES_MAX, SESSION_LENGTH_BYTES, SESSIONS_HEAD_BYTES, SessionsError, put_session,
    put_sessions_head, sessions_bytes,
};
use super::settings::Settings;
use super::users::{
    RestoringUsers, USERS_HEAD_BYTES, USERS_PART_BYTES, put_users_part, users_bytes, users_part_length, users_parts,
};
use crate::state_machine::etcd_revisions::RevisionRun;
use crate::state_machine::{
    ENTRY_VERSION_OF_ETCD_REVISIONS, Entry, EtcdRevisions, KEY_MEMORY_BYTES, KeyValueMap, LEASED_KEY_BYTES, MapFacts,
    ProgramState, RestoreError, Restoring, SessionLimits, StateMachine,
};

/// The only version of the image this program writes and reads.
pub const IMAGE_VERSION: u32 = 1;

/// Bytes of an image that are passed on at once. A longer value makes a longer piece.
pub const IMAGE_CHUNK_BYTES: usize = 64 * 1024;

const SECTION_FACTS: u32 = 1;
const SECTION_KEYS: u32 = 2;
const SECTION_SESSIONS: u32 = 3;
const SECTION_CHANGES: u32 = 4;
const SECTION_LEASES: u32 = 5;
const SECTION_GRANTED: u32 = 6;
const SECTION_DELETIONS: u32 = 7;
const SECTION_CLIENTS: u32 = 8;
const SECTION_IMPORTED: u32 = 9;
const SECTION_PROGRAM: u32 = 10;
const SECTION_USERS: u32 = 11;
const SECTION_ETCD_REVISIONS: u32 = 12;
/// Number of sections in every image that this program writes. Up to six more follow.
const SECTIONS: u32 = 5;

/// Maximum number of bytes that `Details` have. The header of a snapshot has room for them.
const DETAILS_BYTES_MAX: usize = 512 * 1024;

const HEAD_BYTES: usize = 8;
const SECTION_HEAD_BYTES: usize = 12;
const FACTS_BYTES: usize = 48;
const KEY_HEAD_BYTES: usize = 32;
const LIMITS_BYTES: usize = 40;
const CLIENTS_BYTES: usize = 24;
const RUN_BYTES: usize = 24;

/// The state that the applied log has produced, as of one index (R82).
pub type Image = StateMachine;

/// Approximate memory for the state in an image. Its beginning does not say which keys have a lease.
#[derive(Clone, Copy, Debug, Default)]
pub struct ImageMemory {
    /// If no key has a lease.
    pub bytes_min: u64,
    /// If every key has one.
    pub bytes_max: u64,
}

impl ImageMemory {
    /// For an image of this size, of which only the `beginning` is known.
    pub fn of(image_bytes: u64, beginning: &[u8]) -> ImageMemory {
        // The number of keys follows the index and the log time.
        let rest = beginning.get(HEAD_BYTES + SECTION_HEAD_BYTES + 16..).unwrap_or_default();
        let keys = rest.first_chunk().copied().map_or(0, u64::from_le_bytes);
        let bytes_min = image_bytes.saturating_add(keys.saturating_mul(KEY_MEMORY_BYTES - KEY_HEAD_BYTES as u64));
        ImageMemory { bytes_min, bytes_max: bytes_min.saturating_add(keys.saturating_mul(LEASED_KEY_BYTES)) }
    }
}

/// Storage of snapshots in files, as a node needs it for its work on them. `storage` implements it on a real or
/// simulated disk. Every call blocks until it is done.
pub trait SnapshotFiles {
    type Error: core::error::Error;

    /// Writes a snapshot of `image`. When this returns, the snapshot is durable, and the returned metadata are
    /// complete. It replaces a snapshot that ends with the same entry, which stays until then.
    ///
    /// # Errors
    /// The snapshot may not be durable.
    fn take(&mut self, meta: &SnapshotMeta, settings: &Settings, image: &Image) -> Result<SnapshotMeta, Self::Error>;

    /// Exactly `length` bytes of a snapshot from `offset` on.
    ///
    /// # Errors
    /// The snapshot was removed, is damaged or shorter, or is not the one that the caller asks for.
    fn read(&mut self, snapshot: SnapshotId, offset: u64, length: u32) -> Result<Bytes, Self::Error>;

    /// Adds bytes of a received snapshot at `offset`. Returns the number of stored bytes from its beginning on, which
    /// is where the next part belongs. After a restart that may be more or less than what was stored last.
    ///
    /// # Errors
    /// The disk fails.
    fn store(&mut self, meta: &SnapshotMeta, offset: u64, bytes: &[u8]) -> Result<u64, Self::Error>;

    /// Approximate memory for the state in a received snapshot. None if the file is too damaged to tell.
    fn memory(&mut self, meta: &SnapshotMeta) -> Option<ImageMemory>;

    /// As `install`, but checks the state without building it.
    ///
    /// # Errors
    /// As `install`.
    fn keep(&mut self, meta: &SnapshotMeta) -> Result<(), Self::Error>;

    /// Checks a received snapshot, makes it durable and reads it.
    ///
    /// # Errors
    /// The snapshot is not the one that was announced, and is dropped; or the disk fails.
    fn install(&mut self, meta: &SnapshotMeta) -> Result<(Image, Settings), Self::Error>;
}

/// Why bytes are not the image of a state machine.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImageError {
    #[error("version {found} of the image is not supported; this binary reads version {IMAGE_VERSION}")]
    Version { found: u32 },
    #[error("section kind {kind} is not known to this version")]
    UnknownSection { kind: u32 },
    #[error("section kind {kind} is repeated, missing or out of order")]
    SectionOrder { kind: u32 },
    #[error("section kind {kind} cannot be {length_bytes} bytes long")]
    SectionLength { kind: u32, length_bytes: u64 },
    #[error("it is longer than its stated size of {limit_bytes} bytes")]
    TooLong { limit_bytes: u64 },
    #[error("it ends too early, after {have_bytes} bytes")]
    Short { have_bytes: u64 },
    #[error("bytes follow after its end")]
    Trailing,
    #[error("a key of {key_bytes} bytes with a value of {value_bytes} bytes is above the limit")]
    EntryTooLong { key_bytes: u32, value_bytes: u32 },
    #[error("a session of {length_bytes} bytes is above the limit")]
    SessionTooLong { length_bytes: u32 },
    #[error("the limits of its sessions are too large for this machine")]
    SessionLimits,
    #[error("a part of the program's state is damaged")]
    ProgramPart,
    #[error("a user or role of the etcd API is damaged")]
    Users,
    #[error("the revisions of the etcd API are damaged")]
    EtcdRevisions,
    #[error(transparent)]
    Content(#[from] RestoreError),
    #[error(transparent)]
    Sessions(#[from] SessionsError),
    #[error(transparent)]
    Changes(#[from] ChangesError),
}

/// Sections that a new cluster can do without: with them, programs written for etcd see the same revisions as before.
/// Programs of the second release, `85e1f8a`, do not know them and refuse an image that has them. So they are elsewhere
/// in the file of a snapshot, where such programs skip them.
#[derive(Clone, Debug)]
pub struct Details {
    count: u32,
    bytes: Vec<u8>,
}

impl Details {
    /// The details of this image. None if it has something else that such programs do not know, or if they are too
    /// long.
    pub fn of(image: &Image) -> Option<Details> {
        if image.program().is_some() || image.users().is_some() {
            return None;
        }
        let mut bytes = Vec::new();
        let mut emit = |piece: &[u8]| {
            bytes.extend_from_slice(piece);
            if bytes.len() <= DETAILS_BYTES_MAX { Ok(()) } else { Err(()) }
        };
        let mut pieces = Pieces { bytes: Vec::new(), emit: &mut emit };
        let count = put_clients(image, &mut pieces) + put_etcd_revisions(image, &mut pieces).ok()?;
        pieces.flush().ok()?;
        Some(Details { count, bytes })
    }

    /// Their number, 4, then the sections: what `ImageDecoder::go_on` takes.
    pub fn encode(&self) -> Vec<u8> {
        [&self.count.to_le_bytes()[..], &self.bytes].concat()
    }
}

/// The entry version that a program must understand to read a snapshot of this state. `entry_version`: that of the
/// cluster. `has_program`: whether the snapshot will have the state of the user's program, which the image gets last.
pub fn version_to_read(image: &Image, has_program: bool, entry_version: u16) -> u16 {
    let is_known = !has_program && image.users().is_none();
    match is_known && entry_version >= ENTRY_VERSION_OF_MARKS {
        true => 0,
        false => entry_version.min(ENTRY_VERSION_OF_ETCD_REVISIONS),
    }
}

/// Passes the image to `emit` piece by piece, without the sections in `details`. Stops at the first error of `emit`.
pub fn encode_image<E>(
    details: Option<&Details>,
    image: &Image,
    emit: &mut dyn FnMut(&[u8]) -> Result<(), E>,
) -> Result<(), E> {
    let mut pieces = Pieces { bytes: Vec::with_capacity(IMAGE_CHUNK_BYTES), emit };
    pieces.bytes.extend_from_slice(&IMAGE_VERSION.to_le_bytes());
    let (history, leases) = (image.map().history(), image.map().leases());
    let (program, users) = (image.program(), image.users());
    let others = [history.deletions().is_some(), program.is_some(), users.is_some()];
    let of_etcd = if details.is_some() { 0 } else { details_count(image) };
    let sections = SECTIONS + others.map(u32::from).iter().sum::<u32>() + of_etcd;
    pieces.bytes.extend_from_slice(&sections.to_le_bytes());
    pieces.section(SECTION_FACTS, FACTS_BYTES as u64);
    let MapFacts { applied, entries, sum, published } = image.map().facts();
    let (published_index, published_sum) = published.unwrap_or((0, 0));
    pieces.numbers(&[applied, image.log_time_ms(), entries, sum, published_index, published_sum]);
    pieces.section(SECTION_KEYS, entries * KEY_HEAD_BYTES as u64 + image.map().bytes());
    pieces.parts(image.map().entries(), put_key)?;
    pieces.section(SECTION_SESSIONS, LIMITS_BYTES as u64 + sessions_bytes(image));
    let SessionLimits { lifetime_ms, sessions_max, answers_max, session_bytes_max, table_bytes_max } =
        image.sessions().limits();
    pieces.numbers(&[lifetime_ms, sessions_max as u64, answers_max as u64, session_bytes_max, table_bytes_max]);
    put_sessions_head(image, &mut pieces.bytes);
    pieces.parts(image.sessions().iter(), |(id, session), out| put_session(id, session, out))?;
    pieces.section(SECTION_CHANGES, changes_bytes(history));
    put_changes_head(history, &mut pieces.bytes);
    pieces.parts(history.iter_prefetched(), put_change)?;
    if leases.have_ids() {
        pieces.section(SECTION_GRANTED, granted_bytes(leases));
        put_leases_head(leases, &mut pieces.bytes);
        pieces.parts(leases.with_their_ids(), |(id, lease), out| put_granted(id, lease, out))?;
    } else {
        pieces.section(SECTION_LEASES, leases_bytes(leases));
        put_leases_head(leases, &mut pieces.bytes);
        pieces.parts(leases.iter(), |(key, lease), out| put_lease(&key, lease, out))?;
    }
    if let Some(deletions) = history.deletions() {
        pieces.section(SECTION_DELETIONS, deletions_bytes(deletions));
        put_deletions_head(history, deletions, &mut pieces.bytes);
        pieces.parts(deletions.iter(), put_deletion)?;
    }
    if details.is_none() {
        put_clients(image, &mut pieces);
    }
    if let Some(program) = program {
        pieces.section(SECTION_PROGRAM, program_bytes(program));
        pieces.numbers(&[program.time_ms]);
        pieces.parts(program_parts(program), put_program_part)?;
    }
    if let Some(users) = users {
        pieces.section(SECTION_USERS, users_bytes(users));
        pieces.numbers(&users.numbers());
        pieces.parts(users_parts(users), put_users_part)?;
    }
    if details.is_none() {
        put_etcd_revisions(image, &mut pieces)?;
    }
    pieces.flush()
}

/// Number of sections that `put_clients` and `put_etcd_revisions` write.
fn details_count(image: &Image) -> u32 {
    let history = image.map().history();
    let of_etcd =
        [history.compaction_numbers().is_some(), is_imported(image), image.map().etcd_revisions().count_changes()];
    of_etcd.map(u32::from).iter().sum()
}

fn is_imported(image: &Image) -> bool {
    let history = image.map().history();
    history.deletions().is_some() && history.imported_to() > 0
}

/// Writes sections 8 and 9, as far as the image has them. Returns their number.
fn put_clients<E>(image: &Image, pieces: &mut Pieces<'_, E>) -> u32 {
    let numbers = image.map().history().compaction_numbers();
    if let Some(numbers) = &numbers {
        pieces.section(SECTION_CLIENTS, CLIENTS_BYTES as u64);
        pieces.numbers(numbers);
    }
    if is_imported(image) {
        pieces.section(SECTION_IMPORTED, IMPORTED_BYTES as u64);
        pieces.numbers(&[image.map().history().imported_to()]);
    }
    u32::from(numbers.is_some()) + u32::from(is_imported(image))
}

/// Writes section 12, if the image has it. Returns the number of sections.
fn put_etcd_revisions<E>(image: &Image, pieces: &mut Pieces<'_, E>) -> Result<u32, E> {
    if !image.map().etcd_revisions().count_changes() {
        return Ok(0);
    }
    // Nodes may have dropped others already, but snapshots of the same state are the same everywhere (R82).
    let etcd_revisions = image.named_etcd_revisions();
    pieces.section(SECTION_ETCD_REVISIONS, etcd_revisions.bytes());
    pieces.parts(etcd_revisions.runs(), put_run)?;
    Ok(1)
}

/// Reads an image that arrives in pieces of any size.
#[derive(Debug)]
pub struct ImageDecoder {
    value_bytes_max: u64,
    /// Maximum number of bytes that are accepted.
    limit_bytes: u64,
    taken_bytes: u64,
    /// Bytes of a part that has not arrived completely, such as a key with its value.
    rest: Vec<u8>,
    at: Place,
    /// Kind of the newest section.
    kind: u32,
    sections_left: u32,
    log_time_ms: u64,
    restoring: Option<Restoring>,
    sessions: Option<RestoringSessions>,
    changes: Option<RestoringChanges>,
    program: Option<ProgramState>,
    users: Option<RestoringUsers>,
    /// The runs of the etcd revisions.
    runs: Vec<[u64; 3]>,
    /// Whether keys refer to leases by their ids, and whether the image has a table of such leases.
    names_leases: bool,
    has_granted: bool,
    /// If set, it takes the keys, and no state is built.
    overview: Option<overview::Overview>,
    /// Sections of later kinds are skipped.
    kind_max: u32,
}

/// The part that comes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Head,
    Section,
    /// The fixed part at the start of the newest section.
    SectionHead {
        left_bytes: u64,
    },
    /// One of the parts that follow the fixed part, such as a key with its value.
    Part {
        left_bytes: u64,
    },
    End,
}

struct Pieces<'a, E> {
    bytes: Vec<u8>,
    emit: &'a mut dyn FnMut(&[u8]) -> Result<(), E>,
}

impl<E> Pieces<'_, E> {
    fn section(&mut self, kind: u32, length_bytes: u64) {
        self.bytes.extend_from_slice(&kind.to_le_bytes());
        self.bytes.extend_from_slice(&length_bytes.to_le_bytes());
    }

    fn numbers(&mut self, numbers: &[u64]) {
        numbers.iter().for_each(|number| self.bytes.extend_from_slice(&number.to_le_bytes()));
    }

    /// Appends the parts of a section.
    fn parts<P>(&mut self, parts: impl Iterator<Item = P>, put: impl Fn(P, &mut Vec<u8>)) -> Result<(), E> {
        for part in parts {
            put(part, &mut self.bytes);
            if self.bytes.len() >= IMAGE_CHUNK_BYTES {
                self.flush()?;
            }
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), E> {
        (self.emit)(&self.bytes)?;
        self.bytes.clear();
        Ok(())
    }
}

fn put_key(entry: &Entry, out: &mut Vec<u8>) {
    [entry.created(), entry.revision(), entry.version()].iter().for_each(|number| out.put_u64_le(*number));
    out.put_u32_le(marked_length(entry.key(), entry.lease()));
    out.put_u32_le(length(entry.value()));
    out.put_slice(entry.key());
    out.put_slice(entry.value());
    put_lease_id(entry.lease(), out);
}

fn put_run(run: &RevisionRun, out: &mut Vec<u8>) {
    [run.index, run.revision, run.length].iter().for_each(|number| out.put_u64_le(*number));
}

impl ImageDecoder {
    /// A decoder for an image of at most `limit_bytes`. Its map will accept values of up to `value_bytes_max`.
    pub fn new(limit_bytes: u64, value_bytes_max: u64) -> ImageDecoder {
        ImageDecoder {
            value_bytes_max,
            limit_bytes,
            taken_bytes: 0,
            rest: Vec::new(),
            at: Place::Head,
            kind: 0,
            sections_left: 0,
            log_time_ms: 0,
            restoring: None,
            sessions: None,
            changes: None,
            program: None,
            users: None,
            runs: Vec::new(),
            names_leases: false,
            has_granted: false,
            overview: None,
            kind_max: u32::MAX,
        }
    }

    /// Takes the next bytes.
    ///
    /// # Errors
    /// These bytes cannot be part of an image. The decoder cannot be used afterwards.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<(), ImageError> {
        self.taken_bytes = self.taken_bytes.saturating_add(bytes.len() as u64);
        if self.taken_bytes > self.limit_bytes {
            return Err(ImageError::TooLong { limit_bytes: self.limit_bytes });
        }
        let mut buffer = mem::take(&mut self.rest);
        if buffer.is_empty() {
            let used = self.steps(bytes)?;
            buffer.extend_from_slice(&bytes[used..]);
        } else {
            buffer.extend_from_slice(bytes);
            let used = self.steps(&buffer)?;
            buffer.drain(..used);
        }
        self.rest = buffer;
        Ok(())
    }

    /// Takes sections that are elsewhere in the file and continue the image: their number, 4, then the sections.
    ///
    /// # Errors
    /// As `feed`.
    pub fn go_on(&mut self, sections: &[u8]) -> Result<(), ImageError> {
        let Some((count, sections)) = sections.split_at_checked(4) else { return Ok(()) };
        if self.at == Place::End {
            self.at = Place::Section;
            self.sections_left = u32_at(count, 0);
        }
        self.feed(sections)
    }

    /// The image, once all of it was taken.
    ///
    /// # Errors
    /// Bytes are missing, or the state does not have its digests.
    pub fn finish(self) -> Result<Image, ImageError> {
        self.check_complete()?;
        let map: KeyValueMap = self.restoring.expect("the facts come before the sessions").finish()?;
        let map = match self.changes {
            Some(changes) => changes.finish(map)?,
            None => map,
        };
        let map = match EtcdRevisions::restored(self.runs, map.applied()) {
            _ if self.kind != SECTION_ETCD_REVISIONS => map,
            Some(etcd_revisions) => map.with_etcd_revisions(etcd_revisions),
            None => return Err(ImageError::EtcdRevisions),
        };
        let (sessions, published) = self.sessions.expect("the sessions have a head").finish()?;
        let mut image = StateMachine::restore(map, sessions, self.log_time_ms, published);
        image.set_program(self.program.map(Arc::new));
        image.set_users(self.users.map(|users| Arc::new(users.finish())));
        Ok(image)
    }

    fn check_complete(&self) -> Result<(), ImageError> {
        if self.at != Place::End {
            return Err(ImageError::Short { have_bytes: self.taken_bytes });
        }
        if self.kind < SECTION_SESSIONS || self.kind == SECTION_CHANGES {
            return Err(ImageError::SectionOrder { kind: self.kind + 1 });
        }
        if self.names_leases && !self.has_granted {
            return Err(ImageError::SectionOrder { kind: SECTION_GRANTED });
        }
        Ok(())
    }

    /// Reads all complete parts, and returns their length.
    fn steps(&mut self, bytes: &[u8]) -> Result<usize, ImageError> {
        let mut used = 0;
        while let Some(length) = self.step(&bytes[used..])? {
            used += length;
        }
        Ok(used)
    }

    /// Reads one part from the start of `bytes`. Returns its length, or none until all of it is there.
    fn step(&mut self, bytes: &[u8]) -> Result<Option<usize>, ImageError> {
        match self.at {
            Place::Head => self.head(bytes),
            Place::Section if self.sections_left == 0 => {
                self.at = Place::End;
                Ok(Some(0))
            }
            Place::Section => self.section(bytes),
            Place::SectionHead { left_bytes } => {
                let length = layout(self.kind).0;
                let left_bytes = self.rest_after(left_bytes, length)?;
                let Some(head) = bytes.get(..length) else { return Ok(None) };
                if self.kind <= self.kind_max {
                    self.section_head(head)?;
                }
                self.at = Place::Part { left_bytes };
                Ok(Some(length))
            }
            Place::Part { left_bytes: 0 } => {
                self.at = Place::Section;
                Ok(Some(0))
            }
            Place::Part { left_bytes } => {
                let Some(fixed) = bytes.get(..layout(self.kind).1) else { return Ok(None) };
                let length = part_length(self.kind, fixed)?;
                let left_bytes = self.rest_after(left_bytes, length)?;
                let Some(part) = bytes.get(..length) else { return Ok(None) };
                if self.kind <= self.kind_max {
                    self.part(part)?;
                }
                self.at = Place::Part { left_bytes };
                Ok(Some(length))
            }
            Place::End if bytes.is_empty() => Ok(None),
            Place::End => Err(ImageError::Trailing),
        }
    }

    fn head(&mut self, bytes: &[u8]) -> Result<Option<usize>, ImageError> {
        let Some(head) = bytes.get(..HEAD_BYTES) else { return Ok(None) };
        let found = u32_at(head, 0);
        if found != IMAGE_VERSION {
            return Err(ImageError::Version { found });
        }
        self.sections_left = u32_at(head, 4);
        self.at = Place::Section;
        Ok(Some(HEAD_BYTES))
    }

    fn section(&mut self, bytes: &[u8]) -> Result<Option<usize>, ImageError> {
        let Some(head) = bytes.get(..SECTION_HEAD_BYTES) else { return Ok(None) };
        let (kind, length_bytes) = (u32_at(head, 0), u64_at(head, 4));
        match kind {
            SECTION_GRANTED if self.kind == SECTION_CHANGES => {}
            SECTION_DELETIONS if self.kind == SECTION_GRANTED => {}
            SECTION_CLIENTS if (SECTION_LEASES..SECTION_CLIENTS).contains(&self.kind) => {}
            SECTION_IMPORTED if (SECTION_DELETIONS..SECTION_IMPORTED).contains(&self.kind) => {}
            SECTION_PROGRAM if (SECTION_GRANTED..SECTION_PROGRAM).contains(&self.kind) => {}
            SECTION_USERS if (SECTION_GRANTED..SECTION_USERS).contains(&self.kind) => {}
            SECTION_ETCD_REVISIONS if (SECTION_CLIENTS..SECTION_ETCD_REVISIONS).contains(&self.kind) => {}
            SECTION_FACTS..=SECTION_ETCD_REVISIONS if kind != self.kind + 1 || kind >= SECTION_GRANTED => {
                return Err(ImageError::SectionOrder { kind });
            }
            SECTION_FACTS..=SECTION_ETCD_REVISIONS => {}
            _ => return Err(ImageError::UnknownSection { kind }),
        }
        let fixed_bytes = match kind {
            SECTION_FACTS => FACTS_BYTES as u64,
            SECTION_CLIENTS => CLIENTS_BYTES as u64,
            SECTION_IMPORTED => IMPORTED_BYTES as u64,
            _ => length_bytes,
        };
        if length_bytes != fixed_bytes {
            return Err(ImageError::SectionLength { kind, length_bytes });
        }
        self.at = Place::SectionHead { left_bytes: length_bytes };
        self.has_granted |= kind == SECTION_GRANTED;
        self.kind = kind;
        self.sections_left -= 1;
        Ok(Some(SECTION_HEAD_BYTES))
    }

    /// Takes the fixed part at the start of a section.
    fn section_head(&mut self, head: &[u8]) -> Result<(), ImageError> {
        let changes = self.changes.as_mut();
        let changes = || changes.expect("the changes come before the leases and deletions");
        match self.kind {
            SECTION_FACTS => {
                let [applied, log_time_ms, entries, sum, published_index, published_sum] =
                    [0, 8, 16, 24, 32, 40].map(|at| u64_at(head, at));
                let published = (published_index != 0).then_some((published_index, published_sum));
                self.log_time_ms = log_time_ms;
                let facts = MapFacts { applied, entries, sum, published };
                match &mut self.overview {
                    Some(overview) => overview.begin(facts),
                    None => self.restoring = Some(Restoring::new(self.value_bytes_max, facts)),
                }
            }
            SECTION_SESSIONS => {
                let count = |at: usize| usize::try_from(u64_at(head, at)).map_err(|_| ImageError::SessionLimits);
                let limits = SessionLimits {
                    lifetime_ms: u64_at(head, 0),
                    sessions_max: count(8)?,
                    answers_max: count(16)?,
                    session_bytes_max: u64_at(head, 24),
                    table_bytes_max: u64_at(head, 32),
                };
                self.sessions = Some(RestoringSessions::new(limits, &head[LIMITS_BYTES..])?);
            }
            SECTION_CHANGES if self.overview.is_some() => self.changes = Some(RestoringChanges::for_digests(head)?),
            SECTION_CHANGES => self.changes = Some(RestoringChanges::new(head)?),
            SECTION_LEASES => changes().leases_head(head),
            SECTION_GRANTED => changes().granted_head(head),
            SECTION_DELETIONS => changes().deletions_head(head),
            SECTION_CLIENTS => changes().compaction_numbers([0, 8, 16].map(|at| u64_at(head, at))),
            SECTION_IMPORTED => changes().imported(head),
            SECTION_PROGRAM => self.program = Some(ProgramState::new(Vec::new(), u64_at(head, 0), Vec::new())),
            SECTION_USERS => self.users = Some(RestoringUsers::new([0, 8, 16].map(|at| u64_at(head, at)))),
            _ => {}
        }
        Ok(())
    }

    /// Takes one part of a section.
    fn part(&mut self, part: &[u8]) -> Result<(), ImageError> {
        if self.kind == SECTION_KEYS {
            return self.key(part);
        }
        if self.kind == SECTION_SESSIONS {
            let sessions = self.sessions.as_mut().expect("the head comes first");
            return Ok(sessions.push(&part[SESSION_LENGTH_BYTES..])?);
        }
        if self.kind == SECTION_PROGRAM {
            let program = self.program.as_mut().expect("the head comes first");
            if self.overview.as_ref().is_some_and(|overview| !overview.keeps_program) {
                program.saved.clear();
            }
            return take_program_part(program, part);
        }
        if self.kind == SECTION_USERS {
            return self.users.as_mut().expect("the head comes first").push(part);
        }
        if self.kind == SECTION_ETCD_REVISIONS {
            self.runs.push([0, 8, 16].map(|at| u64_at(part, at)));
            return Ok(());
        }
        let changes = self.changes.as_mut().expect("the changes come before the leases and deletions");
        Ok(match self.kind {
            SECTION_CHANGES => changes.change(part),
            SECTION_LEASES => changes.lease(part),
            SECTION_GRANTED => changes.granted(part),
            _ => changes.deletion(part),
        }?)
    }

    fn key(&mut self, part: &[u8]) -> Result<(), ImageError> {
        let (key_bytes, id_bytes) = unmarked_length(u32_at(part, 24));
        let (key, value) = part[KEY_HEAD_BYTES..].split_at(key_bytes as usize);
        let (value, lease) = split_lease_id(value, id_bytes);
        self.names_leases |= id_bytes > 0;
        let history = [0, 8, 16].map(|at| u64_at(part, at));
        if let Some(overview) = &mut self.overview {
            return Ok(overview.key(history, key, value, lease)?);
        }
        let restoring = self.restoring.as_mut().expect("the facts come before the keys");
        Ok(restoring.push_leased(history, key, value, lease)?)
    }

    /// Bytes left in the newest section after a part of it.
    fn rest_after(&self, left_bytes: u64, part_bytes: usize) -> Result<u64, ImageError> {
        let too_long = ImageError::SectionLength { kind: self.kind, length_bytes: left_bytes };
        left_bytes.checked_sub(part_bytes as u64).ok_or(too_long)
    }
}

/// Bytes of the fixed part at the start of a section, and of the fixed part at the start of each part after it.
fn layout(kind: u32) -> (usize, usize) {
    match kind {
        SECTION_FACTS => (FACTS_BYTES, 0),
        SECTION_KEYS => (0, KEY_HEAD_BYTES),
        SECTION_SESSIONS => (LIMITS_BYTES + SESSIONS_HEAD_BYTES, SESSION_LENGTH_BYTES),
        SECTION_CHANGES => (CHANGES_HEAD_BYTES, CHANGE_FIXED_BYTES),
        SECTION_LEASES => (LEASES_HEAD_BYTES, LEASE_FIXED_BYTES),
        SECTION_GRANTED => (LEASES_HEAD_BYTES, GRANTED_BYTES),
        SECTION_CLIENTS => (CLIENTS_BYTES, 0),
        SECTION_IMPORTED => (IMPORTED_BYTES, 0),
        SECTION_PROGRAM => (PROGRAM_HEAD_BYTES, PROGRAM_PART_BYTES),
        SECTION_USERS => (USERS_HEAD_BYTES, USERS_PART_BYTES),
        SECTION_ETCD_REVISIONS => (0, RUN_BYTES),
        _ => (DELETIONS_HEAD_BYTES, DELETION_FIXED_BYTES),
    }
}

/// Length of the part that begins with these bytes.
fn part_length(kind: u32, fixed: &[u8]) -> Result<usize, ImageError> {
    match kind {
        SECTION_KEYS => {
            let ((key_bytes, id_bytes), value_bytes) = (unmarked_length(u32_at(fixed, 24)), u32_at(fixed, 28));
            if key_bytes > RECORD_PAYLOAD_BYTES_MAX || value_bytes > RECORD_PAYLOAD_BYTES_MAX {
                return Err(ImageError::EntryTooLong { key_bytes, value_bytes });
            }
            Ok(KEY_HEAD_BYTES + key_bytes as usize + value_bytes as usize + id_bytes)
        }
        SECTION_SESSIONS => {
            let length_bytes = u32_at(fixed, 0);
            if length_bytes as usize > SESSION_BYTES_MAX {
                return Err(ImageError::SessionTooLong { length_bytes });
            }
            Ok(SESSION_LENGTH_BYTES + length_bytes as usize)
        }
        SECTION_CHANGES => Ok(change_length(fixed)?),
        SECTION_GRANTED => Ok(GRANTED_BYTES),
        SECTION_PROGRAM => program_part_length(fixed),
        SECTION_USERS => users_part_length(fixed),
        SECTION_ETCD_REVISIONS => Ok(RUN_BYTES),
        _ => Ok(keyed_length(fixed)?),
    }
}

#[cfg(test)]
mod tests {
    use core::convert::Infallible;

    use proptest::prelude::*;

    use super::super::entry::pack_response;
    use super::*;
    use crate::state_machine::{
        Access, Applied, Change, CommandRef, ENTRY_VERSION_OF_DELETIONS, ENTRY_VERSION_OF_NEWEST_CHANGE,
        ENTRY_VERSION_OF_REQUESTS, HistoryLimits, KeyRange, LeaseId, OperationRef, Permission, ProgramAnswer, Put,
        Scan, SessionId, SessionTag, StoreRequest, StoreWrite, Txn, TxnStep, UpdateRef, UserChange, WriteRef,
    };

    const VALUE_BYTES_MAX: u64 = 1 << 20;

    /// An image in which every third write belongs to a session, and log time passes.
    pub(super) fn image(keys: &[(Vec<u8>, Vec<u8>)]) -> Image {
        let mut image = samples::empty(VALUE_BYTES_MAX);
        for (revision, (key, value)) in (1..).zip(keys) {
            apply(&mut image, revision, key, OperationRef::Put { value });
        }
        image
    }

    fn apply(image: &mut Image, revision: u64, key: &[u8], operation: OperationRef<'_>) -> Applied {
        let tag = SessionTag {
            session: SessionId(u128::from(revision % 6)),
            serial: revision,
            awaited_from: revision.saturating_sub(20).max(1),
            opened_ms: 0,
        };
        let session = revision.is_multiple_of(3).then_some(tag);
        let update = UpdateRef::Command(CommandRef { key, operation });
        image.apply(revision, 5, WriteRef { update, session, elapsed_ms: revision % 2 })
    }

    pub(super) fn encoded(image: &Image) -> Vec<u8> {
        let mut bytes = Vec::new();
        let outcome = encode_image::<Infallible>(None, image, &mut |piece| {
            bytes.extend_from_slice(piece);
            Ok(())
        });
        outcome.expect("a growing buffer takes everything");
        bytes
    }

    pub(super) fn decoded(bytes: &[u8], piece_bytes: usize) -> Result<Image, ImageError> {
        let mut decoder = ImageDecoder::new(bytes.len() as u64, VALUE_BYTES_MAX);
        for piece in bytes.chunks(piece_bytes) {
            decoder.feed(piece)?;
        }
        decoder.finish()
    }

    fn everything(image: &Image) -> Vec<(Vec<u8>, Vec<u8>, [u64; 3])> {
        let all = Scan { prefix: b"", after: None, items_max: usize::MAX, bytes_max: usize::MAX, keys_only: false };
        let fields = |entry: &Entry| {
            let history = [entry.created(), entry.revision(), entry.version()];
            (entry.key().to_vec(), entry.value().to_vec(), history)
        };
        image.map().scan(all).entries.iter().map(fields).collect()
    }

    pub(super) fn sample() -> Image {
        let pairs: [(&[u8], &[u8]); 4] = [(b"", b"empty"), (b"a", b""), (b"b", b"1"), (b"a", b"again")];
        let mut image = image(&pairs.map(|(key, value)| (key.to_vec(), value.to_vec())));
        apply(&mut image, 5, b"a", OperationRef::Lease { ttl_ms: 1_000 });
        apply(&mut image, 6, b"b", OperationRef::Delete);
        image
    }

    /// Revision and key, then the value after and before the change.
    type ChangeFacts = (u64, Vec<u8>, Option<Vec<u8>>, Option<Vec<u8>>);

    fn changes(image: &Image) -> Vec<ChangeFacts> {
        let value = |entry: &Option<Entry>| entry.as_ref().map(|entry| entry.value().to_vec());
        let one =
            |change: &Change| (change.revision, change.key().to_vec(), value(&change.current), value(&change.previous));
        image.map().history().iter().map(one).collect()
    }

    #[test]
    fn the_beginning_of_an_image_tells_how_much_memory_its_leases_can_need() {
        let mut image = samples::newest(VALUE_BYTES_MAX);
        for number in 0..100_u8 {
            let revision = 2 * u64::from(number);
            apply(&mut image, revision + 1, &[b'k', number], OperationRef::Put { value: b"v" });
            apply(&mut image, revision + 2, &[b'k', number], OperationRef::Lease { ttl_ms: 60_000 });
        }
        let bytes = encoded(&image);
        let memory = ImageMemory::of(bytes.len() as u64, &bytes[..100]);
        let [least, most] = [memory.bytes_min, memory.bytes_max].map(|estimate| estimate - bytes.len() as u64);
        let overhead = image.memory_bytes() - image.bytes();
        assert!(overhead > 2 * least && overhead < most * 5 / 4, "{least}, {overhead}, {most}");
    }

    /// The second release knows sections up to 7.
    #[test]
    fn an_image_without_its_details_is_one_that_older_programs_read() {
        let mut image = samples::empty(100);
        image.set_entry_version(ENTRY_VERSION_OF_ETCD_REVISIONS);
        image.skip(1, 0);
        let encoded = |details: Option<&Details>, image: &Image| {
            let mut bytes = Vec::new();
            let Ok(()) = encode_image::<Infallible>(details, image, &mut |piece| {
                bytes.extend_from_slice(piece);
                Ok(())
            });
            bytes
        };
        let details = Details::of(&image).expect("it has nothing else that they do not know");
        let rest = encoded(Some(&details), &image);
        let decode = |details: &[u8]| {
            let mut decoder = ImageDecoder::new(1 << 20, 100);
            decoder.feed(&rest).unwrap();
            assert!(decoder.kind <= SECTION_DELETIONS);
            decoder.go_on(details).unwrap();
            decoder.finish().unwrap()
        };
        assert!(!decode(&[]).follows(ENTRY_VERSION_OF_ETCD_REVISIONS));
        assert_eq!(encoded(None, &decode(&details.encode())), encoded(None, &image), "this program reads all of it");
        image.set_program(Some(Arc::new(ProgramState::new(Vec::new(), 0, Vec::new()))));
        assert!(Details::of(&image).is_none());
    }

    proptest! {
        #[test]
        fn an_image_reads_back_in_pieces_of_any_size(
            keys in proptest::collection::vec(
                (proptest::collection::vec(any::<u8>(), 0..40), proptest::collection::vec(any::<u8>(), 0..90)),
                0..30,
            ),
            piece_bytes in 1_usize..300,
        ) {
            let image = image(&keys);
            let again = decoded(&encoded(&image), piece_bytes).expect("what was written reads back");
            prop_assert_eq!(again.map().facts(), image.map().facts());
            prop_assert_eq!(everything(&again), everything(&image));
            prop_assert_eq!(again.log_time_ms(), image.log_time_ms());
            prop_assert_eq!(again.sessions().sum(), image.sessions().sum());
            prop_assert_eq!(changes(&again), changes(&image));
            prop_assert_eq!(encoded(&again), encoded(&image));
        }
    }

    #[test]
    fn a_restored_state_behaves_like_the_original() {
        let mut old = samples::empty(VALUE_BYTES_MAX);
        for revision in 1..=1_234_u64 {
            apply(&mut old, revision, &(revision % 100).to_be_bytes(), OperationRef::Incr { by: 3 });
        }
        let mut new = decoded(&encoded(&old), 4_096).unwrap();
        assert_eq!(new.digest(), old.digest());
        // A write that both have applied before: neither executes it again.
        let tag = SessionTag { session: SessionId(0), serial: 1_230, awaited_from: 1_220, opened_ms: 0 };
        let command = CommandRef { key: b"again", operation: OperationRef::Incr { by: 1 } };
        let again = WriteRef { update: UpdateRef::Command(command), session: Some(tag), elapsed_ms: 0 };
        let (of_new, of_old) = (new.apply(1_235, 6, again.clone()), old.apply(1_235, 6, again));
        assert!(matches!(&of_new, Applied::Written(written) if written.revision == 1_230), "{of_new:?}");
        assert_eq!(of_new, of_old);
        for revision in 1_236..=2_000_u64 {
            let (key, add) = ((revision % 150).to_be_bytes(), OperationRef::Incr { by: 1 });
            assert_eq!(apply(&mut new, revision, &key, add), apply(&mut old, revision, &key, add));
        }
        assert_eq!(new.digest().expect("the two thousandth entry was applied"), old.digest().unwrap());
        assert_eq!(encoded(&new), encoded(&old));
    }

    #[test]
    fn a_large_value_is_one_piece_and_small_ones_share_pieces() {
        let pairs: Vec<(Vec<u8>, Vec<u8>)> = (0..3_000_u32)
            .map(|key| (key.to_be_bytes().to_vec(), vec![7; if key == 5 { 300_000 } else { 100 }]))
            .collect();
        let image = image(&pairs);
        let mut lengths = Vec::new();
        encode_image::<Infallible>(None, &image, &mut |piece| {
            lengths.push(piece.len());
            Ok(())
        })
        .unwrap();
        assert!(lengths.iter().filter(|length| **length > 2 * IMAGE_CHUNK_BYTES).count() == 1, "{lengths:?}");
        assert!(lengths.len() > 5);
        assert!(decoded(&encoded(&image), 70_000).is_ok());
    }

    #[test]
    fn the_state_of_a_program_comes_back_with_its_answers() {
        let mut image = sample();
        image.set_entry_version(ENTRY_VERSION_OF_DELETIONS);
        let answers = vec![(3, ProgramAnswer::Done(b"1".to_vec())), (4, ProgramAnswer::Failed("no".to_owned()))];
        let saved = vec![Bytes::from(vec![7; 100_000]), Bytes::from_static(b"end")];
        let program = Arc::new(ProgramState::new(saved, 9, answers).with_version(3));
        image.set_program(Some(Arc::clone(&program)));
        let bytes = encoded(&image);
        assert_eq!(decoded(&bytes, 1_000).unwrap().program(), Some(&program));
        assert!(decoded(&bytes[..bytes.len() - 1], 1_000).is_err());
    }

    #[test]
    fn users_read_back_and_a_state_without_them_has_no_section() {
        let mut image = granted();
        let before = encoded(&image).len();
        let name = |name: &str| name.to_owned();
        let keys = KeyRange::prefix("a");
        let permission = Permission::new(keys, Access::ReadAndWrite);
        for change in [
            UserChange::AddUser { name: name("root"), hash: Some(b"hash".to_vec()) },
            UserChange::AddUser { name: name("card"), hash: None },
            UserChange::AddRole { name: name("team") },
            UserChange::GrantPermission { role: name("team"), permission },
            UserChange::GrantRole { user: name("card"), role: name("team") },
            UserChange::GrantRole { user: name("root"), role: name("root") },
            UserChange::TurnOn,
        ] {
            let write = StoreWrite::new(StoreRequest::ChangeUsers(change), None, 0);
            image.apply_request(image.applied() + 1, 5, &write, pack_response);
        }
        let users = image.users().expect("there are some");
        assert!(users.is_on() && users.users()["card"].password_hash.is_none());
        let bytes = encoded(&image);
        for piece_bytes in [1, 7, 100_000] {
            assert_eq!(decoded(&bytes, piece_bytes).unwrap().users(), Some(users));
        }
        let section_at = bytes.len() - users_bytes(users) as usize - SECTION_HEAD_BYTES;
        assert_eq!(section_at, before, "the other sections are unchanged");
        let mut twice = bytes.clone();
        let first = section_at + SECTION_HEAD_BYTES + USERS_HEAD_BYTES;
        let one = USERS_PART_BYTES + u32_at(&bytes, first + 12) as usize;
        twice.extend_from_slice(&bytes[first..first + one]);
        let length = u64_at(&bytes, section_at + 4) + one as u64;
        twice[section_at + 4..section_at + 12].copy_from_slice(&length.to_le_bytes());
        assert_eq!(decoded(&twice, 99).unwrap_err(), ImageError::Users, "a user is there twice");
    }

    #[test]
    fn an_image_that_is_too_short_or_too_long_is_refused() {
        let bytes = encoded(&sample());
        for length in 0..bytes.len() {
            let error = decoded(&bytes[..length], 1_000).unwrap_err();
            assert_eq!(error, ImageError::Short { have_bytes: length as u64 });
        }
        let longer = [bytes.clone(), vec![0]].concat();
        assert_eq!(decoded(&longer, 1_000).unwrap_err(), ImageError::Trailing);
        assert_eq!(decoded(&longer, 1).unwrap_err(), ImageError::Trailing);
    }

    /// Attack: a small packed snapshot that unpacks to something huge.
    #[test]
    fn an_image_above_the_limit_is_refused() {
        let bytes = encoded(&sample());
        let mut decoder = ImageDecoder::new(bytes.len() as u64 - 1, VALUE_BYTES_MAX);
        let limit_bytes = bytes.len() as u64 - 1;
        assert_eq!(decoder.feed(&bytes), Err(ImageError::TooLong { limit_bytes }));
    }

    #[test]
    fn changes_and_leases_read_back_and_an_image_from_before_them_has_none() {
        let image = sample();
        let bytes = encoded(&image);
        let again = decoded(&bytes, 7).unwrap();
        assert_eq!(changes(&again), changes(&image));
        assert_eq!(changes(&again).len(), 5, "four puts and a deletion");
        assert!(again.map().leases().iter().eq(image.map().leases().iter()) && again.map().leases().len() == 1);
        let new_bytes =
            2 * SECTION_HEAD_BYTES as u64 + changes_bytes(image.map().history()) + leases_bytes(image.map().leases());
        let mut old = bytes[..bytes.len() - new_bytes as usize].to_vec();
        old[4] = 3;
        let old = decoded(&old, 1_000).unwrap();
        assert_eq!((changes(&old).len(), old.map().leases().len()), (0, 0));
        assert_eq!((old.map().history().forgotten_to(), everything(&old)), (6, everything(&image)));
        let mut half = bytes[..bytes.len() - leases_bytes(image.map().leases()) as usize - SECTION_HEAD_BYTES].to_vec();
        half[4] = 4;
        assert_eq!(decoded(&half, 1_000).unwrap_err(), ImageError::SectionOrder { kind: 5 });
    }

    /// The sample with leases that have ids: one for a single key, and one for two keys that have changed before.
    fn granted() -> Image {
        let mut image = sample();
        image.set_entry_version(ENTRY_VERSION_OF_REQUESTS);
        let lease = StoreRequest::GrantLease { id: LeaseId(-7), ttl_ms: 9 };
        let put = |key: &str| {
            let mut put = Put::new(key, "v");
            put.lease = Some(LeaseId(-7));
            StoreRequest::Txn(Txn::new(Vec::new(), vec![TxnStep::Put(put)], Vec::new()))
        };
        for request in [lease, put("b"), put("c"), put("b")] {
            let write = StoreWrite::new(request, None, 1);
            image.apply_request(image.applied() + 1, 5, &write, pack_response);
        }
        image
    }

    #[test]
    fn leases_with_ids_take_the_place_of_the_others_and_read_back_with_their_keys() {
        let mut image = granted();
        let again = decoded(&encoded(&image), 7).unwrap();
        assert_eq!(encoded(&again), encoded(&image));
        let all = |image: &Image| -> Vec<_> {
            let leases = image.map().leases();
            leases.with_their_ids().map(|(id, lease)| (id, lease, leases.keys_of(id).collect::<Vec<_>>())).collect()
        };
        assert_eq!((all(&again), all(&again).len()), (all(&image), 2));
        assert!(again.map().history().iter().eq(image.map().history().iter()), "changes name the leases, too");
        let mut again = again;
        for image in [&mut again, &mut image] {
            image.skip(11, 50);
            assert_eq!(image.map().leases().len(), 1, "the other one was overdue");
        }
        assert_eq!((again.map().sum(), again.map().leases().sum()), (image.map().sum(), image.map().leases().sum()));
        let mut without = encoded(&image);
        let granted_bytes = granted_bytes(image.map().leases()) as usize;
        let section_at = without.len() - granted_bytes - SECTION_HEAD_BYTES;
        without[section_at] = 5;
        assert!(decoded(&without, 1_000).is_err(), "keys refer to leases that are missing");
    }

    /// The image of `granted` after several deletions and one compaction. The short history keeps the older deletions,
    /// but no longer as changes.
    fn deleted() -> Image {
        let mut image = granted();
        image.set_entry_version(ENTRY_VERSION_OF_DELETIONS);
        image.set_history_limits(HistoryLimits { changes_max: 2, bytes_max: 1 << 20 });
        for key in ["b", "c", "a", "a"] {
            let next = image.applied() + 1;
            apply(&mut image, next, key.as_bytes(), OperationRef::Delete);
        }
        for key in ["x", "y"] {
            let next = image.applied() + 1;
            apply(&mut image, next, key.as_bytes(), OperationRef::Put { value: b"v" });
        }
        let compact = StoreRequest::Compact { revision: image.applied() };
        image.apply_request(image.applied() + 1, 5, &StoreWrite::new(compact, None, 1), pack_response);
        image
    }

    #[test]
    fn deletions_read_back_and_go_on_as_before() {
        let mut image = deleted();
        let mut again = decoded(&encoded(&image), 7).unwrap();
        assert_eq!(encoded(&again), encoded(&image));
        let known = |image: &Image| {
            let history = image.map().history();
            let deletions = history.deletions().expect("they are on record").iter();
            let keys: Vec<Vec<u8>> = deletions.map(|deletion| deletion.key().to_vec()).collect();
            (keys, history.dropped_to(), history.forgotten_to())
        };
        assert_eq!(known(&again), (vec![b"c".to_vec(), b"a".to_vec()], 13, 15));
        for image in [&mut image, &mut again] {
            apply(image, image.applied() + 1, b"x", OperationRef::Delete);
            apply(image, image.applied() + 1, b"z", OperationRef::Put { value: b"v" });
            apply(image, image.applied() + 1, b"z", OperationRef::Put { value: b"v" });
        }
        assert_eq!((known(&again), encoded(&again)), (known(&image), encoded(&image)));
        let bytes = encoded(&image);
        let deletions = image.map().history().deletions().expect("they are on record");
        let section_at = bytes.len() - deletions_bytes(deletions) as usize - SECTION_HEAD_BYTES;
        for at in section_at..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(decoded(&changed, 1_000).is_err(), "byte {at} went unnoticed");
        }
    }

    #[test]
    fn the_revision_that_clients_see_reads_back() {
        let mut image = deleted();
        image.set_entry_version(ENTRY_VERSION_OF_NEWEST_CHANGE);
        let next = image.applied() + 1;
        image.skip(next, 1);
        image.skip(next + 1, 1);
        assert_eq!(image.map().etcd_revision(), next, "there was no change since");
        let bytes = encoded(&image);
        let mut again = decoded(&bytes, 7).unwrap();
        for image in [&mut image, &mut again] {
            assert_eq!(image.map().etcd_revision(), next);
            apply(image, next + 2, b"x", OperationRef::Delete);
            assert_eq!(image.map().etcd_revision(), next + 2);
        }
        let section_at = bytes.len() - CLIENTS_BYTES - SECTION_HEAD_BYTES;
        let mut longer = bytes.clone();
        longer[section_at + 4] += 1;
        assert_eq!(decoded(&longer, 99).unwrap_err(), ImageError::SectionLength { kind: 8, length_bytes: 25 });
        let mut twice = [&bytes[..], &bytes[section_at..]].concat();
        twice[4] += 1;
        assert_eq!(decoded(&twice, 99).unwrap_err(), ImageError::SectionOrder { kind: 8 });
    }

    /// The digests of keys and sessions cover everything but limits, the log time and the published digest.
    #[test]
    fn a_changed_key_value_history_or_session_is_noticed_by_the_digest() {
        check_every_bit(&sample());
        check_every_bit(&granted());
    }

    fn check_every_bit(image: &Image) {
        let bytes = encoded(image);
        let keys_at = HEAD_BYTES + 2 * SECTION_HEAD_BYTES + FACTS_BYTES;
        let map = image.map().clone();
        let of_leases = if map.leases().have_ids() { granted_bytes } else { leases_bytes };
        let changes_at =
            bytes.len() - (of_leases(map.leases()) + changes_bytes(map.history())) as usize - SECTION_HEAD_BYTES;
        let table_at = changes_at - SECTION_HEAD_BYTES - sessions_bytes(image) as usize;
        assert_eq!(u64_at(&bytes, changes_at), map.history().limits().changes_max as u64);
        // No digest covers the sessions' part of the published digest, as none covers that digest itself.
        let published_at = table_at + 16;
        let unbound = [table_at - LIMITS_BYTES..table_at, published_at..published_at + 8, changes_at..changes_at + 16];
        let is_bound = |at: &usize| !unbound.iter().any(|range| range.contains(at));
        for at in (keys_at..bytes.len()).filter(is_bound) {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(decoded(&changed, 1_000).is_err(), "byte {at} went unnoticed");
        }
        let mut fewer = bytes;
        fewer[HEAD_BYTES + SECTION_HEAD_BYTES + 16] -= 1;
        assert_eq!(
            decoded(&fewer, 1_000).unwrap_err(),
            ImageError::Content(RestoreError::Count { stated: map.len() as u64 - 1, found: map.len() as u64 })
        );
    }

    #[test]
    fn unknown_versions_and_sections_are_refused_by_number() {
        let mut bytes = encoded(&sample());
        bytes[0] = 9;
        assert_eq!(decoded(&bytes, 1_000).unwrap_err(), ImageError::Version { found: 9 });
        let mut bytes = encoded(&sample());
        bytes[4] = 6;
        bytes.extend_from_slice(&[200, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(decoded(&bytes, 1_000).unwrap_err(), ImageError::UnknownSection { kind: 200 });
        let mut bytes = encoded(&sample());
        bytes[HEAD_BYTES] = 2;
        assert_eq!(decoded(&bytes, 1_000).unwrap_err(), ImageError::SectionOrder { kind: 2 });
        let mut bytes = encoded(&sample());
        bytes[4] = 1;
        bytes.truncate(HEAD_BYTES + SECTION_HEAD_BYTES + FACTS_BYTES);
        assert_eq!(decoded(&bytes, 1_000).unwrap_err(), ImageError::SectionOrder { kind: 2 });
    }

    #[test]
    fn an_impossible_length_is_refused_before_its_bytes_arrive() {
        let mut bytes = encoded(&sample());
        let first_key = HEAD_BYTES + 2 * SECTION_HEAD_BYTES + FACTS_BYTES;
        bytes[first_key + 24..first_key + 28].copy_from_slice(&u32::MAX.to_le_bytes());
        let mut decoder = ImageDecoder::new(bytes.len() as u64, VALUE_BYTES_MAX);
        let error = decoder.feed(&bytes[..first_key + KEY_HEAD_BYTES]).unwrap_err();
        assert_eq!(error, ImageError::EntryTooLong { key_bytes: u32::MAX >> 1, value_bytes: 5 });
    }
}
