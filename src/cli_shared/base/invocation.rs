//! The user's command as the parser has understood it. Advice repeats it, or takes options from it.
//!
//! It comes from the parser and not from the typed words, so `-fFILE`, `--file=FILE` and aliases are one option.

use std::ffi::{OsStr, OsString};
use std::fmt::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::Change;

use crate::base::arguments::Environment;

#[derive(Clone, Debug, Default)]
pub struct Invocation {
    /// The words of the command, such as `cluster up`. Empty if the parser has refused the line.
    pub command: String,
    /// The environment variables that select the cluster or the identity. They may be set for this one command only.
    pub variables: Vec<(&'static str, OsString)>,
    /// The value of `RAFTCTL_HOME`.
    pub home: Option<PathBuf>,
    items: Vec<Item>,
}

/// A word of the command, an option with at most one value, or one value of a positional argument.
#[derive(Clone, Debug)]
struct Item {
    /// The long form of an option, such as `--file`, or the ID of a positional argument.
    name: String,
    value: Option<OsString>,
    form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    Command,
    Long,
    Short(char),
    /// `--name=value`, for an option that would otherwise take the next word, too.
    Joined,
    Positional,
    /// A positional argument that must follow `--`.
    Trailing,
}

impl Invocation {
    /// The command that `root` has parsed from `words`. Global options come last.
    pub fn parsed(root: &Command, matches: &ArgMatches, words: &[OsString]) -> Invocation {
        let mut items = Vec::new();
        let mut names = Vec::new();
        let mut command = root;
        let mut current = matches;
        while let Some((name, below)) = current.subcommand() {
            command = command.find_subcommand(name).expect("the parser has found this command");
            current = below;
            names.push(name);
            items.push(Item { name: name.to_owned(), value: None, form: Form::Command });
            items.extend(typed_items(command, current, words));
        }
        items.extend(typed_items(root, matches, words));
        Invocation { command: names.join(" "), items, ..Invocation::default() }
    }

    /// The options that were recognised in a line that the parser has refused.
    pub fn refused(options: impl IntoIterator<Item = (String, Option<String>)>) -> Invocation {
        let item =
            |(name, value): (String, Option<String>)| Item { name, value: value.map(Into::into), form: Form::Long };
        Invocation { items: options.into_iter().map(item).collect(), ..Invocation::default() }
    }

    #[must_use]
    pub fn within(self, environment: &Environment) -> Invocation {
        let all = [
            ("RAFTCTL_CLUSTER", environment.cluster.clone().map(OsString::from)),
            ("RAFTCTL_ENDPOINT", environment.endpoint.clone().map(OsString::from)),
            ("RAFTCTL_IDENTITY", environment.identity.clone().map(OsString::from)),
        ];
        let variables = all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        Invocation { variables, home: environment.home.clone(), ..self }
    }

    /// The cluster that its options name.
    pub fn cluster(&self) -> Option<&OsStr> {
        self.value("--name").filter(|_| self.command == "cluster up").or(self.value("--cluster"))
    }

    pub fn is_refused(&self) -> bool {
        self.command.is_empty()
    }

    pub fn has(&self, name: &str) -> bool {
        self.items.iter().any(|item| item.is_argument(name))
    }

    pub fn value(&self, name: &str) -> Option<&OsStr> {
        self.items.iter().find(|item| item.is_argument(name))?.value.as_deref()
    }

    /// All occurrences of an option or an argument, as a shell takes them; empty if there is none.
    pub fn text_of(&self, name: &str) -> String {
        let items = self.items.iter().filter(|item| item.is_argument(name));
        items.map(Item::to_string).collect::<Vec<_>>().join(" ")
    }

    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::Remove(name) => self.items.retain(|item| !item.is_argument(name)),
            Change::Set(name, value) => {
                let position = self.items.iter().position(|item| item.is_argument(name));
                let form = position.map_or(Form::Long, |position| self.items[position].form);
                self.items.retain(|item| !item.is_argument(name));
                let item = Item { name: name.clone(), value: value.clone(), form };
                self.items.insert(position.unwrap_or(self.items.len()), item);
            }
            Change::Append(value) => {
                let before = self.items.iter().rposition(|item| matches!(item.form, Form::Command | Form::Positional));
                let item = Item { name: String::new(), value: Some(value.clone()), form: Form::Positional };
                self.items.insert(before.map_or(0, |position| position + 1), item);
            }
            Change::Replace { old, new } => {
                for value in self.items.iter_mut().filter_map(|item| item.value.as_mut()) {
                    let key = value.to_str().and_then(|value| value.strip_suffix(old));
                    if let Some(key) = key.filter(|key| key.is_empty() || key.ends_with('=')) {
                        *value = format!("{key}{new}").into();
                    }
                }
            }
        }
    }
}

