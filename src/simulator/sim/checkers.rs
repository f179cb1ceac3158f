//! Checks the invariants I1 to I11 after every turn, write and message of every node.
//!
//! The checkers see every node at once and remember the whole past: the entry that was written under each log id, the
//! committed entries, the leaders, the votes, and the required content of each disk. They judge durability by the
//! completed operations of the simulated disks, never by a node's own view, and do not depend on how a node makes its
//! decisions.
//!
//! An entry is identified by its log id and the checksum of its record. That depends on the previous entry, so two logs
//! with the same checksum at one index are equal up to there, and one comparison is enough.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use raftctl_kv::codec::entry::decode_config;
use raftctl_kv::codec::record::LINK_ORIGIN;
use raftctl_kv::codec::{Kind, PeerMessage, RECORD_HEADER_BYTES, RecordHeader, WriteBatch};
use raftctl_raft::message::AppendOutcome;
use raftctl_raft::quorum::{Tally, overlap, reached, tally};
use raftctl_raft::{
    Config, HardState, Index, InvitationId, LogId, Message, NodeId, Role, SnapshotMeta, StorageId, Term, Time,
};
use raftctl_replica::{Outputs, Replica};
use raftctl_storage::Recovered;

use super::admissions::Admissions;
use super::script::Violation;

pub type Checked = Result<(), Violation>;

/// One entry as a log holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    pub term: Term,
    /// Checksum of the record, which depends on all records before it.
    pub check: u32,
}

/// An entry that some node has written or was about to write.
#[derive(Clone, Debug)]
struct Known {
    slot: Slot,
    link: u32,
    kind: Kind,
    payload: Bytes,
    config: Option<Arc<Config>>,
    /// Time at which the checkers first saw it, in the turn in which its leader made it.
    since: Time,
}

/// What is known to be committed.
#[derive(Clone, Copy, Debug)]
struct Committed {
    slot: Slot,
    /// Term of the node that was first seen to have committed it.
    commit_term: Term,
}

/// Hard state and log on a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Stored {
    hard_state: HardState,
    log: Vec<Slot>,
}

/// One node as the checkers see it.
#[derive(Clone, Debug, Default)]
pub(super) struct ObservedNode {
    /// The log as the running node has it.
    log: Vec<Slot>,
    /// What the disk is known to have completed.
    stored: Stored,
    /// While the node is down: the states that its disk may have, one after each write of a group that was cut short.
    possible: Vec<Stored>,
    /// Entries that damage has removed from the log. They were durable once, and were acknowledged (R66).
    lost: BTreeMap<usize, Slot>,
    /// It holds less than it has acknowledged, until the log is repaired (R64).
    is_recovering: bool,
    role: Role,
    term: Term,
    commit: Index,
    applied: Index,
    /// Index of the configuration in force after the last turn, and that configuration.
    config: Index,
    in_force: Option<Arc<Config>>,
}

/// The whole past of all nodes, as far as an invariant needs it.
#[derive(Debug, Default)]
pub struct Checkers {
    /// The true time.
    pub now: Time,
    /// Whether states are damaged on purpose, and judged elsewhere.
    pub(super) tolerates_wrong_states: bool,
    nodes: Vec<ObservedNode>,
    /// By index, every entry ever seen there.
    known: Vec<Vec<Known>>,
    /// Places in `known` that have configurations.
    config_places: BTreeSet<usize>,
    committed: Vec<Committed>,
    leaders: BTreeMap<Term, NodeId>,
    votes: BTreeMap<(NodeId, Term), NodeId>,
    /// The member whose directory was copied, and the place of the copy in `nodes`. The votes of copies are checked
    /// only when a candidate wins with them.
    copied: Option<(NodeId, usize)>,
    votes_of_copies: BTreeSet<(Term, NodeId)>,
    /// Digest of the state machine, by applied index.
    states: Vec<Option<u64>>,
    admissions: Admissions,
}

impl Checkers {
    /// Adds a node.
    pub fn add_node(&mut self) {
        self.nodes.push(ObservedNode::default());
    }

    /// Records that the machine at `at` in `nodes` has a copy of the directory of `id`.
    pub fn note_copied_directory(&mut self, id: NodeId, at: usize) {
        self.copied = Some((id, at));
    }

    /// The storage id that the newest committed configuration has for a member, and the entry that registered it.
    pub fn registration(&self, id: NodeId) -> Option<(Index, StorageId)> {
        let slot = |place: usize| self.committed.get(place).map(|committed| committed.slot);
        let (mut since, config) = self.newest_config(self.committed.len(), slot)?;
        let storage = config.member(id)?.storage;
        while let Some((at, before)) = self.newest_config(place(since), slot)
            && before.member(id).is_some_and(|member| member.storage == storage)
        {
            since = at;
        }
        Some((since, storage))
    }

