//! Attaches records to the appends that the core sends: from memory, or read back from log files for a peer that is
//! further behind.
//!
//! Records from files go over the bulk connection. Nothing keeps the order between two connections, so later appends go
//! there, too, until the peer has acknowledged all records that came from files. The first append on the normal
//! connection may still overtake the last ones on the bulk connection. The peer then refuses it, because it lacks the
//! entries before it, and the leader probes the peer.

use core::mem;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use raftctl_kv::codec::{PeerMessage, RecordHeader};
use raftctl_raft::{Core, EntriesMeta, Envelope, Index, Message, NodeId};

use super::Log;
use crate::exchange::{Attached, FetchId};
use crate::out::Out;

/// Peers that need records from log files, or have not acknowledged all of these yet.
#[derive(Debug, Default)]
pub(super) struct CatchUps {
    by_peer: BTreeMap<NodeId, CatchUp>,
}

#[derive(Debug, Default)]
struct CatchUp {
    /// Appends that wait for records, and those that must not overtake them. The replica reads the records of the first
    /// one.
    waiting: VecDeque<Envelope>,
    /// The one read under way, and where it starts.
    fetch: Option<(FetchId, Index)>,
    /// Records read so far for the first waiting append, and their last index. There may be several reads, because each
    /// ends with its log file.
    read: Vec<Bytes>,
    read_to: Index,
    /// The last entry of the appends with records from files; zero once the peer has acknowledged it.
    bulk_to: Index,
}

impl CatchUps {
    /// Drops the waiting appends to a peer. If a read for the peer is under way, the next one begins only after its
    /// result, so that there is never more than one.
    pub(super) fn forget(&mut self, peer: NodeId) {
        if let Some(catch_up) = self.by_peer.get_mut(&peer) {
            catch_up.forget();
        }
    }

    /// The first entry that this read of log files is for, if it is for a peer.
    pub(super) fn first_read(&self, id: FetchId) -> Option<Index> {
        self.by_peer
            .values()
            .filter_map(|catch_up| catch_up.fetch)
            .find(|(fetch, _)| *fetch == id)
            .map(|(_, first)| first)
    }

    pub(super) fn forget_all(&mut self) {
        self.by_peer.values_mut().for_each(CatchUp::forget);
    }
}

impl CatchUp {
    fn forget(&mut self) {
        self.waiting.clear();
        self.read.clear();
        self.bulk_to = Index(0);
    }

    /// Drops the waiting appends that begin after `first`, because the core has sent a newer append from `first` on.
    /// The peer would refuse them, since it lacks the entries before them. An append that begins at `first` stays,
    /// because some of its records may be read already.
    fn forget_after(&mut self, first: Index) {
        while self.waiting.back().is_some_and(|waits| entries_of(waits).first > first) {
            self.waiting.pop_back();
        }
        if self.waiting.is_empty() {
            self.read.clear();
        }
    }

    /// Puts a newer append in the place of the last waiting one if both begin with the same entry, and otherwise returns
    /// it. The core probes a peer with the same entries at every heartbeat. If each of these appends waited, a slow disk
    /// would fill the queue, and the records read so far would be dropped again and again.
    fn replace_last(&mut self, mut newer: Envelope) -> Option<Envelope> {
        let Some(older) = self.waiting.back_mut().filter(|older| entries_of(older).first == entries_of(&newer).first)
        else {
            return Some(newer);
        };
        if let (Message::Append(older), Message::Append(newer)) = (&mut older.message, &mut newer.message)
            && older.entries.last() > newer.entries.last()
        {
            // Some of these entries may be read already.
            mem::swap(&mut newer.entries, &mut older.entries);
            newer.commit_only = older.commit_only;
        }
        *older = newer;
        None
    }

    /// Where the next read for the first waiting append must start.
    fn next_to_read(&self, entries: &EntriesMeta) -> Index {
        if self.read.is_empty() { entries.first } else { self.read_to.next() }
    }

    fn take_first(&mut self) -> (Envelope, Vec<Bytes>) {
        let envelope = self.waiting.pop_front().expect("the first that waits was just looked at");
        (envelope, mem::take(&mut self.read))
    }
}

