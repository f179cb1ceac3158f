//! Watches: clients that wait for keys to change, and the answers that they get.
//!
//! A watch asks for the changes after a revision. If the history has some, the client is answered at once, so a client
//! that was away misses nothing. Otherwise the watch waits here for the first entry that changes one of its keys, and
//! the answer has all changes of its keys that were applied in the same turn. Writes of other keys cost a waiting watch
//! nothing. It waits for a limited time, and only while this node knows a leader: clients of a node that is cut off
//! must go to another one.
//!
//! Thousands of clients may watch the same keys. A turn answers only some of them; the others share a copy of their
//! changes until a batch answers them, so it does not matter what the history drops meanwhile. A new watch that
//! is already behind has no copy: it depends on the history, as it did on its way here.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use raftctl_kv::api::{
    Answer, ClientId, KEY_SIZE_MAX, KeyChange, Keys, Refused, State, WATCH_BYTES_MAX, WATCH_CHANGES_MAX, WATCH_WAIT_MAX,
};
use raftctl_kv::state_machine::{Change, Entry, History, KeyRange, StateMachine};
use raftctl_kv::watchers::{Past, Watched, WatchedKeys};
use raftctl_raft::{Index, Rule, Rules, Time};

use super::round_robin::RoundRobin;
use crate::answers::{Answers, cost_bytes};

/// Longest time that a watch stays at a node that knows no leader.
const LEADERLESS_WAIT_MAX: Duration = Duration::from_secs(2);

/// The reason with which such a node refuses watches.
const LEADERLESS: &str = "this node has no contact with a leader";

/// Maximum size of all watched keys together, in bytes.
const KEY_BYTES_MAX: usize = 64 << 20;

/// Maximum size of the previous values that a watch reports for one revision, in bytes.
const PREVIOUS_BYTES_MAX: usize = 32 << 20;

/// Maximum size of the changes of one revision in an answer, in bytes; a client takes 160 MiB. Each change and each
/// value count with the most that their numbers add on the wire.
const REVISION_BYTES_MAX: usize = 128 << 20;
const CHANGE_BYTES: usize = 20;
const VALUE_BYTES: usize = 44;

/// Memory of a change in an answer without its key and values, and the memory that one revision may take on any node.
const CHANGE_MEMORY_BYTES: usize = size_of::<KeyChange>() + 64;
const REVISION_MEMORY_BYTES_MIN: usize = 12 << 20;

/// Maximum number of changes that one turn searches for new watches. The other watches wait for the next turn.
/// Otherwise thousands of clients that ask again at the same time would delay this one.
const SEARCHED_CHANGES_MAX: usize = 20_000;

/// Bytes whose copying takes as long as comparing a watch with one change.
const SEARCH_COST_BYTES: usize = 16;

/// A client's request to watch keys.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) client: ClientId,
    pub(crate) request: u64,
    pub(crate) keys: Keys,
    pub(crate) after: Index,
    pub(crate) previous: bool,
}

/// Bytes of memory that one revision may take in an answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct RevisionMemory(usize);

impl Default for RevisionMemory {
    fn default() -> RevisionMemory {
        RevisionMemory(usize::MAX)
    }
}

impl RevisionMemory {
    /// A search and a batch may each build an answer, which is copied once more when it is encoded.
    pub(super) fn of(spare_bytes: u64) -> RevisionMemory {
        RevisionMemory(usize::try_from(spare_bytes / 4).unwrap_or(usize::MAX).max(REVISION_MEMORY_BYTES_MIN))
    }

    fn changes_max(self) -> usize {
        self.0 / CHANGE_MEMORY_BYTES
    }

    /// The first revision among `changes` that a watch lacks, if that has too many changes.
    fn oversized_revision(self, watch: &Watch, changes: &[&Change]) -> Option<u64> {
        let lacking = &changes[changes.partition_point(|change| change.revision <= watch.after.0)..];
        Some(lacking.get(self.changes_max())?.revision).filter(|revision| *revision == lacking[0].revision)
    }
}

/// A watch whose keys have changed, and that another thread answers.
#[derive(Clone, Debug)]
pub(super) struct DueWatch {
    pub(super) watch: Watch,
    /// All changes of its keys from the first one that it lacks up to this index, and perhaps earlier ones. None for a
    /// new watch, whose changes are in the history.
    copy: Option<(Arc<[Change]>, Index)>,
}

impl DueWatch {
    /// Adds the work of searching the history to `cost`.
    pub(super) fn answer(
        &self,
        history: &History,
        applied: Index,
        rules: Rules,
        memory: RevisionMemory,
        cost: &mut usize,
    ) -> Answer {
        let watch = &self.watch;
        if let Some((changes, up_to)) = &self.copy {
            return lacking_changes(watch, changes.iter(), memory, *up_to);
        }
        refusal(watch, history, rules).unwrap_or_else(|| {
            let changes = own_changes(watch, history, || *cost += SEARCH_COST_BYTES);
            page(changes, watch.previous, memory, applied.max(watch.after))
        })
    }
}

