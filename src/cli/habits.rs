//! Translates habits from docker compose, kubectl and etcdctl into the words of raftctl.
//!
//! Only a line that the parser has refused is translated, so no valid line changes its meaning. A habit is listed here
//! only if its translation does the same. For the others, `usage` names a command, and runs nothing.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use raftctl_cli_shared::text::typed_line::TypedLine;

use crate::help;

/// Commands of other tools, each with the command that does the same here. Longer ones come first.
const COMMANDS: &[(&str, &str)] = &[
    // docker compose
    ("up", "cluster up"),
    ("down", "cluster down"),
    ("ps", "cluster status"),
    ("logs", "cluster logs"),
    ("start", "cluster start"),
    ("stop", "cluster stop"),
    ("restart", "cluster restart"),
    ("unpause", "cluster resume"),
    ("cluster unpause", "cluster resume"),
    // kubectl
    ("cluster-info", "status"),
    ("config get-contexts", "context ls"),
    ("config current-context", "context ls"),
    ("config use-context", "context use"),
    // etcdctl
    ("del", "submit delete"),
    ("submit del", "submit delete"),
    ("endpoint status", "status"),
    ("endpoint health", "status --check"),
    ("snapshot status", "snapshot show"),
];

/// Options of other tools: the command, or none for all; the option; and the words that replace it.
const OPTIONS: &[(&str, &str, &[&str])] = &[
    ("", "--json", &["-o", "json"]),
    ("scan", "--csv", &["-o", "csv"]),
    ("", "--format", &["-o"]),
    ("", "--write-out", &["-o"]),
    ("", "-w", &["-o"]),
    ("", "--context", &["--cluster"]),
    ("", "--project-name", &["--cluster"]),
    ("", "-y", &["--yes"]),
    ("cluster up", "--wait", &["--detach"]),
    ("log show", "-n", &["--tail"]),
    ("log show", "--lines", &["--tail"]),
    ("scan", "--count-only", &["--count"]),
    ("watch", "--prev-kv", &["--prev"]),
    // These commands do that anyway.
    ("get", "--print-value-only", &[]),
    ("scan", "--prefix", &[]),
    ("delete", "--yes", &[]),
    ("submit delete", "--yes", &[]),
    ("cluster status", "-a", &[]),
    ("cluster ls", "-a", &[]),
];

/// Commands whose file is an argument, where other tools have `-f FILE`.
const WITH_FILE: &[&str] = &["cluster up", "cluster diff", "cluster run", "config apply", "config check"];

/// Options with which etcdctl's `get` lists keys.
const LISTING: &[&str] = &["--prefix", "--keys-only", "--count-only", "--limit"];

/// Maximum number of habits in one line.
const STEPS_MAX: usize = 12;

/// The line in the words of raftctl, with the error of the parser if it is still refused.
pub fn translated(mut line: TypedLine) -> (TypedLine, Option<clap::Error>) {
    let mut refusal = refusal_of(&line);
    if has_no_equivalent(&line) {
        return (line, refusal);
    }
    for _ in 0..STEPS_MAX {
        let Some(next) = refusal.as_ref().and_then(|error| step(&line, error)) else { break };
        (refusal, line) = (refusal_of(&next), next);
    }
    (line, refusal)
}

/// The start of a line, with the command of raftctl in place of that of another tool; none if it has no such command.
pub fn with_translated_command(line: &TypedLine) -> Option<TypedLine> {
    let (places, other) = command_places(line);
    with_own_command(line, &places, other?)
}

/// Whether a line of etcdctl has options that would mean something else here, or be lost.
fn has_no_equivalent(line: &TypedLine) -> bool {
    let has = |option: &str| line.options().iter().any(|word| word.split('=').next() == Some(option));
    // For etcdctl, the value of `--prefix` switches it on or off.
    let is_switch = |value: &str| ["true", "false", "t", "f", "1", "0"].contains(&value.to_lowercase().as_str());
    // For flock, `-w` is the time to wait.
    let is_flock = has("-w") && command_places(line).0.first().is_some_and(|at| line.0[*at] == "lock");
    is_flock
        || has("--print-value-only") && has("--prefix")
        || line.options().iter().filter_map(|word| word.strip_prefix("--prefix=")).any(is_switch)
}

/// The revision in the translated line `own`, if the user has given it with `--rev`.
pub fn etcd_revision<'a>(own: &'a TypedLine, typed: &[OsString]) -> Option<&'a str> {
    let is_typed = typed.iter().filter_map(|word| word.to_str()).any(|word| word.split('=').next() == Some("--rev"));
    own.options().windows(2).find(|pair| is_typed && pair[0] == "--at")?[1].strip_prefix("etcd:")
}

pub fn refusal_of(line: &TypedLine) -> Option<clap::Error> {
    let words = ["raftctl"].into_iter().chain(line.0.iter().map(String::as_str));
    help::command().try_get_matches_from(words).err()
}

