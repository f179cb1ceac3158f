//! Suggests the right line for wrong commands: words of other tools, words that belong below another command, words
//! that a later version will have, and typing mistakes.
//!
//! If the command that the user probably misspelt creates or changes something, only its help is suggested.

use std::ffi::OsString;

use clap::CommandFactory as _;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, CommandLine, Wording, raftctl};
use raftctl_diagnostic::{Code, Failure};

use crate::Cli;
use crate::base::facts::{self, Facts, Offer, Place};
use crate::entry::{corrections, habits, help};
use crate::text::hints::did_you_mean;
use crate::text::typed_line::TypedLine;

/// Commands that are planned, and that this version does not have.
const PLANNED_COMMANDS: &[&[&str]] = &[&["chaos"]];

/// The same arguments with `--help` at their end, if the user typed `help` in the place of a command.
pub fn help_wanted(error: &clap::Error, typed: &[OsString]) -> Option<Vec<OsString>> {
    let words = command_words(typed);
    let wrong = wrong_submit_word(&words, typed).or_else(|| context_text(error, ContextKind::InvalidSubcommand))?;
    let at = typed.iter().position(|word| word == "help").filter(|_| wrong == "help")?;
    let mut wanted = typed.to_vec();
    wanted.remove(at);
    wanted.push("--help".into());
    Some(wanted)
}

/// Turns an error of the parser into a failure, with the line that the user most likely meant.
///
/// The advice is made for the line without the options that select a cluster, and then each of its commands gets them.
pub fn usage_failure(error: &clap::Error, typed: &[OsString]) -> Failure {
    let whole = TypedLine(typed.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect());
    let (line, selection) = whole.split_selection();
    let mut failure = general_failure(error, &line);
    let correction = corrections::for_job(&whole).or_else(|| corrections::advice(&line, &selection));
    failure.fix = correction.or(failure.fix).map(|advice| selecting(selection).of(advice).into());
    failure
}

/// Writes commands with these options.
fn selecting(selection: Vec<String>) -> Wording {
    let options = selection.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    Wording::new(move |line| {
        let has = |wanted: &str| line.arguments.split(' ').any(|word| word == wanted);
        // For `join`, the token selects the cluster.
        if selection.is_empty() || has("--help") || line.command == "join" {
            return line.to_string();
        }
        let selected = match has("--") {
            true => raftctl(line.command.clone()).with(&options).with(&line.arguments),
            false => line.clone().with(&options),
        };
        let root = Cli::command();
        let facts = facts::command(&root, &line.command).and_then(|command| command.get::<Facts>());
        let is_remote = selection.iter().any(|word| word == "--endpoint");
        match is_remote && facts.is_some_and(|facts| facts.place == Place::Nodes) {
            // This command refuses addresses.
            true => format!("{} (on the nodes' own machines)", line.clone().with("--cluster NAME")),
            false => selected.to_string(),
        }
    })
}

fn general_failure(error: &clap::Error, line: &TypedLine) -> Failure {
    let typed: Vec<OsString> =
        std::iter::once("raftctl").chain(line.0.iter().map(String::as_str)).map(Into::into).collect();
    let words = command_words(&typed);
    let wrong_word = wrong_submit_word(&words, &typed).or_else(|| context_text(error, ContextKind::InvalidSubcommand));
    if let Some(word) = wrong_word {
        // Only the words before the wrong one name its parent command: a later argument may look like a command.
        let at = typed.iter().position(|one| *one == *word).unwrap_or(typed.len());
        let (parents, arguments) = (command_words(&typed[..at]), arguments_of(line));
        let volumes = (parents.is_empty() && word == "down").then(|| down_with_volumes(&arguments)).flatten();
        return volumes.unwrap_or_else(|| wrong_command(&parents, &word, &arguments));
    }
    let arguments: Vec<&str> = line.0.iter().skip_while(|word| *word != "lease").skip(1).map(String::as_str).collect();
    if words.last().is_some_and(|last| last == "lease")
        && let Some(command) = intended_leases_command(&arguments)
    {
        return Failure::new(Code::Usage, format!("`lease` has no command `{}`", arguments[0]))
            .cause("`lease KEY DURATION` sets the TTL of a key, and `leases` manages leases")
            .fix(raftctl(command));
    }
    let failure = plain(error);
    match option_advice(error, &words, line) {
        Some(advice) => failure.fix(advice),
        None if failure.fix.is_none() => failure.fix(help_line(&words)),
        None if error.kind() == ErrorKind::MissingRequiredArgument => {
            let mut usage = failure.fix_text();
            if words.last().is_some_and(|word| word == "put") {
                usage.push_str("\nto read the value from stdin, add -f -");
            }
            failure.fix(format!("{usage}\n{} has examples", help_line(&words)))
        }
        None => failure,
    }
}