/// Watches of the same keys, and changes of these keys in order.
struct Group<'a> {
    watches: Vec<u64>,
    changes: Vec<&'a Change>,
}

/// All watches that wait.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches {
    /// New watches that no turn has looked at yet, each with the end of its wait.
    arriving: RoundRobin<(Time, Watch)>,
    pub(super) due: RoundRobin<DueWatch>,
    by_number: BTreeMap<u64, (Time, Watch)>,
    keys: WatchedKeys<u64>,
    by_end: BTreeSet<(Time, u64)>,
    key_bytes: usize,
    next_number: u64,
    /// Revision up to which all changes were reported to the waiting watches that they concern.
    reported_to: u64,
    leaderless_since: Option<Time>,
    pub(super) memory: RevisionMemory,
}

impl Watches {
    fn len(&self) -> usize {
        self.by_number.len() + self.arriving.len() + self.due.len()
    }

    /// Whether no watch waits for a change.
    fn is_empty(&self) -> bool {
        self.by_number.is_empty()
    }

    /// Whether the next changes that the history drops may be new to the waiting watches.
    #[inline]
    pub(super) fn may_miss(&self, dropped_to: u64) -> bool {
        dropped_to >= self.reported_to && !self.is_empty()
    }

    /// Whether `serve` may look through more changes than these for one watch.
    pub(super) fn would_search_more_than(&self, history: &History, changes: usize) -> bool {
        if self.due.iter().flat_map(|due| &due.copy).any(|(copy, _)| copy.len() > changes) {
            return true;
        }
        if history.len() <= changes {
            return false;
        }
        let due = self.due.iter().filter(|due| due.copy.is_none()).map(|due| &due.watch);
        let new = self.arriving.iter().map(|(_, watch)| watch).chain(due);
        let new = new.map(|watch| watch.after.0).filter(|after| *after >= history.dropped_to());
        let oldest = new.chain((!self.is_empty()).then_some(self.reported_to)).min();
        oldest.is_some_and(|after| history.count_after(after) > changes)
    }

    /// Takes the watches of `other`, none of which waits yet. The caller reports the changes after `reported_to`
    /// next, so watches that need no earlier ones begin to wait now.
    pub(super) fn add_new(&mut self, mut other: Watches, reported_to: u64) {
        assert!(other.is_empty(), "no turn has looked at them");
        self.reported_to = reported_to;
        self.due.prepend(other.due);
        for (end, watch) in other.arriving.drain() {
            match watch.after.0 >= reported_to {
                true => self.push(end, watch),
                false => self.arriving.push(watch.client, (end, watch)),
            }
        }
    }

    fn push(&mut self, end: Time, watch: Watch) {
        let number = self.next_number;
        self.next_number += 1;
        self.key_bytes += key_bytes(&watch.keys);
        self.keys.insert(watched(&watch.keys), number);
        self.by_end.insert((end, number));
        self.by_number.insert(number, (end, watch));
    }

    fn remove(&mut self, number: u64) -> Option<Watch> {
        let (end, watch) = self.by_number.remove(&number)?;
        self.by_end.remove(&(end, number));
        self.key_bytes -= key_bytes(&watch.keys);
        self.keys.remove(watched(&watch.keys), number);
        Some(watch)
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        let of_client = |(number, (_, watch)): (&u64, &(Time, Watch))| (watch.client == client).then_some(*number);
        let numbers: Vec<u64> = self.by_number.iter().filter_map(of_client).collect();
        for number in numbers {
            self.remove(number);
        }
        self.arriving.forget(client);
        self.due.forget(client);
    }

    fn take_all(&mut self) -> Vec<Watch> {
        let numbers: Vec<u64> = self.by_number.keys().copied().collect();
        let mut all: Vec<Watch> = numbers.into_iter().filter_map(|number| self.remove(number)).collect();
        all.extend(self.arriving.drain().map(|(_, watch)| watch));
        all.extend(self.due.drain().map(|due| due.watch));
        all
    }

    fn take_ended(&mut self, now: Time) -> Vec<Watch> {
        let numbers: Vec<u64> =
            self.by_end.iter().take_while(|(end, _)| *end <= now).map(|(_, number)| *number).collect();
        numbers.into_iter().filter_map(|number| self.remove(number)).collect()
    }

