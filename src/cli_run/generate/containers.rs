//! Compose and Kubernetes files that run the nodes of a cluster file in containers.
//!
//! Both start each node with `raftctl node --secret`, and give it a cluster file with the settings of the user's.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use raftctl_cli_shared::terminal::generated_files::Generated;
use raftctl_cluster::declared;
use raftctl_cluster::spec::{MemberRole, NAME_LENGTH_MAX, NodeSpec, RestorePolicy, Spec, is_shared};
use rand::RngExt as _;
use rand::rand_core::UnwrapErr;
use rand::rngs::SysRng;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::pod_options::PodOptions;

/// Port of a node within its container.
const PORT: u16 = 7101;

/// TCP port for health checks and metrics within the container.
const HTTP_PORT: u16 = 7180;

/// TCP port for the etcd API within the container.
pub(super) const ETCD_PORT: u16 = 2379;

/// The command of every container.
const START: [&str; 5] =
    ["raftctl", "node", "--data-dir=/data/node", "--config=/etc/raftctl/cluster.yaml", "--secret=/etc/raftctl/secret"];

/// The first characters of a generated secret, by which it is found in an earlier file.
const SECRET_PREFIX: &str = "raftctl-secret-";

/// Hosts by which etcd clients reach a forwarded or published port.
const LOOPBACK_HOSTS: [&str; 2] = ["localhost", "127.0.0.1"];

const DOCKERFILE: &str = include_str!("templates/Dockerfile");

/// What the user has chosen besides the cluster file.
pub(super) struct Options<'a> {
    pub secret: &'a str,
    pub no_create: bool,
    /// For Compose: the name and the content of each secret of the continuous backup.
    pub backup_files: &'a [(&'a str, &'a str)],
}

/// The secret in a file that was generated earlier, or else a new one.
pub(super) fn secret_in(earlier: &str) -> String {
    let digits = earlier.split_once(SECRET_PREFIX).and_then(|(_, rest)| rest.get(..64));
    let digits = digits.filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
    format!(
        "{SECRET_PREFIX}{}",
        digits.map_or_else(|| hexadecimal(&UnwrapErr(SysRng).random::<[u8; 32]>()), str::to_owned)
    )
}

fn hexadecimal(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes.as_ref())
}

fn checksum(text: &str) -> String {
    hexadecimal(&digest(&SHA256, text.as_bytes()).as_ref()[..8])
}

pub(super) fn needs_backup_secret(spec: &Spec) -> bool {
    let backup = &spec.common.backup;
    backup
        .to
        .as_ref()
        .is_some_and(|address| backup.encrypt || !address.starts_with('/') && !address.contains("auth=role"))
}

fn serves_etcd(spec: &Spec) -> bool {
    spec.nodes.iter().any(|node| node.own.etcd.is_some())
}

/// The hosts for a node's certificate. They include those of the file, because the variable overrides it.
fn etcd_names(spec: &Spec, services: &[String]) -> String {
    [services, &LOOPBACK_HOSTS.map(str::to_owned), &spec.common.etcd_names].concat().join(",")
}

fn command(options: &Options<'_>, more: &[&str]) -> Value {
    json!([&START[..], more, if options.no_create { &["--no-create"] } else { &[] }].concat())
}

/// The settings that a container takes from the file. Its addresses are fixed.
fn node_settings(own: &raftctl_cluster::spec::NodeConfig) -> BTreeMap<&'static str, String> {
    let settings = own.settings().filter(|setting| !["http", "etcd"].contains(&setting.key));
    // An image of an older version does not know this key.
    let settings = settings.filter(|setting| setting.key != "etcd_name" || !own.etcd_names.is_empty());
    let mut settings: BTreeMap<_, _> = settings.map(|setting| (setting.key, setting.text(own))).collect();
    // The mounted file has all keys.
    settings.remove("backup.old_key_file");
    settings.extend(own.backup.key_file.as_ref().map(|_| ("backup.key_file", "/etc/raftctl/backup-key".to_owned())));
    settings
}

