//! The commands behind the buttons of the page. Each button runs this same binary with exactly the command that the
//! page shows.
//!
//! A page can bring only the names of existing nodes into a command line. There is no shell, and the command runs with
//! the rights of the user who started the server.

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde::{Deserialize, Serialize};

use super::child;
use super::live::LiveStory;

/// Maximum length of an action from the page, in bytes.
pub(super) const ACTION_BYTES_MAX: u64 = 64 * 1024;

/// The key that the buttons write and read, as lessons do.
pub(super) const KEY: &str = "city";

/// The same in a cluster with the user's own data, whose keys the buttons must not overwrite.
const KEY_BESIDE_DATA: &str = "raftctl-view/city";

/// Values for writes, used in turn, so that users can tell the writes in the log apart. They are no colours,
/// because the page uses those for terms.
const CITIES: [&str; 6] = ["Oslo", "Lima", "Rome", "Cairo", "Tokyo", "Paris"];

/// Timeout of a command, short enough for its answer to reach the page.
const COMMAND_TIMEOUT: &str = "8s";

/// Maximum number of bytes that are read from a command's output: enough for the longest value, as text or as base64.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Maximum length of a value on the page, in characters.
const VALUE_CHARACTERS_MAX: usize = 40;

/// Commands for a cluster of this machine whose nodes the user may break.
#[derive(Debug)]
pub struct Controls {
    /// This binary.
    program: PathBuf,
    cluster: String,
    /// What a user has to add to a typed command for this cluster: nothing, or ` --cluster NAME`.
    pub(super) flags: String,
    pub(super) key: &'static str,
    /// Number of writes so far.
    writes: AtomicUsize,
}

/// What a button of the page does.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
pub(super) enum Action {
    Kill {
        node: String,
    },
    Pause {
        node: String,
    },
    Resume {
        node: String,
    },
    Start {
        node: String,
    },
    Restart {
        node: String,
    },
    Isolate {
        node: String,
    },
    Cut {
        node: String,
        from: String,
        #[serde(default)]
        one_way: bool,
    },
    /// Cuts all links between these nodes and the others.
    Split {
        nodes: Vec<String>,
        from: Vec<String>,
    },
    /// Makes links or disk slow, or links lossy, or lets the node ask for votes.
    Fault {
        node: String,
        fault: Fault,
    },
    /// Restores the links of this node, or all links.
    Heal {
        node: Option<String>,
    },
    /// Writes at this node, or at the leader.
    Write {
        node: Option<String>,
    },
    /// Reads the key at this node.
    Read {
        node: String,
    },
}

/// A fault that ends by itself, with a fixed value if it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Fault {
    Late,
    Loss,
    SlowDisk,
    Campaign,
}

impl Fault {
    /// The flag, which the page shows, too.
    fn flag(self) -> &'static [&'static str] {
        match self {
            Fault::Late => &["--late", "80ms"],
            Fault::Loss => &["--loss", "20%"],
            Fault::SlowDisk => &["--slow-disk", "80ms"],
            Fault::Campaign => &["--campaign"],
        }
    }
}

/// The result of an action, as the page shows it.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct ActionOutcome {
    /// The command as a user would type it.
    command: String,
    ok: bool,
    /// Why the command has failed; empty after a success.
    says: String,
    /// The value that was written or read; none if a read has found no key.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    /// The index of the entry that a write has created.
    #[serde(skip_serializing_if = "Option::is_none")]
    revision: Option<u64>,
}

/// The fields of `raftctl.written/v1` and `raftctl.value/v1` that the page shows. Other documents have none of them.
#[derive(Default, Deserialize)]
struct Document {
    found: Option<bool>,
    value: Option<String>,
    revision: Option<u64>,
}

impl Action {
    /// The names of nodes that the page has sent.
    fn nodes(&self) -> Vec<&str> {
        match self {
            Action::Kill { node }
            | Action::Pause { node }
            | Action::Resume { node }
            | Action::Start { node }
            | Action::Restart { node }
            | Action::Isolate { node }
            | Action::Fault { node, .. }
            | Action::Read { node } => vec![node],
            Action::Heal { node } | Action::Write { node } => node.iter().map(String::as_str).collect(),
            Action::Cut { node, from, .. } => vec![node, from],
            Action::Split { nodes, from } => nodes.iter().chain(from).map(String::as_str).collect(),
        }
    }

