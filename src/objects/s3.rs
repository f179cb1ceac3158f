//! A client of S3-compatible stores. `S3` writes one object only if its `ETag` is still the one that was read, and
//! `S3Objects` works on a folder.

mod folder;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{DATE, ETAG, HOST, IF_MATCH, IF_NONE_MATCH};
use hyper::{Method, Request, StatusCode};
use jiff::fmt::rfc2822::DateTimeParser;
use ring::digest::{SHA256, digest};
use rustls::ClientConfig;
use rusty_s3::actions::{DeleteObject, GetObject, PutObject};
use rusty_s3::{Bucket, Credentials, S3Action};
use tokio::time::sleep;
use url::Url;

use crate::credentials::access_keys;
use crate::http::{ANSWER_BYTES_MAX, Answer, TlsFiles, send_through};
use crate::proxy::Proxy;
use crate::{ObjectVersion, StoreError, on_own_thread};

pub use folder::{S3Folder, S3Objects};

/// Lifetime of a signature. AWS allows the same difference for a clock that is ahead.
const SIGNATURE_TIME: Duration = Duration::from_secs(900);

const CHECKSUM: &str = "x-amz-checksum-sha256";

/// Least pauses before a request is repeated. R2 takes one write a second to each object.
const PAUSES_MS: [u64; 4] = [100, 400, 600, 1_500];

/// The part of an address that concerns S3.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct S3Place {
    pub bucket: Bucket,
    pub key: String,
    /// File with an access key; without one, the environment has it.
    pub credentials: Option<PathBuf>,
    /// Section of that file.
    pub profile: Option<String>,
    pub tls: TlsFiles,
}

#[derive(Clone, Debug)]
pub struct S3 {
    place: S3Place,
    tls: Option<Arc<ClientConfig>>,
    /// Whether the store was seen to match an `ETag` only without its quotes, as Ceph does.
    wants_bare_tags: Arc<AtomicBool>,
    proxy: Option<Proxy>,
    answer_bytes_max: usize,
}

/// A request for one object.
#[derive(Clone, Copy)]
enum Action<'a> {
    Get,
    /// Writes a text if the object has this `ETag`, or does not exist if that is none.
    Put(Option<&'a str>, &'a str),
    Delete,
    /// Writes without a condition.
    Upload(&'a Bytes),
    /// Lists the names in a folder. The parameter, with its value, says where the list begins.
    List(Option<(&'a str, &'a str)>),
}

/// The last answer to a request.
struct Outcome {
    answer: Answer,
    /// An earlier attempt has failed in a way that may still have changed the object.
    may_be_done: bool,
    /// Where the access keys that were tried came from.
    sources: String,
}

impl S3 {
    pub fn open(place: &S3Place) -> Result<S3, StoreError> {
        let is_encrypted = place.bucket.base_url().scheme() == "https";
        let tls = is_encrypted.then(|| place.tls.load()).transpose()?;
        Ok(S3 {
            tls,
            place: place.clone(),
            wants_bare_tags: Arc::default(),
            proxy: None,
            answer_bytes_max: ANSWER_BYTES_MAX,
        })
    }

    pub async fn read(&self, suffix: &str) -> Result<Option<ObjectVersion>, StoreError> {
        let outcome = self.request(suffix, Action::Get).await?;
        let answer = &outcome.answer;
        match answer.status {
            StatusCode::OK => {}
            _ if is_absent(answer) => return Ok(None),
            _ => return Err(outcome.cause(Action::Get)),
        }
        let mark = answer.headers.get(ETAG).and_then(|mark| mark.to_str().ok()).map(str::to_owned);
        let mark = mark.ok_or_else(|| StoreError::Untrustworthy("it sends no ETag".to_owned()))?;
        Ok(Some(ObjectVersion { mark, text: answer.body.to_vec() }))
    }

