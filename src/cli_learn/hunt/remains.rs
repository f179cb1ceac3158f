//! Writes the nodes of a story as the directories of real nodes: log, term and vote as they were on the disk, and the
//! log of the process.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::Path;

use bytes::BytesMut;
use raftctl_kv::codec::entry::encode_command;
use raftctl_kv::codec::{Kind, Settings, WriteBatch, append_record};
use raftctl_kv::state_machine::{Command, Operation};
use raftctl_observe::{Level, format_line};
use raftctl_raft::{ClusterId, Config, HardState, Index, LogId, Member, NodeId, Rules, StorageId, Term, WriteSeq};
use raftctl_storage::bootstrap::{self, Bootstrap};
use raftctl_storage::layout::{self, NodeFile, SEGMENT_SIZE_BYTES_MIN, StorageSection, SyncMode};
use raftctl_storage::{Journal, JournalOptions};
use raftctl_story::{State, Story, What};

/// Time at which every story begins, in milliseconds since 1970: the 5th of January 2026, at nine.
const BEGAN_MS: u64 = 1_767_603_600_000;

/// Values that clients wrote, one after the other.
const VALUES: [&str; 12] =
    ["red", "green", "blue", "amber", "violet", "white", "black", "orange", "silver", "brown", "pink", "yellow"];

/// A node at the end of a story.
#[derive(Clone, Debug, Default)]
pub(super) struct Remains {
    state: State,
    log: Vec<EntryId>,
    /// The lines of its text log, with their times.
    log_lines: Vec<(u64, String)>,
}

/// Identifies an entry. The term is not enough: in a broken cluster, two leaders of one term may create different
/// entries at the same index, but not at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EntryId {
    at_us: u64,
    term: u64,
}

/// The value that each command writes, by the entry and its index.
type Values = BTreeMap<(EntryId, u64), String>;

/// Follows a story to its end, and returns the final state of each node.
pub(super) fn of(story: &Story) -> BTreeMap<String, Remains> {
    let (mut nodes, mut last_us) = (BTreeMap::<String, Remains>::new(), 0);
    for record in story.records() {
        // The logs of the nodes show milliseconds. Each line gets a time of its own, so that sorted lines have the
        // causes first.
        let at_us = match record.what {
            What::Event { .. } | What::Fault { .. } => record.at_us.max(last_us + 1).next_multiple_of(1_000),
            _ => record.at_us.max(last_us + 1),
        };
        last_us = at_us;
        match record.what {
            What::State(change) => {
                let name = change.node.clone();
                let mut node = nodes.remove(&name).unwrap_or_default();
                node.state.take(change);
                node.update_log(&nodes, at_us);
                nodes.insert(name, node);
            }
            What::Event { node, says, .. } => nodes.entry(node).or_default().log_lines.push((at_us, says)),
            // A process that is killed logs nothing.
            What::Fault { node: Some(node), what, .. } if what == "start" => {
                nodes.entry(node).or_default().log_lines.push((at_us, "started".to_owned()));
            }
            _ => {}
        }
    }
    nodes
}

impl Remains {
    /// Applies the changes of the log. New entries come from the leader if there is one; a leader creates its own.
    fn update_log(&mut self, others: &BTreeMap<String, Remains>, at_us: u64) {
        let mut terms = Vec::new();
        for (last, term) in self.state.runs.iter().flatten() {
            terms.resize(usize::try_from(*last).unwrap_or_default(), *term);
        }
        let same = self.log.iter().zip(&terms).take_while(|(entry, term)| entry.term == **term).count();
        self.log.truncate(same);
        let leader = self.state.leader.as_ref().and_then(|leader| others.get(leader));
        for (place, term) in terms.into_iter().enumerate().skip(same) {
            let has_term = |entry: &&EntryId| entry.term == term;
            let sent = leader.and_then(|leader| leader.log.get(place).filter(has_term));
            let known = || others.values().find_map(|other| other.log.get(place).filter(has_term));
            let is_own = self.state.is_leader();
            let entry = if is_own { None } else { sent.or_else(known) };
            self.log.push(entry.copied().unwrap_or(EntryId { at_us, term }));
        }
    }
}

/// Writes the directory of each node into `directory`.
///
/// # Errors
/// The directory cannot be written.
pub(super) fn write(nodes: &BTreeMap<String, Remains>, directory: &Path) -> io::Result<()> {
    let config = Config::of((1..=nodes.len() as u64).map(member).collect(), Vec::new());
    let values = values(nodes);
    for (id, (name, node)) in (1..).zip(nodes) {
        let place = directory.join(name);
        fs::create_dir_all(&place)?;
        write_data(&place, id, &config, node, &values).map_err(io::Error::other)?;
        file_of(id).write(&place).map_err(io::Error::other)?;
        let time = |at_us: u64| jiff::Timestamp::from_millisecond(wall_ms(at_us).cast_signed()).unwrap_or_default();
        let lines = node.log_lines.iter().map(|(at_us, says)| format_line(time(*at_us), Level::Info, name, says));
        fs::write(layout::node_log(&place), lines.collect::<String>())?;
    }
    Ok(())
}

