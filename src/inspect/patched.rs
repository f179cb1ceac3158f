//! Reads a damaged log whole, with the entries that it lacks taken from other nodes.
//!
//! Another node's entry counts only if that node knows it to be committed, and its checksum continues the log. Damage
//! that leaves a gap all the same is reported as usual.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use raftctl_raft::Index;
use raftctl_storage::layout::parse_segment_name;
use raftctl_storage::reader::{Damage, Item, Walk};

use super::log::Source;

/// The index of an entry, and the checksum of the one before it.
type Link = (Index, u32);

struct Patched {
    source: Source,
    own: Walk,
    others: Arc<[Source]>,
    /// The entry that must come next, and the sequence number of the segment before it.
    next: Option<(Link, u64)>,
    /// An item of the own log that follows the gap.
    waiting: Option<Item>,
    /// The walk that has given the last entry of the gap, and the commit index of its node.
    lender: Option<(Walk, Index)>,
    /// Damage that matters only if the chain of entries breaks, with the sequence number of its segment.
    held: Vec<(u64, Damage)>,
    ready: VecDeque<Item>,
}

/// The walk `own` over the log of `source`, with the entries of `others` in its gaps.
pub(super) fn walk(source: &Source, own: Walk, others: Arc<[Source]>) -> Walk {
    let (source, segments) = (source.clone(), own.segments().cloned().collect());
    Walk::foreign(source.shared_disk().clone(), segments, move |first| {
        let (next, waiting, lender, held, ready) = Default::default();
        Box::new(Patched { source, own: own.starting_at(first), others, next, waiting, lender, held, ready })
    })
}

fn sequence_of(file: &Path) -> Option<u64> {
    Some(parse_segment_name(file.file_name()?.to_str()?)?.0)
}

/// Advances a walk to the wanted entry, and returns that if it is committed and continues the log.
fn take((walk, commit): &mut (Walk, Index), (index, link): Link) -> Option<Item> {
    let found = walk.find(|item| matches!(item, Item::Record { header, .. } if header.id.index >= index))?;
    matches!(&found, Item::Record { header, .. } if (header.id.index, header.link) == (index, link) && index <= *commit)
        .then_some(found)
}

impl Patched {
    fn borrow(&mut self, wanted: Link) -> Option<Item> {
        if let Some(item) = self.lender.as_mut().and_then(|lender| take(lender, wanted)) {
            return Some(item);
        }
        self.others.iter().find_map(|other| {
            let mut lender = (other.walk().ok()?.starting_at(wanted.0), other.newest_commit_in_log());
            let item = take(&mut lender, wanted)?;
            let (name, other) = (self.source.name(), other.name());
            self.source.warn(format!("{name} is damaged at entry {}, which was read from {other}", wanted.0));
            self.lender = Some(lender);
            Some(item)
        })
    }

    /// Judges the damage between the last entry and one of the own log, which is in the segment `sequence`.
    fn settle(&mut self, link: Link, sequence: u64) {
        self.lender = None;
        let bridged = self.next.filter(|(next, _)| *next == link).map(|(_, before)| before..=sequence);
        for (place, damage) in self.held.extract_if(.., |(place, _)| *place <= sequence) {
            match &bridged {
                Some(bridged) if bridged.contains(&place) => self.source.warn(damage.to_string()),
                _ => self.ready.push_back(Item::Damage(damage)),
            }
        }
    }
}

impl Iterator for Patched {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        while self.ready.is_empty() {
            let Some(item) = self.waiting.take().or_else(|| self.own.next()) else {
                self.ready.extend(self.held.drain(..).map(|(_, damage)| Item::Damage(damage)));
                break;
            };
            let (link, after, sequence) = match &item {
                Item::Record { header, .. } => {
                    let sequence = self.next.map_or(0, |(_, sequence)| sequence);
                    ((header.id.index, header.link), (header.id.index.next(), header.check), sequence)
                }
                Item::Segment(segment) if segment.until.is_none_or(|until| until >= segment.header.first) => {
                    let link = (segment.header.first, segment.header.link);
                    (link, link, segment.header.sequence)
                }
                Item::Damage(damage) if let Some(sequence) = sequence_of(&damage.file) => {
                    self.held.push((sequence, damage.clone()));
                    continue;
                }
                _ => return Some(item),
            };
            if let Some((wanted, before)) = self.next.filter(|((index, _), _)| *index < link.0)
                && let Some(borrowed) = self.borrow(wanted)
                && let Item::Record { header, .. } = &borrowed
            {
                (self.next, self.waiting) = (Some(((wanted.0.next(), header.check), before)), Some(item));
                return Some(borrowed);
            }
            self.settle(link, sequence);
            self.next = Some((after, sequence));
            self.ready.push_back(item);
        }
        self.ready.pop_front()
    }
}
