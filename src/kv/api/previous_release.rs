//! What 0.6.0 sends or reads in place of values. Only this module reads raftctl's own English.
//!
//! 0.6.0 also reads these, which today's programs need as well: the reason of a refusal in field 40, the second half of a
//! status in field 42 with `has_secret`, `has_trust_rule` of an agent, and the file `.takes-programs`.

use raftctl_diagnostic::advice::{Advice, CommandLine, Part, last_resort, raftctl, shell};
use serde::{Deserialize, Serialize};

use crate::api::{Explanation, Reason};

/// The only earlier release whose nodes, commands and clients work with this one.
pub const VERSION: &str = "0.6.0";

/// Without this flag in a status, 0.6.0 would report each expiry a second time.
pub const REPORTS_EXPIRIES: bool = true;

/// The words by which a client learns from the close of its connection that it is not declared.
const UNDECLARED: &str = "`clients:`";

/// The words between a silent node and its address, in the report of `doctor` on a host.
const SILENT: &str = " does not answer at ";

/// The words with which logs and events quote the user's program, if their lines have no mark for that.
pub const QUOTING: [&str; 2] = ["the program", " is skipped on all nodes"];

/// Commands with subcommands, as far as nodes name them in their advice.
const PARENT_COMMANDS: [&str; 9] =
    ["cert", "cluster", "config", "leader", "log", "member", "program", "snapshot", "token"];

/// The text with which a node closes the connection of a client that it refuses. A close has no field for the reason.
pub fn closing_text(because: &Explanation) -> String {
    let lacks_words = because.is(Reason::Undeclared) && !because.text.contains(UNDECLARED);
    if lacks_words { format!("{because} ({UNDECLARED})") } else { because.text.clone() }
}

/// The reverse of `closing_text`.
pub fn explanation_of_close(text: String) -> Explanation {
    Explanation { reason: text.contains(UNDECLARED).then_some(Reason::Undeclared), ..text.into() }
}

/// The finding of `doctor` about a node that does not answer.
pub fn silent_finding(node: &str, address: &str) -> String {
    format!("{node}{SILENT}{address}")
}

/// The node in such a finding.
pub fn silent_node(found: &str) -> Option<&str> {
    found.split_once(SILENT).map(|(node, _)| node)
}

/// Advice in a message: as text for 0.6.0, and as values.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SentAdvice {
    pub fix: Option<String>,
    pub advice: Option<Vec<Part>>,
}

impl SentAdvice {
    pub fn new(advice: Option<Advice>) -> SentAdvice {
        SentAdvice { fix: advice.as_ref().map(Advice::to_string), advice: advice.map(|advice| advice.0) }
    }

    pub fn into_advice(self) -> Option<Advice> {
        self.advice.map(Advice).or_else(|| self.fix.as_deref().map(advice_in))
    }
}

/// For a field with `#[serde(flatten, with = "…")]`, which becomes the fields of `SentAdvice`.
pub mod sent_advice {
    use serde::{Deserializer, Serializer};

    use super::{Advice, Deserialize as _, SentAdvice, Serialize as _};

    pub fn serialize<S: Serializer>(advice: &Advice, serializer: S) -> Result<S::Ok, S::Error> {
        SentAdvice::new(Some(advice.clone())).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Advice, D::Error> {
        Ok(SentAdvice::deserialize(deserializer)?.into_advice().unwrap_or_default())
    }
}

/// 0.6.0 has the advice of a refusal only at the end of its text.
pub fn with_advice_from_text(because: &Explanation) -> Explanation {
    let parts = because.text.split_once("; ").map(|(cause, steps)| (cause, advice_in(steps)));
    let found = parts.filter(|(_, advice)| because.advice.is_none() && advice.lines().next().is_some());
    found.map_or_else(|| because.clone(), |(cause, advice)| Explanation::with_advice(cause.to_owned(), advice))
}

/// Finds the commands in advice that is only text, because 0.6.0 has sent it.
pub fn advice_in(text: &str) -> Advice {
    // It approves a loss of writes.
    if let Some(start) = text.find("kubectl annotate ") {
        let end = text[start..].find('\n').map_or(text.len(), |length| start + length);
        return (advice_in(&text[..start]), last_resort(shell(&text[start..end])), advice_in(&text[end..])).into();
    }
    let mut advice = Advice::default();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("raftctl ") {
        let (line, end) = after.split_at(command_length(after));
        let words: Vec<&str> = line.split(' ').collect();
        let count = if PARENT_COMMANDS.contains(&words[0]) { words.len().min(2) } else { 1 };
        let command = match &words[..] {
            ["cluster", "up", "FILE", rest @ ..] => raftctl("cluster up").with_cluster_file().with(rest.join(" ")),
            _ => CommandLine { arguments: words[count..].join(" "), ..raftctl(words[..count].join(" ")) },
        };
        let is_conditional = before.rsplit([';', '\n']).next().is_some_and(|clause| clause.contains("only if "));
        advice = (advice, before, if is_conditional { last_resort(command) } else { command.into() }).into();
        rest = end;
    }
    (advice, rest).into()
}

/// Length of the command at the start of a text. It ends at punctuation outside of quotes.
fn command_length(text: &str) -> usize {
    let mut is_quoted = false;
    for (position, sign) in text.char_indices() {
        is_quoted ^= sign == '\'' && !text[..position].ends_with('\\');
        if !is_quoted && ["`", "\n", ";", ", ", " shows "].iter().any(|end| text[position..].starts_with(end)) {
            return position;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use raftctl_diagnostic::advice::Wording;

    use super::*;

    #[test]
    fn each_command_in_advice_that_is_only_text_is_found() {
        let text = "`raftctl config set 'witness=/a; b'` helps; only if it is lost: raftctl member remove n2, then raftctl status";
        let sent = SentAdvice { fix: Some(text.to_owned()), advice: None }.into_advice().unwrap();
        assert_eq!(sent.to_string(), text);
        let wording = Wording::new(|line| format!("<{}|{}>", line.command, line.arguments));
        let (marked, mentions) = wording.with_mentions(sent);
        assert_eq!(
            marked,
            "`<config set|'witness=/a; b'>` helps; only if it is lost: <member remove|n2>, then <status|>"
        );
        assert_eq!(mentions.iter().map(|mention| mention.is_last_resort).collect::<Vec<_>>(), [false, true, false]);
    }

    #[test]
    fn only_a_refusal_without_advice_is_searched_for_commands() {
        let advice = Advice::from(("ask: ", raftctl("status")));
        let found = with_advice_from_text(&format!("it is taken; {advice}").into());
        assert_eq!((found.text.as_str(), found.advice.unwrap().lines().count()), ("it is taken", 1));
        let sent = Explanation::with_advice("a; raftctl b".to_owned(), advice);
        assert_eq!(with_advice_from_text(&sent), sent);
    }

    #[test]
    fn the_reason_for_a_close_arrives_whatever_its_text() {
        for reason in [None, Some(Reason::Undeclared)] {
            let because = Explanation { reason, .."reworded".into() };
            assert_eq!(explanation_of_close(closing_text(&because)).reason, reason);
        }
    }
}
