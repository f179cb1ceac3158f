//! A page is what one watch gets at a time: the changes of some revisions. One revision may have millions of changes, so a
//! page is measured before it is copied.

use raftctl_raft::{Rule, Rules};

use super::{EtcdChange, Watch, WatchLimits};
use crate::state_machine::{Change, ChangeRevisions, Entry};

/// The size of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageSize {
    pub changes: usize,
    /// Bytes of the keys and values that the client gets.
    pub bytes: usize,
    /// The most of these bytes that one change has.
    pub largest_bytes: usize,
    /// Bytes of the entries that the page keeps alive.
    pub held_bytes: u64,
    /// If the page may become several messages: the most bytes of one with several changes.
    pub part_bytes_max: Option<usize>,
}

/// Decides whether there is memory for a page. It is asked only about pages with changes.
pub type Fits<'a> = &'a mut dyn FnMut(PageSize) -> bool;

pub(super) struct Page {
    pub(super) changes: Vec<EtcdChange>,
    /// The revision that clients see for the state at the end of the page.
    pub(super) etcd_revision: u64,
    pub(super) size: PageSize,
    /// Revision at which the watch continues.
    pub(super) next: u64,
    pub(super) is_last: bool,
}

impl Watch {
    /// The next page of this watch, with all changes of each revision; none if it does not fit. `changes` begin at or
    /// before `self.next` and end at `up_to`. Clients see the state after them as `etcd_revision`.
    pub(super) fn page<'a, I: Iterator<Item = (&'a Change, ChangeRevisions)>>(
        &self,
        changes: impl Fn() -> I,
        (up_to, etcd_revision): (u64, u64),
        (limits, rules): (&WatchLimits, Rules),
        fits: Fits<'_>,
    ) -> Option<Page> {
        let wanted =
            || changes().filter(|(change, revisions)| change.revision >= self.next && self.wants(change, revisions));
        let may_divide = self.options.may_divide || rules.breaks(Rule::WatchAtomic);
        let size = PageSize { part_bytes_max: may_divide.then_some(limits.event_bytes_max), ..PageSize::default() };
        let mut page = Page { changes: Vec::new(), etcd_revision, size, next: up_to + 1, is_last: true };
        let (size, mut revision, mut modified) = (&mut page.size, 0, 0);
        for (change, revisions) in wanted() {
            let is_full = size.changes >= limits.events_max || size.bytes >= limits.event_bytes_max;
            if is_full && change.revision != revision {
                let next = if rules.breaks(Rule::WatchUnique) { revision } else { change.revision };
                (page.next, page.is_last, page.etcd_revision) = (next, false, modified);
                break;
            }
            (revision, modified) = (change.revision, revisions.current.modified);
            let bytes = bytes_of(change, self.options.with_previous && self.keeps_previous(change));
            size.changes += 1;
            size.bytes += bytes;
            size.largest_bytes = size.largest_bytes.max(bytes);
            size.held_bytes += change.bytes();
        }
        if size.changes == 0 {
            return Some(page);
        }
        if !fits(*size) {
            return None;
        }
        page.changes.reserve_exact(size.changes);
        page.changes.extend(wanted().take(size.changes).map(|(change, revisions)| {
            let mut change = change.clone();
            if !self.keeps_previous(&change) {
                change.previous = None;
            }
            EtcdChange { change, revisions }
        }));
        if rules.breaks(Rule::WatchOrdered) {
            page.changes.reverse();
        }
        Some(page)
    }

    /// A deletion always keeps its previous entry, because only that has the key.
    fn keeps_previous(&self, change: &Change) -> bool {
        change.revision != self.without_previous_at || change.current.is_none()
    }
}

/// Bytes of the keys and values that a message has for this change.
fn bytes_of(change: &Change, with_previous: bool) -> usize {
    let of_one = |entry: &Entry| entry.key().len() + entry.value().len();
    let previous = change.previous.as_ref().filter(|_| with_previous).map_or(0, of_one);
    change.current.as_ref().map_or(change.key().len(), of_one) + previous
}

/// Divides changes into parts that are at most as long as a message should be, but have at least one change.
pub(super) fn divide(changes: Vec<EtcdChange>, with_previous: bool, bytes_max: usize) -> Vec<Vec<EtcdChange>> {
    let (mut parts, mut bytes) = (vec![Vec::new()], 0);
    for change in changes {
        let own_bytes = bytes_of(&change.change, with_previous);
        let part = parts.last_mut().expect("there is always one");
        if !part.is_empty() && bytes + own_bytes > bytes_max {
            bytes = own_bytes;
            parts.push(vec![change]);
        } else {
            bytes += own_bytes;
            part.push(change);
        }
    }
    parts
}
