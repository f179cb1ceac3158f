//! `cluster upgrade`, with its rollback and its end.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::Value;

use super::{ONE, RECORD, THREE, UNIT};
use crate::common::{released_binary, wait_until};
use crate::containers::writer::{Writer, assert_lease_is_held, hold_lease};
use crate::hosts::machines::{Machines, assert_has, install, place_in_store};

#[test]
#[ignore = "thorough"]
fn the_previous_release_works_beside_this_one_and_keeps_all_writes_after_a_rollback() {
    let Some(old) = released_binary() else { return };
    let Some(machines) = Machines::new(3, THREE) else { return };
    let mut shell = machines.bed.reader();
    shell.ok(&format!("old='{}'; export USER=ann RAFTCTL_HOME=$PWD/ann RAFTCTL_TIMEOUT=120s", old.display()));
    shell.ok(r#""$old" cluster up prod.yaml && "$old" incr count --cluster prod"#);
    assert_eq!(machines.on_other_build(), ["n1", "n2", "n3"]);
    let old_client = r#"env USER=ann RAFTCTL_HOME="$PWD/ann" RAFTCTL_CLUSTER=prod "$RELEASED_RAFTCTL""#;
    let mut writer = Writer::start(&machines.bed, old_client);
    hold_lease(&mut shell, old_client);

    let command = "cluster upgrade prod.yaml --backup b.snap";
    let mut upgrade = machines.command("ann", command).stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(upgrade.stderr.take().unwrap()).lines().map(Result::unwrap);
    let has_restarted = said.by_ref().inspect(|line| println!("{line}")).any(|line| line.contains(": restarted"));
    upgrade.kill().unwrap();
    upgrade.wait().unwrap();
    assert!(has_restarted && matches!(machines.on_other_build().len(), 1 | 2), "the cluster has both versions");
    for node in ["n2", "n3", "n1"] {
        let transfer = format!("leader transfer --to {node} --cluster prod");
        wait_until(&transfer, || machines.run(&transfer).exit == 0);
        machines.ok("incr count --cluster prod");
        machines.status();
    }

    machines.ok(command);
    assert_eq!(machines.on_other_build(), [""; 0]);
    shell.ok(r#""$old" incr count --cluster prod"#);
    machines.ok("cluster upgrade prod.yaml --rollback");
    assert_eq!(machines.on_other_build(), ["n1", "n2", "n3"]);
    writer.assert_nothing_is_lost(&mut shell, "the upgrade and its rollback");
    assert_lease_is_held(&mut shell, old_client, "the upgrade and its rollback");
    shell.ok(r#""$old" cluster up prod.yaml"#);
    assert_eq!(shell.ok(r#""$old" get count --cluster prod -q"#), "5");
}

pub fn an_upgrade_that_fails_on_one_node_is_rolled_back_on_all(machines: &Machines) {
    machines.make_other_build();
    machines.ok("leader transfer --to n1 --cluster prod");
    break_other_build(machines, 3);
    machines.fails("cluster upgrade prod.yaml --binary next", &["E0246", "was rolled back", "n3 (h3)"]);
    assert_eq!(machines.on_other_build(), [""; 0]);
    machines.on(3, "rm /etc/systemd/system/raftctl-prod-n3.service.d/broken.conf; systemctl daemon-reload");
}

pub fn the_end_of_an_upgrade_names_a_node_that_does_not_run(machines: &Machines) {
    machines.ok("cluster stop n3 --cluster prod");
    assert_has(&machines.ok("cluster upgrade prod.yaml --finish").stderr, &["no upgrade is open", "not running: n3"]);
}

/// An upgrade to `next` must be open.
pub fn an_upgrade_stays_open_while_a_node_does_not_start(machines: &Machines) {
    machines.ok("cluster stop n2 --cluster prod");
    break_other_build(machines, 2);
    machines.fails("cluster upgrade prod.yaml --binary next --yes", &["E0243", "the upgrade stays open"]);
}

pub fn a_stored_binary_that_was_overwritten_is_copied_again(machines: &Machines) {
    machines.make_other_build();
    machines.on(1, &format!("install -D /bin/false {}", place_in_store(&machines.path("next"))));
    machines.ok("cluster upgrade prod.yaml --binary next --yes");
    assert_eq!(machines.on_other_build(), ["n1"]);
}

/// An upgrade to `next` must be open.
pub fn a_node_whose_directory_is_moved_keeps_the_binaries_of_the_open_upgrade(machines: &Machines) {
    for (from, to) in [("raftctl/prod", "moved"), ("moved", "raftctl/prod")] {
        machines.ok("cluster stop n1 --cluster prod");
        machines.on(1, &format!("mv /var/lib/{from} /var/lib/{to}"));
        machines.write("moved.yaml", &ONE.replace("h1", &format!("h1, data_dir: /var/lib/{to}")));
        machines.ok("cluster up moved.yaml");
        assert_eq!(machines.on_other_build(), ["n1"]);
    }
    machines.ok("cluster up prod.yaml");
    machines.ok("cluster upgrade --cluster prod --rollback --yes");
}

/// An upgrade to `next` must be open.
pub fn a_rollback_names_the_member_that_it_cannot_reach(machines: &Machines) {
    machines.wipe(2);
    machines.fails("cluster upgrade prod.yaml --rollback --yes", &["leaves out n2", "the others are rolled back"]);
    machines.ok("cluster up prod.yaml --yes");
}

pub fn a_node_that_was_started_by_hand_with_the_new_binary_keeps_it_in_its_service(machines: &Machines) {
    machines.ok("cluster up prod.yaml");
    machines.make_other_build();
    install(&machines.path("next"), &machines.file(1, "/opt/next"));
    machines.on(1, "systemctl stop raftctl-prod-n1; setsid -f /opt/next node --data-dir /var/lib/n1 >/dev/null 2>&1");
    machines.status();
    machines.fails("cluster upgrade prod.yaml --finish --yes", &["does not run the binary of its service"]);
    machines.ok("cluster upgrade prod.yaml --binary next --yes");
    machines.ok("cluster restart n1 --cluster prod");
    assert_eq!(machines.on_other_build(), ["n1"]);
}

pub fn an_older_cluster_keeps_its_log_format_until_the_upgrade_is_finished(machines: &Machines) {
    machines.on(1, &format!("printf '[Unit]\\nPartOf=app.target\\n' >>{UNIT}; systemctl daemon-reload"));
    machines.make_other_build();
    let said = machines.ok("cluster upgrade prod.yaml --binary next --yes --backup before.snap").stderr;
    assert_has(&said, &["keeps these, unchecked: PartOf=\n"]);
    machines.ok("snapshot show before.snap");
    let record = fs::read_to_string(machines.file(1, RECORD)).unwrap();
    assert!(record.contains(r#""nodes": "n1""#), "deleting a line later is an edit: {record}");
    assert_eq!(machines.status()["members"][0]["speaks"], 12);
    assert_has(&machines.ok("status --cluster prod").stdout, &["log format: held back on n1"]);

    machines.on(1, "systemctl revert raftctl-prod-n1");
    machines.ok("cluster upgrade prod.yaml --binary next");
    assert_has(&machines.on(1, &format!("cat {UNIT}.d/raftctl.conf")), &["--speaks 12"]);

    let is_shown_as_open = || machines.status()["problems"].to_string().contains("E0771");
    wait_until("the status shows the open upgrade", is_shown_as_open);

    // This is the record after a `--finish` that was interrupted before the restart.
    edit_release(machines, 1, |release| (release["former"], release["hold"]) = (Value::Null, Value::Null));
    machines.fails("cluster upgrade prod.yaml --rollback --yes", &["--finish has begun"]);
    for line in ["cluster diff prod.yaml", "cluster upgrade prod.yaml --binary next"] {
        assert_has(&machines.run(line).stderr, &["still held back on n1"]);
    }
    machines.ok("cluster upgrade prod.yaml --finish --yes");
    wait_until("the cluster uses the new format", || machines.status()["config"]["entry_version"].as_u64() > Some(12));
    assert!(!is_shown_as_open());
    machines.fails("cluster upgrade prod.yaml --rollback", &["E0244"]);
    assert_eq!(machines.ok("get colour --cluster prod").stdout, "green\n");
}

/// Keeps the service on this host from starting `next`.
fn break_other_build(machines: &Machines, host: usize) {
    let text = format!("[Service]\nInaccessiblePaths=-{}\n", place_in_store(&machines.path("next")));
    machines.write_unit(host, &format!("raftctl-prod-n{host}.service.d/broken.conf"), &text);
}

fn edit_release(machines: &Machines, host: usize, edit: impl FnOnce(&mut Value)) {
    let path = machines.file(host, RECORD);
    let mut record: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    edit(&mut record["release"]);
    fs::write(path, record.to_string()).unwrap();
}
