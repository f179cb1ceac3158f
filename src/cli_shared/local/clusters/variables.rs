//! The environment variables with which raftctl and the clients of etcd find a local cluster.

use std::ffi::OsString;

use raftctl_cluster::local::LocalCluster;
use raftctl_diagnostic::Failure;

use super::etcd_endpoints;
use crate::Context;
use crate::targets::{joined, selection};

/// A name with its value. A variable without a value has to be removed, because it would select another cluster.
pub type Variable = (String, Option<OsString>);

/// The variable that lists the etcd endpoints.
pub const ETCD_ENDPOINTS: &str = "ETCDCTL_ENDPOINTS";

/// Settings of etcdctl, as in `ETCDCTL_DEBUG`, that select neither a cluster nor an identity. They stay in the
/// environment, and all others are removed.
const KEPT_ETCDCTL_SETTINGS: &[&str] = &[
    "COMMAND_TIMEOUT",
    "DEBUG",
    "DIAL_TIMEOUT",
    "HEX",
    "KEEPALIVE_TIME",
    "KEEPALIVE_TIMEOUT",
    "MAX_RECV_BYTES",
    "MAX_REQUEST_BYTES",
    "WRITE_OUT",
];

/// Whether etcdctl could use another cluster or identity because of this variable.
fn misleads_etcdctl(variable: &str) -> bool {
    variable.strip_prefix("ETCDCTL_").is_some_and(|setting| !KEPT_ETCDCTL_SETTINGS.contains(&setting))
}

/// If the nodes do not serve the etcd API, the settings of etcdctl stay.
///
/// # Errors
/// The nodes cannot be listed.
pub fn of_cluster(context: &Context, cluster: &LocalCluster) -> Result<Vec<Variable>, Failure> {
    let mut variables: Vec<(&str, Option<OsString>)> = vec![
        ("RAFTCTL_CLUSTER", Some(cluster.name.clone().into())),
        ("RAFTCTL_ENDPOINT", None),
        ("RAFTCTL_IDENTITY", None),
    ];
    if context.environment.home.is_some() {
        // The path may be relative, and a program may change its directory.
        variables.push(("RAFTCTL_HOME", Some(selection::home(&context.environment)?.into())));
    }
    let endpoints = etcd_endpoints(cluster, &[])?;
    let is_encrypted = endpoints.first().is_some_and(|first| first.starts_with("https://"));
    let url = endpoints.first().map(|first| if is_encrypted { first.clone() } else { format!("http://{first}") });
    variables.push(("RAFTCTL_HTTP", url.map(OsString::from)));
    let mut inherited: Vec<String> = Vec::new();
    if !endpoints.is_empty() {
        let file = |name: &str| is_encrypted.then(|| joined::identity(cluster).join(name).into_os_string());
        variables.extend([
            ("ETCDCTL_API", Some("3".into())),
            (ETCD_ENDPOINTS, Some(endpoints.join(",").into())),
            ("ETCDCTL_CACERT", file("ca.pem")),
            ("ETCDCTL_CERT", file("cert.pem")),
            ("ETCDCTL_KEY", file("key.pem")),
        ]);
        inherited.extend(std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()));
        inherited.retain(|name| misleads_etcdctl(name) && variables.iter().all(|(own, _)| own != name));
    }
    let own = variables.into_iter().map(|(name, value)| (name.to_owned(), value));
    Ok(own.chain(inherited.into_iter().map(|name| (name, None))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_settings_of_etcdctl_are_removed_because_they_may_choose_another_cluster() {
        for variable in ["ETCDCTL_DISCOVERY_SRV", "ETCDCTL_INSECURE_TRANSPORT", "ETCDCTL_AUTH_JWT_TOKEN", "ETCDCTL_NEW"]
        {
            assert!(misleads_etcdctl(variable), "{variable}");
        }
        for variable in ["ETCDCTL_WRITE_OUT", "ETCDCTL_COMMAND_TIMEOUT", "ETCD_NAME", "PATH"] {
            assert!(!misleads_etcdctl(variable), "{variable}");
        }
    }
}
