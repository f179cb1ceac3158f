//! The same S3 client for a folder with many objects, as the continuous backup needs it.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;

use super::{Action, Answer, Proxy, S3, S3Place, StoreError, access_keys, element, is_absent, is_busy};
use crate::credentials::count_access_keys;
use crate::{address, within};

/// Time for a request without content, and the slowest transfer that still succeeds.
const TIME_MAX: Duration = Duration::from_secs(10);
const BYTES_PER_SECOND_MIN: u64 = 32 << 10;

/// The usual size of a page of a list.
const PAGE_BYTES: u64 = 512 << 10;

/// Pauses before a request is repeated whose connection has failed.
const PAUSES_MS: [u64; 2] = [100, 1_000];

/// Number of requests that a patient client repeats while the store is busy. Each takes about three seconds.
const BUSY_REPEATS: u32 = 10;

/// An address such as `s3://BUCKET/FOLDER?region=REGION`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct S3Folder(S3Place);

/// Names are relative to the folder. Each request reads the credentials again.
#[derive(Debug)]
pub struct S3Objects {
    client: S3,
    /// How many more requests are repeated although the store was busy for all their usual attempts.
    repeats_left: AtomicU32,
}

impl S3Folder {
    /// Parses what follows `s3:`. An error does not repeat the text, which may contain a password.
    pub fn parse(rest: &str) -> Result<S3Folder, String> {
        let mut place = address::s3(rest)?;
        place.key = format!("{}/", place.key.trim_end_matches('/'));
        Ok(S3Folder(place))
    }

    pub fn credentials_file(&self) -> Option<&Path> {
        self.0.credentials.as_deref()
    }

    pub fn ca_file(&self) -> Option<&Path> {
        self.0.tls.authorities.as_deref()
    }

    /// Uses copies of the files that the address names. A copy of the credentials has only the chosen profile.
    pub fn use_copies(&mut self, credentials: Option<PathBuf>, ca: Option<PathBuf>) {
        if credentials.is_some() {
            (self.0.credentials, self.0.profile) = (credentials, None);
        }
        self.0.tls.authorities = ca.or(self.0.tls.authorities.take());
    }

    /// The text for a copy of the credentials. Other profiles in the file stay on this machine.
    pub fn chosen_credentials(&self) -> Result<Option<String>, StoreError> {
        let Some(file) = self.credentials_file() else { return Ok(None) };
        if self.0.profile.is_none() && count_access_keys(file)? > 1 {
            return Err(StoreError::Misconfigured {
                because: format!("{} has several access keys, and only one may be copied", file.display()),
                fix: "choose one with `profile=NAME` in the address".to_owned(),
            });
        }
        let key = &access_keys(Some(file), self.0.profile.as_deref())?[0];
        let (id, secret) = (key.credentials.key(), key.credentials.secret());
        let mut text = format!("[default]\naws_access_key_id = {id}\naws_secret_access_key = {secret}\n");
        text.extend(key.credentials.token().map(|token| format!("aws_session_token = {token}\n")));
        Ok(Some(text))
    }

    /// Sends no request yet. No object that is read may exceed `bytes_max`.
    pub fn open(&self, bytes_max: usize) -> Result<S3Objects, StoreError> {
        let client = S3::open(&self.0)?;
        let host = self.0.bucket.base_url().host_str().filter(|_| client.tls.is_some());
        let proxy = host.map(Proxy::from_environment).transpose()?.flatten();
        let client = S3 { proxy, answer_bytes_max: bytes_max, ..client };
        Ok(S3Objects { client, repeats_left: AtomicU32::new(0) })
    }
}

impl S3Objects {
    /// Waits up to half a minute in all for a busy store. That suits a command, which would have to begin again.
    pub fn be_patient(&self) {
        self.repeats_left.store(BUSY_REPEATS, Ordering::Relaxed);
    }