impl Log {
    /// Adds the core's messages of this turn to the outputs, with the records that they name. Chunks of
    /// snapshots go to `read_chunk` instead.
    pub(crate) fn send(
        &mut self,
        envelopes: &mut Vec<Envelope>,
        mut read_chunk: impl FnMut(Envelope, &mut Out),
        core: &mut Core,
        out: &mut Out,
    ) {
        if envelopes.is_empty() {
            return;
        }
        mem::swap(&mut out.sends.envelopes, envelopes);
        let mut at = 0;
        while let Some(envelope) = out.sends.envelopes.get(at) {
            let is_sent = match &envelope.message {
                Message::Append(append) => {
                    let (peer, first, last) = (envelope.to, append.entries.first, append.entries.last());
                    self.attach_records(at, peer, first, last, core, out)
                }
                Message::Snapshot(_) => false,
                _ => true,
            };
            if is_sent {
                at += 1;
            } else {
                let envelope = out.sends.envelopes.remove(at);
                match envelope.message {
                    Message::Snapshot(_) => read_chunk(envelope, out),
                    _ => self.wait_for_files(envelope, core, out),
                }
            }
        }
    }

    /// Attaches the records of `first..=last`, if there are any, to the append to `peer` at position `at`. Returns
    /// false if the append has to wait for a file.
    fn attach_records(
        &mut self,
        at: usize,
        peer: NodeId,
        first: Index,
        last: Index,
        core: &Core,
        out: &mut Out,
    ) -> bool {
        let mut bulk = false;
        if !self.catch_ups.by_peer.is_empty() {
            if self.catch_ups.by_peer.get(&peer).is_some_and(|catch_up| !catch_up.waiting.is_empty()) {
                return false;
            }
            bulk = self.is_on_bulk(peer, core);
        }
        if first <= last && first < self.tail.first() {
            return false;
        }
        if first <= last || bulk {
            let records = self.records_from_tail(first, last);
            out.sends.attached.push(Attached { at, records, bulk });
        }
        true
    }

    #[cold]
    fn wait_for_files(&mut self, envelope: Envelope, core: &mut Core, out: &mut Out) {
        let peer = envelope.to;
        let catch_up = self.catch_ups.by_peer.entry(peer).or_default();
        catch_up.forget_after(entries_of(&envelope).first);
        let Some(envelope) = catch_up.replace_last(envelope) else { return };
        if catch_up.waiting.len() >= self.limits.peer_fetches_max {
            return self.report_append_lost(peer, core);
        }
        catch_up.waiting.push_back(envelope);
        self.send_waiting(peer, core, out);
    }

    /// Takes records that were read from the log files, or the error.
    pub(crate) fn take_peer_records(
        &mut self,
        id: FetchId,
        result: Result<Bytes, String>,
        core: &mut Core,
        out: &mut Out,
    ) {
        let found = self
            .catch_ups
            .by_peer
            .iter_mut()
            .find(|(_, catch_up)| catch_up.fetch.is_some_and(|(fetch, _)| fetch == id));
        let Some((peer, catch_up)) = found else { return };
        let (peer, (_, first)) = (*peer, catch_up.fetch.take().expect("it was just found by it"));
        // By now, another append may be the first that waits.
        let wanted = catch_up.waiting.front().filter(|wanted| catch_up.next_to_read(entries_of(wanted)) == first);
        if let Some(wanted) = wanted {
            let entries = entries_of(wanted);
            let Some((records, last)) = result.ok().and_then(|records| matching_records(entries, first, records))
            else {
                return self.report_append_lost(peer, core);
            };
            let end = entries.last().min(self.tail.first().prev());
            catch_up.read.push(records);
            catch_up.read_to = last;
            if last >= end {
                let (envelope, read) = catch_up.take_first();
                catch_up.bulk_to = catch_up.bulk_to.max(entries_of(&envelope).last());
                let Some(message) = self.complete(envelope, read, last, core) else {
                    return self.report_append_lost(peer, core);
                };
                out.sends.complete.push(message);
            }
        }
        self.send_waiting(peer, core, out);
    }

