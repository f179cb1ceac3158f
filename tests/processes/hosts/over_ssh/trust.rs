//! Root does not run, copy or obey what another user can write, unless root's unit or the cluster file names it.

use std::fs;

use super::{ONE, UNIT, WITH_LEARNER, is_empty};
use crate::common::released_binary;
use crate::hosts::machines::{Machines, assert_has, install};

/// Creates and runs a node of eve, who has no sudo.
const TRIAL: &str = "./raftctl node --bootstrap --cluster prod --name n1 --listen 10.0.0.1:7200 --data-dir";

#[test]
#[ignore = "thorough"]
fn the_node_and_the_binary_of_another_user_are_taken_over_only_once_root_vouches_for_each() {
    let Some(machines) = Machines::with_agents(1, ONE) else { return };
    start_trial(&machines, "/home/eve/trial");
    for line in ["cluster up prod.yaml --yes", "cluster up prod.yaml --fresh --yes", "cluster upgrade prod.yaml"] {
        machines.fails(line, &["E0242", "eve has a running node", "/home/eve/trial", "`data_dir`"]);
    }
    machines.write("prod.yaml", &ONE.replace("h1", "h1, data_dir: /home/eve/trial"));
    machines.fails("cluster up prod.yaml", &["cannot trust the binary", "/home/eve/raftctl"]);
    assert!(is_empty(&machines, 1));

    machines.on(1, "install /home/eve/raftctl /usr/local/bin/ && chgrp root /home/eve/trial");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["run it as its owner, eve"]);
    machines.ok("cluster restart n1 --wait healthy --cluster prod");
    machines.on(1, "pgrep --euid eve --group eve raftctl");
}

pub fn root_reads_no_pipe_and_no_file_of_its_own_for_the_user_of_a_node(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1");
    machines.on(
        1,
        "cd /var/lib/raftctl/prod && mkfifo keep-logs && ln -s /etc/sudoers superseded && chown -h raftctl superseded",
    );
    machines.fails("cluster start n1 --cluster prod", &["belongs to raftctl, but its target does not"]);
    machines.on(1, "cd /var/lib/raftctl/prod; rm keep-logs superseded");
}

pub fn the_node_of_another_user_does_not_hold_up_an_existing_cluster(machines: &Machines) {
    start_trial(machines, "/home/eve/trial");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["ignoring the node in \"/home/eve/trial\""]);
    machines.ok("cluster down prod --purge --yes");
    as_user(machines, "eve", "./raftctl status --wait healthy");
}

pub fn a_node_in_a_temporary_directory_is_not_ignored_in_silence(machines: &Machines) {
    start_trial(machines, "/tmp/trial");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["ignoring the node in \"/tmp/trial\"", "created on n1"]);
}

#[test]
#[ignore = "thorough"]
fn a_unit_of_root_vouches_for_the_node_and_the_binary_of_its_user() {
    let Some(machines) = Machines::with_agents(2, WITH_LEARNER) else { return };
    add_eve(&machines);
    as_user(&machines, "eve", &format!("{TRIAL} /home/eve/prod --prepare"));
    let unit = "[Service]\nUser=eve\nExecStart=/home/eve/raftctl node --data-dir /home/eve/%i\n";
    machines.write_unit(1, "raftctl@.service", unit);
    machines.on(1, "systemctl start raftctl@prod");
    as_user(&machines, "eve", "./raftctl status --wait healthy --timeout 180s");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["adopt n1 (h1) in /home/eve/prod", "n2 (h2): started"]);
}

#[test]
#[ignore = "thorough"]
fn a_node_behind_the_link_of_a_user_is_taken_over_or_refused_but_never_overlooked() {
    let Some(machines) = Machines::with_agents(1, ONE) else { return };
    add_eve(&machines);
    machines.on(1, "install -d -o eve -g eve /srv/n1");
    as_user(&machines, "eve", &format!("ln -s /srv disk; {TRIAL} /srv/n1 --prepare"));
    let unit = "[Service]\nUser=eve\nExecStart=/home/eve/raftctl node --data-dir /home/eve/disk/n1\n";
    machines.write_unit(1, "store.service", unit);
    assert_has(&machines.ok("cluster up prod.yaml --dry-run").stdout, &["adopt n1 (h1)"]);

    machines.on(1, "chown -h ops /home/eve/disk");
    machines.fails("cluster up prod.yaml", &["chown -h root /home/eve/disk"]);
    machines.on(1, "chown -h root /home/eve/disk");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["adopt n1 (h1)"]);
}

