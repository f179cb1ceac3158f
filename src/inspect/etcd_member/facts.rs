//! What the log and the database of a member of etcd say as a whole.

use std::path::PathBuf;

use raftctl_kv::codec::etcd_backup::{MemberFacts, StoredMember};
use raftctl_kv::codec::etcd_log::{Piece, Record, Records};
use raftctl_raft::LogId;

use super::EtcdMember;
use super::roster::Roster;

/// Facts from one pass over a log.
#[derive(Debug, Default)]
pub struct LogFacts {
    pub cluster: u64,
    pub node: u64,
    pub term: u64,
    /// The member that got the vote of this one; zero for none.
    pub vote: u64,
    pub commit: u64,
    /// Whether the cluster may have begun with the keys of a backup.
    pub is_restored: bool,
    /// The index of the first entry, unless that is damaged. A member that joins may begin after a snapshot.
    pub first: Option<u64>,
    /// The newest snapshot that the log names.
    pub snapshot: LogId,
    /// Whether the last file ends without the space that etcd reserves, as if it was cut. etcd also removes that
    /// space when it begins the next file.
    pub is_cut: bool,
    /// Terms of the entries, each with the first index that has it.
    terms: Vec<(u64, u64)>,
    /// Where entries were replaced: the number of the replacing record among all entries, and the lowest index that it or
    /// a later record replaces.
    cuts: Vec<(u64, u64)>,
}

/// Facts from the newest database that can be read.
#[derive(Debug, Default)]
pub struct StateFacts {
    /// None if there is no such database.
    pub path: Option<PathBuf>,
    /// Index of the last applied entry.
    pub applied: u64,
    /// Its term; zero if it is not stored.
    pub term: u64,
    /// Whether it may have applied later entries too.
    pub may_be_ahead: bool,
    pub members: Vec<StoredMember>,
    /// Version of etcd that has written it last; none before 3.6.
    pub storage_version: Option<String>,
    /// What is damaged in the databases.
    pub problems: Vec<(PathBuf, String)>,
}

/// The state of the pass over a log.
#[derive(Default)]
struct Pass {
    facts: LogFacts,
    /// The last entry so far, and the number of all entries.
    last: u64,
    last_term: u64,
    number: u64,
    has_requests: bool,
    /// The commit index before the damaged records that precede the next entry.
    commit_before_damage: Option<u64>,
    /// A snapshot from the leader that the log does not lead to. etcd ignores it unless the log continues with it.
    received: Option<LogId>,
}

impl Pass {
    fn take(&mut self, record: &Record<'_>) {
        match *record {
            Record::Owner { node, cluster } => (self.facts.node, self.facts.cluster) = (node, cluster),
            Record::State { term, vote, commit } => {
                if let Some(snapshot) = self.received.take_if(|snapshot| commit >= snapshot.index.0) {
                    self.install(snapshot);
                }
                if commit > self.facts.commit {
                    self.doubt_damage(term);
                }
                (self.facts.term, self.facts.vote) = (term, vote);
                self.facts.commit = self.facts.commit.max(commit);
            }
            Record::Snapshot { index, term } => {
                self.facts.is_restored |= index > 0 && !self.has_requests;
                self.facts.snapshot = self.facts.snapshot.max(LogId::new(index, term));
                // All entries of the snapshot's term before it are from its leader, so they lead to it.
                if index > self.facts.commit && self.facts.term_of(index.min(self.last)) != Some(term) {
                    self.received = Some(LogId::new(index, term));
                }
            }
            Record::Entry(ref entry) => {
                self.has_requests |= entry.kind == 0;
                self.take_entry(entry.index, entry.term);
            }
            _ => {}
        }
    }

    fn take_entry(&mut self, index: u64, term: u64) {
        if self.number == 0 && self.commit_before_damage.is_none() {
            self.facts.first = Some(index);
        }
        if let Some(snapshot) = self.received.take().filter(|snapshot| index == snapshot.index.0 + 1) {
            self.install(snapshot);
        }
        self.cut_after(index.saturating_sub(1));
        self.doubt_damage(term);
        self.facts.note_term(index, term);
        (self.last, self.last_term, self.commit_before_damage) = (index, term, None);
        self.number += 1;
    }

    fn note_damage(&mut self) {
        self.commit_before_damage.get_or_insert(self.facts.commit);
    }

    /// A new leader may have replaced entries, with records that are damaged now.
    fn doubt_damage(&mut self, term: u64) {
        if let Some(commit) = self.commit_before_damage.filter(|_| term > self.last_term) {
            self.cut_after(commit);
        }
    }

    /// A snapshot replaces the whole log, but etcd leaves the entries in the file. Only the committed ones are sure.
    fn install(&mut self, snapshot: LogId) {
        let commit = self.commit_before_damage.unwrap_or(self.facts.commit);
        self.cut_after(commit);
        self.facts.note_term(commit + 1, snapshot.term.0);
        self.last_term = snapshot.term.0;
    }

    fn cut_after(&mut self, index: u64) {
        if index < self.last {
            self.facts.cuts.push((self.number, index + 1));
            self.last = index;
        }
    }
}