/// Lines of a cluster file for keys such as `storage.sync`.
fn lines<'a>(settings: impl IntoIterator<Item = (&'a str, String)>) -> Vec<String> {
    let mut top: BTreeMap<&str, Value> = BTreeMap::new();
    for (key, text) in settings {
        let is_plain = text.bytes().all(|byte| byte.is_ascii_digit()) || ["true", "false"].contains(&text.as_str());
        let is_plain = is_plain && key != "program";

        // A single dollar would begin a variable.
        let value = text.parse().ok().filter(|_| is_plain).unwrap_or_else(|| json!(text.replace('$', "$$")));
        match key.split_once('.') {
            Some((section, key)) => top.entry(section).or_default()[key] = value,
            None => drop(top.insert(key, value)),
        }
    }
    top.iter().map(|(key, value)| format!("{key}: {value}")).collect()
}

/// The cluster file of the containers, and a checksum that does not change with the number of equal nodes.
///
/// It has every setting of nodes, so that a deleted line brings back the default. Of the cluster-wide settings it has
/// only the user's, so that those of `config set` stay.
fn cluster_file(spec: &Spec, nodes: &[(&NodeSpec, String, Option<String>)]) -> (String, String) {
    let (common, facts) = (node_settings(&spec.common), spec.facts());
    let is_given = |key: &str| spec.given.contains(key) && is_shared(key) && !declared::is_key(key);
    let shared = facts.iter().filter(|(key, _)| is_given(key)).map(|(key, value)| (key.as_str(), value.clone()));
    // An image of an older version does not know this key.
    let restore = match spec.restore {
        RestorePolicy::Manual => None,
        RestorePolicy::Auto => Some(("backup.restore", "auto".to_owned())),
        RestorePolicy::Never => Some(("backup.restore", "never".to_owned())),
    };
    let mut settings = lines(shared.chain(common.clone()).chain(restore));
    settings.extend(spec.declarations.iter().map(|declarations| declared::yaml(declarations).trim_end().to_owned()));
    let settings = settings.join("\n");
    let (mut text, mut summed) = (format!("cluster: \"{}\"\n{settings}\nnodes:\n", spec.cluster), settings);
    for (node, name, advertise) in nodes {
        let own = lines(node_settings(&node.own).into_iter().filter(|(key, value)| common.get(key) != Some(value)));
        own.iter().for_each(|line| summed.push_str(&format!("{name} {line}")));
        if node.role == MemberRole::Learner {
            summed.push_str(&format!("{name} learner"));
        }
        let mut fields = vec![format!("name: \"{name}\""), format!("role: {}", node.role.word())];
        fields.extend(advertise.iter().map(|address| format!("advertise: \"{address}\"")).chain(own));
        text.push_str(&format!("  - {{{}}}\n", fields.join(", ")));
    }
    (text, checksum(&summed))
}

/// `compose.yaml` and `Dockerfile`.
///
/// All names are in quotes: `on` would be a truth value, and `12` a number.
pub(super) fn compose(spec: &Spec, options: &Options<'_>) -> Vec<Generated> {
    let (cluster, host) = (&spec.cluster, |node: &NodeSpec| host_name(&node.name, "node"));
    let nodes: Vec<_> =
        spec.nodes.iter().map(|node| (node, node.name.clone(), Some(format!("{}:{PORT}", host(node))))).collect();
    let (file, _) = cluster_file(spec, &nodes);
    let (mut backup_configs, mut backup_targets) = (String::new(), String::new());
    for (name, content) in options.backup_files {
        backup_configs += &format!("  {name}:\n    content: {}\n", json!(content.replace('$', "$$")));
        backup_targets += &format!("      - {{source: {name}, target: /etc/raftctl/{name}}}\n");
    }
    let checksum = checksum(&format!("{file}{}{backup_configs}", options.secret));
    let mut text = format!(
        include_str!("templates/compose.yaml"),
        backup_configs = backup_configs,
        backup_targets = backup_targets,
        checksum = checksum,
        cluster = cluster,
        // Compose would replace a single `$`.
        file = indented(&file.replace('$', "$$"), 6),
        project = host_name(cluster, "raftctl"),
        secret = options.secret,
    );
    for node in &spec.nodes {
        let mut ports = vec![format!("{PORT}/udp"), format!("{PORT}/tcp"), format!("{HTTP_PORT}/tcp")];
        ports.extend(node.own.etcd.map(|_| format!("{ETCD_PORT}/tcp")));
        text.push_str(&format!(
            include_str!("templates/compose-service.yaml"),
            HTTP_PORT = HTTP_PORT,
            checksum = checksum,
            cluster = cluster,
            command = command(options, &[]),
            etcd = node.own.etcd.map_or_else(|| "off".to_owned(), |_| format!("0.0.0.0:{ETCD_PORT}")),
            etcd_names = json!(node.own.etcd.map_or_else(|| "off".to_owned(), |_| etcd_names(spec, &[]))),
            host = host(node),
            name = node.name,
            ports = json!(ports),
        ));
    }
    text.push_str("\nvolumes:\n  raftctl_config: {}\n");
    spec.nodes.iter().for_each(|node| text.push_str(&format!("  \"{}\": {{}}\n", host(node))));
    vec![
        Generated { name: COMPOSE_FILE.to_owned(), content: text },
        Generated { name: "Dockerfile".to_owned(), content: DOCKERFILE.to_owned() },
    ]
}

