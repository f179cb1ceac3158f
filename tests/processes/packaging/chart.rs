//! The Helm chart creates the objects of `generate kubernetes`, and refuses values that would not work.

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};

use crate::common::{Home, Ran, is_given};

const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/helm/raftctl");

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/containers");

const PLAIN: &str = "cluster: demo\nnodes: 3\netcd: off\n";

const WITH_CLIENTS: &str = "cluster: demo\nnodes: 3\nclients: {shop: {role: client}, web: {role: reader}, old: off}\n";

/// Runs a line in a folder that has `file` as raftctl.yaml. `.ci/packages` installs Helm for the test beds.
fn run(file: &str, line: &str) -> Ran {
    let home = Home::new();
    fs::write(home.0.path().join("raftctl.yaml"), file).unwrap();
    home.follow(&format!(
        "cd \"$RAFTCTL_HOME\"; export KUBECONFIG=/dev/null PATH=\"$PATH:/opt/raftctl-beds/conda/bin\"; {line}"
    ))
}

#[test]
fn the_check_before_an_upgrade_knows_the_newest_entry_version() {
    let check = fs::read_to_string(format!("{CHART}/templates/check-upgrade.yaml")).unwrap();
    let releases = check.lines().find(|line| line.contains("$firstReleases := dict")).unwrap();
    assert!(releases.contains(&format!(r#" "{}" "#, raftctl_raft::ENTRY_VERSION_NEWEST)), "{releases}");
}

#[test]
fn only_the_tag_of_an_image_named_raftctl_counts_as_its_version() {
    if !has_helm() {
        return;
    }
    let images = r#""raftctl:0.4.0" "host:5000/team/raftctl:v0.5.0-arm64" "myapp:0.2.0" "raftctl/my-raftctl:0.2.0""#;
    let file = ["found: x{{ range list ", images, r#" }}({{ include "raftctl.versionOf" . }}){{ end }}"#].concat();
    let line = format!(
        "mkdir -p c/templates; cp '{CHART}/Chart.yaml' c; cp '{CHART}/templates/_pods.tpl' raftctl.yaml c/templates; \
         helm template c"
    );
    let ran = run(&file, &line);
    assert!(ran.stdout.contains("(0.4.0)(0.5.0)()()"), "{}{}", ran.stdout, ran.stderr);
}

fn has_helm() -> bool {
    is_given(run("", "command -v helm").exit == 0, "helm is not installed")
}

fn template(file: &str, values: &str) -> Ran {
    run(
        file,
        &format!("helm template release '{CHART}' --set-file clusterFile=raftctl.yaml --set 'image=x:1,{values}'"),
    )
}

/// The objects and hooks of an upgrade of the release `demo`, with this values file.
fn with_values(values: &str) -> BTreeMap<String, Value> {
    objects(&run(values, &format!("helm template demo '{CHART}' --is-upgrade -f raftctl.yaml --set image=x:1")))
}

fn pod_of(objects: &BTreeMap<String, Value>) -> &Value {
    &objects["StatefulSet/demo"]["spec"]["template"]
}

/// All values that a pod has for a variable.
fn variable<'a>(pod: &'a Value, name: &str) -> Vec<&'a str> {
    let variables = pod["spec"]["containers"][0]["env"].as_array().unwrap();
    variables.iter().filter(|one| one["name"] == name).map(|one| one["value"].as_str().unwrap()).collect()
}

/// `KIND/NAME` of the ConfigMap whose file a node reads. The last one of the volume wins.
fn config_map(pod: &Value) -> String {
    let sources = pod["spec"]["volumes"][1]["projected"]["sources"].as_array().unwrap();
    format!("ConfigMap/{}", sources.iter().rev().find_map(|source| source["configMap"]["name"].as_str()).unwrap())
}

fn file_of(objects: &BTreeMap<String, Value>) -> &str {
    objects[&config_map(pod_of(objects))]["data"]["cluster.yaml"].as_str().unwrap()
}

/// The objects by `KIND/NAME`.
fn objects(ran: &Ran) -> BTreeMap<String, Value> {
    assert_eq!(ran.exit, 0, "{ran:?}");
    let name = |object: &Value| format!("{}/{}", object["kind"], object["metadata"]["name"]).replace('"', "");
    let documents = ran.stdout.split("\n---\n").map(|text| serde_yaml::from_str::<Value>(text).unwrap());
    documents.map(|object| (name(&object), object)).collect()
}

/// The objects without Helm's own metadata and test, the random secret, and the form and versions of the cluster file.
fn comparable(ran: &Ran) -> BTreeMap<String, Value> {
    let mut objects = objects(ran);
    objects.retain(|_, object| object["metadata"]["annotations"]["helm.sh/hook"] != "test");
    let pod = objects.values_mut().find_map(|object| object.pointer_mut("/spec/template")).unwrap();
    if let Some(version) = pod["metadata"]["annotations"].as_object_mut().unwrap().remove("raftctl/config-map") {
        let sources = pod["spec"]["volumes"][1]["projected"]["sources"].as_array_mut().unwrap();
        sources.retain(|source| source["configMap"]["name"] != version);
        objects.retain(|_, object| object["metadata"]["name"] != version);
    }
    for (parent, key) in [
        ("/metadata", "namespace"),
        ("/metadata", "annotations"),
        ("/metadata/labels", "app.kubernetes.io/managed-by"),
        // The manifest must also select the pods of version 0.2, which lack this label.
        ("/spec/selector", "app.kubernetes.io/name"),
        ("/spec/selector/matchLabels", "app.kubernetes.io/name"),
        // The chart states the default type of a Service.
        ("/spec", "type"),
        ("/stringData", "secret"),
        ("/data", "cluster.yaml"),
        ("/spec/template/metadata/annotations", "raftctl/settings"),
    ] {
        for fields in objects.values_mut().filter_map(|object| object.pointer_mut(parent)?.as_object_mut()) {
            fields.remove(key);
        }
    }
    objects
}

#[test]
#[ignore = "thorough"]
fn the_chart_and_the_manifest_have_the_same_objects() {
    if !has_helm() {
        return;
    }
    let with_etcd = "cluster: 'on'\netcd: 0.0.0.0:2379\netcd_name: [a.example.com, b.example.com]\n\
        nodes: [{name: a, role: learner}, {name: b}]\n";
    for (file, options, values) in [
        (PLAIN, "", ""),
        (WITH_CLIENTS, "--client-secret shop --client-secret web", "clientSecrets.shop=true,clientSecrets.web=true"),
        ("cluster: demo\nnodes: 1\nbackup: {to: /mnt/backups, key_file: key}\n", "", "backupSecret=demo-backup"),
        (PLAIN, "--user assigned --secret own --no-create", "user=assigned,existingSecret=own,noCreate=true"),
        (
            with_etcd,
            "--storage-class fast --storage-size 50Gi --memory 2Gi --cpu 2 --user 1000680000",
            "storageClass=fast,storageSize=50GiB,memory=2GiB,cpu=2,user=1000680000",
        ),
    ] {
        let manifest = run(file, &format!("raftctl generate kubernetes raftctl.yaml --image x:1 {options}"));
        assert_eq!(comparable(&template(file, values)), comparable(&manifest), "{options}");
    }
    let chart: Value = serde_yaml::from_str(&fs::read_to_string(format!("{CHART}/Chart.yaml")).unwrap()).unwrap();
    assert_eq!([&chart["version"], &chart["appVersion"]], [env!("CARGO_PKG_VERSION"); 2]);
}

#[test]
#[ignore = "thorough"]
fn pods_get_the_whole_cluster_file_and_restart_only_for_its_settings() {
    if !has_helm() {
        return;
    }
    let file = format!("---\n{PLAIN}program: 'echo \"{{{{ é }}}}\" $$HOME'\r\nfuture: {{every: 2000000}}");
    assert_eq!(file_of(&objects(&template(&file, ""))), file);
    let pod = |file: &str, values| objects(&template(file, values))["StatefulSet/demo"]["spec"]["template"].clone();
    let plain = pod(PLAIN, "");
    assert_eq!(plain, pod(&PLAIN.replace('3', "5"), ""));
    // A pod must not get the file of another template, except for what a waiting one asks for.
    assert_ne!(config_map(&plain), config_map(&pod(&file, "")));
    assert_ne!(config_map(&plain), config_map(&pod(PLAIN, "image=x:2")));
    assert_eq!(config_map(&plain), config_map(&pod(PLAIN, "config.backup.restore=auto")));
    let with_store = pod(PLAIN, "config.backup.to=/a,backupSecret=key");
    assert_eq!(config_map(&plain), config_map(&with_store));
    assert_ne!(config_map(&plain), config_map(&pod(PLAIN, "config.backup.to=/$STORE,backupSecret=key")));
    assert_eq!(plain, pod(PLAIN, "archive=keep-3fa85f64-0123abcd"));
    let recovering = objects(&template(PLAIN, "recover=demo-2.3f.3.12"));
    assert_eq!(recovering["StatefulSet/demo"]["metadata"]["annotations"]["raftctl/recover-helm"], "demo-2.3f.3.12");
    assert_eq!(pod_of(&recovering), &plain);
    assert_ne!(plain, pod(&PLAIN.replace('3', "[{name: a}, {name: b}, {name: c, role: learner}]"), ""));
    let extras = "extraEnv[0].name=mine,extraVolumes[0].name=mine,extraVolumeMounts[0].name=mine,\
        imagePullSecrets[0].name=mine,nodeSelector.disk=mine,tolerations[0].key=mine,podAnnotations.team=mine,\
        podLabels.team=mine,priorityClassName=mine,affinity.nodeAffinity.key=mine,\
        topologySpreadConstraints[0].topologyKey=mine";
    assert_eq!(pod(PLAIN, extras).to_string().matches("mine").count(), extras.split(',').count());
}

#[test]
#[ignore = "thorough"]
fn the_chart_names_the_value_that_is_wrong() {
    if !has_helm() {
        return;
    }
    for (file, values, named) in [
        (PLAIN, "image=", "set image"),
        ("raftctl.yaml", "", "--set-file"),
        ("cluster: demo\nnodes: ${N}", "", "`nodes`"),
        ("cluster: on\nnodes: 3", "", "`cluster`"),
        ("cluster: demo\nnodes: 1\nbackup: {to: /mnt/backups, key_file: key}", "", "backupSecret"),
        ("backup: {to: 's3://b/k?credentials=keys', key_file: key}", "backupSecret=own", "`credentials=` needs a path"),
        ("witness: 's3://b/k?credentials=/keys&ca=ca.pem'", "", "witness: `ca=` needs a path"),
        (PLAIN, "memory=512m", "memory"),
        (PLAIN, "memory=2Mi", "memory"),
        (PLAIN, "storageSize=0Gi", "storageSize"),
        (PLAIN, "service.externalTrafficPolicy=Local", "ClusterIP"),
        (PLAIN, "replicas=5", "replicas"),
        (PLAIN, "config.etcd=0.0.0.0:7101", "`etcd`"),
        (PLAIN, "serviceAccount.create=false", "serviceAccount.name"),
        (PLAIN, "clientSecretTTL=4m", "clientSecretTTL"),
        (WITH_CLIENTS, "clientSecrets.old=true", "not declared"),
        (WITH_CLIENTS, "clientSecrets.shop.name=demo-peers", "another use"),
        (WITH_CLIENTS, "clientSecrets.shop.name=a,caSecrets[0].name=a,caSecrets[0].namespace=default", "another use"),
    ] {
        let ran = template(file, values);
        assert!(ran.exit != 0 && ran.stderr.contains(named), "{file} {values}: {ran:?}");
    }
}

#[test]
#[ignore = "thorough"]
fn an_image_is_enough_and_names_follow_the_release() {
    if !has_helm() {
        return;
    }
    assert_eq!(file_of(&with_values("")), "clients: {}\ncluster: demo\nnodes: 3\n");
    let parent = "{apiVersion: v2, name: p, version: 1.0.0, dependencies: [{name: raftctl, version: '*'}, \
        {name: raftctl, version: '*', alias: db}, {name: raftctl, version: '*', alias: own}]}";
    let line = format!(
        "helm lint --strict '{CHART}' >&2 && mkdir -p p/charts && cp -r '{CHART}' p/charts && \
         cp raftctl.yaml p/Chart.yaml && helm template shop p \
         --set raftctl.image=x,db.image=x,own.image=x,own.fullnameOverride=mine,global.imageRegistry=registry.example"
    );
    let objects = objects(&run(parent, &line));
    for name in ["shop-raftctl", "shop-db", "mine"] {
        let pod = &objects[&format!("StatefulSet/{name}")]["spec"]["template"];
        assert_eq!(variable(pod, "RAFTCTL_CLUSTER"), [name]);
        assert_eq!(pod["spec"]["containers"][0]["image"], "registry.example/x");
    }
}

#[test]
#[ignore = "thorough"]
fn an_overlay_changes_single_settings() {
    if !has_helm() {
        return;
    }
    let objects = with_values(
        "clusterFile: '{cluster: demo, nodes: 5, witness: /w, raft: {election_timeout: 2s, clock_drift: 3%}}'\n\
         config: {witness: off, raft: {clock_drift: null}, storage: {snapshot_every: 30000000}}",
    );
    let expected = "cluster: demo\nnodes: 5\nraft:\n  election_timeout: 2s\n\
        storage:\n  snapshot_every: 30000000\nwitness: false\n";
    assert_eq!(file_of(&objects), expected);
    let ran = run(expected, "raftctl config view --file raftctl.yaml");
    assert_eq!(ran.exit, 0, "{ran:?}");
}

#[test]
#[ignore = "thorough"]
fn a_release_of_the_previous_chart_keeps_its_values_objects_ports_and_immutable_fields() {
    if !has_helm() {
        return;
    }
    let old_chart = format!("{RELEASED}/chart-0.6.0");
    let file = "cluster: demo\nnodes: 3\netcd: 0.0.0.0:2400\n";
    let values = format!("-f '{old_chart}/values.yaml' --set-file clusterFile=raftctl.yaml --set image=x:1");
    let old = objects(&run(file, &format!("helm template release '{old_chart}' {values}")));
    let new = objects(&run(file, &format!("helm template release '{CHART}' {values},commonLabels.team=a")));
    // Each image has its own ConfigMap.
    for (name, object) in old.iter().filter(|(name, _)| !name.starts_with("ConfigMap/demo-")) {
        let mut object = object.clone();
        // Kubernetes adds these two itself.
        if let Some(claim) = object.pointer_mut("/spec/volumeClaimTemplates/0") {
            claim["apiVersion"] = "v1".into();
            claim["kind"] = "PersistentVolumeClaim".into();
        }
        for field in ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates", "clusterIP"] {
            assert_eq!(new[name]["spec"][field], object["spec"][field], "{name} {field}");
        }
    }
    let ports = new["Service/demo-client"]["spec"]["ports"].as_array().unwrap();
    let of_etcd = ports.iter().filter(|port| port["targetPort"] == "etcd").filter_map(|port| port["port"].as_u64());
    assert_eq!(of_etcd.collect::<Vec<_>>(), [2379, 2400]);
    assert_eq!(variable(pod_of(&new), "RAFTCTL_NODE_ETCD"), ["0.0.0.0:2379"]);
}

#[test]
#[ignore = "thorough"]
fn pods_may_write_only_the_secrets_that_they_fill() {
    if !has_helm() {
        return;
    }
    let objects = with_values(
        "config: {clients: {web: {role: reader}}}\nclientSecrets: {web: {name: id, namespace: web}}\n\
         clientSecretTTL: 5m\ncaSecrets: [{name: ca, namespace: web}]\nserviceAccount: {create: false, name: own}",
    );
    assert!(!objects["Role/demo"].to_string().contains("secrets"));
    let rule =
        json!({"apiGroups": [""], "resources": ["secrets"], "verbs": ["get", "patch"], "resourceNames": ["id", "ca"]});
    assert_eq!(objects["Role/demo.default"]["rules"], json!([rule]));
    let account = json!({"kind": "ServiceAccount", "name": "own", "namespace": "default"});
    assert_eq!(objects["RoleBinding/demo.default"]["subjects"], json!([account]));
    for name in ["Secret/id", "Secret/ca", "Role/demo.default", "RoleBinding/demo.default"] {
        assert_eq!(objects[name]["metadata"]["namespace"], "web");
        assert!(objects[name].get("data").is_none(), "a sync would empty {name}");
    }
    for pod in [pod_of(&objects), &objects["Pod/demo-test"]] {
        assert_eq!(pod["spec"]["serviceAccountName"], "own");
        assert_eq!(variable(pod, "RAFTCTL_NODE_CLIENT_SECRET"), ["web=web/id"]);
        assert_eq!(variable(pod, "RAFTCTL_NODE_CLIENT_SECRET_TTL"), ["5m"]);
        assert_eq!(variable(pod, "RAFTCTL_NODE_CA_SECRET"), ["web/ca"]);
    }
}

#[test]
#[ignore = "thorough"]
fn hooks_get_the_values_of_the_nodes_but_are_not_selected_as_nodes() {
    if !has_helm() {
        return;
    }
    let objects = with_values(
        "resources: {limits: {cpu: 50m, memory: 128Mi}}\ncommonLabels: {app: demo, team: '1'}\n\
         extraEnv: [{name: RAFTCTL_HOME, value: /tmp/own}]\n\
         networkPolicy: {enabled: true}\npodMonitor: {enabled: true}",
    );
    assert!(objects.values().all(|object| object["metadata"]["labels"]["team"] == "1"));
    let pods = [pod_of(&objects), &objects["Pod/demo-test"], &objects["Pod/demo-check"]];
    let amounts = json!({"cpu": "50m", "memory": "128Mi"});
    for pod in pods {
        assert_eq!(pod["spec"]["containers"][0]["resources"], json!({"requests": amounts, "limits": amounts}));
        assert_eq!(variable(pod, "RAFTCTL_HOME"), ["/tmp/own"]);
    }
    let selected = |name: &str, selector: &str| {
        let labels = objects[name]["spec"].pointer(selector).unwrap().as_object().unwrap();
        pods.map(|pod| labels.iter().all(|(key, value)| pod["metadata"]["labels"][key] == *value))
    };
    assert_eq!(selected("Service/demo-client", "/selector"), [true, false, false]);
    for name in ["StatefulSet/demo", "PodDisruptionBudget/demo", "PodMonitor/demo"] {
        assert_eq!(selected(name, "/selector/matchLabels"), [true, false, false], "{name}");
    }
    assert_eq!(selected("NetworkPolicy/demo", "/ingress/0/from/0/podSelector/matchLabels"), [true; 3]);
}

#[test]
#[ignore = "thorough"]
fn only_extra_objects_that_are_text_are_templates() {
    if !has_helm() {
        return;
    }
    let object = r#"{kind: Own, metadata: {name: "{{ .Release.Name }}"}}"#;
    let objects = with_values(&format!("extraObjects: [{object}, '{object}']"));
    assert!(objects.contains_key("Own/demo") && objects.contains_key("Own/{{ .Release.Name }}"));
}
