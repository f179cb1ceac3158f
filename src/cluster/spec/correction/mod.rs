//! Finds all mistakes in a refused cluster file, and writes a valid file with what could be understood. The result is
//! only shown to the user, and never applied.
//!
//! `syntax` makes the text readable, and `layout` moves its values to the right keys. Then the ordinary reader checks
//! the draft, and each value that it refuses is corrected or left out. So no rule of a cluster file is repeated here.

mod layout;

use std::net::{Ipv4Addr, SocketAddr};

use serde_yaml::{Mapping, Value};

use super::document::Document;
use super::error::SpecError;
use super::locate::Step;
use super::meant::{address_meant, name_meant, truth_meant};
use super::read::{nearest, parse, refuse_brackets};
use super::walk::{below, entry_at, path};
use super::{MemberRole, NAME_LENGTH_MAX, Spec, characters, hosts, mistakes, port_in, tree};

/// Maximum size of a file that is corrected, in bytes. Each mistake costs another pass over the text.
const TEXT_BYTES_MAX: usize = 32 * 1024;

/// Maximum number of mistakes. A file with more is hardly meant as a cluster file.
const MISTAKES_MAX: usize = 100;

/// The name of a cluster whose file has no usable one.
const DEFAULT_NAME: &str = "demo";

const DEFAULT_NODES: u64 = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Correction {
    /// Each mistake with its line, in the order of the file.
    pub mistakes: Vec<(usize, String)>,
    /// The parts of the user's file that `file` lacks.
    pub left_out: Vec<String>,
    /// The valid file. Its variables are not replaced, because they may contain secrets.
    pub file: String,
    /// Whether the user has given a node without a `host` an address that may be that of another machine.
    pub may_need_hosts: bool,
}

/// A further check that the corrected file must pass.
pub(super) type Check = fn(&Spec) -> Result<(), SpecError>;

/// None if the text is too large, or if the mistake is in a variable or an option.
pub(super) fn correct(origin: &str, text: &str, overrides: &[String], also: Check) -> Option<Correction> {
    let mut correction = Correction::default();
    let mut text = characters::for_parser(Some(text).filter(|text| text.len() <= TEXT_BYTES_MAX)?).ok()?.to_string();
    refuse_brackets("", &text).ok()?;
    // To YAML, lines such as `nodes = 3` are one long string.
    if !tree::read(&text).is_ok_and(|value| text_of(&value).is_none()) {
        correction.mistakes.push((1, "the file is not a mapping in YAML".to_owned()));
        correction.left_out.push("all of your file, which is not a mapping in YAML".to_owned());
        "{}".clone_into(&mut text);
    }
    // The parser drops some tags, so their values would silently get another meaning.
    let mut value = tree::read(&text).ok().filter(|_| mistakes::tag(&text).is_none())?;
    let document = Document::new(origin, &text, value.clone());
    tree::merge(&mut value, &mut Vec::new()).ok()?;
    let mut draft = Draft { document, value: Mapping::new().into(), sources: Vec::new(), correction };
    draft.arrange(&value);
    let mut refused_paths = Vec::new();
    while refused_paths.len().max(draft.correction.mistakes.len()) < MISTAKES_MAX {
        let file = serde_yaml::to_string(&draft.value).ok().filter(|file| file.len() <= TEXT_BYTES_MAX)?;
        let error = match parse(origin, &file, None, overrides).and_then(|spec| also(&spec).map(|()| spec)) {
            Ok(spec) => return draft.finish(file, &spec),
            Err(error) => error,
        };
        let at = error.path?;
        if !refused_paths.contains(&at) {
            // Hints about nodes name lines of the draft.
            let hint = error.hint.filter(|_| !at.starts_with(&path(&["nodes"])));
            let hint = hint.map_or_else(String::new, |hint| format!("; {hint}"));
            draft.note(&draft.source_of(&at), format!("{}{hint}", error.what));
        }
        draft.repair(&at)?;
        refused_paths.push(at);
    }
    None
}

/// The corrected file, while it may still be invalid.
struct Draft {
    /// The user's file.
    document: Document,
    value: Value,
    /// Paths in the draft, each with its path in the user's file.
    sources: Vec<(Vec<Step>, Vec<Step>)>,
    correction: Correction,
}

impl Draft {
    /// Replaces a refused value by the one that was probably meant, or else removes it.
    fn repair(&mut self, at: &[Step]) -> Option<()> {
        let keys: Vec<&str> = at.iter().map(|step| if let Step::Key(key) = step { key } else { "-" }).collect();
        if let Some(value) = value_at(&mut self.value, at)
            && let Some(meant) = value_meant(&keys, value).filter(|meant| meant != value)
        {
            let is_name = |text: String| keys.ends_with(&["listen"]) && address_meant(&text).is_none();
            if text_of(&core::mem::replace(value, meant)).is_some_and(is_name) {
                let line = self.document.line_of(&self.source_of(at));
                self.correction.left_out.push(format!("the host name (line {line})"));
                self.correction.may_need_hosts = true;
            }
            return Some(());
        }
        let (depth, replacement): (usize, Option<Value>) = match keys[..] {
            ["cluster"] => (1, Some(DEFAULT_NAME.into())),
            ["nodes"] => (1, Some(DEFAULT_NODES.into())),
            ["nodes", _, "name"] => (3, Some(self.free_name())),
            // Either all nodes have a host, or none has.
            ["nodes", _] | ["nodes", _, "host"] => {
                for position in 0..self.value["nodes"].as_sequence()?.len() {
                    self.remove(&below(&entry_at(position), "host"));
                    self.remove(&below(&entry_at(position), "data_dir"));
                }
                return Some(());
            }
            // Without one of its limits, a client would have more rights.
            ["clients", _, ..] => (2, None),
            ["backup", "to" | "key_file" | "encrypt"] => (1, None),
            _ => (at.len(), None),
        };
        match replacement {
            Some(replacement) => {
                self.leave_out(&self.source_of(at));
                *value_at(&mut self.value, at)? = replacement;
                Some(())
            }
            // A condition between two settings may name the one that has its default.
            None => (1..=depth).rev().find_map(|depth| self.remove(&at[..depth])),
        }
    }