#[test]
#[ignore = "thorough"]
fn the_binary_of_a_node_never_runs_as_root() {
    let Some(machines) = Machines::with_agents(2, ONE) else { return };
    let wrapper = "#!/bin/sh\nid -u >>/srv/users\nexec /usr/local/lib/raftctl/agent-1 \"$@\"\n";
    fs::write(machines.file(1, "/opt/wrapper"), wrapper).unwrap();
    let by_hand = "install /opt/wrapper /usr/local/bin/raftctl
        raftctl node --bootstrap --prepare --cluster prod --name n1 --listen 10.0.0.1:7101 --data-dir /var/lib/n1";
    machines.on(1, by_hand);
    machines.on(2, "install -m 666 /dev/null /srv/users");
    machines.write("prod.yaml", &WITH_LEARNER.replace("h1", "h1, data_dir: /var/lib/n1"));
    machines.ok("cluster up prod.yaml");
    let users = machines.on(2, "cat /srv/users");
    assert!(!users.is_empty() && users.lines().all(|user| user != "0"), "{users}");
}

pub fn the_process_that_a_false_run_file_names_gets_no_signal(machines: &Machines) {
    let bystander = machines.on(1, "systemctl stop raftctl-prod-n1; sleep infinity >/dev/null 2>&1 & echo $!");
    let pid = bystander.trim();
    let start = machines.on(1, &format!("cut -d' ' -f22 /proc/{pid}/stat"));
    let run = format!(r#"{{"pid":{pid},"start_ticks":{start},"boot_id":"","version":"","started":""}}"#);
    fs::write(machines.file(1, "/var/lib/n1/run.json"), run).unwrap();
    as_user(machines, "raftctl", "exec 3</var/lib/n1/data/lock; flock 3; sleep infinity >/dev/null 2>&1 &");
    machines.fails("cluster down prod", &["did not stop"]);
    machines.on(1, &format!("kill -0 {pid}"));
}

pub fn names_in_the_node_file_reach_neither_a_unit_nor_a_path(machines: &Machines) {
    machines.ok("cluster down prod");
    let (node_file, unit) = (machines.file(1, "/var/lib/n1/node.yaml"), fs::read(machines.file(1, UNIT)).unwrap());
    let text = fs::read_to_string(&node_file).unwrap();
    for name in [r#""n1\n[Service]\nNice=1\n[Unit]\nDescription=""#, "../../../../etc/stray"] {
        fs::write(&node_file, text.replace("name: n1", &format!("name: {name}"))).unwrap();
        for line in ["cluster start n1 --cluster prod", "inspect n1 --cluster prod"] {
            machines.fails(line, &["is not a valid name"]);
        }
        assert_has(
            &machines.ssh(1, "raftctl generate systemd --data-dir /var/lib/n1").stderr,
            &["is not a valid name"],
        );
    }
    assert!(fs::read(machines.file(1, UNIT)).unwrap() == unit && !machines.file(1, "/etc/stray").is_symlink());
    fs::write(&node_file, text).unwrap();
}

#[test]
#[ignore = "thorough"]
fn clusters_on_one_host_cannot_read_each_other_and_keep_their_users() {
    let Some(machines) = Machines::with_cluster(1, ONE) else { return };
    let file = "cluster: other\nnodes: [{name: a, host: h1, listen: '10.0.0.1:7102'}]\n";
    let install_released_agent = || {
        let Some(released) = released_binary() else { return };
        machines.on(1, "rm /usr/local/lib/raftctl/agent-1");
        install(&released, &machines.file(1, "/usr/local/lib/raftctl/agent-1"));
    };
    machines.write("other.yaml", file);
    install_released_agent();
    machines.ok("cluster up other.yaml");
    install_released_agent();
    machines.ok("cluster restart a --wait healthy --cluster other");
    let owners = || machines.on(1, "cd /var/lib/raftctl; stat -c %U prod/data other/data");
    assert_eq!(owners(), "raftctl\nraftctl-other\n");
    for (user, own, foreign) in [("raftctl", "prod", "other"), ("raftctl-other", "other", "prod")] {
        machines.on(1, &format!("cd /; sudo -u {user} raftctl status --wait healthy --timeout 120s"));
        let read =
            |cluster| machines.ssh(1, &format!("sudo -u {user} cat /var/lib/raftctl/{cluster}/identity/key.pem"));
        assert_eq!(read(own).exit, 0);
        assert_has(&read(foreign).stderr, &["Permission denied"]);
    }

    // A restore deletes the node first, and `raftctl` is free by then.
    machines.ok("snapshot save other.snap --cluster other");
    machines.ok("cluster down prod --purge --yes");
    machines.ok("cluster up other.yaml --fresh --restore other.snap --yes");
    machines.ok("cluster up prod.yaml");
    assert_eq!(owners(), "raftctl\nraftctl-other\n");

    machines.ok("cluster down other --purge --yes");
    machines.on(1, "install -d -o raftctl -m 700 /var/archive");
    machines.write("other.yaml", &format!("{file}backup: {{to: /var/archive, encrypt: false}}\n"));
    machines.ok("cluster up other.yaml");
    assert_eq!(owners(), "raftctl\nraftctl\n", "a share needs the same user on all hosts");
    machines.write("other.yaml", file);
    machines.ok("cluster up other.yaml --fresh --yes");
    assert_eq!(owners(), "raftctl\nraftctl\n", "a node keeps a user that it shares, too");

    machines.ok("cluster down other --purge --yes");
    machines.ok("cluster down prod --purge --yes");
    assert_eq!(machines.ssh(1, "find /var/lib/raftctl").stdout, "", "a purge leaves no home");
}

pub fn a_link_in_the_directory_of_a_node_does_not_reveal_a_file_of_root(machines: &Machines) {
    machines.on(1, "umask 077; echo private.example >/etc/private");
    as_user(machines, "raftctl", "ln -sf /etc/private /var/lib/n1/identity/names");
    let diff = machines.run("cluster diff prod.yaml");
    assert_eq!(diff.stdout, "prod: no differences\n", "{diff:?}");
    machines.on(1, "rm /var/lib/n1/identity/names");
}

pub fn a_link_of_the_service_user_does_not_give_it_a_directory_of_root(machines: &Machines) {
    machines.on(1, "useradd -rUmd /var/lib/raftctl raftctl");
    as_user(machines, "raftctl", "ln -s /opt .home");
    machines.fails("cluster up prod.yaml", &["the link /var/lib/raftctl/.home belongs to raftctl"]);
    assert_eq!(machines.on(1, "stat -c '%U %a' /opt"), "root 755\n");
    machines.on(1, "rm -r /var/lib/raftctl; userdel raftctl");
}

pub fn a_purge_does_not_follow_the_link_of_another_user(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1; chown raftctl /srv; cp -r /srv/n1 /opt/copy");
    as_user(machines, "raftctl", "mv /srv/n1 /srv/away; ln -s /opt/copy /srv/n1");
    machines.fails("cluster down prod --purge --yes", &["the link /srv/n1 belongs to raftctl"]);
    assert!(machines.file(1, "/opt/copy/node.yaml").exists());
}

pub fn records_and_binaries_that_another_user_can_change_are_refused(machines: &Machines) {
    for (path, advice) in [("/etc/raftctl", "chown root /etc/raftctl"), ("/usr/local/lib/raftctl", "chown -R root")] {
        for change in ["chown raftctl", "chmod g+w"] {
            machines.on(1, &format!("{change} {path}"));
            machines.fails("cluster down prod", &["a user other than root can change", advice]);
            machines.on(1, &format!("chown root {path}; chmod go-w {path}"));
        }
    }
    machines.ok("cluster down prod");
}

pub fn an_installed_agent_without_the_trust_rule_is_not_used(machines: &Machines) {
    machines.write("old", "#!/bin/sh\n[ $1 = --version ] && echo 'raftctl 0.2.0 (build 1)' || touch /srv/used\n");
    install(&machines.path("old"), &machines.file(1, "/usr/local/lib/raftctl/agent-1"));
    machines.ok("cluster up prod.yaml");
    machines.on(1, "test ! -e /srv/used; test -L /usr/local/lib/raftctl/agent-1");
}

/// Adds the user eve to h1. Her raftctl has another checksum than the operator's.
fn add_eve(machines: &Machines) {
    machines.install(1, "/home/eve/raftctl");
    machines.on(1, "useradd -U eve; echo >>/home/eve/raftctl; chown -R eve: /home/eve");
}

fn start_trial(machines: &Machines, directory: &str) {
    add_eve(machines);
    as_user(machines, "eve", &format!("{TRIAL} {directory} --prepare"));
    as_user(machines, "eve", &format!("setsid -f ./raftctl node --data-dir {directory} >log 2>&1"));
    as_user(machines, "eve", "./raftctl status --wait healthy --timeout 180s");
}

/// Runs a script in the home of a user of h1.
fn as_user(machines: &Machines, user: &str, script: &str) {
    machines
        .on(1, &format!("cd ~{user}; HOME=$PWD setpriv --reuid {user} --regid {user} --init-groups sh -ec '{script}'"));
}
