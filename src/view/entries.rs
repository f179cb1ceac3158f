//! Reads the contents of log entries. Stories have no keys or values, so the page requests each entry that it shows.
//!
//! `raftctl log show` reads the entry in a child process, because a log may be long or damaged. The page shows that
//! command, too. An index and a term name an entry. If a later leader has replaced it, it is still in an older segment.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::child;

/// Maximum number of bytes that are read from the command's output: enough for the longest entry, as text and as
/// base64.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Maximum length of an entry's content on the page, in characters.
const CONTENT_CHARACTERS_MAX: usize = 1_000;

/// Maximum number of segments in which a replaced entry is searched.
const SEGMENTS_MAX: usize = 8;

/// Where the log entries of a story can be read.
#[derive(Clone, Debug)]
pub enum EntrySource {
    /// A cluster of this machine, with the `flags` of its `Controls`. `segments` lists the files in `directory` that may
    /// have had an index of a node's log, the newest first.
    Cluster { name: String, flags: String, directory: PathBuf, segments: fn(&Path, &str, u64) -> Vec<PathBuf> },
    /// For each node, the path of its log as an argument of `raftctl log show`.
    Paths(BTreeMap<String, OsString>),
    /// A bundle that a user dropped on the page. It has the logs of these nodes.
    Dropped { bundle: DroppedBundle, logs: BTreeSet<String> },
}

/// A support bundle that a browser has sent, so that its path is unknown. It stays in memory, and child processes read
/// it from stdin: nothing of it remains, however this process ends.
#[derive(Clone, Debug)]
pub struct DroppedBundle {
    file: Arc<File>,
    /// The name of the file in commands that users may type.
    pub(super) name: String,
}

/// Path at which a child process finds the bundle: its stdin.
pub(super) const STDIN_PATH: &str = "/dev/stdin";

impl DroppedBundle {
    /// # Errors
    /// The operating system provides no memory for the bundle.
    pub(super) fn new(bytes: &[u8], name: &str) -> io::Result<DroppedBundle> {
        let mut file = raftctl_system::files::nameless()?;
        file.write_all(bytes)?;
        // The page shows commands with this name, which users may copy into a shell.
        Ok(DroppedBundle { file: Arc::new(file), name: if is_plain_path(name) { name } else { "./FILE" }.to_owned() })
    }

    /// # Errors
    /// The process has too many open files.
    pub(super) fn as_stdin(&self) -> io::Result<Stdio> {
        self.file.try_clone().map(Stdio::from)
    }
}

/// The fields of `raftctl.entry/v1` that the page shows.
#[derive(Deserialize, Serialize)]
struct Entry {
    index: u64,
    term: u64,
    time: Option<String>,
    kind: String,
    says: String,
    /// Why the write was not carried out. The page gets it as a part of `says`.
    #[serde(default, skip_serializing)]
    outcome_says: Option<String>,
    payload_bytes: u64,
    /// The answer of the user's program to a call, if the node has kept it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    answer: Option<serde_json::Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// An entry with its command, for the page.
#[derive(Serialize)]
struct EntryWithCommand<'a> {
    /// The command that prints the entry in a terminal.
    command: &'a str,
    /// Whether the log no longer has the entry.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    replaced: bool,
    #[serde(flatten)]
    entry: Entry,
}