    /// Whether a node holds this committed entry durably.
    pub fn holds(&self, id: NodeId, index: Index) -> bool {
        let slot = self.committed.get(place(index)).map(|committed| committed.slot);
        slot.is_some() && self.observed(id).any(|node| node.stored.log.get(place(index)).copied() == slot)
    }

    /// The newest configuration on a node's disk. Another entry may have been committed in its place.
    pub(super) fn stored_config(&self, id: NodeId) -> Option<Arc<Config>> {
        let log = &self.observed(id).next()?.stored.log;
        self.newest_config(log.len(), |place| log.get(place).copied()).map(|(_, config)| config)
    }

    /// The first node that has led this term.
    pub(super) fn first_leader(&self, term: Term) -> Option<NodeId> {
        self.leaders.get(&term).copied()
    }

    /// Whether a node holds this entry durably.
    pub fn has_entry(&self, id: NodeId, entry: LogId) -> bool {
        let holds =
            |node: &ObservedNode| node.stored.log.get(place(entry.index)).is_some_and(|slot| slot.term == entry.term);
        entry == LogId::ZERO || self.observed(id).any(holds)
    }

    /// What is known about a machine, for `note_restored_disk`.
    pub(super) fn observed_at(&self, at: usize) -> ObservedNode {
        ObservedNode { role: Role::Follower, applied: Index(0), ..self.nodes[at].clone() }
    }

    /// The disk of a stopped node goes back to an image. Its entries still count as held, and its votes are checked like
    /// those of a copy. Returns the term that the node had.
    pub(super) fn note_restored_disk(&mut self, at: usize, id: NodeId, image: ObservedNode) -> Term {
        let before = std::mem::replace(&mut self.nodes[at], image);
        let node = &mut self.nodes[at];
        let missing = before.stored.log.into_iter().enumerate();
        node.lost.extend(before.lost);
        node.lost.extend(missing.filter(|(place, slot)| node.stored.log.get(*place) != Some(slot)));
        self.note_copied_directory(id, at);
        before.term
    }

    /// The nodes that run as this member: two if its directory was copied.
    fn observed(&self, id: NodeId) -> impl Iterator<Item = &ObservedNode> {
        let original = usize::try_from(id.0).expect("nodes are few").checked_sub(1);
        let copy = self.copied.filter(|(copied, _)| *copied == id).map(|(_, at)| at);
        [original, copy].into_iter().flatten().filter_map(|at| self.nodes.get(at))
    }

    /// Records the newest entry version that a node understands.
    pub fn note_entry_version(&mut self, id: NodeId, version: u16) {
        self.admissions.note_entry_version(id, version);
    }

    /// Checks an answer to a joining node: this invitation has admitted it (R113).
    pub fn check_admission(&mut self, invitation: InvitationId, id: NodeId) -> Checked {
        self.admissions.check_admission(invitation, id)
    }

    /// The newest committed configuration, and every later one that any node has or had in its log. No other one can be
    /// in force until the next one is proposed.
    pub fn possible_configs(&self) -> Vec<Arc<Config>> {
        let count = self.committed.len();
        let committed = self.newest_config(count, |place| Some(self.committed[place].slot));
        let open = self.config_places.range(count..).flat_map(|place| &self.known[*place]);
        let open = open.filter_map(|known| known.config.clone());
        committed.map(|(_, config)| config).into_iter().chain(open).collect()
    }

    /// The configuration that was committed under this log id. Term 0 matches every term, because a node that has
    /// compacted the entry does not know its term.
    pub fn committed_config(&self, id: LogId) -> Option<Arc<Config>> {
        let is_meant = |term: Term| term == id.term || id.term == Term(0);
        let slot = self.committed.get(place(id.index)).filter(|committed| is_meant(committed.slot.term))?.slot;
        self.known[place(id.index)].iter().find(|known| known.slot == slot)?.config.clone()
    }

    /// The newest configuration among the first entries of a log.
    fn newest_config(&self, count: usize, slot: impl Fn(usize) -> Option<Slot>) -> Option<(Index, Arc<Config>)> {
        self.config_places.range(..count).rev().find_map(|place| {
            let here = slot(*place)?;
            let known = self.known[*place].iter().find(|known| known.slot == here)?;
            Some((Index(*place as u64 + 1), known.config.clone()?))
        })
    }

