//! Completion for the TAB key: words that are possible at the cursor, or keys that begin with the typed text.
//!
//! Only the text before the cursor counts. This module sends no requests to the cluster.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use raftctl_cli_shared::base::arguments::CONSISTENCIES;
use raftctl_cli_shared::text::words;
use raftctl_cluster::quoting::is_plain;

use super::command;

/// The possible completions at the cursor.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Completions {
    /// One of these, in the form in which it is typed.
    Words(Vec<String>),
    /// A key with this beginning.
    Keys(Vec<u8>),
}

/// The start of the word at the end of `before`, and its possible completions.
pub(super) fn completions(before: &str, nodes: &[String]) -> (usize, Completions) {
    let start = start_of_last_word(before);
    let (typed, current) = before.split_at(start);
    let nothing = Completions::Words(Vec::new());
    let Ok(typed) = words::split(typed.replace('\\', "\\\\").as_bytes()) else { return (start, nothing) };
    let typed: Vec<String> = typed.into_iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let completions = match typed.split_first() {
        None => words_beginning(first_words(), current),
        Some((first, rest)) => match first.strip_prefix('\\') {
            Some(name) if rest.is_empty() => words_beginning(meta_arguments(name, nodes), current),
            Some(_) => nothing,
            None => argument(first, rest, current, nodes),
        },
    };
    (start, completions)
}

/// A key as a word of a line; none when it cannot be typed.
pub(super) fn quoted(key: &str) -> Option<String> {
    if key.is_empty() || key.starts_with('-') {
        return None;
    }
    if is_plain(key) {
        return Some(key.to_owned());
    }
    Some(match key.contains('\'') {
        false => format!("'{key}'"),
        true => format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\"")),
    })
}

fn first_words() -> Vec<String> {
    let metas = command::META.iter().map(|(name, ..)| format!("\\{name}"));
    command::verbs().into_iter().chain(metas).collect()
}

fn meta_arguments(name: &str, nodes: &[String]) -> Vec<String> {
    let words = |list: &[&str]| list.iter().map(|word| (*word).to_owned()).collect();
    match name {
        "consistency" => words(CONSISTENCIES),
        "timing" | "history" => words(&["on", "off"]),
        "node" => nodes.iter().cloned().chain(["leader".to_owned(), "off".to_owned()]).collect(),
        "help" => {
            command::verbs().into_iter().chain(command::META.iter().map(|(name, ..)| format!("\\{name}"))).collect()
        }
        _ => Vec::new(),
    }
}

/// The possible arguments after a command and `rest`.
fn argument(verb: &str, rest: &[String], current: &str, nodes: &[String]) -> Completions {
    let definition = command::definition();
    let Some(verb) = definition.find_subcommand(verb) else { return Completions::Words(Vec::new()) };
    let takes_value = |flag: &str| {
        let flag = flag.strip_prefix("--").filter(|name| !name.contains('='));
        let found = |name: &str| verb.get_arguments().find(|one| one.get_long() == Some(name));
        flag.and_then(found).is_some_and(|one| one.get_action().takes_values())
    };
    if let Some(flag) = rest.last().filter(|last| takes_value(last)) {
        return match flag.as_str() {
            "--consistency" => words_beginning(CONSISTENCIES.iter().map(|word| (*word).to_owned()).collect(), current),
            "--node" => words_beginning(nodes.iter().cloned().chain(["leader".to_owned()]).collect(), current),
            "--prefix" => keys(current),
            _ => Completions::Words(Vec::new()),
        };
    }
    if current.starts_with('-') {
        let flags = verb.get_arguments().filter_map(|one| one.get_long()).map(|name| format!("--{name}"));
        return words_beginning(flags.collect(), current);
    }
    let is_value = |at: usize| at > 0 && takes_value(&rest[at - 1]);
    let has_key = (0..rest.len()).any(|at| !rest[at].starts_with('-') && !is_value(at));
    match has_key || verb.get_positionals().next().is_none() {
        true => Completions::Words(Vec::new()),
        false => keys(current),
    }
}

