//! Finds the commands that a user has meant by words that are no command, in whatever order they were typed.
//!
//! Nothing here is run. An argument of the user goes into the advice only where it fits, so that `backup status` does not
//! become a backup in a file called `status`.

use clap::CommandFactory as _;
use raftctl_cli_shared::base::facts;
use raftctl_cli_shared::terminal::lines::DRY_RUN;
use raftctl_cli_shared::text::hints::did_you_mean;
use raftctl_cli_shared::text::typed_line::TypedLine;
use raftctl_cluster::quoting::quoted;
use raftctl_diagnostic::advice::{Advice, CommandLine, raftctl};

use self::table::GUESSES;
use self::vocabulary::FILLERS;
use crate::{Cli, corrections, habits};

mod table;
mod vocabulary;

/// Maximum number of words in a phrase.
const PHRASE_WORDS_MAX: usize = 3;

/// Maximum number of lines in an advice.
const WAYS_MAX: usize = 4;

/// Commands that users type before others, as in `cluster leader`.
const GENERAL_PARENTS: [&str; 2] = ["cluster", "submit"];

/// What the user has probably meant.
pub struct Meaning {
    pub why: String,
    pub advice: Advice,
}

/// A line with a word that the parser did not expect.
pub struct Attempt<'a> {
    /// The real commands before that word.
    pub parents: &'a [String],
    pub word: &'a str,
    /// The words after it, and then the options before it.
    pub arguments: &'a [String],
}

/// An entry of the table, or a real command.
#[derive(Clone)]
struct Intention {
    phrases: Vec<String>,
    why: String,
    ways: Vec<(String, String)>,
    is_real_command: bool,
}

/// What the unexpected word means, together with those around it.
pub fn meaning_of(attempt: &Attempt<'_>) -> Option<Meaning> {
    let intentions = intentions();
    let word = attempt.word.to_lowercase();
    // `add-node` is two words, unless it is known as one.
    let parts: Vec<String> =
        word.split(['-', '_', ':']).filter(|part| !FILLERS.contains(part)).map(str::to_owned).collect();
    let typed = if is_known(&intentions, &word) || parts.is_empty() { vec![word] } else { parts };
    let skipped = attempt.parents.iter().take_while(|parent| GENERAL_PARENTS.contains(&parent.as_str())).count();
    let mut words = [attempt.parents, &typed].concat();
    let own_count = words.len();
    let following = attempt.arguments.iter().take(PHRASE_WORDS_MAX).map(|word| word.to_lowercase());
    words.extend(following.take_while(|word| is_known(&intentions, word) || FILLERS.contains(&word.as_str())));
    let required: Vec<usize> = (skipped..own_count).collect();
    let (best, used_count) = best_matches(&intentions, &words, &required)?;
    Some(meaning(&best, &attempt.arguments[used_count - own_count..]).0)
}

/// The meaning of a word that is an argument for a command below its parents, such as `n1` in `log n1`.
pub fn meaning_as_argument(attempt: &Attempt<'_>) -> Option<Meaning> {
    let intentions = intentions_of_table();
    let required: Vec<usize> = (0..attempt.parents.len()).collect();
    let (best, _) = best_matches(&intentions, attempt.parents, &required)?;
    let (meaning, takes_arguments) = meaning(&best, &[&[attempt.word.to_owned()], attempt.arguments].concat());
    takes_arguments.then_some(meaning)
}

/// The meaning of a word of the vocabulary with a typing mistake.
pub fn meaning_of_misspelt(attempt: &Attempt<'_>) -> Option<Meaning> {
    // Too many short words differ in one letter.
    let word = did_you_mean(attempt.word, vocabulary::words().filter(|word| word.len() > 4))?;
    meaning_of(&Attempt { word, ..*attempt })
}

/// What a user may have meant by `get WORD`, if there is no such key.
pub fn instead_of_key(word: &str) -> Option<Advice> {
    let intentions = intentions_of_table();
    let (best, _) = best_matches(&intentions, &["get".to_owned(), word.to_owned()], &[0, 1])?;
    Some(meaning(&best, &[]).0.advice)
}