    /// The configurations in a node's log from index `from` on.
    fn configs_since(&self, at: usize, from: Index) -> Vec<Arc<Config>> {
        let log = &self.nodes[at].log;
        let places = self.config_places.range(place(from).min(log.len())..log.len());
        let here = places.filter_map(|place| self.known[*place].iter().find(|known| known.slot == log[*place]));
        here.filter_map(|known| known.config.clone()).collect()
    }

    fn config_of(&self, at: usize) -> Option<(Index, Arc<Config>)> {
        let log = &self.nodes[at].log;
        self.newest_config(log.len(), |place| log.get(place).copied())
    }

    /// The highest index at which any node has ever written an entry.
    pub fn written_to(&self) -> Index {
        Index(self.known.len() as u64)
    }

    /// Index of the newest entry that any node was seen to have committed.
    pub fn committed(&self) -> Index {
        Index(self.committed.len() as u64)
    }

    /// The committed entries with kind and payload, in order.
    pub fn committed_entries(&self) -> impl Iterator<Item = (LogId, Kind, &Bytes)> {
        self.committed.iter().enumerate().map(|(at, committed)| {
            let known = self.known[at].iter().find(|known| known.slot == committed.slot);
            let known = known.expect("what is committed was written");
            (LogId { term: known.slot.term, index: Index(at as u64 + 1) }, known.kind, &known.payload)
        })
    }

    /// The true time at which a committed entry was proposed.
    pub fn proposed(&self, index: Index) -> Time {
        let slot = self.committed[place(index)].slot;
        let known = self.known[place(index)].iter().find(|known| known.slot == slot);
        known.expect("what is committed was written").since
    }

    /// Payload of a committed entry.
    pub fn committed_payload(&self, id: LogId) -> Option<&Bytes> {
        let committed = self.committed.get(place(id.index))?;
        let known = self.known[place(id.index)].iter().find(|known| known.slot == committed.slot)?;
        (committed.slot.term == id.term).then_some(&known.payload)
    }

    /// Checks what a node found when it opened its disk: all completed writes, and perhaps some of those under way
    /// (R61, R62). If the log `was_cut` because of damage, entries may be missing, but each one that is there must have
    /// been written by some node.
    pub fn check_start(&mut self, at: usize, id: NodeId, found: &Recovered, was_cut: bool) -> Checked {
        self.note_records(id, found.tail.iter())?;
        let log = self.found_log(id, found, &found.tail)?;
        let node = &mut self.nodes[at];
        let is_first = node.stored.log.is_empty();
        let found_state = Stored { hard_state: found.hard_state, log };
        if !is_first {
            let possible = std::mem::take(&mut node.possible);
            // The start installs a received snapshot if the log lacks the last entry that it covers (R86).
            let last = found.snapshot.as_ref().map_or(LogId::ZERO, |loaded| loaded.meta.last);
            let is_snapshot = last.index.0 == found_state.log.len() as u64
                && node.stored.log.get(place(last.index)) != found_state.log.last();
            check_recovery(id, &node.stored, &possible, &found_state, is_snapshot || was_cut)?;
        }
        let mut lost = std::mem::take(&mut node.lost);
        if was_cut {
            let missing = node.stored.log.iter().enumerate();
            let missing = missing.filter(|(place, slot)| found_state.log.get(*place) != Some(*slot));
            lost.extend(missing.map(|(place, slot)| (place, *slot)));
        }
        let hint = place(found.commit_hint.next());
        let agrees = (0..hint).all(|place| {
            self.committed.get(place).is_some_and(|committed| found_state.log.get(place) == Some(&committed.slot))
        });
        hold(is_first || agrees, "I5 state-machine safety", || {
            format!("{id} found {} to be committed, which is not what was committed", found.commit_hint)
        })?;
        *node = ObservedNode {
            log: found_state.log.clone(),
            term: found.hard_state.term,
            stored: found_state,
            commit: found.commit_hint,
            lost,
            is_recovering: found.is_recovering,
            ..ObservedNode::default()
        };
        self.note_vote(id, found.hard_state)
    }

    /// A node went down while it wrote `cut_short`. Any prefix of that may be on its disk.
    pub fn note_stop(&mut self, at: usize, cut_short: &[WriteBatch]) {
        let node = &mut self.nodes[at];
        let mut state = node.stored.clone();
        node.possible.clear();
        if let Some(newest) = cut_short.iter().filter_map(|batch| batch.hard_state).next_back() {
            // A group writes only its newest hard state, and writes it first.
            state.hard_state = newest;
            node.possible.push(state.clone());
        }
        for batch in cut_short {
            apply_batch(&self.committed, &mut state.log, batch);
            node.possible.push(state.clone());
        }
        (node.role, node.applied) = (Role::Follower, Index(0));
    }

