//! Reads where an archive ends, with a bounded number of downloads, and judges whether a node's log is behind it.

use raftctl_kv::codec::Kind;
use raftctl_raft::LogId;
use raftctl_transport::identity::Position;

use super::chain::records;
use super::changes::{Changes, Record, is_write, position};
use super::names::{Log, Name, Place, Split};
use super::{Head, Objects, Result};

/// Maximum number of log objects that one question downloads. A head is about ten objects behind.
const READS_MAX: usize = 16;

/// Numbers of entries by which a list begins early. No object has as many entries as the last of them.
const LOOK_BACKS: [u64; 2] = [512, 400_000];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct End {
    pub last: Position,
    /// No later entry is a change. Entries that were not read count as changes.
    pub change: Position,
    pub until_ms: u64,
    pub splits: Vec<Split>,
}

/// How an archive relates to the last entry of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    Continues,
    Forks,
    /// The next entry has expired, or is in a gap.
    Unknown,
}

impl End {
    /// What the names of the objects add to a head. That needs no key.
    pub fn of_names(names: &[Name], head: &Head) -> End {
        let mut end = End { last: head.end(), change: head.end(), until_ms: head.until_ms, splits: Vec::new() };
        for name in names {
            match name {
                Name::Log(log) if log.last >= head.last => end.until_ms = end.until_ms.max(log.until_ms),
                Name::Part(snapshot, part) if part + 1 < snapshot.parts => continue,
                Name::Split(split) => end.splits.push(*split),
                _ => {}
            }
            if name.last() > end.last.index {
                end.last = Position::new(name.last(), None, None);
            }
        }
        End { change: end.last, ..end }
    }

    /// Fails only if the store does.
    pub fn read(objects: &impl Objects, head: &Head) -> Result<End> {
        let names = names_from(objects, head.last, |_| false)?;
        let mut end = End::of_names(&names, head);
        let recorded_to = if head.changes.is_some() { head.last } else { 0 };
        let pieces = read_back(objects, &names, recorded_to, end.last.index, 1)?;
        let tail: Vec<Record<'_>> = pieces.iter().flat_map(Piece::records).collect();
        end.last = tail.last().map_or(end.last, |(header, _)| position(header));
        let first = tail.first().map(|(header, _)| header);
        let follows_head = first
            .map_or(end.last.index == head.last, |first| first.id.index.0 == head.last + 1 && first.link == head.check);
        let unknown = Changes::unknown_until(first.map_or(end.last, position));
        let mut changes = head.changes.filter(|_| follows_head).unwrap_or(unknown);
        changes.extend(&tail);
        Ok(End { change: changes.last, ..end })
    }

    /// Whether a log that ends with `last` lacks a change of its own history.
    pub(super) fn is_ahead_of(&self, last: LogId, link: Link) -> bool {
        let is_later = self.change.index > last.index.0 && self.change.term.is_none_or(|term| term >= last.term.0);
        // A leader that has noted another history was running, so its volume is no older copy.
        let is_own_history = match link {
            Link::Continues => self.splits.iter().all(|split| split.last != last.index.0),
            Link::Unknown => self.splits.is_empty(),
            Link::Forks => false,
        };
        is_later && is_own_history
    }
}

/// The index of the archive's last change, if the archive continues this log up to it. Such a node must not lead.
pub fn missing_change(objects: &impl Objects, last: LogId, check: u32) -> Result<Option<u64>> {
    let end = End::read(objects, &Head::read(objects)?)?;
    let is_ahead = end.is_ahead_of(last, Link::Continues) && end.is_ahead_of(last, link(objects, last.index.0, check)?);
    Ok(is_ahead.then_some(end.change.index))
}

/// Compares an entry with the objects that have the next one.
pub(super) fn link(objects: &impl Objects, index: u64, check: u32) -> Result<Link> {
    let next = index + 1;
    let names = names_from(objects, next, |name| name.place() > Place::Log(next))?;
    let mut link = Link::Unknown;
    for log in logs_with(&names, next).take(READS_MAX) {
        let Some(content) = content_of(objects, log)? else { continue };
        match records(&content, log.first).find(|(header, _)| header.id.index.0 == next) {
            Some((header, _)) if header.link != check => return Ok(Link::Forks),
            Some(_) => link = Link::Continues,
            None => {}
        }
    }
    Ok(link)
}

/// Describes up to `count` of the newest writes after the entry `after`, and up to `last`. The newest comes last.
pub fn newest_writes<T>(
    objects: &impl Objects,
    (after, last): (u64, u64),
    count: usize,
    describe: impl Fn(&Record<'_>) -> T,
) -> Result<Vec<T>> {
    let pieces = read_back(objects, &names_from(objects, last, |_| false)?, after, last, count)?;
    let writes: Vec<Record<'_>> = pieces.iter().flat_map(Piece::records).filter(is_write).collect();
    Ok(writes[writes.len().saturating_sub(count)..].iter().map(describe).collect())
}

/// The entries of an object from `first` to `last`.
struct Piece {
    content: Vec<u8>,
    first: u64,
    last: u64,
}

impl Piece {
    fn records(&self) -> impl Iterator<Item = Record<'_>> {
        records(&self.content, self.first).filter(|(header, _)| (self.first..=self.last).contains(&header.id.index.0))
    }
}

/// Consecutive entries that end with `last`. They reach back to `after`, or to a gap, or have this number of writes.
fn read_back(objects: &impl Objects, names: &[Name], after: u64, mut last: u64, writes: usize) -> Result<Vec<Piece>> {
    let mut pieces = Vec::new();
    let mut found = 0;
    // Only an earlier configuration shows whether one after the last write is a change.
    let mut needs_config = false;
    while last > after && (found < writes || needs_config) && pieces.len() < READS_MAX {
        let Some(log) = logs_with(names, last).min_by_key(|log| log.first) else { break };
        let Some(content) = content_of(objects, log)? else { break };
        let piece = Piece { content, first: log.first.max(after + 1), last };
        needs_config |= found == 0 && piece.records().any(|(header, _)| header.kind == Kind::Config);
        found += piece.records().filter(is_write).take(writes).count();
        last = piece.first - 1;
        pieces.insert(0, piece);
    }
    Ok(pieces)
}

/// None if the object is damaged, or was merged since the list.
fn content_of(objects: &impl Objects, log: Log) -> Result<Option<Vec<u8>>> {
    match objects.get(Name::Log(log)) {
        Err(error) if error.is_unavailable() && error.object().is_none() => Err(error),
        content => Ok(content.ok()),
    }
}

fn logs_with(names: &[Name], index: u64) -> impl Iterator<Item = Log> {
    names.iter().filter_map(Name::log).filter(move |log| (log.first..=log.last).contains(&index))
}

/// The names from the object with this entry on, until a page has one that `is_enough`.
fn names_from(objects: &impl Objects, index: u64, is_enough: impl Fn(&Name) -> bool) -> Result<Vec<Name>> {
    let mut names = Vec::new();
    for first in LOOK_BACKS.map(|count| index.saturating_sub(count)) {
        let mut token;
        (names, token) = objects.list_from(Place::Log(first))?;
        while let Some(next) = token.filter(|_| !names.last().is_some_and(&is_enough)) {
            let (more, next) = objects.list(Some(&next))?;
            names.extend(more);
            token = next;
        }
        if first == 0 || logs_with(&names, index).next().is_some() {
            break;
        }
    }
    Ok(names)
}
