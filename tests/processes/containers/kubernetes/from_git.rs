//! A parent chart with an application comes through disasters by its files alone, without `kubectl exec`.
//! A preview with the same name, store and key waits in another namespace meanwhile.

use std::time::Instant;

use super::{PROJECT, start_with_image};
use crate::common::{Reader, has_program, wait_for, wait_until};

/// The application has a namespace of its own, so that it outlives that of the cluster.
const PRODUCTION: &str = "helm upgrade --install shop shop -f key.yaml --set raftctl.clientSecrets.web.namespace=web";

const PREVIEW: &str =
    "helm upgrade --install shop shop -n preview -f key.yaml --set raftctl.config.nodes=1,raftctl.caSecrets=null";

const CERTIFICATE: &str = r"kubectl get secret shop-raftctl-web-identity -o jsonpath='{.data.cert\.pem}' -n";

const PREVIEW_POD: &str = "-n preview shop-raftctl-0";
const PRODUCTION_PODS: &str = "-l app=shop-raftctl --tail=-1";

fn create_namespace(reader: &mut Reader, name: &str) {
    let label = "pod-security.kubernetes.io/enforce=privileged";
    reader.ok(&format!("kubectl create namespace {name} && kubectl label namespace {name} {label}"));
}

/// Waits for this text in a log, and returns the rest of its last line.
fn wait_for_log(reader: &mut Reader, pods: &str, text: &str) -> String {
    wait_for(&format!("{text} is in the log of {pods}"), || {
        let log = reader.run(&format!("sleep 3; kubectl logs {pods}")).0.join("\n");
        Some(log.rsplit_once(text)?.1.lines().next().unwrap_or_default().to_owned())
    })
}

/// The time and the certificate of each acknowledged write in a log of the application.
fn writes(log: &str) -> Vec<(u64, String)> {
    let fields = log.lines().filter_map(|line| line.strip_prefix("written ")?.split_once(' '));
    fields.map(|(time, certificate)| (time.parse().unwrap(), certificate.to_owned())).collect()
}

fn wait_for_writes(reader: &mut Reader, count: usize) -> Vec<(u64, String)> {
    // The annotation makes the kubelet deliver a renewed Secret now, instead of within two minutes.
    let log = "sleep 3; kubectl annotate -n web --overwrite pod web at=$SECONDS; kubectl logs -n web web";
    let mut read = || writes(&reader.ok(log));
    let wanted = read().len() + count;
    wait_for("the application writes", || Some(read()).filter(|all| all.len() >= wanted))
}

fn assert_stored(reader: &mut Reader, written: &[(u64, String)], seconds_at_risk: u64) {
    let address = reader.ok("kubectl get service shop-raftctl-client -o jsonpath='{.spec.clusterIP}:7101'");
    reader.ok(&format!(
        "kubectl get -n web secret shop-raftctl-web-identity -o json |
            raftctl context add shop --endpoint {address} --identity -"
    ));
    let stored = reader.ok("raftctl scan web/ --cluster shop --timeout 60s && raftctl context rm shop");
    let times = written.iter().map(|(time, _)| *time);
    let end = times.clone().max().unwrap();
    let lost: Vec<u64> = times.filter(|time| !stored.contains(&format!("web/{time}"))).collect();
    println!("{} of {} writes are lost", lost.len(), written.len());
    assert!(lost.iter().all(|time| time + seconds_at_risk > end), "{lost:?} are lost, and the last is {end}");
}

