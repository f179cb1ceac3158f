//! What one member's disk says about its log, without the contents of the entries: the input of `committed::decide`.
//!
//! It is independent of file formats, so it describes a node of raftctl, a scan of one, or a member of etcd.

use std::sync::Arc;

use raftctl_raft::{ClusterId, Config, Index, LogId, NodeId, Term};

/// The log of one member. Set what is known, and `push` the entries that are readable.
#[derive(Clone, Debug)]
pub struct MemberLog {
    /// Name of the log in messages.
    pub name: String,
    pub cluster: Option<ClusterId>,
    pub node: Option<NodeId>,
    /// The last entry of the member's newest snapshot or database, which is committed; zero without one.
    pub snapshot: LogId,
    /// The commit index that is stored with the entries. It may be greater than the last readable entry.
    pub commit: Index,
    /// The member's current term; none if its hard state is lost.
    pub term: Option<Term>,
    /// Whether the log has everything that its member ever acknowledged, as far as the disk shows.
    pub is_intact: bool,
    /// Configurations of the log and of the snapshot, each with the index of its entry, in any order.
    pub configs: Vec<(Index, Arc<Config>)>,
    /// In etcd, a configuration takes effect only when it is committed: the last index that is known to be.
    configs_until: Option<Index>,
    /// In ascending order. Damage leaves gaps between them.
    spans: Vec<Span>,
}

/// Consecutive entries of one term.
#[derive(Clone, Debug)]
pub(super) struct Span {
    pub(super) first: Index,
    pub(super) last: Index,
    pub(super) term: Term,
    /// Checksums of the last entries; those of earlier ones may be unknown.
    checks: Vec<u32>,
    /// Checksum of the entry before the first one, if that entry is not in the log.
    link: Option<u32>,
}

impl MemberLog {
    /// A log of which nothing is known yet, and which is not trusted to be intact.
    pub fn new(name: impl Into<String>) -> MemberLog {
        MemberLog {
            name: name.into(),
            cluster: None,
            node: None,
            snapshot: LogId::ZERO,
            commit: Index(0),
            term: None,
            is_intact: false,
            configs: Vec::new(),
            configs_until: None,
            spans: Vec::new(),
        }
    }

    /// Adds an entry. `check` is a checksum that is equal in all logs with this entry. As in Raft, the entry replaces
    /// those from its index on.
    pub fn push(&mut self, id: LogId, check: u32) {
        self.push_span(id.index, id, check);
    }

    /// Like `push`, for an entry that also has the checksum of the one before it.
    pub(super) fn push_linked(&mut self, id: LogId, check: u32, link: u32) {
        self.push(id, check);
        if let [.., before, span] = self.spans.as_mut_slice()
            && span.first == id.index
            && before.last.next() < id.index
        {
            span.link = Some(link);
        }
    }

    /// Adds the entries from `first` to `last`, which have the same term. `check` is the checksum of the last one.
    pub fn push_span(&mut self, first: Index, last: LogId, check: impl Into<Option<u32>>) {
        if first > last.index {
            return;
        }
        self.truncate(first);
        match self.spans.last_mut() {
            Some(span) if span.term == last.term && span.last.next() == first => span.last = last.index,
            _ => self.spans.push(Span { first, last: last.index, term: last.term, checks: Vec::new(), link: None }),
        }
        let (checks, check) = (&mut self.spans.last_mut().expect("it was just added").checks, check.into());
        if first < last.index || check.is_none() {
            checks.clear();
        }
        checks.extend(check);
    }

    fn truncate(&mut self, from: Index) {
        while self.spans.pop_if(|span| span.first >= from).is_some() {}
        if let Some(span) = self.spans.last_mut().filter(|span| span.last >= from) {
            let removed = usize::try_from(span.last.0 - from.0 + 1).unwrap_or(usize::MAX);
            span.checks.truncate(span.checks.len().saturating_sub(removed));
            span.last = Index(from.0 - 1);
        }
    }

    /// For a log of etcd, in which the previous voters decide on a change of members. Call it when the log is complete.
    /// `applied` is an entry that the member is known to have applied.
    pub(super) fn delay_uncommitted_configs(&mut self, applied: Index) {
        let commit = self.commit.max(applied);
        self.configs.iter_mut().filter(|(index, _)| *index > commit).for_each(|(index, _)| *index = index.next());
        self.configs_until = Some(commit);
    }

    /// The configuration with which the member would campaign.
    pub(super) fn config_in_force(&self) -> Option<&Arc<Config>> {
        let counts = |index: Index| self.configs_until.is_none_or(|until| index <= until);
        self.configs
            .iter()
            .filter(|(index, _)| counts(*index))
            .max_by_key(|(index, _)| *index)
            .map(|(_, config)| config)
    }

