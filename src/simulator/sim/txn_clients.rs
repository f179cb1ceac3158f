//! Transaction clients. One moves money between accounts, one leases keys, one watches, one adds everything up, and one
//! sends requests as etcd's clients do.
//!
//! They share the keys under `PREFIX`, and write them with transactions and requests, so that the answers to each
//! client depend on the others. They have no sessions, and note every answer. At the end `txn_checker` compares the notes
//! with the committed log.

use core::time::Duration;

use bytes::BytesMut;
use raftctl_kv::api::{Answer, Consistency, Item, KeyChange, Keys, Query, RequestBody};
use raftctl_kv::codec::entry::{encode_store_request, encode_update};
use raftctl_kv::state_machine::{
    Branch, Command, Compare, CompareTo, Condition, DeleteRange, KeyRange, LeaseId, Operation, Order, Outcome, Put,
    RangeQuery, Relation, Step, StepOutcome, StoreError, StoreRequest, Test, Transaction, Txn, TxnStep, Update,
};
use raftctl_raft::Index;
use raftctl_router::{ClientError, Reply};

use super::callers::Callers;
use super::checkers::Checked;
use super::client_links::ClientLinks;
use super::rng::SeededRng;
use super::store_model;
use super::world::{SimEvent, SimulatedCluster};

/// Prefix of all keys of transaction clients, and of no other key.
pub(super) const PREFIX: &[u8] = b"errand.";

/// Number of accounts, and initial balance of each. No transfer changes the sum.
pub(super) const ACCOUNTS: u64 = 3;
pub(super) const DEPOSIT: i64 = 100;

/// Lowest client number of a transaction client.
const FIRST: usize = 1_000;

/// Longest time that a transaction client waits for one answer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Mean pause between an answer and the next request.
const PAUSE: Duration = Duration::from_millis(120);

/// Longest wait of a watch, and longest lease of a key.
const WATCH_MAX: Duration = Duration::from_secs(1);
const LEASE_MS_MAX: u64 = 1_500;

/// Largest distance of a compaction from the newest revision.
const COMPACTION_BACK_MAX: u64 = 30;

/// Number of keys with a lease of their own.
const ROOMS: u64 = 2;

/// Number of keys that share leases, and of these leases.
const SEATS: u64 = 4;
const SEAT_LEASES: u64 = 3;

/// One answer to a transaction client.
#[derive(Clone, Debug)]
pub(super) enum Note {
    Write {
        revision: Index,
        outcome: Outcome,
    },
    /// All keys of transaction clients as of `at`. They include everything seen before the request, unless it
    /// `is_stale`.
    Scan {
        at: Index,
        floor: Index,
        items: Vec<Item>,
        is_stale: bool,
    },
    /// The changes after `after`, up to `up_to`.
    Changes {
        after: Index,
        up_to: Index,
        changes: Vec<KeyChange>,
    },
    /// The answer of a node to a query, from its state as of `at`, which clients written for etcd see as `revision`.
    Range {
        at: Index,
        revision: u64,
        query: RangeQuery,
        answer: Result<store_model::Answer, StoreError>,
    },
    /// Only changes at `oldest` and later are still known.
    Compacted {
        after: Index,
        oldest: Index,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Teller,
    Tenant,
    Watcher,
    Auditor,
    Holder,
}

#[derive(Debug)]
struct TxnClient {
    kind: Kind,
    /// For the open request: the index that its answer must include, and whether any state will do.
    open: Option<(Index, bool)>,
    /// The balances that a teller believes in. Tellers are the clients that move money.
    balances: Vec<i64>,
    /// Revision up to which a watcher knows all changes.
    known_to: Index,
}

#[derive(Debug)]
pub(super) struct TxnClients {
    list: Vec<TxnClient>,
    rng: SeededRng,
    /// The newest index of any answer.
    floor: Index,
    pub(super) notes: Vec<Note>,
}

impl TxnClients {
    pub(super) fn new(count: u64, nodes: usize, links: &mut ClientLinks, mut rng: SeededRng) -> TxnClients {
        let kinds = [Kind::Teller, Kind::Watcher, Kind::Auditor, Kind::Tenant, Kind::Holder];
        let task = |number: usize| {
            links.add(FIRST + number, nodes, None, &mut rng);
            let kind = kinds[number % kinds.len()];
            TxnClient { kind, open: None, balances: Vec::new(), known_to: Index(0) }
        };
        let list = (0..count as usize).map(task).collect();
        TxnClients { list, rng, floor: Index(0), notes: Vec::new() }
    }

