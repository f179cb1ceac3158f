//! Advice as a value: text for users, with the commands of raftctl that they can type.
//!
//! The code that gives the advice names only the command that helps, or the change to the user's own command. The
//! printer adds the rest: the cluster, and safeguards such as `--dry-run`.

use core::fmt::{self, Debug, Display};
use std::borrow::Cow;
use std::ffi::OsString;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

/// A command of raftctl with its options and arguments, as a user types it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandLine {
    /// The words of the command, such as `cluster start`.
    pub command: Cow<'static, str>,
    /// Options and arguments as a shell takes them.
    pub arguments: String,
    /// Whether the user's cluster file comes before the arguments.
    pub takes_cluster_file: bool,
    /// Whether an admin must run the command, and not the user's identity.
    pub is_for_admin: bool,
}

/// The line that runs a command, such as `cluster start`, without options and arguments.
pub fn raftctl(command: impl Into<Cow<'static, str>>) -> CommandLine {
    CommandLine { command: command.into(), arguments: String::new(), takes_cluster_file: false, is_for_admin: false }
}

/// The options of `cert issue` for an identity with the same rights. Advice must never drop a limit.
pub fn issue_options(role: &str, name: &str, prefixes: &[String], backups: bool) -> String {
    let mut options = vec![format!("--role {role} --name {name}")];
    options.extend(prefixes.iter().map(|prefix| format!("--prefix={}", crate::quoting::quoted(prefix))));
    options.extend(backups.then(|| "--backups".to_owned()));
    options.join(" ")
}

impl CommandLine {
    /// Adds options or arguments at the end.
    #[must_use]
    pub fn with(self, arguments: impl Display) -> CommandLine {
        let all = format!("{} {arguments}", self.arguments);
        CommandLine { arguments: all.trim().to_owned(), ..self }
    }

    /// Gives the command the user's cluster file with the options that override it. If the user has named none, it gets
    /// the file that was last applied to the hosts, or else the placeholder `FILE`.
    #[must_use]
    pub fn with_cluster_file(self) -> CommandLine {
        CommandLine { takes_cluster_file: true, ..self }
    }

    /// Keeps the user's identity out of the command.
    #[must_use]
    pub fn for_admin(self) -> CommandLine {
        CommandLine { is_for_admin: true, ..self }
    }
}

/// The line without options that choose a cluster.
impl Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let blank = if self.arguments.is_empty() { "" } else { " " };
        let file = if self.takes_cluster_file { " FILE" } else { "" };
        write!(f, "raftctl {}{file}{blank}{}", self.command, self.arguments)
    }
}

/// The user's own command, with changes. Its values are not quoted, because the printer does that.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SameCommand(Vec<Change>);

/// An option is named by its long form, such as `--file`, and a positional argument by its field, such as `file`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    // serde has no form for an `OsString` in WebAssembly, where no command line exists.
    #[cfg_attr(target_family = "wasm", serde(skip))]
    Set(String, Option<OsString>),
    Remove(String),
    /// Adds a positional argument.
    #[cfg_attr(target_family = "wasm", serde(skip))]
    Append(OsString),
    /// Replaces a value wherever it stands, also in `KEY=VALUE`.
    Replace {
        old: String,
        new: String,
    },
}

/// The command that the user has typed, with all its options.
pub fn same_command() -> SameCommand {
    SameCommand::default()
}

impl SameCommand {
    /// Adds an option, or replaces its value.
    #[must_use]
    pub fn with(self, option: &str, value: impl Into<OsString>) -> SameCommand {
        self.changed(Change::Set(option.to_owned(), Some(value.into())))
    }

    #[must_use]
    pub fn with_flag(self, flag: &str) -> SameCommand {
        self.changed(Change::Set(flag.to_owned(), None))
    }

    /// Adds positional arguments after those that the command has.
    #[must_use]
    pub fn with_arguments(self, values: impl IntoIterator<Item: Into<OsString>>) -> SameCommand {
        values.into_iter().fold(self, |same, value| same.changed(Change::Append(value.into())))
    }

    #[must_use]
    pub fn omit(self, name: &str) -> SameCommand {
        self.changed(Change::Remove(name.to_owned()))
    }

    #[must_use]
    pub fn replacing(self, old: impl Into<String>, new: impl Into<String>) -> SameCommand {
        self.changed(Change::Replace { old: old.into(), new: new.into() })
    }

