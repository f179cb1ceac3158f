//! Advice for a real command with an option or an argument that it does not take.
//!
//! Each rule rewrites the line, and only a line that the parser accepts becomes advice.

use clap::error::{ContextKind, ErrorKind};
use raftctl_cli_shared::base::arguments::Environment;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::targets::selection;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, raftctl};

use crate::corrections::{command_line, with_meant_value};
use crate::habits::{command_places, context_text, translated};
use crate::help;

/// Options of raftctl, each with the names that other tools have for it.
const SYNONYMS: &[(&str, &[&str])] = &[
    ("--nodes", &["-n", "--size", "--replicas", "--members", "--peers", "--voters", "--num-nodes", "--count"]),
    ("--local", &["--nodes"]),
    ("--tail", &["--last", "--lines", "-n"]),
    ("--limit", &["--count", "--max", "--head", "--first", "--top", "-n", "-l"]),
    ("--count", &["--limit", "--last", "--tail", "-n"]),
    ("--follow", &["--watch", "--live", "--stream"]),
    ("--detach", &["--background", "--daemon", "--bg", "-b"]),
    ("--dry-run", &["--dryrun", "--preview", "--check", "--noop", "--validate"]),
    ("--ttl", &["--expire", "--expires", "--expiry", "--ex"]),
    ("--at", &["--revision", "--version", "--as-of", "--time"]),
    ("--index", &["--entry", "--revision", "--rev"]),
    ("--keys-only", &["--keys", "--names", "-k"]),
    ("--prefix", &["--recursive", "--recurse", "-r"]),
    ("--name", &["--user", "--client", "--id"]),
    ("--out", &["--dest", "--dir", "--to", "--file", "-f"]),
    ("--file", &["--csv", "--jsonl", "--env", "--input", "--from", "--import", "-i"]),
    ("--key-column", &["--key", "--id"]),
    ("--value-column", &["--value"]),
    ("--duration", &["--for", "--time", "--seconds", "-t", "-d"]),
    ("--for", &["--duration"]),
    ("--reverse", &["--desc", "--descending", "-r"]),
    ("--verbose", &["--debug", "--wide", "--long", "--details", "--full", "-l"]),
    ("--endpoint", &["--host", "--server", "--address", "--addr", "--url"]),
];

/// What to type instead of a line that has an unknown option, an invalid value, or an argument too many.
pub fn advice(error: &clap::Error, line: &TypedLine) -> Option<Advice> {
    let root = help::command();
    let command = facts::command(&root, &command_line(line).command)?;
    let wrong = context_text(error, ContextKind::InvalidArg)?;
    match error.kind() {
        ErrorKind::UnknownArgument if wrong.starts_with('-') => {
            // The parser proposes an option that only looks similar, such as `--identity` for `--id`.
            let own = own_option(command, &wrong).filter(|_| error.get(ContextKind::SuggestedArg).is_some());
            for_option(line, command, &wrong).or_else(|| Some(format!("use {} instead of {wrong}", own?).into()))
        }
        ErrorKind::UnknownArgument => for_argument(line, command, &wrong),
        ErrorKind::InvalidValue if wrong.starts_with("--output") => {
            for_format(line, command, &context_text(error, ContextKind::InvalidValue)?)
        }
        ErrorKind::ValueValidation => with_meant_value(error, line).map(|own| command_line(&own).into()),
        ErrorKind::MissingRequiredArgument if command.get_name() == "put" => for_assignment(line),
        _ => None,
    }
}

/// The options of a command, for an error that knows no better advice.
pub fn options_of(command: &clap::Command) -> Option<String> {
    let own = command.get_arguments().filter(|option| !option.is_global_set() && !option.is_hide_set());
    let names: Vec<String> = own.filter_map(|option| Some(format!("--{}", option.get_long()?))).collect();
    (!names.is_empty()).then(|| format!("its options are: {}", names.join(" ")))
}

fn valid(line: TypedLine) -> Option<Advice> {
    let (line, refusal) = translated(line);
    refusal.is_none().then(|| command_line(&line).into())
}

fn replaced(line: &TypedLine, at: usize, words: &[&str]) -> TypedLine {
    let mut line = line.clone();
    line.0.splice(at..=at, words.iter().map(|word| (*word).to_owned()));
    line
}

fn for_option(line: &TypedLine, command: &clap::Command, option: &str) -> Option<Advice> {
    let at = line.options().iter().position(|word| word.starts_with(option))?;
    let joined = Some(line.0[at][option.len()..].trim_start_matches('=')).filter(|value| !value.is_empty());
    let renamed = |name: &str| valid(replaced(line, at, &[name].into_iter().chain(joined).collect::<Vec<_>>()));
    let synonym = || SYNONYMS.iter().filter(|(_, others)| others.contains(&option)).find_map(|(own, _)| renamed(own));
    // `-3` is a number of lines for `tail` and `git log`.
    let count = || {
        let count = line.0[at].strip_prefix('-').filter(|count| count.parse::<u64>().is_ok())?;
        ["--tail", "--limit"].iter().find_map(|name| valid(replaced(line, at, &[name, count])))
    };
    let with_two_dashes = || valid(replaced(line, at, &[&format!("-{}", line.0[at])]));
    let follows = || {
        let is_live = command.get_name() == "status" && ["--watch", "--follow", "-f"].contains(&option);
        is_live.then(|| raftctl("top").into())
    };
    as_put(line, command, option)
        .or_else(|| as_arguments(line, command))
        .or_else(synonym)
        .or_else(count)
        .or_else(with_two_dashes)
        .or_else(follows)
        .or_else(|| with_subcommand(line, command))
}

