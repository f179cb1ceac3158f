//! Puts nodes into the state in which a saved story has them at one moment, as far as it says that.
//!
//! A story has the term, the vote and the log of each node, but no contents of entries. So the restored entries write
//! values of their own, the same ones on all nodes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use raftctl_kv::codec::entry::encode_command;
use raftctl_kv::codec::{Kind, WriteBatch, append_record};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_raft::{HardState, Index, LogId, NodeId, Rules, Term, WriteSeq};
use raftctl_story::{State, Story};

use super::super::plan::DiskPlan;
use super::super::process::Machine;
use super::super::world::SimulatedCluster;
use super::LABORATORY_NODES_MAX;

/// Maximum length of a restored log.
const ENTRIES_MAX: u64 = 10_000;

/// Values of restored entries, used in turn.
const VALUES: [&str; 4] = ["old", "older", "former", "past"];

/// All nodes at one moment of a story.
#[derive(Clone, Debug)]
pub(super) struct Past {
    pub(super) nodes: Vec<PastNode>,
    /// The place of the leader with the newest term.
    pub(super) leader: Option<usize>,
}

#[derive(Clone, Debug)]
pub(super) struct PastNode {
    is_up: bool,
    term: u64,
    vote: Option<usize>,
    /// The term of each entry on the disk.
    log: Vec<u64>,
    pub(super) cut: BTreeSet<usize>,
    pub(super) deaf: BTreeSet<usize>,
}

impl Past {
    /// # Errors
    /// Why the nodes cannot go on, as a sentence.
    pub(super) fn of(story: &Story, at_us: u64) -> Result<Past, String> {
        let states = story.states_at(at_us);
        let names = &story.header.nodes;
        if names.is_empty() || names.len() > LABORATORY_NODES_MAX {
            return Err(format!(
                "The laboratory has room for {LABORATORY_NODES_MAX} nodes, and this story has {}.",
                names.len()
            ));
        }
        let place = |name: &String| names.iter().position(|known| known == name);
        let places = |list: &Option<Vec<String>>| list.iter().flatten().filter_map(place).collect();
        let known = committed_terms(&states);
        let nodes = names.iter().map(|name| {
            let state = states.get(name).cloned().unwrap_or_default();
            let log = log_of(&state, &known).ok_or_else(|| format!("This story does not have the log of {name}."))?;
            Ok(PastNode {
                is_up: state.up.unwrap_or(false),
                term: state.term.unwrap_or(0).max(log.last().copied().unwrap_or(1)),
                vote: state.vote.as_ref().and_then(place),
                log,
                cut: places(&state.cut),
                deaf: places(&state.deaf),
            })
        });
        let nodes = nodes.collect::<Result<Vec<PastNode>, String>>()?;
        if !do_match(&nodes) {
            return Err(
                "These logs differ in a way that only a broken rule allows, so no cluster can continue.".to_owned()
            );
        }
        let leads = |state: &&State| state.up == Some(true) && state.role.as_deref() == Some("leader");
        let leader = states.values().filter(leads).max_by_key(|state| state.term);
        Ok(Past { nodes, leader: leader.and_then(|state| place(&state.node)) })
    }

    /// Writes the disks of a world that has just begun, and leaves nodes down that were down.
    pub(super) fn restore(&self, world: &mut SimulatedCluster) {
        let disk = world.plan.disk.clone();
        for (machine, node) in world.machines.iter_mut().zip(&self.nodes) {
            node.write(machine, &disk);
            if !node.is_up {
                // The planned start is meant for an earlier process.
                (machine.incarnation, machine.start_planned) = (machine.incarnation + 1, false);
            }
        }
    }
}

