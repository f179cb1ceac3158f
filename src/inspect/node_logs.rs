//! Reads the text logs and the files of events of nodes from a bundle, a directory or a file, for `raftctl events`,
//! `raftctl explain leader --in` and `raftctl view`.
//!
//! Each line has the name of its node. So the logs may be in the directories of a cluster, or copied into one directory
//! from several machines.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_observe::{LogLine, read_line};
use raftctl_storage::archive::ArchiveError;
use raftctl_storage::disk::{Disk, DiskFile, RealDisk};
use raftctl_storage::layout::NodeFile;
use raftctl_story::{Logged, Logs, Names};
use serde_json::Value;

use super::bundle;
use super::nodes::{DEPTH_MAX, Nodes, is_former};

/// Maximum number of logs that are read.
pub const FILES_MAX: usize = 200;

/// Endings of the names of logs: those that nodes write, and those that people give to logs they have saved.
const LOG_ENDINGS: &[&str] = &[".log", "events.jsonl"];
const SAVED_ENDINGS: &[&str] = &[".txt", ".out", ".json", ".jsonl"];

/// Endings of files that must be unpacked first.
const COMPRESSED_ENDINGS: &[&str] = &[".gz", ".xz", ".zst", ".bz2"];

/// Why no logs could be read.
#[derive(Debug, thiserror::Error)]
pub enum NodeLogsError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error("no line in it was written by a node")]
    NoLogs,
    #[error("it has nodes of the clusters {}", .0.join(" and "))]
    Clusters(Vec<String>),
}

/// The content of all logs that were found.
#[derive(Debug)]
pub struct NodeLogs {
    /// Name of the cluster, if the settings of a node are beside its log.
    pub cluster: Option<String>,
    pub logged: Logged,
    /// Whether there are more than `FILES_MAX` logs, so that only some were read.
    pub is_partial: bool,
    /// Logs that were not read, because they are compressed.
    pub compressed: Vec<PathBuf>,
    /// Nodes, directories and logs whose events are missing, each with the reason.
    pub unread: Vec<(PathBuf, io::Error)>,
}

/// The logs at some places.
#[derive(Default)]
struct Files {
    found: Vec<(Arc<dyn Disk>, PathBuf)>,
    compressed: BTreeSet<PathBuf>,
    unread: Vec<(PathBuf, io::Error)>,
    /// The directories of nodes, each of which must have events.
    nodes: BTreeSet<PathBuf>,
}

impl Files {
    fn add(&mut self, place: &Path) -> Result<(), NodeLogsError> {
        if let Some(bundle) = bundle::open(place)? {
            let (disk, roots) = bundle.places();
            return roots.iter().try_for_each(|root| self.add_below(&disk, root));
        }
        let disk: Arc<dyn Disk> = Arc::new(RealDisk);
        if !place.is_dir() {
            return self.add_below(&disk, place);
        }
        if place.read_dir().is_ok() {
            self.add_below(&disk, place)?;
        }
        // That search leaves out hidden directories. The log of a former node would count as that of the new one.
        for node in Nodes::at(place).sources().map(|source| &source.path).filter(|it| *it == place || !is_former(it)) {
            if let Err(error) = node.read_dir() {
                self.unread.push((node.clone(), error));
            } else if self.nodes.insert(node.clone()) && !self.found.iter().any(|(_, file)| file.starts_with(node)) {
                self.add_below(&disk, node)?;
            }
        }
        Ok(())
    }

    fn add_below(&mut self, disk: &Arc<dyn Disk>, root: &Path) -> Result<(), NodeLogsError> {
        let found_in = |endings| {
            find(disk.as_ref(), root, endings).map_err(|source| NodeLogsError::Io { path: root.into(), source })
        };
        let (packed, mut files): (Vec<_>, Vec<_>) =
            found_in(LOG_ENDINGS)?.into_iter().partition(|file| is_compressed(file));
        self.compressed.extend(packed);
        if files.is_empty() {
            files = found_in(SAVED_ENDINGS)?;
        }
        self.found.extend(files.into_iter().map(|file| (Arc::clone(disk), file)));
        Ok(())
    }
}

