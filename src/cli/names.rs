//! Replaces words that stand for a name with that name: a cluster file with its cluster, and `leader` with the node whose
//! log is meant. Commands then see only names, also when their line is sent to a host.

use std::ffi::{OsStr, OsString};
use std::path::Path;

use clap::ArgMatches;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::{Environment, is_cluster_file};
use raftctl_cli_shared::base::facts::{self, Facts, Place};
use raftctl_cli_shared::base::invocation::Invocation;
use raftctl_cli_shared::connection::leadership;
use raftctl_cli_shared::connection::remote::LEADER;
use raftctl_cli_shared::hosts::visit;
use raftctl_cli_shared::local::clusters::context_of;
use raftctl_cli_shared::local::project_file::read as read_cluster_file;
use raftctl_cli_shared::targets::{saved_contexts, selection};
use raftctl_cli_shared::terminal::lines::Lines;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};

use crate::command_list::definition;
use crate::help;
use crate::surroundings::cluster_of_file;

/// A command line that the parser has accepted.
pub(super) struct Line {
    pub(super) words: Vec<OsString>,
    pub(super) matches: ArgMatches,
}

impl Line {
    /// What completes the advice of this command.
    pub(super) fn for_advice(&self, environment: &Environment) -> Lines {
        let words = self.words.clone();
        let matches = self.matches.clone();
        let environment = environment.clone();
        Lines::new(definition, move || Invocation::parsed(definition(), &matches, &words).within(&environment))
    }

    /// The words with one more stand-in replaced by its name; none if there is no stand-in.
    pub(super) fn with_next_name(&self, context: &Context) -> Result<Option<Vec<OsString>>, Failure> {
        // Commands such as `cluster up` take the name of a new cluster, and would ignore the rest of the file.
        if let Some(file) = cluster_files(&self.matches).first().filter(|_| self.facts_of_cluster_command().is_some()) {
            if command_in(&self.matches).0 == ["cluster", "down"] && is_unknown_on_hosts(context, file)? {
                // This command reaches the hosts through the file, even if none of them can give it a context.
                return Ok(None);
            }
            let name = self.connect(context, file)?.map_or_else(|| cluster_of_file(file, &context.environment), Ok)?;
            return Ok(self.replace(file, &name, cluster_files));
        }
        if let Some(saved) =
            selection::with_unusable_identity(context).filter(|_| self.facts_of_cluster_command().is_some())
        {
            // Some commands need no identity, and the others report its fault themselves.
            if let Err(failure) = visit::renew_identity(context, &saved) {
                context.printer.alert(format_args!("the identity for {} was not renewed: {}", saved.name, failure));
            }
        }
        match logs_of_leader(&self.matches).is_empty() {
            true => Ok(None),
            false => Ok(self.replace(LEADER, &leader(context)?, logs_of_leader)),
        }
    }

    /// Gets a context over SSH for a command that only reads the cluster of a file with hosts. `cluster status` also
    /// brings an existing context up to date. Returns the name of the cluster if it has done either.
    fn connect(&self, context: &Context, file: &str) -> Result<Option<String>, Failure> {
        let (spec, environment) = (read_cluster_file(file)?, &context.environment);
        let is_local = selection::find(&selection::home(environment)?, &spec.cluster).is_some();
        if !spec.has_hosts() || is_local {
            return Ok(None);
        }
        let has_context = saved_contexts::find(&saved_contexts::home(environment)?, &spec.cluster)?.is_some();
        if !self.facts_of_cluster_command().is_some_and(|facts| facts.only_reads) {
            let status = raftctl("cluster status").with(quoted_path(Path::new(file)));
            let unknown =
                Failure::new(Code::UnknownCluster, format!("this machine has no context for {}", spec.cluster));
            return if has_context { Ok(None) } else { Err(unknown.fix(("to get one over SSH: ", status))) };
        }
        if has_context && command_in(&self.matches).0 != ["cluster", "status"] {
            return Ok(None);
        }
        match visit::save_context(context, &spec) {
            Ok(()) => Ok(Some(spec.cluster)),
            Err(failure) if has_context => {
                context.printer.alert(format_args!("the context was not compared with the hosts: {failure}"));
                Ok(None)
            }
            Err(failure) => Err(failure),
        }
    }

