//! Folds runs of entries that the cluster writes for itself, so that a table shows the writes of users first.
//!
//! Bookkeeping is the no-op of a new leader, a tick, and a configuration that only registers a start or allows newer
//! entries. Changes of members, settings and trust are decisions of users, so they keep their rows.

use raftctl_cli_shared::text::words::counted;
use raftctl_inspect::configs::{ConfigChange, ConfigChanges};
use raftctl_inspect::log::StoredEntry;
use raftctl_kv::codec::Kind;
use raftctl_raft::Index;

#[derive(Default)]
pub(super) struct Bookkeeping {
    run: Option<Run>,
    /// The members and their roles in the last configuration, as text.
    members: Option<String>,
    previous: Option<Index>,
}

/// Consecutive entries of bookkeeping.
pub(super) struct Run {
    pub(super) first: StoredEntry,
    last: Index,
    leaders: u64,
    starts: usize,
}

impl Bookkeeping {
    /// Whether the entries before this one are missing, so that a run must end before it.
    pub(super) fn is_after_gap(&self, entry: &StoredEntry) -> bool {
        self.previous.is_some_and(|previous| previous.next() != entry.header.id.index)
    }

    /// Takes the next entry of the log. Returns whether it is bookkeeping, and so has become part of the run.
    pub(super) fn take(&mut self, entry: &StoredEntry, configs: &ConfigChanges<'_>) -> bool {
        let index = entry.header.id.index;
        if self.is_after_gap(entry) {
            self.members = None;
        }
        self.previous = Some(index);
        let starts = match entry.header.kind {
            Kind::Noop | Kind::Tick => 0,
            Kind::Config => {
                let members = Some(entry.text(false));
                let has_same_members = std::mem::replace(&mut self.members, members.clone()) == members;
                let mut change = configs.at(entry.header.id);
                let starts = std::mem::take(&mut change.started).len();
                change.entry_version = None;
                if !has_same_members || change != ConfigChange::default() {
                    return false;
                }
                starts
            }
            Kind::Command | Kind::Unknown(_) => return false,
        };
        let run = self.run.get_or_insert_with(|| Run { first: entry.clone(), last: index, leaders: 0, starts: 0 });
        run.last = index;
        run.leaders += u64::from(entry.header.kind == Kind::Noop);
        run.starts += starts;
        true
    }

    pub(super) fn end_run(&mut self) -> Option<Run> {
        self.run.take()
    }
}

impl Run {
    /// The indexes of the run, and its summary; none for a single entry, whose own row is no longer.
    pub(super) fn line(&self) -> Option<(String, String)> {
        let first = self.first.header.id.index;
        if first == self.last {
            return None;
        }
        let mut events = Vec::new();
        if self.leaders > 0 {
            events.push(counted(self.leaders, "election"));
        }
        if self.starts > 0 {
            events.push(counted(self.starts, "node start"));
        }
        let events = if events.is_empty() { String::new() } else { format!(" ({})", events.join(", ")) };
        let range = format!("{first}..{}", self.last);
        Some((format!("{range:>8}  "), format!("bookkeeping{events}; --all shows it")))
    }
}