    /// For advice that only names the change, such as "use --yes". It adds no text, but scripts get the whole command.
    pub fn implied(self) -> Advice {
        Advice(vec![Part::Implied(self)])
    }

    pub fn changes(&self) -> &[Change] {
        &self.0
    }

    fn changed(mut self, change: Change) -> SameCommand {
        self.0.push(change);
        self
    }
}

/// The changes in words, for a place that does not know the user's command.
impl Display for SameCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the same command")?;
        self.0.iter().try_for_each(|change| match change {
            Change::Set(name, None) => write!(f, ", with {name}"),
            Change::Set(name, Some(value)) => write!(f, ", with {name} {}", value.display()),
            Change::Remove(name) => write!(f, ", without {name}"),
            Change::Append(value) => write!(f, ", with {}", value.display()),
            Change::Replace { old, new } => write!(f, ", with {new} instead of {old}"),
        })
    }
}

/// What a user can do next. Texts, commands and tuples of them convert to it:
/// `("start it: ", raftctl("cluster start").with("n1")).into()`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Advice(pub Vec<Part>);

/// Nodes and agents send the parts, so their names are part of the protocol.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Text(String),
    Line(CommandLine),
    Same(SameCommand),
    Implied(SameCommand),
    /// A command that needs no more options.
    Written(String),
    Marked(Mark, Vec<Part>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    LastResort,
    Elsewhere,
    Shell,
}

/// Marks the commands of an advice as right only under a condition that only the user can know.
pub fn last_resort(advice: impl Into<Advice>) -> Advice {
    Advice(vec![Part::Marked(Mark::LastResort, advice.into().0)])
}

/// Marks the commands of an advice as meant for another machine.
pub fn elsewhere(advice: impl Into<Advice>) -> Advice {
    Advice(vec![Part::Marked(Mark::Elsewhere, advice.into().0)])
}

/// Marks an advice as one line for a shell, which may join commands of raftctl and of other programs.
pub fn shell(advice: impl Into<Advice>) -> Advice {
    Advice(vec![Part::Marked(Mark::Shell, advice.into().0)])
}

/// A command in the text of an advice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mention {
    pub line: String,
    /// Whether the text only implies it.
    pub is_implied: bool,
    /// Whether it is the user's own command, with changes.
    pub is_same: bool,
    pub is_last_resort: bool,
    pub is_elsewhere: bool,
}

/// A command in advice, for scripts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AdvisedCommand {
    pub line: String,
    pub kind: CommandKind,
}

/// What a script may do with a command. The first kind that applies counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CommandKind {
    /// It changes nothing.
    Reads,
    /// It is right only under a condition that only the user can know.
    LastResort,
    /// The user must fill in a placeholder, add arguments, or run it on another machine.
    Template,
    /// It is a remedy that can be pasted as it is.
    Changes,
}

impl Advice {
    /// Its commands, except for the user's own.
    pub fn lines(&self) -> impl Iterator<Item = &CommandLine> {
        fn lines_in(parts: &[Part]) -> impl Iterator<Item = &CommandLine> {
            parts.iter().flat_map(|part| match part {
                Part::Line(line) => vec![line],
                Part::Marked(_, parts) => lines_in(parts).collect(),
                _ => Vec::new(),
            })
        }
        lines_in(&self.0)
    }
}

/// The text of the advice, whose commands name no cluster.
impl Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Wording::default().of(self.clone()))
    }
}

impl Serialize for Advice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Writes the commands in an advice so that they work on a certain cluster. By default they name none.
#[derive(Clone, Default)]
pub struct Wording {
    line: Option<Arc<Write<CommandLine>>>,
    same: Option<Arc<Write<SameCommand>>>,
}

type Write<T> = dyn Fn(&T) -> String + Send + Sync;

impl Wording {
    pub fn new(write: impl Fn(&CommandLine) -> String + Send + Sync + 'static) -> Wording {
        Wording { line: Some(Arc::new(write)), same: None }
    }

    /// Also writes the user's own command.
    #[must_use]
    pub fn repeating(self, write: impl Fn(&SameCommand) -> String + Send + Sync + 'static) -> Wording {
        Wording { same: Some(Arc::new(write)), ..self }
    }

    /// The text of an advice, with its commands written in this way.
    pub fn of(&self, advice: impl Into<Advice>) -> String {
        self.with_mentions(advice).0
    }

