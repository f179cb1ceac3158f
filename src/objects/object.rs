//! Objects that are written only if they are still as they were read, as the witness needs them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hyper::StatusCode;
use object_store::{PutMode, UpdateVersion};

use crate::client::{Action, Client, Purpose, Reply};
use crate::place::{Cloud, Place};
use crate::refusal::Refusal;
use crate::{ObjectVersion, StoreError};

/// The object at an address. A suffix names another one beside it.
#[derive(Clone, Debug)]
pub struct CloudObject {
    client: Arc<Client>,
    /// Whether the store was seen to match an `ETag` only without its quotes, as Ceph does.
    wants_bare_tags: Arc<AtomicBool>,
}

impl CloudObject {
    pub fn open(place: &Place) -> Result<CloudObject, StoreError> {
        Ok(CloudObject { client: Arc::new(Client::open(place, Purpose::Witness)?), wants_bare_tags: Arc::default() })
    }

    /// The time that the store wants between two changes of one object, if it has such a limit.
    pub fn change_interval(&self) -> Option<Duration> {
        matches!(self.client.place.cloud, Cloud::Google).then_some(Duration::from_secs(1))
    }

    /// Waits for the command that prints the credentials, if there is one.
    pub async fn log_in(&self) -> Result<(), StoreError> {
        self.client.await_login_command().await
    }

    pub async fn read(&self, suffix: &str) -> Result<Option<ObjectVersion>, StoreError> {
        match self.client.request(suffix, Action::Get(None)).await?.reply {
            Ok(Reply::Object(found)) if !found.mark.is_empty() => Ok(Some(found)),
            Ok(_) => Err(StoreError::Untrustworthy("it sends no ETag".to_owned())),
            Err(refusal) if refusal.is_absent() => Ok(None),
            Err(refusal) => Err(refusal.cause(&self.client.place.cloud, Action::Get(None))),
        }
    }

    /// Writes `text` if the object has the mark `old`, or does not exist if that is none. Returns whether it did.
    pub async fn swap(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, StoreError> {
        let Some(old) = old.filter(|_| matches!(self.client.place.cloud, Cloud::S3(_))) else {
            return self.put(suffix, old, text).await;
        };
        let bare = old.trim_matches('"');
        if bare == old || self.wants_bare_tags.load(Ordering::Relaxed) {
            return self.put(suffix, Some(bare), text).await;
        }
        if self.put(suffix, Some(old), text).await? {
            return Ok(true);
        }
        // A bare tag is not valid HTTP, and a store might ignore it. So only a store that has refused the right one gets it.
        if self.read(suffix).await?.is_none_or(|found| found.mark != old) {
            return Ok(false);
        }
        let is_written = self.put(suffix, Some(bare), text).await?;
        self.wants_bare_tags.fetch_or(is_written, Ordering::Relaxed);
        Ok(is_written)
    }

    pub async fn remove(&self, suffix: &str) -> Result<(), StoreError> {
        match self.client.request(suffix, Action::Delete).await?.reply {
            Err(refusal) if !refusal.is_absent() => Err(refusal.cause(&self.client.place.cloud, Action::Delete)),
            _ => Ok(()),
        }
    }

    async fn put(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, StoreError> {
        let mark = old.map(str::to_owned);
        let mode = if old.is_some() {
            PutMode::Update(UpdateVersion { e_tag: mark.clone(), version: mark })
        } else {
            PutMode::Create
        };
        let action = Action::Put(&Bytes::copy_from_slice(text.as_bytes()), &mode);
        let mut outcome = self.client.request(suffix, action).await?;
        if outcome.reply.as_ref().is_err_and(Refusal::may_demand_checksum) && !outcome.may_be_done {
            self.client.send_checksums();
            outcome = self.client.request(suffix, action).await?;
        }
        let Err(refusal) = outcome.reply else { return Ok(true) };
        match refusal.status() {
            // The condition may have failed because of this writer's own earlier attempt.
            _ if refusal.is_of_condition() && outcome.may_be_done => {
                Ok(self.read(suffix).await?.is_some_and(|found| found.text == text.as_bytes()))
            }
            _ if refusal.is_of_condition() || refusal.is_absent() => Ok(false),
            StatusCode::CONFLICT if refusal.is_busy() => Ok(false),
            // Google also gives this answer to the losers of a race.
            StatusCode::TOO_MANY_REQUESTS => match self.read(suffix).await? {
                Some(found) if Some(found.mark.trim_matches('"')) != old.map(|old| old.trim_matches('"')) => {
                    Ok(outcome.may_be_done && found.text == text.as_bytes())
                }
                _ => Err(refusal.cause(&self.client.place.cloud, action)),
            },
            StatusCode::NOT_IMPLEMENTED => {
                Err(StoreError::Untrustworthy("it does not support conditional writes".to_owned()))
            }
            _ => Err(refusal.cause(&self.client.place.cloud, action)),
        }
    }
}
