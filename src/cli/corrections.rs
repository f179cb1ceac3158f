//! Advice for refused lines whose right form has other words or another order. Nothing here is run.

use std::ops::Range;
use std::path::Path;

use clap::error::ContextKind;
use raftctl_cli_shared::base::arguments::{Environment, GlobalArguments};
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::text::hints::stop_or_remove;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, CommandLine, raftctl};
use raftctl_kv::codec::settings::UnitError;

use crate::habits::{command_places, context_text, refusal_of, translated};
use crate::help;

/// What to type instead of this line, if it is a known mistake. The options that select a cluster are not in the line,
/// but in `selection`, and the caller adds them to the advice.
pub fn advice(line: &TypedLine, selection: &[String]) -> Option<Advice> {
    let (places, other) = command_places(line);
    let first = *places.first().or(other.as_ref())?;
    let words: Vec<&str> = line.options()[first..].iter().map(String::as_str).collect();
    let has = |option: &str| line.has(&[option]);
    // The line with other words for the first `count` ones, if that is valid.
    let with = |line: &TypedLine, count: usize, own: &[&str]| {
        let mut line = line.clone();
        line.0.splice(first..first + count, own.iter().map(|word| (*word).to_owned()));
        let (line, refusal) = translated(line);
        refusal.is_none().then(|| Advice::from(command_line(&line)))
    };
    let without = |option: &str| TypedLine(line.0.iter().filter(|word| *word != option).cloned().collect());
    let from_key = |count: usize, own: &[&str]| with(&without("--from-key"), count, own);
    match words[..] {
        ["get" | "del", ..] if words.iter().any(|word| ["--prefix=true", "--prefix=false"].contains(word)) => {
            Some("write KEY --prefix for all keys that begin with KEY, and KEY alone for one".into())
        }
        ["watch", ..] if has("--rev") => watch_from(line, |line| with(line, 0, &[])),
        ["get" | "scan", ..] if has("--order") => match line.value_of("--order")?.to_uppercase().as_str() {
            "DESCEND" => with(&line.clone().omit("--order").with(&["--reverse"]), 0, &[]),
            "ASCEND" => with(&line.clone().omit("--order"), 0, &[]),
            _ => None,
        },
        // For etcdctl, a limit of 0 is none.
        ["get", ..] if has("--from-key") && line.value_of("--limit").is_some_and(|limit| limit == "0") => {
            with(&without("--from-key").omit("--limit"), 1, &["scan", "--from"])
        }
        ["get", ..] if has("--from-key") => from_key(1, &["scan", "--from"]),
        ["delete", ..] if has("--from-key") => from_key(1, &["delete", "--dry-run", "--from"]),
        ["submit", "delete", ..] if has("--from-key") => from_key(2, &["delete", "--dry-run", "--from"]),
        ["get", ..] if has("--print-value-only") && has("--prefix") => {
            let own = with(&without("--print-value-only"), 0, &[])?;
            Some(("for keys and values, with a tab between them: ", own).into())
        }
        // `delete` is a real command, whose key these words would be.
        ["delete", "cluster", _] => with(line, 2, &["cluster", "down"]),
        ["delete", "node" | "member", ..] => with(line, 2, &["member", "remove", "--plan"]),
        ["submit", "delete", "node" | "member", ..] => with(line, 3, &["member", "remove", "--plan"]),
        ["cluster", "rm" | "remove" | "delete" | "destroy" | "purge", name, ..] => {
            let global = GlobalArguments {
                cluster: TypedLine(selection.to_vec()).value_of("--cluster"),
                ..GlobalArguments::default()
            };
            selection::cluster_with_node(&global, &Environment::read(), name).map(|_| stop_or_remove(name))
        }
        ["cluster", "up", ..] if has("--scale") => scale(line, &words),
        ["leader", "transfer", _, ..] => with(line, 2, &["leader", "transfer", "--to"]),
        ["unlock", name, ..] => {
            let queue = raftctl("scan").with(quoted(&format!("{name}/"))).with("--sort created");
            Some(("end the holder's process with Ctrl-C or `kill`; its key is the first in: ", queue).into())
        }
        _ => None,
    }
}

/// The advice for `watch --rev`.
fn watch_from(line: &TypedLine, advice: impl Fn(&TypedLine) -> Option<Advice>) -> Option<Advice> {
    // For etcdctl, revision 0 means from now on.
    if line.value_of("--rev").is_some_and(|revision| revision == "0") {
        return advice(&line.clone().omit("--rev"));
    }
    let renamed = line.0.iter().map(|word| match word.split('=').next() {
        Some("--rev") => word.replacen("--rev", "--from", 1),
        _ => word.clone(),
    });
    let own = advice(&TypedLine(renamed.collect()))?;
    Some(("with a revision that raftctl has printed, since those of etcdctl differ: ", own).into())
}

