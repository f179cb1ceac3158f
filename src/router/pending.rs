//! The open requests: a slab whose keys are the ids of the requests. So the request of an answer is found without a
//! search, and an answer to an earlier attempt finds none.

use raftctl_kv::api::{Consistency, RequestBody, WriteOrder};
use raftctl_kv::codec::client::policy::Effect;
use raftctl_kv::codec::client::{decode_query, encode_query};
use raftctl_kv::codec::entry::append_order;
use raftctl_raft::{Index, NodeId, Time};

use crate::error::Cause;
use crate::session::{Numbered, extended};

/// Maximum number of open requests of one client. A caller that submits more causes a panic.
pub const REQUESTS_OPEN_MAX: usize = 64 * 1024;

/// Bits of an id that hold the slot: an id is `sequence << SLOT_BITS | slot`. The top bit marks status requests that
/// the client sends by itself, and the one below marks requests whose answers may take long.
const SLOT_BITS: u32 = 20;
const SLOT_MASK: u64 = (1 << SLOT_BITS) - 1;
const SEQUENCE_MASK: u64 = (1 << (62 - SLOT_BITS)) - 1;

/// Bit in the ids of requests whose answers may take long: a member that owes one does not count as silent.
const LONG_POLL_BIT: u64 = 1 << 62;

/// The node that should answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aim {
    /// The leader, whichever node that is.
    Leader,
    /// The leader, or a follower that knows one.
    Read,
    /// Any connected node.
    Anyone,
    Node(NodeId),
}

pub(crate) struct Pending<T> {
    pub token: T,
    pub ask: RequestBody,
    pub aim: Aim,
    pub submitted: Time,
    pub deadline: Time,
    /// The node to which it was sent and that has not answered yet.
    pub sent_to: Option<NodeId>,
    /// Its number within a session; none before it is first sent, and without a session.
    pub numbered: Option<Numbered>,
    /// Its number in `Order`; none if it may overtake other requests.
    pub place: Option<u64>,
    /// Length of the command before the order of the present attempt was appended.
    pub bytes_before_order: Option<usize>,
    /// An earlier attempt was sent and will never be answered, so it may have been applied.
    pub may_be_applied: bool,
    /// Number of sessions that ended before they took it.
    pub sessions_ended: u32,
    /// Why the last attempt had no answer.
    pub last_cause: Option<Cause>,
}

impl<T> Pending<T> {
    /// Whether executing the request twice could have a second effect.
    pub fn has_effect(&self) -> bool {
        self.ask.policy().effect == Effect::EachTime
    }

    /// Takes a write out of its session, so that it can get a number in another one.
    pub fn forget_number(&mut self) {
        if let Some(numbered) = self.numbered.take()
            && let RequestBody::Write(bytes) | RequestBody::Traced(bytes) = &mut self.ask
        {
            bytes.truncate(numbered.command_bytes);
        }
    }

    pub fn set_order(&mut self, order: WriteOrder) {
        if let RequestBody::Write(bytes) | RequestBody::Traced(bytes) = &mut self.ask {
            self.bytes_before_order = Some(bytes.len());
            *bytes = extended(std::mem::take(bytes), |out| append_order(&order, out));
        }
    }

    pub fn remove_order(&mut self) {
        if let Some(length) = self.bytes_before_order.take()
            && let RequestBody::Write(bytes) | RequestBody::Traced(bytes) = &mut self.ask
        {
            bytes.truncate(length);
        }
    }

    /// The request for the next attempt. A read sees at least `revision`.
    pub fn ask_to_see(&self, revision: Option<Index>) -> RequestBody {
        let mut ask = self.ask.clone();
        match (&mut ask, revision) {
            (RequestBody::Read { at_least, .. }, Some(revision)) => *at_least = revision.max(*at_least),
            // The node reports a query that cannot be decoded.
            (RequestBody::Query(query), Some(revision)) => {
                if let Ok(mut question) = decode_query(query) {
                    question.at_least = revision.max(question.at_least);
                    *query = encode_query(&question);
                }
            }
            _ => {}
        }
        ask
    }

    /// Whether the caller has withdrawn it with the tokens `from` this one on, and it has certainly had no effect.
    pub fn is_withdrawn(&self, from: Option<u64>) -> bool
    where
        T: PartialOrd<u64>,
    {
        self.place.and(from).is_some_and(|from| self.token >= from) && !self.is_uncertain()
    }

    /// Whether the answer may take long in normal operation.
    pub fn is_long_poll(&self) -> bool {
        matches!(self.ask, RequestBody::Watch { .. })
    }

    /// Whether it requests a snapshot of one node. The client does not wait until that node has what it lacks, such as
    /// room on its disk, or a program that can save its state.
    pub fn wants_snapshot_of_one(&self) -> bool {
        matches!((&self.ask, self.aim), (RequestBody::Snapshot { .. }, Aim::Node(_) | Aim::Leader))
    }

    /// Whether it cannot be answered without a leader. A client that uses only one node learns that from a refusal,
    /// except for writes.
    pub fn needs_leader(&self) -> bool {
        match self.aim {
            _ if self.is_long_poll() => false,
            Aim::Leader | Aim::Read => true,
            Aim::Anyone => false,
            Aim::Node(_) => self.has_effect() || matches!(self.last_cause, Some(Cause::Refused { .. })),
        }
    }

