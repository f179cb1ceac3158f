//! Splits the text before the cursor into words, and quotes values as words, by the rules of each shell.
//!
//! Keys may contain any text, and any client that may write chooses them. A completed value is always one word that
//! stands for exactly that value: the shell runs, expands and cuts off nothing in it.

use raftctl_cluster::quoting::in_quotes;

use super::expansion::Expansion;

/// A command line of bash up to the cursor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Typed {
    /// The meaning of the words, from the command to the word at the cursor.
    pub words: Vec<String>,
    /// The word at the cursor as the user typed it.
    pub last: String,
    /// The quote that is still open at the cursor.
    pub open: Option<char>,
    /// Whether the word at the cursor is the file after a `<` or `>`.
    pub is_redirection: bool,
}

/// Characters that a backslash escapes within single and within double quotes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Quoting {
    in_single: &'static str,
    in_double: &'static str,
}

/// bash and zsh.
pub(super) const POSIX: Quoting = Quoting { in_single: "", in_double: "\\\"$`" };
pub(super) const FISH: Quoting = Quoting { in_single: "\\'", in_double: "\\\"$" };

/// The meaning of a word; its last quote may still be open.
fn unquoted(word: &str, quoting: Quoting) -> String {
    let mut text = String::new();
    let mut open = None;
    let mut characters = word.chars().peekable();
    while let Some(one) = characters.next() {
        let escapes = match open {
            None => true,
            Some('\'') => characters.peek().is_some_and(|next| quoting.in_single.contains(*next)),
            Some(_) => characters.peek().is_some_and(|next| quoting.in_double.contains(*next)),
        };
        match (one, open) {
            ('\\', _) if escapes => text.extend(characters.next()),
            ('\'' | '"', None) => open = Some(one),
            (_, Some(quote)) if one == quote => open = None,
            _ => text.push(one),
        }
    }
    text
}

/// What the command gets for a word: `unquoted`, with a leading `~/` or `$HOME/` filled in.
pub(super) fn meaning(word: &str, quoting: Quoting) -> String {
    let text = unquoted(word, quoting);
    match Expansion::of(word) {
        Some(expansion) => expansion.expand(&text),
        None => text,
    }
}

impl Typed {
    pub(super) fn read(line: &str) -> Typed {
        let mut typed = Typed::default();
        let (mut start, mut is_escaped) = (0, false);
        for (at, one) in line.char_indices() {
            match (one, typed.open) {
                _ if is_escaped => is_escaped = false,
                ('\\', None | Some('"')) => is_escaped = true,
                ('\'' | '"', None) => typed.open = Some(one),
                (_, Some(quote)) if one == quote => typed.open = None,
                (' ' | '\t' | '\n' | '<' | '>' | ';' | '|' | '&' | '(', None) => {
                    typed.end_word(&line[start..at], one);
                    start = at + 1;
                }
                _ => {}
            }
        }
        typed.last = line[start..].to_owned();
        typed.words.push(meaning(&typed.last, POSIX));
        typed
    }

    /// Adds the word before `separator`; the word may be empty.
    fn end_word(&mut self, word: &str, separator: char) {
        let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
        let is_target = std::mem::take(&mut self.is_redirection);
        match separator {
            // `>&2` and `>|file` continue after this character.
            '&' | '|' if is_target && word.is_empty() => self.is_redirection = true,
            ';' | '|' | '&' | '(' => self.words.clear(),
            _ if word.is_empty() => self.is_redirection = is_target,
            // The number in `2>file` is not a word.
            '<' | '>' if is_number => {}
            // Assignments before a command do not belong to its words.
            _ if is_target || self.words.is_empty() && word.contains('=') => {}
            _ => self.words.push(meaning(word, POSIX)),
        }
        self.is_redirection |= matches!(separator, '<' | '>');
    }

    /// The texts with which bash should replace `replaced`, so that the word at the cursor means one of `values`.
    ///
    /// Bash replaces only the text after the last `:`, `=` or open quote of a word, and of several answers it inserts
    /// only the common prefix. So special characters are in quotes, not after backslashes: the prefix could end between
    /// a backslash and the character that it escapes.
    pub(super) fn replacements(&self, replaced: &str, values: &[String]) -> Vec<String> {
        let Some(kept) = self.last.strip_suffix(replaced) else { return Vec::new() };
        // A beginning that the shell expands is inserted again as it was typed: quotes would change its meaning.
        let start = Expansion::of(&self.last).map(|expansion| expansion.typed).unwrap_or_default();
        let start = start.strip_prefix(kept).unwrap_or_default();
        let before = meaning(&format!("{kept}{start}"), POSIX);
        let rests: Vec<&str> = values.iter().filter_map(|value| value.strip_prefix(&before)).collect();
        if self.open.is_some() {
            let word = |rest: &str| {
                let mut word = quoted(rest, self.open == Some('"'));
                word.insert_str(1, start);
                word
            };
            return rests.into_iter().map(word).collect();
        }
        let home = if start.matches('"').count() == 1 { format!("{start}\"") } else { start.to_owned() };
        let typed = self.words.last().map_or(0, |word| word.len().saturating_sub(before.len()));
        let has_longer_prefix = shared_beginning(&rests).len() > typed;
        let any_needs_quotes = !rests.iter().all(|rest| is_plain(rest));
        let mut quoted_count = 0;
        let word = |rest: &&str| {
            if has_longer_prefix && any_needs_quotes {
                return home.clone() + &quoted(rest, false);
            }
            if is_plain(rest) {
                return format!("{home}{rest}");
            }
            // The values have only the typed text in common, so bash must insert nothing. It inserts nothing if the
            // answers begin with different quotes.
            quoted_count += 1;
            home.clone() + &quoted(rest, quoted_count == 2)
        };
        rests.iter().map(word).collect()
    }
}

