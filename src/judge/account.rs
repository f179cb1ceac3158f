//! Describes a run in sentences: faults, leaders, stored and committed entries, and answers.
//!
//! Nodes that do the same share a line. A successful campaign is one line with its votes, and the failed campaigns of a
//! node in a row are one line, too. A long account loses its middle.

use super::{name, names};

/// Maximum number of lines of an account.
const LINES_MAX: usize = 17;

/// Number of the first lines that are kept of an account that is too long.
const FIRST_LINES: usize = 7;

/// Number of the last lines that are always kept.
const LAST_LINES: usize = 4;

/// Time within which nodes that do the same share a line.
const TOGETHER_MS: u64 = 60;

/// Number of the newest lines to which a node that does the same can still be added.
const LINES_BACK: usize = 4;

/// One sentence, without a full stop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub at_ms: u64,
    pub says: String,
}

#[derive(Clone, Debug)]
struct Occurrence {
    at_ms: u64,
    /// The nodes that did it; empty when it concerns none in particular.
    nodes: Vec<usize>,
    what: Happening,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Happening {
    Did(String),
    /// A step of ordinary replication: a stored or committed entry, or an answer.
    Replicated(String),
    Request(String),
    /// Asked for votes, from one term to another.
    Campaign(u64, u64),
    /// Asked for votes, and the requests got lost.
    Unheard,
    Vote {
        candidate: usize,
        term: u64,
    },
    Elected {
        term: u64,
        votes: Vec<usize>,
    },
}

#[derive(Clone, Debug, Default)]
pub(super) struct Account(Vec<Occurrence>);

impl Account {
    /// Adds an event; `says` is the whole sentence.
    pub fn happens(&mut self, at_ms: u64, says: String) {
        self.0.push(Occurrence { at_ms, nodes: Vec::new(), what: Happening::Did(says) });
    }

    /// Adds the request of a client; `says` is the whole sentence.
    pub fn requests(&mut self, at_ms: u64, says: String) {
        self.0.push(Occurrence { at_ms, nodes: Vec::new(), what: Happening::Request(says) });
    }

    /// Adds an act of a node; `did` continues the sentence after its name.
    pub fn does(&mut self, at_ms: u64, node: usize, did: String) {
        self.add(at_ms, node, Happening::Did(did));
    }

    /// As `does`, for a step of ordinary replication.
    pub fn replicates(&mut self, at_ms: u64, node: usize, did: String) {
        self.add(at_ms, node, Happening::Replicated(did));
    }

    pub fn votes(&mut self, at_ms: u64, node: usize, candidate: usize, term: u64) {
        self.add(at_ms, node, Happening::Vote { candidate, term });
    }

    pub fn campaigns(&mut self, at_ms: u64, node: usize, term: u64) {
        let since_leader =
            self.0.iter_mut().rev().take_while(|occurrence| !matches!(occurrence.what, Happening::Elected { .. }));
        let earlier = since_leader.filter(|occurrence| occurrence.nodes == [node]).find_map(|occurrence| {
            match &mut occurrence.what {
                Happening::Campaign(_, last) => Some(last),
                _ => None,
            }
        });
        match earlier {
            Some(last) => *last = term,
            None => self.0.push(Occurrence { at_ms, nodes: vec![node], what: Happening::Campaign(term, term) }),
        }
    }

    /// The requests of a node's newest campaign got lost. All such campaigns since the last election share a line.
    pub fn loses_requests(&mut self, node: usize) {
        let elected = self.0.iter().rposition(|occurrence| matches!(occurrence.what, Happening::Elected { .. }));
        let mut recent = elected.unwrap_or_default()..self.0.len();
        let is_campaign =
            |at: &usize| self.0[*at].nodes == [node] && matches!(self.0[*at].what, Happening::Campaign(..));
        let Some(campaign) = recent.clone().find(is_campaign) else { return };
        let Some(shared) = recent.find(|at| self.0[*at].what == Happening::Unheard) else {
            self.0[campaign].what = Happening::Unheard;
            return;
        };
        if !self.0[shared].nodes.contains(&node) {
            self.0[shared].nodes.push(node);
        }
        self.0.remove(campaign);
    }

