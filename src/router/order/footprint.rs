//! What a request reads and writes. Two requests conflict if one of them writes something that the other one uses.

use core::ops::Bound;
use std::sync::Arc;

use raftctl_kv::api::{Consistency, Keys};
use raftctl_kv::state_machine::{
    Access, KeyRange, LeaseId, Need, Put, StoreQuery, StoreRequest, TxnPart, TxnStep, Update,
};

/// The parts of the store that a request uses.
#[derive(Clone, Debug)]
pub struct Footprint {
    pub(super) kind: Kind,
    pub(super) claims: Vec<Claim>,
    /// The lease whose keys it uses. Only the cluster knows those, so its last claim is one of all keys.
    pub(super) lease: Option<LeaseId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    /// A read that a node may answer before it has applied the client's earlier writes.
    StaleRead,
    Write,
    /// A write whose outcome the caller needs before a conflicting request is sent.
    AwaitedWrite,
}

/// Keys, leases and the program share one ordered set of names, whose first byte says which of them is meant.
pub(super) type Name = Arc<[u8]>;

#[derive(Clone, Copy)]
enum Space {
    Keys,
    Leases,
    /// The id of a lease, followed by a key that a put attaches to it.
    Attachments,
    Program,
}

/// One name, or a range of names.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub writes: bool,
    pub first: Name,
    /// The first name after the range; none for a single name.
    pub end: Option<Name>,
}

impl Footprint {
    pub fn of_update(update: &Update) -> Footprint {
        let claims = match update {
            Update::Command(command) => vec![Claim::one(true, Space::Keys, &command.key)],
            Update::Transaction(_) => Claim::of_needs(Need::of_update(&update.view())),
        };
        Footprint { kind: Kind::Write, claims, lease: None }
    }

    pub fn of_request(request: &StoreRequest) -> Footprint {
        let (claims, lease) = match request {
            StoreRequest::GrantLease { id, .. } => (vec![Claim::lease(true, *id)], None),
            StoreRequest::RevokeLease { id } => (Claim::lease_with_keys(true, *id), Some(*id)),
            request => {
                let mut claims = Claim::of_needs(Need::of_request(request));
                for part in request.parts() {
                    if let TxnPart::Step(TxnStep::Put(Put { key, lease: Some(id), .. })) = part {
                        claims.push(Claim::one(true, Space::Attachments, &[&id.0.to_be_bytes(), &key[..]].concat()));
                    }
                }
                (claims, None)
            }
        };
        Footprint { kind: Kind::Write, claims, lease }
    }

    pub fn of_key_read(key: &[u8], consistency: Consistency) -> Footprint {
        Footprint::of_read(vec![Claim::one(false, Space::Keys, key)], consistency)
    }

    pub fn of_prefix_read(prefix: &[u8], consistency: Consistency) -> Footprint {
        Footprint::of_read(Claim::keys(false, &KeyRange::prefix(prefix)).into_iter().collect(), consistency)
    }

    /// The read with which a watch of these keys begins.
    pub fn of_watch(keys: &Keys) -> Footprint {
        match keys {
            Keys::One(key) => Footprint::of_key_read(key, Consistency::Linearizable),
            Keys::Prefix(prefix) => Footprint::of_prefix_read(prefix, Consistency::Linearizable),
        }
    }

    pub fn of_query(query: &StoreQuery, consistency: Consistency) -> Footprint {
        let claims = match query {
            StoreQuery::Leases { from, wants_keys: true, .. } => {
                let read = Footprint::of_read(Claim::lease_with_keys(false, *from), consistency);
                return Footprint { lease: Some(*from), ..read };
            }
            StoreQuery::Leases { .. } => vec![Claim::all(false, Space::Leases), Claim::all(false, Space::Attachments)],
            StoreQuery::Program { .. } => vec![Claim::all(false, Space::Program)],
            query => Claim::of_needs(Need::of_query(query)),
        };
        Footprint::of_read(claims, consistency)
    }

    /// Holds back the requests that conflict with this write until the caller has its outcome.
    #[must_use]
    pub fn awaited(self) -> Footprint {
        Footprint { kind: Kind::AwaitedWrite, ..self }
    }

