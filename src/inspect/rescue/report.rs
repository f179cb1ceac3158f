//! The report of a rescue: its verdict, and what was read, used, doubted and left out.

use raftctl_kv::codec::{Kind, RecordHeader};
use serde::Serialize;

use super::super::entry::{EntryView, Place};
use super::super::etcd_member::{Action, Request, translated};
use super::super::text::printable;
use super::evidence::Entry;

/// Maximum number of entries in each list of a report. It says how many there are in all.
pub(super) const LISTED_MAX: usize = 10_000;

/// `raftctl.rescue/v1`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Report {
    pub verdict: Verdict,
    /// Why the verdict is not `complete`, the gravest first.
    pub reasons: Vec<Reason>,
    pub members: Vec<MemberReport>,
    /// Files and directories that were found, but not used.
    pub unused: Vec<Unused>,
    /// The directory whose database the state begins with; null if the logs have everything.
    pub database_of: Option<String>,
    /// The last entry that this database had applied.
    pub database_last: u64,
    /// The last entry in the result.
    pub last: u64,
    pub last_term: u64,
    /// The last entry that was committed, as far as any member knows.
    pub commit: u64,
    pub revision: u64,
    pub keys: u64,
    /// Committed entries that no directory has, and because of which the result ends.
    pub missing: Option<Missing>,
    /// Entries in the result that may not have been committed.
    pub doubtful: Listed,
    /// Entries that are in a log, but not in the result.
    pub left_out: Listed,
    /// Users whose new passwords are not in the logs of etcd up to 3.4, and must be set again.
    pub without_password: Vec<String>,
    /// Users whose password no checksum, log or second member confirms.
    pub unchecked_passwords: Vec<String>,
    /// The random password that root has in the result, if its own or the users are lost.
    pub root_password: Option<String>,
    /// The revision up to which the result has no history although etcd had, because of the settings or a value above 16 MiB.
    pub history_cut_to: Option<u64>,
    /// What single pages of broken databases have given; null if they were not needed.
    pub pages: Option<PagesReport>,
    /// Keys that may be wrong, missing or deleted, whatever the cause.
    pub doubtful_keys: Keys,
    /// Keys from a database that no checksum, log or other database confirms.
    pub unchecked_keys: Keys,
    /// The same for leases, users and roles, each as `lease ID`, `user NAME` or `role NAME`.
    pub unchecked_metadata: Keys,
    /// Keys in the store of etcd 2, which no backup holds.
    pub v2_keys: Keys,
    /// Whether only the keys are those of an earlier moment. Leases and users may be newer.
    pub is_rewound: bool,
}