pub(super) const COMPOSE_FILE: &str = "compose.yaml";

/// A valid name for hosts, projects of Compose and objects of Kubernetes: it begins with a letter and ends with a
/// letter or digit. A number alone would be read as an address.
fn host_name(name: &str, kind: &str) -> String {
    let begins = name.starts_with(|one: char| one.is_ascii_lowercase());
    let ends = !name.ends_with('-');
    match (begins, ends) {
        (true, true) => name.to_owned(),
        (_, true) => format!("{kind}-{name}"),
        (_, false) => format!("{kind}-{name}0"),
    }
}

/// The name of the StatefulSet. The names of pods are this name and a number, and so are the names of their nodes.
pub(super) fn set_name(spec: &Spec) -> String {
    let mut name = host_name(&spec.cluster, "raftctl");
    name.truncate(NAME_LENGTH_MAX - "-0".len());
    name.trim_end_matches('-').to_owned()
}

/// A StatefulSet and all that it needs, in one file. `own_secret` names a Secret of the user.
pub(super) fn kubernetes(
    spec: &Spec,
    image: &str,
    own_secret: Option<&str>,
    pods: &PodOptions,
    options: &Options<'_>,
) -> Generated {
    let name = set_name(spec);
    let mut sorted: Vec<&NodeSpec> = spec.nodes.iter().collect();
    sorted.sort_by_key(|node| node.role == MemberRole::Learner);
    let nodes: Vec<_> = sorted.into_iter().enumerate().map(|(at, node)| (node, format!("{name}-{at}"), None)).collect();
    let (file, checksum) = cluster_file(spec, &nodes);
    let labels = format!("app.kubernetes.io/name: raftctl, app.kubernetes.io/instance: \"{name}\"");
    let secret = format!(include_str!("templates/secret.yaml"), labels = labels, name = name, secret = options.secret);
    let service = format!("{name}-client");
    let mut variables = vec![json!({"name": "RAFTCTL_NODE_ETCD", "value": "off"})];
    if serves_etcd(spec) {
        let hosts = ["", ".$(NAMESPACE)", ".$(NAMESPACE).svc", ".$(NAMESPACE).svc.cluster.local"];
        let hosts = hosts.map(|end| format!("{service}{end}"));
        variables = vec![
            json!({"name": "NAMESPACE", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}}),
            json!({"name": "RAFTCTL_NODE_ETCD", "value": format!("0.0.0.0:{ETCD_PORT}")}),
            json!({"name": "RAFTCTL_NODE_ETCD_NAME", "value": etcd_names(spec, &hosts)}),
        ];
    }
    let client_secrets = pods.client_secrets(&name);
    let mut secrets_rule = String::new();
    if !client_secrets.is_empty() {
        let pairs: Vec<String> = client_secrets.iter().map(|(client, secret)| format!("{client}={secret}")).collect();
        variables.push(json!({"name": "RAFTCTL_NODE_CLIENT_SECRET", "value": pairs.join(",")}));
        let names = json!(Vec::from_iter(client_secrets.values()));
        secrets_rule =
            format!("  - {{apiGroups: [\"\"], resources: [secrets], verbs: [get, patch], resourceNames: {names}}}\n");
    }
    let client_secret =
        |secret| format!(include_str!("templates/client-secret.yaml"), labels = labels, secret = secret);
    let backup_secret = format!("              - secret: {{name: \"{name}-backup\"}}\n");
    let etcd_service = format!("    - {{name: etcd, port: {ETCD_PORT}, protocol: TCP, targetPort: etcd}}\n");
    let etcd_port = format!("            - {{name: etcd, containerPort: {ETCD_PORT}, protocol: TCP}}\n");
    let content = format!(
        include_str!("templates/kubernetes.yaml"),
        HTTP_PORT = HTTP_PORT,
        PORT = PORT,
        backup_secret = if needs_backup_secret(spec) { backup_secret.as_str() } else { "" },
        checksum = checksum,
        claim = pods.claim(),
        client_secrets = client_secrets.values().map(client_secret).collect::<String>(),
        cluster = spec.cluster,
        command = command(options, &[]),
        count = nodes.len(),
        etcd_port = if serves_etcd(spec) { etcd_port.as_str() } else { "" },
        etcd_service = if serves_etcd(spec) { etcd_service.as_str() } else { "" },
        variables = variables.iter().map(|one| format!("            - {one}\n")).collect::<String>(),
        file = indented(&file, 4),
        image = json!(image),
        labels = labels,
        name = name,
        pre_stop = command(options, &["--pre-stop"]),
        resources = pods.resources(),
        secret = if own_secret.is_some() { "" } else { &secret },
        secret_name = json!(own_secret.map_or_else(|| format!("{name}-peers"), str::to_owned)),
        secrets_rule = secrets_rule,
        user = indented(&pods.user_lines(), 8),
    );
    Generated { name: format!("{name}.yaml"), content }
}