#[test]
#[ignore = "thorough"]
fn an_application_outlives_its_namespace_its_majority_and_its_certificate() {
    let Some((bed, mut reader)) = has_program("etcdctl").then(start_with_image).flatten() else { return };
    let reader = &mut reader;
    bed.ok("image", &["etcdctl:bed", "etcdctl"]);
    reader.ok(&format!(
        "set -e; unset XDG_CONFIG_HOME XDG_STATE_HOME; STORE='{}/root/archive'
        install -d -m 777 -o 200000 -g 200000 $STORE
        cp -r '{PROJECT}/tests/beds/parent-chart' shop; cp -r '{PROJECT}/packaging/helm' shop/charts
        echo \"backupKey: '$(openssl rand -hex 32)'\" >key.yaml
        cp $KUBECONFIG kubeconfig; KUBECONFIG=kubeconfig; kubectl config set-context bed --namespace shop; set +e",
        bed.directory().display()
    ));
    ["shop", "web", "preview"].into_iter().for_each(|name| create_namespace(reader, name));
    reader.ok(&format!("{PRODUCTION} && kubectl wait -n web --for=condition=Ready pod/web --timeout=170s"));
    reader.ok("helm test shop --logs");
    let first = wait_for_writes(reader, 1).remove(0);
    let certificate = reader.ok(&format!("{CERTIFICATE} web"));
    reader.ok(&format!("{} --no-hooks | kubectl apply -f -", PRODUCTION.replace("upgrade --install", "template")));
    assert_eq!(reader.ok(&format!("{CERTIFICATE} web")), certificate, "a sync keeps the Secret");

    reader.ok(PREVIEW);
    wait_for_log(reader, PREVIEW_POD, "the old cluster still runs");
    pause(reader);
    reader.ok("kubectl scale statefulset/shop-raftctl --replicas=3 && helm test shop --logs");
    lose_and_recover_the_majority(reader);
    lose_and_restore_the_namespace(reader);
    assert_eq!(reader.ok(&format!("{CERTIFICATE} preview")), "");
    let log = reader.ok(&format!("kubectl logs {PREVIEW_POD}"));
    assert!(!log.contains("the state after") && log.matches("and waits").count() < 30, "{log}");

    keep_production_beside_an_empty_preview(reader);
    wait_until("the application has a new certificate", || wait_for_writes(reader, 2).pop().unwrap().1 != first.1);
    assert_eq!(wait_for_writes(reader, 2)[0], first, "the application has never restarted");
    reader.ok("helm test shop --logs");
    move_production_on_purpose(reader);
    take_the_move_back(reader);
    for request in ["get secret/backup", "patch secret/shop-raftctl-peers", "list secrets", "create secrets"] {
        let (answer, _) =
            reader.run(&format!("kubectl auth can-i {request} --as system:serviceaccount:shop:shop-raftctl"));
        assert_eq!(answer, ["no"], "{request}");
    }
}

/// Stops production until the preview has seen that.
fn pause(reader: &mut Reader) {
    reader.ok("kubectl scale statefulset/shop-raftctl --replicas=0");
    wait_for_log(reader, PREVIEW_POD, "belongs to another deployment");
}