/// Reads all logs at these places, as those of one cluster.
///
/// # Errors
/// No log can be read, or the logs are of several clusters.
pub fn read(places: &[PathBuf]) -> Result<NodeLogs, NodeLogsError> {
    let place = |place: &PathBuf| if place == Path::new("-") { "/dev/stdin".into() } else { place.clone() };
    let (pipes, places): (Vec<PathBuf>, Vec<PathBuf>) = places.iter().map(place).partition(|place| is_pipe(place));
    let mut files = Files::default();
    places.iter().try_for_each(|place| files.add(place))?;
    let Files { mut found, compressed, mut unread, mut nodes } = files;
    let is_partial = found.len() > FILES_MAX;
    found.truncate(FILES_MAX);
    let settings: Vec<Option<NodeFile>> =
        found.iter().map(|(disk, file)| NodeFile::read_on(disk.as_ref(), file.parent()?).ok()).collect();
    refuse_two_clusters(&settings.iter().flatten().collect::<Vec<_>>())?;
    // Logs that are not in neighbouring directories of nodes may come from several machines, whose clocks may differ.
    let folders: BTreeSet<_> = found.iter().map(|(_, file)| file.ancestors().nth(2)).collect();
    let is_one_machine =
        pipes.is_empty() && places.len() == 1 && folders.len() == 1 && settings.iter().all(Option::is_some);
    let mut logs = Logs::new(Names::of(settings.iter().flatten().map(|file| (file.id, file.name.clone()))));
    let mut former: Option<PathBuf> = None;
    let mut seen = Seen::default();
    for (disk, path) in found {
        // The newer half of a log continues the older one.
        let mut older = path.clone().into_os_string();
        older.push(".1");
        if former.replace(path.clone()).is_none_or(|former| former.as_os_str() != older) {
            logs.begin_log();
        }
        let opened = disk.open(&path).map(|file| BufReader::new(Reader { file, offset: 0 }));
        let taken = opened.and_then(|mut lines| take(&mut lines, &mut logs, &mut seen));
        nodes.retain(|node| matches!(taken, Ok(false)) || !path.starts_with(node));
        unread.extend(taken.err().map(|error| (path, error)));
    }
    let lacking = || io::Error::new(io::ErrorKind::NotFound, "it has none in events.jsonl or node.log");
    unread.extend(nodes.into_iter().filter(|_| !is_partial).map(|node| (node, lacking())));
    for path in pipes {
        logs.begin_log();
        let taken = File::open(&path).and_then(|pipe| take(&mut BufReader::new(pipe), &mut logs, &mut seen));
        taken.map_err(|source| NodeLogsError::Io { path, source })?;
    }
    let logged = logs.finish(!is_one_machine);
    let cluster = settings.into_iter().flatten().next().map(|file| file.cluster);
    if logged.nodes.is_empty() {
        let failed = unread.into_iter().find(|(_, error)| error.kind() != io::ErrorKind::NotFound);
        return Err(failed.map_or(NodeLogsError::NoLogs, |(path, source)| NodeLogsError::Io { path, source }));
    }
    Ok(NodeLogs { cluster, logged, is_partial, compressed: compressed.into_iter().collect(), unread })
}

/// A recovery changes the id of a cluster, and an old node may lie beside the new ones. Its name is then unique.
fn refuse_two_clusters(settings: &[&NodeFile]) -> Result<(), NodeLogsError> {
    let mut pairs = settings.iter().flat_map(|one| settings.iter().map(move |other| [one, other]));
    let differ = |[one, other]: &[&&NodeFile; 2]| {
        one.cluster != other.cluster || one.name == other.name && one.cluster_id != other.cluster_id
    };
    let names = pairs.find(differ).map(|pair| pair.map(|file| format!("{} ({})", file.cluster, file.cluster_id)));
    names.map_or(Ok(()), |names| Err(NodeLogsError::Clusters(names.into())))
}

fn is_compressed(file: &Path) -> bool {
    COMPRESSED_ENDINGS.iter().any(|end| file.as_os_str().as_encoded_bytes().ends_with(end.as_bytes()))
}

/// The files beside a node's log that another program has rotated, without the one that the node itself sets aside.
pub fn rotated_by_others(log: &Path) -> Vec<PathBuf> {
    let (Some(folder), Some(name)) = (log.parent(), log.file_name()) else { return Vec::new() };
    let is_rotated = |other: &String| {
        other.strip_prefix(&*name.to_string_lossy()).is_some_and(|rest| rest.starts_with(['.', '-']) && rest != ".1")
    };
    // If the directory cannot be listed, its log cannot be read either, and the caller reports that.
    let mut names: Vec<String> = RealDisk.list(folder).unwrap_or_default().into_iter().filter(is_rotated).collect();
    names.sort();
    names.into_iter().map(|name| folder.join(name)).collect()
}

/// Whether another program writes into this file now, as in `--in <(kubectl logs …)`.
fn is_pipe(path: &Path) -> bool {
    path.metadata().is_ok_and(|facts| !facts.is_dir() && !facts.is_file())
}

