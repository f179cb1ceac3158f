//! The text of a cluster file, and where each value comes from: a line of the file, a variable or an option.

use core::fmt;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

use raftctl_storage::layout::BackupConfig;
use serde_yaml::Value;

use super::error::SpecError;
use super::locate::{self, Place, Step};
use super::tree::MERGE;
use super::variables::{self, Lookup};
use crate::declared::CLIENT_CA;

/// Origin in messages if there is no cluster file, only options.
pub(super) const NO_FILE: &str = "--nodes";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Document {
    /// The path of the file as the user typed it, `stdin`, or the option that replaces the file.
    pub origin: String,
    pub text: String,
    /// The values in the text, before merge keys were applied and variables were replaced.
    written: Value,
    /// Paths of the values that contain variables, with the names of these variables.
    variables: Vec<(Vec<Step>, Vec<String>)>,
    /// Paths of the values that an option has replaced, with the option as the user typed it.
    overridden: Vec<(Vec<Step>, String)>,
}

/// The source of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValueOrigin {
    /// Neither the file nor an option sets the key.
    Default,
    /// There is no file, so the value comes from the command line or a default.
    NoFile,
    /// An option, as the user typed it.
    Option(String),
    File {
        /// The path of the file as the user typed it, or `stdin`.
        file: String,
        /// Counted from 1.
        line: usize,
        /// The variables in the value.
        variables: Vec<String>,
    },
}

impl fmt::Display for ValueOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueOrigin::Default => f.write_str("default"),
            ValueOrigin::NoFile => f.write_str("no file"),
            ValueOrigin::Option(option) => f.write_str(option),
            ValueOrigin::File { file, line, variables } if variables.is_empty() => write!(f, "{file}:{line}"),
            ValueOrigin::File { file, line, variables } => write!(f, "{file}:{line}, {}", variable_names(variables)),
        }
    }
}

impl Document {
    pub(super) fn new(origin: &str, text: &str, written: Value) -> Document {
        let (origin, text) = (origin.to_owned(), text.to_owned());
        Document { origin, text, written, variables: Vec::new(), overridden: Vec::new() }
    }

    /// Makes the paths of the key files absolute.
    pub(super) fn with_key_path(&self, backup: &BackupConfig) -> BackupConfig {
        let absolute = |key: &str, file: &Option<String>| {
            let at = ["backup", key].map(|key| Step::Key(key.to_owned()));
            file.as_ref().map(|file| self.path_at(&at, file).display().to_string())
        };
        BackupConfig {
            key_file: absolute("key_file", &backup.key_file),
            old_key_file: absolute("old_key_file", &backup.old_key_file),
            ..backup.clone()
        }
    }

    /// The path that the value at `at` means. One in the cluster file begins in the directory of that file.
    pub(super) fn path_at(&self, at: &[Step], path: &str) -> PathBuf {
        let is_in_file = self.option_at(at).is_none();
        let directory = Path::new(&self.origin).parent().filter(|_| is_in_file).unwrap_or(Path::new(""));
        Path::new(".").join(directory).canonicalize().unwrap_or_else(|_| directory.to_path_buf()).join(path)
    }

    /// Notes that an option has replaced the value at `path`.
    pub(super) fn note_option(&mut self, path: &[String], option: String) {
        self.overridden.push((path.iter().cloned().map(Step::Key).collect(), option));
    }

    /// The values of `--set`. Paths are made absolute, so that the options work in any directory.
    pub(super) fn overrides(&self) -> Vec<String> {
        let absolute = |(at, option): &(Vec<Step>, String)| {
            let (key, value) = option.strip_prefix("--set ")?.split_once('=')?;
            let names_file = key == CLIENT_CA || key.ends_with("key_file");
            let file = names_file.then(|| self.path_at(at, value)).filter(|file| file.is_file());
            Some(format!("{key}={}", file.as_deref().and_then(Path::to_str).unwrap_or(value)))
        };
        self.overridden.iter().filter_map(absolute).collect()
    }

    /// Replaces the variables in `value`, a tree that was read from this text. The results are always text, so that
    /// they cannot change the structure of the tree. `typed` turns them into other types.
    pub(super) fn replace_variables(&mut self, value: &mut Value, lookup: Lookup<'_>) -> Result<(), SpecError> {
        self.replace_below(value, &mut Vec::new(), lookup)
    }