/// The failure for `down` of docker compose, if its arguments ask to delete the volumes.
fn down_with_volumes(arguments: &[String]) -> Option<Failure> {
    let is_volumes = |word: &&String| ["-v", "--volumes"].contains(&word.as_str());
    let option = arguments.iter().find(is_volumes)?;
    let rest: Vec<String> = arguments.iter().filter(|word| !is_volumes(word)).cloned().collect();
    // Without the name that the user has typed, the command would stop another cluster.
    let name = if rest.iter().all(|word| word.starts_with('-')) { "" } else { "NAME" };
    let line = with_arguments("cluster down", "", &rest).unwrap_or_else(|| raftctl("cluster down").with(name));
    let failure = Failure::new(Code::UnknownCommand, format!("`down {option}` is not supported"));
    Some(failure.cause("`cluster down` keeps the data; add --purge to delete it").fix(line))
}

/// The command that the user most likely meant by `lease` with these arguments: one below `leases`, if the first
/// argument has the name of such a command. Call this only if the parser refuses the line, since a key may have that
/// name, too.
pub fn intended_leases_command(arguments: &[&str]) -> Option<String> {
    let joined = |words: &[&str]| words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");
    let rest = match arguments {
        // The words of etcdctl, whose times are seconds.
        ["timetolive", id, ..] => joined(&["show", id]),
        ["grant", seconds, more @ ..] if seconds.parse::<u64>().is_ok() => format!("grant {seconds}s {}", joined(more)),
        [first, ..] if help::command_names(&["leases"]).iter().any(|command| command == first) => joined(arguments),
        _ => return None,
    };
    Some(format!("leases {}", rest.trim_end()))
}

/// The words of a line with an unknown command, without that command and its parents. Those before it come last.
fn arguments_of(line: &TypedLine) -> Vec<String> {
    let (places, Some(wrong)) = habits::command_places(line) else { return Vec::new() };
    let before = (0..wrong).filter(|at| !places.contains(at)).map(|at| line.0[at].as_str());
    TypedLine(line.0[wrong + 1..].to_vec()).with(&before.collect::<Vec<_>>()).0
}

/// A command with the user's arguments in place of the first placeholder in `pattern`, or else after it. None if the
/// user gave none, or if the command does not take them.
fn with_arguments(command: &str, pattern: &str, arguments: &[String]) -> Option<CommandLine> {
    let is_placeholder = |word: &String| word.bytes().all(|byte| byte.is_ascii_uppercase());
    let mut words: Vec<String> = command.split(' ').chain(pattern.split_whitespace()).map(str::to_owned).collect();
    let at = words.iter().position(is_placeholder).unwrap_or(words.len());
    words.retain(|word| !is_placeholder(word));
    words.splice(at..at, arguments.iter().cloned());
    let (line, refusal) = habits::translated(TypedLine(words));
    let rest = line.0.iter().skip(command.split(' ').count()).map(|word| quoted(word)).collect::<Vec<_>>();
    let is_same_command = line.0.join(" ").starts_with(command);
    (!arguments.is_empty() && refusal.is_none() && is_same_command)
        .then(|| raftctl(command.to_owned()).with(rest.join(" ")))
}

