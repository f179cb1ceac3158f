//! A running cluster: sends its records to every page that follows it.
//!
//! The caller provides the records, and answers requests of pages for the status of the nodes; this module never
//! connects to a node. A new page gets the newest records with all messages. Of the time before them it gets at most
//! `PAST_MAX` records, without messages. A page that reconnects continues where it was. A saved story is made in the
//! same way with larger limits, so it has everything that a page shows.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hyper::body::Bytes;
use raftctl_story::{Header, RECORDS_MAX, Record, Recorder, State, Story, What};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;

use super::RECORDS_PER_EVENT;
use super::controls::Controls;

/// Number of the newest records that a new page gets, including messages.
const RECENT_MAX: usize = 4_000;

/// Maximum number of records from before those that a new page gets. There are no messages among them.
const PAST_MAX: usize = 8_000;

/// The same two numbers for a saved story. They leave room for the records that have the same time as the first one.
const SAVED_RECENT_MAX: usize = RECORDS_MAX - SAVED_PAST_MAX - 1_000;
const SAVED_PAST_MAX: usize = 3 * PAST_MAX;

/// Minimum time between two commits of a node in the records of the past, which new pages get without messages.
const OLD_COMMITS_INTERVAL_US: u64 = 5_000_000;

/// Maximum number of server-sent events that wait for one page. Later records stay in the recorder until it has caught
/// up.
const EVENTS_MAX: usize = 16;

/// Time without new records after which a page gets `CAUGHT_UP` again, so that it knows that the server is alive.
const ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// The event that tells a page that it has all records so far.
const CAUGHT_UP: &str = "event: live\ndata: live\n\n";

/// Maximum number of waiting requests for the nodes' status; more are not answered.
const STATUS_REQUESTS_MAX: usize = 8;

/// A page's request for the nodes' status. The caller sends the answer through it, a JSON list.
pub type StatusRequest = oneshot::Sender<Vec<u8>>;

/// The records of a running cluster, for all pages that follow it.
#[derive(Debug)]
pub struct LiveStory {
    records: Mutex<Records>,
    /// Notifies pages of new records.
    has_new: watch::Sender<()>,
    status_requests: Option<mpsc::Sender<StatusRequest>>,
    /// None if users can only watch the cluster.
    pub(super) controls: Option<Controls>,
    /// Whether the cluster was started only for this page, so that the page suggests what to try.
    pub(super) is_fresh: bool,
}

/// The records of the cluster, once with and once without messages. Heartbeats alone fill a recorder within half an
/// hour, and then it has no room for earlier events, which new pages need, too.
#[derive(Debug)]
struct Records {
    /// All records.
    all: Recorder,
    /// The records without messages, and with only some of many commits.
    past: Recorder,
    /// For each node the time of the last commit in `past`.
    last_commit_us: BTreeMap<String, u64>,
}

impl Records {
    fn add(&mut self, record: Record) {
        // A page knows only the nodes in the header.
        if !self.all.has_room_for(&record) {
            return;
        }
        let (at_us, is_of_past) = (record.at_us, self.belongs_to_past(&record));
        if is_of_past && !matches!(record.what, What::State(_)) {
            self.past.add(record.clone());
        }
        self.all.take(record);
        if is_of_past {
            // `past` lacks most changes of state, so it gets the present states of all nodes.
            for node in &self.all.header.nodes {
                if let Some(mut state) = self.all.state(node).cloned() {
                    state.patience_ms = None;
                    self.past.look(at_us, state);
                }
            }
        }
    }

