//! Reads the keys as they are for a plan, and carries the plan out in as few transactions as possible.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raftctl_client::{Aim, Client, DataRequest, Done, random_lease_id};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Failure};
use raftctl_inspect::moment::EarlierState;
use raftctl_inspect::restore_plan::{Action, KeyPlan, LeasePlan, Present, plan};
use raftctl_inspect::restore_writes::{Change, Piece, pieces};
use raftctl_kv::api::{Answer, Consistency, KEY_SIZE_MAX, NodeStatus, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::{
    Entry, KeyRange, LeaseId, LeaseInfo, QueryResponse, RangeQuery, StepResponse, StoreError, StoreQuery, StoreRequest,
    StoreResponse,
};
use raftctl_node::wall_ms;
use raftctl_raft::Index;

use crate::Context;
use crate::connection::earlier_state::clock_ahead_ms;
use crate::connection::remote;
use crate::connection::store;
use crate::terminal::output::printable;
use crate::terminal::progress::Progress;
use crate::text::words::counted;

/// Number of times that keys are read and written again because other clients have written them in between.
const ROUNDS_MAX: usize = 20;

/// Name of the request in errors.
const WHAT: &str = "the restore";

/// What the user wants back.
pub(super) struct Restore<'a> {
    pub(super) former: &'a EarlierState,
    /// A time by which that state existed, by the clock of its cluster.
    pub(super) since_ms: Option<u64>,
    /// The same from the date of a backup, by this machine's clock.
    pub(super) saved_ms: Option<u64>,
    pub(super) keys: KeyRange,
    pub(super) exact: bool,
}

/// What was done, or what would be done.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) put: u64,
    pub(super) changed: u64,
    pub(super) removed: u64,
    /// Keys that were written since then, and stay as they are.
    pub(super) newer: u64,
    /// Missing keys that would have expired unless renewed.
    pub(super) expired: u64,
    /// Keys that have outlived their earlier leases, and have their earlier values already.
    pub(super) renewed: u64,
    /// Keys of locks and elections, which are never written.
    pub(super) locks: u64,
    pub(super) transactions: u64,
    /// Revision of the last transaction.
    pub(super) revision: Option<Index>,
}

impl Outcome {
    /// The outcome of a plan if no other client writes meanwhile.
    pub(super) fn expected(plan: &[KeyPlan]) -> Outcome {
        let mut outcome = Outcome::default();
        plan.iter().for_each(|key| outcome.count(key));
        outcome
    }

    fn count(&mut self, key: &KeyPlan) {
        *match key.action {
            Action::Put(_) if key.now.is_none() => &mut self.put,
            Action::Put(_) => &mut self.changed,
            Action::Remove => &mut self.removed,
            Action::LeaveOut => &mut self.expired,
            Action::KeepLock => &mut self.locks,
            Action::KeepRenewed => &mut self.renewed,
            _ => &mut self.newer,
        } += 1;
    }

    pub(super) fn written(&self) -> u64 {
        self.put + self.changed + self.removed
    }
}

