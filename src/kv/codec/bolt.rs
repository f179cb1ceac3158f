//! The file format of bbolt, in which etcd keeps its data and its backups: a file of equal pages with one B+ tree for
//! each bucket of keys and values.
//!
//! ```text
//! page      | id, 8 | kind, 2 | elements, 2 | further pages, 4 | element … | keys and values |
//! meta      | magic, 4 | version, 4 | page size, 4 | flags, 4 | root, 8 | sequence, 8 | free list, 8 | pages, 8 |
//!           | transaction, 8 | FNV-1a, 8 |
//! branch    | position, 4 | key length, 4 | page, 8 |
//! leaf      | flags, 4 | position, 4 | key length, 4 | value length, 4 |
//! bucket    | root, 8 | sequence, 8 |
//! ```
//!
//! All numbers are little-endian. Pages 0 and 1 each hold a meta record. If both are valid, the one with the higher
//! transaction number counts. It names the root of a tree whose values are buckets. A small bucket has no page of its
//! own: its root is zero, and its only page follows its header in the same value. A position is the distance from an
//! element to its key, and the value follows the key. A page that is too small for its content continues in the pages
//! after it.
//!
//! `read` visits buckets in the order of their keys, and `write` writes a new file from its beginning to its end. Both
//! need memory for a page, not for the file. `pages` reads a damaged file page by page. None of them knows what etcd
//! stores: see `etcd_backup`.

pub mod pages;
pub mod read;
pub mod write;

pub use read::{BoltError, BoltReader, Buckets, Visit};
pub use write::{BoltWriter, Rows};

const MAGIC: u32 = 0xED0C_DAED;
const VERSION: u32 = 2;

const PAGE_HEAD_BYTES: usize = 16;
const ELEMENT_BYTES: usize = 16;
const BUCKET_BYTES: usize = 16;
const META_BYTES: usize = 64;

/// Length of a meta record without its checksum.
const META_SUMMED_BYTES: usize = 56;

const KIND_BRANCH: u16 = 1;
const KIND_LEAF: u16 = 2;
const KIND_META: u16 = 4;
const KIND_FREE_LIST: u16 = 16;

/// Flag of a leaf element whose value is a bucket.
const IS_BUCKET: u32 = 1;

/// FNV-1a with 64 bits.
fn checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xCBF2_9CE4_8422_2325, |sum, byte| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01B3))
}

#[cfg(test)]
mod tests {
    use core::convert::Infallible;
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    type Table = Vec<(Vec<u8>, Vec<u8>)>;

    fn file(tables: &[(&str, Table)]) -> Vec<u8> {
        let rows: Vec<(&str, &dyn Rows)> = tables.iter().map(|(name, table)| (*name, table as &dyn Rows)).collect();
        let (writer, mut bytes) = (BoltWriter::new(&rows), Vec::new());
        let written: Result<(), Infallible> = writer.write(&mut |part| {
            bytes.extend_from_slice(part);
            Ok(())
        });
        written.expect("memory takes everything");
        assert_eq!(bytes.len() as u64, writer.length_bytes(), "the length is known before");
        bytes
    }

    fn read(bytes: &[u8], name: &str) -> Result<Option<Table>, BoltError> {
        let read_at = |buffer: &mut [u8], offset: u64| {
            let rest = bytes.get(offset as usize..).unwrap_or_default();
            let length = rest.len().min(buffer.len());
            buffer[..length].copy_from_slice(&rest[..length]);
            Ok(length)
        };
        let mut found = Vec::new();
        let reader = BoltReader::open(&read_at, bytes.len() as u64)?;
        let is_there = reader.visit(name, &mut |key, value| {
            found.push((key.to_vec(), value.to_vec()));
            Ok::<(), BoltError>(())
        })?;
        Ok(is_there.then_some(found))
    }

    /// A table of `count` keys in order.
    fn table(count: u32, value_bytes: usize) -> Table {
        (0..count).map(|number| (number.to_be_bytes().to_vec(), vec![number as u8; value_bytes])).collect()
    }

    proptest! {
        #[test]
        fn a_file_reads_back_as_it_was_written(
            rows in proptest::collection::btree_map(
                proptest::collection::vec(any::<u8>(), 1..20),
                prop_oneof![
                    proptest::collection::vec(any::<u8>(), 0..90),
                    (0_usize..20_000).prop_map(|length| vec![7; length]),
                ],
                0..120,
            ),
        ) {
            let rows: BTreeMap<Vec<u8>, Vec<u8>> = rows;
            let tables = [("a", Vec::new()), ("key", rows.into_iter().collect::<Table>()), ("z", table(3, 0))];
            let bytes = file(&tables);
            for (name, table) in &tables {
                prop_assert_eq!(read(&bytes, name).expect("it is whole"), Some(table.clone()));
            }
            prop_assert_eq!(read(&bytes, "b").expect("it is whole"), None);
        }

        #[test]
        fn damage_ends_in_an_error_or_in_other_content(
            changes in proptest::collection::vec((0_usize..200_000, any::<u8>()), 1..6),
            length in 0_usize..300_000,
        ) {
            let mut bytes = file(&[("key", table(2_000, 60))]);
            for (at, byte) in changes {
                let at = at % bytes.len();
                bytes[at] = byte;
            }
            bytes.truncate(length);
            // This must not panic. It may succeed, since most changes are within values.
            let _ = read(&bytes, "key");
        }
    }

    #[test]
    fn a_tree_of_several_levels_reads_back() {
        let rows = table(60_000, 20);
        assert_eq!(read(&file(&[("key", rows.clone())]), "key").unwrap(), Some(rows));
    }

    #[test]
    fn pages_that_lead_in_a_circle_are_refused() {
        let mut bytes = file(&[("key", table(2_000, 60))]);
        let is_branch = |page: &&mut [u8]| u16::from_le_bytes([page[8], page[9]]) == KIND_BRANCH;
        let branch = bytes.chunks_mut(write::PAGE_BYTES).find(is_branch).expect("so many keys need several leaves");
        let own = branch[..8].to_vec();
        branch[PAGE_HEAD_BYTES + 8..PAGE_HEAD_BYTES + 16].copy_from_slice(&own);
        let refused = read(&bytes, "key").unwrap_err();
        assert!(matches!(refused, BoltError::Damaged { .. }), "{refused}");
    }

    #[test]
    fn a_file_that_is_cut_or_foreign_is_refused_as_such() {
        let bytes = file(&[("key", table(2_000, 60))]);
        let refused = read(&bytes[..bytes.len() - 1], "key").unwrap_err();
        assert!(matches!(refused, BoltError::Short { .. }), "{refused}");
        for foreign in [&b""[..], b"RAFTSNP\n", &[0; 9_000], &bytes[..40]] {
            assert!(matches!(read(foreign, "key"), Err(BoltError::Foreign)));
        }
        let mut other = bytes.clone();
        other[PAGE_HEAD_BYTES] ^= 1;
        assert!(read(&other, "key").unwrap().is_some(), "the second meta page counts");
        other[write::PAGE_BYTES + PAGE_HEAD_BYTES + 20] ^= 1;
        assert!(matches!(read(&other, "key"), Err(BoltError::Foreign)));
    }
}
