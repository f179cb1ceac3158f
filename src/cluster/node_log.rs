//! Describes the directory of a node as a `Log`, for every command that replaces its cluster.

use std::path::Path;

use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::entry::time_text;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{FindError, Numbering, Target};
use raftctl_inspect::outline::Outline;
use raftctl_inspect::replay::ReplayError;
use raftctl_inspect::stopped_nodes::{FoundState, StoppedNodes};
use raftctl_inspect::survivor::{Survivor, TERM_RUNS_MAX, recoverable};
use raftctl_kv::codec::Kind;
use raftctl_raft::{ClusterId, Config, Index, LogId, WitnessId};
use raftctl_storage::disk::RealDisk;
use raftctl_storage::layout::{self, FatalEntry, NodeFile};
use raftctl_storage::reader::{Damage, WalkError};
use raftctl_storage::witness_seen;

use crate::plan::remains::Log;
use crate::plan::site::Route;
use crate::plan::witness::{NamedWitness, voter_sets};

/// Reads a node, which may be running. Its log ends where that of `snapshot save --from` would.
pub fn read(directory: &Path) -> Result<Log, Failure> {
    if FatalEntry::read(directory).is_some() {
        return read_without_applying(directory);
    }
    let unreadable = format!("cannot read {}", directory.display());
    let file = NodeFile::read(directory).map_err(failed(&unreadable))?;
    let present = Source::at(directory);
    let logs = present.with_unrepaired().map_err(failed("cannot read the log"))?;
    let (found, obstacle) = furthest_state(&logs)?;
    let meta = &found.state.loaded.meta;
    let summary = summarize(&logs[found.source.unwrap_or(0)], meta.last).map_err(failed("cannot read the log"))?;
    // A node does not need the older logs that it keeps for users.
    let kept = layout::kept_dir(&layout::data_dir(directory));
    let damage = summary.damage.iter().find(|damage| !damage.file.starts_with(&kept)).map(Damage::to_string);
    let lost_votes = present.hard_state().is_none().then(|| "its term and its vote cannot be read".to_owned());
    let damage = damage.or(obstacle).or(lost_votes);
    let is_intact = damage.is_none() && !present.is_recovering();
    let mut outline = summary.outline.shortened(TERM_RUNS_MAX);
    outline.commit = present.newest_commit().0;
    outline.last_check = Some(format!("{:08x}", meta.link));
    outline.node_term = present.hard_state().filter(|_| is_intact).map(|slot| slot.hard_state.term.0);
    Ok(Log {
        last_write: summary.last_write,
        time: summary.wall_ms.and_then(time_text),
        can_vote: is_intact && may_vote(&present, directory),
        successor: layout::superseded(directory).map_err(failed(&unreadable))?,
        damage,
        ..describe(directory, &file, &meta.config, outline, is_intact)
    })
}

/// `read` for a log with an entry that has crashed a node, and would crash this process too.
pub fn read_without_applying(directory: &Path) -> Result<Log, Failure> {
    let log = of_pod(directory)?;
    Ok(Log {
        can_vote: log.can_vote && may_vote(&Source::at(directory), directory),
        successor: layout::superseded(directory).map_err(failed(&format!("cannot read {}", directory.display())))?,
        ..log
    })
}

/// Whether no note in the directory keeps its node from voting.
fn may_vote(source: &Source, directory: &Path) -> bool {
    !(source.is_outdated() || source.is_superseded() || source.is_behind_archive() || layout::is_removed(directory))
}

/// The log of a node that was scanned for a recovery plan. It ends where the plan says.
pub fn of_survivor(directory: &Path, survivor: &Survivor) -> Log {
    let Survivor { scan, file, loaded, .. } = survivor;
    let is_intact = scan.damage.is_none() && !scan.recovering;
    Log {
        damage: scan.damage.clone(),
        last_write: last_write(directory, loaded.meta.last),
        ..describe(directory, file, &loaded.meta.config, scan.into(), is_intact)
    }
}

/// `of_survivor` for a node that may still run. It needs no memory for a second state.
pub fn of_pod(directory: &Path) -> Result<Log, Failure> {
    let file = NodeFile::read(directory).map_err(failed(&format!("cannot read {}", directory.display())))?;
    let source = Source::at(directory);
    let log = recoverable(&source).map_err(failed("cannot read the log"))?;
    let is_intact = !log.is_damaged && !source.is_recovering();
    Ok(Log {
        damage: log.is_damaged.then(|| "its log is damaged".to_owned()),
        last_write: last_write(directory, log.last),
        ..describe(directory, &file, &log.config, log.outline, is_intact)
    })
}

