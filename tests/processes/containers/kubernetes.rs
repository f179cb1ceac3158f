//! The generated manifest under a real kubelet, with RBAC.

use super::writer::Writer;
use super::{PROJECT, RECOVERY, keep_leader, start};
use crate::common::{Bed, Reader, wait_until};
use crate::theft::{self, assert_cannot_join, assert_copy_has_access, assert_copy_is_refused, wait_for_three_voters};

const DEPLOY: &str = "docs/deploy/kubernetes.md";
const OPERATE: &str = "docs/operate/kubernetes.md";
const RAFTCTL: &str = "kubectl exec demo-0 -- raftctl";

fn deploy() -> Option<(Bed, Reader)> {
    let (bed, mut reader) = start("kubernetes")?;
    reader.replacements.push(("registry.example/".into(), String::new()));
    let load = format!("'{PROJECT}/tests/beds/kubernetes' load '{}'", bed.directory().display());
    reader.ok(&format!("'{PROJECT}/packaging/image.sh' small raftctl:0.3.0 | {load}"));
    reader.follow(DEPLOY, &["## 1.", "## 2."]);
    wait_until("the pods are ready", || {
        assert_role_suffices(&bed);
        reader.run("kubectl wait --for=jsonpath='{.status.readyReplicas}'=3 statefulset/demo --timeout=5s").1 == 0
    });
    wait_for_three_voters(&mut reader, RAFTCTL);
    reader.follow(DEPLOY, &["## 3."]);
    Some((bed, reader))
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
fn pods_lose_no_write_while_they_are_scaled_replaced_and_restarted() {
    let Some((bed, mut reader)) = deploy() else { return };
    reader.follow(DEPLOY, &["## 4."]);
    let mut writer = Writer::start(&bed, "kubectl exec app -- raftctl");
    for task in ["## Save a backup", "## Replace a volume", "## Scale", "## Change settings"] {
        reader.follow(OPERATE, &[task, "# Operate"]);
        assert_role_suffices(&bed);
        wait_for_three_voters(&mut reader, RAFTCTL);
        writer.assert_nothing_is_lost(&mut reader, task);
    }
    drop(writer);
    reader.follow(OPERATE, &["## Erase"]);
}

#[test]
#[ignore = "thorough"]
fn a_stolen_volume_is_locked_out_and_no_pod_joins_beyond_the_replicas() {
    let Some((bed, mut reader)) = deploy() else { return };
    let volume = volume(&bed, &mut reader, "demo-2");
    wait_until("demo-2 has the CA key", || reader.run(&format!("test -e {volume}/node/identity/ca-key.pem")).1 == 0);
    reader.ok(&format!("mkdir stolen && cp -r {volume}/node/identity stolen/"));
    reader.ok("kubectl get secret demo-peers -o jsonpath='{.data.secret}' | base64 -d >stolen/secret");
    let first = endpoint(&mut reader, "demo-0");
    assert_copy_has_access(&mut reader, &first);
    assert_cannot_join(&mut reader, "demo", "demo-3", &format!("demo-0={first}"), "its list of peers lacks demo-3");
    assert!(!reader.ok("kubectl logs demo-0").contains("other users"), "a mounted Secret needs no warning");

    keep_leader(&mut reader, RAFTCTL);
    reader.follow(theft::PAGE, &["## 2d."]);
    for pod in ["demo-0", "demo-1", "demo-2"] {
        let endpoint = endpoint(&mut reader, pod);
        assert_copy_is_refused(&mut reader, &endpoint);
        assert_cannot_join(&mut reader, "demo", "demo-3", &format!("{pod}={endpoint}"), "another secret");
        wait_for_three_voters(&mut reader, &format!("kubectl exec {pod} -- raftctl"));
    }
}

#[test]
#[ignore = "thorough"]
fn pods_are_recovered_from_one_surviving_volume() {
    let Some((bed, mut reader)) = deploy() else { return };
    reader.ok("kubectl exec demo-2 -- raftctl get colour --node demo-2");
    reader.ok(
        "kubectl delete pvc data-demo-0 data-demo-1 --wait=false && kubectl delete pod demo-0 demo-1 --grace-period=1",
    );
    wait_until("demo-0 waits", || reader.run(&format!("sleep 1; {RAFTCTL} status")).0.concat().contains("no leader"));
    reader.follow(RECOVERY, &["## 1.", "## 2.", "## 3.", "## 4."]);
    wait_for_three_voters(&mut reader, RAFTCTL);
    assert_role_suffices(&bed);
}
