//! Identifies files and directories of raftctl, and describes their content. The content decides what a file is; its
//! name counts only if the content is not enough. Private keys are listed, but never shown.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::record::RECORD_VERSION;
use raftctl_kv::codec::text;
use raftctl_observe::LogLine;
use raftctl_raft::Index;
use raftctl_storage::archive::{ArchiveError, INSIDE_SEPARATOR};
use raftctl_storage::disk::{self, Disk, RealDisk, TEMPORARY_ENDING};
use raftctl_storage::hard_state::{self, HARD_STATE_MAGIC, HARD_STATE_VERSION};
use raftctl_storage::layout::{self, NodeFile, RunFile, parse_segment_name};
use raftctl_storage::reader::{Item, WalkError};
use raftctl_storage::segment::{SEGMENT_MAGIC, SEGMENT_VERSION};
use raftctl_storage::snapshot_file;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use x509_parser::pem::Pem;
use x509_parser::prelude::GeneralName;

use super::bundle;
use super::entry::{ConfigView, time_text};
use super::etcd_member::EtcdMember;
use super::log::Source;
use super::picture::{SegmentMapBuilder, SegmentPicture};
use super::recovery_plan::Plan;
use super::snapshot;
use super::stat::{Counter, LogStat};
use super::survivor::{Scan, apply_furthest};
use super::unreadable::is_unreadable;

/// Bytes at the start of a file that are enough to identify it.
const SNIFF_BYTES: usize = 4096;

/// Largest text file that is read whole.
const TEXT_BYTES_MAX: usize = 1024 * 1024;

/// Maximum number of listed entries of one directory.
pub(super) const INSIDE_MAX: usize = 1_000;

/// Description of one path.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Finding {
    #[serde(serialize_with = "as_text")]
    pub path: PathBuf,
    /// A stable word: `cluster-directory node-directory data-directory log-directory segment hard-state
    /// snapshot-directory snapshot snapshot-part etcd-backup node-file run-file cluster-file identity-directory
    /// certificate private-key node-log node-events lock reserve in-use recovering superseded removed outdated starts
    /// set-aside temporary home bundle status inspection redacted recovery-scan recovery-plan story history document
    /// manifest etcd-member etcd-log etcd-snapshot`; for a part of a directory also `foreign unreadable`.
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
pub fn identify(path: &Path) -> Result<Finding, IdentifyError> {
    match bundle::open(path)? {
        Some(bundle) => bundle.identify(),
        None => identify_on(&(Arc::new(RealDisk) as Arc<dyn Disk>), path),
    }
}

/// As `identify`, on any disk. It opens no bundle on that disk, because bundles inside of bundles could go on without
/// end.
pub(super) fn identify_on(disk: &Arc<dyn Disk>, path: &Path) -> Result<Finding, IdentifyError> {
    let failed = |source| IdentifyError::Read { path: path.to_path_buf(), source };
    let found = match disk.list(path) {
        Ok(_) => directory(disk, path).map_err(failed)?,
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => file(disk, path).map_err(failed)?,
        Err(error) => return Err(failed(error)),
    };
    found.ok_or_else(|| IdentifyError::Foreign { path: path.to_path_buf() })
}

impl Finding {
    pub(super) fn new(path: &Path, kind: &'static str, about: impl Into<String>) -> Finding {
        Finding {
            path: path.to_path_buf(),
            kind,
            about: about.into(),
            facts: Vec::new(),
            damage: Vec::new(),
            picture: Vec::new(),
            inside: Vec::new(),
        }
    }

    pub(super) fn fact(mut self, name: &'static str, value: impl Into<Value>) -> Finding {
        self.facts.push((name, value.into()));
        self
    }

    pub(super) fn damaged(mut self, damage: String) -> Finding {
        self.damage.push(damage);
        self
    }

