//! The log of etcd, as files in `member/wal` have it: framed protobuf records, each with a running checksum.
//!
//! ```text
//! frame     | length of the record, 56 bits | length of the padding, 3 of 8 bits | record | zeros up to 8 bytes |
//! record    | 1: kind | 2: checksum | 3: content |
//! kinds     | 1: node, cluster | 2: entry | 3: term, vote, commit index | 4: checksum so far | 5: snapshot |
//! entry     | 1: kind | 2: term | 3: index | 4: request, or change of members |
//! ```
//!
//! The checksum is the CRC-32C of the contents of all records up to this one. Each file begins with a record that repeats
//! the checksum so far, and ends with zeros, because etcd reserves its space in advance. A later entry replaces all
//! entries with its index or a higher one.
//!
//! The files may be damaged, cut or crafted by an attacker: every number is checked before it is used. A reader can go
//! on after damage, because the checksum in a record is all that is needed to check the next one.

use prost::encoding::decode_varint;

/// Length of the field before each record. All frames begin at a multiple of it.
const FRAME_HEAD_BYTES: usize = 8;

/// Disks write sectors of this size, or of a multiple, so a write that was cut off leaves zeros in whole sectors.
const SECTOR_BYTES: usize = 512;

/// Bytes that the search for the next record may read, as a multiple of the file's length. Only a crafted file needs
/// more.
const SEARCH_ROUNDS_MAX: usize = 16;

/// A record whose checksum is right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record<'a> {
    Owner {
        node: u64,
        cluster: u64,
    },
    Entry(LoggedEntry<'a>),
    State {
        term: u64,
        vote: u64,
        commit: u64,
    },
    /// The checksum with which a file begins.
    Check,
    /// The last entry of a snapshot that etcd has taken or received.
    Snapshot {
        index: u64,
        term: u64,
    },
    /// A record that only a later version of etcd has.
    Unknown {
        kind: u64,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoggedEntry<'a> {
    pub index: u64,
    pub term: u64,
    /// Zero for a request, one and two for changes of members.
    pub kind: u64,
    pub data: &'a [u8],
}

/// What a reader finds next in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    Record {
        at: usize,
        record: Record<'a>,
    },
    /// Bytes that are no records; records may follow.
    Damage {
        at: usize,
        explanation: String,
    },
    /// A write that was never completed, as a power cut leaves it. Nothing follows.
    Torn {
        at: usize,
        length_bytes: usize,
    },
}

/// Reads the records of one file.
#[derive(Debug)]
pub struct Records<'a> {
    bytes: &'a [u8],
    at: usize,
    /// The checksum up to `at`; none if it is unknown, as after damage.
    sum: Option<u32>,
    has_ended: bool,
}

/// A frame whose checksum is not checked yet.
struct Frame<'a> {
    kind: u64,
    sum: u32,
    content: &'a [u8],
    next: usize,
}

