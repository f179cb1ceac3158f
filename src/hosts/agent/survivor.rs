//! Reads what a recovery can get from the directory of a node. It decides as `snapshot save --from` does.

use std::path::Path;

use raftctl_cluster::plan::witness::voter_sets;
use raftctl_diagnostic::Failure;
use raftctl_inspect::entry::time_text;
use raftctl_inspect::log::Source;
use raftctl_inspect::moment::{FindError, Numbering, Target};
use raftctl_inspect::outline::Outline;
use raftctl_inspect::replay::ReplayError;
use raftctl_inspect::stopped_nodes::{FoundState, StoppedNodes};
use raftctl_inspect::survivor::TERM_RUNS_MAX;
use raftctl_kv::codec::Kind;
use raftctl_raft::{Index, LogId};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::reader::{Damage, WalkError};

use super::wire::{failed, failed_at};
use crate::old_witness;
use crate::protocol::Examined;

/// Reads the directory as the user of this process.
pub fn examine(directory: &Path) -> Result<Examined, Failure> {
    let file = NodeFile::read(directory).map_err(failed_at("read", directory))?;
    let present = Source::at(directory);
    let logs = present.with_unrepaired().map_err(failed("cannot read the log"))?;
    let (found, obstacle) = furthest_state(&logs)?;
    let (last, config) = (found.state.loaded.meta.last, &found.state.loaded.meta.config);
    let summary = summarize(&logs[found.source.unwrap_or(0)], last).map_err(failed("cannot read the log"))?;
    // A node does not need the older logs that it keeps for users.
    let kept = layout::kept_dir(&layout::data_dir(directory));
    let damage = summary.damage.iter().find(|damage| !damage.file.starts_with(&kept)).map(Damage::to_string);
    let lost_votes = present.hard_state().is_none().then(|| "its term and its vote cannot be read".to_owned());
    let damage = damage.or(obstacle).or(lost_votes);
    let is_retired = present.is_outdated() || present.is_superseded() || layout::is_removed(directory);
    let is_intact = damage.is_none() && !present.is_recovering();
    let mut outline = summary.outline.shortened(TERM_RUNS_MAX);
    outline.commit = present.newest_commit().0;
    outline.last_check = Some(format!("{:08x}", found.state.loaded.meta.link));
    outline.node_term = present.hard_state().filter(|_| is_intact).map(|slot| slot.hard_state.term.0);
    Ok(Examined {
        cluster_id: file.cluster_id,
        node: file.id,
        name: file.name,
        term: last.term.0,
        index: last.index.0,
        last_write: summary.last_write.index.0,
        time: summary.wall_ms.and_then(time_text),
        voter_sets: voter_sets(config),
        members: config.members.iter().map(|member| (member.name.clone(), member.address.clone())).collect(),
        can_vote: is_intact && !is_retired,
        damage,
        last_write_term: Some(summary.last_write.term.0),
        outline: Some(outline),
        witnesses: Some(old_witness::of_node(directory, file.cluster_id, config, !is_intact)),
        successor: layout::superseded(directory).map_err(failed_at("read", directory))?,
    })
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
