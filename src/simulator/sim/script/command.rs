//! The arguments of one command: nodes, links, durations, log ids, `key=value`, flags.
//!
//! Each `take_…` removes the arguments that it recognises. An argument that is left at the end is an error, so that no
//! misspelt one is ignored.

use core::time::Duration;

use raftctl_raft::{LogId, NodeId};

use super::CommandFault;

/// Highest term that a disk may hold at the start of a story.
const TERM_MAX: u64 = 1_000_000;

/// Longest time that one command lets pass: longer than any story, and still simulated quickly.
const SPAN_MAX: Duration = Duration::from_secs(3_600);

/// The arguments of a command that are not taken yet.
pub(super) struct Arguments {
    arguments: Vec<String>,
}

impl Arguments {
    /// Splits `line` into the command and its arguments.
    pub(super) fn split(line: &str) -> (String, Arguments) {
        let mut arguments = line.split_whitespace().map(str::to_owned);
        let command = arguments.next().unwrap_or_default();
        (command, Arguments { arguments: arguments.collect() })
    }

    /// The value of `key=value`, if the line has it.
    pub(super) fn take_value(&mut self, key: &str) -> Option<String> {
        let place = self.arguments.iter().position(|word| word.split_once('=').is_some_and(|(left, _)| left == key))?;
        self.arguments.remove(place).split_once('=').map(|(_, value)| value.to_owned())
    }

    pub(super) fn take_number(&mut self, key: &str) -> Result<Option<u64>, CommandFault> {
        self.take_value(key).map(|value| number(&value)).transpose()
    }

    /// The nodes of `key=n1,n2`; an empty list if the line does not have it.
    pub(super) fn take_listed(&mut self, key: &str) -> Result<Vec<NodeId>, CommandFault> {
        let list = self.take_value(key).unwrap_or_default();
        list.split(',').filter(|word| !word.is_empty()).map(node).collect()
    }

    /// Whether the line has the bare word `flag`.
    pub(super) fn take_flag(&mut self, flag: &str) -> bool {
        let place = self.arguments.iter().position(|word| word == flag);
        place.map(|place| self.arguments.remove(place)).is_some()
    }

    /// The next word. It is an error if there is none.
    pub(super) fn take(&mut self, wanted: &'static str) -> Result<String, CommandFault> {
        if self.arguments.is_empty() {
            return Err(CommandFault::Missing { wanted });
        }
        Ok(self.arguments.remove(0))
    }

    pub(super) fn take_optional(&mut self) -> Option<String> {
        (!self.arguments.is_empty()).then(|| self.arguments.remove(0))
    }

    pub(super) fn take_node(&mut self) -> Result<NodeId, CommandFault> {
        node(&self.take("a node")?)
    }

    /// All words before the first one that is not a node.
    pub(super) fn take_nodes(&mut self) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        while let Some(found) = self.arguments.first().and_then(|word| node(word).ok()) {
            self.arguments.remove(0);
            nodes.push(found);
        }
        nodes
    }

    /// All words before the first one that is not a link `n1->n2`.
    pub(super) fn take_links(&mut self) -> Vec<(NodeId, NodeId)> {
        let mut links = Vec::new();
        while let Some(found) = self.arguments.first().and_then(|word| link(word).ok()) {
            self.arguments.remove(0);
            links.push(found);
        }
        links
    }

    pub(super) fn take_link(&mut self) -> Result<(NodeId, NodeId), CommandFault> {
        link(&self.take("a link like n1->n2")?)
    }

    pub(super) fn take_duration(&mut self) -> Result<Duration, CommandFault> {
        duration(&self.take("a duration like 50ms")?)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.arguments.is_empty()
    }

    /// All remaining words.
    pub(super) fn take_rest(&mut self) -> Vec<String> {
        core::mem::take(&mut self.arguments)
    }

    pub(super) fn finish(self) -> Result<(), CommandFault> {
        match self.arguments.into_iter().next() {
            Some(word) => Err(CommandFault::LeftOver { word }),
            None => Ok(()),
        }
    }
}

pub(super) fn number(word: &str) -> Result<u64, CommandFault> {
    word.parse().map_err(|_| CommandFault::NotA { wanted: "a number", word: word.to_owned() })
}

