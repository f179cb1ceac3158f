//! Reads each log and each database by itself. Of a database, only checksums of its rows stay in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_kv::state_machine::Users;
use raftctl_raft::{ClusterId, Index, LogId, NodeId, Term};
use raftctl_storage::reader::Item;
use ring::digest::{Context, SHA256};
use xxhash_rust::xxh3::xxh3_64;

use super::super::committed::MemberLog;
use super::super::etcd_member::{Action, Database, EtcdMember, Op, Request, Roster, Row, is_term_of_3_5, may_be_ahead};
use super::super::log::{Progress, Source};
use super::{MemberReport, RescueError};

pub(super) struct Evidence<'a> {
    pub sources: &'a [Source],
    pub members: Vec<&'a Arc<EtcdMember>>,
    pub logs: Vec<Log>,
    pub databases: Vec<Stored>,
}

/// The log of one member.
pub(super) struct Log {
    /// Position of the member among the sources.
    pub source: usize,
    /// In order. Damage and snapshots leave gaps.
    pub entries: Vec<Arc<Entry>>,
    pub summary: MemberLog,
    pub damage: Vec<String>,
    /// Why entries may be missing at its end.
    pub doubt: Option<&'static str>,
    /// Whether the log itself shows no sign of that.
    pub has_clean_end: bool,
    /// Whether its first entry is the first one of a cluster without keys.
    pub begins_empty: bool,
    /// Whether it begins with the restore of a backup.
    pub is_restored: bool,
    /// The last entry of its newest snapshot, and the keys of etcd 2 in it.
    pub v2_keys: (u64, BTreeSet<String>),
}

/// An entry, with what is needed to find its changes in a database.
pub(super) struct Entry {
    pub header: RecordHeader,
    pub data: Bytes,
    /// Checksums of each key that it may put, and of the value unless that stays.
    pub puts: Vec<(u64, Option<u64>)>,
    pub may_delete: bool,
    /// Whether only an alarm or a missing permission can keep it from making all these puts.
    pub is_unconditional: bool,
    /// Whether it shows that alarms or permissions were in use.
    pub is_guard: bool,
}

/// One database file.
pub(super) struct Stored {
    pub source: usize,
    pub path: PathBuf,
    /// None if it cannot be read as a whole.
    pub summary: Option<Summary>,
    /// Whether it ends with a checksum, and that is right.
    pub is_backup: bool,
    /// Why it cannot be the origin of the result.
    pub damage: Option<String>,
    /// Whether it shows no damage by itself, whatever other sources say.
    pub is_sound: bool,
    /// Whether it has a change that resembles no entry at its place in the log.
    pub has_unlogged_change: bool,
    /// Whether it leads to another newest state than the origin that was chosen.
    pub is_disputed: bool,
    /// Whether it is a backup that has changed since it was made, in an unknown place.
    pub has_wrong_checksum: bool,
    /// Revisions with a row that is impossible, or that the log does not have.
    pub wrong: Vec<u64>,
}

pub(super) struct Summary {
    /// The last entry that it has applied.
    pub applied: u64,
    /// Whether it is of etcd 3.5 or later.
    pub has_term: bool,
    /// Whether it may have applied later entries too.
    pub may_be_ahead: bool,
    pub revision: u64,
    pub compacted_to: u64,
    /// Whether etcd may have refused writes because of an alarm or a permission.
    pub is_guarded: bool,
    /// Without the rows that only raise the revision.
    pub rows: Vec<RowSum>,
    /// The keys that these rows delete, by their checksums.
    pub deleted: BTreeMap<u64, Bytes>,
    pub users: Users,
}

/// The member that a source belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Owner {
    Node(NodeId),
    /// A source without a log, by its position.
    Nameless(usize),
}

/// Checksums of a row. It is the same in the databases of all members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RowSum {
    pub at: (u64, u64),
    pub key: u64,
    /// None for a deletion.
    pub value: Option<u64>,
    numbers: u64,
}

