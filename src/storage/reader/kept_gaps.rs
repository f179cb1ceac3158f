//! Lets a walk read the kept segments that lie before a missing one. No state can be built across that gap, so other
//! walks leave them out.

use raftctl_raft::{Index, Term};

use super::{Item, Known, SegmentItem, Walk, plan};

impl Walk {
    /// Also reads the kept segments before each missing one, as far as their entries are known to be committed. The
    /// missing segment may have replaced the others.
    #[must_use]
    pub fn across_gaps(mut self) -> Walk {
        let Some(log_dir) = self.log_dir.clone() else { return self };
        let is_left_out = |item: &SegmentItem| item.until == Some(Index(0)) && item.file.parent() != Some(&log_dir);
        let left_out = self.segments.iter().take_while(|planned| is_left_out(&planned.item)).count();
        let sequence = |at: usize| self.segments[at].item.header.sequence;
        let afters = 1..(left_out + 1).min(self.segments.len());
        let starts: Vec<usize> =
            [0].into_iter().chain(afters.filter(|at| sequence(at - 1) + 1 != sequence(*at))).collect();
        // What a run of segments proves depends on the run after it.
        for &[first, after] in starts.array_windows().rev() {
            let SegmentItem { header: next, until, .. } = self.segments[after].item;
            let term = until.is_none_or(|until| until >= next.first).then_some(next.term_before);
            let run: Vec<SegmentItem> = self.segments.range(first..after).map(|planned| planned.item.clone()).collect();
            let later = self.segments.range(after..).map(|planned| planned.item.header.first.prev());
            let last = later.fold(self.last_committed(run.clone(), term), Index::min);
            for (at, mut planned) in (first..).zip(plan(run)) {
                if planned.item.until.is_none_or(|until| until > last) {
                    (planned.item.until, planned.is_complete) = (Some(last), false);
                }
                self.segments[at] = planned;
            }
            self.segments[after].follows_gap = true;
        }
        self
    }

    /// The last entry of these segments that a marker calls committed, or that has the `term` of a later committed entry.
    /// The leader of a term only appends.
    fn last_committed(&self, run: Vec<SegmentItem>, term: Option<Term>) -> Index {
        let walk = Walk {
            disk: self.disk.clone(),
            log_dir: None,
            known: Known::default(),
            segments: plan(run),
            scanner: None,
            expected: None,
            found: Default::default(),
            foreign: None,
        };
        let proved = walk.starting_at(Index(u64::MAX)).filter_map(|item| match item {
            Item::Marker { marker, .. } => Some(marker.commit_hint),
            Item::Record { header, .. } => (Some(header.id.term) == term).then_some(header.id.index),
            _ => None,
        });
        proved.max().unwrap_or_default()
    }
}
