//! Requests that wait: writes until their entry is applied, reads until a quorum has confirmed their round and the read
//! index is applied.
//!
//! `Limits` limits the length of all lists; callers compare it with `len` before they add a request. Callers also make
//! the answers.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use raftctl_kv::api::{ClientId, Query};
use raftctl_raft::{Index, LogId, ReadTicket, Time};

/// A proposed write, and the client that waits for its outcome.
#[derive(Clone, Debug)]
pub(super) struct WaitingWrite {
    pub(super) id: LogId,
    pub(super) client: ClientId,
    pub(super) request: u64,
}

/// Proposed writes in log order.
#[derive(Clone, Debug, Default)]
pub(super) struct Writes {
    waiting: VecDeque<WaitingWrite>,
}

impl Writes {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn push(&mut self, write: WaitingWrite) {
        assert!(self.waiting.back().is_none_or(|last| last.id.index < write.id.index), "writes wait in log order");
        self.waiting.push_back(write);
    }

    /// Takes the write that waits for the entry `id`, if there is one. The caller asks for entries in log order.
    pub(super) fn take(&mut self, id: LogId) -> Option<WaitingWrite> {
        let front = self.waiting.front()?;
        assert!(front.id.index >= id.index, "a write is taken when its entry is applied");
        if front.id.index > id.index {
            return None;
        }
        assert!(front.id == id, "writes whose entry may be replaced do not wait any more");
        self.waiting.pop_front()
    }

    /// Takes the writes whose entries may never be applied. If one entry is certain to be applied, so are all entries
    /// before it.
    pub(super) fn take_uncertain(&mut self, is_certain: impl Fn(LogId) -> bool) -> VecDeque<WaitingWrite> {
        let certain = self.waiting.partition_point(|write| is_certain(write.id));
        self.waiting.split_off(certain)
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        self.waiting.retain(|write| write.client != client);
    }
}

/// A read, and the client that waits for its answer.
#[derive(Clone, Debug)]
pub(crate) struct WaitingRead {
    pub(crate) client: ClientId,
    pub(crate) request: u64,
    pub(crate) query: Query,
    /// The entry that must be applied before the answer.
    pub(crate) at_least: Index,
    pub(crate) since: Time,
    /// Whether the leader may answer by its lease (R99).
    pub(crate) by_lease: bool,
}

/// Maximum number of answered reads that stay in `by_age`, in addition to one for each waiting read.
const BY_AGE_SLACK: usize = 64;

/// Reads without an answer. Each waits for a round to begin, then for its confirmation, and then for an index.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads {
    without_round: Vec<WaitingRead>,
    /// Rounds without a confirmation, the oldest first.
    rounds: VecDeque<Round>,
    /// Reads by the index that must be applied, with a number that distinguishes reads of the same index.
    by_index: BTreeMap<(Index, u64), WaitingRead>,
    /// The time at which each read in `by_index` came, the oldest first. It also has some reads that are answered
    /// already.
    by_age: VecDeque<(Time, (Index, u64))>,
    rounds_len: usize,
    next_ticket: ReadTicket,
    next_number: u64,
    /// Cost of the answers that reads have got in this turn.
    pub(super) answered_bytes: usize,
}

#[derive(Clone, Debug)]
struct Round {
    ticket: ReadTicket,
    since: Time,
    reads: Vec<WaitingRead>,
}

impl Reads {
    pub(super) fn len(&self) -> usize {
        self.without_round.len() + self.rounds_len + self.by_index.len()
    }

    /// Adds a read that needs a round; all reads that come before it begins share it (R95).
    pub(super) fn push_without_round(&mut self, read: WaitingRead) {
        self.without_round.push(read);
    }

    /// Whether any read waits for a round.
    pub(super) fn has_without_round(&self) -> bool {
        !self.without_round.is_empty()
    }

    /// The client of each read that waits for a round.
    pub(super) fn clients_without_round(&self) -> impl ExactSizeIterator<Item = ClientId> {
        self.without_round.iter().map(|read| read.client)
    }

    /// Takes the reads without a round that a lease may answer.
    pub(super) fn take_by_lease(&mut self) -> Vec<WaitingRead> {
        self.without_round.extract_if(.., |read| read.by_lease).collect()
    }

    /// Starts a round for all reads without one, and returns its ticket; none if there are no such reads.
    pub(super) fn start_round(&mut self, now: Time) -> Option<ReadTicket> {
        if self.without_round.is_empty() {
            return None;
        }
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        let reads = core::mem::take(&mut self.without_round);
        self.rounds_len += reads.len();
        self.rounds.push_back(Round { ticket, since: now, reads });
        Some(ticket)
    }

    /// Takes the reads of a round that has ended; none if they were taken before, because they had waited too long.
    pub(super) fn end_round(&mut self, ticket: ReadTicket) -> Vec<WaitingRead> {
        let Ok(at) = self.rounds.binary_search_by_key(&ticket, |round| round.ticket) else { return Vec::new() };
        let round = self.rounds.remove(at).expect("it was just found");
        self.rounds_len -= round.reads.len();
        round.reads
    }

