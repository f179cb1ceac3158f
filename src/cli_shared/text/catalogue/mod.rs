//! Every error code with its page, read from `errors.md`: what it means and what to do.

mod rules;
mod words;

use std::sync::LazyLock;

use raftctl_diagnostic::Code;

pub use raftctl_diagnostic::Exit;
pub use rules::{Rule, rules};
pub use words::{Word, meaning, name_with, word};

/// What `raftctl explain CODE` prints.
#[derive(Clone, Copy, Debug)]
pub struct Page {
    /// `E` and four digits; the first two name the area.
    pub code: &'static str,
    pub title: &'static str,
    /// What happened, and why raftctl reacts like this.
    pub meaning: &'static str,
    /// What the user can do, with commands.
    pub action: &'static str,
    /// The usual exit code.
    pub exit: Exit,
}

/// All pages. Each page is a heading and the lines that `raftctl explain` prints.
const MANUAL: &str = include_str!("errors.md");

static PAGES: LazyLock<Vec<Page>> = LazyLock::new(|| {
    let texts = MANUAL.split("\n### ").skip(1);
    texts.map(|text| page_in(text).unwrap_or_else(|| panic!("this is no page of an error: {text}"))).collect()
});

fn page_in(text: &'static str) -> Option<Page> {
    let mut paragraphs = text.split("\n\n");
    let (code, title) = paragraphs.next()?.split_once(": ")?;
    let meaning = paragraphs.next()?;
    let (action, exit) = paragraphs.next()?.strip_prefix("What to do: ")?.split_once("\nUsual exit code: ")?;
    let exit = Code::parse(code).map(Code::exit).filter(|usual| exit.trim() == usual.code().to_string())?;
    Some(Page { code, title, meaning, action, exit })
}

pub fn page(code: &str) -> Option<&'static Page> {
    pages().find(|page| page.code == code)
}

pub fn pages() -> impl Iterator<Item = &'static Page> {
    PAGES.iter()
}

/// Every code and rule that has a page, with its subject.
pub fn codes() -> Vec<(&'static str, String)> {
    let errors = pages().map(|page| (page.code, page.title.to_owned()));
    errors.chain(rules().into_iter().map(|rule| (rule.rule, rule.meaning))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_in_order_and_in_their_area() {
        let codes: Vec<&str> = pages().map(|page| page.code).collect();
        assert!(codes.windows(2).all(|pair| pair[0] < pair[1]), "codes are in order and unique: {codes:?}");
        for area in MANUAL.split("\n## ").skip(1) {
            let (start, pages) = area.split_once(": ").expect("an area has a number");
            for page in pages.split("\n### ").skip(1) {
                assert!(page.starts_with(start) && page.find(':') == Some(5), "{page} is in area {start}");
            }
        }
    }

    #[test]
    fn every_page_says_something() {
        for page in pages() {
            for text in [page.title, page.meaning, page.action] {
                assert!(text.len() > 10 && text == text.trim(), "{}: {text:?}", page.code);
            }
            assert!(!page.title.ends_with('.'), "{}: a title has no full stop", page.code);
            assert!(page.meaning.ends_with('.'), "{}: a meaning is a sentence", page.code);
        }
    }

    #[test]
    fn no_advice_begins_with_deleting_data() {
        let deletes =
            |text: &str| ["delet", "--purge", "--fresh", "rm -"].iter().any(|word| text.to_lowercase().contains(word));
        for page in pages() {
            assert!(!deletes(page.action.split(". ").next().unwrap_or_default()), "{}: {}", page.code, page.action);
        }
    }

    /// A page whose exit code is not that of its code cannot be read at all.
    #[test]
    fn every_code_has_a_page() {
        let codes: Vec<&str> = Code::ALL.iter().map(|code| code.as_str()).collect();
        assert_eq!(pages().map(|page| page.code).collect::<Vec<_>>(), codes);
    }
}
