//! The entry that this thread is applying, so that a panic hook can name it. Release builds do not unwind, so no caller
//! could add that afterwards. No decision of the replica depends on it.

use core::cell::Cell;

use raftctl_raft::Index;

thread_local! {
    /// 0 between entries.
    static ENTRY: Cell<u64> = const { Cell::new(0) };
}

#[inline]
pub fn begin(index: Index) {
    ENTRY.set(index.0);
}

#[inline]
pub(crate) fn end() {
    ENTRY.set(0);
}

pub fn entry() -> Option<Index> {
    Some(ENTRY.get()).filter(|index| *index > 0).map(Index)
}