    /// None if the draft has no such key.
    fn remove(&mut self, at: &[Step]) -> Option<()> {
        let (Step::Key(key), above) = at.split_last()? else { return None };
        value_at(&mut self.value, above)?.as_mapping_mut()?.shift_remove(key.as_str())?;
        self.leave_out(&self.source_of(at));
        let is_empty = |value: &Value| value.as_mapping().is_some_and(Mapping::is_empty);
        // `clients: {}` has a meaning, but an empty section has none.
        self.value.as_mapping_mut()?.retain(|key, value| key == "clients" || !is_empty(value));
        Some(())
    }

    fn free_name(&self) -> Value {
        let nodes = self.value["nodes"].as_sequence().map(Vec::as_slice).unwrap_or_default();
        let mut names = (1..=nodes.len() + 1).map(|number| Value::from(format!("n{number}")));
        names.find(|name| nodes.iter().all(|node| node["name"] != *name)).expect("there are more names than nodes")
    }

    fn source_of(&self, at: &[Step]) -> Vec<Step> {
        let around = self.sources.iter().filter(|(own, _)| at.starts_with(own)).max_by_key(|(own, _)| own.len());
        around.map_or_else(|| at.to_vec(), |(own, source)| [source, &at[own.len()..]].concat())
    }

    fn note(&mut self, source: &[Step], mistake: impl Into<String>) {
        if self.correction.mistakes.len() < MISTAKES_MAX {
            self.correction.mistakes.push((self.document.line_of(source), mistake.into()));
        }
    }

    fn leave_out(&mut self, source: &[Step]) {
        if self.correction.mistakes.len() < MISTAKES_MAX {
            self.correction.left_out.push(format!("`{}` (line {})", last_key(source), self.document.line_of(source)));
        }
    }

    fn finish(mut self, file: String, spec: &Spec) -> Option<Correction> {
        self.correction.mistakes.sort_by_key(|(line, _)| *line);
        let mut addresses = spec.nodes.iter().filter_map(|node| Some(node.own.listen?.ip()));
        let is_elsewhere = addresses.any(|ip| !ip.is_loopback() && !ip.is_unspecified());
        let may_need_hosts = !spec.has_hosts() && (is_elsewhere || self.correction.may_need_hosts);
        Some(Correction { file, may_need_hosts, ..self.correction }).filter(|found| !found.mistakes.is_empty())
    }
}

/// Another form of a refused value. A number gets no unit, because that would be a guess.
fn value_meant(keys: &[&str], value: &Value) -> Option<Value> {
    let text = text_of(value).filter(|text| !text.contains('$'))?;
    match keys {
        ["nodes", _, "name"] if value.is_u64() => Some(format!("n{text}").into()),
        ["cluster"] | ["nodes", _, "name"] => name_meant(&text).map(Value::from),
        // It looks like `learner`, but a leader is a voter.
        ["nodes", _, "role"] if text.eq_ignore_ascii_case("leader") => None,
        ["nodes", _, "role"] if text.replace(['-', '_'], "").eq_ignore_ascii_case("nonvoter") => Some("learner".into()),
        ["nodes", _, "role"] => nearest(&text.to_lowercase(), MemberRole::WORDS.into_iter()).map(Value::from),
        ["nodes", _, "host"] => hosts::with_scheme(&text).map(Value::from),
        ["nodes", _, "listen"] => {
            let meant = address_meant(&text);
            let port = meant.map(|address| address.port()).or_else(|| port_in(&text))?;
            let address = meant.filter(|address| !address.ip().is_unspecified());
            Some(address.unwrap_or(SocketAddr::from((Ipv4Addr::LOCALHOST, port))).to_string().into())
        }
        ["clients", _, "prefixes"] => value.is_string().then(|| vec![text].into()),
        [.., "http" | "etcd"] => {
            // A well-formed address was refused because several nodes would share its port.
            let on_free_port = text.parse().ok().map(|address: SocketAddr| SocketAddr::new(address.ip(), 0));
            on_free_port.or_else(|| address_meant(&text)).map(|address| address.to_string().into())
        }
        _ => truth_meant(&text).map(Value::from).or_else(|| text.parse::<u64>().ok().map(Value::from)),
    }
}

fn value_at<'v>(value: &'v mut Value, at: &[Step]) -> Option<&'v mut Value> {
    at.iter().try_fold(value, |value, step| match step {
        Step::Key(key) => value.get_mut(key.as_str()),
        Step::Item(position) => value.get_mut(*position),
    })
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(truth) => Some(truth.to_string()),
        _ => None,
    }
}

/// The last key of a path, fit for a message.
fn last_key(at: &[Step]) -> String {
    let key = at.iter().rev().find_map(|step| if let Step::Key(key) = step { Some(key.as_str()) } else { None });
    key.unwrap_or("nodes").chars().take(NAME_LENGTH_MAX).flat_map(char::escape_debug).collect()
}
