//! Ranges of keys, earlier states, leases and locks.

use std::time::Duration;

use raftctl_cli_shared::connection::background_locks::LockEnd;
use raftctl_cli_shared::connection::requests::leases::LeaseView;
use raftctl_cli_shared::connection::store;
use raftctl_client::{ClientError, DataRequest, Done, LOCK_TTL_MIN, LockError, LockOptions, random_lease_id};
use raftctl_diagnostic::Code;
use raftctl_kv::codec::text::values::{as_text, mark_base64};
use raftctl_kv::state_machine::{KeyRange, LeaseId, Operation, Order, RangeQuery, StoreError};
use raftctl_raft::Index;
use serde_json::{Value, json};

use super::{AnswerFields, Fields, PipeRequest, add_texts, refusal};

/// Fields of a scan that need a query.
const QUERY_FIELDS: [&str; 7] = ["from", "to", "sort", "reverse", "count_only", "at", "skip"];

impl Fields {
    /// Deletes one key, or a range of them.
    pub(super) fn delete(&mut self) -> Result<PipeRequest, String> {
        if self.fields.contains_key("key") {
            return self.write(|_| Ok(Operation::Delete));
        }
        let keys = match self.optional_bytes("prefix")? {
            Some(prefix) if prefix.is_empty() => {
                return Err("an empty `prefix` would delete every key; use \"from\":\"\" for that".to_owned());
            }
            Some(prefix) => KeyRange::prefix(prefix),
            None => {
                let from = self.optional_bytes("from")?.ok_or("delete needs `key`, `prefix` or `from`")?;
                // A range in a request cannot contain the empty key, so this one begins with the key after it.
                let from = if from.is_empty() { vec![0] } else { from };
                store::keys_between(from, self.optional_bytes("to")?)?
            }
        };
        Ok(DataRequest::delete_range(keys).into())
    }

    /// Puts a key. With `lease`, the key is deleted together with others.
    pub(super) fn put(&mut self) -> Result<PipeRequest, String> {
        let Some(lease) = self.lease_id()? else {
            return self.leased(|fields| Ok(Operation::Put { value: fields.bytes("value")? }));
        };
        Ok(DataRequest::put_with_lease(self.bytes("key")?, self.bytes("value")?, lease).into())
    }

    /// A scan that needs a query; none if pages of keys in their order are enough.
    pub(super) fn range(&mut self) -> Result<Option<PipeRequest>, String> {
        if !QUERY_FIELDS.iter().any(|name| self.fields.contains_key(*name)) {
            return Ok(None);
        }
        let keys = match self.optional_bytes("prefix")? {
            Some(prefix) => KeyRange::listing(prefix),
            None => {
                let from = self.optional_bytes("from")?.unwrap_or_default();
                store::keys_between(from, self.optional_bytes("to")?)?
            }
        };
        let mut query = RangeQuery::new(keys);
        query.order = self
            .text_field("sort")?
            .map_or(Ok(Order::Key), |word| store::order(&word).map_err(|why| format!("`sort` {why}")))?;
        (query.descending, query.keys_only) = (self.flag("reverse")?, self.flag("keys_only")?);
        (query.count_only, query.limit) = (self.flag("count_only")?, self.number("limit")?.unwrap_or(0));
        query.revision = self.number("at")?.unwrap_or(0);
        if let Some(after) = self.optional_bytes("after")? {
            if query.order != Order::Key {
                return Err("`after` needs the order of the keys; use `skip` with this `sort`".to_owned());
            }
            query.continue_after(&after);
        }
        let skip = self.number("skip")?.unwrap_or(0);
        let hides_values = query.keys_only;
        let request = self.read(DataRequest::range(query, skip))?;
        Ok(Some(PipeRequest::Data { request, hides_values }))
    }

    /// The value of a key at an earlier revision; none if the newest one is wanted.
    pub(super) fn old_value(&mut self) -> Result<Option<PipeRequest>, String> {
        let Some(revision) = self.number("at")?.filter(|revision| *revision > 0) else { return Ok(None) };
        let request = DataRequest::get_at(self.bytes("key")?, revision);
        Ok(Some(self.read(request)?.into()))
    }

    pub(super) fn grant(&mut self) -> Result<PipeRequest, String> {
        let id = self.lease_id()?.unwrap_or_else(random_lease_id);
        let ttl_ms = self.number("ttl_ms")?.ok_or("`ttl_ms` is missing")?;
        Ok(DataRequest::grant_lease(id, ttl_ms).into())
    }

    pub(super) fn renew(&mut self) -> Result<PipeRequest, String> {
        let id = self.lease_id()?.ok_or("`lease` is missing")?;
        Ok(DataRequest::renew_leases(vec![id]).into())
    }

    pub(super) fn revoke(&mut self) -> Result<PipeRequest, String> {
        Ok(DataRequest::revoke_lease(self.lease_id()?.ok_or("`lease` is missing")?).into())
    }

