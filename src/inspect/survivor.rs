//! Reads a node that is left after a majority was lost: its position, for a recovery plan, and its state, from which
//! the cluster can continue.
//!
//! The position is the last entry that can be applied, and up to which all checksums are right. Entries after damage do
//! not count. A [`Scan`] has no keys and values. This module changes no file.

use std::cmp::Reverse;
use std::sync::Arc;

use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::{Kind, Settings};
use raftctl_raft::{ClusterId, Config, Index, LogId, SnapshotMeta, Term};
use raftctl_storage::layout::{self, FileError, NodeFile};
use raftctl_storage::reader::WalkError;
use raftctl_storage::snapshot_file::{self, Loaded};
use serde::{Deserialize, Serialize};

use super::log::{Progress, Source};
use super::outline::Outline;
use super::replay::{Begin, Builds, Replay, ReplayError};

/// Maximum number of runs of entries of one term in a scan. Older ones are left out.
pub const TERM_RUNS_MAX: usize = 10_000;

/// The position of a node. Users take it to the machine on which they make a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scan {
    pub cluster: String,
    pub cluster_id: String,
    pub node: String,
    pub node_id: u64,
    pub storage_id: String,
    /// The durable term; zero when the hard state cannot be read.
    pub term: u64,
    /// The last entry that counts, and the check of its record.
    pub last: u64,
    pub last_term: u64,
    pub last_check: String,
    /// The last entry that is committed according to this disk. It may be after `last` if the log is damaged; older
    /// versions wrote `last` then.
    pub commit: u64,
    /// Terms of the entries that count, beginning with the snapshot from which the state is built.
    pub terms: Vec<TermRun>,
    pub members: ScannedMembers,
    /// The damage at which the usable part of the log ends, if there is any.
    pub damage: Option<String>,
    /// Whether the node had lost entries before, and its peers had not repaired it yet (R64).
    pub recovering: bool,
}

/// The `damage` of an intact log that cannot win an election. Programs build scans, so there can be no field for this.
const BEHIND_ARCHIVE: &str = "its archive has later writes (E0759)";

impl Scan {
    /// Whether its only damage is that its own archive has later writes.
    pub fn is_behind_archive(&self) -> bool {
        self.damage.as_deref() == Some(BEHIND_ARCHIVE)
    }
}

/// Entries of one term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TermRun {
    pub term: u64,
    pub first: u64,
    pub last: u64,
}

/// The configuration in force at the last entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScannedMembers {
    /// Index of the entry that brought it.
    pub index: u64,
    /// Names of all members.
    pub names: Vec<String>,
    /// One set of voters, or two in a joint configuration, which both need a majority.
    pub voters: Vec<Vec<String>>,
}

/// A surviving node, with its position and its state.
#[derive(Clone, Debug)]
pub struct Survivor {
    pub scan: Scan,
    pub cluster_id: ClusterId,
    /// Its state as of its last entry, as a snapshot would hold it. Only the state of the user's program is that of the
    /// snapshot from which the rest was built, because no program runs here.
    pub loaded: Loaded,
    pub file: NodeFile,
}

/// The id of each member by its name. After a replacement, scans may use one name for different members.
pub type MemberIds = std::collections::BTreeMap<String, u64>;

impl Survivor {
    /// The ids of the members that its scan names.
    pub fn member_ids(&self) -> MemberIds {
        self.loaded.meta.config.members.iter().map(|member| (member.name.clone(), member.id.0)).collect()
    }
}