    pub(super) fn unreadable(path: &Path, error: &dyn std::fmt::Display) -> Finding {
        Finding::new(path, "unreadable", format!("cannot read it: {error}"))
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

fn directory(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Option<Finding>> {
    let has = |name: &str| disk.exists(&path.join(name)).unwrap_or(false);
    if is_temporary(path) {
        return Ok(Some(temporary(path)));
    }
    if file_name(path) == "damaged" {
        return set_aside(disk, path).map(Some);
    }
    if has("hard_state") || (has("log") && has("lock")) {
        return data_directory(disk, path).map(Some);
    }
    if has("member") || has("wal") || has("snap") || has("db") {
        let finding = EtcdMember::find(disk, path).map(|member| member.describe(path, &read_log(disk, path)));
        if finding.is_some() {
            return Ok(finding);
        }
    }
    if has(bundle::INSPECTION_FILE) || has("node.yaml") {
        const PARTS: [&str; 10] = [
            "node.yaml",
            "run.json",
            "superseded",
            "removed",
            "outdated",
            bundle::INSPECTION_FILE,
            "data",
            "identity",
            "node.log",
            "events.jsonl",
        ];
        let finding = Finding::new(path, "node-directory", "the directory of a node");
        return with_inside(disk, finding, &PARTS).map(Some);
    }
    if has(bundle::MANIFEST_FILE) {
        return bundle::describe(disk, path, &|name| path.join(name)).map(Some);
    }
    if has("cluster.yaml") {
        let finding = Finding::new(path, "cluster-directory", "a local cluster");
        let finding = with_inside(disk, finding, &["cluster.yaml", "ca", "client"])?;
        return with_children(disk, finding, &path.join("nodes")).map(Some);
    }
    if has("cert.pem") || has("ca.pem") {
        let finding = Finding::new(path, "identity-directory", "certificates, and private keys, which are never shown");
        return with_children(disk, finding, path).map(Some);
    }
    let entries = sorted_entries(disk, path)?;
    if entries.iter().any(|entry| segment_like(entry)) {
        let overview = read_log(disk, path);
        let finding = overview.describe(Finding::new(path, "log-directory", "the segments of one log"));
        return with_segments(disk, finding, path, &overview).map(Some);
    }
    if entries.iter().any(|entry| snapshot_like(entry)) {
        let finding = Finding::new(path, "snapshot-directory", "snapshots of the state");
        return with_children(disk, finding, path).map(Some);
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
fn data_directory(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Finding> {
    let finding = Finding::new(path, "data-directory", "the persistent state of a node: term, vote, snapshots and log");
    let overview = read_log(disk, path);
    let mut finding = overview.describe(finding);
    let source = Source::on(disk.clone(), path);
    // Operators compare survivors by the end of the log. In these cases, a recovery gets more or less than that.
    if source.is_recovering()
        || !overview.damage.is_empty()
        || overview.stat.as_ref().is_some_and(|stat| stat.entries == 0)
    {
        let last = apply_furthest(&source, &|_| {}).ok().map(|(replay, ..)| replay.at());
        finding =
            finding.fact("recoverable", json!({"index": last.map(|id| id.index.0), "term": last.map(|id| id.term.0)}));
    }
    if let Some(config) = overview.config.clone().or_else(|| newest_config_of_snapshots(disk, path)) {
        finding = finding.fact("members", json!(config.members));
    }
    let finding = with_inside(
        disk,
        finding,
        &["hard_state", "in-use", "starts", "witness", "recovering", "reserve", "lock", "damaged"],
    )?;
    let finding = with_children(disk, finding, &layout::snapshot_dir(path))?;
    with_segments(disk, finding, &layout::log_dir(path), &overview)
}

fn with_inside(disk: &Arc<dyn Disk>, mut finding: Finding, names: &[&str]) -> io::Result<Finding> {
    let folder = finding.path.clone();
    for path in names.iter().map(|name| folder.join(name)).filter(|path| disk.exists(path).unwrap_or(false)) {
        push_inside(disk, &mut finding, &path);
    }
    Ok(finding)
}

fn with_children(disk: &Arc<dyn Disk>, mut finding: Finding, folder: &Path) -> io::Result<Finding> {
    match sorted_entries(disk, folder) {
        Ok(paths) => paths.iter().for_each(|path| push_inside(disk, &mut finding, path)),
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
) -> io::Result<Finding> {
    if disk.list(folder).is_ok() {
        for path in sorted_entries(disk, folder)? {
            let drawn = overview.pictures.iter().find(|picture| Path::new(&picture.file) == path);
            match drawn {
                Some(picture) => finding.inside.push(drawn_segment(&path, picture)),
                None if overview.unreadable.iter().any(|listed| listed.path == path) => {}
                None => push_inside(disk, &mut finding, &path),
            }
        }
    }
    Ok(finding)
}

/// Adds a part of a directory. A part that cannot be read, or is not from raftctl, is listed as such, so that the rest
/// is shown.
pub(super) fn push_inside(disk: &Arc<dyn Disk>, finding: &mut Finding, path: &Path) {
    finding.inside.push(match identify_on(disk, path) {
        Ok(inside) => inside,
        Err(IdentifyError::Foreign { .. }) => Finding::new(path, "foreign", "not a raftctl file or directory"),
        Err(IdentifyError::Read { source, .. }) => Finding::unreadable(path, &source),
        Err(IdentifyError::Archive(error)) => Finding::new(path, "unreadable", error.to_string()),
    });
}

fn file(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Option<Finding>> {
    let mut start = Vec::new();
    let name = name_in_bundle(disk.as_ref(), path);
    let opened = disk.open(path)?;
    let length = opened.length_bytes()?;
    if !matches!(name.as_str(), "reset.key") {
        start.resize(SNIFF_BYTES, 0);
        let have = opened.read_at(&mut start, 0)?;
        start.truncate(have);
    }
    if is_temporary(path) {
        return Ok(Some(temporary(path)));
    }
    if let Some(member) = EtcdMember::find(disk, path).filter(EtcdMember::has_log) {
        return Ok(Some(member.describe_log(&read_log(disk, path))));
    }
    if start.starts_with(&SEGMENT_MAGIC) || segment_like(path) {
        return Ok(Some(segment(disk, path)));
    }
    if start.starts_with(&HARD_STATE_MAGIC) || name == "hard_state" {
        return hard_state_file(disk, path).map(Some);
    }
    if snapshot::is_snapshot(&name, &start) {
        return Ok(Some(snapshot::snapshot(disk.as_ref(), path, &name)));
    }
    if let Some(finding) = snapshot::backup_of_etcd(disk.as_ref(), path)? {
        return Ok(Some(finding));
    }
    if contains(&start, b"PRIVATE KEY-----") || name == "reset.key" {
        return Ok(Some(private_key(path)?));
    }
    if start.starts_with(b"-----BEGIN CERTIFICATE-----") {
        return Ok(Some(certificate(path, &start)));
    }
    let known = match name.as_str() {
        "lock" => Some(Finding::new(path, "lock", "locked by the running process; the contents have no meaning")),
        "reserve" => Some(Finding::new(path, "reserve", "reserved disk space; zeros")),
        "in-use" => Some(Finding::new(path, "in-use", "the node is running, or did not close its data")),
        "superseded" => {
            Some(Finding::new(path, "superseded", "a recovery has replaced its cluster; the node must not run"))
        }
        "outdated" => Some(Finding::new(path, "outdated", "a newer copy of this directory exists")),
        "starts" => Some(Finding::new(path, "starts", "the storage IDs with which the data directory was started")),
        "witness" => {
            Some(Finding::new(path, "witness-seen", "the highest version that the node has seen in the witness"))
        }
        "names" if path.parent().is_some_and(|folder| folder.ends_with("identity")) => {
            Some(Finding::new(path, "host-names", "more host names for the node's certificate"))
        }
        "removed" => Some(Finding::new(path, "removed", "the node was removed from the cluster")),
        "events.jsonl" => Some(Finding::new(path, "node-events", "the node's events, in machine-readable form")),
        "redacted" => Some(Finding::new(path, "redacted", "values were removed from the log next to it")),
        "recovering" => Some(Finding::new(path, "recovering", "the log was damaged and is not repaired yet")),
        _ => None,
    };
    if known.is_some() {
        return Ok(known);
    }
    if looks_like_log(&start) || name == "node.log" {
        return node_log(path, length).map(Some);
    }
    if length > TEXT_BYTES_MAX as u64 {
        return Ok(schema_of(&String::from_utf8_lossy(&start)).map(|schema| document(path, schema, "")));
    }
    text_file(disk, path, &name)
}

fn text_file(disk: &Arc<dyn Disk>, path: &Path, name: &str) -> io::Result<Option<Finding>> {
    let Ok(text) = text::decode(&disk::read_whole(disk.as_ref(), path, TEXT_BYTES_MAX)?) else { return Ok(None) };
    if let Some(finding) = bundle::document(path, name, &text) {
        return Ok(Some(finding));
    }
    if let Some(schema) = schema_of(&text) {
        return Ok(Some(document(path, schema, &text)));
    }
    if let Ok(run) = serde_json::from_str::<RunFile>(&text) {
        return Ok(Some(run_file(disk.as_ref(), path, &run)));
    }
    match NodeFile::parse(&text) {
        Ok(node) => return Ok(Some(node_file(path, &node))),
        Err(error) if name == "node.yaml" => {
            let mut finding = Finding::new(path, "node-file", "the unreadable settings of a node");
            finding.damage.push(format!("{}: {error}", path.display()));
            return Ok(Some(finding));
        }
        Err(_) => {}
    }
    if name == "run.json" {
        let mut finding = Finding::new(path, "run-file", "an unreadable record of the process that ran here");
        finding.damage.push(format!("{}: it has invalid contents", path.display()));
        return Ok(Some(finding));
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
        "raftctl.story" => Finding::new(path, "story", "a recorded story; raftctl view plays it"),
        "raftctl.operation" => {
            Finding::new(path, "history", "operations of clients, for raftctl check linearizable --history")
        }
        _ => Finding::new(path, "document", "the output of a raftctl command"),
    };
    finding.fact("schema", schema)
}

fn with_facts_of<T: DeserializeOwned>(finding: Finding, text: &str, add: fn(Finding, T) -> Finding) -> Finding {
    match serde_json::from_str(text) {
        _ if text.is_empty() => finding,
        Ok(value) => add(finding, value),
        Err(error) => {
            let damage = format!("{}: {error}", finding.path.display());
            finding.damaged(damage)
        }
    }
}

fn segment(disk: &Arc<dyn Disk>, path: &Path) -> Finding {
    let mut finding = Finding::new(path, "segment", "a segment of a Raft log");
    if let Ok(walk) = Source::on(disk.clone(), path).walk() {
        for item in walk {
            if let Item::Segment(segment) = item {
                finding = finding
                    .fact("cluster_id", segment.header.cluster_id.to_string())
                    .fact("node_id", segment.header.node.0.to_string())
                    .fact("storage_id", segment.header.storage.to_string())
                    .fact("sequence", segment.header.sequence)
                    .fact("opened", format!("{:?}", segment.header.cause).to_lowercase())
                    .fact("first_index", segment.header.first.0);
                break;
            }
        }
    }
    read_log(disk, path).describe(finding.fact("format_version", SEGMENT_VERSION))
}

fn drawn_segment(path: &Path, picture: &SegmentPicture) -> Finding {
    let index = |index: Option<u64>| index.map_or(Value::Null, Value::from);
    Finding::new(path, "segment", "a segment of a Raft log")
        .fact("sequence", picture.sequence)
        .fact("opened", picture.opened)
        .fact("first", index(picture.first))
        .fact("last", index(picture.last))
        .fact("file_bytes", picture.file_bytes)
        .fact("written", modified(path))
}

/// One pass over a log: its numbers, its damage, its picture and its newest configuration.
#[derive(Default)]
pub(super) struct LogOverview {
    /// The places that cannot be read.
    unreadable: Vec<Finding>,
    /// None if the pass has failed.
    stat: Option<LogStat>,
    damage: Vec<String>,
    pictures: Vec<SegmentPicture>,
    pub(super) config: Option<ConfigView>,
}

fn read_log(disk: &Arc<dyn Disk>, path: &Path) -> LogOverview {
    let source = Source::on(disk.clone(), path);
    let mut counter = Counter::new(&source);
    let mut builder = SegmentMapBuilder::default();
    let mut config = None;
    let snapshot = source.snapshots().first().map_or(Index(0), |snapshot| snapshot.last.index);
    let walk = source.walk().map(|walk| {
        for item in walk {
            counter.count(&item);
            builder.note(&item);
            if let Item::Record { header, payload, .. } = item
                && header.kind == Kind::Config
                && let Ok((newest, _)) = decode_config(&payload)
            {
                config = Some(ConfigView::new(&newest));
            }
        }
    });
    match walk.and_then(|()| counter.finish(&source)) {
        Ok((stat, damage)) => {
            let pictures = builder.finish(Index(stat.commit), snapshot);
            let (unreadable, damage): (Vec<_>, Vec<_>) = damage.into_iter().partition(is_unreadable);
            let unreadable =
                unreadable.iter().map(|place| Finding::unreadable(&place.file, &place.explanation)).collect();
            let damage = damage.iter().map(ToString::to_string).collect();
            LogOverview { unreadable, stat: Some(stat), damage, pictures, config }
        }
        Err(WalkError::Io { path, source }) if source.kind() != io::ErrorKind::NotFound => {
            LogOverview { unreadable: vec![Finding::unreadable(&path, &source)], ..LogOverview::default() }
        }
        Err(missing) => LogOverview { damage: vec![missing.to_string()], ..LogOverview::default() },
    }
}

impl LogOverview {
    pub(super) fn describe(&self, mut finding: Finding) -> Finding {
        finding.damage.extend(self.damage.iter().cloned());
        finding.inside.extend(self.unreadable.iter().cloned());
        finding.picture.clone_from(&self.pictures);
        let Some(stat) = &self.stat else { return finding };
        let health = match (self.damage.is_empty(), self.unreadable.is_empty()) {
            (true, true) => "whole",
            (true, false) => "unreadable",
            (false, _) => "damaged",
        };
        let index = |index: Option<u64>| index.map_or(Value::Null, Value::from);
        let time = |time: &Option<String>| time.clone().map_or(Value::Null, Value::from);
        finding
            .fact("health", health)
            .fact("record_version", RECORD_VERSION)
            .fact("entries", stat.entries)
            .fact("first", index(stat.first))
            .fact("last", index(stat.last))
            .fact("terms", stat.terms)
            .fact("last_term", index(stat.last_term))
            .fact("commit_known", stat.commit)
            .fact("first_time", time(&stat.first_time))
            .fact("last_time", time(&stat.last_time))
            .fact("record_bytes", stat.record_bytes)
            .fact("file_bytes", stat.file_bytes)
            .fact("sync_markers", stat.sync_markers)
            .fact("torn_bytes", stat.torn_bytes)
            .fact("dead_bytes", stat.dead_bytes)
    }
}

/// Describes what a repair has moved out of a log. These parts are kept for people, and not checked.
fn set_aside(disk: &Arc<dyn Disk>, path: &Path) -> io::Result<Finding> {
    let what = "parts of a damaged log; keep them until a leader has repaired the log";
    let mut finding = Finding::new(path, "set-aside", what);
    for entry in sorted_entries(disk, path)? {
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

/// Whether a file is temporary by its name. Unfinished snapshots are not, because their content identifies them.
fn is_temporary(path: &Path) -> bool {
    let name = file_name(path);
    name.ends_with(TEMPORARY_ENDING) && !name.ends_with(".snap.tmp")
}

fn temporary(path: &Path) -> Finding {
    Finding::new(path, "temporary", "a temporary file; never read, and deleted at the next start")
        .fact("written", modified(path))
}

/// Time of the last write to a file of this machine; null for a file in a bundle.
fn modified(path: &Path) -> Value {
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
    let inspection = hard_state::inspect_on(disk.as_ref(), path)?;
    let mut finding = Finding::new(path, "hard-state", "term and vote, written twice");
    match inspection.choose() {
        Ok(chosen) => {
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
        Err(damage) => finding.damage.push(damage.to_string()),
    }
    for (number, slot) in inspection.slots.iter().enumerate() {
        let says = slot.as_ref().map_or_else(ToString::to_string, |slot| format!("intact, update {}", slot.counter));
        finding = finding.fact(if number == 0 { "first_slot" } else { "second_slot" }, says);
    }
    Ok(finding)
}

fn node_file(path: &Path, node: &NodeFile) -> Finding {
    Finding::new(path, "node-file", "the settings of a node")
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
    Finding::new(path, "run-file", "the process that is running, or ran last")
        .fact("pid", run.pid)
        .fact("alive", alive)
        .fact("started", run.started.clone())
        .fact("version", run.version.clone())
}

fn node_log(path: &Path, length: u64) -> io::Result<Finding> {
    Ok(Finding::new(path, "node-log", "the log of a node's process")
        .fact("bytes", length)
        .fact("written", modified(path)))
}

/// Says only that a private key exists and who may read it, never what is in it.
fn private_key(path: &Path) -> io::Result<Finding> {
    use std::os::unix::fs::PermissionsExt as _;
    let metadata = fs::metadata(path).ok();
    let mode = metadata.map_or(Value::Null, |found| format!("{:04o}", found.permissions().mode() & 0o777).into());
    Ok(Finding::new(path, "private-key", "a private key, which is not shown").fact("mode", mode))
}

fn certificate(path: &Path, pem: &[u8]) -> Finding {
    let mut finding = Finding::new(path, "certificate", "identifies its holder");
    let parsed = Pem::iter_from_buffer(pem).next().and_then(Result::ok);
    let Some(pem) = parsed else {
        finding.damage.push(format!("{}: incomplete certificate", path.display()));
        return finding;
    };
    let Ok(certificate) = pem.parse_x509() else {
        finding.damage.push(format!("{}: cannot parse the certificate", path.display()));
        return finding;
    };
    let names = certificate.subject_alternative_name().ok().flatten();
    let names: Vec<String> =
        names.map(|names| names.value.general_names.iter().filter_map(name_text).collect()).unwrap_or_default();
    let time = |seconds: i64| jiff::Timestamp::from_second(seconds).map_or(Value::Null, |t| Value::from(t.to_string()));
    let validity = certificate.validity();
    finding
        .fact("subject", certificate.subject().to_string())
        .fact("issuer", certificate.issuer().to_string())
        .fact("names", names)
        .fact("authority", certificate.is_ca())
        .fact("not_before", time(validity.not_before.timestamp()))
        .fact("expires", time(validity.not_after.timestamp()))
}

fn name_text(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::URI(text) | GeneralName::DNSName(text) => Some((*text).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let short = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = short.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

/// `2026-11-24T20:40:00.123Z INFO …`
fn looks_like_log(start: &[u8]) -> bool {
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    LogLine::parse(&String::from_utf8_lossy(line)).is_some()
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
    Ok(disk.list(folder)?.into_iter().take(INSIDE_MAX).map(|name| folder.join(name)).collect())
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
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
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;

    use super::*;

    /// Certificate for n1.example, 192.0.2.1 and 2001:db8::1.
    const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBojCCAUigAwIBAgIUbfMAGj52HvKBM74uYa4MYdSlFEcwCgYIKoZIzj0EAwIw
DTELMAkGA1UEAwwCbjEwIBcNMjYxMjIyMDgyOTU5WhgPMjEyNjExMjgwODI5NTla
MA0xCzAJBgNVBAMMAm4xMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEbwymdx/L
S0N24AkM987WdLTBWMDgtZbghJpl/U9pQjup+5EzIwLcWTBCLvBaVrq5SKS6OfXZ
KxhMQe+iapeFiKOBgzCBgDAdBgNVHQ4EFgQUwiIG37hj4CDpq3056hbRUAySkvcw
HwYDVR0jBBgwFoAUwiIG37hj4CDpq3056hbRUAySkvcwDwYDVR0TAQH/BAUwAwEB
/zAtBgNVHREEJjAkggpuMS5leGFtcGxlhwTAAAIBhxAgAQ24AAAAAAAAAAAAAAAB
MAoGCCqGSM49BAMCA0gAMEUCIQDeStD6G3gbx6V1icq0HvkzPM8wIgz3qOmYFdcN
USHvPQIgVxrfEDTBcvhuPKTmn2ZU7z9mIxwvTo/sqLcZI/Tj9q0=
-----END CERTIFICATE-----
";

    #[test]
    fn a_certificate_is_described_with_all_its_names_and_addresses() {
        let found = certificate(Path::new("cert.pem"), CERTIFICATE.as_bytes());
        assert!(found.facts.contains(&("names", json!(["n1.example", "192.0.2.1", "2001:db8::1"]))), "{found:?}");
    }

    #[test]
    fn a_path_that_is_no_text_can_be_written_as_json() {
        let path = Path::new(OsStr::from_bytes(b"h\xe9ctor/cert.pem"));
        let found = serde_json::to_value(certificate(path, CERTIFICATE.as_bytes())).unwrap();
        assert_eq!(found["path"], "h\u{fffd}ctor/cert.pem");
    }

    #[test]
    fn the_settings_of_a_node_are_identified_with_and_without_the_version_of_its_log() {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/formats");
        for sample in ["entries-10", "entries-11"] {
            let found = identify(&stored.join(sample).join("killed/node.yaml")).expect("it is known");
            assert_eq!((found.kind, found.is_damaged()), ("node-file", false), "{sample}: {found:?}");
        }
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
            let found = identify(&stored.join(file)).expect("it is known");
            assert_eq!((found.kind, found.is_damaged()), (kind, false), "{file}: {found:?}");
            assert!(found.facts.contains(&fact), "{file}: {found:?}");
        }
        let folder = tempfile::tempdir().unwrap();
        let (status, cut) = (folder.path().join("now.json"), folder.path().join("plan.json"));
        fs::write(&status, r#"{"schema":"raftctl.status/v1","cluster":"demo"}"#).unwrap();
        assert_eq!(identify(&status).unwrap().kind, "document");
        fs::write(&cut, r#"{"schema":"raftctl.recover-plan/v1","cluster":"demo""#).unwrap();
        assert!(identify(&cut).is_ok_and(|found| found.kind == "recovery-plan" && found.is_damaged()));
    }
}
