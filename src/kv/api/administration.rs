//! The requests of administrators, about members, invitations, certificates and settings of the cluster.

use core::fmt;

use raftctl_raft::{Change, ChangeRefusal, Config, LogId, NodeId, Settings, TrustChange};

use super::Refused;

/// A request about the cluster itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Administration {
    /// The configuration in force at the node that answers, without the hashes of secrets. Any node answers.
    Config,
    /// A change of members. The leader answers when it is committed. A client may repeat the request: if the members
    /// are already as requested, nothing changes (R81).
    Change(MemberChange),
    /// A certificate for the key in a signing request.
    Certify(CertifyRequest),
    /// Asks for the key of the signing authority, for a voter that does not have it yet. Only nodes get an answer.
    AuthorityKey,
    /// The node that gets this request gets itself a new certificate.
    Renew,
    /// For clusters whose admin keeps the authority's key: a certificate for a node that waits for one, with the chain
    /// to an authority. The answer has the requests that still wait; an empty list only asks for them.
    Sign(Vec<Vec<u8>>),
    /// Creates a new authority, which signs all certificates from now on. The cluster trusts the one before it until
    /// the list of authorities changes again.
    Succeed,
}

/// Changes of members that clients can request. New members join by themselves, with an invitation. In a request for an
/// invitation, `Invitation::ends_ms` is its lifetime, not its end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    Promote(NodeId),
    Demote(NodeId),
    Remove(NodeId),
    Trust(TrustChange),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertifyRequest {
    /// PKCS #10, DER. Only its key counts; the request proves that the node has the private key.
    pub request: Vec<u8>,
    /// `node/3`, `admin/anna`, `client/app1`, `reader/grafana`: the end of the name in the certificate.
    pub subject: String,
    /// Addresses without ports that a node's certificate names for people and tools.
    pub hosts: Vec<String>,
    /// Validity of the certificate; none for the default.
    pub days: Option<u32>,
}

/// A request for other settings of the whole cluster. The leader answers it like a change of members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsChange {
    /// All settings, including those that stay the same.
    pub settings: Settings,
    /// The leader refuses the change unless the configuration with this log id is in force.
    pub only_if: Option<LogId>,
}

/// The answers to `Administration`, in the same order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdministrationAnswer {
    Config {
        config: Box<Config>,
        at: LogId,
        /// The time with which the expiry of invitations is compared.
        log_time_ms: u64,
    },
    Changed {
        at: LogId,
    },
    Certified(Certified),
    /// PKCS #8, DER.
    AuthorityKey(Vec<u8>),
    /// Nodes that wait for the admin's signature, one request for each.
    Unsigned(Vec<CertifyRequest>),
}

/// Certificates in DER.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Certified {
    /// The new one first, then what leads from it to an authority.
    pub chain: Vec<Vec<u8>>,
    /// All authorities to trust; the first has signed.
    pub authorities: Vec<Vec<u8>>,
}

/// Number of election timeouts after which a silent member no longer counts as answering.
pub const HEARD_TIMEOUTS: u32 = 2;

/// Why a change of members is not made, in kinds that clients must distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeProblem {
    /// Afterwards fewer than a majority of the voters would be known to answer.
    QuorumLost,
    /// Another change is under way, or the leader has not committed anything in its term. The same request may succeed
    /// a little later.
    NotNow,
    /// The member has not caught up or does not answer.
    NotReady,
    /// The request contradicts itself or the configuration, so repeating it does not help.
    Impossible,
}

/// A right that a client's certificate can grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    Read,
    Write,
    Administer,
}

impl From<MemberChange> for Change {
    fn from(change: MemberChange) -> Change {
        match change {
            MemberChange::Promote(id) => Change::Promote { id },
            MemberChange::Demote(id) => Change::Demote { id },
            MemberChange::Remove(id) => Change::Remove { id },
            MemberChange::Trust(change) => Change::Trust(change),
        }
    }
}

impl From<ChangeRefusal> for ChangeProblem {
    fn from(refusal: ChangeRefusal) -> ChangeProblem {
        match refusal {
            ChangeRefusal::NotLeader { .. }
            | ChangeRefusal::Transferring { .. }
            | ChangeRefusal::Stopped
            | ChangeRefusal::NothingCommitted { .. }
            | ChangeRefusal::Uncommitted { .. }
            | ChangeRefusal::Joint { .. }
            | ChangeRefusal::Stale { .. } => ChangeProblem::NotNow,
            ChangeRefusal::NotCaughtUp { .. } | ChangeRefusal::NotHeard { .. } => ChangeProblem::NotReady,
            ChangeRefusal::NotJoint
            | ChangeRefusal::NoVoters
            | ChangeRefusal::UnusableId { .. }
            | ChangeRefusal::IdReused { .. }
            | ChangeRefusal::UnknownMember { .. }
            | ChangeRefusal::NamedTwice { .. }
            | ChangeRefusal::Unusable { .. }
            | ChangeRefusal::Taken { .. }
            | ChangeRefusal::TooManyMembers
            | ChangeRefusal::NotInvited { .. }
            | ChangeRefusal::TooMuch
            | ChangeRefusal::HasWitness => ChangeProblem::Impossible,
        }
    }
}

impl From<ChangeRefusal> for Refused {
    fn from(refusal: ChangeRefusal) -> Refused {
        Refused::Unchanged { problem: refusal.into(), because: refusal.to_string().into() }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Right::Read => "read",
            Right::Write => "write",
            Right::Administer => "change the cluster",
        })
    }
}