fn shared_beginning<'a>(texts: &[&'a str]) -> &'a str {
    let Some((first, others)) = texts.split_first() else { return "" };
    let length = |other: &&str| {
        let both = first.char_indices().zip(other.chars());
        both.take_while(|((_, one), two)| one == two).last().map_or(0, |((at, one), _)| at + one.len_utf8())
    };
    &first[..others.iter().map(length).min().unwrap_or(first.len())]
}

/// Whether a word means itself without quotes, in every shell and at every position in a word.
pub(super) fn is_plain(word: &str) -> bool {
    word.chars().all(|one| one.is_alphanumeric() || "_./:@%+=-".contains(one))
}

/// The text in single quotes, or in double quotes if the word has begun with one.
fn quoted(text: &str, in_double: bool) -> String {
    if !in_double {
        return in_quotes(text);
    }
    let mut word = "\"".to_owned();
    for one in text.chars() {
        match one {
            // Bash would keep a backslash before `!`.
            '"' | '\\' | '$' | '`' | '!' => word.extend(["\"'", one.encode_utf8(&mut [0; 4]), "'\""]),
            _ => word.push(one),
        }
    }
    word + "\""
}

/// A word for PowerShell, which reads typographic quotes as quotes, too.
pub(super) fn for_powershell(value: &str) -> String {
    if is_plain(value) && !value.starts_with('@') {
        return value.to_owned();
    }
    let mut word = "'".to_owned();
    for one in value.chars() {
        word.extend([one].repeat(if matches!(one, '\'' | '\u{2018}'..='\u{201b}') { 2 } else { 1 }));
    }
    word + "'"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        Typed::read(line).words
    }

    #[test]
    fn a_line_is_split_up_to_the_cursor_even_within_a_quote() {
        assert_eq!(words("raftctl get "), ["raftctl", "get", ""]);
        assert_eq!(words("raftctl --cluster=demo get user:1"), ["raftctl", "--cluster=demo", "get", "user:1"]);
        assert_eq!(words(r#"raftctl get 'a b'\''"c" d'"#), ["raftctl", "get", "a b'\"c\" d"]);
        assert_eq!(words(r#"raftctl get "a\"\x b"#), ["raftctl", "get", "a\"\\x b"]);
        assert_eq!(words("A=1 B='x y' raftctl get a\\"), ["raftctl", "get", "a"]);
        assert_eq!(words("ls | raftctl 2>&1 >out get k"), ["raftctl", "get", "k"]);
        assert_eq!(words(""), [""]);
        let redirected = Typed::read("raftctl scan >> ou");
        assert_eq!((redirected.words.last().map(String::as_str), redirected.is_redirection), (Some("ou"), true));
        assert_eq!(Typed::read("raftctl get \"a 'b").open, Some('"'));
        assert_eq!(unquoted(r"'it\'s' \$x", FISH), "it's $x");
    }

    /// The answers that bash gets when the user presses Tab; `replaced` is the part of the line that they replace.
    fn completed(line: &str, replaced: &str, values: &[&str]) -> Vec<String> {
        let values: Vec<String> = values.iter().map(|value| (*value).to_owned()).collect();
        Typed::read(line).replacements(replaced, &values)
    }

    #[test]
    fn a_completed_value_is_quoted_as_one_word() {
        assert_eq!(completed("raftctl get jo", "jo", &["job/1;touch ran"]), ["'job/1;touch ran'"]);
        assert_eq!(completed("raftctl get user:", "", &["user:17", "user:18"]), ["17", "18"]);
        assert_eq!(completed("raftctl get user:'a", "a", &["user:a b"]), ["'a b'"]);
        assert_eq!(completed("raftctl --cluster=d", "d", &["--cluster=demo"]), ["demo"]);
        assert_eq!(completed("raftctl get \"a", "a", &["a$(x)!"]), ["\"a\"'$'\"(x)\"'!'\"\""]);
        assert_eq!(completed("raftctl get '~/a", "~/a", &["~/a b"]), ["'~/a b'"]);
        for value in ["it's", "$(touch ran)", "`touch ran`", "a\"b", "~x", "#x", "*", "a\\", "\\'", "!!", "{a,b}"] {
            for (line, replaced) in [("raftctl get ", ""), ("raftctl get '", ""), ("raftctl get \"", "")] {
                let answer = completed(line, replaced, &[value]).remove(0);
                // The answer begins with the quote that is already open. Readline does not insert that quote again.
                let whole = line.trim_end_matches(['\'', '"']).to_owned() + &answer;
                assert_eq!(words(&whole).last().map(String::as_str), Some(value), "{whole}");
                assert_eq!(Typed::read(&whole).open, None, "{whole}");
            }
        }
    }

    #[test]
    fn quoted_completions_have_the_same_common_prefix_as_their_values() {
        assert_eq!(completed("raftctl get a", "a", &["ab c", "ab;d", "abe"]), ["'ab c'", "'ab;d'", "'abe'"]);
        assert_eq!(completed("raftctl get a", "a", &["a c", "a;d", "ab"]), ["'a c'", "\"a;d\"", "ab"]);
        assert_eq!(completed("raftctl get 'a", "a", &["a c", "a'd"]), ["'a c'", r"'a'\''d'"]);
    }

    #[test]
    fn powershell_gets_its_own_quotes() {
        assert_eq!(for_powershell("user:17"), "user:17");
        assert_eq!(for_powershell("a'b\u{2019};$(x)"), "'a''b\u{2019}\u{2019};$(x)'");
    }
}
