//! All changes of keys that the databases of several members still have in any page, also where their trees are broken.
//!
//! A page has no checksum and may be outdated. But etcd writes only what it has applied, and never changes a row, so a
//! row whose key and value name the same revision was committed, in whichever page it is. A row disappears only by a
//! compaction, if its key was changed or deleted since. So if one whole leaf with rows before and after it lacks a row,
//! its key no longer had this value, nor an earlier one. Up to the compacted revision, a row that no tree reaches may be
//! outdated all the same.

use std::collections::{BTreeMap, BTreeSet};

use raftctl_kv::codec::bolt::pages::{Found, Leaf, Lost};
use raftctl_kv::codec::bolt::read::ReadAt;
use raftctl_kv::codec::bolt::{BoltError, BoltReader, Visit};
use raftctl_kv::codec::etcd_backup::{self, MemberFacts, StoredChange, deletion_key};
use raftctl_kv::codec::etcd_log::crc32c;

use super::evidence::Owner;

/// The bucket with the changes.
const KEYS: &str = "key";

/// Maximum number of old trees of buckets that are tried if those of both meta pages are broken.
const OLD_ROOTS_MAX: usize = 1_000;

/// Revision, and number of the change in it.
pub(super) type At = (u64, u64);

/// The newest state to which a file still leads.
pub(super) struct View<'a> {
    file: usize,
    pub reader: BoltReader<'a>,
    pub facts: MemberFacts,
    /// Whether this is the newest state that was written. An older one may have lost pages to the newest.
    pub is_newest: bool,
    /// The last revision that its tree reaches.
    pub last: u64,
    lost: Vec<Lost>,
    leaves: BTreeSet<u64>,
}

/// A row in a page.
#[derive(Clone, Copy, Debug)]
pub(super) struct Piece {
    pub at: At,
    pub file: usize,
    pub page: u64,
    /// Checksum of its content.
    sum: u32,
    is_reached: bool,
    /// Whether a part of its value may be lost.
    has_zero_page: bool,
    /// Whether the key had surely not changed again before the compacted revision.
    pub is_proven: bool,
    /// Whether a compaction has removed it, because its key was changed or deleted later.
    is_removed: bool,
}

pub(super) struct Pieces<'a> {
    /// For each file, a reader of its pages.
    pub readers: Vec<Option<BoltReader<'a>>>,
    /// The newest first.
    pub views: Vec<View<'a>>,
    /// One for each change that counts, in order.
    pub changes: Vec<Piece>,
    /// Revision up to which only the newest change of each key is left.
    pub compacted_to: u64,
    /// First and last revisions between which changes may be missing.
    pub holes: Vec<(u64, u64)>,
    /// Whether changes after the last one may be missing.
    pub may_end_early: bool,
    /// Changes of which two copies differ, so that one of them is damaged, and no third one decides.
    pub conflicts: Vec<Vec<Piece>>,
}

/// What all pages have, in the order in which they were read.
#[derive(Default)]
struct Scan {
    pieces: Vec<Piece>,
    /// Leaves of which every row is known, each with the positions of its rows in `pieces`.
    leaves: Vec<(usize, usize)>,
    /// For a leaf by its file and page, its first change and that of the next leaf.
    next: BTreeMap<(usize, u64), (At, At)>,
    /// The last revision that is missing between the rows of a whole leaf. Only a compaction removes one.
    compacted_to: u64,
}

