//! `DIR/last-failure.json`: why a node has stopped, if another start is likely to end in the same way. Commands read it,
//! because such a node answers no request.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::files::LAST_FAILURE;
use super::{FileError, read_note, remove_small, replace_small};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LastFailure {
    /// Its start has found damage that it cannot repair. The note ends with the next start that succeeds.
    Damage(String),
    /// The note ends when the node has applied that entry.
    Entry(FatalEntry),
    /// The node was close to its memory limit, and the system kills a process without a warning. The note ends when the
    /// node has enough memory again, or stops by itself.
    Memory(MemoryNeed),
}

/// An entry that has crashed a node while it was applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FatalEntry {
    pub index: u64,
    pub cause: String,
    /// The build id of the binary, and how often that has crashed at this entry.
    pub build: Option<String>,
    pub count: u32,
}

/// The memory limit that a node has had, and the one that it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryNeed {
    pub limit_bytes: u64,
    pub needed_bytes: u64,
}

impl MemoryNeed {
    pub fn new(limit_bytes: u64, needed_bytes: u64) -> MemoryNeed {
        MemoryNeed { limit_bytes, needed_bytes }
    }

    pub fn read(dir: &Path) -> Option<MemoryNeed> {
        if let LastFailure::Memory(need) = LastFailure::read(dir)? { Some(need) } else { None }
    }

    /// Completes a sentence about a node that has ended with this note.
    pub fn cause(self) -> String {
        format!("was probably killed for lack of memory, at its limit of {} MiB", self.limit_bytes >> 20)
    }

    pub fn advice(self) -> String {
        format!("give it at least {} MiB of memory", self.needed_bytes.div_ceil(1 << 20))
    }
}

impl LastFailure {
    /// None also if the note cannot be read. The next failure writes it again.
    pub fn read(dir: &Path) -> Option<LastFailure> {
        serde_json::from_str(&read_note(&LAST_FAILURE.path_in(dir)).ok()??).ok()
    }

    /// # Errors
    /// The note could not be written.
    pub fn write(&self, dir: &Path) -> Result<(), FileError> {
        replace_small(LAST_FAILURE.path_in(dir), &serde_json::to_vec(self).expect("it is plain data"))
    }

    /// # Errors
    /// The note could not be removed.
    pub fn remove(dir: &Path) -> Result<(), FileError> {
        remove_small(LAST_FAILURE.path_in(dir))
    }
}

impl FatalEntry {
    pub const FIX: &str = "keep all data directories, and follow docs/emergencies/crashing-entry.md";

    /// A crash that follows the `earlier` one.
    pub fn new(index: u64, cause: &str, build: Option<&str>, earlier: Option<FatalEntry>) -> FatalEntry {
        const CAUSE_CHARACTERS_MAX: usize = 400;
        let same = earlier.filter(|earlier| earlier.index == index && earlier.build.as_deref() == build);
        FatalEntry {
            index,
            cause: cause.replace(char::is_control, " ").chars().take(CAUSE_CHARACTERS_MAX).collect(),
            build: build.map(str::to_owned),
            count: same.map_or(1, |earlier| earlier.count.saturating_add(1)),
        }
    }

    pub fn read(dir: &Path) -> Option<FatalEntry> {
        if let LastFailure::Entry(entry) = LastFailure::read(dir)? { Some(entry) } else { None }
    }

    /// It omits the cause, which may quote keys and values.
    pub fn message(&self, node: &str) -> String {
        format!("{node} has crashed while applying entry {}", self.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_notes_are_read_and_only_the_same_crash_is_counted() {
        let dir = tempfile::tempdir().unwrap();
        for sample in include_str!("../../../tests/formats/last-failure-1.jsonl").lines() {
            std::fs::write(LAST_FAILURE.path_in(dir.path()), sample).unwrap();
            assert_eq!(serde_json::to_string(&LastFailure::read(dir.path())).unwrap(), sample);
        }
        let count = |index, build| FatalEntry::new(index, "", Some(build), FatalEntry::read(dir.path())).count;
        assert_eq!([count(1204, "3fa85f64"), count(1205, "3fa85f64"), count(1204, "other")], [3, 1, 1]);
    }
}