    /// The lease whose keys the request uses. Until `Router::limit_to_keys` names them, it conflicts with all keys.
    pub fn lease(&self) -> Option<LeaseId> {
        self.lease
    }

    /// Replaces the claim of all keys.
    pub(super) fn limit_to_keys(&mut self, keys: impl Iterator<Item = Name>) {
        if let Some(Claim { writes, .. }) = self.lease.take().and_then(|_| self.claims.pop()) {
            self.claims.extend(keys.map(|first| Claim { writes, first, end: None }));
        }
    }

    fn of_read(claims: Vec<Claim>, consistency: Consistency) -> Footprint {
        let kind = if consistency == Consistency::Stale { Kind::StaleRead } else { Kind::Read };
        Footprint { kind, claims, lease: None }
    }

    pub(super) fn is_write(&self) -> bool {
        matches!(self.kind, Kind::Write | Kind::AwaitedWrite)
    }
}

impl Claim {
    fn of_needs(needs: Vec<Need>) -> Vec<Claim> {
        let mut claims = Vec::new();
        for need in needs {
            match need {
                Need::Keys(access, keys) => claims.extend(Claim::keys(access != Access::Read, &keys)),
                // A put with a lease and a renewal only need the lease to exist.
                Need::Lease(_, id) => claims.push(Claim::lease(false, id)),
                Need::Renewal(ids) => claims.extend(ids.into_iter().map(|id| Claim::lease(false, id))),
                Need::Program => claims.push(Claim::all(true, Space::Program)),
                _ => claims.push(Claim::all(true, Space::Keys)),
            }
        }
        claims
    }

    /// None if the range is empty.
    fn keys(writes: bool, keys: &KeyRange) -> Option<Claim> {
        Claim::range(writes, Space::Keys, keys)
    }

    fn range(writes: bool, space: Space, keys: &KeyRange) -> Option<Claim> {
        // A range of all keys begins at a zero byte, but some requests include the empty key in it.
        let first = if keys.key == [0] { &[][..] } else { &keys.key };
        let end = match keys.bounds()?.1 {
            Bound::Included(key) => return Some(Claim::one(writes, space, key)),
            Bound::Excluded(end) => name(space, end),
            Bound::Unbounded => end_of(space),
        };
        Some(Claim { writes, first: name(space, first), end: Some(end) })
    }

    fn lease(writes: bool, id: LeaseId) -> Claim {
        Claim::one(writes, Space::Leases, &id.0.to_be_bytes())
    }

    fn lease_with_keys(writes: bool, id: LeaseId) -> Vec<Claim> {
        vec![Claim::lease(writes, id), Claim::attachments(writes, id), Claim::all(writes, Space::Keys)]
    }

    pub fn attachments(writes: bool, id: LeaseId) -> Claim {
        Claim::range(writes, Space::Attachments, &KeyRange::prefix(id.0.to_be_bytes())).expect("a prefix has keys")
    }

    fn one(writes: bool, space: Space, key: &[u8]) -> Claim {
        Claim { writes, first: name(space, key), end: None }
    }

    fn all(writes: bool, space: Space) -> Claim {
        Claim { writes, first: name(space, &[]), end: Some(end_of(space)) }
    }

    pub fn overlaps(&self, other: &Claim) -> bool {
        self.contains(&other.first) || other.contains(&self.first)
    }

    /// Whether this has every name that `other` has.
    pub fn covers(&self, other: &Claim) -> bool {
        self.contains(&other.first) && other.end <= self.end
    }

    pub fn contains(&self, name: &Name) -> bool {
        self.end.as_ref().map_or(self.first == *name, |end| (&self.first..end).contains(&name))
    }
}

pub(super) fn name_of_key(key: &[u8]) -> Name {
    name(Space::Keys, key)
}

pub(super) fn name_of_attached_key(attachment: &Name) -> Name {
    name_of_key(&attachment[1 + size_of::<LeaseId>()..])
}

fn name(space: Space, key: &[u8]) -> Name {
    core::iter::once(space as u8).chain(key.iter().copied()).collect()
}

fn end_of(space: Space) -> Name {
    Arc::new([space as u8 + 1])
}
