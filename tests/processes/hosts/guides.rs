//! The guides for several machines, typed as the pages show them, on hosts with a real systemd.

use std::fs;
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use serde_json::json;

use super::machines::{BINARY, Machines, assert_has, install};
use crate::access::theft::{self, assert_copy_is_refused, keep_leader, steal_n3};
use crate::common::{Pipe, Reader, wait_for, wait_until};
use crate::durability::crashing_entry::{self, append_to_equal_logs};

const DEPLOY: &str = "docs/deploy/ssh.md";
const MEMBERS: &str = "docs/operate/members.md";
const UPGRADE: &str = "docs/operate/upgrade.md";
const REBOOT: &str = "docs/operate/reboot.md";
const BY_HAND: &str = "docs/deploy/by-hand.md";
const LOST_QUORUM: &str = "docs/emergencies/lost-quorum.md";
const DAMAGED_NODE: &str = "docs/emergencies/damaged-node.md";
const RECOVERY_BY_HAND: &str = "docs/emergencies/recover-by-hand.md";
const RESTORE: &str = "docs/emergencies/restore-a-backup.md";
const RESTORE_BY_HAND: &str = "docs/emergencies/restore-by-hand.md";

/// Pause between two writes, which leaves the processors to the cluster.
const WRITE_INTERVAL: Duration = Duration::from_millis(200);

#[test]
#[ignore = "thorough"]
fn no_acknowledged_write_is_lost_in_the_life_cycle_of_the_guides() {
    let Some(machines) = Machines::named("n", 5) else { return };
    let mut reader = operator(&machines);
    reader.follow(DEPLOY, &["## 1.", "## 2.", "## 3.", "## 4.", "## 5."]);
    with_writer(&machines, || {
        reader.follow(MEMBERS, &["## Add nodes", "## Remove nodes"]);
        machines.bed.ok("off", &["n3"]);
        reader.follow(MEMBERS, &["## Replace a machine", "## Check the result"]);

        machines.make_other_build();
        install(&machines.path("next"), &machines.path("bin/raftctl"));
        reader.follow(UPGRADE, &["## 1.", "## 2.", "## 3.", "## Roll back"]);
        assert_eq!(machines.on_other_build(), [""; 0]);
        reader.follow(UPGRADE, &["## 2.", "## 4."]);
        assert_eq!(machines.on_other_build(), ["n1", "n2", "n3"]);

        machines.on(2, "touch /run/before-reboot");
        reader.follow(REBOOT, &["## 1.", "## 2."]);
        wait_until("n2 has booted", || {
            // A host of the bed stays off after a reboot.
            machines.bed.ok("on", &["n2"]);
            machines.ssh(2, "test ! -e /run/before-reboot").exit == 0
        });
        reader.follow(REBOOT, &["## 3."]);
        reader.follow("docs/operate/settings.md", &["## 1.", "## 2.", "## 3.", "## Without the cluster file"]);
    });
    reader.follow(DEPLOY, &["## Stop or remove the cluster"]);
}

#[test]
#[ignore = "thorough"]
fn the_guides_for_emergencies_work_one_after_the_other() {
    let Some(machines) = Machines::named("n", 5) else { return };
    machines.install_agents(3);
    let mut reader = operator(&machines);
    reader.follow(DEPLOY, &["## 2.", "## 4.", "## 5."]);
    the_guide_for_a_restore_ends_with_three_voters(&machines, &mut reader);
    reader.ok("cp -rp identities/app app");
    the_guide_for_a_damaged_node_ends_with_three_voters(&machines, &mut reader);
    the_guide_for_a_crashing_entry_ends_with_three_voters(&machines, &mut reader);
    reader.ok("cp -p identities/app/* app");
    the_guide_for_a_lost_quorum_ends_with_the_data_in_a_new_cluster(&machines, &mut reader);
}

