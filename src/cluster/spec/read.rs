//! Reads a cluster file: decodes and parses the text within limits, applies options and variables, and turns errors of
//! the YAML parser into errors with a place and a hint.

use std::io::Read;
use std::path::{Path, PathBuf};

use raftctl_inspect::yaml::{NESTING_MAX, too_deep_at};
use raftctl_kv::codec::text::{self, TextError};
use serde_yaml::Value;
use strsim::osa_distance;

use super::correction::{Check, correct};
use super::document::{Document, NO_FILE};
use super::error::SpecError;
use super::locate::{self, Place};
use super::mistakes;
use super::tree::{self, Refusal, VALUES_MAX};
use super::variables::Lookup;
use super::{FILE_BYTES_MAX, NODES_MAX, Spec, is_name, text_of_size};
use super::{table, walk};
use crate::declared;

const INIT_HINT: &str = "`raftctl config init` creates a file to start from";

const SIZE_HINT: &str = "a cluster file has only a few lines; create one with `raftctl config init`";

/// Prefix of top-level keys that are ignored. Their values may have anchors, which aliases repeat elsewhere in the
/// file.
pub(super) const EXTENSION: &str = "x-";

/// Maximum number of `--set` options. A change of all clients has one for each old name and each new one.
const OVERRIDES_MAX: usize = 2_000;

/// The source of the description of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    File(PathBuf),
    Stdin,
    /// No file: this number of nodes with default settings.
    Size {
        cluster: String,
        nodes: usize,
    },
}

impl Source {
    /// Name of the source in messages.
    pub fn label(&self) -> String {
        match self {
            Source::File(path) => path.display().to_string(),
            Source::Stdin => "stdin".to_owned(),
            Source::Size { .. } => NO_FILE.to_owned(),
        }
    }

    /// The path that is stored with the cluster; none if there is no file. A file at another path may describe another
    /// cluster with the same name.
    pub fn stored_path(&self) -> Option<PathBuf> {
        match self {
            Source::File(path) => std::fs::canonicalize(path).ok().or_else(|| std::path::absolute(path).ok()),
            Source::Stdin | Source::Size { .. } => None,
        }
    }
}

/// Reads and checks the description of a cluster. `name` replaces the name in the file. Each of `overrides` is
/// `KEY.PATH=VALUE`.
///
/// # Errors
/// The first error. For a file, it also has all other mistakes, and a valid file.
pub fn read(source: &Source, name: Option<&str>, overrides: &[String]) -> Result<Spec, SpecError> {
    read_with(source, name, overrides, |_| Ok(()))
}

/// As `read`, for a command that starts the nodes itself. Unlike containers, they cannot share a port on one machine. So
/// they get consecutive etcd ports, and the file in the error has no other shared port.
///
/// # Errors
/// As `read`.
pub fn read_to_start(source: &Source, name: Option<&str>, overrides: &[String]) -> Result<Spec, SpecError> {
    read_with(source, name, overrides, walk::refuse_shared_ports).map(walk::with_consecutive_etcd_ports)
}

fn read_with(source: &Source, name: Option<&str>, overrides: &[String], also: Check) -> Result<Spec, SpecError> {
    let text = text_of(source)?;
    parse(&source.label(), &text, name, overrides)
        .map_err(|error| with_correction(error, source, &text, overrides, also))
}

/// `read` without options, which also refuses nodes that cannot run on one machine, as `cluster up` does.
///
/// # Errors
/// As `read`.
pub fn check(source: &Source) -> Result<Spec, SpecError> {
    let text = text_of(source)?;
    parse(&source.label(), &text, None, &[])
        .and_then(|spec| walk::refuse_shared_ports(&spec).map(|()| spec))
        .map_err(|error| with_correction(error, source, &text, &[], walk::refuse_shared_ports))
}

fn with_correction(error: SpecError, source: &Source, text: &str, overrides: &[String], also: Check) -> SpecError {
    if matches!(source, Source::Size { .. }) || error.origin != source.label() {
        return error;
    }
    match correct(&error.origin, text, overrides, also) {
        None if error.hint.is_none() => error.hint(INIT_HINT),
        correction => SpecError { correction: correction.map(Box::new), ..error },
    }
}

fn text_of(source: &Source) -> Result<String, SpecError> {
    let origin = source.label();
    match source {
        Source::File(path) => read_file(path, &origin),
        Source::Stdin => read_bounded(std::io::stdin().lock(), &origin),
        Source::Size { cluster, nodes } => {
            if !(1..=NODES_MAX).contains(nodes) {
                let what = format!("{nodes} is not a valid number of nodes");
                return Err(
                    SpecError::whole(&origin, what).hint(format!("use 1 to {NODES_MAX}; 3 or 5 are recommended"))
                );
            }
            Ok(text_of_size(cluster, *nodes))
        }
    }
}

