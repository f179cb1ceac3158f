//! Facts about a command besides its arguments, such as where it works. Each command states them once, at its `Args`:
//!
//! ```text
//! #[command(add = facts::asks_cluster().reads())]
//! ```
//!
//! So they are part of the one definition from which the parser, `--help`, completions and manual pages come. Advice,
//! hints and the shell look them up there.

use clap::Command;
use clap::builder::{ArgExt, CommandExt};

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
    /// The command gives something up for good, so a script must not run it only because advice names it.
    pub is_last_resort: bool,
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
    Facts { place: Place::Cluster, only_reads: false, is_last_resort: false }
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

    #[must_use]
    pub fn last_resort(self) -> Facts {
        Facts { is_last_resort: true, ..self }
    }
}

/// Whether a command is known to change nothing.
pub fn only_reads(command: &Command) -> bool {
    command.get::<Facts>().is_some_and(|facts| facts.only_reads)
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