fn wrong_command(words: &[String], word: &str, arguments: &[String]) -> Failure {
    let mut full: Vec<&str> = words.iter().map(String::as_str).collect();
    if full.last() != Some(&word) {
        full.push(word);
    }
    let line = full.join(" ");
    if PLANNED_COMMANDS.contains(&full.as_slice()) {
        return Failure::new(Code::Unsupported, format!("`{line}` is not supported yet"))
            .fix("raftctl --help lists the available commands");
    }
    let failure = Failure::new(Code::UnknownCommand, format!("unknown command `{line}`"));
    let root = Cli::command();
    let guessed = facts::commands(&root).into_iter().find_map(|(words, command)| {
        let guess = command.get::<Facts>()?.guessed(&line)?;
        let typed = with_arguments(&words, guess.arguments, arguments);
        Some((guess.why, guess.advice(typed.unwrap_or_else(|| raftctl(words).with(guess.arguments)))))
    });
    if let Some((why, advice)) = guessed {
        return failure.cause(why).fix(advice);
    }
    let parent = full[..full.len() - 1].join(" ");
    match did_you_mean(word, help::command_names(&full[..full.len() - 1]).iter().map(String::as_str)) {
        Some(near) => {
            let near = format!("{parent} {near}").trim().to_owned();
            let facts = facts::command(&root, &near).and_then(|command| command.get::<Facts>());
            let only_reads = facts.is_some_and(|facts| facts.only_reads);
            let typed = with_arguments(&near, "", arguments).filter(|_| only_reads);
            failure.fix(typed.unwrap_or_else(|| raftctl(near).with(if only_reads { "" } else { "--help" })))
        }
        None if parent.is_empty() => failure.fix("raftctl --help lists the commands"),
        // Most likely a key, or a node.
        None if parent == "submit" || parent == "log" => {
            let (command, pattern) = if parent == "log" { ("log show", "NODE") } else { ("submit put", "KEY VALUE") };
            let typed = with_arguments(command, "", &[&[word.to_owned()], arguments].concat());
            let line = typed.unwrap_or_else(|| raftctl(command).with(pattern));
            let (what, help) = (if parent == "log" { "node" } else { "key to write" }, raftctl(parent).with("--help"));
            failure.fix((help, format!(" lists the commands\nif `{word}` is the {what}: "), line))
        }
        None => failure.fix((raftctl(parent).with("--help"), " lists the commands")),
    }
}

/// `submit WORD` is parsed as `submit -`. A word that is not `-` was meant as a command.
fn wrong_submit_word(words: &[String], typed: &[OsString]) -> Option<String> {
    if words != ["submit"] {
        return None;
    }
    let first = typed.iter().skip_while(|word| *word != "submit").nth(1)?.to_str()?;
    (!first.starts_with('-')).then(|| first.to_owned())
}

/// What to try after an option that the command does not have, unless the parser knows a similar one. Alone, the parser
/// would only say how to pass the option as a value.
fn option_advice(error: &clap::Error, words: &[String], line: &TypedLine) -> Option<Advice> {
    let wrong = context_text(error, ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::UnknownArgument)?;
    let command = words.join(" ");
    if !wrong.starts_with('-') {
        // For etcdctl, a second key is the end of a range.
        let range = match (command.as_str(), &line.0[habits::command_places(line).1?..]) {
            ("get", [from, to]) => raftctl("scan").with(format_args!("--from {} --to {}", quoted(from), quoted(to))),
            ("delete" | "submit delete", [from, to]) if from < to => {
                raftctl("delete").with(format_args!("--from {} --to {} --dry-run", quoted(from), quoted(to)))
            }
            _ => return None,
        };
        return Some(range.into());
    }
    if command == "lock" && ["-n", "-w", "-c"].contains(&wrong.as_str()) {
        let (wait, text) = ("NAME -- sh -c 'COMMAND'", "use --wait 0s for -n, --wait 10s for -w 10, and for -c: ");
        return Some((text, raftctl("lock").with(wait)).into());
    }
    if wrong == "--endpoints" {
        return Some("for a cluster on this machine, omit it; for others: --endpoint HOST:PORT --identity DIR".into());
    }
    if command.is_empty() && ["-f", "--file"].contains(&wrong.as_str())
        || wrong == "-p" && command.starts_with("cluster")
    {
        return Some(("name the cluster with --cluster NAME; ", raftctl("cluster ls"), " lists the names").into());
    }
    if [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand].iter().any(|kind| error.get(*kind).is_some()) {
        return None;
    }
    let help = format!("{} lists the options", help_line(words));
    Some(value_advice(line).map_or_else(|| Advice::from(&help), |advice| (&help, "\n", advice).into()))
}

/// How to pass a word that looks like an option as a key or a value, if that makes the line valid.
pub fn value_advice(line: &TypedLine) -> Option<Advice> {
    let command: Vec<&str> = habits::command_places(line).0.iter().map(|at| line.0[*at].as_str()).collect();
    let takes_keys = facts::command(&Cli::command(), &command.join(" "))
        .is_some_and(|command| command.get_positionals().any(|one| matches!(one.get::<Offer>(), Some(Offer::Keys))));
    let (word, own) = corrections::with_separator(line, |word| takes_keys && word.starts_with('-'))?;
    // After `--`, an option of raftctl would become a value, too.
    let loses_options = !corrections::own_options_after_separator(&own).is_empty();
    (!loses_options).then(|| (format!("if {word} is a key or a value: "), corrections::command_line(&own)).into())
}

