//! Stands in for `packing` in a program without the C library: it makes zstd frames that hold their content as it is.
//! Such frames can be read everywhere; of others, this program reads none.

use std::io;

/// Magic number, a head that announces one segment and a length of four bytes (RFC 8878, 3.1.1).
const FRAME_HEAD: [u8; 5] = [0x28, 0xb5, 0x2f, 0xfd, 0xa0];

const FRAME_HEAD_BYTES: usize = FRAME_HEAD.len() + 4;

/// Longest block of a frame.
const BLOCK_BYTES_MAX: usize = 128 * 1024;

const BLOCK_HEAD_BYTES: usize = 3;

pub(crate) struct Packer;

impl Packer {
    pub(crate) fn new() -> io::Result<Packer> {
        Ok(Packer)
    }

    pub(crate) fn pack(&mut self, raw: &[u8]) -> io::Result<Vec<u8>> {
        let length = u32::try_from(raw.len()).map_err(io::Error::other)?;
        let mut frame = [&FRAME_HEAD[..], &length.to_le_bytes()].concat();
        let mut blocks = raw.chunks(BLOCK_BYTES_MAX).peekable();
        while let Some(block) = blocks.next() {
            // One bit for the last block, two for its kind, which is 0 for raw bytes, and then the length.
            let head = u32::from(blocks.peek().is_none()) | (block.len() as u32) << 3;
            frame.extend_from_slice(&head.to_le_bytes()[..BLOCK_HEAD_BYTES]);
            frame.extend_from_slice(block);
        }
        Ok(frame)
    }
}

pub(crate) struct Unpacker;

impl Unpacker {
    pub(crate) fn new() -> io::Result<Unpacker> {
        Ok(Unpacker)
    }

    /// Returns the length of the content, which begins `raw`.
    pub(crate) fn unpack(&mut self, packed: &[u8], raw: &mut [u8]) -> io::Result<usize> {
        let refuse =
            || io::Error::new(io::ErrorKind::Unsupported, "this program reads only blocks that are not packed");
        if !packed.starts_with(&FRAME_HEAD) {
            return Err(refuse());
        }
        let (mut rest, mut length) = (packed.get(FRAME_HEAD_BYTES..).ok_or_else(refuse)?, 0);
        while let Some((head, after)) = rest.split_first_chunk::<BLOCK_HEAD_BYTES>() {
            let head = u32::from_le_bytes([head[0], head[1], head[2], 0]);
            let (is_raw, size) = (head >> 1 & 3 == 0, (head >> 3) as usize);
            let block = after.get(..size).filter(|_| is_raw).ok_or_else(refuse)?;
            raw.get_mut(length..length + size).ok_or_else(refuse)?.copy_from_slice(block);
            (rest, length) = (&after[size..], length + size);
        }
        Ok(length)
    }
}

/// Length of the longest frame with so many bytes.
pub(crate) const fn packed_bytes_max(raw_bytes: usize) -> usize {
    FRAME_HEAD_BYTES + raw_bytes + (raw_bytes / BLOCK_BYTES_MAX + 1) * BLOCK_HEAD_BYTES
}