/// Why a directory cannot be used for a recovery.
#[derive(Debug, thiserror::Error)]
pub enum SurvivorError {
    #[error("{path} is not a node directory with data")]
    NoNode { path: String },
    #[error("{path} is in use: the node is running")]
    Running { path: String },
    #[error("{path} was redacted, so its values and checksums are not the original ones")]
    Redacted { path: String },
    #[error("cannot use the settings of the node")]
    File(#[from] FileError),
    #[error("cannot read the log")]
    Walk(#[from] WalkError),
    #[error("cannot reconstruct the state from the log")]
    Replay(#[source] ReplayError),
}

/// Reads the position and the state of a node.
///
/// # Errors
/// It is no node's directory, it is in use, or not even the beginning of its log can be used.
pub fn survivor(source: &Source, progress: &Progress<'_>) -> Result<Survivor, SurvivorError> {
    let path = || source.path.display().to_string();
    if source.is_redacted() {
        return Err(SurvivorError::Redacted { path: path() });
    }
    let data = source.data_dir().ok_or_else(|| SurvivorError::NoNode { path: path() })?;
    let dir = data.parent().ok_or_else(|| SurvivorError::NoNode { path: path() })?;
    if layout::is_locked(dir)? {
        return Err(SurvivorError::Running { path: path() });
    }
    let file = NodeFile::read_on(source.disk(), dir)?;
    let (replay, found, damage) = apply_furthest(Builds::State, source, progress).map_err(SurvivorError::Replay)?;
    let (last, link) = (replay.at(), replay.check());
    let slot = source.hard_state();
    let scan = Scan {
        cluster: file.cluster.clone(),
        cluster_id: file.cluster_id.to_string(),
        node: file.name.clone(),
        node_id: file.id.0,
        storage_id: slot.map(|slot| slot.storage.to_string()).unwrap_or_default(),
        term: slot.map_or(0, |slot| slot.hard_state.term.0),
        last: last.index.0,
        last_term: last.term.0,
        last_check: format!("{link:08x}"),
        commit: source.newest_commit().0,
        terms: found.newest_terms(),
        members: found.members(),
        damage: damage.or_else(|| source.is_behind_archive().then(|| BEHIND_ARCHIVE.to_owned())),
        recovering: source.is_recovering(),
    };
    let meta = SnapshotMeta {
        last,
        config: found.config,
        config_index: found.config_index,
        size_bytes: 0,
        digest: 0,
        link,
        log_bytes: found.log_bytes,
    };
    let loaded = Loaded { meta, settings: found.settings, image: replay.into_machine() };
    Ok(Survivor { scan, cluster_id: file.cluster_id, loaded, file })
}

/// The end of the state that `survivor` would build.
#[derive(Clone, Debug)]
pub struct Recoverable {
    pub last: LogId,
    pub config: Arc<Config>,
    pub is_damaged: bool,
    pub outline: Outline,
}

/// Needs no memory for the state, and the node may be running.
///
/// # Errors
/// Not even the beginning of the log can be used.
pub fn recoverable(source: &Source) -> Result<Recoverable, ReplayError> {
    let (replay, found, damage) = apply_furthest(Builds::Position, source, &|_| {})?;
    let is_intact = damage.is_none() && !source.is_recovering();
    let mut outline = Outline {
        terms: found.newest_terms(),
        commit: source.newest_commit().0,
        last_check: Some(format!("{:08x}", replay.check())),
        node_term: source.hard_state().filter(|_| is_intact).map(|slot| slot.hard_state.term.0),
    };
    outline.push(replay.at());
    Ok(Recoverable { last: replay.at(), config: found.config, is_damaged: damage.is_some(), outline })
}

/// A replay at its end, what it has passed, and the damage that ended it.
type Applied<'a> = (Replay<'a>, Found, Option<String>);

/// Applies the log that leads furthest: the present one, or one from before a repair. A repair sets aside everything
/// after the first damage, even if a snapshot covers that damage.
fn apply_furthest<'a>(builds: Builds, source: &Source, progress: &'a Progress<'a>) -> Result<Applied<'a>, ReplayError> {
    let rank = |applied: &Result<Applied, ReplayError>| {
        // A log that could not be read may lead furthest, so its error wins.
        let is_unknown =
            matches!(applied, Err(ReplayError::Walk(WalkError::Io { .. }) | ReplayError::NotUnderstood { .. }));
        Reverse((is_unknown, applied.as_ref().ok().map(|(replay, ..)| replay.at())))
    };
    source
        .with_unrepaired()?
        .iter()
        .map(|log| apply_all(builds, log, progress))
        .min_by_key(rank)
        .expect("a node has a log")
}

/// Applies a log from its newest snapshot on.
fn apply_all<'a>(builds: Builds, log: &Source, progress: &'a Progress<'a>) -> Result<Applied<'a>, ReplayError> {
    let mut replay = Replay::open_for(builds, log, Begin::Near(Index(u64::MAX)), progress)?;
    let mut found = Found::from_snapshot(log, replay.base());
    loop {
        match replay.step() {
            Ok(None) => return Ok((replay, found, None)),
            Ok(Some(step)) => found.push(&step.entry.header, &step.entry.payload),
            Err(ReplayError::Damaged { damage, .. }) => return Ok((replay, found, Some(damage.to_string()))),
            Err(error) => return Err(error),
        }
    }
}

/// Facts that are collected while the log is applied.
pub(super) struct Found {
    terms: Vec<TermRun>,
    pub(super) config: Arc<Config>,
    pub(super) config_index: Index,
    pub(super) settings: Settings,
    pub(super) log_bytes: u64,
}

impl Found {
    /// The facts in the snapshot from which the state is built.
    pub(super) fn from_snapshot(source: &Source, base: Option<LogId>) -> Found {
        let nothing = Found {
            terms: Vec::new(),
            config: Arc::default(),
            config_index: Index(0),
            settings: Settings::default(),
            log_bytes: 0,
        };
        let path = source.snapshots().into_iter().find(|snapshot| Some(snapshot.last) == base).map(|found| found.path);
        let Some((_, head)) = path.and_then(|path| snapshot_file::read_head_on(source.disk(), &path).ok()) else {
            return nothing;
        };
        Found::after(&head.meta(0, 0), &head.settings)
    }

    /// The facts in a snapshot.
    pub(super) fn after(meta: &SnapshotMeta, settings: &Settings) -> Found {
        let LogId { index, term: Term(term) } = meta.last;
        Found {
            terms: vec![TermRun { term, first: index.0, last: index.0 }],
            config: meta.config.clone(),
            config_index: meta.config_index,
            settings: settings.clone(),
            log_bytes: meta.log_bytes,
        }
    }

    pub(super) fn push(&mut self, header: &raftctl_kv::codec::RecordHeader, payload: &[u8]) {
        let LogId { index, term: Term(term) } = header.id;
        self.log_bytes += header.total_bytes() as u64;
        match self.terms.last_mut() {
            Some(run) if run.term == term => run.last = index.0,
            _ => self.terms.push(TermRun { term, first: index.0, last: index.0 }),
        }
        if header.kind == Kind::Config
            && let Ok((config, settings)) = decode_config(payload)
        {
            (self.config, self.settings, self.config_index) = (Arc::new(config), settings, index);
        }
    }

    fn newest_terms(&self) -> Vec<TermRun> {
        self.terms[self.terms.len().saturating_sub(TERM_RUNS_MAX)..].to_vec()
    }

    fn members(&self) -> ScannedMembers {
        let name = |id| self.config.name_of(id);
        let halves = [&self.config.voters, &self.config.outgoing].into_iter().filter(|half| !half.is_empty());
        ScannedMembers {
            index: self.config_index.0,
            names: self.config.listed().into_iter().map(name).collect(),
            voters: halves.map(|half| half.iter().copied().map(name).collect()).collect(),
        }
    }
}