fn the_guide_for_a_restore_ends_with_three_voters(machines: &Machines, reader: &mut Reader) {
    reader.ok("raftctl config set 'clients.app={role: client}' --cluster prod");
    reader.ok("raftctl get colour --node n1 --cluster prod");
    reader.follow(theft::NEW_CLUSTER, &["### Over SSH"]);
    reader.ok("raftctl snapshot verify *.snap && mv n1.snap backup.snap");
    for host in ["n1", "n2", "n3"] {
        reader.follow_with(RESTORE, &["## 1."], &[("n1", host)]);
    }
    // The old data is still on the hosts, so the page asks for `--fresh`.
    assert_has(&reader.run("raftctl cluster up prod.yaml --restore backup.snap").0.concat(), &["E0219"]);
    reader.replacements.push(("--restore backup.snap".into(), "--restore backup.snap --fresh --yes".into()));
    reader.follow(RESTORE, &["### From a backup file", "## 3."]);
    machines.on(2, "test -s /var/lib/prod-old-*/data/hard_state");
    assert_eq!(machines.status()["voters"], 3);
}

fn the_guide_for_a_lost_quorum_ends_with_the_data_in_a_new_cluster(machines: &Machines, reader: &mut Reader) {
    // A restored cluster has the key only in its snapshot.
    reader.ok("raftctl put colour green --cluster prod");
    wait_until("the survivor has the write", || machines.ok("log show n1 --cluster prod").stdout.contains("green"));
    for host in ["n2", "n3"] {
        machines.bed.ok("off", &[host]);
    }
    wait_until("the quorum is lost", || machines.run("status --cluster prod").stdout.contains("explain E0701"));
    reader.follow(LOST_QUORUM, &["## Over SSH"]);
    assert_eq!(machines.status()["voters"], 3);
}

fn the_guide_for_a_damaged_node_ends_with_three_voters(machines: &Machines, reader: &mut Reader) {
    machines.on(2, "systemctl stop raftctl-prod-n2; truncate -s 0 /var/lib/raftctl/prod/data/hard_state");
    reader.follow(DAMAGED_NODE, &["## Over SSH"]);
    assert_eq!(machines.status()["voters"], 3);
}

fn the_guide_for_a_crashing_entry_ends_with_three_voters(machines: &Machines, reader: &mut Reader) {
    let directories = [1, 2, 3].map(|host| machines.file(host, "/var/lib/raftctl/prod"));
    let index = wait_for("the nodes end with equal logs", || {
        reader.ok("raftctl cluster start --wait healthy --cluster prod && raftctl cluster down prod");
        append_to_equal_logs(&directories)
    });
    // Nothing announces the first crash, so this start may still succeed.
    reader.run("raftctl cluster start --cluster prod --timeout 10s");
    // The last node may never learn that the entry is committed, and then keeps running.
    let has_crashed = |host| machines.on(host, &format!("journalctl -u raftctl-prod-n{host}")).contains("E0766");
    wait_until("a node crashes", || (1..=3).any(has_crashed));
    reader.replacements.push(("1204".into(), index));
    reader.follow(crashing_entry::PAGE, &["### Copy the directories", "### Or restore the copies"]);
    assert_eq!(machines.status()["voters"], 3);
}