impl<'a> Records<'a> {
    /// `sum` is the checksum at the end of the file before this one, if that is known.
    pub fn new(bytes: &'a [u8], sum: Option<u32>) -> Records<'a> {
        Records { bytes, at: 0, sum, has_ended: false }
    }

    /// Goes on where another reader of the same file has stopped.
    pub fn resume(bytes: &'a [u8], at: usize, sum: Option<u32>) -> Records<'a> {
        Records { at, ..Records::new(bytes, sum) }
    }

    /// The checksum of everything that was read, for the next file.
    pub fn checksum(&self) -> Option<u32> {
        self.sum
    }

    /// Length of what was read.
    pub fn position(&self) -> usize {
        self.at
    }

    fn frame(&self, at: usize) -> Option<Frame<'a>> {
        let head = self.bytes.get(at..)?.first_chunk::<FRAME_HEAD_BYTES>()?;
        let length = u64::from_le_bytes(*head) & ((1 << 56) - 1);
        let padding = if head[7] & 0x80 == 0 { 0 } else { usize::from(head[7] & 7) };
        let length = usize::try_from(length).ok().filter(|length| *length > 0)?;
        let begin = at + FRAME_HEAD_BYTES;
        let end = begin.checked_add(length)?;
        let record = self.bytes.get(begin..end)?;
        let next = end.checked_add(padding).filter(|next| *next <= self.bytes.len())?;
        let (mut kind, mut sum, mut content) = (0, 0, &[][..]);
        for field in Fields(record) {
            match field? {
                (1, Field::Number(number)) => kind = number,
                (2, Field::Number(number)) => sum = u32::try_from(number).ok()?,
                (3, Field::Bytes(bytes)) => content = bytes,
                _ => return None,
            }
        }
        (kind > 0).then_some(Frame { kind, sum, content, next })
    }

    /// Whether a frame continues this checksum.
    fn follows(frame: &Frame<'_>, sum: u32) -> bool {
        match frame.kind {
            KIND_CHECK => sum == 0 || frame.sum == sum,
            _ => crc32c(sum, frame.content) == frame.sum,
        }
    }

    /// Judges the place at which no valid record begins, and moves on to the next one that can be proved.
    fn judge(&mut self, explanation: &str) -> Option<Piece<'a>> {
        let at = self.at;
        let rest = &self.bytes[at..];
        let Some(length_bytes) = rest.iter().rposition(|byte| *byte != 0).map(|last| last + 1) else {
            self.has_ended = true;
            return None;
        };
        let mut bytes_left = self.bytes.len().saturating_mul(SEARCH_ROUNDS_MAX);
        // The checksum of a record proves only what follows it.
        let mut is_proof = |frame: &Frame<'_>| {
            let next = self.frame(frame.next).filter(|next| next.kind != KIND_CHECK);
            next.is_some_and(|next| {
                let left = bytes_left.checked_sub(next.content.len());
                bytes_left = left.unwrap_or(0);
                left.is_some() && Records::follows(&next, frame.sum)
            })
        };
        let frame = self.frame(at);
        let stated = frame.as_ref().filter(|frame| is_proof(frame));
        let found = stated.map(|frame| (frame.next, frame.sum)).or_else(|| {
            let places = (at / FRAME_HEAD_BYTES + 1) * FRAME_HEAD_BYTES..at + length_bytes;
            let frames = places.step_by(FRAME_HEAD_BYTES).filter_map(|place| self.frame(place));
            frames.filter(is_proof).map(|frame| (frame.next, frame.sum)).next()
        });
        if let Some((next, sum)) = found {
            (self.at, self.sum) = (next, Some(sum));
            let explanation = format!("{explanation}; the records from byte {next} on are intact again");
            return Some(Piece::Damage { at, explanation });
        }
        self.has_ended = true;
        let end = frame.map_or(rest.len(), |frame| frame.next - at);
        // The first sector may be partly used by the record before.
        let first = SECTOR_BYTES - at % SECTOR_BYTES;
        let mut sectors = rest[..end].get(first..).unwrap_or_default().chunks(SECTOR_BYTES);
        let is_torn = rest[..end.min(first)].iter().all(|byte| *byte == 0)
            || sectors.any(|sector| sector.iter().all(|byte| *byte == 0));
        Some(match is_torn {
            true => Piece::Torn { at, length_bytes },
            false => Piece::Damage { at, explanation: explanation.to_owned() },
        })
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = Piece<'a>;

    fn next(&mut self) -> Option<Piece<'a>> {
        if self.has_ended || self.at >= self.bytes.len() {
            return None;
        }
        let Some(frame) = self.frame(self.at) else {
            return self.judge("there is no record");
        };
        let sum = match (frame.kind, self.sum) {
            (KIND_CHECK, None) => frame.sum,
            (_, Some(sum)) if Records::follows(&frame, sum) => frame.sum,
            (_, Some(_)) => return self.judge("the checksum does not match"),
            (_, None) => return self.judge("the checksum before this record is unknown"),
        };
        let Some(record) = Record::of(frame.kind, frame.content) else {
            // The checksum is right, so this is of another version, or crafted.
            let at = self.at;
            (self.at, self.sum) = (frame.next, Some(sum));
            return Some(Piece::Damage { at, explanation: "the record has no valid content".to_owned() });
        };
        let at = self.at;
        (self.at, self.sum) = (frame.next, Some(sum));
        Some(Piece::Record { at, record })
    }
}