impl<'a> Evidence<'a> {
    pub(super) fn read(sources: &'a [Source], progress: &Progress<'_>) -> Result<Evidence<'a>, RescueError> {
        let mut evidence = Evidence { sources, members: Vec::new(), logs: Vec::new(), databases: Vec::new() };
        let mut known = BTreeMap::new();
        for (at, source) in sources.iter().enumerate() {
            let member = source.etcd().ok_or_else(|| RescueError::NoMember { path: source.name() })?;
            evidence.members.push(member);
            if member.has_log() {
                evidence.logs.push(Log::read(at, source.name(), member, &mut known, progress));
            }
            evidence.databases.extend(member.databases.iter().map(|path| Stored::read(at, member, path.clone())));
        }
        Ok(evidence)
    }

    pub(super) fn name(&self, source: usize) -> String {
        self.sources[source].name()
    }

    /// None for a database outside a data directory: it may be a copy from any of the other sources.
    pub(super) fn owner(&self, source: usize) -> Option<Owner> {
        let node = self.logs.iter().find(|log| log.source == source).and_then(|log| log.summary.node);
        let is_member = |member: &&Arc<EtcdMember>| member.is_directory();
        let is_nameless = is_member(&self.members[source]) || !self.members.iter().any(is_member);
        node.map(Owner::Node).or(is_nameless.then_some(Owner::Nameless(source)))
    }

    /// Number of members that these databases are from. Copies of one file share its damage, so they are one vote.
    pub(super) fn votes(&self, databases: impl IntoIterator<Item = usize>) -> usize {
        // A backup in a data directory is not the work of that member.
        let owner = |one: &Stored| self.owner(one.source).filter(|_| !one.is_backup);
        let owners: BTreeSet<_> = databases.into_iter().map(|at| owner(&self.databases[at])).collect();
        owners.iter().flatten().count().max(usize::from(!owners.is_empty()))
    }

    /// The databases that nothing has shown to be damaged, each with its position.
    pub(super) fn intact(&self) -> impl Iterator<Item = (usize, &Summary)> {
        let undamaged = self.databases.iter().enumerate().filter(|(_, one)| one.damage.is_none());
        undamaged.filter_map(|(at, one)| Some((at, one.summary.as_ref()?)))
    }

    pub(super) fn describe(&self) -> Vec<MemberReport> {
        let describe = |(at, member): (usize, &&Arc<EtcdMember>)| {
            let log = self.logs.iter().find(|log| log.source == at);
            let mut damage = log.map_or(Vec::new(), |log| log.damage.clone());
            for one in self.databases.iter().filter(|one| one.source == at) {
                let name = one.path.file_name().unwrap_or_default().to_string_lossy();
                damage.extend(one.damage.iter().map(|why| format!("the database `{name}`: {why}")));
            }
            if self.sources[at].path.is_dir() {
                damage.extend(log.is_none().then(|| "there is no log".to_owned()));
                damage.extend(member.databases.is_empty().then(|| "there is no database".to_owned()));
            }
            MemberReport {
                path: self.name(at),
                applied: member.database().map(|(_, last)| last.index.0),
                last: log.and_then(|log| log.entries.last()).map(|entry| entry.index()),
                damage,
            }
        };
        self.members.iter().enumerate().map(describe).collect()
    }
}