pub(super) fn indented(text: &str, spaces: usize) -> String {
    text.lines().map(|line| format!("{}{line}\n", " ".repeat(spaces))).collect()
}

#[cfg(test)]
mod tests {
    use raftctl_cluster::spec::{is_name, parse};
    use serde::Deserialize as _;
    use serde_yaml::Value;

    use super::*;

    const OPTIONS: Options<'static> = Options { secret: "text", no_create: false, backup_files: &[] };

    const FILE: &str = "cluster: demo\netcd: 127.0.0.1:0\nprogram: 'echo \"$$HOME\": #'\nwitness: /mnt/share/raft\n\
        raft: {election_timeout: 2s, pre_vote: false}\nstorage: {snapshot_every: 5000}\n\
        nodes: [{name: w, role: learner}, {name: a}, {name: b, storage: {keep_logs: 0B}}]\n";

    fn spec(text: &str) -> Spec {
        parse("f.yaml", text, None, &[]).unwrap_or_else(|error| panic!("{error:?} in {text}"))
    }

    fn default_pods() -> PodOptions {
        let command = <PodOptions as clap::Args>::augment_args(clap::Command::new("pods"));
        clap::FromArgMatches::from_arg_matches(&command.get_matches_from(["pods"])).unwrap()
    }

    fn part(spec: &Spec, kind: &str) -> Value {
        let file = kubernetes(spec, "raftctl:1", None, &default_pods(), &OPTIONS).content;
        let mut parts = serde_yaml::Deserializer::from_str(&file).map(|part| Value::deserialize(part).unwrap());
        parts.find(|part| part["kind"] == kind).unwrap()
    }

    #[test]
    fn containers_get_all_settings_of_the_file() {
        let given = spec(FILE);
        let pods = spec(part(&given, "ConfigMap")["data"]["cluster.yaml"].as_str().unwrap());
        let compose: Value = serde_yaml::from_str(&compose(&given, &OPTIONS)[0].content).unwrap();
        let services = spec(&compose["configs"]["cluster"]["content"].as_str().unwrap().replace("$$", "$"));
        for (theirs, order) in [(&pods, [1, 2, 0]), (&services, [0, 1, 2])] {
            assert_eq!((&theirs.settings, &theirs.witness), (&given.settings, &given.witness));
            assert!(!theirs.given.contains("raft.check_quorum") && theirs.given.contains("storage.sync"));
            for (node, own) in theirs.nodes.iter().zip(order.map(|at| &given.nodes[at])) {
                assert_eq!((node.role, node_settings(&node.own)), (own.role, node_settings(&own.own)));
            }
        }
        assert_eq!(compose["services"]["a"]["environment"]["RAFTCTL_NODE_ETCD"], "0.0.0.0:2379");
        assert!(serde_yaml::to_string(&part(&given, "StatefulSet")).unwrap().contains("0.0.0.0:2379"));
    }