    /// Finds the watches whose keys are among `changes`.
    fn find<'a>(&self, changes: impl Iterator<Item = &'a Change>) -> Vec<Group<'a>> {
        let mut found = BTreeMap::new();
        for change in changes {
            self.keys.each_group_watching(change.key(), |watches| {
                let new = || Group { watches: watches.iter().copied().collect(), changes: Vec::new() };
                found.entry(watches.first()).or_insert_with(new).changes.push(change);
            });
        }
        found.into_values().collect()
    }
}

/// What happens to watches in a turn.
impl Watches {
    /// Takes a new watch, which is answered or begins to wait at the end of this turn.
    pub(super) fn take(&mut self, now: Time, watch: Watch, wait: Duration, waiting_max: usize, answers: &mut Answers) {
        let size_bytes = key_bytes(&watch.keys);
        let because = if size_bytes > KEY_SIZE_MAX {
            Refused::KeyTooLarge { size_bytes: size_bytes as u64, limit_bytes: KEY_SIZE_MAX as u64 }
        } else if self.len() >= waiting_max || self.key_bytes > KEY_BYTES_MAX {
            Refused::Busy
        } else {
            return self.arriving.push(watch.client, (now + wait.min(WATCH_WAIT_MAX), watch));
        };
        answers.refuse(watch.client, watch.request, because);
    }

    /// Answers the watches that have changes: waiting ones until their answers cost `bytes_max`, and new ones likewise.
    /// The others become due. Returns whether new ones are left for the next turn.
    pub(super) fn serve(
        &mut self,
        machine: &StateMachine,
        rules: Rules,
        bytes_max: usize,
        answers: &mut Answers,
    ) -> bool {
        let bytes_left = self.answer_due(machine, rules, bytes_max, answers);
        // Waiting watches come before new ones: a new watch begins after the last change that was reported to them.
        self.report_changes(machine, bytes_left, answers);
        self.answer_new(machine, rules, bytes_max, answers);
        !self.arriving.is_empty()
    }

    /// Answers watches that earlier turns have left. Returns what remains of `bytes_left`.
    fn answer_due(&mut self, machine: &StateMachine, rules: Rules, bytes_left: usize, answers: &mut Answers) -> usize {
        let mut cost = 0;
        while cost < bytes_left
            && let Some(due) = self.due.pop()
        {
            let answer = due.answer(machine.map().history(), Index(machine.applied()), rules, self.memory, &mut cost);
            cost += give(&due.watch, answer, answers);
        }
        bytes_left.saturating_sub(cost)
    }

    /// Answers new watches from the history, or lets them wait.
    fn answer_new(&mut self, machine: &StateMachine, rules: Rules, mut bytes_left: usize, answers: &mut Answers) {
        let history = machine.map().history();
        let mut searched = 0;
        while searched < SEARCHED_CHANGES_MAX
            && let Some((end, watch)) = self.arriving.pop()
        {
            if let Some(refusal) = refusal(&watch, history, rules) {
                give(&watch, refusal, answers);
            } else if own_changes(&watch, history, || searched += 1).next().is_none() {
                if self.is_empty() {
                    self.reported_to = machine.applied();
                }
                self.push(end, watch);
            } else if bytes_left == 0 {
                self.due.push(watch.client, DueWatch { watch, copy: None });
            } else {
                let changes = own_changes(&watch, history, || searched += 1);
                let answer = page(changes, watch.previous, self.memory, Index(machine.applied()));
                bytes_left = bytes_left.saturating_sub(give(&watch, answer, answers));
            }
        }
    }

    /// Answers the waiting watches with the changes of their keys since the last call, until the answers cost
    /// `bytes_left`. The others become due.
    pub(super) fn report_changes(&mut self, machine: &StateMachine, bytes_left: usize, answers: &mut Answers) {
        let applied = machine.applied();
        if self.is_empty() || self.reported_to == applied {
            return;
        }
        let history = machine.map().history();
        let reported_to = self.reported_to;
        if reported_to < history.dropped_to() {
            // A snapshot has taken the place of entries that were never applied here, or one entry has changed more
            // keys than the history keeps.
            self.refuse_compacted(reported_to, machine, answers);
        }
        self.report(history.after(reported_to), applied, bytes_left, answers);
    }