/// The line that shows the help of the command with these words.
fn help_line(words: &[String]) -> String {
    let words = words.iter().map(String::as_str);
    ["raftctl"].into_iter().chain(words).chain(["--help"]).collect::<Vec<_>>().join(" ")
}

/// The parser's own message as a failure. Its advice is that of the parser, if there is any.
pub fn plain(error: &clap::Error) -> Failure {
    let text = error.render().to_string();
    let mut paragraphs = text.split("\n\n");
    let first = paragraphs.next().unwrap_or_default().trim_start_matches("error: ");
    let mut what = first.lines().map(str::trim).collect::<Vec<_>>().join(" ");
    let mut tries: Vec<String> = Vec::new();
    for paragraph in paragraphs {
        for line in paragraph.lines().map(str::trim).filter(|line| !line.is_empty()) {
            if let Some(tip) = line.strip_prefix("tip: ") {
                tries.push(tip.to_owned());
            } else if let Some(usage) = line.strip_prefix("Usage: ") {
                tries.push(usage.to_owned());
            } else if line.starts_with('[') {
                what = format!("{what} {line}");
            }
        }
    }
    let failure = Failure::new(Code::Usage, what.trim());
    match tries.is_empty() {
        true => failure,
        false => failure.fix(tries.join("\n")),
    }
}

fn context_text(error: &clap::Error, kind: ContextKind) -> Option<String> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text.clone()),
        ContextValue::Strings(list) => list.first().cloned(),
        _ => None,
    }
}

