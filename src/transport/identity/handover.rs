//! What a new cluster needs besides the data, in order to serve the clients of an old one.
//!
//! It describes the present, so a restore to an earlier time undoes neither a revocation nor a CA rotation.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use raftctl_kv::api::clients::{KnownClient, KnownClients};
use raftctl_raft::{ClusterId, Config, Extension, Index, WitnessId};
use serde::{Deserialize, Serialize};

use super::authority::Authority;
use super::client_rules::ClientRules;
use super::facts::{authority_hash, authority_text};
use super::names::host_of;
use super::origin::{FormerStore, Origin};
use super::spare::SpareCa;
use super::succession::Succession;
use super::{AUTHORITY_KEY_FILE, DEPLOYMENT_FILE, EXTERNAL_CA_FILE, IdentityError, KNOWN_CLIENTS_FILE, as_text};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    #[serde(with = "as_text::display")]
    pub cluster_id: ClusterId,
    /// Without it, the new cluster can only be a copy.
    pub spare: Option<SpareCa>,
    /// The trusted CAs, in DER; empty without a spare CA.
    #[serde(with = "as_text::certificates")]
    pub authorities: Vec<Vec<u8>>,
    /// The index of the configuration from which the next three fields come.
    pub config_index: u64,
    pub origin: Option<Origin>,
    /// As in `Revocations`.
    pub revoked: BTreeMap<String, i64>,
    /// As `Declarations::text` returns them.
    pub declarations: String,
    /// The certificates that the cluster accepts.
    pub known: Vec<KnownClient>,
    /// The short names of the CAs in the configuration, which has none before its first rotation or restore.
    #[serde(default)]
    pub trusted: Vec<String>,
    #[serde(default)]
    pub succession: Option<Succession>,
    /// On Kubernetes: `NAMESPACE/STATEFULSET`.
    #[serde(default)]
    pub deployment: Option<String>,
    /// The host names and IP addresses by which clients may know the nodes.
    #[serde(default)]
    pub hosts: BTreeSet<String>,
    /// The witness that two voters use. None if an older version has left that unknown.
    #[serde(default)]
    pub witnesses: Option<Vec<UsedWitness>>,
    /// Whether the admin keeps the CA key offline.
    #[serde(default)]
    pub has_external_ca: bool,
    /// In an archive: the address of the store that the cluster has used last.
    #[serde(default)]
    pub store: Option<String>,
    /// In an archive: the stores that the cluster or its predecessors have left, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_stores: Vec<FormerStore>,
    /// Of a stopped node: the term of its last entry, if `config_index` is the newest configuration in its log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_term: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedWitness {
    pub address: String,
    /// The `WitnessId` in the configuration.
    pub id: u64,
}

impl UsedWitness {
    pub fn new(address: &str, id: WitnessId) -> UsedWitness {
        UsedWitness { address: address.to_owned(), id: id.0 }
    }
}

impl Handover {
    /// The handover of a configuration alone, as in a backup file.
    pub fn of_config(cluster_id: ClusterId, index: Index, config: &Config) -> Handover {
        let witness = config.witness().filter(|_| config.uses_witness());
        Handover {
            cluster_id,
            spare: None,
            authorities: Vec::new(),
            config_index: index.0,
            origin: Origin::of(config),
            revoked: ClientRules::of(config).revocations.0.into_iter().collect(),
            declarations: config.extension(Extension::Declarations).unwrap_or_default().to_owned(),
            known: Vec::new(),
            trusted: short_names(&config.trust.authorities),
            succession: Succession::of(config),
            deployment: None,
            hosts: config.members.iter().map(|member| host_of(&member.address).to_owned()).collect(),
            witnesses: Some(Vec::from_iter(witness.map(|address| UsedWitness::new(address, config.witness_id())))),
            has_external_ca: false,
            store: None,
            former_stores: Vec::new(),
            last_term: None,
        }
    }

