//! Lays out the examples of a help text so that a shell takes them as they are printed.
//!
//! In the source, an example is one line below `Examples:`, and two blanks separate it from its description.

use unicode_width::UnicodeWidthStr as _;

const HEADING: &str = "Examples:\n";
const INDENT: &str = "  ";
const CONTINUED_INDENT: &str = "      ";
const CONTINUATION: &str = " \\";

/// The text with its examples fitted to `width`. Each blank in them becomes `blank`.
pub fn laid_out(text: &str, width: usize, blank: &str) -> String {
    let Some((before, rest)) = text.split_once(HEADING) else { return text.to_owned() };
    let (list, after) = rest.split_at(rest.find("\n\n").unwrap_or(rest.len()));
    let mut lines = Vec::new();
    let mut follows_described = false;
    for example in list.lines().map(str::trim) {
        let (command, description) = match example.strip_prefix("# ") {
            Some(remark) => ("", remark),
            None => example.split_once("  ").unwrap_or((example, "")),
        };
        // Otherwise the last description would seem to cover this line, too.
        if follows_described && (description.is_empty() || command.is_empty()) {
            lines.push(String::new());
        }
        follows_described = !command.is_empty() && !description.is_empty();
        lines.extend(comment_lines(description, width));
        lines.extend(command_lines(command, width));
    }
    format!("{before}{HEADING}{}{after}", lines.join("\n").replace(' ', blank))
}

/// An interactive zsh has no comments by default. So a description never follows its command, where it would become
/// arguments, and it has nothing that opens a quote or runs a second command.
fn comment_lines(description: &str, width: usize) -> Vec<String> {
    let harmless = description.replace(';', ",").replace('\'', "’").replace(['`', '"'], "");
    let start = format!("{INDENT}# ");
    fill(harmless.split_whitespace(), &start, &start, width)
}

/// A word that is longer than a line stays whole. The terminal wraps it without adding a line break.
fn command_lines(command: &str, width: usize) -> Vec<String> {
    let fits = INDENT.len() + command.width() <= width;
    let room = if fits { width } else { width.saturating_sub(CONTINUATION.len()) };
    let mut lines = fill(pieces(command).into_iter(), INDENT, CONTINUED_INDENT, room);
    lines.iter_mut().rev().skip(1).for_each(|line| line.push_str(CONTINUATION));
    lines
}

/// The parts of a command between which a line may end: never inside quotes, and not before the value of an option.
fn pieces(command: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut quote = None;
    for (position, sign) in command.char_indices() {
        match (quote, sign) {
            (None, '\'' | '"') => quote = Some(sign),
            (Some(open), _) if open == sign => quote = None,
            (None, ' ') => {
                let piece = &command[start..position];
                let is_option = piece.starts_with('-') && !piece.contains(' ');
                if !is_option || command[position + 1..].starts_with(['-', '|', '&']) {
                    pieces.push(piece);
                    start = position + 1;
                }
            }
            _ => {}
        }
    }
    pieces.extend(Some(&command[start..]).filter(|piece| !piece.is_empty()));
    pieces
}

fn fill<'a>(pieces: impl Iterator<Item = &'a str>, first_start: &str, start: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for piece in pieces {
        match lines.last_mut() {
            Some(line) if line.width() + 1 + piece.width() <= width => *line = format!("{line} {piece}"),
            Some(_) => lines.push(format!("{start}{piece}")),
            None => lines.push(format!("{first_start}{piece}")),
        }
    }
    lines
}
