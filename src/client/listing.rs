//! Reads a range of keys in pages that all show one state.
//!
//! Later pages name the revision of the first one. The node that has sent a page keeps that state.
//! Any other node can send the next page as long as its history reaches the revision.

use std::time::{Duration, Instant};

use raftctl_kv::api::{Consistency, LISTING_IDLE_TIME_MAX, RequestBody, SCAN_ITEMS_MAX};
use raftctl_kv::codec::client::{Question, encode_query};
use raftctl_kv::state_machine::{LeaseInfo, Order, QueryResponse, RangeQuery, RangeResponse, StoreError, StoreQuery};
use raftctl_raft::{Index, NodeId};

use crate::calls::unexpected_response;
use crate::queries::{Found, aim_of};
use crate::{Aim, Client, ClientError};

/// Number of entries in the first page, which a reader that wants only a few should get quickly.
const FIRST_PAGE_ITEMS: u64 = 1_000;

/// Interval at which a caller that asks for no page calls `Listing::keep`.
pub const LISTING_KEEP_INTERVAL: Duration = Duration::from_secs(LISTING_IDLE_TIME_MAX.as_secs() / 5);

/// A range that is being read.
pub struct Listing {
    /// What is left of it. It names a revision after the first page.
    query: RangeQuery,
    /// Number of entries before the next page, for orders that cannot continue from a key.
    skip: u64,
    /// Number of entries that the caller still wants.
    left: u64,
    page_items: u64,
    consistency: Consistency,
    at_least: Index,
    /// The question that keeps the state; none before the first page.
    keeping: Option<Question>,
    /// The nodes that have sent pages, the latest one last.
    keepers: Vec<NodeId>,
}

/// One page of a listing.
pub struct Page {
    pub range: RangeResponse,
    /// The ids and TTLs of the leases of its keys. A node of 0.6.0 names none, and a node that reads from its history
    /// only those that still exist.
    pub leases: Vec<LeaseInfo>,
    /// The revision of all pages.
    pub at: Index,
    /// Name of the node that answered.
    pub node: String,
}

/// Why a listing ends early.
#[derive(Debug, thiserror::Error)]
pub enum ListingError {
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The revision of the query cannot be read.
    #[error(transparent)]
    Store(StoreError),
    #[error(
        "{node} no longer keeps the keys as of revision {revision}, and later writes have pushed that revision out of \
         the history. A node keeps them unless it stops, is short of memory, runs 0.6.0, or hears nothing of \
         the listing for {} s",
        LISTING_IDLE_TIME_MAX.as_secs()
    )]
    StateLost { node: String, revision: u64 },
}

impl Listing {
    /// The limit of the query is that of all pages together. `consistency` and `at_least` concern the first page.
    pub fn new(query: RangeQuery, consistency: Consistency, at_least: Index) -> Listing {
        let left = if query.limit == 0 { u64::MAX } else { query.limit };
        // In another order, a page may cost a pass over the whole range.
        let page_items = if query.order == Order::Key { FIRST_PAGE_ITEMS } else { u64::MAX };
        Listing { query, skip: 0, left, page_items, consistency, at_least, keeping: None, keepers: Vec::new() }
    }

    /// The next page; none after the last one. No other call may be open.
    ///
    /// # Errors
    /// No answer came within `timeout`, or no node has the state.
    pub async fn next(&mut self, client: &mut Client, timeout: Duration) -> Result<Option<Page>, ListingError> {
        if self.left == 0 {
            return Ok(None);
        }
        let began = Instant::now();
        let page = self.ask(client, &self.question(), timeout).await?;
        self.advance(&page, began.elapsed() < timeout / 16);
        Ok(Some(page))
    }

    /// Lets a node keep the state for longer.
    ///
    /// # Errors
    /// As `next`, which may still succeed later.
    pub async fn keep(&mut self, client: &mut Client, timeout: Duration) -> Result<(), ListingError> {
        match self.keeping.clone().filter(|_| self.left > 0) {
            Some(question) => self.ask(client, &question, timeout).await.map(drop),
            None => Ok(()),
        }
    }

    fn question(&self) -> Question {
        let mut query = self.query.clone();
        query.limit = Some(self.left.min(self.page_items)).filter(|limit| *limit < u64::MAX).unwrap_or(0);
        let mut question = Question::new(StoreQuery::Range { query, skip: self.skip }, self.consistency, self.at_least);
        question.listed_max = self.left;
        question
    }

    /// Pages grow only while they come quickly, so that they also pass a slow link within the timeout.
    fn advance(&mut self, Page { range, at, .. }: &Page, was_quick: bool) {
        self.left = self.left.saturating_sub(range.entries.len() as u64);
        let Some(last) = range.entries.last().filter(|_| range.more) else { return self.left = 0 };
        // A node that has applied the revision needs no leader to read it.
        (self.query.revision, self.consistency, self.at_least) = (at.0, Consistency::Stale, *at);
        self.keeping.get_or_insert_with(|| {
            let mut query = RangeQuery::new(self.query.keys.clone());
            (query.revision, query.limit, query.keys_only) = (at.0, 1, true);
            let mut question = Question::new(StoreQuery::Range { query, skip: 0 }, Consistency::Stale, *at);
            question.listed_max = u64::MAX;
            question
        });
        if self.query.order != Order::Key {
            return self.skip += range.entries.len() as u64;
        }
        self.query.continue_after(last.key());
        if was_quick {
            self.page_items = (self.page_items * 4).min(SCAN_ITEMS_MAX as u64);
        }
    }

    async fn ask(&mut self, client: &mut Client, question: &Question, timeout: Duration) -> Result<Page, ListingError> {
        let mut call =
            async |aim| Found::of(client.call(RequestBody::Query(encode_query(question)), aim, timeout).await?);
        let mut found = call(aim_of(question)).await?;
        // Another node has answered if the one with the state was busy or slow for a moment.
        for node in self.keepers.iter().rev() {
            if matches!(found.result, Err(StoreError::Compacted { .. })) {
                found = call(Aim::Node(*node)).await.unwrap_or(found);
            }
        }
        let endpoints = client.router.endpoints();
        let range = match (found.result, self.keepers.last()) {
            (Ok(QueryResponse::Range(range)), _) => range,
            (Ok(_), _) => return Err(unexpected_response("a query").into()),
            (Err(StoreError::Compacted { .. }), Some(keeper)) => {
                let known = endpoints.into_iter().find(|endpoint| endpoint.id == *keeper);
                let node = known.map_or_else(|| keeper.numbered(), |endpoint| endpoint.name);
                return Err(ListingError::StateLost { node, revision: self.query.revision });
            }
            (Err(error), _) => return Err(ListingError::Store(error)),
        };
        if let Some(keeper) = endpoints.iter().find(|endpoint| range.more && endpoint.name == found.node) {
            self.keepers.retain(|node| *node != keeper.id);
            self.keepers.push(keeper.id);
            client.router.prefer(keeper.id, client.now() + LISTING_IDLE_TIME_MAX);
        }
        let at = if self.query.revision == 0 { found.at } else { Index(self.query.revision) };
        Ok(Page { range, leases: found.leases, at, node: found.node })
    }
}
