//! The condition of `--until`: the name of an event, and conditions on its term, index and node.

use raftctl_raft::Event;

use crate::text::hints::did_you_mean;

/// Names of events that are not reported by the Raft core, but by the node around it or by commands.
const OTHER_EVENTS: &[&str] = &[
    "started",
    "stopping",
    "stalled",
    "peer-connected",
    "peer-lost",
    "start",
    "stop",
    "kill",
    "pause",
    "resume",
    "isolate",
    "cut",
    "heal",
    "late",
    "loss",
    "slow-disk",
    "full-speed",
    "client-isolated",
    "client-healed",
    "reply-lost",
    "missed",
    "sent",
];

/// Every name that an event can have.
pub fn names() -> impl Iterator<Item = &'static str> {
    Event::NAMES.iter().chain(OTHER_EVENTS).copied()
}

/// Parses the name of an event.
pub fn name(text: &str) -> Result<String, String> {
    if names().any(|name| name == text) {
        return Ok(text.to_owned());
    }
    Err(match did_you_mean(text, names()) {
        Some(near) => format!("there is no such event; did you mean {near}?"),
        None => "there is no such event; names are as in `raftctl events -o json`, such as became-leader".to_owned(),
    })
}

/// A condition on an event. All parts must hold.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    name: Option<String>,
    node: Option<String>,
    numbers: Vec<(Field, Comparison, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Field {
    Term,
    Index,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comparison {
    AtLeast,
    AtMost,
    Above,
    Below,
    Equal,
}

const COMPARISONS: [(&str, Comparison); 5] = [
    (">=", Comparison::AtLeast),
    ("<=", Comparison::AtMost),
    (">", Comparison::Above),
    ("<", Comparison::Below),
    ("=", Comparison::Equal),
];

impl Condition {
    pub fn parse(text: &str) -> Result<Condition, String> {
        let mut condition = Condition::default();
        for word in text.split_whitespace() {
            let found = COMPARISONS.iter().find_map(|(sign, comparison)| Some((word.split_once(sign)?, *comparison)));
            let ((field, value), comparison) = match found {
                Some(found) => found,
                None if condition.name.is_some() => return Err(format!("`{word}`: only one event can be waited for")),
                None => {
                    condition.name = Some(name(word).map_err(|error| format!("`{word}`: {error}"))?);
                    continue;
                }
            };
            let field = match field {
                "node" if comparison == Comparison::Equal => {
                    condition.node = Some(value.to_owned());
                    continue;
                }
                "term" => Field::Term,
                "index" => Field::Index,
                _ => return Err(format!("`{word}`: use term, index or node=NAME, such as term>7")),
            };
            let number = value.parse().map_err(|_| format!("`{word}`: `{value}` is not a number"))?;
            condition.numbers.push((field, comparison, number));
        }
        match condition == Condition::default() {
            true => Err("specify an event, such as became-leader".to_owned()),
            false => Ok(condition),
        }
    }

    pub fn holds(&self, name: &str, node: Option<&str>, term: Option<u64>, index: Option<u64>) -> bool {
        let is_number = |(field, comparison, wanted): &(Field, Comparison, u64)| {
            let found = match field {
                Field::Term => term,
                Field::Index => index,
            };
            found.is_some_and(|found| match comparison {
                Comparison::AtLeast => found >= *wanted,
                Comparison::AtMost => found <= *wanted,
                Comparison::Above => found > *wanted,
                Comparison::Below => found < *wanted,
                Comparison::Equal => found == *wanted,
            })
        };
        self.name.as_deref().is_none_or(|wanted| wanted == name)
            && self.node.as_deref().is_none_or(|wanted| Some(wanted) == node)
            && self.numbers.iter().all(is_number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_of_a_condition_must_hold() {
        let leader = Condition::parse("became-leader term>7").expect("it is one");
        assert!(leader.holds("became-leader", Some("n1"), Some(8), None));
        assert!(!leader.holds("became-leader", Some("n1"), Some(7), None));
        assert!(!leader.holds("became-leader", Some("n1"), None, None), "what is unknown is not above 7");
        assert!(!leader.holds("became-follower", Some("n1"), Some(8), None));
        let entry = Condition::parse("index>=3 index<=4 node=n2").expect("it is one");
        assert!(entry.holds("commit-advanced", Some("n2"), None, Some(4)));
        assert!(!entry.holds("commit-advanced", Some("n2"), None, Some(5)));
        assert!(!entry.holds("commit-advanced", None, None, Some(4)));
    }

    #[test]
    fn invalid_conditions_are_refused_with_a_valid_one() {
        for (text, expected) in [
            ("", "specify an event"),
            ("became-laeder", "did you mean became-leader?"),
            ("started stopping", "only one event"),
            ("became-leader term>x", "`x` is not a number"),
            ("leader=n1", "use term, index or node=NAME"),
            ("node>n1", "use term, index or node=NAME"),
        ] {
            let error = Condition::parse(text).expect_err(text);
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
