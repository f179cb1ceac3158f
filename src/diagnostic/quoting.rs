//! Quotes words for the shell commands in advice.

use std::path::Path;

/// A text as one word of a command line.
pub fn quoted(text: &str) -> String {
    if !text.is_empty() && is_plain(text) { text.to_owned() } else { in_quotes(text) }
}

/// A path as one word of a command that users can copy.
pub fn quoted_path(path: &Path) -> String {
    quoted(&path.display().to_string())
}

/// A path as the NODE|PATH argument of a command, which takes a word without `/` or `.` for the name of a node.
pub fn path_argument(path: &Path) -> String {
    let text = path.display().to_string();
    if text.contains(['/', '.']) && !text.starts_with('-') { quoted(&text) } else { quoted(&format!("./{text}")) }
}

/// Whether a text means itself without quotes.
pub fn is_plain(text: &str) -> bool {
    // zsh replaces `=ls` by the path of that program.
    !text.starts_with('=') && text.chars().all(|one| one.is_alphanumeric() || "_./:@%+,=-".contains(one))
}

/// The text in single quotes, where only the closing quote has a special meaning.
pub fn in_quotes(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