    /// The text of an advice, and its commands.
    pub fn with_mentions(&self, advice: impl Into<Advice>) -> (String, Vec<Mention>) {
        let (mut text, mut mentions) = (String::new(), Vec::new());
        self.write(&advice.into().0, &[], &mut text, &mut mentions);
        (text, mentions)
    }

    /// The advice with its commands written in this way, so that no other wording changes them.
    pub fn complete(&self, advice: Advice) -> Advice {
        let part = |part: Part| match part {
            Part::Line(line) => Part::Written(self.of(line)),
            Part::Marked(mark, parts) => Part::Marked(mark, self.complete(Advice(parts)).0),
            other => other,
        };
        Advice(advice.0.into_iter().map(part).collect())
    }

    fn write(&self, parts: &[Part], marks: &[Mark], text: &mut String, mentions: &mut Vec<Mention>) {
        for part in parts {
            let mut is_same = matches!(part, Part::Same(_) | Part::Implied(_));
            let line = match part {
                Part::Text(words) => {
                    text.push_str(words);
                    continue;
                }
                Part::Marked(Mark::Shell, parts) => {
                    let (line, within) = self.with_mentions(Advice(parts.clone()));
                    is_same = within.iter().any(|mention| mention.is_same);
                    line
                }
                Part::Marked(mark, parts) => {
                    self.write(parts, &[marks, &[*mark]].concat(), text, mentions);
                    continue;
                }
                Part::Written(line) => line.clone(),
                Part::Line(line) => self.line.as_ref().map_or_else(|| line.to_string(), |write| write(line)),
                Part::Same(same) | Part::Implied(same) => {
                    self.same.as_ref().map_or_else(|| same.to_string(), |write| write(same))
                }
            };
            if !matches!(part, Part::Implied(_)) {
                text.push_str(&line);
            }
            let [is_last_resort, is_elsewhere] = [Mark::LastResort, Mark::Elsewhere].map(|mark| marks.contains(&mark));
            let is_implied = matches!(part, Part::Implied(_));
            mentions.push(Mention { line, is_implied, is_same, is_last_resort, is_elsewhere });
        }
    }
}

impl Debug for Wording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.line.is_some() { "Wording(of a cluster)" } else { "Wording(plain)" })
    }
}

impl From<&str> for Advice {
    fn from(text: &str) -> Advice {
        Advice::from(text.to_owned())
    }
}

impl From<String> for Advice {
    fn from(text: String) -> Advice {
        Advice(vec![Part::Text(text)])
    }
}

impl From<&Advice> for Advice {
    fn from(advice: &Advice) -> Advice {
        advice.clone()
    }
}

impl From<&String> for Advice {
    fn from(text: &String) -> Advice {
        Advice::from(text.as_str())
    }
}

impl From<fmt::Arguments<'_>> for Advice {
    fn from(text: fmt::Arguments<'_>) -> Advice {
        Advice::from(text.to_string())
    }
}

impl From<CommandLine> for Advice {
    fn from(line: CommandLine) -> Advice {
        Advice(vec![Part::Line(line)])
    }
}

impl From<SameCommand> for Advice {
    fn from(same: SameCommand) -> Advice {
        Advice(vec![Part::Same(same)])
    }
}

macro_rules! from_tuples {
    ($($($part:ident)+;)+) => {
        $(impl<$($part: Into<Advice>),+> From<($($part,)+)> for Advice {
            #[expect(non_snake_case, reason = "the parts are called like their types")]
            fn from(($($part,)+): ($($part,)+)) -> Advice {
                let parts: Vec<Advice> = vec![$($part.into()),+];
                Advice(parts.into_iter().flat_map(|advice| advice.0).collect())
            }
        })+
    };
}

from_tuples! {
    A B;
    A B C;
    A B C D;
    A B C D E;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_is_its_parts_with_each_line_as_it_is_written() {
        let start = raftctl("cluster start").with("n1").with("n2");
        let advice = Advice::from(("start them: ", start, "; then ", (raftctl("status"), " shows them")));
        assert_eq!(advice.to_string(), "start them: raftctl cluster start n1 n2; then raftctl status shows them");
        let wording = Wording::new(|line| format!("<{}|{}>", line.command, line.arguments));
        assert_eq!(wording.of(advice), "start them: <cluster start|n1 n2>; then <status|> shows them");
    }
}
