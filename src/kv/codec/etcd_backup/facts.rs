//! What the database of a member of etcd says besides keys, leases and users: up to which entry it has applied the log,
//! and who the members are.

use super::super::bolt::{BoltError, BoltReader};
use super::super::etcd_log::{Field, Fields};
use super::import::{damage, split_revision};
use super::{AUTH, EtcdBackupError, FINISHED_COMPACTION, KEYS, LEASES, META, ROLES, SCHEDULED_COMPACTION, USERS};

/// Number of the alarm with which etcd refuses writes that need space.
const NO_SPACE: u64 = 1;

/// Largest number of members that are read; no cluster has as many.
const MEMBERS_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberFacts {
    /// Index of the last entry that was applied.
    pub applied: u64,
    /// Its term; zero in databases of versions before 3.5.
    pub term: u64,
    /// Whether the cluster works as version 3.4 or older. Those versions leave a term of 3.5 as they find it.
    pub is_cluster_before_3_5: bool,
    pub members: Vec<StoredMember>,
    /// Whether etcd refuses writes that need space.
    pub is_full: bool,
    /// Revision up to which only the newest change of each key is left.
    pub compacted_to: u64,
    /// Version of etcd that has written the database last; none before 3.6.
    pub storage_version: Option<String>,
    /// Whether a meta page is damaged, so that this may be the state before the newest one.
    pub may_be_older: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredMember {
    pub id: u64,
    /// Name and addresses as JSON.
    pub about: Vec<u8>,
}

/// Reads these facts. It visits no keys.
///
/// # Errors
/// The file is damaged, or belongs to another program.
pub fn facts(file: &BoltReader<'_>) -> Result<MemberFacts, EtcdBackupError> {
    let mut facts = MemberFacts { may_be_older: file.may_be_older(), ..MemberFacts::default() };
    let has_meta = file.visit(META, &mut |key, value| {
        let number = || value.try_into().map(u64::from_be_bytes).map_err(|_| damage(META, "a number is damaged"));
        match key {
            b"consistent_index" => facts.applied = number()?,
            b"term" => facts.term = number()?,
            b"storageVersion" => facts.storage_version = Some(String::from_utf8_lossy(value).into_owned()),
            FINISHED_COMPACTION | SCHEDULED_COMPACTION => {
                let (revision, _) =
                    split_revision(value).ok_or_else(|| damage(META, "a compaction has no revision"))?;
                facts.compacted_to = facts.compacted_to.max(revision);
            }
            _ => {}
        }
        Ok::<(), EtcdBackupError>(())
    })?;
    if !has_meta {
        return Err(EtcdBackupError::OtherProgram);
    }
    file.visit("members", &mut |key, value| {
        let id = str::from_utf8(key).ok().and_then(|id| u64::from_str_radix(id, 16).ok());
        if let Some(id) = id.filter(|_| facts.members.len() < MEMBERS_MAX) {
            facts.members.push(StoredMember { id, about: value.to_vec() });
        }
        Ok::<(), BoltError>(())
    })?;
    file.visit("cluster", &mut |key, value| {
        facts.is_cluster_before_3_5 |= key == b"clusterVersion" && matches!(value, [b'3', b'.', b'0'..=b'4', b'.', ..]);
        Ok::<(), BoltError>(())
    })?;
    file.visit("alarm", &mut |key, _| {
        facts.is_full |= Fields(key).flatten().any(|field| field == (2, Field::Number(NO_SPACE)));
        Ok::<(), BoltError>(())
    })?;
    Ok(facts)
}

/// Reads every page in use, and returns the newest revision.
///
/// # Errors
/// As `facts`.
pub fn check(file: &BoltReader<'_>) -> Result<u64, EtcdBackupError> {
    let mut newest = 0;
    let has_keys = file.visit(KEYS, &mut |key, _| {
        let (revision, _) = split_revision(key).ok_or_else(|| damage(KEYS, "a change has no revision"))?;
        newest = revision;
        Ok::<(), EtcdBackupError>(())
    })?;
    for bucket in [META, LEASES, AUTH, USERS, ROLES] {
        file.visit(bucket, &mut |_, _| Ok::<(), BoltError>(()))?;
    }
    if has_keys { Ok(newest) } else { Err(EtcdBackupError::OtherProgram) }
}