/// The file that was named, or the logs in a directory and below it.
fn find(disk: &dyn Disk, root: &Path, endings: &[&str]) -> io::Result<Vec<PathBuf>> {
    if disk.list(root).is_err() {
        return disk.open(root).map(|_| vec![root.to_owned()]);
    }
    let (mut files, mut folders) = (Vec::new(), vec![(root.to_owned(), 0)]);
    while let Some((folder, depth)) = folders.pop() {
        // Paths that are no directories, or cannot be read, have no logs.
        let names = disk.list(&folder).unwrap_or_default();
        let (mut logs, others): (Vec<String>, Vec<String>) = names.into_iter().partition(|name| {
            let is_rotated =
                endings == LOG_ENDINGS && [".log.", ".log-", "events.jsonl."].iter().any(|part| name.contains(part));
            let is_named = is_rotated || endings.iter().any(|end| name.trim_end_matches(".1").ends_with(end));
            // Directories may have such names, too.
            is_named && disk.list(&folder.join(name)).is_err()
        });
        // The older half of a log comes first.
        logs.sort_by_key(|name| !name.ends_with(".1"));
        files.extend(logs.into_iter().map(|name| folder.join(name)));
        if depth < DEPTH_MAX && files.len() <= FILES_MAX {
            // Data directories have many files, but no text logs; neither do hidden ones, such as `.git`.
            let wanted = others.iter().filter(|name| !name.starts_with('.') && *name != "data" && *name != "identity");
            let wanted = wanted.map(|name| folder.join(name)).filter(|below| !is_former(below));
            folders.extend(wanted.map(|below| (below, depth + 1)));
        }
    }
    Ok(files)
}

/// The lines that were read. Links and copies of a node lead to the same ones again.
#[derive(Default)]
struct Seen {
    /// For the hash of each line, the number of the first log that has it.
    logs: BTreeMap<u64, usize>,
    number: usize,
}

impl Seen {
    fn is_new(&mut self, line: &str) -> bool {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(line);
        *self.logs.entry(hash).or_insert(self.number) == self.number
    }
}

/// Returns whether a node has written any of the lines.
fn take(lines: &mut impl BufRead, logs: &mut Logs, seen: &mut Seen) -> io::Result<bool> {
    let mut is_of_node = false;
    seen.number += 1;
    while let Some(line) = read_line(lines)? {
        let is_json = line.starts_with('{');
        if is_json && let Ok(record) = serde_json::from_str(&line) {
            is_of_node = true;
            if seen.is_new(&line) {
                logs.note(record);
            }
            continue;
        }
        let line = if is_json { line_in_json(&line).unwrap_or_default() } else { line };
        // Other lines, such as the message of a panic, have no time.
        if let Some(LogLine { time, node, text, .. }) = LogLine::find(line.trim_end()) {
            is_of_node = true;
            if seen.is_new(&line) {
                logs.take(node, u64::try_from(time.as_microsecond()).unwrap_or(0), text);
            }
        }
    }
    Ok(is_of_node)
}

/// The line of a node in a JSON object: in one of `raftctl cluster logs -o json`, of Docker, or of `journalctl`.
fn line_in_json(text: &str) -> Option<String> {
    let fields: Value = serde_json::from_str(text).ok()?;
    let field = |name: &str| fields[name].as_str();
    match [field("time"), field("level"), field("node"), field("text")] {
        [Some(time), Some(level), Some(node), Some(text)] => Some(format!("{time} {level} {node} {text}")),
        _ => ["log", "MESSAGE", "message"].into_iter().find_map(field).map(str::to_owned),
    }
}

/// A file of any disk, from its beginning.
struct Reader {
    file: Arc<dyn DiskFile>,
    offset: u64,
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;
    use std::os::fd::AsRawFd as _;

    use raftctl_story::What;

    use super::*;

    fn line(second: u64, node: &str, text: &str) -> String {
        format!("2026-11-24T20:40:{second:02}.000Z INFO {node} {text}\n")
    }

    #[test]
    fn a_bundle_from_an_earlier_version_still_shows_the_same_events() {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/entries-6/files/bundle.tar");
        let records = read(&[stored]).expect("it has logs").logged.records;
        let events: Vec<String> = records
            .into_iter()
            .filter_map(|record| match record.what {
                What::Event { what, says, .. } if what != "config-effective" => Some(says),
                _ => None,
            })
            .collect();
        let expected = [
            "started in term 1 with the log up to 1",
            "is connected to n2",
            "is connected to n3",
            "became follower in term 2 because n2 is in a higher term",
            "granted vote to n2 for term 2",
            "follows n2 in term 2",
        ];
        assert_eq!(events, expected);
    }

