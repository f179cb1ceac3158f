//! Reads the StatefulSet of this pod from the Kubernetes API, with the pod's service account. It changes only the
//! Secrets of clients.

use core::time::Duration;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use hyper::{Request, StatusCode, header};
use raftctl_formation::ordinal;
use raftctl_net::host_names;
use raftctl_objects::http::send_within;
use raftctl_objects::tls::TlsFiles;
use raftctl_recovery::of_pod::ARCHIVE_ANNOTATION;
use serde_json::Value;

use crate::pod_template::PodTemplate;

/// Port of a pod: UDP for Raft, and TCP for its peers' questions.
pub const POD_PORT: u16 = 7101;

/// The annotation of the StatefulSet with the id of an approved recovery plan.
pub(crate) const RECOVERY_ANNOTATION: &str = "raftctl/recover";

/// Directory in which Kubernetes mounts the files of the service account.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Largest object that Kubernetes stores.
const OBJECT_BYTES_MAX: usize = 3 * 1024 * 1024;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for the address of a pod. A connection attempt waits for it.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for which the address of a pod is reused.
const ADDRESS_TTL: Duration = Duration::from_millis(500);

/// Time for which DNS is used after the API has failed.
const FAILURE_TTL: Duration = Duration::from_secs(10);

/// Time for which callers that poll reuse the StatefulSet.
const SET_TTL: Duration = Duration::from_secs(10);

/// The StatefulSet of this pod. Its methods block, so they must not be called within a runtime.
#[derive(Clone, Debug)]
pub struct StatefulSet {
    pub name: String,
    /// The name in the manifest, to which Kustomize may have added a prefix and a suffix.
    original_name: String,
    pub namespace: String,
    /// `host:port` of the API server.
    server: String,
    last_read: Arc<Mutex<Option<(SetState, Instant)>>>,
}

#[derive(Clone, Debug, Default)]
struct SetState {
    replicas: usize,
    approved_plans: Vec<String>,
    archive_approvals: Vec<String>,
    template: PodTemplate,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretName {
    /// None for the namespace of this pod.
    namespace: Option<String>,
    name: String,
}

impl SecretName {
    /// Reads `NAME` or `NAMESPACE/NAME`. Both become parts of a URL.
    pub fn parse(text: &str) -> Result<SecretName, &'static str> {
        let (namespace, name) = text.split_once('/').map_or((None, text), |(namespace, name)| (Some(namespace), name));
        let is_plain = |sign: char| sign.is_ascii_lowercase() || sign.is_ascii_digit();
        let is_name =
            |part: &str| part.starts_with(is_plain) && part.chars().all(|sign| is_plain(sign) || "-.".contains(sign));
        if !is_name(name) || !namespace.is_none_or(is_name) {
            return Err("use SECRET or NAMESPACE/SECRET, with only a-z, 0-9, `-` and `.`");
        }
        Ok(SecretName { namespace: namespace.map(str::to_owned), name: name.to_owned() })
    }
}

impl StatefulSet {
    /// Kustomize renames objects, but not the variable that holds `name`. So the pod's own name decides.
    ///
    /// # Errors
    /// This process does not run in a pod with a service account.
    pub fn of_this_pod(name: &str) -> io::Result<StatefulSet> {
        let variable = |name: &str| std::env::var(name).map_err(|_| io::Error::other(format!("{name} is not set")));
        let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
        let server = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let pod = variable("RAFTCTL_NODE_NAME").unwrap_or_default();
        Ok(StatefulSet::new(name, &pod, account_file("namespace")?, server))
    }

    fn new(original_name: &str, pod: &str, namespace: String, server: String) -> StatefulSet {
        let of_pod = pod.rsplit_once('-').map(|(set, _)| set).filter(|set| set.contains(original_name));
        let (name, original_name) = (of_pod.unwrap_or(original_name).to_owned(), original_name.to_owned());
        StatefulSet { name, original_name, namespace, server, last_read: Arc::default() }
    }