    /// Whether a page that connects much later gets this record, too.
    fn belongs_to_past(&mut self, record: &Record) -> bool {
        let is_visible = |state: &State| {
            [&state.cut, &state.deaf].iter().any(|links| links.is_some()) || state.up.is_some() || state.role.is_some()
        };
        match &record.what {
            What::Sent { .. } | What::Got { .. } | What::Lost { .. } => false,
            What::State(state) => match self.all.state(&state.node) {
                Some(known) => state.since(known).is_some_and(|changes| is_visible(&changes)),
                None => true,
            },
            What::Event { node, what, .. } if what == "commit-advanced" => {
                let last_us = self.last_commit_us.get(node);
                let is_due = last_us.is_none_or(|last_us| record.at_us >= last_us + OLD_COMMITS_INTERVAL_US);
                if is_due {
                    self.last_commit_us.insert(node.clone(), record.at_us);
                }
                is_due
            }
            _ => true,
        }
    }
}

impl LiveStory {
    pub fn new(header: Header, controls: Option<Controls>, is_fresh: bool) -> LiveStory {
        let (all, past) = (Recorder::new(header.clone()), Recorder::new(header));
        let records = Mutex::new(Records { all, past, last_commit_us: BTreeMap::new() });
        LiveStory { records, has_new: watch::channel(()).0, status_requests: None, controls, is_fresh }
    }

    /// Returns the channel on which requests for the status arrive from now on.
    pub fn status_requests(&mut self) -> mpsc::Receiver<StatusRequest> {
        let (sender, requests) = mpsc::channel(STATUS_REQUESTS_MAX);
        self.status_requests = Some(sender);
        requests
    }

    /// The status of the nodes; none if the caller does not answer.
    pub(super) async fn status(&self) -> Option<Vec<u8>> {
        let (request, answer) = oneshot::channel();
        self.status_requests.as_ref()?.try_send(request).ok()?;
        answer.await.ok()
    }

    /// Adds new records, which are in the order of their times.
    pub fn add(&self, new: Vec<Record>) {
        if !new.is_empty() {
            let mut records = self.records();
            new.into_iter().for_each(|record| records.add(record));
            drop(records);
            self.has_new.send_replace(());
        }
    }

    /// The story so far.
    pub fn story(&self) -> Story {
        let records = self.records();
        records.all.story_after(&records.past, SAVED_PAST_MAX, SAVED_RECENT_MAX).0
    }

    pub(super) fn has_node(&self, name: &str) -> bool {
        self.records().all.header.nodes.iter().any(|node| node == name)
    }

    /// Server-sent events without an end. `next` is the id of the last event that the page has received, or 0 if it has
    /// received none.
    pub(super) fn follow(self: &Arc<Self>, mut next: u64) -> mpsc::Receiver<Bytes> {
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        let live = Arc::clone(self);
        tokio::spawn(async move {
            let mut new = live.has_new.subscribe();
            let mut has_caught_up = false;
            loop {
                let event = match live.event(&mut next) {
                    Some(event) => event,
                    None if !core::mem::replace(&mut has_caught_up, true) => CAUGHT_UP.to_owned(),
                    None => match timeout(ALIVE_INTERVAL, new.changed()).await {
                        Ok(Ok(())) => continue,
                        Ok(Err(_)) => return,
                        Err(_) => CAUGHT_UP.to_owned(),
                    },
                };
                if sender.send(event.into()).await.is_err() {
                    return;
                }
            }
        });
        events
    }

    /// The next records as one event; none if the page has all of them. The id of an event is the position of the next
    /// line plus one, because 0 means that the page has received nothing.
    fn event(&self, next: &mut u64) -> Option<String> {
        let records = self.records();
        let mut text = String::new();
        if *next == 0 {
            text = format!("data: {}\n", serde_json::to_string(&records.all.header).expect("a header is plain data"));
            // All of this is one event. If the connection breaks before its end, the page requests it again.
            let (story, place) = records.all.story_after(&records.past, PAST_MAX, RECENT_MAX);
            story.lines().for_each(|line| text.push_str(&format!("data: {line}\n")));
            *next = place + 1;
        }
        let (lines, place) = records.all.lines_from(*next - 1, RECORDS_PER_EVENT);
        lines.for_each(|line| text.push_str(&format!("data: {line}\n")));
        *next = place + 1;
        (!text.is_empty()).then(|| format!("id: {next}\n{text}\n"))
    }

    fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