    pub async fn get(&self, name: &str, expected_bytes: u64) -> Result<Option<Vec<u8>>, StoreError> {
        let answer = self.request(name, Action::Get, expected_bytes).await?;
        Ok(answer.status.is_success().then(|| answer.body.into()))
    }

    pub async fn put(&self, name: &str, content: Vec<u8>) -> Result<(), StoreError> {
        let bytes = content.len() as u64;
        self.request(name, Action::Upload(&Bytes::from(content)), bytes).await.map(drop)
    }

    pub async fn delete(&self, name: &str) -> Result<(), StoreError> {
        within(TIME_MAX, self.client.remove(name)).await
    }

    /// One page of the objects and folders in `folder`, which is empty or ends with `/`, and the token of the next page.
    pub async fn list(&self, folder: &str, token: Option<&str>) -> Result<(Vec<String>, Option<String>), StoreError> {
        self.page(folder, token.map(|token| ("continuation-token", token))).await
    }

    /// As the first page of `list`, without the names up to `after`. A store may ignore that.
    pub async fn list_after(&self, folder: &str, after: &str) -> Result<(Vec<String>, Option<String>), StoreError> {
        let key = format!("{}{folder}{after}", self.client.place.key);
        self.page(folder, Some(("start-after", &key))).await
    }

    async fn page(
        &self,
        folder: &str,
        start: Option<(&str, &str)>,
    ) -> Result<(Vec<String>, Option<String>), StoreError> {
        let answer = self.request(folder, Action::List(start), PAGE_BYTES).await?;
        let token = start.filter(|(parameter, _)| *parameter == "continuation-token").map(|(_, token)| token);
        let text = String::from_utf8_lossy(&answer.body);
        let is_truncated = element(&answer, "IsTruncated").as_deref() == Some("true");
        let next =
            element(&answer, "NextContinuationToken").filter(|_| is_truncated).map(|next| next.replace("&amp;", "&"));
        if !text.contains("</ListBucketResult>") || is_truncated && (next.is_none() || next.as_deref() == token) {
            return Err(StoreError::Unusable("its list of objects is incomplete".to_owned()));
        }
        let folders = text.split("<CommonPrefixes>").skip(1).filter_map(|rest| Some(rest.split_once("<Prefix>")?.1));
        let name = |rest: &str| Some(rest.split_once('<')?.0.trim_end_matches('/').rsplit('/').next()?.to_owned());
        Ok((text.split("<Key>").skip(1).chain(folders).filter_map(name).collect(), next))
    }

    async fn request(&self, name: &str, action: Action<'_>, bytes: u64) -> Result<Answer, StoreError> {
        let transfer = Duration::from_secs(bytes.min(self.client.answer_bytes_max as u64) / BYTES_PER_SECOND_MIN);
        let mut pauses = PAUSES_MS.into_iter();
        let outcome = loop {
            match (within(TIME_MAX + transfer, self.client.request(name, action)).await, pauses.next()) {
                (Err(StoreError::Unreachable(_)), Some(pause_ms)) => {
                    tokio::time::sleep(Duration::from_millis(pause_ms)).await
                }
                (Ok(outcome), _) if is_busy(&outcome.answer) && self.takes_repeat() => {}
                (outcome, _) => break outcome?,
            }
        };
        if outcome.answer.status.is_success() || matches!(action, Action::Get) && is_absent(&outcome.answer) {
            return Ok(outcome.answer);
        }
        match outcome.cause(action) {
            StoreError::Unusable(because) if is_busy(&outcome.answer) => {
                let fix = "try again later, because the store may be busy; otherwise check its free space and its log";
                Err(StoreError::Misconfigured { because, fix: fix.to_owned() })
            }
            cause => Err(cause),
        }
    }

    fn takes_repeat(&self) -> bool {
        let left = self.repeats_left.load(Ordering::Relaxed);
        self.repeats_left.store(left.saturating_sub(1), Ordering::Relaxed);
        left > 0
    }
}