fn intentions_of_table() -> Vec<Intention> {
    GUESSES
        .iter()
        .map(|guess| Intention {
            phrases: guess.phrases.iter().map(|phrase| (*phrase).to_owned()).collect(),
            why: guess.why.to_owned(),
            ways: guess.ways.iter().map(|(case, line)| ((*case).to_owned(), (*line).to_owned())).collect(),
            is_real_command: false,
        })
        .collect()
}

fn intentions() -> Vec<Intention> {
    let mut all = intentions_of_table();
    let root = Cli::command();
    all.extend(facts::commands(&root).into_iter().map(|(words, command)| intention_of_command(&words, command)));
    all
}

fn intention_of_command(words: &str, command: &clap::Command) -> Intention {
    let classes: Vec<&str> = words.split(' ').map(vocabulary::class_of).collect();
    let mut phrases = vec![words.to_owned(), command.get_name().to_owned()];
    phrases.extend((classes.len() > 1).then(|| classes.join(" ")));
    let mut line = words.to_owned();
    for argument in command.get_positionals() {
        let name = argument.get_value_names().and_then(<[_]>::first).map_or("", |name| name.as_str());
        let name = name.split('|').next().filter(|name| is_placeholder(name));
        let Some(name) = name else { continue };
        if name == "NODE" {
            phrases.push(format!("NODE {}", command.get_name()));
        }
        // Without a node, a command that changes something would act on all of them.
        let is_needed = argument.is_required_set() || name == "NODE" && !facts::only_reads(command);
        line = if is_needed { format!("{line} {name}") } else { format!("{line} [{name}]") };
    }
    if command.is_subcommand_required_set() {
        line.push_str(" --help");
    }
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    Intention { phrases, why: format!("`{words}`: {about}"), ways: vec![(String::new(), line)], is_real_command: true }
}

fn is_known(intentions: &[Intention], word: &str) -> bool {
    let mut phrases = intentions.iter().flat_map(|intention| &intention.phrases);
    phrases.any(|phrase| phrase.split(' ').any(|known| vocabulary::matches(known, word)))
}

/// The intentions that explain most of `words`, and all at the `required` positions. Also returns the number of words up
/// to the last one that they explain.
fn best_matches(intentions: &[Intention], words: &[String], required: &[usize]) -> Option<(Vec<Intention>, usize)> {
    let mut ranked = Vec::new();
    for intention in intentions {
        for phrase in &intention.phrases {
            let Some(positions) = positions_of(phrase, words) else { continue };
            if required.iter().all(|position| positions.contains(position)) {
                let exact_count = phrase.split(' ').filter(|known| words.iter().any(|word| word == known)).count();
                let used_count = positions.iter().max().map_or(0, |last| last + 1);
                ranked.push(((positions.len(), !intention.is_real_command, exact_count), used_count, intention));
            }
        }
    }
    let (best_rank, used_count, first) = *ranked.iter().rev().max_by_key(|(rank, ..)| *rank)?;
    if !first.is_real_command {
        return Some((vec![first.clone()], used_count));
    }
    ranked.retain(|(rank, used, _)| (*rank, *used) == (best_rank, used_count));
    ranked.dedup_by_key(|(.., intention)| &intention.why);
    Some((ranked.into_iter().map(|(.., intention)| intention.clone()).collect(), used_count))
}

/// The position of a different typed word for each word of the phrase.
fn positions_of(phrase: &str, words: &[String]) -> Option<Vec<usize>> {
    let mut positions = Vec::new();
    for known in phrase.split(' ') {
        positions.push((0..words.len()).find(|at| !positions.contains(at) && vocabulary::matches(known, &words[*at]))?);
    }
    Some(positions)
}

