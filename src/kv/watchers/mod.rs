//! Watches for programs that were written for etcd: decides which changes each watch gets, and in which order.
//!
//! A watch is a position in the history of changes, not a queue. So a client that does not read costs nothing, and
//! continues from the history later, as long as that reaches back far enough. The newest changes are kept here for all
//! watches together; a watch that is further behind has to read the state.
//!
//! Two revisions say how far back the history reaches. The changes up to `dropped_to` are gone. Those up to
//! `forgotten_to` are closed to new watches. It is the higher one after a client has compacted the history: watches
//! from before that still get the changes between the two. A watch that would need missing changes is ended, unless its
//! keys have certainly not changed there.
//!
//! Each watch has the guarantees of etcd, which have these names there: its revisions never fall (ordered), it gets no
//! change twice (unique) and misses none (reliable), a revision is never divided (atomic), the client can continue at
//! another node after the last revision (resumable), and a message about progress comes after all changes up to its
//! revision (bookmarkable).
//!
//! Inside, a revision is the index of an entry. Clients see etcd's revisions instead: `EtcdRevisions` translates them when
//! a watch begins, and when its changes arrive here.
//!
//! This module does not know how requests and messages travel.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use raftctl_raft::{Rule, Rules};

use crate::state_machine::{Change, ChangeRevisions, EtcdRevisions, KeyRange, KeyValueMap};

mod intervals;
mod keys;
mod page;
mod past;
pub mod places;
#[cfg(test)]
mod tests;

pub use keys::{Watched, WatchedKeys};
pub use page::{Fits, PageSize};
use page::{Page, divide};
pub use past::Past;

/// Limits on watches, on the changes that are kept for them, and on messages.
#[derive(Clone, Copy, Debug)]
pub struct WatchLimits {
    /// Maximum number of watches of a node, without the reserve of `places`.
    pub watches_max: usize,
    /// Maximum number of changes that are kept for all watches together.
    pub recent_max: usize,
    /// Maximum size of these changes, in bytes. Larger than the default history of the key-value map, to which a watch
    /// turns when it is behind these changes. A watch that is behind both is ended.
    pub recent_bytes_max: u64,
    /// Maximum number of events in one message; those of its last revision may exceed this.
    pub events_max: usize,
    /// Maximum size of the keys and values in one message, in bytes; those of its last revision may exceed this.
    pub event_bytes_max: usize,
    /// Maximum number of watches that each search the whole record of deletions themselves; if more are behind, it is
    /// sorted by keys for them.
    pub scans_max: usize,
}

impl Default for WatchLimits {
    fn default() -> WatchLimits {
        WatchLimits {
            watches_max: places::WATCHES_MAX,
            recent_max: 8 * 1024,
            recent_bytes_max: 64 << 20,
            events_max: 1_000,
            event_bytes_max: 1 << 20,
            scans_max: 8,
        }
    }
}

impl WatchLimits {
    /// Limits so small that a test reaches each of them with a few writes.
    pub fn tiny() -> WatchLimits {
        let (recent_max, recent_bytes_max) = (4, 1 << 20);
        WatchLimits { watches_max: 8, recent_max, recent_bytes_max, events_max: 2, event_bytes_max: 4, scans_max: 1 }
    }
}

/// One stream of requests and messages, with any number of watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId(pub u64);

/// A client's request to a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamRequest {
    Create(NewWatch),
    Cancel(i64),
    /// Asks for one message with a revision up to which all watches of the stream have got their changes.
    Progress,
}

/// A watch that a client asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewWatch {
    /// The wanted id; zero for any free one.
    pub id: i64,
    pub keys: KeyRange,
    pub from: WatchFrom,
    /// Whether each change comes with the state before it.
    pub with_previous: bool,
    pub without_puts: bool,
    pub without_deletions: bool,
    /// Whether the changes of a long revision may come in several messages.
    pub may_divide: bool,
    /// Whether the client wants to know the position of the watch if there were no changes for some time.
    pub wants_progress: bool,
}

/// The first change that a client wants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WatchFrom {
    /// The first one after the watch was created.
    #[default]
    Now,
    /// That of the entry with this index.
    Index(u64),
    /// That with this revision of etcd. A negative one never existed.
    EtcdRevision(i64),
}

