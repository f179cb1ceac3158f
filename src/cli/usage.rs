//! Suggests the right line for wrong commands: words of other tools, words that belong below another command, and
//! typing mistakes.
//!
//! If the command that the user probably misspelt creates or changes something, only its help is suggested.

use std::ffi::OsString;

use clap::CommandFactory as _;
use clap::error::{ContextKind, ErrorKind};
use raftctl_cli_shared::base::arguments::Environment;
use raftctl_cli_shared::base::facts::Offer;
use raftctl_cli_shared::base::invocation::Invocation;
use raftctl_cli_shared::base::{facts, failure};
use raftctl_cli_shared::connection::requests::leases::{intended_leases_command, leases_line};
use raftctl_cli_shared::terminal::lines::{DRY_RUN, Lines, RESTORE_SAFEGUARDS};
use raftctl_cli_shared::text::hints::did_you_mean;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cli_shared::text::{catalogue, words};
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, CommandLine, Part, raftctl};
use raftctl_diagnostic::{Code, Failure};

use crate::command_list::definition;
use crate::guesses::{Attempt, Meaning};
use crate::habits::{self, context_text};
use crate::{Cli, corrections, guesses, help, misplaced};

/// Maximum number of commands that are offered for a word in their descriptions.
const RELATED_COMMANDS_MAX: usize = 3;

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
    failure.fix = correction.or(failure.fix).map(|advice| lines_for(&line, &selection).complete(advice));
    failure
}

/// Gives the commands in advice the selection and the safeguards of a refused line.
fn lines_for(line: &TypedLine, selection: &[String]) -> Lines {
    let selection = selection.as_chunks().0.iter().map(|[option, value]| (option.clone(), Some(value.clone())));
    let flags = DRY_RUN.into_iter().chain(RESTORE_SAFEGUARDS).filter(|flag| line.has(&[flag]));
    // For etcdctl, `--prefix` is a flag.
    let prefix = line.value_of("--prefix").filter(|prefix| !prefix.starts_with('-'));
    let prefix = prefix.map(|prefix| ("--prefix".to_owned(), Some(prefix)));
    let invocation = Invocation::refused(selection.chain(flags.map(|flag| (flag.to_owned(), None))).chain(prefix));
    Lines::new(definition, || invocation.within(&Environment::read()))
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
        return volumes
            .unwrap_or_else(|| wrong_command(&Attempt { parents: &parents, word: &word, arguments: &arguments }));
    }
    let arguments: Vec<&str> = line.0.iter().skip_while(|word| *word != "lease").skip(1).map(String::as_str).collect();
    if words.last().is_some_and(|last| last == "lease")
        && let Some(command) = intended_leases_command(&arguments)
    {
        return Failure::new(Code::Usage, format!("`lease` has no command `{}`", arguments[0]))
            .cause("`lease KEY DURATION` sets the TTL of a key, and `leases` manages leases")
            .fix(leases_line(&command));
    }
    let failure = failure::of_parser(error);
    if let Some(meaning) = meaning_of_argument(error, &words, line) {
        return failure.cause(meaning.why).fix(meaning.advice);
    }
    if let Some(advice) = foreign_advice(error, &words, line).or_else(|| misplaced::advice(error, line)) {
        return failure.fix(advice);
    }
    let has_similar =
        [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand].iter().any(|kind| error.get(*kind).is_some());
    match unknown_argument(error) {
        Some(option) if option.starts_with('-') && !has_similar => unknown_option(failure, &words, line),
        // For a conflict, the parser's usage line drops either option, which can be the one that mattered.
        _ if failure.fix.is_none() || error.kind() == ErrorKind::ArgumentConflict => failure.fix(help_line(&words)),
        _ if [ErrorKind::MissingRequiredArgument, ErrorKind::UnknownArgument].contains(&error.kind())
            && !has_similar =>
        {
            let usage = failure.fix.clone().unwrap_or_default();
            let lacks_value =
                words.last().is_some_and(|word| word == "put") && error.kind() == ErrorKind::MissingRequiredArgument;
            let stdin = if lacks_value { "\nto read the value from stdin, add -f -" } else { "" };
            failure.fix((usage, stdin, "\n", help_line(&words), " has examples"))
        }
        _ => failure,
    }
}