/// The names of the command and its parents, such as `cluster up`, without options and arguments.
fn command_words(typed: &[OsString]) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in typed.iter().skip(1).filter_map(|word| word.to_str()) {
        if word.starts_with('-') {
            continue;
        }
        let known: Vec<&str> = words.iter().map(String::as_str).collect();
        if help::command_names(&known).iter().any(|name| name == word) {
            words.push(word.to_owned());
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn failure(line: &str) -> Failure {
        let typed: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let error = help::command().try_get_matches_from(&typed).unwrap_err();
        usage_failure(&error, &typed)
    }

    #[test]
    fn wrong_guesses_get_the_right_line() {
        for (line, code, fix) in [
            ("raftctl apply -f shop.yaml", Code::UnknownCommand, "raftctl cluster up -d shop.yaml"),
            ("raftctl apply", Code::UnknownCommand, "raftctl cluster up -d FILE"),
            ("raftctl down -v", Code::UnknownCommand, "raftctl cluster down"),
            ("raftctl down -v --cluster test", Code::UnknownCommand, "raftctl cluster down --cluster test"),
            ("raftctl kill n2", Code::UnknownCommand, "raftctl cluster kill n2"),
            ("raftctl history colour", Code::UnknownCommand, "raftctl log state n1 --key colour"),
            ("raftctl scna user/ --json", Code::UnknownCommand, "raftctl scan user/ -o json"),
            ("raftctl lease grant 60", Code::Usage, "raftctl leases grant 60s"),
            ("raftctl lease timetolive 7f", Code::Usage, "raftctl leases show 7f"),
            ("raftctl members", Code::UnknownCommand, "raftctl member list"),
            (
                "raftctl member add n4",
                Code::UnknownCommand,
                "raftctl token create here, then raftctl join - on the new machine",
            ),
            ("raftctl submit get k", Code::UnknownCommand, "raftctl get k"),
            ("raftctl statsu", Code::UnknownCommand, "raftctl status"),
            ("raftctl endpoint status", Code::UnknownCommand, "raftctl status"),
            ("raftctl cluster strat", Code::UnknownCommand, "raftctl cluster start --help"),
            ("raftctl cluster rm demo", Code::UnknownCommand, "raftctl cluster down demo"),
            ("raftctl cluster statsu", Code::UnknownCommand, "raftctl cluster status"),
            ("raftctl cluster xy", Code::UnknownCommand, "raftctl cluster --help lists the commands"),
            ("raftctl submit ptu k v", Code::UnknownCommand, "raftctl submit put --help"),
            (
                "raftctl submit colour green",
                Code::UnknownCommand,
                "raftctl submit --help lists the commands\nif `colour` is the key to write: raftctl submit put colour green",
            ),
            ("raftctl --cluster demo set a b", Code::UnknownCommand, "raftctl submit put a b --cluster demo"),
            ("raftctl chaos", Code::Unsupported, "raftctl --help lists the available commands"),
            ("raftctl lease list", Code::Usage, "raftctl leases list"),
            ("raftctl lease revoke 32695410dcc0ca06", Code::Usage, "raftctl leases revoke 32695410dcc0ca06"),
            ("raftctl leases shwo", Code::UnknownCommand, "raftctl leases show"),
            (
                "raftctl log n1",
                Code::UnknownCommand,
                "raftctl log --help lists the commands\nif `n1` is the node: raftctl log show n1",
            ),
            ("raftctl cluster use demo", Code::UnknownCommand, "raftctl context use demo"),
        ] {
            let failure = failure(line);
            assert_eq!((failure.code, failure.fix_text().as_str(), failure.exit.code()), (code, fix, 2), "{line}");
        }
    }

    #[test]
    fn errors_quote_the_typed_words_in_their_order() {
        for (line, what) in [
            ("raftctl endpoint status", "unknown command `endpoint`"),
            ("raftctl frobnicate cluster up", "unknown command `frobnicate`"),
            ("raftctl --cluster demo member add n4", "unknown command `member add`"),
            ("raftctl submit get k", "unknown command `submit get`"),
        ] {
            assert_eq!(failure(line).what, what, "{line}");
        }
    }

    #[test]
    fn help_is_there_wherever_a_command_is_expected() {
        for (line, wanted) in [
            ("raftctl help", Some("raftctl --help")),
            ("raftctl help cluster up", Some("raftctl cluster up --help")),
            ("raftctl cluster help up", Some("raftctl cluster up --help")),
            ("raftctl --cluster demo help get", Some("raftctl --cluster demo get --help")),
            ("raftctl submit help", Some("raftctl submit --help")),
            ("raftctl hlep", None),
        ] {
            let typed: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            let error = help::command().try_get_matches_from(&typed).unwrap_err();
            let wanted = wanted.map(|line| line.split(' ').map(OsString::from).collect::<Vec<_>>());
            assert_eq!(help_wanted(&error, &typed), wanted, "{line}");
        }
    }

    #[test]
    fn other_mistakes_keep_the_parsers_message_and_show_the_usage() {
        let failure = failure("raftctl submit put k");
        assert_eq!(failure.code, Code::Usage);
        assert_eq!(
            failure.fix_text(),
            "raftctl submit put <KEY> <VALUE>\nto read the value from stdin, add -f -\nraftctl submit put --help has examples",
            "the usage is shown"
        );
        let failure = super::tests::failure("raftctl --timeout 30 status");
        assert!(failure.what.contains("did you mean `30s`?"), "{}", failure.what);
        assert_eq!(failure.fix_text(), "raftctl status --help");
    }

    #[test]
    fn a_wrong_option_leads_to_the_right_one_or_to_the_list() {
        for (line, fix) in [
            ("raftctl get a b", "raftctl scan --from a --to b"),
            (
                "raftctl put k -x",
                "raftctl put --help lists the options\nif -x is a key or a value: raftctl put k -- -x",
            ),
            ("raftctl status --jsno", "raftctl status --help lists the options"),
            ("raftctl log show n1 --from 4", "raftctl log show --help lists the options"),
        ] {
            assert_eq!(failure(line).fix_text(), fix, "{line}");
        }
        let similar = failure("raftctl submit put a b --tll 5s").fix_text();
        assert!(similar.starts_with("a similar argument exists: '--ttl'"), "{similar}");
    }

    #[test]
    fn no_guess_is_a_real_command_and_none_leads_to_two() {
        let root = Cli::command();
        let all = facts::commands(&root);
        let guesses = || all.iter().filter_map(|(_, command)| command.get::<Facts>()).flat_map(Facts::typed);
        let mut known = BTreeSet::new();
        for guess in guesses().chain(PLANNED_COMMANDS.iter().map(|words| words.concat())) {
            assert!(facts::command(&root, &guess).is_none(), "`{guess}` is a real command");
            assert!(known.insert(guess.clone()), "`{guess}` leads to two commands");
        }
        assert!(known.len() > 50, "the guesses are found");
    }
}
