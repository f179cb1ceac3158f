//! Makes a state from a backup of etcd: all keys with their revisions, versions and leases, the changes since the last
//! compaction, and the users.

use std::collections::BTreeMap;
use std::sync::Arc;

use prost::Message as _;
use raftctl_raft::ENTRY_VERSION_NEWEST;

use super::super::bolt::{BoltError, Buckets};
use super::super::messages::message;
use super::super::record::RECORD_PAYLOAD_BYTES_MAX;
use super::super::settings::Settings;
use super::super::snapshot::Image;
use super::super::users::{role_from_bytes, user_from_bytes};
use super::{
    AUTH, AUTH_ENABLED, AUTH_REVISION, DELETION_BYTES, DELETION_MARK, FINISHED_COMPACTION, KEYS, LEASES, LeaseMessage,
    META, REVISION_BYTES, REVISION_SEPARATOR, ROLES, SCHEDULED_COMPACTION, USERS,
};
use crate::state_machine::{
    GrantedLease, HistoryLimits, ImportError, Importing, LeaseId, SessionLimits, Sessions, StateMachine, Users,
};

/// Revision of an empty etcd.
const REVISION_FIRST: u64 = 1;

/// The content of a backup.
#[derive(Debug)]
pub struct Imported {
    /// The state as of etcd's newest revision.
    pub image: Image,
    /// Whether clients need a password, as they did for etcd.
    pub has_users: bool,
}

