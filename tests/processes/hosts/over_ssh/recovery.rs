//! `raftctl recover FILE`, and what a restore says about the cluster that it replaces.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::Value;

use super::{THREE, WITH_LEARNER};
use crate::common::{copy, wait_until};
use crate::hosts::machines::{Machines, assert_has};

#[test]
#[ignore = "thorough"]
fn a_recovery_keeps_settings_and_old_data_and_takes_in_the_hosts_that_return() {
    let Some(machines) = Machines::with_cluster(3, THREE) else { return };
    machines.ok("leader transfer --to n1 --cluster prod");
    machines.ok("config set limits.max_value_size=3MiB --cluster prod");
    machines.ok("submit put colour green --cluster prod");
    assert_eq!(machines.colleague("cluster status prod.yaml").exit, 0);
    machines.ok("cluster down prod");
    machines.bed.ok("off", &["h3"]);
    let keys = machines.file(2, "/root/.ssh/authorized_keys");
    let key = std::fs::read(&keys).unwrap();
    std::fs::write(&keys, "").unwrap();
    machines.fails("recover prod.yaml --yes", &["E0247", "n2 (root@h2) is up", "the login was refused"]);
    std::fs::write(&keys, key).unwrap();
    let known_hosts = machines.bed.directory().join("laptop/.ssh/known_hosts");
    let known = std::fs::read_to_string(&known_hosts).unwrap();
    std::fs::write(&known_hosts, known.replace('*', "h1")).unwrap();
    machines.fails("recover prod.yaml --yes", &["E0247", "n2 (root@h2) is up", "its host key is unknown"]);
    std::fs::write(&known_hosts, known).unwrap();
    machines.bed.ok("off", &["h2"]);

    machines.fails(
        "recover prod.yaml",
        &["E0214", "only n2 n3 had are lost", "- leave n3 (h3) as it is", "ssh: connect to host h3"],
    );
    let result: Value = serde_json::from_str(&machines.ok("recover prod.yaml --yes -o json").stdout).unwrap();
    assert_eq!(result["source"], "n1");
    assert_has(&result["warnings"].to_string(), &["writes-lost", "node-missing"]);
    machines.on(1, "test -d /var/lib/raftctl/prod.*.id1/data");
    assert_has(&machines.ok("config export --cluster prod").stdout, &["max_value_size: 3MiB"]);

    machines.bed.ok("on", &["h2"]);
    machines.fails("cluster up prod.yaml --yes", &["on root@h2 is stopped for good", "E0240"]);
    machines.on(2, "! systemctl is-enabled raftctl-prod-n2");
    machines.bed.ok("on", &["h3"]);
    assert_eq!(machines.colleague("cluster status prod.yaml").exit, 0);
    assert_eq!(machines.colleague("get colour --cluster prod").stdout, "green\n");
    machines.fails("cluster up prod.yaml", &["E0214", "stop the old cluster's node on h3"]);
    machines.ok("cluster up prod.yaml --yes");
    let status = machines.status();
    assert_eq!((&status["voters"], &status["cluster_id"]), (&3.into(), &result["cluster_id"]));
    machines.on(2, "test -d /var/lib/raftctl/prod.*.id2/data");
}

pub fn a_recovery_from_a_learner_is_completed_after_each_kill(machines: &Machines) {
    machines.ok("submit put colour green --cluster prod");
    machines.status();
    machines.wipe(1);
    // There are three such steps. On a busy machine, a kill can arrive after the next one.
    assert!(machines.killed_at_each("recover prod.yaml --yes", &[": stopped", ": created on"]) >= 2);
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");
}

pub fn a_restore_over_a_cluster_names_the_writes_and_the_settings_that_it_loses(machines: &Machines) {
    machines.ok("config set limits.max_value_size=3MiB --cluster prod");
    machines.ok("snapshot save last.snap --cluster prod");
    let restore = "cluster up prod.yaml --fresh --restore last.snap --quiet";
    machines.fails(restore, &["have no later write", "max_value_size: 3MiB"]);
    machines.ok("submit put order 1 --cluster prod");
    machines.fails(restore, &["the later writes on n1 (h1)"]);
    assert_has(&machines.ok(&format!("{restore} --dry-run")).stdout, &["/var/lib/raftctl/prod  [DELETES DATA]\n"]);
}

pub fn a_survivor_on_a_read_only_disk_is_the_source(machines: &Machines) {
    machines.ok("cluster stop n2 --cluster prod");
    machines.ok("submit put colour blue --cluster prod");
    machines.ok("cluster down prod");
    machines.on(1, "mount --bind -o ro /var/lib/raftctl/prod /var/lib/raftctl/prod");
    machines.write("prod.yaml", "cluster: prod\nnodes: [{name: n1, host: h1}, {name: n2, host: h2}]\n");
    machines.ok("recover prod.yaml --yes");
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "blue\n");
}