    fn replace_below(&mut self, value: &mut Value, at: &mut Vec<Step>, lookup: Lookup<'_>) -> Result<(), SpecError> {
        if self.option_at(at).is_some() {
            return Ok(());
        }
        match value {
            Value::String(text) if text.contains('$') => {
                let replaced = variables::replace(text, lookup).map_err(|error| {
                    SpecError { path: None, ..self.error_at(at, error.to_string()) }.hint(error.hint())
                })?;
                *text = replaced.text;
                self.variables.push((at.clone(), replaced.names));
            }
            Value::Sequence(items) => {
                for (position, item) in items.iter_mut().enumerate() {
                    at.push(Step::Item(position));
                    self.replace_below(item, at, lookup)?;
                    at.pop();
                }
            }
            Value::Mapping(mapping) => {
                for (key, value) in mapping.iter_mut() {
                    at.push(Step::Key(key.as_str().unwrap_or_default().to_owned()));
                    self.replace_below(value, at, lookup)?;
                    at.pop();
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns `value`, which is at `at`, with its type: if it comes from variables, it is a number or a truth value if
    /// YAML would read it as one.
    pub(super) fn typed<'v>(&self, value: &'v Value, at: &[Step]) -> Cow<'v, Value> {
        let replaced = value.as_str().filter(|_| !self.variables_at(at).is_empty());
        replaced.and_then(typed).map_or(Cow::Borrowed(value), Cow::Owned)
    }

    /// The number or truth value at `at` as the user typed it. Its value may look different: `1e3` is 1000.0.
    pub(super) fn typed_text(&self, at: &[Step]) -> String {
        if let Some(option) = self.option_at(at) {
            return option.rsplit(['=', ' ']).next().unwrap_or_default().to_owned();
        }
        let Place { line, column, width } = locate::value_at(&self.text, &self.written_path(at).0);
        let line = self.text.lines().nth(line - 1).unwrap_or_default();
        line.chars().skip(column - 1).take(width).collect()
    }

    /// An error about the value at `at`.
    pub(super) fn error_at(&self, at: &[Step], what: impl Into<String>) -> SpecError {
        let what = what.into();
        let what = match self.variables_at(at) {
            [] => what,
            names => format!("{what} ({})", variable_names(names)),
        };
        self.error_in_text(at, locate::value_at, what)
    }

    /// An error about the key at `at`.
    pub(super) fn key_error(&self, at: &[Step], what: impl Into<String>) -> SpecError {
        self.error_in_text(at, locate::key_at, what.into())
    }

    fn error_in_text(&self, at: &[Step], place: fn(&str, &[Step]) -> Place, what: String) -> SpecError {
        match self.option_at(at) {
            Some(option) => SpecError::whole(option, what),
            None => {
                let place = place(&self.text, &self.written_path(at).0);
                SpecError { path: Some(at.to_vec()), ..SpecError::at(&self.origin, &self.text, place, what) }
            }
        }
    }

    pub(super) fn line_of(&self, at: &[Step]) -> usize {
        locate::value_at(&self.text, &self.written_path(at).0).line
    }

    pub(super) fn origin_of(&self, at: &[Step]) -> ValueOrigin {
        if let Some(option) = self.option_at(at) {
            return ValueOrigin::Option(option.to_owned());
        }
        let (written, is_there) = self.written_path(at);
        match is_there {
            false => ValueOrigin::Default,
            true if self.origin == NO_FILE => ValueOrigin::NoFile,
            true => ValueOrigin::File {
                file: self.origin.clone(),
                line: locate::key_at(&self.text, &written).line,
                variables: self.variables_at(at).to_vec(),
            },
        }
    }

    /// Translates `at`, a path after merge keys were applied, into a path in the text. If the text has only the
    /// beginning of the path, returns that part, and false.
    fn written_path(&self, at: &[Step]) -> (Vec<Step>, bool) {
        let (mut value, mut written) = (&self.written, Vec::new());
        for step in at {
            let Some((steps, below)) = written_steps(value, step) else { return (written, false) };
            written.extend(steps);
            value = below;
        }
        (written, true)
    }

    /// The option that has replaced the value at `at`, or one around it. Of several, the last one counts.
    pub(super) fn option_at(&self, at: &[Step]) -> Option<&str> {
        self.overridden.iter().rfind(|(path, _)| at.starts_with(path)).map(|(_, option)| option.as_str())
    }

    pub(super) fn variables_at(&self, at: &[Step]) -> &[String] {
        self.variables.iter().find(|(path, _)| path == at).map_or(&[], |(_, names)| names)
    }
}

/// The path in the text for one step from `value`, and the value there.
fn written_steps<'v>(value: &'v Value, step: &Step) -> Option<(Vec<Step>, &'v Value)> {
    let (mapping, key) = match (value, step) {
        (Value::Sequence(items), Step::Item(position)) => return Some((vec![step.clone()], items.get(*position)?)),
        (Value::Mapping(mapping), Step::Key(key)) => (mapping, key.as_str()),
        _ => return None,
    };
    if let Some(value) = mapping.get(key) {
        return Some((vec![step.clone()], value));
    }
    let merge = Step::Key(MERGE.to_owned());
    let follow_merge = |before: Vec<Step>, one: &'v Value| {
        let (steps, value) = written_steps(one, step)?;
        Some(([before, steps].concat(), value))
    };
    match mapping.get(MERGE)? {
        Value::Sequence(items) => items
            .iter()
            .enumerate()
            .find_map(|(position, item)| follow_merge(vec![merge.clone(), Step::Item(position)], item)),
        one => follow_merge(vec![merge], one),
    }
}

