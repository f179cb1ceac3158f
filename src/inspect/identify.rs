//! Identifies files and directories of raftctl, and describes their content. The content decides what a file is; its
//! name counts only if the content is not enough. Private keys are listed, but never shown.

mod credentials;
mod log_overview;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::codec::text;
use raftctl_storage::archive::{ArchiveError, INSIDE_SEPARATOR};
use raftctl_storage::disk::{self, Disk, RealDisk, TEMPORARY_ENDING};
use raftctl_storage::hard_state::{self, HARD_STATE_MAGIC, HARD_STATE_VERSION};
use raftctl_storage::layout::files::{self, Folder, KnownFile};
use raftctl_storage::layout::{self, NodeFile, RunFile, parse_segment_name};
use raftctl_storage::segment::{SEGMENT_MAGIC, SEGMENT_VERSION};
use raftctl_storage::snapshot_file;
use raftctl_storage::starts::{self, StartsError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::log_overview::directories_above;
pub(super) use self::log_overview::{LogOverview, settings_above};
use super::entry::{ConfigView, time_text};
use super::etcd_member::{self, EtcdMember};
use super::export::EXPORT_SCHEMA;
use super::format::{Format, SNIFF_BYTES, begins_process_log, damaged_magic};
use super::log::{Progress, Source};
use super::picture::SegmentPicture;
use super::recovery_plan::Plan;
use super::survivor::{Scan, recoverable};
use super::{bundle, etcd_backup, nodes, snapshot};

/// The facts with keys and values of users. Only the file that was named has them, and never a part of a directory:
/// support bundles contain the inspection of a node's directory.
pub const LAST_ENTRIES: &str = "last_entries";
pub const LAST_CHANGES: &str = "last_changes";

/// The fact that says why a file without damage may still not be intact. Every finding has it until a reader claims
/// to have checked the file.
const UNCHECKED: &str = "unchecked";

/// The value of that fact if no reader has said anything else.
pub const NOT_READ: &str = "it was only identified";

/// The fact that lists the parts of a snapshot whose digests were not compared with the state.
pub const UNCHECKED_DIGESTS: &str = "unchecked_digests";

/// The fact that the state in a snapshot has failed a check.
pub const UNVERIFIED: &str = "unverified";

const SEGMENT: &str = "a segment of a Raft log";

const EXPORT: &str = "an export of a Raft log";

/// Names that do not identify a file: its content does, or a node gives the name only to a directory.
const NOT_BY_NAME: [KnownFile; 9] = [
    files::SETTINGS,
    files::RUN,
    files::DATA,
    files::IDENTITY,
    files::PROGRAM_STATE,
    files::LOG,
    files::SNAPSHOTS,
    files::KEPT,
    files::DAMAGED,
];

/// Largest text file that is read whole.
const TEXT_BYTES_MAX: usize = 1024 * 1024;

/// Maximum number of entries of one directory that are examined.
const INSIDE_MAX: usize = 1_000;

/// Description of one path.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Finding {
    #[serde(serialize_with = "as_text")]
    pub path: PathBuf,
    /// A stable word: `cluster-directory node-directory data-directory log-directory segment hard-state
    /// snapshot-directory snapshot snapshot-part etcd-backup node-file run-file cluster-file identity-directory
    /// certificate private-key node-log node-events lock reserve in-use recovering superseded removed outdated starts
    /// set-aside temporary home bundle status inspection redacted recovery-scan recovery-plan story history document
    /// manifest etcd-member etcd-log etcd-snapshot`, and the other kinds in `storage::layout::files`; for a part of a
    /// directory also `foreign other unreadable omitted`.
    pub kind: &'static str,
    /// One sentence without a full stop.
    pub about: String,
    /// Name and value, in the order in which they are shown.
    #[serde(serialize_with = "as_map")]
    pub facts: Vec<(&'static str, Value)>,
    /// Content that raftctl cannot have written, with file and offset.
    pub damage: Vec<String>,
    /// For a log: pictures of its segments.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub picture: Vec<SegmentPicture>,
    pub inside: Vec<Finding>,
}

/// Why a path cannot be identified.
#[derive(Debug, thiserror::Error)]
pub enum IdentifyError {
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{} is not a raftctl file or directory", path.display())]
    Foreign { path: PathBuf },
    #[error(transparent)]
    Archive(#[from] ArchiveError),
}

/// Identifies `path`, which may be a bundle or something in one. Damage is part of the result, not an error.
/// `progress` gets the bytes that are read of logs and snapshots.
pub fn identify(path: &Path, progress: &Progress<'_>) -> Result<Finding, IdentifyError> {
    match bundle::open(path)? {
        Some(bundle) => bundle.identify(progress),
        None => identify_on(&(Arc::new(RealDisk) as Arc<dyn Disk>), path, progress),
    }
}

/// As `identify`, on any disk. It opens no bundle on that disk, because bundles inside of bundles could go on without
/// end.
pub(super) fn identify_on(
    disk: &Arc<dyn Disk>,
    path: &Path,
    progress: &Progress<'_>,
) -> Result<Finding, IdentifyError> {
    let failed = |source| IdentifyError::Read { path: path.to_path_buf(), source };
    let found = match disk.list(path) {
        Ok(_) => directory(disk, path, progress).map_err(failed)?,
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => file(disk, path, progress).map_err(failed)?,
        Err(error) => return Err(failed(error)),
    };
    found.ok_or_else(|| IdentifyError::Foreign { path: path.to_path_buf() })
}

impl Finding {
    /// A finding that counts as not checked, until `checked` or `damaged` is called.
    pub fn new(path: &Path, kind: &'static str, about: impl Into<String>) -> Finding {
        Finding {
            path: path.to_path_buf(),
            kind,
            about: about.into(),
            facts: vec![(UNCHECKED, NOT_READ.into())],
            damage: Vec::new(),
            picture: Vec::new(),
            inside: Vec::new(),
        }
    }

    #[must_use]
    pub fn fact(mut self, name: &'static str, value: impl Into<Value>) -> Finding {
        self.facts.push((name, value.into()));
        self
    }

    /// Claims that all of the file was read and checked. For a directory, each part makes its own claim.
    #[must_use]
    pub fn checked(mut self) -> Finding {
        self.facts.retain(|(name, _)| *name != UNCHECKED);
        self
    }

    /// Says why the file was checked only in part.
    #[must_use]
    pub fn unchecked(self, reason: &str) -> Finding {
        self.checked().fact(UNCHECKED, reason)
    }

    #[must_use]
    pub fn damaged(mut self, damage: String) -> Finding {
        self.damage.push(damage);
        self.checked()
    }

    /// Why this may not be intact, although it has no damage; none if it was checked.
    pub fn why_unchecked(&self) -> Option<&str> {
        self.facts.iter().find(|(name, _)| *name == UNCHECKED).and_then(|(_, reason)| reason.as_str())
    }

    /// A part of a directory that raftctl has not written, or that is damaged beyond recognition.
    pub fn foreign(path: &Path) -> Finding {
        Finding::new(path, "foreign", "not a raftctl file or directory").unchecked("its format is unknown")
    }

    /// Shortens the entries of a directory to those that are examined. The result stands for the others, if any.
    pub fn omit_excess(directory: &Path, entries: &mut Vec<PathBuf>) -> Option<Finding> {
        let count = entries.len().checked_sub(INSIDE_MAX).filter(|count| *count > 0)?;
        entries.truncate(INSIDE_MAX);
        let reason = format!("only the first {INSIDE_MAX} of its {} entries were examined", INSIDE_MAX + count);
        let finding = Finding::new(directory, "omitted", "the omitted entries of a large directory");
        Some(finding.fact("count", count).unchecked(&reason))
    }

    pub(super) fn of_known(path: &Path, file: &KnownFile) -> Finding {
        Finding::new(path, file.kind, file.about)
    }

    pub fn unreadable(path: &Path, error: &dyn std::fmt::Display) -> Finding {
        Finding::new(path, "unreadable", format!("cannot read it: {error}")).unchecked("it cannot be read")
    }

    /// The first part that could not be read, and so was not checked.
    pub fn first_unreadable(&self) -> Option<&Finding> {
        if self.kind == "unreadable" { Some(self) } else { self.inside.iter().find_map(Finding::first_unreadable) }
    }

    /// Whether this or anything inside is damaged.
    pub fn is_damaged(&self) -> bool {
        !self.damage.is_empty() || self.inside.iter().any(Finding::is_damaged)
    }
}

fn directory(disk: &Arc<dyn Disk>, path: &Path, progress: &Progress<'_>) -> io::Result<Option<Finding>> {
    let has = |name: &str| disk.exists(&path.join(name)).unwrap_or(false);
    if has_temporary_name(path) && !has("node.yaml") && !has("hard_state") {
        return Ok(Some(temporary(path)));
    }
    if files::DAMAGED.has_name(&file_name(path)) {
        return set_aside(disk, path).map(Some);
    }
    if has("hard_state") || (has("log") && has("lock")) {
        return data_directory(disk, path, progress).map(Some);
    }
    if has("member") || has("wal") || has("snap") || has("db") {
        let finding = EtcdMember::find(disk, path)
            .map(|member| member.describe(path, &LogOverview::of_log(disk, path, progress)));
        if finding.is_some() {
            return Ok(finding);
        }
    }
    if has(bundle::INSPECTION_FILE) || has("node.yaml") || has("data/hard_state") {
        let mut finding = Finding::new(path, "node-directory", "the directory of a node").checked();
        let is_listed = disk.list(path)?.iter().any(|name| files::DATA.has_name(name));
        if !is_listed && nodes::has_lost_log(&Source::on(disk.clone(), path)) {
            finding = finding.damaged(format!("{}: {}", path.display(), nodes::LOST_LOG));
        }
        return with_files_of(Folder::Node, disk, finding, progress).map(Some);
    }
    if has(bundle::MANIFEST_FILE) {
        return bundle::describe(disk, path, &|name| path.join(name), progress).map(Some);
    }
    if has("cluster.yaml") {
        let mut finding = Finding::new(path, "cluster-directory", "a local cluster").checked();
        let parts = ["cluster.yaml", "ca", "client"].into_iter().filter(|name| has(name));
        parts.for_each(|name| push_inside(disk, &mut finding, &path.join(name), progress));
        return with_children(disk, finding, &path.join("nodes"), progress).map(Some);
    }
    if has("cert.pem") || has("ca.pem") {
        let finding = Finding::of_known(path, &files::IDENTITY).checked();
        return with_children(disk, finding, path, progress).map(Some);
    }
    let entries = sorted_entries(disk, path)?;
    if entries.iter().any(|entry| segment_like(entry)) {
        let overview = LogOverview::of_log(disk, path, progress);
        let finding = overview.with_owner(disk.as_ref(), Finding::of_known(path, &files::LOG));
        let finding = overview.describe_with_entries(finding);
        return Ok(Some(with_segments(disk, finding, path, &overview, progress)));
    }
    if entries.iter().any(|entry| snapshot_like(entry)) {
        let finding = Finding::of_known(path, &files::SNAPSHOTS).checked();
        return with_children(disk, finding, path, progress).map(Some);
    }
    let is_cluster = |entry: &&PathBuf| disk.exists(&entry.join("cluster.yaml")).unwrap_or(false);
    let names: Vec<String> = entries.iter().filter(is_cluster).map(|entry| file_name(entry)).collect();
    if !names.is_empty() {
        return Ok(Some(Finding::new(path, "home", "the directory of local clusters").fact("clusters", names)));
    }
    Ok(None)
}

/// Describes a data directory. Facts about the log as a whole belong to this directory, and its segments are listed
/// directly below.
fn data_directory(disk: &Arc<dyn Disk>, path: &Path, progress: &Progress<'_>) -> io::Result<Finding> {
    let overview = LogOverview::of_log(disk, path, progress);
    let mut finding = overview.describe(overview.with_owner(disk.as_ref(), Finding::of_known(path, &files::DATA)));
    let source = Source::on(disk.clone(), path);
    // Operators compare survivors by the end of the log. In these cases, a recovery gets more or less than that.
    if source.is_recovering()
        || !overview.damage.is_empty()
        || overview.stat.as_ref().is_some_and(|stat| stat.entries == 0)
    {
        let last = recoverable(&source).ok().map(|found| found.last);
        finding =
            finding.fact("recoverable", json!({"index": last.map(|id| id.index.0), "term": last.map(|id| id.term.0)}));
    }
    if let Some(config) = overview.config.clone().or_else(|| newest_config_of_snapshots(disk, path)) {
        finding = finding.fact("members", json!(config.members));
    }
    let finding = with_files_of(Folder::Data, disk, finding, progress)?;
    let finding = with_children(disk, finding, &layout::snapshot_dir(path), progress)?;
    Ok(with_segments(disk, finding, &layout::log_dir(path), &overview, progress))
}

/// Adds everything in the directory of a node, or in its data directory, except for the log and the snapshots.
fn with_files_of(
    folder: Folder,
    disk: &Arc<dyn Disk>,
    mut finding: Finding,
    progress: &Progress<'_>,
) -> io::Result<Finding> {
    let mut paths = sorted_entries(disk, &finding.path)?;
    let known = |path: &Path| files::find(folder, &file_name(path));
    paths.sort_by_key(|path| files::ALL.iter().position(|file| Some(file) == known(path)).unwrap_or(usize::MAX));
    let omitted = Finding::omit_excess(&finding.path, &mut paths);
    for path in paths {
        match known(&path) {
            Some(&(files::LOG | files::SNAPSHOTS)) => {}
            Some(file @ &(files::KEPT | files::EVIDENCE | files::PROGRAM_STATE)) => {
                finding.inside.push(Finding::of_known(&path, file))
            }
            // Other programs and people keep files here too, such as `lost+found` on a volume.
            None if file_name(&path) != bundle::INSPECTION_FILE => {
                finding.inside.push(Finding::new(&path, "other", "not a file that a node writes; not checked"));
            }
            _ => push_inside(disk, &mut finding, &path, progress),
        }
    }
    finding.inside.extend(omitted);
    Ok(finding)
}

fn with_children(
    disk: &Arc<dyn Disk>,
    mut finding: Finding,
    folder: &Path,
    progress: &Progress<'_>,
) -> io::Result<Finding> {
    match sorted_entries(disk, folder) {
        Ok(paths) => push_all_inside(disk, &mut finding, folder, paths, progress),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => finding.inside.push(Finding::unreadable(folder, &error)),
    }
    Ok(finding)
}

/// Adds the files of a log that was read as a whole. Their damage is reported for the log.
fn with_segments(
    disk: &Arc<dyn Disk>,
    mut finding: Finding,
    folder: &Path,
    overview: &LogOverview,
    progress: &Progress<'_>,
) -> Finding {
    let drawn: BTreeMap<&Path, &SegmentPicture> =
        overview.pictures.iter().map(|picture| (Path::new(&picture.file), picture)).collect();
    let mut others = Vec::new();
    for path in sorted_entries(disk, folder).unwrap_or_default() {
        match drawn.get(path.as_path()) {
            Some(picture) => finding.inside.push(drawn_segment(&path, picture)),
            None if overview.unreadable.iter().any(|listed| listed.path == path) => {}
            None => others.push(path),
        }
    }
    push_all_inside(disk, &mut finding, folder, others, progress);
    finding
}

/// Adds these entries of `folder`, or as many as are examined.
pub(super) fn push_all_inside(
    disk: &Arc<dyn Disk>,
    finding: &mut Finding,
    folder: &Path,
    mut paths: Vec<PathBuf>,
    progress: &Progress<'_>,
) {
    let omitted = Finding::omit_excess(folder, &mut paths);
    for path in paths {
        push_inside(disk, finding, &path, progress);
    }
    finding.inside.extend(omitted);
}

/// Adds a part of a directory. A part that cannot be read, or is not from raftctl, is listed as such, so that the rest
/// is shown.
fn push_inside(disk: &Arc<dyn Disk>, finding: &mut Finding, path: &Path, progress: &Progress<'_>) {
    finding.inside.push(match identify_on(disk, path, progress) {
        Ok(mut inside) => {
            inside.facts.retain(|(name, _)| ![LAST_ENTRIES, LAST_CHANGES].contains(name));
            inside
        }
        Err(IdentifyError::Foreign { .. }) => Finding::foreign(path),
        // A running node renames and deletes files after they were listed.
        Err(IdentifyError::Read { source, .. }) if source.kind() == io::ErrorKind::NotFound && is_gone(disk, path) => {
            return;
        }
        Err(IdentifyError::Read { source, .. }) => Finding::unreadable(path, &source),
        Err(IdentifyError::Archive(error)) => Finding::unreadable(path, &error),
    });
}

/// Whether its directory no longer lists a file. A dangling link is still listed.
fn is_gone(disk: &Arc<dyn Disk>, path: &Path) -> bool {
    let listed = path.parent().and_then(|folder| sorted_entries(disk, folder).ok());
    listed.is_some_and(|paths| paths.iter().all(|other| other != path))
}

fn file(disk: &Arc<dyn Disk>, path: &Path, progress: &Progress<'_>) -> io::Result<Option<Finding>> {
    let mut start = Vec::new();
    let name = name_in_bundle(disk.as_ref(), path);
    let opened = disk.open(path)?;
    let length = opened.length_bytes()?;
    if name != credentials::RESET_KEY {
        start.resize(SNIFF_BYTES, 0);
        let have = opened.read_at(&mut start, 0)?;
        start.truncate(have);
    }
    if is_unfinished(disk.as_ref(), path) {
        return Ok(Some(temporary(path)));
    }
    if let Some(known) = in_own_folder(path, &name) {
        return Ok(Some(Finding::of_known(path, known)));
    }
    if let Some(log) = log_file(disk, path, &start, progress) {
        return Ok(Some(log));
    }
    if start.starts_with(&HARD_STATE_MAGIC) || name == "hard_state" {
        return hard_state_file(disk, path).map(Some);
    }
    if snapshot::is_snapshot(&name, &start) {
        return Ok(Some(snapshot::snapshot(disk.as_ref(), path, &name, progress)));
    }
    if let Some(finding) = with_damaged_magic(path, &start) {
        return Ok(Some(finding));
    }
    if let Some(finding) = etcd_backup::describe(disk.as_ref(), path, progress)? {
        return Ok(Some(finding));
    }
    if let Some(finding) = etcd_member::describe_lone_snapshot(disk.as_ref(), path, &start, length)? {
        return Ok(Some(finding));
    }
    if has_temporary_name(path) {
        return Ok(Some(temporary(path)));
    }
    if let Some(finding) = credentials::describe(path, &name, &start) {
        return Ok(Some(finding));
    }
    if files::CHECKS.has_name(&name) {
        return snapshot::check_record(disk.as_ref(), path).map(Some);
    }
    if files::STARTS.has_name(&name) {
        return starts_file(disk.as_ref(), path).map(Some);
    }
    if begins_process_log(&start) || files::PROCESS_LOG.has_name(&name) {
        return node_log(path, length).map(Some);
    }
    let known = files::find(Folder::Node, &name).or_else(|| files::find(Folder::Data, &name));
    if let Some(known) = known.filter(|known| !NOT_BY_NAME.contains(known)) {
        return Ok(Some(Finding::of_known(path, known)));
    }
    if length > TEXT_BYTES_MAX as u64 {
        return Ok(schema_of(&String::from_utf8_lossy(&start)).map(|schema| document(path, schema, "")));
    }
    text_file(disk, path, &name)
}

/// A file whose name means something only in `identity/` or in `log/`.
fn in_own_folder(path: &Path, name: &str) -> Option<&'static KnownFile> {
    // The directories of clients and of CAs have other names.
    if files::GIT_IGNORE.has_name(name) && credentials::KEY_NAMES.iter().any(|key| path.with_file_name(key).exists()) {
        return Some(&files::GIT_IGNORE);
    }
    let parent = file_name(path.parent()?);
    let folders = [(files::IDENTITY, Folder::Identity), (files::LOG, Folder::Log)];
    let (_, folder) = folders.into_iter().find(|(directory, _)| directory.has_name(&parent))?;
    files::find(folder, name)
}

/// Describes a single file with entries: a segment, an export, or a log file of etcd. None for other files.
fn log_file(disk: &Arc<dyn Disk>, path: &Path, start: &[u8], progress: &Progress<'_>) -> Option<Finding> {
    if let Some(member) = EtcdMember::find(disk, path).filter(EtcdMember::has_log) {
        let overview = LogOverview::of_log(disk, path, progress);
        return Some(member.describe_log(&overview));
    }
    if start.starts_with(&SEGMENT_MAGIC) || segment_like(path) {
        return Some(segment(disk, path, progress));
    }
    Source::on(disk.clone(), path).is_export().then(|| {
        let overview = LogOverview::of_log(disk, path, progress);
        let finding = Finding::new(path, "document", EXPORT).fact("schema", EXPORT_SCHEMA);
        overview.describe_with_entries(overview.with_owner(disk.as_ref(), finding))
    })
}

/// A segment or a snapshot that has one wrong byte in its magic number, and a name that says nothing.
fn with_damaged_magic(path: &Path, start: &[u8]) -> Option<Finding> {
    let (finding, offset) = match damaged_magic(start)? {
        (Format::Segment, offset) => (Finding::new(path, "segment", SEGMENT), offset),
        (_, offset) => (Finding::new(path, "snapshot", snapshot::ABOUT), offset),
    };
    let damage =
        format!("{} at byte {offset}: header: the magic number of a {} is damaged", path.display(), finding.kind);
    Some(finding.damaged(damage))
}

fn starts_file(disk: &dyn Disk, path: &Path) -> io::Result<Finding> {
    let finding = Finding::of_known(path, &files::STARTS);
    match starts::read(disk, disk::parent(path)) {
        Ok(Some(_)) => Ok(finding.checked()),
        Ok(None) => Ok(finding),
        Err(StartsError::Io(error)) => Err(error),
        Err(_) => Ok(finding.damaged(format!("{}: it has invalid contents", path.display()))),
    }
}

fn text_file(disk: &Arc<dyn Disk>, path: &Path, name: &str) -> io::Result<Option<Finding>> {
    let bytes = disk::read_whole(disk.as_ref(), path, TEXT_BYTES_MAX)?;
    // Bytes that are no text must still count as damage in a file that a node needs.
    let text = text::decode(&bytes).unwrap_or_default();
    if let Some(finding) = bundle::document(path, name, &text) {
        return Ok(Some(finding));
    }
    if let Some(schema) = schema_of(&text) {
        return Ok(Some(document(path, schema, &text)));
    }
    if let Ok(run) = serde_json::from_str::<RunFile>(&text) {
        return Ok(Some(run_file(disk.as_ref(), path, &run)));
    }
    let text = if crate::yaml::too_deep_at(&text).is_some() { String::new() } else { text };
    match NodeFile::parse(&text) {
        Ok(node) => return Ok(Some(node_file(path, &node))),
        Err(error) if name == "node.yaml" => {
            let finding = Finding::new(path, "node-file", "the unreadable settings of a node");
            return Ok(Some(finding.damaged(format!("{}: {error}", path.display()))));
        }
        Err(_) => {}
    }
    if name == "run.json" {
        let finding = Finding::new(path, "run-file", "an unreadable record of the process that ran here");
        return Ok(Some(finding.damaged(format!("{}: it has invalid contents", path.display()))));
    }
    let cluster = serde_yaml::from_str::<serde_yaml::Value>(&text).ok();
    let cluster_name = cluster.as_ref().and_then(|value| value.get("cluster")).and_then(|value| value.as_str());
    Ok(cluster_name.map(|name| Finding::new(path, "cluster-file", "describes a cluster").fact("cluster", name)))
}

/// The schema that JSON from raftctl names in its first field.
fn schema_of(text: &str) -> Option<&str> {
    let value = text.trim_start().strip_prefix('{')?.trim_start().strip_prefix("\"schema\"")?;
    let (schema, _) = value.trim_start().strip_prefix(':')?.trim_start().strip_prefix('"')?.split_once('"')?;
    schema.starts_with("raftctl.").then_some(schema)
}

/// Describes a document that a command has saved or printed. `text` is empty if it is too long to read.
fn document(path: &Path, schema: &str, text: &str) -> Finding {
    let finding = match schema.rsplit_once('/').map_or(schema, |(kind, _)| kind) {
        "raftctl.recover-scan" => {
            let finding = Finding::new(path, "recovery-scan", "what a surviving node has, for a recovery plan");
            with_facts_of(finding, text, |finding, scan: Scan| {
                finding
                    .fact("cluster", scan.cluster)
                    .fact("cluster_id", scan.cluster_id)
                    .fact("node", scan.node)
                    .fact("last", scan.last)
                    .fact("last_term", scan.last_term)
                    .fact("commit_known", scan.commit)
            })
        }
        "raftctl.recover-plan" => {
            let finding = Finding::new(path, "recovery-plan", "a plan to continue after a majority was lost");
            with_facts_of(finding, text, |finding, plan: Plan| {
                finding
                    .fact("cluster", plan.cluster)
                    .fact("cluster_id", plan.cluster_id)
                    .fact("continues_from", plan.chosen)
                    .fact("lost", plan.lost)
            })
        }
        "raftctl.item" => Finding::new(path, "document", "keys and values, as `raftctl scan` prints them"),
        "raftctl.story" => Finding::new(path, "story", "a recorded story; raftctl view plays it"),
        "raftctl.operation" => {
            Finding::new(path, "history", "operations of clients, for raftctl check linearizable --history")
        }
        // An export with a valid first line is read as a log.
        "raftctl.log-export" if schema == EXPORT_SCHEMA => Finding::new(path, "document", EXPORT)
            .damaged(format!("{}: the first line of the export is not valid", path.display())),
        _ => Finding::new(path, "document", "the output of a raftctl command"),
    };
    finding.fact("schema", schema)
}

fn with_facts_of<T: DeserializeOwned>(finding: Finding, text: &str, add: fn(Finding, T) -> Finding) -> Finding {
    match serde_json::from_str(text) {
        _ if text.is_empty() => finding,
        Ok(value) => add(finding, value).unchecked("only its syntax was checked"),
        Err(error) => {
            let damage = format!("{}: {error}", finding.path.display());
            finding.damaged(damage)
        }
    }
}

fn segment(disk: &Arc<dyn Disk>, path: &Path, progress: &Progress<'_>) -> Finding {
    let in_place = LogOverview::of_segment_in_place(disk, path, progress);
    let overview = in_place.unwrap_or_else(|| LogOverview::of_log(disk, path, progress));
    let mut finding = overview.with_owner(disk.as_ref(), Finding::new(path, "segment", SEGMENT));
    if let Some(header) = overview.header {
        finding = finding
            .fact("storage_id", header.storage.to_string())
            .fact("sequence", header.sequence)
            .fact("opened", header.cause.word())
            .fact("first_index", header.first.0);
    }
    overview.describe_with_entries(finding.fact("format_version", SEGMENT_VERSION))
}

fn drawn_segment(path: &Path, picture: &SegmentPicture) -> Finding {
    let index = |index: Option<u64>| index.map_or(Value::Null, Value::from);
    Finding::new(path, "segment", SEGMENT)
        .checked()
        .fact("sequence", picture.sequence)
        .fact("opened", picture.opened)
        .fact("first", index(picture.first))
        .fact("last", index(picture.last))
        .fact("file_bytes", picture.file_bytes)
        .fact("written", modified(path))
}

/// Describes what a repair has moved out of a log. These parts are kept for people, and not checked.
fn set_aside(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Finding> {
    let mut finding = Finding::of_known(path, &files::DAMAGED);
    let mut entries = sorted_entries(disk, path)?;
    finding.inside.extend(Finding::omit_excess(path, &mut entries));
    for entry in entries {
        let inside = match disk.list(&entry).is_ok() {
            true => set_aside(disk, &entry)?,
            false => {
                let length = disk.open(&entry)?.length_bytes()?;
                Finding::new(&entry, "set-aside", "original bytes of the log").fact("bytes", length)
            }
        };
        finding.inside.push(inside);
    }
    Ok(finding)
}

fn has_temporary_name(path: &Path) -> bool {
    file_name(path).ends_with(TEMPORARY_ENDING)
}

/// Whether a node may still be writing this file. Elsewhere, the name of a temporary file means nothing.
fn is_unfinished(disk: &dyn Disk, path: &Path) -> bool {
    let has = |directory: &Path, file: KnownFile| disk.exists(&file.path_in(directory)).unwrap_or(false);
    let is_of_node = |directory: &PathBuf| has(directory, files::SETTINGS) || has(directory, files::HARD_STATE);
    has_temporary_name(path) && directories_above(disk, path).iter().any(is_of_node)
}

fn temporary(path: &Path) -> Finding {
    if file_name(path).ends_with(".snap.tmp") {
        return Finding::new(path, "snapshot-part", "an unfinished snapshot; not used yet");
    }
    Finding::new(path, "temporary", "a temporary file; a node deletes its own at the next start")
        .fact("written", modified(path))
}

/// Time of the last write to a file of this machine; null for a file in a bundle.
pub(super) fn modified(path: &Path) -> Value {
    let since = disk::changed_at(path).ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    let text = since.and_then(|since| time_text(u64::try_from(since.as_millis()).unwrap_or(u64::MAX)));
    text.map_or(Value::Null, Value::from)
}

/// The configuration of the newest snapshot. A compacted log may have none of its own.
fn newest_config_of_snapshots(disk: &Arc<dyn Disk>, path: &Path) -> Option<ConfigView> {
    let snapshots = sorted_entries(disk, &layout::snapshot_dir(path)).ok()?;
    let mut heads = snapshots.iter().rev().filter_map(|file| snapshot_file::read_head_on(disk.as_ref(), file).ok());
    heads.next().map(|(_, head)| ConfigView::new(&head.config))
}

fn hard_state_file(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Finding> {
    let mut inspection = hard_state::inspect_on(disk.as_ref(), path)?;
    // Only the other files of a data directory show that it was closed, so nothing is assumed about a single copy.
    let is_alone = !inspection.in_use && !disk.exists(&layout::log_dir(disk::parent(path)))?;
    inspection.in_use |= is_alone;
    let mut finding = Finding::of_known(path, &files::HARD_STATE).checked();
    match inspection.choose() {
        Ok(chosen) => {
            if let Some(number) = chosen.damaged_slot {
                let place = format!("{} at byte {}", path.display(), number * hard_state::SLOT_BYTES);
                finding = if is_alone {
                    finding.damaged(format!("{place}: hard state: one slot is invalid, and the other one is intact"))
                } else {
                    finding.unchecked("one of its two slots is damaged, or its write was interrupted")
                };
            }
            let slot = chosen.slot;
            finding = finding
                .fact("format_version", HARD_STATE_VERSION)
                .fact("cluster_id", slot.cluster_id.to_string())
                .fact("node_id", slot.node.0.to_string())
                .fact("storage_id", slot.storage.to_string())
                .fact("term", slot.hard_state.term.0)
                .fact("vote", slot.hard_state.vote.map_or(Value::Null, |node| Value::from(node.0.to_string())))
                .fact("commit_known", slot.commit_hint.0)
                .fact("updates", slot.counter)
                .fact("closed_cleanly", slot.clean_end.is_some());
        }
        Err(damage) => finding = finding.damaged(damage.to_string()),
    }
    for (number, slot) in inspection.slots.iter().enumerate() {
        let says = slot.as_ref().map_or_else(ToString::to_string, |slot| format!("intact, update {}", slot.counter));
        finding = finding.fact(if number == 0 { "first_slot" } else { "second_slot" }, says);
    }
    Ok(finding)
}

fn node_file(path: &Path, node: &NodeFile) -> Finding {
    Finding::of_known(path, &files::SETTINGS)
        .checked()
        .fact("cluster", node.cluster.clone())
        .fact("cluster_id", node.cluster_id.to_string())
        .fact("name", node.name.clone())
        .fact("id", node.id.0.to_string())
        .fact("listen", node.listen.clone())
        .fact("advertise", node.advertise.clone())
        .fact("segment_size_bytes", node.storage.segment_size_bytes)
        .fact("sync", serde_json::to_value(node.storage.sync).expect("a word serialises"))
}

/// A process id means something only on the machine of the process, so nothing is said about one in a bundle.
fn run_file(disk: &dyn Disk, path: &Path, run: &RunFile) -> Finding {
    let alive = if disk.is_read_only() { None } else { run.is_alive().ok() };
    let alive = alive.map_or(Value::Null, Value::from);
    Finding::of_known(path, &files::RUN)
        .checked()
        .fact("pid", run.pid)
        .fact("alive", alive)
        .fact("started", run.started.clone())
        .fact("version", run.version.clone())
}

fn node_log(path: &Path, length: u64) -> io::Result<Finding> {
    Ok(Finding::of_known(path, &files::PROCESS_LOG).fact("bytes", length).fact("written", modified(path)))
}

fn segment_like(path: &Path) -> bool {
    parse_segment_name(&file_name(path)).is_some()
}

fn snapshot_like(path: &Path) -> bool {
    snapshot::is_snapshot(&file_name(path), &[])
}

/// Name of a file, without the name of the bundle that comes before it at the top of a bundle.
fn name_in_bundle(disk: &dyn Disk, path: &Path) -> String {
    let name = file_name(path);
    match name.rsplit_once(INSIDE_SEPARATOR).filter(|_| disk.is_read_only()) {
        Some((_, inside)) => inside.to_owned(),
        None => name,
    }
}

fn file_name(path: &Path) -> String {
    path.file_name().map_or_else(String::new, |name| name.to_string_lossy().into_owned())
}

fn sorted_entries(disk: &Arc<dyn Disk>, folder: &Path) -> io::Result<Vec<PathBuf>> {
    Ok(disk.list(folder)?.into_iter().map(|name| folder.join(name)).collect())
}

/// A path may have bytes that are no text. JSON shows them as �, like all messages.
fn as_text<S: serde::Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&path.display())
}

fn as_map<S: serde::Serializer>(facts: &[(&'static str, Value)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(facts.iter().map(|(name, value)| (name, value)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_settings_of_a_node_are_identified_with_and_without_the_version_of_its_log() {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats");
        for sample in ["entries-10", "entries-11"] {
            let found = identify(&stored.join(sample).join("killed/node.yaml"), &|_| {}).expect("it is known");
            assert_eq!((found.kind, found.is_damaged()), ("node-file", false), "{sample}: {found:?}");
        }
    }

    #[test]
    fn a_file_that_is_deleted_after_the_listing_is_omitted_but_a_dangling_link_is_unreadable() {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["clients.json.tmp", "link"].map(|name| folder.path().join(name));
        std::os::unix::fs::symlink("nowhere", &paths[1]).unwrap();
        let mut finding = Finding::new(folder.path(), "directory", "");
        push_all_inside(&(Arc::new(RealDisk) as Arc<dyn Disk>), &mut finding, folder.path(), paths.to_vec(), &|_| {});
        assert_eq!(finding.inside.len(), 1, "{finding:?}");
        assert_eq!(finding.first_unreadable().map(|part| &part.path), Some(&paths[1]));
    }

    #[test]
    fn saved_output_of_a_command_is_identified_by_its_schema() {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats/entries-6/files");
        for (file, kind, fact) in [
            ("scan.json", "recovery-scan", ("node", json!("n2"))),
            ("plan.json", "recovery-plan", ("continues_from", json!("n2"))),
            ("recorded.story", "story", ("schema", json!("raftctl.story/v1"))),
            ("history.jsonl", "history", ("schema", json!("raftctl.operation/v1"))),
            ("swarm.json", "document", ("schema", json!("raftctl.sim-swarm-state/v1"))),
            ("cluster.yaml", "cluster-file", ("cluster", json!("every-key"))),
        ] {
            let found = identify(&stored.join(file), &|_| {}).expect("it is known");
            assert_eq!((found.kind, found.is_damaged()), (kind, false), "{file}: {found:?}");
            assert!(found.facts.contains(&fact), "{file}: {found:?}");
        }
        let folder = tempfile::tempdir().unwrap();
        let (status, cut) = (folder.path().join("now.json"), folder.path().join("plan.json"));
        fs::write(&status, r#"{"schema":"raftctl.status/v1","cluster":"demo"}"#).unwrap();
        assert_eq!(identify(&status, &|_| {}).unwrap().kind, "document");
        fs::write(&cut, r#"{"schema":"raftctl.recover-plan/v1","cluster":"demo""#).unwrap();
        assert!(identify(&cut, &|_| {}).is_ok_and(|found| found.kind == "recovery-plan" && found.is_damaged()));
    }
}