impl Log {
    /// `known` has the entries of the other logs, so that each is in memory once.
    fn read(
        source: usize,
        name: String,
        member: &Arc<EtcdMember>,
        known: &mut BTreeMap<(LogId, u32), Arc<Entry>>,
        progress: &Progress<'_>,
    ) -> Log {
        let facts = member.log_facts();
        let mut summary = MemberLog::new(name);
        summary.cluster = (facts.cluster > 0).then(|| ClusterId(facts.cluster.into()));
        summary.node = (facts.node > 0).then_some(NodeId(facts.node));
        summary.term = (facts.term > 0).then_some(Term(facts.term));
        (summary.commit, summary.snapshot) = (Index(facts.commit), facts.snapshot);
        let (mut entries, mut damage, mut is_torn) = (Vec::new(), Vec::new(), false);
        // Number of entries before the last damage.
        let mut damaged_at = None;
        for item in member.untranslated(Index(0)) {
            match item {
                Item::Record { header, payload, .. } => {
                    progress(header.total_bytes() as u64);
                    summary.push(header.id, header.check);
                    let entry = known.entry((header.id, header.check));
                    entries.push(entry.or_insert_with(|| Arc::new(Entry::new(header, payload))).clone());
                }
                Item::Damage(found) => {
                    damage.push(found.to_string());
                    damaged_at = Some(entries.len());
                }
                Item::TornTail { .. } => is_torn = true,
                _ => {}
            }
        }
        let applied = member.database().map(|(_, last)| last.index.0);
        let is_after = |at: usize| entries.get(at).is_none_or(|next| Some(next.index() - 1) > applied);
        let doubt = match damaged_at {
            Some(at) if is_after(at) => Some("its log is damaged"),
            _ if is_torn => Some("its log ends within a record, as after a power failure"),
            _ if facts.is_cut => Some("its last log file is cut short, or a later one is missing"),
            _ => None,
        };
        let has_clean_end = doubt.is_none();
        let doubt = doubt.or(applied.is_none().then_some("without a database, nothing shows that its log is complete"));
        summary.is_intact = doubt.is_none();
        let begins_empty = member.is_complete();
        // A database from before the restore may be ahead of the log, which counts as damage after its last entry.
        let is_whole = damage.is_empty() || damage.len() == 1 && damaged_at == Some(entries.len());
        let is_restored = !begins_empty && is_whole && entries.first().is_some_and(|entry| entry.index() == 1);
        let mut log = Log {
            source,
            entries,
            summary,
            damage,
            doubt,
            has_clean_end,
            begins_empty,
            is_restored,
            v2_keys: Default::default(),
        };
        log.follow_snapshot(member);
        log
    }

    /// Reads the newest snapshot, and follows the members through the entries after it.
    fn follow_snapshot(&mut self, member: &EtcdMember) {
        let snapshot = member.snapshot_until(self.summary.commit.0.max(self.summary.snapshot.index.0));
        if let Some(snapshot) = &snapshot {
            self.v2_keys = (snapshot.index, snapshot.v2_keys.iter().cloned().collect());
        }
        let (after, mut roster) = match snapshot {
            Some(snapshot) => (snapshot.index, snapshot.roster),
            None if self.begins_empty => (0, Roster::default()),
            None => (member.state_facts().applied, member.state_facts().roster().unless_stale()),
        };
        let (mut reached, mut is_known) = (after, self.begins_empty || roster.config().is_some());
        self.summary.configs.extend(roster.config().map(|config| (Index(after), Arc::new(config))));
        for entry in self.entries.iter().filter(|entry| entry.index() > after) {
            // A missing entry may have changed the members.
            is_known &= entry.index() == std::mem::replace(&mut reached, entry.index()) + 1;
            if entry.header.kind == Kind::Config && is_known && roster.apply(1, &entry.data) {
                let config = roster.config();
                is_known = config.is_some();
                self.summary.configs.extend(config.map(|config| (entry.header.id.index, Arc::new(config))));
            }
        }
        if !is_known {
            self.summary.configs.clear();
        }
        self.summary.delay_uncommitted_configs(Index(after));
    }

    /// The entries that its own member knows to be committed.
    pub(super) fn committed(&self) -> &[Arc<Entry>] {
        &self.entries[..self.entries.partition_point(|entry| entry.index() <= self.summary.commit.0)]
    }

    /// Whether both logs have an entry with the same index.
    pub(super) fn overlaps(&self, other: &Log) -> bool {
        let is_in_other =
            |entry: &Arc<Entry>| other.entries.binary_search_by_key(&entry.index(), |one| one.index()).is_ok();
        self.entries.iter().any(is_in_other)
    }
}

