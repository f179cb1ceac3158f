//! Credentials that a command prints, such as the tool of a cloud after a login. It runs again before they expire.

use std::fmt;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use object_store::azure::AzureCredential;
use object_store::gcp::GcpCredential;
use serde::Deserialize;
use tokio::process::Command;
use tokio::sync::Mutex;

/// Time after which the command runs again at the latest. `gcloud` may print a token that has only a few minutes left.
const KEPT_MAX: Duration = Duration::from_mins(3);

/// Longest part of the command's complaint that is reported, in characters.
const COMPLAINT_MAX: usize = 400;

pub(crate) trait Printable: Sized + Send + Sync {
    /// The credentials, and the time for which they are still valid, if that is known.
    fn parse(output: &str) -> Option<(Self, Option<Duration>)>;
}

pub(crate) struct Printed<T> {
    words: Vec<String>,
    /// The last credentials, and until when they are used.
    last: Mutex<Option<(Arc<T>, Instant)>>,
}

/// The output of a `credential_process`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct OfProcess {
    access_key_id: String,
    secret_access_key: String,
    session_token: Option<String>,
    expiration: Option<String>,
}

impl Printable for AwsCredential {
    fn parse(output: &str) -> Option<(AwsCredential, Option<Duration>)> {
        let printed: OfProcess = serde_json::from_str(output).ok()?;
        let expires = printed.expiration.map(|text| text.parse::<jiff::Timestamp>()).transpose().ok()?;
        let left = expires.map(|at| at.duration_since(jiff::Timestamp::now()).try_into().unwrap_or_default());
        let OfProcess { access_key_id: key_id, secret_access_key: secret_key, session_token: token, .. } = printed;
        Some((AwsCredential { key_id, secret_key, token }, left))
    }
}

impl Printable for GcpCredential {
    fn parse(output: &str) -> Option<(GcpCredential, Option<Duration>)> {
        token_in(output).map(|bearer| (GcpCredential { bearer }, None))
    }
}

impl Printable for AzureCredential {
    fn parse(output: &str) -> Option<(AzureCredential, Option<Duration>)> {
        token_in(output).map(|token| (AzureCredential::BearerToken(token), None))
    }
}

fn token_in(output: &str) -> Option<String> {
    let token = output.trim();
    (!token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic())).then(|| token.to_owned())
}

impl<T: Printable> Printed<T> {
    pub(crate) fn new(words: &[String]) -> Arc<Printed<T>> {
        Arc::new(Printed { words: words.to_vec(), last: Mutex::default() })
    }

    /// An error never has the output, which may be a secret.
    async fn run(&self) -> Result<(T, Option<Duration>), String> {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).stdin(Stdio::null()).kill_on_drop(true);
        let output = command.output().await.map_err(|error| format!("cannot run {}: {error}", self.words[0]))?;
        if !output.status.success() {
            let words = String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
            let complaint: String = words.chars().take(COMPLAINT_MAX).collect();
            return Err(format!("the command has failed ({}): {complaint}", output.status));
        }
        T::parse(&String::from_utf8_lossy(&output.stdout)).ok_or_else(|| "the command prints no credentials".to_owned())
    }
}

#[async_trait::async_trait]
impl<T: Printable> CredentialProvider for Printed<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let mut last = self.last.lock().await;
        if let Some((credentials, _)) = last.as_ref().filter(|(_, until)| Instant::now() < *until) {
            return Ok(Arc::clone(credentials));
        }
        let failed = |because: String| object_store::Error::Generic { store: "login", source: because.into() };
        let (credentials, left) = self.run().await.map_err(failed)?;
        let until = Instant::now() + left.map_or(KEPT_MAX, |left| KEPT_MAX.min(left / 2));
        Ok(Arc::clone(&last.insert((Arc::new(credentials), until)).0))
    }
}

impl<T> fmt::Debug for Printed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Printed").finish_non_exhaustive()
    }
}
