//! The generated manifest under a real kubelet, with RBAC.

use std::path::Path;
use std::time::{Duration, Instant};

use super::writer::{Writer, assert_lease_is_held, hold_lease};
use super::{
    PROJECT, add_backup, begin_new_archive, go_back_to_an_earlier_moment, image, released_image, start,
    write_to_new_archive,
};
use crate::access::theft::{
    NEW_CLUSTER, assert_cannot_join, assert_copy_has_access, assert_copy_is_refused, keep_leader, wait_for_three_voters,
};
use crate::common::{Bed, Reader, released_binary, wait_for, wait_until};
use crate::durability::crashing_entry::{self, append_to_equal_logs};

mod from_git;

const DEPLOY: &str = "docs/deploy/kubernetes.md";
const OPERATE: &str = "docs/operate/kubernetes.md";
const RECOVERY: &str = "docs/emergencies/recover-on-kubernetes.md";
const RESTORE: &str = "docs/emergencies/restore-on-kubernetes.md";
const THEFT: &str = "docs/emergencies/stolen-on-kubernetes.md";
const RAFTCTL: &str = "kubectl exec demo-0 -- raftctl";

fn start_with_image() -> Option<(Bed, Reader)> {
    let (bed, mut reader) = start("kubernetes")?;
    reader.replacements.push(("registry.example/".into(), String::new()));
    let load = format!("'{PROJECT}/tests/beds/kubernetes' load '{}'", bed.directory().display());
    reader.ok(&format!("cat '{}' | {load}", image().display()));
    Some((bed, reader))
}

fn deploy() -> Option<(Bed, Reader)> {
    let (bed, mut reader) = start_with_image()?;
    reader.follow(DEPLOY, &["## 1.", "## 2."]);
    check_deployment(&bed, &mut reader);
    Some((bed, reader))
}

fn check_deployment(bed: &Bed, reader: &mut Reader) {
    wait_until("the pods are ready", || {
        assert_role_suffices(bed);
        reader.run("kubectl wait --for=jsonpath='{.status.readyReplicas}'=3 statefulset/demo --timeout=5s").1 == 0
    });
    wait_for_three_voters(reader, RAFTCTL);
    reader.follow(DEPLOY, &["## 3."]);
}

/// Pods work around some refusals, for example with DNS, so only the API server's record shows all of them.
fn assert_role_suffices(bed: &Bed) {
    assert_eq!(bed.ok("forbidden", &[]).stdout, "", "the generated Role does not allow these requests");
}

fn endpoint(reader: &mut Reader, pod: &str) -> String {
    reader.ok(&format!("kubectl get pod {pod} -o jsonpath='{{.status.podIP}}:7101'"))
}

/// The directory of a pod's volume on this machine.
fn volume(bed: &Bed, reader: &mut Reader, pod: &str) -> String {
    let name = reader.ok(&format!("kubectl get pvc data-{pod} -o jsonpath='{{.spec.volumeName}}'"));
    format!("'{}/root/volumes/{name}'", bed.directory().display())
}

