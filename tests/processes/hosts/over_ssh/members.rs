//! Replacing, moving and removing members.

use std::fs;

use serde_json::Value;

use super::{ONE, RECORD, THREE, WITH_LEARNER};
use crate::common::wait_until;
use crate::hosts::machines::{Machines, assert_has};

pub fn a_wiped_host_gets_a_new_voter_after_a_confirmation(machines: &Machines) {
    let created = machines.status();
    machines.wipe(2);
    machines.fails("cluster up prod.yaml", &["E0214", "create a new n2"]);
    machines.ok("cluster up prod.yaml --yes");
    let repaired = machines.status();
    assert_eq!((&repaired["cluster_id"], &repaired["voters"]), (&created["cluster_id"], &created["voters"]));
}

fn wait_for_advice_to_start_n2(machines: &Machines) {
    wait_until("the status says how to start n2", || {
        machines.run("status --cluster prod").stdout.contains("try: raftctl cluster start --cluster prod n2;")
    });
}

/// Only the node reads its key, so this needs the note that its start leaves.
pub fn a_node_with_a_damaged_key_is_replaced_and_its_data_is_kept(machines: &Machines) {
    machines.on(2, "systemctl stop raftctl-prod-n2; truncate -s 0 /var/lib/raftctl/prod/identity/key.pem");
    wait_for_advice_to_start_n2(machines);
    machines.fails("cluster start n2 --cluster prod", &["E0243", "replace it: raftctl cluster up"]);
    machines.ok("cluster up prod.yaml --yes");
    machines.on(2, "test -s /var/lib/raftctl/prod.*.id*/data/hard_state");
}

pub fn an_address_that_the_others_cannot_reach_is_refused(machines: &Machines) {
    machines.write("typo.yaml", &WITH_LEARNER.replace("h1", "h1, advertise: '10.0.0.44:7101'"));
    machines.fails("cluster up typo.yaml", &["E0241", "do not reach n1 (h1)"]);
}

pub fn removals_and_upgrades_wait_for_the_stop_permit(machines: &Machines) {
    machines.make_other_build();
    machines.ok("member allow-stop n1 --cluster prod");
    machines.ok("leader transfer --to n1 --cluster prod");
    machines.fails("cluster upgrade prod.yaml --binary next --timeout 5s", &["E1009", "no node was upgraded"]);
    machines.write("two.yaml", &THREE.replace("- {name: n2, host: root@h2}\n", ""));
    machines.fails("cluster up two.yaml --yes --timeout 5s", &["E1009", "has it for n1"]);
    machines.ok("member allow-stop n1 --cancel --cluster prod");
}

pub fn a_host_whose_disk_fails_holds_up_no_other_and_can_be_given_up(machines: &Machines) {
    machines.ok("cluster stop n3 --cluster prod");
    machines.on(3, "cd /var/lib/a?b*; mv node.yaml kept; ln -s node.yaml node.yaml");
    machines.fails("cluster up prod.yaml", &["n3 (h3)", "take the host out"]);
    machines.ok("cluster start n1 --cluster prod");
    machines.on(3, "cd /var/lib/a?b*; mv kept node.yaml; mount --bind -o ro /etc /etc");
    for line in ["cluster up prod.yaml --fresh --yes", "cluster down prod --purge --yes"] {
        machines.fails(line, &["n3 (h3)", "is read-only"]);
    }
    machines.write("two.yaml", THREE.split("- {name: n3").next().unwrap());
    assert_has(&machines.ok("cluster up two.yaml --yes").stderr, &["keeps its service and its data", "is read-only"]);
    assert_eq!(machines.status()["voters"], 2);
}

/// The directory of n2 must be `/var/lib/n`.
pub fn the_directory_of_a_removed_member_is_set_aside_for_its_successor(machines: &Machines) {
    machines.ok("cluster stop n2 --cluster prod");
    machines.ok("member remove n2 --yes --cluster prod");
    machines.fails("cluster start n2 --cluster prod", &["n2 (h2) is no longer a member"]);
    wait_until("n2 knows of its removal", || machines.file(2, "/var/lib/n/removed").exists());
    wait_until("n2 has no CA key", || !machines.file(2, "/var/lib/n/identity/ca-key.pem").exists());
    machines.ok("cluster up prod.yaml --yes");
    // A purge names the renamed directory, although the host has no record any more.
    fs::remove_file(machines.file(2, RECORD)).unwrap();
    machines.fails("cluster up prod.yaml --fresh", &["E0214", " and /var/lib/n."]);
}

/// The directory of n2 must be `/var/lib/n`.
pub fn questions_and_warnings_say_where_the_data_of_a_node_really_is(machines: &Machines) {
    machines.on(2, "systemctl stop raftctl-prod-n2; mv /var/lib/n /var/lib/away");
    machines.write("plain.yaml", WITH_LEARNER);
    machines.fails("cluster up plain.yaml", &["E0214", "create n2 in /var/lib/n, as an earlier node there"]);
    machines.fails("cluster down prod --purge", &["delete the service of n2 (h2), whose data was not found"]);
    machines.on(2, "ln -s away /var/lib/n");
    machines.fails("cluster down prod --purge", &["/var/lib/n (a link to /var/lib/away)"]);
    machines.on(2, "cd /var/lib; rm n; mkdir n; mount -t tmpfs none n; cp -a away/. n");
    assert_has(&machines.run("cluster diff prod.yaml").stderr, &["n2 (h2): /var/lib/n is in memory"]);
    assert_has(&machines.run("doctor --cluster prod").stdout, &["/var/lib/n is in memory"]);
    machines.on(2, "cd /var/lib; umount n; rmdir n; mv away n");
}

