//! What the refusal of a store means, and what a user can do about it.

use std::time::Duration;

use hyper::StatusCode;
use hyper::header::DATE;
use jiff::fmt::rfc2822::DateTimeParser;
use serde::Deserialize;

use crate::StoreError;
use crate::client::Action;
use crate::connections::Failure;
use crate::http::Answer;
use crate::login::Login;
use crate::place::Cloud;

/// Difference between two clocks from which the stores accept no signature.
const CLOCK_SKEW_MAX: Duration = Duration::from_mins(15);

/// Longest part of a store's message that is reported, in characters.
const MESSAGE_MAX: usize = 400;

pub(crate) struct Refusal {
    answer: Answer,
    error: ErrorDocument,
    /// Where the credentials that were tried came from.
    sources: String,
}

/// All three clouds use this form.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ErrorDocument {
    code: String,
    message: String,
    region: Option<String>,
}

impl Refusal {
    pub(crate) fn new(answer: Answer, sources: String) -> Refusal {
        let text = String::from_utf8_lossy(&answer.body);
        let error = quick_xml::de::from_str(text.trim_start_matches('\u{feff}')).unwrap_or_default();
        Refusal { answer, error, sources }
    }

    pub(crate) fn status(&self) -> StatusCode {
        self.answer.status
    }

    pub(crate) fn is_absent(&self) -> bool {
        self.status() == StatusCode::NOT_FOUND && !self.lacks_bucket()
    }

    fn lacks_bucket(&self) -> bool {
        matches!(self.error.code.as_str(), "NoSuchBucket" | "ContainerNotFound")
    }

    pub(crate) fn is_denial(&self) -> bool {
        matches!(self.status(), StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) && !self.is_frozen()
    }

    fn is_frozen(&self) -> bool {
        matches!(self.error.code.as_str(), "InvalidObjectState" | "BlobArchived" | "BlobBeingRehydrated")
    }

    /// Whether the object is not the one that a write has expected.
    pub(crate) fn is_of_condition(&self) -> bool {
        self.status() == StatusCode::PRECONDITION_FAILED || self.error.code == "BlobAlreadyExists"
    }

    /// S3 has no code of its own for a missing checksum.
    pub(crate) fn may_demand_checksum(&self) -> bool {
        matches!(self.error.code.as_str(), "InvalidRequest" | "MissingContentMD5")
    }

    /// Whether the store wants the request again later. A conflict means that another write was under way.
    pub(crate) fn is_busy(&self) -> bool {
        let is_conflict = self.status() == StatusCode::CONFLICT && !self.error.code.starts_with("Blob");
        is_conflict || matches!(self.status().as_u16(), 408 | 429 | 500 | 502 | 503 | 504)
    }

    /// Some stores then only say that access is denied.
    fn is_clock_wrong(&self) -> bool {
        let date = self.answer.headers.get(DATE);
        let date = date.and_then(|date| DateTimeParser::new().parse_timestamp(date.as_bytes()).ok());
        date.is_some_and(|date| jiff::Timestamp::now().duration_since(date).unsigned_abs() >= CLOCK_SKEW_MAX)
    }

    /// The error, with the words of the store.
    pub(crate) fn cause(&self, cloud: &Cloud, action: Action<'_>) -> StoreError {
        let ErrorDocument { code, message, .. } = &self.error;
        let words = if code.is_empty() { self.answer.quoted() } else { format!("{code} {message}") };
        let first_line = words.lines().next().unwrap_or_default();
        let words: String = first_line.chars().filter(|one| !one.is_control()).take(MESSAGE_MAX).collect();
        let because = format!("{} {words}", self.status()).trim().to_owned();
        match self.fix(cloud, action) {
            Some(fix) => StoreError::Misconfigured { because, fix },
            None if self.is_denial() => StoreError::Refused(because),
            None => StoreError::Unusable(because),
        }
    }

