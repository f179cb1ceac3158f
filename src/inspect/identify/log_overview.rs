//! One pass over a log or a segment: its owner, its numbers, its damage, its picture and its last entries.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftctl_kv::codec::Kind;
use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::record::RECORD_VERSION;
use raftctl_raft::{ClusterId, Index};
use raftctl_storage::disk::Disk;
use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::reader::{Damage, DamageKind, Item, WalkError};
use raftctl_storage::segment::{SEGMENT_HEADER_BYTES, SegmentHeader};
use serde_json::Value;

use super::Finding;
use crate::entry::ConfigView;
use crate::last_entries::LastEntries;
use crate::log::{Progress, Source, watch};
use crate::log_end::LogEnd;
use crate::nodes::LOST_LOG;
use crate::picture::{SegmentMapBuilder, SegmentPicture};
use crate::stat::{Counter, LogStat};
use crate::unreadable::is_unreadable;

#[derive(Default)]
pub struct LogOverview {
    /// The places that cannot be read.
    pub(super) unreadable: Vec<Finding>,
    /// None if the pass has failed.
    pub(super) stat: Option<LogStat>,
    pub(super) damage: Vec<String>,
    pub(super) pictures: Vec<SegmentPicture>,
    /// The newest configuration.
    pub config: Option<ConfigView>,
    /// The header of the first segment.
    pub(super) header: Option<SegmentHeader>,
    /// The name that a configuration in the log gives to the owner of the log.
    node_name: Option<String>,
    last_entries: LastEntries,
    /// Whether the log may have been truncated.
    may_lack_end: bool,
}

impl LogOverview {
    /// Reads a whole log.
    pub(super) fn of_log(disk: &Arc<dyn Disk>, path: &Path, progress: &Progress<'_>) -> LogOverview {
        let source = Source::on(disk.clone(), path);
        let read = source.watched(progress).and_then(|items| LogOverview::read(&source, items, Index(0)));
        read.unwrap_or_else(LogOverview::failed)
    }

    /// Reads a segment as a part of its node's log; none if it is not in one. Only the other files show which of its
    /// entries were replaced, and whether its end is missing.
    pub(super) fn of_segment_in_place(
        disk: &Arc<dyn Disk>,
        path: &Path,
        progress: &Progress<'_>,
    ) -> Option<LogOverview> {
        let (path, data) = [path.to_path_buf(), full_path(disk.as_ref(), path)].into_iter().find_map(|path| {
            let data = Source::on(disk.clone(), &path).data_dir().filter(|data| data.file_name().is_some())?;
            Some((path, data))
        })?;
        let has_hard_state = disk.exists(&layout::hard_state_file(&data)).unwrap_or(false);
        let source = Source::on(disk.clone(), data);
        let walk = source.walk().ok().filter(|_| has_hard_state)?;
        let own = walk.segments().find(|segment| *segment.file == *path)?.clone();
        let walk = walk.starting_at(own.header.first.min(own.until.unwrap_or(Index(u64::MAX))));
        let items = watch(walk, progress)
            .skip_while(|item| !matches!(item, Item::Segment(segment) if segment.file == own.file))
            .take_while(|item| !matches!(item, Item::Segment(segment) if segment.file != own.file));
        Some(LogOverview::read(&source, items, source.newest_commit()).unwrap_or_else(LogOverview::failed))
    }

    /// `commit` is known to be committed from files that `items` leaves out.
    fn read(source: &Source, items: impl Iterator<Item = Item>, commit: Index) -> Result<LogOverview, WalkError> {
        let mut overview = LogOverview::default();
        let mut counter = Counter::new(source);
        let mut builder = SegmentMapBuilder::default();
        let mut packed_offset = source.is_export().then_some(SEGMENT_HEADER_BYTES as u64);
        let mut end = LogEnd::default();
        for mut item in items {
            counter.count(&item);
            if let Some(offset) = &mut packed_offset {
                pack(&mut item, offset);
            }
            builder.note(&item);
            end.note(&item);
            overview.take(item);
        }
        overview.may_lack_end = end.may_be_missing(source);
        let (mut stat, mut damage) = counter.finish(source)?;
        drop_gaps_of_damaged_headers(source.disk(), &mut damage);
        stat.commit = stat.commit.max(commit.0);
        let snapshot = source.snapshots().first().map_or(Index(0), |snapshot| snapshot.last.index);
        overview.pictures = builder.finish(Index(stat.commit), snapshot);
        overview.stat = Some(stat);
        let (unreadable, damage): (Vec<Damage>, Vec<Damage>) = damage.into_iter().partition(is_unreadable);
        overview.unreadable =
            unreadable.iter().map(|place| Finding::unreadable(&place.file, &place.explanation)).collect();
        overview.damage = damage.iter().map(ToString::to_string).collect();
        Ok(overview)
    }