/// The number or truth value that YAML reads from this text; none if YAML reads it as text.
fn typed(text: &str) -> Option<Value> {
    let is_plain = |one: char| one.is_ascii_alphanumeric() || "+-._".contains(one);
    // Text with other characters is neither, and YAML could read a list or a mapping from it.
    let value = text.chars().all(is_plain).then(|| serde_yaml::from_str(text).ok()).flatten();
    value.filter(|value| matches!(value, Value::Bool(_) | Value::Number(_)))
}

/// `variable PORT`
fn variable_names(variables: &[String]) -> String {
    let word = if variables.len() == 1 { "variable" } else { "variables" };
    format!("{word} {}", variables.join(", "))
}

#[cfg(test)]
mod tests {
    use super::super::read::parse_with;
    use super::super::{Spec, SpecError};

    fn parse(text: &str, overrides: &[&str]) -> Result<Spec, SpecError> {
        let lookup = |name: &str| match name {
            "PORT" => Some("7101".to_owned()),
            "N" => Some("3".to_owned()),
            "YES" => Some("true".to_owned()),
            "LIST" => Some("[1, 2]".to_owned()),
            "LINES" => Some("d\nhttp: off".to_owned()),
            _ => None,
        };
        let overrides: Vec<String> = overrides.iter().map(|one| (*one).to_owned()).collect();
        parse_with("f.yaml", text, None, &overrides, &lookup)
    }

    #[test]
    fn a_value_from_a_variable_has_the_same_type_as_if_it_were_in_the_file() {
        let text = "cluster: ${NAME:-demo}\nnodes: $N\nraft: {pre_vote: '${YES}'}\nhttp: ${HOST-127.0.0.1}:${PORT}\n\
                    storage:\n  snapshot_every: ${PORT}\n  sync: ${SYNC-none}\n";
        let spec = parse(text, &[]).unwrap();
        assert_eq!((spec.cluster.as_str(), spec.nodes.len(), spec.settings.pre_vote), ("demo", 3, true));
        assert_eq!((spec.common.http, spec.common.storage.snapshot_every), ("127.0.0.1:7101".parse().ok(), 7_101));
        assert_eq!(parse("cluster: '${N}'\nnodes: 1\nhttp: ${NO:-false}\n", &[]).unwrap().common.http, None);
        let refused = |text: &str| parse(text, &[]).unwrap_err().to_string();
        assert!(refused("cluster: demo\nnodes: ${PORT}\n").contains("cannot have 7101 nodes (variable PORT)"));
        assert!(refused("cluster: demo\nnodes: ${LIST}\n").contains("not text (variable LIST)"), "no structure");
        let lines = refused("cluster: ${LINES}\nnodes: 3\n");
        assert!(
            lines.starts_with("f.yaml:1:10") && lines.contains("is not a valid cluster name (variable LINES)"),
            "{lines}"
        );
        assert!(refused("cluster: demo\nnodes: ${M:?how many}\n").contains("`M` must be set: how many"));
    }

