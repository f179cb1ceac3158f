//! What a new cluster inherits as the successor of an old one, or as a copy. `replacing` decides that.
//!
//! A successor serves the old clients, and old nodes retire when they meet it. A copy has nothing that either trusts.

use std::collections::BTreeSet;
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
    Authority, Declarations, Handover, IdentityError, LOCAL_ADMIN, NODE_ADMIN, Origin, Predecessor, Replaced, Rights,
    Succession, authority_hash, authority_text,
};
use serde::{Deserialize, Serialize};

use crate::declared::client_text;

/// Maximum number of clients that a message names.
const NAMED_MAX: usize = 20;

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
    /// None if it comes from a command of 0.4.0, or if an empty cluster replaces nothing.
    #[serde(default)]
    succession: Option<Succession>,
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
        Takeover { handover: None, copy: Some(CopyReason::BackupFile), succession: None }
    }
}

impl Takeover {
    /// A successor, unless there is a reason for a `copy`.
    pub(crate) fn new(
        handover: Option<Handover>,
        copy: Option<CopyReason>,
        succession: Option<Succession>,
    ) -> Takeover {
        let successor = Takeover { handover, copy: None, succession };
        match copy {
            Some(reason) => successor.into_copy(reason),
            None => successor,
        }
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
        let Some(spare) = &handover.spare else {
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
        let authority = Authority::take_over(name, id, spare, &handover.authorities, replaced)?;
        origin.authority = authority_text(&authority_hash(&authority.certificates()[0])?);
        origin.predecessors = handover.origin.map(|earlier| earlier.predecessors).unwrap_or_default();
        origin.predecessors.retain(|earlier| spare.replaced().iter().any(|one| one.cluster_id == earlier.cluster_id));
        origin.predecessors.push(Predecessor::new(handover.cluster_id, handover.authorities, wall_ms));
        Ok(Founding { authority, origin, revoked, declarations: handover.declarations, known: handover.known })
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

    /// What the clients of the old cluster can expect of the new one, in lines. `of_data`: as in `found`.
    pub fn describe(&self, name: &str, of_data: Option<&Handover>) -> String {
        let handover = of_data.or(self.handover()).map(|of_data| self.merged(of_data));
        let clients = handover.as_ref().map(list_of_clients).unwrap_or_default();
        let lacks_spare = handover.as_ref().is_some_and(|handover| handover.spare.is_none());
        let Some(reason) = self.copy.or(lacks_spare.then_some(CopyReason::NoSpareCa)) else {
            let handover = handover.expect("a successor has a handover");
            let hash = handover.authorities.first().and_then(|der| authority_hash(der).ok()).unwrap_or_default();
            let left: BTreeSet<&str> =
                handover.clients_left_behind().iter().map(|client| client.name.as_str()).collect();
            let left = if left.is_empty() {
                String::new()
            } else {
                format!(
                    "\nit no longer serves the certificates of earlier clusters, which these clients have: {}\n\
                     to issue new ones: raftctl cert issue --cluster {name} --all --force --out DIR",
                    Vec::from_iter(left).join(", ")
                )
            };
            return format!(
                "{name} is the successor of the cluster {}, and accepts the certificates of its CA {}{clients}{left}",
                handover.cluster_id,
                authority_text(&hash)
            );
        };
        // Only declarations let `--all` know the clients.
        let are_declared = !clients.is_empty() && reason != CopyReason::OldBinary;
        let issue = if are_declared { "--all --out DIR" } else { "--role ROLE --name NAME --out DIR" };
        format!(
            "{name} is a copy, and refuses the certificates of the old cluster, because {}{clients}\n\
             to issue new ones: raftctl cert issue --cluster {name} {issue}",
            reason.text()
        )
    }
}

impl CopyReason {
    fn text(self) -> &'static str {
        match self {
            CopyReason::Requested => "you have asked for one",
            CopyReason::OtherName => "it has another name",
            CopyReason::BackupFile => "a backup file has no spare CA",
            CopyReason::NoSpareCa => {
                "its source has no spare CA; only voters with the CA key and encrypted archives of 0.4.0 have one"
            }
            CopyReason::ExternalCa => "its nodes get no CA key",
            CopyReason::OldBinary => "a successor needs 0.4.0 or later, and no open upgrade from an earlier version",
        }
    }
}

/// The handover of the node in this directory; none if the directory has no identity, as in a bundle.
///
/// # Errors
/// Its CA key or its list of clients cannot be read.
pub fn handover_in(directory: &Path) -> Result<Option<Handover>, IdentityError> {
    let identity = layout::identity_dir(directory);
    let Some(file) = NodeFile::read(directory).ok().filter(|_| identity.is_dir()) else { return Ok(None) };
    let (index, config) = stored_state::read(directory).config.unwrap_or_default();
    Handover::of_node(&identity, file.cluster_id, index, &config).map(Some)
}

/// The clients that a handover knows, each on a line of its own that begins with a line break.
pub fn list_of_clients(handover: &Handover) -> String {
    let declarations = Declarations::from_text(&declarations_of_copy(handover));
    let is_revoked =
        |name: &str| handover.revoked.contains_key(name) && handover.known.iter().all(|one| one.name != name);
    let line = |(name, client): (&String, _)| {
        let revoked = if is_revoked(name) { "; its revocation stays" } else { "" };
        format!("\n  {name}: {}{revoked}", client_text(client))
    };
    let mut lines: Vec<String> = declarations.clients.iter().map(line).collect();
    if lines.len() > NAMED_MAX {
        let more = lines.split_off(NAMED_MAX).len();
        lines.push(format!("\n  and {more} more"));
    }
    lines.extend(
        declarations
            .client_ca
            .facts()
            .iter()
            .map(|authority| format!("\n  client_ca, whose certificates keep working: {authority}")),
    );
    lines.concat()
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
    fn a_new_cluster_inherits_every_revocation() {
        let mut handover = Handover::of_config(ClusterId(7), Index(1), &Config::default());
        handover.revoked = (0..3_000).map(|number| (format!("c{number}"), number)).collect();
        assert_eq!(revocations(&handover, u64::MAX).len(), 3_000);
    }
}
