//! Finds the TTLs of the keys in an export. A key knows only the id of its lease.

use std::collections::BTreeMap;

use raftctl_client::Client;
use raftctl_diagnostic::Failure;
use raftctl_kv::state_machine::{KeyRange, LeaseId, QueryResponse, RangeQuery, StoreQuery};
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

    /// The TTL of a key that had this lease when a node at revision `at` listed it. None if the key is permanent, or if
    /// the cluster does not tell.
    pub async fn of(
        &mut self,
        client: &mut Client,
        key: &[u8],
        lease: LeaseId,
        at: Index,
    ) -> Result<Option<u64>, Failure> {
        if lease.is_none() {
            return Ok(None);
        }
        let granted = self.granted(client, lease, at).await?;
        if granted.is_some() || self.arguments.at.is_some() || key.is_empty() {
            return Ok(granted);
        }
        // Either the lease has just ended, or it has keys that this identity may not read.
        let mut query = RangeQuery::new(KeyRange::one(key));
        query.keys_only = true;
        let QueryResponse::Range(now) = self.ask(client, StoreQuery::Range { query, skip: 0 }, at).await? else {
            return Err(remote::unexpected_answer("the scan"));
        };
        match now.entries.first().map(|entry| entry.lease()) {
            None => Ok(Some(0)),
            Some(later) if later.is_none() || later == lease => Ok(None),
            Some(later) => self.granted(client, later, at).await,
        }
    }

    async fn granted(&mut self, client: &mut Client, lease: LeaseId, at: Index) -> Result<Option<u64>, Failure> {
        if !self.known.contains_key(&lease) {
            let query = StoreQuery::Leases { from: lease, limit: u64::MAX, wants_keys: false };
            let QueryResponse::Leases { leases, .. } = self.ask(client, query, at).await? else {
                return Err(remote::unexpected_answer("the scan"));
            };
            self.known.extend(leases.iter().map(|lease| (lease.id, lease.ttl_ms)));
        }
        Ok(self.known.get(&lease).copied())
    }

    async fn ask(&self, client: &mut Client, query: StoreQuery, at: Index) -> Result<QueryResponse, Failure> {
        let timeout = self.context.timeout_or(remote::REQUEST_TIMEOUT);
        let found = client.query(query, self.arguments.reading.consistency, at, timeout).await;
        let found = found.map_err(|error| remote::failure("the scan", &error))?;
        found.result.map_err(|error| store::refused("the scan", error))
    }
}
