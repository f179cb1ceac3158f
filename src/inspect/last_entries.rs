//! Keeps the last few entries of a log, and describes them briefly.

use std::collections::VecDeque;

use bytes::Bytes;
use raftctl_kv::codec::{Kind, RecordHeader};
use serde_json::{Value, json};

use super::entry::{self, Form, Style, author_of, time_text};
use super::text::start_within;

/// Number of entries that are kept.
const ENTRIES_KEPT: usize = 5;

/// Maximum width of an entry's text. A transaction can have many steps.
const TEXT_COLUMNS_MAX: usize = 200;

/// The last entries. If none of them is a write, as after some restarts, the last write comes before them.
#[derive(Debug, Default)]
pub struct LastEntries {
    newest: VecDeque<(RecordHeader, Bytes)>,
    /// The last write before `newest`.
    earlier_write: Option<(RecordHeader, Bytes)>,
}

impl LastEntries {
    pub fn push(&mut self, header: RecordHeader, payload: Bytes) {
        if self.newest.len() == ENTRIES_KEPT
            && let Some(oldest) = self.newest.pop_front()
            && oldest.0.kind == Kind::Command
        {
            self.earlier_write = Some(oldest);
        }
        self.newest.push_back((header, payload));
    }

    /// The fact `last_entries` of an inspection, the oldest entry first.
    pub fn to_json(&self) -> Value {
        let has_write = self.newest.iter().any(|(header, _)| header.kind == Kind::Command);
        let earlier_write = self.earlier_write.iter().filter(|_| !has_write);
        earlier_write.chain(&self.newest).map(|(header, payload)| describe(header, payload)).collect()
    }
}

fn describe(header: &RecordHeader, payload: &[u8]) -> Value {
    let text = entry::text(header, payload, Style { shorten: true, form: Form::Line });
    let start = start_within(&text, TEXT_COLUMNS_MAX);
    let ellipsis = if start.len() < text.len() { "…" } else { "" };
    json!({
        "index": header.id.index.0,
        "term": header.id.term.0,
        "time": time_text(header.wall_ms),
        "author": author_of(header.kind, payload),
        "says": format!("{start}{ellipsis}"),
    })
}
