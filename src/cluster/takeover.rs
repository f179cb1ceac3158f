//! What a new cluster inherits as the successor of an old one, or as a copy. `replacing` decides that.
//!
//! A successor serves the old clients, and old nodes retire when they meet it. A copy has nothing that either trusts.

mod wording;

use std::path::Path;

use raftctl_admin::certificates::declare_known;
use raftctl_inspect::stored_state;
use raftctl_kv::api::clients::KnownClient;
use raftctl_raft::{
    ClusterId, Config, ENTRY_VERSION_OF_DECLARATIONS, ENTRY_VERSION_OF_SUCCESSION, Extension, LogId, Revoked,
};
use raftctl_storage::layout::{self, NodeFile};
use raftctl_storage::restore::ETCD_CLUSTER;
use raftctl_transport::identity::{
    Authority, Declarations, FormerStore, Handover, IdentityError, Inheritance, LOCAL_ADMIN, NODE_ADMIN, Origin,
    Replaced, Rights, Succession, authority_hash, authority_text,
};
use serde::{Deserialize, Serialize};

pub use wording::{Outlook, list_of_clients};

/// Why a new cluster is a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CopyReason {
    Requested,
    OtherName,
    BackupFile,
    NoSpareCa,
    ExternalCa,
    OldBinary,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Takeover {
    /// None if the data is all that is known. Only that of a successor has a spare CA.
    handover: Option<Handover>,
    /// None for a successor.
    copy: Option<CopyReason>,
    /// None if an empty cluster replaces nothing.
    succession: Option<Succession>,
    /// As in `Origin`. Only a successor uses them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    former_stores: Vec<FormerStore>,
}

/// The state with which a new cluster begins.
#[derive(Clone, Copy, Debug)]
pub struct Beginning {
    pub source: ClusterId,
    pub last: LogId,
    /// As in `Origin`.
    pub digest: Option<u64>,
    pub wall_ms: u64,
}

/// What the first configuration and the first nodes of a new cluster get.
pub struct Founding {
    pub authority: Authority,
    pub origin: Origin,
    pub revoked: Vec<Revoked>,
    pub declarations: String,
    pub known: Vec<KnownClient>,
}

impl Founding {
    /// Adds the revocations and the origin to the first configuration.
    pub fn add_to(&self, config: &mut Config) {
        config.trust.revoked.clone_from(&self.revoked);
        if !self.origin.predecessors.is_empty() {
            // The identities of the old admins do not have this CA.
            config.trust.authorities = self.authority.certificates();
        }
        if config.entry_version >= ENTRY_VERSION_OF_DECLARATIONS && self.origin.source != ETCD_CLUSTER {
            config.set_extension(Extension::Origin, &self.origin.text());
        }
    }
}

impl Default for Takeover {
    fn default() -> Takeover {
        Takeover { handover: None, copy: Some(CopyReason::BackupFile), succession: None, former_stores: Vec::new() }
    }
}

impl Takeover {
    /// A successor, unless there is a reason for a `copy`.
    pub(crate) fn new(
        handover: Option<Handover>,
        copy: Option<CopyReason>,
        succession: Option<Succession>,
    ) -> Takeover {
        let successor = Takeover { handover, copy: None, succession, former_stores: Vec::new() };
        match copy {
            Some(reason) => successor.into_copy(reason),
            None => successor,
        }
    }

    #[must_use]
    pub(crate) fn with_former_stores(self, former_stores: Vec<FormerStore>) -> Takeover {
        Takeover { former_stores, ..self }
    }

    #[cfg(test)]
    pub(crate) fn former_stores(&self) -> &[FormerStore] {
        &self.former_stores
    }

    pub fn handover(&self) -> Option<&Handover> {
        self.handover.as_ref()
    }

    pub fn succession(&self) -> Option<&Succession> {
        self.succession.as_ref()
    }