/// R153.
#[test]
#[ignore = "thorough"]
fn the_lost_node_of_a_recovered_pair_cannot_use_the_old_witness() {
    let witness_file = "cluster: witness\netcd: 0.0.0.0:2379\nnodes: [{name: w, host: h3}]\n";
    let Some(machines) = Machines::with_cluster(3, witness_file) else { return };
    machines.ok("cert issue --cluster witness --role client --name pair --out pair");
    for host in [1, 2] {
        copy(&machines.path("pair"), &machines.file(host, "/opt/pair"));
        machines.on(host, "chmod -R a+rX /opt/pair");
    }
    let address = "etcds://10.0.0.3:2379/prod?ca=/opt/pair/ca.pem&cert=/opt/pair/cert.pem&key=/opt/pair/key.pem";
    let nodes = "nodes: [{name: n1, host: h1}, {name: n2, host: h2}]";
    machines.write("prod.yaml", &format!("cluster: prod\nwitness: {address}\n{nodes}\n"));
    machines.ok("cluster up prod.yaml");
    wait_until("either node can continue alone", || machines.status()["witness"]["can_go_on_alone"][1].is_string());
    machines.bed.ok("off", &["h2"]);
    wait_until("n1 continues alone", || machines.run("submit put alone 1 --cluster prod").exit == 0);
    machines.bed.ok("off", &["h1"]);
    machines.bed.ok("on", &["h2"]);

    machines.write("prod.yaml", "cluster: prod\nnodes: [{name: n2, host: h2}]\n");
    machines.fails("recover prod.yaml", &["E0214", "fence the witness etcds://", "if n1 still runs, stop it first"]);
    machines.on(2, "mv /opt/pair /opt/hidden");
    machines.fails("recover prod.yaml", &["E0214", "leave the witness etcds://", "could continue alone"]);
    machines.on(2, "mv /opt/hidden /opt/pair");
    // A successor would stop the old node before that reads the witness.
    assert_has(&machines.ok("recover prod.yaml --copy --yes").stderr, &["fenced the old witness"]);

    machines.bed.ok("on", &["h1"]);
    let log = "journalctl -b -u raftctl-prod-n1; cat /var/lib/raftctl/prod/*.log";
    wait_until("the old n1 has read the witness", || machines.ssh(1, log).stdout.contains("was fenced by"));
}

#[test]
#[ignore = "thorough"]
fn a_continued_recovery_does_not_give_up_the_later_writes_of_the_old_cluster() {
    let Some(machines) = Machines::with_cluster(3, WITH_LEARNER) else { return };
    machines.ok("submit put colour green --cluster prod");
    machines.ok("cert issue --cluster prod --role client --name app --out app");
    machines.bed.ok("run", &["--", "scp", "-rq", "app", "h3:/opt/app"]);
    machines.install(3, "/opt/raftctl");
    machines.status();
    machines.bed.ok("off", &["h1"]);
    machines.write("prod.yaml", "cluster: prod\nnodes: [{name: n3, host: h3}]\n");
    let mut recovery = machines.command("ann", "recover prod.yaml --yes").stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(recovery.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(notes.any(|note| note.contains("created on")));
    recovery.kill().and_then(|()| recovery.wait()).unwrap();

    machines.bed.ok("on", &["h1"]);
    let write = "/opt/raftctl submit put order 1 --endpoint 10.0.0.1:7101 --identity /opt/app";
    wait_until("the old cluster accepts a write", || machines.ssh(3, write).exit == 0);
    machines.fails("recover prod.yaml --yes", &["E0247", "the old node on h1 has returned with later writes"]);
    machines.on(1, "systemctl is-active raftctl-prod-n1");
    machines.fails("cluster up prod.yaml", &["E0214", "give up the later writes of the old node on h1"]);

    let result: Value = serde_json::from_str(&machines.ok("cluster up prod.yaml --yes -o json").stdout).unwrap();
    assert_ne!(machines.run("get order --cluster prod").exit, 0);
    let warnings = result["warnings"].to_string();
    let saved = warnings.split([' ', '\\']).find(|word| word.contains("/.backups/prod-old-n1-")).expect(&warnings);
    machines.ok(&format!("cluster up prod.yaml --fresh --restore {saved} --yes"));
    assert_eq!(machines.ok("get order --cluster prod").stdout, "1\n");
}