/// A write that meets the stopping pods can stay in one log. No successor covers it, so production would keep serving.
fn pause_between_writes(reader: &mut Reader) {
    let select = |label: &str| {
        format!(
            r#"kubectl patch service shop-raftctl-client --type merge -p '{{"spec":{{"selector":{{"held":{label}}}}}}}'"#
        )
    };
    reader.ok(&select(r#""yes""#));
    wait_until("a write fails", || reader.ok("sleep 1; kubectl logs -n web web --tail=1").starts_with("failed"));
    pause(reader);
    reader.ok(&select("null"));
}

fn lose_and_restore_the_namespace(reader: &mut Reader) {
    let recovered = wait_for_writes(reader, 1).len();
    wait_for_writes(reader, 6);
    reader.ok("kubectl delete namespace shop --wait=false");
    // If the pods stop slowly, only a change makes Kubernetes look at the namespace again soon.
    let change = "sleep 3; kubectl annotate --overwrite namespace shop checked=$SECONDS";
    wait_until("the namespace is gone", || reader.run(change).0.concat().contains("NotFound"));
    let before = wait_for_writes(reader, 0);
    let began = Instant::now();
    create_namespace(reader, "shop");
    reader.ok(PRODUCTION);
    wait_for_writes(reader, 1);
    println!("the application writes {:.0?} after the second installation", began.elapsed());
    // The loss of the majority may have cost the last writes before it.
    assert_stored(reader, &[&before[..1], &before[recovered..]].concat(), 5);
}

fn keep_production_beside_an_empty_preview(reader: &mut Reader) {
    // The annotation makes the kubelet deliver the new file now.
    reader.ok(&format!("{PREVIEW},raftctl.config.backup.restore=never && kubectl annotate pod {PREVIEW_POD} at=now"));
    wait_until("the preview runs", || !reader.ok(&format!("sleep 3; {CERTIFICATE} preview")).is_empty());
    wait_until("it has the fourth archive", || reader.ok("sleep 1; ls $STORE/*/head | wc -l") == "4");
    reader.ok("helm uninstall -n preview shop");
    reader.ok("kubectl delete -n preview pvc --all && kubectl wait -n preview --for=delete pod/web --timeout=2m");
    reader.ok(&format!("{PRODUCTION},raftctl.archive=keep-00000000-00000000"));
    wait_for_log(reader, PRODUCTION_PODS, "is set, but has no effect");
    let word = wait_for_log(reader, PRODUCTION_PODS, "raftctl/archive=");
    reader.ok(&format!("{PRODUCTION},raftctl.archive={word}"));
    wait_for_log(reader, PRODUCTION_PODS, "a restore now chooses this cluster");
}

/// Since production was kept, its archive is the only one to choose.
fn move_production_on_purpose(reader: &mut Reader) {
    reader.ok(&format!("{PREVIEW},raftctl.noCreate=true"));
    pause_between_writes(reader);
    let arguments = wait_for_log(reader, PREVIEW_POD, "kubectl annotate");
    reader.ok(&format!("kubectl annotate {arguments}"));
    wait_for_log(reader, PREVIEW_POD, "has restored shop-raftctl");
}

/// No node and no client of production has met the successor.
fn take_the_move_back(reader: &mut Reader) {
    wait_until("the successor has an archive", || {
        reader.ok("sleep 1; ls $STORE/*/snapshot-* | xargs dirname | uniq | wc -l") == "5"
    });
    let written = wait_for_writes(reader, 0);
    reader.ok("helm uninstall -n preview shop && kubectl scale statefulset/shop-raftctl --replicas=3");
    wait_for_log(reader, PRODUCTION_PODS, "E0769");
    let word = wait_for_log(reader, PRODUCTION_PODS, "raftctl/archive=");
    let (later, log) =
        (wait_for_writes(reader, 0).split_off(written.len()), reader.ok(&format!("kubectl logs {PRODUCTION_PODS}")));
    assert!(later.is_empty(), "a replaced cluster has acknowledged {later:?}:\n{log}");
    reader.ok(&format!("{PRODUCTION},raftctl.archive={word}"));
    wait_for_writes(reader, 1);
    assert_stored(reader, &written[written.len() - 3..], 0);
}

/// The survivor is paused first, so that only the archive has the newest writes.
fn lose_and_recover_the_majority(reader: &mut Reader) {
    // The shell is in the control group of the bed, so this finds no process of another test.
    let paused = reader.ok("grep -lxz RAFTCTL_NODE_NAME=shop-raftctl-2 $(sed 's|.*|/proc/&/environ|' $(find \
        $(findmnt -fnt cgroup2 -o TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup) -name cgroup.procs)) 2>/dev/null |
        cut -d/ -f3; true");
    reader.ok(&format!("kill -STOP {paused}"));
    let written = wait_for_writes(reader, 3);
    wait_for_writes(reader, 4);
    reader.ok("kubectl delete pvc data-shop-raftctl-{0,1} --wait=false");
    reader.ok(&format!("kubectl delete pod shop-raftctl-{{0,1}} --grace-period=1; kill -KILL {paused}"));
    let plan = wait_for_log(reader, "shop-raftctl-2", "raftctl/recover=");
    let began = Instant::now();
    reader.ok(&format!("{PRODUCTION},raftctl.recover={plan}"));
    wait_for_writes(reader, 1);
    println!("the application writes {:.0?} after the approval", began.elapsed());
    assert!(reader.ok("kubectl logs shop-raftctl-2").contains("recovered shop-raftctl from the continuous backup"));
    assert_stored(reader, &written, 0);
}
