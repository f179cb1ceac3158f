//! Compares a snapshot that arrives in pieces with the state from which it was taken. It holds only one piece.

use std::io;
use std::path::Path;

use raftctl_kv::codec::snapshot::key_digest::KeyDigest;
use xxhash_rust::xxh3::Xxh3;

use super::{BLOCK_HEAD_BYTES, SNAPSHOT_BLOCK_BYTES, SNAPSHOT_TRAILER_BYTES, Unpacker, header_length, u32_at};

pub struct Comparison {
    has_header: bool,
    rest: Vec<u8>,
    file: Xxh3,
    keys: KeyDigest,
    unpacker: Unpacker,
}

impl Comparison {
    /// # Errors
    /// There is not enough memory.
    pub fn new() -> io::Result<Comparison> {
        let (file, keys) = (Xxh3::new(), KeyDigest::default());
        Ok(Comparison { has_header: false, rest: Vec::new(), file, keys, unpacker: Unpacker::new()? })
    }

    /// Takes the next piece. The first one must have the whole header. None if it is no part of a snapshot.
    pub fn feed(&mut self, piece: &[u8]) -> Option<()> {
        self.rest.extend_from_slice(piece);
        let (mut rest, mut raw) = (&self.rest[..], vec![0; SNAPSHOT_BLOCK_BYTES]);
        if !core::mem::replace(&mut self.has_header, true) {
            rest = rest.get(header_length(Path::new(""), rest).ok()?..)?;
        }
        while let Some(head) = rest.get(..BLOCK_HEAD_BYTES).filter(|head| u32_at(head, 4) > 0)
            && let Some(block) = rest.split_off(..BLOCK_HEAD_BYTES.saturating_add(u32_at(head, 8) as usize))
        {
            let length = self.unpacker.unpack(&block[BLOCK_HEAD_BYTES..], &mut raw).ok()?;
            self.keys.feed(&raw[..length])?;
        }
        let used = self.rest.len() - rest.len();
        self.file.update(&self.rest[..used]);
        self.rest.drain(..used);
        (self.rest.len() <= 2 * SNAPSHOT_BLOCK_BYTES).then_some(())
    }

    /// Whether the pieces were the file with this digest, and its keys are those that the node had in its memory.
    pub fn matches(&self, digest: u64) -> bool {
        self.rest.len() == SNAPSHOT_TRAILER_BYTES && self.file.digest() == digest && self.keys.matches()
    }
}