impl<'a> Pieces<'a> {
    /// Each file is given by a function that reads it, and its length in bytes. `owners` has the member of each.
    pub(super) fn find(files: &'a [(Box<ReadAt<'a>>, u64)], owners: &[Option<Owner>]) -> Pieces<'a> {
        let (mut scan, mut views, mut readers) = (Scan::default(), Vec::new(), Vec::new());
        for (file, (read_at, length_bytes)) in files.iter().enumerate() {
            let opened = BoltReader::open_damaged(read_at.as_ref(), *length_bytes).unwrap_or_default();
            let old_roots = opened.first().map_or(Vec::new(), |reader| scan.read(file, reader));
            if let Some(view) = View::find(file, &opened, old_roots) {
                views.push(scan.note_reached(view));
            }
            readers.push(opened.into_iter().next());
        }
        views.sort_by_key(|view| std::cmp::Reverse((view.facts.applied, view.is_newest)));
        let stated = views.iter().map(|view| view.facts.compacted_to).max().unwrap_or(0);
        let compacted_to = stated.max(scan.compacted_to);
        scan.prove(&views, compacted_to);
        let removed = scan.find_removed(&views);
        let holes = scan.find_holes(&views, compacted_to);
        let (changes, conflicts) = scan.choose(&removed, owners);
        let may_end_early = views.first().is_none_or(|view| !view.is_newest || view.lacks_end());
        Pieces { readers, views, changes, compacted_to, holes, may_end_early, conflicts }
    }

    /// The last revision that any page names.
    pub(super) fn last(&self) -> u64 {
        self.changes.last().map_or(0, |change| change.at.0)
    }

    /// Decides between copies that differ: that in the logs is right, because logs have checksums.
    pub(super) fn decide(&mut self, is_in_logs: &dyn Fn(&StoredChange<'_>) -> bool) {
        for copies in std::mem::take(&mut self.conflicts) {
            let confirmed = copies.iter().find(|piece| {
                let mut is_confirmed = false;
                let _ = self.visit_pieces(std::slice::from_ref(piece), &mut |key, value| {
                    is_confirmed = StoredChange::of(key, value).is_some_and(|change| is_in_logs(&change));
                    Ok::<(), BoltError>(())
                });
                is_confirmed
            });
            match (confirmed, self.changes.binary_search_by_key(&copies[0].at, |change| change.at)) {
                (Some(piece), Ok(at)) => self.changes[at] = Piece { is_proven: true, ..*piece },
                _ => self.conflicts.push(copies),
            }
        }
    }

    /// Passes the rows up to this revision to `take`, in order: the key and the value in the file. What was removed counts
    /// as a deletion, so that older changes of the key do not count either.
    pub(super) fn visit<E>(&self, until: u64, take: &mut Visit<'_, E>) -> Result<(), E> {
        self.visit_pieces(&self.changes[..self.changes.partition_point(|change| change.at.0 <= until)], take)
    }

    fn visit_pieces<E>(&self, changes: &[Piece], take: &mut Visit<'_, E>) -> Result<(), E> {
        for run in changes.chunk_by(|one, next| (one.file, one.page) == (next.file, next.page)) {
            let Some(reader) = &self.readers[run[0].file] else { continue };
            let (mut wanted, mut result) = (run.iter().peekable(), Ok(()));
            // The page could be read before. If it cannot any more, its changes are missing.
            let _ = reader.visit_page(run[0].page, &mut |found| {
                let Found::Leaf(leaf) = found else { return };
                for row in leaf.rows {
                    let Some(change) = StoredChange::of(row.key, row.value) else { continue };
                    let Some(piece) = wanted.next_if(|piece| piece.at == change.at && result.is_ok()) else { continue };
                    result = match piece.is_removed && !change.is_deletion {
                        true => take(&deletion_key(change.at), &change.only_key()),
                        false => take(row.key, row.value),
                    };
                }
            });
            result?;
        }
        Ok(())
    }
}