/// A word that the parser names in its error.
pub fn context_text(error: &clap::Error, kind: ContextKind) -> Option<String> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text.clone()),
        ContextValue::Strings(list) => list.first().cloned(),
        _ => None,
    }
}

/// The positions of the words that name a command and its parents, and that of the first other word that is no option.
pub fn command_places(line: &TypedLine) -> (Vec<usize>, Option<usize>) {
    let root = help::command();
    let takes_value = |word: &str| {
        let is_named = |one: &clap::Arg| {
            one.get_long().is_some_and(|long| word == format!("--{long}"))
                || one.get_short().is_some_and(|short| word == format!("-{short}"))
        };
        root.get_arguments().any(|one| is_named(one) && one.get_action().takes_values())
    };
    let (mut command, mut places) = (&root, Vec::new());
    let mut words = line.options().iter().enumerate();
    while let Some((at, word)) = words.next() {
        if takes_value(word) {
            words.next();
        } else if let Some(below) = command.find_subcommand(word) {
            command = below;
            places.push(at);
        } else if !word.starts_with('-') {
            return (places, Some(at));
        }
    }
    (places, None)
}

/// The line with one habit less; none if the error is not about a known one.
fn step(line: &TypedLine, error: &clap::Error) -> Option<TypedLine> {
    let (places, other) = command_places(line);
    let command = places.iter().map(|at| line.0[*at].as_str()).collect::<Vec<_>>().join(" ");
    let unknown = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(option)) if error.kind() == ErrorKind::UnknownArgument => Some(option.as_str()),
        _ => None,
    };
    let option = unknown.filter(|option| option.starts_with('-'));
    option
        .and_then(|option| with_own_option(line, (&command, &places), option))
        .or_else(|| with_own_command(line, &places, other?))
        .or_else(|| with_prefix_first(line, &command, other?))
}

fn with_own_command(line: &TypedLine, places: &[usize], other: usize) -> Option<TypedLine> {
    // The volumes of docker compose are data, which `down -v` deletes. Here, `-v` would only print more.
    if line.0[other] == "down" && line.0[other..].iter().any(|word| word == "-v" || word == "--volumes") {
        return None;
    }
    let places: Vec<usize> = places.iter().copied().chain(other..line.options().len()).collect();
    let (count, own) = COMMANDS.iter().find_map(|(foreign, own)| {
        let count = foreign.split(' ').count();
        places.iter().take(count).map(|at| line.0[*at].as_str()).eq(foreign.split(' ')).then_some((count, own))
    })?;
    let rest = line.0.iter().enumerate().filter(|(at, _)| !places[..count].contains(at)).map(|(_, word)| word.clone());
    let mut words: Vec<String> = own.split(' ').map(str::to_owned).chain(rest).collect();
    match line.0[other].as_str() {
        // For etcdctl, `--cluster` has no value, and asks all members. `status` does that anyway.
        "endpoint" => {
            let is_bare = |at: &usize| words.get(at + 1).is_none_or(|next| next.starts_with('-'));
            if let Some(at) = words.iter().position(|word| word == "--cluster").filter(is_bare) {
                words.remove(at);
            }
        }
        // For docker compose, `-n` counts the lines of each service.
        "logs" => words.iter_mut().filter(|word| *word == "-n").for_each(|word| "--tail".clone_into(word)),
        _ => {}
    }
    Some(TypedLine(words))
}

fn with_own_option(line: &TypedLine, (command, places): (&str, &[usize]), option: &str) -> Option<TypedLine> {
    let mut words = line.0.clone();
    let has_prefix = line.options().iter().any(|word| word.split('=').next() == Some("--prefix"));
    if command == "get" && LISTING.contains(&option) && has_prefix {
        "scan".clone_into(&mut words[places[0]]);
        // For etcdctl, a limit of 0 is none.
        let last_limit = words.iter().enumerate().rev().find_map(|(at, word)| match word.strip_prefix("--limit")? {
            "" => words.get(at + 1).map(String::as_str),
            joined => joined.strip_prefix('='),
        });
        let is_unlimited = last_limit.is_some_and(is_zero);
        return Some(if is_unlimited { TypedLine(words).omit("--limit") } else { TypedLine(words) });
    }
    let (at, joined) = line.options().iter().enumerate().find_map(|(at, word)| match word.strip_prefix(option)? {
        "" => Some((at, None)),
        rest if option.starts_with("--") => Some((at, Some(rest.strip_prefix('=')?.to_owned()))),
        rest => Some((at, Some(rest.trim_start_matches('=').to_owned()))),
    })?;
    let is_file = ["-f", "--file", "--filename"].contains(&option);
    if is_file && WITH_FILE.contains(&command) {
        words.splice(at..=at, joined);
    } else if option == "-p" && places.first().is_none_or(|first| at < *first) {
        // `docker compose -p NAME up`
        words.splice(at..=at, std::iter::once("--cluster".to_owned()).chain(joined));
    } else if is_file && command.is_empty() || option == "--rev" && ["get", "scan"].contains(&command) {
        words.remove(at);
        let value = joined.or_else(|| (at < words.len()).then(|| words.remove(at)))?;
        return match is_file {
            // `docker compose -f FILE up`
            true => words.get(at).is_some_and(|word| word == "up").then(|| TypedLine(words).with(&[&value])),
            // For etcdctl, revision 0 is the newest.
            false if is_zero(&value) => Some(TypedLine(words)),
            false => Some(TypedLine(words).with(&["--at", &format!("etcd:{value}")])),
        };
    } else {
        let is_known = |(of, foreign, _): &&(&str, &str, _)| *foreign == option && (of.is_empty() || *of == command);
        let (_, _, own) = OPTIONS.iter().find(is_known)?;
        // `up -d --wait` has the option already.
        let own = if *own == ["--detach"] && line.has(&["-d", "--detach"]) { &[] } else { *own };
        // `--yes=false` must not become an argument.
        if joined.is_some() && own.len() != 1 && option != "--prefix" {
            return None;
        }
        words.splice(at..=at, own.iter().map(|word| (*word).to_owned()).chain(joined));
    }
    Some(TypedLine(words))
}

