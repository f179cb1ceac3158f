//! Applications keep running while their cluster is recovered and restored, and nobody touches them.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::archive::{ENDPOINT, Store, WEED};
use crate::common::{Reader, has_program, is_given, wait_until};
use crate::hosts::machines::{BINARY, Machines, assert_has};

/// Each application appends to the file with its name.
const APPLICATIONS: [&str; 4] = ["writer", "watch", "lock", "etcd"];

const START_APPLICATIONS: &str = r#"native='--identity shop --endpoint h1:7101,h2:7101,h3:7101'
tls='--cacert shop/ca.pem --cert shop/cert.pem --key shop/key.pem --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379'
while echo '{"id": 1, "op": "incr", "key": "shop/count", "timeout_ms": 3000}'; do sleep 0.2; done |
    raftctl pipe --in-flight 1 $native >writer 2>/dev/null &
raftctl watch shop/count -o json $native >watch 2>/dev/null &
while sleep 1; do
    raftctl lock shop/lock --ttl 5s $native -- sh -c 'while echo $RAFTCTL_LOCK_TOKEN; do sleep 0.5; done'
done >lock 2>/dev/null &
while sleep 1; do etcdctl $tls put shop/etcd 1; done >etcd 2>/dev/null &"#;

fn lines(machines: &Machines, application: &str) -> Vec<String> {
    let text = std::fs::read_to_string(machines.path(application)).unwrap_or_default();
    let complete = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    complete.filter(|line| !line.contains(r#""ok":false"#)).map(|line| line.trim_end().to_owned()).collect()
}

fn wait_for_applications(machines: &Machines) {
    // A few lines may still come from the old cluster.
    let wanted = APPLICATIONS.map(|application| lines(machines, application).len() + 3);
    for (application, count) in APPLICATIONS.into_iter().zip(wanted) {
        wait_until(&format!("{application} works"), || lines(machines, application).len() >= count);
    }
}

fn bring_back(machines: &Machines, shell: &mut Reader, command: &str) {
    let began = Instant::now();
    let said = machines.ok(command).stderr;
    assert!(said.contains("prod is the successor") && !said.contains("is a copy"), "{said}");
    wait_for_applications(machines);
    println!("all applications work {:.1?} after the start of `{command}`", began.elapsed());
    // Other beds share the cores.
    assert!(began.elapsed() < Duration::from_secs(180));
    assert_has(&shell.run("raftctl get billing/secret $native").0.concat(), &["E0304"]);
    assert_has(&shell.run("etcdctl $tls get billing/secret").0.concat(), &["PermissionDenied"]);
}

/// With `RELEASED_RAFTCTL`, that binary creates the cluster and the identity, and the cluster is then upgraded.
fn create(machines: &Machines, shell: &mut Reader) {
    let store =
        format!("s3://backups/raftctl?endpoint={ENDPOINT}&credentials={}", machines.path("credentials").display());
    let head = format!("cluster: prod\netcd: 0.0.0.0:2379\nbackup: {{to: '{store}', key_file: key}}\n");
    machines.write(
        "prod.yaml",
        &format!("{head}nodes: [{{name: n1, host: h1}}, {{name: n2, host: h2}}, {{name: n3, host: h3}}]"),
    );
    // The restore declares a client before its binary is on the wiped host.
    machines.write("new.yaml", &format!("{head}nodes: [{{name: n1, host: h1}}]\nclients: {{new: {{role: reader}}}}"));
    let programs = BINARY.parent().unwrap().display();
    shell.ok(&format!("export PATH={programs}:$PATH USER=ann RAFTCTL_HOME=$PWD/ann; openssl rand -hex 32 >key"));
    shell.ok("first=${RELEASED_RAFTCTL:-raftctl}; $first cluster up prod.yaml");
    shell.ok("$first cert issue --cluster prod --name shop --role client --prefix shop/ --out shop");
    if std::env::var_os("RELEASED_RAFTCTL").is_some() {
        machines.ok("cluster upgrade prod.yaml --yes");
        machines.ok("cluster upgrade prod.yaml --finish --yes");
    }
}

#[test]
#[ignore = "thorough"]
fn applications_survive_the_loss_of_the_majority_and_then_of_all_machines() {
    if !is_given(Path::new(WEED).exists(), "SeaweedFS is not installed") || !has_program("etcdctl") {
        return;
    }
    let Some(machines) = Machines::named("h", 3) else { return };
    let (_store, mut shell) = (Store::start(&machines), machines.bed.reader());
    create(&machines, &mut shell);
    assert_eq!(machines.colleague("cluster status prod.yaml").exit, 0);
    shell.ok(START_APPLICATIONS);
    wait_for_applications(&machines);

    // The survivor leads, so that the archive is not newer than its log.
    machines.ok("leader transfer --to n1 --cluster prod");
    ["h2", "h3"].iter().for_each(|host| drop(machines.bed.ok("off", &[host])));
    bring_back(&machines, &mut shell, "recover prod.yaml --yes");
    wait_until("the archive is verified", || machines.status()["backup"]["verified"].is_string());

    machines.wipe(1);
    bring_back(&machines, &mut shell, "cluster up new.yaml --fresh --restore s3://backups/raftctl --yes");
    assert_eq!(machines.colleague("get shop/etcd --cluster prod").stdout, "1\n");

    for host in [2, 3] {
        machines.bed.ok("on", &[&format!("h{host}")]);
        wait_until("the old node retires", || machines.file(host, "/var/lib/raftctl/prod/superseded").exists());
    }
    wait_for_applications(&machines);
    machines.ok("status --check --cluster prod");

    let tokens: Vec<u64> = lines(&machines, "lock").iter().map(|line| line.parse().unwrap()).collect();
    assert!(tokens.is_sorted(), "{tokens:?}");
    assert_eq!(lines(&machines, "watch").iter().filter(|line| line.contains("watch-break")).count(), 2);
    let answers = std::fs::read_to_string(machines.path("writer")).unwrap();
    let answers = answers.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let counts = (1..).zip(answers).filter_map(|(sent, answer)| Some((sent, answer["value"].as_str()?.parse().ok()?)));
    let counts: Vec<(u64, u64)> = counts.collect();
    let is_applied_once = |pair: &[(u64, u64)]| pair[1].1 <= pair[0].1 + (pair[1].0 - pair[0].0);
    assert!(counts.len() > 10 && counts.windows(2).all(is_applied_once), "{counts:?}");
}
