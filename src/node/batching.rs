//! Holds back small writes at the leader, so that more of them share one sync and one message to each follower.
//!
//! Writes wait in two cases. While the journal is busy, they could not reach the disk any sooner. And while many clients
//! write at a high rate, a group waits briefly for half of them: syncs would otherwise take most of the processor time.
//! A few clients never wait for an idle journal.

use core::time::Duration;
use std::collections::BTreeSet;

use raftctl_kv::api::{ClientId, RequestBody};
use raftctl_kv::codec::client::command_bytes;
use raftctl_raft::Time;
use raftctl_transport::TransportEvent;

/// Size from which writes fill many packets, so that waiting saves little.
const BYTES_MAX: usize = 64 * 1024;

/// Age at which the next turn takes the writes anyway, so that followers get them even if the disk is slow.
const AGE_MAX: Duration = Duration::from_millis(3);

/// Period in which writing clients are counted.
const PERIOD: Duration = Duration::from_millis(100);

/// Number of writing clients from which groups wait for further writes.
const WRITERS_MIN: usize = 32;

/// Size of a group that shows a high rate. After a smaller one, the next group does not wait for further writes.
const BUSY_GROUP_MIN: usize = 12;

/// What a node could do with a write now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WritePath {
    /// It does not lead, and refuses the write.
    Closed,
    JournalBusy,
    JournalIdle,
}

#[derive(Default)]
pub struct Batching {
    held: Vec<TransportEvent>,
    held_clients: BTreeSet<ClientId>,
    /// Number and size of the writes in `held`.
    writes: usize,
    bytes: usize,
    since: Time,
    /// Number of writes for which the present group waits.
    wanted: usize,
    /// The clients that have written in this period, and their number in the last one.
    writers: BTreeSet<ClientId>,
    last_writers: usize,
    period_began: Time,
}

impl Batching {
    /// Ends the period if it is over. `take_others` returns the number of further clients that have written in it: all
    /// connections of the etcd API share one `ClientId`.
    pub fn count_writers(&mut self, now: Time, take_others: impl FnOnce() -> usize) {
        let lasted = now.since(self.period_began);
        if lasted >= PERIOD {
            let count = core::mem::take(&mut self.writers).len() + take_others();
            self.last_writers = if count >= WRITERS_MIN && lasted < 2 * PERIOD { count } else { 0 };
            (self.period_began, self.wanted) = (now, self.wanted.min(self.last_writers));
        }
    }

    /// Takes the writes out of `arrived`, or puts all that were held at its front. Any other event of a client with
    /// such a write ends the wait, so that each client's events keep their order.
    pub fn arrange(&mut self, arrived: &mut Vec<TransportEvent>, now: Time, path: WritePath) {
        if self.held.is_empty() {
            self.since = now;
        }
        let mut would_overtake = false;
        for event in &*arrived {
            match (event, written_bytes(event)) {
                (TransportEvent::ClientRequests { client, requests }, Some(bytes)) => {
                    self.held_clients.insert(*client);
                    (self.writes, self.bytes) = (self.writes + requests.len(), self.bytes + bytes);
                }
                (TransportEvent::ClientRequests { client, .. } | TransportEvent::ClientClosed { client }, _) => {
                    would_overtake |= self.held_clients.contains(client);
                }
                _ => {}
            }
        }
        let helps = path == WritePath::JournalBusy || path == WritePath::JournalIdle && self.writes < self.wanted;
        if helps && !would_overtake && self.bytes < BYTES_MAX && now.since(self.since) < AGE_MAX {
            self.held.extend(arrived.extract_if(.., |event| written_bytes(event).is_some()));
        } else if !self.held_clients.is_empty() {
            arrived.splice(..0, self.held.drain(..));
            self.writers.extend(core::mem::take(&mut self.held_clients));
            self.wanted = if self.writes >= BUSY_GROUP_MIN { self.last_writers / 2 } else { 0 };
            (self.writes, self.bytes) = (0, 0);
        }
    }

    /// When the held writes are due.
    pub fn deadline(&self) -> Option<Time> {
        (!self.held.is_empty()).then(|| self.since + AGE_MAX)
    }
}

/// None if the event has anything but writes.
fn written_bytes(event: &TransportEvent) -> Option<usize> {
    let TransportEvent::ClientRequests { requests, .. } = event else { return None };
    let are_writes = requests.iter().all(|request| matches!(request.ask, RequestBody::Write(_)));
    are_writes.then(|| requests.iter().map(|request| command_bytes(request).max(1)).sum())
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::Request;
    use raftctl_raft::NodeId;

    use super::*;

    fn event(id: u64, ask: RequestBody) -> TransportEvent {
        TransportEvent::ClientRequests { client: ClientId(1), requests: vec![Request { id, ask }] }
    }

    fn write(id: u64, bytes: usize) -> TransportEvent {
        event(id, RequestBody::Write(vec![0; bytes].into()))
    }

    #[test]
    fn writes_wait_only_while_that_helps_and_keep_their_order() {
        let of_peer = || TransportEvent::PeerGone { peer: NodeId(2) };
        type Next = fn() -> TransportEvent;
        let ends: [(Next, u64, bool); 5] = [
            (|| write(2, 1), 0, false),
            (|| write(2, 1), 3, true),
            (|| write(2, BYTES_MAX), 0, true),
            (|| event(2, RequestBody::Status), 0, true),
            (|| TransportEvent::ClientClosed { client: ClientId(1) }, 0, true),
        ];
        for (next, ms, may_wait) in ends {
            let (mut batching, mut arrived) = (Batching::default(), vec![write(1, 1), of_peer()]);
            batching.arrange(&mut arrived, Time::from_millis(5), WritePath::JournalBusy);
            assert_eq!(arrived, [of_peer()]);
            arrived = vec![next()];
            let path = if may_wait { WritePath::JournalBusy } else { WritePath::JournalIdle };
            batching.arrange(&mut arrived, Time::from_millis(5 + ms), path);
            assert_eq!(arrived, [write(1, 1), next()]);
        }
    }

    /// The size of the last group, after these clients have written in turn, and have once had a burst.
    fn group_size(clients: u64, gap: Duration) -> usize {
        let (mut batching, mut now, mut size) = (Batching::default(), Time::default(), 0);
        let mut writes = (0..clients).cycle().map(|client| {
            let request = Request { id: 1, ask: RequestBody::Write(vec![0].into()) };
            TransportEvent::ClientRequests { client: ClientId(client), requests: vec![request] }
        });
        for turn in 0..5_000 {
            let mut arrived = writes.by_ref().take(if turn == 4_000 { BUSY_GROUP_MIN } else { 1 }).collect();
            now += gap;
            batching.count_writers(now, || 0);
            batching.arrange(&mut arrived, now, WritePath::JournalIdle);
            assert_eq!(batching.deadline().is_some(), arrived.is_empty());
            size = if arrived.is_empty() { size } else { arrived.len() };
        }
        size
    }

    #[test]
    fn only_many_clients_at_a_high_rate_wait_for_each_other() {
        let (fast, slow) = (Duration::from_micros(40), Duration::from_millis(1));
        assert_eq!([1, 16, 100, 1_000].map(|clients| group_size(clients, fast)), [1, 1, 50, 76]);
        assert_eq!(group_size(1_000, slow), 1);
    }
}