    /// The entry by which an election compares this log: its last one, or that of the snapshot.
    pub fn last(&self) -> LogId {
        self.spans.last().map_or(LogId::ZERO, Span::last_id).max(self.snapshot)
    }

    pub(super) fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Whether an entry that the log lacks was never acknowledged by its member. A commit index beyond the last entry
    /// shows that entries are lost.
    pub(super) fn is_trusted(&self) -> bool {
        self.is_intact && self.commit <= self.last().index
    }

    /// The highest term that the member is known to have seen.
    pub(super) fn newest_term(&self) -> Term {
        self.term.unwrap_or_default().max(self.last().term)
    }

    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        self.span_from(index).filter(|span| span.first <= index).map(|span| span.term)
    }

    /// The span with this index, or else the next one.
    fn span_from(&self, index: Index) -> Option<&Span> {
        self.spans.get(self.spans.partition_point(|span| span.last < index))
    }

    /// The last entry at or before this index.
    pub(super) fn entry_until(&self, index: Index) -> Option<LogId> {
        let span = self.spans[..self.spans.partition_point(|span| span.first <= index)].last()?;
        Some(LogId { index: span.last.min(index), term: span.term })
    }

    /// The index and checksum of the last entry of each gap before this index.
    pub(super) fn links_until(&self, index: Index) -> impl Iterator<Item = (Index, u32)> {
        let spans = self.spans.iter().take_while(move |span| span.first <= index);
        spans.filter_map(|span| span.link.map(|link| (span.first.prev(), link)))
    }

    /// The entry at this index, if it has this checksum.
    pub(super) fn entry_with(&self, index: Index, check: u32) -> Option<LogId> {
        let span = self.span_from(index).filter(|span| span.check(index.0) == Some(check))?;
        Some(LogId { index, term: span.term })
    }

    /// The index up to which this disk alone proves the entries of the log to be committed. A snapshot proves only
    /// entries that lead to it: one that was received may be about to replace the log (R86).
    pub(super) fn proved(&self) -> Index {
        let leading = self.entry_until(self.snapshot.index).filter(|id| id.term == self.snapshot.term);
        self.commit.max(leading.map_or(Index(0), |id| id.index))
    }

    /// An entry that this disk proves to be committed, and that cannot be in one log with `id`: terms never fall along
    /// a log.
    pub(super) fn contradiction(&self, id: LogId) -> Option<LogId> {
        let proved = self.proved();
        let before = self.entry_until(id.index.min(proved));
        let after = self.span_from(id.index).map(|span| LogId { index: span.first.max(id.index), term: span.term });
        let snapshot = Some(self.snapshot).filter(|last| last.index > Index(0));
        let excludes = |own: &LogId| {
            (own.index <= id.index && own.term > id.term) || (own.index >= id.index && own.term < id.term)
        };
        [before, after.filter(|own| own.index <= proved), snapshot].into_iter().flatten().find(excludes)
    }

    /// The ranges of indexes at which both logs have entries, in ascending order, each with the two spans.
    pub(super) fn overlaps<'a>(&'a self, other: &'a MemberLog) -> impl Iterator<Item = (Index, Index, [&'a Span; 2])> {
        self.spans.iter().flat_map(move |own| {
            let from = other.spans.partition_point(|span| span.last < own.first);
            let theirs = other.spans[from..].iter().take_while(move |span| span.first <= own.last);
            theirs.map(move |span| (own.first.max(span.first), own.last.min(span.last), [own, span]))
        })
    }

    /// The first index at which both logs have entries that differ, as the entry of each.
    pub(super) fn first_difference(&self, other: &MemberLog) -> Option<[LogId; 2]> {
        self.overlaps(other).find_map(|(first, last, [own, theirs])| {
            let index = match own.term == theirs.term {
                true => {
                    let checked = first.0.max(own.first_checked()).max(theirs.first_checked());
                    Index((checked..=last.0).find(|index| own.check(*index) != theirs.check(*index))?)
                }
                false => first,
            };
            Some([own, theirs].map(|span| LogId { index, term: span.term }))
        })
    }
}

impl Span {
    pub(super) fn first_id(&self) -> LogId {
        LogId { index: self.first, term: self.term }
    }

    pub(super) fn last_id(&self) -> LogId {
        LogId { index: self.last, term: self.term }
    }

    /// The first index whose checksum is known.
    fn first_checked(&self) -> u64 {
        self.last.0.saturating_add(1) - self.checks.len() as u64
    }

    fn check(&self, index: u64) -> Option<u32> {
        self.checks.get(usize::try_from(index.checked_sub(self.first_checked())?).ok()?).copied()
    }
}
