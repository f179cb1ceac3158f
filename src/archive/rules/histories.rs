//! Tells apart the histories that copies of one cluster have written to one archive.
//!
//! An entry's checksum covers that of the entry before it. So the entries form a tree, and each leaf ends a history.
//! Only the entries at which an object begins or ends are kept.

use std::collections::{BTreeMap, BTreeSet};

use super::catalog::Catalog;
use super::chain::{Point, records};
use super::names::{Log, Name};
use super::{Head, Objects, Result};

/// The histories of an archive that has more than one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fork {
    /// An entry up to which they are the same, if the archive shows one.
    pub shared: Option<u64>,
    pub histories: Vec<History>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct History {
    /// The checksum of its last entry.
    pub id: u32,
    pub last: u64,
    /// The time until which it is complete, or 0 if none is known.
    pub until_ms: u64,
}

pub(super) struct Survey {
    /// The entries that are kept.
    indexes: BTreeSet<u64>,
    /// Each entry, and the kept one before it.
    parents: BTreeMap<Point, Option<Point>>,
    logs: BTreeMap<Log, Vec<Point>>,
    /// The time until which the log up to an entry is complete.
    times: BTreeMap<Point, u64>,
    /// All objects with later entries have been read.
    floor: u64,
}

/// The objects of one history.
pub(super) struct Choice {
    pub id: u32,
    /// Objects up to this entry have not been compared.
    pub floor: u64,
    shared: u64,
    points: BTreeSet<Point>,
    /// The part of an object that belongs to this history, and that object.
    logs: BTreeMap<Log, Log>,
}

impl Survey {
    pub fn new(catalog: &Catalog, head: &Head) -> Survey {
        let ends = catalog.all_logs().flat_map(|log| [log.first - 1, log.last]);
        let indexes = ends.chain(catalog.snapshots().map(|snapshot| snapshot.last)).chain([head.last]).collect();
        Survey { indexes, parents: BTreeMap::new(), logs: BTreeMap::new(), times: BTreeMap::new(), floor: u64::MAX }
    }

    /// Reads back from snapshot to snapshot, until it has found where the histories part, and `is_enough` agrees.
    pub fn read(
        objects: &impl Objects,
        catalog: &Catalog,
        head: &Head,
        is_enough: impl Fn(&Survey) -> bool,
    ) -> Result<Survey> {
        let mut survey = Survey::new(catalog, head);
        for floor in catalog.snapshots().rev().map(|snapshot| snapshot.last).chain([0]) {
            let read_before = survey.floor;
            for log in catalog.all_logs().filter(|log| floor < log.last && log.last <= read_before) {
                match objects.get(Name::Log(log)) {
                    Ok(content) => survey.add(log, &content),
                    Err(error) if error.is_unavailable() => return Err(error),
                    // The restore reports this object if it needs it.
                    Err(_) => {}
                }
            }
            survey.lower_floor(floor, catalog, head);
            if survey.shared().is_some_and(|shared| shared >= floor) && is_enough(&survey) {
                break;
            }
        }
        Ok(survey)
    }

    pub fn add(&mut self, log: Log, content: &[u8]) {
        let headers = || records(content, log.first).map(|(header, _)| header);
        let before = headers().next().map(|header| (log.first - 1, header.link));
        let kept = headers().map(|header| (header.id.index.0, header.check));
        let points: Vec<Point> = before.into_iter().chain(kept.filter(|(at, _)| self.indexes.contains(at))).collect();
        let (Some(first), Some(last)) = (points.first(), points.last()) else { return };
        self.parents.entry(*first).or_default();
        self.parents.extend(points.windows(2).map(|pair| (pair[1], Some(pair[0]))));
        self.note_time(*last, log.until_ms);
        self.logs.insert(log, points);
    }

