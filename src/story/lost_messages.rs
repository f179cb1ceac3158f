//! Finds messages between running nodes that were lost.
//!
//! No node notices that a message is lost on its way. But the records of all nodes together show it: one node has sent
//! the message, and the other one has recorded later messages, but not this one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::{Record, What};

/// Time after which a message counts as lost if no record shows its arrival.
const TRAVEL_TIME_MAX_US: u64 = 3_000_000;

/// Interval between two searches for lost messages.
const SEARCH_INTERVAL_US: u64 = 500_000;

/// Maximum number of messages on their way. If there are more, all of them are forgotten, and none counts as lost.
const WAITING_MAX: usize = 50_000;

/// Adds a record for each message that is lost.
#[derive(Clone, Debug, Default)]
pub struct LostMessages {
    /// Messages on their way by their marks: the time when each was sent, and its receiver. Of equal ones, the oldest
    /// comes first.
    waiting: BTreeMap<String, VecDeque<(u64, String)>>,
    /// Number of messages in `waiting`.
    count: usize,
    /// For each node the time of the last message that has arrived there.
    last_arrivals_us: BTreeMap<String, u64>,
    down: BTreeSet<String>,
    searched_us: u64,
}

impl LostMessages {
    /// Takes the records up to a time, in order. Adds a record for each message that was lost by then.
    pub fn complete(&mut self, mut records: Vec<Record>, up_to_us: u64) -> Vec<Record> {
        records.iter().for_each(|record| self.take(record));
        if self.count > 0 && up_to_us >= self.searched_us + SEARCH_INTERVAL_US {
            self.searched_us = up_to_us;
            let lost = self.take_lost(up_to_us.saturating_sub(TRAVEL_TIME_MAX_US));
            records.extend(lost.into_iter().map(|what| Record::new(up_to_us, what)));
        }
        records
    }

    fn take(&mut self, record: &Record) {
        match &record.what {
            What::Sent { to, m, .. } => {
                self.waiting.entry(m.clone()).or_default().push_back((record.at_us, to.clone()));
                self.count += 1;
            }
            What::Got { node, m } | What::Lost { node, m, .. } => {
                self.last_arrivals_us.insert(node.clone(), record.at_us);
                if let Some(waiting) = self.waiting.get_mut(m) {
                    self.count -= usize::from(waiting.pop_front().is_some());
                    if waiting.is_empty() {
                        self.waiting.remove(m);
                    }
                }
            }
            What::State(state) if state.up == Some(false) => {
                self.down.insert(state.node.clone());
            }
            What::State(state) if state.up == Some(true) => {
                self.down.remove(&state.node);
            }
            _ => {}
        }
        // If records are missing, some of them may be about arrivals.
        if matches!(record.what, What::Missed { .. }) || self.count > WAITING_MAX {
            self.waiting.clear();
            self.count = 0;
        }
    }

    /// Takes all messages that were sent before this time, and returns the lost ones. Messages to a node that reports
    /// nothing, such as a paused one, do not count as lost.
    fn take_lost(&mut self, before_us: u64) -> Vec<What> {
        let mut lost = Vec::new();
        for (m, waiting) in &mut self.waiting {
            while waiting.front().is_some_and(|(sent_us, _)| *sent_us <= before_us) {
                let (sent_us, node) = waiting.pop_front().expect("it is there");
                self.count -= 1;
                let because = match self.last_arrivals_us.get(&node) {
                    _ if self.down.contains(&node) => "down",
                    Some(arrival_us) if *arrival_us > sent_us => "unseen",
                    _ => continue,
                };
                lost.push(What::Lost { node, m: m.clone(), because: because.to_owned() });
            }
        }
        self.waiting.retain(|_, waiting| !waiting.is_empty());
        lost
    }
}

#[cfg(test)]
mod tests {
    use super::super::State;
    use super::*;

    const SECOND: u64 = 1_000_000;

    fn sent(at_us: u64, to: &str, m: &str) -> Record {
        let (node, to, m, says) = ("n1".to_owned(), to.to_owned(), m.to_owned(), "AppendAck 2".to_owned());
        Record::new(at_us, What::Sent { node, to, m, term: 2, says })
    }

    fn got(at_us: u64, node: &str, m: &str) -> Record {
        Record::new(at_us, What::Got { node: node.to_owned(), m: m.to_owned() })
    }

    fn lost(records: &[Record]) -> Vec<(u64, &str, &str)> {
        let lost = records.iter().filter_map(|record| match &record.what {
            What::Lost { m, because, .. } => Some((record.at_us, m.as_str(), because.as_str())),
            _ => None,
        });
        lost.collect()
    }

    #[test]
    fn a_message_that_has_not_arrived_for_long_is_lost_if_its_receiver_reports_others() {
        let mut lost_messages = LostMessages::default();
        let down = Record::new(1, What::State(State::down("n4".into())));
        let first = vec![down, sent(1, "n2", "a"), sent(2, "n2", "b"), sent(3, "n3", "c"), sent(4, "n4", "d")];
        assert_eq!(lost_messages.complete(first.clone(), SECOND), first);
        let seen = lost_messages.complete(vec![got(2 * SECOND, "n2", "b")], 2 * SECOND);
        assert_eq!(lost(&seen), [], "it may still come");
        let late = lost_messages.complete(Vec::new(), 4 * SECOND);
        assert_eq!(lost(&late), [(4 * SECOND, "a", "unseen"), (4 * SECOND, "d", "down")], "n3 has reported nothing");
        assert_eq!((lost_messages.count, lost_messages.waiting.len()), (0, 0));
    }

    #[test]
    fn the_oldest_of_equal_messages_arrives_first_and_after_missing_records_none_counts_as_lost() {
        let mut lost_messages = LostMessages::default();
        let all = vec![sent(1, "n2", "a"), sent(5 * SECOND, "n2", "a"), got(5 * SECOND + 1, "n2", "a")];
        assert_eq!(lost(&lost_messages.complete(all, 5 * SECOND + 1)), []);
        let missed = Record::new(6 * SECOND, What::Missed { count: 3, because: String::new() });
        lost_messages.complete(vec![missed, got(6 * SECOND, "n2", "x")], 6 * SECOND);
        assert_eq!(lost(&lost_messages.complete(Vec::new(), 20 * SECOND)), []);
    }
}
