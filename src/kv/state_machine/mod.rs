//! The replicated state: an ordered key-value map with its newest changes and leases, the sessions of clients, and the
//! users of the etcd API.
//!
//! It defines what commands do, not how they reach the log. Begin with `machine`, which applies entries; `kv` is the
//! map. Clients write in two languages: `command` and `transaction` are the one of raftctl, and `requests` is that of
//! the etcd API. `docs/architecture.md` shows them beside the other entries of the log.

pub mod calls;
mod changes;
pub mod command;
pub mod deletions;
pub mod etcd_revisions;
pub mod history;
mod key;
pub mod kv;
pub mod leases;
mod machine;
mod needs;
mod permissions;
mod prefixes;
pub mod queries;
pub mod requests;
pub mod responses;
pub mod sessions;
mod sums;
pub mod transaction;
pub mod users;
mod verification;

pub use calls::{ENTRY_VERSION_OF_CALLS, ProgramAnswer, ProgramDecision, ProgramState};
pub use command::{
    Command, CommandRef, Current, Expect, ExpectRef, Operation, OperationRef, Outcome, Rejection, Update, UpdateRef,
};
pub use deletions::{Deletion, Deletions, ENTRY_VERSION_OF_DELETIONS, RestoringDeletions};
pub use etcd_revisions::{ChangeRevisions, ENTRY_VERSION_OF_ETCD_REVISIONS, EtcdRevisions, KeyRevisions};
pub use history::{Change, ENTRY_VERSION_OF_NEWEST_CHANGE, History, HistoryError, HistoryLimits, RestoringHistory};
pub use kv::{
    DIGEST_INTERVAL, Entry, ImportError, Importing, KeyValueMap, MapFacts, Page, RestoreError, Restoring, Scan,
};
pub(crate) use leases::LEASED_KEY_BYTES;
pub use leases::{GrantedLease, Lease, LeaseTableError, Leases, LeasesError, RestoringLeaseTable, RestoringLeases};
pub(crate) use machine::KEY_MEMORY_BYTES;
pub use machine::{StateMachine, StoreWrite, WriteRef};
pub use needs::Need;
pub use permissions::Author;
pub use prefixes::{ENTRY_VERSION_OF_AUTHORS, PrefixError, Prefixes, Verdict};
pub use queries::{LeaseInfo, QueryResponse, QueryResult, StoreQuery};
pub use requests::{
    Compare, CompareTo, DeleteRange, ENTRY_VERSION_OF_REQUESTS, KeyRange, LeaseId, Order, Put, RENEWALS_MAX,
    RangeQuery, Relation, StoreRequest, StoreRequestError, Txn, TxnPart, TxnStep,
};
pub use responses::{RangeResponse, StepResponse, StoreError, StoreResponse, StoreResult, TxnResponse};
pub use sessions::answer_bytes;
pub use sessions::{Applied, SessionId, SessionLimits, SessionTag, Sessions, Written};
pub use sums::PrefixSum;
pub use transaction::{
    Branch, Condition, Step, StepOutcome, Test, Transaction, TransactionError, TransactionOutcome, TransactionRejection,
};
pub use users::{Access, ENTRY_VERSION_OF_USERS, Permission, Role, User, UserChange, Users, UsersError};
pub use verification::{Damage, InjectedDamage};
