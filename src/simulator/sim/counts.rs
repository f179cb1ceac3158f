//! What happened in a run, in numbers. A run in which little happened proves little.

/// The number of events of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub events: u64,
    pub messages: u64,
    pub messages_lost: u64,
    pub turns: u64,
    pub groups_written: u64,
    pub starts: u64,
    pub crashes: u64,
    pub strikes: u64,
    pub elections_won: u64,
    /// Leaders that went on without the other voter of a pair.
    pub went_on_alone: u64,
    /// Leaders that ended while nothing else was wrong, so that a new one had to follow soon.
    pub failovers: u64,
    pub fetches: u64,
    pub refused_disks: u64,
    /// Starts from a damaged log, part of which was set aside (R64).
    pub repairs_begun: u64,
    /// Times at which such a node had again everything that it had acknowledged.
    pub repairs_ended: u64,
    /// Changes of membership that were committed.
    pub changes: u64,
    /// Frames that were damaged on the way, and refused.
    pub refused_frames: u64,
    /// Entries that another thread has applied.
    pub large_entries: u64,
    /// Times that another thread has compared watches with changes.
    pub watch_searches: u64,
    pub snapshots_taken: u64,
    pub snapshots_installed: u64,
    /// Nodes that were admitted by an invitation, as the leader has confirmed.
    pub invited: u64,
    /// Answers to transaction clients.
    pub txn_clients: u64,
    /// Messages to the watches of etcd clients.
    pub watched: u64,
    /// Outdated copies of directories that were detected.
    pub copies_refused: u64,
    /// Clusters that were restored from a backup after the run.
    pub restores: u64,
}