const KIND_OWNER: u64 = 1;
const KIND_ENTRY: u64 = 2;
const KIND_STATE: u64 = 3;
const KIND_CHECK: u64 = 4;
const KIND_SNAPSHOT: u64 = 5;

impl<'a> Record<'a> {
    fn of(kind: u64, content: &'a [u8]) -> Option<Record<'a>> {
        let mut numbers = [0; 4];
        let mut data = &[][..];
        for field in Fields(content) {
            match field? {
                (tag @ 1..=3, Field::Number(number)) => numbers[tag as usize] = number,
                (4, Field::Bytes(bytes)) => data = bytes,
                _ => {}
            }
        }
        let [_, one, two, three] = numbers;
        Some(match kind {
            KIND_OWNER => Record::Owner { node: one, cluster: two },
            KIND_ENTRY => Record::Entry(LoggedEntry { index: three, term: two, kind: one, data }),
            KIND_STATE => Record::State { term: one, vote: two, commit: three },
            KIND_CHECK => Record::Check,
            KIND_SNAPSHOT => Record::Snapshot { index: one, term: two },
            kind => Record::Unknown { kind },
        })
    }
}

/// The value of a protobuf field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// The fields of a protobuf message with their tags, in their order. None for the first one that is damaged; nothing
/// follows it.
#[derive(Clone, Copy, Debug)]
pub struct Fields<'a>(pub &'a [u8]);

impl<'a> Fields<'a> {
    fn field(&mut self) -> Option<(u32, Field<'a>)> {
        let key = decode_varint(&mut self.0).ok()?;
        let tag = u32::try_from(key >> 3).ok()?;
        let value = match key & 7 {
            0 => Field::Number(decode_varint(&mut self.0).ok()?),
            1 => Field::Number(u64::from_le_bytes(self.take(8)?.try_into().ok()?)),
            2 => {
                let length = decode_varint(&mut self.0).ok()?;
                Field::Bytes(self.take(length)?)
            }
            5 => Field::Number(u32::from_le_bytes(self.take(4)?.try_into().ok()?).into()),
            _ => return None,
        };
        (tag > 0).then_some((tag, value))
    }

    fn take(&mut self, length: u64) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(usize::try_from(length).ok()?)?;
        self.0 = rest;
        Some(taken)
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = Option<(u32, Field<'a>)>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        let field = self.field();
        if field.is_none() {
            self.0 = &[];
        }
        Some(field)
    }
}

