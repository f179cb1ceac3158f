//! The error for a refused cluster file: the place, the source line with a caret, and a hint.

use core::fmt;

use raftctl_diagnostic::{Code, Failure};

use super::correction::Correction;
use super::locate::{Place, Step};

/// Maximum length of the part of a source line that is shown, in characters.
const SHOWN_CHARACTERS_MAX: usize = 100;

/// Why a cluster file cannot be used. `Display` writes the complete message of several lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecError {
    /// The path of the file as the user typed it, `stdin`, or the option that was wrong.
    pub origin: String,
    /// None if the error is not in a line: the file cannot be read, or an option is wrong.
    pub at: Option<Place>,
    /// The line of the file with the error. If it is long, only the part around the error.
    pub source_line: String,
    /// What is wrong, without a full stop.
    pub what: String,
    /// Text to write instead.
    pub hint: Option<String>,
    /// The path of the refused key or value. None if the error is in the syntax, an option or a missing variable.
    pub(super) path: Option<Vec<Step>>,
    pub(super) correction: Option<Box<Correction>>,
}

impl SpecError {
    /// An error in the file as a whole, or in an option.
    pub(super) fn whole(origin: &str, what: impl Into<String>) -> SpecError {
        SpecError {
            origin: origin.to_owned(),
            at: None,
            source_line: String::new(),
            what: what.into(),
            hint: None,
            path: None,
            correction: None,
        }
    }

    /// An error at a place in `text`.
    pub fn at(origin: &str, text: &str, place: Place, what: impl Into<String>) -> SpecError {
        let line = text.lines().nth(place.line.saturating_sub(1)).unwrap_or("");
        let (source_line, place) = shorten(line, place);
        SpecError { at: Some(place), source_line, ..SpecError::whole(origin, what) }
    }

    #[must_use]
    pub(super) fn hint(mut self, hint: impl Into<String>) -> SpecError {
        self.hint = Some(hint.into());
        self
    }

    /// `path:line:column`, or only the origin.
    pub fn location(&self) -> String {
        match self.at {
            Some(place) => format!("{}:{}:{}", self.origin, place.line, place.column),
            None => self.origin.clone(),
        }
    }

    /// Two lines: the source line, and the caret under the error. Empty if there is no place.
    pub fn excerpt(&self) -> String {
        let Some(place) = self.at else { return String::new() };
        let number = place.line.to_string();
        let shown = self.shown_column();
        let width = place.width.clamp(1, self.source_line.chars().count().saturating_sub(shown).max(1));
        format!(
            "{number} | {}\n{} | {}{}",
            self.source_line,
            " ".repeat(number.len()),
            " ".repeat(shown),
            "^".repeat(width)
        )
    }

    /// Column of the place in the line as it is shown, counted from 0.
    fn shown_column(&self) -> usize {
        let column = self.at.map_or(1, |place| place.column);
        match self.source_line.starts_with('…') {
            true => (SHOWN_CHARACTERS_MAX / 2).min(column),
            false => column.saturating_sub(1),
        }
    }
}

impl fmt::Display for SpecError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.location(), self.what)?;
        if self.at.is_some() {
            write!(f, "\n{}", self.excerpt())?;
        }
        if let Some(hint) = &self.hint {
            write!(f, "\nhint: {hint}")?;
        }
        Ok(())
    }
}

impl std::error::Error for SpecError {}

/// Shortens a long line to the part around the place, and replaces control characters.
fn shorten(line: &str, place: Place) -> (String, Place) {
    let plain: Vec<char> = line.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    let column = place.column.clamp(1, plain.len() + 1);
    let place = Place { column, ..place };
    if plain.len() <= SHOWN_CHARACTERS_MAX {
        return (plain.into_iter().collect(), place);
    }
    let half = SHOWN_CHARACTERS_MAX / 2;
    if column <= half {
        return (plain[..SHOWN_CHARACTERS_MAX].iter().collect::<String>() + "…", place);
    }
    let from = column - half;
    let end = (column + half).min(plain.len());
    let tail = if end < plain.len() { "…" } else { "" };
    (format!("…{}{tail}", plain[from..end].iter().collect::<String>()), place)
}

/// A cluster file that cannot be used, with its first mistake in detail, all its mistakes, and a valid file.
impl From<&SpecError> for Failure {
    fn from(error: &SpecError) -> Failure {
        let mut cause = error.what.clone();
        let excerpt = error.excerpt();
        if !excerpt.is_empty() {
            cause = format!("{cause}\n{excerpt}");
        }
        if let Some(correction) = error.correction.as_ref().filter(|correction| correction.mistakes.len() > 1) {
            cause = format!("{cause}\nall mistakes:{}", list_of_mistakes(&correction.mistakes));
        }
        let failure = Failure::new(Code::InvalidFile, format!("cannot use {}", error.location())).cause(cause);
        error.hint.clone().into_iter().chain(error.correction.as_deref().map(proposal)).fold(failure, Failure::or_try)
    }
}

/// One line for each different mistake. Each begins with a line break.
fn list_of_mistakes(mistakes: &[(usize, String)]) -> String {
    let mut text = String::new();
    for (position, (_, what)) in mistakes.iter().enumerate() {
        if mistakes[..position].iter().all(|(_, earlier)| earlier != what) {
            let same = mistakes.iter().filter(|(_, other)| other == what);
            let mut lines: Vec<String> = same.map(|(line, _)| line.to_string()).collect();
            lines.dedup();
            text += &format!("\n  line{} {}: {what}", if lines.len() == 1 { "" } else { "s" }, lines.join(", "));
        }
    }
    text
}

/// The file comes last, so that users and scripts can copy all remaining lines.
fn proposal(Correction { left_out, file, may_need_hosts, .. }: &Correction) -> String {
    let mut text = String::new();
    if *may_need_hosts {
        text += "a node on another machine also needs `host`, its SSH destination\n";
    }
    if !left_out.is_empty() {
        text += &format!(
            "left out below: {}\n`raftctl config init` writes a file that explains every key\n",
            left_out.join(", ")
        );
    }
    format!("{text}this file is valid:\n{}", file.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_caret_stands_under_the_place_even_in_a_long_line() {
        let long = format!("{}X{}", "a".repeat(300), "b".repeat(300));
        let error = SpecError::at("f", &long, Place { line: 1, column: 301, width: 1 }, "wrong");
        let excerpt = error.excerpt();
        let lines: Vec<Vec<char>> = excerpt.lines().map(|line| line.chars().collect()).collect();
        let caret = lines[1].iter().position(|c| *c == '^').unwrap();
        assert_eq!(lines[0][caret], 'X');
        assert!(lines[0].len() < 120);
        assert_eq!(error.location(), "f:1:301");
    }
}