/// Why a file is not a backup of etcd.
#[derive(Debug, thiserror::Error)]
pub enum EtcdBackupError {
    #[error(transparent)]
    File(#[from] BoltError),
    #[error("it is a database of another program: etcd has the buckets `{KEYS}` and `{META}`")]
    OtherProgram,
    #[error("bucket {bucket}: {explanation}")]
    Record { bucket: &'static str, explanation: String },
    #[error("a key of {key_bytes} bytes with a value of {value_bytes} bytes is above the limit of 16 MiB")]
    TooLong { key_bytes: usize, value_bytes: usize },
}

message! { KeyValueMessage {
    key: bytes = 1,
    created: uint64 = 2,
    version: uint64 = 4,
    value: bytes = 5,
    lease: int64 = 6,
} }

/// Reads a whole backup, with as many changes as a cluster with these settings keeps.
///
/// # Errors
/// See `EtcdBackupError`.
pub fn import(file: &impl Buckets, settings: &Settings) -> Result<Imported, EtcdBackupError> {
    let mut compacted_to = 0;
    let has_meta = file.visit(META, &mut |key, value| {
        if [FINISHED_COMPACTION, SCHEDULED_COMPACTION].contains(&key) {
            let (revision, _) = split_revision(value).ok_or_else(|| damage(META, "a compaction has no revision"))?;
            compacted_to = revision.max(compacted_to);
        }
        Ok::<(), EtcdBackupError>(())
    })?;
    let leases = leases(file)?;
    let changes_max = usize::try_from(settings.history_changes).unwrap_or(usize::MAX);
    let history = HistoryLimits { changes_max, bytes_max: settings.history_bytes };
    let mut importing = Importing::new(settings.max_value_size, history, compacted_to);
    importing.begin(REVISION_FIRST).expect("it is the first one");
    let has_keys = file.visit(KEYS, &mut |key, value| take_change(&mut importing, key, value))?;
    if !has_meta || !has_keys {
        return Err(EtcdBackupError::OtherProgram);
    }
    let users = users(file)?;
    let sessions = Sessions::new(SessionLimits::default());
    let mut image = StateMachine::restore(importing.finish(leases), sessions, 0, 0);
    image.set_entry_version(ENTRY_VERSION_NEWEST);
    let has_users = users.is_on();
    image.set_users((users != Users::default()).then(|| Arc::new(users)));
    Ok(Imported { image, has_users })
}

fn users(file: &impl Buckets) -> Result<Users, EtcdBackupError> {
    let (mut is_on, mut revision) = (false, 1);
    file.visit(AUTH, &mut |key, value| {
        is_on |= key == AUTH_ENABLED && value == [1];
        if key == AUTH_REVISION {
            let bytes = value.try_into().map_err(|_| damage(AUTH, "its revision has another length"))?;
            revision = u64::from_be_bytes(bytes).max(1);
        }
        Ok::<(), EtcdBackupError>(())
    })?;
    let (mut users, mut roles) = (BTreeMap::new(), BTreeMap::new());
    file.visit(USERS, &mut |_, value| {
        users
            .extend([user_from_bytes(value, 0)
                .ok_or_else(|| damage(USERS, "a user is damaged, or its name is not UTF-8"))?]);
        Ok::<(), EtcdBackupError>(())
    })?;
    file.visit(ROLES, &mut |_, value| {
        roles.extend([
            role_from_bytes(value).ok_or_else(|| damage(ROLES, "a role is damaged, or its name is not UTF-8"))?
        ]);
        Ok::<(), EtcdBackupError>(())
    })?;
    Ok(Users::restore([is_on.into(), revision, 0], users, roles))
}

/// The leases. Their remaining time runs from log time zero on: etcd, too, starts to count anew with each leader.
fn leases(file: &impl Buckets) -> Result<Vec<(LeaseId, GrantedLease)>, EtcdBackupError> {
    let mut leases = Vec::new();
    file.visit(LEASES, &mut |_, value| {
        let lease = LeaseMessage::decode(value).map_err(|error| damage(LEASES, &error.to_string()))?;
        let milliseconds = |seconds: i64| u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000);
        let ttl_ms = milliseconds(lease.ttl_s).max(1);
        let left_ms = if lease.left_s > 0 { milliseconds(lease.left_s) } else { ttl_ms };
        if lease.id == 0 {
            return Err(damage(LEASES, "a lease has no id"));
        }
        leases.push((LeaseId(lease.id), GrantedLease::new(ttl_ms, left_ms, false)));
        Ok(())
    })?;
    Ok(leases)
}

fn take_change(importing: &mut Importing, key: &[u8], value: &[u8]) -> Result<(), EtcdBackupError> {
    let (revision, is_deletion) = split_revision(key).ok_or_else(|| damage(KEYS, "a change has no revision"))?;
    let entry = KeyValueMessage::decode(value).map_err(|error| damage(KEYS, &error.to_string()))?;
    let (key_bytes, value_bytes) = (entry.key.len(), entry.value.len());
    if key_bytes.max(value_bytes) > RECORD_PAYLOAD_BYTES_MAX as usize {
        return Err(EtcdBackupError::TooLong { key_bytes, value_bytes });
    }
    let taken = if entry.key.is_empty() {
        // A change without a key only raises the revision, as `etcdutl snapshot restore --bump-revision` does.
        importing.begin(revision)
    } else if is_deletion {
        importing.delete(revision, &entry.key)
    } else {
        importing.put([entry.created, revision, entry.version], &entry.key, &entry.value, LeaseId(entry.lease))
    };
    taken.map_err(|error: ImportError| damage(KEYS, &error.to_string()))
}

/// A revision, and whether it is that of a deletion.
pub(super) fn split_revision(bytes: &[u8]) -> Option<(u64, bool)> {
    let is_deletion = bytes.len() == DELETION_BYTES && bytes.last() == Some(&DELETION_MARK);
    let is_valid = (bytes.len() == REVISION_BYTES || is_deletion) && bytes[8] == REVISION_SEPARATOR;
    let revision = u64::from_be_bytes(*bytes.first_chunk()?);
    (is_valid && i64::try_from(revision).is_ok()).then_some((revision, is_deletion))
}

pub(super) fn damage(bucket: &'static str, explanation: &str) -> EtcdBackupError {
    EtcdBackupError::Record { bucket, explanation: explanation.to_owned() }
}
