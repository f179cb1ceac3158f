//! Puts keys of a running cluster back as they were. It reads the keys as they are for a plan, and carries the plan out
//! in as few transactions as possible.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant, UNIX_EPOCH};

use raftctl_admin::{REQUEST_TIMEOUT, errors, store_errors};
use raftctl_client::{Aim, Client, Completion, DataRequest, Done, Listing, random_lease_id};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_inspect::moment::{EarlierState, Target};
use raftctl_inspect::restore_plan::{Action, KeyPlan, LeasePlan, Present, plan};
use raftctl_inspect::restore_writes::{Change, Piece, pieces_of};
use raftctl_inspect::text::printable;
use raftctl_kv::api::{Answer, Consistency, KEY_SIZE_MAX, NodeStatus, RequestBody};
use raftctl_kv::codec::Settings;
use raftctl_kv::state_machine::{
    Entry, KeyRange, LeaseId, LeaseInfo, QueryResponse, RangeQuery, StepResponse, StoreError, StoreQuery, StoreRequest,
    StoreResponse,
};
use raftctl_raft::Index;
use raftctl_system::clock::wall_ms;

use crate::Frontend;
use crate::earlier_state::{ChosenState, is_backup_file};
use crate::running_nodes::clock_ahead_ms;

/// Number of times that keys are read and written again because other clients have written them in between.
const ROUNDS_MAX: usize = 20;

/// Number of leases that are requested at once, so that they share their commits.
const GRANTS_AT_ONCE: usize = 1024;

/// Name of the request in errors.
const WHAT: &str = "the restore";

/// What the user wants back.
pub struct Restore<'a> {
    pub former: &'a EarlierState,
    /// A time by which that state existed, by the clock of its cluster.
    pub since_ms: Option<u64>,
    /// The same from the date of a backup, by this machine's clock.
    pub saved_ms: Option<u64>,
    pub keys: KeyRange,
    pub exact: bool,
    /// Whether the plan must have the present values. Otherwise they are dropped, so that only one state is in memory.
    pub is_preview: bool,
}

/// What was done, or what would be done.
#[derive(Default)]
pub struct Outcome {
    pub put: u64,
    pub changed: u64,
    pub removed: u64,
    /// Keys that were written since then, and stay as they are.
    pub newer: u64,
    /// Missing keys that would have expired unless renewed.
    pub expired: u64,
    /// Keys that have outlived their earlier leases, and have their earlier values already.
    pub renewed: u64,
    /// Keys of locks and elections, which are never written.
    pub locks: u64,
    pub transactions: u64,
    /// Revision of the last transaction.
    pub revision: Option<Index>,
}

/// How the running cluster differs from the former state.
pub struct Comparison {
    pub plan: Vec<KeyPlan>,
    /// Whether the former state is of another cluster.
    pub is_foreign: bool,
    /// Whether the empty key differs too. It stays as it is.
    pub omits_empty_key: bool,
}

/// Why the user should confirm a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Risk {
    /// None of the keys existed then, so the moment or the prefix may be wrong.
    OnlyRemoves { removed: u64 },
    /// Existing keys become those of another cluster.
    OtherCluster { changed: u64, removed: u64 },
}

impl Outcome {
    /// `was_empty`: none of the wanted keys existed at the `moment`.
    pub fn risk(&self, was_empty: bool, is_foreign: bool, moment: Option<Target>) -> Option<Risk> {
        let Outcome { changed, removed, .. } = *self;
        // `--before REVISION` undoes one known write, which may well have created all the keys.
        let undoes_write = matches!(moment, Some(Target::Revision { is_before: true, .. }));
        if was_empty && removed > 0 && !undoes_write {
            return Some(Risk::OnlyRemoves { removed });
        }
        (is_foreign && changed + removed > 0).then_some(Risk::OtherCluster { changed, removed })
    }

    /// The outcome of a plan if no other client writes meanwhile.
    pub fn expected(plan: &[KeyPlan]) -> Outcome {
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

    fn written(&self) -> u64 {
        self.put + self.changed + self.removed
    }
}

impl Restore<'_> {
    /// Whether the state has leases, and only the log of the running cluster can tell its age. The file of a backup may be
    /// much newer than its state.
    pub fn lacks_age(found: &ChosenState) -> bool {
        found.since_ms.is_none() && !found.state.loaded.image.map().leases().is_empty()
    }

    /// Whether none of the wanted keys existed in the former state.
    pub fn is_empty(&self) -> bool {
        self.former.loaded.image.map().entries_in(&self.keys).next().is_none()
    }