    /// Gives a host name of the client Service the prefix and the suffix of the StatefulSet. Other hosts stay as they
    /// are. There are several results if the prefix or the suffix contains the original name.
    pub fn renamed_hosts(&self, host: &str) -> Vec<String> {
        let service = format!("{}-client", self.original_name);
        let in_namespace = format!(".{}.", self.namespace);
        let is_of_service = |domain: &&str| domain.is_empty() || format!("{domain}.").starts_with(&in_namespace);
        let Some(domain) = host.strip_prefix(&service).filter(is_of_service) else { return vec![host.to_owned()] };
        let parts = self.name.match_indices(&self.original_name).map(|(at, name)| self.name.split_at(at + name.len()));
        parts.map(|(start, suffix)| format!("{start}-client{suffix}{domain}")).collect()
    }

    /// `NAMESPACE/STATEFULSET`
    pub fn deployment(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    pub fn pod(&self, ordinal: usize) -> String {
        format!("{}-{ordinal}", self.name)
    }

    /// The name of a pod in DNS, for all namespaces.
    pub fn host(&self, pod: &str) -> String {
        format!("{pod}.{}.{}.svc", self.name, self.namespace)
    }

    /// The name and the address of a pod.
    pub(crate) fn peer(&self, ordinal: usize) -> (String, String) {
        let pod = self.pod(ordinal);
        let address = format!("{}:{POD_PORT}", self.host(&pod));
        (pod, address)
    }

    /// All names in DNS of this pod and of the two Services. `resolv_conf` reveals the domain of the Kubernetes cluster.
    pub fn usual_hosts(&self, pod: &str, resolv_conf: &str) -> Vec<String> {
        let searched =
            resolv_conf.lines().filter_map(|line| line.strip_prefix("search")).flat_map(str::split_whitespace);
        let mut domains = searched.filter_map(|domain| domain.trim_end_matches('.').strip_prefix("svc."));
        let domain = domains.next().unwrap_or("cluster.local");
        let namespace = &self.namespace;
        let endings =
            ["", &format!(".{namespace}"), &format!(".{namespace}.svc"), &format!(".{namespace}.svc.{domain}")];
        let mut names = vec![format!("{pod}.{}", self.name), self.name.clone()];
        names.extend(self.renamed_hosts(&format!("{}-client", self.original_name)));
        let hosts = names.iter().flat_map(|name| endings.map(|ending| format!("{name}{ending}")));
        hosts.chain([pod.to_owned()]).collect()
    }

    /// The number of pods that are to run; zero if the StatefulSet is being deleted.
    ///
    /// # Errors
    /// The API does not answer, or refuses. The kind is `PermissionDenied` if the service account has no access.
    pub fn replicas(&self) -> io::Result<usize> {
        Ok(self.read()?.replicas)
    }

    /// `replicas` for callers that poll. The number may be some seconds old, so no member may be removed because of it.
    ///
    /// # Errors
    /// As `replicas`.
    pub fn recent_replicas(&self) -> io::Result<usize> {
        Ok(self.recent()?.replicas)
    }

    /// The ids of the recovery plans that an operator has approved. They may be some seconds old.
    pub(crate) fn approved_plans(&self) -> io::Result<Vec<String>> {
        Ok(self.recent()?.approved_plans)
    }

    /// The words with which an operator keeps the cluster or chooses an archive. They may be some seconds old.
    pub(crate) fn archive_approvals(&self) -> io::Result<Vec<String>> {
        Ok(self.recent()?.archive_approvals)
    }

    pub(crate) fn template(&self) -> io::Result<PodTemplate> {
        Ok(self.read()?.template)
    }

    /// `template` for callers that poll. It may be some seconds old.
    pub(crate) fn recent_template(&self) -> io::Result<PodTemplate> {
        Ok(self.recent()?.template)
    }

    /// Whether this pod was created with the settings that the StatefulSet has now.
    pub(crate) fn has_present_settings(&self, pod: &str) -> io::Result<bool> {
        let template = self.template()?;
        let pod = self.get("api/v1", &format!("pods/{pod}"), REQUEST_TIMEOUT)?;
        Ok(pod.is_some_and(|pod| template.has_settings_of(&pod)))
    }

    pub(crate) fn config_map(&self, name: &str) -> io::Result<Option<Value>> {
        self.get("api/v1", &format!("configmaps/{name}"), REQUEST_TIMEOUT)
    }

    fn recent(&self) -> io::Result<SetState> {
        let last = self.last_read.lock().unwrap_or_else(PoisonError::into_inner).clone();
        last.filter(|(_, at)| at.elapsed() < SET_TTL).map_or_else(|| self.read(), |(state, _)| Ok(state))
    }

    fn read(&self) -> io::Result<SetState> {
        let state = self.fetch()?;
        *self.last_read.lock().unwrap_or_else(PoisonError::into_inner) = Some((state.clone(), Instant::now()));
        Ok(state)
    }

    fn fetch(&self) -> io::Result<SetState> {
        let set = self.get("apis/apps/v1", &format!("statefulsets/{}", self.name), REQUEST_TIMEOUT)?;
        let Some(set) = set.filter(|set| set["metadata"]["deletionTimestamp"].is_null()) else {
            return Ok(SetState::default());
        };
        if set["spec"]["ordinals"]["start"].as_u64().is_some_and(|start| start > 0) {
            return Err(io::Error::other("`ordinals.start` is not supported"));
        }
        let replicas = set["spec"]["replicas"].as_u64().and_then(|count| count.try_into().ok());
        let replicas = replicas.ok_or_else(|| io::Error::other("the StatefulSet has no `replicas`"))?;
        let annotation = |key: &str| Some(set["metadata"]["annotations"][key].as_str()?.trim().to_owned());
        // The chart has its own annotations, because Helm 4 cannot overwrite one that a person has set.
        let approvals = |key: &str| annotation(key).into_iter().chain(annotation(&format!("{key}-helm"))).collect();
        Ok(SetState {
            replicas,
            approved_plans: approvals(RECOVERY_ANNOTATION),
            archive_approvals: approvals(ARCHIVE_ANNOTATION),
            template: PodTemplate::of(&set),
        })
    }

    /// Whether the namespace is being deleted; false if that is unknown. Its pods go before all other objects.
    pub fn is_namespace_ending(&self) -> bool {
        self.get("api/v1", "", REQUEST_TIMEOUT)
            .ok()
            .flatten()
            .is_some_and(|one| !one["metadata"]["deletionTimestamp"].is_null())
    }

    /// The grace period of a pod that is being deleted. A second deletion can shorten it. It is zero once the pod is gone.
    ///
    /// # Errors
    /// The API does not answer, or refuses.
    pub fn grace_period(&self, pod: &str) -> io::Result<Option<Duration>> {
        let pod = self.get("api/v1", &format!("pods/{pod}"), REQUEST_TIMEOUT)?;
        Ok(pod.map_or(Some(0), |pod| pod["metadata"]["deletionGracePeriodSeconds"].as_u64()).map(Duration::from_secs))
    }

    /// Whether the volume claim of a pod exists. It outlives the pod when the StatefulSet is scaled down.
    ///
    /// # Errors
    /// The API does not answer, or refuses.
    pub fn has_claim(&self, pod: &str) -> io::Result<bool> {
        Ok(self.get("api/v1", &format!("persistentvolumeclaims/data-{pod}"), REQUEST_TIMEOUT)?.is_some())
    }

    /// Makes this process take the addresses of the pods from the API, while that answers. DNS servers keep the address
    /// of a deleted pod, or the absence of a new one, for 30 seconds.
    pub fn resolve_pods(&self) {
        let (set, known) = (self.clone(), Mutex::new(BTreeMap::new()));
        host_names::ask_first(move |address| {
            let (host, port) = address.rsplit_once(':')?;
            let (pod, _) = set.pod_called(host).filter(|_| set.other_namespace(address).is_none())?;
            let known = || known.lock().unwrap_or_else(PoisonError::into_inner);
            let cached = known().get(pod).copied().filter(|(until, _)| Instant::now() < *until);
            let (_, found) = cached.unwrap_or_else(|| {
                let found = set.address_of(pod).ok();
                let entry = (Instant::now() + if found.is_some() { ADDRESS_TTL } else { FAILURE_TTL }, found);
                known().insert(pod.to_owned(), entry);
                entry
            });
            let port = port.parse().ok()?;
            Some(found?.map(|ip| SocketAddr::new(ip, port)).ok_or_else(|| io::Error::other("its pod is not running")))
        });
    }

    /// The pod that a host name means, and the namespace if the name has one.
    fn pod_called<'a>(&self, host: &'a str) -> Option<(&'a str, Option<&'a str>)> {
        let (pod, set, namespace) = match host.split('.').collect::<Vec<_>>()[..] {
            [pod, set] => (pod, set, None),
            [pod, set, namespace, "svc"] => (pod, set, Some(namespace)),
            _ => return None,
        };
        (set == self.name && ordinal(set, pod).is_some()).then_some((pod, namespace))
    }

