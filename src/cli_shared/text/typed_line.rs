//! The words of a line that the parser has refused, while they are translated or corrected.

use std::fmt;

use raftctl_cluster::quoting::quoted;

/// Options that select a cluster, also those of other tools, each with the option that advice has for it.
const SELECTING: &[(&str, &str)] = &[
    ("--cluster", "--cluster"),
    ("--context", "--cluster"),
    ("--project-name", "--cluster"),
    ("-p", "--cluster"),
    ("--endpoint", "--endpoint"),
    ("--endpoints", "--endpoints"),
    ("--identity", "--identity"),
];

/// The words after `raftctl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypedLine(pub Vec<String>);

impl TypedLine {
    /// Adds words after the options, which end at `--`.
    #[must_use]
    pub fn with(mut self, more: &[&str]) -> TypedLine {
        let end = self.options_end();
        self.0.splice(end..end, more.iter().map(|word| (*word).to_owned()));
        self
    }

    /// Removes an option that has a value, in both of its forms.
    #[must_use]
    pub fn omit(mut self, option: &str) -> TypedLine {
        let joined = format!("{option}=");
        while let Some(at) = self.options().iter().position(|word| word == option || word.starts_with(&joined)) {
            let count = if self.0[at] == option { 2 } else { 1 };
            self.0.drain(at..self.0.len().min(at + count));
        }
        self
    }

    /// The same command for the cluster with this name.
    #[must_use]
    pub fn for_cluster(self, name: &str) -> TypedLine {
        self.omit("--cluster").with(&["--cluster", name])
    }

    /// The line without the options that select a cluster, and these options with their values.
    pub fn split_selection(&self) -> (TypedLine, Vec<String>) {
        let (mut rest, mut selection) = (Vec::new(), Vec::new());
        let mut words = self.options().iter().peekable();
        while let Some(word) = words.next() {
            let (name, joined) =
                word.split_once('=').map_or((word.as_str(), None), |(name, value)| (name, Some(value)));
            let selecting = SELECTING.iter().find(|(typed, _)| *typed == name).and_then(|(_, own)| {
                let value = joined.or_else(|| words.next_if(|next| !next.starts_with('-')).map(String::as_str))?;
                Some([*own, value].map(str::to_owned))
            });
            match selecting {
                Some(option) => selection.extend(option),
                None => rest.push(word.clone()),
            }
        }
        rest.extend_from_slice(&self.0[self.options_end()..]);
        (TypedLine(rest), selection)
    }

    /// Whether the line has one of these options.
    pub fn has(&self, names: &[&str]) -> bool {
        self.options().iter().any(|word| word.split('=').next().is_some_and(|name| names.contains(&name)))
    }

    /// The value of an option, in both of its forms.
    pub fn value_of(&self, option: &str) -> Option<String> {
        let words = self.options();
        words.iter().enumerate().find_map(|(at, word)| match word.strip_prefix(option)? {
            "" => words.get(at + 1).cloned(),
            joined => joined.strip_prefix('=').map(str::to_owned),
        })
    }

    /// The words before `--`.
    pub fn options(&self) -> &[String] {
        &self.0[..self.options_end()]
    }

    fn options_end(&self) -> usize {
        self.0.iter().position(|word| word == "--").unwrap_or(self.0.len())
    }
}

/// The line as a shell takes it.
impl fmt::Display for TypedLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("raftctl")?;
        self.0.iter().try_for_each(|word| write!(f, " {}", quoted(word)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_options_are_changed_and_words_are_quoted() {
        let words = ["lock", "--cluster=a", "my job", "--cluster", "b", "--", "job", "--cluster", "c"];
        let line = TypedLine(words.map(str::to_owned).to_vec()).for_cluster("d");
        assert_eq!(line.to_string(), "raftctl lock 'my job' --cluster d -- job --cluster c");
    }
}
