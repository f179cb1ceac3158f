//! The latest successor that a client has met. It never returns to an earlier cluster, whose writes would be lost.
//!
//! All clients of a process share this knowledge. The file `successor` in an identity's directory keeps it for later
//! processes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use raftctl_raft::ClusterId;

use super::Identity;
use super::facts::CertificateFacts;
use super::files::{PUBLIC_FILE_MODE, write_files};

pub(crate) const SUCCESSOR_FILE: &str = "successor";

/// When each successor has begun, and its id; by the cluster that it has replaced.
static LATEST: Mutex<BTreeMap<ClusterId, (u64, ClusterId)>> = Mutex::new(BTreeMap::new());

impl Identity {
    /// The cluster that serves this identity now, as far as it knows.
    pub fn serving_cluster(&self) -> ClusterId {
        self.latest().1
    }

    /// Takes the verified certificate of a node. Returns false if that belongs to a cluster that has been replaced.
    pub(crate) fn follow(&self, node: &CertificateFacts) -> bool {
        let met = (node.statement.since_ms(), node.name.cluster);
        let known = self.latest();
        if met > known {
            let mut latest = LATEST.lock().unwrap_or_else(PoisonError::into_inner);
            let shared = latest.entry(self.cluster()).or_insert(met);
            *shared = met.max(*shared);
            drop(latest);
            let line = format!("{} {} {}\n", self.cluster(), met.0, met.1);
            // A mounted Secret is read-only, so then only this process remembers it.
            let _ = self.directory.iter().try_for_each(|directory| {
                write_files(directory, &[(SUCCESSOR_FILE, line.clone().into_bytes(), PUBLIC_FILE_MODE)])
            });
        }
        met >= known
    }

    fn latest(&self) -> (u64, ClusterId) {
        let shared = LATEST.lock().unwrap_or_else(PoisonError::into_inner).get(&self.cluster()).copied();
        let saved = self.directory.as_deref().and_then(|directory| read(directory, self.cluster()));
        shared.max(saved).unwrap_or((0, self.cluster()))
    }
}

/// None if the file is missing, or is about the cluster of an earlier certificate.
fn read(directory: &Path, cluster: ClusterId) -> Option<(u64, ClusterId)> {
    let text = std::fs::read_to_string(directory.join(SUCCESSOR_FILE)).ok()?;
    let [replaced, since_ms, successor] = text.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    (replaced == cluster.to_string()).then_some((since_ms.parse().ok()?, successor.parse().ok()?))
}