    /// Lets a read wait until `index` is applied.
    pub(super) fn push_for_index(&mut self, index: Index, mut read: WaitingRead) {
        read.at_least = index;
        let key = (index, self.next_number);
        self.next_number += 1;
        if self.by_age.len() > 2 * self.by_index.len() + BY_AGE_SLACK {
            self.by_age.retain(|(_, key)| self.by_index.contains_key(key));
        }
        // A read may have waited for its round longer than others that came later.
        let older = self.by_age.partition_point(|(since, _)| *since <= read.since);
        self.by_age.insert(older, (read.since, key));
        self.by_index.insert(key, read);
    }

    /// Whether a read waits although its index is applied.
    pub(super) fn has_ready(&self, applied: Index) -> bool {
        self.by_index.first_key_value().is_some_and(|((index, _), _)| *index <= applied)
    }

    /// Takes a read whose index is applied; callers repeat this until there is none.
    pub(super) fn take_ready(&mut self, applied: Index) -> Option<WaitingRead> {
        let entry = self.by_index.first_entry()?;
        if entry.key().0 > applied {
            return None;
        }
        let read = entry.remove();
        if self.by_index.is_empty() {
            self.by_age.clear();
        }
        Some(read)
    }

    /// Takes the reads that have waited for `limit` or longer.
    pub(super) fn take_overdue(&mut self, now: Time, limit: Duration) -> Vec<WaitingRead> {
        let mut overdue = Vec::new();
        while let Some(round) = self.rounds.front()
            && round.since + limit <= now
        {
            let round = self.rounds.pop_front().expect("it was just looked at");
            self.rounds_len -= round.reads.len();
            // These reads wait for a leader, whatever index their clients have asked for.
            overdue.extend(round.reads.into_iter().map(|read| WaitingRead { at_least: Index(0), ..read }));
        }
        while let Some((since, key)) = self.by_age.front()
            && *since + limit <= now
        {
            overdue.extend(self.by_index.remove(key));
            self.by_age.pop_front();
        }
        overdue
    }

    /// Time at which the oldest read will have waited for `limit`, or a little earlier.
    pub(super) fn next_overdue(&self, limit: Duration) -> Option<Time> {
        let round = self.rounds.front().map(|round| round.since);
        let by_age = self.by_age.front().map(|(since, _)| *since);
        let oldest = match (round, by_age) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
        oldest.map(|since| since + limit)
    }

    pub(super) fn take_all(&mut self) -> Vec<WaitingRead> {
        let mut all = core::mem::take(&mut self.without_round);
        all.extend(self.rounds.drain(..).flat_map(|round| round.reads));
        all.extend(core::mem::take(&mut self.by_index).into_values());
        self.by_age.clear();
        self.rounds_len = 0;
        all
    }

    /// The reads that wait for an entry after `applied`, except for those of one client.
    pub(super) fn take_unapplied(&mut self, applied: Index, except: ClientId) -> Vec<WaitingRead> {
        let taken = self.by_index.extract_if(.., |(index, _), read| *index > applied && read.client != except);
        taken.map(|(_, read)| read).collect()
    }