/// `read` for a text in memory. `origin` names it in errors.
pub fn parse(origin: &str, text: &str, name: Option<&str>, overrides: &[String]) -> Result<Spec, SpecError> {
    let lookup = |name: &str| std::env::var_os(name).map(|value| value.to_string_lossy().into_owned());
    parse_with(origin, text, name, overrides, &lookup)
}

/// Reads only who may use the cluster. The rest of the file may be for a later version.
pub fn parse_clients(origin: &str, text: &str, cluster: &str) -> Result<Spec, SpecError> {
    parse(origin, text, None, &[]).or_else(|error| match only_clients(text) {
        Some(clients) => parse(origin, &clients, Some(cluster), &[]),
        None => Err(error),
    })
}

/// The file of a single node with the clients in this text; none if the text is not a YAML mapping.
fn only_clients(text: &str) -> Option<String> {
    let mut value = tree::read(text).ok()?;
    tree::merge(&mut value, &mut Vec::new()).ok()?;
    let top = value.as_mapping_mut()?;
    top.retain(|key, _| key.as_str().is_some_and(crate::declared::is_key));
    top.insert("nodes".into(), 1.into());
    serde_yaml::to_string(top).ok()
}

/// `parse` with another source of variables than the environment.
pub(super) fn parse_with(
    origin: &str,
    text: &str,
    name: Option<&str>,
    overrides: &[String],
    lookup: Lookup<'_>,
) -> Result<Spec, SpecError> {
    let text = &*super::characters::for_parser(text)
        .map_err(|mistake| SpecError::at(origin, text, mistake.place, mistake.what).hint(mistake.hint))?;
    refuse_brackets(origin, text)?;
    let mut value = tree::read(text).map_err(|(refusal, error)| tree_error(origin, text, refusal, &error))?;
    // The parser keeps tags such as `!env`, and `walk` refuses them outside of extensions.
    let is_dropped = |place: &Place| {
        let mut tag = text.lines().nth(place.line - 1).unwrap_or_default().chars().skip(place.column);
        matches!(tag.next(), Some('!' | '<'))
    };
    if let Some(place) = super::mistakes::tag(text).filter(is_dropped) {
        let what = "a tagged value is not supported here";
        return Err(SpecError::at(origin, text, place, what).hint("remove the tag, or put the value in quotes"));
    }
    if let Value::Mapping(top) = &mut value {
        top.retain(|key, _| !key.as_str().is_some_and(|key| key.starts_with(EXTENSION)));
    }
    let mut document = Document::new(origin, text, value.clone());
    tree::merge(&mut value, &mut Vec::new()).map_err(|at| {
        document
            .error_at(&at, "`<<` merges another mapping, but this is not one")
            .hint("use one that has an anchor: `<<: *NAME`, or several: `<<: [*ONE, *OTHER]`")
    })?;
    if let Some(name) = name {
        if !is_name(name) {
            // The name comes from `--cluster`: the parser of the command line refuses an invalid `--name`.
            return Err(SpecError::whole("--cluster", format!("`{name}` is not a valid cluster name"))
                .hint("use 1 to 40 characters from a to z, 0 to 9 and -"));
        }
        let path = ["cluster".to_owned()];
        set(&mut value, &path, Value::String(name.to_owned()));
        document.note_option(&path, format!("--name {name}"));
    }
    if overrides.len() > OVERRIDES_MAX {
        return Err(SpecError::whole("--set", format!("more than {OVERRIDES_MAX} values are set")));
    }
    for one in overrides {
        let (path, new) = parse_override(one)?;
        document.note_option(&path, format!("--set {one}"));
        set(&mut value, &path, new);
    }
    document.replace_variables(&mut value, lookup)?;
    walk::spec(document, &value)
}

fn read_file(path: &Path, origin: &str) -> Result<String, SpecError> {
    let refuse = |error: std::io::Error| {
        let error_kind = error.kind();
        let refused = SpecError::whole(origin, format!("cannot read it: {error}"));
        match error_kind {
            std::io::ErrorKind::NotFound => refused.hint(INIT_HINT),
            _ => refused,
        }
    };
    let meta = std::fs::metadata(path).map_err(refuse)?;
    if meta.is_dir() {
        return Err(SpecError::whole(origin, "is a directory, not a cluster file"));
    }
    read_bounded(std::fs::File::open(path).map_err(refuse)?, origin)
}

