//! A request in the log of etcd, with everything that decides its effect and without any limit of raftctl.

use prost::Message;
use raftctl_etcd_protocol::messages::{
    CompactionRequest, Compare, CompareWith, DeleteRangeRequest, LeaseGrantRequest, LeaseRevokeRequest, PutRequest,
    RangeRequest, RequestOp, RequestStep, TxnRequest,
};
use raftctl_kv::codec::etcd_log::{Field, Fields};
use raftctl_kv::state_machine::{KeyRange, UserChange};

use super::meaning::{HEADER, user_change};

/// Maximum depth of nested transactions. By default, etcd allows 128.
const DEPTH_MAX: usize = 256;

/// Tags of requests that change neither keys, leases, alarms nor users: reads, logins, and facts about the cluster.
const WITHOUT_EFFECT: [u32; 13] = [3, 11, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302, 9900, 0];

/// Prefix of the keys of clients in the store of etcd 2.
pub const V2_KEYS: &str = "/1/";

#[derive(Debug, Default)]
pub struct Request {
    /// Empty if the client has not logged in.
    pub user: String,
    /// The revision of the users when the client logged in.
    pub auth_revision: u64,
    pub action: Action,
}

#[derive(Debug, Default)]
pub enum Action {
    /// A transaction, or a single put or deletion as a transaction of one step.
    Write {
        txn: Txn,
        is_single: bool,
    },
    Compact(i64),
    Grant {
        lease: i64,
        ttl_s: i64,
    },
    Revoke(i64),
    Alarm {
        alarm: Alarm,
        is_on: bool,
    },
    Users(UserChange),
    /// A write to the store of etcd 2.
    V2 {
        key: String,
        is_deletion: bool,
        /// Whether a deletion includes the keys below a directory.
        is_recursive: bool,
    },
    Nothing,
    /// Damaged, or of a later version of etcd.
    #[default]
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    pub kind: AlarmKind,
    pub member: u64,
}

/// The later kind refuses more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlarmKind {
    NoSpace,
    Corrupt,
}

#[derive(Debug, Default)]
pub struct Txn {
    pub compares: Vec<Compare>,
    pub success: Vec<Op>,
    pub failure: Vec<Op>,
}

#[derive(Debug)]
pub enum Op {
    Range(RangeRequest),
    Put(PutRequest),
    Delete(DeleteRangeRequest),
    Txn(Txn),
}

impl Request {
    /// Decodes the data of a normal entry.
    pub fn of(data: &[u8]) -> Request {
        let header = bytes_at(data, HEADER).unwrap_or_default();
        Request {
            user: String::from_utf8_lossy(bytes_at(header, 2).unwrap_or_default()).into_owned(),
            auth_revision: number_at(header, 3),
            action: Action::of(data).unwrap_or_default(),
        }
    }

    /// The keys that it may put or delete by name or range, in any branch.
    pub fn written_keys(&self) -> Vec<KeyRange> {
        let Action::Write { txn, .. } = &self.action else { return Vec::new() };
        let keys = |op: &Op| match op {
            Op::Put(put) => Some(KeyRange::one(put.key.clone())),
            Op::Delete(deletion) => Some(KeyRange::new(deletion.key.clone(), deletion.range_end.clone())),
            _ => None,
        };
        txn.all_ops().into_iter().filter_map(keys).collect()
    }
}