    /// One lease with its keys, or all leases after one.
    pub(super) fn leases(&mut self) -> Result<PipeRequest, String> {
        let after = self.text_field("after")?.map(|text| store::lease_id(&text)).transpose()?;
        let only = self.lease_id()?;
        Ok(match (only, after) {
            (Some(id), None) => DataRequest::lease(id),
            (None, None) => DataRequest::leases(LeaseId(i64::MIN)),
            (None, Some(LeaseId(after))) => DataRequest::leases(LeaseId(after.saturating_add(1))),
            (Some(_), Some(_)) => return Err("leases takes either `lease` or `after`, not both".to_owned()),
        }
        .into())
    }

    pub(super) fn lock(&mut self) -> Result<PipeRequest, String> {
        let mut options = LockOptions::new(self.bytes("name")?);
        options.value = self.optional_bytes("value")?.unwrap_or_default();
        if let Some(ttl_ms) = self.number("ttl_ms")? {
            options.ttl = Duration::from_millis(ttl_ms);
        }
        match options.ttl < LOCK_TTL_MIN {
            true => Err(format!("`ttl_ms` must be at least {}", LOCK_TTL_MIN.as_millis())),
            false => Ok(PipeRequest::Lock(options)),
        }
    }

    pub(super) fn holder(&mut self) -> Result<PipeRequest, String> {
        let request = DataRequest::lock_holder(&self.bytes("name")?);
        Ok(self.read(request)?.into())
    }

    fn lease_id(&mut self) -> Result<Option<LeaseId>, String> {
        let id = self.text_field("lease")?.map(|text| store::lease_id(&text)).transpose();
        id.map_err(|why| format!("`lease` {why}"))
    }
}

/// The answer to a request about leases and locks.
pub(super) fn add_result(fields: &mut AnswerFields, done: Done, base64: bool) -> Option<()> {
    match done {
        Done::LeaseGranted { id, ttl_ms } => {
            fields.extend([("lease", store::lease_text(id).into()), ("ttl_ms", ttl_ms.into())]);
        }
        Done::LeasesRenewed { ttls_ms } => {
            let ttl_ms = ttls_ms.first().copied().unwrap_or_default();
            fields.extend([("found", (ttl_ms > 0).into()), ("ttl_ms", ttl_ms.into())]);
        }
        Done::Leases { leases, more } => {
            let views: Vec<LeaseView> = leases.iter().map(|lease| LeaseView::of(lease, false)).collect();
            fields.extend([("leases", json!(views)), ("more", more.into())]);
        }
        Done::Lease(lease) => {
            let views: Vec<LeaseView> = lease.iter().map(|lease| LeaseView::of(lease, true)).collect();
            fields.extend([("leases", json!(views)), ("more", false.into())]);
        }
        Done::LockHolder(Some(holder)) => {
            let lease = store::lease_text(holder.lease);
            fields.extend([("found", true.into()), ("token", holder.token.0.into()), ("lease", lease.into())]);
            add_texts(fields, ["key", "value"], [&holder.key, &holder.value], base64);
        }
        _ => return None,
    }
    Some(())
}

pub(super) fn refused(id: &Value, error: StoreError) -> Value {
    let message = error.to_string();
    match error {
        StoreError::LeaseNotFound => refusal(id, "condition", Code::UnknownLease, &message, false),
        StoreError::LeaseExists | StoreError::KeyNotFound => {
            refusal(id, "condition", Code::ConditionFailed, &message, false)
        }
        StoreError::Compacted { oldest } => {
            let mut answer = refusal(id, "compacted", Code::Compacted, &message, false);
            answer["oldest"] = json!(oldest);
            answer
        }
        StoreError::ValueTooLarge { .. } | StoreError::ResponseTooLarge { .. } => {
            refusal(id, "too_large", Code::TooLarge, &message, false)
        }
        _ => refusal(id, "invalid", Code::InvalidRequest, &message, false),
    }
}

/// The answer to `lock` once the lock is held.
pub(crate) fn locked(id: &Value, key: &[u8], token: Index, lease: LeaseId, base64: bool) -> Value {
    let (mut texts, base64) = as_text(&[key], base64);
    let mut answer = json!({"id": id, "ok": true, "token": token.0, "lease": store::lease_text(lease)});
    answer["key"] = json!(texts.pop());
    mark_base64(&mut answer, base64);
    answer
}

/// The last line about a lock. `was_held`: the request has been answered already.
pub(crate) fn unlocked(id: &Value, end: LockEnd, was_held: bool) -> Value {
    match (end, was_held) {
        (LockEnd::Released, true) => json!({"id": id, "end": "cancelled"}),
        (LockEnd::Released, false) => super::failed(id, &ClientError::Unavailable(raftctl_client::Cause::Cancelled)),
        (LockEnd::NotFree(obstacle), _) => {
            let why = obstacle.map_or_else(String::new, |obstacle| format!(": {obstacle}"));
            refusal(id, "unavailable", Code::LockTimeout, &format!("the lock was not free in time{why}"), true)
        }
        (LockEnd::Lost(error), true) => {
            let mut last = refusal(id, "condition", Code::LockLost, &format!("the lock was lost: {error}"), false);
            last["end"] = json!("lost");
            last
        }
        (LockEnd::Lost(LockError::Client(error)), false) => super::failed(id, &error),
        (LockEnd::Lost(LockError::Store(error)), false) => refused(id, error),
        (LockEnd::Lost(error), false) => refusal(id, "unavailable", Code::LockLost, &error.to_string(), true),
    }
}