    /// As `report_changes`, for all `changes` since the last call up to the revision `up_to`.
    pub(super) fn report<'a>(
        &mut self,
        changes: impl Iterator<Item = &'a Change>,
        up_to: u64,
        mut bytes_left: usize,
        answers: &mut Answers,
    ) {
        self.reported_to = up_to;
        let up_to = Index(up_to);
        for Group { watches, changes } in self.find(changes) {
            let last = changes.last().expect("a change has found the group").revision;
            let mut copy: Option<Arc<[Change]>> = None;
            for number in watches {
                if self.by_number[&number].1.after.0 >= last {
                    continue;
                }
                let watch = self.remove(number).expect("a watch that was just found waits");
                // Even the copy for a later answer might not fit.
                if let Some(revision) = self.memory.oversized_revision(&watch, &changes) {
                    give(&watch, compacted(revision), answers);
                    continue;
                }
                let changes = changes.iter().copied();
                if bytes_left > 0 {
                    let answer = lacking_changes(&watch, changes, self.memory, up_to);
                    bytes_left = bytes_left.saturating_sub(give(&watch, answer, answers));
                } else {
                    let changes = copy.get_or_insert_with(|| changes.cloned().collect()).clone();
                    self.due.push(watch.client, DueWatch { watch, copy: Some((changes, up_to)) });
                }
            }
        }
    }

    /// Ends the watches whose keys may have changed after `reported_to` in a revision that the history has dropped.
    fn refuse_compacted(&mut self, reported_to: u64, machine: &StateMachine, answers: &mut Answers) {
        let dropped_to = machine.map().history().dropped_to();
        let past = Past::new(machine.map(), 0, true);
        // Many clients may watch the same long range of keys, which takes time to look through.
        let mut known: BTreeMap<(&[u8], bool, u64), bool> = BTreeMap::new();
        let mut behind = Vec::new();
        for (number, (_, watch)) in &self.by_number {
            let since = watch.after.0.max(reported_to) + 1;
            let (keys, range) = match &watch.keys {
                Keys::One(key) => (key, KeyRange::one(&key[..])),
                Keys::Prefix(prefix) => (prefix, KeyRange::prefix(&prefix[..])),
            };
            // No range has the empty key, so a watch that contains it is always ended.
            let may_lack = || keys.is_empty() || past.may_lack(&range, since, dropped_to);
            if since <= dropped_to && *known.entry((keys, range.is_one(), since)).or_insert_with(may_lack) {
                behind.push(*number);
            }
        }
        for number in behind {
            let watch = self.remove(number).expect("a watch that was just found waits");
            answers.give(watch.client, watch.request, compacted(dropped_to));
        }
    }

    /// Ends watches that have waited long enough: with an empty answer, or with a refusal if this node knows no leader.
    pub(super) fn end_due(&mut self, now: Time, has_leader: bool, answers: &mut Answers) {
        // If a snapshot was installed in this turn, its changes were not compared with the watches yet.
        let up_to = Index(self.reported_to);
        for watch in self.take_ended(now) {
            let answer = match has_leader {
                true => Answer::Changes { changes: Vec::new(), up_to: up_to.max(watch.after) },
                false => Answer::Refused(unavailable(LEADERLESS)),
            };
            answers.give(watch.client, watch.request, answer);
        }
    }

    /// Notes when this node no longer knows a leader, and ends its watches when that lasts, or when the node is
    /// stopping.
    pub(super) fn settle(&mut self, now: Time, has_leader: bool, is_stopping: bool, answers: &mut Answers) {
        if self.is_empty() && self.arriving.is_empty() {
            self.leaderless_since = None;
            return;
        }
        if is_stopping {
            self.refuse_all("this node is stopping", answers);
        }
        if has_leader {
            self.leaderless_since = None;
            return;
        }
        let since = *self.leaderless_since.get_or_insert(now);
        if now.since(since) >= LEADERLESS_WAIT_MAX {
            // A client that asks again waits as long again. Otherwise thousands of them would ask as fast as the node
            // can refuse them.
            self.leaderless_since = None;
            self.refuse_all(LEADERLESS, answers);
        }
    }

    pub(super) fn refuse_all(&mut self, because: &str, answers: &mut Answers) {
        for watch in self.take_all() {
            answers.refuse(watch.client, watch.request, unavailable(because));
        }
    }

    /// Time at which the next watch ends.
    pub(super) fn next_end(&self) -> Option<Time> {
        let leaderless = self.leaderless_since.map(|since| since + LEADERLESS_WAIT_MAX);
        let own = self.by_end.first().map(|(end, _)| *end);
        [own, leaderless].into_iter().flatten().min()
    }
}

/// Answers a watch. Returns the cost of the answer.
fn give(watch: &Watch, answer: Answer, answers: &mut Answers) -> usize {
    let bytes = cost_bytes(&answer);
    answers.give(watch.client, watch.request, answer);
    bytes
}

/// The answer with those of `changes` that the watch lacks.
fn lacking_changes<'a>(
    watch: &Watch,
    changes: impl Iterator<Item = &'a Change>,
    memory: RevisionMemory,
    up_to: Index,
) -> Answer {
    page(changes.skip_while(|change| change.revision <= watch.after.0), watch.previous, memory, up_to)
}

