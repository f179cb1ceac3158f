//! The options that name the Kubernetes Secrets of clients.

use std::collections::BTreeSet;
use std::time::Duration;

use raftctl_cli_shared::base::arguments::client_name;
use raftctl_diagnostic::{Code, Failure};
use raftctl_pods::client_secrets::{ClientSecret, ClientSecrets, SECRETS_MAX};
use raftctl_pods::kubernetes::SecretName;
use raftctl_transport::identity::LEAF_VALID_DAYS;

const DAY: Duration = Duration::from_secs(24 * 3_600);

/// A Secret is renewed after half of its TTL, and the kubelet needs up to two minutes to deliver it.
const TTL_MIN: Duration = Duration::from_secs(5 * 60);

#[derive(Clone, Debug, Default, clap::Args)]
pub struct ClientSecretArgs {
    /// With --stateful-set: keep the identity of a declared client in an existing Secret; repeatable
    #[arg(long, value_name = "CLIENT=[NAMESPACE/]SECRET", env = "RAFTCTL_NODE_CLIENT_SECRET", value_delimiter = ',',
        value_parser = client_secret, requires = "stateful_set")]
    client_secret: Vec<ClientSecret>,

    /// Validity period of these identities, from 5m to 365d [default: 90d]
    #[arg(long, value_name = "DURATION", env = "RAFTCTL_NODE_CLIENT_SECRET_TTL", value_parser = ttl)]
    client_secret_ttl: Option<Duration>,

    /// With --stateful-set: keep the cluster's CA certificate in an existing Secret; repeatable
    #[arg(long, value_name = "[NAMESPACE/]SECRET", env = "RAFTCTL_NODE_CA_SECRET", value_delimiter = ',',
        value_parser = SecretName::parse, requires = "stateful_set")]
    ca_secret: Vec<SecretName>,
}

impl ClientSecretArgs {
    pub(super) fn resolve(&self) -> Result<ClientSecrets, Failure> {
        let mut secrets = self.client_secret.clone();
        secrets.extend(self.ca_secret.iter().map(|name| ClientSecret { name: name.clone(), client: None }));
        let names: BTreeSet<&SecretName> = secrets.iter().map(|secret| &secret.name).collect();
        if names.len() < secrets.len() || secrets.len() > SECRETS_MAX {
            return Err(Failure::new(Code::InvalidSettings, "invalid list of Secrets")
                .fix(format!("name at most {SECRETS_MAX} Secrets, and each of them only once")));
        }
        Ok(ClientSecrets { secrets, ttl: self.client_secret_ttl.unwrap_or(DAY * LEAF_VALID_DAYS as u32) })
    }
}

fn client_secret(text: &str) -> Result<ClientSecret, String> {
    let (client, name) = text.split_once('=').ok_or("use CLIENT=SECRET, such as shop=shop-identity")?;
    Ok(ClientSecret { name: SecretName::parse(name)?, client: Some(client_name(client)?) })
}

fn ttl(text: &str) -> Result<Duration, &'static str> {
    let ttl = humantime::parse_duration(text).ok();
    ttl.filter(|ttl| (TTL_MIN..=DAY * 365).contains(ttl)).ok_or("use a duration from 5m to 365d")
}
