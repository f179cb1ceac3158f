//! Chooses and reads the objects that lead to a state. It reads all of them, or fails.
//!
//! It also reads the objects that overlap them. If these have other entries, the user must choose a history.

use std::collections::{BTreeMap, BTreeSet};

use super::catalog::{Catalog, Span};
use super::chain::{Chain, Point, records};
use super::histories::{Choice, Survey};
use super::names::{Log, Name, Snapshot, Split};
use super::{ArchiveError, COMPARED_MAX, Head, Objects, Result, times};

/// Maximum number of unusable objects for which a replacement is sought.
const FAULTS_MAX: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    Newest,
    /// Milliseconds since 1970.
    Time(u64),
    Entry(u64),
    /// This entry and those that follow it, for a revision whose entry is not known yet.
    From(u64),
}

/// Takes a snapshot, and then the records after it.
pub trait Sink {
    /// Part 0 begins a snapshot, and replaces any earlier one.
    fn part(&mut self, part: u64, content: &[u8]) -> Result<()>;
    /// Whether the state in the complete snapshot has its digests.
    fn is_intact(&mut self) -> Result<bool>;
    fn records(&mut self, first: u64, content: &[u8]) -> Result<()>;
}

pub struct Reader<'a, O> {
    objects: &'a O,
    pub head: Head,
    catalog: Catalog,
    choice: Option<Choice>,
    /// The unusable objects that were met. Others may have replaced them.
    pub faults: Vec<ArchiveError>,
}

impl<'a, O: Objects> Reader<'a, O> {
    pub fn open(objects: &'a O) -> Result<Self> {
        let (head, faults) = match Head::read(objects) {
            Ok(head) => (head, Vec::new()),
            Err(error @ (ArchiveError::Missing(_) | ArchiveError::Damaged(..))) => (Head::default(), vec![error]),
            Err(error) => return Err(error),
        };
        let mut reader = Reader { objects, head, catalog: Catalog::default(), choice: None, faults };
        reader.list()?;
        Ok(reader)
    }

    fn list(&mut self) -> Result<()> {
        let unusable: Vec<Name> = self.faults.iter().filter_map(ArchiveError::object).collect();
        self.catalog = Catalog::read(self.objects, &unusable)?;
        for snapshot in self.untrusted() {
            // Only the content of a note shows that its writer had the key.
            let note = Name::Untrusted(snapshot.note());
            if matches!(self.objects.get(note), Err(ArchiveError::Damaged(..) | ArchiveError::WrongKey(..))) {
                self.catalog.remove(note);
            }
        }
        self.restrict();
        Ok(())
    }

    fn restrict(&mut self) {
        if let Some(choice) = &self.choice {
            self.catalog = choice.restrict(&self.catalog);
            self.head = choice.head(core::mem::take(&mut self.head));
        }
    }

    /// Ignores from now on what does not belong to this history.
    pub fn choose(&mut self, id: u32) -> Result<()> {
        self.choose_from(id, u64::MAX)
    }

    /// Compares at least the objects after the entry `floor`.
    fn choose_from(&mut self, id: u32, floor: u64) -> Result<()> {
        self.choice = None;
        self.list()?;
        let is_enough = |survey: &Survey| survey.floor() <= floor && survey.choose(id).is_some();
        let survey = Survey::read(self.objects, &self.catalog, &self.head, is_enough)?;
        self.choice = Some(survey.choose(id).ok_or(ArchiveError::NoHistory(id))?);
        self.restrict();
        Ok(())
    }

    /// The newest note of a leader that has found another history here. None after a choice.
    pub fn split(&self) -> Option<Split> {
        self.catalog.splits().last()
    }

    /// The snapshots that are not used, because their uploader was outvoted.
    pub fn untrusted(&self) -> Vec<Snapshot> {
        self.catalog.untrusted().collect()
    }

    /// A reader that takes this snapshot for a wrong one.
    pub fn skipping(&self, snapshot: Snapshot) -> Result<Self> {
        let faults = [&self.faults[..], &[ArchiveError::WrongSnapshot(snapshot)]].concat();
        let mut reader = Reader {
            objects: self.objects,
            head: self.head.clone(),
            catalog: Catalog::default(),
            choice: None,
            faults,
        };
        match &self.choice {
            Some(choice) => reader.choose(choice.id)?,
            None => reader.list()?,
        }
        Ok(reader)
    }

    /// What can be restored, without the objects that the cluster or this reader has found damaged.
    pub fn spans(&self) -> Vec<Span> {
        self.intact().spans(&self.head)
    }

    fn intact(&self) -> Catalog {
        let mut catalog = self.catalog.clone();
        self.head.damaged.iter().filter_map(|name| Name::parse(name)).for_each(|name| catalog.remove(name));
        catalog
    }