    #[test]
    fn a_value_that_an_option_replaces_needs_no_variable() {
        let text = "cluster: demo\nnodes: 3\nhttp: ${NONE}\n";
        assert!(parse(text, &[]).is_err() && parse(text, &["http=off"]).is_ok());
    }

    #[test]
    fn values_of_anchors_are_merged_and_their_errors_are_reported_at_the_anchor() {
        let text = |sync: &str| {
            format!(
                "x-fast: &fast\n  storage:\n    sync: {sync}\nx-quiet: &quiet {{http: off, role: learner}}\ncluster: d\nnodes:\n\
                 - name: a\n- {{name: b, <<: [*quiet, *fast]}}\n- name: c\n  <<: *fast\n  role: voter\n"
            )
        };
        let spec = parse(&text("none"), &[]).unwrap();
        let facts = spec.facts();
        let own: Vec<&str> = facts
            .keys()
            .filter(|key| key.matches('.').count() == 3 || key.ends_with(".http"))
            .map(String::as_str)
            .collect();
        assert_eq!(own, ["nodes.b.http", "nodes.b.storage.sync", "nodes.c.storage.sync"]);
        assert_eq!(parse(&text("nine"), &[]).unwrap_err().location(), "f.yaml:3:11");
        let plain = "cluster: d\nnodes: 3\nstorage: {snapshot_every: &n 50, retain_entries: *n}\n";
        assert_eq!(parse(plain, &[]).unwrap().common.storage.retain_entries, 50);
    }

    #[test]
    fn names_for_the_certificate_are_a_list_or_a_text() {
        let names = |value: &str| {
            let spec = parse(&format!("cluster: d\nnodes: 1\netcd_name: {value}\n"), &[]);
            spec.ok().map(|spec| spec.nodes[0].own.etcd_names.join(" "))
        };
        for value in ["[a.example, '0::1']", "a.example, ::1"] {
            assert_eq!(names(value).as_deref(), Some("a.example ::1"), "{value}");
        }
        assert_eq!(["off", "[]"].map(names), [Some(String::new()), Some(String::new())]);
        assert_eq!(["a.example:2379", "[[a]]", "5", "''"].map(names), [None, None, None, None]);
    }

    #[test]
    fn every_value_has_its_origin() {
        let text = "x-a: &a\n  http: off\ncluster: d\nnodes:\n- name: a\n  listen: 127.0.0.1:${PORT}\n  <<: *a\n- name: b\n\
                    raft:\n  pre_vote: true\n";
        let spec = parse(text, &["storage.sync=none"]).unwrap();
        let values = spec.values();
        let origin = |key: &str| {
            let known = values.iter().find(|known| known.key == key).unwrap_or_else(|| panic!("{key}"));
            known.origin.to_string()
        };
        assert_eq!(values[0].key, "cluster");
        assert_eq!(origin("cluster"), "f.yaml:3");
        assert_eq!(origin("nodes.a.listen"), "f.yaml:6, variable PORT");
        assert_eq!(origin("nodes.a.http"), "f.yaml:2");
        assert_eq!(origin("raft.pre_vote"), "f.yaml:10");
        assert_eq!(origin("storage.sync"), "--set storage.sync=none");
        assert_eq!((origin("nodes.b.listen"), origin("http")), ("default".to_owned(), "default".to_owned()));
    }

    /// `config set` checks a new value together with the old ones, as options before it.
    #[test]
    fn if_two_options_set_one_value_errors_name_the_last_one() {
        let error = parse("cluster: d\nnodes: 3\n", &["raft.election_timeout=1s", "raft.election_timeout=2"]);
        assert_eq!(error.unwrap_err().location(), "--set raft.election_timeout=2");
    }

    #[test]
    fn every_key_knows_its_variables() {
        let text = "cluster: d\nnodes:\n- name: n${N}\n  listen: 127.0.0.1:${PORT}\nhttp: off\n";
        let spec = parse(text, &[]).unwrap();
        assert_eq!(spec.variables_of("nodes.n3.listen"), ["PORT"]);
        assert_eq!(spec.variables_of("nodes.n3"), ["N"]);
        assert_eq!(spec.variables_of("http"), [""; 0]);
        let spec = parse("cluster: d\nnodes: ${N}\n", &[]).unwrap();
        assert_eq!([spec.variables_of("nodes.n2"), spec.variables_of("nodes.n7")], [["N"], ["N"]], "it had n7 before");
    }
}