    /// The namespace of the pod at `host:port`, if that is not this one.
    pub fn other_namespace<'a>(&self, address: &'a str) -> Option<&'a str> {
        self.pod_called(address.rsplit_once(':')?.0)?.1.filter(|namespace| *namespace != self.namespace)
    }

    /// The address of a pod; none if it does not run.
    ///
    /// # Errors
    /// The API does not answer, or refuses.
    pub fn address_of(&self, pod: &str) -> io::Result<Option<IpAddr>> {
        let pod = self.get("api/v1", &format!("pods/{pod}"), ADDRESS_TIMEOUT)?;
        Ok(pod.and_then(|pod| pod["status"]["podIP"].as_str()?.parse().ok()))
    }

    /// `NAMESPACE/NAME`. A Secret in this namespace gets the prefix and the suffix of the StatefulSet.
    pub(crate) fn full_name(&self, secret: &SecretName) -> String {
        let (prefix, suffix) = self.name.split_once(&self.original_name).unwrap_or_default();
        match &secret.namespace {
            Some(namespace) => format!("{namespace}/{}", secret.name),
            None => format!("{}/{prefix}{}{suffix}", self.namespace, secret.name),
        }
    }

    fn secret_path(&self, secret: &SecretName) -> String {
        format!("/api/v1/namespaces/{}", self.full_name(secret).replace('/', "/secrets/"))
    }

    pub(crate) fn secret(&self, secret: &SecretName) -> io::Result<Option<Value>> {
        self.send("that Secret", &self.secret_path(secret), None, REQUEST_TIMEOUT)
    }

    pub(crate) fn patch_secret(&self, secret: &SecretName, patch: &Value) -> io::Result<()> {
        let path = format!("{}?fieldManager=raftctl", self.secret_path(secret));
        let patched = self.send("a change of that Secret", &path, Some(patch), REQUEST_TIMEOUT)?;
        patched.map(drop).ok_or_else(|| io::Error::other("it was deleted"))
    }

    /// An object of this namespace, or the namespace itself if `object` is empty; none if it does not exist.
    fn get(&self, group: &str, object: &str, time: Duration) -> io::Result<Option<Value>> {
        let path = format!("/{group}/namespaces/{}/{object}", self.namespace);
        self.send(object, path.trim_end_matches('/'), None, time)
    }

    /// Reads an object, or applies a JSON merge patch to it. `object` is for errors.
    fn send(&self, object: &str, path: &str, patch: Option<&Value>, time: Duration) -> io::Result<Option<Value>> {
        let failed = |because: &dyn std::fmt::Display| format!("the Kubernetes API, asked for {object}, {because}");
        let tls = TlsFiles { authorities: Some(PathBuf::from(ACCOUNT).join("ca.crt")), client: None }.load();
        let tls = tls.map_err(|cause| io::Error::other(failed(&cause)))?;
        let request = match patch {
            Some(_) => Request::patch(path).header(header::CONTENT_TYPE, "application/merge-patch+json"),
            None => Request::get(path),
        };
        let request = request
            .header(header::HOST, &self.server)
            .header(header::ACCEPT, "application/json")
            // The kubelet replaces the token before it expires.
            .header(header::AUTHORIZATION, format!("Bearer {}", account_file("token")?))
            .body(patch.map(Value::to_string).unwrap_or_default().into())
            .map_err(io::Error::other)?;
        let sent = async {
            tokio::time::timeout(time, send_within(&self.server, Some(&tls), request, OBJECT_BYTES_MAX)).await
        };
        let answer = tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(sent);
        let answer = answer.map_err(|_| io::Error::other(failed(&"does not answer")))?;
        let answer = answer.map_err(|cause| io::Error::other(failed(&cause)))?;
        let refusal = || failed(&format!("answers {}", answer.status));
        match answer.status {
            StatusCode::OK => Ok(Some(serde_json::from_slice(&answer.body)?)),
            StatusCode::NOT_FOUND => Ok(None),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                Err(io::Error::new(io::ErrorKind::PermissionDenied, refusal()))
            }
            _ => Err(io::Error::other(refusal())),
        }
    }
}

