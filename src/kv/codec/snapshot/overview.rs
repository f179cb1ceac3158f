//! Reads an image without building its state, so that memory does not grow with the image.
//!
//! It checks the order and the lengths of all sections, and the keys against their digest. The digests of the other
//! sections need the state, so they are not checked.

use super::{
    ImageDecoder, ImageError, KEY_HEAD_BYTES, SECTION_FACTS, SECTION_KEYS, SECTION_SESSIONS, split_lease_id, u32_at,
    u64_at, unmarked_length,
};
use crate::state_machine::Entry;

/// Number of keys that an overview keeps.
const NEWEST_KEYS: usize = 5;

/// What an image holds, in numbers.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Overview {
    /// Index of the last entry that was applied.
    pub applied: u64,
    pub keys: u64,
    pub sessions: u64,
    /// The keys that were written last, the oldest first.
    pub newest: Vec<Entry>,
    /// The number of keys and the sum of their hashes, as the image states them.
    stated: (u64, u64),
    sum: u64,
    scratch: Vec<u8>,
}

impl Overview {
    /// Takes the fixed part at the start of a section.
    pub(super) fn section_head(&mut self, kind: u32, head: &[u8]) {
        if kind == SECTION_FACTS {
            self.applied = u64_at(head, 0);
            self.stated = (u64_at(head, 16), u64_at(head, 24));
        }
    }

    /// Takes one part of a section.
    pub(super) fn part(&mut self, kind: u32, part: &[u8]) {
        match kind {
            SECTION_KEYS => self.key(part),
            SECTION_SESSIONS => self.sessions += 1,
            _ => {}
        }
    }

    fn key(&mut self, part: &[u8]) {
        let entry = entry_in(part, &mut self.scratch);
        self.keys += 1;
        self.sum = self.sum.wrapping_add(entry.hash());
        let position = self.newest.partition_point(|kept| kept.revision() <= entry.revision());
        self.newest.insert(position, entry);
        if self.newest.len() > NEWEST_KEYS {
            self.newest.remove(0);
        }
    }

    /// Whether the keys are those that the node had in its memory when it wrote the image.
    pub fn has_stated_keys(&self) -> bool {
        self.stated == (self.keys, self.sum)
    }
}

/// Decodes a complete part of the section with the keys.
pub(super) fn entry_in(part: &[u8], scratch: &mut Vec<u8>) -> Entry {
    let (key_bytes, id_bytes) = unmarked_length(u32_at(part, 24));
    let (key, value) = part[KEY_HEAD_BYTES..].split_at(key_bytes as usize);
    let (value, lease) = split_lease_id(value, id_bytes);
    Entry::restored(scratch, [0, 8, 16].map(|at| u64_at(part, at)), key, value, lease)
}

impl ImageDecoder {
    /// A decoder that keeps only an overview. It ends with `finish_overview`.
    pub fn for_overview(limit_bytes: u64) -> ImageDecoder {
        ImageDecoder { overview: Some(Overview::default()), ..ImageDecoder::new(limit_bytes, 0) }
    }

    /// The overview, once all of the image was taken.
    ///
    /// # Errors
    /// Bytes or sections are missing.
    pub fn finish_overview(self) -> Result<Overview, ImageError> {
        self.check_complete()?;
        Ok(self.overview.expect("the decoder was made for an overview"))
    }
}
