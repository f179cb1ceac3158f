//! Taking over nodes that were set up by hand.

use std::fs;

use super::{ONE, ONE_WITH_DIRECTORY, UNIT, set_up_by_hand};
use crate::hosts::machines::{Machines, assert_has};

pub fn a_running_node_is_found_by_its_process_and_the_plan_says_what_it_loses(machines: &Machines) {
    let unit = fs::read_to_string(machines.file(1, UNIT)).unwrap();
    machines.on(1, &format!("mv ~/.local /opt/away; sed -i 's|--data-dir [^ ]*|--data-dir $D|' {UNIT}"));
    let plan = machines.ok("cluster up prod.yaml --dry-run").stdout;
    assert_has(&plan, &["adopt n1 (h1) in /var/lib/n1", "them: http: 10.0.0.1:9100", "its command loses --speaks"]);
    machines.on(1, &format!("sed -i 's/^ExecStart=/&+/' {UNIT}"));
    machines.fails("cluster up prod.yaml", &["has the prefix + or !"]);
    machines.on(1, "mv -T /opt/away ~/.local");
    machines.write_unit(1, "raftctl-prod-n1.service", &unit);
}

pub fn the_directory_and_the_service_of_a_stopped_node_are_not_guessed(machines: &Machines) {
    let text = fs::read_to_string(machines.file(1, UNIT)).unwrap();
    machines.on(1, "systemctl stop raftctl-prod-n1; systemctl enable raftctl-prod-n1");
    machines.write("dir.yaml", ONE_WITH_DIRECTORY);
    for option in ["--data-dir $D", ""] {
        machines.write_unit(1, "raftctl-prod-n1.service", &text.replace("--data-dir /var/lib/n1", option));
        machines.fails("cluster up dir.yaml", &["cannot tell whether raftctl-prod-n1.service runs the stopped node"]);
    }
    fs::remove_file(machines.file(1, UNIT)).unwrap();
    machines.fails("cluster up prod.yaml", &["cannot tell whether /var/lib/n1 has the current data"]);
    machines.write_unit(1, "raftctl-prod-n1.service", &text);

    // A drop-in file has moved the node, and its old directory is still there.
    machines.on(1, "cp -a /var/lib/n1 /var/lib/moved");
    for (command, refusal) in [
        ("raftctl node --data-dir /var/lib/moved", "/var/lib/moved and /var/lib/n1"),
        ("/var/lib/script", "cannot tell which directory"),
    ] {
        let text = format!("[Service]\nExecStart=\nExecStart={command}\n");
        machines.write_unit(1, "raftctl-prod-n1.service.d/override.conf", &text);
        machines.fails("cluster up prod.yaml", &[refusal]);
    }
    machines.on(1, &format!("rm -r {UNIT}.d /var/lib/moved; systemctl daemon-reload"));
    machines.on(1, "systemctl start raftctl-prod-n1; raftctl status --wait healthy --timeout 180s");
}

#[test]
#[ignore = "thorough"]
fn a_takeover_is_announced_and_then_keeps_local_commands_out() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101 --etcd-name old.example", "") else { return };
    for line in ["cluster upgrade prod.yaml", "cluster upgrade prod.yaml --finish"] {
        machines.ok(line);
        assert!(!machines.file(1, "/etc/raftctl").exists(), "{line} has nothing to do");
    }
    let said = machines.ssh(1, "systemctl stop raftctl-prod-n1 && raftctl cluster start n1").stderr;
    let (_, advice) = said.split_once("to let systemd run it: ").expect(&said);
    machines.on(1, advice.lines().next().unwrap());
    machines.on(1, "systemctl is-active raftctl-prod-n1");
    let aliases = "cd /etc/systemd/system; systemctl stop raftctl-prod-n1
        for name in a b y z; do ln -s raftctl-prod-n1.service $name.service; done";
    machines.on(1, aliases);
    let said = machines.ok("cluster restart n1 --cluster prod").stderr;
    assert!(machines.file(1, &format!("{UNIT}.d")).exists(), "no alias is taken over");
    assert_has(&said, &["about to adopt n1", "etcd_name: old.example", "/usr/local/bin/raftctl becomes a link"]);

    for line in
        ["stop n1", "start n1", "restart --rolling", "down prod --purge --yes", "up -d --cluster prod --fresh --yes"]
    {
        let ran = machines.ssh(1, &format!("raftctl cluster {line}"));
        assert!(ran.exit != 0 && ran.stderr.contains("managed over SSH"), "{line}: {ran:?}");
    }
}

pub fn a_node_stays_reachable_through_each_edit_of_its_address(machines: &Machines) {
    let apply = |settings: &str| {
        machines.write("prod.yaml", &ONE.replace("h1", &format!("h1{settings}")));
        machines.ok("cluster up prod.yaml --yes").stderr
    };
    assert_has(&apply(", listen: '10.0.0.1:7200'"), &[":7101 → 10.0.0.1:7200"]);
    machines.ok("cluster stop n1 --cluster prod");
    assert_has(&apply(""), &[":7200 → 10.0.0.1:7101"]);
    apply(", listen: '0.0.0.0:7999', advertise: '10.0.0.1:7999'");
    apply(", advertise: '10.0.0.1:7999'");
    apply("");
    assert_eq!(machines.status()["members"][0]["address"], "10.0.0.1:7101");
}

#[test]
#[ignore = "thorough"]
fn a_node_that_was_taken_over_gets_new_certificates() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101 --etcd-name old.example", "") else { return };
    machines.write("etcd.yaml", &(ONE.replace("h1", "h1, etcd: '10.0.0.1:2379'") + "etcd_name: [etcd.example]"));
    machines.ok("cluster up etcd.yaml --yes");
    assert_eq!(machines.on(1, "cat /var/lib/n1/identity/names"), "etcd.example\nh1\n");
    let said = machines.run("doctor -v --cluster prod").stdout;
    assert!(said.contains("accepts TLS at https://10.0.0.1:2379") && !said.contains("cannot reach"), "{said}");

    machines.ok("cert rotate --ca --yes --cluster prod");
    machines.ok("cert rotate --ca --finish --yes --cluster prod");
    // Root's admin identity is of the former CA, so this uses the node's identity.
    machines.on(1, "raftctl status --wait healthy");
    let said = machines.run("cluster up prod.yaml --fresh --dry-run").stderr;
    assert_has(&said, &["not in the file: etcd: 10.0.0.1:2379, etcd_name: etcd.example"]);
}

pub fn the_data_disk_of_a_reinstalled_host_is_taken_over_once_it_has_an_owner(machines: &Machines) {
    let reinstall = "systemctl disable --now raftctl-prod-n1; rm -r /etc/raftctl /etc/systemd/system/raftctl-*
        systemctl daemon-reload; cp --remove-destination /usr/local/lib/raftctl/agent-1 /usr/local/bin/raftctl
        chown -R 77:77 /var/lib/raftctl/prod";
    machines.on(1, reinstall);
    machines.fails("cluster up prod.yaml", &["n1 (h1)", "chown -R raftctl:raftctl /var/lib/raftctl/prod"]);
    machines.on(1, "chown -R raftctl: /var/lib/raftctl/prod");
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["run it as its owner, raftctl"]);
}