/// The option of this command for which other tools have the name `option`.
fn own_option(command: &clap::Command, option: &str) -> Option<&'static str> {
    let mut meant = SYNONYMS.iter().filter(|(_, others)| others.contains(&option)).map(|(own, _)| *own);
    meant.find(|own| command.get_arguments().any(|real| real.get_long() == own.strip_prefix("--")))
}

/// The advice for `submit --key a --value b`. With a file, these options mean its columns.
fn as_put(line: &TypedLine, command: &clap::Command, option: &str) -> Option<Advice> {
    let is_named = command.get_name() == "submit" && ["--key", "--value"].contains(&option);
    let put = command.find_subcommand("put").filter(|_| is_named)?;
    let longer = replaced(line, *command_places(line).0.last()?, &["submit", "put"]);
    if line.has(&["-", "-f", "--file"]) {
        return None;
    }
    let is_bare = line.clone().omit("--key").omit("--value").0.iter().all(|word| !word.starts_with('-'));
    as_arguments(&longer, put).or_else(|| is_bare.then(|| raftctl("submit put").with("KEY VALUE").into()))
}

/// The line without options that only name an argument, as in `put --key a --value b`.
fn as_arguments(line: &TypedLine, command: &clap::Command) -> Option<Advice> {
    let mut rest = line.clone();
    let mut values = Vec::new();
    for argument in command.get_positionals() {
        let names = argument.get_value_names().into_iter().flatten().flat_map(|name| name.split('|'));
        for option in names.map(|name| format!("--{}", name.to_lowercase())) {
            let is_real = command.get_arguments().any(|real| real.get_long() == option.strip_prefix("--"));
            if let Some(value) = rest.value_of(&option).filter(|_| !is_real) {
                // A number alone would be the index of an entry.
                let is_node_number = option == "--node" && value.parse::<u8>().is_ok();
                values.push(if is_node_number { format!("n{value}") } else { value });
                rest = rest.omit(&option);
            }
        }
    }
    // In `put blue --key colour`, the named argument is the first one.
    let is_first_named = command_places(&rest).1.is_none() || !line.has(&["--key"]);
    let values: Vec<&str> = values.iter().map(String::as_str).collect();
    valid(rest.with(&values)).filter(|_| !values.is_empty() && is_first_named)
}

/// The line with the first subcommand that only reads and takes its options, as `show` for `log -n 3`.
fn with_subcommand(line: &TypedLine, command: &clap::Command) -> Option<Advice> {
    let at = *command_places(line).0.last()?;
    let mut readers = command.get_subcommands().filter(|subcommand| facts::only_reads(subcommand));
    readers.find_map(|subcommand| {
        let longer = replaced(line, at, &[&line.0[at], subcommand.get_name()]);
        match translated(longer) {
            (own, None) => Some(command_line(&own).into()),
            (own, Some(error)) => advice(&error, &own),
        }
    })
}

fn for_argument(line: &TypedLine, command: &clap::Command, word: &str) -> Option<Advice> {
    let first = command_places(line).1?;
    let at = first + line.options()[first..].iter().position(|typed| typed == word)?;
    if ["put", "append"].contains(&command.get_name()) && !line.0[first..].iter().any(|word| word.starts_with('-')) {
        let mut own = line.clone();
        let value = own.0.split_off(first + 1).join(" ");
        return Some(("a value with blanks needs quotes: ", valid(own.with(&[&value]))?).into());
    }
    if command.get_name() == "get" {
        let scan = raftctl("scan").with("PREFIX");
        return Some(("`get` reads one key; for all keys with a prefix: ", scan).into());
    }
    if !facts::only_reads(command) {
        return None;
    }
    let is_cluster = selection::home(&Environment::read()).is_ok_and(|home| selection::find(&home, word).is_some());
    let option = if is_cluster { "--cluster" } else { "--node" };
    let without_word = || Some(("it takes no such argument: ", valid(replaced(line, at, &[]))?).into());
    valid(replaced(line, at, &[option, word])).or_else(without_word)
}

/// The advice for an output format that does not exist.
fn for_format(line: &TypedLine, command: &clap::Command, format: &str) -> Option<Advice> {
    let plain = line.clone().omit("-o").omit("--output");
    let flag = if format == "wide" { "--verbose".to_owned() } else { format!("--{format}") };
    let as_json = || valid(plain.clone().with(&["-o", "json"]));
    let as_csv = || valid(plain.clone().with(&["-o", "csv"]));
    let is_scan = command.get_name() == "scan";
    if is_scan && ["tsv", "xls", "xlsx", "ods", "excel"].contains(&format) {
        return Some(("spreadsheets open CSV: ", as_csv()?).into());
    }
    if is_scan && format.ends_with(".csv") {
        return Some((as_csv()?, format!(" > {}", quoted(format))).into());
    }
    // For many tools, `-o` names a file.
    if format.contains('.') {
        let file = quoted(format);
        let redirected = || {
            let printing = if format.contains(".json") { as_json() } else { valid(plain.clone()) };
            Some((printing.filter(|_| facts::only_reads(command))?, format!(" > {file}")).into())
        };
        let as_argument = valid(plain.clone().with(&[format])).filter(|_| command.get_name() == "save");
        return valid(plain.clone().with(&["--out", format])).or(as_argument).or_else(redirected);
    }
    valid(plain.clone().with(&[&flag])).or_else(|| as_json().filter(|_| format.contains("json")))
}

/// The advice for `put KEY=VALUE`.
fn for_assignment(line: &TypedLine) -> Option<Advice> {
    let at = command_places(line).1?;
    let (key, value) = line.0[at].split_once('=')?;
    valid(replaced(line, at, &[key, value]))
}
