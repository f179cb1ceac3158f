//! Words that begin with a directory that the shell will fill in, such as `~/` or `$HOME/`. Completion looks into that
//! directory, and leaves the beginning as the user typed it.

/// The beginning of a word up to its first slash, if the shell expands it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Expansion {
    /// As typed, with its quotes: `--identity="$HOME/`.
    pub typed: String,
    /// What the command gets for it: `--identity=/home/ann/`.
    pub meaning: String,
}

impl Expansion {
    /// `word` is as typed. Only variables in the environment are known.
    pub(super) fn of(word: &str) -> Option<Expansion> {
        Expansion::with(word, |name| std::env::var(name).ok())
    }

    fn with(word: &str, variable: impl Fn(&str) -> Option<String>) -> Option<Expansion> {
        let (start, _) = word.split_once('/')?;
        let flag_length = start.find('=').filter(|_| start.starts_with('-')).map_or(0, |at| at + 1);
        let (flag, directory) = start.split_at(flag_length);
        let name = match directory {
            // Shells expand a tilde only at the start of a word.
            "~" if flag.is_empty() => "HOME",
            _ => {
                let inside =
                    directory.strip_prefix('"').map_or(directory, |rest| rest.strip_suffix('"').unwrap_or(rest));
                let name = inside.strip_prefix('$')?;
                name.strip_prefix('{').and_then(|name| name.strip_suffix('}')).unwrap_or(name)
            }
        };
        let is_name = !name.is_empty() && name.chars().all(|one| one.is_ascii_alphanumeric() || one == '_');
        let value = is_name.then(|| variable(name)).flatten()?;
        Some(Expansion { typed: format!("{start}/"), meaning: format!("{flag}{}/", value.trim_end_matches('/')) })
    }

    /// The reverse of `expand`.
    pub(super) fn contract(&self, value: &str) -> Option<String> {
        Some(self.typed.replace('"', "") + value.strip_prefix(&self.meaning)?)
    }

    /// Expands the same word without its quotes.
    pub(super) fn expand(&self, unquoted: &str) -> String {
        format!("{}{}", self.meaning, unquoted.split_once('/').map_or("", |(_, rest)| rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_shell_expands_is_expanded() {
        let meaning = |word: &str| {
            let found = Expansion::with(word, |name| (name == "HOME").then(|| "/home/a b/".to_owned()));
            found.map(|found| found.expand(&word.replace('"', "")))
        };
        for word in ["~/x/y", "$HOME/x/y", "${HOME}/x/y", "\"$HOME/x/y", "\"$HOME\"/x/y"] {
            assert_eq!(meaning(word).as_deref(), Some("/home/a b/x/y"), "{word}");
        }
        assert_eq!(meaning("--from=$HOME/x").as_deref(), Some("--from=/home/a b/x"));
        for word in
            ["~", "'~/x", "\"~/x", "\\~/x", "'$HOME/x", "\\$HOME/x", "$OTHER/x", "$(pwd)/x", "--from=~/x", "a/~/"]
        {
            assert_eq!(meaning(word), None, "{word}");
        }
    }
}