impl Entry {
    fn new(header: RecordHeader, data: Bytes) -> Entry {
        let mut entry =
            Entry { header, data, puts: Vec::new(), may_delete: false, is_unconditional: false, is_guard: false };
        let request = entry.request();
        entry.is_guard = request.auth_revision > 0 || matches!(request.action, Action::Alarm { .. } | Action::Users(_));
        entry.may_delete = matches!(request.action, Action::Revoke(_) | Action::Unknown);
        if let Action::Write { txn, .. } = &request.action {
            entry.is_unconditional = txn.is_unconditional();
            for op in txn.all_ops() {
                match op {
                    Op::Put(put) => entry.puts.push((sum(&put.key), (!put.ignore_value).then(|| sum(&put.value)))),
                    op => entry.may_delete |= matches!(op, Op::Delete(_)),
                }
            }
        }
        entry
    }

    pub(super) fn index(&self) -> u64 {
        self.header.id.index.0
    }

    pub(super) fn request(&self) -> Request {
        match self.header.kind {
            Kind::Command => Request::of(&self.data),
            _ => Request { action: Action::Nothing, ..Request::default() },
        }
    }
}

impl Stored {
    fn read(source: usize, member: &EtcdMember, path: PathBuf) -> Stored {
        let mut stored = Stored {
            source,
            path,
            summary: None,
            is_backup: false,
            is_sound: false,
            has_unlogged_change: false,
            is_disputed: false,
            has_wrong_checksum: false,
            damage: None,
            wrong: Vec::new(),
        };
        stored.damage = stored.summarize(member).err();
        stored.is_sound = stored.damage.is_none();
        stored
    }

    fn summarize(&mut self, member: &EtcdMember) -> Result<(), String> {
        let facts = member.read_database(&self.path, |file| file.facts())?;
        let Database { store, rows, impossible } = member.content_of(&self.path)?;
        self.summary = Some(Summary {
            applied: facts.applied,
            has_term: is_term_of_3_5(facts.term),
            may_be_ahead: may_be_ahead(&facts),
            revision: store.revision,
            compacted_to: store.compacted_to,
            is_guarded: store.users.revision() > 1 || !store.alarms().is_empty(),
            rows: rows.iter().filter(|row| !row.key.is_empty()).map(RowSum::of).collect(),
            deleted: rows
                .iter()
                .filter(|row| row.is_deletion)
                .map(|row| (RowSum::of(row).key, row.key.clone()))
                .collect(),
            users: store.users,
        });
        self.wrong = impossible;
        if let Some(revision) = self.wrong.first() {
            return Err(format!("the change at revision {revision} does not continue the earlier changes of its key"));
        }
        let matches = member.read_database(&self.path, |file| {
            let mut sha256 = Context::new(&SHA256);
            let is_right =
                |stated| file.read(&mut |part| sha256.update(part)).is_ok() && stated == sha256.finish().as_ref();
            Ok(file.sha256().map(is_right))
        })?;
        (self.is_backup, self.has_wrong_checksum) = (matches == Some(true), matches == Some(false));
        match matches {
            Some(false) => Err("its content does not match the SHA-256 checksum at its end".to_owned()),
            _ if facts.may_be_older => Err("a meta page is damaged, so the newest changes may be missing".to_owned()),
            _ => Ok(()),
        }
    }
}

impl Summary {
    pub(super) fn row_at(&self, at: (u64, u64)) -> Option<&RowSum> {
        self.rows.binary_search_by_key(&at, |row| row.at).ok().map(|found| &self.rows[found])
    }

    /// The rows at the places that both databases have, in order.
    pub(super) fn shared<'s>(&'s self, other: &'s Summary) -> impl DoubleEndedIterator<Item = [&'s RowSum; 2]> {
        self.rows.iter().filter_map(|row| Some([row, other.row_at(row.at)?]))
    }
}

impl RowSum {
    pub(super) fn of(row: &Row) -> RowSum {
        let numbers = [row.created, row.version, row.lease.cast_unsigned()].map(u64::to_le_bytes);
        let value = (!row.is_deletion).then(|| sum(&row.value));
        RowSum { at: row.at, key: sum(&row.key), value, numbers: sum(numbers.as_flattened()) }
    }
}

pub(super) fn sum(bytes: &[u8]) -> u64 {
    xxh3_64(bytes)
}