/// Whether the result has every write that etcd acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Complete,
    #[default]
    MayLackWrites,
    LacksWrites,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reason {
    pub kind: ReasonKind,
    pub says: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReasonKind {
    /// Passwords are lost.
    NoPassword,
    /// Committed entries are in no log.
    MissingEntries,
    /// There is neither a database nor a log that begins with the cluster.
    NoDatabase,
    /// A log has writes that cannot be applied to the database.
    LeftOut,
    V2Keys,
    /// No database is intact, so the result comes from single pages.
    SinglePages,
    /// Too few logs are intact to prove where the cluster's log ended.
    NoMajority,
    /// Some directories may be older copies.
    OlderCopies,
    /// Nothing shows that two sources are of one history.
    Unconnected,
    /// Copies differ, and nothing decides between them.
    CopiesDiffer,
    /// The log does not tell what some entries have done.
    UncertainEntries,
    /// No second copy confirms some keys.
    Unchecked,
    /// A file that was not used may have more.
    Unused,
    /// Only the keys are those of the earlier moment.
    Rewound,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unused {
    pub path: String,
    pub reason: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Keys {
    /// Number of all keys, even if not all are listed.
    pub count: u64,
    pub keys: Vec<String>,
}

/// A result that comes from single pages of broken databases.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct PagesReport {
    /// Revisions whose changes are on no page, or only in part.
    pub missing_revisions: Vec<Span>,
    /// Whether later changes may be missing, too.
    pub may_end_early: bool,
    /// Whether the entries in the logs could not be connected with the pages, so that none was applied.
    pub is_without_logs: bool,
    /// Number of all doubtful keys, even if not all are listed.
    pub doubtful_count: u64,
    /// Keys in the result that may have been changed or deleted since.
    pub doubtful_keys: Vec<DoubtfulKey>,
    /// Number of changes of which two members have different content, and no third one decides.
    pub conflicts: u64,
    /// Number of keys whose pages were lost, and which were set or deleted as the logs say, at one new revision.
    pub corrected_count: u64,
    /// Buckets of etcd that could not be read as a whole: `lease`, `auth`, `authUsers` or `authRoles`.
    pub damaged_buckets: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Span {
    pub first: u64,
    pub last: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct DoubtfulKey {
    pub key: String,
    /// The revision that has changed it last, as far as that is known.
    pub revision: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct MemberReport {
    pub path: String,
    /// The last entry that its database has applied; null if it cannot be read.
    pub applied: Option<u64>,
    /// The last entry of its log.
    pub last: Option<u64>,
    pub damage: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Missing {
    pub first: u64,
    pub last: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Listed {
    /// Number of all entries, even if not all are listed.
    pub count: u64,
    pub entries: Vec<ListedEntry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ListedEntry {
    pub index: u64,
    pub term: u64,
    /// The revision after it; null for an entry that is not in the result.
    pub revision: Option<u64>,
    /// Whether it has made that revision. Otherwise an earlier entry has.
    #[serde(skip)]
    pub has_made_revision: bool,
    pub keys: Vec<String>,
    /// The entry in one line.
    pub says: String,
}

impl Report {
    pub(super) fn add_reason(&mut self, kind: ReasonKind, says: impl Into<String>) {
        let reason = Reason { kind, says: says.into() };
        if !self.reasons.contains(&reason) {
            self.reasons.push(reason);
        }
    }

    /// Derives the verdict from the reasons.
    pub(super) fn conclude(&mut self) {
        self.reasons.sort_by_key(|reason| reason.kind);
        self.verdict = match self.reasons.first().map(|reason| reason.kind) {
            None => Verdict::Complete,
            Some(kind) if kind <= ReasonKind::V2Keys => Verdict::LacksWrites,
            Some(_) => Verdict::MayLackWrites,
        };
    }
}

impl Keys {
    pub(super) fn of(all: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Keys {
        let mut all = all.into_iter();
        let keys: Vec<String> = all.by_ref().take(LISTED_MAX).map(|key| printable(key.as_ref(), false)).collect();
        Keys { count: (keys.len() + all.count()) as u64, keys }
    }
}

impl Listed {
    pub(super) fn append(&mut self, later: Listed) {
        self.count += later.count;
        self.entries.extend(later.entries);
        self.entries.truncate(LISTED_MAX);
    }

    /// Adds an entry, unless it cannot change keys, leases or users.
    pub(super) fn add(&mut self, entry: &Entry, after: Option<(u64, bool)>) {
        let request: Request = entry.request();
        if matches!(request.action, Action::Nothing | Action::Alarm { .. } | Action::V2 { .. }) {
            return;
        }
        self.count += 1;
        if self.entries.len() < LISTED_MAX {
            let keys = request.written_keys().iter().map(|keys| printable(&keys.key, false)).collect();
            let (index, term) = (entry.index(), entry.header.id.term.0);
            let says = translated(index, &entry.data).map_or_else(
                || "a request that raftctl cannot show".to_owned(),
                |payload| {
                    let header = RecordHeader { kind: Kind::Command, ..entry.header };
                    EntryView::new(&header, &payload, Place { node: None, file: "", offset: 0 }, true).says
                },
            );
            let (revision, has_made_revision) = (after.map(|after| after.0), after.is_some_and(|after| after.1));
            self.entries.push(ListedEntry { index, term, revision, has_made_revision, keys, says });
        }
    }
}