/// A change, with the revisions that clients see in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EtcdChange {
    pub change: Change,
    pub revisions: ChangeRevisions,
}

/// How far the caller has read the history, and how far back it reaches.
#[derive(Clone, Debug)]
pub struct Reached {
    /// The index up to which the caller passes all changes.
    pub index: u64,
    /// The revision that clients see for the state at that index.
    pub etcd_revision: u64,
    pub etcd_revisions: EtcdRevisions,
    /// The history has no changes up to here.
    pub dropped_to: u64,
    /// New watches get no changes up to here.
    pub forgotten_to: u64,
}

impl Reached {
    /// Everything that this state has applied.
    pub fn of(map: &KeyValueMap) -> Reached {
        Reached {
            index: map.applied(),
            etcd_revision: map.etcd_revision(),
            etcd_revisions: map.etcd_revisions().clone(),
            dropped_to: map.history().dropped_to(),
            forgotten_to: map.history().forgotten_to(),
        }
    }
}

/// A message of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamMessage {
    /// The watch that the message is about; none for a refused watch, and for the stream as a whole.
    pub watch: Option<i64>,
    /// The revision up to which the client has got all changes.
    pub revision: u64,
    /// The revision that clients see for the state there.
    pub etcd_revision: u64,
    pub news: MessageContent,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageContent {
    Created,
    Refused(Refusal),
    Canceled,
    /// The watch ends, because it wants changes from before this revision. `etcd_revision` is what clients see for it.
    Compacted {
        oldest: u64,
        etcd_revision: u64,
    },
    Changes {
        /// All changes of each revision, unless this `is_part`: then the next message may continue the last revision.
        changes: Vec<EtcdChange>,
        with_previous: bool,
        is_part: bool,
    },
    /// Only the position of the watch or of the stream.
    Progress,
}

/// Why a watch was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    DuplicateId,
    EmptyRange,
    TooMany,
}

/// What the caller must do next for a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next<M = StreamMessage> {
    Message(M),
    /// Get a copy of the state that is at least at `position`, and call `catch_up` with it.
    Behind,
    /// Wait.
    Nothing,
}

/// All streams of a node.
#[derive(Debug)]
pub struct Watchers {
    limits: WatchLimits,
    rules: Rules,
    /// Revision up to which changes have come.
    position: u64,
    /// Revision that clients see for the state at that position.
    etcd_revision: u64,
    /// As of the position or later.
    etcd_revisions: EtcdRevisions,
    /// The newest changes, oldest first. Those up to `recent_after` are dropped; all changes of a revision are dropped
    /// together.
    recent: VecDeque<EtcdChange>,
    recent_bytes: u64,
    recent_after: u64,
    /// A watch that begins at this revision or earlier may want changes that are forgotten.
    forgotten_to: u64,
    streams: BTreeMap<StreamId, Stream>,
    /// Streams whose clients have asked for the position of the stream.
    asking: BTreeSet<StreamId>,
    /// Watches that begin at a revision that this node has not reached yet. Their clients may know it from another node.
    early: Vec<WatchKey>,
    keys: WatchedKeys<WatchKey>,
    next_stream: u64,
    /// A copy of the state in which many watches that are behind look for their changes.
    past: Option<Past>,
}

/// One watch of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct WatchKey {
    stream: StreamId,
    watch: i64,
}

#[derive(Debug, Default)]
struct Stream {
    watches: BTreeMap<i64, Watch>,
    next_id: i64,
    /// Messages that the stream sends next.
    ready: VecDeque<StreamMessage>,
    /// Watches that have changes to send, in the order in which their turns come.
    due: VecDeque<i64>,
}

#[derive(Debug)]
struct Watch {
    options: NewWatch,
    /// The first revision whose changes the watch may still need. If the watch is not due, it needs none up to the
    /// position.
    next: u64,
    /// The first revision of etcd that the client wants. Until the store has reached it, `next` is only the lowest index
    /// that its change can have.
    first_etcd_revision: u64,
    is_due: bool,
    /// Whether the watch began at a revision that was already forgotten. It may continue only if it has certainly
    /// missed no change.
    is_late: bool,
    /// Puts at this revision come without the state before them, which was compacted when the watch began.
    without_previous_at: u64,
    /// Whether the watch has had a message since the last call of `remind`.
    had_message: bool,
    /// The revision of the last event, or the one after which the watch began. The client resumes the watch from there.
    resumes_after: u64,
}