    /// The time until which the log up to this entry is complete.
    pub fn until_ms(&self, index: u64) -> Option<u64> {
        Some(self.catalog.until_ms(&self.head, index)).filter(|until_ms| *until_ms > 0)
    }

    /// The last entry with which the snapshot may end, and the last entry that is needed.
    fn range(&self, wanted: Wanted) -> Result<(u64, u64)> {
        // Entries beyond a gap prove that the cluster had a later state.
        let snapshots = self.catalog.snapshots().map(|snapshot| snapshot.last);
        let newest = self.catalog.logs_after(0).map(|log| log.last).chain(snapshots).fold(self.head.last, u64::max);
        match wanted {
            // Without the head, nothing shows whether the newest objects are there.
            Wanted::Newest => {
                let fault = self.faults.iter().find(|fault| fault.object() == Some(Name::Head));
                fault.cloned().map_or(Ok((u64::MAX, newest)), Err)
            }
            Wanted::Time(time_ms) => times::around(&self.catalog, &self.head, time_ms),
            Wanted::Entry(index) | Wanted::From(index) if index > newest => Err(ArchiveError::EndsEarlier),
            Wanted::Entry(index) => Ok((index, index)),
            Wanted::From(index) => Ok((index, self.catalog.reach(index))),
        }
    }

    /// Returns the snapshot and the last entry that `sink` has got. For a time, later entries may be among them.
    pub fn fetch(&mut self, wanted: Wanted, sink: &mut impl Sink) -> Result<(Snapshot, u64)> {
        let time_ms = if let Wanted::Time(time_ms) = wanted { time_ms } else { u64::MAX };
        let fits = |snapshot: &Snapshot, start: u64| snapshot.last <= start && snapshot.since_ms <= time_ms;
        // Each round compares older objects, because an earlier copy may have left some there.
        while let Some((id, floor)) = self.choice.as_ref().map(|choice| (choice.id, choice.floor)) {
            let (start, _) = self.range(wanted)?;
            let base = self.catalog.base(|snapshot| fits(snapshot, start))?;
            if base.last >= floor {
                break;
            }
            self.choose_from(id, base.last)?;
        }
        let (start, end) = self.range(wanted)?;
        let base = self.with_replacements(|reader| {
            let base = reader.catalog.base(|snapshot| fits(snapshot, start) && !reader.is_wrong(snapshot))?;
            (0..base.parts).try_for_each(|part| sink.part(part, &reader.objects.get(Name::Part(base, part))?))?;
            if sink.is_intact()? { Ok(base) } else { Err(ArchiveError::WrongSnapshot(base)) }
        })?;
        let mut fetched = self.fetch_entries(&base, end, sink);
        if wanted == Wanted::Newest {
            fetched = fetched.and_then(|last| self.compare_older_head(&base).map(|()| last));
        }
        match fetched {
            Err(error @ ArchiveError::Foreign(_)) if self.choice.is_none() => {
                let is_enough = |survey: &Survey| survey.floor() <= base.last;
                let survey = Survey::read(self.objects, &self.catalog, &self.head, is_enough)?;
                Err(survey.fork().map_or(error, ArchiveError::Forked))
            }
            fetched => fetched.map(|last| (base, last)),
        }
    }

    /// A leader may have uploaded the same wrong file many times.
    fn is_wrong(&self, snapshot: &Snapshot) -> bool {
        let is_copy = |wrong: &Snapshot| wrong.last == snapshot.last && wrong.digest == snapshot.digest;
        self.faults.iter().any(|fault| matches!(fault, ArchiveError::WrongSnapshot(wrong) if is_copy(wrong)))
    }

    /// Fails with `Foreign` if the archive has two different entries at an index up to `end`.
    fn fetch_entries(&mut self, base: &Snapshot, end: u64, sink: &mut impl Sink) -> Result<u64> {
        let is_overlapping = |log: &Log| log.last > base.last && log.first <= end && end > base.last;
        let mut others: BTreeSet<Log> = self.catalog.all_logs().filter(is_overlapping).collect();
        let snapshots = self.catalog.snapshots().map(|snapshot| (Name::Part(snapshot, 0), snapshot.point()));
        let mut named: Vec<(Name, Point)> = snapshots.chain(self.head.point().map(|at| (Name::Head, at))).collect();
        let compared: BTreeSet<u64> =
            others.iter().map(|log| log.last.min(end)).chain(named.iter().map(|(_, (index, _))| *index)).collect();
        let mut checks = BTreeMap::from([base.point()]);
        let mut chain = Chain::after(base);
        while chain.last < end {
            self.with_replacements(|reader| {
                let first = chain.last + 1;
                let part = reader.catalog.next(chain.last)?;
                let log = reader.choice.as_ref().map_or(part, |choice| choice.object(part));
                let content = reader.objects.get(Name::Log(log))?;
                let new = chain.extend(log, &content, end.min(part.last))?;
                others.remove(&log);
                checks.extend(points(new, first).filter(|(index, _)| compared.contains(index)));
                sink.records(first, new)
            })?;
        }
        // A choice has compared these objects already.
        let count = if self.choice.is_some() { 0 } else { COMPARED_MAX };
        for log in others.into_iter().rev().take(count) {
            let Some(content) = self.get_unneeded(log)? else { continue };
            let last = points(&content, log.first).find(|(index, _)| *index == log.last.min(end));
            named.extend(last.map(|point| (Name::Log(log), point)));
        }
        let differs = |(index, check): &Point| checks.get(index).is_some_and(|own| own != check);
        let foreign = named.into_iter().find(|(_, point)| differs(point));
        foreign.map_or(Ok(chain.last), |(name, _)| Err(ArchiveError::Foreign(name)))
    }

