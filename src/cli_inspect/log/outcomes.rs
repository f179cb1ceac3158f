//! Adds the outcome of a write to its entry in a listing, so that a refused request does not look like a change.
//!
//! Outcomes take a replay, which holds the whole state in memory. A large state is built only for a short listing.

use std::borrow::Cow;
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;

use raftctl_cli_shared::Context;
use raftctl_inspect::effects::{Effect, Effects, STATE_BYTES_MAX, Unknown};
use raftctl_inspect::log::{Source, StoredEntry};
use raftctl_inspect::rescue::revisions_of;
use raftctl_kv::codec::Kind;
use raftctl_raft::Index;
use raftctl_storage::layout::FatalEntry;
use raftctl_system::memory::{MemoryLimit, MemoryLimits};

/// Maximum number of entries in a short listing.
pub(super) const SHORT_LISTING_MAX: u64 = 1_000;

/// Memory for each byte of a state. Only the smallest keys need that much.
const MEMORY_PER_STATE_BYTE: u64 = 8;

/// Free memory of a system that does not report it.
const ASSUMED_FREE_BYTES: u64 = 2 << 30;

/// The outcomes of the writes in one log.
pub(super) struct Outcomes<'a> {
    context: &'a Context,
    source: &'a Source,
    is_table: bool,
    effects: RefCell<Effects>,
    /// Whether the listing is short, once the state has turned out to be large.
    is_short: OnceCell<bool>,
    state_bytes_max: Cell<u64>,
    has_explained_unknown: Cell<bool>,
    has_explained_size: Cell<bool>,
    /// The entry that has crashed the node. Applying it would crash this command too.
    fatal_index: Option<u64>,
    etcd_revisions: OnceCell<BTreeMap<u64, u64>>,
}

pub(super) enum Outcome {
    NoWrite,
    /// The files do not tell.
    Unknown,
    /// The state is too large.
    NotComputed,
    Known(Effect),
}

impl<'a> Outcomes<'a> {
    pub(super) fn new(context: &'a Context, source: &'a Source, is_table: bool) -> Outcomes<'a> {
        let fatal_index = source.data_dir().and_then(|data| Some(FatalEntry::read(data.parent()?)?.index));
        Outcomes {
            context,
            source,
            is_table,
            fatal_index,
            etcd_revisions: OnceCell::new(),
            effects: RefCell::new(Effects::of(source)),
            is_short: OnceCell::new(),
            state_bytes_max: Cell::new(STATE_BYTES_MAX),
            has_explained_unknown: Cell::new(false),
            has_explained_size: Cell::new(false),
        }
    }

    /// `is_short` may read the whole log, so it is called only for a large state, and only once.
    pub(super) fn of(&self, entry: &StoredEntry, is_short: impl FnOnce() -> bool) -> Outcome {
        let index = entry.header.id.index;
        if entry.header.kind != Kind::Command {
            return Outcome::NoWrite;
        }
        if self.fatal_index.is_some_and(|fatal| index.0 >= fatal) {
            return Outcome::Unknown;
        }
        let mut effect = self.effects.borrow_mut().find(index);
        let is_first_too_large = matches!(effect, Err(Unknown::StateTooLarge)) && self.is_short.get().is_none();
        if is_first_too_large && *self.is_short.get_or_init(is_short) {
            self.state_bytes_max.set(largest_state_within(&MemoryLimits::of_this_process().look().limits));
            self.forget();
            effect = self.effects.borrow_mut().find(index);
        }
        match effect {
            Ok(effect) => Outcome::Known(effect),
            Err(Unknown::StateTooLarge) => {
                if !self.has_explained_size.replace(true) {
                    self.explain_size(index);
                }
                Outcome::NotComputed
            }
            Err(_) => {
                if !self.has_explained_unknown.replace(true) {
                    let note = "note: the outcome of a write is unknown if the state before it is not in these files";
                    self.context.printer.note(note);
                }
                Outcome::Unknown
            }
        }
    }

    /// The revision that an entry of etcd has made, if the database proves it.
    pub(super) fn etcd_revision(&self, index: Index) -> Option<u64> {
        let read = || {
            // The files need less memory than a state of the same size.
            let bytes_max = 2 * largest_state_within(&MemoryLimits::of_this_process().look().limits);
            if self.source.length_bytes() + self.source.snapshot_bytes() <= bytes_max {
                return revisions_of(self.source);
            }
            self.context.printer.note("note: to get etcd's revisions, use a machine with more free memory");
            BTreeMap::new()
        };
        self.source.is_of_etcd().then(|| self.etcd_revisions.get_or_init(read).get(&index.0).copied())?
    }

    fn explain_size(&self, index: Index) {
        let limit_mib = self.state_bytes_max.get() >> 20;
        let fact =
            format!("outcomes are not computed while the state is larger than {limit_mib} MiB, as at entry {index}");
        let remedy = if self.is_short.get() == Some(&true) {
            "to get them, use a machine with more free memory; `log state --key` has no such limit".to_owned()
        } else {
            format!("to get them, select at most {SHORT_LISTING_MAX} entries with --index, --key or --tail, without -f")
        };
        if self.is_table {
            // Nothing else tells these rows from those of accepted writes.
            self.context
                .printer
                .alert(format_args!("{fact}\nfrom here on, a write without a mark may have failed\n{remedy}"));
        } else {
            self.context.printer.note(format_args!("note: {fact}\n{remedy}"));
        }
    }

    /// Begins again, as when the node has replaced entries.
    pub(super) fn forget(&self) {
        self.effects.replace(Effects::within(self.source, self.state_bytes_max.get()));
    }
}

/// The size of the largest state that leaves a node on this machine its reserve of memory.
fn largest_state_within(limits: &[MemoryLimit]) -> u64 {
    let free_bytes = limits.iter().map(|limit| limit.free_bytes().saturating_sub(limit.spare_bytes())).min();
    (free_bytes.unwrap_or(ASSUMED_FREE_BYTES) / MEMORY_PER_STATE_BYTE).max(STATE_BYTES_MAX)
}

impl Outcome {
    pub(super) fn word(&self) -> Option<&'static str> {
        match self {
            Outcome::Known(effect) => Some(effect.word()),
            Outcome::NoWrite | Outcome::Unknown | Outcome::NotComputed => None,
        }
    }

    /// `delete rate, as user shop  [refused: permission denied]`
    pub(super) fn mark(&self, request: String) -> String {
        match (self, self.says()) {
            (Outcome::NotComputed, _) | (_, None) => request,
            (_, Some(says)) => format!("{request}  [{says}]"),
        }
    }

    pub(super) fn says(&self) -> Option<Cow<'static, str>> {
        match self {
            Outcome::NoWrite | Outcome::Known(Effect::Accepted) => None,
            Outcome::Unknown | Outcome::NotComputed => Some("outcome unknown".into()),
            Outcome::Known(effect) => Some(effect.to_string().into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tightest_memory_limit_bounds_the_state_of_a_short_listing() {
        let limit = |mib: u64, used_mib: u64| MemoryLimit::new(mib << 20, used_mib << 20, "it allows");
        assert_eq!(largest_state_within(&[limit(64_000, 0), limit(1_600, 600)]), 100 << 20);
        assert_eq!(largest_state_within(&[limit(1_600, 1_500)]), STATE_BYTES_MAX);
        assert_eq!(largest_state_within(&[]), 256 << 20);
    }
}