fn read_bounded(reader: impl Read, origin: &str) -> Result<String, SpecError> {
    let mut bytes = Vec::new();
    let limit = FILE_BYTES_MAX as u64 + 1;
    reader
        .take(limit)
        .read_to_end(&mut bytes)
        .map_err(|error| SpecError::whole(origin, format!("cannot read it: {error}")))?;
    if bytes.len() > FILE_BYTES_MAX {
        return Err(SpecError::whole(origin, "is larger than 1 MiB, so it is not a cluster file").hint(SIZE_HINT));
    }
    text::decode(&bytes).map_err(|error| {
        let refused = match error {
            TextError::NotUtf8 { line, column, .. } => {
                let place = Place { line, column, width: 1 };
                SpecError::at(origin, &String::from_utf8_lossy(&bytes), place, error.to_string())
            }
            _ => SpecError::whole(origin, error.to_string()),
        };
        refused.hint(TextError::FIX)
    })
}

pub(super) fn refuse_brackets(origin: &str, text: &str) -> Result<(), SpecError> {
    let Some(at) = too_deep_at(text) else { return Ok(()) };
    let place = place_of_offset(text, at);
    Err(SpecError::at(
        origin,
        text,
        place,
        format!("more than {NESTING_MAX} nested brackets, so this is not a cluster file"),
    )
    .hint(SIZE_HINT))
}

/// The error for a text that could not be read as a tree of values.
fn tree_error(origin: &str, text: &str, refusal: Refusal, error: &serde_yaml::Error) -> SpecError {
    let place = || at_least_first(locate::place_of(text, error).unwrap_or_default());
    match refusal {
        Refusal::Syntax => syntax_error(origin, text, error),
        Refusal::Twice(key) => {
            let what = format!("duplicate key `{}`", shorten(&key));
            SpecError::at(origin, text, place(), what).hint("remove one of them")
        }
        Refusal::TooMany if first_alias(text).is_some() => repeats_too_much(origin, text),
        Refusal::TooMany => {
            let what = format!("more than {VALUES_MAX} values, so this is not a cluster file");
            SpecError::at(origin, text, place(), what).hint(SIZE_HINT)
        }
    }
}

fn repeats_too_much(origin: &str, text: &str) -> SpecError {
    let place = first_alias(text).map_or_else(Place::default, |at| place_of_offset(text, at));
    let what = "the aliases expand to more than a cluster file can contain; this is the first one";
    SpecError::at(origin, text, at_least_first(place), what)
        .hint("write out the values instead of repeating them with `*`")
}

/// The errors of the parser that get advice of their own.
#[derive(Clone, Copy, PartialEq, Eq)]
enum YamlFault {
    SecondDocument,
    TooManyRepetitions,
    TooDeep,
    UnknownAnchor,
}

impl YamlFault {
    /// The parser tells its errors apart only by their text.
    fn of(error: &serde_yaml::Error) -> Option<YamlFault> {
        let message = error.to_string();
        let all = [
            ("more than one document", YamlFault::SecondDocument),
            ("repetition limit", YamlFault::TooManyRepetitions),
            ("recursion limit", YamlFault::TooDeep),
            ("unknown anchor", YamlFault::UnknownAnchor),
        ];
        all.into_iter().find(|(words, _)| message.contains(words)).map(|(_, fault)| fault)
    }
}

fn syntax_error(origin: &str, text: &str, error: &serde_yaml::Error) -> SpecError {
    let (message, fault) = (error.to_string(), YamlFault::of(error));
    if fault == Some(YamlFault::SecondDocument) {
        let place = locate::second_document(text).unwrap_or_default();
        let what = "a second document starts here, but a file describes a single cluster";
        return SpecError::at(origin, text, at_least_first(place), what).hint("put the other cluster in its own file");
    }
    if fault == Some(YamlFault::TooManyRepetitions) {
        return repeats_too_much(origin, text);
    }
    let place = error.location().map_or_else(Place::default, |found| Place {
        line: found.line(),
        column: found.column(),
        width: 1,
    });
    if let Some(mistake) = mistakes::near(text, place.line) {
        return SpecError::at(origin, text, mistake.place, mistake.what).hint(mistake.hint);
    }
    let what = strip_location(&message);
    let what = match what {
        "" => "is not valid YAML".to_owned(),
        what => format!("is not valid YAML: {what}"),
    };
    let error = SpecError::at(origin, text, at_least_first(place), what);
    match fault {
        Some(YamlFault::TooDeep) => error.hint(SIZE_HINT),
        Some(YamlFault::UnknownAnchor) => {
            error.hint("`*NAME` repeats a value that is marked with `&NAME` earlier in the file")
        }
        // Long lines get no correction above.
        _ if text.lines().nth(place.line.saturating_sub(1)).is_some_and(|line| line.contains("${")) => {
            error.hint("inside `[…]` or `{…}`, put a value with `${NAME}` in quotes")
        }
        _ => error,
    }
}