    /// Adds the snapshots and the head from this entry on. The log objects after it must have been added.
    pub fn lower_floor(&mut self, floor: u64, catalog: &Catalog, head: &Head) {
        self.floor = floor;
        let points = catalog.snapshots().map(|snapshot| snapshot.point()).chain(head.point());
        for point in points.filter(|(index, _)| *index >= floor) {
            self.parents.entry(point).or_default();
        }
        self.note_time((head.last, head.check), head.until_ms);
    }

    fn note_time(&mut self, point: Point, until_ms: u64) {
        let known_ms = self.times.entry(point).or_default();
        *known_ms = until_ms.max(*known_ms);
    }

    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// None if all that was read fits into one history.
    pub fn fork(&self) -> Option<Fork> {
        self.first_contested()?;
        let history = |end: Point| History {
            id: end.1,
            last: end.0,
            until_ms: self.times.get(&end).copied().unwrap_or_default(),
        };
        Some(Fork { shared: self.shared(), histories: self.ends().into_iter().map(history).collect() })
    }

    /// The only history that has an entry with the checksum `id`. It may have grown since it was listed.
    pub fn choose(&self, id: u32) -> Option<Choice> {
        let chains = self.ends().into_iter().map(|end| self.chain(end));
        let mut chains = chains.filter(|chain| chain.iter().any(|(_, check)| *check == id));
        let points = chains.next().filter(|_| chains.next().is_none())?;
        let own_part = |(log, of_log): (&Log, &Vec<Point>)| {
            let (last, _) = *of_log[1..].iter().rfind(|point| points.contains(point))?;
            Some((if last == log.last { *log } else { Log { last, until_ms: 0, ..*log } }, *log))
        };
        let logs = self.logs.iter().filter_map(own_part).collect();
        Some(Choice { id, floor: self.floor, shared: self.shared().unwrap_or(0), points, logs })
    }

    /// The first index with two different entries.
    fn first_contested(&self) -> Option<u64> {
        let indexes = || self.parents.keys().map(|(index, _)| *index);
        indexes().zip(indexes().skip(1)).find(|(index, next)| index == next).map(|(index, _)| index)
    }

    fn shared(&self) -> Option<u64> {
        let index = self.first_contested()?;
        let parents = self.parents.range((index, 0)..=(index, u32::MAX)).map(|(_, parent)| Some((*parent)?.0));
        parents.min().flatten()
    }

    /// The last entry of each history. A gap before the first contested entry ends no history.
    fn ends(&self) -> Vec<Point> {
        let continued: BTreeSet<Point> = self.parents.values().flatten().copied().collect();
        let later = self.parents.range((self.first_contested().unwrap_or(0), 0)..).map(|(point, _)| *point);
        later.filter(|point| !continued.contains(point)).collect()
    }

    fn chain(&self, end: Point) -> BTreeSet<Point> {
        core::iter::successors(Some(end), |point| self.parents[point].filter(|parent| parent.0 < point.0)).collect()
    }
}

impl Choice {
    /// The objects of this history. An object that it shares only in part appears with an earlier last entry.
    pub fn restrict(&self, all: &Catalog) -> Catalog {
        let mut catalog = Catalog::default();
        let is_kept = |name: &Name| match name {
            Name::Log(log) => log.last <= self.shared,
            Name::Part(snapshot, _) => self.has(snapshot.point()),
            Name::Untrusted(_) => true,
            Name::Head | Name::Split(_) => false,
        };
        let listed: BTreeSet<Log> = all.all_logs().collect();
        let parts = self.logs.iter().filter(|(_, log)| listed.contains(log)).map(|(part, _)| Name::Log(*part));
        all.names().filter(is_kept).chain(parts).for_each(|name| catalog.insert(name));
        catalog
    }

    /// The object that has the entries of `part`.
    pub fn object(&self, part: Log) -> Log {
        self.logs.get(&part).copied().unwrap_or(part)
    }

    /// The head of another history says nothing about this one.
    pub fn head(&self, stored: Head) -> Head {
        if self.has((stored.last, stored.check)) { stored } else { Head::default() }
    }

    fn has(&self, point: Point) -> bool {
        point.0 <= self.shared || self.points.contains(&point)
    }
}