    /// Whether the client may send it again although an earlier attempt may have been applied.
    pub fn may_repeat(&self) -> bool {
        !self.has_effect() || self.numbered.is_some()
    }

    /// Whether the request changes anything. That includes changes of members, which the client may repeat.
    pub fn is_change(&self) -> bool {
        self.ask.policy().effect != Effect::Nothing
    }

    /// Whether the request may have been applied, or may still be, if the client gives it up now.
    pub fn is_uncertain(&self) -> bool {
        self.is_change() && (self.may_be_applied || self.sent_to.is_some())
    }
}

impl Aim {
    /// The node that should answer `ask` when the caller does not choose one.
    pub fn of(ask: &RequestBody) -> Aim {
        match ask {
            RequestBody::Write(_)
            | RequestBody::Traced(_)
            | RequestBody::Transfer { .. }
            | RequestBody::Administer(_)
            | RequestBody::Query(_)
            | RequestBody::ChangeSettings(_)
            | RequestBody::SetWitness(_)
            | RequestBody::Declare(_)
            | RequestBody::Keep(_)
            | RequestBody::Read { consistency: Consistency::Lease, .. } => Aim::Leader,
            RequestBody::Read { consistency: Consistency::Linearizable, .. } => Aim::Read,
            RequestBody::Read { consistency: Consistency::Stale, .. }
            | RequestBody::Watch { .. }
            | RequestBody::Status
            | RequestBody::Metrics
            | RequestBody::Snapshot { .. }
            | RequestBody::SnapshotPart { .. }
            | RequestBody::Cut { .. }
            | RequestBody::Heal { .. }
            | RequestBody::CheckWitness
            | RequestBody::ProbeWitness { .. }
            | RequestBody::Story(_)
            | RequestBody::InjectFaults(_)
            | RequestBody::ReadClientFaults
            | RequestBody::ReadFile(_)
            | RequestBody::ListClients
            | RequestBody::ShareClients(_) => Aim::Anyone,
        }
    }
}

pub(crate) struct Slab<T> {
    slots: Vec<Option<(u64, Pending<T>)>>,
    free: Vec<u32>,
    sequence: u64,
    open: usize,
}

impl<T> Slab<T> {
    pub fn new() -> Slab<T> {
        Slab { slots: Vec::new(), free: Vec::new(), sequence: 0, open: 0 }
    }

    pub fn len(&self) -> usize {
        self.open
    }

    pub fn insert(&mut self, pending: Pending<T>) -> u64 {
        assert!(self.open < 1 << SLOT_BITS, "the open requests are bounded far below the slots");
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            u32::try_from(self.slots.len() - 1).expect("slots fit 20 bits")
        });
        let id = self.fresh_id(u64::from(slot)) | if pending.is_long_poll() { LONG_POLL_BIT } else { 0 };
        self.slots[slot as usize] = Some((id, pending));
        self.open += 1;
        id
    }

    /// Gives a request a new id for its next attempt; answers to the old one no longer find it.
    pub fn renew(&mut self, id: u64) -> u64 {
        let slot = id & SLOT_MASK;
        let fresh = self.fresh_id(slot) | id & LONG_POLL_BIT;
        let held = self.slots[slot as usize].as_mut().expect("only open requests are renewed");
        assert_eq!(held.0, id, "only the latest attempt is renewed");
        held.0 = fresh;
        fresh
    }

    pub fn find(&mut self, id: u64) -> Option<&mut Pending<T>> {
        match self.slots.get_mut(slot_of(id)) {
            Some(Some((held, pending))) if *held == id => Some(pending),
            _ => None,
        }
    }

    pub fn remove(&mut self, id: u64) -> Option<Pending<T>> {
        self.find(id)?;
        let (_, pending) = self.slots[slot_of(id)].take().expect("the slot was just found");
        self.free.push(u32::try_from(slot_of(id)).expect("slots fit 20 bits"));
        self.open -= 1;
        Some(pending)
    }

    /// Ids of the open requests that `choose` picks, oldest attempt first, but watches after all others.
    pub fn select(&self, mut choose: impl FnMut(&Pending<T>) -> bool) -> Vec<u64> {
        let mut chosen: Vec<u64> =
            self.slots.iter().flatten().filter(|(_, pending)| choose(pending)).map(|(id, _)| *id).collect();
        chosen.sort_unstable();
        chosen
    }

    pub fn earliest_deadline(&self) -> Option<Time> {
        self.slots.iter().flatten().map(|(_, pending)| pending.deadline).min()
    }

    fn fresh_id(&mut self, slot: u64) -> u64 {
        self.sequence = (self.sequence + 1) & SEQUENCE_MASK;
        self.sequence << SLOT_BITS | slot
    }
}

/// Whether the answer to this request may take long.
pub(crate) fn is_long_poll(id: u64) -> bool {
    id & LONG_POLL_BIT != 0
}

fn slot_of(id: u64) -> usize {
    usize::try_from(id & SLOT_MASK).expect("20 bits fit")
}
