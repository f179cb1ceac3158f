//! The authenticated client behind a connection. All protocols use it to check prefixes, to name the author of a write,
//! and to count the load.

use core::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use bytes::BytesMut;
use raftctl_kv::api::Refused;
use raftctl_kv::api::clients::KnownClient;
use raftctl_kv::codec::entry::{append_author, append_prefixes};
use raftctl_kv::state_machine::{ENTRY_VERSION_OF_AUTHORS, Leases, Need, Prefixes, Verdict};
use raftctl_observe::client_meter::{ClientMeter, LoadCounter};
use raftctl_transport::identity::{CertificateFacts, Subject};

use crate::known_clients::ClientList;

/// The name of all clients of an etcd port without TLS. No certificate can have it.
const ANONYMOUS: &str = "(anonymous)";

/// What the event loop and the etcd service share about clients.
pub struct Principals {
    pub meter: ClientMeter,
    pub(crate) list: ClientList,
    has_authors: AtomicBool,
}

#[derive(Debug)]
pub struct Principal {
    /// The name in its certificate, or `node/3` for a node.
    pub name: String,
    pub prefixes: Option<Prefixes>,
    pub load: Arc<LoadCounter>,
    /// Keeps its certificate in the list of clients while the connection is open.
    pub(crate) _in_use: Option<Arc<KnownClient>>,
}

impl Principals {
    pub(crate) fn new(list: ClientList) -> Principals {
        Principals { meter: ClientMeter::default(), list, has_authors: AtomicBool::new(false) }
    }

    /// Notes a new connection, whose certificate the caller has verified.
    pub fn connect(&self, subject: Option<&Subject>, certificate: Option<&CertificateFacts>) -> Principal {
        let name = match subject {
            Some(Subject::Client { name, .. }) => name.clone(),
            Some(node) => node.path(),
            None => ANONYMOUS.to_owned(),
        };
        let in_use = certificate.and_then(|certificate| self.list.note_connected(certificate));
        let prefixes = certificate.and_then(|certificate| certificate.prefixes.clone());
        Principal { load: self.meter.counter(&name), name, prefixes, _in_use: in_use }
    }

    /// Whether the newest configuration lets writes name their authors.
    pub fn has_authors(&self) -> bool {
        self.has_authors.load(Ordering::Relaxed)
    }

    pub(crate) fn note_entry_version(&self, entry_version: u16) {
        self.has_authors.store(entry_version >= ENTRY_VERSION_OF_AUTHORS, Ordering::Relaxed);
    }
}

impl Principal {
    /// Checks a request against the prefixes, as `Prefixes::decide` does. Only a limited identity calls `needs`.
    ///
    /// # Errors
    /// The prefixes do not allow the request.
    pub fn permit(&self, needs: impl FnOnce() -> Vec<Need>, leases: Option<&Leases>) -> Result<Verdict, Refused> {
        let Some(prefixes) = &self.prefixes else { return Ok(Verdict::Allowed) };
        match prefixes.decide(&needs(), leases) {
            verdict @ (Verdict::Allowed | Verdict::DependsOnLeases) => Ok(verdict),
            _ => {
                Err(Refused::Denied { because: format!("{} is limited to keys that begin with {prefixes}", self.name) })
            }
        }
    }

    /// Adds the author to a write with this verdict, and the prefixes if the replicas must judge it again.
    pub fn append_to(&self, command: &mut BytesMut, verdict: Verdict) {
        append_author(&self.name, command);
        if let Some(prefixes) = self.prefixes.as_ref().filter(|_| verdict != Verdict::Allowed) {
            append_prefixes(prefixes, command);
        }
    }
}