    /// Sends the waiting appends to a peer, up to the first one that needs a file, and then asks for that read.
    fn send_waiting(&mut self, peer: NodeId, core: &mut Core, out: &mut Out) {
        loop {
            let tail_first = self.tail.first();
            let Some(catch_up) = self.catch_ups.by_peer.get_mut(&peer) else { return };
            if catch_up.fetch.is_some() {
                return;
            }
            let Some(front) = catch_up.waiting.front() else { return };
            let entries = entries_of(front);
            if entries.is_empty() || entries.first >= tail_first {
                let (envelope, _) = catch_up.take_first();
                let entries = entries_of(&envelope);
                let records = self.records_from_tail(entries.first, entries.last());
                let bulk = self.is_on_bulk(peer, core);
                out.sends.complete.push(PeerMessage { envelope, records, bulk, note: None });
                continue;
            }
            let (first, last) = (catch_up.next_to_read(entries), entries.last().min(tail_first.prev()));
            let Ok(max_bytes) = usize::try_from(entries.bytes()) else { return self.report_append_lost(peer, core) };
            let id = out.fetch(first, last, max_bytes);
            self.catch_ups.by_peer.entry(peer).or_default().fetch = Some((id, first));
            return;
        }
    }

    fn records_from_tail(&self, first: Index, last: Index) -> Vec<Bytes> {
        if first > last { Vec::new() } else { self.tail.slices(first, last) }
    }

    /// Whether the peer has not yet acknowledged all records from files, which went over the bulk connection. Until it
    /// has, later appends go there, too. It need not acknowledge these as well: under load, it would never return to
    /// the normal connection.
    fn is_on_bulk(&mut self, peer: NodeId, core: &Core) -> bool {
        let Some(catch_up) = self.catch_ups.by_peer.get_mut(&peer) else { return false };
        if catch_up.bulk_to == Index(0) {
            return false;
        }
        let matched = core.peers().find(|status| status.id == peer).map(|status| status.matched);
        let is_open = matched.is_some_and(|matched| matched < catch_up.bulk_to);
        if !is_open {
            catch_up.bulk_to = Index(0);
        }
        is_open
    }

    /// Completes an append with the records that were read, which end at `read_to`, and with the later ones from the
    /// tail. None if this node no longer leads in the append's term (contract 4).
    fn complete(
        &self,
        envelope: Envelope,
        mut records: Vec<Bytes>,
        read_to: Index,
        core: &Core,
    ) -> Option<PeerMessage> {
        let entries = entries_of(&envelope);
        if !core.is_leader() || core.term() != envelope.term {
            return None;
        }
        if read_to < entries.last() {
            records.extend(self.tail.slices(read_to.next(), entries.last()));
        }
        let length_bytes: usize = records.iter().map(Bytes::len).sum();
        (length_bytes as u64 == entries.bytes()).then_some(PeerMessage { envelope, records, bulk: true, note: None })
    }

    /// Tells the core that an append cannot be sent, so that it probes the peer (contract 4).
    pub(crate) fn report_append_lost(&mut self, peer: NodeId, core: &mut Core) {
        self.catch_ups.forget(peer);
        core.append_lost(peer);
    }
}

/// Returns the records and their last index if they are the entries that `entries` describes from `first` on.
fn matching_records(entries: &EntriesMeta, first: Index, records: Bytes) -> Option<(Bytes, Index)> {
    let mut next = first;
    let mut rest = &records[..];
    while !rest.is_empty() {
        let header = RecordHeader::peek(rest, next).ok()?;
        let is_named = header.id.index == next && entries.term_at(next) == Some(header.id.term);
        if !is_named || header.total_bytes() > rest.len() {
            return None;
        }
        rest = &rest[header.total_bytes()..];
        next = next.next();
    }
    (next > first).then_some((records, next.prev()))
}

/// The entries an append names; only appends wait for records.
fn entries_of(envelope: &Envelope) -> &EntriesMeta {
    match &envelope.message {
        Message::Append(append) => &append.entries,
        _ => unreachable!("only appends wait for records"),
    }
}