impl Action {
    fn of(data: &[u8]) -> Option<Action> {
        let fields: Vec<(u32, Field<'_>)> = Fields(data).collect::<Option<_>>()?;
        let found = fields.iter().find_map(|(tag, value)| match value {
            Field::Bytes(bytes) if *tag != HEADER => Some((*tag, *bytes)),
            _ => None,
        });
        let (tag, bytes) = found.unwrap_or_default();
        let single = |op: Op| Action::Write { txn: Txn { success: vec![op], ..Txn::default() }, is_single: true };
        Some(match tag {
            2 => Action::of_v2(bytes, data),
            4 => single(Op::Put(PutRequest::decode(bytes).ok()?)),
            5 => single(Op::Delete(DeleteRangeRequest::decode(bytes).ok()?)),
            6 => Action::Write { txn: Txn::of(bytes, DEPTH_MAX)?, is_single: false },
            7 => Action::Compact(CompactionRequest::decode(bytes).ok()?.revision),
            8 => LeaseGrantRequest::decode(bytes).map(|one| Action::Grant { lease: one.id, ttl_s: one.ttl }).ok()?,
            9 => Action::Revoke(LeaseRevokeRequest::decode(bytes).ok()?.id),
            10 => match (number_at(bytes, 1), Alarm::new(number_at(bytes, 3), number_at(bytes, 2))) {
                (action @ (1 | 2), Some(alarm)) => Action::Alarm { alarm, is_on: action == 1 },
                _ => Action::Nothing,
            },
            tag if WITHOUT_EFFECT.contains(&tag) => Action::Nothing,
            tag => Action::Users(user_change(tag, bytes).ok()??),
        })
    }

    fn of_v2(method: &[u8], request: &[u8]) -> Action {
        let path = String::from_utf8_lossy(bytes_at(request, 3).unwrap_or_default());
        let has_condition = bytes_at(request, 6).is_some_and(|value| !value.is_empty()) || number_at(request, 7) > 0;
        let (is_deletion, is_recursive) = (method == b"DELETE", number_at(request, 12) > 0);
        match (method, path.strip_prefix(V2_KEYS)) {
            // The values of etcd 2 are not replayed, so the key may still exist.
            (b"DELETE", _) if has_condition => Action::Nothing,
            (b"PUT" | b"POST" | b"DELETE", Some(key)) => {
                Action::V2 { key: format!("/{key}"), is_deletion, is_recursive }
            }
            _ => Action::Nothing,
        }
    }
}

impl Alarm {
    /// An alarm by etcd's number for its kind; none if that kind refuses nothing.
    pub fn new(kind: u64, member: u64) -> Option<Alarm> {
        let kind = match kind {
            1 => AlarmKind::NoSpace,
            2 => AlarmKind::Corrupt,
            _ => return None,
        };
        Some(Alarm { kind, member })
    }
}

impl Txn {
    fn of(bytes: &[u8], levels_left: usize) -> Option<Txn> {
        let (request, levels_left) = (TxnRequest::decode(bytes).ok()?, levels_left.checked_sub(1)?);
        let branch = |encoded: &[bytes::Bytes]| {
            let mut ops = Vec::new();
            for bytes in encoded {
                ops.push(match RequestOp::decode(&bytes[..]).ok()?.request {
                    Some(RequestStep::Range(range)) => Op::Range(range),
                    Some(RequestStep::Put(put)) => Op::Put(put),
                    Some(RequestStep::DeleteRange(deletion)) => Op::Delete(deletion),
                    Some(RequestStep::Txn(inner)) => Op::Txn(Txn::of(&inner, levels_left)?),
                    None => continue,
                });
            }
            Some(ops)
        };
        let compares = request.compare.iter().map(|bytes| Compare::decode(&bytes[..]).ok()).collect::<Option<_>>()?;
        Some(Txn { compares, success: branch(&request.success)?, failure: branch(&request.failure)? })
    }

    /// The steps of both branches, without those of nested transactions.
    pub fn ops(&self) -> impl Iterator<Item = &Op> {
        self.success.iter().chain(&self.failure)
    }

    /// The steps of all branches at all levels.
    pub fn all_ops(&self) -> Vec<&Op> {
        self.ops().flat_map(|op| if let Op::Txn(inner) = op { inner.all_ops() } else { vec![op] }).collect()
    }

    /// Whether its effect depends on no key and no lease.
    pub fn is_unconditional(&self) -> bool {
        let cannot_fail = |op: &Op| match op {
            Op::Put(put) => put.lease == 0 && !put.ignore_value && !put.ignore_lease,
            op => matches!(op, Op::Delete(_)),
        };
        self.compares.is_empty() && self.failure.is_empty() && self.success.iter().all(cannot_fail)
    }

    /// Whether it updates a key that it has read: it requires one particular revision of that key.
    pub fn expects_revision(&self) -> bool {
        const EQUAL: i32 = 0;
        self.compares
            .iter()
            .any(|one| one.result == EQUAL && matches!(one.operand, Some(CompareWith::ModRevision(1..))))
    }
}

/// The first field of a message with this tag, if it has bytes.
pub fn bytes_at(message: &[u8], wanted: u32) -> Option<&[u8]> {
    Fields(message).flatten().find_map(|field| match field {
        (tag, Field::Bytes(bytes)) if tag == wanted => Some(bytes),
        _ => None,
    })
}

/// The first field of a message with this tag; zero if there is none.
pub fn number_at(message: &[u8], wanted: u32) -> u64 {
    let found = Fields(message).flatten().find_map(|field| match field {
        (tag, Field::Number(number)) if tag == wanted => Some(number),
        _ => None,
    });
    found.unwrap_or(0)
}