/// The answer to a watch whose changes the history does not have.
fn refusal(watch: &Watch, history: &History, rules: Rules) -> Option<Answer> {
    if watch.after.0 < history.dropped_to() && !rules.breaks(Rule::CompactionReported) {
        return Some(compacted(history.dropped_to()));
    }
    history.is_foreign(watch.after.0).then(|| compacted(history.compacted_to()))
}

/// The changes that a watch lacks. Calls `count` for each change that it looks at.
fn own_changes<'a>(watch: &Watch, history: &'a History, mut count: impl FnMut()) -> impl Iterator<Item = &'a Change> {
    history.after(watch.after.0).inspect(move |_| count()).filter(|change| watch.keys.contain(change.key()))
}

fn compacted(forgotten_to: u64) -> Answer {
    Answer::Refused(Refused::Compacted { oldest: Index(forgotten_to).next() })
}

fn unavailable(because: &str) -> Refused {
    Refused::Unavailable { because: because.into() }
}

fn watched(keys: &Keys) -> Watched<'_> {
    match keys {
        Keys::One(key) => Watched::One(key),
        Keys::Prefix(prefix) => Watched::Prefix(prefix),
    }
}

fn key_bytes(keys: &Keys) -> usize {
    let (Keys::One(bytes) | Keys::Prefix(bytes)) = keys;
    bytes.len()
}

/// The answer with as many of `changes` as it has room for. It has all or none of the changes of a revision, and all or
/// none of the previous values. A revision that is too large for an answer, or for the node's memory, counts as forgotten.
fn page<'a>(
    changes: impl Iterator<Item = &'a Change>,
    previous: bool,
    memory: RevisionMemory,
    applied: Index,
) -> Answer {
    let mut changes = changes.peekable();
    let (mut page, mut bytes, mut up_to) = (Vec::new(), 0, applied);
    let mut together: Vec<&Change> = Vec::new();
    while let Some(revision) = changes.peek().map(|change| change.revision) {
        if page.len() >= WATCH_CHANGES_MAX || bytes >= WATCH_BYTES_MAX {
            return Answer::Changes { changes: page, up_to };
        }
        together.clear();
        let of_revision = core::iter::from_fn(|| changes.next_if(|change| change.revision == revision));
        together.extend(of_revision.take(memory.changes_max() + 1));
        let [keys, current, replaced] = sizes(&together);
        let with_previous = previous && replaced <= PREVIOUS_BYTES_MAX;
        let size = keys + current + if with_previous { replaced } else { 0 };
        let values = together.iter().filter(|change| change.current.is_some()).count()
            + if with_previous { together.len() } else { 0 };
        if size + together.len() * CHANGE_BYTES + values * VALUE_BYTES > REVISION_BYTES_MAX
            || size + together.len() * CHANGE_MEMORY_BYTES > memory.0
        {
            return if page.is_empty() { compacted(revision) } else { Answer::Changes { changes: page, up_to } };
        }
        (bytes, up_to) = (bytes + size, Index(revision));
        page.extend(together.iter().map(|change| KeyChange {
            revision: Index(revision),
            key: change.key().to_vec(),
            current: change.current.as_ref().map(state),
            previous: change.previous.as_ref().filter(|_| with_previous).map(state),
        }));
    }
    Answer::Changes { changes: page, up_to: applied }
}

/// Bytes of the keys of these changes, of their new values, and of their previous ones.
fn sizes(changes: &[&Change]) -> [usize; 3] {
    let bytes = |entry: &Option<Entry>| entry.as_ref().map_or(0, |entry| entry.value().len());
    changes.iter().fold([0; 3], |[keys, current, previous], change| {
        [keys + change.key().len(), current + bytes(&change.current), previous + bytes(&change.previous)]
    })
}