/// Position of the first `*name` that is not inside a word. Most likely this is an alias, but it may also be in a
/// comment or a string.
fn first_alias(text: &str) -> Option<usize> {
    let opens = |at: usize| text[..at].chars().next_back().is_none_or(|before| " \t\n[,:-{".contains(before));
    let is_name = |at: usize| text[at + 1..].starts_with(|after: char| after.is_alphanumeric());
    text.match_indices('*').map(|(at, _)| at).find(|at| opens(*at) && is_name(*at))
}

/// Removes ` at line 3 column 5` from the parser's message: our messages begin with the place.
fn strip_location(message: &str) -> &str {
    match message.find(" at line ") {
        Some(at) => &message[..at],
        None => message,
    }
}

fn at_least_first(place: Place) -> Place {
    Place { line: place.line.max(1), column: place.column.max(1), width: place.width.max(1) }
}

fn place_of_offset(text: &str, offset: usize) -> Place {
    let before = &text[..offset];
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
    Place { line, column, width: 1 }
}

fn parse_override(one: &str) -> Result<(Vec<String>, Value), SpecError> {
    const BYTES_MAX: usize = 1_024;
    let origin = "--set";
    if let Some((key, text)) = one.split_once('=').filter(|(key, _)| declared::is_key(key)) {
        return Ok((key.splitn(2, '.').map(str::to_owned).collect(), declared_value(key, text)?));
    }
    let Some((path, value)) = one.split_once('=').filter(|_| one.len() <= BYTES_MAX) else {
        return Err(SpecError::whole(origin, format!("`{}` is not a setting", shorten(one)))
            .hint("use KEY=VALUE, for example --set raft.election_timeout=2s"));
    };
    let steps: Vec<String> = path.split('.').map(str::to_owned).collect();
    let in_section = steps.len() == 2 && table::SECTIONS.contains(&steps[0].as_str());
    let known = table::keys();
    if !in_section && !known.contains(&path) {
        let near = nearest(path, known.iter().copied());
        let refused = SpecError::whole(origin, format!("`{path}` is not a valid key"));
        return Err(refused.hint(
            near.map_or_else(|| format!("use one of: {}", known.join(" ")), |near| format!("did you mean `{near}`?")),
        ));
    }
    // The value is always a scalar. Brackets in it stay text, which `walk` refuses.
    let value = match value {
        "true" | "True" | "TRUE" => Value::Bool(true),
        "false" | "False" | "FALSE" => Value::Bool(false),
        text => text.parse::<u64>().map_or_else(|_| Value::String(text.to_owned()), Value::from),
    };
    Ok((steps, value))
}

/// Clients are the only values with a structure, so their options contain YAML.
fn declared_value(key: &str, text: &str) -> Result<Value, SpecError> {
    if key == declared::CLIENT_CA {
        return Ok(Value::String(text.to_owned()));
    }
    let origin = format!("--set {key}");
    refuse_brackets(&origin, text)?;
    tree::read(text).map_err(|(refusal, error)| tree_error(&origin, text, refusal, &error))
}

fn shorten(text: &str) -> String {
    text.chars().take(60).collect()
}

/// Puts a value at `path`, and creates missing mappings on the way. If another value is on the way, nothing is changed,
/// and `walk` refuses that value.
fn set(value: &mut Value, path: &[String], new: Value) {
    let Some((first, rest)) = path.split_first() else { return };
    if value.is_null() {
        *value = Value::Mapping(serde_yaml::Mapping::new());
    }
    let Value::Mapping(mapping) = value else { return };
    let key = Value::String(first.clone());
    if rest.is_empty() {
        mapping.insert(key, new);
        return;
    }
    if !mapping.contains_key(&key) {
        mapping.insert(key.clone(), Value::Null);
    }
    set(mapping.get_mut(&key).expect("the key was just put there"), rest, new);
}

/// The known word that the user most likely meant with `typed`; none if more than a third of the letters differ.
pub fn nearest<'a>(typed: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    const LENGTH_MAX: usize = 64;
    if typed.len() > LENGTH_MAX {
        return None;
    }
    let best = known.map(|word| (osa_distance(typed, word), word)).min()?;
    (best.0 * 3 <= typed.chars().count().max(3)).then_some(best.1)
}
