//! Adds the outcome of a write to its entry in a listing, so that a refused request does not look like a change.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};

use raftctl_inspect::effects::{Effect, Effects, STATE_BYTES_MAX};
use raftctl_inspect::log::{Source, StoredEntry};
use raftctl_kv::codec::Kind;
use raftctl_storage::layout::FatalEntry;
use serde::Serialize;

use crate::Context;

/// The outcomes of the writes in one log.
pub(super) struct Outcomes<'a> {
    source: &'a Source,
    effects: RefCell<Effects>,
    has_explained_unknown: Cell<bool>,
    /// The entry that has crashed the node. Applying it would crash this command too.
    fatal_index: Option<u64>,
}

pub(super) enum Outcome {
    NoWrite,
    Unknown,
    Known(Effect),
}

/// An entry with its outcome, which is null if it is unknown or the entry is no write.
#[derive(Serialize)]
pub(super) struct WithOutcome<T> {
    #[serde(flatten)]
    entry: T,
    /// The identity that made the write; null if the log does not say.
    author: Option<String>,
    /// `accepted condition_failed no_effect refused`
    outcome: Option<&'static str>,
    /// The mark that the table shows.
    outcome_says: Option<String>,
}

impl<'a> Outcomes<'a> {
    pub(super) fn new(source: &'a Source) -> Outcomes<'a> {
        let fatal_index = source.data_dir().and_then(|data| Some(FatalEntry::read(data.parent()?)?.index));
        Outcomes {
            source,
            fatal_index,
            effects: RefCell::new(Effects::of(source)),
            has_explained_unknown: Cell::new(false),
        }
    }

    pub(super) fn of(&self, context: &Context, entry: &StoredEntry) -> Outcome {
        if entry.header.kind != Kind::Command {
            return Outcome::NoWrite;
        }
        if self.fatal_index.is_some_and(|fatal| entry.header.id.index.0 >= fatal) {
            return Outcome::Unknown;
        }
        let effect = self.effects.borrow_mut().at(entry.header.id.index);
        if effect.is_none() && !self.has_explained_unknown.replace(true) {
            context.printer.note(format_args!(
                "note: the outcome of a write is unknown if the state before it is not in these files, or is larger \
                 than {} MiB; `log state --key` has no such limit",
                STATE_BYTES_MAX >> 20
            ));
        }
        effect.map_or(Outcome::Unknown, Outcome::Known)
    }

    /// Begins again, because the node has replaced entries.
    pub(super) fn forget(&self) {
        self.effects.replace(Effects::of(self.source));
    }
}

impl Outcome {
    pub(super) fn word(&self) -> Option<&'static str> {
        match self {
            Outcome::Known(effect) => Some(effect.word()),
            Outcome::NoWrite | Outcome::Unknown => None,
        }
    }

    pub(super) fn with<T>(&self, entry: T, author: Option<String>) -> WithOutcome<T> {
        WithOutcome { entry, author, outcome: self.word(), outcome_says: self.remark() }
    }

    /// `delete rate, as user shop  [refused: permission denied]`
    pub(super) fn mark<'a>(&self, request: Cow<'a, str>) -> Cow<'a, str> {
        match self.remark() {
            Some(remark) => format!("{request}  [{remark}]").into(),
            None => request,
        }
    }

    fn remark(&self) -> Option<String> {
        match self {
            Outcome::NoWrite | Outcome::Known(Effect::Accepted) => None,
            Outcome::Unknown => Some("outcome unknown".to_owned()),
            Outcome::Known(effect) => Some(effect.to_string()),
        }
    }
}