/// Continues a CRC-32C with more bytes.
pub fn crc32c(sum: u32, bytes: &[u8]) -> u32 {
    ::crc32c::crc32c_append(sum, bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A file with these records, as etcd writes it, and the places at which they begin.
    fn file(records: &[(u64, Vec<u8>)]) -> (Vec<u8>, Vec<usize>) {
        let (mut bytes, mut sum, mut places) = (Vec::new(), 0, Vec::new());
        for (kind, content) in records {
            sum = if *kind == KIND_CHECK { sum } else { crc32c(sum, content) };
            let mut record = vec![1 << 3, *kind as u8, 2 << 3];
            prost::encoding::encode_varint(sum.into(), &mut record);
            if !content.is_empty() {
                record.push(3 << 3 | 2);
                prost::encoding::encode_varint(content.len() as u64, &mut record);
                record.extend_from_slice(content);
            }
            let padding = (8 - record.len() % 8) % 8;
            let flags = if padding == 0 { 0 } else { 0x80 | padding as u64 };
            places.push(bytes.len());
            bytes.extend_from_slice(&(record.len() as u64 | flags << 56).to_le_bytes());
            bytes.extend_from_slice(&record);
            bytes.resize(bytes.len() + padding, 0);
        }
        (bytes, places)
    }

    fn entry(index: u8, data: &[u8]) -> (u64, Vec<u8>) {
        let mut content = vec![1 << 3, 0, 2 << 3, 2, 3 << 3, index, 4 << 3 | 2];
        prost::encoding::encode_varint(data.len() as u64, &mut content);
        content.extend_from_slice(data);
        (KIND_ENTRY, content)
    }

    fn log(entries: u8, data: &[u8]) -> (Vec<u8>, Vec<usize>) {
        let owner = (KIND_OWNER, vec![1 << 3, 7, 2 << 3, 9]);
        let records: Vec<_> = [(KIND_CHECK, Vec::new()), owner]
            .into_iter()
            .chain((1..=entries).map(|index| entry(index, data)))
            .collect();
        let (mut bytes, places) = file(&records);
        bytes.resize(bytes.len() + 4_096, 0);
        (bytes, places)
    }

    fn indexes(bytes: &[u8]) -> Vec<u64> {
        let entries = Records::new(bytes, Some(0)).filter_map(|piece| match piece {
            Piece::Record { record: Record::Entry(entry), .. } => Some(entry.index),
            _ => None,
        });
        entries.collect()
    }

    #[test]
    fn the_checksum_is_crc_32c() {
        assert_eq!(crc32c(0, b"123456789"), 0xE306_9283);
        assert_eq!(crc32c(crc32c(0, b"1234567890a"), b"bcdefghij"), crc32c(0, b"1234567890abcdefghij"));
    }

    #[test]
    fn a_file_reads_back_up_to_the_reserved_space() {
        let (bytes, places) = log(3, b"request");
        let pieces: Vec<Piece<'_>> = Records::new(&bytes, Some(0)).collect();
        let expected = LoggedEntry { index: 3, term: 2, kind: 0, data: b"request" };
        assert_eq!(pieces[1], Piece::Record { at: places[1], record: Record::Owner { node: 7, cluster: 9 } });
        assert_eq!(pieces[4..], [Piece::Record { at: places[4], record: Record::Entry(expected) }]);
    }

    #[test]
    fn entries_after_a_damaged_one_are_read_again() {
        let (whole, places) = log(6, &[7; 900]);
        for (from, length, left) in [
            // A byte of a value, the length of a record, and a zeroed sector.
            (places[4] + 100, 1, vec![1, 2, 4, 5, 6]),
            (places[4] + 1, 1, vec![1, 2, 5, 6]),
            (places[4], 512, vec![1, 2, 5, 6]),
        ] {
            let mut bytes = whole.clone();
            bytes[from..from + length].iter_mut().for_each(|byte| *byte = if length == 1 { !*byte } else { 0 });
            assert_eq!(indexes(&bytes), left, "{length} bytes from {from} on");
            let damages = Records::new(&bytes, Some(0)).filter(|piece| matches!(piece, Piece::Damage { .. })).count();
            assert_eq!(damages, 1);
        }
    }

    #[test]
    fn a_write_that_was_cut_off_is_no_damage_but_a_wrong_byte_at_the_end_is() {
        let (whole, places) = log(3, &[7; 2_000]);
        let mut torn = whole.clone();
        torn[places[4] + 1_000..].fill(0);
        fn last(bytes: &[u8]) -> Piece<'_> {
            Records::new(bytes, Some(0)).last().expect("there is something")
        }
        assert!(matches!(last(&torn), Piece::Torn { at, length_bytes: 1_000 } if at == places[4]), "{:?}", last(&torn));
        let mut damaged = whole;
        damaged[places[4] + 1_000] ^= 1;
        assert!(matches!(last(&damaged), Piece::Damage { at, .. } if at == places[4]), "{:?}", last(&damaged));
    }

    proptest! {
        #[test]
        fn damage_never_invents_an_entry(
            changes in proptest::collection::vec((0_usize..9_000, any::<u8>()), 1..6),
            length in 0_usize..9_000,
        ) {
            let (mut bytes, _) = log(20, &[7; 200]);
            for (at, byte) in changes {
                let at = at % bytes.len();
                bytes[at] = byte;
            }
            bytes.truncate(length);
            for piece in Records::new(&bytes, Some(0)) {
                if let Piece::Record { record: Record::Entry(entry), .. } = piece {
                    prop_assert!((1..=20).contains(&entry.index) && entry.data == [7; 200] && entry.term == 2);
                }
            }
        }
    }
}