/// Reported for K3s: https://github.com/k3s-io/k3s/issues/6213
/// Reported for CockroachDB: https://github.com/cockroachdb/docs/issues/7717
#[test]
#[ignore = "thorough"]
fn a_cluster_that_was_set_up_by_hand_is_recovered_and_restored_and_locks_out_a_thief() {
    let Some((machines, mut reader)) = set_up_by_hand() else { return };
    reader.ok("ssh n1 raftctl cert issue --role client --name app --out app && scp -rp n1:app .");
    for host in [2, 3] {
        machines.wipe(host);
        machines.install(host, "/usr/local/bin/raftctl");
    }
    wait_until("status names the way on", || machines.ssh(1, "raftctl status").stdout.contains("explain E0701"));
    assert_has(&machines.ssh(1, "raftctl submit put colour red --timeout 2s").stderr, &["explain E0701"]);
    assert_has(&machines.on(1, "raftctl explain E0701"), &["partition", "--help"]);
    reader.follow(RECOVERY_BY_HAND, &["## 1.", "## 2.", "## 3."]);
    repeat_for_n3(&mut reader, RECOVERY_BY_HAND, "## 3.");
    reader.follow(RECOVERY_BY_HAND, &["## 4."]);
    assert_they_serve(&machines);

    machines.on(1, "raftctl config set 'clients.app={role: client}'; raftctl snapshot save backup.snap");
    for host in ["n1", "n2", "n3"] {
        reader.follow_with(RESTORE_BY_HAND, &["## 1."], &[("prod-n1", "prod-recovered-n1"), ("n1", host)]);
    }
    reader.follow(RESTORE_BY_HAND, &["### From a backup file", "### Without a shared secret"]);
    repeat_for_n3(&mut reader, RESTORE_BY_HAND, "Join each other machine");
    reader.follow(RESTORE_BY_HAND, &["## 5."]);
    assert_they_serve(&machines);

    keep_leader(&mut reader, "ssh n1 raftctl");
    steal_n3(&machines.bed, &mut reader, "/srv/raft/n3");
    reader.follow(theft::BY_HAND, &["### List", "### Without a shared secret", "## 2.", "## 3.", "## 6."]);
    for endpoint in ["10.0.0.1:7101", "10.0.0.2:7101"] {
        assert_copy_is_refused(&mut reader, endpoint);
    }
    begin_new_archive_by_hand(&machines, &mut reader);

    machines.on(1, "rm -r /srv/raft-old raftctl-old");
    let stand_ins = [("s3://backups/raftctl", "/srv/raft-old/n1/store"), ("backup.key", "backup-2.key")];
    reader.follow_with(RESTORE_BY_HAND, &["## 1.", "### From a continuous backup"], &stand_ins);
    assert_has(&machines.on(1, "raftctl log state /srv/raft/n1"), &["green"]);
}

/// The hosts share no directory, so only n1 gets the settings, and leads while the archive is checked.
fn begin_new_archive_by_hand(machines: &Machines, reader: &mut Reader) {
    let file = "{cluster: prod, nodes: 2, backup: {to: /srv/raft/n1/store, key_file: backup-2.key}}";
    machines.on(1, &format!("mkdir /srv/raft/n1/store && echo '{file}' >prod.yaml"));
    reader.replacements.push(("--wait writable".into(), "--wait writable && raftctl leader transfer --to n1".into()));
    reader.follow(theft::BY_HAND, &["## 4."]);
    assert_has(&machines.on(1, "raftctl snapshot show /srv/raft/n1/store --key-file backup-2.key --items"), &["green"]);
}

/// The page shows how n2 joins, and the reader repeats that for n3.
fn repeat_for_n3(reader: &mut Reader, page: &str, heading: &str) {
    reader.follow_with(page, &[heading], &[("n2", "n3"), ("10.0.0.2", "10.0.0.3")]);
}

#[test]
#[ignore = "thorough"]
fn nodes_that_were_set_up_by_hand_leave_with_their_own_certificates() {
    let Some((machines, mut reader)) = set_up_by_hand() else { return };
    machines.on(2, "systemctl stop raftctl-prod-n2; echo damage > /srv/raft/n2/data/hard_state");
    reader.follow(DAMAGED_NODE, &["## By hand"]);
    assert_they_serve(&machines);
    the_advice_for_a_node_ends_with_its_service_running(&machines);
    let asked = machines.ssh(3, "raftctl cluster down prod --purge").stderr;
    assert_has(&asked, &["n3 is still a member (raftctl leave n3 removes it)"]);
    machines.on(3, "raftctl leave --yes");
    assert!(!machines.on(2, "raftctl member list").contains("n3"));

    // The machine on which the cluster was created has the only admin identity.
    machines.on(1, "raftctl leave --yes");
    let members = || machines.ssh(1, "raftctl member list --cluster prod").stdout;
    wait_until("an admin without a node reaches the others", || members().contains("n2") && !members().contains("n1"));
}

