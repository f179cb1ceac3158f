//! Checks that records continue each other. Each has the checksum of the one before it.

use raftctl_kv::codec::RecordHeader;
use raftctl_raft::Index;

use super::names::{Log, Name, Snapshot};
use super::{ArchiveError, Result};

/// The index and the checksum of an entry. Two histories that share a point are the same up to it.
pub type Point = (u64, u32);

/// The last entry that was read, and its checksum if that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chain {
    pub last: u64,
    pub check: Option<u32>,
}

/// The records in `bytes`, up to the first incomplete one. Their checksums are not compared.
pub fn records(mut bytes: &[u8], first: u64) -> impl Iterator<Item = (RecordHeader, &[u8])> {
    core::iter::from_fn(move || {
        let header = RecordHeader::peek(bytes, Index(first)).ok()?;
        Some((header, bytes.split_off(..header.total_bytes())?))
    })
}

impl Chain {
    pub fn after(snapshot: &Snapshot) -> Chain {
        Chain { last: snapshot.last, check: Some(snapshot.check) }
    }

    /// Continues with an object, but not beyond the entry `to`. Returns the new records, because objects may overlap.
    pub fn extend<'a>(&mut self, log: Log, content: &'a [u8], to: u64) -> Result<&'a [u8]> {
        let damaged = |how| Err(ArchiveError::Damaged(Name::Log(log), how));
        let (mut chain, mut start, mut length) = (*self, 0, 0);
        for (header, record) in records(content, log.first).take_while(|(header, _)| header.id.index.0 <= to) {
            if length == 0 && header.id.index.0 <= self.last {
                start += record.len();
                continue;
            }
            if header.id.index.0 != chain.last + 1 || RecordHeader::read(record, header.id.index).is_err() {
                return damaged("its entries do not continue the log");
            }
            if chain.check.is_some_and(|check| check != header.link) {
                return Err(ArchiveError::Foreign(Name::Log(log)));
            }
            chain = Chain { last: header.id.index.0, check: Some(header.check) };
            length += record.len();
        }
        if chain.last != log.last.min(to) {
            return damaged("it has other entries than its name says");
        }
        *self = chain;
        Ok(&content[start..start + length])
    }
}