/// A term as a disk may hold it at the start of a story.
pub(super) fn term(word: &str) -> Result<u64, CommandFault> {
    number(word)?
        .checked_sub(1)
        .filter(|below| *below < TERM_MAX)
        .map(|below| below + 1)
        .ok_or_else(|| CommandFault::NotA { wanted: "a term from 1 to a million", word: word.to_owned() })
}

pub(super) fn node(word: &str) -> Result<NodeId, CommandFault> {
    match word.strip_prefix('n').and_then(|id| id.parse().ok()) {
        Some(id) => Ok(NodeId(id)),
        None => Err(CommandFault::NotA { wanted: "a node", word: word.to_owned() }),
    }
}

pub(super) fn link(word: &str) -> Result<(NodeId, NodeId), CommandFault> {
    let fault = || CommandFault::NotA { wanted: "a link like n1->n2", word: word.to_owned() };
    let (from, to) = word.split_once("->").ok_or_else(fault)?;
    Ok((node(from).map_err(|_| fault())?, node(to).map_err(|_| fault())?))
}

pub(super) fn duration(word: &str) -> Result<Duration, CommandFault> {
    let found = match (word.strip_suffix("ms"), word.strip_suffix('s')) {
        (Some(millis), _) => millis.parse().ok().map(Duration::from_millis),
        (None, Some(seconds)) => seconds.parse().ok().map(Duration::from_secs),
        (None, None) => None,
    };
    let wanted = "a duration like 50ms, of an hour at most";
    found.filter(|span| *span <= SPAN_MAX).ok_or_else(|| CommandFault::NotA { wanted, word: word.to_owned() })
}

pub(super) fn log_id(word: &str) -> Result<LogId, CommandFault> {
    let fault = || CommandFault::NotA { wanted: "a log id like 3@2", word: word.to_owned() };
    let (index, term) = word.split_once('@').ok_or_else(fault)?;
    Ok(LogId::new(index.parse().map_err(|_| fault())?, term.parse().map_err(|_| fault())?))
}

/// A whole percentage below one hundred.
pub(super) fn percent(word: &str) -> Result<u32, CommandFault> {
    let found = word.strip_suffix('%').unwrap_or(word).parse().ok();
    found
        .filter(|percent| *percent < 100)
        .ok_or_else(|| CommandFault::NotA { wanted: "a percentage below 100", word: word.to_owned() })
}

/// How fast a clock runs, in percent of real time, from `+10%` or `-10%`.
pub(super) fn rate(word: &str) -> Result<u32, CommandFault> {
    match word.split_at_checked(1) {
        Some(("+", more)) => Ok(100 + percent(more)?),
        Some(("-", less)) => Ok(100 - percent(less)?),
        _ => Err(CommandFault::NotA { wanted: "a rate like +10%", word: word.to_owned() }),
    }
}

pub(super) fn switch(word: &str) -> Result<bool, CommandFault> {
    match word {
        "on" => Ok(true),
        "off" => Ok(false),
        _ => Err(CommandFault::NotA { wanted: "on or off", word: word.to_owned() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_taken_by_their_form_and_none_is_overlooked() {
        let (command, mut arguments) = Arguments::split("deliver n1->n2 n2->n3 count=2 last more");
        assert_eq!(command, "deliver");
        assert_eq!(arguments.take_number("count").expect("a number"), Some(2));
        assert!(arguments.take_flag("last"));
        assert_eq!(arguments.take_links(), [(NodeId(1), NodeId(2)), (NodeId(2), NodeId(3))]);
        assert_eq!(arguments.finish().expect_err("one word is left").to_string(), "unexpected argument `more`");
    }

    #[test]
    fn values_are_read_with_their_units() {
        assert_eq!(duration("50ms").expect("milliseconds"), Duration::from_millis(50));
        assert_eq!(duration("2s").expect("seconds"), Duration::from_secs(2));
        assert!(duration("50").is_err(), "a unit is missing");
        assert_eq!(log_id("3@2").expect("a log id"), LogId::new(3, 2));
        for wrong in ["3", "@", "n1", "3@x"] {
            assert!(log_id(wrong).is_err(), "{wrong}");
        }
        assert!(node("1").is_err() && node("n").is_err() && link("n1-n2").is_err());
        assert!(switch("yes").is_err());
        assert_eq!([rate("+10%").ok(), rate("-20%").ok(), rate("10%").ok()], [Some(110), Some(80), None]);
        assert!(rate("-100%").is_err(), "a clock never stands still");
    }
}
