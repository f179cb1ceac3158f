//! Turns records into lines for learners: leaves out events that do not matter to them, and joins nodes with the same
//! event into one line.

use std::collections::BTreeMap;

use raftctl_raft::Event;
use raftctl_raft::event::CampaignCause;
use raftctl_story::{Record, What};

use super::wording::in_paper_words;

/// Beginnings of the names of events that are shown.
const SHOWN_EVENTS: [&str; 14] = [
    "became-",
    "vote-",
    "commit-advanced",
    "truncated",
    "config-effective",
    "removed",
    "learner-",
    "snapshot-taken",
    "snapshot-installed",
    "recovery-",
    "entries-lost",
    "stopped",
    "went-on-alone",
    "witness-",
];

/// Names of events that repeat. For each node, only the latest of each is shown.
const PROGRESS_EVENTS: [&str; 5] =
    ["commit-advanced", "snapshot-taken", "config-effective", "vote-refused", "witness-owned"];

/// Number of the newest lines to which another node with the same event can still be added.
const JOINABLE_LINES: usize = 12;

/// Maximum number of unread lines; more are dropped.
const LINES_MAX: usize = 60;

/// An event of one or several nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventLine {
    pub nodes: Vec<String>,
    /// The sentence without its beginning, which is the names of the nodes.
    pub says: String,
    pub kind: Kind,
    /// Name of the event.
    what: String,
    /// The sentence without details that differ between nodes with the same event.
    common: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Routine,
    /// A node has become leader.
    Leads,
    /// A fault was made or healed.
    Fault,
    /// A rule was broken.
    Broken,
}

/// Collects records as lines.
#[derive(Clone, Debug, Default)]
pub struct Digest {
    lines: Vec<EventLine>,
    roles: BTreeMap<String, String>,
    /// The newest term with a leader.
    led_term: u64,
}

impl Digest {
    pub fn take(&mut self, record: &Record) {
        match &record.what {
            What::State(state) => {
                if let Some(role) = &state.role {
                    self.roles.insert(state.node.clone(), role.clone());
                }
            }
            What::Event { node, what, says, .. } => self.take_event(node, what, says, record.raft()),
            What::Fault { node, what, says, .. } => self.add(node.as_deref(), what, (says, says), Kind::Fault),
            What::Differs { node, says, .. } => {
                let begin = if node.is_some() { "breaks the rule" } else { "here the nodes break the rule" };
                let says = format!("{begin}: {says}");
                self.add(node.as_deref(), "", (&says, &says), Kind::Broken);
            }
            _ => {}
        }
    }

    /// Returns the lines since the last call.
    pub fn take_lines(&mut self) -> Vec<EventLine> {
        core::mem::take(&mut self.lines)
    }

    fn take_event(&mut self, node: &str, what: &str, says: &str, event: Option<&Event<String>>) {
        let mut was_follower = true;
        if let Some(role) = what.strip_prefix("became-") {
            let before = self.roles.insert(node.to_owned(), role.to_owned());
            was_follower = before.is_none_or(|role| matches!(role.as_str(), "follower" | "learner"));
        }
        if let Some(Event::BecameLeader { term, .. }) = event {
            self.led_term = self.led_term.max(term.0);
        }
        let is_minor = match event {
            // Only a pre-vote, or a vote that comes when its term has a leader already.
            Some(Event::VoteGranted { pre, asked, .. }) => *pre || asked.0 <= self.led_term,
            // It has only entered a newer term.
            _ => what == "became-follower" && was_follower,
        };
        if !is_minor && SHOWN_EVENTS.iter().any(|start| what.starts_with(start)) {
            let kind = if what == "became-leader" { Kind::Leads } else { Kind::Routine };
            let common = event.map_or_else(|| says.to_owned(), |event| format!("{event:#}"));
            // The script itself has started this campaign, so the line does not give the reason.
            let is_by_script = matches!(
                event,
                Some(
                    Event::BecamePreCandidate { reason: CampaignCause::Asked, .. }
                        | Event::BecameCandidate { reason: CampaignCause::Asked, .. }
                )
            );
            self.add(Some(node), what, (if is_by_script { &common } else { says }, &common), kind);
        }
    }

    fn add(&mut self, node: Option<&str>, what: &str, (says, common): (&str, &str), kind: Kind) {
        let nodes: Vec<String> = node.into_iter().map(str::to_owned).collect();
        if PROGRESS_EVENTS.contains(&what) {
            for line in self.lines.iter_mut().filter(|line| line.what == what) {
                line.nodes.retain(|one| !nodes.contains(one));
            }
            self.lines.retain(|line| !line.nodes.is_empty() || line.what != what);
        }
        let is_same = |line: &EventLine| line.kind == kind && !line.nodes.is_empty() && line.common == common;
        let is_near = |place: &usize| node.is_some() && place + JOINABLE_LINES >= self.lines.len();
        let Some(place) = self.lines.iter().rposition(is_same).filter(is_near) else {
            if self.lines.len() < LINES_MAX {
                let says = in_paper_words(says);
                let [what, common] = [what, common].map(str::to_owned);
                self.lines.push(EventLine { nodes, says, kind, what, common });
            }
            return;
        };
        let same = &mut self.lines[place];
        if same.nodes != nodes {
            let more: Vec<String> = nodes.into_iter().filter(|node| !same.nodes.contains(node)).collect();
            same.nodes.extend(more);
            same.nodes.sort();
            same.says = plural(&in_paper_words(common));
        }
    }
}

/// The end of a sentence about one node, changed for several nodes.
fn plural(says: &str) -> String {
    let verbs = [("is ", "are "), ("was ", "were "), ("has ", "have "), ("does ", "do "), ("breaks ", "break ")];
    let verb = verbs.into_iter().find_map(|(one, several)| Some((several, says.strip_prefix(one)?)));
    verb.map_or_else(|| says.to_owned(), |(several, rest)| format!("{several}{rest}"))
}

#[cfg(test)]
mod tests {
    use raftctl_raft::event::StepDownCause;
    use raftctl_raft::{LogId, NodeId, Term};

    use super::*;

    fn lines(events: &[(&str, Event)]) -> Vec<String> {
        let mut digest = Digest::default();
        events.iter().for_each(|(node, event)| digest.take(&Record::of_raft(1, node, event, |id| id.to_string())));
        digest.take_lines().iter().map(|line| format!("{} {}", line.nodes.join(","), line.says)).collect()
    }

    #[test]
    fn nodes_with_the_same_event_share_a_line_and_minor_events_have_none() {
        let after = |ms| CampaignCause::ElectionTimeout { after: core::time::Duration::from_millis(ms) };
        let campaign = |ms| Event::BecameCandidate { term: Term(3), reason: after(ms) };
        let follows = || Event::BecameFollower {
            term: Term(4),
            leader: None,
            reason: StepDownCause::HigherTerm { from: NodeId(2) },
        };
        let commits = |index| Event::CommitAdvanced { to: LogId::new(index, 3) };
        let lines = lines(&[
            ("n1", campaign(612)),
            ("n3", follows()),
            ("n2", campaign(700)),
            ("n1", follows()),
            ("n1", commits(3)),
            ("n2", commits(4)),
            ("n1", commits(4)),
        ]);
        let expected = [
            "n1,n2 became candidate in term 3 because its election timeout passed",
            "n1 became follower in term 4 because n2 is in a higher term",
            "n1,n2 committed up to 4@3",
        ];
        assert_eq!(lines, expected);
    }
}