    /// Checks a node that ends its repair: it must hold every committed entry that it had acknowledged (R64). Entries
    /// that its snapshot covers count as held, because the snapshot is durable before the log.
    fn check_repaired(&mut self, at: usize, id: NodeId, covered: Index) -> Checked {
        let node = &mut self.nodes[at];
        node.is_recovering = false;
        for (place, slot) in std::mem::take(&mut node.lost) {
            let is_committed = self.committed.get(place).is_some_and(|committed| committed.slot == slot);
            let is_there = place < usize::try_from(covered.0).expect("simulated logs fit in memory")
                || node.stored.log.get(place) == Some(&slot);
            hold(!is_committed || is_there, "R64 repair", || {
                format!("{id} ends its repair without the committed entry at {}", Index(place as u64 + 1))
            })?;
        }
        Ok(())
    }

    /// A node got a new disk. Entries on the old one still count as held, because a minority may lose its disks.
    pub fn note_wiped_disk(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        (node.role, node.applied) = (Role::Follower, Index(0));
    }

    /// Checks a group of writes that a disk has completed (I7, I11).
    pub fn check_completed_writes(&mut self, at: usize, id: NodeId, batches: &[WriteBatch]) -> Checked {
        let node = &mut self.nodes[at];
        let before = node.stored.hard_state;
        for batch in batches {
            if let Some(hard_state) = batch.hard_state {
                node.stored.hard_state = hard_state;
            }
            apply_batch(&self.committed, &mut node.stored.log, batch);
        }
        let now = node.stored.hard_state;
        let newest = node.stored.log.last().map_or(Term(0), |slot| slot.term);
        hold(now.term >= before.term, "I6 monotonic", || format!("the durable term of {id} fell to {}", now.term))?;
        hold(now.term >= newest, "I11 bounds", || {
            format!("{id} holds an entry of term {newest} durably, but only term {}", now.term)
        })?;
        self.note_vote(id, now)
    }

    /// Checks a node after its turn. `out` still has the write of the turn.
    pub fn check_turn(&mut self, at: usize, replica: &Replica, out: &Outputs) -> Checked {
        let core = replica.core();
        let id = core.id();
        if out.fatal.is_some() {
            // The node has ended. Whatever it did without an output has no effect.
            return Ok(());
        }
        if let Some(write) = &out.write {
            self.note_write(at, id, core.role(), core.term(), write)?;
        }
        let node = &mut self.nodes[at];
        let (term, commit, applied) = (core.term(), core.commit(), Index(replica.map().applied()));
        hold(term >= node.term && commit >= node.commit && applied >= node.applied, "I6 monotonic", || {
            format!("term, commit or applied of {id} fell")
        })?;
        let last = node.log.len() as u64;
        hold(core.last().index.0 == last && applied <= commit && commit.0 <= last, "I11 bounds", || {
            format!("{id} applied {applied}, committed {commit}, holds {last}")
        })?;
        let durable = core.durable();
        let newest = place(durable);
        let covered = core.snapshot().map_or(Index(0), |meta| meta.last.index);
        let is_there = node.stored.log.get(newest) == node.log.get(newest) || durable <= covered;
        hold(is_there || durable == Index(0), "I8 durable commit", || {
            format!("{id} believes that its log is durable up to {durable}, but its disk holds something else")
        })?;
        hold(applied <= durable, "I11 bounds", || format!("{id} applied {applied}, durable only {durable}"))?;
        let became_leader = core.role() == Role::Leader && (node.role != Role::Leader || node.term != term);
        let (commit_before, applied_before) = (node.commit, node.applied);
        let config_before = std::mem::replace(&mut node.config, core.config_index());
        let in_force_before = node.in_force.replace(Arc::clone(core.config()));
        let leads_same_term = core.role() == Role::Leader && node.role == Role::Leader && node.term == term;
        (node.role, node.term, node.commit, node.applied) = (core.role(), term, commit, applied);
        self.check_config(at, id, core.config_index(), core.config())?;
        if leads_same_term && core.config_index() > config_before {
            self.check_change(at, id, config_before)?;
        }
        if self.nodes[at].is_recovering && !core.is_recovering() {
            self.check_repaired(at, id, covered)?;
        }
        hold(!core.is_recovering() || core.role() == Role::Follower, "R64 repair", || {
            format!("{id} is a {} while it holds less than it has acknowledged", core.role())
        })?;
        if became_leader {
            self.check_new_leader(at, id, term)?;
        }
        if commit > commit_before {
            let own = self.nodes[at].log[place(commit)].term;
            hold(core.role() != Role::Leader || became_leader || own == term, "R47 own term", || {
                format!("{id} leads term {term} and commits {commit}, of term {own}, by counting copies")
            })?;
            let configs_in_force = self.configs_since(at, config_before).into_iter().chain(in_force_before).collect();
            self.check_commit(at, id, term, (commit_before, commit), configs_in_force)?;
        }
        if applied > applied_before && !self.tolerates_wrong_states {
            self.check_state(id, applied, state_sum(replica))?;
        }
        Ok(())
    }

