//! What each kind of request needs permission for. The users of the etcd API and the prefixes of an identity are both
//! checked against these needs. No match here has a wildcard for a request, so a new kind does not compile without a rule.

use super::command::{CommandRef, OperationRef, UpdateRef};
use super::queries::StoreQuery;
use super::requests::{KeyRange, LeaseId, StoreRequest, TxnPart, TxnStep};
use super::transaction::Step;
use super::users::Access;

/// One permission that a request needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Need {
    Keys(Access, KeyRange),
    /// Access to all keys that a lease has.
    Lease(Access, LeaseId),
    NewLease,
    Renewal(Vec<LeaseId>),
    /// A compaction, which ends the older reads and watches of all clients.
    Compaction,
    /// The user's program, whose state has no keys.
    Program,
    /// Anything that concerns the whole cluster, such as a backup or a change of users.
    Cluster,
}

impl Need {
    pub fn to_read_all() -> Need {
        Need::Keys(Access::Read, KeyRange::prefix(""))
    }

    pub fn of_update(update: &UpdateRef<'_>) -> Vec<Need> {
        let read = |key: &[u8]| Need::Keys(Access::Read, KeyRange::one(key));
        let mut needs = Vec::new();
        match update {
            UpdateRef::Command(command) => add_command(*command, &mut needs),
            UpdateRef::Transaction(transaction) => {
                needs.extend(transaction.conditions.iter().map(|condition| read(&condition.key)));
                for step in transaction.all_steps() {
                    match step {
                        Step::Get { key } => needs.push(read(key)),
                        Step::Write(command) => add_command(command.view(), &mut needs),
                    }
                }
            }
        }
        needs
    }

    pub fn of_request(request: &StoreRequest) -> Vec<Need> {
        match request {
            StoreRequest::Txn(txn) => {
                let mut needs = Vec::new();
                txn.parts().iter().for_each(|part| add_part(part, &mut needs));
                needs
            }
            StoreRequest::GrantLease { .. } => vec![Need::NewLease],
            StoreRequest::RenewLeases { ids } => vec![Need::Renewal(ids.clone())],
            StoreRequest::RevokeLease { id } => vec![Need::Lease(Access::Write, *id)],
            StoreRequest::Compact { .. } => vec![Need::Compaction],
            StoreRequest::Call { .. } | StoreRequest::Decide(_) => vec![Need::Program],
            StoreRequest::ChangeUsers(_) => vec![Need::Cluster],
        }
    }

    pub fn of_query(query: &StoreQuery) -> Vec<Need> {
        match query {
            // No permission can name the empty key, so it counts as one of all keys.
            StoreQuery::Range { query, .. } if query.keys.key.is_empty() => {
                vec![Need::Keys(Access::Read, KeyRange::prefix(""))]
            }
            StoreQuery::Range { query, .. } => vec![Need::Keys(Access::Read, query.keys.clone())],
            StoreQuery::Sums { prefix, .. } => vec![Need::Keys(Access::Read, KeyRange::prefix(&prefix[..]))],
            // `StateMachine::find_within` leaves out the leases of others.
            StoreQuery::Leases { .. } => Vec::new(),
            StoreQuery::Program { .. } => vec![Need::Program],
        }
    }
}

fn add_command(command: CommandRef<'_>, needs: &mut Vec<Need>) {
    // The answers to these commands also show the value.
    if matches!(command.operation, OperationRef::Incr { .. } | OperationRef::Cas { .. }) {
        needs.push(Need::Keys(Access::Read, KeyRange::one(command.key)));
    }
    needs.push(Need::Keys(Access::Write, KeyRange::one(command.key)));
}

fn add_part(part: &TxnPart<'_>, needs: &mut Vec<Need>) {
    let (access, shows_previous) = match part {
        TxnPart::Step(TxnStep::Put(put)) => {
            // A client that could not end the lease may not add a key to it.
            needs.extend(put.lease.filter(|lease| !lease.is_none()).map(|lease| Need::Lease(Access::Write, lease)));
            (Access::Write, put.wants_previous)
        }
        TxnPart::Step(TxnStep::DeleteRange(deletion)) => (Access::Write, deletion.wants_previous),
        TxnPart::Compare(_) | TxnPart::Step(TxnStep::Range(_) | TxnStep::Txn(_)) => (Access::Read, false),
    };
    needs.push(Need::Keys(access, part.keys()));
    if shows_previous {
        needs.push(Need::Keys(Access::Read, part.keys()));
    }
}