impl Watchers {
    /// A node keeps all `rules`; only simulations break some.
    pub fn new(limits: WatchLimits, rules: Rules) -> Watchers {
        Watchers {
            limits,
            rules,
            position: 0,
            etcd_revision: 0,
            etcd_revisions: EtcdRevisions::default(),
            recent: VecDeque::new(),
            recent_bytes: 0,
            recent_after: 0,
            forgotten_to: 0,
            streams: BTreeMap::new(),
            asking: BTreeSet::new(),
            early: Vec::new(),
            keys: WatchedKeys::default(),
            next_stream: 0,
            past: None,
        }
    }

    /// Lowers the kept changes and the size of messages to what a node with this much memory for its clients can afford.
    pub fn set_memory(&mut self, bytes: usize) {
        const EVENT_BYTES_MIN: usize = 64 << 10;
        let usual = WatchLimits::default();
        self.limits.recent_bytes_max = usual.recent_bytes_max.min(bytes as u64 / 4);
        self.limits.event_bytes_max = (bytes / 512).clamp(EVENT_BYTES_MIN, usual.event_bytes_max);
    }

    /// Revision up to which changes have come.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The revision that clients see for the state at the position.
    pub fn etcd_revision(&self) -> u64 {
        self.etcd_revision
    }

    /// Revision up to which the past is compacted.
    pub fn forgotten_to(&self) -> u64 {
        self.forgotten_to
    }

    /// Whether there are no watches.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Number of watches of all streams.
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn open(&mut self) -> StreamId {
        let id = StreamId(self.next_stream);
        self.next_stream += 1;
        self.streams.insert(id, Stream::default());
        id
    }

    pub fn close(&mut self, id: StreamId) {
        let stream = self.streams.remove(&id).expect("a stream is closed once");
        self.asking.remove(&id);
        for (watch, Watch { options, .. }) in &stream.watches {
            self.keys.remove((&options.keys).into(), WatchKey { stream: id, watch: *watch });
        }
        self.free_unwatched();
    }

    /// Frees the changes and the state that are kept for watches, if there are none.
    fn free_unwatched(&mut self) {
        if self.keys.is_empty() {
            self.drop_recent(self.position);
            self.past = None;
        }
    }

    /// Drops all kept changes. Watches find those up to `up_to` in a copy of the state.
    fn drop_recent(&mut self, up_to: u64) {
        (self.recent, self.recent_bytes, self.recent_after) = (VecDeque::new(), 0, up_to);
    }

    /// Number of watches of one stream.
    pub fn len_of(&self, id: StreamId) -> usize {
        self.streams.get(&id).map_or(0, |stream| stream.watches.len())
    }

    /// The keys of each watch of a stream.
    pub fn keys_of(&self, id: StreamId) -> impl Iterator<Item = &KeyRange> {
        self.streams.get(&id).into_iter().flat_map(|stream| stream.watches.values()).map(|watch| &watch.options.keys)
    }

    /// As `ask_as`, if all streams belong to one identity.
    pub fn ask(&mut self, id: StreamId, ask: StreamRequest) {
        self.ask_as(id, ask, self.len());
    }

    /// Takes a request of an identity that has `own` watches; `next` gives the answer.
    pub fn ask_as(&mut self, id: StreamId, ask: StreamRequest, own: usize) {
        match ask {
            StreamRequest::Create(options) => {
                let answer = match self.create(id, options, own) {
                    Ok(watch) => self.message(Some(watch), MessageContent::Created),
                    Err(because) => self.message(None, MessageContent::Refused(because)),
                };
                self.stream(id).ready.push_back(answer);
            }
            StreamRequest::Cancel(watch) => {
                if self.end(id, watch) {
                    let canceled = self.message(Some(watch), MessageContent::Canceled);
                    self.stream(id).ready.push_back(canceled);
                }
            }
            StreamRequest::Progress if self.rules.breaks(Rule::WatchBookmarkable) => {
                let progress = self.message(None, MessageContent::Progress);
                self.stream(id).ready.push_back(progress);
            }
            StreamRequest::Progress => {
                self.asking.insert(id);
            }
        }
    }

