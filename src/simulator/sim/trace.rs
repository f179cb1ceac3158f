//! The course of a run: a hash that proves that two runs were the same, and readable lines if the caller wants them.

use core::fmt;
use std::collections::VecDeque;

use raftctl_kv::codec::WriteBatch;
use raftctl_raft::{Event, Time};
use raftctl_story::Recorder;

/// Maximum number of lines that are kept; older ones are dropped from the front.
pub const LINES_MAX: usize = 20_000;

/// The hash of one run, and its lines and story if the caller wants them.
#[derive(Clone, Debug)]
pub struct Trace {
    hash: u64,
    lines: Option<VecDeque<String>>,
    /// The recorder of `stories.rs`, if the caller wants the story.
    pub story: Option<Box<Recorder>>,
}

impl Trace {
    pub fn new(keeps_lines: bool) -> Trace {
        Trace { hash: 0xcbf2_9ce4_8422_2325, lines: keeps_lines.then(VecDeque::new), story: None }
    }

    /// Adds a number to the hash. Every run of a seed has the same hash at the same point.
    pub fn mix(&mut self, word: u64) {
        let mixed = (self.hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.hash = mixed ^ (mixed >> 29);
    }

    /// Adds an event at `now` to the hash.
    pub fn event(&mut self, now: Time, kind: u64, detail: u64) {
        self.mix(now.0);
        self.mix(kind << 56 ^ detail);
    }

    pub fn keeps_lines(&self) -> bool {
        self.lines.is_some()
    }

    /// Adds a line. `text` is called only if lines are kept.
    pub fn line(&mut self, now: Time, text: impl FnOnce() -> String) {
        let Some(lines) = &mut self.lines else { return };
        if lines.len() == LINES_MAX {
            lines.pop_front();
        }
        lines.push_back(format!("{} {}", Clock(now), text()));
    }

    pub fn hash(&self) -> u64 {
        self.hash
    }

    pub fn take_lines(&mut self) -> Vec<String> {
        self.lines.take().map(Vec::from).unwrap_or_default()
    }
}

/// Seconds since the start, to the microsecond.
struct Clock(Time);

impl fmt::Display for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let micros = self.0.0 / 1_000;
        write!(f, "{:>4}.{:06}", micros / 1_000_000, micros % 1_000_000)
    }
}

/// Marks the lines of important events.
pub(super) fn mark_of(event: &Event) -> char {
    let name = event.name();
    if name.starts_with("became") || name == "stopped" { '*' } else { ' ' }
}

pub(super) fn describe_write(write: &WriteBatch) -> String {
    let mut parts = vec![write.seq.to_string()];
    if let Some(hard_state) = write.hard_state {
        let vote = hard_state.vote.map_or_else(String::new, |vote| format!(" vote {vote}"));
        parts.push(format!("term {}{vote}", hard_state.term));
    }
    if let Some(meta) = &write.reset_to {
        parts.push(format!("begins anew after {}", meta.last));
    }
    if let Some(from) = write.truncate_from {
        parts.push(format!("truncates from {from}"));
    }
    if let Some((first, last)) = write.range {
        parts.push(format!("entries {first} to {last}"));
    }
    parts.join(", ")
}
