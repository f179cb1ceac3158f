//! Packs the blocks of snapshots into zstd frames.

use std::io;

/// Level of compression, measured on images of the state machine: higher levels cost time and save nothing.
const COMPRESSION_LEVEL: i32 = 1;

pub(crate) struct Packer(zstd::bulk::Compressor<'static>);

impl Packer {
    pub(crate) fn new() -> io::Result<Packer> {
        zstd::bulk::Compressor::new(COMPRESSION_LEVEL).map(Packer)
    }

    pub(crate) fn pack(&mut self, raw: &[u8]) -> io::Result<Vec<u8>> {
        self.0.compress(raw)
    }
}

pub(crate) struct Unpacker(zstd::bulk::Decompressor<'static>);

impl Unpacker {
    pub(crate) fn new() -> io::Result<Unpacker> {
        zstd::bulk::Decompressor::new().map(Unpacker)
    }

    /// Returns the length of the content, which begins `raw`.
    pub(crate) fn unpack(&mut self, packed: &[u8], raw: &mut [u8]) -> io::Result<usize> {
        self.0.decompress_to_buffer(packed, raw)
    }
}

/// Length of the longest frame with so many bytes.
pub(crate) fn packed_bytes_max(raw_bytes: usize) -> usize {
    zstd::zstd_safe::compress_bound(raw_bytes)
}

#[cfg(test)]
#[path = "packing_plain.rs"]
mod plain;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_program_without_the_library_packs_can_be_unpacked_everywhere() {
        for length in [1, 1_000, 128 * 1024, 256 * 1024] {
            let raw: Vec<u8> = (0..length).map(|place| (place % 251) as u8).collect();
            let packed = plain::Packer::new().unwrap().pack(&raw).unwrap();
            assert!(packed.len() <= plain::packed_bytes_max(length));
            let mut unpacked = vec![0; length];
            assert_eq!(Unpacker::new().unwrap().unpack(&packed, &mut unpacked).unwrap(), length);
            assert_eq!(unpacked, raw);
            unpacked.fill(0);
            assert_eq!(plain::Unpacker::new().unwrap().unpack(&packed, &mut unpacked).unwrap(), length);
            assert_eq!(unpacked, raw);
        }
        let packed = Packer::new().unwrap().pack(&[7; 1_000]).unwrap();
        assert!(plain::Unpacker::new().unwrap().unpack(&packed, &mut [0; 1_000]).is_err(), "it is really packed");
    }
}
