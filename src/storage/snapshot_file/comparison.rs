//! Compares a snapshot that arrives in pieces with the state from which it was taken. It holds only one piece.

use std::io;
use std::path::Path;

use raftctl_kv::codec::snapshot::{ImageDecoder, ImageError};
use xxhash_rust::xxh3::Xxh3;

use super::{
    BLOCK_HEAD_BYTES, SNAPSHOT_BLOCK_BYTES, SNAPSHOT_IMAGE_BYTES_MAX, SNAPSHOT_TRAILER_BYTES, Unpacker, decode_header,
    header_length, u32_at,
};

pub struct Comparison {
    has_header: bool,
    rest: Vec<u8>,
    file: Xxh3,
    image: Result<ImageDecoder, ImageError>,
    /// The sections of the image that are in the header.
    sections: Vec<u8>,
    unpacker: Unpacker,
}

impl Comparison {
    /// # Errors
    /// There is not enough memory.
    pub fn new() -> io::Result<Comparison> {
        let image = Ok(ImageDecoder::for_overview(SNAPSHOT_IMAGE_BYTES_MAX));
        let unpacker = Unpacker::new()?;
        Ok(Comparison { has_header: false, rest: Vec::new(), file: Xxh3::new(), image, sections: Vec::new(), unpacker })
    }

    /// Takes the next piece. The first one must have the whole header. None if it is no part of a snapshot.
    pub fn feed(&mut self, piece: &[u8]) -> Option<()> {
        self.rest.extend_from_slice(piece);
        let (mut rest, mut raw) = (&self.rest[..], vec![0; SNAPSHOT_BLOCK_BYTES]);
        if !core::mem::replace(&mut self.has_header, true) {
            let header = rest.split_off(..header_length(Path::new(""), rest).ok()?)?;
            // The digest of the file shows a damaged header.
            self.sections =
                decode_header(Path::new(""), header).map(|(_, _, extra)| extra.sections).unwrap_or_default();
        }
        while let Some(head) = rest.get(..BLOCK_HEAD_BYTES).filter(|head| u32_at(head, 4) > 0)
            && let Some(block) = rest.split_off(..BLOCK_HEAD_BYTES.saturating_add(u32_at(head, 8) as usize))
        {
            let length = self.unpacker.unpack(&block[BLOCK_HEAD_BYTES..], &mut raw).ok()?;
            if let Ok(Err(error)) = self.image.as_mut().map(|image| image.feed(&raw[..length])) {
                self.image = Err(error);
            }
        }
        let used = self.rest.len() - rest.len();
        self.file.update(&self.rest[..used]);
        self.rest.drain(..used);
        (self.rest.len() <= 2 * SNAPSHOT_BLOCK_BYTES).then_some(())
    }

    /// Whether the pieces were the file with this digest.
    pub fn is_file(&self, digest: u64) -> bool {
        self.rest.len() == SNAPSHOT_TRAILER_BYTES && self.file.digest() == digest
    }

    /// Whether the state does not have the digests that it states. That of a newer version cannot be judged.
    pub fn has_wrong_state(self) -> bool {
        let checked = self.image.and_then(|mut image| {
            image.go_on(&self.sections)?;
            image.finish_overview()
        });
        !matches!(checked, Ok(_) | Err(ImageError::UnknownSection { .. } | ImageError::Version { .. }))
    }
}
