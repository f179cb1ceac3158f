//! Advice as a value: text for users, with the commands of raftctl that they can type.
//!
//! The code that gives the advice names only the command that helps. The printer adds what that command needs to find
//! the right cluster, such as `--cluster shop`.

use core::fmt::{self, Debug, Display};
use std::borrow::Cow;
use std::sync::Arc;

use serde::{Serialize, Serializer};

/// A command of raftctl with its options and arguments, as a user types it.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    /// The words of the command, such as `cluster start`.
    pub command: Cow<'static, str>,
    /// Options and arguments as a shell takes them.
    pub arguments: String,
}

/// The line that runs a command, such as `cluster start`, without options and arguments.
pub fn raftctl(command: impl Into<Cow<'static, str>>) -> CommandLine {
    CommandLine { command: command.into(), arguments: String::new() }
}

impl CommandLine {
    /// Adds options or arguments at the end.
    #[must_use]
    pub fn with(self, arguments: impl Display) -> CommandLine {
        let all = format!("{} {arguments}", self.arguments);
        CommandLine { arguments: all.trim().to_owned(), ..self }
    }
}

/// The line without options that choose a cluster.
impl Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let blank = if self.arguments.is_empty() { "" } else { " " };
        write!(f, "raftctl {}{blank}{}", self.command, self.arguments)
    }
}

/// What a user can do next. Texts, commands and tuples of them convert to it:
/// `("start it: ", raftctl("cluster start").with("n1")).into()`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Advice(Vec<Part>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Text(String),
    Line(CommandLine),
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
pub struct Wording(Option<Arc<Write>>);

type Write = dyn Fn(&CommandLine) -> String + Send + Sync;

impl Wording {
    pub fn new(write: impl Fn(&CommandLine) -> String + Send + Sync + 'static) -> Wording {
        Wording(Some(Arc::new(write)))
    }

    /// The text of an advice, with its commands written in this way.
    pub fn of(&self, advice: impl Into<Advice>) -> String {
        let part = |part: Part| match (part, &self.0) {
            (Part::Text(text), _) => text,
            (Part::Line(line), None) => line.to_string(),
            (Part::Line(line), Some(write)) => write(&line),
        };
        advice.into().0.into_iter().map(part).collect()
    }

    /// Advice that a node has sent as text, with this command written in this way. A node does not know how its
    /// cluster is selected where the advice is read.
    pub fn of_text(&self, text: &str, command: CommandLine) -> String {
        text.replace(&format!("`{command} "), &format!("`{} ", self.of(command)))
    }
}

impl Debug for Wording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "Wording(of a cluster)" } else { "Wording(plain)" })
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