    /// Adds an election. It replaces the lines about this campaign and its votes.
    pub fn elected(&mut self, at_ms: u64, node: usize, term: u64, votes: Vec<usize>) {
        self.0.retain_mut(|occurrence| match &mut occurrence.what {
            Happening::Vote { candidate, term: asked } => (*candidate, *asked) != (node, term),
            Happening::Campaign(first, last) if occurrence.nodes == [node] && *last == term => {
                *last -= 1;
                first <= last
            }
            _ => true,
        });
        // A leader stores its first entry before its `done` shows the election.
        let in_turn = self.0.iter().rev().take_while(|one| {
            one.at_ms == at_ms && one.nodes == [node] && matches!(one.what, Happening::Replicated(_))
        });
        let place = self.0.len() - in_turn.count();
        self.0.insert(place, Occurrence { at_ms, nodes: vec![node], what: Happening::Elected { term, votes } });
    }

    /// The present end of the account, for `leave_out`.
    pub fn mark(&self) -> usize {
        self.0.len()
    }

    /// Removes the requests and acts since `mark`, so that one sentence can replace them. Elections stay.
    pub fn leave_out(&mut self, mark: usize) {
        // An election may have removed earlier lines.
        let since = self.0.split_off(mark.min(self.0.len()));
        let is_left_out =
            |what: &Happening| matches!(what, Happening::Did(_) | Happening::Replicated(_) | Happening::Request(_));
        self.0.extend(since.into_iter().filter(|one| !is_left_out(&one.what)));
    }

    fn add(&mut self, at_ms: u64, node: usize, what: Happening) {
        // The acts of one node stay in their order.
        let last_own = self.0.iter().rposition(|occurrence| occurrence.nodes.contains(&node)).unwrap_or_default();
        let mut recent = self.0[last_own..].iter_mut().rev().take(LINES_BACK);
        let same = recent.find(|occurrence| {
            occurrence.what == what && !occurrence.nodes.is_empty() && occurrence.at_ms + TOGETHER_MS >= at_ms
        });
        match same {
            Some(occurrence) if occurrence.nodes.contains(&node) => {}
            Some(occurrence) => occurrence.nodes.push(node),
            None => self.0.push(Occurrence { at_ms, nodes: vec![node], what }),
        }
    }

    /// All lines. A long account loses its oldest votes and requests first, then ordinary replication, and then its middle.
    pub fn lines(&self) -> Vec<Line> {
        if self.0.len() <= LINES_MAX {
            return self.0.iter().map(Occurrence::line).collect();
        }
        let left_out = self.0.len() - LINES_MAX + 1;
        let early = 0..self.0.len() - LAST_LINES;
        let mut routine: Vec<usize> = early.clone().filter(|at| self.0[*at].is_routine()).take(left_out).collect();
        let what = if routine.len() == left_out { "votes and requests" } else { "requests, entries and answers" };
        let replicated = early.filter(|at| matches!(self.0[*at].what, Happening::Replicated(_)));
        routine.extend(replicated.take(left_out - routine.len()));
        routine.sort_unstable();
        let kept = (0..self.0.len()).filter(|at| !routine.contains(at));
        let mut lines: Vec<Line> = kept.map(|at| self.0[at].line()).collect();
        let (gap, says) = match left_out - routine.len() {
            0 => (routine[0]..routine[0], format!("… {left_out} {what} are left out from here on …")),
            more => (FIRST_LINES..FIRST_LINES + more, format!("… {left_out} more steps …")),
        };
        let at_ms = lines[gap.start].at_ms;
        lines.splice(gap, [Line { at_ms, says }]);
        lines
    }
}

impl Occurrence {
    /// Whether other lines show its outcome: a leader, or a stored entry.
    fn is_routine(&self) -> bool {
        !matches!(self.what, Happening::Did(_) | Happening::Replicated(_) | Happening::Elected { .. })
    }