    /// Adds the marks to the first configuration, if its members can keep them.
    pub fn add_marks(&self, config: &mut Config) {
        if let Some(succession) = self.succession().filter(|_| config.entry_version >= ENTRY_VERSION_OF_SUCCESSION) {
            config.set_extension(Extension::Succession, &succession.text());
        }
    }

    /// A copy, for this reason unless there is an earlier one.
    #[must_use]
    pub fn into_copy(mut self, reason: CopyReason) -> Takeover {
        if let Some(handover) = &mut self.handover {
            handover.spare = None;
            handover.authorities.clear();
        }
        Takeover { copy: self.copy.or(Some(reason)), ..self }
    }

    /// For a copy whose cluster file says who its clients are, so that no others are declared for it.
    #[must_use]
    pub fn without_undeclared(mut self) -> Takeover {
        self.handover.iter_mut().filter(|_| self.copy.is_some()).for_each(|handover| handover.known.clear());
        self
    }

    pub fn is_successor(&self) -> bool {
        self.copy.is_none()
    }

    /// The clusters whose clients the new one serves, the newest last.
    pub fn predecessors(&self) -> Vec<ClusterId> {
        let Some((handover, spare)) = self.handover.as_ref().and_then(|one| Some((one, one.spare.as_ref()?))) else {
            return Vec::new();
        };
        spare.replaced().iter().map(|replaced| replaced.cluster_id).chain([handover.cluster_id]).collect()
    }

    /// Creates the CA of the new cluster. `of_data` is the handover of the configuration in its data.
    ///
    /// # Errors
    /// A certificate cannot be made.
    pub fn found(
        &self,
        name: &str,
        id: ClusterId,
        of_data: &Handover,
        beginning: Beginning,
    ) -> Result<Founding, IdentityError> {
        let handover = self.merged(of_data);
        let Beginning { source, last, digest, wall_ms } = beginning;
        let mut origin = Origin::new(source, last.index.0, digest, wall_ms);
        origin.is_requested_copy = self.copy == Some(CopyReason::Requested);
        let revoked = revocations(&handover, wall_ms);
        let Some(inheritance) = Inheritance::of(&handover, wall_ms) else {
            let declarations = declarations_of_copy(&handover);
            return Ok(Founding {
                authority: Authority::create(name, id)?,
                origin,
                revoked,
                declarations,
                known: Vec::new(),
            });
        };
        let replaced = Replaced::new(handover.cluster_id, last, wall_ms);
        let authority = Authority::take_over(name, id, &inheritance.spare, &handover.authorities, replaced)?;
        origin.authority = authority_text(&authority_hash(&authority.certificates()[0])?);
        let known = served_clients(&handover, &inheritance);
        origin.predecessors = inheritance.served;
        origin.former_stores.clone_from(&self.former_stores);
        // The last entry says which cluster this one has replaced, even if the chain leaves out its CA.
        origin.predecessors.extend(inheritance.dropped.into_iter().filter(|one| one.cluster_id == handover.cluster_id));
        Ok(Founding { authority, origin, revoked, declarations: handover.declarations, known })
    }

    /// The takeover once the data is known, which may show that the spare CA has ended. `of_data`: as in `found`.
    #[must_use]
    pub fn with_data(self, of_data: &Handover) -> Takeover {
        let handover = self.merged(of_data);
        let copy = self.copy.or(handover.spare.is_none().then_some(CopyReason::NoSpareCa));
        Takeover { handover: self.handover.and(Some(handover)), copy, ..self }
    }

    pub(crate) fn merged(&self, of_data: &Handover) -> Handover {
        let mut handover = self.handover.clone().unwrap_or_else(|| of_data.clone());
        if of_data.cluster_id == handover.cluster_id {
            // The log of an archive may have the end of a CA rotation before its object `access` has.
            if of_data.config_index > handover.config_index && handover.has_retired_authority(of_data) {
                handover.spare = None;
                handover.authorities.clear();
            }
            handover.merge(of_data);
        } else {
            // The indexes of two clusters do not show which state is newer.
            handover.add_revocations(of_data);
        }
        let revoked = &handover.revoked;
        handover.known.retain(|client| revoked.get(&client.name).is_none_or(|until_s| client.issued_s > *until_s));
        handover
    }
}