/// The line as a shell takes it, without the variables.
impl fmt::Display for Invocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("raftctl")?;
        let mut trailing = Vec::new();
        for item in &self.items {
            let needs_separator = item.form == Form::Positional && (item.has_dashed_value() || !trailing.is_empty());
            if needs_separator || item.form == Form::Trailing {
                trailing.push(item.to_string());
            } else {
                write!(f, " {item}")?;
            }
        }
        if trailing.is_empty() { Ok(()) } else { write!(f, " -- {}", trailing.join(" ")) }
    }
}

impl Item {
    fn is_argument(&self, name: &str) -> bool {
        self.form != Form::Command && self.name == name
    }

    /// Whether the parser would take the value for an option.
    fn has_dashed_value(&self) -> bool {
        self.value.as_ref().is_some_and(|value| value != "-" && value.as_bytes().starts_with(b"-"))
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match (self.form, self.value.as_deref().map(shell_word)) {
            (Form::Short(letter), None) => write!(f, "-{letter}"),
            (_, None) => f.write_str(name),
            (Form::Positional | Form::Trailing, Some(value)) => f.write_str(&value),
            (form, Some(value)) if form == Form::Joined || self.has_dashed_value() => write!(f, "{name}={value}"),
            (Form::Short(letter), Some(value)) => write!(f, "-{letter} {value}"),
            (_, Some(value)) => write!(f, "{name} {value}"),
        }
    }
}

/// Any bytes as one word for a shell. A terminal would lose control characters and invalid UTF-8, so they are escaped.
pub fn shell_word(word: &OsStr) -> String {
    if let Some(text) = word.to_str().filter(|text| !text.contains(char::is_control)) {
        return quoted(text);
    }
    let mut escaped = String::new();
    for byte in word.as_bytes() {
        if byte.is_ascii_graphic() && !b"'\\!".contains(byte) {
            escaped.push(char::from(*byte));
        } else {
            write!(escaped, "\\{byte:03o}").expect("a string takes any text");
        }
    }
    format!("$'{escaped}'")
}

/// The arguments of one command that the user has typed, in their order.
fn typed_items(command: &Command, matches: &ArgMatches, words: &[OsString]) -> Vec<Item> {
    let is_typed = |argument: &&Arg| matches.value_source(argument.get_id().as_str()) == Some(ValueSource::CommandLine);
    let mut arguments: Vec<&Arg> = command.get_arguments().filter(is_typed).collect();
    arguments.sort_by_key(|argument| matches.index_of(argument.get_id().as_str()));
    let mut items = Vec::new();
    for argument in arguments {
        let id = argument.get_id().as_str();
        let name = argument.get_long().map_or_else(|| id.to_owned(), |long| format!("--{long}"));
        let item = Item { name, value: None, form: form_of(argument, words) };
        let values: Vec<&OsStr> = matches.get_raw(id).into_iter().flatten().collect();
        if values.is_empty() || !argument.get_action().takes_values() {
            items.push(item);
        } else {
            items.extend(values.into_iter().map(|value| Item { value: Some(value.to_owned()), ..item.clone() }));
        }
    }
    items
}

fn form_of(argument: &Arg, words: &[OsString]) -> Form {
    if argument.is_positional() {
        return if argument.is_last_set() { Form::Trailing } else { Form::Positional };
    }
    if argument.get_num_args().is_some_and(|count| count.max_values() > 1) {
        return Form::Joined;
    }
    let is_used = |letter: &char| argument.get_long().is_none() || words.contains(&format!("-{letter}").into());
    argument.get_short().filter(is_used).map_or(Form::Long, Form::Short)
}