fn account_file(name: &str) -> io::Result<String> {
    let text = std::fs::read_to_string(PathBuf::from(ACCOUNT).join(name));
    Ok(text.map_err(|error| io::Error::other(format!("cannot read {ACCOUNT}/{name}: {error}")))?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set_of(pod: &str) -> StatefulSet {
        StatefulSet::new("db", pod, "drill".into(), String::new())
    }

    #[test]
    fn a_pod_finds_the_objects_that_kustomize_has_renamed() {
        let set = set_of("eu-db-2-0");
        assert_eq!(set.host(&set.pod(1)), "eu-db-2-1.eu-db-2.drill.svc");
        assert_eq!(set.renamed_hosts("db-client.drill"), ["eu-db-client-2.drill"]);
        for host in ["localhost", "db-clients", "db-client.example.com"] {
            assert_eq!(set.renamed_hosts(host), [host]);
        }
        assert_eq!(set_of("db-db-0").renamed_hosts("db-client"), ["db-client-db", "db-db-client"]);
        assert_eq!(set_of("other-0").name, "db");
        let path = |name| SecretName::parse(name).map(|name| set.secret_path(&name));
        assert_eq!(path("db-shop").unwrap(), "/api/v1/namespaces/drill/secrets/eu-db-shop-2");
        assert_eq!(path("apps/db-shop").unwrap(), "/api/v1/namespaces/apps/secrets/db-shop");
        assert!(["", "../a", "a/b/c", "a?b", "/a"].into_iter().all(|name| path(name).is_err()));
    }

    #[test]
    fn the_usual_hosts_have_the_domain_of_the_kubernetes_cluster() {
        let hosts = set_of("db-1").usual_hosts("db-1", "nameserver 10.0.0.9\nsearch drill.svc.k8s.test svc.k8s.test\n");
        for host in ["db-1", "db-1.db", "db-1.db.drill.svc.k8s.test", "db.drill", "db-client.drill.svc.k8s.test"] {
            assert!(hosts.iter().any(|known| known == host), "{host} in {hosts:?}");
        }
    }

    #[test]
    fn the_address_of_a_pod_shows_that_its_volume_comes_from_another_namespace() {
        let set = set_of("db-0");
        assert_eq!(set.other_namespace("db-1.db.prod.svc:7101"), Some("prod"));
        for address in ["db-1.db:7101", "db-1.db.drill.svc:7101", "db-1:7101", "db-1.db.example.com:7101"] {
            assert_eq!(set.other_namespace(address), None);
        }
        assert_eq!(set.pod_called("db-1.db"), Some(("db-1", None)));
        assert_eq!(set.pod_called("db-1.other.drill.svc"), None);
    }
}
