//! Finds keys that occur in two rows, with memory that does not grow with the file: an external sort of their hashes.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;

use raftctl_cli_shared::base::files::unnamed_temporary_file;

/// Number of rows that are sorted in memory at once.
const RUN_ROWS: usize = 64 * 1024;

/// Number of rows that are read from the file at once, for each run.
const BUFFER_ROWS: usize = 128;

const HASH_BYTES: usize = 16;

/// The hash of a key, and then its line.
type Entry = [u8; HASH_BYTES + 8];

/// Numbers compare faster than bytes.
fn numbers_of(entry: &Entry) -> (u128, u64) {
    let hash = u128::from_be_bytes(*entry.first_chunk().expect("an entry begins with a hash"));
    let line = u64::from_be_bytes(*entry.last_chunk().expect("an entry ends with a line"));
    (hash, line)
}

/// Two rows with the same key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Duplicate {
    pub first_line: u64,
    pub line: u64,
    hash: u128,
}

impl Duplicate {
    pub fn has_key(&self, key: &[u8]) -> bool {
        xxhash_rust::xxh3::xxh3_128(key) == self.hash
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Duplicates {
    /// Number of rows whose key an earlier row has.
    pub count: u64,
    /// The first of these rows.
    pub first: Option<Duplicate>,
}

pub struct SeenKeys {
    run_rows: usize,
    unsorted: Vec<Entry>,
    /// Sorted runs of `run_rows` entries each. Small files need none.
    file: Option<File>,
    run_count: usize,
}

impl Default for SeenKeys {
    fn default() -> SeenKeys {
        SeenKeys { run_rows: RUN_ROWS, unsorted: Vec::new(), file: None, run_count: 0 }
    }
}

impl SeenKeys {
    pub fn add(&mut self, key: &[u8], line: u64) -> io::Result<()> {
        let mut entry: Entry = [0; _];
        entry[..HASH_BYTES].copy_from_slice(&xxhash_rust::xxh3::xxh3_128(key).to_be_bytes());
        entry[HASH_BYTES..].copy_from_slice(&line.to_be_bytes());
        self.unsorted.push(entry);
        if self.unsorted.len() < self.run_rows {
            return Ok(());
        }
        self.unsorted.sort_unstable_by_key(numbers_of);
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(unnamed_temporary_file()?),
        };
        file.write_all(self.unsorted.as_flattened())?;
        self.unsorted.clear();
        self.run_count += 1;
        Ok(())
    }

    /// Merges the runs, which puts equal hashes next to each other.
    pub fn into_duplicates(mut self, is_cancelled: &dyn Fn() -> bool) -> io::Result<Duplicates> {
        self.unsorted.sort_unstable_by_key(|entry| Reverse(numbers_of(entry)));
        let on_disk = |run: usize| Run { buffer: Vec::new(), unread: run * self.run_rows..(run + 1) * self.run_rows };
        let mut runs: Vec<Run> = (0..self.run_count).map(on_disk).collect();
        runs.push(Run { buffer: self.unsorted, unread: 0..0 });
        let mut heads = BinaryHeap::new();
        for (number, run) in runs.iter_mut().enumerate() {
            heads.extend(run.next(self.file.as_ref())?.map(|entry| Reverse((numbers_of(&entry), number))));
        }
        let mut found = Duplicates::default();
        let mut previous = None;
        while let Some(Reverse(((hash, line), number))) = heads.pop() {
            if line.is_multiple_of(RUN_ROWS as u64) && is_cancelled() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            heads.extend(runs[number].next(self.file.as_ref())?.map(|entry| Reverse((numbers_of(&entry), number))));

            if let Some((previous_hash, first_line)) = previous.replace((hash, line))
                && previous_hash == hash
            {
                found.count += 1;
                if found.first.is_none_or(|first| line < first.line) {
                    found.first = Some(Duplicate { first_line, line, hash });
                }
            }
        }
        Ok(found)
    }
}

/// Sorted entries.
struct Run {
    /// The next entries, the smallest last.
    buffer: Vec<Entry>,
    /// The positions of the other entries in the file.
    unread: std::ops::Range<usize>,
}

impl Run {
    fn next(&mut self, file: Option<&File>) -> io::Result<Option<Entry>> {
        if let Some(file) = file.filter(|_| self.buffer.is_empty() && !self.unread.is_empty()) {
            self.buffer.resize(self.unread.len().min(BUFFER_ROWS), [0; _]);
            file.read_exact_at(self.buffer.as_flattened_mut(), (self.unread.start * size_of::<Entry>()) as u64)?;
            self.unread.start += self.buffer.len();
            self.buffer.reverse();
        }
        Ok(self.buffer.pop())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_sort_on_disk_finds_what_a_set_finds(
            keys in prop::collection::vec(0..40_000_u16, 0..600),
            run_rows in 1..300_usize,
        ) {
            let mut seen = SeenKeys { run_rows, ..SeenKeys::default() };
            let mut set = BTreeSet::new();
            let mut repeated = Vec::new();
            for (key, line) in keys.iter().zip(1..) {
                seen.add(&key.to_be_bytes(), line).unwrap();
                if !set.insert(key) {
                    repeated.push((keys.iter().position(|other| other == key).unwrap() as u64 + 1, line));
                }
            }
            let found = seen.into_duplicates(&|| false).unwrap();
            prop_assert_eq!(found.count, repeated.len() as u64);
            prop_assert_eq!(found.first.map(|first| (first.first_line, first.line)), repeated.first().copied());
        }
    }
}