/// The handover of the node in this directory; none if the directory has no identity, as in a bundle.
///
/// # Errors
/// Its CA key or its list of clients cannot be read.
pub fn handover_in(directory: &Path) -> Result<Option<Handover>, IdentityError> {
    let identity = layout::identity_dir(directory);
    let Some(file) = NodeFile::read(directory).ok().filter(|_| identity.is_dir()) else { return Ok(None) };
    let stored = stored_state::read(directory);
    let (index, config) = stored.config.unwrap_or_default();
    let mut handover = Handover::of_node(&identity, file.cluster_id, index, &config)?;
    handover.last_term = stored.last_term;
    Ok(Some(handover))
}

/// The known certificates that keep working.
fn served_clients(handover: &Handover, inheritance: &Inheritance) -> Vec<KnownClient> {
    let issuers: Vec<String> = inheritance.served.iter().flat_map(|one| one.authority_names()).collect();
    handover.known.iter().filter(|client| issuers.contains(&client.issuer)).cloned().collect()
}

/// A copy refuses the old certificates, so only declarations can keep the rights of their holders.
fn declarations_of_copy(handover: &Handover) -> String {
    let mut declarations = Declarations::from_text(&handover.declarations);
    if declarations.is_unreadable {
        return handover.declarations.clone();
    }
    // A declaration for certificates with different rights would give more than each, so the newest one counts.
    let is_like_newest = |client: &KnownClient| {
        let mut others = handover.known.iter().filter(|other| other.name == client.name);
        others.all(|other| other.issued_s <= client.issued_s || Rights::of_known(other) == Rights::of_known(client))
    };
    let newest: Vec<KnownClient> = handover.known.iter().filter(|client| is_like_newest(client)).cloned().collect();
    declare_known(&mut declarations, &newest);
    declarations.text()
}

/// A copy needs them too, because certificates of `client_ca` outlive the cluster's own CA.
fn revocations(handover: &Handover, wall_ms: u64) -> Vec<Revoked> {
    let now_s = i64::try_from(wall_ms / 1_000).unwrap_or(i64::MAX);
    let revoked = |(name, until_s): (&String, &i64)| {
        // The new cluster issues these at once, perhaps by another clock.
        let is_own = [LOCAL_ADMIN, NODE_ADMIN].contains(&name.as_str());
        Revoked { name: name.clone(), issued_until_s: if is_own { (*until_s).min(now_s - 1) } else { *until_s } }
    };
    handover.revoked.iter().map(revoked).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_raft::Index;

    use super::*;

    #[test]
    fn data_with_the_end_of_a_rotation_makes_a_copy_and_a_warning() {
        let old = Authority::create("demo", ClusterId(7)).unwrap();
        let mut config = Config::default();
        let mut handover = Handover::of_config(old.cluster(), Index(1), &config);
        handover.add_spare(&old).unwrap();
        let takeover = Takeover::new(Some(handover), None, None);
        assert_eq!(takeover.outlook("demo", None).lockout, None);

        config.trust.authorities = Authority::succeed(&old).unwrap().certificates()[..1].to_vec();
        let of_data = Handover::of_config(old.cluster(), Index(2), &config);
        let takeover = takeover.with_data(&of_data);
        assert!(!takeover.is_successor());
        assert!(takeover.outlook("demo", Some(&of_data)).lockout.unwrap().starts_with("demo is a copy"));
    }

    #[test]
    fn a_new_cluster_inherits_every_revocation() {
        let mut handover = Handover::of_config(ClusterId(7), Index(1), &Config::default());
        handover.revoked = (0..3_000).map(|number| (format!("c{number}"), number)).collect();
        assert_eq!(revocations(&handover, u64::MAX).len(), 3_000);
    }
}