    /// Whether this is the number of a transaction client.
    pub(super) fn is_txn_client(client: usize) -> bool {
        (FIRST..Callers::FIRST).contains(&client)
    }

    pub(super) fn are_idle(&self) -> bool {
        self.list.iter().all(|task| task.open.is_none())
    }

    /// The next request of a client, and whether any state will do for its answer.
    fn next_ask(&mut self, number: usize) -> (RequestBody, bool) {
        let (task, rng) = (&self.list[number], &mut self.rng);
        match task.kind {
            Kind::Teller => (write_request(transfer(&task.balances, rng)), false),
            Kind::Tenant => (write_request(lease(rng)), false),
            Kind::Holder => {
                let mut out = BytesMut::new();
                encode_store_request(&request(rng, self.floor), &mut out);
                (RequestBody::Write(out.freeze()), false)
            }
            Kind::Watcher => {
                let wait = rng.span(Duration::ZERO, WATCH_MAX);
                (
                    RequestBody::Watch {
                        keys: Keys::Prefix(PREFIX.to_vec()),
                        after: task.known_to,
                        previous: true,
                        wait,
                    },
                    true,
                )
            }
            Kind::Auditor => {
                let consistency = *rng.pick(&[Consistency::Linearizable, Consistency::Lease, Consistency::Stale]);
                let query = Query::Scan { prefix: PREFIX.to_vec(), after: None, limit: 100, keys_only: false };
                (RequestBody::Read { query, consistency, at_least: Index(0) }, consistency == Consistency::Stale)
            }
        }
    }
}

impl SimulatedCluster {
    pub(super) fn plan_txn_clients(&mut self) {
        for number in 0..self.txn_clients.list.len() {
            self.plan_txn_client(number);
        }
    }

    fn plan_txn_client(&mut self, number: usize) {
        let pause = self.txn_clients.rng.around(PAUSE);
        self.queue.push(self.now + pause, SimEvent::ClientActs { client: FIRST + number });
    }

    /// A transaction client sends a request, unless clients are quiet.
    pub(super) fn txn_client_acts(&mut self, client: usize) -> Checked {
        let number = client - FIRST;
        if self.clients.are_quiet {
            return Ok(());
        }
        let (ask, is_stale) = self.txn_clients.next_ask(number);
        self.txn_clients.list[number].open = Some((self.txn_clients.floor, is_stale));
        let aim = self.choose_aim(client, &ask);
        self.call(client, 0, ask, aim, TIMEOUT)
    }

