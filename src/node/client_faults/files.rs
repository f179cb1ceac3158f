//! The faults of clients, as files in the directory of a local cluster.
//!
//! They are faults of the network, so they belong to no single node. A node that starts finds them here. Only one
//! process can delete a file, so exactly one reply is lost, whichever nodes the client writes to.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

const DIRECTORY: &str = "client-faults";
const EXTENSION: &str = "json";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientFaultKind {
    Isolate,
    LoseReply,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClientFault {
    pub kind: ClientFaultKind,
    /// The name in a certificate, or that of an etcd user.
    pub client: String,
    /// When the fault ends by itself, in milliseconds since 1970.
    pub until_ms: Option<u64>,
}

/// The files of one cluster.
#[derive(Debug)]
pub struct ClientFaultFiles {
    pub directory: PathBuf,
}

impl ClientFaultFiles {
    pub fn of_cluster(cluster: &Path) -> ClientFaultFiles {
        ClientFaultFiles { directory: cluster.join(DIRECTORY) }
    }

    /// For a node that `cluster up` has started. Its directory is given as `CLUSTER/nodes/NAME`, even if that is a link.
    pub(crate) fn of_node(node: &Path) -> Option<ClientFaultFiles> {
        node.ancestors().nth(2).map(ClientFaultFiles::of_cluster)
    }

    /// A user's name may be any text.
    fn path(&self, kind: ClientFaultKind, client: &str) -> PathBuf {
        let hash = *digest(&SHA256, client.as_bytes()).as_ref().first_chunk().expect("SHA-256 has 32 bytes");
        self.directory.join(format!("{}-{:032x}.{EXTENSION}", kind as u8, u128::from_be_bytes(hash)))
    }

    /// Adds a fault. It replaces one of the same kind for the same client.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add(&self, fault: &ClientFault) -> io::Result<()> {
        let path = self.path(fault.kind, &fault.client);
        let unfinished = path.with_extension(std::process::id().to_string());
        fs::create_dir_all(&self.directory)?;
        fs::write(&unfinished, serde_json::to_vec(fault)?)?;
        fs::rename(unfinished, path)
    }

    /// Ends all faults.
    ///
    /// # Errors
    /// A file cannot be deleted.
    pub fn clear(&self) -> io::Result<()> {
        if_found(fs::remove_dir_all(&self.directory)).map(drop)
    }

    /// The faults that have not ended at this time, in order.
    ///
    /// # Errors
    /// A file cannot be read.
    pub fn read(&self, now_ms: u64) -> io::Result<Vec<ClientFault>> {
        let mut faults: Vec<ClientFault> = Vec::new();
        for entry in if_found(fs::read_dir(&self.directory))?.into_iter().flatten() {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == EXTENSION)
                && let Some(json) = if_found(fs::read(path))?
            {
                faults.push(serde_json::from_slice(&json)?);
            }
        }
        faults.retain(|fault| fault.until_ms.is_none_or(|until_ms| until_ms > now_ms));
        faults.sort();
        Ok(faults)
    }

    /// Whether the caller is the one that loses the reply of this client.
    pub(crate) fn claim_reply(&self, client: &str) -> io::Result<bool> {
        Ok(if_found(fs::remove_file(self.path(ClientFaultKind::LoseReply, client)))?.is_some())
    }
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    result.map(Some).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(None) } else { Err(error) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_ends_at_its_time_and_only_one_node_loses_a_reply() {
        let cluster = tempfile::tempdir().unwrap();
        let files = ClientFaultFiles::of_cluster(cluster.path());
        let [n1, n2] =
            ["nodes/n1", "nodes/n2"].map(|node| ClientFaultFiles::of_node(&cluster.path().join(node)).unwrap());
        assert_eq!(n1.read(0).unwrap(), []);
        let fault = |kind, until_ms| ClientFault { kind, client: "../a b".to_owned(), until_ms };
        let faults = [fault(ClientFaultKind::Isolate, Some(50)), fault(ClientFaultKind::LoseReply, None)];
        files.add(&fault(ClientFaultKind::Isolate, Some(80))).unwrap();
        faults.iter().for_each(|fault| files.add(fault).unwrap());
        assert_eq!(n1.read(49).unwrap(), faults);
        assert_eq!(n1.read(50).unwrap(), faults[1..]);
        assert!(!n1.claim_reply("other").unwrap());
        assert_eq!([n2.claim_reply("../a b").unwrap(), n1.claim_reply("../a b").unwrap()], [true, false]);
        files.clear().unwrap();
        assert_eq!(n2.read(0).unwrap(), []);
    }
}
