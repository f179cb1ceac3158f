//! The leader of a StatefulSet keeps the identities of declared clients in Kubernetes Secrets.
//!
//! The manifest creates each Secret without data, so applying it again changes nothing. The pod's settings say whose
//! identity a Secret gets. The Secret itself does not, because its owner could then ask for that of an admin.

mod content;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use raftctl_client::ClientOptions;
use raftctl_diagnostic::{Code, Failure};
use raftctl_storage::layout;
use raftctl_system::clock::wall_ms;
use raftctl_transport::identity::{Authority, ClientRules, Identity};
use serde_json::{Value, json};

use self::content::{Content, Expectation};
use crate::admin::{Session, as_admin};
use crate::kubernetes::{SecretName, StatefulSet};
use crate::{Event, Pod};

/// Maximum number of Secrets. The leader reads each of them once in `READ_INTERVAL`.
pub const SECRETS_MAX: usize = 100;

/// Interval at which the leader checks that a Secret still has its content.
const READ_INTERVAL: Duration = Duration::from_secs(30);

/// Names the StatefulSet that fills a Secret. A drill in another namespace may have the values of production.
const OWNER_ANNOTATION: &str = "raftctl/filled-by";

#[derive(Clone, Debug)]
pub struct ClientSecret {
    pub name: SecretName,
    /// None for a Secret with only the CA.
    pub client: Option<String>,
}

#[derive(Clone, Debug)]
pub struct ClientSecrets {
    pub secrets: Vec<ClientSecret>,
    pub ttl: Duration,
}

/// The content of each Secret, and when that was read or written.
#[derive(Default)]
pub(crate) struct SecretKeeper(BTreeMap<SecretName, (Content, Instant)>);

impl SecretKeeper {
    /// As the leader, fills the Secrets that need it. A failure of one does not hold up the others.
    pub fn check(&mut self, pod: &Pod, set: &StatefulSet) -> Result<(), Failure> {
        let Some(options) = as_admin(&pod.group) else { return Ok(()) };
        let own = options.endpoints[0].id;
        if Session::start(pod, options.clone())?.status(own).is_none_or(|status| status.leader != Some(own)) {
            return Ok(());
        }
        let expected = expectation(pod, &options)?;
        for_each_secret(pod, set, |secret| {
            let is_settled = |(content, at): &(Content, Instant)| {
                at.elapsed() < READ_INTERVAL && expected.reason_to_fill(secret.client.as_deref(), content).is_none()
            };
            if !self.0.get(&secret.name).is_some_and(is_settled) {
                let content = fill(pod, set, secret, &expected, &options)?;
                self.0.insert(secret.name.clone(), (content, Instant::now()));
            }
            Ok(())
        })
    }
}

/// Fails unless all Secrets are up to date.
pub(crate) fn verify(pod: &Pod, set: &StatefulSet, options: &ClientOptions) -> Result<(), Failure> {
    let expected = expectation(pod, options)?;
    for_each_secret(pod, set, |secret| {
        let content = content_of(&read(set, &secret.name)?);
        expected.reason_to_fill(secret.client.as_deref(), &content).map_or(Ok(()), |reason| Err(reason.to_owned()))
    })
}

fn for_each_secret(
    pod: &Pod,
    set: &StatefulSet,
    mut work: impl FnMut(&ClientSecret) -> Result<(), String>,
) -> Result<(), Failure> {
    let problem = |secret: &ClientSecret| Some(format!("{}: {}", set.full_name(&secret.name), work(secret).err()?));
    let problems: Vec<String> = pod.client_secrets.secrets.iter().filter_map(problem).collect();
    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Code::Unwritable, "the Secret of a client is not up to date").cause(problems.join("\n")))
}

fn expectation(pod: &Pod, options: &ClientOptions) -> Result<Expectation, Failure> {
    let view = Session::start(pod, options.clone())?.request(async |admin| admin.configuration().await)?;
    Ok(Expectation {
        authorities: options.identity.authorities_pem(),
        signing: options.identity.signing_authority().unwrap_or_default(),
        is_rotating: options.identity.authorities().len() > 1,
        rules: ClientRules::of(&view.config),
        ttl_s: pod.client_secrets.ttl.as_secs().cast_signed(),
        now_s: (wall_ms() / 1_000).cast_signed(),
    })
}

/// Returns the content that the Secret has now.
fn fill(
    pod: &Pod,
    set: &StatefulSet,
    secret: &ClientSecret,
    expected: &Expectation,
    options: &ClientOptions,
) -> Result<Content, String> {
    let client = secret.client.as_deref();
    let object = read(set, &secret.name)?;
    let present = content_of(&object);
    let Some(reason) = expected.reason_to_fill(client, &present) else { return Ok(present) };
    let identity = client.map(|client| issue(pod, client, expected)).transpose()?;
    let content = expected.content(identity.as_ref());
    // A revocation also covers the present second, and the CA may have changed a moment ago.
    if let Some(reason) = expected.reason_to_fill(client, &content) {
        return Err(format!("{reason}, so the leader tries again"));
    }
    let data: BTreeMap<_, _> = content.iter().map(|(name, bytes)| (name, STANDARD.encode(bytes))).collect();
    let version = &object["metadata"]["resourceVersion"];
    let metadata = json!({"resourceVersion": version, "annotations": {OWNER_ANNOTATION: owner(set)}});
    set.patch_secret(&secret.name, &json!({"metadata": metadata, "data": data})).map_err(|error| error.to_string())?;
    pod.report(Event::SecretFilled { name: &set.full_name(&secret.name), reason });
    if let Some(identity) = identity {
        // The node lists the certificates that connect. It would otherwise warn that the former one expires.
        let session = Session::start(pod, ClientOptions { identity, ..options.clone() });
        let status = session.map_err(|failure| failure.what)?.status(options.endpoints[0].id);
        status.ok_or("it has a new identity, but a connection with that has failed")?;
    }
    Ok(content)
}

fn issue(pod: &Pod, client: &str, expected: &Expectation) -> Result<Identity, String> {
    let declaration = expected.rules.declarations.clients.get(client);
    let declaration = declaration.ok_or_else(|| format!("the cluster has no client {client} under `clients:` yet"))?;
    Authority::load(&layout::identity_dir(&pod.group.directory))
        .and_then(|authority| authority.issue_managed(client, &declaration.rights, expected.ttl_s))
        .map_err(|error| error.to_string())
}

fn read(set: &StatefulSet, name: &SecretName) -> Result<Value, String> {
    let object = set.secret(name).map_err(|error| error.to_string())?;
    let object = object.ok_or("it does not exist; apply the chart or the manifest again")?;
    match object["metadata"]["annotations"][OWNER_ANNOTATION].as_str().filter(|other| *other != owner(set)) {
        Some(other) => Err(format!("{other:?} fills it; to take it over, remove its annotation {OWNER_ANNOTATION}")),
        None => Ok(object),
    }
}

fn owner(set: &StatefulSet) -> String {
    format!("{}/{}", set.namespace, set.name)
}

fn content_of(object: &Value) -> Content {
    let entries = object["data"].as_object().into_iter().flatten();
    entries.filter_map(|(name, text)| Some((name.clone(), STANDARD.decode(text.as_str()?).ok()?))).collect()
}
