//! The words of raftctl, read from the glossary.

use serde::Serialize;

use super::{page, rules};

/// The pages of the glossary, whose tables begin with `| term used here | meaning |`. Only the first page has links in
/// its rows.
const GLOSSARY: [&str; 3] = [
    include_str!("../../../../docs/reference/glossary.md"),
    include_str!("../../../learn/terms.md"),
    include_str!("../../../terms.md"),
];

/// Maximum number of words in a text that is searched for a known name.
const WORDS_MAX: usize = 6;

/// A row of the glossary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Word {
    /// One name, or several separated by commas.
    pub word: &'static str,
    pub meaning: &'static str,
}

impl Word {
    /// The meaning for a terminal: a link becomes its text, followed by its page.
    pub fn meaning_without_links(&self) -> String {
        let (mut text, mut rest) = (String::new(), self.meaning);
        while let Some((before, after)) = rest.split_once("](")
            && let (Some((plain, label)), Some((target, after))) = (before.rsplit_once('['), after.split_once(')'))
        {
            let page = target.split('#').next().unwrap_or_default();
            // Links are relative to the folder of the glossary.
            let page = page.strip_prefix("../").map_or_else(|| format!("reference/{page}"), str::to_owned);
            text.push_str(&format!("{plain}{label} (docs/{page})"));
            rest = after;
        }
        text + rest
    }
}

/// The glossary's entry for a text from the screen, such as `Quorums` or `2@2`. In a text of several words, such as
/// `configuration at 5`, the longest known name counts.
pub fn word(text: &str) -> Option<Word> {
    let text = text.trim_matches(|one: char| !one.is_alphanumeric()).to_lowercase();
    if text.split_once('@').is_some_and(|(index, term)| [index, term].iter().all(|part| part.parse::<u64>().is_ok())) {
        return word("log id");
    }
    let words: Vec<&str> = text.split_whitespace().take(WORDS_MAX + 1).collect();
    let spans = (1..=words.len().min(WORDS_MAX)).rev().flat_map(|length| words.windows(length));
    spans
        .map(|span| span.join(" "))
        .find_map(|name| entry_named(&name).or_else(|| entry_named(name.strip_suffix('s')?)))
}

/// The first name of several words in the glossary that has this word: `election timeout` for `election`.
pub fn name_with(word: &str) -> Option<&'static str> {
    rows().flat_map(|row| names(row.word)).find(|name| name.split(' ').any(|part| part.eq_ignore_ascii_case(word)))
}

fn entry_named(name: &str) -> Option<Word> {
    rows().find(|row| names(row.word).any(|known| known.eq_ignore_ascii_case(name)))
}

fn rows() -> impl Iterator<Item = Word> {
    GLOSSARY.into_iter().flat_map(str::lines).filter_map(|line| {
        let mut cells = line.strip_prefix("| ")?.strip_suffix(" |")?.split(" | ");
        let (word, meaning) = (cells.next()?, cells.next()?);
        (word != "term used here" && word != "---").then_some(Word { word, meaning })
    })
}

/// The names in a cell, without examples such as `7@3`.
fn names(word: &str) -> impl Iterator<Item = &str> {
    word.split(", ").map(|name| name.split('`').next().unwrap_or(name).trim())
}

/// The meaning of a word, a rule or an error code, in one paragraph.
pub fn meaning(text: &str) -> Option<String> {
    let code = text.trim().split('-').next().unwrap_or_default().to_uppercase();
    let error = page(&code).map(|page| format!("{}: {}", page.code, page.meaning));
    let rule = || rules().into_iter().find(|rule| rule.rule == code).map(|rule| format!("{code}: {}", rule.meaning));
    error
        .or_else(rule)
        .or_else(|| word(text).map(|found| format!("{}: {}.", found.word, found.meaning_without_links())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_explanation_has_a_markdown_link() {
        let linked = Word { word: "", meaning: "see [this](../a.md#b) and [that](c.md), not [1]" };
        assert_eq!(linked.meaning_without_links(), "see this (docs/a.md) and that (docs/reference/c.md), not [1]");
        let errors = crate::text::catalogue::pages().map(|page| format!("{} {}", page.meaning, page.action));
        let texts = rows().map(|row| row.meaning_without_links()).chain(errors);
        for text in texts.chain(rules().into_iter().map(|rule| rule.meaning)) {
            assert!(!text.contains("]("), "{text}");
        }
    }

    #[test]
    fn every_term_that_lessons_print_can_be_looked_up() {
        for (text, expected) in [
            ("quorum", "more than half"),
            ("Quorums", "more than half"),
            ("hard state", "survive a crash"),
            ("revision", "last changed a key"),
            ("configuration in force", "newest one in the log"),
            ("configuration at 5", "voters"),
            ("2@2", "index 7"),
            ("no-op", "new leader"),
            ("empty entry", "new leader"),
            ("pre-vote", "would vote"),
            ("truncated", "cut off"),
            ("applied", "up to where"),
            ("candidate", "asks for votes"),
            ("swarm", "simulated clusters"),
            ("I3", "I3: "),
            ("r53-ack", "R53: "),
            ("E0503", "E0503: "),
        ] {
            assert!(meaning(text).is_some_and(|found| found.contains(expected)), "{text}: {:?}", meaning(text));
        }
        let lessons = raftctl_learn::shipped().into_iter().flat_map(|one| one.lesson.steps).filter_map(|step| step.say);
        for text in lessons {
            for marked in text.split('*').skip(1).step_by(2) {
                assert!(word(marked).is_some(), "a lesson introduces `{marked}`, and the glossary lacks it");
            }
        }
        let on_the_page =
            "consensus, pre-vote, joins, down, paused, Election Safety, written, on disk, compacted, client, log";
        for shown in on_the_page.split(", ") {
            assert!(word(shown).is_some(), "{shown}");
        }
        assert_eq!((meaning("quux"), meaning(""), meaning("9"), meaning("here")), (None, None, None, None));
    }
}