    /// The words with the only cluster on hosts selected, after a command has found no cluster on this machine. A
    /// command that changes something never gets it: one meant for a deleted trial cluster would reach production.
    pub(super) fn with_only_cluster(&self, context: &Context) -> Option<Vec<OsString>> {
        let (global, environment) = (&context.global, &context.environment);
        let is_selected = selection::is_named(context) || !global.endpoint.is_empty() || environment.endpoint.is_some();
        if is_selected || !self.facts_of_cluster_command()?.only_reads {
            return None;
        }
        let saved = saved_contexts::all(&saved_contexts::home(environment).ok()?).ok()?;
        let only = saved.first().filter(|only| saved.len() == 1 && only.has_hosts())?;
        context.printer.note(format_args!("using {} (the only cluster)", only.name));
        let mut words = self.words.clone();
        words.insert(1, format!("--cluster={}", only.name).into());
        Some(words)
    }

    /// The facts of the command, if it works on an existing cluster.
    fn facts_of_cluster_command(&self) -> Option<Facts> {
        let root = help::command();
        let facts = facts::command(&root, &command_in(&self.matches).0.join(" "))?.get::<Facts>()?;
        (facts.place != Place::Elsewhere).then(|| facts.clone())
    }

    /// Replaces one of the words that `find` returns. The same word may also be a key or a value, so the parser is
    /// asked which occurrence is the right one.
    fn replace(&self, old: &str, new: &str, find: fn(&ArgMatches) -> Vec<&str>) -> Option<Vec<OsString>> {
        self.words.iter().enumerate().find_map(|(at, word)| {
            let option = word.to_str()?.strip_suffix(old).filter(|start| start.is_empty() || start.ends_with('='))?;
            let mut words = self.words.clone();
            words[at] = format!("{option}{new}").into();
            let matches = help::command().try_get_matches_from(&words).ok()?;
            (find(&matches).len() < find(&self.matches).len()).then_some(words)
        })
    }
}

/// Whether the file has hosts, and this machine has neither a context nor a local cluster of its name.
fn is_unknown_on_hosts(context: &Context, file: &str) -> Result<bool, Failure> {
    let (spec, environment) = (read_cluster_file(file)?, &context.environment);
    let is_local = selection::find(&selection::home(environment)?, &spec.cluster).is_some();
    let has_context = saved_contexts::find(&saved_contexts::home(environment)?, &spec.cluster)?.is_some();
    Ok(spec.has_hosts() && !is_local && !has_context)
}

/// The words of the command, and its arguments.
fn command_in(mut matches: &ArgMatches) -> (Vec<&str>, &ArgMatches) {
    let mut words = Vec::new();
    while let Some((word, below)) = matches.subcommand() {
        words.push(word);
        matches = below;
    }
    (words, matches)
}

fn values<'a>(arguments: &'a ArgMatches, ids: &'a [&str]) -> impl Iterator<Item = &'a str> {
    ids.iter().filter_map(|id| arguments.try_get_raw(id).ok()?).flatten().filter_map(OsStr::to_str)
}

fn cluster_files(matches: &ArgMatches) -> Vec<&str> {
    let (command, arguments) = command_in(matches);
    let ids: &[&str] = if command.first() == Some(&"cluster") { &["cluster", "name"] } else { &["cluster"] };
    values(arguments, ids).filter(|word| is_cluster_file(word)).collect()
}

fn logs_of_leader(matches: &ArgMatches) -> Vec<&str> {
    let (command, arguments) = command_in(matches);
    let ids: &[&str] = match command[..] {
        ["log", _] => &["source", "sources"],
        ["inspect"] => &["paths"],
        _ => &[],
    };
    // A directory of this name may hold a copy of an etcd member.
    values(arguments, ids).filter(|word| *word == LEADER && !Path::new(word).exists()).collect()
}

/// The leader of the cluster whose files a command reads.
fn leader(context: &Context) -> Result<String, Failure> {
    let context = match selection::on_hosts(context)? {
        Some(saved) => context.with(context.global.for_cluster(&saved.name, &context.environment)),
        None if selection::is_only_remote(context) => context.with(context.global.clone()),
        None => context_of(context, &selection::local_cluster(context)?.0),
    };
    let found = leadership::find(&context, context.global.timeout);
    let found = found.and_then(|found| found.ok_or_else(|| leadership::nobody(&context)));
    let name =
        found.map_err(|failure| failure.fix("use the name of a node; its files can be read without a leader"))?.leader;
    context.printer.note(format_args!("the leader is {name}"));
    Ok(name)
}