    /// `is_from_files`: the former state does not come from the running nodes. `wants_all`: all keys are restored.
    pub async fn compare(
        &self,
        frontend: &dyn Frontend,
        client: &mut Client,
        is_from_files: bool,
        wants_all: bool,
    ) -> Result<Comparison, Failure> {
        let is_foreign = is_from_files && !self.is_own(&leader_status(frontend, client).await?);
        let omits_empty_key = wants_all && self.would_change_empty_key(frontend, client).await?;
        Ok(Comparison { plan: self.plan(frontend, client).await?, is_foreign, omits_empty_key })
    }

    pub fn lease_warnings(&self, plan: &[KeyPlan]) -> Vec<String> {
        let mut warnings = Vec::new();
        let has_new_lease = plan.iter().any(|key| matches!(key.action, Action::Put(LeasePlan::New { .. })));
        if has_new_lease && self.since_ms.is_none() {
            warnings.push(
                "the age of that state is not known for sure: keys whose TTL has expired may come back".to_owned(),
            );
        }
        let written = plan.iter().filter(|key| matches!(key.action, Action::Put(_) | Action::Remove));
        let leased = written.flat_map(|key| &key.now).filter(|now| !now.lease().is_none()).count() as u64;
        if leased > 0 {
            warnings.push(format!(
                "this changes or removes {} with a lease, which a program may use as a lock",
                count(leased)
            ));
        }
        warnings
    }