    #[test]
    fn logs_are_found_below_a_directory_and_their_records_are_in_order() {
        let folder = tempfile::tempdir().unwrap();
        let (one, two) = (folder.path().join("nodes/n1"), folder.path().join("nodes/n2"));
        fs::create_dir_all(one.join("data")).unwrap();
        fs::create_dir_all(&two).unwrap();
        fs::write(one.join("node.log.1"), line(1, "n1", "became leader in term 2 with 2 votes")).unwrap();
        fs::write(one.join("node.log"), format!("panicked\n{}", line(5, "n1", "follows n2 in term 3"))).unwrap();
        fs::write(two.join("node.log"), line(4, "n2", "became leader in term 3 with 2 votes")).unwrap();
        fs::write(one.join("data/x.log"), line(9, "n9", "follows n2 in term 3")).unwrap();
        let found = read(&[folder.path().to_owned()]).expect("there are logs");
        let logged = found.logged;
        assert_eq!((logged.nodes, logged.records.len()), (vec!["n1".to_owned(), "n2".to_owned()], 3));
        assert!(logged.records.is_sorted_by_key(|record| record.at_us));
        let alone = read(&[one.join("node.log")]).expect("it is a log");
        assert_eq!((alone.cluster, alone.logged.records.len()), (None, 1));
        let both = read(&[one.join("node.log"), two.join("node.log")]).expect("they are logs");
        assert_eq!(both.logged.records.len(), 2);
        assert!(matches!(read(&[one.join("data")]), Ok(found) if found.logged.nodes == ["n9"]), "it was named");
        assert!(matches!(read(&[one.join("missing")]), Err(NodeLogsError::Io { .. })));
        fs::write(two.join("node.log"), "nothing\n").unwrap();
        assert!(matches!(read(&[two]), Err(NodeLogsError::NoLogs)));
    }

    #[test]
    fn logs_are_read_as_other_programs_save_them() {
        let (text, folder) = ("became leader in term 2 with 2 votes", tempfile::tempdir().unwrap());
        let line = line(1, "n1", text);
        let own =
            format!(r#"{{"node":"n1","time":"2026-11-24T20:40:01Z","level":"INFO","code":null,"text":"{text}"}}"#);
        let docker = serde_json::json!({"log": line, "stream": "stderr"}).to_string();
        for saved in [format!("n1 | {line}"), own, docker] {
            let path = folder.path().join("incident.txt");
            fs::write(&path, &saved).unwrap();
            let (reader, mut writer) = io::pipe().unwrap();
            writer.write_all(saved.as_bytes()).unwrap();
            drop(writer);
            let pipe = PathBuf::from(format!("/dev/fd/{}", reader.as_raw_fd()));
            fs::copy(&path, folder.path().join("n1.log-20261124")).unwrap();
            for place in [folder.path().to_owned(), path, pipe] {
                let logged = read(&[place]).expect("there is a log").logged;
                assert_eq!((logged.nodes, logged.records.len()), (vec!["n1".to_owned()], 1));
            }
        }
    }

    #[test]
    fn a_directory_may_be_named_like_a_log() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("old.log");
        fs::create_dir(&place).unwrap();
        fs::write(place.join("node.log"), line(1, "n1", "follows n1 in term 2")).unwrap();
        assert_eq!(read(&[folder.path().to_owned()]).expect("there is a log").logged.nodes, ["n1"]);
    }

    #[test]
    fn former_nodes_of_a_cluster_are_left_out_if_another_node_has_their_name() {
        let folder = tempfile::tempdir().unwrap();
        for (place, node) in [("n1", "n1"), ("n1.lost", "n2"), ("n1.id4", "n3"), ("n5.id5", "n5")] {
            let place = folder.path().join("nodes").join(place);
            fs::create_dir_all(&place).unwrap();
            fs::write(place.join("node.log"), line(1, node, "follows n1 in term 2")).unwrap();
        }
        assert_eq!(read(&[folder.path().to_owned()]).expect("there are logs").logged.nodes, ["n1", "n5"]);
        let former = read(&[folder.path().join("nodes/n1.lost")]).expect("it was named");
        assert_eq!(former.logged.nodes, ["n2"]);
    }

    #[test]
    fn directories_may_be_named_after_hosts_and_too_many_logs_are_noticed() {
        let folder = tempfile::tempdir().unwrap();
        for (node, host) in [("n1", "db1.example.com"), ("n2", "10.0.0.2")] {
            let place = folder.path().join("logs").join(host);
            fs::create_dir_all(&place).unwrap();
            fs::write(place.join("node.log"), line(1, node, "follows n1 in term 2")).unwrap();
        }
        let found = read(&[folder.path().to_owned()]).expect("there are logs");
        assert_eq!((found.logged.nodes, found.is_partial), (vec!["n1".to_owned(), "n2".to_owned()], false));
        for number in 0..FILES_MAX {
            fs::write(folder.path().join(format!("{number}.log")), line(1, "n3", "follows n1 in term 2")).unwrap();
        }
        assert!(read(&[folder.path().to_owned()]).expect("there are logs").is_partial);
    }
}