    pub async fn swap(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, StoreError> {
        let Some(old) = old else { return self.put(suffix, None, text).await };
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
        let outcome = self.request(suffix, Action::Delete).await?;
        match outcome.answer.status {
            status if status.is_success() || status == StatusCode::NOT_FOUND => Ok(()),
            _ => Err(outcome.cause(Action::Delete)),
        }
    }

    async fn put(&self, suffix: &str, old: Option<&str>, text: &str) -> Result<bool, StoreError> {
        let action = Action::Put(old, text);
        let outcome = self.request(suffix, action).await?;
        match outcome.answer.status {
            status if status.is_success() => Ok(true),
            // The condition may have failed because of this writer's own earlier attempt.
            StatusCode::PRECONDITION_FAILED if outcome.may_be_done => {
                Ok(self.read(suffix).await?.is_some_and(|found| found.text == text.as_bytes()))
            }
            StatusCode::PRECONDITION_FAILED | StatusCode::CONFLICT => Ok(false),
            _ if is_absent(&outcome.answer) => Ok(false),
            StatusCode::NOT_IMPLEMENTED => {
                Err(StoreError::Untrustworthy("it does not support conditional writes".to_owned()))
            }
            _ => Err(outcome.cause(action)),
        }
    }

    /// Sends a request, and repeats it while the store is busy, or with the next access key if it refuses one. That is
    /// safe because each write has a condition, or may be repeated.
    async fn request(&self, suffix: &str, action: Action<'_>) -> Result<Outcome, StoreError> {
        // The file may have changed since the last request.
        let (file, profile) = (self.place.credentials.clone(), self.place.profile.clone());
        let keys = on_own_thread(move || access_keys(file.as_deref(), profile.as_deref())).await??;
        let name = format!("{}{suffix}", self.place.key);
        let (mut at, mut pauses, mut may_be_done) = (0, PAUSES_MS.into_iter(), false);
        loop {
            let answer = self.send(&name, &keys[at].credentials, action).await?;
            if is_refusal(&answer) && at + 1 < keys.len() {
                at += 1;
            } else if is_busy(&answer)
                && let Some(pause_ms) = pauses.next()
            {
                may_be_done |= answer.status.is_server_error();
                // Writers that have collided must not do so again.
                sleep(Duration::from_millis(pause_ms + rand::random_range(0..pause_ms / 4))).await;
            } else {
                let sources: Vec<&str> = keys[..=at].iter().map(|key| key.source.as_str()).collect();
                return Ok(Outcome { answer, may_be_done, sources: sources.join(" and ") });
            }
        }
    }

    async fn send(&self, name: &str, credentials: &Credentials, action: Action<'_>) -> Result<Answer, StoreError> {
        let (bucket, credentials) = (&self.place.bucket, Some(credentials));
        let request = Request::builder();
        let (url, request, text): (Url, _, _) = match action {
            Action::Get => {
                (GetObject::new(bucket, credentials, name).sign(SIGNATURE_TIME), request.method(Method::GET), "")
            }
            Action::Delete => {
                (DeleteObject::new(bucket, credentials, name).sign(SIGNATURE_TIME), request.method(Method::DELETE), "")
            }
            Action::Upload(content) => {
                // A bucket with Object Lock refuses an upload without a checksum.
                let checksum = BASE64_STANDARD.encode(digest(&SHA256, content));
                let mut put = PutObject::new(bucket, credentials, name);
                put.headers_mut().insert(CHECKSUM, checksum.clone());
                (put.sign(SIGNATURE_TIME), request.method(Method::PUT).header(CHECKSUM, checksum), "")
            }
            Action::List(start) => {
                // The library's own action for this needs an XML parser.
                let mut list = GetObject::new(bucket, credentials, "");
                let query = [("list-type", "2"), ("delimiter", "/"), ("prefix", name)];
                for (key, value) in query.into_iter().chain(start) {
                    list.query_mut().insert(key, value);
                }
                (list.sign(SIGNATURE_TIME), request.method(Method::GET), "")
            }
            Action::Put(old, text) => {
                let (condition, value) = old.map_or((IF_NONE_MATCH, "*"), |old| (IF_MATCH, old));
                let mut put = PutObject::new(bucket, credentials, name);
                put.headers_mut().insert(condition.to_string(), value);
                (put.sign(SIGNATURE_TIME), request.method(Method::PUT).header(condition, value), text)
            }
        };
        let unusable = |what: &str| StoreError::Unusable(format!("{what} in its address"));
        let host = url.host_str().ok_or_else(|| unusable("no host"))?;
        let port = url.port_or_known_default().ok_or_else(|| unusable("no port"))?;
        let header = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let target = &url[url::Position::BeforePath..url::Position::AfterQuery];
        let body = Full::new(if let Action::Upload(bytes) = action {
            bytes.clone()
        } else {
            Bytes::copy_from_slice(text.as_bytes())
        });
        let request = request.header(HOST, header).uri(target).body(body);
        let request = request.map_err(|error| StoreError::Unusable(error.to_string()))?;
        send_through(self.proxy.as_ref(), &format!("{host}:{port}"), self.tls.as_ref(), request, self.answer_bytes_max)
            .await
    }
}

impl Outcome {
    /// What an answer that reports an error means, with the words of the store.
    fn cause(&self, action: Action<'_>) -> StoreError {
        let Outcome { answer, sources, .. } = self;
        let code = element(answer, "Code");
        let words = match &code {
            Some(code) => format!("{code} {}", element(answer, "Message").unwrap_or_default()),
            None => answer.quoted(),
        };
        let because = format!("{} {words}", answer.status).trim().to_owned();
        let header = answer.headers.get("x-amz-bucket-region").and_then(|region| region.to_str().ok());
        let region = element(answer, "Region").or(header.map(str::to_owned));
        let fix = match (code.as_deref().unwrap_or_default(), region) {
            (code, _) if code == "RequestTimeTooSkewed" || is_refusal(answer) && is_clock_wrong(answer) => {
                "synchronise the clocks of this machine and of the store".to_owned()
            }
            ("NoSuchBucket", _) => "create the bucket, or correct its name in the address".to_owned(),
            ("ExpiredToken" | "InvalidToken", _) => {
                format!("renew the session token in {sources}, or use an access key that does not expire")
            }
            ("InvalidAccessKeyId" | "SignatureDoesNotMatch", _) => {
                format!(
                    "correct the access key in {sources}; `profile=NAME` in the address chooses a section of a file"
                )
            }
            (_, Some(region)) if answer.status.is_redirection() || answer.status == StatusCode::BAD_REQUEST => {
                format!("put `region={region}` into the address")
            }
            ("AccessDenied", _) => {
                let rights = match action {
                    // Without the second right, AWS answers 403 for an object that does not exist.
                    Action::Get | Action::List(_) => "s3:GetObject, and s3:ListBucket on the bucket",
                    Action::Put(..) | Action::Upload(_) => "s3:PutObject and s3:GetObject",
                    Action::Delete => "s3:DeleteObject",
                };
                format!("allow {rights}, for the access key in {sources}")
            }
            _ if is_refusal(answer) => return StoreError::Refused(because),
            _ => return StoreError::Unusable(because),
        };
        StoreError::Misconfigured { because, fix }
    }
}

fn is_absent(answer: &Answer) -> bool {
    answer.status == StatusCode::NOT_FOUND && element(answer, "Code").is_none_or(|code| code != "NoSuchBucket")
}

fn is_refusal(answer: &Answer) -> bool {
    matches!(answer.status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)
}

/// Whether the store wants the request again later. A conflict means that another write was under way.
fn is_busy(answer: &Answer) -> bool {
    matches!(answer.status.as_u16(), 408 | 409 | 429 | 500 | 502 | 503 | 504)
}

/// Whether the store's clock is so far from this one that it takes no signature. Its code is then only `AccessDenied`.
fn is_clock_wrong(answer: &Answer) -> bool {
    let date = answer.headers.get(DATE).and_then(|date| DateTimeParser::new().parse_timestamp(date.as_bytes()).ok());
    date.is_some_and(|date| jiff::Timestamp::now().duration_since(date).unsigned_abs() >= SIGNATURE_TIME)
}

/// The text of the first element with this name in an error of S3.
fn element(answer: &Answer, name: &str) -> Option<String> {
    let text = String::from_utf8_lossy(&answer.body);
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0.chars().filter(|one| !one.is_control()).collect())
}