    /// Checks a message that leaves a node: its disk must hold what votes and acknowledgements vouch for (R53).
    pub fn check_message(&mut self, at: usize, message: &PeerMessage) -> Checked {
        let envelope = &message.envelope;
        let ObservedNode { stored, is_recovering, .. } = &self.nodes[at];
        match &envelope.message {
            Message::Vote(_) if *is_recovering => Err(abstainer(envelope.from, "asks for votes")),
            Message::VoteReply(reply) if *is_recovering && reply.refused.is_none() => {
                Err(abstainer(envelope.from, "gives a vote"))
            }
            Message::Vote(vote) if !vote.pre => hold(stored.hard_state.term >= vote.asked, "R15 vote request", || {
                format!("{} asks for votes in term {} before its disk holds that", envelope.from, vote.asked)
            }),
            Message::VoteReply(reply) if !reply.pre && reply.refused.is_none() => {
                let HardState { term, vote } = stored.hard_state;
                let is_covered = term > reply.asked || term == reply.asked && vote == Some(envelope.to);
                hold(is_covered, "R53 durable before said", || {
                    format!("{} grants a vote in term {} that its disk does not hold", envelope.from, reply.asked)
                })?;
                // The disk may hold a later term instead of this vote. That covers the vote, and the vote counts.
                self.note_vote(envelope.from, HardState { term: reply.asked, vote: Some(envelope.to) })
            }
            Message::AppendReply(reply) => {
                hold(stored.hard_state.term >= envelope.term, "R53 durable before said", || {
                    format!("{} answers in term {} before its disk holds that", envelope.from, envelope.term)
                })?;
                let AppendOutcome::Ack { index } = &reply.outcome else { return Ok(()) };
                if stored.hard_state.term > envelope.term {
                    // A leader of a later term may have replaced these entries before they were written. A majority
                    // elected that leader without them, so they cannot be committed any more, even if the old leader
                    // counts this reply.
                    return Ok(());
                }
                hold(stored.log.len() as u64 >= index.0, "R53 durable before said", || {
                    format!("{} acknowledges {index}, its disk holds {}", envelope.from, stored.log.len())
                })?;
                let still_leads = |one: &ObservedNode| one.role == Role::Leader && one.term == envelope.term;
                let is_equal = |one: &ObservedNode| one.log.get(place(*index)) == stored.log.get(place(*index));
                let is_true = self.observed(envelope.to).all(|leader| !still_leads(leader) || is_equal(leader));
                hold(is_true || *index == Index(0), "I9 progress truth", || {
                    format!("{} acknowledges {index}, but holds another entry there than its leader", envelope.from)
                })
            }
            _ => Ok(()),
        }
    }

    /// Whether two nodes have the same newest entry, and so the same log.
    pub fn same_logs(&self, one: usize, other: usize) -> bool {
        let (one, other) = (&self.nodes[one].log, &self.nodes[other].log);
        one.len() == other.len() && one.last() == other.last()
    }

    fn note_write(&mut self, at: usize, id: NodeId, role: Role, term: Term, write: &WriteBatch) -> Checked {
        let before = &self.nodes[at];
        let leads_same_term = role == Role::Leader && before.role == Role::Leader && before.term == term;
        if let Some(from) = write.truncate_from {
            hold(!leads_same_term, "I2 leader append-only", || {
                format!("{id} drops its own log from {from} while it leads")
            })?;
            hold(from > before.commit, "I2 committed immutable", || {
                format!("{id} drops its log from {from}, and has committed up to {}", before.commit)
            })?;
        }
        if let Some(meta) = &write.reset_to {
            self.check_reset(at, id, meta)?;
        }
        self.note_records(id, write.records.iter())?;
        apply_batch(&self.committed, &mut self.nodes[at].log, write);
        Ok(())
    }

