//! The exit codes of commands.

/// Exit codes, a contract with scripts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    Done,
    Failed,
    /// Wrong arguments, including an unknown cluster, node or file.
    Usage,
    /// The key does not exist, and there was no other problem.
    Absent,
    /// Certainly not applied, and safe to retry; also reads that timed out.
    Unavailable,
    /// A condition does not hold.
    Condition,
    /// A write may or may not be applied.
    Unknown,
    /// Corruption, a broken invariant, or committed entries that differ.
    Corrupt,
    Interrupted,
    /// The exit code of a command that raftctl was asked to run.
    Of(u8),
}

impl Exit {
    pub const fn code(self) -> u8 {
        match self {
            Exit::Done => 0,
            Exit::Failed => 1,
            Exit::Usage => 2,
            Exit::Absent => 3,
            Exit::Unavailable => 4,
            Exit::Condition => 5,
            Exit::Unknown => 6,
            Exit::Corrupt => 7,
            Exit::Interrupted => 130,
            Exit::Of(code) => code,
        }
    }

    /// Whether the same command may be repeated without harm.
    pub const fn may_retry(self) -> bool {
        matches!(self, Exit::Unavailable)
    }
}
