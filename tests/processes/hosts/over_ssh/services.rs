//! The service of a node, after an operator has changed it or its files.

use std::fs;
use std::time::Instant;

use super::{UNIT, start_application};
use crate::common::wait_until;
use crate::hosts::machines::{Machines, assert_has};

pub fn a_disabled_or_stale_service_is_reported_and_installed_again(machines: &Machines) {
    machines.on(1, "systemctl disable --now raftctl-prod-n1");
    let diff = machines.run("cluster diff prod.yaml");
    assert!(diff.stdout.contains("enable the service of n1") && diff.stderr.contains("would start n1"), "{diff:?}");
    assert_has(&machines.run("doctor --cluster prod").stdout, &["it is disabled"]);
    machines.ok("cluster up prod.yaml");
    machines.on(1, "systemctl is-enabled raftctl-prod-n1");

    machines.on(1, &format!("sed -i 's|/lib/raftctl/[0-9a-f]*/raftctl|/gone|' {UNIT}.d/raftctl.conf"));
    assert_has(&machines.ok("cluster up prod.yaml").stderr, &["install and enable the service of n1"]);
}

pub fn bound_services_return_after_a_restart_and_are_named_before_a_stop(machines: &Machines) {
    start_application(machines, 1, "app.service", "BindsTo=raftctl-prod-n1.service");
    start_application(machines, 1, "web.service", "Requires=app.service");
    machines.write_unit(1, "app.timer", "[Timer]\nOnActiveSec=1d\n");
    machines.on(1, "systemctl start app.timer");
    machines.ok("cluster restart n1 --wait healthy --cluster prod");
    wait_until("both run again", || machines.ssh(1, "systemctl is-active app web").stdout == "active\nactive\n");
    machines.fails("cluster down prod --purge", &["check app.service then"]);
    assert_has(&machines.ok("cluster down prod").stderr, &["app.timer depends on the node"]);
}

pub fn a_later_drop_in_file_that_replaces_the_command_is_reported(machines: &Machines) {
    machines.make_other_build();
    machines.install(1, "/var/lib/other");
    let command = "[Service]\nExecStart=\nExecStart=/var/lib/other node --data-dir /var/lib/raftctl/prod\n";
    machines.write_unit(1, "raftctl-prod-n1.service.d/z.conf", command);
    machines.on(1, "systemctl restart raftctl-prod-n1");
    machines.status();
    assert_has(&machines.run("doctor --cluster prod").stdout, &["its command or binary was changed"]);
    machines.fails("cluster upgrade prod.yaml --binary next --yes", &["z.conf sets the command"]);
    machines.on(1, &format!("rm {UNIT}.d/z.conf; systemctl daemon-reload"));
}

pub fn a_unit_that_the_operator_has_edited_is_no_longer_written(machines: &Machines) {
    machines.on(1, &format!("systemctl stop raftctl-prod-n1; echo '# mine' >>{UNIT}"));
    machines.ok("cluster start --cluster prod");
    assert!(fs::read_to_string(machines.file(1, UNIT)).unwrap().ends_with("# mine\n"));
}

pub fn files_that_root_has_copied_do_not_make_the_node_run_as_root(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1; chown -R root: /var/lib/raftctl/prod");
    let began = Instant::now();
    machines.fails("cluster start --cluster prod --timeout 120s", &["chown -R raftctl: /var/lib/raftctl/prod"]);
    assert!(began.elapsed().as_secs() < 120, "the refusal has waited for the time limit");
    machines.on(1, "chown -R raftctl: /var/lib/raftctl/prod");
}

pub fn a_binary_that_was_copied_over_the_link_of_the_command_is_noticed_and_kept(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1");
    wait_until("no relay runs the file", || machines.ssh(1, "echo >>/usr/local/bin/raftctl").exit == 0);
    machines.fails("cluster start --cluster prod", &["is missing, or was overwritten"]);
    machines.on(1, "raftctl version");
}

pub fn a_node_in_a_terminal_is_reported_until_a_restart_moves_it_into_its_service(machines: &Machines) {
    machines.on(1, "systemctl stop raftctl-prod-n1; setsid -f raftctl node --data-dir /var/lib/n1 >/dev/null 2>&1");
    machines.status();
    let is_outside = || machines.ok("cluster up prod.yaml").stderr.contains("not running as a service");
    assert!(is_outside());
    machines.ok("cluster restart n1 --cluster prod");
    assert!(!is_outside());
}

pub fn a_node_that_a_recovery_has_superseded_is_not_enabled_again(machines: &Machines) {
    machines.on(1, "systemctl disable --now raftctl-prod-n1; echo the cluster next continues >/var/lib/n1/superseded");
    machines.fails("cluster up prod.yaml", &["E0610", "the cluster next continues"]);
    assert_ne!(machines.ssh(1, "systemctl is-enabled raftctl-prod-n1").exit, 0);
    machines.on(1, "rm /var/lib/n1/superseded");
}
