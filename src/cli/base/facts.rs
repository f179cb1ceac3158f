//! Facts about a command besides its arguments, such as where it works. Each command states them once, at its `Args`:
//!
//! ```text
//! #[command(add = facts::asks_cluster().reads().guess(&["read"], "`get` reads a key", "KEY"))]
//! ```
//!
//! So they are part of the one definition from which the parser, `--help`, completions and manual pages come. Advice,
//! hints and the shell look them up there.

use clap::Command;
use clap::builder::{ArgExt, CommandExt};
use raftctl_diagnostic::advice::{Advice, CommandLine};

/// Where a command works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// The command sends requests to a cluster, which may be on other machines.
    Cluster,
    /// The command needs the processes or files of a cluster's nodes, so it works only on their machines.
    Nodes,
    /// The command needs no cluster, or its arguments name the cluster in another way.
    Elsewhere,
}

/// The heading under which a command is listed in the help of its parent command.
#[derive(Clone, Copy, Debug)]
pub struct Heading(pub &'static str);

#[derive(Clone, Debug)]
pub struct Facts {
    pub place: Place,
    /// The command changes nothing, so a hint may propose it after a wrong guess.
    pub only_reads: bool,
    guesses: Vec<Guess>,
}

/// Words that a user may type instead of this command.
#[derive(Clone, Debug)]
pub struct Guess {
    /// Each is a whole command, such as `member add`.
    typed: &'static [&'static str],
    pub why: &'static str,
    /// Arguments to type after the command. Those of the user replace the first word in capitals.
    pub arguments: &'static str,
    /// Adds text to the command that the user should type.
    advice: fn(CommandLine) -> Advice,
}

/// Values that completion offers for an argument without a fixed list.
#[derive(Clone, Copy, Debug)]
pub enum Offer {
    /// The nodes of the selected cluster, and `leader`.
    Nodes,
    Keys,
    Contexts,
    /// Local clusters and contexts.
    Clusters,
    /// Local clusters, contexts and cluster files.
    ClustersAndFiles,
}

impl ArgExt for Offer {}

impl CommandExt for Heading {}

impl CommandExt for Facts {}

pub fn asks_cluster() -> Facts {
    Facts { place: Place::Cluster, only_reads: false, guesses: Vec::new() }
}

pub fn handles_nodes() -> Facts {
    Facts { place: Place::Nodes, ..asks_cluster() }
}

pub fn chooses_no_cluster() -> Facts {
    Facts { place: Place::Elsewhere, ..asks_cluster() }
}

impl Facts {
    #[must_use]
    pub fn reads(self) -> Facts {
        Facts { only_reads: true, ..self }
    }

    /// Adds wrong guesses: a user who types one of them gets the advice to use this command with `arguments`.
    #[must_use]
    pub fn guess(self, typed: &'static [&'static str], why: &'static str, arguments: &'static str) -> Facts {
        self.with_guess(Guess { typed, why, arguments, advice: Advice::from })
    }

    /// `guess` with advice that has more text than this command.
    #[must_use]
    pub fn guess_with(
        self,
        typed: &'static [&'static str],
        why: &'static str,
        advice: fn(CommandLine) -> Advice,
    ) -> Facts {
        self.with_guess(Guess { typed, why, arguments: "", advice })
    }

    fn with_guess(mut self, guess: Guess) -> Facts {
        self.guesses.push(guess);
        self
    }

    /// All wrong guesses that lead to this command.
    pub fn typed(&self) -> impl Iterator<Item = String> {
        self.guesses.iter().flat_map(|guess| guess.typed).map(|typed| (*typed).to_owned())
    }

    /// The guess that contains these words.
    pub fn guessed(&self, typed: &str) -> Option<&Guess> {
        self.guesses.iter().find(|guess| guess.typed.contains(&typed))
    }
}

impl Guess {
    /// The advice for a user who typed this guess. `line` is the right command with its arguments.
    pub fn advice(&self, line: CommandLine) -> Advice {
        (self.advice)(line)
    }

    /// The right command with its arguments, for the shell, where lines do not begin with `raftctl`.
    pub fn words(&self, command: &str) -> String {
        format!("{command} {}", self.arguments).trim().to_owned()
    }
}

/// The command with these words.
pub fn command<'a>(root: &'a Command, words: &str) -> Option<&'a Command> {
    words.split(' ').filter(|word| !word.is_empty()).try_fold(root, |at, word| at.find_subcommand(word))
}

/// Every command that help shows, each with its words.
pub fn commands(root: &Command) -> Vec<(String, &Command)> {
    let mut found = Vec::new();
    for subcommand in root.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()) {
        let name = subcommand.get_name();
        found.push((name.to_owned(), subcommand));
        found.extend(
            commands(subcommand).into_iter().map(|(words, subcommand)| (format!("{name} {words}"), subcommand)),
        );
    }
    found
}