/// First the node is only stopped, then also damaged.
fn the_advice_for_a_node_ends_with_its_service_running(machines: &Machines) {
    for (fault, introduction) in [("true", "run it: "), ("echo damage > /srv/raft/n1/data/hard_state", "replace n1: ")]
    {
        machines.on(1, &format!("systemctl stop raftctl-prod-n1; {fault}"));
        let printed = machines.ssh(1, "raftctl cluster start n1 --timeout 120s").stderr;
        let (_, advice) = printed.lines().find_map(|line| line.split_once(introduction)).expect(&printed);
        machines.on(1, &format!("export RAFTCTL_TIMEOUT=120s; {advice}"));
        machines.on(1, "systemctl is-active raftctl-prod-n1");
        assert_they_serve(machines);
    }
}

/// A shell on the laptop, with the same contexts as `Machines::run`.
fn operator(machines: &Machines) -> Reader {
    install(&BINARY, &machines.path("bin/raftctl"));
    let mut reader = machines.bed.reader();
    reader.ok("export PATH=$PWD/bin:$PATH USER=ann RAFTCTL_HOME=$PWD/ann RAFTCTL_TIMEOUT=120s");
    // A line such as `n1$ COMMAND` is typed on that host.
    for page in [BY_HAND, DAMAGED_NODE, RECOVERY_BY_HAND, RESTORE_BY_HAND, theft::BY_HAND] {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap();
        for (host, line) in text.lines().filter_map(|line| line.split_once("$ ")).filter(|(host, _)| !host.is_empty()) {
            let typed = format!("\n$ ssh {host} 'export RAFTCTL_TIMEOUT=120s; {line}'\n");
            reader.replacements.push((format!("\n{host}$ {line}\n"), typed));
        }
    }
    // The test has no terminal in which to answer a question.
    for asking in ["recover prod.yaml", "recover apply", "cluster down prod --purge"] {
        reader.replacements.push((asking.to_owned(), format!("{asking} --yes")));
    }
    reader
}

/// Counts up during `work`, and checks that every write succeeded and was applied once.
fn with_writer(machines: &Machines, work: impl FnOnce()) {
    let mut pipe = Pipe::of(machines.command("ann", "pipe --cluster prod"));
    let (working, ended) = channel::<()>();
    let writer = std::thread::spawn(move || {
        let mut written = 0;
        while ended.recv_timeout(WRITE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let answer = pipe.ask(&json!({"id": 1, "op": "incr", "key": "counter"}));
            assert_eq!(answer["ok"], true, "after {written} writes: {answer}");
            written += 1;
        }
        written
    });
    work();
    drop(working);
    let written: u64 = writer.join().expect("every write succeeds");
    assert_eq!(machines.ok("get counter --cluster prod").stdout, format!("{written}\n"));
}

fn set_up_by_hand() -> Option<(Machines, Reader)> {
    let machines = Machines::named("n", 3)?;
    (1..=3).for_each(|host| machines.install(host, "/usr/local/bin/raftctl"));
    let mut reader = operator(&machines);
    reader.follow(BY_HAND, &["## 1.", "## 2.", "## 3.", "## 4."]);
    assert_they_serve(&machines);
    Some((machines, reader))
}

/// All three nodes run, and commands work on each host without options.
fn assert_they_serve(machines: &Machines) {
    for host in 1..=3 {
        machines.on(host, "raftctl status --wait healthy --timeout 180s");
        let members = machines.on(host, "raftctl member list");
        assert_eq!(members.matches(" voter").count(), 3, "{members}");
        assert_eq!(machines.on(host, "raftctl get colour --timeout 60s"), "green\n");
    }
}