/// The advice for `up --scale SERVICE=N` of docker compose.
fn scale(line: &TypedLine, words: &[&str]) -> Option<Advice> {
    let count: u8 = line.value_of("--scale")?.rsplit('=').next()?.parse().ok()?;
    let is_named_otherwise = line.has(&["--name"]) || words.iter().any(|word| Path::new(word).is_file());
    Some(raftctl("cluster scale").with(count).with(if is_named_otherwise { "--help" } else { "" }).into())
}

/// The advice for a line that lacks `--` before the user's command. Only the user knows whether an option after the
/// start of that command is meant for raftctl.
pub fn for_job(line: &TypedLine) -> Option<Advice> {
    let command = command_line(line).command;
    if !["lock", "cluster run"].contains(&&*command) || line.options().len() < line.0.len() {
        return None;
    }
    let is_cluster_file =
        |word: &str| Path::new(word).extension().is_some_and(|end| end == "yaml" || end == "yml" || end == "json");
    let (_, own) = with_separator(line, |word| !word.starts_with('-') && !is_cluster_file(word))?;
    Some(match &own_options_after_separator(&own)[..] {
        [] => command_line(&own).into(),
        [option] => {
            let mut rest = own.clone();
            let moved: Vec<String> = rest.0.drain(option.clone()).collect();
            let rest = rest.with(&moved.iter().map(String::as_str).collect::<Vec<_>>());
            format!("if {} is for raftctl: {rest}\nif it is for your command: {own}", moved[0]).into()
        }
        _ => "write the options of raftctl first, then `--`, then your command with its own options".into(),
    })
}

/// The places of the words after `--` that would be options of raftctl before it, each with its value.
pub fn own_options_after_separator(line: &TypedLine) -> Vec<Range<usize>> {
    let root = help::command();
    let command = facts::command(&root, &command_line(line).command).unwrap_or(&root);
    let after = line.0.iter().enumerate().skip(line.options().len() + 1);
    let places = after.filter_map(|(at, word)| {
        let name = word.split('=').next()?;
        let option = root.get_arguments().chain(command.get_arguments()).find(|one| {
            one.get_long().is_some_and(|long| name == format!("--{long}"))
                || one.get_short().is_some_and(|short| name == format!("-{short}"))
        });
        let takes_value = match option {
            Some(option) => option.get_action().takes_values(),
            None => ["--context", "--project-name"].contains(&name).then_some(true)?,
        };
        Some(at..line.0.len().min(at + 1 + usize::from(takes_value && name == word)))
    });
    places.collect()
}

/// The line with the value that the parser's error proposes, such as `60s` for `60`, if that makes it valid.
pub fn with_meant_value(error: &clap::Error, line: &TypedLine) -> Option<TypedLine> {
    let wrong = context_text(error, ContextKind::InvalidValue)?;
    let meant = std::error::Error::source(error)?.downcast_ref::<UnitError>()?.meant()?;
    // The same word may also be the key or the value.
    line.0.iter().enumerate().find_map(|(at, word)| {
        let option = word.strip_suffix(&wrong).filter(|start| start.is_empty() || start.ends_with('='))?;
        let mut own = line.clone();
        own.0[at] = format!("{option}{meant}");
        refusal_of(&own).is_none().then_some(own)
    })
}

/// The line as a command in advice.
pub fn command_line(line: &TypedLine) -> CommandLine {
    let (places, _) = command_places(line);
    let command: Vec<&str> = places.iter().map(|at| line.0[*at].as_str()).collect();
    let rest = line.0.iter().enumerate().filter(|(at, _)| !places.contains(at)).map(|(_, word)| quoted(word));
    raftctl(command.join(" ")).with(rest.collect::<Vec<_>>().join(" "))
}

/// The first such word before which `--` makes the line valid, and that line.
pub fn with_separator(line: &TypedLine, is_wanted: impl Fn(&str) -> bool) -> Option<(&str, TypedLine)> {
    line.options().iter().enumerate().filter(|(_, word)| is_wanted(word)).find_map(|(at, word)| {
        let mut own = line.clone();
        own.0.insert(at, "--".to_owned());
        refusal_of(&own).is_none().then_some((word.as_str(), own))
    })
}