    /// Compares the former state with the present one.
    async fn plan(&self, frontend: &dyn Frontend, client: &mut Client) -> Result<Vec<KeyPlan>, Failure> {
        let (former, timeout) = (&self.former.loaded.image, frontend.timeout_or(REQUEST_TIMEOUT));
        let mut present = Present {
            entries: entries(client, &self.keys, |now| self.reduced(now), timeout).await?,
            ..Present::default()
        };
        if !former.map().leases().is_empty() {
            present.leases = leases(client, timeout).await?;
            let status = leader_status(frontend, client).await?;
            present.is_same_cluster = self.is_own(&status);
            present.elapsed_ms = self.elapsed_ms(client, &status).await;
        }
        let plan = plan(former, &self.keys, &present, self.exact);
        let bytes_max = settings(client, timeout).await?.max_value_size;
        let mut written = plan.iter().filter(|key| matches!(key.action, Action::Put(_))).flat_map(|key| &key.then);
        if let Some(entry) = written.clone().find(|entry| entry.key().len() > KEY_SIZE_MAX) {
            return Err(Failure::new(Code::TooLarge, format!("the key {} is too long", printable(entry.key(), true)))
                .cause(format!("it has {} bytes, and a write accepts {KEY_SIZE_MAX}", entry.key().len()))
                .fix((
                    "restore other prefixes; or create a cluster with all keys: ",
                    raftctl("cluster up").with("--name NAME --restore FILE --copy"),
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

    /// An entry that gives the same plan as this present one, and needs less memory.
    fn reduced(&self, now: Entry) -> Entry {
        let former = self.former.loaded.image.map();
        let then = former.get(now.key());
        match then.filter(|then| then.value() == now.value()) {
            // Such a key is not part of the plan, so its revisions do not matter.
            Some(then) if former.leases().have_ids() && then.lease().is_none() && now.lease().is_none() => then.clone(),
            None if !self.is_preview => now
                .with_value(&mut Vec::new(), if then.is_some_and(|then| then.value().is_empty()) { b"?" } else { b"" }),
            _ => now,
        }
    }

    /// No range includes the empty key, and no transaction can write it.
    async fn would_change_empty_key(&self, frontend: &dyn Frontend, client: &mut Client) -> Result<bool, Failure> {
        let then = self.former.loaded.image.map().get(b"");
        if then.is_none() && !self.exact {
            return Ok(false);
        }
        let plan = Restore { keys: KeyRange::one(Vec::new()), ..*self }.plan(frontend, client).await?;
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
    fn is_own(&self, status: &NodeStatus) -> bool {
        status.cluster_id == self.former.cluster_id.to_string()
    }

    /// Carries a plan out, and counts in `outcome` what is done. A key that another client writes meanwhile is planned
    /// again.
    pub async fn carry_out(
        &self,
        frontend: &dyn Frontend,
        client: &mut Client,
        mut plan: Vec<KeyPlan>,
        outcome: &mut Outcome,
    ) -> Result<(), Failure> {
        let timeout = frontend.timeout_or(REQUEST_TIMEOUT);
        // A request may have two values of the longest size, and some more.
        let bytes_max = settings(client, timeout).await?.max_value_size.saturating_mul(2);
        client.open_session();
        for _ in 0..ROUNDS_MAX {
            let changes = changes(client, &plan, outcome, timeout).await?;
            let refused = write(frontend, client, changes, bytes_max, outcome).await?;
            if refused.is_empty() {
                return Ok(());
            }
            plan = self.plan(frontend, client).await?;
            plan.retain(|key| refused.contains(key.key()));
        }
        Err(Failure::new(
            Code::ConditionFailed,
            format!("could not restore {}: other clients keep writing there", count(plan.len() as u64)),
        )
        .fix("stop the clients that write them"))
    }
}

/// Adds what was done to the failure of a write. `fixed` names the moment, if the user gave a time.
pub fn unfinished(mut failure: Failure, outcome: &Outcome, fixed: Option<&str>) -> Failure {
    if outcome.written() > 0 {
        failure = failure.also(&format!("{} restored already", count(outcome.written())));
    }
    let again =
        fixed.map_or_else(|| "the same command again".to_owned(), |fixed| format!("the command again with {fixed}"));
    match failure.fix.clone().filter(|_| failure.exit != Exit::Interrupted) {
        Some(fix) => failure.fix((fix, format!("; to finish, run {again}"))),
        None => failure.fix(format!("to finish, run {again}")),
    }
}

/// When the backup among these places was written, unless a log has led to a later state. Without a label, the date
/// of the file counts. That of a copy may be newer, so its keys may only last longer.
pub fn saved_at_ms(frontend: &dyn Frontend, places: &[PathBuf], state_from: &str) -> Option<u64> {
    let has_state = |place: &&PathBuf| places.len() == 1 || place.display().to_string() == state_from;
    let file = places.iter().filter(has_state).find(|place| is_backup_file(place))?;
    if let Ok(Some(label)) = frontend.read_label(file) {
        return Some(label.saved_ms);
    }
    let changed = file.metadata().ok()?.modified().ok()?;
    u64::try_from(changed.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}

/// `1 key`, `2 keys`
pub fn count(keys: u64) -> String {
    if keys == 1 { "1 key".to_owned() } else { format!("{keys} keys") }
}

async fn leader_status(frontend: &dyn Frontend, client: &mut Client) -> Result<NodeStatus, Failure> {
    let reply = client.call(RequestBody::Status, Aim::Leader, frontend.timeout_or(REQUEST_TIMEOUT)).await;
    match reply.map_err(|error| errors::failure(WHAT, &error))?.answer {
        Answer::Status(status) => Ok(*status),
        _ => Err(errors::unexpected_answer(WHAT)),
    }
}

async fn settings(client: &mut Client, timeout: Duration) -> Result<Settings, Failure> {
    Ok(client.settings(timeout).await.map_err(|error| errors::failure(WHAT, &error))?.settings)
}

async fn ask(client: &mut Client, query: StoreQuery, timeout: Duration) -> Result<QueryResponse, Failure> {
    let found = client.query(query, Consistency::Linearizable, Index(0), timeout).await;
    found.map_err(|error| errors::failure(WHAT, &error))?.result.map_err(|error| store_errors::refused(WHAT, error))
}

/// The keys as they are now, with their leases.
async fn entries(
    client: &mut Client,
    keys: &KeyRange,
    reduce: impl Fn(Entry) -> Entry,
    timeout: Duration,
) -> Result<Vec<Entry>, Failure> {
    let mut listing = Listing::new(RangeQuery::new(keys.clone()), Consistency::Linearizable, Index(0));
    let mut found = Vec::new();
    while let Some(page) = listing.next(client, timeout).await.map_err(|error| store_errors::not_listed(WHAT, error))? {
        found.extend(page.range.entries.into_iter().map(&reduce));
    }
    Ok(found)
}

async fn leases(client: &mut Client, timeout: Duration) -> Result<BTreeMap<LeaseId, LeaseInfo>, Failure> {
    let (mut found, mut from) = (BTreeMap::new(), LeaseId(i64::MIN));
    loop {
        let query = StoreQuery::Leases { from, limit: u64::MAX, wants_keys: false };
        let QueryResponse::Leases { leases, more } = ask(client, query, timeout).await? else {
            return Err(errors::unexpected_answer(WHAT));
        };
        let next = leases.last().filter(|_| more).and_then(|last| last.id.0.checked_add(1));
        found.extend(leases.into_iter().map(|lease| (lease.id, lease)));
        let Some(next) = next else { return Ok(found) };
        from = LeaseId(next);
    }
}

/// The arguments of `Change::of`, which copies a value.
type PlannedWrite<'a> = (&'a KeyPlan, Option<LeaseId>);

/// The writes of a plan. Grants the leases that they need, and counts the keys that need no write.
async fn changes<'a>(
    client: &mut Client,
    plan: &'a [KeyPlan],
    outcome: &mut Outcome,
    timeout: Duration,
) -> Result<Vec<PlannedWrite<'a>>, Failure> {
    let (mut changes, mut new_leases) = (Vec::with_capacity(plan.len()), Vec::new());
    for key in plan {
        let lease = match key.action {
            Action::Put(LeasePlan::Existing(id) | LeasePlan::Kept(id)) => Some(id),
            Action::Put(LeasePlan::New { left_ms }) => {
                let id = random_lease_id();
                new_leases.push((id, left_ms));
                Some(id)
            }
            Action::Remove => None,
            _ => {
                outcome.count(key);
                continue;
            }
        };
        changes.push((key, lease));
    }
    for leases in new_leases.chunks(GRANTS_AT_ONCE) {
        grant(client, leases, timeout).await?;
    }
    Ok(changes)
}

/// Grants leases with these ids and TTLs. Waits for all answers even after a failure, so that no call stays open.
async fn grant(client: &mut Client, leases: &[(LeaseId, u64)], timeout: Duration) -> Result<(), Failure> {
    let requests: Vec<DataRequest> = leases.iter().map(|(id, ttl_ms)| DataRequest::grant_lease(*id, *ttl_ms)).collect();
    let deadline = Instant::now() + timeout;
    client.submit((0..).zip(&requests).map(|(token, request)| request.to_call(token, deadline)));
    let mut completions = Vec::with_capacity(requests.len());
    while completions.len() < requests.len() {
        client.completions(&mut completions).await;
    }
    completions.into_iter().try_for_each(|Completion { token, result }| {
        let reply = result.and_then(|reply| requests[token as usize].reply_kind().read(reply));
        let reply = reply.map_err(|error| errors::failure(WHAT, &error))?;
        match reply.result.map_err(|why| store_errors::not_done(WHAT, why))? {
            Done::LeaseGranted { .. } => Ok(()),
            _ => Err(errors::unexpected_answer(WHAT)),
        }
    })
}

/// Sends one transaction. A lease may have expired since the plan was made; its keys are then left out.
async fn send(
    frontend: &dyn Frontend,
    client: &mut Client,
    piece: &mut Piece,
    outcome: &mut Outcome,
) -> Result<(StoreResponse, Index), Failure> {
    let timeout = frontend.timeout_or(REQUEST_TIMEOUT);
    for _ in 0..ROUNDS_MAX {
        let answered = client.request(&StoreRequest::Txn(piece.txn()), timeout).await;
        let answered = answered.map_err(|error| errors::failure(WHAT, &error))?;
        match answered.result {
            Err(StoreError::LeaseNotFound) => {
                let living = leases(client, timeout).await?;
                outcome.expired += piece.retain_leases(|lease| living.contains_key(&lease));
            }
            result => return Ok((result.map_err(|error| store_errors::refused(WHAT, error))?, answered.revision)),
        }
    }
    Err(Failure::new(Code::ConditionFailed, "leases keep expiring during the restore").fix("restore smaller prefixes"))
}

/// Sends the changes; returns the keys of the groups that had no effect, because one of their keys was written.
async fn write(
    frontend: &dyn Frontend,
    client: &mut Client,
    changes: Vec<PlannedWrite<'_>>,
    bytes_max: u64,
    outcome: &mut Outcome,
) -> Result<BTreeSet<Vec<u8>>, Failure> {
    let changes = || changes.iter().map(|(key, lease)| Change::of(key, *lease));
    let progress = frontend.progress("restoring keys", pieces_of(changes(), bytes_max).map(|piece| piece.bytes).sum());
    let mut refused = BTreeSet::new();
    for mut piece in pieces_of(changes(), bytes_max) {
        let (response, revision) = send(frontend, client, &mut piece, outcome).await?;
        let StoreResponse::Txn(txn) = response else { return Err(errors::unexpected_answer(WHAT)) };
        progress(piece.bytes);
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

#[cfg(test)]
mod tests {
    use raftctl_inspect::moment::Numbering;

    use super::*;

    #[test]
    fn removals_need_a_confirmation_unless_they_undo_one_known_write() {
        let outcome = Outcome { removed: 2, ..Outcome::default() };
        let revision = |is_before| Some(Target::Revision { number: 7, numbering: Numbering::Index, is_before });
        assert_eq!(outcome.risk(true, false, revision(false)), Some(Risk::OnlyRemoves { removed: 2 }));
        assert_eq!(outcome.risk(true, false, revision(true)), None);
        assert_eq!(outcome.risk(false, false, None), None);
        assert_eq!(outcome.risk(true, true, revision(true)), Some(Risk::OtherCluster { changed: 0, removed: 2 }));
        assert_eq!(Outcome { put: 2, ..Outcome::default() }.risk(false, true, None), None);
    }

    #[test]
    fn an_interrupted_restore_to_a_time_is_finished_with_the_index_of_that_time() {
        let (outcome, fixed) = (Outcome { put: 2, ..Outcome::default() }, "--at index:7 instead of the time");
        let failure = unfinished(Failure::interrupted("the restore"), &outcome, Some(fixed));
        assert_eq!(failure.fix_text(), format!("to finish, run the command again with {fixed}"));
    }
}