/// The terms of the entries in a log, by their indexes. Compacted ones are missing.
fn terms_of(state: &State) -> impl Iterator<Item = (u64, u64)> {
    let runs = state.runs.as_deref().unwrap_or_default();
    let starts = [state.first.unwrap_or(1).max(1)].into_iter().chain(runs.iter().map(|(last, _)| last + 1));
    let durable = state.durable.unwrap_or(u64::MAX).min(ENTRIES_MAX);
    runs.iter()
        .zip(starts)
        .flat_map(move |((last, term), start)| (start..=(*last).min(durable)).map(move |index| (index, *term)))
}

/// The terms of all committed entries that a node still has.
fn committed_terms(states: &BTreeMap<String, State>) -> BTreeMap<u64, u64> {
    let of = |state: &State| {
        let commit = state.commit.unwrap_or(0);
        terms_of(state).filter(|(index, _)| *index <= commit).collect::<Vec<_>>()
    };
    states.values().flat_map(of).collect()
}

/// The term of each entry on the disk; none if the story does not say it. Compacted entries come from other nodes, or
/// get the term of the next one.
fn log_of(state: &State, committed: &BTreeMap<u64, u64>) -> Option<Vec<u64>> {
    let own: BTreeMap<u64, u64> = terms_of(state).collect();
    let last = *own.last_key_value()?.0;
    let term = |index| {
        let later = || committed.range(index..).next().or_else(|| own.range(index..).next());
        own.get(&index).or_else(|| later().map(|(_, term)| term)).copied()
    };
    (1..=last).map(term).collect()
}

/// Whether equal entries stand after equal logs, and every log begins with the same entry (I3).
fn do_match(nodes: &[PastNode]) -> bool {
    let mut before: BTreeMap<(usize, u64), Option<u64>> = BTreeMap::new();
    nodes.iter().all(|node| {
        let pairs = node
            .log
            .iter()
            .enumerate()
            .map(|(place, term)| ((place, *term), place.checked_sub(1).map(|before| node.log[before])));
        pairs.into_iter().all(|(entry, last)| *before.entry(entry).or_insert(last) == last)
            && node.log.first() == nodes[0].log.first()
            && node.log.is_sorted()
    })
}

impl PastNode {
    /// What a story says of a node that is down from the beginning.
    pub(super) fn shown(&self, name: String) -> Option<State> {
        let mut state = State::down(name);
        let ends = (1..).zip(self.log.windows(2)).filter(|(_, pair)| pair[0] != pair[1]).map(|(end, _)| end as usize);
        let runs = ends.chain([self.log.len()]).map(|end| (end as u64, self.log[end - 1]));
        (state.term, state.runs) = (Some(self.term), Some(runs.collect()));
        state.durable = Some(self.log.len() as u64);
        (!self.is_up).then_some(state)
    }

    /// Continues the log on the disk, whose first entry is there already.
    fn write(&self, machine: &Machine, disk: &DiskPlan) {
        let (mut journal, found) = machine.open(disk, Rules::sound()).expect("the disk is new");
        let (mut records, mut link) = (BytesMut::new(), found.last_check);
        for (place, term) in self.log.iter().enumerate().skip(1) {
            let index = place as u64 + 1;
            let kind = if self.log[place - 1] == *term { Kind::Command } else { Kind::Noop };
            link = append_record(&mut records, link, kind, LogId::new(index, *term), 0, |out| {
                if kind == Kind::Command {
                    let value = VALUES[place % VALUES.len()].into();
                    encode_command(&Command { key: b"city".to_vec(), operation: Operation::Put { value } }, out);
                }
            });
        }
        let last = self.log.len() as u64;
        let batch = WriteBatch {
            seq: WriteSeq(1),
            hard_state: Some(HardState {
                term: Term(self.term),
                vote: self.vote.map(|place| NodeId(place as u64 + 1)),
            }),
            reset_to: None,
            truncate_from: None,
            records: if last > 1 { vec![records.freeze()] } else { Vec::new() },
            range: (last > 1).then_some((Index(2), Index(last))),
            commit_hint: Index(0),
            compact_to: None,
        };
        journal.write_group(&[batch]).expect("the disk is sound");
        journal.close().expect("the disk is sound");
    }
}