/// In a log that cannot be read again, the last entry counts as a write.
fn last_write(directory: &Path, last: LogId) -> LogId {
    summarize(&Source::at(directory), last).map_or(last, |summary| summary.last_write)
}

fn describe(directory: &Path, file: &NodeFile, config: &Config, outline: Outline, is_intact: bool) -> Log {
    Log {
        route: Route::here(&file.name),
        directory: directory.to_path_buf(),
        record: None,
        cluster_id: file.cluster_id,
        node: file.id,
        last_write: outline.last(),
        outline,
        time: None,
        voter_sets: voter_sets(config),
        members: config.members.iter().map(|member| (member.name.clone(), member.address.clone())).collect(),
        witnesses: witnesses(directory, file.cluster_id, config, !is_intact),
        stores: layout::backup_stores(directory, file.cluster_id),
        can_vote: is_intact,
        is_running: false,
        is_retired: false,
        successor: None,
        damage: None,
    }
}

/// The witness in the newest configuration of the node in `directory`. Damage may hide a later configuration, so then
/// the witness that the node has used last counts too.
pub fn witnesses(directory: &Path, cluster_id: ClusterId, config: &Config, is_damaged: bool) -> Vec<NamedWitness> {
    // A note that cannot be read must not prevent the recovery.
    let seen = witness_seen::read(&RealDisk, &layout::data_dir(directory)).ok();
    let hidden = seen.as_ref().filter(|seen| is_damaged && seen.version > 0 && config.witness() != Some(&seen.address));
    let hidden = hidden.map(|seen| NamedWitness::at(cluster_id, &seen.address, seen.id));
    let with_version = |named: NamedWitness| {
        let seen_version = seen.as_ref().map(|seen| seen.version_of(&named.address, WitnessId(named.id)));
        NamedWitness { seen_version, ..named }
    };
    NamedWitness::in_config(cluster_id, config).into_iter().chain(hidden).map(with_version).collect()
}

fn failed<E: std::error::Error + 'static>(what: &str) -> impl FnOnce(E) -> Failure {
    move |error| Failure::new(Code::HostUnsuitable, what).because(&error)
}

/// The newest state that can be built, and what keeps later entries from being applied.
fn furthest_state(logs: &[Source]) -> Result<(FoundState, Option<String>), Failure> {
    let nodes = StoppedNodes::read(logs, None, &|_| {}).map_err(failed("cannot read the log"))?;
    let now_ms = jiff::Timestamp::now().as_millisecond().unsigned_abs();
    let state_at = |target| nodes.state(target, now_ms, &|_| {}).map_err(|(_, error)| error);
    let before_damage = |obstacle: FindError| {
        // A newer raftctl can apply an entry that this one does not understand.
        let is_damage = !matches!(obstacle, FindError::Replay(ReplayError::NotUnderstood { .. }));
        let Some(Index(number)) = obstacle.newest().filter(|newest| is_damage && newest.0 > 0) else {
            return Err(obstacle);
        };
        let found = state_at(Target::Revision { number, numbering: Numbering::Index, is_before: false })?;
        Ok((found, Some(obstacle.to_string())))
    };
    state_at(Target::End).map(|found| (found, None)).or_else(before_damage).map_err(failed("cannot apply the log"))
}

struct Summary {
    outline: Outline,
    last_write: LogId,
    wall_ms: Option<u64>,
    damage: Vec<Damage>,
}

/// Reads a log up to `last`. An entry of which only a snapshot is left counts as a write.
fn summarize(log: &Source, last: LogId) -> Result<Summary, WalkError> {
    let mut summary =
        Summary { outline: Outline::default(), last_write: LogId::ZERO, wall_ms: None, damage: Vec::new() };
    let mut damage = Vec::new();
    let intact = log.entries()?.filter_map(|entry| entry.map_err(|found| damage.push(found)).ok());
    for header in intact.map(|entry| entry.header).filter(|header| header.id.index <= last.index) {
        if header.kind == Kind::Command {
            summary.last_write = header.id;
        } else if header.id.index != summary.outline.last().index.next() {
            summary.last_write = LogId { index: header.id.index.prev(), ..header.id };
        }
        summary.wall_ms = Some(header.wall_ms).filter(|stamp| *stamp != 0).or(summary.wall_ms);
        summary.outline.push(header.id);
    }
    if summary.outline.last() != last {
        // A snapshot has overtaken the log, whose entries may be of a tail that was never committed.
        summary.outline = Outline::ending_at(last);
        summary.last_write = last;
        summary.wall_ms = None;
    }
    Ok(Summary { damage: log.confirm(damage)?, ..summary })
}