fn unknown_argument(error: &clap::Error) -> Option<String> {
    context_text(error, ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::UnknownArgument)
}

/// The meaning of a word after a command that takes no argument, such as `list` in `node list`.
fn meaning_of_argument(error: &clap::Error, command: &[String], line: &TypedLine) -> Option<Meaning> {
    let word = unknown_argument(error)?;
    let (places, first_other) = habits::command_places(line);
    if line.0[first_other?] != word {
        return None;
    }
    let attempt = Attempt { parents: command.get(..places.len())?, word: &word, arguments: &arguments_of(line) };
    guesses::meaning_of(&attempt).or_else(|| guesses::meaning_as_argument(&attempt).filter(|_| command == ["node"]))
}

/// Alone, the parser would only say how to pass the option as a value.
fn unknown_option(failure: Failure, words: &[String], line: &TypedLine) -> Failure {
    let cause = facts::command(&Cli::command(), &words.join(" ")).and_then(misplaced::options_of);
    let help = Advice::from((help_line(words), " explains the options"));
    let advice = value_advice(line).map_or_else(|| help.clone(), |advice| (&help, "\n", advice).into());
    Failure { cause, ..failure }.fix(advice)
}

/// The failure for `down` of docker compose, if its arguments ask to delete the volumes.
fn down_with_volumes(arguments: &[String]) -> Option<Failure> {
    let is_volumes = |word: &&String| ["-v", "--volumes"].contains(&word.as_str());
    let option = arguments.iter().find(is_volumes)?;
    let rest: Vec<String> = arguments.iter().filter(|word| !is_volumes(word)).cloned().collect();
    // Without the name that the user has typed, the command would stop another cluster.
    let name = if rest.iter().all(|word| word.starts_with('-')) { "" } else { "NAME" };
    let line = with_arguments("cluster down", &rest).unwrap_or_else(|| raftctl("cluster down").with(name));
    let failure = Failure::new(Code::UnknownCommand, format!("`down {option}` is not supported"));
    Some(failure.cause("`cluster down` keeps the data; add --purge to delete it").fix(line))
}

/// The words of a line with an unknown command, without that command and its parents. Those before it come last.
fn arguments_of(line: &TypedLine) -> Vec<String> {
    let (places, Some(wrong)) = habits::command_places(line) else { return Vec::new() };
    let before = (0..wrong).filter(|at| !places.contains(at)).map(|at| line.0[at].as_str());
    TypedLine(line.0[wrong + 1..].to_vec()).with(&before.collect::<Vec<_>>()).0
}

/// A command with the user's arguments. None if the user gave none, or if the command does not take them.
fn with_arguments(command: &str, arguments: &[String]) -> Option<CommandLine> {
    let words = command.split(' ').map(str::to_owned).chain(arguments.iter().cloned());
    let (line, refusal) = habits::translated(TypedLine(words.collect()));
    let is_same_command = line.0.join(" ").starts_with(command);
    (!arguments.is_empty() && refusal.is_none() && is_same_command).then(|| corrections::command_line(&line))
}

fn wrong_command(attempt: &Attempt<'_>) -> Failure {
    let parent = attempt.parents.join(" ");
    let typed = format!("{parent} {}", attempt.word);
    let failure = Failure::new(Code::UnknownCommand, format!("unknown command `{}`", typed.trim()));
    let meaning = quoted_command(attempt)
        .or_else(|| guesses::meaning_of(attempt))
        .or_else(|| misspelt_command(attempt))
        .or_else(|| guesses::meaning_of_misspelt(attempt))
        .or_else(|| guesses::meaning_as_argument(attempt))
        .or_else(|| related_commands(attempt));
    if let Some(meaning) = meaning {
        return failure.cause(meaning.why).fix(meaning.advice);
    }
    if parent.is_empty() {
        return failure.fix((help_line(&[]), " lists the commands"));
    }
    let root = Cli::command();
    let below = facts::command(&root, &parent).into_iter().flat_map(clap::Command::get_subcommands);
    let names: Vec<&str> = below.filter(|command| !command.is_hide_set()).map(clap::Command::get_name).collect();
    let cause = format!("the commands of `{parent}` are: {}", names.join(" "));
    failure.cause(cause).fix((raftctl(parent).with("--help"), " explains them"))
}