    /// The handover of the node with this configuration and this identity directory.
    ///
    /// # Errors
    /// The node has a CA key, a list of clients or a deployment that cannot be read.
    pub fn of_node(
        directory: &Path,
        cluster_id: ClusterId,
        index: Index,
        config: &Config,
    ) -> Result<Handover, IdentityError> {
        let mut handover = Handover::of_config(cluster_id, index, config);
        handover.deployment = read_deployment(directory)?;
        handover.has_external_ca = directory.join(EXTERNAL_CA_FILE).exists();
        let rules = ClientRules::of(config);
        let known = read_known_clients(directory)?;
        handover.known = known.current(jiff::Timestamp::now().as_second()).filter_map(|one| rules.known(one)).collect();
        handover.hosts.extend(known.member_hosts.into_values().flatten());
        match Authority::load(directory) {
            Ok(authority) => handover.add_spare(&authority)?,
            // During a rotation, a voter may not have the new key yet.
            Err(IdentityError::KeyMismatch { .. }) => {}
            Err(_) if !directory.join(AUTHORITY_KEY_FILE).exists() => {}
            Err(error) => return Err(error),
        }
        Ok(handover)
    }

    /// Adds the trusted CAs, and a spare CA.
    ///
    /// # Errors
    /// The spare CA cannot be made.
    pub fn add_spare(&mut self, authority: &Authority) -> Result<(), IdentityError> {
        self.authorities = authority.certificates();
        self.spare = Some(authority.spare_for_successor()?);
        Ok(())
    }

    /// Whether its spare CA would bring back a CA that a `later` state of the cluster no longer trusts.
    pub fn has_retired_authority(&self, later: &Handover) -> bool {
        // Version 0.4.0 has recorded the CAs only in full.
        let trusted = if later.trusted.is_empty() { short_names(&later.authorities) } else { later.trusted.clone() };
        !trusted.is_empty() && short_names(&self.authorities).iter().any(|name| !trusted.contains(name))
    }

    pub fn add_revocations(&mut self, other: &Handover) {
        for (name, until_s) in &other.revoked {
            let own = self.revoked.entry(name.clone()).or_insert(*until_s);
            *own = (*own).max(*until_s);
        }
    }

    /// Adds the revocations of this cluster or of a predecessor, and takes its declarations if they are newer.
    pub fn merge(&mut self, other: &Handover) {
        self.add_revocations(other);
        self.hosts.extend(other.hosts.iter().cloned());
        if other.config_index > self.config_index {
            self.config_index = other.config_index;
            self.declarations.clone_from(&other.declarations);
        }
    }
}

/// What an admin asks a running cluster to record, so that a restore chooses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepRequest {
    pub succession: Succession,
    /// The revocations that the cluster lacks.
    pub revoked: BTreeMap<String, i64>,
}

impl KeepRequest {
    pub fn between(own: &Handover, mut kept: Handover) -> KeepRequest {
        kept.revoked.retain(|name, until_s| own.revoked.get(name) != Some(until_s));
        KeepRequest { succession: kept.succession.unwrap_or_default(), revoked: kept.revoked }
    }
}

pub(super) fn short_names(authorities: &[Vec<u8>]) -> Vec<String> {
    authorities.iter().filter_map(|der| Some(authority_text(&authority_hash(der).ok()?))).collect()
}

fn read_deployment(directory: &Path) -> Result<Option<String>, IdentityError> {
    let path = directory.join(DEPLOYMENT_FILE);
    match std::fs::read(&path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(IdentityError::Read { path, source }),
    }
}

fn read_known_clients(directory: &Path) -> Result<KnownClients, IdentityError> {
    let path = directory.join(KNOWN_CLIENTS_FILE);
    match std::fs::read(&path) {
        // The list grants nothing, and a node also begins a damaged one anew.
        Ok(json) => Ok(serde_json::from_slice(&json).unwrap_or_default()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(KnownClients::default()),
        Err(source) => Err(IdentityError::Read { path, source }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_samples_of_a_deployment_and_a_spare_ca_open_whole() {
        let samples = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/formats/node-notes-1"));
        assert_eq!(read_deployment(samples).unwrap().as_deref(), Some("default/demo"));
        let text = std::fs::read_to_string(samples.join("spare-ca.json")).unwrap();
        let spare: SpareCa = serde_json::from_str(&text).unwrap();
        assert_eq!(serde_json::to_string(&spare).unwrap(), text.trim_end());
    }

    #[test]
    fn the_sample_with_a_store_and_a_witness_opens_whole() {
        let text = include_str!("../../../tests/formats/archive-access-with-store.json");
        let handover: Handover = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&handover).unwrap(), text.trim_end());
    }
}
