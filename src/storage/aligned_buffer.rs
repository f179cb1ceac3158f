//! A buffer for direct I/O: its bytes are aligned, so that a disk takes them without the system's cache in between.

/// Alignment of addresses, offsets and lengths in direct I/O. Some disks accept 512 bytes, and few need more than 4096,
/// which is also the least that the system's cache writes.
pub const BLOCK_BYTES: usize = 4096;

/// Smallest buffer, with room for a few ordinary groups of writes.
const ROOM_BYTES_MIN: usize = 64 * 1024;

/// Bytes are appended at its end and dropped from its beginning.
#[derive(Debug, Default)]
pub(crate) struct AlignedBuffer {
    /// One block longer than the content needs, so that an aligned start fits in.
    memory: Vec<u8>,
    /// Offset of that start.
    start: usize,
    length: usize,
}

/// Whether a disk takes these bytes directly.
pub fn is_aligned(bytes: &[u8], offset: u64) -> bool {
    let is_multiple = |number: usize| number.is_multiple_of(BLOCK_BYTES);
    is_multiple(bytes.as_ptr().addr()) && is_multiple(bytes.len()) && offset.is_multiple_of(BLOCK_BYTES as u64)
}

impl AlignedBuffer {
    pub(crate) fn zeroed(length: usize) -> AlignedBuffer {
        let memory = vec![0; length.next_multiple_of(BLOCK_BYTES) + BLOCK_BYTES];
        let start = memory.as_ptr().addr().wrapping_neg() % BLOCK_BYTES;
        AlignedBuffer { memory, start, length }
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.memory[self.start..self.start + self.length]
    }

    pub(crate) fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.memory[self.start..self.start + self.length]
    }

    pub(crate) fn append(&mut self, more: &[u8]) {
        let length = self.length + more.len();
        if self.start + length.next_multiple_of(BLOCK_BYTES) > self.memory.len() {
            let mut larger = AlignedBuffer::zeroed(length.next_power_of_two().max(ROOM_BYTES_MIN));
            larger.length = self.length;
            larger.bytes_mut().copy_from_slice(self.bytes());
            *self = larger;
        }
        let end = self.start + self.length;
        self.memory[end..end + more.len()].copy_from_slice(more);
        self.length = length;
    }

    /// The content, filled up with zeros to the end of its last block.
    pub(crate) fn blocks(&mut self) -> &[u8] {
        let whole = self.length.next_multiple_of(BLOCK_BYTES);
        let blocks = &mut self.memory[self.start..self.start + whole];
        blocks[self.length..].fill(0);
        blocks
    }

    /// Drops all full blocks, and keeps the last one if it is only partly filled. Also frees the memory if a large
    /// write has made it longer than `kept_bytes`.
    pub(crate) fn keep_last_block(&mut self, kept_bytes: usize) {
        let rest = self.length % BLOCK_BYTES;
        let from = self.start + self.length - rest;
        if self.memory.len() > kept_bytes {
            let mut smaller = AlignedBuffer::default();
            smaller.append(&self.memory[from..from + rest]);
            *self = smaller;
            return;
        }
        self.memory.copy_within(from..from + rest, self.start);
        self.length = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_blocks_are_aligned_and_filled_with_zeros() {
        let mut buffer = AlignedBuffer::default();
        let mut expected = Vec::new();
        for length in [1, 4_095, 0, 1, 70_000, 4_096, 300_000] {
            let more = vec![length as u8 | 1; length];
            buffer.append(&more);
            expected.extend_from_slice(&more);
            assert_eq!(buffer.bytes(), expected);
            let blocks = buffer.blocks();
            assert!(is_aligned(blocks, 8_192) && !is_aligned(&blocks[1..], 0) && !is_aligned(blocks, 512));
            assert_eq!(blocks[..expected.len()], expected);
            assert!(blocks.len() - expected.len() < BLOCK_BYTES);
            assert!(blocks[expected.len()..].iter().all(|byte| *byte == 0));
        }
    }

    #[test]
    fn the_last_partial_block_stays_in_the_buffer() {
        for kept_bytes in [0, usize::MAX] {
            let mut buffer = AlignedBuffer::default();
            for (length, rest) in [(10, 10), (4_085, 4_095), (1, 0), (9_000, 808), (3_288, 0), (5, 5)] {
                buffer.append(&vec![7; length]);
                buffer.keep_last_block(kept_bytes);
                assert_eq!(buffer.bytes(), vec![7; rest], "{length} bytes more");
                let blocks = buffer.blocks();
                assert!(blocks[rest..].iter().all(|byte| *byte == 0), "the rest of the last block is zero");
            }
        }
    }
}