    fn fix(&self, cloud: &Cloud, action: Action<'_>) -> Option<String> {
        let sources = &self.sources;
        let header = self.answer.headers.get("x-amz-bucket-region").and_then(|region| region.to_str().ok());
        let is_misdirected = self.status().is_redirection() || self.status() == StatusCode::BAD_REQUEST;
        let region = self.error.region.as_deref().or(header).filter(|_| is_misdirected);
        Some(match self.error.code.as_str() {
            code if code == "RequestTimeTooSkewed" || self.is_denial() && self.is_clock_wrong() => {
                "synchronise the clocks of this machine and of the store".to_owned()
            }
            _ if self.lacks_bucket() => "create the bucket, or correct its name in the address".to_owned(),
            _ if self.is_frozen() => {
                "the object is in cold storage: thaw it with the store's own tool, such as `aws s3api \
                restore-object`, and keep the lifecycle rule from moving objects within `backup.keep`"
                    .to_owned()
            }
            "ExpiredToken" | "InvalidToken" => {
                format!("renew the session token in {sources}, or use `auth=role`, whose credentials renew themselves")
            }
            "InvalidAccessKeyId" | "SignatureDoesNotMatch" => {
                format!(
                    "correct the access key in {sources}; `profile=NAME` in the address chooses a section of a file"
                )
            }
            "AuthenticationFailed" | "InvalidAuthenticationInfo" | "AuthenticationRequired" => {
                format!("correct or renew the credentials in {sources}")
            }
            "SecondLevelDomainForbidden" | "PathStyleDomainForbidden" | "VirtualHostDomainRequired" => {
                "add `style=host` to the address, which puts the bucket into the host name".to_owned()
            }
            "AuthorizationFailure" => {
                format!("let the network rules of the account admit this machine, and check {sources}")
            }
            "AccessDenied" | "AuthorizationPermissionMismatch" if region.is_none() => {
                format!("allow {}, for {sources}{}", rights(cloud, action), encryption_hint(cloud, action))
            }
            _ => format!("put `region={}` into the address", region?),
        })
    }
}

fn rights(cloud: &Cloud, action: Action<'_>) -> &'static str {
    match (cloud, action) {
        (Cloud::Google, _) => "the role Storage Object User on the bucket",
        (Cloud::Azure { .. }, _) => "the role Storage Blob Data Contributor on the container",
        // Without the second right, AWS answers 403 for an object that does not exist.
        (Cloud::S3(options), _) if options.reads_deleted => {
            "s3:GetObjectVersion, and s3:ListBucketVersions on the bucket"
        }
        (Cloud::S3(_), Action::Get(_) | Action::List(_)) => "s3:GetObject, and s3:ListBucket on the bucket",
        (Cloud::S3(_), Action::Put(..)) => "s3:PutObject and s3:GetObject",
        (Cloud::S3(_), Action::Delete) => "s3:DeleteObject",
    }
}

fn encryption_hint(cloud: &Cloud, action: Action<'_>) -> &'static str {
    match (cloud, action) {
        (Cloud::S3(options), Action::Put(..)) if options.sse.is_none() => {
            "; if the bucket's policy demands server-side encryption, add `sse=AES256` or `sse=aws:kms` to the address"
        }
        _ => "",
    }
}

/// The error for a login that gives no credentials.
pub(crate) fn no_credentials(login: &Login, error: &object_store::Error) -> StoreError {
    let cause = match (Failure::behind(error), error) {
        (Some(Failure::NoAnswer(cause @ StoreError::Misconfigured { .. })), _) => return cause,
        (Some(Failure::NoAnswer(cause)), _) => format!("the service for that {cause}"),
        (Some(refused), _) => refused.to_string(),
        (None, object_store::Error::Generic { source, .. }) => source.to_string(),
        (None, error) => error.to_string(),
    };
    let fix = "on your own computer, log in with the cloud's tool; on a server or in a pod, check its role or its key";
    StoreError::misconfigured(
        format!("there are no credentials from {}: {cause}", login.source),
        login.fix.unwrap_or(fix),
    )
}