    /// R86: a node gives up its log only for a snapshot of committed entries, and only if the log lacks the last of
    /// them.
    fn check_reset(&self, at: usize, id: NodeId, meta: &SnapshotMeta) -> Checked {
        let last = place(meta.last.index);
        let slot = Slot { term: meta.last.term, check: meta.link };
        let is_committed = self.committed.get(last).is_some_and(|committed| committed.slot == slot);
        hold(is_committed, "I5 state-machine safety", || {
            format!("{id} installs a snapshot of {}, which is not committed", meta.last)
        })?;
        hold(self.nodes[at].log.get(last) != Some(&slot), "R86 suffix", || {
            format!("{id} gives up a log that holds {}, where its snapshot ends", meta.last)
        })
    }

    /// I3: a log id names one entry with one entry before it, in every log that is ever written.
    fn note_records<'a>(&mut self, id: NodeId, records: impl Iterator<Item = &'a Bytes>) -> Checked {
        for slice in records {
            for (header, record) in split(slice) {
                let place = place(header.id.index);
                if self.known.len() <= place {
                    self.known.resize_with(place + 1, Vec::new);
                }
                let slot = Slot { term: header.id.term, check: header.check };
                let here = &mut self.known[place];
                match here.iter().find(|known| known.slot.term == slot.term) {
                    Some(known) => {
                        hold(known.slot == slot && known.link == header.link, "I3 log matching", || {
                            format!("{id} holds another entry as {} than the one that had this log id", header.id)
                        })?;
                    }
                    None => {
                        let payload = record.slice(RECORD_HEADER_BYTES..);
                        let config = (header.kind == Kind::Config).then(|| {
                            let (config, _) = decode_config(&payload).expect("configurations can be read");
                            Arc::new(config)
                        });
                        if config.is_some() {
                            self.config_places.insert(place);
                        }
                        let since = self.now;
                        here.push(Known { slot, link: header.link, kind: header.kind, payload, config, since });
                    }
                }
            }
        }
        Ok(())
    }

    /// The whole log that a node found: the newest records from its disk, and the entries before them from the memory
    /// of the checkers.
    fn found_log(&self, id: NodeId, found: &Recovered, records: &[Bytes]) -> Result<Vec<Slot>, Violation> {
        let mut slots = Vec::with_capacity(found.entries.lengths.len());
        let mut check = found.last_check;
        if let Some(first) = records.first() {
            (_, check) = RecordHeader::peek_chain(first).expect("recovery hands over whole records");
        }
        for index in (found.entries.first.0..found.tail_first.0).rev() {
            let term = found.entries.term_at(Index(index)).expect("the entries cover the log");
            let known = self.known.get(place(Index(index))).into_iter().flatten();
            let mut matching = known.filter(|known| known.slot == Slot { term, check });
            let Some(known) = matching.next() else {
                let what =
                    format!("{id} found {} on its disk, which nobody wrote", LogId { index: Index(index), term });
                return Err(Violation { rule: "I3 log matching", what });
            };
            slots.push(known.slot);
            check = known.link;
        }
        slots.reverse();
        let base = found.before_first;
        let covered = self.committed.get(..place(base.index.next())).unwrap_or_default();
        let goes_on = match covered.last() {
            Some(committed) => committed.slot == Slot { term: base.term, check },
            None => check == LINK_ORIGIN && base == LogId::ZERO,
        };
        hold(goes_on, "I3 log matching", || format!("the log that {id} found does not continue after {base}"))?;
        slots.splice(0..0, covered.iter().map(|committed| committed.slot));
        let tail = records.iter().flat_map(split);
        slots.extend(tail.map(|(header, _)| Slot { term: header.id.term, check: header.check }));
        Ok(slots)
    }

    /// I7: a node votes once in each term, whatever crashes come between.
    fn note_vote(&mut self, id: NodeId, HardState { term, vote }: HardState) -> Checked {
        let Some(candidate) = vote else { return Ok(()) };
        if self.copied.is_some_and(|(copied, _)| copied == id) {
            self.votes_of_copies.insert((term, candidate));
            return Ok(());
        }
        let first = *self.votes.entry((id, term)).or_insert(candidate);
        hold(first == candidate, "I7 one vote", || format!("{id} voted for {first} and for {candidate} in term {term}"))
    }

    /// R71, R74: the newest configuration in a log is in force, from its append until it is truncated.
    fn check_config(&self, at: usize, id: NodeId, index: Index, in_force: &Config) -> Checked {
        let newest = self.config_of(at);
        let is_so = newest.as_ref().is_some_and(|(at, config)| *at == index && **config == *in_force);
        hold(is_so, "R71 configuration", || {
            let says = newest.map_or_else(|| "nobody".to_owned(), |(at, config)| format!("{config}, at {at}"));
            format!("{id} uses the configuration {in_force}, at {index}, but the newest in its log is {says}")
        })
    }

    /// R72, R73: a leader appends a new configuration only when the one before and an entry of its own term are
    /// committed, and at most one in a turn.
    fn check_change(&self, at: usize, id: NodeId, before: Index) -> Checked {
        let ObservedNode { log, commit, term, .. } = &self.nodes[at];
        let is_own = log.get(place(*commit)).is_some_and(|slot| slot.term == *term);
        let is_one = self.configs_since(at, before).len() <= 2;
        hold(is_own && is_one && before <= *commit, "R72 one change", || {
            format!("{id} changes the configuration of {before}, and has committed {commit}")
        })
    }

    /// Checks I1 and I4, and that a quorum has voted for the leader (R80).
    fn check_new_leader(&mut self, at: usize, id: NodeId, term: Term) -> Checked {
        let first = *self.leaders.entry(term).or_insert(id);
        hold(first == id, "I1 election safety", || format!("{first} and {id} both led term {term}"))?;
        let (_, config) = self.config_of(at).expect("a leader has a configuration");
        let ballot = |voter: NodeId| {
            let is_copied = self.copied.is_some_and(|(copied, _)| copied == voter);
            let is_given = is_copied && self.votes_of_copies.contains(&(term, id));
            is_given.then_some(true).or_else(|| self.votes.get(&(voter, term)).map(|candidate| *candidate == id))
        };
        let alone = config.witness().map(|_| id);
        hold(tally(&config, alone, ballot) == Tally::Won, "R80 quorum of votes", || {
            format!("{id} leads term {term} without the votes of a quorum of {config}")
        })?;
        let earlier = self.committed.iter().rposition(|committed| committed.commit_term < term);
        let Some(newest) = earlier else { return Ok(()) };
        let log = &self.nodes[at].log;
        hold(log.get(newest) == Some(&self.committed[newest].slot), "I4 leader completeness", || {
            let index = Index(newest as u64 + 1);
            let term_of = self.committed[newest].slot.term;
            format!("{id} leads term {term} without the committed entry {}", LogId { index, term: term_of })
        })
    }

    /// I5 and I8: all nodes commit the same entries, and a quorum holds newly committed ones durably. It is a quorum of
    /// one of the `configs_in_force` during the turn, since the turn may have replaced or truncated a configuration.
    fn check_commit(
        &mut self,
        at: usize,
        id: NodeId,
        commit_term: Term,
        (from, to): (Index, Index),
        configs_in_force: Vec<Arc<Config>>,
    ) -> Checked {
        let log = &self.nodes[at].log;
        let known_to = self.committed.len().min(place(to.next()));
        if let Some(newest) = known_to.checked_sub(1).filter(|newest| *newest >= place(from.next())) {
            let slot = self.committed[newest].slot;
            hold(log[newest] == slot, "I5 state-machine safety", || {
                let mine = LogId { index: Index(newest as u64 + 1), term: log[newest].term };
                format!("{id} committed {mine}, but another entry, of term {}, was committed there before", slot.term)
            })?;
        }
        if place(to) < self.committed.len() {
            return Ok(());
        }
        let newest = log[place(to)];
        let holds = |voter: NodeId| {
            let has_held = |node: &ObservedNode| {
                node.stored.log.get(place(to)) == Some(&newest) || node.lost.get(&place(to)) == Some(&newest)
            };
            u8::from(self.observed(voter).any(has_held))
        };
        let is_held = configs_in_force.iter().any(|config| reached(config, config.witness().map(|_| id), holds) == 1);
        hold(is_held, "I8 durable commit", || {
            format!("{id} committed {}, which no quorum holds durably", LogId { index: to, term: newest.term })
        })?;
        let known_to = self.committed.len();
        let news = log[known_to..place(to.next())].iter().map(|slot| Committed { slot: *slot, commit_term });
        self.committed.extend(news);
        self.check_succession(known_to)
    }

    /// I10: each quorum of a committed configuration shares a node with each quorum of the next one.
    fn check_succession(&mut self, from: usize) -> Checked {
        for place in self.config_places.range(from.max(1)..self.committed.len()) {
            let slot = |place: usize| Some(self.committed[place].slot);
            let Some((at, config)) = self.newest_config(place + 1, slot) else { continue };
            if at != Index(*place as u64 + 1) {
                continue;
            }
            let Some((_, before)) = self.newest_config(*place, slot) else { continue };
            hold(overlap(&before, &config), "I10 configurations overlap", || {
                format!("a quorum of {config} at {at} may share no node with one of the previous configuration")
            })?;
            self.admissions.check_succession(&before, &config, at)?;
        }
        Ok(())
    }

    /// I5: equal state at equal applied index.
    fn check_state(&mut self, id: NodeId, applied: Index, sum: u64) -> Checked {
        let place = place(applied);
        if self.states.len() <= place {
            self.states.resize(place + 1, None);
        }
        let first = *self.states[place].get_or_insert(sum);
        hold(first == sum, "I5 state-machine safety", || {
            format!("the state of {id} at {applied} is not the one that another node had there")
        })
    }
}