    /// Creates a watch, and returns its id.
    fn create(&mut self, id: StreamId, options: NewWatch, own: usize) -> Result<i64, Refusal> {
        if options.keys.bounds().is_none() {
            return Err(Refusal::EmptyRange);
        }
        if !places::has_place(own, self.keys.len(), self.limits.watches_max) {
            return Err(Refusal::TooMany);
        }
        let (position, forgotten_to, etcd_revision) = (self.position, self.forgotten_to, self.etcd_revision);
        let (next, first_etcd_revision) = match options.from {
            WatchFrom::Now => (position + 1, 0),
            WatchFrom::Index(index) => (index, 0),
            // A watch from a negative revision begins at zero, before everything that is known, and so ends with
            // `MessageContent::Compacted`.
            WatchFrom::EtcdRevision(revision) => {
                let revision = revision.max(0).cast_unsigned();
                (self.etcd_revisions.first_index(revision), revision)
            }
        };
        let stream = self.stream(id);
        let watch = if options.id == 0 { stream.free_id() } else { options.id };
        if watch < 0 || stream.watches.contains_key(&watch) {
            return Err(Refusal::DuplicateId);
        }
        let is_late = next <= forgotten_to;
        let without_previous_at = if options.from == WatchFrom::Now { 0 } else { forgotten_to + 1 };
        let is_due = is_late || next <= position;
        if is_due {
            stream.due.push_back(watch);
        }
        let keys = options.keys.clone();
        let had_message = true;
        let resumes_after = next.saturating_sub(1);
        let new = Watch {
            options,
            next,
            first_etcd_revision,
            is_due,
            is_late,
            without_previous_at,
            had_message,
            resumes_after,
        };
        stream.watches.insert(watch, new);
        self.keys.insert((&keys).into(), WatchKey { stream: id, watch });
        if first_etcd_revision > etcd_revision + 1 {
            self.early.push(WatchKey { stream: id, watch });
        }
        Ok(watch)
    }

    /// Ends a watch; false if there was none.
    fn end(&mut self, stream: StreamId, watch: i64) -> bool {
        let Some(Watch { options, .. }) = self.stream(stream).remove(watch) else { return false };
        self.keys.remove((&options.keys).into(), WatchKey { stream, watch });
        self.free_unwatched();
        true
    }

    /// Takes the changes after `position` that the caller has read from the history, in their order. Returns the streams
    /// that have something to do now.
    pub fn take(&mut self, changes: impl IntoIterator<Item = Change>, reached: Reached) -> BTreeSet<StreamId> {
        let Reached { index, etcd_revision, etcd_revisions, dropped_to, forgotten_to } = reached;
        let mut woken = BTreeSet::new();
        self.etcd_revisions = etcd_revisions;
        self.place_early_watches(etcd_revision);
        if self.position < dropped_to {
            // A snapshot has taken the place of entries that were never applied here, or much was written at once.
            woken = self.skip_to(dropped_to, self.etcd_revision);
        }
        woken.extend(self.feed(changes, index));
        self.etcd_revision = self.etcd_revision.max(etcd_revision);
        // Existing watches still get forgotten changes, as long as those are kept here.
        self.forgotten_to = self.forgotten_to.max(forgotten_to);
        woken
    }

    /// Finds out at which index the early watches begin, now that the store has reached this revision.
    fn place_early_watches(&mut self, etcd_revision: u64) {
        let Watchers { early, streams, etcd_revisions, .. } = self;
        early.retain(|WatchKey { stream, watch }| {
            let watch = streams.get_mut(stream).and_then(|stream| stream.watches.get_mut(watch));
            let Some(watch) = watch else { return false };
            watch.next = watch.next.max(etcd_revisions.first_index(watch.first_etcd_revision));
            watch.first_etcd_revision > etcd_revision + 1
        });
    }