fn is_zero(number: &str) -> bool {
    number.parse() == Ok(0_i64)
}

/// `KEY --prefix` of etcdctl is `--prefix KEY` here.
fn with_prefix_first(line: &TypedLine, command: &str, key: usize) -> Option<TypedLine> {
    let options = line.options();
    let flag = options.iter().position(|word| word == "--prefix").filter(|at| *at == key + 1)?;
    let has_value = options.get(flag + 1).is_some_and(|word| !word.starts_with('-'));
    // A word after another option may be the value of that one.
    let follows_option = key > 0 && options[key - 1].starts_with('-');
    (["watch", "delete", "submit delete"].contains(&command) && !has_value && !follows_option).then(|| {
        let mut words = line.0.clone();
        words.swap(key, flag);
        TypedLine(words)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translate(line: &str) -> Option<String> {
        let (own, refusal) = translated(TypedLine(line.split(' ').map(str::to_owned).collect()));
        refusal.is_none().then(|| own.0.join(" "))
    }

    #[test]
    fn a_habit_with_one_meaning_becomes_the_command_that_does_it() {
        for (habit, own) in [
            ("up -d", "cluster up -d"),
            ("up --wait", "cluster up --detach"),
            ("-f shop.yaml up -d", "cluster up -d shop.yaml"),
            ("cluster up -f shop.yaml -d", "cluster up shop.yaml -d"),
            ("cluster diff --file=shop.yaml", "cluster diff shop.yaml"),
            ("-p bee down", "cluster down --cluster bee"),
            ("--cluster up down", "cluster down --cluster up"),
            ("cluster down --purge -y", "cluster down --purge --yes"),
            ("ps -a --format json", "cluster status -o json"),
            ("logs -f --tail=10 n1", "cluster logs -f --tail=10 n1"),
            ("log show -n 2", "log show --tail 2"),
            ("log show n1 -n2", "log show n1 --tail 2"),
            ("config use-context prod", "context use prod"),
            ("--context prod get k", "--cluster prod get k"),
            ("get app/ --prefix", "scan app/"),
            ("get --prefix=app/", "scan app/"),
            ("get --keys-only --prefix app/ -w json", "scan --keys-only app/ -o json"),
            ("get app/ --prefix --count-only", "scan app/ --count"),
            ("get k --rev=4 --print-value-only", "get k --at etcd:4"),
            ("del k", "submit delete k"),
            ("del app/ --prefix", "submit delete --prefix app/"),
            ("delete app/ --prefix --dry-run", "delete --prefix app/ --dry-run"),
            ("submit delete --prefix app/ --yes", "submit delete --prefix app/"),
            ("watch app/ --prefix --prev-kv", "watch --prefix app/ --prev"),
            ("endpoint health", "status --check"),
            ("-w table endpoint status", "status -o table"),
        ] {
            assert_eq!(translate(habit).as_deref(), Some(own), "{habit}");
        }
    }

    #[test]
    fn a_line_that_could_mean_something_else_is_not_run() {
        for line in [
            "down -v",
            "down --volumes",
            "-f shop.yaml down",
            "apply -f shop.yaml",
            "del a b",
            "del a --prefix b",
            "del --prev-kv a",
            "delete --yes",
            "delete --yes=false",
            "delete --to a --prefix",
            "put k --json",
            "get a --keys-only",
            "--endpoints 127.0.0.1:2379 get k",
        ] {
            assert_eq!(translate(line), None, "{line}");
        }
    }

    #[test]
    fn no_habit_is_a_command_and_each_leads_to_one() {
        let root = help::command();
        for (foreign, own) in COMMANDS {
            assert!(raftctl_cli_shared::base::facts::command(&root, foreign).is_none(), "{foreign}");
            assert!(
                raftctl_cli_shared::base::facts::command(&root, own.split(" --").next().unwrap()).is_some(),
                "{own}"
            );
        }
    }
}