/// Digest of all replicated state: the map, how much of its past is known, the sessions and the log time.
fn state_sum(replica: &Replica) -> u64 {
    let machine = replica.machine();
    let history = machine.map().history();
    let past =
        [history.dropped_to(), history.compacted_to(), history.deletions().map_or(0, |known| known.complete_after())];
    let past = past.iter().fold(history.len() as u64, |past, number| past.rotate_left(13) ^ number);
    let state = machine.map().sum().rotate_left(21) ^ machine.sessions().sum().rotate_left(42) ^ machine.log_time_ms();
    state ^ past.rotate_left(11)
}

/// R61, R62: a disk holds all completed writes, and a prefix of those that were cut short.
fn check_recovery(id: NodeId, stored: &Stored, possible: &[Stored], found: &Stored, is_snapshot: bool) -> Checked {
    let states: Vec<&Stored> = core::iter::once(stored).chain(possible).collect();
    let is_one = states.contains(&found);
    let is_installed = is_snapshot && states.iter().any(|state| state.hard_state == found.hard_state);
    let is_between = states.windows(2).any(|pair| {
        let (old, new) = (pair[0], pair[1]);
        let kept = old.log.iter().zip(&new.log).take_while(|(old, new)| old == new).count();
        new.hard_state == found.hard_state && found.log.len() >= kept && new.log.starts_with(&found.log)
    });
    hold(is_one || is_between || is_installed, "R61 recovery", || {
        let ends: Vec<String> = states.iter().map(|state| describe(state)).collect();
        format!("{id} found {}, but its disk must hold one of: {}", describe(found), ends.join("; "))
    })
}

