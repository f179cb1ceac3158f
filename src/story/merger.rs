//! Puts the records of several nodes into one order.
//!
//! Records arrive a little after their events, and not in the order of their times. So readers wait a little before
//! they take records. If a record arrives even later, it gets the latest time that readers have seen, so that time
//! never runs back.

use std::collections::BTreeMap;

use crate::RECORDS_MAX;
use crate::record::Record;

/// Records that wait for those of other nodes.
#[derive(Clone, Debug, Default)]
pub struct Merger {
    /// The records by their times, and then by their numbers.
    waiting: BTreeMap<(u64, u64), Record>,
    /// Number of the last record that has arrived.
    last_number: u64,
    /// The time up to which readers have taken records.
    read_up_to_us: u64,
}

impl Merger {
    /// Adds records. Their times must come from the same clock as those of all others.
    pub fn take(&mut self, records: impl IntoIterator<Item = Record>) {
        for record in records {
            self.last_number += 1;
            let record = record.not_before(self.read_up_to_us);
            self.waiting.insert((record.at_us, self.last_number), record);
        }
        // There are too many only if nothing takes records, or if the clocks of nodes are far apart.
        while self.waiting.len() > RECORDS_MAX {
            self.waiting.pop_first();
        }
    }

    /// Takes the records up to this time, in order.
    pub fn up_to(&mut self, at_us: u64) -> Vec<Record> {
        let later = self.waiting.split_off(&(at_us.saturating_add(1), 0));
        self.read_up_to_us = self.read_up_to_us.max(at_us);
        core::mem::replace(&mut self.waiting, later).into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{NodeEvent, What};
    use super::*;

    fn records(times: &[(u64, &str)]) -> Vec<Record> {
        times.iter().map(|(at, says)| Record::new(*at, What::say(*says))).collect()
    }

    #[test]
    fn records_of_several_nodes_come_in_the_order_of_their_time() {
        let mut merger = Merger::default();
        merger.take(records(&[(1, "a"), (5, "b"), (5, "c"), (9, "d")]));
        merger.take(records(&[(2, "x"), (5, "y"), (12, "z")]));
        assert_eq!(merger.up_to(5), records(&[(1, "a"), (2, "x"), (5, "b"), (5, "c"), (5, "y")]));
        merger.take(records(&[(3, "late"), (10, "e")]));
        assert_eq!(merger.up_to(11), records(&[(5, "late"), (9, "d"), (10, "e")]), "time does not run back");
        assert_eq!(merger.up_to(11), Vec::new());
        assert_eq!(merger.up_to(20), records(&[(12, "z")]));
    }

    #[test]
    fn a_late_event_keeps_its_true_time() {
        let mut merger = Merger::default();
        merger.up_to(50);
        merger.take([Record::of(20, "n1", NodeEvent::FullSpeed)]);
        let times: Vec<_> = merger.up_to(60).iter().map(|record| (record.at_us, record.late_us)).collect();
        assert_eq!(times, [(50, Some(30))]);
    }
}