fn keys(current: &str) -> Completions {
    match unquoted(current) {
        Some(prefix) => Completions::Keys(prefix),
        None => Completions::Words(Vec::new()),
    }
}

/// Words that begin with `current`, each followed by a blank.
fn words_beginning(words: Vec<String>, current: &str) -> Completions {
    Completions::Words(words.into_iter().filter(|word| word.starts_with(current)).map(|word| word + " ").collect())
}

/// The meaning of a word that is not complete, with its last quote still open.
fn unquoted(current: &str) -> Option<Vec<u8>> {
    let closed = ["", "'", "\""].iter().find_map(|end| words::split(format!("{current}{end}").as_bytes()).ok())?;
    match closed.len() {
        0 => Some(Vec::new()),
        1 => closed.into_iter().next().map(OsString::into_vec),
        _ => None,
    }
}

/// Start of the text after the last blank that is neither quoted nor escaped.
fn start_of_last_word(text: &str) -> usize {
    let (mut start, mut quote, mut is_escaped) = (0, None, false);
    for (at, one) in text.char_indices() {
        match (one, quote) {
            _ if is_escaped => is_escaped = false,
            ('\\', None | Some('"')) => is_escaped = true,
            ('\'' | '"', None) => quote = Some(one),
            (_, Some(open)) if one == open => quote = None,
            (' ' | '\t', None) => start = at + 1,
            _ => {}
        }
    }
    start
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(before: &str) -> Vec<String> {
        match completions(before, &["n1".to_owned(), "n2".to_owned()]).1 {
            Completions::Words(words) => words,
            Completions::Keys(prefix) => panic!("{before:?} wants keys with {prefix:?}"),
        }
    }

    fn key_at(before: &str) -> (usize, String) {
        match completions(before, &[]) {
            (start, Completions::Keys(prefix)) => (start, String::from_utf8(prefix).unwrap()),
            (_, Completions::Words(words)) => panic!("{before:?} wants words {words:?}"),
        }
    }

    #[test]
    fn the_first_word_is_a_command() {
        assert_eq!(words("pu"), ["put "]);
        assert_eq!(words("\\st"), ["\\status "]);
        assert!(words("").len() > 15);
        assert_eq!(words("\\consistency l"), ["linearizable ", "lease "]);
        assert_eq!(words("\\node n"), ["n1 ", "n2 "]);
        assert_eq!(words("\\help \\ti"), ["\\timing "]);
        assert!(words("\\status x").is_empty());
    }

    #[test]
    fn keys_flags_and_their_values_are_completed_after_a_command() {
        assert_eq!(key_at("put us"), (4, "us".to_owned()));
        assert_eq!(key_at("get "), (4, String::new()));
        assert_eq!(key_at("put --ttl 3s k"), (13, "k".to_owned()));
        assert_eq!(key_at("watch --prefix u"), (15, "u".to_owned()));
        assert!(words("put k v").is_empty(), "a value is not completed");
        assert!(words("txn x").is_empty());
        assert_eq!(words("put k v --tt"), ["--ttl "]);
        assert_eq!(words("get k --consistency s"), ["stale "]);
        assert_eq!(words("get k --node l"), ["leader "]);
    }

    #[test]
    fn keys_are_quoted_so_that_they_come_back_as_one_word() {
        assert_eq!(key_at("get 'a b"), (4, "a b".to_owned()));
        assert_eq!(key_at("get a\\ b"), (4, "a b".to_owned()));
        for key in ["plain/key.1", "a b", "it's", "a\"b'c\\d", "a'\\\"b", "#x", "grün"] {
            let line = format!("get {}", quoted(key).unwrap());
            assert_eq!(super::words::split(line.as_bytes()).unwrap()[1].to_str(), Some(key), "{line}");
        }
        assert_eq!((quoted(""), quoted("-f")), (None, None));
    }
}
