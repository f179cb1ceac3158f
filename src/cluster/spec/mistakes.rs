//! Recognises common mistakes in YAML that the parser does not explain, and suggests the corrected line.

use std::net::SocketAddr;

use super::locate::Place;

/// A mistake in a line, and how to correct it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    pub place: Place,
    pub what: &'static str,
    pub hint: String,
}

/// Number of lines that are checked before the one where the parser failed. The parser may notice a mistake only later.
const LINES_BEFORE: usize = 3;

/// Longest line that is checked. The time of the search grows with the square of the length.
const LINE_BYTES_MAX: usize = 4_096;

/// The first mistake near the line where the parser failed.
pub fn near(text: &str, line: usize) -> Option<Mistake> {
    let lines = text.lines().zip(1..).skip(line.saturating_sub(LINES_BEFORE + 1)).take(LINES_BEFORE + 2);
    lines.filter(|(line, _)| line.len() <= LINE_BYTES_MAX).find_map(|(line, number)| {
        let (what, at, width, corrected) =
            [indentation, blank, address, variable, title].into_iter().find_map(|mistake| mistake(line))?;
        let place = Place { line: number, column: line[..at].chars().count() + 1, width };
        let hint = match corrected.is_empty() {
            true => "remove the line".to_owned(),
            false => format!("write `{corrected}`"),
        };
        Some(Mistake { place, what, hint })
    })
}

/// Tags that only name the type that a value has anyway.
const PLAIN_TAGS: [&str; 7] = ["!!str", "!!int", "!!float", "!!bool", "!!null", "!!seq", "!!map"];

