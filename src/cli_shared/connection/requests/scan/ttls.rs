//! Finds the TTLs of the keys in an export. A key knows only the id of its lease.

use std::collections::BTreeMap;

use raftctl_client::Client;
use raftctl_diagnostic::Failure;
use raftctl_kv::state_machine::{LeaseId, LeaseInfo, QueryResponse, StoreQuery};
use raftctl_raft::Index;

use super::Args;
use crate::Context;
use crate::connection::{remote, store};

pub(super) struct Ttls<'a> {
    context: &'a Context,
    arguments: &'a Args,
    /// The TTL with which each lease was granted, in milliseconds. Unlike the time that is left, every node knows it, and
    /// two exports of the same keys are equal.
    known: BTreeMap<LeaseId, u64>,
}

impl<'a> Ttls<'a> {
    pub fn new(context: &'a Context, arguments: &'a Args) -> Ttls<'a> {
        Ttls { context, arguments, known: BTreeMap::new() }
    }

    pub fn learn(&mut self, leases: &[LeaseInfo]) {
        self.known.extend(leases.iter().map(|lease| (lease.id, lease.ttl_ms)));
    }

    /// The TTL of a key that had this lease at revision `at`. None if the key is permanent, or if its page did not name
    /// the lease and the cluster no longer has it.
    pub async fn of(&mut self, client: &mut Client, lease: LeaseId, at: Index) -> Result<Option<u64>, Failure> {
        if !lease.is_none() && !self.known.contains_key(&lease) {
            let query = StoreQuery::Leases { from: lease, limit: u64::MAX, wants_keys: false };
            let timeout = self.context.timeout_or(remote::REQUEST_TIMEOUT);
            let found = client.query(query, self.arguments.reading.consistency, at, timeout).await;
            let found = found.map_err(|error| remote::failure("the scan", &error))?;
            match found.result.map_err(|error| store::refused("the scan", error))? {
                QueryResponse::Leases { leases, .. } => self.learn(&leases),
                _ => return Err(remote::unexpected_answer("the scan")),
            }
        }
        Ok(self.known.get(&lease).copied())
    }
}