    fn feed(&mut self, changes: impl IntoIterator<Item = Change>, up_to: u64) -> BTreeSet<StreamId> {
        let mut woken = BTreeSet::new();
        for change in changes {
            // An earlier call may have brought this change already. The empty key cannot be watched.
            if change.revision <= self.position || change.key().is_empty() {
                continue;
            }
            let change = EtcdChange { revisions: self.etcd_revisions.of_change(&change), change };
            for WatchKey { stream: id, watch } in self.keys.watching(change.change.key()) {
                if self.stream(id).make_due(watch, &change) {
                    woken.insert(id);
                }
            }
            self.keep_recent(change);
        }
        self.position = self.position.max(up_to);
        self.free_unwatched();
        woken.extend(&self.asking);
        woken
    }

    /// The limits hold after each change, because one revision may have millions.
    fn keep_recent(&mut self, change: EtcdChange) {
        if change.change.revision <= self.recent_after {
            return;
        }
        self.recent_bytes += change.change.bytes();
        self.recent.push_back(change);
        while self.recent.len() > self.limits.recent_max || self.recent_bytes > self.limits.recent_bytes_max {
            let Some(oldest) = self.recent.front().map(|recent| recent.change.revision) else { break };
            self.recent_after = oldest;
            while let Some(recent) = self.recent.front().filter(|recent| recent.change.revision == oldest) {
                self.recent_bytes -= recent.change.bytes();
                self.recent.pop_front();
            }
        }
    }

    /// Continues after `up_to`, although the changes until then are unknown: every watch has to look at the state for
    /// itself. Clients see that state as `revision`.
    pub fn skip_to(&mut self, up_to: u64, revision: u64) -> BTreeSet<StreamId> {
        let mut woken = BTreeSet::new();
        if up_to <= self.position {
            return woken;
        }
        for (id, stream) in &mut self.streams {
            let waiting = stream.watches.iter_mut().filter(|(_, watch)| !watch.is_due && watch.next <= up_to);
            for (watch_id, watch) in waiting {
                watch.next = watch.next.max(self.position + 1);
                watch.is_due = true;
                stream.due.push_back(*watch_id);
                woken.insert(*id);
            }
        }
        self.drop_recent(up_to);
        self.position = up_to;
        self.etcd_revision = self.etcd_revision.max(revision);
        woken
    }

    pub fn next(&mut self, id: StreamId) -> Next {
        self.next_if(id, &mut |_| true)
    }

    /// As `next`. If a page does not fit, this returns `Next::Nothing`, and the next call measures it again. A stream gets a
    /// new page only after the last message of the previous one.
    pub fn next_if(&mut self, id: StreamId, fits: Fits<'_>) -> Next {
        loop {
            let (reached, recent_after) = ((self.position, self.etcd_revision), self.recent_after);
            let stream = self.stream(id);
            if let Some(message) = stream.ready.pop_front() {
                return Next::Message(message);
            }
            let Some((watch_id, watch)) = stream.first_due() else { break };
            let (is_late, next) = (watch.is_late, watch.next);
            if is_late || next <= recent_after && !self.rules.breaks(Rule::WatchReliable) {
                let since = if is_late { recent_after.max(self.forgotten_to) } else { recent_after };
                let is_usable = |past: &mut Past| past.applied() >= since;
                let Some(mut past) = self.past.take_if(is_usable) else { return Next::Behind };
                let has_fitted = self.look_back(id, &mut past, fits);
                self.past = (past.is_wanted() && !self.is_empty()).then_some(past);
                if !has_fitted {
                    return Next::Nothing;
                }
                continue;
            }
            let first = self.recent.partition_point(|recent| recent.change.revision < next);
            let stream = self.streams.get_mut(&id).expect("callers use only open streams");
            let watch = &stream.watches[&watch_id];
            let changes = || self.recent.range(first..).map(|recent| (&recent.change, recent.revisions));
            let Some(page) = watch.page(changes, reached, (&self.limits, self.rules), fits) else {
                return Next::Nothing;
            };
            stream.queue_page(watch_id, page);
        }
        let (reached, is_asking) = ((self.position, self.etcd_revision), self.asking.contains(&id));
        if is_asking && self.stream(id).watches.values().all(|watch| watch.has_all_up_to(reached)) {
            self.asking.remove(&id);
            return Next::Message(self.message(None, MessageContent::Progress));
        }
        Next::Nothing
    }

