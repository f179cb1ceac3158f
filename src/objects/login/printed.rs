//! Credentials that a command prints, such as the tool of a cloud after a login. It runs again before they expire.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use object_store::azure::AzureCredential;
use object_store::gcp::GcpCredential;
use serde::Deserialize;

use super::command;

/// Time for which a token is used. `gcloud` may print one that has only a few minutes left.
const TOKEN_KEPT: Duration = Duration::from_mins(3);

/// Time for which an access key without an expiry is used. Somebody may have replaced it by then.
const KEY_KEPT: Duration = Duration::from_hours(1);

/// Time before their expiry at which credentials are renewed, unless that is more than half of what they have left.
const RENEWAL_MARGIN: Duration = Duration::from_mins(5);

pub(crate) trait Printable: Sized + Send + Sync {
    /// The credentials, and the time for which they are used.
    fn parse(output: &str) -> Option<(Self, Duration)>;
}

pub(crate) struct Printed<T> {
    words: Vec<String>,
    credentials: PhantomData<T>,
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
    fn parse(output: &str) -> Option<(AwsCredential, Duration)> {
        let printed: OfProcess = serde_json::from_str(output).ok()?;
        let expires = printed.expiration.map(|text| text.parse::<jiff::Timestamp>()).transpose().ok()?;
        let left = expires.map(|at| at.duration_since(jiff::Timestamp::now()).try_into().unwrap_or_default());
        let kept = left.map_or(KEY_KEPT, |left: Duration| left - RENEWAL_MARGIN.min(left / 2));
        let OfProcess { access_key_id: key_id, secret_access_key: secret_key, session_token: token, .. } = printed;
        Some((AwsCredential { key_id, secret_key, token }, kept))
    }
}

impl Printable for GcpCredential {
    fn parse(output: &str) -> Option<(GcpCredential, Duration)> {
        token_in(output).map(|bearer| (GcpCredential { bearer }, TOKEN_KEPT))
    }
}

impl Printable for AzureCredential {
    fn parse(output: &str) -> Option<(AzureCredential, Duration)> {
        token_in(output).map(|token| (AzureCredential::BearerToken(token), TOKEN_KEPT))
    }
}

fn token_in(output: &str) -> Option<String> {
    let token = output.trim();
    (!token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic())).then(|| token.to_owned())
}

impl<T: Printable> Printed<T> {
    pub(crate) fn new(words: &[String]) -> Arc<Printed<T>> {
        Arc::new(Printed { words: words.to_vec(), credentials: PhantomData })
    }
}

#[async_trait::async_trait]
impl<T: Printable> CredentialProvider for Printed<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let failed = |because: String| object_store::Error::Generic { store: "login", source: because.into() };
        let kept_for = |output: &str| T::parse(output).map(|(_, time)| time).unwrap_or_default();
        let output = command::output(&self.words, kept_for).await.map_err(failed)?;
        let (credentials, _) =
            T::parse(&output).ok_or_else(|| failed("the command prints no credentials".to_owned()))?;
        Ok(Arc::new(credentials))
    }
}

impl<T> fmt::Debug for Printed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Printed").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_used_until_shortly_before_they_expire() {
        for (left_s, kept_minutes) in [(3_630, 55), (300, 2), (-60, 0)] {
            let expiry = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(left_s);
            let output = format!(r#"{{"AccessKeyId": "a", "SecretAccessKey": "b", "Expiration": "{expiry}"}}"#);
            assert_eq!(AwsCredential::parse(&output).unwrap().1.as_secs() / 60, kept_minutes);
        }
    }
}