impl EntrySource {
    /// Reads the entry with this index and this term, as JSON for the page. Without a term, any entry at the index fits.
    ///
    /// # Errors
    /// Why it cannot be read, as a sentence.
    pub(super) async fn entry(
        &self,
        program: &Path,
        node: &str,
        index: u64,
        term: Option<u64>,
    ) -> Result<Vec<u8>, String> {
        let no_log = || format!("The log of {node:?} is not here.");
        let in_bundle = |file: &str| OsString::from(format!("{file}:{node}"));
        // What the command gets, and what a user would type in its place.
        let (argument, typed, flags) = match self {
            EntrySource::Cluster { flags, .. } => (node.into(), node.into(), flags.as_str()),
            EntrySource::Paths(paths) => {
                let path = paths.get(node).ok_or_else(no_log)?;
                (path.clone(), path.clone(), "")
            }
            EntrySource::Dropped { bundle, logs } if logs.contains(node) => {
                (in_bundle(STDIN_PATH), in_bundle(&bundle.name), "")
            }
            EntrySource::Dropped { .. } => return Err(no_log()),
        };
        let is_meant = |entry: &Entry| term.is_none_or(|term| entry.term == term);
        let command = |flags: &str, log: &OsStr| format!("raftctl log show{flags} {} --index {index}", log.display());
        if let Some(entry) = self.read(program, &argument, index).await?.filter(is_meant) {
            return Ok(entry.for_page(&command(flags, &typed), false));
        }
        let segments = match self {
            EntrySource::Cluster { directory, segments, .. } => segments(directory, node, index),
            EntrySource::Paths(_) | EntrySource::Dropped { .. } => Vec::new(),
        };
        for segment in segments.iter().take(SEGMENTS_MAX) {
            if let Some(entry) = self.read(program, segment.as_os_str(), index).await?.filter(is_meant) {
                return Ok(entry.for_page(&command("", segment.as_os_str()), true));
            }
        }
        let of_term = term.map_or(String::new(), |term| format!(" of term {term}"));
        Err(format!("The log of {node} does not have entry {index}{of_term} any more."))
    }

    /// The entry that `raftctl log show` prints at an index of a log.
    async fn read(&self, program: &Path, log: &OsStr, index: u64) -> Result<Option<Entry>, String> {
        let unreadable = |error: io::Error| format!("The entry cannot be read: {error}.");
        let cluster = match self {
            EntrySource::Cluster { name, .. } => Some(name.as_str()),
            EntrySource::Paths(_) | EntrySource::Dropped { .. } => None,
        };
        let mut command = child::command(program, cluster);
        command.args(["log", "show"]).arg(log).args(["--index", &index.to_string()]);
        if let EntrySource::Dropped { bundle, .. } = self {
            command.stdin(bundle.as_stdin().map_err(unreadable)?);
        }
        let outcome = child::run(command, &[], OUTPUT_BYTES_MAX).await.map_err(unreadable)?;
        // The output may have notes between the entries.
        let mut entries =
            outcome.stdout.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
        match entries.find(|entry: &Entry| entry.index == index) {
            None if outcome.has_error() => Err(outcome.message()),
            found => Ok(found),
        }
    }
}

impl Entry {
    fn for_page(mut self, command: &str, replaced: bool) -> Vec<u8> {
        shorten(&mut self.says);
        self.says.extend(self.outcome_says.take().map(|outcome| format!(" [{outcome}]")));
        // The page shows the answer of a program as text.
        let mut answer = self.answer.take().map(|answer| answer.to_string());
        [&mut answer, &mut self.error].into_iter().flatten().for_each(shorten);
        self.answer = answer.map(serde_json::Value::String);
        serde_json::to_vec(&EntryWithCommand { command, replaced, entry: self }).expect("an entry is plain data")
    }
}

fn shorten(text: &mut String) {
    if let Some((end, _)) = text.char_indices().nth(CONTENT_CHARACTERS_MAX) {
        text.truncate(end);
        text.push('…');
    }
}

/// Whether commands take a file name for a path, and a shell needs no quotes around the name.
fn is_plain_path(name: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-+".contains(letter);
    name.contains('.') && !name.starts_with('-') && name.chars().all(is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_names_get_into_a_command() {
        assert!(["night.tar", "demo-2026.12.tar"].into_iter().all(is_plain_path));
        let others = ["", "night", "-x.tar", "a%20b.tar", "a;b.tar", "../night.tar"];
        assert!(others.into_iter().all(|name| !is_plain_path(name)));
    }
}
