//! The directory of a member of etcd: finds its files, and reads its log as if it were one of raftctl, so that all
//! commands for logs work with it.
//!
//! ```text
//! member/wal/0000000000000003-00000000000186a1.wal    sequence and first index, hexadecimal
//! member/snap/db                                      keys, leases, users and members; see `codec::etcd_backup`
//! member/snap/0000000000000002-00000000000186a0.snap  term and index of a snapshot; the state is in `db`
//! ```
//!
//! A log may hold entries that a later leader has replaced, so it is read twice: `facts` finds out which, and `items`
//! reads the others. `meaning` translates requests for display, and `roster` keeps the members. `store` applies a `request`
//! as etcd does, to what `database` has read. No file is ever changed.

mod access;
mod database;
mod describe;
mod facts;
mod items;
mod meaning;
mod request;
mod roster;
mod snapshot;
mod state;
mod store;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use raftctl_kv::codec::etcd_backup::MemberFacts;
use raftctl_kv::codec::etcd_log::{Piece, Record, Records};
use raftctl_kv::codec::{Kind, RecordHeader};
use raftctl_raft::{ClusterId, Config, Index, LogId, NodeId, StorageId, Term};
use raftctl_storage::disk::Disk;
use raftctl_storage::etcd_file::{EtcdFile, EtcdFileError};
use raftctl_storage::reader::{SegmentItem, Walk};
use raftctl_storage::segment::{Cause, SegmentHeader};

pub(super) use database::Database;
pub(super) use describe::describe_lone_snapshot;
pub(super) use facts::{LogFacts, StateFacts};
pub(super) use request::{Action, Alarm, Op, Request};
pub(super) use roster::Roster;
pub(super) use state::EtcdState;
pub(super) use store::{Row, Store, is_stopped_by};

/// Version of the records that are made from entries of etcd. Those of raftctl begin with 1.
pub(super) const RECORD_VERSION_OF_ETCD: u8 = 0;

/// Kind of an entry that changes no key, such as the version of the cluster. Its payload is a text for users.
const KIND_NOTE: Kind = Kind::Unknown(raftctl_kv::codec::record::KIND_MAX);

/// Kind of a request that cannot be translated. Its payload says why.
pub(super) const KIND_UNTRANSLATED: Kind = Kind::Unknown(0);

/// Largest log file that is read. etcd begins a new one after 64 MB.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// Bytes that hold the first two records of a log file.
const LOG_START_BYTES: usize = 512;

/// The files of a member.
#[derive(Debug)]
pub struct EtcdMember {
    disk: Arc<dyn Disk>,
    /// By their sequence numbers.
    pub(super) logs: Vec<LogFile>,
    /// The database, and those that were received from a leader and not yet put in its place.
    pub(super) databases: Vec<PathBuf>,
    /// The files `*.snap`, oldest first.
    pub(super) snapshots: Vec<(LogId, PathBuf)>,
    /// Where the database belongs; none unless this is a whole data directory.
    database_place: Option<PathBuf>,
    /// Whether its only file is a log that was recognised by its content.
    pub(super) has_renamed_log: bool,
    log_facts: OnceLock<LogFacts>,
    state_facts: OnceLock<StateFacts>,
}

#[derive(Clone, Debug)]
pub(super) struct LogFile {
    pub(super) path: Arc<Path>,
    pub(super) sequence: u64,
    /// Index of its first entry, by its name.
    pub(super) first: u64,
    pub(super) length_bytes: u64,
    /// Length without the reserved space at its end, once the file was read.
    used_bytes: OnceLock<u64>,
}

/// Whether this term in a database shows that etcd 3.5 or later has applied its entries. etcd 3.4 stores no term, and
/// keeps the term 1 of a file that raftctl has exported.
pub(super) fn is_term_of_3_5(term: u64) -> bool {
    term > 1
}

/// Whether a database may have applied more entries than its index says, as those of etcd 3.4 do.
pub(super) fn may_be_ahead(database: &MemberFacts) -> bool {
    !is_term_of_3_5(database.term) || database.is_cluster_before_3_5
}

