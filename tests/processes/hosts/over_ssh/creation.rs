//! Creating a cluster, and the checks before the first change.

use std::fs;

use super::is_empty;
use crate::hosts::machines::{Machines, assert_has};

pub fn a_changed_host_key_or_a_firewall_stops_the_creation_before_any_change(machines: &Machines) {
    let keys = machines.bed.directory().join("laptop/.ssh");
    let known = fs::read(keys.join("known_hosts")).unwrap();
    let other = fs::read_to_string(keys.join("id_ed25519.pub")).unwrap();
    fs::write(keys.join("known_hosts"), format!("* {other}")).unwrap();
    machines.fails("cluster up prod.yaml", &["E0240", "n1 (h1)", "host key has changed"]);
    fs::write(keys.join("known_hosts"), known).unwrap();

    machines.on(1, "ip route add blackhole 10.0.0.2/32");
    machines.fails("cluster up prod.yaml", &["E0241", "from n1 (h1) do not reach n2 (h2)"]);
    assert!((1..=2).all(|host| is_empty(machines, host)));
    machines.on(1, "ip route delete blackhole 10.0.0.2/32");
}

pub fn a_creation_that_is_killed_after_each_step_is_completed(machines: &Machines) {
    assert!(machines.killed_at_each("cluster up prod.yaml", &["created on", ": started", "is a voter now"]) >= 4);
    machines.ok("submit put colour green --cluster prod");
    assert_eq!(machines.status()["voters"], 3);
    assert_eq!(machines.on(3, "stat -c %U '/var/lib/a b;false/node.yaml'"), "raftctl\n");
    let diff = machines.colleague("cluster diff prod.yaml");
    assert_eq!(diff.stdout, "prod: no differences\n", "{diff:?}");

    // The first host has no admin identity that could expire, or stay behind.
    let known = machines.file(1, "/var/lib/raftctl/.home/.local/state/raftctl/prod");
    assert!(known.join("nodes/n1").is_symlink() && !known.join("client").exists());
}

pub fn unsuitable_directories_and_the_port_of_a_stopped_cluster_are_refused(machines: &Machines) {
    machines.ok("submit put colour green --cluster prod");
    machines.ok("cluster down prod");
    assert_has(&machines.ok("cluster ls").stderr, &["on other machines: prod"]);
    machines.on(1, "ln -s /var/lib /var/lib/link; ln -s /var/tmp /var/lib/scratch");
    for (directory, cause) in [
        ("/var/lib/raftctl/prod/x", "the directory of another node"),
        ("/var/lib/link", "symbolic link"),
        ("/run/a", "lost at each boot"),
        ("/var/lib/scratch/a", "the system deletes old files there"),
        ("/var/lib/raftctl/prod", "it has the node n1 of the cluster prod"),
        ("/var/lib/raftctl/other", "of the cluster prod, which starts at each boot"),
    ] {
        machines.write("other.yaml", &format!("cluster: other\nnodes: [{{name: a, host: h1, data_dir: {directory}}}]"));
        machines.fails("cluster up other.yaml", &["E0241", cause]);
    }
    machines.ok("cluster up prod.yaml");
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");
}

pub fn neither_an_unmounted_disk_nor_a_wiped_host_leads_to_a_second_cluster(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1; mv /var/lib/raftctl/prod /var/lib/unmounted");
    assert_has(&machines.colleague("cluster up prod.yaml").stderr, &["E0242", "not mounted"]);
    machines.wipe(1);
    machines.fails("cluster up prod.yaml", &["E0242", "has existed"]);
}

pub fn save_a_backup_with_a_changed_setting(machines: &Machines) {
    machines.ok("context use prod");
    machines.ok("submit put colour green");
    machines.ok("config set raft.clock_drift=10%");
    assert_differs_in_changed_setting(machines);
    machines.ok("snapshot save before.snap");
}

/// `cluster up` keeps a setting that its file omits, and `cluster diff` shows it.
fn assert_differs_in_changed_setting(machines: &Machines) {
    let shown = machines.run("cluster diff prod.yaml -o json").stdout;
    let differences = &serde_json::from_str::<serde_json::Value>(&shown).unwrap()["differences"];
    assert!(differences[0]["key"] == "raft.clock_drift" && differences[1].is_null(), "{shown}");
}

/// It needs that backup, and a wiped host.
pub fn an_interrupted_restore_is_resumed_and_keeps_the_settings_that_the_file_omits(machines: &Machines) {
    // A repeated `--fresh` that began again would never end.
    assert_eq!(machines.killed_at_each("cluster up prod.yaml --fresh --restore before.snap --yes", &["created on"]), 1);
    assert_eq!(machines.ok("get colour").stdout, "green\n", "the new context is still selected");
    assert_differs_in_changed_setting(machines);
    machines.ok("cluster up prod.yaml");
    assert_has(&machines.ok("config export").stdout, &["clock_drift: 10%"]);
    machines.write("other.yaml", "cluster: prod\nnodes: [{name: n1, host: h2}]\n");
    machines.fails("cluster up other.yaml --fresh --restore before.snap --yes", &["E0208", "--adopt"]);
    machines.fails("cluster up prod.yaml --fresh --restore before.snap", &["not the cluster that is deleted"]);
    assert_has(&machines.ok("cluster down prod --purge --yes").stderr, &["no cluster is selected now"]);
}
