//! Reads the text logs and the files of events of nodes from a bundle, a directory or a file, for `raftctl explain
//! leader --in` and `raftctl view`.
//!
//! Each line has the name of its node. So the logs may be in the directories of a cluster, or copied into one directory
//! from several machines.

use std::fs::File;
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

/// Depth of the search for logs below the directory that the user named: a cluster has them in `nodes/n1/node.log`.
const DEPTH_MAX: usize = 4;

/// Maximum number of logs that are read.
pub const FILES_MAX: usize = 200;

/// Endings of the names of logs: those that nodes write, and those that people give to logs they have saved.
const LOG_ENDINGS: &[&str] = &[".log", "events.jsonl"];
const SAVED_ENDINGS: &[&str] = &[".txt", ".out", ".json", ".jsonl"];

/// Endings of files that must be unpacked first.
const COMPRESSED_ENDINGS: &[&str] = &[".gz", ".xz", ".zst", ".bz2"];

/// Why no logs could be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeLogsError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error("no line in it was written by a node")]
    NoLogs,
}

/// The content of all logs that were found.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeLogs {
    /// Name of the cluster, if the settings of a node are beside its log.
    pub cluster: Option<String>,
    pub logged: Logged,
    /// Whether there are more than `FILES_MAX` logs, so that only some were read.
    pub is_partial: bool,
    /// Logs that were not read, because they are compressed.
    pub compressed: Vec<PathBuf>,
}

/// Reads all logs at these places, as those of one cluster.
///
/// # Errors
/// One of them cannot be read, or there is no log.
pub fn read(places: &[PathBuf]) -> Result<NodeLogs, NodeLogsError> {
    let mut found: Vec<(Arc<dyn Disk>, PathBuf)> = Vec::new();
    let mut compressed = Vec::new();
    let place = |place: &PathBuf| if place == Path::new("-") { "/dev/stdin".into() } else { place.clone() };
    let (pipes, places): (Vec<PathBuf>, Vec<PathBuf>) = places.iter().map(place).partition(|place| is_pipe(place));
    for place in &places {
        let (disk, roots): (Arc<dyn Disk>, Vec<PathBuf>) = match bundle::open(place)? {
            Some(bundle) => bundle.places(),
            None => (Arc::new(RealDisk), vec![place.clone()]),
        };
        for root in roots {
            let found_in = |endings| {
                let files = find(disk.as_ref(), &root, endings);
                files.map_err(|source| NodeLogsError::Io { path: root.clone(), source })
            };
            let (packed, mut files): (Vec<_>, Vec<_>) =
                found_in(LOG_ENDINGS)?.into_iter().partition(|file| is_compressed(file));
            compressed.extend(packed);
            if files.is_empty() {
                files = found_in(SAVED_ENDINGS)?;
            }
            found.extend(files.into_iter().map(|file| (Arc::clone(&disk), file)));
        }
    }
    let is_partial = found.len() > FILES_MAX;
    found.truncate(FILES_MAX);
    let settings: Vec<Option<NodeFile>> =
        found.iter().map(|(disk, file)| NodeFile::read_on(disk.as_ref(), file.parent()?).ok()).collect();
    // Logs outside of a node's directory may come from several machines, whose clocks may differ.
    let is_one_machine = pipes.is_empty() && places.len() == 1 && settings.iter().all(Option::is_some);
    let mut logs = Logs::new(Names::of(settings.iter().flatten().map(|file| (file.id, file.name.clone()))));
    let mut former: Option<PathBuf> = None;
    for (disk, path) in found {
        // The newer half of a log continues the older one.
        let mut older = path.clone().into_os_string();
        older.push(".1");
        if former.replace(path.clone()).is_none_or(|former| former.as_os_str() != older) {
            logs.begin_log();
        }
        let opened = disk.open(&path).map(|file| BufReader::new(Reader { file, offset: 0 }));
        let taken = opened.and_then(|mut lines| take(&mut lines, &mut logs));
        taken.map_err(|source| NodeLogsError::Io { path, source })?;
    }
    for path in pipes {
        logs.begin_log();
        let taken = File::open(&path).and_then(|pipe| take(&mut BufReader::new(pipe), &mut logs));
        taken.map_err(|source| NodeLogsError::Io { path, source })?;
    }
    let logged = logs.finish(!is_one_machine);
    let cluster = settings.into_iter().flatten().next().map(|file| file.cluster);
    if logged.nodes.is_empty() {
        Err(NodeLogsError::NoLogs)
    } else {
        Ok(NodeLogs { cluster, logged, is_partial, compressed })
    }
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
            let is_rotated = endings == LOG_ENDINGS && (name.contains(".log.") || name.contains(".log-"));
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
            let wanted = wanted.filter(|name| !is_set_aside(&folder, name, &others));
            folders.extend(wanted.map(|name| (folder.join(name), depth + 1)));
        }
    }
    Ok(files)
}

/// Whether `name` is the directory of a former node of a local cluster, such as `n4.id4` or `n4.lost`, and another node
/// has its name now. Its log would count as that of the new node.
fn is_set_aside(folder: &Path, name: &str, others: &[String]) -> bool {
    let Some((node, ending)) = name.rsplit_once('.') else { return false };
    let is_former = ending == "lost" || ending.strip_prefix("id").is_some_and(|id| id.parse::<u64>().is_ok());
    folder.ends_with("nodes") && is_former && others.iter().any(|other| other == node)
}

fn take(lines: &mut impl BufRead, logs: &mut Logs) -> io::Result<()> {
    while let Some(line) = read_line(lines)? {
        // Other lines, such as the message of a panic, have no time.
        let mut take = |line: &str| {
            if let Some(LogLine { time, node, text, .. }) = LogLine::find(line.trim_end()) {
                logs.take(node, u64::try_from(time.as_microsecond()).unwrap_or(0), text);
            }
        };
        if !line.starts_with('{') {
            take(&line);
        } else if let Ok(record) = serde_json::from_str(&line) {
            logs.note(record);
        } else if let Some(line) = line_in_json(&line) {
            take(&line);
        }
    }
    Ok(())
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