    /// For the first watch of a stream that is behind, finds the next changes in a state as of `position` or later, or
    /// finds that they are forgotten. `next` then returns the message.
    pub fn catch_up(&mut self, id: StreamId, map: &KeyValueMap) {
        self.catch_up_if(id, map, &mut |_| true);
    }

    /// As `catch_up`. If the page does not fit, the watch stays behind.
    pub fn catch_up_if(&mut self, id: StreamId, map: &KeyValueMap, fits: Fits<'_>) {
        let is_behind = |watch: &&Watch| watch.is_due && (watch.is_late || watch.next <= self.recent_after);
        let behind = self.streams.values().flat_map(|stream| stream.watches.values()).filter(is_behind).count();
        let mut past = Past::new(map, behind, behind > self.limits.scans_max);
        self.look_back(id, &mut past, fits);
        // A copy of the state makes writes more expensive, so it is kept for many watches only.
        let is_wanted = behind > self.limits.scans_max && past.is_wanted() && !self.is_empty();
        self.past = is_wanted.then_some(past);
    }

    /// Drops the copy of a state that many watches look at, even if some have not looked yet. Called from time to time.
    pub fn forget_past(&mut self) {
        self.past = None;
    }

    /// Whether there is such a copy.
    pub fn has_past(&self) -> bool {
        self.past.is_some()
    }

    /// Returns false if the page does not fit.
    fn look_back(&mut self, id: StreamId, past: &mut Past, fits: Fits<'_>) -> bool {
        past.note_look();
        let (position, limits, rules, forgotten_to) = (self.position, self.limits, self.rules, self.forgotten_to);
        let Some((watch_id, watch)) = self.stream(id).first_due() else { return true };
        let missing_to = if watch.is_late { forgotten_to.max(past.forgotten_to()) } else { past.dropped_to() };
        // This state may have reached the first revision of the watch when the position had not.
        let next = watch.next.max(past.etcd_revisions().first_index(watch.first_etcd_revision));
        if past.may_lack(&watch.options.keys, next, missing_to) && !rules.breaks(Rule::WatchResumable) {
            self.end(id, watch_id);
            let oldest = missing_to + 1;
            let etcd_revision = past.etcd_revisions().first_from(oldest);
            let compacted = self.message(Some(watch_id), MessageContent::Compacted { oldest, etcd_revision });
            self.stream(id).ready.push_back(compacted);
            return true;
        }
        let with_revisions = |change| (change, past.etcd_revisions().of_change(change));
        let changes = || past.changes(&watch.options.keys, watch.next).map(with_revisions);
        let Some(mut page) = watch.page(changes, past.reached(), (&limits, rules), fits) else { return false };
        // Later changes are in `recent`.
        page.is_last &= past.applied() >= position;
        self.stream(id).queue_page(watch_id, page);
        true
    }

    /// Called at intervals. Sends the position of each watch whose client wants it, unless the watch has had a message
    /// since the last call. A client that has not read its last messages gets no more of these. Returns the streams
    /// that have something to do now.
    pub fn remind(&mut self) -> BTreeSet<StreamId> {
        let mut woken = BTreeSet::new();
        let (progress, reached) = (self.message(None, MessageContent::Progress), (self.position, self.etcd_revision));
        for (id, stream) in self.streams.iter_mut().filter(|(_, stream)| stream.ready.is_empty()) {
            for (watch_id, watch) in stream.watches.iter_mut().filter(|(_, watch)| watch.options.wants_progress) {
                let had_message = core::mem::replace(&mut watch.had_message, false);
                if !had_message && !watch.is_due && watch.has_all_up_to(reached) {
                    stream.ready.push_back(StreamMessage { watch: Some(*watch_id), ..progress.clone() });
                    woken.insert(*id);
                }
            }
        }
        woken
    }

