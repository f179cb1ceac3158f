//! The page, its security policy, and the rules of Raft that it explains.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use base64::Engine as _;
use raftctl_story::Story;
use serde::Serialize;
use serde_json::json;

/// Parts of the page's script, in the order in which they run. They share one scope. `words.js`, `headline.js`, `film.js`
/// and `world.js` never access the page, so tests run them without a browser.
const SCRIPTS: &[&str] = &[
    include_str!("elements.js"),
    include_str!("server.js"),
    include_str!("words.js"),
    include_str!("headline.js"),
    include_str!("film.js"),
    include_str!("world.js"),
    include_str!("open.js"),
    include_str!("draw.js"),
    include_str!("layout.js"),
    include_str!("stage.js"),
    include_str!("witness.js"),
    include_str!("messages.js"),
    include_str!("logs.js"),
    include_str!("events.js"),
    include_str!("tape.js"),
    include_str!("play.js"),
    include_str!("shelf.js"),
    include_str!("input.js"),
    include_str!("cards.js"),
    include_str!("picture.js"),
    include_str!("lesson.js"),
    include_str!("live.js"),
    include_str!("orders.js"),
    include_str!("buttons.js"),
    include_str!("node_card.js"),
    include_str!("client.js"),
    include_str!("challenges.js"),
];

/// The page as one file.
pub(super) static PAGE: LazyLock<String> = LazyLock::new(|| page_of(&[]));

/// The page with these scripts beside its own.
pub(super) fn page_of(added: &[&str]) -> String {
    let page = include_str!("page.html").replacen("/*page.css*/", include_str!("page.css"), 1);
    let scripts = [&SCRIPTS.concat(), &added.concat(), include_str!("start.js")].concat();
    page.replacen("/*scripts*/", &scripts, 1)
}

pub(super) static POLICY: LazyLock<String> = LazyLock::new(|| policy_of(&PAGE));

/// The page loads nothing, and only its own script and style may run.
pub(super) fn policy_of(page: &str) -> String {
    let hash = |tag: &str| {
        let digest = ring::digest::digest(&ring::digest::SHA256, inside(page, tag).as_bytes());
        base64::engine::general_purpose::STANDARD.encode(digest)
    };
    format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; connect-src 'self'; img-src data:; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        hash("script"),
        hash("style")
    )
}

/// The page with a story inside: one file that plays without a server. It opens stopped at `at_us`, if that is given.
pub fn page_with(story: &Story, rules: &RulePages, at_us: Option<u64>) -> String {
    let setup = json!({"open": "shared", "without": "", "stories": [], "rules": rules, "at": at_us});
    with_content(&PAGE, "shared", &json!({"setup": setup, "story": story.to_string()}))
}

/// A page with content inside, which needs no server: its policy lacks the parts that concern one.
pub(super) fn with_content(page: &str, id: &str, content: &serde_json::Value) -> String {
    let policy = policy_of(page).replace("; frame-ancestors 'none'", "").replace("connect-src 'self'; ", "");
    let policy = format!("<head>\n<meta http-equiv=\"Content-Security-Policy\" content=\"{policy}\">");
    with_json(&page.replacen("<head>", &policy, 1), id, content)
}

/// A page with JSON in an element, which its script reads.
pub(super) fn with_json(page: &str, id: &str, content: &serde_json::Value) -> String {
    // In this JSON, `<` occurs only inside strings. Escaped, it cannot begin markup.
    let content = content.to_string().replace('<', "\\u003c");
    page.replacen("<script>", &format!("<script type=\"application/json\" id=\"{id}\">{content}</script>\n<script>"), 1)
}

/// A rule of Raft, as the page explains it.
#[derive(Clone, Debug, Default, Serialize)]
pub struct RulePage {
    pub meaning: String,
    pub source: Option<String>,
    pub code: Option<String>,
    /// Parts of the rule that simulated nodes can break.
    pub parts: Vec<RulePart>,
    /// A story that shows what happens without the rule: its name, a space, and the part of the rule to leave out.
    pub prevents: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
pub struct RulePart {
    pub id: &'static str,
    /// What goes wrong without this part.
    #[serde(rename = "says")]
    pub consequence: &'static str,
}

impl RulePage {
    /// Adds the parts of rule `id` that simulated nodes can break.
    #[must_use]
    pub fn with_parts(mut self, id: &str) -> RulePage {
        let is_of = |part: &str| part.split('-').next() == Some(id);
        let parts = raftctl_raft::Rule::all().filter(|rule| is_of(rule.id()));
        self.parts = parts.map(|rule| RulePart { id: rule.id(), consequence: rule.consequence() }).collect();
        self
    }
}

/// Rules by their ids.
pub type RulePages = BTreeMap<String, RulePage>;

/// The content of the first element with this tag.
fn inside<'a>(page: &'a str, tag: &str) -> &'a str {
    let (open, close) = (format!("<{tag}>"), format!("</{tag}>"));
    let start = page.find(&open).expect("the page has one") + open.len();
    let length = page[start..].find(&close).expect("the element has an end");
    &page[start..start + length]
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCRIPT_LINES_MAX: usize = 400;

    #[test]
    fn the_page_is_small_and_never_turns_texts_into_markup() {
        assert!(
            PAGE.len() <= 205_000 && PAGE.contains("function goLive") && PAGE.contains("function openRule"),
            "{} bytes",
            PAGE.len()
        );
        for script in SCRIPTS {
            assert!(script.lines().count() <= SCRIPT_LINES_MAX, "{} lines", script.lines().count());
        }
        assert_eq!((PAGE.matches("<script").count(), PAGE.matches("<style").count()), (1, 1));
        for word in ["innerHTML", "outerHTML", "insertAdjacent", "document.write", "eval(", "http://", "https://"] {
            let uses = PAGE.matches(word).count();
            let allowed = usize::from(word == "http://"); // the name space of SVG
            assert!(uses <= allowed, "{word} is used {uses} times");
        }
    }

    #[test]
    fn a_rule_lists_its_parts_that_can_be_broken() {
        let parts =
            |id: &str| RulePage::default().with_parts(id).parts.into_iter().map(|part| part.id).collect::<Vec<_>>();
        assert_eq!(parts("R16"), ["R16-log", "R16-order"]);
        assert_eq!(parts("R47"), ["R47", "R47-own", "R47-self"]);
        assert!(parts("R4").is_empty());
    }
}