/// The meaning of a whole command in quotes, as in `submit "put a 5"`.
fn quoted_command(attempt: &Attempt<'_>) -> Option<Meaning> {
    let inner = words::split(attempt.word.as_bytes()).ok().filter(|inner| inner.len() > 1)?;
    let inner: Vec<String> = inner.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let Some(line) = [attempt.parents, &[]].iter().find_map(|parents| {
        let (line, refusal) = habits::translated(TypedLine([parents, &inner[..], attempt.arguments].concat()));
        refusal.is_none().then_some(line)
    }) else {
        let arguments = [&inner[1..], attempt.arguments].concat();
        return guesses::meaning_of(&Attempt { parents: attempt.parents, word: &inner[0], arguments: &arguments });
    };
    let why = "each word is an argument of its own, so leave out the quotes".to_owned();
    Some(Meaning { why, advice: corrections::command_line(&line).into() })
}

fn misspelt_command(attempt: &Attempt<'_>) -> Option<Meaning> {
    let parents: Vec<&str> = attempt.parents.iter().map(String::as_str).collect();
    let names = help::command_names(&parents);
    let word = attempt.word.to_lowercase();
    // Short words may have no mistake, but one of them can still have a letter too many, or lack its end.
    let is_near = |name: &&str| {
        word.len() == name.len() + 1 && word.starts_with(name) || word.len() > 2 && name.starts_with(&word)
    };
    let near = did_you_mean(&word, names.iter().map(String::as_str))
        .or_else(|| names.iter().map(String::as_str).find(is_near))?;
    let near = format!("{} {near}", parents.join(" ")).trim().to_owned();
    let why = format!("did you mean `{near}`?");
    let line = if facts::command(&Cli::command(), &near).is_some_and(facts::only_reads) {
        with_arguments(&near, attempt.arguments).unwrap_or_else(|| raftctl(near))
    } else {
        raftctl(near).with("--help")
    };
    Some(Meaning { why, advice: line.into() })
}

/// The commands whose descriptions have the word, and its entry in the glossary.
fn related_commands(attempt: &Attempt<'_>) -> Option<Meaning> {
    let word = attempt.word.to_lowercase();
    let stem = Some(word.trim_end_matches('s')).filter(|stem| stem.len() > 3 && attempt.parents.is_empty())?;
    let root = Cli::command();
    let is_related = |(_, command): &(String, &clap::Command)| {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default().to_lowercase();
        about.split(|sign: char| !sign.is_alphanumeric()).any(|word| word.starts_with(stem))
    };
    let related = facts::commands(&root).into_iter().filter(is_related).take(RELATED_COMMANDS_MAX);
    let term = catalogue::word(&word).map(|_| raftctl("explain").with(quoted(&word)));
    let lines = related.map(|(words, _)| raftctl(words).with("--help")).chain(term).map(Advice::from);
    let advice = lines.reduce(|all, line| (all, "\n", line).into())?;
    Some(Meaning { why: "these commands have to do with that word".to_owned(), advice })
}

/// `submit WORD` is parsed as `submit -`. A word that is not `-` was meant as a command.
fn wrong_submit_word(words: &[String], typed: &[OsString]) -> Option<String> {
    if words != ["submit"] {
        return None;
    }
    let first = typed.iter().skip_while(|word| *word != "submit").nth(1)?.to_str()?;
    (!first.starts_with('-')).then(|| first.to_owned())
}