impl Restore<'_> {
    /// Compares the former state with the present one.
    ///
    /// # Errors
    /// The cluster does not answer, or would refuse a value of the plan.
    pub(super) async fn plan(&self, context: &Context, client: &mut Client) -> Result<Vec<KeyPlan>, Failure> {
        let (former, timeout) = (&self.former.loaded.image, context.timeout_or(remote::REQUEST_TIMEOUT));
        let mut present = Present::default();
        present.entries = entries(client, &self.keys, timeout).await?;
        if !former.map().leases().is_empty() {
            present.leases = leases(client, timeout).await?;
            let status = leader_status(context, client).await?;
            present.is_same_cluster = self.is_own(&status);
            present.elapsed_ms = self.elapsed_ms(client, &status).await;
        }
        let plan = plan(former, &self.keys, &present, self.exact);
        let bytes_max = settings(client, timeout).await.max_value_size;
        let mut written = plan.iter().filter(|key| matches!(key.action, Action::Put(_))).flat_map(|key| &key.then);
        if let Some(entry) = written.clone().find(|entry| entry.key().len() > KEY_SIZE_MAX) {
            return Err(Failure::new(Code::TooLarge, format!("the key {} is too long", printable(entry.key(), true)))
                .cause(format!("it has {} bytes, and a write accepts {KEY_SIZE_MAX}", entry.key().len()))
                .fix((
                    "restore other prefixes; or create a cluster with all keys: ",
                    raftctl("cluster up").with("--name NAME --restore FILE"),
                )));
        }
        match written.find(|entry| entry.value().len() as u64 > bytes_max) {
            None => Ok(plan),
            Some(entry) => {
                Err(Failure::new(Code::TooLarge, format!("the value of {} is too large", printable(entry.key(), true)))
                    .cause(format!("it has {} bytes, and the cluster accepts {bytes_max}", entry.value().len()))
                    .fix("raise limits.max_value_size, or restore other keys"))
            }
        }
    }

    /// No range includes the empty key, and no transaction can write it.
    pub(super) async fn would_change_empty_key(&self, context: &Context, client: &mut Client) -> Result<bool, Failure> {
        let then = self.former.loaded.image.map().get(b"");
        if then.is_none() && !self.exact {
            return Ok(false);
        }
        let plan = Restore { keys: KeyRange::one(Vec::new()), ..*self }.plan(context, client).await?;
        Ok(plan.iter().any(|key| matches!(key.action, Action::Put(_) | Action::Remove)))
    }

    /// Time since the former state. Log time stands still while nothing is written, and only counts within one cluster.
    async fn elapsed_ms(&self, client: &mut Client, status: &NodeStatus) -> u64 {
        let (in_log, ahead_ms) = match self.is_own(status) {
            true => (
                status.log_time_ms.saturating_sub(self.former.loaded.image.log_time_ms()),
                clock_ahead_ms(client, status.id).await.unwrap_or(0),
            ),
            false => (0, 0),
        };
        let since_ms = self.since_ms.map(|since_ms| since_ms.saturating_add_signed(ahead_ms.saturating_neg()));
        since_ms.into_iter().chain(self.saved_ms).map(|time| wall_ms().saturating_sub(time)).fold(in_log, u64::max)
    }

    /// Whether the former state is one of the cluster with this status.
    pub(super) fn is_own(&self, status: &NodeStatus) -> bool {
        status.cluster_id == self.former.cluster_id.to_string()
    }

    /// Carries a plan out, and counts in `outcome` what is done. A key that another client writes meanwhile is planned
    /// again.
    pub(super) async fn carry_out(
        &self,
        context: &Context,
        client: &mut Client,
        mut plan: Vec<KeyPlan>,
        outcome: &mut Outcome,
    ) -> Result<(), Failure> {
        let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
        // A request may have two values of the longest size, and some more.
        let bytes_max = settings(client, timeout).await.max_value_size.saturating_mul(2);
        client.open_session();
        for _ in 0..ROUNDS_MAX {
            let changes = changes(client, &plan, outcome, timeout).await?;
            let refused = write(context, client, changes, bytes_max, outcome).await?;
            if refused.is_empty() {
                return Ok(());
            }
            plan = self.plan(context, client).await?;
            plan.retain(|key| refused.contains(key.key()));
        }
        Err(Failure::new(
            Code::ConditionFailed,
            format!("could not restore {}: other clients keep writing there", counted(plan.len(), "key")),
        )
        .fix("stop the clients that write them"))
    }
}