    /// The command, and its arguments. `value` is what a write puts.
    fn command<'a>(&'a self, key: &'a str, value: &'a str) -> (&'a [&'a str], Vec<Cow<'a, str>>) {
        let (command, arguments) = self.words(key, value);
        let mut arguments: Vec<Cow<'a, str>> = arguments.into_iter().map(Cow::Borrowed).collect();
        if let Action::Split { from, .. } = self {
            arguments.extend(["--from".into(), from.join(",").into()]);
        }
        (command, arguments)
    }

    fn words<'a>(&'a self, key: &'a str, value: &'a str) -> (&'a [&'a str], Vec<&'a str>) {
        match self {
            Action::Kill { node } => (&["cluster", "kill"], vec![node]),
            Action::Pause { node } => (&["cluster", "pause"], vec![node]),
            Action::Resume { node } => (&["cluster", "resume"], vec![node]),
            Action::Start { node } => (&["cluster", "start"], vec![node]),
            Action::Restart { node } => (&["cluster", "restart"], vec![node]),
            Action::Isolate { node } => (&["cluster", "isolate"], vec![node]),
            Action::Fault { node, fault } => {
                (&["cluster", "fault"], [node.as_str()].iter().chain(fault.flag()).copied().collect())
            }
            Action::Heal { node } => (&["cluster", "heal"], node.iter().map(String::as_str).collect()),
            Action::Split { nodes, .. } => (&["cluster", "isolate"], nodes.iter().map(String::as_str).collect()),
            Action::Cut { node, from, one_way } => {
                let one_way = one_way.then_some("--one-way");
                (&["cluster", "isolate"], [node.as_str(), "--from", from].into_iter().chain(one_way).collect())
            }
            Action::Write { node } => {
                let at_node = node.iter().flat_map(|node| ["--node", node]);
                (&["put"], [key, value].into_iter().chain(at_node).collect())
            }
            Action::Read { node } => (&["get"], vec![key, "--node", node]),
        }
    }
}

impl Controls {
    pub fn new(program: PathBuf, cluster: &str, flags: &str) -> Controls {
        let (cluster, flags) = (cluster.to_owned(), flags.to_owned());
        Controls { program, cluster, flags, key: KEY_BESIDE_DATA, writes: AtomicUsize::new(0) }
    }

    /// The controls for a cluster that was started only for the page or for a lesson.
    #[must_use]
    pub fn without_user_data(self) -> Controls {
        Controls { key: KEY, ..self }
    }

    /// Runs the command for an action, which the page has sent as JSON.
    ///
    /// # Errors
    /// The action or the node is unknown, so no command was run.
    pub(super) async fn run(&self, story: &LiveStory, action: &[u8]) -> Result<ActionOutcome, String> {
        let action: Action =
            serde_json::from_slice(action).map_err(|error| format!("This is not an action: {error}."))?;
        if let Some(unknown) = action.nodes().into_iter().find(|node| !story.has_node(node)) {
            return Err(format!("There is no node called {unknown:?}."));
        }
        let value = match action {
            Action::Write { .. } => CITIES[self.writes.fetch_add(1, Ordering::Relaxed) % CITIES.len()],
            _ => "",
        };
        let (command, arguments) = action.command(self.key, value);
        let typed = format!("raftctl {}{} {}", command.join(" "), self.flags, arguments.join(" "));
        let typed = typed.trim_end().to_owned();
        let mut child = child::command(&self.program, Some(&self.cluster));
        child.args(command).args(arguments.iter().map(|word| &**word)).env("RAFTCTL_TIMEOUT", COMMAND_TIMEOUT);
        let mut outcome = ActionOutcome { command: typed, ok: false, says: String::new(), value: None, revision: None };
        // The command continues if the page is closed: a restart that ended halfway would leave the node down.
        let running = tokio::spawn(child::run(child, &[], OUTPUT_BYTES_MAX));
        match running.await.unwrap_or_else(|error| Err(error.into())) {
            Ok(command) => {
                let document: Document = serde_json::from_slice(&command.stdout).unwrap_or_default();
                // That the key is missing is an answer, too.
                outcome.ok = command.has_succeeded || document.found == Some(false);
                outcome.says = if outcome.ok { String::new() } else { command.message() };
                match action {
                    Action::Write { .. } => outcome.revision = document.revision,
                    _ => outcome.value = document.value.map(|value| value.chars().take(VALUE_CHARACTERS_MAX).collect()),
                }
            }
            Err(error) => outcome.says = error.to_string(),
        }
        if matches!(action, Action::Write { .. }) {
            outcome.value = Some(value.to_owned());
        }
        Ok(outcome)
    }
}