    pub(super) fn forget(&mut self, client: ClientId) {
        self.without_round.retain(|read| read.client != client);
        for round in &mut self.rounds {
            round.reads.retain(|read| read.client != client);
        }
        self.rounds_len = self.rounds.iter().map(|round| round.reads.len()).sum();
        self.by_index.retain(|_, read| read.client != client);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_millis(100);

    fn read(client: u64, request: u64, since_ms: u64) -> WaitingRead {
        WaitingRead {
            client: ClientId(client),
            request,
            query: Query::Get { key: Vec::new() },
            at_least: Index(0),
            by_lease: false,
            since: Time::from_millis(since_ms),
        }
    }

    fn numbers(reads: &[WaitingRead]) -> Vec<u64> {
        reads.iter().map(|read| read.request).collect()
    }

    #[test]
    fn reads_are_ready_in_the_order_of_their_indexes() {
        let mut reads = Reads::default();
        for (index, request) in [(7, 1), (5, 2), (7, 3), (6, 4)] {
            reads.push_for_index(Index(index), read(1, request, 0));
        }
        let ready = |reads: &mut Reads, applied| {
            let mut taken = Vec::new();
            while let Some(read) = reads.take_ready(Index(applied)) {
                taken.push(read.request);
            }
            taken
        };
        assert!(ready(&mut reads, 4).is_empty());
        assert_eq!(ready(&mut reads, 6), [2, 4]);
        assert_eq!(ready(&mut reads, 7), [1, 3]);
        assert_eq!(reads.len(), 0);
    }

    #[test]
    fn answered_reads_are_not_remembered_for_ever() {
        let mut reads = Reads::default();
        reads.push_for_index(Index(1_000_000), read(1, 0, 0));
        for request in 1..10_000 {
            reads.push_for_index(Index(request), read(1, request, 0));
            assert!(reads.take_ready(Index(request)).is_some());
        }
        assert_eq!(reads.len(), 1);
        assert!(reads.by_age.len() <= BY_AGE_SLACK + 4, "{} are remembered", reads.by_age.len());
    }

    #[test]
    fn a_round_is_shared_by_all_reads_of_a_turn_and_ends_once() {
        let mut reads = Reads::default();
        assert_eq!(reads.start_round(Time(0)), None);
        reads.push_without_round(read(1, 1, 0));
        reads.push_without_round(read(2, 2, 0));
        let first = reads.start_round(Time(0)).unwrap();
        reads.push_without_round(read(1, 3, 0));
        let second = reads.start_round(Time(0)).unwrap();
        assert_eq!(reads.len(), 3);
        assert_eq!(numbers(&reads.end_round(second)), [3]);
        assert_eq!(numbers(&reads.end_round(first)), [1, 2]);
        assert!(numbers(&reads.end_round(first)).is_empty());
        assert_eq!(reads.len(), 0);
    }

    #[test]
    fn reads_that_wait_too_long_are_taken_from_every_list() {
        let mut reads = Reads::default();
        reads.push_without_round(read(1, 1, 0));
        let ticket = reads.start_round(Time::from_millis(10)).unwrap();
        reads.push_for_index(Index(9), read(1, 2, 5));
        reads.push_for_index(Index(8), read(1, 3, 20));
        assert_eq!(reads.next_overdue(LIMIT), Some(Time::from_millis(105)));
        assert!(numbers(&reads.take_overdue(Time::from_millis(104), LIMIT)).is_empty());
        assert_eq!(numbers(&reads.take_overdue(Time::from_millis(110), LIMIT)), [1, 2]);
        assert!(numbers(&reads.end_round(ticket)).is_empty(), "its late outcome finds no read");
        assert_eq!(reads.next_overdue(LIMIT), Some(Time::from_millis(120)));
        assert_eq!(numbers(&reads.take_overdue(Time::from_millis(120), LIMIT)), [3]);
        assert_eq!((reads.len(), reads.next_overdue(LIMIT)), (0, None));
    }

    #[test]
    fn reads_for_an_index_wait_from_their_arrival_on() {
        let mut reads = Reads::default();
        reads.push_for_index(Index(7), read(1, 1, 80));
        reads.push_for_index(Index(8), read(1, 2, 0));
        assert_eq!(reads.next_overdue(LIMIT), Some(Time::from_millis(100)));
        assert_eq!(numbers(&reads.take_overdue(Time::from_millis(100), LIMIT)), [2]);
    }

    #[test]
    fn an_overdue_read_knows_the_index_that_it_waits_for() {
        let mut reads = Reads::default();
        reads.push_for_index(Index(7), read(1, 1, 0));
        assert_eq!(reads.take_overdue(Time::from_millis(100), LIMIT)[0].at_least, Index(7));
        reads.push_without_round(WaitingRead { at_least: Index(7), ..read(1, 2, 0) });
        reads.start_round(Time::default());
        let overdue = reads.take_overdue(Time::from_millis(100), LIMIT);
        assert_eq!(overdue[0].at_least, Index(0), "no leader has confirmed it");
    }

    #[test]
    fn a_client_that_is_gone_is_forgotten_everywhere() {
        let mut reads = Reads::default();
        for client in [1, 2] {
            reads.push_without_round(read(client, 1, 0));
        }
        let ticket = reads.start_round(Time(0)).unwrap();
        for client in [1, 2] {
            reads.push_for_index(Index(3), read(client, 2, 0));
            reads.push_without_round(read(client, 3, 0));
        }
        reads.forget(ClientId(1));
        assert_eq!(reads.len(), 3);
        assert!(reads.end_round(ticket).iter().all(|read| read.client == ClientId(2)));
        assert!(reads.take_ready(Index(3)).is_some_and(|read| read.client == ClientId(2)));
        assert!(reads.take_ready(Index(3)).is_none());
    }

    #[test]
    fn only_certain_writes_go_on_waiting() {
        let mut writes = Writes::default();
        for index in 3..=6 {
            writes.push(WaitingWrite { id: LogId::new(index, 2), client: ClientId(1), request: index });
        }
        let unknown: Vec<u64> =
            writes.take_uncertain(|id| id.index <= Index(4)).iter().map(|write| write.request).collect();
        assert_eq!(unknown, [5, 6]);
        assert!(writes.take(LogId::new(2, 1)).is_none());
        assert_eq!(writes.take(LogId::new(3, 2)).map(|write| write.request), Some(3));
        assert_eq!(writes.take(LogId::new(4, 2)).map(|write| write.request), Some(4));
        assert!(writes.take(LogId::new(5, 3)).is_none() && writes.is_empty());
    }
}
