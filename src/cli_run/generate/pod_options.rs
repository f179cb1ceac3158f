//! The resources, the user and the Secrets of pods, which depend on the platform and not on the cluster file.

use std::collections::BTreeMap;

use raftctl_cli_shared::base::arguments::client_name;
use raftctl_cluster::spec::Spec;
use raftctl_diagnostic::{Code, Failure};
use serde_json::{Value, json};

const STORAGE_SIZE_DEFAULT: &str = "10Gi";
const CPU_DEFAULT: &str = "100m";
const MEMORY_REQUEST_DEFAULT: &str = "256Mi";

/// Smallest memory limit or volume, in bytes. A smaller one is a mistake in the unit.
const SIZE_MIN: f64 = 64e6;

const SIZE_UNITS: [(&str, u64); 6] = [
    ("Mi", 1 << 20),
    ("Gi", 1 << 30),
    ("Ti", 1 << 40),
    ("M", 1_000_000),
    ("G", 1_000_000_000),
    ("T", 1_000_000_000_000),
];

#[derive(Clone, Debug, clap::Args)]
pub struct PodOptions {
    /// Storage class of the volumes [default: the default class of Kubernetes]
    #[arg(long, value_name = "NAME", value_parser = object_name)]
    storage_class: Option<String>,

    /// Size of each volume
    #[arg(long, value_name = "SIZE", default_value = STORAGE_SIZE_DEFAULT, value_parser = size)]
    storage_size: String,

    /// Memory request and limit of each pod, such as 2Gi [default: a request of 256Mi, and no limit]
    #[arg(long, value_name = "SIZE", value_parser = size)]
    memory: Option<String>,

    /// CPU request of each pod, such as 500m or 2
    #[arg(long, value_name = "CORES", default_value = CPU_DEFAULT, value_parser = cores)]
    cpu: String,

    /// User and group id of the pods, or `assigned` if the platform chooses them, as OpenShift does
    #[arg(long, value_name = "ID", default_value = "1000", value_parser = user)]
    user: User,

    /// Keep the identity of this declared client in the Secret CLUSTER-CLIENT-identity; repeatable
    #[arg(long, value_name = "CLIENT", value_parser = client_name)]
    client_secret: Vec<String>,
}

#[derive(Clone, Copy, Debug)]
enum User {
    Id(i32),
    Assigned,
}

impl PodOptions {
    pub(super) fn check(&self, spec: &Spec) -> Result<(), Failure> {
        let is_declared =
            |name: &&String| spec.declarations.iter().any(|declared| declared.clients.contains_key(*name));
        let Some(name) = self.client_secret.iter().find(|name| !is_declared(name)) else { return Ok(()) };
        Err(Failure::new(Code::Usage, format!("{name} is not a declared client"))
            .fix(format!("add it to the cluster file, for example `clients: {{{name}: {{role: client}}}}`")))
    }

    /// The name of each client's Secret, beside the StatefulSet `set`.
    pub(super) fn client_secrets(&self, set: &str) -> BTreeMap<&str, String> {
        self.client_secret.iter().map(|client| (client.as_str(), format!("{set}-{client}-identity"))).collect()
    }

    /// There is no CPU limit, because a throttled leader misses heartbeats.
    pub(super) fn resources(&self) -> Value {
        match &self.memory {
            Some(memory) => json!({"requests": {"cpu": self.cpu, "memory": memory}, "limits": {"memory": memory}}),
            None => json!({"requests": {"cpu": self.cpu, "memory": MEMORY_REQUEST_DEFAULT}}),
        }
    }

    /// The `spec` of a volume claim.
    pub(super) fn claim(&self) -> Value {
        let mut claim =
            json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": self.storage_size}}});
        if let Some(class) = &self.storage_class {
            claim["storageClassName"] = json!(class);
        }
        claim
    }

    /// Lines of the pod's `securityContext`.
    pub(super) fn user_lines(&self) -> String {
        match self.user {
            User::Id(id) => format!("runAsUser: {id}\nrunAsGroup: {id}\nfsGroup: {id}\n"),
            User::Assigned => String::new(),
        }
    }
}

fn decimal(text: &str) -> Option<f64> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'))
}

/// Also takes `MiB` and `GiB`, as the cluster file does. Kubernetes would read `512m` as half a byte.
fn size(text: &str) -> Result<String, &'static str> {
    let text = text.strip_suffix('B').unwrap_or(text);
    let bytes = SIZE_UNITS.iter().find_map(|(unit, bytes)| Some(decimal(text.strip_suffix(unit)?)? * *bytes as f64));
    bytes.filter(|bytes| *bytes >= SIZE_MIN).map(|_| text.to_owned()).ok_or("use at least 64Mi, such as 512Mi or 20Gi")
}

fn cores(text: &str) -> Result<String, &'static str> {
    let number = decimal(text.strip_suffix('m').unwrap_or(text)).filter(|number| *number > 0.0);
    number.map(|_| text.to_owned()).ok_or("use a number of cores such as 2, or of thousandths such as 500m")
}

fn user(text: &str) -> Result<User, &'static str> {
    match text.parse() {
        Ok(id) if id > 0 => Ok(User::Id(id)),
        _ if text == "assigned" => Ok(User::Assigned),
        _ => Err("use an id from 1 to 2147483647, or `assigned`"),
    }
}

fn object_name(text: &str) -> Result<String, &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-.".contains(&byte);
    let is_name = !text.is_empty() && text.bytes().all(is_allowed);
    is_name.then(|| text.to_owned()).ok_or("use a name that `kubectl get storageclass` lists")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_kubernetes_would_misread_or_refuse_are_refused() {
        assert_eq!(["1.5Gi", "2GiB", "500M"].map(|text| size(text).unwrap()), ["1.5Gi", "2Gi", "500M"]);
        for text in ["", "512", "512m", "2Mi", "-1Gi", "Gi", "infGi", "1 Gi"] {
            assert!(size(text).is_err(), "{text}");
        }
        assert!(cores("0.5").is_ok() && cores("250m").is_ok() && cores("0").is_err() && cores("1Gi").is_err());
        assert!(user("1000680000").is_ok() && user("0").is_err() && user("app").is_err());
        assert!(object_name("gp3").is_ok() && object_name("").is_err());
    }
}