    fn line(&self) -> Line {
        let did = match &self.what {
            Happening::Did(did) | Happening::Replicated(did) | Happening::Request(did) => did.clone(),
            Happening::Campaign(first, last) if first == last => format!("asked for votes in term {first}"),
            Happening::Campaign(first, last) => format!("asked for votes in each term from {first} to {last}"),
            Happening::Unheard => "asked for votes, and the requests got lost".to_owned(),
            Happening::Vote { candidate, term } => format!("voted for {} in term {term}", name(*candidate)),
            Happening::Elected { term, votes } => {
                format!(
                    "became leader of term {term} with the {} of {}",
                    plural(votes.len()),
                    names(votes.iter().copied())
                )
            }
        };
        let says = if self.nodes.is_empty() { did } else { format!("{} {did}", names(self.nodes.iter().copied())) };
        Line { at_ms: self.at_ms, says }
    }
}

fn plural(votes: usize) -> &'static str {
    if votes == 1 { "vote" } else { "votes" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_lines_keep_the_order_of_each_node() {
        let mut account = Account::default();
        account.replicates(0, 0, "stored 1".into());
        account.elected(0, 0, 1, vec![1]);
        account.replicates(0, 0, "stored 2".into());
        account.replicates(5, 1, "dropped 1".into());
        account.replicates(5, 1, "stored 2".into());
        let lines: Vec<String> = account.lines().into_iter().map(|line| line.says).collect();
        let elected = "n1 became leader of term 1 with the vote of n2";
        assert_eq!(lines, [elected, "n1 stored 1", "n1 stored 2", "n2 dropped 1", "n2 stored 2"]);
    }

    #[test]
    fn a_fault_in_the_middle_outlasts_ordinary_replication() {
        let mut account = Account::default();
        for at in 0..60 {
            let add = if at == 30 { Account::does } else { Account::replicates };
            add(&mut account, at * 100, 0, format!("step {at}"));
        }
        let lines = account.lines();
        assert!(lines.len() == LINES_MAX && lines.iter().any(|line| line.says == "n1 step 30"), "{lines:?}");
    }

    fn says(account: &Account) -> Vec<String> {
        account.lines().into_iter().map(|line| line.says).collect()
    }

    #[test]
    fn events_that_belong_together_are_one_line() {
        let mut account = Account::default();
        account.campaigns(150, 0, 1);
        account.votes(155, 1, 0, 1);
        account.votes(155, 2, 0, 1);
        assert_eq!(says(&account), ["n1 asked for votes in term 1", "n2 and n3 voted for n1 in term 1"]);
        account.elected(160, 0, 1, vec![1, 2]);
        account.does(170, 0, "stored entry 1".into());
        account.does(175, 2, "stored entry 1".into());
        account.does(175, 2, "stored entry 1".into());
        assert_eq!(
            says(&account),
            ["n1 became leader of term 1 with the votes of n2 and n3", "n1 and n3 stored entry 1"]
        );
    }

    #[test]
    fn a_long_account_loses_its_requests_before_its_middle() {
        let mut account = Account::default();
        for at in 0..12 {
            account.requests(at, "asked".into());
            account.does(at, 0, format!("dropped entry {at}"));
        }
        let lines = says(&account);
        assert_eq!(lines[0], "… 8 votes and requests are left out from here on …");
        assert_eq!((lines.len(), lines.iter().filter(|line| line.contains("dropped")).count()), (LINES_MAX, 12));
    }

    #[test]
    fn a_summary_replaces_requests_and_acts_but_no_campaign() {
        let mut account = Account::default();
        account.happens(0, "n1 was cut off".into());
        let mark = account.mark();
        account.requests(1, "asked".into());
        account.campaigns(2, 1, 2);
        account.does(3, 0, "stored entry 1".into());
        account.leave_out(mark);
        account.happens(3, "clients wrote".into());
        assert_eq!(says(&account), ["n1 was cut off", "n2 asked for votes in term 2", "clients wrote"]);
    }

    #[test]
    fn campaigns_without_an_end_are_counted_and_long_tales_shortened() {
        let mut account = Account::default();
        (2..40).for_each(|term| account.campaigns(term * 150, 2, term));
        assert_eq!(says(&account), ["n3 asked for votes in each term from 2 to 39"]);
        (0..50).for_each(|at| account.happens(at, format!("{at}")));
        let lines = says(&account);
        assert_eq!((lines.len(), lines[FIRST_LINES].as_str()), (LINES_MAX, "… 35 more steps …"));
        assert_eq!(lines.last().map(String::as_str), Some("49"));
    }
}