fn describe(state: &Stored) -> String {
    let HardState { term, vote } = state.hard_state;
    let voted = vote.map_or_else(|| "nobody".to_owned(), |id| id.to_string());
    let last =
        state.log.last().map_or(LogId::ZERO, |slot| LogId { term: slot.term, index: Index(state.log.len() as u64) });
    format!("a log up to {last}, term {term}, voted for {voted}")
}

fn apply_batch(committed: &[Committed], log: &mut Vec<Slot>, batch: &WriteBatch) {
    if let Some(meta) = &batch.reset_to {
        let covered = place(meta.last.index.next()).min(committed.len());
        *log = committed[..covered].iter().map(|committed| committed.slot).collect();
    }
    if let Some(from) = batch.truncate_from {
        log.truncate(place(from));
    }
    for slice in &batch.records {
        log.extend(split(slice).map(|(header, _)| Slot { term: header.id.term, check: header.check }));
    }
}

/// The records of a slice. A record header has only the lower half of its index, which is all of it in logs as short as
/// the simulated ones.
fn split(slice: &Bytes) -> impl Iterator<Item = (RecordHeader, Bytes)> {
    let mut at = 0;
    core::iter::from_fn(move || {
        if at >= slice.len() {
            return None;
        }
        let header = RecordHeader::peek(&slice[at..], Index(0)).expect("slices hold whole records");
        let record = slice.slice(at..at + header.total_bytes());
        at += header.total_bytes();
        Some((header, record))
    })
}

/// Place of an index in a list that begins with index 1.
fn place(index: Index) -> usize {
    usize::try_from(index.0).expect("simulated logs fit in memory").saturating_sub(1)
}

fn abstainer(id: NodeId, does: &str) -> Violation {
    Violation { rule: "R64 repair", what: format!("{id} {does} while it holds less than it has acknowledged") }
}

pub(super) fn hold(fact: bool, rule: &'static str, what: impl FnOnce() -> String) -> Checked {
    if fact { Ok(()) } else { Err(Violation { rule, what: what() }) }
}