#[test]
#[ignore = "thorough"]
fn pods_lose_no_write_while_they_are_upgraded_replaced_and_scaled() {
    if released_binary().is_none() {
        return;
    }
    let Some((bed, mut reader)) = start_with_image() else { return };
    let load = format!("'{PROJECT}/tests/beds/kubernetes' load '{}'", bed.directory().display());
    reader.ok(&format!("{} | {load}", released_image("raftctl:0.6.0")));
    reader.follow(DEPLOY, &["## 1."]);
    let generate = "generate kubernetes raftctl.yaml --image raftctl:0.6.0 --client-secret app";
    reader.ok(&format!(r#""$RELEASED_RAFTCTL" {generate} | kubectl apply -f -"#));
    check_deployment(&bed, &mut reader);
    reader.follow(DEPLOY, &["## 4."]);
    let application = "kubectl exec app -- raftctl";
    let mut writer = Writer::start(&bed, application);
    hold_lease(&mut reader, application);
    upgrade_one_pod_and_roll_back(&mut reader, &mut writer);
    // Only the image was new so far, and the former Role does not cover ConfigMaps.
    let refused = bed.ok("forbidden", &[]).stdout;
    assert!(refused.lines().all(|request| request.ends_with("/configmaps/demo")), "{refused}");
    for task in ["## Save a backup", "## Change settings", "## Replace a volume", "## Scale"] {
        reader.follow(OPERATE, &[task, "# Operate"]);
        assert_eq!(bed.ok("forbidden", &[]).stdout, refused);
        wait_for_three_voters(&mut reader, RAFTCTL);
        writer.assert_nothing_is_lost(&mut reader, task);
    }
    assert_lease_is_held(&mut reader, application, "the upgrade");
    drop(writer);
    assert_eq!(reader.ok("kubectl get service demo-client -o jsonpath='{.spec.ports[*].protocol}'"), "UDP TCP");
    wait_for_upgraded_pods(&mut reader, 3);
    reader.follow(OPERATE, &["## Erase"]);
}

/// The log keeps its format while one pod runs the previous release, so a rollback is still possible.
fn upgrade_one_pod_and_roll_back(reader: &mut Reader, writer: &mut Writer) {
    let update_from = |pod: u8| {
        format!("kubectl patch statefulset demo -p 'spec: {{updateStrategy: {{rollingUpdate: {{partition: {pod}}}}}}}'")
    };
    reader.ok(&update_from(2));
    reader.ok("kubectl set image statefulset/demo node=raftctl:0.7.0");
    wait_for_upgraded_pods(reader, 1);
    for leader in ["demo-2", "demo-0"] {
        let transfer = format!("{RAFTCTL} leader transfer --to {leader}");
        wait_until(&transfer, || reader.run(&transfer).1 == 0);
        writer.assert_nothing_is_lost(reader, &transfer);
    }
    reader.ok("kubectl rollout undo statefulset/demo");
    wait_for_upgraded_pods(reader, 0);
    writer.assert_nothing_is_lost(reader, "the rollback");
    reader.ok(&update_from(0));
}

/// Waits until the cluster is healthy, and this number of its members run today's version.
fn wait_for_upgraded_pods(reader: &mut Reader, count: usize) {
    wait_until(&format!("{count} pods run this version"), || {
        let (printed, code) = reader.run(&format!("sleep 1; {RAFTCTL} status --wait healthy -o json 2>/dev/null"));
        let status: serde_json::Value = serde_json::from_str(&printed.concat()).unwrap_or_default();
        let members = status["members"].as_array().into_iter().flatten();
        code == 0 && members.filter(|member| member["version"] == env!("CARGO_PKG_VERSION")).count() == count
    });
}

#[test]
#[ignore = "thorough"]
fn a_stolen_volume_is_locked_out_no_pod_joins_beyond_the_replicas_and_the_new_archive_is_restored() {
    let Some((bed, mut reader)) = start_with_image() else { return };
    reader.follow(DEPLOY, &["## 1."]);
    let Some(_store) = add_backup(&bed, &mut reader, 8353) else { return };
    reader.ok("kubectl create secret generic demo-backup --from-file=backup-key=backup.key --from-file=backup-credentials=credentials");
    reader.follow(DEPLOY, &["## 2."]);
    check_deployment(&bed, &mut reader);
    let volume = volume(&bed, &mut reader, "demo-2");
    wait_until("demo-2 has the CA key", || reader.run(&format!("test -e {volume}/node/identity/ca-key.pem")).1 == 0);
    reader.ok(&format!("mkdir stolen && cp -r {volume}/node/identity stolen/"));
    reader.ok("kubectl get secret demo-peers -o jsonpath='{.data.secret}' | base64 -d >stolen/secret");
    let first = endpoint(&mut reader, "demo-0");
    assert_copy_has_access(&mut reader, &first);
    assert_cannot_join(&mut reader, "demo", "demo-3", &format!("demo-0={first}"), "its list of peers lacks demo-3");
    assert!(!reader.ok("kubectl logs demo-0").contains("other users"), "a mounted Secret needs no warning");

    reader.follow(NEW_CLUSTER, &["### On Kubernetes"]);
    assert!(reader.ok("raftctl snapshot show demo-0.snap --items").contains("green"));
    keep_leader(&mut reader, RAFTCTL);
    let read_ca = r"kubectl get secret demo-app-identity -o jsonpath='{.data.ca\.pem}' | base64 -d";
    reader.follow(THEFT, &["## 1.", "## 2."]);
    wait_until("the application's Secret has only the new CA", || {
        reader.run(&format!("{RAFTCTL} cert show --pem")) == reader.run(read_ca)
    });
    for pod in ["demo-0", "demo-1", "demo-2"] {
        let endpoint = endpoint(&mut reader, pod);
        assert_copy_is_refused(&mut reader, &endpoint);
        assert_cannot_join(&mut reader, "demo", "demo-3", &format!("{pod}={endpoint}"), "another secret");
        wait_for_three_voters(&mut reader, &format!("kubectl exec {pod} -- raftctl"));
    }
    reader.follow(DEPLOY, &["## 4."]);
    begin_new_archive(&mut reader, THEFT, RAFTCTL);
    reader.follow(THEFT, &["## 6."]);

    go_back_to_an_earlier_moment(&mut reader, RESTORE, RAFTCTL);
    write_to_new_archive(&mut reader, RAFTCTL, "shape round");
    reader.ok("kubectl delete statefulset demo --cascade=foreground && kubectl delete pvc data-demo-{0..2}");
    reader.ok("echo '  restore: auto' >>raftctl.yaml");
    reader.follow(RESTORE, &["## Restore the newest state"]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    assert_eq!(reader.ok(&format!("{RAFTCTL} get shape")), "round");
}

#[test]
#[ignore = "thorough"]
fn pods_are_recovered_from_one_surviving_volume_and_from_a_crashing_entry() {
    let Some((bed, mut reader)) = deploy() else { return };
    reader.follow(DEPLOY, &["## 4."]);
    reader.ok("kubectl exec demo-2 -- raftctl get colour --node demo-2");
    reader.follow(RECOVERY, &["## 1."]);
    let plan = wait_for("the pods have a plan", || {
        let log = reader.ok("sleep 2; kubectl logs demo-2");
        let (_, proposal) = log.rsplit_once("demo-0: has no data")?;
        Some(proposal.split_once("demo-1: has no data")?.1.split_once("raftctl/recover=")?.1.lines().next()?.to_owned())
    });
    reader.replacements.push(("demo-2.3fa85f64.2.15".into(), plan));
    reader.follow(RECOVERY, &["## 2.", "## 3.", "## 4."]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    assert_role_suffices(&bed);

    let (index, pod) = crash_all_pods(&bed, &mut reader);
    reader.follow_with(
        crashing_entry::PAGE,
        &["## On Kubernetes"],
        &[("1204", &index), (" demo-0 ", &format!(" {pod} "))],
    );
    reader.ok("sed -i s/client.default/client.demo2/ app.yaml");
    reader.follow(RESTORE, &["## Restore a backup file"]);
    wait_for_three_voters(&mut reader, "kubectl exec -n demo2 demo-0 -- raftctl");
    reader.ok("kubectl get pvc data-demo-0 data-demo-1 data-demo-2");
    assert_role_suffices(&bed);
}

/// Returns the index of the fatal entry, and a pod whose container has stopped restarting its node.
fn crash_all_pods(bed: &Bed, reader: &mut Reader) -> (String, &'static str) {
    let pods = ["demo-0", "demo-1", "demo-2"];
    let directories = pods.map(|pod| Path::new(volume(bed, reader, pod).trim_matches('\'')).join("node"));
    let index = wait_for("the nodes end with equal logs", || {
        wait_for_three_voters(reader, RAFTCTL);
        reader.ok("kubectl delete statefulset demo --cascade=foreground");
        let index = append_to_equal_logs(&directories);
        reader.ok(
            "raftctl generate kubernetes raftctl.yaml --image raftctl:0.7.0 --client-secret app | kubectl apply -f -",
        );
        index
    });
    let pod = wait_for("a container waits", || {
        pods.into_iter()
            .find(|pod| reader.run(&format!("kubectl logs {pod}")).0.concat().contains("the container waits"))
    });
    (index, pod)
}

#[test]
#[ignore = "thorough"]
fn a_helm_release_keeps_its_writes_and_its_secret_until_it_is_installed_again() {
    let Some((bed, mut reader)) = start_with_image() else { return };
    reader.replacements.push(("~/raftctl".into(), format!("'{PROJECT}'")));
    reader.follow(DEPLOY, &["## Install with Helm"]);
    let mut writer = Writer::start(&bed, RAFTCTL);
    let read_secret = "kubectl get secret demo-peers -o jsonpath='{.data.secret}'";
    let secret = reader.ok(read_secret);
    reader.follow(OPERATE, &["## Upgrade or scale with Helm"]);
    wait_until("five voters run", || reader.run(&format!("sleep 1; {RAFTCTL} status")).0.concat().contains("5 of 5"));
    writer.assert_nothing_is_lost(&mut reader, "the upgrade");
    reader.follow(OPERATE, &["## Roll back with Helm"]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    writer.assert_nothing_is_lost(&mut reader, "the rollback");
    assert_role_suffices(&bed);
    let upgrade =
        format!("! helm upgrade demo '{PROJECT}/packaging/helm/raftctl' -f values.yaml --set config.mistyped=1");
    assert!(reader.ok(&format!("{upgrade},config.cluster=other")).contains("runs the cluster demo"));
    assert!(reader.ok(&format!("{upgrade},storageSize=30Gi")).contains("cannot change storageSize"));
    reader.ok("kubectl rollout status statefulset/demo --timeout=3m");
    assert!(reader.ok(&format!("{upgrade},image=raftctl:0.4.0")).contains("0.4.0 cannot read the data"));
    reader.ok(&upgrade);
    assert!(reader.ok("kubectl logs demo-check").contains("mistyped"));
    assert!(!reader.ok("kubectl get configmaps -o yaml").contains("mistyped"));
    // The pods may lose their Role before they see that their StatefulSet is gone.
    reader.ok("kubectl delete rolebinding demo && kubectl delete statefulset demo");
    reader.ok("kubectl wait --for=delete pod -l app=demo --timeout=2m");
    reader.follow(OPERATE, &["## Uninstall"]);
    reader.follow(DEPLOY, &["## Install with Helm"]);
    writer.assert_nothing_is_lost(&mut reader, "a new installation");
    assert_eq!(reader.ok(read_secret), secret);
}

#[test]
#[ignore = "thorough"]
fn a_release_of_the_former_chart_is_upgraded_in_place_and_gains_a_secret() {
    if released_binary().is_none() {
        return;
    }
    let Some((bed, mut reader)) = start_with_image() else { return };
    let load = format!("'{PROJECT}/tests/beds/kubernetes' load '{}'", bed.directory().display());
    reader.ok(&format!("{} | {load}", released_image("raftctl:0.6.0")));
    reader.ok("echo '{cluster: demo, nodes: 3, etcd: 0.0.0.0:2379}' >raftctl.yaml");
    let values = "--set-file clusterFile=raftctl.yaml --set memory=1Gi,image=raftctl";
    reader.ok(&format!("helm install store '{PROJECT}/tests/released/containers/chart-0.6.0' {values}:0.6.0"));
    check_deployment(&bed, &mut reader);
    let mut writer = Writer::start(&bed, RAFTCTL);
    let old_map = reader.ok("kubectl get pod demo-0 -o jsonpath='{.metadata.annotations.raftctl/config-map}'");
    let client = "config.clients.app.role=client,clientSecrets.app=true";
    reader.ok(&format!("helm upgrade store '{PROJECT}/packaging/helm/raftctl' {values}:0.7.0,{client}"));
    let old_file = reader.ok(&format!("kubectl get configmap {old_map} -o yaml"));
    assert!(!old_file.contains("clients"), "old pods keep their file: {old_file}");
    reader.ok("kubectl wait --for=jsonpath='{.status.updatedReplicas}'=2 statefulset/demo --timeout=3m");
    reader.ok("kubectl rollout status statefulset/demo");
    reader.ok("helm test store --logs");
    writer.assert_nothing_is_lost(&mut reader, "the upgrade");
}

#[test]
#[ignore = "thorough"]
fn a_removed_client_is_locked_out_while_a_pod_is_down_and_an_old_pod_does_not_let_it_in_again() {
    let Some((bed, mut reader)) = start("kubernetes") else { return };
    // This image has a shell.
    reader.ok("mkdir image && mv small image/raftctl");
    bed.ok("image", &["raftctl:0.7.0", bed.work().join("image/raftctl").to_str().unwrap()]);
    let release = format!("helm upgrade --install demo '{PROJECT}/packaging/helm/raftctl' --set image=raftctl:0.7.0");
    let raftctl = "kubectl exec demo-2 -- raftctl";
    reader.ok(&format!("{release},config.clients.app.role=client,config.raft.election_timeout=2s"));
    check_deployment(&bed, &mut reader);
    let write = format!("{raftctl} put a 1 --identity /data/app");
    reader.ok(&format!("{raftctl} cert issue --name app --out /data/app && {write}"));
    reader.ok("kubectl exec demo-0 -- rm /data/node/identity/key.pem && kubectl delete pod demo-0 --grace-period=1");
    reader.ok("kubectl wait --for=create pod/demo-0");
    reader.ok(&format!("{release},config.clients.other.role=reader"));
    let is_refused = |reader: &mut Reader| reader.run(&format!("sleep 1; {write}")).0.concat().contains("E0303");
    wait_until("the client is refused", || is_refused(&mut reader));

    // The restarted pod has to declare this client again, which shows that it has applied a file.
    wait_until("the settings change", || {
        reader.run(&format!("{raftctl} config set clients.other=off raft.election_timeout=3s --yes")).1 == 0
    });
    reader.ok("kubectl exec demo-1 -- sh -c 'kill 1' || true");
    reader.ok("kubectl wait --for=jsonpath='{.status.containerStatuses[0].restartCount}'=1 pod/demo-1 --timeout=2m");
    let export = format!("sleep 1; {raftctl} config export");
    wait_until("the clients are applied", || reader.run(&export).0.concat().contains("other: {role"));
    assert!(reader.ok("kubectl exec demo-1 -- cat /etc/raftctl/cluster.yaml").contains("app:"));
    assert!(is_refused(&mut reader));
    assert!(reader.ok(&export).contains("election_timeout: 3s"));
    assert_role_suffices(&bed);
}

/// An overlay that renames everything. Its patch stands in for OpenShift, which assigns such ids.
const OVERLAY: &str = "resources: [demo.yaml]
namespace: staging
namePrefix: eu-
nameSuffix: -b
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: demo}
      spec: {template: {spec: {securityContext: {runAsUser: 1000680001, fsGroup: 1000680001}}}}
";

#[test]
#[ignore = "thorough"]
fn renamed_pods_with_an_assigned_user_serve_a_laptop_and_rarely_ask_the_api() {
    let Some((bed, mut reader)) = start_with_image() else { return };
    std::fs::write(bed.work().join("kustomization.yaml"), OVERLAY).unwrap();
    reader.follow(DEPLOY, &["## 1."]);
    reader.ok("echo '  laptop: {role: admin}' >>raftctl.yaml");
    reader.ok("unset XDG_CONFIG_HOME XDG_STATE_HOME; echo 'etcd: 0.0.0.0:2379' >>raftctl.yaml");
    reader.ok(
        "raftctl generate kubernetes raftctl.yaml --image raftctl:0.7.0 --client-secret app --user assigned --out .",
    );
    reader
        .ok("cp $KUBECONFIG kubeconfig && KUBECONFIG=kubeconfig && kubectl config set-context bed --namespace staging");
    reader.ok("kubectl create namespace staging && kubectl apply -k . && kubectl rollout status statefulset/eu-demo-b");
    let raftctl = "kubectl exec eu-demo-b-0 -- raftctl";
    wait_for_three_voters(&mut reader, raftctl);
    keep_leader(&mut reader, raftctl);
    let written = reader.ok(&format!("{raftctl} submit put colour green"));
    reader.ok(r"kubectl wait --for=jsonpath='{.data.key\.pem}' secret/eu-demo-app-identity-b --timeout=2m");
    assert_few_api_requests(&bed);
    let volume = volume(&bed, &mut reader, "eu-demo-b-0");
    let certificate = reader.ok(&format!("openssl x509 -noout -text -in {volume}/node/identity/cert.pem"));
    assert!(certificate.contains("DNS:eu-demo-client-b.staging.svc") && certificate.contains("DNS:localhost"));
    assert!(certificate.contains("DNS:eu-demo-b-0.eu-demo-b.staging.svc.cluster.local"));

    // The first pod has created the cluster and leads it, so the laptop enters through a follower.
    reader.replacements = vec![("demo-0".into(), "eu-demo-b-2".into()), ("demo-1".into(), "eu-demo-b-1".into())];
    reader.follow(OPERATE, &["## Connect from your laptop", "## Restore keys", "## Create a support bundle"]);
    let revision = written.split(' ').nth(1).unwrap();
    reader.ok(&format!("raftctl delete colour --cluster demo && raftctl restore --all --at {revision} --cluster demo"));
    assert_eq!(reader.ok("raftctl get colour --cluster demo"), "green");
    assert_role_suffices(&bed);
}

/// Waits for 20 seconds in which all pods together make at most ten requests.
fn assert_few_api_requests(bed: &Bed) {
    let requests = || std::fs::read_to_string(bed.directory().join("root/var/log/audit.log")).unwrap().lines().count();
    let (mut since, mut before) = (Instant::now(), requests());
    wait_until("idle pods make few API requests", || {
        if requests() > before + 10 {
            (since, before) = (Instant::now(), requests());
        }
        since.elapsed() > Duration::from_secs(20)
    });
}