pub(super) async fn leader_status(context: &Context, client: &mut Client) -> Result<NodeStatus, Failure> {
    let reply = client.call(RequestBody::Status, Aim::Leader, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
    match reply.map_err(|error| remote::failure(WHAT, &error))?.answer {
        Answer::Status(status) => Ok(*status),
        _ => Err(remote::unexpected_answer(WHAT)),
    }
}

/// The settings of the cluster. A leader of an older version does not report them.
async fn settings(client: &mut Client, timeout: Duration) -> Settings {
    client.settings(timeout).await.map_or_else(|_| Settings::default(), |found| found.settings)
}

async fn ask(client: &mut Client, query: StoreQuery, timeout: Duration) -> Result<QueryResponse, Failure> {
    let found = client.query(query, Consistency::Linearizable, Index(0), timeout).await;
    found.map_err(|error| remote::failure(WHAT, &error))?.result.map_err(|error| store::refused(WHAT, error))
}

/// The keys as they are now, with their leases.
async fn entries(client: &mut Client, keys: &KeyRange, timeout: Duration) -> Result<Vec<Entry>, Failure> {
    let (mut found, mut rest): (Vec<Entry>, _) = (Vec::new(), keys.clone());
    loop {
        let query = StoreQuery::Range { query: RangeQuery::new(rest.clone()), skip: 0 };
        let QueryResponse::Range(part) = ask(client, query, timeout).await? else {
            return Err(remote::unexpected_answer(WHAT));
        };
        let next = part.entries.last().filter(|_| part.more).map(|last| [last.key(), &[0]].concat());
        found.extend(part.entries);
        let Some(next) = next else { return Ok(found) };
        rest.key = next;
    }
}

async fn leases(client: &mut Client, timeout: Duration) -> Result<BTreeMap<LeaseId, LeaseInfo>, Failure> {
    let (mut found, mut from) = (BTreeMap::new(), LeaseId(i64::MIN));
    loop {
        let query = StoreQuery::Leases { from, limit: u64::MAX, wants_keys: false };
        let QueryResponse::Leases { leases, more } = ask(client, query, timeout).await? else {
            return Err(remote::unexpected_answer(WHAT));
        };
        let next = leases.last().filter(|_| more).and_then(|last| last.id.0.checked_add(1));
        found.extend(leases.into_iter().map(|lease| (lease.id, lease)));
        let Some(next) = next else { return Ok(found) };
        from = LeaseId(next);
    }
}

/// The writes of a plan. Grants the leases that they need, and counts the keys that need no write.
async fn changes(
    client: &mut Client,
    plan: &[KeyPlan],
    outcome: &mut Outcome,
    timeout: Duration,
) -> Result<Vec<Change>, Failure> {
    let mut changes = Vec::with_capacity(plan.len());
    for key in plan {
        let lease = match key.action {
            Action::Put(LeasePlan::Existing(id) | LeasePlan::Kept(id)) => Some(id),
            Action::Put(LeasePlan::New { left_ms }) => Some(grant(client, left_ms, timeout).await?),
            Action::Remove => None,
            _ => {
                outcome.count(key);
                continue;
            }
        };
        changes.push(Change::of(key, lease));
    }
    Ok(changes)
}

async fn grant(client: &mut Client, ttl_ms: u64, timeout: Duration) -> Result<LeaseId, Failure> {
    let reply = client.send(&DataRequest::grant_lease(random_lease_id(), ttl_ms), timeout).await;
    match reply.map_err(|error| remote::failure(WHAT, &error))?.result.map_err(|why| remote::not_done(WHAT, why))? {
        Done::LeaseGranted { id, .. } => Ok(id),
        _ => Err(remote::unexpected_answer(WHAT)),
    }
}

/// Sends one transaction. A lease may have expired since the plan was made; its keys are then left out.
async fn send(
    context: &Context,
    client: &mut Client,
    piece: &mut Piece,
    outcome: &mut Outcome,
) -> Result<(StoreResponse, Index), Failure> {
    let timeout = context.timeout_or(remote::REQUEST_TIMEOUT);
    for _ in 0..ROUNDS_MAX {
        let answered = client.request(&StoreRequest::Txn(piece.txn()), timeout).await;
        let answered = answered.map_err(|error| remote::failure(WHAT, &error))?;
        match answered.result {
            Err(StoreError::LeaseNotFound) => {
                let living = leases(client, timeout).await?;
                outcome.expired += piece.retain_leases(|lease| living.contains_key(&lease));
            }
            result => return Ok((result.map_err(|error| store::refused(WHAT, error))?, answered.revision)),
        }
    }
    Err(Failure::new(Code::ConditionFailed, "leases keep expiring during the restore").fix("restore smaller prefixes"))
}

/// Sends the changes; returns the keys of the groups that had no effect, because one of their keys was written.
async fn write(
    context: &Context,
    client: &mut Client,
    changes: Vec<Change>,
    bytes_max: u64,
    outcome: &mut Outcome,
) -> Result<BTreeSet<Vec<u8>>, Failure> {
    let pieces = pieces(changes, bytes_max);
    let progress = Progress::new(context, "restoring keys", pieces.iter().map(|piece| piece.bytes).sum());
    let mut refused = BTreeSet::new();
    for mut piece in pieces {
        let (response, revision) = send(context, client, &mut piece, outcome).await?;
        let StoreResponse::Txn(txn) = response else { return Err(remote::unexpected_answer(WHAT)) };
        progress.advance(piece.bytes);
        let mut has_written = false;
        for (group, step) in piece.groups.into_iter().zip(txn.steps) {
            if !matches!(step, StepResponse::Txn(inner) if inner.succeeded) {
                refused.extend(group.into_iter().map(|change| change.key));
                continue;
            }
            has_written = true;
            for change in group {
                match (change.put.is_some(), change.is_of_missing()) {
                    (true, true) => outcome.put += 1,
                    (true, false) => outcome.changed += 1,
                    (false, _) => outcome.removed += 1,
                }
            }
        }
        if has_written {
            outcome.transactions += 1;
            outcome.revision = Some(revision);
        }
    }
    Ok(refused)
}