impl EtcdMember {
    /// The member whose data directory, log or database is at `path`; none if there is something else.
    pub fn find(disk: &Arc<dyn Disk>, path: &Path) -> Option<EtcdMember> {
        let mut member = EtcdMember {
            disk: disk.clone(),
            logs: Vec::new(),
            databases: Vec::new(),
            snapshots: Vec::new(),
            database_place: None,
            has_renamed_log: false,
            log_facts: OnceLock::new(),
            state_facts: OnceLock::new(),
        };
        let Ok(names) = disk.list(path) else {
            member.take(path);
            if member.logs.is_empty()
                && member.databases.is_empty()
                && matches!(EtcdFile::open_on(disk.as_ref(), path), Ok(Some(_)))
            {
                member.databases.push(path.to_path_buf());
            }
            if member.logs.is_empty() && member.databases.is_empty() {
                member.logs.extend(member.renamed_log(path));
                member.has_renamed_log = true;
            }
            return member.if_found();
        };
        let has = |name: &str| names.iter().any(|one| one == name);
        if has("member") {
            return EtcdMember::find(disk, &path.join("member"));
        }
        member.database_place = (has("wal") || has("snap")).then(|| path.join("snap/db"));
        let folders = match member.is_directory() {
            true => vec![path.join("wal"), path.join("snap")],
            false => vec![path.to_path_buf()],
        };
        for folder in &folders {
            for name in disk.list(folder).unwrap_or_default() {
                member.take(&folder.join(name));
            }
        }
        member.logs.sort_by_key(|file| file.sequence);
        member.snapshots.sort();
        member.if_found()
    }

    /// Whether this is a data directory, and not just some files from one.
    pub(super) fn is_directory(&self) -> bool {
        self.database_place.is_some()
    }

    fn if_found(self) -> Option<EtcdMember> {
        (!self.logs.is_empty() || !self.databases.is_empty()).then_some(self)
    }

    /// A log file with another name than etcd gave it. Its first entry takes the place of the index in the name.
    fn renamed_log(&self, path: &Path) -> Option<LogFile> {
        let opened = self.disk.open(path).ok()?;
        let mut start = [0; LOG_START_BYTES];
        opened.read_at(&mut start, 0).ok()?;
        let mut records = Records::new(&start, None);
        let begins_log = matches!(records.next()?, Piece::Record { record: Record::Check, .. })
            && matches!(records.next()?, Piece::Record { record: Record::Owner { .. }, .. });
        if !begins_log {
            return None;
        }
        let length_bytes = opened.length_bytes().ok()?;
        let file = LogFile { path: Arc::from(path), sequence: 0, first: 1, length_bytes, used_bytes: OnceLock::new() };
        let content = self.read(&file).ok()?;
        let first = Records::new(&content, None).find_map(|piece| match piece {
            Piece::Record { record: Record::Entry(entry), .. } => Some(entry.index),
            _ => None,
        });
        Some(LogFile { first: first.unwrap_or(1).max(1), ..file })
    }

    /// Notes a file by its name.
    fn take(&mut self, path: &Path) {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        if name == "db" || name.ends_with(".snap.db") {
            // k3s keeps the data directory in a directory named `db`.
            if self.disk.list(path).is_err() && self.disk.exists(path).unwrap_or(true) {
                self.databases.push(path.to_path_buf());
            }
        } else if let Some((sequence, first)) = numbers(&name, ".wal") {
            let length_bytes = self.disk.open(path).and_then(|file| file.length_bytes()).unwrap_or(0);
            self.logs.push(LogFile {
                path: Arc::from(path),
                sequence,
                first: first.max(1),
                length_bytes,
                used_bytes: OnceLock::new(),
            });
        } else if let Some((term, index)) = numbers(&name, ".snap") {
            self.snapshots.push((LogId::new(index, term), path.to_path_buf()));
        }
    }