fn state(entry: &Entry) -> State {
    State {
        value: entry.value().to_vec(),
        revision: Index(entry.revision()),
        created: Index(entry.created()),
        version: entry.version(),
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use raftctl_kv::api::RequestBody;
    use raftctl_kv::codec::entry::encode_store_request;
    use raftctl_kv::state_machine::{
        DeleteRange, HistoryLimits, SessionLimits, StateMachine, StoreRequest, Txn, TxnStep,
    };

    use super::*;
    use crate::Limits;
    use crate::testing::World;

    const WAIT: Duration = Duration::from_secs(5);

    fn watch(world: &mut World, node: u64, keys: Keys, after: u64) -> u64 {
        world.ask(node, RequestBody::Watch { keys, after: Index(after), previous: true, wait: WAIT })
    }

    #[test]
    fn a_watch_that_ends_reports_only_revisions_that_were_compared_with_it() {
        let (mut world, leader) = World::led();
        let before = world.replica(leader).map().applied();
        let (keys, after, wait) = (key("k"), Index(before), Duration::from_millis(10));
        let waiting = world.ask(leader, RequestBody::Watch { keys, after, previous: false, wait });
        world.settle();
        // The state changes within the turn, as when a snapshot is installed.
        world.replica(leader).state_mut().machine_mut().put(before + 1, 1, b"k", b"v");
        world.now += wait;
        world.step(leader, crate::Input::Tick);
        world.turn(leader);
        assert_eq!(world.answer(leader, waiting), Some(Answer::Changes { changes: Vec::new(), up_to: after }));
    }

    #[test]
    fn a_revision_that_does_not_fit_into_the_memory_counts_as_forgotten() {
        let mut machine = StateMachine::new(100, SessionLimits::default());
        machine.put(1, 1, b"k", b"v");
        let change = machine.map().history().iter().next().unwrap();
        let answer = |count, spare_bytes| {
            page(core::iter::repeat_n(change, count), false, RevisionMemory::of(spare_bytes), Index(1))
        };
        assert!(answer(100_000, 0) == compacted(1));
        assert!(matches!(answer(100_000, 128 << 20), Answer::Changes { changes, .. } if changes.len() == 100_000));
        assert!(matches!(answer(10_000, 0), Answer::Changes { changes, .. } if changes.len() == 10_000));
    }

    fn key(key: &str) -> Keys {
        Keys::One(key.as_bytes().to_vec())
    }

    /// Revision, key, value now and value before.
    type ReportedChange = (u64, String, Option<String>, Option<String>);

    fn reported(world: &mut World, node: u64, request: u64) -> Option<(Vec<ReportedChange>, u64)> {
        let text = |state: &Option<State>| state.as_ref().map(|state| String::from_utf8(state.value.clone()).unwrap());
        match world.answer(node, request)? {
            Answer::Changes { changes, up_to } => {
                let one = |change: &KeyChange| {
                    let key = String::from_utf8(change.key.clone()).unwrap();
                    (change.revision.0, key, text(&change.current), text(&change.previous))
                };
                Some((changes.iter().map(one).collect(), up_to.0))
            }
            other => panic!("changes were expected, not {other:?}"),
        }
    }

    fn change(revision: u64, key: &str, current: &str, previous: Option<&str>) -> ReportedChange {
        (revision, key.to_owned(), Some(current.to_owned()), previous.map(str::to_owned))
    }

    #[test]
    fn a_watch_gets_the_changes_of_its_keys_at_any_node_and_no_others() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        let applied = world.replica(follower).machine().applied();
        let one = watch(&mut world, follower, key("a"), applied);
        let prefix = watch(&mut world, leader, Keys::Prefix(b"a".to_vec()), applied);
        world.put(leader, "b", "other");
        world.settle();
        world.pass(Duration::from_millis(200));
        assert_eq!((reported(&mut world, follower, one), reported(&mut world, leader, prefix)), (None, None));
        world.put(leader, "aa", "first");
        world.settle();
        world.put(leader, "a", "second");
        world.settle();
        world.pass(Duration::from_millis(200));
        let second = change(applied + 3, "a", "second", None);
        assert_eq!(reported(&mut world, follower, one), Some((vec![second.clone()], applied + 3)));
        let first = change(applied + 2, "aa", "first", None);
        assert_eq!(
            reported(&mut world, leader, prefix),
            Some((vec![first.clone()], applied + 2)),
            "it ended with the first"
        );
        let again = watch(&mut world, follower, Keys::Prefix(b"a".to_vec()), applied);
        world.turn(follower);
        assert_eq!(
            reported(&mut world, follower, again),
            Some((vec![first, second], applied + 3)),
            "the watch gets the changes from the history"
        );
        let rest = watch(&mut world, follower, Keys::Prefix(b"a".to_vec()), applied + 3);
        world.put(leader, "a", "third");
        world.settle();
        world.pass(Duration::from_millis(200));
        let third = change(applied + 4, "a", "third", Some("second"));
        assert_eq!(reported(&mut world, follower, rest), Some((vec![third], applied + 4)));
    }

    #[test]
    fn a_watch_from_a_future_revision_gets_only_later_changes() {
        let (mut world, leader) = World::led();
        let applied = world.replica(leader).machine().applied();
        let later = watch(&mut world, leader, key("a"), applied + 1);
        world.put(leader, "a", "too early");
        world.settle();
        assert_eq!(reported(&mut world, leader, later), None);
        world.put(leader, "a", "in time");
        world.settle();
        let change = change(applied + 2, "a", "in time", Some("too early"));
        assert_eq!(reported(&mut world, leader, later), Some((vec![change], applied + 2)));
    }

    #[test]
    fn a_watch_without_a_change_has_an_empty_answer_when_its_wait_is_over() {
        let (mut world, leader) = World::led();
        let applied = world.replica(leader).machine().applied();
        let request = watch(&mut world, leader, key("a"), applied + 7);
        world.pass(WAIT - Duration::from_millis(100));
        assert_eq!(reported(&mut world, leader, request), None);
        world.pass(Duration::from_millis(200));
        assert_eq!(reported(&mut world, leader, request), Some((Vec::new(), applied + 7)));
    }

    #[test]
    fn a_node_without_a_leader_refuses_its_watches() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        let applied = world.replica(follower).machine().applied();
        let before = watch(&mut world, follower, key("a"), applied);
        world.turn(follower);
        world.cut_off(follower);
        world.pass(Duration::from_secs(2));
        let without = watch(&mut world, follower, key("a"), applied);
        world.pass(LEADERLESS_WAIT_MAX + Duration::from_millis(100));
        for request in [before, without] {
            let answer = world.answer(follower, request);
            assert!(matches!(answer, Some(Answer::Refused(Refused::Unavailable { .. }))), "{answer:?}");
        }
    }

    #[test]
    fn a_watch_after_such_a_refusal_waits_as_long_as_the_refused_ones() {
        let (mut world, leader) = World::led();
        let follower = leader % 3 + 1;
        world.cut_off(follower);
        world.pass(Duration::from_secs(2));
        let first = watch(&mut world, follower, key("a"), 0);
        world.turn(follower);
        world.now += LEADERLESS_WAIT_MAX;
        world.turn(follower);
        assert!(world.answer(follower, first).is_some());
        let next = watch(&mut world, follower, key("a"), 0);
        world.turn(follower);
        assert_eq!(world.answer(follower, next), None);
        world.pass(LEADERLESS_WAIT_MAX + Duration::from_millis(100));
        assert!(world.answer(follower, next).is_some());
    }

    #[test]
    fn a_watch_from_a_forgotten_revision_is_refused_with_the_oldest_one_that_is_kept() {
        let mut world = World::of(3, Limits { history: HistoryLimits::tiny(), ..Limits::default() });
        let leader = world.elect();
        for number in 0..9 {
            world.put(leader, "a", &format!("{number}"));
            world.settle();
        }
        let forgotten_to = world.replica(leader).map().history().forgotten_to();
        assert!(forgotten_to > 1);
        let request = watch(&mut world, leader, key("b"), forgotten_to - 1);
        world.turn(leader);
        let oldest = Index(forgotten_to + 1);
        assert_eq!(world.answer(leader, request), Some(Answer::Refused(Refused::Compacted { oldest })));
        let request = watch(&mut world, leader, key("a"), forgotten_to);
        world.turn(leader);
        assert_eq!(reported(&mut world, leader, request).map(|(changes, _)| changes[0].0), Some(oldest.0));
    }

    #[test]
    fn a_burst_of_writes_that_the_history_cannot_hold_ends_no_watch() {
        let mut world = World::of(3, Limits { history: HistoryLimits::tiny(), ..Limits::default() });
        let leader = world.elect();
        let applied = world.replica(leader).machine().applied();
        let idle = watch(&mut world, leader, key("q"), applied);
        let busy = watch(&mut world, leader, key("k1"), applied);
        world.settle();
        for number in 0..8 {
            world.put(leader, &format!("k{number}"), "v");
        }
        world.settle();
        assert_eq!(world.answer(leader, idle), None);
        assert!(reported(&mut world, leader, busy).is_some());
    }

    /// All three entries are applied in the same turn, and the second one has more changes than the history keeps.
    #[test]
    fn only_watches_that_may_have_missed_a_change_of_their_keys_are_ended() {
        let mut world = World::of(3, Limits { history: HistoryLimits::tiny(), ..Limits::default() });
        let leader = world.elect();
        for number in 0..20 {
            world.put(leader, &format!("k{number}"), "v");
            world.settle();
        }
        let applied = world.replica(leader).machine().applied();
        let prefix = |prefix: &str| Keys::Prefix(prefix.as_bytes().to_vec());
        let [idle, missed, below, deleted, later] = [key("q"), key("a"), prefix("a"), prefix("k1"), key("z")]
            .map(|keys| watch(&mut world, leader, keys, applied));
        world.settle();
        world.put(leader, "a", "v");
        let deletion = TxnStep::DeleteRange(DeleteRange::new(KeyRange::prefix("k")));
        let mut request = BytesMut::new();
        encode_store_request(&StoreRequest::Txn(Txn::new(Vec::new(), vec![deletion], Vec::new())), &mut request);
        world.ask(leader, RequestBody::Write(request.freeze()));
        world.put(leader, "z", "v");
        world.settle();
        assert_eq!(world.answer(leader, idle), None);
        for request in [missed, below] {
            let answer = world.answer(leader, request);
            assert!(matches!(answer, Some(Answer::Refused(Refused::Compacted { .. }))), "{answer:?}");
        }
        assert_eq!(reported(&mut world, leader, deleted).map(|(changes, _)| changes.len()), Some(11));
        assert!(reported(&mut world, leader, later).is_some());
    }

    /// A transaction, a lease or a program written for etcd can delete any number of values at once.
    #[test]
    fn previous_values_of_one_revision_are_left_out_if_they_are_too_large() {
        let value = vec![0; 1 << 20];
        for (values, has_previous) in [(32, true), (33, false)] {
            let mut machine = StateMachine::new(1 << 20, SessionLimits::default());
            let deleted = (1..=values).map(|revision| {
                machine.put(revision, 1, b"k", &value);
                Change { revision: 99, current: None, previous: machine.map().get(b"k").cloned() }
            });
            let changes: Vec<Change> = deleted.collect();
            let later = Change { revision: 100, ..changes[0].clone() };
            let Answer::Changes { changes, up_to } =
                page(changes.iter().chain([&later]), true, <_>::default(), Index(100))
            else {
                panic!("changes were expected")
            };
            let (large, later) = changes.split_at(values as usize);
            assert!(large.iter().all(|change| change.previous.is_some() == has_previous));
            // Without the previous values, the answer has room for the next revision, which keeps its own.
            let later: Vec<bool> = later.iter().map(|change| change.previous.is_some()).collect();
            assert_eq!((later, up_to), if has_previous { (vec![], Index(99)) } else { (vec![true], Index(100)) });
        }
    }

    #[test]
    fn watches_are_limited_in_number_and_end_with_their_client() {
        let mut world = World::of(3, Limits { waiting_watches_max: 2, ..Limits::default() });
        let leader = world.elect();
        let applied = world.replica(leader).machine().applied();
        let first = watch(&mut world, leader, key("a"), applied);
        watch(&mut world, leader, Keys::Prefix(b"a".to_vec()), applied);
        let third = watch(&mut world, leader, key("a"), applied);
        world.turn(leader);
        assert_eq!(world.answer(leader, first), None);
        assert_eq!(world.answer(leader, third), Some(Answer::Refused(Refused::Busy)));
        let mut watches = Watches::default();
        for (client, keys) in [(1, key("a")), (2, key("a")), (1, Keys::Prefix(b"a".to_vec())), (2, key("b"))] {
            let client = ClientId(client);
            watches.push(Time(5), Watch { client, request: 0, keys, after: Index(0), previous: false });
        }
        watches.forget(ClientId(1));
        assert_eq!(watches.keys.watching(b"a"), [1]);
        assert_eq!((watches.len(), watches.key_bytes), (2, 2));
        watches.forget(ClientId(2));
        assert!(watches.by_end.is_empty() && watches.keys.is_empty() && watches.key_bytes == 0);
    }

    #[test]
    fn a_revision_that_no_answer_has_room_for_counts_as_forgotten() {
        let current = Some(Entry::build(&mut Vec::new(), [1, 1, 1], b"k", &vec![0; 1 << 20]));
        let large = vec![Change { revision: 9, current, previous: None }; REVISION_BYTES_MAX >> 20];
        assert_eq!(page(large.iter(), false, <_>::default(), Index(10)), compacted(9));
        let earlier = Some(Entry::build(&mut Vec::new(), [1, 1, 1], b"k", b"v"));
        let earlier = Change { revision: 8, current: earlier, previous: None };
        let answer = page([&earlier].into_iter().chain(&large), false, <_>::default(), Index(10));
        assert!(matches!(answer, Answer::Changes { changes, up_to: Index(8) } if changes.len() == 1));
    }

    #[test]
    fn an_answer_ends_after_a_complete_revision() {
        let mut scratch = Vec::new();
        let mut entry = |revision: u64, key: u64| {
            let current = Some(Entry::build(&mut scratch, [revision, revision, 1], &key.to_be_bytes(), b"v"));
            Change { revision, current, previous: None }
        };
        let size = WATCH_CHANGES_MAX as u64;
        let mut changes: Vec<Change> = (1..size).map(|number| entry(number, number)).collect();
        changes.extend((0..5).map(|number| entry(size, number)));
        changes.push(entry(size + 1, 1));
        let Answer::Changes { changes, up_to } = page(changes.iter(), false, <_>::default(), Index(9_999)) else {
            panic!("a page")
        };
        assert_eq!((changes.len(), up_to), (WATCH_CHANGES_MAX + 4, Index(size)));
    }
}