/// The advice for options and arguments that etcdctl, flock and docker compose have.
fn foreign_advice(error: &clap::Error, words: &[String], line: &TypedLine) -> Option<Advice> {
    let wrong = unknown_argument(error)?;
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
    if command == "node" && wrong == "--join" {
        let (token, join) = (raftctl("token create"), raftctl("join").with("--help"));
        return Some(("a new node joins with a token from `", token, "`; see ", join).into());
    }
    if wrong == "--endpoints" {
        return Some("for a cluster on this machine, omit it; for others: --endpoint HOST:PORT --identity DIR".into());
    }
    if command.is_empty() && ["-f", "--file"].contains(&wrong.as_str())
        || wrong == "-p" && command.starts_with("cluster")
    {
        return Some(("name the cluster with --cluster NAME; ", raftctl("cluster ls"), " lists the names").into());
    }
    None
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
pub fn help_line(words: &[String]) -> Advice {
    let words = words.iter().map(String::as_str);
    let line = ["raftctl"].into_iter().chain(words).chain(["--help"]).collect::<Vec<_>>().join(" ");
    Advice(vec![Part::Written(line)])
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
    use super::*;

    fn failure(line: &str) -> Failure {
        let typed: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let error = help::command().try_get_matches_from(&typed).unwrap_err();
        usage_failure(&error, &typed)
    }

    #[test]
    fn conflicting_options_lead_to_the_help() {
        let fix = failure("raftctl cert rotate n1 --after-theft").fix.unwrap();
        assert_eq!(fix.to_string(), "raftctl cert rotate --help");
    }

    #[test]
    fn wrong_guesses_get_the_right_line() {
        for (line, wanted) in [
            ("apply -f shop.yaml", "cluster up -d shop.yaml"),
            ("apply", "cluster up -d FILE"),
            ("down -v", "cluster down"),
            ("down -v --cluster test", "cluster down --cluster test"),
            ("kill n2", "cluster kill n2"),
            ("history colour", "log show --key colour"),
            ("scna user/ --json", "scan user/ -o json"),
            ("lease grant 60", "leases grant 60s"),
            ("lease timetolive 7f", "leases show 7f"),
            ("lease list", "leases list"),
            ("lease revoke 32695410dcc0ca06", "leases revoke 32695410dcc0ca06"),
            ("leases shwo", "leases show"),
            ("member add n4", "token create"),
            ("submit get k", "get k"),
            ("submit colour green", "put colour green"),
            ("submit data.csv", "submit -f data.csv --dry-run"),
            ("submit data.csv --prefix a/ --dry-run", "submit -f data.csv --prefix a/ --dry-run"),
            ("flush --prefix a/ --cluster test", "delete --dry-run --prefix a/ --cluster test"),
            ("statsu", "status"),
            ("endpoint status", "status --check"),
            ("cluster rm demo", "cluster down demo"),
            ("cluster statsu", "cluster status"),
            ("cluster use demo", "context use demo"),
            ("--cluster demo set a b", "put a b --cluster demo"),
            ("log n1", "log show n1"),
            ("log 4", "log show --index 4"),
            ("user add bob", "cert issue --role client --name bob --out ./new-identity"),
            // The order and the form of the words do not matter.
            ("members", "member list"),
            ("list peers", "member list"),
            ("cluster nodes", "member list"),
            ("show-Servers", "member list"),
            ("node promote n4", "member promote n4"),
            ("cluster put a b", "put a b"),
            ("bakup create a.snap", "snapshot save a.snap"),
            // A command that changes something is offered for a misspelt word only with its help.
            ("cluster strat", "cluster start --help"),
            ("cluster upp", "cluster up --help"),
            ("submit ptu k v", "submit put --help"),
            // Without a node, these commands would act on all of them.
            ("node restart", "cluster restart NODE"),
            ("shutdown prod", "cluster down prod"),
            ("reload --dry-run", "cluster restart NODE --rolling"),
            ("reconnect n2", "cluster heal n2"),
            // The arguments of another tool keep their meaning.
            ("expire a 60", "lease a 60s"),
            ("stepdown n1", "leader transfer"),
            ("keys user/*", "scan user/ --keys-only"),
            ("export user/", "scan user/ -o json"),
            ("who-is-leader", "leader"),
            ("node stop 4", "cluster stop NODE"),
        ] {
            let failure = failure(&format!("raftctl {line}"));
            let fix = failure.fix_text();
            let is_offered = fix.lines().any(|offer| offer.ends_with(&format!("raftctl {wanted}")));
            assert!(is_offered && failure.exit.code() == 2, "{line}: {fix}");
        }
    }

    #[test]
    fn a_word_without_a_meaning_gets_the_list_of_commands() {
        let failure = failure("raftctl token xy");
        assert_eq!(failure.cause.as_deref(), Some("the commands of `token` are: create list revoke"));
    }

    #[test]
    fn advice_for_every_guess_keeps_the_cluster() {
        let mut checked = 0;
        for word in guesses::first_phrases() {
            let typed: Vec<OsString> = format!("raftctl {word} --cluster x").split(' ').map(OsString::from).collect();
            let Err(error) = help::command().try_get_matches_from(&typed) else { continue };
            let fix = usage_failure(&error, &typed).fix_text();
            for line in
                fix.split("raftctl ").skip(1).filter(|line| !line.starts_with("join") && !line.contains("--help"))
            {
                assert!(line.contains("--cluster x") || error.kind() != ErrorKind::InvalidSubcommand, "{word}: {fix}");
                checked += 1;
            }
        }
        assert!(checked > 50, "{checked}");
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
    fn scripts_get_the_usage_and_the_help_as_commands() {
        use raftctl_cli_shared::terminal::advised;
        use raftctl_diagnostic::advice::CommandKind::{Reads, Template};

        for (line, expected) in [
            ("raftctl put k", &[("raftctl put <KEY> <VALUE>", Template), ("raftctl put --help", Reads)][..]),
            ("raftctl get k --bogus", &[("raftctl get --help", Reads)]),
            ("raftctl xyzzy", &[("raftctl --help", Reads)]),
        ] {
            let commands = advised::commands(&Lines::new(definition, Invocation::default), failure(line).fix.unwrap());
            let found: Vec<_> = commands.iter().map(|one| (one.line.as_str(), one.kind)).collect();
            assert_eq!(found, expected, "{line}");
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
        assert_eq!(failure.fix_text(), "raftctl status --timeout 30s");
    }

    #[test]
    fn a_wrong_option_leads_to_the_right_one_or_to_the_list() {
        for (line, fix) in [
            ("raftctl get a b", "raftctl scan --from a --to b"),
            (
                "raftctl put k -x",
                "raftctl put --help explains the options\nif -x is a key or a value: raftctl put k -- -x",
            ),
            ("raftctl status --jsno", "raftctl status --help explains the options"),
            ("raftctl cluster up -n 5", "raftctl cluster up --nodes 5"),
            ("raftctl log -3", "raftctl log show --tail 3"),
            ("raftctl put --key a --value b", "raftctl put a b"),
            ("raftctl put 60 60 --ttl 60", "raftctl put 60 60 --ttl 60s"),
            ("raftctl config export -o a.yaml", "raftctl config export > a.yaml"),
            ("raftctl put a=5", "raftctl put a 5"),
            ("raftctl put a b c", "a value with blanks needs quotes: raftctl put a 'b c'"),
            ("raftctl get a -o raw", "raftctl get a --raw"),
            ("raftctl log show n1 --from 4", "raftctl log show --help explains the options"),
        ] {
            assert_eq!(failure(line).fix_text(), fix, "{line}");
        }
        let similar = failure("raftctl submit put a b --tll 5s").fix_text();
        assert!(similar.starts_with("a similar argument exists: '--ttl'"), "{similar}");
    }
}