/// Also returns whether one of the lines has taken the arguments.
fn meaning(intentions: &[Intention], arguments: &[String]) -> (Meaning, bool) {
    let ways: Vec<&(String, String)> = intentions.iter().flat_map(|intention| &intention.ways).collect();
    let fitting: Vec<&(String, String)> =
        ways.iter().copied().filter(|(_, pattern)| filled(pattern, arguments).is_some()).collect();
    // A number or a path could be a key too, but that is less likely.
    let has_typed_fit = fitting.iter().any(|(_, pattern)| has_typed_placeholder(pattern));
    let likely = fitting.iter().filter(|(_, pattern)| !has_typed_fit || has_typed_placeholder(pattern));
    let mut lines: Vec<(&str, CommandLine)> =
        likely.filter_map(|(case, pattern)| Some((case.as_str(), filled(pattern, arguments)?))).collect();
    let takes_arguments = !lines.is_empty();
    for way @ (case, pattern) in &ways {
        let needs_arguments = pattern.split(' ').any(is_placeholder);
        if !(fitting.contains(way) || takes_arguments && needs_arguments) {
            lines.push((case, unfilled(pattern, !arguments.is_empty())));
        }
    }
    let is_only_line = lines.len() == 1;
    let mut advice = Advice::default();
    for (number, (case, line)) in lines.into_iter().take(WAYS_MAX).enumerate() {
        let line_break = if number == 0 { "" } else { "\n" };
        let label = if case.is_empty() || is_only_line { String::new() } else { format!("{case}: ") };
        advice = (advice, format!("{line_break}{label}"), line).into();
    }
    let why = match intentions {
        [only] => only.why.clone(),
        _ => "several commands fit".to_owned(),
    };
    (Meaning { why, advice }, takes_arguments)
}

