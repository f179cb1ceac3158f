//! Holds back writes whose answers contain large values, until their client has read earlier answers.
//!
//! `AnswerWindow` decides when one may begin. The writes of a client keep their order, except renewals, which never wait.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::scheduling::command_of;
use raftctl_kv::api::{ClientId, Request};
use raftctl_kv::codec::entry::plain_put;
use raftctl_kv::state_machine::{KeyValueMap, SessionLimits};
use raftctl_memory::{AnswerWindow, LARGE_BYTES, RETRY_AFTER};
use raftctl_raft::Time;
use raftctl_replica::{answer_bytes, is_renewal};
use raftctl_transport::{ClientFlow, Limits, NoAnswerMemory, Transport};

/// The clients that have large writes or answers under way.
pub struct Pacing {
    window: AnswerWindow,
    clients: BTreeMap<ClientId, Pace>,
}

impl Default for Pacing {
    fn default() -> Pacing {
        let kept_bytes = SessionLimits::default().session_bytes_max as usize;
        let window = AnswerWindow { kept_bytes, open_requests_max: Limits::default().open_requests_max };
        Pacing { window, clients: BTreeMap::new() }
    }
}

struct Pace {
    flow: ClientFlow,
    waiting: VecDeque<Request>,
    waiting_bytes: usize,
    /// Sizes of the command and of the expected answer of each open write, unless both are small.
    open: BTreeMap<u64, (usize, usize)>,
    /// The same commands by size. The state does not have their values yet, but later writes may read them.
    commands: BTreeSet<(usize, u64)>,
    expected_bytes: usize,
    /// When the last write with a large answer began.
    began: Time,
    /// Whether the first waiting write has found no memory in time.
    has_timed_out: bool,
}

/// What becomes of a write that has waited.
pub enum Released {
    Begins(Request),
    /// The id of a write whose answer has found no memory in time, or of one behind it.
    Refused(u64),
}

impl Pacing {
    /// Returns the request, unless it has to wait for `release`.
    pub fn admit(
        &mut self,
        now: Time,
        client: ClientId,
        request: Request,
        map: &KeyValueMap,
        transport: &Transport,
    ) -> Option<Request> {
        let Some(command) = command_of(&request) else { return Some(request) };
        let window = self.window;
        let pace = match self.clients.entry(client) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(_) if !window.counts(command.len()) && plain_put(command).is_some() => return Some(request),
            Entry::Vacant(place) => {
                let is_large = |_: &ClientFlow| window.counts(command.len().max(answer_bytes(command, map, 0)));
                // A client in this process has no flow: its answers need no room.
                let Some(flow) = transport.client_flow(client).filter(is_large) else { return Some(request) };
                let (waiting, open, commands) = Default::default();
                place.insert(Pace {
                    flow,
                    waiting,
                    waiting_bytes: 0,
                    open,
                    commands,
                    expected_bytes: 0,
                    began: now,
                    has_timed_out: false,
                })
            }
        };
        if pace.waiting.is_empty() && pace.try_begin(now, &request, map, window) || is_renewal(command) {
            return Some(request);
        }
        pace.waiting_bytes += command.len();
        pace.waiting.push_back(request);
        pace.flow.set_paused(pace.waiting_bytes >= LARGE_BYTES);
        None
    }

    /// Takes the waiting writes for which there is room now, and those that must not wait any longer.
    pub fn release(&mut self, now: Time, map: &KeyValueMap) -> Vec<(ClientId, Released)> {
        let mut released = Vec::new();
        self.clients.retain(|client, pace| {
            while let Some(request) = pace.waiting.pop_front() {
                if !pace.try_begin(now, &request, map, self.window) {
                    pace.waiting.push_front(request);
                    break;
                }
                pace.waiting_bytes -= command_of(&request).map_or(0, <[u8]>::len);
                released.push((*client, Released::Begins(request)));
            }
            if core::mem::take(&mut pace.has_timed_out) {
                pace.waiting_bytes = 0;
                released.extend(pace.waiting.drain(..).map(|request| (*client, Released::Refused(request.id))));
            }
            pace.flow.set_paused(pace.waiting_bytes >= LARGE_BYTES);
            !pace.waiting.is_empty() || !pace.open.is_empty()
        });
        released
    }

    /// When `release` is due next.
    pub fn next_check(&self, now: impl FnOnce() -> Time) -> Option<Time> {
        self.clients.values().any(|pace| !pace.waiting.is_empty()).then(|| now() + RETRY_AFTER)
    }

    pub fn note_answered(&mut self, client: ClientId, id: u64) {
        if let Some(pace) = self.clients.get_mut(&client) {
            pace.end(id);
        }
    }

    /// Drops the waiting writes of a client that has gone.
    pub fn forget(&mut self, client: ClientId) {
        self.clients.remove(&client);
    }
}

impl Pace {
    /// Counts a write as open, if there is room for its answer.
    fn try_begin(&mut self, now: Time, request: &Request, map: &KeyValueMap, window: AnswerWindow) -> bool {
        let command = command_of(request).unwrap_or_default();
        let expected = answer_bytes(command, map, self.commands.last().map_or(0, |(bytes, _)| *bytes));
        if window.counts(expected) {
            let earlier = (self.expected_bytes, self.flow.unread_bytes());
            if !window.has_room(expected, earlier, now.since(self.began)) || self.flow.is_behind() {
                return false;
            }
            if let Err(lack) = self.flow.reserve_answer(request.id, expected) {
                self.has_timed_out = lack == NoAnswerMemory::TimedOut;
                return false;
            }
            self.began = now;
        }
        if window.counts(command.len().max(expected)) {
            // A client may use an id twice.
            self.end(request.id);
            self.open.insert(request.id, (command.len(), expected));
            self.commands.insert((command.len(), request.id));
            self.expected_bytes += expected;
        }
        true
    }

    fn end(&mut self, id: u64) {
        if let Some((command_bytes, expected)) = self.open.remove(&id) {
            self.commands.remove(&(command_bytes, id));
            self.expected_bytes -= expected;
        }
    }
}
