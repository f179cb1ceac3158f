//! Where a restored or recovered cluster comes from, and whose clients it accepts. Its configuration stores this as JSON.

use raftctl_raft::{ClusterId, Config, Extension};
use serde::{Deserialize, Serialize};

use super::as_text;
use super::facts::{authority_hash, authority_text};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The cluster whose data this one began with.
    #[serde(with = "as_text::display")]
    pub source: ClusterId,
    /// The last entry of that data.
    pub last: u64,
    /// The digest of its keys. None if it has the state of a program, which changes without the keys.
    pub digest: Option<u64>,
    /// Milliseconds since 1970.
    pub began_ms: u64,
    /// Whether the user has asked for a copy.
    #[serde(default)]
    pub is_requested_copy: bool,
    /// The short name of this cluster's first CA. The predecessors count as long as that is trusted.
    #[serde(default)]
    pub authority: String,
    /// Empty for a copy. The newest comes last.
    #[serde(default)]
    pub predecessors: Vec<Predecessor>,
    /// The stores of the predecessors, which must lead to that of this cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_stores: Vec<FormerStore>,
}

/// A store that the backup has left, with the folder that it had there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerStore {
    pub address: String,
    pub cluster: String,
    #[serde(with = "as_text::display")]
    pub cluster_id: ClusterId,
    /// Whether that folder says where the backup has gone.
    pub is_noted: bool,
}

impl FormerStore {
    /// Maximum number of former stores that a cluster remembers. It forgets the oldest.
    pub const COUNT_MAX: usize = 8;

    pub fn new(address: &str, cluster: &str, cluster_id: ClusterId) -> FormerStore {
        FormerStore { address: address.to_owned(), cluster: cluster.to_owned(), cluster_id, is_noted: false }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    #[serde(with = "as_text::display")]
    pub cluster_id: ClusterId,
    /// The CAs that it trusted, in DER.
    #[serde(with = "as_text::certificates")]
    pub authorities: Vec<Vec<u8>>,
    /// Milliseconds since 1970.
    pub replaced_ms: u64,
}

impl Origin {
    /// The origin of a copy.
    pub fn new(source: ClusterId, last: u64, digest: Option<u64>, began_ms: u64) -> Origin {
        let (authority, predecessors, former_stores) = Default::default();
        Origin { source, last, digest, began_ms, is_requested_copy: false, authority, predecessors, former_stores }
    }

    /// None for a cluster that began empty, or that an older version has restored.
    pub fn of(config: &Config) -> Option<Origin> {
        serde_json::from_str(config.extension(Extension::Origin)?).ok()
    }

    pub fn text(&self) -> String {
        serde_json::to_string(self).expect("an origin is plain data")
    }
}

impl Predecessor {
    pub fn new(cluster_id: ClusterId, authorities: Vec<Vec<u8>>, replaced_ms: u64) -> Predecessor {
        Predecessor { cluster_id, authorities, replaced_ms }
    }

    /// The clusters whose clients this configuration accepts. The end of a CA rotation locks them out.
    pub fn all_in(config: &Config) -> Vec<Predecessor> {
        let is_trusted = |origin: &Origin| {
            let mut hashes = config.trust.authorities.iter().filter_map(|der| authority_hash(der).ok());
            hashes.any(|hash| authority_text(&hash) == origin.authority)
        };
        Origin::of(config).filter(is_trusted).map(|origin| origin.predecessors).unwrap_or_default()
    }
}
