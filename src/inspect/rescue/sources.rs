//! Finds the members of etcd at and below some paths, and names everything there that a rescue does not read.

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use raftctl_kv::codec::etcd_log::{Piece, Record, Records};
use raftctl_storage::etcd_file::EtcdFile;

use super::super::etcd_member::last_entry_of_snapshot;
use super::super::log::Source;
use super::report::{LISTED_MAX, Unused};

/// Maximum number of directories that are searched.
const DIRECTORIES_MAX: usize = 10_000;

const ARCHIVES: [&str; 8] = ["tar", "tgz", "gz", "zip", "zst", "xz", "bz2", "7z"];

#[derive(Clone, Debug, Default)]
pub struct Sources {
    pub members: Vec<Source>,
    pub unused: Vec<Unused>,
    /// Unused places that may hide a member.
    pub(super) closed: Vec<PathBuf>,
    /// Log files that are not in their place, such as those that etcd has set aside before it cut them.
    pub(super) broken_logs: Vec<PathBuf>,
    /// Databases and backups that are not in their place.
    pub(super) databases: Vec<PathBuf>,
    /// The newest snapshot file that belongs to no member, with its last entry.
    pub(super) newest_snapshot: Option<(u64, PathBuf)>,
}

impl Sources {
    /// Searches these files and directories. A member that several paths lead to counts once.
    pub fn find(paths: &[PathBuf]) -> Sources {
        let mut search = Search::default();
        for path in paths {
            match path.is_dir() {
                true => search.below(path),
                false if search.take_member(path) => {}
                false => search.pass_over(path),
            }
        }
        // A file that was passed over in a directory may be named later.
        let Search { mut sources, used, .. } = search;
        sources.unused.retain(|one| !used.contains(&identity(Path::new(&one.path))));
        sources.databases.retain(|path| !used.contains(&identity(path)));
        sources
    }

    /// Whether a directory or a file that could not be searched may hide a member.
    pub fn may_have_more(&self) -> bool {
        !self.closed.is_empty()
    }
}

#[derive(Default)]
struct Search {
    sources: Sources,
    /// Files of members, and directories that were searched.
    used: BTreeSet<PathBuf>,
    searched: BTreeSet<PathBuf>,
}

impl Search {
    fn below(&mut self, top: &Path) {
        let mut pending = VecDeque::from([top.to_path_buf()]);
        while let Some(directory) = pending.pop_front() {
            if !self.searched.insert(identity(&directory)) {
                continue;
            }
            if self.searched.len() > DIRECTORIES_MAX {
                return self.note_closed(top, format!("the search stopped after {DIRECTORIES_MAX} directories"));
            }
            let listed = std::fs::read_dir(&directory).and_then(|all| all.map(|one| Ok(one?.path())).collect());
            let mut paths: Vec<PathBuf> = match listed {
                Ok(paths) => paths,
                Err(error) => {
                    self.note_closed(&directory, format!("it cannot be read: {error}"));
                    continue;
                }
            };
            paths.sort();
            self.take_member(&directory);
            for path in paths {
                if path.is_dir() {
                    pending.push_back(path);
                } else if !self.used.contains(&identity(&path)) {
                    self.pass_over(&path);
                }
            }
        }
    }

    /// Returns whether a member is at this path.
    fn take_member(&mut self, path: &Path) -> bool {
        // Opening a pipe or a device could block.
        if !path.is_dir() && !path.is_file() {
            return false;
        }
        let source = Source::at(path);
        // A rescue needs the order of the log files, which is in their names.
        let Some(member) = source.etcd().filter(|member| !member.has_renamed_log) else { return false };
        let logs = member.logs.iter().map(|file| &*file.path);
        let files: Vec<PathBuf> = logs.chain(member.databases.iter().map(PathBuf::as_path)).map(identity).collect();
        if files.iter().any(|file| !self.used.contains(file)) {
            self.used.extend(files);
            self.used.extend(member.snapshots.iter().map(|(_, path)| identity(path)));
            self.sources.members.push(source);
        }
        true
    }

    fn pass_over(&mut self, path: &Path) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let ending = path.extension().unwrap_or_default().to_string_lossy();
        let snapshot = last_entry_of_snapshot(&name);
        let reason = match std::fs::metadata(path)
            .and_then(|about| about.is_file().then(|| EtcdFile::open(path)).transpose())
        {
            Err(error) => return self.note_closed(path, format!("it cannot be read: {error}")),
            _ if ARCHIVES.contains(&&*ending) => {
                return self.note_closed(path, "it is an archive; unpack it".to_owned());
            }
            // Space that etcd reserves for its next log file.
            _ if name == "0.tmp" || name == "1.tmp" => return,
            _ if name.ends_with(".wal.broken") => {
                self.sources.broken_logs.push(path.to_path_buf());
                "etcd set it aside when it truncated a damaged log; to read it, put it in place of that log file in \
                 a copy"
            }
            _ if snapshot.is_some() => {
                let newest = &mut self.sources.newest_snapshot;
                *newest = newest.take().max(snapshot.map(|index| (index, path.to_path_buf())));
                "it is a snapshot file of etcd, which shows how far a member had come, but has no v3 keys"
            }
            Ok(Some(None)) if begins_like_log(path) => {
                self.sources.broken_logs.push(path.to_path_buf());
                "it is an etcd log file under another name; to read it, put it into member/wal of a copy, with its \
                 original name (two numbers and `.wal`)"
            }
            _ if name.starts_with("db.tmp") || name.starts_with("tmp") => {
                "etcd had not finished writing it, so it may lack any key"
            }
            Ok(Some(Some(_))) => {
                self.sources.databases.push(path.to_path_buf());
                "it is a backup, which may belong to another fork; to use it, specify the file itself"
            }
            _ => "it is neither an etcd log nor an etcd database",
        };
        self.note(path, reason.to_owned());
    }

    fn note_closed(&mut self, path: &Path, reason: String) {
        self.sources.closed.push(path.to_path_buf());
        self.note(path, reason);
    }

    fn note(&mut self, path: &Path, reason: String) {
        if self.sources.unused.len() < LISTED_MAX {
            self.sources.unused.push(Unused { path: path.display().to_string(), reason });
        }
    }
}

/// Each log file names its member in one of its first records.
fn begins_like_log(path: &Path) -> bool {
    use std::io::Read as _;
    let mut head = Vec::new();
    let is_read = std::fs::File::open(path).and_then(|file| file.take(4_096).read_to_end(&mut head)).is_ok();
    let is_owner = |piece| matches!(piece, Piece::Record { record: Record::Owner { .. }, .. });
    is_read && Records::new(&head, None).take(2).any(is_owner)
}

/// The same for all paths that lead to one file.
fn identity(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_path_buf())
}
