//! What the lock-out of a thief does about each part of a cluster.

#![deny(clippy::wildcard_enum_match_arm)]

use std::collections::BTreeSet;

use raftctl_kv::api::NodeStatus;

use crate::inventory::Part;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Measure {
    /// The stolen copy gives no access to the cluster.
    Keep,
    /// The operator has to act first, and the lock-out checks that.
    Require(Precondition),
    /// It is revoked before the CA is replaced, and again afterwards.
    Revoke(Grant),
    /// The rotation of the CA replaces it.
    Rotate,
    /// The new CA locks them out, so the operator gets a list of them.
    ListClients,
    /// The thief may have changed it, so the operator confirms it, and it must then stay the same.
    Confirm,
    /// Only the operator can replace it, and is warned if the cluster uses it.
    Warn(SecretKind),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Precondition {
    /// A silent member may be the stolen one.
    AllMembersAnswer,
    NewSharedSecret,
}

/// Something that the thief can use, and that the cluster can revoke.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Grant {
    JoinTokens,
    /// Only the operator can replace it. Until then, the leader reports its use.
    BackupKey,
}

/// The variants are in the order of the warnings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SecretKind {
    Backup,
    Witness,
    EtcdPasswords,
    Program,
}

/// A secret on a stolen node that a new CA does not replace, because it belongs to another system or to users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StolenSecret {
    /// The key and the credentials of the continuous backup at this address.
    Backup {
        address: String,
    },
    /// The credentials of the witness at this address.
    Witness {
        address: String,
    },
    EtcdPasswords,
    Program,
}

fn measure(part: Part) -> Measure {
    match part {
        Part::Data | Part::Settings | Part::Revocations | Part::Binary => Measure::Keep,
        Part::Members => Measure::Require(Precondition::AllMembersAnswer),
        Part::SharedSecret => Measure::Require(Precondition::NewSharedSecret),
        Part::JoinTokens => Measure::Revoke(Grant::JoinTokens),
        Part::Authority | Part::Context | Part::ClientSecrets => Measure::Rotate,
        Part::Declarations => Measure::Confirm,
        Part::Clients => Measure::ListClients,
        Part::ArchiveKey => Measure::Revoke(Grant::BackupKey),
        Part::Archive | Part::ArchiveCredentials => Measure::Warn(SecretKind::Backup),
        Part::Witness => Measure::Warn(SecretKind::Witness),
        Part::EtcdUsers => Measure::Warn(SecretKind::EtcdPasswords),
        Part::Program => Measure::Warn(SecretKind::Program),
    }
}

/// The measure for each part, in the order of the inventory.
pub(super) fn all() -> impl Iterator<Item = Measure> {
    Part::ALL.iter().copied().map(measure)
}

/// The secrets that follow from the facts of the remaining members.
pub(super) fn stolen_secrets(members: &[NodeStatus]) -> Vec<StolenSecret> {
    let warned = all().filter_map(|measure| if let Measure::Warn(kind) = measure { Some(kind) } else { None });
    let kinds: BTreeSet<SecretKind> = warned.collect();
    kinds.into_iter().filter_map(|kind| members.iter().find_map(|facts| kind.used_by(facts))).collect()
}

impl SecretKind {
    fn used_by(self, member: &NodeStatus) -> Option<StolenSecret> {
        match self {
            SecretKind::Backup => {
                member.backup.as_ref().map(|archive| StolenSecret::Backup { address: archive.address.clone() })
            }
            SecretKind::Witness => {
                member.witness.as_ref().map(|witness| StolenSecret::Witness { address: witness.address.clone() })
            }
            SecretKind::EtcdPasswords => member.etcd_auth.then_some(StolenSecret::EtcdPasswords),
            SecretKind::Program => member.program.as_ref().map(|_| StolenSecret::Program),
        }
    }
}

impl StolenSecret {
    /// Its name in JSON.
    pub fn kind(&self) -> &'static str {
        match self {
            StolenSecret::Backup { .. } => "backup",
            StolenSecret::Witness { .. } => "witness",
            StolenSecret::EtcdPasswords => "etcd_passwords",
            StolenSecret::Program => "program",
        }
    }
}

#[cfg(test)]
mod tests {
    use raftctl_kv::api::{ArchiveFacts, WitnessFacts};

    use super::*;
    use crate::inventory::{Fate, LifeEvent, Placement};

    #[test]
    fn each_measure_brings_about_the_fate_that_the_manual_shows() {
        for part in Part::ALL.iter().copied() {
            let fate = match measure(part) {
                Measure::Keep => Fate::Kept,
                Measure::Require(_) | Measure::Confirm | Measure::Warn(_) | Measure::Revoke(Grant::BackupKey) => {
                    Fate::LeftToOperator
                }
                Measure::Revoke(Grant::JoinTokens) => Fate::Dropped,
                Measure::Rotate => Fate::Replaced,
                Measure::ListClients => Fate::LockedOut,
            };
            for placement in Placement::ALL {
                assert_eq!(LifeEvent::LockOutThief.outcome(part, *placement).fate, fate, "{part:?}");
            }
        }
    }

    #[test]
    fn a_secret_is_named_if_any_member_reports_its_use() {
        let kinds = |members: &[NodeStatus]| stolen_secrets(members).iter().map(StolenSecret::kind).collect::<Vec<_>>();
        let mut facts = NodeStatus::default();
        assert!(kinds(&[facts.clone()]).is_empty());
        facts.backup = Some(ArchiveFacts::default());
        facts.witness = Some(WitnessFacts::default());
        facts.etcd_auth = true;
        assert_eq!(kinds(&[NodeStatus::default(), facts]), ["backup", "witness", "etcd_passwords"]);
    }
}
