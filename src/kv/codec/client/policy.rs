//! The policy of each request of the native protocol. Nodes admit requests by it, and clients repeat them by it.
//!
//! The matches have no wildcard, and `Policy` has no default. So a new kind of request does not compile without its row.

use raftctl_raft::NodeId;

use super::decode_query;
use crate::api::{Administration, CertifyRequest, Keys, MemberChange, Query, RequestBody, Right};
use crate::codec::EntryError;
use crate::codec::entry::{LoggedWrite, decode_command};
use crate::state_machine::{Access, KeyRange, Need, StoreRequest};

#[derive(Clone, Copy, Debug)]
pub struct Policy<'a> {
    /// The label in the metrics.
    pub kind: &'static str,
    pub senders: Senders<'a>,
    pub scope: Scope<'a>,
    pub effect: Effect,
}

/// Who may send a request.
#[derive(Clone, Copy, Debug)]
pub enum Senders<'a> {
    /// All clients, members, and nodes that may have joined since the receiver's configuration.
    Readers,
    /// Clients that may write, and members, which forward the writes of their etcd clients.
    Writers,
    Admins,
    /// Admins, clients that are declared with `backups`, and members.
    BackupReaders,
    /// Admins, and the holder of the certificate that this request renews.
    AdminsAndHolder(&'a CertifyRequest),
    AdminsAndVoters,
    AdminsAndNode(NodeId),
    Members,
    /// The leader of the receiver.
    Leader,
}

/// The data that a request uses.
#[derive(Clone, Copy, Debug)]
pub enum Scope<'a> {
    /// Nothing that a limited identity may not know.
    Public,
    /// The whole cluster, but no key.
    Cluster,
    /// The whole cluster with any of its keys, as in a backup or a story.
    Everything,
    Key(&'a [u8]),
    Prefix(&'a [u8]),
    /// The keys and leases in this encoded command.
    Command(&'a [u8]),
    /// The keys and leases in this encoded query.
    Query(&'a bytes::Bytes),
}

/// What a request changes in the cluster, which decides whether a client may send it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Nothing,
    Idempotent,
    /// A second attempt could have a second effect.
    EachTime,
}

impl RequestBody {
    #[inline]
    pub fn policy(&self) -> Policy<'_> {
        use Administration::{AuthorityKey, Certify, Change, Config, Renew, Sign, Succeed};
        use Effect::{EachTime, Idempotent, Nothing};
        use RequestBody::{
            Administer, ChangeSettings, CheckWitness, Cut, Declare, Heal, InjectFaults, Keep, ListClients, Metrics,
            ProbeWitness, Read, ReadClientFaults, ReadFile, SetWitness, ShareClients, Snapshot, SnapshotPart, Status,
            Story, Traced, Transfer, Watch, Write,
        };
        use Scope::{Cluster, Everything, Public};
        use Senders::{
            Admins, AdminsAndHolder, AdminsAndNode, AdminsAndVoters, BackupReaders, Leader, Members, Readers, Writers,
        };
        const ADMIN: &str = "administration";
        let (kind, senders, scope, effect) = match self {
            Write(command) | Traced(command) => ("write", Writers, Scope::Command(command), EachTime),
            Read { query: Query::Get { key }, .. } => ("read", Readers, Scope::Key(key), Nothing),
            Read { query: Query::Scan { prefix, .. }, .. } => ("read", Readers, Scope::Prefix(prefix), Nothing),
            RequestBody::Query(question) => ("read", Readers, Scope::Query(question), Nothing),
            Watch { keys: Keys::One(key), .. } => ("watch", Readers, Scope::Key(key), Nothing),
            Watch { keys: Keys::Prefix(prefix), .. } => ("watch", Readers, Scope::Prefix(prefix), Nothing),
            // Every client must find the members and the leader.
            Status | CheckWitness => ("status", Readers, Public, Nothing),
            Administer(Config) => (ADMIN, Readers, Public, Nothing),
            Metrics | ListClients => ("status", Readers, Cluster, Nothing),
            Story(_) => ("status", Readers, Everything, Nothing),
            ShareClients(_) => ("status", Members, Cluster, Nothing),
            Snapshot { .. } | SnapshotPart { .. } | ReadFile(_) => ("snapshot", BackupReaders, Everything, Nothing),
            Transfer { .. } => ("transfer", Admins, Cluster, EachTime),
            Cut { .. } | Heal { .. } | InjectFaults(_) | ReadClientFaults => ("cut", Admins, Cluster, Nothing),
            // The caller reads the settings again before it repeats a change of them.
            ChangeSettings(_) | Administer(Succeed) => (ADMIN, Admins, Cluster, EachTime),
            Administer(Sign(_)) => (ADMIN, Admins, Cluster, Nothing),
            // A limited identity is never an admin, so it can only get a copy of its own certificate.
            Administer(Certify(request)) => (ADMIN, AdminsAndHolder(request), Public, Nothing),
            Administer(AuthorityKey) => (ADMIN, AdminsAndVoters, Cluster, Nothing),
            Administer(Change(MemberChange::Remove(id))) => (ADMIN, AdminsAndNode(*id), Cluster, Idempotent),
            Administer(Change(_) | Renew) | SetWitness(_) | Declare(_) | Keep(_) => {
                (ADMIN, Admins, Cluster, Idempotent)
            }
            ProbeWitness { .. } => (ADMIN, Leader, Cluster, Nothing),
        };
        Policy { kind, senders, scope, effect }
    }
}

impl Senders<'_> {
    /// The right that is enough for a client; none if only nodes may send the request.
    pub fn right(self) -> Option<Right> {
        match self {
            Senders::Readers => Some(Right::Read),
            Senders::Writers => Some(Right::Write),
            Senders::Admins
            | Senders::BackupReaders
            | Senders::AdminsAndHolder(_)
            | Senders::AdminsAndVoters
            | Senders::AdminsAndNode(_) => Some(Right::Administer),
            Senders::Members | Senders::Leader => None,
        }
    }
}

impl Scope<'_> {
    pub fn has_keys(self) -> bool {
        !matches!(self, Scope::Public | Scope::Cluster | Scope::Everything)
    }

    /// Whether the request changes the users or roles of the etcd API.
    pub fn changes_users(self) -> bool {
        let Scope::Command(command) = self else { return false };
        let Ok(LoggedWrite::Request(write)) = decode_command(command) else { return false };
        matches!(write.request, StoreRequest::ChangeUsers(_))
    }

    /// What the etcd user of an identity must allow. A user limits only keys.
    pub fn needs_of_user(self) -> Vec<Need> {
        match self {
            Scope::Cluster => Vec::new(),
            Scope::Everything => vec![Need::to_read_all()],
            _ => self.needs(),
        }
    }

    /// What the prefixes of an identity must allow.
    pub fn needs(self) -> Vec<Need> {
        // A request that cannot be decoded could mean anything.
        let anything = |_: EntryError| vec![Need::Cluster];
        match self {
            Scope::Public => Vec::new(),
            Scope::Cluster | Scope::Everything => vec![Need::Cluster],
            Scope::Key(key) => vec![Need::Keys(Access::Read, KeyRange::one(key))],
            Scope::Prefix(prefix) => vec![Need::Keys(Access::Read, KeyRange::prefix(prefix))],
            Scope::Command(command) => decode_command(command).map_or_else(anything, |write| write.needs()),
            Scope::Query(query) => decode_query(query).map_or_else(anything, |asked| Need::of_query(&asked.query)),
        }
    }
}