pub fn a_stopped_learner_is_started_and_promoted_in_one_change(machines: &Machines) {
    machines.ok("cluster stop n2 --cluster prod");
    wait_for_advice_to_start_n2(machines);
    machines.on(2, "raftctl status 2>&1 | grep 'is a host of prod'");
    machines.write("prod.yaml", &ONE.replace('1', "2"));
    machines.ok("cluster up prod.yaml --yes");
    assert_eq!(machines.status()["leader"], "n2");
}

pub fn a_preview_notices_a_copy_of_a_node_on_another_host(machines: &Machines) {
    machines.ok("cluster down prod");
    machines.on(1, "tar -cSC /var/lib raftctl/prod | ssh h2 tar -xoC /var/lib");
    machines.install(2, "/usr/local/bin/raftctl");
    machines.write("copy.yaml", WITH_LEARNER);
    machines.fails("cluster diff copy.yaml", &["have the same node"]);
    machines.on(2, "rm -r /var/lib/raftctl /usr/local/bin/raftctl");
}

pub fn the_start_of_an_outdated_copy_is_reported_as_failed(machines: &Machines) {
    machines.ok("cluster stop n2 --cluster prod");
    machines.on(2, "cp -a /var/lib/raftctl/prod /var/lib/copy");
    for verb in ["start", "restart", "stop"] {
        machines.ok(&format!("cluster {verb} n2 --cluster prod"));
    }
    machines.on(2, "mv /var/lib/raftctl/prod /var/lib/current; mv /var/lib/copy /var/lib/raftctl/prod");
    machines.fails("cluster start n2 --cluster prod", &["E0243"]);
    assert_has(&machines.ok("cluster logs n2 --cluster prod").stdout, &["E0611"]);
    machines.fails("cluster start n2 --cluster prod", &["rename /var/lib/raftctl/prod on that host"]);
    // Other checks may fail on a busy machine.
    let report: Value = serde_json::from_str(&machines.run("doctor --cluster prod -o json").stdout).unwrap();
    let is_wrong = |node: &str, check: &str| {
        let is_it = |found: &Value| found["node"] == node && found["check"] == check && found["state"] == "wrong";
        report["findings"].as_array().unwrap().iter().any(is_it)
    };
    assert!(is_wrong("n2", "service") && !is_wrong("n1", "nodes"), "{report}");
    machines.on(2, "systemctl stop raftctl-prod-n2; cd /var/lib; rm -r raftctl/prod; mv current raftctl/prod");
}

#[test]
#[ignore = "thorough"]
fn a_member_that_was_replaced_by_hand_is_not_taken_for_its_predecessor() {
    let Some(machines) = Machines::with_cluster(3, WITH_LEARNER) else { return };
    machines.ok("cluster stop n2 --cluster prod");
    machines.ok("member remove n2 --yes --cluster prod");
    let token = machines.ok("token create --name n2 --learner --cluster prod").stdout;
    machines.install(3, "/usr/local/bin/raftctl");
    let join = "raftctl join - --name n2 --listen 10.0.0.3:7101 --data-dir /var/lib/n --prepare";
    machines.on(3, &format!("echo {} | {join}", token.trim()));

    let former = "n2 (h2) is no longer a member; the member n2 is at 10.0.0.3:7101";
    let warns = |line: &str, part: &str| assert_has(&machines.run(&format!("{line} --cluster prod")).stderr, &[part]);
    ["cluster logs n2", "inspect n2"].into_iter().for_each(|line| warns(line, former));
    for line in ["doctor", "cluster logs", "bundle all.tar"] {
        warns(line, "the member n2 at 10.0.0.3:7101 was found on none of the hosts");
    }
    machines.fails("cluster start --cluster prod", &[former]);

    machines.write("prod.yaml", &WITH_LEARNER.replace("h2", "h3, data_dir: /var/lib/n"));
    let diff = machines.run("cluster diff prod.yaml -o json");
    assert!(diff.exit == 5 && diff.stdout.contains("adopt n2 (h3)"), "{diff:?}");
    machines.ok("cluster up prod.yaml");
}

#[test]
#[ignore = "thorough"]
fn the_last_working_program_is_neither_stopped_nor_replaced() {
    let file = format!("{THREE}program: sh /var/lib/program");
    let Some(machines) = Machines::with_agents(4, &file) else { return };
    let program = r#"exec sed -u 's/,.*/,"answer":1}/'"#;
    (1..=3).for_each(|host| fs::write(machines.file(host, "/var/lib/program"), program).unwrap());
    machines.ok("cluster up prod.yaml");
    machines.write("moved.yaml", &fs::read_to_string(machines.path("prod.yaml")).unwrap().replace("h3", "h4"));
    machines.fails("cluster up moved.yaml --yes", &["n3 (h4): the program does not start", "no member was replaced"]);
    machines.fails("cluster up moved.yaml --fresh --yes", &["the program does not start", "nothing was deleted"]);

    for host in [2, 3] {
        machines.on(host, &format!("rm /var/lib/program; systemctl restart raftctl-prod-n{host}"));
    }
    let refusal = || machines.run("member allow-stop n1 --dry-run --cluster prod").stderr;
    wait_until("n1 is needed", || refusal().contains("the program works on no other node"));
}

/// The cluster must have `check_quorum: false`.
pub fn a_leader_that_has_lost_its_majority_stops_without_a_permit(machines: &Machines) {
    wait_until("n1 leads", || machines.run("leader transfer --to n1 --cluster prod").exit == 0);
    for host in [2, 3] {
        machines.on(host, &format!("systemctl stop raftctl-prod-n{host}"));
    }
    wait_until("the majority is lost", || machines.run("status --cluster prod").stdout.contains("writable: no"));
    machines.ok("cluster stop n1 --cluster prod");
}
