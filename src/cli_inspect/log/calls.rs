//! Describes the call in an entry: as JSON, with its answer if the newest snapshot has kept it.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use raftctl_inspect::calls::{call_in, kept_answers};
use raftctl_inspect::entry::EntryView;
use raftctl_inspect::log::{Source, StoredEntry};
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::json;
use serde::Serialize;
use serde_json::value::RawValue;

use super::preview;
use super::program::{AnswerView, answer_text};

/// The answers beside a log, which are read when the first call is shown.
pub(super) struct KeptAnswers<'a> {
    source: &'a Source,
    known: OnceCell<BTreeMap<u64, ProgramAnswer>>,
}

/// A call, with its answer if that was kept.
pub(super) struct Call {
    call: Box<RawValue>,
    answer: Option<ProgramAnswer>,
}

/// An entry like `EntryView`, with its call.
#[derive(Serialize)]
pub(super) struct EntryWithCall<'a> {
    #[serde(flatten)]
    entry: &'a EntryView,
    call: &'a RawValue,
    #[serde(flatten)]
    answer: Option<AnswerView>,
}

impl<'a> KeptAnswers<'a> {
    pub(super) fn of(source: &'a Source) -> KeptAnswers<'a> {
        KeptAnswers { source, known: OnceCell::new() }
    }

    /// The call in an entry, if there is one.
    pub(super) fn call(&self, entry: &StoredEntry) -> Option<Call> {
        let call = call_in(entry.header.kind, &entry.payload)?;
        let answers = self.known.get_or_init(|| kept_answers(self.source).unwrap_or_default());
        Some(Call { call: json(&call).into_owned(), answer: answers.get(&entry.header.id.index.0).cloned() })
    }
}

impl Call {
    pub(super) fn with_entry<'a>(&'a self, entry: &'a EntryView) -> EntryWithCall<'a> {
        EntryWithCall { entry, call: &self.call, answer: self.answer.as_ref().map(AnswerView::new) }
    }

    /// `call {"open":"ann","with":100} → 100`
    pub(super) fn text(&self, request: String, shorten: bool) -> String {
        match &self.answer {
            Some(answer) => format!("{request} → {}", preview(&answer_text(answer), shorten)),
            None => request,
        }
    }
}
