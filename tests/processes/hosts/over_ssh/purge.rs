//! What `--purge` and `--fresh` delete, and what they leave.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use super::{ONE_WITH_DIRECTORY, RECORD, WITH_LEARNER, is_empty, set_up_by_hand, start_application};
use crate::hosts::machines::{Machines, assert_has};

#[test]
#[ignore = "thorough"]
fn a_damaged_node_is_stopped_and_deleted() {
    let file = WITH_LEARNER.replace("h2", "h2, data_dir: '/var/lib/a b;false'");
    let Some(machines) = Machines::with_cluster(2, &file) else { return };
    fs::write(machines.file(2, "/var/lib/a b;false/node.yaml"), "").unwrap();
    machines.fails("cluster stop n2 --cluster prod", &["may still run", "node.yaml"]);
    machines.ok("cluster down prod");
    assert_ne!(machines.ssh(2, "systemctl is-active raftctl-prod-n2").exit, 0);
    machines.ok("cluster down prod --purge --yes");
    assert!((1..=2).all(|host| is_empty(&machines, host)) && !machines.file(2, "/var/lib/a b;false").exists());
    assert_eq!(machines.ssh(2, "id raftctl").exit, 0, "the user may own other files");
}

pub fn a_file_deletes_only_the_cluster_on_its_own_hosts_and_needs_no_context(machines: &Machines) {
    machines.write("drill.yaml", "cluster: prod\nnodes: [{name: a, host: h9}]");
    machines.fails("cluster down drill.yaml --purge --yes", &["drill.yaml"]);
    let preview = machines.colleague("cluster down prod.yaml --purge --dry-run").stdout;
    assert_has(&preview, &["stop n1 (h1)", "/var/lib/raftctl/prod  [DELETES DATA]"]);
    machines.on(1, "systemctl is-active raftctl-prod-n1");

    // The colleague has no context. The second purge finds no node, and must not wait for one.
    assert_eq!(machines.colleague("cluster down prod.yaml --purge --yes").exit, 0);
    assert!(is_empty(machines, 1));
    let began = Instant::now();
    machines.ok("cluster down prod --purge --yes");
    assert!(began.elapsed() < Duration::from_secs(120), "it has waited for RAFTCTL_TIMEOUT");
}

pub fn a_purge_leaves_linked_data_and_the_command_that_other_services_run(machines: &Machines) {
    machines.ok("cluster down prod");
    machines.on(1, "cd /var/lib; mv raftctl/prod/data fast; ln -s $PWD/fast raftctl/prod/data");
    machines.on(1, "sed -i 's|/var/lib/raftctl/.home|/srv|' /etc/passwd");
    machines.write_unit(1, "bare.service", "[Service]\nExecStart=-raftctl node\n");
    machines.write_unit(2, "other.service.d/a.conf", "[Service]\nExecStart = /var/lib/run\n");
    machines.on(2, "echo 'exec raftctl node' >/var/lib/run; echo mine >/var/lib/raftctl/.home/backup");

    assert_has(&machines.ok("cluster down prod --purge --yes").stderr, &["/var/lib/fast was linked"]);
    machines.on(2, "rm /var/lib/raftctl/.home/backup; rm -r /var/lib/raftctl");
    for host in [1, 2] {
        machines.on(host, "id raftctl; raftctl version; rm /usr/local/bin/raftctl");
        assert!(is_empty(machines, host));
    }
}

pub fn a_purge_leaves_the_stored_binary_of_another_service(machines: &Machines) {
    let by_hand = "agent=/usr/local/lib/raftctl/agent-1
        $agent node --bootstrap --prepare --cluster side --name s1 --listen 127.0.0.1:7200 --data-dir /var/lib/side
        $agent generate systemd --data-dir /var/lib/side --out /etc/systemd/system";
    machines.on(1, by_hand);
    machines.ok("cluster down prod --purge --yes");
    let unit = machines.on(1, "systemctl start raftctl-side-s1; systemctl cat raftctl-side-s1");
    assert!(!unit.contains("agent-1"), "upgrades replace that link: {unit}");
}

pub fn a_purge_empties_a_volume_behind_a_link_of_root(machines: &Machines) {
    machines.ok("cluster down prod");
    machines.on(1, "cd /var/lib; mv n1 disk; mkdir disk/lost+found; mount --bind disk disk; ln -s disk n1");
    machines.ok("cluster down prod --purge --yes");
    assert_eq!(machines.on(1, "test ! -L /var/lib/n1; ls -A /var/lib/disk"), "lost+found\n");
}