    pub(super) fn txn_client_hears(&mut self, client: usize, result: Result<Reply, ClientError>) {
        let task = &mut self.txn_clients.list[client - FIRST];
        let (floor, is_stale) = task.open.take().expect("only open requests get answers");
        let note = match result.map(|reply| reply.answer) {
            Ok(Answer::Written { revision, outcome, .. }) => {
                task.learn(&outcome);
                Some((revision, Note::Write { revision, outcome }))
            }
            Ok(Answer::Items { items, at, .. }) => Some((at, Note::Scan { at, floor, items, is_stale })),
            Ok(Answer::Changes { changes, up_to }) => {
                let after = core::mem::replace(&mut task.known_to, up_to);
                Some((Index(0), Note::Changes { after, up_to, changes }))
            }
            Err(ClientError::Compacted { oldest }) => {
                let oldest = Index(oldest);
                let after = core::mem::replace(&mut task.known_to, oldest.prev());
                Some((Index(0), Note::Compacted { after, oldest }))
            }
            _ => None,
        };
        if let Some((seen, note)) = note {
            self.txn_clients.floor = self.txn_clients.floor.max(seen);
            self.txn_clients.notes.push(note);
            self.counts.txn_clients += 1;
        }
        self.plan_txn_client(client - FIRST);
    }
}

impl TxnClient {
    /// A teller with wrong balances learns the true ones from the answer.
    fn learn(&mut self, outcome: &Outcome) {
        let Outcome::Transaction(outcome) = outcome else { return };
        if self.kind != Kind::Teller {
            return;
        }
        let balance = |result: &StepOutcome| match result {
            StepOutcome::Read(Some(current)) => core::str::from_utf8(&current.value).ok()?.parse().ok(),
            _ => None,
        };
        self.balances = if outcome.branch == Branch::Otherwise {
            outcome.results.iter().filter_map(balance).collect()
        } else {
            Vec::new()
        };
    }
}

pub(super) fn account(number: u64) -> Vec<u8> {
    [PREFIX, format!("account{number}").as_bytes()].concat()
}

/// Moves an amount between two accounts if both have the balances that the teller believes in. Otherwise it reads all
/// accounts. A teller without balances opens the accounts if there are none.
fn transfer(balances: &[i64], rng: &mut SeededRng) -> Transaction {
    let put = |number: u64, balance: i64| {
        let operation = Operation::Put { value: balance.to_string().into_bytes() };
        Step::Write(Command { key: account(number), operation })
    };
    let otherwise = (0..ACCOUNTS).map(|number| Step::Get { key: account(number) }).collect();
    if balances.len() < ACCOUNTS as usize {
        let conditions = vec![Condition { key: account(0), test: Test::Exists(false) }];
        let then = (0..ACCOUNTS).map(|number| put(number, DEPOSIT)).collect();
        return Transaction { conditions, then, otherwise };
    }
    let from = rng.below(ACCOUNTS);
    let to = (from + rng.between(1, ACCOUNTS - 1)) % ACCOUNTS;
    let amount = rng.between(1, 20) as i64;
    let balance = |number: u64| balances[number as usize];
    let holds =
        |number: u64| Condition { key: account(number), test: Test::Value(balance(number).to_string().into_bytes()) };
    let then = vec![put(from, balance(from) - amount), put(to, balance(to) + amount)];
    Transaction { conditions: vec![holds(from), holds(to)], then, otherwise }
}

/// A key that expires after a while.
fn lease(rng: &mut SeededRng) -> Transaction {
    let key = [PREFIX, format!("room{}", rng.below(ROOMS)).as_bytes()].concat();
    let operation = Operation::Put { value: rng.below(1_000).to_string().into_bytes() };
    Transaction::leased(Command { key, operation }, rng.between(50, LEASE_MS_MAX))
}

/// A random request: a lease that holds several keys, or nested transactions over ranges of them. Many fail as a whole,
/// because a lease has ended. Some requests compact the past, up to a little before `newest`.
fn request(rng: &mut SeededRng, newest: Index) -> StoreRequest {
    let id = LeaseId(rng.between(1, SEAT_LEASES) as i64);
    match rng.below(17) / 2 {
        0 | 1 => return StoreRequest::GrantLease { id, ttl_ms: rng.between(50, LEASE_MS_MAX) },
        2 => return StoreRequest::RenewLeases { ids: (1..=SEAT_LEASES).map(|id| LeaseId(id as i64)).collect() },
        3 => return StoreRequest::RevokeLease { id },
        8 => return StoreRequest::Compact { revision: newest.0.saturating_sub(rng.below(COMPACTION_BACK_MAX)) },
        _ => {}
    }
    let seat = |number: u64| [PREFIX, format!("seat{number}").as_bytes()].concat();
    let seats = || KeyRange::prefix(seat(0)[..PREFIX.len() + 4].to_vec());
    let first = rng.below(SEATS);
    let mut put = |offset: u64, lease: LeaseId| {
        let mut put = Put::new(seat((first + offset) % SEATS), rng.below(1_000).to_string());
        (put.lease, put.wants_previous) = (Some(lease), rng.coin());
        TxnStep::Put(put)
    };
    let taken = Compare::new(KeyRange::one(seat(first)), Relation::Greater, CompareTo::Version(0));
    let (one, other, last) = (put(0, id), put(0, LeaseId::NONE), put(1, id));
    let mut deletion = DeleteRange::new(KeyRange::new(seat(first), seat(first + 1)));
    deletion.wants_previous = true;
    // The inner comparison sees the state before the outer transaction, even where that has written the key.
    let inner = Txn::new(vec![taken], vec![other], vec![one]);
    let not_ours = Compare::new(seats(), Relation::NotEqual, CompareTo::Lease(id));
    let mut all = RangeQuery::new(seats());
    (all.limit, all.descending) = (rng.below(4), rng.coin());
    all.order = *rng.pick(&[Order::Key, Order::Version, Order::Created, Order::Modified, Order::Value]);
    let then = vec![TxnStep::Txn(inner), last, TxnStep::Range(all)];
    StoreRequest::Txn(Txn::new(vec![not_ours], then, vec![TxnStep::DeleteRange(deletion)]))
}

fn write_request(transaction: Transaction) -> RequestBody {
    let mut out = BytesMut::new();
    encode_update(&Update::Transaction(transaction), &mut out);
    RequestBody::Write(out.freeze())
}