    /// The last messages of a stream that the node ends. A quiet watch gets its position, because the history no longer
    /// reaches back to its last event. Other watches get none, since few programs expect a message without events.
    /// The client must have got every message that `next` has returned.
    pub fn final_progress(&self, id: StreamId) -> Vec<StreamMessage> {
        let reached = (self.position, self.etcd_revision);
        let watches = self.streams.get(&id).filter(|stream| stream.ready.is_empty()).into_iter();
        watches
            .flat_map(|stream| &stream.watches)
            .filter(|(_, watch)| {
                watch.resumes_after <= self.forgotten_to && !watch.is_due && watch.has_all_up_to(reached)
            })
            .map(|(watch_id, _)| self.message(Some(*watch_id), MessageContent::Progress))
            .collect()
    }

    /// Makes a message as of the present position.
    fn message(&self, watch: Option<i64>, news: MessageContent) -> StreamMessage {
        StreamMessage { watch, revision: self.position, etcd_revision: self.etcd_revision, news }
    }

    fn stream(&mut self, id: StreamId) -> &mut Stream {
        self.streams.get_mut(&id).expect("callers use only open streams")
    }
}

impl Stream {
    /// Returns a free id. Like etcd, it does not soon return the same id again.
    fn free_id(&mut self) -> i64 {
        while self.watches.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        self.next_id - 1
    }

    fn remove(&mut self, watch_id: i64) -> Option<Watch> {
        self.due.retain(|due| *due != watch_id);
        self.watches.remove(&watch_id)
    }

    /// Makes a watch due if it wants this change and has no earlier ones to send. Returns whether it became due.
    fn make_due(&mut self, watch_id: i64, EtcdChange { change, revisions }: &EtcdChange) -> bool {
        let watch = self.watches.get_mut(&watch_id).expect("a watch that is found by its keys exists");
        if watch.is_due || change.revision < watch.next || !watch.wants(change, revisions) {
            return false;
        }
        (watch.next, watch.is_due) = (change.revision, true);
        self.due.push_back(watch_id);
        true
    }

    fn first_due(&self) -> Option<(i64, &Watch)> {
        let watch_id = *self.due.front()?;
        Some((watch_id, self.watches.get(&watch_id).expect("a watch that is due exists")))
    }

    /// Queues the messages with a page of changes for the first watch that is due. If that watch has more changes, the
    /// other watches come first.
    fn queue_page(&mut self, watch_id: i64, page: Page) {
        self.due.pop_front();
        let watch = self.watches.get_mut(&watch_id).expect("a watch that is due exists");
        (watch.next, watch.is_due, watch.is_late) = (watch.next.max(page.next), !page.is_last, false);
        if watch.is_due {
            self.due.push_back(watch_id);
        }
        let Some(last) = page.changes.last() else { return };
        (watch.had_message, watch.resumes_after) = (true, last.change.revision);
        let (up_to, with_previous) = (watch.next - 1, watch.options.with_previous);
        let parts = match page.size.part_bytes_max {
            Some(bytes_max) if page.size.bytes > bytes_max => divide(page.changes, with_previous, bytes_max),
            _ => vec![page.changes],
        };
        let count = parts.len();
        for (number, changes) in (1..).zip(parts) {
            let is_part = number < count;
            // The last revision of a part may continue in the next one.
            let (revision, etcd_revision) = match changes.last() {
                Some(last) if is_part => (last.change.revision - 1, last.revisions.current.modified - 1),
                _ => (up_to, page.etcd_revision),
            };
            let news = MessageContent::Changes { changes, with_previous, is_part };
            self.ready.push_back(StreamMessage { watch: Some(watch_id), revision, etcd_revision, news });
        }
    }
}

impl Watch {
    fn wants(&self, change: &Change, revisions: &ChangeRevisions) -> bool {
        let is_filtered =
            if change.current.is_some() { self.options.without_puts } else { self.options.without_deletions };
        let is_early = revisions.current.modified < self.first_etcd_revision;
        !is_filtered && !is_early && self.options.keys.contains(change.key())
    }

    /// Whether the client has got all changes up to this index, if the watch is not due. A watch from a future revision
    /// has not: its client must not hear of an earlier one.
    fn has_all_up_to(&self, (index, etcd_revision): (u64, u64)) -> bool {
        self.next <= index + 1 && self.first_etcd_revision <= etcd_revision + 1
    }
}