    /// Reads something from a database.
    ///
    /// # Errors
    /// A sentence that says what is damaged.
    pub(super) fn read_database<T>(
        &self,
        path: &Path,
        read: impl FnOnce(&EtcdFile) -> Result<T, EtcdFileError>,
    ) -> Result<T, String> {
        let opened = EtcdFile::open_on(self.disk.as_ref(), path).map_err(|error| error.to_string())?;
        let file = opened.ok_or("it does not begin like an etcd database")?;
        read(&file).map_err(|error| error.source.to_string())
    }

    /// What the log says as a whole.
    pub(super) fn log_facts(&self) -> &LogFacts {
        self.log_facts.get_or_init(|| LogFacts::read(self))
    }

    /// What the database says besides its keys.
    pub(super) fn state_facts(&self) -> &StateFacts {
        self.state_facts.get_or_init(|| StateFacts::read(self))
    }

    /// The newest database that can be read, with the last entry that it has applied.
    pub(super) fn database(&self) -> Option<(&Path, LogId)> {
        let StateFacts { path, applied, term, .. } = self.state_facts();
        let (path, applied, term) = (path.as_deref()?, *applied, *term);
        let term = if is_term_of_3_5(term) { term } else { self.log_facts().term_of(applied).unwrap_or(term) };
        Some((path, LogId { index: Index(applied), term: Term(term) }))
    }

    /// The members, if the log does not begin with them. They count from its first entry on.
    pub(super) fn config(&self) -> Option<(Index, Arc<Config>)> {
        Some((Index(self.first_index()).prev(), Arc::new(self.first_roster().config()?)))
    }

    fn first_index(&self) -> u64 {
        self.logs.first().map_or(1, |file| file.first).max(self.log_facts().first.unwrap_or(1))
    }

    /// The members to which the changes in the log are applied.
    fn first_roster(&self) -> Roster {
        if self.first_index() <= 1 && !self.logs.is_empty() {
            return Roster::default();
        }
        let stored = self.state_facts().roster().unless_stale();
        let of_snapshot = stored.config().is_none().then(|| self.snapshot_until(u64::MAX)).flatten();
        of_snapshot.map_or(stored, |snapshot| snapshot.roster)
    }

    /// The log as one of raftctl.
    pub(super) fn walk(self: &Arc<EtcdMember>) -> Walk {
        let (member, segments) = (self.clone(), self.segments());
        Walk::foreign(self.disk.clone(), segments.clone(), move |first| {
            Box::new(items::Items::new(member, segments, first))
        })
    }

    /// The log from an entry on, with the data that etcd wrote as payloads.
    pub(super) fn untranslated(self: &Arc<EtcdMember>, first: Index) -> items::Items {
        let mut items = items::Items::new(self.clone(), self.segments(), first);
        items.is_untranslated = true;
        items
    }

    fn segments(&self) -> Vec<SegmentItem> {
        let facts = self.log_facts();
        let segment = |(at, file): (usize, &LogFile)| SegmentItem {
            file: file.path.clone(),
            header: SegmentHeader {
                cluster_id: ClusterId(facts.cluster.into()),
                node: NodeId(facts.node),
                storage: StorageId(0),
                sequence: file.sequence,
                first: Index(file.first),
                term_before: Term(0),
                link: 0,
                cause: if at == 0 { Cause::Founded } else { Cause::Rolled },
            },
            length_bytes: file.length_bytes,
            until: self.logs.get(at + 1).map(|next| Index(next.first).prev()),
        };
        self.logs.iter().enumerate().map(segment).collect()
    }

    /// The content of a log file, without most of the zeros at its end.
    fn read(&self, file: &LogFile) -> io::Result<Bytes> {
        if file.length_bytes > FILE_BYTES_MAX {
            return Err(io::Error::other(format!("it has {} bytes, and etcd writes no such files", file.length_bytes)));
        }
        let length_bytes = file.used_bytes.get().copied().unwrap_or(file.length_bytes);
        let mut content = vec![0; usize::try_from(length_bytes).expect("it is below the limit")];
        let have = self.disk.open(&file.path)?.read_at(&mut content, 0)?;
        content.truncate(have);
        let zeros = content.rchunks(ZEROS.len()).take_while(|chunk| **chunk == ZEROS[..chunk.len()]).count();
        // Some stay, because they tell a write that was cut off from a damaged one.
        content.truncate(have - (zeros * ZEROS.len()).min(have).saturating_sub(ZEROS.len()));
        file.used_bytes.get_or_init(|| content.len() as u64);
        Ok(content.into())
    }
}