impl<'a> View<'a> {
    /// The newest state with a readable tree of buckets: that of a meta page, or else an old one that is still there.
    fn find(file: usize, opened: &[BoltReader<'a>], old_roots: Vec<u64>) -> Option<View<'a>> {
        let newest = opened.first()?;
        if let Some(view) = View::at(file, *newest, !newest.may_be_older()) {
            return Some(view);
        }
        let older = opened.iter().skip(1).copied();
        let old = old_roots.into_iter().take(OLD_ROOTS_MAX).map(|root| newest.at_root(root));
        older.chain(old).filter_map(|reader| View::at(file, reader, false)).max_by_key(|view| view.facts.applied)
    }

    fn at(file: usize, reader: BoltReader<'a>, is_newest: bool) -> Option<View<'a>> {
        let facts = etcd_backup::facts(&reader).ok()?;
        let reached = reader.reach(KEYS, &|key, value| StoredChange::of(key, value).is_some())?;
        let leaves = reached.leaves.into_iter().collect();
        Some(View { file, reader, facts, is_newest, last: 0, lost: reached.lost, leaves })
    }

    /// Whether the last part of the tree is lost.
    fn lacks_end(&self) -> bool {
        self.lost.iter().any(|lost| lost.before.is_none())
    }

    /// Whether the tree has all changes after the compaction up to this revision.
    fn is_complete_from_compaction_to(&self, revision: u64) -> bool {
        let is_later =
            |lost: &Lost| lost.before.as_deref().and_then(at).is_none_or(|at| at.0 > self.facts.compacted_to);
        let has_all = self.last >= revision && !self.lost.iter().any(is_later);
        self.is_newest && (self.facts.compacted_to == revision || has_all)
    }

    /// First and last revisions of the parts of which the tree has all changes that it needs.
    fn known(&self, compacted_to: u64) -> Vec<(u64, u64)> {
        if !self.is_newest {
            return Vec::new();
        }
        let begin = if self.is_complete_from_compaction_to(compacted_to) { 1 } else { self.facts.compacted_to + 1 };
        self.reached_from(begin)
    }

    /// First and last revisions of the parts that the tree reaches, from a revision on.
    fn reached_from(&self, begin: u64) -> Vec<(u64, u64)> {
        let mut known = vec![(begin, self.last)];
        for lost in &self.lost {
            let first = at(&lost.from).map_or(1, |at| at.0);
            let last = lost.before.as_deref().and_then(at).map_or(u64::MAX, last_before);
            known = known
                .into_iter()
                .flat_map(|(from, to)| {
                    [(from, to.min(first.saturating_sub(1))), (from.max(last.saturating_add(1)), to)]
                })
                .filter(|(from, to)| from <= to)
                .collect();
        }
        known
    }
}

/// The place of a change by its key in the file.
fn at(key: &[u8]) -> Option<At> {
    let number = |at: usize| key.get(at..).and_then(<[u8]>::first_chunk).map(|bytes| u64::from_be_bytes(*bytes));
    Some((number(0)?, number(9)?))
}

/// The last revision that may have changes before this one.
fn last_before((revision, number): At) -> u64 {
    if number == 0 { revision.saturating_sub(1) } else { revision }
}

impl Scan {
    /// Reads all pages of a file; returns the pages that have a tree of buckets.
    fn read(&mut self, file: usize, reader: &BoltReader<'_>) -> Vec<u64> {
        let mut roots = Vec::new();
        // What was read before an error counts.
        let _ = reader.scan(&mut |found| match found {
            Found::Leaf(leaf) if leaf.rows.iter().any(|row| row.is_bucket && row.key == KEYS.as_bytes()) => {
                roots.push(leaf.page);
            }
            Found::Leaf(leaf) => self.take(file, &leaf),
            Found::Branch(children) => {
                for pair in children.windows(2) {
                    if let (Some(first), Some(next)) = (at(pair[0].1), at(pair[1].1)) {
                        let known = self.next.entry((file, pair[0].0)).or_insert((first, next));
                        *known = (*known).min((first, next));
                    }
                }
            }
        });
        roots
    }

    fn take(&mut self, file: usize, leaf: &Leaf<'_>) {
        let from = self.pieces.len();
        for row in &leaf.rows {
            if let Some(change) = StoredChange::of(row.key, row.value) {
                let sum = crc32c(crc32c(0, row.key), row.value);
                self.pieces.push(Piece {
                    at: change.at,
                    file,
                    page: leaf.page,
                    sum,
                    is_reached: false,
                    has_zero_page: row.has_zero_page,
                    is_proven: false,
                    is_removed: false,
                });
            }
        }
        let count = self.pieces.len() - from;
        if count > 0 && count == leaf.rows.len() && leaf.is_whole {
            self.leaves.push((from, self.pieces.len()));
            let gaps = self.pieces[from..].windows(2).filter(|pair| pair[0].at.0 + 1 < pair[1].at.0);
            self.compacted_to = gaps.map(|pair| pair[1].at.0 - 1).fold(self.compacted_to, u64::max);
        }
    }

    /// Marks the pieces of a file to which its tree leads.
    fn note_reached<'a>(&mut self, mut view: View<'a>) -> View<'a> {
        for piece in self.pieces.iter_mut().rev().take_while(|piece| piece.file == view.file) {
            piece.is_reached = view.leaves.contains(&piece.page);
            if piece.is_reached {
                view.last = view.last.max(piece.at.0);
            }
        }
        view
    }

    /// Marks the changes after the compaction, and those that a tree still had when everything up to it was known.
    fn prove(&mut self, views: &[View<'_>], compacted_to: u64) {
        let is_current = |view: &&View<'_>| view.is_complete_from_compaction_to(compacted_to);
        let current: BTreeSet<usize> = views.iter().filter(is_current).map(|view| view.file).collect();
        for piece in &mut self.pieces {
            piece.is_proven = piece.at.0 > compacted_to || (piece.is_reached && current.contains(&piece.file));
        }
    }

    /// Changes that a compaction has removed: a whole leaf lacks them between its first and its last row, or the newest
    /// state of a database does in a part that its tree reaches.
    fn find_removed(&self, views: &[View<'_>]) -> BTreeSet<At> {
        let mut all: Vec<At> = self.pieces.iter().map(|piece| piece.at).collect();
        all.sort_unstable();
        all.dedup();
        let mut removed = BTreeSet::new();
        for view in views.iter().filter(|view| view.is_newest) {
            let own = self.pieces.iter().filter(|piece| piece.file == view.file && piece.is_reached);
            let own: BTreeSet<At> = own.map(|piece| piece.at).collect();
            for (first, last) in view.reached_from(1) {
                let (from, to) = (all.partition_point(|at| at.0 < first), all.partition_point(|at| at.0 <= last));
                removed.extend(all[from..to].iter().filter(|at| !own.contains(at)));
            }
        }
        for (from, to) in &self.leaves {
            let mut own = self.pieces[*from..*to].iter().map(|piece| piece.at).peekable();
            let (first, last) = (self.pieces[*from].at, self.pieces[to - 1].at);
            let begin = all.partition_point(|at| *at < first);
            for at in all[begin..].iter().take_while(|at| **at <= last) {
                if own.next_if_eq(at).is_none() {
                    removed.insert(*at);
                }
            }
        }
        removed
    }

    /// Revisions up to the last one that neither a tree nor a whole leaf covers.
    fn find_holes(&self, views: &[View<'_>], compacted_to: u64) -> Vec<(u64, u64)> {
        let mut known: Vec<(u64, u64)> = views.iter().flat_map(|view| view.known(compacted_to)).collect();
        for (from, to) in &self.leaves {
            let (first, last) = (self.pieces[*from], self.pieces[to - 1].at.0);
            let next = self.next.get(&(first.file, first.page)).filter(|(own, _)| *own == first.at);
            known.push((first.at.0, next.map_or(last, |(_, next)| last_before(*next).max(last))));
        }
        known.sort_unstable();
        // The first change of a cluster has revision 2.
        let (mut holes, mut reached) = (Vec::new(), 1);
        for (from, to) in known {
            if from > reached + 1 {
                holes.push((reached + 1, from - 1));
            }
            reached = reached.max(to);
        }
        holes
    }

    /// One piece for each change: that with the content that most members have, or most pages of the only file. Also
    /// returns the changes of which no content has more.
    fn choose(mut self, removed: &BTreeSet<At>, owners: &[Option<Owner>]) -> (Vec<Piece>, Vec<Vec<Piece>>) {
        self.leaves = Vec::new();
        let (mut changes, mut conflicts) = (Vec::new(), Vec::new());
        self.pieces.sort_unstable_by_key(|piece| (piece.at, piece.sum, !piece.is_reached, piece.file, piece.page));
        for same in self.pieces.chunk_by(|one, next| one.at == next.at) {
            let is_removed = removed.contains(&same[0].at);
            let copies = || same.chunk_by(|one, next| one.sum == next.sum);
            let members =
                |copies: &[Piece]| copies.iter().filter_map(|one| owners[one.file]).collect::<BTreeSet<_>>().len();
            let is_of_one_file = same.iter().all(|one| one.file == same[0].file);
            let weight = |copies: &[Piece]| {
                (!copies[0].has_zero_page, if is_of_one_file { copies.len() } else { members(copies).max(1) })
            };
            let best = copies().max_by_key(|copies| (weight(copies), copies[0].is_reached)).expect("it has a piece")[0];
            let heaviest = copies().map(weight).max();
            let equal: Vec<Piece> =
                copies().filter(|copies| Some(weight(copies)) == heaviest).map(|copies| copies[0]).collect();
            let is_certain = equal.len() == 1 && !best.has_zero_page;
            if equal.len() > 1 && !is_removed {
                conflicts.push(equal);
            }
            let is_proven = is_removed || (is_certain && same.iter().any(|piece| piece.is_proven));
            changes.push(Piece { is_proven, is_removed, ..best });
        }
        (changes, conflicts)
    }
}
