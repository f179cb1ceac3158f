//! Turns a text that is not valid YAML into one that is, with the same line numbers.

use super::super::read::refuse_brackets;
use super::super::{characters, locate, tree};
use super::{Correction, MISTAKES_MAX};

/// Repairs single lines, and leaves out each top-level key that still cannot be read. A part of such a key could have
/// another meaning than the whole.
pub(super) fn readable(text: &str, correction: &mut Correction) -> Option<String> {
    let text = characters::for_parser(text).ok()?;
    refuse_brackets("", &text).ok()?;
    // To YAML, lines such as `nodes = 3` are one long string.
    let is_readable = |text: &str| tree::read(text).is_ok_and(|value| super::text_of(&value).is_none());
    if is_readable(&text) && !text.contains("\n\u{a0}") {
        return Some(text.to_string());
    }
    let second_document = locate::second_document(&text).map(|place| place.line);
    let mut blocks: Vec<(usize, String)> = Vec::new();
    for (typed, number) in text.lines().zip(1..) {
        let line = repaired(typed);
        if line != typed {
            correction.mistakes.push((number, "expected `key: value`, indented with plain spaces".to_owned()));
        }
        let starts_block = match second_document {
            Some(start) if number >= start => number == start,
            _ => line.starts_with(char::is_alphanumeric),
        };
        match blocks.last_mut().filter(|_| !starts_block) {
            Some((_, block)) => block.extend([&line, "\n"]),
            None => blocks.push((number, line + "\n")),
        }
    }
    if blocks.len() > MISTAKES_MAX {
        return None;
    }
    let mut kept = String::new();
    for (first, block) in blocks {
        if is_readable(&format!("{kept}{block}")) {
            kept += &block;
            continue;
        }
        if let Some(list) = aligned_list(&block).filter(|list| is_readable(&format!("{kept}{list}"))) {
            correction.mistakes.push((first, "the items of this list, and their keys, should line up".to_owned()));
            kept += &list;
            continue;
        }
        let last = first + block.trim_end().matches('\n').count();
        correction.mistakes.push((first, "this part is not valid YAML, or repeats a key".to_owned()));
        correction.left_out.push(if first == last {
            format!("line {first}")
        } else {
            format!("lines {first} to {last}")
        });
        kept += &"\n".repeat(block.lines().count());
    }
    Some(kept)
}

/// A top-level key with its list, in which all items and their keys have the same indentation.
fn aligned_list(block: &str) -> Option<String> {
    let (key, items) = block.split_once('\n').filter(|(_, items)| items.trim_start().starts_with('-'))?;
    let aligned = |line: &str| match line.trim_start().strip_prefix('-') {
        Some(item) => format!("- {}\n", item.trim_start()),
        None => format!("  {}\n", line.trim_start()),
    };
    Some(format!("{key}\n{}", items.lines().map(aligned).collect::<String>()))
}

fn repaired(line: &str) -> String {
    let content = line.trim_start_matches(|one: char| one.is_whitespace() || one == '-');
    if content.starts_with("```") {
        return String::new();
    }
    let indent = line[..line.len() - content.len()].replace('\t', "  ").replace('\u{a0}', " ");
    let rest = content.trim_start_matches(|one: char| one.is_ascii_alphabetic() || one == '_');
    let key = &content[..content.len() - rest.len()];
    // An item of a list may be an address, such as `localhost:7101`.
    let may_be_key = !key.is_empty() && (!indent.contains('-') || key == "name");
    match rest.trim_start().strip_prefix([':', '=']).map(str::trim_start) {
        Some(value) if may_be_key && !value.is_empty() && !rest.starts_with(": ") => format!("{indent}{key}: {value}"),
        _ => indent + content,
    }
}
