//! The leader's frequent look at its archive: are the objects still there, and are they all of its own history?
//!
//! It lists the oldest objects and all that the newest state needs, and skips the rest of a large archive. It reads
//! only objects that another uploader has written.

use core::ops::Range;
use std::collections::BTreeSet;

use super::archiver::Node;
use super::catalog::Catalog;
use super::chain::{Chain, Point, records};
use super::names::{Log, Name, Place, Snapshot};
use super::{ArchiveError, COMPARED_MAX, Objects, Result};

/// Number of entries before the newest snapshot whose objects are listed, because a foreign one may reach beyond it.
const EARLIER_ENTRIES: u64 = 64;

pub(super) struct Audit {
    pub began_ms: u64,
    /// The last entry of the newest snapshot.
    base: u64,
    next: Option<Request>,
    /// The places to which the list may still skip.
    goals: BTreeSet<Place>,
    skipped: Vec<Range<Place>>,
    found: BTreeSet<Name>,
    /// The objects whose history is still to be compared, the next one last.
    unknown: Vec<Name>,
    is_undecided: bool,
}

enum Request {
    From(Place),
    Next(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    Complete,
    /// The catalog is outdated.
    Changed,
    /// The node's log no longer reaches back to an object of another uploader.
    Undecided,
    Foreign(Name),
}

/// What is known to belong to the leader's history, from the newest snapshot on.
#[derive(Default)]
pub(super) struct OwnObjects {
    logs: BTreeSet<Log>,
    points: BTreeSet<Point>,
    /// The last entry of the head with which this leader began, until the first audit has ended.
    pub inherited: u64,
}

impl OwnObjects {
    pub fn insert(&mut self, name: Name) {
        match name {
            Name::Log(log) => _ = self.logs.insert(log),
            Name::Part(snapshot, _) => self.insert_point(snapshot.point()),
            Name::Head | Name::Split(_) | Name::Untrusted(_) => {}
        }
    }

    pub fn insert_point(&mut self, point: Point) {
        self.points.insert(point);
    }

    pub fn contains(&self, name: Name) -> bool {
        match name {
            Name::Log(log) => self.logs.contains(&log),
            Name::Part(snapshot, _) => self.points.contains(&snapshot.point()),
            Name::Head | Name::Split(_) | Name::Untrusted(_) => true,
        }
    }

    /// Whether the entry is in the leader's history. None if that cannot be known any more.
    pub fn has_entry(&self, node: &mut impl Node, point: Point) -> Result<Option<bool>> {
        let known = self.points.range((point.0, 0)..=(point.0, u32::MAX)).next();
        known.map_or_else(|| node.has_entry(point), |known| Ok(Some(*known == point)))
    }
}

impl Audit {
    pub fn new(catalog: &Catalog, now_ms: u64) -> Audit {
        let base = catalog.snapshots().next_back().map_or(0, |snapshot| snapshot.last);
        let recent = base.saturating_sub(EARLIER_ENTRIES);
        // A merged object may begin long before the snapshot.
        let firsts = catalog.logs_after(base).map(|log| log.first).filter(|first| *first < recent).chain([recent]);
        Audit {
            began_ms: now_ms,
            base,
            next: Some(Request::From(Place::Start)),
            goals: firsts.map(Place::Log).chain([Place::Snapshot(base)]).collect(),
            skipped: Vec::new(),
            found: BTreeSet::new(),
            unknown: Vec::new(),
            is_undecided: false,
        }
    }

    /// Uses a complete list that began at `began_ms`. `spare` are the objects that the catalog omits.
    pub fn of_list(catalog: &Catalog, spare: &[Name], own: &mut OwnObjects, began_ms: u64) -> Audit {
        let mut audit = Audit { next: None, ..Audit::new(catalog, began_ms) };
        audit.found = catalog.names().chain(spare.iter().copied()).filter(|name| audit.is_recent(*name)).collect();
        audit.choose_unknown(own);
        audit
    }

    /// Notes an object that the leader has written since the audit began.
    pub fn insert(&mut self, name: Name) {
        self.found.insert(name);
    }

    /// The number of log objects after the newest snapshot.
    pub fn recent_logs(&self) -> usize {
        self.found.iter().filter(|name| matches!(name, Name::Log(_)) && self.is_recent(**name)).count()
    }

    /// Makes at most one request. Returns the finding once the audit has ended.
    pub fn step(
        &mut self,
        objects: &impl Objects,
        node: &mut impl Node,
        catalog: &Catalog,
        own: &mut OwnObjects,
    ) -> Result<Option<Finding>> {
        if let Some(request) = self.next.take() {
            self.list(objects, catalog, request)?;
            if self.next.is_some() {
                return Ok(None);
            }
            if self.differs_from(catalog) {
                return Ok(Some(Finding::Changed));
            }
            self.choose_unknown(own);
        } else if let Some(name) = self.unknown.pop() {
            match is_own(name, objects, node, catalog, own) {
                Ok(Some(true)) => own.insert(name),
                Ok(Some(false)) => return Ok(Some(Finding::Foreign(name))),
                Ok(None) => self.is_undecided = true,
                Err(error) if error.is_unavailable() => {
                    self.unknown.push(name);
                    return Err(error);
                }
                Err(ArchiveError::Missing(_)) => return Ok(Some(Finding::Changed)),
                // A damaged object has no history. The verification reports it.
                Err(_) => own.insert(name),
            }
        }
        if !self.unknown.is_empty() {
            return Ok(None);
        }
        own.inherited = 0;
        own.logs.retain(|log| log.last > self.base && self.found.contains(&Name::Log(*log)));
        own.points.retain(|(index, _)| *index >= self.base);
        Ok(Some(if self.is_undecided { Finding::Undecided } else { Finding::Complete }))
    }