fn is_placeholder(word: &str) -> bool {
    let name = word.trim_matches(['[', ']']);
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// Whether a line takes a number or a path.
fn has_typed_placeholder(pattern: &str) -> bool {
    pattern.split(' ').any(|word| is_placeholder(word) && !fits(word, "name"))
}

/// Whether a word of the user can stand for a placeholder.
fn fits(placeholder: &str, word: &str) -> bool {
    let is_path = word.contains('.') || word.starts_with('/') || word.contains("://");
    let is_data_file = [".json", ".jsonl", ".csv", ".txt", ".yaml"].iter().any(|extension| word.ends_with(extension));
    let is_yaml = [".yaml", ".yml"].iter().any(|extension| word.ends_with(extension));
    match placeholder.trim_matches(['[', ']']) {
        "N" => word.parse::<u64>().is_ok(),
        "NODE" | "NAME" => word.starts_with(char::is_alphabetic) && !word.contains(['.', '/']),
        "FILE" | "DIR" | "PATH" => is_path,
        "YAML" => is_yaml,
        "BACKUP" => is_path && !is_yaml,
        "PREFIX" => !["", "/"].contains(&word) && !word.contains('*') && !is_data_file,
        _ => true,
    }
}

/// The line with the user's arguments in place of its placeholders; none if they do not fit.
fn filled(pattern: &str, arguments: &[String]) -> Option<CommandLine> {
    let mut words: Vec<String> = pattern.split(' ').map(str::to_owned).collect();
    // The parser refuses a flag that stands twice.
    words.retain(|word| !(DRY_RUN.contains(&word.as_str()) && arguments.contains(word)));
    if arguments.iter().any(|word| ["-n", "--lines", "--tail"].contains(&word.as_str()))
        && let Some(at) = words.iter().position(|word| word == "--tail")
    {
        words.drain(at..at + 2);
    }
    let position = words.iter().position(|word| is_placeholder(word));
    let first = arguments.first()?;
    // The argument may follow an option of another tool, as in `apply -f FILE`.
    let value = if ["-f", "--file"].contains(&first.as_str()) { arguments.get(1)? } else { first };
    // Other tools take a pattern such as `user/*` where raftctl takes a prefix.
    if let Some(prefix) = first.strip_suffix('*').filter(|_| pattern.contains("PREFIX")) {
        return filled(pattern, &[&[prefix.to_owned()], &arguments[1..]].concat());
    }
    if !value.starts_with('-') && !fits(&words[position?], value) {
        return None;
    }
    words.retain(|word| !is_placeholder(word));
    let follows_option = position.is_some_and(|at| words[at - 1].starts_with('-'));
    let own = if follows_option && value != first { &arguments[1..] } else { arguments };
    let at = position.unwrap_or(words.len());
    words.splice(at..at, own.iter().cloned());
    let command = command_of(pattern);
    let (line, refusal) = habits::translated(TypedLine(words));
    let corrected = refusal.as_ref().and_then(|error| corrections::with_meant_value(error, &line));
    let is_accepted = refusal.is_none() || corrected.is_some();
    let line = corrected.unwrap_or(line);
    let rest: Vec<String> = line.0.iter().skip(command.split(' ').count()).map(|word| quoted(word)).collect();
    // Only the user's own word may choose what a command acts on.
    let has_lost_target =
        value.starts_with('-') && pattern.split(' ').any(|word| is_placeholder(word) && !word.starts_with('['));
    let is_valid = is_accepted && line.0.join(" ").starts_with(&command) && !has_lost_target;
    is_valid.then(|| raftctl(command).with(rest.join(" ")))
}

/// The words of the command with which a line begins.
fn command_of(pattern: &str) -> String {
    let words: Vec<&str> = pattern.split(' ').collect();
    let root = Cli::command();
    let is_command = |count: &usize| facts::command(&root, &words[..*count].join(" ")).is_some();
    words[..(1..=words.len()).take_while(is_command).last().unwrap_or(words.len())].join(" ")
}

/// The line with its placeholders. Optional ones are left out, unless a command that changes something would then act
/// on more than the user has named.
fn unfilled(pattern: &str, has_unused_arguments: bool) -> CommandLine {
    let command = command_of(pattern);
    let needs_target =
        has_unused_arguments && !facts::command(&Cli::command(), &command).is_some_and(facts::only_reads);
    let arguments = pattern[command.len()..].split_whitespace().filter(|word| needs_target || !word.starts_with('['));
    let shown = arguments.map(|word| match word.trim_matches(['[', ']']) {
        "YAML" | "BACKUP" => "FILE",
        other => other,
    });
    let arguments = shown.collect::<Vec<_>>().join(" ");
    raftctl(command).with(arguments)
}

/// One phrase of each entry of the table, as a user would type it.
#[cfg(test)]
pub fn first_phrases() -> impl Iterator<Item = String> {
    GUESSES.iter().map(|guess| guess.phrases[0].to_lowercase())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::error::ErrorKind;

    use super::*;

    #[test]
    fn every_line_of_the_table_is_valid() {
        for (_, pattern) in GUESSES.iter().flat_map(|guess| guess.ways) {
            let example = |word: &str| match word.trim_matches(['[', ']']) {
                "N" => "3".to_owned(),
                "DURATION" => "3s".to_owned(),
                _ if is_placeholder(word) => "x".to_owned(),
                _ => word.to_owned(),
            };
            let refusal = habits::refusal_of(&TypedLine(pattern.split(' ').map(example).collect()));
            assert!(
                refusal.as_ref().is_none_or(|error| error.kind() == ErrorKind::DisplayHelp),
                "{pattern}: {refusal:?}"
            );
        }
    }

    #[test]
    fn no_phrase_leads_to_two_entries_or_names_an_unknown_class() {
        let mut known = BTreeSet::new();
        for phrase in GUESSES.iter().flat_map(|guess| guess.phrases) {
            let words: BTreeSet<&str> = phrase.split(' ').collect();
            let is_class = |class: &&str| vocabulary::words().any(|word| vocabulary::class_of(word) == *class);
            assert!(words.iter().copied().filter(|word| is_placeholder(word)).all(|word| is_class(&word)), "{phrase}");
            assert!(words.len() <= PHRASE_WORDS_MAX && known.insert(words), "{phrase}");
        }
    }

    #[test]
    fn a_line_that_changes_something_has_a_place_for_its_target() {
        let root = Cli::command();
        for (_, pattern) in GUESSES.iter().flat_map(|guess| guess.ways) {
            let Some(command) = facts::command(&root, &command_of(pattern)) else { continue };
            let has_default_target = command.get_positionals().any(|argument| !argument.is_required_set());
            let is_harmless = facts::only_reads(command) || pattern.contains("--help") || pattern.contains("--dry-run");
            let is_of_nodes = command.get::<facts::Facts>().is_some_and(|facts| facts.place == facts::Place::Nodes);
            let has_placeholder = pattern.split(' ').any(is_placeholder);
            assert!(!(has_default_target && is_of_nodes) || is_harmless || has_placeholder, "{pattern}");
        }
    }

    #[test]
    fn no_word_of_the_vocabulary_becomes_the_name_of_a_file() {
        for word in vocabulary::words() {
            let arguments = [word.to_owned()];
            let meaning = meaning_of(&Attempt { parents: &[], word: "backup", arguments: &arguments }).unwrap();
            assert!(!meaning.advice.to_string().contains(&format!("save {word}")), "{}", meaning.advice);
        }
    }
}