#[test]
#[ignore = "thorough"]
fn a_purge_after_a_takeover_names_the_files_and_units_of_the_operator() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101", "") else { return };
    machines.on(1, "cd ~/.local/state/raftctl/prod; mkdir ca; touch ca/ca-key.pem mine.snap .env");
    machines.ok("cluster up prod.yaml");
    machines.write("ann/.contexts/prod/.notes", "mine");
    start_application(&machines, 1, "app.service", "Requires=raftctl-prod-n1.service");

    let said = machines.ok("cluster down prod --purge --yes").stderr;
    assert_has(&said, &["check app.service then", "with your files .notes", "mine.snap is not deleted"]);
    assert_has(&said, &["prod/ca has the CA key, and is not deleted"]);
    assert_has(&said, &["the admin identity in /root/.local/state/raftctl/prod/client"]);
    machines.on(1, "raftctl version; test ! -e /usr/local/lib/raftctl");
    let left = machines.on(1, "cd ~/.local/state/raftctl/prod; find . -type f | LC_ALL=C sort");
    assert_eq!(left, "./.env\n./ca/ca-key.pem\n./mine.snap\n");
}

pub fn a_deletion_that_fails_on_one_host_says_what_is_gone_and_is_resumed(machines: &Machines) {
    machines.on(2, "cd /var/lib/raftctl/prod; touch held; mount --bind held held");
    machines.fails("cluster up prod.yaml --fresh --yes", &["n2 (h2)", "data on n1 (h1) is already deleted"]);
    machines.on(2, &format!("umount /var/lib/raftctl/prod/held; sed -i /is_deleting/s/false/true/ {RECORD}"));
    machines.fails("cluster up prod.yaml", &["the deletion of /var/lib/raftctl/prod has begun"]);
    machines.ok("cluster up prod.yaml --fresh --yes");
}

pub fn a_fresh_cluster_that_cannot_be_created_deletes_nothing(machines: &Machines) {
    machines.ok("snapshot save before.snap --cluster prod");
    machines.ok("cluster down prod");
    machines.write("prod.yaml", ONE_WITH_DIRECTORY);
    fs::copy(machines.path("before.snap"), machines.path("ann/.contexts/prod/kept.snap")).unwrap();
    machines.fails("cluster up prod.yaml --fresh --yes --restore ann/.contexts/prod/kept.snap", &["would delete"]);
    fs::write(machines.file(1, "/var/lib/raftctl"), "in the way of the backup").unwrap();
    machines.fails("cluster up prod.yaml --fresh --yes --restore before.snap", &["backup", "nothing was deleted"]);
    assert!(machines.file(1, "/var/lib/n1/node.yaml").exists());
}

pub fn fresh_announces_its_losses_and_can_be_interrupted_before_it_deletes(machines: &Machines) {
    machines.ok("snapshot save before.snap --cluster prod");
    machines.make_other_build();
    machines.on(1, "touch /var/lib/n1/notes.txt /etc/hold-stop");
    let announced = ["/var/lib/n1, with your files notes.txt  [DELETES DATA]", "the new nodes get next"];
    machines.fails("cluster up prod.yaml --fresh --restore before.snap --binary next", &announced);

    let slow_stop = "[Service]\nExecStop=sh -c 'while [ -e /etc/hold-stop ]; do sleep 0.05; done'\n";
    machines.write_unit(1, "raftctl-prod-n1.service.d/hold.conf", slow_stop);
    let mut fresh = machines.command("ann", "cluster up prod.yaml --fresh --restore before.snap --yes");
    let mut fresh = fresh.stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(fresh.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(said.any(|line| line.ends_with("is ready")));
    kill_process(Pid::from_child(&fresh), Signal::INT).unwrap();
    fs::remove_file(machines.file(1, "/etc/hold-stop")).unwrap();
    let rest: Vec<String> = said.collect();
    assert!(!fresh.wait().unwrap().success() && rest.iter().any(|line| line.contains("E0513")), "{rest:?}");
    assert!(machines.file(1, "/var/lib/n1/notes.txt").exists(), "Ctrl-C comes before the deletion");
}
