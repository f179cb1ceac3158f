//! The rules of Raft, and the stories that scripts tell about them, read from the pages that document them.

use serde::Serialize;

/// Pages that document the rules, then the stories and scenarios. Lines of the form ``- **R47** Sentence. (§5.4.2)
/// `where` · `script` `` are read.
const DOCUMENTED: [&str; 2] =
    [include_str!("../../../raft/rules.md"), include_str!("../../../../tests/scripts/README.md")];

/// One documented rule, invariant or story.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Rule {
    pub rule: &'static str,
    pub meaning: String,
    /// Section of the paper or the thesis.
    pub source: Option<String>,
    /// The place in the code that implements it.
    pub code: Option<String>,
    pub script: Option<String>,
}

/// All documented rules and stories, in the order of the pages.
pub fn rules() -> Vec<Rule> {
    DOCUMENTED.into_iter().flat_map(str::lines).filter_map(rule_in).collect()
}

fn rule_in(line: &'static str) -> Option<Rule> {
    let (rule, rest) = line.strip_prefix("- **")?.split_once("**")?;
    // Rules, invariants, scenarios and stories.
    let digits = rule.strip_prefix(['R', 'I', 'P', 'T'])?;
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let plain = |text: &str| Some(text.trim().replace('`', "")).filter(|text| !text.is_empty());
    let (sentence, scripts) = rest.split_once(" · ").unwrap_or((rest, ""));
    let (meaning, code) = match sentence.find('`') {
        Some(at) => sentence.split_at(at),
        None => (sentence, ""),
    };
    let meaning = meaning.trim();
    let (meaning, source) = match meaning.strip_suffix(')').and_then(|text| text.rsplit_once(" (")) {
        Some((meaning, source)) => (meaning, source),
        None => (meaning, ""),
    };
    Some(Rule { rule, meaning: plain(meaning)?, source: plain(source), code: plain(code), script: plain(scripts) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_the_list_are_rules_and_nothing_else_is() {
        let rule =
            rule_in("- **R47** A sentence. (§5.4.2, thesis 3.6) `src/raft/x.rs` `tally` · `a.script` `b.script`")
                .unwrap();
        assert_eq!((rule.rule, rule.meaning.as_str()), ("R47", "A sentence."));
        assert_eq!(rule.source.as_deref(), Some("§5.4.2, thesis 3.6"));
        assert_eq!(rule.code.as_deref(), Some("src/raft/x.rs tally"));
        assert_eq!(rule.script.as_deref(), Some("a.script b.script"));
        let short = rule_in("- **T3** A story.").unwrap();
        assert_eq!((short.meaning.as_str(), short.source, short.script), ("A story.", None, None));
        for other in ["- R47 x", "## Rules", "R47 is a rule", "- **R** x", "- **R47x** x", "- **R47**"] {
            assert_eq!(rule_in(other), None, "{other}");
        }
    }

    #[test]
    fn every_rule_is_documented_once() {
        let rules = rules();
        let mut names: Vec<&str> = rules.iter().map(|rule| rule.rule).collect();
        assert!(names.len() > 20, "the list of rules was read");
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count, "a rule is documented once");
    }
}