static ZEROS: [u8; 4_096] = [0; 4_096];

/// The last entry that a snapshot file covers, by its name. etcd adds `.broken` to the name of one that it cannot read.
pub(super) fn last_entry_of_snapshot(name: &str) -> Option<u64> {
    numbers(name.strip_suffix(".broken").unwrap_or(name), ".snap").map(|(_, index)| index)
}

/// Two hexadecimal numbers in the name of a file.
fn numbers(name: &str, ending: &str) -> Option<(u64, u64)> {
    let (one, other) = name.strip_suffix(ending)?.split_once('-')?;
    let number = |text: &str| (text.len() == 16).then(|| u64::from_str_radix(text, 16).ok()).flatten();
    Some((number(one)?, number(other)?))
}

/// The request of an entry as a record of raftctl has it, for display.
pub fn translated(index: u64, data: &[u8]) -> Option<Bytes> {
    match meaning::translate(index, data) {
        Ok(meaning::Meaning::Command(payload)) => Some(payload.freeze()),
        _ => None,
    }
}

/// Whether a record was made from an entry of etcd.
pub fn is_of_etcd(header: &RecordHeader) -> bool {
    header.version == RECORD_VERSION_OF_ETCD
}

/// What an entry of etcd says that changes no key, as a text for users; none for other entries.
pub fn note_in<'a>(header: &RecordHeader, payload: &'a [u8]) -> Option<&'a str> {
    (is_of_etcd(header) && header.kind == KIND_NOTE).then(|| std::str::from_utf8(payload).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use raftctl_storage::disk::RealDisk;

    use super::super::diff::{Verdict, diff};
    use super::super::etcd_samples::{Cluster, data};
    use super::super::identify::identify;
    use super::super::log::Source;
    use super::super::verify::verify;
    use super::*;

    fn says(source: &Source) -> Vec<String> {
        source.entries().unwrap().flatten().map(|entry| entry.view(None, false).says).collect()
    }

    #[test]
    fn entries_of_etcd_read_like_those_of_raftctl() {
        let cluster = Cluster::new();
        let last = &cluster.members[2];
        let found = says(&Source::at(last));
        for wanted in [
            "config voters (m0 m1 m2)",
            "no-op",
            "cluster version 3.4.0",
            "put k/1 = v1",
            "txn then delete k/1..k/2",
            "txn if revision of k/5 = 999 then put t/3 = yes else put t/3 = no; delete k/6",
            "compact up to revision 20",
            "put a/1 = mine, as user ann",
        ] {
            assert!(found.iter().any(|says| says == wanted), "{wanted:?} is not in {found:#?}");
        }
        assert!(found.iter().all(|says| !says.contains("pw") && !says.contains("not understood")), "{found:#?}");
        // All paths that people try name the same log.
        for path in ["member", "member/wal", "member/wal/0000000000000000-0000000000000000.wal"] {
            assert_eq!(says(&Source::at(last.join(path))), found, "{path}");
        }
    }

    #[test]
    fn logs_of_members_are_compared_like_those_of_nodes() {
        let cluster = Cluster::new();
        let sources: Vec<Source> = cluster.members.iter().map(Source::at).collect();
        let (found, damage) = diff(&sources, &|_| {}).unwrap();
        assert_eq!((found.verdict, damage), (Verdict::Agree, Vec::new()));
        assert!(found.logs[0].last < found.logs[1].last);
        let wins: Vec<bool> =
            found.elections.iter().map(|one| one.outcome == super::super::votes::Outcome::Wins).collect();
        assert_eq!(wins, [false, true, true], "{:?}", found.elections);
    }

    #[test]
    fn damage_is_found_and_the_entries_after_it_are_still_read() {
        let cluster = Cluster::new();
        let (member, log) = (&cluster.members[1], cluster.log(1));
        let source = || Source::at(member);
        let (found, damage) = verify(&source(), &|_| {}).unwrap();
        assert!(found.whole && damage.is_empty() && found.not_understood == 0, "{found:?}");
        let before = says(&source());
        let mut bytes = std::fs::read(&log).unwrap();
        let place = bytes.windows(3).position(|bytes| bytes == b"v13").unwrap();
        bytes[place] = b'x';
        std::fs::write(&log, &bytes).unwrap();
        let expected: Vec<String> = before.iter().filter(|says| !says.ends_with("v13")).cloned().collect();
        assert_eq!(says(&source()), expected);
        let (found, damage) = verify(&source(), &|_| {}).unwrap();
        assert_eq!((found.whole, damage.len()), (false, 1), "{damage:?}");
        assert!(identify(member, &|_| {}).unwrap().is_damaged());
    }

    #[test]
    fn a_log_that_is_missing_or_ends_before_the_database_is_damage() {
        let cluster = Cluster::new();
        let (member, log) = (&cluster.members[1], cluster.log(1));
        let whole = identify(member, &|_| {}).unwrap();
        assert_eq!((whole.kind, whole.is_damaged()), ("etcd-member", false), "{whole:?}");
        let bytes = std::fs::read(&log).unwrap();
        std::fs::write(&log, &bytes[..bytes.len() / 2]).unwrap();
        let (_, damage) = verify(&Source::at(member), &|_| {}).unwrap();
        assert!(damage.iter().any(|one| one.explanation.contains("were applied, but the log ends")), "{damage:?}");
        std::fs::remove_dir_all(member.join("member/wal")).unwrap();
        let (_, damage) = verify(&Source::at(member), &|_| {}).unwrap();
        assert!(damage.iter().any(|one| one.explanation == "there is no log"), "{damage:?}");
        std::fs::remove_file(member.join("member/snap/db")).unwrap();
        assert!(Source::at(member).walk().is_err());
    }

    /// etcd 3.6 adds a row to the database of 3.5, and no longer writes requests to the store of etcd 2.
    #[test]
    fn a_database_of_etcd_3_6_reads_like_one_of_3_5() {
        use raftctl_kv::codec::bolt::{BoltError, BoltWriter, Rows};
        type Table = Vec<(Vec<u8>, Vec<u8>)>;
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db");
        let file = EtcdFile::open(&data("3.5").join("m2/member/snap/db")).unwrap().unwrap();
        let names = ["alarm", "auth", "authRoles", "authUsers", "cluster", "key", "lease", "members", "meta"];
        let table = |name: &str| -> Table {
            let mut rows = Vec::new();
            let mut take = |key: &[u8], value: &[u8]| {
                rows.push((key.to_vec(), value.to_vec()));
                Ok::<(), BoltError>(())
            };
            file.with(|file| Ok(file.visit(name, &mut take)?)).unwrap();
            if name == "meta" {
                rows.push((b"storageVersion".to_vec(), b"3.6.0".to_vec()));
                rows.sort();
            }
            rows
        };
        let tables = names.map(table);
        let rows: Vec<(&str, &dyn Rows)> =
            names.into_iter().zip(&tables).map(|(name, table)| (name, table as &dyn Rows)).collect();
        let mut bytes = Vec::new();
        let write = &mut |page: &[u8]| {
            bytes.extend_from_slice(page);
            Ok::<(), std::convert::Infallible>(())
        };
        BoltWriter::new(&rows).write(write).unwrap();
        std::fs::write(&path, bytes).unwrap();
        let facts = Arc::new(EtcdMember::find(&(Arc::new(RealDisk) as Arc<dyn Disk>), folder.path()).unwrap());
        assert_eq!(facts.state_facts().storage_version.as_deref(), Some("3.6.0"));
        assert!(
            facts.load(&raftctl_kv::codec::Settings::default()).is_ok()
                && !identify(&path, &|_| {}).unwrap().is_damaged()
        );
    }
}
