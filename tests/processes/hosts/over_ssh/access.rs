//! How operators reach the hosts, and read the files of their nodes.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use super::ONE;
use crate::common::wait_until;
use crate::hosts::machines::{Machines, assert_has};

#[test]
#[ignore = "thorough"]
fn commands_that_read_a_node_run_on_its_host() {
    let file = ONE.replace("h1", "ops@h1, etcd: '127.0.0.1:2379', data_dir: '/var/lib/a b;false'");
    let Some(machines) = Machines::with_cluster(1, &file) else { return };
    machines.ok("submit put colour green --cluster prod");
    assert_has(&machines.ok("inspect n1 --cluster prod").stdout, &["/var/lib/a b;false"]);
    assert_has(&machines.ok("log show n1 --key colour --cluster prod").stdout, &["put colour = green"]);
    assert_has(&machines.ok("cluster logs --cluster prod").stdout, &["n1 | "]);
    machines.ok("bundle all.tar --with-log --cluster prod");
    assert_has(&machines.ok("log show all.tar:n1 --key colour").stdout, &["green"]);
    let said = machines.run("doctor -v --cluster prod").stdout;
    assert!(said.contains("n1 serves the etcd API") && !said.contains("cannot reach"), "only h1 can check it: {said}");
}

pub fn a_node_is_read_with_all_groups_of_its_owner(machines: &Machines) {
    machines.ok("cluster down prod");
    machines.on(1, "groupadd disks; chgrp disks /var/lib/raftctl; chmod 750 /var/lib/raftctl");
    machines.fails("cluster logs --cluster prod", &["may not enter it"]);
    machines.on(1, "sed -i '/^disks:/s/$/raftctl/' /etc/group");
    assert_has(&machines.ok("inspect n1 --cluster prod").stdout, &["/var/lib/raftctl/prod"]);
    machines.on(1, "chgrp root /var/lib/raftctl; chmod 755 /var/lib/raftctl");
}

pub fn a_refused_login_is_reported_also_while_a_command_uses_the_tunnel(machines: &Machines) {
    machines.ok("submit put colour green --cluster prod");
    // A host sees only its own processes.
    let relays = "$(grep -als 'hos[t].relay' /proc/[0-9]*/cmdline | cut -d/ -f3)";
    wait_until("the relays of earlier commands have ended", || machines.on(1, &format!("echo {relays}")).trim() == "");
    let mut watch = machines.command("ann", "watch colour --cluster prod");
    let mut watch = watch.stderr(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    wait_until("the tunnel is open", || machines.on(1, &format!("echo {relays}")).trim() != "");
    let keys = machines.file(1, "/root/.ssh/authorized_keys");
    let key = fs::read_to_string(&keys).unwrap();
    fs::write(&keys, format!("command=\"echo log in as ubuntu\" {key}")).unwrap();
    machines.fails("cluster down prod", &["n1 (h1)", "log in as ubuntu"]);
    fs::write(&keys, &key).unwrap();

    machines.on(1, &format!("rm .ssh/authorized_keys; kill {relays}"));
    let mut said = BufReader::new(watch.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(said.any(|line| line.contains("h1 has refused the SSH login")));
    watch.kill().and_then(|()| watch.wait()).unwrap();
    machines.fails("cluster down prod", &["the login was refused for root@"]);
    fs::write(&keys, key).unwrap();
}

pub fn a_selected_context_with_hosts_is_not_confused_with_a_local_cluster(machines: &Machines) {
    machines.ok("cluster up --detach --nodes 1 --cluster local");
    machines.ok("context use prod");
    assert_has(&machines.ok("cluster start").stderr, &["n1 (h1): already running"]);
    machines.fails("cluster up --detach", &["E0230", "prod runs on hosts"]);
    machines.ok("context use --none");
    machines.ok("cluster down local --purge --yes");
}

/// The only node must be n2.
pub fn a_context_follows_a_cluster_that_a_colleague_has_moved(machines: &Machines) {
    for file in [&ONE.replace('1', "2"), ONE] {
        machines.write("prod.yaml", file);
        let ran = machines.colleague("cluster up prod.yaml --yes");
        assert_eq!(ran.exit, 0, "{ran:?}");
    }
    machines.ok("cluster up prod.yaml");
    assert_has(&machines.ok("cluster down prod").stderr, &["n1 (h1): stopped"]);
}

pub fn advice_on_a_host_does_not_endanger_other_nodes(machines: &Machines) {
    machines.ok("cluster down prod");
    let said = machines.ssh(1, "cd /etc/raftctl; touch web.json; raftctl member allow-stop n1; rm web.json").stderr;
    assert_has(&said, &["nodes of prod and web, and a reboot needs the permit of each"]);
    let said = machines.ssh(1, "cd /var/lib/raftctl; touch prod/removed; HOME=$PWD/.home raftctl status").stderr;
    assert!(said.contains("disable its service") && !said.contains("--purge"), "{said}");
    machines.on(1, "rm /var/lib/raftctl/prod/removed");
}