    fn failed(error: WalkError) -> LogOverview {
        match error {
            WalkError::Io { path, source } if source.kind() != io::ErrorKind::NotFound => {
                LogOverview { unreadable: vec![Finding::unreadable(&path, &source)], ..LogOverview::default() }
            }
            WalkError::NotALog { path } => {
                LogOverview { damage: vec![format!("{}: {LOST_LOG}", path.display())], ..LogOverview::default() }
            }
            missing => LogOverview { damage: vec![missing.to_string()], ..LogOverview::default() },
        }
    }

    fn take(&mut self, item: Item) {
        match item {
            Item::Segment(segment) => self.header = self.header.or(Some(segment.header)),
            Item::Record { header, payload, .. } => {
                if header.kind == Kind::Config
                    && let Ok((config, _)) = decode_config(&payload)
                {
                    if let Some(owner) = self.header.and_then(|header| config.member(header.node)) {
                        self.node_name = Some(owner.name.clone());
                    }
                    self.config = Some(ConfigView::new(&config));
                }
                self.last_entries.push(header, payload);
            }
            Item::Marker { .. } | Item::Damage(_) | Item::TornTail { .. } | Item::Dead { .. } => {}
        }
    }

    /// Adds whose log this is. Segments have only ids, so the names may be unknown.
    pub(super) fn with_owner(&self, disk: &dyn Disk, finding: Finding) -> Finding {
        let Some(header) = self.header else { return finding };
        let settings = settings_above(disk, &finding.path, header.cluster_id);
        let own_settings = settings.as_ref().filter(|settings| settings.id == header.node);
        let node = own_settings.map(|settings| settings.name.clone()).or_else(|| self.node_name.clone());
        finding
            .fact("cluster", settings.map(|settings| settings.cluster))
            .fact("cluster_id", header.cluster_id.to_string())
            .fact("node", node)
            .fact("node_id", header.node.0.to_string())
    }

    /// `describe`, with the last entries. They contain values of users.
    pub fn describe_with_entries(&self, finding: Finding) -> Finding {
        let (mut entries, commit) = (self.last_entries.to_json(), self.stat.as_ref().map(|stat| stat.commit));
        for entry in entries.as_array_mut().into_iter().flatten() {
            entry["committed"] = (entry["index"].as_u64() <= commit).then_some(true).into();
        }
        self.describe(finding).fact(super::LAST_ENTRIES, entries)
    }

    pub fn describe(&self, mut finding: Finding) -> Finding {
        finding = self.damage.iter().cloned().fold(finding, Finding::damaged);
        finding.inside.extend(self.unreadable.iter().cloned());
        finding.picture.clone_from(&self.pictures);
        let Some(stat) = &self.stat else { return finding };
        let finding = if self.may_lack_end { finding.unchecked("its end may be missing") } else { finding.checked() };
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

/// A walk leaves out a segment whose header is damaged, and then reports a gap at the start of a file that exists.
fn drop_gaps_of_damaged_headers(disk: &dyn Disk, damage: &mut Vec<Damage>) {
    let is_gap = |place: &Damage| {
        matches!(place.kind, DamageKind::Missing | DamageKind::Chain)
            && place.offset == 0
            && disk.exists(&place.file).unwrap_or(false)
    };
    if damage.iter().any(|place| place.kind == DamageKind::Header) {
        damage.retain(|place| !is_gap(place));
    }
}

/// Moves an item of an export to where it would be in a segment. Otherwise, the text around the records
/// would be gaps in the picture.
fn pack(item: &mut Item, next_offset: &mut u64) {
    match item {
        Item::Record { offset, header, .. } => {
            *offset = *next_offset;
            *next_offset += header.total_bytes() as u64;
        }
        Item::Damage(damage) => damage.offset = *next_offset,
        _ => {}
    }
}

/// The settings of the node in whose directory `path` lies, if that node belongs to this cluster.
pub fn settings_above(disk: &dyn Disk, path: &Path, cluster: ClusterId) -> Option<NodeFile> {
    let settings = directories_above(disk, path).iter().find_map(|dir| NodeFile::read_on(disk, dir).ok());
    settings.filter(|settings| settings.cluster_id == cluster)
}

/// The directories that may be that of the node to which `path` belongs, the nearest first.
pub(super) fn directories_above(disk: &dyn Disk, path: &Path) -> Vec<PathBuf> {
    // The deepest files are those in `data/log` and `data/snapshots`.
    const LEVELS: usize = 3;
    full_path(disk, path).ancestors().skip(1).take(LEVELS).map(Path::to_path_buf).collect()
}

/// A path that names the directories above it. Paths in a bundle do so already.
fn full_path(disk: &dyn Disk, path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).ok().filter(|_| !disk.is_read_only());
    absolute.unwrap_or_else(|| path.to_path_buf())
}