    /// A snapshot after the head may be that of a copy. The entries between the two show that, unless they have a gap.
    fn compare_older_head(&mut self, base: &Snapshot) -> Result<()> {
        let Some((last, check)) = self.head.point().filter(|_| self.choice.is_none()) else { return Ok(()) };
        let mut chain = Chain { last, check: Some(check) };
        while chain.last < base.last {
            let Ok(log) = self.catalog.next(chain.last) else { return Ok(()) };
            let Some(content) = self.get_unneeded(log)? else { return Ok(()) };
            chain.extend(log, &content, base.last)?;
        }
        if chain.last == base.last && chain != Chain::after(base) {
            return Err(ArchiveError::Foreign(Name::Part(*base, 0)));
        }
        Ok(())
    }

    /// Reads an object that is only compared. None if it is unusable, which is noted as a fault.
    fn get_unneeded(&mut self, log: Log) -> Result<Option<Vec<u8>>> {
        match self.objects.get(Name::Log(log)) {
            Err(error) if error.object().is_some() => {
                if !self.faults.contains(&error) {
                    self.faults.push(error);
                }
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Reads every object that any restore may need, except those in known gaps. Returns their size. `progress` gets
    /// the number of objects that were read, and that of all.
    pub fn read_all(&mut self, progress: &dyn Fn(u64, u64)) -> Result<u64> {
        let mut bytes = 0;
        let mut survey = Survey::new(&self.catalog, &self.head);
        let names: Vec<Name> = self.intact().names().collect();
        for (done, &name) in (0..).zip(&names) {
            progress(done, names.len() as u64);
            match self.objects.get(name) {
                Ok(content) => {
                    bytes += content.len() as u64;
                    name.log().into_iter().for_each(|log| survey.add(log, &content));
                }
                // A running cluster merges objects. The new list shows whether anything is lost.
                Err(ArchiveError::Missing(_)) => {}
                Err(error) => {
                    self.catalog.remove(name);
                    return Err(error);
                }
            }
        }
        let covered: Vec<Log> = self.catalog.all_logs().filter(|log| !self.catalog.contains(Name::Log(*log))).collect();
        for log in covered.into_iter().rev().take(COMPARED_MAX) {
            self.get_unneeded(log)?.iter().for_each(|content| survey.add(log, content));
        }
        survey.lower_floor(0, &self.catalog, &self.head);
        if let Some(fork) = survey.fork() {
            return Err(ArchiveError::Forked(fork));
        }
        self.head = Head::read(self.objects)?;
        self.list()?;
        self.catalog.require(&self.catalog.trusted_spans(&self.head.spans)).map(|()| bytes)
    }

    /// Repeats a read with a new list, without the objects that have failed. If nothing helps, the first error counts.
    /// But an object that the store has refused goes first, because a later attempt may get it.
    fn with_replacements<T>(&mut self, mut read: impl FnMut(&Self) -> Result<T>) -> Result<T> {
        let mut first_error = None;
        loop {
            let error = match read(self) {
                Err(error) if !matches!(error, ArchiveError::Unavailable { .. } | ArchiveError::Foreign(_)) => error,
                result => return result,
            };
            let is_new = error.object().is_some() && self.faults.iter().all(|fault| fault.object() != error.object());
            // A leader of version 0.4.0 uploads wrong snapshots for as long as it runs.
            let faults = self.faults.iter().filter(|fault| !matches!(fault, ArchiveError::WrongSnapshot(_))).count();
            if faults >= FAULTS_MAX || !is_new && first_error.is_some() {
                let refused = self.faults.iter().chain([&error]).find(|fault| fault.is_unavailable()).cloned();
                return Err(refused.or(first_error).unwrap_or(error));
            }
            self.faults.extend(is_new.then(|| error.clone()));
            first_error.get_or_insert(error);
            self.list()?;
        }
    }
}

fn points(content: &[u8], first: u64) -> impl Iterator<Item = Point> {
    records(content, first).map(|(header, _)| (header.id.index.0, header.check))
}