    /// Whether a restore of the newest state looks at this object.
    fn is_recent(&self, name: Name) -> bool {
        match name {
            Name::Head => false,
            Name::Log(log) => log.last > self.base,
            Name::Part(snapshot, _) => snapshot.last >= self.base,
            Name::Split(_) | Name::Untrusted(_) => true,
        }
    }

    /// Each skip is tried once, so the list also ends in a store that always begins at the first name.
    fn list(&mut self, objects: &impl Objects, catalog: &Catalog, request: Request) -> Result<()> {
        let (names, token) = match request {
            Request::From(place) => objects.list_from(place)?,
            Request::Next(token) => objects.list(Some(&token))?,
        };
        let reached = names.iter().map(Name::place).max().unwrap_or(Place::Start);
        for name in names {
            if self.is_recent(name) || catalog.contains(name) {
                self.found.insert(name);
            }
        }
        let Some(token) = token else { return Ok(()) };
        let is_reachable = |goal: &Place| (reached < Place::Snapshot(0)) == (*goal < Place::Snapshot(0));
        self.goals.retain(|goal| reached < *goal);
        let goal = self.goals.first().copied().filter(is_reachable);
        self.goals.retain(|other| Some(*other) != goal);
        self.skipped.extend(goal.map(|goal| reached..goal));
        self.next = Some(goal.map_or(Request::Next(token), Request::From));
        Ok(())
    }

    fn differs_from(&self, catalog: &Catalog) -> bool {
        let is_skipped = |name: &Name| self.skipped.iter().any(|places| places.contains(&name.place()));
        // The copy that has left a new note may also have left objects in the skipped part.
        catalog.names().any(|name| !self.found.contains(&name) && !is_skipped(&name))
            || self
                .found
                .iter()
                .any(|name| matches!(name, Name::Split(_) | Name::Untrusted(_)) && !catalog.contains(*name))
    }

    fn choose_unknown(&mut self, own: &mut OwnObjects) {
        let recent: Vec<Name> = self.found.iter().copied().filter(|name| self.is_recent(*name)).collect();
        let mut logs: Vec<Log> = recent.iter().filter_map(Name::log).collect();
        logs.sort_by_key(|log| log.first);
        // Earlier leaders have uploaded the entries up to their head. So a foreign object there overlaps one of theirs.
        let mut reached = 0;
        for (at, log) in logs.iter().enumerate() {
            let overlaps = log.first <= reached || logs.get(at + 1).is_some_and(|next| next.first <= log.last);
            if !overlaps && log.last <= own.inherited {
                own.logs.insert(*log);
            }
            reached = reached.max(log.last);
        }
        logs.retain(|log| !own.logs.contains(log));
        logs.sort_unstable();
        // A restore does not compare more objects either.
        own.logs.extend(logs.drain(..logs.len().saturating_sub(COMPARED_MAX)));
        let snapshots = recent.into_iter().filter(|name| matches!(name, Name::Part(_, 0)) && !own.contains(*name));
        self.unknown = snapshots.chain(logs.into_iter().map(Name::Log)).collect();
    }
}

fn is_own(
    name: Name,
    objects: &impl Objects,
    node: &mut impl Node,
    catalog: &Catalog,
    own: &OwnObjects,
) -> Result<Option<bool>> {
    match name {
        Name::Log(log) => {
            let content = objects.get(name)?;
            let (header, _) = records(&content, log.first).last().ok_or(ArchiveError::Damaged(name, "it is empty"))?;
            own.has_entry(node, (log.last, header.check))
        }
        Name::Part(snapshot, _) => match own.has_entry(node, snapshot.point())? {
            None => is_continued(&snapshot, objects, catalog, own),
            known => Ok(known),
        },
        Name::Head | Name::Split(_) | Name::Untrusted(_) => Ok(Some(true)),
    }
}

/// Whether the leader's entries in the archive continue a snapshot that is older than its log.
fn is_continued(
    snapshot: &Snapshot,
    objects: &impl Objects,
    catalog: &Catalog,
    own: &OwnObjects,
) -> Result<Option<bool>> {
    let Some(log) = catalog.next(snapshot.last).ok().filter(|log| own.logs.contains(log)) else { return Ok(None) };
    match Chain::after(snapshot).extend(log, &objects.get(Name::Log(log))?, snapshot.last + 1) {
        Err(ArchiveError::Foreign(_)) => Ok(Some(false)),
        result => result.map(|_| Some(true)),
    }
}