    #[test]
    fn settings_restart_the_pods_and_their_number_does_not() {
        let template = |text: &str| part(&spec(text), "StatefulSet")["spec"]["template"].clone();
        let three = template("cluster: demo\nnodes: 3\n");
        assert_eq!(three, template("cluster: demo\nnodes: 5\n"));
        assert_ne!(three, template("cluster: demo\nnodes: [{name: a}, {name: b}, {name: c, role: learner}]\n"));
        assert_ne!(three, template("cluster: demo\nnodes: 3\nraft: {election_timeout: 1s}\n"));
    }

    #[test]
    fn the_fields_that_kubernetes_cannot_change_are_those_of_the_first_release() {
        let released = "{serviceName: demo, podManagementPolicy: Parallel, selector: {matchLabels: {app: demo}}, \
            volumeClaimTemplates: [{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, \
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}]}";
        let set = part(&spec(FILE), "StatefulSet");
        for (key, value) in serde_yaml::from_str::<serde_yaml::Mapping>(released).unwrap() {
            assert_eq!(set["spec"][&key], value);
        }
    }

    #[test]
    fn services_lead_to_declared_ports_by_their_names_and_udp_comes_first() {
        let given = spec(FILE);
        let set = part(&given, "StatefulSet");
        let declared = set["spec"]["template"]["spec"]["containers"][0]["ports"].as_sequence().unwrap();
        let file = kubernetes(&given, "x", None, &default_pods(), &OPTIONS).content;
        for object in serde_yaml::Deserializer::from_str(&file).map(|part| Value::deserialize(part).unwrap()) {
            assert_eq!(object["metadata"]["labels"]["app.kubernetes.io/instance"], "demo");
            let Some(ports) = object["spec"]["ports"].as_sequence() else { continue };
            assert!(ports[0]["protocol"] == "UDP" && ports[1]["port"] == ports[0]["port"]);
            for port in ports {
                let target = declared.iter().find(|target| target["name"] == port["targetPort"]).unwrap();
                assert_eq!((&target["containerPort"], &target["protocol"]), (&port["port"], &port["protocol"]));
            }
        }
    }

    #[test]
    fn a_secret_is_random_unless_an_earlier_file_has_one() {
        let first = secret_in("");
        assert_ne!(first, secret_in(""));
        let options = Options { secret: &first, no_create: false, backup_files: &[] };
        assert_eq!(secret_in(&kubernetes(&spec(FILE), "x", None, &default_pods(), &options).content), first);
        assert!(!kubernetes(&spec(FILE), "x", Some("own"), &default_pods(), &options).content.contains(&first));
    }

    #[test]
    fn names_stay_names_whatever_they_look_like() {
        // Parsers of YAML 1.1 read these as truth values, numbers and times.
        let text = "cluster: 'NAME'\nnodes: [{name: 'NAME'}, {name: '13'}, {name: 'x-', role: learner}]\n";
        for name in ["on", "12", "-x", "1e3", "no", &"a".repeat(NAME_LENGTH_MAX)] {
            let given = spec(&text.replace("NAME", name));
            let label = |text: &Value| {
                let text = text.as_str().unwrap_or_else(|| panic!("{name}: {text:?} is no text"));
                let is_good = |one: char| one.is_ascii_lowercase() || one.is_ascii_digit() || one == '-';
                assert!(text.starts_with(|one: char| one.is_ascii_lowercase()) && text.chars().all(is_good), "{text}");
                assert!(!text.ends_with('-') && text.len() <= 48, "{text}");
                text.to_owned()
            };
            let file = compose(&given, &OPTIONS).remove(0).content;
            assert!(!file.contains(&format!(": {name}\n")), "{file}");
            let compose: Value = serde_yaml::from_str(&file).unwrap();
            label(&compose["name"]);
            for (service, node) in compose["services"].as_mapping().unwrap().iter().skip(1).zip(&given.nodes) {
                assert_eq!(label(&service.1["hostname"]), label(service.0));
                assert_eq!(service.1["environment"]["RAFTCTL_NODE_NAME"].as_str(), Some(node.name.as_str()));
            }
            let set = label(&part(&given, "StatefulSet")["metadata"]["name"]);
            assert!(is_name(&format!("{set}-0")), "{set}");
            assert_eq!(spec(part(&given, "ConfigMap")["data"]["cluster.yaml"].as_str().unwrap()).cluster, name);
        }
    }
}