impl LogFacts {
    pub(super) fn read(member: &EtcdMember) -> LogFacts {
        let (mut pass, mut sum, mut sequence) = (Pass::default(), None, None);
        for file in &member.logs {
            if sequence.replace(file.sequence).is_some_and(|before| before + 1 != file.sequence) {
                pass.note_damage();
            }
            let Ok(bytes) = member.read(file) else {
                sum = None;
                pass.note_damage();
                continue;
            };
            let mut records = Records::new(&bytes, sum);
            for piece in records.by_ref() {
                if let Piece::Record { record, .. } = piece {
                    pass.take(&record);
                } else {
                    // The damaged record may have been the snapshot with which a restored cluster begins.
                    pass.facts.is_restored |= !pass.has_requests;
                    pass.note_damage();
                }
            }
            sum = records.checksum();
            pass.facts.is_cut = records.position() as u64 + 8 > file.length_bytes;
        }
        pass.facts.with_lowest_cuts()
    }

    fn with_lowest_cuts(mut self) -> LogFacts {
        let mut lowest = u64::MAX;
        for (_, index) in self.cuts.iter_mut().rev() {
            lowest = lowest.min(*index);
            *index = lowest;
        }
        self
    }

    fn note_term(&mut self, index: u64, term: u64) {
        while self.terms.last().is_some_and(|(first, _)| *first >= index) {
            self.terms.pop();
        }
        if self.terms.last().is_none_or(|(_, last)| *last != term) {
            self.terms.push((index, term));
        }
    }

    /// The term of an entry, if the log reaches back to it.
    pub fn term_of(&self, index: u64) -> Option<u64> {
        let at = self.terms.partition_point(|(first, _)| *first <= index);
        at.checked_sub(1).map(|at| self.terms[at].1)
    }

    /// Whether a later record replaces an entry. `number` is that of its record among all entries.
    pub fn is_replaced(&self, number: u64, index: u64) -> bool {
        let at = self.cuts.partition_point(|(cut, _)| *cut <= number);
        self.cuts.get(at).is_some_and(|(_, lowest)| *lowest <= index)
    }
}

impl StateFacts {
    pub(super) fn read(member: &EtcdMember) -> StateFacts {
        let mut newest = StateFacts::default();
        for path in &member.databases {
            let found = member.read_database(path, |file| file.facts());
            if found.as_ref().is_ok_and(|found| found.may_be_older) {
                let problem = "a meta page is damaged, so the newest changes may be missing";
                newest.problems.push((path.clone(), problem.to_owned()));
            }
            match found {
                Ok(found) if newest.path.is_none() || found.applied > newest.applied => {
                    let may_be_ahead = super::may_be_ahead(&found);
                    let MemberFacts { applied, term, members, storage_version, .. } = found;
                    let problems = newest.problems;
                    let path = Some(path.clone());
                    newest = StateFacts { path, applied, term, may_be_ahead, members, storage_version, problems };
                }
                Ok(_) => {}
                Err(problem) => newest.problems.push((path.clone(), problem)),
            }
        }
        newest
    }

    /// The members as of the last applied entry.
    pub fn roster(&self) -> Roster {
        let mut roster = Roster::default();
        self.members.iter().for_each(|member| roster.add(member.id, &member.about, None));
        roster
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The entries that count in a log such as `1@1 c1@1 s9@2 ?`: entries, commit indexes, snapshots and damage.
    fn counting(log: &str) -> String {
        let (mut pass, mut entries) = (Pass::default(), Vec::new());
        for word in log.split(' ') {
            let Some((index, term)) = word.trim_start_matches(['c', 's']).split_once('@') else {
                pass.note_damage();
                continue;
            };
            let (index, term) = (index.parse().unwrap(), term.parse().unwrap());
            match &word[..1] {
                "c" => pass.take(&Record::State { term, vote: 0, commit: index }),
                "s" => pass.take(&Record::Snapshot { index, term }),
                _ => {
                    entries.push((index, word));
                    pass.take_entry(index, term);
                }
            }
        }
        let facts = pass.facts.with_lowest_cuts();
        let kept = entries.into_iter().zip(0..).filter(|((index, _), number)| !facts.is_replaced(*number, *index));
        kept.map(|((_, word), _)| word).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_snapshot_from_another_leader_replaces_the_entries_that_were_not_committed() {
        assert_eq!(counting("1@1 c1@1 2@1 3@1 s9@2 c9@2"), "1@1");
        assert_eq!(counting("1@1 c1@1 2@1 3@1 s3@2 4@2 c3@2"), "1@1 4@2");
        assert_eq!(counting("1@1 c1@1 2@1 3@1 s9@1 c9@1 10@1"), "1@1 2@1 3@1 10@1", "it is of the same leader");
        assert_eq!(counting("1@1 2@1 c2@1 3@2 s2@1 c3@2"), "1@1 2@1 3@2", "it is the member's own");
        assert_eq!(counting("1@1 c1@1 2@1 s9@2 3@2 c3@2"), "1@1 2@1 3@2", "the member crashed before it was used");
    }

    #[test]
    fn a_commit_index_after_damage_does_not_prove_the_entries_of_a_deposed_leader() {
        assert_eq!(counting("1@1 c1@1 2@1 ? c4@2 5@2"), "1@1 5@2");
        assert_eq!(counting("1@1 c1@1 2@1 ? c4@2"), "1@1");
        assert_eq!(counting("1@1 c1@1 2@1 ? c4@1 5@1"), "1@1 2@1 5@1");
        assert_eq!(counting("1@1 c1@1 2@1 ? c1@2"), "1@1 2@1", "nothing claims that entry 2 is committed");
    }
}