/// The place of the first tag that changes the meaning of a value, such as `!!binary` or `!env`, in a text that is valid
/// YAML. The parser drops such tags without an error.
pub fn tag(text: &str) -> Option<Place> {
    // `@` may stand wherever `!` is a plain character, but not where `!` begins a tag. So the parser finds the tag.
    let (mut changed, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find('!') {
        let word_ends =
            |tag: &&str| rest[at..].strip_prefix(*tag).is_some_and(|end| end.starts_with(char::is_whitespace));
        let plain = PLAIN_TAGS.into_iter().find(word_ends);
        changed.extend([&rest[..at], plain.unwrap_or("@")]);
        rest = &rest[at + plain.map_or(1, str::len)..];
    }
    if changed.is_empty() {
        return None;
    }
    let found = serde_yaml::from_str::<serde::de::IgnoredAny>(&(changed + rest)).err()?.location()?;
    Some(Place { line: found.line(), column: found.column(), width: 1 })
}

/// Description, byte offset, width, and the corrected line. If the latter is empty, the line should be removed.
type Found = (&'static str, usize, usize, String);

fn indentation(line: &str) -> Option<Found> {
    let content = line.trim_start();
    if content.starts_with("```") {
        return Some(("this line is Markdown, and not YAML", 0, content.len(), String::new()));
    }
    let indent = &line[..line.len() - content.len()];
    let at = indent.find(|one| one != ' ').filter(|_| !content.is_empty())?;
    let what = match indent[at..].starts_with('\t') {
        true => "this line is indented with a tab, but YAML only allows spaces",
        false => "this line is indented with a non-standard space, which YAML does not allow",
    };
    let indent: String = indent.chars().map(|one| if one == '\t' { "  " } else { " " }).collect();
    Some((what, at, 1, indent + content))
}

/// A no-break space after a colon, as in text copied from web pages.
fn blank(line: &str) -> Option<Found> {
    let is_odd = |one: char| one.is_whitespace() && !one.is_ascii();
    let at = line.match_indices(':').find(|(at, _)| line[at + 1..].starts_with(is_odd))?.0 + 1;
    let corrected = format!("{} {}", &line[..at], line[at..].trim_start());
    Some((
        "there is a non-standard space after the colon, which YAML does not allow",
        at,
        1,
        corrected.trim().to_owned(),
    ))
}

/// Words at the start of a line that are not a key. Only evident prose may become a comment: without its line `else`, a
/// transaction would run both branches.
fn title(line: &str) -> Option<Found> {
    let line = Some(line.trim_end()).filter(|line| line.starts_with(char::is_alphanumeric))?;
    let (word, rest) = line.split_at(line.find(|one: char| !one.is_alphanumeric() && one != '_').unwrap_or(line.len()));
    let (key, value) = (word.to_lowercase(), rest.trim_start_matches([' ', '=', ':']));
    let is_branch = ["if", "then", "else"].contains(&key.as_str());
    let has_key = line.contains(": ") || line.contains(":\t") || line.ends_with(':');
    if has_key && (!is_branch || rest.trim_start().starts_with(':')) {
        return None;
    }
    let is_prose = word != key
        && word != word.to_uppercase()
        && rest.starts_with(' ')
        && rest.chars().all(|one| one.is_alphabetic() || " ,.'".contains(one));
    let corrected = match key.as_str() {
        _ if is_branch && value.starts_with('{') => format!("{key}: [{value}]"),
        "if" if !value.is_empty() && !value.starts_with(['[', '#']) => CONDITION.to_owned(),
        _ if rest.starts_with('(') => CONDITION.to_owned(),
        "put" => "then: [{op: put, key: KEY, value: VALUE}]".to_owned(),
        "del" | "delete" => "then: [{op: delete, key: KEY}]".to_owned(),
        "get" => "then: [{op: get, key: KEY}]".to_owned(),
        _ if is_prose && !is_branch && !SETTINGS.contains(&key.as_str()) => format!("# {line}"),
        _ if rest.is_empty() || rest.starts_with([' ', '=', ':']) => format!("{key}: {value}").trim_end().to_owned(),
        _ => "KEY: VALUE".to_owned(),
    };
    Some(("this line is neither a key with a colon nor a comment", 0, line.chars().count(), corrected))
}

/// The form of a condition in a transaction.
const CONDITION: &str = "if: [{key: KEY, value: VALUE}]";

/// Keys of a cluster file whose values may look like prose.
const SETTINGS: [&str; 7] = ["cluster", "nodes", "etcd", "etcd_name", "http", "program", "witness"];

/// A variable without quotes in `{…}` or `[…]`, such as `{listen: 127.0.0.1:${PORT}}`: its brace ends the mapping.
fn variable(line: &str) -> Option<Found> {
    let at = line.find("${")?;
    let before = &line[..at];
    let is_flow = before.matches(['{', '[']).count() > before.matches(['}', ']']).count();
    let start = before.rfind([' ', ',', '{', '[']).map_or(0, |blank| blank + 1);
    let mut end = at;
    while line[end..].starts_with('$') {
        end += if line[end..].starts_with("${") { line[end..].find('}')? + 1 } else { 1 };
        end += line[end..].find([',', '}', ']', ' ', '$']).unwrap_or(line.len() - end);
    }
    let value = &line[start..end];
    let is_bare = is_flow && !value.starts_with(['"', '\'']);
    let corrected = format!("{}\"{value}\"{}", &line[..start], &line[end..]).trim().to_owned();
    let what = "a value with a variable between braces needs quotes";
    is_bare.then(|| (what, start, value.chars().count(), corrected))
}

/// An IPv6 address without quotes, such as `[::1]:7101`.
fn address(line: &str) -> Option<Found> {
    line.match_indices('[').find_map(|(at, _)| {
        let end = line[at..].find([' ', ',', '}']).map_or(line.len(), |length| at + length);
        let address = &line[at..end];
        let is_bare = !line[..at].ends_with(['"', '\'']) && address.parse::<SocketAddr>().is_ok();
        let corrected = || format!("{}\"{address}\"{}", &line[..at], &line[end..]).trim().to_owned();
        let what = "an IPv6 address needs quotes, because a bracket starts a list";
        is_bare.then(|| (what, at, address.len(), corrected()))
    })
}