/// The value of each command, in the order in which the commands were made. No two commands write the same value.
fn values(nodes: &BTreeMap<String, Remains>) -> Values {
    let entries = nodes.values().flat_map(|node| (2..).zip(node.log.windows(2)));
    let commands = entries.filter(|(_, pair)| pair[0].term == pair[1].term);
    let ids: BTreeSet<(EntryId, u64)> = commands.map(|(index, pair)| (pair[1], index)).collect();
    let value = |place: usize| match place / VALUES.len() {
        0 => VALUES[place].to_owned(),
        round => format!("{} {}", VALUES[place % VALUES.len()], round + 1),
    };
    ids.into_iter().enumerate().map(|(place, id)| (id, value(place))).collect()
}

fn wall_ms(at_us: u64) -> u64 {
    BEGAN_MS + at_us / 1_000
}

fn member(id: u64) -> Member {
    let address = format!("127.0.0.1:{}", 7_100 + id);
    Member { id: NodeId(id), name: NodeId(id).to_string(), address, storage: StorageId(u128::from(id) + 100) }
}

fn file_of(id: u64) -> NodeFile {
    let Member { id, name, address, .. } = member(id);
    NodeFile {
        cluster: "hunt".to_owned(),
        cluster_id: ClusterId(7),
        id,
        name,
        listen: address.clone(),
        advertise: address,
        http: None,
        etcd: None,
        peers: BTreeMap::new(),
        storage: StorageSection::default(),
    }
}

/// Writes the data as it was on the disk, without entries that were not written yet.
fn write_data(
    place: &Path,
    id: u64,
    config: &Config,
    node: &Remains,
    values: &Values,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let (config, settings) = (config.clone(), Settings::default());
    let (cluster_id, storage) = (ClusterId(7), member(id).storage);
    let founding = Bootstrap { cluster_id, node: NodeId(id), storage, config, settings, wall_ms: BEGAN_MS };
    bootstrap::bootstrap(place, &founding)?;
    let options =
        JournalOptions { segment_size_bytes: SEGMENT_SIZE_BYTES_MIN, sync: SyncMode::None, rules: Rules::sound() };
    let (mut journal, found) = Journal::open(&layout::data_dir(place), options)?;
    let durable = node.state.durable.unwrap_or_default().min(node.log.len() as u64);
    let (mut records, mut link) = (BytesMut::new(), found.last_check);
    for (index, entry) in (1..=durable).zip(&node.log).skip(1) {
        let before = node.log[index as usize - 2].term;
        let kind = if before == entry.term { Kind::Command } else { Kind::Noop };
        let log_id = LogId::new(index, entry.term);
        link = append_record(&mut records, link, kind, log_id, wall_ms(entry.at_us), |out| {
            if kind == Kind::Command {
                let value = values[&(*entry, index)].clone().into();
                encode_command(&Command { key: b"colour".to_vec(), operation: Operation::Put { value } }, out);
            }
        });
    }
    let vote = node.state.vote.as_deref().and_then(|vote| vote.strip_prefix('n')?.parse().ok()).map(NodeId);
    let batch = WriteBatch {
        seq: WriteSeq(1),
        hard_state: Some(HardState { term: Term(node.state.term.unwrap_or(1)), vote }),
        reset_to: None,
        truncate_from: None,
        records: if durable > 1 { vec![records.freeze()] } else { Vec::new() },
        range: (durable > 1).then_some((Index(2), Index(durable))),
        commit_hint: Index(0),
        compact_to: None,
    };
    // A second write stores the commit index, since only existing entries can be committed.
    let commit_hint = Index(node.state.commit.unwrap_or_default().min(durable));
    let (records, range) = (Vec::new(), None);
    let hint = WriteBatch { seq: WriteSeq(2), hard_state: None, records, range, commit_hint, ..batch.clone() };
    journal.write_group(&[batch, hint])?;
    Ok(journal.close()?)
}

#[cfg(test)]
mod tests {

    use raftctl_learn::RIDDLES;

    use super::super::story_of;
    use super::*;

    #[test]
    fn every_write_has_a_value_of_its_own_and_sorted_lines_keep_their_order() {
        for riddle in RIDDLES.iter() {
            let nodes = of(&story_of(riddle, Rules::without(riddle.rule)).expect("it is told"));
            let values = values(&nodes);
            let distinct: BTreeSet<&String> = values.values().collect();
            assert_eq!(distinct.len(), values.len(), "{}: {values:?}", riddle.title);
            let times: Vec<u64> =
                nodes.values().flat_map(|node| &node.log_lines).map(|(at_us, _)| wall_ms(*at_us)).collect();
            let apart: BTreeSet<&u64> = times.iter().collect();
            assert_eq!(apart.len(), times.len(), "{}: two lines have the same time", riddle.title);
        }
    }
}
